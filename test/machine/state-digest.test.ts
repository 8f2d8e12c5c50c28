import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { digestState, Fnv1a64, StateDigest } from "../support/nodes/state-digest.ts";

const rows = fc.array(
  fc.record({
    key: fc.string({ unit: "grapheme", maxLength: 5 }),
    value: fc.uint8Array({ maxLength: 5 }),
  }),
  { maxLength: 8 },
);

/** FNV-1a by its definition, with whole numbers of any size. */
function naive(bytes: Uint8Array): string {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = ((hash ^ BigInt(byte)) * 0x100000001b3n) & 0xffffffffffffffffn;
  return hash.toString(16).padStart(16, "0");
}

describe("Fnv1a64", () => {
  test.each([
    { text: "", hex: "cbf29ce484222325" },
    { text: "a", hex: "af63dc4c8601ec8c" },
    { text: "foobar", hex: "85944171f73967e8" },
  ])("of $text matches the published test vector", ({ text, hex }) => {
    const hash = new Fnv1a64();
    hash.addBytes(Buffer.from(text));
    expect(hash.hex()).toBe(hex);
  });

  test("agrees with the definition (SEED=91)", async () => {
    const property = fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      const hash = new Fnv1a64();
      hash.addBytes(bytes);
      expect(hash.hex()).toBe(naive(bytes));
    });
    await fc.assert(property, { seed: 91, numRuns: 500 });
  });
});

describe("a state's digest", () => {
  test("does not depend on how the rows are split into pages (SEED=92)", async () => {
    const property = fc.property(rows, fc.nat(), (all, place) => {
      const at = place % (all.length + 1);
      expect(digestState([all.slice(0, at), [], all.slice(at)])).toBe(digestState([all]));
      const digest = new StateDigest();
      for (const row of all) digest.add([row]);
      expect(digest.hex()).toBe(digestState([all]));
    });
    await fc.assert(property, { seed: 92, numRuns: 300 });
  });

  test("differs where rows differ (SEED=93)", async () => {
    const property = fc.property(rows, rows, (one, other) => {
      const isSame = JSON.stringify(one) === JSON.stringify(other);
      expect(digestState([one]) === digestState([other])).toBe(isSame);
    });
    await fc.assert(property, { seed: 93, numRuns: 500 });
    const value = (text: string): Uint8Array => Buffer.from(text);
    expect(digestState([[{ key: "ab", value: value("c") }]])).not.toBe(
      digestState([[{ key: "a", value: value("bc") }]]),
    );
  });
});
