/**
 * Options for starting runs, and the run handle. They are the same on a cluster member and in an
 * external client.
 */

import { InvalidArgumentError } from "../../errors/index.ts";
import { assertWellFormed } from "../../model/base/names.ts";
import type { Duration } from "../../util/text/duration.ts";
import type {
  HistoryEvent,
  JsonObject,
  ReadOptions,
  RunDescription,
} from "../descriptions/description.ts";
import { checkAfterFailure, checkFlag, describeValue, oneOf, optionsObject } from "../options.ts";
import {
  checkVersion,
  type OutputOf,
  type QueriesOf,
  type SignalsOf,
  type UpdatesOf,
} from "../workflows/definition.ts";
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
  SignalArgs,
  Signals,
  Updates,
} from "../workflows/messages.ts";
import type { MetadataInput } from "../workflows/metadata.ts";
import type { StreamOptions, StreamPart } from "../workflows/streams.ts";
import type { UpdateRun } from "./run-handle.ts";
import type { BeginOptions } from "./start-request.ts";

/** Options for starting a run. */
export interface StartOptions extends BeginOptions {
  /**
   * Workflow id of the run. Starting the same id again returns the existing run, so the workflow
   * runs once, and a start with another input is refused. This holds by default until 7 days after
   * the run ends; the workflow's `retention` sets another time, or "forever".
   * @defaultValue a new UUID
   */
  workflowId?: string | undefined;
  /**
   * What to do when a run with this id has not ended: return that run, reject the call, or
   * terminate that run and start a new one. A start that passes "useExisting" itself, here or as
   * `ifClosed`, gets the existing run even if that has another input.
   * @defaultValue "useExisting"
   */
  ifRunning?: "useExisting" | "fail" | "terminateExisting" | undefined;
  /**
   * What to do when the last run with this id has ended: return that run, start a new one, or
   * reject the call. `startNewIfFailed` rejects it if that run has completed, and otherwise starts
   * a new one.
   * @defaultValue "useExisting"
   */
  ifClosed?: "useExisting" | "startNew" | "startNewIfFailed" | "fail" | undefined;
  /**
   * Version to start, if the workflow is passed by name.
   * @defaultValue the highest registered version
   */
  version?: number | undefined;
  /**
   * Time after which the run ends as `timedOut`, not counting its start delay; 0 for no limit.
   * @defaultValue the definition's
   */
  runTimeout?: Duration | undefined;
  /** Delay before the run starts executing. @defaultValue none */
  startDelay?: Duration | undefined;
  /**
   * Values that are stored with the run and shown by `describe`. `listRuns` can filter by
   * attributes that are strings, numbers, booleans, dates or lists of strings. If input,
   * attributes, memo and a signal's payload together exceed `payloadBytesMax` bytes, the start
   * fails with PayloadTooLargeError.
   */
  attributes?: JsonObject | undefined;
  /**
   * Other values that are stored with the run and shown by `describe`. They count towards the same
   * limit as `attributes`.
   */
  memo?: JsonObject | undefined;
  /**
   * Strings that the run and its steps read as `metadata`, and that the runs which it starts
   * inherit. At most 8 KiB. They win over inherited values and those of interceptors.
   */
  metadata?: MetadataInput | undefined;
}

/** A signal that is sent together with a start: its `name` and its `payload`, as in
 * `{ name: "add", payload: "tea" }`. */
export type StartSignal<S extends Signals> = {
  /** Deduplication id, as for `run.signal`. @defaultValue a new one for each start */
  signalId?: string | undefined;
} & (keyof S extends never
  ? { name: string; payload?: unknown }
  : {
      [K in NameIn<S>]: { name: K } & (PayloadArgs<PayloadOf<S[K]>> extends [payload?: null]
        ? { payload?: null }
        : { payload: PayloadOf<S[K]> });
    }[NameIn<S>]);

/** The signal-with-start option, typed for one workflow. */
export interface SignalOfStart<S extends Signals> {
  /**
   * A signal that is delivered atomically with the start. A new run gets it before any other
   * signal, and an existing run gets it too. With a signal, `ifClosed` defaults to "startNew". If
   * the `signalId` is already known, the start only returns the run that received that signal.
   */
  signal?: StartSignal<S> | undefined;
}

/**
 * Start options of `client.updateWithStart`. The workflow's `input` is one of them, and may be
 * omitted if it can be undefined.
 */
export type StartWithUpdate<Input> = Omit<StartOptions, "version" | "workflowId"> &
  CallOptions & {
    readonly workflowId: string;
    /**
     * Deduplication id of the update, as for `startUpdate`. A repeated call gets the first result
     * and starts no run. @defaultValue a new one for each call
     */
    readonly updateId?: string | undefined;
  } & ([Input] extends [void]
    ? { readonly input?: Input | undefined }
    : undefined extends Input
      ? { readonly input?: Input }
      : { readonly input: Input });

/** Limits of a call. Reaching them does not affect the run. */
export interface CallOptions {
  /**
   * Time that the call may wait for a leader and a commit. At most 5 minutes, the window in which
   * retried calls are deduplicated.
   * @defaultValue the runtime's `callTimeout`, 10 s
   */
  callTimeout?: Duration | undefined;
  /**
   * Aborts the wait. The call rejects with the signal's reason, wrapped in an Error if it is not
   * one. The request may still take effect.
   */
  abortSignal?: AbortSignal | undefined;
}

/** Limits of a wait. */
export interface WaitOptions {
  /** Maximum time to wait. @defaultValue none: until the run ends */
  timeout?: Duration | undefined;
  /**
   * Whether to follow the run when it continues as new. If false, the wait then rejects with
   * WorkflowContinuedError.
   * @defaultValue true, and false for a handle that names a run by its number
   */
  followContinueAsNew?: boolean | undefined;
  /** Aborts the wait. The call rejects with the signal's reason. */
  abortSignal?: AbortSignal | undefined;
}

/** Options for sending a signal. */
export interface SignalOptions {
  /**
   * Deduplication id of your choice. Signals with the same id are delivered once, as long as the
   * run that received the first is retained. A signal that was rejected because its run had ended
   * may be resent to the next run.
   * @defaultValue a new one for each call
   */
  signalId?: string | undefined;
}

/** Options of `startUpdate`. */
export interface StartUpdateOptions<Input = unknown> extends CallOptions {
  /** Input for the handler. */
  input?: Input | undefined;
  /**
   * Deduplication id of your choice. While a run is retained, it accepts only one update with the
   * same name and id. `getUpdate` finds the update by this id.
   * @defaultValue a new one for each call
   */
  updateId?: string | undefined;
}

/**
 * Arguments of `startUpdate` after the name. The input may be omitted if the handler takes none.
 */
export type StartUpdateArgs<Input extends readonly unknown[]> = Input extends readonly []
  ? [options?: StartUpdateOptions<undefined>]
  : undefined extends Input[0]
    ? [options?: StartUpdateOptions<Input[0]>]
    : [options: StartUpdateOptions<Input[0]> & { input: Input[0] }];

/** Options for describing a run or a queue. */
export interface DescribeOptions extends CallOptions, ReadOptions {}

/** Selects a part of a history. */
export interface HistoryOptions extends CallOptions, ReadOptions {
  /** Index of the first event. @defaultValue 0 */
  from?: number | undefined;
  /** If true, waits for further events until the run has ended. @defaultValue false */
  follow?: boolean | undefined;
}

/** Arguments of a start after the workflow. The input may be omitted if it can be undefined. */
export type StartArgs<I, O> = [I] extends [void]
  ? [input?: I | undefined, options?: O]
  : undefined extends I
    ? [input?: I, options?: O]
    : [input: I, options?: O];

/**
 * A handle on one run, from `startWorkflow` or `getRun`: wait for its result, send it messages,
 * inspect it or cancel it.
 *
 * Every call has a request id and is therefore safe to retry. The handle retries automatically
 * until `callTimeout`.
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
   * True if `startWorkflow` started this run; false if it found an existing one, and for handles
   * from `getRun`.
   */
  readonly started: boolean;
  /**
   * Waits until the run has ended, and returns its result.
   * @throws {WorkflowFailedError} if the workflow function threw; `cause` is its error.
   * @throws {WorkflowCancelledError} if the run ended after a `cancel`.
   * @throws {WorkflowTerminatedError} if the run was terminated.
   * @throws {WorkflowTimedOutError} if its `runTimeout` expired.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @throws {WaitTimeoutError} if `timeout` expires first; the run continues.
   *
   * @example
   * ```ts
   * const result = await run.waitForCompletion({ timeout: "1m" });
   * ```
   */
  waitForCompletion(options?: WaitOptions): Promise<Output>;
  /**
   * Sends a signal. Resolves when the signal is in the run's history, where it is buffered until
   * the workflow consumes it.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @throws {RunEndedError} if the run has ended.
   * @throws {HistoryLimitError} if its history is full.
   * @throws {ValidationError} if the payload does not match the signal's schema.
   *
   * @example
   * ```ts
   * await run.signal("approved", true);
   * ```
   */
  readonly signal: keyof S extends never
    ? (name: string, payload?: unknown, options?: SignalOptions) => Promise<void>
    : <K extends NameIn<S>>(
        name: K,
        ...args: SignalArgs<PayloadOf<S[K]>, SignalOptions>
      ) => Promise<void>;
  /**
   * Queries the run and returns the result of its handler (`ctx.onQuery`). The result reflects
   * everything that was acknowledged before the call. A query writes nothing, and also works on an
   * ended run while it is retained.
   * @throws {HandlerNotFoundError} if the run has no handler for this name.
   * @throws {ValidationError} if the input does not match the query's schema.
   * @throws {QueryFailedError} if the handler threw; `cause` is its error.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @throws {WorkflowNotRegisteredError} if no node has its workflow.
   *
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
   * Sends an update and returns the result of its handler (`ctx.onUpdate`). The update is recorded
   * in the history, so it is handled once even if nodes die. `callTimeout` limits only the time
   * until the run accepts it; the call then waits for the result as long as the run is open.
   * @throws {ValidationError} if the input does not match the update's schema.
   * @throws {UpdateRefusedError} if its validator threw; nothing was written.
   * @throws {UpdateFailedError} if its handler threw; the run continues.
   * @throws {HandlerNotFoundError} if the run has no handler for this name.
   * @throws {RunEndedError} if the run has ended, or ends before the handler returns.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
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
   * Sends an update and returns a handle on it as soon as the run has accepted it.
   * @throws the same errors as `run.update`, except those of the handler.
   *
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
   * Returns a handle on an update that was sent with this `updateId`, from any process.
   *
   * @example
   * ```ts
   * const receipt = await run.getUpdate("pay", "payment-7").result();
   * ```
   */
  getUpdate<K extends NameOf<U>>(name: K, updateId: string): UpdateRun<AnswerOfFn<FnNamed<U, K>>>;
  /**
   * Requests cancellation. The run's pending operations reject with CancelledError, and its
   * `finally` blocks run. Does nothing if cancellation was already requested or the run has ended.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * await run.cancel({ reason: "the customer changed their mind" });
   * ```
   */
  cancel(options?: { reason?: string | undefined } & CallOptions): Promise<void>;
  /**
   * Ends the run immediately. None of its code runs afterwards. Does nothing if the run has ended.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * await run.terminate({ reason: "started by mistake" });
   * ```
   */
  terminate(options?: { reason?: string | undefined } & CallOptions): Promise<void>;
  /**
   * Pauses the run until `resume` or `cancel`: no step starts and no timer fires. Steps in flight
   * finish, and their results are buffered, as are signals and updates. Does nothing if the run is
   * already paused or has ended.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * await run.pause({ reason: "the payment service is down" });
   * ```
   */
  pause(options?: { reason?: string | undefined } & CallOptions): Promise<void>;
  /**
   * Resumes a paused run. Steps that are waiting for a retry are retried immediately, with their
   * full number of attempts, and `runTimeout` is extended by the length of the pause. Does nothing
   * if the run is not paused.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * await run.resume();
   * ```
   */
  resume(options?: CallOptions): Promise<void>;
  /**
   * Immediately retries steps that are parked or waiting for a retry, including those that paused
   * the run (`whenExhausted`), and a graph's dead letters. They get fresh attempts, with the same
   * idempotency keys.
   *
   * - With `step`, a name or a key, only that step is retried. This is the only way to retry a step
   *   that `whenUnstorable` has parked, because such a step has had its effect.
   * - With `children`, only the dead letters that ask for this choice are retried. `"resume"` uses
   *   the results of their earlier children, and `"restart"` runs those again.
   * - If the run is blocked on this node, the call replays it from its history. After a
   *   WorkflowStuckError, only this call and `run.terminate` unblock it.
   *
   * The call does nothing for other runs, or for a run that `run.pause` has paused.
   *
   * @throws {InvalidArgumentError} for `children` if no dead letter asks for it, or together with
   * `step`.
   * @throws {StepNotParkedError} if `step` is neither parked nor waiting for a retry, if the run is
   * paused and has a parked step, or if there is nothing to retry but steps that have had their
   * effect.
   * @throws {ForkMismatchError} if the run is a blocked fork, and the replay blocks it again.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * const { waitingFor } = await run.describe();
   * if (waitingFor === "blocked") await run.retry();
   * ```
   */
  retry(
    options?: {
      step?: string | undefined;
      children?: "resume" | "restart" | undefined;
    } & CallOptions,
  ): Promise<void>;
  /**
   * Completes a parked step by hand, when you know that its effect has happened. The step returns
   * `value`, and in a saga its compensation gets it. `step` is its name, or its key if several have
   * that name.
   * @throws {StepNotParkedError} if the step is not parked, is a model call or a computed variable,
   * or if its run is blocked.
   * @throws {RunEndedError} if the run has ended.
   *
   * @example
   * ```ts
   * const { pendingOperations } = await run.describe();
   * for (const { key, parked } of pendingOperations)
   *   if (parked) await run.completeStep(key, { chargeId: "ch_1" });
   * ```
   */
  completeStep(step: string, value?: unknown, options?: CallOptions): Promise<void>;
  /**
   * Lets a parked step fail: the workflow function gets a StepFailedError with the step's last
   * error.
   * @throws {StepNotParkedError} if the step is not parked, or its run is blocked.
   * @throws {RunEndedError} if the run has ended.
   *
   * @example
   * ```ts
   * const { pendingOperations } = await run.describe();
   * for (const { key, parked } of pendingOperations) if (parked) await run.failStep(key);
   * ```
   */
  failStep(step: string, options?: CallOptions): Promise<void>;
  /**
   * Starts a new run that resumes from a point in this run's history, by default where it failed.
   * Use it to recover a failed run after you have fixed the cause. The new run has the same
   * workflow id unless `workflowId` is set.
   *
   * Operations that finished before that point are copied and do not run again. Without `from`,
   * neither does a later one that succeeded, but steps that a saga has undone do. Signals and
   * updates that were received after that point are forwarded.
   *
   * A result is matched to its call by the name and the order of the calls, so use `ctx.map` for a
   * batch. See docs/reference/forks.md.
   * @throws {WorkflowAlreadyStartedError} if the workflow id has a run that has not ended.
   * @throws {ForkRefusedError} if a child was open at that point, the fork is too large or would
   * repeat work, or it is unclear what was undone.
   * @throws {InvalidArgumentError} if the history has no such point.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @throws {WorkflowNotRegisteredError} if no node has this version of the workflow.
   *
   * @example
   * ```ts
   * const mended = await run.fork();
   * const charged = await run.fork({ from: "step:charge#0", version: 2 });
   * ```
   */
  fork(options?: ForkOptions): Promise<WorkflowRun<Output, S, Q, U>>;
  /**
   * Deletes an ended run with its history, streams and attributes, whatever its `retention`. A
   * handle without a `runNumber` deletes all runs of the workflow id, which is then free. With
   * `children`, its children, theirs and their `onFailure` runs are deleted too.
   * @throws {RunNotEndedError} if one of these runs is open, or an open fork needs it.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * await run.delete({ children: true });
   * ```
   */
  delete(options?: { children?: boolean | undefined } & CallOptions): Promise<void>;
  /**
   * Marks a failed run and its failed children as needing no attention. The run is kept, and can
   * still be forked. The call also settles the compensations that a run owes, however it has ended.
   * It does nothing for any other run, or one that is already dismissed.
   * @throws {RunNotEndedError} if the run is open.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * await run.dismiss({ reason: "the file is corrupt" });
   * ```
   */
  dismiss(options?: { reason?: string | undefined } & CallOptions): Promise<void>;
  /**
   * Describes the run: its status, its pending operations and its variables.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * const { status, pendingOperations } = await run.describe();
   * ```
   */
  describe(options?: DescribeOptions): Promise<RunDescription>;
  /**
   * Returns the events of the run's history, in order.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
   * @example
   * ```ts
   * for await (const { type, key } of run.history()) console.log(type, key);
   * ```
   */
  history(options?: HistoryOptions): AsyncIterable<HistoryEvent>;
  /**
   * Reads a stream that the run's steps write (`step.stream`), in order. Works on any node, before,
   * while and after the stream is written. Iteration ends when the run has ended and all parts are
   * read.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   *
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

/** Options of `fork`: where the new run resumes, and with which id, input and version. */
export interface ForkOptions extends CallOptions {
  /**
   * The first operation to run again: its key as `history()` shows it, or the index of the first
   * event that is not copied. 0 runs everything again.
   * @defaultValue the step whose failure ended the run, the cancellation if the run was cancelled,
   * or the end of the history if the function itself threw. If a saga has undone steps since, the
   * first of those
   */
  from?: string | number | undefined;
  /** Workflow id of the new run. @defaultValue that of this run */
  workflowId?: string | undefined;
  /**
   * Input of the new run. It must be consistent with the copied history.
   * @defaultValue that of this run
   */
  input?: unknown;
  /** Version of the workflow. @defaultValue that of this run */
  version?: number | undefined;
  /**
   * Whether the new run gets the signals and updates that were received after the fork point.
   * @defaultValue true
   */
  keepSignals?: boolean | undefined;
  /**
   * Whether the new run waits in the queue of its workflow, with the `queueKey` and `priority` of
   * this run, and counts against its limits. No effect on a workflow without a queue.
   *
   * @defaultValue false: a fork from the middle of a run resumes at once
   */
  queued?: boolean | undefined;
  /**
   * Whether the new run is cancelled from its start, so that it only cleans up and undoes its
   * sagas. For a run that was terminated, timed out or filled its history. The limit of a full
   * history must be raised first.
   * @defaultValue false
   */
  cancelled?: boolean | undefined;
  /**
   * `"resume"` forks the failed and terminated children too, and theirs, so that their completed
   * steps do not run again.
   * @defaultValue "restart", with a warning: such a child starts over
   */
  children?: "restart" | "resume" | undefined;
  /**
   * What to do if this run is a child whose parent may have made up for its failure, for example
   * with a refund: the parent has received its error, has failed, was cancelled or was forked. Pass
   * `"refuse"` when you fork many runs.
   * @defaultValue "fork", with a warning
   */
  handledChild?: "fork" | "refuse" | undefined;
  /**
   * What becomes of the steps that the run called and completed after its failure. `"keep"` suits
   * the later items of a batch, which must not run again. `"repeat"` suits error handling in
   * `catch` and `finally`. The option of a step or a scope wins. With it, `from` is the key of the
   * failure to repair.
   * @defaultValue "keep", with a warning when the fork uses such a result
   */
  afterFailure?: "keep" | "repeat" | undefined;
}

/** Validates and returns the options of a fork. @throws {InvalidArgumentError} */
export function forkOptions(options: ForkOptions | undefined): ForkOptions {
  const checked = optionsObject("fork", options, {
    known: [
      "from",
      "workflowId",
      "input",
      "version",
      "keepSignals",
      "queued",
      "cancelled",
      "children",
      "handledChild",
      "afterFailure",
      "callTimeout",
      "abortSignal",
    ],
  });
  const { from, workflowId, version, keepSignals, queued } = checked;
  const isIndex = typeof from === "number" && Number.isSafeInteger(from) && from >= 0;
  if (from !== undefined && !isIndex && (typeof from !== "string" || from === "")) {
    throw new InvalidArgumentError({
      field: "fork.from",
      expected: "the key of an operation, such as step:charge#0, or a whole number of at least 0",
      found: describeValue(from),
    });
  }
  if (workflowId !== undefined) assertWellFormed(workflowId, "fork.workflowId");
  checkFlag("fork.keepSignals", keepSignals);
  checkFlag("fork.queued", queued);
  checkFlag("fork.cancelled", checked.cancelled);
  if (checked.cancelled) {
    const others = {
      from,
      workflowId,
      input: checked.input,
      queued: queued || undefined,
      keepSignals: keepSignals && undefined,
    };
    for (const [name, value] of Object.entries(others)) {
      if (value === undefined) continue;
      const expected = "its default with `cancelled`, which cleans up at once where the run ended";
      throw new InvalidArgumentError({
        field: `fork.${name}`,
        expected,
        found: describeValue(value),
      });
    }
  }
  oneOf("fork.handledChild", checked.handledChild, ["fork", "refuse"]);
  oneOf("fork.children", checked.children, ["restart", "resume"]);
  if (
    checkAfterFailure("fork.afterFailure", checked.afterFailure) !== undefined &&
    typeof from === "number"
  ) {
    const expected = "omitted when from is an index, which decides what runs again";
    throw new InvalidArgumentError({
      field: "fork.afterFailure",
      expected,
      found: describeValue(checked.afterFailure),
    });
  }
  if (version !== undefined) checkVersion(version, "fork.version");
  return checked;
}
