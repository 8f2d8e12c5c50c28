// Goal: the inbox keeps its promises beside the application, its operators and its tools, and does
// not stand in their way. Method: one thing that they do in each test, with runtimes in this
// process on a real server.
import { join } from "node:path";
import { types } from "pg";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { defineWorkflow, WorkflowRuntime } from "../../../src/index.ts";
import { openDatabase } from "../../../src/postgres/database/database.ts";
import { openTables } from "../../../src/postgres/database/tables.ts";
import { InboxTableAdmin } from "../../../src/postgres/inbox/inbox-admin.ts";
import { BulkSearch } from "../../../src/postgres/inbox/inbox-bulks.ts";
import { PollPace } from "../../../src/postgres/inbox/inbox-pace.ts";
import { InboxTable } from "../../../src/postgres/inbox/inbox-table.ts";
import { postgresLog } from "../../../src/postgres/index.ts";
import { migrationSql } from "../../../src/postgres/migration.ts";
import { backupOffline } from "../../../src/runtime/backup.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { PostgresServer, query } from "../../support/processes/postgres.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { range } from "../../support/suite.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { expectWarning } from "../../support/warnings.ts";
import { collect, deploymentAt, echo } from "./inbox-deployment.ts";

const server = await PostgresServer.start({ fsync: "off" });
afterAll(() => server[Symbol.asyncDispose]());

const LOCKED = "has locked a row";
const item = (payload) => ({ name: "item", payload });
const urlOf = (user: string) => server.url().replace("test@", `${user}@`);

/** Returns a deployment whose tables exist, and which has no node. */
async function migrated(url = server.url(), role?: string) {
  const deployment = deploymentAt(url);
  if (role !== undefined) await deployment.sql(`create role ${role} login`);
  await deployment.sql(migrationSql(deployment.schema, role));
  return deployment;
}

test("calls in one Promise.all start no run if one of them makes the program roll back", async () => {
  const { jobs, begin, sql } = await migrated();
  // The schema answers after the statements that were sent before it.
  const input = z
    .number()
    .refine(async (count) => (await tx.query("").catch(() => null), count > 0));
  const checked = defineWorkflow({ name: "checked", version: 1, input }, async () => {});
  const calls = [
    (tx) => jobs.startWorkflows(tx, echo, [{ input: 1 }, { input: 2 }]),
    (tx) => jobs.startWorkflow(tx, checked, 1),
  ];
  const failing = [(tx) => jobs.signal(tx, "", "item"), (tx) => jobs.startWorkflow(tx, checked, 0)];
  const pairs = calls.flatMap((call) => failing.map((fail) => [call, fail]));
  // pg warns if the rollback comes while another query still waits, which is a matter of timing.
  expectWarning(/client is already executing a query/, { isOptional: true });
  const tx = await begin("commit");
  for (const pair of [
    ...pairs,
    ...pairs.map((one) => one.toReversed()),
    ...calls.map((call) => [(one) => one.query("select 1 / 0"), call]),
  ]) {
    await tx.query("begin");
    const made = pair.map((call) => call(tx));
    await Promise.all(made).catch(() => tx.query("rollback"));
    await Promise.allSettled(made);
  }
  await tx.query("commit");
  expect((await sql("select from S.inbox")).rows).toEqual([]);
});

describe("behind a bulk", () => {
  const BULK = 12_000;

  test("other rows pass in their order, unless the bulk has their workflow id", async () => {
    const { open, jobs, pool, insert, admin, result } = await migrated();
    const starts = range(BULK).map((at) => ({ input: at, workflowId: `bulk-${at}` }));
    await jobs.startWorkflows(pool, "missing", starts);
    await jobs.startWorkflows(pool, collect, [
      ...range(200).map((at) => ({ input: 1, workflowId: `second-${at}` })),
      { input: 2, workflowId: "list", signal: item("first") },
    ]);
    await jobs.signal(pool, "list", "item", "second");
    await jobs.startWorkflow(pool, collect, 1, { workflowId: "link" });
    await jobs.signal(pool, "link", "item", "clicked");
    await insert(null, { workflow: "echo" });
    await jobs.startWorkflows(pool, "missing", starts.slice(0, 200));
    const runtime = await open([echo, collect]);
    const started = [];
    runtime.events.on("workflowStarted", ({ workflowId }) => started.push(workflowId));
    await expect.poll(() => started.length, EVENTUALLY).toBe(203);
    expect(await admin().counts()).toMatchObject({ refused: { rows: 0 } });
    expect(started[0]).toBe("link");
    expect(started.slice(2)).toEqual([...range(200).map((at) => `second-${at}`), "list"]);
    expect([await result("link"), await result("list")]).toEqual([
      ["clicked"],
      ["first", "second"],
    ]);
  });

  test("a row passes also if the bulk has a savepoint for each of its rows", async () => {
    const { open, jobs, pool, sql } = await migrated();
    // A block with a handler has a savepoint.
    await sql(`do $$ begin for n in 1..3000 loop begin
      insert into S.inbox (workflow_id, body) values (n, '{"workflow": "echo"}');
      exception when unique_violation then end; end loop; end $$`);
    await jobs.startWorkflow(pool, echo, 1, { workflowId: "link" });
    const started = [];
    const runtime = await open([echo]);
    runtime.events.on("workflowStarted", ({ workflowId }) => started.push(workflowId));
    await expect.poll(() => started, EVENTUALLY).toContain("3000");
    expect(started.slice(0, started.indexOf("3000"))).toContain("link");
  });

  test.each([
    { where: "an earlier row", first: [null, "list"], second: ["list", null] },
    { where: "the later row", first: ["list", null], second: [null, "list"] },
  ])("the order holds if only the body of $where has the id", async ({ first, second }) => {
    const { open, sql, insert, expectLeft, result } = await migrated();
    const start = { workflow: "collect", input: 1, workflowId: first[1] };
    await sql(
      `insert into S.inbox (workflow_id, body)
        select null, '{"workflow": "echo"}'::json from generate_series(1, 2000) union all select $1, $2`,
      [first[0], start],
    );
    await insert(second[0], { signal: item("in time"), workflowId: second[1] });
    await open([echo, collect]);
    await expectLeft();
    expect(await result("list")).toEqual(["in time"]);
  });
});

describe("the migration", () => {
  test("waits for no transaction if it has nothing to do", async () => {
    const { schema, begin, sql } = await migrated(server.url(), "migrated");
    const { rows } = await sql("select tablename from pg_tables where schemaname = $1", [schema]);
    const tables = rows.map(({ tablename }) => `S.${tablename}`).join();
    await begin(`lock table ${tables} in row exclusive mode; select from S.ended_runs`);
    const session = await begin(`set lock_timeout = '1min'; ${migrationSql(schema, "migrated")}`);
    expect((await session.query("show lock_timeout")).rows).toEqual([{ lock_timeout: "1min" }]);
    const held =
      "select mode from pg_locks where pid = pg_backend_pid() and mode ~ '^(Share|.*Exclusive)Lock$' and locktype = 'relation' and relation >= 16384";
    expect((await session.query(held)).rows).toEqual([]);
  });

  test("gives up a change for which it has to wait, and makes it the next time", async () => {
    const { schema, jobs, begin, sql } = await migrated();
    await sql("drop index S.inbox_retry; drop view S.ended_runs");
    const writer = await begin("");
    await jobs.startWorkflow(writer, echo);
    await expect(sql(migrationSql(schema, undefined))).rejects.toMatchObject({ code: "55P03" });
    await writer.query("commit");
    await sql(migrationSql(schema, undefined));
    await sql("select 'S.inbox_retry'::regclass, 'S.ended_runs'::regclass");
  });
});

test("a transaction that makes the polls slow is named once, also to an ordinary user", async () => {
  const { open, jobs, pool, begin, sql, warnings, expectLeft } = await migrated(
    server.url(),
    "slowed",
  );
  await open([echo], { log: { url: urlOf("slowed") } });
  const dump = await begin("set transaction isolation level repeatable read; select 1");
  await sql(
    `insert into S.inbox (body) select '{}' from generate_series(1, 100000); delete from S.inbox`,
  );
  await expect.poll(() => warnings("a long transaction"), EVENTUALLY).not.toEqual([]);
  for (const _ of range(3)) {
    await jobs.startWorkflow(pool, echo);
    await expectLeft();
  }
  expect(warnings("a long transaction")).toMatchObject([
    { fields: { heldBy: `process ${dump.processID} of user test (neighbour)` } },
  ]);
});

test("slow polls do not fail if the user may not read pg_stat_activity", async () => {
  const url = await server.createDatabase();
  const { schema, sql } = await migrated(url, "hardened");
  await sql("revoke select on pg_stat_activity from public");
  const database = await openDatabase({ url: url.replace("test@", "hardened@"), schema });
  onTestFinished(() => database.close());
  const statements = vi.spyOn(database, "query");
  const [table, lines] = [new InboxTable(database), []];
  let now = 0;
  const pace = new PollPace({
    table,
    scheduler: { now: () => now },
    logger: recordingLogger(lines),
  });
  for (const _ of range(5)) {
    now += 60_000;
    await pace.polled([{ readMs: 50, hasMore: false }]);
  }
  expect(pace.isPaused).toBe(true);
  expect(lines).toEqual([]);
  // Each denial costs a connection, and a line in the server's log.
  expect(statements).toHaveBeenCalledOnce();
});

// A `statement_timeout` would end a statement that does, at every try.
test.each([
  { statistics: "missing", before: "", after: "" },
  { statistics: "of an empty table", before: "delete from S.inbox; analyze S.inbox", after: "" },
  { statistics: "of a small table", before: "analyze S.inbox", after: "" },
  { statistics: "right", before: "", after: "analyze S.inbox" },
])("no statement reads a whole backlog if the statistics are $statistics", async (when) => {
  const { schema, sql, begin } = await migrated();
  const insert = (count, status, key = "null") =>
    sql(`insert into S.inbox (workflow_id, body, status, order_key, retry_at, error)
      select n, '{}', '${status}', ${key}, now() + (${key} + 3600) * interval '1 s', ${status === "ready" ? "null" : "'{}'"}
      from generate_series(1, ${count}) n`);
  await sql(`alter table S.inbox set (autovacuum_enabled = off);
    insert into S.cluster (id) values (gen_random_uuid())`);
  await insert(50, "refused");
  await sql(when.before);
  await insert(50_000, "waiting", "n");
  await insert(50_000, "ready");
  await sql("insert into S.inbox (workflow_id, body) values ('last', '{}'), ('7', '{}')");
  await sql(when.after);

  const session = await begin("commit");
  session.setTypeParser(types.builtins.JSON, String);
  const READ = `select seq_tup_read + idx_tup_fetch as rows from pg_stat_xact_user_tables where relid = '${schema}.inbox'::regclass`;
  const rowsRead = async () => Number((await session.query(READ)).rows[0].rows);
  const table = new InboxTable({
    query: async (text, values) => {
      await session.query("begin");
      const before = await rowsRead();
      const { rows } = await session.query(text.replaceAll("raftwork.", `${schema}.`), values);
      expect((await rowsRead()) - before, text).toBeLessThan(45_000);
      await session.query("commit");
      return rows;
    },
  });
  const admin = new InboxTableAdmin(table);
  const bulks = new BulkSearch({ table, term: 1, scheduler: { now: () => 0 } });
  await table.advanceSequence();
  expect(await table.overview()).toMatchObject({ takenAt: null, hasWaiting: true });
  await table.signals();
  await table.wakeFirsts();
  await bulks.maybeSearch();
  const limits = { bytesMax: 1e6, bodyBytesMax: 1000, aheadIds: [...bulks.aheadIds] };
  const { rows } = await table.take({ term: 1, machineTime: 7, inFlight: [], ...limits });
  expect(rows.slice(499).map(({ workflowId }) => workflowId)).toEqual(["500", "last"]);
  expect(await table.overview()).toMatchObject({ takenAt: 7 });
  await table.settle(
    1,
    rows.map((row, at) => ({ row, setback: at < 500 ? null : { error: "{}" } })),
  );
  expect(await table.firstWaiting(["7"])).toMatchObject([{ key: "7", cancelId: 0 }]);
  await table.wake(["none"], ["7"]);
  expect(await admin.counts()).toMatchObject({ waiting: { rows: 99_501 } });
  const refused = await admin.list({ status: "refused" }, { afterId: 50, limit: 10 });
  expect(refused).toMatchObject([{ workflowId: "last" }]);
  expect(await admin.discard({ status: "refused" })).toBeGreaterThan(0);
  if (when.after) expect(await admin.retry({})).toBe(50_000);
  else await table.wakeDelayed();
  expect((await sql("select from S.inbox where status <> 'ready'")).rowCount).toBe(0);
});

describe("a locked row holds back only its own workflow id", () => {
  test.each([
    { state: "ready", end: "rollback", items: ["first", "second"] },
    { state: "ready", end: "commit", items: ["second", "third"] },
    { state: "waiting", end: "rollback", items: ["first", "second"] },
    { state: "waiting", end: "commit", items: ["second", "third"] },
  ])("if it is $state, and its deletion ends with $end", async ({ state, end, items }) => {
    const { open, jobs, pool, begin, sql, warnings, result } = await migrated();
    for (const payload of ["first", "second", "third"])
      await jobs.startWorkflow(pool, collect, 2, { workflowId: "list", signal: item(payload) });
    const early = state === "waiting" ? await open([echo]) : undefined;
    const others = () => sql("select from S.inbox where status <> $1", [state]);
    await expect.poll(others, EVENTUALLY).toMatchObject({ rowCount: 0 });
    const operator = await begin("delete from S.inbox where id = 1");
    early?.registerWorkflow(collect);
    const runtime = early ?? (await open([echo, collect]));
    await expect.poll(() => warnings(LOCKED), EVENTUALLY).toMatchObject([{ fields: { id: 1 } }]);
    await jobs.startWorkflow(pool, echo, 1, { workflowId: "other" });
    await expect.poll(() => runtime.countRuns({ workflowName: "echo" }), EVENTUALLY).toBe(1);
    expect(await runtime.countRuns({ workflowName: "collect" })).toBe(0);
    await operator.query(end);
    await expect.poll(() => runtime.countRuns({}), EVENTUALLY).toBe(2);
    expect(await result("list")).toEqual(items);
  });

  test.each([
    { outcome: "delivered", input: "good", left: [] },
    { outcome: "refused", input: "bad", left: ["a refused ERR_VALIDATION_FAILED"] },
  ])("if it is locked while it is being $outcome", async ({ input, left }) => {
    const { open, jobs, pool, begin, warnings, expectLeft } = await migrated();
    let operator: ReturnType<typeof begin> | undefined;
    const locking = z.string().refine(async (text) => {
      await (operator ??= begin("select from S.inbox for update"));
      return text === "good";
    });
    const checked = defineWorkflow({ name: "checked", version: 1, input: locking }, async () => {});
    await open([echo, checked]);
    await jobs.startWorkflow(pool, "checked", input, { workflowId: "a" });
    await expect.poll(() => warnings(LOCKED), EVENTUALLY).toHaveLength(1);
    await jobs.startWorkflow(pool, echo);
    await expectLeft("a waiting undefined");
    await (await operator).query("commit");
    await expectLeft(...left);
  });

  test.each([
    { cause: "a row that is gone", error: null, delay: null },
    { cause: "its next try", error: { code: "ERR_OVERLOADED", message: "" }, delay: "1 hour" },
  ])("and a new leader names the transaction if it waits for $cause", async ({ error, delay }) => {
    const { open, jobs, pool, begin, sql, warnings, expectLeft } = await migrated();
    for (const workflowId of ["a", "b"]) await jobs.startWorkflow(pool, echo, 1, { workflowId });
    await sql(
      `update S.inbox set status = 'waiting', order_key = to_json(workflow_id), error = $1,
        retry_at = now() + $2::interval`,
      [error, delay],
    );
    const operator = await begin("select from S.inbox where id = 1 for update");
    const { rows } = await operator.query("select txid_current()::text as transaction");
    await open([echo]);
    await expectLeft(`a waiting ${error?.code}`);
    expect(warnings(LOCKED)).toMatchObject([{ fields: { id: 1, ...rows[0] } }]);
  });

  test("if more rows are locked than a batch has, also for an operator's commands", async () => {
    const { open, jobs, pool, insert, begin, admin, sql, result } = await migrated();
    await insert(null, { workflow: "collect", workflowId: "list", input: 1 });
    for (const _ of range(12))
      await jobs.startWorkflows(
        pool,
        echo,
        range(100).map(() => ({})),
      );
    const operator = await begin("select from S.inbox for update");
    await jobs.signal(pool, "list", "item", "behind its start");
    await jobs.startWorkflow(pool, echo, 1, { workflowId: "other" });
    const runtime = await open([echo, collect]);
    await expect.poll(() => runtime.countRuns({}), EVENTUALLY).toBe(1);
    expect(await admin().discard({ throughId: 1201 })).toBe(0);
    await operator.query("commit");
    await expect.poll(() => sql("select from S.inbox"), EVENTUALLY).toMatchObject({ rowCount: 0 });
    expect(await result("list")).toEqual(["behind its start"]);
  });
});

test("a node opens and runs workflows while the table is locked", async () => {
  const { open, begin } = await migrated();
  await begin("lock table S.inbox");
  const runtime = await open([echo], { log: { url: `${server.url()}?statement_timeout=2000` } });
  expect(await runtime.runWorkflow(echo, 1)).toBe(1);
});

test("opening does not wait for a lock on the table", async () => {
  const { schema, begin } = await migrated();
  await begin("lock table S.inbox");
  // A statement that waits is cancelled by this timeout, which has another code than a lock's.
  const database = await openDatabase({ url: `${server.url()}?statement_timeout=4000`, schema });
  onTestFinished(() => database.close());
  const statements = vi.spyOn(database, "query");
  await openTables(database, schema);
  const failed = statements.mock.settledResults.filter(({ type }) => type === "rejected");
  expect(failed).toMatchObject([{ value: { cause: { code: "55P03" } } }]);
});

test("after a copy without the sequence, new rows come after the copied ones", async () => {
  const { open, jobs, pool, sql, expectLeft, result } = await migrated(server.url(), "copied");
  await sql("alter sequence S.inbox_id_seq restart with 2");
  await jobs.startWorkflow(pool, collect, 2, { workflowId: "list" });
  await sql("alter sequence S.inbox_id_seq restart");
  const runtime = await open([], { log: { url: urlOf("copied") } });
  for (const payload of [1, 2]) await jobs.signal(pool, "list", "item", payload);
  runtime.registerWorkflow(collect);
  await expectLeft();
  expect(await result("list")).toEqual([1, 2]);
});

test.each([
  { policy: "none", sql: "", isHidden: true },
  {
    policy: "one for another user",
    sql: "create policy p on S.inbox to test using (true)",
    isHidden: true,
  },
  {
    policy: "one for a tenant",
    sql: "create policy p on S.inbox using (workflow_id like 'x%')",
    isHidden: true,
  },
  {
    policy: "that of the warning",
    sql: "create policy nodes on S.inbox to USER using (true)",
    isHidden: false,
  },
])("row-level security is reported unless a policy shows all rows: $policy", async (rule) => {
  const user = `user_${rule.policy.replaceAll(" ", "_")}`;
  const { open, jobs, pool, sql, warnings } = await migrated(server.url(), user);
  await sql(`alter table S.inbox enable row level security; ${rule.sql.replace("USER", user)}`);
  await jobs.startWorkflow(pool, echo);
  const runtime = await open([echo], { log: { url: urlOf(user) } });
  const seen = async () => [warnings("row-level security").length, await runtime.countRuns({})];
  await expect.poll(seen, EVENTUALLY).toEqual(rule.isHidden ? [1, 0] : [0, 1]);
});

test("in SQL_ASCII, text stays whole, and rows that are not UTF-8 are refused and listed", async () => {
  await query(
    server.url(),
    "create database bytes encoding 'SQL_ASCII' locale 'C' template template0",
  );
  const { open, jobs, pool, insert, sql, admin, result } = await migrated(server.url("bytes"));
  for (const pad of ["", "x"]) {
    await insert("cut", `{"${pad}${"é".repeat(600)}": 1}`);
    await insert(pad + "é".repeat(1200), { workflow: "echo" });
  }
  await sql(`insert into S.inbox (workflow_id, body) values
    ('latin', convert_from('{"workflow": "echo", "input": "\\351"}', 'SQL_ASCII')::json),
    (convert_from('\\351', 'SQL_ASCII'), '{"workflow": "echo"}')`);
  await jobs.startWorkflow(pool, echo, "später 😀", { workflowId: "größe" });
  await open([echo]);
  await expect.poll(() => admin().counts(), EVENTUALLY).toMatchObject({ waiting: { rows: 0 } });
  expect(await result("größe")).toBe("später 😀");
  const rows = await admin().list({}, { afterId: 0, limit: 10 });
  expect(rows.map(({ error }) => error.code)).toEqual(range(6).map(() => "ERR_INVALID_ARGUMENT"));
  expect(rows[2].body).toBe(`{"x${"é".repeat(498)}`);
  expect(rows[4].error.message).toContain("UTF-8");
});

test("while the archive is locked, calls end in time and name it", async () => {
  const { open, sql, begin } = await migrated();
  const fails = defineWorkflow({ name: "fails", version: 1 }, async (ctx) =>
    ctx.step("pay", () => Promise.reject(new Error("declined")), { retry: { maximumAttempts: 1 } }),
  );
  const runtime = await open([fails], { log: { archive: true } });
  await runtime.runWorkflow(fails, null, { workflowId: "a" }).catch(() => null);
  const run = runtime.getRun("a");
  await expect
    .poll(() => sql("select from S.ended_runs"), EVENTUALLY)
    .toMatchObject({ rowCount: 1 });
  const operator = await begin("lock table S.archived_history");
  const calls = [
    (options) => run.describe(options),
    (options) => run.fork(options),
    (options) => run.delete({ children: true, ...options }),
    (options) => run.dismiss(options),
    (options) => run.history(options)[Symbol.asyncIterator]().next(),
  ];
  const late = {
    code: "ERR_DATABASE_UNAVAILABLE",
    message: expect.stringContaining("the archive"),
  };
  // The stub follows the copy.
  await expect
    .poll(() => calls[0]({ callTimeout: "1s" }).catch((error) => error), EVENTUALLY)
    .toMatchObject(late);
  await Promise.all(
    calls.map((call) =>
      expect(call({ callTimeout: "2s" }), call.toString()).rejects.toMatchObject(late),
    ),
  );
  const aborted = { callTimeout: "5m", abortSignal: AbortSignal.timeout(100) };
  await Promise.all(
    calls.map((call) => expect(call(aborted)).rejects.toMatchObject({ name: "TimeoutError" })),
  );
  await operator.query("commit");
  expect(await run.describe()).toMatchObject({ status: "failed", runNumber: 1 });
});

test("a backup moves rows to a restored cluster, with the times that decide against a timeout", async () => {
  const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
    return (await ctx.waitForSignal("item", { timeout: "1h" })) ?? "unpaid";
  });
  const [from, to] = [await server.createDatabase(), await server.createDatabase()];
  const [directory, options] = [temporaryDirectory(), { workflows: [order], logLevel: "silent" }];
  const file = join(directory, "backup.rwb");
  await using old = await WorkflowRuntime.open({ log: postgresLog({ url: from }), ...options });
  await old.startWorkflow(order, null, { workflowId: "a" });
  await expect
    .poll(async () => (await old.getRun("a").describe()).pendingOperations, EVENTUALLY)
    .toHaveLength(1);
  await old.close();
  const insert =
    "insert into raftwork.inbox (workflow_id, body, status, created_at) values ('a', $1, $2, now() - interval '2 s')";
  await query(from, insert, [{ signal: item("refused") }, "refused"]);
  await query(from, insert, [{ signal: item('paid, "in time"\n\\') }, "ready"]);
  await backupOffline(file, { log: postgresLog({ url: from }) }, new AbortController().signal);
  await WorkflowRuntime.restore(file, { log: postgresLog({ url: to }) });
  const rows = "select workflow_id, body, created_at from raftwork.inbox where status = 'ready'";
  expect(await query(to, rows)).toEqual(await query(from, rows));

  await using restored = await WorkflowRuntime.open({ log: postgresLog({ url: to }), ...options });
  await restored.cluster.release();
  expect(await restored.getRun("a").waitForCompletion()).toBe('paid, "in time"\n\\');
});
