/** A run that a deployment blocks. */
import { defineWorkflow, WorkflowRuntime } from "raftwork";

export function changedCode(step: "old" | "new") {
  return defineWorkflow({ name: "changed", version: 1 }, async (ctx) => {
    await ctx.step(step, () => {});
    await ctx.step("hang", () => new Promise<void>(() => {}));
  });
}

/** Leaves a run in the directory that has passed the step "old". */
export async function startUnderOldCode(dataDir: string): Promise<void> {
  const workflow = changedCode("old");
  const runtime = await WorkflowRuntime.open({
    dataDir,
    workflows: [workflow],
    logLevel: "silent",
  });
  const run = await runtime.startWorkflow(workflow);
  for await (const { key } of run.history({ follow: true })) if (key === "step:old#0") break;
  await runtime.close({ drain: 0 });
}
