/** A saga that always fails for one reason, and may leave a debt. */
import { defineWorkflow } from "raftwork";

/** The service that refunds. For a trip that `owes`, it is down except within `work()`. */
export const refunds = {
  isUp: false,
  count: 0,
  work(): Disposable {
    refunds.isUp = true;
    return { [Symbol.dispose]: () => void (refunds.isUp = false) };
  },
};

const retry = { maximumAttempts: 1 };

export const trip = defineWorkflow(
  { name: "trip", version: 1 },
  async (ctx, how: "undone" | "owes" | "unhandled") => {
    if (how === "unhandled") await ctx.waitForSignal("go");
    const compensate = (): void => {
      if (how === "owes" && !refunds.isUp) throw new Error("the bank is down");
      refunds.count += 1;
    };
    await ctx.saga("book", async (saga) => {
      await saga.step("hotel", () => {}, { retry, compensate });
      await saga.step("flight", () => Promise.reject(new Error("no seats")), { retry });
    });
  },
);
