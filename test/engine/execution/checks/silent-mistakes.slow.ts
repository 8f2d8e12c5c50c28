/**
 * Goal: code that would lose work or hang without an error gets one warning. Method: each mistake
 * runs twice, beside its correct neighbours.
 */
import { defineGraph, defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import type { Context } from "../../../support/workflows.ts";

type Row = ReturnType<typeof newRow>;
type Bodies = Record<string, (ctx: Context, input: Row) => Promise<unknown>>;

const child = defineWorkflow({ name: "child", version: 1 }, async (ctx) => ctx.sleep("1h"));
const newRow = () => ({
  id: 7,
  state: "new",
  lines: [{ count: 1 }],
  tags: new Set<string>(),
  due: new Date(0),
});
const pay = (row: Row) => Object.assign(row, { state: "paid" });
const load = (ctx: Context) => ctx.step("load", newRow);

/** Runs the function twice. The signals "a" and "b" are sent if its code names them. */
async function warningsOf(body: Bodies[string], options: object = {}) {
  const lines: LogLine[] = [];
  const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx, row: Row) =>
    body(ctx as never, row),
  );
  const logger = recordingLogger(lines);
  await using runtime = await TestRuntime.open({
    workflows: [workflow, child],
    logger,
    ...options,
  });
  for (const workflowId of ["first", "second"]) {
    await runtime.startWorkflow(workflow, newRow(), { workflowId });
    await runtime.sleep("5m");
    for (const name of ["a", "b"])
      if (String(body).includes(`Signal("${name}"`))
        await runtime.getRun(workflowId).signal(name, newRow());
    await runtime.sleep("1d");
  }
  return lines.filter(
    ({ level, message }) => /warn|error/.test(level) && !message.includes("will be retried"),
  );
}

function testAll(message: string, { wrong, right }: { wrong: Bodies; right: Bodies }) {
  test.each(Object.entries(wrong))("warns once of %s", async (_, body) => {
    expect(await warningsOf(body)).toMatchObject([
      { message: expect.stringContaining(message), fields: { workflowId: "first" } },
    ]);
  });
  test.each(Object.entries(right))("accepts %s", async (_, body) => {
    expect(await warningsOf(body)).toEqual([]);
    expect(await warningsOf(body, { replay: "always" })).toEqual([]);
  });
}

describe("a step that changes a value", () => {
  const changes = (change: (row: Row) => unknown) => async (ctx: Context) => {
    const row = await load(ctx);
    await ctx.step("pay", async () => void change(await Promise.resolve(row)));
  };

  testAll("a step changed a value", {
    wrong: {
      "a field": changes(pay),
      "a new field": changes((row) => Object.assign(row, { receipt: 1 })),
      "a deleted field": changes((row) => Reflect.deleteProperty(row, "state")),
      "a nested field": changes((row) => row.lines.map((line) => (line.count += 1))),
      "a list": changes((row) => row.lines.pop()),
      "a set": changes((row) => row.tags.add("paid")),
      "a date": changes((row) => row.due.setTime(1)),
      "the input": (ctx, input) => ctx.step("pay", () => void pay(input)),
      "a signal": async (ctx) => {
        const row = await ctx.waitForSignal<Row>("a");
        await ctx.step("pay", () => void pay(row));
      },
      "a handler's signal": async (ctx) => {
        ctx.onSignal<Row>("a", (own, row) => own.step("pay", () => void pay(row)));
        await ctx.sleep("1h");
      },
      "a row that was loaded before an eviction": async (ctx) => {
        const row = await load(ctx);
        await ctx.waitForSignal("a");
        await ctx.step("pay", () => void pay(row));
      },
      "the rows of a long list": async (ctx) => {
        const rows = await ctx.step("load", () => Array.from({ length: 300 }, newRow));
        await ctx.map("rows", rows, (own, row) => own.step("pay", () => void pay(row)));
      },
      "a returned row, if the function continues with the old one": async (ctx) => {
        const row = await load(ctx);
        await ctx.step("pay", () => pay(row));
        expect(await ctx.step("save", () => row)).toEqual(pay(newRow()));
      },
    },
    right: {
      "a change by the function or a handler, also while a step runs": async (ctx) => {
        const row = pay(await load(ctx));
        ctx.onSignal("a", () => void row.tags.add("a"));
        await Promise.all([load(ctx).then(() => row.lines.pop()), load(ctx), ctx.sleep("1h")]);
        return row;
      },
      "a compensation that changes its argument": (ctx) =>
        ctx
          .saga("s", async (saga) => {
            await saga.step("load", newRow, { compensate: (row) => void pay(row) });
            throw new Error("undo");
          })
          .catch(() => {}),
      "a changed copy": changes((row) => pay({ ...row })),
      "a returned row that replaces the old one": async (ctx) => {
        let row = await load(ctx);
        row = await ctx.step("pay", () => pay(row));
        return ctx.step("save", () => row);
      },
      "a returned field that the function assigns": async (ctx, row) => {
        row.state = await ctx.step("pay", () => pay(row).state);
        return row;
      },
      "parallel steps that return their rows": async (ctx) => {
        const rows = await ctx.step("load", () => Array.from({ length: 30 }, newRow));
        await ctx.map("rows", rows, async (own, row) =>
          Object.assign(row, await own.step("pay", () => pay(row))),
        );
        return rows;
      },
      "a getter that the function adds": async (ctx, row) => {
        Object.defineProperty(row, "copy", { enumerable: true, get: () => [...row.lines] });
        await load(ctx);
      },
    },
  });

  test.each(["onEviction", "always"])(
    "names step, value and field with replay %s",
    async (replay) => {
      const fields = { keys: ["step:pay#0"], source: "step:load#0", field: "state" };
      expect(await warningsOf(changes(pay), { replay })).toMatchObject([{ fields }]);
    },
  );

  test.each([
    { field: "state", replay: "onEviction" },
    { field: "state", replay: "always" },
    { field: "receipt", replay: "onEviction" },
  ])(
    "warns when a replay ($replay) reads the $field that it has lost",
    async ({ field, replay }) => {
      const seen: unknown[] = [];
      const body = async (ctx: Context) => {
        const row = await load(ctx);
        await ctx.step("save", () => Object.assign(row, { [field]: "paid" }));
        await ctx.waitForSignal("a");
        await ctx.step("use", () => seen.push(Reflect.get(row, field)));
      };
      expect(await warningsOf(body, { replay })).toMatchObject([{ fields: { field } }]);
      expect(seen).not.toContain("paid");
    },
  );

  test("is not watched with the settings of production", async () => {
    expect(await warningsOf(changes(pay), { verifyDeterminism: "sampled" })).toEqual([]);
  });

  test("is not watched once the workflow has used up its share of work", async () => {
    const warnings = await warningsOf(async (ctx) => {
      const wide = Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`f${at}`, at]));
      for (let count = 0; count < 300; count += 1) await ctx.step("load", () => wide);
      await changes(pay)(ctx);
    });
    expect(warnings).toEqual([]);
  });

  test("accepts a graph node that changes its own state and config", async () => {
    const lines: LogLine[] = [];
    const graph = defineGraph<Row, { one: void; two: Row }>({
      name: "g",
      version: 1,
      start: "one",
      nodes: {
        one: (ctx, state) => ({
          update: { id: pay(state).id },
          nextNodes: [ctx.next("two", newRow())],
        }),
        two: (_ctx, _state, config) => void pay(config),
      },
    });
    await using runtime = await TestRuntime.open({
      workflows: [graph],
      logger: recordingLogger(lines),
    });
    await runtime.runWorkflow(graph, { initialState: newRow() });
    expect(lines.filter(({ level }) => level === "warn")).toEqual([]);
  });
});

describe("a scope that times out", () => {
  const timed = (ctx: Context, fn: (own: Context) => Promise<unknown>) =>
    ctx.scope("s", fn, { timeout: "1m" }).catch(() => {});

  testAll("cancelled nothing", {
    wrong: {
      "a wait on the outer context": (ctx) => timed(ctx, () => ctx.waitForSignal("never")),
      "a wait for a child that was started outside": async (ctx) => {
        const started = await ctx.startChild(child);
        await timed(ctx, () => started.waitForCompletion());
      },
      "a sleep on the outer context in a handler that outlives the function": async (ctx) => {
        ctx.onSignal("a", (own) => timed(own, () => own.sleep("1h")));
        await ctx.sleep("310s");
      },
    },
    right: {
      "a wait on its own context": (ctx) => timed(ctx, (own) => own.waitForSignal("never")),
      "a clean-up on the outer context": (ctx) =>
        timed(ctx, (own) => own.sleep("1h").catch(() => load(ctx))),
      "a shielded part": (ctx) =>
        timed(ctx, (own) => own.scope("in", (part) => part.sleep("1h"), { shield: true })),
      "a wait for its abort signal": (ctx) =>
        timed(ctx, (own) =>
          Promise.race([
            ctx.sleep("1h"),
            new Promise((end) => own.abortSignal.addEventListener("abort", () => end(0))),
          ]),
        ),
    },
  });
});

describe("an exclusive handler that waits", () => {
  const waits = (exclusive: boolean, timeout?: "1m") => async (ctx: Context) => {
    let [isApproved, isDone] = [false, false];
    const handle = async (own: Context) => {
      await (timeout
        ? own.condition(() => isApproved, { timeout })
        : own.condition(() => isApproved));
      isDone = true;
    };
    ctx.onSignal("a", { exclusive: true, handle });
    ctx.onSignal("b", { exclusive, handle: () => void (isApproved = true) });
    await ctx.condition(() => isDone);
  };

  testAll("only another exclusive handler", {
    wrong: {
      "a wait for another exclusive one": waits(true),
      "such a wait, while the function waits for the suggestion": async (ctx) => {
        let isApproved = false;
        const handle = async (own: Context) => void (await own.condition(() => isApproved));
        ctx.onSignal("a", { exclusive: true, handle });
        ctx.onSignal("b", { exclusive: true, handle: () => void (isApproved = true) });
        await ctx.condition(() => ctx.history.continueAsNewSuggested);
      },
    },
    right: { "a wait for an ordinary one": waits(false), "a timeout": waits(true, "1m") },
  });
});

describe("a condition", () => {
  const approved = new Set<string>();

  testAll("nothing in the run can make this condition true", {
    wrong: {
      "state outside the run": (ctx) => ctx.condition(() => approved.has(ctx.workflowId)),
      "a length of the history that was read before": async (ctx) => {
        const { history } = ctx;
        await ctx.condition(() => history.length > 100);
      },
      "state outside the run, after a wait for the history": async (ctx) => {
        await ctx.condition(() => ctx.history.length > 100, { timeout: "1s" });
        await ctx.condition(() => approved.has(ctx.workflowId));
      },
    },
    right: {
      "a wait for the suggestion": (ctx) => ctx.condition(() => ctx.history.continueAsNewSuggested),
      "a wait for the suggestion of a destructured history": async (ctx) => {
        const { history } = ctx;
        await ctx.condition(() => history.continueAsNewSuggested);
      },
      "a wait for the history's length": (ctx) => ctx.condition(() => ctx.history.length > 100),
      "a wait for the history's size in a helper, beside another condition": async (ctx, row) => {
        const isLarge = () => ctx.history.bytes > 1e6;
        await Promise.all([
          ctx.condition(() => row.state === "paid"),
          ctx.condition(() => isLarge()).then(() => pay(row)),
        ]);
      },
      "a wait for the cancellation": (ctx) => ctx.condition(() => false),
      "a branch that makes it true": async (ctx, row) => {
        await Promise.all([
          ctx.condition(() => row.state === "paid"),
          ctx.waitForSignal("a").then(() => pay(row)),
        ]);
      },
    },
  });
});

describe("a step that starts a run", () => {
  const starts = (attempts: number, hasId: boolean) => (ctx: Context) =>
    ctx.step("start", async ({ client, attempt, idempotencyKey }) => {
      await client.startWorkflow(child, undefined, hasId ? { workflowId: idempotencyKey } : {});
      if (attempt < attempts) throw new Error("try again");
    });

  testAll("may start it twice", {
    wrong: { "a retry without an id": starts(3, false) },
    right: { "a retry with an id": starts(3, true), "a single attempt": starts(1, false) },
  });
});
