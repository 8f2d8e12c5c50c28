/**
 * Contact is the time until which a leader may begin steps: until then nobody else can have been elected because of its silence. Each
 * round of heartbeats that a majority has answered renews it, by the least patience that the majority has said.
 *
 * Invariants: it is reckoned from the moment at which the question was asked, so that answers that waited in a socket while this process
 * stood still prove nothing; it lasts an election timeout, or as long as was said if that is more.
 */
import type { Scheduler } from "../util/scheduler.ts";

/** What Contact needs. */
export interface LeaderLeaseOptions {
  readonly clock: Pick<Scheduler, "now">;
  readonly tickMs: number;
  /** The least patience of a peer, in ticks. */
  readonly electionTicks: number;
  /** The largest patience of a peer, in ticks. */
  readonly electionTicksMax: number;
}

/** The contact of one replica with the majority of its group. */
export class LeaderLease {
  readonly #options: LeaderLeaseOptions;
  readonly #leastMs: number;
  /** Beginning of the newest answered round, in ms. */
  #askedAt = -Infinity;
  #until = -Infinity;
  /** Rounds that began until then, in ms, give an election timeout and no more. */
  #doubtedAt = -Infinity;

  constructor(options: LeaderLeaseOptions) {
    this.#options = options;
    this.#leastMs = options.tickMs * options.electionTicks;
  }

  /** Time that is left, in ms; below 0 when contact is lost. */
  get leftMs(): number {
    return this.#until - this.#options.clock.now();
  }

  /** This node was elected just now, so a majority follows it. Doubts of earlier terms are over. */
  elected(): void {
    this.#doubtedAt = -Infinity;
    this.#askedAt = this.#options.clock.now();
    this.#until = this.#askedAt + this.#leastMs;
  }

  /** A majority has answered a question of `askedAt`, and stands by this leader for so many ticks from then. */
  answered(askedAt: number, promisedTicks: number): void {
    this.#askedAt = Math.max(this.#askedAt, askedAt);
    const promisedMs = askedAt > this.#doubtedAt ? promisedTicks * this.#options.tickMs : 0;
    this.#until = Math.max(this.#until, askedAt + Math.max(this.#leastMs, promisedMs));
  }

  /**
   * A connection broke. The node behind it may take this leader for dead and elect another one before its patience is over. So until a
   * round that begins from now on is answered, contact lasts an election timeout and no more.
   */
  doubt(): void {
    this.#doubtUntil(this.#options.clock.now());
  }

  /**
   * Leadership is being handed over. The successor may get the request late, after it was given up here, and is elected all the same: so
   * for the longest patience from now on, contact lasts an election timeout and no more.
   */
  handingOver(): void {
    const { clock, tickMs, electionTicksMax } = this.#options;
    this.#doubtUntil(clock.now() + tickMs * electionTicksMax);
  }

  #doubtUntil(ms: number): void {
    this.#doubtedAt = Math.max(this.#doubtedAt, ms);
    this.#until = Math.min(this.#until, this.#askedAt + this.#leastMs);
  }
}
