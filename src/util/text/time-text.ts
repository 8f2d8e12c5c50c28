/** Times as users write them in URLs, files and on command lines. */

/** Describes the accepted forms, for error messages. */
export const TIME_FORMS = "a time on a day that exists, such as 2030-01-31 or 2030-01-31T12:00:00Z";

const DAY = /^\d{4}-\d\d-\d\d$/;
/** In a URL, the plus sign of a zone arrives as a space. */
const TIME = /^(\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+\- ]\d\d:?\d\d)?$/i;

/**
 * Parses an ISO 8601 time to ms since 1970; NaN for any other text, and for a day that does not
 * exist. A date means the start of that day in UTC, and a time without a zone is local.
 */
export function parseTime(text: string): number {
  const [, time, zone] = TIME.exec(text.trim().replace(DAY, "$&T00:00Z")) ?? [];
  if (time === undefined) return Number.NaN;
  try {
    // Date applies the local zone, because Temporal misses it if TZ is a rule such as JST-9.
    if (zone === undefined) return Date.parse(Temporal.PlainDateTime.from(time).toString());
    return Temporal.Instant.from(time + zone.replace(" ", "+")).epochMilliseconds;
  } catch (error) {
    if (error instanceof RangeError) return Number.NaN;
    throw error;
  }
}

/** Like {@link parseTime}, but a date means the last ms of that day in UTC. */
export function endOfTime(text: string): number {
  const isDay = DAY.test(text.trim());
  return parseTime(text) + (isDay ? 86_400_000 - 1 : 0);
}
