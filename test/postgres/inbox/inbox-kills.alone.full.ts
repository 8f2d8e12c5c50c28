// Goal: each committed row has its effect once and in order, and no other row has one. Method:
// eight writers and two real processes, whose leader gets SIGKILL and SIGSTOP at each point of the
// drain, and one crash of the server. `ROWS` sets the number of committed rows.
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { Client } from "pg";
import { WorkflowRuntime } from "raftwork";
import { inbox, postgresLog } from "raftwork/postgres";
import { expect, onTestFinished, test, vi } from "vitest";
import { SeededRandom } from "../../../src/util/system/random.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { PostgresServer, query } from "../../support/processes/postgres.ts";
import { range, testSeed } from "../../support/suite.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { POINTS, STATEMENTS } from "./inbox-points.ts";
import { late, list } from "./inbox-world.ts";

const seed = testSeed();
const ROWS = Number(process.env["ROWS"] ?? 20_000);
const WRITERS = 8;
const FAULTS = ["SIGKILL", "SIGSTOP"].flatMap((signal) =>
  POINTS.map((point) => ({ ...point, signal })),
);
const POLL = { ...EVENTUALLY, interval: 100 };
const jobs = inbox();

/**
 * Inserts a few rows for one workflow id and returns their number. The table `written` records them
 * in the same transaction.
 */
async function insertSome(tx: Client, writer: number, random: SeededRandom): Promise<number> {
  const at = random.below(25);
  const workflow = at === 0 ? late : list;
  const options = { workflowId: `id-${writer}-${at}`, ifClosed: "startNew" };
  const writes = [
    (payload) =>
      jobs.startWorkflow(tx, workflow, payload, { ...options, ifRunning: "terminateExisting" }),
    (payload) =>
      jobs.startWorkflow(tx, workflow, null, { ...options, signal: { name: "item", payload } }),
    (payload) => jobs.signal(tx, options.workflowId, "item", payload),
    (payload) => jobs.signal(tx, options.workflowId, "item", payload, { signalId: payload }),
  ];
  const count = 1 + random.below(9);
  for (const place of range(count)) {
    const { rows } = await tx.query("insert into written (workflow_id) values ($1) returning id", [
      options.workflowId,
    ]);
    await writes[random.below(place === 1 ? 2 : 4)](`row-${rows[0].id}`);
  }
  return count;
}

/** Commits at least `count` rows, and rolls back every fifth transaction. */
async function write(url: string, writer: number, count: number, random: SeededRandom) {
  const tx = new Client(url).on("error", () => {});
  await tx.connect();
  await using _ = { [Symbol.asyncDispose]: () => tx.end() };
  for (let left = count; left > 0;) {
    await tx.query("begin");
    const inserted = await insertSome(tx, writer, random);
    const commits = random.below(5) > 0;
    await tx.query(commits ? "commit" : "rollback");
    if (commits) left -= inserted;
  }
}

/** Starts a process that, once it has signalled itself, is replaced or resumed in the next term. */
async function startNode(url: string, nodes: Set<ChildProcess>, recoveries: Promise<void>[]) {
  const child = fork(new URL("inbox-node.mjs", import.meta.url), [url], {
    env: { ...process.env, TMPDIR: temporaryDirectory() },
    execArgv: [],
    serialization: "advanced",
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const recover = async (signal: string) => {
    nodes.delete(child);
    for (const other of nodes) other.send({});
    if (signal === "SIGKILL") return startNode(url, nodes, recoveries);
    const led = `select from raftwork.cluster join raftwork.node on node.id = holder
      where name <> $1 and term = (select max(term) from raftwork.log)`;
    await expect.poll(() => query(url, led, [`node-${child.pid}`]), POLL).toHaveLength(1);
    child.kill("SIGCONT");
    nodes.add(child);
  };
  child.stdout.on("data", (signal) => recoveries.push(recover(String(signal))));
  await once(child, "message");
  nodes.add(child);
}

/** Returns the payloads in all histories of a workflow id. */
async function receivedBy(runtime: WorkflowRuntime, workflowId: string): Promise<string[]> {
  const received = [];
  for (const runNumber of range((await runtime.getRun(workflowId).describe()).runNumber)) {
    for await (const { type, value } of runtime.getRun(workflowId, { runNumber }).history())
      if (type === "RunStart" || type === "Signal") received.push(value);
  }
  return received.filter(Boolean);
}

test(`${ROWS} rows outlive killed and stopped leaders, and a crash of the server (SEED=${seed})`, {
  timeout: 900_000,
}, async () => {
  await using server = await PostgresServer.start();
  const url = await server.createDatabase();
  await query(url, "create table written (id serial, workflow_id text)");
  const nodes = new Set<ChildProcess>();
  const recoveries: Promise<void>[] = [];
  await Promise.all(range(2).map(() => startNode(url, nodes, recoveries)));
  const randoms = range(WRITERS).map((writer) => new SeededRandom(seed + writer));
  const writers = (rows: number) =>
    randoms.map((random, at) => write(url, at, rows / WRITERS, random));

  for (const { kind, ...fault } of FAULTS) {
    await Promise.all(writers(ROWS / FAULTS.length / 2));
    for (const node of nodes) node.send({ ...fault, pattern: STATEMENTS[kind] });
    await Promise.all(writers(ROWS / FAULTS.length / 2));
    // Not every batch has a row that is put back.
    await vi.waitUntil(
      () => recoveries.length > 0 || write(url, 0, 1, randoms[0]).then(() => false),
      POLL,
    );
    await Promise.all(recoveries.splice(0));
  }
  const interrupted = Promise.allSettled(writers(Infinity));
  const taken = "select from raftwork.inbox where taken_at is not null and id > $1 limit 1";
  const [{ last }] = await query(url, "select last_value as last from raftwork.inbox_id_seq");
  await expect.poll(() => query(url, taken, [last]), POLL).toHaveLength(1);
  await server.kill();
  await interrupted;
  await server.start();

  const options = { workflows: [list, late], logLevel: "silent", callTimeout: "2m" };
  await using runtime = await WorkflowRuntime.open({ log: postgresLog({ url }), ...options });
  const left = (where: string) =>
    query(url, `select workflow_id, status, error from raftwork.inbox where ${where} limit 5`);
  await expect.poll(() => left("status <> 'refused'"), POLL).toEqual([]);
  expect(await left("true")).toEqual([]);
  const written = await query(
    url,
    "select workflow_id as id, array_agg('row-' || id order by id) as payloads from written group by 1",
  );
  expect(written.flatMap(({ payloads }) => payloads).length).toBeGreaterThanOrEqual(ROWS);
  for (const { id, payloads } of written)
    expect(await receivedBy(runtime, id), id).toEqual(payloads);
  expect([...nodes].map(({ exitCode }) => exitCode)).toEqual([null, null]);
});
