/** Goal: scenarios of determinism. Method: one node and three, in every mode that can show them. */

import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { allowForeignAwaits } from "../../../support/nodes/production.ts";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { CLUSTER_MODES, describeModes, eventsOf, openIn } from "../support/modes.ts";

describeModes(CLUSTER_MODES, (mode, test) => {
  test("now, random and uuid are the same on replay, and differ in another run", async () => {
    const seen = new Map<string, Set<string>>();
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const drawn = [ctx.now(), ctx.random(), ctx.uuid()];
      await ctx.sleep("1h");
      drawn.push(ctx.now(), ctx.random(), ctx.uuid());
      const all = seen.get(ctx.workflowId) ?? new Set();
      seen.set(ctx.workflowId, all.add(JSON.stringify(drawn)));
      await ctx.waitForSignal("end");
    });
    await using runtime = await openIn(mode, [workflow]);
    const runs = [
      await runtime.startWorkflow(workflow, undefined, { workflowId: "a" }),
      await runtime.startWorkflow(workflow, undefined, { workflowId: "b" }),
    ];
    await runtime.sleep("2h");
    await runtime.restart();
    for (const run of runs) {
      await run.signal("end");
      await run.waitForCompletion();
    }
    const [a = new Set(), b = new Set()] = [seen.get("a"), seen.get("b")];
    expect([a.size, b.size]).toEqual([1, 1]);
    expect([...a]).not.toEqual([...b]);
  });

  test("a non-durable await visibly blocks the run, and does not fail it", async () => {
    // Like a raw fetch or timer, of which each replay makes its own, but the test decides when it
    // settles.
    const fetches: (() => void)[] = [];
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      await ctx.step("first", () => 1);
      await new Promise<void>((resolve) => fetches.push(resolve));
      await ctx.step("second", () => 2);
    });
    await using runtime = await openIn(mode, [workflow]);
    const blocked = runtime.events.once("runBlocked");
    const run = await runtime.startWorkflow(workflow);
    const { error } = await blocked;
    expect(error).toMatchObject({ code: "ERR_NON_DURABLE_AWAIT" });
    expect(error.message).toContain("step:first#0");
    expect(await run.describe()).toMatchObject({ status: "running", waitingFor: "blocked" });
    // Nothing is thrown into the function; its later calls have no effect.
    for (const settle of fetches) settle();
    await runtime.sleep("1m");
    expect(runtime.executions("second")).toBe(0);
    expect(await eventsOf(run)).toEqual(["RunStart", "Checkpoint step:first#0"]);
  });

  test("in production, a run of 0.7.0 continues when the non-durable promise settles", async () => {
    allowForeignAwaits();
    const { promise: foreign, resolve: comes } = Promise.withResolvers<void>();
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      await ctx.step("first", () => 1);
      await foreign;
      return ctx.step("second", () => 2);
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1m");
    expect(await run.describe()).toMatchObject({ status: "running", waitingFor: "operation" });
    comes();
    expect(await run.waitForCompletion()).toBe(2);
  });

  test("a log line is written once, regardless of replays", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      ctx.logger.info({}, "began");
      await ctx.step("one", () => 1);
      ctx.logger.child({ more: 1 }).info({}, "went on");
      await ctx.sleep("1h");
      ctx.logger.info({}, "woke");
    });
    const lines: LogLine[] = [];
    await using runtime = await openIn(mode, [workflow], { logger: recordingLogger(lines) });
    const run = await runtime.startWorkflow(workflow, undefined, { workflowId: "l" });
    await runtime.sleep("1m");
    await runtime.restart();
    await run.waitForCompletion();
    const own = lines.filter(({ level, fields }) => level === "info" && "workflowId" in fields);
    const written = own.map(({ message }) => message);
    const all = ["began", "went on", "woke"];
    // Only the leader logs, so a line is lost if the leader dies between a checkpoint and the
    // following turn.
    const expected = mode.name === "M4" ? all.filter((line) => written.includes(line)) : all;
    expect(written).toEqual(expected);
  });

  test("a branch on raw Math.random() is detected when the run is replayed after every event", async () => {
    let isHeads = false;
    const workflow = defineWorkflow({ name: "coin", version: 1 }, async (ctx) => {
      isHeads = !isHeads;
      await ctx.step(isHeads ? "heads" : "tails", () => 1);
      await ctx.step("after", () => 2);
    });
    await using runtime = await openIn(mode, [workflow]);
    const blocked = runtime.events.once("runBlocked");
    const run = await runtime.startWorkflow(workflow);
    const { error } = await blocked;
    expect(error).toMatchObject({ code: "ERR_NON_DETERMINISM" });
    expect(error.message).toMatch(/expected operation step:(heads|tails)#0 at history index 1/);
    expect(error.message).toMatch(/the function created \[step:(heads|tails)#0\]/);
    expect(await run.describe()).toMatchObject({ status: "running", waitingFor: "blocked" });
  });

  test("a step that mutates the function's variables is detected as a result mismatch", async () => {
    const workflow = defineWorkflow({ name: "closure", version: 1 }, async (ctx) => {
      let written = 0;
      await ctx.step("writes", () => void (written += 1), { runOn: "leader" });
      await ctx.replicatedVar("written", written);
      await ctx.sleep("1s");
      await ctx.step("after", () => 2);
      return written;
    });
    await using runtime = await openIn(mode, [workflow]);
    const found: unknown[] = [];
    runtime.events.on("determinismMismatch", ({ key }) => found.push(key));
    runtime.events.on("runBlocked", ({ error }) => found.push(error.name));
    const written = await runtime.runWorkflow(workflow);
    await runtime.sleep("1m");
    // The live function sees what its step wrote. A replay runs no step and gets a different
    // result, as a follower does.
    expect(written).toBe(mode.replay === "always" ? 0 : 1);
    // A follower on PostgreSQL reads the last step together with the end, so its function never
    // returns.
    const ends = mode.cluster?.log === "postgres" ? [] : ["result"];
    expect(found).toEqual(mode.name === "M5" ? ["var:written#0", ...ends] : []);
  });

  test("state that two runs share outside the function is detected by replay", async () => {
    const shared: string[] = [];
    const workflow = defineWorkflow({ name: "shared", version: 1 }, async (ctx, name: string) => {
      shared.push(name);
      await ctx.step(`${shared.length}`, () => 1);
      await ctx.step("after", () => 2);
    });
    await using runtime = await openIn(mode, [workflow]);
    const blocked: string[] = [];
    runtime.events.on("runBlocked", ({ workflowId }) => blocked.push(workflowId));
    for (const name of ["a", "b"])
      await runtime.startWorkflow(workflow, name, { workflowId: name });
    await runtime.sleep("1m");
    expect(blocked.sort()).toEqual(mode.replay === "always" ? ["a", "b"] : []);
  });
});

test("a deployment whose code diverges blocks its runs; a fixed one replays and resumes them", async () => {
  const version = (name: string) =>
    defineWorkflow({ name: "deployed", version: 1 }, async (ctx) => {
      await ctx.step(name, () => 1);
      return ctx.waitForSignal<string>("end");
    });
  await using runtime = await TestRuntime.open({ workflows: [version("charge")] });
  const run = await runtime.startWorkflow("deployed", undefined, { workflowId: "d" });
  await runtime.sleep("1m");
  const blocked = runtime.events.once("runBlocked");
  await runtime.restart({ workflows: [version("bill")] });
  const { error } = await blocked;
  expect(error.message).toContain("expected operation step:charge#0 at history index 1");
  await run.signal("end", "fixed");
  expect(await run.describe()).toMatchObject({ status: "running", waitingFor: "blocked" });
  await runtime.restart({ workflows: [version("charge")] });
  expect(await run.waitForCompletion()).toBe("fixed");
  expect(runtime.executions("charge")).toBe(1);
});

test("a value that is computed differently on replay is reported, and the committed value is used", async () => {
  let calls = 0;
  const workflow = defineWorkflow({ name: "drift", version: 1 }, async (ctx) => {
    calls += 1;
    const state = await ctx.replicatedVar("state", { items: [{ price: calls }] });
    await ctx.step("after", () => 2);
    return state.value.items[0]?.price;
  });
  for (const verifyDeterminism of ["always", "off"] as const) {
    calls = 0;
    const options = { replay: "always", verifyDeterminism, workflows: [workflow] } as const;
    await using runtime = await TestRuntime.open(options);
    const mismatches: unknown[] = [];
    runtime.events.on("determinismMismatch", ({ key, path }) => mismatches.push({ key, path }));
    expect(await runtime.runWorkflow(workflow)).toBe(1);
    if (verifyDeterminism === "off") expect(mismatches).toEqual([]);
    else expect(mismatches[0]).toEqual({ key: "var:state#0", path: ".items[0].price" });
  }
});
