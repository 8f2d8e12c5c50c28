/** Routes that start, change or query runs. They delegate to the runtime and the run's handle. */
import * as v from "valibot";
import type { CallOptions, StartOptions, WorkflowRun } from "../api/run.ts";
import type { RunHandle } from "../api/run-handle.ts";
import type { Duration } from "../util/duration.ts";
import { messageAnswer, startedAnswer, value } from "./answer-schemas.ts";
import type {
  ForkRunRequest,
  MessageBody,
  ReasonBody,
  SignalBody,
  StartedAnswer,
  StartRunRequest,
} from "./answers.ts";
import { consistency, whole } from "./query-schemas.ts";
import { type Route, type RouteCall, route } from "./route.ts";
import { targetOf } from "./run-reads.ts";
import { decodeInput, shownValue } from "./values.ts";

const duration = v.union([v.number(), v.string()]);
const valuesByName = v.record(v.string(), value);

const startRun: v.GenericSchema<unknown, StartRunRequest> = v.strictObject({
  workflow: v.string(),
  version: v.optional(v.number()),
  workflowId: v.optional(v.string()),
  input: v.optional(value),
  ifRunning: v.optional(v.picklist(["useExisting", "fail", "terminateExisting"])),
  ifClosed: v.optional(v.picklist(["useExisting", "startNew", "startNewIfFailed", "fail"])),
  runTimeout: v.optional(duration),
  startDelay: v.optional(duration),
  queueKey: v.optional(v.string()),
  priority: v.optional(v.number()),
  debounce: v.optional(v.strictObject({ wait: duration, maxWait: v.optional(duration) })),
  attributes: v.optional(valuesByName),
  memo: v.optional(valuesByName),
});
const signalBody: v.GenericSchema<unknown, SignalBody> = v.strictObject({
  payload: v.optional(value),
});
const messageBody: v.GenericSchema<unknown, MessageBody> = v.strictObject({
  input: v.optional(value),
});
const reasonBody: v.GenericSchema<unknown, ReasonBody> = v.strictObject({
  reason: v.optional(v.string()),
});
const noBody: v.GenericSchema<unknown, object> = v.strictObject({});
const rerunBody: v.GenericSchema<unknown, { readonly version?: number | undefined }> =
  v.strictObject({ version: v.optional(v.number()) });
const forkBody: v.GenericSchema<unknown, ForkRunRequest> = v.strictObject({
  from: v.optional(v.union([v.string(), v.number()])),
  workflowId: v.optional(v.string()),
  version: v.optional(v.number()),
  input: v.optional(value),
  keepSignals: v.optional(v.boolean()),
  queued: v.optional(v.boolean()),
});

const query = { run: whole({ min: 1, max: Number.MAX_SAFE_INTEGER }) };

type RunCall<Body> = RouteCall<{ run?: number | undefined }, Body>;

/** The routes that start, change or query runs. */
export const runCalls: readonly Route[] = [
  route({
    method: "POST",
    path: "/runs",
    role: "operate",
    summary: "Starts a run, or returns the existing run with the same workflow id",
    idempotencyKey: "The workflow id, unless the body has one",
    body: startRun,
    answers: { 200: startedAnswer, 201: startedAnswer },
    handle: async ({ node, body, view, request }) => {
      const { workflow, input, attributes, memo, runTimeout, startDelay, debounce, ...choices } =
        body;
      const given = (field: string, sent: typeof input): unknown =>
        decodeInput(sent, field, view.isExact);
      const options: StartOptions & CallOptions = {
        workflowId: request.headers.get("idempotency-key") ?? undefined,
        ...choices,
        runTimeout: runTimeout as Duration | undefined,
        startDelay: startDelay as Duration | undefined,
        debounce: debounce as StartOptions["debounce"],
        attributes: given("attributes", attributes) as StartOptions["attributes"],
        memo: given("memo", memo) as StartOptions["memo"],
      };
      const run = await node.runtime.startWorkflow(workflow, given("input", input), options);
      const { workflowId, runNumber, started } = run;
      const answer = { workflowId, runNumber: runNumber ?? 0, started };
      return { status: started ? 201 : 200, body: answer };
    },
  }),
  route({
    method: "POST",
    path: "/runs/{id}/signals/{name}",
    role: "operate",
    summary: "Sends a signal; the header idempotency-key is its id",
    idempotencyKey: "Id of the signal: a repeated one is delivered once",
    query,
    body: signalBody,
    answers: { 204: null },
    handle: async (call) => {
      const { path, body, view, request } = call;
      const signalId = request.headers.get("idempotency-key") ?? undefined;
      const payload = decodeInput(body.payload, "payload", view.isExact);
      await runOf(call).signal(path["name"] ?? "", payload, { signalId });
      return { status: 204 };
    },
  }),
  route({
    method: "POST",
    path: "/runs/{id}/updates/{name}",
    role: "operate",
    summary: "Sends an update and waits for its result; the header idempotency-key is its id",
    idempotencyKey: "Id of the update: a repeated one returns the first result",
    query,
    body: messageBody,
    answers: { 200: messageAnswer },
    handle: async (call) => {
      const { path, body, view, request } = call;
      const updateId = request.headers.get("idempotency-key") ?? undefined;
      const input = decodeInput(body.input, "input", view.isExact);
      const update = await runOf(call).startUpdate(path["name"] ?? "", { input, updateId });
      const answer = await update.result({ abortSignal: request.signal });
      return { status: 200, body: answerBody(shownValue(answer, view)) };
    },
  }),
  route({
    method: "POST",
    path: "/runs/{id}/queries/{name}",
    role: "read",
    summary: "Sends a query and returns its result",
    query: { ...query, consistency },
    body: messageBody,
    answers: { 200: messageAnswer },
    handle: async (call) => {
      const { path, body, view } = call;
      const input = decodeInput(body.input, "input", view.isExact);
      const run = runOf(call) as unknown as RunHandle;
      const answer = await run.queryWith(call.query, path["name"] ?? "", input);
      return { status: 200, body: answerBody(shownValue(answer, view)) };
    },
  }),
  route({
    method: "POST",
    path: "/runs/{id}/cancel",
    role: "operate",
    summary: "Requests cancellation of a run",
    query,
    body: reasonBody,
    answers: { 204: null },
    handle: async (call) => done(runOf(call).cancel(call.body)),
  }),
  route({
    method: "POST",
    path: "/runs/{id}/terminate",
    role: "operate",
    summary: "Terminates a run immediately, without cleanup",
    query,
    body: reasonBody,
    answers: { 204: null },
    handle: async (call) => done(runOf(call).terminate(call.body)),
  }),
  route({
    method: "POST",
    path: "/runs/{id}/pause",
    role: "operate",
    summary: "Pauses a run",
    query,
    body: reasonBody,
    answers: { 204: null },
    handle: async (call) => done(runOf(call).pause(call.body)),
  }),
  route({
    method: "POST",
    path: "/runs/{id}/resume",
    role: "operate",
    summary: "Resumes a paused run",
    query,
    body: noBody,
    answers: { 204: null },
    handle: async (call) => done(runOf(call).resume()),
  }),
  route({
    method: "POST",
    path: "/runs/{id}/retry",
    role: "operate",
    summary:
      "Immediately retries a run's waiting steps, or the run itself if it is blocked on this node",
    query,
    body: noBody,
    answers: { 204: null },
    handle: async (call) => done(runOf(call).retry()),
  }),
  route({
    method: "POST",
    path: "/runs/{id}/rerun",
    role: "operate",
    summary: "Starts an ended run again with the same id, input and options",
    query,
    body: rerunBody,
    answers: { 201: startedAnswer },
    handle: async (call) => {
      const { version } = call.body;
      return started(await runOf(call).fork({ from: 0, keepSignals: false, version }));
    },
  }),
  route({
    method: "POST",
    path: "/runs/{id}/fork",
    role: "operate",
    summary: "Starts a new run from a point in another run's history, by default its failure",
    query,
    body: forkBody,
    answers: { 201: startedAnswer },
    handle: async (call) => {
      const { input, ...choices } = call.body;
      const given = decodeInput(input, "input", call.view.isExact);
      return started(await runOf(call).fork({ ...choices, input: given }));
    },
  }),
];

function started({ workflowId, runNumber }: WorkflowRun): {
  readonly status: 201;
  readonly body: StartedAnswer;
} {
  return { status: 201, body: { workflowId, runNumber: runNumber ?? 0, started: true } };
}

function runOf(call: RunCall<unknown>): WorkflowRun {
  const { workflowId, runNumber } = targetOf(call);
  return call.node.runtime.getRun(workflowId, runNumber === null ? undefined : { runNumber });
}

async function done(call: Promise<void>): Promise<{ readonly status: 204 }> {
  await call;
  return { status: 204 };
}

function answerBody(shown: ReturnType<typeof shownValue>): { value?: typeof shown } {
  return shown === undefined ? {} : { value: shown };
}
