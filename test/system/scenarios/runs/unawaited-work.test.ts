/**
 * Goal: a function that ends without its work is blocked, and is repaired by a deployment, while
 * races and background work are left alone. Method: one node and three.
 */
import { defineWorkflow } from "raftwork";
import { expect } from "vitest";
import type { Context } from "../../../support/workflows.ts";
import { describeModes, MODES, type Mode, openIn } from "../support/modes.ts";

type Body = (ctx: Context) => Promise<unknown>;

const STAFF = ["a", "b", "c"];

/** Starts a body, beside a child that pays after an hour and a saga that takes a day. */
async function start(mode: Mode, body: (parts: ReturnType<typeof newParts>) => Body) {
  const parts = newParts();
  const workflowsOf = (fn: Body) => [
    parts.payLater,
    parts.booking,
    defineWorkflow({ name: "w", version: 1 }, async (ctx) => fn(ctx)),
  ];
  const runtime = await openIn(mode, workflowsOf(body(parts)));
  await runtime.startWorkflow("w", undefined, { workflowId: "w" });
  await runtime.sleep("20s");
  return {
    ...parts,
    runtime,
    run: runtime.getRun("w"),
    deploy: (next: typeof body) => runtime.restart({ workflows: workflowsOf(next(parts)) }),
    [Symbol.asyncDispose]: () => runtime.close(),
  };
}

function newParts() {
  const paid = new Set<string>();
  const pay = (ctx: Pick<Context, "step">, name: string) =>
    ctx.step("pay", () => void paid.add(name));
  const payLater = defineWorkflow({ name: "pay-later", version: 1 }, async (ctx, name: string) => {
    await ctx.sleep("1h");
    await pay(ctx, name);
  });
  const booking = defineWorkflow({ name: "booking", version: 1 }, async (ctx) =>
    ctx.saga("booking", async (saga) => {
      const compensate = () => void paid.delete(ctx.runId);
      await saga.step("charge", () => void paid.add(ctx.runId), { compensate });
      await saga.sleep("1d");
    }),
  );
  return { paid, pay, payLater, booking };
}

type Program = Parameters<typeof start>[1];

/** What `forEach(async …)` does, without the complaint of our own lint. */
function forget(work: (name: string) => Promise<unknown>): void {
  for (const name of STAFF) void (async () => [await work(name)])();
}

const FORGETFUL: Record<string, [wrong: Program, repaired: Program]> = {
  steps: [
    ({ pay }) =>
      async (ctx) =>
        forget((name) => pay(ctx, name)),
    ({ pay }) =>
      (ctx) =>
        Promise.all(STAFF.map((name) => pay(ctx, name))),
  ],
  "steps before the run continues as new": [
    ({ pay }) =>
      async (ctx) => {
        if (ctx.runNumber > 1) return;
        await ctx.sleep("1s");
        forget((name) => pay(ctx, name));
        return ctx.continueAsNew();
      },
    ({ pay }) =>
      async (ctx) => {
        await ctx.sleep("1s");
        for (const name of STAFF) await pay(ctx, name);
      },
  ],
  "children that are run before a last step": [
    ({ payLater }) =>
      async (ctx) => {
        forget((name) => ctx.runChild(payLater, name));
        await ctx.step("close", () => {});
      },
    ({ payLater }) =>
      async (ctx) => {
        const children = STAFF.map((name) => ctx.runChild(payLater, name));
        await Promise.all([...children, ctx.step("close", () => {})]);
      },
  ],
  "children that are started in a loop": [
    ({ payLater }) =>
      async (ctx) => {
        for (const name of STAFF) await ctx.startChild(payLater, name);
      },
    ({ payLater }) =>
      async (ctx) => {
        for (const name of STAFF)
          await ctx.startChild(payLater, name, { parentClosePolicy: "abandon" });
      },
  ],
  "children that the next run should keep": [
    ({ payLater }) =>
      async (ctx) => {
        for (const name of STAFF) await ctx.startChild(payLater, name);
        return ctx.continueAsNew();
      },
    ({ payLater }) =>
      async (ctx) => {
        if (ctx.runNumber > 1) return ctx.sleep("2h");
        for (const name of STAFF)
          await ctx.startChild(payLater, name, { keepOnContinueAsNew: true });
        return ctx.continueAsNew();
      },
  ],
};

describeModes(MODES, (mode, test) => {
  for (const [name, [wrong, repaired]] of Object.entries(FORGETFUL))
    test(`a run that forgets ${name} is blocked, and does all its work once repaired`, async () => {
      await using world = await start(mode, wrong);
      const { status, blockedBy } = await world.run.describe();
      expect(status).toBe("running");
      expect(blockedBy).toMatch(
        /ends without awaiting \S+#0 and 2 more \(see \S*unawaited-work\.test\.ts:\d+.*Promise\.all/,
      );
      await world.deploy(repaired);
      await world.runtime.sleep("3h");
      expect([...world.paid].toSorted()).toEqual(STAFF);
      expect(await world.run.describe()).toMatchObject({ status: "completed" });
    });

  test("a parent that fails lets its child undo its saga", async () => {
    await using world = await start(mode, ({ booking }) => async (ctx) => {
      await ctx.startChild(booking, undefined, { workflowId: "child" });
      await ctx.sleep("1m");
      throw new Error("no seat");
    });
    expect(world.paid.size).toBe(1);
    await world.runtime.sleep("5m");
    expect(await world.runtime.getRun("child").describe()).toMatchObject({ status: "cancelled" });
    expect(world.paid.size).toBe(0);
  });

  test("a parent whose child waits for a clean-up that hangs can be cancelled, or else fails", async () => {
    const tidy = defineWorkflow({ name: "tidy", version: 1 }, async (ctx) => {
      await ctx
        .sleep("1d")
        .finally(() => ctx.scope("end", (own) => own.waitForSignal("never"), { shield: true }));
    });
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx): Promise<void> => {
      await ctx.startChild(tidy, undefined, { workflowId: `${ctx.workflowId}/reminder` });
      await ctx.sleep("1s");
      return ctx.continueAsNew();
    });
    await using runtime = await openIn(mode, [tidy, parent]);
    const cancelled = await runtime.startWorkflow(parent);
    const left = await runtime.startWorkflow(parent);
    await runtime.sleep("20s");
    await cancelled.cancel();
    await runtime.sleep("20s");
    expect(await cancelled.describe()).toMatchObject({ runNumber: 2, status: "cancelled" });
    await runtime.sleep("6m");
    expect(await left.describe()).toMatchObject({
      needsLook: "failed",
      rootCause: expect.stringContaining("/reminder"),
    });
  });

  test("the next run's child waits for the clean-up of the one that had its id", async () => {
    const tidy = defineWorkflow({ name: "tidy", version: 1 }, async (ctx) => {
      await ctx
        .sleep("1d")
        .finally(() => ctx.scope("end", (own) => own.sleep("10s"), { shield: true }));
    });
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx): Promise<number> => {
      const { runNumber } = await ctx.startChild(tidy, undefined, { workflowId: "reminder" });
      await ctx.sleep("1m");
      return ctx.runNumber < 3 ? ctx.continueAsNew() : runNumber;
    });
    await using runtime = await openIn(mode, [tidy, parent]);
    expect(await runtime.runWorkflow(parent)).toBe(3);
  });
});
