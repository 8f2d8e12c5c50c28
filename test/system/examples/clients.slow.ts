/**
 * Goal: a step can return the responses of well-known service clients unchanged, and they mean the
 * same after a restart. Method: a shop on a real data directory; its runtime is closed in the
 * middle of each order, and another one finishes the order.
 */
import { type AnyWorkflow, defineWorkflow, matchesError, WorkflowRuntime } from "raftwork";
import { beforeEach, describe, expect, test } from "vitest";
import {
  AuthenticationError,
  CardError,
  findOrder,
  Models,
  ModelsError,
  Payments,
  PaymentsError,
} from "../../../examples/support/clients.ts";
import { silentLogger as logger } from "../../../src/util/base/logger.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";

let dataDir = "";

beforeEach(() => {
  dataDir = temporaryDirectory();
});

/**
 * Starts a workflow, closes its runtime while it waits for the signal "on", and finishes the run in
 * another runtime.
 */
async function overRestart(workflow: AnyWorkflow): Promise<unknown> {
  {
    await using runtime = await WorkflowRuntime.open({ dataDir, logger, workflows: [workflow] });
    const isReady = new Promise<void>((resolve) => {
      runtime.events.on("checkpointSet", ({ key }) => {
        if (key === "step:ready#0") resolve();
      });
    });
    await runtime.startWorkflow(workflow.name, null, { workflowId: "order" });
    await isReady;
  }
  await using runtime = await WorkflowRuntime.open({ dataDir, logger, workflows: [workflow] });
  const run = runtime.getRun("order");
  await run.signal("on", null);
  return await run.waitForCompletion();
}

describe("an order across a restart", () => {
  test("keeps the responses of the payment service, the model and the database", async () => {
    const payments = new Payments();
    const models = new Models("key");
    const shop = defineWorkflow({ name: "shop", version: 1 }, async (ctx) => {
      const order = await ctx.step("order", async () => {
        const { total, ...row } = await findOrder(7n);
        return { ...row, total: total.toFixed() };
      });
      const charge = await ctx.step("charge", ({ idempotencyKey }) =>
        payments.charge(Number(order.total), { idempotencyKey }),
      );
      const letter = await ctx.step("letter", () => models.complete(order.title));
      await ctx.step("ready", () => {});
      await ctx.waitForSignal("on");
      return {
        order,
        invoice: order.invoice.toString("utf8"),
        placedOn: order.placedAt.getUTCFullYear(),
        charge,
        hidden: "lastResponse" in charge || "_request_id" in letter,
        letter: letter.choices[0]?.message.content,
      };
    });
    expect(await overRestart(shop)).toEqual({
      order: {
        id: 7n,
        total: "12.50",
        placedAt: new Date(Date.UTC(2026, 0, 2)),
        invoice: Buffer.from("%PDF-1.7 invoice"),
        note: null,
        title: "Order 7",
      },
      invoice: "%PDF-1.7 invoice",
      placedOn: 2026,
      charge: { id: "ch_1", amount: 12.5, metadata: {} },
      hidden: false,
      letter: "Thank you for Order 7",
    });
    expect([payments.charged.size, models.calls]).toEqual([1, 1]);
  });

  test("recognizes a declined card by its error class, and does not retry it", async () => {
    const payments = new Payments();
    let attempts = 0;
    const shop = defineWorkflow({ name: "shop", version: 1 }, async (ctx) => {
      const seen: unknown[] = [];
      try {
        await ctx.step(
          "charge",
          ({ attempt, idempotencyKey }) => {
            attempts = attempt;
            return payments.charge(5000, { idempotencyKey });
          },
          { retry: { nonRetryableErrors: ["CardError"] } },
        );
      } catch (error) {
        for (const kind of [CardError, PaymentsError, "CardError", ModelsError, TypeError]) {
          seen.push(matchesError(error, kind));
        }
        const { code, decline_code, type } = (error as { cause: CardError }).cause;
        seen.push(code, decline_code, type);
      }
      await ctx.step("ready", () => {});
      await ctx.waitForSignal("on");
      return seen;
    });
    const fields = ["card_declined", "insufficient_funds", "CardError"];
    expect(await overRestart(shop)).toEqual([true, true, true, false, false, ...fields]);
    expect(attempts).toBe(1);
  });

  test("does not retry an invalid key, matched by a superclass of the error", async () => {
    const models = new Models("");
    const shop = defineWorkflow({ name: "shop", version: 1 }, async (ctx) => {
      const retry = { nonRetryableErrors: [ModelsError] };
      const failed = ctx.step("letter", () => models.complete("it"), { retry });
      const error: unknown = await failed.catch((caught: unknown) => caught);
      await ctx.step("ready", () => {});
      await ctx.waitForSignal("on");
      return [matchesError(error, AuthenticationError), matchesError(error, CardError)];
    });
    expect(await overRestart(shop)).toEqual([true, false]);
    expect(models.calls).toBe(1);
  });
});

test("a row that contains a decimal is refused, and the message names its path and what to store instead", async () => {
  const shop = defineWorkflow({ name: "shop", version: 1 }, async (ctx) =>
    ctx.step("order", () => findOrder(7n), { retry: { whenUnstorable: "fail" } }),
  );
  await using runtime = await WorkflowRuntime.open({ dataDir, logger, workflows: [shop] });
  const failed = await runtime.runWorkflow(shop).catch((error: unknown) => error);
  expect((failed as Error).cause).toMatchObject({
    code: "ERR_UNSERIALIZABLE_VALUE",
    message:
      'Cannot serialise the result of step "order".total: it is an instance of class Decimal; keep what its toJSON() gives, or call registerType({ name: "…", is: (value) => value instanceof …, encode: (value) => …, decode: (encoded) => … }) with the class as your code imports it, which may be under another name. The step has run. Return only the data that you need, or nothing: async () => { await …; }',
  });
});
