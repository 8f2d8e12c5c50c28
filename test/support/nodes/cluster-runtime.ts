/**
 * A `TestCluster` in the modes of the scenarios: with the client on the leader or on a follower,
 * and with leaders that die at random.
 *
 * On close the nodes must agree: each has the same runs with the same histories, none has stopped,
 * and no step was started again after any node had its checkpoint.
 */
import type { MemoryNodeOptions } from "../../../src/testing/memory-nodes.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { type RestartOptions, TestCluster } from "../../../src/testing/test-cluster.ts";
import type { TestRuntimeOptions } from "../../../src/testing/test-runtime.ts";
import { silentLogger } from "../../../src/util/base/logger.ts";
import { StepCalls } from "../step-calls.ts";
import { STEP_PLACEMENT } from "./cluster.ts";
import { PostgresNodes } from "./postgres-nodes.ts";

/** How the three nodes are used. */
export interface ClusterMode {
  /** Where the client's calls enter. */
  readonly client: "leader" | "follower";
  /** The nodes that are killed by a restart that keeps the workflows. */
  readonly restart: "all" | "leader";
  readonly replay: "onEviction" | "always";
  readonly seed: number;
  /**
   * Whether the leader is killed at a seeded random moment, at the latest when the runtime closes.
   */
  readonly kills: boolean;
  /** @defaultValue the embedded log */
  readonly log?: "postgres";
  /** Sets the option `archive` of a log in PostgreSQL. */
  readonly hasArchive?: boolean | undefined;
}

export type ClusterRuntimeOptions = Omit<TestRuntimeOptions, "seed" | "callTimeout">;

const NODES = ["n1", "n2", "n3"];
const BOUNDS = { timeoutMs: 10_000, abortSignal: undefined };
/**
 * Probabilities of killing the leader at each opportunity. The seed picks one, so some leaders die
 * early and some late.
 */
const KILL_CHANCES = [0.7, 0.3, 0.1];
const KILL_AFTER_MAX_MS = 3;
const AWAY_MAX_MS = 400;
const MOMENTS = [
  "workflowStarted",
  "checkpointSet",
  "workflowCompleted",
  "workflowFailed",
] as const;

export class ClusterRuntime extends TestCluster {
  readonly cluster: SimulatedCluster;
  readonly #mode: ClusterMode;
  readonly #calls: StepCalls;
  readonly #fatal: string[] = [];
  /** The node that the client stays on when the leader is killed. */
  #client = "";
  #hasKilled = false;
  #reviving: Promise<void> = Promise.resolve();
  #closing: Promise<void> | null = null;

  private constructor(mode: ClusterMode, options: ClusterRuntimeOptions) {
    const calls = new StepCalls();
    const logger = calls.logger(options.logger ?? silentLogger);
    const cluster = new SimulatedCluster(
      NODES,
      { ...options, logger, seed: mode.seed, replay: mode.replay },
      {
        hidesSeed: true,
        nodes:
          mode.log &&
          ((shared, pump) => new PostgresNodes({ ...shared, archive: mode.hasArchive }, pump)),
        entryNode: () => this.#entryNode(),
        nodeOptions: (nodeId, input) => this.#observed(nodeId, input),
      },
    );
    super(cluster);
    this.cluster = cluster;
    this.#mode = mode;
    this.#calls = calls;
  }

  /** Opens three nodes and waits until all of them know the leader. */
  static async openIn(
    mode: ClusterMode,
    options: ClusterRuntimeOptions = {},
  ): Promise<ClusterRuntime> {
    const runtime = new ClusterRuntime(mode, options);
    await runtime.cluster
      .open()
      .catch((error: Error) => runtime.#disconnecting(Promise.reject(error)));
    runtime.#client = NODES.find((id) => id !== runtime.cluster.leader) ?? "";
    return runtime;
  }

  /**
   * Calls of a step's function, except those whose outcome was lost with a randomly killed leader.
   */
  override executions(stepName: string): number {
    return this.#mode.kills ? this.#calls.lastingCalls(stepName) : super.executions(stepName);
  }

  /** Attempts of a step, including those that a killed leader was running. */
  attempts(stepName: string): number {
    return this.#calls.attempts(stepName);
  }

  /**
   * Kills and restarts the nodes that the mode selects, or all nodes if their workflows change or
   * time must pass.
   */
  override async restart(options: RestartOptions | string = {}): Promise<void> {
    if (typeof options === "string") throw new Error("the mode selects the nodes");
    await this.cluster.during(this.#reviving);
    const isWhole = (options.workflows ?? options.downtime) !== undefined;
    if (isWhole || this.#mode.restart === "all") await super.restart(options);
    else await this.#replaceLeader();
    await this.#settled();
  }

  /** Closes all nodes after they have been compared. Idempotent. @throws when they do not agree. */
  override close(): Promise<void> {
    this.#closing ??= this.#disconnecting(this.#close());
    return this.#closing;
  }

  // ---- inside

  #entryNode(): string | undefined {
    const { leader, reachable } = this.cluster;
    if (this.#mode.client === "leader") return leader ?? reachable[0];
    if (this.#mode.kills && reachable.includes(this.#client)) return this.#client;
    return reachable.find((nodeId) => nodeId !== leader) ?? reachable[0];
  }

  /** Listens to the events and the step calls of a new process. */
  #observed(nodeId: string, options: MemoryNodeOptions): MemoryNodeOptions {
    const { events, execution } = options;
    const boot = {};
    if (events !== undefined) this.#calls.listen(events);
    for (const name of MOMENTS) events?.on(name, () => this.#moment(nodeId));
    events?.on("fatal", ({ error }) => {
      this.#fatal.push(`${nodeId} stopped: ${error.message}`);
    });
    const interceptStep: typeof execution.interceptStep = (name, fn, wrap) => (step) => {
      this.#calls.begin({ name, step, nodeId, boot });
      return execution.interceptStep?.(name, fn, wrap)(step);
    };
    return {
      ...options,
      execution: { ...execution, interceptStep, stepPlacement: STEP_PLACEMENT },
    };
  }

  /** Called when a leader reaches a point at which it may be killed. */
  #moment(nodeId: string): void {
    const { leader, random, clock } = this.cluster;
    if (!this.#mode.kills || this.#hasKilled || this.#closing !== null) return;
    if (nodeId !== leader || nodeId === this.#entryNode()) return;
    if (random.next() > (KILL_CHANCES[this.#mode.seed % KILL_CHANCES.length] ?? 0)) return;
    this.#hasKilled = true;
    this.#reviving = new Promise((resolve, reject) => {
      clock.scheduler.setTimeout(() => {
        this.#killForAWhile(nodeId).then(resolve, reject);
      }, random.next() * KILL_AFTER_MAX_MS);
    });
  }

  async #killForAWhile(nodeId: string): Promise<void> {
    const { cluster } = this;
    if (!cluster.reachable.includes(nodeId)) return;
    cluster.kill(nodeId);
    // No call of the cluster here: time must pass only while the scenario waits.
    await new Promise<void>((resolve) => {
      cluster.clock.scheduler.setTimeout(resolve, cluster.random.next() * AWAY_MAX_MS);
    });
    await cluster.start(nodeId);
  }

  async #replaceLeader(): Promise<void> {
    const killed = await this.kill("leader");
    await this.leader();
    await super.restart(killed);
  }

  #settled(): Promise<void> {
    return this.cluster.until(() => this.cluster.isSettled);
  }

  async #close(): Promise<void> {
    const { cluster } = this;
    await cluster.during(this.#reviving);
    if (this.#mode.kills && !this.#hasKilled) await this.#replaceLeader();
    const wrong = await this.#disagreementsAtOneIndex();
    const cores = NODES.map((nodeId) => cluster.nodes.core(nodeId));
    cluster.stopWatching();
    await cluster.during(Promise.all(cores.map((core) => core.close({ drainMs: 0 }))));
    wrong.push(...this.#calls.wrong, ...this.#fatal);
    if (wrong.length > 0) throw new Error(`the nodes broke a promise:\n${wrong.join("\n")}`);
  }

  /** Ends the connection to PostgreSQL, if there is one, when `work` is settled. */
  async #disconnecting(work: Promise<void>): Promise<void> {
    try {
      await work;
    } finally {
      if (this.cluster.nodes instanceof PostgresNodes) await this.cluster.nodes.disconnect();
    }
  }

  /**
   * A run that is still open may advance while the nodes are read, so a difference counts only if
   * none has applied an entry meanwhile.
   */
  async #disagreementsAtOneIndex(): Promise<string[]> {
    const { cluster } = this;
    const applied = () =>
      NODES.map((nodeId) => cluster.nodes.core(nodeId).group.appliedIndex).join();
    for (;;) {
      await this.#settled();
      const before = applied();
      const wrong = await cluster.during(this.#disagreements());
      if (wrong.length === 0 || applied() === before) return wrong;
    }
  }

  /** Runs whose histories differ between nodes. */
  async #disagreements(): Promise<string[]> {
    const all = await Promise.all(NODES.map((nodeId) => this.#histories(nodeId)));
    const [first = new Map<string, string>(), ...others] = all;
    const wrong: string[] = [];
    for (const other of others) {
      for (const id of new Set([...first.keys(), ...other.keys()])) {
        if (first.get(id) !== other.get(id)) wrong.push(`${id} has another history elsewhere`);
      }
    }
    return wrong;
  }

  async #histories(nodeId: string): Promise<Map<string, string>> {
    const histories = new Map<string, string>();
    const { clock, nodes } = this.cluster;
    const { calls } = nodes.core(nodeId).group;
    const node = nodes.node(nodeId);
    for (let cursor: string | undefined; ;) {
      const { runs, nextCursor } = await node.listRuns({}, { cursor });
      for (const { workflowId, runNumber, status } of runs) {
        const parts: string[] = [status];
        for (let from = 0; ;) {
          const request = { from, wait: false };
          // Only this loop is waiting, so time would otherwise jump past its calls.
          clock.touch();
          const answer = await calls.events({ workflowId, runNumber }, request, BOUNDS);
          for (const event of answer.events) parts.push(JSON.stringify(event, bytesAsText));
          from += answer.events.length;
          if (answer.isLast || answer.events.length === 0) break;
        }
        histories.set(`${workflowId}#${runNumber}`, parts.join());
      }
      if (nextCursor === null) return histories;
      cursor = nextCursor;
    }
  }
}

/**
 * Makes equal values give equal texts: v8.serialize writes a number in two ways, depending on how
 * the engine stores it.
 */
function bytesAsText(_key: string, value: unknown): unknown {
  return value instanceof Uint8Array ? Buffer.from(value).toString("base64") : value;
}
