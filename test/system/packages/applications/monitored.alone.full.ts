/**
 * Goal: in production, the checks for determinism stop no healthy application, and still stop a
 * mistake. Method: a real process with Sentry, OpenTelemetry's automatic instrumentation, pino and
 * date libraries, which report to a server of the test; as it is installed, and in bundles.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Project } from "../project.ts";

const AGENTS = `
const Sentry = require("@sentry/node");
const { NodeSDK } = require("@opentelemetry/sdk-node");
const { getNodeAutoInstrumentations } = require("@opentelemetry/auto-instrumentations-node");
const sdk = new NodeSDK({ autoDetectResources: false, instrumentations: [getNodeAutoInstrumentations()] });
sdk.start();
Sentry.init({
  dsn: process.env.DSN, tracesSampleRate: 1, enableLogs: true,
  integrations: [Sentry.consoleLoggingIntegration(), Sentry.pinoIntegration()],
});
exports.flush = () => Promise.all([Sentry.flush(5000), sdk.shutdown()]);
`;

const APPLICATION = `
const { flush } = require("./agents.cjs");
const Sentry = require("@sentry/node");
const { trace } = require("@opentelemetry/api");
const { addDays } = require("date-fns");
const dayjs = require("dayjs");
const { DateTime } = require("luxon");
const { z } = require("zod");
const { defineGraph, defineWorkflow, WorkflowRuntime } = require("raftwork");
const log = require("pino")();

const Order = z.object({ day: z.string(), since: z.date() });
const around = (work) => async (ctx) => {
  const first = await work(ctx);
  await ctx.step("call", async () => (await fetch(process.env.OTEL_EXPORTER_OTLP_ENDPOINT)).status);
  await ctx.waitForSignal("go");
  return first === (await work(ctx));
};
const functions = {
  console: around(() => console.log("ordered")),
  pino: around((ctx) => void [log.info("ordered"), log.child({ id: 1 }).warn("late"), ctx.logger.info({}, "ordered")]),
  zod: around(async () => (await Order.parseAsync({ day: "2030-01-31", since: new Date(0) })).day),
  dateFns: around(() => addDays(new Date(0), 1).getTime()),
  dayjs: around(() => dayjs("2030-01-31").add(1, "day").format()),
  luxon: around(() => DateTime.fromISO("2030-01-31").plus({ days: 1 }).toISO()),
  whenLive: around((ctx) => ctx.whenLive(() => Sentry.captureMessage("ordered"))),
  sentry: around(() => void Sentry.captureMessage("ordered")),
  span: around(() => trace.getTracer("shop").startSpan("order").end()),
  mistake: async (ctx) => {
    const id = crypto.randomUUID();
    await ctx.step("charge", () => id);
  },
  query: async (ctx) => {
    const { size } = await require("node:fs/promises").stat(".");
    await ctx.step("charge", () => size);
  },
  request: async (ctx) => {
    const { status } = await fetch(process.env.OTEL_EXPORTER_OTLP_ENDPOINT);
    await ctx.step("charge", () => status);
  },
};
const workflows = Object.entries(functions).map(([name, fn]) => defineWorkflow({ name, version: 1 }, fn));
const graph = defineGraph({ name: "graph", version: 1, start: "a", nodes: { a: () => ({ data: Date.now() }) } });

(async () => {
  const dataDir = require("node:fs").mkdtempSync("data-");
  const open = () => WorkflowRuntime.open({ dataDir, allowEphemeralDataDir: true, workflows: [...workflows, graph], logger: log });
  let runtime = await open();
  await runtime.runWorkflow(graph, { initialState: {} });
  const found = {};
  for (const workflow of workflows) {
    const run = await Sentry.startSpan({ name: "request" }, () => runtime.startWorkflow(workflow, undefined, { workflowId: workflow.name }));
    for (;;) {
      const { needsLook, blockedBy, historyLength } = await run.describe();
      found[workflow.name] = blockedBy?.replace(/.*?" (?:\\(.*?\\) )?(calls|awaits) .* at \\S+js:\\d+:\\d+.*/, "$1, with a line") ?? needsLook ?? "fine";
      if (blockedBy || historyLength > 1) break;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
  await runtime.close();
  runtime = await open();
  for (const [name, state] of Object.entries(found)) {
    if (!["fine", "diverges"].includes(state)) continue;
    await runtime.getRun(name).signal("go");
    if ((await runtime.getRun(name).waitForCompletion()) !== true) found[name] = "another result";
  }
  await runtime.close();
  await flush();
  console.log(JSON.stringify(found));
  process.exit();
})();
`;

const paths = new Set<string>();
const server = createServer((request, response) => {
  paths.add(request.url?.split("?")[0] ?? "");
  request.resume().on("end", () => response.end());
});
let project: Project;

beforeAll(async () => {
  project = await Project.install(
    "@sentry/node@11.32.0",
    "@opentelemetry/api@1.10.0",
    "@opentelemetry/sdk-node@0.303.0",
    "@opentelemetry/auto-instrumentations-node@0.85.0",
    "date-fns@4.4.0",
    "dayjs@1.12.1",
    "esbuild@0.28.2",
    "luxon@3.7.2",
    "pino@10.4.0",
    "zod@4.7.4",
  );
  await project.write({ "agents.cjs": AGENTS, "main.cjs": APPLICATION });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  Object.assign(project.variables, {
    NODE_ENV: "production",
    DSN: `http://key@${host}/1`,
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://${host}`,
  });
}, 600_000);

afterAll(async () => {
  server.close();
  await project.remove();
});

/** Raftwork does not start from a bundle unless these stay outside of it. */
const BESIDE_RAFTWORK = ["level", "superjson"].map((name) => `--external:${name}`);
const SPANS = ["sentry", "span"];

test.each([
  { form: "as it is installed", flags: null, marked: SPANS },
  { form: "in a bundle", flags: ["--external:raftwork"], marked: [...SPANS, "luxon"] },
  {
    form: "in a minified bundle",
    flags: ["--external:raftwork", "--minify"],
    marked: [...SPANS, "luxon"],
  },
  {
    form: "in one minified bundle with Raftwork",
    flags: [...BESIDE_RAFTWORK, "--minify"],
    marked: [],
  },
])(
  "$form, only the runs with a mistake are blocked",
  async ({ flags, marked }) => {
    const bundle = ["main.cjs", "--bundle", "--platform=node", "--outfile=made/main.cjs"];
    if (flags !== null) await project.run("esbuild", ...bundle, "--log-level=error", ...flags);
    paths.clear();
    const printed = await project.run("node", flags === null ? "main.cjs" : "made/main.cjs");
    const healthy = ["console", "pino", "zod", "dateFns", "dayjs", "luxon", "whenLive", ...SPANS];
    expect(
      JSON.parse(printed.split("\n").findLast((line) => line.startsWith('{"console')) ?? ""),
    ).toEqual({
      ...Object.fromEntries(healthy.map((name) => [name, "fine"])),
      ...Object.fromEntries(marked.map((name) => [name, "diverges"])),
      mistake: "calls, with a line",
      query: "awaits, with a line",
      request: "calls, with a line",
    });
    expect([...paths]).toEqual(expect.arrayContaining(["/api/1/envelope/", "/v1/traces"]));
  },
  180_000,
);
