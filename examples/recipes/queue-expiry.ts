/**
 * A run that expires if it has not left its queue in time. Two reports may each wait a second for
 * the only slot, and a report takes two: one is rendered, and the other expires.
 *
 *   npx tsx examples/recipes/queue-expiry.ts
 */
import { defineQueue, defineWorkflow, WorkflowRuntime } from "raftwork";

const queue = defineQueue({ name: "reports", concurrency: 1 });

export const report = defineWorkflow(
  { name: "report", version: 1, queue },
  async (ctx, { topic, deadline }: { topic: string; deadline: number }) => {
    // A run may leave the queue after its deadline, and before its parent has cancelled it.
    if (ctx.now() >= deadline) return "expired";
    await ctx.step("render", () => console.log(`rendering ${topic}`));
    await ctx.sleep("2s");
    return "rendered";
  },
);

/** Has no queue, so its timer runs while the report waits. */
export const request = defineWorkflow(
  { name: "request", version: 1 },
  async (ctx, { topic, waitMs }: { topic: string; waitMs: number }) => {
    const deadline = ctx.now() + waitMs;
    const child = await ctx.startChild(report, { topic, deadline });
    const result = child.waitForCompletion();
    const hasEnded = await Promise.race([result.then(() => true), ctx.sleepUntil(deadline)]);
    if (hasEnded) return result;
    const isQueued = await ctx.step("check", async ({ client }) => {
      const { waitingFor } = await client.getRun(child.workflowId).describe();
      return waitingFor === "queue";
    });
    if (!isQueued) return result;
    await child.cancel({ reason: "expired in the queue" });
    return "expired";
  },
);

const runtime = await WorkflowRuntime.open({
  dataDir: "./data/queue-expiry",
  workflows: [request, report],
});
await Promise.all(
  ["sales", "stock"].map(async (topic) => {
    console.log(`${topic}: ${await runtime.runWorkflow(request, { topic, waitMs: 1000 })}`);
  }),
);
await runtime.close();
