/**
 * Goal: a saga that is open when its run continues as new leaves no charge without a refund or a
 * debt. Method: a booking beside a failing check.
 */
import { defineWorkflow } from "raftwork";
import { expect, test as plainTest } from "vitest";
import { NodeCluster } from "../../../support/nodes/cluster.ts";
import { withRules } from "../../../support/nodes/levels.ts";
import { describeModes, MODES, openIn, withArchive } from "../support/modes.ts";

function booking({ refundFails = false } = {}) {
  const effects = new Set<string>();
  const retry = { maximumAttempts: 1 };
  const trip = defineWorkflow({ name: "trip", version: 1 }, async (ctx, isNext: boolean) => {
    if (isNext) return ctx.waitForSignal("note");
    const booked = ctx.saga("book", async (saga) => {
      const compensate = (): void => {
        if (refundFails) throw new Error("no refund");
        effects.add("refund");
      };
      await saga.step("charge", () => void effects.add("charge"), { compensate, retry });
      await saga.sleep("1d");
    });
    const checked = ctx.sleep("1h").then(() => Promise.reject(new Error("no visa")));
    await Promise.all([booked, checked]).catch(() => {});
    return ctx.continueAsNew(true);
  });
  return { trip, effects };
}

describeModes(withArchive(MODES), (mode, test) => {
  for (const refundFails of [false, true]) {
    test(`continueAsNew undoes an open saga first (its refund fails: ${refundFails})`, async () => {
      const { trip, effects } = booking({ refundFails });
      await using runtime = await openIn(mode, [trip]);
      const run = await runtime.startWorkflow(trip, false, { workflowId: "t" });
      await run.signal("note", "kept");
      expect(await run.waitForCompletion()).toBe("kept");
      expect([...effects]).toEqual(refundFails ? ["charge"] : ["charge", "refund"]);
      const { needsLook } = await runtime.getRun("t", { runNumber: 1 }).describe();
      expect(needsLook).toBe(refundFails ? "compensation" : null);
    });
  }
});

plainTest(
  "a run of an earlier release that leaves a saga open owes its compensations",
  async () => {
    const { trip, effects } = booking();
    const commandLevels = withRules(3);
    const cluster = await NodeCluster.open({
      nodes: ["n1"],
      seed: 1,
      workflows: [trip],
      commandLevels,
    });
    await cluster.wait(cluster.node("n1").startWorkflow(trip, false, { workflowId: "t" }));
    await cluster.stop("n1");
    await cluster.wait(cluster.start("n1", { workflows: [trip] }));
    await cluster.scheduler.run({ untilMs: cluster.scheduler.now() + 3_700_000 });
    expect(
      await cluster.wait(cluster.node("n1").getRun("t", { runNumber: 1 }).describe()),
    ).toMatchObject({
      status: "continuedAsNew",
      needsLook: "compensation",
      owedCompensations: ["book#0/undo#0/step:charge#0"],
    });
    expect([...effects]).toEqual(["charge"]);
  },
);
