// Goal: runs that the deployed code retains permanently push no others out. Method: a node on virtual time, restarted with other code.
import { expect, test } from "vitest";
import { defineWorkflow } from "../../src/api/definition.ts";
import { RETIRE_RUNS_MAX } from "../../src/model/base/limits.ts";
import { NodeCluster } from "../support/cluster.ts";

const pay = defineWorkflow({ name: "pay", version: 1 }, async () => {});

function audit(retention: "365d" | "forever" | undefined) {
  return defineWorkflow({ name: "audit", version: 1, retention }, async (ctx, waits: boolean) => {
    if (waits) await ctx.waitForSignal("close");
  });
}

test.each([
  { from: "365d", ended: RETIRE_RUNS_MAX + 1 },
  { from: undefined, ended: 3 },
] as const)(
  "runs that are raised from $from to forever do not count, whenever they end",
  async ({ from, ended }) => {
    const retention = { ageMs: 40_000, endedRunsMax: 2 };
    const cluster = await NodeCluster.open({
      nodes: ["n1"],
      seed: 1,
      workflows: [audit(from), pay],
      retention,
    });
    const run = (name: string) => cluster.node("n1").runWorkflow(name, false);
    const countsAfterScan = async () => {
      await cluster.scheduler.run({ untilMs: cluster.scheduler.now() + 11_000 });
      const counts = ["pay", "audit"].map((workflowName) =>
        cluster.node("n1").countRuns({ workflowName }),
      );
      return cluster.wait(Promise.all(counts));
    };
    await cluster.wait(Promise.all([run("pay"), run("pay")]));
    await cluster.wait(cluster.node("n1").startWorkflow("audit", true, { workflowId: "open" }));
    await cluster.wait(Promise.all(Array.from({ length: ended }, () => run("audit"))));
    await cluster.stop("n1");
    await cluster.wait(cluster.start("n1", { workflows: [audit("forever"), pay] }));
    expect(await countsAfterScan()).toEqual([2, ended + 1]);

    await cluster.wait(cluster.node("n1").getRun("open").signal("close"));
    expect(await countsAfterScan()).toEqual([2, ended + 1]);

    await cluster.wait(run("pay"));
    expect(await countsAfterScan()).toEqual([2, ended + 1]);
    await cluster.close();
  },
);
