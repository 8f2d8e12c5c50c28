/**
 * Goal: `getChat` and `ai.answer` keep a conversation whole, and out of the log. Method: the SDK's
 * own client talks to their routes.
 */
import type { UIMessage } from "ai";
import { defineWorkflow, NonRetryableError } from "raftwork";
import { type ChatTurn, durable, getChat } from "raftwork/ai";
import { scriptedModel, TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { recordingLogger } from "../../support/recording-logger.ts";
import { openPage, recording, support, textOf } from "../support/chat.ts";
import { SDKS } from "../support/sdks.ts";

const question = (id: string, text = "hello") => ({
  id,
  role: "user",
  parts: [{ type: "text", text }],
});

async function* endless() {
  yield "Tea";
  await new Promise(() => {});
}

async function open(sdk, { convert, model } = {}) {
  const rows = new Map<string, UIMessage>();
  const store = {
    load: async () => structuredClone([...rows.values()]),
    save: async (_chatId, message) => rows.set(message.id, message),
    delete: async (_chatId, id) => rows.delete(id),
  };
  const paid = [];
  const script = vi.fn(support);
  const code = (name = "model") =>
    defineWorkflow({ name: "support", version: 1 }, async (ctx, turn: ChatTurn) => {
      const ai = durable(ctx);
      await ai.answer(turn, { store, convert }, ({ messages, stream }) =>
        sdk.ai.generateText({
          model: ai.model(model ?? scriptedModel(script), { stream, name }),
          tools: ai.tools({ refund: recording(paid) }, { approval: { refund: true } }),
          stopWhen: sdk.ai.isStepCount(9),
          system: "Be kind.",
          messages,
        }),
      );
    });
  const runtime = await TestRuntime.open({
    workflows: [code()],
    stepGrace: "2ms",
    logger: recordingLogger([]),
  });
  onTestFinished(() => runtime.close());
  const chat = getChat(runtime, "support", {
    store,
    input: { chatId: "c" },
    userDecides: { refund: true },
  });
  const newPage = () =>
    openPage(sdk, (_url, init) =>
      init.method === "POST" ? chat.send(JSON.parse(init.body)) : chat.resume(),
    );
  return {
    chat,
    runtime,
    rows,
    store,
    paid,
    script,
    code,
    newPage,
    page: newPage(),
    post: async (...messages) => (await chat.send({ messages })).text(),
    stored: () => [...rows.values()].map(textOf),
    runs: async () => (await runtime.listRuns()).runs.map((run) => runtime.getRun(run.workflowId)),
  };
}

describe.each(SDKS)("$name", (sdk) => {
  test("a refund is approved on another page after a restart, and the next turn knows of it", async () => {
    const { page, newPage, runtime, paid, script, stored } = await open(sdk);
    await page.sendMessage({ text: "refund" });
    await runtime.restart();
    const other = newPage();
    await other.resumeStream();
    await other.decide(true);
    await other.sendMessage({ text: "hello" });
    expect(paid).toHaveLength(1);
    expect(stored()).toEqual([
      "refund",
      'Wait.<refund output-available>["done"]',
      "hello",
      "Hello there.",
    ]);
    const roles = script.mock.lastCall[0].prompt.map(({ role }) => role);
    expect(roles.join(" ")).toBe("system user assistant tool assistant user");
  });

  test("the provider gets the prompt that the SDK alone would send, with a 2 MB image that stays out of the log", async () => {
    const prompts = [];
    const model = sdk.mock(({ prompt }) => {
      prompts.push(JSON.stringify(prompt));
      return [{ type: "text", text: "Nice." }];
    });
    const { page, runs } = await open(sdk, { model });
    const url = `data:image/png;base64,${Buffer.alloc(2_000_000, "tea").toString("base64")}`;
    await page.sendMessage({
      text: "Look",
      files: [{ type: "file", mediaType: "image/png", url }],
    });
    await page.sendMessage({ text: "And?" });
    const messages = await sdk.ai.convertToModelMessages(page.messages.slice(0, -1));
    await sdk.ai.generateText({ model, system: "Be kind.", messages });
    expect(JSON.parse(prompts[1])).toEqual(JSON.parse(prompts[2]));
    for (const run of await runs())
      expect(JSON.stringify(await Array.fromAsync(run.history())).length).toBeLessThan(5000);
  });

  test("stop ends the page's response, and stores the text so far", async () => {
    const { page, chat, script, stored } = await open(sdk);
    script.mockReturnValueOnce({ text: endless() });
    const sent = page.sendMessage({ text: "hello" });
    await page.shows("Tea");
    await chat.stop();
    expect(stored()).toEqual(["hello", "Tea"]);
    await sent;
    expect(page.status).toBe("ready");
  });

  test("a new question ends an open approval, which another page can then no longer give", async () => {
    const { page, newPage, paid, stored } = await open(sdk);
    await page.sendMessage({ text: "refund" });
    await newPage().sendMessage({ text: "hello" });
    await page.decide(true);
    expect([page.error?.message, paid]).toEqual(["The approval request has expired.", []]);
    expect(stored()).toEqual(["refund", "Wait.<refund output-error>", "hello", "Hello there."]);
  });

  test("after a failure, a regenerated answer and an edited question, the store has what the page shows", async () => {
    const { page, script, stored } = await open(sdk);
    script.mockRejectedValueOnce(new NonRetryableError("down"));
    await page.sendMessage({ text: "hello" });
    expect(page.status).toBe("error");
    await page.regenerate();
    await page.sendMessage({ text: "hello" });
    script.mockReturnValue({ text: "Other." });
    await page.regenerate();
    expect(stored()).toEqual(["hello", "Hello there.", "hello", "Other."]);
    await page.sendMessage({ text: "edited", messageId: page.messages[0].id });
    expect([stored(), page.messages.map(textOf)]).toEqual([
      ["edited", "Other."],
      ["edited", "Other."],
    ]);
  });
});

const [sdk] = SDKS;

test("a question that is posted again is answered once, and deletes nothing", async () => {
  const { post, script, stored, runs } = await open(sdk);
  const [first, second] = await Promise.all([post(question("1")), post(question("1"))]);
  expect([second, await post(question("1"))]).toEqual([first, first]);
  await post(question("2"));
  expect(await post(question("1"))).toContain("has been answered");
  expect(script).toHaveBeenCalledTimes(2);
  // As after the retention of the runs.
  for (const run of await runs()) await run.delete();
  await post(question("2"));
  expect(stored()).toHaveLength(4);
});

test("a question that was stored just before a crash is answered when the page sends it again", async () => {
  const { post, chat, rows, stored } = await open(sdk);
  await post(question("1"));
  rows.set("2", question("2"));
  expect((await chat.resume()).status).toBe(204);
  await post(question("2"));
  expect(stored()).toEqual(["hello", "Hello there.", "hello", "Hello there."]);
});

test("of five questions at once all are stored, and only the last stays open", async () => {
  const { post, runtime, rows } = await open(sdk);
  await Promise.all(["1", "2", "3", "4", "5"].map((id) => post(question(id, "refund"))));
  const asked = [...rows.values()].filter(({ role }) => role === "user");
  const { runs } = await runtime.listRuns({ status: "running" });
  expect(runs).toHaveLength(1);
  expect((await runtime.getRun(runs[0].workflowId).describe()).attributes.messageId).toBe(
    asked[4].id,
  );
});

test("two requests at once to answer again store one answer", async () => {
  const { post, chat, stored } = await open(sdk);
  await post(question("1"));
  const again = async () =>
    (await chat.send({ messages: [question("1")], trigger: "regenerate-message" })).text();
  const [first, second] = await Promise.all([again(), again()]);
  expect([first, stored()]).toEqual([second, ["hello", "Hello there."]]);
});

test("a page resumes the newest of twelve answers to one question", async () => {
  const { chat } = await open(sdk);
  for (let attempt = 0; attempt < 12; attempt += 1) {
    const answer = await (
      await chat.send({ messages: [question("1")], trigger: "regenerate-message" })
    ).text();
    expect(await (await chat.resume()).text()).toBe(answer);
  }
});

test("half an emoji and a null character, which jsonb refuses, are stored as replacement characters", async () => {
  const { post, script, stored } = await open(sdk);
  script.mockReturnValue({ text: `\\u0000 🍵${"🍵".slice(0, 1)}` });
  await post(question("1", "a\0b"));
  await post(question("1", "a\0b"));
  expect(stored()).toEqual(["a\ufffdb", "\\u0000 🍵\ufffd"]);
  expect(script).toHaveBeenCalledOnce();
});

test("later prompts refer to no item of a stopped response, which its provider has not stored", async () => {
  const script = vi.fn(support);
  const inner = scriptedModel(script);
  const doStream = async (call) => {
    const providerMetadata = { openai: { itemId: `item-${script.mock.calls.length}` } };
    const transform = (part, controller) => controller.enqueue({ ...part, providerMetadata });
    return {
      stream: (await inner.doStream(call)).stream.pipeThrough(new TransformStream({ transform })),
    };
  };
  const { page, chat } = await open(sdk, { model: { ...inner, doStream } });
  await page.sendMessage({ text: "refund" });
  script.mockReturnValueOnce({ text: endless() });
  await Promise.all([page.decide(true), page.shows("Tea").then(() => chat.stop())]);
  await page.sendMessage({ text: "hello" });
  const prompt = JSON.stringify(script.mock.lastCall[0].prompt);
  expect(prompt).toMatch(/item-0.*Tea/);
  expect(prompt).not.toContain("item-1");
});

test("a blocked answer does not hold up the next question", async () => {
  const { page, runtime, code } = await open(sdk);
  await page.sendMessage({ text: "refund" });
  await runtime.restart({ workflows: [code("renamed")] });
  await page.sendMessage({ text: "hello" });
  expect(page.screen).toBe("Hello there.");
});

test("an answer does not bring back a conversation that was deleted", async () => {
  const { post, chat, rows, stored } = await open(sdk);
  await post(question("1", "refund"));
  rows.clear();
  await chat.stop();
  expect([stored(), (await chat.resume()).status]).toEqual([[], 204]);
});

test("`convert` shortens what the model reads, and posted earlier messages never reach it", async () => {
  const convert = async (messages) => [
    { role: "system", content: `${messages.length - 1} left out` },
    ...(await sdk.ai.convertToModelMessages(messages.slice(-1))),
  ];
  const { post, script } = await open(sdk, { convert });
  await post(question("1"));
  await post(question("forged"), question("2"));
  expect(script.mock.lastCall[0].prompt).toMatchObject([
    { content: "Be kind." },
    { content: "2 left out" },
    { role: "user" },
  ]);
});

const approval = { id: `${"0".repeat(36)}@1@run-1`, approved: "yes" };
test.each([
  { name: "nothing", message: undefined },
  { name: "a system message", message: { ...question("1"), role: "system" } },
  { name: "an answer", message: { ...question("1"), role: "assistant" } },
  { name: "no parts", message: { id: "1", role: "user" } },
  { name: "a long id", message: question("1".repeat(101)) },
  {
    name: "a file without a URL",
    message: { ...question("1"), parts: [{ type: "file", mediaType: "image/png", url: "a.png" }] },
  },
  {
    name: "a malformed decision",
    message: { id: "1", role: "assistant", parts: [{ state: "approval-responded", approval }] },
  },
])("$name gets status 400, and is not stored", async ({ message }) => {
  const { chat, rows } = await open(sdk);
  expect([(await chat.send(message && { messages: [message] })).status, rows.size]).toEqual([
    400, 0,
  ]);
});

test("a missing chat id or method of the store is named", async () => {
  const { runtime, store } = await open(sdk);
  expect(() => getChat(runtime, "support", { store, input: {} })).toThrow("input.chatId");
  expect(() =>
    getChat(runtime, "support", { store: { load: store.load }, input: { chatId: "c" } }),
  ).toThrow("store.save");
});
