// Goal: the gate notices every planted bug that a simulator can see, and gives the same answer each time. Method: the seeds that catch the
// planted bugs, and some of the core simulator, run on the real sources. `.ci/run --full` tries new seeds.
import { expect, test } from "vitest";
import { range, some } from "../support/suite.ts";
import { runSeed } from "./core/run-seed.ts";
import { runHostSeed } from "./host/run-seed.ts";
import { KNOWN_EVENTS, KNOWN_SEEDS } from "./mutants/known-seeds.ts";
import { MUTANTS } from "./mutants/mutants.ts";

function knownSeeds(expected: "core" | "host"): number[] {
  const seeds = MUTANTS.filter(({ simulator = "core" }) => simulator === expected).flatMap(
    ({ name }) => KNOWN_SEEDS[name] ?? [],
  );
  return [...new Set(seeds)];
}

test.each([
  ...knownSeeds("core").map((seed) => ({ seed, events: KNOWN_EVENTS })),
  ...some(range(100), 20).map((seed) => ({ seed, events: 20_000 })),
])("a Raft group is safe and heals (SEED=$seed, $events events)", (options) => {
  const result = runSeed(options);
  expect(result.isGood ? "" : result.report).toBe("");
});

test.each(knownSeeds("host"))(
  "a cluster of whole nodes is safe and heals (SEED=%d)",
  async (seed) => {
    const result = await runHostSeed({ seed });
    expect(result.isGood ? "" : result.report).toBe("");
  },
);

test("a leader whose checks coincide with its check-quorum rounds keeps a healthy worker's steps (SEED=235578)", async () => {
  const result = await runHostSeed({ seed: 235_578 });
  expect(result.isGood ? "" : result.report).toBe("");
});
