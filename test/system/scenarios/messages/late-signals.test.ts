/**
 * Goal: a signal with start that arrives after the function has returned takes effect once, in that
 * run or in the next. Method: an entity that ends when idle gets signals around its deadline, and
 * while its last handler or its clean-up holds the run open.
 */
import { defineWorkflow } from "raftwork";
import { TestCluster, TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { range } from "../../../support/suite.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

function addTo(runtime, item, { input = null, ...options } = {}) {
  const signal = { name: "add", payload: item, signalId: item };
  return runtime.startWorkflow("cart", input, { workflowId: "cart", signal, ...options });
}

const warningsIn = (lines) => lines.filter(({ level }) => level === "warn").map((l) => l.message);

/**
 * A cart whose handler for `audit` holds the run open after the return. `book` is called in a step,
 * with the item and the input.
 */
function cartOf(book, audit = (own) => own.sleep("10m")) {
  return defineWorkflow({ name: "cart", version: 1 }, async (ctx, input) => {
    ctx.onSignal("audit", audit);
    for (;;) {
      const item = await ctx.waitForSignal("add", { timeout: "1m" });
      if (item === undefined) return;
      await ctx.step("book", () => void book(item, input));
    }
  });
}

/** Like `cartOf`, with a handler that only lists the items. */
function listingCartOf(book, audit, { exclusive = false } = {}) {
  return defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
    const items = [];
    ctx.onSignal("audit", { exclusive, handle: audit });
    ctx.onSignal("add", { exclusive, handle: (_, item) => void items.push(item) });
    while (await ctx.condition(() => items.length > 0, { timeout: "1m" })) {
      const item = items.shift();
      await ctx.step("book", () => void book(item));
    }
  });
}

/**
 * Starts a cart with the item "a", and returns its run once the function has returned and only
 * `audit` is in progress.
 */
async function returnedCart(runtime) {
  const run = await addTo(runtime, "a");
  await run.signal("audit");
  await runtime.sleep("2m");
  return run;
}

const slowStep = (own) =>
  own.step("audit", ({ attempt }) => attempt > 1 || Promise.reject(new Error("busy")), {
    retry: { initialInterval: "10m", maximumInterval: "10m" },
  });

test.each([
  ["a wait", cartOf],
  ["a handler", (book) => listingCartOf(book, () => {})],
])("a cart with %s books an item at whichever moment it meets the deadline", async (_, define) => {
  const [booked, sent, lines]: [string[], string[], LogLine[]] = [[], [], []];
  const workflows = [define((item) => booked.push(item))];
  await using cluster = await TestCluster.open({ workflows, logger: recordingLogger(lines) });
  await Promise.all(
    range(40).map(async (at) => {
      const workflowId = `cart ${at}`;
      sent.push(`${at} a`, `${at} b`);
      await addTo(cluster, `${at} a`, { workflowId });
      await cluster.sleep(59_990 + at);
      await addTo(cluster, `${at} b`, { workflowId });
    }),
  );
  await cluster.sleep("2m");
  expect(booked.toSorted()).toEqual(sent.toSorted());
  expect(await cluster.countNeedsLook()).toMatchObject({ all: 0 });
  expect(warningsIn(lines)).toEqual([]);
});

describeModes(MODES, (mode, test) => {
  test("signals that arrive during the last handler start one next run, in order, and keep their ids", async () => {
    const booked = [];
    await using runtime = await openIn(mode, [cartOf((...call) => booked.push(call.join(" ")))]);
    const run = await returnedCart(runtime);
    for (const item of "bc") await addTo(runtime, item, { input: "new" });
    await run.waitForCompletion();
    for (const item of "bc") expect((await addTo(runtime, item)).started).toBe(false);
    await runtime.getRun("cart").waitForCompletion();
    expect(booked).toEqual(["a ", "b new", "c new"]);
    expect((await runtime.getRun("cart").describe()).runNumber).toBe(2);
    const first = await runtime.getRun("cart", { runNumber: 1 }).describe();
    expect(first).toMatchObject({ status: "completed", needsLook: null, unconsumedSignals: [] });
  });
});

async function open(workflow, ...others) {
  const lines = [];
  const workflows = [workflow, ...others];
  const runtime = await TestRuntime.open({ workflows, logger: recordingLogger(lines) });
  const newest = async () => runtime.sleep("1h").then(() => runtime.getRun("cart").describe());
  return Object.assign(runtime, { newest, warnings: () => warningsIn(lines) });
}

test.each([
  ["sleeps", (own) => own.sleep("10m")],
  ["runs a step", slowStep],
])(
  "an item that is only listed while the last exclusive handler %s is booked",
  async (_, audit) => {
    const booked = [];
    await using runtime = await open(
      listingCartOf((item) => booked.push(item), audit, { exclusive: true }),
    );
    await returnedCart(runtime);
    await addTo(runtime, "b");
    await runtime.restart();
    expect(await runtime.newest()).toMatchObject({ runNumber: 2, status: "completed" });
    expect(booked).toEqual(["a", "b"]);
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
    expect(runtime.warnings().filter((line) => line.includes("signal"))).toEqual([]);
  },
);

test.each([
  ["a handler's wait", (own) => own.waitForSignal("add", { timeout: "10m" })],
  ["a sleeping handler", (own, skips) => own.sleep("10m").then(() => skips.pop())],
])(
  "a late signal that keeps %s from shipping does not stop the next order",
  async (how, isStopped) => {
    await using runtime = await open(
      defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
        const skips = [];
        if (how.includes("sleeping")) ctx.onSignal("add", (_, skip) => void skips.push(skip));
        ctx.onSignal("order", async (own) => {
          if (!(await isStopped(own, skips))) await own.step("ship", () => {});
        });
        await ctx.sleep("1m");
      }),
    );
    const order = () =>
      runtime.startWorkflow("cart", null, { workflowId: "cart", signal: { name: "order" } });
    await order();
    await runtime.sleep("2m");
    await addTo(runtime, "skip");
    await runtime.sleep("510s");
    await order();
    await runtime.newest();
    expect(runtime.executions("ship")).toBe(1);
  },
);

test("a plain signal follows the signal with start before it into the next run", async () => {
  const cart = defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
    ctx.onSignal("audit", (own) => own.sleep("10m"));
    const item = await ctx.waitForSignal("add");
    return (await ctx.waitForSignal("remove", { timeout: "1m" })) === item ? [] : [item];
  });
  await using runtime = await open(cart);
  await returnedCart(runtime);
  await (await addTo(runtime, "b")).signal("remove", "b");
  expect(await runtime.newest()).toMatchObject({ runNumber: 2 });
  expect(await runtime.getRun("cart").waitForCompletion()).toEqual([]);
  expect(runtime.warnings()).toEqual([]);
});

test("an item that a step of the last handler may have read is not booked again, and needs attention", async () => {
  await using runtime = await open(listingCartOf(() => {}, slowStep));
  await returnedCart(runtime);
  await addTo(runtime, "b");
  expect(await runtime.newest()).toMatchObject({
    runNumber: 1,
    needsLook: "messages",
    unhandledMessages: [{ name: "add", reason: "duringLastStep", mayBeHandled: true }],
  });
});

test.each([
  ["runs a step", (own, item, items) => own.step("book", () => void items.push(item)), ["a", "b"]],
  ["changes the result", (_, item, items) => void items.push(item), null],
])("a late handler that %s does not get its signal again", async (_, handle, outside) => {
  const booked = [];
  await using runtime = await open(
    defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
      const items = outside ? booked : [];
      ctx.onSignal("audit", (own) => own.sleep("10m"));
      ctx.onSignal("add", (own, item) => handle(own, item, items));
      await ctx.sleep("1m");
      return outside ? null : items;
    }),
  );
  const run = await returnedCart(runtime);
  await addTo(runtime, "b");
  expect(await runtime.newest()).toMatchObject({ runNumber: 1, needsLook: null });
  expect((await run.waitForCompletion()) ?? booked).toEqual(["a", "b"]);
  expect(runtime.warnings()).toEqual([]);
});

test.each([
  ["a plain signal", (_, run) => run.signal("add", "b")],
  ['`ifClosed: "fail"`', (runtime) => addTo(runtime, "b", { ifClosed: "fail" })],
  ['"startNewIfFailed"', (runtime) => addTo(runtime, "b", { ifClosed: "startNewIfFailed" })],
])("%s after the return starts no run", async (_, send) => {
  await using runtime = await open(cartOf(() => {}));
  await send(runtime, await returnedCart(runtime));
  expect(await runtime.newest()).toMatchObject({
    runNumber: 1,
    unconsumedSignals: [{ name: "add" }],
  });
});

test("a second event that arrives before the return does not ship an order again", async () => {
  await using runtime = await open(
    defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
      await ctx.waitForSignal("add");
      await ctx.sleep("1m");
      await ctx.step("ship", () => {});
    }),
  );
  for (const event of "ab") await addTo(runtime, event);
  expect(await runtime.newest()).toMatchObject({ runNumber: 1, needsLook: "messages" });
  expect(runtime.executions("ship")).toBe(1);
});

test("a signal moves on only once, and needs attention if the next run leaves it too", async () => {
  await using runtime = await open(
    defineWorkflow({ name: "cart", version: 1 }, async (ctx) => {
      ctx.onSignal("audit", (own) => own.sleep("10m"));
      if (ctx.runNumber === 1) await ctx.waitForSignal("add").then(() => ctx.sleep("1m"));
    }),
  );
  await returnedCart(runtime);
  for (const item of "bc") await addTo(runtime, item);
  const next = await runtime.newest();
  expect(next).toMatchObject({ runNumber: 2, needsLook: "messages" });
  expect(next.unhandledMessages).toHaveLength(2);
});

test.each(["cancel", "terminate"])(
  "a late signal starts no run after %s, and its repeat does",
  async (end) => {
    const booked = [];
    await using runtime = await open(cartOf((item) => booked.push(item)));
    const run = await returnedCart(runtime);
    await addTo(runtime, "b");
    await run[end]();
    expect(await runtime.newest()).toMatchObject({ runNumber: 1 });
    await addTo(runtime, "b");
    await runtime.newest();
    expect(booked).toEqual(["a", "b"]);
  },
);

test("the next run has the options of the late start, also if a workflow has made it", async () => {
  const booked = [];
  const cart = cartOf((item) => booked.push(item));
  const sender = defineWorkflow({ name: "sender", version: 1 }, async (ctx) => {
    const signal = { name: "add", payload: "b" };
    await ctx.startWorkflow(cart, null, { workflowId: "cart", signal, memo: { by: "us" } });
  });
  await using runtime = await open(cart, sender);
  await returnedCart(runtime);
  await runtime.runWorkflow(sender);
  expect(await runtime.newest()).toMatchObject({ runNumber: 2, memo: { by: "us" } });
  expect(booked).toEqual(["a", "b"]);
});

test("a fork of the completed run does not book what the next run has booked", async () => {
  const booked = [];
  await using runtime = await open(cartOf((item) => booked.push(item)));
  await returnedCart(runtime);
  await addTo(runtime, "b");
  await runtime.newest();
  await runtime.getRun("cart", { runNumber: 1 }).fork({ from: "signal:add#1", workflowId: "copy" });
  await runtime.newest();
  expect(booked).toEqual(["a", "b"]);
  expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
});
