/**
 * A workflow function runs on every worker, and again after a restart. So it calls services only
 * inside steps.
 */
import { Injectable } from "@nestjs/common";
import { defineQueue, defineWorkflow } from "raftwork";
import type { Order } from "./database";
import type { WorkflowProvider } from "./raftwork.module";
import { Invoices, Orders, Payments } from "./services";

// These limits hold across all workers.
const charges = defineQueue({ name: "charges", perKey: { concurrency: 2 } });
const rendering = defineQueue({ name: "rendering", concurrency: 1 });

@Injectable()
export class FulfilOrder implements WorkflowProvider {
  constructor(
    private readonly orders: Orders,
    private readonly payments: Payments,
    private readonly invoices: Invoices,
  ) {}

  readonly workflow = defineWorkflow(
    // A step that keeps failing waits in the dashboard for a retry, so no paid order is dropped.
    {
      name: "fulfil-order",
      version: 1,
      stepDefaults: { retry: { whenExhausted: "park" } },
    },
    async (ctx, order: Order) => {
      const progress = await ctx.replicatedVar("progress", "charging");
      const isPaid = await ctx.step(
        "charge",
        ({ idempotencyKey }) => this.payments.charge(order, idempotencyKey),
        { queue: charges, queueKey: order.customer },
      );
      if (!isPaid) {
        await ctx.step("decline", () => this.orders.update(order.id, { status: "declined" }));
        return;
      }

      let invoice: string | null = null;
      if (order.wantsInvoice) {
        await progress.set("invoicing");
        // A blocked leader delays all runs, so this step prefers another worker.
        invoice = await ctx.step("invoice", () => this.invoices.render(order), {
          queue: rendering,
          runOn: "others",
        });
      }

      await progress.set("packing");
      await ctx.sleep("2s");
      await ctx.step("ship", () => this.orders.update(order.id, { status: "shipped", invoice }));
    },
  );
}

@Injectable()
export class SalesReport implements WorkflowProvider {
  constructor(private readonly orders: Orders) {}

  /** One run each minute, however many workers there are. */
  readonly schedule = { scheduleId: "sales-report", every: "1m" } as const;

  readonly workflow = defineWorkflow({ name: "sales-report", version: 1 }, async (ctx) => ({
    cents: await ctx.step("sum", () => this.orders.sales()),
  }));
}
