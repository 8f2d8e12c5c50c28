// Goal: a run never holds more copies of its state than the heap allows, and its limit harms no
// other run and no attempt. Method: the heap's limit is reported as so small that a first wave has
// 20 nodes, and the nodes sleep on virtual time.
import { types } from "node:util";
import v8 from "node:v8";
import { defineGraph, defineQueue, defineWorkflow, WorkflowRuntime } from "raftwork";
import { TestCluster, TestRuntime } from "raftwork/testing";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { APIS, graphOf } from "./both-apis.ts";

const FIRST_WAVE = 20;
const WAVE_MAX = 4 * FIRST_WAVE;
const NODES = 400;
/** About 25,000 fields and items. */
const ROWS = Array.from({ length: 500 }, (_, id) => ({ id, cells: Array(47).fill(0) }));
const input = { initialState: { rows: ROWS, sum: 0 } };
const options = { logger: recordingLogger([]), stepGrace: 1 };

beforeEach(() => {
  const small = { ...v8.getHeapStatistics(), heap_size_limit: 130_000_000 };
  const spy = vi.spyOn(v8, "getHeapStatistics").mockReturnValue(small);
  return () => spy.mockRestore();
});

/** A service that answers all of its calls when the test says so. */
class Service {
  #answer = Promise.withResolvers<void>();
  calls = 0;

  call(): Promise<void> {
    this.calls += 1;
    return this.#answer.promise;
  }

  /** Answers wave after wave, and returns their sizes. */
  async waves(runtime, count = Infinity): Promise<number[]> {
    const sizes: number[] = [];
    while (sizes.length < count) {
      await runtime.sleep("1s");
      if (this.calls === 0) break;
      sizes.push(this.calls);
      const answer = this.#answer;
      [this.#answer, this.calls] = [Promise.withResolvers<void>(), 0];
      answer.resolve();
    }
    return sizes;
  }
}

/** Each node calls the service, and then reads. */
function fanOut(service: Service, read, node = {}, graph = {}) {
  const execute = async (_ctx, state, id) => {
    await service.call();
    read(state, id);
    return { update: { sum: 1 } };
  };
  return defineGraph({
    name: "rows",
    version: 1,
    start: "split",
    reducers: { sum: (all, more) => all + more },
    nodes: {
      split: (ctx) => ({
        nextNodes: Array.from({ length: NODES }, (_, id) => ctx.next("row", id)),
      }),
      row: { retry: { maximumAttempts: 1 }, execute, ...node },
    },
    ...graph,
  });
}

const readsOne = ({ rows }, id) => rows[id];
const readsAll = ({ rows }, id) => rows.filter((row) => row.id === id);

async function wavesOf(read, node = {}, graph = {}, more = {}) {
  const service = new Service();
  const workflow = fanOut(service, read, node, graph);
  await using runtime = await TestRuntime.open({ workflows: [workflow], ...options, ...more });
  const run = await runtime.startWorkflow(workflow, input);
  const waves = await service.waves(runtime);
  expect((await run.waitForCompletion()).sum).toBe(NODES);
  return waves;
}

test("nodes that read everything after an await run in waves, and the wait is not part of their timeout", async () => {
  const waves = await wavesOf(readsAll, { timeout: "3s" });
  expect(waves).toEqual(Array(NODES / FIRST_WAVE).fill(FIRST_WAVE));
});

test("the waves grow when nodes read little", async () => {
  const waves = await wavesOf(readsOne);
  expect([waves[0], Math.max(...waves)]).toEqual([FIRST_WAVE, WAVE_MAX + 1]);
});

test("if only the later nodes read everything, their copies still fit, and the waves shrink", async () => {
  const waves = await wavesOf((state, id) => (id < 100 ? null : readsAll(state, id)));
  expect(Math.max(...waves)).toBeLessThanOrEqual(WAVE_MAX + 1);
  expect(waves.at(-2)).toBeLessThan(2 * FIRST_WAVE);
});

test.each([
  { name: "the node", node: { concurrency: 200 } },
  { name: "the graph", graph: { concurrency: 200 } },
  { name: "a queue", node: { queue: defineQueue({ name: "rows", concurrency: 200 }) } },
  {
    name: "a key",
    node: { queue: defineQueue({ name: "rows", perKey: { concurrency: 200 } }), queueKey: "acme" },
  },
  { name: "the runtime", more: { graphNodeConcurrency: 200 } },
])("a concurrency of $name replaces the limit", async ({ node, graph, more }) => {
  expect(await wavesOf(readsOne, node, graph, more)).toEqual([200, 200]);
});

test.each([{ totalTimeout: "3s" }, { retry: { maximumDuration: "3s" } }])(
  "nodes with a deadline do not spend it waiting: %j",
  async (node) => {
    expect(await wavesOf(readsOne, node)).toEqual([NODES]);
  },
);

test.each([
  { name: "its graph", graph: { runTimeout: "3s" }, start: {} },
  { name: "its start", graph: {}, start: { runTimeout: "3s" } },
  {
    name: "its start, in a queue",
    graph: { queue: defineQueue({ name: "runs", concurrency: 1 }) },
    start: { runTimeout: "3s" },
  },
])("a run does not spend the runTimeout of $name waiting", async ({ graph, start }) => {
  const service = new Service();
  const workflow = fanOut(service, readsOne, {}, graph);
  await using runtime = await TestRuntime.open({ workflows: [workflow], ...options });
  const run = await runtime.startWorkflow(workflow, input, start);
  expect(await service.waves(runtime)).toEqual([NODES]);
  expect((await run.waitForCompletion()).sum).toBe(NODES);
});

test.each([{ concurrency: 200 }, { totalTimeout: "1h" }])(
  "with %j, nodes wait only if what they have read fills half of the heap",
  async (node) => {
    const service = new Service();
    const execute = (_ctx, state, id) => readsAll(state, id) && service.call();
    const workflow = fanOut(service, null, { execute, ...node });
    await using runtime = await TestRuntime.open({ workflows: [workflow], ...options });
    await runtime.startWorkflow(workflow, input);
    // Eight ordinary copies and a lazy one are made before the run knows what its nodes read.
    expect(await service.waves(runtime, 2)).toEqual([9 + WAVE_MAX + 1, WAVE_MAX + 1]);
  },
);

test("after an outage, the whole copies of the retries fit although the node has a concurrency", async () => {
  const service = new Service();
  const execute = ({ attempt }) => (attempt === 1 ? Promise.reject(new Error()) : service.call());
  const retry = { initialInterval: "100ms" };
  const workflow = fanOut(service, null, { execute, retry, concurrency: 200 });
  await using runtime = await TestRuntime.open({ workflows: [workflow], ...options });
  await runtime.startWorkflow(workflow, input);
  expect(await service.waves(runtime, 1)).toEqual([WAVE_MAX + 1]);
});

// A test runtime ends a step only once the graph is idle, so this takes a real one.
test("no waiting node starts after a cancellation, although the graph has earlier results to consume", async () => {
  let started = 0;
  const [reduced, cancelled] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const execute = (_ctx, _state, id) => {
    started += 1;
    return id < FIRST_WAVE ? { update: { sum: 1 } } : cancelled.promise;
  };
  const slowSum = (all, more) => {
    reduced.resolve();
    for (let copies = 0; copies < 20; copies += 1) JSON.stringify(ROWS.map((row) => [row, row]));
    return all + more;
  };
  const workflow = fanOut(new Service(), null, { execute }, { reducers: { sum: slowSum } });
  await using runtime = await WorkflowRuntime.open({
    dataDir: temporaryDirectory(),
    workflows: [workflow],
    logLevel: "silent",
  });
  const run = await runtime.startWorkflow(workflow, input);
  await reduced.promise;
  await run.cancel();
  const before = started;
  cancelled.resolve();
  await expect(run.waitForCompletion()).rejects.toThrow("cancelled");
  // A wave may have got its capacity just before.
  expect(started - before).toBeLessThanOrEqual(WAVE_MAX + 1);
});

test("a queue with only a rate does not replace it", async () => {
  const queue = defineQueue({ name: "rows", rate: { limit: 1000, per: "1s" } });
  expect((await wavesOf(readsOne, { queue }))[0]).toBe(FIRST_WAVE);
});

test("retries are limited by the size that the state has reached meanwhile", async () => {
  const service = new Service();
  const execute = async ({ attempt }, _state, id) => {
    if (id === 0) return { update: { rows: ROWS } };
    if (attempt === 1) throw new Error("busy");
    return service.call();
  };
  const retry = { initialInterval: "100ms" };
  const workflow = fanOut(service, null, { execute, retry });
  await using runtime = await TestRuntime.open({ workflows: [workflow], ...options });
  await runtime.startWorkflow(workflow, { initialState: {} });
  expect(await service.waves(runtime, 2)).toEqual([FIRST_WAVE, FIRST_WAVE]);
});

describe.each(APIS)("with %s", (api) => {
  test("the status says why nodes wait, and a single node passes them", async () => {
    await using runtime = await TestRuntime.open(options);
    const start = graphOf(api, runtime, {
      hangs: { run: () => new Promise(() => {}) },
      single: { run: () => ({}) },
    });
    const run = await start({ rows: ROWS }, ...Array(50).fill("hangs"), "single");
    await runtime.sleep("1s");
    expect(await run.getStatus()).toMatchObject({
      waits: [{ nodeName: "hangs", waitsFor: "stateCopies", count: 50 - FIRST_WAVE }],
      executed: [{ nodeName: "single" }],
    });
  });
});

test.each(["cancel", "terminate"])(
  "nodes that hang hold up no other run, and those behind them do not start after a %s",
  async (call) => {
    const started = { hangs: 0, ends: 0 };
    const execute = (_ctx, { kind }) => {
      started[kind] += 1;
      return kind === "hangs" ? new Promise(() => {}) : {};
    };
    const workflow = fanOut(new Service(), null, { execute });
    await using runtime = await TestRuntime.open({ workflows: [workflow], ...options });
    const inputOf = (kind) => ({ initialState: { rows: ROWS, kind } });
    const hanging = await runtime.startWorkflow(workflow, inputOf("hangs"));
    await runtime.runWorkflow(workflow, inputOf("ends"));
    await hanging[call]();
    await runtime.sleep("1h");
    expect(started).toEqual({ hangs: FIRST_WAVE, ends: NODES });
  },
);

test("a fan-out takes turns with other runs for the capacity of a node", async () => {
  const service = new Service();
  const workflow = fanOut(service, readsOne);
  const other = defineWorkflow({ name: "other", version: 1 }, async (ctx) =>
    ctx.step("one", () => 1),
  );
  const workflows = [workflow, other];
  await using runtime = await TestRuntime.open({ workflows, ...options, stepConcurrency: 4 });
  await runtime.startWorkflow(workflow, input);
  await runtime.sleep("1s");
  const run = await runtime.startWorkflow(other);
  await service.waves(runtime, 2);
  expect((await run.describe()).status).toBe("completed");
});

test("after a failover the limit holds, each node counts once, and lost attempts still get lazy copies", async () => {
  const service = new Service();
  let ordinary = 0;
  const read = (state) => (ordinary += Number(!types.isProxy(state)));
  const workflow = fanOut(service, read);
  await using cluster = await TestCluster.open({ workflows: [workflow], ...options });
  const run = await cluster.startWorkflow(workflow, input);
  const waves = await service.waves(cluster, 2);
  await cluster.sleep("100ms");
  await cluster.kill("leader");
  // The calls of the killed node do not count.
  await cluster.sleep("10s");
  await service.waves(cluster, 1);
  waves.push(...(await service.waves(cluster)));
  expect((await run.waitForCompletion()).sum).toBe(NODES);
  expect(Math.max(...waves)).toBeLessThanOrEqual(WAVE_MAX + 1);
  expect(ordinary).toBe(3 * 8);
});
