/**
 * RunCounts counts what happens to runs while its node leads, so that a sum over all nodes counts
 * each event once. It stands on the way of every step: an event costs a look into two maps, and all
 * else is done when somebody asks.
 *
 * Caveat: what is committed in the moment in which leadership moves may be counted by nobody.
 */
import type { ActiveRun, RunEndedEffect } from "../machine/effects.ts";
import type { RunEvent } from "../model/history-event.ts";
import { Distribution } from "../util/distribution.ts";
import type { RunWatcher } from "../workflow/calls/run-watchers.ts";
import type { WorkflowGroup } from "../workflow/group.ts";
import { bounded } from "./bounded-map.ts";
import { histogramOf, type Sample } from "./samples.ts";
import { attemptOf } from "./step-attempts.ts";

const STEP_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300];
const RUN_SECONDS = [0.01, 0.05, 0.25, 1, 5, 30, 60, 600, 3600, 21_600, 86_400, 604_800];

/** How an attempt of a step ended. */
type StepOutcome = "completed" | "failed" | "timed_out" | "interrupted";

const OUTCOMES: Readonly<Record<string, StepOutcome>> = {
  StepTimeoutError: "timed_out",
  HeartbeatTimeoutError: "timed_out",
  StepInterruptedError: "interrupted",
};

interface StepCounts {
  readonly attempts: Map<StepOutcome, number>;
  readonly took: Distribution;
}

interface WorkflowCounts {
  started: number;
  readonly ended: Map<string, number>;
  readonly took: Distribution;
  readonly waited: Distribution;
  readonly executed: Distribution;
  readonly steps: Map<string, StepCounts>;
  mismatches: number;
}

/** The counts of one node. */
export class RunCounts implements RunWatcher {
  readonly #group: Pick<WorkflowGroup, "leads" | "reader">;
  readonly #workflows = new Map<string, WorkflowCounts>();

  constructor(group: Pick<WorkflowGroup, "leads" | "reader">) {
    this.#group = group;
  }

  runStarted({ workflowName }: ActiveRun): void {
    if (this.#group.leads) this.#of(workflowName).started += 1;
  }

  eventAppended({ workflowName }: ActiveRun, event: RunEvent): void {
    if (!this.#group.leads) return;
    const attempt = attemptOf(event);
    if (attempt === null) return;
    const { failure, tookMs } = attempt;
    const step = bounded(this.#of(workflowName).steps, attempt.step, () => ({
      attempts: new Map(),
      took: new Distribution(STEP_SECONDS),
    }));
    const outcome = failure === null ? "completed" : (OUTCOMES[failure.name] ?? "failed");
    step.attempts.set(outcome, (step.attempts.get(outcome) ?? 0) + 1);
    step.took.add(tookMs);
  }

  runEnded(effect: RunEndedEffect): void {
    if (!this.#group.leads) return;
    const { run, status, event } = effect;
    const { ended, took, waited, executed } = this.#of(run.workflowName);
    ended.set(status, (ended.get(status) ?? 0) + 1);
    const durationMs = Math.max(0, event.machineTime - run.startedAt);
    const waitMs = this.#group.reader.waitMsAtEnd(effect);
    took.add(durationMs);
    waited.add(waitMs);
    executed.add(durationMs - waitMs);
  }

  /** Each node computes by itself, so each counts its own. */
  determinismMismatch({ workflowName }: ActiveRun): void {
    this.#of(workflowName).mismatches += 1;
  }

  /** Runs that have started. */
  started(): Sample[] {
    return this.#each(({ started }, workflow) => [{ labels: { workflow }, value: started }]);
  }

  /** Runs that have ended, by how. */
  ended(): Sample[] {
    return this.#each(({ ended }, workflow) =>
      [...ended].map(([status, value]) => ({ labels: { workflow, status }, value })),
    );
  }

  /** Times of ended runs, as a histogram with this name. */
  runSeconds(name: string, time: "took" | "waited" | "executed"): Sample[] {
    return this.#each((counts, workflow) => histogramOf(name, counts[time].spread(), { workflow }));
  }

  /** Attempts of steps, by how they ended. */
  attempts(): Sample[] {
    return this.#eachStep(({ attempts }, labels) =>
      [...attempts].map(([outcome, value]) => ({ labels: { ...labels, outcome }, value })),
    );
  }

  /** How long attempts took, as a histogram with this name. */
  stepSeconds(name: string): Sample[] {
    return this.#eachStep(({ took }, labels) => histogramOf(name, took.spread(), labels));
  }

  /** Values that were computed otherwise than before. */
  mismatches(): Sample[] {
    return this.#each(({ mismatches }, workflow) => [{ labels: { workflow }, value: mismatches }]);
  }

  #of(workflowName: string): WorkflowCounts {
    return bounded(this.#workflows, workflowName, () => ({
      started: 0,
      ended: new Map(),
      took: new Distribution(RUN_SECONDS),
      waited: new Distribution(RUN_SECONDS),
      executed: new Distribution(RUN_SECONDS),
      steps: new Map(),
      mismatches: 0,
    }));
  }

  #each(samples: (counts: WorkflowCounts, workflow: string) => Sample[]): Sample[] {
    return [...this.#workflows].flatMap(([workflow, counts]) => samples(counts, workflow));
  }

  #eachStep(samples: (counts: StepCounts, labels: Sample["labels"]) => Sample[]): Sample[] {
    return this.#each(({ steps }, workflow) =>
      [...steps].flatMap(([step, counts]) => samples(counts, { workflow, step })),
    );
  }
}
