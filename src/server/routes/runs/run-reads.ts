/** Routes that read runs: list, description, history, result. */
import * as v from "valibot";
import type { RunTarget } from "../../../api/clients/service.ts";
import {
  InvalidArgumentError,
  WaitTimeoutError,
  WorkflowNotFoundError,
} from "../../../errors/index.ts";
import type { FailureAnswer, ResultAnswer, RunsAnswer } from "../../../http-api/answers.ts";
import { RequestRefusedError } from "../../../http-api/errors.ts";
import { exactFailure, shownPayload, type ValueView } from "../../../http-api/values.ts";
import { LIST_RUNS_DEFAULT, LIST_RUNS_MAX } from "../../../model/base/limits.ts";
import type { Failure } from "../../../model/commands/command.ts";
import { failureOf } from "../../../model/failures/failure.ts";
import { RECORDING_TYPE } from "../../../model/runs/recorded-history.ts";
import {
  consistency,
  flag,
  runSelection,
  statuses,
  text,
  texts,
  time,
  wait,
  whole,
} from "../../base/query-schemas.ts";
import type { ServedNode } from "../../base/served-node.ts";
import { acceptsLines, jsonResponse, listText } from "../../base/streaming.ts";
import { eventLines, historyPage, recordingPage } from "../../reads/histories.ts";
import { type Route, type RouteCall, route } from "../base/route.ts";
import { causeId, groupPage } from "./causes.ts";
import { describeRun } from "./run-description.ts";
import { chartRows, countRows, csvResponse, filterIn, listRows } from "./run-lists.ts";

/** Maximum number of events in one response. */
const EVENTS_MAX = 1000;
const EVENTS_DEFAULT = 500;
const SEARCH_MAX = 1000;

const index = whole({ min: 0, max: Number.MAX_SAFE_INTEGER });
const byteCount = whole({ min: 0, max: Number.MAX_SAFE_INTEGER });

/** Query parameters that filter runs. */
const selection = {
  status: statuses,
  workflow: text,
  version: whole({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  prefix: text,
  attribute: texts,
  q: v.pipe(
    text,
    v.check((q = "") => q.length <= SEARCH_MAX, `Expected at most ${SEARCH_MAX} characters`),
    v.description("Text in the id, the workflow, an attribute or the error; or attribute terms"),
  ),
  from: v.pipe(time, v.description("Runs that ended, or started and still run, from this time")),
  to: v.pipe(time, v.description("Runs that ended, or started and still run, before this time")),
  needsLook: flag,
  startedAfter: time,
  startedBefore: time,
  filter: v.pipe(
    text,
    v.description("The filter of listRuns as JSON, instead of the other filters"),
  ),
};

/** The parameters of `runSelection`. */
export interface RunSelection {
  readonly run: number | undefined;
  readonly workflow: string | undefined;
  readonly continued: boolean;
}

/** Returns the run that a request addresses. */
export function targetOf({ path, query }: RouteCall<RunSelection, unknown>): RunTarget {
  const { run: runNumber = null, workflow: workflowName, continued } = query;
  return { workflowId: path["id"] ?? "", runNumber, workflowName, follow: continued || undefined };
}

/** The routes that read runs. */
export const runReads: readonly Route[] = [
  route({
    method: "GET",
    path: "/runs",
    role: "read",
    summary: "Lists runs, newest first; as CSV with accept: text/csv",
    query: {
      ...selection,
      cause: v.optional(causeId),
      failedAgain: v.pipe(text, v.description("Id of a bulk operation")),
      limit: whole({ min: 1, max: LIST_RUNS_MAX }),
      cursor: text,
      shape: flag,
      consistency,
    },
    answers: { 200: "Runs" },
    handle: async (call) => {
      const { node, query, request, view } = call;
      const filter = filterIn(query, view);
      checkValueAccess(call, filter.attributes !== undefined);
      const limit = query.limit ?? LIST_RUNS_DEFAULT;
      const group = await groupPage(call, { ...query, limit });
      const search = { ...query, filter, view, abortSignal: call.abortSignal };
      const page = await listRows(node, { ...search, limit, page: group }, call.figures.shapes);
      const isCsv = request.headers.get("accept")?.includes("text/csv") === true;
      if (isCsv) return csvResponse(page, view);
      return jsonResponse<RunsAnswer>({ ...page, runs: listText(page.runs, view) }, view);
    },
  }),
  route({
    method: "GET",
    path: "/run-counts",
    role: "read",
    summary: "Counts runs; `by` groups them by status, workflow or attribute:name",
    query: { ...selection, by: text, consistency },
    answers: { 200: "RunCounts" },
    handle: async (call) => {
      const { node, query } = call;
      const filter = filterIn(query, call.view);
      checkValueAccess(
        call,
        filter.attributes !== undefined || query.by?.startsWith("attribute:") === true,
      );
      const search = { ...query, filter, view: call.view, abortSignal: call.abortSignal };
      return { status: 200, body: await countRows(node, search) };
    },
  }),
  route({
    method: "GET",
    path: "/run-chart",
    role: "read",
    summary: "Counts the runs that started, completed and failed in each interval of a period",
    query: { q: selection.q, from: time, to: time, consistency },
    answers: { 200: "RunChart" },
    handle: async (call) => {
      const { node, query, view, abortSignal } = call;
      const filter = filterIn({ q: query.q, needsLook: false }, view);
      checkValueAccess(call, filter.attributes !== undefined);
      return { status: 200, body: await chartRows(node, { ...query, filter, view, abortSignal }) };
    },
  }),
  route({
    method: "GET",
    path: "/needs-look",
    role: "read",
    summary: "Counts the runs that need attention, in total and by reason",
    query: { consistency },
    answers: { 200: "NeedsLook" },
    handle: async ({ node }) => ({
      status: 200,
      body: await node.core.group.calls.countNeedsLook(node.bounds()),
    }),
  }),
  route({
    method: "GET",
    path: "/runs/{id}",
    role: "read",
    summary: "Describes the newest run of a workflow id, or the run with the given number",
    query: { ...runSelection, valueBytesMax: byteCount, shape: flag, consistency },
    answers: { 200: "Run" },
    handle: async (call) => jsonResponse(await describeRun(call, targetOf(call)), call.view),
  }),
  route({
    method: "GET",
    path: "/runs/{id}/history",
    role: "read",
    summary:
      "Returns the events of a run in order; as JSON lines with accept: application/x-ndjson, as a recording with accept: text/x-raftwork-history",
    query: {
      ...runSelection,
      from: index,
      last: whole({ min: 1, max: EVENTS_MAX }),
      limit: whole({ min: 1, max: EVENTS_MAX }),
      follow: flag,
      wait,
      valueBytesMax: byteCount,
      stacks: flag,
      consistency,
    },
    answers: { 200: "History" },
    handle: async (call) => {
      const { node, query, view, request, abortSignal } = call;
      const { from, last, limit = EVENTS_DEFAULT, follow, valueBytesMax } = query;
      const stacks = query.stacks && !view.areHidden ? { editor: call.editor } : undefined;
      const wanted = { target: targetOf(call), from, last, valueBytesMax, view, stacks };
      const isRecording = request.headers.get("accept")?.includes(RECORDING_TYPE) === true;
      const areLines = isRecording || acceptsLines(request);
      checkValueAccess(call, isRecording, "a recorded history contains them");
      if (isRecording && valueBytesMax !== undefined) {
        refuse("valueBytesMax", `absent with accept: ${RECORDING_TYPE}`, `${valueBytesMax}`);
      }
      if (from !== undefined && last !== undefined) {
        refuse("last", "absent when from is set", `${last}`);
      }
      if (follow && !areLines) {
        refuse("follow", "false without accept: application/x-ndjson", "true");
      }
      if (query.wait !== undefined) {
        if (!isRecording || follow || (last ?? query.limit) !== undefined) {
          const expected = `used with accept: ${RECORDING_TYPE}, and without follow, last and limit`;
          refuse("wait", expected, `${query.wait} ms`);
        }
        return recordingPage(node, wanted, { waitMs: query.wait, signal: abortSignal });
      }
      if (areLines) {
        const lines = { limit: query.limit, follow, isRecording, request, abortSignal };
        return eventLines(node, { ...wanted, ...lines });
      }
      return jsonResponse(await historyPage(node, { ...wanted, limit }), view);
    },
  }),
  route({
    method: "GET",
    path: "/runs/{id}/result",
    isShareable: true,
    role: "read",
    summary: "Returns the result of a run, waiting up to `wait` for it",
    query: { ...runSelection, wait, consistency },
    answers: { 200: "Result", 202: "Result" },
    handle: async (call) => {
      const body = await readResult(call.node, call);
      return { status: body.status === "running" ? 202 : 200, body };
    },
  }),
];

function refuse(parameter: string, expected: string, found: string): never {
  throw new InvalidArgumentError({ field: `${parameter} in the query`, expected, found });
}

/**
 * Refuses a request that would reveal values that are hidden from the caller. Filtering or grouping
 * by attributes does.
 *
 * @throws {RequestRefusedError}
 */
function checkValueAccess(
  { view, caller }: Pick<RouteCall<unknown, unknown>, "view" | "caller">,
  usesValues: boolean,
  reason = "the request uses attributes",
): void {
  if (!view.areHidden || !usesValues) return;
  const expected = `a caller who may see values, because ${reason}`;
  throw new RequestRefusedError({ status: 403, expected, found: `role ${caller.role}` });
}

type RunCall = RouteCall<RunSelection & { wait?: number | undefined }, unknown>;

async function readResult(node: ServedNode, call: RunCall): Promise<ResultAnswer> {
  const { view, abortSignal, query } = call;
  const target = targetOf(call);
  const { workflowId, runNumber, status } = await node.find(target).catch((error: unknown) => {
    const { machine } = node.core.group.callContext.parts.applyLoop;
    const deleted = error instanceof WorkflowNotFoundError && machine.deletedRun(target);
    if (!deleted) throw error;
    return deleted;
  });
  const known = { workflowId, runNumber, areValuesHidden: view.areHidden };
  const exact = (failure: Failure): Pick<ResultAnswer, "failure"> =>
    view.isExact ? { failure: exactFailure(failure, view.areHidden) } : {};
  try {
    const timeoutMs = status === "running" ? node.allowedWait(query.wait ?? 0) : undefined;
    const bounds = { timeoutMs, abortSignal };
    const { calls, callContext } = node.core.group;
    const wait = () => calls.ending({ ...target, runNumber }, bounds);
    // The result of an ended run may be in the archive, and then times out like any other read.
    const ending = await (status === "running" ? wait() : callContext.bounded(node.bounds(), wait));
    const { outcome, reason } = ending;
    const ended = { ...known, runNumber: ending.runNumber ?? runNumber, status: ending.status };
    if (outcome?.type === "failure") {
      return { ...ended, error: failureAnswer(outcome.failure), ...exact(outcome.failure) };
    }
    if (outcome === null) {
      return { ...ended, error: { name: "WorkflowEnded", message: reason ?? "", code: null } };
    }
    return { ...ended, error: null, ...resultValue(outcome.payload, view) };
  } catch (error) {
    if (!(error instanceof WaitTimeoutError)) throw error;
    const blocked = error.cause === undefined ? {} : exact(failureOf(error.cause));
    return { ...known, status: "running", error: null, ...blocked };
  }
}

function resultValue(payload: Uint8Array, view: ValueView): Pick<ResultAnswer, "value"> {
  const value = shownPayload(payload, view);
  return value === undefined ? {} : { value };
}

function failureAnswer({ name, message, code }: Failure): FailureAnswer {
  return { name, message, code: code === "" ? null : code };
}
