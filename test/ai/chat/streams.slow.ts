/**
 * Goal: a page receives an agent's output completely and once, whenever it connects. Method: the
 * SDK's own chat client reads the responses of `uiResponse` directly; the models block until the
 * test releases them.
 */
import type { ChatState, UIMessage } from "ai";
import { defineWorkflow, type WorkflowRun } from "raftwork";
import { durable, uiResponse } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { type Content, calls, DRAW, draws, rounds, SDKS, type Sdk, says } from "../support/sdks.ts";

/** A page with one chat, whose messages come from a run. */
function page(sdk: Sdk, run: WorkflowRun) {
  return client(sdk, () => uiResponse(run, { stream: "answer" }));
}

/** The SDK's chat client, with `fetch` as its server. */
function client({ ai }: Sdk, fetch: typeof globalThis.fetch) {
  const texts: string[] = [];
  const state: ChatState<UIMessage> = {
    status: "ready",
    error: undefined,
    messages: [{ id: "question", role: "user", parts: [{ type: "text", text: "?" }] }],
    pushMessage: (message) => {
      state.messages = [...state.messages, message];
    },
    popMessage: () => {
      state.messages = state.messages.slice(0, -1);
    },
    replaceMessage: (at, message) => {
      state.messages = state.messages.with(at, message);
      texts.push(textOf(message));
    },
    snapshot: (value) => structuredClone(value),
  };
  class Chat extends ai.AbstractChat<UIMessage> {}
  const transport = new ai.DefaultChatTransport({ fetch });
  const chat = new Chat({ id: "chat", state, transport });
  return { chat, state, texts };
}

function textOf({ parts }: UIMessage): string {
  return parts.map((part) => (part.type === "text" ? part.text : "")).join("");
}

/** A promise that a test resolves. */
function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { opened, open };
}

describe.each(SDKS)("$name", (sdk) => {
  const { ai, mock } = sdk;

  test("pages that connect mid-stream or after the end receive the whole answer once", async () => {
    const half = gate();
    const model = mock(() => says("tea for two"));
    const whole = model.doStream.bind(model);
    model.doStream = async (call) => {
      const { stream } = await whole(call);
      let letters = 0;
      const slow = new TransformStream({
        transform: async (part, controller) => {
          letters += part.type === "text-delta" ? 1 : 0;
          if (letters === 5) await half.opened;
          controller.enqueue(part);
        },
      });
      return { stream: stream.pipeThrough(slow) };
    };
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const own = durable(ctx).model(model, { stream: "answer" });
      return (await ai.generateText({ model: own, prompt: "?" })).text;
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow], stepGrace: "10ms" });
    const run = await runtime.startWorkflow(workflow, undefined, { workflowId: "chat" });
    const early = page(sdk, run);
    const seen = early.chat.resumeStream();
    while (early.texts.at(-1) !== "tea ") await new Promise((resolve) => setImmediate(resolve));
    half.open();
    await seen;
    expect(await run.waitForCompletion()).toBe("tea for two");
    const late = page(sdk, run);
    await late.chat.resumeStream();
    for (const { state } of [early, late]) {
      expect(state.error).toBeUndefined();
      expect(state.messages.map(({ id }) => id)).toEqual(["question", "chat-1"]);
      expect(state.messages.map(textOf)).toEqual(["?", "tea for two"]);
    }
    // A reloaded page already has the message.
    await late.chat.resumeStream();
    expect(late.state.messages.map(textOf)).toEqual(["?", "tea for two"]);
  });

  test("an interrupted answer is retracted, and tools show their output", async () => {
    let tries = 0;
    const model = mock((call) => (rounds(call) === 0 ? [calls("add", {})] : says("three")));
    const whole = model.doStream.bind(model);
    model.doStream = async (call) => {
      tries += 1;
      if (tries !== 2) return whole(call);
      const chunks = [
        { type: "text-start", id: "0" },
        { type: "text-delta", id: "0", delta: "thr" },
        { type: "error", error: new Error("connection lost") },
      ];
      return { stream: ai.simulateReadableStream({ chunks }) as never };
    };
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const agent = durable(ctx);
      const answer = ai.streamText({
        model: agent.model(model, { stream: "answer" }),
        tools: agent.tools({ add: ai.tool({ inputSchema: z.object({}), execute: () => 3 }) }),
        prompt: "?",
        stopWhen: ai.isStepCount(3),
      });
      return answer.text;
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const run = await runtime.startWorkflow(workflow, undefined, { workflowId: "chat" });
    const early = page(sdk, run);
    // Version 6 cannot retract a part, so its pages must reload.
    if (sdk.name === "ai 7") await early.chat.resumeStream();
    expect(await run.waitForCompletion()).toBe("three");
    const late = page(sdk, run);
    await late.chat.resumeStream();
    for (const { state } of sdk.name === "ai 7" ? [early, late] : [late]) {
      expect(state.error).toBeUndefined();
      expect(state.messages.at(-1)?.parts).toMatchObject([
        { type: "step-start" },
        { type: "tool-add", state: "output-available", input: {}, output: 3 },
        { type: "step-start" },
        { type: "text", text: "three", state: "done" },
      ]);
    }
    expect(tries).toBe(3);
  });

  /** The workflow and the routes of the guide. */
  async function chatServer(model: ReturnType<typeof mock>) {
    const workflow = defineWorkflow(
      { name: "chat", version: 1 },
      async (ctx, messages: UIMessage[]) => {
        const agent = durable(ctx);
        await ai.generateText({
          model: agent.model(model, { stream: "answer" }),
          tools: agent.tools({
            locate: ai.tool({ inputSchema: z.object({}) }),
            draw: { ...(DRAW as object), supportsDeferredResults: true } as never,
          }),
          messages: await ai.convertToModelMessages(messages),
        });
      },
    );
    const runtime = await TestRuntime.open({ workflows: [workflow], stepGrace: "10ms" });
    onTestFinished(() => runtime.close());
    const fetch: typeof globalThis.fetch = async (_url, init) => {
      if (init?.method === "POST") {
        const { id, messages } = JSON.parse(init.body as string) as {
          id: string;
          messages: UIMessage[];
        };
        const run = await runtime.startWorkflow(workflow, messages, { attributes: { chat: id } });
        const last = messages.at(-1);
        return uiResponse(run, {
          stream: "answer",
          messageId: last?.role === "assistant" ? last.id : undefined,
        });
      }
      const [newest] = (await runtime.listRuns({ attributes: { chat: "chat" } }, { limit: 1 }))
        .runs;
      if (newest?.status !== "running") return new Response(null, { status: 204 });
      return uiResponse(runtime.getRun(newest.workflowId), { stream: "answer" });
    };
    return { runtime, fetch };
  }

  test("each question of a chat gets its own answer, and a reloaded page resumes the newest", async () => {
    const [requested, answered] = [gate(), gate()];
    const model = mock(async ({ prompt }) => {
      if (prompt.length > 2) {
        requested.open();
        await answered.opened;
      }
      return says(`answer ${prompt.length}`);
    });
    const { runtime, fetch } = await chatServer(model);
    const { chat, state } = client(sdk, fetch);
    await chat.sendMessage();
    await runtime.sleep("1s");
    const second = chat.sendMessage({ text: "and?" });
    await requested.opened;
    const reloaded = client(sdk, (...request) => fetch(...request).finally(answered.open));
    await Promise.all([second, reloaded.chat.resumeStream()]);
    expect(state.messages.map(textOf)).toEqual(["?", "answer 1", "and?", "answer 3"]);
    expect(reloaded.state.messages.map(textOf)).toEqual(["?", "answer 3"]);
    expect((await fetch("/api/chat/chat/stream")).status).toBe(204);
  });

  test("after a tool that the browser answers, the same message continues", async () => {
    const [drawing, drawn] = draws("map") as [Content, Content];
    const model = mock((call) =>
      rounds(call) === 0 ? [drawing, calls("locate", {})] : [drawn, ...says("Rome")],
    );
    const { chat, state } = client(sdk, (await chatServer(model)).fetch);
    await chat.sendMessage();
    await chat.addToolOutput({ tool: "locate", toolCallId: "call_0", output: "Italy" });
    await chat.sendMessage();
    expect(state.error).toBeUndefined();
    expect(state.messages).toHaveLength(2);
    expect(state.messages[1]?.parts).toMatchObject([
      { type: "step-start" },
      { type: "tool-draw", output: { image: "map" } },
      { type: "tool-locate", output: "Italy" },
      { type: "step-start" },
      { type: "text", text: "Rome" },
    ]);
  });

  test("a tool whose output cannot be displayed runs once, and the page gets what the model gets", async () => {
    const count = ai.tool({
      inputSchema: z.object({}),
      execute: () => 3n,
      toModelOutput: ({ output }) => ({ type: "text", value: String(output) }),
    });
    const model = mock((call) => (rounds(call) === 0 ? [calls("count", {})] : says("three")));
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const agent = durable(ctx);
      const own = agent.model(model, { stream: "answer" });
      await ai.generateText({
        model: own,
        tools: agent.tools({ count }),
        prompt: "?",
        stopWhen: ai.isStepCount(2),
      });
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    const { chat, state } = page(sdk, await runtime.startWorkflow(workflow));
    await chat.resumeStream();
    expect(state.messages[1]?.parts[1]).toMatchObject({ type: "tool-count", output: "3" });
    expect(runtime.executions("count")).toBe(1);
  });
});

test("a missing run has no output, and a failed run reveals only that it failed", async () => {
  const workflow = defineWorkflow({ name: "w", version: 1 }, async () => {
    throw new Error("secret");
  });
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  const nobody = await uiResponse(runtime.getRun("nobody"), { stream: "answer" });
  expect(nobody.status).toBe(204);
  const run = await runtime.startWorkflow(workflow, undefined, { workflowId: "chat" });
  await run.waitForCompletion().catch(() => {});
  const failed = await uiResponse(run, { stream: "answer" });
  expect(failed.headers.get("x-vercel-ai-ui-message-stream")).toBe("v1");
  expect(failed.headers.get("cache-control")).toBe("no-cache, no-transform");
  await expect(uiResponse(run, { stream: "answer", messageId: "" })).rejects.toThrow(
    "Expected messageId to be a non-empty string",
  );
  expect(await failed.text()).toBe(
    [
      '{"type":"start","messageId":"chat-1"}',
      '{"type":"error","errorText":"The answer could not be finished."}',
      "[DONE]",
    ]
      .map((line) => `data: ${line}\n\n`)
      .join(""),
  );
});

test("a page that disconnects stops the reader, but not the run", async () => {
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    await ctx.step("write", ({ stream }) => stream("answer").write({ type: "start-step" }));
    return ctx.waitForSignal("go");
  });
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  const run = await runtime.startWorkflow(workflow);
  const signals: (AbortSignal | undefined)[] = [];
  const watched: Pick<typeof run, "describe" | "stream"> = {
    describe: () => run.describe(),
    stream: (name, options) => {
      signals.push(options?.abortSignal);
      return run.stream(name, options);
    },
  };
  const { body } = await uiResponse(watched, { stream: "answer" });
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  for (const type of ["start", "start-step"]) {
    const { value } = await reader.read();
    expect(new TextDecoder().decode(value)).toContain(`"type":"${type}"`);
  }
  await reader.cancel();
  expect(signals.map((signal) => signal?.aborted)).toEqual(signals.map(() => true));
  await run.signal("go", 1);
  expect(await run.waitForCompletion()).toBe(1);
});

test("a tool that yields large values in a loop does not fill the stream", async () => {
  const [{ ai, mock }] = SDKS as readonly [Sdk];
  const write = ai.tool({
    inputSchema: z.object({}),
    execute: async function* () {
      for (let count = 0; count < 1000; count += 1) yield "x".repeat(100_000);
      yield "done";
    },
  });
  const model = mock(() => [calls("write", {})]);
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    const agent = durable(ctx);
    await ai.generateText({
      model: agent.model(model, { stream: "answer" }),
      tools: agent.tools({ write }),
      prompt: "?",
    });
  });
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  const text = await (
    await uiResponse(await runtime.startWorkflow(workflow), { stream: "answer" })
  ).text();
  expect(text).toContain('"preliminary":true');
  expect(text).toContain('"output":"done","toolCallId"');
  expect(text.length).toBeLessThan(10_000_000);
});
