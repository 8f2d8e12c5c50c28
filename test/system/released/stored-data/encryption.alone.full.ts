/**
 * Goal: a directory of a release is encrypted, and then gets a new key, with no loss and nothing
 * left behind, wherever the process is killed. The previous release does not open it without its
 * key. Method: processes that complete runs and die by SIGKILL in each phase of the rewrite
 * (encryption-node.mjs); then every file is searched.
 */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { WorkflowRuntime } from "raftwork";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import {
  databaseFilesOfKey,
  filesWith,
  journalFilesOfKey,
  keyFileOf,
  onlyKey,
  ringOf,
} from "../../../support/processes/encrypted-files.ts";
import { buildRelease, root } from "../support/releases.ts";
import { PREVIOUS_RELEASE, releasesFrom } from "../support/versions.ts";

const PHASES = ["start", "rows", "tables", "journal"];

/** Runs a process to its end. Returns its signal or exit code, and its lines. */
function runNode(plan: object): Promise<{ end: unknown; lines: string[] }> {
  const args = [
    join(root, "test/system/released/stored-data/encryption-node.mjs"),
    JSON.stringify(plan),
  ];
  return new Promise((resolve) => {
    execFile(process.execPath, args, (error, stdout, stderr) => {
      resolve({
        end: `${error?.signal ?? error?.code}${stderr}`,
        lines: stdout.split("\n").slice(0, -1),
      });
    });
  });
}

/** The tables of 39a055e are not compressed. Those from 89263839 on are. */
const REWRITES = ["39a055e", ...releasesFrom("89263839")];

test.each(REWRITES)(
  "kills while a directory of %s is encrypted and its key is rotated lose nothing",
  async (commit) => {
    const release = await buildRelease(commit);
    const dataDir = temporaryDirectory();
    const keyFile = join(temporaryDirectory(), "keys");
    const withoutKey = { build: await buildRelease(PREVIOUS_RELEASE), dataDir };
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
      expect((await runNode(withoutKey)).lines).toEqual(["ERR_ENCRYPTION_KEY"]);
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

    expect((await runNode(withoutKey)).lines).toEqual(["ERR_ENCRYPTION_KEY"]);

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
      const chunks = await Array.fromAsync(run.stream("progress"));
      expect(chunks).toMatchObject([{ chunk: "secret chunk" }]);
    }
  },
);
