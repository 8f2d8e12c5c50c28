/**
 * Goal: an agent follows its workflow's step defaults, and ends with its run or scope. Method: both
 * SDK versions with mock models.
 */
import { defineWorkflow, type StepOptions, type WorkflowContext } from "raftwork";
import { durable } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { calls, lastResults, type MockCall, rounds, SDKS, says } from "../support/sdks.ts";

const ONCE = { retry: { maximumAttempts: 1 } };
const fail = (): never => {
  throw new Error("no answer");
};

describe.each(SDKS)("$name", ({ ai, mock }) => {
  const toolOf = (execute: () => unknown) => ai.tool({ inputSchema: z.object({}), execute });
  /** Calls the tool "pay", and then repeats its result. */
  const payOnce = (call: MockCall) =>
    rounds(call) === 0 ? [calls("pay", {})] : says(String(lastResults(call)[0]));
  const loop = { prompt: "Pay.", stopWhen: ai.isStepCount(5) };

  /**
   * Runs `fn` as a workflow, and returns its result or the name of its error, and the attempts of
   * its steps.
   */
  async function run(
    fn: (ctx: WorkflowContext, input?: string) => Promise<unknown>,
    { stepDefaults, cancel }: { stepDefaults?: StepOptions; cancel?: boolean } = {},
  ) {
    const workflow = defineWorkflow({ name: "agent", version: 1, stepDefaults }, fn);
    const options = { replay: "always" } as const;
    await using runtime = await TestRuntime.open({ workflows: [workflow], ...options });
    const started = await runtime.startWorkflow(workflow, undefined);
    if (cancel === true) {
      await runtime.sleep("1m");
      await started.cancel();
    }
    const end = await started
      .waitForCompletion()
      .catch(({ name, cause }: Error) => (cause instanceof Error ? cause.name : name));
    return { end, model: runtime.executions("model"), pay: runtime.executions("pay") };
  }

  test.each<{ stepDefaults: StepOptions; own?: StepOptions; attempts: number }>([
    { stepDefaults: ONCE, attempts: 1 },
    { stepDefaults: { semantics: "atMostOnce" }, attempts: 1 },
    { stepDefaults: { retry: { initialInterval: "1m" } }, attempts: 3 },
    { stepDefaults: ONCE, own: { retry: { initialInterval: "1m" } }, attempts: 1 },
    { stepDefaults: ONCE, own: { retry: { maximumAttempts: 2 } }, attempts: 2 },
    { stepDefaults: ONCE, own: { semantics: "atMostOnce" }, attempts: 1 },
    { stepDefaults: { semantics: "atMostOnce" }, own: { semantics: "atLeastOnce" }, attempts: 3 },
  ])("a tool's attempts follow %j", async ({ stepDefaults, own, attempts }) => {
    const agent = async (ctx: WorkflowContext) => {
      const agents = durable(ctx);
      const tools = agents.tools({ pay: toolOf(fail) }, { steps: { pay: own } });
      return (await ai.generateText({ ...loop, model: agents.model(mock(payOnce)), tools })).text;
    };
    const end = expect.stringContaining("no answer");
    expect(await run(agent, { stepDefaults })).toEqual({ end, model: 2, pay: attempts });
  });

  test.each<StepOptions>([
    { retry: { shouldRetry: () => false } },
    { retry: { nonRetryableErrors: ["Error"] } },
    { semantics: "atMostOnce" },
  ])("a provider's retry-after does not override the defaults (%#)", async (stepDefaults) => {
    const busy = mock(() => {
      throw Object.assign(new Error("busy"), { responseHeaders: { "retry-after": "1" } });
    });
    const agent = async (ctx: WorkflowContext) =>
      ai.generateText({ ...loop, model: durable(ctx).model(busy) });
    expect(await run(agent, { stepDefaults })).toMatchObject({ end: "StepFailedError", model: 1 });
  });

  /** Each tool ends the run in its own way. */
  const ENDINGS = [
    { how: "a cancel", end: "CancelledError", pay: (ctx: WorkflowContext) => ctx.sleep("1d") },
    { how: "continueAsNew", end: "next", pay: (ctx: WorkflowContext) => ctx.continueAsNew("next") },
    {
      how: "a saga that is not undone",
      end: "SagaFailedError",
      pay: (ctx: WorkflowContext) =>
        ctx.saga("transfer", async (saga) => {
          saga.addCompensation("refund", fail, ONCE);
          await saga.step("debit", fail, ONCE);
        }),
    },
  ];

  describe.each(ENDINGS)("$how in a tool", ({ how, end, pay }) => {
    test.each([
      { isWrapped: true, roundsMax: 1 },
      { isWrapped: true, roundsMax: 5 },
      { isWrapped: false, roundsMax: 5 },
    ])("is thrown by generateText (%j)", async ({ isWrapped, roundsMax }) => {
      let hasReturned = false;
      const agent = async (ctx: WorkflowContext, input?: string) => {
        if (input !== undefined) return input;
        const agents = durable(ctx);
        const plain = { pay: toolOf(() => pay(ctx)) };
        const tools = isWrapped ? agents.tools(plain, { steps: { pay: false } }) : plain;
        const model = agents.model(mock(payOnce));
        await ai.generateText({ ...loop, stopWhen: ai.isStepCount(roundsMax), model, tools });
        hasReturned = true;
        return "completed";
      };
      expect(await run(agent, { cancel: how === "a cancel" })).toMatchObject({ end, model: 1 });
      expect(hasReturned).toBe(false);
    });

    test.each([1, 5])("ends streamText with at most %d rounds", async (roundsMax) => {
      const agent = async (ctx: WorkflowContext, input?: string) => {
        if (input !== undefined) return input;
        const agents = durable(ctx);
        const tools = agents.tools({ pay: toolOf(() => pay(ctx)) }, { steps: { pay: false } });
        const model = agents.model(mock(payOnce));
        return ai.streamText({ ...loop, stopWhen: ai.isStepCount(roundsMax), model, tools }).text;
      };
      expect(await run(agent, { cancel: how === "a cancel" })).toMatchObject({ end, model: 1 });
    });
  });

  test.each([{ approval: true }, { approval: false }])(
    "a scope that times out in the last round throws its timeout (%j)",
    async ({ approval }) => {
      const agent = async (ctx: WorkflowContext) => {
        const agents = durable(ctx);
        const options = {
          approval: { pay: approval },
          steps: { pay: { retry: { initialInterval: "1h" } } },
        } as const;
        const draft = async (scope: WorkflowContext) => {
          const tools = agents.in(scope).tools({ pay: toolOf(fail) }, options);
          const model = agents.in(scope).model(mock(payOnce));
          return (await ai.generateText({ prompt: "Pay.", model, tools })).text;
        };
        return ctx.scope("draft", draft, { timeout: "1ms" });
      };
      expect(await run(agent)).toMatchObject({ end: "ScopeTimeoutError", model: 1 });
    },
  );

  test("code that calls a durable tool itself gets the cancellation as a rejection", async () => {
    const agent = async (ctx: WorkflowContext) => {
      const agents = durable(ctx);
      const { pay } = agents.tools({ pay: toolOf(fail) }, { approval: { pay: true } });
      const execute: typeof pay.execute = async (input, options) => {
        await pay.execute?.(input, options);
        hasPaid = true;
      };
      const tools = { pay: { ...pay, execute } };
      await ai.generateText({ ...loop, model: agents.model(mock(payOnce)), tools });
    };
    let hasPaid = false;
    expect(await run(agent, { cancel: true })).toMatchObject({ end: "CancelledError" });
    expect(hasPaid).toBe(false);
  });
});
