// Goal: a queue limits its steps across the whole cluster, whichever nodes run them. Method: whole nodes on virtual time; each call of a
// step is recorded.
import { expect, test } from "vitest";
import { defineQueue, type Queue } from "../../src/api/queue.ts";
import { checkStepOptions } from "../../src/workflow/execution/step-options.ts";
import { openSteps } from "./open.ts";
import { StepsWorld } from "./steps-world.ts";

/** Most calls at the same time, each of `ms` unless its node is killed first. */
function most({ calls }: StepsWorld, ms: number, killedAt: Record<string, number> = {}): number {
  const endOf = ({ atMs, nodeId }) => Math.min(atMs + ms, killedAt[nodeId] ?? Infinity);
  const beside = calls.map(
    ({ atMs }) => calls.filter((one) => one.atMs <= atMs && endOf(one) > atMs).length,
  );
  return Math.max(...beside);
}

const provider = defineQueue({ name: "provider", concurrency: 4 });

test.each(["any", "auto", "others"] as const)(
  "a queue's limit on running steps holds across all nodes: %s",
  async (runOn) => {
    const world = await openSteps();
    const steps = world;
    const input = { count: 20, ms: 20, options: { runOn, queue: provider } };
    const one = await steps.start(input, "one");
    const two = await steps.start(input, "two");
    await steps.cluster.wait(Promise.all([one.ended, two.ended]));
    expect(most(steps, 20)).toBe(4);
    expect(steps.callsOfEach()).toEqual(Array.from({ length: 40 }, () => 1));
  },
);

test("a step needs capacity in each of its queues, and releases it when it fails or its node dies", async () => {
  const world = await openSteps();
  const steps = world;
  const { cluster } = steps;
  const queue = [provider, defineQueue({ name: "narrow", concurrency: 2 })];
  let failures = 3;
  steps.work = () => {
    failures -= 1;
    if (failures >= 0) throw new Error("again");
  };
  const retry = { initialInterval: 5 };
  const options = { runOn: "others", queue, retry } as const;
  const { ended } = await steps.start({ count: 10, ms: 100, options });
  await cluster.advance(250);
  const [node = ""] = steps.others;
  cluster.kill(node);
  const killedAt = { [node]: cluster.scheduler.now() };
  expect(await cluster.wait(ended)).toHaveLength(10);
  expect(most(steps, 100, killedAt)).toBe(2);
});

test("a value that is not a queue is refused where it is passed", () => {
  expect(() => defineQueue({ name: "x", concurrency: 0 })).toThrow("defineQueue.concurrency");
  expect(() => defineQueue({ name: "", concurrency: 1 })).toThrow("defineQueue.name");
  const queue = [provider, { name: "y" } as Queue];
  expect(() => checkStepOptions({ queue }, "given")).toThrow("given.queue[1].concurrency");
  expect(() => checkStepOptions({ priority: Number.NaN }, "given")).toThrow("given.priority");
});
