/**
 * `--old-store N`: reads and writes of a node that has N runs. A run has a random UUID for its id,
 * five steps, 4.6 KB of values and two attributes; 1 % fail and 5 % stay open. Each part measures a
 * copy of the store. Times are processor time of the whole process, and bytes written need Linux.
 * Checked: the counts, and that the rare workflow is found.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ClassicLevel } from "classic-level";
import { type RunFilter, type RuntimeOptions, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { type Figure, percentile } from "../figures.ts";
import { makeDirectory } from "../node.ts";
import { measurePostgres } from "./old-store-postgres.ts";
import { addRuns, OPTIONS, rare, STEPS, settle, writtenBytes } from "./old-store-runs.ts";

/** What to measure, and where the store is. */
interface OldStoreOptions {
  /** Names of `PARTS`. */
  readonly parts: readonly string[];
  /** Folder in which stores are retained for later calls. @defaultValue none */
  readonly keep: string | undefined;
  /** URL of a PostgreSQL database, for the parts that need one. */
  readonly postgres: string | undefined;
}

/** A copy of the store. */
export interface Store extends Pick<OldStoreOptions, "postgres"> {
  readonly dataDir: string;
  readonly runs: number;
  readonly add: (metric: string, value: number, unit: string) => void;
}

const PARTS: Readonly<Record<string, (store: Store) => Promise<void>>> = {
  reads: measureReads,
  writes: measureWrites,
  join: measureJoin,
  expiry: measureExpiry,
  backup: measureBackup,
  "postgres-start": (store) => measurePostgres(store, 0),
  "postgres-day": (store) => measurePostgres(store, 24),
};
const REPEATS = 5;
/** Enough runs for several rounds of compactions. */
const ADDED_RUNS_MAX = 60_000;
const FIRST_VIEW = ["/runs?shape=true", "/run-counts?by=status", "/run-chart", "/workflows"];

/** Runs the benchmark and returns its figures. */
export async function measureOldStore(runs: number, options: OldStoreOptions): Promise<Figure[]> {
  const parts = options.parts.map((name) => {
    const part = PARTS[name];
    if (part !== undefined) return part;
    throw new Error(`Expected --parts to have ${Object.keys(PARTS).join(", ")}, got ${name}`);
  });
  const figures: Figure[] = [];
  const add: Store["add"] = (metric, value, unit) => {
    figures.push({ workload: `old-store ${runs}`, nodes: 1, metric, value, unit });
  };
  const directory = makeDirectory();
  try {
    const original = join(options.keep ?? directory, `runs-${runs}`);
    if (!existsSync(original)) await build(original, runs);
    add("disk", diskBytes(original) / 1e6, "MB");
    for (const part of parts) {
      const dataDir = join(directory, "copy");
      cpSync(original, dataDir, { recursive: true });
      await part({ dataDir, runs, add, postgres: options.postgres });
      rmSync(dataDir, { recursive: true });
    }
    return figures;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function open(dataDir: string, options: RuntimeOptions = {}): Promise<WorkflowRuntime> {
  return WorkflowRuntime.open({ ...OPTIONS, nodeId: "old", dataDir, ...options });
}

async function build(path: string, runs: number): Promise<void> {
  const dataDir = `${path}.new`;
  rmSync(dataDir, { recursive: true, force: true });
  {
    await using runtime = await open(dataDir);
    await runtime.runWorkflow(rare, undefined, { workflowId: "rare" });
    await addRuns(runtime, runs - 1);
    await settle();
  }
  renameSync(dataDir, path);
}

async function cpuMsOf(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

async function measureReads({ dataDir, runs, add }: Store): Promise<void> {
  const from = performance.now();
  await using runtime = await open(dataDir, { callTimeout: "5m" });
  add("open", performance.now() - from, "ms");
  add("after_open_cpu", await cpuMsOf(settle), "ms");
  const server = await serve(runtime, { listen: false, auth: { anonymous: "admin" } });
  const get = async (path: string): Promise<string> => {
    const response = await server.fetch(new Request(`http://localhost/api/v1${path}`));
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${text}`);
    return text;
  };
  const firstView = () => Promise.all(FIRST_VIEW.map(get));
  const viewFrom = performance.now();
  add("first_view_after_open_cpu", await cpuMsOf(firstView), "ms");
  add("first_view_after_open", performance.now() - viewFrom, "ms");
  const count = async (filter: RunFilter, expected: number): Promise<void> => {
    const found = await runtime.countRuns(filter);
    if (found !== expected) throw new Error(`Expected ${expected} runs, got ${found}`);
  };
  const findRare = async (cursor?: string): Promise<void> => {
    const page = await runtime.listRuns({ workflowName: "rare" }, { cursor });
    if (page.runs.length > 0) return;
    if (page.nextCursor === null) throw new Error("Expected the rare run, got none");
    await findRare(page.nextCursor);
  };
  const { runs: oldest } = await runtime.listRuns({ workflowId: "rare" });
  const startedAt = oldest[0]?.startedAt ?? 0;
  const period = `from=${startedAt + 1000}&to=${startedAt + 2000}`;
  const reads: Record<string, () => Promise<unknown>> = {
    first_view: firstView,
    count_all: () => count({}, runs),
    count_by_status: () => runtime.countRuns({}, { by: "status" }),
    count_by_workflow: () => runtime.countRuns({}, { by: "workflowName" }),
    count_rare_workflow: () => count({ workflowName: "rare" }, 1),
    count_period: () => get(`/run-counts?by=status&${period}`),
    chart: () => get("/run-chart"),
    chart_period: () => get(`/run-chart?${period}`),
    workflows: () => get("/workflows"),
    list_all: () => runtime.listRuns({}),
    list_rare_workflow: () => findRare(),
    list_period: () => get(`/runs?${period}`),
    list_empty_period: () => get(`/runs?from=${Date.now()}`),
  };
  for (const [name, read] of Object.entries(reads)) {
    const samples = new Float64Array(REPEATS);
    for (let at = 0; at < REPEATS; at += 1) samples[at] = await cpuMsOf(read);
    add(`${name}_cpu`, percentile(samples, 0.5), "ms");
  }
}

async function measureWrites({ dataDir, runs, add }: Store): Promise<void> {
  const added = Math.min(runs, ADDED_RUNS_MAX);
  const measure = async (name: string, directory: string): Promise<number> => {
    await using runtime = await open(directory, { callTimeout: "5m" });
    // A node whose dashboard is in use. This first count waits for the index.
    await runtime.countRuns({});
    await settle();
    const [bytes, from] = [writtenBytes(), performance.now()];
    await addRuns(runtime, added);
    const rate = (STEPS * added * 1000) / (performance.now() - from);
    await settle();
    add(`${name}_written_per_run`, (writtenBytes() - bytes) / added / 1000, "KB");
    add(`${name}_steps`, rate, "steps/s");
    return rate;
  };
  const empty = `${dataDir}-empty`;
  // The first runs of a process are slow.
  {
    await using runtime = await open(`${empty}-first`);
    await addRuns(runtime, Math.min(runs, 2000));
  }
  const emptyRate = await measure("empty", empty);
  add("steps_old_by_empty", (await measure("old", dataDir)) / emptyRate, "x");
}

async function measureJoin({ dataDir, add }: Store): Promise<void> {
  await using runtime = await open(dataDir, { listen: { host: "127.0.0.1", port: 0 } });
  await settle();
  const joinerDir = `${dataDir}-joiner`;
  const address = runtime.cluster.info().members[0]?.address ?? "";
  const joiner = fork(new URL("old-store-joiner.ts", import.meta.url), [joinerDir, address]);
  let written = Number.NaN;
  joiner.on("message", (bytes: number) => {
    written = bytes;
  });
  const [code] = (await once(joiner, "close")) as [number];
  if (code !== 0) throw new Error(`Expected the joining node to exit with 0, got ${code}`);
  add("join_written", written / 1e6, "MB");
  add("join_written_by_state", written / (await stateBytes(joinerDir)), "x");
}

/**
 * Returns the uncompressed size of the rows, without the prefix that storage adds to their keys.
 */
async function stateBytes(dataDir: string): Promise<number> {
  const db = new ClassicLevel<string, Buffer>(join(dataDir, "db"), { valueEncoding: "buffer" });
  let bytes = 0;
  for await (const [key, value] of db.iterator({ gte: "g/", lt: "g0" })) {
    bytes += key.length - "g/10/state/11/".length + value.length;
  }
  await db.close();
  return bytes;
}

/** Lowers the limit on ended runs, so that 95 % of them expire at once. */
async function measureExpiry({ dataDir, runs, add }: Store): Promise<void> {
  const left = Math.ceil(runs / 20);
  await using runtime = await open(dataDir, { retention: { runs: left } });
  let slowestMs = 0;
  const runOne = async (): Promise<void> => {
    const from = performance.now();
    await runtime.runWorkflow(rare);
    slowestMs = Math.max(slowestMs, performance.now() - from);
    await delay(250);
  };
  const ended = { status: ["completed", "failed"] } as const;
  do for (let at = 0; at < 20; at += 1) await runOne();
  while ((await runtime.countRuns(ended)) > left + 100);
  // Until the disk has not shrunk for 30 s.
  for (let least = Infinity, still = 0; still < 120; still += 1) {
    await runOne();
    const bytes = diskBytes(join(dataDir, "db"));
    if (bytes < least) [least, still] = [bytes, 0];
  }
  add("expiry_runs_left", await runtime.countRuns({}), "runs");
  add("expiry_database", diskBytes(join(dataDir, "db")) / 1e6, "MB");
  add("expiry_slowest_run", slowestMs, "ms");
}

/**
 * Backs the node up while runs arrive. The tables that the backup reads cannot be deleted until it
 * ends.
 */
async function measureBackup({ dataDir, add }: Store): Promise<void> {
  await using runtime = await open(dataDir);
  await settle();
  const [file, from] = [`${dataDir}.rwb`, performance.now()];
  const backup = { isDone: false };
  const done = runtime.backup(file).finally(() => (backup.isDone = true));
  let most = 0;
  while (!backup.isDone) {
    await Promise.all([addRuns(runtime, 100), Promise.race([done, delay(1000)])]);
    most = Math.max(most, diskBytes(dataDir));
  }
  add("backup", (performance.now() - from) / 1000, "s");
  add("backup_file", statSync(file).size / 1e6, "MB");
  add("backup_disk_max", most / 1e6, "MB");
  rmSync(file);
}

function diskBytes(directory: string): number {
  let bytes = 0;
  for (const name of readdirSync(directory)) {
    const stat = statSync(join(directory, name), { throwIfNoEntry: false });
    bytes += stat?.isDirectory() ? diskBytes(join(directory, name)) : (stat?.size ?? 0);
  }
  return bytes;
}
