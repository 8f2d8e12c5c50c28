/**
 * PostgresHost takes the place of the Raft host on a node whose log is in PostgreSQL. It runs in
 * the main thread, so a node whose main thread is blocked for longer than `watchdog` loses its
 * lease.
 *
 * The table `node` says which processes run. The leader copies that into the members of the state,
 * where the workflows look for workers.
 */

import type { NewestWorkflows } from "../api/clients/start-request.ts";
import type { ClusterInfo, HostAdmin } from "../api/descriptions/cluster.ts";
import { ONLY_GROUP } from "../cluster/form.ts";
import { linkToLeaders, sendStepRequest } from "../cluster/links/leader-calls.ts";
import { encodePublishAnswer, METHODS, PUBLISH_CODEC } from "../cluster/links/messages.ts";
import { leaveBounds, removalTimeout, transferBounds } from "../cluster/members/member-admin.ts";
import { handlePublish, Publisher } from "../cluster/members/publishing.ts";
import { RemoteRegistry } from "../cluster/members/remote-definitions.ts";
import { pause } from "../cluster/members/removal.ts";
import { transferLeadership } from "../cluster/members/transfer.ts";
import { groupHandlers, tooOldRefusal } from "../cluster/request-handlers.ts";
import { DefinitionWatch } from "../cluster/watch/definition-watch.ts";
import { MachineWatch } from "../cluster/watch/machine-watch.ts";
import type { LeaderLink } from "../engine/calls/base/leader-link.ts";
import type { WorkflowGroup } from "../engine/group.ts";
import type { StepLink } from "../engine/leader/placement/step-link.ts";
import {
  LastMemberError,
  MemberNotFoundError,
  NoQuorumError,
  RuntimeClosedError,
} from "../errors/index.ts";
import { COMMAND_LEVEL, previousLevel } from "../model/commands/command-levels.ts";
import { LABELS_MAX, levelOfAll, type Member, type Members } from "../model/commands/members.ts";
import type { HostFigures, MachineFigures } from "../replication/replica/host-figures.ts";
import {
  checkLimits,
  DISK_STALL_MS,
  type Limits,
  type ReplicaLimits,
} from "../replication/replica/options.ts";
import type { GroupSnapshot } from "../replication/storage/group/snapshot.ts";
import type { StorageBackend } from "../replication/storage/table/key-value-store.ts";
import type { Transport } from "../replication/transport/base/transport.ts";
import type { HostDependencies, LeaderNotice, RaftHost } from "../runtime/host/raft-host.ts";
import type { Logger } from "../util/base/logger.ts";
import type { Scheduler, TimerHandle } from "../util/system/scheduler.ts";
import { ArchiveTable } from "./archive/archive-table.ts";
import { Archiver } from "./archive/archiver.ts";
import type { Database } from "./database/database.ts";
import { type Dependencies, Job, notify } from "./database/job.ts";
import { InboxTableAdmin } from "./inbox/inbox-admin.ts";
import { InboxDrain } from "./inbox/inbox-drain.ts";
import { InboxTable } from "./inbox/inbox-table.ts";
import { Environment, type EnvironmentNames } from "./log/environment.ts";
import { Heartbeat, type HeartbeatParts, type LiveNode } from "./log/heartbeat.ts";
import { leaseLeadership } from "./log/leadership.ts";
import { LocalState } from "./log/local-state.ts";
import { PostgresLog } from "./log/log.ts";
import { Messages } from "./log/messages.ts";
import { Trimming } from "./log/trimming.ts";

/** Options of a host. Once it is open, it owns the database, the backend and the transport. */
export interface PostgresHostOptions extends HostDependencies, Pick<HeartbeatParts, "thread"> {
  readonly database: Database;
  readonly clusterId: string;
  readonly backend: StorageBackend;
  /**
   * A transport that listens at `address`. @defaultValue none: all calls go through the database
   */
  readonly direct?: { readonly transport: Transport; readonly address: string } | undefined;
  readonly nodeId: string;
  readonly labels?: readonly string[] | undefined;
  /** @defaultValue none: a copy of the database is not recognized */
  readonly environment?: EnvironmentNames | undefined;
  readonly archive?: boolean | undefined;
  readonly leaseMs: number;
  readonly snapshotAfterBytes: number;
  readonly limits?: ReplicaLimits | undefined;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  /** Called when the backend is closed. @defaultValue none */
  readonly onEnded?: (() => Promise<void>) | undefined;
}

/**
 * Interval between reads without notifications, in ms: within a second after a message, and
 * otherwise.
 */
const POLL_ACTIVE_MS = 20;
const POLL_IDLE_MS = 100;
const ACTIVE_MS = 1000;
/** Interval between checks while waiting for a change of the members, in ms. */
const CHECK_INTERVAL_MS = 10;
/**
 * Time that an opening node waits to become a member, in addition to the leases of dead nodes, in
 * ms.
 */
const JOIN_MS = 60_000;
/**
 * Time that a closing node waits for the database, in ms. Afterwards its lease and its row expire.
 */
const DEREGISTER_MS = 2000;
const REMOVE = "update raftwork.node set removed = true where id = $1";

/** The host of one node. */
export class PostgresHost implements RaftHost {
  readonly log: PostgresLog;
  readonly limits: Limits;
  readonly link: LeaderLink;
  readonly stepLink: StepLink;
  readonly encryption = null;
  readonly inbox: InboxTableAdmin;
  remoteDefinitions: RemoteRegistry | null = null;
  readonly #options: PostgresHostOptions & Pick<Dependencies, "channel">;
  readonly #state: LocalState;
  readonly #heartbeat: Heartbeat;
  readonly #machine: MachineWatch;
  #isFaulty = false;
  readonly #messages: Messages;
  readonly #trimming: Trimming;
  readonly #membership: Job;
  readonly #closing = new AbortController();
  #group: WorkflowGroup | null = null;
  /** Null until its first check has passed. */
  #environment: Environment | null = null;
  #environmentCheck: Job | null = null;
  #publisher: Publisher | null = null;
  #watch: DefinitionWatch | null = null;
  readonly #inboxTable: InboxTable;
  #drain: InboxDrain | null = null;
  #archiver: Archiver | null = null;
  #poll: TimerHandle | null = null;
  /** The leader that was last reported to the workflows. */
  #leader: LeaderNotice = { leaderReplicaId: 0, term: 0 };
  #successor = 0;
  #failure: { readonly error: unknown } | null = null;
  #stopping: Promise<void> | null = null;

  private constructor(
    options: PostgresHostOptions,
    { log, state, shared }: { log: PostgresLog; state: LocalState; shared: Dependencies },
  ) {
    const { nodeId, direct, logger } = options;
    this.#options = { ...options, channel: shared.channel };
    this.#state = state;
    this.log = log;
    this.#inboxTable = new InboxTable(options.database);
    this.inbox = new InboxTableAdmin(this.#inboxTable, options.database);
    this.limits = checkLimits(options.limits);
    const labels = options.labels?.slice(0, LABELS_MAX);
    const self = { nodeId, labels, address: direct?.address ?? "", commandLevel: COMMAND_LEVEL };
    this.#heartbeat = new Heartbeat({
      ...options,
      ...shared,
      log,
      self,
      lastReplicaId: () => this.#group?.members().lastReplicaId ?? 0,
      isFaulty: () => this.#isFaulty,
      onBeat: () => this.#beaten(),
      onLeaderLost: (replicaId) => this.#watch?.leaderLost(replicaId),
    });
    this.#machine = new MachineWatch({
      ...shared,
      diskStallMs: DISK_STALL_MS,
      payloadBytesMax: this.limits.payloadBytesMax,
      writes: () => [state.writing],
      referenceMs: log.referenceMs,
      machineTimeNow: () => log.machineTimeNow(),
      onCheck: (figures) => this.#machineChecked(figures),
    });
    this.#messages = new Messages(shared, this.#heartbeat);
    this.#trimming = new Trimming({
      ...options,
      ...shared,
      log,
      openSnapshot: () => this.openSnapshot(),
      archivedPercent: () => this.#archiver?.archivedPercent ?? 0,
      archivedRuns: () => this.#archiver?.archivedRuns ?? 0,
      isArchiving: () => this.#group?.leads !== true || this.#archiver?.isCatchingUp === true,
    });
    this.#membership = new Job("membership", shared, () => this.#updateMembers());
    const calls = { transport: this.#transport, logger };
    this.link = linkToLeaders(calls, (replicaId) => this.nodeIdOf(replicaId));
    this.stepLink = {
      request: async (replicaId, method, payload) => {
        const to = this.nodeIdOf(replicaId);
        return to === null
          ? { type: "unreached" }
          : sendStepRequest(to, { method, payload }, calls);
      },
    };
  }

  /** Brings the local state within reach of the log. */
  static async open(options: PostgresHostOptions): Promise<PostgresHost> {
    const { database, backend, clusterId, scheduler, logger } = options;
    const onFatal = (error: unknown): void => host.fail(error);
    const onAppended = (): void => host.#trimming.check();
    const shared = { database, channel: `raftwork_${clusterId}`, scheduler, logger, onFatal };
    const [state, limits] = [new LocalState(backend, clusterId), checkLimits(options.limits)];
    const log = await PostgresLog.load({ ...shared, state, limits, onAppended });
    const host: PostgresHost = new PostgresHost(options, { log, state, shared });
    return host;
  }

  readonly admin: HostAdmin = {
    info: () => this.#info(),
    transfer: async (options) => {
      const { timeoutMs, ...request } = transferBounds(options);
      return transferLeadership(request, timeoutMs, this.#clusterParts());
    },
    remove: async (nodeId, options) => {
      const timeoutMs = removalTimeout(nodeId, options);
      const { replicaId } = this.#removable(nodeId);
      await this.#options.database.query(REMOVE, [replicaId]);
      await notify(this.#options, "nodes");
      if (nodeId === this.#options.nodeId) return;
      const isGone = (): boolean => this.#members().every((one) => one.replicaId !== replicaId);
      await this.#until(isGone, timeoutMs);
    },
    // The caller closes the node, which deletes its row.
    leave: async (options) => {
      const { drainMs } = leaveBounds(options);
      this.#removable(this.#options.nodeId);
      await this.#group?.drain(drainMs, true);
    },
  };

  get needsRestart(): boolean {
    return this.#options.database.isLockedOut;
  }

  nodeIdOf(replicaId: number): string | null {
    const isIt = (node: Member): boolean => node.replicaId === replicaId;
    return (this.#heartbeat.nodes.find(isIt) ?? this.#members().find(isIt))?.nodeId ?? null;
  }

  /** Resolves when this node is a member, so that its first calls see it among the members. */
  async start(group: WorkflowGroup): Promise<void> {
    const { catalog, direct, clusterId, database } = this.#options;
    this.#group = group;
    const onFatal = (error: unknown): void => this.fail(error);
    const table = new ArchiveTable(database);
    this.#archiver = new Archiver({ ...this.#options, group, table, onFatal });
    group.retention.standsAt = () => this.#drain?.takenAt ?? 0;
    group.timers.awaitsSignal = (run, deadline) =>
      this.#drain?.mayHaveSignal(run, deadline) ?? true;
    this.membersChanged(group.members());
    const parts = this.#clusterParts();
    const handlers = groupHandlers({ ...parts, catalog });
    handlers[METHODS.publish] = async (payload) =>
      encodePublishAnswer(await handlePublish(PUBLISH_CODEC.decode(payload), group));
    this.#messages.handlers = handlers;
    for (const [method, handler] of Object.entries(handlers)) {
      direct?.transport.handle(method, handler);
    }
    direct?.transport.identify({ clusterId, incarnation: 1 });
    this.remoteDefinitions = new RemoteRegistry(parts);
    const { environment: names } = this.#options;
    const environment = names
      ? new Environment({ ...this.#options, ...parts, ...names, database, group })
      : null;
    if (environment !== null) this.log.firstEntry = () => environment.firstEntry();
    await environment?.admit();
    if (this.#failure === null) await table.open(this.#options.archive, this.#options.logger);
    await this.#listen();
    if (this.#failure === null) this.#heartbeat.start(environment?.tag);
    this.#machine.checks.start();
    this.#pollWithoutNotifications();
    const isMember = (): boolean => {
      this.#membership.wake();
      return this.#members().some(({ replicaId }) => replicaId === this.#heartbeat.replicaId);
    };
    await this.#until(isMember, JOIN_MS + 3 * this.#options.leaseMs);
    if (environment === null) return;
    await environment.check();
    this.#environment = environment;
    this.#environmentCheck = new Job("environment", { ...this.#options, onFatal }, () =>
      environment.check(),
    );
  }

  membersChanged({ members }: Members): void {
    const own = { nodeId: this.#options.nodeId, commandLevel: COMMAND_LEVEL };
    const refusal = tooOldRefusal({ ...own, members });
    if (refusal !== null) this.fail(refusal);
    this.#group?.knownToAll(Math.min(COMMAND_LEVEL, levelOfAll(members)));
    // A node that has just joined is called only once its row is known.
    if (this.#heartbeat.replicaId !== 0) this.#heartbeat.wake();
  }

  /** The periodic check would come after the first steps. */
  released(): void {
    const refusal = this.#environment?.refusal();
    if (refusal) this.fail(refusal);
  }

  leaderChanged(notice: LeaderNotice, deliver: () => void): void {
    this.#leader = notice;
    deliver();
  }

  publish(workflows: NewestWorkflows): void {
    if (this.#publisher !== null || this.#heartbeat.isClosing) return;
    const { catalog, labels } = this.#options;
    const heartbeat = this.#heartbeat;
    const parts = {
      ...this.#clusterParts(),
      commandLevel: COMMAND_LEVEL,
      labels: labels?.slice(0, LABELS_MAX),
      workflows: () => catalog.published(),
      retention: () => catalog.retention(),
      get incarnation(): number {
        return heartbeat.replicaId;
      },
    };
    this.#publisher = new Publisher(parts);
    this.#publisher.open();
    this.#watch = new DefinitionWatch(parts);
    this.#watch.start();
    this.#drain = new InboxDrain({
      ...this.#options,
      group: parts.group,
      table: this.#inboxTable,
      workflows,
      schemas: new RemoteRegistry(parts),
      onFatal: (error) => this.fail(error),
    });
    this.#drain.wake();
  }

  draining(): void {
    this.#heartbeat.isClosing = true;
  }

  closing(): void {
    this.draining();
    this.#publisher?.stop();
    this.#watch?.stop();
    this.#machine.checks.stop();
  }

  openSnapshot(): GroupSnapshot {
    return this.#state.openSnapshot(this.limits.snapshotChunkBytes);
  }

  figures(): Promise<HostFigures> {
    const figures = this.log.figures();
    const snapshots = { ...figures.snapshots, ...this.#trimming.counts };
    return Promise.resolve({ ...figures, snapshots, machine: this.#machine.figures });
  }

  /** Only notes the successor: `stop` releases the lease. */
  transferToVoter(to?: string): Promise<void> {
    this.#successor = this.#members().find(({ nodeId }) => nodeId === to)?.replicaId ?? 0;
    return Promise.resolve();
  }

  fail(error: unknown): void {
    if (this.#failure !== null || this.#closing.signal.aborted) return;
    this.#failure = { error };
    void this.#stopJobs();
    this.#options.onFatal(error);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async end(): Promise<void> {
    await this.#options.backend.close();
    await this.#options.onEnded?.();
  }

  abandon(): void {
    void this.#stopJobs();
    this.#options.database.close();
  }

  // ---- private

  /** Calls a node directly if both listen, and otherwise through the database. */
  readonly #transport: Pick<Transport, "call"> = {
    call: (peer, method, options) => {
      const { direct } = this.#options;
      const node = this.#heartbeat.nodes.find(({ nodeId }) => nodeId === peer);
      const isDirect = direct !== undefined && node?.isConnected === true && node.address !== "";
      return (isDirect ? direct.transport : this.#messages).call(peer as string, method, options);
    },
  };

  /** The dependencies of the parts of cluster/ that need no Raft. */
  #clusterParts() {
    const { nodeId, scheduler, logger } = this.#options;
    if (this.#group === null) throw new RuntimeClosedError();
    return {
      nodeId,
      scheduler,
      logger,
      group: this.#group,
      transport: this.#transport,
      leadership: leaseLeadership(this.#heartbeat, this.#group, scheduler),
      abortSignal: this.#closing.signal,
      database: this.log.database,
      leaderNodeId: () => this.nodeIdOf(this.#leader.leaderReplicaId),
      isConnected: (id: string) =>
        this.#heartbeat.nodes.some((node) => node.nodeId === id && node.isConnected),
    };
  }

  #members(): readonly Member[] {
    return this.#group?.members().members ?? [];
  }

  #removable(nodeId: string): Member {
    const members = this.#members();
    const member = members.find((one) => one.nodeId === nodeId);
    if (member === undefined) throw new MemberNotFoundError({ nodeId });
    if (members.length === 1) throw new LastMemberError({ nodeId });
    return member;
  }

  #isConnected({ replicaId }: Member): boolean {
    const { nodes, isCutOff, replicaId: own } = this.#heartbeat;
    const isIt = (node: LiveNode): boolean => node.replicaId === replicaId && node.isConnected;
    return replicaId === own || (!isCutOff && nodes.some(isIt));
  }

  #info(): ClusterInfo {
    const { clusterId, nodeId } = this.#options;
    if (this.#closing.signal.aborted) throw new RuntimeClosedError();
    const { leaderReplicaId, term } = this.#leader;
    const members = this.#members().map((member) => ({
      nodeId: member.nodeId,
      address: member.address,
      labels: [...(member.labels ?? [])],
      role: "voter" as const,
      isLeader: member.replicaId === leaderReplicaId,
      isConnected: this.#isConnected(member),
    }));
    const leaderNodeId = this.nodeIdOf(leaderReplicaId);
    const database = { isReachable: !this.#heartbeat.isCutOff };
    return { clusterId, nodeId, leaderNodeId, term, members, brokenLinks: [], database };
  }

  /** @throws {NoQuorumError} after the timeout. */
  async #until(isDone: () => boolean, timeoutMs: number): Promise<void> {
    const { scheduler, database } = this.#options;
    const deadline = scheduler.now() + timeoutMs;
    const abortSignal = this.#closing.signal;
    while (!isDone()) {
      if (abortSignal.aborted) throw this.#failure?.error ?? new RuntimeClosedError();
      if (scheduler.now() > deadline) {
        throw new NoQuorumError({ group: ONLY_GROUP, database: database.name });
      }
      await pause(scheduler, { pauseMs: CHECK_INTERVAL_MS, abortSignal });
    }
  }

  #listen(): Promise<void> {
    const { database, channel } = this.#options;
    return database.listen(channel, (payload) => {
      if (payload === "nodes") this.#heartbeat.wake();
      else if (payload === "log" && this.log.leaseTerm === 0) this.log.poll();
      else if (payload === `${this.#heartbeat.replicaId}`) this.#messages.poll();
    });
  }

  #pollWithoutNotifications(): void {
    const { scheduler, database } = this.#options;
    if (this.#closing.signal.aborted || this.#poll !== null || database.isListening) return;
    if (this.log.hasFollowers) this.#messages.poll();
    if (this.log.leaseTerm === 0) this.log.poll();
    const isActive = scheduler.now() - this.#messages.activeAt < ACTIVE_MS;
    const again = (): void => {
      this.#poll = null;
      this.#pollWithoutNotifications();
    };
    this.#poll = scheduler.setTimeout(again, isActive ? POLL_ACTIVE_MS : POLL_IDLE_MS);
  }

  /** Transfers leadership once for each fault, so that it does not circle if all nodes have one. */
  #machineChecked({ isDiskStalled, clockAheadMs }: MachineFigures): void {
    const wasFaulty = this.#isFaulty;
    this.#isFaulty = isDiskStalled || clockAheadMs > 0;
    if (wasFaulty || !this.#isFaulty || this.log.leaseTerm === 0 || !this.log.hasFollowers) return;
    this.admin.transfer().catch((err: unknown) => {
      this.#options.logger.warn({ err }, "failed to transfer leadership away from a faulty node");
    });
  }

  #beaten(): void {
    if (this.#closing.signal.aborted) return;
    const { nodes } = this.#heartbeat;
    const listening = nodes.filter(({ address }) => address !== "");
    this.#options.direct?.transport.setPeers(
      listening.map(({ nodeId, address }) => ({ nodeId, address })),
    );
    void this.#listen();
    this.#pollWithoutNotifications();
    // Notifications are lost while their connection is broken.
    if (nodes.length > 1) this.#messages.poll();
    this.#messages.nodesChanged();
    this.#trimming.check();
    this.#trimming.checkArchive();
    this.#membership.wake();
    this.#environmentCheck?.wake();
    this.#drain?.wake();
    this.#archiver?.wake();
  }

  /** On the leader, makes the members equal to the nodes, and gives up the steps of silent ones. */
  async #updateMembers(): Promise<void> {
    const group = this.#group;
    const { nodes, nodesTerm } = this.#heartbeat;
    // Rows that were read before this term may miss a node that the previous leader has added.
    if (group?.leads !== true || nodesTerm !== this.log.leaseTerm) return;
    const isIn = (all: readonly Member[], { replicaId }: Member): boolean =>
      all.some((one) => one.replicaId === replicaId);
    for (const member of this.#members()) {
      if (this.#isConnected(member)) continue;
      group.steps.nodeLost(member.replicaId);
      // Other silent nodes keep their rows for a while, but this one would hold up all work.
      if (member.commandLevel < previousLevel(COMMAND_LEVEL) && isIn(nodes, member))
        await this.#options.database.query(REMOVE, [member.replicaId]);
    }
    for (const { isConnected, ...node } of nodes) {
      if (!isConnected || isIn(this.#members(), node)) continue;
      await group.proposeMember({ type: "MemberJoin", ...node });
    }
    for (const { nodeId, replicaId } of this.#members().filter((one) => !isIn(nodes, one))) {
      await group.proposeMember({ type: "MemberLeave", nodeId, replicaId });
    }
  }

  /** Stops all work. Resolves when the statements in flight have ended. */
  async #stopJobs(): Promise<void> {
    this.closing();
    this.#closing.abort(new RuntimeClosedError());
    if (this.#poll !== null) this.#options.scheduler.clearTimeout(this.#poll);
    void this.#membership.stop();
    void this.#environmentCheck?.stop();
    void this.#drain?.stop();
    this.#archiver?.close();
    const jobs = [this.#heartbeat.stop(), this.#messages.close(), this.#trimming.stop()];
    await Promise.all([...jobs, this.log.close()]);
  }

  async #stop(): Promise<void> {
    const { scheduler, database, direct, logger } = this.#options;
    const stopped = this.#stopJobs();
    const timer = scheduler.setTimeout(() => database.close(), DEREGISTER_MS);
    await this.#heartbeat.stop();
    await this.#heartbeat.deregister(this.#successor).catch((error: unknown) => {
      logger.debug(
        { err: error },
        "failed to deregister; the lease and the node's row will expire",
      );
    });
    await this.#drain?.close();
    scheduler.clearTimeout(timer);
    database.close();
    await Promise.all([stopped, direct?.transport.close()]);
  }
}
