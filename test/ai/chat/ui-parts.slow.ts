/**
 * Goal: `uiResponse` gives a browser the same message as the SDK's `toUIMessageStream`. Method:
 * each scripted conversation runs twice, without Raftwork and as a workflow; the SDK's own client
 * builds a message from each stream.
 */
import type { ToolSet, UIMessage, UIMessageChunk } from "ai";
import { defineWorkflow } from "raftwork";
import { durable, uiResponse } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { type Content, calls, DRAW, draws, file, SDKS, type Sdk, says } from "../support/sdks.ts";

interface Conversation {
  readonly name: string;
  /** The model's responses, in order. The loop stops after the last one. */
  readonly responses: readonly (readonly Content[])[];
}

const providerMetadata = { mock: { signature: "s" } };

function toolsOf({ ai }: Sdk): ToolSet {
  const inputSchema = z.object({});
  return {
    add: ai.tool({
      title: "Add",
      metadata: { server: "math" },
      inputSchema: z.object({ to: z.number(), by: z.number().default(1) }),
      execute: ({ to, by }) => to + by,
    }),
    mcp: ai.dynamicTool({
      inputSchema: ai.jsonSchema({ type: "object" }),
      execute: () => ({ at: new Date(0) }),
    }),
    summary: ai.tool({
      inputSchema,
      execute: () => ({ rows: [1, 2, 3] }),
      toModelOutput: () => ({ type: "text", value: "3 rows" }),
    }),
    nothing: ai.tool({ inputSchema, execute: () => {} }),
    broken: ai.tool({
      inputSchema,
      execute: (): string => {
        throw new RangeError("no tea");
      },
    }),
    progress: ai.tool({
      inputSchema,
      execute: async function* () {
        yield "half";
        yield "all";
      },
    }),
    browser: ai.tool({ inputSchema: ai.zodSchema(z.object({ unit: z.string().default("km") })) }),
    draw: DRAW,
  };
}

function conversations(sdk: Sdk): Conversation[] {
  const done = says("done");
  const failed = { type: "tool-result", toolCallId: "drawing", toolName: "draw", isError: true };
  const remote = { ...calls("remote", {}), providerExecuted: true, dynamic: true };
  const source = { type: "source", id: "s", title: "Tea" };
  const all: Record<string, Conversation["responses"]> = {
    "text and reasoning": [
      [
        { type: "reasoning", text: "hm", providerMetadata },
        { type: "text", text: "tea", providerMetadata },
      ],
    ],
    "sources and files": [
      [
        { ...source, sourceType: "url", url: "https://tea.example/" },
        { ...source, sourceType: "document", mediaType: "text/plain", filename: "tea.txt" },
        { ...file(sdk, new Uint8Array([1, 2])), providerMetadata },
        file(sdk, "AQID"),
      ],
    ],
    "a tool with title, metadata and defaults": [
      [{ ...calls("add", { to: 1 }), providerMetadata }],
      done,
    ],
    "a dynamic tool": [[calls("mcp", {})], done],
    "a tool with toModelOutput": [[calls("summary", {})], done],
    "a tool without a result": [[calls("nothing", {})], done],
    "a tool that fails": [[calls("broken", {})], done],
    "a tool that yields": [[calls("progress", {})], done],
    "a call id that is used again": [[calls("summary", {})], [calls("add", { to: 1 })], done],
    "tools in the last step": [[calls("summary", {}, "a"), calls("broken", {}, "b")]],
    "a browser's tool beside a server's": [
      [calls("browser", {}, "a"), calls("add", { to: 1 }, "b")],
    ],
    "input that the schema rejects": [[calls("add", { to: "one" })], done],
    "input that is not JSON": [[{ ...calls("add", {}), input: "{" }], done],
    "an unknown tool": [[calls("subtract", {})], done],
    "a provider's tool with previews": [draws("half", "most", "all")],
    "a provider's tool that fails": [[...draws(), { ...failed, result: "busy", providerMetadata }]],
    "a provider's request for approval": [
      [remote, { type: "tool-approval-request", approvalId: "p", toolCallId: "call_0" }],
    ],
    ...(sdk.name === "ai 7" && {
      "reasoning files, custom parts and citations": [
        [
          file(sdk, "AQID", "reasoning-file"),
          { type: "custom", kind: "mock.compaction", providerMetadata },
          {
            type: "text",
            text: "tea",
            citations: [{ source: { ...source, sourceType: "url", url: "https://tea.example/" } }],
          },
        ],
      ],
    }),
  };
  return Object.entries(all).map(([name, responses]) => ({ name, responses }));
}

/** Reads a response with the SDK's client, which validates each chunk. */
async function read({ ai }: Sdk, response: Response) {
  const transport = new ai.DefaultChatTransport({ fetch: async () => response });
  const stream = (await transport.reconnectToStream({
    chatId: "chat",
  })) as ReadableStream<UIMessageChunk>;
  const chunks = await Array.fromAsync(stream);
  let message: UIMessage | undefined;
  const replay = ai.simulateReadableStream({
    chunks,
    initialDelayInMs: null,
    chunkDelayInMs: null,
  });
  for await (message of ai.readUIMessageStream({ stream: replay, terminateOnError: true }));
  return {
    parts: message?.parts,
    /** The client runs `onToolCall` for these. */
    validCalls: chunks.filter(({ type }) => type === "tool-input-available").length,
    previews: chunks.flatMap((chunk) =>
      chunk.type === "tool-output-available" && chunk.preliminary === true ? [chunk.output] : [],
    ),
  };
}

describe.each(SDKS)("$name", (sdk) => {
  const { ai, mock } = sdk;

  test.each(conversations(sdk))("$name", async ({ name, responses }) => {
    const scripted = () => {
      const left = [...responses];
      return mock(() => left.shift() ?? []);
    };
    const tools = toolsOf(sdk);
    const options = { prompt: "?", stopWhen: ai.isStepCount(responses.length) };
    const stream = ai
      .streamText({ model: scripted(), tools, ...options })
      .toUIMessageStream({ sendSources: true });
    const expected = await read(sdk, ai.createUIMessageStreamResponse({ stream }));
    expect(expected.parts?.length).toBeGreaterThan(1);
    // Version 6 drops the flag from the previews of a provider's tool.
    if (sdk.name === "ai 6" && name.endsWith("previews")) {
      expected.previews = [{ image: "half" }, { image: "most" }];
    }

    const model = scripted();
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const agent = durable(ctx);
      await ai.generateText({
        model: agent.model(model, { stream: "answer" }),
        tools: agent.tools(tools),
        ...options,
      });
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow], replay: "always" });
    const run = await runtime.startWorkflow(workflow);
    const live = read(sdk, await uiResponse(run, { stream: "answer" }));
    await run.waitForCompletion();
    expect(await live).toEqual(expected);
    expect(await read(sdk, await uiResponse(run, { stream: "answer" }))).toEqual(expected);
  });
});
