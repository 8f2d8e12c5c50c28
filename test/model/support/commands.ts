// fast-check generators of commands, for the wire format and machine tests.
import * as fc from "fast-check";
import type {
  Admit,
  AttributesSet,
  Cancel,
  Checkpoint,
  ChildAdopt,
  ChildEnded,
  ChildPolicy,
  Command,
  Deliver,
  Failure,
  ForkOrigin,
  MemberJoin,
  MemberLeave,
  MemberPublish,
  Outcome,
  Pause,
  PromiseSettled,
  QueueOverrides,
  QueueSet,
  Resume,
  Retire,
  RunComplete,
  RunContinueAsNew,
  RunFail,
  RunFork,
  RunStart,
  RunSuspended,
  Send,
  Sent,
  Signal,
  StepAttemptFailed,
  StepAttemptStarted,
  StepHeartbeat,
  StepPlaced,
  StreamWrite,
  TerminateCall,
  TerminateRun,
  TimerCancelled,
  TimerFired,
  TimerSet,
  Update,
  UpdateCompleted,
} from "../../../src/model/commands/command.ts";
import { UNHANDLED_REASONS } from "../../../src/model/commands/fields/command-choices.ts";
import { encodeFailureHandler } from "../../../src/model/commands/fields/failure-handler.ts";
import type { Attribute } from "../../../src/model/state/attribute.ts";

export const bytes16: fc.Arbitrary<Uint8Array> = fc.uint8Array({ minLength: 16, maxLength: 16 });
export const anyText: fc.Arbitrary<string> = fc.string({ unit: "grapheme", maxLength: 12 });
export const anyNumber: fc.Arbitrary<number> = fc.oneof(fc.nat({ max: 300 }), fc.maxSafeNat());
const uint32 = fc.oneof(fc.nat({ max: 300 }), fc.nat({ max: 0xffffffff }));
const payload = fc.uint8Array({ maxLength: 40 });

export const failure: fc.Arbitrary<Failure> = fc.letrec<{ failure: Failure }>((tie) => ({
  failure: fc.record<Failure>({
    name: fc.constantFrom("Error", "TypeError", "CardDeclined"),
    message: anyText,
    stack: anyText,
    code: fc.constantFrom("", "E_NO"),
    fields: payload,
    cause: fc.option(tie("failure"), { maxDepth: 2, depthSize: "small" }),
    errors: fc.constant(null),
  }),
})).failure;

export const aggregate: fc.Arbitrary<Failure> = fc
  .tuple(failure, fc.array(failure, { maxLength: 3 }))
  .map(([outer, errors]) => ({ ...outer, name: "AggregateError", errors }));

const outcome: fc.Arbitrary<Outcome> = fc.oneof(
  payload.map((value): Outcome => ({ type: "value", payload: value })),
  fc.oneof(failure, aggregate).map((value): Outcome => ({ type: "failure", failure: value })),
);

const ref = {
  workflowId: fc.string({ unit: fc.constantFrom("a", "/", "é", "😀", "1"), minLength: 1 }),
  runId: bytes16,
};
const call = {
  workflowId: ref.workflowId,
  runNumber: fc.option(anyNumber.filter((number) => number > 0)),
  requestId: bytes16,
  follow: fc.constant(true),
  workflowName: fc.constantFrom("order", "注文"),
};
/** Values of a duration or payload that is present. */
const some = anyNumber.filter((number) => number > 0);
const somePayload = fc.uint8Array({ minLength: 1, maxLength: 40 });
const key = fc.constantFrom("step:a#0", "sleep#0", "item#1/step:b%2F#12");
/** Fields that all calls have, with the optional ones present or absent. */
const CALL = ["type", "workflowId", "runNumber", "requestId"] as const;
const message = {
  ...call,
  name: fc.constantFrom("approved", "許可"),
  payload,
  historyEventsMax: anyNumber,
  historyBytesMax: anyNumber,
  keepId: fc.constant(true),
};
const MESSAGE = [...CALL, "name", "payload", "historyEventsMax", "historyBytesMax"] as const;
const reasoned = { ...call, reason: anyText };
const REASONED = [...CALL, "reason"] as const;

/** Any attribute; without a value it is hidden. */
export const attribute: fc.Arbitrary<Attribute> = fc.record({
  name: fc.constantFrom("stage", "total", "Größe", "a/b"),
  value: fc.oneof(
    fc.string({ unit: "grapheme", maxLength: 9 }),
    fc.double({ noNaN: true, noDefaultInfinity: true }).map((number) => number + 0),
    fc.boolean(),
    fc.date({ noInvalidDate: true }),
    fc.array(fc.constantFrom("gift", "red", "", "\0", "\u0001"), { maxLength: 4 }),
    fc.constant(null),
  ),
});

const forkedFrom: fc.Arbitrary<ForkOrigin> = fc.record(
  {
    ...ref,
    runNumber: anyNumber,
    copiedThrough: anyNumber,
    dice: fc.array(fc.record({ before: anyNumber, runId: bytes16 }), { maxLength: 2 }),
    keepsIds: fc.constant(true),
  },
  { requiredKeys: ["workflowId", "runId", "runNumber", "copiedThrough", "dice"] },
);
const stub = fc.record(
  {
    parts: fc.array(fc.record({ throughSeq: anyNumber, hash: payload }), { maxLength: 3 }),
    parent: fc.record({ ...ref, runNumber: anyNumber, key }),
    forkedFrom,
    waitMs: some,
    recalledParts: fc.integer({ min: 1, max: 100 }),
  },
  { requiredKeys: ["parts"] },
);
const policy: fc.Arbitrary<ChildPolicy> = fc.record(
  {
    onClose: fc.constantFrom("terminate", "cancel", "abandon"),
    onCancel: fc.constantFrom("wait", "try", "abandon"),
    keepOnContinueAsNew: fc.constant(true),
  },
  { requiredKeys: ["onClose", "onCancel"] },
);
const queueName = fc.constantFrom("mail", "郵便");
const place = fc.record({
  queue: queueName,
  key: fc.constantFrom("", "acme"),
  priority: fc.constantFrom(0, -1, 2.5),
});
const rate = fc.record({ limit: some, perMs: some });
const limits: fc.Arbitrary<QueueOverrides> = fc.record(
  {
    concurrency: fc.option(some),
    rate: fc.option(rate),
    keyConcurrency: fc.option(some),
    keyRate: fc.option(rate),
  },
  { requiredKeys: [] },
);

const start: fc.Arbitrary<RunStart> = fc.record(
  {
    type: fc.constant("RunStart" as const),
    ...ref,
    requestId: bytes16,
    workflowName: fc.constantFrom("order", "注文"),
    workflowVersion: uint32,
    input: payload,
    ifRunning: fc.constantFrom<RunStart["ifRunning"]>("useExisting", "fail", "terminateExisting"),
    ifClosed: fc.constantFrom<RunStart["ifClosed"]>(
      "useExisting",
      "startNew",
      "startNewIfFailed",
      "fail",
    ),
    runTimeoutMs: some,
    startDelayMs: some,
    attributes: somePayload,
    memo: somePayload,
    retentionMs: some,
    historyEventsMax: some,
    historyBytesMax: some,
    rules: uint32.filter((rules) => rules > 0),
    parent: fc.record({ ...ref, runNumber: anyNumber, key }),
    signal: fc.record({ requestId: fc.option(bytes16), name: message.name, payload }),
    searchable: fc.array(attribute, { minLength: 1, maxLength: 3 }),
    scheduledTime: anyNumber,
    forkedFrom,
    place,
    formerPlace: place,
    debounceMs: some,
    debounceMaxMs: some,
    debounceKey: fc.constantFrom("acme", "é"),
    metadata: fc.constant(Uint8Array.from(Buffer.from('\0{"raftwork:metadata":{"a":"b"}}'))),
    onFailure: fc
      .constantFrom(null, {
        workflowName: "alert",
        workflowVersion: 1,
        runTimeoutMs: 0,
        retentionMs: 5,
        queue: "mail",
      })
      .map((handler) => Uint8Array.from(encodeFailureHandler(handler))),
    awaitsEnd: fc.constant(true),
    inputDigest: bytes16,
    acceptsOtherInput: fc.constant(true),
    trace: fc.constantFrom(
      `{"traceparent":"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"}`,
    ),
  },
  {
    requiredKeys: [
      "type",
      "workflowId",
      "runId",
      "requestId",
      "workflowName",
      "workflowVersion",
      "input",
      "ifRunning",
      "ifClosed",
    ],
  },
);

const retention = fc.record({ ageMs: anyNumber, endedRunsMax: anyNumber }, { requiredKeys: [] });

const retire: fc.Arbitrary<Retire> = fc.record<Retire>(
  {
    type: fc.constant("Retire" as const),
    runs: fc.array(
      fc
        .record({ ...ref, runNumber: anyNumber, fromSeq: anyNumber, rows: fc.nat({ max: 500 }) })
        .map(({ rows, fromSeq, ...run }) => ({
          ...run,
          ...(rows % 2 === 0 && { keepsId: true }),
          fromSeq: Math.min(fromSeq, Number.MAX_SAFE_INTEGER - rows),
          throughSeq: Math.min(fromSeq, Number.MAX_SAFE_INTEGER - rows) + rows,
        })),
      { maxLength: 4 },
    ),
    requests: fc.array(fc.record({ workflowId: ref.workflowId, requestId: bytes16 }), {
      maxLength: 4,
    }),
    requestsBefore: anyNumber,
    retention,
    ids: fc.array(
      fc.record(
        {
          workflowId: ref.workflowId,
          runNumber: anyNumber,
          isRaised: fc.constant(true),
          retentionMs: some,
        },
        { requiredKeys: ["workflowId", "runNumber"] },
      ),
      { minLength: 1, maxLength: 3 },
    ),
    held: fc.array(
      fc.record({
        ...ref,
        runNumber: anyNumber,
        requestIds: fc.array(bytes16, { maxLength: 3 }),
      }),
      { minLength: 1, maxLength: 3 },
    ),
    kept: fc.array(fc.record({ ...ref, runNumber: anyNumber, retentionMs: anyNumber }), {
      minLength: 1,
      maxLength: 3,
    }),
  },
  { requiredKeys: ["type", "runs", "requests", "requestsBefore"] },
);

const tookMs = fc.integer({ min: 1, max: 2 ** 40 });

const ranges = fc.array(fc.record({ from: anyNumber, through: anyNumber }), { maxLength: 3 });
const messageRanges = fc.array(
  fc.record(
    { from: anyNumber, through: anyNumber, reason: fc.constantFrom(...UNHANDLED_REASONS) },
    { requiredKeys: ["from", "through"] },
  ),
  { minLength: 1, maxLength: 3 },
);
const status = fc.constantFrom<ChildEnded["status"]>("running", "completed", "continuedAsNew");
const promiseSettled = fc.record<PromiseSettled>({
  type: fc.constant("PromiseSettled" as const),
  workflowId: call.workflowId,
  runNumber: call.runNumber,
  requestId: call.requestId,
  key,
  outcome,
});

const sentCall = fc.oneof(
  start,
  fc.record<Signal>(
    { type: fc.constant("Signal" as const), ...message },
    { requiredKeys: [...MESSAGE] },
  ),
  fc.record<Cancel>(
    { type: fc.constant("Cancel" as const), ...reasoned, isRequested: fc.constant(true) },
    { requiredKeys: [...REASONED] },
  ),
  promiseSettled,
);

/** Every type of command, with any content that the decoder accepts. */
export const command: fc.Arbitrary<Command> = fc.oneof(
  start,
  fc.record<Checkpoint>(
    {
      type: fc.constant("Checkpoint" as const),
      ...ref,
      key,
      outcome,
      tookMs,
      calledAtMs: tookMs,
      unparkedBy: fc.constantFrom("operator" as const, "stop" as const),
    },
    { requiredKeys: ["type", "workflowId", "runId", "key", "outcome"] },
  ),
  fc.record<Checkpoint>({
    type: fc.constant("Checkpoint" as const),
    ...ref,
    key,
    outcome: outcome.map((one) => (one.type === "value" ? { ...one, isAppend: true } : one)),
  }),
  fc.record<StepAttemptStarted>(
    {
      type: fc.constant("StepAttemptStarted" as const),
      ...ref,
      key,
      attempt: uint32,
      interrupted: fc.constant(true),
      survived: fc.constant(true),
    },
    { requiredKeys: ["type", "workflowId", "runId", "key", "attempt"] },
  ),
  fc.record<StepPlaced>({
    type: fc.constant("StepPlaced" as const),
    ...ref,
    key,
    attempt: uint32,
    replicaId: anyNumber,
  }),
  fc.record<StepAttemptFailed>(
    {
      type: fc.constant("StepAttemptFailed" as const),
      ...ref,
      key,
      attempt: uint32,
      failure,
      retryDelayMs: anyNumber,
      lastHeartbeat: somePayload,
      tookMs,
      parking: fc.record(
        {
          idempotencyKey: key,
          refusesValue: fc.constant(true),
          isOutcomeUnknown: fc.constant(true),
          hasEffect: fc.constant(true),
        },
        { requiredKeys: ["idempotencyKey"] },
      ),
    },
    {
      requiredKeys: ["type", "workflowId", "runId", "key", "attempt", "failure", "retryDelayMs"],
    },
  ),
  fc.record<StepHeartbeat>({
    type: fc.constant("StepHeartbeat" as const),
    ...ref,
    key,
    attempt: uint32,
    details: payload,
  }),
  fc.record<StreamWrite>({
    type: fc.constant("StreamWrite" as const),
    ...ref,
    key,
    term: anyNumber,
    attempt: uint32,
    first: anyNumber,
    bytesMax: anyNumber,
    written: fc.array(
      fc.record({
        stream: fc.constantFrom("tokens", "進捗"),
        chunks: fc.array(somePayload, { maxLength: 3 }),
      }),
      { maxLength: 3 },
    ),
  }),
  fc.record<TimerSet>({
    type: fc.constant("TimerSet" as const),
    ...ref,
    key,
    due: fc.oneof(
      anyNumber.map((durationMs) => ({ durationMs })),
      anyNumber.map((deadlineMs) => ({ deadlineMs })),
    ),
  }),
  fc.record<TimerFired>(
    { type: fc.constant("TimerFired" as const), ...ref, key, settles: fc.constant(true) },
    { requiredKeys: ["type", "workflowId", "runId", "key"] },
  ),
  fc.record<TimerCancelled>({ type: fc.constant("TimerCancelled" as const), ...ref, key }),
  fc.record<Signal>(
    {
      type: fc.constant("Signal" as const),
      ...message,
      withStart: fc.constant(true),
      isInherited: fc.constant(true),
      callId: message.requestId,
    },
    { requiredKeys: [...MESSAGE] },
  ),
  fc.record<Update>(
    { type: fc.constant("Update" as const), ...message },
    { requiredKeys: [...MESSAGE] },
  ),
  promiseSettled,
  fc.record<UpdateCompleted>({
    type: fc.constant("UpdateCompleted" as const),
    ...ref,
    requestId: bytes16,
    key,
    outcome,
  }),
  fc.record<Cancel>(
    { type: fc.constant("Cancel" as const), ...reasoned, isRequested: fc.constant(true) },
    { requiredKeys: [...REASONED] },
  ),
  fc.record<TerminateRun>({ type: fc.constant("Terminate" as const), ...ref, reason: anyText }),
  fc.record<TerminateCall>(
    { type: fc.constant("Terminate" as const), ...reasoned, isRequested: fc.constant(true) },
    { requiredKeys: [...REASONED] },
  ),
  fc.record<Pause>(
    { type: fc.constant("Pause" as const), ...reasoned, stepKey: key },
    { requiredKeys: [...REASONED] },
  ),
  fc.record<Resume>(
    {
      type: fc.constant("Resume" as const),
      ...reasoned,
      onlySteps: fc.constant(true),
      stepKey: key,
    },
    { requiredKeys: [...REASONED] },
  ),
  promiseSettled.map((settled) => ({ ...settled, type: "StepSettled" as const })),
  fc.record<RunSuspended>({ type: fc.constant("RunSuspended" as const), ...ref, seq: anyNumber }),
  fc.record<RunComplete>(
    {
      type: fc.constant("RunComplete" as const),
      ...ref,
      value: payload,
      consumedThrough: anyNumber,
      allSeen: fc.constant(true),
      unconsumed: fc.array(anyNumber, { minLength: 1, maxLength: 3 }),
      unused: messageRanges,
      passed: fc.array(anyNumber, { minLength: 1, maxLength: 3 }),
    },
    { requiredKeys: ["type", "workflowId", "runId", "value", "consumedThrough"] },
  ),
  fc.record<RunFail>(
    {
      type: fc.constant("RunFail" as const),
      ...ref,
      failure,
      consumedThrough: anyNumber,
      kind: fc.constant("cancelled" as const),
      isThrown: fc.constant(true),
      unhandled: messageRanges,
      allSeen: fc.constant(true),
    },
    { requiredKeys: ["type", "workflowId", "runId", "failure", "consumedThrough"] },
  ),
  fc
    .record(
      {
        start,
        forkedFrom,
        kept: ranges,
        isCancelled: fc.constant(true as const),
        place,
        openChildren: fc.array(key, { minLength: 1, maxLength: 2 }),
        relatives: fc.array(fc.record({ workflowId: ref.workflowId, runNumber: anyNumber }), {
          minLength: 1,
          maxLength: 2,
        }),
      },
      { requiredKeys: ["start", "forkedFrom", "kept"] },
    )
    .map(({ start: first, forkedFrom: origin, ...rest }): RunFork => {
      const { workflowId, requestId } = first;
      const begins = { ...first, forkedFrom: origin };
      return { type: "RunFork", workflowId, requestId, start: begins, ...rest };
    }),
  fc.record<RunContinueAsNew>(
    {
      type: fc.constant("RunContinueAsNew" as const),
      ...ref,
      consumedThrough: anyNumber,
      kept: ranges,
      start,
      unfinished: messageRanges,
      tookBatch: fc.constant(true),
    },
    { requiredKeys: ["type", "workflowId", "runId", "consumedThrough", "kept", "start"] },
  ),
  fc.record<AttributesSet>({
    type: fc.constant("AttributesSet" as const),
    ...ref,
    key: fc.constant("attributes#0"),
    attributes: fc.array(attribute, { maxLength: 3 }),
    removed: fc.array(fc.constantFrom("stage", "total"), { maxLength: 2 }),
  }),
  fc.record(
    { type: fc.constant("RunClosing" as const), ...ref, onlyCleanUp: fc.constant(true) },
    { requiredKeys: ["type", "workflowId", "runId"] },
  ),
  retire,
  fc.record<MemberJoin>(
    {
      labels: fc.array(ref.workflowId, { minLength: 1, maxLength: 3 }),
      votersMax: fc.constantFrom(3, 5, 7),
      founders: fc.array(ref.workflowId, { minLength: 1, maxLength: 3 }),
      type: fc.constant("MemberJoin" as const),
      nodeId: ref.workflowId,
      incarnation: anyNumber,
      address: anyText,
      replicaId: anyNumber,
      commandLevel: uint32.map((level) => Math.max(level, 1)),
    },
    { requiredKeys: ["type", "nodeId", "incarnation", "address", "replicaId", "commandLevel"] },
  ),
  fc.record<MemberPublish>(
    {
      type: fc.constant("MemberPublish" as const),
      nodeId: ref.workflowId,
      incarnation: anyNumber,
      workflows: fc.array(
        fc.record({
          name: ref.workflowId,
          versions: fc.array(
            uint32.map((version) => Math.max(version, 1)),
            { maxLength: 4 },
          ),
        }),
        { maxLength: 4 },
      ),
      handsOver: fc.constant(true),
      retention,
    },
    { requiredKeys: ["type", "nodeId", "incarnation", "workflows"] },
  ),
  fc.record<MemberLeave>({
    type: fc.constant("MemberLeave" as const),
    nodeId: ref.workflowId,
    replicaId: anyNumber,
  }),
  fc.record<Sent>(
    {
      type: fc.constant("Sent" as const),
      ...ref,
      key,
      outcome: fc.constantFrom<Sent["outcome"]>("started", "done", "otherWorkflow", "closing"),
      runNumber: anyNumber,
      status,
      existing: fc.option(fc.record({ workflowName: call.workflowName, workflowVersion: uint32 })),
      full: fc.record({ historyLength: some, historyBytes: anyNumber }),
    },
    {
      requiredKeys: [
        "type",
        "workflowId",
        "runId",
        "key",
        "outcome",
        "runNumber",
        "status",
        "existing",
      ],
    },
  ),
  fc.record<ChildEnded>({
    type: fc.constant("ChildEnded" as const),
    ...ref,
    key,
    status,
    end: payload,
  }),
  fc.record<Admit>(
    {
      type: fc.constant("Admit" as const),
      queue: queueName,
      runs: fc.array(fc.record(ref), { maxLength: 3 }),
      windowMs: anyNumber,
      nextInCycle: fc.integer({ min: 1, max: 10 }),
      stepKeys: fc.array(queueName, { minLength: 1, maxLength: 3 }),
    },
    { requiredKeys: ["type", "queue", "runs", "windowMs"] },
  ),
  fc.record<QueueSet>(
    {
      type: fc.constant("QueueSet" as const),
      name: queueName,
      requestId: bytes16,
      isPaused: fc.boolean(),
      limits: fc.option(limits),
    },
    { requiredKeys: ["type", "name", "requestId"] },
  ),
  fc.record(
    {
      type: fc.constant("RunDelete" as const),
      ...ref,
      runNumber: anyNumber,
      requestId: bytes16,
      held: fc.array(bytes16, { maxLength: 3 }),
      holdsMore: fc.constant(true),
      onlyMarks: fc.constant(true),
      unmarks: fc.constant(true),
      isDecided: fc.constant(true),
      dropsHandler: fc.constant(true),
      freesId: fc.constant(true),
      isLast: fc.constant(true),
    },
    { requiredKeys: ["type", "workflowId", "runId", "runNumber", "requestId", "held"] },
  ),
  fc.record(
    {
      type: fc.constant("RunDismiss" as const),
      ...ref,
      runNumber: anyNumber,
      requestId: bytes16,
      reason: key,
      onlyHandler: fc.constant(true),
    },
    { requiredKeys: ["type", "workflowId", "runId", "runNumber", "requestId", "reason"] },
  ),
  fc.record({
    type: fc.constant("RunUnhandled" as const),
    ...ref,
    runNumber: anyNumber,
    unhandled: fc.oneof(ranges, messageRanges),
  }),
  fc.record({
    type: fc.constant("HistoryArchive" as const),
    runs: fc.array(fc.record({ ...ref, runNumber: anyNumber, stub }), { maxLength: 2 }),
  }),
  fc.record({
    type: fc.constant("HistoryRecall" as const),
    workflowId: ref.workflowId,
    runNumber: anyNumber,
    events: payload,
  }),
  fc.record({ type: fc.constant("ClusterRelease" as const), requestId: bytes16 }),
  fc.record({
    type: fc.constant("EnvironmentSet" as const),
    requestId: bytes16,
    environment: queueName,
    holds: fc.boolean(),
    replaces: fc.option(queueName, { nil: undefined }),
  }),
  fc.record<Deliver>({
    type: fc.constant("Deliver" as const),
    rows: fc.array(fc.record({ workflowId: ref.workflowId, runNumber: anyNumber, key }), {
      maxLength: 3,
    }),
  }),
  fc
    .tuple(
      fc.record<Send>({
        type: fc.constant("Send" as const),
        ...ref,
        key,
        call: sentCall,
        child: fc.option(policy),
      }),
      fc.record({ knownAt: some }, { requiredKeys: [] }),
    )
    .map(([send, known]) => ({ ...send, ...known })),
  fc.record<ChildAdopt>({
    type: fc.constant("ChildAdopt" as const),
    ...ref,
    key,
    child: fc.record({ workflowId: ref.workflowId, runNumber: anyNumber, policy }),
    restart: fc.option(start),
  }),
);
