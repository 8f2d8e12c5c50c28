/**
 * Raftwork: durable execution inside your own Node.js processes. Everything a user imports comes
 * from here.
 */

/** Bulk operations on runs. */
export type {
  BulkFailure,
  BulkProgress,
  BulkResult,
  ForEachRunOptions,
  RunAction,
} from "./api/clients/bulk.ts";
/** An item of `startWorkflows`. */
export type { BulkStart } from "./api/clients/bulk-start.ts";
/** The client, and the types for starting workflows by name. */
export * from "./api/clients/client.ts";
/** Commands broadcast to all nodes, and their outcomes. */
export type {
  CommandBroadcast,
  CommandContext,
  CommandHandler,
  CommandOutcome,
} from "./api/clients/node-commands.ts";
export type {
  QueueDescription,
  QueueKeyDescription,
  StepQueueDescription,
  WorkflowQueue,
} from "./api/clients/queue-handle.ts";
/** Start options and run handles. */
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
} from "./api/clients/run.ts";
/** Update handles. */
export type { UpdateRun, UpdateWaitOptions } from "./api/clients/run-handle.ts";
/** Schedules. */
export type {
  BackfillOptions,
  Schedule,
  ScheduleCalls,
  ScheduleChanges,
  ScheduleChoices,
  ScheduleOf,
  ScheduleOptions,
  SchedulePage,
} from "./api/clients/schedule.ts";
/** Searchable attributes of runs. */
export type {
  AttributeCalls,
  AttributeChanges,
  AttributeValue,
} from "./api/descriptions/attributes.ts";
/** Cluster status and membership. */
export type {
  BrokenLink,
  ClusterAdmin,
  ClusterInfo,
  ClusterMember,
  ClusterStats,
  DueHandler,
  EncryptionInfo,
  HoldInfo,
  LeaveOptions,
  MemberRole,
  MemberStats,
  Stall,
  TransferOptions,
} from "./api/descriptions/cluster.ts";
/** Descriptions and listings of runs and schedules. */
export type {
  ForkedRun,
  GraphWait,
  HistoryEvent,
  JsonObject,
  LookCounts,
  LookReason,
  Metadata,
  OriginOfFork,
  OverlapPolicy,
  PageOptions,
  ParkedStep,
  PendingOperation,
  ReadOptions,
  RunDescription,
  RunFilter,
  RunPage,
  RunStatus,
  RunSummary,
  ScheduleDescription,
  ScheduledRun,
  StepWait,
  UnconsumedSignal,
  UnhandledMessage,
  WaitingBehind,
  WaitTimes,
} from "./api/descriptions/description.ts";
/** Events of a runtime. */
export type {
  EventSource,
  GraphNodeEvent,
  GraphNodeEvents,
  MemberEvent,
  RunEnd,
  RuntimeEvents,
} from "./api/descriptions/events.ts";
/** Filters and grouping for listing and counting runs. */
export type {
  CountOptions,
  RunCounts,
  WantedAttribute,
  WantedPrefix,
  WantedRange,
  WantedValue,
} from "./api/descriptions/run-filter.ts";
/** The application's own classes in values. */
export { registerType } from "./api/values/register-type.ts";
/** The Standard Schema interface. */
export type { StandardResult, StandardSchemaV1 } from "./api/values/standard-schema.ts";
/** Workflow and step contexts. */
export type {
  FencingToken,
  LaterContext,
  ReplicatedVar,
  RunHistory,
  ScopeOptions,
  SignalHandler,
  StepContext,
  StepFn,
  StepOptions,
  WorkflowContext,
} from "./api/workflows/context.ts";
/** Workflows and their types. */
export {
  type AnyWorkflow,
  type ContextOf,
  defineWorkflow,
  type ErrorData,
  type FailureWorkflow,
  type InputOf,
  type OutputOf,
  type QueriesOf,
  type RunFailure,
  type SignalsOf,
  type UpdatesOf,
  type WorkflowDefinition,
  type WorkflowOptions,
} from "./api/workflows/definition.ts";
/** Graph workflows. */
export type {
  AnyNextNode,
  GraphDeclarations,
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
  GraphRunNode,
  GraphSnapshot,
  GraphStart,
  GraphStatus,
  NamedGraphNode,
  NamedGraphRunNode,
  NextNode,
  NextNodeOptions,
} from "./api/workflows/graph.ts";
/** Interceptors. */
export type { Interceptor } from "./api/workflows/interceptors.ts";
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
} from "./api/workflows/messages.ts";
/** Metadata of runs. */
export type { MetadataInput } from "./api/workflows/metadata.ts";
/** Child workflows and calls to other runs. */
export type {
  ChildOptions,
  ChildRun,
  InnerStartOptions,
  OtherRun,
  ParentRun,
  RunCalls,
  StartedRun,
} from "./api/workflows/other-runs.ts";
/** Durable promises. */
export type { DurablePromise, PromiseCalls } from "./api/workflows/promise.ts";
export {
  defineQueue,
  type Queue,
  type QueueLimitChanges,
  type QueueLimitOptions,
  type QueueOptions,
  type RateOptions,
} from "./api/workflows/queue.ts";
/** Sagas and compensations. */
export type { Saga, SagaCalls, SagaStepOptions } from "./api/workflows/saga.ts";
/** Streams that steps write while they run. */
export type { StreamOptions, StreamPart, StreamWriter } from "./api/workflows/streams.ts";
/** The context of one definition. */
export type {
  ContinueArgs,
  ContinueAsNewOptions,
  TypedWorkflowContext,
  UpdateHandler,
  WaitForAnySignal,
  WaitForSignal,
} from "./api/workflows/typed-context.ts";
/** Defines a graph, to be registered as a workflow. */
export { defineGraph } from "./builtins/graph/define-graph.ts";
/** The reducer for a key that parallel graph nodes may overwrite. */
export { lastWins } from "./builtins/graph/state/last-wins.ts";
/** Node discovery. */
export type { DiscoveryChoice } from "./cluster/discovery/options.ts";
export type { Candidate, DiscoveringNode, Discovery } from "./cluster/discovery/source.ts";
/** Every public error, each with a stable code. */
export * from "./errors/index.ts";
/** Why a run lists a message as unhandled. */
export type { UnhandledReason } from "./model/base/unhandled-reason.ts";
/** True when an error or one of its causes has this class or name. */
export { matchesError } from "./model/failures/failure.ts";
/** How steps are retried. */
export { RetryAfter, type RetryPolicy } from "./model/failures/retry-policy.ts";
/** The argument of `registerType`. */
export type { ValueType } from "./model/values/value-types.ts";
export type { BackupInfo } from "./replication/storage/backup-file.ts";
/** Custom transports. */
export {
  NeverConnectedError,
  type Wire,
  type WireAcceptor,
  type WireConnection,
  type WireHandler,
  type WireListenOptions,
  type WireMethod,
  type WireStream,
} from "./replication/transport/base/wire.ts";
/** Backups, external logs and encryption at rest. */
export type { RestoreOptions } from "./runtime/backup.ts";
export type { ExternalLog } from "./runtime/log-option.ts";
export type { EncryptionOptions, KeyRing } from "./runtime/options/encryption-options.ts";
/** The logger interface of a runtime. */
export type { AnyLogger, TextLogger } from "./runtime/options/user-logger.ts";
/** Options of a runtime. */
export type { RuntimeOptions } from "./runtime/options.ts";
/** One runtime for a framework that evaluates a module several times. */
export { sharedRuntime } from "./runtime/shared-runtime.ts";
/** A node that runs workflows. */
export { WorkflowRuntime } from "./runtime/workflow-runtime.ts";
/** A broken invariant: a bug in Raftwork, never an operating error. */
export { InvariantError } from "./util/base/assert.ts";
export type { Logger } from "./util/base/logger.ts";
export { unguarded } from "./util/system/async-context.ts";
/** Sizes and durations: a number, or a text with a unit. */
export type { ByteSize } from "./util/text/byte-text.ts";
export type { Duration } from "./util/text/duration.ts";
