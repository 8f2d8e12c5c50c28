// Builds the rows of routes.mjs and calls.mjs. A row has:
//
//   limit     what is at its limit, for the name of the test
//   at        makes the call at the limit, and checks its result
//   past      makes the call just past the limit; absent if a caller cannot ask for more
//   refusal   the code of the error of `past`, and the number that its message must name
//   fixture   the key in FIXTURES of what the node holds. Rows with a fixture share one node
//   only      "in the node" or "from outside", if a row of SHARED_CALLS holds only there
//   isCostly  true if only the full suite has time for it, which holds for every row with a fixture
//
// `at` and `past` get `api`, which is the runtime or a client; `http`, outside of the node;
// `directory`, in it; and `pool`, with PostgreSQL.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { KIB, PAGE_ITEMS, REASON_BYTES, VALUE_BYTES, VALUE_LEVELS } from "./documented.mjs";

/** Marks a route or a call that takes and returns no list, value or history. */
export const NOTHING = [];
/** Marks one whose only lists have an entry for each member, or for each definition in the code. */
export const FIXED_LISTS = [];
/** Marks one with a list of ids for which the documentation states no limit. */
export const NO_STATED_LIMIT = [];
/** Marks one that only passes on what the rows of another entry cover. */
export const coveredBy = (entry) => Object.assign([], { coveredBy: entry });

export const tooLarge = (limit = VALUE_BYTES) => ({ code: "ERR_PAYLOAD_TOO_LARGE", limit });
export const invalid = (limit) => ({ code: "ERR_INVALID_ARGUMENT", limit });

export const times = (count, make) => Array.from({ length: count }, (_, index) => make(index));
export const newId = () => randomUUID();

/**
 * Returns a string that takes this many bytes when it is stored: its JSON, and one byte for the
 * format.
 */
export const text = (bytes) => "x".repeat(bytes - 3);

/**
 * Returns a list of small objects that takes this many bytes when it is stored, and several times
 * as many in the heap.
 */
export function records(bytes) {
  const list = times(Math.floor(bytes / 13) - 1, (index) => ({ id: 10_000 + (index % 90_000) }));
  return [...list, text(bytes - 13 * list.length - 2)];
}

export const nested = (levels) => (levels === 0 ? 0 : [nested(levels - 1)]);

/** Compares without a diff, which would take minutes for large values. */
function assertSame(actual, expected) {
  assert.ok(isDeepStrictEqual(actual, expected), "the value has changed on its way");
}

/**
 * Returns the rows of a call that takes or returns one value. `roundTrip(world, value)` returns the
 * value as it has arrived. If the documented limit also covers what is around the value, `shared`
 * leaves a KiB and four levels for that.
 */
export function oneValue(roundTrip, { bytes = VALUE_BYTES, shared = false, ...rest } = {}) {
  const row = (limit, make, [at, past], refusal) => ({
    limit,
    at: async (world) => {
      const value = make(at);
      assertSame(await roundTrip(world, value), value);
    },
    past: (world) => roundTrip(world, make(past)),
    refusal,
    ...rest,
  });
  const sizes = [shared ? bytes - KIB : bytes, bytes + 1];
  const levels = [shared ? VALUE_LEVELS - 4 : VALUE_LEVELS, VALUE_LEVELS + 1];
  return [
    row("the longest string", text, sizes, tooLarge(bytes)),
    { ...row("the most records", records, sizes, tooLarge(bytes)), isCostly: true },
    row("the deepest value", nested, levels, {
      code: "ERR_UNSERIALIZABLE_VALUE",
      limit: VALUE_LEVELS,
    }),
  ];
}

/** Returns the row of a call that takes a reason. */
export function oneReason(call) {
  const at = (world) => call(world, "x".repeat(REASON_BYTES));
  const past = (world) => call(world, "x".repeat(REASON_BYTES + 1));
  return [{ limit: "the longest reason", at, past, refusal: invalid(REASON_BYTES) }];
}

/**
 * Returns the row of a call that takes an error, which is cut to fit. `roundTrip` returns the
 * message that has arrived.
 */
export function oneError(roundTrip) {
  const at = async (world) => assert.match(await roundTrip(world, text(VALUE_BYTES)), /^x{1000}/);
  return [{ limit: "a message as long as a value", at }];
}

/**
 * Returns the row of a list in pages. `read(world, limit, cursor)` returns the `count` of one page
 * and the `next` cursor. A page may be shorter than its limit, but all pages together must have
 * `total` items.
 */
export function pages(fixture, total, read) {
  const at = async (world) => {
    let seen = 0;
    for (let cursor; cursor !== null;) {
      const { count, next } = await read(world, PAGE_ITEMS, cursor);
      [seen, cursor] = [seen + count, next];
    }
    assert.equal(seen, total);
  };
  const past = (world) => read(world, PAGE_ITEMS + 1, undefined);
  return { limit: "the largest pages", fixture, at, past, refusal: invalid(PAGE_ITEMS) };
}

/** Returns a row that reads a fixture, and compares what `read(world)` makes of it. */
export function reads(fixture, limit, read, expected) {
  return { limit, fixture, at: async (world) => assert.deepEqual(await read(world), expected) };
}

/** Counts the items of an iterable without keeping them. */
export async function countOf(items) {
  let count = 0;
  for await (const _ of items) count += 1;
  return count;
}

/** Runs one row three times at once: at its limit, and then past it. */
export async function runRow({ at, past, refusal }, world) {
  const thrice = (call) => Promise.all(times(3, call));
  await thrice(() => at(world));
  if (past !== undefined) await thrice(() => assertRefused(past(world), refusal));
}

/** Expects a call to fail with an error, or a cause, that has the code and names the limit. */
async function assertRefused(call, { code, limit }) {
  const causes = [];
  await call.then(
    () => assert.fail("the call past the limit was not refused"),
    (error) => {
      for (let cause = error; cause instanceof Error; cause = cause.cause) causes.push(cause);
    },
  );
  const named = new RegExp(`\\b${limit}\\b`);
  const isRefusal = (one) => one.code === code && named.test(one.message.replaceAll(",", ""));
  const found = causes.map((one) => `${one.code}: ${one.message.slice(0, 300)}`).join("; ");
  assert.ok(causes.some(isRefusal), `expected ${code} that names ${limit}, got ${found}`);
}
