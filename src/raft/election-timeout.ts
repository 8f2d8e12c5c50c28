/**
 * Patience is how long a peer bears the silence of its leader before it stands for election: three times the longest silence of a living
 * leader in the last windows. On a quiet machine that is the election timeout; where nodes wait for processors, or are far apart, it is
 * longer.
 *
 * Invariants: never less than the election timeout, which leaders count on without being told; never more than the largest one.
 */
import { NO_PEER, type PeerId } from "./types.ts";

/** Patience over the longest silence that a living leader had. */
const FACTOR = 3;
/** Rounds that a campaign takes: a question and its answer, the request for votes on its way, and time for the disks. */
const CAMPAIGN_ROUNDS = 2;
/** Length of a window, in ticks. Two are remembered, so a lesson lasts one to two of them. */
const WINDOW_TICKS = 2000;

/** Lessons of one window. */
interface Lessons {
  /** Longest patience that was needed, in ticks. */
  readonly ticks: number;
  /** Ticks of the quickest round; Infinity when none is known. */
  readonly roundTicks: number;
}

const NO_LESSONS: Lessons = { ticks: 0, roundTicks: Infinity };

/** The patience of one peer, in its own ticks: what it sleeps through itself does not count. */
export class AdaptiveTimeout {
  readonly #min: number;
  readonly #max: number;
  #leader: PeerId = NO_PEER;
  /** Ticks since the leader's last word; null while none is waited for. */
  #silence: number | null = null;
  /** Ticks since this peer asked for votes; null when it never has. */
  #asked: number | null = null;
  #windowTicks = 0;
  #now = NO_LESSONS;
  #before = NO_LESSONS;

  constructor({ min, max }: { readonly min: number; readonly max: number }) {
    this.#min = min;
    this.#max = max;
  }

  /** Patience of the moment, in ticks. */
  get ticks(): number {
    return Math.max(this.#min, this.#now.ticks, this.#before.ticks);
  }

  /** Ticks after which all voters have heard of a candidate, estimated from the quickest round; 0 when none is known. */
  get campaignTicks(): number {
    return CAMPAIGN_ROUNDS * this.#roundTicks;
  }

  /**
   * Ticks over which the random part of election timeouts is spread: a few rounds, so that a candidate is heard of before the next one
   * stands and splits the vote.
   */
  get spreadTicks(): number {
    return Math.min(this.#max, Math.max(this.#min, FACTOR * this.#roundTicks));
  }

  tick(): void {
    if (this.#silence !== null) this.#silence += 1;
    if (this.#asked !== null) this.#asked += 1;
    this.#windowTicks += 1;
    if (this.#windowTicks < WINDOW_TICKS) return;
    this.#windowTicks = 0;
    this.#before = this.#now;
    this.#now = NO_LESSONS;
  }

  /** A leader spoke. If it is the one before, it was alive during its silence, which is a lesson. */
  heard(leader: PeerId): void {
    if (leader === this.#leader && this.#silence !== null) this.#wasBorne(this.#silence);
    this.#leader = leader;
    this.#silence = 0;
  }

  /** A majority took so long to answer its leader. */
  answered(ticks: number): void {
    this.#wasBorne(ticks);
    if (ticks < this.#now.roundTicks) this.#now = { ...this.#now, roundTicks: ticks };
  }

  /** This peer asks for votes. */
  asks(): void {
    this.#asked = 0;
  }

  /** A voter has answered the request. That replaces what is known of rounds: the former leader may have been nearer to its voters. */
  voted(): void {
    const ticks = this.#asked;
    if (ticks === null || ticks > this.#max) return;
    this.#wasBorne(ticks);
    this.#now = { ...this.#now, roundTicks: ticks };
    this.#before = { ...this.#before, roundTicks: Infinity };
  }

  /** This peer led, and others have elected somebody although it is alive. */
  deposed(): void {
    this.#learn(FACTOR * this.ticks);
  }

  /** The silence from here on says nothing: the leader is known to be gone, or this peer leads. */
  explained(): void {
    this.#silence = null;
  }

  /** Ticks that a question to all and the answers of a majority take at least; 0 when that is not known. */
  get #roundTicks(): number {
    const ticks = Math.min(this.#now.roundTicks, this.#before.roundTicks);
    return ticks === Infinity ? 0 : ticks;
  }

  #wasBorne(silence: number): void {
    // No patience would have bridged a longer one.
    if (silence <= this.#max) this.#learn(FACTOR * silence);
  }

  #learn(wanted: number): void {
    const ticks = Math.min(this.#max, wanted);
    if (ticks > this.#now.ticks) this.#now = { ...this.#now, ticks };
  }
}
