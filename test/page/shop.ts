/**
 * A small shop whose runs cover every kind of outcome: some complete, some wait, one is declined, one cannot book its carrier, and one is
 * blocked. Tests and the documentation's screenshots use it.
 */
import { setTimeout as delay } from "node:timers/promises";
import { defineGraph, defineWorkflow, signal, type WorkflowRuntime } from "raftwork";

interface Item {
  readonly sku: string;
  readonly quantity: number;
}

/** An order; `mood` determines what happens to it. */
export interface Order {
  readonly orderId: string;
  readonly customer: string;
  readonly items: readonly Item[];
  readonly cents: number;
  readonly mood: "well" | "late" | "stuck" | "declined";
}

const SKUS = ["kettle-black", "mug-blue", "filter-100", "scale-2kg", "grinder-m", "beans-1kg"];

/** Whether the carrier takes parcels; a test opens and closes its depot. */
export const depot = { isOpen: false };

/** Books a carrier and waits for the parcel. `paceMs` is the approximate duration of a step. */
function processOrder(paceMs: number) {
  return defineWorkflow(
    {
      name: "process_order",
      version: 3,
      signals: { delivered: signal<{ readonly at: string }>(), note: signal<string>() },
    },
    async (ctx, order: Order) => {
      const status = await ctx.replicatedVar("status", "received");
      const pays = { maximumAttempts: order.mood === "declined" ? 2 : 5, initialInterval: paceMs };
      const charge = await ctx.step(
        "charge",
        async () => {
          await delay(paceMs * 1.4);
          if (order.mood === "declined") {
            throw new Error("card ending 4242 was declined by the issuer");
          }
          return { chargeId: `ch_${order.cents}` };
        },
        { retry: pays },
      );
      await status.set("charged");
      const parcels = await ctx.replicatedVar("parcels", 0);
      await ctx.map("pick", order.items, (scoped, { sku, quantity }) =>
        scoped.step("reserve", async () => {
          await delay(paceMs * (0.4 + ((sku.length * quantity) % 7) / 5));
          return { shelf: `${sku.length}-${quantity}` };
        }),
      );
      await parcels.set(Math.ceil(order.items.length / 3));
      await status.set("packed");
      await ctx.sleep(paceMs * 17);
      const booked = await ctx.step(
        "book_carrier",
        async ({ attempt }) => {
          await delay(paceMs);
          const isOpen =
            order.mood === "stuck" ? depot.isOpen : order.mood === "well" || attempt > 2;
          if (!isOpen) {
            throw new CarrierError(
              "api.parcelhub.test answered 503: depot is closed for maintenance",
            );
          }
          return { tracking: `PH-8${order.orderId.slice(-5)}` };
        },
        { retry: { initialInterval: paceMs * 2, maximumInterval: 60_000 } },
      );
      await status.set("shipped");
      const delivered = await ctx.waitForSignal("delivered", { timeout: "10d" });
      await status.set("delivered");
      return { ...charge, ...booked, deliveredAt: delivered?.at ?? null };
    },
  );
}

class CarrierError extends Error {
  override readonly name = "CarrierError";
}

/** Counts a shelf; completes quickly. */
const countStock = defineWorkflow(
  { name: "count_stock", version: 1 },
  async (ctx, shop: string) => {
    const shelves = Array.from({ length: 12 }, (_, at) => at);
    const counts = await ctx.map(
      "shelf",
      shelves,
      (scoped, shelf) => scoped.step("count", async () => (await delay(30 + shelf * 4), shelf * 7)),
      { concurrency: 2 },
    );
    return { shop, pieces: counts.reduce((sum, count) => sum + count, 0) };
  },
);

/** Waits for an approval. */
const refund = defineWorkflow({ name: "refund", version: 2 }, async (ctx, cents: number) => {
  await ctx.step("check", async () => (await delay(80), { isAllowed: cents < 90_000 }));
  const isApproved = await ctx.waitForSignal<boolean>("approved", { timeout: "3d" });
  return { cents, isApproved: isApproved ?? false };
});

/** Awaits a promise that is not a workflow operation, and so never continues. */
const audit = defineWorkflow({ name: "audit", version: 1 }, async (ctx, day: string) => {
  await ctx.step("collect", async () => (await delay(120), { day }));
  await new Promise(() => undefined);
});

interface Catalogue {
  readonly pages: number;
  readonly texts: Readonly<Record<string, string>>;
}

/** Reads the pages of a catalogue in parallel, and waits for a review. */
const readCatalogue = defineGraph<
  Catalogue,
  { split: void; read: { page: number }; translate: { page: number }; review: void; publish: void }
>({
  name: "read_catalogue",
  version: 1,
  start: "split",
  joins: { review: ["translate"] },
  reducers: { texts: (all, more) => ({ ...all, ...more }) },
  nodes: {
    split: (ctx, { pages }) => ({
      nextNodes: Array.from({ length: pages }, (_, at) => ctx.next("read", { page: at + 1 })),
    }),
    read: async (ctx, _state, { page }) => {
      await delay(40 + ((page * 37) % 60));
      return { nextNodes: [ctx.next("translate", { page })] };
    },
    translate: async (_ctx, _state, { page }) => {
      await delay(60);
      return { update: { texts: { [`page ${page}`]: `text of page ${page}` } } };
    },
    review: {
      flow: async (ctx) => {
        const isGood = await ctx.waitForSignal<boolean>("reviewed", { timeout: "7d" });
        return { nextNodes: isGood === true ? [ctx.next("publish")] : [] };
      },
    },
    publish: () => ({}),
  },
});

/** The workflows of the shop. */
export function shopWorkflows(paceMs: number) {
  return [processOrder(paceMs), countStock, refund, audit, readCatalogue] as const;
}

/** Returns a typical order. */
export function orderOf(number: number, mood: Order["mood"], items = 3): Order {
  return {
    orderId: `order-${number}`,
    customer: `c_${(number * 7919) % 100_000}`,
    items: SKUS.slice(0, items).map((sku, at) => ({ sku, quantity: at + 1 })),
    cents: 2400 + ((number * 137) % 9000),
    mood,
  };
}

/** Starts an order. */
export async function place(runtime: WorkflowRuntime, order: Order): Promise<void> {
  await runtime.startWorkflow("process_order", order, { workflowId: order.orderId });
}

/** Starts the shop's runs, `paceMs` apart. */
export async function openShop(runtime: WorkflowRuntime, paceMs: number): Promise<void> {
  const start = async (workflow: string, workflowId: string, input: unknown): Promise<void> => {
    await runtime.startWorkflow(workflow, input, { workflowId });
    await delay(paceMs);
  };
  await start("audit", "audit-2026-12-17", "2026-12-17");
  const moods = [
    "declined",
    "well",
    "stuck",
    "well",
    "well",
    "late",
    "declined",
    "well",
    "well",
  ] as const;
  for (const [at, mood] of moods.entries()) {
    if (at === 2) await start("refund", "refund-48117", 4200);
    if (at === 3) {
      const initialState = { pages: 5, texts: {} };
      await start("read_catalogue", "catalogue-spring", { initialState });
    }
    if (at === 4) await start("count_stock", "stock-porto-0915", "porto");
    const order = orderOf(48_203 + at, mood, mood === "late" ? 6 : 3);
    await start("process_order", order.orderId, order);
    if (mood === "well" && at % 2 === 1) {
      const run = runtime.getRun(order.orderId);
      await run.signal("delivered", { at: "2026-12-17T15:04:00Z" });
    }
  }
}
