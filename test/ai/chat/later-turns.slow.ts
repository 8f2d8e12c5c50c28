/**
 * Goal: a stored chat's model reads what the program adds, and an unchanged past. The store sorts
 * keys, as `jsonb` does.
 */
import { defineWorkflow } from "raftwork";
import { type ChatTurn, closeToolCalls, durable, getChat } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { recordingLogger } from "../../support/recording-logger.ts";
import { openPage } from "../support/chat.ts";
import { calls, rounds, SDKS, says } from "../support/sdks.ts";

const sorted = (_key, value) =>
  value?.constructor === Object
    ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => a.localeCompare(b)))
    : value;
const plain = {
  inputSchema: z.object({ to: z.string(), amount: z.number() }),
  execute: () => ({
    rows: [
      { b: 1, a: 2, 7: 3 },
      { a: 1, b: 2 },
    ],
    at: new Date(0),
  }),
};
const converting = (convert) => ({
  ...plain,
  toModelOutput: ({ output }) => ({
    type: "content",
    value: [{ type: "text", text: convert(output) }],
  }),
});
const counting = converting(({ rows }) => `${rows.length} rows`);
const valid = calls("refund", { to: "Ada", amount: 5 });

async function open(sdk, { refund = plain, call = valid, approval, steps, convert, options } = {}) {
  const [rows, prompts, logs] = [new Map(), [], []];
  const store = {
    load: () => [...rows.values()].map((row) => JSON.parse(row, sorted)),
    save: (_chatId, message) => rows.set(message.id, JSON.stringify(message)),
    delete: () => {},
  };
  const model = sdk.mock((request) => {
    prompts.push(JSON.parse(JSON.stringify(request.prompt)));
    return rounds(request) === 0 ? [call] : says("Done.");
  });
  const workflow = defineWorkflow({ name: "chat", version: 1 }, async (ctx, turn: ChatTurn) => {
    const ai = durable(ctx);
    await ai.answer(turn, { store, convert }, ({ messages, stream }) =>
      sdk.ai.generateText({
        model: ai.model(model, { stream }),
        tools: ai.tools({ refund }, { approval, steps }),
        stopWhen: sdk.ai.isStepCount(3),
        messages,
        ...options?.(messages[0].content),
      }),
    );
  });
  const logger = recordingLogger(logs);
  const runtime = await TestRuntime.open({ workflows: [workflow], replay: "always", logger });
  onTestFinished(() => runtime.close());
  const chat = getChat(runtime, workflow, {
    store,
    input: { chatId: "c" },
    userDecides: { refund: true },
  });
  const page = openPage(sdk, (_url, init) => chat.send(JSON.parse(init.body)));
  return {
    chat,
    page,
    prompts,
    store,
    warnings: () => logs.filter((line) => JSON.stringify(line).includes("toModelOutput")),
  };
}

describe.each(SDKS)("$name", (sdk) => {
  const approval = { refund: true };
  const repaired = {
    call: calls("refund", {}),
    refund: counting,
    options: () => ({ experimental_repairToolCall: async () => valid }),
  };
  const convert = (messages) =>
    sdk.ai.convertToModelMessages(messages, { tools: { refund: counting } });
  const steps = { refund: false };
  const changing = (change, tools) => (messages) =>
    sdk.ai.convertToModelMessages(
      messages.map((one) => ({ ...one, parts: one.parts.flatMap(change) })),
      { tools },
    );
  const withoutFailures = (tools) =>
    changing((part) => (part.state === "output-error" ? [] : part), tools);

  test("an optional second parameter of `convert` keeps its default", async () => {
    const recent = (messages, keep = 1) => convert(messages.slice(-keep));
    const { page, prompts } = await open(sdk, { convert: recent });
    for (const text of ["Refund it", "Thanks"]) await page.sendMessage({ text });
    expect(prompts[2]).toEqual([{ role: "user", content: says("Thanks") }]);
  });

  test("`convert` can replace an output that is stored in converted form", async () => {
    const omit = changing((part) =>
      part.type === "tool-refund" ? { ...part, output: "Omitted" } : part,
    );
    const { page, prompts } = await open(sdk, { refund: counting, steps, convert: omit });
    for (const text of ["Refund it", "Thanks"]) await page.sendMessage({ text });
    expect(prompts[2][2].content[0].output).toEqual({ type: "text", value: "Omitted" });
  });

  test("a payment and a denial with the same call id keep their own outputs", async () => {
    const refund = converting(() => "Paid");
    const { page, prompts, store } = await open(sdk, {
      refund,
      convert: withoutFailures({ refund }),
    });
    const call = { type: "tool-refund", toolCallId: "1", state: "output-available", input: {} };
    for (const [id, output] of Object.entries({ paid: {}, denied: { refused: "No" } }))
      store.save("c", { id, role: "assistant", parts: [{ ...call, output }] });
    await page.sendMessage({ text: "Thanks" });
    const results = prompts[0].filter(({ role }) => role === "tool");
    expect(results.map(({ content }) => content[0].output.value)).toEqual([
      says("Paid"),
      { refused: "No" },
    ]);
  });

  test.each([
    { name: "keys in any order" },
    { name: "toModelOutput", refund: counting },
    {
      name: "a tool that is not a step",
      refund: converting(JSON.stringify),
      steps: { refund: false },
    },
    { name: "a denial", refund: counting, approval },
    { name: "a denial, if `convert` has its own tools", refund: counting, approval, convert },
    ...Object.entries({
      throws: counting,
      "returns no text": converting(({ rows }) => rows && "Paid"),
      "accepts anything": converting((output) => `Paid ${JSON.stringify(output)}`),
    }).flatMap(([name, refund]) => {
      const own = { refund, convert: withoutFailures({ refund }) };
      return [
        { name: `a denial, if a tool of \`convert\` ${name}`, ...own, approval },
        { name: `no step, if a tool of \`convert\` ${name}`, ...own, steps },
      ];
    }),
    {
      name: "no step, if `convert` has no tools",
      refund: counting,
      steps,
      convert: withoutFailures(),
    },
    { name: "input that is not JSON", call: { ...valid, input: "{" } },
    { name: "a repaired call", ...repaired },
    { name: "a repaired call that is denied", ...repaired, approval },
  ])("the next turn begins with what the model has read: $name", async (setup) => {
    const { page, prompts, warnings } = await open(sdk, setup);
    await page.sendMessage({ text: "Refund it" });
    if (setup.approval) await page.decide(false);
    await page.sendMessage({ text: "Thanks" });
    expect(JSON.stringify(prompts[2].slice(0, 3))).toBe(JSON.stringify(prompts[1]));
    expect(warnings()).toEqual([]);
  });

  test.each([
    { name: "throws", refund: converting(({ at }) => at.toISOString()) },
    { name: "returns no text", refund: converting(({ at }) => at.toISOString?.()) },
  ])(
    "a chat continues, with one warning, if toModelOutput $name for a stored output",
    async (setup) => {
      const { page, warnings } = await open(sdk, setup);
      for (const text of ["Refund it", "Thanks", "Bye"]) await page.sendMessage({ text });
      expect([page.screen, warnings().length]).toEqual(["Done.", 1]);
    },
  );

  test("the question gets what the program adds to the placeholder, also if it has no text", async () => {
    const providerOptions = { mock: { cache: true } };
    const options = (text) => ({
      system: `Answer ${text}`,
      messages: [
        {
          role: "user",
          providerOptions,
          content: [...says("Note"), { type: "text", text: `<${text}>`, providerOptions }],
        },
      ],
    });
    const { page, prompts } = await open(sdk, { options });
    await page.sendMessage({ text: "$& tea" });
    expect(prompts[0]).toEqual([
      { role: "system", content: "Answer $& tea" },
      ...options("$& tea").messages,
    ]);
    await page.sendMessage({
      files: [{ type: "file", mediaType: "image/png", url: "data:image/png;base64,AQID" }],
    });
    expect(prompts[2][1]).toEqual({ role: "user", content: says("$& tea") });
    expect(prompts[2].at(-1).content).toMatchObject([
      { text: "Note" },
      { type: "file" },
      { text: "<>", providerOptions },
    ]);
  });

  test("a response has one finish, with the reason of the model's last response", async () => {
    const { page, chat } = await open(sdk, { approval });
    const finishes = async () => (await (await chat.resume()).text()).match(/"finish"[^}]*/g);
    await page.sendMessage({ text: "Refund it" });
    expect(await finishes()).toEqual(['"finish","finishReason":"tool-calls"']);
    await page.decide(true);
    expect(await finishes()).toEqual(['"finish","finishReason":"stop"']);
  });
});

const search = {
  type: "tool-search",
  toolCallId: "ws_1",
  state: "output-available",
  input: {},
  providerExecuted: true,
};
const [text] = says("Tea is");
const signed = { google: { thoughtSignature: "s" } };
const unanswered = {
  state: "output-error",
  errorText: "The call was interrupted, and its result is unknown.",
};

test.each([
  { name: "OpenAI's, stopped", parts: [search, text], isKept: false },
  {
    name: "OpenAI's, complete",
    parts: [search, { ...text, providerMetadata: { openai: { itemId: "msg_1" } } }],
    isKept: true,
  },
  { name: "in an earlier response", parts: [search, { type: "step-start" }, text], isKept: true },
  {
    name: "Google's, stopped",
    parts: [{ ...search, toolCallId: "1", resultProviderMetadata: signed }],
    isKept: false,
  },
  {
    name: "Anthropic's, without a result",
    parts: [{ ...search, toolCallId: "srvtoolu_1", ...unanswered }],
    isKept: false,
  },
  {
    name: "Anthropic's, complete",
    parts: [{ ...search, toolCallId: "srvtoolu_1" }, text],
    isKept: true,
  },
])(
  "a search that 0.5.0 has stored is sent only if its provider accepts it: $name",
  ({ parts, isKept }) => {
    const [closed] = closeToolCalls([{ parts }, { parts: [] }]);
    expect(closed.parts).toEqual(
      isKept ? parts : parts.with(0, ...says("[Interrupted after calling search with {}]")),
    );
  },
);
