// Goal: inputs are compared once all members can do that, whichever node has the schema, and not
// for a function that began earlier. Method: three nodes on virtual time, of two releases.
import { expect, test } from "vitest";
import { z } from "zod";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { readHead } from "../../../src/machine/base/run-view.ts";
import { NodeCluster } from "../../support/nodes/cluster.ts";
import { withRules } from "../../support/nodes/levels.ts";
import { errorOf } from "../../support/promises.ts";

const nodes = ["n1", "n2", "n3"];
const refund = defineWorkflow({ name: "refund", version: 1 }, async (_ctx, cents) => cents);
const starter = defineWorkflow({ name: "starter", version: 1 }, async (ctx) => {
  await ctx.startWorkflow(refund, 10, { workflowId: "inner" });
  await ctx.waitForSignal("go");
  return (await ctx.startWorkflow(refund, 25, { workflowId: "new" })).started;
});

test("while a member runs the previous release, no start leaves a digest", async () => {
  const workflows = [refund, starter];
  const commandLevels = withRules(6);
  const cluster = await NodeCluster.open({ nodes, seed: 1, workflows, commandLevels });
  const upgrade = async (nodeId) => {
    await cluster.stop(nodeId);
    await cluster.wait(cluster.start(nodeId, { workflows }));
    await cluster.advance(5000);
  };
  const run = (cents, workflowId) =>
    cluster.wait(cluster.node("n1").runWorkflow(refund, cents, { workflowId }));
  await upgrade("n1");
  await upgrade("n2");
  await cluster.leadBy("n1");
  expect([await run(10, "old"), await run(25, "old")]).toEqual([10, 10]);
  const open = await cluster.wait(cluster.node("n1").startWorkflow(starter));
  await cluster.advance(1000);
  const state = cluster.core("n1").group.callContext.parts.applyLoop.machine.view();
  for (const workflowId of ["old", "inner"])
    expect(readHead(state, workflowId)).toEqual({ runNumber: 1, runsKept: 1 });

  await upgrade("n3");
  expect([await run(25, "old"), await run(10, "new")]).toEqual([10, 10]);
  expect((await errorOf(run(25, "new"))).code).toBe("ERR_WORKFLOW_INPUT_CONFLICT");
  await cluster.wait(open.signal("go"));
  expect(await cluster.wait(open.waitForCompletion())).toBe(false);
  await cluster.close();
});

test("a repeat through a node without the schema is accepted, although a default differs each time", async () => {
  let count = 0;
  const input = z.object({ cents: z.number(), nonce: z.number().default(() => (count += 1)) });
  const pay = defineWorkflow({ name: "pay", version: 1, input }, async () => {});
  const cluster = await NodeCluster.open({ nodes, seed: 1, workflows: [pay] });
  await cluster.stop("n3");
  await cluster.wait(cluster.start("n3", { workflows: [] }));
  const start = (nodeId, cents) =>
    cluster.wait(cluster.node(nodeId).startWorkflow("pay", { cents }, { workflowId: "p" }));
  await start("n1", 10);
  expect((await start("n3", 10)).started).toBe(false);
  expect((await errorOf(start("n3", 25))).code).toBe("ERR_WORKFLOW_INPUT_CONFLICT");
  await cluster.close();
});
