/** The pending operations of one run on this node, and what a cancellation does to them. */
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import { InvariantError, invariant } from "../../../util/base/assert.ts";
import { SmallMap } from "../../../util/collections/small-map.ts";
import { type CleanUpHost, RunCleanUp } from "./clean-up.ts";
import type { Operation } from "./operation.ts";
import { trackListeners, trackUnder } from "./promise-listeners.ts";
import { Scope } from "./scope.ts";

/**
 * The shared empty list. It is not frozen, because V8 iterates over frozen arrays on a slow path.
 */
const NONE: readonly Operation[] = [];

/** Changes of one turn, for the dispatcher. */
export interface TurnWork {
  /** Operations that were created, in order; some may already be settled. */
  readonly created: readonly Operation[];
  /**
   * Operations that were settled without their own event, as by a cancellation. The leader can drop
   * their tasks and timers.
   */
  readonly released: readonly Operation[];
  /**
   * Steps that were stopped. A step is listed again if its scope is cancelled later. They stay
   * pending: see {@link Operation.stoppedBy}.
   */
  readonly stopped: readonly Operation[];
}

/** Notified of the operations of a run, once it has called `OperationTable.listen`. */
export interface OperationListener {
  /** `isRefused`: its scope was already cancelled, so it does not become pending. */
  created(operation: Operation, isRefused?: boolean): void;
  removed(operation: Operation): void;
}

/** The table as other files see it, so that only its methods write its fields. */
export type Operations = Readonly<OperationTable>;

/**
 * The operations of one run on this node, over all scopes. A settled operation leaves only a count
 * in its scope, so a run's memory does not grow with its history.
 */
export class OperationTable {
  /** The scope of the run itself. */
  readonly root: Scope = new Scope();
  readonly #pending = new SmallMap<Operation>();
  /**
   * These three lists collect a turn's changes for the dispatcher. They are null when empty, which
   * saves allocations in most turns.
   */
  #created: Operation[] | null = null;
  #released: Operation[] | null = null;
  #stopped: Operation[] | null = null;
  /**
   * What the run waits for before it ends; null until it has a saga, a shielded scope, or something
   * pending at its end.
   */
  cleanUp: RunCleanUp | null = null;
  /**
   * Number of pending operations that the function can await, which excludes the engine's inner
   * ones. If it is 0 and the function has not ended, the function may be in a non-durable await.
   */
  awaitable = 0;
  /**
   * Key of the newest operation. The record of a marker uses it to name an operation of the new
   * branch.
   */
  lastKey: string | null = null;
  /**
   * Seq of the step outcome, call or message that the running branch of the function passed last.
   * New operations record it, so that a fork can tell parallel branches apart
   * (`CallFacts.follows`).
   */
  follows = 0;
  /**
   * Key of the last step or call to another run. If a child run fails, and this operation is not
   * the cause, it may have come after the failure and undone earlier work, as a refund does. The
   * child then tells its parent (`RunFail.hasGoneOn`). "" means that a child of this run has
   * reported that, which this run must pass on to its own parent.
   */
  lastEffectKey: string | null = null;
  /**
   * Keys of the durable promises that were rejected at once, because their scope was cancelled. See
   * `promised`.
   */
  #refused: Set<string> | null = null;
  /**
   * How many entries of `#created` `trackSteps` has visited, so that a turn with many waits visits
   * each only once.
   */
  #trackedCount = 0;
  /** How many entries of `#created` come from earlier turns, such as that before a condition's. */
  #earlierCount = 0;
  /**
   * The pending operations that were created since `trackPending` was called; null before its first
   * call.
   */
  #untracked: SmallMap<Operation> | null = null;
  /**
   * The pending operations inside each scope, at any depth. Null until a scope is cancelled, so
   * that other runs do not pay for it.
   */
  #byScope: WeakMap<Scope, Set<Operation>> | null = null;
  /**
   * Keys of children to cancel because the scope that started them was cancelled. Some may have
   * ended, or never have started.
   */
  cancelledChildren: Set<string> | null = null;

  /**
   * Durable promises whose scope was cancelled. Unless the whole run was, the leader expires them,
   * because no code would get their values.
   */
  cancelledPromises: Operation[] | null = null;
  #listener: OperationListener | null = null;

  get isEmpty(): boolean {
    return this.#pending.size === 0;
  }

  listen(listener: OperationListener): void {
    invariant(this.#listener === null, "the operations of a run have two listeners");
    this.#listener = listener;
  }

  useCleanUp(host: CleanUpHost): RunCleanUp {
    return (this.cleanUp ??= new RunCleanUp(host));
  }

  /** Notes that a child made further calls after its failure: see `lastEffectKey`. */
  childWentOn(): void {
    this.lastEffectKey = "";
  }

  /** Has the leader cancel the child with this key. */
  cancelChild(key: string): void {
    (this.cancelledChildren ??= new Set()).add(key);
  }

  /** Notes that the function's next calls come after the event with this seq. */
  follow(seq: number): void {
    this.follows = seq;
  }

  /**
   * Adds an operation. In a cancelled scope or a failed saga it is rejected at once, but still uses
   * up its key. The exception is the wait for a child with `onCancel: "wait"`, which lasts until
   * the child has ended. Returns false if it is rejected.
   */
  add(operation: Operation): boolean {
    const { key, scope } = operation;
    if (this.#pending.get(key) !== undefined) throw new InvariantError(`${key} is already pending`);
    this.lastKey = key;
    const isKept = operation.work.type === "child" && operation.onCancel === "wait";
    const refusal = scope.cancelledBy ?? scope.saga?.refusal(operation) ?? null;
    if (refusal !== null && !isKept) {
      this.#listener?.created(operation, true);
      operation.cancel(refusal);
      return false;
    }
    this.#pending.set(key, operation);
    this.#untracked?.set(key, operation);
    if (this.#byScope !== null) index(this.#byScope, operation);
    this.#listener?.created(operation);
    for (let { saga } = scope; saga !== null; saga = saga.outer) saga.operations.add(operation);
    const { type } = operation.work;
    if (type === "step" || type === "send") this.lastEffectKey = key;
    if (type === "send") scope.saga?.sends();
    if (!operation.isInner) this.awaitable += 1;
    if (this.cleanUp !== null && operation.work.type === "assign" && operation.outlivesCancel)
      this.cleanUp.lastAssignment = operation;
    this.offer(operation);
    return true;
  }

  /** Lists a pending operation among those that `takeWork` returns next. */
  offer(operation: Operation): void {
    if (this.#created === null) this.#created = [operation];
    else this.#created.push(operation);
  }

  turnStarted(): void {
    this.#earlierCount = this.#created?.length ?? 0;
  }

  /** Returns the operations that this turn has added. No leader has begun them. */
  createdInTurn(): Operation[] {
    return this.#created?.slice(this.#earlierCount) ?? [];
  }

  /** True when the function has created this key, whether or not it is settled. */
  isCreated(key: string): boolean {
    return this.#pending.has(key) || this.root.hasMade(key) || this.#refused?.has(key) === true;
  }

  /**
   * Notes a new durable promise. Even one that was rejected at once has an id, with which a caller
   * can settle it. `isCreated` must know its key, because otherwise that event would look like a
   * divergence.
   */
  promised(key: string): void {
    if (!this.#pending.has(key)) (this.#refused ??= new Set()).add(key);
  }

  get(key: string): Operation | undefined {
    return this.#pending.get(key);
  }

  /** Removes a pending operation, to be settled by the event with its key. */
  take(key: string): Operation | undefined {
    const operation = this.#pending.get(key);
    if (operation === undefined) return undefined;
    this.#pending.delete(key);
    this.#untracked?.delete(key);
    if (this.#byScope !== null)
      for (const scope of operation.scope.chain()) this.#byScope.get(scope)?.delete(operation);
    this.#listener?.removed(operation);
    if (!operation.isInner) this.awaitable -= 1;
    if (this.awaitable < 0) throw new InvariantError(`${key} was pending, but not counted`);
    for (let { saga } = operation.scope; saga !== null; saga = saga.outer) {
      saga.operations.delete(operation);
      saga.changed();
    }
    this.cleanUp?.taken(operation);
    return operation;
  }

  /**
   * Removes a pending operation that something else settles, so the leader's work on it is no
   * longer needed.
   */
  release(operation: Operation): void {
    if (this.take(operation.key) === undefined) return;
    (this.#released ??= []).push(operation);
  }

  /**
   * Stops a step: it gets no more retries, and stays pending until the leader records how it ended
   * (clean-up.ts). With a null error, the step is ended only if it is parked.
   */
  stop(operation: Operation, error: Error | null): void {
    invariant(operation.work.type === "step", "only a step can be stopped");
    operation.stoppedBy = error;
    (this.#stopped ??= []).push(operation);
  }

  /**
   * Cancels a scope. Its pending operations reject in order of creation, except those that outlive
   * a cancellation.
   */
  cancel(scope: Scope, error: Error): void {
    this.cancelAll([scope], error);
  }

  /** Cancels a single pending operation, without cancelling its scope. */
  cancelOne(operation: Operation, error: Error): void {
    if (operation.isSettled) return;
    this.release(operation);
    operation.cancel(error);
  }

  /** Cancels several scopes in one pass over the operations. */
  cancelAll(batch: readonly Scope[], error: Error): void {
    const scopes = new Set(batch.flatMap((scope) => scope.cancel(error)));
    if (scopes.size === 0) return;
    for (const operation of this.#inside(batch.length === 1 ? batch[0] : this.root)) {
      const { cancelledBy } = operation.scope;
      if (cancelledBy === null) continue;
      const { onCancel } = operation;
      if (onCancel === "wait" || onCancel === "try") this.cancelChild(operation.key);
      if (operation.waitCall === "ctx.promise") (this.cancelledPromises ??= []).push(operation);
      if (!operation.outlivesCancel) {
        this.release(operation);
        operation.cancel(cancelledBy);
      } else if (operation.work.type === "step" && operation.stoppedBy !== cancelledBy) {
        this.stop(operation, cancelledBy);
      }
      // A scope that ended before its operation may be missing from `scopes`, but its signal must
      // be aborted too.
      scopes.add(operation.scope);
    }
    for (const cancelled of scopes) cancelled.abort();
  }

  /** True if an operation is pending inside a scope, at any depth. */
  hasInside(scope: Scope): boolean {
    const [first] = this.#inside(scope);
    return first !== undefined;
  }

  /** Returns the pending operations inside a scope, in order of creation. */
  #inside(scope: Scope = this.root): Iterable<Operation> {
    if (scope === this.root) return this.pending();
    if (this.#byScope === null) {
      this.#byScope = new WeakMap();
      for (const operation of this.pending()) index(this.#byScope, operation);
    }
    return this.#byScope.get(scope) ?? NONE;
  }

  /**
   * Tracks the promises of the steps created in this turn, because they may be in a race with a new
   * wait (promise-listeners.ts).
   */
  trackSteps(): void {
    const created = this.#created ?? NONE;
    for (; this.#trackedCount < created.length; this.#trackedCount += 1) {
      const operation = created[this.#trackedCount];
      if (operation?.work.type === "step") void trackListeners(operation.promise, true);
    }
  }

  /**
   * Tracks the promises of all pending operations. Visits each only once, however many waits follow
   * it.
   */
  trackPending(rules: ReplayRules): void {
    for (const { promise } of (this.#untracked ?? this.#pending).values())
      void trackUnder(rules, promise);
    (this.#untracked ??= new SmallMap()).clear();
  }

  /** Returns the pending operations in order of creation, which is the same on all nodes. */
  pending(): Iterable<Operation> {
    return this.#pending.values();
  }

  /**
   * Returns the changes since the last call. With `onlyCreated`, the released and stopped
   * operations are kept for a later call.
   */
  takeWork(onlyCreated: boolean): TurnWork {
    const created = this.#created ?? NONE;
    this.#created = null;
    this.#trackedCount = 0;
    if (onlyCreated) return { created, released: NONE, stopped: NONE };
    const work = { created, released: this.#released ?? NONE, stopped: this.#stopped ?? NONE };
    this.#released = null;
    this.#stopped = null;
    return work;
  }

  /** Returns the durable promises that were cancelled since the last call. */
  takeCancelledPromises(): readonly Operation[] {
    const cancelled = this.cancelledPromises ?? NONE;
    this.cancelledPromises = null;
    return cancelled;
  }

  clear(): void {
    this.#pending.clear();
    this.#untracked = null;
    this.#byScope = null;
    this.awaitable = 0;
    this.#created = null;
    this.#released = null;
    this.#stopped = null;
    this.cancelledChildren = null;
    this.cancelledPromises = null;
  }
}

function index(byScope: WeakMap<Scope, Set<Operation>>, operation: Operation): void {
  for (const scope of operation.scope.chain())
    byScope.set(scope, (byScope.get(scope) ?? new Set<Operation>()).add(operation));
}
