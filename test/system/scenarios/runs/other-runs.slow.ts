/**
 * Goal: scenarios of calls between runs: children, signals, calls from steps. Method: one node and
 * three, in every mode.
 */
import { type AnyWorkflow, defineWorkflow, query, signal, update } from "raftwork";
import { expect } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { describeModes, eventsOf, MODES, openIn, type ScenarioRuntime } from "../support/modes.ts";

const page = defineWorkflow(
  { name: "page", version: 1, runTimeout: "1h" },
  async (ctx, what: "words" | "damaged" | "late") => {
    if (what === "late") await ctx.sleep("2h");
    return ctx.step(
      "read",
      () => {
        if (what === "damaged") throw new RangeError("page 7 is damaged");
        return 250;
      },
      { retry: { maximumAttempts: 1 } },
    );
  },
);

/** Waits for a day and cleans up for an hour. */
const patient = defineWorkflow({ name: "patient", version: 1 }, async (ctx) => {
  try {
    await ctx.sleep("1d");
    return "rested";
  } finally {
    await ctx.scope("clean", (scoped) => scoped.sleep("1h"), { shield: true });
  }
});

async function statusOf(runtime: ScenarioRuntime, workflowId: string): Promise<string> {
  return (await runtime.getRun(workflowId).describe()).status;
}

/** Lets time pass until no run is left. */
async function atRest(runtime: ScenarioRuntime): Promise<void> {
  for (let left = 100; left > 0; left -= 1) {
    if ((await runtime.listRuns({ status: "running" })).runs.length === 0) return;
    await runtime.sleep("1h");
  }
  throw new Error("runs are left");
}

describeModes(MODES, (mode, test) => {
  const open = (...workflows: AnyWorkflow[]): Promise<ScenarioRuntime> => openIn(mode, workflows);

  test("a run signals another one, a child its parent, and a step its own run", async () => {
    const child = defineWorkflow({ name: "child", version: 1 }, async (ctx, name: string) => {
      await ctx.getRun(ctx.parent?.workflowId ?? "").signal("news", `child ${name}`);
    });
    const news = defineWorkflow(
      { name: "news", version: 1, signals: { news: signal<string>() } },
      async (ctx) => {
        const received: string[] = [];
        ctx.onSignal("news", (_scoped, text) => {
          received.push(text);
        });
        await ctx.runChild(child, "a");
        await ctx.step("tell", ({ client, idempotencyKey }) =>
          client.getRun(ctx.workflowId).signal("news", "step", { signalId: idempotencyKey }),
        );
        await ctx.condition(() => received.length === 3);
        return received;
      },
    );
    const other = defineWorkflow({ name: "other", version: 1 }, async (ctx) => {
      await ctx.getRun(news, "n").signal("news", "other");
    });
    await using runtime = await open(news, child, other);
    const run = await runtime.startWorkflow(news, undefined, { workflowId: "n" });
    await runtime.runWorkflow(other);
    expect((await run.waitForCompletion()).toSorted()).toEqual(["child a", "other", "step"]);
  });

  test("a step queries and changes its own run, and the function sees the change after the await", async () => {
    const count = defineWorkflow(
      {
        name: "count",
        version: 1,
        queries: { total: query<() => number>() },
        updates: { add: update<(by: number) => number>() },
      },
      async (ctx) => {
        let total = 0;
        ctx.onQuery("total", () => total);
        ctx.onUpdate("add", {
          handle: (_scoped, by) => {
            total += by;
            return total;
          },
        });
        const seen = await ctx.step("add", async ({ client, idempotencyKey }) => {
          const own = client.getRun(count, ctx.workflowId);
          const added = await own.startUpdate("add", { input: 5, updateId: idempotencyKey });
          return [await added.result(), await own.query("total")];
        });
        return [...seen, total];
      },
    );
    await using runtime = await open(count);
    expect(await runtime.runWorkflow(count)).toEqual([5, 5, 5]);
  });

  test("a parent sees its child's outcome, and can handle a failure", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      const reported: (string | number | undefined)[] = [await ctx.runChild(page, "words")];
      const failed = await errorOf(ctx.runChild(page, "damaged"));
      reported.push(failed.code, (failed.cause as Error).name);
      reported.push(((failed.cause as Error).cause as Error).message);
      reported.push((await errorOf(ctx.runChild(page, "late"))).code);
      const ended = await ctx.startChild(patient, undefined, { workflowId: "ended" });
      reported.push((await errorOf(ended.waitForCompletion())).code);
      const cancelled = await ctx.startChild(patient, undefined, { workflowId: "cancelled" });
      await cancelled.cancel({ reason: "enough" });
      reported.push((await errorOf(cancelled.waitForCompletion())).code);
      return reported;
    });
    await using runtime = await open(parent, page, patient);
    const run = await runtime.startWorkflow(parent);
    await runtime.sleep("3h");
    await runtime.getRun("ended").terminate();
    expect(await run.waitForCompletion()).toEqual([
      250,
      "ERR_WORKFLOW_FAILED",
      "StepFailedError",
      "page 7 is damaged",
      "ERR_WORKFLOW_TIMED_OUT",
      "ERR_WORKFLOW_TERMINATED",
      "ERR_WORKFLOW_CANCELLED",
    ]);
  });

  test("a child whose id is in use is not started, also when the parent is replayed", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      const first = await errorOf(ctx.startChild(patient, undefined, { workflowId: "p" }));
      await ctx.waitForSignal("go");
      const second = await ctx.startChild(patient, undefined, {
        workflowId: "p",
        ifRunning: "terminateExisting",
        parentClosePolicy: "abandon",
      });
      return [first.code, second.runNumber];
    });
    await using runtime = await open(parent, patient);
    await runtime.startWorkflow(patient, undefined, { workflowId: "p" });
    const run = await runtime.startWorkflow(parent);
    await runtime.sleep("1m");
    await runtime.restart();
    await run.signal("go");
    expect(await run.waitForCompletion()).toEqual(["ERR_WORKFLOW_ALREADY_STARTED", 2]);
    expect(await statusOf(runtime, "p")).toBe("running");
    await atRest(runtime);
  });

  test("parallel children are started once, despite crashes in between", async () => {
    const part = defineWorkflow({ name: "part", version: 1 }, async (ctx, at: number) => {
      await ctx.sleep(`${at}s`);
      return ctx.step("work", () => at);
    });
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx, count: number) => {
      const parts = Array.from({ length: count }, (_, at) => ctx.runChild(part, at));
      return (await Promise.all(parts)).reduce((sum, one) => sum + one, 0);
    });
    await using runtime = await open(parent, part);
    const run = await runtime.startWorkflow(parent, 40);
    await runtime.sleep("20s");
    await runtime.restart();
    expect(await run.waitForCompletion()).toBe(780);
    expect((await runtime.listRuns({ workflowName: "part" })).runs).toHaveLength(40);
    const events = await eventsOf(run);
    expect(events.filter((event) => event.startsWith("Sent "))).toHaveLength(40);
    expect(events.filter((event) => event.startsWith("ChildEnded "))).toHaveLength(40);
  });

  test("when a parent ends, its children are terminated, cancelled or abandoned", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      for (const policy of ["terminate", "cancel", "abandon"] as const) {
        await ctx.startChild(patient, undefined, {
          workflowId: policy,
          parentClosePolicy: policy,
        });
      }
      await ctx.sleep("1h");
    });
    await using runtime = await open(parent, patient);
    const run = await runtime.startWorkflow(parent);
    await runtime.sleep("10m");
    await runtime.restart();
    await run.waitForCompletion();
    await atRest(runtime);
    expect(await statusOf(runtime, "terminate")).toBe("terminated");
    expect(await statusOf(runtime, "cancel")).toBe("cancelled");
    expect(await statusOf(runtime, "abandon")).toBe("completed");
  });

  test("a cancellation waits for a child, only requests its cancellation, or abandons it", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      const from = ctx.now();
      const ended = (["wait", "try", "abandon"] as const).map(async (cancellation) => {
        const options = { workflowId: cancellation, cancellation } as const;
        const child = ctx.runChild(patient, undefined, {
          ...options,
          parentClosePolicy: "abandon",
        });
        const { code } = await errorOf(child);
        return `${code} after ${Math.floor((ctx.now() - from) / 3_600_000)} h`;
      });
      return Promise.all(ended);
    });
    await using runtime = await open(parent, patient);
    const run = await runtime.startWorkflow(parent);
    await runtime.sleep("10m");
    await run.cancel();
    await runtime.sleep("10m");
    await runtime.restart();
    expect(await run.waitForCompletion()).toEqual([
      "ERR_CANCELLED after 1 h",
      "ERR_CANCELLED after 0 h",
      "ERR_CANCELLED after 0 h",
    ]);
    await atRest(runtime);
    expect(await statusOf(runtime, "wait")).toBe("cancelled");
    expect(await statusOf(runtime, "try")).toBe("cancelled");
    expect(await statusOf(runtime, "abandon")).toBe("completed");
  });

  test("parent and child resume whichever node dies, whether they are sleeping or active", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      const rested = await ctx.runChild(patient, undefined, { workflowId: "child" });
      return ctx.step("note", () => `it has ${rested}`);
    });
    await using runtime = await open(parent, patient);
    const run = await runtime.startWorkflow(parent);
    for (let left = 3; left > 0; left -= 1) {
      await runtime.sleep("7h");
      await runtime.restart();
    }
    expect(await run.waitForCompletion()).toBe("it has rested");
  });

  test("messages from one run to another arrive in call order", async () => {
    const target = defineWorkflow({ name: "target", version: 1 }, async (ctx) => {
      const seen: number[] = [];
      while (seen.at(-1) !== 11) seen.push(await ctx.waitForSignal<number>("next"));
      return seen;
    });
    const sender = defineWorkflow({ name: "sender", version: 1 }, async (ctx) => {
      const run = ctx.getRun("target");
      const sent: Promise<void>[] = [];
      for (let at = 0; at < 12; at += 1) {
        sent.push(run.signal("next", at));
        if (at % 4 === 3) await sent.at(-1);
      }
      await Promise.all(sent);
    });
    await using runtime = await open(target, sender);
    const run = await runtime.startWorkflow(target, undefined, { workflowId: "target" });
    await runtime.runWorkflow(sender);
    expect(await run.waitForCompletion()).toEqual(Array.from({ length: 12 }, (_, at) => at));
  });

  test("ending the root of a tree ends every level, and frees the workflow ids", async () => {
    const middle = defineWorkflow({ name: "middle", version: 1 }, async (ctx) =>
      ctx.runChild(patient, undefined, { workflowId: "machine 7" }),
    );
    const top = defineWorkflow({ name: "top", version: 1 }, async (ctx) =>
      ctx.runChild(middle, undefined, { workflowId: "middle" }),
    );
    await using runtime = await open(top, middle, patient);
    const run = await runtime.startWorkflow(top);
    await runtime.sleep("1h");
    await run.terminate();
    await runtime.sleep("61m");
    expect(await statusOf(runtime, "middle")).toBe("cancelled");
    expect(await statusOf(runtime, "machine 7")).toBe("cancelled");
    const next = { workflowId: "machine 7", ifRunning: "fail", ifClosed: "startNew" } as const;
    const again = await runtime.startWorkflow(patient, undefined, next);
    expect(again.runNumber).toBe(2);
    await atRest(runtime);
  });
});
