/** The calls that the call guard and the lint rules report in a workflow function. */

const RANDOM = "ctx.random(), ctx.uuid() or a step";
const INSTANT = "Temporal.Instant.fromEpochMilliseconds(ctx.now())";
const ZONED = `${INSTANT}.toZonedDateTimeISO(zone)`;

/**
 * What to use instead, by the path of the function from the global object. `crypto` also stands for
 * `node:crypto`.
 */
export const NON_DETERMINISTIC_CALLS: ReadonlyMap<string, string> = new Map([
  ["Date.now", "ctx.now()"],
  ["Date", "new Date(ctx.now())"],
  ["Temporal.Now.instant", INSTANT],
  ["Temporal.Now.zonedDateTimeISO", ZONED],
  ["Temporal.Now.plainDateTimeISO", `${ZONED}.toPlainDateTime()`],
  ["Temporal.Now.plainDateISO", `${ZONED}.toPlainDate()`],
  ["Temporal.Now.plainTimeISO", `${ZONED}.toPlainTime()`],
  ["Temporal.Now.timeZoneId", "a time zone from the input or a step"],
  ["performance.now", "ctx.now()"],
  ["process.hrtime.bigint", "ctx.now()"],
  ["process.hrtime", "ctx.now()"],
  ["Math.random", "ctx.random()"],
  ["crypto.randomUUID", "ctx.uuid()"],
  ["crypto.randomUUIDv7", "ctx.uuid()"],
  ["crypto.randomBytes", RANDOM],
  ["crypto.randomInt", RANDOM],
  ["crypto.getRandomValues", RANDOM],
  ["setTimeout", "ctx.sleep()"],
  ["setInterval", "ctx.sleep() in a loop"],
  ["setImmediate", "ctx.sleep()"],
  ["fetch", "ctx.step()"],
]);
