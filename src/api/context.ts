/**
 * The context that a workflow function gets. Its calls are durable.
 *
 * This file has types only; workflow/ implements them. Every optional member is `?: T | undefined`,
 * and undefined means "not given".
 */
import type { RetryPolicy } from "../model/retry-policy.ts";
import type { Duration } from "../util/duration.ts";
import type { Logger } from "../util/logger.ts";
import type { AttributeCalls } from "./attributes.ts";
import type { WorkflowClient } from "./client.ts";
import type { RunCalls } from "./other-runs.ts";
import type { PromiseCalls } from "./promise.ts";
import type { Queue } from "./queue.ts";
import type { SagaCalls } from "./saga.ts";
import type { StreamWriter } from "./streams.ts";

/** Options of a step: how it is retried, how long it may take, and where it runs. */
export interface StepOptions {
  /**
   * How failed attempts are repeated. @defaultValue 10 attempts, 200 ms, doubled, at most 30 s,
   * jitter "equal"
   */
  retry?: RetryPolicy | undefined;
  /**
   * Longest time of one attempt. After it the attempt is aborted, counts as failed and is retried.
   * @defaultValue none
   */
  timeout?: Duration | undefined;
  /**
   * Longest time of the whole step from its call on, with the pauses between attempts. After it the
   * running attempt is aborted, and no other one follows. @defaultValue none
   */
  totalTimeout?: Duration | undefined;
  /**
   * Longest time between two calls of `heartbeat`. After it the attempt is aborted, counts as
   * failed and is retried. @defaultValue none
   */
  heartbeatTimeout?: Duration | undefined;
  /**
   * `atMostOnce` calls the function once and never again. If its process dies meanwhile, the step
   * fails with StepInterruptedError. That takes one more commit, and cannot be combined with
   * `retry`. @defaultValue "atLeastOnce"
   */
  semantics?: "atLeastOnce" | "atMostOnce" | undefined;
  /**
   * Which node of a cluster calls the function. `any`: the leader while it has few steps under way,
   * then whoever has fewest. `others`: not the leader, as long as another node can, for work that
   * keeps a processor busy. `{ label }`: a node with that label (`labels`, or `node:` and its id).
   * @defaultValue "any"
   */
  runOn?: "any" | "leader" | "others" | { readonly label: string } | undefined;
  /** Limits over the whole cluster, made with `defineQueue`: the step waits until each has room. @defaultValue none */
  queue?: Queue | readonly Queue[] | undefined;
  /** Of the steps that wait for the same, the higher one begins first. @defaultValue 0 */
  priority?: number | undefined;
}

/**
 * Tells which of two attempts is the newer one, so that an outside system can refuse the older one.
 */
export interface FencingToken {
  /** Number of the group. Only tokens of one group can be compared. */
  readonly group: number;
  /** Term of the leader that began the attempt. */
  readonly term: number;
  /** Number of the attempt, from 1. */
  readonly attempt: number;
  /** The token as a text. Texts sort as `compareTo` does. */
  readonly sortable: string;
  /**
   * Returns a number below 0 when this token is older than `other`. @throws {InvalidArgumentError}
   * for a token of another group.
   */
  compareTo(other: FencingToken): number;
}

/** The context that the function of a step gets. */
export interface StepContext {
  /** Number of the attempt, from 1. Interrupted attempts count. */
  readonly attempt: number;
  /** Id of the node on which this attempt runs. The next one may run on another node. */
  readonly nodeId: string;
  /**
   * Key of this step, the same for every attempt and never used again: 46 characters, `rw-` and
   * base64url. Pass it to systems that know idempotency keys.
   */
  readonly idempotencyKey: string;
  /** Token that grows with every attempt and every leader. */
  readonly fencingToken: FencingToken;
  /**
   * Aborted when the attempt has become useless. The code of the error in `reason` says why:
   * ERR_STEP_TIMEOUT, ERR_HEARTBEAT_TIMEOUT, ERR_CANCELLED, ERR_RUN_CLOSED, ERR_NOT_LEADER
   * (the leader that began it leads no more, or has given it up) or ERR_RUNTIME_CLOSED (shutdown).
   */
  readonly abortSignal: AbortSignal;
  /** Logger that adds workflow id, run number, operation key and attempt to every line. */
  readonly logger: Logger;
  /**
   * Calls on runs, as the runtime has them: to ask other runs, to update them, to wait for one that
   * is no child. A step may be repeated; give what it starts or sends an id, so that it happens once.
   *
   * @example
   * ```ts
   * await ctx.step("notify", ({ client, idempotencyKey }) =>
   *   client.getRun("warehouse").signal("parcel", { weight: 3 }, { signalId: idempotencyKey }),
   * );
   * ```
   */
  readonly client: WorkflowClient;
  /** Details of the last heartbeat in earlier attempts; undefined when there was none. */
  readonly lastHeartbeat: unknown;
  /**
   * Tells that the attempt is alive, and how far it is. Call it as often as you like: with
   * `heartbeatTimeout` it is written to the log at most twice in that time.
   *
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for details that cannot be stored.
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
   * Opens a stream of the run, to which the step writes while it works: tokens of a model, lines of a
   * log, progress. `run.stream(name)` reads it on any node, at any time. Several steps may write to
   * one stream.
   *
   * @throws {InvalidArgumentError} for a name of no or more than 256 bytes.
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
 * Function of a step. It runs on one node, any node, and its result is kept as a checkpoint. So it
 * can use what its workflow's variables hold, and must not assign them or leave files for others.
 *
 * The workflow gets a copy of the result: plain data, and in it Date, Map, Set, BigInt, URL, RegExp,
 * Buffer, ArrayBuffer, typed arrays and built-in errors. Fields that are not enumerable are left
 * out, as JSON and structuredClone do. An instance of another class comes as a plain object if it
 * has fields only, and is refused if it has methods.
 */
export type StepFn<T> = (step: StepContext) => T | Promise<T>;

/** A named value of a run. Every assignment is a checkpoint. */
export interface ReplicatedVar<T> {
  /**
   * The present value, as a private copy. Assign with `set` or `update`.
   *
   * Plain data is frozen. A value that contains a Map, a Set, a Date or bytes cannot be frozen: each
   * read gives a fresh copy, and a change of one copy changes nothing else.
   */
  readonly value: T;
  /**
   * Assigns a value. Resolves when that is committed.
   *
   * @example
   * ```ts
   * const status = await ctx.replicatedVar("status", "new");
   * await status.set("paid");
   * ```
   */
  set(value: T): Promise<void>;
  /**
   * Assigns what `next` returns. `next` gets a copy of the last assigned value, even if that was
   * not awaited, and may change it.
   *
   * Resolves with the new value when the assignment is committed.
   *
   * @example
   * ```ts
   * const count = await ctx.replicatedVar("count", 0);
   * await count.update((current) => current + 1);
   * ```
   */
  update(next: (current: T) => T): Promise<T>;
}

/** Options of a scope. */
export interface ScopeOptions {
  /** Time after which the scope is cancelled. @defaultValue none */
  timeout?: Duration | undefined;
  /** True keeps out the cancellation of the run and of outer scopes. @defaultValue false */
  shield?: boolean | undefined;
  /**
   * Cancels the scope when it is aborted. The workflow's function must abort it itself: a signal that
   * aborts on its own, such as `AbortSignal.timeout()`, cannot be replayed and blocks the run.
   * @defaultValue none
   */
  abortSignal?: AbortSignal | undefined;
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
 * The durable calls of a workflow that do not depend on its definition. Use this type for helper
 * functions.
 */
export interface WorkflowContext extends LaterContext, SagaCalls {
  readonly workflowId: string;
  /** Id of the run: 32 hexadecimal digits, unique. */
  readonly runId: string;
  /** Number of the run among all runs of this workflow id, from 1. */
  readonly runNumber: number;
  readonly workflowName: string;
  readonly workflowVersion: number;
  readonly history: RunHistory;
  /**
   * Time for which a schedule has started the run, in ms since 1970, however late that was; null for
   * any other run.
   */
  readonly scheduledTime: number | null;
  /** Aborted when the run or this scope is cancelled; `reason` is the CancelledError. */
  readonly abortSignal: AbortSignal;
  /**
   * Logger that writes only while this node drives the run live. So replays and other nodes repeat
   * no line.
   */
  readonly logger: Logger;
  /**
   * Calls a function once, where the run is driven live: for callbacks, spans and counters that replays
   * and other nodes must not repeat. It returns nothing, so that no path can hang on it; what it throws
   * is logged. A crash may have it called again, or not at all.
   *
   * @example
   * ```ts
   * ctx.whenLive(() => console.count("orders begun"));
   * ```
   */
  whenLive(fn: () => void): void;
  /**
   * Returns true while no handler of signals or updates is at work, but for the one that asks. A run
   * waits for its handlers after its function has returned; wait for them before when the function
   * needs what they have done.
   *
   * @example
   * ```ts
   * await ctx.condition(ctx.allHandlersFinished);
   * ```
   */
  readonly allHandlersFinished: () => boolean;
  /**
   * Returns the machine time in ms since 1970: that of the last consumed event, the same on every
   * node.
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
   * Makes a variable whose first value is computed like a step: on one node only.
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
   * Makes a named value of which every assignment is a checkpoint. `describe()` shows it.
   *
   * @throws {VariableExistsError} when the scope already has a variable with this name.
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
   * Runs `fn` on one node of the cluster and keeps its result for ever. A replay gets the result and
   * does not call `fn` again.
   *
   * @throws {StepFailedError} when its attempts are used up; `cause` is the last error.
   * @throws {StepInterruptedError} with `atMostOnce`, when the process that ran it died.
   * @throws {CancelledError} when the run or the scope is cancelled.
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
   * Waits for a duration, also across restarts. Never early.
   *
   * @example
   * ```ts
   * await ctx.sleep("2h");
   * ```
   */
  sleep(duration: Duration): Promise<void>;
  /**
   * Waits until a point in machine time, given as a Date or in ms since 1970.
   *
   * @example
   * ```ts
   * await ctx.sleepUntil(new Date("2030-01-01T09:00:00Z"));
   * ```
   */
  sleepUntil(time: Date | number): Promise<void>;
  /**
   * Waits until `predicate` returns true. It is called after every turn, may look at local state
   * only, and must not change anything.
   *
   * With a timeout the result is false when that is over first.
   *
   * @example
   * ```ts
   * let approvals = 0;
   * ctx.onSignal("approve", () => {
   *   approvals += 1;
   * });
   * const isApproved = await ctx.condition(() => approvals >= 2, { timeout: "3d" });
   * ```
   */
  condition(predicate: () => boolean): Promise<true>;
  condition(predicate: () => boolean, options: { timeout: Duration }): Promise<boolean>;
  /**
   * Tells whether the run takes a branch that came to the code later. False for a run that was past
   * this place, or waited right behind it, when the code changed. The first answer holds for the
   * whole run.
   *
   * @example
   * ```ts
   * if (await ctx.patched("weigh-parcels")) await ctx.step("weigh", () => order.items.length);
   * ```
   */
  patched(id: string): Promise<boolean>;
  /**
   * Waits for the next signal with this name, for helper functions that take any context. The
   * context of a definition knows the types of its signals.
   *
   * @example
   * ```ts
   * const isApproved = (await ctx.waitForSignal("approved", { timeout: "3d" })) === true;
   * ```
   */
  waitForSignal(name: string, options?: { timeout: Duration }): Promise<unknown>;
  /**
   * Calls `handle` for each signal with this name, for helper functions that take any context.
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
  /**
   * Runs a named part of the workflow, which can be cancelled as a whole. `fn` must use the context
   * that it gets: its calls belong to the scope.
   *
   * @throws {ScopeTimeoutError} when the timeout was over before `fn` returned.
   * @example
   * ```ts
   * await ctx.scope("payment", (scoped) => scoped.sleep("1d"), { timeout: "1h" });
   * ```
   */
  scope<T>(name: string, fn: (ctx: this) => Promise<T>, options?: ScopeOptions): Promise<T>;
  /**
   * Calls `fn` for every item, each in a scope of its own. Returns the results in the order of the
   * items.
   *
   * The first error rejects the call, as with Promise.all. Items that have begun go on, but no
   * others begin.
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
      /** Most items at a time. @defaultValue no limit */ concurrency?: number | undefined;
    },
  ): Promise<T[]>;
}

// The calls of a context that reach other runs, or by which others reach this one.

/** Durable promises, child workflows, calls to other runs, and attributes. */
export interface LaterContext extends PromiseCalls, RunCalls, AttributeCalls {}
