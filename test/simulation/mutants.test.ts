// Goal: planted bugs still apply, and the tool that plants them works. Method: every patch is tried on the current sources, and a build
// without a patch must survive. `npm run sim:mutants` runs them all.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { slowTest } from "../support/suite.ts";
import { HOST_SCENARIOS } from "./host/scenarios/scenarios.ts";
import { applyPatch, ROOT } from "./mutants/build.ts";
import { MUTANTS } from "./mutants/mutants.ts";
import { fateOf } from "./mutants/run-mutant.ts";
import { SCENARIOS } from "./scenarios/scenarios.ts";

describe("planted bugs", () => {
  test.each(MUTANTS)("$name: can be planted", ({ patches, scenario }) => {
    for (const patch of patches) {
      const text = readFileSync(join(ROOT, patch.file), "utf8");
      expect(applyPatch(text, patch)).not.toBe(text);
    }
    const scenarios = [...SCENARIOS.keys(), ...HOST_SCENARIOS.keys()];
    if (scenario !== undefined) expect(scenarios).toContain(scenario);
  });

  test("have unique names", () => {
    expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
  });

  slowTest("none: nothing is caught", async () => {
    const nothing = { name: "nothing planted", story: "", patches: [] };
    const fate = await fateOf(nothing, { seconds: 1, events: 1000, from: 1 });
    expect(fate).toMatchObject({ isCaught: false });
    expect(fate.seeds).toBeGreaterThan(0);
  });
});
