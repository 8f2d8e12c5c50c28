/**
 * One node of `--memory`. It starts and signals its share of the runs, and answers each message
 * with the number that have completed. It is plain JavaScript on the built package, so that no
 * loader adds to its memory.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { defineWorkflow, WorkflowRuntime } from "raftwork";

const { options, runsPerSecond } = JSON.parse(process.argv[2]);

const order = defineWorkflow({ name: "order", version: 1 }, async (ctx, id) => {
  const status = await ctx.replicatedVar("status", "new");
  await ctx.step("reserve", () => "x".repeat(200));
  const payment = await ctx.waitForSignal("paid");
  await status.set("paid");
  return ctx.step("ship", () => ({ id, payment }));
});

const runtime = await WorkflowRuntime.open({ ...options, workflows: [order] });
let completed = 0;

async function placeOrder() {
  const id = randomUUID();
  const run = await runtime.startWorkflow(order, id, { workflowId: id });
  await run.signal("paid", 42);
  const result = await run.waitForCompletion();
  assert.deepEqual(result, { id, payment: 42 });
  completed += 1;
}

// The first order waits for the cluster to form. A failed order ends the process.
await placeOrder();
setInterval(() => {
  for (let count = 0; count < runsPerSecond / 10; count += 1) void placeOrder();
}, 100);
process.on("message", () => process.send(completed));
process.on("disconnect", () => process.exit());
