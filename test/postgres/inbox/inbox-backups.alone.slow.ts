// Goal: a restored cluster delivers each row that was committed before its backup, exactly once.
// Method: runtimes in this process on a real server. A second delivery shows as a second signal.
import { stat, truncate } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { postgresLog } from "../../../src/postgres/index.ts";
import { backupOffline, restore } from "../../../src/runtime/backup.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { PostgresServer } from "../../support/processes/postgres.ts";
import { range } from "../../support/suite.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { collect, deploymentAt, echo } from "./inbox-deployment.ts";
import { newFile } from "./served-inbox.ts";

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start({ fsync: "off" });
});
afterAll(() => server[Symbol.asyncDispose]());

const logOf = ({ schema }) => postgresLog({ url: server.url(), schema });

async function restored(file: string) {
  const target = deploymentAt(server.url());
  await restore(file, { log: logOf(target) });
  const node = await target.open([collect, echo]);
  await node.cluster.release();
  return target;
}

test.each([
  { way: "running", backUp: (file, node) => node.backup(file) },
  {
    way: "offline",
    backUp: (file, _node, log) => backupOffline(file, { log }, new AbortController().signal),
  },
])("a $way backup has the rows that wait, are refused or await deletion", async ({ backUp }) => {
  const [source, file] = [deploymentAt(server.url()), newFile()];
  const { jobs, pool, sql } = source;
  const node = await source.open([collect]);
  await jobs.startWorkflow(pool, "echo", "é\0", { workflowId: "waits" });
  await jobs.signal(pool, "nobody", "item");
  const waiting = "waits waiting ERR_WORKFLOW_NOT_REGISTERED";
  const refused = "nobody refused ERR_WORKFLOW_NOT_FOUND";
  await source.expectLeft(waiting, refused);
  await sql(`create function S.keep() returns trigger language plpgsql as 'begin raise ''no''; end';
    create trigger keep before delete on S.inbox for each row execute function S.keep()`);
  const run = await node.startWorkflow(collect, 2, { workflowId: "list" });
  const { historyLength } = await run.describe();
  await jobs.signal(pool, "list", "item", "first");
  await expect.poll(() => run.describe()).not.toMatchObject({ historyLength });
  expect(await backUp(file, node, logOf(source))).toMatchObject({ includedInboxRows: 3 });

  const target = await restored(file);
  await target.jobs.signal(target.pool, "list", "item", "second");
  expect(await target.result("list")).toEqual(["first", "second"]);
  expect(await target.result("waits")).toBe("é\0");
  await target.expectLeft(refused);
});

test("backups in the middle of a backlog lose and repeat no row", async () => {
  const [source, items] = [deploymentAt(server.url()), range(1200)];
  const node = await source.open([collect]);
  await node.startWorkflow(collect, items.length, { workflowId: "list" });
  await source.sql(
    `insert into S.inbox (workflow_id, body) select 'list', json_build_object('signal',
    json_build_object('name', 'item', 'payload', item)) from unnest($1::integer[]) item`,
    [items],
  );
  const left = async () => (await source.admin().counts()).waiting.rows;
  await expect.poll(left, EVENTUALLY).toBeLessThan(items.length);
  const files = [newFile(), newFile()];
  for (const file of files) expect((await node.backup(file)).includedInboxRows).toBeGreaterThan(0);
  for (const file of files) {
    const target = await restored(file);
    await target.expectLeft();
    expect(await target.result("list")).toEqual(items);
  }
});

test("a directory takes a backup with rows only if they are discarded", async () => {
  const [source, file, dataDir] = [deploymentAt(server.url()), newFile(), temporaryDirectory()];
  const node = await source.open([]);
  await source.jobs.startWorkflow(source.pool, "echo");
  await node.backup(file);
  await expect(restore(file, { dataDir })).rejects.toMatchObject({ field: "discardInbox" });
  await restore(file, { dataDir, discardInbox: true });
});

test("a restore that fails leaves no row", async () => {
  const [source, target, file] = [
    deploymentAt(server.url()),
    deploymentAt(server.url()),
    newFile(),
  ];
  const node = await source.open([]);
  await source.jobs.startWorkflow(source.pool, "echo");
  await node.backup(file);
  await truncate(file, (await stat(file)).size - 1);
  await expect(restore(file, { log: logOf(target) })).rejects.toThrow("ends after");
  expect((await target.sql("select from S.inbox")).rows).toEqual([]);
});
