/**
 * Goal: where steps park, no charge of a saga stands without its order or its refund unless the run
 * needs attention, and a healthy run needs none. Method: one node and three, in every mode.
 */
import { defineWorkflow, NonRetryableError, type StepContext, type StepOptions } from "raftwork";
import { expect } from "vitest";
import { owedTexts } from "../../../../src/display/run-notes.ts";
import type { Context } from "../../../support/workflows.ts";
import { CALL_MODES, describeModes, openIn } from "../support/modes.ts";

const PARK = { retry: { maximumAttempts: 1, whenExhausted: "park" } } as const;

/** What clients throw when their request is aborted. */
const ABORT_ERRORS = {
  fetch: ({ reason }: AbortSignal) => reason as Error,
  axios: () =>
    Object.assign(new Error("canceled"), { name: "CanceledError", code: "ERR_CANCELED" }),
  other: () => new Error("stopped"),
};

/** An order that charges, waits for a day in its saga, and then for another day. */
function orderWith(log: string[], stepDefaults: StepOptions = PARK, isShipped = true) {
  return defineWorkflow({ name: "w", version: 1, stepDefaults }, async (ctx) => {
    const order = ctx.saga("order", async (saga) => {
      await saga.saga("pay", (pay) =>
        pay.step("charge", () => void log.push("charge"), {
          compensate: () => void log.push("refund"),
        }),
      );
      await saga.sleep("1d");
      if (!isShipped) throw new Error("no carrier");
    });
    await order.catch(() => {});
    await ctx.sleep("1d");
  });
}

function parking(body: (ctx: Context) => Promise<unknown>) {
  return defineWorkflow({ name: "w", version: 1, stepDefaults: PARK }, async (ctx) => body(ctx));
}

describeModes(CALL_MODES, (mode, test) => {
  for (const end of ["terminate", "timeout"] as const) {
    test(`a run that ends inside a saga needs attention (${end})`, async () => {
      const workflow = orderWith([]);
      await using runtime = await openIn(mode, [workflow]);
      const options = { workflowId: "a", runTimeout: "2h" };
      const run = await runtime.startWorkflow(workflow, undefined, options);
      await runtime.sleep("1h");
      await runtime.restart();
      const open = await run.describe();
      expect(open.needsLook).toBeNull();
      expect(open.pendingOperations.map(({ kind }) => kind).toSorted()).toEqual([
        "sleep",
        "timeout",
      ]);
      await (end === "terminate" ? run.terminate() : runtime.sleep("2h"));
      await runtime.restart();
      const ended = await run.describe();
      expect(ended).toMatchObject({ needsLook: "saga", leftParked: ["order#0/undo#0/"] });
      expect(owedTexts(ended)).toEqual([expect.stringContaining("inside the saga order,")]);
      await run.dismiss();
      expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
    });
  }

  test("a run that ends during the first step of a saga needs attention", async () => {
    const workflow = parking((ctx) =>
      ctx.saga("order", (saga) => saga.step("charge", () => runtime.sleep("1d"))),
    );
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1s");
    await run.terminate();
    expect((await run.describe()).leftParked).toEqual(["order#0/undo#0/", "order#0/step:charge#0"]);
  });

  for (const isAnswered of [true, false]) {
    test(`a fork answers for a charge that was in flight (answered: ${isAnswered})`, async () => {
      let charge = (): unknown => runtime.sleep("1d");
      const workflow = parking((ctx) =>
        ctx.saga("order", async (saga) => {
          await saga.step("reserve", () => {}, { compensate() {} });
          await saga.step("charge", () => charge(), { compensate() {} });
          await saga.sleep("1d");
        }),
      );
      await using runtime = await openIn(mode, [workflow]);
      const run = await runtime.startWorkflow(workflow);
      await runtime.sleep("1s");
      await run.terminate();
      expect(owedTexts(await run.describe()).join()).toContain("the step order / charge");
      charge = () => isAnswered || Promise.reject(new Error("503"));
      const fork = await run.fork();
      await runtime.sleep("1m");
      await fork.cancel();
      await runtime.sleep("1m");
      expect(await runtime.countNeedsLook()).toMatchObject({ all: isAnswered ? 0 : 1 });
    });
  }

  for (const isShipped of [true, false]) {
    test(`a run that ends after its saga needs none (shipped: ${isShipped})`, async () => {
      const workflow = orderWith([], PARK, isShipped);
      await using runtime = await openIn(mode, [workflow]);
      const run = await runtime.startWorkflow(workflow);
      await runtime.sleep("1h");
      await runtime.restart();
      await runtime.sleep("30h");
      await run.terminate();
      expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
    });
  }

  for (const [after, saga] of [
    ["1h", 1],
    ["30h", 0],
  ] as const) {
    test(`a fork answers for the saga that it continues (terminated after ${after})`, async () => {
      const log: string[] = [];
      const workflow = orderWith(log);
      await using runtime = await openIn(mode, [workflow]);
      const run = await runtime.startWorkflow(workflow);
      await runtime.sleep("1h");
      await run.terminate();
      const charged = log.length;
      const fork = await run.fork();
      expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
      await runtime.sleep(after);
      await fork.terminate();
      expect(await runtime.countNeedsLook()).toMatchObject({ all: saga, saga });
      expect(log).toHaveLength(charged);
    });
  }

  for (const call of ["runChild", "addCompensation"] as const) {
    test(`a saga without a step is reported while it is open (${call})`, async () => {
      const charge = defineWorkflow({ name: "charge", version: 1 }, async () => {});
      const workflow = parking(async (ctx) => {
        await ctx.saga("order", async (saga) => {
          await saga.sleep("1h");
          await (call === "runChild" ? saga.runChild(charge) : saga.addCompensation("a", () => {}));
          await saga.sleep("1h");
        });
        await ctx.sleep("1d");
      });
      await using runtime = await openIn(mode, [workflow, charge]);
      const reasons = [];
      for (const after of ["30m", "90m", "150m"] as const) {
        const run = await runtime.startWorkflow(workflow);
        await runtime.sleep(after);
        await run.terminate();
        reasons.push((await run.describe()).needsLook);
      }
      expect(reasons).toEqual([null, "saga", null]);
    });
  }

  for (const [client, errorOf] of Object.entries(ABORT_ERRORS)) {
    test(`a charge that a cancellation aborts is reported, and keeps its key (${client})`, async () => {
      const keys = new Set<string>();
      let isSlow = true;
      const charge = ({ abortSignal, idempotencyKey }: StepContext) =>
        new Promise<void>((resolve, reject) => {
          keys.add(idempotencyKey);
          if (isSlow) abortSignal.addEventListener("abort", () => reject(errorOf(abortSignal)));
          else resolve();
        });
      const workflow = parking((ctx) =>
        ctx.saga("order", (saga) =>
          saga.step("charge", charge, { cancellation: "try", compensate() {} }),
        ),
      );
      await using runtime = await openIn(mode, [workflow]);
      const run = await runtime.startWorkflow(workflow);
      await runtime.sleep("1s");
      await run.cancel();
      await expect(run.waitForCompletion()).rejects.toThrow("cancelled");
      expect((await run.describe()).leftParked).toEqual(["order#0/step:charge#0"]);
      isSlow = false;
      await (await run.fork()).waitForCompletion();
      expect(keys.size).toBe(1);
      expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
    });
  }

  const hangUp = Object.assign(new Error("socket hang up"), { code: "ECONNRESET" });
  for (const [name, error, options, leftParked] of [
    ["a broken connection", hangUp, { semantics: "atMostOnce" }, ["order#0/step:charge#0"]],
    ["a declined card", new NonRetryableError("declined"), {}, undefined],
  ] as const) {
    test(`a step that fails without parking is reported if it may have charged (${name})`, async () => {
      const workflow = parking((ctx) =>
        ctx
          .saga("order", (saga) =>
            saga.step("charge", () => Promise.reject(error), { ...options, compensate() {} }),
          )
          .catch(() => "sorry"),
      );
      await using runtime = await openIn(mode, [workflow]);
      const run = await runtime.startWorkflow(workflow);
      expect(await run.waitForCompletion()).toBe("sorry");
      await runtime.restart();
      // A killed leader may have lost an attempt.
      if (leftParked !== undefined || mode.cluster?.kills !== true)
        expect((await run.describe()).leftParked).toEqual(leftParked);
    });
  }
});
