/**
 * A step fails with an error that carries its request, as the errors of HTTP clients do. The log
 * line has the message and the status, and neither the token nor the body. The workflow can still
 * read the response's body, but neither the request nor the token.
 *
 *   npx tsx examples/observing/safe-logs.ts
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineWorkflow, StepFailedError, WorkflowRuntime } from "raftwork";

class HttpError extends Error {
  readonly status = 402;
  readonly request = { method: "POST", headers: { "x-shop": "sk_test_123" } };
  readonly body = { reason: "insufficient funds" };
}

function charge(): never {
  throw new HttpError("POST https://pay.example/charges?token=sk_test_123 failed");
}

const pay = defineWorkflow({ name: "pay", version: 1 }, async (ctx) => {
  try {
    return await ctx.step("charge", charge, { retry: { maximumAttempts: 1 } });
  } catch (error) {
    if (!(error instanceof StepFailedError)) throw error;
    const { body, message } = error.cause as HttpError;
    return `${body.reason}, after ${message}`;
  }
});

const dataDir = await mkdtemp(join(tmpdir(), "raftwork-example-"));
// pino, winston, bunyan and the logger of NestJS work too.
const runtime = await WorkflowRuntime.open({ dataDir, workflows: [pay], logger: console });
console.log(`declined: ${await runtime.runWorkflow(pay)}`);
await runtime.close();
await rm(dataDir, { recursive: true });
