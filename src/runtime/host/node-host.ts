/**
 * NodeHost is a Raft host that runs in the thread that creates it: the storage, log host and
 * cluster component of one node.
 */

import type { HostAdmin } from "../../api/descriptions/cluster.ts";
import type { ClusterGroup } from "../../cluster/cluster-group.ts";
import type { ClusterNode, ClusterOptions } from "../../cluster/cluster-node.ts";
import type { CandidateSource } from "../../cluster/discovery/discoveries.ts";
import { FIRST_REPLICA_ID, formAlone, ONLY_GROUP } from "../../cluster/form.ts";
import type { RemoteSchemas } from "../../cluster/members/remote-definitions.ts";
import { aloneAdmin } from "../../cluster/members/standalone.ts";
import type { HostWatchOptions } from "../../cluster/watch/host-watch.ts";
import { MachineWatch } from "../../cluster/watch/machine-watch.ts";
import type { LeaderLink } from "../../engine/calls/base/leader-link.ts";
import type { StepLink } from "../../engine/leader/placement/step-link.ts";
import { RuntimeClosedError } from "../../errors/index.ts";
import { type CommandLevels, OWN_COMMAND_LEVELS } from "../../model/commands/command-levels.ts";
import { LABELS_MAX, type Members } from "../../model/commands/members.ts";
import type { ReplicatedLog } from "../../model/state/replicated-log.ts";
import type { HostFigures } from "../../replication/replica/host-figures.ts";
import { LogHost, type LogHostOptions } from "../../replication/replica/log-host.ts";
import {
  checkTiming,
  type Limits,
  type ReplicaLimits,
  type TimingOptions,
} from "../../replication/replica/options.ts";
import type { Replica } from "../../replication/replica/replica.ts";
import type { Keys } from "../../replication/storage/encryption/cipher.ts";
import type { KeyUsage } from "../../replication/storage/encryption/node-encryption.ts";
import type { GroupSnapshot } from "../../replication/storage/group/snapshot.ts";
import type { GroupStore } from "../../replication/storage/group/store.ts";
import { NodeStore } from "../../replication/storage/node-store.ts";
import type { StorageBackend } from "../../replication/storage/table/key-value-store.ts";
import type { Transport } from "../../replication/transport/base/transport.ts";
import type { Logger } from "../../util/base/logger.ts";
import type { Random } from "../../util/system/random.ts";
import type { Scheduler } from "../../util/system/scheduler.ts";
import type { HostDependencies, HostEncryption, LeaderNotice, RaftHost } from "./raft-host.ts";

export interface NodeHostOptions {
  /** The host takes ownership: it closes the backend when it ends or fails to open. */
  readonly backend: StorageBackend;
  readonly nodeId: string;
  /** Labels that this node shows as a member. @defaultValue none */
  readonly labels?: readonly string[] | undefined;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly timing?: TimingOptions | undefined;
  readonly limits?: ReplicaLimits | undefined;
  /**
   * Log entries retained before the saved state, for lagging followers.
   * @defaultValue that of the storage
   */
  readonly trailingEntries?: number | undefined;
  /** Maximum size of a journal file, in bytes. @defaultValue that of the storage */
  readonly journalFileBytes?: number | undefined;
  /**
   * True for a real directory, which an earlier release may have damaged (stored/torn-save.ts).
   * @defaultValue false
   */
  readonly mayBeTorn?: boolean | undefined;
  /** Keys for encryption at rest. @defaultValue none */
  readonly keys?: Keys | undefined;
  /** Called when the keys in use have changed. @defaultValue none */
  readonly onKeyUsage?: ((usage: KeyUsage) => void) | undefined;
  /** Transport and options of the cluster. @defaultValue none: the node is standalone */
  readonly cluster?:
    | {
        /** The class is passed in, so that a standalone node does not load it. */
        readonly ClusterNode: typeof ClusterNode;
        readonly transport: Transport;
        /** Returns the TLS certificates in use. @defaultValue none */
        readonly certificates?: (() => HostFigures["certificates"]) | undefined;
        readonly options: ClusterOptions;
        /** Discovered addresses, in addition to those in the options. @defaultValue none */
        readonly candidates?: CandidateSource | undefined;
      }
    | undefined;
  /** Command levels of another version, for upgrade tests. @defaultValue those of this version */
  readonly commandLevels?: CommandLevels | undefined;
  /** Aborts the wait for the cluster to bootstrap or to admit this node. */
  readonly abortSignal?: AbortSignal | undefined;
  /** Wraps the log that the workflows use, so that simulators can observe it. @defaultValue none */
  readonly tapLog?: ((replica: Replica) => ReplicatedLog) | undefined;
  /**
   * True if proposals arrive already batched, as they do from another thread. @defaultValue false
   */
  readonly isGathered?: boolean | undefined;
  /**
   * Measures how long this thread waits for a processor. @defaultValue it is assumed not to wait
   */
  readonly openRunQueue?: LogHostOptions["openRunQueue"];
  /** Called at each tick, and when the leader lease has changed. @defaultValue none */
  readonly onTime?: LogHostOptions["onTime"];
  /** Signs of life of the main thread. @defaultValue this host runs in the main thread */
  readonly mainThread?: Pick<HostWatchOptions, "unresponsiveForMs" | "timeoutMs"> | undefined;
}

/** The Raft host of one node. */
export class NodeHost implements RaftHost {
  readonly log: ReplicatedLog;
  /** This node's cluster component; null for a standalone node. */
  readonly cluster: ClusterNode | null;
  readonly admin: HostAdmin;
  readonly #nodeId: string;
  readonly #certificates: (() => HostFigures["certificates"]) | undefined;
  readonly #store: NodeStore;
  readonly #host: LogHost;
  readonly #machine: MachineWatch;
  readonly #logger: Logger;
  #group: ClusterGroup | null = null;
  #stopping: Promise<void> | null = null;

  private constructor(
    options: NodeHostOptions & HostDependencies,
    { store, cluster }: { readonly store: NodeStore; readonly cluster: ClusterNode | null },
  ) {
    this.#nodeId = options.nodeId;
    this.#certificates = options.cluster?.certificates;
    this.#store = store;
    this.cluster = cluster;
    this.#logger = options.logger;
    this.#host = new LogHost({
      ...options,
      store,
      group: ONLY_GROUP,
      send: cluster?.send,
      sendSnapshot: cluster?.sendSnapshot,
      referenceMs: cluster?.referenceMs,
    });
    const { replica } = this;
    this.#machine = new MachineWatch({
      ...options,
      diskStallMs: checkTiming(options.timing).diskStallMs,
      payloadBytesMax: this.limits.payloadBytesMax,
      writes: () => this.#host.writes,
      referenceMs: cluster?.referenceMs,
      machineTimeNow: () => replica.machineTimeNow(),
      onCheck: (figures) => cluster?.machineChecked(figures),
    });
    this.log = options.tapLog?.(replica) ?? replica;
    this.admin =
      cluster ?? aloneAdmin(store, () => this.#isLeader(), options.labels?.slice(0, LABELS_MAX));
  }

  /**
   * Opens the storage, then bootstraps an empty standalone node or connects to the cluster.
   * @throws {StorageCorruptedError} or {DataDirMismatchError} if the data cannot be used.
   */
  static async open(options: NodeHostOptions & HostDependencies): Promise<NodeHost> {
    const { backend, scheduler, nodeId, releasing } = options;
    let store: NodeStore | null = null;
    try {
      const { trailingEntries, journalFileBytes, keys, logger } = options;
      const encryption = keys && { keys, logger, onChanged: options.onKeyUsage };
      store = await NodeStore.open(backend, {
        scheduler,
        trailingEntries,
        journalFileBytes,
        encryption,
      });
      // The directory of another node is refused below, and must not be encrypted first.
      if (keys && store.identity?.nodeId === nodeId) await store.encryption?.setKeys(keys);
      if (store.identity === null) logger.info({ dataDir: backend.location }, "new data directory");
      if (options.cluster === undefined) await formAlone(store, nodeId);
      if (options.mayBeTorn && store.identity?.nodeId === nodeId)
        await repairTornSave(store, logger);
      const cluster = await joinCluster(options, store);
      return new NodeHost(options, { store, cluster });
    } catch (error) {
      await options.cluster?.transport.close();
      await releasing();
      await store?.close();
      throw error;
    }
  }

  get limits(): Limits {
    return this.#host.limits;
  }

  get isContended(): boolean {
    return this.#host.isContended;
  }

  get encryption(): HostEncryption | null {
    return this.#store.encryption;
  }

  get link(): LeaderLink | null {
    return this.cluster?.link ?? null;
  }

  get stepLink(): StepLink | null {
    return this.cluster?.stepLink ?? null;
  }

  get remoteDefinitions(): RemoteSchemas | null {
    return this.cluster?.remoteDefinitions ?? null;
  }

  /** The replica of the node's group. */
  get replica(): Replica {
    return this.#host.replica;
  }

  /** The durable storage of the node's group. */
  get groupStore(): GroupStore {
    return this.#store.group(ONLY_GROUP);
  }

  nodeIdOf(replicaId: number): string | null {
    if (this.cluster !== null) return this.cluster.nodeIdOf(replicaId);
    return replicaId === FIRST_REPLICA_ID ? this.#nodeId : null;
  }

  start(group: ClusterGroup): Promise<void> {
    this.#group = group;
    this.cluster?.start({ host: this.#host, group });
    this.#machine.checks.start();
    return Promise.resolve();
  }

  membersChanged(members: Members): void {
    this.cluster?.membersChanged(members);
  }

  leaderChanged(_told: LeaderNotice, deliver: () => void): void {
    // The cluster state is in this thread, so `admin.info()` is already current.
    deliver();
  }

  publish(): void {
    this.cluster?.publish();
  }

  closing(): void {
    this.cluster?.closing();
  }

  openSnapshot(): GroupSnapshot {
    return this.groupStore.openSnapshot({ chunkBytes: this.limits.snapshotChunkBytes });
  }

  figures(): Promise<HostFigures> {
    return Promise.resolve({
      ...this.#host.figures(),
      certificates: this.#certificates?.(),
      machine: this.#machine.figures,
    });
  }

  async transferToVoter(to?: string): Promise<void> {
    await this.cluster?.transferToVoter(to, true);
  }

  fail(error: unknown): void {
    this.#host.fail(error);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  end(): Promise<void> {
    return this.#store.close();
  }

  abandon(): void {
    this.#machine.checks.stop();
    this.cluster?.close().catch((error: unknown) => {
      this.#logger.debug({ err: error }, "an abandoned node did not stop cleanly");
    });
  }

  /** True from the election on, as the event `leaderChanged` says, not from the first commit. */
  #isLeader(): boolean {
    if (this.#group === null || this.#stopping !== null) throw new RuntimeClosedError();
    return this.#group.leaderReplicaId !== 0;
  }

  async #stop(): Promise<void> {
    this.#machine.checks.stop();
    await this.cluster?.close();
    await this.#host.close();
  }
}

async function joinCluster(
  options: NodeHostOptions & HostDependencies,
  store: NodeStore,
): Promise<ClusterNode | null> {
  const { cluster, timing, abortSignal, commandLevels = OWN_COMMAND_LEVELS } = options;
  if (cluster === undefined) return null;
  return cluster.ClusterNode.open(
    {
      ...options,
      store,
      tickMs: checkTiming(timing).tickMs,
      commandLevel: commandLevels.known,
      labels: options.labels?.slice(0, LABELS_MAX),
      transport: cluster.transport,
      cluster: cluster.options,
      candidates: cluster.candidates,
    },
    abortSignal ?? new AbortController().signal,
  );
}

async function repairTornSave(store: NodeStore, logger: Logger): Promise<void> {
  if (!store.groups.includes(ONLY_GROUP)) return;
  const group = store.group(ONLY_GROUP);
  if (group.appliedIndex === group.lastIndex()) return;
  const { repairOfTornSave } = await import("../../stored/torn-save.ts");
  const changes = repairOfTornSave(group, logger);
  if (changes === null) return;
  const { appliedIndex, generation, confState } = group;
  await store.save([
    { group: ONLY_GROUP, state: { appliedIndex, generation, confState, changes } },
  ]);
}
