/**
 * An account as an entity: one workflow id for each account, whose operations execute one at a
 * time. It takes 300 concurrent deposits, then two withdrawals of which only one is covered. Kill
 * it and run it again: the balance is the same.
 *
 *   npx tsx examples/recipes/account.ts
 */
import { setTimeout as delay } from "node:timers/promises";
import { defineWorkflow, query, UpdateRefusedError, update, WorkflowRuntime } from "raftwork";
import { z } from "zod";

/** Small, to show the change of runs. With 1,000, an idle account still replays quickly. */
const BOOKINGS_PER_RUN = 100;

/** Stands for a bank's API, which would get the step's `idempotencyKey`. */
async function transfer(cents: number): Promise<void> {
  await delay(1);
  console.log(`transferred ${cents}`);
}

const amount = z.number().int().positive();

const account = defineWorkflow(
  {
    name: "account",
    version: 1,
    updates: { deposit: update(amount), withdraw: update(amount) },
    queries: { balance: query<() => number>() },
  },
  async (ctx, state: { balance: number }) => {
    let bookings = 0;
    const book = async (scoped: Pick<typeof ctx, "step">, cents: number): Promise<number> => {
      // No other booking changes the balance between this read and the write below.
      const balance = state.balance + cents;
      await scoped.step("transfer", () => transfer(cents));
      state.balance = balance;
      bookings += 1;
      return balance;
    };
    ctx.onQuery("balance", () => state.balance);
    ctx.onUpdate("deposit", { exclusive: true, handle: book });
    ctx.onUpdate("withdraw", {
      exclusive: true,
      validate: (cents) => {
        if (cents > state.balance) throw new RangeError(`the balance is ${state.balance}`);
      },
      handle: (scoped, cents) => book(scoped, -cents),
    });
    await ctx.condition(() => bookings >= BOOKINGS_PER_RUN || ctx.history.continueAsNewSuggested);
    return ctx.continueAsNew(() => state);
  },
);

const runtime = await WorkflowRuntime.open({ dataDir: "./data/account", workflows: [account] });
// The first start creates the account, and later ones find it.
const ada = await runtime.startWorkflow(account, { balance: 0 }, { workflowId: "account-ada" });

/** The `updateId` makes a repeated request return the first one's result. */
async function send(name: "deposit" | "withdraw", cents: number, updateId: string): Promise<void> {
  try {
    await (await ada.startUpdate(name, { input: cents, updateId })).result();
  } catch (error) {
    if (!(error instanceof UpdateRefusedError)) throw error;
    console.log(`refused: ${(error.cause as Error).message}`);
  }
}

await Promise.all(Array.from({ length: 300 }, (_, index) => send("deposit", 10, `pay-${index}`)));
await Promise.all([send("withdraw", 2000, "rent"), send("withdraw", 2000, "bicycle")]);
console.log(`balance ${await ada.query("balance")} in run ${(await ada.describe()).runNumber}`);
await runtime.close();
