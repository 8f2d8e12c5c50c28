/**
 * Twenty orders, each a durable workflow: reserve, charge, pack, ship. Large ones wait for an
 * approval, which this program sends itself; one of them gets none, and is set aside when its wait
 * is over.
 * One order cannot be shipped while its depot is closed. Its step is parked, until this program
 * opens the depot and retries it.
 *
 * `npm start` runs this program, kills it in the middle, and starts it again; start.ts lists the
 * flags.
 *
 * No order is charged twice, however often it is killed: a step that has completed never runs
 * again, and one that was in flight runs again with the same idempotency key, which the payment
 * provider recognizes.
 */
import { rm } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import {
  defineWorkflow,
  matchesError,
  type RunOf,
  signal,
  WorkflowInputConflictError,
  WorkflowRuntime,
} from "raftwork";
import { serve } from "raftwork/server";
import { type Order, readOrders } from "../support/order-file.ts";
import { PaymentLedger } from "../support/payment-ledger.ts";

interface Receipt {
  readonly order: string;
  readonly customer: string;
  readonly total: string;
  readonly charge: string;
  readonly attempts: number;
  readonly parcel: string;
  readonly status: string;
}

interface OrderRun {
  readonly order: Order;
  readonly run: RunOf<typeof processOrder>;
}

const DIRECTORY = process.env["ORDER_EXAMPLE_DIR"] ?? "./data/order-example";
/** An order of this amount or more needs an approval. */
const APPROVAL_CENTS = 50_000;
/** This order gets no approval. */
const NOT_APPROVED = "1015";
/** This order ships from a depot that is closed at first. */
const FROM_CLOSED_DEPOT = "1012";
const SLOW = Number(process.env["SLOW"]);
const STEP_MS = SLOW > 0 ? Math.ceil(SLOW * 1500) : 40;

// Ends together with start.ts, even if that is killed.
if (process.send !== undefined && !process.connected) process.exit(1);
process.on("disconnect", () => process.exit(1));
process.stdout.on("error", () => process.exit(1));
process.channel?.unref();

const ledger = new PaymentLedger(`${DIRECTORY}/ledger.jsonl`);
let isDepotOpen = false;

const processOrder = defineWorkflow(
  {
    name: "process_order",
    version: 1,
    signals: { approved: signal<{ by: string }>() },
    // An order whose run was deleted would start again, because it stays in the file.
    retention: "forever",
    // A step that runs out of attempts waits for an operator, and does not fail its order.
    stepDefaults: {
      retry: {
        maximumAttempts: 3,
        initialInterval: STEP_MS,
        whenExhausted: "park",
      },
    },
  },
  async (ctx, order: Order): Promise<Receipt> => {
    const status = await ctx.replicatedVar("status", "received");
    const shelf = await ctx.step("reserve", async () => {
      await delay(STEP_MS);
      return { shelf: `${order.sku.length}-${order.quantity}` };
    });
    await status.set("reserved");
    const charge = await ctx.step("charge", async ({ attempt, idempotencyKey }) => {
      if (order.trouble && attempt === 1) throw new Error(order.trouble);
      const { chargeId } = await ledger.charge(order, idempotencyKey);
      // The worst moment for a crash: the money is taken, and the answer is on its way.
      await delay(STEP_MS * 2);
      return { chargeId, attempts: attempt };
    });
    await status.set("charged");
    await ctx.sleep(STEP_MS * 3);
    const isLarge = order.cents >= APPROVAL_CENTS;
    // Undefined when the time is over; a signal that came before is not lost.
    const approved = isLarge && (await ctx.waitForSignal("approved", { timeout: STEP_MS * 6 }));
    let parcel = "none";
    if (approved === undefined) await status.set("set aside: not approved");
    else {
      parcel = await ctx.step("ship", async () => {
        await delay(STEP_MS);
        if (order.id === FROM_CLOSED_DEPOT && !isDepotOpen) throw new Error("the depot is closed");
        return `parcel-${order.id}-${shelf.shelf}`;
      });
      await status.set(approved === false ? "shipped" : `shipped, approved by ${approved.by}`);
    }
    return {
      order: order.id,
      customer: order.customer,
      total: `${(order.cents / 100).toFixed(2)} EUR`,
      charge: charge.chargeId,
      attempts: charge.attempts,
      parcel,
      status: status.value,
    };
  },
);

const dataDir = `${DIRECTORY}/raftwork`;
if (process.argv.includes("--reset")) {
  // Opening it shows that no other worker uses the directory. One that is damaged is deleted all
  // the same.
  await WorkflowRuntime.open({ dataDir, logLevel: "silent" }).then(
    (old) => old.close(),
    exitIfLocked,
  );
  await rm(DIRECTORY, { recursive: true, force: true });
}
const runtime = await WorkflowRuntime.open({
  dataDir,
  workflows: [processOrder],
  // Failed attempts are logged as warnings by default.
  logLevel: "error",
}).catch((error: unknown) => {
  exitIfLocked(error);
  throw error;
});
// The dashboard of this process; see docs/guide/dashboard.md.
const { url } = await serve(runtime);
if (SLOW > 0) print(`Dashboard: ${url}`);

const orders = await readOrders(
  new URL("../support/orders.jsonl", import.meta.url),
  (line, reason) => print(`Skipped line ${line} of orders.jsonl: ${reason}`),
);
const runs = (await Promise.all(orders.map(start))).filter((one) => one !== null);
const started = runs.filter(({ run }) => run.started).length;
print(`${started} orders started, ${runs.length - started} found on disk`);
await Promise.all(runs.map(finish));

const charged = await ledger.countByOrder();
const counts = [...charged.values()];
const charges = counts.reduce((sum, count) => sum + count, 0);
const twice = counts.filter((count) => count > 1).length;
print(
  `The payment ledger has ${charges} charges for ${charged.size} orders: ${twice} charged twice.`,
);
if (twice > 0 || runs.some(({ order }) => !charged.has(order.id))) process.exitCode = 1;

if (process.argv.includes("--stay")) {
  const stopped = new Promise((resolve) => process.on("SIGINT", resolve).on("SIGTERM", resolve));
  print(`Dashboard: ${url} (until you press Ctrl-C)`);
  await stopped;
}
await runtime.close();

/**
 * The workflow id makes a start idempotent: a run that exists, or has ended, is found and not
 * started again. A start with the same id and another order is refused.
 */
async function start(order: Order, at: number): Promise<OrderRun | null> {
  // The orders come in one after another.
  const startDelay = Math.round((at / orders.length) * 20 * STEP_MS);
  const options = { workflowId: `order-${order.id}`, startDelay };
  try {
    return { order, run: await runtime.startWorkflow(processOrder, order, options) };
  } catch (error) {
    const isChanged = error instanceof WorkflowInputConflictError;
    const reason = isChanged ? "it has changed since its start. Use --reset." : String(error);
    print(`Skipped order ${order.id}: ${reason}`);
    return null;
  }
}

/** Does what the shop's staff would do, and prints the order when it has ended. */
async function finish({ order, run }: OrderRun): Promise<void> {
  if (order.cents >= APPROVAL_CENTS && order.id !== NOT_APPROVED) await approve({ order, run });
  if (order.id === FROM_CLOSED_DEPOT) await retryWhenParked(run);
  const { total, status, attempts } = await run.waitForCompletion();
  let note = order.trouble ? "; bank failed once" : "";
  if (order.id === FROM_CLOSED_DEPOT) note = "; parked until its depot opened";
  if (attempts > (order.trouble ? 2 : 1)) note = "; killed mid-charge";
  print(`${order.id}  ${order.sku.padEnd(17)} ${total.padStart(11)}  ${status}${note}`);
}

/** The signal's id makes it safe to send it again at every start of this program. */
async function approve({ order, run }: OrderRun): Promise<void> {
  try {
    await run.signal("approved", { by: "ops" }, { signalId: `approve-${order.id}` });
  } catch (error) {
    // A run that has ended needs no approval.
    if (!matchesError(error, "RunEndedError")) throw error;
  }
}

/** Fixes the cause, and retries the parked step. */
async function retryWhenParked(run: OrderRun["run"]): Promise<void> {
  for (;;) {
    const { status, needsLook } = await run.describe();
    if (status !== "running") return;
    if (needsLook === "parked") break;
    await delay(STEP_MS);
  }
  isDepotOpen = true;
  await run.retry();
}

function exitIfLocked(error: unknown): void {
  if (!matchesError(error, "DataDirLockedError")) return;
  console.error(`Another worker is using ${DIRECTORY}. Stop it first.`);
  process.exit(1);
}

/** Control characters from the file must not reach the terminal. */
function print(line: string): void {
  console.log(line.replace(/\p{Cc}/gu, " "));
}
