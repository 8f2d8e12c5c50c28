import assert from "node:assert/strict";
import { test } from "node:test";
import { TestRuntime } from "raftwork/testing";
import { type Order, order } from "./order.ts";

const lamp: Order = { item: "lamp", cents: 4200 };

/** Opens a runtime that keeps its data in memory, skips time, and charges no card. */
async function openRuntime(): Promise<TestRuntime> {
  const runtime = await TestRuntime.open({
    workflows: [order],
    // This option finds code that a restart would break.
    replay: "always",
  });
  runtime.mockStep("charge", () => {});
  return runtime;
}

await test("an order is charged once, even if the process crashes", async () => {
  await using runtime = await openRuntime();
  runtime.mockStep("ship", () => "test parcel");
  const run = await runtime.startWorkflow(order, lamp);
  await runtime.sleep("1h");
  assert.deepEqual((await run.describe()).variables, { status: "paid" });

  await runtime.restart(); // like kill -9 and a new start
  await run.signal("packed");

  assert.equal(await run.waitForCompletion(), "test parcel");
  assert.equal(runtime.executions("charge"), 1);
});

await test("an order that is not packed within three days is not shipped", async () => {
  await using runtime = await openRuntime();

  assert.equal(await runtime.runWorkflow(order, lamp), "not packed in time");
  assert.equal(runtime.executions("ship"), 0);
});
