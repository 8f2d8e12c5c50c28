/**
 * Applies membership commands: which nodes are in the group and which workflows they can run. Raft
 * owns the set of voters; the leader moves its configuration towards the members stored here.
 *
 * Invariants: a replica id is assigned once. A node id has one replica at a time, that of its
 * highest incarnation. The last member cannot leave. The lowest command level of the members never
 * decreases, so all members support whatever a leader may propose.
 *
 * An *incarnation* identifies a node's data directory: a node that returns with an empty directory
 * has a higher one, and is a new replica.
 */
import type { MemberJoin, MemberLeave, MemberPublish } from "../model/commands/command.ts";
import {
  haveSameOptions,
  levelOfAll,
  MEMBERS_CODEC,
  type Member,
  type Members,
  NO_MEMBERS,
  REMOVED_MAX,
} from "../model/commands/members.ts";
import { PUBLISHED_CODEC, type Published } from "../model/commands/published.ts";
import { MACHINE_KEY, MEMBERS_KEY, publishedKey } from "../model/state/state-keys.ts";
import { type RowSource, readValue } from "../model/state/state-rows.ts";
import type { BatchChanges } from "./base/batch-changes.ts";
import type { MemberResult } from "./base/effects.ts";

/** Replica id of the node that bootstrapped the group. */
const FOUNDER_REPLICA_ID = 1;

/** Reads the members from the state. */
export function readMembers(source: RowSource): Members {
  return readValue(source, MEMBERS_KEY, MEMBERS_CODEC.decode) ?? NO_MEMBERS;
}

/** Reads the definitions that a member has published; undefined if it has not. */
export function readPublished(nodeId: string, source: RowSource): Published | undefined {
  return readValue(source, publishedKey(nodeId), PUBLISHED_CODEC.decode);
}

/** A node joins, changes its address, version or options, or returns with an empty directory. */
export function applyJoin(command: MemberJoin, changes: BatchChanges): MemberResult {
  const { nodeId, incarnation, address, commandLevel, labels, votersMax } = command;
  const options = { ...(labels && { labels }), ...(votersMax && { votersMax }) };
  const fields = { nodeId, incarnation, address, commandLevel, ...options };
  const { founders } = command;
  // `awaited` lists the founding nodes that do not vote yet, and no call is proposed until it is
  // empty. Only the first batch of the log can fill it. Later joins only shorten it, so a cluster
  // that is in use never waits again.
  if (founders !== undefined) {
    const isFirstBatch = changes.get(MACHINE_KEY) === undefined;
    const awaited = isFirstBatch ? founders : readMembers(changes).awaited;
    putAwaited(
      awaited?.filter((id) => id !== nodeId && founders.includes(id)),
      changes,
    );
  }
  const known = readMembers(changes);
  const before = known.members.find((member) => member.nodeId === nodeId);
  if (before !== undefined && incarnation < before.incarnation) {
    return result("stale", before.replicaId);
  }
  const isSameIncarnation = before?.incarnation === incarnation;
  if (!isSameIncarnation && wasRemoved(command, known)) return result("removed", 0);
  if (known.members.length > 0 && commandLevel < levelOfAll(known.members)) {
    return result("tooOld", before?.replicaId ?? 0);
  }
  if (isSameIncarnation) {
    const isSame = address === before.address && commandLevel === before.commandLevel;
    if (!isSame || !haveSameOptions(command, before)) {
      const changed = known.members.map((member) =>
        member === before ? { ...fields, replicaId: member.replicaId } : member,
      );
      put({ ...known, members: changed }, changes);
    }
    return result("known", before.replicaId);
  }
  const replicaId = replicaIdFor(command, known);
  const others = known.members.filter((member) => member !== before);
  if (before !== undefined) changes.removeReadable(publishedKey(nodeId));
  put(
    {
      ...known,
      members: [...others, { ...fields, replicaId }],
      lastReplicaId: Math.max(known.lastReplicaId, replicaId),
      removed: before === undefined ? known.removed : remembered(known.removed, before),
    },
    changes,
  );
  return result("joined", replicaId);
}

/** Removes a member, unless it is the last. */
export function applyLeave(command: MemberLeave, changes: BatchChanges): MemberResult {
  const { nodeId, replicaId } = command;
  const { awaited } = readMembers(changes);
  const isAwaited = awaited?.includes(nodeId) === true;
  if (isAwaited)
    putAwaited(
      awaited.filter((id) => id !== nodeId),
      changes,
    );
  const known = readMembers(changes);
  const left = known.members.find(
    (member) => member.nodeId === nodeId && member.replicaId === replicaId,
  );
  if (left === undefined) return result(isAwaited ? "left" : "unknown", replicaId);
  if (known.members.length === 1) return result("last", replicaId);
  const members = known.members.filter((member) => member !== left);
  changes.removeReadable(publishedKey(nodeId));
  put({ ...known, members, removed: remembered(known.removed, left) }, changes);
  return result("left", replicaId);
}

/** Stores the definitions that a member can run. */
export function applyPublish(command: MemberPublish, changes: BatchChanges): MemberResult {
  const { nodeId, incarnation, workflows, handsOver = false } = command;
  const member = readMembers(changes).members.find((one) => one.nodeId === nodeId);
  if (member === undefined) return result("unknown", 0);
  const { replicaId } = member;
  if (incarnation !== member.incarnation) return result("stale", replicaId);
  const before = readPublished(nodeId, changes);
  const handedOverAt = handsOver ? changes.machineTime : (before?.handedOverAt ?? 0);
  const retention = command.retention ?? before?.retention;
  const encoded = PUBLISHED_CODEC.encode({ incarnation, workflows, handedOverAt, retention });
  changes.putReadable(publishedKey(nodeId), encoded);
  return result("published", replicaId);
}

/** True if the node's data directory was removed or replaced. */
function wasRemoved({ nodeId, incarnation }: MemberJoin, { removed }: Members): boolean {
  return removed.some((member) => member.nodeId === nodeId && member.incarnation >= incarnation);
}

/**
 * Chooses the replica id of a new member. The node that bootstrapped the group already has one in
 * Raft, and supplies it. Other nodes get the next free id, but never `FOUNDER_REPLICA_ID`, because
 * their join may be applied before the founder's.
 */
function replicaIdFor({ replicaId }: MemberJoin, known: Members): number {
  const isUsed = [...known.members, ...known.removed].some((one) => one.replicaId === replicaId);
  if (replicaId !== 0 && !isUsed) return replicaId;
  return Math.max(known.lastReplicaId, FOUNDER_REPLICA_ID) + 1;
}

/**
 * Adds a member to the bounded list that keeps removed data directories from joining again. Its
 * labels are dropped, as nothing reads them.
 */
function remembered(removed: readonly Member[], member: Member): readonly Member[] {
  const { labels: _labels, ...rest } = member;
  return [...removed, rest].slice(-REMOVED_MAX);
}

function putAwaited(awaited: readonly string[] | undefined, changes: BatchChanges): void {
  const { awaited: before, ...known } = readMembers(changes);
  if (awaited !== undefined && awaited.length > 0) put({ ...known, awaited }, changes);
  else if (before !== undefined) put(known, changes);
}

function put(members: Members, changes: BatchChanges): void {
  changes.putReadable(MEMBERS_KEY, MEMBERS_CODEC.encode(members));
  changes.effects.push({ type: "membersChanged", members });
}

function result(outcome: MemberResult["outcome"], replicaId: number): MemberResult {
  return { type: "member", outcome, replicaId };
}
