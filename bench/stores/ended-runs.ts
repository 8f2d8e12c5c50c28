/**
 * Nodes without a disk on PostgreSQL with many ended runs: release 8cdeda75 beside this version
 * with the option `archive`. Each node is a process. Memory is the peak of its private memory plus
 * its temporary files, and needs Linux. The schemas are dropped at the end.
 */
import { type ChildProcess, execFileSync, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Pool } from "pg";
import type { Figure } from "../figures.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const STEPS = 5;
const MIB = 1024 * 1024;
const SAMPLE_MS = 100;
const POLL_MS = 1000;
const MODERATE_AT_ONCE = 8;
const BURST_AT_ONCE = 200;
/** Tables fill sooner with a single snapshot at the end. */
const NO_SNAPSHOTS = { snapshotAfterBytes: 2 ** 40 };

type Start = Record<"processorSeconds" | "bytes" | "blockedMs", number>;

/** The tables of one cluster, and the nodes that use them. */
interface Cluster {
  readonly schema: string;
  readonly open: () => NodeProcess;
  /** Returns the first value of a statement, in which `raftwork.` stands for the schema. */
  readonly sql: (text: string) => Promise<number>;
  readonly add: (metric: string, value: number, unit: string) => void;
}

const LOG_BYTES =
  "select sum(length(bytes)) from raftwork.log where idx > (select snapshot_idx from raftwork.cluster)";
const SNAPSHOT_INDEX = "select snapshot_idx from raftwork.cluster";
const MOVED = "select count(*) from raftwork.ended_runs";

/** Measures everything, or with the part "start" only a start with the archive. */
export async function measureEndedRuns(
  runs: number,
  { postgres: url, parts }: { postgres?: string; parts: string },
): Promise<Figure[]> {
  if (url === undefined) throw new Error("Expected --postgres URL with --ended-runs, got none");
  const [pool, figures] = [new Pool({ connectionString: url }), [] as Figure[]];
  const cluster = (name: string, tree: string, options = {}): Cluster => {
    const schema = `raftwork_bench_${process.pid}_${name}`;
    return {
      schema,
      open: () => new NodeProcess(tree, { url, schema, ...options }),
      sql: async (text) => {
        const { rows } = await pool.query<object>(text.replaceAll("raftwork.", `${schema}.`));
        return Number(Object.values(rows[0] ?? {})[0]);
      },
      add: (metric, value, unit) =>
        void figures.push({ workload: `ended-runs ${name}`, nodes: 1, metric, value, unit }),
    };
  };
  const archive = cluster("archive", ROOT, { archive: true });
  try {
    if (parts === "start") {
      await fill(cluster("archive", ROOT, { archive: true, ...NO_SNAPSHOTS }), runs, true);
      await measureStart(archive, "start");
    } else {
      const tree = execFileSync(process.execPath, [join(ROOT, "scripts/released.mjs"), "8cdeda75"]);
      const released = cluster("released", tree.toString().trim(), NO_SNAPSHOTS);
      await compare(runs, { released, archive, plain: cluster("plain", ROOT) });
    }
    archive.add(
      "table",
      (await archive.sql("select pg_total_relation_size('raftwork.archived_history')")) / 1e6,
      "MB",
    );
    archive.add("table_runs", await archive.sql(MOVED), "runs");
    return figures;
  } finally {
    for (const name of ["released", "archive", "plain"])
      await pool.query(`drop schema if exists ${cluster(name, ROOT).schema} cascade`);
    await pool.end();
  }
}

/**
 * `plain` is this version without the archive. It and `archive` continue from copies of the
 * release's tables.
 */
async function compare(
  runs: number,
  { released, archive, plain }: Record<"released" | "archive" | "plain", Cluster>,
): Promise<void> {
  await fill(released, runs, false);
  const before = await measureStart(released, "start");
  await copy(released, archive);
  await migrate(archive, runs);
  // That load has added runs, so the start is measured on another copy.
  await archive.sql(`drop schema ${archive.schema} cascade`);
  await copy(released, archive);
  {
    const oldIndex = await archive.sql(SNAPSHOT_INDEX);
    await using node = archive.open();
    await node.started;
    while ((await archive.sql(SNAPSHOT_INDEX)) === oldIndex) await delay(POLL_MS);
  }
  const after = await measureStart(archive, "start");
  archive.add("start_processor_by_released", after.processorSeconds / before.processorSeconds, "x");
  archive.add("start_bytes_by_released", after.bytes / before.bytes, "x");
  const speeds = await measureLoads(archive, runs);
  await measureStart(archive, "start_after_burst");
  await copy(released, plain);
  const without = await measureLoads(plain, runs);
  archive.add("moderate_steps_by_plain", speeds.moderate / without.moderate, "x");
  archive.add("burst_steps_by_plain", speeds.burst / without.burst, "x");
}

async function fill(cluster: Cluster, runs: number, hasArchive: boolean): Promise<void> {
  await using node = cluster.open();
  await node.addRuns(runs, BURST_AT_ONCE);
  if (hasArchive) while ((await cluster.sql(MOVED)) < runs) await delay(POLL_MS);
  await freshSnapshot(cluster, node);
}

/** Makes a snapshot due: a run is deleted, an hour seems to have passed, and a new term starts. */
async function freshSnapshot({ sql }: Cluster, node: NodeProcess): Promise<void> {
  await node.deleteRun();
  const index = await sql("select max(idx) from raftwork.log");
  while ((await sql(SNAPSHOT_INDEX)) < index) {
    await sql(`update raftwork.cluster set snapshot_at = now() - interval '2 hours', holder = 0, until = now() - interval '1 minute'
      where snapshot_idx < ${index} and snapshot_at > now() - interval '1 hour'`);
    await delay(POLL_MS);
  }
  // The release would replay the whole log, which remains until the second snapshot.
  await sql("delete from raftwork.log where idx < (select snapshot_idx from raftwork.cluster)");
}

/** Copies the rows that a new node needs. */
async function copy({ schema: from }: Cluster, { schema, sql }: Cluster): Promise<void> {
  await sql(`create schema ${schema}`);
  for (const table of ["cluster", "log", "snapshot", "node", "message"]) {
    await sql(`create table raftwork.${table} (like ${from}.${table} including all)`);
    await sql(
      `insert into raftwork.${table} overriding system value select * from ${from}.${table}`,
    );
  }
  await sql("alter table raftwork.node alter id restart with 100");
}

/**
 * Turns the archive on, under moderate load while old histories remain, and waits for the snapshot
 * that follows.
 */
async function migrate(cluster: Cluster, runs: number): Promise<void> {
  const { sql, add } = cluster;
  const [oldIndex, oldTime] = [await sql(SNAPSHOT_INDEX), Date.now() / 1000];
  await using node = cluster.open();
  await node.started;
  const from = performance.now();
  const load = { runs: 0, isOn: true };
  const work = async (): Promise<void> => {
    for (; load.isOn; load.runs += 200) await node.addRuns(200, MODERATE_AT_ONCE);
  };
  const watch = async (): Promise<void> => {
    while ((await sql(`${MOVED} where ended_at < to_timestamp(${oldTime})`)) < runs)
      await delay(2 * POLL_MS);
    load.isOn = false;
  };
  await Promise.all([work(), watch()]);
  add("migration_steps", (1000 * STEPS * load.runs) / (performance.now() - from), "steps/s");
  while ((await sql(SNAPSHOT_INDEX)) === oldIndex) await delay(POLL_MS);
  add("migration", (performance.now() - from) / 1000, "s");
  addPeak(cluster, "migration", node);
}

async function measureStart(cluster: Cluster, name: string): Promise<Start> {
  await using node = cluster.open();
  const start = await node.started;
  cluster.add(`${name}_processor`, start.processorSeconds, "s");
  cluster.add(`${name}_bytes`, start.bytes / 1e6, "MB");
  cluster.add(`${name}_blocked_max`, start.blockedMs, "ms");
  addPeak(cluster, name, node);
  return start;
}

/** Returns the steps a second. The node closes as soon as the burst has ended. */
async function measureLoads(
  cluster: Cluster,
  runs: number,
): Promise<Record<"moderate" | "burst", number>> {
  await using node = cluster.open();
  const measure = async (name: string, share: number, atOnce: number): Promise<number> => {
    const speed = node.addRuns(Math.ceil(share * runs), atOnce);
    let logBytes = 0;
    for (let isDone = false; !isDone;) {
      isDone = (await Promise.race([speed, delay(POLL_MS)])) !== undefined;
      logBytes = Math.max(logBytes, await cluster.sql(LOG_BYTES));
    }
    cluster.add(`${name}_steps`, await speed, "steps/s");
    cluster.add(`${name}_log_max`, logBytes / 1e6, "MB");
    addPeak(cluster, name, node);
    return speed;
  };
  return {
    moderate: await measure("moderate", 0.15, MODERATE_AT_ONCE),
    burst: await measure("burst", 0.4, BURST_AT_ONCE),
  };
}

function addPeak({ add }: Cluster, name: string, node: NodeProcess): void {
  const { total, files } = node.takePeak();
  add(`${name}_memory`, total, "MiB");
  add(`${name}_memory_in_files`, files, "MiB");
}

/** A process of ended-runs-node.mjs. */
class NodeProcess implements AsyncDisposable {
  readonly started: Promise<Start>;
  readonly #directory = mkdtempSync(join(tmpdir(), "raftwork-bench-"));
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_MS);
  #peak = { total: 0, files: 0 };

  constructor(tree: string, log: object) {
    this.#child = fork(
      join(ROOT, "bench/stores/ended-runs-node.mjs"),
      [JSON.stringify({ tree, log })],
      {
        execArgv: [],
        env: { ...process.env, TMPDIR: this.#directory },
      },
    );
    this.#exited = once(this.#child, "exit");
    this.started = this.#answer();
  }

  /** Returns the steps a second. */
  async addRuns(runs: number, atOnce: number): Promise<number> {
    await this.started;
    const from = performance.now();
    this.#child.send({ runs, atOnce });
    await this.#answer();
    return (1000 * STEPS * runs) / (performance.now() - from);
  }

  /** Adds a run and deletes it. */
  async deleteRun(): Promise<void> {
    this.#child.send("delete");
    await this.#answer();
  }

  /** Returns the peak since the last call, and the files' part of it, in MiB. */
  takePeak(): { total: number; files: number } {
    this.#sample();
    const peak = this.#peak;
    this.#peak = { total: 0, files: 0 };
    return peak;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    if (this.#child.connected) this.#child.disconnect();
    await this.#exited;
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #answer<T>(): Promise<T> {
    const ended = this.#exited.then(() => Promise.reject(new Error("The node has ended")));
    return (await Promise.race([once(this.#child, "message"), ended]))[0] as T;
  }

  #sample(): void {
    if (!this.#child.connected) return;
    const status = readFileSync(`/proc/${this.#child.pid}/status`, "latin1");
    const files = diskBytes(this.#directory) / MIB;
    const total = Number(/RssAnon:\s*(\d+)/.exec(status)?.[1]) / 1024 + files;
    if (total > this.#peak.total) this.#peak = { total, files };
  }
}

function diskBytes(path: string): number {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isDirectory() !== true) return found?.size ?? 0;
  return readdirSync(path).reduce((sum, name) => sum + diskBytes(join(path, name)), 0);
}
