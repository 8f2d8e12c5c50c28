/**
 * The context passed to a workflow function. Its calls are durable.
 *
 * This file has types only; workflow/ implements them. Every optional member is `?: T | undefined`,
 * and undefined means "not set".
 */

import type { RetryPolicy } from "../../model/failures/retry-policy.ts";
import type { Logger } from "../../util/base/logger.ts";
import type { Duration } from "../../util/text/duration.ts";
import type { WorkflowClient } from "../clients/client.ts";
import type { AttributeCalls } from "../descriptions/attributes.ts";
import type { Metadata } from "../descriptions/description.ts";
import type { RunCalls } from "./other-runs.ts";
import type { PromiseCalls } from "./promise.ts";
import type { Queue } from "./queue.ts";
import type { SagaCalls } from "./saga.ts";
import type { StreamWriter } from "./streams.ts";

/** Options of a step: how it is retried, how long it may take, and where it runs. */
export interface StepOptions {
  /**
   * Retry policy for failed attempts.
   * @defaultValue 10 attempts, with a delay that starts at 200 ms and doubles up to 30 s
   */
  retry?: RetryPolicy | undefined;
  /**
   * Time limit for one attempt. When it expires, the attempt is aborted, counts as failed and is
   * retried.
   * @defaultValue none
   */
  timeout?: Duration | undefined;
  /**
   * Time limit for the whole step, counted from its call and including retry delays. When it
   * expires, the running attempt is aborted and the step is not retried.
   * @defaultValue none
   */
  totalTimeout?: Duration | undefined;
  /**
   * Maximum time between two calls of `heartbeat`. When it expires, the attempt is aborted, counts
   * as failed and is retried.
   * @defaultValue none
   */
  heartbeatTimeout?: Duration | undefined;
  /**
   * `atMostOnce` never calls the function a second time: if its process dies during the call, the
   * step fails with StepInterruptedError. It costs one more commit and cannot be combined with
   * `retry`.
   * @defaultValue "atLeastOnce"
   */
  semantics?: "atLeastOnce" | "atMostOnce" | undefined;
  /**
   * What the step does when it is cancelled, besides firing its abort signal. With `try`, it
   * rejects at once, and the result of a running attempt is discarded. With `wait`, it waits for
   * that attempt, until its `timeout` or for 30 s, and resolves if the attempt succeeds. A step
   * with `compensate` is always waited for, and its signal fires early only with `try`.
   * @defaultValue "wait" in a saga, otherwise "try"
   */
  cancellation?: "try" | "wait" | undefined;
  /**
   * The node that runs the step. `any` uses the leader until it is busy, and then all nodes.
   * `leader` uses only the leader. `auto` keeps steps that wait on the leader, and spreads those
   * that compute. `others` prefers a follower, for CPU-bound work. `{ label }` waits for a node
   * with that label.
   * @defaultValue "any"
   */
  runOn?: "any" | "auto" | "leader" | "others" | { readonly label: string } | undefined;
  /**
   * Cluster-wide limits, created with `defineQueue`. The step waits until every queue has capacity.
   * @defaultValue none
   */
  queue?: Queue | readonly Queue[] | undefined;
  /**
   * Groups the steps of a queue, such as those of one customer: `perKey` limits each group, and the
   * groups take turns. Needs `queue`. The `queueKey` of the run does not apply to its steps.
   * @defaultValue none: `perKey` does not limit the step
   */
  queueKey?: string | undefined;
  /**
   * Among steps that wait for the same capacity, the one with the highest priority starts first.
   * @defaultValue 0
   */
  priority?: number | undefined;
  /**
   * What a fork does with this step if the failed run called it after its failure: `"repeat"` runs
   * it again, as error handling in `catch` or `finally` needs; `"keep"` keeps its result. The value
   * that the failed run passed counts, and wins over the option of `fork`.
   * @defaultValue that of the innermost scope that has one, otherwise that of the fork
   */
  afterFailure?: "keep" | "repeat" | undefined;
}

/** Orders attempts, so that an external system can reject the older of two. */
export interface FencingToken {
  /** Number of the Raft group, which is the same for all steps of a cluster. */
  readonly group: number;
  /** Term of the leader that started the attempt. */
  readonly term: number;
  /** Number of the attempt, from 1. */
  readonly attempt: number;
  /** The token as a string. These strings sort in the order of `compareTo`. */
  readonly sortable: string;
  /**
   * Returns a negative number if this token is older than `other`, a positive one if it is newer,
   * and 0 if they are equal.
   * @throws {InvalidArgumentError} for a token of another group.
   *
   * @example
   * ```ts
   * import type { FencingToken } from "raftwork";
   *
   * const isOutdated = (token: FencingToken, newest: FencingToken) => token.compareTo(newest) < 0;
   * ```
   */
  compareTo(other: FencingToken): number;
}

/** The context passed to a step function. */
export interface StepContext {
  /** Name of the step. */
  readonly name: string;
  readonly workflowId: string;
  /** Number of the run among all runs of this workflow id, from 1. */
  readonly runNumber: number;
  readonly workflowName: string;
  /** The run's metadata. Runs that `client` starts inherit it. */
  readonly metadata: Metadata;
  /** Number of the attempt, from 1. Interrupted attempts count. */
  readonly attempt: number;
  /** Id of the node on which this attempt runs. The next one may run on another node. */
  readonly nodeId: string;
  /**
   * Unique key of this step, the same for every attempt: 46 characters, `rw-` and base64url. Pass
   * it to systems that support idempotency keys.
   */
  readonly idempotencyKey: string;
  /** Token that increases with every attempt and every leader. */
  readonly fencingToken: FencingToken;
  /**
   * Aborted when the attempt's result is no longer needed. `reason.code` is ERR_STEP_TIMEOUT,
   * ERR_HEARTBEAT_TIMEOUT, ERR_CANCELLED, ERR_RUN_CLOSED, ERR_NOT_LEADER (the leader that started
   * the attempt has lost leadership or abandoned it) or ERR_RUNTIME_CLOSED (shutdown). A
   * cancellation lets a step with `compensate` finish.
   */
  readonly abortSignal: AbortSignal;
  /** Logger that adds workflow id, run number, operation key and attempt to every line. */
  readonly logger: Logger;
  /**
   * The runtime's client calls, to query or update other runs or to wait for a run that is not a
   * child. A step may be retried, so give an id to everything that it starts or sends, to
   * deduplicate it. For `startWorkflows`, write `client as BulkClient`.
   *
   * @example
   * ```ts
   * await ctx.step("notify", ({ client, idempotencyKey }) =>
   *   client.getRun("warehouse").signal("parcel", { weight: 3 }, { signalId: idempotencyKey }),
   * );
   * ```
   */
  readonly client: WorkflowClient;
  /** Details of the last heartbeat of earlier attempts; undefined if there was none. */
  readonly lastHeartbeat: unknown;
  /**
   * Reports that the attempt is alive, with optional progress details. Call it as often as you
   * like: with `heartbeatTimeout` it is written to the log at most twice per timeout.
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for details that cannot be stored.
   *
   * @example
   * ```ts
   * await ctx.step(
   *   "import",
   *   async ({ heartbeat, lastHeartbeat }) => {
   *     for (let page = Number(lastHeartbeat ?? 0); page < 100; page += 1) heartbeat(page);
   *   },
   *   { heartbeatTimeout: "30s" },
   * );
   * ```
   */
  readonly heartbeat: (details?: unknown) => void;
  /**
   * Opens a stream of the run, to which the step writes while it runs: tokens of a model, log
   * lines, progress. `run.stream(name)` reads it on any node, at any time. Several steps may write
   * to one stream.
   * @throws {InvalidArgumentError} if the name is empty or longer than 256 bytes.
   *
   * @example
   * ```ts
   * await ctx.step("import", async ({ stream }) => {
   *   const progress = stream<number>("progress");
   *   for (let page = 1; page <= 100; page += 1) await progress.write(page);
   * });
   * ```
   */
  readonly stream: <T = unknown>(name: string) => StreamWriter<T>;
}

/**
 * A step function. It runs on any one node, and its result is stored as a checkpoint. It may read
 * the workflow's variables, but must not assign them or leave local files for other steps.
 *
 * The workflow gets a copy of the result: plain data, which may contain Date, Map, Set, BigInt,
 * URL, RegExp, Buffer, ArrayBuffer, typed arrays (except Float16Array) and built-in errors.
 * Non-enumerable fields are omitted, as with JSON and structuredClone. An instance of another class
 * becomes a plain object if it has only fields. If it has methods, it is rejected unless
 * `registerType` has registered its class.
 */
export type StepFn<T> = (step: StepContext) => T | Promise<T>;

/** A named value of a run. Every assignment is a checkpoint. */
export interface ReplicatedVar<T> {
  /**
   * The value assigned last, even if that assignment is not committed yet, as a private copy.
   * Change it with `set`, `update` or `append`.
   *
   * Plain data is frozen. A value that contains a Map, a Set, a Date or bytes cannot be frozen, but
   * changing one of those does not change the variable or another read.
   */
  readonly value: T;
  /**
   * Assigns a value. Resolves when the assignment is committed.
   *
   * @example
   * ```ts
   * const status = await ctx.replicatedVar("status", "new");
   * await status.set("paid");
   * ```
   */
  set(value: T): Promise<void>;
  /**
   * Assigns the result of `next`. `next` gets a mutable copy of the last assigned value, even if
   * that assignment was not awaited. Resolves with the new value when the assignment is committed.
   *
   * @example
   * ```ts
   * const count = await ctx.replicatedVar("count", 0);
   * await count.update((current) => current + 1);
   * ```
   */
  update(next: (current: T) => T): Promise<T>;
  /**
   * Adds items to the end of a variable that holds an array. Only the items are stored, so the cost
   * does not grow with the list. Resolves when they are committed.
   *
   * @throws {InvalidArgumentError} if the value is not an array.
   * @example
   * ```ts
   * const notes = await ctx.replicatedVar<string[]>("notes", []);
   * await notes.append("packed", "shipped");
   * ```
   */
  append<Item>(this: { readonly value: readonly Item[] }, ...items: NoInfer<Item>[]): Promise<void>;
}

/** Options of a scope. */
export interface ScopeOptions {
  /** Time after which the scope is cancelled. @defaultValue none */
  timeout?: Duration | undefined;
  /**
   * If true, cancelling the run or an outer scope does not cancel this scope. @defaultValue false
   */
  shield?: boolean | undefined;
  /**
   * Cancels the scope when aborted. The workflow function must abort it itself: a signal that
   * aborts on its own, such as `AbortSignal.timeout()`, cannot be replayed and blocks the run.
   * @defaultValue none
   */
  abortSignal?: AbortSignal | undefined;
  /**
   * The {@link StepOptions.afterFailure} of the steps, children and calls to other runs in the
   * scope.
   * @defaultValue that of the outer scope
   */
  afterFailure?: "keep" | "repeat" | undefined;
}

/** Size of a run's history. */
export interface RunHistory {
  /** Number of events that the function has consumed. */
  readonly length: number;
  /** Size of these events in bytes. */
  readonly bytes: number;
  /**
   * True once the history has reached half of a limit. The limits are those of the node that
   * started the run.
   */
  readonly continueAsNewSuggested: boolean;
}

/**
 * The `ctx` of a workflow function: steps, variables, timers, children and the other durable calls
 * that do not depend on its definition.
 *
 * Use this type for helper functions. Its methods can be destructured, but `{ ...ctx }` does not
 * copy them.
 */
export interface WorkflowContext extends LaterContext, SagaCalls {
  readonly workflowId: string;
  /** Id of the run: 32 hexadecimal digits, unique. */
  readonly runId: string;
  /** Number of the run among all runs of this workflow id, from 1. */
  readonly runNumber: number;
  readonly workflowName: string;
  readonly workflowVersion: number;
  /** The metadata that the run was started with, or inherited. Runs that it starts inherit it. */
  readonly metadata: Metadata;
  /** The size of the history, by which a long-lived run decides when to continue as new. */
  readonly history: RunHistory;
  /**
   * Time for which a schedule started the run, in ms since 1970, even if the start was late; null
   * for a run without a schedule.
   */
  readonly scheduledTime: number | null;
  /** Aborted when the run or this scope is cancelled; `reason` is the CancelledError. */
  readonly abortSignal: AbortSignal;
  /**
   * Logger that writes only while this node is the leader and the run is not replaying, so replays
   * and other nodes do not repeat lines.
   */
  readonly logger: Logger;
  /**
   * Calls `fn` once, on the leader and not during replay: for callbacks, spans and counters that
   * replays and other nodes must not repeat. Returns nothing, so the workflow cannot branch on it.
   * Errors that `fn` throws are logged. After a crash, `fn` may be called twice or not at all.
   *
   * @example
   * ```ts
   * ctx.whenLive(() => console.count("orders begun"));
   * ```
   */
  whenLive(fn: () => void): void;
  /**
   * Returns true if no signal or update handler is running, apart from the calling one. A run waits
   * for its handlers after its function has returned; wait for them earlier if the function needs
   * their results.
   *
   * @example
   * ```ts
   * await ctx.condition(ctx.allHandlersFinished);
   * ```
   */
  readonly allHandlersFinished: () => boolean;
  /**
   * Returns the run's time in ms since 1970. Use it in place of `Date.now()`. It is the time of the
   * last event that the run has seen, so it is the same on every node and in every replay.
   *
   * @example
   * ```ts
   * const isLate = ctx.now() > Date.UTC(2030, 0, 1);
   * ```
   */
  now(): number;
  /**
   * Returns a random number in [0, 1), the same on every node.
   *
   * @example
   * ```ts
   * const isWinner = ctx.random() < 0.01;
   * ```
   */
  random(): number;
  /**
   * Returns a random UUID (version 4), the same on every node.
   *
   * @example
   * ```ts
   * const parcelId = ctx.uuid();
   * ```
   */
  uuid(): string;
  /**
   * If you pass a function, the initial value is computed like a step, on one node only.
   * @throws {StepFailedError} if the attempts of `compute` are exhausted.
   *
   * @example
   * ```ts
   * const price = await ctx.replicatedVar("price", () => order.cents);
   * ```
   */
  replicatedVar<T>(
    name: string,
    compute: StepFn<T>,
    options?: StepOptions,
  ): Promise<ReplicatedVar<T>>;
  /**
   * Creates a variable of the run. Its value is stored with every assignment, so it survives
   * restarts and is the same on every node. `run.describe` and the dashboard show it.
   * @throws {VariableExistsError} if the scope already has a variable with this name.
   *
   * @example
   * ```ts
   * const status = await ctx.replicatedVar("status", "new");
   * await status.set("paid");
   * ```
   */
  replicatedVar<T>(
    name: string,
    initial: T extends (...args: never[]) => unknown ? never : T,
  ): Promise<ReplicatedVar<T>>;
  /**
   * Runs `fn` on one node of the cluster and stores its result. A replay returns the stored result
   * without calling `fn` again. If `fn` throws, or its process dies before the result is stored, it
   * is called again, so pass its `idempotencyKey` to services that take one.
   * @throws {StepFailedError} if its attempts are exhausted; `cause` is the last error.
   * @throws {StepInterruptedError} if the step is `atMostOnce` and the process that ran it died.
   * @throws {CancelledError} if the run or the scope is cancelled.
   *
   * @example
   * ```ts
   * const charge = await ctx.step(
   *   "charge",
   *   ({ idempotencyKey }) => payments.charge(order, { idempotencyKey }),
   *   { timeout: "10s" },
   * );
   * ```
   */
  step<T>(name: string, fn: StepFn<T>, options?: StepOptions): Promise<T>;
  /**
   * Waits for a duration. The timer survives restarts and never fires early.
   *
   * @example
   * ```ts
   * await ctx.sleep("2h");
   * ```
   */
  sleep(duration: Duration): Promise<void>;
  /**
   * Waits until a point in time, given as a Date or in ms since 1970. The timer survives restarts.
   *
   * @example
   * ```ts
   * await ctx.sleepUntil(new Date("2030-01-01T09:00:00Z"));
   * ```
   */
  sleepUntil(time: Date | number): Promise<void>;
  /**
   * Waits until `predicate` returns true. The predicate is called again whenever the run has made
   * progress. It may only read the variables of the workflow function, and must have no side
   * effects. With a timeout, the call resolves with false if the timeout expires first.
   *
   * `name` tells an operator what the run waits for. It has 1 to 256 bytes without control
   * characters. It is not in the history, so you can add, change or remove it while runs wait.
   *
   * @throws {InvalidArgumentError} for an invalid name or timeout.
   * @example
   * ```ts
   * let approvals = 0;
   * ctx.onSignal("approve", () => {
   *   approvals += 1;
   * });
   * const isApproved = await ctx.condition(() => approvals >= 2, {
   *   name: "approval",
   *   timeout: "3d",
   * });
   * ```
   */
  condition(predicate: () => boolean): Promise<true>;
  condition(predicate: () => boolean, options: { timeout: Duration }): Promise<boolean>;
  condition(
    predicate: () => boolean,
    options: { name?: string | undefined; timeout?: undefined },
  ): Promise<true>;
  condition(
    predicate: () => boolean,
    options: { name?: string | undefined; timeout?: Duration | undefined },
  ): Promise<boolean>;
  /**
   * Lets you add a branch to a workflow that has runs in progress. Returns false in a run that had
   * already passed this point when the code changed, or was waiting right after it, and true in all
   * others. The first result for an `id` holds for the whole run.
   *
   * @example
   * ```ts
   * if (ctx.isPatched("weigh-parcels")) await ctx.step("weigh", () => order.items.length);
   * ```
   */
  isPatched(id: string): boolean;
  /**
   * The asynchronous form of {@link WorkflowContext.isPatched}.
   *
   * @deprecated Use `ctx.isPatched` for new markers, because the `await` of this form lets parallel
   * code get ahead. Leave an existing marker in its form while runs that have passed it are in
   * progress: changing it can reorder their calls.
   */
  patched(id: string): Promise<boolean>;
  /**
   * Waits for the next signal with this name. This untyped form is for helper functions that take
   * any context; the context of a definition knows the types of its signals.
   *
   * @example
   * ```ts
   * const isApproved = (await ctx.waitForSignal("approved", { timeout: "3d" })) === true;
   * ```
   */
  waitForSignal(name: string, options?: { timeout: Duration }): Promise<unknown>;
  /**
   * Calls `handle` for each signal with this name. This untyped form is for helper functions that
   * take any context.
   *
   * @example
   * ```ts
   * const notes: unknown[] = [];
   * ctx.onSignal("note", (_scoped, note) => {
   *   notes.push(note);
   * });
   * ```
   */
  onSignal(name: string, handle: (ctx: this, payload: unknown) => void | Promise<void>): void;
  // oxlint-disable-next-line typescript/unified-signatures -- the first one is released
  onSignal(name: string, handler: SignalHandler<this, unknown>): void;
  /**
   * Runs a named part of the workflow that can be cancelled as a whole. `fn` must use the context
   * passed to it, whose calls belong to the scope.
   * @throws {ScopeTimeoutError} if the timeout expired before `fn` returned.
   *
   * @example
   * ```ts
   * await ctx.scope("payment", (scoped) => scoped.sleep("1d"), { timeout: "1h" });
   * ```
   */
  scope<T>(name: string, fn: (ctx: this) => Promise<T>, options?: ScopeOptions): Promise<T>;
  /**
   * Calls `fn` for every item, each in its own scope. Returns the results in the order of the
   * items. By default all items start at once; `concurrency` limits how many are in progress. The
   * first error rejects the call, as with `Promise.all`. Items that have started then continue, but
   * no others start.
   *
   * @example
   * ```ts
   * const items = await ctx.map(
   *   "reserve",
   *   order.items,
   *   (scoped, item) => scoped.step("reserve", () => stock.reserve(item)),
   *   { concurrency: 5 },
   * );
   * ```
   */
  map<Item, T>(
    name: string,
    items: readonly Item[],
    fn: (ctx: this, item: Item, index: number) => Promise<T>,
    options?: {
      /** Maximum number of items processed at a time. @defaultValue no limit */ concurrency?:
        | number
        | undefined;
    },
  ): Promise<T[]>;
}

/**
 * Context calls that communicate with other runs and with clients: durable promises, child
 * workflows, calls to other runs, and attributes.
 */
export interface LaterContext extends PromiseCalls, RunCalls, AttributeCalls {}

/** Handler of a signal, with options. */
export interface SignalHandler<Ctx, Payload> {
  /**
   * The exclusive signal and update handlers of a run execute one at a time, in log order.
   * @defaultValue false
   */
  exclusive?: boolean | undefined;
  handle: (ctx: Ctx, payload: Payload) => void | Promise<void>;
}
