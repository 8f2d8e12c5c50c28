/**
 * Membership reconciles the Raft configuration with the members in the replicated state, one change at a time, and keeps the member
 * records up to date. A new replica is a learner until it has caught up.
 *
 * It runs on every node but acts only on the leader. All of its input is replicated state, so a new leader continues where the old one
 * stopped.
 */
import type { MemberResult } from "../machine/effects.ts";
import type { MemberChange, MemberJoin, MemberLeave } from "../model/command.ts";
import type { Members } from "../model/members.ts";
import type { ConfChangeSingle } from "../raft/conf-change.ts";
import { majorityOf } from "../raft/quorum.ts";
import type { Status } from "../raft/status.ts";
import { NO_BYTES } from "../raft/types.ts";
import type { Replica } from "../replica/replica.ts";
import type { Logger } from "../util/logger.ts";
import type { Scheduler } from "../util/scheduler.ts";
import { IntervalTimer } from "./interval-timer.ts";
import type { KnownNode } from "./messages.ts";
import { isCaughtUp, successorOf } from "./transfer.ts";

/** The part of the group that membership changes use. */
export interface MemberGroup {
  readonly leads: boolean;
  members(): Members;
  /** Resolves to null if this node does not lead, or loses leadership before the result is known. */
  proposeMember(command: MemberChange): Promise<MemberResult | null>;
}

export interface MembershipOptions {
  readonly self: KnownNode;
  readonly incarnation: number;
  readonly replicaId: number;
  /** Highest command level that this node knows. */
  readonly commandLevel: number;
  readonly labels?: readonly string[] | undefined;
  readonly group: MemberGroup;
  readonly replica: Pick<Replica, "status" | "steer">;
  /** Nodes that may stay; all others are removed. Null if any node may stay. */
  readonly onlyListed: ReadonlySet<string> | null;
  /** Returns the address that a node has advertised, if any. */
  readonly advertisedAddressOf: (nodeId: string) => string | undefined;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Interval between the leader's checks, in ms. */
const CHECK_INTERVAL_MS = 50;
/**
 * A learner has caught up when it has what was committed this many checks ago, which is a second.
 * Under load, a limit in entries alone is never met by a node that is slightly slower or farther
 * away than the majority.
 */
const CATCH_UP_CHECKS = 20;

/** Manages the members of one group while this node leads. */
export class Membership {
  readonly #options: MembershipOptions;
  readonly #checks: IntervalTimer;
  #isBusy = false;
  /** The commit index at the latest checks of this leader, the oldest first. */
  #commits: readonly number[] = [];

  constructor(options: MembershipOptions) {
    this.#options = options;
    const { scheduler } = options;
    this.#checks = new IntervalTimer({
      scheduler,
      everyMs: CHECK_INTERVAL_MS,
      work: () => this.#check(),
    });
  }

  start(): void {
    this.#checks.start();
  }

  stop(): void {
    this.#checks.stop();
  }

  #check(): void {
    const { group, logger } = this.#options;
    if (!group.leads && this.#commits.length > 0) this.#commits = [];
    if (!group.leads || this.#isBusy) return;
    const command = this.#nextCorrection(group.members());
    if (command === null) {
      this.#reconcileConfiguration();
      return;
    }
    this.#isBusy = true;
    group.proposeMember(command).then(
      () => {
        this.#isBusy = false;
      },
      (error: unknown) => {
        this.#isBusy = false;
        logger.error({ err: error }, "failed to propose a membership change");
      },
    );
  }

  /**
   * Returns the next correction to the member records, if any: add this node if it bootstrapped the group, update a changed address, or
   * remove a member that a strict policy does not list.
   */
  #nextCorrection({ members, lastReplicaId }: Members): MemberJoin | MemberLeave | null {
    const { self, incarnation, replicaId, commandLevel, labels } = this.#options;
    const { advertisedAddressOf, onlyListed } = this.#options;
    const type = "MemberJoin";
    // Only the very first member adds itself. A later leader that is not a member has been removed.
    if (lastReplicaId === 0) {
      const { nodeId, address } = self;
      return { type, nodeId, incarnation, address, replicaId, commandLevel, labels };
    }
    for (const member of members) {
      const advertised =
        member.nodeId === self.nodeId ? self.address : advertisedAddressOf(member.nodeId);
      if (advertised !== undefined && advertised !== member.address) {
        return { ...member, type, address: advertised, replicaId: 0 };
      }
    }
    const unlisted = members.find(({ nodeId }) => onlyListed?.has(nodeId) === false);
    return unlisted === undefined ? null : { ...unlisted, type: "MemberLeave" };
  }

  #reconcileConfiguration(): void {
    const { group, replica, logger } = this.#options;
    const { members } = group.members();
    const desired = new Set(members.map(({ replicaId }) => replicaId));
    const status = replica.status();
    if (status === null) return;
    this.#commits = [...this.#commits.slice(-CATCH_UP_CHECKS), status.commit];
    const changes = nextChanges(status, desired, this.#commits[0] ?? status.commit);
    if (changes.length === 0) return;
    const isItself = changes.some(({ type, peerId }) => type === "remove" && peerId === status.id);
    const successor = isItself ? successorOf(status, ({ id }) => desired.has(id)) : null;
    if (isItself && successor === null) return;
    logger.info({ changes, successor }, "changing the Raft configuration to match the members");
    replica.steer((node) => {
      // A leader that is being removed transfers leadership first.
      if (successor !== null) node.transferLeader(successor);
      else node.proposeConfChange({ transition: "auto", changes, context: NO_BYTES });
    });
  }
}

/**
 * Returns the next change from the current configuration towards the desired replicas; empty if none can be made now. A learner is
 * promoted once it has caught up with `recentCommit`.
 */
function nextChanges(
  status: Status,
  desired: ReadonlySet<number>,
  recentCommit: number,
): ConfChangeSingle[] {
  const { confState, progress, applied, pendingConfIndex } = status;
  const { voters, learners, votersOutgoing } = confState;
  // One change at a time. This does not wait until everything committed is applied, because a busy leader never gets there.
  if (votersOutgoing.length > 0 || applied < pendingConfIndex) return [];
  for (const peerId of desired) {
    if (!voters.includes(peerId) && !learners.includes(peerId)) {
      return [{ type: "addLearner", peerId }];
    }
  }
  const leavers = voters.filter((peerId) => !desired.has(peerId) && peerId !== status.id);
  if (leavers.length > 1 && !isQuorumActive(status)) return [];
  // Remove dead voters first: while the live ones still vote, every later change has a quorum.
  const gone = leavers.find((peerId) => !isActive(peerId, status)) ?? leavers[0];
  for (const learner of progress) {
    const { id, isLearner, recentlyActive } = learner;
    if (!isLearner || !desired.has(id)) continue;
    if (!isCaughtUp(learner, { commit: recentCommit }) || !recentlyActive) continue;
    // Promote and remove in the same change. Between two separate changes the quorum would be larger, and another lost disk at that moment
    // would cost the group its quorum permanently.
    const change: ConfChangeSingle = { type: "addVoter", peerId: id };
    return gone === undefined ? [change] : [change, { type: "remove", peerId: gone }];
  }
  const idle = learners.find((peerId) => !desired.has(peerId));
  if (idle !== undefined) return [{ type: "remove", peerId: idle }];
  // Promote replacements before removing voters, so that the group does not shrink meanwhile.
  const isWaiting = progress.some(
    ({ id, isLearner, recentlyActive }) => isLearner && desired.has(id) && recentlyActive,
  );
  if (isWaiting) return [];
  const leaving = gone ?? voters.find((peerId) => !desired.has(peerId));
  if (leaving === undefined) return [];
  // While other voters are down, the quorum may need this one. It stays until one of them returns or is removed too.
  if (!isQuorumActive(status, { without: leaving })) return [];
  return [{ type: "remove", peerId: leaving }];
}

/**
 * Whether a quorum of the voters, optionally without one, has responded since the last check-quorum round. Only then does `recentlyActive`
 * show which are alive: right after a round it is false for all.
 */
function isQuorumActive(status: Status, { without = 0 }: { without?: number } = {}): boolean {
  const voters = status.confState.voters.filter((peerId) => peerId !== without);
  return voters.filter((peerId) => isActive(peerId, status)).length >= majorityOf(voters.length);
}

function isActive(peerId: number, { id, progress }: Status): boolean {
  return peerId === id || progress.some((one) => one.id === peerId && one.recentlyActive);
}

/** Returns the nodes that a strict policy allows; null under other policies. */
export function listedOnly(cluster: {
  readonly policy: "open" | "restricted" | "strict";
  readonly initialNodes: ReadonlyArray<{ readonly nodeId: string }>;
}): ReadonlySet<string> | null {
  const { policy, initialNodes } = cluster;
  return policy === "strict" ? new Set(initialNodes.map(({ nodeId }) => nodeId)) : null;
}
