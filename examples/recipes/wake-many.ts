/**
 * One event wakes many runs: preorders wait for the release of their product. An order that
 * arrives during or after the release ships too.
 *
 *   npx tsx examples/recipes/wake-many.ts
 */
import { defineWorkflow, RunEndedError, WorkflowRuntime } from "raftwork";

export const preorder = defineWorkflow(
  { name: "preorder", version: 1 },
  async (ctx, product: string) => {
    const state = { isSignalled: false };
    ctx.onSignal("released", () => {
      state.isSignalled = true;
    });
    // In this order, either the release finds this run, or this run finds the release.
    await ctx.setAttributes({ awaits: product });
    const releases = await ctx.step("check", ({ client }) =>
      client.countRuns({ workflowId: `release-${product}` }),
    );
    await ctx.condition(() => releases > 0 || state.isSignalled);
    await ctx.step("ship", () => console.log(`shipped ${ctx.workflowId}`));
    // A signal may arrive as the run ends. As part of the result, it is not reported as lost.
    return state;
  },
);

/** Its run is the record of the event, so it is never deleted. */
export const release = defineWorkflow(
  { name: "release", version: 1, retention: "forever" },
  async (ctx, product: string) => {
    await ctx.step("wake", async ({ client, abortSignal }) => {
      const { failures } = await client.forEachRun(
        { workflowName: "preorder", status: "running", attributes: { awaits: product } },
        // With the id, a repeated attempt signals no run twice.
        (run) => run.signal("released", null, { signalId: ctx.workflowId }),
        { abortSignal },
      );
      const failure = failures.find(({ error }) => !(error instanceof RunEndedError));
      if (failure) throw new Error(`cannot wake ${failure.workflowId}`, { cause: failure.error });
    });
  },
);

const runtime = await WorkflowRuntime.open({
  dataDir: "./data/wake-many",
  workflows: [preorder, release],
});
const order = (name: string) =>
  runtime.startWorkflow(preorder, "atlas", { workflowId: `preorder-${name}` });

const orders = [await order("ada"), await order("eve")];
await runtime.runWorkflow(release, "atlas", { workflowId: "release-atlas" });
orders.push(await order("zoe"));
await Promise.all(orders.map((run) => run.waitForCompletion()));
await runtime.close();
