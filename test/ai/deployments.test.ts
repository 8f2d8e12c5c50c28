/** Goal: open chats survive a change of their tools, and no tool runs with an input that was not approved. Method: restarts with other code. */
import type { ToolSet } from "ai";
import type { ToolStep } from "raftwork/ai";
import { scriptedModel } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { deferred } from "../support/promises.ts";
import { IS_FULL } from "../support/suite.ts";
import { type Agent, openChat, recording, stream, support } from "./support/chat.ts";
import { MODES, SDKS } from "./support/sdks.ts";

const GATED = { approval: { refund: true } };
const REASON = { reason: z.string() };
const currency = (name: string) => ({ currency: z.string().default(name) });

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
          const tool = recording(paid, currency(name));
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
      expect([page.screen, paid]).toEqual(['Wait.<refund output-available>["done"]', [input]]);
      expect(saved[0]?.parts[2]).toMatchObject({ input });
    },
  );

  test.each(["default", "threshold"])(
    "a call in flight asks after a new %s, and keeps its idempotency key",
    async (change) => {
      const keys: unknown[] = [];
      const started = deferred();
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
    const started = deferred();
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
