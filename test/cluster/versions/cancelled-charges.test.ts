// Goal: a run of replay rules 6 does not wait for a cancelled step with `cancellation: "try"`, even
// if that has a compensation, because its history may continue without the step's outcome.
import { expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { NodeCluster } from "../../support/nodes/cluster.ts";
import { withRules } from "../../support/nodes/levels.ts";

const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
  const options = { cancellation: "try", compensate: () => {} } as const;
  const charge = (scope) =>
    scope.saga("pay", (saga) => saga.step("charge", () => new Promise(() => {}), options));
  const startedAt = ctx.now();
  await ctx.scope("quick", charge, { timeout: "1s" }).catch(() => {});
  return Math.floor((ctx.now() - startedAt) / 1000);
});

test.each([
  { rules: 6, seconds: 1 },
  { rules: 7, seconds: 31 },
])(
  'under rules $rules, a charge with "try" is left after $seconds s',
  async ({ rules, seconds }) => {
    const commandLevels = withRules(rules);
    const cluster = await NodeCluster.open({
      nodes: ["n1"],
      seed: 1,
      workflows: [order],
      commandLevels,
    });
    expect(await cluster.wait(cluster.node("n1").runWorkflow("order", null))).toBe(seconds);
    await cluster.close();
  },
);
