/**
 * Goal: a node that closes under load flushes the writes in flight and reports no failure. Method:
 * memory disk, virtual time.
 */

import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { defineWorkflow, WorkflowRuntime } from "../../../src/index.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { cases } from "../../support/suite.ts";
import { makeWorld, openNode, within } from "../support/virtual-node.ts";

const looping = defineWorkflow({ name: "looping", version: 1 }, async (ctx) => {
  const count = await ctx.replicatedVar("count", 0);
  for (;;) await count.update((value) => value + 1);
});

test.each([1, 2, 5, 20, 100])(
  "closing while %d runs write checkpoints continuously",
  async (runs) => {
    for (let seed = 1; seed <= cases(5); seed += 1) {
      const world = makeWorld(seed);
      world.disk.setFaults({ writeDelayMs: 1 });
      const runtime = await openNode(world, { workflows: [looping], seed });
      const fatal: unknown[] = [];
      runtime.events.on("fatal", ({ error }) => fatal.push(error.message));
      const started = Array.from({ length: runs }, (_, at) =>
        runtime.startWorkflow(looping, undefined, { workflowId: `l-${at}` }),
      );
      await within(world, Promise.all(started));
      await world.scheduler.run({ untilMs: world.scheduler.now() + 20 + seed * 0.3 });
      await within(world, runtime.close());
      expect(fatal).toEqual([]);
      const again = await openNode(world, { workflows: [looping], seed });
      expect((await within(world, again.listRuns())).runs).toHaveLength(runs);
      await within(world, again.close());
    }
  },
);

test("a refused close leaves the node unchanged: signals still close it", async () => {
  const dataDir = temporaryDirectory();
  const before = process.listenerCount("SIGTERM");
  const runtime = await WorkflowRuntime.open({ dataDir, logLevel: "error", closeOn: ["SIGTERM"] });
  try {
    await expect(runtime.close({ drain: "soon" as "1s" })).rejects.toThrow("close.drain");
    expect(process.listenerCount("SIGTERM")).toBe(before + 1);
  } finally {
    await runtime.close();
  }
  expect(process.listenerCount("SIGTERM")).toBe(before);
});

test.each([
  { drain: 0, own: undefined, expected: "aborted" },
  { drain: 0, own: "1m", expected: "finished" },
])("with drain $drain at open and $own at close, a step is $expected", async (row) => {
  const [started, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const dataDir = temporaryDirectory();
  const runtime = await WorkflowRuntime.open({ dataDir, logLevel: "error", drain: row.drain });
  const work = async ({ abortSignal: signal }) => {
    started.resolve();
    ended.resolve(await delay(200, "finished", { signal }).catch(() => "aborted"));
  };
  runtime.registerWorkflow("work", 1, async (ctx) => ctx.step("work", work));
  const closed = started.promise.then(() => runtime.close({ drain: row.own }));
  await runtime.startWorkflow("work");
  await closed;
  expect(await ended.promise).toBe(row.expected);
});
