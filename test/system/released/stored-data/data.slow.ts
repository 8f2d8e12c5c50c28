/**
 * Goal: the data directory of each release opens, and its runs end as they do under that release,
 * without repeating a completed step. Method: a real node opens the directory that the release left
 * when it was killed (record.mjs), and is compared with what the release itself did after a
 * restart.
 */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { EncryptionOptions } from "raftwork";
import * as raftwork from "raftwork";
import { durable } from "raftwork/ai";
import { type RunAnswer, serve } from "raftwork/server";
import { recordHistory, replayHistory } from "raftwork/testing";
import { expect, onTestFailed, test } from "vitest";
import { got } from "../../../server/support/served.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { ringOf } from "../../../support/processes/encrypted-files.ts";
import { corrected, RELEASES, recorded } from "../support/releases.ts";
import { hasCompressedTable } from "../support/tables.ts";

interface Scenario {
  readonly workflows: raftwork.AnyWorkflow[];
  readonly blockedForks: readonly string[];
  executed(): string[];
  resume(runtime: raftwork.WorkflowRuntime): Promise<unknown>;
  outcomes(runtime: raftwork.WorkflowRuntime): Promise<Record<string, string>>;
}

interface Expected {
  readonly executedAfterRestart: string[];
  readonly observed: unknown;
  readonly outcomes: Record<string, string>;
}

const { loadScenario } = (await import(new URL("../scenario/index.mjs", import.meta.url).href)) as {
  loadScenario: (commit: string, build: object) => Promise<Scenario>;
};

async function unpack(commit: string): Promise<string> {
  const dataDir = temporaryDirectory();
  const files = recorded(commit, "data.json.gz") as Record<string, string>;
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(dataDir, name)), { recursive: true });
    await writeFile(join(dataDir, name), Buffer.from(content, "base64"));
  }
  return dataDir;
}

/**
 * Rejects when a run is blocked, with the reason. Without it the test would wait for that run until
 * it times out.
 */
function blocked(runtime: raftwork.WorkflowRuntime, { blockedForks }: Scenario): Promise<never> {
  return new Promise((_resolve, reject) => {
    runtime.events.on("runBlocked", ({ workflowId, error }) => {
      if (blockedForks.includes(workflowId)) return;
      reject(new Error(`run "${workflowId}" does not replay: ${error.message}`));
    });
  });
}

/** When the test times out, prints the runs that have not ended and closes the node. */
function reportUnfinished(runtime: raftwork.WorkflowRuntime): void {
  onTestFailed(async () => {
    // After any other failure the node is closed already.
    const page = await runtime.listRuns({ status: "running" }).catch(() => null);
    if (page === null) return;
    const ids = page.runs.map(({ workflowId }) => workflowId);
    process.stderr.write(`runs that have not ended: ${ids.join(", ")}\n`);
    await runtime.close();
  });
}

/**
 * Backs up a node that has no workflows, so that no run advances, and returns the restored
 * directory.
 */
async function restoredFrom(options: raftwork.RuntimeOptions): Promise<string> {
  const file = join(temporaryDirectory(), "backup.rwb");
  {
    await using runtime = await raftwork.WorkflowRuntime.open({ ...options, workflows: [] });
    await runtime.backup(file);
  }
  const dataDir = temporaryDirectory();
  await raftwork.WorkflowRuntime.restore(file, { dataDir, nodeId: options.nodeId });
  return dataDir;
}

/** Runs that had ended before the kill are replayed only for a query or a fork. */
async function expectHistoriesToReplay(
  runtime: raftwork.WorkflowRuntime,
  { workflows, blockedForks }: Scenario,
): Promise<void> {
  const { runs } = await runtime.listRuns({}, { limit: 1000 });
  for (const { workflowId, runNumber, workflowName, workflowVersion } of runs) {
    const workflow = workflows.find(
      ({ name, version }) => name === workflowName && version === workflowVersion,
    );
    if (workflow === undefined || (blockedForks.includes(workflowId) && runNumber > 1)) continue;
    const history = await recordHistory(runtime.getRun(workflowId, { runNumber }).history());
    const { mismatches } = await replayHistory(workflow, history);
    expect(mismatches, `${workflowId} #${runNumber}`).toEqual([]);
  }
}

const CASES: { commit: string; name: string; encryption?: EncryptionOptions; isRestored?: true }[] =
  [
    ...RELEASES.map((commit) => ({ commit, name: commit })),
    { commit: "39a055e", name: "39a055e after a backup and a restore", isRestored: true },
    { commit: "39a055e", name: "39a055e with encryption", encryption: { keys: () => ringOf("k") } },
  ];

test.each(CASES)("runs in a data directory of $name end as they do under it", async (input) => {
  const { commit, encryption } = input;
  const expected = recorded(commit, "expected.json") as Expected;
  const scenario = await loadScenario(commit, { raftwork, durable });
  const { workflows } = scenario;
  const dataDir = await unpack(commit);
  const old = { dataDir, nodeId: "recorded", workflows, encryption, logLevel: "silent" } as const;
  const options = input.isRestored ? { ...old, dataDir: await restoredFrom(old) } : old;
  {
    await using runtime = await raftwork.WorkflowRuntime.open(options);
    reportUnfinished(runtime);
    const failure = blocked(runtime, scenario);
    // Loads the run index, which must then follow the runs of the release to their ends.
    await runtime.countRuns();
    if (input.isRestored) await runtime.cluster.release();
    expect(await Promise.race([scenario.resume(runtime), failure])).toEqual(
      corrected(expected.observed),
    );
    expect(await Promise.race([scenario.outcomes(runtime), failure])).toEqual(expected.outcomes);
    // A prefix makes the count read the run records.
    const scanned = { workflowId: { prefix: "" } };
    for (const by of ["status", "workflowName"] as const) {
      expect(await runtime.countRuns({}, { by })).toEqual(await runtime.countRuns(scanned, { by }));
    }
  }

  // The directory now has rows of both versions.
  await using runtime = await raftwork.WorkflowRuntime.open(options);
  expect(await scenario.outcomes(runtime)).toEqual(expected.outcomes);
  expect(await runtime.countRuns()).toBe(Object.keys(expected.outcomes).length);
  const { runs } = await runtime.listRuns({ workflowId: { prefix: "repl" } });
  expect(runs.map(({ workflowId }) => workflowId)).toEqual(["replays"]);
  const failed = runtime.getRun("fails").waitForCompletion();
  expect(await failed.catch((error) => raftwork.matchesError(error, RangeError))).toBe(true);

  expect(scenario.executed()).toEqual(expected.executedAfterRestart);
  await expectHistoriesToReplay(runtime, scenario);
});

test("the data directory of 89263839 has a compressed table", async () => {
  expect(hasCompressedTable(await unpack("89263839"))).toBe(true);
});

test("the server shows the runs of 39a055e, with all of their children", async () => {
  const options = {
    dataDir: await unpack("39a055e"),
    nodeId: "recorded",
    logLevel: "silent",
  } as const;
  await using runtime = await raftwork.WorkflowRuntime.open(options);
  const { url } = await serve(runtime, { port: 0 });
  let children = 0;
  for (const { workflowId, runNumber } of (await runtime.listRuns()).runs) {
    const path = `${url}api/v1/runs/${encodeURIComponent(workflowId)}`;
    const run = await got<RunAnswer>(`${path}?run=${runNumber}&shape=true`);
    const history = await got(`${path}/history?run=${runNumber}&stacks=true`);
    expect([run.status, history.status, run.body.children.length]).toEqual([
      200,
      200,
      run.body.childCount,
    ]);
    children += run.body.childCount;
  }
  expect(children).toBeGreaterThan(0);
});
