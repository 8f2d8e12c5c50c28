/**
 * Goal: an instance of a registered class passes through every kind of value, and a node without
 * the type blocks the run wherever the instance arrives. Method: one node and three, in every mode.
 */
import { defineGraph, defineWorkflow, registerType, type WorkflowContext } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { EncodedInstance } from "../../../../src/model/values/value-types.ts";
import { forgetTypes, Money, registerMoney } from "../../../support/money.ts";
import { errorOf } from "../../../support/promises.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

beforeEach(registerMoney);
afterEach(forgetTypes);

const addOne = defineWorkflow({ name: "addOne", version: 1 }, async (_ctx, sum: Money) =>
  sum.plus(1),
);
const centsOf = (value: unknown): number => (value as Money).cents;

describeModes(MODES, (mode, test) => {
  test("every kind of value carries an instance", async () => {
    const till = defineWorkflow<Money, Money>({ name: "till", version: 1 }, async (ctx, input) => {
      if (input.cents === 0) return ctx.continueAsNew(input.plus(1));
      const sum = await ctx.replicatedVar("sum", input);
      const paid = ctx.promise<Money>("paid");
      ctx.onQuery("with", (more: Money) => sum.value.plus(more.cents));
      ctx.onUpdate("add", {
        validate: (more: Money) => more.plus(0),
        handle: async (_ctx, more: Money) => ({
          id: paid.id,
          sum: await sum.update((before) => before.plus(more.cents)),
        }),
      });
      const sent = await ctx.waitForSignal<Money>("sent");
      const { cents } = await paid.value;
      const stepped = await ctx.step("count", async (step) => {
        if (step.lastHeartbeat === undefined) {
          step.heartbeat(sent);
          throw new Error("again");
        }
        await step.stream("coins").write(step.lastHeartbeat);
        return sum.value.plus(cents + centsOf(step.lastHeartbeat));
      });
      return ctx.runChild(addOne, stepped);
    });
    await using runtime = await openIn(mode, [till, addOne]);
    await runtime.startWorkflow(till, new Money(0), { workflowId: "t", memo: { m: new Money(7) } });
    await runtime.sleep("5s");
    const run = runtime.getRun("t");
    const added = (await run.update("add", new Money(10))) as { id: string; sum: Money };
    expect([added.sum, await run.query("with", new Money(1))].map(centsOf)).toEqual([11, 12]);
    const { variables, memo } = await run.describe();
    expect([variables["sum"], memo["m"]].map(centsOf)).toEqual([11, 7]);
    await runtime.restart();
    await run.signal("sent", new Money(100));
    await runtime.resolvePromise(added.id, new Money(1000));
    expect(centsOf(await run.waitForCompletion())).toBe(1112);
    const chunks = [];
    for await (const part of run.stream("coins"))
      if (part.type === "chunk") chunks.push(part.chunk);
    expect(centsOf(chunks.at(-1))).toBe(100);
    expect(centsOf(await (await run.fork({ from: "step:count#0" })).waitForCompletion())).toBe(
      1112,
    );
  });

  test("a graph notices that a node has replaced an instance in its state", async () => {
    const graph = defineGraph<{ sum: Money; list: Money[] }, { first: void; second: Money }>({
      name: "graph",
      version: 1,
      start: "first",
      nodes: {
        first: (ctx, { sum }) => ({
          globalState: { sum: sum.plus(1), list: [sum.plus(2)] },
          nextNodes: [ctx.next("second", new Money(10))],
        }),
        second: (_ctx, { sum }, more) => ({ update: { sum: sum.plus(more.cents) } }),
      },
    });
    await using runtime = await openIn(mode, [graph]);
    const initialState = { sum: new Money(0), list: [new Money(0)] };
    const { sum, list } = await runtime.runWorkflow(graph, { initialState });
    expect([sum, ...list].map(centsOf)).toEqual([11, 2]);
  });

  test("a schedule notices that an instance in its input has changed", async () => {
    await using runtime = await openIn(mode, [addOne]);
    const options = { scheduleId: "s", every: "1d", input: new Money(1) } as const;
    const schedule = await runtime.schedule(addOne, options);
    await schedule.update({ input: new Money(2) });
    expect(centsOf(await (await schedule.trigger()).waitForCompletion())).toBe(3);
  });
});

test("the methods of an instance in a variable may write to its fields", async () => {
  const cached = defineWorkflow({ name: "cached", version: 1 }, async (ctx) => {
    const { value } = await ctx.replicatedVar("sum", { total: new Money(1) });
    return [Object.isFrozen(value), Object.isFrozen(value.total)];
  });
  await using runtime = await TestRuntime.open({ workflows: [cached] });
  expect(await runtime.runWorkflow(cached)).toEqual([true, false]);
});

describe("a node without the type", () => {
  const five = defineWorkflow({ name: "five", version: 1 }, async () => new Money(5));
  const handled = (ctx: WorkflowContext, listen: (take: (value: unknown) => void) => void) => {
    let taken: unknown;
    listen((value) => {
      taken = value;
    });
    return ctx.condition(() => taken !== undefined).then(() => taken);
  };
  const SOURCES: Record<string, (ctx: WorkflowContext, input: unknown) => Promise<unknown>> = {
    input: async (_ctx, input) => input,
    step: (ctx) => ctx.step("five", () => new Money(5)),
    variable: async (ctx) => (await ctx.replicatedVar("five", () => new Money(5))).value,
    child: (ctx) => ctx.runChild(five),
    signal: (ctx) => ctx.waitForSignal("five"),
    handler: (ctx) => handled(ctx, (take) => ctx.onSignal("five", (_ctx, value) => take(value))),
    update: (ctx) =>
      handled(ctx, (take) => ctx.onUpdate("five", { handle: (_ctx, value) => take(value) })),
  };

  test.each(Object.entries(SOURCES))("blocks a run at a %s", async (source, read) => {
    const reader = defineWorkflow({ name: "reader", version: 1 }, async (ctx, input: unknown) => {
      const value = await read(ctx, input).catch(() => "caught");
      await ctx.waitForSignal("end");
      return centsOf(value);
    });
    await using runtime = await TestRuntime.open({ workflows: [reader, five] });
    const run = await runtime.startWorkflow(reader, source === "input" ? new Money(5) : null);
    if (source === "update") await run.update("five", new Money(5));
    else if (source === "signal" || source === "handler") await run.signal("five", new Money(5));
    await runtime.sleep("1s");
    forgetTypes();
    await runtime.restart();
    await run.signal("end");
    await runtime.sleep("1m");
    expect(await run.describe()).toMatchObject({
      status: "running",
      blockedBy: expect.stringContaining('Type "Money" is not registered'),
    });
    registerMoney();
    await run.retry();
    expect(await run.waitForCompletion()).toBe(5);
  });

  test("does not refuse an update that was accepted before its run started", async () => {
    const late = defineWorkflow({ name: "late", version: 1 }, async (ctx) => {
      ctx.onUpdate("five", { validate: () => {}, handle: (_ctx, value) => centsOf(value) });
      await ctx.waitForSignal("end");
    });
    await using runtime = await TestRuntime.open({ workflows: [late] });
    const run = await runtime.startWorkflow(late, undefined, { startDelay: "1m" });
    const update = await run.startUpdate("five", { input: new Money(5) });
    forgetTypes();
    await runtime.sleep("2m");
    expect((await run.describe()).blockedBy).toContain("Money");
    registerMoney();
    await run.retry();
    expect(await update.result()).toBe(5);
  });

  test("fails only the command that has an instance", async () => {
    await using runtime = await TestRuntime.open({ workflows: [] });
    runtime.registerCommandHandler("add", (sum: Money) => sum.plus(1));
    runtime.registerCommandHandler("ping", () => "pong");
    const send = (command: string, params?: Money) => runtime.broadcastCommand({ command, params });
    expect(centsOf((await send("add", new Money(1)))[0]?.result)).toBe(2);
    forgetTypes();
    // What a client that has the type sends.
    const params = new EncodedInstance({ "raftwork:type": "Money", value: 1n }) as never;
    expect(await send("add", params)).toMatchObject([
      { error: { code: "ERR_TYPE_NOT_REGISTERED" } },
    ]);
    expect(await send("ping")).toMatchObject([{ result: "pong" }]);
    // What another node that has the type returns.
    runtime.registerCommandHandler("price", () => params);
    expect((await errorOf(send("price"))).code).toBe("ERR_TYPE_NOT_REGISTERED");
    expect(await send("ping")).toMatchObject([{ result: "pong" }]);
  });

  test("lists the other schedules", async () => {
    await using runtime = await TestRuntime.open({ workflows: [addOne] });
    await runtime.schedule(addOne, { scheduleId: "typed", every: "1d", input: new Money(1) });
    await runtime.schedule("addOne", { scheduleId: "plain", every: "1d" });
    forgetTypes();
    await runtime.restart();
    expect(await runtime.listSchedules()).toMatchObject({
      schedules: [{ scheduleId: "plain" }],
      blocked: ["typed"],
    });
  });

  test("describes a run with the encoded form if `decode` throws", async () => {
    await using runtime = await TestRuntime.open({ workflows: [five] });
    const run = await runtime.startWorkflow(five, undefined, { memo: { m: new Money(7) } });
    await run.waitForCompletion();
    forgetTypes();
    const decode = (): Money => {
      throw new Error("old format");
    };
    registerType({ name: "Money", is: (value) => value instanceof Money, encode: centsOf, decode });
    expect((await run.describe()).memo).toEqual({ m: { "raftwork:type": "Money", value: 7n } });
    const values: unknown[] = [];
    for await (const { value } of run.history()) values.push(value);
    expect(values.at(-1)).toEqual({ "raftwork:type": "Money", value: 5n });
  });

  test("describes a run with the encoded form, and refuses to return its result", async () => {
    await using runtime = await TestRuntime.open({ workflows: [five] });
    const run = await runtime.startWorkflow(five, undefined, { memo: { m: new Money(7) } });
    await run.waitForCompletion();
    forgetTypes();
    expect((await run.describe()).memo).toEqual({ m: { "raftwork:type": "Money", value: 7n } });
    expect((await errorOf(run.waitForCompletion())).code).toBe("ERR_TYPE_NOT_REGISTERED");
  });
});
