/**
 * Goal: a directory of 39a055e is encrypted, and then gets a new key, with no loss and nothing left behind, wherever the process is killed.
 * Method: processes that complete runs and die by SIGKILL in each phase of the rewrite (encryption-node.mjs); then every file is searched.
 */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { WorkflowRuntime } from "raftwork";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import {
  databaseFilesOfKey,
  filesWith,
  journalFilesOfKey,
  keyFileOf,
  onlyKey,
  ringOf,
} from "../support/encrypted-files.ts";
import { collect } from "../support/promises.ts";
import { IS_FULL } from "../support/suite.ts";
import { buildRelease, root } from "./releases.ts";

const PHASES = IS_FULL ? ["start", "rows", "tables", "journal"] : ["rows"];
/** The release checks its tables first, and takes compressed ones for corrupt. */
const REFUSED = [expect.stringMatching(/^ERR_(DATA_DIR_MISMATCH|STORAGE_CORRUPTED)$/)];

/** Runs a process to its end. Returns its signal or exit code, and its lines. */
function runNode(plan: object): Promise<{ end: unknown; lines: string[] }> {
  const args = [join(root, "test/released/encryption-node.mjs"), JSON.stringify(plan)];
  return new Promise((resolve) => {
    execFile(process.execPath, args, (error, stdout, stderr) => {
      resolve({
        end: `${error?.signal ?? error?.code}${stderr}`,
        lines: stdout.split("\n").slice(0, -1),
      });
    });
  });
}

test("kills while a directory of 39a055e is encrypted and its key is rotated lose nothing", async () => {
  const release = await buildRelease("39a055e");
  const dataDir = temporaryDirectory();
  const keyFile = join(temporaryDirectory(), "keys");
  const completed: string[] = [];
  let processes = 0;
  const runUntil = async (
    killAt: string,
    plan: object = { build: root, keyFile },
  ): Promise<void> => {
    processes += 1;
    const { end, lines } = await runNode({ ...plan, dataDir, killAt, prefix: `p${processes}` });
    expect(end, killAt).toBe("SIGKILL");
    completed.push(...lines);
  };

  await runUntil("filled", { build: release });
  for (const kind of ["input", "result", "error", "memo", "chunk"]) {
    expect(filesWith(dataDir, `secret ${kind}`), kind).not.toEqual([]);
  }

  writeFileSync(keyFile, keyFileOf("first-key"));
  for (const phase of PHASES) {
    await runUntil(phase);
    if (phase !== "journal") expect(filesWith(dataDir, "secret"), phase).not.toEqual([]);
    expect((await runNode({ build: release, dataDir })).lines).toEqual(REFUSED);
  }
  await runUntil("encrypted");
  expect(filesWith(dataDir, "secret")).toEqual([]);

  writeFileSync(keyFile, keyFileOf("second-key", "first-key"));
  for (const phase of PHASES) {
    await runUntil(phase);
    if (phase === "rows") expect(databaseFilesOfKey(dataDir, "first-key")).not.toEqual([]);
    if (phase === "tables") expect(journalFilesOfKey(dataDir, "first-key")).not.toEqual([]);
  }
  await runUntil("finished");
  expect(filesWith(dataDir, "secret")).toEqual([]);
  expect(databaseFilesOfKey(dataDir, "first-key")).toEqual([]);
  expect(journalFilesOfKey(dataDir, "first-key")).toEqual([]);

  expect((await runNode({ build: release, dataDir })).lines).toEqual(REFUSED);

  const encryption = { keys: () => ringOf("second-key") };
  await using runtime = await WorkflowRuntime.open({ dataDir, encryption, logLevel: "silent" });
  expect(runtime.cluster.info().encryption).toEqual(onlyKey("second-key"));
  expect(await runtime.getRun("waiting").waitForCompletion()).toEqual([
    "secret result of secret input",
    "secret signal",
  ]);
  expect(completed.length).toBeGreaterThan(200);
  for (const workflowId of completed) {
    const run = runtime.getRun(workflowId);
    expect(await run.waitForCompletion()).toBe(`secret result of secret ${workflowId}`);
    expect((await run.describe()).memo).toEqual({ note: "secret memo" });
    const chunks = await collect(run.stream("progress"));
    expect(chunks).toMatchObject([{ chunk: "secret chunk" }]);
  }
}, 300_000);
