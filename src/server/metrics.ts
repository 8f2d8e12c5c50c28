/**
 * Metrics are the figures of a node for Prometheus. They are made when somebody asks; prom-client
 * writes them, and adds those of the process.
 */
import { InvalidArgumentError } from "../errors/index.ts";
import { type AnsweredRequest, HttpTimes } from "./http-times.ts";
import { type Metric, nodeMetrics, one } from "./node-metrics.ts";
import { RunCounts } from "./run-counts.ts";
import type { Sample } from "./samples.ts";
import type { ServedNode } from "./served-node.ts";

/** A registry of prom-client. */
export interface MetricsRegistry {
  readonly contentType: string;
  registerMetric(metric: never): void;
  removeSingleMetric(name: string): void;
  metrics(): Promise<string>;
}

/** The metrics of one node. */
export class Metrics {
  readonly #node: ServedNode;
  readonly #counts: RunCounts;
  readonly #requests = new HttpTimes();
  readonly #stopCounting: () => void;
  readonly #given: MetricsRegistry | null;
  #registry: Promise<MetricsRegistry> | null = null;
  /** Of those that are in the registry. */
  #names: string[] = [];
  #leaderChanges = 0;

  /** `given` is a registry of the user's own, which has other metrics, too; null for one of ours. */
  constructor(node: ServedNode, given: MetricsRegistry | null) {
    const { group, events } = node.core;
    this.#node = node;
    this.#given = given;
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
    // Of a registry of their own users ask without us.
    if (given !== null) this.#register(given);
  }

  /** The server has answered a request, after so many ms. */
  answered(request: AnsweredRequest, tookMs: number): void {
    this.#requests.add(request, tookMs);
  }

  /** The text for `/metrics`. */
  async answer(): Promise<Response> {
    this.#registry ??= this.#given === null ? this.#make() : Promise.resolve(this.#given);
    const registry = await this.#registry;
    const headers = { "content-type": registry.contentType };
    return new Response(await registry.metrics(), { headers });
  }

  /** Counts no more, and takes its metrics out of the user's registry. */
  close(): void {
    this.#stopCounting();
    for (const name of this.#names) this.#given?.removeSingleMetric(name);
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
    const metrics = [...this.#counted(), ...nodeMetrics(this.#node.core)];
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

  /** What has happened since the server was opened. */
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
      counter("runs_started_total", "Runs that have started while this node led", () =>
        counts.started(),
      ),
      counter("runs_ended_total", "Runs that have ended while this node led", () => counts.ended()),
      counter("step_attempts_total", "Attempts of steps that have ended while this node led", () =>
        counts.attempts(),
      ),
      histogram("run_duration_seconds", "From start to end of a run", (name) =>
        counts.runSeconds(name, "took"),
      ),
      histogram("run_wait_seconds", "Time of a run in a start delay, debounce or queue", (name) =>
        counts.runSeconds(name, "waited"),
      ),
      histogram(
        "run_execution_seconds",
        "From the end of that wait to the end of the run",
        (name) => counts.runSeconds(name, "executed"),
      ),
      histogram("step_duration_seconds", "How long attempts of steps took", (name) =>
        counts.stepSeconds(name),
      ),
      counter(
        "determinism_mismatches_total",
        "Values that this node has computed otherwise than they were committed",
        () => counts.mismatches(),
      ),
      counter(
        "raft_leader_changes_total",
        "How often this node has heard of another leader, or of none",
        () => one(this.#leaderChanges),
      ),
      histogram("http_request_seconds", "From a request until its answer began", (name) =>
        this.#requests.samples(name),
      ),
    ];
  }
}

/** Returns a metric with the members that a registry of prom-client uses. */
function registered({ name, help, type, samples }: Metric): object {
  /** The samples at the last reset. Nothing is cleared, because the page shows some of the same counts. */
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
      // For OpenMetrics the registry takes `_total` off `metric.name`, and adds it to each sample.
      return { name: metric.name, help, type, aggregator: "sum", values };
    },
    reset: (): void => {
      if (type !== "gauge") atReset = samples();
    },
  };
  return metric;
}
