// Goal: a TestCluster injects each fault as documented, keeps the test's calls working meanwhile,
// and repeats itself for a seed. The scenarios run on it too
// (test/support/nodes/cluster-runtime.ts).
import { defineWorkflow } from "raftwork";
import { TestCluster } from "raftwork/testing";
import { expect, test } from "vitest";
import { IS_FULL, testSeed } from "../support/suite.ts";

const pay = defineWorkflow({ name: "pay", version: 1 }, async (ctx) => {
  const charge = await ctx.step("charge", () => "ch-1");
  await ctx.sleep("2h");
  await ctx.step("mail", () => {});
  return charge;
});
const quick = defineWorkflow({ name: "quick", version: 1 }, async (ctx) =>
  ctx.step("where", ({ nodeId }) => nodeId),
);
const counter = defineWorkflow({ name: "counter", version: 1 }, async (ctx) => {
  let count = 0;
  while (await ctx.waitForSignal<boolean>("add")) {
    count = await ctx.step("add", () => count + 1);
  }
  return count;
});
const workflows = [pay, quick, counter];
const SEEDS = Array.from({ length: IS_FULL ? 40 : 1 }, (_, at) => testSeed() + at);

test.each([1, 3, 5])("%d nodes finish a run across the death of the leader", async (nodes) => {
  await using cluster = await TestCluster.open({ nodes, workflows });
  const run = await cluster.startWorkflow(pay);
  await cluster.sleep("1h");
  const killed = await cluster.kill("leader");
  if (nodes === 1) await cluster.restart(killed);
  else expect(await cluster.leader()).not.toBe(killed);
  expect(await run.waitForCompletion()).toBe("ch-1");
  expect([cluster.executions("charge"), cluster.executions("mail")]).toEqual([1, 1]);
  expect(cluster.now() - Date.UTC(2026, 0, 1)).toBeLessThan(2 * 3_600_000 + 5000);
});

test("a step that kills its node runs again elsewhere, with the same idempotency key", async () => {
  await using cluster = await TestCluster.open({ workflows });
  const calls: { nodeId: string; idempotencyKey: string }[] = [];
  cluster.mockStep("charge", async ({ nodeId, idempotencyKey }) => {
    if (calls.push({ nodeId, idempotencyKey }) === 1) await cluster.kill(nodeId);
    return `by ${nodeId}`;
  });
  const result = await cluster.runWorkflow(pay);
  const [first, second] = calls;
  expect([calls.length, result]).toEqual([2, `by ${second?.nodeId}`]);
  expect(second?.nodeId).not.toBe(first?.nodeId);
  expect(second?.idempotencyKey).toBe(first?.idempotencyKey);
});

test.each(["kill", "partition"] as const)(
  "after %s, a follower's step runs again before time jumps",
  async (fault) => {
    const remote = defineWorkflow({ name: "remote", version: 1, runTimeout: "1h" }, async (ctx) =>
      ctx.step("work", () => "", { runOn: "others" }),
    );
    await using cluster = await TestCluster.open({ workflows: [remote], stepGrace: 0 });
    const restore = cluster.mockStep("work", ({ nodeId }) => {
      restore();
      return (fault === "kill" ? cluster.kill(nodeId) : cluster.partition([nodeId])).then(
        () => "lost",
      );
    });
    expect([await cluster.runWorkflow(remote), cluster.executions("work")]).toEqual(["", 2]);
  },
);

test("a workflow that one restarted follower has runs there", async () => {
  await using cluster = await TestCluster.open({ workflows: [pay] });
  const node = await cluster.kill("follower");
  await cluster.restart(node, { workflows });
  await cluster.sleep("1m");
  expect(await cluster.runWorkflow(quick)).toBe(node);
});

test("time still waits for a step on one node after another has died", async () => {
  await using cluster = await TestCluster.open({ workflows, stepGrace: "1m" });
  cluster.mockStep("where", async () => {
    await new Promise(setImmediate);
    await cluster.kill("follower");
    const before = cluster.now();
    await new Promise((resolve) => setTimeout(resolve, 20));
    return cluster.now() - before;
  });
  expect(await cluster.runWorkflow(quick)).toBe(0);
});

test.each(["a", "b", "c"])("pending calls survive when %s dies or is cut off", async (node) => {
  await using cluster = await TestCluster.open({ workflows });
  const run = await cluster.startWorkflow(counter);
  const done = run.waitForCompletion();
  await Promise.all([run.signal("add", true), cluster.sleep(1).then(() => cluster.kill(node))]);
  await cluster.restart(node);
  await Promise.all([
    run.signal("add", true),
    cluster.sleep(1).then(() => cluster.partition([node])),
  ]);
  await run.signal("add", false);
  expect(await done).toBe(2);
});

test("without a majority nothing commits until the partition heals", async () => {
  await using cluster = await TestCluster.open({ workflows, seed: 7 });
  const run = await cluster.startWorkflow(pay);
  await cluster.partition(["a"], ["b"], ["c"]);
  await cluster.sleep("3h");
  await expect(run.describe()).rejects.toThrow(/\(TestCluster seed 7\)$/);
  await expect(cluster.leader()).rejects.toThrow("There is no leader. Down or cut off: b, c.");
  expect(cluster.executions("mail")).toBe(0);
  await cluster.heal();
  expect(await run.waitForCompletion()).toBe("ch-1");
});

test.each(["200ms", "2s"] as const)(
  "disks that take %s delay a run, which completes",
  async (delay) => {
    await using cluster = await TestCluster.open({ workflows });
    const tookMs = async (): Promise<number> => {
      const before = cluster.now();
      await cluster.runWorkflow(quick);
      return cluster.now() - before;
    };
    await cluster.slowDisk("follower", delay);
    for (const node of cluster.nodeIds) await cluster.slowDisk(node, delay);
    expect(await tookMs()).toBeGreaterThan(600);
    await cluster.heal();
    await cluster.sleep("5s");
    expect(await tookMs()).toBeLessThan(100);
  },
);

test("a node with a failing disk stops, and rejoins after its repair", async () => {
  await using cluster = await TestCluster.open({ workflows });
  const errors: string[] = [];
  cluster.events.on("fatal", ({ error }) => errors.push(error.name));
  const failed = await cluster.failDisk("leader");
  expect(await cluster.runWorkflow(quick)).not.toBe(failed);
  expect(errors).toEqual(["StorageFailedError"]);
  await cluster.heal();
  await cluster.restart(failed);
  await cluster.kill(cluster.nodeIds.find((node) => node !== failed) ?? "");
  expect(await cluster.runWorkflow(pay)).toBe("ch-1");
});

test("a restart of all nodes rejects pending calls, and deploys other workflows", async () => {
  await using cluster = await TestCluster.open({ workflows });
  const run = await cluster.startWorkflow(pay);
  await cluster.sleep("1m");
  const pending = run.waitForCompletion().catch((error: { code: string }) => error.code);
  const changed = defineWorkflow({ name: "pay", version: 1 }, async (ctx) => {
    await ctx.step("charge", () => "");
    await ctx.sleep("2h");
    return "changed";
  });
  await cluster.restart({ workflows: [changed], downtime: "8h" });
  expect([await pending, await run.waitForCompletion()]).toEqual(["ERR_RUNTIME_CLOSED", "changed"]);
});

test("workflows, command handlers and graph nodes reach every node, also one that is down", async () => {
  await using cluster = await TestCluster.open();
  const down = await cluster.kill("leader");
  cluster.registerWorkflow(quick);
  cluster.registerCommandHandler("name", (_params, { nodeId }) => nodeId);
  cluster.graph.registerNode({ name: "one", run: () => ({ data: 1 }) });
  await cluster.restart(down);
  await cluster.restart();
  expect(cluster.nodeIds).toContain(await cluster.runWorkflow(quick));
  const outcomes = await cluster.broadcastCommand({ command: "name" });
  expect(outcomes.map(({ result }) => result)).toEqual(["a", "b", "c"]);
  expect(cluster.graph.listNodes()).toEqual(["one"]);
});

test("errors of calls, runs and updates name the seed", async () => {
  const fails = defineWorkflow({ name: "fails", version: 1 }, async (ctx) => {
    ctx.onUpdate("ask", { handle: () => Promise.reject(new Error("no")) });
    await ctx.waitForSignal("go");
    throw new Error("bug");
  });
  await using cluster = await TestCluster.open({ workflows: [fails], seed: 12 });
  const run = await cluster.startWorkflow(fails);
  const named = (code: string) => {
    const text = expect.stringContaining("(TestCluster seed 12)");
    return { code, message: text, stack: text };
  };
  await expect(run.waitForCompletion()).rejects.toMatchObject(named("ERR_TEST_STALLED"));
  await expect(run.update("ask")).rejects.toMatchObject(named("ERR_UPDATE_FAILED"));
  await run.signal("go");
  await expect(run.waitForCompletion()).rejects.toMatchObject(named("ERR_WORKFLOW_FAILED"));
});

test("invalid options and nodes are refused", async () => {
  await expect(TestCluster.open({ nodes: 8 })).rejects.toThrow(
    "nodes to be a whole number from 1 to 7, got 8",
  );
  await expect(TestCluster.open({ replay: "never" as never })).rejects.toThrow("replay");
  await using cluster = await TestCluster.open({ nodes: 1 });
  await expect(cluster.kill("b")).rejects.toThrow('"leader", "follower" or one of a, got "b"');
  await expect(cluster.kill("follower")).rejects.toThrow("a follower that is up");
  await expect(cluster.partition(["a"], ["leader"])).rejects.toThrow("a twice");
  await expect(cluster.partition("a" as never)).rejects.toThrow("arrays of nodes");
  await expect(cluster.slowDisk("a", "2m")).rejects.toThrow("at most 60000 ms");
});

test.each(SEEDS)(
  "signals count once through all faults, the same way twice (SEED=%d)",
  async (seed) => {
    const trace = async (): Promise<unknown[]> => {
      await using cluster = await TestCluster.open({ workflows, seed });
      const run = await cluster.startWorkflow(counter);
      const seen: unknown[] = [run.workflowId];
      for (const fault of [
        () => cluster.kill("leader"),
        () => cluster.kill("follower"),
        () => cluster.failDisk("follower"),
        () => cluster.slowDisk("leader", "300ms"),
        () => cluster.partition(["leader"]).then(() => cluster.leader()),
      ]) {
        const [node] = await Promise.all([
          cluster.sleep(seed % 4).then(fault),
          run.signal("add", true),
        ]);
        await cluster.heal();
        await cluster.restart(node);
        seen.push(node, cluster.now());
      }
      await run.signal("add", false);
      expect(await run.waitForCompletion()).toBe(5);
      return seen;
    };
    expect(await trace()).toEqual(await trace());
  },
);

test("waits out the minute in which the only node with a run's code may not lead again", async () => {
  const ship = (version: number) =>
    defineWorkflow({ name: "ship", version }, async (ctx) => ctx.sleep("10s").then(() => version));
  const [v1, v2] = [ship(1), ship(2)];
  await using cluster = await TestCluster.open({ workflows: [v1], seed: 1 });
  await cluster.restart("a", { workflows: [v1, v2] });
  await cluster.sleep("5s");
  const run = await cluster.startWorkflow(v2);
  await cluster.sleep("2s");
  // A node that restarts at once may win the election itself.
  await cluster.kill("a");
  await cluster.leader();
  await cluster.restart("a");
  const from = cluster.now();
  expect(await run.waitForCompletion()).toBe(2);
  expect(cluster.now() - from).toBeGreaterThan(50_000);
});

test.each([[["61s"]], [["65s"]], [["35s", "35s"]]] as const)(
  "after sleeps of %j, a start by name ignores the newer version of a dead node",
  async (sleeps) => {
    const ship = (version: number) =>
      defineWorkflow({ name: "ship", version }, async () => version);
    const [v1, v2] = [ship(1), ship(2)];
    await using cluster = await TestCluster.open({ workflows: [v1], seed: 1 });
    await cluster.restart("c", { workflows: [v1, v2] });
    expect(await cluster.runWorkflow("ship")).toBe(2);
    await cluster.kill("c");
    for (const duration of sleeps) await cluster.sleep(duration);
    expect(await cluster.runWorkflow("ship")).toBe(1);
  },
);
