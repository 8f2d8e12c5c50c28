/**
 * SagaRun undoes a part of a run when that part fails: its compensations run as steps, newest
 * first, in a scope shielded from cancellation.
 *
 * Invariants: no compensation runs while a step of the saga is in progress, and no step starts once
 * the saga is being undone. A nested saga undoes itself first; if it has completed, it is undone
 * with the outer one.
 */

import type { StepFn, StepOptions } from "../../../api/workflows/context.ts";
import type { SagaStepOptions } from "../../../api/workflows/saga.ts";
import { CancelledError, SagaFailedError, WorkflowContinuedError } from "../../../errors/index.ts";
import { parseOperationKey } from "../../../model/base/operation-key.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import { UNDOES_UNNAMED } from "../../../model/commands/fields/call-facts.ts";
import { isOnly } from "../../../model/failures/failure.ts";
import { isInstance } from "../../../model/failures/thrown.ts";
import { SagaCleanUp } from "../operations/clean-up.ts";
import type { StepWork } from "../operations/operation.ts";
import { suppressUnhandled } from "../operations/promise-listeners.ts";
import { countedAs, handlersAround, type Scope } from "../operations/scope.ts";
import { refusePark, undoable } from "../operations/step-options.ts";
import { notedForAgents } from "./agent-support.ts";
import { runScope } from "./scope-and-map.ts";
import { assertFunction, ScopeOperations } from "./scope-operations.ts";

interface SagaStep<T> {
  readonly name: string;
  readonly fn: StepFn<T>;
  readonly options: SagaStepOptions<T> | undefined;
}

interface Compensation {
  readonly name: string;
  readonly work: StepWork;
}

/**
 * Hooks for undoing a graph. A graph may continue as new between two compensations, so its undo can
 * span several runs.
 */
export interface UndoHooks {
  /** Errors of the compensations in earlier runs. */
  readonly errors: readonly Error[];
  /**
   * Called when the saga's work in progress has ended, before the first compensation runs. It may
   * still add compensations.
   */
  left(): Promise<void>;
  /**
   * Called between two compensations, with the number still to run and the errors so far. It may
   * throw to end the undo.
   */
  between(remaining: number, errors: readonly Error[]): void;
}

/**
 * The compensations of one saga. The work that must end before they run is tracked apart, by
 * SagaCleanUp or EarlierCleanUp.
 */
export class SagaRun {
  readonly #name: string;
  #compensations: Compensation[] = [];
  /**
   * The enclosing saga, once this one has completed and passed its compensations to it. Those of
   * late steps go there too.
   */
  #heir: SagaRun | null = null;
  /**
   * Tracks the work in progress under replay rules 0 and 1. Null under later rules, where the
   * scope's SagaCleanUp does that.
   */
  readonly #earlier: EarlierCleanUp | null;

  constructor(name: string, outer: SagaRun | null, rules: ReplayRules) {
    this.#name = name;
    this.#earlier = rules.waitsForCleanUp
      ? null
      : new EarlierCleanUp(outer === null ? null : outer.#earlier);
  }

  /** Runs `ctx.step` in a saga, and records its compensation once it has succeeded. */
  step<T>(calls: ScopeOperations, { name, fn, options }: SagaStep<T>): Promise<T> {
    const { steps, call } = calls.executor;
    const { compensate, ...stepOptions } = options ?? {};
    const plain = steps.work("saga.step", fn, options && stepOptions);
    if (compensate !== undefined) assertFunction(compensate, "saga.step: options.compensate");
    const failedWith = this.#earlier?.failedWith ?? null;
    if (failedWith !== null) return suppressUnhandled(Promise.reject(failedWith));
    let work = plain;
    if (this.#earlier === null)
      work = compensate ? undoable(plain, call.rules) : { ...plain, inSaga: "plain" };
    const { promise, key: undoes } = calls.create(countedAs("step", name), { name, work });
    const outermost = calls.scope.saga?.outermost;
    const succeeded = (result: T): T => {
      outermost?.maybeRemoveRow();
      if (this.#earlier === null && calls.scope.cancelledBy !== null) calls.scope.succeededLate();
      if (compensate === undefined) return result;
      outermost?.acts();
      const undo: StepFn<void> = (context) => compensate(result, context);
      const undoOptions = { ...stepOptions, semantics: "atLeastOnce" } as const;
      this.#record({ name, work: { ...steps.work("saga.step", undo, undoOptions), undoes } });
      return result;
    };
    const step = (promise as Promise<T>).then(succeeded, (error: unknown) => {
      outermost?.maybeRemoveRow();
      throw error;
    });
    this.#earlier?.trackStep(promise);
    return suppressUnhandled(step);
  }

  /**
   * Implements `saga.addCompensation`. A graph also passes `undoes`, which tells a fork what the
   * compensation reverses.
   */
  add(
    calls: ScopeOperations,
    name: string,
    args: [fn: StepFn<void>, options: StepOptions | undefined, undoes?: string],
  ): void {
    const [fn, options, undoes = UNDOES_UNNAMED] = args;
    refusePark(
      options,
      "saga.addCompensation: options",
      "for a compensation, which is owed if it fails",
    );
    const work = calls.executor.steps.work("saga.addCompensation", fn, options);
    this.#record({ name, work: { ...work, undoes } });
    calls.scope.saga?.acts();
  }

  /**
   * Runs a nested saga. If it completes, this saga takes over its compensations, so that a later
   * failure undoes both.
   */
  runInner<T>(saga: SagaRun, run: () => Promise<T>): Promise<T> {
    const running = run();
    const completed = running.then((result) => {
      for (const compensation of saga.#compensations) this.#record(compensation);
      if (this.#earlier === null) saga.#heir = this;
      return result;
    });
    this.#earlier?.trackSaga(running);
    return completed;
  }

  /**
   * Undoes what was done in the scope of `calls`, because of `cause`.
   *
   * @throws {SagaFailedError} when something could not be undone.
   */
  async undo(
    { executor, scope }: ScopeOperations,
    cause: unknown,
    hooks?: UndoHooks,
  ): Promise<void> {
    const thrown = executor.call.useThrows().open(cause);
    const what = `Saga ${JSON.stringify(this.#name)}`;
    const failedWith = new CancelledError({ what, reason: "a part of it has failed" });
    if (this.#earlier === null) await scope.saga?.leave(failedWith);
    else {
      this.#earlier.failedWith = failedWith;
      await Promise.allSettled(this.#earlier.steps);
      executor.operations.cancel(scope, failedWith);
      await Promise.allSettled(this.#earlier.sagas);
    }
    if (hooks !== undefined) await hooks.left();
    executor.call.fork?.undoing(scope);
    const compensations = this.#compensations.toReversed();
    const inner = [...(scope.saga?.innerFailures ?? [])].filter((error) => error !== cause);
    const errors = [...(hooks?.errors ?? []), ...inner.flatMap((error) => error.errors)];
    const run = async (shielded: Scope): Promise<void> => {
      const calls = new ScopeOperations(executor, shielded);
      for (const [at, { name, work }] of compensations.entries()) {
        if (at > 0) hooks?.between(compensations.length - at, errors);
        try {
          await calls.create(countedAs("step", name), { name, work }).promise;
        } catch (error) {
          errors.push(error as Error);
        }
      }
    };
    const shield = { name: "undo", run, isShielded: true, timeoutMs: null, isInner: true };
    if (compensations.length > 0) await runScope(new ScopeOperations(executor, scope), shield);
    executor.call.throws?.all.delete(thrown);
    if (errors.length === 0) return;
    throw notedForAgents(executor, new SagaFailedError({ sagaName: this.#name, errors, cause }));
  }

  /**
   * Returns the keys that the compensations would have if the pending steps succeeded and the saga
   * were undone. A run that continues as new with this saga open records them as owed.
   */
  compensationKeys({ path, saga }: Scope): string[] {
    const pending = [...(saga?.operations ?? [])].flatMap(({ key, work }) =>
      work.type === "step" && work.inSaga === "undoable" ? (parseOperationKey(key).name ?? []) : [],
    );
    const counts = new Map<string, number>();
    return [...this.#compensations.map(({ name }) => name), ...pending].map((name) => {
      counts.set(name, (counts.get(name) ?? -1) + 1);
      return `${path}undo#0/${countedAs("step", name)}#${counts.get(name)}`;
    });
  }

  /**
   * Adds a compensation. If its step has succeeded only after this saga completed, the compensation
   * goes to the enclosing saga.
   */
  #record(compensation: Compensation): void {
    if (this.#heir !== null) this.#heir.#record(compensation);
    else this.#compensations.push(compensation);
  }
}

/** The arguments of one `ctx.saga` call. */
export interface SagaCall<T> {
  readonly name: string;
  /** The saga around it; null when there is none. */
  readonly outer: SagaRun | null;
  readonly run: (scope: Scope, saga: SagaRun) => Promise<T>;
}

/**
 * Runs a saga in a new scope below `calls.scope`, and undoes it if its function throws or the saga
 * is interrupted.
 */
export function runSaga<T>(calls: ScopeOperations, { name, outer, run }: SagaCall<T>): Promise<T> {
  const { executor } = calls;
  const { rules, isCleaningUp, fork } = executor.call;
  if (isCleaningUp && calls.scope.shieldBelow(null) === null && calls.scope.cancelledBy === null) {
    return forever();
  }
  const saga = new SagaRun(name, outer, rules);
  const runOrUndo = async (scope: Scope): Promise<T> => {
    const cleanUp = rules.waitsForCleanUp ? new SagaCleanUp(executor, scope) : null;
    executor.cleanUp.sagaOpened(scope, saga);
    try {
      if (cleanUp === null) return await run(scope, saga);
      const result = await Promise.race([run(scope, saga), cleanUp.interrupted]);
      if (scope.hasLateResult || cleanUp.isLeft) throw scope.cancelledBy;
      if (fork?.undone.has(scope.path) === true) throw fork.undoneError;
      return result;
    } catch (error) {
      // Continue-as-new is not a failure: the next run builds on the completed steps.
      if (isInstance(error, WorkflowContinuedError)) throw error;
      await saga.undo(new ScopeOperations(executor, scope), error);
      throw error;
    } finally {
      executor.cleanUp.openSagas?.delete(scope);
      cleanUp?.close();
    }
  };
  const runWatched = (scope: Scope): Promise<T> =>
    runOrUndo(scope).catch((error: unknown) => {
      if (isInstance(error, SagaFailedError) && isTooLate(calls)) {
        executor.cleanUp.uncaught(error, calls.scope);
      }
      if (scope.saga?.isAbandoned === true && calls.scope.cancelledBy === null) return forever();
      if (fork === null || !isOnly(error, fork.undoneError, executor.call.rules)) throw error;
      // A fork has undone this saga only because its source did. Delay this artificial error until
      // all sagas are undone, so that the error that ended the source can end the function first.
      return executor.cleanUp
        .undone()
        .then(() => (executor.call.isCleaningUp ? forever() : Promise.reject(error)));
    });
  const bounds = { isShielded: false, timeoutMs: null };
  const runIt = (): Promise<T> =>
    runScope(calls, { name, run: rules.waitsForCleanUp ? runWatched : runOrUndo, ...bounds });
  const promise = outer === null ? runIt() : outer.runInner(saga, runIt);
  return calls.trackPart(promise);
}

/**
 * True if the error of a saga comes too late to change how the function, or the saga around it,
 * ends.
 */
function isTooLate({ executor, scope }: ScopeOperations): boolean {
  for (let { saga } = scope; saga !== null; saga = saga.outer) if (saga.isLeft) return true;
  // After the function has ended, only a saga inside a running handler has code left that can catch
  // its error.
  const { isCleaningUp, hasEnded } = executor.call;
  return isCleaningUp || (hasEnded && handlersAround(scope) === 0);
}

/**
 * Returns a promise that never settles. The shared `NEVER` is never collected, so it would keep its
 * listeners in memory.
 */
function forever(): Promise<never> {
  return new Promise(() => {});
}

/**
 * What a saga of replay rules 0 and 1 waits for: the promises of its steps and inner sagas, which a
 * cancellation rejects at once.
 */
class EarlierCleanUp {
  /** Pending steps, including those of nested sagas. */
  readonly steps = new Set<Promise<unknown>>();
  readonly sagas = new Set<Promise<unknown>>();
  readonly #outer: EarlierCleanUp | null;
  #failedWith: CancelledError | null = null;

  constructor(outer: EarlierCleanUp | null) {
    this.#outer = outer;
  }

  /**
   * Error for steps that are called after this saga or an enclosing one has failed; null until
   * then.
   */
  get failedWith(): CancelledError | null {
    return this.#failedWith ?? this.#outer?.failedWith ?? null;
  }

  set failedWith(error: CancelledError | null) {
    this.#failedWith = error;
  }

  trackStep(step: Promise<unknown>): void {
    keepWhilePending(this.steps, step);
    this.#outer?.trackStep(step);
  }

  trackSaga(saga: Promise<unknown>): void {
    keepWhilePending(this.sagas, saga);
  }
}

function keepWhilePending(pending: Set<Promise<unknown>>, promise: Promise<unknown>): void {
  pending.add(promise);
  const forget = (): void => {
    pending.delete(promise);
  };
  promise.then(forget, forget);
}
