/**
 * Goal: the rows of docs/guide/coming-from.md about ids, retries and signals behave as in the other
 * product, and a translation that drops a start is reported. Method: each row's options against the
 * behaviour that the other product documents.
 */
import {
  defineQueue,
  defineWorkflow,
  NonRetryableError,
  RetryAfter,
  type StartOptions,
  type StepOptions,
} from "raftwork";
import { inbox } from "raftwork/postgres";
import { TestInbox, TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { NodeCluster } from "../../../support/nodes/cluster.ts";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { CALL_MODES, describeModes, openIn } from "../support/modes.ts";

function defineJob(options = {}) {
  return defineWorkflow({ name: "job", version: 1, ...options }, async (ctx, text: string) => {
    await ctx.sleep("10s");
    if (text === "bad") throw new Error(text);
    return text;
  });
}

function logged() {
  const lines: LogLine[] = [];
  const dropped = () =>
    lines.map(({ message }) => message).filter((text) => text.includes("start was dropped"));
  return { logger: recordingLogger(lines), dropped };
}

const job = defineJob();
const workflowId = "job-7";
const replacing = { workflowId, ifRunning: "terminateExisting" } as const;
const debounce = { wait: "1s" } as const;
const ENDED = [expect.stringContaining('ifClosed: "startNew"')];

describe("ids", () => {
  // `gets` is the result of a start while the first run is open, after it has completed, and after
  // it has failed.
  test.each<{ row: string; options: StartOptions; gets: string }>([
    {
      row: "jobId, workflowID, idempotency, Restate's keys",
      options: { ifRunning: "useExisting" },
      gets: "old old old",
    },
    {
      row: "removeOnComplete with removeOnFail, deduplication, singleton skip, USE_EXISTING",
      options: { ifRunning: "useExisting", ifClosed: "startNew" },
      gets: "old new new",
    },
    {
      row: "Temporal's default, deduplicationID",
      options: { ifRunning: "fail", ifClosed: "startNew" },
      gets: "error new new",
    },
    {
      row: "TERMINATE_EXISTING, singleton cancel",
      options: { ...replacing, ifClosed: "startNew" },
      gets: "new new new",
    },
    {
      row: "ALLOW_DUPLICATE_FAILED_ONLY",
      options: { ifRunning: "fail", ifClosed: "startNewIfFailed" },
      gets: "error error new",
    },
    {
      row: "REJECT_DUPLICATE",
      options: { ifRunning: "fail", ifClosed: "fail" },
      gets: "error error error",
    },
    { row: "signalWithStart", options: { signal: { name: "poke" } }, gets: "old new new" },
  ])("$row", async ({ options, gets }) => {
    const { logger, dropped } = logged();
    await using runtime = await TestRuntime.open({ workflows: [job], logger });
    const results = [];
    for (const first of ["open", "good", "bad"]) {
      const start = (text: string) =>
        runtime.startWorkflow(job, text, { ...options, workflowId: first });
      await start(first);
      if (first !== "open") await runtime.sleep("11s");
      results.push(
        await start("next").then(
          (run) => (run.started ? "new" : "old"),
          (error) => error.code === "ERR_WORKFLOW_ALREADY_STARTED" && "error",
        ),
      );
    }
    expect(results.join(" ")).toBe(gets);
    expect(dropped()).toEqual([]);
  });

  test("a retention of 24 hours frees the id, as Inngest's idempotency does", async () => {
    const daily = defineJob({ retention: "24h" });
    await using runtime = await TestRuntime.open({ workflows: [daily] });
    const started = [];
    for (const pause of ["23h", "2h", 0] as const) {
      started.push((await runtime.startWorkflow(daily, "a", { workflowId })).started);
      await runtime.sleep(pause);
    }
    expect(started).toEqual([true, false, true]);
  });
});

describeModes(
  CALL_MODES.filter(({ cluster }) => !cluster?.kills),
  (mode, test) => {
    for (const [name, workflow, options, warnings] of [
      ["terminateExisting alone warns once", job, replacing, ENDED],
      ["a retention of 0 warns once", defineJob({ retention: 0 }), { workflowId }, ENDED],
      [
        "a short retention that is over warns once",
        defineJob({ retention: "100ms" }),
        { workflowId },
        ENDED,
      ],
      [
        "a repeat within a short retention does not warn",
        defineJob({ retention: "9s" }),
        { workflowId },
        [],
      ],
    ] as const)
      test(name, async () => {
        const { logger, dropped } = logged();
        await using runtime = await openIn(mode, [workflow], { logger });
        for (const started of [true, false, false]) {
          const run = await runtime.startWorkflow(workflow, "a", options);
          expect([run.started, await run.waitForCompletion()]).toEqual([started, "a"]);
          await runtime.sleep(200);
        }
        await runtime.restart();
        expect(dropped()).toEqual(warnings);
      });

    test("a debounce by id warns once of edits during the run, unless the caller has provided for them", async () => {
      const { logger, dropped } = logged();
      await using runtime = await openIn(mode, [job], { logger });
      const edit = (options = {}) =>
        runtime.startWorkflow(job, "a", { workflowId, debounce, ...options });
      await Promise.all([edit(), edit()]);
      await runtime.sleep("2s");
      await edit({ signal: { name: "edited" } });
      await edit({ ifClosed: "fail" });
      await expect(edit({ ifRunning: "fail" })).rejects.toThrow(workflowId);
      expect(dropped()).toEqual([]);
      await Promise.all([edit(), edit()]);
      expect(dropped()).toEqual([expect.stringContaining("queueKey")]);
    });

    test("a debounce by key runs the last edit after the open run", async () => {
      const { logger, dropped } = logged();
      const index = defineJob({
        queue: defineQueue({ name: "index", perKey: { concurrency: 1 } }),
      });
      await using runtime = await openIn(mode, [index], { logger });
      const [runs, from] = [[], runtime.now()];
      for (const text of ["a", "b", "c"]) {
        runs.push(await runtime.startWorkflow(index, text, { queueKey: "page-7", debounce }));
        await runtime.sleep("2s");
      }
      expect(await Promise.all(runs.map((run) => run.waitForCompletion()))).toEqual([
        "a",
        "c",
        "c",
      ]);
      expect(runtime.now() - from).toBeGreaterThan(20_000);
      expect(dropped()).toEqual([]);
    });
  },
);

test.each(["a workflow", "the inbox"])("a dropped start from %s warns", async (way) => {
  const { logger, dropped } = logged();
  const sender = defineWorkflow({ name: "sender", version: 1 }, async (ctx) => {
    await ctx.startWorkflow(job, "a", replacing);
  });
  await using runtime = await TestRuntime.open({ workflows: [job, sender], logger });
  await runtime.runWorkflow(job, "a", replacing);
  const rows = await TestInbox.open(runtime);
  if (way === "a workflow") await runtime.runWorkflow(sender);
  else await inbox().startWorkflow(rows, job, "a", replacing);
  await rows.deliver();
  expect(dropped()).toEqual(ENDED);
});

test("a start that is dropped under a retention.age of 0 warns", async () => {
  const { logger, dropped } = logged();
  const quick = defineWorkflow({ name: "quick", version: 1 }, async () => {});
  const retention = { ageMs: 0, endedRunsMax: 10 };
  const cluster = await NodeCluster.open({
    nodes: ["n1"],
    seed: 1,
    workflows: [quick],
    retention,
    logger,
  });
  const run = () => cluster.node("n1").runWorkflow("quick", null, { workflowId });
  await cluster.wait(run().then(run));
  await cluster.close();
  expect(dropped()).toEqual(ENDED);
});

describe("retries", () => {
  const exact = { maximumAttempts: 4, initialInterval: "20s", jitter: "none" } as const;
  test.each<{
    row: string;
    retry?: StepOptions["retry"];
    error?: Error;
    attempts: number;
    seconds?: number;
  }>([
    { row: "the default", attempts: 10 },
    { row: "the default of DBOS and BullMQ", retry: { maximumAttempts: 1 }, attempts: 1 },
    { row: "Inngest's retries: 4", retry: { maximumAttempts: 5 }, attempts: 5 },
    { row: "Temporal's default", retry: { maximumAttempts: Infinity }, attempts: 20 },
    { row: "a terminal error", error: new NonRetryableError("no"), attempts: 1 },
    { row: "nonRetryableErrorTypes", retry: { nonRetryableErrors: ["RangeError"] }, attempts: 1 },
    {
      row: "RetryAfterError",
      retry: exact,
      error: new RetryAfter("1m"),
      attempts: 4,
      seconds: 180,
    },
    {
      row: "a fixed backoff",
      retry: { ...exact, backoffCoefficient: 1 },
      attempts: 4,
      seconds: 60,
    },
    { row: "a backoff that stops at 30 s", retry: exact, attempts: 4, seconds: 80 },
    {
      row: "an exponential backoff",
      retry: { ...exact, maximumInterval: "1d" },
      attempts: 4,
      seconds: 140,
    },
  ])("$row", async ({ retry, error = new RangeError("no"), attempts, seconds }) => {
    const flaky = defineWorkflow({ name: "flaky", version: 1 }, async (ctx) =>
      ctx.step("call", ({ attempt }) => (attempt < 20 ? Promise.reject(error) : null), { retry }),
    );
    await using runtime = await TestRuntime.open({ workflows: [flaky] });
    const from = runtime.now();
    await runtime.runWorkflow(flaky).catch(() => {});
    expect(runtime.executions("call")).toBe(attempts);
    if (seconds !== undefined) expect((runtime.now() - from) / 1000).toBeCloseTo(seconds, 0);
  });
});

test("a signal is buffered, is delivered once for its id, is consumed by one wait, and needs an open run", async () => {
  const twice = defineWorkflow({ name: "twice", version: 1 }, async (ctx) => {
    await ctx.sleep("1m");
    const wait = () => ctx.waitForSignal("approved", { timeout: "1h" });
    return [await wait(), await wait()];
  });
  await using runtime = await TestRuntime.open({ workflows: [twice] });
  const send = (signalId: string) =>
    runtime.getRun(workflowId).signal("approved", true, { signalId });
  await expect(send("early")).rejects.toMatchObject({ code: "ERR_WORKFLOW_NOT_FOUND" });
  const run = await runtime.startWorkflow(twice, undefined, { workflowId });
  await Promise.all([send("once"), send("once")]);
  expect(await run.waitForCompletion()).toEqual([true, undefined]);
  await expect(send("late")).rejects.toMatchObject({ code: "ERR_RUN_ENDED" });
});
