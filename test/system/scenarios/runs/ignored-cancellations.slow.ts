/**
 * Goal: a loop that catches every error cannot hang its node once it is cancelled. Method: each
 * loop gives up by itself after many more rounds than the engine should allow.
 */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test as plainTest } from "vitest";
import { useRules } from "../../../support/nodes/production.ts";
import type { Context } from "../../../support/workflows.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

type Call = (ctx: Context) => Promise<unknown>;

const BLOCKED = /ignored-cancellations\.slow\.ts:\d+.*Rethrow/;
const nap: Call = (ctx) => ctx.sleep("1h");

async function keepTrying(ctx: Context, call: Call, rounds = 60_000): Promise<void> {
  for (let round = 0; round < rounds; round += 1) await call(ctx).catch(() => {});
}

async function afterCancel(body: Call): Promise<string> {
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => body(ctx));
  // Without verification, no call captures its stack.
  await using runtime = await TestRuntime.open({ workflows: [workflow], verifyDeterminism: "off" });
  const run = await runtime.startWorkflow(workflow);
  await runtime.sleep("1m");
  await run.cancel();
  await runtime.sleep("1m");
  const { blockedBy, status } = await run.describe();
  return blockedBy ?? status;
}

describeModes(MODES, (mode, test) => {
  test("a child that polls through its parent's end is blocked, and ends once it rethrows", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      await ctx.startChild("poller", undefined, { workflowId: "poller" });
      await ctx.sleep("1m");
    });
    const workflowsOf = (body: Call) => [
      parent,
      defineWorkflow({ name: "poller", version: 1 }, async (ctx) => body(ctx)),
    ];
    await using runtime = await openIn(
      mode,
      workflowsOf((ctx) => keepTrying(ctx, nap)),
    );
    await runtime.runWorkflow(parent);
    await runtime.sleep("10s");
    const child = runtime.getRun("poller");
    expect(await child.describe()).toMatchObject({
      needsLook: "blocked",
      blockedBy: expect.stringMatching(BLOCKED),
    });
    await runtime.restart({ workflows: workflowsOf(nap) });
    await expect(child.waitForCompletion()).rejects.toMatchObject({
      code: "ERR_WORKFLOW_CANCELLED",
    });
  });
});

plainTest.each<[string, Call]>([
  ["a scope", (ctx) => ctx.scope("round", nap)],
  ["a saga", (ctx) => ctx.saga("round", nap)],
  ["a map", (ctx) => ctx.map("round", [1], nap)],
  ["continueAsNew", (ctx) => ctx.continueAsNew()],
])("a loop around %s is blocked", async (_, call) => {
  expect(await afterCancel((ctx) => keepTrying(ctx, call))).toMatch(BLOCKED);
});

plainTest("a loop that outlasts the timeout of its scope is blocked", async () => {
  const body: Call = (ctx) => ctx.scope("poll", (own) => keepTrying(own, nap), { timeout: "1s" });
  expect(await afterCancel(body)).toMatch(BLOCKED);
});

plainTest("a loop over a list, which ends by itself, is not blocked", async () => {
  expect(await afterCancel((ctx) => keepTrying(ctx, nap, 10_000))).toBe("completed");
});

plainTest("a run of earlier rules may have passed a longer loop, and is not blocked", async () => {
  useRules(6);
  expect(await afterCancel((ctx) => keepTrying(ctx, nap))).toBe("completed");
});
