/**
 * Goal: new runs wait only while memory is short, and then lose nothing by it. Method: complete
 * nodes on virtual time, with a heap that holds a number of cached runs. The runs of an import wait
 * in a step until the test lets their service answer.
 */
import { describe, expect, test } from "vitest";
import { type AnyWorkflow, defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { TestCluster } from "../../../src/testing/test-cluster.ts";
import type { TestRuntimeOptions } from "../../../src/testing/test-runtime.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { range } from "../../support/suite.ts";

const RUN_BYTES = 1_000_000;
const IDS = Array.from({ length: 60 }, (_, at) => `r${`${at}`.padStart(2, "0")}`);
/** Two thirds of a heap for 30 runs, the run that exceeds them, and the reserve. */
const ALLOWED = 22;

class Nodes extends TestCluster {
  readonly cluster: SimulatedCluster;
  readonly lines: LogLine[];
  readonly service = Promise.withResolvers<void>();
  /** The heap that each cached run takes. */
  runBytes = RUN_BYTES;
  /** The attempts of the import's step, in order. */
  readonly calls: string[] = [];
  readonly convert = defineWorkflow({ name: "convert", version: 1 }, async (ctx) => {
    ctx.logger.info({}, "converting");
    ctx.onUpdate("ping", { handle: () => "pong" });
    const notes: unknown[] = [];
    ctx.onSignal("note", (_, note) => void notes.push(note));
    const call = ({ attempt }: { attempt: number }) => {
      this.calls.push(`${ctx.workflowId} ${attempt}`);
      return this.service.promise;
    };
    await ctx.step("call", call, { retry: { maximumAttempts: 1 } });
    return notes;
  });

  constructor(count: number, { heapRuns = 30, ...options }: Options = {}) {
    const lines: LogLine[] = [];
    const nodeIds = ["a", "b", "c"].slice(0, count);
    const defaults = { maxResidentRuns: 10, stepGrace: 0, logger: recordingLogger(lines) };
    const cluster: SimulatedCluster = new SimulatedCluster(
      nodeIds,
      { ...defaults, ...options },
      {
        nodeOptions: (nodeId, node) => {
          // The count is not known while the node opens.
          const cached = () => (this.#isOpen(nodeId) ? this.#cachedOn(nodeId) : 0);
          const heap = {
            bytesMax: () => heapRuns * RUN_BYTES,
            usedBytes: () => cached() * this.runBytes,
          };
          return { ...node, execution: { ...node.execution, heap } };
        },
      },
    );
    super(cluster);
    this.cluster = cluster;
    this.lines = lines;
  }

  /** The most runs that any node has cached. */
  get cached(): number {
    return Math.max(...this.cluster.nodes.living.map((nodeId) => this.#cachedOn(nodeId)));
  }

  get warnings(): LogLine[] {
    return this.lines.filter(({ level, message }) => level === "warn" && /memory/.test(message));
  }

  async startImport(others: readonly AnyWorkflow[] = [], input?: unknown): Promise<void> {
    await this.cluster.open();
    for (const workflow of [this.convert, ...others]) this.registerWorkflow(workflow);
    const starts = IDS.map((workflowId) => ({ workflowId, input }));
    // Starts that go through a follower together may overtake each other.
    for (const batch of this.nodeIds.length === 1 ? [starts] : starts.map((start) => [start]))
      await this.startWorkflows("convert", batch);
    await this.sleep("5s");
  }

  async finish(ids: readonly string[] = IDS): Promise<void> {
    this.service.resolve();
    await Promise.all(ids.map((id) => this.getRun(id).waitForCompletion()));
  }

  #isOpen(nodeId: string): boolean {
    return this.cluster.nodes.living.includes(nodeId);
  }

  #cachedOn(nodeId: string): number {
    return this.cluster.nodes.core(nodeId).group.cachedRunCount;
  }
}

type Options = TestRuntimeOptions & { heapRuns?: number };

describe.each([1, 3])("on %d nodes, an import that exceeds the heap", (count) => {
  test("waits for however long its service is down, and then runs as if it had not", async () => {
    await using nodes = new Nodes(count);
    await nodes.startImport();
    await nodes.sleep("40s");
    expect(nodes.calls.length).toBeGreaterThan(20);
    expect(nodes.cached).toBeLessThanOrEqual(ALLOWED);
    await nodes.finish();
    const calls = count === 1 ? nodes.calls : nodes.calls.toSorted();
    expect(calls).toEqual(IDS.map((id) => `${id} 1`));
    expect(nodes.lines.filter(({ message }) => message === "converting")).toHaveLength(IDS.length);
    expect(nodes.lines.filter(({ level }) => level === "error")).toEqual([]);
  });

  test("causes one warning, which names the remedies", async () => {
    await using nodes = new Nodes(count);
    await nodes.startImport();
    await nodes.sleep("15s");
    await nodes.finish();
    const message = expect.stringMatching(/`queue`.*`stepConcurrency`/);
    const warning = { message, fields: { workflowName: "convert", maxResidentRuns: 10 } };
    expect(nodes.warnings).toMatchObject([warning]);
  });

  test("says which runs wait, and does not load them for that", async () => {
    await using nodes = new Nodes(count);
    await nodes.startImport();
    const { cached } = nodes;
    const loaded = nodes.cluster.entry.group.cachedRunCount;
    const expected = IDS.map((_, at) => (at < loaded ? "operation" : "memory"));
    const described = await Promise.all(IDS.map((id) => nodes.getRun(id).describe()));
    // A follower loads the runs whose steps it gets, whatever their order.
    const reasons = described.map(({ waitingFor }) => `${waitingFor}`);
    expect(count === 1 ? reasons : reasons.toSorted().toReversed()).toEqual(expected);
    const { runs } = await nodes.listRuns();
    expect(runs.filter(({ waitingFor }) => waitingFor === "memory")).toHaveLength(
      IDS.length - loaded,
    );
    expect(nodes.cached).toBe(cached);
    expect(await nodes.countNeedsLook()).toMatchObject({ all: 0 });
  });

  test("does not hold up other workflows, their children, or an update", async () => {
    await using nodes = new Nodes(count);
    const pay = defineWorkflow({ name: "pay", version: 1 }, async (ctx) =>
      ctx.step("pay", () => 1),
    );
    const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
      Promise.all([ctx.runChild(pay), ctx.runChild(pay)]),
    );
    await nodes.startImport([order, pay]);
    const from = nodes.now();
    const results = await Promise.all([1, 2, 3].map(() => nodes.runWorkflow(order)));
    expect(results.flat()).toEqual(Array(6).fill(1));
    expect(await nodes.getRun("r59").update("ping")).toBe("pong");
    expect(nodes.now() - from).toBeLessThan(1000);
  });

  test("keeps the signals of waiting runs, and runs no step of those that are ended", async () => {
    await using nodes = new Nodes(count);
    await nodes.startImport();
    const signal = { name: "note", payload: 1 };
    const late = await nodes.startWorkflow(nodes.convert, undefined, { signal });
    await late.signal("note", 2);
    await nodes.getRun("r58").cancel();
    await nodes.getRun("r59").terminate();
    await nodes.finish(IDS.slice(0, 58));
    expect(await late.waitForCompletion()).toEqual([1, 2]);
    await expect(nodes.getRun("r58").waitForCompletion()).rejects.toThrow("cancelled");
    expect(nodes.calls.filter((call) => /^r5[89]/.test(call))).toEqual([]);
  });

  test("survives the death of its leader, and fails no run", async () => {
    await using nodes = new Nodes(count);
    await nodes.startImport();
    const leader = await nodes.leader();
    for (const follower of nodes.nodeIds.filter((nodeId) => nodeId !== leader))
      expect(nodes.cluster.nodes.core(follower).group.cachedRunCount).toBeLessThan(nodes.cached);
    await nodes.restart(leader);
    await nodes.sleep("40s");
    expect(nodes.cached).toBeLessThanOrEqual(ALLOWED + 2);
    await nodes.finish();
  });
});

test.each([
  { name: "the heap has room", options: { heapRuns: 100 } },
  { name: "no limit is exceeded", options: { maxResidentRuns: 100 } },
])("no run waits while $name", async ({ options }) => {
  await using nodes = new Nodes(3, options);
  await nodes.startImport();
  expect([nodes.calls.length, nodes.warnings]).toEqual([IDS.length, []]);
});

test("inputs count before they are decoded, so a batch of large starts does not enter at once", async () => {
  await using nodes = new Nodes(1, { heapRuns: 100 });
  let most = 0;
  const logged = nodes.lines.push.bind(nodes.lines);
  // The first turn of each run logs a line.
  nodes.lines.push = (line) => {
    if (line.message === "converting") most = Math.max(most, nodes.cached - nodes.calls.length);
    return logged(line);
  };
  await nodes.startImport([], "x".repeat(900_000));
  expect(most).toBeLessThan(18);
  await nodes.finish();
});

test("the objects of an input count towards maxResidentBytes, also after a restart", async () => {
  const options = { maxResidentRuns: 100, maxResidentBytes: 1_000_000, heapRuns: 15 };
  await using nodes = new Nodes(1, options);
  // All inputs together have 360 kB of JSON, and take seven times as much in the heap.
  const points = range(1000).map(() => [1, 2]);
  await nodes.startImport([], points);
  expect(nodes.cached).toBeLessThan(20);
  await nodes.restart("a");
  await nodes.sleep("1s");
  expect(nodes.cached).toBeLessThan(35);
  await nodes.finish();
});

describe.each([1, 3])("on %d nodes, the holder of a lock finishes while others wait", (count) => {
  function newLock() {
    let released = Promise.resolve();
    const releases = new Map<string, () => void>();
    return {
      async acquire(id: string) {
        const [before, mine] = [released, Promise.withResolvers<void>()];
        released = mine.promise;
        releases.set(id, () => mine.resolve());
        await before;
      },
      release: (id: string) => releases.get(id)?.(),
    };
  }

  /**
   * Returns a workflow whose runs hold one lock while they do `work`. Runs of the level "file" take
   * no lock.
   */
  function syncing(nodes: Nodes, work: "child" | "continuation") {
    const lock = newLock();
    const sync = defineWorkflow({ name: "sync", version: 1 }, async (ctx, level: string) => {
      if (level === "disk") await Promise.all(IDS.map(() => ctx.runChild("sync", "folder")));
      if (level === "disk" || level === "file") return;
      if (level === "folder") {
        await ctx.step("acquire", () => lock.acquire(ctx.workflowId));
        await ctx.step("list", () => nodes.service.promise);
        await (work === "child" ? ctx.runChild("sync", "file") : ctx.continueAsNew("next page"));
      }
      await ctx.step("release", () => lock.release(ctx.workflowId));
    });
    nodes.registerWorkflow(sync);
  }

  test.each([
    { work: "child", level: "folder", ids: IDS },
    { work: "child", level: "disk", ids: ["disk"] },
    { work: "continuation", level: "folder", ids: IDS },
  ] as const)("with a $work, below runs of the level $level", async ({ work, level, ids }) => {
    await using nodes = new Nodes(count);
    await nodes.cluster.open();
    syncing(nodes, work);
    for (const workflowId of ids) await nodes.startWorkflow("sync", level, { workflowId });
    await nodes.sleep("1s");
    expect(nodes.warnings).toHaveLength(1);
    nodes.service.resolve();
    await nodes.sleep("30s");
    expect(await nodes.countRuns({ status: "running" })).toBe(0);
  });
});

test("runs that continue as new do not make room for further runs of their import", async () => {
  await using nodes = new Nodes(1);
  const pages = defineWorkflow({ name: "pages", version: 1 }, async (ctx, page: number) => {
    if (page > 0) return ctx.step("call", () => nodes.service.promise);
    return ctx.continueAsNew(1);
  });
  await nodes.cluster.open();
  nodes.registerWorkflow(pages);
  for (const workflowId of IDS) await nodes.startWorkflow(pages, 0, { workflowId });
  await nodes.sleep("30s");
  expect(nodes.cached).toBeLessThanOrEqual(ALLOWED + 1);
  await nodes.finish();
});

test("woken runs keep the whole tenth beyond the limit while new runs wait", async () => {
  await using nodes = new Nodes(1, { maxResidentRuns: 40 });
  let calls = 0;
  const reminder = defineWorkflow({ name: "reminder", version: 1 }, async (ctx) => {
    await ctx.sleep("1m");
    await ctx.step("send", () => {
      calls += 1;
      return nodes.service.promise;
    });
  });
  await nodes.startImport([reminder]);
  for (const _ of range(10)) await nodes.startWorkflow(reminder);
  await nodes.sleep("62s");
  expect(calls).toBe(4);
  await nodes.finish();
});

test("the runs of a healthy workflow do not wait between their steps for an import", async () => {
  await using nodes = new Nodes(1, { maxResidentRuns: 1000, maxResidentBytes: 100_000 });
  const charged = Promise.withResolvers<void>();
  let charges = 0;
  const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
    await ctx.step("render", () => "x".repeat(5000));
    await ctx.step("charge", () => {
      charges += 1;
      return charged.promise;
    });
  });
  await nodes.startImport([order], "x".repeat(10_000));
  for (const _ of range(10)) await nodes.startWorkflow(order);
  await nodes.sleep("1s");
  expect([nodes.warnings.length, charges]).toEqual([1, 10]);
  charged.resolve();
  await nodes.finish();
});

describe.each([1, 3])("on %d nodes, runs that grow after their start", (count) => {
  const options = { maxResidentRuns: 100, maxResidentBytes: 20_000 };

  /** Starts all runs while the heap has room, and then lets each download a document. */
  async function startDownloads(nodes: Nodes) {
    const downloads = Promise.withResolvers<void>();
    const calls: string[] = [];
    const workflow = defineWorkflow({ name: "download", version: 1 }, async (ctx) => {
      const text = await ctx.step("download", async ({ attempt }) => {
        calls.push(`download ${ctx.workflowId} ${attempt}`);
        return downloads.promise.then(() => "x".repeat(1000));
      });
      ctx.logger.info({}, "downloaded");
      await ctx.step("call", ({ attempt }) => {
        calls.push(`call ${ctx.workflowId} ${attempt}`);
        return nodes.service.promise;
      });
      return text.length;
    });
    await nodes.cluster.open();
    nodes.registerWorkflow(workflow);
    nodes.runBytes = 0;
    for (const workflowId of IDS) await nodes.startWorkflow(workflow, undefined, { workflowId });
    await nodes.sleep("1s");
    nodes.runBytes = RUN_BYTES;
    downloads.resolve();
    await nodes.sleep("30s");
    return calls;
  }

  test("wait between two steps while memory is short, and repeat nothing", async () => {
    await using nodes = new Nodes(count, options);
    const calls = await startDownloads(nodes);
    expect(nodes.cached).toBeLessThanOrEqual(ALLOWED + 1);
    expect(nodes.warnings).toMatchObject([{ fields: { workflowName: "download" } }]);
    const { runs } = await nodes.listRuns();
    expect(runs.filter(({ waitingFor }) => waitingFor === "memory").length).toBeGreaterThan(30);
    await nodes.finish();
    const expected = ["call", "download"].flatMap((step) => IDS.map((id) => `${step} ${id} 1`));
    expect(calls.toSorted()).toEqual(expected);
    expect(nodes.lines.filter(({ message }) => message === "downloaded")).toHaveLength(IDS.length);
  });

  test("can be cancelled while they wait, and survive the death of their leader", async () => {
    await using nodes = new Nodes(count, options);
    const calls = await startDownloads(nodes);
    const waiting = IDS.filter((id) => !calls.includes(`call ${id} 1`));
    const cancelled = waiting.at(-1) as string;
    await nodes.getRun(cancelled).cancel();
    await nodes.restart(await nodes.leader());
    await nodes.finish(IDS.filter((id) => id !== cancelled));
    await expect(nodes.getRun(cancelled).waitForCompletion()).rejects.toThrow("cancelled");
    expect(calls.filter((call) => call.includes(cancelled))).toEqual([`download ${cancelled} 1`]);
    expect(calls.filter((call) => call.startsWith("download"))).toHaveLength(IDS.length);
  });

  test("do not wait while the heap has room", async () => {
    await using nodes = new Nodes(count, { ...options, heapRuns: 200 });
    expect(await startDownloads(nodes)).toHaveLength(2 * IDS.length);
    expect(nodes.warnings).toEqual([]);
  });
});

test("a long run is replayed only a few times while an import keeps memory short", async () => {
  await using nodes = new Nodes(1, { maxResidentBytes: 1000 });
  let executions = 0;
  const long = defineWorkflow({ name: "long", version: 1 }, async (ctx) => {
    executions += 1;
    for (const at of range(500)) await ctx.step("count", () => at);
  });
  await nodes.startImport([long]);
  await nodes.runWorkflow(long);
  expect(executions).toBeLessThan(12);
});
