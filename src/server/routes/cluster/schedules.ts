/** Schedule routes. They delegate to the schedule's handle. */

import * as v from "valibot";
import type { Schedule } from "../../../api/clients/schedule.ts";
import type { ScheduleDescription } from "../../../api/descriptions/description.ts";
import { scheduleBatches } from "../../../builtins/schedules/schedule-handle.ts";
import { InvalidArgumentError } from "../../../errors/index.ts";
import type {
  BackfillBody,
  ReasonBody,
  ScheduleAnswer,
  SchedulesAnswer,
} from "../../../http-api/answers.ts";
import { shownValue, shownValues, type ValueView } from "../../../http-api/values.ts";
import { LIST_RUNS_MAX } from "../../../model/base/limits.ts";
import { parseTime, TIME_FORMS } from "../../../util/text/time-text.ts";
import { consistency, flag, text, whole } from "../../base/query-schemas.ts";
import type { ServedNode } from "../../base/served-node.ts";
import { jsonResponse, listText } from "../../base/streaming.ts";
import { ONCE, type Route, type RouteCall, route } from "../base/route.ts";

/** Describing a schedule replays its run, so other work runs after every few. */
const DESCRIBED_AT_ONCE = 4;

const reasonBody: v.GenericSchema<unknown, ReasonBody> = v.strictObject({
  reason: v.optional(v.string()),
});
const noBody: v.GenericSchema<unknown, object> = v.strictObject({});
const time = v.union([v.number(), v.string()]);
const backfillBody: v.GenericSchema<unknown, BackfillBody> = v.strictObject({
  from: time,
  to: time,
  rerun: v.optional(v.boolean()),
});

/** The schedule routes. */
export const scheduleRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/schedules",
    role: "read",
    summary: "Lists schedules, newest first",
    query: {
      limit: whole({ min: 1, max: LIST_RUNS_MAX }),
      cursor: text,
      status: v.pipe(flag, v.description("true: adds the status of each recent run")),
      consistency,
    },
    answers: { 200: "Schedules" },
    handle: async ({ node, query, view }) => {
      const { status, ...page } = query;
      const { batches, blocked, nextCursor } = await scheduleBatches(
        node.runtime,
        page,
        DESCRIBED_AT_ONCE,
      );
      async function* shown(): AsyncGenerator<ScheduleAnswer[]> {
        for await (const batch of batches) {
          const schedules = batch.map((schedule) => answerOf(schedule, view));
          yield status ? await withStatuses(node, schedules) : schedules;
          await node.pause();
        }
      }
      const body = {
        asOf: node.asOf(),
        schedules: listText(shown(), view),
        blocked: () => (blocked.length > 0 ? blocked : undefined),
        nextCursor,
      };
      return jsonResponse<SchedulesAnswer>(body, view);
    },
  }),
  route({
    method: "GET",
    path: "/schedules/{schedule}",
    role: "read",
    summary: "Describes a schedule: its options, its next times and its newest runs",
    query: { consistency },
    answers: { 200: "Schedule" },
    handle: async (call) => ({
      status: 200,
      body: answerOf(await scheduleOf(call).describe(call.query), call.view),
    }),
  }),
  route({
    method: "DELETE",
    path: "/schedules/{schedule}",
    role: "operate",
    summary: "Deletes a schedule; runs in progress continue",
    idempotencyKey: ONCE,
    answers: { 204: null },
    handle: async (call) => done(scheduleOf(call).delete()),
  }),
  route({
    method: "POST",
    path: "/schedules/{schedule}/pause",
    role: "operate",
    summary: "Pauses a schedule; it starts no runs until it is resumed",
    idempotencyKey: ONCE,
    body: reasonBody,
    answers: { 204: null },
    handle: async (call) => done(scheduleOf(call).pause(call.body)),
  }),
  route({
    method: "POST",
    path: "/schedules/{schedule}/resume",
    role: "operate",
    summary: "Resumes a paused schedule from its next scheduled time",
    idempotencyKey: ONCE,
    body: noBody,
    answers: { 204: null },
    handle: async (call) => done(scheduleOf(call).resume()),
  }),
  route({
    method: "POST",
    path: "/schedules/{schedule}/trigger",
    role: "operate",
    summary: "Starts a run of a schedule now",
    idempotencyKey: ONCE,
    body: noBody,
    answers: { 201: "Triggered" },
    handle: async (call) => {
      const { workflowId } = await scheduleOf(call).trigger();
      return { status: 201, body: { workflowId } };
    },
  }),
  route({
    method: "POST",
    path: "/schedules/{schedule}/backfill",
    role: "operate",
    summary: "Starts a run for each past scheduled time in a range that had no run",
    idempotencyKey: ONCE,
    body: backfillBody,
    answers: { 204: null },
    handle: async (call) => {
      const [from, to] = [timeOf(call.body.from, "from"), timeOf(call.body.to, "to")];
      return done(scheduleOf(call).backfill({ from, to, rerun: call.body.rerun }));
    },
  }),
];

function scheduleOf({ client, path }: RouteCall<object, unknown>): Schedule {
  return client.getSchedule(path["schedule"] ?? "");
}

function answerOf(
  { input, attributes, memo, ...schedule }: ScheduleDescription,
  view: ValueView,
): ScheduleAnswer {
  const shown = shownValue(input, view);
  return {
    ...schedule,
    ...(shown === undefined ? null : { input: shown }),
    attributes: shownValues(attributes, view),
    memo: shownValues(memo, view),
    metadata: view.areHidden ? {} : schedule.metadata,
  };
}

/** Adds the status of each recent run. */
function withStatuses(node: ServedNode, schedules: ScheduleAnswer[]): Promise<ScheduleAnswer[]> {
  return node.core.group.calls.readMachine(node.local().bounds(), (machine) =>
    schedules.map((schedule) => ({
      ...schedule,
      recentRuns: schedule.recentRuns.map((run) => ({
        ...run,
        status: machine.findRun(run.workflowId, run.runNumber)?.status ?? null,
      })),
    })),
  );
}

function timeOf(input: number | string, name: string): number {
  const time = typeof input === "number" ? input : parseTime(input);
  if (!Number.isNaN(time)) return time;
  const found = JSON.stringify(`${input}`.slice(0, 100));
  throw new InvalidArgumentError({ field: `backfill.${name}`, expected: TIME_FORMS, found });
}

async function done(call: Promise<void>): Promise<{ readonly status: 204 }> {
  await call;
  return { status: 204 };
}
