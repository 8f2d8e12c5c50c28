// Goal: a search by attribute keys finds the same as a search by values. Method: arbitrary values
// are compared directly, and their keys in LevelDB's order.
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { MalformedBytesError } from "../../src/errors/index.ts";
import {
  type AttributeValue,
  decodeAttributes,
  encodeAttributes,
  keysOfAttribute,
  parseAttributeKey,
  runsBetween,
  runsWithAttribute,
  runsWithValue,
  type SingleValue,
} from "../../src/model/state/attribute.ts";
import {
  ATTRIBUTES_MAX,
  attributeProblem,
  searchableOf,
} from "../../src/model/state/attribute-checks.ts";
import type { KeyRange } from "../../src/model/state/state-reader.ts";
import { cases } from "../support/suite.ts";
import { attribute } from "./support/commands.ts";

const text = fc.oneof(
  fc.string({ unit: fc.constantFrom("\0", "\u0001", "\u0002", "a", '"', "\\", "\uffff", "😀") }),
  fc.string({ unit: "grapheme", maxLength: 5 }),
);
const figure = fc.double({ noNaN: true, noDefaultInfinity: true });
const date = fc.date({ noInvalidDate: true });
const RUN = { workflowId: "a/1", runNumber: 3, startedAt: 77 };

function compare(one: string, other: string): number {
  return Math.sign(Buffer.compare(Buffer.from(one), Buffer.from(other)));
}

function keyOf(value: AttributeValue): string {
  return keysOfAttribute(RUN, { name: "x", value })[0] ?? "";
}

function isIn(key: string, { gte, lt }: KeyRange): boolean {
  return compare(key, gte) >= 0 && compare(key, lt) < 0;
}

describe("attribute keys", () => {
  test("sort like their values, and decode to them (SEED=95)", async () => {
    const check = <T extends SingleValue>(one: T, other: T, order: number): void => {
      expect(compare(runsWithValue("x", one), runsWithValue("x", other))).toBe(order);
      expect(parseAttributeKey(keyOf(one)).value).toEqual(typeof one === "number" ? one + 0 : one);
    };
    const property = fc.property(
      fc.tuple(text, text),
      fc.tuple(figure, figure),
      fc.tuple(date, date),
      (texts, figures, dates) => {
        check(...texts, compare(...texts));
        check(...figures, Math.sign(figures[0] - figures[1]) + 0);
        check(...dates, Math.sign(dates[0].getTime() - dates[1].getTime()));
      },
    );
    await fc.assert(property, { seed: 95, numRuns: cases(3000) });
  });

  test("lie in the ranges of matching filters, and in no others (SEED=96)", async () => {
    const property = fc.property(text, text, figure, figure, (one, other, least, value) => {
      const key = keyOf(one);
      expect(isIn(key, runsBetween("x", { prefix: other }))).toBe(one.startsWith(other));
      expect(isIn(key, runsBetween("x", { from: other }))).toBe(compare(one, other) >= 0);
      expect(isIn(key, runsBetween("x", { below: other }))).toBe(compare(one, other) < 0);
      expect(isIn(keyOf(value), runsBetween("x", { from: least }))).toBe(value >= least);
      expect(isIn(keyOf(value), runsBetween("x", { from: "" }))).toBe(false);
      expect(isIn(key, runsWithAttribute("x"))).toBe(true);
      expect(isIn(key, runsWithAttribute("xx"))).toBe(false);
    });
    await fc.assert(property, { seed: 96, numRuns: cases(3000) });
  });

  test("are created for each string of a list, and not for hidden attributes", () => {
    const keys = keysOfAttribute(RUN, { name: "tags", value: ["b", "a", "b"] });
    expect(keys.map((key) => parseAttributeKey(key).value)).toEqual(["b", "a"]);
    expect(keysOfAttribute(RUN, { name: "tags", value: null })).toEqual([]);
    expect(() => parseAttributeKey("attribute/x\0q1\0place")).toThrow(MalformedBytesError);
  });
});

describe("attributes", () => {
  test("survive a round trip through their row (SEED=97)", async () => {
    const property = fc.property(fc.array(attribute, { maxLength: 5 }), (all) => {
      expect(decodeAttributes(encodeAttributes(all))).toEqual(all);
    });
    await fc.assert(property, { seed: 97, numRuns: cases(1000) });
  });

  test.each([
    { value: Number.POSITIVE_INFINITY, expected: "a finite number" },
    { value: new Date(Number.NaN), expected: "a valid Date" },
    { value: "é".repeat(129), expected: "a text of at most 256 bytes" },
    { value: "\ud800", expected: "well-formed Unicode" },
    { value: Array<string>(17).fill("a"), expected: "a list of at most 16 strings" },
    { value: ["a", 1], expected: "a list of strings" },
    { value: Array(2), expected: "a list of strings" },
    { value: { a: 1 }, expected: expect.stringContaining("a string, a finite number") as string },
    { value: 5n, expected: expect.stringContaining("a string, a finite number") as string },
  ])("cannot be $value", ({ value, expected }) => {
    expect(attributeProblem(value)).toMatchObject({ expected });
  });

  test("of a start are limited to searchable ones, up to the maximum count", () => {
    const options = { a: 1, "\n": 1, b: { c: 1 }, d: null, e: ["x"] };
    expect(searchableOf(options).map(({ name }) => name)).toEqual(["a", "e"]);
    const many = Object.fromEntries(Array.from({ length: 40 }, (_, at) => [`a${at}`, at]));
    expect(searchableOf(many)).toHaveLength(ATTRIBUTES_MAX);
    const long = Array<string>(16).fill("x".repeat(250));
    const large = Object.fromEntries(Array.from({ length: 9 }, (_, at) => [`a${at}`, long]));
    expect(searchableOf(large)).toHaveLength(4);
  });
});
