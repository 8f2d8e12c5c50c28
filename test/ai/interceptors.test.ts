/** Goal: interceptors wrap the model and tool calls of an agent. */
import { defineWorkflow, type Interceptor } from "raftwork";
import { durable } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { calls, rounds, SDKS, type Sdk, says } from "./support/sdks.ts";

const { ai, mock } = SDKS[0] as Sdk;

test("each model and tool call is wrapped once, with the run's metadata", async () => {
  const weather = ai.tool({ inputSchema: z.object({}), execute: () => "sunny" });
  const model = mock((call) => (rounds(call) === 0 ? [calls("weather", {})] : says("done")));
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    const agent = durable(ctx);
    const tools = agent.tools({ weather });
    const stopWhen = ai.isStepCount(2);
    await ai.generateText({ model: agent.model(model), tools, prompt: "?", stopWhen });
  });
  const wrapped: string[] = [];
  const noting: Interceptor = {
    step: ({ name, metadata }, next) => wrapped.push(`${metadata["tenant"]} ${name}`) && next(),
  };
  await using runtime = await TestRuntime.open({
    workflows: [workflow],
    interceptors: [noting],
    replay: "always",
  });
  await runtime.runWorkflow(workflow, undefined, { metadata: { tenant: "acme" } });
  expect(wrapped).toEqual(["acme model", "acme weather", "acme model"]);
});
