/**
 * MissedEnds reports the changes that a snapshot brought without events: which active runs have ended, which are new, and the current
 * members. Runs that both started and ended in between are not reported.
 */
import type { ActiveRun, RunEndedEffect } from "../../machine/effects.ts";
import type { ApplyLoop } from "../apply/apply-loop.ts";
import type { EngineListener } from "../cache/engine-options.ts";
import type { RunReader } from "./run-reader.ts";

export interface MissedEndsOptions {
  readonly applyLoop: ApplyLoop;
  readonly reader: RunReader;
  readonly listener: Pick<EngineListener, "runStarted" | "runEnded" | "membersChanged"> & {
    /** Called before the changes are reported. */
    eventsMissed(since: number): void;
  };
}

/** Compares the active runs before and after a snapshot. */
export class MissedEnds {
  readonly #options: MissedEndsOptions;
  /** Active runs of all states replaced since the last load, by `nameOf`. */
  #former = new Map<string, ActiveRun>();
  /** Machine time of the last reported state; null if nothing was missed. */
  #since: number | null = null;

  constructor(options: MissedEndsOptions) {
    this.#options = options;
  }

  /** Records the runs that were active in the replaced state. */
  replaced(former: readonly ActiveRun[]): void {
    this.#since ??= this.#options.applyLoop.machine.machineTime;
    for (const run of former) this.#former.set(nameOf(run), run);
  }

  /**
   * Reports the differences once the new state is loaded. `forgotten` gets the runs that it no longer has; another run may have their
   * number.
   */
  loaded(forgotten: (run: ActiveRun) => void): void {
    const former = this.#former;
    this.#former = new Map();
    const { listener, applyLoop } = this.#options;
    const started: ActiveRun[] = [];
    for (const run of applyLoop.machine.activeRuns())
      if (!former.delete(nameOf(run))) started.push(run);
    const ended: RunEndedEffect[] = [];
    for (const run of former.values()) {
      const end = this.#endOf(run);
      if (end === null) forgotten(run);
      else ended.push(end);
    }
    if (this.#since !== null) listener.eventsMissed(this.#since);
    this.#since = null;
    listener.membersChanged(applyLoop.machine.members());
    for (const run of started) listener.runStarted(run);
    for (const end of ended) listener.runEnded(end);
  }

  /** Returns null if the run has been deleted since. */
  #endOf(run: ActiveRun): RunEndedEffect | null {
    const { applyLoop, reader } = this.#options;
    const found = applyLoop.machine.findRun(run.workflowId, run.runNumber);
    if (found === undefined || found.status === "running" || nameOf(found) !== nameOf(run)) {
      return null;
    }
    return { type: "runEnded", run, status: found.status, event: reader.lastEvent(found) };
  }
}

/** Includes the run id, because run numbers restart when all runs of a workflow id are deleted. */
function nameOf({
  workflowId,
  runNumber,
  runId,
}: Pick<ActiveRun, "workflowId" | "runNumber" | "runId">): string {
  return `${workflowId}\u0000${runNumber}\u0000${Buffer.from(runId).toString("hex")}`;
}
