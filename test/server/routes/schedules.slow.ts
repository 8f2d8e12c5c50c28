/** Goal: the HTTP API shows and changes schedules. Method: a real node and JSON. */
import { defineWorkflow } from "raftwork";
import type { RunAnswer, ScheduleAnswer, SchedulesAnswer, TriggeredAnswer } from "raftwork/server";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openServed, type Served } from "../support/served.ts";

const report = defineWorkflow({ name: "report", version: 1 }, async (ctx, topic: string) => ({
  topic,
  scheduledTime: ctx.scheduledTime,
}));

let served: Served;
beforeAll(async () => {
  served = await openServed([report]);
  const times = { cron: "0 6 1 1 *", timeZone: "Europe/Berlin" };
  await served.runtime.schedule(report, { scheduleId: "new year", ...times, input: "sales" });
});
afterAll(() => served[Symbol.asyncDispose]());

test("a schedule is listed and described", async () => {
  const { body } = await served.get<SchedulesAnswer>("/schedules?limit=10");
  expect(body.nextCursor).toBeNull();
  expect(body.schedules).toMatchObject([
    { scheduleId: "new year", workflowName: "report", cron: ["0 6 1 1 *"], input: "sales" },
  ]);
  const one = await served.get<ScheduleAnswer>("/schedules/new%20year");
  expect(one.body).toEqual(body.schedules[0]);
  expect(one.body.nextTimes).toHaveLength(10);
  const { runs } = (await served.get<{ runs: unknown[] }>("/runs")).body;
  expect(runs).toEqual([]);
  const { workflows } = (await served.get<{ workflows: { name: string }[] }>("/workflows")).body;
  expect(workflows.map(({ name }) => name)).toEqual(["report"]);
});

test("a schedule is paused, triggered, resumed, backfilled and deleted", async () => {
  const paused = await served.post("/schedules/new%20year/pause", { reason: "stocktaking" });
  expect(paused.status).toBe(204);
  const { body } = await served.get<ScheduleAnswer>("/schedules/new%20year");
  expect(body).toMatchObject({ pauseReason: "stocktaking", nextTimes: [] });
  const triggered = await served.post<TriggeredAnswer>("/schedules/new%20year/trigger");
  expect(triggered.status).toBe(201);
  const run = served.runtime.getRun(triggered.body.workflowId);
  const result = await run.waitForCompletion();
  expect(result).toMatchObject({ topic: "sales", scheduledTime: expect.any(Number) });
  const rerun = `/runs/${encodeURIComponent(run.workflowId)}/rerun`;
  expect((await served.post(rerun)).body).toMatchObject({ runNumber: 2 });
  expect(await run.waitForCompletion(), "of the same time").toEqual(result);
  const range = { from: "2020-01-01T05:00:00Z", to: Date.parse("2021-01-01T05:00:00Z") };
  expect((await served.post("/schedules/new%20year/backfill", range)).status).toBe(204);
  const rerunRange = { from: range.from, to: range.from, rerun: true };
  expect((await served.post("/schedules/new%20year/backfill", rerunRange)).status).toBe(204);
  const runNumberOf = async () => {
    const { recentRuns } = await served.runtime.getSchedule("new year").describe();
    return recentRuns[0]?.runNumber;
  };
  await expect.poll(() => served.runtime.countRuns({ status: "completed" })).toBe(5);
  expect(await runNumberOf()).toBe(2);
  expect((await served.post("/schedules/new%20year/resume")).status).toBe(204);
  const url = `${served.server.url}api/v1/schedules/new%20year`;
  expect((await fetch(url, { method: "DELETE" })).status).toBe(204);
  const gone = await served.get("/schedules/new%20year");
  expect([gone.status, gone.body["code"]]).toEqual([404, "ERR_SCHEDULE_NOT_FOUND"]);
});

test.each([
  ["/schedules/none/pause", {}, 404, "ERR_SCHEDULE_NOT_FOUND"],
  ["/schedules/none/pause", { why: "x" }, 400, "ERR_INVALID_ARGUMENT"],
  ["/schedules/none/backfill", { from: 0, to: 1, rerun: "yes" }, 400, "ERR_INVALID_ARGUMENT"],
  ["/schedules/none/backfill", { from: 0, to: "2020-02-31" }, 400, "ERR_INVALID_ARGUMENT"],
  ["/schedules/none/backfill", {}, 400, "ERR_INVALID_ARGUMENT"],
  ["/schedules/none/backfill", { from: "soon", to: 1 }, 400, "ERR_INVALID_ARGUMENT"],
])("POST %s with %j is refused", async (path, body, status, code) => {
  const answer = await served.post(path, body);
  expect([answer.status, answer.body["code"]]).toEqual([status, code]);
});

async function renewTwice({ runtime }: Served): Promise<string> {
  const schedule = await runtime.schedule(report, { scheduleId: "s", every: "999d", input: "" });
  const first = await schedule.trigger();
  while ((await runtime.getRun("schedule:s").describe()).runNumber < 3) await schedule.pause();
  return first.workflowId;
}

test("a scheduled run links to its schedule when the run that started it is gone", async () => {
  await using own = await openServed([report]);
  const workflowId = await renewTwice(own);
  await own.runtime.getRun("schedule:s", { runNumber: 1 }).delete();
  const { body } = await own.get<RunAnswer>(`/runs/${encodeURIComponent(workflowId)}`);
  expect(body.parent).toEqual({ workflowId: "schedule:s", runNumber: 3 });
  expect((await own.get<RunAnswer>("/runs/schedule:s?run=1")).body.runNumber).toBe(3);
});

test("a schedule's age is no wait, and counts once as duration", async () => {
  await using own = await openServed([report]);
  await renewTwice(own);
  const { startedAt, closedAt } = (await own.get<RunAnswer>("/runs/schedule:s?run=2")).body;
  const metrics = await (await fetch(`${own.server.url}metrics`)).text();
  const sumMs = (name: string): number =>
    1000 * Number(new RegExp(`${name}_seconds_sum.*raftwork:schedule.* (.*)`).exec(metrics)?.[1]);
  expect(sumMs("run_duration")).toBeCloseTo((closedAt ?? 0) - startedAt);
  expect(sumMs("run_wait")).toBe(0);
  expect((await own.get<RunAnswer>("/runs/schedule:s")).body.waitMs).toBe(0);
});
