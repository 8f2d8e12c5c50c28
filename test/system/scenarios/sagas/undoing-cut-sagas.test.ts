/**
 * Goal: cancelling the fork of a saga that was cut off leaves no charge standing in silence, and
 * charges no order that had not begun. Method: one node on virtual time. A charge takes effect and
 * never answers; then each way to cut, and each moment of the fork's cancel.
 */
import { defineGraph, defineQueue, defineWorkflow, WorkflowRuntime } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { recordingLogger } from "../../../support/recording-logger.ts";
import { openIn } from "../support/modes.ts";

const orders = defineQueue({ name: "orders", concurrency: 10 });
const bank = defineQueue({ name: "bank", rate: { limit: 1, per: "10s" } });

/** `repeat` is what a charge does when its idempotency key is used again. */
async function open({ isFirst, queue, repeat }) {
  const charged = new Set();
  const calls = [];
  const charge = (step) => {
    calls.push(step.workflowId);
    if (charged.has(step.idempotencyKey)) return repeat?.(step) ?? step.idempotencyKey;
    charged.add(step.idempotencyKey);
    return new Promise(() => {});
  };
  const order = defineWorkflow({ name: "order", version: 1, queue: orders }, async (ctx) => {
    await ctx.step("check", () => {});
    await ctx.saga("order", async (saga) => {
      if (!isFirst) await saga.step("reserve", () => {}, { compensate() {} });
      await saga.step("charge", charge, { queue, compensate: (key) => void charged.delete(key) });
      await saga.sleep("1d");
    });
  });
  const runtime = await TestRuntime.open({ workflows: [order], stepGrace: 0 });
  onTestFinished(() => runtime.close());
  const start = async (workflowId) => {
    const run = await runtime.startWorkflow(order, undefined, { workflowId });
    await runtime.sleep("1s");
    return run;
  };
  return { runtime, charged, calls, start };
}

describe.each([true, false])("a charge in flight at the cut (first step: %s)", (isFirst) => {
  test.each([
    ["at once", {}],
    ["while the step waits in its queue", { queue: bank, waits: true }],
    [
      "while the step waits in its queue, after a crash",
      { queue: bank, waits: true, crashes: true },
    ],
    ["while it waits in its own queue", { queued: true, waits: true }],
    ["by the cancel that its source had got", { isCancelled: true }],
    ["after an earlier fork was cut too", { queue: bank, forksTwice: true, waits: true }],
  ])("is refunded if the fork is cancelled %s", async (_, how) => {
    const { runtime, charged, start } = await open({ isFirst, queue: how.queue });
    let run = await start("a");
    if (how.isCancelled) await run.cancel();
    await run.terminate();
    if (how.forksTwice) await (run = await run.fork()).terminate();
    if (how.queued) await runtime.getQueue("orders").pause();
    const fork = await run.fork({ queued: how.queued });
    if (how.waits) await runtime.sleep("1s");
    if (how.crashes) await runtime.restart();
    if (!how.isCancelled) await fork.cancel();
    await runtime.sleep("10m");
    expect([...charged]).toEqual([]);
    expect(await fork.describe()).toMatchObject({ status: "cancelled" });
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  });

  test("is refunded by a fork that starts cancelled", async () => {
    const { runtime, charged, start } = await open({ isFirst });
    const run = await start("a");
    await run.terminate();
    await run.fork({ cancelled: true });
    await runtime.sleep("10m");
    expect([...charged]).toEqual([]);
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  });

  test("is listed if the cancel aborts its repeat", async () => {
    const repeat = ({ signal }) =>
      new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    const { runtime, start } = await open({ isFirst, repeat });
    const run = await start("a");
    await run.terminate();
    const fork = await run.fork();
    await runtime.sleep("1s");
    await fork.cancel();
    await runtime.sleep("10m");
    expect((await fork.describe()).leftParked).toEqual(["order#0/step:charge#0"]);
  });
});

test("an order that only waited at the cut is not charged when its fork is cancelled", async () => {
  const { runtime, calls, start } = await open({ isFirst: true, queue: bank });
  await start("a");
  const run = await start("b");
  await run.terminate();
  await (await run.fork()).cancel();
  await runtime.sleep("10m");
  expect(calls).toEqual(["a"]);
  expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
});

describe.each(["the leader", "a worker"])("a charge in flight at the cut runs on %s", (where) => {
  const three = { client: "leader", restart: "all", replay: "onEviction", seed: 1, kills: false };
  const mode = { replay: "onEviction", cluster: where === "a worker" ? three : null };
  test.each([1, 2, 3])("and has all its %d attempts in the fork", async (maximumAttempts) => {
    const attempts = [];
    let isForked = false;
    const charge = ({ attempt }) => {
      if (!isForked) return new Promise(() => {});
      attempts.push(attempt);
      throw Object.assign(new Error("busy"), { status: 503 });
    };
    const runOn = where === "a worker" ? "others" : "leader";
    const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
      ctx.saga("order", (saga) =>
        saga.step("charge", charge, { compensate() {}, retry: { maximumAttempts }, runOn }),
      ),
    );
    await using runtime = await openIn(mode, [order], { stepGrace: 0 });
    const run = await runtime.startWorkflow(order);
    await runtime.sleep("1s");
    await run.terminate();
    isForked = true;
    const fork = await run.fork();
    await expect(fork.waitForCompletion()).rejects.toThrow("busy");
    expect(attempts).toEqual([2, 3, 4].slice(0, maximumAttempts));
    expect((await fork.describe()).leftParked).toEqual(["order#0/step:charge#0"]);
  });
});

describe("a charge that has only waited at the cut", () => {
  const WAITS = {
    "a step queue": { queue: defineQueue({ name: "till", concurrency: 1 }) },
    "a rate": { queue: defineQueue({ name: "slow", rate: { limit: 1, per: "1h" } }) },
    "a worker": { runOn: { label: "bank" } },
    "the end of a pause": {},
  };

  /**
   * Starts an order whose charge waits for the run "holder", and cuts it off. A charge that starts
   * never answers the first time.
   */
  async function cut({ wait = "a step queue", end = "a termination", isGraph, crashes } = {}) {
    const log = [];
    const options = WAITS[wait];
    const reserve = { execute() {}, compensate: () => void log.push("release") };
    const execute = () => (log.push("charge") === 1 ? new Promise(() => {}) : {});
    const compensate = () => void log.push("refund");
    const named = { name: "order", version: 1, queue: orders };
    const nodes = {
      reserve: { ...reserve, execute: (ctx) => ({ nextNodes: [ctx.next("charge")] }) },
      charge: { execute, compensate, ...options },
    };
    const order = isGraph
      ? defineGraph({ ...named, start: "reserve", nodes })
      : defineWorkflow(named, async (ctx) =>
          ctx.saga("order", async (saga) => {
            await saga.step("reserve", () => runtime.sleep("2s"), {
              compensate: reserve.compensate,
            });
            await saga.step("charge", execute, { compensate, ...options });
          }),
        );
    const holder = defineWorkflow({ name: "holder", version: 1 }, async (ctx) =>
      ctx.step("hold", () => new Promise(() => {}), options),
    );
    const runtime = await TestRuntime.open({ workflows: [order, holder], stepGrace: 0 });
    onTestFinished(() => runtime.close());
    await runtime.startWorkflow(holder, null, { workflowId: "holder" });
    const runTimeout = end === "a timeout" ? "1m" : undefined;
    const run = await runtime.startWorkflow(order, { initialState: {} }, { runTimeout });
    await runtime.sleep("1s");
    if (wait === "the end of a pause") await run.pause();
    await runtime.sleep("5s");
    if (crashes) await runtime.restart();
    await runtime.sleep("1m");
    if (end === "a termination") await run.terminate();
    const free = () => runtime.getRun("holder").terminate();
    const undo = async (last) => {
      const fork = await last.fork({ cancelled: true });
      if (crashes) await runtime.restart();
      await runtime.sleep("2h");
      expect(await fork.describe()).toMatchObject({ status: "cancelled", needsLook: null });
      return log;
    };
    return { runtime, run, log, free, undo };
  }

  test.each([
    ...Object.keys(WAITS).map((wait) => ({ wait })),
    { wait: "a step queue", end: "a timeout" },
    { wait: "a rate", crashes: true },
    { wait: "a step queue", isGraph: true },
  ])("is not made by a fork that starts cancelled: %j", async (how) => {
    const { run, free, undo } = await cut(how);
    await free();
    expect(await undo(run)).toEqual(["release"]);
  });

  test("is not made by a fork that is cancelled while it still waits", async () => {
    const { runtime, run, log, free } = await cut();
    const fork = await run.fork();
    await runtime.sleep("1s");
    await fork.cancel();
    await free();
    await runtime.sleep("1h");
    expect(log).toEqual(["release"]);
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  });

  test.each([true, false])("is not made by the fork of a fork (queued: %s)", async (queued) => {
    const { runtime, run, free, undo } = await cut();
    await runtime.getQueue("orders").pause();
    const fork = await run.fork({ queued });
    await runtime.sleep("1s");
    await fork.terminate();
    await free();
    expect(await undo(fork)).toEqual(["release"]);
  });

  test.each([true, false])("is refunded if a fork has started it (at once: %s)", async (isFree) => {
    const { runtime, run, free, undo } = await cut();
    if (isFree) await free();
    const fork = await run.fork();
    await runtime.sleep("1s");
    if (!isFree) await free();
    await runtime.sleep("1s");
    await fork.terminate();
    expect(await undo(fork)).toEqual(["charge", "charge", "refund", "release"]);
  });

  test("is refunded if a fork has started it just before a crash and a cancel", async () => {
    const { runtime, run, log, free } = await cut();
    await free();
    const fork = await run.fork();
    await runtime.sleep("1s");
    await runtime.getQueue("till").pause();
    await runtime.restart();
    await fork.cancel();
    await runtime.getQueue("till").resume();
    await runtime.sleep("1h");
    expect(log).toEqual(["charge", "charge", "refund", "release"]);
  });
});

describe.each([
  ["a saga's first call", 1, false],
  ["the retry of a saga's first call", 2, false],
  ["a graph's first node", 1, true],
])("%s is in flight at the cut", (_, attempt, isGraph) => {
  async function cut() {
    const log = [];
    let attempts = 0;
    const execute = () => {
      if ((attempts += 1) < attempt) throw new Error("busy");
      return log.push("charge") === 1 ? new Promise(() => {}) : {};
    };
    const compensate = () => void log.push("refund");
    const named = { name: "order", version: 1, queue: orders };
    const order = isGraph
      ? defineGraph({ ...named, start: "charge", nodes: { charge: { execute, compensate } } })
      : defineWorkflow(named, async (ctx) =>
          ctx.saga("order", (saga) => saga.step("charge", execute, { compensate })),
        );
    const runtime = await TestRuntime.open({ workflows: [order], stepGrace: 0 });
    onTestFinished(() => runtime.close());
    const run = await runtime.startWorkflow(order, { initialState: {} });
    await runtime.sleep("1m");
    await run.terminate();
    await runtime.getQueue("orders").pause();
    return { runtime, run, log };
  }

  test("a fork that is cancelled in its queue refunds it or lists it", async () => {
    const { runtime, run, log } = await cut();
    await (await run.fork({ queued: true })).cancel();
    await runtime.sleep("10m");
    expect(await runtime.countNeedsLook()).toMatchObject({ all: log.includes("refund") ? 0 : 1 });
  });

  test("a fork that starts cancelled refunds it", async () => {
    const { runtime, run, log } = await cut();
    await run.fork({ cancelled: true });
    await runtime.sleep("10m");
    expect(log).toEqual(["charge", "charge", "refund"]);
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  });
});

test("a graph lists a shipment that was in flight at the cut when it is undone", async () => {
  const charge = { execute: (ctx) => ({ nextNodes: [ctx.next("ship")] }), compensate() {} };
  const nodes = { charge, ship: () => new Promise(() => {}) };
  const graph = defineGraph({ name: "order", version: 1, start: "charge", nodes });
  await using runtime = await TestRuntime.open({ workflows: [graph], stepGrace: 0 });
  const run = await runtime.startWorkflow(graph, { initialState: {} }, { runTimeout: "1m" });
  await runtime.sleep("2m");
  const fork = await run.fork({ cancelled: true });
  await runtime.sleep("2m");
  expect((await fork.describe()).leftParked).toEqual([expect.stringContaining("ship")]);
});

test("a cancelled fork is refused where it could repeat a clean-up, or hide a failure", async () => {
  const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
    await ctx.waitForSignal("fail");
    throw new Error("a bug");
  });
  await using runtime = await TestRuntime.open({ workflows: [order] });
  for (const end of ["signal", "cancel"]) {
    const run = await runtime.startWorkflow(order);
    await (end === "cancel" ? run.cancel() : run.signal("fail"));
    await runtime.sleep("1s");
    await expect(run.fork({ cancelled: true })).rejects.toMatchObject({ code: "ERR_FORK_REFUSED" });
  }
  const run = await runtime.startWorkflow(order);
  await run.terminate();
  const others = { from: 0, workflowId: "copy", input: 1, queued: true, keepSignals: false };
  for (const [name, value] of Object.entries(others))
    await expect(run.fork({ cancelled: true, [name]: value })).rejects.toThrow(`fork.${name}`);
});

test.each([true, false])(
  "a history that fills during the undo refunds each charge once (cancelled: %s)",
  async (cancelled) => {
    const [charges, refunds] = [new Set(), new Set()];
    const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
      ctx.saga("order", async (saga) => {
        const compensate = (_, step) => void refunds.add(step.idempotencyKey);
        for (let at = 0; at < 20; at += 1)
          await saga.step("charge", (step) => void charges.add(step.idempotencyKey), {
            compensate,
          });
        throw new Error("no carrier");
      }),
    );
    const options = { dataDir: temporaryDirectory(), workflows: [order], logLevel: "silent" };
    const small = await WorkflowRuntime.open({ ...options, historyEventsMax: 30 });
    await expect(small.runWorkflow(order, null, { workflowId: "a" })).rejects.toThrow("history");
    await small.close();
    await using runtime = await WorkflowRuntime.open(options);
    const fork = await runtime.getRun("a").fork({ cancelled });
    await expect(fork.waitForCompletion()).rejects.toThrow("no carrier");
    expect([charges.size, refunds.size]).toEqual([20, 20]);
    expect(await runtime.countNeedsLook()).toMatchObject({ saga: 0 });
  },
);

test.each([
  ["historyEventsMax", 30],
  ["historyBytesMax", 3000],
])("a cancelled fork of a full history is refused until %s is raised", async (option, limit) => {
  const log = [];
  const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
    ctx.saga("order", async (saga) => {
      const step = (name, options) =>
        saga.step(name, () => void log.push(name), {
          compensate: () => void log.push(`undo ${name}`),
          ...options,
        });
      await step("reserve");
      await step("charge");
      const poll = async () => {
        for (;;) await saga.sleep(1);
      };
      await Promise.all([step("ship", { runOn: { label: "store" } }), poll()]);
    }),
  );
  const options = { dataDir: temporaryDirectory(), workflows: [order], logLevel: "silent" };
  const small = await WorkflowRuntime.open({ ...options, [option]: limit });
  onTestFinished(() => small.close());
  await expect(small.runWorkflow(order, null, { workflowId: "a" })).rejects.toThrow("history");
  await expect(small.getRun("a").fork({ cancelled: true })).rejects.toMatchObject({
    code: "ERR_FORK_REFUSED",
    message: expect.stringMatching(`Raise .*${option}`),
  });
  await small.close();
  await using runtime = await WorkflowRuntime.open({
    ...options,
    [option]: 2 * limit,
    labels: ["store"],
  });
  const fork = await runtime.getRun("a").fork({ cancelled: true });
  await expect(fork.waitForCompletion()).rejects.toThrow("cancelled");
  expect(log).toEqual(["reserve", "charge", "undo charge", "undo reserve"]);
});

test("a run that has failed on the full history of another is forked at that call", async () => {
  const inbox = defineWorkflow({ name: "inbox", version: 1 }, async (ctx) => ctx.sleep("1d"));
  const sender = defineWorkflow({ name: "sender", version: 1 }, async (ctx) => {
    await ctx.getRun("inbox").signal("mail");
  });
  await using runtime = await TestRuntime.open({
    workflows: [inbox, sender],
    historyEventsMax: 20,
  });
  const anew = { workflowId: "inbox", ifRunning: "terminateExisting" };
  const full = await runtime.startWorkflow(inbox, null, anew);
  for (let at = 0; at < 20; at += 1) await full.signal("mail").catch(() => {});
  await expect(runtime.runWorkflow(sender, null, { workflowId: "a" })).rejects.toThrow("history");
  await runtime.startWorkflow(inbox, null, anew);
  await expect((await runtime.getRun("a").fork()).waitForCompletion()).resolves.toBeUndefined();
});

test("a cancelled fork refunds the charges in flight of 150 sagas in one run", async () => {
  const charged = new Set();
  const charge = ({ idempotencyKey }) =>
    charged.has(idempotencyKey) ? idempotencyKey : new Promise(() => charged.add(idempotencyKey));
  const pay = async (saga) => {
    await saga.step("reserve", () => {}, { compensate() {} });
    await saga.step("charge", charge, { compensate: (key) => void charged.delete(key) });
  };
  const batch = defineWorkflow({ name: "batch", version: 1 }, async (ctx) =>
    Promise.all(Array.from({ length: 150 }, () => ctx.saga("order", pay))),
  );
  await using runtime = await TestRuntime.open({ workflows: [batch], stepGrace: 0 });
  const run = await runtime.startWorkflow(batch);
  await runtime.sleep("10s");
  expect(charged.size).toBe(150);
  await run.terminate();
  await run.fork({ cancelled: true });
  await runtime.sleep("5m");
  expect(charged.size).toBe(0);
  expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
});

describe.each(["around the saga", "at its first step", "at a later step"])(
  "a marker %s replaces the charge that was in flight at the cut",
  (place) => {
    async function cutAndDeploy() {
      const charged = new Set();
      const lines = [];
      const charge = (saga) =>
        saga.step(
          "charge",
          () => (charged.has("old") ? "old" : new Promise(() => charged.add("old"))),
          { compensate: () => void charged.delete("old") },
        );
      const order = (hasMarker) =>
        defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
          const isNew = (at) => hasMarker && at === place && ctx.isPatched("invoice");
          if (isNew("around the saga")) return ctx.step("invoice", () => {});
          return ctx.saga("order", async (saga) => {
            if (place === "at a later step")
              await saga.step("reserve", () => {}, { compensate() {} });
            return isNew(place) ? saga.step("invoice", () => {}) : charge(saga);
          });
        });
      const logger = recordingLogger(lines);
      const runtime = await TestRuntime.open({ workflows: [order(false)], stepGrace: 0, logger });
      onTestFinished(() => runtime.close());
      const run = await runtime.startWorkflow("order");
      await runtime.sleep("1s");
      await run.terminate();
      await runtime.restart({ workflows: [order(true)] });
      const warnings = () => lines.filter(({ message }) => message.includes("new branch"));
      return { runtime, run, warnings };
    }

    test.each([false, true])(
      "a fork takes the new branch, and warns once that the charge may stand (cancelled: %s)",
      async (cancelled) => {
        const { runtime, run, warnings } = await cutAndDeploy();
        await run.fork({ cancelled });
        await runtime.sleep("10m");
        expect(warnings()).toMatchObject([{ level: "warn", fields: { key: "patch:invoice" } }]);
      },
    );
  },
);

test("a cancelled fork runs a compensation that a marker has added since the cut", async () => {
  const undone = [];
  const order = (hasMarker) =>
    defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
      ctx.saga("order", async (saga) => {
        await saga.step("reserve", () => {}, { compensate: () => void undone.push("reserve") });
        if (hasMarker && saga.isPatched("label"))
          saga.addCompensation("label", () => void undone.push("label"));
        await saga.waitForSignal("paid");
      }),
    );
  const logger = recordingLogger([]);
  await using runtime = await TestRuntime.open({ workflows: [order(false)], logger });
  const run = await runtime.startWorkflow("order");
  await runtime.sleep("1s");
  await run.terminate();
  await runtime.restart({ workflows: [order(true)] });
  await run.fork({ cancelled: true });
  await runtime.sleep("10m");
  expect(undone).toEqual(["label", "reserve"]);
});
