/** Goal: users' tests work with the usual runners, configured as in docs/guide/projects.md. */
import { afterAll, beforeAll, test } from "vitest";
import { Project } from "./project.ts";

let project: Project;

beforeAll(async () => {
  project = await Project.install(
    "jest@30.5.2",
    "@swc/core@1.16.31",
    "@swc/jest@0.2.39",
    "vitest@4.1.12",
  );
}, 600_000);

afterAll(async () => {
  await project.remove();
});

/**
 * A test of a user's; `result` is what the workflow returns and the test expects. `before` starts
 * its test of a cluster.
 */
function userTest(imports: string, result: string, check: string, before = ""): string {
  return `
${imports}
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { TestCluster, TestRuntime } from "raftwork/testing";

const hello = defineWorkflow({ name: "hello", version: 1 }, async (ctx) => ctx.step("ask", () => (${result})));

test("a run ends", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "raftwork-runner-"));
  for (const open of [() => WorkflowRuntime.open({ dataDir }), () => TestRuntime.open()]) {
    const runtime = await open();
    runtime.registerWorkflow(hello);
    try {
      const found = await runtime.runWorkflow(hello, undefined, { workflowId: "hello-1" });
      ${check}(found${check === "expect" ? ").toEqual(" : ", "}${result});
    } finally {
      await runtime.close();
    }
  }
});

test("a run survives its leader", async () => {
  ${before}
  const slow = defineWorkflow({ name: "slow", version: 1 }, async (ctx) => {
    const answer = await ctx.step("ask", () => (${result}));
    await ctx.sleep("2h");
    return answer;
  });
  const cluster = await TestCluster.open({ nodes: 3, seed: 7, workflows: [slow] });
  try {
    const run = await cluster.startWorkflow(slow);
    await cluster.sleep("1h");
    await cluster.restart(await cluster.kill("leader"));
    await cluster.partition(["leader"]);
    await cluster.slowDisk("follower", "200ms");
    const found = [await run.waitForCompletion(), cluster.executions("ask")];
    ${check}(found${check === "expect" ? ").toEqual(" : ", "}[${result}, 1]);
  } finally {
    await cluster.close();
  }
});
`;
}

const RICH = 'new Map([["since", new Date(0)], ["cents", 100n]])';

test("Jest with CommonJS needs no configuration, also for values beyond JSON", async () => {
  await project.write({
    "plain/jest.config.cjs": 'module.exports = { transform: { "\\\\.ts$": "@swc/jest" } };',
    "plain/plain.test.ts": userTest("", RICH, "expect", "jest.useFakeTimers();"),
  });
  await project.run("jest", "--rootDir", "plain", "--config", "plain/jest.config.cjs");
}, 120_000);

/**
 * A test of the guard with fake timers, which come before or after the runtime opens and go before
 * or after it closes.
 */
const GUARDED = `
const nodeCrypto = require("node:crypto");
const { defineWorkflow, unguarded } = require("raftwork");
const { TestRuntime } = require("raftwork/testing");

const MISTAKES = { id: () => nodeCrypto.randomUUID(), now: () => Date.now(), date: () => new Date() };
const invoice = defineWorkflow({ name: "invoice", version: 1 }, async (ctx, mistake) => {
  await ctx.step("create", () => Date.now());
  console.log(MISTAKES[mistake]?.());
  return unguarded(() => [Date.now(), new Date().getTime()]);
});
const globals = () => [Date, Date.now, Math.random, setTimeout, performance.now, process.hrtime, fetch];

test.each(["fake open real close", "fake open close real", "open fake real close", "open fake close real"])("%s", async (order) => {
  const before = globals();
  const calls = [];
  const warn = ({ err }) => calls.push(/calls (.*) at .*test.js:/.exec(err.message)[1]);
  const logger = { debug() {}, info() {}, warn, error: warn, child: () => logger };
  let runtime;
  for (const [at, action] of order.split(" ").entries()) {
    if (action === "fake") jest.useFakeTimers({ now: 5000 });
    if (action === "real") jest.useRealTimers();
    if (action === "open") runtime = await TestRuntime.open({ workflows: [invoice], logger });
    if (action === "close") await runtime.close();
    if (at !== 1) continue;
    expect(await runtime.runWorkflow(invoice)).toEqual([5000, 5000]);
    for (const mistake in MISTAKES) await runtime.runWorkflow(invoice, mistake).catch(() => {});
  }
  expect(calls).toEqual(["crypto.randomUUID()", "Date.now()", "new Date()"]);
  expect(globals()).toEqual(before);
});
`;

test("the guard works with Jest's fake timers, in each file of a process", async () => {
  await project.write({
    "guard/jest.config.cjs": "module.exports = { transform: {} };",
    "guard/one.test.js": GUARDED,
    "guard/two.test.js": GUARDED,
  });
  await project.run(
    "jest",
    "--runInBand",
    "--rootDir",
    "guard",
    "--config",
    "guard/jest.config.cjs",
  );
}, 120_000);

test("vitest", async () => {
  const imports = 'import { expect, test } from "vitest";';
  await project.write({ "vitest/rich.test.ts": userTest(imports, RICH, "expect") });
  await project.run("vitest", "run", "--root", "vitest");
}, 120_000);

test("node:test", async () => {
  const imports =
    'import { test } from "node:test";\nimport { deepEqual } from "node:assert/strict";';
  await project.write({ "node/rich.test.mjs": userTest(imports, RICH, "deepEqual") });
  await project.run("node", "--test", "node/rich.test.mjs");
}, 120_000);
