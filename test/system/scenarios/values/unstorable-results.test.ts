/**
 * Goal: with `whenUnstorable: "park"`, a step whose result cannot be stored neither ends its run
 * nor repeats its effect unasked. Method: one node and three, in every mode, counting the calls of
 * the step.
 */
import {
  defineGraph,
  defineWorkflow,
  type StepOptions,
  UnserializableValueError,
  type WorkflowRun,
} from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test as plainTest } from "vitest";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import type { Context } from "../../../support/workflows.ts";
import { CALL_MODES, describeModes, openIn } from "../support/modes.ts";

const PARK = { retry: { whenUnstorable: "park" } } as const;
const SOON = { timeout: "6h" } as const;
const pay = (): unknown => new Response("paid");
const codeOf = (error: unknown): unknown => (error as { code: string }).code;

function parking<T>(body: (ctx: Context) => Promise<T>, stepDefaults: StepOptions = PARK) {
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

plainTest("a default parks a step of a handler, and one with whenExhausted: fail", async () => {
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
  "a step with %j fails, and its run reports it even if the error is caught",
  async (options) => {
    const workflow = parking((ctx) => ctx.step("pay", pay, options).catch(codeOf));
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1h");
    expect(await parkedOf(run)).toEqual([]);
    expect(await run.waitForCompletion(SOON)).toBe("ERR_UNSERIALIZABLE_VALUE");
    expect(await run.describe()).toMatchObject({ needsLook: "parked", leftParked: ["step:pay#0"] });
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

plainTest(
  "without the option, a plain retry repeats a parked step with a compensation",
  async () => {
    let isFixed = false;
    const charge = () => (isFixed ? "paid" : pay());
    const workflow = parking(
      (ctx) => ctx.saga("order", (saga) => saga.step("pay", charge, { compensate: () => {} })),
      { retry: { whenExhausted: "park" } },
    );
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1h");
    isFixed = true;
    await run.retry();
    expect(await run.waitForCompletion(SOON)).toBe("paid");
  },
);

plainTest.each<[string, (ctx: Context) => Promise<unknown>]>([
  [
    '"fail" or "park"',
    (ctx) => ctx.step("s", pay, { retry: { whenUnstorable: "pause" as never } }),
  ],
  ['"fail" with totalTimeout', (ctx) => ctx.step("s", pay, { ...PARK, totalTimeout: "1m" })],
  [
    '"fail" for a compensation',
    (ctx) => ctx.saga("order", async (saga) => saga.addCompensation("undo", () => {}, PARK)),
  ],
])("the option is refused unless it is %s", async (expected, body) => {
  const workflow = parking(body, {});
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  await expect(runtime.runWorkflow(workflow)).rejects.toThrow(`whenUnstorable to be ${expected}`);
});

plainTest("the option is refused for a graph node, which has dead letters", () => {
  const nodes = { pay: { ...PARK, execute: () => ({}) } };
  expect(() => defineGraph({ name: "g", version: 1, nodes, start: "pay" } as never)).toThrow(
    /whenUnstorable.*deadLetter/,
  );
});
