/** Graph workflows: nodes that name the next nodes. This file has types only; graph/ runs them. */
import type { Duration } from "../util/duration.ts";
import type { StepContext, StepOptions } from "./context.ts";
import type { WorkflowDefinition } from "./definition.ts";
import type { HistoryEvent, RunStatus } from "./description.ts";
import type { NameIn, None } from "./messages.ts";
import type { Queue } from "./queue.ts";
import type { CallOptions, StartOptions, WorkflowRun } from "./run.ts";
import type { TypedWorkflowContext } from "./typed-context.ts";

/**
 * A next node by its name, with the config that it needs. `C` has the config types by node name:
 * `interface Configs { extract: { url: string }; publish: void }`.
 */
export type NextNode<C> = { [K in NameIn<C>]: NextNodeOf<C, K> }[NameIn<C>];
type NextNodeOf<C, K extends keyof C> = { readonly nodeName: K } & NextNodeOptions &
  ([C[K]] extends [void]
    ? { readonly config?: undefined }
    : undefined extends C[K]
      ? { readonly config?: C[K] }
      : { readonly config: C[K] });

/** When and whether a next node runs. */
export interface NextNodeOptions {
  /** Time before it begins; a durable timer. @defaultValue none */
  readonly delay?: Duration | undefined;
  /**
   * Of the nodes that wait for room (`concurrency`), the one with the highest number begins first.
   * @defaultValue 0
   */
  readonly priority?: number | undefined;
  /**
   * Of all next nodes of a run with the same key, only the first one runs. @defaultValue all run
   */
  readonly idempotencyKey?: string | undefined;
}

/** Result of a graph node. All of it is committed at once, or nothing. */
export interface GraphNodeResult<State, C> {
  /**
   * The whole new state. What differs from the state that the node was given counts as changed, and
   * nothing else.
   */
  readonly globalState?: State | undefined;
  /** Or only the changed keys; undefined removes a key. These go through `reducers`. */
  readonly update?: { readonly [K in keyof State]?: State[K] | undefined } | undefined;
  /** The nodes that follow. */
  readonly nextNodes?: ReadonlyArray<NextNode<C>> | undefined;
  /** A result of the node's own, for `compensate` and the history. It is no part of the state. */
  readonly data?: unknown;
}

/** The calls that every graph node has, beside those of its kind. */
export interface GraphNodeCalls<C> {
  readonly nodeName: string;
  /** The node that named this one; null for the first ones, and for a join of several. */
  readonly previousNodeName: string | null;
  /** Metadata that was given at the start. */
  readonly metadata: Readonly<Record<string, string>>;
  /**
   * Names a next node, with types where literals would be too wide.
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
      ? [config?: undefined, options?: NextNodeOptions]
      : undefined extends C[K]
        ? [config?: C[K], options?: NextNodeOptions]
        : [config: C[K], options?: NextNodeOptions]
  ) => NextNode<C>;
}

/** The context that `execute` gets: that of a step, because a graph node is one. */
export interface GraphNodeContext<C = Record<string, unknown>>
  extends StepContext,
    GraphNodeCalls<C> {
  readonly workflowId: string;
}

/** The context that `flow` gets: that of a workflow, in a scope of the node's own. */
export type GraphFlowContext<C = Record<string, unknown>> = TypedWorkflowContext<
  unknown,
  None,
  None,
  None
> &
  GraphNodeCalls<C>;

/**
 * Rules for a graph node. The functions run on every node of a cluster and again in replays, so they
 * must follow from their arguments alone, and change nothing.
 */
export interface GraphNodeRules<State, Config, C> {
  /**
   * Returns false while the node must wait. It is asked again whenever the state has changed.
   * @defaultValue the node begins at once
   */
  readonly canStart?: ((state: State, config: Config) => boolean) | undefined;
  /** Most executions of this node at a time, within one run. @defaultValue no limit */
  readonly concurrency?: number | undefined;
  /**
   * Names the nodes that follow when this one has failed for good. @defaultValue `onNodeFailure` of
   * the graph decides
   */
  readonly onFailure?:
    | ((error: Error, state: State, config: Config) => ReadonlyArray<NextNode<C>>)
    | undefined;
}

/**
 * A graph node that may do anything. It runs as one step, with the options of a step.
 *
 * `execute` is a property, because a method would accept a wrong config. Classes with a method fit,
 * too.
 */
export interface GraphNode<State, Config, C = Record<string, unknown>>
  extends GraphNodeRules<State, Config, C>,
    StepOptions {
  readonly execute: (
    ctx: GraphNodeContext<C>,
    state: State,
    config: Config,
  ) => GraphNodeResult<State, C> | Promise<GraphNodeResult<State, C>>;
  /**
   * Undoes the work of `execute`, when the graph fails or is cancelled later. Called for the newest
   * execution first, each time as a step.
   */
  readonly compensate?:
    | ((ctx: StepContext, done: { readonly config: Config; readonly data: unknown }) => unknown)
    | undefined;
}

/**
 * A graph node of durable calls: it waits for signals, sleeps and runs steps of its own. It must be
 * deterministic, as the function of a workflow.
 */
export interface GraphFlowNode<State, Config, C = Record<string, unknown>>
  extends GraphNodeRules<State, Config, C> {
  readonly flow: (
    ctx: GraphFlowContext<C>,
    state: State,
    config: Config,
  ) => Promise<GraphNodeResult<State, C>>;
}

/** Options of `defineGraph`. */
export interface GraphOptions<State, C> {
  /** Name of the graph, which is a workflow: the rules for names are the same. */
  name: string;
  /** A whole number from 1 on. A run keeps the version with which it was started. */
  version: number;
  /** The first node of runs whose start names none. */
  start?: NameIn<C> | undefined;
  /** The nodes by name: functions, objects, or instances of classes. */
  nodes: {
    readonly [K in NameIn<C>]:
      | GraphNode<State, C[K], C>
      | GraphFlowNode<State, C[K], C>
      | GraphNode<State, C[K], C>["execute"];
  };
  /**
   * Functions that put an `update` of a key together with its present value. They must follow from
   * their arguments alone. @defaultValue the last value written holds
   */
  reducers?:
    | {
        readonly [K in keyof State]?:
          | ((current: State[K], written: State[K]) => State[K])
          | undefined;
      }
    | undefined;
  /**
   * Nodes that begin by themselves, once all nodes in their list have run and none of those is left.
   * When nothing else is left to run, a join also begins if only some of its list have run.
   */
  joins?: { readonly [K in JoinIn<C>]?: ReadonlyArray<NameIn<C>> | undefined } | undefined;
  /** Most executions at a time, within one run. @defaultValue no limit */
  concurrency?: number | undefined;
  /**
   * `deadLetter` keeps a node that has failed for good, and the run stays open until that is retried
   * or discarded. @defaultValue "fail"
   */
  onNodeFailure?: "fail" | "deadLetter" | undefined;
  /** Most executions in one run; one more fails it. @defaultValue 1,000,000 */
  executionsMax?: number | undefined;
  /** Time after which a run ends as `timedOut`. @defaultValue none */
  runTimeout?: Duration | undefined;
  /** Time for which an ended run is kept. @defaultValue the runtime's `retention` */
  retention?: Duration | "forever" | undefined;
  /** Made with `defineQueue`: a run begins when the queue has room. @defaultValue none */
  queue?: Queue | undefined;
}
/** Names of nodes that need no config: nobody could give one to a join. */
type JoinIn<C> = {
  [K in NameIn<C>]: undefined extends C[K] ? K : [C[K]] extends [void] ? K : never;
}[NameIn<C>];

/** Input of a graph run. */
export interface GraphInput<State, C> {
  readonly initialState: State;
  /** The first nodes. @defaultValue the graph's `start` */
  readonly initialNodes?: ReadonlyArray<NextNode<C>> | undefined;
  /** Texts for the nodes to read. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** As the option of the graph, for this run. @defaultValue that of the graph */
  readonly onNodeFailure?: "fail" | "deadLetter" | undefined;
}

/** A graph is a workflow definition like any other. Its function runs the nodes. */
export type GraphDefinition<State, C> = WorkflowDefinition<GraphInput<State, C>, State>;

/** One execution of a graph node that has ended well. */
export interface GraphExecution {
  /** The node and a count, as `ocr#3`. */
  readonly id: string;
  readonly nodeName: string;
  /** The node that named it; null for the first ones, and for a join of several. */
  readonly previousNodeName: string | null;
  /** Machine time in ms. */
  readonly startedAt: number;
  /** Machine time in ms. */
  readonly endedAt: number;
}

/** One graph node that runs, waits, or has failed for good. */
export interface GraphItem {
  /** Names it for `retryNode` and `discardNode`: the node and a count, as `ocr#3`. */
  readonly id: string;
  readonly nodeName: string;
  readonly config: unknown;
  /** Machine time in ms since which it runs, waits or has failed. */
  readonly since: number;
  /** Machine time in ms until which it is delayed; null when it is not. */
  readonly until: number | null;
  /** Message of the error with which it failed for good; null when it has not. */
  readonly error: string | null;
}

/** A key of the state that two nodes changed side by side, without a reducer. The later one held. */
export interface GraphConflict {
  /** The node that came later. */
  readonly nodeName: string;
  /** The keys that lead to it, with dots between them. */
  readonly path: string;
}

/** Status of a graph run. */
export interface GraphStatus<State> {
  readonly workflowId: string;
  readonly status: RunStatus;
  /** Time since which the run is paused, in ms since 1970; null when it is not. */
  readonly pausedAt: number | null;
  /** What was given to `pause`, or which node has used up its attempts; null for nothing. */
  readonly pauseReason: string | null;
  /** The state after the last execution. */
  readonly state: State;
  /**
   * The executions that have ended well, in order. Of a long graph, whose run has continued as new,
   * those since.
   */
  readonly executed: readonly GraphExecution[];
  /** Names of the nodes that run, at most 100. `counts` has the true number. */
  readonly executing: readonly string[];
  /** Nodes that wait for their time, for room or for `canStart`; at most 100. */
  readonly waiting: readonly GraphItem[];
  /** Nodes that have failed for good, each with its error, dead letters included; at most 100. */
  readonly failed: readonly GraphItem[];
  /** Nodes that were running or waiting when the run was cancelled or ended; at most 100. */
  readonly abandoned: readonly GraphItem[];
  /** Nodes that have failed for good and are kept by `onNodeFailure: "deadLetter"`; at most 100. */
  readonly deadLetters: readonly GraphItem[];
  /** Totals of the lists with these names. */
  readonly counts: {
    readonly executing: number;
    readonly waiting: number;
    readonly failed: number;
  };
  /** The newest conflicts, at most 20. */
  readonly conflicts: readonly GraphConflict[];
}

/** A graph node with a name, to be registered by itself. */
export interface NamedGraphNode<State, Config, C = Record<string, unknown>>
  extends Pick<GraphNode<State, Config, C>, "execute" | "canStart">,
    StepOptions {
  readonly name: string;
}

/** A node with any name, for graphs that are put together from registered nodes. */
export interface AnyNextNode extends NextNodeOptions {
  readonly nodeName: string;
  readonly config?: unknown;
}

/** The start of a run of registered nodes. */
export interface GraphStart<State>
  extends Omit<StartOptions, "version" | "queueKey" | "priority" | "debounce"> {
  readonly initialState: State;
  readonly initialNodes: readonly AnyNextNode[];
  /** Texts for the nodes to read. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /**
   * `deadLetter` keeps a node that has failed for good, and the run stays open until that is retried
   * or discarded. @defaultValue "fail"
   */
  readonly onNodeFailure?: "fail" | "deadLetter" | undefined;
}

/** A handle on one run of a graph. */
export interface GraphRun<State>
  extends Pick<WorkflowRun<State>, "workflowId" | "started" | "waitForCompletion"> {
  /**
   * Returns the status: the state, and the nodes that have run, run, wait and have failed. Needs a
   * node with the graph, also for a run that has ended.
   */
  getStatus(): Promise<GraphStatus<State>>;
  /**
   * Draws what has run until now: nodes, what led to what, and how often. The text is a Mermaid
   * diagram, which GitHub and many editors show.
   */
  describe(options: { readonly format: "mermaid" }): Promise<string>;
  /**
   * Has the run stand still: nodes that run end, and no others begin until `resume`.
   *
   * @example
   * ```ts
   * const graph = runtime.graph.getRun("doc-7");
   * await graph.pause({ reason: "the printer is out of paper" });
   * await graph.resume();
   * ```
   */
  pause(options?: { reason?: string | undefined } & CallOptions): Promise<void>;
  /** Has a paused run go on: what its nodes have returned meanwhile leads to the next ones. */
  resume(options?: CallOptions): Promise<void>;
  /** Cancels the run, also a paused one. Nodes that run are aborted, and no others begin. */
  stop(): Promise<void>;
  /** Runs a dead letter again, or a delayed node at once. */
  retryNode(id: string): Promise<void>;
  /** Takes a dead letter, or a node that waits, out of the run. */
  discardNode(id: string): Promise<void>;
  /** Returns the events of the run, those that come later, too, until it has ended. */
  subscribe(): AsyncIterable<HistoryEvent>;
}

/** Graph nodes that are registered one by one, and runs of them. */
export interface GraphRegistry {
  /**
   * Registers a node under its name: an object, or an instance of a class.
   *
   * @throws {WorkflowAlreadyRegisteredError} when the name is taken.
   * @throws {InvalidArgumentError} naming what is wrong with the node.
   */
  registerNode<State, Config>(node: NamedGraphNode<State, Config>): void;
  /**
   * Starts a run with the nodes that are named. It ends when no node follows, with the last state.
   *
   * @throws {UnknownGraphNodeError} for a name that no node of the cluster has registered.
   */
  startWorkflow<State = unknown>(start: GraphStart<State>): Promise<GraphRun<State>>;
  /**
   * Returns a handle on the newest run of a workflow id, also of a graph that `defineGraph` made.
   * Asks nobody whether there is one.
   */
  getRun<State = unknown>(workflowId: string): GraphRun<State>;
}
