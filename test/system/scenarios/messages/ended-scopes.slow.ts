/**
 * Goal: messages that wait for an exclusive handler outlive its scope. Method: three payments, then
 * the end of each kind of scope.
 */
import { defineGraph, defineWorkflow, type WorkflowContext } from "raftwork";
import { expect } from "vitest";
import { describeModes, MODES, openIn } from "../support/modes.ts";

/** Books payments until the signal `close`. */
async function till(ctx: WorkflowContext, booked: Set<string>, label = ""): Promise<void> {
  const handle = async (scoped: WorkflowContext, amount: unknown): Promise<unknown> => {
    await scoped.sleep("10s");
    await scoped.step("book", () => void booked.add(`${label}${String(amount)}`));
    return amount;
  };
  ctx.onSignal("pay", { exclusive: true, handle: async (...call) => void (await handle(...call)) });
  ctx.onUpdate("pay", { exclusive: true, handle });
  await ctx.waitForSignal("close");
}

type Body = (ctx: WorkflowContext) => Promise<void>;
const SCOPES: Record<string, (ctx: WorkflowContext, body: Body) => Promise<unknown>> = {
  scope: (ctx, body) => ctx.scope("open", body),
  saga: (ctx, body) => ctx.saga("open", body),
  "map item": (ctx, body) => ctx.map("open", [1], body),
};

describeModes(MODES, (mode, test) => {
  for (const [kind, open] of Object.entries(SCOPES)) {
    test(`a run handles the waiting messages of a ${kind} that has returned, in order`, async () => {
      const booked = new Set<string>();
      const shop = defineWorkflow({ name: "shop", version: 1 }, async (ctx) => {
        await open(ctx, (scoped) => till(scoped, booked));
      });
      await using runtime = await openIn(mode, [shop]);
      const run = await runtime.startWorkflow(shop);
      await run.signal("pay", 1);
      const second = await run.startUpdate("pay", { input: 2 });
      await run.signal("pay", 3);
      await run.signal("close");
      await run.waitForCompletion();
      expect([...booked]).toEqual(["1", "2", "3"]);
      expect(await second.result()).toBe(2);
    });
  }

  test("a graph completes after the waiting messages of its flow node", async () => {
    const booked = new Set<string>();
    const shop = defineGraph({
      name: "shop",
      version: 1,
      start: "open",
      nodes: { open: { flow: async (ctx) => (await till(ctx as never, booked), {}) } },
    });
    await using runtime = await openIn(mode, [shop]);
    const run = await runtime.startWorkflow(shop, { initialState: {} });
    for (const amount of [1, 2, 3]) await run.signal("pay", amount);
    await run.signal("close");
    await run.waitForCompletion();
    expect([...booked]).toEqual(["1", "2", "3"]);
  });

  test("the next scope's handler gets the later messages, after the waiting ones", async () => {
    const booked = new Set<string>();
    const shop = defineWorkflow({ name: "shop", version: 1 }, async (ctx) => {
      for (const day of ["mon ", "tue "]) await ctx.scope("day", (one) => till(one, booked, day));
    });
    await using runtime = await openIn(mode, [shop]);
    const run = await runtime.startWorkflow(shop);
    for (const amount of [1, 2, 0, 3, 4, 0]) await run.signal(amount ? "pay" : "close", amount);
    await run.waitForCompletion();
    expect([...booked]).toEqual(["mon 1", "mon 2", "tue 3", "tue 4"]);
  });

  test("waiting messages go to the next handler if a scope around the ended one is cancelled", async () => {
    const booked = new Set<string>();
    const shop = defineWorkflow({ name: "shop", version: 1 }, async (ctx) => {
      const day = async (outer: WorkflowContext): Promise<void> => {
        await outer.scope("open", (scoped) => till(scoped, booked, "old "));
        await outer.sleep("1d");
      };
      await ctx.scope("day", day, { timeout: "8s" }).catch(() => {});
      await till(ctx, booked, "new ");
    });
    await using runtime = await openIn(mode, [shop]);
    const run = await runtime.startWorkflow(shop);
    for (const amount of [1, 2, 3, 0]) await run.signal(amount ? "pay" : "close", amount);
    await runtime.sleep("1m");
    expect([...booked]).toEqual(["new 2", "new 3"]);
  });

  test("a continuation waits for the messages of a scope that has returned", async () => {
    const booked = new Set<string>();
    const shop = defineWorkflow({ name: "shop", version: 1 }, async (ctx, isOpen: boolean) => {
      if (!isOpen) return;
      await ctx.scope("open", (scoped) => till(scoped, booked));
      await ctx.continueAsNew(() => false);
    });
    await using runtime = await openIn(mode, [shop]);
    const run = await runtime.startWorkflow(shop, true);
    for (const amount of [1, 2, 3, 0]) await run.signal(amount ? "pay" : "close", amount);
    await run.waitForCompletion();
    expect([...booked]).toEqual(["1", "2", "3"]);
  });
});
