/**
 * The inside of TestCluster: its nodes on one virtual clock, their faults, and the routing of the
 * test's calls. It is loaded on first use.
 *
 * Invariants: time does not jump to the next timer of a run until the cluster has settled, or has
 * had `SETTLE_MAX_MS` to do so. A call whose node dies or is cut off is repeated on another node
 * with the same request id.
 */

import { unwrapResult, unwrapUpdateResult } from "../api/clients/run-handle.ts";
import type {
  RunEnding,
  RunTarget,
  StartedUpdate,
  WorkflowService,
} from "../api/clients/service.ts";
import type { RuntimeEvents } from "../api/descriptions/events.ts";
import type { AnyWorkflow } from "../api/workflows/definition.ts";
import { checkInterceptors, type Interceptor } from "../api/workflows/interceptors.ts";
import { CommandHandlers } from "../builtins/broadcast/command-handlers.ts";
import type { RemoteDefinitions } from "../cluster/members/remote-definitions.ts";
import { AFTER_DEATH_MS } from "../cluster/watch/definition-watch.ts";
import type { RegisteredWorkflow, Registry } from "../engine/execution/operations/registry.ts";
import { RaftworkError, RuntimeClosedError, TestStalledError } from "../errors/index.ts";
import { PAYLOAD_BYTES_MAX, RETENTION } from "../model/base/limits.ts";
import type { Outcome } from "../model/commands/command.ts";
import type { NodeCore } from "../runtime/node-core.ts";
import { EVENT_NAMES, EventHub } from "../runtime/node-events.ts";
import type { AnyLogger } from "../runtime/options/user-logger.ts";
import { checkExecution, checkSizes } from "../runtime/options.ts";
import { SeededIds } from "../util/bytes/ids.ts";
import { SeededRandom } from "../util/system/random.ts";
import { parseDuration } from "../util/text/duration.ts";
import {
  type MemoryNodeOptions,
  MemoryNodes,
  type MemoryNodesOptions,
  WRITE_DELAY_MS,
} from "./memory-nodes.ts";
import { TestClock } from "./test-clock.ts";
import { TestPump } from "./test-pump.ts";
import {
  checkSeed,
  startMs,
  TEST_TIMING,
  type TestRuntimeOptions,
  testLoggers,
  waitingIn,
} from "./test-runtime.ts";
import { TestSteps } from "./test-steps.ts";

/** Lets Raftwork's own tests observe and steer a cluster. */
export interface ClusterHooks {
  /** Creates the nodes. @defaultValue nodes with the embedded log */
  readonly nodes?: ((options: MemoryNodesOptions, pump: TestPump) => MemoryNodes) | undefined;
  /** Changes the options of each start of a node. */
  readonly nodeOptions?: (nodeId: string, options: MemoryNodeOptions) => MemoryNodeOptions;
  /** Chooses the node that takes a call. @defaultValue a follower, for as long as it can serve */
  readonly entryNode?: () => string | undefined;
  /** If true, errors do not name the seed. @defaultValue false */
  readonly hidesSeed?: boolean;
}

/** What a node keeps across restarts, and the controller that moves calls away from its process. */
interface Member {
  workflows: readonly AnyWorkflow[];
  readonly commands: CommandHandlers;
  /** Identifies the process; null while the node is down. */
  process: object | null;
  away: AbortController;
}

interface Bounds {
  readonly timeoutMs: number | undefined;
  readonly abortSignal: AbortSignal | undefined;
}

/** Interval between checks of whether the cluster has settled, in ms. */
const WATCH_MS = 50;
/**
 * Time that a cluster gets to settle after a fault, in ms. It exceeds the time after which a
 * stalled connection breaks.
 */
const SETTLE_MAX_MS = 15_000;
/**
 * The same if some nodes are away and the others have a leader. It exceeds the time after which
 * their steps run elsewhere.
 */
const SETTLE_DEGRADED_MS = 3000;
/** Longest wait for a leader, in ms. */
const UNTIL_MAX_MS = 60_000;

/** The nodes of one test. */
export class SimulatedCluster {
  readonly nodeIds: readonly string[];
  readonly nodes: MemoryNodes;
  readonly clock: TestClock;
  readonly pump: TestPump;
  readonly steps: TestSteps;
  /** Events of the entry node. */
  readonly events: EventHub<RuntimeEvents>;
  readonly seed: number;
  readonly random: SeededRandom;
  readonly ids: SeededIds;
  readonly callTimeoutMs: number;
  readonly interceptors: readonly Interceptor[];
  readonly redactErrors: boolean | undefined;
  readonly payloadBytesMax: number;
  readonly members: ReadonlyMap<string, Member>;
  readonly #options: TestRuntimeOptions<AnyLogger>;
  readonly #hooks: ClusterHooks;
  /** The groups of nodes that can reach each other. */
  #sides: readonly (readonly string[])[];
  #entry: string | undefined;
  #unsettledMs = 0;
  #isClosed = false;

  constructor(
    nodeIds: readonly string[],
    options: TestRuntimeOptions<AnyLogger>,
    hooks: ClusterHooks = {},
  ) {
    const { workflows = [] } = options;
    const { logger } = testLoggers(options);
    const seed = checkSeed(options);
    const clock = new TestClock(startMs(options.startTime));
    this.nodeIds = nodeIds;
    this.#sides = [nodeIds];
    this.#options = options;
    this.#hooks = hooks;
    this.steps = new TestSteps(options.logger && logger);
    this.seed = seed;
    this.clock = clock;
    this.random = new SeededRandom(seed);
    this.ids = new SeededIds(new SeededRandom(seed + 1));
    this.interceptors = checkInterceptors("interceptors", options.interceptors);
    this.redactErrors = options.redactErrors;
    this.callTimeoutMs = parseDuration(options.callTimeout ?? "10s", "callTimeout");
    this.payloadBytesMax = checkSizes(options).payloadBytesMax ?? PAYLOAD_BYTES_MAX;
    this.events = new EventHub<RuntimeEvents>(EVENT_NAMES, logger);
    const realTimeMs = parseDuration(options.stepGrace ?? "100ms", "stepGrace");
    const waiting = (): string => this.#status();
    this.pump = new TestPump({ clock, steps: this.steps, realTimeMs, waiting });
    const shared = { seed, scheduler: clock.scheduler, housekeeping: clock.housekeeping };
    this.nodes = hooks.nodes?.(shared, this.pump) ?? new MemoryNodes(shared);
    const member = (): Member => {
      const commands = new CommandHandlers();
      return { workflows, commands, process: null, away: new AbortController() };
    };
    this.members = new Map(nodeIds.map((nodeId) => [nodeId, member()]));
  }

  /** Starts all nodes, and waits until each knows the leader and all voters. */
  async open(): Promise<void> {
    this.#watch();
    await this.startAll(this.nodeIds);
    await this.until(() => this.isSettled);
    this.#entry = undefined;
  }

  /** Starts nodes that are down, and advances time until they are open. */
  async startAll(nodeIds: readonly string[], workflows?: readonly AnyWorkflow[]): Promise<void> {
    await this.during(Promise.all(nodeIds.map((nodeId) => this.start(nodeId, workflows))));
  }

  /** Kills the process of a node, if it has one. */
  kill(nodeId: string): void {
    const member = this.#member(nodeId);
    if (member.process === null) return;
    this.steps.crashed(member.process);
    member.process = null;
    this.nodes.kill(nodeId);
    this.#faulted();
  }

  /** Cuts all links between nodes of different sides, and restores the others. */
  partition(sides: readonly (readonly string[])[]): void {
    const { network } = this.nodes;
    this.#sides = sides;
    network.healAll();
    for (const side of sides) {
      const others = this.nodeIds.filter((nodeId) => !side.includes(nodeId));
      for (const from of side) for (const to of others) network.cut(from, to);
    }
    this.#faulted();
  }

  /** Ends all partitions and disk faults. */
  heal(): void {
    this.partition([this.nodeIds]);
    const faults = { writeDelayMs: WRITE_DELAY_MS, failSyncRatio: 0 };
    for (const nodeId of this.nodeIds) this.nodes.disk(nodeId).setFaults(faults);
  }

  /** The live nodes of the side that has the most of them. */
  get reachable(): readonly string[] {
    const { living } = this.nodes;
    const sides = this.#sides.map((side) => side.filter((nodeId) => living.includes(nodeId)));
    return sides.reduce((largest, side) => (side.length > largest.length ? side : largest));
  }

  /** The leader, if it can reach a majority. */
  get leader(): string | undefined {
    const { reachable } = this;
    if (this.#isClosed || 2 * reachable.length <= this.nodeIds.length) return undefined;
    return reachable.find((nodeId) => this.nodes.core(nodeId).group.leads);
  }

  /** The node that takes calls. @throws {RuntimeClosedError} if all nodes are down. */
  get entry(): NodeCore {
    return this.nodes.core(this.#entryId() ?? "");
  }

  /** True if all nodes are up, vote, follow one leader and have applied the same entries. */
  get isSettled(): boolean {
    const { nodes, nodeIds, leader } = this;
    if (leader === undefined || this.reachable.length < nodeIds.length) return false;
    const { appliedIndex } = nodes.core(leader).group;
    return nodeIds.every((nodeId) => {
      const { group } = nodes.core(nodeId);
      const isCurrent = group.appliedIndex === appliedIndex && group.leaderReplicaId !== 0;
      return (
        isCurrent && nodes.voters(nodeId).length === nodeIds.length && !group.members().awaited
      );
    });
  }

  /** The workflows of all reachable nodes, which differ during a rolling deployment. */
  readonly registry: Pick<Registry, "get" | "newest"> = {
    get: (name, version) => this.#newest((registry) => registry.get(name, version)),
    newest: (name) => this.#newest((registry) => registry.newest(name)),
  };

  /**
   * The entry node's view of the other members, without the versions that a restart has removed and
   * not yet published.
   */
  get remoteDefinitions(): RemoteDefinitions | null {
    const remote = this.entry.remoteDefinitions;
    const deployed = [...this.members.values()].flatMap(({ workflows }) => workflows);
    return (
      remote && {
        versionsOf: (name, among) =>
          remote
            .versionsOf(name, among)
            .filter((version) =>
              deployed.some((one) => one.name === name && one.version === version),
            ),
        prepare: (workflow, input, bounds) => this.during(remote.prepare(workflow, input, bounds)),
      }
    );
  }

  /** Serves the test's calls. Time advances while one is awaited. */
  readonly service: WorkflowService = new Proxy({} as WorkflowService, {
    get:
      (_target, name: keyof WorkflowService) =>
      (...args: unknown[]): unknown =>
        name === "now" || name === "workflowOf"
          ? callOn(this.entry, name, args)
          : this.during(this.#call(name, args)),
  });

  /** Advances time until `work` is settled. Adds the seed to the message of a Raftwork error. */
  async during<T>(work: Promise<T>): Promise<T> {
    try {
      return await this.pump.during(work);
    } catch (error) {
      const note = ` (TestCluster seed ${this.seed})`;
      const isOurs = error instanceof RaftworkError && this.#hooks.hidesSeed !== true;
      if (isOurs && !error.message.endsWith(note)) {
        const { message, stack = "" } = error;
        error.message += note;
        error.stack = stack.replace(message, () => error.message);
      }
      throw error;
    }
  }

  /**
   * Advances time until a condition holds.
   * @throws {TestStalledError} if that takes more than a minute.
   */
  until(holds: () => boolean): Promise<void> {
    const { ofTest } = this.clock;
    const endMs = ofTest.now() + UNTIL_MAX_MS;
    const done = new Promise<void>((resolve, reject) => {
      const check = (): void => {
        if (holds()) resolve();
        else if (ofTest.now() < endMs) ofTest.setTimeout(check, 5);
        else reject(new TestStalledError({ waiting: this.#status() }));
      };
      check();
    });
    return this.during(done);
  }

  /**
   * Stops all nodes. Those of a cluster with faults might never finish closing, so they are killed.
   */
  close(): void {
    this.stopWatching();
    for (const nodeId of this.nodeIds) this.kill(nodeId);
  }

  /** Stops reading the state of the nodes, because they are about to close. */
  stopWatching(): void {
    this.#isClosed = true;
  }

  /** Starts a node that is down. `workflows` replaces its workflows. The caller advances time. */
  async start(nodeId: string, workflows?: readonly AnyWorkflow[]): Promise<void> {
    if (this.#isClosed) throw new RuntimeClosedError();
    const { logger, userLogger } = testLoggers(this.#options);
    const member = this.#member(nodeId);
    const process = {};
    member.process = process;
    this.#unsettledMs = 0;
    member.workflows = workflows ?? member.workflows;
    const interceptStep = this.steps.interceptor(process);
    const events = new EventHub<RuntimeEvents>(EVENT_NAMES, logger);
    for (const name of EVENT_NAMES) {
      events.on(name, (event) => {
        const isShown = name === "fatal" || nodeId === this.#entryId();
        if (member.process === process && isShown) this.events.emit(name, event);
      });
    }
    const exit = (): void => {
      if (member.process === process) this.kill(nodeId);
    };
    const options: MemoryNodeOptions = {
      workflows: member.workflows,
      commands: member.commands,
      events,
      logger: logger.child({ nodeId }),
      userLogger: userLogger.child({ nodeId }),
      // Code in tests is checked as strictly as possible, whatever NODE_ENV says.
      execution: { ...checkExecution(this.#options, false), interceptStep },
      retention: RETENTION,
      limits: checkSizes(this.#options),
      timing: TEST_TIMING,
      callTimeoutMs: this.callTimeoutMs,
      cluster: {
        options: {
          listen: { host: nodeId, port: 7000 },
          initialNodes: this.nodeIds.map((id) => ({ nodeId: id, address: `${id}:7000` })),
          join: [],
          policy: "open",
        },
      },
    };
    const changed = this.#hooks.nodeOptions?.(nodeId, options) ?? options;
    events.on("fatal", exit);
    await this.nodes.open(nodeId, changed).catch((error: unknown) => {
      exit();
      throw error;
    });
    this.#unsettledMs = 0;
  }

  #newest(
    find: (registry: Registry) => RegisteredWorkflow | undefined,
  ): RegisteredWorkflow | undefined {
    const cores = [this.entry, ...this.reachable.map((nodeId) => this.nodes.core(nodeId))];
    const found = cores.flatMap(({ registry }) => find(registry) ?? []);
    return found.toSorted((one, other) => other.version - one.version)[0];
  }

  #member(nodeId: string): Member {
    return this.members.get(nodeId) as Member;
  }

  /** Prefers a follower, so that the death of the leader interrupts neither calls nor events. */
  #entryId(): string | undefined {
    if (this.#hooks.entryNode !== undefined) return this.#hooks.entryNode();
    const { reachable } = this;
    if (this.#entry === undefined || !reachable.includes(this.#entry)) {
      const { leader } = this;
      this.#entry = reachable.find((nodeId) => nodeId !== leader) ?? leader;
    }
    return this.#entry;
  }

  async #call(name: keyof WorkflowService, args: readonly unknown[]): Promise<unknown> {
    const bounds = args.at(-1) as Bounds;
    const requestId = this.ids.id16();
    const { scheduler } = this.clock;
    const startedAt = scheduler.now();
    for (;;) {
      const core = this.entry;
      const away = this.#member(core.nodeId).away.signal;
      const abortSignal = AbortSignal.any([away, bounds.abortSignal ?? away]);
      const spentMs = Math.floor(scheduler.now() - startedAt);
      const timeoutMs = bounds.timeoutMs && Math.max(1, bounds.timeoutMs - spentMs);
      let answer: unknown;
      try {
        answer = await callOn(core, name, [
          ...args.slice(0, -1),
          { ...bounds, requestId, abortSignal, timeoutMs },
        ]);
      } catch (error) {
        if (away.aborted) continue;
        throw error;
      }
      // Handles would throw these errors later, where the seed cannot be added.
      if (name === "ending") unwrapResult((args[0] as RunTarget).workflowId, answer as RunEnding);
      if (name === "updateOutcome") {
        unwrapUpdateResult(args[0] as string, (args[1] as StartedUpdate).name, answer as Outcome);
      }
      return answer;
    }
  }

  /**
   * Moves calls away from nodes that can no longer serve them, and gives the cluster time to
   * settle.
   */
  #faulted(): void {
    this.#unsettledMs = 0;
    this.clock.touch();
    const { reachable } = this;
    for (const [nodeId, member] of this.members) {
      if (reachable.includes(nodeId)) continue;
      member.away.abort(new RuntimeClosedError());
      member.away = new AbortController();
    }
  }

  /**
   * Keeps time from jumping while the cluster settles, or a disk writes. `before` is the condition
   * at the previous check.
   */
  #watch(before = ""): void {
    if (this.#isClosed) return;
    const { leader, clock, nodeIds, nodes } = this;
    const needsOtherCode = leader !== undefined && this.#needsOtherCode(leader);
    const isSettled = this.isSettled && !needsOtherCode;
    const condition = `${leader} ${needsOtherCode}`;
    this.#unsettledMs = isSettled || condition !== before ? 0 : this.#unsettledMs + WATCH_MS;
    const isDegraded = leader !== undefined && this.reachable.length < nodeIds.length;
    const settleMs = isDegraded ? SETTLE_DEGRADED_MS : SETTLE_MAX_MS;
    const limitMs = needsOtherCode ? AFTER_DEATH_MS + SETTLE_MAX_MS : settleMs;
    const isWriting = nodeIds.some((nodeId) => nodes.disk(nodeId).isWriting);
    if (isWriting || (!isSettled && this.#unsettledMs < limitMs)) clock.touch();
    clock.housekeeping.setTimeout(() => this.#watch(condition), WATCH_MS);
  }

  /**
   * True if the leader lacks a workflow that is in use and that another node has. Leadership then
   * moves, after a delay.
   */
  #needsOtherCode(leader: string): boolean {
    const { group, registry } = this.nodes.core(leader);
    return [...group.workflowsInUse()].some(
      ({ name, version }) => !registry.get(name, version) && this.registry.get(name, version),
    );
  }

  #status(): string {
    const { leader, reachable, nodeIds } = this;
    const away = nodeIds.filter((nodeId) => !reachable.includes(nodeId));
    const [nodeId = reachable[0]] = [leader];
    return [
      leader === undefined ? "There is no leader." : `The leader is ${leader}.`,
      ...(away.length === 0 ? [] : [`Down or cut off: ${away.join(", ")}.`]),
      ...(nodeId === undefined ? [] : [waitingIn(this.nodes.core(nodeId))]),
    ].join(" ");
  }
}

function callOn(
  { group }: NodeCore,
  name: keyof WorkflowService,
  args: readonly unknown[],
): unknown {
  return (group.calls[name] as (...args: readonly unknown[]) => unknown).call(group.calls, ...args);
}
