/**
 * Finds the runs that need an operator's attention, and why. Docs, messages and comments say that
 * such a run "needs attention"; names in the API and in the code say `needsLook`.
 *
 * LookReasons combines the state (failed runs, steps that keep failing) with this node's view
 * (blocked runs, missing definitions). Each request creates its own instance.
 *
 * Caveat: a run that is blocked only on another node is not detected, unless it is in the leader's
 * sample of the sleeping runs, or the leader has recorded the guard's finding.
 */

import type { LookCounts, LookReason } from "../../../api/descriptions/description.ts";
import { countedAttempts } from "../../../machine/base/active-runs.ts";
import type { ActiveRun, PendingOperation } from "../../../machine/base/effects.ts";
import type { Machine, RunView } from "../../../machine/machine.ts";
import { debtReasonOf } from "../../../machine/runs/owed.ts";
import { SCHEDULE_RUN_PREFIX } from "../../../model/base/names.ts";
import {
  type Command,
  DEAD_LETTERS_KEY,
  type Failure,
  FINDING_KEY,
} from "../../../model/commands/command.ts";
import { isPublished } from "../../../model/commands/published.ts";
import { isOpenFailure } from "../../../model/runs/run-record.ts";
import type { ListingScan } from "../../../model/search/run-listing.ts";
import { runAt } from "../../../model/search/run-query.ts";
import { type RunName, statusKey } from "../../../model/state/state-keys.ts";
import type { StateRow } from "../../../model/state/state-reader.ts";
import { decodeWithoutTypes } from "../../../model/values/payload-codec.ts";
import { compareUtf8 } from "../../../util/text/utf8-order.ts";
import type { FindingNote } from "../../cache/call-findings.ts";
import type { RunStatusReader } from "../../cache/run-status.ts";
import type { DeadLettersNote } from "../../execution/context/graph-support.ts";
import type { DeployedCode } from "./deployed-code.ts";

export interface LookReasonsOptions {
  readonly machine: Machine;
  readonly runStatus: RunStatusReader;
  readonly deployedCode: DeployedCode;
  /** Returns the command of an ended run's last event. */
  readonly lastCommand: (run: RunView) => Command;
}

const NO_VALUE = new Uint8Array(0);

/**
 * Serves one request only, because the constructor takes a snapshot of the missing definitions and
 * the schedules that are blocked or failing.
 */
export class LookReasons {
  readonly #options: LookReasonsOptions;
  /**
   * Definitions in use that no node has registered, or that the leader has lacked for a minute, in
   * the format of `definitionOf`.
   */
  readonly #missing: ReadonlySet<string>;
  /**
   * The runs with the reason "schedule", each with its explanation: runs that make a schedule skip,
   * and schedules whose starts fail.
   */
  readonly #blocking = new Map<ActiveRun, string>();

  constructor(options: LookReasonsOptions) {
    this.#options = options;
    this.#missing = new Set([
      ...missingDefinitions(options),
      ...options.deployedCode.lackedByLeader,
    ]);
    for (const [schedule, workflowId] of options.machine.needsLook.blockedSchedules) {
      const run = options.machine.activeRun(workflowId);
      if (run !== undefined)
        this.#blocking.set(run, `${nameOf(schedule)} is skipping runs until this run ends`);
    }
    for (const [schedule, error] of options.machine.needsLook.failingSchedules) {
      this.#blocking.set(schedule, `${nameOf(schedule)} cannot start its runs: ${error}`);
    }
  }

  /** Returns why a run needs attention; null if it does not. */
  reasonOf(run: RunView): LookReason | null {
    const { machine } = this.#options;
    if (isOpenFailure(run) && machine.isNewest(run)) return "failed";
    if (run.status !== "running") return debtReasonOf(run);
    const active = machine.activeRun(run.workflowId);
    return active?.runNumber === run.runNumber ? this.#reasonOfActive(active) : null;
  }

  #reasonOfActive(active: ActiveRun): LookReason | null {
    const { sleepingRuns } = this.#options.runStatus;
    const own = this.#ownReasonOf(active);
    return own ?? (sleepingRuns.findingOf(active) ?? this.#findingOf(active))?.outcome ?? null;
  }

  /** Returns what the leader has recorded about a non-deterministic call of an active run. */
  #findingOf(run: RunName): FindingNote | undefined {
    const { machine } = this.#options;
    if (machine.needsLook.found.size === 0) return undefined;
    const note = machine.operation(run, FINDING_KEY)?.lastHeartbeat;
    return note ? (decodeWithoutTypes(note, FINDING_KEY) as FindingNote) : undefined;
  }

  /**
   * Returns the runs that need attention only because of the leader's sample of the sleeping runs,
   * or of a recorded finding.
   */
  #sampled(): ActiveRun[] {
    const { machine, runStatus } = this.#options;
    const sampled = runStatus.sleepingRuns
      .findings()
      .flatMap(({ workflowId }) => machine.activeRun(workflowId) ?? []);
    return [...machine.needsLook.found.union(new Set(sampled))].filter(
      (run) => this.#ownReasonOf(run) === null,
    );
  }

  #ownReasonOf(active: ActiveRun): LookReason | null {
    const { machine, runStatus } = this.#options;
    if (this.#missing.has(definitionOf(active))) return "definition";
    if (runStatus.waitingFor(active) === "blocked") return "blocked";
    if (machine.needsLook.exhausted.has(active)) return "paused";
    if (machine.needsLook.parked.has(active)) return "parked";
    if (machine.needsLook.retrying.has(active)) return "retrying";
    if (machine.needsLook.full.has(active)) return "messages";
    if (machine.needsLook.dead.has(active)) return "deadLetter";
    if (machine.needsLook.long.has(active)) return "history";
    if (runStatus.stalled.get(active.workflowId)?.runNumber === active.runNumber) return "stalled";
    return this.#blocking.has(active) ? "schedule" : null;
  }

  /**
   * Returns the active runs that are reported under `reason`. A run with several reasons has only
   * the first in `#ownReasonOf`.
   */
  #having(
    reason: "schedule" | "messages" | "deadLetter" | "parked" | "history" | "stalled",
  ): ActiveRun[] {
    const { machine, runStatus } = this.#options;
    const { full, dead, parked, long } = machine.needsLook;
    const runs = {
      schedule: this.#blocking.keys(),
      messages: full,
      deadLetter: dead,
      history: long,
      stalled: [...runStatus.stalled.keys()].flatMap((id) => machine.activeRun(id) ?? []),
      parked: parked.keys(),
    }[reason];
    return [...runs].filter((run) => this.#reasonOfActive(run) === reason);
  }

  /**
   * Returns what the leader has recorded about a graph's dead letters; undefined if it has none.
   */
  deadLettersOf(run: RunView): DeadLettersNote | undefined {
    const { machine } = this.#options;
    const active = run.status === "running" ? machine.activeRun(run.workflowId) : undefined;
    if (active === undefined || !machine.needsLook.dead.has(active)) return undefined;
    const note = machine.operation(run, DEAD_LETTERS_KEY)?.lastHeartbeat;
    return note ? (decodeWithoutTypes(note, DEAD_LETTERS_KEY) as DeadLettersNote) : undefined;
  }

  /**
   * Returns the text that tells an operator why a run has this reason, usually its innermost error;
   * null if none is known.
   */
  rootCauseOf(run: RunView, reason: LookReason | null): string | null {
    if (reason === null) return null;
    if (reason === "blocked" || reason === "diverges") {
      const { cause = null, sampleNote } = this.#options.runStatus.divergenceOf(run) ?? {};
      if (cause === null) return this.#findingOf(run)?.cause ?? null;
      return sampleNote === undefined ? cause : `${cause}. ${sampleNote}`;
    }
    if (reason === "definition") {
      const { deployedCode, runStatus } = this.#options;
      const blockingError = deployedCode.blockingError(run) ?? runStatus.blockingError(run);
      return blockingError === null ? null : `${blockingError.name}: ${blockingError.message}`;
    }
    if (reason === "stalled")
      return this.#options.runStatus.stalled.get(run.workflowId)?.cause ?? null;
    if (reason === "saga") return "Its saga was cut off, and is neither completed nor undone";
    if (reason === "parked" && run.status !== "running")
      return "It has given up a step, whose work may be missing or half done";
    if (reason === "retrying" || reason === "paused" || reason === "parked")
      return rootCauseText(this.#newestFailure(run));
    if (reason === "deadLetter") return this.deadLettersOf(run)?.lastError ?? null;
    if (reason === "compensation") return "A compensation has failed, so its saga is not undone";
    if (reason === "messages")
      return run.status === "running"
        ? "Its history is full, so it refuses messages"
        : "It has ended without handling messages that it had accepted";
    if (reason === "history")
      return "Its history is near its limit: raise historyEventsMax or historyBytesMax, or use continueAsNew";
    if (reason === "schedule") {
      const active = this.#options.machine.activeRun(run.workflowId);
      return (active && this.#blocking.get(active)) ?? null;
    }
    const last = run.status === "failed" ? this.#options.lastCommand(run) : null;
    return last?.type === "RunFail" ? rootCauseText(last.failure) : null;
  }

  /** Counts the runs for each reason. */
  counts(): LookCounts {
    const { machine, runStatus } = this.#options;
    const { failed, exhausted, retrying, owing } = machine.needsLook;
    const schedule = this.#having("schedule").length;
    const debts = { compensation: 0, saga: 0, parked: 0, messages: 0 };
    for (const debt of owing.values()) debts[debt] += 1;
    const parked = this.#having("parked");
    const counts = {
      failed,
      definition: 0,
      blocked: 0,
      diverges: 0,
      paused: exhausted.size,
      parked: debts.parked + parked.length,
      retrying: retrying.size - parked.filter((run) => retrying.has(run)).length,
      deadLetter: this.#having("deadLetter").length,
      history: this.#having("history").length,
      stalled: this.#having("stalled").length,
      schedule,
      compensation: debts.compensation,
      saga: debts.saga,
      messages: debts.messages + this.#having("messages").length,
    };
    for (const run of this.#sampled())
      counts[this.#reasonOfActive(run) === "blocked" ? "blocked" : "diverges"] += 1;
    // A run counts only once. "definition" and "blocked" take precedence, so such a run is taken
    // out of the counts above.
    const countFor = (reason: "definition" | "blocked", run: ActiveRun): void => {
      if (reason === "blocked") counts.blocked += 1;
      if (exhausted.has(run)) counts.paused -= 1;
      else if (retrying.has(run)) counts.retrying -= 1;
    };
    for (const run of runStatus.blockedRuns()) {
      if (!this.#missing.has(definitionOf(run))) countFor("blocked", run);
    }
    if (this.#missing.size > 0) {
      for (const used of machine.workflowsInUse()) {
        if (this.#missing.has(`${used.version} ${used.name}`)) counts.definition += used.runs;
      }
      for (const run of [...exhausted, ...retrying]) {
        if (this.#missing.has(definitionOf(run))) countFor("definition", run);
      }
    }
    const all = Object.values(counts).reduce((sum, count) => sum + count, 0);
    return { all, ...counts };
  }

  /**
   * Answers a listing's scan from memory, with only the rows of runs that need attention. Returns
   * null if the state must be scanned, because memory has no list of the failed runs, or of those
   * whose definition is missing.
   */
  rowsOf(scan: ListingScan): readonly StateRow[] | null {
    const { status, range, limit } = scan;
    if (status === null || status === "failed") return null;
    const keys =
      status === "running"
        ? this.#activeKeys(scan)
        : [...this.#options.machine.needsLook.owing.keys()];
    if (keys === null) return null;
    return keys
      .filter((key) => compareUtf8(key, range.gte) >= 0 && compareUtf8(key, range.lt) < 0)
      .sort((one, other) => compareUtf8(other, one))
      .slice(0, limit)
      .map((key) => ({ key, value: NO_VALUE }));
  }

  /** Returns the status keys of the active runs that may be among the rows of a scan. */
  #activeKeys({ span, limit }: ListingScan): string[] | null {
    const runs = this.activeRuns();
    if (runs === null) return null;
    const last = span.below === null ? span.startedBefore : runAt(span.below).startedAt;
    // Comparing start times first avoids building a key for each run. Those that started at `last`
    // may be on either side of the cursor.
    const starts = runs.map(({ startedAt }) => startedAt).filter((at) => at < (last ?? Infinity));
    const oldest = new Float64Array(starts).sort().at(-limit) ?? 0;
    return runs
      .filter(({ startedAt }) => startedAt >= oldest && startedAt <= (last ?? Infinity))
      .map((run) => statusKey(run, { status: "running", startedAt: run.startedAt }));
  }

  /**
   * Returns the active runs that need attention. Returns null if a definition is missing, because
   * there is no list of its runs.
   */
  activeRuns(): ActiveRun[] | null {
    return this.#missing.size > 0 ? null : [...this.#active()];
  }

  /** Yields each active run that needs attention once. */
  *#active(): Iterable<ActiveRun> {
    const { machine, runStatus } = this.#options;
    const { exhausted, retrying } = machine.needsLook;
    yield* exhausted;
    yield* retrying;
    yield* this.#having("parked").filter((run) => !retrying.has(run));
    yield* this.#having("messages");
    yield* this.#having("deadLetter");
    yield* this.#having("history");
    yield* this.#having("stalled");
    yield* this.#having("schedule");
    yield* this.#sampled();
    for (const run of runStatus.blockedRuns()) {
      if (!exhausted.has(run) && !retrying.has(run)) yield run;
    }
  }

  /**
   * Returns the failure that best explains a stuck run: that of a parked step, or else of the step
   * that has used up most of its retries.
   */
  #newestFailure(run: RunView): Failure | null {
    const { machine } = this.#options;
    let worst: PendingOperation | undefined;
    for (const operation of machine.pendingOperations(run)) {
      // Uncounted attempts break a tie. A step can reach its `maximumDuration` with only those, and
      // its run must still show a cause.
      const parked =
        Number(operation.progress?.isParked ?? 0) - Number(worst?.progress?.isParked ?? 0);
      const lead = parked || countedAttempts(operation) - countedAttempts(worst);
      if ((lead || operation.attempt - (worst?.attempt ?? 0)) > 0) worst = operation;
    }
    return worst === undefined ? null : (machine.operation(run, worst.key)?.lastFailure ?? null);
  }
}

function missingDefinitions({ machine, runStatus }: LookReasonsOptions): ReadonlySet<string> {
  const unregistered = [...machine.workflowsInUse()].filter(
    (used) => !runStatus.isRegistered(used),
  );
  // Usually this node has every definition in use, and need not check the other members.
  if (unregistered.length === 0) return new Set();
  const { members } = machine.members();
  const published = members.map(({ nodeId }) => machine.published(nodeId)?.workflows ?? []);
  return new Set(
    unregistered
      .filter((workflow) => !published.some((workflows) => isPublished(workflows, workflow)))
      .map(({ name, version }) => `${version} ${name}`),
  );
}

function nameOf(schedule: ActiveRun): string {
  return `Schedule ${JSON.stringify(schedule.workflowId.slice(SCHEDULE_RUN_PREFIX.length))}`;
}

function definitionOf({ workflowName, workflowVersion }: ActiveRun): string {
  return `${workflowVersion} ${workflowName}`;
}

/** Formats the innermost cause of a failure, because the outer errors only wrap it. */
export function rootCauseText(failure: Failure | null): string | null {
  if (failure === null) return null;
  let root = failure;
  while (root.cause !== null) root = root.cause;
  return `${root.name}: ${root.message}`;
}
