/**
 * Goal: in a workflow whose steps park, a model call waits for an operator, and a tool's error
 * still goes to the model. Method: a mock model.
 */
import { defineWorkflow, type StepOptions } from "raftwork";
import { durable } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { calls, lastResults, rounds, SDKS, type Sdk, says } from "../support/sdks.ts";

const { ai, mock } = SDKS[0] as Sdk;
const park = { retry: { whenExhausted: "park" } } as const;

async function started({ isModelUp = true, own = {} as StepOptions }) {
  const world = { isModelUp };
  const model = mock((call) => {
    if (!world.isModelUp) throw new Error("overloaded");
    return rounds(call) === 0 ? [calls("refund", {})] : says(String(lastResults(call)));
  });
  const execute = async (): Promise<string> => Promise.reject(new Error("the bank is down"));
  const refund = ai.tool({ inputSchema: z.object({}), execute });
  const workflow = defineWorkflow({ name: "w", version: 1, stepDefaults: park }, async (ctx) => {
    const agent = durable(ctx);
    const tools = agent.tools({ refund }, { steps: { refund: own } });
    const options = { model: agent.model(model), tools, prompt: "?", stopWhen: ai.isStepCount(2) };
    return (await ai.generateText(options)).text;
  });
  const runtime = await TestRuntime.open({ workflows: [workflow] });
  const run = await runtime.startWorkflow(workflow);
  await runtime.sleep("1h");
  return { run, world, [Symbol.asyncDispose]: () => runtime.close() };
}

test("a model call parks and takes no value, and a tool does not park by the defaults", async () => {
  await using chat = await started({ isModelUp: false });
  const [step] = (await chat.run.describe()).pendingOperations;
  expect(step?.parked).toMatchObject({ canComplete: false });
  await expect(chat.run.completeStep(step?.key ?? "", {})).rejects.toThrow(
    "can only be retried or failed",
  );
  chat.world.isModelUp = true;
  await chat.run.retry();
  expect(await chat.run.waitForCompletion()).toContain("the bank is down");
});

test("a tool parks by its own option, and the model gets the operator's value", async () => {
  await using chat = await started({ own: park });
  const [step] = (await chat.run.describe()).pendingOperations;
  await chat.run.completeStep(step?.key ?? "", "refunded by hand");
  expect(await chat.run.waitForCompletion()).toContain("refunded by hand");
});
