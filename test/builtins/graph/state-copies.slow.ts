// Goal: a fan-out over a large state costs what its nodes read, each still has its own copy, and an
// ordinary graph meets no proxy. Method: a registered type in each row counts the copies.
// copy-limit.slow.ts has the limit of a run.
import { inspect, types } from "node:util";
import { defineGraph, lastWins, registerType } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";

let decodings = 0;
class Price {
  cents(): number {
    return 2;
  }
}
registerType({
  name: "Price",
  is: (value) => value instanceof Price,
  encode: () => 2,
  decode: () => {
    decodings += 1;
    return new Price();
  },
});

/** Refuses a proxy in words of its own, as a native addon does. */
function native<T>(value: T): T {
  if (types.isProxy(value)) throw new TypeError("Expected an array");
  return value;
}

const ROWS = 200;
const rowsWith = (more = {}) =>
  Array.from({ length: ROWS }, (_, id) => ({ id, at: new Date(id), ...more }));
/** Makes a state so large that all copies after the eighth are lazy. */
const BALLAST = { ballast: Array.from({ length: 25_000 }, () => 0) };

function fanOut(node, count = ROWS, options = {}) {
  return defineGraph({
    name: "rows",
    version: 1,
    start: "split",
    reducers: { sum: (all, more) => all + more, last: lastWins },
    ...options,
    nodes: {
      split: (ctx) => ({
        nextNodes: Array.from({ length: count }, (_, id) => ctx.next("row", id)),
      }),
      row: { retry: { maximumAttempts: 1 }, ...node },
    },
  });
}

async function run(graph, state = {}, lines: LogLine[] = []) {
  const logger = recordingLogger(lines);
  await using runtime = await TestRuntime.open({ workflows: [graph], logger });
  return await runtime.runWorkflow(graph, { initialState: { rows: rowsWith(), sum: 0, ...state } });
}

const warningsIn = (lines: LogLine[]) => lines.filter(({ level }) => level === "warn");

test("a hundred nodes over two hundred rows meet no proxy and no warning", async () => {
  const lines: LogLine[] = [];
  const execute = (_ctx, state) => ({ update: { sum: native(native(state).rows).length } });
  expect((await run(fanOut({ execute }, 100), {}, lines)).sum).toBe(100 * ROWS);
  expect(warningsIn(lines)).toEqual([]);
});

test("one warning names the node that first gets a lazy copy, and the cheaper way", async () => {
  const lines: LogLine[] = [];
  const execute = (_ctx, state) => ({ update: { sum: Number(types.isProxy(state)) } });
  expect((await run(fanOut({ execute }, 20), BALLAST, lines)).sum).toBe(12);
  expect(warningsIn(lines)).toMatchObject([
    { message: expect.stringContaining("its row as config"), fields: { graphNode: "row" } },
  ]);
});

test("nodes that read one row each run all at once, and copy no other rows", async () => {
  const waiting: (() => void)[] = [];
  const execute = async (_ctx, state, id) => {
    const sum = state.rows[id].price.cents();
    await new Promise<void>((resolve) => {
      if (waiting.push(resolve) === ROWS) for (const resume of waiting) resume();
    });
    return { globalState: { ...state, last: id }, update: { sum } };
  };
  decodings = 0;
  const { sum } = await run(fanOut({ execute }), {
    ...BALLAST,
    rows: rowsWith({ price: new Price() }),
  });
  expect(sum).toBe(2 * ROWS);
  expect(decodings).toBeLessThan(20 * ROWS);
});

test("a node may change, log and clone its copy, which no other node or attempt sees", async () => {
  const execute = (ctx, state, id) => {
    const model = { rows: rowsWith(), sum: 0, ...BALLAST };
    for (const { rows } of [model, state]) {
      rows[id].at.setTime(-1);
      rows[id + 1] = { id: -1 };
      if (id % 2 === 0) rows.sort((a, b) => b.id - a.id).pop();
    }
    expect(inspect(state)).toBe(inspect(model));
    expect(structuredClone(state)).toEqual(model);
    if (ctx.attempt === 1) throw new Error("busy");
  };
  const { rows } = await run(fanOut({ execute, retry: { maximumAttempts: 2 } }, 12), BALLAST);
  expect(rows).toEqual(rowsWith());
});

test.each([
  ["a date in a list", (state, id) => state.rows[id].at.setTime(-1)],
  ["an item", (state, id) => Reflect.set(state.rows, id, null)],
  ["the length of a list", (state) => state.rows.pop()],
  ["a field", (state, id) => Object.assign(state.byId[id], { isDone: true })],
  ["the keys of an object", (state, id) => delete state.byId[id]],
  ["a map", (state, id) => state.map.set(id, "done")],
  ["the place of a list", (state, id) => Object.assign(state, { [`copy${id}`]: state.rows })],
])("globalState stores a change of %s", async (_name, change) => {
  const make = () => ({
    rows: rowsWith(),
    sum: 0,
    ...BALLAST,
    byId: Object.fromEntries(rowsWith().entries()),
    map: new Map(rowsWith().entries()),
  });
  const model = make();
  const execute = (_ctx, state, id) => {
    change(model, id);
    change(state, id);
    return { globalState: state };
  };
  expect(await run(fanOut({ execute, concurrency: 1 }, 12), make())).toEqual(model);
});

test("a list or object without nested objects is never lazy, and is still a copy", async () => {
  const ids = Array.from({ length: 2000 }, (_, id) => id);
  const execute = (_ctx, state) => {
    const sum = native(state.ids).pop() + native(state.names)[7];
    state.names[7] = 0;
    return { update: { sum } };
  };
  const state = { ...BALLAST, ids, names: Object.fromEntries(ids.entries()) };
  expect((await run(fanOut({ execute }, 20), state)).sum).toBe(20 * 2006);
});

test("the copy of a flat object is a plain object with the same keys in the same order", async () => {
  const keys = [
    "7",
    "b",
    "__proto__",
    "constructor",
    ...Array.from({ length: 600 }, (_, id) => `k${id}`),
  ];
  const entries = keys.map((key) => [key, key]);
  const execute = (_ctx, { table }) => {
    expect(Object.getPrototypeOf(table)).toBe(Object.prototype);
    expect(Object.entries(table)).toEqual(entries);
    return { update: { sum: 1 } };
  };
  const state = { ...BALLAST, table: Object.fromEntries(entries) };
  expect((await run(fanOut({ execute }, 20), state)).sum).toBe(20);
});

/** Only the last execution passes its rows to a native addon. */
const refusesLast = (_ctx, { rows }, id) => ({
  update: { sum: (id === 19 ? native(rows) : rows).length / ROWS },
});

test("after any failure, the next attempt gets an ordinary copy", async () => {
  const node = { execute: refusesLast, retry: { maximumAttempts: 2 } };
  expect((await run(fanOut(node, 20), BALLAST)).sum).toBe(20);
});

test("so does the node that an error edge names", async () => {
  const onFailure = (_error, _state, config) => [{ nodeName: "row", config }];
  const graph = fanOut({ execute: refusesLast, onFailure }, 20, { executionsMax: 22 });
  expect((await run(graph, BALLAST)).sum).toBe(20);
});

test("so does a dead letter that is retried", async () => {
  const graph = fanOut({ execute: refusesLast }, 20, { onNodeFailure: "deadLetter" });
  await using runtime = await TestRuntime.open({ workflows: [graph], logger: recordingLogger([]) });
  const initialState = { rows: rowsWith(), sum: 0, ...BALLAST };
  const started = await runtime.startWorkflow(graph, { initialState });
  await runtime.sleep("1m");
  await runtime.graph.getRun(started.workflowId).retryNode("row#19");
  expect((await started.waitForCompletion({ timeout: "1m" })).sum).toBe(20);
});

test.each([8, 10])(
  "the failure of execution %d does not make the others copy everything",
  async (failing) => {
    const execute = ({ attempt }, state, id) => {
      if (id === failing && attempt === 1) throw new Error("busy");
      return { update: { sum: Number(types.isProxy(state)) } };
    };
    const node = { execute, concurrency: 1, retry: { maximumAttempts: 2 } };
    expect((await run(fanOut(node, 30), BALLAST)).sum).toBe(21);
  },
);

test.each(["constructor", "prototype", "__proto__"])(
  "the key %s of a state is data",
  async (key) => {
    const graph = defineGraph({
      name: "keys",
      version: 1,
      start: "add",
      reducers: { [key]: (all = [], more = []) => [...all, ...more] },
      nodes: {
        add: (ctx, state) => {
          const count = Object.hasOwn(state, key) ? state[key].length : 0;
          return {
            update: { [key]: [new Date(count)] },
            nextNodes: count < 11 ? [ctx.next("add")] : [],
          };
        },
      },
    });
    const dates = Array.from({ length: 12 }, (_, time) => new Date(time));
    expect(Object.entries(await run(graph)).at(-1)).toEqual([key, dates]);
  },
);
