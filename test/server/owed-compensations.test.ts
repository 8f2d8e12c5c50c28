// Goal: an operator sees what a run owes and what to do, also after a restart. Method: a real node with its HTTP API, and three nodes on
// virtual time.
import { defineWorkflow } from "raftwork";
import type { BulkAnswer, CausesAnswer, RunAnswer } from "raftwork/server";
import { expect, test } from "vitest";
import { owedTexts, summarizeStatus } from "../../src/view/status.ts";
import { NODES, openWithLeader } from "../cluster/open.ts";
import { openServed } from "./support/served.ts";

const REFUND = "pay#0/undo#0/step:charge#0";

const order = defineWorkflow({ name: "order", version: 1 }, async (ctx, waits: boolean) => {
  const compensate = () => Promise.reject(new Error("bank is down"));
  await ctx
    .saga("pay", async (saga) => {
      await saga.step("charge", () => {}, { compensate, retry: { maximumAttempts: 1 } });
      throw new Error("no carrier");
    })
    .catch(() => {});
  if (waits) await ctx.waitForSignal("go");
});

test("runs that owe the same compensation have one cause, which can be dismissed", async () => {
  await using served = await openServed([order]);
  for (const workflowId of ["a", "b"])
    await served.runtime.runWorkflow(order, false, { workflowId });
  const run = (await served.get<RunAnswer>("/runs/a")).body;
  expect(summarizeStatus(run, run.asOf.time)).toMatchObject({
    mark: "look",
    text: expect.stringMatching(/^Completed in .*; owes a compensation$/),
  });
  expect(owedTexts(run)).toEqual([
    `Owes the compensation charge. Retry it: raftwork fork 'a' --run 1 --from '${REFUND}'`,
  ]);
  const causes = async () => (await served.get<CausesAnswer>("/causes")).body.causes;
  const found = await causes();
  expect(found).toMatchObject([{ reason: "compensation", step: "charge", count: 2 }]);
  await served.post<BulkAnswer>("/bulk", { filter: { cause: found[0]?.id }, do: "dismiss" });
  await expect.poll(causes).toEqual([]);
});

test("open and ended runs owe their compensations after all nodes have restarted", async () => {
  const at = await openWithLeader({ seed: 1, workflows: [order] });
  await at.wait(at.node("n1").runWorkflow(order, false, { workflowId: "ended" }));
  await at.wait(at.node("n1").startWorkflow(order, true, { workflowId: "open" }));
  await at.advance(5000);
  for (const nodeId of NODES) await at.stop(nodeId);
  await at.wait(Promise.all(NODES.map((nodeId) => at.start(nodeId))));
  await at.wait(at.node("n2").getRun("open").signal("go"));
  await at.advance(5000);
  for (const nodeId of NODES) {
    const counts = await at.wait(at.node(nodeId).countNeedsLook());
    expect(counts).toMatchObject({ all: 2, compensation: 2 });
  }
});
