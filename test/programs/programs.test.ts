// Goal: features stay right when they meet. Method: generated programs run on virtual time, and an oracle judges the ledger of their
// effects. `npm run sim:programs -- --seed N` shrinks a failing one. `.ci/run --full programs` tries new seeds.
import { expect, test } from "vitest";
import { cases, IS_SLOW, range, some } from "../support/suite.ts";
import { programOf, violationsOf } from "./check.ts";

// The first 200 include the seeds that catch the planted bugs.
const ON_ONE_NODE = range(cases(200)).map((seed) => [seed, 1] as const);
const ON_THREE = IS_SLOW ? some(range(36, 1001), 12).map((seed) => [seed, 3] as const) : [];

test.each([...ON_ONE_NODE, ...ON_THREE])(
  "a generated program keeps the rules (--seed %d --nodes %d)",
  async (seed, nodes) => {
    expect(await violationsOf(programOf(seed), nodes)).toEqual([]);
  },
);
