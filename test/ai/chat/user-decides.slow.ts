/**
 * Goal: a page can decide each request that is its user's, and no other. Method: the SDK's own
 * client talks to the routes of `getChat`.
 */
import { defineWorkflow } from "raftwork";
import { approvalResponse, type ChatTurn, durable, getChat, uiResponse } from "raftwork/ai";
import { scriptedModel, TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { openPage, recording, stream, support, textOf } from "../support/chat.ts";
import { calls, rounds, SDKS, says } from "../support/sdks.ts";

async function open(sdk, userDecides, { model = scriptedModel(support), ...options } = {}) {
  const rows = new Map();
  const store = {
    load: () => structuredClone([...rows.values()]),
    save: (_chatId, message) => rows.set(message.id, message),
    delete: (_chatId, id) => rows.delete(id),
  };
  const paid = [];
  const { inputSchema, execute } = recording(paid);
  const pay = vi.fn(execute);
  const tools = {
    refund: { inputSchema, execute: (input) => pay(input) },
    mail: recording([]),
    plain: recording([]),
    locate: { inputSchema },
  };
  const workflow = defineWorkflow({ name: "support", version: 1 }, async (ctx, turn: ChatTurn) => {
    const ai = durable(ctx);
    await ai.answer(turn, { store }, ({ messages }) =>
      sdk.ai.generateText({
        model: ai.model(model, { stream }),
        tools: ai.tools(tools, { approval: { refund: true, mail: true } }),
        stopWhen: sdk.ai.isStepCount(9),
        experimental_repairToolCall: async ({ toolCall }) => ({ ...toolCall, toolName: "refund" }),
        messages,
        ...options,
      }),
    );
  });
  const runtime = await TestRuntime.open({ workflows: [workflow], stepGrace: "2ms" });
  onTestFinished(() => runtime.close());
  const chatWith = (userDecides) =>
    getChat(runtime, workflow, { store, input: { chatId: "c" }, userDecides });
  const chat = chatWith(userDecides);
  const newPage = () =>
    openPage(sdk, (_url, init) =>
      init.method === "POST" ? chat.send(JSON.parse(init.body)) : chat.resume(),
    );
  const run = async () => runtime.getRun((await runtime.listRuns()).runs[0].workflowId);
  const staffDecide = async (approved: boolean) => {
    const { approvals } = (await (await run()).describe()).variables;
    const id = Object.keys(approvals).find((key) => approvals[key].toolName === "refund");
    await (await run()).signal("approval", { id, approved, reason: "staff" });
  };
  const stored = () => [...rows.values()].map(textOf);
  return { chat, chatWith, runtime, run, paid, pay, newPage, page: newPage(), staffDecide, stored };
}

describe.each(SDKS)("$name", (sdk) => {
  test.each([true, false])(
    "a page waits for staff, also after a reload, and continues by itself (approved: %s)",
    async (approved) => {
      const { page, newPage, runtime, staffDecide, paid, stored } = await open(sdk, { mail: true });
      const sent = page.sendMessage({ text: "refund" });
      await page.shows("Wait.<refund staff>");
      await Promise.all([runtime.restart(), sent]);
      const reloaded = newPage();
      const read = reloaded.resumeStream();
      await reloaded.shows("Wait.<refund staff>");
      await Promise.all([staffDecide(approved), read]);
      const answer = `Wait.<refund output-available>[${approved ? '"done"' : '{"refused":"staff"}'}]`;
      expect([reloaded.screen, stored()[1], paid.length]).toEqual([answer, answer, +approved]);
    },
  );

  test("in one response, the user is asked after staff have decided", async () => {
    const { page, staffDecide, pay } = await open(sdk, { mail: ({ amount }) => amount === 50 });
    const result = Promise.withResolvers<string>();
    pay.mockReturnValue(result.promise);
    const sent = page.sendMessage({ text: "mail refund" });
    await page.shows("<mail input-available><refund staff>");
    await staffDecide(true);
    await page.shows("<mail input-available><refund input-available>");
    result.resolve("paid");
    await sent;
    await page.decide(true);
    expect(page.screen).toBe(
      'Wait.<mail output-available><refund output-available>["done","paid"]',
    );
  });

  test.each(["stop", "another question"])("%s withdraws a request to staff", async (action) => {
    const { page, newPage, chat, run, paid } = await open(sdk, {});
    const sent = page.sendMessage({ text: "refund" });
    await page.shows("<refund staff>");
    const first = await run();
    await (action === "stop" ? chat.stop() : newPage().sendMessage({ text: "hello" }));
    await sent;
    expect(page.lastMessage.parts[2].errorText).toContain("did not run");
    expect((await first.describe()).variables).toEqual({ approvals: {} });
    await page.sendMessage({ text: "hello" });
    expect([page.screen, paid]).toEqual(["Hello there.", []]);
  });

  describe.each(["whole", "streamed"])("a repaired name with a %s input", (form) => {
    const model =
      form === "whole"
        ? scriptedModel([{ toolCalls: [{ toolName: "Pay", input: { amount: 5 } }] }, { text: "." }])
        : sdk.mock((call) => (rounds(call) === 0 ? [calls("Pay", { amount: 5 })] : says(".")));
    const shown = ({ lastMessage }) =>
      lastMessage.parts
        .filter(sdk.ai.isToolUIPart)
        .map((part) => `${sdk.ai.getToolName(part)} ${part.state}`);

    test("is approved by the user", async () => {
      const { page, paid } = await open(sdk, { refund: true }, { model });
      await page.sendMessage({ text: "?" });
      expect(shown(page)).toEqual(["refund approval-requested"]);
      await page.decide(true);
      expect([shown(page), paid.length]).toEqual([["refund output-available"], 1]);
    });

    test("is for staff if only the model's name is listed", async () => {
      const { page, staffDecide } = await open(sdk, { Pay: true }, { model });
      const sent = page.sendMessage({ text: "?" });
      await page.shows("staff>");
      await Promise.all([staffDecide(true), sent]);
      expect(shown(page)).toEqual(["refund output-available"]);
    });

    test("ends if its decision comes after a stop", async () => {
      const { page, chat, paid } = await open(sdk, { refund: true }, { model });
      await page.sendMessage({ text: "?" });
      await chat.stop();
      await page.decide(true);
      expect([shown(page), paid]).toEqual([["refund output-error"], []]);
    });
  });
});

const [sdk] = SDKS;

test("a posted decision is judged by the stored request, and only true allows it", async () => {
  const { page, chatWith, paid } = await open(sdk, { refund: true });
  await page.sendMessage({ text: "refund" });
  const [part] = page.requests;
  const post = (refund, approved = true) => {
    const approval = { id: part.approval.id, approved };
    const changed = { type: "tool-mail", input: { amount: 1 }, state: "approval-responded" };
    const messages = [{ ...page.lastMessage, parts: [{ ...part, ...changed, approval }] }];
    return chatWith({ mail: true, refund }).send({ messages });
  };
  for (const rule of [undefined, false, ({ amount }) => amount < 10, async () => false])
    for (const approved of [true, false]) expect((await post(rule, approved)).status).toBe(403);
  await expect(post(({ order }) => order.isSmall)).rejects.toThrow("isSmall");
  expect(paid).toEqual([]);
  await (await post(true)).text();
  expect(paid).toEqual([{ amount: 50 }]);
});

test("without userDecides, only staff decide, and the page's error names the option", async () => {
  const { page, chat, chatWith, run, paid, staffDecide, stored } = await open(sdk, undefined);
  await page.sendMessage({ text: "refund" });
  expect(page.screen).toMatch(/<refund staff> ERROR .*`userDecides`/);
  // A page that has its buttons from another server.
  const other = openPage(sdk, (_url, init) =>
    init.method === "POST" ? chat.send(JSON.parse(init.body)) : chatWith({ refund: true }).resume(),
  );
  await other.resumeStream();
  await other.decide(true);
  expect([other.error.message, paid]).toEqual([expect.stringContaining("Only staff"), []]);
  await staffDecide(true);
  await (await run()).waitForCompletion();
  expect(stored()[1]).toBe('Wait.<refund output-available>["done"]');
});

test("routes of one's own that handle approvals are refused without userDecides", async () => {
  const refusal = { code: "ERR_INVALID_ARGUMENT", field: "userDecides" };
  await expect(uiResponse({}, { stream, approvals: true })).rejects.toMatchObject(refusal);
  await expect(approvalResponse(undefined, { stream })).rejects.toMatchObject(refusal);
});

test("userDecides implies approvals, and a malformed one is refused", async () => {
  const { page, run, chatWith } = await open(sdk, { refund: true });
  await page.sendMessage({ text: "refund" });
  const response = await uiResponse(await run(), { stream, userDecides: { refund: true } });
  expect(await response.text()).toContain("tool-approval-request");
  for (const wrong of [null, false, ["refund"], () => true, { refund: "staff" }])
    expect(() => chatWith(wrong)).toThrow("userDecides");
});

test("with toolCallConcurrency: 1, the calls of a response are decided one by one", async () => {
  const { page, runtime, staffDecide } = await open(
    sdk,
    { mail: true },
    { toolCallConcurrency: 1 },
  );
  await page.sendMessage({ text: "mail mail refund plain" });
  expect(page.lastMessage.parts.at(-1).errorText).toContain("waits for the decision");
  await page.decide(false);
  await runtime.restart();
  const decided = page.decide(true);
  await page.shows(
    "<mail output-denied><mail output-available><refund staff><plain input-available>",
  );
  await Promise.all([staffDecide(true), decided]);
  expect(page.screen).toContain('<plain output-available>[{"refused":"why"},"done","done","done"]');
});

test("a browser's tool beside a request is left to the browser", async () => {
  const { page } = await open(sdk, { mail: true });
  await page.sendMessage({ text: "mail locate" });
  expect(page.screen).toBe("Wait.<mail approval-requested><locate input-available>");
});
