/**
 * Durations of recent runs and steps of each workflow. Every node counts the events that it
 * applies, whether or not it is the leader, so any node can answer.
 *
 * The counts are kept in two 12-hour halves; the older half is dropped as a whole.
 */

import type { Percentiles, RunFigures, StepFigures } from "../../http-api/answers.ts";
import { bounded } from "../base/bounded-map.ts";
import type { StepAttempt } from "../reads/step-attempts.ts";

const HALF_MS = 12 * 60 * 60_000;
/** Number of newest run durations retained per version and half. */
const LENGTHS_MAX = 200;
/** Maximum number of steps reported per workflow. */
const STEPS_MAX = 30;

/** A run that has ended. */
export interface EndedRun {
  readonly workflowName: string;
  readonly workflowVersion: number;
  readonly status: string;
  readonly startedAt: number;
  readonly closedAt: number;
  /** Time before it started executing. */
  readonly waitMs: number;
}

interface VersionTally {
  completed: number;
  /** Durations of completed runs, in ms; a ring buffer. */
  readonly lengths: number[];
  /** Their wait times, at the same positions. */
  readonly waits: number[];
}

interface StepTally {
  attempts: number;
  failed: number;
  totalMs: number;
}

interface WorkflowTally {
  readonly versions: Map<string, VersionTally>;
  readonly steps: Map<string, StepTally>;
}

type Half = Map<string, WorkflowTally>;

/** The workflow statistics of one node. */
export class WorkflowFigures {
  #newer: Half = new Map();
  #older: Half = new Map();
  #newerSince: number;

  /** `now` is the cluster time at which counting starts. */
  constructor(now: number) {
    this.#newerSince = now;
  }

  /** Advances to `time`, and drops counts that are too old. */
  upTo(time: number): void {
    const age = time - this.#newerSince;
    if (age < HALF_MS) return;
    this.#older = age >= 2 * HALF_MS ? new Map() : this.#newer;
    this.#newer = new Map();
    this.#newerSince = time;
  }

  /** Records the durations of a run, if it has completed. */
  runEnded({ workflowName, workflowVersion, status, startedAt, closedAt, waitMs }: EndedRun): void {
    this.upTo(closedAt);
    if (status !== "completed") return;
    const { versions } = this.#of(workflowName);
    const tally = bounded(versions, `${workflowVersion}`, () => ({
      completed: 0,
      lengths: [],
      waits: [],
    }));
    tally.lengths[tally.completed % LENGTHS_MAX] = Math.max(0, closedAt - startedAt);
    tally.waits[tally.completed % LENGTHS_MAX] = waitMs;
    tally.completed += 1;
  }

  /** Counts an ended step attempt. */
  attemptEnded(workflowName: string, { step, tookMs, failure }: StepAttempt): void {
    const tally = bounded(this.#of(workflowName).steps, step, noAttempts);
    tally.attempts += 1;
    tally.totalMs += tookMs;
    if (failure !== null) tally.failed += 1;
  }

  /** Returns the run durations of a version. */
  runsOf(workflowName: string, workflowVersion: number): Omit<RunFigures, "completed" | "failed"> {
    const found = this.#halves(workflowName).flatMap(({ versions }) => {
      const tally = versions.get(`${workflowVersion}`);
      return tally === undefined ? [] : [tally];
    });
    const lengths = found.flatMap((tally) => tally.lengths);
    const waits = found.flatMap((tally) => tally.waits);
    const executions = lengths.map((length, at) => length - (waits[at] ?? 0));
    return {
      ...percentilesOf(lengths),
      waitMs: percentilesOf(waits),
      executionMs: percentilesOf(executions),
    };
  }

  /** Returns the step statistics of a workflow, by total duration, longest first. */
  stepsOf(workflowName: string): StepFigures[] {
    const sums = new Map<string, StepTally>();
    for (const { steps } of this.#halves(workflowName)) {
      for (const [name, { attempts, failed, totalMs }] of steps) {
        const sum = sums.getOrInsertComputed(name, noAttempts);
        sum.attempts += attempts;
        sum.failed += failed;
        sum.totalMs += totalMs;
      }
    }
    return [...sums]
      .map(([name, sum]): StepFigures => ({ name, ...sum }))
      .sort((one, other) => other.totalMs - one.totalMs)
      .slice(0, STEPS_MAX);
  }

  #of(workflowName: string): WorkflowTally {
    return bounded(this.#newer, workflowName, () => ({ versions: new Map(), steps: new Map() }));
  }

  #halves(workflowName: string): WorkflowTally[] {
    return [this.#older, this.#newer].flatMap((half) => half.get(workflowName) ?? []);
  }
}

function percentilesOf(times: readonly number[]): Percentiles {
  const sorted = times.toSorted((one, other) => one - other);
  const at = (share: number): number | null => sorted[Math.ceil(sorted.length * share) - 1] ?? null;
  return { medianMs: at(0.5), highMs: at(0.95) };
}

function noAttempts(): StepTally {
  return { attempts: 0, failed: 0, totalMs: 0 };
}
