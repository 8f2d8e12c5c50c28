/**
 * Goal: neither a retry nor a misleading error repeats a tool's effect. Method: a chat whose model
 * reports what it has read.
 */
import { defineWorkflow, type Interceptor, type StepOptions } from "raftwork";
import { durable } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { openChat } from "../support/chat.ts";
import { MODES } from "../support/sdks.ts";

const inputSchema = z.object({});
const mcp = (annotations?: object) => ({ metadata: { clientName: "client", annotations } });
const fail = () => Promise.reject(new Error("HTTP 504"));
const hang = () => new Promise(() => {});

class Receipt {
  readonly id = 7;
  print(): string {
    return `Receipt ${this.id}`;
  }
}

describe.each(MODES)("$name, replay $replay", (sdk) => {
  async function open(
    result: () => unknown,
    fields: object,
    step: StepOptions = {},
    interceptors: Interceptor[] = [],
  ) {
    const execute = vi.fn(result);
    const chat = await openChat({ ...sdk, interceptors }, (ai, generate) =>
      generate({
        tools: ai.tools({ buy: { ...fields, inputSchema, execute } }, { steps: { buy: step } }),
      }),
    );
    const question = { id: "1", role: "user", parts: [{ type: "text", text: "buy" }] };
    const response = await chat.fetch("", {
      method: "POST",
      body: JSON.stringify({ messages: [question] }),
    });
    await response.body?.cancel();
    /**
     * Returns the call's outcome, after checking that the model, the page and the stored message
     * agree on it.
     */
    const outcome = async () => {
      await chat.run().waitForCompletion();
      const parts = chat.saved[0]?.parts ?? [];
      const call = parts.find(sdk.ai.isToolUIPart);
      expect((await chat.reload()).lastMessage?.parts.find(sdk.ai.isToolUIPart)).toEqual(call);
      const read = call?.errorText ?? call?.output;
      expect(parts.at(-1)).toMatchObject({ text: JSON.stringify([read]) });
      return { read, state: call?.state, calls: execute.mock.calls.length };
    };
    return { ...chat, outcome };
  }

  test.each([
    { tool: mcp({ idempotentHint: false }), calls: 1 },
    { tool: mcp(), calls: 1 },
    { tool: { _meta: undefined }, calls: 1 },
    { tool: mcp({ idempotentHint: true }), calls: 3 },
    { tool: mcp({ readOnlyHint: true, idempotentHint: false }), calls: 3 },
    { tool: mcp(), step: { retry: { maximumAttempts: 2 } }, calls: 2 },
    { tool: mcp(), step: { semantics: "atLeastOnce" as const }, calls: 3 },
    { tool: { metadata: { team: "sales" } }, calls: 3 },
  ])("MCP hints and options decide the attempts: %j", async ({ tool, step, calls }) => {
    const read = expect.stringMatching(calls === 1 ? /may have run.*504/ : /^(Error: )?HTTP 504/);
    expect(await (await open(fail, tool, step)).outcome()).toMatchObject({ read, calls });
  });

  test("a tool's error reaches the page and the model without the values of its query", async () => {
    const leak = () => Promise.reject(new Error("GET https://shop.test/?token=s3cret failed"));
    const { outcome, run } = await open(leak, {});
    expect((await outcome()).read).toContain("?token=[redacted] failed");
    const chunks = await Array.fromAsync(run().stream("answer", { follow: false }));
    expect(JSON.stringify(chunks)).not.toContain("s3cret");
  });

  test("an MCP tool that times out may have run", async () => {
    const { outcome } = await open(hang, mcp(), { timeout: "1m" });
    expect(await outcome()).toMatchObject({
      read: expect.stringContaining("may have run"),
      calls: 1,
    });
  });

  test("an MCP tool is not repeated after a crash", async () => {
    const { outcome, runtime } = await open(vi.fn().mockImplementationOnce(hang), mcp());
    await runtime.sleep("1m");
    await runtime.restart();
    expect(await outcome()).toMatchObject({
      read: expect.stringContaining("may or may not"),
      calls: 1,
    });
  });

  test("an instance of a class is read as JSON, without a warning", async () => {
    const { outcome, logs } = await open(() => new Receipt(), {});
    expect(await outcome()).toEqual({ read: { id: 7 }, state: "output-available", calls: 1 });
    expect(logs.filter(({ level }) => level === "warn")).toEqual([]);
  });

  const large = () => "x".repeat(1_100_000);
  const converting = { toModelOutput: fail };
  test.each([
    { result: large, tool: {}, state: "output-available" },
    { result: () => [new Receipt(), 1n], tool: {}, state: "output-available" },
    { result: large, tool: { ...mcp(), ...converting }, state: "output-error" },
    { result: () => new Receipt(), tool: converting, state: "output-error" },
  ])(
    "a result that cannot be stored says that the tool ran (%#)",
    async ({ result, tool, state }) => {
      const { outcome, logs } = await open(result, tool);
      expect(await outcome()).toEqual({
        read: expect.stringContaining("ran successfully"),
        state,
        calls: 1,
      });
      expect(JSON.stringify(logs)).toMatch(/cannot store a tool|step failed/);
    },
  );

  test("an interceptor can replace a result that is too large", async () => {
    const shorten: Interceptor = {
      step: async (_step, next) => {
        const result = await next();
        return typeof result === "string" ? result.slice(0, 3) : result;
      },
    };
    expect(await (await open(large, {}, {}, [shorten])).outcome()).toMatchObject({ read: "xxx" });
  });
});

test("stepDefaults do not make an MCP tool repeat", async () => {
  const stepDefaults = { retry: { maximumAttempts: 5, whenExhausted: "park" as const } };
  const workflow = defineWorkflow({ name: "w", version: 1, stepDefaults }, async (ctx) =>
    durable(ctx)
      .tools({ buy: { _meta: {}, inputSchema, execute: fail } })
      .buy.execute(),
  );
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  await expect(runtime.runWorkflow(workflow)).rejects.toThrow("may have run");
  expect(runtime.executions("buy")).toBe(1);
});
