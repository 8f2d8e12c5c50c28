/** Shared by all fuzzers: seeds, time, and mutations of valid bytes. */
import * as fc from "fast-check";
import { IS_FULL, testSeed } from "../../support/suite.ts";

/** Time limit of one fuzzer in the full suite. */
const TIME_MS = 2000;

/** Seed 1; seed 2 and a new one in the full suite; only `SEED` if that is set. */
export function fuzzSeeds(): number[] {
  return IS_FULL && process.env["SEED"] === undefined ? [2, testSeed()] : [testSeed()];
}

/**
 * The gate tries a quarter of `inputs`, however long that takes. The full suite tries a hundred
 * times `inputs`, or as many as fit into `timeFactor` times the time limit.
 */
export function fuzzing<T>(seed: number, inputs: number, timeFactor = 1): fc.Parameters<T> {
  if (!IS_FULL) return { seed, numRuns: Math.ceil(inputs / 4) };
  return {
    seed,
    numRuns: 100 * inputs,
    plugins: [fc.interruptAfterTimeLimit(TIME_MS * timeFactor)],
  };
}

/** Timeout of a test that runs one fuzzer and shrinks what it finds. */
export const FUZZ_TEST_MS = 300_000;

/** Varints that promise much: 2^31, 2^32 - 1, 2^40, 2^53, 2^63, and one that does not end. */
const HUGE = [
  [0x80, 0x80, 0x80, 0x80, 0x08],
  [0xff, 0xff, 0xff, 0xff, 0x0f],
  [0x80, 0x80, 0x80, 0x80, 0x80, 0x20],
  [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x10],
  [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x01],
  [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff],
];

/** Bytes that are cut, flipped, repeated, moved apart, or told a length that is not true. */
function mutated(valid: fc.Arbitrary<Uint8Array>): fc.Arbitrary<Uint8Array> {
  const step = fc.record({
    kind: fc.constantFrom("flip", "set", "cut", "repeat", "insert", "huge"),
    at: fc.nat(),
    value: fc.nat({ max: 255 }),
  });
  return fc
    .tuple(valid, fc.array(step, { minLength: 1, maxLength: 6 }))
    .map(([bytes, steps]) => steps.reduce(mutate, [...bytes]))
    .map((bytes) => Uint8Array.from(bytes));
}

function mutate(
  bytes: number[],
  { kind, at, value }: { readonly kind: string; readonly at: number; readonly value: number },
): number[] {
  const place = bytes.length === 0 ? 0 : at % bytes.length;
  const [before, behind] = [bytes.slice(0, place), bytes.slice(place)];
  switch (kind) {
    case "flip":
      return [...before, (behind[0] ?? 0) ^ (1 << (value % 8)), ...behind.slice(1)];
    case "set":
      return [...before, value, ...behind.slice(1)];
    case "cut":
      return before;
    case "repeat":
      return [...bytes, ...behind.slice(0, value)];
    case "insert":
      return [...before, value, ...behind];
    default:
      return [...before, ...(HUGE[value % HUGE.length] ?? []), ...behind.slice(1)];
  }
}

/** Fields of protobuf with any number and type, whose lengths are true or not, one in another. */
const fields: fc.Arbitrary<Uint8Array> = fc
  .letrec<{ message: number[] }>((tie) => ({
    message: fc
      .array(
        fc.tuple(
          fc.nat({ max: 30 }),
          fc.constantFrom(0, 1, 2, 2, 2, 3, 4, 5, 6, 7),
          fc.oneof(
            { maxDepth: 4 },
            fc.array(fc.nat({ max: 255 }), { maxLength: 12 }),
            fc.constantFrom(...HUGE),
            tie("message"),
          ),
          fc.boolean(),
        ),
        { maxLength: 5 },
      )
      .map((all) =>
        all.flatMap(([number, type, content, isTrue]) => {
          const tag = number * 8 + type;
          const head = tag < 0x80 ? [tag] : [(tag % 0x80) + 0x80, Math.floor(tag / 0x80)];
          return type === 2 && isTrue && content.length < 0x80
            ? [...head, content.length, ...content]
            : [...head, ...content];
        }),
      ),
  }))
  .message.map((bytes) => Uint8Array.from(bytes));

/** Any bytes, well-formed fields of anything, and what was right once. */
export function hostile(valid: fc.Arbitrary<Uint8Array>): fc.Arbitrary<Uint8Array> {
  return fc.oneof(
    { weight: 1, arbitrary: fc.uint8Array({ maxLength: 200 }) },
    { weight: 2, arbitrary: fields },
    { weight: 5, arbitrary: mutated(valid) },
  );
}
