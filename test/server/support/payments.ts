/** An order whose charge parks while the bank is down. */
import { defineWorkflow, type WorkflowRuntime } from "raftwork";
import { expect } from "vitest";
import { EVENTUALLY } from "../../support/waiting.ts";

/** `keys` has the idempotency keys of each workflow id. */
export const bank = { isUp: false, keys: new Map<string, Set<string>>() };

const stepDefaults = {
  retry: { maximumAttempts: 2, initialInterval: 1, whenExhausted: "park" },
} as const;

export const payment = defineWorkflow({ name: "payment", version: 1, stepDefaults }, async (ctx) =>
  ctx.step("charge", ({ workflowId, idempotencyKey, attempt }) => {
    bank.keys.set(workflowId, (bank.keys.get(workflowId) ?? new Set<string>()).add(idempotencyKey));
    if (bank.isUp) return "charged";
    throw attempt === 1 ? new TypeError("no <b>id</b>") : new Error("the bank is down");
  }),
);

/** Starts a run under each id, and waits until all are parked. */
export async function parkPayments(runtime: WorkflowRuntime, ...ids: string[]): Promise<void> {
  bank.isUp = false;
  bank.keys.clear();
  for (const workflowId of ids) await runtime.startWorkflow(payment, undefined, { workflowId });
  await expect
    .poll(() => runtime.countNeedsLook(), EVENTUALLY)
    .toMatchObject({ parked: ids.length });
}

/** Returns the result of a run, or the message of its error. */
export function endOf(runtime: WorkflowRuntime, id: string): Promise<unknown> {
  return runtime
    .getRun(id)
    .waitForCompletion()
    .catch((error: Error) => error.message);
}
