/**
 * WorkflowClient: the calls that start and manage runs. They are the same on a cluster member and
 * in an external client.
 */

import type {
  LookCounts,
  PageOptions,
  ReadOptions,
  RunFilter,
  RunPage,
} from "../descriptions/description.ts";
import type { CountOptions, RunCounts } from "../descriptions/run-filter.ts";
import type {
  AnyWorkflow,
  InputOf,
  OutputOf,
  SignalsOf,
  UpdatesOf,
  WorkflowDefinition,
} from "../workflows/definition.ts";
import type { AnswerOfFn, FnNamed, InputOfFn, NameOf } from "../workflows/messages.ts";
import type { BulkResult, ForEachRunOptions, RunAction } from "./bulk.ts";
import type { BulkStart } from "./bulk-start.ts";
import type { CommandBroadcast, CommandOutcome } from "./node-commands.ts";
import type { WorkflowQueue } from "./queue-handle.ts";
import type {
  CallOptions,
  RunOf,
  SignalOfStart,
  StartArgs,
  StartOptions,
  StartWithUpdate,
  WorkflowRun,
} from "./run.ts";
import type { ScheduleCalls } from "./schedule.ts";

/**
 * Workflows that can be started by name. Optional:
 * `declare module "raftwork" { interface WorkflowNames { greet: typeof greet } }` gives such starts
 * their types.
 */
// biome-ignore lint/suspicious/noEmptyInterface: users augment it.
export interface WorkflowNames {}
/** Names of workflows that can be started. */
export type KnownName = keyof WorkflowNames extends never
  ? string
  : Extract<keyof WorkflowNames, string>;
/** Resolves a workflow name to its definition type. A definition stays as it is. */
export type Named<W> = W extends keyof WorkflowNames
  ? WorkflowNames[W]
  : W extends string
    ? WorkflowDefinition<unknown, unknown>
    : W;

/** Starts, finds and manages runs. */
export interface WorkflowClient extends ScheduleCalls {
  /**
   * Starts a run, and returns a handle on it once the start is stored. `workflow` is a definition,
   * or the name of a workflow. If a run with this `workflowId` exists, the call returns that one
   * instead, unless `ifRunning` or `ifClosed` says otherwise.
   * @throws {WorkflowNotRegisteredError} if no node has the workflow.
   * @throws {ValidationError} if the input does not match its schema.
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for an input that cannot be
   * stored.
   * @throws {WorkflowAlreadyStartedError} if the id has a run, and `ifRunning` or `ifClosed`
   * forbids a new one.
   * @throws {WorkflowIdConflictError} if the id belongs to a run of another workflow.
   * @throws {WorkflowInputConflictError} if the id was started with another input.
   * @throws {OutcomeUnknownError} if the start was not confirmed in time. Repeat it with the same
   * `workflowId`.
   *
   * @example
   * ```ts
   * const run = await runtime.startWorkflow(processOrder, order, { workflowId: order.id });
   * console.log(run.started); // false if this order has a run already
   * ```
   */
  startWorkflow<W extends AnyWorkflow | KnownName>(
    workflow: W,
    ...args: StartArgs<
      InputOf<Named<W>>,
      StartOptions & CallOptions & SignalOfStart<SignalsOf<Named<W>>>
    >
  ): Promise<RunOf<Named<W>>>;
  /**
   * Starts a run and waits for its result. `workflow` is a definition, or the name of a workflow.
   * @throws {WorkflowFailedError} if the workflow function threw; `cause` is its error.
   * @throws the other errors of `client.startWorkflow` and `run.waitForCompletion`.
   *
   * @example
   * ```ts
   * const receipt = await runtime.runWorkflow(processOrder, order, { workflowId: order.id });
   * ```
   */
  runWorkflow<W extends AnyWorkflow | KnownName>(
    workflow: W,
    ...args: StartArgs<
      InputOf<Named<W>>,
      StartOptions & CallOptions & SignalOfStart<SignalsOf<Named<W>>>
    >
  ): Promise<OutputOf<Named<W>>>;
  /**
   * Sends an update to the run with this workflow id and returns the handler's result. Starts a run
   * first if there is none or it has ended. Concurrent calls start only one run. An `updateId` in
   * `start` makes the call idempotent.
   * @throws the same errors as `client.startWorkflow` and `run.update`.
   *
   * @example
   * ```ts
   * const seats = defineWorkflow(
   *   { name: "seats", version: 1, updates: { book: update<(guest: string) => number>() } },
   *   async (ctx) => {
   *     ctx.onUpdate("book", { handle: (_scoped, guest) => guest.length });
   *     await ctx.sleep("1d");
   *   },
   * );
   * const seat = await runtime.updateWithStart(seats, { workflowId: "LH-400" }, "book", "Ada");
   * ```
   */
  updateWithStart<W extends AnyWorkflow, K extends NameOf<UpdatesOf<W>>>(
    workflow: W,
    start: StartWithUpdate<InputOf<W>>,
    name: K,
    ...input: InputOfFn<FnNamed<UpdatesOf<W>, K>>
  ): Promise<AnswerOfFn<FnNamed<UpdatesOf<W>, K>>>;
  /**
   * Returns a handle on a run without checking that it exists. If it does not, the handle's methods
   * reject with WorkflowNotFoundError. With a definition, the handle knows the types of the result
   * and of the messages. Without `runNumber`, it stands for the newest run of the id.
   *
   * @example
   * ```ts
   * const run = runtime.getRun(processOrder, "o-7");
   * console.log(await run.waitForCompletion());
   * ```
   */
  getRun(workflowId: string, options?: { runNumber?: number | undefined }): WorkflowRun;
  getRun<W extends AnyWorkflow>(
    definition: W,
    workflowId: string,
    options?: { runNumber?: number | undefined },
  ): RunOf<W>;
  /**
   * Lists runs, the newest first. Runs that start while you page through the list do not move
   * others to another page.
   * @throws {InvalidArgumentError} for an unknown key, a value out of range, or a cursor of another
   * filter.
   * @throws {ReadTimeoutError} if it reads runs for longer than `callTimeout`.
   *
   * @example
   * ```ts
   * const { runs, nextCursor } = await runtime.listRuns({ status: "running" }, { limit: 20 });
   * console.table(runs);
   * ```
   */
  listRuns(filter?: RunFilter, page?: PageOptions & CallOptions): Promise<RunPage>;
  /**
   * Counts runs. With `by`, groups them by status, workflow or attribute value. When grouping by an
   * attribute, runs without it are omitted, and a run with a list counts once for each string.
   * @throws {InvalidArgumentError} for an unknown key or a value out of range.
   * @throws {ReadTimeoutError} if it reads runs for longer than `callTimeout`.
   *
   * @example
   * ```ts
   * const open = await runtime.countRuns({ status: "running" });
   * const byStage = await runtime.countRuns({}, { by: { attribute: "stage" } });
   * console.log(open, byStage); // 12 { packed: 9, sent: 3 }
   * ```
   */
  countRuns(
    filter?: RunFilter,
    options?: ReadOptions & CallOptions & { by?: undefined },
  ): Promise<number>;
  countRuns(
    filter: RunFilter | undefined,
    options: CountOptions & ReadOptions & CallOptions,
  ): Promise<RunCounts>;
  /**
   * Applies an action, such as cancel, terminate, pause, resume, retry, signal or fork, to each run
   * that matches a filter, by default to 32 at a time. A failure for one run does not stop the
   * others. Runs that start during the call are not included. Repeating the call is safe: finished
   * work stays done.
   * @throws {InvalidArgumentError} for an unknown key or a value out of range, before any action.
   * @throws the errors of `client.listRuns` if the next page cannot be read; `onProgress` has
   * reported the progress so far.
   *
   * @example
   * ```ts
   * const { done, failures } = await runtime.forEachRun(
   *   { workflowName: "order", status: "failed" },
   *   (run) => run.fork({ version: 2, handledChild: "refuse" }),
   * );
   * console.log(`${done} orders were forked`);
   * for (const { workflowId, error } of failures) console.error(workflowId, error);
   * ```
   */
  forEachRun(
    filter: RunFilter,
    action: RunAction,
    options?: ForEachRunOptions,
  ): Promise<BulkResult>;
  /**
   * Counts the runs that need attention, by reason. `listRuns({ needsLook: true })` lists them. The
   * call is cheap however many runs there are.
   *
   * @example
   * ```ts
   * const { all, failed } = await runtime.countNeedsLook();
   * if (all > 0) console.log(`${all} runs need attention, ${failed} of them have failed`);
   * ```
   */
  countNeedsLook(options?: ReadOptions): Promise<LookCounts>;
  /**
   * Returns a handle on a queue of runs (`defineQueue`, `queue` of a workflow), to pause it, change
   * its limits, or see how many runs are waiting.
   * @throws {InvalidArgumentError} if `name` is not a valid name.
   *
   * @example
   * ```ts
   * const { waiting, running } = await runtime.getQueue("mail").describe();
   * ```
   */
  getQueue(name: string): WorkflowQueue;
  /**
   * Resolves a durable promise of a run. `promiseId` is the `id` from `ctx.promise`. The first
   * settlement wins.
   * @throws {PromiseSettledError} if the promise is already settled or has timed out.
   * @throws {RunEndedError} if the run has ended.
   * @throws {PromiseNotFoundError} if no retained run created this promise.
   * @throws {PromiseNotReadyError} if the promise has a schema that its run cannot apply yet. Try
   * again later.
   * @throws {InvalidArgumentError} if `promiseId` is malformed or truncated.
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for a value that cannot be stored.
   *
   * @example
   * ```ts
   * await runtime.resolvePromise("rwp_…", true);
   * ```
   */
  resolvePromise(promiseId: string, value?: unknown, options?: CallOptions): Promise<void>;
  /**
   * Rejects a durable promise of a run, so that awaiting its `value` throws this error.
   * @throws the same errors as `client.resolvePromise`.
   *
   * @example
   * ```ts
   * await runtime.rejectPromise("rwp_…", new Error("the budget is spent"));
   * ```
   */
  rejectPromise(promiseId: string, error: Error, options?: CallOptions): Promise<void>;
  /**
   * Sends a command to every node of the cluster and waits for each node's outcome. Nodes execute
   * commands one at a time, all in the same order. A node's outcome is an error if its handler
   * (`runtime.registerCommandHandler`) throws, if it is down (`CommandTimeoutError`), or if it has
   * no handler (`CommandNotHandledError`).
   * @throws {InvalidArgumentError} for an unknown option or a value out of range.
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for `params`, or for all results
   * together.
   * @throws {NoQuorumError} or {OutcomeUnknownError} if the command was not accepted within
   * `callTimeout`.
   *
   * @example
   * ```ts
   * const outcomes = await runtime.broadcastCommand({ command: "reload-prices", timeout: "5s" });
   * for (const { nodeId, error } of outcomes) if (error) console.error(nodeId, error.message);
   * ```
   */
  broadcastCommand<Result = unknown>(
    broadcast: CommandBroadcast,
  ): Promise<CommandOutcome<Result>[]>;
}

/**
 * A {@link WorkflowClient} with `startWorkflows`. Every runtime and client is one; a fake in your
 * tests need not be.
 */
export interface BulkClient extends WorkflowClient {
  /**
   * Starts many runs of one workflow, which is given as a definition or by its name. Resolves like
   * `Promise.allSettled`, in the order of `starts`, so a start that is refused does not affect the
   * others. Do not change the items before the call has resolved.
   *
   * At most 500 starts are in flight at a time, and `callTimeout` applies to each from when it is
   * sent. After an abort, or once the cluster does not answer, the remaining ones are rejected
   * without being sent. In a step, `abortSignal` defaults to the step's. If that signal stops the
   * call, the call rejects with its reason.
   * @throws {InvalidArgumentError} if `starts` is no array or `options` is invalid.
   *
   * @example
   * ```ts
   * const starts = [{ input: order, workflowId: order.id }];
   * const results = await runtime.startWorkflows(processOrder, starts);
   * for (const result of results) if (result.status === "rejected") console.error(result.reason);
   * ```
   */
  startWorkflows<W extends AnyWorkflow | KnownName>(
    workflow: W,
    starts: readonly BulkStart<
      InputOf<Named<W>>,
      StartOptions & SignalOfStart<SignalsOf<Named<W>>>
    >[],
    options?: CallOptions,
  ): Promise<PromiseSettledResult<RunOf<Named<W>>>[]>;
}
