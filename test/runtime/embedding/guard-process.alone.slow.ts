/**
 * Goal: the guard leaves the rest of a process alone. Method: programs that import the built
 * package.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { rolldown } from "rolldown";
import { expect, onTestFinished, test } from "vitest";
import { Child } from "../../support/processes/child.ts";
import { root } from "../../system/examples/programs.ts";

const env = { ...process.env, NODE_ENV: undefined };

async function output(child: Child): Promise<unknown> {
  const { stdout, stderr } = await child.ended;
  expect(stderr).toBe("");
  return JSON.parse(stdout);
}

const PRELUDE = `
  import crypto, { randomUUID } from "node:crypto";
  import fs, { existsSync } from "node:fs";
  import { mock } from "node:test";
  import { setTimeout as timer } from "node:timers";
  const members = () => [crypto, Date, Date.prototype, Math].flatMap((one) => Reflect.ownKeys(one).map((key) => Object.getOwnPropertyDescriptor(one, key).value));
  const [before, loaded] = [members(), [existsSync, timer]];
  const { defineWorkflow } = await import("raftwork");
  const { TestRuntime } = await import("raftwork/testing");
  const id = defineWorkflow({ name: "id", version: 1 }, async () => randomUUID());
  async function run(options) {
    const runtime = await TestRuntime.open({ workflows: [id], ...options });
    const ending = await runtime.runWorkflow(id).then(() => "completed", () => "blocked");
    await runtime.close();
    return ending;
  }
`;

function evaluate(source: string): Promise<unknown> {
  return output(Child.evaluate(PRELUDE + source, { cwd: root, env }, ["--no-warnings"]));
}

test("the import changes nothing", async () => {
  const source = `
    console.log(members().filter((value, at) => !Object.is(value, before[at]) || at >= before.length).length);`;
  expect(await evaluate(source)).toBe(0);
});

test.each([
  { what: "a mock", set: 'mock.method(fs, "existsSync")' },
  { what: "fake timers", set: 'mock.timers.enable({ apis: ["setTimeout"] })' },
])(
  "a test that has $what when the first guard starts does not leave that to later ones",
  async ({ set }) => {
    const source = `
    ${set};
    await run({});
    mock.reset();
    console.log(JSON.stringify([existsSync === loaded[0], timer === loaded[1], await run({})]));`;
    expect(await evaluate(source)).toEqual([true, true, "blocked"]);
  },
);

test("an agent whose SDK is bundled with the application is not blocked", async () => {
  const source = `
    import { generateText } from "ai";
    import { MockLanguageModelV3 } from "ai/test";
    import { defineWorkflow } from "raftwork";
    import { durable } from "raftwork/ai";
    import { TestRuntime } from "raftwork/testing";
    const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } };
    const response = { content: [{ type: "text", text: "tea" }], finishReason: { unified: "stop" }, usage, warnings: [] };
    const model = new MockLanguageModelV3({ doGenerate: async () => response });
    const ask = defineWorkflow({ name: "ask", version: 1 }, async (ctx) => (await generateText({ model: durable(ctx).model(model), prompt: "?" })).text);
    const runtime = await TestRuntime.open({ workflows: [ask] });
    console.log(JSON.stringify(await runtime.runWorkflow(ask).catch(String)));
    await runtime.close();`;
  const input = join(root, "agent.js");
  const entry = {
    name: "entry",
    resolveId: (id: string) => (id === input ? id : null),
    load: (id: string) => (id === input ? source : null),
  };
  const build = await rolldown({
    input,
    cwd: root,
    platform: "node",
    external: [/^raftwork/],
    plugins: [entry],
  });
  // Inside the package, so that it finds Raftwork by its name.
  const file = join(root, "data", `agent-${process.pid}.mjs`);
  onTestFinished(() => rmSync(file, { force: true }));
  await build.write({ file, codeSplitting: false, minify: true });
  expect(await output(new Child([file], { env }))).toBe("tea");
});
