// Goal: every retry of a dead letter can carry `children`, which reaches only the nodes that asked
// for it and is never ignored. Method: a real node with its HTTP API and the client, and a child
// that counts its charges.
import { defineGraph, defineWorkflow } from "raftwork";
import { connect } from "raftwork/client";
import type { BulkAnswer, CausesAnswer, RunAnswer } from "raftwork/server";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { openWithLeader } from "../../cluster/support/open.ts";
import { withRules } from "../../support/nodes/levels.ts";
import { CHOICES, deadIds, Shop } from "../support/doubted-children.ts";
import { openServed, type Served } from "../support/served.ts";

type Choice = "resume" | "restart";
const NOT_ASKED = /only for a dead letter whose error asks for it.*retry without children/;
const INVALID = { code: "ERR_INVALID_ARGUMENT" };
const input = { initialState: {}, initialNodes: [{ nodeName: "pay", config: "doubted" }] } as const;

/** Retries the largest cause, with all errors of its node, and returns the final report. */
async function retryCause(served: Served, children: Choice): Promise<BulkAnswer> {
  const cause = (await served.get<CausesAnswer>("/causes")).body.causes[0]?.id.slice(0, 8);
  const request = { filter: { cause }, do: "retry", children };
  const { id } = (await served.post<BulkAnswer>("/bulk", request)).body;
  const report = async () => (await served.get<BulkAnswer>(`/bulk/${id}`)).body;
  await expect.poll(report).toMatchObject({ isOver: true });
  return report();
}

const WAYS: Record<string, (served: Served, children: Choice) => Promise<unknown>> = {
  "a handle": (served, children) => served.runtime.getRun("a").retry({ children }),
  "the client": async (served, children) => {
    await using client = connect({ urls: served.server.url });
    await client.getRun("a").retry({ children });
  },
  "the route of a run": (served, children) => served.post("/runs/a/retry", { children }),
  "the route of a node": (served, children) =>
    served.post("/runs/a/retry", { node: "pay#0", children }),
  "a cause": retryCause,
};

describe.each(Object.entries(WAYS))("a retry through %s", (_name, retry) => {
  test.each(CHOICES)("carries $children to the refused node alone", async (one) => {
    const shop = new Shop();
    await using served = await openServed(shop.workflows);
    await shop.refuse(served, "certain");
    await retry(served, one.children);
    await expect.poll(() => deadIds(served)).toEqual(["pay#1"]);
    await served.runtime.getRun("a").retry();
    await served.runtime.getRun("a").waitForCompletion();
    expect([shop.charges(), shop.charges("certain")]).toEqual([one.charges, 1]);
  });
});

test("a refused dead letter and its cause say that they need a choice, and why", async () => {
  const shop = new Shop();
  await using served = await openServed(shop.workflows);
  await shop.refuse(served, "certain");
  const [refused, other] = (await served.get<RunAnswer>("/runs/a")).body.graph?.deadLetters ?? [];
  expect([refused?.needsChoice, other?.needsChoice]).toEqual([true, undefined]);
  expect(refused?.lastError).toMatch(/option children.*"resume".*"restart".*rejected its result$/);
  expect((await served.get<CausesAnswer>("/causes")).body.causes).toMatchObject([
    { needsChoice: true },
  ]);
});

test("a choice that no dead letter has asked for is refused, and changes nothing", async () => {
  const shop = new Shop();
  await using served = await openServed(shop.workflows);
  await using client = connect({ urls: served.server.url });
  await shop.fail(served, "a", "certain");
  const children = "restart";
  const { historyLength } = await served.runtime.getRun("a").describe();
  for (const run of [served.runtime.getRun("a"), client.getRun("a")])
    await expect(run.retry({ children })).rejects.toMatchObject({ ...INVALID, field: "children" });
  expect(await served.post("/runs/a/retry", { node: "pay#0", children })).toMatchObject({
    status: 400,
    body: { detail: expect.stringMatching(NOT_ASKED) },
  });
  expect(await retryCause(served, children)).toMatchObject({
    done: 0,
    refused: 1,
    refusal: expect.stringMatching(NOT_ASKED),
  });
  expect(await served.runtime.getRun("a").describe()).toMatchObject({ historyLength });
});

test("a choice for a run or a cause without dead letters is refused", async () => {
  const parking = defineWorkflow({ name: "parking", version: 1 }, async (ctx) =>
    ctx.step("ship", () => Promise.reject(new Error("down")), {
      retry: { maximumAttempts: 1, whenExhausted: "park" },
    }),
  );
  await using served = await openServed([parking]);
  const run = await served.runtime.startWorkflow(parking, undefined);
  await expect.poll(async () => (await run.describe()).needsLook).toBe("parked");
  await expect(run.retry({ children: "resume" })).rejects.toThrow(NOT_ASKED);
  await expect(run.retry({ children: "resume", step: "ship" })).rejects.toThrow("if step is set");
  expect(await retryCause(served, "resume")).toMatchObject({ done: 0, refused: 1 });
});

test("a wrong value is refused with the field, the choices and the value", async () => {
  await using served = await openServed([]);
  const children = "again" as Choice;
  await expect(served.runtime.getRun("a").retry({ children })).rejects.toThrow(
    'Expected retry.children to be one of "resume", "restart", got "again"',
  );
  const detail = 'Expected children in the body to be restart or resume, got "again"';
  const bulk = { filter: { cause: "other" }, do: "retry" };
  expect((await served.post("/runs/a/retry", { children })).body).toMatchObject({ detail });
  expect((await served.post("/bulk", { ...bulk, children })).body).toMatchObject({ detail });
  const discard = { ...bulk, do: "discard", children: "resume" };
  expect((await served.post("/bulk", discard)).body).toMatchObject(INVALID);
  expect((await served.post("/runs/a/discard", { children: "resume" })).body).toMatchObject(
    INVALID,
  );
});

test("a repeated request with a choice succeeds, and takes effect once", async () => {
  const shop = new Shop();
  await using served = await openServed(shop.workflows);
  await shop.refuse(served);
  const send = () =>
    served.post("/runs/a/retry", { children: "restart" }, { "idempotency-key": "once" });
  await send();
  await served.runtime.getRun("a").waitForCompletion();
  expect([(await send()).status, shop.charges()]).toEqual([204, 2]);
});

test("a choice that arrives after another one has settled the question restarts nothing", async () => {
  const shop = new Shop();
  await using runtime = await TestRuntime.open({ workflows: shop.workflows });
  const run = await runtime.startWorkflow(shop.graph, input);
  const settled = async (call?: Promise<unknown>) => call?.then(() => runtime.sleep("1m"));
  await runtime.sleep("1m");
  await settled(run.retry());
  await settled(run.retry({ children: "resume" }));
  expect(await run.describe()).toMatchObject({ rootCause: "shipping is down" });
  // The signal of a caller that read the dead letters before that retry.
  const late = { id: "pay#0", children: "restart", isAnswer: true };
  await settled(runtime.getRun(run.workflowId).signal("retryNode", late));
  expect(shop.charges()).toBe(1);
});

test("a run of older replay rules refuses a choice", async () => {
  const shop = new Shop();
  const commandLevels = withRules(3);
  const at = await openWithLeader({ seed: 1, workflows: shop.workflows, commandLevels });
  const node = at.node("n1");
  const run = await at.wait(node.startWorkflow(shop.graph, input, { workflowId: "a" }));
  await at.advance(5000);
  await expect(at.wait(run.retry({ children: "resume" }))).rejects.toThrow(NOT_ASKED);
  const retried = node.graph.getRun("a").retryNode("pay#0", { children: "resume" });
  await expect(at.wait(retried)).rejects.toThrow("a run from 0.5.0 on");
});

test("a node that is no flow refuses a choice", async () => {
  const execute = () => Promise.reject(new Error("down"));
  const plain = defineGraph<object, { pay: string }>({
    name: "plain",
    version: 1,
    onNodeFailure: "deadLetter",
    nodes: { pay: { retry: { maximumAttempts: 1 }, execute } },
  });
  await using runtime = await TestRuntime.open({ workflows: [plain] });
  await runtime.startWorkflow(plain, input, { workflowId: "a" });
  await runtime.sleep("1m");
  const retried = runtime.graph.getRun("a").retryNode("pay#0", { children: "resume" });
  await expect(retried).rejects.toThrow("a flow node");
});
