/**
 * Calls from a workflow function to other runs: its children, independent runs that it starts, and
 * existing runs. This file has types only.
 */

import type { SignalOfStart, SignalOptions, StartArgs, StartOptions } from "../clients/run.ts";
import type { AnyWorkflow, InputOf, OutputOf, SignalsOf } from "./definition.ts";
import type { NameIn, None, PayloadOf, SignalArgs, Signals } from "./messages.ts";

/** Options for starting a run from a workflow function. */
export type InnerStartOptions = Omit<StartOptions, "version" | "debounce">;

/** Options of a child run. */
export interface ChildOptions extends Omit<InnerStartOptions, "ifRunning" | "ifClosed"> {
  /**
   * What to do when a run with this id has not ended. That run is not a child of this one, so it
   * cannot be reused.
   * @defaultValue "fail"
   */
  ifRunning?: "fail" | "terminateExisting" | undefined;
  /** What to do when the last run with this id has ended. @defaultValue "startNew" */
  ifClosed?: "startNew" | "startNewIfFailed" | "fail" | undefined;
  /**
   * What happens to the child if this run ends first: it is cancelled, is terminated, or keeps
   * running. Without this option, a function that returns and seems to have forgotten the child is
   * blocked.
   * @defaultValue "cancel"
   */
  parentClosePolicy?: "cancel" | "terminate" | "abandon" | undefined;
  /**
   * Whether the next run inherits the child when this run continues as new. `parentClosePolicy`
   * then applies when the last run ends.
   * @defaultValue false: continuing as new counts as ending
   */
  keepOnContinueAsNew?: boolean | undefined;
  /**
   * What happens to the child when this run, or the scope of the call, is cancelled. `wait`: cancel
   * the child and wait while it cleans up. `try`: cancel it without waiting. `abandon`: do not
   * cancel it.
   * @defaultValue "wait"
   */
  cancellation?: "wait" | "try" | "abandon" | undefined;
}

/**
 * A handle on another run, for use in a workflow function. Each call is committed together with its
 * outcome and takes effect once.
 */
export interface OtherRun<S extends Signals = None> {
  readonly workflowId: string;
  /**
   * Sends a signal. Resolves when the signal is in the other run's history.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @throws {RunEndedError} if it has ended.
   * @throws {ValidationError} if the payload does not match the signal's schema.
   *
   * @example
   * ```ts
   * await ctx.getRun("warehouse").signal("parcel", { weight: 3 });
   * ```
   */
  readonly signal: keyof S extends never
    ? (name: string, payload?: unknown, options?: SignalOptions) => Promise<void>
    : <K extends NameIn<S>>(
        name: K,
        ...args: SignalArgs<PayloadOf<S[K]>, SignalOptions>
      ) => Promise<void>;
  /**
   * Requests cancellation of the run. Does nothing if cancellation was already requested or the run
   * has ended.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * await ctx.getRun("warehouse").cancel({ reason: "closed for today" });
   * ```
   */
  cancel(options?: { reason?: string | undefined }): Promise<void>;
}

/** A run that a workflow function has started or found. */
export interface StartedRun<S extends Signals = None> extends OtherRun<S> {
  readonly runNumber: number;
  /** False if an existing run with this id was found. */
  readonly started: boolean;
}

/** A handle on a started child run. */
export interface ChildRun<W extends AnyWorkflow = AnyWorkflow> extends OtherRun<SignalsOf<W>> {
  readonly runNumber: number;
  /**
   * Waits until the child has ended, and returns its result. The parent need not stay in memory
   * while it waits.
   * @throws {WorkflowFailedError} if the child's function threw; `cause` is its error.
   * @throws {WorkflowCancelledError}, {WorkflowTerminatedError} or {WorkflowTimedOutError} if the
   * child ended that way.
   * @throws {CancelledError} if this run or the scope of the call was cancelled.
   *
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

/** Context calls that start or address other runs. */
export interface RunCalls {
  /** The parent of this run; null if it is not a child. */
  readonly parent: ParentRun | null;
  /**
   * Starts a child run, and returns a handle on it once it has been started. By default the child
   * is cancelled if this run ends first, so wait for it or set `parentClosePolicy`.
   * @throws {WorkflowAlreadyStartedError} if a run with this id exists and `ifRunning` or
   * `ifClosed` forbids a new one.
   * @throws {WorkflowIdConflictError} if the id belongs to a run of another workflow.
   * @throws {WorkflowNotRegisteredError} if no node has the workflow.
   * @throws {ValidationError} if the input does not match its schema.
   *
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
   * Starts a child run and waits for its result.
   * @throws {WorkflowFailedError} if the child's function threw; `cause` is its error.
   * @throws the other errors of `ctx.startChild` and `child.waitForCompletion`.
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
   * Starts an independent run, or finds the existing one with its id, like `runtime.startWorkflow`,
   * optionally with a `signal`. That run is not a child, and continues however this one ends.
   * @throws the same errors as `runtime.startWorkflow`.
   *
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
   * Returns a handle on the newest run of a workflow id. Its calls reject with
   * WorkflowNotFoundError if there is none. To wait for such a run or to query it, use `client` in
   * a step.
   *
   * @example
   * ```ts
   * await ctx.getRun("warehouse").signal("parcel", { weight: 3 });
   * ```
   */
  getRun(workflowId: string): OtherRun;
  getRun<W extends AnyWorkflow>(definition: W, workflowId: string): OtherRun<SignalsOf<W>>;
}
