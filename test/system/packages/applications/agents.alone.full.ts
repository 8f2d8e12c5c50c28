/**
 * Goal: agents work in user projects with the older version of the AI SDK, whose types differ, and
 * with the OpenAI Agents SDK. Method: the packed package is installed next to them. Models are
 * mocks.
 */
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { Project } from "../project.ts";

const compiler = fileURLToPath(
  new URL("../../../../node_modules/typescript-native/bin/tsc", import.meta.url),
);
const TEST_MS = 600_000;

async function projectWith(...packages: string[]): Promise<Project> {
  const project = await Project.install(...packages);
  onTestFinished(() => project.remove());
  return project;
}

/** A mock model of this version, which calls `weather` and then answers. */
const mock = (version: string): string => `new MockLanguageModel${version}({
  doGenerate: async ({ prompt }) => {
    const isTold = prompt.some(({ role }) => role === "tool");
    const call = { type: "tool-call", toolCallId: "call_0", toolName: "weather", input: '{"city":"Rome"}' } as const;
    const unified = isTold ? "stop" : "tool-calls";
    return {
      content: [isTold ? { type: "text", text: "It is sunny." } : call],
      finishReason: { unified, raw: unified },
      usage: {
        inputTokens: { total: 10, noCache: 10, cacheRead: 0, cacheWrite: 0 },
        outputTokens: { total: 5, text: 5, reasoning: 0 },
      },
      warnings: [],
    };
  },
})`;

const inVersion6 = `
import { generateText, stepCountIs, tool } from "ai";
import { MockLanguageModelV3 } from "ai/test";
import { defineWorkflow } from "raftwork";
import { durable, type ToolStep } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { z } from "zod";

const weather = tool({
  inputSchema: z.object({ city: z.string() }),
  execute: ({ city }, { idempotencyKey }: ToolStep) => \`sunny in \${city}, \${idempotencyKey?.length}\`,
});
const agent = defineWorkflow({ name: "agent", version: 1 }, async (ctx) => {
  const ai = durable(ctx);
  // @ts-expect-error -- there is no such tool
  const wrong = () => ai.tools({ weather }, { approval: { wether: true } });
  // @ts-expect-error -- a city is no number
  const wrongInput = () => ai.tools({ weather }, { approval: { weather: ({ city }) => city > 10 } });
  const { text } = await generateText({
    model: ai.model(${mock("V3")}),
    tools: ai.tools({ weather }, { approval: { weather: ({ city }) => city === "Troy" } }),
    prompt: "?",
    stopWhen: stepCountIs(3),
  });
  return \`\${text} \${ai.usage.calls} calls\`;
});
const runtime = await TestRuntime.open({ workflows: [agent], replay: "always" });
console.log(await runtime.runWorkflow(agent));
await runtime.close();
`;

test(
  "ai 6: types and calls match that version",
  async () => {
    const project = await projectWith("ai@6.0.343", "zod@4.6.7", "@types/node@26.6.13");
    const compilerOptions = {
      module: "nodenext",
      target: "es2022",
      strict: true,
      skipLibCheck: true,
      types: ["node"],
    };
    await project.write({
      "package.json": '{ "private": true, "type": "module" }',
      "tsconfig.json": JSON.stringify({ compilerOptions, files: ["agent.ts"] }),
      "agent.ts": inVersion6,
    });
    expect(await project.run(process.execPath, compiler, "-p", ".")).toBe("");
    expect(await project.run(process.execPath, "agent.js")).toBe("It is sunny. 2 calls\n");
  },
  TEST_MS,
);

const ofOpenAi = `
import { Agent, run, setTracingDisabled, tool } from "@openai/agents";
import { aisdk } from "@openai/agents-extensions/ai-sdk";
import { MockLanguageModelV4 } from "ai/test";
import { defineWorkflow } from "raftwork";
import { durable } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { z } from "zod";

setTracingDisabled(true);
const agent = defineWorkflow({ name: "agent", version: 1 }, async (ctx) => {
  const ai = durable(ctx);
  const weather = tool({
    name: "weather",
    description: "Weather of a city",
    parameters: z.object({ city: z.string() }),
    execute: ({ city }) => ctx.step("weather", () => "sunny in " + city),
  });
  const model = aisdk(ai.model(${mock("V4").replace(" as const", "")}));
  const { finalOutput } = await run(new Agent({ name: "guide", model, tools: [weather] }), "?");
  return finalOutput + " " + ai.usage.calls + " calls";
});
const runtime = await TestRuntime.open({ workflows: [agent], replay: "always" });
console.log(await runtime.runWorkflow(agent), runtime.executions("model"), runtime.executions("weather"));
await runtime.close();
`;

test(
  "the OpenAI Agents SDK accepts a durable model through its adapter",
  async () => {
    const versions = ["@openai/agents@0.18.0", "@openai/agents-extensions@0.18.0"];
    const project = await projectWith(...versions, "ai@7.1.5", "zod@4.6.7");
    await project.write({ "agent.mjs": ofOpenAi });
    expect(await project.run(process.execPath, "agent.mjs")).toBe("It is sunny. 2 calls 2 1\n");
  },
  TEST_MS,
);
