/**
 * Goal: an item that arrives during a cart's last step starts the next run, or its run needs
 * attention; a signal that the function has no use for does neither. Method: the last step fails
 * once and takes ten minutes, on virtual time.
 */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test, vi } from "vitest";
import { OWN_COMMAND_LEVELS } from "../../../../src/model/commands/command-levels.ts";
import { recordingLogger } from "../../../support/recording-logger.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

/** Each returns the items of one run, a minute after the last of them. */
const COLLECTORS = {
  loop: async (ctx, max = Infinity) => {
    const items = [];
    while (items.length < max) {
      const item = await ctx.waitForSignal("add", { timeout: "1m" });
      if (item === undefined) break;
      items.push(item);
    }
    return items;
  },
  handler: async (ctx) => {
    const items = [];
    ctx.onSignal("add", (_, item) => void items.push(item));
    await ctx.sleep("1m");
    return [...items];
  },
  once: async (ctx) => [await ctx.waitForSignal("add")],
  either: async (ctx) => [await Promise.race(["add", "more"].map((one) => ctx.waitForSignal(one)))],
};

/** `saved` has the items of each run, by the idempotency key of its last step. */
function cartOf(collect) {
  const saved = new Map();
  const cart = defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
    const items = await collect(ctx);
    const save = ({ attempt, idempotencyKey }) => {
      if (attempt === 1) throw new Error("busy");
      saved.set(idempotencyKey, items.join(""));
    };
    await ctx.step("save", save, { retry: { initialInterval: "10m", maximumInterval: "10m" } });
  });
  return { cart, saved: () => [...saved.values()] };
}

function add(runtime, item, { name = "add", ...options } = {}) {
  const signal = { name, payload: item, signalId: item };
  return runtime.startWorkflow("cart", null, { workflowId: "cart", signal, ...options });
}

/** Returns the first run while it saves the item "a". */
async function saving(runtime) {
  const run = await add(runtime, "a");
  await runtime.sleep("2m");
  return run;
}

async function newest(runtime) {
  await runtime.sleep("2h");
  return runtime.getRun("cart").describe();
}

describeModes(MODES, (mode, test) => {
  test("items that arrive during the last step start the next run, and keep their ids", async () => {
    const { cart, saved } = cartOf(COLLECTORS.loop);
    await using runtime = await openIn(mode, [cart]);
    await saving(runtime);
    for (const item of "bc") await add(runtime, item);
    await runtime.restart();
    expect(await newest(runtime)).toMatchObject({ runNumber: 2, status: "completed" });
    expect((await add(runtime, "b")).started).toBe(false);
    expect(saved()).toEqual(["a", "bc"]);
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  });

  test("a burst goes through as many runs as it needs, each with keys of its own", async () => {
    const { cart, saved } = cartOf((ctx) => COLLECTORS.loop(ctx, 2));
    await using runtime = await openIn(mode, [cart]);
    for (const item of "abcdefg") await add(runtime, item);
    expect(await newest(runtime)).toMatchObject({ runNumber: 4, status: "completed" });
    expect(saved()).toEqual(["ab", "cd", "ef", "g"]);
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  });

  test("an item whose start allows no next run needs attention, and so does a plain one", async () => {
    await using runtime = await openIn(mode, [cartOf(COLLECTORS.loop).cart]);
    const run = await saving(runtime);
    await add(runtime, "b", { ifClosed: "fail" });
    await run.signal("add", "c");
    const lost = { name: "add", reason: "neverReceived" };
    const expected = { runNumber: 1, needsLook: "messages", unhandledMessages: [lost, lost] };
    expect(await newest(runtime)).toMatchObject(expected);
  });

  test("an item that a handler only lists during the last step needs attention", async () => {
    await using runtime = await openIn(mode, [cartOf(COLLECTORS.handler).cart]);
    await saving(runtime);
    await add(runtime, "b");
    const unhandledMessages = [{ name: "add", reason: "duringLastStep", mayBeHandled: true }];
    expect(await newest(runtime)).toMatchObject({ needsLook: "messages", unhandledMessages });
  });

  test("a plain signal that a handler only lists after the return needs attention", async () => {
    const cart = defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
      ctx.onSignal("remind", (own) => own.sleep("10m"));
      await COLLECTORS.handler(ctx);
    });
    await using runtime = await openIn(mode, [cart]);
    const run = await add(runtime, "a");
    await run.signal("remind");
    await runtime.sleep("2m");
    await run.signal("add", "b");
    const unhandledMessages = [{ name: "add", reason: "afterReturn" }];
    expect(await newest(runtime)).toMatchObject({ needsLook: "messages", unhandledMessages });
  });
});

async function open(cart) {
  const lines = [];
  const logger = recordingLogger(lines);
  const runtime = await TestRuntime.open({ workflows: [cart], logger });
  const isOfSignals = ({ level, message }) => level === "warn" && message.includes("signal");
  return Object.assign(runtime, { warnings: () => lines.filter(isOfSignals) });
}

test("the first item of a cart that has timed out empty starts the next run", async () => {
  const { cart, saved } = cartOf(COLLECTORS.loop);
  await using runtime = await open(cart);
  await runtime.startWorkflow(cart, null, { workflowId: "cart" });
  await runtime.sleep("2m");
  await add(runtime, "a");
  await newest(runtime);
  expect(saved()).toEqual(["", "a"]);
  expect(runtime.warnings()).toEqual([]);
});

test.each([
  ["of the same name", "once", "add"],
  ["that has lost the race", "either", "more"],
  ["that nothing waits for", "once", "more"],
])("a second event %s does not ship an order again", async (_, collector, name) => {
  const { cart, saved } = cartOf(COLLECTORS[collector]);
  for (const [ifClosed, needsLook] of [
    [undefined, "messages"],
    ["fail", null],
  ]) {
    await using runtime = await open(cart);
    await saving(runtime);
    await add(runtime, "b", { name, ifClosed });
    expect(await newest(runtime)).toMatchObject({ runNumber: 1, needsLook });
    expect(new Set(saved())).toEqual(new Set(["a"]));
  }
});

test.each([
  ["a second approval", COLLECTORS.once, "add"],
  ["a signal that a handler notes during the last step", COLLECTORS.handler, "add"],
  [
    "a revocation after its time",
    (ctx) => ctx.waitForSignal("revoke", { timeout: "1m" }).then(() => COLLECTORS.once(ctx)),
    "revoke",
  ],
])("%s needs no attention", async (_, collect, name) => {
  await using runtime = await open(cartOf(collect).cart);
  await (await saving(runtime)).signal(name, "b");
  expect(await newest(runtime)).toMatchObject({ runNumber: 1, needsLook: null });
});

test("an item that a handler lists during a step needs no attention if the function comes back", async () => {
  const { cart } = cartOf(async (ctx) => {
    const items = await COLLECTORS.handler(ctx);
    const check = ({ attempt }) => attempt > 1 || Promise.reject(new Error("busy"));
    await ctx.step("check", check, { retry: { initialInterval: "10m", maximumInterval: "10m" } });
    return items;
  });
  await using runtime = await open(cart);
  await saving(runtime);
  await add(runtime, "b");
  expect(await newest(runtime)).toMatchObject({ status: "completed", needsLook: null });
});

test("a signal whose handler still waits when the run ends needs attention", async () => {
  const cart = defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
    ctx.onSignal("add", (own) => own.condition(() => false));
    await ctx.sleep("1m");
  });
  await using runtime = await open(cart);
  await (await saving(runtime)).signal("add", "b");
  const { status, unhandledMessages } = await newest(runtime);
  expect(status).toBe("completed");
  expect(unhandledMessages[0]).toMatchObject({ index: 1, reason: "stoppedMidway" });
});

test("a fork of the last step does not pass on an item again", async () => {
  const { cart, saved } = cartOf(COLLECTORS.loop);
  await using runtime = await open(cart);
  await saving(runtime);
  await add(runtime, "b");
  await newest(runtime);
  await runtime.getRun("cart", { runNumber: 1 }).fork({ from: "step:save#0", workflowId: "copy" });
  await add(runtime, "c", { workflowId: "copy" });
  await newest(runtime);
  expect(saved().join("")).toMatch(/^[^b]*b[^b]*$/);
  expect(saved()).toContain("c");
});

test("a run of earlier rules keeps the item of its last step, and needs attention", async () => {
  using _ = vi.spyOn(OWN_COMMAND_LEVELS, "rulesAt").mockReturnValue(6);
  await using runtime = await open(cartOf(COLLECTORS.loop).cart);
  await saving(runtime);
  await add(runtime, "b");
  expect(await newest(runtime)).toMatchObject({ runNumber: 1, needsLook: "messages" });
});
