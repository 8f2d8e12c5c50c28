/** Runs that a workflow's function reaches from inside: its children, runs that it starts, and any other. This file has types only. */
import type { AnyWorkflow, InputOf, OutputOf, SignalsOf } from "./definition.ts";
import type { NameIn, None, PayloadArgs, PayloadOf, Signals } from "./messages.ts";
import type { SignalOfStart, SignalOptions, StartArgs, StartOptions } from "./run.ts";

/** Options of a run that is started from a workflow's function. */
export type InnerStartOptions = Omit<StartOptions, "version" | "debounce">;

/** Options of a child run. */
export interface ChildOptions extends Omit<InnerStartOptions, "ifRunning" | "ifClosed"> {
  /**
   * What to do when a run with this id has not ended. It is no child of this run, so it cannot be
   * used. @defaultValue "fail"
   */
  ifRunning?: "fail" | "terminateExisting" | undefined;
  /** What to do when the last run with this id has ended. @defaultValue "startNew" */
  ifClosed?: "startNew" | "startNewIfFailed" | "fail" | undefined;
  /**
   * What becomes of the child when this run ends before it: it is terminated, asked to end itself, or
   * goes on. @defaultValue "terminate"
   */
  parentClosePolicy?: "terminate" | "cancel" | "abandon" | undefined;
  /**
   * Whether the child belongs to the next run when this one continues as new. `parentClosePolicy` then
   * applies when the last run ends. @defaultValue false: continuing as new is an end like any other
   */
  keepOnContinueAsNew?: boolean | undefined;
  /**
   * What a cancellation of this run, or of the scope of the call, does to the child. `wait`: the child
   * is asked to end itself, and waited for while it cleans up. `try`: it is asked, and not waited for.
   * `abandon`: it is not even asked. @defaultValue "wait"
   */
  cancellation?: "wait" | "try" | "abandon" | undefined;
}

/** Another run, as a workflow's function reaches it. Each call on it is committed with its outcome, and happens once. */
export interface OtherRun<S extends Signals = None> {
  readonly workflowId: string;
  /**
   * Sends a signal. Resolves when it is in the history of the other run.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @throws {RunEndedError} when it has ended.
   * @throws {ValidationError} when the payload does not fit the signal's schema.
   * @example
   * ```ts
   * await ctx.getRun("warehouse").signal("parcel", { weight: 3 });
   * ```
   */
  readonly signal: keyof S extends never
    ? (name: string, payload?: unknown, options?: SignalOptions) => Promise<void>
    : <K extends NameIn<S>>(
        name: K,
        ...args: [...PayloadArgs<PayloadOf<S[K]>>, options?: SignalOptions]
      ) => Promise<void>;
  /**
   * Asks the run to end itself. Asking again, or after its end, does nothing.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * await ctx.getRun("warehouse").cancel({ reason: "closed for today" });
   * ```
   */
  cancel(options?: { reason?: string | undefined }): Promise<void>;
}

/** A run that a workflow's function has started, or found. */
export interface StartedRun<S extends Signals = None> extends OtherRun<S> {
  readonly runNumber: number;
  /** False when there was one with this id. */
  readonly started: boolean;
}

/** A child that has been started. */
export interface ChildRun<W extends AnyWorkflow = AnyWorkflow> extends OtherRun<SignalsOf<W>> {
  readonly runNumber: number;
  /**
   * Waits until the child has ended, and returns its result. The parent need not be in memory
   * meanwhile.
   *
   * @throws {WorkflowFailedError} when its function threw; `cause` is its error.
   * @throws {WorkflowCancelledError}, {WorkflowTerminatedError} or {WorkflowTimedOutError} when it ended so.
   * @throws {CancelledError} when this run or the scope of the call was cancelled.
   * @example
   * ```ts
   * const child = await ctx.startChild(readPage, 1);
   * const words = await child.waitForCompletion();
   * ```
   */
  waitForCompletion(): Promise<OutputOf<W>>;
}

/** The run that has started a child. */
export interface ParentRun {
  readonly workflowId: string;
  readonly runNumber: number;
}

/** Calls of a context that reach other runs. */
export interface RunCalls {
  /** The run whose child this one is; null when it is nobody's. */
  readonly parent: ParentRun | null;
  /**
   * Starts a run that belongs to this one. Resolves when it has been started.
   *
   * @throws {WorkflowAlreadyStartedError} when there is a run with this id, and the options say so.
   * @throws {WorkflowNotRegisteredError} when no node has the workflow.
   * @throws {ValidationError} when the input does not fit its schema.
   * @example
   * ```ts
   * const child = await ctx.startChild(readPage, 1, { parentClosePolicy: "abandon" });
   * await child.signal("priority", "high");
   * ```
   */
  startChild<W extends AnyWorkflow>(
    definition: W,
    ...args: StartArgs<InputOf<W>, ChildOptions>
  ): Promise<ChildRun<W>>;
  /**
   * Starts a run that belongs to this one, and waits for its result. Takes the options of
   * `startChild`, and throws what that and `waitForCompletion` throw.
   *
   * @example
   * ```ts
   * const words = await Promise.all([1, 2, 3].map((number) => ctx.runChild(readPage, number)));
   * ```
   */
  runChild<W extends AnyWorkflow>(
    definition: W,
    ...args: StartArgs<InputOf<W>, ChildOptions>
  ): Promise<OutputOf<W>>;
  /**
   * Starts a run that is nobody's child, or finds the one with its id, as `runtime.startWorkflow`
   * does, with a `signal` if one is given. It goes on whatever becomes of this one.
   *
   * @throws what `runtime.startWorkflow` throws.
   * @example
   * ```ts
   * await ctx.startWorkflow(readPage, 1, { workflowId: "page-1" });
   * ```
   */
  startWorkflow<W extends AnyWorkflow>(
    definition: W,
    ...args: StartArgs<InputOf<W>, InnerStartOptions & SignalOfStart<SignalsOf<W>>>
  ): Promise<StartedRun<SignalsOf<W>>>;
  /**
   * Returns a handle on the newest run of a workflow id. Its calls reject with WorkflowNotFoundError
   * when there is none. To wait for such a run, or to ask it, use `client` in a step.
   *
   * @example
   * ```ts
   * await ctx.getRun("warehouse").signal("parcel", { weight: 3 });
   * ```
   */
  getRun(workflowId: string): OtherRun;
  getRun<W extends AnyWorkflow>(definition: W, workflowId: string): OtherRun<SignalsOf<W>>;
}
