/**
 * What a saga waits for before it compensates, and a run before it ends: operations that outlive their cancellation, shielded scopes that
 * clean up, and the sagas inside it. Only runs of replay rules 2 have it.
 *
 * Invariants: everything here follows from the history. Whether something is owed is checked after a turn has drained, so that parallel
 * branches have reached their clean-up. Nothing waits for a function, which may be awaiting something that is never cancelled.
 */

import { CancelledError, type SagaFailedError } from "../../errors/index.ts";
import { OPEN_SAGA_PREFIX } from "../../model/commands/command.ts";
import type { ContextHost } from "./context/context-host.ts";
import type { SagaRun } from "./context/saga.ts";
import type { Operation } from "./operation.ts";
import type { Scope } from "./scope.ts";
import { WORK_KINDS } from "./work-kinds.ts";

/** How many assignments in a row a saga waits for. They may come from the code around it, which must not keep it from compensating. */
const ASSIGNMENTS_MAX = 16;

/** The part that sagas and runs share. */
abstract class CleanUp {
  /** The open sagas inside it, at any depth. */
  readonly sagas: Set<SagaCleanUp> = new Set();
  protected readonly executor: ContextHost;
  #waiting: (() => void)[] = [];

  constructor(executor: ContextHost) {
    this.executor = executor;
  }

  /** Called when an operation or a saga inside it has ended. */
  changed(): void {
    if (this.#waiting.length > 0) for (const wake of this.#waiting.splice(0)) wake();
  }

  /** True while an operation must be waited for. */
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

  /** True if nothing inside it is cleaning up. */
  protected get isQuiet(): boolean {
    for (const saga of this.sagas) if (saga.isLeft) return false;
    return !this.owes();
  }
}

/** The clean-up of one saga. */
export class SagaCleanUp extends CleanUp {
  readonly scope: Scope;
  readonly outer: SagaCleanUp | null;
  /** Pending operations inside the saga, at any depth. */
  readonly operations: Set<Operation> = new Set();
  /** Failures of inner sagas that the function can no longer catch. */
  readonly innerFailures: Set<SagaFailedError> = new Set();
  /** Rejects when the saga must compensate although its function has not ended. */
  readonly interrupted: Promise<never>;
  /** True if the end of the run cancelled it. The code around it does not continue then. */
  isAbandoned = false;
  isOpen = true;
  #reject: (error: unknown) => void = () => {};
  #leftWith: CancelledError | null = null;
  #isInterrupted = false;
  /** True once nothing is left to wait for. */
  #isCompensating = false;

  /** Registers a saga that starts in `scope`. */
  constructor(executor: ContextHost, scope: Scope) {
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

  /** Key of the row that the state has while the saga is open, if its steps park. */
  get rowKey(): string {
    return `${OPEN_SAGA_PREFIX}${this.scope.path}undo#0/`;
  }

  /** The saga that answers for this one once it has completed. That of a graph, which has the root scope, does not. */
  get outermost(): SagaCleanUp {
    return this.outer?.scope.path ? this.outer.outermost : this;
  }

  /** Called when the saga gets a compensation or calls another run. A step has the row recorded with its start. */
  acts(): void {
    const { cleanUp, steps } = this.executor;
    if (steps.hasPark && this.outermost.isOpen)
      (cleanUp.changedSagas ??= new Set()).add(this.outermost);
  }

  /** Makes the saga compensate. Its scope is cancelled. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.#reject(this.scope.cancelledBy);
  }

  /** Returns the error for a step or a call to another run that may not start, because this saga or one around it has failed. */
  refusal(operation: Operation): CancelledError | null {
    if (!WORK_KINDS[operation.work.type].hasEffect) return null;
    if (this.#leftWith !== null && !this.#spares(operation.scope)) return this.#leftWith;
    return this.outer?.refusal(operation) ?? null;
  }

  /** Returns the error of the failed saga around a scope that is not its clean-up; null if there is none. */
  refusalIn(scope: Scope): CancelledError | null {
    if (this.#leftWith !== null && !this.#isCleanUp(scope)) return this.#leftWith;
    return this.outer?.refusalIn(scope) ?? null;
  }

  /** Stops what is in progress in the saga, and resolves when it may compensate. */
  async leave(error: CancelledError): Promise<void> {
    const { operations } = this.executor;
    this.#leftWith = error;
    // The attempts in flight are not aborted: one that is cut off may have taken effect without returning what its compensation needs.
    for (const operation of this.operations) {
      const isRunning = operation.work.type === "step" && operation.stoppedBy === null;
      if (isRunning && !this.#spares(operation.scope)) operations.stop(operation, error);
      // A step that is spared goes on, unless it is parked.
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

  /** Called when the saga has completed or has been undone. */
  close(): void {
    const { run, cleanUp } = this.executor;
    this.isOpen = false;
    if (run.pending(this.rowKey) === undefined) cleanUp.changedSagas?.delete(this);
    else (cleanUp.changedSagas ??= new Set()).add(this);
    for (const around of this.#around()) {
      around.sagas.delete(this);
      around.changed();
    }
  }

  protected owes(): boolean {
    // An assignment belongs to the scope of its variable, but shielded clean-up in the saga may be waiting for it.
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

  /** A branch that awaits an assignment reaches its clean-up after the commit. */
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

  /** True if the work in a scope goes on although the saga is left: clean-up, and any other shield until the compensations start. */
  #spares(scope: Scope): boolean {
    const keepsShields = this.executor.call.rules.keepsEarlierShields && !this.#isCompensating;
    return keepsShields ? scope.isShieldedFrom(this.scope) : this.#isCleanUp(scope);
  }

  *#around(): Iterable<CleanUp> {
    for (let saga = this.outer; saga !== null; saga = saga.outer) yield saga;
    yield this.executor.cleanUp;
  }
}

/** The clean-up of one run. */
export class RunCleanUp extends CleanUp {
  /** The open shielded scopes of the workflow's own code. */
  readonly shields: Set<Scope> = new Set();
  /** The first failed saga whose error reached nobody. It fails the run. */
  failure: SagaFailedError | null = null;
  /** The newest assignment to a variable, while it is pending. Assignments are committed in order. */
  lastAssignment: Operation | null = null;
  /** The sagas that have not completed or been undone, by their scopes. Unlike `sagas`, it has those of all replay rules, and no graph. */
  openSagas: Map<Scope, SagaRun> | null = null;
  /** Sagas whose row in the state may be missing or left over. Followers note them too, because they may become the leader. */
  declare changedSagas?: Set<SagaCleanUp>;
  /** What waits for an assignment. */
  readonly #wakes = new Map<Operation, (() => void)[]>();

  /** True while a shielded scope is open inside a cancelled one. */
  get isShielding(): boolean {
    return some(this.shields, (scope) => scope.shieldBelow(null) !== null);
  }

  sagaOpened(scope: Scope, saga: SagaRun): void {
    (this.openSagas ??= new Map()).set(scope, saga);
  }

  /** Records a failed saga inside `scope` whose error the function cannot catch. */
  uncaught(error: SagaFailedError, scope: Scope): void {
    for (let saga = scope.saga; saga !== null; saga = saga.outer) {
      if (!saga.isLeft || !this.sagas.has(saga)) continue;
      saga.innerFailures.add(error);
      return;
    }
    this.failure ??= error;
  }

  /** Resolves when the assignments made so far are committed. Returns null if none is pending. */
  assigned(): Promise<void> | null {
    const last = this.lastAssignment;
    if (last === null) return null;
    const wakes = this.#wakes.get(last) ?? [];
    this.#wakes.set(last, wakes);
    return new Promise((resolve) => wakes.push(resolve));
  }

  /** Called when an operation of the run is no longer pending. */
  taken(operation: Operation): void {
    if (operation.work.type === "assign") {
      if (operation === this.lastAssignment) this.lastAssignment = null;
      for (const wake of this.#wakes.get(operation) ?? []) wake();
      this.#wakes.delete(operation);
      if (this.shields.size > 0) for (const saga of this.sagas) saga.changed();
    }
    this.changed();
  }

  /** Cancels the saga with this path, unless it is ending anyway. */
  cancelSaga(path: string, error: CancelledError): void {
    for (const { scope, isLeft } of this.sagas)
      if (scope.path === path && !isLeft) this.executor.operations.cancel(scope, error);
  }

  /** Resolves when no saga is being undone. */
  undone(): Promise<void> {
    return this.until(() => !some(this.sagas, ({ isLeft }) => isLeft));
  }

  /** True if a new operation belongs to the clean-up. Others never start once the function has ended. */
  admits(operation: Operation): boolean {
    const { work } = operation;
    if (work.type === "verdict" || WORK_KINDS[work.type].isMarker) return true;
    if (work.type === "assign" && work.requestId !== undefined) return true;
    return work.type === "assign" && work.outlivesCancel === true
      ? this.isShielding || operation.scope.cancelledBy !== null
      : isCleaningUp(operation);
  }

  /** Undoes the open sagas, and resolves when nothing is owed, or as soon as `isOver` returns false. */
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
 * A scope that was shielded before the cancellation may be a loop in the background, so only its work counts, not its sleeps and waits.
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
