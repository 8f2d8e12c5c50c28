/**
 * Goal: a charge whose saga was cut off, or whose result could not be stored, makes its run need
 * attention, and a healthy run needs none. Method: sagas and graphs with default options, on one
 * node and three, in every mode.
 */
import { defineGraph, defineWorkflow, type StepOptions } from "raftwork";
import { expect } from "vitest";
import { owedTexts } from "../../../../src/display/run-notes.ts";
import { summarizeStatus } from "../../../../src/display/status.ts";
import type { Context } from "../../../support/workflows.ts";
import { attempts, CALL_MODES, describeModes, openIn } from "../support/modes.ts";

const CUT = { needsLook: "saga", owes: "parked", leftParked: ["order#0/undo#0/"] };

/** An order that charges, and then does `rest` in its saga. */
function orderWith(log: string[], rest = (saga: Context): Promise<unknown> => saga.sleep("1d")) {
  return defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
    ctx.saga("order", async (saga) => {
      await saga.step("charge", () => void log.push("charge"), {
        compensate: () => void log.push("refund"),
      });
      await rest(saga);
    }),
  );
}

/** A graph that charges, polls every minute, and ends. */
function graphWith(polls: number, compensate?: () => void) {
  return defineGraph<object, { charge: void; poll: number }>({
    name: "g",
    version: 1,
    start: "charge",
    nodes: {
      charge: {
        execute: (ctx) => ({ nextNodes: [ctx.next("poll", polls)] }),
        ...(compensate && { compensate }),
      },
      poll: (ctx, _state, left) => ({
        nextNodes: left === 0 ? [] : [ctx.next("poll", left - 1, { delay: "1m" })],
      }),
    },
  });
}

/** An order whose charge returns what cannot be stored. It returns the code of its error. */
function refusedWith(log: unknown[], options: StepOptions, result: unknown) {
  const compensate = (receipt: unknown) => void log.push(receipt);
  return defineWorkflow({ name: "order", version: 1, stepDefaults: options }, async (ctx) =>
    ctx
      .saga("order", async (saga) => {
        await saga.step("charge", () => result, { compensate });
        throw Object.assign(new Error("no carrier"), { code: "NO_CARRIER" });
      })
      .catch((error: { code: string }) => error.code),
  );
}

describeModes(CALL_MODES, (mode, test) => {
  test("a saga whose parent fails says that it was cut off, until it is undone", async () => {
    const log: string[] = [];
    const order = orderWith(log);
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      await ctx.startChild(order, undefined, {
        workflowId: "child",
        parentClosePolicy: "terminate",
      });
      await ctx.sleep("1h");
      throw new Error("no stock");
    });
    await using runtime = await openIn(mode, [order, parent]);
    const run = await runtime.startWorkflow(parent);
    await expect(run.waitForCompletion()).rejects.toThrow("no stock");
    await run.dismiss();
    await runtime.restart();
    const child = await runtime.getRun("child").describe();
    expect(child).toMatchObject({ ...CUT, rootCause: expect.stringContaining("cut off") });
    expect(summarizeStatus(child, 0).text).toContain("cut off inside a saga");
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 1, saga: 1, parked: 0 });
    expect((await runtime.listRuns({ needsLook: true })).runs).toHaveLength(1);
    await (await runtime.getRun("child").fork()).cancel();
    await runtime.sleep("1m");
    expect([...new Set(log)]).toEqual(["charge", "refund"]);
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  });

  const RESTS: Record<string, (saga: Context, ship: () => void) => Promise<unknown>> = {
    "is retried": (saga, ship) => saga.step("ship", ship, { retry: { initialInterval: "1h" } }),
    "is overdue": (saga, ship) => saga.sleep("1h").then(() => saga.step("ship", ship)),
    "is in a child": (saga) => saga.runChild("parcel"),
  };
  for (const [name, rest] of Object.entries(RESTS)) {
    test(`a fork that starts cancelled undoes the saga without a shipment that ${name}`, async () => {
      const log: string[] = [];
      let isOpen = false;
      const ship = (): void => {
        if (!isOpen) throw new Error("no carrier");
        log.push("ship");
      };
      const parcel = defineWorkflow({ name: "parcel", version: 1 }, async (ctx) =>
        RESTS["is retried"]?.(ctx, ship),
      );
      const order = orderWith(log, (saga) => rest(saga, ship));
      await using runtime = await openIn(mode, [order, parcel]);
      const run = await runtime.startWorkflow(order, undefined, { runTimeout: "1m" });
      await runtime.sleep("1d");
      // An attempt that was lost with its leader may have shipped.
      const inDoubt = name === "is retried" && attempts(runtime, "ship") > 1 ? 1 : 0;
      isOpen = true;
      const fork = await run.fork({ cancelled: true });
      await runtime.sleep("1d");
      expect([...new Set(log)]).toEqual(["charge", "refund"]);
      expect(await fork.describe()).toMatchObject({ status: "cancelled" });
      expect(await runtime.countNeedsLook()).toMatchObject({ all: inDoubt, parked: inDoubt });
    });
  }

  test("a compensation may return what cannot be stored, because nothing reads it", async () => {
    const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
      ctx.saga("order", async (saga) => {
        saga.addCompensation("release", (): never => new Response("ok") as never);
        await saga.step("charge", () => {}, { compensate: () => "x".repeat(2 ** 20) as never });
        await saga.sleep("1d");
      }),
    );
    await using runtime = await openIn(mode, [order]);
    const run = await runtime.startWorkflow(order);
    await runtime.sleep("1m");
    await run.cancel();
    await runtime.sleep("1m");
    expect(await run.describe()).toMatchObject({ status: "cancelled", needsLook: null });
  });

  for (const undo of ["compensate", "addCompensation"]) {
    test(`a charge that starts as its parent fails is reported (${undo})`, async () => {
      const charged = new Set<string>();
      const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
        const charge = () => void charged.add(ctx.workflowId);
        for (let at = 0; at < 3; at += 1) await ctx.step("check", () => {});
        await ctx.saga("order", async (saga) => {
          if (undo === "addCompensation") saga.addCompensation("refund", () => {});
          await saga.step("charge", charge, undo === "compensate" ? { compensate() {} } : {});
          await saga.sleep("1d");
        });
      });
      const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx, steps: number) => {
        await ctx.startChild(order, undefined, {
          workflowId: `after-${steps}`,
          parentClosePolicy: "terminate",
        });
        for (let at = 0; at < steps; at += 1) await ctx.step("check", () => {});
        throw new Error("no stock");
      });
      await using runtime = await openIn(mode, [order, parent]);
      for (let steps = 0; steps < 8; steps += 1)
        await expect(runtime.runWorkflow(parent, steps)).rejects.toThrow("no stock");
      expect(charged.size).toBeGreaterThan(0);
      for (const id of charged)
        expect((await runtime.getRun(id).describe()).owes, id).toBe("parked");
    });
  }

  test("a saga that fills its history is listed, and not undone", async () => {
    const log: string[] = [];
    const order = orderWith(log, async (saga) => {
      for (;;) await saga.sleep("1m");
    });
    await using runtime = await openIn(mode, [order], { historyEventsMax: 20 });
    const run = await runtime.startWorkflow(order, undefined, { workflowId: "a" });
    await expect(run.waitForCompletion()).rejects.toThrow("cancelled: true");
    expect(await run.describe()).toMatchObject({ ...CUT, needsLook: "failed" });
    await runtime.startWorkflow(order, undefined, { workflowId: "a", ifClosed: "startNew" });
    expect(await runtime.getRun("a", { runNumber: 1 }).describe()).toMatchObject(CUT);
    expect(log).not.toContain("refund");
  });

  test("a saga that has timed out stops counting when it is deleted", async () => {
    const order = orderWith([]);
    await using runtime = await openIn(mode, [order]);
    const run = await runtime.startWorkflow(order, undefined, { runTimeout: "1m" });
    await runtime.startWorkflow(order, undefined, { runTimeout: "1m" });
    await runtime.sleep("2m");
    await run.delete();
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 1, saga: 1 });
  });

  test("sagas that have closed, or have nothing to undo, need no attention", async () => {
    const undoable = { compensate() {}, retry: { maximumAttempts: 2 } };
    const decline = () => Promise.reject(new Error("declined"));
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      await ctx.saga("done", (saga) => saga.step("a", () => {}, undoable));
      await ctx.saga("undone", (saga) => saga.step("a", decline, undoable)).catch(() => {});
      await ctx.saga("brief", async (saga) => saga.addCompensation("a", () => {}));
      for (const late of [() => {}, decline]) {
        await ctx.saga("unawaited", async (saga) => void saga.step("a", late, undoable));
        await ctx.saga("raced", (saga) =>
          Promise.race([saga.step("cached", () => {}), saga.step("a", late, undoable)]),
        );
      }
      await ctx.saga("reads", (saga) => saga.step("a", () => {}).then(() => saga.sleep("1d")));
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1h");
    await run.terminate();
    expect((await run.describe()).leftParked).toBeUndefined();
  });

  test("a graph with a compensation is reported until its fork completes", async () => {
    const graph = graphWith(5, () => {});
    await using runtime = await openIn(mode, [graph]);
    const run = await runtime.startWorkflow(graph, { initialState: {} });
    await runtime.sleep("90s");
    await run.terminate();
    const cut = await run.describe();
    expect(cut).toMatchObject({ needsLook: "saga", leftParked: ["undo#0/"] });
    expect(owedTexts(cut)).toEqual([expect.stringContaining("inside its graph,")]);
    await (await run.fork()).waitForCompletion();
    expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
  });

  for (const saga of [0, 1]) {
    test(`a graph that has continued as new is reported (compensations: ${saga})`, async () => {
      const graph = graphWith(100, saga === 0 ? undefined : () => {});
      await using runtime = await openIn(mode, [graph], { historyEventsMax: 40 });
      await runtime.startWorkflow(
        graph,
        { initialState: {} },
        { workflowId: "a", runTimeout: "25m" },
      );
      await runtime.sleep("1h");
      expect((await runtime.getRun("a").describe()).runNumber).toBeGreaterThan(1);
      expect(await runtime.countNeedsLook()).toMatchObject({ all: saga, saga });
    });
  }

  for (const [code, result] of [
    ["ERR_UNSERIALIZABLE_VALUE", new Response("paid")],
    ["ERR_PAYLOAD_TOO_LARGE", "x".repeat(2 ** 20)],
  ] as const) {
    test(`a charge whose result cannot be stored is listed (${code})`, async () => {
      const order = refusedWith([], { retry: { whenUnstorable: "fail" } }, result);
      await using runtime = await openIn(mode, [order]);
      const run = await runtime.startWorkflow(order);
      expect(await run.waitForCompletion()).toBe(code);
      expect((await run.describe()).leftParked).toEqual(["order#0/step:charge#0"]);
    });

    test(`a charge whose result cannot be stored parks (${code})`, async () => {
      const refunds: unknown[] = [];
      const order = refusedWith(refunds, {}, result);
      await using runtime = await openIn(mode, [order]);
      const run = await runtime.startWorkflow(order);
      await runtime.sleep("1h");
      expect(await run.describe()).toMatchObject({
        rootCause: expect.stringContaining("Complete the step with the value"),
        pendingOperations: [{ parked: { isOutcomeUnknown: true } }],
      });
      await run.completeStep("charge", "receipt");
      expect(await run.waitForCompletion()).toBe("NO_CARRIER");
      expect([...new Set(refunds)]).toEqual(["receipt"]);
      expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
    });
  }
});
