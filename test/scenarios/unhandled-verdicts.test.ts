/** Goal: an update is unhandled until its handler is called. Method: one node, on which a termination overtakes the validator's verdict. */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";

test("an exclusive update that is terminated before its validator's verdict is accepted again", async () => {
  const account = defineWorkflow({ name: "account", version: 1 }, async (ctx) => {
    ctx.onUpdate("pay", { exclusive: true, validate: () => {}, handle: () => "paid" });
    await ctx.waitForSignal("close");
  });
  await using runtime = await TestRuntime.open({ workflows: [account] });
  const run = await runtime.startWorkflow(account, undefined, { workflowId: "ada" });
  await run.startUpdate("pay", { updateId: "u" });
  await run.terminate();
  expect((await run.describe()).historyLength).toBe(3);
  const again = { workflowId: "ada", updateId: "u" };
  expect(await runtime.updateWithStart(account, again, "pay")).toBe("paid");
});
