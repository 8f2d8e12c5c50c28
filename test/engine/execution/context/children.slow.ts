/**
 * Goal: calls between runs, and their results. Method: a test runtime on virtual time; the
 * scenarios cover the other modes.
 */
import { defineWorkflow, signal, type WorkflowDefinition } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";

const double = defineWorkflow({ name: "double", version: 1 }, async (ctx, n: number) => {
  await ctx.sleep("1m");
  if (n < 0) throw new RangeError("negative");
  return ctx.step("double", () => n * 2);
});

const box = defineWorkflow(
  { name: "box", version: 1, signals: { put: signal<number>(), end: signal() } },
  async (ctx) => {
    const taken: number[] = [];
    ctx.onSignal("put", (_scoped, value) => {
      taken.push(value);
    });
    await ctx.waitForSignal("end");
    return taken;
  },
);

async function codeOf(work: Promise<unknown>): Promise<string | undefined> {
  try {
    await work;
  } catch (error) {
    return (error as { code?: string }).code ?? String(error);
  }
  return undefined;
}

async function eventsOf(run: { history(): AsyncIterable<{ type: string }> }): Promise<string[]> {
  const types: string[] = [];
  for await (const { type } of run.history()) types.push(type);
  return types;
}

describe("a child", () => {
  test("adds a start and an end event to its parent, which receives its result", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx, n: number) => {
      const child = await ctx.startChild(double, n, { workflowId: "child-1" });
      return [child.workflowId, child.runNumber, await child.waitForCompletion()];
    });
    await using runtime = await TestRuntime.open({ workflows: [parent, double] });
    const run = await runtime.startWorkflow(parent, 4);
    expect(await run.waitForCompletion()).toEqual(["child-1", 1, 8]);
    expect(await eventsOf(run)).toEqual(["RunStart", "Sent", "ChildEnded", "RunComplete"]);
  });

  test("knows its parent; a run that was started independently has none", async () => {
    const child = defineWorkflow({ name: "child", version: 1 }, async (ctx) => {
      await ctx.sleep(1);
      return ctx.parent;
    });
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      const other = await ctx.startWorkflow(child, undefined, { workflowId: "other" });
      return [await ctx.runChild(child), other.started, ctx.parent];
    });
    await using runtime = await TestRuntime.open({ workflows: [parent, child], replay: "always" });
    const result = await runtime.runWorkflow(parent, undefined, { workflowId: "p" });
    expect(result).toEqual([{ workflowId: "p", runNumber: 1 }, true, null]);
    expect(await runtime.getRun("other").waitForCompletion()).toBeNull();
  });

  test("that is not awaited may fail", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      await ctx.startChild(double, -1, { workflowId: "c" });
      await ctx.sleep("1h");
      return "fine";
    });
    await using runtime = await TestRuntime.open({ workflows: [parent, double] });
    expect(await runtime.runWorkflow(parent)).toBe("fine");
    expect(await codeOf(runtime.getRun("c").waitForCompletion())).toBe("ERR_WORKFLOW_FAILED");
  });

  test("may have children of its own, of the same workflow", async () => {
    const tree: WorkflowDefinition<number, number> = defineWorkflow(
      { name: "tree", version: 1 },
      async (ctx, depth: number): Promise<number> => {
        if (depth === 0) return 1;
        const halves = await Promise.all([
          ctx.runChild(tree, depth - 1),
          ctx.runChild(tree, depth - 1),
        ]);
        return halves.reduce((sum, one) => sum + one, 0);
      },
    );
    await using runtime = await TestRuntime.open({ workflows: [tree] });
    expect(await runtime.runWorkflow(tree, 4)).toBe(16);
  });
});

describe("a start or send that fails", () => {
  test("is reported to the caller, which can continue", async () => {
    const unknown = defineWorkflow({ name: "unknown", version: 1 }, async () => {});
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      const codes = [
        await codeOf(ctx.startChild(unknown)),
        await codeOf(ctx.runChild(double, (() => 1) as never)),
        await codeOf(ctx.getRun("nobody").signal("x")),
        await codeOf(ctx.getRun("nobody").cancel()),
        await codeOf(ctx.getRun(double, "box").signal("x")),
        await codeOf(ctx.startWorkflow(double, 1, { workflowId: "box" })),
        await codeOf(ctx.startChild(box, undefined, { workflowId: "box" })),
        await codeOf(ctx.runChild(double, -1)),
      ];
      await ctx.getRun(box, "box").signal("end");
      await ctx.sleep("1m");
      codes.push(await codeOf(ctx.getRun("box").signal("put", 1)));
      codes.push(await codeOf(ctx.getRun("box").cancel()));
      return codes;
    });
    await using runtime = await TestRuntime.open({
      workflows: [parent, double, box],
      replay: "always",
    });
    await runtime.startWorkflow(box, undefined, { workflowId: "box" });
    expect(await runtime.runWorkflow(parent)).toEqual([
      "ERR_WORKFLOW_NOT_REGISTERED",
      "ERR_UNSERIALIZABLE_VALUE",
      "ERR_WORKFLOW_NOT_FOUND",
      "ERR_WORKFLOW_NOT_FOUND",
      "ERR_WORKFLOW_ID_CONFLICT",
      "ERR_WORKFLOW_ID_CONFLICT",
      "ERR_WORKFLOW_ALREADY_STARTED",
      "ERR_WORKFLOW_FAILED",
      "ERR_RUN_ENDED",
      undefined,
    ]);
  });

  test.each<{ name: string; options: object; field: string }>([
    { name: "an unknown key", options: { parent: 1 }, field: "ctx.startChild.parent" },
    {
      name: "useExisting",
      options: { ifRunning: "useExisting" },
      field: "ctx.startChild.ifRunning",
    },
    {
      name: "another policy",
      options: { parentClosePolicy: "kill" },
      field: "ctx.startChild.parentClosePolicy",
    },
    { name: "another word", options: { cancellation: 1 }, field: "ctx.startChild.cancellation" },
    { name: "no id", options: { workflowId: "" }, field: "ctx.startChild.workflowId" },
  ])("an option with $name is refused by its name", async ({ options, field }) => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      await ctx.startChild(double, 1, options);
    });
    await using runtime = await TestRuntime.open({ workflows: [parent, double] });
    const run = await runtime.startWorkflow(parent);
    const failed: unknown = await run.waitForCompletion().catch((error: unknown) => error);
    expect(failed).toMatchObject({ cause: { code: "ERR_INVALID_ARGUMENT", field } });
  });
});

test("a run's messages arrive in call order, awaited or not", async () => {
  const sender = defineWorkflow({ name: "sender", version: 1 }, async (ctx) => {
    const target = ctx.getRun(box, "box");
    const sent: Promise<void>[] = [];
    for (let at = 0; at < 20; at += 1) {
      const one = target.signal("put", at);
      if (at % 3 === 0) await one;
      else sent.push(one);
    }
    await Promise.all(sent);
    await target.signal("end");
  });
  await using runtime = await TestRuntime.open({ workflows: [sender, box] });
  const run = await runtime.startWorkflow(box, undefined, { workflowId: "box" });
  await runtime.runWorkflow(sender);
  expect(await run.waitForCompletion()).toEqual(Array.from({ length: 20 }, (_, at) => at));
});

test("a run may signal itself", async () => {
  const own = defineWorkflow({ name: "own", version: 1 }, async (ctx) => {
    await ctx.getRun(ctx.workflowId).signal("x", 7);
    return ctx.waitForSignal<number>("x");
  });
  await using runtime = await TestRuntime.open({ workflows: [own] });
  expect(await runtime.runWorkflow(own)).toBe(7);
});

describe("when the parent ends", () => {
  const patient = defineWorkflow({ name: "patient", version: 1 }, async (ctx) => {
    try {
      await ctx.sleep("1d");
    } finally {
      await ctx.scope("clean", (scoped) => scoped.step("clean up", () => null), { shield: true });
    }
  });

  test.each<{ policy: "terminate" | "cancel" | "abandon"; status: string; cleaned: number }>([
    { policy: "terminate", status: "terminated", cleaned: 0 },
    { policy: "cancel", status: "cancelled", cleaned: 1 },
    { policy: "abandon", status: "completed", cleaned: 1 },
  ])("a child with the policy $policy is $status", async ({ policy, status, cleaned }) => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      await ctx.startChild(patient, undefined, { workflowId: "c", parentClosePolicy: policy });
    });
    await using runtime = await TestRuntime.open({ workflows: [parent, patient] });
    await runtime.runWorkflow(parent);
    await runtime.sleep("2d");
    expect((await runtime.getRun("c").describe()).status).toBe(status);
    expect(runtime.executions("clean up")).toBe(cleaned);
  });

  test("all its descendants are closed, however it ends", async () => {
    const middle = defineWorkflow({ name: "middle", version: 1 }, async (ctx, at: number) => {
      await ctx.runChild(patient, undefined, { workflowId: `leaf-${at}` });
    });
    const top = defineWorkflow({ name: "top", version: 1 }, async (ctx) => {
      await Promise.all(
        [1, 2, 3].map((at) => ctx.runChild(middle, at, { workflowId: `middle-${at}` })),
      );
    });
    await using runtime = await TestRuntime.open({ workflows: [top, middle, patient] });
    const run = await runtime.startWorkflow(top);
    await runtime.sleep("1m");
    expect((await runtime.listRuns({ status: "running" })).runs).toHaveLength(7);
    await run.terminate();
    await runtime.sleep("1m");
    expect((await runtime.listRuns({ status: "running" })).runs).toEqual([]);
  });
});

describe("when the parent is cancelled", () => {
  const slow = defineWorkflow({ name: "slow", version: 1 }, async (ctx) => {
    try {
      await ctx.sleep("1d");
    } finally {
      await ctx.scope("clean", (scoped) => scoped.sleep("1h"), { shield: true });
    }
  });

  test.each<{ cancellation: "wait" | "try" | "abandon"; child: string; hours: number }>([
    { cancellation: "wait", child: "cancelled", hours: 1 },
    { cancellation: "try", child: "cancelled", hours: 0 },
    { cancellation: "abandon", child: "completed", hours: 0 },
  ])("with $cancellation a child is $child", async ({ cancellation, child, hours }) => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      const from = ctx.now();
      const options = { workflowId: "c", cancellation, parentClosePolicy: "abandon" } as const;
      try {
        await ctx.runChild(slow, undefined, options);
      } catch (error) {
        const tookMs = ctx.now() - from;
        return [(error as { code?: string }).code, Math.floor(tookMs / 3_600_000)];
      }
      return [];
    });
    await using runtime = await TestRuntime.open({ workflows: [parent, slow], replay: "always" });
    const run = await runtime.startWorkflow(parent);
    await runtime.sleep("1m");
    await run.cancel();
    expect(await run.waitForCompletion()).toEqual(["ERR_CANCELLED", hours]);
    await runtime.sleep("2d");
    expect((await runtime.getRun("c").describe()).status).toBe(child);
  });

  test("a child whose start is in flight is started and then cancelled", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      const part = new AbortController();
      const started = ctx.scope("part", (scoped) => scoped.runChild(slow), {
        abortSignal: part.signal,
      });
      part.abort();
      return codeOf(started);
    });
    await using runtime = await TestRuntime.open({ workflows: [parent, slow] });
    expect(await runtime.runWorkflow(parent)).toBe("ERR_CANCELLED");
    const { runs } = await runtime.listRuns({ workflowName: "slow" });
    expect(runs.map(({ status }) => status)).toEqual(["cancelled"]);
  });
});

test("signal-with-start delivers the signal to a new run and to an existing one", async () => {
  const sender = defineWorkflow({ name: "sender", version: 1 }, async (ctx) => {
    for (const payload of [1, 2]) {
      const signal = { name: "put", payload } as const;
      await ctx.startWorkflow(box, undefined, { workflowId: "box", signal });
    }
    await ctx.getRun(box, "box").signal("end");
  });
  await using runtime = await TestRuntime.open({ workflows: [sender, box], replay: "always" });
  await runtime.runWorkflow(sender);
  expect(await runtime.getRun("box").waitForCompletion()).toEqual([1, 2]);
});

describe("continuing as new", () => {
  const count = defineWorkflow({ name: "count", version: 1 }, async (ctx, from: number) => {
    await ctx.sleep("1m");
    if (from < 3) return ctx.continueAsNew(from + 1);
    return [from, ctx.parent?.workflowId];
  });

  test("a child remains a child, and its parent receives the outcome of the last run", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) =>
      ctx.runChild(count, 0, { workflowId: "c" }),
    );
    await using runtime = await TestRuntime.open({ workflows: [parent, count] });
    expect(await runtime.runWorkflow(parent, undefined, { workflowId: "p" })).toEqual([3, "p"]);
    expect((await runtime.getRun("c").describe()).runNumber).toBe(4);
  });

  test("a parent closes the latest run of a child that has continued as new", async () => {
    const forever = defineWorkflow({ name: "forever", version: 1 }, async (ctx): Promise<void> => {
      await ctx.sleep("1h");
      return ctx.continueAsNew();
    });
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx, isFirst: boolean) => {
      if (!isFirst) return "went on";
      await ctx.startChild(forever, undefined, { workflowId: "f" });
      await ctx.sleep("150m");
      return ctx.continueAsNew(false);
    });
    await using runtime = await TestRuntime.open({ workflows: [parent, forever] });
    expect(await runtime.runWorkflow(parent, true)).toBe("went on");
    await runtime.sleep("1m");
    expect(await runtime.getRun("f").describe()).toMatchObject({
      runNumber: 3,
      status: "cancelled",
    });
  });
});
