/** Times of a schedule, from its expressions or its interval. */
import { createHash } from "node:crypto";
import { cronTimes } from "./cron.ts";
import type { ScheduleTiming } from "./schedule-spec.ts";

/** A time of a schedule. */
export interface DueTime {
  readonly time: number;
  /** Start time of its run, including jitter. */
  readonly dueAt: number;
}

/** A period in which runs of earlier times were in progress. `until` is null while one still is. */
export interface BusyTime {
  readonly from: number;
  readonly until: number | null;
}

/** A request for the next times. */
export interface TimesRequest {
  /** Exclusive lower bound, in ms since 1970. */
  readonly after: number;
  readonly count: number;
}

/** The period (after, through], in ms since 1970. */
export interface TimeRange {
  readonly after: number;
  readonly through: number;
}

/** Limit for counting cron times, which must be computed one by one. */
const CRON_COUNT_MAX = 1000;

/** Returns up to `count` next times, ascending. */
export async function nextTimes(
  timing: ScheduleTiming,
  { after, count }: TimesRequest,
): Promise<number[]> {
  const { everyMs, startAt, endAt } = timing;
  const from = startAt === null ? after : Math.max(after, startAt - 1);
  const times =
    everyMs === null
      ? await cronTimes(timing, { after: from, count })
      : intervalTimes({ everyMs, origin: startAt ?? 0 }, { after: from, count });
  return endAt === null ? times : times.filter((time) => time <= endAt);
}

/**
 * Returns the next times with their jitter. The jitter depends only on the schedule and the time,
 * and never moves a time past the next one.
 */
export async function dueTimes(
  timing: ScheduleTiming,
  scheduleId: string,
  { after, count }: TimesRequest,
): Promise<DueTime[]> {
  const times = await nextTimes(timing, { after, count: count + 1 });
  return times.slice(0, count).map((time, at) => {
    const next = times[at + 1] ?? Number.POSITIVE_INFINITY;
    const jitterMs = Math.min(timing.jitterMs, next - time);
    return { time, dueAt: time + Math.floor(jitterMs * shareOf(`${scheduleId}/${time}`)) };
  });
}

/** Counts the times in a range; those of expressions up to `CRON_COUNT_MAX`. */
export async function countTimes(timing: ScheduleTiming, range: TimeRange): Promise<number> {
  const through = Math.min(range.through, timing.endAt ?? range.through);
  let { after } = range;
  let count = 0;
  while (count < CRON_COUNT_MAX) {
    // Most counts are small, so batches start small and double.
    const batch = Math.min(count + 2, CRON_COUNT_MAX - count);
    const times = (await nextTimes(timing, { after, count: batch })).filter(
      (one) => one <= through,
    );
    const [first] = times;
    if (first === undefined) break;
    if (timing.everyMs !== null) return Math.floor((through - first) / timing.everyMs) + 1;
    count += times.length;
    if (times.length < batch) break;
    after = times.at(-1) ?? first;
  }
  return count;
}

function intervalTimes(
  { everyMs, origin }: { readonly everyMs: number; readonly origin: number },
  { after, count }: TimesRequest,
): number[] {
  const first = Math.floor((after - origin) / everyMs) + 1;
  return Array.from({ length: count }, (_, at) => origin + (first + at) * everyMs);
}

/** Returns a number in [0, 1) derived from a string. */
function shareOf(text: string): number {
  return createHash("sha256").update(text).digest().readUInt32BE(0) / 2 ** 32;
}
