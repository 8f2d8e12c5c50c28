/**
 * Goal: a deployment that breaks sleeping runs shows within a minute, and neither the check nor an
 * operator who looks at its report executes the new code. Method: twenty runs sleep, other code is
 * deployed, and no run is due.
 */

import { describe, expect, test } from "vitest";
import type { WorkflowContext } from "../../../src/api/workflows/context.ts";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { TestCluster } from "../../../src/testing/test-cluster.ts";
import { TestRuntime, type TestRuntimeOptions } from "../../../src/testing/test-runtime.ts";
import { allowForeignAwaits } from "../../support/nodes/production.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { range } from "../../support/suite.ts";

type Body = (ctx: WorkflowContext, step: (name: string) => Promise<void>) => Promise<unknown>;

const IDS = range(20).map((at) => `s-${at}`);

/**
 * Runs `before` until all runs sleep. `effects` and `warnings` have only what has happened since.
 */
async function sleepers(
  Kit: typeof TestRuntime | typeof TestCluster,
  before: Body,
  options: TestRuntimeOptions = {},
) {
  const [effects, lines]: [string[], LogLine[]] = [[], []];
  const replayed = new Set<string>();
  const release = (body: Body) =>
    defineWorkflow({ name: "plan", version: 1 }, async (ctx) => {
      replayed.add(ctx.workflowId);
      ctx.onQuery("id", () => ctx.workflowId);
      ctx.whenLive(() => effects.push("whenLive"));
      ctx.logger.warn({}, "a line of the workflow");
      await body(ctx, (name) => ctx.step(name, () => void effects.push(name)));
    });
  const logger = recordingLogger(lines);
  const runtime = await Kit.open({ workflows: [release(before)], logger, ...options });
  for (const workflowId of IDS) {
    await runtime.startWorkflow("plan", undefined, { workflowId });
    await runtime.sleep(1);
  }
  await runtime.sleep("1d");
  effects.length = lines.length = 0;
  replayed.clear();
  const listed = async (filter: object) => (await runtime.listRuns(filter, { limit: 100 })).runs;
  return {
    runtime,
    effects,
    replayed,
    release,
    warnings: () => lines.filter(({ level }) => level === "warn" || level === "error"),
    flagged: () => listed({ needsLook: true }),
    lengths: async () => (await listed({ status: "running" })).map((run) => run.historyLength),
    async deploy(body: Body) {
      await runtime.restart({ workflows: [release(body)] });
      await runtime.sleep("1m");
    },
    [Symbol.asyncDispose]: () => runtime.close(),
  };
}

const sleeps: Body = async (ctx, step) => {
  await step("create");
  await ctx.sleep("30d");
  await step("charge");
};
const waits: Body = async (ctx, step) => {
  await step("create");
  await ctx.waitForSignal("go");
};
/** Returns a body that calls `change` between the first step and the wait of `body`. */
function changed(body: Body, change: Body): Body {
  return (ctx, step) =>
    body(ctx, async (name) => {
      await step(name);
      if (name === "create") await change(ctx, step);
    });
}
const mails: Body = (_, step) => step("mail");
const marked: Body = async (ctx, step) => ctx.isPatched("mail") && step("mail");
const renamed: Body = (ctx, step) => sleeps(ctx, (name) => step(`${name}-2`));

const BAD: { change: string; before: Body; after: Body; reason: string }[] = [
  { change: "renames a step", before: sleeps, after: renamed, reason: "blocked" },
  {
    change: "throws",
    before: sleeps,
    after: changed(sleeps, () => Promise.reject(new TypeError("no address"))),
    reason: "blocked",
  },
  {
    change: "adds a step before a sleep",
    before: sleeps,
    after: changed(sleeps, mails),
    reason: "diverges",
  },
  {
    change: "adds a step before a wait",
    before: waits,
    after: changed(waits, mails),
    reason: "diverges",
  },
  {
    change: "loses the sleep",
    before: sleeps,
    after: (_, step) => step("create").then(() => step("charge")),
    reason: "diverges",
  },
  {
    change: "returns early",
    before: waits,
    after: (_, step) => step("create"),
    reason: "diverges",
  },
  {
    change: "catches a new error",
    before: sleeps,
    after: (ctx, step) =>
      changed(sleeps, () => Promise.reject(new TypeError("bug")))(ctx, step).catch(() =>
        step("refund"),
      ),
    reason: "diverges",
  },
];

const child = defineWorkflow({ name: "child", version: 1 }, async (ctx) => ctx.sleep("30d"));
const GOOD: { change: string; before: Body; after?: Body }[] = [
  { change: "the same sleep", before: sleeps },
  { change: "a marker before a sleep", before: sleeps, after: changed(sleeps, marked) },
  { change: "a marker before a wait", before: waits, after: changed(waits, marked) },
  {
    change: "an asynchronous marker",
    before: waits,
    after: changed(waits, async (ctx, step) => (await ctx.patched("mail")) && step("mail")),
  },
  {
    change: "a step after the sleep",
    before: sleeps,
    after: (ctx, step) => sleeps(ctx, step).then(() => step("mail")),
  },
  {
    change: "an open saga",
    before: (ctx) =>
      ctx.saga("order", async (saga) => {
        await saga.step("charge", () => 1, { compensate() {} });
        await ctx.sleep("30d");
      }),
  },
  {
    change: "a step that waits for its retry",
    before: (ctx) =>
      ctx.step("call", () => Promise.reject(new Error("down")), {
        retry: { initialInterval: "30d", maximumInterval: "30d" },
      }),
  },
];

describe.each([
  { kind: "one node", Kit: TestRuntime, isOld: false },
  { kind: "one node in production, with runs of 0.7.0", Kit: TestRuntime, isOld: true },
  { kind: "three nodes", Kit: TestCluster, isOld: false },
] as const)("on $kind", ({ Kit, isOld }) => {
  test.each(BAD)(
    "a deployment that $change is reported without any effect, until it is rolled back",
    async ({ before, after, reason }) => {
      if (isOld) allowForeignAwaits();
      await using app = await sleepers(Kit, before);
      const lengths = await app.lengths();
      await app.deploy(after);
      const rootCause = expect.stringMatching(/sample: 20 runs sleep .*raftwork replay/);
      expect(await app.flagged()).toMatchObject(
        range(8).map(() => ({ needsLook: reason, rootCause })),
      );
      const reports = app.warnings().filter(({ message }) => message.includes("sample"));
      expect(reports).toMatchObject([{ fields: { workflowName: "plan", sleeping: 20 } }]);

      for (const id of IDS) {
        await app.runtime.getRun(id).describe();
        if (reason === "diverges") expect(await app.runtime.getRun(id).query("id")).toBe(id);
      }
      await app.runtime.sleep("1h");
      expect([app.effects, await app.lengths()]).toEqual([[], lengths]);

      await app.deploy(before);
      expect(await app.flagged()).toEqual([]);
      expect([app.effects, await app.lengths()]).toEqual([[], lengths]);
    },
  );

  test.each(GOOD)("$change is not reported", async ({ before, after = before }) => {
    if (isOld) allowForeignAwaits();
    await using app = await sleepers(Kit, before);
    const lengths = await app.lengths();
    await app.deploy(after);
    expect(app.replayed.size).toBe(8);
    expect([app.warnings(), await app.flagged()]).toEqual([[], []]);
    expect([app.effects, await app.lengths()]).toEqual([[], lengths]);
  });
});

test("the sample has the oldest run and the newest", async () => {
  await using app = await sleepers(TestRuntime, sleeps);
  await app.deploy(sleeps);
  expect([...app.replayed]).toEqual(expect.arrayContaining(["s-1", "s-20"]));
});

test("an old version with one run is checked beside a new one with many", async () => {
  const version = (number: number, first: string) =>
    defineWorkflow({ name: "plan", version: number }, async (ctx) => {
      await ctx.step(first, () => {});
      await ctx.runChild(child);
    });
  const logger = recordingLogger([]);
  await using runtime = await TestRuntime.open({
    workflows: [version(1, "a"), version(2, "a"), child],
    logger,
  });
  for (const _ of range(25)) await runtime.startWorkflow("plan");
  await runtime.startWorkflow({ name: "plan", version: 1 }, undefined, { workflowId: "old" });
  for (const _ of range(25)) await runtime.startWorkflow("plan");
  await runtime.sleep("1d");
  await runtime.restart({ workflows: [version(1, "b"), version(2, "a"), child] });
  await runtime.sleep("1m");
  expect((await runtime.listRuns({ needsLook: true })).runs).toMatchObject([
    { workflowId: "old", rootCause: expect.stringContaining("1 run sleeps") },
  ]);
});

test("with checkSleepingRuns off, no run is replayed", async () => {
  await using app = await sleepers(TestRuntime, sleeps, { checkSleepingRuns: false });
  await app.deploy(renamed);
  expect([app.replayed.size, app.warnings(), await app.flagged()]).toEqual([0, [], []]);
});

test("a history that would take most of the cache is not replayed", async () => {
  const large: Body = (ctx, step) =>
    ctx.step("load", () => "x".repeat(60_000)).then(() => sleeps(ctx, step));
  await using app = await sleepers(TestRuntime, large, { maxResidentBytes: 100_000 });
  await app.deploy(large);
  expect(app.replayed.size).toBe(0);
});

test("paused runs are left out, because they may have work to do with any code", async () => {
  await using app = await sleepers(
    TestRuntime,
    changed(sleeps, (ctx) => ctx.waitForSignal("go")),
  );
  for (const id of IDS) await app.runtime.getRun(id).pause();
  for (const id of IDS) await app.runtime.getRun(id).signal("go");
  await app.runtime.sleep("1h");
  await app.deploy(changed(sleeps, (ctx) => ctx.waitForSignal("go")));
  expect([app.warnings(), await app.flagged()]).toEqual([[], []]);
});

test("a run that would go another way no longer needs attention once it has gone there", async () => {
  await using app = await sleepers(TestCluster, waits);
  await app.deploy(changed(waits, async (ctx, step) => step("mail").then(() => ctx.sleep("1d"))));
  await app.runtime.getRun("s-1").signal("go");
  await app.runtime.getRun("s-20").cancel();
  await app.runtime.sleep("1s");
  expect(app.effects).toContain("mail");
  expect(await app.flagged()).toHaveLength(6);
});

describe.each(BAD)("after a deployment that $change", ({ before, after }) => {
  test("looking at a run starts nothing, before the check and after the node that has looked becomes the leader", async () => {
    await using app = await sleepers(TestCluster, before);
    const cluster = app.runtime as TestCluster;
    const lengths = await app.lengths();
    await cluster.restart({ workflows: [app.release(after)] });
    for (const nodeId of cluster.nodeIds) {
      for (const id of IDS) await cluster.getRun(id).describe();
      await cluster.restart(await cluster.leader());
      await cluster.restart(nodeId);
    }
    await cluster.sleep("1m");
    expect([app.effects, await app.lengths()]).toEqual([[], lengths]);
  });

  test("looking at a run on the leader starts nothing, although the check is off", async () => {
    await using app = await sleepers(TestRuntime, before, { checkSleepingRuns: false });
    await app.deploy(after);
    for (const id of IDS) await app.runtime.getRun(id).describe();
    await app.deploy(before);
    for (const id of IDS) await app.runtime.getRun(id).describe();
    expect([app.effects, await app.flagged()]).toEqual([[], []]);
  });
});

test("a workflow that is registered long after the election is checked then", async () => {
  await using app = await sleepers(TestRuntime, sleeps);
  await app.runtime.restart({ workflows: [] });
  await app.runtime.sleep("1m");
  app.runtime.registerWorkflow(app.release(renamed));
  await app.runtime.sleep("1m");
  expect(await app.flagged()).toHaveLength(8);
});

test("in production, a run of 0.7.0 that awaits something else before its sleep is not reported", async () => {
  const pause: Body = () => new Promise((resolve) => setImmediate(resolve));
  const listens: Body = (ctx, step) => {
    ctx.onSignal("note", () => {});
    return changed(sleeps, pause)(ctx, step);
  };
  allowForeignAwaits();
  await using app = await sleepers(TestRuntime, listens);
  await app.deploy(listens);
  expect([app.replayed.size, await app.flagged()]).toEqual([8, []]);
});

describe.each([
  { on: "one node", Kit: TestRuntime },
  { on: "three nodes", Kit: TestCluster },
])("a run that the check has blocked on $on", ({ Kit }) => {
  test.each([
    { event: "signal", body: waits },
    { event: "timer", body: sleeps },
  ])("is replayed again for its next $event, as if nobody had looked", async ({ event, body }) => {
    let isLoaded = true;
    const needsTable: Body = (ctx, step) =>
      isLoaded ? body(ctx, step) : Promise.reject(new TypeError("no table yet"));
    await using world = await sleepers(Kit, needsTable);
    isLoaded = false;
    await world.deploy(needsTable);
    expect(await world.flagged()).not.toEqual([]);

    isLoaded = true;
    if (event === "timer") await world.runtime.sleep("30d");
    else for (const id of IDS) await world.runtime.getRun(id).signal("go");
    await world.runtime.sleep("1m");
    expect(await world.runtime.countRuns({ status: "completed" })).toBe(IDS.length);
    expect(await world.flagged()).toEqual([]);
  });
});
