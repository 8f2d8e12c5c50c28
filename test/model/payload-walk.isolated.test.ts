// Goal: the fast walk changes no result. Method: random values are encoded with it and without it,
// when the exact walk checks and copies them; the bytes, the decoded copies and the errors must be
// equal. Earlier releases write and read with superjson, which is the oracle.
import { isDeepStrictEqual } from "node:util";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { SuperJSON } from "superjson";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { decodeLeniently, encodeChecked } from "../../src/model/values/payload-codec.ts";
import { exactCopy, NESTING_MAX, StoredForm } from "../../src/model/values/payload-copy.ts";
import { writtenFast } from "../../src/model/values/payload-walk.ts";
import { EncodedInstance, valueTypes } from "../../src/model/values/value-types.ts";
import { cases } from "../support/suite.ts";

const fastWalk = vi.hoisted(() => ({ isOn: true }));
vi.mock(import("../../src/model/values/payload-walk.ts"), async (original) => {
  const walk = await original();
  return {
    ...walk,
    writtenFast: (value: unknown, limitBytes: number) =>
      fastWalk.isOn ? walk.writtenFast(value, limitBytes) : null,
  };
});

afterEach(() => {
  vi.useRealTimers();
});

const LIMIT_BYTES = 1_048_576;
const OPTIONS = { field: "result", limitBytes: LIMIT_BYTES };

let encodings = 0;
class Box {
  readonly inner: unknown;
  constructor(inner: unknown) {
    this.inner = inner;
  }
  open(): unknown {
    encodings += 1;
    return this.inner;
  }
}
beforeEach(() => {
  valueTypes.set("Box", {
    name: "Box",
    is: (value) => value instanceof Box,
    encode: (box) => (box as Box).open(),
    decode: (inner) => new Box(inner),
  });
});

/** Serializes with superjson. The keys that it refuses are disguised meanwhile. */
function textOfSuperjson(value: unknown): string {
  const rich = new SuperJSON();
  const forms = new Map<unknown, string>();
  for (const name of ["bytes", "error", "instance"]) {
    const isApplicable = (part: unknown): part is object => forms.get(part) === name;
    const serialize = (part: object) => part.valueOf() as string;
    rich.registerCustom({ isApplicable, serialize, deserialize: Object }, name);
  }
  const prepared = (part: unknown): unknown => {
    if (typeof part !== "object" || part === null || part instanceof Date) return part;
    if (Array.isArray(part)) return part.map(prepared);
    if (part instanceof Set) return new Set([...part].map(prepared));
    if (part instanceof Map) return new Map([...part].map(prepared) as Entries);
    if (part instanceof StoredForm) {
      if (part.type === "URL") return LINK;
      if (part.type === "regexp") return PATTERN;
      const form: unknown = Object(prepared(part.stored));
      forms.set(form, part.type);
      return form;
    }
    const disguised = (key: string) => (KEYS.includes(key) ? `<disguised>${key}` : key);
    return Object.fromEntries(
      Object.entries(part).map(([key, one]) => [disguised(key), prepared(one)]),
    );
  };
  const { json, meta } = rich.serialize(prepared(exactCopy(value, OPTIONS).copy));
  const whole = meta?.values ? { json, meta: { values: meta.values, v: meta.v } } : json;
  return JSON.stringify(whole).replaceAll("<disguised>", "");
}

class Row {
  readonly id = 1;
}
class Rows extends Array {}
class Day extends Date {}
class Moment extends Date {
  format(): void {}
}

function outcomeOf(value: unknown, limitBytes: number, isFast: boolean): object {
  fastWalk.isOn = isFast;
  try {
    const { payload, value: copy } = encodeChecked(value, { field: "result", limitBytes });
    expect(isDeepStrictEqual(copy, decodeLeniently(payload, "result"))).toBe(true);
    return { bytes: Buffer.from(payload).toString("latin1") };
  } catch (error) {
    if (!(error instanceof Error && "code" in error)) throw error;
    return { code: error.code, message: error.message };
  } finally {
    fastWalk.isOn = true;
  }
}

function expectSameOutcome(value: unknown, limitBytes = LIMIT_BYTES): void {
  expect(outcomeOf(value, limitBytes, true)).toEqual(outcomeOf(value, limitBytes, false));
}

function nested(depth: number, core: unknown): unknown {
  let value = core;
  for (let level = 0; level < depth; level += 1) value = level % 2 === 0 ? [value] : { a: value };
  return value;
}

function objectsIn(value: unknown): object[] {
  if (typeof value !== "object" || value === null) return [];
  if (value instanceof Map || value instanceof Set) return [value, ...objectsIn([...value])];
  return [value, ...(ArrayBuffer.isView(value) ? [] : Object.values(value).flatMap(objectsIn))];
}

type Entries = [string, unknown][];

const KEYS = ["__proto__", "constructor", "prototype"];
const LINK = new URL("https://example.com/a b");
const PATTERN = /a\/[/]/gu;
const ordinaryKey = fc.oneof(
  fc.constantFrom(...KEYS),
  fc.constantFrom("a", "b", "", ".", "a.b", "\\", "a\\.b", "\\\\.", '"', "\n", "é", "\ud800", "$&"),
  fc.constantFrom("0", "1", "2", "10", "01", "-1", "1.5", "1e3", "4294967294", "4294967295"),
  fc.constantFrom("toString", "toJSON", "length", "json", "meta", "raftwork:type"),
  fc.string({ unit: "binary", maxLength: 3 }),
);
const date = fc.oneof(
  fc.date({ noInvalidDate: true }),
  fc.date({ noInvalidDate: true, min: new Date("-000001-12-31"), max: new Date("+010000-01-02") }),
);
const ordinaryLeaf = fc.oneof(
  fc.constantFrom(null, true, "", "é\udc00", undefined, -0, Number.NaN, Infinity, -Infinity),
  fc.constant(undefined),
  fc.constantFrom(LINK, PATTERN),
  fc.string(),
  fc.double(),
  fc.bigInt(),
  date,
  date.map((at) => new Day(at)),
  fc.uint8Array().chain((bytes) => fc.constantFrom(bytes, bytes.buffer, Buffer.from(bytes))),
  fc.float64Array(),
);
const OBJECT_FORMS: ((entries: Entries) => object)[] = [
  Object.fromEntries,
  (entries) => Object.setPrototypeOf(Object.fromEntries(entries), null),
  (entries) => Object.setPrototypeOf(Object.fromEntries(entries), Row.prototype),
  (entries) => {
    const getters = entries.map(([key, part]) => [key, { get: () => part, enumerable: true }]);
    return Object.defineProperties({}, Object.fromEntries(getters));
  },
  // Only a proxy can list indexes out of order.
  (entries) =>
    new Proxy(Object.fromEntries(entries), { ownKeys: (own) => Object.keys(own).toReversed() }),
];

function valuesOf(leaf: fc.Arbitrary<unknown>, key: fc.Arbitrary<string>): fc.Arbitrary<unknown> {
  return fc.letrec((tie) => {
    const items = fc.array(tie("value"), { maxLength: 4 });
    const entries = fc.array(fc.tuple(key, tie("value")), { maxLength: 5 });
    return {
      value: fc.oneof(
        { maxDepth: 4 },
        leaf,
        items,
        items.map((list) => Rows.from(list)),
        tie("value").map((shared) => [shared, { shared }]),
        entries.map(Object.fromEntries),
        items.map((list) => new Set(list)),
        fc
          .array(fc.tuple(fc.oneof(key, tie("value")), tie("value")), { maxLength: 2 })
          .map((pairs) => new Map(pairs)),
        tie("value").map((inner) => new Box(inner)),
        tie("value").map((detail) => Object.assign(new TypeError("x"), { stack: "", detail })),
        fc.tuple(entries, fc.constantFrom(...OBJECT_FORMS)).map(([list, form]) => form(list)),
      ),
    };
  }).value;
}

const ordinary = valuesOf(ordinaryLeaf, ordinaryKey);

const cycle: Record<string, unknown> = { at: new Date(0) };
cycle["self"] = cycle;
const UNUSUAL: unknown[] = [
  cycle,
  Object.assign([], { 1: undefined }),
  Object.assign([], { 1: 1, extra: 1 }),
  Object.assign([undefined], { extra: 1 }),
  new Date(Number.NaN),
  new Moment(0),
  Object.assign(new Date(0), { zone: "UTC" }),
  Object.create(Date.prototype),
  Object.create(Array.prototype),
  Object.create({ inherited: undefined }),
  runInNewContext("({ at: new Date(0), list: [undefined] })"),
  { toJSON: () => 1 },
  Object.defineProperty({}, "broken", { enumerable: true, get: () => JSON.parse("") }),
  new Map([[undefined, new Date(0)]]),
  new URL("https://example.com"),
  Object.assign(new RangeError("x"), { stack: "" }),
  new EncodedInstance({ "raftwork:type": "Unknown", value: undefined }),
  new DataView(new ArrayBuffer(1)),
  Symbol("x"),
];
const unusualLeaf = fc.nat(UNUSUAL.length - 1).map((at) => UNUSUAL[at]);
const anything = valuesOf(
  fc.oneof({ arbitrary: ordinaryLeaf, weight: 8 }, { arbitrary: unusualLeaf, weight: 1 }),
  ordinaryKey,
);

test("ordinary data takes the fast walk, which writes superjson's bytes and shares no object (SEED=46)", async () => {
  const property = fc.property(ordinary, (value) => {
    expectSameOutcome(value);
    encodings = 0;
    const checked = encodeChecked(value, OPTIONS);
    const text = Buffer.from(checked.payload.subarray(1)).toString();
    expect(encodings).toBe(text.split('"raftwork:type":"Box"').length - 1);
    expect(text).toBe(textOfSuperjson(value));
    expect(writtenFast(value, LIMIT_BYTES)?.text).toBe(text);
    const [own, copies] = [new Set(objectsIn(value)), objectsIn(checked.value)];
    expect(new Set(copies.filter((copy) => !own.has(copy))).size).toBe(copies.length);
  });
  await fc.assert(property, { seed: 46, numRuns: cases(2000) });
});

test("any other value is encoded or refused as without the fast walk (SEED=47)", async () => {
  for (const value of UNUSUAL)
    for (const whole of [value, [value], [1n, value]]) expectSameOutcome(whole);
  await fc.assert(
    fc.property(anything, (value) => expectSameOutcome(value)),
    { seed: 47, numRuns: cases(2000) },
  );
});

test("a rich value above the limit is refused with the same size (SEED=48)", async () => {
  const property = fc.property(ordinary, fc.nat(200), (value, limitBytes) =>
    expectSameOutcome([value, undefined], limitBytes),
  );
  await fc.assert(property, { seed: 48, numRuns: cases(1000) });
  expectSameOutcome(Object.assign(new Row(), { list: [1, 2, 3] }), 7);
});

test.each([false, true])(
  "registered types apply as without it, always: %s (SEED=49)",
  async (always) => {
    const is = (value: object): boolean =>
      [Row, Date, Uint8Array].some((kind) => value instanceof kind);
    valueTypes.set("Any", {
      name: "Any",
      is,
      encode: () => 1n,
      decode: (encoded) => ({ encoded }),
      always,
    });
    onTestFinished(() => void valueTypes.delete("Any"));
    await fc.assert(
      fc.property(anything, (value) => expectSameOutcome(value)),
      { seed: 49, numRuns: cases(300) },
    );
  },
);

test("the limit on nesting is the same for every kind of leaf", () => {
  const containers = [
    new Map([[{}, 1]]),
    new Set([{}]),
    new Box({}),
    new Error("x", { cause: {} }),
  ];
  for (const core of [
    undefined,
    1n,
    new Date(0),
    Buffer.from("x"),
    new Row(),
    LINK,
    ...containers,
  ]) {
    for (const more of [-2, -1, 0, 1]) expectSameOutcome(nested(NESTING_MAX + more, core));
  }
});

test("dates of fake timers take the fast walk", () => {
  vi.useFakeTimers({ now: 5 });
  expectSameOutcome({ at: new Date() });
  expect(writtenFast({ at: new Date() }, LIMIT_BYTES)?.text).toContain("00:00:00.005Z");
});
