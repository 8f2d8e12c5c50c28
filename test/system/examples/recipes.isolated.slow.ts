/**
 * Goal: the recipes for events, queues and schedules are right under bursts, crashes and the
 * calendar. Method: each program is imported with a test runtime in place of the real one, and its
 * exports are used on virtual time. recipes.alone.full.ts runs them as processes.
 */
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { TestCluster, TestRuntime } from "raftwork/testing";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";

const DAY_MS = 86_400_000;
let output: string[] = [];
/** Called by the step that prints a line, before the line counts. */
let beforePrint: () => void = () => {};

beforeEach(() => {
  beforePrint = () => {};
  vi.spyOn(console, "log").mockImplementation((line: string) => {
    beforePrint();
    output.push(line);
  });
});
afterEach(() => vi.restoreAllMocks());

/**
 * Returns a recipe's exports. The first call runs its program, and also returns the program's
 * runtime.
 */
async function load(name: string, startTime?: Date) {
  let runtime: TestRuntime | undefined;
  vi.spyOn(WorkflowRuntime, "open").mockImplementation(async (options) => {
    runtime = await TestRuntime.open({ workflows: options?.workflows, startTime });
    return runtime as never;
  });
  onTestFinished(() => runtime?.close());
  const exported = await import(`../../../examples/recipes/${name}.ts`);
  await runtime?.sleep("5s").catch(() => {});
  output = [];
  return { ...exported, runtime };
}

const names = (count: number, prefix = "n"): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);

/** Returns the lines without their first word. A step that a crash has repeated counts once. */
const printed = (): string[] => [...new Set(output)].map((line) => line.replace(/^\w+ /, ""));

describe("batches", () => {
  const written = (): string[][] => printed().map((line) => line.split(/[ ,]/).slice(1));

  test("a program that collects, writes and returns needs attention for the event that it leaves", async () => {
    const obvious = defineWorkflow({ name: "obvious", version: 1 }, async (ctx) => {
      const batch = [await ctx.waitForSignal("event")];
      await ctx.step("write", () => batch.length);
    });
    await using runtime = await TestRuntime.open({ workflows: [obvious] });
    const options = { workflowId: "w", signal: { name: "event" } };
    await Promise.all([1, 2].map(() => runtime.runWorkflow(obvious, undefined, options)));
    expect(await runtime.getRun("w").describe()).toMatchObject({
      needsLook: "messages",
      unhandledMessages: [{ name: "event" }],
    });
  });

  test("each event is in one batch, in order, across crashes, continuations and repeats", async () => {
    const { batches, add } = await load("batches");
    await using runtime = await TestRuntime.open({ workflows: [batches], historyEventsMax: 200 });
    const events = names(205);
    for (let at = 0; at < events.length; at += 41) {
      await Promise.all(events.slice(Math.max(0, at - 5), at + 41).map((id) => add(runtime, id)));
      await runtime.restart();
      await runtime.sleep(600);
    }
    await runtime.sleep("2s");
    expect(written().flat()).toEqual(events);
    expect(Math.max(...written().map((batch) => batch.length))).toBe(20);
    expect((await runtime.getRun("batches").describe()).runNumber).toBeGreaterThan(1);
  });

  test("later events do not prolong the window", async () => {
    const { batches, add } = await load("batches");
    await using runtime = await TestRuntime.open({ workflows: [batches] });
    for (const id of names(4)) {
      await add(runtime, id);
      await runtime.sleep(400);
    }
    expect(written()).toEqual([names(3)]);
  });

  test.each([{ isDown: false }, { isDown: true }])(
    "a burst beyond the history is refused, and what was accepted is written (store down: $isDown)",
    async ({ isDown }) => {
      const { batches, add } = await load("batches");
      await using runtime = await TestRuntime.open({ workflows: [batches], historyEventsMax: 200 });
      beforePrint = () => {
        if (isDown) throw new Error("the store is down");
      };
      const accepted: string[] = [];
      const send = (id: string) =>
        add(runtime, id).then(
          () => accepted.push(id),
          (error: unknown) => expect(error).toMatchObject({ code: "ERR_HISTORY_LIMIT" }),
        );
      await Promise.all(names(300).map(send));
      await runtime.sleep("1h");
      await runtime.restart();
      beforePrint = () => {};
      if (isDown) await runtime.getRun("batches").retry();
      await runtime.sleep("1m");
      expect(accepted.length).toBeGreaterThan(100);
      expect(accepted.length).toBeLessThan(300);
      expect(written().flat()).toEqual(accepted);
    },
  );
});

test("wake-many: orders before, during and after a release ship, although all nodes crash", async () => {
  const { preorder, release } = await load("wake-many");
  await using cluster = await TestCluster.open({ workflows: [preorder, release], seed: 1 });
  const order = (workflowId: string) => cluster.startWorkflow(preorder, "atlas", { workflowId });
  const [before, during] = [names(120, "before"), names(10, "during")];
  await cluster.startWorkflow(preorder, "globe", { workflowId: "other" });
  await Promise.all(before.map(order));
  await cluster.sleep("1s");
  expect(output).toEqual([]);

  const [run] = await Promise.all([
    cluster.startWorkflow(release, "atlas", { workflowId: "release-atlas" }),
    ...during.map(order),
  ]);
  while (!output.some((line) => line.includes("before"))) await cluster.sleep(1);
  await cluster.restart();
  await run.waitForCompletion();
  expect(cluster.executions("wake")).toBe(2);
  await cluster.sleep("30d");
  await (await order("after")).waitForCompletion();
  expect(printed().toSorted()).toEqual([...before, ...during, "after"].toSorted());
});

test("wake-many: a signal that arrives just as its order has shipped causes no warning", async () => {
  const { preorder, release } = await load("wake-many");
  const lines: LogLine[] = [];
  await using cluster = await TestCluster.open({
    workflows: [preorder, release],
    seed: 1,
    logger: recordingLogger(lines),
  });
  await cluster.runWorkflow(release, "atlas", { workflowId: "release-atlas" });
  for (const [delayMs, workflowId] of names(20, "late").entries()) {
    const run = await cluster.startWorkflow(preorder, "atlas", { workflowId });
    await cluster.sleep(delayMs);
    await Promise.allSettled([run.signal("released"), run.waitForCompletion()]);
  }
  expect(printed()).toHaveLength(20);
  expect(lines.filter(({ level }) => level === "warn")).toEqual([]);
});

describe("move-start", () => {
  test.each([1, 5, -1])(
    "a burst of moves from day 3 to day %d sends the last text then",
    async (days) => {
      const { remind, remindIn } = await load("move-start");
      await using runtime = await TestRuntime.open({ workflows: [remind] });
      const move = (text: string, day: number) =>
        remindIn(runtime, { workflowId: "r", text, delayMs: day * DAY_MS });
      const start = runtime.now();
      await move("first", 3);
      await runtime.sleep("5m");
      await Promise.all([...names(20).map((text) => move(text, 2)), move("last", days)]);
      if (days > 1) await runtime.restart({ downtime: "1h" });
      await runtime.getRun("r").waitForCompletion();
      expect((runtime.now() - start) / DAY_MS).toBeCloseTo(Math.max(0, days));
      await runtime.sleep("6d");
      expect(output).toEqual(["sent last"]);
      expect(await runtime.countRuns()).toBe(1);
    },
  );

  test("a move is refused while the reminder is being sent, and sets a new one afterwards", async () => {
    const { remind, remindIn } = await load("move-start");
    await using runtime = await TestRuntime.open({ workflows: [remind] });
    const move = (text: string) => remindIn(runtime, { workflowId: "r", text, delayMs: 1000 });
    const restore = runtime.mockStep("send", () => Promise.reject(new Error("busy")));
    await move("first");
    await runtime.sleep("2s");
    expect(await move("late")).toBe(false);
    restore();
    await runtime.sleep("1m");
    expect(await move("next")).toBe(true);
    await runtime.sleep("1m");
    expect(output).toEqual(["sent first", "sent next"]);
  });
});

describe("queue-expiry", () => {
  test.each([
    { name: "a burst", downtime: null, rendered: 3 },
    { name: "a crash", downtime: 0, rendered: 3 },
    { name: "an outage beyond the deadline", downtime: DAY_MS, rendered: 1 },
  ])(
    "after $name, started runs finish and the others do nothing",
    async ({ downtime, rendered }) => {
      const { request, report } = await load("queue-expiry");
      await using runtime = await TestRuntime.open({ workflows: [request, report] });
      const topics = names(30);
      const runs = await Promise.all(
        topics.map((topic) => runtime.startWorkflow(request, { topic, waitMs: 5000 })),
      );
      await runtime.sleep("1s");
      if (downtime !== null) await runtime.restart({ downtime });
      const results = await Promise.all(runs.map((run) => run.waitForCompletion()));
      expect(results.filter((result) => result === "expired")).toHaveLength(30 - rendered);
      const done = topics.filter((_, index) => results[index] === "rendered");
      expect(printed().toSorted()).toEqual(done.toSorted());
      expect(await runtime.countRuns({ status: ["running", "failed", "terminated"] })).toBe(0);
    },
  );

  test("a run expires on time in a queue that does not move, without a warning", async () => {
    const { request, report } = await load("queue-expiry");
    const lines: LogLine[] = [];
    const logger = recordingLogger(lines);
    await using runtime = await TestRuntime.open({ workflows: [request, report], logger });
    await runtime.getQueue("reports").pause();
    const start = runtime.now();
    expect(await runtime.runWorkflow(request, { topic: "a", waitMs: DAY_MS })).toBe("expired");
    expect((runtime.now() - start) / DAY_MS).toBeCloseTo(1, 4);
    expect(await runtime.getQueue("reports").describe()).toMatchObject({ waiting: 0 });
    expect(lines.filter(({ level }) => level === "warn")).toEqual([]);
  });
});

test("every-second-week: 09:00 every 14 days, across both clock changes, week 53 and an outage", async () => {
  const { runtime } = await load("every-second-week", new Date("2026-10-06"));
  await runtime.sleep("33d");
  // From the day before a payday into the week that has none.
  await runtime.restart({ downtime: "9d" });
  await runtime.sleep("150d");
  const days = [
    ...["10-12", "10-26", "11-09", "11-23", "12-07", "12-21"].map((day) => `2026-${day}`),
    ...["01-04", "01-18", "02-01", "02-15", "03-01", "03-15", "03-29", "04-12"].map(
      (day) => `2027-${day}`,
    ),
  ];
  expect(output).toEqual(days.map((day) => `paid ${day} 09:00:00`));
});

describe("sync-schedules", () => {
  const job = defineWorkflow({ name: "job", version: 1 }, async () => {});
  const former = defineWorkflow({ name: "former", version: 1 }, async () => {});
  const cron = "0 6 * * *";
  const listOf = (ids: string[], workflow: unknown = job) =>
    Object.fromEntries(ids.map((id) => [id, { workflow, cron }]));
  const stored = async (runtime: TestRuntime): Promise<string[]> =>
    (await runtime.listSchedules()).schedules.map(({ scheduleId }) => scheduleId).toSorted();

  test("nodes that start together delete every page of removed schedules, and no others", async () => {
    const { syncSchedules } = await load("sync-schedules");
    await using runtime = await TestRuntime.open({ workflows: [job, former] });
    await runtime.schedule(job, { scheduleId: "customer-7", cron });
    await syncSchedules(runtime, 1, { ...listOf(names(105), former), ...listOf(["kept"]) });
    await runtime.getSchedule("app-kept").pause({ reason: "stocktaking" });
    await runtime.restart({ workflows: [job] });
    await Promise.all([1, 2].map(() => syncSchedules(runtime, 2, listOf(["kept", "new"]))));
    expect(await stored(runtime)).toEqual(["app-kept", "app-new", "customer-7"]);
    expect((await runtime.getSchedule("app-kept").describe()).pauseReason).toBe("stocktaking");
  });

  test("a restart finishes an interrupted change, and an old node does not undo it", async () => {
    const { syncSchedules } = await load("sync-schedules");
    await using runtime = await TestRuntime.open({ workflows: [job] });
    await syncSchedules(runtime, 1, listOf(names(3)));
    beforePrint = () => {
      throw new Error("crash");
    };
    await expect(syncSchedules(runtime, 2, listOf(["new"]))).rejects.toThrow("crash");
    beforePrint = () => {};
    await runtime.restart();
    await syncSchedules(runtime, 2, listOf(["new"]));
    await syncSchedules(runtime, 1, listOf(names(3)));
    expect(await stored(runtime)).toEqual(["app-new"]);
  });
});
