/**
 * Goal: open chats survive a change of their tools, and no tool runs with an input that was not
 * approved. Method: restarts with other code.
 */
import { randomUUID } from "node:crypto";
import type { ToolSet } from "ai";
import { closeToolCalls, type ToolStep } from "raftwork/ai";
import { scriptedModel, TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { IS_FULL } from "../../support/suite.ts";
import { type Agent, chatWorkflow, openChat, recording, stream, support } from "../support/chat.ts";
import { MODES, SDKS, type Sdk } from "../support/sdks.ts";

const GATED = { approval: { refund: true } };
const REASON = { reason: z.string() };
const currency = (name: string) => ({ currency: z.string().default(name) });
const RANDOM = { id: z.string().default(() => randomUUID()) };
const over = (limit: number) => ({
  approval: { refund: true, lookup: ({ amount }: { amount: number }) => amount > limit },
});

function having(tools: ToolSet, options: object = GATED): Agent {
  return (ai, generate) => generate({ tools: ai.tools(tools, options) });
}

describe.each(IS_FULL ? MODES : SDKS)("$name", (sdk) => {
  test.each([{ steps: {} }, { steps: { refund: false } }])(
    "a changed default is asked for again (steps $steps)",
    async ({ steps }) => {
      const paid: unknown[] = [];
      const code =
        (name: string): Agent =>
        (ai, generate, ctx) => {
          const tool = recording(paid, { ...RANDOM, ...currency(name) });
          const execute = (input: { amount: number }) => ctx.step("pay", () => tool.execute(input));
          return having(
            { refund: "refund" in steps ? { ...tool, execute } : tool },
            { ...GATED, steps },
          )(ai, generate, ctx);
        };
      const { page, deploy, runtime, saved } = await openChat(sdk, code("EUR"));
      await page.sendMessage({ text: "refund" });
      expect(page.requests).toMatchObject([{ input: { currency: "EUR" } }]);
      await deploy(code("USD"));
      await page.decide(true);
      const input = { amount: 50, currency: "USD" };
      expect([page.requests, paid]).toMatchObject([[{ input }], []]);
      await runtime.restart();
      await page.decide(true);
      expect([page.screen, paid]).toEqual([
        'Wait.<refund output-available>["done"]',
        [{ ...input, id: expect.any(String) }],
      ]);
      expect(saved[0]?.parts[2]).toMatchObject({ input });
    },
  );

  test.each(["default", "threshold"])(
    "a call in flight asks after a new %s, and keeps its idempotency key",
    async (change) => {
      const keys: unknown[] = [];
      const started = Promise.withResolvers<void>();
      const execute = (_input: unknown, { idempotencyKey }: ToolStep) => {
        started.resolve();
        return keys.push(idempotencyKey) === 1 ? new Promise(() => {}) : "done";
      };
      const tools = (name: string) => ({ refund: { ...recording([], currency(name)), execute } });
      const { page, deploy } = await openChat(
        sdk,
        having(tools("EUR"), change === "default" ? GATED : {}),
      );
      const sent = page
        .sendMessage({ text: "refund" })
        .then(() => (change === "default" ? page.decide(true) : undefined));
      await started.promise;
      await page.shows("<refund");
      await Promise.all([deploy(having(tools(change === "default" ? "USD" : "EUR"))), sent]);
      await page.resumeStream();
      expect(keys).toHaveLength(1);
      await page.decide(true);
      expect(keys).toEqual([keys[0], keys[0]]);
    },
  );

  test.each(["denial", "stop"])(
    "after a %s of its second request, a call that was in flight may have run",
    async (action) => {
      const started = Promise.withResolvers<void>();
      const execute = () => new Promise(() => started.resolve());
      const code = (name: string) =>
        having({ refund: { ...recording([], currency(name)), execute } });
      const { page, deploy, run, reload, stop, saved } = await openChat(sdk, code("EUR"));
      await page.sendMessage({ text: "refund" });
      await Promise.all([page.decide(true), started.promise.then(() => deploy(code("USD")))]);
      const other = await reload();
      const raftwork = { mayHaveRun: true };
      expect(other.requests).toMatchObject([{ callProviderMetadata: { raftwork } }]);
      const { variables } = await run().describe();
      expect(Object.values(variables["approvals"] as object)).toMatchObject([raftwork]);
      expect(JSON.stringify(closeToolCalls([...other.messages, { parts: [] }]))).toContain(
        "unknown",
      );
      if (action === "stop") await stop();
      await other.decide(false);
      const errorText = expect.stringMatching(action === "stop" ? /unknown/ : /may have run.*why/);
      expect([other.lastMessage?.parts[2], saved[0]?.parts[2]]).toMatchObject([
        { errorText },
        { errorText },
      ]);
      if (action === "denial") expect(other.screen).toContain("may have run");
    },
  );

  test.each([
    { before: 10, after: 100 },
    { before: 100, after: 10 },
  ])(
    "calls replay after the threshold of a function moves from $before to $after",
    async ({ before, after }) => {
      const inputs: unknown[] = [];
      const tools = { refund: recording([]), lookup: recording(inputs) };
      const { page, deploy } = await openChat(sdk, having(tools, over(before)));
      await page.sendMessage({ text: "lookup refund" });
      await deploy(having(tools, over(after)));
      await page.decide(...(before === 10 ? [true, true] : [true]));
      expect(page.screen).toContain('["done","done"]');
      expect(inputs).toHaveLength(1);
    },
  );

  test.each([
    { reads: "spent", isStep: false, text: "pay pay pay", asked: 2 },
    { reads: "usage", isStep: false, text: "pay", asked: 1 },
    { reads: "sum", isStep: false, text: "pay; refund; pay; pay", asked: 1 },
    { reads: "sum", isStep: true, text: "pay; refund; pay; pay", asked: 1 },
  ] as const)(
    "an approval function reads $reads as the workflow has it (step: $isStep)",
    async ({ reads, isStep, text, asked }) => {
      const { page, runtime } = await openChat(sdk, (ai, generate, ctx) => {
        let [spent, sum] = [0, 0];
        const gates = {
          spent: () => spent + 50 > 80,
          usage: () => ai.usage.totalTokens > 0,
          sum: () => (sum += 50) > 120,
        };
        const pay = { ...recording([]), execute: () => (spent += 50) };
        const options = {
          approval: { refund: true, pay: gates[reads] },
          steps: { pay: isStep && {} },
        };
        return having({ pay, refund: recording([]) }, options)(ai, generate, ctx);
      });
      await page.sendMessage({ text });
      await runtime.restart();
      if (reads === "sum") await page.decide(true);
      expect(page.requests).toHaveLength(asked);
      expect(page.screen.match(/<pay/g)?.length).toBe(text.match(/pay/g)?.length);
    },
  );

  test("a tool whose schema returns an instance of a class is approved once, and gets the instance", async () => {
    class Money {
      cents = 5000;
    }
    const paid: unknown[] = [];
    const inputSchema = z.object({}).transform(() => new Money());
    const { page, runtime } = await openChat(
      sdk,
      having({ refund: { ...recording(paid), inputSchema } }),
    );
    await page.sendMessage({ text: "refund" });
    await runtime.restart();
    await page.decide(true);
    expect(paid).toStrictEqual([new Money()]);
  });

  const both = { approval: { refund: true, lookup: true } };
  test.each([
    { change: "a new field", fields: REASON },
    { change: "a new default", fields: currency("USD"), before: both, after: both },
    { change: "a rename", name: "find" },
    { change: "a rename after approvals", name: "find", before: both },
    { change: "a lower threshold", after: both },
    { change: "a higher threshold", before: both },
  ])("completed calls replay after $change", async ({ name = "lookup", fields, before, after }) => {
    const inputs: unknown[] = [];
    const refund = recording([]);
    const { page, deploy } = await openChat(
      sdk,
      having({ refund, lookup: recording(inputs) }, before),
    );
    await page.sendMessage({ text: "lookup lookup; lookup refund" });
    if (before === both) await page.decide(true, true);
    await deploy(having({ refund, [name]: recording(inputs, fields) }, after));
    await page.decide(...(before === both ? [false, true] : [true]));
    expect(page.screen).toContain(
      before === both ? '[{"refused":"why"},"done"]' : '["done","done"]',
    );
    expect(inputs).toHaveLength(before === both ? 2 : 3);
  });

  test.each(["a new field", "the removal of the last tool"])(
    "after %s an approved call does not run, nor does its repetition",
    async (change) => {
      const paid: unknown[] = [];
      const { page, deploy, run } = await openChat(sdk, having({ refund: recording(paid) }));
      await page.sendMessage({ text: "refund; refund" });
      await deploy(
        change === "a new field" ? having({ refund: recording(paid, REASON) }) : having({}, {}),
      );
      await page.decide(true);
      await run().waitForCompletion();
      expect(page.lastMessage?.parts.filter(sdk.ai.isToolUIPart)).toMatchObject([
        { errorText: expect.stringContaining("did not run") },
        { state: "output-error" },
      ]);
      expect(paid).toEqual([]);
    },
  );

  test("the model learns that a call which was in flight when its tool was removed may have run", async () => {
    const started = Promise.withResolvers<void>();
    const execute = () => new Promise(() => started.resolve());
    const { page, deploy } = await openChat(
      sdk,
      having({ refund: { ...recording([]), execute } }, {}),
    );
    const sent = page.sendMessage({ text: "refund" });
    await Promise.all([started.promise, page.shows("<refund")]);
    await Promise.all([deploy(having({}, {})), sent]);
    await page.resumeStream();
    expect(page.screen).toContain("may have run");
  });

  test("calls that were invalid do not run once the code accepts them", async () => {
    const inputs: unknown[] = [];
    const refund = recording([]);
    const { page, deploy } = await openChat(
      sdk,
      having({ refund, lookup: recording(inputs, REASON) }),
    );
    await page.sendMessage({ text: "lookup added; refund" });
    await deploy(having({ refund, lookup: recording(inputs), added: recording(inputs) }));
    await page.decide(true);
    expect(page.screen).toMatch(/\["done"]$/);
    expect(inputs).toEqual([]);
  });

  test.each(["a copy", "activeTools"])(
    "a removal behind %s blocks the run, names the tool, and is reported to the page",
    async (kind) => {
      const refund = recording([]);
      const original = having({ refund, lookup: recording([]) }, both);
      const { page, deploy, run, reload } = await openChat(sdk, original);
      await page.sendMessage({ text: "lookup" });
      await deploy((ai, generate) => {
        const tools = ai.tools({ refund });
        return generate(
          kind === "a copy" ? { tools: { ...tools } } : { tools, activeTools: ["refund"] },
        );
      });
      await page.decide(true);
      for (const { screen } of [page, await reload()])
        expect(screen).toContain("ERROR The answer is blocked on the server.");
      expect((await run().describe()).blockedBy).toContain('changed or removed: "lookup"');
      await deploy(original);
      await page.sendMessage();
      expect(page.screen).toBe('Wait.<lookup output-available>["done"]');
    },
  );

  test("an approval function sees the input of a wrapper or a repair, and that of its own set of tools", async () => {
    const paid: unknown[] = [];
    const { page } = await openChat(sdk, (ai, generate) => {
      const isLarge = ({ amount }: { amount: number }) => amount > 100;
      const all = {
        refund: recording(paid),
        wrapped: recording(paid),
        repaired: recording(paid, REASON),
      };
      const tools = ai.tools(all, {
        approval: { refund: true, wrapped: isLarge, repaired: isLarge },
      });
      ai.tools(all);
      const execute = (_input: unknown, options: object) =>
        Reflect.apply(tools.wrapped.execute, null, [{ amount: 500 }, options]);
      return generate({
        tools: { ...tools, wrapped: { ...tools.wrapped, execute } },
        experimental_repairToolCall: async ({ toolCall }: { toolCall: object }) => ({
          ...toolCall,
          input: '{"amount":700,"reason":""}',
        }),
      });
    });
    await page.sendMessage({ text: "refund wrapped repaired" });
    expect(page.requests.map(({ input }) => input)).toMatchObject([
      { amount: 50 },
      { amount: 500 },
      { amount: 700 },
    ]);
    await page.decide(true, true, true);
    expect(paid).toHaveLength(3);
  });

  test("streamText replays after a new field and a removal", async () => {
    const code =
      (tools: ToolSet): Agent =>
      async (ai) => {
        const model = ai.model(scriptedModel(support), { stream });
        const options = {
          model,
          prompt: "lookup lookup old refund",
          stopWhen: sdk.ai.isStepCount(3),
        };
        await sdk.ai.streamText({ ...options, tools: ai.tools(tools, GATED) }).text;
      };
    const refund = recording([]);
    const { page, deploy } = await openChat(sdk, code({ refund, lookup: refund, old: refund }));
    await page.sendMessage({ text: "?" });
    await deploy(code({ refund, lookup: recording([], REASON) }));
    await page.decide(true);
    expect(page.screen).toContain('["done","done","done","done"]');
  });
});

const [sdk] = SDKS as [Sdk];

test.each([
  { name: "a random id", next: (): unknown => randomUUID() },
  { name: "a date", next: () => new Date() },
  { name: "the time in seconds", next: () => Math.floor(Date.now() / 1000) },
])("a default that is $name needs one approval across a restart", async ({ next }) => {
  const paid: unknown[] = [];
  const code = (value: () => unknown) =>
    having({ refund: recording(paid, { meta: z.unknown().default(() => [{ at: value() }]) }) });
  // The value at the request is one that has passed.
  const { page, deploy } = await openChat(
    sdk,
    code(() => 1),
  );
  await page.sendMessage({ text: "refund" });
  await deploy(code(next));
  await page.decide(true);
  expect([page.requests, paid.length]).toEqual([[], 1]);
});

test("a call whose input keeps changing fails after its third approval", async () => {
  const paid: unknown[] = [];
  const code = (name: string) => having({ refund: recording(paid, currency(name)) });
  const { page, deploy } = await openChat(sdk, code("EUR"));
  await page.sendMessage({ text: "refund" });
  for (const name of ["USD", "GBP", "CHF"]) {
    await deploy(code(name));
    await page.decide(true);
  }
  expect([page.screen, paid]).toEqual([expect.stringContaining("did not run"), []]);
});

test("a run that a waiting schema blocks names the tool", async () => {
  const inputSchema = z.object({}).refine(() => new Promise((done) => setTimeout(done, 20, true)));
  const agent = having({ refund: { ...recording([]), inputSchema } }, {});
  await using runtime = await TestRuntime.open({ workflows: [chatWorkflow(sdk, agent, [])] });
  const parts = [{ type: "text", text: "refund" }];
  const run = await runtime.startWorkflow("chat", [{ role: "user", parts }]);
  await expect(run.waitForCompletion()).rejects.toThrow(/not a context call.*schema.*"refund"/);
});
