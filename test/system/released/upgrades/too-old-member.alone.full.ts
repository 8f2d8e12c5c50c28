/**
 * Goal: this version does no work beside a member of 0.6.0, tells the operator why, and loses
 * nothing. Method: three real processes on each log, of which "cedar" keeps the release. A run has
 * a step in flight that only this version can complete, so the first leader that may start it does.
 */
import { rm } from "node:fs/promises";
import { describe, expect, test } from "vitest";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { databases } from "../support/databases.ts";
import { featuresOf } from "../support/features.ts";
import { MixedCluster } from "../support/mixed-cluster.ts";
import { Transfers } from "../support/transfers.ts";

const RELEASE = "208ca5eb";
const VERSION = "0.6.0";
const WAITING = "cluster is waiting for members that are too old";
const UPGRADED = ["amber", "birch"];
const createDatabase = databases();

/** Starts a cluster of the release, with the step in flight on `leader`. */
async function openCluster(log: string, leader: string): Promise<MixedCluster> {
  const database =
    log === "Raft" ? undefined : { url: await createDatabase(), hasDirectories: true };
  const cluster = await MixedCluster.open(RELEASE, database);
  await cluster.lead(leader);
  await cluster.callWithRetry(leader, "start", "shipment", "open");
  await cluster.callWithRetry(leader, "run", "open", "signal", "next", "send", { signalId: "s" });
  await expect.poll(() => cluster.effectsOf("open"), EVENTUALLY).toEqual(["hang"]);
  return cluster;
}

/** Returns the log lines in which a node has reported the old members. */
function reportsOf(cluster: MixedCluster, nodeId: string): unknown[] {
  const lines = cluster.outputOf(nodeId).split("\n");
  return lines
    .filter((line) => line.includes(WAITING))
    .map((line) => JSON.parse(line.slice(line.indexOf("{"))));
}

/** The node refuses calls, and both its error and its log name these members and the remedy. */
async function checkRefusal(cluster: MixedCluster, nodeId: string, old: string[]): Promise<void> {
  const calls = [
    cluster.call(nodeId, "start", "tenant", "refused"),
    cluster.call(nodeId, "run", "open", "terminate"),
  ];
  for (const outcome of await Promise.allSettled(calls)) {
    expect(outcome).toMatchObject({ reason: { code: "ERR_UPGRADE_IN_PROGRESS" } });
    const { message } = (outcome as PromiseRejectedResult).reason;
    expect(message.match(/"\w+" runs \d+\.\d+\.\d+/g).toSorted()).toEqual(
      old.map((id) => `"${id}" runs ${VERSION}`),
    );
    expect(message).toMatch(/upgrade .* or remove/i);
  }
  const members = expect.arrayContaining(old.map((id) => ({ nodeId: id, version: VERSION })));
  await expect
    .poll(() => reportsOf(cluster, nodeId), EVENTUALLY)
    .toMatchObject([{ level: 50, members, remedy: expect.stringMatching(/upgrade .* or remove/) }]);
  expect(await cluster.call(nodeId, "run", "open", "describe")).toMatchObject({
    status: "running",
  });
}

/** The open run ends, new runs start, and no refused call has had an effect. */
async function checkContinues(cluster: MixedCluster): Promise<void> {
  expect(await cluster.callWithRetry("amber", "run", "open", "waitForCompletion")).toBe(0);
  expect(await cluster.effectsOf("open")).toEqual(["hang", "send"]);
  await cluster.upgraded();
  expect(await cluster.callWithRetry("birch", "count", { workflowId: "refused" })).toBe(0);
  await cluster.checkHistories();
}

/** Removes "cedar", which then closes. */
async function removeOld(cluster: MixedCluster): Promise<void> {
  await cluster.call("amber", "remove", "cedar");
  await expect.poll(() => cluster.outputOf("cedar"), EVENTUALLY).toContain("the node was removed");
  await cluster.stop("cedar", "SIGKILL");
}

const REMEDIES = [
  {
    remedy: "upgraded",
    apply: (cluster: MixedCluster) => cluster.replace("cedar", "current", "SIGKILL"),
  },
  { remedy: "removed", apply: removeOld },
];

describe.each(["Raft", "PostgreSQL"])("on %s", (log) => {
  test.for(REMEDIES)(
    "no step starts and no call is accepted until a follower of 0.6.0 is $remedy",
    async ({ apply }) => {
      const cluster = await openCluster(log, "amber");
      await Promise.all(UPGRADED.map((nodeId) => cluster.stop(nodeId, "SIGKILL")));
      for (const nodeId of UPGRADED) cluster.start(nodeId, "current");
      await cluster.lead("amber");

      await Promise.all(UPGRADED.map((nodeId) => checkRefusal(cluster, nodeId, ["cedar"])));
      await expect(cluster.call("cedar", "start", "tenant", "refused")).rejects.toMatchObject({
        code: "ERR_UPGRADE_IN_PROGRESS",
      });
      expect(await cluster.effectsOf("open")).toEqual(["hang"]);

      await apply(cluster);
      await checkContinues(cluster);
      for (const nodeId of UPGRADED) expect(reportsOf(cluster, nodeId)).toHaveLength(1);
    },
  );

  test.for(REMEDIES)(
    "in a rolling upgrade, what a leader of 0.6.0 accepts is kept when it is $remedy",
    async ({ apply }) => {
      const cluster = await openCluster(log, "cedar");
      const placed: string[] = [];
      const work = async (): Promise<void> => {
        const id = `placed-${placed.length}`;
        placed.push(id);
        await cluster.callWithRetry("cedar", "start", "typed", id, "rack-amber");
        await cluster.callWithRetry("cedar", "startWith", "checkout", { workflowId: `paid-${id}` });
      };

      await cluster.replace("amber", "current");
      await cluster.lead("cedar");
      await work();
      await checkRefusal(cluster, "amber", ["birch", "cedar"]);
      await cluster.replace("birch", "current");
      await cluster.lead("cedar");
      await work();
      await checkRefusal(cluster, "birch", ["cedar"]);
      // An upgraded node also runs no step that the old leader wants to place on it.
      for (const id of placed) expect(await cluster.effectsOf(id)).toEqual([]);
      await cluster.checkHistories();

      await apply(cluster);
      for (const id of placed) {
        expect(await cluster.callWithRetry("amber", "run", id, "waitForCompletion")).toBe("1");
        const charges = (await cluster.attempts()).filter((line) => line.startsWith(`paid-${id} `));
        expect(charges).toHaveLength(1);
      }
      await checkContinues(cluster);
    },
  );

  test("a node that goes back to 0.6.0 is refused, also if it has missed the end of the upgrade or lost its directory", async () => {
    const cluster = await openCluster(log, "amber");
    const features = featuresOf(RELEASE);
    const useAll = (round: number) => Promise.all(features.map(({ use }) => use(cluster, round)));
    const checkRefused = async (): Promise<void> => {
      await cluster.stop("cedar", "SIGKILL");
      expect(await cluster.startRefused("cedar")).toMatch(/newer version/);
    };
    const transfers = await Transfers.start(cluster);
    await useAll(1);

    // Its directory still shows the others with the release, so only the log can tell it.
    await cluster.replace("cedar", "current");
    await expect.poll(() => reportsOf(cluster, "cedar"), EVENTUALLY).toHaveLength(1);
    await cluster.killAll();
    for (const nodeId of UPGRADED) cluster.start(nodeId, "current");
    await cluster.upgraded();
    await useAll(2);
    await checkRefused();

    await cluster.replace("cedar", "current");
    await cluster.lead("cedar");
    await useAll(3);
    await checkRefused();

    await rm(cluster.dataDirOf("cedar"), { recursive: true });
    await checkRefused();

    await cluster.replace("cedar", "current");
    await useAll(4);
    await Promise.all(features.map(async ({ finish }) => finish?.(cluster, 4)));
    await transfers.stopAndCheck();
    await checkContinues(cluster);
  });
});

test("on Raft, a member of 0.6.0 that does not return holds the cluster until it is removed", async () => {
  const cluster = await openCluster("Raft", "amber");
  await cluster.killAll();
  for (const nodeId of UPGRADED) cluster.start(nodeId, "current");
  await cluster.leader();
  await Promise.all(UPGRADED.map((nodeId) => checkRefusal(cluster, nodeId, ["cedar"])));
  expect(await cluster.effectsOf("open")).toEqual(["hang"]);
  await cluster.call("birch", "remove", "cedar");
  await checkContinues(cluster);
});

test("on PostgreSQL, the first call succeeds although a killed member of 0.6.0 does not return", async () => {
  const cluster = await openCluster("PostgreSQL", "amber");
  await cluster.killAll();
  for (const nodeId of UPGRADED) cluster.start(nodeId, "current");
  // The row of a silent node would otherwise stay for eight leases, which is 16 s.
  await cluster.call("amber", "run", "open", "resume", { callTimeout: "3s" });
  await checkContinues(cluster);
});
