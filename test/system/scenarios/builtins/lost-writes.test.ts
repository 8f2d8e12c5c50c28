/**
 * Goal: no result of a parallel graph node is lost silently, and the reducer that the error shows
 * repairs the run. Method: one node and three. The nodes of a fan-out wait for each other, so that
 * all have read the state before one writes it.
 */
import { defineGraph, type GraphOptions, LostWriteError, lastWins, matchesError } from "raftwork";
import { expect, test as plainTest } from "vitest";
import { HISTORY_LIMITS } from "../../../../src/model/base/limits.ts";
import { NodeCluster } from "../../../support/nodes/cluster.ts";
import { withRules } from "../../../support/nodes/levels.ts";
import { errorOf } from "../../../support/promises.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

interface Pages {
  texts: number[];
}
type Nodes = { split: void; read: number; store: number };
type Options = Partial<GraphOptions<Pages, Nodes>>;

const INPUT = { initialState: { texts: [] } };
const ascending = (one: number, other: number) => one - other;
const APPENDS: Options = { reducers: { texts: (all, more) => [...all, ...more] } };

/** A fan-out over three pages, and the effects of its nodes. */
function reading() {
  /** Pages by idempotency key. */
  const keys = new Map<string, number>();
  const seen = { stored: new Set<number>(), undone: new Set<number>(), fallbacks: 0 };
  const all = Promise.withResolvers<void>();
  const graph = (options: Options = {}, isUndone = true) =>
    defineGraph<Pages, Nodes>({
      name: "pages",
      version: 1,
      start: "split",
      ...options,
      nodes: {
        split: (ctx) => ({ nextNodes: [1, 2, 3].map((page) => ctx.next("read", page)) }),
        read: {
          execute: async (ctx, { texts }, page) => {
            if (keys.set(ctx.idempotencyKey, page).size === 3) all.resolve();
            await all.promise;
            const update = { texts: options.reducers ? [page] : [...texts, page] };
            return { update, nextNodes: [ctx.next("store", page)] };
          },
          compensate: isUndone ? (_step, { config }) => void seen.undone.add(config) : undefined,
          onFailure: () => {
            seen.fallbacks += 1;
            return [];
          },
        },
        store: (_ctx, _state, page) => void seen.stored.add(page),
      },
    });
  return { graph, keys, seen };
}

describeModes(MODES, (mode, test) => {
  test("a node that overwrites a parallel node's result fails once, and the graph is undone", async () => {
    const { graph, seen } = reading();
    const pages = graph();
    await using runtime = await openIn(mode, [pages]);
    const error = await errorOf(runtime.runWorkflow(pages, INPUT));
    expect(matchesError(error, LostWriteError)).toBe(true);
    expect(error.message).toMatch(
      /"read" would overwrite texts.*reducers: \{ texts: \(all, more\).*reducers: \{ texts: lastWins \}/,
    );
    // A compensation has the name of its node.
    expect(runtime.executions("read")).toBe(3 + 3);
    expect(seen).toMatchObject({ undone: new Set([1, 2, 3]), fallbacks: 0 });
  });

  test("a fork from the node that lost its write completes once the reducer is deployed", async () => {
    const { graph } = reading();
    const broken = graph({}, false);
    await using runtime = await openIn(mode, [broken]);
    const run = await runtime.startWorkflow(broken, INPUT);
    await errorOf(run.waitForCompletion());
    await runtime.restart({ workflows: [graph(APPENDS, false)] });
    const events = await Array.fromAsync(run.history());
    const [, later] = events.filter(
      ({ type, key }) => type === "Checkpoint" && key?.startsWith("step:read"),
    );
    const fork = await run.fork({ from: later?.key ?? "" });
    expect((await fork.waitForCompletion()).texts.toSorted(ascending)).toEqual([1, 2, 3]);
  });

  test("lastWins keeps the last of the parallel writes", async () => {
    const pages = reading().graph({ reducers: { texts: lastWins } });
    await using runtime = await openIn(mode, [pages]);
    expect((await runtime.runWorkflow(pages, INPUT)).texts).toHaveLength(1);
  });

  test("dead letters that lost a write are retried with their keys once the reducer is deployed", async () => {
    const { graph, keys, seen } = reading();
    const broken = graph({ onNodeFailure: "deadLetter" });
    await using runtime = await openIn(mode, [broken]);
    const run = await runtime.startWorkflow(broken, INPUT);
    await runtime.sleep("1m");
    expect((await run.describe()).needsLook).toBe("deadLetter");
    await runtime.restart({ workflows: [graph({ onNodeFailure: "deadLetter", ...APPENDS })] });
    await runtime.sleep("1m");
    expect(seen.stored.size).toBe(1);
    await run.retry();
    expect((await run.waitForCompletion()).texts.toSorted(ascending)).toEqual([1, 2, 3]);
    expect(keys.size).toBe(3);
    expect(seen).toEqual({ stored: new Set([1, 2, 3]), undone: new Set(), fallbacks: 0 });
  });
});

plainTest.each([
  { rules: 6, status: "completed" },
  { rules: 7, status: "failed" },
])(
  "a graph that began under rules $rules is $status after it continued as new",
  async ({ rules, status }) => {
    const add = async (_ctx: object, { count }: { count: number }) => ({
      update: { count: count + 1 },
    });
    const long = defineGraph<{ count: number }, { loop: number; add: void }>({
      name: "long",
      version: 1,
      nodes: {
        loop: (ctx, _state, left) => ({
          nextNodes: left > 0 ? [ctx.next("loop", left - 1)] : [ctx.next("add"), ctx.next("add")],
        }),
        add: { flow: add },
      },
    });
    const historyLimits = { ...HISTORY_LIMITS, historyEventsMax: 100 };
    const options = { workflows: [long], execution: { historyLimits } };
    const commandLevels = withRules(rules);
    const cluster = await NodeCluster.open({ ...options, nodes: ["n1"], seed: 1, commandLevels });
    const initialNodes = [{ nodeName: "loop", config: 120, delay: "5s" }] as const;
    const input = { initialState: { count: 0 }, initialNodes };
    await cluster.wait(cluster.node("n1").startWorkflow(long, input, { workflowId: "g" }));
    await cluster.stop("n1");
    await cluster.wait(cluster.start("n1", options));
    await cluster.scheduler.run({ untilMs: cluster.scheduler.now() + 20_000 });
    const run = await cluster.wait(cluster.node("n1").getRun("g").describe());
    expect(run.runNumber).toBeGreaterThan(2);
    expect(run.status).toBe(status);
    await cluster.close();
  },
);
