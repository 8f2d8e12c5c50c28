/**
 * SleepingRuns makes a bad deployment visible although no run wakes. New code reaches a suspended
 * run only with its next event, which may be a month away. So a new leader replays a sample of the
 * suspended runs of each workflow version, in memory and without any effect.
 *
 * - If a history does not fit the code, the leader loads that run, which is then blocked as usual.
 * - If a run would go another way from where it sleeps, it is only reported. The new way may be a
 *   mistake, such as an early charge.
 *
 * The leader sends its report to the other nodes, and each drops it when the next term starts.
 */
import type { ActiveRun } from "../../machine/base/effects.ts";
import { isBuiltIn, isGraph } from "../../model/base/names.ts";
import { failureOf } from "../../model/failures/failure.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import type { TimerHandle } from "../../util/system/scheduler.ts";
import { ReplayedRun } from "../execution/replay/memory-replay.ts";
import { knownFromState, type Verdict, verdictOf } from "../execution/replay/replay-verdict.ts";
import type { CachedRuns } from "./cached-runs.ts";
import type { EngineOptions } from "./engine-options.ts";
import { isRecordedAsSuspended } from "./eviction.ts";
import type { RunSlots } from "./run-slots.ts";

/** A run of the sample that does not fit the leader's code. */
export interface SampledRun extends RunName {
  /** Its workflow version, as `versionOf` names it. */
  readonly version: string;
  readonly outcome: "blocked" | "diverges";
  /** The blocking error, or how the run would go another way. */
  readonly cause: string;
  readonly divergedAt: number | null;
  /** Seq of the run's last event at the check. */
  readonly lastSeq: number;
  /** Number of runs that slept in its workflow version at the check. */
  readonly sleeping: number;
}

/** What a leader has found so far. */
export interface SampleReport {
  readonly term: number;
  readonly runs: readonly SampledRun[];
}

/** The part of the group that only this check needs. */
export interface SleepingRunsDependencies {
  readonly sendSample: (report: SampleReport) => void;
}

interface SleepingRunsOptions extends EngineOptions, SleepingRunsDependencies {
  readonly slots: RunSlots;
  readonly cachedRuns: CachedRuns;
}

interface Candidate extends Pick<SampledRun, "sleeping"> {
  readonly run: ActiveRun;
}

/** Number of runs that are replayed of each version, spread from its oldest run to its newest. */
const SAMPLE_RUNS = 8;
/** Time from the election to the check, in ms, so that the runs with work to do come first. */
const DELAY_MS = 2000;
/** Interval at which the leader repeats its report, in ms, for the nodes that have missed it. */
const RESEND_MS = 3000;
const FOUND =
  "a sample of the sleeping runs does not fit this code; `raftwork replay` checks all of them";

/** Checks the sample while this node leads, and keeps the leader's report on every node. */
export class SleepingRuns {
  readonly #options: SleepingRunsOptions;
  /** The newest term that this node knows. The report belongs to it. */
  #term = 0;
  /** By workflow id. */
  #found = new Map<string, SampledRun>();
  /**
   * The replays of this leader's check; null on a follower. A check goes on only while its own set
   * is here.
   */
  #check: Set<ReplayedRun> | null = null;
  /** Not a timer of `housekeeping`, which a test's clock would jump over. */
  #checkTimer: TimerHandle | null = null;
  #sendTimer: TimerHandle | null = null;

  constructor(options: SleepingRunsOptions) {
    this.#options = options;
  }

  /** Starts the check. Called when this node leads. */
  start(term: number): void {
    this.termKnown(term);
    this.#startCheck();
  }

  /** Starts the check over, because a workflow version has been registered or replaced. */
  definitionAdded(workflowName: string, workflowVersion: number): void {
    if (this.#check === null) return;
    const version = versionOf({ workflowName, workflowVersion });
    const hasReported = this.#sendTimer !== null;
    for (const found of this.#found.values())
      if (found.version === version) this.#found.delete(found.workflowId);
    this.stop();
    this.#check = new Set();
    // Workflows are registered many at a time, and choosing a sample visits every run.
    this.#checkTimer = this.#options.scheduler.setTimeout(() => this.#startCheck(), 0);
    if (hasReported) this.#send();
  }

  /** Abandons the check, and stops sending its report. */
  stop(): void {
    for (const replayed of this.#check ?? []) replayed.close();
    this.#check = null;
    if (this.#checkTimer !== null) this.#options.scheduler.clearTimeout(this.#checkTimer);
    if (this.#sendTimer !== null) this.#options.housekeeping.clearTimeout(this.#sendTimer);
    this.#checkTimer = this.#sendTimer = null;
  }

  /** Drops the report of an earlier term, because the next leader may have other code. */
  termKnown(term: number): void {
    if (term > this.#term) this.receive({ term, runs: [] });
  }

  receive({ term, runs }: SampleReport): void {
    if (term < this.#term) return;
    this.#term = term;
    this.#found = new Map(runs.map((run) => [run.workflowId, run]));
  }

  /**
   * Called when a run is blocked on this node. If it is one of the sample, the other nodes learn of
   * it.
   */
  blocked(run: RunName): void {
    if (this.#check !== null && this.findingOf(run) !== undefined) this.#send();
  }

  /** Returns what the leader has found in a run, for as long as that holds. */
  findingOf(name: RunName): SampledRun | undefined {
    const found = this.#found.get(name.workflowId);
    const run = found?.runNumber === name.runNumber ? this.#options.slots.active(name) : undefined;
    if (found === undefined || run === undefined) return undefined;
    const error = this.#check === null ? undefined : this.#options.slots.get(run)?.blockedBy;
    if (error) return { ...found, outcome: "blocked", cause: `${error.name}: ${error.message}` };
    const holds =
      found.outcome === "blocked" ? this.#check === null : run.lastSeq === found.lastSeq;
    return holds ? found : undefined;
  }

  /** Returns the findings that still hold. */
  findings(): SampledRun[] {
    return [...this.#found.values()].flatMap((found) => this.findingOf(found) ?? []);
  }

  #startCheck(): void {
    const { settings, guard, scheduler, onFatal } = this.#options;
    // After repeated crashes, nothing is executed that need not be. The check itself may have been
    // their cause.
    if (settings.checkSleepingRuns === false || guard.isRecovering) return;
    const check = (this.#check = new Set());
    // The sample is chosen at once, because a run that this leader suspends has met its code
    // already.
    const sample = this.#sample();
    if (sample.length === 0) return;
    this.#checkTimer = scheduler.setTimeout(() => {
      this.#checkAll(sample, check).catch(onFatal);
    }, DELAY_MS);
  }

  /** Returns the sample of all versions, the shortest histories first. */
  #sample(): Candidate[] {
    const { runs, slots, guard, settings } = this.#options;
    const byVersion = new Map<string, ActiveRun[]>();
    const suspected = new Set<string>();
    for (const run of runs.activeRuns()) {
      // A version that has hung or crashed the process once would do so at every start.
      if (guard.suspicionOf(run) !== null) suspected.add(versionOf(run));
      if (!isRecordedAsSuspended(run) || isBuiltIn(run.workflowName)) continue;
      const version = versionOf(run);
      byVersion.getOrInsert(version, []).push(run);
    }
    const bytesMax = (settings.maxResidentBytes ?? Infinity) / 2;
    const fits = (run: ActiveRun): boolean => run.historyBytes <= bytesMax && slots.isAsleep(run);
    return [...byVersion]
      .filter(([version]) => !suspected.has(version))
      .flatMap(([, all]) => spread(all.filter(fits)).map((run) => ({ run, sleeping: all.length })))
      .sort((one, other) => one.run.historyBytes - other.run.historyBytes);
  }

  /**
   * Replays short histories together, because each may wait for a non-durable await before it
   * counts as diverged. Long ones take turns, which bounds the memory.
   */
  async #checkAll(sample: readonly Candidate[], check: Set<ReplayedRun>): Promise<void> {
    const bytesMax = (this.#options.settings.maxResidentBytes ?? Infinity) / 10;
    let [batch, bytes] = [new Array<Promise<unknown>>(), 0];
    for (const candidate of sample) {
      const { run } = candidate;
      bytes += run.historyBytes;
      if (bytes > bytesMax) {
        await Promise.all(batch);
        [batch, bytes] = [[], run.historyBytes];
      }
      if (this.#check !== check) return;
      batch.push(this.#checkOne(candidate, check));
    }
    await Promise.all(batch);
  }

  /**
   * Replays a run in memory, unless it has no definition here, and reports it if it does not fit
   * and is still asleep.
   */
  async #checkOne(candidate: Candidate, check: Set<ReplayedRun>): Promise<void> {
    const { cachedRuns, slots, settings, scheduler, guard } = this.#options;
    const { run } = candidate;
    const { lastSeq } = run;
    const isWanted = (): boolean =>
      check === this.#check && slots.active(run) === run && run.lastSeq === lastSeq;
    const definition = cachedRuns.definitionOf({ run });
    const events = definition && (await cachedRuns.readHistory(run, isWanted));
    if (definition === undefined || !events || !isWanted()) return;
    const replayed = new ReplayedRun({
      run,
      definition,
      settings: { ...settings, verifyDeterminism: "off", callGuard: undefined },
      scheduler,
      guard,
    });
    check.add(replayed);
    try {
      const verdict = await verdictOf(replayed, knownFromState(run, events), isGraph(definition));
      await replayed.afterTurn();
      if (verdict.outcome !== "same" && isWanted())
        this.#report(candidate, verdict, replayed.executor.blockedBy !== null);
    } finally {
      check.delete(replayed);
      replayed.close();
    }
  }

  #report({ run, sleeping }: Candidate, verdict: Verdict, isBlocked: boolean): void {
    const { cachedRuns, logger, settings } = this.#options;
    const { workflowId, runNumber, workflowName, workflowVersion, lastSeq } = run;
    const outcome = isBlocked ? "blocked" : "diverges";
    const cause = `Would go another way: ${verdict.reason}`;
    const [version, { divergedAt }] = [versionOf(run), verdict];
    const isFirst = ![...this.#found.values()].some((found) => found.version === version);
    const found = { workflowId, runNumber, version, lastSeq, sleeping };
    this.#found.set(workflowId, { ...found, outcome, cause, divergedAt });
    if (isFirst) {
      const reason = failureOf(verdict.reason, settings.redactErrors !== false).message;
      logger.warn({ workflowName, workflowVersion, sleeping, workflowId, outcome, reason }, FOUND);
    }
    if (isBlocked) cachedRuns.read(run);
    this.#send();
  }

  /**
   * Sends the report soon, so that findings which come together share a message, and then at an
   * interval.
   */
  #send(delayMs = 0): void {
    const { housekeeping, sendSample } = this.#options;
    if (this.#sendTimer !== null) housekeeping.clearTimeout(this.#sendTimer);
    this.#sendTimer = housekeeping.setTimeout(() => {
      sendSample({ term: this.#term, runs: this.findings() });
      this.#send(RESEND_MS);
    }, delayMs);
  }
}

/** Returns the sentence that tells an operator how far a finding may reach. */
export function noteOn({ sleeping }: SampledRun): string {
  const runs = sleeping === 1 ? "1 run sleeps" : `${sleeping.toLocaleString("en")} runs sleep`;
  return `Found in a sample: ${runs} in this version, and \`raftwork replay\` checks them all. Roll back, or add a marker, before they wake`;
}

function versionOf({
  workflowName,
  workflowVersion,
}: Pick<ActiveRun, "workflowName" | "workflowVersion">): string {
  return `${workflowVersion} ${workflowName}`;
}

/** Returns up to `SAMPLE_RUNS` of the runs at even distances, including the first and the last. */
function spread(runs: readonly ActiveRun[]): ActiveRun[] {
  const distance = Math.max(1, (runs.length - 1) / (SAMPLE_RUNS - 1));
  const picks = Array.from({ length: SAMPLE_RUNS }, (_, nth) => runs[Math.round(nth * distance)]);
  return picks.filter((run) => run !== undefined);
}
