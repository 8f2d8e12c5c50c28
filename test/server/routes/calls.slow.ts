/** Goal: a change requested over HTTP takes effect exactly once. Method: a real node and JSON. */
import { defineWorkflow, query, signal, update } from "raftwork";
import type { StartedAnswer } from "raftwork/server";
import { afterAll, beforeAll, expect, test } from "vitest";
import { got, openServed, type Served } from "../support/served.ts";

const cart = defineWorkflow(
  {
    name: "cart",
    version: 1,
    signals: { paid: signal<unknown>() },
    queries: { items: query<(unit: string) => string>() },
    updates: { add: update<(item: string) => number>() },
  },
  async (ctx, input: unknown) => {
    const items: string[] = [];
    ctx.onQuery("items", (unit) => `${items.length} ${unit}`);
    ctx.onUpdate("add", {
      validate: (item) => {
        if (item === "") throw new RangeError("no name");
      },
      handle: (_ctx, item) => items.push(item),
    });
    const payment = await ctx.waitForSignal("paid");
    if (payment === "bad") throw new RangeError("declined");
    return { input, payment };
  },
);

let served: Served;
beforeAll(async () => {
  served = await openServed([cart]);
});
afterAll(() => served[Symbol.asyncDispose]());

async function start(workflowId: string, input?: unknown): Promise<void> {
  const body = { workflow: "cart", workflowId, ...(input === undefined ? {} : { input }) };
  const { status } = await served.post("/runs", body);
  expect(status).toBe(201);
}

test("a start returns 201, or 200 if the run already exists", async () => {
  const body = { workflow: "cart", workflowId: "c-1", input: { cents: 9 }, memo: { by: "test" } };
  const first = await served.post<StartedAnswer>("/runs", body);
  expect([first.status, first.body]).toEqual([
    201,
    { workflowId: "c-1", runNumber: 1, started: true },
  ]);
  const second = await served.post<StartedAnswer>("/runs", body);
  expect([second.status, second.body.started]).toEqual([200, false]);
  const run = await served.get("/runs/c-1");
  expect(run.body["memo"]).toEqual({ by: "test" });
});

test("a start without an id is deduplicated by its idempotency key", async () => {
  const key = { "idempotency-key": "k-1" };
  const first = await served.post("/runs", { workflow: "cart" }, key);
  const second = await served.post("/runs", { workflow: "cart" }, key);
  expect([first.status, second.status, second.body["workflowId"]]).toEqual([201, 200, "k-1"]);
});

test("signals, queries and updates reach the run, repeated ones once", async () => {
  await start("c-2", "x");
  const key = { "idempotency-key": "add-tea" };
  const added = await served.post("/runs/c-2/updates/add", { input: "tea" }, key);
  const again = await served.post("/runs/c-2/updates/add", { input: "tea" }, key);
  expect([added.body, again.body]).toEqual([{ value: 1 }, { value: 1 }]);
  const requested = await served.post("/runs/c-2/queries/items", { input: "items" });
  expect([requested.status, requested.body]).toEqual([200, { value: "1 items" }]);
  const date = { json: "1970-01-01T00:00:00.000Z", meta: { values: ["Date"] } };
  const paid = await served.post("/runs/c-2/signals/paid?values=exact", { payload: date });
  expect([paid.status, paid.text]).toEqual([204, ""]);
  const result = await served.runtime.getRun("c-2").waitForCompletion();
  expect(result).toEqual({ input: "x", payment: new Date(0) });
});

test("cancel and terminate end a run, and record the reason", async () => {
  await start("c-3");
  await start("c-4");
  expect((await served.post("/runs/c-3/cancel", { reason: "changed mind" })).status).toBe(204);
  expect((await served.post("/runs/c-4/terminate", { reason: "by mistake" })).status).toBe(204);
  const cancelled = await served.get("/runs/c-3/result?wait=50s");
  expect(cancelled.body["status"]).toBe("cancelled");
  const terminated = await served.get("/runs/c-4/result?wait=50s");
  expect(terminated.body).toMatchObject({ status: "terminated", error: { message: "by mistake" } });
});

test("an ended run is started again with its original input", async () => {
  await start("c-5", { cents: 12 });
  const early = await served.post("/runs/c-5/rerun");
  expect([early.status, early.body["code"]]).toEqual([409, "ERR_WORKFLOW_ALREADY_STARTED"]);
  await served.post("/runs/c-5/signals/paid", { payload: "bad" });
  const failed = await served.get("/runs/c-5/result?wait=50s");
  expect(failed.body["status"]).toBe("failed");
  const again = await served.post("/runs/c-5/rerun");
  expect([again.status, again.body]).toEqual([
    201,
    { workflowId: "c-5", runNumber: 2, started: true },
  ]);
  await served.post("/runs/c-5/signals/paid", { payload: "good" });
  const result = await served.get("/runs/c-5/result?wait=50s");
  expect(result.body["value"]).toEqual({ input: { cents: 12 }, payment: "good" });
});

test("a paused run makes no progress until it is resumed", async () => {
  await start("c-paused");
  const paused = await served.post("/runs/c-paused/pause", { reason: "stocktaking" });
  expect(paused.status).toBe(204);
  const { body } = await served.get("/runs/c-paused");
  expect(body).toMatchObject({ waitingFor: "paused", standing: "Paused: stocktaking" });
  expect((await served.post("/runs/c-paused/resume")).status).toBe(204);
  expect((await served.get("/runs/c-paused")).body["waitingFor"]).toBe("operation");
});

test("retrying a run that is not blocked is harmless", async () => {
  await start("c-6");
  expect((await served.post("/runs/c-6/retry")).status).toBe(204);
});

test("a missing field is named as missing", async () => {
  const { detail } = (await served.post("/runs", {})).body;
  expect(detail).toBe("Expected workflow in the body to be present, got nothing");
});

test.each([
  ["/runs", { workflow: "none" }, 404, "ERR_WORKFLOW_NOT_REGISTERED"],
  ["/runs", { workflow: "cart", workflowid: "x" }, 400, "ERR_INVALID_ARGUMENT"],
  ["/runs", {}, 400, "ERR_INVALID_ARGUMENT"],
  ["/runs", { workflow: "cart", workflowId: "a\u001bb" }, 400, "ERR_INVALID_ARGUMENT"],
  ["/runs", { workflow: "cart", runTimeout: "soon" }, 400, "ERR_INVALID_ARGUMENT"],
  [
    "/runs",
    { workflow: "cart", workflowId: "c-7", ifRunning: "fail" },
    409,
    "ERR_WORKFLOW_ALREADY_STARTED",
  ],
  ["/runs/c-7/signals/other", {}, 400, "ERR_INVALID_ARGUMENT"],
  ["/runs/nobody/signals/paid", {}, 404, "ERR_WORKFLOW_NOT_FOUND"],
  ["/runs/c-7/updates/add", { input: "" }, 422, "ERR_UPDATE_REFUSED"],
  ["/runs/c-7/queries/none", {}, 404, "ERR_HANDLER_NOT_FOUND"],
  ["/runs/c-7/cancel", { why: "x" }, 400, "ERR_INVALID_ARGUMENT"],
  ["/runs/c-7/signals/paid", { payload: "x".repeat(2 ** 20) }, 413, "ERR_PAYLOAD_TOO_LARGE"],
])("an invalid POST %s is refused (%#)", async (path, body, status, code) => {
  await served.post("/runs", { workflow: "cart", workflowId: "c-7" });
  const answer = await served.post(path, body);
  expect(answer.body).toMatchObject({ status, code });
  expect(answer.status).toBe(status);
});

test.each([
  ["9007199254740993", 'write it as a string: "9007199254740993"'],
  ['"M\xfcller"', "the body to be UTF-8 text"],
  ["[1,]", "a syntax error: Unexpected token ']'"],
])("the input %s is refused, not changed", async (input, detail) => {
  const { status, body } = await got(`${served.server.url}api/v1/runs`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: Buffer.from(`{"workflow":"cart","workflowId":"inexact","input":${input}}`, "latin1"),
  });
  expect([status, body]).toMatchObject([400, { detail: expect.stringContaining(detail) }]);
  expect((await served.get("/runs/inexact")).status).toBe(404);
});
