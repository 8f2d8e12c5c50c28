// Goal: graph features that the scenarios (test/system/scenarios/builtins/graphs.test.ts) do not
// cover. Method: small graphs in the test runtime, on virtual time; with `replay: "always"` each is
// also replayed after every event.
import { defineGraph, defineWorkflow, lastWins } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";

interface Doc {
  url: string;
  pages: number;
  text: string[];
  published?: boolean;
}
interface Nodes {
  extract: { url: string };
  ocr: { page: number };
  review: void;
  publish: void;
}

const EMPTY: Doc = { url: "", pages: 0, text: [] };

describe.each(["onEviction", "always"] as const)("with replay %s", (replay) => {
  test("a document graph: parallel nodes with keys, delays, a join, and a node that waits for a person", async () => {
    const ran: string[] = [];
    const doc = defineGraph<Doc, Nodes>({
      name: "doc",
      version: 1,
      start: "extract",
      joins: { review: ["extract", "ocr"] },
      reducers: { text: (now, more) => [...now, ...more].sort() },
      nodes: {
        extract: (ctx, state, { url }) => ({
          update: { url, pages: state.pages + 3 },
          nextNodes: [1, 2, 3, 3].map((page) =>
            ctx.next("ocr", { page }, { idempotencyKey: `p${page}`, delay: `${page}s` }),
          ),
        }),
        ocr: {
          execute: (ctx, state, { page }) => {
            ran.push(`${ctx.previousNodeName}>${ctx.nodeName}${page}/${state.pages}`);
            return { update: { text: [`page ${page}`] } };
          },
          retry: { maximumAttempts: 3 },
        },
        review: {
          flow: async (ctx) => ({
            nextNodes: (await ctx.waitForSignal<boolean>("ok")) ? [ctx.next("publish")] : [],
          }),
        },
        publish: (_ctx, state) => ({ globalState: { ...state, published: true } }),
      },
    });
    await using runtime = await TestRuntime.open({ workflows: [doc], replay });
    const first = { nodeName: "extract", config: { url: "a.pdf" } } as const;
    const run = await runtime.startWorkflow(doc, { initialState: EMPTY, initialNodes: [first] });
    await runtime.sleep("10s");
    expect(ran).toEqual(["extract>ocr1/3", "extract>ocr2/3", "extract>ocr3/3"]);
    await run.signal("ok", true);
    expect(await run.waitForCompletion()).toEqual({
      url: "a.pdf",
      pages: 3,
      text: ["page 1", "page 2", "page 3"],
      published: true,
    });
    expect(runtime.executions("ocr")).toBe(3);
  });

  test("a join whose other inputs never arrive starts when nothing else is left to run", async () => {
    const some = defineGraph<{ joined: number }, { a: void; b: void; both: void }>({
      name: "some",
      version: 1,
      start: "a",
      joins: { both: ["a", "b"] },
      nodes: {
        a: () => ({}),
        b: () => ({}),
        both: (_ctx, { joined }) => ({ update: { joined: joined + 1 } }),
      },
    });
    await using runtime = await TestRuntime.open({ workflows: [some], replay });
    expect(await runtime.runWorkflow(some, { initialState: { joined: 0 } })).toEqual({ joined: 1 });
  });

  test("a cancelled graph compensates its completed nodes, newest first", async () => {
    const undone: string[] = [];
    const compensate = (_step: object, { data }: { data: unknown }) => {
      undone.push(String(data));
    };
    const trip = defineGraph<object, { book: string; wait: void }>({
      name: "trip",
      version: 1,
      nodes: {
        book: { execute: (_ctx, _state, what) => ({ data: what }), compensate },
        wait: {
          flow: async (ctx) => {
            await ctx.waitForSignal("never");
            return {};
          },
        },
      },
    });
    await using runtime = await TestRuntime.open({ workflows: [trip], replay });
    const run = await runtime.startWorkflow(trip, {
      initialState: {},
      initialNodes: [
        { nodeName: "book", config: "hotel" },
        { nodeName: "book", config: "flight", delay: "1m" },
        { nodeName: "wait" },
      ],
    });
    await runtime.sleep("2m");
    await run.cancel();
    await expect(run.waitForCompletion()).rejects.toMatchObject({ code: "ERR_WORKFLOW_CANCELLED" });
    expect(undone).toEqual(["flight", "hotel"]);
  });

  test("workflow functions start graphs, and graphs start workflow functions", async () => {
    const double = defineWorkflow({ name: "double", version: 1 }, async (ctx, n: number) =>
      ctx.step("double", () => 2 * n),
    );
    const graph = defineGraph<{ n: number }, { call: void }>({
      name: "calls",
      version: 1,
      start: "call",
      nodes: {
        call: async ({ idempotencyKey: workflowId }, { n }) => ({
          update: { n: await runtime.runWorkflow(double, n, { workflowId }) },
        }),
      },
    });
    const outer = defineWorkflow({ name: "outer", version: 1 }, async (ctx) =>
      ctx.step("graph", ({ idempotencyKey: workflowId }) =>
        runtime.runWorkflow(graph, { initialState: { n: 21 } }, { workflowId }),
      ),
    );
    await using runtime = await TestRuntime.open({ workflows: [double, graph, outer], replay });
    expect(await runtime.runWorkflow(outer)).toEqual({ n: 42 });
  });
});

test("a graph's status lists completed, running, waiting and failed nodes, and can be drawn", async () => {
  const graph = defineGraph<{ n: number }, { split: void; part: number; late: void; ask: void }>({
    name: "told",
    version: 1,
    start: "split",
    onNodeFailure: "deadLetter",
    joins: { late: { onlyAfter: "part" } },
    reducers: { n: lastWins },
    nodes: {
      split: (ctx) => ({
        update: { n: 1 },
        nextNodes: [
          ctx.next("part", 1),
          ctx.next("part", 2),
          ctx.next("part", 3, { delay: "1h" }),
          ctx.next("ask"),
        ],
      }),
      part: {
        retry: { maximumAttempts: 1 },
        execute: (_ctx, _state, at) => {
          if (at === 2) throw new Error("a torn page");
          return { update: { n: at } };
        },
      },
      late: () => ({}),
      ask: {
        flow: async (ctx) => {
          await ctx.waitForSignal("answer");
          return { update: { n: 7 } };
        },
      },
    },
  });
  await using runtime = await TestRuntime.open({ workflows: [graph] });
  await runtime.startWorkflow(graph, { initialState: { n: 0 } }, { workflowId: "told" });
  await runtime.sleep("1m");
  const run = runtime.graph.getRun<{ n: number }>("told");
  const status = await run.getStatus();
  expect(status).toMatchObject({ workflowId: "told", status: "running", state: { n: 1 } });
  expect(status.executed.map(({ id }) => id)).toEqual(["split#0", "part#0"]);
  expect(status.executing).toEqual(["ask"]);
  expect(status.waiting).toMatchObject([{ id: "part#2", config: 3, error: null }]);
  expect(status.deadLetters).toMatchObject([{ id: "part#1", config: 2 }]);
  expect(status.deadLetters[0]?.error).toContain("a torn page");
  expect(status.counts).toEqual({ executing: 1, waiting: 1, failed: 1 });

  await run.retryNode("part#2");
  await run.discardNode("part#1");
  await runtime.getRun("told").signal("answer");
  expect(await run.waitForCompletion()).toEqual({ n: 7 });
  const after = await run.getStatus();
  expect(after).toMatchObject({ status: "completed", state: { n: 7 }, executing: [], waiting: [] });
  expect(after.executed.map(({ nodeName }) => nodeName).sort()).toEqual([
    "ask",
    "late",
    "part",
    "part",
    "split",
  ]);
  expect(await run.describe({ format: "mermaid" })).toBe(`flowchart TD
  n0(( ))
  n1["split"]
  n2["part"]
  n3["ask"]
  n4["late"]
  n0 --> n1
  n1 -->|3| n2
  n1 --> n3
  n2 --> n4
`);
});

const FINE = { name: "g", version: 1, nodes: { a: () => ({}) } };

test.each<[string, object]>([
  ["defineGraph.nodes", { nodes: {} }],
  ["defineGraph.nodes.a", { nodes: { a: 7 } }],
  ["defineGraph.nodes.a", { nodes: { a: { execute: () => ({}), flow: async () => ({}) } } }],
  ["defineGraph.nodes.a.canStart", { nodes: { a: { execute: () => ({}), canStart: true } } }],
  ["defineGraph.nodes.a.concurrency", { nodes: { a: { execute: () => ({}), concurrency: 0 } } }],
  [
    "defineGraph.nodes.a.retry.maximumAttempts",
    { nodes: { a: { execute: () => ({}), retry: { maximumAttempts: -1 } } } },
  ],
  ["defineGraph.nodes.a.timeout", { nodes: { a: { flow: async () => ({}), timeout: "1s" } } }],
  ["defineGraph.start", { start: "b" }],
  ["defineGraph.joins: a key", { joins: { b: ["a"] } }],
  ["defineGraph.joins.a", { joins: { a: [] } }],
  ["defineGraph.joins.a", { joins: { a: ["b"] } }],
  ["defineGraph.joins.a.onlyAfter", { joins: { a: { onlyAfter: "b" } } }],
  ["defineGraph.reducers.n", { reducers: { n: 1 } }],
  ["defineGraph.concurrency", { concurrency: 1.5 }],
  ["defineGraph.onNodeFailure", { onNodeFailure: "ignore" }],
  ["defineGraph.executionsMax", { executionsMax: 0 }],
])("an invalid %s is refused when the graph is defined: %j", (field, wrong) => {
  const message = expect.stringContaining(field) as string;
  expect(() => defineGraph({ ...FINE, ...wrong })).toThrow(
    expect.objectContaining({ code: "ERR_INVALID_ARGUMENT", message }),
  );
});

test.each<[string, object]>([
  ["initialState", { initialState: undefined }],
  ["initialNodes", {}],
  ["initialNodes", { initialNodes: [] }],
  ["initialNodes[0].nodeName", { initialNodes: [{}] }],
  ["initialNodes[0].priority", { initialNodes: [{ nodeName: "a", priority: "high" }] }],
  ["initialNodes[0].delay", { initialNodes: [{ nodeName: "a", delay: "soon" }] }],
  ["initialNodes[0].idempotencyKey", { initialNodes: [{ nodeName: "a", idempotencyKey: 7 }] }],
  ["onNodeFailure", { initialNodes: [{ nodeName: "a" }], onNodeFailure: "ignore" }],
  ["metadata", { initialNodes: [{ nodeName: "a" }], metadata: { a: 7 } }],
  ["state", { state: {} }],
])("an invalid %s is refused when the run is started: %j", async (field, wrong) => {
  const graph = defineGraph<object, { a: void }>(FINE);
  await using runtime = await TestRuntime.open({ workflows: [graph] });
  const message = expect.stringContaining(field) as string;
  await expect(runtime.startWorkflow(graph, { initialState: {}, ...wrong })).rejects.toMatchObject({
    code: "ERR_INVALID_ARGUMENT",
    message,
  });
  expect((await runtime.listRuns()).runs).toEqual([]);
});

test("Graft's quick start: nodes registered one by one", async () => {
  interface State {
    input: string;
    result?: string;
  }
  class Processor {
    readonly name = "processor";
    execute(_ctx: object, state: State, config: { format: string }) {
      return { update: { result: config.format.replace("%s", () => state.input) } };
    }
  }
  await using runtime = await TestRuntime.open({});
  runtime.graph.registerNode(new Processor());
  const run = await runtime.graph.startWorkflow<State>({
    workflowId: "w-1",
    initialState: { input: "Hello" },
    initialNodes: [{ nodeName: "processor", config: { format: "processed: %s" } }],
  });
  expect(await run.waitForCompletion()).toEqual({ input: "Hello", result: "processed: Hello" });
});

test("a registered node waits for canStart, which is evaluated when the state changes", async () => {
  const requested: number[] = [];
  await using runtime = await TestRuntime.open({});
  runtime.graph.registerNode({
    name: "late",
    canStart: ({ n }: { n: number }) => {
      requested.push(n);
      return n >= 3;
    },
    execute: (_ctx, { n }: { n: number }) => ({ data: n }),
  });
  runtime.graph.registerNode({
    name: "count",
    execute: (ctx, { n }: { n: number }) => ({
      update: { n: n + 1 },
      nextNodes: n < 3 ? [ctx.next("count", undefined, { delay: "1h" })] : [],
    }),
  });
  const run = await runtime.graph.startWorkflow<{ n: number }>({
    initialState: { n: 0 },
    initialNodes: [{ nodeName: "late" }, { nodeName: "count" }],
  });
  expect(await run.waitForCompletion()).toEqual({ n: 4 });
  expect([...new Set(requested)]).toEqual([0, 1, 2, 3]);
  const { executed } = await run.getStatus();
  expect(executed.map(({ nodeName }) => nodeName)).toEqual([
    "count",
    "count",
    "count",
    "late",
    "count",
  ]);
});
