// Goal: a call of the inbox inserts only what a node would accept, and an application that makes it
// can be tested without a database.
import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { defineWorkflow, signal } from "../../src/index.ts";
import { inbox } from "../../src/postgres/index.ts";
import { TestCluster, TestInbox, TestRuntime } from "../../src/testing/index.ts";

const cents = z.number().transform((euros) => 100 * euros);
const order = defineWorkflow(
  { name: "order", version: 1, input: cents, signals: { paid: signal(cents) } },
  async (ctx, price) => price - (await ctx.waitForSignal("paid")),
);
const jobs = inbox({ interceptors: [{ metadata: () => ({ tenant: "a" }) }] });

test.each([TestRuntime, TestCluster])("rows reach a $name when they are delivered", async (kit) => {
  const interceptors = [{ metadata: () => ({ node: "yes" }) }];
  await using runtime = await kit.open({ workflows: [order], interceptors });
  const rows = await TestInbox.open(runtime);
  const { workflowId } = await jobs.startWorkflow(rows, order, 3);
  await jobs.signal(rows, workflowId, "paid", 2);
  expect(await runtime.countRuns({})).toBe(0);
  const [run] = await rows.deliver();
  expect(await run.waitForCompletion()).toBe(100);
  expect((await run.describe()).metadata).toEqual({ tenant: "a" });
  expect(await rows.deliver()).toEqual([]);
});

test("a row that would be refused fails the delivery, which then continues", async () => {
  await using runtime = await TestRuntime.open({ workflows: [order] });
  const rows = await TestInbox.open(runtime);
  await jobs.startWorkflows(rows, "order", [{ input: "one" }, { input: 1, workflowId: "b" }]);
  await expect(rows.deliver()).rejects.toMatchObject({ code: "ERR_VALIDATION_FAILED" });
  expect(await rows.deliver()).toMatchObject([{ workflowId: "b" }]);
});

test.each([
  { start: { input: "one" }, code: "ERR_VALIDATION_FAILED" },
  { start: { signal: { name: "paid", payload: "all" } }, code: "ERR_VALIDATION_FAILED" },
  { start: { signal: { name: "payed" } }, code: "ERR_INVALID_ARGUMENT" },
  { start: { workflowId: "a\tb" }, code: "ERR_INVALID_ARGUMENT" },
  { start: { priority: 1 }, code: "ERR_INVALID_ARGUMENT" },
  { start: { version: 1 }, code: "ERR_INVALID_ARGUMENT" },
  { start: { delay: "1s" }, code: "ERR_INVALID_ARGUMENT" },
  { start: { callTimeout: "1s" }, code: "ERR_INVALID_ARGUMENT" },
  { start: { memo: { done: () => {} } }, code: "ERR_UNSERIALIZABLE_VALUE" },
  { start: { memo: { text: "x".repeat(2 ** 20) } }, code: "ERR_PAYLOAD_TOO_LARGE" },
])("one invalid start inserts none: $start", async ({ start, code }) => {
  const statements = [];
  const tx = { query: async (text) => statements.push(text) };
  const inserted = jobs.startWorkflows(tx, order, [{ input: 1 }, { input: 2, ...start }]);
  await expect(inserted).rejects.toMatchObject({ code, index: 1 });
  expect(statements).toEqual([]);
});

test.each([
  { name: "is left out", tx: order },
  { name: "has a query that is no function, as in Drizzle", tx: { query: {} } },
  { name: "builds a statement without executing it", tx: (...parts) => ({ parts }) },
  { name: "resolves with a builder", tx: async () => ({ execute: () => {} }) },
  { name: "does not return its result", tx: async () => {} },
  { name: "is a builder itself, as in Knex", tx: Object.assign(async () => [], { raw: () => {} }) },
])("a transaction that $name is refused", async ({ tx }) => {
  await expect(jobs.startWorkflow(tx, order, 1)).rejects.toMatchObject({ field: "inbox: tx" });
});

test("a cancel reaches the run of the start before it", async () => {
  await using runtime = await TestRuntime.open({ workflows: [order] });
  const rows = await TestInbox.open(runtime);
  const { workflowId } = await jobs.startWorkflow(rows, order, 3);
  await jobs.cancel(rows, workflowId, { reason: "ordered twice" });
  const [run] = await rows.deliver();
  await expect(run.waitForCompletion()).rejects.toThrow("was cancelled");
  const events = [];
  for await (const event of run.history()) events.push(event);
  expect(JSON.stringify(events)).toContain("ordered twice");
});

test.each([
  { args: [""], field: "cancel: workflowId" },
  { args: ["a", { reason: 7 }], field: "cancel.reason" },
  { args: ["a", { callTimeout: "1s" }], field: expect.stringContaining("cancel") },
])("an invalid cancel is refused: $args", async ({ args, field }) => {
  const tx = { query: async () => expect.unreachable() };
  await expect(jobs.cancel(tx, ...args)).rejects.toMatchObject({ field });
});

describe("calls on one transaction", () => {
  const slowly = z.number().refine(async (price) => (await nextTurn(price)) > 0);
  const checked = defineWorkflow(
    { name: "checked", version: 1, input: slowly, signals: { paid: signal(slowly) } },
    async () => {},
  );
  const paid = (payload) => ({ name: "paid", payload });
  // Each call has a mark, by which the connection knows its statement.
  const start = (mark) => ({ signal: paid(1), memo: { mark } });
  const starts = (mark) => [{ input: 1, ...start(mark) }, { input: 2 }];
  const CALLS = {
    start: (tx, mark) => jobs.startWorkflow(tx, order, 1, start(mark)),
    starts: (tx, mark) => jobs.startWorkflows(tx, order, starts(mark)),
    signal: (tx, mark) => jobs.signal(tx, mark, "paid", { mark }),
    cancel: (tx, mark) => jobs.cancel(tx, mark, { reason: mark }),
    slowStart: (tx, mark) => jobs.startWorkflow(tx, checked, 1, start(mark)),
    slowStarts: (tx, mark) => jobs.startWorkflows(tx, checked, starts(mark)),
    invalid: (tx) => jobs.startWorkflow(tx, order, "one"),
    invalidSlowly: (tx, mark) => jobs.startWorkflow(tx, checked, -1, start(mark)),
  };
  const names = Object.keys(CALLS);

  /** Returns a connection that notes the mark of each statement. */
  function connection() {
    const sent = [];
    const markOf = (lines) => /"(?:mark|reason)":"(\w+)"/.exec(lines)?.[1];
    return { sent, query: async (_text, [lines]) => sent.push(markOf(lines)) };
  }

  test.each([
    { way: "the transaction", wrap: (tx) => tx },
    {
      way: "a tag whose statement starts when it is awaited",
      // oxlint-disable-next-line unicorn/no-thenable -- as in Drizzle, Knex and postgres.js
      wrap: (tx) => (text, lines) => ({ then: (resolve) => resolve(tx.query(text, [lines])) }),
    },
  ])("insert in their order, before the program can roll back, given $way", async ({ wrap }) => {
    for (const pair of names.flatMap((a) => names.map((b) => [a, b]))) {
      const tx = connection();
      const calls = pair.map((name, at) => CALLS[name](wrap(tx), `${at}`));
      await Promise.all([Promise.reject(new Error("own")), ...calls]).catch(() => null);
      const sent = pair.flatMap((name, at) => (name === "invalid" ? [] : `${at}`));
      expect(tx.sent, pair.join()).toEqual(sent);
      const outcomes = (await Promise.allSettled(calls)).map(({ reason }) => reason?.code);
      expect(outcomes).toEqual(
        pair.map((name) => (name.startsWith("invalid") ? "ERR_VALIDATION_FAILED" : undefined)),
      );
    }
  });

  test("name the start that an asynchronous schema refuses", async () => {
    const inserted = jobs.startWorkflows(connection(), checked, [{ input: 1 }, { input: -1 }]);
    await expect(inserted).rejects.toMatchObject({ code: "ERR_VALIDATION_FAILED", index: 1 });
  });

  test("pass on the error of the database, whatever the schema says later", async () => {
    const tx = { query: () => Promise.reject(new Error("down")) };
    await expect(CALLS.invalidSlowly(tx, "a")).rejects.toThrow("down");
    await nextTurn();
  });
});

test("no error shows a URL that is passed by mistake", async () => {
  const url = "postgres://user:secret@localhost/shop";
  for (const call of [
    () => inbox(url),
    () => inbox({ url }),
    () => jobs.signal(url, "a", "paid"),
  ]) {
    const error = await Promise.resolve()
      .then(call)
      .catch((thrown) => thrown);
    expect(error).toMatchObject({
      code: "ERR_INVALID_ARGUMENT",
      message: expect.not.stringContaining("secret"),
    });
  }
});
