// Goal: "3 days" works in every run, except where an older version has refused it and the run went
// on. Method: a node on virtual time with the replay rules of that version. A duration that is
// still refused stands for the one that it refused.
import { expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { NodeCluster } from "../../support/nodes/cluster.ts";
import { withRules } from "../../support/nodes/levels.ts";

const reminder = (duration) =>
  defineWorkflow({ name: "reminder", version: 1 }, async (ctx) => {
    await ctx.waitForSignal("go");
    let outcome = "slept";
    try {
      await ctx.sleep(duration);
    } catch {
      outcome = "refused";
    }
    await ctx.step("note", () => outcome);
    await ctx.waitForSignal("end");
    return outcome;
  });

test("an older run keeps the path that it took after a refusal, and sleeps if it had not got there", async () => {
  const commandLevels = withRules(2);
  const cluster = await NodeCluster.open({
    nodes: ["n1"],
    seed: 1,
    workflows: [reminder("1 month")],
    commandLevels,
  });
  const start = (workflowId) =>
    cluster.wait(cluster.node("n1").startWorkflow("reminder", null, { workflowId }));
  const run = (workflowId) => cluster.node("n1").getRun(workflowId);
  await start("early");
  await start("past");
  await cluster.wait(run("past").signal("go"));
  await cluster.scheduler.run({ untilMs: cluster.scheduler.now() + 1000 });
  await cluster.stop("n1");
  await cluster.wait(cluster.start("n1", { workflows: [reminder("3 seconds")] }));
  await start("new");

  const outcomes = [];
  for (const id of ["past", "early", "new"]) {
    if (id !== "past") await cluster.wait(run(id).signal("go"));
    await cluster.wait(run(id).signal("end"));
    outcomes.push(await cluster.wait(run(id).waitForCompletion()));
  }
  expect(outcomes).toEqual(["refused", "slept", "slept"]);
  await cluster.close();
});
