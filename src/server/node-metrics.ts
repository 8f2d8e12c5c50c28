/**
 * Metrics that a node has of itself, beside those of what happened to runs (run-counts.ts).
 *
 * Invariant: what is true of the whole cluster is told by the node that leads, and 0 elsewhere. So a sum over all nodes is right, and
 * each event is counted once.
 */

import type { HostFigures } from "../replica/host-figures.ts";
import type { NodeCore } from "../runtime/node-core.ts";
import type { Spread } from "../util/distribution.ts";
import { ownVersion } from "../util/own-version.ts";
import { diskSizes } from "../workflow/calls/node-stats.ts";
import { histogramOf, type Sample } from "./samples.ts";

/** A metric as prom-client takes it. */
export interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly samples: () => Sample[] | Promise<Sample[]>;
}

/** Metrics of one node that is open; of one that has closed there are no samples. */
export function nodeMetrics(core: NodeCore): Metric[] {
  const figures = sharedFigures(core);
  const metrics = [
    ...runMetrics(core),
    ...timeMetrics(core, figures),
    ...raftMetrics(core, figures),
  ];
  return metrics.map(({ name, samples, ...metric }) => ({
    ...metric,
    name: `raftwork_${name}`,
    samples: async () => {
      if (core.standing !== "open") return [];
      try {
        return await samples();
      } catch (error) {
        // One failure must not cost the other metrics. A node that has closed meanwhile is no failure.
        if (core.standing === "open")
          core.logger.warn({ err: error, metric: name }, "metric left out");
        return [];
      }
    },
  }));
}

type Figures = () => Promise<HostFigures>;

function gauge(name: string, help: string, samples: Metric["samples"]): Metric {
  return { name, help, type: "gauge", samples };
}

function histogram(name: string, help: string, spread: () => Spread | Promise<Spread>): Metric {
  const samples = async (): Promise<Sample[]> =>
    histogramOf(`raftwork_${name}`, await spread(), {});
  return { name, help, type: "histogram", samples };
}

function runMetrics({ group }: NodeCore): Metric[] {
  const ofLeader = (value: number): number => (group.leads ? value : 0);
  return [
    gauge("runs_active", "Runs that have not ended; 0 unless this node leads", () =>
      one(ofLeader(group.activeRuns)),
    ),
    gauge("runs_resident", "Runs whose functions are in the memory of this node", () =>
      one(group.residentRuns),
    ),
    gauge("runs_blocked", "Runs that are blocked, by workflow; 0 unless this node leads", () =>
      group.reader.blockedByWorkflow().map(([workflow, value]) => ({
        labels: { workflow },
        value: ofLeader(value),
      })),
    ),
    gauge(
      "runs_needing_look",
      "Runs that somebody should look at, by reason; 0 unless this node leads",
      () => {
        const { all: _all, ...reasons } = group.reader.countNeedsLook();
        return Object.entries(reasons).map(([reason, value]) => ({
          labels: { reason },
          value: ofLeader(value),
        }));
      },
    ),
  ];
}

function timeMetrics({ group, dataDir }: NodeCore, figures: Figures): Metric[] {
  const { times } = group;
  return [
    histogram(
      "turn_duration_seconds",
      "How long functions of runs kept the main thread at a time",
      () => times.turns.spread(),
    ),
    histogram("timer_lateness_seconds", "How much later than due timers fired", () =>
      times.lateness.spread(),
    ),
    histogram(
      "commit_duration_seconds",
      "From a command's proposal by the leader until it was applied, of one command at a time",
      () => times.commits.spread(),
    ),
    histogram(
      "journal_flush_seconds",
      "How long the disk took for a write of the log",
      async () => (await figures()).flushes,
    ),
    gauge("in_flight_bytes", "Bytes of commands on their way to the log", () =>
      one(group.inFlightBytes),
    ),
    gauge("disk_bytes", "Size of the data directory by part", async () => {
      if (dataDir === undefined) return [];
      const sizes = await diskSizes(dataDir);
      return Object.entries(sizes).flatMap(([part, value]) =>
        value === null ? [] : [{ labels: { part }, value }],
      );
    }),
  ];
}

function raftMetrics(core: NodeCore, figures: Figures): Metric[] {
  const { group, nodeId } = core;
  return [
    gauge("raft_leader", "1 on the node that leads", () => one(group.leads)),
    gauge("raft_term", "The term that this node knows", () => one(core.clusterAdmin.info().term)),
    gauge(
      "raft_commit_index",
      "The last log entry that this node knows to be committed",
      async () => one((await figures()).commitIndex),
    ),
    gauge("raft_applied_index", "The last log entry that this node has applied", () =>
      one(group.appliedIndex),
    ),
    gauge("peer_connected", "1 for each other node that this one hears", () =>
      core.clusterAdmin
        .info()
        .members.filter((member) => member.nodeId !== nodeId)
        .map(({ nodeId: peer, isConnected }) => ({ labels: { peer }, value: Number(isConnected) })),
    ),
    gauge(
      "peer_lag_entries",
      "Log entries that a node has not confirmed to this leader",
      async () =>
        (await figures()).peers.map(({ replicaId, entries }) => ({
          labels: { peer: core.nodeIdOf(replicaId) ?? `replica ${replicaId}` },
          value: entries,
        })),
    ),
    {
      name: "snapshots_total",
      help: "Copies of the state that this node has sent and received",
      type: "counter",
      samples: async () => {
        const { sent, sendsFailed, received, receivesFailed } = (await figures()).snapshots;
        return [
          { labels: { direction: "out", outcome: "completed" }, value: sent },
          { labels: { direction: "out", outcome: "failed" }, value: sendsFailed },
          { labels: { direction: "in", outcome: "completed" }, value: received },
          { labels: { direction: "in", outcome: "failed" }, value: receivesFailed },
        ];
      },
    },
    gauge("build_info", "Always 1; its labels say what runs", () => [
      { labels: { version: ownVersion(), node: nodeId }, value: 1 },
    ]),
  ];
}

/** A sample without labels. */
export function one(value: number | boolean): Sample[] {
  return [{ labels: {}, value: Number(value) }];
}

/** The Raft host is asked once for all metrics that are written together. */
function sharedFigures(core: NodeCore): () => Promise<HostFigures> {
  let asked: Promise<HostFigures> | null = null;
  return () => {
    asked ??= core.hostFigures().finally(() => {
      asked = null;
    });
    return asked;
  };
}
