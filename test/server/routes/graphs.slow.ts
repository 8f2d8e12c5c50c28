// Goal: an operator sees why a graph waits and what its state was, and steers its dead letters.
// Method: a real node with its HTTP API and the client, and three nodes on virtual time.
import { defineGraph } from "raftwork";
import { connect } from "raftwork/client";
import type { BulkAnswer, CausesAnswer, HistoryAnswer, RunAnswer } from "raftwork/server";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { NODES, openWithLeader } from "../../cluster/support/open.ts";
import { fullTest } from "../../support/suite.ts";
import { openServed, type Served } from "../support/served.ts";

/** `errors` has the error of each page that cannot be read. */
function scanner(errors: Map<number, string>) {
  return defineGraph<{ pages: number[]; read: number[] }, { split: void; ocr: number }>({
    name: "scan",
    version: 1,
    start: "split",
    onNodeFailure: "deadLetter",
    reducers: { read: (all, more) => [...all, ...more] },
    nodes: {
      split: (ctx, { pages }) => ({ nextNodes: pages.map((page) => ctx.next("ocr", page)) }),
      ocr: {
        concurrency: 1,
        retry: { maximumAttempts: 1 },
        execute: (_ctx, _state, page) => {
          if (errors.has(page)) throw new Error(errors.get(page));
          return { update: { read: [page] } };
        },
      },
    },
  });
}

const input = (...pages: number[]) => ({ initialState: { pages, read: [] } });
const runOf = async (served: Served, id: string) =>
  (await served.get<RunAnswer>(`/runs/${id}`)).body;
const deadOf = async (served: Served, id: string) => (await runOf(served, id)).deadLetters?.count;

test("a dead letter needs attention until it is retried or discarded", async () => {
  const errors = new Map([1, 2, 3].map((page) => [page, "OCR is down"]));
  const scan = scanner(errors);
  await using served = await openServed([scan]);
  const run = await served.runtime.startWorkflow(scan, input(1, 2, 3, 4), { workflowId: "a" });
  await expect.poll(async () => (await runOf(served, "a")).historyLength).toBe(6);
  await expect.poll(() => deadOf(served, "a")).toBe(3);
  expect(await runOf(served, "a")).toMatchObject({
    needsLook: "deadLetter",
    rootCause: "OCR is down",
    standing: "Dead letters: ocr and 2 more",
    pendingOperations: [],
    graph: { deadLetters: [{ id: "ocr#0", config: "1", lastError: "OCR is down" }, {}, {}] },
  });
  expect((await served.runtime.listRuns({ needsLook: true })).runs).toHaveLength(1);
  errors.clear();
  expect((await served.post("/runs/a/retry", { node: "ocr#7" })).status).toBe(409);
  await served.post("/runs/a/discard", { node: "ocr#1" });
  await expect.poll(() => deadOf(served, "a")).toBe(2);
  await served.post("/runs/a/retry", {}, { "idempotency-key": "once" });
  expect((await run.waitForCompletion()).read).toEqual([4, 1, 3]);
  expect(await served.runtime.countNeedsLook()).toMatchObject({ all: 0, deadLetter: 0 });
});

test("an action on a cause leaves the dead letters of other causes", async () => {
  const errors = new Map([
    [1, "page 1 is torn"],
    [2, "OCR is down"],
    [3, "page 3 is torn"],
  ]);
  const scan = scanner(errors);
  await using served = await openServed([scan]);
  const a = await served.runtime.startWorkflow(scan, input(1, 2, 3), { workflowId: "a" });
  const b = await served.runtime.startWorkflow(scan, input(3), { workflowId: "b" });
  await expect.poll(() => Promise.all([deadOf(served, "a"), deadOf(served, "b")])).toEqual([3, 1]);
  const causes = async () => (await served.get<CausesAnswer>("/causes")).body.causes;
  const act = async (action: string) =>
    served.post<BulkAnswer>("/bulk", { filter: { cause: (await causes())[0]?.id }, do: action });
  expect(await causes()).toMatchObject([
    { reason: "deadLetter", step: "ocr", error: "page … is torn", count: 2 },
  ]);
  await act("discard");
  expect((await b.waitForCompletion()).read).toEqual([]);
  await expect.poll(causes).toMatchObject([{ error: "OCR is down", count: 1 }]);
  await expect.poll(() => deadOf(served, "a")).toBe(1);
  errors.clear();
  await act("retry");
  expect((await a.waitForCompletion()).read).toEqual([2]);
});

fullTest("retry reaches more dead letters than a status lists", async () => {
  const pages = Array.from({ length: 250 }, (_, at) => at);
  const errors = new Map(pages.map((page) => [page, "OCR is down"]));
  const scan = scanner(errors);
  await using runtime = await TestRuntime.open({ workflows: [scan] });
  const run = await runtime.startWorkflow(scan, input(...pages));
  await runtime.sleep("1m");
  expect((await run.describe()).deadLetters).toEqual({ count: 250, nodeName: "ocr" });
  errors.clear();
  await run.retry();
  expect((await run.waitForCompletion()).read).toHaveLength(250);
});

test("every node knows of a dead letter after a restart, and a fork or a cancellation follows it", async () => {
  const scan = scanner(new Map([[1, "OCR is down"]]));
  const at = await openWithLeader({ seed: 1, workflows: [scan] });
  await at.wait(at.node("n1").startWorkflow(scan, input(1), { workflowId: "a" }));
  await at.advance(5000);
  for (const nodeId of NODES) await at.stop(nodeId);
  await at.wait(Promise.all(NODES.map((nodeId) => at.start(nodeId))));
  for (const nodeId of NODES)
    expect(await at.wait(at.node(nodeId).countNeedsLook())).toMatchObject({
      all: 1,
      deadLetter: 1,
    });
  const run = at.node("n2").getRun("a");
  await at.wait(run.fork({ workflowId: "b", from: 3 }));
  await at.wait(run.cancel());
  await at.advance(5000);
  const { runs } = await at.wait(at.node("n3").listRuns({ needsLook: true }));
  expect(runs).toMatchObject([{ workflowId: "b", needsLook: "deadLetter" }]);
});

test("each waiting node says why, and the interpreter's waits do not show", async () => {
  const held = Promise.withResolvers<object>();
  type Name = "begin" | "later" | "gated" | "single" | "queued" | "review" | "end";
  const names = ["gated", "single", "single", "queued", "queued", "review"] as const;
  const waits = defineGraph<object, Record<Name, void>>({
    name: "waits",
    version: 1,
    start: "begin",
    joins: { end: ["begin", "review"] },
    nodes: {
      begin: (ctx) => ({
        nextNodes: [
          ctx.next("later", undefined, { delay: "1h" }),
          ...names.map((one) => ctx.next(one)),
        ],
      }),
      later: () => ({}),
      gated: { canStart: () => false, execute: () => ({}) },
      single: { concurrency: 1, execute: () => held.promise },
      queued: { queue: { name: "gpu", concurrency: 1 }, execute: () => held.promise },
      review: { flow: async (ctx) => ({ data: await ctx.waitForSignal("verdict") }) },
      end: () => ({}),
    },
  });
  await using served = await openServed([waits]);
  await served.runtime.startWorkflow(waits, { initialState: {} }, { workflowId: "a" });
  await expect
    .poll(async () => (await runOf(served, "a")).graph?.waits)
    .toMatchObject([
      { nodeName: "later", waitsFor: "delay", until: expect.any(Number) },
      { nodeName: "gated", waitsFor: "canStart" },
      { nodeName: "single", waitsFor: "concurrency", count: 1 },
      { nodeName: "review", waitsFor: "signal", names: ["verdict"] },
      { nodeName: "end", waitsFor: "join", names: ["review"] },
      { nodeName: "queued", waitsFor: "queue", count: 1 },
    ]);
  held.resolve({});
  for (const [nodeName, standing] of [
    ["review", "Waiting for signal verdict"],
    ["gated", "Dead letter: gated"],
  ] as const) {
    const start = { initialState: {}, initialNodes: [{ nodeName }] };
    await served.runtime.startWorkflow(waits, start, { workflowId: nodeName });
    await expect.poll(async () => (await runOf(served, nodeName)).standing).toBe(standing);
  }
});

test("a flow node shows the name of its condition", async () => {
  const named = defineGraph({
    name: "named",
    version: 1,
    start: "review",
    nodes: {
      review: {
        flow: async (ctx) => ({ data: await ctx.condition(() => false, { name: "quorum" }) }),
      },
    },
  });
  await using served = await openServed([named]);
  await served.runtime.startWorkflow(named, { initialState: {} }, { workflowId: "a" });
  await expect
    .poll(() => runOf(served, "a"))
    .toMatchObject({
      standing: "Waiting for quorum",
      graph: { waits: [{ nodeName: "review", waitsFor: "condition", names: ["quorum"] }] },
    });
});

test("a run of registered nodes shows its waits and dead letters", async () => {
  await using served = await openServed([]);
  const { graph } = served.runtime;
  const run = () => Promise.reject(new Error("OCR is down"));
  graph.registerNode({ name: "ocr", retry: { maximumAttempts: 1 }, run });
  graph.registerNode({ name: "gated", canStart: () => false, run });
  const initialNodes = [{ nodeName: "ocr" }, { nodeName: "gated" }];
  const start = { initialState: {}, initialNodes, onNodeFailure: "deadLetter" } as const;
  await graph.startWorkflow({ ...start, workflowId: "a" });
  await expect.poll(() => deadOf(served, "a")).toBe(1);
  await served.post("/runs/a/discard", {});
  await expect
    .poll(() => runOf(served, "a"))
    .toMatchObject({
      needsLook: "deadLetter",
      graph: {
        waits: [{ nodeName: "gated", waitsFor: "canStart" }],
        deadLetters: [{ id: "gated#0", lastError: expect.stringContaining("canStart") }],
      },
    });
  const [first] = (await served.get<HistoryAnswer>("/runs/a/history")).body.events;
  expect(first?.given).toEqual({ value: start });
});

test("the client reads the state after any node, while the run is paused and after its end", async () => {
  const errors = new Map([[3, "OCR is down"]]);
  const scan = scanner(errors);
  await using served = await openServed([scan]);
  await using client = connect({ urls: served.server.url });
  await client.startWorkflow(scan, input(1, 2, 3), { workflowId: "a" });
  await expect.poll(() => deadOf(served, "a")).toBe(1);
  const run = client.graph.getRun<{ read: number[] }>("a");
  const check = async () => {
    expect(await run.getState({ after: "split#0" })).toMatchObject({
      state: { read: [] },
      changed: [],
    });
    expect(await run.getState({ after: "ocr#0" })).toMatchObject({
      state: { read: [1] },
      changed: [["read"]],
    });
    expect((await run.getState({ after: "ocr#1" })).state.read).toEqual([1, 2]);
  };
  await run.pause();
  errors.clear();
  await run.retryNode("ocr#2");
  await check();
  await expect(run.getState({ after: "ocr#2" })).rejects.toThrow("a successful execution");
  await run.resume();
  await run.waitForCompletion();
  await check();
  expect((await run.getState()).state.read).toEqual([1, 2, 3]);
  const atEvent = await served.post("/runs/a/queries/raftwork:state", { input: 2 });
  expect(atEvent.body).toMatchObject({ value: { state: { read: [1] }, changed: [["read"]] } });
});

test("the input shows as it was given, and both of its forms start a run", async () => {
  const scan = scanner(new Map());
  await using served = await openServed([scan]);
  const initialNodes = [{ nodeName: "ocr", config: 2, delay: 5 }] as const;
  for (const given of [
    input(1),
    { ...input(), initialNodes, metadata: { a: "b" }, onNodeFailure: "fail" as const },
  ]) {
    const run = await served.runtime.startWorkflow(scan, given);
    const [first] = (await served.get<HistoryAnswer>(`/runs/${run.workflowId}/history`)).body
      .events;
    expect(first).toMatchObject({ value: { format: 1 } });
    expect(first?.given).toEqual({ value: given });
    for (const sent of [first?.value, first?.given?.value])
      expect(await served.runtime.runWorkflow("scan", sent)).toEqual(await run.waitForCompletion());
  }
});

test("a role that may not see values sees no state, config or error of a graph", async () => {
  const scan = scanner(new Map([[4242424242, "a secret"]]));
  await using served = await openServed([scan], {
    auth: { anonymous: "operate" },
    values: "hidden",
  });
  const run = await served.runtime.startWorkflow(scan, input(4242424242), { workflowId: "a" });
  await expect.poll(async () => (await run.describe()).needsLook).toBe("deadLetter");
  const answers = await Promise.all([
    ...["/runs/a", "/runs", "/runs/a/history", "/causes"].map((path) => served.get(path)),
    ...["state", "deadLetters"].map((name) => served.post(`/runs/a/queries/raftwork:${name}`, {})),
  ]);
  expect(answers[0]?.body).toMatchObject({ graph: { deadLetters: [{ id: "ocr#0" }] } });
  for (const { status, text } of answers)
    expect([status, /secret|4242424242/.test(text)]).toEqual([200, false]);
});

test("an input that a schema transforms shows as it was given, and is transformed once", async () => {
  const initialState = z.object({ amount: z.number().transform((euros) => euros * 100) });
  const nodes = { pay: () => {} };
  const till = defineGraph({ name: "till", version: 1, start: "pay", initialState, nodes });
  await using served = await openServed([till]);
  const given = { initialState: { amount: 5 } };
  await served.runtime.runWorkflow(till, given, { workflowId: "a" });
  const [first] = (await served.get<HistoryAnswer>("/runs/a/history")).body.events;
  expect(first?.given).toEqual({ value: given });
  expect(await served.runtime.runWorkflow(till, first?.value as never)).toEqual({ amount: 500 });
  const wrong = served.runtime.runWorkflow(till, { ...given, onNodeFailure: "skip" as never });
  await expect(wrong).rejects.toThrow('one of "fail", "deadLetter", ');
});

test("a rerun of a graph that has continued as new starts from the input of its first run", async () => {
  const seen: number[] = [];
  const count = defineGraph<{ at: number }, { add: void }>({
    name: "count",
    version: 1,
    start: "add",
    nodes: {
      add: (ctx, { at }) => {
        seen.push(at);
        return { update: { at: at + 1 }, nextNodes: at < 119 ? [ctx.next("add")] : [] };
      },
    },
  });
  await using served = await openServed([count], { historyEventsMax: 100 });
  await served.runtime.runWorkflow(count, { initialState: { at: 0 } }, { workflowId: "a" });
  const first = seen.splice(0);
  expect((await served.post("/runs/a/rerun", {})).status).toBe(201);
  await served.runtime.getRun("a").waitForCompletion();
  expect(seen).toEqual(first);
  await served.runtime.getRun("a", { runNumber: 4 }).delete();
  expect((await served.post("/runs/a/rerun", {})).status).toBe(409);
});

test("a run has not failed again because it has a dead letter of another cause", async () => {
  const errors = new Map([
    [1, "OCR is down"],
    [2, "the page is torn"],
  ]);
  const scan = scanner(errors);
  await using served = await openServed([scan]);
  await served.runtime.startWorkflow(scan, input(1, 2), { workflowId: "a" });
  await expect.poll(() => deadOf(served, "a")).toBe(2);
  const retryCause = async (historyLength: number): Promise<() => Promise<number>> => {
    const cause = (await served.get<CausesAnswer>("/causes")).body.causes[0]?.id;
    const { id } = (await served.post<BulkAnswer>("/bulk", { filter: { cause }, do: "retry" }))
      .body;
    await expect.poll(async () => (await runOf(served, "a")).historyLength).toBe(historyLength);
    return async () => (await served.get<BulkAnswer>(`/bulk/${id}`)).body.failedAgain;
  };
  await expect.poll(await retryCause(6)).toBe(1);
  errors.delete(1);
  const failedAgain = await retryCause(8);
  await expect.poll(() => deadOf(served, "a")).toBe(1);
  expect(await failedAgain()).toBe(0);
});
