/**
 * Goal: a step whose result cannot be stored neither ends its run nor repeats its effect unasked.
 * Method: one node and three, in every mode, counting the calls of the step.
 */
import {
  defineGraph,
  defineWorkflow,
  type StepOptions,
  UnserializableValueError,
  type WorkflowRun,
} from "raftwork";
import { TestCluster, TestRuntime } from "raftwork/testing";
import { expect, test as plainTest } from "vitest";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import type { Context } from "../../../support/workflows.ts";
import { CALL_MODES, describeModes, openIn } from "../support/modes.ts";

const SOON = { timeout: "6h" } as const;
const pay = (): unknown => new Response("paid");
const codeOf = (error: unknown): unknown => (error as { code: string }).code;

function parking<T>(body: (ctx: Context) => Promise<T>, stepDefaults?: StepOptions) {
  return defineWorkflow({ name: "w", version: 1, stepDefaults }, async (ctx) => body(ctx));
}

async function parkedOf(run: WorkflowRun): Promise<string[]> {
  const { pendingOperations } = await run.describe();
  return pendingOperations.filter(({ parked }) => parked).map(({ key }) => key);
}

plainTest("the log says why the step is parked, although it has attempts left", async () => {
  const lines: LogLine[] = [];
  const workflow = parking((ctx) => ctx.step("pay", pay));
  await using runtime = await TestRuntime.open({
    workflows: [workflow],
    logger: recordingLogger(lines),
  });
  await runtime.startWorkflow(workflow);
  await runtime.sleep("1h");
  expect(lines.map(({ message }) => message)).toContain(
    "a step returned a value that cannot be stored; it is parked",
  );
});

describeModes(CALL_MODES, (mode, test) => {
  const runOn = mode.cluster === null ? "any" : "others";

  for (const [what, result] of [
    ["cannot be stored", pay],
    ["is too large", () => "x".repeat(2 ** 20)],
  ] as const) {
    test(`a result that ${what} parks its step, which no plain retry repeats`, async () => {
      const workflow = parking((ctx) => ctx.step("pay", result, { runOn }));
      await using runtime = await openIn(mode, [workflow]);
      const run = await runtime.startWorkflow(workflow);
      await runtime.sleep("1h");
      const calls = runtime.executions("pay");
      await expect(run.retry()).rejects.toThrow("it has had its effect");
      await runtime.restart();
      await expect(run.retry()).rejects.toMatchObject({ code: "ERR_STEP_NOT_PARKED" });
      await run.pause();
      await run.resume();
      await runtime.sleep("1d");
      expect(await run.describe()).toMatchObject({
        needsLook: "parked",
        rootCause: expect.stringContaining("The step has had its effect"),
        pendingOperations: [{ parked: { hasEffect: true, canComplete: true } }],
      });
      await run.completeStep("pay", "receipt");
      expect(await run.waitForCompletion(SOON)).toBe("receipt");
      expect(runtime.executions("pay")).toBe(calls);
      expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
    });
  }

  for (const options of [{}, { totalTimeout: "1m" }, { semantics: "atMostOnce" }] as const) {
    test(`no catch sends the message again (${JSON.stringify(options)})`, async () => {
      const workflow = parking((ctx) =>
        ctx.step("pay", pay, { ...options, runOn }).catch(() => ctx.step("again", () => "again")),
      );
      await using runtime = await openIn(mode, [workflow]);
      const run = await runtime.startWorkflow(workflow);
      await runtime.sleep("1h");
      await runtime.restart();
      await run.signal("wake");
      await runtime.sleep("1h");
      expect(await parkedOf(run)).toEqual(["step:pay#0"]);
      await run.completeStep("pay", "receipt");
      expect(await run.waitForCompletion(SOON)).toBe("receipt");
      expect([runtime.executions("pay"), runtime.executions("again")]).toEqual([1, 0]);
    });
  }

  test("a graph node parks before its onFailure, and a retry by name runs the fixed code", async () => {
    let isFixed = false;
    const graph = defineGraph({
      name: "g",
      version: 1,
      start: "pay",
      nodes: {
        pay: {
          execute: () => ({ data: isFixed ? "paid" : pay() }),
          onFailure: () => [{ nodeName: "again" }],
        },
        again: () => {},
      },
    });
    await using runtime = await openIn(mode, [graph]);
    const run = await runtime.startWorkflow(graph, { initialState: {} });
    await runtime.sleep("1h");
    expect(await run.describe()).toMatchObject({
      needsLook: "parked",
      rootCause: expect.stringContaining("Deploy the fix, then retry the step by its name"),
      pendingOperations: [{ parked: { hasEffect: true, canComplete: false } }],
    });
    isFixed = true;
    await run.retry({ step: "pay" });
    await run.waitForCompletion(SOON);
    expect(runtime.executions("again")).toBe(0);
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  });

  for (const whenExhausted of ["park", "pause"] as const) {
    test(`a retry of another step passes it by, and one that names it repeats it (${whenExhausted})`, async () => {
      let isFixed = false;
      const mail = () => (isFixed ? "sent" : Promise.reject(new Error("down")));
      const retry = { maximumAttempts: 2, initialInterval: "1m", whenExhausted };
      const workflow = parking((ctx) =>
        Promise.all([
          ctx.step("pay", () => (isFixed ? "paid" : pay())),
          ctx.step("mail", mail, { retry }),
        ]),
      );
      await using runtime = await openIn(mode, [workflow]);
      const run = await runtime.startWorkflow(workflow);
      await runtime.sleep("1h");
      isFixed = true;
      await run.retry();
      await runtime.sleep("1h");
      expect((await run.describe()).pendingOperations).toMatchObject([{ key: "step:pay#0" }]);
      await run.retry({ step: "pay" });
      expect(await run.waitForCompletion(SOON)).toEqual(["paid", "sent"]);
    });
  }

  test("such an error that the function throws is retried like any other", async () => {
    const thrown = () => Promise.reject(new UnserializableValueError({ path: "x", reason: "no" }));
    const options = { runOn, retry: { maximumAttempts: 2 } } as const;
    const workflow = parking((ctx) => ctx.step("pay", thrown, options));
    await using runtime = await openIn(mode, [workflow]);
    await expect(runtime.runWorkflow(workflow)).rejects.toThrow(/failed after [2-9] attempts/);
  });

  test("the error of a rolled-back transaction parks at once, and a plain retry repeats it", async () => {
    let isFixed = false;
    const error = new UnserializableValueError({ path: "result", reason: "no" });
    const save = () =>
      isFixed ? "saved" : Promise.reject(Object.assign(error, { isRolledBack: true }));
    const options = { runOn, retry: { initialInterval: "1d" } } as const;
    const workflow = parking((ctx) => ctx.step("save", save, options));
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1h");
    expect(await parkedOf(run)).toEqual(["step:save#0"]);
    isFixed = true;
    await run.retry();
    expect(await run.waitForCompletion(SOON)).toBe("saved");
  });

  test("a cancelled run reports the step, and its fork repeats it with the same key", async () => {
    const keys = new Set<string>();
    const workflow = parking((ctx) =>
      ctx.step("pay", ({ idempotencyKey }) => (keys.add(idempotencyKey), pay())),
    );
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1h");
    await run.cancel();
    await runtime.sleep("1h");
    expect(await run.describe()).toMatchObject({ status: "cancelled", leftParked: ["step:pay#0"] });
    const fork = await run.fork();
    await runtime.sleep("1h");
    expect(await parkedOf(fork)).toEqual(["step:pay#0"]);
    expect(keys.size).toBe(1);
  });

  test("a saga that fails does not wait for the step, and its run reports it", async () => {
    const workflow = parking((ctx) =>
      ctx
        .saga("order", async (saga) => {
          await saga.step("reserve", () => 1, { compensate: () => {} });
          await Promise.all([
            saga.step("pay", pay),
            saga.sleep("1h").then(() => Promise.reject(new Error("sold out"))),
          ]);
        })
        .catch(() => "undone"),
    );
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    expect(await run.waitForCompletion(SOON)).toBe("undone");
    expect((await run.describe()).leftParked).toEqual(["order#0/step:pay#0"]);
  });
});

plainTest("a step of a handler parks, even with whenExhausted: fail", async () => {
  const workflow = parking(async (ctx) => {
    let receipt: unknown;
    ctx.onSignal("pay", async (handler) => {
      receipt = await handler.step("pay", pay, { retry: { whenExhausted: "fail" } });
    });
    await ctx.condition(() => receipt !== undefined);
    return receipt;
  });
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  const run = await runtime.startWorkflow(workflow);
  await run.signal("pay");
  await runtime.sleep("1h");
  await run.completeStep("pay", "receipt");
  expect(await run.waitForCompletion(SOON)).toBe("receipt");
});

plainTest.each<StepOptions>([{ totalTimeout: "1m" }, { semantics: "atMostOnce" }])(
  "a retry that names a parked step with %j repeats it",
  async (options) => {
    let isFixed = false;
    const workflow = parking((ctx) => ctx.step("pay", () => (isFixed ? "paid" : pay()), options));
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1h");
    await runtime.restart();
    isFixed = true;
    await run.retry({ step: "pay" });
    expect(await run.waitForCompletion(SOON)).toBe("paid");
  },
);

plainTest(
  "an atMostOnce step that is rolled back fails, because it may not be retried",
  async () => {
    const error = new UnserializableValueError({ path: "result", reason: "no" });
    const save = () => Promise.reject(Object.assign(error, { isRolledBack: true }));
    const workflow = parking((ctx) => ctx.step("save", save, { semantics: "atMostOnce" }));
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    await expect(runtime.runWorkflow(workflow)).rejects.toThrow("failed after 1 attempt");
  },
);

plainTest("a step with whenUnstorable: fail throws, whatever the defaults say", async () => {
  const retry = { whenUnstorable: "fail", whenExhausted: "park" } as const;
  const workflow = parking(async (ctx) => [
    await ctx.step("pay", pay, { retry }).catch(codeOf),
    await ctx
      .saga("order", (saga) => saga.step("pay", pay, { retry, compensate: () => {} }))
      .catch(codeOf),
  ]);
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  const run = await runtime.startWorkflow(workflow);
  expect(await run.waitForCompletion(SOON)).toEqual(Array(2).fill("ERR_UNSERIALIZABLE_VALUE"));
});

plainTest("a default of fail reaches an atMostOnce step", async () => {
  const once = (ctx: Context) => ctx.step("pay", pay, { semantics: "atMostOnce" }).catch(codeOf);
  const workflow = parking(once, { retry: { whenUnstorable: "fail" } });
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  expect(await runtime.runWorkflow(workflow)).toBe("ERR_UNSERIALIZABLE_VALUE");
});

plainTest("an unknown value of the option is refused", async () => {
  const retry = { whenUnstorable: "pause" as never };
  const workflow = parking((ctx) => ctx.step("s", pay, { retry }));
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  await expect(runtime.runWorkflow(workflow)).rejects.toThrow('to be "fail" or "park"');
});

plainTest.each([
  ["TestRuntime", TestRuntime],
  ["TestCluster", TestCluster],
])(
  "a test on a %s that awaits the run is told the step, the cause and the repair",
  async (_, kit) => {
    const workflow = parking((ctx) => ctx.step("pay", pay));
    await using runtime = await kit.open({ workflows: [workflow] });
    await expect(runtime.runWorkflow(workflow)).rejects.toThrow(
      /result of step "pay".*Response.*Return only the data.*Complete the step with the value/,
    );
  },
);
