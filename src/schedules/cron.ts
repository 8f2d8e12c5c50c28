/**
 * Computes the times of cron expressions. Only this file uses the cron package, which is loaded on first use.
 *
 * When the clocks change, a fixed time of day that is skipped moves to the end of the gap, and one that occurs twice counts once. An
 * expression with a wildcard or a step in its time of day follows the clock: it matches nothing in a gap, and both passes of a repeated
 * hour.
 */
import type { Cron, CronOptions } from "croner";

/** Expressions in a time zone. */
export interface CronTimes {
  readonly cron: readonly string[];
  readonly timeZone: string;
}

/** Any date works as a starting point: weekdays and leap days repeat every 28 years. */
const SOME_DAY = new Date(Date.UTC(2000, 0, 1));
const DAY_MS = 24 * 3_600_000;
/** By time zone; creating a format costs far more than using it. */
const offsetFormats = new Map<string, Intl.DateTimeFormat>();

/** Returns up to `count` times after `after`, in ms since 1970, ascending. */
export async function cronTimes(
  { cron, timeZone }: CronTimes,
  { after, count }: { readonly after: number; readonly count: number },
): Promise<number[]> {
  const found = new Set<number>();
  for (const expression of cron) {
    const parsed = await parse(expression, timeZone);
    for (const time of parsed.nextRuns(count, new Date(after))) found.add(time.getTime());
    for (const time of await gapEnds(expression, timeZone, { after, count })) found.add(time);
  }
  return [...found].toSorted((one, other) => one - other).slice(0, count);
}

/** The ends of the gaps into which any of the next `count` fixed times fall. The package drops such a time if its gap ends on the next day. */
async function gapEnds(
  expression: string,
  timeZone: string,
  { after, count }: { readonly after: number; readonly count: number },
): Promise<number[]> {
  const timeOfDay = expression.split(" ").slice(0, -3).join(" ");
  if (timeZone === "UTC" || /[*?/]/.test(timeOfDay) || expression.startsWith("@")) return [];
  // In UTC the expression yields what the clock would show.
  const clock = await parse(expression, "UTC");
  return clock.nextRuns(count, new Date(after + offsetAt(after, timeZone))).flatMap((date) => {
    const shown = date.getTime();
    const earlier = offsetAt(shown - DAY_MS, timeZone);
    const later = offsetAt(shown + DAY_MS, timeZone);
    let [before, end] = [shown - later, shown - earlier];
    if (later <= earlier || offsetAt(before, timeZone) !== earlier) return [];
    if (offsetAt(end, timeZone) !== later) return [];
    while (end - before > 1) {
      const middle = Math.floor((before + end) / 2);
      if (offsetAt(middle, timeZone) === earlier) before = middle;
      else end = middle;
    }
    return [end];
  });
}

/** Offset of a zone from UTC at a time, in ms. */
function offsetAt(time: number, timeZone: string): number {
  const format =
    offsetFormats.get(timeZone) ??
    new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
  offsetFormats.set(timeZone, format);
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
    const parsed = await parse(expression, "UTC");
    return parsed.nextRun(SOME_DAY) === null ? "it never matches a date" : null;
  } catch (error) {
    return error instanceof Error ? error.message.replace(/^CronPattern: /, "") : String(error);
  }
}

async function parse(expression: string, timezone: string): Promise<Cron> {
  const { Cron } = await import("croner");
  const options: CronOptions = {
    timezone,
    paused: true,
    mode: "5-or-6-parts",
    fixedTimeRule: "no-wildcard",
  };
  return new Cron(expression, options);
}
