// An agent whose tool has a schema that calls steps. Prints the tool's output.
import { setImmediate } from "node:timers/promises";
import { generateText } from "ai";
import { defineWorkflow } from "raftwork";
import { durable } from "raftwork/ai";
import { scriptedModel, TestRuntime } from "raftwork/testing";
import { z } from "zod";

// Like a provider, the model answers after its step's turn.
const model = scriptedModel(async () => {
  for (let turn = 0; turn < 10; turn++) await setImmediate();
  return { toolCalls: [{ toolName: "refund" }] };
});
const agent = defineWorkflow({ name: "agent", version: 1 }, async (ctx) => {
  const ai = durable(ctx);
  const exists = async () => ctx.step("exists", () => true);
  const inputSchema = z.object({}).refine(exists).refine(exists);
  const tools = ai.tools({ refund: { inputSchema, execute: () => "refunded" } });
  const result = await generateText({
    model: ai.model(model, { stream: "answer" }),
    tools,
    prompt: "?",
  });
  return result.toolResults[0].output;
});
const runtime = await TestRuntime.open({ workflows: [agent], replay: "always" });
process.stdout.write(await runtime.runWorkflow(agent));
await runtime.close();
