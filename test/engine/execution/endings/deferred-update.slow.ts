/**
 * Goal: an update that times out while its run continues as new says why, and has no effect.
 * Method: one node on virtual time.
 */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { assert, expect, test } from "vitest";

test("an update that waits too long for the next run names the cause, and can be sent again", async () => {
  const counter = defineWorkflow({ name: "counter", version: 1 }, async (ctx, count: number) => {
    ctx.onUpdate("add", { handle: () => (count += 1) });
    ctx.onSignal("slow", (scoped) =>
      scoped.step("slow", ({ attempt }) => void (attempt > 1 || assert.fail("busy")), {
        retry: { initialInterval: "1m", maximumInterval: "1m" },
      }),
    );
    await ctx.waitForSignal("next");
    return ctx.continueAsNew(() => count);
  });
  await using runtime = await TestRuntime.open({ workflows: [counter] });
  const run = await runtime.startWorkflow(counter, 0);
  await run.signal("slow");
  await run.signal("next");
  await expect(run.update("add")).rejects.toMatchObject({
    code: "ERR_NO_QUORUM",
    message: expect.stringMatching(
      /has a leader, but the run was not ready for .*continueAsNew[^?]*$/,
    ),
  });
  await runtime.sleep("1m");
  expect(await run.update("add")).toBe(1);
});
