/**
 * Heartbeats keeps what the attempts of one step say of themselves on this node, and tells what of it is to be written: not every one
 * is.
 */
import { encodePayload } from "../../model/payload-codec.ts";
import { ownCopy } from "../../util/slab.ts";

/** One heartbeat. */
export interface Heartbeat {
  /** What the step's function has given. */
  readonly details: unknown;
  readonly field: string;
  readonly limitBytes: number;
  /** By the monotonic clock, in ms. */
  readonly now: number;
  /** Null for a step without a heartbeat timeout. */
  readonly timeoutMs: number | null;
}

/** The heartbeats of one step. */
export class Heartbeats {
  /** Details of the last one that came here, as a payload; null when none did. */
  #last: Uint8Array | null = null;
  #writtenAt = -Infinity;
  #isUnwritten = false;

  /** Details of the last one that came here, as a payload; null when none did. */
  get last(): Uint8Array | null {
    return this.#last;
  }

  /**
   * Takes one, and gives its details when they are to be written now: at most twice in the time that may pass between two.
   *
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for details that cannot be kept.
   */
  take({ details, field, limitBytes, now, timeoutMs }: Heartbeat): Uint8Array | null {
    this.#last = ownCopy(encodePayload(details, { field, limitBytes }));
    this.#isUnwritten = true;
    if (timeoutMs === null || now - this.#writtenAt < timeoutMs / 2) return null;
    this.#writtenAt = now;
    this.#isUnwritten = false;
    return this.#last;
  }

  /** Takes a payload that another node has sent. */
  heard(payload: Uint8Array, isWritten: boolean): void {
    this.#last = payload;
    this.#isUnwritten = !isWritten;
  }

  /** Those that the state does not have yet, to go with what is written next; null when it has them. */
  takeUnwritten(): Uint8Array | null {
    const unwritten = this.#isUnwritten ? this.#last : null;
    this.#isUnwritten = false;
    return unwritten;
  }
}
