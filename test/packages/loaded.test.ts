/** Goal: a program loads only what it uses. Method: processes of the built package report the packages that they have loaded. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const lib = new URL("../../lib/", import.meta.url);

/** Names of the packages that are loaded with a file of ours, and by `use`, the source of an async function that gets its exports. */
async function packagesWith(file: string, use = "async () => {}"): Promise<readonly string[]> {
  const code = `
    (${use})(require(${JSON.stringify(new URL(file, lib).pathname)})).then(() => {
      const names = Object.keys(require.cache).map(
        (path) => /.*node_modules[\\\\/]((?:@[^\\\\/]+[\\\\/])?[^\\\\/]+)/.exec(path)?.[1]);
      console.log(JSON.stringify([...new Set(names.filter(Boolean))]));
    });`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--eval", code]);
  return JSON.parse(stdout) as string[];
}

const SERVER = ["hono", "@hono/node-server", "valibot"];

test("a program without a server loads no server code", async () => {
  const loaded = await packagesWith("index.js");
  const later = ["prom-client", "@valibot/to-json-schema", "rate-limiter-flexible", "yaml"];
  expect(loaded.filter((name) => [...SERVER, ...later].includes(name))).toEqual([]);
});

test("a run without an OpenTelemetry SDK does not load its API", async () => {
  const use = `async ({ TestRuntime }) => {
    const { defineWorkflow } = require(${JSON.stringify(new URL("index.js", lib).pathname)});
    const one = defineWorkflow({ name: "one", version: 1 }, async (ctx) => ctx.step("s", () => 1));
    const runtime = await TestRuntime.open({ workflows: [one] });
    await runtime.runWorkflow(one);
    await runtime.close();
  }`;
  const loaded = await packagesWith("testing.js", use);
  expect(loaded).toContain("protobufjs");
  expect(loaded).not.toContain("@opentelemetry/api");
});

test("a server loads what it needs for its first response", async () => {
  const loaded = await packagesWith("server.js");
  expect(loaded).toEqual(expect.arrayContaining(SERVER));
  expect(loaded).not.toContain("rate-limiter-flexible");
  expect(loaded).not.toContain("@valibot/to-json-schema");
});

test("agents use the SDK's types, and load none of its code", async () => {
  const own = await packagesWith("index.js");
  expect(await packagesWith("ai.js")).toEqual(own);
});
