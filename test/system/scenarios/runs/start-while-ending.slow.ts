/**
 * Goal: a start that meets an ending run reaches the next run, and never holds that end up. Method:
 * runs with slow clean-ups, in every mode.
 */
import { defineWorkflow, RetryAfter, type StepContext, type StepOptions } from "raftwork";
import { expect } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { CALL_MODES, describeModes, eventsOf, openIn } from "../support/modes.ts";

const inbox = defineWorkflow({ name: "inbox", version: 1 }, async (ctx, cleanUpMs: number) => {
  const items: unknown[] = [];
  ctx.onSignal("item", (_scoped, item) => void items.push(item));
  ctx.onSignal("crash", () => Promise.reject(new Error("bug")));
  ctx.onUpdate("count", { handle: () => items.length });
  await ctx.saga("open", async (saga) => {
    try {
      await saga.waitForSignal("close");
    } finally {
      await saga.scope(
        "tidy",
        async (scoped) => {
          await scoped.waitForSignal("tidied", { timeout: cleanUpMs });
        },
        { shield: true },
      );
    }
  });
  return items;
});

const ada = { workflowId: "ada" };
const anew = { ...ada, ifClosed: "startNew" } as const;
const item = (payload: number) => ({
  ...ada,
  signal: { name: "item", payload, signalId: `${payload}` },
});
const NEXT = { runNumber: 2, started: true };
const SAME = { runNumber: 1, started: false };

/** A workflow whose compensation calls `undo`. */
function booking(undo: (step: StepContext) => Promise<unknown>, options: StepOptions = {}) {
  return defineWorkflow({ name: "booking", version: 1 }, async (ctx) => {
    try {
      await ctx.sleep("1d");
    } finally {
      await ctx.scope(
        "tidy",
        (scoped) => scoped.step("undo", async (step) => void (await undo(step)), options),
        { shield: true },
      );
    }
  });
}

describeModes(CALL_MODES, (mode, test) => {
  async function ending(cleanUpMs: number, by: "cancel" | "crash" = "cancel") {
    const lines: LogLine[] = [];
    const runtime = await openIn(mode, [inbox], { logger: recordingLogger(lines) });
    const run = await runtime.startWorkflow(inbox, cleanUpMs, item(0));
    if (by === "cancel") await run.cancel();
    else await run.signal("crash").then(() => runtime.sleep(100 + mode.lateMs));
    const warnings = () => lines.filter(({ message }) => message.includes("has not ended"));
    return Object.assign(runtime, { run, warnings });
  }

  for (const options of [
    anew,
    { ...anew, ifRunning: "fail" },
    { ...ada, ifClosed: "startNewIfFailed" },
    { ...ada, debounce: { wait: 1 } },
  ] as const) {
    test(`a start with ${JSON.stringify(options)} after a cancel starts the next run`, async () => {
      await using runtime = await ending(2000);
      expect(await runtime.startWorkflow(inbox, 1, options)).toMatchObject(NEXT);
      expect(await runtime.run.describe()).toMatchObject({ status: "cancelled" });
      expect(runtime.warnings()).toEqual([]);
    });
  }

  for (const by of ["cancel", "crash"] as const) {
    test(`concurrent signals with start after a ${by} reach one next run, each once`, async () => {
      await using runtime = await ending(3000, by);
      const sent = Array.from({ length: 20 }, (_, at) => at + 1);
      const runs = await Promise.all(
        [...sent, ...sent].map((one) => runtime.startWorkflow(inbox, 1, item(one))),
      );
      expect(runs.filter(({ started }) => started)).toMatchObject([NEXT]);
      await runtime.getRun("ada").signal("close");
      const items = await runtime.getRun(inbox, "ada").waitForCompletion();
      expect(items).toHaveLength(sent.length);
      expect(new Set(items)).toEqual(new Set(sent));
    });

    test(`an update with start after a ${by} goes to the next run`, async () => {
      await using runtime = await ending(3000, by);
      expect(await runtime.updateWithStart(inbox, { ...ada, input: 1 }, "count")).toBe(0);
    });
  }

  test("a run that does not end within callTimeout gets the signal, with a warning", async () => {
    await using runtime = await ending(8000);
    const options = { ...item(1), callTimeout: "4s" } as const;
    expect(await runtime.startWorkflow(inbox, 1, options)).toMatchObject(SAME);
    expect((await eventsOf(runtime.run)).filter((one) => /^signal/i.test(one))).toHaveLength(2);
    expect(runtime.warnings()).toHaveLength(1);
  });

  // A start that has left a shared request has that much less time, so the clean-up is not yet
  // older than the wait of the next.
  const sharedMs = mode.sharing === "always" ? 600 : 0;

  test("the wait counts from the cancel, also after later events and a restart", async () => {
    await using runtime = await ending(30 * 86_400_000);
    const isQuick = async (payload: number, withinMs: number) => {
      const from = runtime.now();
      expect(await runtime.startWorkflow(inbox, 1, item(payload))).toMatchObject(SAME);
      expect(runtime.now() - from).toBeLessThan(withinMs + mode.lateMs);
    };
    await runtime.sleep("6s");
    await isQuick(1, 3600);
    await runtime.sleep(sharedMs);
    await isQuick(2, 20);
    await runtime.restart();
    await runtime.sleep(mode.lateMs);
    await isQuick(3, 20);
  });

  for (const options of [anew, item(1)]) {
    test(`a start with ${JSON.stringify(options)} waits for an old clean-up whose timer is due in time`, async () => {
      await using runtime = await ending(12_000);
      await runtime.sleep("7s");
      expect(await runtime.startWorkflow(inbox, 1, options)).toMatchObject(NEXT);
    });
  }

  for (const { work, ageMs, leftMs, found } of [
    { work: "step", ageMs: 20_000, leftMs: 4000, found: NEXT },
    { work: "child", ageMs: 20_000, leftMs: 4000, found: NEXT },
    { work: "retry", ageMs: 20_000, leftMs: 4000, found: NEXT },
    { work: "retry", ageMs: 20_000, leftMs: 60_000, found: SAME },
    { work: "child", ageMs: 301_000, leftMs: 60_000, found: SAME },
  ]) {
    test(`a start ${found.started ? "waits" : "does not wait"} for a ${work} with ${leftMs} ms left, ${ageMs} ms into a clean-up`, async () => {
      const delay = ageMs + leftMs;
      const nap = defineWorkflow({ name: "nap", version: 1 }, async (ctx) => ctx.sleep(delay));
      let isBusy = true;
      const undo = async ({ client }: StepContext) => {
        if (work === "step") await client.runWorkflow(nap);
        else if (isBusy) throw new RetryAfter(delay);
      };
      const tidy = async (ctx) => (work === "child" ? ctx.runChild(nap) : ctx.step("undo", undo));
      const slow = defineWorkflow({ name: "slow", version: 1 }, async (ctx) =>
        ctx.sleep("1d").catch(() => ctx.scope("tidy", tidy, { shield: true })),
      );
      await using runtime = await openIn(mode, [slow, nap]);
      await (await runtime.startWorkflow(slow, undefined, ada)).cancel();
      await runtime.sleep(ageMs);
      isBusy = false;
      const from = runtime.now();
      expect(await runtime.startWorkflow(slow, undefined, anew)).toMatchObject(found);
      expect(runtime.now() - from).toBeLessThan((found.started ? 9000 : 20) + mode.lateMs);
    });
  }

  test("only the first starts wait for the long clean-up after a failure", async () => {
    await using runtime = await ending(30 * 86_400_000, "crash");
    // A client's requests go to the three nodes in turn.
    await Promise.all([3, 4, 5].map((one) => runtime.startWorkflow(inbox, 1, item(one))));
    await runtime.sleep(sharedMs);
    const from = runtime.now();
    expect(await runtime.startWorkflow(inbox, 1, item(2))).toMatchObject(SAME);
    expect(runtime.now() - from).toBeLessThan(20 + mode.lateMs);
    await runtime.run.signal("tidied");
    await errorOf(runtime.run.waitForCompletion());
    expect(await runtime.startWorkflow(inbox, 1, item(2))).toMatchObject(NEXT);
  });

  test("a longer callTimeout outlasts a long clean-up", async () => {
    await using runtime = await ending(17_000);
    expect(await runtime.startWorkflow(inbox, 1, { ...anew, callTimeout: "1m" })).toMatchObject(
      NEXT,
    );
  });

  test("a plain start and a signal that the clean-up awaits do not wait", async () => {
    await using runtime = await ending(8000);
    for (const options of [ada, { ...ada, signal: { name: "tidied" } }])
      expect(await runtime.startWorkflow(inbox, 8000, options)).toMatchObject(SAME);
    expect(runtime.warnings()).toEqual([]);
  });

  test("a start from a workflow does not wait, and one from another run's step does", async () => {
    const other = defineWorkflow({ name: "other", version: 1 }, async (ctx) => [
      (await ctx.startWorkflow(inbox, 5000, anew)).runNumber,
      await ctx.step(
        "start",
        async ({ client }) => (await client.startWorkflow(inbox, 1, anew)).runNumber,
      ),
    ]);
    await using runtime = await ending(5000);
    expect(await runtime.runWorkflow(runtime.registerWorkflow(other))).toEqual([1, 2]);
  });

  for (const name of ["booking", "trip"]) {
    test(`a step does not wait for the end of the ${name} that waits for it`, async () => {
      const lines: LogLine[] = [];
      const child = booking(({ client }) => client.startWorkflow(name, undefined, item(1)));
      const trip = defineWorkflow({ name: "trip", version: 1 }, async (ctx) => ctx.runChild(child));
      await using runtime = await openIn(mode, [child, trip], { logger: recordingLogger(lines) });
      const run = await runtime.startWorkflow(name, undefined, ada);
      await runtime.sleep(100 + mode.lateMs);
      await run.cancel();
      await errorOf(run.waitForCompletion({ timeout: "5s" }));
      expect(await run.describe()).toMatchObject({ status: "cancelled" });
      expect(await runtime.countRuns({ workflowName: name })).toBe(1);
    });
  }

  test("a step that starts its own id through another client stays within its timeout", async () => {
    const options = { timeout: "4s", retry: { maximumAttempts: 1 } } as const;
    const own = booking(
      (): Promise<unknown> => runtime.startWorkflow("booking", undefined, item(1)),
      options,
    );
    await using runtime = await openIn(mode, [own], { stepGrace: 0 });
    const run = await runtime.startWorkflow(own, undefined, ada);
    await run.cancel();
    await errorOf(run.waitForCompletion());
    expect((await runtime.listRuns()).runs).toMatchObject([{ status: "cancelled" }]);
  });

  test("an update goes to the next run although the ending one waits for room in the cache", async () => {
    const entity = defineWorkflow({ name: "entity", version: 1 }, async (ctx, idleMs: number) => {
      ctx.onUpdate("run", { handle: () => ctx.runNumber });
      ctx.onSignal("nap", (scoped) => scoped.sleep("4s"));
      ctx.onSignal("work", (scoped) => scoped.step("work", () => new Promise<void>(() => {})));
      await ctx.sleep(idleMs);
    });
    const options = { maxResidentRuns: 2, idleEviction: 100, stepGrace: 0 };
    await using runtime = await openIn(mode, [entity], options);
    const busy = await Promise.all(
      Array.from({ length: 100 }, () => runtime.startWorkflow(entity, 60_000)),
    );
    const run = await runtime.startWorkflow(entity, 1, { ...ada, signal: { name: "nap" } });
    await runtime.sleep("2s");
    await run.signal("nap");
    await runtime.sleep("1s");
    await Promise.all(busy.map((one) => one.signal("work")));
    expect(await runtime.updateWithStart(entity, { ...ada, input: 1 }, "run")).toBe(2);
  });

  /**
   * Opens a runtime in which "ada" has returned, and still has 40 handlers to call, one after the
   * other.
   */
  async function closing(napMs: number, others: number) {
    const entity = defineWorkflow({ name: "entity", version: 1 }, async (ctx) => {
      ctx.onUpdate("run", { handle: () => ctx.runNumber });
      ctx.onSignal("nap", { exclusive: true, handle: (own, ms) => own.sleep(Number(ms)) });
      ctx.onSignal("work", (own) => own.step("work", () => new Promise<void>(() => {})));
      await ctx.waitForSignal("close");
    });
    const options = { maxResidentRuns: 2, idleEviction: 100, stepGrace: 0 };
    const runtime = await openIn(mode, [entity], options);
    const start = () => runtime.startWorkflow(entity, undefined);
    const busy = await Promise.all(Array.from({ length: others }, start));
    const run = await runtime.startWorkflow(entity, undefined, ada);
    await run.signal("nap", 5000);
    await Promise.all(Array.from({ length: 40 }, () => run.signal("nap", napMs)));
    await run.signal("close");
    await runtime.sleep(5500);
    await Promise.all(busy.map((one) => one.signal("work")));
    const update = () => runtime.updateWithStart(entity, { ...ada, updateId: "one" }, "run");
    return Object.assign(runtime, { update });
  }

  test("the last handlers of a run do not wait behind other runs for room in the cache", async () => {
    await using runtime = await closing(100, 20);
    expect(await runtime.update()).toBe(2);
  });

  test("an update whose time runs out before the last handlers end can be repeated", async () => {
    await using runtime = await closing(400, 0);
    const ended = { code: "ERR_RUN_ENDED", message: expect.stringContaining("can be repeated") };
    // A client's own deadline comes before the node's answer.
    const expected = mode.isRemote === true ? { code: "ERR_OUTCOME_UNKNOWN" } : ended;
    expect(await errorOf(runtime.update())).toMatchObject({ ...expected, retryable: true });
    expect(await runtime.update()).toBe(2);
  });
});
