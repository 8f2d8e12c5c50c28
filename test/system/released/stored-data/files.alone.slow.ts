/**
 * Goal: the encrypted files and backups of a release open in this version, and the client of the
 * previous release works with a node of this version. Method: a process of the release leaves a
 * saga in the middle, in an encrypted directory, in its backup, and in a directory restored from
 * that backup.
 */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import type { connect } from "raftwork/client";
import { serve } from "raftwork/server";
import { expect, test } from "vitest";
import { backupOffline } from "../../../../src/runtime/backup.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { keyFileOf } from "../../../support/processes/encrypted-files.ts";
import { buildRelease, inThisSuite } from "../support/releases.ts";
import { PREVIOUS_RELEASE, releasesFrom } from "../support/versions.ts";

const WRITE = `
  const [, entry, directory] = process.argv;
  const { defineWorkflow, WorkflowRuntime } = await import(entry);
  const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
    ctx.saga("order", async (saga) => {
      const paid = await saga.step("charge", () => "charged by the release", { compensate: () => {} });
      await ctx.replicatedVar("paid", paid);
      await saga.waitForSignal("ship");
    }),
  );
  const encryption = { keyFile: directory + "/keys" };
  const runtime = await WorkflowRuntime.open({ dataDir: directory + "/encrypted", encryption, workflows: [order] });
  const run = await runtime.startWorkflow(order, undefined, { workflowId: "order" });
  for (let { variables, status } = await run.describe(); !("paid" in variables); { variables, status } = await run.describe()) {
    if (status !== "running") throw new Error(status);
  }
  await runtime.backup(directory + "/backup");
  await runtime.close();
  await WorkflowRuntime.restore(directory + "/backup", { dataDir: directory + "/restored", encryption });`;

const effects: string[] = [];
const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
  ctx.saga("order", async (saga) => {
    const paid = await saga.step("charge", () => "charged", {
      compensate: (charge) => void effects.push(`refund of what was ${charge}`),
    });
    await ctx.replicatedVar("paid", paid);
    await saga.waitForSignal("ship");
    return paid;
  }),
);

async function entryOf(commit: string, file: string): Promise<string> {
  return pathToFileURL(join(await buildRelease(commit), file)).href;
}

test.each(inThisSuite(releasesFrom("eb20337d")))(
  "an encrypted directory, a backup and a restored directory of %s open with their runs",
  async (commit) => {
    const directory = temporaryDirectory();
    const encryption = { keyFile: join(directory, "keys") };
    await writeFile(encryption.keyFile, keyFileOf("first-key"));
    const args = [
      "--input-type=module",
      "--eval",
      WRITE,
      await entryOf(commit, "lib/index.js"),
      directory,
    ];
    await promisify(execFile)(process.execPath, args);
    const restoring = { dataDir: join(directory, "from-backup"), encryption };
    await WorkflowRuntime.restore(join(directory, "backup"), restoring);
    const stopped = { dataDir: join(directory, "encrypted"), encryption };
    await backupOffline(join(directory, "offline"), stopped, new AbortController().signal);
    await WorkflowRuntime.restore(join(directory, "offline"), {
      dataDir: join(directory, "from-offline"),
      encryption,
    });

    for (const name of ["encrypted", "restored", "from-backup", "from-offline"]) {
      const dataDir = join(directory, name);
      await using runtime = await WorkflowRuntime.open({ dataDir, encryption, workflows: [order] });
      expect(runtime.cluster.info().held === undefined, name).toBe(name === "encrypted");
      await runtime.cluster.release();
      await runtime.getRun("order").cancel();
      await expect(runtime.getRun("order").waitForCompletion(), name).rejects.toMatchObject({
        code: "ERR_WORKFLOW_CANCELLED",
      });
      expect(effects.splice(0), name).toEqual(["refund of what was charged by the release"]);
    }
  },
);

test("a client of the previous release starts, cancels, forks and reads runs on a node of this version", async () => {
  const released: { connect: typeof connect } = await import(
    await entryOf(PREVIOUS_RELEASE, "lib/client.js")
  );
  const dataDir = temporaryDirectory();
  await using runtime = await WorkflowRuntime.open({ dataDir, workflows: [order] });
  await using server = await serve(runtime, { port: 0 });
  await using client = released.connect({ urls: server.url ?? "", callTimeout: "2m" });

  const run = await client.startWorkflow("order", undefined, { workflowId: "eu/orders/7" });
  await expect.poll(async () => (await run.describe()).variables).toEqual({ paid: "charged" });
  await run.cancel();
  await expect(run.waitForCompletion()).rejects.toMatchObject({ code: "ERR_WORKFLOW_CANCELLED" });
  expect(effects.splice(0)).toEqual(["refund of what was charged"]);

  const fork = await run.fork();
  await fork.signal("ship");
  expect(await fork.waitForCompletion()).toBe("charged");
  expect((await client.listRuns({ status: "completed" })).runs).toHaveLength(1);
});
