// Goal: the gate notices every planted bug that a simulator can see, and gives the same answer each
// time. Method: the seeds that catch the planted bugs run on the real sources, with the options of
// mutants/run-mutant.ts, and so do some others. `.ci/run --full` tries new seeds.
import { expect, test } from "vitest";
import { IS_FULL, range, some } from "../../support/suite.ts";
import { operate } from "../operator/operator.ts";
import { programOf, violationsOf } from "../programs/check.ts";
import { FIXED_PROGRAMS } from "../programs/tally.ts";
import { runSeed } from "./core/run-seed.ts";
import { runHostSeed } from "./host/run-seed.ts";
import { KNOWN_EVENTS, KNOWN_SEEDS } from "./mutants/known-seeds.ts";
import type { Mutant } from "./mutants/mutant.ts";
import { MUTANTS } from "./mutants/mutants.ts";

/**
 * Seeds of the host simulator that once failed: a node whose disk failed while it took another one
 * in could not be closed; a step that had waited for contact began at its first attempt again;
 * nodes that had moved were not found; a run's end was compared with that of a function which had
 * not seen its last signal; a node that led while it closed left a timer behind; a node that closed
 * as it opened was taken for such a one. They change with every new draw in a plan.
 */
const HOST_REGRESSIONS = [69, 82, 214, 483, 582, 9168, 20108, 2701051003];

/** Returns each known seed of a simulator once. */
function knownSeeds(expected: Mutant["simulator"]): number[] {
  const seeds = MUTANTS.filter(({ simulator = "core" }) => simulator === expected).flatMap(
    ({ name }) => KNOWN_SEEDS[name] ?? [],
  );
  return [...new Set(seeds)];
}

const core = knownSeeds("core");
const otherCore = range(100).filter((seed) => !core.includes(seed));

test.each([
  ...core.map((seed) => ({ seed, events: KNOWN_EVENTS })),
  ...some(otherCore, 10).map((seed) => ({ seed, events: 20_000 })),
])("a Raft group is safe and heals (SEED=$seed, $events events)", (options) => {
  const result = runSeed(options);
  expect(result.isGood ? "" : result.report).toBe("");
});

const host = knownSeeds("host");
const otherHost = [...range(8), ...HOST_REGRESSIONS].filter((seed) => !host.includes(seed));

for (const seed of IS_FULL ? [...host, ...otherHost] : host) {
  test(`a cluster of whole nodes is safe and heals (SEED=${seed})`, async () => {
    const result = await runHostSeed({ seed });
    expect(result.isGood ? "" : result.report).toBe("");
  });
}

test("a leader whose checks coincide with its check-quorum rounds keeps a healthy worker's steps (SEED=235578)", async () => {
  const result = await runHostSeed({ seed: 235_578 });
  expect(result.isGood ? "" : result.report).toBe("");
});

for (const seed of knownSeeds("programs").filter((one) => one > FIXED_PROGRAMS)) {
  test(`a generated program keeps the rules (--seed ${seed})`, async () => {
    expect(await violationsOf(programOf(seed), 1)).toEqual([]);
  });
}

for (const seed of knownSeeds("operator")) {
  test(`a careless operator stops no node (--seed ${seed})`, async () => {
    await expect(operate(seed)).resolves.toBeUndefined();
  });
}
