// Goal: a node of version 0.1.0 decodes what this version writes as it did before. New data goes
// where that version ignores it.
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { failureOf } from "../../src/model/failures/failure.ts";
import { encodePayload } from "../../src/model/values/payload-codec.ts";
import { decodedBy010 } from "./decoder-0.1.0.ts";

const options = { field: "result", limitBytes: 1_048_576 };

function there(value: unknown): unknown {
  return decodedBy010(encodePayload(value, options));
}

describe("version 0.1.0 reads", () => {
  test("Buffers and ArrayBuffers of every length as Uint8Arrays (SEED=61)", async () => {
    const property = fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
      const value = { a: [Buffer.from(bytes)], b: bytes.buffer, c: bytes };
      expect(isDeepStrictEqual(there(value), { a: [bytes], b: bytes, c: bytes })).toBe(true);
    });
    await fc.assert(property, { seed: 61, numRuns: 500 });
  });

  test.each<{ name: string; value: unknown }>([
    { name: "plain data", value: { a: [1, "x", null, true] } },
    { name: "numbers in memory", value: Float64Array.of(1, Number.NaN) },
    { name: "rich data", value: new Map([["a", { at: new Date(5), n: 5n, u: undefined }]]) },
    { name: "errors", value: new RangeError("no", { cause: new AggregateError([1n], "many") }) },
    { name: "an error with another name", value: Object.assign(new TypeError("x"), { name: "Y" }) },
  ])("$name unchanged", ({ value }) => {
    expect(isDeepStrictEqual(there(value), value)).toBe(true);
  });

  test("errors of a user-defined class as errors with their name", () => {
    class DeclinedError extends RangeError {
      override readonly name = "DeclinedError";
      readonly request = new Request("http://a/");
    }
    const [back] = there([new DeclinedError("no")]) as [Error];
    expect(back).toBeInstanceOf(RangeError);
    expect(back).toMatchObject({ name: "DeclinedError", message: "no" });
  });

  test("the fields of errors without the names of their classes", () => {
    class DeclinedError extends Error {
      readonly code = "card_declined";
      readonly at = new Date(5);
    }
    class Bare extends Error {}
    const { fields } = failureOf(new DeclinedError("no"));
    expect(Buffer.from(fields).toString()).toContain("DeclinedError");
    expect(decodedBy010(fields)).toEqual({ code: "card_declined", at: new Date(5) });
    expect(decodedBy010(failureOf(new Bare("no")).fields)).toEqual({});
  });
});
