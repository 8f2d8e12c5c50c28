/** Cluster status as seen by one node, and the calls that change membership and leadership. */
import type { Duration } from "../../util/text/duration.ts";
import type { CallOptions } from "../clients/run.ts";

/**
 * Role of a member. A voter counts towards the quorum; a learner does not, but takes calls and runs
 * steps like a voter. A member is a learner while it catches up, or because of `cluster.votersMax`.
 * `joining`: registered, but not yet in the Raft configuration.
 */
export type MemberRole = "voter" | "learner" | "joining";

/** One member of the cluster. */
export interface ClusterMember {
  readonly nodeId: string;
  /** Address at which others reach it, as far as this node knows. */
  readonly address: string;
  /** Its option `labels`, up to the first 64. */
  readonly labels: readonly string[];
  readonly role: MemberRole;
  readonly isLeader: boolean;
  /** True if this node receives messages from the member. Always true for this node itself. */
  readonly isConnected: boolean;
}

/**
 * Two running nodes of which one cannot connect to the other. `from` receives no messages from
 * `to`. A link that is broken in both directions is listed twice.
 */
export interface BrokenLink {
  /** Id of the node that cannot connect. */
  readonly from: string;
  /** Id of the node whose address it cannot reach. */
  readonly to: string;
}

/** This node's current view of the cluster. */
export interface ClusterInfo {
  readonly clusterId: string;
  readonly nodeId: string;
  /** Node id of the leader; null when this node knows of none. */
  readonly leaderNodeId: string | null;
  readonly term: number;
  readonly members: readonly ClusterMember[];
  /**
   * Links that have been down for some seconds, including those between other nodes. A node that is
   * down has none.
   */
  readonly brokenLinks: readonly BrokenLink[];
  /** The `cluster.votersMax` that is in force; absent while all members are to vote. */
  readonly votersMax?: number;
  /** Encryption of this node's data directory; absent if it is not encrypted. */
  readonly encryption?: EncryptionInfo;
  /** Present while a restored or copied cluster is held: nothing runs until `release()`. */
  readonly held?: HoldInfo;
  /**
   * Present if the log is in a database. Then no majority is needed, and each member that reaches
   * the database can lead.
   */
  readonly database?: { readonly isReachable: boolean };
}

/** The hold of a restored cluster. */
export interface HoldInfo {
  /** Time of the last change that the backup or the copy contains, in ms since 1970. */
  readonly backupTime: number;
}

/** An ended run whose `onFailure` workflow starts when the hold ends. */
export interface DueHandler {
  readonly workflowId: string;
  readonly runNumber: number;
  /** Name of the workflow that will start. */
  readonly onFailure: string;
}

/** The encryption keys of one node, by name. */
export interface EncryptionInfo {
  /** The key that encrypts new data. */
  readonly currentKey: string;
  /**
   * The keys without which the node cannot open its directory. A rotation is complete when only the
   * current key is left.
   */
  readonly keysInUse: readonly string[];
  /**
   * True until all data from before the encryption has been rewritten and removed from the files.
   */
  readonly hasPlaintext: boolean;
}

/**
 * A member and the statistics that it reports. They are null if it did not respond within a second.
 */
export interface MemberStats extends ClusterMember {
  /** Version of the Raftwork package. */
  readonly version: string | null;
  /** Index of the last log entry that it has applied. */
  readonly appliedIndex: number | null;
  /** Index of the last log entry that it knows to be committed. */
  readonly commitIndex: number | null;
  /** Lag: the number of log entries that another member has applied and this one has not. */
  readonly behind: number | null;
  /** Size of its data directory. */
  readonly diskBytes: number | null;
  /** Memory of its process (resident set size). */
  readonly memoryBytes: number | null;
  /** When it was opened, in ms since 1970 by its own clock. */
  readonly openedAt: number | null;
}

/** The cluster with the statistics of each member. */
export interface ClusterStats extends ClusterInfo {
  readonly members: readonly MemberStats[];
  /** Present while the leader has work that is due and has not moved for `stallTimeout`. */
  readonly stalled?: Stall;
  /**
   * Present while `retention.runs` deletes runs before their time: the age of the last such run, in
   * ms.
   */
  readonly deletedAfterMs?: number;
}

/** Work that is due and does not move. */
export interface Stall {
  readonly reason:
    | "commit"
    | "lease"
    | "draining"
    | "delivery"
    | "replay"
    | "dispatch"
    | "timer"
    | "label"
    | "upgrade"
    | "deadlock"
    | "hung";
  /** The reason as a sentence. */
  readonly description: string;
  /** How long the leader has seen it, in ms. */
  readonly forMs: number;
  /** One of the runs that wait, or that hold a slot of the queue. Absent for `commit`. */
  readonly workflowId?: string | undefined;
  /** The label that no node has, for the reason `label`. */
  readonly label?: string | undefined;
}

/** Options for leaving the cluster. */
export interface LeaveOptions extends Pick<CallOptions, "callTimeout"> {
  /** Time that this node's running steps get to finish before it leaves. @defaultValue 10 s */
  drain?: Duration | undefined;
}

/** Options for transferring leadership. */
export interface TransferOptions extends Pick<CallOptions, "callTimeout"> {
  /**
   * Id of the new leader. Under `cluster.votersMax` it may be a learner, which takes the place of a
   * voter.
   * @defaultValue the most up-to-date voter
   */
  to?: string | undefined;
  /** Time that the leader's running steps get to finish before the transfer. @defaultValue 10 s */
  drain?: Duration | undefined;
}

/** The members of the cluster, and the calls that change them. */
export interface ClusterAdmin {
  /**
   * Returns this node's view of the cluster without contacting other nodes. A node without `listen`
   * reports only itself. A new cluster has no members until its first leader has registered them,
   * shortly after `open`; the event `nodeJoined` is emitted for each.
   *
   * @example
   * ```ts
   * console.table(runtime.cluster.info().members);
   * ```
   */
  info(): ClusterInfo;
  /**
   * Fetches the statistics of each member: lag, version, disk and memory. Waits at most a second
   * for members that do not respond.
   *
   * @example
   * ```ts
   * const { members } = await runtime.cluster.stats();
   * console.table(members.map(({ nodeId, behind, version }) => ({ nodeId, behind, version })));
   * ```
   */
  stats(): Promise<ClusterStats>;
  /**
   * Transfers leadership to another node, for example before maintenance on the leader's machine.
   * Steps running on the leader get `drain` to finish. Returns the id of the new leader.
   * @throws {MemberNotFoundError} if `to` is not a member.
   * @throws {TransferRefusedError} if that node cannot lead now, or no other node can.
   * @throws {NoQuorumError} if no leader completed the transfer within `callTimeout` (10 s) after
   * the drain.
   *
   * @example
   * ```ts
   * const leader = await runtime.cluster.transfer({ to: "node-2" });
   * ```
   */
  transfer(options?: TransferOptions): Promise<string>;
  /**
   * Removes a node, whether it is running or not. Its data directory can never be used again.
   * Resolves when the removal is committed. A running node keeps its vote until the other
   * responsive nodes form a majority without it.
   * @throws {MemberNotFoundError} if the cluster has no such member.
   * @throws {LastMemberError} if it is the only member.
   * @throws {NoQuorumError} if no leader completed the removal within `callTimeout` (10 s).
   *
   * @example
   * ```ts
   * await runtime.cluster.remove("node-3");
   * ```
   */
  remove(nodeId: string, options?: Pick<CallOptions, "callTimeout">): Promise<void>;
  /**
   * Removes this node from its cluster gracefully. Its running steps get `drain` to finish, and if
   * it is the leader, another node takes over. The runtime then closes, and its data directory can
   * never be used again. If the call rejects, the node stays a member.
   * @throws {LastMemberError} if it is the only member.
   * @throws {NoQuorumError} if the node could not leave within `callTimeout` (10 s) after the
   * drain, or if so many others are down that they would have no majority without it. If the
   * request still takes effect later, the node stops as it does after `remove`.
   *
   * @example
   * ```ts
   * await runtime.cluster.leave({ drain: "30s" });
   * ```
   */
  leave(options?: LeaveOptions): Promise<void>;
  /**
   * Ends the hold of a cluster that was restored from a backup, or copied from another environment:
   * steps start and timers fire. Stop the old cluster first. Steps that it ran after the backup run
   * again, even those with `atMostOnce`. Has no effect on a cluster that is not held. Logs the
   * number of {@link dueHandlers}, which start now, and of the rows that wait in the inbox.
   * @throws {NoQuorumError} if no leader is known within `callTimeout` (10 s).
   * @throws {OutcomeUnknownError} if the release was not confirmed in that time. It is safe to
   * repeat.
   *
   * @example
   * ```ts
   * await runtime.cluster.release();
   * ```
   */
  release(options?: Pick<CallOptions, "callTimeout">): Promise<void>;
  /**
   * Lists the runs whose `onFailure` workflow starts when the hold ends, such as those that were
   * terminated in it. Empty unless the cluster is held.
   * @throws {NoQuorumError} if no leader is known within `callTimeout` (10 s).
   *
   * @example
   * ```ts
   * console.table(await runtime.cluster.dueHandlers());
   * ```
   */
  dueHandlers(options?: Pick<CallOptions, "callTimeout">): Promise<DueHandler[]>;
  /**
   * Drops the {@link dueHandlers} of one workflow id, or all, so that they never start. Resolves
   * with their number. It is safe to repeat.
   * @throws {InvalidArgumentError} unless exactly one of `workflowId` and `all: true` is given.
   * @throws {NoQuorumError} if no leader is known within `callTimeout` (10 s).
   *
   * @example
   * ```ts
   * await runtime.cluster.dropHandlers({ all: true });
   * ```
   */
  dropHandlers(
    options: { workflowId?: string | undefined; all?: boolean | undefined } & Pick<
      CallOptions,
      "callTimeout"
    >,
  ): Promise<number>;
}

/** The part of ClusterAdmin that a node's Raft host implements. */
export type HostAdmin = Omit<ClusterAdmin, "stats" | "release" | "dueHandlers" | "dropHandlers">;
