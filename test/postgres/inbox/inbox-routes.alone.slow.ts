// Goal: an operator sees and repairs the rows of the inbox over HTTP, in the metrics and at a
// backup. Method: a node on a real server.
import { afterAll, beforeAll, expect, test } from "vitest";
import { openServed } from "../../server/support/served.ts";
import { PostgresServer } from "../../support/processes/postgres.ts";
import { newFile, pay, REFUSED, servedInbox, WAITING } from "./served-inbox.ts";

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start({ fsync: "off" });
});
afterAll(() => server[Symbol.asyncDispose]());

test("rows are listed, retried and discarded, as far as the caller's role allows", async () => {
  const { runtime, caller, insert, get, post, logged } = await servedInbox(server.url());
  await insert({ a: REFUSED, b: WAITING, c: REFUSED });
  expect((await get("/inbox?status=refused&limit=1")).body).toMatchObject({
    counts: { waiting: { rows: 1 }, refused: { rows: 2, lastId: 3 } },
    rows: [{ workflowId: "a", body: JSON.stringify(REFUSED) }],
    next: 1,
  });
  caller.role = "read";
  const hidden = await get("/inbox?status=refused&limit=1&after=1");
  const error = { code: "ERR_WORKFLOW_NOT_FOUND", message: "The message is hidden" };
  expect(hidden.body).toEqual({ rows: [expect.objectContaining({ id: 3, error })], next: null });
  expect(hidden.text).not.toContain("secret");
  expect((await post("/inbox/retry", { ids: [1] })).status).toBe(403);

  caller.role = "operate";
  const run = await runtime.startWorkflow(pay, undefined, { workflowId: "a" });
  expect((await post("/inbox/retry", { ids: [1] })).body).toEqual({ rows: 1 });
  expect(await run.waitForCompletion()).toBe("secret");
  expect((await post("/inbox/discard", { ids: [3] })).status).toBe(403);

  caller.role = "admin";
  for (const body of [{}, { status: "refused" }, { ids: [1.5] }, { throughId: -1 }])
    expect((await post("/inbox/discard", body)).status).toBe(400);
  expect((await post("/inbox/discard", { ids: [] })).body).toEqual({ rows: 0 });
  await post("/inbox/discard", { ids: [3, 4] });
  expect(logged("audit").at(-2)).toMatchObject({ who: "ann", outcome: '1 of {"ids":[3,4]}' });
  await expect.poll(() => get("/inbox")).toMatchObject({ body: { rows: [{ id: 2 }] } });
});

test("the metrics and a backup count the rows", async () => {
  const { runtime, insert, metrics } = await servedInbox(server.url());
  expect(await runtime.backup(newFile())).not.toHaveProperty("includedInboxRows");
  await insert({ a: REFUSED, b: WAITING, c: REFUSED });
  await expect.poll(metrics).toContain('raftwork_inbox_rows{status="refused"} 2\n');
  expect(await metrics()).toMatch(/raftwork_inbox_oldest_age_seconds\{status="waiting"\} 3\d{3}\b/);
  expect(await runtime.backup(newFile())).toMatchObject({ includedInboxRows: 3 });
});

test("the embedded log says that it has no inbox", async () => {
  await using served = await openServed([]);
  for (const answer of [await served.get("/inbox"), await served.post("/inbox/retry")])
    expect(answer).toMatchObject({ status: 409, text: expect.stringContaining("has no inbox") });
});
