import { expect, test } from "vitest";
import { inputDigestOf } from "../../../../src/engine/execution/context/input-digest.ts";
import { encodePayload } from "../../../../src/model/values/payload-codec.ts";

function digest(value: unknown, workflowId = "w"): string {
  const input = encodePayload(value, { field: "input", limitBytes: Infinity });
  return inputDigestOf({ workflowId, input, chosenId: {} }).toHex();
}

const map = (...keys) => new Map(keys.map((key) => [key, key]));

test.each([
  { one: { a: 1, b: { c: 2, d: 3 } }, other: { b: { d: 3, c: 2 }, a: 1 } },
  { one: { a: undefined }, other: {} },
  { one: undefined, other: null },
  { one: new Date(0), other: "1970-01-01T00:00:00.000Z" },
  { one: 10n, other: "10" },
  { one: new Set([1, 2]), other: new Set([2, 1]) },
  { one: map(1, 2), other: map(2, 1) },
  { one: Buffer.of(1, 2), other: Uint8Array.of(1, 2) },
  { one: new Error("no"), other: new Error("no") },
])("$one and $other are the same input", ({ one, other }) => {
  expect(digest(one)).toBe(digest(other));
});

test("inputs that differ have different digests", () => {
  const values = [
    [null, 0, 1, "1", "", true, "true", Number.NaN, Infinity, 2n, [], {}, [1, 2], [2, 1]],
    [["1,2"], { a: null }, { a: 1 }, { b: 1 }, JSON.parse('{"__proto__":1}'), { toJSON: 1 }],
    [new Date(0), new Date(1), new Set([3]), new Set([4]), map(1), map(2), /a/, /a/i],
    [Uint8Array.of(1), Uint8Array.of(2), new URL("https://a.test"), new URL("https://b.test")],
    [new Error("a"), new Error("b"), new RangeError("a")],
  ].flat();
  expect(new Set(values.map((value) => digest(value))).size).toBe(values.length);
});

test("a digest is that of the id and the sorted JSON, because it is stored", () => {
  // printf 'order-7\0{"at":"1970-01-01T00:00:00.000Z","cents":[10]}' | sha256sum
  expect(digest({ cents: [10], at: new Date(0) }, "order-7")).toBe("97b39a1c7a9ad8b1");
});
