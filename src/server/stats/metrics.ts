/**
 * Prometheus metrics of a node: runs and steps, Raft and storage, and HTTP requests. Samples are
 * computed on each scrape; prom-client formats them and adds the process metrics.
 */

import { setTimeout as delay } from "node:timers/promises";
import type { InboxCount } from "../../api/descriptions/inbox.ts";
import type { CauseAnswer } from "../../display/causes.ts";
import type { RunWatcher } from "../../engine/calls/base/run-waits.ts";
import { diskSizes } from "../../engine/calls/reads/node-stats.ts";
import type { WorkflowGroup } from "../../engine/group.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import type { ActiveRun, RunEndedEffect } from "../../machine/base/effects.ts";
import { SCHEDULE_WORKFLOW } from "../../model/base/names.ts";
import type { RunEvent } from "../../model/runs/history-event.ts";
import type { HostFigures } from "../../replication/replica/host-figures.ts";
import type { CertificateExpiry } from "../../replication/transport/grpc/certificate-expiry.ts";
import type { NodeCore } from "../../runtime/node-core.ts";
import { Distribution, type Spread } from "../../util/collections/distribution.ts";
import { ownVersion } from "../../util/system/own-version.ts";
import type { MetricsRegistry } from "../access/serve-options.ts";
import { bounded } from "../base/bounded-map.ts";
import type { ServedNode } from "../base/served-node.ts";
import { attemptOf } from "../reads/step-attempts.ts";
import type { Causes } from "./causes.ts";

/**
 * Metrics read from the node's own state. `RunCounts` provides those of run events.
 *
 * Invariant: the leader reports cluster-wide values and other nodes report 0, so a sum over all
 * nodes is correct and counts each event once.
 */
export class Metrics {
  /** The certificates of `serve.tls`. */
  certificates: readonly CertificateExpiry[] = [];
  readonly #node: ServedNode;
  readonly #causes: Causes;
  readonly #counts: RunCounts;
  readonly #requests = new HttpTimes();
  readonly #stopCounting: () => void;
  readonly #userRegistry: MetricsRegistry | null;
  #registry: Promise<MetricsRegistry> | null = null;
  /** Names of the registered metrics. */
  #names: string[] = [];
  #leaderChanges = 0;

  /**
   * `userRegistry` is the user's own registry, which has other metrics too. If null, the server
   * creates one.
   */
  constructor(node: ServedNode, userRegistry: MetricsRegistry | null, causes: Causes) {
    const { group, events } = node.core;
    this.#node = node;
    this.#causes = causes;
    this.#userRegistry = userRegistry;
    this.#counts = new RunCounts(group);
    const undo = [
      group.watchers.add(this.#counts),
      events.on("leaderChanged", () => {
        this.#leaderChanges += 1;
      }),
    ];
    this.#stopCounting = () => {
      for (const undoOne of undo) undoOne();
    };
    // Register now: users read their own registry without going through the server.
    if (userRegistry !== null) this.#register(userRegistry);
  }

  /** Records a request and its duration. */
  answered(request: AnsweredRequest, tookMs: number): void {
    this.#requests.add(request, tookMs);
  }

  /** Returns the response for `/metrics`. */
  async answer(): Promise<Response> {
    this.#registry ??=
      this.#userRegistry === null ? this.#make() : Promise.resolve(this.#userRegistry);
    const registry = await this.#registry;
    const headers = { "content-type": registry.contentType };
    return new Response(await registry.metrics(), { headers });
  }

  /** Stops counting and removes the metrics from the user's registry. */
  close(): void {
    this.#stopCounting();
    for (const name of this.#names) this.#userRegistry?.removeSingleMetric(name);
    this.#names = [];
  }

  async #make(): Promise<MetricsRegistry> {
    const { Registry, collectDefaultMetrics } = await import("prom-client");
    const registry = new Registry();
    collectDefaultMetrics({ register: registry });
    this.#register(registry);
    return registry;
  }

  #register(registry: MetricsRegistry): void {
    const byCause = causeMetrics(this.#node.local(), this.#causes);
    const metrics = [...this.#counted(), ...nodeMetrics(this.#node.core, byCause, this)];
    for (const metric of metrics) {
      try {
        registry.registerMetric(registered(metric) as never);
      } catch (cause) {
        this.close();
        const expected = "a registry that has no metrics of another server";
        const found = `one with ${metric.name}`;
        throw new InvalidArgumentError(
          { field: "serve.metrics.registry", expected, found },
          { cause },
        );
      }
      this.#names.push(metric.name);
    }
  }

  /** Returns the counters and histograms that start when the server opens. */
  #counted(): Metric[] {
    const counts = this.#counts;
    const counter = (name: string, help: string, samples: Metric["samples"]): Metric => {
      return { name: `raftwork_${name}`, help, type: "counter", samples };
    };
    const histogram = (
      name: string,
      help: string,
      samples: (name: string) => ReturnType<Metric["samples"]>,
    ): Metric => {
      const full = `raftwork_${name}`;
      return { name: full, help, type: "histogram", samples: () => samples(full) };
    };
    return [
      counter("runs_started_total", "Runs started while this node was the leader", () =>
        counts.started(),
      ),
      counter("runs_ended_total", "Runs ended while this node was the leader", () =>
        counts.ended(),
      ),
      counter(
        "runs_deleted_early_total",
        "Ended runs that retention.runs has deleted before their time, while this node was the leader",
        () => one(this.#node.core.group.retention.deletedEarly),
      ),
      counter("step_attempts_total", "Step attempts ended while this node was the leader", () =>
        counts.attempts(),
      ),
      histogram("run_duration_seconds", "Duration of runs, from start to end", (name) =>
        counts.runSeconds(name, "took"),
      ),
      histogram(
        "run_wait_seconds",
        "Time runs waited in a start delay, debounce or queue",
        (name) => counts.runSeconds(name, "waited"),
      ),
      histogram(
        "run_execution_seconds",
        "Duration of runs, excluding start delay, debounce and queue",
        (name) => counts.runSeconds(name, "executed"),
      ),
      histogram("step_duration_seconds", "Duration of step attempts", (name) =>
        counts.stepSeconds(name),
      ),
      counter(
        "determinism_mismatches_total",
        "Values computed on this node that differ from the committed ones",
        () => counts.mismatches(),
      ),
      counter(
        "raft_leader_changes_total",
        "Leader changes seen by this node, including loss of the leader",
        () => one(this.#leaderChanges),
      ),
      histogram(
        "http_request_seconds",
        "Time from an HTTP request to the start of its response",
        (name) => this.#requests.samples(name),
      ),
    ];
  }
}

/** Returns a metric with the members that a prom-client registry uses. */
function registered({ name, help, type, samples }: Metric): object {
  /**
   * The samples at the last reset. Nothing is cleared, because the page shows some of the same
   * counts.
   */
  let atReset: ReturnType<Metric["samples"]> = [];
  const keyOf = ({ metricName, labels }: Sample): string => JSON.stringify([metricName, labels]);
  const metric = {
    name,
    help,
    type,
    aggregator: "sum",
    get: async (): Promise<object> => {
      const before = new Map((await atReset).map((sample) => [keyOf(sample), sample.value]));
      const now = await samples();
      const since = (sample: Sample): Sample => ({
        ...sample,
        value: sample.value - (before.get(keyOf(sample)) ?? 0),
      });
      const values = before.size === 0 ? now : now.map(since);
      // For OpenMetrics, the registry strips `_total` from `metric.name` and appends it to each
      // sample.
      return { name: metric.name, help, type, aggregator: "sum", values };
    },
    reset: (): void => {
      if (type !== "gauge") atReset = samples();
    },
  };
  return metric;
}

/** A metric in the form that prom-client expects. */
interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly samples: () => Sample[] | Promise<Sample[]>;
}

/** Returns the metrics of a node. They have no samples unless the node is open. */
export function nodeMetrics(
  core: NodeCore,
  more: readonly Metric[] = [],
  server?: Metrics,
): Metric[] {
  const figures = sharedFigures(core);
  const metrics = [
    ...runMetrics(core),
    ...more,
    ...queueMetrics(core),
    ...inboxMetrics(core),
    ...timeMetrics(core, figures),
    ...raftMetrics(core, figures),
    ...certificateMetrics(figures, server),
  ];
  return metrics.map(({ name, samples, ...metric }) => ({
    ...metric,
    name: `raftwork_${name}`,
    samples: async () => {
      if (core.lifecycle !== "open") return [];
      try {
        return await samples();
      } catch (error) {
        // One failing metric must not fail the others. If the node has closed meanwhile, the error
        // is expected.
        if (core.lifecycle === "open")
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
    gauge("runs_active", "Runs that have not ended; 0 unless this node is the leader", () =>
      one(ofLeader(group.activeRuns)),
    ),
    gauge("runs_resident", "Runs cached in this node's memory", () => one(group.cachedRunCount)),
    gauge(
      "stalled_seconds",
      "Time for which due work has not moved on this node, by reason; 0 below stallTimeout",
      () =>
        group.progress.reasons.map(({ reason, forMs }) => ({
          labels: { reason },
          value: forMs / 1000,
        })),
    ),
    gauge("runs_blocked", "Blocked runs, by workflow; 0 unless this node is the leader", () =>
      group.reader.blockedByWorkflow().map(([workflow, value]) => ({
        labels: { workflow },
        value: ofLeader(value),
      })),
    ),
    gauge(
      "runs_needing_look",
      "Runs that need attention, by reason; 0 unless this node is the leader",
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

/**
 * Maximum number of queues of each kind, because a program may have one for each customer. Those
 * with the longest waits go first.
 */
const QUEUES_MAX = 100;

function queueMetrics({ group }: NodeCore): Metric[] {
  const samples = (field: "waiting" | "oldestMs", unit: number) => (): Sample[] =>
    (group.leads ? (["runs", "steps"] as const) : []).flatMap((kind) =>
      group
        .queueBacklogs(kind)
        .filter(({ queue }) => !queue.startsWith("raftwork:"))
        .sort((first, second) => second.oldestMs - first.oldestMs)
        .slice(0, QUEUES_MAX)
        .map((backlog) => ({
          labels: { queue: backlog.queue, kind },
          value: backlog[field] / unit,
        })),
    );
  const [length, wait] = [samples("waiting", 1), samples("oldestMs", 1000)];
  return [
    gauge("queue_waiting", "Runs or steps that wait in a queue; only on the leader", length),
    gauge("queue_oldest_wait_seconds", "Wait of the oldest of them; only on the leader", wait),
  ];
}

function inboxMetrics({ group, inboxCounter }: NodeCore): Metric[] {
  if (inboxCounter === undefined) return [];
  const counts = async () => (group.leads ? inboxCounter.recent() : undefined);
  const byStatus = (value: (count: InboxCount) => number) => async () =>
    Object.entries((await counts()) ?? {}).map(([status, count]) => ({
      labels: { status },
      value: value(count),
    }));
  const [rows, age] = [byStatus((all) => all.rows), byStatus((all) => all.oldestAgeMs / 1000)];
  return [
    gauge("inbox_rows", "Undelivered rows of the inbox; only on the leader", rows),
    gauge("inbox_oldest_age_seconds", "Age of the inbox's oldest row; only on the leader", age),
    gauge("inbox_unreadable", "1 if this node leads and cannot count the inbox", async () =>
      one((await counts()) === null),
    ),
  ];
}

const CAUSES_MAX = 10;
/** If the causes take longer than this, a scrape gets the previous ones. */
const CAUSES_WAIT_MS = 3000;

/** The role `metrics` may not see values, so these causes are formed without error messages. */
function causeMetrics(node: ServedNode, causes: Causes): Metric[] {
  let last: CauseAnswer[] = [];
  const ofLeader = (samples: () => Sample[]) => async (): Promise<Sample[]> => {
    if (!node.core.group.leads) return [];
    const update = causes.all(node, true).then((all) => (last = all.map(({ answer }) => answer)));
    await Promise.race([update, delay(CAUSES_WAIT_MS, null, { ref: false })]);
    return samples();
  };
  const largest = (): Sample[] =>
    last.slice(0, CAUSES_MAX).map(({ id, workflowName, step, reason, count }) => ({
      labels: { cause: id, workflow: workflowName ?? "", step: step ?? "", reason: reason ?? "" },
      value: count,
    }));
  const debts = (): Sample[] =>
    (["compensation", "parked", "messages"] as const).map((owes) => ({
      labels: { owes },
      value: last.reduce((sum, { owing }) => sum + (owing?.[owes] ?? 0), 0),
    }));
  return [
    gauge(
      "runs_by_cause",
      "Runs that need attention, for the ten largest causes; only on the leader",
      ofLeader(largest),
    ),
    gauge(
      "runs_owing",
      "Ended runs that owe something, failed ones too; only on the leader",
      ofLeader(debts),
    ),
  ];
}

const DISK_WAIT_MS = 3000;

function timeMetrics({ group, dataDir }: NodeCore, figures: Figures): Metric[] {
  const { times } = group;
  return [
    histogram(
      "turn_duration_seconds",
      "Time workflow functions occupied the main thread, per turn",
      () => times.turns.spread(),
    ),
    histogram("timer_lateness_seconds", "Delay between a timer's due time and its firing", () =>
      times.lateness.spread(),
    ),
    histogram(
      "commit_duration_seconds",
      "Time from the leader's proposal of a command until it is applied, sampled one command at a time",
      () => times.commits.spread(),
    ),
    histogram(
      "journal_flush_seconds",
      "Duration of log writes to disk",
      async () => (await figures()).flushes,
    ),
    gauge("disk_stalled", "1 while writes to this node's disk take 10 s or more", async () =>
      one((await figures()).machine?.isDiskStalled ?? false),
    ),
    gauge(
      "clock_ahead_seconds",
      "Lead of this node's clock over the cluster's, if over 60",
      async () => one(((await figures()).machine?.clockAheadMs ?? 0) / 1000),
    ),
    gauge("log_ahead_seconds", "Lead of the log's time over the clock, if over 60", async () =>
      one(((await figures()).machine?.logAheadMs ?? 0) / 1000),
    ),
    gauge("in_flight_bytes", "Bytes of commands in flight to the log", () =>
      one(group.inFlightBytes),
    ),
    gauge("disk_bytes", "Size of the data directory by part", async () => {
      if (dataDir === undefined) return [];
      // A disk that hangs must not hold up the other metrics.
      const sizes = await Promise.race([
        diskSizes(dataDir),
        delay(DISK_WAIT_MS, {}, { ref: false }),
      ]);
      return Object.entries(sizes).flatMap(([part, value]) =>
        value === null ? [] : [{ labels: { part }, value }],
      );
    }),
  ];
}

function raftMetrics(core: NodeCore, figures: Figures): Metric[] {
  const { group, nodeId } = core;
  return [
    gauge("raft_leader", "1 if this node is the leader", () => one(group.leads)),
    gauge("cluster_held", "1 while the cluster is held after a restore, on every node", () =>
      one(group.hold !== null),
    ),
    gauge("raft_term", "Current Raft term of this node", () => one(core.clusterAdmin.info().term)),
    gauge(
      "raft_commit_index",
      "Index of the last log entry that this node knows to be committed",
      async () => one((await figures()).commitIndex),
    ),
    gauge("raft_applied_index", "Index of the last log entry that this node has applied", () =>
      one(group.appliedIndex),
    ),
    gauge("peer_connected", "1 for each peer from which this node receives messages", () =>
      core.clusterAdmin
        .info()
        .members.filter((member) => member.nodeId !== nodeId)
        .map(({ nodeId: peer, isConnected }) => ({ labels: { peer }, value: Number(isConnected) })),
    ),
    gauge(
      "peer_lag_entries",
      "Log entries that a peer has not acknowledged to this leader",
      async () =>
        (await figures()).peers.map(({ replicaId, entries }) => ({
          labels: { peer: core.nodeIdOf(replicaId) ?? `replica ${replicaId}` },
          value: entries,
        })),
    ),
    {
      name: "snapshots_total",
      help: "Snapshots sent and received by this node",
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
    gauge("build_info", "Always 1; the labels give the Raftwork version and the node id", () => [
      { labels: { version: ownVersion(), node: nodeId }, value: 1 },
    ]),
  ];
}

function certificateMetrics(figures: Figures, server: Metrics | undefined): Metric[] {
  const earliest = (time: "expiresAt" | "warnsAt") => async (): Promise<Sample[]> => {
    const { certificates = [] } = await figures();
    return Object.entries({ "cluster.tls": certificates, "serve.tls": server?.certificates ?? [] })
      .filter(([, all]) => all.length > 0)
      .map(([option, all]) => ({
        labels: { option },
        value: Math.min(...all.map((certificate) => certificate[time])) / 1000,
      }));
  };
  return [
    gauge(
      "certificate_expiry_timestamp_seconds",
      "When a TLS certificate in use expires",
      earliest("expiresAt"),
    ),
    gauge(
      "certificate_renewal_timestamp_seconds",
      "When the warnings about it start",
      earliest("warnsAt"),
    ),
  ];
}

/** A sample without labels. */
function one(value: number | boolean): Sample[] {
  return [{ labels: {}, value: Number(value) }];
}

/** Shares one request to the Raft host among all metrics of a scrape. */
function sharedFigures(core: NodeCore): () => Promise<HostFigures> {
  let inFlight: Promise<HostFigures> | null = null;
  return () => {
    inFlight ??= core.hostFigures().finally(() => {
      inFlight = null;
    });
    return inFlight;
  };
}

// Counts of run events.

const STEP_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300];
const RUN_SECONDS = [0.01, 0.05, 0.25, 1, 5, 30, 60, 600, 3600, 21_600, 86_400, 604_800];

/** How an attempt of a step ended. */
type StepOutcome = "completed" | "failed" | "timed_out" | "interrupted" | "waiting";

const OUTCOMES: Readonly<Record<string, StepOutcome>> = {
  StepTimeoutError: "timed_out",
  HeartbeatTimeoutError: "timed_out",
  StepInterruptedError: "interrupted",
};

interface StepCounts {
  readonly attempts: Map<StepOutcome, number>;
  readonly took: Distribution;
}

interface WorkflowCounts {
  started: number;
  readonly ended: Map<string, number>;
  readonly took: Distribution;
  readonly waited: Distribution;
  readonly executed: Distribution;
  readonly steps: Map<string, StepCounts>;
  mismatches: number;
}

/**
 * Counts run events while this node is the leader, so that a sum over all nodes counts each event
 * once. It is on the hot path of every step: an event costs two map lookups, and all other work
 * happens on a scrape.
 *
 * Caveat: events that commit during a leader change may not be counted by any node.
 */
export class RunCounts implements RunWatcher {
  readonly #group: Pick<WorkflowGroup, "leads" | "reader">;
  readonly #workflows = new Map<string, WorkflowCounts>();

  constructor(group: Pick<WorkflowGroup, "leads" | "reader">) {
    this.#group = group;
  }

  runStarted({ workflowName }: ActiveRun): void {
    if (this.#group.leads) this.#of(workflowName).started += 1;
  }

  eventAppended({ workflowName }: ActiveRun, event: RunEvent): void {
    if (!this.#group.leads) return;
    const attempt = attemptOf(event);
    if (attempt === null) return;
    const { failure, tookMs, uncounted } = attempt;
    const step = bounded(this.#of(workflowName).steps, attempt.step, () => ({
      attempts: new Map(),
      took: new Distribution(STEP_SECONDS),
    }));
    const outcome =
      failure === null ? (uncounted ?? "completed") : (OUTCOMES[failure.name] ?? "failed");
    step.attempts.set(outcome, (step.attempts.get(outcome) ?? 0) + 1);
    step.took.add(tookMs);
  }

  runEnded(effect: RunEndedEffect): void {
    if (!this.#group.leads) return;
    const { run, status, event } = effect;
    const { ended, took, waited, executed } = this.#of(run.workflowName);
    ended.set(status, (ended.get(status) ?? 0) + 1);
    const { reader } = this.#group;
    // A schedule's run inherits `startedAt`, so only its first event has its own start.
    const stored =
      run.workflowName === SCHEDULE_WORKFLOW && reader.findRun(run.workflowId, run.runNumber);
    const first = stored ? reader.history.eventAt(stored, 0) : undefined;
    const durationMs = Math.max(0, event.machineTime - (first?.machineTime ?? run.startedAt));
    const waitMs = reader.waitMsAtEnd(effect);
    took.add(durationMs);
    waited.add(waitMs);
    executed.add(durationMs - waitMs);
  }

  /** Every node executes the workflow itself, so followers count their mismatches too. */
  determinismMismatch({ workflowName }: ActiveRun): void {
    this.#of(workflowName).mismatches += 1;
  }

  /** Started runs. */
  started(): Sample[] {
    return this.#each(({ started }, workflow) => [{ labels: { workflow }, value: started }]);
  }

  /** Ended runs, by status. */
  ended(): Sample[] {
    return this.#each(({ ended }, workflow) =>
      [...ended].map(([status, value]) => ({ labels: { workflow, status }, value })),
    );
  }

  /** Durations of ended runs, as a histogram with this name. */
  runSeconds(name: string, time: "took" | "waited" | "executed"): Sample[] {
    return this.#each((counts, workflow) => histogramOf(name, counts[time].spread(), { workflow }));
  }

  /** Step attempts, by outcome. */
  attempts(): Sample[] {
    return this.#eachStep(({ attempts }, labels) =>
      [...attempts].map(([outcome, value]) => ({ labels: { ...labels, outcome }, value })),
    );
  }

  /** Durations of step attempts, as a histogram with this name. */
  stepSeconds(name: string): Sample[] {
    return this.#eachStep(({ took }, labels) => histogramOf(name, took.spread(), labels));
  }

  /** Computed values that differed from the committed ones. */
  mismatches(): Sample[] {
    return this.#each(({ mismatches }, workflow) => [{ labels: { workflow }, value: mismatches }]);
  }

  #of(workflowName: string): WorkflowCounts {
    return bounded(this.#workflows, workflowName, () => ({
      started: 0,
      ended: new Map(),
      took: new Distribution(RUN_SECONDS),
      waited: new Distribution(RUN_SECONDS),
      executed: new Distribution(RUN_SECONDS),
      steps: new Map(),
      mismatches: 0,
    }));
  }

  #each(samples: (counts: WorkflowCounts, workflow: string) => Sample[]): Sample[] {
    return [...this.#workflows].flatMap(([workflow, counts]) => samples(counts, workflow));
  }

  #eachStep(samples: (counts: StepCounts, labels: Sample["labels"]) => Sample[]): Sample[] {
    return this.#each(({ steps }, workflow) =>
      [...steps].flatMap(([step, counts]) => samples(counts, { workflow, step })),
    );
  }
}

// HTTP request durations, by route and status.

/** Labels of a request. */
interface AnsweredRequest {
  /** Method and path of its route, without ids. */
  readonly route: string;
  /** HTTP status of the response. */
  readonly code: number;
}

const SECONDS = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 60];

/** Request durations of one server. */
class HttpTimes {
  readonly #times = new Map<string, { readonly labels: Sample["labels"]; took: Distribution }>();

  /** Records a request and its duration. */
  add({ route, code }: AnsweredRequest, tookMs: number): void {
    const key = `${code} ${route}`;
    const known = this.#times.getOrInsertComputed(key, () => ({
      labels: { route, code },
      took: new Distribution(SECONDS),
    }));
    known.took.add(tookMs);
  }

  /** Returns all durations as a histogram with this name. */
  samples(name: string): Sample[] {
    return [...this.#times.values()].flatMap(({ labels, took }) =>
      histogramOf(name, took.spread(), labels),
    );
  }
}

/** One sample of a metric, in the form that prom-client expects. */
interface Sample {
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
  /** Set if it differs from the metric's name: `…_bucket`, `…_sum`, `…_count`. */
  readonly metricName?: string;
}

/** The samples of a histogram with this name. */
function histogramOf(name: string, spread: Spread, labels: Sample["labels"]): Sample[] {
  const { bounds, counts, sum, count } = spread;
  let below = 0;
  const buckets = bounds.map((le, at): Sample => {
    below += counts[at] ?? 0;
    return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: below };
  });
  return [
    ...buckets,
    { metricName: `${name}_bucket`, labels: { ...labels, le: "+Inf" }, value: count },
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  ];
}
