// Goal: a run of replay rules 6 keeps its meaning when a step with a compensation is cancelled. It
// aborts the step, and with `cancellation: "try"` does not wait for it.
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

test("under rules 6, a cancellation aborts a charge, and the run needs attention", async () => {
  const charge = ({ abortSignal }) =>
    new Promise((_, reject) =>
      abortSignal.addEventListener("abort", () => reject(new Error("no"))),
    );
  const pay = defineWorkflow({ name: "pay", version: 1 }, async (ctx) =>
    ctx.saga("pay", (saga) => saga.step("charge", charge, { compensate: () => {} })),
  );
  const options = { nodes: ["n1"], seed: 1, workflows: [pay], commandLevels: withRules(6) };
  const cluster = await NodeCluster.open(options);
  const run = await cluster.wait(cluster.node("n1").startWorkflow(pay));
  await cluster.advance(1000);
  await cluster.wait(run.cancel());
  await cluster.advance(1000);
  const described = await cluster.wait(run.describe());
  expect(described).toMatchObject({ status: "cancelled", needsLook: "parked" });
  await cluster.close();
});
