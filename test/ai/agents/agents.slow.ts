/**
 * Goal: AI SDK agents run as workflows: each model or tool call is made once, regardless of
 * replays. Method: both SDK versions with mock models, also with a replay after every event.
 */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { defineWorkflow, type WorkflowContext } from "raftwork";
import { durable, type ToolStep } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { errorOf } from "../../support/promises.ts";
import { expectWarning } from "../../support/warnings.ts";
import {
  calls,
  lastResults,
  MODES,
  type MockCall,
  rounds,
  SDKS,
  says,
  USAGE,
} from "../support/sdks.ts";

describe.each(MODES)("$name, replay $replay", ({ ai, mock, replay }) => {
  const { generateText, streamText, tool, isStepCount, ToolLoopAgent, Output } = ai;

  /** Runs a function as its own workflow. */
  async function run<T>(
    fn: (ctx: WorkflowContext) => Promise<T>,
    look?: (runtime: TestRuntime) => void,
  ): Promise<T> {
    const workflow = defineWorkflow({ name: "agent", version: 1 }, fn);
    await using runtime = await TestRuntime.open({
      workflows: [workflow],
      replay,
    });
    const result = await runtime.runWorkflow(workflow);
    look?.(runtime);
    return result;
  }

  const double = tool({
    inputSchema: z.object({ of: z.number() }),
    execute: ({ of }: { of: number }) => of * 2,
  });

  test("a tool loop calls the model once per round", async () => {
    const model = mock((call) =>
      rounds(call) < 2
        ? [calls("double", { of: rounds(call) + 1 })]
        : says(String(lastResults(call)[0])),
    );
    const result = await run(
      async (ctx) => {
        const agent = durable(ctx);
        const { text } = await generateText({
          model: agent.model(model),
          tools: agent.tools({ double }),
          prompt: "double",
          stopWhen: isStepCount(9),
        });
        return { text, usage: agent.usage };
      },
      (runtime) => expect(runtime.executions("double")).toBe(2),
    );
    const usage = { calls: 3, inputTokens: 30, outputTokens: 15, totalTokens: 45 };
    expect(result).toEqual({ text: "4", usage });
    expect(model.doGenerateCalls).toHaveLength(3);
  });

  test("streamText returns the whole text, and the history stores it in one piece", async () => {
    const model = mock(() => says("tea for two"));
    const text = await run(async (ctx) => {
      const answer = streamText({ model: durable(ctx).model(model), prompt: "?" });
      return Array.fromAsync(answer.textStream);
    });
    expect(text).toEqual(["tea for two"]);
    expect(model.doStreamCalls).toHaveLength(1);
  });

  test("an agent with parallel tool calls returns output that matches its schema", async () => {
    const model = mock((call) =>
      rounds(call) === 0
        ? [calls("double", { of: 1 }, "a"), calls("double", { of: 2 }, "b")]
        : says(JSON.stringify({ sum: (lastResults(call) as number[]).reduce((a, b) => a + b) })),
    );
    const output = await run(async (ctx) => {
      const own = durable(ctx);
      const agent = new ToolLoopAgent({
        model: own.model(model),
        tools: own.tools({ double }),
        output: Output.object({ schema: z.object({ sum: z.number() }) }),
      });
      return (await agent.generate({ prompt: "?" })).output;
    });
    expect(output).toEqual({ sum: 6 });
    expect(model.doGenerateCalls).toHaveLength(2);
  });

  test("nested and parallel agents each run in their own scope", async () => {
    const model = mock((call) =>
      says(JSON.stringify(call.prompt[0]?.content).replace(/.*(about \w+).*/, "$1")),
    );
    const result = await run(async (ctx) => {
      const agent = durable(ctx);
      const ask = tool({
        inputSchema: z.object({ topic: z.string() }),
        execute: ({ topic }: { topic: string }) =>
          ctx.scope("expert", async (scope) => {
            const prompt = `about ${topic}`;
            return (await generateText({ model: agent.in(scope).model(model), prompt })).text;
          }),
      });
      const boss = mock((call) =>
        rounds(call) === 0
          ? ["tea", "milk"].map((topic) => calls("ask", { topic }, topic))
          : says(lastResults(call).join(", ")),
      );
      const texts = await ctx.map("side", [1, 2], async (scope) => {
        const own = agent.in(scope);
        return (
          await generateText({
            model: own.model(boss),
            tools: { ask },
            prompt: "?",
            stopWhen: isStepCount(3),
          })
        ).text;
      });
      return { texts, calls: agent.usage.calls };
    });
    expect(result).toEqual({ texts: ["about tea, about milk", "about tea, about milk"], calls: 8 });
    expect(model.doGenerateCalls).toHaveLength(4);
  });

  test("response ids and timestamps that the provider omits are the same in each replay", async () => {
    const model = mock(() => says("tea"));
    await run(async (ctx) => {
      const agent = durable(ctx);
      const { response } = await generateText({ model: agent.model(model), prompt: "?" });
      const seen = await ctx.replicatedVar("seen", { id: response.id, at: response.timestamp });
      await ctx.sleep("1h");
      return seen.value;
    });
    expect(model.doGenerateCalls).toHaveLength(1);
  });
});

describe.each(SDKS)("$name", ({ name, ai, mock }) => {
  const { generateText, tool, isStepCount, APICallError } = ai;

  function failing(fields: { statusCode: number; retryAfter?: string }): Error {
    return new APICallError({
      message: `status ${fields.statusCode}`,
      url: "https://example.com",
      requestBodyValues: { messages: ["the whole conversation"] },
      statusCode: fields.statusCode,
      ...(fields.retryAfter !== undefined && {
        responseHeaders: { "Retry-After": fields.retryAfter },
      }),
    });
  }

  /** A workflow that calls the model once, and reports how long that took. */
  const asking = (
    model: ReturnType<typeof mock>,
    more?: (ctx: WorkflowContext) => Partial<Parameters<typeof generateText>[0]>,
  ) =>
    defineWorkflow({ name: "asking", version: 1 }, async (ctx) => {
      const from = ctx.now();
      const agent = durable(ctx);
      const { text } = await generateText({
        model: agent.model(model),
        prompt: "?",
        ...more?.(ctx),
      } as Parameters<typeof generateText>[0]);
      return { text, seconds: Math.round((ctx.now() - from) / 1000) };
    });

  test("retry-after: 30 delays the retry by 30 s", async () => {
    let tries = 0;
    const model = mock(() => {
      tries += 1;
      if (tries === 1) throw failing({ statusCode: 429, retryAfter: "30" });
      return says("tea");
    });
    const workflow = asking(model);
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    expect(await runtime.runWorkflow(workflow)).toEqual({ text: "tea", seconds: 30 });
    expect(tries).toBe(2);
  });

  test("a 401 is not retried, and its error does not contain the conversation", async () => {
    const model = mock(() => {
      throw failing({ statusCode: 401 });
    });
    const workflow = asking(model);
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const run = await runtime.startWorkflow(workflow);
    const error = await errorOf(run.waitForCompletion());
    expect(error.message).toContain("status 401");
    expect(model.doGenerateCalls).toHaveLength(1);
    const events = await Array.fromAsync(run.history());
    expect(JSON.stringify(events)).not.toContain("conversation");
    expect(JSON.stringify(events)).toContain("401");
  });

  test("a provider that stays busy is retried as often as the options allow", async () => {
    const model = mock(() => {
      throw failing({ statusCode: 503, retryAfter: "1" });
    });
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const own = durable(ctx).model(model, { retry: { maximumAttempts: 4 } });
      return (await generateText({ model: own, prompt: "?" })).text;
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const error = await errorOf(runtime.runWorkflow(workflow));
    expect(error.message).toContain("failed after 4 attempts: status 503");
    expect(model.doGenerateCalls).toHaveLength(4);
  });

  test("the SDK's timeout option is refused, the context's abort signal is accepted", async () => {
    const model = mock(() => says("tea"));
    const right = asking(model, (ctx) => ({ abortSignal: ctx.abortSignal }));
    const wrong = defineWorkflow({ name: "wrong", version: 1 }, async (ctx) => {
      await generateText({ model: durable(ctx).model(model), prompt: "?", timeout: 1000 });
    });
    await using runtime = await TestRuntime.open({ workflows: [right, wrong] });
    expect(await runtime.runWorkflow(right)).toMatchObject({ text: "tea" });
    const error = await errorOf(runtime.runWorkflow(wrong));
    expect(error.message).toContain("Expected abortSignal to be that of the context");
    expect(model.doGenerateCalls).toHaveLength(1);
  });

  test("a response that stalls is retried after heartbeatTimeout", async () => {
    const model = mock(() => says("tea"));
    const whole = model.doStream.bind(model);
    let tries = 0;
    model.doStream = async (call) => {
      tries += 1;
      if (tries > 1) return whole(call);
      const start = (controller: ReadableStreamDefaultController): void => {
        controller.enqueue({ type: "text-start", id: "0" });
      };
      return { stream: new ReadableStream({ start }) };
    };
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const from = ctx.now();
      const own = durable(ctx).model(model, { heartbeatTimeout: "30s" });
      const text = await ai.streamText({ model: own, prompt: "?" }).text;
      return { text, seconds: Math.round((ctx.now() - from) / 1000) };
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    expect(await runtime.runWorkflow(workflow)).toEqual({ text: "tea", seconds: 30 });
    expect(tries).toBe(2);
  });

  test("every attempt of a call has the same key, and a signal that cancellation aborts", async () => {
    const seen: MockCall[] = [];
    const model = mock((call) => {
      seen.push(call);
      if (seen.length === 1) throw failing({ statusCode: 500 });
      return new Promise((_resolve, reject) => {
        call.abortSignal?.addEventListener("abort", () => reject(new Error("aborted")));
      });
    });
    const workflow = asking(model);
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep("1m");
    expect(seen).toHaveLength(2);
    await run.cancel();
    expect((await errorOf(run.waitForCompletion())).name).toBe("WorkflowCancelledError");
    expect(seen[1]?.abortSignal?.aborted).toBe(true);
    const [first, second] = seen.map(({ headers }) => headers?.["idempotency-key"]);
    expect(first).toMatch(/^rw-/);
    expect(second).toBe(first);
  });

  test("by default the SDK downloads files, but none from a private address", async () => {
    let requests = 0;
    const server = createServer((_request, response) => {
      requests += 1;
      response.end("secret");
    });
    await new Promise<void>((resolve) => {
      server.listen(0, "127.0.0.1", resolve);
    });
    const { port } = server.address() as AddressInfo;
    const model = mock(() => says("tea"));
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const data = new URL(`http://127.0.0.1:${port}/`);
      const content = [{ type: "file" as const, data, mediaType: "text/plain" }];
      const messages = [{ role: "user" as const, content }];
      return (await generateText({ model: durable(ctx).model(model), messages })).text;
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const error = await errorOf(runtime.runWorkflow(workflow));
    server.close();
    expect(error.message).toMatch(/failed after 1 attempt.*127\.0\.0\.1.* not allowed/);
    expect([requests, model.doGenerateCalls.length]).toEqual([0, 0]);
  });

  test("an error that streamText passes to onError ends a cancelled run as cancelled, and a failed run with its cause", async () => {
    const model = mock(({ abortSignal }) => {
      if (abortSignal === undefined) throw new Error("expected a signal");
      return new Promise((_resolve, reject) => {
        abortSignal.addEventListener("abort", () => reject(new Error("aborted")));
      });
    });
    const wrongKey = mock(() => {
      throw failing({ statusCode: 401 });
    });
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx, isWrong: boolean) => {
      const own = durable(ctx).model(isWrong ? wrongKey : model);
      let reason: unknown;
      const answer = ai.streamText({
        model: own,
        prompt: "?",
        onError: ({ error }) => {
          reason = error;
        },
      });
      try {
        return await answer.text;
      } catch {
        throw reason;
      }
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const run = await runtime.startWorkflow(workflow, false);
    await runtime.sleep("1m");
    await run.cancel();
    const cancelled = await errorOf(run.waitForCompletion());
    const failed = await errorOf(runtime.runWorkflow(workflow, true));
    expect([cancelled.name, failed.name]).toEqual([
      "WorkflowCancelledError",
      "WorkflowFailedError",
    ]);
    expect(failed.message).toContain("401");
  });

  test("a file that the provider cannot download is downloaded once, within the step", async () => {
    const loaded: string[] = [];
    const model = mock((call) => {
      const parts = call.prompt[0]?.content as readonly { data?: unknown; mediaType?: string }[];
      return says(JSON.stringify(parts.map(({ data, mediaType }) => [data, mediaType])));
    });
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const own = durable(ctx).model(model, {
        download: {
          "https://example.com": async ({ url }) => {
            loaded.push(url.href);
            return { data: new Uint8Array([1, 2]), mediaType: "image/png" };
          },
        },
      });
      const image = { type: "image" as const, image: new URL("https://example.com/a") };
      const messages = [{ role: "user" as const, content: [image, image] }];
      const { text } = await generateText({ model: own, messages });
      return text;
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow], replay: "always" });
    expect(await runtime.runWorkflow(workflow)).toContain('"image/png"');
    expect(loaded).toEqual(["https://example.com/a"]);
  });

  test("values that the SDK generates anew in each replay are reported, and its timers are detected", async () => {
    const model = mock(() => says("tea for two"));
    const keeping = defineWorkflow({ name: "keeping", version: 1 }, async (ctx) => {
      const { steps } = await generateText({ model: durable(ctx).model(model), prompt: "?" });
      await ctx.replicatedVar("steps", JSON.stringify(steps.map(({ callId }) => callId)));
      await ctx.sleep("1s");
    });
    const smooth = defineWorkflow({ name: "smooth", version: 1 }, async (ctx) => {
      const options = { prompt: "?", experimental_transform: ai.smoothStream() };
      return ai.streamText({ model: durable(ctx).model(model), ...options }).text;
    });
    await using runtime = await TestRuntime.open({
      workflows: [keeping, smooth],
      replay: "always",
    });
    const reported: string[] = [];
    runtime.events.on("determinismMismatch", ({ key }) => reported.push(key));
    await runtime.runWorkflow(keeping);
    // Version 6 has no such ids.
    expect(new Set(reported)).toEqual(new Set(name === "ai 7" ? ["var:steps#0"] : []));
    const run = await runtime.startWorkflow(smooth);
    const stalled = await errorOf(run.waitForCompletion());
    expect(stalled.message).toContain("NonDurableAwaitError");
  });

  test("100 calls with 5 KB per tool result and echoed requests make a history of about 1 MB", async () => {
    const read = tool({ inputSchema: z.object({}), execute: () => "x".repeat(5000) });
    const model = mock((call) => (rounds(call) < 100 ? [calls("read", {})] : says("done")));
    const answer = model.doGenerate.bind(model);
    model.doGenerate = async (call) => ({
      ...(await answer(call)),
      request: { body: call.prompt },
      response: { headers: { "x-request-id": "1" }, body: call.prompt },
    });
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const agent = durable(ctx);
      const tools = agent.tools({ read });
      const stopWhen = isStepCount(101);
      await generateText({ model: agent.model(model), tools, prompt: "?", stopWhen });
      return ctx.history;
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const { bytes, length } = await runtime.runWorkflow(workflow);
    expect(length).toBeLessThan(210);
    expect(bytes).toBeLessThan(1_200_000);
  });

  test("mockStep replaces a model call", async () => {
    const workflow = asking(mock(() => says("not asked")));
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const finishReason = { unified: "stop", raw: "stop" };
    runtime.mockStep("model", () => ({
      content: says("tea"),
      finishReason,
      usage: USAGE,
      warnings: [],
    }));
    expect(await runtime.runWorkflow(workflow)).toMatchObject({ text: "tea" });
    expect(runtime.executions("model")).toBe(1);
  });

  test("a tool receives its key and step context, and the model sees why it failed", async () => {
    const keys = new Set<string | undefined>();
    const broken = tool({
      inputSchema: z.object({}),
      execute: (_input: object, { idempotencyKey, step }: ToolStep) => {
        keys.add(idempotencyKey);
        throw new Error(`no tea, attempt ${step?.attempt}`);
      },
    });
    const many = tool({ inputSchema: z.object({}), execute: () => "x".repeat(1_100_000) });
    const model = mock((call) =>
      rounds(call) === 0
        ? [calls("broken", {}, "a"), calls("many", {}, "b")]
        : says(lastResults(call).join("; ")),
    );
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const agent = durable(ctx);
      const tools = agent.tools({ broken, many });
      return (
        await generateText({
          model: agent.model(model),
          tools,
          prompt: "?",
          stopWhen: isStepCount(2),
        })
      ).text;
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    expectWarning(/cannot store a tool's result/);
    const text = await runtime.runWorkflow(workflow);
    expect(text).toMatch(/no tea, attempt 3; The tool ran successfully/);
    expect(keys.size).toBe(1);
  });
});
