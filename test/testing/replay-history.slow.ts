/**
 * Goal: recorded histories show before a deployment what new code would do with them. Method:
 * through the public API.
 */
import { type AnyWorkflow, defineWorkflow, NonDeterminismError } from "raftwork";
import { recordHistory, replayHistory, TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { errorOf } from "../support/promises.ts";

interface Variant {
  /** Name of the first step. */
  readonly charge?: string;
  readonly price?: number;
  readonly returns?: boolean;
  readonly foreign?: boolean;
}

let steps = 0;

function order({ charge = "charge", price = 5, returns = true, foreign = false }: Variant = {}) {
  return defineWorkflow({ name: "order", version: 1 }, async (ctx, id: string) => {
    const state = await ctx.replicatedVar("state", { price, when: new Date(ctx.now()) });
    const paid = await ctx
      .step(
        charge,
        ({ attempt }) => {
          steps += 1;
          if (attempt < 3) throw new RangeError("declined");
          return { id, bytes: new Uint8Array([1, 2]) };
        },
        { retry: { initialInterval: 10 } },
      )
      .catch((error: Error) => error.message);
    if (foreign) await new Promise(() => {});
    await ctx.sleep("1h");
    void Promise.reject(new Error("a stray rejection ends no process"));
    const approved = await ctx.waitForSignal("approved", { timeout: "1d" });
    if (!returns) await ctx.waitForSignal("never");
    return { paid, approved, state: state.value, dice: ctx.random() };
  });
}

/** The history of an order, complete, as text. */
async function recorded(definition: AnyWorkflow = order()): Promise<string> {
  await using runtime = await TestRuntime.open({ workflows: [definition] });
  const run = await runtime.startWorkflow("order", "o-1", { workflowId: "o" });
  await runtime.sleep("2h");
  await run.signal("approved", { by: new Map([["ada", 1n]]) });
  await run.waitForCompletion();
  return await recordHistory(run.history());
}

describe("replayHistory", () => {
  test("accepts the output of history() and recorded histories, and runs no step", async () => {
    await using runtime = await TestRuntime.open({ workflows: [order()] });
    const run = await runtime.startWorkflow(order(), "o-1");
    await runtime.sleep("2h");
    // Of a run in progress, and later of one that has ended.
    const before = steps;
    expect(await replayHistory(order(), run.history())).toEqual({ events: 6, mismatches: [] });
    await run.signal("approved", true);
    await run.waitForCompletion();
    const events = await Array.fromAsync(run.history());
    expect(await replayHistory(order(), events)).toEqual({ events: 7, mismatches: [] });
    const text = await recordHistory(events);
    expect(await replayHistory(order(), text)).toEqual({ events: 7, mismatches: [] });
    expect(steps).toBe(before);
  });

  test.each<[string, (text: string) => string]>([
    ["a byte-order mark", (text) => `\ufeff${text}`],
    ["trailing spaces", (text) => text.replaceAll("\n", " \t\n")],
    ["indentation and blank lines", (text) => `\n${text}`.replaceAll("\n", "\n\n    ")],
    ["CR as line end", (text) => text.replaceAll("\n", "\r")],
  ])("a recording may have %s", async (_name, saved) => {
    const text = saved(await recorded());
    expect(await replayHistory(order(), text)).toEqual({ events: 7, mismatches: [] });
  });

  test("a recording in UTF-16 that was read as UTF-8 is refused with that cause", async () => {
    const text = Buffer.from(`\ufeff${await recorded()}`, "utf16le").toString();
    await expect(replayHistory(order(), text)).rejects.toThrow("UTF-16 that was read as UTF-8");
  });

  test.each([5, null, {}, [5]])("input that is not a history is refused: %j", async (input) => {
    await expect(recordHistory(input as never)).rejects.toMatchObject({ field: "the history" });
    await expect(replayHistory(order(), input as never)).rejects.toMatchObject({
      field: "the history",
    });
  });

  test("reports divergence with the expected operation and its position", async () => {
    const error = await errorOf(replayHistory(order({ charge: "bill" }), await recorded()));
    expect(error).toMatchObject({
      code: "ERR_NON_DETERMINISM",
      expectedKey: "step:charge#0",
      createdKeys: ["step:bill#0"],
    });
    expect(error.message).toContain("at history index 2");
    expect(error.message).toContain("replay-history.slow.ts");
  });

  test("reports a function that does not return where the run completed, and a non-durable await", async () => {
    const text = await recorded();
    expect(await errorOf(replayHistory(order({ returns: false }), text))).toMatchObject({
      code: "ERR_NON_DETERMINISM",
      expectedKey: "RunComplete",
      createdKeys: ["signal:never#0"],
    });
    expect((await errorOf(replayHistory(order({ foreign: true }), text))).code).toBe(
      "ERR_NON_DURABLE_AWAIT",
    );
  });

  test("reports values and results that differ", async () => {
    const { mismatches } = await replayHistory(order({ price: 7 }), await recorded());
    expect(mismatches.map(({ key, path }) => `${key} ${path}`)).toEqual(["var:state#0 .price"]);
  });

  test("also replays failed, cancelled, terminated and timed out runs", async () => {
    const waiter = defineWorkflow({ name: "waiter", version: 1 }, async (ctx, fails: boolean) => {
      if (fails) throw new TypeError("no luck");
      await ctx.waitForSignal("never");
    });
    await using runtime = await TestRuntime.open({ workflows: [waiter] });
    const start = (fails: boolean, runTimeout?: "1h") =>
      runtime.startWorkflow(waiter, fails, { runTimeout });
    const runs = [
      await start(true),
      await start(false),
      await start(false),
      await start(false, "1h"),
    ];
    await runtime.sleep("1m");
    await runs[1]?.cancel();
    await runs[2]?.terminate();
    await runtime.sleep("2h");
    const statuses: string[] = [];
    for (const run of runs) {
      statuses.push((await run.describe()).status);
      expect((await replayHistory(waiter, await recordHistory(run.history()))).mismatches).toEqual(
        [],
      );
    }
    expect(statuses).toEqual(["failed", "cancelled", "terminated", "timedOut"]);
  });

  test("accepts the history of a run that has continued as new", async () => {
    const life = defineWorkflow({ name: "life", version: 1 }, async (ctx, n: number) => {
      await ctx.sleep("1h");
      if (n < 1) await ctx.continueAsNew(n + 1);
    });
    await using runtime = await TestRuntime.open({ workflows: [life] });
    await runtime.runWorkflow(life, 0, { workflowId: "a" });
    const first = runtime.getRun("a", { runNumber: 1 });
    expect((await replayHistory(life, first.history())).mismatches).toEqual([]);
    const mortal = defineWorkflow({ name: "life", version: 1 }, async (ctx, _n: number) => {
      await ctx.sleep("1h");
    });
    await expect(replayHistory(mortal, first.history())).rejects.toThrow(NonDeterminismError);
  });

  test("refuses a history that does not belong to the definition", async () => {
    const text = await recorded();
    const other = defineWorkflow({ name: "order", version: 2 }, async () => 1);
    const wrong: [unknown, unknown, string][] = [
      [other, text, "version 2"],
      [{}, text, "defineWorkflow()"],
      [order(), "", "raftwork history 1"],
      [order(), text.split("\n").slice(0, 1).join("\n"), "starts at its first event"],
      [order(), text.replace(/^\d/m, "x"), "two numbers"],
      [order(), [{ index: 0, time: 1, type: "RunStart", key: null, value: 1 }], "a copy"],
    ];
    for (const [definition, history, message] of wrong) {
      const error = await errorOf(replayHistory(definition as AnyWorkflow, history as string));
      expect(error).toMatchObject({ code: "ERR_INVALID_ARGUMENT" });
      expect(error.message).toContain(message);
    }
  });
});
