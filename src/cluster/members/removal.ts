/**
 * Removal of members. Any node accepts the request and forwards it to the leader, retrying until
 * the call's deadline. A removed node learns of its removal from the answers to its hellos.
 */
import {
  JoinRefusedError,
  LastMemberError,
  MemberNotFoundError,
  NoQuorumError,
  RuntimeClosedError,
} from "../../errors/index.ts";
import type { Members } from "../../model/commands/members.ts";
import type { ConfState } from "../../replication/raft/log/types.ts";
import type { Replica } from "../../replication/replica/replica.ts";
import type { Transport } from "../../replication/transport/base/transport.ts";
import type { Scheduler } from "../../util/system/scheduler.ts";
import { ONLY_GROUP } from "../form.ts";
import { isUndelivered } from "../links/leader-calls.ts";
import {
  callHello,
  decodeLeaveAnswer,
  encodeLeave,
  HELLO_CODEC,
  type Hello,
  type KnownNode,
  type LeaveAnswer,
  METHODS,
} from "../links/messages.ts";
import type { PeerReports } from "../links/peer-reports.ts";
import { isConfigured } from "../links/peers.ts";
import type { MemberGroup } from "./membership.ts";

export interface RemovalDependencies {
  readonly group: MemberGroup;
  readonly replica: Pick<Replica, "readIndex">;
  readonly transport: Transport;
  readonly scheduler: Scheduler;
  /** Returns the leader's node id, if it is known and remote. */
  readonly leaderNodeId: () => string | null;
  /** Aborted when the node closes, which ends the retries. */
  readonly abortSignal: AbortSignal;
}

/** Delay before a retry, in ms. */
const RETRY_DELAY_MS = 50;

/**
 * Handles a removal if this node leads and a majority confirms that. Without the confirmation, the
 * entry could commit when the others return, long after the caller saw the removal fail.
 */
export async function handleLeave(
  nodeId: string,
  { group, hasQuorum }: { readonly group: MemberGroup; readonly hasQuorum: () => Promise<boolean> },
): Promise<LeaveAnswer> {
  if (!group.leads || !(await hasQuorum()) || !group.leads) return "again";
  const { members, awaited = [] } = group.members();
  const { replicaId = 0 } = members.find((one) => one.nodeId === nodeId) ?? {};
  if (replicaId === 0 && !awaited.includes(nodeId)) return "notFound";
  const result = await group.proposeMember({ type: "MemberLeave", nodeId, replicaId });
  // The term may have ended meanwhile, and the next leader may still commit the entry.
  if (result === null) return "unknown";
  if (result.outcome === "last") return "last";
  return result.outcome === "left" ? "left" : "notFound";
}

/**
 * Removes a member through the current leader.
 * @throws {MemberNotFoundError} when there is no such member.
 * @throws {LastMemberError} when it is the only one.
 * @throws {NoQuorumError} when no leader completed the removal in time.
 * @throws {RuntimeClosedError} when this node closes meanwhile.
 */
export async function removeMember(
  nodeId: string,
  timeoutMs: number,
  dependencies: RemovalDependencies,
): Promise<void> {
  const { scheduler, abortSignal } = dependencies;
  const deadline = scheduler.now() + timeoutMs;
  let mayHaveLeft = false;
  for (;;) {
    const left = deadline - scheduler.now();
    if (left <= 0) {
      const found = `did not confirm in time that node ${JSON.stringify(nodeId)} was removed; it may have been, so retry the call`;
      if (mayHaveLeft) throw new NoQuorumError({ group: ONLY_GROUP, found });
      const { members, awaited } = dependencies.group.members();
      const isFormed = members.length > 0 && awaited === undefined;
      const unformed = "has not formed yet, and has no leader that this node can reach";
      throw new NoQuorumError({ group: ONLY_GROUP, found: isFormed ? undefined : unformed });
    }
    const answer = await requestRemoval(nodeId, left, dependencies);
    if (answer === "left") return;
    if (abortSignal.aborted) throw new RuntimeClosedError();
    if (answer === "last") throw new LastMemberError({ nodeId });
    if (answer === "notFound") {
      if (mayHaveLeft) return;
      throw new MemberNotFoundError({ nodeId });
    }
    mayHaveLeft ||= answer === "unknown";
    await pause(scheduler, { pauseMs: RETRY_DELAY_MS, abortSignal });
  }
}

/** Returns whether a majority confirms this replica's read index request. */
export function reachesQuorum(replica: Pick<Replica, "readIndex">): Promise<boolean> {
  return replica.readIndex().then(
    () => true,
    () => false,
  );
}

/** Resolves after `pauseMs`, or when the signal aborts. */
export function pause(
  scheduler: Scheduler,
  { pauseMs, abortSignal }: { readonly pauseMs: number; readonly abortSignal: AbortSignal },
): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      scheduler.clearTimeout(timer);
      abortSignal.removeEventListener("abort", done);
      resolve();
    };
    const timer = scheduler.setTimeout(done, pauseMs);
    abortSignal.addEventListener("abort", done, { once: true });
  });
}

/** Returns the result of `work`, or false after the timeout. */
export async function withTimeout<T>(
  scheduler: Scheduler,
  timeoutMs: number,
  work: Promise<T>,
): Promise<T | false> {
  const waiting = new AbortController();
  const isOver = pause(scheduler, { pauseMs: timeoutMs, abortSignal: waiting.signal });
  try {
    return await Promise.race([work, isOver.then(() => false as const)]);
  } finally {
    waiting.abort();
  }
}

async function requestRemoval(
  nodeId: string,
  timeoutMs: number,
  { group, replica, scheduler, transport, leaderNodeId, abortSignal }: RemovalDependencies,
): Promise<LeaveAnswer> {
  if (group.leads) {
    const hasQuorum = () => withTimeout(scheduler, timeoutMs, reachesQuorum(replica));
    return handleLeave(nodeId, { group, hasQuorum });
  }
  const leader = leaderNodeId();
  if (leader === null) return "again";
  try {
    const payload = encodeLeave(nodeId);
    const call = { payload, timeoutMs: Math.ceil(timeoutMs), abortSignal };
    return decodeLeaveAnswer(await transport.call(leader, METHODS.leave, call));
  } catch (error) {
    // The leader may have removed the member before the connection broke.
    return isUndelivered(error) ? "again" : "unknown";
  }
}

// Removed nodes: the answer to a hello reports the removal, and the directory is refused from then
// on. A node keeps running until it is out of the configuration, because its vote may be needed
// until then.

/** Timeout of the hellos with which a starting node checks whether it was removed, in ms. */
const HELLO_TIMEOUT_MS = 300;

/** Returns the error with which a removed node fails. */
export function removedError(nodeId: string): JoinRefusedError {
  const reason = "the node was removed; its directory must be emptied";
  return new JoinRefusedError({ nodeId, reason });
}

/**
 * Whether the caller's directory was a member and is now out of both the members and the
 * configuration.
 */
export function hasLeft(
  { self, incarnation }: Hello,
  members: Members | null,
  conf: ConfState | null,
): boolean {
  if (members === null || conf === null) return false;
  const { nodeId } = self;
  const isCaller = (one: { nodeId: string; incarnation: number }): boolean =>
    one.nodeId === nodeId && one.incarnation === incarnation;
  const left = members.members.some(isCaller) ? undefined : members.removed.find(isCaller);
  return left !== undefined && !isConfigured(left.replicaId, conf);
}

/** Inputs of the removal check at startup. */
interface StartingNode {
  readonly transport: Transport;
  readonly self: KnownNode;
  readonly incarnation: number;
  readonly clusterId: string;
  /** Addresses at which other nodes may be. */
  readonly addresses: readonly string[];
  /** Gets the answers, so that the clocks are compared before the first election. */
  readonly reports: PeerReports;
  readonly abortSignal: AbortSignal;
}

/**
 * Asks the known nodes whether this directory was removed from the cluster. Passes if none answers.
 * @throws {JoinRefusedError} when the node was removed.
 */
export async function refuseRemoved(node: StartingNode): Promise<void> {
  const { transport, self, incarnation, clusterId, reports, abortSignal } = node;
  const payload = HELLO_CODEC.encode({
    self,
    incarnation,
    founding: "nothing",
    wallMs: reports.wallMs,
  });
  const targets = [...new Set(node.addresses)].filter(
    (address) => address !== "" && address !== self.address,
  );
  const answers = await Promise.allSettled(
    targets.map(async (address) => {
      const call = { payload, timeoutMs: HELLO_TIMEOUT_MS, abortSignal };
      const answer = await callHello(transport, address, call);
      if (["", clusterId].includes(answer.clusterId)) reports.received(answer);
      return answer;
    }),
  );
  const isRemoved = answers.some(
    (answer) =>
      answer.status === "fulfilled" && answer.value.removed && answer.value.clusterId === clusterId,
  );
  if (isRemoved) throw removedError(self.nodeId);
}
