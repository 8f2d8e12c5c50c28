/**
 * Goal: scenarios of starts, values, limits and listings. Method: one node and three, in every
 * mode.
 */
import { defineWorkflow, InvalidArgumentError, signal } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { errorOf } from "../../../support/promises.ts";
import { cases } from "../../../support/suite.ts";
import { describeModes, eventsOf, MODES, openIn } from "../support/modes.ts";

const echo = defineWorkflow({ name: "echo", version: 1 }, async (ctx, input: unknown) =>
  ctx.step("echo", () => input),
);
const waiter = defineWorkflow({ name: "waiter", version: 1 }, async (ctx) =>
  ctx.waitForSignal<string>("go"),
);
const failing = defineWorkflow({ name: "failing", version: 1 }, async () => {
  throw Object.assign(new RangeError("no luck"), { code: "E_LUCK" });
});

describeModes(MODES, (mode, test) => {
  test("a run returns its step's value; its history is start, step, end", async () => {
    await using runtime = await openIn(mode, [echo]);
    const run = await runtime.startWorkflow(echo, "hello", { workflowId: "hello" });
    expect(await run.waitForCompletion()).toBe("hello");
    expect(await eventsOf(run)).toEqual(["RunStart", "Checkpoint step:echo#0", "RunComplete"]);
  });

  test("no value, undefined, null, 0, the empty string and false survive the round trip", async () => {
    await using runtime = await openIn(mode, [echo]);
    for (const value of [undefined, null, 0, "", false, -0, Number.NaN]) {
      expect(await runtime.runWorkflow(echo, value)).toBe(value);
    }
  });

  test("of ten racing starts that fail if a run is active, one succeeds", async () => {
    await using runtime = await openIn(mode, [waiter]);
    const options = { workflowId: "w", ifRunning: "fail" } as const;
    const starts = Array.from({ length: 10 }, () =>
      runtime.startWorkflow(waiter, undefined, options).then(
        ({ started }) => started,
        ({ code }: { code: string }) => code,
      ),
    );
    const outcomes = await Promise.all(starts);
    expect(outcomes.filter((outcome) => outcome === true)).toHaveLength(1);
    expect(outcomes.filter((outcome) => outcome === "ERR_WORKFLOW_ALREADY_STARTED")).toHaveLength(
      9,
    );
  });

  test("terminateExisting terminates the old run; the new run has its own run id and completes", async () => {
    const identified = defineWorkflow({ name: "identified", version: 1 }, async (ctx) => {
      ids.add(ctx.runId);
      await ctx.waitForSignal("go");
      return ctx.runId;
    });
    const ids = new Set<string>();
    await using runtime = await openIn(mode, [identified]);
    const old = await runtime.startWorkflow(identified, undefined, { workflowId: "w" });
    await runtime.sleep("1m");
    const fresh = await runtime.startWorkflow(identified, undefined, {
      workflowId: "w",
      ifRunning: "terminateExisting",
    });
    expect([fresh.started, fresh.runNumber]).toEqual([true, 2]);
    expect((await errorOf(old.waitForCompletion())).code).toBe("ERR_WORKFLOW_TERMINATED");
    expect((await old.describe()).status).toBe("terminated");
    await fresh.signal("go");
    const freshId = await fresh.waitForCompletion();
    expect(ids.size).toBe(2);
    expect([...ids][1]).toBe(freshId);
  });

  for (const { ifClosed, afterSuccess, afterFailure } of [
    { ifClosed: "startNew", afterSuccess: "starts", afterFailure: "starts" },
    { ifClosed: "startNewIfFailed", afterSuccess: "rejects", afterFailure: "starts" },
    { ifClosed: "fail", afterSuccess: "rejects", afterFailure: "rejects" },
    { ifClosed: undefined, afterSuccess: "finds", afterFailure: "finds" },
  ] as const)
    test(`ifClosed ${ifClosed} after a success ${afterSuccess}, after a failure ${afterFailure}`, async () => {
      await using runtime = await openIn(mode, [echo, failing]);
      await runtime.runWorkflow(echo, 1, { workflowId: "good" });
      await errorOf(runtime.runWorkflow(failing, undefined, { workflowId: "bad" }));
      const outcome = (start: Promise<{ started: boolean; runNumber: number | null }>) =>
        start.then(
          ({ started, runNumber }) => (started && runNumber === 2 ? "starts" : "finds"),
          ({ code }: { code: string }) =>
            code === "ERR_WORKFLOW_ALREADY_STARTED" ? "rejects" : code,
        );
      const good = runtime.startWorkflow(echo, 1, { workflowId: "good", ifClosed });
      expect(await outcome(good)).toBe(afterSuccess);
      const bad = runtime.startWorkflow(failing, undefined, { workflowId: "bad", ifClosed });
      expect(await outcome(bad)).toBe(afterFailure);
    });

  test("an unregistered name is refused; a run whose definition was removed waits for it", async () => {
    await using runtime = await openIn(mode, [waiter]);
    const refused = await errorOf(runtime.startWorkflow("nobody", 1));
    expect(refused.code).toBe("ERR_WORKFLOW_NOT_REGISTERED");
    expect((await runtime.listRuns()).runs).toEqual([]);
    const run = await runtime.startWorkflow(waiter, undefined, { workflowId: "w" });
    await runtime.restart({ workflows: [] });
    expect((await run.describe()).waitingFor).toBe("definition");
    await run.signal("go", "at last");
    runtime.registerWorkflow(waiter);
    expect(await run.waitForCompletion()).toBe("at last");
  });

  test("an input that does not fit its schema is refused with its issues and leaves no record", async () => {
    const checked = defineWorkflow(
      {
        name: "checked",
        version: 1,
        input: z.object({ id: z.string(), cents: z.coerce.number(), tags: z.array(z.string()) }),
        signals: { scored: signal(z.object({ score: z.number().transform((n) => n * 2) })) },
      },
      async (ctx, input) => ({ ...input, ...(await ctx.waitForSignal("scored")) }),
    );
    const later = defineWorkflow(
      {
        name: "later",
        version: 1,
        input: z.string().refine(async (text) => text !== "no", "says no"),
      },
      async (_ctx, text) => text,
    );
    await using runtime = await openIn(mode, [checked, later]);
    const wrong = { id: 5, cents: "x", tags: ["a", 1] } as never;
    const refused = await errorOf(runtime.startWorkflow(checked, wrong, { workflowId: "c" }));
    expect(refused).toMatchObject({ code: "ERR_VALIDATION_FAILED", field: "input" });
    expect(
      (refused as unknown as { issues: { path: string }[] }).issues.map(({ path }) => path),
    ).toEqual(["id", "cents", "tags[1]"]);
    expect((await errorOf(runtime.startWorkflow("checked", wrong))).code).toBe(
      "ERR_VALIDATION_FAILED",
    );
    expect((await errorOf(runtime.runWorkflow(later, "no"))).message).toContain("says no");
    expect(await runtime.runWorkflow(later, "yes")).toBe("yes");
    expect((await runtime.listRuns({ workflowName: "checked" })).runs).toEqual([]);

    const input = { id: "1", cents: "300", tags: [] };
    const run = await runtime.startWorkflow(checked, input, { workflowId: "c" });
    for (const handle of [run, runtime.getRun(checked, "c"), runtime.getRun("c")]) {
      const sent = (handle as { signal(name: string, payload: unknown): Promise<void> }).signal(
        "scored",
        {
          score: "high",
        },
      );
      expect(await errorOf(sent)).toMatchObject({
        code: "ERR_VALIDATION_FAILED",
        field: 'signal "scored"',
      });
    }
    await run.signal("scored", { score: 2 });
    // The caller passes the schema's input; the log and the function get its output.
    expect(await run.waitForCompletion()).toEqual({ id: "1", cents: 300, tags: [], score: 4 });
  });

  test("unknown, failed, cancelled and timed out runs each reject with a distinct error", async () => {
    await using runtime = await openIn(mode, [failing, waiter]);
    const unknown = await errorOf(runtime.getRun("nobody").waitForCompletion());
    expect(unknown.code).toBe("ERR_WORKFLOW_NOT_FOUND");
    const failed = await errorOf(runtime.runWorkflow(failing));
    expect(failed).toMatchObject({
      code: "ERR_WORKFLOW_FAILED",
      cause: { name: "RangeError", message: "no luck", code: "E_LUCK" },
    });
    expect((failed.cause as Error).stack).toContain("starts.slow.ts");
    const run = await runtime.startWorkflow(waiter, undefined, { runTimeout: "1h" });
    expect((await errorOf(run.waitForCompletion({ timeout: "1m" }))).code).toBe("ERR_WAIT_TIMEOUT");
    expect((await errorOf(run.waitForCompletion())).code).toBe("ERR_WORKFLOW_TIMED_OUT");
    const cancelled = await runtime.startWorkflow(waiter);
    await cancelled.cancel({ reason: "enough" });
    expect((await errorOf(cancelled.waitForCompletion())).code).toBe("ERR_WORKFLOW_CANCELLED");
  });

  test("many concurrent starts all complete, each once", async () => {
    const count = cases(200);
    await using runtime = await openIn(mode, [echo]);
    const starts = Array.from({ length: count }, (_, at) => runtime.startWorkflow(echo, at));
    const runs = await Promise.all(starts);
    expect(new Set(runs.map(({ workflowId }) => workflowId)).size).toBe(count);
    const results = await Promise.all(runs.map((run) => run.waitForCompletion()));
    expect(results).toEqual(Array.from({ length: count }, (_, at) => at));
    expect(runtime.executions("echo")).toBe(count);
  });

  test("a name and version can be registered only once", async () => {
    await using runtime = await openIn(mode, [echo]);
    expect(() => runtime.registerWorkflow(echo)).toThrow("already registered");
    await expect(openIn(mode, [echo, echo])).rejects.toThrow("already registered");
  });

  test("a payload at the limit is accepted, one past it is refused before anything is written", async () => {
    await using runtime = await openIn(mode, [echo, waiter]);
    const limit = 1024 * 1024;
    // A string is encoded as one byte followed by the text in two quotes.
    const fits = "x".repeat(limit - 3);
    expect(await runtime.runWorkflow(echo, fits)).toBe(fits);
    const refused = await errorOf(runtime.startWorkflow(echo, `${fits}x`, { workflowId: "big" }));
    expect(refused).toMatchObject({
      code: "ERR_PAYLOAD_TOO_LARGE",
      limitBytes: limit,
      actualBytes: limit + 1,
    });
    expect((await errorOf(runtime.getRun("big").describe())).code).toBe("ERR_WORKFLOW_NOT_FOUND");
    const run = await runtime.startWorkflow(waiter, undefined, { workflowId: "w" });
    expect((await errorOf(run.signal("go", `${fits}x`))).code).toBe("ERR_PAYLOAD_TOO_LARGE");
    expect(await eventsOf(run)).toEqual(["RunStart"]);
  });

  test("rich values survive the round trip in inputs, steps, signals and results", async () => {
    const rich = {
      date: new Date(5),
      map: new Map([["a", new Set([1n, 2n])]]),
      bytes: new Uint8Array([1, 2, 3]),
      url: new URL("https://example.org/a?b=c"),
      nothing: undefined,
      error: new TypeError("outer", { cause: new Error("inner") }),
    };
    const workflow = defineWorkflow({ name: "rich", version: 1 }, async (ctx, input: unknown) => {
      const step = await ctx.step("rich", () => rich);
      return { input, step, signal: await ctx.waitForSignal("rich") };
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow, rich);
    await run.signal("rich", rich);
    const result = (await run.waitForCompletion()) as Record<string, typeof rich>;
    for (const part of ["input", "step", "signal"]) {
      expect(result[part]).toEqual(rich);
      expect(result[part]?.error.cause).toEqual(new Error("inner"));
      expect(Object.hasOwn(result[part] ?? {}, "nothing")).toBe(true);
    }
  });

  test("start delay, attributes and memo are reported, and nothing runs before the delay ends", async () => {
    await using runtime = await openIn(mode, [echo]);
    const from = runtime.now();
    const run = await runtime.startWorkflow(echo, 1, {
      startDelay: "20s",
      runTimeout: "1m",
      attributes: { customer: "ada" },
      memo: { note: "x", when: new Date(5) },
    });
    await runtime.sleep("10s");
    expect(runtime.executions("echo")).toBe(0);
    await runtime.restart();
    expect(await run.describe()).toMatchObject({
      status: "running",
      attributes: { customer: "ada" },
      memo: { note: "x", when: new Date(5) },
    });
    expect(await run.waitForCompletion()).toBe(1);
    expect(runtime.now() - from).toBeGreaterThanOrEqual(20_000);
    expect(runtime.executions("echo")).toBe(1);
  });
});

test("input, attributes and memo of a start share one payload limit", async () => {
  await using runtime = await TestRuntime.open({ workflows: [echo] });
  const part = "x".repeat(400_000);
  const start = (memo: string): Promise<unknown> =>
    runtime.runWorkflow(echo, part, { attributes: { part }, memo: { memo } });
  expect(await start("x".repeat(200_000))).toBe(part);
  await expect(start(part)).rejects.toMatchObject({
    code: "ERR_PAYLOAD_TOO_LARGE",
    field: "startWorkflow: input, attributes and memo",
    limitBytes: 1_048_576,
    actualBytes: 1_200_027,
  });
});

test("an invalid signal declaration is refused", () => {
  expect(() =>
    defineWorkflow({ name: "x", version: 1, signals: { a: 5 as never } }, async () => 1),
  ).toThrow(InvalidArgumentError);
});
