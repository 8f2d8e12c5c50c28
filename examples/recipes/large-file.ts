/**
 * Passes a file of 40 MB between steps. It is streamed to S3, and the history holds only its key.
 * Press Ctrl-C after "uploaded" and run it again: the file is not uploaded again.
 *
 *   npm install --no-save @aws-sdk/client-s3 @aws-sdk/lib-storage
 *   BUCKET=my-bucket npx tsx examples/recipes/large-file.ts
 *
 * The SDK reads AWS_REGION and the credentials from the environment, and AWS_ENDPOINT_URL for a
 * store other than Amazon's.
 */
import { Readable } from "node:stream";
import { DeleteObjectCommand, GetObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import { defineWorkflow, type StepContext, WorkflowRuntime } from "raftwork";

const s3 = new S3Client({ forcePathStyle: true });
const Bucket = process.env["BUCKET"];

/** Stands for a database cursor. It yields a thousand lines at a time. */
function* sales(rows: number): Generator<string> {
  for (let row = 0; row < rows; row += 1000) {
    yield `250,${"tea".padEnd(195)}\n`.repeat(Math.min(1000, rows - row));
  }
}

async function upload({ idempotencyKey, abortSignal }: StepContext, rows: number) {
  // All attempts use the same key, so a repeated upload replaces the object.
  const Key = `exports/${idempotencyKey}.csv`;
  console.log(`uploading ${Key}`);
  const Body = Readable.from(sales(rows));
  const transfer = new Upload({ client: s3, params: { Bucket, Key, Body } });
  abortSignal.addEventListener("abort", () => void transfer.abort());
  await transfer.done();
  return Key;
}

/** Splits at newlines only. `readline` also splits at U+2028, which a field may contain. */
async function* linesOf(input: Readable): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of input.setEncoding("utf8")) {
    const lines = (rest + (chunk as string)).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}

async function sum({ abortSignal }: StepContext, Key: string) {
  const { Body } = await s3.send(new GetObjectCommand({ Bucket, Key }), { abortSignal });
  let cents = 0;
  for await (const line of linesOf(Body as Readable)) {
    cents += Number.parseInt(line, 10);
  }
  return cents;
}

const report = defineWorkflow(
  { name: "report", version: 1, stepDefaults: { timeout: "10m" } },
  async (ctx, rows: number) => {
    const Key = await ctx.step("upload", (step) => upload(step, rows));
    ctx.logger.info({ key: Key }, "uploaded");
    await ctx.sleep("3s"); // Time for Ctrl-C.
    const cents = await ctx.step("sum", (step) => sum(step, Key));
    // A run that fails keeps its file, so that it can be repaired.
    await ctx.step("delete", async ({ abortSignal }) => {
      await s3.send(new DeleteObjectCommand({ Bucket, Key }), { abortSignal });
    });
    return cents;
  },
);

const runtime = await WorkflowRuntime.open({
  dataDir: "./data/large-file",
  workflows: [report],
  logLevel: "info",
});
const run = await runtime.startWorkflow(report, 200_000, { workflowId: "report-1" });
const cents = await run.waitForCompletion();
console.log(`${cents} cents, with a history of ${(await run.describe()).historyBytes} bytes`);
await runtime.close();
s3.destroy();
