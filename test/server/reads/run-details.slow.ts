// Goal: the answer for one run has the stack of its error, its family, what its steps are doing and
// what it asks, and hides values from roles that may not see them. Method: real nodes, and a second
// server with hidden values.

import { once } from "node:events";
import { normalize, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { defineWorkflow, query, signal, update } from "raftwork";
import {
  type ApprovalsAnswer,
  type HistoryAnswer,
  type RunAnswer,
  type RunsAnswer,
  serve,
} from "raftwork/server";
import * as v from "valibot";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { failureOf } from "../../../src/model/failures/failure.ts";
import { stackOf } from "../../../src/server/reads/stacks.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { fullTest } from "../../support/suite.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { bought, officeWorkflows } from "../../ui/support/office.ts";
import { busyShopWorkflows } from "../../ui/support/shop.ts";
import { openThreeNodes } from "../../ui/support/three-nodes.ts";
import { got, openServed, type Served } from "../support/served.ts";

const member = defineWorkflow({ name: "member", version: 1 }, async (ctx, does: string) => {
  if (does === "fail") throw new Error("no luck");
  if (does === "continue") return ctx.continueAsNew("end");
  return does === "wait" ? ctx.waitForSignal("go") : undefined;
});
const group = defineWorkflow({ name: "group", version: 1 }, async (ctx, all: string[]) => {
  const start = (does: string, at: number) =>
    ctx.runChild(member, does, { workflowId: `${ctx.workflowId}/${at}` });
  await Promise.all(all.map(start));
});
const vote = defineWorkflow(
  {
    name: "vote",
    version: 1,
    signals: { vote: signal(v.boolean()), at: signal(v.date()), no: signal() },
    queries: { count: query(v.string()) },
    updates: { weigh: update(v.number()), reset: update() },
  },
  async (ctx) => {
    await ctx.replicatedVar("approvals", { boss: true });
    ctx.promise("veto", { schema: v.boolean() });
    ctx.promise("note");
    await Promise.all([ctx.waitForSignal("vote"), ctx.waitForSignal("at")]);
  },
);
const retried = defineWorkflow({ name: "retried", version: 1 }, async (ctx) =>
  ctx.step("call", () => Promise.reject(new Error("down")), { retry: { initialInterval: "1m" } }),
);
const labelled = defineWorkflow({ name: "labelled", version: 1 }, async (ctx) =>
  ctx.step("render", () => 1, { runOn: { label: "gpu" } }),
);

let served: Served;
let hidden: Awaited<ReturnType<typeof serve>>;
beforeAll(async () => {
  const workflows = [
    ...busyShopWorkflows(1),
    ...officeWorkflows,
    member,
    group,
    vote,
    retried,
    labelled,
  ];
  served = await openServed(workflows, { editor: "vscode" });
  hidden = await serve(served.runtime, { port: 0, values: "hidden", auth: { anonymous: "read" } });
});
afterAll(async () => {
  await hidden.close();
  await served[Symbol.asyncDispose]();
});

async function describeRun(id: string, query = ""): Promise<RunAnswer> {
  return (await served.get<RunAnswer>(`/runs/${encodeURIComponent(id)}${query}`)).body;
}

async function start(workflow: string, workflowId: string, input?: unknown): Promise<void> {
  await served.runtime.startWorkflow(workflow, input, { workflowId });
}

async function finish(workflow: string, workflowId: string, input: unknown): Promise<void> {
  await start(workflow, workflowId, input);
  await served.runtime
    .getRun(workflowId)
    .waitForCompletion()
    .catch(() => {});
}

async function withoutValues(path: string): Promise<string> {
  const { status, text } = await got(`${hidden.url}api/v1${path}`);
  expect(status).toBe(200);
  return text;
}

test("a failure has the stack of its root cause, with the user's line first", async () => {
  await finish("send_invoice", "invoice", 1);
  const { stack } = await describeRun("invoice");
  const [first, ...others] = stack;
  expect(first).toMatchObject({
    name: "render",
    file: normalize("test/ui/support/shop.ts"),
    isLibrary: false,
  });
  const { pathname } = new URL("../../ui/support/shop.ts", import.meta.url);
  expect(first?.url).toContain(`vscode://file${pathname}:${first?.line}:`);
  expect(new Set(others.map(({ isLibrary }) => isLibrary))).toEqual(new Set([true]));
  const { body } = await served.get<HistoryAnswer>("/runs/invoice/history?stacks=true");
  expect(body.events.map((event) => event.stack?.[0])).toEqual(
    [undefined, undefined, undefined, first, first].slice(-body.events.length),
  );
  expect((await served.get("/runs/invoice/history")).text).not.toContain("shop.ts");
  expect(await withoutValues("/runs/invoice")).not.toContain("shop.ts");
  expect(await withoutValues("/runs/invoice/history?stacks=true")).not.toContain("shop.ts");
});

test("a step that is retried has the stack of its last failure", async () => {
  await start("retried", "stuck");
  await expect
    .poll(async () => (await describeRun("stuck")).stack[0]?.file, EVENTUALLY)
    .toBe(normalize("test/server/reads/run-details.slow.ts"));
});

test("frames are taken from the innermost error that passed through the user's code, never from its message", () => {
  const errorAt = (message: string, frames: string[], cause?: Error): Error =>
    Object.assign(new Error(message, { cause }), {
      stack: [`Error: ${message}`, ...frames].join("\n    at "),
    });
  const root = errorAt("refused", ["connect (node:net:1:2)"]);
  const own = resolve("/my app/(shop)/b.js");
  const frames = [
    "x (/app/node_modules/pg/a.js:3:4)",
    "async Promise.all (index 0)",
    `async ${pathToFileURL(own).href}:5:6`,
  ];
  const outer = errorAt("bad\n    at fake (/app/fake.js:1:1)", frames, root);
  expect(stackOf(failureOf(outer), "none")).toEqual([
    { name: "x", file: "/app/node_modules/pg/a.js", line: 3, isLibrary: true },
    { name: "", file: own, line: 5, isLibrary: false },
  ]);
});

test("a company names the account two levels below that made it fail, also after that was started again", async () => {
  await finish("onboard_company", "company", { sales: ["jon"], support: ["li", "mira.vogel"] });
  const again = { workflowId: "account-mira.vogel", ifClosed: "startNew" } as const;
  await served.runtime.startWorkflow("create_account", "other", again);
  const company = await describeRun("company", "?shape=true");
  expect(company).toMatchObject({
    parent: null,
    childCount: 2,
    failedBecauseOf: { workflowId: "account-mira.vogel", runNumber: 1, isNewest: false },
    children: [
      { workflowId: "team-acme-support", key: "child:onboard_team#1", status: "failed" },
      { workflowId: "team-acme-sales", status: "completed" },
    ],
  });
  expect(company.children[0]?.shape?.at(-1)?.hasFailed).toBe(true);
  const team = { workflowId: "team-acme-support", runNumber: 1 };
  expect(await describeRun("account-mira.vogel", "?run=1")).toMatchObject({
    parent: team,
    ancestors: [{ workflowId: "company", runNumber: 1 }, team],
    failedBecauseOf: null,
  });
});

test("children are found while they run, after they continued as new, and after their parent has ended", async () => {
  await start("group", "g", ["continue", "wait"]);
  const children = async (): Promise<string[]> =>
    (await describeRun("g")).children.map(
      (one) => `${one.workflowId} ${one.runNumber} ${one.status}`,
    );
  await expect.poll(children, EVENTUALLY).toEqual(["g/1 1 running", "g/0 2 completed"]);
  await served.runtime.getRun("g").terminate();
  await expect.poll(children, EVENTUALLY).toEqual(["g/1 1 cancelled", "g/0 2 completed"]);
});

test("of many children 50 are listed, the failed one first", async () => {
  await finish("group", "many", [...Array<string>(120).fill("wait"), "fail"]);
  const { children, childCount } = await describeRun("many");
  expect([children.length, childCount, children[0]?.workflowId]).toEqual([50, 121, "many/120"]);
});

test("a running step has its start, its node and its last heartbeat", async () => {
  await start("pay_supplier", "pay", "secret stage");
  const step = async () => (await describeRun("pay")).pendingOperations[0];
  await expect.poll(step, EVENTUALLY).toMatchObject({
    key: "step:bank_transfer#0",
    nodeId: served.runtime.nodeId,
    startedAt: expect.any(Number) as number,
    lastHeartbeatAt: expect.any(Number) as number,
    lastHeartbeat: { stage: "secret stage" },
  });
  const text = await withoutValues("/runs/pay");
  expect([text.includes("lastHeartbeatAt"), text.includes("secret")]).toEqual([true, false]);
  await served.runtime.getRun("pay").terminate();
});

test("a step that no node can run is not called running", async () => {
  await start("labelled", "gpu");
  await expect
    .poll(() => describeRun("gpu"), EVENTUALLY)
    .toMatchObject({
      standing: 'Waiting to start render: no node with the label "gpu" can run it',
      pendingOperations: [{ startedAt: null }],
    });
});

test.each([undefined, "mayI"])(
  "an agent's request is listed and decided (signal %s)",
  async (signalName) => {
    const id = `secret-${signalName}`;
    const workflowId = `agent-${signalName}`;
    await start("research", workflowId, { id, signalName });
    const asking = {
      workflowId,
      standing: "Asks: may it call buyReport?",
      approvals: [{ toolName: "buyReport", input: { id, dollars: 40 } }],
    };
    const listed = async () => (await served.get<ApprovalsAnswer>("/approvals")).body.runs;
    await expect.poll(listed, EVENTUALLY).toMatchObject([asking]);
    expect((await served.get<RunsAnswer>(`/runs?prefix=${workflowId}`)).body.runs).toMatchObject([
      asking,
    ]);
    const run = await describeRun(workflowId);
    expect(run).toMatchObject(asking);
    const path = `/runs/${workflowId}`;
    expect((await served.get(`${path}/streams`)).body).toMatchObject({
      streams: [{ name: "answer", length: run.streams[0]?.length }],
    });
    const { events } = (await served.get<HistoryAnswer>(`${path}/history?valueBytesMax=10`)).body;
    expect(events[1]?.model).toEqual({
      inputTokens: 10,
      outputTokens: 5,
      toolCalls: [{ toolName: "search", input: '{"query":"market for tea"}' }],
    });
    for (const read of ["/approvals", "/runs", path, `${path}/history`, `${path}/streams/answer`]) {
      expect(await withoutValues(read)).not.toMatch(/secret|market/);
    }
    const decision = `${path}/approvals/${run.approvals?.[0]?.id}`;
    expect((await served.post(`${path}/approvals/other`, { approved: true })).status).toBe(409);
    expect((await served.post(decision, { approved: "yes" })).status).toBe(400);
    expect((await served.post(decision, { approved: true })).status).toBe(204);
    await served.runtime.getRun(workflowId).waitForCompletion();
    expect([bought.at(-1), await listed()]).toEqual([id, []]);
    expect((await served.post(decision, { approved: true })).status).toBe(409);
  },
);

test("an approval request says that an earlier attempt may have run", async () => {
  const call = { toolName: "refund", toolCallId: "call-1", input: {}, mayHaveRun: true };
  const again = defineWorkflow({ name: "again", version: 1 }, async (ctx) => {
    await ctx.replicatedVar("approvals", { [ctx.uuid()]: call });
    await ctx.waitForSignal("approval");
  });
  const run = await served.runtime.startWorkflow(served.runtime.registerWorkflow(again));
  await expect
    .poll(() => describeRun(run.workflowId))
    .toMatchObject({ approvals: [{ mayHaveRun: true }] });
  await run.terminate();
});

test("awaited signals come with their schemas, and another variable called approvals is no request", async () => {
  await start("vote", "vote");
  await expect
    .poll(async () => (await describeRun("vote")).awaitedSignals, EVENTUALLY)
    .toMatchObject([
      { name: "vote", schema: { type: "boolean" } },
      { name: "at", schema: null },
    ]);
  expect((await describeRun("vote")).approvals).toBeUndefined();
});

test("queries, updates and promises come with their schemas, and another input is refused", async () => {
  await start("vote", "poll");
  await expect
    .poll(() => describeRun("poll"), EVENTUALLY)
    .toMatchObject({
      declaredQueries: [{ name: "count", schema: { type: "string" } }],
      declaredUpdates: [
        { name: "weigh", schema: { type: "number" } },
        { name: "reset", schema: null },
      ],
      awaitedPromises: [
        { key: "promise:veto#0", name: "veto", schema: { type: "boolean" } },
        { key: "promise:note#0", name: "note", schema: null },
      ],
    });
  for (const path of ["updates/weigh", "queries/count"]) {
    expect(await served.post(`/runs/poll/${path}`, { input: true })).toMatchObject({
      status: 422,
      body: { code: "ERR_VALIDATION_FAILED", issues: [{ path: "" }] },
    });
  }
});

fullTest("every node reports a step that runs on the leader or on another node", async () => {
  const directory = temporaryDirectory();
  const nodes = await openThreeNodes(directory, 1);
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
  });
  const ranOn = new Map<string, string>();
  const everywhere = defineWorkflow({ name: "everywhere", version: 1 }, async (ctx) => {
    const step = (runOn: "leader" | "others") =>
      ctx.step(
        runOn,
        async ({ heartbeat, nodeId, abortSignal }) => {
          ranOn.set(`step:${runOn}#0`, nodeId);
          heartbeat(`on ${nodeId}`);
          await once(abortSignal, "abort");
        },
        { runOn },
      );
    await Promise.all([step("leader"), step("others")]);
  });
  for (const node of nodes) node.registerWorkflow(everywhere);
  await nodes[0].startWorkflow(everywhere, undefined, { workflowId: "e" });
  for (const node of nodes) {
    const { url } = await serve(node, { port: 0 });
    const correct = async (): Promise<number> => {
      const { pendingOperations = [] } = (await got<Partial<RunAnswer>>(`${url}api/v1/runs/e`))
        .body;
      return pendingOperations.filter(
        ({ key, nodeId, lastHeartbeat }) =>
          nodeId === ranOn.get(key) && lastHeartbeat === `on ${nodeId}`,
      ).length;
    };
    await expect.poll(correct, EVENTUALLY).toBe(2);
  }
  await nodes[0].getRun("e").terminate();
});
