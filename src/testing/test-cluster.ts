/**
 * A cluster for tests: complete nodes with in-memory disks and an in-memory network, on virtual
 * time.
 *
 * Invariant: with the same seed and the same calls, everything happens in the same order and with
 * the same ids.
 */

import type { CommandHandler } from "../api/clients/node-commands.ts";
import type { EventSource, RuntimeEvents } from "../api/descriptions/events.ts";
import { describeValue, optionsObject } from "../api/options.ts";
import type { AnyWorkflow } from "../api/workflows/definition.ts";
import type { GraphRegistry } from "../api/workflows/graph.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import type { AnyLogger } from "../runtime/options/user-logger.ts";
import { RunClient } from "../runtime/run-client.ts";
import type { Logger } from "../util/base/logger.ts";
import { type Duration, parseDuration, parseTimeLeft } from "../util/text/duration.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";
import { pumpedEvents } from "./test-pump.ts";
import { graphOf, TEST_OPTIONS, type TestRuntimeOptions } from "./test-runtime.ts";
import type { MockFn, MockOptions } from "./test-steps.ts";

/** Options of a test cluster. Those of a test runtime apply to every node. */
export interface TestClusterOptions<L = Logger> extends TestRuntimeOptions<L> {
  /** Number of nodes, 1 to 7. Their ids are `a`, `b`, `c` and so on. @defaultValue 3 */
  nodes?: number | undefined;
}

const NODE_IDS = ["a", "b", "c", "d", "e", "f", "g"];
/** Time does not jump while a disk writes, so a slower one would cost much real time. */
const WRITE_DELAY_MAX_MS = 60_000;

/**
 * A cluster for tests, with disks and a network in memory and one virtual clock. Where a method
 * takes a node, pass its id, `"leader"`, or `"follower"` for a follower that the seed picks. For
 * the last two, the method first waits for a leader, as `testCluster.leader` does.
 *
 * @example
 * ```ts
 * await using cluster = await TestCluster.open({ workflows: [processOrder], seed: 7 });
 * const run = await cluster.startWorkflow(processOrder, order);
 * await cluster.kill("leader");
 * await run.waitForCompletion();
 * ```
 */
export class TestCluster extends RunClient implements AsyncDisposable {
  readonly #cluster: SimulatedCluster;
  #graph: GraphRegistry | null = null;

  /** @internal */
  protected constructor(cluster: SimulatedCluster) {
    // Untyped programs can call the constructor.
    if ((cluster as Partial<SimulatedCluster> | undefined)?.clock === undefined) {
      refuse("new TestCluster()", "await TestCluster.open(options)", "a call of the constructor");
    }
    super({
      service: () => cluster.service,
      registry: cluster.registry,
      remoteDefinitions: () => cluster.remoteDefinitions,
      ids: cluster.ids,
      callTimeoutMs: cluster.callTimeoutMs,
      payloadBytesMax: cluster.payloadBytesMax,
      get nodeId() {
        return cluster.entry.nodeId;
      },
      nodeIds: () => Promise.resolve(cluster.nodeIds),
      interceptors: cluster.interceptors,
      redactErrors: cluster.redactErrors,
    });
    this.#cluster = cluster;
  }

  /**
   * Opens the nodes on empty disks, and waits until they have formed a cluster.
   *
   * @throws {InvalidArgumentError} for an unknown option or a value out of range.
   * @example
   * ```ts
   * await using cluster = await TestCluster.open({ nodes: 5, workflows: [processOrder] });
   * ```
   */
  static async open(options?: TestClusterOptions<AnyLogger>): Promise<TestCluster> {
    const known = [...TEST_OPTIONS.known, "nodes"];
    const { nodes = 3, ...others } = optionsObject("TestCluster.open", options, { known });
    if (!Number.isInteger(nodes) || nodes < 1 || nodes > NODE_IDS.length) {
      refuse("nodes", `a whole number from 1 to ${NODE_IDS.length}`, describeValue(nodes));
    }
    const { SimulatedCluster } = await import("./simulated-cluster.ts");
    const cluster = new SimulatedCluster(NODE_IDS.slice(0, nodes), others);
    await cluster.open();
    return new TestCluster(cluster);
  }

  /** Ids of all nodes, including those that are down. */
  get nodeIds(): readonly string[] {
    return [...this.#cluster.nodeIds];
  }

  /**
   * Events of the node that handles the test's calls, and the event `fatal` of every node. Virtual
   * time passes while the test awaits `once`.
   */
  get events(): EventSource<RuntimeEvents> {
    return pumpedEvents(this.#cluster.events, this.#cluster);
  }

  /** Registers individual graph nodes and starts runs of them. */
  get graph(): GraphRegistry {
    this.#graph ??= graphOf(this, (name) => this.#cluster.registry.newest(name)?.version ?? 0);
    return this.#graph;
  }

  /**
   * Returns the virtual time in whole ms since 1970.
   *
   * @example
   * ```ts
   * const before = cluster.now();
   * await cluster.kill("leader");
   * await cluster.leader();
   * console.log(`The election took ${cluster.now() - before} ms`);
   * ```
   */
  now(): number {
    return Math.floor(this.#cluster.clock.wallMs);
  }

  /**
   * Advances virtual time, and runs everything that is due meanwhile.
   *
   * @example
   * ```ts
   * await cluster.sleep("2h");
   * ```
   */
  sleep(duration: Duration): Promise<void> {
    const { pump } = this.#cluster;
    // Time jumps past the nodes' periodic checks. The second sleep runs them, so that the next call
    // finds nodes that have noticed the time.
    return pump.sleep(parseTimeLeft(duration, "sleep: duration")).then(() => pump.sleep(0));
  }

  /**
   * Replaces the function of all steps with this name on all nodes, from their next attempt on.
   * Returns a function that removes the mock.
   *
   * @throws {InvalidArgumentError} if the name is malformed, or `fn` is not a function.
   * @example
   * ```ts
   * cluster.mockStep("charge", async ({ nodeId }) => {
   *   // The node dies before it can commit the result of the first call.
   *   if (cluster.executions("charge") === 1) await cluster.kill(nodeId);
   *   return { id: "ch-1" };
   * });
   * ```
   */
  mockStep(name: string, fn: MockFn, options?: MockOptions): () => void {
    return this.#cluster.steps.mock(name, fn, options);
  }

  /**
   * Returns how often a step's function or its mock was called, across all nodes, runs, attempts
   * and restarts.
   *
   * @example
   * ```ts
   * await cluster.runWorkflow(processOrder, order);
   * expect(cluster.executions("charge")).toBe(1);
   * ```
   */
  executions(stepName: string): number {
    return this.#cluster.steps.executions(stepName);
  }

  /**
   * Waits for a leader that can reach a majority, and returns its id.
   *
   * @throws {TestStalledError} if there is none within a minute of virtual time.
   * @example
   * ```ts
   * const killed = await cluster.kill("leader");
   * expect(await cluster.leader()).not.toBe(killed);
   * ```
   */
  async leader(): Promise<string> {
    const cluster = this.#cluster;
    for (;;) {
      const { leader } = cluster;
      if (leader !== undefined) return leader;
      await cluster.until(() => cluster.leader !== undefined);
    }
  }

  /**
   * Kills a node as `kill -9` does, and returns its id. Writes that it has not synced may be lost.
   * If you pass an id, the node is dead before the call returns, so a step can kill its own node.
   *
   * @throws {InvalidArgumentError} for an unknown node, or for `"follower"` if none is up.
   * @example
   * ```ts
   * const killed = await cluster.kill("leader");
   * await cluster.restart(killed);
   * ```
   */
  kill(node: string): Promise<string> {
    return this.#withNode("kill", node, (nodeId) => this.#cluster.kill(nodeId));
  }

  /**
   * Restarts one node on the same disk, or all nodes if you name none. Nodes that are up are killed
   * first.
   *
   * @throws {InvalidArgumentError} for an unknown node, or for `"follower"` if none is up.
   * @example
   * ```ts
   * await cluster.restart("follower");
   * await cluster.restart({ downtime: "1h" }); // a power cut
   * ```
   */
  restart(options?: RestartOptions): Promise<void>;
  restart(node: string, options?: RestartOptions): Promise<void>;
  async restart(first?: string | RestartOptions, second?: RestartOptions): Promise<void> {
    const cluster = this.#cluster;
    const isOne = typeof first === "string";
    const { workflows, downtime = 0 } = optionsObject("restart", isOne ? second : first, {
      known: ["workflows", "downtime"],
    });
    const downtimeMs = parseDuration(downtime, "restart.downtime");
    const nodeIds = isOne ? [await this.#withNode("restart", first, () => {})] : cluster.nodeIds;
    for (const nodeId of nodeIds) cluster.kill(nodeId);
    if (downtimeMs > 0) await cluster.pump.sleep(downtimeMs);
    await cluster.startAll(nodeIds, workflows);
  }

  /**
   * Splits the network, so that each node reaches only the nodes of its own group. The nodes that
   * you do not list form one more group. The call replaces an earlier partition.
   *
   * @throws {InvalidArgumentError} without a group, or for a node that is unknown or listed twice.
   * @example
   * ```ts
   * await cluster.partition(["leader"]); // the other nodes elect a new leader
   * await cluster.runWorkflow(processOrder, order);
   * ```
   */
  async partition(...groups: readonly (readonly string[])[]): Promise<void> {
    const rest = new Set(this.#cluster.nodeIds);
    const sides: string[][] = [];
    if (groups.length === 0 || !groups.every((group) => Array.isArray(group))) {
      refuse(
        "partition",
        "one or more arrays of nodes",
        describeValue(groups.find((group) => !Array.isArray(group))),
      );
    }
    for (const group of groups) {
      const side: string[] = [];
      for (const node of group) {
        const nodeId = await this.#withNode("partition", node, (id) => side.push(id), rest);
        if (!rest.delete(nodeId)) refuse("partition", "each node at most once", `${nodeId} twice`);
      }
      sides.push(side);
    }
    this.#cluster.partition([...sides, [...rest]].filter((side) => side.length > 0));
  }

  /**
   * Ends all partitions and disk faults. Nodes that are down stay down.
   *
   * @example
   * ```ts
   * await cluster.partition(["a"], ["b"], ["c"]);
   * await cluster.sleep("1m");
   * await cluster.heal();
   * ```
   */
  async heal(): Promise<void> {
    this.#cluster.heal();
  }

  /**
   * Makes each write to a node's disk take `delay`, until you call `heal`. Returns the node's id.
   *
   * @throws {InvalidArgumentError} for an unknown node, or a delay of more than a minute.
   * @example
   * ```ts
   * await cluster.slowDisk("follower", "500ms");
   * await cluster.runWorkflow(processOrder, order);
   * ```
   */
  async slowDisk(node: string, delay: Duration): Promise<string> {
    const writeDelayMs = parseDuration(delay, "slowDisk: delay");
    if (writeDelayMs > WRITE_DELAY_MAX_MS) {
      refuse("slowDisk: delay", `at most ${WRITE_DELAY_MAX_MS} ms`, `${writeDelayMs} ms`);
    }
    const { nodes } = this.#cluster;
    return this.#withNode("slowDisk", node, (id) => nodes.disk(id).setFaults({ writeDelayMs }));
  }

  /**
   * Makes each write to a node's disk fail, until you call `heal`. The node stops at its next
   * write, and stays down until you restart it. Returns the node's id.
   *
   * @throws {InvalidArgumentError} for an unknown node.
   * @example
   * ```ts
   * const failed = await cluster.failDisk("leader");
   * await cluster.runWorkflow(processOrder, order);
   * await cluster.heal();
   * await cluster.restart(failed);
   * ```
   */
  failDisk(node: string): Promise<string> {
    const { nodes } = this.#cluster;
    return this.#withNode("failDisk", node, (id) => nodes.disk(id).setFaults({ failSyncRatio: 1 }));
  }

  /**
   * Registers a workflow on all nodes, and returns its definition. It stays registered across
   * restarts.
   *
   * @throws {WorkflowAlreadyRegisteredError} if this name and version are already registered.
   * @example
   * ```ts
   * await using cluster = await TestCluster.open();
   * cluster.registerWorkflow(processOrder);
   * ```
   */
  registerWorkflow<W extends AnyWorkflow>(definition: W): W {
    const { nodes, members, entry } = this.#cluster;
    // The entry node goes first: if it refuses the definition, no node has changed.
    for (const nodeId of new Set([entry.nodeId, ...nodes.living])) {
      nodes.node(nodeId).registerWorkflow(definition);
    }
    for (const member of members.values()) member.workflows = [...member.workflows, definition];
    return definition;
  }

  /**
   * Registers the handler of a broadcast command on all nodes, and returns a function that removes
   * it. The handler stays registered across restarts.
   *
   * @throws {InvalidArgumentError} if the command already has a handler.
   * @example
   * ```ts
   * cluster.registerCommandHandler("reload-prices", () => "reloaded");
   * expect(await cluster.broadcastCommand({ command: "reload-prices" })).toHaveLength(3);
   * ```
   */
  registerCommandHandler<Params = unknown>(
    command: string,
    handler: CommandHandler<Params>,
  ): () => void {
    const removers = Array.from(this.#cluster.members.values(), ({ commands }) =>
      commands.add(command, handler as CommandHandler),
    );
    return () => {
      for (const remove of removers) remove();
    };
  }

  /**
   * Stops all nodes, aborts their running steps, and warns of mocks that were never called. It is
   * safe to call it twice. `await using` calls it for you.
   *
   * @example
   * ```ts
   * const cluster = await TestCluster.open({ workflows: [processOrder] });
   * await cluster.runWorkflow(processOrder, order);
   * await cluster.close();
   * ```
   */
  async close(): Promise<void> {
    this.#cluster.steps.close();
    this.#cluster.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /**
   * Calls `act` with the id of a node, at once if `node` is an id. A follower is picked from
   * `among`, if that has one.
   */
  async #withNode(
    call: string,
    node: string,
    act: (nodeId: string) => unknown,
    among?: ReadonlySet<string>,
  ): Promise<string> {
    const cluster = this.#cluster;
    let nodeId: string | undefined = node;
    if (node === "leader" || node === "follower") nodeId = cluster.leader ?? (await this.leader());
    if (node === "follower") {
      const followers = cluster.reachable.filter((id) => id !== nodeId && among?.has(id) !== false);
      nodeId = followers[cluster.random.below(Math.max(1, followers.length))];
      if (nodeId === undefined) refuse(`${call}: node`, "a follower that is up", "none");
    }
    if (!cluster.nodeIds.includes(nodeId)) {
      const expected = `"leader", "follower" or one of ${cluster.nodeIds.join(", ")}`;
      refuse(`${call}: node`, expected, describeValue(node));
    }
    act(nodeId);
    return nodeId;
  }
}

/** Options of {@link TestCluster.restart}. */
export interface RestartOptions {
  /**
   * Replaces the workflows of the restarted nodes, as a deployment does.
   * @defaultValue each node keeps its workflows
   */
  workflows?: readonly AnyWorkflow[] | undefined;
  /** Virtual time that passes until the nodes are back. @defaultValue 0 */
  downtime?: Duration | undefined;
}

function refuse(field: string, expected: string, found: string): never {
  throw new InvalidArgumentError({ field, expected, found });
}
