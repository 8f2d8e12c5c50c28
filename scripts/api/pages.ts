/**
 * The pages of the API reference, and the place of each call and type on them. Everything else on
 * these pages comes from doc comments.
 */

/**
 * The names by which the pages call the objects, and the types whose methods are their calls. If
 * two of these types have the same call, the later one counts.
 */
export const OBJECTS: Readonly<Record<string, string>> = {
  ctx: "WorkflowContext TypedWorkflowContext LaterContext AttributeCalls PromiseCalls RunCalls SagaCalls GraphNodeCalls",
  variable: "ReplicatedVar",
  saga: "Saga",
  otherRun: "OtherRun",
  child: "ChildRun",
  step: "StepContext",
  writer: "StreamWriter",
  fencingToken: "FencingToken",
  runtime: "WorkflowRuntime",
  "runtime.events": "EventSource",
  "runtime.cluster": "ClusterAdmin",
  "runtime.graph": "GraphRegistry",
  client: "WorkflowClient BulkClient ScheduleCalls RemoteClient",
  run: "WorkflowRun",
  updateRun: "UpdateRun",
  graphRun: "GraphRun",
  queue: "WorkflowQueue",
  schedule: "Schedule",
  testRuntime: "TestRuntime",
  testCluster: "TestCluster",
  testInbox: "TestInbox",
  server: "RaftworkServer",
  ai: "DurableAi",
  chat: "Chat",
  inbox: "Inbox",
  transactions: "Transactions",
};

/** Types whose fields are listed on another page, with a link from docs/api/. */
export const LISTED_ELSEWHERE: Readonly<Record<string, string>> = {
  RuntimeOptions: "[Options](../guide/options.md#workflowruntimeopen)",
};

/** One page. */
export interface Page {
  readonly file: string;
  readonly title: string;
  /** What the page has, for the index. */
  readonly summary: string;
  readonly introduction: string;
  /** The errors that all calls of the page have in common. */
  readonly errors?: string;
  /**
   * Calls and types by heading, in their order. `*Suffix` and `prefix*` stand for all that are not
   * named in full anywhere, and a suffix wins over a prefix.
   */
  readonly sections: Readonly<Record<string, string>>;
}

const CALL_ERRORS =
  "Besides the errors that a call lists, see [the errors of every call](client.md#errors-of-every-call).";

export const PAGES: readonly Page[] = [
  {
    file: "definition.md",
    title: "A definition",
    summary: "`defineWorkflow`, and the signals, queries and updates that a workflow declares",
    introduction:
      "A definition gives a workflow function a name and a version. You pass it to a [runtime](runtime.md), which runs it, and to a [client](client.md), which takes the types of the input and the result from it.",
    sections: {
      "Defining a workflow": "defineWorkflow WorkflowOptions WorkflowDefinition",
      "Declaring messages": "signal query update",
      "Reacting to a failed run": "FailureWorkflow RunFailure ErrorData",
      Values: "registerType ValueType Duration ByteSize Metadata JsonObject",
      "Types of a definition": "ContextOf InputOf OutputOf RunOf AnyWorkflow WorkflowNames",
    },
  },
  {
    file: "context.md",
    title: "The context",
    summary: "`ctx` in a workflow function: steps, variables, timers, messages and children",
    introduction:
      "A workflow function gets its context, `ctx`, as the first argument. The function runs on every node and again after a restart, so it must do everything that has an effect or takes time through these calls ([determinism](../guide/determinism.md)).",
    errors:
      "Besides the errors that it lists, a call of the context can fail with one of these:\n\n- CancelledError if it waits, and the run or its scope is [cancelled](../guide/cancellation.md).\n- InvalidArgumentError for an invalid name, duration or option.\n- UnserializableValueError or PayloadTooLargeError for a value that [cannot be stored](../guide/variables.md#what-can-be-stored).\n- ContextMisuseError if it is made inside a step.",
    sections: {
      Properties: "WorkflowContext",
      Steps: "ctx.step ctx.map",
      Variables: "ctx.replicatedVar ReplicatedVar variable.*",
      "Time and waiting": "ctx.sleep ctx.sleepUntil ctx.condition ctx.now",
      "Signals, queries and updates":
        "ctx.waitForSignal ctx.onSignal ctx.onQuery ctx.onUpdate ctx.allHandlersFinished SignalHandler UpdateHandler",
      Promises: "ctx.promise DurablePromise ctx.resolvePromise ctx.rejectPromise",
      "Scopes and sagas": "ctx.scope ScopeOptions ctx.saga Saga saga.* SagaStepOptions",
      Children: "ctx.runChild ctx.startChild ChildOptions ChildRun child.* ParentRun",
      "Other runs": "ctx.startWorkflow InnerStartOptions StartedRun ctx.getRun OtherRun otherRun.*",
      Attributes: "ctx.setAttributes",
      "Long-lived runs": "ctx.continueAsNew ContinueAsNewOptions RunHistory",
      "Staying deterministic": "ctx.random ctx.uuid ctx.whenLive ctx.isPatched unguarded",
    },
  },
  {
    file: "step.md",
    title: "A step",
    summary: "the options of a step, its retries, and what its function gets",
    introduction:
      "`ctx.step` takes a name, a function and options. The function gets a context of its own, which this page calls `step`. The guide explains [steps](../guide/steps.md) and [streams](../guide/streams.md).",
    sections: {
      Options: "StepOptions RetryPolicy",
      "The function": "StepFn StepContext step.heartbeat",
      "Deciding about a retry": "NonRetryableError RetryAfter",
      Streams: "step.stream StreamWriter writer.*",
      Fencing: "FencingToken fencingToken.*",
    },
  },
  {
    file: "runtime.md",
    title: "The runtime",
    summary: "opening and closing a node, its events, backups and logs",
    introduction:
      "A runtime is one node: it stores the log and runs workflows. It also has all calls of [the client](client.md), such as `runtime.startWorkflow`.",
    sections: {
      "Opening and closing":
        "WorkflowRuntime WorkflowRuntime.open RuntimeOptions sharedRuntime runtime.close",
      Registering:
        "runtime.registerWorkflow runtime.registerCommandHandler CommandHandler CommandContext Interceptor",
      Events: "runtime.events.* RuntimeEvents RunEnd MemberEvent",
      "Backups and encryption":
        "runtime.backup WorkflowRuntime.restore RestoreOptions BackupInfo EncryptionOptions KeyRing",
      Loggers: "Logger TextLogger AnyLogger",
    },
  },
  {
    file: "client.md",
    title: "The client",
    summary: "starting, finding and counting runs, on a node or from another process",
    introduction:
      "On this page, `client` is any of these: a [runtime](runtime.md), a client that `connect` has returned, the `client` of a [step](step.md), or a [test runtime](testing.md). They have the same calls.",
    errors:
      "Besides the errors that it lists, any call of a client or of a handle can reject with one of these:\n\n- InvalidArgumentError for an unknown option or a value out of range.\n- NoQuorumError if the cluster has had no leader for `callTimeout`.\n- OutcomeUnknownError if a change was sent and not confirmed in that time. It may still take effect.\n- OverloadedError if the node has too much work in flight.\n- RuntimeClosedError once the runtime or the client is closed.\n\nOver HTTP, the server can also refuse a call with NotSignedInError, RoleTooLowError, RateLimitedError or RequestRefusedError.",
    sections: {
      "Starting runs":
        "client.startWorkflow client.runWorkflow StartOptions DebounceOptions SignalOfStart StartSignal client.startWorkflows BulkStart client.updateWithStart StartWithUpdate",
      "Finding runs":
        "client.getRun client.listRuns RunFilter WantedAttribute Wanted* PageOptions RunPage client.countRuns CountOptions RunCounts client.countNeedsLook LookCounts",
      "Acting on many runs":
        "client.forEachRun RunAction ForEachRunOptions BulkProgress BulkResult BulkFailure",
      "Settling promises": "client.resolvePromise client.rejectPromise",
      "Commands for every node": "client.broadcastCommand CommandBroadcast CommandOutcome",
      "Connecting over HTTP": "connect ConnectOptions RemoteClient client.close",
      "Common types": "CallOptions ReadOptions WorkflowClient BulkClient",
    },
  },
  {
    file: "run.md",
    title: "A run's handle",
    summary: "waiting for a run, sending it messages, stopping, repairing and describing it",
    introduction: `\`client.startWorkflow\` and \`client.getRun\` return a handle, which this page calls \`run\`. ${CALL_ERRORS}`,
    sections: {
      "The handle and its result": "WorkflowRun run.waitForCompletion WaitOptions",
      "Sending messages":
        "run.signal SignalOptions run.query run.update run.startUpdate StartUpdateOptions run.getUpdate UpdateRun updateRun.* UpdateWaitOptions",
      "Reading a stream": "run.stream StreamOptions StreamPart",
      "Stopping and pausing": "run.cancel run.terminate run.pause run.resume",
      Repairing:
        "run.retry run.completeStep run.failStep run.fork ForkOptions run.dismiss run.delete",
      Describing:
        "run.describe DescribeOptions RunDescription RunSummary RunStatus LookReason PendingOperation StepWait ParkedStep WaitingBehind UnhandledMessage UnhandledReason UnconsumedSignal ForkedRun OriginOfFork",
      "Reading the history": "run.history HistoryOptions HistoryEvent",
    },
  },
  {
    file: "graph.md",
    title: "A graph",
    summary: "`defineGraph`, its nodes, and the handle on a run of a graph",
    introduction:
      "A graph is a workflow whose nodes share a state and return the nodes to run next. In the types, `State` is that state, and `C` maps the name of each node to the type of its config. The guide explains [graphs](../guide/graphs.md).",
    sections: {
      "Defining a graph":
        "defineGraph lastWins GraphOptions GraphDeclarations GraphDefinition GraphInput",
      Nodes: "GraphNode GraphRunNode GraphFlowNode GraphNodeContext GraphFlowContext",
      "What a node returns": "GraphNodeResult ctx.next NextNode NextNodeOptions AnyNextNode",
      "A run of a graph": "runtime.graph.getRun GraphRun graphRun.*",
      Status: "GraphStatus GraphExecution GraphItem GraphWait GraphSnapshot",
      "Nodes that are registered one by one":
        "GraphRegistry runtime.graph.* NamedGraphNode NamedGraphRunNode GraphStart",
      Events: "GraphNodeEvents GraphNodeEvent",
    },
  },
  {
    file: "queues.md",
    title: "A queue",
    summary: "limits on runs and steps",
    introduction: `A [queue](../guide/queues.md) limits how many runs or steps are in progress, and how often they start. ${CALL_ERRORS}`,
    sections: {
      "Defining a queue": "defineQueue QueueOptions QueueLimitOptions RateOptions Queue",
      "Managing a queue": "client.getQueue WorkflowQueue queue.* QueueLimitChanges",
      Descriptions: "QueueDescription QueueKeyDescription StepQueueDescription",
    },
  },
  {
    file: "schedules.md",
    title: "A schedule",
    summary: "runs that start at fixed times",
    introduction: `A [schedule](../guide/schedules.md) starts runs of a workflow at the times of a cron expression, or at an interval. ${CALL_ERRORS}`,
    sections: {
      "Creating a schedule": "client.schedule ScheduleOptions ScheduleChoices OverlapPolicy",
      "Managing a schedule":
        "client.getSchedule Schedule schedule.* ScheduleChanges BackfillOptions",
      "Listing schedules": "client.listSchedules SchedulePage ScheduleDescription ScheduledRun",
    },
  },
  {
    file: "cluster.md",
    title: "The cluster",
    summary: "members, leadership, discovery and custom transports",
    introduction:
      "`runtime.cluster` shows and changes the members of a [cluster](../guide/clusters.md). The options with which a node joins one are among the [options of the runtime](../guide/options.md#workflowruntimeopen).",
    sections: {
      "Looking at the cluster":
        "ClusterAdmin runtime.cluster.info ClusterInfo ClusterMember MemberRole BrokenLink EncryptionInfo runtime.cluster.stats ClusterStats MemberStats Stall",
      "Changing it":
        "runtime.cluster.transfer TransferOptions runtime.cluster.leave LeaveOptions runtime.cluster.remove",
      "After a restore":
        "runtime.cluster.release runtime.cluster.dueHandlers runtime.cluster.dropHandlers DueHandler HoldInfo",
      "Finding other nodes":
        "DiscoveryChoice StaticDiscoveryOptions DnsDiscoveryChoice MdnsDiscoveryChoice KubernetesDiscoveryChoice AutoDiscoveryChoice Discovery DiscoveringNode Candidate",
      "Custom transports": "Wire Wire* NeverConnectedError wireCases WireCase",
    },
  },
  {
    file: "testing.md",
    title: "Tests",
    summary: "`raftwork/testing`: a node or a cluster on virtual time, mocks and replays",
    introduction:
      "A test runtime and a test cluster run in memory and on virtual time, and have all calls of [the client](client.md). The guide explains [testing](../guide/testing.md).",
    sections: {
      "One node":
        "TestRuntime TestRuntime.open TestRuntimeOptions testRuntime.* MockFn MockOptions",
      "A cluster": "TestCluster TestCluster.open TestClusterOptions testCluster.* RestartOptions",
      "Replaying a history":
        "recordHistory replayHistory ReplayReport DeterminismMismatch ShownHistory",
      "The inbox": "TestInbox TestInbox.open TestInboxOptions testInbox.*",
      "A model for agents": "scriptedModel Scripted*",
    },
  },
  {
    file: "server.md",
    title: "The server",
    summary: "`raftwork/server`: the dashboard and the HTTP API",
    introduction:
      "`serve` opens the [dashboard](../guide/dashboard.md) and the [HTTP API](../guide/server.md) of a node. The bodies of that API have [a page of their own](http-types.md).",
    sections: {
      "Starting the server":
        "serve ServeOptions ServeTlsOptions AuthOptions KnownCaller Role MetricsOptions MetricsRegistry AuditOptions",
      "Mounting and closing it": "RaftworkServer server.*",
    },
  },
  {
    file: "postgres.md",
    title: "PostgreSQL",
    summary: "`raftwork/postgres`: the log in a database, the inbox and transactions",
    introduction:
      "The guide explains [the log in PostgreSQL](../guide/postgres.md), [the inbox](../guide/inbox.md) and [transactions](../guide/transactions.md).",
    sections: {
      "The log": "postgresLog PostgresLogOptions ExternalLog",
      "Starts from your own transaction":
        "inbox InboxOptions Inbox inbox.* InboxTransaction InboxStart",
      "Transactions as steps": "transactions TransactionOptions Transactions transactions.*",
    },
  },
  {
    file: "ai.md",
    title: "Agents and chats",
    summary: "`raftwork/ai`: durable models and tools for the AI SDK",
    introduction: "The guide explains [agents](../guide/agents.md) and [chats](../guide/chat.md).",
    sections: {
      "An agent": "durable DurableOptions DurableAi ai.in Usage",
      Models: "ai.model ModelOptions Download SaveFile",
      "Tools and approvals": "ai.tools ToolsOptions ToolStep ToolInput Approval OpenApproval",
      "A stored chat":
        "getChat ChatOptions ChatStore UserDecides Chat chat.* ai.answer AnswerOptions ChatTurn",
      "Routes of your own":
        "uiResponse UiResponseOptions approvalResponse ApprovalResponseOptions ai.saveMessage SaveMessageOptions closeToolCalls",
    },
  },
  {
    file: "config.md",
    title: "Configuration and lint rules",
    summary: "`raftwork/config` and `raftwork/eslint`",
    introduction:
      "The guide explains [configuration](../guide/configuration.md) and the rules for [deterministic code](../guide/determinism.md).",
    sections: {
      "Loading options": "loadConfig ConfigSources LoadedOptions defineConfig",
      "Options with their origins": "readConfig LoadedConfig FoundOption ServerConfig",
      "The lint plugin": "configs rules meta LintRule",
    },
  },
  {
    file: "errors.md",
    title: "Error classes",
    summary: "each class with its code and its fields",
    introduction:
      "Each code links to its section of [Errors](../errors.md), which says what to do about it.",
    sections: {
      "Recognizing an error": "matchesError RaftworkError ErrorCode",
      Classes: "*Error",
      "Parts of errors": "InvalidValue ValidationIssue RaftworkErrorOptions",
    },
  },
  {
    file: "http-types.md",
    title: "Types of the HTTP API",
    summary: "the bodies of requests and responses",
    introduction:
      "`raftwork/server` exports these types for programs that call the [HTTP API](../reference/http-api.md) themselves.",
    sections: {
      Requests: "*Request *Body",
      Responses: "*Answer ChangesEvent",
      "Their parts":
        "AsOf AwaitedSignal DeadLetter ExactFailure ExactValue HealthCheck OwedStep Percentiles RepeatedStep RunChartInterval RunFigures RunMatch RunRow ShapePiece StackFrame StepFigures StreamSummary Value ValuePreview WaitTimes",
    },
  },
  {
    file: "types.md",
    title: "Other types",
    summary: "types that a program rarely names, and the deprecated `ctx.patched`",
    introduction:
      "The compiler infers these types. They are exported so that it can write them into the declarations of your own library.",
    sections: {
      "Parts of the context and the client":
        "TypedWorkflowContext LaterContext AttributeCalls PromiseCalls RunCalls SagaCalls WaitForSignal WaitForAnySignal ScheduleCalls EventSource",
      "Declared messages":
        "Signals SignalsOf SignalType Queries QueriesOf QueryType Updates UpdatesOf UpdateType MessageFn None",
      Arguments:
        "StartArgs StartUpdateArgs ContinueArgs KnownName Named ScheduleOf AttributeValue AttributeChanges MetadataInput StandardSchemaV1 StandardResult",
      Deprecated: "ctx.patched",
    },
  },
];

/** The text of the index, above its list of pages. */
export const INDEX_INTRODUCTION = `These pages list every call and type of the package, by the object that has it. They are generated from the doc comments, so your editor shows the same texts. To learn how the calls work together, read the [guide](../README.md).

In the examples, \`ctx\` is the context of a workflow function, \`runtime\` an open runtime and \`run\` a handle on a run. Names such as \`order\`, \`payments\` and \`processOrder\` stand for your own values, services and workflows.

In the signatures, \`Input\` and \`Output\` are the input and the result of a workflow, \`Payload\` is what a message carries, and \`Answer\` is what its handler returns. The compiler takes them from the [definition](definition.md). An input or a payload can be left out if the definition takes none.`;
