import { defineWorkflow, signal } from "raftwork";
import { charge, ship } from "./shop.ts";

export interface Order {
  readonly item: string;
  readonly cents: number;
}

/**
 * Charges an order, waits until the warehouse has packed it, and ships it.
 *
 * After a restart, Raftwork calls this function again from its first line, and completed steps
 * return their stored results. So every side effect belongs in a step.
 */
export const order = defineWorkflow(
  {
    name: "order",
    version: 1,
    signals: { packed: signal() },
    // A step that keeps failing is parked: it waits for you, instead of failing the order.
    stepDefaults: { retry: { whenExhausted: "park" } },
  },
  async (ctx, { item, cents }: Order) => {
    // A replicated variable is stored, and can be read from outside the run.
    const status = await ctx.replicatedVar("status", "new");

    await ctx.step("charge", ({ idempotencyKey }) => charge(cents, idempotencyKey));
    await status.set("paid");

    // The payload of this signal is null. The result is undefined if the time runs out.
    const packed = await ctx.waitForSignal("packed", { timeout: "3d" });
    if (packed === undefined) {
      await status.set("overdue");
      return "not packed in time";
    }

    const label = await ctx.step("ship", ({ idempotencyKey }) => ship(item, idempotencyKey));
    await status.set("shipped");
    return label;
  },
);
