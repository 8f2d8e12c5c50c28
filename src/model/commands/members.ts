/** The stored members of a group: its nodes and their replica ids. */

import { raftwork } from "../../gen/raftwork.js";
import {
  type Conversion,
  list,
  type MessageCodec,
  messageCodec,
  optional,
} from "../wire/message-codec.ts";
import { name, text, uint32, uint64 } from "../wire/wire.ts";
import { commandLevelFromWire, versionOf } from "./command-levels.ts";

/** One node of a group. */
export interface Member {
  readonly nodeId: string;
  /** Its peer id in the group's configuration; never used twice. */
  readonly replicaId: number;
  /**
   * Incarnation of its data directory. A wiped node returns with a higher one and gets a new
   * replica id.
   */
  readonly incarnation: number;
  /** `host:port`, a hint. */
  readonly address: string;
  /** Highest command level that it supports, from 1. */
  readonly commandLevel: number;
  /** Its option `labels`; missing if it has none. */
  readonly labels?: readonly string[] | undefined;
  /** Its option `cluster.votersMax`; missing if it has none. */
  readonly votersMax?: number | undefined;
}

/** Maximum number of labels that are stored for a member. */
export const LABELS_MAX = 64;

/** All nodes of a group. */
export interface Members {
  /** In order of replica ids. */
  readonly members: readonly Member[];
  readonly lastReplicaId: number;
  /** The newest of those that left or were replaced, at most {@link REMOVED_MAX}. */
  readonly removed: readonly Member[];
  /**
   * Ids of the founding nodes that do not vote yet; missing if there are none. The first batch
   * lists them, and the leader takes them off as they become voters. No call is proposed until
   * then, because an acknowledged write could be lost with a single node.
   */
  readonly awaited?: readonly string[] | undefined;
}

/** Number of removed members that are remembered, so that they can be notified of their removal. */
export const REMOVED_MAX = 64;

/** No node yet. */
export const NO_MEMBERS: Members = Object.freeze({
  members: Object.freeze([]),
  lastReplicaId: 0,
  removed: Object.freeze([]),
});

/** Encoding of a member's labels. */
export const LABELS: Conversion<readonly string[] | undefined> = optional(list(name, LABELS_MAX));

const MEMBER: MessageCodec<Member> = messageCodec("MemberRecord", raftwork.MemberRecord, {
  nodeId: name,
  replicaId: uint64,
  incarnation: uint64,
  address: text,
  commandLevel: commandLevelFromWire,
  labels: LABELS,
  votersMax: optional(uint32),
});

/** Encoding of the members. */
export const MEMBERS_CODEC: MessageCodec<Members> = messageCodec(
  "MembersRecord",
  raftwork.MembersRecord,
  {
    members: list(MEMBER),
    lastReplicaId: uint64,
    removed: list(MEMBER),
    awaited: optional(list(name)),
  },
);

/** Returns the highest command level that all these members support. */
export function levelOfAll(members: readonly Pick<Member, "commandLevel">[]): number {
  return Math.min(...members.map(({ commandLevel }) => commandLevel));
}

/**
 * Returns the members below a command level, each with the version that it last ran. The asking
 * node is left out, because its row shows an earlier version until it has published its own.
 */
export function membersBelow(
  level: number,
  { members }: Members,
  ownNodeId: string,
): { nodeId: string; version: string }[] {
  return members
    .filter(({ nodeId, commandLevel }) => commandLevel < level && nodeId !== ownNodeId)
    .map(({ nodeId, commandLevel }) => ({ nodeId, version: versionOf(commandLevel) }));
}

/**
 * Returns the limit on voters that is in force: the highest that a member has set, or Infinity if
 * none has.
 */
export function votersMaxOf({ members }: Members): number {
  return Math.max(0, ...members.map(({ votersMax = 0 }) => votersMax)) || Infinity;
}

/** Whether both have the same `votersMax`, and the same labels in the same order. */
export function haveSameOptions(
  one: Pick<Member, "labels" | "votersMax">,
  other: Pick<Member, "labels" | "votersMax">,
): boolean {
  if (one.votersMax !== other.votersMax) return false;
  return JSON.stringify(one.labels ?? []) === JSON.stringify(other.labels ?? []);
}
