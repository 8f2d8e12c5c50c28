/**
 * Goal: an error keeps its meaning when `await using` wraps it in a SuppressedError, because the
 * disposal has thrown too. Method: resources whose disposal is a step, or fails.
 */
import { defineWorkflow, NonRetryableError, type WorkflowContext } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test as plainTest } from "vitest";
import { openWithLeader } from "../../../cluster/support/open.ts";
import { withRules } from "../../../support/nodes/levels.ts";
import { errorOf } from "../../../support/promises.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

class Declined extends Error {}

const lockOn = (ctx: WorkflowContext) => ({
  [Symbol.asyncDispose]: () => ctx.step("unlock", () => {}),
});
const broken = () => ({ [Symbol.asyncDispose]: () => Promise.reject(new Error("cannot close")) });

async function sleepWithLocks(ctx: WorkflowContext): Promise<void> {
  await using _outer = lockOn(ctx);
  await using _inner = lockOn(ctx);
  await ctx.sleep("1d");
}

const CANCELS: Record<string, [(ctx: WorkflowContext) => Promise<unknown>, status: string]> = {
  "its disposals are cancelled too": [sleepWithLocks, "cancelled"],
  "the disposals of its saga are cancelled too": [
    async (ctx) => ctx.saga("book", sleepWithLocks),
    "cancelled",
  ],
  "the disposals of its handler are cancelled too": [
    async (ctx) => {
      ctx.onSignal("go", sleepWithLocks);
      return ctx.sleep("1d");
    },
    "cancelled",
  ],
  "a disposal fails": [
    async (ctx) => {
      await using _connection = broken();
      await ctx.sleep("1d");
    },
    "failed",
  ],
  "it throws an error of its own before a cancelled disposal": [
    async (ctx) => {
      await using _lock = lockOn(ctx);
      await ctx.sleep("1d").catch(() => Promise.reject(new Declined()));
    },
    "failed",
  ],
};

describeModes(MODES, (mode, test) => {
  for (const [when, [body, status]] of Object.entries(CANCELS)) {
    test(`a cancelled run ends as ${status} if ${when}`, async () => {
      const job = defineWorkflow({ name: "job", version: 1 }, body);
      await using runtime = await openIn(mode, [job]);
      const run = await runtime.startWorkflow(job);
      if (when.includes("handler")) await run.signal("go");
      await runtime.sleep("1m");
      await run.cancel();
      await errorOf(run.waitForCompletion());
      expect((await run.describe()).status).toBe(status);
    });
  }

  test("a run goes on after the timeout of a scope whose disposals are cancelled", async () => {
    const job = defineWorkflow({ name: "job", version: 1 }, async (ctx) =>
      ctx.scope("locked", sleepWithLocks, { timeout: "1m" }).catch(({ code }) => code),
    );
    await using runtime = await openIn(mode, [job]);
    expect(await runtime.runWorkflow(job)).toBe("ERR_SCOPE_TIMEOUT");
  });

  test("a run goes on after the timeout of a scope whose handler has cancelled disposals", async () => {
    const job = defineWorkflow({ name: "job", version: 1 }, async (ctx) => {
      const listen = (own: WorkflowContext) => {
        own.onSignal("go", sleepWithLocks);
        return own.sleep("1d");
      };
      await ctx.scope("open", listen, { timeout: "1m" }).catch(() => {});
      return ctx.step("go on", () => "done");
    });
    await using runtime = await openIn(mode, [job]);
    const run = await runtime.startWorkflow(job);
    await run.signal("go");
    expect(await run.waitForCompletion()).toBe("done");
  });
});

plainTest(
  "a run of 0.6.0 fails if its disposals are cancelled, as on the nodes of that release",
  async () => {
    const job = defineWorkflow({ name: "job", version: 1 }, sleepWithLocks);
    const commandLevels = withRules(5);
    const cluster = await openWithLeader({ seed: 1, workflows: [job], commandLevels });
    const run = await cluster.wait(cluster.node("n1").startWorkflow(job));
    await cluster.advance(1000);
    await cluster.wait(run.cancel());
    await errorOf(cluster.wait(run.waitForCompletion()));
    expect((await cluster.wait(run.describe())).status).toBe("failed");
  },
);

plainTest.each([
  { what: "a NonRetryableError", error: new NonRetryableError("declined"), attempts: 1 },
  { what: "one of its nonRetryableErrors", error: new Declined(), attempts: 1 },
  { what: "another error", error: new Error("busy"), attempts: 3 },
])(
  "a step that throws $what and then fails to dispose is attempted $attempts times",
  async ({ error, attempts }) => {
    const pay = async () => {
      await using _connection = broken();
      await using _file = broken();
      throw error;
    };
    const job = defineWorkflow({ name: "job", version: 1 }, async (ctx) =>
      ctx.step("pay", pay, { retry: { maximumAttempts: 3, nonRetryableErrors: [Declined] } }),
    );
    await using runtime = await TestRuntime.open({ workflows: [job] });
    await errorOf(runtime.runWorkflow(job));
    expect(runtime.executions("pay")).toBe(attempts);
  },
);
