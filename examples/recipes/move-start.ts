/**
 * Moves a delayed start: a reminder that was due in three days is sent in a second instead.
 *
 *   npx tsx examples/recipes/move-start.ts
 */
import {
  defineWorkflow,
  WorkflowAlreadyStartedError,
  type WorkflowClient,
  WorkflowRuntime,
} from "raftwork";

export const remind = defineWorkflow({ name: "remind", version: 1 }, async (ctx, text: string) => {
  await ctx.step("send", () => console.log(`sent ${text}`));
});

/** Sets a reminder, or replaces its time and text. Returns false if it is being sent right now. */
export async function remindIn(
  client: WorkflowClient,
  { workflowId, text, delayMs }: { workflowId: string; text: string; delayMs: number },
): Promise<boolean> {
  try {
    await client.startWorkflow(remind, text, {
      workflowId,
      // The wait must be positive, also for a time that has passed.
      debounce: { wait: Math.max(1, delayMs) },
      // Otherwise a start that comes too late would return that run, and change nothing.
      ifRunning: "fail",
    });
    return true;
  } catch (error) {
    if (error instanceof WorkflowAlreadyStartedError) return false;
    throw error;
  }
}

const runtime = await WorkflowRuntime.open({ dataDir: "./data/move-start", workflows: [remind] });
const workflowId = "remind-7";
await remindIn(runtime, { workflowId, text: "see you on Friday", delayMs: 3 * 86_400_000 });
await remindIn(runtime, { workflowId, text: "see you today", delayMs: 1000 });
await runtime.getRun(workflowId).waitForCompletion();
await runtime.close();
