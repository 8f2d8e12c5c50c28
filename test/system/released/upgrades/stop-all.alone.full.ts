/**
 * Goal: after all nodes of any release are killed, this version finishes their runs, although one
 * node must apply entries that the others have applied under the release. Method: three real
 * processes under load, with open runs of each feature of the release. The leader is killed first,
 * and the other two advance those runs before they are killed too.
 */
import { expect, test } from "vitest";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { databases } from "../support/databases.ts";
import { featuresOf } from "../support/features.ts";
import { MixedCluster, NODE_IDS } from "../support/mixed-cluster.ts";
import { RELEASES } from "../support/releases.ts";
import { storedIndex } from "../support/stored-index.ts";
import { Transfers } from "../support/transfers.ts";
import { releasesFrom } from "../support/versions.ts";

const TIMEOUT_MS = 600_000;
const createDatabase = databases();

const CASES = [
  ...RELEASES.map((commit) => ({ commit, log: "Raft" })),
  ...releasesFrom("eb20337d").map((commit) => ({ commit, log: "PostgreSQL" })),
];

test.for(CASES)(
  "the runs of $commit on $log end rightly after its nodes are killed at different indexes",
  { timeout: TIMEOUT_MS },
  async ({ commit, log }) => {
    const database =
      log === "Raft" ? undefined : { url: await createDatabase(), hasDirectories: true };
    const cluster = await MixedCluster.open(commit, database);
    const call = <T>(...args: [string, ...unknown[]]) => cluster.callWithRetry<T>("amber", ...args);
    const features = featuresOf(commit);
    const useAll = (round: number) => Promise.all(features.map(({ use }) => use(cluster, round)));
    const transfers = await Transfers.start(cluster);
    await useAll(1);
    await transfers.progress(2);

    const behind = await cluster.leader();
    await cluster.stop(behind, "SIGKILL");
    await cluster.leader();
    await useAll(2);
    await call("start", "rules", "rules");
    await call("start", "shipment", "in-flight");
    await call("run", "in-flight", "signal", "next", "send", { signalId: "send" });
    await expect.poll(() => cluster.effectsOf("in-flight"), EVENTUALLY).toEqual(["hang"]);
    const events = await call<string[]>("events", "shipment");
    await transfers.progress(5);
    await cluster.killAll();

    const indexBehind = await storedIndex(cluster.dataDirOf(behind));
    for (const nodeId of NODE_IDS.filter((id) => id !== behind))
      expect(await storedIndex(cluster.dataDirOf(nodeId)), nodeId).toBeGreaterThan(indexBehind);
    const before = await cluster.attempts();

    await cluster.startAll("current");
    await cluster.upgraded();
    // The node that was behind continues the runs from the state that it has computed itself.
    await cluster.lead(behind);
    await useAll(3);
    await transfers.progress(2);
    await Promise.all(features.map(async ({ finish }) => finish?.(cluster, 3)));
    await transfers.stopAndCheck();
    expect(await call("run", "in-flight", "waitForCompletion")).toBe(0);
    expect(await cluster.effectsOf("in-flight")).toEqual(["hang", "send"]);
    await call("run", "rules", "signal", "read", null, { signalId: "read" });
    const keptRules = releasesFrom("19fd193e").includes(commit) ? 2 : 1;
    expect(await call("run", "rules", "waitForCompletion")).toBe(keptRules);

    // Transfers checks its own steps. Of the others, only the parked one that an operator has
    // retried may repeat.
    const after = (await cluster.attempts()).slice(before.length);
    const repeated = after.filter((line) => before.includes(line) && !line.startsWith("transfer-"));
    const hasParkedSteps = releasesFrom("8cdeda75").includes(commit);
    expect(new Set(repeated.map((line) => line.split(" ", 2).join(" ")))).toEqual(
      new Set(hasParkedSteps ? ["retried charge"] : []),
    );

    const later = await cluster.callWithRetry<string[]>(behind, "events", "shipment");
    expect(later.slice(0, events.length)).toEqual(events);
    await cluster.checkHistories();
  },
);
