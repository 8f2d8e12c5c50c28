/**
 * Goal: interceptors wrap the model and tool calls of an agent, and have no effect on approvals.
 */
import { defineWorkflow, type Interceptor } from "raftwork";
import { durable } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { type Agent, openChat, recording } from "../support/chat.ts";
import { type Content, calls, rounds, SDKS, type Sdk, says } from "../support/sdks.ts";

const [sdk] = SDKS as [Sdk];
const { ai, mock } = sdk;

test("each model and tool call is wrapped once, with the run's metadata", async () => {
  const weather = ai.tool({ inputSchema: z.object({}), execute: () => "sunny" });
  const model = mock((call) => (rounds(call) === 0 ? [calls("weather", {})] : says("done")));
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    const agent = durable(ctx);
    const tools = agent.tools({ weather });
    const stopWhen = ai.isStepCount(2);
    await ai.generateText({ model: agent.model(model), tools, prompt: "?", stopWhen });
  });
  const wrapped: string[] = [];
  const noting: Interceptor = {
    step: ({ name, metadata }, next) => wrapped.push(`${metadata["tenant"]} ${name}`) && next(),
  };
  await using runtime = await TestRuntime.open({
    workflows: [workflow],
    interceptors: [noting],
    replay: "always",
  });
  await runtime.runWorkflow(workflow, undefined, { metadata: { tenant: "acme" } });
  expect(wrapped).toEqual(["acme model", "acme weather", "acme model"]);
});

test.each([
  { name: "wraps", change: (data: unknown): unknown => ({ data }) },
  { name: "drops", change: () => null },
])(
  "an interceptor that $name results sees only real calls, and changes no approval",
  async ({ change }) => {
    const paid: unknown[] = [];
    const names: string[] = [];
    const step: Interceptor["step"] = ({ name }, next) =>
      name === "model" ? next() : names.push(name) && next().then(change);
    const code =
      (currency: string): Agent =>
      (agent, generate) => {
        const fields = { currency: z.string().default(currency) };
        const tools = {
          lookup: recording([]),
          refund: recording(paid, fields),
          inline: recording([], fields),
        };
        const approval = { lookup: () => false, refund: () => true, inline: true };
        return generate({ tools: agent.tools(tools, { approval, steps: { inline: false } }) });
      };
    const { page, deploy } = await openChat({ ...sdk, interceptors: [{ step }] }, code("EUR"));
    await page.sendMessage({ text: "lookup refund inline" });
    await deploy(code("USD"));
    await page.decide(true, true);
    expect(paid).toEqual([]);
    await page.decide(true, true);
    expect(paid).toEqual([{ amount: 50, currency: "USD" }]);
    expect(names).toEqual(["lookup", "refund", "saveMessage"]);
  },
);

test("a call needs approval after an interceptor has removed the call before it", async () => {
  const paid: unknown[] = [];
  const step: Interceptor["step"] = async ({ name }, next) => {
    if (name !== "model") return next();
    const response = (await next()) as { content: Content[] };
    return {
      ...response,
      content: response.content.filter(({ toolName }) => toolName !== "lookup"),
    };
  };
  const { page } = await openChat({ ...sdk, interceptors: [{ step }] }, (agent, generate) => {
    const tools = { lookup: recording([]), refund: recording(paid) };
    return generate({
      tools: agent.tools(tools, { approval: { refund: true }, steps: { refund: false } }),
    });
  });
  await page.sendMessage({ text: "lookup refund" });
  expect([page.requests.length, paid]).toEqual([1, []]);
});

test("mocks replace a tool, but not the check whether it needs approval", async () => {
  const { page, runtime } = await openChat(sdk, (agent, generate) =>
    generate({
      tools: agent.tools({ refund: recording([]) }, { approval: { refund: () => true } }),
    }),
  );
  for (const name of ["refund", "check refund"]) runtime.mockStep(name, () => 0);
  await page.sendMessage({ text: "refund" });
  await page.decide(true);
  expect(page.screen).toContain("[0]");
});
