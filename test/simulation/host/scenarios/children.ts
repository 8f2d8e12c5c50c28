/** Guarantees for children whose parent changes. */
import { defineWorkflow } from "../../../../src/api/definition.ts";
import { TestRuntime } from "../../../../src/testing/index.ts";

export async function childrenChangeParents(): Promise<void> {
  const watch = defineWorkflow({ name: "watch", version: 1 }, async (ctx) => ctx.sleep("100d"));
  const shop = defineWorkflow({ name: "shop", version: 1 }, async (ctx, day: number) => {
    const options = { workflowId: "watch", keepOnContinueAsNew: true };
    if (day === 1) await ctx.startChild(watch, undefined, options);
    await ctx.sleep("1d");
    return day === 1 ? ctx.continueAsNew(2) : null;
  });
  const runtime = await TestRuntime.open({ workflows: [shop, watch] });
  const expectAfter = async (time: "1h" | "1d", expected: string): Promise<void> => {
    await runtime.sleep(time);
    const { status } = await runtime.getRun("watch").describe();
    if (status !== expected)
      throw new Error(`expected a child that is ${expected}, found ${status}`);
  };
  const run = await runtime.startWorkflow(shop, 1);
  await expectAfter("1h", "running");
  await run.terminate();
  await expectAfter("1h", "terminated");
  await run.fork();
  await expectAfter("1h", "running");
  await expectAfter("1d", "running");
  await expectAfter("1d", "terminated");
  await runtime.close();
}
