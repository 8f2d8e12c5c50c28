/**
 * Clean-up is what a saga waits for before it compensates, and a run before it ends: stopped steps,
 * shielded scopes, and the sagas inside it. Without the wait, a step in flight could take effect
 * after the compensations, and would never be undone.
 *
 * Followers cannot know which attempts are in flight, so the leader records how each step ended:
 *
 * 1. A cancellation, or a saga's failure, stops a step instead of rejecting it
 *    (`Operation.stoppedBy`). The step stays pending. `Operation.outlivesCancel` says which steps a
 *    cancellation treats so.
 * 2. The leader's `StepStop` proposes a Checkpoint for it in any case: its result, its failure,
 *    "cancelled" if nothing was in flight, or "interrupted" if the outcome is unknown.
 * 3. `SagaCleanUp` and `RunCleanUp` wait until no such operation, inner saga or shielded clean-up
 *    is pending. They check after a turn has drained, so that every parallel branch has reached its
 *    `catch`.
 * 4. While a run cleans up, new operations outside of the clean-up never settle, so a loop that
 *    catches every error cannot spin.
 *
 * A saga is *open* until it has completed or been undone, and *left* once it is bound to
 * compensate. A shielded scope counts as clean-up if it was opened after the cancellation or
 * failure. An *earlier shield* was opened before, and may be an endless loop in the background, so
 * its sleeps and waits are not waited for.
 *
 * Invariants: every wait follows from the history, so it ends in the same turn on all nodes.
 * Clean-up waits for operations and never for a function, which may be awaiting something that is
 * never cancelled.
 *
 * Runs of replay rules 0 and 1 have no such clean-up, and replay as they were recorded.
 */

import { CancelledError, type SagaFailedError } from "../../../errors/index.ts";
import type { ActiveRun } from "../../../machine/base/effects.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import { OPEN_SAGA_PREFIX } from "../../../model/commands/command.ts";
import type { Operation } from "./operation.ts";
import type { Operations } from "./operation-table.ts";
import type { Scope } from "./scope.ts";
import { WORK_KINDS } from "./work-kinds.ts";

/** What the clean-up uses of its run. */
export interface CleanUpHost {
  readonly run: Pick<ActiveRun, "pending">;
  readonly call: { readonly rules: ReplayRules };
  readonly steps: { readonly hasPark: boolean };
  readonly operations: Pick<Operations, "root" | "pending" | "stop" | "cancel" | "cancelAll">;
  /** `drained` resolves in a turn of its own, once the current one has drained. */
  readonly conditions: { drained(scope: Scope): Promise<unknown> };
  readonly continuation: { readonly isAutomatic: boolean };
  readonly cleanUp: RunCleanUp;
}

/** An open call of `ctx.saga`, whose compensations a run may owe when it continues as new. */
interface OpenSaga {
  compensationKeys(scope: Scope): string[];
}

/**
 * How many assignments in a row a saga waits for (`#untilQuiet`). Without a limit, code outside of
 * the saga that keeps assigning would keep it from compensating.
 */
const ASSIGNMENTS_MAX = 16;

/**
 * The row that a saga should have in the state. It is a separate object, because a follower keeps
 * it in `changedSagas` after the saga has closed, and should not keep the whole saga in memory.
 */
interface SagaRow {
  readonly key: string;
  isOpen: boolean;
}

/** The waiting that sagas and runs have in common. */
abstract class CleanUp {
  /** The open sagas inside this saga or run, at any depth. */
  readonly sagas: Set<SagaCleanUp> = new Set();
  protected readonly executor: CleanUpHost;
  #waiting: (() => void)[] = [];

  constructor(executor: CleanUpHost) {
    this.executor = executor;
  }

  /** Makes `until` check its condition again, because an operation or an inner saga has ended. */
  changed(): void {
    if (this.#waiting.length > 0) for (const wake of this.#waiting.splice(0)) wake();
  }

  /** True while an operation is pending that the clean-up must wait for. */
  protected abstract owes(): boolean;

  /** Cancels open sagas and makes them compensate. */
  protected cancelSagas(sagas: readonly SagaCleanUp[], error: CancelledError): void {
    const scopes = sagas.map(({ scope }) => scope);
    this.executor.operations.cancelAll(scopes, error);
    for (const saga of sagas) saga.interrupt();
  }

  protected async until(isDone: () => boolean): Promise<void> {
    await this.executor.conditions.drained(this.executor.operations.root);
    while (!isDone()) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
      await this.executor.conditions.drained(this.executor.operations.root);
    }
  }

  /**
   * True if nothing is left to wait for: no inner saga is being undone, and no operation of the
   * clean-up is pending.
   */
  protected get isQuiet(): boolean {
    for (const saga of this.sagas) if (saga.isLeft) return false;
    return !this.owes();
  }
}

/**
 * Tracks what is in progress inside one saga, so that `leave` can stop it and wait for it before
 * the compensations run.
 */
export class SagaCleanUp extends CleanUp {
  readonly scope: Scope;
  readonly outer: SagaCleanUp | null;
  /** Pending operations inside the saga, at any depth. */
  readonly operations: Set<Operation> = new Set();
  /**
   * Errors of inner sagas that could not be undone after this saga was left. No code can catch
   * them, so this saga reports them with its own.
   */
  readonly innerFailures: Set<SagaFailedError> = new Set();
  /** Rejects when the saga must compensate although its function has not ended. */
  readonly interrupted: Promise<never>;
  /**
   * True if the saga was cancelled only because its run is ending. Its promise then never settles,
   * so the code after it does not run.
   */
  isAbandoned = false;
  isOpen = true;
  /** Null until the saga has something to undo. */
  row: SagaRow | null = null;
  #reject: (error: unknown) => void = () => {};
  #leftWith: CancelledError | null = null;
  #isInterrupted = false;
  /**
   * True once `leave` has finished waiting. From then on, earlier shields may start no more steps.
   */
  #isCompensating = false;

  /** Registers a saga that starts in `scope`. */
  constructor(executor: CleanUpHost, scope: Scope) {
    super(executor);
    this.scope = scope;
    this.outer = scope.saga;
    scope.saga = this;
    this.interrupted = new Promise((_, reject) => {
      this.#reject = reject;
    });
    for (const around of this.#around()) around.sagas.add(this);
  }

  /** True once the saga is going to compensate. */
  get isLeft(): boolean {
    return this.#leftWith !== null || this.#isInterrupted;
  }

  /**
   * Key of the row that marks this saga as open in the state, so that a run which is cut off can
   * report it (machine/operations/parked.ts).
   */
  get rowKey(): string {
    return `${OPEN_SAGA_PREFIX}${this.scope.path}undo#0/`;
  }

  /**
   * The outermost saga around this one, or this one. It inherits the compensations of inner sagas
   * that complete, so it owns the row (`rowKey`). The saga of a whole graph, whose scope has the
   * empty path, does not count.
   */
  get outermost(): SagaCleanUp {
    return this.outer?.scope.path ? this.outer.outermost : this;
  }

  /**
   * Has the leader write the saga's row (`rowKey`), because the saga has something to undo. The
   * record of a step's start writes it too, but a fork's copied steps have none.
   */
  acts(): void {
    const { outermost } = this;
    if (outermost.isOpen && outermost.row === null) outermost.#noteRow();
  }

  /**
   * Called when the saga makes a call to another run. If the workflow's steps park by default, the
   * saga then gets its row, so that an operator learns of it if the run is cut off.
   */
  sends(): void {
    if (this.executor.steps.hasPark) this.acts();
  }

  /**
   * Has the leader remove the row if the saga has closed. The start of a step that outlives its
   * saga may have written it after that.
   */
  maybeRemoveRow(): void {
    if (!this.isOpen && (this.row ?? this.executor.run.pending(this.rowKey))) this.#noteRow();
  }

  #noteRow(): void {
    this.row ??= { key: this.rowKey, isOpen: true };
    this.row.isOpen = this.isOpen;
    (this.executor.cleanUp.changedSagas ??= new Set()).add(this.row);
  }

  /**
   * Makes the saga compensate without waiting for its function. The caller has cancelled its scope.
   */
  interrupt(): void {
    this.#isInterrupted = true;
    this.#reject(this.scope.cancelledBy);
  }

  /**
   * Returns the error for a step or a call to another run that may not start, because this saga or
   * one around it has failed.
   */
  refusal(operation: Operation): CancelledError | null {
    if (!WORK_KINDS[operation.work.type].hasEffect) return null;
    if (this.#leftWith !== null && !this.#spares(operation.scope)) return this.#leftWith;
    return this.outer?.refusal(operation) ?? null;
  }

  /**
   * Returns the error of a failed saga around `scope`; null if there is none, or if the scope is
   * part of that saga's clean-up.
   */
  refusalIn(scope: Scope): CancelledError | null {
    if (this.#leftWith !== null && !this.#isCleanUp(scope)) return this.#leftWith;
    return this.outer?.refusalIn(scope) ?? null;
  }

  /** Stops what is in progress in the saga, and resolves when it may compensate. */
  async leave(error: CancelledError): Promise<void> {
    const { operations } = this.executor;
    this.#leftWith = error;
    // The attempts in flight are not aborted: one that is cut off may have taken effect without
    // returning what its compensation needs.
    for (const operation of this.operations) {
      const isRunning = operation.work.type === "step" && operation.stoppedBy === null;
      if (isRunning && !this.#spares(operation.scope)) operations.stop(operation, error);
      // A shielded step continues. But if it is parked it must end, because otherwise the saga
      // would wait for an operator.
      else if (isRunning) operations.stop(operation, null);
    }
    await this.until(() => !some(this.operations, ({ stoppedBy }) => stoppedBy !== null));
    // Cancel the rest of the scope, which would otherwise work on undone results.
    operations.cancel(this.scope, error);
    let sagas = [...this.sagas].filter(({ scope }) => !this.#spares(scope));
    do {
      this.cancelSagas(sagas, error);
      await this.#untilQuiet();
      sagas = [...this.sagas];
    } while (sagas.length > 0);
    this.#isCompensating = true;
  }

  /**
   * Called when the saga has completed or been undone. Has the leader remove its row, and wakes the
   * clean-ups around it.
   */
  close(): void {
    this.isOpen = false;
    // A graph that continues as new by itself passes its row on to the next run.
    if (this.scope.path !== "" || !this.executor.continuation.isAutomatic) this.maybeRemoveRow();
    for (const around of this.#around()) {
      around.sagas.delete(this);
      around.changed();
    }
  }

  protected owes(): boolean {
    // An assignment belongs to the scope of its variable, which may be outside of the saga. A
    // shielded scope in the saga may still be awaiting it, so while one is open every assignment of
    // the run counts.
    const { cleanUp, operations } = this.executor;
    const isShielding = some(
      cleanUp.shields,
      (scope) => this.#isAround(scope) && this.#spares(scope),
    );
    if (isShielding && some(operations.pending(), ({ work }) => work.type === "assign"))
      return true;
    return some(this.operations, ({ isInner, scope, work }) => {
      if (isInner) return false;
      if (scope.cancelledBy !== null || this.#isCleanUp(scope)) return true;
      // An earlier shield may be a loop in the background, so its sleeps and waits do not count.
      return this.#spares(scope) && !WORK_KINDS[work.type].isWaiting;
    });
  }

  /**
   * Waits for `isQuiet`, and for pending assignments: a branch that awaits an assignment starts its
   * clean-up only after the commit.
   */
  async #untilQuiet(): Promise<void> {
    for (let left = ASSIGNMENTS_MAX; ; left -= 1) {
      await this.until(() => this.isQuiet);
      const assigned = left === 0 ? null : this.executor.cleanUp.assigned();
      if (assigned === null) return;
      await assigned;
    }
  }

  #isAround({ path }: Scope): boolean {
    return path.startsWith(this.scope.path);
  }

  #isCleanUp(scope: Scope): boolean {
    return scope.shieldBelow(this.scope) === "cleanUp";
  }

  /**
   * True if work in `scope` continues although the saga is left. Clean-up does, and so do earlier
   * shields until the compensations start.
   */
  #spares(scope: Scope): boolean {
    const keepsShields = this.executor.call.rules.keepsEarlierShields && !this.#isCompensating;
    return keepsShields ? scope.isShieldedFrom(this.scope) : this.#isCleanUp(scope);
  }

  *#around(): Iterable<CleanUp> {
    for (let saga = this.outer; saga !== null; saga = saga.outer) yield saga;
    yield this.executor.cleanUp;
  }
}

/**
 * Tracks the sagas, shielded scopes and assignments of a whole run, so that `finish` can wait for
 * them before the run ends.
 */
export class RunCleanUp extends CleanUp {
  /**
   * The open shielded scopes that the workflow's code has created, as opposed to those of the
   * engine.
   */
  readonly shields: Set<Scope> = new Set();
  /**
   * The first error of a saga that could not be undone, and that no code could catch. It fails the
   * run, so that it is not lost.
   */
  failure: SagaFailedError | null = null;
  /**
   * The newest pending assignment to a variable. Waiting for it stands for waiting for all, because
   * assignments commit in order.
   */
  lastAssignment: Operation | null = null;
  /**
   * The open calls of `ctx.saga`, by scope. Unlike `sagas`, this is filled under replay rules 0 and
   * 1 too, and omits the saga of a graph.
   */
  openSagas: Map<Scope, OpenSaga> | null = null;
  /**
   * Sagas whose row (`rowKey`) the leader may have to write or remove. Followers collect them too,
   * because they may become the leader.
   */
  declare changedSagas?: Set<SagaRow>;
  /** The resolvers of `assigned`, by the assignment that they wait for. */
  readonly #wakes = new Map<Operation, (() => void)[]>();

  /** True while a shielded scope is open inside a cancelled one. */
  get isShielding(): boolean {
    return some(this.shields, (scope) => scope.shieldBelow(null) !== null);
  }

  sagaOpened(scope: Scope, saga: OpenSaga): void {
    (this.openSagas ??= new Map()).set(scope, saga);
  }

  /**
   * Records the error of a saga in `scope` that no code can catch. The nearest enclosing saga that
   * is being undone reports it, or else the run.
   */
  uncaught(error: SagaFailedError, scope: Scope): void {
    for (let saga = scope.saga; saga !== null; saga = saga.outer) {
      if (!saga.isLeft || !this.sagas.has(saga)) continue;
      saga.innerFailures.add(error);
      return;
    }
    this.failure ??= error;
  }

  /** Resolves when the present `lastAssignment` is committed. Returns null if there is none. */
  assigned(): Promise<void> | null {
    const last = this.lastAssignment;
    if (last === null) return null;
    const wakes = this.#wakes.getOrInsert(last, []);
    return new Promise((resolve) => wakes.push(resolve));
  }

  /** Wakes the waits that may depend on an operation which is no longer pending. */
  taken(operation: Operation): void {
    if (operation.work.type === "assign") {
      if (operation === this.lastAssignment) this.lastAssignment = null;
      for (const wake of this.#wakes.get(operation) ?? []) wake();
      this.#wakes.delete(operation);
      if (this.shields.size > 0) for (const saga of this.sagas) saga.changed();
    }
    this.changed();
  }

  /** Cancels the saga whose scope has this path, unless it is already bound to compensate. */
  cancelSaga(path: string, error: CancelledError): void {
    for (const { scope, isLeft } of this.sagas)
      if (scope.path === path && !isLeft) this.executor.operations.cancel(scope, error);
  }

  /** Resolves when no saga is being undone. */
  undone(): Promise<void> {
    return this.until(() => !some(this.sagas, ({ isLeft }) => isLeft));
  }

  /**
   * True if a new operation may start although the run is only cleaning up. Besides the clean-up
   * itself, that is true of the leader's recorded decisions, markers, and the results of updates.
   */
  admits(operation: Operation): boolean {
    const { work } = operation;
    if (work.type === "decision" || WORK_KINDS[work.type].isMarker) return true;
    if (work.type === "assign" && work.requestId !== undefined) return true;
    return work.type === "assign" && work.outlivesCancel === true
      ? this.isShielding || operation.scope.cancelledBy !== null
      : isCleaningUp(operation);
  }

  /**
   * Undoes the open sagas, and resolves when nothing is left to wait for. Resolves early if
   * `isOver` turns false, which happens when a late message starts a handler, and so the run is no
   * longer about to end.
   */
  async finish(isOver: () => boolean): Promise<void> {
    const error = new CancelledError({ what: "The saga", reason: "its run is ending" });
    let sagas = [...this.sagas].filter(({ scope }) => scope.shieldBelow(null) === null);
    do {
      const open = sagas.filter(({ isLeft }) => !isLeft);
      for (const saga of open) saga.isAbandoned = saga.scope.cancelledBy === null;
      this.cancelSagas(open, error);
      await this.until(() => !isOver() || this.isQuiet);
      sagas = [...this.sagas];
    } while (sagas.length > 0 && isOver());
  }

  protected owes(): boolean {
    return some(this.executor.operations.pending(), (operation) => {
      const { type } = operation.work;
      return (
        type === "assign" ||
        WORK_KINDS[type].isMarker ||
        (!operation.isInner && isCleaningUp(operation))
      );
    });
  }
}

/**
 * True if the end of the run waits for this operation: it has outlived its cancellation, or a
 * shield protects it from one. The sleeps and waits of an earlier shield do not count, because they
 * may never end.
 */
function isCleaningUp({ scope, work }: Operation): boolean {
  if (scope.cancelledBy !== null) return true;
  const shield = scope.shieldBelow(null);
  return shield === "cleanUp" || (shield !== null && !WORK_KINDS[work.type].isWaiting);
}

function some<T>(items: Iterable<T>, matches: (item: T) => boolean): boolean {
  for (const item of items) if (matches(item)) return true;
  return false;
}
