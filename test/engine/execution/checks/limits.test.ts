// Goal: limits may differ between nodes and across a restart; functions continue from the committed
// values. Method: a process is stopped and a new one with another limit is opened over the same
// disk.
import { describe, expect, test } from "vitest";
import { defineWorkflow } from "../../../../src/api/workflows/definition.ts";
import { isPatchKey } from "../../../../src/engine/execution/code-changes/patches.ts";
import { defineGraph, PayloadTooLargeError } from "../../../../src/index.ts";
import { recordHistory, replayHistory, TestRuntime } from "../../../../src/testing/index.ts";
import { silentLogger } from "../../../../src/util/base/logger.ts";
import { FakeDisk } from "../../../support/nodes/fake-log.ts";
import { withRules } from "../../../support/nodes/levels.ts";
import { commandsOf, Harness, type HarnessOptions } from "../../support/harness.ts";

const grow = defineWorkflow({ name: "grow", version: 1 }, async (ctx) => {
  const text = await ctx.replicatedVar("text", "");
  const refused: string[] = [];
  const set = async (value: string): Promise<void> => {
    await text.set(value).catch((error: Error) => refused.push(error.name));
  };
  await set("b".repeat(100));
  await set("x".repeat(2000));
  await ctx.waitForSignal("go");
  await text.update((before) => `${before.at(0)}${before.length}`);
  return `${text.value} ${refused.join()}`;
});

test.each([
  { was: 4096, is: 1024, result: "x2000 ", name: "less: what was set is updated" },
  {
    was: 1024,
    is: 4096,
    result: "b100 PayloadTooLargeError",
    name: "more: what was not set is not",
  },
])("a variable under a limit that was $was bytes and is $is", async ({ was, is, result }) => {
  const disk = new FakeDisk();
  const before = await Harness.open({
    workflows: [grow],
    disk,
    settings: { payloadBytesMax: was },
  });
  await before.start(grow, undefined, { workflowId: "w" });
  await before.advance(100);
  await before.crash();
  const settings = { payloadBytesMax: is };
  const after = await Harness.open({ workflows: [grow], disk, settings });
  const run = await after.start(grow, undefined, { workflowId: "w" });
  await after.wait(run.signal("go"));
  expect(await after.wait(run.waitForCompletion())).toBe(result);
});

const LOW = 1024;
const HIGH = 4096;
const TEXT = "x".repeat(2000);

/**
 * Continues with a text that fits only the high limit, and takes another path if that is refused.
 * Returns the path.
 */
const renewing = defineWorkflow({ name: "renewing", version: 1 }, async (ctx, text: string) => {
  if (text !== "") return "continued";
  ctx.onSignal("noise", () => {});
  await ctx.waitForSignal("go");
  try {
    return await ctx.continueAsNew(TEXT);
  } catch (error) {
    const isRefused = error instanceof PayloadTooLargeError;
    await ctx.step(isRefused ? "store elsewhere" : "clean up", () => {});
    await ctx.sleep("1m");
    if (!isRefused) throw error;
    return `refused at ${error.limitBytes}`;
  }
});

/** Starts a child whose memo fits only the high limit. */
const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx, _text: string) => {
  await ctx.waitForSignal("go");
  let path = "started";
  try {
    await ctx.startChild(renewing, "child", { memo: { TEXT } });
  } catch (error) {
    path = (error as Error).name;
  }
  await ctx.step(path, () => {});
  await ctx.sleep("1m");
  return path;
});

/** Has a state that fits only the high limit when it is due to continue as new. */
const looping = defineGraph<{ pages?: string[] }, { first: undefined; turn: number }>({
  name: "looping",
  version: 1,
  start: "first",
  reducers: { pages: (all = [], more = []) => [...all, ...more] },
  nodes: {
    first: { execute: (ctx) => ({ nextNodes: [ctx.next("turn", 0)] }) },
    turn: {
      execute: (ctx, _state, round) => ({
        update: round < 4 ? { pages: ["x".repeat(500)] } : round === 24 ? { pages: undefined } : {},
        nextNodes:
          round < 24 ? [ctx.next("turn", round + 1, { delay: round === 23 ? "1m" : 0 })] : [],
      }),
    },
  },
});

function open(payloadBytesMax: number, options: Partial<HarnessOptions> = {}): Promise<Harness> {
  const workflows = [renewing, parent];
  return Harness.open({ workflows, settings: { payloadBytesMax }, ...options });
}

async function reopen(old: Harness, payloadBytesMax: number): Promise<Harness> {
  await old.crash();
  return open(payloadBytesMax, { disk: old.disk, scheduler: old.scheduler });
}

async function pass(node: Harness, workflow: typeof renewing = renewing): Promise<void> {
  const run = await node.start(workflow, "", { workflowId: "w" });
  await node.wait(run.signal("go"));
  await node.advance(100);
}

async function resultOn(node: Harness, workflow: typeof renewing = renewing): Promise<string> {
  const result = await node.wait(node.get(workflow, "w").waitForCompletion(), 600_000);
  expect([...node.blocked, ...node.fatal]).toEqual([]);
  return result;
}

describe("an input of continueAsNew", () => {
  test("that was refused stays refused under a raised limit", async () => {
    const before = await open(LOW);
    await pass(before);
    expect(await resultOn(await reopen(before, HIGH))).toBe(`refused at ${LOW}`);
  });

  test("that was accepted fails its run under a lowered limit, and does not block it", async () => {
    const before = await open(HIGH);
    await pass(before);
    await expect(resultOn(await reopen(before, LOW))).rejects.toMatchObject({
      cause: { code: "ERR_PAYLOAD_TOO_LARGE" },
    });
  });

  test("may use a limit that was raised after its run had started", async () => {
    const before = await open(LOW);
    await before.start(renewing, "", { workflowId: "w" });
    const after = await reopen(before, HIGH);
    await pass(after);
    expect(await resultOn(after)).toBe("continued");
  });

  test.each([
    { leads: LOW, follows: HIGH, result: `refused at ${LOW}` },
    { leads: LOW, follows: 1500, result: `refused at ${LOW}` },
    { leads: HIGH, follows: LOW, result: "continued" },
  ])("has the leader's limit of $leads on a follower with $follows", async (limits) => {
    const leader = await open(limits.leads);
    const follower = await open(limits.follows, { scheduler: leader.scheduler, lead: false });
    await pass(leader);
    expect(await resultOn(leader)).toBe(limits.result);
    // One entry at a time, so that the follower has to answer before it knows.
    for (let count = 1; count <= leader.disk.entries.length; count += 1) {
      follower.log.follow({ entries: leader.disk.entries.slice(0, count) } as FakeDisk);
      await follower.advance(10);
    }
    expect(await resultOn(follower)).toBe(limits.result);
    if (limits.leads === LOW) expect(follower.mismatches).toEqual([]);
  });

  test("is refused by the next leader if a signal has overtaken the record, which is lost", async () => {
    const before = await open(LOW);
    const run = await before.start(renewing, "", { workflowId: "w" });
    before.log.commitsAtOnce = false;
    for (const name of ["go", "noise"]) void run.signal(name).catch(() => {});
    await before.advance(10);
    before.log.commit();
    await before.advance(10);
    expect(await resultOn(await reopen(before, LOW))).toBe(`refused at ${LOW}`);
  });

  test("has no record under replay rules 3", async () => {
    const node = await open(LOW, { commandLevels: withRules(3) });
    await pass(node);
    expect(await resultOn(await reopen(node, LOW))).toBe(`refused at ${LOW}`);
    expect(commandsOf(node).filter((one) => "key" in one && isPatchKey(one.key))).toEqual([]);
  });
});

test.each([
  { was: LOW, is: HIGH, result: "PayloadTooLargeError" },
  { was: HIGH, is: LOW, result: "started" },
])("a child's memo keeps its answer under a limit that was $was", async ({ was, is, result }) => {
  const before = await open(was);
  await pass(before, parent);
  expect(await resultOn(await reopen(before, is), parent)).toBe(result);
});

test("a graph that was too large to continue as new is replayed under a raised limit", async () => {
  const options = { workflows: [looping], payloadBytesMax: 2000, historyEventsMax: 40 };
  await using runtime = await TestRuntime.open({ ...options, logger: silentLogger });
  const run = await runtime.startWorkflow(looping, { initialState: {} });
  await run.waitForCompletion();
  expect((await run.describe()).runNumber).toBeLessThanOrEqual(2);
  await replayHistory(
    looping,
    await recordHistory(runtime.getRun(looping, run.workflowId, { runNumber: 1 }).history()),
  );
});
