// Goal: a disk that hangs or a clock that is ahead harms only its own node, and an operator learns
// of it. Method: whole nodes on virtual time.
import { describe, expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import type { ServedNode } from "../../../src/server/base/served-node.ts";
import { Health } from "../../../src/server/stats/health.ts";
import { nodeMetrics } from "../../../src/server/stats/metrics.ts";
import { TestCluster } from "../../../src/testing/test-cluster.ts";
import type { NodeCluster } from "../../support/nodes/cluster.ts";
import { NODES, newCluster, openCluster, openSteps } from "../support/open.ts";

const DAY_MS = 86_400_000;
const HANG_MS = 40_000;

const ship = defineWorkflow({ name: "ship", version: 1 }, async (ctx) => {
  const steps = [1, 2, 3, 4].map(() => ctx.step("ship", () => 1, { runOn: "others" }));
  return (await Promise.all(steps)).length;
});
const today = defineWorkflow({ name: "today", version: 1 }, async (ctx) => ctx.now());
const workflows = [ship, today];

async function metric(at: NodeCluster, nodeId: string, name: string): Promise<number | undefined> {
  const found = nodeMetrics(at.core(nodeId)).find((one) => one.name === `raftwork_${name}`);
  return (await found?.samples())?.[0]?.value;
}

/** The nodes that have logged this text as a warning, once for each line. */
function warned(at: NodeCluster, text: string): string[] {
  const lines = at.lines.filter((line) => line.level === "warn" && line.message.includes(text));
  return lines.map(({ fields }) => String(fields["nodeId"]));
}

async function nodeCheck(at: NodeCluster, nodeId: string): Promise<unknown> {
  const node = { core: at.core(nodeId), bounds: () => ({ timeoutMs: 100 }) };
  const health = new Health(node as unknown as ServedNode);
  const { checks } = await at.wait(health.check());
  health.close();
  return checks.node;
}

/** Writes that start within the next second hang. */
async function hang(at: NodeCluster, nodeId: string, write: () => void): Promise<void> {
  at.disk(nodeId).setFaults({ writeDelayMs: HANG_MS });
  write();
  await at.advance(1000);
  at.disk(nodeId).setFaults({ writeDelayMs: 0.2 });
}

describe("a disk that hangs", () => {
  test.each([
    { role: "leader", hung: "n1" },
    { role: "follower", hung: "n3" },
  ])("on a $role delays runs by seconds, and makes that node not ready", async ({ hung }) => {
    const at = await openCluster({ seed: 1, workflows });
    await at.leadBy("n1");
    const since = at.scheduler.now();
    const shipped: Promise<number>[] = [];
    const run = (): Promise<number> =>
      at.node("n2").runWorkflow(ship, undefined, { callTimeout: "1m" });
    await hang(at, hung, () => shipped.push(run()));
    expect(await at.wait(Promise.all(shipped))).toEqual([4]);
    for (let count = 0; count < 5; count += 1) {
      expect(await at.wait(run())).toBe(4);
      await at.advance(500);
    }
    expect(at.scheduler.now() - since).toBeLessThan(17_000);
    await at.advance(10_000);
    expect(await at.wait(run())).toBe(4);
    expect(at.leader).not.toBe(hung);
    expect(warned(at, "this node is not ready")).toEqual([hung]);
    expect(await metric(at, hung, "disk_stalled")).toBe(1);
    expect(await nodeCheck(at, hung)).toMatchObject({
      ok: false,
      say: expect.stringContaining("disk has stalled"),
    });

    await at.advance(HANG_MS);
    expect(await nodeCheck(at, hung)).toMatchObject({ ok: true });
    expect(await at.wait(at.node(hung).runWorkflow(ship))).toBe(4);
  });

  test.each([
    { role: "leader", hung: "n1" },
    { role: "follower", hung: "n3" },
  ])(
    "on a $role leaves the steps that have started there, as when they fill the thread pool",
    async ({ hung }) => {
      const steps = await openSteps();
      const { cluster: at } = steps;
      await at.leadBy("n1");
      await at.advance(200);
      const options = { runOn: { label: `node:${hung}` }, semantics: "atMostOnce" } as const;
      const { ended } = await steps.start({ count: 1, ms: 20_000, options });
      await at.until(() => steps.calls.length === 1);
      // Another run's write hangs before the step's worker is recorded.
      await hang(
        at,
        hung,
        () =>
          void at
            .node("n2")
            .startWorkflow(steps.many, { count: 0, ms: 0 })
            .catch(() => {}),
      );
      const result = at.node("n2").getRun("w").waitForCompletion();
      expect(await at.wait(result)).toMatchObject([{ nodeId: hung, attempt: 1 }]);
      expect(at.scheduler.now() - (steps.calls[0]?.atMs ?? 0)).toBeLessThan(21_000);
      expect(warned(at, "UV_THREADPOOL_SIZE")).toEqual([hung]);
      await at.wait(ended);
    },
  );

  test.each(["n1", "n2"])(
    "on a leader, and works again before leadership moves, interrupts no step that starts on %s",
    async (nodeId) => {
      const steps = await openSteps();
      const { cluster: at } = steps;
      await at.leadBy("n1");
      const options = { runOn: { label: `node:${nodeId}` }, semantics: "atMostOnce" } as const;
      const run = (): Promise<unknown> =>
        at.node("n1").runWorkflow(steps.many, { count: 1, ms: 0, options }, { callTimeout: "1m" });
      at.disk("n1").setFaults({ writeDelayMs: 10_500 });
      const runs = [run()];
      await at.advance(5);
      at.disk("n1").setFaults({ writeDelayMs: 0.2 });
      await at.wait(Promise.all(runs));
      expect([at.leader, warned(at, "this node is not ready")]).toEqual(["n1", ["n1"]]);

      for (let ms = 0; ms < 5000 && at.leader === "n1"; ms += 1) {
        runs.push(run());
        await at.advance(1);
      }
      expect(at.leader).not.toBe("n1");
      await at.wait(Promise.all(runs));
      expect(steps.callsOfEach()).toEqual(runs.map(() => 1));
    },
  );

  test("on a single node makes it not ready", async () => {
    const at = await openCluster({ seed: 1, nodes: ["n1"], workflows });
    await hang(
      at,
      "n1",
      () =>
        void at
          .node("n1")
          .startWorkflow(today)
          .catch(() => {}),
    );
    await at.advance(10_000);
    expect(await nodeCheck(at, "n1")).toMatchObject({ ok: false });
  });

  test("on every node moves no leadership, and runs still complete", async () => {
    const at = await openCluster({ seed: 1, workflows });
    const { term } = at.node("n1").cluster.info();
    for (const [number, id] of NODES.entries())
      at.disk(id).setFaults({ writeDelayMs: 14_000 - 1500 * number });
    await at.wait(at.node("n2").runWorkflow(ship, undefined, { callTimeout: "5m" }));
    expect(at.node("n1").cluster.info().term).toBe(term);
    expect(new Set(warned(at, "this node is not ready"))).toEqual(new Set(NODES));
    for (const id of NODES) at.disk(id).setFaults({ writeDelayMs: 0.2 });
  });

  test("can be tested with TestCluster", async () => {
    await using cluster = await TestCluster.open({ workflows });
    const slow = await cluster.slowDisk("leader", "60s");
    const started = cluster.startWorkflow(today).catch(() => null);
    await cluster.sleep("15s");
    await started;
    expect(await cluster.leader()).not.toBe(slow);
  });
});

describe("a clock that is 30 days ahead", () => {
  async function logAheadMs(at: NodeCluster, nodeId: string): Promise<number> {
    return Math.abs((await at.wait(at.node(nodeId).runWorkflow(today))) - at.scheduler.wallMs());
  }

  test("on the leader never reaches the log, and costs it leadership", async () => {
    const at = await openCluster({ seed: 1, workflows });
    await at.leadBy("n1");
    at.skewsMs.set("n1", 30 * DAY_MS);
    expect(await logAheadMs(at, "n1")).toBeLessThan(1000);
    await at.until(() => at.leader !== null && at.leader !== "n1", 2000);
    expect(warned(at, "this node's clock is ahead")).toEqual(["n1"]);
    expect(await metric(at, "n1", "clock_ahead_seconds")).toBeCloseTo(30 * 86_400, -1);

    at.skewsMs.clear();
    await at.advance(1000);
    await at.leadBy("n1");
    await at.advance(2000);
    expect([at.leader, await metric(at, "n1", "clock_ahead_seconds")]).toEqual(["n1", 0]);
    expect(await logAheadMs(at, "n1")).toBeLessThan(1000);
  });

  test("on the founder never reaches the log", async () => {
    const at = newCluster({ seed: 1, workflows });
    at.skewsMs.set("n1", 30 * DAY_MS);
    await at.wait(Promise.all(NODES.map((id) => at.start(id))));
    expect(await logAheadMs(at, "n1")).toBeLessThan(1000);
    await at.until(() => at.leader !== null && at.leader !== "n1", 35_000);
  });

  test.each([{ isCorrected: false }, { isCorrected: true }])(
    "on a node that boots before the others never reaches the log (%o)",
    async ({ isCorrected }) => {
      const at = await openCluster({ seed: 1, workflows });
      for (const nodeId of NODES) await at.stop(nodeId);
      await at.advance(120_000);
      at.skewsMs.set("n1", 30 * DAY_MS);
      await at.wait(at.start("n1"));
      await at.advance(1000);
      if (isCorrected) at.skewsMs.clear();
      await at.wait(Promise.all([at.start("n2"), at.start("n3")]));
      await at.leadBy("n1");
      expect(await logAheadMs(at, "n1")).toBeLessThan(1000);
    },
  );

  test.each([[["n1"]], [NODES]])(
    "on all of %j is followed, and reported afterwards",
    async (nodes) => {
      const at = await openCluster({ seed: 1, nodes, workflows });
      for (const id of nodes) at.skewsMs.set(id, 30 * DAY_MS);
      await at.advance(3000);
      expect(await logAheadMs(at, "n1")).toBeGreaterThan(29 * DAY_MS);
      at.skewsMs.clear();
      await at.advance(3000);
      expect(warned(at, "the log's time is ahead").sort()).toEqual(nodes);
      expect(await metric(at, "n1", "log_ahead_seconds")).toBeCloseTo(30 * 86_400, -1);
    },
  );

  test("on all nodes at once, as after a sleep, is blamed on none", async () => {
    const at = await openCluster({ seed: 1, workflows });
    await at.advance(2100);
    const { term } = at.node("n1").cluster.info();
    for (const id of NODES) at.skewsMs.set(id, 30 * DAY_MS);
    await at.advance(5000);
    expect([at.node("n1").cluster.info().term, warned(at, " is ahead")]).toEqual([term, []]);
    expect(await logAheadMs(at, "n1")).toBeGreaterThan(29 * DAY_MS);
  });

  test("is not what one node sees whose own clock is behind", async () => {
    const at = await openCluster({ seed: 1, workflows });
    await at.leadBy("n1");
    at.skewsMs.set("n2", -30 * DAY_MS);
    await at.advance(3000);
    expect([at.leader, warned(at, "this node's clock is ahead")]).toEqual(["n1", []]);
    await at.leadBy("n2");
    expect(await logAheadMs(at, "n1")).toBeLessThan(1000);
  });
});
