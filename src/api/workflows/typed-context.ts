/**
 * The parts of a context that depend on its definition: the declared messages, and the input of the
 * next run. This file has types only.
 */
import type { Duration } from "../../util/text/duration.ts";
import type { SignalHandler, WorkflowContext } from "./context.ts";
import type { FnNamed, NameIn, NameOf, PayloadOf, Queries, Signals, Updates } from "./messages.ts";

/**
 * The `ctx` of one definition: a {@link WorkflowContext} with typed signals, queries, updates and
 * `continueAsNew`.
 *
 * It is inferred; write `ContextOf<typeof definition>` where you need to name it.
 */
export interface TypedWorkflowContext<
  Input,
  S extends Signals,
  Q extends Queries,
  U extends Updates,
> extends WorkflowContext {
  /**
   * Waits for the next signal with this name, in log order. Signals that arrived earlier are
   * buffered. If the timeout expires, the result is undefined, and a later signal goes to the next
   * wait.
   *
   * If the definition declares its `signals`, the payload has the declared type. Otherwise name the
   * type in the call: `ctx.waitForSignal<boolean>("approved")`.
   * @throws {InvalidArgumentError} if `ctx.onSignal` has registered a handler for this name.
   *
   * @example
   * ```ts
   * const isApproved = await ctx.waitForSignal("approved", { timeout: "3d" });
   * ```
   */
  readonly waitForSignal: keyof S extends never ? WaitForAnySignal : WaitForSignal<S>;
  /**
   * Calls `handle` for each signal with this name, including those that arrived earlier. The run
   * ends only when its handlers have finished, and fails if one throws. A name can have a handler
   * or waits, but not both.
   * Pass `{ exclusive: true, handle }` to handle one message at a time.
   * @throws {InvalidArgumentError} if the name already has a handler, or a wait is pending for it.
   *
   * @example
   * ```ts
   * const items: string[] = [];
   * ctx.onSignal<string>("add", (_scoped, item) => {
   *   items.push(item);
   * });
   * ```
   */
  // oxlint-disable typescript/no-unnecessary-type-parameters -- the caller says what the payload is
  readonly onSignal: keyof S extends never
    ? <P = unknown>(
        name: string,
        handle: SignalHandler<this, P> | ((ctx: this, payload: P) => void | Promise<void>),
      ) => void
    : <K extends NameIn<S>>(
        name: K,
        handle:
          | SignalHandler<this, PayloadOf<S[K]>>
          | ((ctx: this, payload: PayloadOf<S[K]>) => void | Promise<void>),
      ) => void;
  /**
   * Registers the handler for queries with this name. It reads the workflow's variables and works
   * as long as the run is retained. `answer` must be synchronous and have no side effects; of the
   * context it may call only `ctx.now()`.
   * @throws {InvalidArgumentError} if the name already has a handler.
   *
   * @example
   * ```ts
   * let stage = "packing";
   * ctx.onQuery("stage", () => stage);
   * ```
   */
  onQuery<K extends NameOf<Q>, P = unknown>(
    name: K,
    answer: keyof Q extends never ? (input: P) => unknown : FnNamed<Q, K>,
  ): void;
  /**
   * Registers the handler for updates with this name. `handle` may do anything that the workflow
   * function may: change variables, run steps, wait. Its result or error goes to the caller and
   * does not end the run. The run ends only when its handlers have finished. `validate` rejects an
   * update by throwing, before anything is written.
   * @throws {InvalidArgumentError} if the name already has a handler.
   *
   * @example
   * ```ts
   * let seats = 2;
   * ctx.onUpdate("book", {
   *   validate: () => {
   *     if (seats === 0) throw new Error("sold out");
   *   },
   *   handle: () => {
   *     seats -= 1;
   *     return seats;
   *   },
   * });
   * ```
   */
  onUpdate<K extends NameOf<U>, P = unknown>(
    name: K,
    handler: UpdateHandler<this, keyof U extends never ? (input: P) => unknown : FnNamed<U, K>>,
  ): void;
  /**
   * With `validate: false`, the input schema is not applied. `input` must then be what the workflow
   * function takes, which is the output of the schema.
   */
  continueAsNew(
    input: unknown,
    options: ContinueAsNewOptions & { validate: false },
  ): Promise<never>;
  /**
   * Ends this run and starts a new one with the same workflow id, the given `input` and an empty
   * history, so a workflow can run indefinitely.
   *
   * Await or return the call: it rejects with
   * WorkflowContinuedError, and `finally` blocks run. The new run starts when the function and its
   * handlers have finished. It inherits unhandled signals, updates and cancellation.
   *
   * In a workflow with handlers, pass a function that returns the input, such as `() => state`. It
   * is called after the last handler. A value would miss what a handler changes afterwards, so it
   * blocks the run with StaleInputError if one is running, unless it is this run's input object.
   *
   * As at any start, the input schema is applied to `input`, including its transforms.
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for an input that cannot be
   * stored.
   * @throws {ContextMisuseError} inside a handler.
   *
   * @example
   * ```ts
   * await ctx.step("look", () => "nothing new");
   * if (ctx.history.continueAsNewSuggested) return ctx.continueAsNew();
   * ```
   */
  continueAsNew(...args: ContinueArgs<Input>): Promise<never>;
}

/** Options for continuing as new. */
export interface ContinueAsNewOptions {
  /**
   * Workflow version of the next run. That run waits until a node has this version.
   * @defaultValue that of this run
   */
  version?: number | undefined;
  /**
   * With false, the next run gets the input as it is. Use it for a value that the input schema has
   * already transformed.
   * @defaultValue true
   */
  validate?: boolean | undefined;
}

/** Arguments of `ctx.continueAsNew`. The input may be omitted if it can be undefined. */
export type ContinueArgs<Input> = [Input] extends [void]
  ? [input?: Input | undefined, options?: ContinueAsNewOptions]
  : undefined extends Input
    ? [input?: Input | (() => Input), options?: ContinueAsNewOptions]
    : [input: Input | (() => Input), options?: ContinueAsNewOptions];

/** `waitForSignal` of a definition that declares no signals: it accepts any name. */
export interface WaitForAnySignal {
  /** Waits for the next signal with this name. One that arrived earlier is returned at once. */
  <P = unknown>(name: string): Promise<P>;
  /**
   * Waits for the next signal with this name. Returns undefined after the timeout; a later signal
   * goes to the next wait.
   */
  <P = unknown>(name: string, options: { timeout: Duration }): Promise<P | undefined>;
}

/** `waitForSignal` of a definition that declares its signals. */
export interface WaitForSignal<S extends Signals> {
  /** Waits for the next signal with this name. One that arrived earlier is returned at once. */
  <K extends NameIn<S>>(name: K): Promise<PayloadOf<S[K]>>;
  /**
   * Waits for the next signal with this name. Returns undefined after the timeout; a later signal
   * goes to the next wait.
   */
  <K extends NameIn<S>>(
    name: K,
    options: { timeout: Duration },
  ): Promise<PayloadOf<S[K]> | undefined>;
}

/** Handler of an update. */
export interface UpdateHandler<Ctx, Fn> {
  /**
   * The exclusive signal and update handlers of a run execute one at a time, in log order.
   * `validate` is called when the update's turn comes, and sees the changes of all earlier ones.
   * @defaultValue false
   */
  exclusive?: boolean | undefined;
  /**
   * Validates an update before it is logged, and never during replay. To refuse the update, throw,
   * or return `false`. Must be synchronous and have no side effects; of the context it may call
   * only `ctx.now()`.
   */
  validate?:
    | (Fn extends (...input: infer A) => unknown ? (...input: A) => void : never)
    | undefined;
  /** Gets the context and the input, and returns the result for the caller. */
  handle: Fn extends (...input: infer A) => infer R
    ? (ctx: Ctx, ...input: A) => R | Promise<R>
    : never;
}
