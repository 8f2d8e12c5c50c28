/** `--disk N`: the bytes that one of N ended runs takes in LevelDB's tables, after a compaction. */
import { readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { ClassicLevel } from "classic-level";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import type { Figure } from "../figures.ts";
import { makeDirectory } from "../node.ts";
import { STEPS, stepResult } from "../programs.ts";

const AT_ONCE = 64;

const stored = defineWorkflow({ name: "stored", version: 1 }, async (ctx, steps: number) => {
  for (let at = 0; at < steps; at += 1) await ctx.step("step", () => stepResult(at));
});

/** Runs the benchmark and returns its figures. */
export async function measureDisk(runs: number): Promise<Figure[]> {
  const figure = { workload: `disk ${runs}`, nodes: 1, unit: "bytes" };
  return [
    { ...figure, metric: "bytes_per_run", value: (await storedBytes(runs, STEPS)) / runs },
    { ...figure, metric: "bytes_per_empty_run", value: (await storedBytes(runs, 0)) / runs },
  ];
}

async function storedBytes(runs: number, steps: number): Promise<number> {
  const dataDir = makeDirectory();
  try {
    const options = { dataDir, workflows: [stored], retention: { runs } };
    const runtime = await WorkflowRuntime.open({ ...options, logLevel: "error" });
    for (let from = 0; from < runs; from += AT_ONCE) {
      const length = Math.min(AT_ONCE, runs - from);
      await Promise.all(Array.from({ length }, () => runtime.runWorkflow(stored, steps)));
    }
    await runtime.close();
    return await compactedBytes(join(dataDir, "db"));
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}

/** Compacts a LevelDB, and returns the size of its tables. */
export async function compactedBytes(directory: string): Promise<number> {
  const db = new ClassicLevel<Buffer>(directory, { compression: false, keyEncoding: "buffer" });
  await db.open();
  await db.compactRange(Buffer.of(0), Buffer.of(0xff, 0xff));
  await db.close();
  const tables = readdirSync(directory).filter((name) => name.endsWith(".ldb"));
  return tables.reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);
}
