/**
 * Goal: a run that ends without acting on a signal says so, and a healthy one raises no alarm.
 * Method: one node, on virtual time.
 */
import { defineWorkflow } from "raftwork";
import { TestCluster, TestRuntime } from "raftwork/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { Proposals } from "../../../../src/engine/leader/tasks/proposals.ts";
import { checkCommand } from "../../../../src/model/commands/command.ts";
import { recordingLogger } from "../../../support/recording-logger.ts";
import { range } from "../../../support/suite.ts";

async function open(body) {
  const lines = [];
  const workflows = [defineWorkflow({ name: "site", version: 1 }, body)];
  const runtime = await TestRuntime.open({
    workflows,
    logger: recordingLogger(lines),
    stepGrace: 1,
  });
  onTestFinished(() => runtime.close());
  const send = (id, options = {}) => {
    const signal = { name: "page", payload: id, signalId: `${id}` };
    return runtime.startWorkflow("site", null, { workflowId: "docs", signal, ...options });
  };
  const start = () => runtime.startWorkflow("site", null, { workflowId: "docs" });
  const ended = async (run) => {
    await runtime.sleep("1h");
    return run.describe();
  };
  const warnings = () => lines.filter(({ level }) => level === "warn").map((line) => line.message);
  return { runtime, send, start, ended, warnings };
}

async function drainsList(ctx) {
  const pages = [];
  ctx.onSignal("page", (_, page) => void pages.push(page));
  while (pages.length > 0) await ctx.step("index", () => pages.shift());
}

async function afterStep(ctx) {
  await ctx.step("load", () => {});
  return drainsList(ctx);
}

async function takesOne(ctx) {
  await ctx.waitForSignal("page");
  await ctx.sleep("1m");
}

test.each([
  ["finds its list empty", drainsList],
  ["finds its list empty after a step", afterStep],
  ["never asks for it", async (ctx) => ctx.sleep("1m")],
])("a signal with start needs attention if the function %s", async (_, body) => {
  const { runtime, send, ended } = await open(body);
  const run = await send("a", { ifClosed: "fail" });
  expect(await ended(run)).toMatchObject({
    status: "completed",
    needsLook: "messages",
    unhandledMessages: [{ name: "page", index: 1, needsNewId: true }],
  });
  await runtime.restart();
  expect((await send("a")).started).toBe(false);
  expect(await runtime.countNeedsLook()).toMatchObject({ all: 1, messages: 1 });
  await run.dismiss();
  expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
});

test.each([
  ["runs a step", async (ctx) => ctx.onSignal("page", (own) => own.step("index", () => {}))],
  [
    "adds to the result",
    async (ctx) => {
      const pages = [];
      ctx.onSignal("page", (_, page) => void pages.push(page));
      return pages;
    },
  ],
  [
    "ends a condition",
    async (ctx) => {
      let isDone = false;
      await ctx.step("load", () => {});
      ctx.onSignal("page", () => void (isDone = true));
      await ctx.condition(() => isDone);
    },
  ],
])("a signal with start needs no attention if its handler %s", async (_, body) => {
  const { send, ended, warnings } = await open(body);
  expect(await ended(await send("a"))).toMatchObject({ status: "completed", needsLook: null });
  expect(warnings()).toEqual([]);
});

test("a completed run lists all signals with start that it has left, and no plain one", async () => {
  const { send, ended } = await open(takesOne);
  const run = await send(0);
  await Promise.all(range(120).map(() => run.signal("page")));
  await Promise.all(range(130).map((id) => send(id)));
  expect((await ended(run)).unhandledMessages).toHaveLength(130);
});

test("a second event for work that must happen once needs no attention", async () => {
  const { send, ended } = await open(takesOne);
  await send("payment-succeeded", { ifClosed: "fail" });
  const run = await send("charge-succeeded", { ifClosed: "fail" });
  expect(await ended(run)).toMatchObject({ status: "completed", needsLook: null });
});

test("a signal with start needs attention if the last of several runs leaves it", async () => {
  const { runtime, send, ended } = await open(async (ctx, isLast) => {
    await ctx.sleep("1m");
    if (!isLast) await ctx.continueAsNew(true);
  });
  await send("a");
  expect(await ended(runtime.getRun("docs"))).toMatchObject({
    runNumber: 2,
    needsLook: "messages",
  });
});

test("a signal is delivered again if its run is cancelled after an assignment", async () => {
  const { runtime, send, start, ended } = await open(async (ctx) => {
    const status = await ctx.replicatedVar("status", "open");
    await ctx.waitForSignal("page");
    await status.set("received");
    await ctx.step("index", () => {});
  });
  const run = await start();
  await runtime.sleep("1s");
  await send("a");
  await run.cancel();
  await ended(run);
  expect(runtime.executions("index")).toBe(0);
  await ended(await send("a"));
  expect(runtime.executions("index")).toBe(1);
});

test("cancelled counters need no attention", async () => {
  const { send, ended, warnings } = await open(async (ctx) => {
    const count = await ctx.replicatedVar("count", 0);
    ctx.onSignal("page", () => count.set(count.value + 1));
    await ctx
      .waitForSignal("close")
      .finally(() =>
        ctx.scope("end", (end) => end.step("save", () => count.value), { shield: true }),
      );
  });
  for (const id of [1, 2]) {
    const run = await send(id);
    await ended(run);
    await Promise.all([send(-id), run.cancel()]);
    expect(await ended(run)).toMatchObject({ status: "cancelled", needsLook: null });
  }
  expect(warnings()).toEqual([]);
});

test("a signal that an update has handed out keeps its id when the run fails", async () => {
  const { send, start, ended } = await open(async (ctx) => {
    const pages = [];
    ctx.onSignal("page", (_, page) => void pages.push(page));
    ctx.onUpdate("take", { handle: () => pages.shift() });
    ctx.onSignal("break", () => Promise.reject(new Error("a bug")));
    await ctx.waitForSignal("close");
  });
  const run = await start();
  await send("a");
  expect(await run.update("take")).toBe("a");
  await send("b");
  await run.signal("break");
  const { unhandledMessages } = await ended(run);
  expect(unhandledMessages.map(({ needsNewId }) => needsNewId)).toEqual([true, false]);
});

test.each(["cancel", "terminate"])(
  "a signal behind a mutex is delivered again or listed after %s",
  async (end) => {
    const { runtime, send, start, ended } = await open(async (ctx) => {
      let last = Promise.resolve();
      const index = (own) => own.step("index", () => new Promise(() => {}));
      ctx.onSignal("page", (own) => (last = last.catch(() => {}).then(() => index(own))));
      await ctx.waitForSignal("close");
    });
    const run = await start();
    for (const id of "ab") await send(id);
    await runtime.sleep("1s");
    await run[end]();
    const { unhandledMessages } = await ended(run);
    expect((await send("a")).started).toBe(false);
    expect(unhandledMessages.length + Number((await send("b")).started)).toBe(1);
  },
);

test("a signal whose step has run keeps its id when a fork is terminated before its replay", async () => {
  const { runtime, send, start, ended } = await open(async (ctx) => {
    await ctx.waitForSignal("page");
    await ctx.step("index", () => new Promise(() => {}));
  });
  const run = await start();
  await send("a");
  await runtime.sleep("1s");
  await run.terminate();
  await (await run.fork()).terminate();
  await ended(run);
  expect((await send("a")).started).toBe(false);
});

test("the guide's handler for signals that need work handles 100 slow ones, and its run ends", async () => {
  const indexed = [];
  const { runtime, send, warnings } = await open(async (ctx) => {
    let busy = false;
    ctx.onSignal("page", {
      exclusive: true,
      handle: async (own, page) => {
        busy = true;
        await own.sleep("3s");
        await own.step("index", () => void indexed.push(page));
        busy = false;
      },
    });
    while (await ctx.condition(() => busy, { timeout: "1s" })) {
      await ctx.condition(() => !busy || ctx.history.continueAsNewSuggested);
      if (ctx.history.continueAsNewSuggested) await ctx.continueAsNew();
    }
  });
  for (const page of range(100)) {
    await send(page);
    await runtime.sleep(page % 25 === 0 ? "2m" : "500ms");
  }
  expect(indexed).toEqual(range(100));
  expect(await runtime.countRuns({ status: "completed" })).toBe(4);
  expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  expect(warnings()).toEqual([]);
});

const indexLater = (own) => own.sleep("1m").then(() => own.step("index", () => {}));

async function inHandlers(ctx) {
  ctx.onSignal("page", indexLater);
  await ctx.waitForSignal("close");
}

async function besidePolling(ctx) {
  const forever = async (once) => {
    for (;;) await once();
  };
  await Promise.all([
    forever(() => ctx.waitForSignal("page").then(() => indexLater(ctx))),
    forever(() => ctx.step("poll", () => {}).then(() => ctx.sleep("7s"))),
  ]);
}

function withCleanUp(duration) {
  return async (ctx) =>
    inHandlers(ctx).finally(() => ctx.scope("end", (end) => end.sleep(duration), { shield: true }));
}

test.each([
  ["another handler's step", inHandlers],
  ["a polling step", besidePolling],
])("a signal that is cancelled in its sleep is listed if %s may have used it", async (_, body) => {
  const { runtime, send, ended } = await open(body);
  const run = await send("a");
  await runtime.sleep("30s");
  await send("b");
  await runtime.sleep("45s");
  await run.cancel();
  expect((await ended(run)).unhandledMessages).toMatchObject([{ mayBeHandled: true }]);
});

test("the signal of a start is listed if its handler is cancelled in a sleep", async () => {
  const { runtime, send, ended } = await open(inHandlers);
  const run = await send("a");
  await runtime.sleep("1s");
  await run.cancel();
  expect((await ended(run)).unhandledMessages).toMatchObject([{ index: 1, needsNewId: true }]);
});

test("an order that is cancelled between its approval and its shipment needs no attention", async () => {
  const { runtime, send, start, ended } = await open(async (ctx) => {
    ctx.onSignal("snooze", (own) => own.sleep("1d"));
    await ctx.saga("order", async (saga) => {
      await saga.step("reserve", () => {}, { compensate() {} });
      await saga.waitForSignal("page");
      await indexLater(saga);
    });
  });
  const run = await start();
  await Promise.all([send("a"), run.signal("snooze")]);
  await runtime.sleep("1s");
  await run.cancel();
  expect(await ended(run)).toMatchObject({ status: "cancelled", needsLook: null });
});

test("a repeat between the cancel and the end reaches the next run, unless its signal is handled", async () => {
  const { runtime, send, ended } = await open(withCleanUp("3s"));
  const run = await send("a");
  await ended(run);
  await send("b");
  await run.cancel();
  const repeats = await Promise.all([send("a"), send("b")]);
  expect(repeats.map(({ runNumber }) => runNumber)).toEqual([1, 2]);
  expect((await ended(run)).needsLook).toBeNull();
  expect(runtime.executions("index")).toBe(2);
});

test("a cancelled run lists the signals with start that it accepts during a long clean-up", async () => {
  const { send, start, ended } = await open(withCleanUp("30m"));
  const run = await start();
  await send("before");
  await run.cancel();
  for (const id of "abc") await send(id);
  await run.signal("page");
  const { needsLook, unhandledMessages } = await ended(run);
  expect([needsLook, unhandledMessages.length]).toEqual(["messages", 3]);
});

test("a repeat reaches the next run at whichever moment it meets the end", async () => {
  const booked = [];
  const account = defineWorkflow({ name: "account", version: 1 }, async (ctx) => {
    await ctx.waitForSignal("pay");
    await ctx.sleep("2s");
    await ctx.step("book", () => void booked.push(ctx.workflowId));
  });
  await using cluster = await TestCluster.open({ workflows: [account] });
  const signal = { name: "pay", signalId: "1" };
  using proposals = vi.spyOn(Proposals.prototype, "propose");
  for (const [round, delayMs] of [0, 0, 0, 0, 0, 1, 2, 3].entries()) {
    for (const end of ["cancel", "terminate"]) {
      const workflowId = `${end} ${round}`;
      const pay = () => cluster.startWorkflow(account, null, { workflowId, signal });
      const run = await cluster.startWorkflow(account, null, { workflowId });
      await pay();
      const ended = run[end]();
      if (end === "cancel") await ended;
      await Promise.all([ended, cluster.sleep(delayMs).then(pay)]);
      // A repeat that overtakes the termination on the network is an ordinary duplicate.
      const types = proposals.mock.calls.map(([command]) => checkCommand(command).type);
      if (types.lastIndexOf("RunStart") < types.lastIndexOf("Terminate")) await pay();
      await cluster.sleep("3s");
      expect(booked.splice(0)).toEqual([workflowId]);
    }
  }
});

test.each([
  ["a cancel ends its handler", (ctx) => ctx.onSignal("page", indexLater), true, 2],
  ["its loop is left behind", (ctx) => void besidePolling(ctx), false, 1],
  ["its handler finishes", (ctx) => ctx.onSignal("page", indexLater), false, 0],
  ["its handler only counts", (ctx) => ctx.onSignal("page", () => {}), true, 0],
])(
  "a run that continues as new books or lists a signal if %s",
  async (_, receive, cancels, listed) => {
    const { runtime, send, ended } = await open(async (ctx) => {
      receive(ctx);
      await ctx.waitForSignal("renew");
      await ctx.continueAsNew();
    });
    const run = await send("a");
    await runtime.sleep("2m");
    await send("b");
    await run.signal("renew");
    await send("c");
    if (cancels) await run.cancel();
    const first = runtime.getRun("docs", { runNumber: 1 });
    expect((await ended(first)).unhandledMessages).toHaveLength(listed);
    const all = Math.sign(listed);
    await runtime.restart();
    expect(await runtime.countNeedsLook()).toMatchObject({ all });
    if (all > 0) await first.dismiss();
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  },
);

test.each(["cancel", "continue"])(
  "a loop that skips some signals and races an idle timer needs no attention (%s)",
  async (end) => {
    const { runtime, send } = await open(async (ctx) => {
      for (;;) {
        const page = await Promise.race([ctx.waitForSignal("page"), ctx.sleep("1d")]);
        if (page === "continue") await ctx.continueAsNew();
        if (page % 2 === 1) await ctx.step("index", () => {});
      }
    });
    await Promise.all(range(6).map((page) => send(page)));
    for (const page of [7, 8]) await send(page).then(() => runtime.sleep("1s"));
    await (end === "cancel" ? runtime.getRun("docs").cancel() : send(end));
    await runtime.sleep("1m");
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  },
);

/**
 * Each returns a function that resolves after the next signal. `note` is called for that signal.
 */
const NEXT = {
  "a wait": (ctx, note) => () => ctx.waitForSignal("page").then(() => void note(ctx)),
  "a handler": (ctx, note, count = 0) => {
    ctx.onSignal("page", (own) => void ((count += 1) && note(own)));
    return (seen = count) => ctx.condition(() => count > seen);
  },
};

test.each(Object.keys(NEXT))(
  "a repeat does not revive a cart that was cancelled in its idle timer (%s)",
  async (by) => {
    const { send, ended } = await open(async (ctx) => {
      const next = NEXT[by](ctx, () => {});
      for (;;) await Promise.race([next(), ctx.sleep("1d")]);
    });
    const run = await send("a");
    for (const id of "bc") await ended(await send(id));
    await run.cancel();
    expect((await ended(run)).needsLook).toBeNull();
    for (const id of "abc") expect((await send(id)).started).toBe(false);
  },
);

test.each(Object.keys(NEXT))(
  "a write that is not awaited before a continuation needs no attention (%s)",
  async (by) => {
    const { runtime, send, ended } = await open(async (ctx) => {
      await NEXT[by](ctx, (own) => own.setAttributes({ last: ctx.runNumber }))();
      await ctx.continueAsNew();
    });
    for (const id of "abc") await ended(await send(id));
    await Promise.all(range(5).map((id) => send(id)));
    await runtime.sleep("1m");
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  },
);
