// Goal: a call of the inbox inserts only what a node would accept, and an application that makes it can be tested without a database.
import { expect, test } from "vitest";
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
