/**
 * Goal: everything that Raftwork loads on first use also loads under Jest, which has its own
 * `require` and, in CommonJS, no `import()`.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, test } from "vitest";
import { PostgresServer } from "../../support/processes/postgres.ts";
import { Project } from "./project.ts";

const IMPORTS = `
import { mkdtempSync } from "node:fs";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { getChat } from "raftwork/ai";
import { connect } from "raftwork/client";
import { loadConfig } from "raftwork/config";
import { postgresLog } from "raftwork/postgres";
import { serve } from "raftwork/server";
import { TestRuntime } from "raftwork/testing";
`;
const REQUIRES = IMPORTS.replaceAll(/import (.*) from (.*);/g, "const $1 = require($2);");

const TESTS = `
const echo = defineWorkflow({ name: "echo", version: 1 }, async (ctx, input) => ctx.step("echo", () => input));
const workflows = [echo];
const rich = { at: new Date(0), map: new Map([["a", new Set([BigInt(1)])]]), error: new RangeError("far") };
const open = (options = {}) => WorkflowRuntime.open({ dataDir: mkdtempSync("data-"), workflows, ...options });

test.each([
  { name: "TestRuntime", opening: () => TestRuntime.open({ workflows }) },
  { name: "a node", opening: open },
  { name: "a member", opening: () => open({ nodeId: "amber", listen: { port: 0 } }) },
  { name: "PostgreSQL", opening: () => open({ log: postgresLog({ url: process.env.DATABASE_URL }) }) },
])("$name", async ({ opening }) => {
  const runtime = await opening();
  try {
    expect(await runtime.runWorkflow(echo, rich)).toEqual(rich);
    await runtime.schedule(echo, { scheduleId: "nightly", input: 1, cron: "0 3 * * *" });
  } finally {
    await runtime.close();
  }
});

test("the server and the client", async () => {
  const runtime = await open();
  const server = await serve(runtime, { port: 0 });
  const client = connect({ urls: server.url });
  try {
    expect(await client.runWorkflow(echo, rich)).toEqual(rich);
    for (const path of ["/", "/metrics", "/api/v1/openapi.json"]) {
      expect([path, (await fetch(new URL(path, server.url))).status]).toEqual([path, 200]);
    }
    const input = { json: { a: { n: 1 }, b: null }, meta: { referentialEqualities: { a: ["b"] }, v: 1 } };
    const body = JSON.stringify({ workflow: "echo", workflowId: "shared", input });
    const headers = { "content-type": "application/json" };
    const response = await fetch(new URL("/api/v1/runs?values=exact", server.url), { method: "POST", headers, body });
    expect(await response.json()).toMatchObject({ workflowId: "shared" });
    expect(await client.getRun("shared").waitForCompletion()).toEqual({ a: { n: 1 }, b: { n: 1 } });
  } finally {
    await client.close();
    await server.close();
    await runtime.close();
  }
});

test.each(["node.yaml", "node.cjs", "node.mjs"])("the configuration in %s", async (file) => {
  expect(await loadConfig({ file })).toMatchObject({ nodeId: "amber" });
});

test("the AI SDK", async () => {
  const runtime = await open();
  const store = { load: async () => [], save: async () => {}, delete: async () => {} };
  const chat = getChat(runtime, "echo", { store, input: { chatId: "a" } });
  expect((await chat.send({}).finally(() => runtime.close())).status).toBe(400);
});
`;

const OWN_SUPERJSON = `
test("the project's own superjson", () => {
  const { stringify, parse, registerClass } = require("superjson");
  class Money {}
  registerClass(Money);
  expect(parse(stringify(new Money()))).toBeInstanceOf(Money);
});`;

const TRANSFORM = {
  transform: { "\\.[jt]s$": "@swc/jest" },
  transformIgnorePatterns: ["/node_modules/(?!(superjson|copy-anything|is-what)/)"],
};

describe.each([
  { manager: "npm", jest: "29.7.0" },
  { manager: "pnpm", jest: "30.5.2" },
])("Jest $jest, installed with $manager", ({ manager, jest }) => {
  let project: Project;
  let postgres: PostgresServer;

  beforeAll(async () => {
    postgres = await PostgresServer.start();
    const typescript = [
      "ts-jest@29.4.16",
      "typescript@5.9.3",
      "@types/jest@30.0.0",
      "@types/node@26.6.13",
    ];
    const swc = ["@swc/core@1.16.31", "@swc/jest@0.2.39"];
    const packages = [`jest@${jest}`, "pg@8.23.1", "ai@7.1.5", ...typescript, ...swc];
    project = await Project.install(...(manager === "npm" ? packages : []));
    if (manager === "pnpm") {
      await rm(join(project.folder, "node_modules"), { recursive: true });
      await project.run("npx", "--yes", "pnpm@10.34.11", "add", ...packages);
    }
    const compilerOptions = { module: "commonjs", target: "es2022", strict: true };
    await project.write({
      "tsconfig.json": JSON.stringify({ compilerOptions }),
      "node.yaml": "nodeId: amber",
      "node.cjs": 'module.exports = { nodeId: "amber" };',
      "node.mjs": 'export default { nodeId: "amber" };',
      "plain.test.js": REQUIRES + TESTS,
      "module/package.json": '{ "type": "module" }',
      "module/module.test.js": IMPORTS + TESTS,
      "typed.test.ts": IMPORTS + TESTS.replace("(ctx, input)", "(ctx, input: unknown)"),
      // The pattern does not match the paths of pnpm.
      "transformed.test.js": IMPORTS + TESTS + (manager === "npm" ? OWN_SUPERJSON : ""),
    });
  }, 600_000);

  afterAll(async () => {
    await postgres[Symbol.asyncDispose]();
    await project.remove();
  });

  test.each([
    { name: "CommonJS", file: "plain", config: {} },
    { name: "ES modules", file: "module", config: {}, flag: "--experimental-vm-modules" },
    { name: "ts-jest", file: "typed", config: { preset: "ts-jest" } },
    { name: "a transform for superjson", file: "transformed", config: TRANSFORM },
  ])(
    "runs with $name",
    async ({ file, config, flag = "" }) => {
      const variables = [`DATABASE_URL=${await postgres.createDatabase()}`, `NODE_OPTIONS=${flag}`];
      const flags = ["--testTimeout=60000", "--config", JSON.stringify(config)];
      await project.run("env", ...variables, "jest", `${file}.test`, ...flags);
    },
    180_000,
  );
});
