/**
 * Goal: a loop that catches its cancellation neither hangs its node nor passes for finished work.
 * Method: each endless loop gives up by itself after more rounds than the engine allows.
 */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { assert, expect, test as plainTest } from "vitest";
import { useRules } from "../../../support/nodes/production.ts";
import type { Context } from "../../../support/workflows.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

type Call = (ctx: Context) => Promise<unknown>;

const BLOCKED = /ignored-cancellations\.slow\.ts:\d+.*Rethrow/;
const nap: Call = (ctx) => ctx.sleep("1h");
const napper = defineWorkflow({ name: "napper", version: 1 }, async (ctx) => nap(ctx));

async function keepTrying(ctx: Context, call: Call, rounds = 60_000): Promise<void> {
  for (let round = 0; round < rounds; round += 1) await call(ctx).catch(() => {});
}

async function afterCancel(body: Call): Promise<string> {
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => body(ctx));
  // Without verification, no call captures its stack.
  await using runtime = await TestRuntime.open({
    workflows: [workflow, napper],
    verifyDeterminism: "off",
  });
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

describeModes(MODES, (mode, test) => {
  for (const children of [undefined, "resume"] as const)
    test(`a fork does not accept what a cancelled child has returned (${children})`, async () => {
      let isDown = true;
      const mails = defineWorkflow({ name: "mails", version: 1 }, async (ctx) => {
        let sent = 0;
        const send: Call = (own) => own.sleep("20s").then(() => (sent += 1));
        await keepTrying(ctx, send, 5);
        return sent;
      });
      const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
        const child = await ctx.startChild(mails);
        await ctx.sleep("50s");
        await ctx.step("report", () => assert(!isDown), { retry: { maximumAttempts: 1 } });
        return child.waitForCompletion();
      });
      await using runtime = await openIn(mode, [parent, mails]);
      const run = await runtime.startWorkflow(parent);
      await runtime.sleep("2m");
      isDown = false;
      expect(await (await run.fork({ children })).waitForCompletion()).toBe(5);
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

plainTest.each<[string, (ctx: Context) => Promise<() => Promise<unknown>>]>([
  [
    "a durable promise",
    async (ctx) => {
      const approval = ctx.promise("approval");
      return () => approval.value;
    },
  ],
  [
    "a child",
    async (ctx) => {
      const child = await ctx.startChild(napper);
      return () => child.waitForCompletion();
    },
  ],
])("a loop that waits for %s again is blocked", async (_, begin) => {
  expect(await afterCancel(async (ctx) => keepTrying(ctx, await begin(ctx)))).toMatch(BLOCKED);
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
