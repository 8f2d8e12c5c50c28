/**
 * Goal: scenarios of continue-as-new and signal-with-start. Method: one node and three, in every
 * mode.
 */
import {
  type ChildOptions,
  defineWorkflow,
  query,
  signal,
  update,
  WorkflowContinuedError,
  type WorkflowDefinition,
} from "raftwork";
import { expect, test } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { IS_FULL } from "../../../support/suite.ts";
import { attempts, describeModes, eventsOf, MODES, openIn } from "../support/modes.ts";

const counter = defineWorkflow({ name: "counter", version: 1 }, async (ctx, from: number) => {
  const next = await ctx.step("add", () => from + 1);
  if (next < 3) return ctx.continueAsNew(next);
  return { next, runNumber: ctx.runNumber };
});

interface Journal {
  readonly notes: readonly number[];
  readonly until: number;
}

/** Stores the numbers that it receives, and continues as new after every third one. */
const journal = defineWorkflow(
  {
    name: "journal",
    version: 1,
    signals: { note: signal<number>() },
    queries: { notes: query<() => number[]>() },
    updates: { add: update<(note: number) => number>() },
  },
  async (ctx, { notes: before, until }: Journal) => {
    const notes = [...before];
    ctx.onQuery("notes", () => notes);
    ctx.onSignal("note", (_scoped, note) => {
      notes.push(note);
    });
    ctx.onUpdate("add", { handle: (_scoped, note) => notes.push(note) });
    await ctx.condition(() => notes.length >= Math.min(until, before.length + 3));
    if (notes.length < until) return ctx.continueAsNew({ notes, until });
    return notes;
  },
);

const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

describeModes(MODES, (mode, test) => {
  test("a run continues as new under its id, with memo and attributes, and its handle follows", async () => {
    await using runtime = await openIn(mode, [counter]);
    const run = await runtime.startWorkflow(counter, 0, {
      workflowId: "c-1",
      memo: { by: "Ada" },
      attributes: { kind: "test" },
    });
    expect(run.runNumber).toBe(1);
    expect(await run.waitForCompletion()).toEqual({ next: 3, runNumber: 3 });
    expect(await run.describe()).toMatchObject({
      runNumber: 3,
      status: "completed",
      memo: { by: "Ada" },
      attributes: { kind: "test" },
    });
    const first = runtime.getRun(counter, "c-1", { runNumber: 1 });
    const events = ["RunStart", "Checkpoint step:add#0", "RunContinueAsNew"];
    expect(await eventsOf(first)).toEqual(events);
    expect((await first.describe()).status).toBe("continuedAsNew");
    const continued = await errorOf(first.waitForCompletion());
    expect(continued).toBeInstanceOf(WorkflowContinuedError);
    expect(continued).toMatchObject({ code: "ERR_WORKFLOW_CONTINUED", runNumber: 1 });
    const followed = await first.waitForCompletion({ followContinueAsNew: true });
    expect(followed).toMatchObject({ next: 3 });
    const alone = await errorOf(run.waitForCompletion({ followContinueAsNew: false }));
    expect(alone.code).toBe("ERR_WORKFLOW_CONTINUED");
  });

  test("a long loop across several runs ends with the right count", async () => {
    const [iterations, each] = [IS_FULL ? 600 : 180, 60];
    const loop = defineWorkflow({ name: "loop", version: 1 }, async (ctx, from: number) => {
      const count = await ctx.replicatedVar("count", from);
      while (count.value < from + each) await count.set(count.value + 1);
      return count.value < iterations ? ctx.continueAsNew(count.value) : count.value;
    });
    await using runtime = await openIn(mode, [loop]);
    const run = await runtime.startWorkflow(loop, 0);
    expect(await run.waitForCompletion()).toBe(iterations);
    const { runNumber, historyLength } = await run.describe();
    expect(runNumber).toBe(iterations / each);
    expect(historyLength).toBeLessThan(each + 5);
  });

  test("signals and updates that arrive during continue-as-new are handled once, in order", async () => {
    await using runtime = await openIn(mode, [journal]);
    const run = await runtime.startWorkflow(journal, { notes: [], until: 30 });
    for (const note of upTo(30)) {
      if (note % 5 === 4) expect(await run.update("add", note)).toBe(note + 1);
      else await run.signal("note", note);
    }
    expect(await run.waitForCompletion()).toEqual(upTo(30));
    expect((await run.describe()).runNumber).toBeGreaterThan(3);
    expect(await run.query("notes")).toEqual(upTo(30));
    const first = runtime.getRun(journal, run.workflowId, { runNumber: 1 });
    expect((await first.query("notes")).slice(0, 3)).toEqual([0, 1, 2]);
  });

  test("signals from many concurrent senders are all received", async () => {
    await using runtime = await openIn(mode, [journal]);
    const run = await runtime.startWorkflow(journal, { notes: [], until: 40 });
    const sent = upTo(40).map((note) =>
      note % 4 === 0 ? run.update("add", note) : run.signal("note", note),
    );
    await Promise.all(sent);
    const notes = await run.waitForCompletion();
    expect(notes.toSorted((one, other) => one - other)).toEqual(upTo(40));
  });

  test("a query sees everything sent before it, across any number of runs", async () => {
    await using runtime = await openIn(mode, [journal]);
    const run = await runtime.startWorkflow(journal, { notes: [], until: 100 });
    await Promise.all(upTo(20).map((note) => run.signal("note", note)));
    expect(await run.query("notes")).toHaveLength(20);
    expect(await runtime.getRun(journal, run.workflowId).query("notes")).toHaveLength(20);
    expect((await run.describe()).status).toBe("running");
  });

  test("the handle of an older chain of runs refers to that chain's last run", async () => {
    await using runtime = await openIn(mode, [counter]);
    const options = { workflowId: "c", ifClosed: "startNew" } as const;
    const first = await runtime.startWorkflow(counter, 0, options);
    expect(await first.waitForCompletion()).toEqual({ next: 3, runNumber: 3 });
    const second = await runtime.startWorkflow(counter, 1, options);
    expect(await second.waitForCompletion()).toEqual({ next: 3, runNumber: 5 });
    expect(await first.waitForCompletion()).toEqual({ next: 3, runNumber: 3 });
    expect((await first.describe()).runNumber).toBe(3);
    expect((await errorOf(first.signal("x"))).code).toBe("ERR_RUN_ENDED");
  });

  test("the next run starts after the handlers have finished", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx, before: string[]) => {
      const seen = [...before];
      ctx.onSignal<string>("work", async (scoped, name) => {
        seen.push(`begins ${name}`);
        const answer = await scoped.waitForSignal<string>("answer");
        await scoped.step("store", () => null);
        seen.push(`${name}: ${answer}`);
      });
      if (before.length > 0) return seen;
      await ctx.condition(() => seen.length > 0);
      return ctx.continueAsNew(() => seen);
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow, []);
    await run.signal("work", "a");
    await run.describe();
    expect((await run.describe()).runNumber).toBe(1);
    await run.signal("answer", "yes");
    expect(await run.waitForCompletion()).toEqual(["begins a", "a: yes"]);
    expect((await run.describe()).runNumber).toBe(2);
  });

  test("continue-as-new is suggested to a run, which follows the suggestion before its history is full", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx, from: number) => {
      let count = from;
      while (!ctx.history.continueAsNewSuggested) {
        await ctx.step("one", () => null);
        count += 1;
      }
      return count < 50 ? ctx.continueAsNew(count) : { count, length: ctx.history.length };
    });
    const full = defineWorkflow({ name: "full", version: 1 }, async (ctx) => {
      for (;;) await ctx.step("one", () => null);
    });
    await using runtime = await openIn(mode, [workflow, full], { historyEventsMax: 40 });
    const run = await runtime.startWorkflow(workflow, 0);
    expect(await run.waitForCompletion()).toEqual({ count: 57, length: 20 });
    const error = await errorOf(runtime.runWorkflow(full));
    expect(error.cause).toMatchObject({ code: "ERR_HISTORY_LIMIT" });
  });

  test("a run that is cancelled just before it continues as new ends as cancelled, after its cleanup", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx, isNext: boolean) => {
      if (isNext) {
        await ctx.sleep("1h");
        return "slept";
      }
      try {
        return await ctx.continueAsNew(true);
      } finally {
        await ctx.sleep("10s");
        await ctx.step("clean up", () => null);
      }
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow, false);
    await runtime.sleep("1s");
    await run.cancel({ reason: "enough" });
    const error = await errorOf(run.waitForCompletion());
    expect(error.code).toBe("ERR_WORKFLOW_CANCELLED");
    expect(attempts(runtime, "clean up")).toBe(1);
    const { runNumber, status } = await run.describe();
    expect({ runNumber, status }).toEqual({ runNumber: 2, status: "cancelled" });
  });

  test("a saga that continues as new runs no compensations", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx, isNext: boolean) => {
      if (isNext) return "done";
      return ctx.saga("order", async (saga) => {
        await saga.step("charge", () => 1, { compensate: () => {} });
        return saga.continueAsNew(true);
      });
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow, false);
    expect(await run.waitForCompletion()).toBe("done");
    const first = runtime.getRun(run.workflowId, { runNumber: 1 });
    const events = ["RunStart", "Checkpoint step:charge#0", "RunContinueAsNew"];
    expect((await eventsOf(first)).map((event) => event.replace(/ .*\//, " "))).toEqual(events);
  });

  test("a run moves to another version by continuing as new", async () => {
    const first = defineWorkflow({ name: "w", version: 1 }, async (ctx, text: string) =>
      ctx.continueAsNew(`${text}1`, { version: 2 }),
    );
    const second = defineWorkflow(
      { name: "w", version: 2 },
      async (ctx, text: string) => `${text}${ctx.workflowVersion}`,
    );
    await using runtime = await openIn(mode, [first, second]);
    expect(await runtime.runWorkflow(first, "v")).toBe("v12");
  });

  test("signal-with-start delivers the signal whether or not a run exists", async () => {
    await using runtime = await openIn(mode, [journal]);
    const start = (note: number, signalId?: string): ReturnType<typeof runtime.startWorkflow> =>
      runtime.startWorkflow(
        journal,
        { notes: [], until: 3 },
        { workflowId: "j", signal: { name: "note", payload: note, signalId } },
      );
    const run = await start(1);
    expect(run.started).toBe(true);
    expect((await start(2, "two")).started).toBe(false);
    expect((await start(2, "two")).started).toBe(false);
    expect(await eventsOf(runtime.getRun("j"))).toEqual(["RunStart", "Signal note", "Signal note"]);
    await start(3);
    expect(await run.waitForCompletion()).toEqual([1, 2, 3]);
    expect((await start(2, "two")).runNumber).toBe(1);
    const next = await start(4);
    expect([next.started, next.runNumber]).toEqual([true, 2]);
  });

  test("a run starts another with a signal, also while the previous run of that id is ending", async () => {
    const other = defineWorkflow({ name: "other", version: 1 }, async (ctx) => {
      const seen: unknown[] = [];
      ctx.onSignal("note", async (scoped, note) => {
        seen.push(note);
        // The second signal arrives after the function has returned, while this handler still runs.
        await scoped.sleep("15s");
      });
      await ctx.condition(() => seen.length > 0);
      return seen;
    });
    const sender = defineWorkflow({ name: "sender", version: 1 }, async (ctx) => {
      const started: number[] = [];
      for (const payload of [1, 2, 3]) {
        const options = { workflowId: "other", signal: { name: "note", payload } };
        const run = await ctx.startWorkflow(other, undefined, options);
        started.push(run.runNumber);
        await ctx.sleep("10s");
      }
      return started;
    });
    await using runtime = await openIn(mode, [other, sender]);
    const run = await runtime.startWorkflow(sender);
    const numbers = await run.waitForCompletion();
    expect(numbers[0]).toBe(1);
    const runs = await Promise.all(
      [...new Set(numbers)].map((runNumber) =>
        runtime.getRun(other, "other", { runNumber }).waitForCompletion(),
      ),
    );
    expect(runs.flat()).toEqual([1, 2, 3]);
  });

  test("a child that continues as new remains a child of its parent", async () => {
    const child = defineWorkflow({ name: "child", version: 1 }, async (ctx, left: number) => {
      await ctx.step("work", () => null);
      if (left > 0) return ctx.continueAsNew(left - 1);
      return [ctx.runNumber, ctx.parent?.workflowId];
    });
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx, isNext: boolean) => {
      if (isNext) return ctx.runChild(child, 2, { workflowId: "child" });
      await ctx.startChild(child, 0, { workflowId: "left", parentClosePolicy: "terminate" });
      return ctx.continueAsNew(true);
    });
    await using runtime = await openIn(mode, [child, parent]);
    const run = await runtime.startWorkflow(parent, false, { workflowId: "parent" });
    expect(await run.waitForCompletion()).toEqual([3, "parent"]);
  });

  test("many signal-with-start calls create one run that receives all signals", async () => {
    await using runtime = await openIn(mode, [journal]);
    const runs = await Promise.all(
      upTo(20).map((note) =>
        runtime.startWorkflow(
          journal,
          { notes: [], until: 20 },
          { workflowId: "j", signal: { name: "note", payload: note } },
        ),
      ),
    );
    expect(runs.filter(({ started }) => started)).toHaveLength(1);
    const notes = await runtime.getRun(journal, "j").waitForCompletion();
    expect(notes.toSorted((one, other) => one - other)).toEqual(upTo(20));
  });
});

test("continue-as-new is refused with invalid arguments, and in an update handler", async () => {
  const [mode] = MODES;
  if (mode === undefined) throw new Error("there is no mode");
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    const errors: unknown[] = [];
    for (const [input, options] of [
      [{ next: () => 1 }, undefined],
      [1, { version: 0 }],
      [1, { vesion: 1 }],
    ] as const) {
      try {
        await ctx.continueAsNew(input as never, options as never);
      } catch (error) {
        errors.push((error as { code: string }).code);
      }
    }
    ctx.onUpdate("next", { handle: async (scoped) => scoped.continueAsNew() });
    await ctx.waitForSignal("end");
    return errors;
  });
  await using runtime = await openIn(mode, [workflow]);
  const run = await runtime.startWorkflow(workflow);
  const error = await errorOf(run.update("next"));
  expect(error.cause).toMatchObject({ code: "ERR_CONTEXT_MISUSE" });
  await run.signal("end");
  expect(await run.waitForCompletion()).toEqual([
    "ERR_UNSERIALIZABLE_VALUE",
    "ERR_INVALID_ARGUMENT",
    "ERR_INVALID_ARGUMENT",
  ]);
});

describeModes(MODES, (mode, test) => {
  const watch = defineWorkflow({ name: "watch", version: 1 }, async (ctx, days: number) => {
    await ctx.sleep("23h");
    return days > 1 ? ctx.continueAsNew(days - 1) : null;
  });
  /** Starts a child on the first of three days, and another one with the same key on each. */
  const shopping = (options: ChildOptions, days: number): WorkflowDefinition<number, unknown> =>
    defineWorkflow({ name: "shop", version: 1 }, async (ctx, day: number) => {
      if (day === 1) await ctx.startChild(watch, days, { workflowId: "watch", ...options });
      await ctx.runChild(watch, 1);
      await ctx.sleep("1h");
      return day < 3 ? ctx.continueAsNew(day + 1) : null;
    });
  const kept = { keepOnContinueAsNew: true } as const;
  const children = [
    { options: {}, days: 9, second: "cancelled", last: "cancelled" },
    { options: kept, days: 9, second: "running", last: "cancelled" },
    {
      options: { ...kept, parentClosePolicy: "terminate" },
      days: 9,
      second: "running",
      last: "terminated",
    },
    {
      options: { ...kept, parentClosePolicy: "abandon" },
      days: 9,
      second: "running",
      last: "running",
    },
    { options: kept, days: 2, second: "running", last: "completed" },
  ] as const;
  for (const { options, days, second, last } of children) {
    const child = `a child of ${days} days with ${JSON.stringify(options)}`;
    test(`continue as new: ${child} is ${second}, and then ${last}`, async () => {
      const shop = shopping(options, days);
      await using runtime = await openIn(mode, [shop, watch]);
      const run = await runtime.startWorkflow(shop, 1, { workflowId: "shop" });
      await runtime.sleep("30h");
      await runtime.restart();
      expect((await runtime.getRun("watch").describe()).status).toBe(second);
      const { pendingOperations } = await run.describe();
      const inherited = pendingOperations.filter(({ key }) => key === "$child:watch");
      expect(inherited.map(({ kind }) => kind)).toEqual(second === "running" ? ["child"] : []);
      expect(await run.waitForCompletion()).toBeNull();
      await runtime.sleep("1m");
      expect((await runtime.getRun("watch").describe()).status).toBe(last);
    });
  }

  test("continue as new: keepOnContinueAsNew must be a boolean", async () => {
    const shop = shopping({ keepOnContinueAsNew: "yes" as never }, 1);
    await using runtime = await openIn(mode, [shop, watch]);
    const { message } = await errorOf(runtime.runWorkflow(shop, 1));
    expect(message).toContain("ctx.startChild.keepOnContinueAsNew");
  });
});
