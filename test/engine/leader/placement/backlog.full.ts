/**
 * Goal: runs whose steps only wait for a slot leave memory, and nothing else about them changes.
 * Method: complete nodes on virtual time, with one slot that a first step holds until the test
 * opens a gate.
 */
import { describe, expect, test } from "vitest";
import type { StepContext, StepOptions } from "../../../../src/api/workflows/context.ts";
import { type AnyWorkflow, defineWorkflow } from "../../../../src/api/workflows/definition.ts";
import { defineQueue } from "../../../../src/api/workflows/queue.ts";
import { defineGraph } from "../../../../src/index.ts";
import { SimulatedCluster } from "../../../../src/testing/simulated-cluster.ts";
import { TestCluster } from "../../../../src/testing/test-cluster.ts";
import type { TestRuntimeOptions } from "../../../../src/testing/test-runtime.ts";

const RESIDENT_MAX = 4;
const queue = defineQueue({ name: "one", concurrency: 1 });

/** After a restart, runs that started in the same ms are ordered by their ids. */
function idsOf(count: number, prefix = "r"): string[] {
  return Array.from({ length: count }, (_, at) => prefix + `${at}`.padStart(2, "0"));
}

class Nodes extends TestCluster {
  readonly cluster: SimulatedCluster;
  /** Workflow ids of the attempts that `work` has made, in order, and their numbers. */
  readonly started: string[] = [];
  readonly attempts: number[] = [];
  readonly #gate: { readonly opened: Promise<void>; open: () => void };

  constructor(count: number, options: TestRuntimeOptions = {}) {
    const defaults = { maxResidentRuns: RESIDENT_MAX, stepGrace: 0 };
    const cluster = new SimulatedCluster(["a", "b", "c"].slice(0, count), {
      ...defaults,
      ...options,
    });
    super(cluster);
    this.cluster = cluster;
    const { promise: opened, resolve: open } = Promise.withResolvers<void>();
    this.#gate = { opened, open };
  }

  /** Opens the nodes, and starts the run that holds the slot. */
  async blocked(
    workflows: readonly AnyWorkflow[],
    options: StepOptions = { queue },
  ): Promise<void> {
    const first = defineWorkflow({ name: "first", version: 1 }, async (ctx) =>
      ctx.step("hold", () => this.#gate.opened, options),
    );
    await this.cluster.open();
    for (const workflow of [first, ...workflows]) this.registerWorkflow(workflow);
    await this.startWorkflow(first, undefined, { workflowId: "first" });
  }

  /** Returns the function of a run's step. */
  work({ workflowId }: { readonly workflowId: string }): (step: StepContext) => string {
    return ({ attempt }) => {
      this.started.push(workflowId);
      this.attempts.push(attempt);
      return workflowId;
    };
  }

  /** Starts runs one after the other, and checks that they leave memory. */
  async fill(workflow: AnyWorkflow, ids: readonly string[]): Promise<void> {
    for (const workflowId of ids) await this.startWorkflow(workflow, undefined, { workflowId });
    await this.expectEvicted();
  }

  async expectEvicted(): Promise<void> {
    await this.sleep("2s");
    const { nodes } = this.cluster;
    for (const nodeId of nodes.living) {
      expect(nodes.core(nodeId).group.cachedRunCount).toBeLessThanOrEqual(RESIDENT_MAX);
    }
  }

  /** Frees the slot, and returns the results of these runs. */
  async finish(ids: readonly string[]): Promise<unknown[]> {
    this.#gate.open();
    return Promise.all(ids.map((id) => this.getRun(id).waitForCompletion()));
  }
}

function oneStep(nodes: Nodes, options: StepOptions = { queue }, name = "one"): AnyWorkflow {
  return defineWorkflow({ name, version: 1 }, async (ctx) =>
    ctx.step("work", nodes.work(ctx), options),
  );
}

describe("a backlog leaves memory and comes back in its order", () => {
  test.each([
    { limit: "stepConcurrency", count: 1, options: { stepConcurrency: 1 }, step: {} },
    { limit: "a queue", count: 1, options: {}, step: { queue } },
    { limit: "a queue", count: 3, options: {}, step: { queue } },
    { limit: "a queue", count: 3, options: {}, step: { queue, runOn: "others" } },
    { limit: "a queue", count: 1, options: { replay: "always" }, step: { queue } },
    { limit: "a queue", count: 1, options: {}, step: { queue, semantics: "atMostOnce" } },
  ] as const)("$limit on $count nodes, $options, $step", async ({ count, options, step }) => {
    await using nodes = new Nodes(count, options);
    const workflow = oneStep(nodes, step);
    await nodes.blocked([workflow], step);
    const ids = idsOf(20);
    await nodes.fill(workflow, ids);
    expect(await nodes.finish(ids)).toEqual(ids);
    expect(nodes.started).toEqual(ids);
    expect(new Set(nodes.attempts)).toEqual(new Set([1]));
  });

  test("priorities and round-robin give the same order as in memory", async () => {
    const orderWith = async (maxResidentRuns: number): Promise<string[]> => {
      await using nodes = new Nodes(1, { maxResidentRuns });
      const workflow = defineWorkflow(
        { name: "three", version: 1 },
        async (ctx, priority: number) =>
          Promise.all(
            ["a", "b", "c"].map((name) => ctx.step(name, nodes.work(ctx), { queue, priority })),
          ),
      );
      await nodes.blocked([workflow]);
      const ids = idsOf(12);
      for (const [at, workflowId] of ids.entries()) {
        await nodes.startWorkflow(workflow, at % 3, { workflowId });
      }
      await (maxResidentRuns === RESIDENT_MAX ? nodes.expectEvicted() : nodes.sleep("2s"));
      await nodes.finish(ids);
      return nodes.started;
    };
    expect(await orderWith(RESIDENT_MAX)).toEqual(await orderWith(10_000));
  });

  test("after a crash, when it is replayed a few runs at a time", async () => {
    await using nodes = new Nodes(1);
    let replaying = 0;
    let replayingMax = 0;
    const workflow = defineWorkflow({ name: "two", version: 1 }, async (ctx) => {
      replaying += 1;
      replayingMax = Math.max(replayingMax, replaying);
      await ctx.waitForSignal("go");
      replaying -= 1;
      return ctx.step("work", nodes.work(ctx), { queue });
    });
    await nodes.blocked([workflow]);
    const ids = idsOf(100);
    for (const workflowId of ids) {
      await (await nodes.startWorkflow(workflow, undefined, { workflowId })).signal("go");
    }
    await nodes.expectEvicted();
    await nodes.restart();
    await nodes.expectEvicted();
    expect(replayingMax).toBeLessThanOrEqual(64);
    await nodes.finish(ids);
    expect(nodes.started).toEqual(ids);
  });

  test("after an election, in which the cached runs do not overtake", async () => {
    await using nodes = new Nodes(3);
    const workflow = oneStep(nodes);
    await nodes.blocked([workflow]);
    const ids = idsOf(20);
    await nodes.fill(workflow, ids);
    const killed = await nodes.kill("leader");
    await nodes.leader();
    await nodes.restart(killed);
    await nodes.expectEvicted();
    await nodes.finish(ids);
    expect(nodes.started).toEqual(ids);
  });

  test("after the leader was cut off and leads again", async () => {
    await using nodes = new Nodes(3);
    const workflow = oneStep(nodes);
    await nodes.blocked([workflow]);
    const ids = idsOf(20);
    await nodes.fill(workflow, ids);
    const leader = await nodes.leader();
    await nodes.partition([leader]);
    await nodes.sleep("3s");
    await nodes.heal();
    await nodes.sleep("2s");
    await nodes.cluster.during(
      nodes.cluster.nodes.node(leader).cluster.transfer({ to: leader, drain: 0 }),
    );
    expect(await nodes.leader()).toBe(leader);
    await nodes.expectEvicted();
    await nodes.finish(ids);
    expect(nodes.started).toEqual(ids);
  });

  test.each(["restarts", "goes on"])(
    "a node that drains and %s counts no attempt",
    async (then) => {
      await using nodes = new Nodes(1);
      const workflow = oneStep(nodes);
      await nodes.blocked([workflow]);
      const ids = idsOf(20);
      await nodes.fill(workflow, ids);
      const { group } = nodes.cluster.nodes.core("a");
      await nodes.cluster.during(group.drain(1000));
      if (then === "restarts") await nodes.restart();
      else group.endDrain();
      await nodes.expectEvicted();
      await nodes.finish(ids);
      expect(nodes.started).toEqual(ids);
      expect(new Set(nodes.attempts)).toEqual(new Set([1]));
    },
  );

  test("also when its steps wait to be retried", async () => {
    await using nodes = new Nodes(1);
    const retry = { initialInterval: "10s", jitter: "none" } as const;
    const workflow = defineWorkflow({ name: "flaky", version: 1 }, async (ctx) => {
      const flaky = (step: StepContext): string => {
        if (step.attempt === 1) throw new Error("later");
        return nodes.work(ctx)(step);
      };
      return ctx.step("work", flaky, { queue, retry });
    });
    // The slot is taken only after the first attempts have failed.
    await nodes.blocked([workflow], {});
    const ids = idsOf(20);
    await nodes.fill(workflow, ids);
    const late = defineWorkflow({ name: "late", version: 1 }, async (ctx) =>
      ctx.step("hold", () => new Promise(() => {}), { queue }),
    );
    const holder = await nodes.startWorkflow(nodes.registerWorkflow(late));
    await nodes.sleep("10s");
    await nodes.expectEvicted();
    await holder.terminate();
    await nodes.finish(ids);
    expect(nodes.started).toEqual(ids);
    expect(new Set(nodes.attempts)).toEqual(new Set([2]));
  });
});

describe.each([1, 3])("a run in the backlog of %d nodes", (count) => {
  const ids = idsOf(12);

  test("answers queries and describe, takes signals and timers, and keeps its position", async () => {
    await using nodes = new Nodes(count);
    const workflow = defineWorkflow({ name: "busy", version: 1 }, async (ctx) => {
      const seen: string[] = [];
      ctx.onQuery("seen", () => seen);
      const step = ctx.step("work", nodes.work(ctx), { queue });
      await ctx.sleep("10s");
      seen.push("timer");
      if (ctx.workflowId === "r01") seen.push(await ctx.waitForSignal<string>("note"));
      return step;
    });
    await nodes.blocked([workflow]);
    await nodes.fill(workflow, ids);
    const { pendingOperations } = await nodes.getRun("r00").describe();
    expect(pendingOperations.map(({ key }) => key)).toContain("step:work#0");
    await nodes.sleep("10s");
    await nodes.getRun("r01").signal("note", "signal");
    await nodes.expectEvicted();
    expect(await nodes.getRun("r01").query("seen")).toEqual(["timer", "signal"]);
    await nodes.finish(ids);
    expect(nodes.started).toEqual(ids);
  });

  test("is cancelled, terminated or paused, and passes its turn on", async () => {
    await using nodes = new Nodes(count);
    const workflow = oneStep(nodes);
    await nodes.blocked([workflow]);
    await nodes.fill(workflow, ids);
    await nodes.getRun("r00").cancel();
    await nodes.getRun("r01").terminate();
    await nodes.getRun("r02").pause();
    await nodes.expectEvicted();
    expect((await nodes.getRun("r00").describe()).status).toBe("cancelled");
    await nodes.finish(ids.slice(3));
    await nodes.getRun("r02").resume();
    await nodes.finish(["r02"]);
    expect(nodes.started).toEqual([...ids.slice(3), "r02"]);
    expect(new Set(nodes.attempts)).toEqual(new Set([1]));
  });

  test("fails at its totalTimeout", async () => {
    await using nodes = new Nodes(count);
    const workflow = defineWorkflow({ name: "late", version: 1 }, async (ctx) => {
      const from = ctx.now();
      const step = ctx.step("work", nodes.work(ctx), { queue, totalTimeout: "10s" });
      const error = await step.catch((caught: Error) => String(caught.cause));
      return [Math.floor((ctx.now() - from) / 1000), error];
    });
    await nodes.blocked([workflow]);
    await nodes.fill(workflow, ids);
    for (const id of ids) {
      const result = await nodes.getRun(id).waitForCompletion();
      expect(result).toEqual([10, expect.stringContaining('waiting for capacity in queue "one"')]);
    }
    expect(nodes.started).toEqual([]);
  });

  test("that is a cancelled saga undoes only the step that ran", async () => {
    await using nodes = new Nodes(count);
    const undone: string[] = [];
    const workflow = defineWorkflow({ name: "saga", version: 1 }, async (ctx) =>
      ctx.saga("order", async (saga) => {
        await saga.step("reserve", () => 1, { compensate: () => undone.push("reserve") });
        await saga.step("charge", nodes.work(ctx), {
          queue,
          compensate: () => undone.push("charge"),
        });
      }),
    );
    await nodes.blocked([workflow]);
    await nodes.fill(workflow, ids);
    await nodes.getRun("r00").cancel();
    await expect(nodes.getRun("r00").waitForCompletion()).rejects.toThrow(/cancelled/);
    await nodes.finish(ids.slice(1));
    expect(undone).toEqual(["reserve"]);
    expect(nodes.started).toEqual(ids.slice(1));
  });

  test("that is a map or a graph runs each step once", async () => {
    await using nodes = new Nodes(count);
    const map = defineWorkflow({ name: "map", version: 1 }, async (ctx) =>
      ctx.map("items", [1, 2, 3], (item) => item.step("work", nodes.work(ctx), { queue }), {
        concurrency: 2,
      }),
    );
    const leaf = { nodeName: "leaf" } as const;
    const graph = defineGraph<object, { root: void; leaf: void }>({
      name: "graph",
      version: 1,
      start: "root",
      nodes: {
        root: () => ({ nextNodes: [leaf, leaf, leaf] }),
        leaf: { queue, execute: ({ workflowId }) => void nodes.started.push(workflowId) },
      },
    });
    await nodes.blocked([map, graph]);
    const [maps, graphs] = [idsOf(6, "m"), idsOf(6, "g")];
    for (const workflowId of graphs) {
      await nodes.startWorkflow(graph, { initialState: {} }, { workflowId });
    }
    await nodes.fill(map, maps);
    const all = [...graphs, ...maps];
    await nodes.finish(all);
    expect(nodes.started.toSorted()).toEqual(all.flatMap((id) => [id, id, id]));
  });
});

test("a run that is blocked when its turn comes does not keep the slot", async () => {
  await using nodes = new Nodes(1);
  let isChanged = false;
  const workflow = defineWorkflow({ name: "changing", version: 1 }, async (ctx) => {
    await ctx.step(isChanged && ctx.workflowId === "r00" ? "other" : "before", () => {});
    return ctx.step("work", nodes.work(ctx), { queue });
  });
  await nodes.blocked([workflow]);
  const ids = idsOf(12);
  await nodes.fill(workflow, ids);
  isChanged = true;
  await nodes.finish(ids.slice(1));
  expect(nodes.started).toEqual(ids.slice(1));
});

test("followers keep runs whose steps have no limit to wait for", async () => {
  await using nodes = new Nodes(3);
  const workflow = defineWorkflow({ name: "free", version: 1 }, async (ctx) =>
    ctx.step("work", () => new Promise(() => {})),
  );
  await nodes.blocked([workflow], {});
  for (const workflowId of idsOf(9)) await nodes.startWorkflow(workflow, undefined, { workflowId });
  await nodes.sleep("200ms");
  const cached = nodes.nodeIds.map((id) => nodes.cluster.nodes.core(id).group.cachedRunCount);
  expect(cached).toEqual([10, 10, 10]);
});
