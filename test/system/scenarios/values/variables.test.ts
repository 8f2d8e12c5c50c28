/**
 * Goal: a function reads its own assignments, beside validators, handlers and cancellations.
 * Method: one node and three, in every mode.
 */
import { defineWorkflow, update } from "raftwork";
import { expect } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

const account = defineWorkflow(
  { name: "account", version: 1, updates: { withdraw: update<(cents: number) => number>() } },
  async (ctx) => {
    const balance = await ctx.replicatedVar("balance", 100);
    ctx.onUpdate("withdraw", {
      validate: (cents) => {
        if (cents > balance.value) throw new Error("not covered");
      },
      handle: (_scope, cents) => balance.update((before) => before - cents),
    });
    await ctx.waitForSignal("close");
    return balance.value;
  },
);

describeModes(MODES, (mode, test) => {
  test("a validator sees the assignments of the updates before it", async () => {
    await using runtime = await openIn(mode, [account]);
    const run = await runtime.startWorkflow(account);
    await runtime.sleep("1s");
    const results = await Promise.allSettled(
      [80, 80, 80].map((cents) => run.update("withdraw", cents)),
    );
    expect(results.filter(({ status }) => status === "fulfilled")).toHaveLength(1);
    await run.signal("close");
    expect(await run.waitForCompletion()).toBe(20);
  });

  test("an update with start waits for a handler that is registered after a variable", async () => {
    const slow = defineWorkflow(
      { name: "slow", version: 1, updates: { read: update<() => number>() } },
      async (ctx) => {
        const rate = await ctx.replicatedVar("rate", (step) =>
          step.attempt > 1 ? 7 : Promise.reject(new Error("busy")),
        );
        const count = await ctx.replicatedVar("count", 1);
        ctx.onUpdate("read", { handle: async () => rate.value + count.value });
        await ctx.waitForSignal("close");
      },
    );
    await using runtime = await openIn(mode, [account, slow]);
    expect(await runtime.updateWithStart(account, { workflowId: "a" }, "withdraw", 30)).toBe(70);
    expect(await runtime.updateWithStart(slow, { workflowId: "s" }, "read")).toBe(8);
  });

  test("an update without a handler is refused once the variables have their values", async () => {
    const deaf = defineWorkflow(
      { name: "deaf", version: 1, updates: { read: update<() => number>() } },
      async (ctx) => {
        await ctx.replicatedVar("count", 1);
        await ctx.waitForSignal("close");
      },
    );
    await using runtime = await openIn(mode, [deaf]);
    const error = await errorOf(runtime.updateWithStart(deaf, { workflowId: "d" }, "read"));
    expect(error.name).toBe("HandlerNotFoundError");
  });

  test("the result and describe() include an assignment that nobody awaited", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const balance = await ctx.replicatedVar("balance", 100);
      ctx.onSignal<number>("deposit", (_scope, cents) => {
        void balance.update((before) => before + cents);
      });
      await ctx.condition(() => balance.value > 100);
      return balance.value;
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await run.signal("deposit", 50);
    expect(await run.waitForCompletion()).toBe(150);
    expect((await run.describe()).variables).toEqual({ balance: 150 });
  });

  test("the next run gets a deposit whose handler is still assigning it", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx, input: number) => {
      if (ctx.runNumber > 1) return input;
      const balance = await ctx.replicatedVar("balance", input);
      let isDone = false;
      ctx.onSignal<number>("deposit", async (_scope, cents) => {
        isDone = true;
        await balance.update((before) => before + cents);
      });
      await ctx.condition(() => isDone);
      const { value } = balance;
      return ctx.continueAsNew(() => value);
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow, 100);
    await run.signal("deposit", 50);
    expect(await run.waitForCompletion()).toBe(150);
  });

  test("after a cancellation only a shielded scope can assign", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const status = await ctx.replicatedVar("status", "new");
      await ctx.sleep("1d").catch(() => {});
      const refused = await status.set("lost").catch((error: Error) => error.name);
      const before = status.value;
      await ctx.scope("clean-up", () => status.set("released"), { shield: true });
      await status.set("lost").catch(() => {});
      return [refused, before, status.value];
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1m");
    await run.cancel();
    expect(await run.waitForCompletion()).toEqual(["CancelledError", "new", "released"]);
    expect((await run.describe()).variables).toEqual({ status: "released" });
  });

  test("an assignment that a cancellation overtakes is committed and resolves", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const controller = new AbortController();
      const { signal: abortSignal } = controller;
      const assign = async (scope: typeof ctx): Promise<string> => {
        const status = await scope.replicatedVar("status", "new");
        const assigned = status.set("accepted");
        controller.abort();
        await assigned;
        return status.value;
      };
      return ctx.scope("part", assign, { abortSignal });
    });
    await using runtime = await openIn(mode, [workflow]);
    expect(await runtime.runWorkflow(workflow)).toBe("accepted");
  });

  test("a value that is too large shows until it is refused, and then the one before it", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const text = await ctx.replicatedVar("text", "a");
      const large = "x".repeat(1_100_000);
      const assigned = Promise.allSettled([text.set("bb"), text.set(large), text.set(large)]);
      const before = text.value.length;
      return [before, (await assigned).map(({ status }) => status), text.value];
    });
    await using runtime = await openIn(mode, [workflow]);
    const statuses = ["fulfilled", "rejected", "rejected"];
    expect(await runtime.runWorkflow(workflow)).toEqual([1_100_000, statuses, "bb"]);
  });

  test("the name of a variable whose first value failed is free", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const retry = { nonRetryableErrors: [RangeError] };
      const rate = await ctx
        .replicatedVar<number>("rate", () => Promise.reject(new RangeError("no rate")), { retry })
        .catch(() => ctx.replicatedVar("rate", 1));
      await rate.set(2);
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await run.waitForCompletion();
    expect((await run.describe()).variables).toEqual({ rate: 2 });
  });
});
