/** Stores the heartbeats of one step's attempts on this node, and decides which of them are written to the log. */
import { encodePayload } from "../../model/payload-codec.ts";
import { ownCopy } from "../../util/slab.ts";

/** One heartbeat. */
export interface Heartbeat {
  /** The details that the step's function passed. */
  readonly details: unknown;
  readonly field: string;
  readonly limitBytes: number;
  /** Monotonic time, in ms. */
  readonly now: number;
  /** Null for a step without a heartbeat timeout. */
  readonly timeoutMs: number | null;
}

/** The heartbeats of one step. */
export class Heartbeats {
  /** Details of the latest heartbeat, as a payload; null if none was received. */
  #last: Uint8Array | null = null;
  #writtenAt = -Infinity;
  #isUnwritten = false;

  /** Details of the latest heartbeat, as a payload; null if none was received. */
  get last(): Uint8Array | null {
    return this.#last;
  }

  /**
   * Records a heartbeat. Returns its details if they must be written now, which is at most twice per heartbeat timeout.
   * @throws {UnserializableValueError} or {PayloadTooLargeError} for details that cannot be stored.
   */
  record({ details, field, limitBytes, now, timeoutMs }: Heartbeat): Uint8Array | null {
    this.#last = ownCopy(encodePayload(details, { field, limitBytes }));
    this.#isUnwritten = true;
    if (timeoutMs === null || now - this.#writtenAt < timeoutMs / 2) return null;
    this.#writtenAt = now;
    this.#isUnwritten = false;
    return this.#last;
  }

  /** Records a payload that another node has sent. */
  recordRemote(payload: Uint8Array, isWritten: boolean): void {
    this.#last = payload;
    this.#isUnwritten = !isWritten;
  }

  /** Returns the details that are not in the state yet, to send with the next command; null if there are none. */
  takeUnwritten(): Uint8Array | null {
    const unwritten = this.#isUnwritten ? this.#last : null;
    this.#isUnwritten = false;
    return unwritten;
  }
}
