/**
 * Goal: new code that throws where a run has already been blocks the run, and the old code
 * continues it. A run that really fails still fails. Method: each program has a line that throws in
 * the bad deployment; one node, and three in a rolling deployment.
 */
import { type AnyWorkflow, defineGraph, defineWorkflow } from "raftwork";
import { TestCluster, TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { type Context, workflowOf } from "../../../support/workflows.ts";

const DAY_MS = 86_400_000;
const nothing = (): void => {};
const alert = defineWorkflow({ name: "alert", version: 1 }, async (ctx) =>
  ctx.step("harm", nothing),
);
const child = defineWorkflow({ name: "child", version: 1 }, async (ctx) => ctx.sleep("30d"));

function bug(): void {
  throw new TypeError("no address");
}

type Body = (ctx: Context, line: () => void) => Promise<unknown>;
type Program = (line: () => void) => AnyWorkflow;

const plain =
  (body: Body): Program =>
  (line) =>
    defineWorkflow({ name: "w", version: 1, onFailure: alert }, async (ctx) => body(ctx, line));

const around =
  (wait: (ctx: Context) => Promise<unknown>): Body =>
  async (ctx, line) => {
    await ctx.step("charge", nothing);
    line();
    await wait(ctx);
  };
const sleeps = around((ctx) => ctx.sleep("30d"));
const waits = around((ctx) => ctx.waitForSignal("go"));
const awaitsChild: Body = async (ctx, line) => {
  const started = await ctx.startChild(child);
  line();
  await started.waitForCompletion();
};
const inSaga =
  (body: Body): Body =>
  (ctx, line) =>
    ctx.saga("order", async (saga) => {
      saga.addCompensation("harm", nothing);
      await body(saga, line);
    });
const inHandler =
  (body: Body, exclusive: boolean): Body =>
  async (ctx, line) => {
    ctx.onSignal("call", { exclusive, handle: async (inner) => void (await body(inner, line)) });
    await ctx.waitForSignal("close");
  };
const inUpdate =
  (body: Body): Body =>
  async (ctx, line) => {
    ctx.onUpdate("call", { handle: (inner) => body(inner, line) });
    await ctx.waitForSignal("close");
  };
const inGraph =
  (body: Body, onFailure?: () => { nodeName: "harm" }[]): Program =>
  (line) =>
    defineGraph({
      name: "w",
      version: 1,
      start: "harm",
      nodes: {
        harm: { run: () => ({ nextNodes: [{ nodeName: "wait" }] }), compensate: nothing },
        wait: {
          flow: async (ctx) => void (await body(ctx as never, line)),
          ...(onFailure && { onFailure }),
        },
      },
    });

interface Case {
  readonly name: string;
  readonly program: Program;
  /** Only its suspension shows where the run is. */
  readonly needsSuspension?: true;
  readonly call?: "signal" | "update" | "fork" | "pause";
  /** Executions of "harm" that belong to the program. @defaultValue 0 */
  readonly harmless?: number;
}

const CASES: readonly Case[] = [
  { name: "sleeps", program: plain(sleeps) },
  { name: "is paused in a sleep", program: plain(sleeps), call: "pause" },
  { name: "is a fork that sleeps", program: plain(sleeps), call: "fork", harmless: 1 },
  {
    name: "waits with a timeout",
    program: plain(around((ctx) => ctx.waitForSignal("never", { timeout: "30d" }))),
  },
  { name: "waits for a child", program: plain(around((ctx) => ctx.runChild(child))) },
  { name: "waits for a signal", program: plain(waits), needsSuspension: true },
  { name: "sleeps in a saga", program: plain(inSaga(sleeps)) },
  { name: "waits in a saga", program: plain(inSaga(waits)), needsSuspension: true },
  { name: "sleeps in a handler", program: plain(inHandler(sleeps, false)), call: "signal" },
  {
    name: "waits in a saga of an exclusive handler",
    program: plain(inHandler(inSaga(waits), true)),
    call: "signal",
    needsSuspension: true,
  },
  { name: "sleeps in an update", program: plain(inUpdate(sleeps)), call: "update" },
  {
    name: "waits in an update",
    program: plain(inUpdate(waits)),
    call: "update",
    needsSuspension: true,
  },
  { name: "sleeps in a graph", program: inGraph(sleeps), harmless: 1 },
  { name: "waits in a graph", program: inGraph(waits), needsSuspension: true, harmless: 1 },
  {
    name: "sleeps in a node with onFailure",
    program: inGraph(sleeps, () => [{ nodeName: "harm" }]),
    harmless: 1,
  },
  {
    name: "waits in a node with onFailure",
    program: inGraph(waits, () => [{ nodeName: "harm" }]),
    needsSuspension: true,
    harmless: 1,
  },
  {
    name: "waits in a node whose onFailure ends the graph",
    program: inGraph(waits, () => []),
    needsSuspension: true,
    harmless: 1,
  },
  { name: "awaits a child in a saga", program: plain(inSaga(awaitsChild)), needsSuspension: true },
  {
    name: "awaits a child in a graph",
    program: inGraph(awaitsChild),
    needsSuspension: true,
    harmless: 1,
  },
  {
    name: "has answered an update",
    program: plain(async (ctx, line) => {
      ctx.onUpdate("call", { handle: () => line() });
      await ctx.sleep("30d");
    }),
    call: "update",
  },
  {
    name: "has continued as new",
    program: plain((ctx, line) => (ctx.runNumber === 1 ? ctx.continueAsNew() : sleeps(ctx, line))),
  },
  {
    name: "sleeps behind a new marker",
    program: plain(async (ctx, line) => {
      await ctx.step("charge", nothing);
      if (line === bug) await ctx.patched("new");
      line();
      await ctx.sleep("30d");
    }),
  },
  {
    name: "has a finally that starts a step without waiting for it",
    program: plain(async (ctx, line) => {
      try {
        await sleeps(ctx, line);
      } finally {
        if (line === bug) void ctx.step("harm", nothing);
      }
    }),
  },
];

type Kit = TestRuntime | TestCluster;

async function startCase(runtime: Kit, { call, needsSuspension }: Case): Promise<void> {
  await runtime.startWorkflow("w", { initialState: {} }, { workflowId: "run" });
  const run = runtime.getRun("run");
  await runtime.sleep("1s");
  if (call === "signal") await run.signal("call");
  if (call === "update") await run.startUpdate("call");
  if (call === "pause") await run.pause();
  if (call === "fork") {
    await run.terminate();
    await run.fork();
  }
  for (let left = needsSuspension ? 8 : 1; left > 0; left -= 1) await runtime.sleep("1m");
}

async function finish(runtime: Kit, one: Case, from: number): Promise<void> {
  const run = runtime.getRun("run");
  if (one.call === "pause") await run.resume();
  if (one.needsSuspension) await run.signal("go");
  if (one.call === "signal" || one.call === "update") await run.signal("close");
  await run.waitForCompletion();
  expect(runtime.executions("harm")).toBe(one.harmless ?? 0);
  if (!one.needsSuspension) expect(Math.round((runtime.now() - from) / DAY_MS)).toBe(30);
}

describe.each(CASES)("a run that $name", (one) => {
  const good = [one.program(nothing), alert, child];
  const bad = [one.program(bug), alert, child];

  test("is blocked with the error and its line, and continues after the rollback", async () => {
    await using runtime = await TestRuntime.open({ workflows: good });
    const from = runtime.now();
    await startCase(runtime, one);
    await runtime.restart({ workflows: bad, downtime: "1d" });
    // Wakes a suspended run.
    await runtime.getRun("run").signal("other");
    await runtime.sleep("1d");
    expect(await runtime.getRun("run").describe()).toMatchObject({
      status: "running",
      blockedBy: expect.stringMatching(/threw TypeError: no address at .*deployments.slow.ts:\d+/),
    });
    await runtime.restart({ workflows: good });
    await finish(runtime, one, from);
  });

  test("survives a follower with the bad code that becomes the leader", async () => {
    await using cluster = await TestCluster.open({ workflows: good });
    const leader = await cluster.leader();
    const followers = cluster.nodeIds.filter((nodeId) => nodeId !== leader);
    for (const nodeId of followers) await cluster.restart(nodeId, { workflows: bad });
    expect(await cluster.leader()).toBe(leader);
    const from = cluster.now();
    await startCase(cluster, one);
    await cluster.kill(leader);
    await cluster.getRun("run").signal("other");
    await cluster.sleep("1d");
    await cluster.restart({ workflows: good });
    await finish(cluster, one, from);
  });
});

test("a run that fails beside a sleep just before a crash still fails, and compensates", async () => {
  let crashes = true;
  const workflow = plain(
    inSaga(async (ctx) => {
      await Promise.all([ctx.sleep("30d"), ctx.waitForSignal("go").then(bug)]);
    }),
  )(nothing);
  await using runtime = await TestRuntime.open({ workflows: [workflow, alert] });
  runtime.mockStep("harm", () => (crashes ? new Promise(nothing) : undefined));
  const run = await runtime.startWorkflow("w");
  for (let left = 8; left > 0; left -= 1) await runtime.sleep("1m");
  await run.signal("go");
  await runtime.sleep("1s");
  crashes = false;
  await runtime.restart();
  expect(await errorOf(run.waitForCompletion())).toMatchObject({
    cause: { message: "no address" },
  });
});

test("a run that is suspended between two attempts of a compensation still fails", async () => {
  const retry = { initialInterval: "1d", maximumInterval: "1d" } as const;
  const workflow = workflowOf((ctx) =>
    ctx.saga("order", async (saga) => {
      saga.addCompensation("refund", ({ attempt }) => void (attempt > 1 || bug()), { retry });
      throw new RangeError("sold out");
    }),
  );
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  const run = await runtime.startWorkflow(workflow);
  for (let left = 8; left > 0; left -= 1) await runtime.sleep("1m");
  await runtime.restart();
  expect(await errorOf(run.waitForCompletion())).toMatchObject({ cause: { message: "sold out" } });
  expect(runtime.executions("refund")).toBe(2);
});

test("a sleep that the new code leaves out is dropped, and a later throw fails the run", async () => {
  await using runtime = await TestRuntime.open({ workflows: [plain(sleeps)(nothing)] });
  const run = await runtime.startWorkflow("w");
  await runtime.sleep("10s");
  const changed = around((ctx) => ctx.step("mail", nothing).then(bug));
  await runtime.restart({ workflows: [plain(changed)(nothing), alert] });
  expect(await errorOf(run.waitForCompletion())).toMatchObject({
    cause: { message: "no address" },
  });
});

async function idle(runtime: Kit): Promise<void> {
  for (let left = 8; left > 0; left -= 1) await runtime.sleep("1m");
}

test("a saga that the end of its child wakes is blocked", async () => {
  const program = plain(inSaga(awaitsChild));
  await using runtime = await TestRuntime.open({ workflows: [program(nothing), alert, child] });
  const run = await runtime.startWorkflow("w");
  await idle(runtime);
  await runtime.restart({ workflows: [program(bug), alert, child] });
  await runtime.sleep("31d");
  expect(await run.describe()).toMatchObject({ waitingFor: "blocked" });
  await runtime.restart({ workflows: [program(nothing), alert, child] });
  await run.waitForCompletion();
  expect(runtime.executions("harm")).toBe(0);
});

test("a saga that has failed and waits long for the clean-up of its child still compensates", async () => {
  const slow = defineWorkflow({ name: "child", version: 1 }, async (ctx) =>
    ctx.scope("end", (inner) => inner.sleep("30d"), { shield: true }),
  );
  const workflows = [plain(inSaga(awaitsChild))(bug), alert, slow];
  await using runtime = await TestRuntime.open({ workflows });
  const run = await runtime.startWorkflow("w");
  await idle(runtime);
  await runtime.restart();
  await idle(runtime);
  expect(await errorOf(run.waitForCompletion())).toMatchObject({
    cause: { message: "no address" },
  });
});

test("the old throw of a node that has really failed is not blamed when new code leaves out a later sleep", async () => {
  const graph = (isSleeping: boolean): AnyWorkflow =>
    defineGraph({
      name: "w",
      version: 1,
      start: "first",
      nodes: {
        first: { flow: async () => bug(), onFailure: () => [{ nodeName: "second" }] },
        second: { flow: async (ctx) => void (isSleeping && (await ctx.sleep("30d"))) },
      },
    });
  await using runtime = await TestRuntime.open({ workflows: [graph(true)] });
  const run = await runtime.startWorkflow("w", { initialState: {} });
  await idle(runtime);
  await runtime.restart();
  expect(await run.describe()).toMatchObject({ waitingFor: "operation" });
  await runtime.restart({ workflows: [graph(false)] });
  expect(await run.describe()).toMatchObject({ waitingFor: "operation" });
  await runtime.sleep("1m");
  expect(await run.describe()).toMatchObject({ status: "running", needsLook: "diverges" });
});

test.each([
  { body: sleeps, warning: "drops a timer" },
  { body: waits, warning: "ends where the run was suspended" },
])("a throw that the function catches warns that it $warning", async ({ body, warning }) => {
  const lines: LogLine[] = [];
  const program = plain((ctx, line) => body(ctx, line).catch(() => "error"));
  const logger = recordingLogger(lines);
  const count = (): number => lines.filter(({ message }) => message.includes(warning)).length;
  await using runtime = await TestRuntime.open({ workflows: [program(nothing), alert], logger });
  const run = await runtime.startWorkflow("w");
  await idle(runtime);
  await runtime.restart();
  await run.describe();
  expect(count()).toBe(0);
  await runtime.restart({ workflows: [program(bug), alert] });
  await run.signal("other");
  expect([await run.waitForCompletion(), count()]).toEqual(["error", 1]);
});

test.each(["2m", "10m", "30d"] as const)(
  "one sleep of %s in a test suspends a run",
  async (time) => {
    await using runtime = await TestRuntime.open({ workflows: [plain(waits)(nothing), alert] });
    const run = await runtime.startWorkflow("w");
    await runtime.sleep(time);
    await runtime.restart({ workflows: [plain(waits)(bug), alert] });
    expect(await run.describe()).toMatchObject({ waitingFor: "blocked" });
  },
);
