/**
 * Goal: in production, a foreign await, a clock or a random number stops or marks its run where an
 * operator sees it, until the code is repaired, whichever turns each node watches.
 */
import { randomUUID } from "node:crypto";
import { defineWorkflow, unguarded, type WorkflowContext } from "raftwork";
import { replayHistory, TestCluster, TestRuntime } from "raftwork/testing";
import { v4 } from "uuid";
import { describe, expect, test, vi } from "vitest";
import { useProductionChecks, useRules } from "../../../support/nodes/production.ts";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";

type Body = (ctx: WorkflowContext) => Promise<unknown>;
type Runtime = TestRuntime | TestCluster;

const HERE = /findings\.test\.ts:\d+:\d+/;
const order = (body: Body) => defineWorkflow({ name: "order", version: 1 }, body);

async function charge(ctx: WorkflowContext, value: unknown): Promise<string> {
  await ctx.step("charge", () => String(value));
  await ctx.waitForSignal("delivered");
  return "invoiced";
}

const newId = (): string => randomUUID();
const repaired: Body = (ctx) => Promise.resolve(charge(ctx, ctx.now()));
const REPAIRED = order(async (ctx) => repaired(ctx));
const DRAWING = order(async (ctx) => charge(ctx, Math.random()));

async function start(runtime: Runtime, workflowId = "o") {
  const run = await runtime.startWorkflow("order", undefined, { workflowId });
  await runtime.sleep("1s");
  return run;
}

async function attention(runtime: Runtime): Promise<unknown[]> {
  const { runs } = await runtime.listRuns({ needsLook: true });
  return runs.map(({ workflowId, needsLook, rootCause }) => {
    expect(rootCause).toMatch(HERE);
    return `${workflowId} ${needsLook}`;
  });
}

async function expectRepair(runtime: Runtime): Promise<void> {
  await runtime.restart({ workflows: [REPAIRED] });
  await runtime.sleep("1s");
  const run = runtime.getRun("o");
  expect(await attention(runtime)).toEqual([]);
  await run.signal("delivered");
  expect(await run.waitForCompletion()).toBe("invoiced");
  expect(runtime.executions("charge")).toBe(1);
}

describe.each([
  { on: "one node", Kit: TestRuntime },
  { on: "three nodes", Kit: TestCluster },
])("in production on $on", ({ Kit }) => {
  test.each<[string, string, Body]>([
    ["crypto.randomUUID()", "ctx.uuid()", async (ctx) => charge(ctx, randomUUID())],
    ["new Date()", "new Date(ctx.now())", async (ctx) => charge(ctx, new Date())],
    [
      "Temporal.Now.instant()",
      "Temporal.Instant.fromEpochMilliseconds(ctx.now())",
      async (ctx) => charge(ctx, Temporal.Now.instant()),
    ],
    [
      "Math.random()",
      "ctx.random()",
      async (ctx) => {
        await ctx.sleep(1);
        return charge(
          ctx,
          [1].map(() => Math.random()),
        );
      },
    ],
    ["Date.now()", "ctx.now()", async (ctx) => stamped(ctx)],
  ])("%s blocks the run before its step, until it is repaired", async (call, advice, body) => {
    useProductionChecks();
    await using runtime = await Kit.open({ workflows: [order(body)] });
    const { blockedBy } = await (await start(runtime)).describe();
    expect(blockedBy).toContain(`calls ${call} at `);
    expect(blockedBy).toContain(`use ${advice}`);
    expect(await attention(runtime)).toEqual(["o blocked"]);
    expect(runtime.executions("charge")).toBe(0);
    const sleeps = call === "Math.random()";
    const fixed = order(async (ctx) => (sleeps && (await ctx.sleep(1)), repaired(ctx)));
    await runtime.restart({ workflows: [fixed] });
    await runtime.getRun("o").signal("delivered");
    expect(await runtime.getRun("o").waitForCompletion()).toBe("invoiced");
  });

  test("a foreign await blocks the run and names its line, also in a turn that is not watched", async () => {
    useProductionChecks(0);
    const price = Promise.withResolvers<number>();
    let caught = 0;
    const workflow = order(async (ctx) => {
      const amount = await price.promise;
      try {
        return await charge(ctx, amount);
      } catch {
        return (caught += 1);
      }
    });
    await using runtime = await Kit.open({ workflows: [workflow] });
    const run = await start(runtime);
    price.resolve(100);
    await runtime.sleep("1s");
    expect((await run.describe()).blockedBy).toMatch(
      /^NonDurableAwaitError.* into ctx\.step\(\).* next call on the context is at .*findings\.test\.ts:\d+/,
    );
    expect([runtime.executions("charge"), caught]).toEqual([0, 0]);
    await expectRepair(runtime);
  });

  test("a fetch that blocks the run is not sent, by any node or replay", async () => {
    useProductionChecks();
    using sent = vi.spyOn(globalThis, "fetch").mockResolvedValue(new Response());
    const workflow = order(async (ctx) => charge(ctx, (await fetch("http://bank.test")).status));
    await using runtime = await Kit.open({ workflows: [workflow] });
    await start(runtime);
    await runtime.restart();
    await runtime.sleep("1s");
    expect(sent).not.toHaveBeenCalled();
    expect((await runtime.getRun("o").describe()).blockedBy).toMatch(/calls fetch\(\) at .*step/);
    await expectRepair(runtime);
  });

  test("a block outlasts a restart of nodes that watch no other run", async () => {
    const checks = useProductionChecks();
    await using runtime = await Kit.open({ workflows: [DRAWING] });
    const run = await start(runtime);
    checks.turnsMax = 0;
    await runtime.restart();
    await runtime.sleep("10m");
    await run.retry();
    await runtime.sleep("1s");
    expect([await attention(runtime), runtime.executions("charge")]).toEqual([["o blocked"], 0]);
    await expectRepair(runtime);
  });

  test("only a workflow's first turns are watched, and all of them after a finding", async () => {
    const checks = useProductionChecks(3);
    const workflow = order(async (ctx) => charge(ctx, ctx.workflowId === "fine" || Math.random()));
    await using runtime = await Kit.open({ workflows: [workflow] });
    await (await start(runtime, "fine")).signal("delivered");
    await runtime.sleep("1s");
    await start(runtime, "missed");
    expect(await attention(runtime)).toEqual([]);
    checks.turnsMax = 1;
    await runtime.restart();
    await runtime.sleep("1s");
    for (const id of ["a", "b"]) await start(runtime, id);
    expect(await attention(runtime)).toEqual(["b blocked", "a blocked", "missed blocked"]);
  });

  test.each([
    { what: "a helper, which may be a bundled package", make: newId },
    { what: "a package", make: v4 },
  ])("a random id from $what marks the run, which continues", async ({ make }) => {
    const checks = useProductionChecks();
    await using runtime = await Kit.open({
      workflows: [order(async (ctx) => charge(ctx, make()))],
      logger: recordingLogger([]),
    });
    const run = await start(runtime);
    checks.turnsMax = 0;
    await runtime.restart();
    await runtime.sleep("10m");
    expect([await attention(runtime), runtime.executions("charge")]).toEqual([["o diverges"], 1]);
    expect(await run.describe()).toMatchObject({
      blockedBy: null,
      pendingOperations: [{ key: "signal:delivered#0" }],
    });
    await expectRepair(runtime);
  });

  test("code in the function's text that is not replayed may read the clock in its turns", async () => {
    useProductionChecks();
    const workflow = order(async (ctx) => {
      const ready = Promise.withResolvers<void>();
      const step = ctx.step("stamp", async () => (await ready.promise, Date.now()));
      await ctx.sleep(10);
      ready.resolve();
      ctx.whenLive(() => void Promise.resolve().then(() => Date.now()));
      await unguarded(async () => [await Promise.resolve(), Math.random()]);
      return charge(ctx, await step);
    });
    await using runtime = await Kit.open({ workflows: [workflow] });
    await start(runtime);
    expect([await attention(runtime), runtime.executions("charge")]).toEqual([[], 1]);
  });

  test("a run of 0.7.0 passes a foreign await and a clock, also in a replay", async () => {
    useProductionChecks();
    const upgrade = useRules(6);
    const workflow = order(async (ctx) => {
      await new Promise((resolve) => setImmediate(resolve));
      return charge(ctx, Date.now());
    });
    const lines: LogLine[] = [];
    await using runtime = await Kit.open({ workflows: [workflow], logger: recordingLogger(lines) });
    const run = await start(runtime);
    upgrade();
    await runtime.restart();
    await run.signal("delivered");
    expect(await run.waitForCompletion()).toBe("invoiced");
    expect(lines.filter(({ message }) => message.includes("blocked"))).toEqual([]);
  });
});

function stamped(ctx: WorkflowContext): Promise<string> {
  const at = Date.now() - ctx.now();
  return charge(ctx, at);
}

describe("in production, among nodes that watch different turns", () => {
  /** Only the node that `pick` chooses watches. Returns it and the leader. */
  async function openWithOneWatcher(pick: "leader" | "follower") {
    const checks = useProductionChecks(0);
    const cluster = await TestCluster.open({ workflows: [DRAWING] });
    const [first = ""] = cluster.nodeIds;
    checks.turnsMax = undefined;
    await cluster.restart(first);
    checks.turnsMax = 0;
    while (((await cluster.leader()) === first) !== (pick === "leader")) {
      const leader = await cluster.leader();
      await cluster.partition([leader]);
      await cluster.sleep("5s");
      await cluster.heal();
      await cluster.sleep("5s");
    }
    return cluster;
  }

  test("the finding of a follower blocks the run on the leader", async () => {
    await using cluster = await openWithOneWatcher("follower");
    const run = await start(cluster);
    await run.signal("delivered");
    await cluster.sleep("1m");
    expect(await attention(cluster)).toEqual(["o blocked"]);
  });

  test("a new leader that has not watched the turn does not continue the run", async () => {
    await using cluster = await openWithOneWatcher("leader");
    await start(cluster);
    await cluster.kill(await cluster.leader());
    await cluster.sleep("1m");
    expect([await attention(cluster), cluster.executions("charge")]).toEqual([["o blocked"], 0]);
  });
});

test("a replay before the deployment finds a call that would block the run", async () => {
  await using runtime = await TestRuntime.open({ workflows: [REPAIRED] });
  const history = (await start(runtime)).history();
  await expect(replayHistory(DRAWING, history)).rejects.toMatchObject({
    code: "ERR_NON_DETERMINISTIC_CALL",
    location: expect.stringMatching(HERE),
  });
});
