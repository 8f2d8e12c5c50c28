/**
 * Orders that are undone when they fail: what was reserved is released, and what was charged is
 * refunded, newest first.
 *
 *   npx tsx examples/sagas/order-saga.ts
 *
 * Of three orders one is shipped, one has no parcel service, and one is cancelled by its customer
 * while the card is being charged.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { defineWorkflow, signal, WorkflowRuntime } from "raftwork";

interface Order {
  readonly id: string;
  readonly item: string;
  readonly cents: number;
  readonly country: string;
}

/** What the shop owns and has been paid: both are as they were when an order is undone. */
const stock = new Map([["tea", 3]]);
let balance = 0;
let onCharging = (): void => {};

function take(item: string, count: number): void {
  stock.set(item, (stock.get(item) ?? 0) - count);
}

const checkout = defineWorkflow(
  { name: "checkout", version: 1, signals: { packed: signal() } },
  async (ctx, order: Order): Promise<string> =>
    ctx.saga("order", async (saga) => {
      await saga.step("reserve", () => take(order.item, 1), {
        compensate: () => {
          take(order.item, -1);
          console.log(`${order.id}: released ${order.item}`);
        },
      });
      // With a real provider: pass the idempotencyKey of the step, to refund as well.
      await saga.step(
        "charge",
        async ({ abortSignal }) => {
          onCharging();
          // A cancellation does not abort a step that has a compensation. The saga waits for the
          // provider's answer, and then refunds the charge.
          await setTimeout(200, null, { signal: abortSignal });
          balance += order.cents;
          return { chargeId: `charge-${order.id}`, cents: order.cents };
        },
        {
          compensate: ({ chargeId, cents }) => {
            balance -= cents;
            console.log(`${order.id}: refunded ${chargeId}`);
          },
        },
      );
      await saga.waitForSignal("packed");
      return saga.step(
        "ship",
        () => {
          if (order.country !== "DE") throw new Error(`no carrier ships to ${order.country}`);
          return `${order.id}: shipped`;
        },
        { retry: { maximumAttempts: 1 } },
      );
    }),
);

const dataDir = await mkdtemp(join(tmpdir(), "order-saga-"));
const runtime = await WorkflowRuntime.open({ dataDir, workflows: [checkout] });
const place = (id: string, country: string) =>
  runtime.startWorkflow(checkout, { id, item: "tea", cents: 500, country }, { workflowId: id });

const shipped = await place("order-1", "DE");
await shipped.signal("packed");
console.log(await shipped.waitForCompletion());

const stranded = await place("order-2", "AQ");
await stranded.signal("packed");
await stranded.waitForCompletion().catch((error: Error) => {
  // WorkflowFailedError > StepFailedError > what the step threw.
  console.log(`order-2: ${((error.cause as Error).cause as Error).message}`);
});

const isCharging = new Promise<void>((resolve) => {
  onCharging = resolve;
});
const unwanted = await place("order-3", "DE");
await isCharging;
await unwanted.cancel({ reason: "changed their mind" });
await unwanted.waitForCompletion().catch((error: Error) => {
  console.log(`order-3: ${error.name}`);
});

console.log(`left: ${stock.get("tea")} tea, balance: ${balance} cents`);
await runtime.close();
await rm(dataDir, { recursive: true });
