/**
 * SagaRun undoes a part of a run when that part fails: its compensations run as steps, newest first, in a scope shielded from
 * cancellation.
 *
 * Invariants: no compensation runs while a step of the saga is in progress, and no step starts once the saga is being undone. A nested
 * saga undoes itself first; if it has completed, it is undone with the outer one.
 */
import type { StepFn, StepOptions } from "../../api/context.ts";
import type { SagaStepOptions } from "../../api/saga.ts";
import { CancelledError, SagaFailedError, WorkflowContinuedError } from "../../errors/index.ts";
import { isInstance } from "../../model/failure.ts";
import type { StepWork } from "./operation.ts";
import { countedAs, type Scope } from "./scope.ts";
import { assertFunction, ScopeCalls } from "./scope-calls.ts";
import { runScope } from "./scoped-calls.ts";

/** Arguments of one saga step. */
interface SagaStep<T> {
  readonly name: string;
  readonly fn: StepFn<T>;
  readonly options: SagaStepOptions<T> | undefined;
}

/** A step that undoes something. */
interface Compensation {
  readonly name: string;
  readonly work: StepWork;
}

/** The compensations of one saga. */
export class SagaRun {
  readonly #name: string;
  /** The saga around this one. */
  readonly #outer: SagaRun | null;
  #compensations: Compensation[] = [];
  /** Pending steps, including those of nested sagas. */
  readonly #steps = new Set<Promise<unknown>>();
  readonly #innerSagas = new Set<Promise<unknown>>();
  #failedWith: CancelledError | null = null;

  constructor(name: string, outer: SagaRun | null) {
    this.#name = name;
    this.#outer = outer;
  }

  /** Error for steps that are called after this saga or an enclosing one has failed; null until then. */
  get failedWith(): CancelledError | null {
    return this.#failedWith ?? this.#outer?.failedWith ?? null;
  }

  /** `ctx.step` in a saga. */
  step<T>(calls: ScopeCalls, { name, fn, options }: SagaStep<T>): Promise<T> {
    const { steps } = calls.executor;
    const { compensate, ...stepOptions } = options ?? {};
    const work = steps.work("saga.step", fn, options && stepOptions);
    if (compensate !== undefined) assertFunction(compensate, "saga.step: options.compensate");
    if (this.failedWith !== null) return Promise.reject(this.failedWith);
    const { promise } = calls.create(countedAs("step", name), { name, work });
    const step = (promise as Promise<T>).then((result) => {
      if (compensate === undefined) return result;
      const undo: StepFn<void> = (context) => compensate(result, context);
      const undoOptions = { ...stepOptions, semantics: "atLeastOnce" } as const;
      this.#compensations.push({ name, work: steps.work("saga.step", undo, undoOptions) });
      return result;
    });
    this.#trackStep(promise);
    return step;
  }

  /** `saga.addCompensation`. */
  add(calls: ScopeCalls, name: string, args: [StepFn<void>, StepOptions | undefined]): void {
    const [fn, options] = args;
    const work = calls.executor.steps.work("saga.addCompensation", fn, options);
    this.#compensations.push({ name, work });
  }

  /** Runs a saga inside this one. */
  runInner<T>(saga: SagaRun, run: () => Promise<T>): Promise<T> {
    const running = run();
    const completed = running.then((result) => {
      this.#compensations.push(...saga.#compensations);
      return result;
    });
    keepWhilePending(this.#innerSagas, running);
    return completed;
  }

  /**
   * Undoes what was done in the scope of `calls`, because of `cause`.
   *
   * @throws {SagaFailedError} when something could not be undone.
   */
  async undo({ executor, scope }: ScopeCalls, cause: unknown): Promise<void> {
    const what = `Saga ${JSON.stringify(this.#name)}`;
    const failedWith = new CancelledError({ what, reason: "a part of it has failed" });
    this.#failedWith = failedWith;
    await Promise.allSettled(this.#steps);
    // Cancel the rest of the scope, which would otherwise work on undone results.
    executor.operations.cancel(scope, failedWith);
    await Promise.allSettled(this.#innerSagas);
    const compensations = this.#compensations.toReversed();
    if (compensations.length === 0) return;
    const errors: Error[] = [];
    const run = async (shielded: Scope): Promise<void> => {
      const calls = new ScopeCalls(executor, shielded);
      for (const { name, work } of compensations) {
        try {
          await calls.create(countedAs("step", name), { name, work }).promise;
        } catch (error) {
          errors.push(error as Error);
        }
      }
    };
    const shield = { name: "undo", run, isShielded: true, timeoutMs: null };
    await runScope(new ScopeCalls(executor, scope), shield);
    if (errors.length > 0) throw new SagaFailedError({ sagaName: this.#name, errors, cause });
  }

  #trackStep(step: Promise<unknown>): void {
    keepWhilePending(this.#steps, step);
    if (this.#outer !== null) this.#outer.#trackStep(step);
  }
}

/** One `ctx.saga`. */
export interface SagaCall<T> {
  readonly name: string;
  /** The saga around it; null when there is none. */
  readonly outer: SagaRun | null;
  readonly run: (scope: Scope, saga: SagaRun) => Promise<T>;
}

/** Runs a saga as a scope inside that of the calls. */
export function runSaga<T>(calls: ScopeCalls, { name, outer, run }: SagaCall<T>): Promise<T> {
  const saga = new SagaRun(name, outer);
  const runOrUndo = async (scope: Scope): Promise<T> => {
    try {
      return await run(scope, saga);
    } catch (error) {
      // Continue-as-new is not a failure: the next run builds on the completed steps.
      if (isInstance(error, WorkflowContinuedError)) throw error;
      await saga.undo(new ScopeCalls(calls.executor, scope), error);
      throw error;
    }
  };
  const runIt = (): Promise<T> =>
    runScope(calls, { name, run: runOrUndo, isShielded: false, timeoutMs: null });
  return outer === null ? runIt() : outer.runInner(saga, runIt);
}

function keepWhilePending(pending: Set<Promise<unknown>>, promise: Promise<unknown>): void {
  pending.add(promise);
  const forget = (): void => {
    pending.delete(promise);
  };
  promise.then(forget, forget);
}
