/**
 * Runs: the options for starting them, and the handle on one. They are the same on a member and
 * from outside.
 */

import { InvalidArgumentError } from "../errors/index.ts";
import { assertWellFormed } from "../model/names.ts";
import type { Duration } from "../util/duration.ts";
import {
  checkVersion,
  type OutputOf,
  type QueriesOf,
  type SignalsOf,
  type UpdatesOf,
} from "./definition.ts";
import type { HistoryEvent, JsonObject, RunDescription } from "./description.ts";
import type {
  AnswerOfFn,
  FnNamed,
  InputOfFn,
  NameIn,
  NameOf,
  None,
  PayloadArgs,
  PayloadOf,
  Queries,
  Signals,
  Updates,
} from "./messages.ts";
import { checkFlag, describeValue, optionsObject } from "./options.ts";
import type { UpdateRun } from "./run-handle.ts";
import type { BeginOptions } from "./start-request.ts";
import type { StreamOptions, StreamPart } from "./streams.ts";

/** Options for starting a run. */
export interface StartOptions extends BeginOptions {
  /**
   * Id of the run. Starting the same id again finds the run, so that it happens once. That holds
   * until the run is forgotten, 7 days after its end by default: `retention` of its workflow says
   * how long, or "forever".
   *
   * @defaultValue a new UUID
   */
  workflowId?: string | undefined;
  /** What to do when a run with this id has not ended. @defaultValue "useExisting" */
  ifRunning?: "useExisting" | "fail" | "terminateExisting" | undefined;
  /** What to do when the last run with this id has ended. @defaultValue "useExisting" */
  ifClosed?: "useExisting" | "startNew" | "startNewIfFailed" | "fail" | undefined;
  /**
   * Version of a workflow that is given by its name. @defaultValue the highest registered version
   */
  version?: number | undefined;
  /**
   * Time after which the run ends as `timedOut`, without its start delay; 0 for never.
   *
   * @defaultValue the definition's
   */
  runTimeout?: Duration | undefined;
  /** Time before the run begins. @defaultValue none */
  startDelay?: Duration | undefined;
  /**
   * Values that are stored with the run and shown by `describe`. Input, attributes and memo
   * together may have `payloadBytesMax` bytes; more is a PayloadTooLargeError. `listRuns` finds the
   * run by attributes that are strings, numbers, booleans, dates or lists of strings.
   */
  attributes?: JsonObject | undefined;
  /** More values that are stored with the run and shown by `describe`, under the same limit. */
  memo?: JsonObject | undefined;
}

/** A signal that goes with a start. */
export type StartSignal<S extends Signals> = {
  /** As of `run.signal`. @defaultValue a new one for each start */
  signalId?: string | undefined;
} & (keyof S extends never
  ? { name: string; payload?: unknown }
  : {
      [K in NameIn<S>]: { name: K } & (PayloadArgs<PayloadOf<S[K]>> extends [payload?: null]
        ? { payload?: null }
        : { payload: PayloadOf<S[K]> });
    }[NameIn<S>]);

/** Options for starting a run of one workflow. */
export interface SignalOfStart<S extends Signals> {
  /**
   * A signal for the run, in the same step: the run that is started gets it before any other, and a
   * run that is found gets it, too. `ifClosed` is "startNew" then, unless it is given. A start with a
   * `signalId` that is known finds the run that took the signal, and does nothing.
   */
  signal?: StartSignal<S> | undefined;
}

/** The start that goes with an update. The input may be left out where it can be undefined. */
export type StartWithUpdate<Input> = Omit<StartOptions, "version" | "workflowId"> &
  CallOptions & {
    readonly workflowId: string;
  } & ([Input] extends [void]
    ? { readonly input?: undefined }
    : undefined extends Input
      ? { readonly input?: Input }
      : { readonly input: Input });

/** Limits of a call. The run itself goes on when they are reached. */
export interface CallOptions {
  /**
   * Time that the call may wait for a leader and a commit, 5 minutes at most: a repeated call is
   * recognised for that long.
   *
   * @defaultValue the runtime's `callTimeout`, 10 s
   */
  callTimeout?: Duration | undefined;
  /**
   * Ends the waiting. The call rejects with the reason of the signal, wrapped in an Error if it is
   * none. What was asked for may still happen.
   */
  abortSignal?: AbortSignal | undefined;
}

/** Limits of a wait. */
export interface WaitOptions {
  /** Longest time to wait. @defaultValue none: as long as the run lives */
  timeout?: Duration | undefined;
  /**
   * Whether to wait for what the run becomes by continuing as new, too. Otherwise the wait rejects with
   * WorkflowContinuedError when it does.
   *
   * @defaultValue true, and false for a handle that names a run by its number
   */
  followContinueAsNew?: boolean | undefined;
  /** Ends the waiting. The call rejects with the reason of the signal. */
  abortSignal?: AbortSignal | undefined;
}

/** Options for sending a signal. */
export interface SignalOptions {
  /**
   * A text of your own. Signals with the same id are delivered once, as long as the run is kept
   * that took the first one. A signal that was refused because its run had ended may be sent again,
   * to the next run. @defaultValue a new one for each call
   */
  signalId?: string | undefined;
}

/** Options for an update whose answer is asked for later. */
export interface StartUpdateOptions<Input = unknown> extends CallOptions {
  /** What the handler is given. */
  input?: Input | undefined;
  /**
   * A text of your own. A run takes an update of one name with the same id once, as long as it is
   * kept, and `getUpdate` finds it by the id. @defaultValue a new one for each call
   */
  updateId?: string | undefined;
}

/** Arguments of `startUpdate` after the name: the input may be left out where the handler takes none. */
export type StartUpdateArgs<Input extends readonly unknown[]> = Input extends readonly []
  ? [options?: StartUpdateOptions<undefined>]
  : undefined extends Input[0]
    ? [options?: StartUpdateOptions<Input[0]>]
    : [options: StartUpdateOptions<Input[0]> & { input: Input[0] }];

/** Options for describing a run. */
export interface DescribeOptions extends CallOptions {
  /**
   * `linearizable` shows everything that was acknowledged before the call, `local` what this node
   * knows. @defaultValue "linearizable"
   */
  consistency?: "linearizable" | "local" | undefined;
}

/** Selects a part of a history. */
export interface HistoryOptions extends CallOptions {
  /** Index of the first event. @defaultValue 0 */
  from?: number | undefined;
  /** True waits for further events until the run has ended. @defaultValue false */
  follow?: boolean | undefined;
}

/** Arguments of a start after the workflow. The input may be left out where it can be undefined. */
export type StartArgs<I, O> = [I] extends [void]
  ? [input?: undefined, options?: O]
  : undefined extends I
    ? [input?: I, options?: O]
    : [input: I, options?: O];

/**
 * A handle on one run.
 *
 * Every call is safe to repeat, because it has a request id. The handle repeats it by itself until
 * `callTimeout`.
 */
export interface WorkflowRun<
  Output = unknown,
  S extends Signals = None,
  Q extends Queries = None,
  U extends Updates = None,
> {
  readonly workflowId: string;
  /** Number of the run; null for a handle on the newest run of the id. */
  readonly runNumber: number | null;
  /**
   * True when `startWorkflow` started this run; false when it found an existing one, and for
   * handles of `getRun`.
   */
  readonly started: boolean;
  /**
   * Waits until the run has ended, and returns its result.
   *
   * @throws {WorkflowFailedError} when the function threw; `cause` is its error.
   * @throws {WorkflowCancelledError} when the run ended after a `cancel`.
   * @throws {WorkflowTerminatedError} when the run was terminated.
   * @throws {WorkflowTimedOutError} when its `runTimeout` was over.
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @throws {WaitTimeoutError} when `timeout` is over first; the run goes on.
   * @example
   * ```ts
   * const result = await run.waitForCompletion({ timeout: "1m" });
   * ```
   */
  waitForCompletion(options?: WaitOptions): Promise<Output>;
  /**
   * Sends a signal. Resolves when it is in the history of the run, where it waits until the
   * function takes it.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @throws {RunEndedError} when the run has ended.
   * @throws {HistoryLimitError} when its history is full.
   * @throws {ValidationError} when the payload does not fit the signal's schema.
   * @example
   * ```ts
   * await run.signal("approved", true);
   * ```
   */
  readonly signal: keyof S extends never
    ? (name: string, payload?: unknown, options?: SignalOptions) => Promise<void>
    : <K extends NameIn<S>>(
        name: K,
        ...args: [...PayloadArgs<PayloadOf<S[K]>>, options?: SignalOptions]
      ) => Promise<void>;
  /**
   * Asks the run's function, and returns what its handler (`ctx.onQuery`) answers. The answer shows
   * everything that was acknowledged before the call. Nothing is written, and a run that has ended
   * answers, too, as long as it is kept.
   *
   * @throws {HandlerNotFoundError} when the run has no handler for this name.
   * @throws {QueryFailedError} when the handler threw; `cause` is its error.
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @throws {WorkflowNotRegisteredError} when no node has its workflow.
   * @example
   * ```ts
   * const stage = await run.query("stage");
   * ```
   */
  query<K extends NameOf<Q>>(
    name: K,
    ...input: InputOfFn<FnNamed<Q, K>>
  ): Promise<AnswerOfFn<FnNamed<Q, K>>>;
  /**
   * Changes the run, and returns what its handler (`ctx.onUpdate`) answers. It is in the history of
   * the run, so the handler is called once, whichever nodes die meanwhile. `callTimeout` is the time
   * for the run to take it; the answer is waited for as long as the run goes on.
   *
   * @throws {UpdateRefusedError} when its validator threw; nothing was written.
   * @throws {UpdateFailedError} when its handler threw; the run goes on.
   * @throws {HandlerNotFoundError} when the run has no handler for this name.
   * @throws {RunEndedError} when the run has ended, or ends before it answers.
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * const total = await run.update("add", { item: "tea", cents: 420 });
   * ```
   */
  update<K extends NameOf<U>>(
    name: K,
    ...input: InputOfFn<FnNamed<U, K>>
  ): Promise<AnswerOfFn<FnNamed<U, K>>>;
  /**
   * Sends an update, and returns a handle on it as soon as the run has taken it.
   *
   * @throws as `update` does, but for what the handler throws.
   * @example
   * ```ts
   * const payment = await run.startUpdate("pay", { input: 4200, updateId: "payment-7" });
   * const receipt = await payment.result();
   * ```
   */
  startUpdate<K extends NameOf<U>>(
    name: K,
    ...args: StartUpdateArgs<InputOfFn<FnNamed<U, K>>>
  ): Promise<UpdateRun<AnswerOfFn<FnNamed<U, K>>>>;
  /**
   * Returns the handle on an update that was sent with an `updateId`, from any process.
   *
   * @example
   * ```ts
   * const receipt = await run.getUpdate("pay", "payment-7").result();
   * ```
   */
  getUpdate<K extends NameOf<U>>(name: K, updateId: string): UpdateRun<AnswerOfFn<FnNamed<U, K>>>;
  /**
   * Asks the run to end itself. Its pending operations reject with CancelledError, and its
   * `finally` blocks run. Asking again, or after its end, does nothing.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * await run.cancel({ reason: "the customer changed their mind" });
   * ```
   */
  cancel(options?: { reason?: string | undefined } & CallOptions): Promise<void>;
  /**
   * Ends the run at once. None of its code runs afterwards. Does nothing when the run has ended.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * await run.terminate({ reason: "started by mistake" });
   * ```
   */
  terminate(options?: { reason?: string | undefined } & CallOptions): Promise<void>;
  /**
   * Has the run stand still: none of its steps begins, and no timer fires. Steps in flight end, and
   * their results wait, as signals and updates do. Pausing again does nothing; `resume` and `cancel`
   * have it go on. Does nothing when the run has ended.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * await run.pause({ reason: "the payment service is down" });
   * ```
   */
  pause(options?: { reason?: string | undefined } & CallOptions): Promise<void>;
  /**
   * Has a paused run go on. Steps that wait for another attempt are tried at once, with as many
   * attempts as at first, and `runTimeout` is longer by the time of the pause. Does nothing for other
   * runs.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * await run.resume();
   * ```
   */
  resume(options?: CallOptions): Promise<void>;
  /**
   * Tries again at once: steps that wait for another attempt, also after they have paused the run
   * (`whenExhausted`), and a run that is blocked on this node, whose function is called again and gets
   * its history. After a WorkflowStuckError this and `terminate` are the only ways on. Does nothing for
   * other runs, nor for one that somebody has paused.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * const { waitingFor } = await run.describe();
   * if (waitingFor === "blocked") await run.retry();
   * ```
   */
  retry(options?: CallOptions): Promise<void>;
  /**
   * Starts a new run that goes on from a place in this one: by default where it has failed. What had
   * ended before that place is copied and does not run again; what follows runs with new idempotency
   * keys. Signals and updates that came later are sent on. Correct the workflow, then fork its failed
   * runs. The new run has the same workflow id, unless `workflowId` gives another one.
   *
   * @throws {WorkflowAlreadyStartedError} when the workflow id has a run that has not ended.
   * @throws {ForkRefusedError} when a child was open at that place, or more than 10,000 events are
   * before it.
   * @throws {InvalidArgumentError} when the run has no such place.
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @throws {WorkflowNotRegisteredError} when no node has the workflow in this version.
   * @example
   * ```ts
   * const mended = await run.fork();
   * const charged = await run.fork({ from: "step:charge#0", version: 2 });
   * ```
   */
  fork(options?: ForkOptions): Promise<WorkflowRun<Output, S, Q, U>>;
  /**
   * Describes the run: its status, its pending operations and its variables.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * const { status, pendingOperations } = await run.describe();
   * ```
   */
  describe(options?: DescribeOptions): Promise<RunDescription>;
  /**
   * Returns the events in the history of the run, in order.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * for await (const { type, key } of run.history()) console.log(type, key);
   * ```
   */
  history(options?: HistoryOptions): AsyncIterable<HistoryEvent>;
  /**
   * Returns what the steps of the run write to a stream (`step.stream`), in order, on any node:
   * before, while and after it is written. It ends when the run has ended and all is read.
   *
   * @throws {WorkflowNotFoundError} when the run does not exist.
   * @example
   * ```ts
   * for await (const part of run.stream<string>("tokens")) {
   *   if (part.type === "chunk") process.stdout.write(part.chunk);
   * }
   * ```
   */
  stream<T = unknown>(name: string, options?: StreamOptions): AsyncIterable<StreamPart<T>>;
}

/** Type of the handle on a run of one definition. */
export type RunOf<W> = WorkflowRun<OutputOf<W>, SignalsOf<W>, QueriesOf<W>, UpdatesOf<W>>;

// Options of a fork.

/** Where a new run goes on, and as what. */
export interface ForkOptions extends CallOptions {
  /**
   * The first operation that runs again, by its key as `history()` shows it, or the index of the first
   * event that is not copied; 0 runs everything again.
   *
   * @defaultValue the step whose failure ended the run, or the end when the function itself threw; of a
   * cancelled run, the cancellation
   */
  from?: string | number | undefined;
  /** Workflow id of the new run. @defaultValue that of this run */
  workflowId?: string | undefined;
  /** Input of the new run. What is copied must fit it. @defaultValue that of this run */
  input?: unknown;
  /** Version of the workflow. @defaultValue that of this run */
  version?: number | undefined;
  /** Whether the new run gets the signals and updates that came behind that place. @defaultValue true */
  keepSignals?: boolean | undefined;
  /**
   * Whether the new run waits in the queue of its workflow, with the `queueKey` and `priority` of this
   * run, and counts against its limits. No effect on a workflow without a queue.
   *
   * @defaultValue false: a fork from the middle of a run resumes at once
   */
  queued?: boolean | undefined;
}

/** Returns the options of a fork after checking them. @throws {InvalidArgumentError} */
export function forkOptions(options: ForkOptions | undefined): ForkOptions {
  const given = optionsObject("fork", options, {
    known: [
      "from",
      "workflowId",
      "input",
      "version",
      "keepSignals",
      "queued",
      "callTimeout",
      "abortSignal",
    ],
  });
  const { from, workflowId, version, keepSignals, queued } = given;
  const isIndex = typeof from === "number" && Number.isSafeInteger(from) && from >= 0;
  if (from !== undefined && !isIndex && (typeof from !== "string" || from === "")) {
    throw new InvalidArgumentError({
      field: "fork.from",
      expected: "the key of an operation, such as step:charge#0, or a whole number from 0 on",
      found: describeValue(from),
    });
  }
  if (workflowId !== undefined) assertWellFormed(workflowId, "fork.workflowId");
  checkFlag("fork.keepSignals", keepSignals);
  checkFlag("fork.queued", queued);
  if (version !== undefined) checkVersion(version, "fork.version");
  return given;
}
