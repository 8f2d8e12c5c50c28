// Goal: whole nodes keep their guarantees under any faults. Method: the host simulator (host/simulation.ts); `npm run sim:host` runs many
// more seeds.
import { describe, expect, test } from "vitest";
import { IS_SLOW, slowTest, some } from "../support/suite.ts";
import { FAULTS, planOf } from "./host/plan.ts";
import { runHostSeed } from "./host/run-seed.ts";
import { HOST_SCENARIOS } from "./host/scenarios/scenarios.ts";

/** Fewer than a command line runs, so that the suite stays quick. */
const SEEDS = 8;
/**
 * Seeds that once failed: a node whose disk failed while it took another one in could not be closed; a step that had waited for
 * contact began at its first attempt again; nodes that had moved were not found; a run's end was compared with that of a function which had
 * not seen its last signal; a node that led while it closed left a timer behind. They change with every new draw in a plan.
 */
const FOUND = [69, 82, 214, 483, 582, 9168, 20108];

describe("clusters of whole nodes", () => {
  test.each(IS_SLOW ? [...Array.from({ length: SEEDS }, (_, at) => at + 1), ...FOUND] : [1])(
    "keep their guarantees (SEED=%d)",
    async (seed) => {
      const result = await runHostSeed({ seed });
      expect(result.isGood ? "" : result.report).toBe("");
    },
  );

  test.each(some([1, 2, 3, 4], 1))("keep them with learners (SEED=%d)", async (seed) => {
    const result = await runHostSeed({ seed, hasLearners: true });
    expect(result.isGood ? "" : result.report).toBe("");
  });

  slowTest("a seed is deterministic", async () => {
    const [one, other] = [await runHostSeed({ seed: 12 }), await runHostSeed({ seed: 12 })];
    expect(one).toMatchObject({ isGood: true });
    expect(other).toEqual(one);
  });

  test("disabling a fault class changes nothing else in a seed's plan", () => {
    const { faults, ...plan } = planOf({ seed: 3 });
    const [first] = faults;
    if (first === undefined) throw new Error("seed 3 has no faults");
    const { faults: left, ...other } = planOf({ seed: 3, without: [first] });
    expect(other).toEqual(plan);
    expect([...left]).toEqual([...faults].slice(1));
  });

  test("every fault class occurs within a hundred seeds", () => {
    const drawn = new Set(
      Array.from({ length: 100 }, (_, seed) => [...planOf({ seed }).faults]).flat(),
    );
    expect([...drawn].toSorted()).toEqual([...FAULTS].toSorted());
  });
});

describe("scenarios of the host", () => {
  test.each([...HOST_SCENARIOS])("%s", async (_name, play) => {
    await expect(play()).resolves.toBeUndefined();
  });
});
