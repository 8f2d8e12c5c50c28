/**
 * Leaves agents with open approvals in a data directory, and kills its process:
 *
 *   node left-approvals.mjs <package of a release> <data directory>
 */
import { randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import * as ai7 from "ai";
import * as ai6 from "ai-6";
import { z } from "zod";

const SDKS = { "ai 7": ai7, "ai 6": ai6 };
const CASES = ["approve", "deny", "stop", "default", "field", "random"];

/** Calls `lookup` and `refund` twice, and then reports the results. */
const model = {
  specificationVersion: "v3",
  provider: "test",
  modelId: "test",
  doGenerate: () => Promise.reject(new Error("only streams")),
  async doStream({ prompt }) {
    const { role, content } = prompt.at(-1);
    const names = role === "user" ? ["lookup", "refund", "refund"] : [];
    const delta =
      role === "user" ? "Wait." : JSON.stringify(content.map(({ output }) => output.value));
    const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } };
    const parts = [
      { type: "text-start", id: "0" },
      { type: "text-delta", id: "0", delta },
      { type: "text-end", id: "0" },
      ...names.map((toolName, at) => ({
        type: "tool-call",
        toolName,
        toolCallId: `${at}`,
        input: "{}",
      })),
      { type: "finish", finishReason: { unified: role === "user" ? "tool-calls" : "stop" }, usage },
    ];
    return { stream: ReadableStream.from(parts) };
  },
};

/** Returns the exports of a release's package. */
export async function load(build) {
  const require = createRequire(join(build, "package.json"));
  const entry = (path) => import(pathToFileURL(require.resolve(`raftwork${path}`)).href);
  return Object.assign({}, ...(await Promise.all(["", "/ai", "/testing"].map(entry))));
}

/** Returns the workflow for a build. If it `isChanged`, two of the cases have another schema. */
export function agentOf({ defineWorkflow, durable }, isChanged) {
  return defineWorkflow({ name: "agent", version: 1 }, async (ctx) => {
    const [sdk, name] = ctx.workflowId.split(", ");
    const changes = { default: z.string().default("USD"), field: z.string() };
    const currency = (isChanged && changes[name]) || z.string().default("EUR");
    const ai = durable(ctx);
    const lookup = { inputSchema: z.object({}), execute: () => (isChanged ? "again" : "found") };
    const random = name === "random" && { id: z.string().default(() => randomUUID()) };
    const refund = {
      inputSchema: z.object({ currency, ...random }),
      execute: (input) => input.currency,
    };
    const { text } = await SDKS[sdk].generateText({
      model: ai.model(model, { stream: "answer" }),
      tools: ai.tools({ lookup, refund }, { approval: { refund: true } }),
      prompt: "?",
      stopWhen: ai6.stepCountIs(3),
    });
    return text;
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const build = await load(process.argv[2]);
  const workflows = [agentOf(build, false)];
  const runtime = await build.WorkflowRuntime.open({ dataDir: process.argv[3], workflows });
  for (const workflowId of Object.keys(SDKS).flatMap((sdk) =>
    CASES.map((name) => `${sdk}, ${name}`),
  )) {
    const run = await runtime.startWorkflow("agent", undefined, { workflowId });
    const missing = new Set(["step:lookup#0", "var:approvals#2"]);
    for await (const { key } of run.history({ follow: true }))
      if (missing.delete(key) && missing.size === 0) break;
  }
  process.kill(process.pid, "SIGKILL");
}
