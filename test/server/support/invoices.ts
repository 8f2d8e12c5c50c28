/** An invoice whose step has its effect and then returns what cannot be stored. */
import { defineWorkflow, type WorkflowRuntime } from "raftwork";
import { expect } from "vitest";
import { EVENTUALLY } from "../../support/waiting.ts";

/** `effects` has a workflow id for each call of the step. */
export const ledger = { isFixed: false, effects: [] as string[] };

const stepDefaults = { retry: { whenUnstorable: "park" } } as const;

export const invoice = defineWorkflow(
  { name: "invoice", version: 1, stepDefaults },
  async (ctx, lines: number) =>
    Promise.all(
      Array.from({ length: lines }, () =>
        ctx.step("mark", ({ workflowId }): unknown => {
          ledger.effects.push(workflowId);
          return ledger.isFixed ? "marked" : new Response("marked");
        }),
      ),
    ),
);

/** Starts a run under each id, and waits until all of their steps are parked. */
export async function parkInvoices(
  runtime: WorkflowRuntime,
  ids: readonly string[],
  lines = 1,
): Promise<void> {
  Object.assign(ledger, { isFixed: false, effects: [] });
  for (const workflowId of ids) {
    const run = await runtime.startWorkflow(invoice, lines, { workflowId });
    const parked = async () => (await run.describe()).pendingOperations.filter((one) => one.parked);
    await expect.poll(parked, EVENTUALLY).toHaveLength(lines);
  }
}
