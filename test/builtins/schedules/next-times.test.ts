// Goal: a schedule's times match its expression on the local wall clock, including across clock
// changes.
import { describe, expect, test } from "vitest";
import { cronProblem } from "../../../src/builtins/schedules/cron.ts";
import { countTimes, dueTimes, nextTimes } from "../../../src/builtins/schedules/next-times.ts";
import type { ScheduleTiming } from "../../../src/builtins/schedules/schedule-spec.ts";

const HOURLY: ScheduleTiming = {
  cron: ["0 * * * *"],
  everyMs: null,
  timeZone: "UTC",
  startAt: null,
  endAt: null,
  jitterMs: 0,
};

async function timesOf(
  timing: Partial<ScheduleTiming>,
  after: string,
  count: number,
): Promise<string[]> {
  const requested = { after: Date.parse(after), count };
  const times = await nextTimes({ ...HOURLY, ...timing }, requested);
  return times.map((time) => new Date(time).toISOString().replace(/:00\.000Z$/, "Z"));
}

describe("on the days when clocks change", () => {
  test.each([
    {
      name: "Berlin leaves out 02:30: it is the end of the gap, 03:00",
      timing: { cron: ["30 2 * * *"], timeZone: "Europe/Berlin" },
      after: "2026-03-28T12:00Z",
      times: ["2026-03-29T01:00Z", "2026-03-30T00:30Z"],
    },
    {
      name: "Berlin has 02:30 twice: the first one counts",
      timing: { cron: ["30 2 * * *"], timeZone: "Europe/Berlin" },
      after: "2026-10-24T12:00Z",
      times: ["2026-10-25T00:30Z", "2026-10-26T01:30Z"],
    },
    {
      name: "New York leaves out 02:30: it is the end of the gap, 03:00",
      timing: { cron: ["30 2 * * *"], timeZone: "America/New_York" },
      after: "2026-03-07T12:00Z",
      times: ["2026-03-08T07:00Z", "2026-03-09T06:30Z"],
    },
    {
      name: "New York has 01:30 twice: the first one counts",
      timing: { cron: ["30 1 * * *"], timeZone: "America/New_York" },
      after: "2026-10-31T12:00Z",
      times: ["2026-11-01T05:30Z", "2026-11-02T06:30Z"],
    },
    {
      name: "Nuuk leaves out 23:30: it is the end of the gap, midnight",
      timing: { cron: ["30 23 * * *"], timeZone: "America/Nuuk" },
      after: "2026-03-27T12:00Z",
      times: ["2026-03-28T01:30Z", "2026-03-29T01:00Z", "2026-03-30T00:30Z"],
    },
    {
      name: "the day of such a time is the one before the gap",
      timing: { cron: ["0 0,30 23 * * SAT"], timeZone: "America/Nuuk" },
      after: "2026-03-29T00:59:59.999Z",
      times: ["2026-03-29T01:00Z", "2026-04-05T00:00Z"],
    },
    {
      name: "a search from the second pass of a repeated hour finds the next gap",
      timing: { cron: ["30 23 * 3,10 6L"], timeZone: "America/Nuuk" },
      after: "2025-10-26T01:10Z",
      times: ["2026-03-29T01:00Z"],
    },
    {
      name: "times far from the change have the offset of their own day",
      timing: { cron: ["0 9 15 * *"], timeZone: "Europe/Berlin" },
      after: "2026-03-01T00:00Z",
      times: ["2026-03-15T08:00Z", "2026-04-15T07:00Z"],
    },
    {
      name: "a step matches both passes of a repeated hour",
      timing: { cron: ["0 */2 * * *"], timeZone: "Europe/Berlin" },
      after: "2026-10-24T23:00Z",
      times: ["2026-10-25T00:00Z", "2026-10-25T01:00Z", "2026-10-25T03:00Z"],
    },
    {
      name: "a step matches nothing in a gap",
      timing: { cron: ["0 */2 * * *"], timeZone: "Europe/Berlin" },
      after: "2026-03-28T22:00Z",
      times: ["2026-03-28T23:00Z", "2026-03-29T02:00Z"],
    },
    {
      name: "a list of hours is read as single times",
      timing: { cron: ["30 2,14 * * *"], timeZone: "Europe/Berlin" },
      after: "2026-10-24T20:00Z",
      times: ["2026-10-25T00:30Z", "2026-10-25T13:30Z"],
    },
    {
      name: "two times in one gap are one",
      timing: { cron: ["15,45 2 * * *"], timeZone: "Europe/Berlin" },
      after: "2026-03-28T12:00Z",
      times: ["2026-03-29T01:00Z", "2026-03-30T00:15Z"],
    },
    {
      name: "an hourly schedule misses no hour of the long day",
      timing: { timeZone: "Europe/Berlin" },
      after: "2026-10-24T23:30Z",
      times: ["2026-10-25T00:00Z", "2026-10-25T01:00Z", "2026-10-25T02:00Z"],
    },
    {
      name: "and has none too many on the short one",
      timing: { timeZone: "Europe/Berlin" },
      after: "2026-03-28T23:30Z",
      times: ["2026-03-29T00:00Z", "2026-03-29T01:00Z", "2026-03-29T02:00Z"],
    },
  ])("$name", async ({ timing, after, times }) => {
    expect(await timesOf(timing, after, times.length)).toEqual(times);
  });
});

test.each([
  { cron: "0 0 1 * MON", times: ["2026-01-26T00:00Z", "2026-02-01T00:00Z", "2026-02-02T00:00Z"] },
  { cron: "0 0 1 * +MON", times: ["2026-06-01T00:00Z", "2027-02-01T00:00Z"] },
])("$cron needs either day to match, or both with a plus", async ({ cron, times }) => {
  expect(await timesOf({ cron: [cron] }, "2026-01-20T00:00Z", times.length)).toEqual(times);
});

test("several expressions merge into one list without duplicates", async () => {
  const cron = ["0 6 * * *", "0 6,18 * * MON"];
  expect(await timesOf({ cron }, "2026-01-04T12:00Z", 4)).toEqual([
    "2026-01-05T06:00Z",
    "2026-01-05T18:00Z",
    "2026-01-06T06:00Z",
    "2026-01-07T06:00Z",
  ]);
});

test("an interval counts from startAt, or from 1970", async () => {
  const every = { cron: [], everyMs: 15 * 60_000 };
  const after = "2026-01-01T00:05Z";
  expect(await timesOf(every, after, 2)).toEqual(["2026-01-01T00:15Z", "2026-01-01T00:30Z"]);
  const startAt = Date.parse("2026-01-01T00:02Z");
  const [first] = await timesOf({ ...every, startAt }, after, 1);
  expect(first).toBe("2026-01-01T00:17Z");
  expect(await timesOf({ ...every, startAt }, "2025-01-01T00:00Z", 1)).toEqual([
    "2026-01-01T00:02Z",
  ]);
});

test("startAt and endAt are inclusive", async () => {
  const [startAt, endAt] = [Date.parse("2026-01-01T06:00Z"), Date.parse("2026-01-01T08:00Z")];
  expect(await timesOf({ startAt, endAt }, "2025-12-31T00:00Z", 9)).toEqual([
    "2026-01-01T06:00Z",
    "2026-01-01T07:00Z",
    "2026-01-01T08:00Z",
  ]);
});

test.each([
  { timing: {}, hours: 37, count: 37 },
  { timing: { endAt: 5 * 3_600_000 }, hours: 37, count: 5 },
  { timing: {}, hours: 5000, count: 1000 },
  { timing: { cron: [], everyMs: 3_600_000 }, hours: 5000, count: 5000 },
])("$timing counts $count times in $hours hours", async ({ timing, hours, count }) => {
  const range = { after: 0, through: hours * 3_600_000 };
  expect(await countTimes({ ...HOURLY, ...timing }, range)).toBe(count);
});

test("jitter is deterministic, and never passes the next time", async () => {
  const timing = { ...HOURLY, jitterMs: 7_200_000 };
  const requested = { after: Date.parse("2026-01-01T00:30Z"), count: 100 };
  const due = await dueTimes(timing, "daily", requested);
  expect(await dueTimes(timing, "daily", requested)).toEqual(due);
  expect(await dueTimes(timing, "other", requested)).not.toEqual(due);
  const delays = due.map(({ time, dueAt }) => dueAt - time);
  expect(Math.min(...delays)).toBeGreaterThanOrEqual(0);
  expect(Math.max(...delays)).toBeLessThan(3_600_000);
  expect(Math.max(...delays) - Math.min(...delays)).toBeGreaterThan(1_800_000);
});

test.each([
  ["61 * * * *", "minute"],
  ["* * * *", "4 fields"],
  ["0 0 30 2 *", "it never matches a date"],
  ["2030-01-01T00:00:00", "1 fields"],
  ["@often", "@often"],
])("%j is not a valid expression", async (expression, reason) => {
  expect(await cronProblem(expression)).toContain(reason);
});

test.each([
  ["PST", "2030-07-01T16:00Z"],
  ["SystemV/EST5", "2030-07-01T14:00Z"],
])("a schedule may have the zone %s, which only Intl knows", async (timeZone, time) => {
  expect(await timesOf({ cron: ["0 9 * * *"], timeZone }, "2030-07-01", 1)).toEqual([time]);
});
