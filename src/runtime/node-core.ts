/**
 * NodeCore puts the parts of one node together: Raft host, workflows, events. It takes its clock, dice and disk from
 * outside, so that tests and simulators run the very same node on virtual time over a disk in memory.
 */
import type { ClusterAdmin, ClusterInfo, ClusterStats, MemberStats } from "../api/cluster.ts";
import type { RuntimeEvents } from "../api/events.ts";
import type { ClusterNode } from "../cluster/cluster-node.ts";
import { ONLY_GROUP } from "../cluster/form.ts";
import { localCatalog, type RemoteDefinitions } from "../cluster/remote-definitions.ts";
import { CommandHandlers } from "../commands/command-handlers.ts";
import { COMMAND_NAME, commandWorkflow } from "../commands/command-run.ts";
import { RuntimeClosedError } from "../errors/index.ts";
import type { HistoryLimits, Retention } from "../model/limits.ts";
import type { HostFigures } from "../replica/host-figures.ts";
import { checkLimits } from "../replica/options.ts";
import { scheduleWorkflow } from "../schedules/schedule.ts";
import type { IdSource } from "../util/ids.ts";
import type { Logger } from "../util/logger.ts";
import type { Scheduler } from "../util/scheduler.ts";
import type { QueryCalls } from "../workflow/calls/query-calls.ts";
import type { StepInterceptor } from "../workflow/execution/executor-host.ts";
import type { Registry } from "../workflow/execution/registry.ts";
import type { RunGuard } from "../workflow/execution/run-guard.ts";
import { WorkflowGroup } from "../workflow/group.ts";
import type { NodeHost, NodeHostOptions } from "./host/node-host.ts";
import type { OpenRaftHost, RaftHost } from "./host/raft-host.ts";
import { EVENT_NAMES, EventHub, nodeListener } from "./node-events.ts";
import { RunClient } from "./run-client.ts";

/** How runs are executed; the options of a runtime, checked. */
export interface ExecutionOptions {
  readonly nonDurableAwait: "error" | "warn";
  readonly verifyDeterminism: "always" | "sampled" | "off";
  readonly replay: "onEviction" | "always";
  readonly idleEvictionMs: number;
  readonly maxResidentRuns: number;
  /** Of the histories of runs in memory. @defaultValue no bound */
  readonly maxResidentBytes?: number | undefined;
  /** Steps that this node carries out at a time. @defaultValue no bound */
  readonly stepConcurrency?: number | undefined;
  /** What steps can ask for. @defaultValue nothing */
  readonly labels?: readonly string[] | undefined;
  /** Where steps run that may run anywhere: tests send all of them away. @defaultValue "any" */
  readonly placeSteps?: "any" | "others" | undefined;
  readonly historyLimits: HistoryLimits;
  /** Stands between the leader and the functions of steps: test runtimes count and replace them. */
  readonly interceptStep?: StepInterceptor | undefined;
}

/** What a node is made of, its Raft host among it. */
export interface NodeCoreOptions extends NodeHostOptions {
  readonly registry: Registry;
  /** Takes what workflows and steps write. @defaultValue `logger` */
  readonly userLogger?: Logger | undefined;
  /** Where it tells what happens. @defaultValue one of its own */
  readonly events?: EventHub<RuntimeEvents> | undefined;
  /** For ticks, flushes and sweeps, which a test need not wait for. @defaultValue `scheduler` */
  readonly housekeeping?: Scheduler | undefined;
  /** The longest that state waits to be saved, in ms. @defaultValue 100 */
  readonly saveWaitMs?: number | undefined;
  readonly ids: IdSource;
  /** For the size of it. @defaultValue there is none */
  readonly dataDir?: string | undefined;
  /** Of calls that steps make, in ms. @defaultValue 10 s */
  readonly callTimeoutMs?: number | undefined;
  /** What it does when a command comes for all nodes. @defaultValue nothing yet */
  readonly commands?: CommandHandlers | undefined;
  readonly execution: ExecutionOptions;
  readonly retention: Retention;
  /** Belongs to the node from now on, as the backend does. @defaultValue none */
  readonly guard?: CloseableGuard | undefined;
  /** Called once the Raft host has stopped. @defaultValue nothing is */
  readonly onStopped?: (() => Promise<void>) | undefined;
}

/** What a node is made of beside its Raft host. */
export type WorkflowSideOptions = Omit<
  NodeCoreOptions,
  | "backend"
  | "cluster"
  | "timing"
  | "trailingEntries"
  | "journalFileBytes"
  | "tapLog"
  | "abortSignal"
  | "onWorked"
  | "isGathered"
  | "openRunQueue"
>;

/** A guard that is told when the node ends in order. */
interface CloseableGuard extends RunGuard {
  close(): Promise<void>;
}

/** Time that turns of runs get in one iteration of the event loop, in ms. */
const TURN_BUDGET_MS = 5;
/** How long a checkpoint waits for its operation with `nonDurableAwait: "warn"`, in ms. */
const FOREIGN_AWAIT_MS = 10_000;
/** Of calls that steps make, in ms. */
const CALL_TIMEOUT_MS = 10_000;
/** A new cluster names its members soon; they are looked for this often, in ms. */
const MEMBERS_MS = 10;
/** Histories that are read at the same time. */
const HYDRATIONS_MAX = 16;

/** One node. */
export class NodeCore {
  readonly nodeId: string;
  readonly scheduler: Scheduler;
  readonly registry: Registry;
  readonly events: EventHub<RuntimeEvents>;
  readonly payloadBytesMax: number;
  /** Undefined when it keeps nothing in files. */
  readonly dataDir: string | undefined;
  readonly logger: Logger;
  /** What it does when a command comes for all nodes. */
  readonly commands: CommandHandlers;
  readonly #host: RaftHost;
  readonly #guard: CloseableGuard | undefined;
  readonly #onStopped: (() => Promise<void>) | undefined;
  #group: WorkflowGroup | null = null;
  #client: RunClient | null = null;
  #failure: Error | null = null;
  #closing: Promise<void> | null = null;
  /** Nothing is served any more. */
  #isStopped = false;

  private constructor(
    options: WorkflowSideOptions & { readonly commands: CommandHandlers },
    host: RaftHost,
  ) {
    const { logger, commands } = options;
    this.nodeId = options.nodeId;
    this.scheduler = options.scheduler;
    this.registry = options.registry;
    this.dataDir = options.dataDir;
    this.events = options.events ?? new EventHub<RuntimeEvents>(EVENT_NAMES, logger);
    // Nobody can listen to a hub of its own before the node is open.
    if (options.events === undefined) this.events.hold();
    this.logger = logger;
    this.commands = commands;
    this.#host = host;
    this.#guard = options.guard;
    this.#onStopped = options.onStopped;
    this.payloadBytesMax = host.limits.payloadBytesMax;
  }

  /**
   * Opens a node on its Raft host.
   *
   * @throws {StorageCorruptedError} or {DataDirMismatchError} when the data cannot be used.
   */
  static async open(options: WorkflowSideOptions, openHost: OpenRaftHost): Promise<NodeCore> {
    const { registry, limits, guard, commands = new CommandHandlers() } = options;
    // A schedule goes on at every node, also where nobody makes one.
    if (registry.newest(scheduleWorkflow.name) === undefined) registry.add(scheduleWorkflow);
    if (registry.newest(COMMAND_NAME) === undefined) registry.add(commandWorkflow(commands));
    const { payloadBytesMax } = checkLimits(limits);
    let core: NodeCore | null = null;
    let failure: unknown = null;
    const host = await openHost({
      catalog: localCatalog({ registry, payloadBytesMax }),
      onFatal: (error) => {
        failure ??= error;
        if (core !== null) core.#fail(error);
      },
      releasing: async () => guard?.close(),
    });
    try {
      core = new NodeCore({ ...options, commands }, host);
      if (failure !== null) core.#fail(failure);
      await core.#openGroup(options);
      const { events } = core;
      // Whoever has waited for the node listens by then.
      core.scheduler.setImmediate(() => events.release());
      return core;
    } catch (error) {
      core?.events.release();
      await core?.close({ drainMs: 0 });
      throw error;
    }
  }

  /**
   * The workflows of this node. While it closes they take calls as long as steps are under way: the calls may be theirs.
   *
   * @throws {RuntimeClosedError} when it has closed, or has nothing to do but that.
   */
  get group(): WorkflowGroup {
    const group = this.#group;
    if (group === null || this.#isStopped) throw this.#closed();
    if (this.#closing !== null && !group.isAtWork) throw this.#closed();
    return group;
  }

  /** Whether it takes calls, is about to close, or has failed. */
  get standing(): "open" | "closing" | "failed" {
    if (this.#failure !== null) return "failed";
    return this.#closing === null ? "open" : "closing";
  }

  /** What its Raft host has counted. */
  hostFigures(): Promise<HostFigures> {
    return this.#host.figures();
  }

  /** The node of a replica; null when it is not known. */
  nodeIdOf(replicaId: number): string | null {
    return this.#host.nodeIdOf(replicaId);
  }

  /** This node's part in its cluster; null when it is alone, or in another thread. */
  get cluster(): ClusterNode | null {
    return "cluster" in this.#host ? (this.#host as NodeHost).cluster : null;
  }

  /** What other nodes have registered; null when there are no others. */
  get elsewhere(): RemoteDefinitions | null {
    return this.#host.elsewhere;
  }

  /** What can be seen of the cluster, and done. */
  get clusterAdmin(): ClusterAdmin {
    const { admin } = this.#host;
    const info = (): ClusterInfo => {
      try {
        return admin.info();
      } catch (error) {
        throw this.#failure === null ? error : this.#closed();
      }
    };
    return {
      info,
      stats: async () => clusterStats(info(), this.group.calls.asks),
      remove: (nodeId, options) => this.#unlessFailed(() => admin.remove(nodeId, options)),
      transfer: (options) => this.#unlessFailed(() => admin.transfer(options)),
      leave: async (options) => {
        if (this.#closing !== null) throw this.#closed();
        await this.#unlessFailed(() => admin.leave(options));
        await this.close({ drainMs: 0 });
      },
    };
  }

  /** Ids of the members, as soon as there are any. @throws {RuntimeClosedError} */
  async memberIds(): Promise<readonly string[]> {
    for (;;) {
      const { members } = this.clusterAdmin.info();
      if (members.length > 0) return members.map(({ nodeId }) => nodeId);
      await new Promise<void>((resolve) => {
        this.scheduler.setTimeout(resolve, MEMBERS_MS);
      });
    }
  }

  /** Others are told from now on what this node has registered: until now there was more to come. */
  publish(): void {
    this.#host.publish();
    // Of a cluster its leader tells what nobody has.
    if (this.elsewhere === null) this.#tellLacking();
  }

  /** Drains, stops, writes what is to be written, gives the data back. Idempotent. */
  close({ drainMs }: { drainMs: number }): Promise<void> {
    this.#closing ??= this.#close(drainMs);
    return this.#closing;
  }

  /**
   * Takes the process for dead: calls reject, steps are aborted, nothing is written any more. For test runtimes and simulators,
   * whose disk has died.
   */
  abandon(): void {
    this.#closing ??= Promise.resolve();
    this.#isStopped = true;
    this.#group?.stop(new RuntimeClosedError()).catch((error: unknown) => {
      this.logger.debug({ err: error }, "the workflows of an abandoned node did not stop in order");
    });
    this.#host.abandon();
  }

  /** Says which workflows are missing for runs that are there. */
  #tellLacking(): void {
    for (const { name, version, runs } of this.#group?.workflowsInUse() ?? []) {
      if (this.registry.get(name, version) !== undefined) continue;
      this.logger.warn(
        { workflowName: name, workflowVersion: version, runs },
        "runs wait for their workflow to be registered",
      );
    }
  }

  async #openGroup(options: WorkflowSideOptions): Promise<void> {
    const { scheduler, logger, execution } = options;
    const host = this.#host;
    const names = { nodeId: this.nodeId, group: ONLY_GROUP };
    this.commands.opened(scheduler);
    this.#group = await WorkflowGroup.open({
      ...options,
      log: host.log,
      client: () => (this.#client ??= this.#stepClient(options)),
      nodeIdOf: (replicaId) => host.nodeIdOf(replicaId),
      commitIndex: async () => (await host.figures()).commitIndex,
      link: host.link,
      stepLink: host.stepLink,
      housekeeping: options.housekeeping ?? scheduler,
      logger: logger.child(names),
      userLogger: (options.userLogger ?? logger).child(names),
      settings: {
        ...execution,
        foreignAwaitMs: FOREIGN_AWAIT_MS,
        payloadBytesMax: this.payloadBytesMax,
        turnBudgetMs: TURN_BUDGET_MS,
        hydrationsMax: HYDRATIONS_MAX,
      },
      listener: nodeListener({ events: this.events, host }),
      inFlightBytesMax: host.limits.inFlightBytesMax,
      onFatal: (error) => {
        host.fail(error);
      },
    });
    await this.#group.opened;
    if (this.#failure !== null) throw this.#failure;
    await host.start(this.#group);
  }

  /** For steps: they can do what the runtime can, but close it. */
  #stepClient({ ids, callTimeoutMs = CALL_TIMEOUT_MS }: WorkflowSideOptions): RunClient {
    return new RunClient({
      service: () => this.group.calls,
      registry: this.registry,
      ids,
      callTimeoutMs,
      payloadBytesMax: this.payloadBytesMax,
      elsewhere: () => this.elsewhere,
      nodeIds: () => this.memberIds(),
    });
  }

  /** Why there is no node any more. */
  #closed(): RuntimeClosedError {
    return new RuntimeClosedError(this.#failure === null ? {} : { cause: this.#failure });
  }

  /** Work of the host's. What stops it when the node fails is that failure. */
  async #unlessFailed<T>(work: () => Promise<T>): Promise<T> {
    if (this.#failure !== null) throw this.#closed();
    try {
      return await work();
    } catch (error) {
      throw this.#failure === null ? error : this.#closed();
    }
  }

  /** The log host has stopped: nothing is acknowledged any more. The rest of the node follows. */
  #fail(error: unknown): void {
    if (this.#failure !== null) return;
    const failure = error instanceof Error ? error : new Error(String(error));
    this.#failure = failure;
    this.logger.error({ err: failure }, "the node cannot go on and closes itself");
    this.events.emit("fatal", { error: failure });
    void this.#closeAfterFailure();
  }

  async #closeAfterFailure(): Promise<void> {
    try {
      await this.close({ drainMs: 0 });
    } catch (error) {
      this.logger.error({ err: error }, "closing after a failure failed too");
    }
  }

  async #close(drainMs: number): Promise<void> {
    const group = this.#group;
    const host = this.#host;
    host.closing();
    if (group !== null) {
      if (drainMs > 0 && this.#failure === null) await group.drain(drainMs);
      if (this.#failure === null) await host.transferToVoter();
      this.#isStopped = true;
      await group.stop(this.#closed());
    }
    await host.stop();
    await this.#onStopped?.();
    // Before the directory is given back: the next life in it is another process's.
    await this.#guard?.close();
    await host.end();
  }
}

// The cluster with what each member says of itself.

/** Time that a member gets to answer, in ms. */
const ANSWER_MS = 1000;

/** Asks all members at the same time. */
async function clusterStats(
  info: ClusterInfo,
  asks: Pick<QueryCalls, "statsOf">,
): Promise<ClusterStats> {
  const told = await Promise.all(
    info.members.map(async (member) => {
      // Who is not connected would only take the time.
      const stats = member.isConnected ? await asks.statsOf(member.nodeId, ANSWER_MS) : null;
      return { member, stats };
    }),
  );
  const newest = Math.max(...told.map(({ stats }) => stats?.appliedIndex ?? 0));
  const members = told.map(({ member, stats }): MemberStats => {
    const { version = null, appliedIndex = null, commitIndex = null } = stats ?? {};
    const { diskBytes = null, memoryBytes = null, openedAt = null } = stats ?? {};
    const behind = appliedIndex === null ? null : newest - appliedIndex;
    const position = { appliedIndex, commitIndex, behind };
    return { ...member, version, ...position, diskBytes, memoryBytes, openedAt };
  });
  return { ...info, members };
}
