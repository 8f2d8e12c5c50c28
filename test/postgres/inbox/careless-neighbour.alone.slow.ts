// Goal: whatever else happens in the database, each committed row has its effect once and in order,
// no other row has one, and what waits is reported. Method: writers and two nodes on a real server,
// beside a seeded neighbour. `ROUNDS` sets how often it does each thing.
import { Client } from "pg";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { defineWorkflow, type WorkflowRuntime } from "../../../src/index.ts";
import { migrationSql } from "../../../src/postgres/migration.ts";
import { insideOf } from "../../../src/runtime/workflow-runtime.ts";
import { SeededRandom } from "../../../src/util/system/random.ts";
import { PostgresServer } from "../../support/processes/postgres.ts";
import { fullTest, range, testSeed } from "../../support/suite.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { expectWarning } from "../../support/warnings.ts";
import { startPgBouncer } from "../hosts/proxy.ts";
import { deploymentAt, echo } from "./inbox-deployment.ts";

const seed = testSeed();
const ROUNDS = Number(process.env["ROUNDS"] ?? 2);
const [WRITERS, IDS] = [3, 8];
const POLL = { ...EVENTUALLY, interval: 50 };
/** A writer waits while the table has more rows than this. */
const BACKLOG_ROWS = 2000;
const CANCEL_WAITS = `select pg_cancel_backend(pid) from pg_stat_activity join pg_locks using (pid)
  where application_name = 'raftwork' and relation = 'S.inbox'::regclass and not granted`;

type Deployment = ReturnType<typeof deploymentAt>;

const BULK = range(700).map(() => ({}));
const mail = defineWorkflow({ name: "mail", version: 1 }, async () => {});
const list = defineWorkflow(
  { name: "list", version: 1, input: z.null().refine(async () => true) },
  async (ctx) => {
    for (;;) await ctx.waitForSignal("item");
  },
);

/**
 * Makes some calls together. The table `written` has their payloads, in the same transaction. One
 * in five has an invalid call. A start follows each cancel, so that the id has a run for later
 * signals.
 */
async function writeOnce(tx: Client, { jobs }: Deployment, writer: number, random: SeededRandom) {
  const isBulk = random.below(25) === 0;
  const planned = range(1 + random.below(4)).flatMap(() => {
    const workflow_id = `id-${writer}-${1 + random.below(IDS)}`;
    const kinds =
      random.below(10) === 0 ? ["cancel", "start"] : [["start", "signal"][random.below(2)]];
    return kinds.map((kind) => ({ workflow_id, kind }));
  });
  await tx.query("begin");
  const { rows } = await tx.query(
    `insert into written (workflow_id, kind)
      select workflow_id, kind from json_populate_recordset(null::written, $1) returning *`,
    [JSON.stringify(planned)],
  );
  const calls = rows.map(({ workflow_id: workflowId, kind, id: payload }) => () => {
    if (kind === "cancel") return jobs.cancel(tx, workflowId, { reason: `cancel ${payload}` });
    if (kind === "signal") return jobs.signal(tx, workflowId, "item", payload);
    const options = { workflowId, ifClosed: "startNew", signal: { name: "item", payload } };
    return jobs.startWorkflow(tx, list, null, options);
  });
  if (isBulk) {
    await tx.query("insert into written (workflow_id) values ('bulk')");
    calls.unshift(() => jobs.startWorkflows(tx, mail, BULK));
  }
  if (random.below(5) === 0)
    calls.splice(random.below(calls.length + 1), 0, () => jobs.startWorkflow(tx, list, "invalid"));
  const made = calls.map((call) => call());
  const end = await Promise.all(made).then(
    () => "commit",
    () => "rollback",
  );
  await tx.query(end);
  await Promise.allSettled(made);
}

/** Writes until it is told to stop, and replaces its connection when the neighbour ends it. */
async function write(url: string, deployment: Deployment, writer: number, stop: AbortSignal) {
  const random = new SeededRandom(seed + writer);
  const backlog = `select from ${deployment.schema}.inbox offset ${BACKLOG_ROWS} limit 1`;
  while (!stop.aborted) {
    const tx = new Client(url).on("error", () => {});
    try {
      await tx.connect();
      while (!stop.aborted) {
        // The server's own pause sets the writer's rate.
        await tx.query("select pg_sleep(0.03)");
        if ((await tx.query(backlog)).rowCount === 0)
          await writeOnce(tx, deployment, writer, random);
      }
    } catch (error) {
      expect(error.code ?? "57P01").toMatch(/^(57P01|08P01|ECONNRESET|EPIPE)$/);
    } finally {
      await tx.end();
    }
  }
}

/**
 * Returns the things that the neighbour does in a round. Each ends when the cluster has shown that
 * it copes, or has reported why it waits.
 */
function mischiefOf(deployment: Deployment, random: SeededRandom, round: number) {
  const { jobs, pool, schema, sql, begin, warnings } = deployment;
  const expectRowToPass = async () => {
    const { workflowId } = await jobs.startWorkflow(pool, echo);
    const left = () => sql("select from S.inbox where workflow_id = $1", [workflowId]);
    await expect.poll(left, POLL).toMatchObject({ rowCount: 0 });
  };
  const during = (statement: string, work: (session: Client) => Promise<unknown>) => async () => {
    const session = await begin(statement);
    await work(session);
    await session.query("rollback");
    await session.end();
  };
  const change = () => (random.below(2) === 0 ? "delete from" : "select from");
  return {
    "holds a snapshot": during(
      "set transaction isolation level repeatable read; select",
      expectRowToPass,
    ),
    "locks rows": during("", async (session) => {
      const rows = `${change()} ${schema}.inbox where id in (select id from ${schema}.inbox order by id limit $1 for update skip locked)`;
      const lock = async () => (await session.query(rows, [1 + random.below(20)])).rowCount;
      await expect.poll(lock, EVENTUALLY).toBeGreaterThan(0);
      const { rows: own } = await session.query("select txid_current()::text as transaction");
      const named = () => warnings("has locked a row").map(({ fields }) => fields.transaction);
      await expect.poll(named, POLL).toContain(own[0].transaction);
      await expectRowToPass();
    }),
    "locks the inbox": async () => {
      // A job warns again only after it has succeeded.
      await expectRowToPass();
      const { length } = warnings("a statement failed");
      // The lock times out after 5 s, so only the first round waits for that.
      const reason = round === 1 ? /^inbox .*locks the tables/ : /^inbox .*due to user request/;
      const reasons = async () => {
        if (round > 1) await sql(CANCEL_WAITS);
        const own = warnings("a statement failed").slice(length);
        return own.map(({ fields }) => `${fields.job} ${fields.reason}`);
      };
      const warned = () => expect.poll(reasons, POLL).toContainEqual(expect.stringMatching(reason));
      await during("lock table S.inbox", warned)();
    },
    "locks the archive": during("lock table S.archived_history", expectRowToPass),
    "repeats the migration": during(migrationSql(schema, undefined), expectRowToPass),
    vacuums: () => sql(`vacuum (analyze, full ${random.below(2)}) S.inbox`),
    "ends connections": () =>
      sql(
        `select pg_terminate_backend(pid) from pg_stat_activity
          where application_name in ('raftwork', 'writer') and (pid + $1) % 3 > 0`,
        [random.below(3)],
      ),
  };
}

/** Starts a server that outlives the test's nodes. */
async function serverOfTest(): Promise<PostgresServer> {
  const server = await PostgresServer.start({ fsync: "off" });
  onTestFinished(() => server[Symbol.asyncDispose]());
  return server;
}

/**
 * Returns the payloads of the signals and the reasons of the cancels, for each run of a workflow
 * id.
 */
async function receivedBy(node: WorkflowRuntime, id: string): Promise<unknown[][]> {
  const runs = [];
  for (const runNumber of range((await node.getRun(id).describe()).runNumber)) {
    runs.push([]);
    for await (const { type, value } of node.getRun(id, { runNumber }).history())
      if (type === "Signal" || type === "Cancel") runs.at(-1).push(value);
  }
  return runs;
}

async function survive(server: PostgresServer, url = server.url()): Promise<void> {
  // The writers make calls together. pg warns of that once in a process.
  expectWarning(/client is already executing a query/, { isOptional: true });
  const deployment = deploymentAt(server.url());
  const { open, sql, expectLeft } = deployment;
  await sql("create table written (id serial, workflow_id text, kind text)");
  const options = { log: { url, archive: true }, callTimeout: "2m" };
  const stopped = [];
  const openNode = async () => {
    const node = await open([echo, list, mail], options);
    node.events.on("fatal", ({ error }) => stopped.push(error));
    return node;
  };
  const nodes = [await openNode(), await openNode()];
  const ids = range(WRITERS).flatMap((writer) => range(IDS).map((at) => `id-${writer}-${at}`));
  await nodes[0].startWorkflows(
    list,
    ids.map((workflowId) => ({ workflowId, input: null })),
  );

  const stop = new AbortController();
  const writerUrl = `${url}?application_name=writer`;
  const writers = range(WRITERS).map((writer) => write(writerUrl, deployment, writer, stop.signal));
  const random = new SeededRandom(seed);
  const written = async () => (await sql("select count(*)::int from written")).rows[0].count;
  try {
    for (const round of range(ROUNDS)) {
      // A leader warns of locked rows once a minute, so each round has another one.
      if (round > 1) {
        const at = nodes.findIndex((node) => insideOf(node).core.group.leads);
        await nodes.at(at).close();
        nodes.splice(at, 1);
        nodes.push(await openNode());
      }
      for (const left = Object.values(mischiefOf(deployment, random, round)); left.length > 0;) {
        await expect.poll(written, POLL).toBeGreaterThan((await written()) + 40);
        await left.splice(random.below(left.length), 1)[0]();
      }
    }
  } finally {
    stop.abort();
  }
  await Promise.all(writers);
  await expectLeft();

  for (const id of ids) {
    const { rows } = await sql("select * from written where workflow_id = $1 order by id", [id]);
    const runs = [[]];
    for (const row of rows) {
      runs.at(-1).push(row.kind === "cancel" ? `cancel ${row.id}` : row.id);
      if (row.kind === "cancel") runs.push([]);
    }
    expect(await receivedBy(nodes[1], id), id).toEqual(runs);
  }
  const bulks = (await sql("select from written where workflow_id = 'bulk'")).rowCount;
  expect(await nodes[1].countRuns({ workflowName: "mail" })).toBe(bulks * BULK.length);
  expect(stopped).toEqual([]);
}

test(`the inbox survives a careless neighbour (SEED=${seed})`, { timeout: 900_000 }, async () => {
  await survive(await serverOfTest());
});

fullTest(
  `the inbox survives it behind PgBouncer (SEED=${seed})`,
  async () => {
    const server = await serverOfTest();
    const pooler = await startPgBouncer(server.url(), 20);
    onTestFinished(() => pooler[Symbol.asyncDispose]());
    await survive(server, pooler.url);
  },
  900_000,
);
