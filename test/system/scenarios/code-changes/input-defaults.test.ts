/**
 * Goal: a replay reports the fields that a changed input schema adds and an open run lacks, and
 * nothing for a schema that has not changed. Method: a run starts with one schema, and its history
 * is replayed with another, by `replayHistory` and by the code of `raftwork replay`.
 */
import { type AnyWorkflow, defineGraph, defineWorkflow, type StandardSchemaV1 } from "raftwork";
import { recordHistory, replayHistory, TestRuntime } from "raftwork/testing";
import * as v from "valibot";
import { expect, test as plainTest } from "vitest";
import { z } from "zod";
import { replayAll } from "../../../../src/cli/runs/replay.ts";
import { Registry } from "../../../../src/engine/execution/operations/registry.ts";
import { parseRecording } from "../../../../src/model/runs/recorded-history.ts";
import { describeModes, MODES, openIn, type ScenarioRuntime } from "../support/modes.ts";

const orderWith = (input: StandardSchemaV1): AnyWorkflow =>
  defineWorkflow({ name: "order", version: 1, input }, async (ctx) => ctx.waitForSignal("paid"));

async function recorded(runtime: ScenarioRuntime, name: string, input: unknown): Promise<string> {
  const run = await runtime.startWorkflow(name, input, { workflowId: "o-1" });
  await runtime.sleep("1s");
  return recordHistory(run.history());
}

async function pathsOf(definition: AnyWorkflow, history: string): Promise<string[]> {
  return (await replayHistory(definition, history)).mismatches.map(({ path }) => path);
}

const order = z.object({ cents: z.number() });
const currency = z.string().default("EUR");

describeModes(MODES, (mode, test) => {
  test("a replay names the run, the field and the edit for a default that its input lacks", async () => {
    await using runtime = await openIn(mode, [orderWith(order)]);
    const history = await recorded(runtime, "order", { cents: 5 });
    const changed = orderWith(order.extend({ currency }));
    expect((await replayHistory(changed, history)).mismatches).toEqual([
      {
        key: "input",
        path: ".currency",
        difference: expect.stringMatching(/"o-1".*make the field optional/),
      },
    ]);

    const verdicts = (definition: AnyWorkflow) => {
      const registry = new Registry();
      registry.add(definition);
      const run = {
        events: parseRecording(history),
        runNumber: 1,
        pending: [],
        recorded: [],
        isComplete: false,
      };
      return Array.fromAsync(replayAll(registry, ReadableStream.from([run]), {}));
    };
    const reason = expect.stringMatching(/lacks input\.currency,.*make the field optional/);
    expect(await verdicts(changed)).toMatchObject([
      { workflowId: "o-1", outcome: "diverges", reason },
    ]);
    const repaired = orderWith(order.extend({ currency: z.string().optional() }));
    expect(await verdicts(repaired)).toMatchObject([{ outcome: "same" }]);
  });
});

const due = z.string().transform((text) => new Date(text));
const items = (item: z.ZodObject) => z.object({ items: z.array(item) });
let clock = 0;

plainTest.each<[string, StandardSchemaV1, unknown, StandardSchemaV1, string]>([
  [
    "in the items of a list",
    items(order),
    { items: [{ cents: 1 }, { cents: 2 }] },
    items(order.extend({ currency })),
    ".items[].currency",
  ],
  [
    "beside a transform",
    z.object({ due }),
    { due: "2027-01-01" },
    z.object({ due, currency }),
    ".currency",
  ],
  [
    "of the current time",
    order,
    { cents: 1 },
    order.extend({ at: z.number().default(() => (clock += 1)) }),
    ".at",
  ],
  [
    "that a transform adds",
    order,
    { cents: 1 },
    order.transform((one) => ({ ...one, fee: 1 })),
    ".fee",
  ],
  ["that callers must send", order, { cents: 1 }, order.extend({ unit: z.string() }), ".unit"],
  [
    "with a transform of its own",
    order,
    { cents: 1 },
    order.extend({ count: z.string().default("1").transform(Number) }),
    ".count",
  ],
  ["for the whole input", order.optional(), undefined, order.default({ cents: 1 }), ""],
  [
    "of valibot",
    v.object({}),
    {},
    v.object({ currency: v.optional(v.string(), "EUR") }),
    ".currency",
  ],
])("a new field %s is found", async (_name, before, input, after, path) => {
  await using runtime = await TestRuntime.open({ workflows: [orderWith(before)] });
  expect(await pathsOf(orderWith(after), await recorded(runtime, "order", input))).toEqual([path]);
});

plainTest.each<[string, StandardSchemaV1, unknown]>([
  ["a default of the current time", z.object({ at: z.number().default(() => (clock += 1)) }), {}],
  ["a transform to another type", z.object({ due, currency }), { due: "2027-01-01" }],
  ["a transform that removes a default", z.object({ currency }).transform(() => ({})), {}],
  [
    "a transform that renames a default",
    z.object({ currency }).transform((one) => ({ unit: one.currency })),
    {},
  ],
  ["a transform that wraps its input", z.any().transform((one: unknown) => ({ one })), {}],
  [
    "a transform whose keys depend on what it scales",
    order.transform(({ cents }) => ({ cents: cents * 100, ...(cents > 50 && { isLarge: true }) })),
    { cents: 1 },
  ],
  [
    "a transform that throws for its own output",
    z.any().transform((text: string) => ({ parts: text.split(",") })),
    "a,b",
  ],
  [
    "fields that may be undefined",
    z.object({
      any: z.unknown(),
      either: z.union([z.string(), z.undefined()]),
      made: z.string().transform(() => undefined),
    }),
    { any: undefined, either: undefined, made: "" },
  ],
  [
    "a default that skips the defaults inside it",
    z.object({ options: z.object({ currency }).partial().default({}) }),
    {},
  ],
  ["an asynchronous check", order.extend({ currency }).refine(async () => true), { cents: 1 }],
])("an unchanged schema with %s has no finding", async (_name, schema, input) => {
  const definition = orderWith(schema);
  await using runtime = await TestRuntime.open({ workflows: [definition] });
  expect(await pathsOf(definition, await recorded(runtime, "order", input))).toEqual([]);
});

plainTest("a new default in the initial state of a graph is found", async () => {
  const graphWith = (initialState: StandardSchemaV1<unknown, object>) =>
    defineGraph<object, { wait: void }>({
      name: "graph",
      version: 1,
      start: "wait",
      initialState,
      nodes: { wait: { flow: async (ctx) => void (await ctx.waitForSignal("go")) } },
    });
  await using runtime = await TestRuntime.open({ workflows: [graphWith(order)] });
  const history = await recorded(runtime, "graph", { initialState: { cents: 1 } });
  expect(await pathsOf(graphWith(order), history)).toEqual([]);
  expect(await pathsOf(graphWith(order.extend({ currency })), history)).toEqual([
    ".initialState.currency",
  ]);
});
