/**
 * Computes the times of cron expressions. Only this file uses the cron package, which is loaded on
 * first use.
 *
 * When the clocks change, a fixed time of day that is skipped moves to the end of the gap, and one
 * that occurs twice counts once. An expression with a wildcard or a step in its time of day follows
 * the clock: it matches nothing in a gap, and both passes of a repeated hour.
 */
import type { Cron } from "croner";

/** Expressions in a time zone. */
export interface CronTimes {
  readonly cron: readonly string[];
  readonly timeZone: string;
}

/** Any date works as a starting point: weekdays and leap days repeat every 28 years. */
const SOME_DAY = new Date(Date.UTC(2000, 0, 1));
const DAY_MS = 24 * 3_600_000;
/** The package finds no time after the year 9999. */
const LAST_TIME = Date.UTC(10_000, 0, 2);
/** By time zone; creating a format costs far more than using it. */
const offsetFormats = new Map<string, Intl.DateTimeFormat>();
/** By zone and expression. Each takes 80 KB. */
const parsed = new Map<string, Cron>();
const PARSED_MAX = 32;

/** Returns up to `count` times after `after`, in ms since 1970, ascending. */
export async function cronTimes(
  { cron, timeZone }: CronTimes,
  { after, count }: { readonly after: number; readonly count: number },
): Promise<number[]> {
  const found = new Set<number>();
  for (const expression of cron) {
    const clock = await parse(expression);
    let time = Math.min(after, LAST_TIME);
    let offset = steadyOffset(time, timeZone);
    for (let left = count; left > 0;) {
      const shown = nextAfter(clock, time + (offset ?? offsetAt(time, timeZone)));
      if (shown === Infinity) break;
      // Near a clock change, search a day at a time: `shown` may be in an hour that has passed.
      const limit = offset === null ? time + DAY_MS : LAST_TIME;
      if (offset !== null) offset = steadyOffset(shown, timeZone);
      let next = shown - (offset ?? 0);
      if (offset === null) {
        // The package converts slowly, so it does that only within a day of a clock change.
        const inZone = await parse(expression, timeZone);
        next = Math.min(nextAfter(inZone, time), gapEnd(expression, shown, timeZone));
        offset = steadyOffset(Math.min(next, limit), timeZone);
      }
      time = Math.min(next, limit);
      if (next > limit) continue;
      found.add(time);
      left -= 1;
    }
  }
  return [...found].toSorted((one, other) => one - other).slice(0, count);
}

function nextAfter(cron: Cron, time: number): number {
  return cron.nextRun(new Date(time))?.getTime() ?? Infinity;
}

/** Offset of a zone around a time, in ms; null if it changes within a day. */
function steadyOffset(time: number, timeZone: string): number | null {
  const earlier = offsetAt(time - DAY_MS, timeZone);
  return earlier === offsetAt(time + DAY_MS, timeZone) ? earlier : null;
}

/** The end of the gap that a fixed time falls into, or Infinity. The package misses some gaps. */
function gapEnd(expression: string, shown: number, timeZone: string): number {
  const timeOfDay = expression.split(" ").slice(0, -3).join(" ");
  if (/[*?/]/.test(timeOfDay) || expression.startsWith("@")) return Infinity;
  const earlier = offsetAt(shown - DAY_MS, timeZone);
  const later = offsetAt(shown + DAY_MS, timeZone);
  let [before, end] = [shown - later, shown - earlier];
  if (later <= earlier || offsetAt(before, timeZone) !== earlier) return Infinity;
  if (offsetAt(end, timeZone) !== later) return Infinity;
  while (end - before > 1) {
    const middle = Math.floor((before + end) / 2);
    if (offsetAt(middle, timeZone) === earlier) before = middle;
    else end = middle;
  }
  return end;
}

/**
 * Offset of a zone from UTC at a time, in ms. It comes from Intl, because Temporal refuses zones
 * that stored schedules may have, such as `PST` and `SystemV/EST5`.
 *
 * @throws {RangeError} if the zone is unknown.
 */
export function offsetAt(time: number, timeZone: string): number {
  if (timeZone === "UTC") return 0;
  const format = offsetFormats.getOrInsertComputed(
    timeZone,
    () => new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" }),
  );
  const [, sign, hours = 0, minutes = 0, seconds = 0] =
    /GMT([+-])(\d+):(\d+)(?::(\d+))?/.exec(format.format(time)) ?? [];
  const ms = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
  return sign === "-" ? -ms : ms;
}

/** Returns why an expression is invalid, or null if it is valid. */
export async function cronProblem(expression: string): Promise<string | null> {
  const fields = expression.split(" ").length;
  // The package would also accept a single date.
  if (!expression.startsWith("@") && fields !== 5 && fields !== 6) return `${fields} fields`;
  try {
    const clock = await parse(expression);
    return clock.nextRun(SOME_DAY) === null ? "it never matches a date" : null;
  } catch (error) {
    return error instanceof Error ? error.message.replace(/^CronPattern: /, "") : String(error);
  }
}

/** Without a zone, the expression yields what a clock would show. */
async function parse(expression: string, timezone?: string): Promise<Cron> {
  const key = `${timezone} ${expression}`;
  const known = parsed.get(key);
  if (known !== undefined) return known;
  const { Cron } = await import("croner");
  const zone = timezone === undefined ? { utcOffset: 0 } : { timezone };
  const options = { paused: true, mode: "5-or-6-parts", fixedTimeRule: "no-wildcard" } as const;
  const cron = parsed.get(key) ?? new Cron(expression, { ...options, ...zone });
  if (parsed.size >= PARSED_MAX) parsed.clear();
  parsed.set(key, cron);
  return cron;
}
