/**
 * A payroll pays six people. Three of the transfers run out of attempts, and one returns a Decimal,
 * which cannot be stored. Their steps are parked while the other two are paid. An operator then
 * retries one, completes two and fails one. No salary is paid twice.
 *
 *   npx tsx examples/repair/parked-steps.ts
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineWorkflow, StepFailedError, WorkflowRuntime } from "raftwork";

/**
 * An amount as an ORM returns it. Without `registerType`, an instance of a class with methods
 * cannot be stored.
 */
class Decimal {
  readonly cents: number;
  constructor(cents: number) {
    this.cents = cents;
  }
  toString(): string {
    return (this.cents / 100).toFixed(2);
  }
}

/** The bank's transfers, by idempotency key. */
const transfers = new Map<string, string>();
const troubles = new Map([
  ["Ben", "the receiving bank is offline"],
  ["Cleo", "the response was lost"],
  ["Dev", "the account is closed"],
]);

function transfer(name: string, idempotencyKey: string): string | { fee: Decimal } {
  const trouble = troubles.get(name);
  const receipt = `transfer to ${name}`;
  if (trouble === undefined || trouble === "the response was lost")
    transfers.set(idempotencyKey, receipt);
  if (trouble !== undefined) throw new Error(trouble);
  // Only a transfer abroad has a fee, so no test has met it.
  return name === "Fay" ? { fee: new Decimal(250) } : receipt;
}

const payroll = defineWorkflow(
  {
    name: "payroll",
    version: 1,
    stepDefaults: { retry: { maximumAttempts: 2, whenExhausted: "park" } },
  },
  async (ctx, names: string[]) =>
    ctx.map("people", names, async (item, name) => {
      try {
        return await item.step("pay", ({ idempotencyKey }) => transfer(name, idempotencyKey));
      } catch (error) {
        // A parked step throws only when an operator fails it.
        if (!(error instanceof StepFailedError)) throw error;
        return `${name} gets a cheque`;
      }
    }),
);

const dataDir = await mkdtemp(join(tmpdir(), "raftwork-parked-"));
const runtime = await WorkflowRuntime.open({ dataDir, workflows: [payroll], logLevel: "silent" });
const run = await runtime.startWorkflow(payroll, ["Ada", "Ben", "Cleo", "Dev", "Eve", "Fay"]);

let parkedCount = 0;
for await (const { parking } of run.history({ follow: true })) {
  if (parking === "parked") parkedCount += 1;
  if (parkedCount === troubles.size + 1) break;
}
const { needsLook, pendingOperations } = await run.describe();
console.log(`the payroll needs attention: ${needsLook}`);

// All four steps have the name "pay", so each call takes the step's key.
for (const { key, parked, lastError } of pendingOperations) {
  if (parked === undefined) continue;
  const receipt = transfers.get(parked.idempotencyKey);
  if (receipt !== undefined) {
    const why = parked.hasEffect ? "its result cannot be stored" : "the bank has its transfer";
    console.log(`complete ${key}: ${why}`);
    await run.completeStep(key, receipt);
  } else if (lastError?.includes("offline")) {
    console.log(`retry ${key}: the receiving bank is back`);
    troubles.delete("Ben");
    await run.retry({ step: key });
  } else {
    console.log(`fail ${key}: ${lastError}`);
    await run.failStep(key);
  }
}

console.log((await run.waitForCompletion()).map(String).join(", "));
console.log(`the bank has made ${transfers.size} transfers`);
await runtime.close();
await rm(dataDir, { recursive: true });
