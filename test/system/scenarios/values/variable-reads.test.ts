/**
 * Goal: a program meets a lazy copy only as a last resort and recovers from it, and what runs only
 * while live changes no read. Method: one node and three, in every mode.
 */
import { types } from "node:util";
import { defineGraph, defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test as plainTest } from "vitest";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { CALL_MODES, describeModes, openIn } from "../support/modes.ts";

const datedRows = (length: number) => Array.from({ length }, (_, id) => ({ id, at: new Date(id) }));

/** So large that all reads after the eighth are lazy. */
const LARGE = [new Date(0), ...Array<number>(25_000).fill(0)];

/** Refuses a proxy in words of its own, as a native addon does. */
function native<T>(value: T): T {
  if (types.isProxy(value)) throw new TypeError("Expected an array");
  return value;
}

const times = (length: number, fn: () => unknown): number => Array.from({ length }, fn).length;
const quiet = () => ({ logger: recordingLogger([]) });

describeModes(CALL_MODES, (mode, test) => {
  test("a function that reads a hundred rows in each of a hundred rounds meets no proxy", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const rows = await ctx.replicatedVar("rows", datedRows(100));
      return times(100, () => native(rows.value));
    });
    await using runtime = await openIn(mode, [workflow]);
    expect(await runtime.runWorkflow(workflow)).toBe(100);
  });

  for (const call of ["query", "update"] as const) {
    test(`every ${call} can pass a large variable to what refuses a lazy copy`, async () => {
      const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
        const list = await ctx.replicatedVar("list", LARGE);
        const count = () => times(5, () => native(list.value));
        ctx.onQuery("count", count);
        ctx.onUpdate("count", { validate: () => void count(), handle: () => 5 });
        await ctx.waitForSignal("end");
      });
      await using runtime = await openIn(mode, [workflow], quiet());
      const run = await runtime.startWorkflow(workflow);
      for (let count = 0; count < 4; count += 1) expect(await run[call]("count")).toBe(5);
    });
  }

  test("after any failure, the next attempt of a step gets ordinary copies", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const list = await ctx.replicatedVar("list", LARGE);
      const pass = async () => {
        await Promise.resolve();
        return times(12, () => native(list.value));
      };
      // A killed leader takes an attempt with it.
      return ctx.step("pass", pass, { retry: { maximumAttempts: mode.cluster?.kills ? 4 : 2 } });
    });
    await using runtime = await openIn(mode, [workflow], quiet());
    expect(await runtime.runWorkflow(workflow)).toBe(12);
  });
});

plainTest("one warning for all runs names the variable that is read too often", async () => {
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    const list = await ctx.replicatedVar("list", LARGE);
    times(20, () => list.value);
  });
  const lines: LogLine[] = [];
  const logger = recordingLogger(lines);
  await using runtime = await TestRuntime.open({ workflows: [workflow], logger });
  await runtime.runWorkflow(workflow);
  await runtime.runWorkflow(workflow);
  expect(lines.filter(({ level }) => level === "warn")).toMatchObject([
    { message: expect.stringContaining("read its value once"), fields: { variable: "list" } },
  ]);
});

plainTest("a retry that has ended does not make later steps copy everything", async () => {
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    const list = await ctx.replicatedVar("list", LARGE);
    await ctx.step("pass", () => times(12, () => native(list.value)));
    return ctx.step("read", () => types.isProxy(list.value));
  });
  await using runtime = await TestRuntime.open({ workflows: [workflow], ...quiet() });
  expect(await runtime.runWorkflow(workflow)).toBe(true);
});

plainTest(
  "a retry whose ordinary copies take too long is followed by one with lazy copies",
  async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const list = await ctx.replicatedVar("list", LARGE);
      const loop = ({ attempt }) => {
        times(12, () => list.value);
        if (attempt === 1) throw new Error("503");
        return types.isProxy(list.value) ? attempt : new Promise(() => {});
      };
      return ctx.step("export", loop, { timeout: "2s", retry: { maximumAttempts: 3 } });
    });
    await using runtime = await TestRuntime.open({
      workflows: [workflow],
      stepGrace: 0,
      ...quiet(),
    });
    expect(await runtime.runWorkflow(workflow)).toBe(3);
  },
);

plainTest("a query that throws without a lazy copy is called once", async () => {
  let calls = 0;
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    ctx.onQuery("fails", () => {
      calls += 1;
      return structuredClone(() => {});
    });
    await ctx.waitForSignal("end");
  });
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  const run = await runtime.startWorkflow(workflow);
  await expect(run.query("fails")).rejects.toThrow("could not be cloned");
  expect(calls).toBe(1);
});

const serialize = (value: unknown): void => void JSON.stringify(value);
const serializeSoon = (value: unknown): void => void Promise.resolve(value).then(serialize);

/**
 * Takes a date, lets `observe` see the list, and changes the date after another read. Returns
 * whether the item has kept the change.
 */
async function keepsChange(ctx, observe): Promise<boolean> {
  const list = await ctx.replicatedVar("list", []);
  await list.append(...datedRows(6));
  const all = list.value;
  const { at } = all[0];
  await observe(all);
  await ctx.step("pause", () => {});
  at.setTime(list.value.length);
  return all[0].at.getTime() === 6;
}

plainTest.each([
  { name: "a log line", write: serialize, observe: (ctx, all) => ctx.logger.info({ all }, "") },
  {
    name: "a logger that writes after an await",
    write: serializeSoon,
    observe: (ctx, all) => ctx.logger.info({ all }, ""),
  },
  { name: "a child logger", write: serialize, observe: (ctx, all) => ctx.logger.child({ all }) },
  { name: "whenLive", observe: (ctx, all) => ctx.whenLive(() => serialize(all)) },
  {
    name: "whenLive with an await",
    observe: (ctx, all) => ctx.whenLive(() => serializeSoon(all)),
  },
])("$name has no effect on what the function reads", async ({ write = () => {}, observe }) => {
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) =>
    keepsChange(ctx, (all) => observe(ctx, all)),
  );
  const logger = {
    ...recordingLogger([]),
    info: write,
    child: (fields) => {
      write(fields);
      return logger;
    },
  };
  await using runtime = await TestRuntime.open({ workflows: [workflow], logger });
  expect(await runtime.runWorkflow(workflow)).toBe(true);
});

plainTest("a step that logs an item with the run's logger sees its own change", async () => {
  const written: string[] = [];
  const logger = {
    ...recordingLogger([]),
    info: ({ row }) => void (row && written.push(JSON.stringify(row))),
    child: () => logger,
  };
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    const list = await ctx.replicatedVar("list", datedRows(0));
    await list.append(...datedRows(1));
    await ctx.step("change", () => {
      const [row] = list.value;
      row.at.setUTCFullYear(2030);
      ctx.logger.info({ row }, "changed");
    });
  });
  await using runtime = await TestRuntime.open({ workflows: [workflow], logger });
  await runtime.runWorkflow(workflow);
  expect(written).toEqual([expect.stringContaining("2030")]);
});

plainTest("a listener of graph nodes has no effect on what the function reads", async () => {
  let rows: unknown;
  const graph = defineGraph({
    name: "g",
    version: 1,
    start: "split",
    nodes: {
      split: (ctx) => ({ nextNodes: [ctx.next("change"), ctx.next("report")] }),
      change: {
        flow: async (ctx) => {
          const observe = (all) => {
            rows = all;
            return ctx.sleep("2s");
          };
          return { update: { isKept: await keepsChange(ctx, observe) } };
        },
      },
      report: { flow: (ctx) => ctx.sleep("1s").then(() => ({ data: rows })) },
    },
  });
  await using runtime = await TestRuntime.open({ workflows: [graph] });
  runtime.events.on("graphNodeCompleted", () => {});
  expect(await runtime.runWorkflow(graph, { initialState: {} })).toEqual({ isKept: true });
});
