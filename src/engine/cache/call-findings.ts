/**
 * CallFindings records in the state that the guard has blocked or marked a run. In production,
 * nodes differ in which turns they watch, so a restart or a new leader could otherwise pass the
 * call unseen and continue the run.
 *
 * Like the note of dead-letters.ts, the *note* is the heartbeat of a reserved operation. Every node
 * reports a run with a note as needing attention, and watches all turns of its next replay. The
 * leader removes the note when such a replay finds nothing. Only the leader's code counts, so a
 * follower that finds a call just asks the leader to replay the run.
 */

import type { ActiveRun } from "../../machine/base/effects.ts";
import { type Command, encodeCommand, FINDING_KEY } from "../../model/commands/command.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import { encodePayload } from "../../model/values/payload-codec.ts";
import type { Dispatcher } from "../leader/dispatcher.ts";
import { NO_OWNER } from "../leader/tasks/proposals.ts";
import type { RunSlot } from "../leader/tasks/run-slot.ts";
import type { CachedRuns } from "./cached-runs.ts";
import type { EngineOptions } from "./engine-options.ts";
import type { RunSlots } from "./run-slots.ts";

/** The content of a note. */
export interface FindingNote {
  readonly outcome: "blocked" | "diverges";
  /** The error that names the call. */
  readonly cause: string;
}

/** The part of the group that only the findings need. */
export interface CallFindingsDependencies {
  /** Has the leader call `suspect`. It may be lost, as while there is no leader. */
  readonly sendFinding: (run: RunName) => void;
}

interface CallFindingsOptions
  extends Pick<EngineOptions, "proposals" | "runs" | "settings">,
    CallFindingsDependencies {
  readonly slots: RunSlots;
  readonly cachedRuns: CachedRuns;
  readonly dispatcher: Dispatcher;
}

/** Writes and removes the notes while this node leads. */
export class CallFindings {
  readonly #options: CallFindingsOptions;
  /** Runs in which this node has found a call, which it looks at again when it is elected. */
  readonly #found = new WeakSet<ActiveRun>();

  constructor(options: CallFindingsOptions) {
    this.#options = options;
  }

  found(run: ActiveRun, error: Error): void {
    const { slots, dispatcher, sendFinding } = this.#options;
    const { workflowId, runNumber, runId } = run;
    this.#found.add(run);
    if (dispatcher.term === null) {
      if (!hasNote(run)) sendFinding({ workflowId, runNumber });
      return;
    }
    const outcome = slots.get(run)?.blockedBy === error ? "blocked" : "diverges";
    const note: FindingNote = { outcome, cause: `${error.name}: ${error.message}` };
    const key = FINDING_KEY;
    const details = encodePayload(note, { field: key, limitBytes: Infinity });
    this.#propose({ type: "StepHeartbeat", workflowId, runId, key, attempt: 1, details });
  }

  foundNone(run: ActiveRun): void {
    if (!hasNote(run)) return;
    const { workflowId, runId } = run;
    this.#propose({ type: "TimerCancelled", workflowId, runId, key: FINDING_KEY });
  }

  /** Replays a run in which a follower has found a call, and watches all its turns. */
  suspect(name: RunName): void {
    const { slots, cachedRuns, settings } = this.#options;
    const run = slots.active(name);
    if (run === undefined || this.#found.has(run) || !settings.callGuard?.suspect(run)) return;
    const slot = slots.get(run);
    if (!slot?.executor) cachedRuns.read(run);
    else if (slot.blockedBy === null && slot.executor.call.ending === null)
      cachedRuns.replay(slot, slot.executor);
  }

  /**
   * Called for each slot when this node is elected, before it dispatches. Returns true if it
   * replays the run: as a follower it may have skipped the turn of a note, or found a call that has
   * none.
   */
  maybeReplay(slot: RunSlot): boolean {
    const { cachedRuns, settings } = this.#options;
    const { run, executor, blockedBy } = slot;
    const isNoted = hasNote(run);
    if (!isNoted && !this.#found.has(run)) return false;
    settings.callGuard?.suspect(run);
    if (blockedBy !== null && !isNoted) this.found(run, blockedBy);
    if (blockedBy !== null || executor === null) return false;
    cachedRuns.replay(slot, executor);
    return true;
  }

  /**
   * Called when this node is elected. Loads the sleeping runs that have a note, because its code
   * may be repaired. They are only read, so nothing is dispatched.
   */
  checkSleeping(): void {
    const { runs, slots, cachedRuns } = this.#options;
    for (const run of runs.activeRuns()) {
      const slot = hasNote(run) && slots.isAsleep(run) ? slots.wake(run) : undefined;
      if (slot === undefined) continue;
      cachedRuns.hydrateSoon(slot);
      slot.isOnlyRead = true;
    }
  }

  #propose(command: Command): void {
    const { proposals, dispatcher } = this.#options;
    if (dispatcher.term !== null)
      proposals.propose(encodeCommand(command), dispatcher.term, "engine", NO_OWNER);
  }
}

function hasNote(run: ActiveRun): boolean {
  return run.pending(FINDING_KEY) !== undefined;
}
