/**
 * Goal: the chart counts each start and end once, in the right interval. Method: random runs
 * against a count by filter; then a node with its server.
 */
import * as fc from "fast-check";
import { defineWorkflow } from "raftwork";
import { expect, test } from "vitest";
import type { RunChartAnswer, RunsAnswer } from "../../../src/http-api/answers.ts";
import type { TimedRun } from "../../../src/model/search/run-tally.ts";
import { RunChart } from "../../../src/server/stats/run-chart.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { openServed } from "../support/served.ts";

const NOW = Date.UTC(2030, 0, 31, 14, 2, 11, 500);
const WEEK_MS = 7 * 86_400_000;
/** Ages from milliseconds to decades, each magnitude as likely as any other. */
const age = fc.integer({ min: 0, max: 1200 }).map((power) => Math.floor(10 ** (power / 100)));
const time = age.map((ms) => NOW + 1 - ms);
const statuses = ["running", "completed", "failed", "timedOut", "cancelled"] as const;
const timedRun = fc.tuple(time, time, fc.constantFrom(...statuses)).map(
  ([one, other, status]): TimedRun => ({
    status,
    startedAt: Math.min(one, other),
    closedAt: status === "running" ? null : Math.max(one, other),
  }),
);

test("at most 36 intervals without gaps count every start and end of the period (SEED=57)", async () => {
  const end = fc.option(time, { nil: undefined, freq: 2 });
  const property = fc.property(fc.array(timedRun), end, end, (runs, from, to) => {
    const chart = new RunChart({ from, to }, NOW);
    for (const run of runs) chart.add(run);
    const intervals = chart.intervals();
    const counts = (start: number, below: number) => {
      const isIn = (at: number | null): boolean => at !== null && at >= start && at < below;
      const ended = runs.filter(({ closedAt }) => isIn(closedAt)).map(({ status }) => status);
      return {
        started: runs.filter(({ startedAt }) => isIn(startedAt)).length,
        completed: ended.filter((status) => status === "completed").length,
        failed: ended.filter((status) => status === "failed" || status === "timedOut").length,
      };
    };
    expect(intervals.length).toBeLessThanOrEqual(36);
    for (const [at, one] of intervals.entries()) {
      expect(one).toMatchObject({
        ...counts(one.from, one.to),
        from: intervals[at - 1]?.to ?? one.from,
      });
      expect(one.from).toBeLessThan(Math.min(one.to, NOW + 1));
    }
    const last = to ?? NOW + 1;
    expect(counts(intervals[0]?.from ?? 0, intervals.at(-1)?.to ?? 0)).toEqual(
      counts(from ?? last - WEEK_MS, last),
    );
  });
  await fc.assert(property, { seed: 57, numRuns: 200 });
});

const job = defineWorkflow({ name: "job", version: 1 }, async (ctx) => {
  if (await ctx.waitForSignal<boolean>("end")) throw new Error("no luck");
});

test("the chart follows the search and the period, and a row names the fork of a failed run", async () => {
  await using served = await openServed([job]);
  const start = (workflowId: string, customer: string) =>
    served.runtime.startWorkflow(job, undefined, { workflowId, attributes: { customer } });
  const [good, bad] = [await start("good", "a"), await start("bad", "b"), await start("open", "b")];
  const chart = async (query: string) =>
    (await served.get<RunChartAnswer>(`/run-chart?${query}`)).body;
  const between = (await chart("")).asOf.time + 1;
  await expect
    .poll(async () => (await chart("")).asOf.time, EVENTUALLY)
    .toBeGreaterThan(between + 1);
  await Promise.all([good.signal("end", false), bad.signal("end", true)]);
  await Promise.allSettled([good.waitForCompletion(), bad.waitForCompletion()]);
  const totals = async (query: string): Promise<number[]> => {
    const { intervals } = await chart(query);
    const kinds = ["started", "completed", "failed"] as const;
    return kinds.map((kind) => intervals.reduce((sum, one) => sum + one[kind], 0));
  };
  expect(await totals("")).toEqual([3, 1, 1]);
  expect(await totals(`from=0&to=${Number.MAX_SAFE_INTEGER}`)).toEqual([3, 1, 1]);
  expect(await totals(`to=${between}`)).toEqual([3, 0, 0]);
  expect(await totals(`from=${between}`)).toEqual([0, 1, 1]);
  expect(await totals("q=customer%3Db")).toEqual([2, 0, 1]);
  expect(await totals("q=luck")).toEqual([1, 0, 1]);
  expect((await served.get("/run-chart?from=2&to=1")).text).toContain("at or after from (2)");

  await bad.fork({ workflowId: "again" });
  const { runs } = (await served.get<RunsAnswer>("/runs")).body;
  expect(
    runs.flatMap(({ workflowId, resumedAs }) => (resumedAs ? [[workflowId, resumedAs]] : [])),
  ).toEqual([["bad", { workflowId: "again", runNumber: 1 }]]);
});

test("a caller who may not see values learns none from the chart", async () => {
  await using served = await openServed([job], { values: "hidden", auth: { anonymous: "read" } });
  await served.runtime.startWorkflow(job, undefined, { attributes: { customer: "secret" } });
  expect((await served.get("/run-chart?q=customer%3Dsecret")).status).toBe(403);
  const { intervals } = (await served.get<RunChartAnswer>("/run-chart?q=secret")).body;
  expect(intervals.filter(({ started }) => started > 0)).toEqual([]);
});
