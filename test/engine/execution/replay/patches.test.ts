/**
 * Goal: a patch marker separates runs in progress from those that take the new branch, and gives
 * each run one permanent answer. Method: the old code runs for a while on one node; the next node
 * has the new code and the same disk.
 */
import { describe, expect, test } from "vitest";
import { replayHistory } from "../../../../src/testing/index.ts";
import { type Context, workflowOf } from "../../../support/workflows.ts";
import { commandsOf, Harness } from "../../support/harness.ts";

type Body = (ctx: Context) => Promise<unknown>;

const HOUR = 3_600_000;

/** Runs `before` for a while, then `after` on the same disk. */
async function change(
  { before, after }: { readonly before: Body; readonly after: Body },
  { forMs, signals = 0 }: { readonly forMs: number; readonly signals?: number },
) {
  const old = await Harness.open({ workflows: [workflowOf(before)] });
  const run = await old.start(workflowOf(before));
  for (let sent = 0; sent < signals; sent += 1) await old.wait(run.signal("go", sent));
  await old.advance(forMs);
  await old.crash();
  const { disk, scheduler } = old;
  const workflow = workflowOf(after);
  const node = await Harness.open({ workflows: [workflow], disk, scheduler });
  const next = node.get(workflow, run.workflowId);
  const result = await node.wait(next.waitForCompletion(), 48 * HOUR);
  return { result, node, next, workflow };
}

/** The new code: `add` is the added part. */
function patched(add: Body, rest: Body): Body {
  return async (ctx) => {
    const isPatched = await ctx.patched("change");
    if (isPatched) await add(ctx);
    return [isPatched, await rest(ctx)];
  };
}

const check: Body = (ctx) => ctx.step("check", () => "checked");

describe("a run takes the old branch", () => {
  test("when its history continues with the old branch", async () => {
    const rest: Body = async (ctx) => {
      await ctx.step("charge", () => 1);
      await ctx.sleep("1h");
      return ctx.step("ship", () => "shipped");
    };
    const { result, node } = await change(
      { before: rest, after: patched(check, rest) },
      { forMs: 60_000 },
    );
    expect(result).toEqual([false, "shipped"]);
    expect([...node.blocked, ...node.fatal]).toEqual([]);
  });

  test("when it sleeps right after the marker's position, and keeps its deadline", async () => {
    const rest: Body = async (ctx) => {
      await ctx.sleep("2h");
      return ctx.now();
    };
    const startedAt: number[] = [];
    const before: Body = async (ctx) => {
      startedAt.push(ctx.now());
      return rest(ctx);
    };
    const { result } = await change({ before, after: patched(check, rest) }, { forMs: HOUR });
    const [isPatched, endedAt] = result as [boolean, number];
    expect(isPatched).toBe(false);
    expect(endedAt - (startedAt[0] ?? 0)).toBeLessThan(2 * HOUR + 100);
  });

  test("when a step right after the marker's position waits for a retry, and keeps its attempt count", async () => {
    const rest: Body = (ctx) =>
      ctx.step(
        "flaky",
        ({ attempt }) => {
          if (attempt === 1) throw new Error("not yet");
          return attempt;
        },
        { retry: { initialInterval: "1h", maximumInterval: "1h", jitter: "none" } },
      );
    const { result } = await change({ before: rest, after: patched(check, rest) }, { forMs: 1000 });
    expect(result).toEqual([false, 2]);
  });

  test("in every iteration of a loop, once it has in one", async () => {
    const round = async (ctx: Context, log: unknown[], at: number): Promise<void> => {
      log.push(await ctx.step("work", () => at));
      await ctx.sleep("1h");
    };
    const before: Body = async (ctx) => {
      const log: unknown[] = [];
      for (let at = 0; at < 4; at += 1) await round(ctx, log, at);
      return log;
    };
    const after: Body = async (ctx) => {
      const log: unknown[] = [];
      for (let at = 0; at < 4; at += 1) {
        if (await ctx.scope("s", (scoped) => scoped.patched("change"))) await check(ctx);
        log.push(await ctx.patched("change"));
        await round(ctx, log, at);
      }
      return log;
    };
    const { result } = await change({ before, after }, { forMs: 1.5 * HOUR });
    expect(result).toEqual([0, 1, 2, 3].flatMap((at) => [false, at]));
  });

  test("before a condition of a parallel branch is evaluated", async () => {
    const flow =
      (isNew: boolean): Body =>
      async (ctx) => {
        const seen: string[] = [];
        const note = async (): Promise<void> => {
          if (isNew && (await ctx.patched("change"))) return;
          seen.push("note");
        };
        const waiting = ctx.condition(() => seen.length > 0).then(() => seen.push("condition"));
        seen.push("start");
        await Promise.all([note(), waiting]);
        await ctx.step("charge", () => 1);
        await ctx.sleep("1h");
        return seen;
      };
    const { result } = await change({ before: flow(false), after: flow(true) }, { forMs: 60_000 });
    expect(result).toEqual(["start", "note", "condition"]);
  });

  test("of two concurrently checked markers that were both added later", async () => {
    const before: Body = (ctx) =>
      Promise.all([ctx.step("a", () => 1), ctx.step("b", () => 2)]).then(async (both) => {
        await ctx.sleep("1h");
        return both;
      });
    const branch = async (ctx: Context, name: string, value: number): Promise<unknown> =>
      (await ctx.patched(name)) ? ctx.step(`new ${name}`, () => 0) : ctx.step(name, () => value);
    const after: Body = async (ctx) => {
      const both = await Promise.all([branch(ctx, "a", 1), branch(ctx, "b", 2)]);
      await ctx.sleep("1h");
      return both;
    };
    const { result } = await change({ before, after }, { forMs: 1000 });
    expect(result).toEqual([1, 2]);
  });
});

describe("a run takes the new branch", () => {
  test("when it had not reached the marker's position, even if it waits for a signal there", async () => {
    const rest: Body = (ctx) => ctx.waitForSignal("go", { timeout: "1h" });
    const first: Body = async (ctx) => {
      await ctx.sleep("1h");
      return rest(ctx);
    };
    const after: Body = async (ctx) => {
      await ctx.sleep("1h");
      return patched(check, rest)(ctx);
    };
    const { result } = await change({ before: first, after }, { forMs: 1000, signals: 1 });
    expect(result).toEqual([true, 0]);
  });

  test("again on every node and in every replay, also after the marker is removed", async () => {
    const rest: Body = async (ctx) => {
      await ctx.sleep("1h");
      return "done";
    };
    const withMarker = patched(check, rest);
    const withoutMarker: Body = async (ctx) => {
      await check(ctx);
      return rest(ctx);
    };
    const same = await change({ before: withMarker, after: withMarker }, { forMs: 1000 });
    expect(same.result).toEqual([true, "done"]);
    const gone = await change({ before: withMarker, after: withoutMarker }, { forMs: 1000 });
    expect(gone.result).toBe("done");
    const checkpoints = commandsOf(gone.node).filter(({ type }) => type === "Checkpoint");
    // The check is not made a second time.
    expect(checkpoints).toHaveLength(2);
  });

  test("also in the cleanup of a cancelled run", async () => {
    const workflow = workflowOf(async (ctx) => {
      try {
        return await ctx.sleep("1d");
      } catch {
        const isPatched = await ctx.patched("clean-up");
        return ctx.scope("undo", (scoped) => scoped.step("undo", () => isPatched), {
          shield: true,
        });
      }
    });
    const node = await Harness.open({ workflows: [workflow] });
    const run = await node.start(workflow);
    await node.wait(run.cancel());
    expect(await node.wait(run.waitForCompletion())).toBe(true);
  });
});

test("the recorded history of a run that ended in the old branch can be replayed", async () => {
  const before: Body = (ctx) => ctx.step("charge", () => "charged");
  const after: Body = async (ctx) => {
    const charged = await before(ctx);
    if (await ctx.patched("one")) await check(ctx);
    if (await ctx.patched("other")) await check(ctx);
    return charged;
  };
  const node = await Harness.open({ workflows: [workflowOf(before)] });
  const run = await node.start(workflowOf(before));
  await node.wait(run.waitForCompletion());
  const history = await Array.fromAsync(run.history());
  const report = await replayHistory(workflowOf(after), history as never);
  expect(report).toEqual({ events: 2, mismatches: [] });
});

test.each([5, 15, 25, 35])(
  "a step beside a marker runs once, if it ends after %d ms and commits come every 10",
  async (ms) => {
    const calls: string[] = [];
    const workflow = workflowOf((ctx) => {
      const charge = (name: string, takesMs: number) =>
        ctx.step(name, async () => {
          calls.push(name);
          await new Promise<void>((resolve) => node.scheduler.setTimeout(resolve, takesMs));
        });
      return Promise.all([charge("a", 5).then(() => ctx.patched("new")), charge("b", ms)]);
    });
    const node = await Harness.open({ workflows: [workflow], manual: true });
    const ended = node.start(workflow).then((run) => run.waitForCompletion());
    for (let commit = 0; commit < 10; commit += 1) {
      await node.advance(10);
      node.log.commit();
    }
    await node.wait(ended);
    expect(calls).toEqual(["a", "b"]);
  },
);

test("a handler that asks for a marker is finished after the function has returned", async () => {
  const handled: number[] = [];
  const workflow = workflowOf(async (ctx) => {
    ctx.onSignal<number>("item", {
      exclusive: true,
      handle: async (handler, item) => {
        await handler.patched(`change-${item}`);
        await handler.step("note", () => handled.push(item));
        await handler.sleep("1m");
      },
    });
    await ctx.sleep("1s");
  });
  const node = await Harness.open({ workflows: [workflow] });
  const run = await node.start(workflow);
  for (const item of [1, 2, 3]) await node.wait(run.signal("item", item));
  await node.wait(run.waitForCompletion(), HOUR);
  expect(handled).toEqual([1, 2, 3]);
});
