/**
 * A small shop whose runs cover every kind of outcome: some complete, some wait, one is declined,
 * one cannot book its carrier, and one is blocked. `fillShop` makes it a busy shop, in which many
 * runs have failed for a few causes. Tests and the documentation's screenshots use it.
 */
import { setTimeout as delay } from "node:timers/promises";
import {
  defineGraph,
  defineQueue,
  defineWorkflow,
  query,
  signal,
  update,
  type WorkflowRuntime,
} from "raftwork";
import { z } from "zod";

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
        { retry: { initialInterval: paceMs * 2, maximumInterval: 60_000, maximumAttempts: 1000 } },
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
  joins: { review: { onlyAfter: "translate" } },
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

const topUp = z.object({ amount: z.number().positive(), note: z.string().optional() });

/** An entity, whose balance only its query shows. */
export const account = defineWorkflow(
  {
    name: "account",
    version: 1,
    queries: { balance: query<() => number>() },
    updates: { topUp: update<(input: z.infer<typeof topUp>) => { balance: number }>(topUp) },
  },
  async (ctx, opening: number) => {
    let balance = opening;
    ctx.onQuery("balance", () => balance);
    ctx.onUpdate("topUp", { handle: (_scoped, { amount }) => ({ balance: (balance += amount) }) });
    await ctx.waitForSignal("close");
  },
);

// The busy shop.

const ONCE = { retry: { maximumAttempts: 1 } };

/**
 * Once `isFixed`, invoices are rendered, except the first two of each batch. `peak` is the most
 * that were rendered at a time.
 */
export const billing = { isFixed: false, rendering: 0, peak: 0 };

const sendInvoice = defineWorkflow(
  { name: "send_invoice", version: 1, queue: defineQueue({ name: "invoices", concurrency: 10 }) },
  async (ctx, number: number) => {
    const customer = await ctx.step("load_customer", () => ({}) as { company: { vatId: string } });
    const render = async (): Promise<string> => {
      if (!billing.isFixed) return customer.company.vatId;
      billing.rendering += 1;
      billing.peak = Math.max(billing.peak, billing.rendering);
      await delay(10);
      billing.rendering -= 1;
      if (number % 100 < 2) throw new RangeError(`invoice ${number} has no positions`);
      return `invoice-${number}.pdf`;
    };
    return ctx.step("render_pdf", render, ONCE);
  },
);

/** A receipt that has no address cannot be sent. */
const sendReceipt = defineWorkflow({ name: "send_receipt", version: 1 }, async (ctx, to: string) =>
  ctx.step(
    "send_mail",
    () => {
      if (to.endsWith(".invalid")) throw new Error(`550 mailbox ${to} does not exist`);
      return { to };
    },
    ONCE,
  ),
);

const createAccount = defineWorkflow(
  { name: "create_account", version: 1 },
  async (ctx, uid: string) =>
    ctx.step(
      "add_to_directory",
      () => {
        if (uid === "mira.vogel") throw new Error(`entry already exists: uid=${uid}`);
        return { uid };
      },
      ONCE,
    ),
);

const onboardTeam = defineWorkflow(
  { name: "onboard_team", version: 1 },
  async (ctx, uids: readonly string[]) => {
    for (const uid of uids)
      await ctx.runChild(createAccount, uid, { workflowId: `account-${uid}` });
  },
);

const onboardCompany = defineWorkflow(
  { name: "onboard_company", version: 1 },
  async (ctx, teams: Readonly<Record<string, readonly string[]>>) => {
    for (const [team, uids] of Object.entries(teams)) {
      await ctx.runChild(onboardTeam, uids, { workflowId: `team-acme-${team}` });
    }
  },
);

/** The workflows of the busy shop. */
export function busyShopWorkflows(paceMs: number) {
  const others = [sendInvoice, sendReceipt, createAccount, onboardTeam, onboardCompany] as const;
  return [...shopWorkflows(paceMs), ...others] as const;
}

/** Runs a workflow to its end, also if it fails. */
async function finish(
  runtime: WorkflowRuntime,
  [workflow, workflowId, input]: readonly [workflow: string, workflowId: string, input: unknown],
  customer: number,
): Promise<void> {
  const attributes = { customer: `c_${customer}` };
  const run = await runtime.startWorkflow(workflow, input, { workflowId, attributes });
  await run.waitForCompletion().catch(() => {});
}

function times<T>(count: number, make: (at: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, at) => make(at)));
}

/**
 * Lets 80 invoices fail alike: `invoice-7000` to `invoice-7079`, or from another multiple of 100.
 */
export async function failInvoices(runtime: WorkflowRuntime, first = 7000): Promise<void> {
  billing.isFixed = false;
  await times(80, (at) =>
    finish(runtime, ["send_invoice", `invoice-${first + at}`, first + at], 2000 + at),
  );
}

/**
 * Fills the shop with about `runs` runs, at least 110. Each has the attribute `customer`. Resolves
 * when these 98 need attention:
 *
 * - 80 invoices with a TypeError;
 * - 6 receipts whose mailboxes do not exist;
 * - 5 orders that retry their carrier, `order-48180` to `order-48184` of the customers `c_1069` to
 *   `c_1073`;
 * - 4 orders whose cards were declined;
 * - `account-mira.vogel`, and because of it `team-acme-support` and `company-acme`.
 */
export async function fillShop(runtime: WorkflowRuntime, runs: number): Promise<void> {
  depot.isOpen = false;
  await times(9, (at) => {
    const customer = `c_${1069 + at}`;
    const order = { ...orderOf(48_180 + at, at < 5 ? "stuck" : "declined"), customer };
    const options = { workflowId: order.orderId, attributes: { customer } };
    return runtime.startWorkflow("process_order", order, options);
  });
  const teams = { sales: ["jon.berg", "ana.silva"], support: ["li.wen", "mira.vogel"] };
  await finish(runtime, ["onboard_company", "company-acme", teams], 900);
  await failInvoices(runtime);
  await times(Math.max(14, runs - 96), (at) => {
    const to = `buyer${at}@example.${at < 6 ? "invalid" : "com"}`;
    return finish(runtime, ["send_receipt", `receipt-${30_000 + at}`, to], 3000 + at);
  });
  const filter = { needsLook: true, workflowId: { prefix: "order-4818" } };
  while ((await runtime.countRuns(filter)) < 9) await delay(20);
}
