/**
 * Goal: durable models and tools have the types of the user's own, for the SDK's functions. Nothing
 * here is run.
 */
import {
  convertToModelMessages,
  generateText,
  isStepCount,
  ToolLoopAgent,
  tool,
  type UIMessage,
} from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { defineWorkflow, signal } from "raftwork";
import {
  type AnswerOptions,
  type Approval,
  type Download,
  durable,
  type ModelOptions,
  type ToolStep,
} from "raftwork/ai";
import { z } from "zod";

const tools = {
  search: tool({
    inputSchema: z.object({ query: z.string() }),
    execute: ({ query }, { abortSignal }) => `${query} ${abortSignal?.aborted}`,
  }),
  buy: tool({
    inputSchema: z.object({ id: z.string(), dollars: z.number() }),
    execute: ({ id }, { idempotencyKey, step }: ToolStep) =>
      `${id} ${idempotencyKey} ${step?.attempt}`,
  }),
};

export const research = defineWorkflow(
  { name: "research", version: 1, signals: { approval: signal<Approval>() } },
  async (ctx, question: string) => {
    const ai = durable(ctx);
    const model: MockLanguageModelV4 = ai.model(new MockLanguageModelV4(), { timeout: "5m" });
    const own: typeof tools = ai.tools(tools, {
      approval: { buy: ({ dollars }) => dollars > 10, search: false },
      steps: { search: { retry: { maximumAttempts: 5 } } },
    });
    // @ts-expect-error -- there is no such tool
    ai.tools(tools, { approval: { bye: true } });
    // @ts-expect-error -- a name is no model
    ai.model("gpt-5");
    const { text, toolResults } = await generateText({
      model,
      tools: own,
      prompt: question,
      stopWhen: [isStepCount(3), () => ai.usage.totalTokens > 1000],
    });
    const agent = new ToolLoopAgent({ model, tools: own });
    const { text: more } = await ctx.scope("more", async (scope) => {
      const { calls } = ai.in(scope).usage;
      return agent.generate({ prompt: `${text} ${calls}` });
    });
    return { more, results: toolResults.map(({ toolName }) => toolName) };
  },
);

const recent = (messages: UIMessage[], keep = 21) => convertToModelMessages(messages.slice(-keep));
export const converts = (options: AnswerOptions): AnswerOptions["convert"][] => [
  recent,
  convertToModelMessages,
  (messages) => options.convert?.(messages) ?? [],
];

export const downloads = (download: Download): ModelOptions["download"][] => [
  { "https://files.example.com": download },
  { "s3://files": async (file) => ({ data: (await download(file)).data }) },
  { "store:": async (file) => (file.isUrlSupportedByModel ? null : download(file)) },
  // @ts-expect-error A function needs its origin.
  download,
];
