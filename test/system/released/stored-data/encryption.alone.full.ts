/**
 * Goal: a directory of a release is encrypted, and then gets a new key, with no loss and nothing
 * left behind, wherever the process is killed. No release opens it without its key.
 * Method: processes that complete runs and die by SIGKILL in each phase of the rewrite
 * (encryption-node.mjs); then every file is searched.
 */
import { execFile } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { describe, expect, test } from "vitest";
import { LevelBackend } from "../../../../src/replication/storage/level-backend.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import {
  databaseFilesOfKey,
  filesWith,
  journalFilesOfKey,
  keyFileOf,
  onlyKey,
  ringOf,
} from "../../../support/processes/encrypted-files.ts";
import { IS_FULL, range } from "../../../support/suite.ts";
import { buildRelease, inThisSuite, RELEASES, readsCompressed, root } from "../support/releases.ts";
import { hasCompressedTable } from "../support/tables.ts";

const PHASES = IS_FULL ? ["start", "rows", "tables", "journal"] : ["rows"];

/**
 * The error of each release that opens an encrypted directory without a key. It checks the tables
 * before it reads the format.
 */
const REFUSALS: Readonly<Record<string, { uncompressed: string; compressed: string }>> = {
  "2742880": { uncompressed: "ERR_DATA_DIR_MISMATCH", compressed: "ERR_STORAGE_CORRUPTED" },
  "39a055e": { uncompressed: "ERR_DATA_DIR_MISMATCH", compressed: "ERR_STORAGE_CORRUPTED" },
  eb20337d: { uncompressed: "ERR_ENCRYPTION_KEY", compressed: "ERR_STORAGE_CORRUPTED" },
  "19fd193e": { uncompressed: "ERR_ENCRYPTION_KEY", compressed: "ERR_STORAGE_CORRUPTED" },
  "89263839": { uncompressed: "ERR_ENCRYPTION_KEY", compressed: "ERR_ENCRYPTION_KEY" },
  "8cdeda75": { uncompressed: "ERR_ENCRYPTION_KEY", compressed: "ERR_ENCRYPTION_KEY" },
  "208ca5eb": { uncompressed: "ERR_ENCRYPTION_KEY", compressed: "ERR_ENCRYPTION_KEY" },
};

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

/** Returns an encrypted directory whose rows are in a table. */
async function encryptedDirectory(compression: boolean): Promise<string> {
  const dataDir = temporaryDirectory();
  const order = defineWorkflow({ name: "order", version: 1 }, async (_ctx, text: string) => text);
  const encryption = { keys: () => ringOf("key") };
  {
    const options = { dataDir, encryption, workflows: [order], logLevel: "silent" } as const;
    await using runtime = await WorkflowRuntime.open(options);
    // Each run fills blocks of its own, whose similar keys make the index block compressible.
    const input = "x".repeat(8192);
    await Promise.all(
      range(30).map((at) =>
        runtime.runWorkflow(order, input, { workflowId: `orders/europe/${at}` }),
      ),
    );
  }
  // LevelDB turns its write-ahead file into a table when it opens.
  const backend = await LevelBackend.open({ dataDir, compression });
  await backend.close();
  expect(hasCompressedTable(dataDir)).toBe(compression);
  return dataDir;
}

describe.each(inThisSuite(RELEASES))("%s", (commit) => {
  test.each(["uncompressed", "compressed"] as const)(
    "refuses an encrypted directory with %s tables",
    async (tables) => {
      const dataDir = await encryptedDirectory(tables === "compressed");
      const { lines } = await runNode({ build: await buildRelease(commit), dataDir });
      expect(lines).toEqual([REFUSALS[commit]?.[tables]]);
    },
  );
});

/**
 * The database of 39a055e stays uncompressed, as that of a member during an upgrade does. Those
 * from 89263839 on are compressed from the start.
 */
const REWRITES = inThisSuite(["39a055e", "89263839", "8cdeda75", "208ca5eb"]);

test.each(REWRITES)(
  "kills while a directory of %s is encrypted and its key is rotated lose nothing",
  async (commit) => {
    const release = await buildRelease(commit);
    const refused = [REFUSALS[commit]?.[readsCompressed(commit) ? "compressed" : "uncompressed"]];
    const dataDir = temporaryDirectory();
    const keyFile = join(temporaryDirectory(), "keys");
    const completed: string[] = [];
    let processes = 0;
    const runUntil = async (
      killAt: string,
      plan: object = { build: root, keyFile },
    ): Promise<void> => {
      processes += 1;
      if (!readsCompressed(commit)) rmSync(join(dataDir, "COMPRESS"), { force: true });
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
      expect((await runNode({ build: release, dataDir })).lines).toEqual(refused);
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

    expect((await runNode({ build: release, dataDir })).lines).toEqual(refused);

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
