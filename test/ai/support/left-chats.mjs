/**
 * Leaves unfinished chats in a data directory, prints their messages, and kills its process:
 *
 *   node left-chats.mjs <package of a release> <data directory>
 */
import { writeSync } from "node:fs";
import { fileURLToPath } from "node:url";
import * as ai7 from "ai";
import * as ai6 from "ai-6";
import { z } from "zod";
import { load } from "./left-approvals.mjs";

const SDKS = { "ai 7": ai7, "ai 6": ai6 };
export const CASES = ["in a model call", "waiting for approval", "failed", "forked and failed"];

/**
 * Returns a store and a workflow for a build. Its model calls `lookup` and `refund`; `beforeCall`
 * gets the case, the round and the run number.
 */
export function chatsOf(build, { table, paid }, beforeCall) {
  const store = {
    load: (chatId) => Object.values(table[chatId] ?? {}),
    save: (chatId, message) => Object.assign((table[chatId] ??= {}), { [message.id]: message }),
    delete: (chatId, id) => delete table[chatId][id],
  };
  const workflow = build.defineWorkflow({ name: "chat", version: 1 }, async (ctx, turn) => {
    const [sdk, name] = turn.chatId.split(", ");
    const model = build.scriptedModel(async ({ prompt }) => {
      const round = prompt.filter(({ role }) => role === "tool").length;
      await beforeCall?.(name, round, ctx.runNumber);
      const toolName = ["lookup", "refund"][round];
      return toolName ? { toolCalls: [{ toolName, input: {} }] } : { text: "Paid." };
    });
    const lookup = { inputSchema: z.object({}), execute: () => "found" };
    const refund = { ...lookup, execute: () => paid.push(turn.chatId) };
    const approval = { refund: name === "waiting for approval" };
    const ai = build.durable(ctx);
    await ai.answer(turn, { store }, ({ messages, stream }) =>
      SDKS[sdk].generateText({
        model: ai.model(model, { stream }),
        tools: ai.tools({ lookup, refund }, { approval }),
        stopWhen: ai6.stepCountIs(5),
        messages,
      }),
    );
  });
  return { store, workflows: [workflow] };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const build = await load(process.argv[2]);
  const state = { table: {}, paid: [], responses: {} };
  let onCall;
  const { store, workflows } = chatsOf(build, state, async (name, round, runNumber) => {
    if (round < (name === "forked and failed" ? runNumber : 2)) return;
    if (name !== "in a model call") throw new build.NonRetryableError("down");
    await new Promise(() => onCall());
  });
  const runtime = await build.WorkflowRuntime.open({ dataDir: process.argv[3], workflows });
  const messages = [{ id: "q", role: "user", parts: [{ type: "text", text: "Refund it" }] }];
  for (const chatId of Object.keys(SDKS).flatMap((sdk) => CASES.map((name) => `${sdk}, ${name}`))) {
    const called = new Promise((resolve) => {
      onCall = resolve;
    });
    const chat = build.getChat(runtime, "chat", { store, input: { chatId } });
    const response = await chat.send({ messages });
    state.responses[chatId] = await Promise.race([called, response.text()]);
    if (!chatId.includes("forked")) continue;
    const { runs } = await runtime.listRuns({ attributes: { chatId } });
    await (await runtime.getRun(runs[0].workflowId).fork()).waitForCompletion().catch(() => {});
  }
  writeSync(1, `\n${JSON.stringify(state)}`);
  process.kill(process.pid, "SIGKILL");
}
