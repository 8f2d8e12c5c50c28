/**
 * Goal: no ordinary code can tell a lazy copy from one made at once. Method: the same random
 * operations on both.
 */
import { format, inspect, isDeepStrictEqual } from "node:util";
import v8 from "node:v8";
import { MessageChannel, receiveMessageOnPort } from "node:worker_threads";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { lazyCopy } from "../../src/util/collections/lazy-copy.ts";
import { cases, testSeed } from "../support/suite.ts";

const SEED = testSeed();
const TEXT =
  '{"0":[[3,1],{"a":{}},null,2],"a":{"length":1,"__proto__":{"a":[1]},"constructor":[]}}';
const KEYS = ["0", "1", "5", "-1", "a", "b", "length", "constructor"];

const isObject = (value) => typeof value === "object" && value !== null;
const lazy = (value, isFrozen = false) =>
  isObject(value) ? lazyCopy(value, (part) => lazy(part, isFrozen), isFrozen) : value;

const OPERATIONS = {
  get: (at, key) => [typeof at[key], at[key] === Reflect.get(at, key)],
  has: (at, key) => [key in at, Object.hasOwn(at, key)],
  set: (at, key) => Reflect.set(at, key, 1),
  alias: (at) => Reflect.set(at, "1", at[0]),
  remove: (at, key) => Reflect.deleteProperty(at, key),
  define: (at, key) => Reflect.defineProperty(at, key, { value: 2 }),
  keys: (at) => Reflect.ownKeys(at),
  freeze: (at) => Object.freeze(at) === at,
  isFrozen: (at) => Object.isFrozen(at),
  push: (at) => at.push({ a: 1 }),
  splice: (at) => at.splice(1, 1),
  reverse: (at) => at.reverse().length,
  scan: (at) => at.map((item) => at.indexOf(item)),
  iterate: (at) => [...at],
  concat: (at) => [0].concat(at),
  spread: (at) => ({ ...at }),
  // Node.js prints a proxy as `Proxy(…)`. No other text here has parentheses.
  log: (at) =>
    inspect(at, { depth: null, compact: true, breakLength: Infinity }).replaceAll(
      /Proxy\(|\)/g,
      "",
    ),
  clone: (at) => structuredClone(at),
};

function resultOf(root, { name, path, key }) {
  const at = path.reduce((one, next) => (isObject(one[next]) ? one[next] : one), root);
  try {
    return JSON.stringify(OPERATIONS[name](at, key));
  } catch (error) {
    return error.name;
  }
}

test.each([false, true])(
  `behaves like an ordinary copy (frozen: %s, SEED=${SEED})`,
  async (isFrozen) => {
    const key = fc.constantFrom(...KEYS);
    const name = fc.constantFrom(...Object.keys(OPERATIONS));
    const path = fc.array(fc.constantFrom("0", "1", "a"), { maxLength: 3 });
    const property = fc.property(fc.array(fc.record({ name, path, key })), (operations) => {
      const source = JSON.parse(TEXT);
      const copy = lazy(source, isFrozen);
      const model = JSON.parse(TEXT, (_key, value) => (isFrozen ? Object.freeze(value) : value));
      for (const operation of operations)
        expect(resultOf(copy, operation)).toBe(resultOf(model, operation));
      expect(isDeepStrictEqual(copy, model)).toBe(true);
      expect(JSON.stringify(source)).toBe(TEXT);
    });
    await fc.assert(property, { seed: SEED, numRuns: cases(2000) });
  },
);

function posted(value, transfer = []) {
  const { port1, port2 } = new MessageChannel();
  try {
    port1.postMessage(value, transfer);
    return receiveMessageOnPort(port2)?.message;
  } finally {
    port1.close();
  }
}

const CLONES: [string, (value: unknown) => unknown][] = [
  ["structuredClone", (value) => structuredClone(value)],
  ["postMessage", posted],
  ["v8.serialize", (value) => v8.deserialize(v8.serialize(value))],
];

test.each(CLONES)("%s calls each getter of a value without a lazy copy once", (_name, clone) => {
  lazy([]);
  let calls = 0;
  const value = {
    get count() {
      return (calls += 1);
    },
  };
  expect(clone([value])).toEqual([{ count: 1 }]);
  expect(calls).toBe(1);
  expect(() => clone([value, () => {}])).toThrow("could not be cloned");
});

test.each(CLONES)("%s takes a lazy copy that a getter returns", (_name, clone) => {
  const view = {
    get rows() {
      return lazy([{ a: 1 }]);
    },
  };
  expect(clone({ view })).toEqual({ view: { rows: [{ a: 1 }] } });
});

test.each(CLONES)(
  "%s takes a lazy copy anywhere in a value, and refuses what it cannot clone",
  (_name, clone) => {
    const around = (rows) => {
      const value = { map: new Map([[1, new Set([rows])]]), at: new Date(1), inner: {} };
      return Object.assign(value.inner, { value });
    };
    expect(clone(around(lazy([{ a: 1 }])))).toEqual(around([{ a: 1 }]));
    expect(() => clone([lazy([]), () => {}])).toThrow("could not be cloned");
    expect(() => clone(new Proxy({}, {}))).toThrow("could not be cloned");
  },
);

test("a plain v8.Serializer takes a lazy copy", () => {
  const rows = lazy([{ a: 1 }]);
  const serializer = new v8.Serializer();
  serializer.writeHeader();
  serializer.writeValue(rows);
  expect(v8.deserialize(serializer.releaseBuffer())).toEqual([{ a: 1 }]);
});

test("the format %o, which shows the insides of proxies, shows the data too", () => {
  expect(format("%o", lazy({ text: "hello" }))).toContain("hello");
});

test("a scan does not bypass a library's proxy around a lazy copy", () => {
  const masked = new Proxy(lazy(["secret"]), {
    get: (rows, key) => (key === "0" ? "*" : rows[key]),
  });
  expect([Object.keys(masked), masked.map(String)]).toEqual([["0"], ["*"]]);
});

test("a buffer is transferred beside a lazy copy", () => {
  const { buffer } = new Uint8Array([7]);
  const [rows, moved] = posted([lazy([1]), buffer], [buffer]);
  expect([rows, new Uint8Array(moved)[0], buffer.byteLength]).toEqual([[1], 7, 0]);
});
