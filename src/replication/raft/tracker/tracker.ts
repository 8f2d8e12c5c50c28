/**
 * The configuration of the group, the leader's progress for every member, and the votes of a
 * candidate.
 *
 * Invariants (assertConfiguration): voters and learners are disjoint; learnersNext is a subset of
 * the outgoing voters; learnersNext and autoLeave exist only in a joint configuration; exactly the
 * members have a progress. All lists are ascending, and are visited in that order.
 */
import { invariant } from "../../../util/base/assert.ts";
import type { ConfState, PeerId } from "../log/types.ts";
import type { InflightLimits } from "./progress.ts";
import { Progress } from "./progress.ts";
import {
  type CastVote,
  type JointVoters,
  jointCommittedIndex,
  jointVoteOutcome,
  type VoteOutcome,
} from "./quorum.ts";

/** The members of a group by role. Joint when `outgoing` has members. All lists are ascending. */
export interface Configuration extends JointVoters {
  readonly learners: readonly PeerId[];
  /** Outgoing voters that will be learners once the joint configuration is left. */
  readonly learnersNext: readonly PeerId[];
  readonly autoLeave: boolean;
}

/** A configuration without members. */
export const EMPTY_CONFIGURATION: Configuration = Object.freeze({
  incoming: Object.freeze([]),
  outgoing: Object.freeze([]),
  learners: Object.freeze([]),
  learnersNext: Object.freeze([]),
  autoLeave: false,
});

/** A leader's view of each member. */
export type ProgressMap = ReadonlyMap<PeerId, Progress>;

/** The votes counted so far, and their outcome. */
export interface Tally {
  readonly granted: number;
  readonly rejected: number;
  readonly outcome: VoteOutcome;
}

/** Members, their progress and their votes. */
export class Tracker {
  readonly limits: InflightLimits;
  #configuration: Configuration = EMPTY_CONFIGURATION;
  #progress: ProgressMap = new Map();
  /** Members in ascending order. */
  #ids: readonly PeerId[] = [];
  #voters: readonly PeerId[] = [];
  #votes = new Map<PeerId, boolean>();
  readonly #acked = (id: PeerId): number | undefined => this.#progress.get(id)?.match;

  constructor(limits: InflightLimits) {
    this.limits = limits;
  }

  get configuration(): Configuration {
    return this.#configuration;
  }

  get progress(): ProgressMap {
    return this.#progress;
  }

  /** All members in ascending order. */
  get ids(): readonly PeerId[] {
    return this.#ids;
  }

  /** Voters of both halves in ascending order. */
  get voters(): readonly PeerId[] {
    return this.#voters;
  }

  /** Returns the progress of one member. */
  get(id: PeerId): Progress | undefined {
    return this.#progress.get(id);
  }

  isJoint(): boolean {
    return this.#configuration.outgoing.length > 0;
  }

  /** Whether a peer has a vote in either half. */
  isVoter(id: PeerId): boolean {
    return this.#voters.includes(id);
  }

  /** Whether the configuration is exactly one voter, so that it is a quorum by itself. */
  isSingleton(): boolean {
    return this.#configuration.incoming.length === 1 && !this.isJoint();
  }

  /** Switches to a configuration and the progress of its members. */
  adopt(configuration: Configuration, progress: ProgressMap): void {
    assertConfiguration(configuration, progress);
    this.#configuration = configuration;
    this.#progress = progress;
    this.#ids = [...progress.keys()].sort(ascending);
    this.#voters = sortedIds([...configuration.incoming, ...configuration.outgoing]);
    for (const [id, view] of progress) view.isLearner = configuration.learners.includes(id);
  }

  /** Resets the progress of all members, on a change of role. */
  resetProgress(self: PeerId, lastIndex: number): void {
    const fresh = new Map<PeerId, Progress>();
    for (const [id, old] of this.#progress) {
      const match = id === self ? lastIndex : 0;
      const { isLearner } = old;
      const next = lastIndex + 1;
      const limits = this.limits;
      fresh.set(id, new Progress({ match, next, isLearner, recentlyActive: false, limits }));
    }
    this.#progress = fresh;
  }

  /** Returns the configuration in the form that snapshots store. */
  confState(): ConfState {
    const { incoming, outgoing, learners, learnersNext, autoLeave } = this.#configuration;
    return { voters: incoming, votersOutgoing: outgoing, learners, learnersNext, autoLeave };
  }

  /** Highest index that a quorum has acknowledged. */
  committedIndex(): number {
    return jointCommittedIndex(this.#configuration, this.#acked);
  }

  /** Whether a quorum has responded since the last check-quorum round. */
  isQuorumActive(): boolean {
    return this.#outcome((id) => this.#progress.get(id)?.recentlyActive ?? false) === "won";
  }

  /** Forgets all votes. */
  resetVotes(): void {
    this.#votes.clear();
  }

  /** Records a vote. A second one from the same peer is ignored. */
  recordVote(id: PeerId, granted: boolean): void {
    this.#votes.getOrInsert(id, granted);
  }

  /** Whether a vote of peer `id` is recorded. */
  hasVoted(id: PeerId): boolean {
    return this.#votes.has(id);
  }

  /** Counts the votes. Those of peers that are not voters are ignored. */
  tally(): Tally {
    let granted = 0;
    let rejected = 0;
    for (const id of this.#voters) {
      const vote = this.#votes.get(id);
      if (vote === true) granted += 1;
      else if (vote === false) rejected += 1;
    }
    return { granted, rejected, outcome: this.#outcome((id) => this.#votes.get(id)) };
  }

  #outcome(cast: CastVote): VoteOutcome {
    return jointVoteOutcome(this.#configuration, cast);
  }
}

/** Numeric comparator for `sort`, which otherwise compares as text. */
export function ascending(one: number, other: number): number {
  return one - other;
}

/** The distinct ids in ascending order. */
export function sortedIds(ids: Iterable<PeerId>): readonly PeerId[] {
  return [...new Set(ids)].sort(ascending);
}

/** Asserts the invariants of a configuration. */
export function assertConfiguration(configuration: Configuration, progress: ProgressMap): void {
  const { incoming, outgoing, learners, learnersNext, autoLeave } = configuration;
  for (const id of [...incoming, ...outgoing, ...learners, ...learnersNext]) {
    invariant(progress.has(id), `member ${id} without progress`);
  }
  for (const id of progress.keys()) {
    const isMember = incoming.includes(id) || outgoing.includes(id) || learners.includes(id);
    invariant(isMember, () => `progress of ${id}, which is not a member`);
  }
  for (const id of learnersNext) {
    invariant(outgoing.includes(id), `next learner ${id} is not an outgoing voter`);
    invariant(!learners.includes(id), `next learner ${id} is already a learner`);
  }
  for (const id of learners) {
    invariant(!incoming.includes(id), `learner ${id} is a voter`);
    invariant(!outgoing.includes(id), `learner ${id} is an outgoing voter`);
  }
  if (outgoing.length > 0) return;
  invariant(learnersNext.length === 0, "next learners outside of a joint configuration");
  invariant(!autoLeave, "autoLeave outside of a joint configuration");
}
