/**
 * Two mistakes that no compiler finds, and how the first run names them. A service changes the row
 * that it is given, which a replay would forget: that gets a warning. The workflow returns before
 * its child has sent the receipt: that blocks the run, until the corrected code is deployed.
 *
 *   npx tsx examples/testing/warnings.ts
 */
/* oxlint-disable typescript/unbound-method -- the methods of a context are bound */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";

const orders = {
  load: () => ({ id: 7, state: "new" }),
  pay(row: { state: string }): void {
    row.state = "paid";
  },
};

const receipt = defineWorkflow({ name: "receipt", version: 1 }, async ({ step, sleep }) => {
  await sleep("1m");
  await step("send", () => console.log("receipt sent"));
});

const wrong = defineWorkflow({ name: "order", version: 1 }, async ({ step, sleep, startChild }) => {
  const row = await step("load", orders.load);
  await step("pay", () => orders.pay(row));
  await sleep("1d");
  await startChild(receipt);
  return row.state;
});

const right = defineWorkflow({ name: "order", version: 1 }, async ({ step, sleep, runChild }) => {
  const row = await step("load", orders.load);
  const paid = { ...row, state: "paid" };
  await step("pay", () => orders.pay({ ...row }));
  await sleep("1d");
  await runChild(receipt);
  return paid.state;
});

await using runtime = await TestRuntime.open({ workflows: [wrong, receipt], replay: "always" });
const run = await runtime.startWorkflow(wrong);
await runtime.sleep("2d");
console.log((await run.describe()).blockedBy);

await runtime.restart({ workflows: [right, receipt] });
console.log(`the order is ${await run.waitForCompletion()}`);
