/**
 * `--taken-ids N`: what N ids cost that stay taken after `retention.runs` has deleted their runs.
 * Starting a million runs would take long, so their rows are added to the backup of an empty node,
 * which is restored into a directory and into PostgreSQL. Each figure for one id is the difference
 * to a store with only the few that the node repeats. The schemas are dropped at the end.
 */
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { createReadStream, rmSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { Pool } from "pg";
import { WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import { inputDigestOf } from "../../src/engine/execution/context/input-digest.ts";
import { encodeHead } from "../../src/model/runs/run-record.ts";
import { closedKey, headKey, takenIdKey } from "../../src/model/state/state-keys.ts";
import type { StateRow } from "../../src/model/state/state-reader.ts";
import { encodePayload } from "../../src/model/values/payload-codec.ts";
import {
  BackupReader,
  encodeBackup,
  saveBackup,
} from "../../src/replication/storage/backup-file.ts";
import type { Figure } from "../figures.ts";
import { makeDirectory } from "../node.ts";
import { compactedBytes } from "./disk.ts";

const NODE = fileURLToPath(new URL("taken-ids-node.mjs", import.meta.url));
const REPEATS = 300;
const PAGE_ROWS = 2000;

type Cost = Record<"diskBytes" | "openS" | "heapBytes" | "rssBytes" | "newMs" | "repeatMs", number>;

/** Runs the benchmark, with a URL also on PostgreSQL, and returns its figures. */
export async function measureTakenIds(count: number, url: string | undefined): Promise<Figure[]> {
  const [few, many] = [await measureStores(0, url), await measureStores(count, url)];
  return [...many].flatMap(([log, cost]) => {
    const base = few.get(log) as Cost;
    const perId = (name: keyof Cost): number => (cost[name] - base[name]) / count;
    const figures: [metric: string, value: number, unit: string][] = [
      ["disk_per_id", perId("diskBytes"), "bytes"],
      ["heap_per_id", perId("heapBytes"), "bytes"],
      ["rss_per_id", perId("rssBytes"), "bytes"],
      ["open", cost.openS, "s"],
      ["open_without", base.openS, "s"],
      ["new_start_p50", cost.newMs, "ms"],
      ["new_start_p50_without", base.newMs, "ms"],
      ["repeated_start_p50", cost.repeatMs, "ms"],
    ];
    const workload = `taken-ids ${count} ${log}`;
    return figures.map(([metric, value, unit]) => ({ workload, nodes: 1, metric, value, unit }));
  });
}

async function measureStores(count: number, url: string | undefined): Promise<Map<string, Cost>> {
  const directory = makeDirectory();
  const [file, dataDir] = [join(directory, "ids.rwb"), join(directory, "data")];
  const schema = `raftwork_bench_${process.pid}`;
  const pool = url === undefined ? null : new Pool({ connectionString: url });
  try {
    const ids = Array.from({ length: count + REPEATS }, () => `order-${randomUUID()}`);
    await writeBackup(directory, file, ids);
    const measure = (store: object): Cost => {
      const argument = JSON.stringify({ ...store, ids: ids.slice(0, REPEATS) });
      const output = execFileSync(process.execPath, ["--expose-gc", NODE, argument]);
      return JSON.parse(output.toString()) as Cost;
    };
    await WorkflowRuntime.restore(file, { dataDir, allowEphemeralDataDir: true });
    const diskBytes = await compactedBytes(join(dataDir, "db"));
    const costs = new Map([["embedded", { ...measure({ dataDir }), diskBytes }]]);
    if (url === undefined || pool === null) return costs;
    await WorkflowRuntime.restore(file, { log: postgresLog({ url, schema }) });
    const size = `select sum(length(bytes)) as bytes from ${schema}.snapshot`;
    const bytes = Number((await pool.query<{ bytes: string }>(size)).rows[0]?.bytes);
    return costs.set("postgres", { ...measure({ log: { url, schema } }), diskBytes: bytes });
  } finally {
    rmSync(directory, { recursive: true, force: true });
    await pool?.query(`drop schema if exists ${schema} cascade`);
    await pool?.end();
  }
}

async function writeBackup(directory: string, file: string, ids: readonly string[]): Promise<void> {
  const empty = join(directory, "empty.rwb");
  {
    const options = { dataDir: join(directory, "empty"), allowEphemeralDataDir: true };
    await using runtime = await WorkflowRuntime.open({ ...options, logLevel: "silent" });
    await runtime.backup(empty);
  }
  const reader = new BackupReader(createReadStream(empty), empty);
  const header = await reader.header();
  const rows = (await Array.fromAsync(reader.rows(header, null))).flat().concat(rowsOf(ids));
  rows.sort((one, other) => (one.key < other.key ? -1 : 1));
  const pages = Array.from({ length: Math.ceil(rows.length / PAGE_ROWS) }, (_, page) =>
    rows.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS),
  );
  await saveBackup(file, encodeBackup(header, Readable.from(pages), null));
}

/** Returns the rows of ids whose runs have ended in the last day, each with its id as its input. */
function rowsOf(ids: readonly string[]): StateRow[] {
  const [now, none] = [Date.now(), new Uint8Array(0)];
  const run = { workflowName: "order", workflowVersion: 1, retentionMs: null };
  return ids.flatMap((workflowId, at) => {
    const closedAt = now - Math.floor((86_400_000 * at) / ids.length);
    const input = encodePayload(workflowId, { field: "input", limitBytes: Infinity });
    const inputDigest = inputDigestOf({ workflowId, input, chosenId: {} });
    const deleted = { ...run, status: "completed", closedAt } as const;
    const head = encodeHead({ runNumber: 1, runsKept: 0, inputDigest, deleted });
    return [
      { key: headKey(workflowId), value: head },
      { key: takenIdKey(closedKey({ workflowId, runNumber: 1 }, closedAt)), value: none },
    ];
  });
}
