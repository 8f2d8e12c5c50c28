/**
 * ReadWaiters matches linearizable reads with the answers of the core. A round that was answered also shows that a
 * majority followed this leader when the round began (contact.ts); leaders ask for rounds without a reader for that reason.
 *
 * Every round has a context of its own, never used again: a late answer to an old round must not answer a
 * new read (etcd issue 20418), not even one to an earlier life of this node: rounds are counted from the time of its start.
 */
import { NoQuorumError } from "../errors/index.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { ReadState } from "../raft/types.ts";
import type { Scheduler } from "../util/scheduler.ts";
import { LeaderLease } from "./leader-lease.ts";
import type { Timing } from "./options.ts";

interface ReadWaiter {
  readonly resolve: (index: number) => void;
  readonly reject: (error: Error) => void;
  /** When it began to wait, over all its rounds, by `#ticksInCompany`. */
  readonly since: number;
  /** Tick at which its question is taken for lost. */
  againAt: number;
  isAnswered: boolean;
}

/** One round of heartbeats. */
interface Round {
  readonly waiters: ReadWaiter[];
  readonly askedAt: number;
  /** It begins at once: not one to a leader that has to commit something first. */
  readonly isPrompt: boolean;
}

/** What reads of a group are made with. */
export interface ReadWaitersOptions {
  readonly group: number;
  readonly timing: Pick<Timing, "tickMs" | "heartbeatTicks" | "electionTicks" | "electionTicksMax">;
  readonly clock: Pick<Scheduler, "now" | "wallMs">;
}

/** More rounds than there can be in one ms. */
const ROUNDS_PER_MS = 1024;

/** Rounds without readers that are remembered while they are not answered: those of the longest way that leaders reckon with, and more. */
const PROBES_MAX = 256;

/**
 * A read is given up after so many times the patience of this peer: by then a silent leader would have been replaced, and the next one
 * would have answered.
 */
const PATIENCES = 4;

/** Reads of one group on one node. */
export class ReadWaiters {
  /** What the answers say of the majority. */
  readonly lease: LeaderLease;
  readonly #options: ReadWaitersOptions;
  #nextRound: number;
  #ticks = 0;
  /** Those of them during which a quorum could be lacking: a peer that has all the votes waits for its own disk. */
  #ticksInCompany = 0;
  #unasked: ReadWaiter[] = [];
  #wantsProbe = false;
  #ticksSinceRound = 0;
  readonly #rounds = new Map<number, Round>();

  constructor(options: ReadWaitersOptions) {
    this.#options = options;
    this.lease = new LeaderLease({ ...options.timing, clock: options.clock });
    this.#nextRound = Math.max(1, Math.floor(options.clock.wallMs()) * ROUNDS_PER_MS);
  }

  /** Whether a round is to be asked for. */
  get hasUnasked(): boolean {
    return this.#wantsProbe || this.#unasked.length > 0;
  }

  /** Adds a read; it goes out with the next round. */
  wait(): Promise<number> {
    return new Promise((resolve, reject) => {
      const since = this.#ticksInCompany;
      const againAt = this.#ticks + this.#options.timing.electionTicks;
      this.#unasked.push({ resolve, reject, since, againAt, isAnswered: false });
    });
  }

  /** Asks the core for all reads that wait. */
  ask(node: RawNode): void {
    if (!this.hasUnasked) return;
    const context = this.#nextContext(node.hasCommittedOwn);
    if (node.readIndex(context) !== "ok") this.#takeBack(context);
  }

  /** Starts a round for all reads that wait; one heartbeat round serves them all. */
  #nextContext(isPrompt: boolean): Uint8Array {
    const round = this.#nextRound;
    const askedAt = this.#options.clock.now();
    this.#nextRound += 1;
    this.#rounds.set(round, { waiters: this.#unasked, askedAt, isPrompt });
    this.#unasked = [];
    this.#wantsProbe = false;
    this.#ticksSinceRound = 0;
    this.#forgetProbes();
    const context = new Uint8Array(8);
    new DataView(context.buffer).setFloat64(0, round);
    return context;
  }

  /** Puts a round back that the core did not take: there is no leader to ask yet. */
  #takeBack(context: Uint8Array): void {
    this.#unasked.unshift(...(this.#take(context)?.waiters ?? []));
  }

  /** Answers the reads of a round; the core is told how long that took. */
  answer(state: ReadState, node: RawNode): void {
    const round = this.#take(state.context);
    if (round === undefined) return;
    const { clock, timing } = this.#options;
    this.lease.answered(round.askedAt, state.promisedTicks);
    const tookMs = clock.now() - round.askedAt;
    if (round.isPrompt) node.roundTook(Math.ceil(tookMs / timing.tickMs));
    for (const waiter of round.waiters) {
      waiter.isAnswered = true;
      waiter.resolve(state.index);
    }
  }

  /** All rounds under way are asked again: their leader is gone. */
  askAgain(): void {
    for (const { waiters } of this.#rounds.values()) this.#unasked.push(...waiters);
    this.#rounds.clear();
  }

  /**
   * Counts time. Rejects what has waited for too long, except while no other peer has a vote. A leader asks for a round with each of its
   * heartbeats, even if nobody reads.
   */
  tick(ticks: number, node: RawNode, { isAlone }: { readonly isAlone: boolean }): void {
    this.#ticks += ticks;
    if (!isAlone) this.#ticksInCompany += ticks;
    const begunBy = this.#ticksInCompany - PATIENCES * node.adaptiveTimeoutTicks;
    this.#unasked = this.#giveUp(this.#unasked, begunBy);
    for (const [id, round] of this.#rounds) {
      if (round.waiters.length === 0) continue;
      const waiters = this.#giveUp(round.waiters, begunBy);
      this.#rounds.set(id, { ...round, waiters });
      this.#askLateOnes(waiters);
    }
    if (node.isHandingOver) this.lease.handingOver();
    if (isAlone || !node.hasCommittedOwn) return;
    this.#ticksSinceRound += ticks;
    if (this.#ticksSinceRound >= this.#options.timing.heartbeatTicks) this.#wantsProbe = true;
  }

  /** The question or its answer may have been lost on the way. A further round asks as well; whichever is answered first counts. */
  #askLateOnes(waiters: readonly ReadWaiter[]): void {
    for (const waiter of waiters) {
      if (waiter.againAt > this.#ticks) continue;
      waiter.againAt = this.#ticks + this.#options.timing.electionTicks;
      this.#unasked.push(waiter);
    }
  }

  /** Rejects every read. */
  close(error: Error): void {
    this.askAgain();
    for (const waiter of this.#unasked) waiter.reject(error);
    this.#unasked = [];
  }

  /** Rejects those that have waited since `begunBy` or longer. */
  #giveUp(waiters: ReadWaiter[], begunBy: number): ReadWaiter[] {
    if (waiters.every((one) => !one.isAnswered && one.since > begunBy)) return waiters;
    const kept: ReadWaiter[] = [];
    for (const waiter of waiters) {
      if (waiter.isAnswered) continue;
      if (waiter.since > begunBy) kept.push(waiter);
      else waiter.reject(new NoQuorumError({ group: this.#options.group }));
    }
    return kept;
  }

  /** Rounds nobody reads any more, the oldest first, beyond those that may still tell of contact. */
  #forgetProbes(): void {
    let excess = this.#rounds.size - PROBES_MAX;
    for (const [id, { waiters }] of this.#rounds) {
      if (excess <= 0) return;
      if (waiters.length > 0) continue;
      this.#rounds.delete(id);
      excess -= 1;
    }
  }

  #take(context: Uint8Array): Round | undefined {
    if (context.length !== 8) return undefined;
    const id = new DataView(context.buffer, context.byteOffset, 8).getFloat64(0);
    const round = this.#rounds.get(id);
    this.#rounds.delete(id);
    return round;
  }
}
