/** Guarantees for children whose parent changes. */
import { defineWorkflow } from "../../../../../src/api/workflows/definition.ts";
import type { SentCall } from "../../../../../src/model/commands/command.ts";
import { TestRuntime } from "../../../../../src/testing/index.ts";
import { Bench, id, start, terminate } from "../../../../machine/support/commands.ts";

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
  await expectAfter("1h", "cancelled");
  await run.fork();
  await expectAfter("1h", "running");
  await expectAfter("1d", "running");
  await expectAfter("1d", "cancelled");
  await runtime.close();
}

/**
 * A leader would deliver a row that stays again and again, so a simulated run would only show it by
 * never ending.
 */
export async function deliveredRowsAreGone(): Promise<void> {
  const bench = new Bench();
  const expectRows = (expected: number): void => {
    const { length } = bench.state.rows().filter(({ key }) => key.startsWith("outbox/"));
    if (length !== expected) throw new Error(`the outbox has ${length} rows, expected ${expected}`);
  };
  const row = { workflowId: "parent", runNumber: 1, key: "child:c#0" };
  const parent = { ...row, runId: id(1) };
  const call = start({ workflowId: "child", run: 2, ifRunning: "fail", parent }) as SentCall;
  const child = { onClose: "terminate", onCancel: "wait" } as const;
  bench.apply(1000, start({ workflowId: "parent", run: 1 }));
  bench.apply(1001, {
    type: "Send",
    workflowId: "parent",
    runId: id(1),
    key: row.key,
    call,
    child,
  });
  bench.apply(1002, terminate({ workflowId: "parent", run: 1 }));
  expectRows(1);
  bench.apply(1003, { type: "Deliver", rows: [row] });
  expectRows(0);
}
