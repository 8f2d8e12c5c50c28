/**
 * OpenThrows blocks a run whose replay throws where the run has already been, so that a bad deployment can be rolled back. A throw is open
 * while the engine acts on it: it fails the run or an update, or undoes a saga. The engine cannot see one that the workflow's own `catch`
 * or `finally` holds.
 *
 * Invariant: the code that wrote the history is never blocked. It has created every operation that the state knows, and it was suspended
 * only when it had no end to propose and no step to start.
 */
import { isUnadopted } from "../../machine/adoption.ts";
import { heldAt } from "../../machine/queues.ts";
import { compensatedSaga } from "../../model/base/operation-key.ts";
import type { RunExecutor } from "./executor.ts";

/** An error that the engine acts on. */
export interface Thrown {
  readonly error: unknown;
}

/** The open throws of one run on this node. */
export class OpenThrows {
  readonly #executor: RunExecutor;
  /** Oldest first. */
  readonly all: Set<Thrown> = new Set();

  constructor(executor: RunExecutor) {
    this.#executor = executor;
  }

  /** The oldest one; undefined if none is open. */
  get first(): Thrown | undefined {
    const [first] = this.all;
    return first;
  }

  /** True if a throw cannot be judged yet: later events may create the operations of the state. */
  get isUndecided(): boolean {
    const { consumedThrough, run } = this.#executor;
    return this.all.size > 0 && consumedThrough < (heldAt(run) ?? run.lastSeq);
  }

  /** Returns the key of an operation that shows that the run got further, "" if its suspension does, or null. Called between turns. */
  contradiction(): string | null {
    const { run, operations, fork, patches, progress, lead, isGuessing } = this.#executor;
    if (this.all.size === 0 || isGuessing || patches.isOpen || this.#isQueued()) return null;
    // A live leader has already passed this check, unless a marker was still open.
    const isLive = progress.state === "live";
    if (isLive && !lead.hasToCleanUp && patches.unrecorded.size === 0) return null;
    for (const operation of !isLive && this.isUndecided ? [] : run.pendingOperations()) {
      const { key } = operation;
      const isOwn = !key.startsWith("$") && !isUnadopted(operation) && fork?.holds(key) !== true;
      if (isOwn && !operations.isCreated(key)) return key;
    }
    // A paused run is suspended whatever it has to do.
    const { consumedThrough, isPaused } = this.#executor;
    return consumedThrough === run.suspendedThrough && !isPaused && this.#hasWork() ? "" : null;
  }

  /** True for a fork before its admission. It counts as suspended, although no leader has executed it. */
  #isQueued(): boolean {
    const executor = this.#executor;
    if (executor.defersEvents) return executor.run.pauseSeq === null;
    const isQueuedFork = executor.run.is("queuedFork");
    return isQueuedFork && executor.findAhead((one) => one.command.type === "Admit") !== undefined;
  }

  /** True if a throw has left work that the leader does before it suspends a run. */
  #hasWork(): boolean {
    const { call, operations } = this.#executor;
    if (call.ending?.type === "RunFail") return true;
    return [...operations.pending()].some(({ key, work, stoppedBy, hasFailedAttempt }) => {
      if (work.type === "assign") return work.requestId !== undefined;
      if (work.type === "markerRecord") return call.isCleaningUp;
      return stoppedBy !== null || (compensatedSaga(key) !== undefined && !hasFailedAttempt);
    });
  }
}
