/**
 * A graph sends 4,000 invoices at once. Each node has its own copy of the state, and pays only for the row that it reads.
 *
 *   npx tsx --max-old-space-size=256 examples/45-many-rows.ts
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { defineGraph, WorkflowRuntime } from "raftwork";

interface Billing {
  invoices: { to: string; dueAt: Date }[];
  sent: string[];
}

const billing = defineGraph<Billing, { split: void; send: number }>({
  name: "billing",
  version: 1,
  start: "split",
  reducers: { sent: (all, more) => [...all, ...more] },
  nodes: {
    split: (ctx, { invoices }) => ({ nextNodes: invoices.map((_, at) => ctx.next("send", at)) }),
    send: async (_ctx, state, at) => {
      const invoice = state.invoices[at];
      await delay(500); // the mail service
      return { update: { sent: invoice ? [invoice.to] : [] } };
    },
  },
});

const dataDir = mkdtempSync(join(tmpdir(), "raftwork-"));
const runtime = await WorkflowRuntime.open({ dataDir, workflows: [billing], logLevel: "error" });
const invoices = Array.from({ length: 4000 }, (_, at) => ({
  to: `customer${at}@example.com`,
  dueAt: new Date(),
}));
const { sent } = await runtime.runWorkflow(billing, { initialState: { invoices, sent: [] } });
console.log(`Sent ${new Set(sent).size} invoices.`);

await runtime.close();
rmSync(dataDir, { recursive: true });
