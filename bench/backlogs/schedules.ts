/**
 * `--schedules N`: processor time to create one of N schedules, and the time to list a hundred.
 * `--schedule-days N`: processor time of a start on each of five days, and memory. Time is virtual,
 * and the store is in memory too.
 */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { type Figure, percentile, Samples } from "../figures.ts";
import { withNode } from "../node.ts";

const TIMINGS = {
  interval: { every: "1d" },
  cron: { cron: "0 3 * * *" },
  cron_in_zone: { cron: "0 3 * * 1-5", timeZone: "Europe/Berlin" },
} as const;
const WARM_UP_SCHEDULES = 100;
const LISTINGS = 3;
/** Polling would count as processor time. */
const OPTIONS = { busyPoll: false, logLevel: "error" } as const;

/** Runs the benchmark and returns its figures. */
export async function measureSchedules(count: number): Promise<Figure[]> {
  await measureTiming("cron_in_zone", WARM_UP_SCHEDULES);
  const figures: Figure[] = [];
  for (const name of ["interval", "cron", "cron_in_zone"] as const) {
    figures.push(...(await measureTiming(name, count)));
  }
  return figures;
}

function measureTiming(name: keyof typeof TIMINGS, count: number): Promise<Figure[]> {
  return withNode(async ({ runtime, programs }) => {
    const before = process.cpuUsage();
    for (let at = 0; at < count; at += 1) {
      await runtime.schedule(programs.tenSteps, { scheduleId: `customer-${at}`, ...TIMINGS[name] });
    }
    const { user, system } = process.cpuUsage(before);
    const listings = new Samples();
    for (let listing = 0; listing < LISTINGS; listing += 1) {
      const from = performance.now();
      let listed = 0;
      let cursor: string | undefined;
      do {
        const page = await runtime.listSchedules({ limit: 100, cursor });
        listed += page.schedules.filter(({ nextTimes }) => nextTimes.length > 0).length;
        cursor = page.nextCursor ?? undefined;
      } while (cursor !== undefined);
      listings.add(((performance.now() - from) * 100) / count);
      if (listed !== count) throw new Error(`Expected ${count} schedules, got ${listed}`);
    }
    const figure = { workload: `schedules ${count}`, nodes: 1, unit: "ms" };
    return [
      { ...figure, metric: `${name}_create_cpu`, value: (user + system) / 1000 / count },
      { ...figure, metric: `${name}_list_100_p50`, value: percentile(listings.all, 0.5) },
    ];
  }, OPTIONS);
}

/**
 * Measures a few schedules that fire every 15 minutes, and then `count` that fire every 8 hours.
 */
export async function measureScheduleDays(count: number): Promise<Figure[]> {
  await measureDays(1, 15);
  return [...(await measureDays(3, 15)), ...(await measureDays(count, 8 * 60))];
}

async function measureDays(count: number, minutes: number): Promise<Figure[]> {
  let starts = 0;
  const job = defineWorkflow({ name: "job", version: 1 }, async (ctx) => {
    await ctx.step("count", () => (starts += 1));
  });
  // A schedule leaves the cache between its starts, as it does in real time.
  await using runtime = await TestRuntime.open({
    workflows: [job],
    idleEviction: "100ms",
    replay: "onEviction",
    verifyDeterminism: "sampled",
  });
  const figures: Figure[] = [];
  const add = (metric: string, value: number, unit: string): void => {
    figures.push({
      workload: `schedules ${count} every ${minutes}m`,
      nodes: 1,
      metric,
      value,
      unit,
    });
  };
  const from = performance.now();
  for (let at = 0; at < count; at += 1) {
    await runtime.schedule(job, { scheduleId: `customer-${at}`, every: `${minutes}m` });
  }
  await runtime.sleep("5m");
  const daily = (count * 24 * 60) / minutes;
  for (let day = 1; day <= 5; day += 1) {
    const before = process.cpuUsage();
    await runtime.sleep("1d");
    const { user, system } = process.cpuUsage(before);
    if (starts !== day * daily) throw new Error(`Expected ${day * daily} starts, got ${starts}`);
    add(`day_${day}_start_cpu`, (user + system) / 1000 / daily, "ms");
  }
  add("total_time", (performance.now() - from) / 1000, "s");
  add("peak_rss_with_store", process.resourceUsage().maxRSS / 1024, "MiB");
  return figures;
}
