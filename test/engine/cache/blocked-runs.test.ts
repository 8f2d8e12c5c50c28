/**
 * Goal: blocked runs take no room from healthy ones, and behave the same after they have left the
 * cache. Method: a deployment renames the first step of version 1, whose runs then wake.
 */

import { describe, expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { TestCluster } from "../../../src/testing/test-cluster.ts";
import { TestRuntime } from "../../../src/testing/test-runtime.ts";
import { allowForeignAwaits } from "../../support/nodes/production.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { range } from "../../support/suite.ts";

function release(first: string) {
  return defineWorkflow({ name: "plan", version: 1 }, async (ctx) => {
    const notes: unknown[] = [];
    ctx.onQuery("notes", () => notes);
    ctx.onSignal("note", (_, note) => void notes.push(note));
    await ctx.step(first, () => {});
    await ctx.sleep("1d");
    await ctx.step("charge", () => {});
    return notes;
  });
}

describe.each([true, false])("with foreign awaits allowed: %s", (isAllowed) => {
  test.each(["24h", "25h"] as const)(
    "healthy runs that are due after %s are on time, although more runs are blocked than the cache holds",
    async (due) => {
      if (isAllowed) allowForeignAwaits();
      const healthy = defineWorkflow({ name: "plan", version: 2 }, async (ctx) => {
        await ctx.sleep(due);
        await ctx.step("renew", () => {});
      });
      const logger = recordingLogger([]);
      const options = { logger, maxResidentRuns: 20 };
      await using runtime = await TestRuntime.open({
        ...options,
        workflows: [release("create"), healthy],
      });
      for (const _ of range(200)) await runtime.startWorkflow({ name: "plan", version: 1 });
      await runtime.sleep("1s");
      for (const _ of range(20)) await runtime.startWorkflow(healthy);
      await runtime.sleep("1h");
      await runtime.restart({ workflows: [release("welcome"), healthy] });
      await runtime.sleep(due === "24h" ? "23h" : "24h");
      await runtime.sleep("5s");
      expect(runtime.executions("renew")).toBe(20);
    },
  );
});

describe.each([
  { kind: "one node", Kit: TestRuntime },
  { kind: "three nodes", Kit: TestCluster },
])("on $kind, a blocked run that has left the cache", ({ Kit }) => {
  async function openBlocked() {
    const lines: LogLine[] = [];
    const logger = recordingLogger(lines);
    const runtime = await Kit.open({ workflows: [release("create")], logger });
    const run = await runtime.startWorkflow("plan");
    await runtime.sleep("1h");
    await runtime.restart({ workflows: [release("welcome")] });
    await runtime.sleep("2d");
    await runtime.sleep("10m");
    const blockings = (): number =>
      lines.filter(({ message }) => message === "run blocked on this node").length;
    return { runtime, run, blockings, [Symbol.asyncDispose]: () => runtime.close() };
  }

  test("still needs attention, and is not replayed for a signal, a query or a description", async () => {
    await using test = await openBlocked();
    const { runtime, run, blockings } = test;
    const before = blockings();
    await run.signal("note", "late");
    await expect(run.query("notes")).rejects.toMatchObject({ code: "ERR_QUERY_FAILED" });
    expect(await run.describe()).toMatchObject({
      waitingFor: "blocked",
      blockedBy: expect.stringContaining("step:create#0"),
    });
    await runtime.sleep("10m");
    expect((await runtime.listRuns({ needsLook: true })).runs).toMatchObject([
      { needsLook: "blocked" },
    ]);
    expect(blockings()).toBe(before);
  });

  test("is replayed by a retry", async () => {
    await using test = await openBlocked();
    const before = test.blockings();
    await test.run.retry();
    expect(await test.run.describe()).toMatchObject({ waitingFor: "blocked" });
    expect(test.blockings()).toBe(before + 1);
  });

  test("continues after a rollback, with the signals that it got meanwhile", async () => {
    await using test = await openBlocked();
    await test.run.signal("note", "late");
    await test.runtime.restart({ workflows: [release("create")] });
    expect(await test.run.waitForCompletion()).toEqual(["late"]);
    expect(test.runtime.executions("charge")).toBe(1);
  });

  test("can be terminated", async () => {
    await using test = await openBlocked();
    await test.run.terminate();
    expect((await test.runtime.listRuns({ needsLook: true })).runs).toEqual([]);
  });
});
