/**
 * OpenThrows blocks a run whose replay throws where the run has already been, so that a bad deployment can be rolled back. A throw is open
 * while the engine acts on it: it fails the run or an update, or undoes a saga. The engine cannot see one that the workflow's own `catch`
 * or `finally` holds. The throw of a graph node that `onFailure` or a dead letter takes is judged until this node dispatches the run.
 *
 * Invariant: the code that wrote the history is never blocked. It has created every operation that the state knows, and it was suspended
 * only when it had no end to propose and no step to start.
 */
import { CancelledError } from "../../errors/index.ts";
import { isUnadopted } from "../../machine/adoption.ts";
import { heldAt } from "../../machine/queues.ts";
import { compensatedSaga } from "../../model/base/operation-key.ts";
import { isInstance } from "../../model/failure.ts";
import type { RunExecutor } from "./executor.ts";
import { isHalted } from "./executor-owner.ts";
import { WORK_KINDS } from "./work-kinds.ts";

/** An error that the engine acts on. */
export interface Thrown {
  readonly error: unknown;
  /** Key of an update's answer, once the history has shown that its handler succeeded. */
  answered?: string;
}

/** An error that a graph has handled, in the turn of the event `seq`. */
interface Handled extends Thrown {
  readonly seq: number;
}

/** The open throws of one run on this node. */
export class OpenThrows {
  readonly #executor: RunExecutor;
  /** Oldest first. */
  readonly all: Set<Thrown> = new Set();
  /** The latest of each graph node, by the prefix of the keys that it has kept from being created. */
  readonly handled: Map<string, Handled> = new Map();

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
    return this.all.size + this.handled.size > 0 && consumedThrough < (heldAt(run) ?? run.lastSeq);
  }

  /** True if a throw is open and no retry of a compensation shows that in the state. The leader then records no suspension. */
  get isUnrecorded(): boolean {
    const { call, operations, pause } = this.#executor;
    if (this.all.size === 0 || pause.stopsSteps || !call.rules.suspendsWithoutThrows) return false;
    return ![...operations.pending()].some(
      ({ key, hasFailedAttempt }) => hasFailedAttempt && compensatedSaga(key) !== undefined,
    );
  }

  /** Opens the handled throw that has kept this operation from being created. Returns false if there is none. */
  reopenFor(key: string): boolean {
    const found = [...this.handled].find(([prefix]) => key.startsWith(prefix));
    if (found !== undefined) this.all.add(found[1]);
    return found !== undefined;
  }

  /** Opens a throw, unless the error is a cancellation. The caller deletes it from `all` if the run continues after it. */
  open(error: unknown): Thrown {
    const thrown = { error };
    if (!isInstance(error, CancelledError)) this.all.add(thrown);
    return thrown;
  }

  /** Blocks the run, and returns true, if its function has thrown where the state shows that the run got further. */
  maybeBlock(): boolean {
    const { state, isInTurn, inspector, consumedThrough } = this.#executor;
    const key = isHalted(state) || isInTurn ? null : this.#contradiction();
    if (key !== null) this.#executor.block(inspector.divergence(consumedThrough + 1, key));
    return key !== null;
  }

  /** Returns the key of an operation that shows that the run got further, "" if its suspension does, or null. Called between turns. */
  #contradiction(): string | null {
    const { run, operations, call, patches, progress, owner } = this.#executor;
    for (const { answered } of this.all) if (answered !== undefined) return answered;
    const hasHandled = this.handled.size > 0 && progress.state !== "live";
    if (this.all.size === 0 && !hasHandled) return null;
    if (patches?.isGuessing || patches?.isOpen || this.#isQueued()) return null;
    // A live leader has already passed this check, unless a marker was still open.
    const isLive = progress.state === "live";
    if (isLive && !owner.hasToCleanUp?.(this.#executor) && !patches?.hasUnrecorded) return null;
    // The run waits outside of the nodes that have thrown, so the change is another one.
    let isElsewhere = false;
    for (const operation of !isLive && this.isUndecided ? [] : run.pendingOperations()) {
      const { key } = operation;
      const isOwn = !key.startsWith("$") && !isUnadopted(operation) && !call.fork?.buffers(key);
      if (!isOwn || operations.isCreated(key)) continue;
      if (this.all.size > 0 || this.reopenFor(key)) return key;
      isElsewhere = true;
    }
    // A paused run is suspended whatever it has to do.
    const { consumedThrough, pause } = this.#executor;
    if (consumedThrough !== run.suspendedThrough || pause.stopsSteps || isElsewhere) return null;
    if (this.all.size > 0) return this.isUnrecorded || this.#hasWork() ? "" : null;
    const handled = [...this.handled.values()].find((one) => this.#hasLedToWork(one));
    if (handled !== undefined) this.all.add(handled);
    return handled === undefined ? null : "";
  }

  /** True if the turn of a handled throw has ended the function, or called a step that has not been tried. */
  #hasLedToWork({ seq }: Handled): boolean {
    const { call, consumedThrough, operations } = this.#executor;
    if (call.ending !== null) return seq === consumedThrough;
    return [...operations.pending()].some(
      ({ work, turnSeq, hasFailedAttempt }) =>
        turnSeq === seq && WORK_KINDS[work.type].hasEffect && !hasFailedAttempt,
    );
  }

  /** True for a fork before its admission. It counts as suspended, although no leader has executed it. */
  #isQueued(): boolean {
    const { run, pause, events } = this.#executor;
    if (pause.defersEvents) return run.pauseSeq === null;
    return run.is("queuedFork") && events.find((one) => one.command.type === "Admit") !== undefined;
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
