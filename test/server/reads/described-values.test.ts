/**
 * Goal: a description shows every stored value, and a long list does not block the node. Method: a
 * real node, read directly and over HTTP.
 */
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { defineWorkflow } from "raftwork";
import { connect } from "raftwork/client";
import type { RunAnswer } from "raftwork/server";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { JoinedList } from "../../../src/model/runs/variable-value.ts";
import { decodePayload, encodePayload } from "../../../src/model/values/payload-codec.ts";
import { itemsOf } from "../../../src/util/base/assignments.ts";
import { cases } from "../../support/suite.ts";
import { openServed, type Served } from "../support/served.ts";

const at = new Date(0);
const log = defineWorkflow({ name: "log", version: 1 }, async (ctx, items: unknown[]) => {
  const list = await ctx.replicatedVar<unknown[]>("list", []);
  await Promise.all(items.map((item) => list.append(item)));
});
const relay = defineWorkflow({ name: "relay", version: 1 }, async (ctx, input: unknown) => {
  const signalled = await ctx.waitForSignal("go");
  const variable = await ctx.replicatedVar("all", await ctx.step("s", () => [input, signalled]));
  return variable.value;
});

let served: Served;
beforeAll(async () => {
  served = await openServed([log, relay]);
});
afterAll(() => served[Symbol.asyncDispose]());

test.each(["__proto__", "constructor", "prototype"])("the key %s is data", async (key) => {
  await using client = connect({ urls: served.server.url });
  const items = [{ [key]: 1 }, { at }, { [key]: { at } }];
  await client.runWorkflow(log, items, { workflowId: key });
  const value = { [key]: new Map([[{ [key]: undefined }, at]]) };
  const memo = { [key]: "a" };
  const run = await client.startWorkflow(relay, value, { memo });
  await run.signal("go", value);
  expect(isDeepStrictEqual(await run.waitForCompletion(), [value, value])).toBe(true);
  for (const caller of [served.runtime, client]) {
    const { variables } = await caller.getRun(key).describe();
    expect(isDeepStrictEqual(variables, { list: items })).toBe(true);
    const relayed = await caller.getRun(run.workflowId).describe();
    expect(isDeepStrictEqual(relayed.variables, { all: [value, value] })).toBe(true);
    expect(Object.entries(relayed.memo)).toEqual(Object.entries(memo));
  }
  expect((await served.get(`/runs/${key}`)).text).toContain(JSON.stringify({ list: items }));
  await served.post("/runs", {
    workflow: "log",
    workflowId: `plain-${key}`,
    input: [],
    memo,
    metadata: { [key]: "b" },
  });
  expect((await served.get(`/runs/plain-${key}`)).text).toContain(JSON.stringify({ [key]: "b" }));
  expect((await served.get(`/runs/plain-${key}`)).text).toContain(JSON.stringify(memo));
});

test.each(["directly", "over HTTP"])("other work runs while a list is read %s", async (way) => {
  const items = ["slow item", "slow item", "slow item"];
  const run = await served.runtime.startWorkflow(log, items);
  await run.waitForCompletion();
  const order: string[] = [];
  const { parse } = JSON;
  const parsing = vi.spyOn(JSON, "parse").mockImplementation((text) => {
    if (text !== '["slow item"]') return parse(text);
    // Stands for a large part.
    for (const until = performance.now() + 10; performance.now() < until;);
    order.push("part");
    setImmediate(() => order.push("other"));
    return parse(text);
  });
  onTestFinished(() => parsing.mockRestore());
  const { variables } =
    way === "directly"
      ? await run.describe()
      : (await served.get<RunAnswer>(`/runs/${run.workflowId}`)).body;
  expect(variables).toEqual({ list: items });
  expect(order.slice(0, 5)).toEqual(["part", "other", "part", "other", "part"]);
});

test("joined parts decode to the items of those that are lists (SEED=51)", async () => {
  const anything = fc.anything({
    key: fc.constantFrom("meta", "values", "0", "a.b", "€", "constructor"),
    values: [
      fc.constantFrom(1, undefined, at, ',"meta":{"values":', { a: 1, meta: { values: at } }),
    ],
    withMap: true,
    withSet: true,
    maxDepth: 2,
  });
  const property = fc.property(fc.array(fc.oneof(fc.array(anything), anything)), (parts) => {
    const payloads = parts.map((part) => encodePayload(part, { field: "", limitBytes: Infinity }));
    const list = new JoinedList();
    for (const payload of payloads) list.add(payload);
    const items = payloads.flatMap((payload) => itemsOf(decodePayload(payload, "")));
    expect(isDeepStrictEqual(decodePayload(list.payload(), ""), items)).toBe(true);
  });
  await fc.assert(property, { seed: 51, numRuns: cases(200) });
});
