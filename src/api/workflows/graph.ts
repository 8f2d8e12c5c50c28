/**
 * Graph workflows, in which each node returns the nodes that run next. This file has types only;
 * graph/ runs them.
 */
import type { Duration } from "../../util/text/duration.ts";
import type { CallOptions, StartOptions, WorkflowRun } from "../clients/run.ts";
import type { GraphWait, HistoryEvent, RunStatus } from "../descriptions/description.ts";
import type { StandardSchemaV1 } from "../values/standard-schema.ts";
import type { StepContext, StepOptions } from "./context.ts";
import type { FailureWorkflow, WorkflowDefinition } from "./definition.ts";
import type { NameIn, None, Queries, Signals, Updates } from "./messages.ts";
import type { Queue } from "./queue.ts";
import type { TypedWorkflowContext } from "./typed-context.ts";

/**
 * A node to run next, as `{ nodeName, config }` with any of the `NextNodeOptions`. `C` maps the
 * names of the nodes to the types of their configs, such as
 * `{ extract: { url: string }; publish: void }`.
 */
export type NextNode<C> = { [K in NameIn<C>]: NextNodeOf<C, K> }[NameIn<C>];
type NextNodeOf<C, K extends keyof C> = { readonly nodeName: K } & NextNodeOptions &
  ([C[K]] extends [void]
    ? { readonly config?: C[K] | undefined }
    : undefined extends C[K]
      ? { readonly config?: C[K] }
      : { readonly config: C[K] });

/** When and whether a next node runs. */
export interface NextNodeOptions {
  /** Delay before the node starts. It is a durable timer. @defaultValue none */
  readonly delay?: Duration | undefined;
  /**
   * Among the nodes that wait for capacity, the one with the highest priority starts first. In a
   * queue and under `graphNodeConcurrency` or `stepConcurrency`, it is added to the `priority` of
   * the node.
   * @defaultValue 0
   */
  readonly priority?: number | undefined;
  /**
   * If several next nodes of a run have the same key, only the first of them runs.
   * @defaultValue none
   */
  readonly idempotencyKey?: string | undefined;
}

/** What a graph node returns. All of its parts are committed together. */
export interface GraphNodeResult<State, C> {
  /**
   * The whole new state. Only the differences from the state that the node received count as
   * changes.
   */
  readonly globalState?: State | undefined;
  /**
   * The keys that change, as an alternative to `globalState`. The value `undefined` removes a key.
   * The graph's `reducers` apply to these keys.
   */
  readonly update?: { readonly [K in keyof State]?: State[K] | undefined } | undefined;
  /** The nodes to run next. */
  readonly nextNodes?: ReadonlyArray<NextNode<C>> | undefined;
  /**
   * The node's own result, for the status, events, `compensate` and the history. It is not part of
   * the state.
   */
  readonly data?: unknown;
}

/**
 * What a node may return. TypeScript allows unknown keys in the result of a function without a
 * return type, so this names the likely mistakes.
 */
// biome-ignore lint/suspicious/noConfusingVoidType: only void accepts a function without a return statement
type Returned<State, C> = CheckedResult<State, C> | void;
interface CheckedResult<State, C> extends GraphNodeResult<State, C> {
  readonly nextNode?: "write nextNodes" | undefined;
  readonly next?: "write nextNodes" | undefined;
  readonly updates?: "write update" | undefined;
  readonly state?: "write update or globalState" | undefined;
}

/**
 * The schema of a graph's initial state, and the messages that it accepts. To have the compiler
 * check them, pass the type of an object with these keys as the third type argument of
 * `defineGraph`.
 */
export interface GraphDeclarations<State = unknown> {
  /**
   * Schema that validates `initialState` at the start. The nodes get its output. @defaultValue none
   */
  initialState?: StandardSchemaV1<unknown, State> | undefined;
  /** Signals that runs accept. `flow` nodes consume them. @defaultValue any name */
  signals?: Signals | undefined;
  /** Queries that `flow` nodes answer. */
  queries?: Queries | undefined;
  /** Updates that `flow` nodes handle. */
  updates?: Updates | undefined;
}
/** The messages of one kind in the declarations `D`. */
type Declared<D, Key extends string, Kind> = D extends Record<Key, infer M extends Kind> ? M : None;

/** Context members that every kind of graph node has. */
export interface GraphNodeCalls<C> {
  readonly nodeName: string;
  /**
   * The node that scheduled this one. It is null for an initial node, and for a join of several
   * nodes.
   */
  readonly previousNodeName: string | null;
  /**
   * The run's metadata, merged with the `metadata` of the graph's input, which takes precedence.
   */
  readonly metadata: Readonly<Record<string, string>>;
  /**
   * Returns an entry for `nextNodes`, and lets the compiler check the node's name and config. Use
   * it where TypeScript would infer too wide a type for an object literal, such as in `map`.
   *
   * @example
   * ```ts
   * const many = defineGraph<object, { split: void; page: number }>({
   *   name: "many",
   *   version: 1,
   *   start: "split",
   *   nodes: {
   *     split: (ctx) => ({ nextNodes: [1, 2, 3].map((page) => ctx.next("page", page)) }),
   *     page: (ctx, _state, page) => ({ data: `${ctx.nodeName} ${page}` }),
   *   },
   * });
   * ```
   */
  readonly next: <K extends NameIn<C>>(
    nodeName: K,
    ...args: [C[K]] extends [void]
      ? [config?: C[K] | undefined, options?: NextNodeOptions]
      : undefined extends C[K]
        ? [config?: C[K], options?: NextNodeOptions]
        : [config: C[K], options?: NextNodeOptions]
  ) => NextNode<C>;
}

/** The context passed to `execute`: a step context, because the node runs as a step. */
export interface GraphNodeContext<C = Record<string, unknown>>
  extends StepContext,
    GraphNodeCalls<C> {}

/** The context passed to `flow`: a workflow context, in the node's own scope. */
export type GraphFlowContext<C = Record<string, unknown>, D = None> = TypedWorkflowContext<
  unknown,
  Declared<D, "signals", Signals>,
  Declared<D, "queries", Queries>,
  Declared<D, "updates", Updates>
> &
  GraphNodeCalls<C>;

/**
 * Rules for a graph node. The functions run on every cluster node and again in replays, so they
 * must be pure.
 */
export interface GraphNodeRules<State, Config, C> {
  /**
   * Returns false while the node must wait. It is called again whenever the state changes, and
   * before the first attempt. It must be pure.
   * @defaultValue the node starts immediately
   */
  readonly canStart?: ((state: State, config: Config) => boolean) | undefined;
  /** Maximum concurrent executions of this node within one run. @defaultValue no limit */
  readonly concurrency?: number | undefined;
  /**
   * Returns the nodes to run when this one has failed permanently. It must be pure. It is not
   * called for a `LostWriteError`.
   * @defaultValue `onNodeFailure` of the graph decides
   */
  readonly onFailure?:
    | ((error: Error, state: State, config: Config) => ReadonlyArray<NextNode<C>>)
    | undefined;
}

/** A graph node that may have side effects. It runs as one step and takes the options of a step. */
export interface GraphNode<
  State,
  Config,
  C = Record<string, unknown>,
  Result = GraphNodeResult<State, C>,
> extends GraphNodeRules<State, Config, C>,
    StepOptions {
  // A property, because a method would accept a wrong config type. Classes with a method match too.
  /** Does the work of the node, and returns a `GraphNodeResult` or nothing. */
  readonly execute: (
    ctx: GraphNodeContext<C>,
    state: State,
    config: Config,
  ) => Result | Promise<Result>;
  /**
   * Undoes the work of `execute` if the graph later fails or is cancelled. Compensations run as
   * steps with the node's options, newest first.
   */
  readonly compensate?:
    | ((ctx: StepContext, done: { readonly config: Config; readonly data: unknown }) => unknown)
    | undefined;
}

/**
 * A graph node like {@link GraphNode} that needs no context. It names next nodes as
 * `{ nodeName, config }`.
 */
export interface GraphRunNode<
  State,
  Config,
  C = Record<string, unknown>,
  Result = GraphNodeResult<State, C>,
> extends Omit<GraphNode<State, Config, C>, "execute"> {
  /** Does the work of the node as one step, and returns a `GraphNodeResult` or nothing. */
  readonly run: (state: State, config: Config) => Result | Promise<Result>;
}

/**
 * A graph node made of durable calls: it can wait for signals, sleep and run its own steps. Like a
 * workflow function, it must be deterministic.
 */
export interface GraphFlowNode<
  State,
  Config,
  C = Record<string, unknown>,
  D = None,
  Result = GraphNodeResult<State, C>,
> extends GraphNodeRules<State, Config, C> {
  /** The function of the node. It returns a `GraphNodeResult` or nothing. */
  readonly flow: (ctx: GraphFlowContext<C, D>, state: State, config: Config) => Promise<Result>;
}

/** Options of `defineGraph`. */
export interface GraphOptions<State, C, D = None> extends GraphDeclarations<State> {
  /** Name of the graph. A graph is a workflow, so the rules for workflow names apply. */
  name: string;
  /** An integer of at least 1. A run keeps the version with which it was started. */
  version: number;
  /** The first node of runs that are started without `initialNodes`. */
  start?: NameIn<C> | undefined;
  /** The nodes by name: functions, objects, or instances of classes. */
  nodes: {
    readonly [K in NameIn<C>]:
      | GraphNode<State, C[K], C, Returned<State, C>>
      | GraphRunNode<State, C[K], C, Returned<State, C>>
      | GraphFlowNode<State, C[K], C, D, Returned<State, C>>
      | GraphNode<State, C[K], C, Returned<State, C>>["execute"];
  };
  /**
   * Functions that merge an `update` of a key into its current value. They must be pure. Use
   * `lastWins` for a key that parallel nodes may overwrite.
   * @defaultValue a node fails if it overwrites what a parallel node has changed
   */
  reducers?:
    | {
        readonly [K in keyof State]?:
          | ((current: State[K], written: State[K]) => State[K])
          | undefined;
      }
    | undefined;
  /**
   * Nodes that start automatically once every node in their list has run and none of those is
   * pending. If nothing else is left to run, a join also starts when only some of its list have
   * run. For a fan-out, also list the node that starts it, so that the join runs if the fan-out is
   * empty. A join that must be skipped then is written `{ onlyAfter: "read" }`.
   */
  joins?:
    | {
        readonly [K in JoinIn<C>]?:
          | ReadonlyArray<NameIn<C>>
          | { readonly onlyAfter: NameIn<C> }
          | undefined;
      }
    | undefined;
  /** Maximum number of nodes that run at a time within one run. @defaultValue no limit */
  concurrency?: number | undefined;
  /**
   * With `deadLetter`, a permanently failed node is retained, and the run stays open until the node
   * is retried or discarded.
   * @defaultValue "fail"
   */
  onNodeFailure?: "fail" | "deadLetter" | undefined;
  /**
   * Maximum number of node executions in one run. A run that exceeds it fails with GraphLimitError.
   * @defaultValue 1,000,000
   */
  executionsMax?: number | undefined;
  /** Time after which a run ends as `timedOut`. @defaultValue none */
  runTimeout?: Duration | undefined;
  /** How long an ended run is retained. @defaultValue the runtime's `retention` */
  retention?: Duration | "forever" | undefined;
  /** A queue from `defineQueue`. A run starts when the queue has capacity. @defaultValue none */
  queue?: Queue | undefined;
  /**
   * A workflow that is started when a run ends as `failed`, `timedOut` or `terminated`.
   * @defaultValue none
   */
  onFailure?: FailureWorkflow | undefined;
}
/** Names of the nodes that need no config. A join starts automatically, so it cannot get one. */
type JoinIn<C> = {
  [K in NameIn<C>]: undefined extends C[K] ? K : [C[K]] extends [void] ? K : never;
}[NameIn<C>];

/** Input of a graph run. */
export interface GraphInput<State, C> {
  readonly initialState: State;
  /** The first nodes. @defaultValue the graph's `start` */
  readonly initialNodes?: ReadonlyArray<NextNode<C>> | undefined;
  /** Strings that nodes can read as `ctx.metadata`. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** Overrides the graph's `onNodeFailure` for this run. @defaultValue that of the graph */
  readonly onNodeFailure?: "fail" | "deadLetter" | undefined;
}

/**
 * The workflow definition that `defineGraph` returns. Its input is a `GraphInput`, and its result
 * is the final state.
 */
export type GraphDefinition<State, C, D = None> = WorkflowDefinition<
  GraphInput<D extends { initialState: StandardSchemaV1<infer Input, unknown> } ? Input : State, C>,
  State,
  Declared<D, "signals", Signals>,
  Declared<D, "queries", Queries>,
  Declared<D, "updates", Updates>
>;

/** One successful execution of a graph node. */
export interface GraphExecution {
  /** Node name and a counter, such as `ocr#3`. */
  readonly id: string;
  readonly nodeName: string;
  /**
   * The node that scheduled it. It is null for an initial node, and for a join of several nodes.
   */
  readonly previousNodeName: string | null;
  /** Cluster time at which the node started, in ms since 1970. */
  readonly startedAt: number;
  /** Cluster time at which the node completed, in ms since 1970. */
  readonly endedAt: number;
  /**
   * The `data` that the node returned. It is omitted if this entry would otherwise exceed
   * `payloadBytesMax` or could not be serialized.
   */
  readonly data?: unknown;
}

/** A graph node that is running, is waiting, or has failed permanently. */
export interface GraphItem {
  /** Id for `retryNode` and `discardNode`: node name and a counter, such as `ocr#3`. */
  readonly id: string;
  readonly nodeName: string;
  readonly config: unknown;
  /** Cluster time at which it started running, started waiting, or failed, in ms since 1970. */
  readonly since: number;
  /** Cluster time at which its delay ends, in ms since 1970; null if it is not delayed. */
  readonly until: number | null;
  /** Message of the error with which it failed permanently; null if it has not. */
  readonly error: string | null;
}

/** Status of a graph run. */
export interface GraphStatus<State> {
  readonly workflowId: string;
  readonly status: RunStatus;
  /** Time at which the run was paused, in ms since 1970; null if it is not paused. */
  readonly pausedAt: number | null;
  /**
   * The reason that was passed to `pause`, or a text that names the node which has exhausted its
   * attempts; null if there is none.
   */
  readonly pauseReason: string | null;
  /** The state after the last execution. */
  readonly state: State;
  /**
   * If the state is too large to return, its largest keys are left out of `state`. This lists the
   * first 20 of them.
   */
  readonly omittedKeys?: readonly string[] | undefined;
  /** Successful executions, in order. If a long run has continued as new, only those since then. */
  readonly executed: readonly GraphExecution[];
  /** Names of the running nodes, at most 100. `counts` has the total. */
  readonly executing: readonly string[];
  /** Nodes that wait for a delay, for capacity or for `canStart`; at most 100. */
  readonly waiting: readonly GraphItem[];
  /** Why nodes wait, including joins and `flow` nodes; at most 100. */
  readonly waits: readonly GraphWait[];
  /** Permanently failed nodes with their errors, including dead letters; at most 100. */
  readonly failed: readonly GraphItem[];
  /** Nodes that were running or waiting when the run was cancelled or ended; at most 100. */
  readonly abandoned: readonly GraphItem[];
  /** Permanently failed nodes retained by `onNodeFailure: "deadLetter"`; at most 100. */
  readonly deadLetters: readonly GraphItem[];
  /** The numbers of nodes in `executing`, `waiting` and `failed`, including those beyond 100. */
  readonly counts: {
    readonly executing: number;
    readonly waiting: number;
    readonly failed: number;
  };
}

/** The state of a graph after an execution. */
export interface GraphSnapshot<State> {
  readonly state: State;
  /** Paths of the keys that the execution changed, such as `["texts", "3"]`; at most 100. */
  readonly changed: ReadonlyArray<readonly string[]>;
  /** The keys that are left out of `state`, if it is too large to return. */
  readonly omittedKeys?: readonly string[] | undefined;
}

/** A named graph node, to be registered individually. */
export interface NamedGraphNode<
  State,
  Config,
  C = Record<string, unknown>,
  Result = GraphNodeResult<State, C>,
> extends Pick<GraphNode<State, Config, C, Result>, "execute" | "canStart">,
    Omit<StepOptions, "cancellation"> {
  readonly name: string;
}

/** A named graph node that needs no context, to be registered individually. */
export interface NamedGraphRunNode<
  State,
  Config,
  C = Record<string, unknown>,
  Result = GraphNodeResult<State, C>,
> extends Pick<GraphRunNode<State, Config, C, Result>, "run" | "canStart">,
    Omit<StepOptions, "cancellation"> {
  readonly name: string;
}

/** The argument of `registerNode`. */
export type RegisteredNode<State, Config, C = Record<string, unknown>> =
  | NamedGraphNode<State, Config, C, Returned<State, C>>
  | NamedGraphRunNode<State, Config, C, Returned<State, C>>;

/** A next node with an untyped name, for graphs built from registered nodes. */
export interface AnyNextNode extends NextNodeOptions {
  readonly nodeName: string;
  readonly config?: unknown;
}

/** Options for starting a run of registered nodes. */
export interface GraphStart<State>
  extends Omit<StartOptions, "version" | "queueKey" | "priority" | "debounce"> {
  readonly initialState: State;
  readonly initialNodes: readonly AnyNextNode[];
  /** Strings that nodes can read as `ctx.metadata`. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /**
   * With `deadLetter`, a permanently failed node is retained, and the run stays open until the node
   * is retried or discarded.
   * @defaultValue "fail"
   */
  readonly onNodeFailure?: "fail" | "deadLetter" | undefined;
  /**
   * A workflow that is started when the run ends as `failed`, `timedOut` or `terminated`. Register
   * it too.
   * @defaultValue none
   */
  readonly onFailure?: FailureWorkflow | undefined;
}

/** A handle on one run of a graph. */
export interface GraphRun<State>
  extends Pick<WorkflowRun<State>, "workflowId" | "started" | "waitForCompletion"> {
  /**
   * Returns the state and the completed, running, waiting and failed nodes.
   *
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @throws {WorkflowNotRegisteredError} if no cluster member has the graph, even if the run has
   * ended.
   * @throws {HandlerNotFoundError} if the run's workflow is not a graph.
   * @example
   * ```ts
   * const { state, executing, failed } = await runtime.graph.getRun("doc-7").getStatus();
   * console.log(state, executing);
   * for (const { id, error } of failed) console.error(id, error);
   * ```
   */
  getStatus(): Promise<GraphStatus<State>>;
  /**
   * Returns the current state, and the keys that were changed last. With `after`, it returns the
   * state after that execution and the keys that it changed. Pass an id from `executed` of the
   * status, such as `ocr#3`. To find an earlier state, Raftwork replays the run.
   *
   * @throws {QueryFailedError} if there is no such execution.
   * @throws the errors of `graphRun.getStatus`.
   * @example
   * ```ts
   * const { state, changed } = await runtime.graph.getRun("doc-7").getState({ after: "ocr#0" });
   * ```
   */
  getState(options?: { readonly after?: string | undefined }): Promise<GraphSnapshot<State>>;
  /**
   * Returns a Mermaid diagram of the nodes that have run so far, with their transitions and counts.
   * GitHub and many editors render it.
   *
   * @throws the errors of `graphRun.getStatus`.
   * @example
   * ```ts
   * console.log(await runtime.graph.getRun("doc-7").describe({ format: "mermaid" }));
   * ```
   */
  describe(options: { readonly format: "mermaid" }): Promise<string>;
  /**
   * Pauses the run. Running nodes finish, and no others start until you call `resume`.
   *
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @example
   * ```ts
   * await runtime.graph.getRun("doc-7").pause({ reason: "the printer is out of paper" });
   * ```
   */
  pause(options?: { reason?: string | undefined } & CallOptions): Promise<void>;
  /**
   * Resumes a paused run. Results that nodes returned during the pause are applied, and their next
   * nodes start.
   *
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @example
   * ```ts
   * await runtime.graph.getRun("doc-7").resume();
   * ```
   */
  resume(options?: CallOptions): Promise<void>;
  /**
   * Cancels the run, even if it is paused. Running nodes are aborted, and no others start.
   *
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @example
   * ```ts
   * await runtime.graph.getRun("doc-7").stop();
   * ```
   */
  stop(): Promise<void>;
  /**
   * Retries a dead letter, or starts a delayed node immediately.
   *
   * A retried `flow` node starts over. If it cannot tell whether a child of its earlier execution
   * still counts, it becomes a dead letter again. Then retry it with `children`: `"resume"` uses
   * that child's result, and `"restart"` starts the child again. If the node has not asked for this
   * choice, `"restart"` starts all of its completed children again.
   *
   * @throws {InvalidArgumentError} for an id that the run never had. Also for `children`, unless
   * the node is a `flow` node and the run was started on release 0.5.0 or later.
   * @throws {RunEndedError} if the run has ended.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @example
   * ```ts
   * const graphRun = runtime.graph.getRun("doc-7");
   * const { deadLetters } = await graphRun.getStatus();
   * for (const { id } of deadLetters) await graphRun.retryNode(id);
   * ```
   */
  retryNode(id: string, options?: { children?: "resume" | "restart" | undefined }): Promise<void>;
  /**
   * Removes a dead letter or a waiting node from the run.
   *
   * @throws {InvalidArgumentError} for a running node, or an id that the run never had.
   * @throws {RunEndedError} if the run has ended.
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @example
   * ```ts
   * await runtime.graph.getRun("doc-7").discardNode("ocr#3");
   * ```
   */
  discardNode(id: string): Promise<void>;
  /**
   * Yields the events of the run's history, first the past ones and then new ones, until the run
   * has ended.
   *
   * @throws {WorkflowNotFoundError} if the run does not exist.
   * @example
   * ```ts
   * for await (const { type, key } of runtime.graph.getRun("doc-7").subscribe()) {
   *   console.log(type, key);
   * }
   * ```
   */
  subscribe(): AsyncIterable<HistoryEvent>;
}

/** Registers graph nodes individually and starts runs of them. */
export interface GraphRegistry {
  /**
   * Registers a graph node under its name, so that runs from `runtime.graph.startWorkflow` can use
   * it. The node is a `NamedGraphNode` or a `NamedGraphRunNode`, and may be an instance of a class.
   *
   * @throws {WorkflowAlreadyRegisteredError} if the name is taken.
   * @throws {InvalidArgumentError} if the node is invalid, or has `flow`, `compensate`,
   * `onFailure`, `concurrency` or `cancellation`, which only `defineGraph` accepts.
   * @example
   * ```ts
   * runtime.graph.registerNode({
   *   name: "count",
   *   run: (_state: { words?: number }, text: string) => ({
   *     update: { words: text.split(" ").length },
   *   }),
   * });
   * ```
   */
  registerNode<State, Config>(node: RegisteredNode<State, Config>): void;
  /**
   * Returns the sorted names of the nodes that `registerNode` has registered on this cluster
   * member.
   *
   * @example
   * ```ts
   * console.log(runtime.graph.listNodes()); // [ 'count' ]
   * ```
   */
  listNodes(): string[];
  /**
   * Starts a run of registered nodes, beginning with `initialNodes`. When no node is left to run,
   * the run completes with the final state.
   *
   * @throws {UnknownGraphNodeError} for a name that no cluster member has registered.
   * @throws {InvalidArgumentError} if `initialState` is missing or `initialNodes` is empty.
   * @throws the errors of `client.startWorkflow`.
   * @example
   * ```ts
   * const graphRun = await runtime.graph.startWorkflow({
   *   initialState: { words: 0 },
   *   initialNodes: [{ nodeName: "count", config: "to be or not" }],
   * });
   * console.log(await graphRun.waitForCompletion()); // { words: 4 }
   * ```
   */
  startWorkflow<State = unknown>(start: GraphStart<State>): Promise<GraphRun<State>>;
  /**
   * Returns a handle on the newest run of a workflow id. It works for every graph, including those
   * from `defineGraph`. It does not check that the run exists.
   *
   * @example
   * ```ts
   * const graphRun = runtime.graph.getRun<{ words: number }>("doc-7");
   * const { words } = await graphRun.waitForCompletion();
   * ```
   */
  getRun<State = unknown>(workflowId: string): GraphRun<State>;
}
