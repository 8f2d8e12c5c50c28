/** Keeps the latest heartbeat of one step on this node, and decides when it is written to the log. */
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { Operation } from "../execution/operation.ts";

/** A heartbeat is written within this time, in ms. */
const WRITE_INTERVAL_MS = 5000;

interface HeartbeatsOwner {
  readonly scheduler: Scheduler;
}

/** The heartbeats of one step. */
export class Heartbeats {
  readonly #owner: HeartbeatsOwner;
  readonly #write: (details: Uint8Array) => void;
  #last: Uint8Array | null = null;
  #writtenAt = -Infinity;
  #isUnwritten = false;
  #timer: TimerHandle | null = null;

  constructor(owner: HeartbeatsOwner, write: (details: Uint8Array) => void) {
    this.#owner = owner;
    this.#write = write;
  }

  /** Details of the latest heartbeat, as a payload; null if none was received. */
  get last(): Uint8Array | null {
    return this.#last;
  }

  /** Records a heartbeat of an attempt on this node. With a heartbeat timeout it is written at once, at most twice per timeout. */
  record(payload: Uint8Array, { work }: Operation): void {
    const { scheduler } = this.#owner;
    this.keep(payload);
    const timeoutMs = work.type === "step" ? work.settings.heartbeatTimeoutMs : null;
    if (timeoutMs !== null && scheduler.now() - this.#writtenAt >= timeoutMs / 2) this.flush();
    else this.writeLater();
  }

  /** Writes the latest heartbeat in a few seconds. */
  writeLater(): void {
    this.#timer ??= this.#owner.scheduler.setTimeout(this.flush, WRITE_INTERVAL_MS);
  }

  /** Records a payload that is not in the log. */
  keep(payload: Uint8Array): void {
    this.#last = payload;
    this.#isUnwritten = true;
  }

  /** Writes the latest heartbeat, unless it has been written. */
  readonly flush = (): void => {
    const details = this.takeUnwritten();
    if (details === null) return;
    this.#writtenAt = this.#owner.scheduler.now();
    this.#write(details);
  };

  /** Returns the details that are not in the state yet, to send with the next command; null if there are none. */
  takeUnwritten(): Uint8Array | null {
    const unwritten = this.#isUnwritten ? this.#last : null;
    this.#isUnwritten = false;
    this.stop();
    return unwritten;
  }

  /** Called when the attempt no longer runs here. */
  stop(): void {
    if (this.#timer !== null) this.#owner.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }
}
