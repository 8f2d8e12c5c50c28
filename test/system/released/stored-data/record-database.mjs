/**
 * Records what a released build does with scenario/database.mjs on PostgreSQL, into
 * recorded/COMMIT/:
 *
 *   node test/system/released/stored-data/record-database.mjs COMMIT DATABASE_URL
 *
 * The database must be empty, and `pg_dump` must be on the path.
 *
 * - database.json.gz: the statements that restore the database of a node that was killed, with the
 *   release's own tables.
 * - database-expected.json: what the same release did with that database after a restart.
 * - database-log.json.gz: each log entry of both processes, as in record.mjs.
 */
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Pool } from "pg";
import { databaseScenario } from "../scenario/database.mjs";
import { RELEASES } from "../scenario/index.mjs";
import { openRelease } from "../support/recording.mjs";

const [, script, commit, url, phase, scratch] = process.argv;
const releases = RELEASES.slice(RELEASES.indexOf("208ca5eb"));
if (!releases.includes(commit) || url === undefined)
  throw new Error(`expected one of ${releases.join(", ")}, and the URL of an empty database`);
const release = await openRelease(commit);
const [raftwork, postgres, testing] = await Promise.all(
  ["index.js", "postgres.js", "testing.js"].map((name) => release.load(name)),
);
const build = { raftwork, postgres, testing };

await (phase === undefined ? record() : runNode());

async function record() {
  const pool = new Pool({ connectionString: url });
  const { rowCount } = await pool.query("select from pg_stat_user_tables");
  if (rowCount > 0) throw new Error(`expected an empty database, found ${rowCount} tables`);
  const reports = fs.mkdtempSync(join(tmpdir(), "raftwork-record-"));
  const runPhase = (name) => {
    spawnSync(process.execPath, [script, commit, url, name, reports], { stdio: "inherit" });
    return JSON.parse(fs.readFileSync(join(reports, `${name}.json`), "utf8"));
  };
  const before = runPhase("start");
  await databaseScenario(commit, build, pool).insert();
  await pool.end();
  release.save("database.json.gz", dump());
  const after = runPhase("resume");
  release.save("database-expected.json", { executedBeforeKill: before.executed, ...after.report });
  release.saveLog("database-log.json.gz", [...before.log, ...after.log]);
  fs.rmSync(reports, { recursive: true });
}

/**
 * Returns the database as SQL, without the comments, settings and commands of psql, which depend on
 * the version of PostgreSQL.
 */
function dump() {
  const flags = ["--column-inserts", "--no-owner", "--no-privileges", "--no-toast-compression"];
  const text = execFileSync("pg_dump", [...flags, url], { encoding: "utf8", maxBuffer: 2 ** 28 });
  return text.replaceAll(/^(--|SET |\\).*\n/gm, "");
}

async function runNode() {
  const log = release.watchLog();
  const pool = new Pool({ connectionString: url });
  const scenario = databaseScenario(commit, build, pool);
  const isFirst = phase === "start";
  const runtime = await raftwork.WorkflowRuntime.open({
    // The first node writes snapshots, which then have archived runs. The second finds the stored
    // option.
    log: postgres.postgresLog({ url, ...(isFirst && { archive: true, snapshotAfterBytes: 1024 }) }),
    nodeId: phase,
    workflows: isFirst ? scenario.workflows : [...scenario.workflows, scenario.deployed],
    logLevel: "silent",
  });
  const report = (value) =>
    fs.writeFileSync(join(scratch, `${phase}.json`), JSON.stringify({ log, ...value }));
  if (isFirst) {
    await scenario.start(runtime);
    report({ executed: scenario.executed() });
    process.kill(process.pid, "SIGKILL");
  }
  const observed = await scenario.resume(runtime);
  const outcomes = await scenario.outcomes(runtime);
  await runtime.close();
  await pool.end();
  report({ report: { executedAfterRestart: scenario.executed(), observed, outcomes } });
}
