/** Generates ids from the system's random generator, or from a seed so that simulations are repeatable. */

import { randomFillSync } from "node:crypto";
import type { Random } from "./random.ts";
import { systemScheduler } from "./scheduler.ts";

/** A source of ids. */
export interface IdSource {
  /** Returns 128 random bits in a new array. */
  id16(): Uint8Array;
  /** Returns a new UUID. */
  uuid(): string;
}

/** Leading bytes of a version 7 UUID that hold the milliseconds since 1970. A counter follows them. */
const TIME_BYTES = 6;
const COUNTER_MAX = 0xfff;

/**
 * Version 7 UUIDs (RFC 9562, section 5.7) that ascend even within one millisecond, using a counter that starts at a random value in its
 * lower half (section 6.2, method 1). 62 bits of each UUID are random.
 */
export class AscendingUuids {
  readonly #wallMs: () => number;
  #time = 0;
  #counter = 0;

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  next(): string {
    const bytes = randomId(16);
    const now = Math.floor(this.#wallMs());
    if (now > this.#time) {
      this.#time = now;
      this.#counter = (((bytes[6] ?? 0) << 8) | (bytes[7] ?? 0)) & (COUNTER_MAX >> 1);
    } else if (this.#counter < COUNTER_MAX) {
      this.#counter += 1;
    } else {
      // The counter is exhausted: the time in the UUIDs runs ahead until the clock catches up.
      this.#time += 1;
      this.#counter = 0;
    }
    const view = Buffer.from(bytes.buffer, bytes.byteOffset, TIME_BYTES + 2);
    view.writeUIntBE(this.#time, 0, TIME_BYTES);
    view.writeUInt16BE(this.#counter, TIME_BYTES);
    return uuidOf(bytes, 7);
  }
}

const uuids: AscendingUuids = new AscendingUuids(() => systemScheduler.wallMs());

/**
 * Unguessable ids. Their UUIDs start with the time and ascend, so runs started in sequence are adjacent on disk, which is less work for a
 * database with sorted rows.
 */
export const secureIds: IdSource = Object.freeze({
  id16: () => randomId(16),
  uuid: () => uuids.next(),
});

/** Ids from a seed, for tests and simulators only. Their UUIDs are of version 4. */
export class SeededIds implements IdSource {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  id16(): Uint8Array {
    return Uint8Array.from({ length: 16 }, () => this.#random.below(256));
  }

  uuid(): string {
    return uuidOf(this.id16(), 4);
  }
}

/** Formats derived bytes as a version 8 UUID. The same bytes give the same UUID. */
export function derivedUuid(bytes: Uint8Array): string {
  return uuidOf(bytes.slice(0, 16), 8);
}

/** Formats 16 bytes as a UUID. Changes the bytes. */
function uuidOf(bytes: Uint8Array, version: number): string {
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | (version << 4);
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  const hex = Buffer.from(bytes.buffer, bytes.byteOffset, 16).toString("hex");
  const part = (from: number, to: number): string => hex.slice(from, to);
  return `${part(0, 8)}-${part(8, 12)}-${part(12, 16)}-${part(16, 20)}-${part(20, 32)}`;
}

// Size of the pool of random bytes. They are drawn in bulk, because a call to the generator costs more than the bytes.

const POOL_BYTES = 4096;
const pool: Buffer = Buffer.allocUnsafe(POOL_BYTES);
let used: number = POOL_BYTES;

/** Returns `count` random bytes in a new array, 4,096 at most. They are suitable for unguessable ids. */
export function randomId(count: number): Uint8Array {
  if (used + count > POOL_BYTES) {
    randomFillSync(pool);
    used = 0;
  }
  const id = new Uint8Array(pool.subarray(used, used + count));
  // Erase the returned bytes from the pool.
  pool.fill(0, used, used + count);
  used += count;
  return id;
}
