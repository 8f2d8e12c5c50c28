/** The cluster as one of its nodes sees it, and the calls that change its members. */
import type { Duration } from "../util/duration.ts";
import type { CallOptions } from "./run.ts";

/**
 * Part of a member in the cluster. A voter decides with the others, a learner only copies.
 * `joining`: it is named, but not part of the configuration yet.
 */
export type MemberRole = "voter" | "learner" | "joining";

/** One member of the cluster. */
export interface ClusterMember {
  readonly nodeId: string;
  /** Address at which others reach it, as far as this node knows. */
  readonly address: string;
  readonly role: MemberRole;
  readonly isLeader: boolean;
  /** True when this node gets messages from it. Always true for this node itself. */
  readonly isConnected: boolean;
}

/**
 * Two running nodes of which one cannot connect to the other. `from` gets no messages from `to`. A
 * link that is broken in both directions is listed twice.
 */
export interface BrokenLink {
  /** Id of the node that cannot connect. */
  readonly from: string;
  /** Id of the node whose address it cannot reach. */
  readonly to: string;
}

/** The cluster as this node knows it now. */
export interface ClusterInfo {
  readonly clusterId: string;
  readonly nodeId: string;
  /** Node id of the leader; null when this node knows of none. */
  readonly leaderNodeId: string | null;
  readonly term: number;
  readonly members: readonly ClusterMember[];
  /** Links that have been down for some seconds, including those between other nodes. A node that is down has none. */
  readonly brokenLinks: readonly BrokenLink[];
}

/** A member with what it says of itself; null for what it has not said within a second. */
export interface MemberStats extends ClusterMember {
  /** Version of the package. */
  readonly version: string | null;
  /** The last log entry that it has applied. */
  readonly appliedIndex: number | null;
  /** The last log entry that it knows to be committed. */
  readonly commitIndex: number | null;
  /** Log entries that another member has applied and it has not. */
  readonly behind: number | null;
  /** Size of its data directory. */
  readonly diskBytes: number | null;
  /** Memory of its process (resident set size). */
  readonly memoryBytes: number | null;
  /** When it was opened, in ms since 1970 by its own clock. */
  readonly openedAt: number | null;
}

/** The cluster with what each member says of itself. */
export interface ClusterStats extends ClusterInfo {
  readonly members: readonly MemberStats[];
}

/** Options for leaving the cluster. */
export interface LeaveOptions extends Pick<CallOptions, "callTimeout"> {
  /** Time that running steps of this node get to end, before anything else. @defaultValue 10 s */
  drain?: Duration | undefined;
}

/** Options for moving leadership. */
export interface TransferOptions extends Pick<CallOptions, "callTimeout"> {
  /** The node that is to lead. @defaultValue the voter that is furthest */
  to?: string | undefined;
  /** Time that running steps of the leader get to end, before anything else. @defaultValue 10 s */
  drain?: Duration | undefined;
}

/** The members of the cluster, and the calls that change them. */
export interface ClusterAdmin {
  /**
   * Returns what this node knows of the cluster, without asking others. A node without `listen`
   * knows itself. A new cluster has no members until its first leader has named them, shortly after
   * `open`; the event `nodeJoined` tells of each.
   *
   * @example
   * ```ts
   * console.table(runtime.cluster.info().members);
   * ```
   */
  info(): ClusterInfo;
  /**
   * Asks each member how it stands: lag, versions, disk, memory. Takes a second at most, for members
   * that do not answer.
   *
   * @example
   * ```ts
   * const { members } = await runtime.cluster.stats();
   * console.table(members.map(({ nodeId, behind, version }) => ({ nodeId, behind, version })));
   * ```
   */
  stats(): Promise<ClusterStats>;
  /**
   * Moves leadership to another node: before work on the machine of the leader, for instance. Steps
   * that run on the leader get `drain` to end. Returns the id of the node that leads then.
   *
   * @throws {MemberNotFoundError} when the cluster has no member `to`.
   * @throws {TransferRefusedError} when it cannot lead now, or no other node can.
   * @throws {NoQuorumError} when no leader could do it within `callTimeout` (10 s) after the drain.
   * @example
   * ```ts
   * const leader = await runtime.cluster.transfer({ to: "node-2" });
   * ```
   */
  transfer(options?: TransferOptions): Promise<string>;
  /**
   * Removes a node, dead or alive. From then on it is no member, and its directory is never used
   * again. Resolves when that is committed. A living node keeps its vote until the other nodes that
   * answer are a majority without it.
   *
   * @throws {MemberNotFoundError} when the cluster has no such member.
   * @throws {LastMemberError} when it is the only member.
   * @throws {NoQuorumError} when no leader could do it within `callTimeout` (10 s).
   * @example
   * ```ts
   * await runtime.cluster.remove("node-3");
   * ```
   */
  remove(nodeId: string, options?: Pick<CallOptions, "callTimeout">): Promise<void>;
  /**
   * Takes this node out of its cluster, in good order. Its running steps get `drain` to end,
   * another node takes over if this one leads, and the others go on without it. Then the runtime is
   * closed, and its directory is never used again. When the call rejects, the node stays a member.
   *
   * @throws {LastMemberError} when it is the only member.
   * @throws {NoQuorumError} when that was not possible within `callTimeout` (10 s) after the drain,
   * or when so many others are down that they would be no majority without this node. If its
   * request is carried out later all the same, the node stops as after `remove`.
   * @example
   * ```ts
   * await runtime.cluster.leave({ drain: "30s" });
   * ```
   */
  leave(options?: LeaveOptions): Promise<void>;
}

/** What the Raft host of a node does of that; it does not ask others how they stand. */
export type HostAdmin = Omit<ClusterAdmin, "stats">;
