// Goal: an id whose run the limit has deleted stays taken on PostgreSQL, for every entry, on a new
// node and in a backup. Method: runtimes in this process, on a real server.
import { join } from "node:path";
import { defineWorkflow, type RuntimeOptions, WorkflowRuntime } from "raftwork";
import { connect } from "raftwork/client";
import { inbox, postgresLog } from "raftwork/postgres";
import { serve } from "raftwork/server";
import { afterAll, beforeAll, expect, test } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { PostgresServer, query } from "../../support/processes/postgres.ts";
import { errorOf } from "../../support/promises.ts";
import { EVENTUALLY } from "../../support/waiting.ts";

const id = { workflowId: "order-7" };
const DELETED = { code: "ERR_RESULT_DELETED", status: "completed" };
const pay = defineWorkflow({ name: "pay", version: 1, retention: "1d" }, async (_ctx, n) => n);

/** The short `age` makes the node scan every second. */
const open = (options: RuntimeOptions) =>
  WorkflowRuntime.open({
    ...options,
    workflows: [pay],
    retention: { age: "4s", runs: 0 },
    logLevel: "silent",
  });

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start({ fsync: "off" });
});
afterAll(() => server[Symbol.asyncDispose]());

test.each([false, true])("a deleted run keeps its id taken, with archive: %s", async (archive) => {
  const url = await server.createDatabase();
  const log = () => postgresLog({ url, archive, lease: "2m" });
  const directory = temporaryDirectory();
  const [file, dataDir] = [join(directory, "backup.rwb"), join(directory, "data")];
  {
    await using first = await open({ log: log() });
    await first.runWorkflow(pay, 10, id);
    await first.runWorkflow(pay, undefined, { workflowId: "void" });
    await expect.poll(() => first.countRuns(), EVENTUALLY).toBe(0);
  }
  await using runtime = await open({ log: log() });
  await inbox().startWorkflow({ query: (text, values) => query(url, text, values) }, pay, 10, id);
  await expect.poll(() => query(url, "select id from raftwork.inbox"), EVENTUALLY).toEqual([]);
  await using served = await serve(runtime, { port: 0 });
  await using client = connect({ urls: [served.url] });
  expect(await errorOf(client.runWorkflow(pay, 10, id))).toMatchObject(DELETED);
  expect((await client.startWorkflow(pay, 10, id)).runNumber).toBe(1);
  expect(await client.getRun("void").waitForCompletion()).toBeUndefined();
  expect((await fetch(`${served.url}api/v1/runs/order-7/result`)).status).toBe(410);

  await runtime.backup(file);
  await WorkflowRuntime.restore(file, { dataDir });
  await using restored = await open({ dataDir });
  expect(await errorOf(restored.runWorkflow(pay, 10, id))).toMatchObject(DELETED);

  await client.getRun("order-7").delete();
  expect((await runtime.startWorkflow(pay, 25, id)).started).toBe(true);
});
