import { generateText, isStepCount, tool } from "ai";
import { defineQueue, defineWorkflow } from "raftwork";
import { type ChatTurn, durable, type ToolStep } from "raftwork/ai";
import { z } from "zod";
import { model } from "./model";
import { store } from "./store";

const modelCalls = defineQueue({ name: "model", perKey: { concurrency: 2 } });

const tools = {
  findOrder: tool({
    description: "Find the customer's last order",
    inputSchema: z.object({}),
    execute: () => ({ orderId: "A-1042", item: "teapot", dollars: 49 }),
  }),
  refund: tool({
    description: "Refund an order",
    inputSchema: z.object({ orderId: z.string(), dollars: z.number() }),
    execute: ({ orderId, dollars }, { idempotencyKey }: ToolStep) => {
      // Call your payment service here. With the key, it pays once even if the step is retried.
      console.log(`refunding ${orderId} with key ${idempotencyKey}`);
      return `Refunded $${dollars}`;
    },
  }),
};

interface Turn extends ChatTurn {
  customer: string;
}

/** Answers one question. Each call of the model or of a tool is a step. */
export const support = defineWorkflow({ name: "support", version: 1 }, async (ctx, turn: Turn) => {
  const ai = durable(ctx);
  await ai.answer(turn, { store }, ({ messages, stream }) =>
    generateText({
      model: ai.model(model, { stream, queue: modelCalls, queueKey: turn.customer }),
      instructions: "You are the support agent of a tea shop. Find an order before you refund it.",
      messages,
      tools: ai.tools(tools, { approval: { refund: true } }),
      stopWhen: isStepCount(10),
    }),
  );
});
