/** Moving leadership, from any node: at the leader, as soon as there is one, until the call's time is over. */
import {
  MemberNotFoundError,
  NoQuorumError,
  RuntimeClosedError,
  TransferRefusedError,
} from "../errors/index.ts";
import type { ProgressStatus, Status } from "../raft/status.ts";
import type { Replica } from "../replica/replica.ts";
import type { Transport } from "../transport/transport.ts";
import type { Scheduler } from "../util/scheduler.ts";
import type { WatchedGroup } from "./definition-watch.ts";
import { ONLY_GROUP } from "./form.ts";
import {
  decodeTransferAnswer,
  encodeTransfer,
  METHODS,
  type TransferAnswer,
  type TransferRequest,
} from "./messages.ts";
import { pause } from "./removal.ts";

/** What a leader needs to give its place away. */
interface TransferParts {
  readonly nodeId: string;
  readonly group: WatchedGroup;
  readonly replica: Pick<Replica, "status" | "steer">;
  readonly scheduler: Scheduler;
}

/** What a transfer stands on, on whatever node. */
export interface TransferDependencies extends TransferParts {
  readonly transport: Transport;
  /** The node that leads, when it is another one and known. */
  readonly leaderNodeId: () => string | null;
  /** The node closes: nobody is asked any more. */
  readonly abortSignal: AbortSignal;
}

/** Whoever is asked, asks again after so long when nobody led, in ms. */
const AGAIN_MS = 50;
/**
 * How long the leader waits for a successor to be ready, in ms. A healthy follower looks unresponsive for one round trip after each
 * election and each quorum check.
 */
const SUCCESSOR_WAIT_MS = 500;
const NOBODY = "no other voter answers and has caught up";

/** Hands leadership over if this node has it: steps in flight get their time first. */
export async function takeTransfer(
  request: TransferRequest,
  parts: TransferParts,
  deadline: number = parts.scheduler.now() + SUCCESSOR_WAIT_MS,
): Promise<TransferAnswer> {
  const { nodeId: to, drainMs } = request;
  const { nodeId, group, replica, scheduler } = parts;
  const status = replica.status();
  if (!group.leads || status?.role !== "leader") return { outcome: "again" };
  if (to === nodeId) return { outcome: "leads", nodeId };
  const { members } = group.members();
  const wanted = members.find((member) => member.nodeId === to);
  if (to !== "" && wanted === undefined) return { outcome: "notFound" };
  const successor = wanted?.replicaId ?? successorOf(status, (one) => canLead(one, status));
  const reason = successor === null ? NOBODY : whyNot(successor, status);
  if (successor === null || reason !== null) {
    if (scheduler.now() >= deadline) return { outcome: "refused", reason: reason ?? NOBODY };
    await new Promise<void>((resolve) => scheduler.setTimeout(resolve, AGAIN_MS));
    return takeTransfer(request, parts, deadline);
  }
  await group.drain(drainMs);
  try {
    await transferToVoter({ replica, scheduler, successor });
  } finally {
    group.goOn();
  }
  const leader = replica.status()?.leader ?? 0;
  const leading = members.find(({ replicaId }) => replicaId === leader);
  if (leading === undefined) return { outcome: "again" };
  // Somebody else may have been elected meanwhile, who is no worse when any node would do.
  if (leader === successor || (to === "" && leader !== status.id)) {
    return { outcome: "leads", nodeId: leading.nodeId };
  }
  return { outcome: "refused", reason: "it did not take over in time" };
}

/**
 * Moves leadership to a node, to the one that is furthest when `nodeId` is "". Gives the node that leads then.
 *
 * @throws {MemberNotFoundError} when there is no such member.
 * @throws {TransferRefusedError} when it cannot lead now.
 * @throws {NoQuorumError} when nobody could do it in time.
 * @throws {RuntimeClosedError} when this node closes meanwhile.
 */
export async function transferLeadership(
  request: TransferRequest,
  timeoutMs: number,
  dependencies: TransferDependencies,
): Promise<string> {
  const { scheduler, abortSignal, group, leaderNodeId } = dependencies;
  const { nodeId, drainMs } = request;
  const deadline = scheduler.now() + drainMs + timeoutMs;
  let first: string | null = null;
  for (;;) {
    const leader = group.leads ? dependencies.nodeId : leaderNodeId();
    first ??= leader;
    // Its answer was lost, or it has died: leadership has moved all the same.
    if (nodeId === "" && leader !== null && leader !== first) return leader;
    const leftMs = deadline - scheduler.now();
    if (leftMs <= 0) {
      const found = "did not hand its leadership over in time";
      throw new NoQuorumError({ group: ONLY_GROUP, found });
    }
    const answer = await ask(request, leftMs, dependencies);
    if (answer.outcome === "leads") return answer.nodeId;
    if (abortSignal.aborted) throw new RuntimeClosedError();
    if (answer.outcome === "notFound") throw new MemberNotFoundError({ nodeId });
    if (answer.outcome === "refused") {
      const { reason } = answer;
      throw new TransferRefusedError({ nodeId: nodeId === "" ? null : nodeId, reason });
    }
    await pause(scheduler, { pauseMs: AGAIN_MS, abortSignal });
  }
}

async function ask(
  request: TransferRequest,
  timeoutMs: number,
  dependencies: TransferDependencies,
): Promise<TransferAnswer> {
  const { group, transport, leaderNodeId, abortSignal } = dependencies;
  if (group.leads) return takeTransfer(request, dependencies);
  const leader = leaderNodeId();
  if (leader === null) return { outcome: "again" };
  try {
    const call = { payload: encodeTransfer(request), timeoutMs: Math.ceil(timeoutMs), abortSignal };
    return decodeTransferAnswer(await transport.call(leader, METHODS.transfer, call));
  } catch {
    // Asked again, whoever leads then says how it is.
    return { outcome: "again" };
  }
}

/** Why a replica cannot lead in this leader's place now; null when it can. */
function whyNot(replicaId: number, status: Status): string | null {
  const progress = status.progress.find(({ id }) => id === replicaId);
  if (progress === undefined) return "it is no voter yet";
  if (canLead(progress, status)) return null;
  if (!status.confState.voters.includes(replicaId)) return "it is no voter";
  return progress.recentlyActive ? "it has not caught up" : "it does not answer";
}

// Handing leadership over: to whom, and how long that may take.

/** A transfer that takes longer has failed: the others elect somebody, in ms. */
const LEADER_TRANSFER_MS = 250;
/** It is looked at this often, in ms. */
const CHECK_INTERVAL_MS = 5;
/** Who is behind by no more entries than this has caught up. */
const CAUGHT_UP_ENTRIES = 256;

/**
 * Whether a peer has almost all entries through `commit`. The leader's last index is no measure:
 * under load, even the fastest follower is behind it by all entries in flight.
 */
export function isCaughtUp(
  { state, match }: ProgressStatus,
  { commit }: Pick<Status, "commit">,
): boolean {
  return state === "replicate" && commit - match <= CAUGHT_UP_ENTRIES;
}

/** Whether a peer could lead in this leader's place at once: a voter that answers and has caught up, and not one with a silent host. */
export function canLead(progress: ProgressStatus, status: Status): boolean {
  const { id, isLearner, recentlyActive, hostSilent } = progress;
  const isVoter = status.confState.voters.includes(id) && !isLearner;
  const answers = recentlyActive && hostSilent !== true;
  return id !== status.id && isVoter && answers && isCaughtUp(progress, status);
}

/**
 * Who is furthest of those that may lead in this leader's place, one with a silent host only when there is no other one; null when there is
 * nobody, or it is being handed over.
 */
export function successorOf(
  status: Status,
  mayLead: (progress: ProgressStatus) => boolean,
): number | null {
  if (status.leadTransferee !== 0) return null;
  const [best] = status.progress
    .filter((progress) => {
      const { id, isLearner, recentlyActive } = progress;
      return id !== status.id && !isLearner && recentlyActive && mayLead(progress);
    })
    .sort((one, other) => silence(one) - silence(other) || other.match - one.match);
  return best?.id ?? null;
}

function silence({ hostSilent }: ProgressStatus): number {
  return hostSilent === true ? 1 : 0;
}

/**
 * Hands leadership over when this replica has it, to the one that is furthest unless another one is named. Resolves when another one
 * leads, or when that takes too long.
 */
export async function transferToVoter(parts: {
  readonly replica: Pick<Replica, "status" | "steer">;
  readonly scheduler: Scheduler;
  readonly successor?: number | undefined;
}): Promise<void> {
  const { replica, scheduler } = parts;
  const status = replica.status();
  if (status === null || status.role !== "leader") return;
  const isVoter = ({ id }: ProgressStatus): boolean => status.confState.voters.includes(id);
  const successor = parts.successor ?? successorOf(status, isVoter);
  if (successor === null) return;
  replica.steer((node) => {
    node.transferLeader(successor);
  });
  const deadline = scheduler.now() + LEADER_TRANSFER_MS;
  const isOver = (): boolean => {
    const now = replica.status();
    return now === null || (now.role !== "leader" && now.leader !== 0);
  };
  while (!isOver() && scheduler.now() < deadline) {
    await new Promise<void>((resolve) => {
      scheduler.setTimeout(resolve, CHECK_INTERVAL_MS);
    });
  }
}
