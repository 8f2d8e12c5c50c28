// Goal: the result of a node reaches the state whole or not at all, and no parallel result is lost
// silently. Method: small graphs in the test runtime.
import { defineGraph, lastWins } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { APIS, graphOf } from "./both-apis.ts";

test("a reducer that throws leaves nothing of the node's update, however often the node is retried", async () => {
  const till = defineGraph<{ cents: number; receipts?: string[] }, { charge: void }>({
    name: "till",
    version: 1,
    start: "charge",
    onNodeFailure: "deadLetter",
    reducers: {
      cents: (all, more) => all + more,
      receipts: () => {
        throw new Error("out of paper");
      },
    },
    nodes: { charge: () => ({ update: { cents: 500, receipts: ["r-1"] } }) },
  });
  await using runtime = await TestRuntime.open({ workflows: [till], replay: "always" });
  const { workflowId } = await runtime.startWorkflow(till, { initialState: { cents: 0 } });
  const run = runtime.graph.getRun(workflowId);
  await runtime.sleep("1s");
  await run.retryNode("charge#0");
  await runtime.sleep("1s");
  const { state, deadLetters } = await run.getStatus();
  expect(state).toEqual({ cents: 0 });
  expect(deadLetters).toMatchObject([{ error: "out of paper" }]);
});

interface Words {
  readonly words: readonly string[];
}

const words = defineGraph<Words, { add: string }>({
  name: "words",
  version: 1,
  reducers: { words: (all, more) => [...all, ...more] },
  nodes: { add: (_ctx, state, word) => ({ globalState: { words: [...state.words, word] } }) },
});

test.each([
  ["fails with the remedy if another node has changed the key meanwhile", 0],
  ["replaces the value otherwise", 1000],
])("globalState for a key with a reducer %s", async (_name, delay) => {
  await using runtime = await TestRuntime.open({ workflows: [words] });
  const result = runtime.runWorkflow(words, {
    initialState: { words: [] },
    initialNodes: [
      { nodeName: "add", config: "a" },
      { nodeName: "add", config: "b", delay },
    ],
  });
  if (delay > 0) expect(await result).toEqual({ words: ["a", "b"] });
  else await expect(result).rejects.toThrow(/"add".*update instead of globalState.*"words"/);
});

test.each(APIS)(
  "with %s, parallel nodes each add their key to an object that is new",
  async (api) => {
    type State = { results?: { pages?: object } };
    await using runtime = await TestRuntime.open({ replay: "always" });
    const start = graphOf<State>(api, runtime, {
      read: {
        run: ({ results }: State, page: string) => ({
          globalState: { results: { pages: { ...results?.pages, [page]: true } } },
        }),
      },
    });
    const run = await start({}, ...["a", "b", "c"].map((config) => ({ nodeName: "read", config })));
    const pages = { a: true, b: true, c: true };
    expect(await run.waitForCompletion()).toEqual({ results: { pages } });
  },
);

test("globalState adds its own key to an object that a parallel node has changed through its reducer", async () => {
  const seen = defineGraph<{ ids: Record<string, true> }, { reduces: void; adds: void }>({
    name: "seen",
    version: 1,
    reducers: { ids: (all, more) => ({ ...all, ...more }) },
    nodes: {
      reduces: () => ({ update: { ids: { a: true } } }),
      adds: (_ctx, { ids }) => ({ globalState: { ids: { ...ids, b: true } } }),
    },
  });
  await using runtime = await TestRuntime.open({ workflows: [seen] });
  const result = await runtime.runWorkflow(seen, {
    initialState: { ids: {} },
    initialNodes: [{ nodeName: "reduces" }, { nodeName: "adds" }],
  });
  expect(result).toEqual({ ids: { a: true, b: true } });
});

interface Doc {
  file: string;
  count: number;
  token?: string | undefined;
  stats: Record<string, number> | null;
}
type Write = (doc: Doc) => object;

/** Assigns to the node's own copy of the state and returns it, as the nodes of Graft do. */
const assigns =
  (change: (doc: Doc) => unknown): Write =>
  (doc) => {
    change(doc);
    return { globalState: doc };
  };
const setsStat = (key: string): Write =>
  assigns((doc) => Object.assign(doc.stats ?? {}, { [key]: 1 }));
const increments = assigns((doc) => (doc.count += 1));
const removesToken: Write = () => ({ update: { token: undefined } });
const DOC: Doc = { file: "a.pdf", count: 0, token: "t", stats: { a: 0, b: 0 } };

/** Runs two nodes from the same state. The first is committed first. */
async function race(api: (typeof APIS)[number], first: Write, second: Write): Promise<unknown> {
  await using runtime = await TestRuntime.open({ replay: "always" });
  const start = graphOf<Doc>(api, runtime, { first: { run: first }, second: { run: second } });
  return await (await start(DOC, "first", "second")).waitForCompletion();
}

describe.each(APIS)("with %s", (api) => {
  test.each<[string, Write, Write, Partial<Doc>]>([
    ["assign to different keys", increments, setsStat("a"), { count: 1, stats: { a: 1, b: 0 } }],
    ["assign to different nested keys", setsStat("a"), setsStat("b"), { stats: { a: 1, b: 1 } }],
    ["both remove a key", removesToken, removesToken, { token: undefined }],
    [
      "both return a key as it was",
      ({ file }) => ({ update: { file, count: 1 } }),
      ({ file }) => ({ update: { file, token: "u" } }),
      { count: 1, token: "u" },
    ],
    [
      "replace an object, and change a part of it that stayed",
      ({ stats }) => ({ update: { stats: { ...stats, a: 1 } } }),
      setsStat("b"),
      { stats: { a: 1, b: 1 } },
    ],
  ])("nothing fails if parallel nodes %s", async (_name, first, second, changes) => {
    expect(await race(api, first, second)).toEqual({ ...DOC, ...changes });
  });

  test.each<[string, Write, Write, string]>([
    ["increments a counter to the same value", increments, increments, "count"],
    ["assigns to the same nested key", setsStat("a"), setsStat("a"), "stats.a"],
    [
      "replaces the object around a change",
      setsStat("a"),
      () => ({ update: { stats: {} } }),
      "stats",
    ],
    [
      "writes into an object that was replaced",
      () => ({ update: { stats: null } }),
      setsStat("c"),
      "stats.c",
    ],
    ["restores a removed key", removesToken, () => ({ update: { token: "u" } }), "token"],
    ["removes a changed key", () => ({ update: { token: "u" } }), removesToken, "token"],
    ["returns its whole old state as update", increments, (doc) => ({ update: doc }), "count"],
  ])("the later node fails if it %s", async (_name, first, second, path) => {
    const add = api === "defineGraph" ? "Add" : "Pass the nodes to defineGraph with";
    await expect(race(api, first, second)).rejects.toThrow(
      `"second" would overwrite ${path}, which a parallel node has changed. ${add} reducers: { ${path.split(".")[0]}: `,
    );
  });
});

test("lastWins lets globalState overwrite a key, and the keys inside it", async () => {
  const write = (_ctx: object, doc: Doc, count: number) => ({
    globalState: { ...doc, count, stats: { ...doc.stats, a: count } },
  });
  const graph = defineGraph<Doc, { write: number }>({
    name: "overwrites",
    version: 1,
    reducers: { count: lastWins, stats: lastWins },
    nodes: { write },
  });
  await using runtime = await TestRuntime.open({ workflows: [graph], replay: "always" });
  const initialNodes = [1, 2].map((config) => ({ nodeName: "write", config }) as const);
  const result = await runtime.runWorkflow(graph, { initialState: DOC, initialNodes });
  expect(result).toEqual({ ...DOC, count: 2, stats: { a: 2, b: 0 } });
});
