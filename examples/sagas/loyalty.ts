/**
 * A customer's points, kept by a workflow that lives for ever: one run for each customer, started
 * by the first purchase. It continues as new now and then, so its history stays short, and it goes
 * on when the process is started again.
 *
 *   npx tsx examples/sagas/loyalty.ts
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  defineWorkflow,
  query,
  signal,
  UpdateRefusedError,
  update,
  WorkflowRuntime,
} from "raftwork";

const PURCHASES_OF_A_RUN = 100;

const account = defineWorkflow(
  {
    name: "account",
    version: 1,
    signals: { purchase: signal<{ cents: number }>() },
    queries: { points: query<() => number>() },
    updates: { redeem: update<(points: number) => string>() },
    retention: "1h",
  },
  async (ctx, state: { points: number; vouchers: number }) => {
    let purchases = 0;
    ctx.onQuery("points", () => state.points);
    ctx.onSignal("purchase", (_scoped, { cents }) => {
      state.points += Math.floor(cents / 100);
      purchases += 1;
    });
    ctx.onUpdate("redeem", {
      validate: (points) => {
        if (points > state.points) throw new RangeError(`there are ${state.points} points`);
      },
      handle: async (scoped, points) => {
        state.points -= points;
        state.vouchers += 1;
        return scoped.step("voucher", () => `voucher ${state.vouchers} for ${points} points`);
      },
    });
    await ctx.condition(() => purchases >= PURCHASES_OF_A_RUN, { name: "purchases" });
    return ctx.continueAsNew(() => state);
  },
);

const dataDir = await mkdtemp(join(tmpdir(), "raftwork-loyalty-"));

async function day(work: (runtime: WorkflowRuntime) => Promise<void>): Promise<void> {
  const runtime = await WorkflowRuntime.open({ dataDir, workflows: [account] });
  await work(runtime);
  await runtime.close();
}

await day(async (runtime) => {
  const purchase = (number: number): Promise<unknown> =>
    runtime.startWorkflow(
      account,
      { points: 0, vouchers: 0 },
      {
        workflowId: "account-ada",
        signal: { name: "purchase", payload: { cents: 250 }, signalId: `receipt-${number}` },
      },
    );
  await Promise.all(Array.from({ length: 1000 }, (_, number) => purchase(number)));
  // A till that repeats itself changes nothing.
  await purchase(999);
  const run = runtime.getRun(account, "account-ada");
  console.log(`${await run.query("points")} points after 1000 purchases`);
});

await day(async (runtime) => {
  const run = runtime.getRun(account, "account-ada");
  console.log(await run.update("redeem", 1500));
  try {
    await run.update("redeem", 1500);
  } catch (error) {
    if (!(error instanceof UpdateRefusedError)) throw error;
    console.log(`refused: ${(error.cause as Error).message}`);
  }
  const { runNumber, historyLength } = await run.describe();
  console.log(
    `run ${runNumber}, with a history of ${historyLength < 300 ? "fewer" : "more"} than 300 events`,
  );
});

await rm(dataDir, { recursive: true, force: true });
