/**
 * Goal: a start under a used id is refused if it is another job, and not if it is a repeat. Method:
 * one node and three, also through the client, on PostgreSQL and with the archive.
 */
import { defineGraph, defineWorkflow, update, WorkflowInputConflictError } from "raftwork";
import { expect } from "vitest";
import { z } from "zod";
import { errorOf } from "../../../support/promises.ts";
import { CALL_MODES, describeModes, openIn, withArchive, withPostgres } from "../support/modes.ts";

const CONFLICT = "ERR_WORKFLOW_INPUT_CONFLICT";
const id = { workflowId: "order-7" };

const refund = defineWorkflow({ name: "refund", version: 1 }, async (ctx, input: unknown) =>
  ctx.step("refund", () => input),
);
const updates = { input: update<() => number>() };
const waiter = defineWorkflow(
  { name: "waiter", version: 1, updates },
  async (ctx, input: number) => {
    ctx.onUpdate("input", { handle: () => input });
    await ctx.waitForSignal("go");
    return input;
  },
);

/** Resolves with `started`, or with the code of the refusal. */
const outcomeOf = (start: Promise<{ started: boolean }>) =>
  start.then(
    ({ started }) => started,
    ({ code }) => code,
  );

describeModes(withArchive(withPostgres(CALL_MODES)), (mode, test) => {
  test("a refund of 25 under the id of a refund of 10 is refused, also after a restart", async () => {
    await using runtime = await openIn(mode, [refund]);
    await runtime.runWorkflow(refund, { cents: 1000 }, id);
    await runtime.restart();
    const error = await errorOf(runtime.runWorkflow(refund, { cents: 2500 }, id));
    expect(error).toBeInstanceOf(WorkflowInputConflictError);
    expect(error.message).toBe(
      'Workflow id "order-7" was started with another input. Give new work a new id, or pass ifRunning: "useExisting" to get the existing run whatever its input',
    );
    expect(await runtime.runWorkflow(refund, { cents: 1000 }, id)).toEqual({ cents: 1000 });
    expect(await runtime.countRuns()).toBe(1);
  });

  test("an open run refuses another input, unless the start is meant for whatever run there is", async () => {
    await using runtime = await openIn(mode, [waiter]);
    const start = (options) => outcomeOf(runtime.startWorkflow(waiter, 2, { ...id, ...options }));
    const run = await runtime.startWorkflow(waiter, 1, id);
    expect(await start({})).toBe(CONFLICT);
    expect(await start({ ifClosed: "startNew" })).toBe(CONFLICT);
    expect(await start({ ifRunning: "fail" })).toBe("ERR_WORKFLOW_ALREADY_STARTED");
    expect(await start({ ifRunning: "useExisting" })).toBe(false);
    expect(await start({ ifClosed: "useExisting" })).toBe(false);
    expect(await start({ debounce: { wait: "1s" }, ifClosed: "fail" })).toBe(false);
    expect(await runtime.updateWithStart(waiter, { ...id, input: 2 }, "input")).toBe(1);
    expect(await start({ signal: { name: "go" } })).toBe(false);
    expect(await run.waitForCompletion()).toBe(1);
    // The exemption does not depend on whether the run has ended by then.
    expect(await start({ ifRunning: "useExisting" })).toBe(false);
    expect(await start({ ifClosed: "startNew" })).toBe(true);
    expect(await start({})).toBe(false);
    expect(await outcomeOf(runtime.startWorkflow(waiter, 1, id))).toBe(CONFLICT);
  });

  test("a repeat is accepted with its keys in another order, and after the schema has gained a default", async () => {
    const order = z.object({ sku: z.string(), count: z.coerce.number() });
    const define = (version, input) =>
      defineWorkflow({ name: "order", version, input }, async (_ctx, given) => given);
    const first = define(1, order);
    const second = define(2, order.extend({ currency: z.string().default("EUR") }));
    await using runtime = await openIn(mode, [first, second]);
    const start = (workflow, input) => outcomeOf(runtime.startWorkflow(workflow, input, id));
    expect(await start(first, { sku: "a", count: 2 })).toBe(true);
    expect(await start(first, { count: 2, sku: "a" })).toBe(false);
    expect(await start(first, { sku: "a", count: "2", deliveredAt: 5 })).toBe(false);
    expect(await start(second, { sku: "a", count: 2 })).toBe(false);
    expect(await start(second, { sku: "a", count: 2, currency: "USD" })).toBe(CONFLICT);
    expect(await start(second, { sku: "a", count: 3 })).toBe(CONFLICT);
  });

  test("what one caller sends is not taken for what the schema made of another's input", async () => {
    const input = z.number().transform((euros) => euros * 100);
    const pay = defineWorkflow({ name: "pay", version: 1, input }, async (_ctx, cents) => cents);
    await using runtime = await openIn(mode, [pay]);
    expect(await runtime.runWorkflow(pay, 10, id)).toBe(1000);
    expect(await outcomeOf(runtime.startWorkflow(pay, 1000, id))).toBe(CONFLICT);
  });

  test("a start is compared with the input that began the chain, also after a fork", async () => {
    const counter = defineWorkflow({ name: "counter", version: 1 }, async (ctx, count: number) =>
      count < 3 ? ctx.continueAsNew(count + 1) : count,
    );
    await using runtime = await openIn(mode, [counter]);
    const start = (input, to = id) => outcomeOf(runtime.startWorkflow(counter, input, to));
    await runtime.runWorkflow(counter, 1, id);
    expect([await start(1), await start(3)]).toEqual([false, CONFLICT]);
    const run = runtime.getRun(id.workflowId);
    await (await run.fork({ from: 0, input: 8 })).waitForCompletion();
    expect([await start(1), await start(3)]).toEqual([false, CONFLICT]);
    const copy = { workflowId: "copy" };
    await run.fork({ from: 0, ...copy });
    expect([await start(8, copy), await start(1, copy)]).toEqual([false, CONFLICT]);
  });

  test("a workflow's own start is refused too, and so is another input for the id of its child", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      await (await ctx.startChild(refund, 10, id)).waitForCompletion();
      const outcomes = [];
      for (const input of [10, 25])
        outcomes.push(await outcomeOf(ctx.startWorkflow(refund, input, id)));
      const existing = await ctx.startWorkflow(refund, 25, { ...id, ifClosed: "useExisting" });
      return [...outcomes, existing.started];
    });
    await using runtime = await openIn(mode, [parent, refund]);
    expect(await runtime.runWorkflow(parent)).toEqual([false, CONFLICT, false]);
    expect(await outcomeOf(runtime.startWorkflow(refund, 25, id))).toBe(CONFLICT);
  });

  test("a graph refuses another initial state", async () => {
    const graph = defineGraph({
      name: "graph",
      version: 1,
      nodes: { only: async () => ({}) },
      start: "only",
    });
    await using runtime = await openIn(mode, [graph]);
    const start = (cents) =>
      outcomeOf(runtime.startWorkflow(graph, { initialState: { cents } }, id));
    expect([await start(10), await start(10), await start(25)]).toEqual([true, false, CONFLICT]);
  });

  test("terminateExisting leaves the run of another workflow alone", async () => {
    const next = defineWorkflow({ name: "waiter", version: 2 }, async () => "replaced");
    const options = { ...id, ifRunning: "terminateExisting" } as const;
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) =>
      outcomeOf(ctx.startChild(refund, 1, options)),
    );
    await using runtime = await openIn(mode, [waiter, next, refund, parent]);
    const run = await runtime.startWorkflow(waiter, 1, id);
    const error = await errorOf(runtime.startWorkflow(refund, 1, options));
    expect(error.code).toBe("ERR_WORKFLOW_ID_CONFLICT");
    expect(await runtime.runWorkflow(parent)).toBe("ERR_WORKFLOW_ID_CONFLICT");
    expect((await run.describe()).status).toBe("running");
    expect(await runtime.runWorkflow(next, undefined, options)).toBe("replaced");
  });
});
