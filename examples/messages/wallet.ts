/**
 * A wallet as an entity. Its exclusive handlers take turns, so concurrent payments neither get lost
 * nor overdraw it, and a schema refuses input of the wrong type.
 *
 *   npx tsx examples/messages/wallet.ts
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineWorkflow, update, WorkflowRuntime } from "raftwork";
import { z } from "zod";

const wallet = defineWorkflow(
  { name: "wallet", version: 1, updates: { book: update<(cents: number) => number>(z.int()) } },
  async (ctx, state: { balance: number }) => {
    let bookings = 0;
    ctx.onUpdate("book", {
      exclusive: true,
      validate: (cents) => {
        if (state.balance + cents < 0) throw new RangeError("not covered");
      },
      handle: async (scoped, cents) => {
        state.balance = await scoped.step("tell the bank", () => state.balance + cents);
        bookings += 1;
        return state.balance;
      },
    });
    // The first call to an idle wallet waits for a replay, so its history is kept short.
    await ctx.condition(() => bookings >= 1000 || ctx.history.continueAsNewSuggested);
    return ctx.continueAsNew(() => state);
  },
);

const dataDir = await mkdtemp(join(tmpdir(), "raftwork-wallet-"));
const runtime = await WorkflowRuntime.open({ dataDir, workflows: [wallet] });
await runtime.startWorkflow(wallet, { balance: 0 }, { workflowId: "ada" });

const book = (cents: unknown): Promise<unknown> =>
  runtime
    .getRun("ada")
    .update("book", cents)
    .catch((error: { code: string }) => error.code);

console.log("top-ups:", ...(await Promise.all([10, 10, 10].map(book))));
console.log("payments:", ...(await Promise.all([-20, -20].map(book))));
console.log("a string:", await book("5"));

await runtime.close();
await rm(dataDir, { recursive: true, force: true });
