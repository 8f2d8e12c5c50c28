/**
 * Reads a feed on one node of a cluster, and starts a run for each message. When that node dies,
 * another one resumes from the last stored position. Start feed.ts, then this program with the URL
 * that it prints. For several nodes, set the variables in docs/guide/configuration.md.
 *
 *   npx tsx examples/recipes/feed.ts
 *   npx tsx examples/recipes/source.ts URL
 */
import { Readable } from "node:stream";
import {
  defineWorkflow,
  type StepContext,
  StepFailedError,
  StepInterruptedError,
  WorkflowRuntime,
} from "raftwork";
import { loadConfig } from "raftwork/config";

/** Small, to show the change of runs. A busy feed would use many thousands. */
const MESSAGES_PER_RUN = 100;

interface Message {
  readonly number: number;
  readonly text: string;
}

interface Cursor {
  readonly url: string;
  /** Number of the last message that has a run. */
  readonly after: number;
}

const handle = defineWorkflow({ name: "handle", version: 1 }, async (ctx, message: Message) => {
  await ctx.step("process", () => console.log(`handled ${message.text}`));
});

/** Splits at newlines only. `readline` also splits at U+2028, which JSON may contain. */
async function* linesOf(input: Readable): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of input.setEncoding("utf8")) {
    const lines = (rest + (chunk as string)).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}

/** Starts a run for each message, and returns the number of the last one. */
async function listen(step: StepContext, { url, after }: Cursor): Promise<number> {
  let position = Number(step.lastHeartbeat ?? after);
  console.log(`listening after ${position}`);
  const response = await fetch(`${url}?after=${position}`, { signal: step.abortSignal });
  if (!response.ok || response.body === null) throw new Error(`feed: status ${response.status}`);
  const input = Readable.fromWeb(response.body);
  try {
    for await (const line of linesOf(input)) {
      step.abortSignal.throwIfAborted();
      // A quiet feed sends empty lines, to show that the connection is alive.
      if (line !== "") {
        const message = JSON.parse(line) as Message;
        // A message that is read again finds its run.
        await step.client.startWorkflow(handle, message, { workflowId: `feed-${message.number}` });
        position = message.number;
      }
      step.heartbeat(position);
      if (position >= after + MESSAGES_PER_RUN) break;
    }
  } finally {
    input.on("error", () => {}).destroy();
  }
  return position;
}

const source = defineWorkflow(
  { name: "source", version: 1, retention: "1h" },
  async (ctx, cursor: Cursor) => {
    const after = await ctx
      .step("listen", (step) => listen(step, cursor), { heartbeatTimeout: "30s" })
      .catch((error: unknown) => {
        if (!(error instanceof StepFailedError || error instanceof StepInterruptedError))
          throw error;
        // The next run tries again. Endless retries would fill the history of this one.
        return cursor.after;
      });
    if (after === cursor.after) await ctx.sleep("5s");
    return ctx.continueAsNew({ ...cursor, after });
  },
);

const runtime = await WorkflowRuntime.open({
  dataDir: "./data/source",
  ...(await loadConfig()),
  workflows: [source, handle],
  closeOn: ["SIGINT", "SIGTERM"],
});
const first = { url: process.argv[2] ?? "", after: 0 };
// Every node makes this call, and the id makes it one run.
await runtime.startWorkflow(source, first, { workflowId: "feed" });
