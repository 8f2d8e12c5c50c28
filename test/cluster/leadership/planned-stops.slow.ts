/**
 * Goal: a planned stop interrupts no `atMostOnce` step. Method: nodes close or hand over under
 * load, at moments that vary with the seed.
 */
import { expect, test } from "vitest";
import type { StepOptions } from "../../../src/api/workflows/context.ts";
import { STEP_PLACEMENT } from "../../support/nodes/cluster.ts";
import { some } from "../../support/suite.ts";
import { StepsWorld } from "../support/steps-world.ts";

const SEEDS = some([1, 2, 3], 1);
const ONCE = { semantics: "atMostOnce", runOn: "others" } as const;

/**
 * Starts a run every millisecond while `stop` is in progress. Each must complete, with one call of
 * its step.
 */
async function underLoad(
  steps: StepsWorld,
  options: StepOptions,
  stop: () => Promise<unknown>,
): Promise<void> {
  const { cluster, many } = steps;
  const client = cluster.node(steps.leader);
  const runs: Promise<string>[] = [];
  const load = async (): Promise<void> => {
    const workflowId = `w${runs.length}`;
    const ended = client.runWorkflow(many, { count: 1, ms: 1, options }, { workflowId });
    runs.push(ended.then(() => "completed", String));
    await cluster.advance(1);
  };
  while (runs.length < 15) await load();
  const stopped = stop();
  while (runs.length < 50) await load();
  await cluster.wait(stopped);
  expect(new Set(await cluster.wait(Promise.all(runs)))).toEqual(new Set(["completed"]));
  expect(steps.callsOfEach()).toEqual(runs.map(() => 1));
}

test.each(SEEDS)("closing a follower interrupts nothing (seed %d)", async (seed) => {
  const steps = await StepsWorld.open({ seed });
  const { cluster } = steps;
  const [follower = ""] = steps.others;
  await underLoad(steps, ONCE, () => {
    const core = cluster.core(follower);
    cluster.forget(follower);
    return core.close({ drainMs: 10_000 });
  });
  await cluster.close();
});

test.each(SEEDS)(
  "a transfer interrupts nothing while a follower drains (seed %d)",
  async (seed) => {
    const steps = await StepsWorld.open({ seed });
    const { cluster, leader } = steps;
    const [follower = ""] = steps.others;
    await underLoad(steps, ONCE, async () => {
      await cluster.core(follower).group.drain(10_000);
      await cluster.node(leader).cluster.transfer();
    });
    await cluster.close();
  },
);

test("an assignment that crosses the end of an idle follower interrupts nothing", async () => {
  const steps = await StepsWorld.open();
  const { cluster } = steps;
  const [follower = ""] = steps.others;
  const options = { ...ONCE, runOn: { label: `node:${follower}` } };
  for (let tenths = 0; tenths < 30; tenths += 3) {
    await cluster.advance(200);
    const { ended } = await steps.start({ count: 1, ms: 1, options }, `w${tenths}`);
    await cluster.advance(tenths / 10);
    const core = cluster.core(follower);
    cluster.forget(follower);
    await cluster.wait(core.close({ drainMs: 10_000 }));
    await cluster.wait(cluster.start(follower));
    expect(await cluster.wait(ended)).toHaveLength(1);
  }
  expect(new Set(steps.callsOfEach())).toEqual(new Set([1]));
  await cluster.close();
});

test("a step that its only worker has refused starts after a transfer", async () => {
  const steps = await StepsWorld.open();
  const { cluster, leader } = steps;
  const [follower = "", to = ""] = steps.others;
  const runOn = { label: `node:${follower}` };
  await cluster.advance(200);
  const { ended } = await steps.start({ count: 1, ms: 1, options: { ...ONCE, runOn } });
  // The leader has chosen the worker, and is recording the start.
  const drained = cluster.core(follower).group.drain(10_000);
  await cluster.wait(drained);
  await cluster.advance(50);
  const before = cluster.scheduler.now();
  await cluster.wait(cluster.node(leader).cluster.transfer({ to }));
  expect(cluster.scheduler.now() - before).toBeLessThan(1000);
  expect(steps.calls).toEqual([]);
  cluster.core(follower).group.endDrain();
  expect(await cluster.wait(ended)).toMatchObject([{ nodeId: follower, attempt: 1 }]);
  await cluster.close();
});

test.each(["leader", "others"] as const)(
  "a transfer without a drain loses no step that has just started on the %s",
  async (runOn) => {
    const steps = await StepsWorld.open();
    const { cluster, leader } = steps;
    await cluster.advance(200);
    const { ended } = await steps.start({ count: 1, ms: 500, options: { ...ONCE, runOn } });
    await cluster.until(() => steps.calls.length === 1);
    await cluster.wait(cluster.node(leader).cluster.transfer({ drain: 0 }));
    expect(await cluster.wait(ended)).toMatchObject([{ attempt: 1 }]);
    await cluster.close();
  },
);

test("a transfer without a drain loses no step, wherever it is in its start", async () => {
  const steps = await StepsWorld.open();
  const { cluster, many } = steps;
  for (let tenths = 0; tenths < 40; tenths += 4) {
    await cluster.advance(200);
    const leader = cluster.node(steps.leader);
    const ended = leader.runWorkflow(many, { count: 1, ms: 50, options: ONCE }).catch(String);
    await cluster.advance(tenths / 10);
    await cluster.wait(leader.cluster.transfer({ drain: 0 }));
    expect(await cluster.wait(ended)).toMatchObject([{ attempt: 1 }]);
  }
  await cluster.close();
});

test.each([
  { what: "blocks its worker", hasStarted: true },
  { what: "waits for a blocked worker", hasStarted: false },
])("a transfer loses no step that $what", async ({ hasStarted }) => {
  const steps = await StepsWorld.open();
  const { cluster, leader } = steps;
  const [worker = "", to = ""] = steps.others;
  await cluster.advance(200);
  // A blocked main thread handles its requests when it is free again.
  const endpoint = cluster.core(worker).group.steps;
  const assigned = endpoint.assigned.bind(endpoint);
  const free = Promise.withResolvers<void>();
  const block = () => (endpoint.assigned = (payload) => free.promise.then(() => assigned(payload)));
  if (!hasStarted) block();
  const options = { ...ONCE, runOn: { label: `node:${worker}` } };
  const { ended } = await steps.start({ count: 1, ms: 4000, options });
  await cluster.advance(100);
  block();
  // The leader has a request to that worker in flight, so this one is not sent.
  await cluster.advance(1100);
  const next = await steps.start({ count: 1, ms: 1, options }, "next");
  await cluster.advance(20);
  await cluster.wait(cluster.node(leader).cluster.transfer({ to, drain: 100 }));
  await cluster.advance(3000);
  free.resolve();
  expect(await cluster.wait(ended)).toMatchObject([{ nodeId: worker, attempt: 1 }]);
  expect(await cluster.wait(next.ended)).toMatchObject([{ nodeId: worker, attempt: 1 }]);
  expect(steps.calls).toHaveLength(2);
  await cluster.close();
});

/** Closes a node, and returns how long that took. */
async function closeMs({ cluster }: StepsWorld, nodeId: string): Promise<number> {
  const core = cluster.core(nodeId);
  const before = cluster.scheduler.now();
  cluster.forget(nodeId);
  await core.close({ drainMs: 10_000 });
  return cluster.scheduler.now() - before;
}

test.each(
  some(
    [
      { runOn: "any", gapMs: 0 },
      { runOn: "others", gapMs: 0 },
      { runOn: "any", gapMs: 100 },
    ] as const,
    1,
  ),
)("closing all nodes $gapMs ms apart interrupts no step on $runOn", async ({ runOn, gapMs }) => {
  const steps = await StepsWorld.open();
  const { cluster, many } = steps;
  const nodes = [...steps.others, steps.leader];
  await cluster.advance(200);
  await steps.start({ count: 1, ms: 2000, options: { ...ONCE, runOn } });
  await cluster.advance(200);
  const closed: Promise<number>[] = [];
  for (const nodeId of nodes) {
    closed.push(closeMs(steps, nodeId));
    if (gapMs > 0) await cluster.advance(gapMs);
  }
  const took = await cluster.wait(Promise.all(closed));
  await cluster.wait(Promise.all(nodes.map((nodeId) => cluster.start(nodeId))));
  await cluster.waitForLeader();
  const run = cluster.node(steps.leader).getRun(many, "w");
  expect(await cluster.wait(run.waitForCompletion())).toHaveLength(1);
  expect(Math.max(...took)).toBeLessThan(5000);
  await cluster.close();
});

test("followers that restart in turn do not wait for the leader's steps", async () => {
  const steps = await StepsWorld.open();
  const { cluster } = steps;
  // The step must run on the leader, also in the mode that keeps "any" off it.
  const runOn = STEP_PLACEMENT === "others" ? "leader" : "any";
  await steps.start({ count: 1, ms: 60_000, options: { ...ONCE, runOn } });
  await cluster.advance(200);
  for (const nodeId of steps.others) {
    expect(await cluster.wait(closeMs(steps, nodeId))).toBeLessThan(100);
    await cluster.advance(5000);
    await cluster.wait(cluster.start(nodeId));
    await cluster.advance(200);
  }
  await cluster.close();
});

test("the followers of an idle leader close at once", async () => {
  const steps = await StepsWorld.open();
  await steps.run({ count: 1, ms: 1 });
  const closed = Promise.all(steps.others.map((nodeId) => closeMs(steps, nodeId)));
  expect(Math.max(...(await steps.cluster.wait(closed)))).toBeLessThan(100);
  await steps.cluster.close();
});
