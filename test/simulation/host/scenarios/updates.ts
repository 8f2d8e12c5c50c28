/** Guarantees of updates in situations that a simulated run rarely reaches. */
import { defineWorkflow } from "../../../../src/api/definition.ts";
import { TestRuntime } from "../../../../src/testing/index.ts";

/** An update is sent again before its first copy is committed, and once more after it. */
export async function updatesAreTakenOnce(): Promise<void> {
  const counter = defineWorkflow({ name: "counter", version: 1 }, async (ctx) => {
    let count = 0;
    ctx.onUpdate("add", {
      handle: () => {
        count += 1;
        return count;
      },
    });
    await ctx.waitForSignal("end");
    return count;
  });
  const runtime = await TestRuntime.open({ workflows: [counter] });
  const run = await runtime.startWorkflow(counter);
  const send = (): Promise<unknown> => run.startUpdate("add", { updateId: "one" });
  await Promise.all([send(), send()]);
  await send();
  await run.signal("end");
  const count = await run.waitForCompletion();
  if (count !== 1) throw new Error(`an update was handled ${count} times`);
  await runtime.close();
}
