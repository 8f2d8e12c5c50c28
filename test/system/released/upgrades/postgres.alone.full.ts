/**
 * Goal: the PostgreSQL tables of each release keep working, and nodes of the previous one share
 * them with this version. Method: three real processes without directories, so that each start
 * reads the newest snapshot, as a role without special rights.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { query } from "../../../support/processes/postgres.ts";
import { databases } from "../support/databases.ts";
import { MixedCluster } from "../support/mixed-cluster.ts";
import { buildRelease } from "../support/releases.ts";
import { Transfers } from "../support/transfers.ts";
import { PREVIOUS_RELEASE, releasesFrom } from "../support/versions.ts";

const TIMEOUT_MS = 600_000;
const POLL = { interval: 20, timeout: TIMEOUT_MS };
/**
 * Returns rows if a node that starts now must read a snapshot, and the current leader wrote that.
 */
const HAS_OWN_SNAPSHOT = `select from raftwork.cluster join raftwork.snapshot parts on parts.id = snapshot and parts.term = cluster.term
  where (select min(idx) from raftwork.log) > 1`;
const REPLACE_TABLE = `alter table raftwork.cluster rename to original;
  create table raftwork.cluster (like raftwork.original including all); insert into raftwork.cluster table raftwork.original`;
const createDatabase = databases();

/** Adds load until the leader has written a snapshot. */
async function untilSnapshot(url: string, transfers: Transfers): Promise<void> {
  do await transfers.progress(1);
  while ((await query(url, HAS_OWN_SNAPSHOT)).length === 0);
}

test.each(releasesFrom("eb20337d"))(
  "runs that were in the middle when all nodes of %s were killed end with this version",
  {
    timeout: TIMEOUT_MS,
  },
  async (commit) => {
    const url = await createDatabase();
    const cluster = await MixedCluster.open(commit, { url });
    const call = (...args: [string, ...unknown[]]) => cluster.callWithRetry("amber", ...args);
    await call("start", "order", "order");
    await call("run", "order", "signal", "next", "parcel", { signalId: "parcel" });
    await call("start", "owner", "owner");
    await expect.poll(() => cluster.effectsOf("order"), POLL).toEqual(["charge"]);
    const transfers = await Transfers.start(cluster);
    await untilSnapshot(url, transfers);

    await cluster.replaceAll();
    await transfers.progress(1);
    await transfers.stopAndCheck();
    await call("run", "owned", "signal", "book", "close", { signalId: "close" });
    expect(await call("run", "owner", "waitForCompletion")).toEqual([]);
    await call("run", "order", "signal", "next", "fail", { signalId: "fail" });
    await expect.poll(() => cluster.effectsOf("order"), POLL).toEqual(["charge", "refund"]);
  },
);

test("a cluster of the previous release upgrades node by node under load, and then knows its database", {
  timeout: TIMEOUT_MS,
}, async () => {
  const url = await createDatabase();
  const cluster = await MixedCluster.open(PREVIOUS_RELEASE, { url });
  const transfers = await Transfers.start(cluster);
  await untilSnapshot(url, transfers);
  // The rollback follows a stage with an upgraded leader, so the release reads a snapshot of this
  // version.
  await cluster.upgrade(() => untilSnapshot(url, transfers));
  await transfers.stopAndCheck();
  // A new table has another oid, like that of a dump.
  await query(url, REPLACE_TABLE);
  const log = postgresLog({ url });
  await expect(WorkflowRuntime.open({ log, logLevel: "silent" })).rejects.toThrow(
    'found "database ',
  );
});

test("a node keeps nothing that the previous release has applied before it was refused", {
  timeout: TIMEOUT_MS,
}, async () => {
  const [url, release] = [await createDatabase(), await buildRelease(PREVIOUS_RELEASE)];
  const load = createRequire(join(release, "package.json"));
  const [old, oldPostgres] = [load("raftwork"), load("raftwork/postgres")];
  const cedar = { nodeId: "cedar", dataDir: temporaryDirectory(), logLevel: "silent" } as const;
  const openOld = () =>
    old.WorkflowRuntime.open({ ...cedar, log: oldPostgres.postgresLog({ url }) });
  const refund = defineWorkflow({ name: "refund", version: 1 }, async (_ctx, cents) => cents);
  const open = (options: object) =>
    WorkflowRuntime.open({ ...options, log: postgresLog({ url }), workflows: [refund] });
  const expectConflict = (runtime: WorkflowRuntime) =>
    expect(runtime.startWorkflow(refund, 25, { workflowId: "r" })).rejects.toThrow("another input");
  await (await openOld()).close();
  {
    await using amber = await open({ logLevel: "silent" });
    await expect.poll(() => amber.cluster.info().members, POLL).toHaveLength(1);
    await amber.runWorkflow(refund, 10, { workflowId: "r" });
    await expectConflict(amber);
    // With this much to apply at once, the release saves its state before it stops.
    const starts = Array.from({ length: 3000 }, (_, input) => ({ input }));
    await amber.startWorkflows(refund, starts);
    await expect(openOld()).rejects.toThrow("newer version");
  }
  await using upgraded = await open(cedar);
  await expectConflict(upgraded);
});
