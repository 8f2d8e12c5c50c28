/**
 * Goal: a fork takes over the children that were open when its run ended. Method: one node and
 * three, in every mode.
 */
import {
  type ChildOptions,
  defineQueue,
  defineWorkflow,
  type WorkflowContext,
  type WorkflowDefinition,
} from "raftwork";
import { expect } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import {
  describeModes,
  MODES,
  openIn,
  type ScenarioRuntime,
  withArchive,
} from "../support/modes.ts";

/**
 * Returns the payload of the signal "go" and the number of its parent. Cleaning up takes an hour.
 */
const mail = defineWorkflow({ name: "mail", version: 1 }, async (ctx, to: string) => {
  try {
    return `${to} ${String(await ctx.waitForSignal("go"))} ${ctx.parent?.runNumber}`;
  } catch (error) {
    await ctx.scope("undo", (scoped) => scoped.sleep("1h"), { shield: true });
    throw error;
  }
});

/**
 * Starts a child, and fails until it is fixed; then it signals the child and returns its result.
 */
function selling(isMended: boolean, options: ChildOptions): WorkflowDefinition<undefined, string> {
  return defineWorkflow({ name: "sale", version: 1 }, async (ctx, _input: undefined) => {
    const child = await ctx.startChild(mail, "ada", options);
    await ctx.step("note", () => child.workflowId);
    if (!isMended) throw new Error("a bug");
    await child.signal("go", "sent");
    return child.waitForCompletion();
  });
}

async function failSale(runtime: ScenarioRuntime): Promise<void> {
  const run = await runtime.startWorkflow("sale", undefined, { workflowId: "sale" });
  expect(await errorOf(run.waitForCompletion())).toMatchObject({ cause: { message: "a bug" } });
  await runtime.sleep("1s");
}

/** Statuses of the runs of a workflow, the oldest first. */
async function statusesOf(runtime: ScenarioRuntime, workflowName: string): Promise<string[]> {
  const { runs } = await runtime.listRuns({ workflowName });
  return runs.toSorted((one, other) => one.runNumber - other.runNumber).map(({ status }) => status);
}

describeModes(withArchive(MODES), (mode, test) => {
  const closings = [
    { policy: "terminate", after: "0s", result: "ada sent 2", runs: ["terminated", "completed"] },
    { policy: "cancel", after: "0s", result: "ada sent 2", runs: ["cancelled", "completed"] },
    { policy: "cancel", after: "2h", result: "ada sent 2", runs: ["cancelled", "completed"] },
    { policy: "abandon", after: "2h", result: "ada sent 1", runs: ["completed"] },
  ] as const;
  for (const { policy, after, result, runs } of closings) {
    test(`fork: takes over a child with ${policy}, after ${after}`, async () => {
      const options = { parentClosePolicy: policy };
      await using runtime = await openIn(mode, [selling(false, options), mail]);
      await failSale(runtime);
      await runtime.restart({ workflows: [selling(true, options), mail] });
      await runtime.sleep(after);
      const noted = runtime.executions("note");
      const fork = await runtime.getRun("sale").fork();
      await runtime.restart();
      expect(await fork.waitForCompletion()).toBe(result);
      expect(await statusesOf(runtime, "mail")).toEqual(runs);
      expect(runtime.executions("note")).toBe(noted);
    });
  }

  test("fork: receives the end of a child that has ended meanwhile", async () => {
    const sale = (isMended: boolean): WorkflowDefinition<undefined, unknown[]> =>
      defineWorkflow({ name: "sale", version: 1 }, async (ctx, _input: undefined) => {
        const start = (workflowId: string) =>
          ctx.startChild(mail, workflowId, { workflowId, parentClosePolicy: "abandon" });
        const children = [await start("a"), await start("b"), await start("c")];
        if (!isMended) throw new Error("a bug");
        const codeOf = ({ code }: { code: string }): string => code;
        return Promise.all(children.map((child) => child.waitForCompletion().catch(codeOf)));
      });
    await using runtime = await openIn(mode, [sale(false), mail]);
    await failSale(runtime);
    await runtime.getRun("a").signal("go", "early");
    await runtime.getRun("b").terminate();
    await runtime.getRun("c").cancel();
    await runtime.restart({ workflows: [sale(true), mail] });
    const fork = await runtime.getRun("sale").fork({ workflowId: "other" });
    expect(await fork.waitForCompletion()).toEqual([
      "a early 1",
      "ERR_WORKFLOW_TERMINATED",
      "ERR_WORKFLOW_CANCELLED",
    ]);
    expect(await runtime.countRuns({ workflowName: "mail" })).toBe(3);
  });

  test("fork: a fork that fails again closes its child, and is forked too", async () => {
    await using runtime = await openIn(mode, [selling(false, {}), mail]);
    await failSale(runtime);
    await errorOf((await runtime.getRun("sale").fork()).waitForCompletion());
    await runtime.restart({ workflows: [selling(true, {}), mail] });
    await runtime.sleep("1s");
    expect(await (await runtime.getRun("sale").fork()).waitForCompletion()).toBe("ada sent 3");
    expect(await statusesOf(runtime, "mail")).toEqual(["cancelled", "cancelled", "completed"]);
  });

  test("fork: a child that the fork of its parent has restarted is not forked as well", async () => {
    const options = { workflowId: "mail" };
    await using runtime = await openIn(mode, [selling(false, options), mail]);
    await failSale(runtime);
    await runtime.restart({ workflows: [selling(true, options), mail] });
    await (await runtime.getRun("sale").fork()).waitForCompletion();
    const refusal = await errorOf(runtime.getRun("mail", { runNumber: 1 }).fork());
    expect(refusal.message).toMatch(/run 2 of "sale" does its work again/);
    expect(await statusesOf(runtime, "mail")).toEqual(["cancelled", "completed"]);
  });

  test("fork: restarts a child that was cancelled with its parent", async () => {
    const sale = defineWorkflow({ name: "sale", version: 1 }, async (ctx) =>
      ctx.runChild(mail, "ada", { workflowId: "mail" }),
    );
    await using runtime = await openIn(mode, [sale, mail]);
    const run = await runtime.startWorkflow(sale, undefined, { workflowId: "sale" });
    await runtime.sleep("1m");
    await run.cancel();
    await errorOf(run.waitForCompletion());
    const fork = await run.fork();
    await runtime.sleep("1m");
    await runtime.getRun("mail").signal("go", "again");
    expect(await fork.waitForCompletion()).toBe("ada again 2");
  });

  test("fork: does not restart a child that a cancelled scope abandoned", async () => {
    let isMended = false;
    const sale = defineWorkflow({ name: "sale", version: 1 }, async (ctx) => {
      await ctx
        .scope("short", (scoped) => scoped.runChild(mail, "ada", { cancellation: "abandon" }), {
          timeout: "1m",
        })
        .catch(() => null);
      const check = (): string => {
        if (!isMended) throw new Error("a bug");
        return "sold";
      };
      return ctx.step("check", check, { retry: { maximumAttempts: 1 } });
    });
    await using runtime = await openIn(mode, [sale, mail]);
    await errorOf(runtime.runWorkflow(sale, undefined, { workflowId: "sale" }));
    await runtime.sleep("1s");
    isMended = true;
    expect(await (await runtime.getRun("sale").fork()).waitForCompletion()).toBe("sold");
    await runtime.sleep("2h");
    expect(await statusesOf(runtime, "mail")).toEqual(["cancelled"]);
  });

  test("fork: a queued fork restarts its child when it is admitted", async () => {
    const queue = defineQueue({ name: "q", concurrency: 1 });
    const sale = defineWorkflow({ name: "sale", version: 1, queue }, async (ctx) =>
      ctx.runChild(mail, "ada", { workflowId: "mail" }),
    );
    await using runtime = await openIn(mode, [sale, mail]);
    const run = await runtime.startWorkflow(sale, undefined, { workflowId: "sale" });
    await runtime.sleep("1m");
    await run.terminate();
    await runtime.getQueue("q").pause();
    const fork = await run.fork({ queued: true });
    await runtime.sleep("2h");
    expect(await statusesOf(runtime, "mail")).toEqual(["cancelled"]);
    await runtime.getQueue("q").resume();
    await runtime.sleep("1m");
    await runtime.getRun("mail").signal("go", "late");
    expect(await fork.waitForCompletion()).toBe("ada late 2");
  });

  for (const { stop, stopped, charges, isRefused } of [
    { stop: "terminate", stopped: [undefined], charges: true, isRefused: true },
    { stop: "terminate", stopped: ["restart", "restart"], charges: true, isRefused: true },
    { stop: "terminate", stopped: ["resume"], charges: true, isRefused: false },
    { stop: "terminate", stopped: ["restart"], charges: false, isRefused: false },
    { stop: "cancel", stopped: [undefined], charges: true, isRefused: true },
    { stop: "cancel", stopped: ["resume"], charges: true, isRefused: false },
    { stop: "cancel", stopped: ["restart"], charges: false, isRefused: false },
  ] as const) {
    test(`fork: charges at most once after a ${stop} of queued forks with children: ${stopped.map(String).join()} (charged: ${charges})`, async () => {
      const keys = new Set<string>();
      let isFixed = false;
      const pay = defineWorkflow({ name: "pay", version: 1 }, async (ctx) => {
        if (charges)
          await ctx.step("charge", ({ idempotencyKey }) => void keys.add(idempotencyKey));
        if (!isFixed) throw new Error("a bug");
      });
      const queue = defineQueue({ name: "q", concurrency: 1 });
      const sale = defineWorkflow({ name: "sale", version: 1, queue }, async (ctx) =>
        ctx.runChild(pay),
      );
      await using runtime = await openIn(mode, [sale, pay]);
      await errorOf(runtime.runWorkflow(sale, undefined, { workflowId: "sale" }));
      isFixed = true;
      await runtime.getQueue("q").pause();
      for (const children of stopped) {
        const waiting = await runtime.getRun("sale").fork({ queued: true, children });
        await waiting[stop]();
        await errorOf(waiting.waitForCompletion());
      }
      expect(await statusesOf(runtime, "pay")).toEqual(["failed"]);
      await runtime.getQueue("q").resume();
      let fork = runtime.getRun("sale").fork({ children: "resume" });
      if (isRefused) {
        await expect(fork).rejects.toThrow(/child:pay#0.*run 1/);
        fork = runtime.getRun("sale", { runNumber: 1 }).fork({ children: "resume" });
      }
      await (await fork).waitForCompletion();
      expect(keys.size).toBe(charges ? 1 : 0);
    });
  }

  test("fork: a child that is resumed while it still cleans up gets afterFailure", async () => {
    let releases = 0;
    const stay = defineWorkflow({ name: "stay", version: 1 }, async (ctx) => {
      try {
        await ctx.sleep("1d");
      } finally {
        const cleanUp = async (scoped: WorkflowContext): Promise<void> => {
          await scoped.step("release", () => void (releases += 1));
          await scoped.sleep("1h");
        };
        await ctx.scope("leave", cleanUp, { shield: true });
      }
    });
    const trip = defineWorkflow({ name: "trip", version: 1 }, async (ctx) =>
      ctx.runChild(stay, undefined, { parentClosePolicy: "cancel" }),
    );
    await using runtime = await openIn(mode, [trip, stay]);
    const run = await runtime.startWorkflow(trip);
    await runtime.sleep("1m");
    await run.terminate();
    await runtime.sleep("1m");
    const before = releases;
    const fork = await run.fork({ children: "resume", afterFailure: "repeat" });
    await fork.waitForCompletion();
    expect(await statusesOf(runtime, "stay")).toEqual(["cancelled", "completed"]);
    expect(releases).toBeGreaterThan(before);
  });

  test("fork: handles of copied starts keep their generated workflow ids", async () => {
    const sale = defineWorkflow({ name: "sale", version: 1 }, async (ctx) => {
      const other = await ctx.startWorkflow(mail, "ada");
      const noted = await ctx.step("note", () => other.workflowId);
      await ctx.step("last", () => 1);
      return noted === other.workflowId;
    });
    await using runtime = await openIn(mode, [sale, mail]);
    expect(await runtime.runWorkflow(sale, undefined, { workflowId: "sale" })).toBe(true);
    for (const from of ["step:last#0", "step:last#0"]) {
      expect(await (await runtime.getRun("sale").fork({ from })).waitForCompletion()).toBe(true);
    }
  });
});
