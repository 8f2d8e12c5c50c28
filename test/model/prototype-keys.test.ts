/**
 * Goal: keys that name prototypes are data in errors and registered types, and annotations from
 * callers reach no prototype.
 */
import { SuperJSON } from "superjson";
import { expect, onTestFinished, test } from "vitest";
import { MalformedBytesError } from "../../src/errors/index.ts";
import { errorOf, failureOf } from "../../src/model/failures/failure.ts";
import { decodePayload, encodePayload } from "../../src/model/values/payload-codec.ts";
import { valueTypes } from "../../src/model/values/value-types.ts";

const at = new Date(0);
const roundTrip = <T>(value: T): T =>
  decodePayload(encodePayload(value, { field: "v", limitBytes: 100_000 }), "v") as T;
const decoded = (form: unknown): unknown =>
  decodePayload(Buffer.from(`\u0001${JSON.stringify(form)}`), "v");

test.each(["__proto__", "constructor", "prototype"])("an error keeps its field %s", (key) => {
  const fields = { at, [key]: { a: 1 } };
  const error = Object.defineProperties(
    new TypeError("x"),
    Object.getOwnPropertyDescriptors(fields),
  );
  for (const copy of [roundTrip(error), errorOf(failureOf(error))]) {
    expect(Object.entries(copy)).toEqual(Object.entries(fields));
    expect(Object.getPrototypeOf(copy)).toBe(TypeError.prototype);
  }
});

test("a thrown error keeps fields that have a date below such a key", () => {
  const fields = { all: new Set([{ prototype: at }]), status: 409, car: { prototype: true, at } };
  const failure = failureOf(Object.assign(new Error("x"), fields));
  expect(Object.entries(errorOf(failure))).toEqual(Object.entries(fields));
});

test("a registered class with such a field and a date comes back as that class", () => {
  class Car {
    readonly prototype = true;
    readonly at = at;
  }
  const is = (value: object): boolean => value instanceof Car;
  valueTypes.set("Car", { name: "Car", is, encode: () => 1, decode: () => new Car() });
  onTestFinished(() => void valueTypes.delete("Car"));
  expect(roundTrip(new Car())).toBeInstanceOf(Car);
});

test.each(["constructor.prototype.x", "toString.x", "list.__proto__.x", "list.length", "at.x"])(
  "the path %s is refused",
  (path) => {
    const meta = { values: { at: ["Date"], [path]: ["number"] }, v: 1 };
    expect(() => decoded({ json: { list: [], at }, meta })).toThrow(MalformedBytesError);
  },
);

test("an annotation of a missing __proto__ sets no prototype", () => {
  const value = decoded({ json: {}, meta: { values: { ["__proto__"]: ["set"] }, v: 1 } });
  expect(Object.getPrototypeOf(value)).toBe(Object.prototype);
});

test("forms that only a caller's superjson writes are read", () => {
  const value = {
    one: { at },
    error: Object.assign(new Error("x"), { name: "Own" }),
    bytes: Int8Array.of(1),
  };
  const twice = [value, value.one];
  expect(decoded(new SuperJSON({ dedupe: true }).serialize(twice))).toEqual(twice);
  const unversioned = { json: { "a\\b.c": at }, meta: { values: { "a\\b\\.c": ["Date"] } } };
  expect(decoded(unversioned)).toEqual(unversioned.json);
});
