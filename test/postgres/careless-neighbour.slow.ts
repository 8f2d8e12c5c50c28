// Goal: whatever else happens in the database, each committed row has its effect once and in order, no other row has one, and what waits is
// reported. Method: writers and two nodes on a real server, beside a seeded neighbour. `ROUNDS` sets how often it does each thing.
import { Client } from "pg";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { defineWorkflow } from "../../src/index.ts";
import { migrationSql } from "../../src/postgres/migration.ts";
import { SeededRandom } from "../../src/util/random.ts";
import { PostgresServer } from "../support/postgres.ts";
import { fullTest, range, testSeed } from "../support/suite.ts";
import { EVENTUALLY } from "../support/waiting.ts";
import { deploymentAt, echo } from "./inbox-deployment.ts";
import { startPgBouncer } from "./proxy.ts";

const seed = testSeed();
const ROUNDS = Number(process.env["ROUNDS"] ?? 2);
const [WRITERS, IDS] = [3, 8];
const POLL = { ...EVENTUALLY, interval: 50 };
/** A writer waits while the table has more rows than this. */
const BACKLOG_ROWS = 2000;

type Deployment = ReturnType<typeof deploymentAt>;

const BULK = range(700).map(() => ({}));
const mail = defineWorkflow({ name: "mail", version: 1 }, async () => {});
const list = defineWorkflow(
  { name: "list", version: 1, input: z.null().refine(async () => true) },
  async (ctx) => {
    for (;;) await ctx.waitForSignal("item");
  },
);

/** Makes some calls together. The table `written` has their payloads, in the same transaction. One in five has an invalid call. */
async function writeOnce(tx: Client, { jobs }: Deployment, writer: number, random: SeededRandom) {
  const isBulk = random.below(25) === 0;
  const ids = range(1 + random.below(4)).map(() => `id-${writer}-${1 + random.below(IDS)}`);
  await tx.query("begin");
  const { rows } = await tx.query(
    "insert into written (workflow_id) select unnest($1::text[]) returning *",
    [ids],
  );
  const calls = rows.map(({ workflow_id: workflowId, id: payload }) => () => {
    const options = { workflowId, ifClosed: "startNew", signal: { name: "item", payload } };
    return random.below(2) === 0
      ? jobs.startWorkflow(tx, list, null, options)
      : jobs.signal(tx, workflowId, "item", payload);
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

/** Returns the things that the neighbour does. Each ends when the cluster has shown that it copes, or has reported why it waits. */
function mischiefOf(deployment: Deployment, random: SeededRandom) {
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
      await expect.poll(() => warnings("has locked a row"), POLL).not.toEqual([]);
      await expectRowToPass();
    }),
    "locks the inbox": during("lock table S.inbox", async () => {
      const reasons = () =>
        warnings("a statement failed").map(({ fields }) => `${fields.job} ${fields.reason}`);
      await expect
        .poll(reasons, POLL)
        .toContainEqual(expect.stringMatching(/^inbox .*locks the tables/));
    }),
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

async function survive(server: PostgresServer, url = server.url()): Promise<void> {
  const deployment = deploymentAt(server.url());
  const { open, sql, expectLeft } = deployment;
  await sql("create table written (id serial, workflow_id text)");
  const options = { log: { url, archive: true }, callTimeout: "2m" };
  const nodes = [await open([echo, list, mail], options), await open([echo, list, mail], options)];
  const stopped = [];
  for (const node of nodes) node.events.on("fatal", ({ error }) => stopped.push(error));
  const ids = range(WRITERS).flatMap((writer) => range(IDS).map((at) => `id-${writer}-${at}`));
  await nodes[0].startWorkflows(
    list,
    ids.map((workflowId) => ({ workflowId, input: null })),
  );

  const stop = new AbortController();
  const writerUrl = `${url}?application_name=writer`;
  const writers = range(WRITERS).map((writer) => write(writerUrl, deployment, writer, stop.signal));
  const random = new SeededRandom(seed);
  const mischief = Object.values(mischiefOf(deployment, random));
  const written = async () => (await sql("select count(*)::int from written")).rows[0].count;
  try {
    for (const left = range(ROUNDS).flatMap(() => mischief); left.length > 0; ) {
      await expect.poll(written, POLL).toBeGreaterThan((await written()) + 40);
      await left.splice(random.below(left.length), 1)[0]();
    }
  } finally {
    stop.abort();
  }
  await Promise.all(writers);
  await expectLeft();

  for (const id of ids) {
    const received = [];
    for await (const { type, value } of nodes[1].getRun(id).history())
      if (type === "Signal") received.push(value);
    const { rows } = await sql("select id from written where workflow_id = $1 order by id", [id]);
    expect(received, id).toEqual(rows.map((row) => row.id));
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
  { timeout: 900_000 },
  async () => {
    const server = await serverOfTest();
    const pooler = await startPgBouncer(server.url(), 20);
    onTestFinished(() => pooler[Symbol.asyncDispose]());
    await survive(server, pooler.url);
  },
);
