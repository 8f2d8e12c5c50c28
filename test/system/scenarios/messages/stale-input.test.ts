/**
 * Goal: `continueAsNew` never loses what a handler has done, and blocks no run whose handlers have
 * ended. Method: an account continues as new while a deposit is at each stage, on virtual time.
 */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test, vi } from "vitest";
import { OWN_COMMAND_LEVELS } from "../../../../src/model/commands/command-levels.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

const AS_COPY = (ctx, state) => ctx.continueAsNew({ ...state });
const AS_FUNCTION = (ctx, state) => ctx.continueAsNew(() => ({ ...state }));
const BLOCKED = /stale-input.test.ts:\d+.* handler of "deposit".*continueAsNew\(\(\) => state\)/;

/** The step fails once, so that a deposit is in progress for ten minutes. */
function accountOf(renew, { exclusive = false } = {}) {
  return defineWorkflow({ name: "account", version: 1 }, async (ctx, state) => {
    const handle = async (own, amount) => {
      await own.step("book", ({ attempt }) => attempt > 1 || Promise.reject(new Error("busy")), {
        retry: { initialInterval: "10m", maximumInterval: "10m" },
      });
      return (state.balance += amount);
    };
    ctx.onQuery("balance", () => state.balance);
    ctx.onUpdate("deposit", { exclusive, handle });
    ctx.onSignal("deposit", { exclusive, handle: async (...call) => void (await handle(...call)) });
    await ctx.waitForSignal("renew");
    return renew(ctx, state);
  });
}

async function expectRenewed(runtime, balance) {
  await runtime.sleep("1h");
  const run = runtime.getRun("a");
  expect(await run.describe()).toMatchObject({ runNumber: 2, blockedBy: null });
  expect(await run.query("balance")).toBe(balance);
  expect(await runtime.countNeedsLook()).toMatchObject({ all: 0 });
}

describeModes(MODES, (mode, test) => {
  test("a copy that is passed during a deposit blocks the run, and a function repairs it without loss", async () => {
    await using runtime = await openIn(mode, [accountOf(AS_COPY)]);
    const run = await runtime.startWorkflow("account", { balance: 0 }, { workflowId: "a" });
    await run.startUpdate("deposit", { input: 100, updateId: "1" });
    await run.signal("renew");
    await runtime.sleep("1h");
    const blocked = { runNumber: 1, status: "running", blockedBy: expect.stringMatching(BLOCKED) };
    expect(await run.describe()).toMatchObject(blocked);
    await run.signal("deposit", 5);
    await runtime.restart({ workflows: [accountOf(AS_FUNCTION)] });
    await expectRenewed(runtime, 105);
    const repeat = await run.startUpdate("deposit", { input: 100, updateId: "1" });
    expect([100, 105]).toContain(await repeat.result());
  });

  test("a handler that starts after a copy was passed blocks the run", async () => {
    const closing = (renew) =>
      accountOf(async (ctx, state) => {
        try {
          await renew(ctx, state);
        } finally {
          await ctx.waitForSignal("closed");
        }
      });
    await using runtime = await openIn(mode, [closing(AS_COPY)]);
    const run = await runtime.startWorkflow("account", { balance: 0 }, { workflowId: "a" });
    for (const name of ["renew", "deposit", "closed"]) await run.signal(name, 7);
    await runtime.sleep("1h");
    expect((await run.describe()).blockedBy).toMatch(BLOCKED);
    expect(runtime.executions("book")).toBe(0);
    await runtime.restart({ workflows: [closing(AS_FUNCTION)] });
    await expectRenewed(runtime, 7);
  });

  test("a copy is accepted while the updates that have ended only wait for their answers", async () => {
    const counter = defineWorkflow({ name: "account", version: 1 }, async (ctx, { balance }) => {
      let count = 0;
      const handle = (_, amount) => {
        count += 1;
        return (balance += amount);
      };
      ctx.onQuery("balance", () => balance);
      ctx.onUpdate("deposit", { handle: async (own, amount) => handle(own, amount) });
      await ctx.condition(() => count >= 3);
      return ctx.continueAsNew({ balance });
    });
    await using runtime = await openIn(mode, [counter]);
    const run = await runtime.startWorkflow(counter, { balance: 0 }, { workflowId: "a" });
    await Promise.all([1, 2, 3, 4, 5].map((amount) => run.update("deposit", amount)));
    await expectRenewed(runtime, 15);
  });
});

async function renewWhileBooking(runtime) {
  const run = await runtime.startWorkflow("account", { balance: 0 }, { workflowId: "a" });
  await run.signal("deposit", 100);
  await run.signal("deposit", 5);
  await run.signal("renew");
  await runtime.sleep("1h");
  return run;
}

test.each([
  ["a function", AS_FUNCTION],
  ["the run's own input", (ctx, state) => ctx.continueAsNew(state)],
  [
    "a copy after the last handler",
    (ctx, state) => ctx.condition(ctx.allHandlersFinished).then(() => AS_COPY(ctx, state)),
  ],
])("a run that passes %s keeps every deposit", async (_, renew) => {
  for (const exclusive of [false, true]) {
    await using runtime = await TestRuntime.open({ workflows: [accountOf(renew, { exclusive })] });
    await renewWhileBooking(runtime);
    await expectRenewed(runtime, 105);
  }
});

test("a number that equals the run's input is a copy", async () => {
  const account = defineWorkflow({ name: "account", version: 1 }, async (ctx, balance) => {
    ctx.onSignal("deposit", (own, amount) => own.sleep("1m").then(() => void (balance += amount)));
    await ctx.waitForSignal("renew");
    return ctx.continueAsNew(balance);
  });
  await using runtime = await TestRuntime.open({ workflows: [account] });
  const run = await runtime.startWorkflow(account, 0, { signal: { name: "deposit", payload: 1 } });
  await run.signal("renew");
  await runtime.sleep("1h");
  expect((await run.describe()).blockedBy).toMatch(BLOCKED);
});

test("a buffered signal whose handler is registered just before the call blocks the run", async () => {
  const account = defineWorkflow({ name: "account", version: 1 }, async (ctx, { balance }) => {
    await ctx.waitForSignal("renew");
    ctx.onSignal("deposit", (_, amount) => void (balance += amount));
    return ctx.continueAsNew({ balance });
  });
  await using runtime = await TestRuntime.open({ workflows: [account] });
  expect((await (await renewWhileBooking(runtime)).describe()).blockedBy).toMatch(BLOCKED);
});

test.each([
  ["its own context", { status: "failed" }],
  ["the function's context", { blockedBy: expect.stringContaining("not in a handler") }],
])("a handler that continues as new with %s stops the run", async (which, expected) => {
  const account = defineWorkflow({ name: "account", version: 1 }, async (ctx, state) => {
    ctx.onSignal("renew", (own) => AS_COPY(which.includes("own") ? own : ctx, state));
    await ctx.waitForSignal("close");
  });
  await using runtime = await TestRuntime.open({ workflows: [account] });
  const run = await renewWhileBooking(runtime);
  expect(await run.describe()).toMatchObject({ runNumber: 1, ...expected });
});

test("a run of earlier rules continues with its copy", async () => {
  using _ = vi.spyOn(OWN_COMMAND_LEVELS, "rulesAt").mockReturnValue(6);
  await using runtime = await TestRuntime.open({ workflows: [accountOf(AS_COPY)] });
  await renewWhileBooking(runtime);
  await expectRenewed(runtime, 0);
});
