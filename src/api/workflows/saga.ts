/** Sagas: parts of a workflow that undo their completed steps when they fail. */
import type { StepContext, StepFn, StepOptions } from "./context.ts";

/** Options of a step in a saga. */
export interface SagaStepOptions<T> extends StepOptions {
  /**
   * Undoes the step if the saga fails later. It gets the step's result and runs as a separate step
   * with the same options, except `semantics`. A cancellation lets such a step finish. If it fails
   * with an unknown outcome, as after a timeout, its run needs attention.
   * @defaultValue nothing is undone
   */
  compensate?: ((result: T, step: StepContext) => void | Promise<void>) | undefined;
}

/** The calls that a saga's context adds to the workflow context. */
export interface Saga {
  /**
   * Runs a step like `ctx.step` and registers its compensation.
   *
   * @example
   * ```ts
   * await ctx.saga("checkout", async (saga) => {
   *   await saga.step("reserve", () => stock.reserve(order.id), {
   *     compensate: () => stock.release(order.id),
   *   });
   * });
   * ```
   */
  step<T>(name: string, fn: StepFn<T>, options?: SagaStepOptions<T>): Promise<T>;
  /**
   * Registers a compensation. Call it before a step that may have an effect even if it fails,
   * because `compensate` of a failed step is not called.
   *
   * @example
   * ```ts
   * await ctx.saga("checkout", async (saga) => {
   *   saga.addCompensation("refund", () => payments.refund(order.id));
   *   await saga.step("charge", () => payments.charge(order));
   * });
   * ```
   */
  addCompensation(name: string, fn: StepFn<void>, options?: StepOptions): void;
}

/** The context call that starts a saga. */
export interface SagaCalls {
  /**
   * Runs a named part of the workflow as a saga. If `fn` throws or is cancelled, the compensations
   * of its steps run, newest first and shielded from cancellation. Then the error is rethrown. A
   * step that is parked (`whenExhausted: "park"`) does not throw, so nothing is undone while it
   * waits.
   *
   * `fn` must use the context passed to it. That context, and those of its scopes and maps, have
   * `addCompensation` and the step option `compensate`.
   * @throws {SagaFailedError} if compensations failed. `cause` is the error that `fn` threw.
   *
   * @example
   * ```ts
   * await ctx.saga("checkout", async (saga) => {
   *   await saga.step("reserve", () => stock.reserve(order.id), {
   *     compensate: () => stock.release(order.id),
   *   });
   *   await saga.step("charge", () => payments.charge(order));
   * });
   * ```
   */
  saga<T>(name: string, fn: (saga: Saga & this) => Promise<T>): Promise<T>;
}
