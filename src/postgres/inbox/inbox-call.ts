/** Turns one row of the inbox into a start, a signal or a cancel. */
import * as v from "valibot";
import { type SignalInput, signalRequest } from "../../api/clients/message-requests.ts";
import type { CallBounds, SignalRequest, StartRequest } from "../../api/clients/service.ts";
import {
  type NewestWorkflows,
  startChoices,
  startOptions,
  startRequest,
} from "../../api/clients/start-request.ts";
import { describeValue } from "../../api/options.ts";
import type { RemoteSchemas, WorkflowVersion } from "../../cluster/members/remote-definitions.ts";
import { activeTracing } from "../../engine/execution/base/tracing.ts";
import type { WorkflowGroup } from "../../engine/group.ts";
import { CallTimeoutError, InvalidArgumentError } from "../../errors/index.ts";
import { checked } from "../../http-api/checked.ts";
import {
  type DecodedStart,
  decodeSignal,
  decodeStart,
  namedSignal,
  startEntries,
} from "../../http-api/start-body.ts";
import { assertWellFormed, CANCEL_NAME, nameProblem } from "../../model/base/names.ts";
import { parseJson } from "../../util/text/json-text.ts";
import { isGeneratedId } from "./generated-ids.ts";
import type { TakenRow } from "./inbox-table.ts";

/** What a request has in its query and its headers. */
const requestEntries = {
  values: v.optional(v.picklist(["plain", "exact"])),
  trace: v.optional(v.record(v.string(), v.string())),
};
const startRow = v.strictObject({ ...startEntries, ...requestEntries });
const signalRow = v.strictObject({
  workflowId: v.optional(v.string()),
  signal: namedSignal,
  ...requestEntries,
});

const cancelRow = v.strictObject({
  workflowId: v.optional(v.string()),
  cancel: v.strictObject({ reason: v.optional(v.string(), "") }),
});

/** Limits the validation of a row. */
const BOUNDS: CallBounds = { timeoutMs: 10_000, abortSignal: undefined };

/** A start waits half of this for an ending run, in ms. Then its row is put back. */
const CALL_MS = 2000;

/** The call that a row asks for. */
export type InboxCall =
  | InboxStart
  | { readonly type: "signal"; readonly workflowId: string; readonly signal: SignalInput }
  | { readonly type: "cancel"; readonly workflowId: string; readonly reason: string };

interface InboxStart extends Omit<DecodedStart, "update"> {
  readonly type: "start";
  readonly workflowId: string | undefined;
  readonly trace: Readonly<Record<string, string>> | undefined;
}

/** The leader that makes the calls. */
export interface CallingLeader {
  readonly group: WorkflowGroup;
  readonly workflows: NewestWorkflows;
  readonly schemas: RemoteSchemas;
  readonly term: number;
}

/**
 * Reads the two columns that an application sets.
 * @throws {InvalidArgumentError}
 * @throws {MalformedBytesError}
 */
export function decodeRow(column: string | null, text: string): InboxCall {
  const field = "the body";
  const parsed = parseJson(text);
  if (parsed.type !== "value") throw new InvalidArgumentError({ field, ...parsed });
  const keys = dropNulls(parsed.value);
  dropNulls(keys["signal"]);
  if (keys["workflow"] === CANCEL_NAME) {
    const { workflow: _, input: cancel, ...rest } = keys;
    return decodeCancel(column, { ...rest, cancel });
  }
  if ("cancel" in keys) return decodeCancel(column, keys);
  if ("signal" in keys && !("workflow" in keys)) {
    const { signal, values, workflowId } = checked(signalRow, parsed.value, field);
    const target = workflowIdOf(column, workflowId) as string;
    assertWellFormed(target, "workflow_id");
    return { type: "signal", workflowId: target, signal: decodeSignal(signal, values === "exact") };
  }
  const { values, trace, ...body } = checked(startRow, parsed.value, field);
  const workflowId = (body.workflowId = workflowIdOf(column, body.workflowId));
  const { workflow, input, options } = decodeStart(body, values === "exact");
  assertWellFormed(workflow, "workflow in the body");
  return {
    type: "start",
    workflowId,
    workflow,
    input,
    options: startOptions(options, null),
    trace,
  };
}

function decodeCancel(column: string | null, body: Record<string, unknown>): InboxCall {
  dropNulls(body["cancel"]);
  const { workflowId, cancel } = checked(cancelRow, body, "the body");
  const target = workflowIdOf(column, workflowId) as string;
  assertWellFormed(target, "workflow_id");
  if (cancel.reason !== "") assertWellFormed(cancel.reason, "cancel.reason in the body");
  return { type: "cancel", workflowId: target, reason: cancel.reason };
}

/** SQL, and the JSON of many languages, write null for an option that is not set. */
function dropNulls(value: unknown): Record<string, unknown> {
  const fields = (
    typeof value === "object" && !Array.isArray(value) ? (value ?? {}) : {}
  ) as Record<string, unknown>;
  for (const key in fields) if (fields[key] === null && key !== "input") delete fields[key];
  return fields;
}

function workflowIdOf(column: string | null, inBody: string | undefined): string | undefined {
  if (column === null || (inBody ?? column) === column) return column ?? inBody;
  const expected = `that of the column workflow_id, ${describeValue(column)}`;
  throw new InvalidArgumentError({
    field: "workflowId in the body",
    expected,
    found: describeValue(inBody),
  });
}

/**
 * Validates a call and makes it. Unless the leader's term has ended, a rejection means that this
 * try had no effect.
 */
export async function makeCall(
  row: TakenRow,
  call: InboxCall,
  leader: CallingLeader,
): Promise<unknown> {
  const { calls, callContext } = leader.group;
  const { applyLoop, logger, nodeId } = callContext.parts;
  const { timeoutMs, abortSignal } = BOUNDS;
  const bounds = {
    timeoutMs: CALL_MS,
    abortSignal,
    requestId: requestIdOf(row),
    term: leader.term,
  };
  const late = (): Error => new CallTimeoutError({ peer: nodeId, method: "validate", timeoutMs });
  if (call.type === "cancel")
    return calls.cancel({ workflowId: call.workflowId, runNumber: null }, call.reason, bounds);
  if (call.type === "signal") {
    const run = applyLoop.machine.activeRun(call.workflowId);
    const workflow = run && { name: run.workflowName, version: run.workflowVersion };
    const validate = () => validSignal(call.signal, workflow, leader);
    const signal = await callContext.bounded(BOUNDS, validate, late);
    return calls.signal({ workflowId: call.workflowId, runNumber: null }, signal, bounds);
  }
  const request = await callContext.bounded(BOUNDS, () => validStart(row, call, leader), late);
  const start = (): Promise<unknown> => calls.start(request, bounds);
  return activeTracing(logger)?.inRequest(Object.entries(call.trace ?? {}), start) ?? start();
}

/**
 * True if the state has accepted the row, perhaps from a leader with other code or limits. `call`
 * is null if this one cannot read it.
 */
export function isDelivered(
  row: TakenRow,
  call: InboxCall | null,
  { group }: CallingLeader,
): boolean {
  const workflowId = call?.workflowId ?? row.workflowId ?? row.requestId;
  if (nameProblem(workflowId) !== null) return false;
  const requestId = requestIdOf(row);
  return (["RunStart", "Signal", "Cancel"] as const).some((type) => {
    const result = group.callContext.parts.applyLoop.machine.requestResult({
      type,
      workflowId,
      requestId,
    });
    return (
      result !== undefined &&
      "outcome" in result &&
      ["started", "existing", "done"].includes(result.outcome)
    );
  });
}

function requestIdOf({ requestId }: TakenRow): Uint8Array {
  return new Uint8Array(Buffer.from(requestId.replaceAll("-", ""), "hex"));
}

async function validStart(
  row: TakenRow,
  call: InboxStart,
  leader: CallingLeader,
): Promise<StartRequest> {
  const { payloadBytesMax } = leader.group.callContext.parts;
  const { options } = call;
  const choices = startChoices(options, payloadBytesMax);
  const { workflow, input, sentInput } = await leader.workflows.newestOf(
    call.workflow,
    call.input,
    options.version,
  );
  const signal = options.signal && (await validSignal(options.signal, workflow, leader));
  // The delay counts from the insert.
  const startDelayMs = Math.ceil(choices.startDelayMs - Math.max(0, row.ageMs));
  const { workflowId } = choices;
  const chosen = workflowId === undefined || isGeneratedId(workflowId) ? undefined : workflowId;
  return startRequest(workflow, input, {
    choices: { ...choices, workflowId: chosen, startDelayMs },
    signal,
    payloadBytesMax,
    uuid: () => workflowId ?? row.requestId,
    sentInput,
  });
}

/**
 * The sender cannot choose a node that has the signal's schema, so a leader without it asks one.
 */
async function validSignal(
  signal: SignalInput,
  workflow: WorkflowVersion | undefined,
  { group, schemas }: CallingLeader,
): Promise<SignalRequest> {
  const { registry, payloadBytesMax: limitBytes } = group.callContext.parts;
  const { name = "", version = 0 } = workflow ?? {};
  const definition = registry.get(name, version);
  const request = await signalRequest(signal, {
    call: "signal",
    workflowName: name,
    definition,
    limitBytes,
  });
  if (workflow === undefined || definition !== undefined) return request;
  const { input } = await schemas.prepare(
    { name, version, signal: signal.name },
    request.payload,
    BOUNDS,
  );
  return { ...request, payload: input };
}
