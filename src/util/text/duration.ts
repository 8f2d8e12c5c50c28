/** Durations as users write them: a number of milliseconds, or a number with a unit. */
import { types } from "node:util";
import { InvalidArgumentError } from "../../errors/index.ts";

/**
 * Milliseconds, or a number with a unit: `"1.5s"`, `"2h"`, `"3 days"`. Calls made at run time, such
 * as `ctx.sleep(due - ctx.now())`, treat a negative duration as 0.
 */
export type Duration =
  | number
  | `${number}${"ms" | "s" | "m" | "h" | "d" | "w"}`
  | `${number} ${"millisecond" | "second" | "minute" | "hour" | "day" | "week"}${"" | "s"}`;

/**
 * Longest duration that is accepted: 1,000 years of 365.25 days, in ms. Its sum with a time since
 * 1970 is still a safe integer.
 */
export const DURATION_MS_MAX = 31_557_600_000_000;

const UNIT_MS: ReadonlyMap<string, number> = new Map([
  ["ms", 1],
  ["s", 1000],
  ["m", 60_000],
  ["h", 3_600_000],
  ["d", 86_400_000],
  ["w", 604_800_000],
]);

const GRAMMAR = /^(-?\d+(?:\.\d+)?)(ms|s|m|h|d|w)$/;

/**
 * Parses a duration to whole milliseconds, rounded up so that a wait is never shorter than
 * requested. `field` is the name of the option as the caller spells it.
 * @throws {InvalidArgumentError} unless the value is finite, from 0 to 1,000 years, and without
 * sign or exponent.
 */
export function parseDuration(value: Duration, field: string): number {
  return wholeMs(millisecondsOf(value), value, field);
}

/**
 * Like {@link parseDuration}, but a negative duration is 0. For calls made at run time, where a
 * duration is often the time left until a deadline, as in `ctx.sleep(due - ctx.now())`, and an
 * outage can make it negative.
 */
export function parseTimeLeft(value: Duration, field: string): number {
  const milliseconds = millisecondsOf(value);
  return Number.isFinite(milliseconds) && milliseconds < 0
    ? 0
    : wholeMs(milliseconds, value, field);
}

/**
 * Like {@link parseDuration}, but refuses a number that is probably meant as days. A run would be
 * deleted at once, and a repeated start would do its work again.
 */
export function parseRetention(value: Duration, field: string): number {
  if (typeof value !== "number" || !(value > 0 && value <= 366)) return parseDuration(value, field);
  const expected = "a duration with a unit, or more than 366 (ms)";
  const advice = `Write "${value}d", or "${value}ms" if you mean that`;
  throw new InvalidArgumentError({ field, expected, found: `${value}`, advice });
}

/** Describes the input of {@link durationOfText}, for error messages. */
export const DURATION_FORMS = "a duration such as 500ms, 1.5s, 1m30s, 2h or 30d";

/** Each group is one unit of {@link UNIT_MS}, in the same order. */
const PART =
  /(\d+(?:\.\d+)?)(?:(ms|msecs?|milliseconds?)|(s|secs?|seconds?)|(m|mins?|minutes?)|(h|hrs?|hours?)|(d|days?)|(w|weeks?))(?![a-z])/giy;

/**
 * Converts a text such as `1 min`, `30 days` or `1m30s` to the short form. Returns undefined if it
 * is no duration.
 */
export function durationOfText(input: string): Duration | undefined {
  const text = input.replaceAll(/\s/g, "");
  if (GRAMMAR.test(text)) return text as Duration;
  const parts = [...text.matchAll(PART)];
  // A capital M often means months.
  const hasMonths = /\dM(?![a-zA-Z])/.test(text);
  if (text === "" || hasMonths || parts.map(([part]) => part).join("") !== text) return undefined;
  const unitsMs = [...UNIT_MS.values()];
  let totalMs = 0;
  for (const [, count, ...units] of parts) {
    totalMs += Number(count) * (unitsMs[units.findIndex(Boolean)] ?? Number.NaN);
  }
  return `${Number(totalMs.toFixed(6))}ms`;
}

/** True for a text that is a duration, but not in the short form, such as `3d`. */
export function isLongForm(input: unknown): boolean {
  return typeof input === "string" && !GRAMMAR.test(input) && !Number.isNaN(textToMs(input));
}

/** Returns the ms since 1970 of a Date of any realm, and anything else unchanged. */
export function timeToMs(time: unknown): unknown {
  return types.isDate(time) ? time.getTime() : time;
}

/** Callers without types can pass anything, so the declared type is not trusted. */
function millisecondsOf(input: unknown): number {
  return typeof input === "number" ? input : textToMs(input);
}

function wholeMs(milliseconds: number, input: unknown, field: string): number {
  if (!Number.isFinite(milliseconds) || milliseconds < 0 || milliseconds > DURATION_MS_MAX) {
    throw invalidDuration(input, field);
  }
  // Also turns -0 into 0.
  if (Number.isInteger(milliseconds)) return Math.max(0, milliseconds);
  // 1.1 s is 1100.0000000000002 ms in floating point. Without this, rounding up would add 1 ms.
  return Math.max(0, Math.ceil(Number(milliseconds.toFixed(6))));
}

/** Returns the error for a value that is no duration. */
export function invalidDuration(input: unknown, field: string): InvalidArgumentError {
  const expected = 'milliseconds, or a number with ms, s, m, h, d or w ("2h"), at most 1,000 years';
  return new InvalidArgumentError({ field, expected, found: shown(input) });
}

function textToMs(input: unknown): number {
  if (typeof input !== "string") return Number.NaN;
  const sign = input.startsWith("-") ? "-" : "";
  const parts =
    GRAMMAR.exec(input) ?? GRAMMAR.exec(`${sign}${durationOfText(input.slice(sign.length))}`);
  const unitMs = UNIT_MS.get(parts?.[2] ?? "");
  return unitMs === undefined ? Number.NaN : Number(parts?.[1]) * unitMs;
}

function shown(input: unknown): string {
  if (typeof input === "string") return JSON.stringify(input.slice(0, 40));
  return typeof input === "number" ? `${input}` : typeof input;
}
