/**
 * `--backup MB`: `raftwork backup` from a node with that much state, and `raftwork restore` of the
 * file, each in a process of the built package. The values are random, in base64. The memory of the
 * node leaves out mapped files, which are the page cache; it needs Linux.
 */
import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import type { Figure } from "../figures.ts";
import { makeDirectory } from "../node.ts";

const COMMAND = fileURLToPath(new URL("../../lib/cli.js", import.meta.url));
const PACKAGE = new URL("../../lib/index.js", import.meta.url).href;
const STEPS = 10;
const VALUE_BYTES = 20_000;
/** Makes a process print its use of resources. */
const PRINT_USAGE = `data:text/javascript,process.on("exit",()=>console.log(JSON.stringify(process.resourceUsage())))`;

const fill = defineWorkflow({ name: "fill", version: 1 }, async (ctx) => {
  for (let step = 0; step < STEPS; step += 1) {
    await ctx.step("value", () => randomBytes((VALUE_BYTES * 3) / 4).toString("base64"));
  }
});

async function fillNode(dataDir: string, runs: number, keyFile?: string): Promise<void> {
  const encryption = keyFile === undefined ? undefined : { keyFile };
  await using runtime = await WorkflowRuntime.open({
    dataDir,
    encryption,
    workflows: [fill],
    logLevel: "error",
  });
  let started = 0;
  const worker = async (): Promise<void> => {
    while (started < runs) {
      started += 1;
      // Ascending ids spare LevelDB most of its compactions.
      await runtime.runWorkflow(fill, undefined, { workflowId: `${started}`.padStart(8, "0") });
    }
  };
  await Promise.all(Array.from({ length: 32 }, worker));
}

async function timed(
  args: readonly string[],
): Promise<Record<"seconds" | "cpu" | "peakMB", number>> {
  const startedAt = performance.now();
  const all = ["--import", PRINT_USAGE, COMMAND, ...args];
  const { stdout } = await promisify(execFile)(process.execPath, all);
  const seconds = (performance.now() - startedAt) / 1000;
  const usage = JSON.parse(stdout.trim().split("\n").at(-1) ?? "") as NodeJS.ResourceUsage;
  const cpu = (usage.userCPUTime + usage.systemCPUTime) / 1e6;
  return { seconds, cpu, peakMB: (usage.maxRSS * 1024) / 1e6 };
}

function statusMB(pid: number | undefined, field: string): number {
  if (process.platform !== "linux") return Number.NaN;
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return (Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1]) * 1024) / 1e6;
}

/** Runs the benchmark and returns its figures. */
export async function measureBackup(megabytes: number): Promise<Figure[]> {
  const directory = makeDirectory();
  const at = (name: string): string => join(directory, name);
  const runs = Math.ceil((megabytes * 1e6) / (STEPS * VALUE_BYTES));
  const keyFile = process.env["BENCH_ENCRYPTED"] ? at("keys") : undefined;
  const keyFlags = keyFile === undefined ? [] : ["--encryption-key-file", keyFile];
  try {
    await writeFile(at("keys"), `bench ${randomBytes(32).toString("base64")}\n`);
    await writeFile(
      at("workflows.mjs"),
      `import { defineWorkflow } from ${JSON.stringify(PACKAGE)};
      export const idle = defineWorkflow({ name: "idle", version: 1 }, async () => {});`,
    );
    await fillNode(at("old"), runs, keyFile);
    const start = ["start", at("workflows.mjs"), "--data-dir", at("old"), "--server-port", "0"];
    const node = spawn(process.execPath, [COMMAND, ...start, ...keyFlags], {
      env: { ...process.env, RAFTWORK_SERVER_AUTH_ANONYMOUS: "admin" },
      stdio: ["ignore", "pipe", "inherit"],
    });
    const exited = once(node, "exit");
    await Promise.race([once(node.stdout, "data"), exited]);
    const memory = { own: 0, resident: 0 };
    const sample = (): void => {
      memory.own = Math.max(memory.own, statusMB(node.pid, "RssAnon"));
      memory.resident = Math.max(memory.resident, statusMB(node.pid, "VmRSS"));
    };
    const sampler = setInterval(sample, 20);
    const backup = await timed(["backup", at("b.rwb"), "--data-dir", at("old")]).finally(() => {
      clearInterval(sampler);
      node.kill();
    });
    await exited;
    const restore = await timed([
      "restore",
      at("b.rwb"),
      "-y",
      "--data-dir",
      at("new"),
      ...keyFlags,
    ]);
    const encryption = keyFile === undefined ? undefined : { keyFile };
    await using restored = await WorkflowRuntime.open({
      dataDir: at("new"),
      encryption,
      logLevel: "error",
    });
    const found = await restored.countRuns({ status: "completed" });
    if (found !== runs) throw new Error(`Expected ${runs} restored runs, found ${found}`);
    const figures = [
      ["file_size", (await stat(at("b.rwb"))).size / 1e6, "MB"],
      ["backup_rate", megabytes / backup.seconds, "MB/s"],
      ["backup_command_cpu", backup.cpu, "s"],
      ["backup_command_memory", backup.peakMB, "MB"],
      ["backup_node_memory", memory.own, "MB"],
      ["backup_node_with_mapped_files", memory.resident, "MB"],
      ["restore_rate", megabytes / restore.seconds, "MB/s"],
      ["restore_cpu", restore.cpu, "s"],
      ["restore_memory", restore.peakMB, "MB"],
    ] as const;
    return figures.map(([metric, value, unit]) => {
      return { workload: `backup ${megabytes}`, nodes: 1, metric, value, unit };
    });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
