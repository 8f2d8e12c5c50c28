/** Removing a member, from any node: at the leader, as soon as there is one, until the call's time is over. */
import {
  JoinRefusedError,
  LastMemberError,
  MemberNotFoundError,
  NoQuorumError,
  RuntimeClosedError,
} from "../errors/index.ts";
import type { Members } from "../model/members.ts";
import type { ConfState } from "../raft/types.ts";
import type { Replica } from "../replica/replica.ts";
import type { Transport } from "../transport/transport.ts";
import type { Scheduler } from "../util/scheduler.ts";
import { ONLY_GROUP } from "./form.ts";
import { isUndelivered } from "./leader-calls.ts";
import type { MemberGroup } from "./membership.ts";
import {
  decodeHelloAnswer,
  decodeLeaveAnswer,
  encodeHello,
  encodeLeave,
  type Hello,
  type KnownNode,
  type LeaveAnswer,
  METHODS,
} from "./messages.ts";
import { isConfigured } from "./peers.ts";

/** What a removal stands on. */
export interface RemovalDependencies {
  readonly group: MemberGroup;
  readonly replica: Pick<Replica, "readIndex">;
  readonly transport: Transport;
  readonly scheduler: Scheduler;
  /** The node that leads, when it is another one and known. */
  readonly leaderNodeId: () => string | null;
  /** The node closes: nobody is asked any more. */
  readonly abortSignal: AbortSignal;
}

/** Whoever is asked, asks again after so long when nobody led, in ms. */
const AGAIN_MS = 50;

/**
 * Removes a member here, if this node leads and a majority hears it: a removal that is in the log of a leader without one is carried out
 * when the others come back, long after its caller was told that it failed.
 */
export async function takeLeave(
  nodeId: string,
  { group, isHeard }: { readonly group: MemberGroup; readonly isHeard: () => Promise<boolean> },
): Promise<LeaveAnswer> {
  if (!group.leads || !(await isHeard()) || !group.leads) return "again";
  const member = group.members().members.find((one) => one.nodeId === nodeId);
  if (member === undefined) return "notFound";
  const { replicaId } = member;
  const result = await group.proposeMember({ type: "MemberLeave", nodeId, replicaId });
  // The term may have ended under it: then the next leader may commit it all the same.
  if (result === null) return "unknown";
  if (result.outcome === "last") return "last";
  return result.outcome === "left" ? "left" : "notFound";
}

/**
 * Removes a member, wherever the leader is.
 *
 * @throws {MemberNotFoundError} when there is no such member.
 * @throws {LastMemberError} when it is the only one.
 * @throws {NoQuorumError} when nobody could do it in time.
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
      const found = `did not say in time whether node ${JSON.stringify(nodeId)} is removed; it may be, call again`;
      throw new NoQuorumError({ group: ONLY_GROUP, found: mayHaveLeft ? found : undefined });
    }
    const answer = await ask(nodeId, left, dependencies);
    if (answer === "left") return;
    if (abortSignal.aborted) throw new RuntimeClosedError();
    if (answer === "last") throw new LastMemberError({ nodeId });
    if (answer === "notFound") {
      if (mayHaveLeft) return;
      throw new MemberNotFoundError({ nodeId });
    }
    mayHaveLeft ||= answer === "unknown";
    await pause(scheduler, { pauseMs: AGAIN_MS, abortSignal });
  }
}

/** Whether a majority answers this replica before it finds that there is none. */
export function hearsMajority(replica: Pick<Replica, "readIndex">): Promise<boolean> {
  return replica.readIndex().then(
    () => true,
    () => false,
  );
}

/** A while, or until the node closes. */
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

async function ask(
  nodeId: string,
  timeoutMs: number,
  { group, replica, scheduler, transport, leaderNodeId, abortSignal }: RemovalDependencies,
): Promise<LeaveAnswer> {
  /** What was asked, or false when the call's time is over. */
  const inTime = async (asked: Promise<boolean>): Promise<boolean> => {
    const waiting = new AbortController();
    const isOver = pause(scheduler, { pauseMs: timeoutMs, abortSignal: waiting.signal });
    const answer = await Promise.race([asked, isOver.then(() => false)]);
    waiting.abort();
    return answer;
  };
  if (group.leads) {
    return takeLeave(nodeId, { group, isHeard: () => inTime(hearsMajority(replica)) });
  }
  const leader = leaderNodeId();
  if (leader === null) return "again";
  try {
    const payload = encodeLeave(nodeId);
    const call = { payload, timeoutMs: Math.ceil(timeoutMs), abortSignal };
    return decodeLeaveAnswer(await transport.call(leader, METHODS.leave, call));
  } catch (error) {
    // The leader may have done it before the connection broke.
    return isUndelivered(error) ? "again" : "unknown";
  }
}

// Nodes that were removed: they are told when they ask, and their directories are refused. A node goes on until the
// configuration is without it, because until then its vote may be needed.

/** How long a node that starts waits to be told that it was removed, in ms. */
const ANSWER_MS = 300;

/** What a removed node's users get. */
export function removedError(nodeId: string): JoinRefusedError {
  const reason = "the node was removed; its directory must be emptied";
  return new JoinRefusedError({ nodeId, reason });
}

/** Whether who asks was a member with this directory, and is no part of the group any more. */
export function hasLeft(
  { self, incarnation }: Hello,
  members: Members | null,
  conf: ConfState | null,
): boolean {
  if (members === null || conf === null) return false;
  const { nodeId } = self;
  const isIt = (one: { nodeId: string; incarnation: number }): boolean =>
    one.nodeId === nodeId && one.incarnation === incarnation;
  const left = members.members.some(isIt) ? undefined : members.removed.find(isIt);
  return left !== undefined && !isConfigured(left.replicaId, conf);
}

/** What a node that starts knows of itself and others. */
interface StartingNode {
  readonly transport: Transport;
  readonly self: KnownNode;
  readonly incarnation: number;
  readonly clusterId: string;
  /** Wherever others may be. */
  readonly addresses: readonly string[];
  readonly abortSignal: AbortSignal;
}

/**
 * Asks those who are configured whether this directory is still of the cluster. Nobody needs to answer.
 *
 * @throws {JoinRefusedError} when the node was removed.
 */
export async function refuseRemoved(node: StartingNode): Promise<void> {
  const { transport, self, incarnation, clusterId, abortSignal } = node;
  const payload = encodeHello({ self, incarnation, founding: "nothing" });
  const asked = [...new Set(node.addresses)].filter(
    (address) => address !== "" && address !== self.address,
  );
  const answers = await Promise.allSettled(
    asked.map(async (address) => {
      const call = { payload, timeoutMs: ANSWER_MS, abortSignal };
      return decodeHelloAnswer(await transport.call({ address }, METHODS.hello, call));
    }),
  );
  const isRemoved = answers.some(
    (answer) =>
      answer.status === "fulfilled" && answer.value.removed && answer.value.clusterId === clusterId,
  );
  if (isRemoved) throw removedError(self.nodeId);
}
