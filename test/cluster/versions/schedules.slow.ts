// Goal: a schedule of an earlier release is switched to the newest rules, with what it was waiting
// for, and a schedule keeps time on busy nodes. Method: nodes on virtual time, which pretend to be
// of that release until all are restarted.
import { describe, expect, test, vi } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { ScheduleUpgrades } from "../../../src/stored/schedule-upgrades.ts";
import { NodeCluster } from "../../support/nodes/cluster.ts";
import { withRules } from "../../support/nodes/levels.ts";
import { NODES, openCluster } from "../support/open.ts";
import { seeds } from "../support/seeds.ts";

const waits = defineWorkflow({ name: "waits", version: 1 }, async (ctx) => {
  await ctx.waitForSignal("done");
});
const hangs = defineWorkflow({ name: "hangs", version: 1 }, async (ctx) => {
  await ctx.step(
    "hang",
    ({ abortSignal }) => new Promise((resolve) => abortSignal.addEventListener("abort", resolve)),
  );
});
const workflows = [waits, hangs];

function sleep(at: NodeCluster, ms: number): Promise<void> {
  return at.wait(new Promise<void>((resolve) => at.scheduler.setTimeout(resolve, ms)));
}

/** Stops these nodes, and starts them with this version. */
async function restart(at: NodeCluster, nodeIds: readonly string[]): Promise<void> {
  for (const nodeId of nodeIds) await at.stop(nodeId);
  await at.wait(Promise.all(nodeIds.map((nodeId) => at.start(nodeId, { workflows }))));
  await at.converge();
}

describe.each(seeds(1))("schedules (SEED=%d)", (seed) => {
  test("the switch keeps the open run and the waiting times", async () => {
    // That release had no signal that switches a schedule.
    using switches = vi.spyOn(ScheduleUpgrades.prototype, "runStarted").mockReturnValue();
    const at = await openCluster({ seed, workflows, commandLevels: withRules(1) });
    const options = { scheduleId: "s", every: "1s", overlap: "bufferAll" } as const;
    await at.wait(at.node("n1").schedule(waits, options));
    await sleep(at, 4000);
    const old = await at.wait(at.node("n1").getRun("schedule:s").describe());
    expect(old.attributes).toEqual({});
    const before = await at.wait(at.node("n1").getSchedule("s").describe());

    switches.mockRestore();
    await restart(at, NODES);
    await sleep(at, 3000);
    const schedule = at.node("n1").getSchedule("s");
    const own = at.node("n1").getRun("schedule:s");
    expect((await at.wait(own.describe())).attributes).toEqual({ "raftwork:rules": 3 });
    await at.wait(schedule.update({ every: "1h" }));
    const [open] = before.recentRuns;
    expect((await at.wait(schedule.describe())).recentRuns).toEqual([open]);
    await at.wait(
      at
        .node("n1")
        .getRun(open?.workflowId ?? "")
        .signal("done"),
    );
    await sleep(at, 500);
    const { recentRuns } = await at.wait(schedule.describe());
    expect(recentRuns).toMatchObject([{ scheduledTime: before.nextTimes[0] }, { ...open }]);

    // A new leader sends no second signal.
    const { historyLength } = await at.wait(own.describe());
    for (const nodeId of NODES) await restart(at, [nodeId]);
    const after = await at.wait(at.node("n1").getRun("schedule:s").describe());
    expect(after.historyLength).toBe(historyLength);
  });

  test("a schedule ends a run whose step takes the last capacity", async () => {
    const execution = { stepConcurrency: 1 };
    const at = await openCluster({ nodes: ["n1"], seed, workflows, execution });
    const options = { scheduleId: "s", every: "1s", overlap: "terminateOther" } as const;
    const schedule = await at.wait(at.node("n1").schedule(hangs, options));
    await sleep(at, 4000);
    expect((await at.wait(schedule.describe())).recentRuns.length).toBeGreaterThanOrEqual(3);
  });
});
