/**
 * Goal: the limits of a queue hold on virtual time. Method: one node of the
 * test kit.
 */
import { defineQueue, defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";

test("steps start as soon as the rates of their queues allow", async () => {
  const hourly = defineQueue({ name: "hourly", rate: { limit: 2, per: "1h" } });
  const slow = defineQueue({ name: "slow", rate: { limit: 1, per: "10m" } });
  const batch = defineWorkflow({ name: "batch", version: 1 }, async (ctx) => {
    const from = ctx.now();
    const call = async (): Promise<number> => {
      await ctx.step("call", () => {}, { queue: [hourly, slow] });
      return Math.round((ctx.now() - from) / 60_000);
    };
    return Promise.all([1, 2, 3, 4].map(call));
  });
  await using runtime = await TestRuntime.open({ workflows: [batch] });
  expect(await runtime.runWorkflow(batch)).toEqual([0, 10, 60, 70]);
});

test("the waiting steps of paused runs use none of a queue's rate", async () => {
  const queue = defineQueue({ name: "provider", rate: { limit: 1, per: "1m" } });
  const caller = defineWorkflow({ name: "caller", version: 1 }, async (ctx) =>
    ctx.step("call", () => {}, { queue }),
  );
  await using runtime = await TestRuntime.open({ workflows: [caller] });
  await runtime.runWorkflow(caller);
  const paused = await Promise.all([1, 2, 3].map(() => runtime.startWorkflow(caller)));
  await runtime.sleep("1s");
  for (const run of paused) await run.pause();
  await runtime.startWorkflow(caller);
  await runtime.sleep("70s");
  expect(runtime.executions("call")).toBe(2);
  for (const run of paused) await run.resume();
  await runtime.sleep("3m");
  expect(runtime.executions("call")).toBe(5);
});
