/**
 * A cart ends when it is idle. An item arrives after the function has left its loop, while a
 * reminder still holds the run open. That item starts the next run, which books it. So would one
 * that arrives during a last step after the loop.
 *
 *   npx tsx examples/messages/idle-cart.ts
 */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";

const cart = defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
  ctx.onSignal("remind", async (own) => {
    await own.sleep("1h");
    await own.step("remind", () => console.log("Sent a reminder."));
  });
  for (;;) {
    const item = await ctx.waitForSignal<string>("add", { timeout: "30m" });
    if (item === undefined) return;
    await ctx.step("book", () => console.log(`Run ${ctx.runNumber} booked ${item}.`));
  }
});

// The test runtime skips the waiting times.
const runtime = await TestRuntime.open({ workflows: [cart] });
const add = (item: string) =>
  runtime.startWorkflow(cart, undefined, {
    workflowId: "cart-ada",
    signal: { name: "add", payload: item },
  });

const first = await add("tea");
await first.signal("remind");
await runtime.sleep("45m");
await add("a teapot");
await runtime.sleep("1h");
await runtime.close();
