// Goal: schedules renew themselves early, also those of earlier releases, and at no cost to the
// retention of other runs. Method: nodes on virtual time.
import { expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { withRules } from "../../support/nodes/levels.ts";
import { NODES, openCluster, pause } from "../support/open.ts";

const OPTIONS = { scheduleId: "s", every: "1s" } as const;

test("a schedule of an earlier release renews itself from its next plan on", async () => {
  const job = defineWorkflow({ name: "job", version: 1 }, async () => {});
  const at = await openCluster({ seed: 1, workflows: [job], commandLevels: withRules(4) });
  await at.wait(at.node("n1").schedule(job, OPTIONS));
  for (const nodeId of NODES) await at.stop(nodeId);
  await at.wait(Promise.all(NODES.map((nodeId) => at.start(nodeId, {}))));
  await at.wait(pause(15_000));
  const first = at.node("n1").getRun("schedule:s", { runNumber: 1 });
  expect((await at.wait(first.describe())).status).toBe("continuedAsNew");
  await at.converge();
});

test.each([undefined, "1d"] as const)(
  "retention.runs neither counts nor deletes renewed runs (own retention: %s)",
  async (retention) => {
    const job = defineWorkflow({ name: "job", version: 1, retention }, async () => {});
    const at = await openCluster({
      seed: 1,
      nodes: ["n1"],
      workflows: [job],
      retention: { endedRunsMax: 5 },
    });
    const node = at.node("n1");
    const schedule = await at.wait(node.schedule(job, OPTIONS));
    await at.wait(pause(30_000));
    await at.wait(schedule.pause());
    await at.wait(pause(35_000));
    expect((await at.wait(node.listRuns())).runs).toHaveLength(5);
    const first = node.getRun("schedule:s", { runNumber: 1 });
    expect((await at.wait(first.describe())).status).toBe("continuedAsNew");
  },
);
