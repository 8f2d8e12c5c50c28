/**
 * Goal: however many runs are woken at once, the cache's limits hold and nothing else waits for
 * them. Method: complete nodes on virtual time. A step takes 200 ms, and the cached runs of every
 * node are counted whenever a function is called.
 */
import { describe, expect, test, vi } from "vitest";
import type { WorkflowContext } from "../../../src/api/workflows/context.ts";
import { type AnyWorkflow, defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { TestCluster } from "../../../src/testing/test-cluster.ts";
import type { TestRuntimeOptions } from "../../../src/testing/test-runtime.ts";
import { silentLogger } from "../../../src/util/base/logger.ts";

const RESIDENT_MAX = 10;
/** The limit, the run that exceeds it, and the reserve. */
const ALLOWED = RESIDENT_MAX + 2;
const IDS = Array.from({ length: 50 }, (_, at) => `r${`${at}`.padStart(2, "0")}`);
const NOON = new Date("2026-01-01T12:00:00Z");

class Nodes extends TestCluster {
  readonly cluster: SimulatedCluster;
  /** Workflow ids of the attempts of `work`, in order. */
  readonly worked: string[] = [];
  /** The most runs that any node has had cached since `startSuspended`. */
  peak = 0;

  constructor(count: number, options: TestRuntimeOptions = {}) {
    const defaults = { maxResidentRuns: RESIDENT_MAX, idleEviction: 100, stepGrace: 0 };
    const nodeIds = ["a", "b", "c"].slice(0, count);
    const cluster = new SimulatedCluster(nodeIds, { ...defaults, ...options });
    super(cluster);
    this.cluster = cluster;
  }

  /** Starts runs that call `wait` and then one step, and lets them be evicted. */
  async startSuspended(
    wait: (ctx: WorkflowContext) => Promise<unknown>,
    { others = [], work = () => this.#delay() }: SuspendedOptions = {},
  ): Promise<void> {
    const burst = defineWorkflow({ name: "burst", version: 1 }, async (ctx) => {
      this.#count();
      await wait(ctx);
      const step = (): Promise<unknown> => {
        this.worked.push(ctx.workflowId);
        return work(ctx.workflowId);
      };
      await ctx.step("work", step, { retry: { maximumAttempts: 1 } });
    });
    await this.cluster.open();
    for (const workflow of [burst, ...others]) this.registerWorkflow(workflow);
    for (const workflowId of IDS) await this.startWorkflow(burst, undefined, { workflowId });
    await this.sleep("2m");
    this.peak = 0;
  }

  async finish(): Promise<void> {
    await Promise.all(IDS.map((id) => this.getRun(id).waitForCompletion()));
  }

  #count(): void {
    const { nodes } = this.cluster;
    const counts = [...nodes.living].map((id) => nodes.core(id).group.cachedRunCount);
    this.peak = Math.max(this.peak, ...counts);
  }

  #delay(): Promise<void> {
    return new Promise((resolve) => this.cluster.clock.scheduler.setTimeout(resolve, 200));
  }
}

interface SuspendedOptions {
  readonly others?: readonly AnyWorkflow[];
  readonly work?: (workflowId: string) => Promise<unknown>;
}

const untilNoon = (ctx: WorkflowContext): Promise<void> => ctx.sleepUntil(NOON);
const nap = defineWorkflow({ name: "nap", version: 1 }, async (ctx) => ctx.sleep("1h"));

describe.each([1, 3])("on %d nodes, maxResidentRuns holds", (count) => {
  test("for timers that fall due together, whose runs continue in order", async () => {
    await using nodes = new Nodes(count);
    await nodes.startSuspended(untilNoon);
    await nodes.finish();
    expect(nodes.peak).toBeLessThanOrEqual(ALLOWED);
    expect(count === 1 ? nodes.worked : nodes.worked.toSorted()).toEqual(IDS);
  });

  test("for timers that fall due in an outage", async () => {
    await using nodes = new Nodes(count);
    await nodes.startSuspended(untilNoon);
    await nodes.restart({ downtime: "1d" });
    await nodes.finish();
    expect(nodes.peak).toBeLessThanOrEqual(ALLOWED);
    expect(nodes.worked.toSorted()).toEqual(IDS);
  });

  test("for a broadcast of signals", async () => {
    await using nodes = new Nodes(count);
    await nodes.startSuspended((ctx) => ctx.waitForSignal("go"));
    await Promise.all([...IDS, ...IDS].map((id) => nodes.getRun(id).signal("go")));
    await nodes.finish();
    expect(nodes.peak).toBeLessThanOrEqual(ALLOWED);
    expect(nodes.worked.toSorted()).toEqual(IDS);
  });

  test("for children that end together", async () => {
    await using nodes = new Nodes(count);
    await nodes.startSuspended((ctx) => ctx.runChild(nap, undefined), { others: [nap] });
    await nodes.finish();
    // Each of the two workflows may have a run in the reserve.
    expect(nodes.peak).toBeLessThanOrEqual(ALLOWED + 1);
    expect(nodes.worked.toSorted()).toEqual(IDS);
  });

  test("after a kill, which repeats only the steps in flight and fails none", async () => {
    await using nodes = new Nodes(count);
    await nodes.startSuspended(untilNoon);
    await nodes.sleep(NOON.getTime() - nodes.now() + 500);
    expect(nodes.worked.length).toBeGreaterThan(ALLOWED);
    expect(nodes.worked.length).toBeLessThan(IDS.length - ALLOWED);
    await nodes.restart("leader");
    await nodes.finish();
    expect(nodes.peak).toBeLessThanOrEqual(ALLOWED + 1);
    expect(nodes.worked.length).toBeLessThanOrEqual(IDS.length + ALLOWED);
  });
});

test("maxResidentBytes holds for runs with large histories", async () => {
  await using nodes = new Nodes(3, { maxResidentRuns: 10_000, maxResidentBytes: 100_000 });
  await nodes.startSuspended(async (ctx) => {
    await ctx.step("read", () => "x".repeat(20_000));
    await untilNoon(ctx);
  });
  await nodes.finish();
  expect(nodes.peak).toBe(6);
});

test("while a burst fills the cache, calls are answered and other workflows are woken", async () => {
  await using nodes = new Nodes(3);
  const gate = Promise.withResolvers<void>();
  const other = defineWorkflow({ name: "other", version: 1 }, async (ctx) => {
    for (let round = 0; round < 5; round += 1) await ctx.sleep(100);
    return "done";
  });
  await nodes.startSuspended(untilNoon, { others: [other], work: () => gate.promise });
  await nodes.sleep(NOON.getTime() - nodes.now() + 500);
  const from = nodes.now();
  expect(await nodes.runWorkflow(other)).toBe("done");
  expect((await nodes.getRun("r49").describe()).status).toBe("running");
  await nodes.getRun("r48").terminate();
  expect(nodes.now() - from).toBeLessThan(1000);
  expect(nodes.worked.length).toBeLessThanOrEqual(ALLOWED + 1);
});

test("steps that wait for a run that is not in memory are no deadlock, and a warning names the limits", async () => {
  const warn = vi.fn();
  const logger = { ...silentLogger, warn, child: () => logger };
  await using nodes = new Nodes(1, { logger });
  const gate = Promise.withResolvers<void>();
  const work = async (id: string): Promise<void> => (id === "r20" ? gate.resolve() : gate.promise);
  await nodes.startSuspended(untilNoon, { work });
  await nodes.finish();
  expect(nodes.peak).toBeLessThan(25);
  const warnings = warn.mock.calls.filter(([, text]) => `${text}`.includes("wait for memory"));
  expect(warnings.map(([fields]) => fields)).toMatchObject([
    { workflowName: "burst", waiting: IDS.length - ALLOWED, maxResidentRuns: RESIDENT_MAX },
  ]);
});

test("blocked runs do not keep the others of their workflow waiting", async () => {
  await using nodes = new Nodes(1);
  let isChanged = false;
  await nodes.startSuspended(async (ctx) => {
    const isBroken = isChanged && ctx.workflowId !== "r49";
    await ctx.step(isBroken ? "renamed" : "first", () => {});
    await untilNoon(ctx);
  });
  isChanged = true;
  await nodes.getRun("r49").waitForCompletion();
  expect(nodes.now() - NOON.getTime()).toBeLessThan(1000);
  expect(nodes.worked).toEqual(["r49"]);
});
