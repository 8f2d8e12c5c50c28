/** WorkflowClient has the calls on runs. They are the same on a member and from outside. */
import type { BulkResult, ForEachRunOptions, RunAction } from "./bulk.ts";
import type {
  AnyWorkflow,
  InputOf,
  OutputOf,
  SignalsOf,
  UpdatesOf,
  WorkflowDefinition,
} from "./definition.ts";
import type { LookCounts, PageOptions, RunFilter, RunPage } from "./description.ts";
import type { AnswerOfFn, FnNamed, InputOfFn, NameOf } from "./messages.ts";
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
import type { CountOptions, RunCounts } from "./run-filter.ts";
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
/** The definition behind a definition or a name. */
export type Named<W> = W extends keyof WorkflowNames
  ? WorkflowNames[W]
  : W extends string
    ? WorkflowDefinition<unknown, unknown>
    : W;

/** The calls on runs. */
export interface WorkflowClient extends ScheduleCalls {
  /**
   * Starts a run, or finds an existing one with the same workflow id; `ifRunning` and `ifClosed`
   * decide which.
   *
   * @throws {InvalidArgumentError} for an unknown option or a value out of range.
   * @throws {ValidationError} when the input does not fit the definition's schema.
   * @throws {WorkflowNotRegisteredError} when no node has the workflow.
   * @throws {WorkflowAlreadyStartedError} when the run exists and `ifRunning` or `ifClosed` is
   * "fail".
   * @throws {WorkflowIdConflictError} when the id belongs to another workflow.
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for an input that cannot be
   * stored.
   * @throws {OutcomeUnknownError} when `callTimeout` is over and the start may have happened.
   * @throws {RunEndedError} or {HistoryLimitError} when the run that is found cannot take `signal`.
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
   * Starts a run and waits for its result. Takes the options of `startWorkflow`, and throws what
   * that and `waitForCompletion` throw.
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
   * Sends an update to the run with this workflow id, and starts it first if there is none or it has
   * ended; returns the answer. However many call at once, one run is started.
   *
   * @throws what `startWorkflow` and `run.update` throw.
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
   * Returns the handle on a run, without asking for it. The methods of the handle reject with
   * WorkflowNotFoundError when the run does not exist.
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
   * Lists runs, the newest first. Shows everything that was acknowledged before the call. Runs that
   * start meanwhile do not move others to another page.
   *
   * @throws {InvalidArgumentError} for an unknown key, a value out of range, or a cursor of another
   * filter.
   * @example
   * ```ts
   * const { runs, nextCursor } = await runtime.listRuns({ status: "running" }, { limit: 20 });
   * console.table(runs);
   * ```
   */
  listRuns(filter?: RunFilter, page?: PageOptions): Promise<RunPage>;
  /**
   * Counts runs. With `by` it counts them apart: by status, by workflow, or by the values of an
   * attribute, where runs without it are left out and a run counts for each string of a list.
   *
   * @throws {InvalidArgumentError} for an unknown key or a value out of range.
   * @throws {NoQuorumError} when it takes longer than the runtime's `callTimeout`.
   * @example
   * ```ts
   * const open = await runtime.countRuns({ status: "running" });
   * const byStage = await runtime.countRuns({}, { by: { attribute: "stage" } });
   * console.log(open, byStage); // 12 { packed: 9, sent: 3 }
   * ```
   */
  countRuns(filter?: RunFilter): Promise<number>;
  countRuns(filter: RunFilter | undefined, options: CountOptions): Promise<RunCounts>;
  /**
   * Does something to each run that a filter finds, to 32 of them at a time: cancel, terminate, pause,
   * resume, retry, signal, fork. A run for which it fails does not keep the others from it. Runs that
   * start meanwhile are not taken. To call it again is harmless: what is done is done.
   *
   * @throws {InvalidArgumentError} for an unknown key or a value out of range; nothing has been done.
   * @throws what `listRuns` throws when the next runs cannot be found; `onProgress` has told what is done.
   * @example
   * ```ts
   * const { done, failures } = await runtime.forEachRun(
   *   { workflowName: "order", status: "failed" },
   *   (run) => run.fork({ version: 2 }),
   * );
   * console.log(`${done} orders go on`);
   * for (const { workflowId, error } of failures) console.error(workflowId, error);
   * ```
   */
  forEachRun(
    filter: RunFilter,
    action: RunAction,
    options?: ForEachRunOptions,
  ): Promise<BulkResult>;
  /**
   * Counts the runs that somebody should look at, which `listRuns({ needsLook: true })` lists, by the
   * reason. It costs next to nothing, however many runs there are.
   *
   * @example
   * ```ts
   * const { all, failed } = await runtime.countNeedsLook();
   * if (all > 0) console.log(`${all} runs need a look, ${failed} of them have failed`);
   * ```
   */
  countNeedsLook(): Promise<LookCounts>;
  /**
   * Returns the handle on a queue of runs (`defineQueue`, `queue` of a workflow), to pause it, to change its
   * limits, and to see how many runs wait.
   *
   * @throws {InvalidArgumentError} when `name` is no name.
   * @example
   * ```ts
   * const { waiting, running } = await runtime.getQueue("mail").describe();
   * ```
   */
  getQueue(name: string): WorkflowQueue;
  /**
   * Gives a promise of a run its value. `promiseId` is the `id` that `ctx.promise` has given. The
   * first settlement counts.
   *
   * @throws {PromiseSettledError} when the promise is settled already, or its time is over.
   * @throws {RunEndedError} when the run has ended.
   * @throws {PromiseNotFoundError} when no run that is kept has made this promise.
   * @throws {InvalidArgumentError} when `promiseId` is none, or only a part of one.
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for a value that cannot be stored.
   * @example
   * ```ts
   * await runtime.resolvePromise("rwp_…", true);
   * ```
   */
  resolvePromise(promiseId: string, value?: unknown, options?: CallOptions): Promise<void>;
  /**
   * Rejects a promise of a run: awaiting its `value` throws this error there. Throws what
   * `resolvePromise` throws.
   *
   * @example
   * ```ts
   * await runtime.rejectPromise("rwp_…", new Error("the budget is spent"));
   * ```
   */
  rejectPromise(promiseId: string, error: Error, options?: CallOptions): Promise<void>;
  /**
   * Sends a command to every node of the cluster, and waits for what each has made of it. Nodes carry
   * commands out one after the other, all in the same order. What a handler throws is the outcome of
   * its node; so is a `CommandTimeoutError` for a node that is down, and a `CommandNotHandledError`
   * for one without a handler (`runtime.registerCommandHandler`).
   *
   * @throws {InvalidArgumentError} for an unknown option or a value out of range.
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for `params`, or for all results
   * together.
   * @throws {NoQuorumError} or {OutcomeUnknownError} when the command was not taken within
   * `callTimeout`.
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
