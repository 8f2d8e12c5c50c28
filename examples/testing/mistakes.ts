/**
 * A workflow that would create one invoice and pay another, because a replay draws a new id. The
 * guard blocks its first run, before the invoice is created. Replace `crypto.randomUUID()` with
 * `ctx.uuid()`, and the run completes.
 *
 *   npx tsx examples/testing/mistakes.ts
 *
 * Remove the line that disables the lint rule, and both linters report the call:
 *
 *   npx eslint -c examples/lint/eslint.config.mjs examples/testing/mistakes.ts
 *   npx oxlint -c examples/lint/oxlint.json examples/testing/mistakes.ts
 */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";

const invoice = defineWorkflow({ name: "invoice", version: 1 }, async (ctx) => {
  // eslint-disable-next-line raftwork/no-non-deterministic-call -- the mistake that this example shows
  const id = crypto.randomUUID();
  await ctx.step("create", () => console.log(`created ${id}`));
  await ctx.sleep("30d");
  await ctx.step("pay", () => console.log(`paid ${id}`));
});

const runtime = await TestRuntime.open({ workflows: [invoice] });
runtime.events.on("runBlocked", ({ error }) => console.log(`blocked: ${error.message}`));
await runtime.startWorkflow(invoice);
await runtime.sleep("31d");
await runtime.close();
