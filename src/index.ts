/**
 * Raftwork: durable execution inside your own Node.js processes. Everything a user imports comes from here.
 */

/** Attributes by which runs are found. */
export type { AttributeCalls, AttributeChanges, AttributeValue } from "./api/attributes.ts";
/** Many runs at once. */
export type {
  BulkFailure,
  BulkProgress,
  BulkResult,
  ForEachRunOptions,
  RunAction,
} from "./api/bulk.ts";
/** The calls on runs; names that can be started. */
export * from "./api/client.ts";
/** The cluster as a node sees it. */
export type {
  BrokenLink,
  ClusterAdmin,
  ClusterInfo,
  ClusterMember,
  ClusterStats,
  LeaveOptions,
  MemberRole,
  MemberStats,
  TransferOptions,
} from "./api/cluster.ts";
/** What a workflow's function is given, and what steps are given. */
/** Calls of a context that reach other runs, or are reached from outside. */
export type {
  FencingToken,
  LaterContext,
  ReplicatedVar,
  RunHistory,
  ScopeOptions,
  StepContext,
  StepFn,
  StepOptions,
  WorkflowContext,
} from "./api/context.ts";
/** Workflows and their types. */
export {
  type AnyWorkflow,
  type ContextOf,
  defineWorkflow,
  type InputOf,
  type OutputOf,
  type QueriesOf,
  type SignalsOf,
  type UpdatesOf,
  type WorkflowDefinition,
  type WorkflowOptions,
} from "./api/definition.ts";
/** What can be told of runs. */
export type {
  ForkedRun,
  HistoryEvent,
  JsonObject,
  LookCounts,
  LookReason,
  OriginOfFork,
  PageOptions,
  PendingOperation,
  RunDescription,
  RunFilter,
  RunPage,
  RunStatus,
  RunSummary,
} from "./api/description.ts";
/** Events of a runtime. */
export type { EventSource, RunEnd, RuntimeEvents } from "./api/events.ts";
/** Graph workflows: nodes that name the next nodes. */
export type {
  AnyNextNode,
  GraphConflict,
  GraphDefinition,
  GraphExecution,
  GraphFlowContext,
  GraphFlowNode,
  GraphInput,
  GraphItem,
  GraphNode,
  GraphNodeContext,
  GraphNodeResult,
  GraphOptions,
  GraphRegistry,
  GraphRun,
  GraphStart,
  GraphStatus,
  NamedGraphNode,
  NextNode,
  NextNodeOptions,
} from "./api/graph.ts";
/** Messages that a definition declares. */
export {
  type MessageFn,
  type None,
  type Queries,
  type QueryType,
  query,
  type Signals,
  type SignalType,
  signal,
  type Updates,
  type UpdateType,
  update,
} from "./api/messages.ts";
/** Commands for all nodes, and what each has made of them. */
export type { CommandBroadcast, CommandHandler, CommandOutcome } from "./api/node-commands.ts";
/** Other runs, as a workflow's function reaches them. */
export type {
  ChildOptions,
  ChildRun,
  InnerStartOptions,
  OtherRun,
  ParentRun,
  RunCalls,
  StartedRun,
} from "./api/other-runs.ts";
/** Promises that are settled from outside of a run. */
export type { DurablePromise, PromiseCalls } from "./api/promise.ts";
export {
  defineQueue,
  type Queue,
  type QueueLimitOptions,
  type QueueOptions,
  type RateOptions,
} from "./api/queue.ts";
export type { QueueDescription, QueueKeyDescription, WorkflowQueue } from "./api/queue-handle.ts";
/** Runs: how they are started, and the handle on one. */
export type {
  CallOptions,
  DescribeOptions,
  ForkOptions,
  HistoryOptions,
  RunOf,
  SignalOfStart,
  SignalOptions,
  StartArgs,
  StartOptions,
  StartSignal,
  StartUpdateArgs,
  StartUpdateOptions,
  StartWithUpdate,
  WaitOptions,
  WorkflowRun,
} from "./api/run.ts";
/** What runs are listed and counted by. */
export type {
  CountOptions,
  RunCounts,
  WantedAttribute,
  WantedPrefix,
  WantedRange,
  WantedValue,
} from "./api/run-filter.ts";
/** Updates that a run has taken. */
export type { UpdateRun, UpdateWaitOptions } from "./api/run-handle.ts";
/** Sagas: parts of a workflow that undo what they have done when they fail. */
export type { Saga, SagaCalls, SagaStepOptions } from "./api/saga.ts";
/** Schedules: runs that are started again and again. */
export type {
  BackfillOptions,
  OverlapPolicy,
  Schedule,
  ScheduleCalls,
  ScheduleChanges,
  ScheduleChoices,
  ScheduleDescription,
  ScheduledRun,
  ScheduleOf,
  ScheduleOptions,
  SchedulePage,
} from "./api/schedule.ts";
/** The interface of schemas. */
export type { StandardResult, StandardSchemaV1 } from "./api/standard-schema.ts";
/** What steps tell while they work. */
export type { StreamOptions, StreamPart, StreamWriter } from "./api/streams.ts";
/** The context of one definition. */
export type {
  ContinueArgs,
  ContinueAsNewOptions,
  TypedWorkflowContext,
  UpdateHandler,
  WaitForAnySignal,
  WaitForSignal,
} from "./api/typed-context.ts";
/** Sources of nodes that may be there. */
export type { DiscoveryChoice } from "./cluster/discovery/options.ts";
export type { Candidate, DiscoveringNode, Discovery } from "./cluster/discovery/source.ts";
/** Every public error, each with a stable code. */
export * from "./errors/index.ts";
/** Defines a graph, to be registered as a workflow. */
export { defineGraph } from "./graph/define-graph.ts";
/** True when an error or one of its causes has this class or name. */
export { matchesError } from "./model/failure.ts";
/** How steps are retried. */
export { RetryAfter, type RetryPolicy } from "./model/retry-policy.ts";
/** Options of a runtime. */
export type { RuntimeOptions } from "./runtime/options.ts";
/** A node that runs workflows. */
export { WorkflowRuntime } from "./runtime/workflow-runtime.ts";
/** A network of the user's own. */
export {
  NeverConnectedError,
  type Wire,
  type WireAcceptor,
  type WireConnection,
  type WireHandler,
  type WireListenOptions,
  type WireMethod,
  type WireStream,
} from "./transport/wire.ts";
/** A broken invariant: a bug of ours, never an operating error. */
export { InvariantError } from "./util/assert.ts";
/** Milliseconds, or a number with a unit. */
export type { Duration } from "./util/duration.ts";
/** The logger that a runtime takes. */
export type { Logger } from "./util/logger.ts";
