/**
 * Slabs are large buffers from which small pieces of memory are allocated. Allocating an array for each small value costs more than
 * writing the value, and so does each view. So a piece is written directly in its slab, and one view is created at the end.
 *
 * Caveat: a slab stays in memory as long as any of its pieces. Copy long-lived bytes with {@link ownCopy}.
 */
import { InvariantError } from "./assert.ts";

const SLAB_BYTES = 16 * 1024;
/** Largest piece that is allocated from a slab, in bytes. */
const PIECE_BYTES_MAX = 4096;
/** Longest ASCII string that is copied in a loop. For longer ones, the call into Node pays off. */
const LOOP_CHARACTERS_MAX = 48;

/** The current slab for pieces of a similar lifetime. */
export interface Slabs {
  slab: Buffer;
  used: number;
}

const BRIEF: Slabs = { slab: Buffer.allocUnsafeSlow(SLAB_BYTES), used: 0 };
/**
 * For rows that stay in memory until the next save. Their slabs reach the old generation, where only a full collection frees them, so they
 * share none with the pieces of steps.
 */
export const UNTIL_SAVED: Slabs = { slab: Buffer.allocUnsafeSlow(SLAB_BYTES), used: 0 };

/** Copies bytes into their own memory. Use it for long-lived bytes: a view keeps its whole slab or row alive. */
export function ownCopy(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/** Returns a string with one character for each of the bytes from `begin` to `end`. */
export function latin1Of(bytes: Uint8Array, begin: number, end: number): string {
  const { buffer, byteOffset } = bytes;
  // Most bytes were just written, and the slab is a Buffer already.
  const { slab } = BRIEF;
  const whole = buffer === slab.buffer ? slab : Buffer.from(buffer);
  return whole.toString("latin1", byteOffset + begin, byteOffset + end);
}

/** Reused for every id. */
const idBytes: Buffer = Buffer.alloc(16);

/** Formats an id in hexadecimal. One of 16 bytes needs no Buffer of its own. */
export function hexOfId(id: Uint8Array): string {
  if (id.length !== idBytes.length) return Buffer.from(id).toString("hex");
  idBytes.set(id);
  return idBytes.toString("hex");
}

/** A piece of memory that is written sequentially. Unwritten bytes are uninitialized. */
export class Piece {
  // The fields are only declared, because initializers would add a function call to each of several pieces a step.
  /** The buffer that contains the piece, and possibly others. */
  declare readonly buffer: Buffer;
  /** Position in the buffer of the next byte. */
  declare at: number;
  declare private readonly begin: number;
  declare private readonly size: number;

  /** Allocates a piece of `size` bytes. */
  constructor(size: number, slabs: Slabs = BRIEF) {
    if (size > PIECE_BYTES_MAX) {
      this.buffer = Buffer.allocUnsafeSlow(size);
      this.begin = 0;
    } else {
      if (slabs.used + size > SLAB_BYTES) {
        slabs.slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
        slabs.used = 0;
      }
      this.buffer = slabs.slab;
      this.begin = slabs.used;
      // Pieces are word-aligned, which makes copying fastest.
      slabs.used = (slabs.used + size + 7) & ~7;
    }
    this.at = this.begin;
    this.size = size;
  }

  byte(value: number): void {
    this.buffer[this.at] = value;
    this.at += 1;
  }

  bytes(value: Uint8Array): void {
    this.buffer.set(value, this.at);
    this.at += value.length;
  }

  /** Writes four bytes, little-endian. */
  uint32(value: number): void {
    const { buffer, at } = this;
    buffer[at] = value;
    buffer[at + 1] = value >>> 8;
    buffer[at + 2] = value >>> 16;
    buffer[at + 3] = value >>> 24;
    this.at = at + 4;
  }

  /** Writes a one-byte protobuf tag and a varint: the value of a number field, or the length of any other. */
  field(tag: number, value: number): void {
    const { buffer } = this;
    let { at } = this;
    buffer[at] = tag;
    let rest = value;
    // Bit operators would truncate numbers above 2^31, so this divides.
    for (at += 1; rest >= 0x80; at += 1) {
      buffer[at] = (rest % 0x80) + 0x80;
      rest = Math.floor(rest / 0x80);
    }
    buffer[at] = rest;
    this.at = at + 1;
  }

  /** Writes a string whose UTF-8 form has `size` bytes. */
  text(value: string, size: number): void {
    const { buffer, at } = this;
    // A string with as many bytes as characters is all ASCII.
    if (size !== value.length) buffer.write(value, at, size, "utf8");
    else if (size > LOOP_CHARACTERS_MAX) buffer.write(value, at, size, "latin1");
    else for (let index = 0; index < size; index += 1) buffer[at + index] = value.charCodeAt(index);
    this.at = at + size;
  }

  /** Returns the written bytes. Never a Buffer, whose `slice()` returns a view instead of a copy. */
  finish(): Uint8Array {
    const { buffer } = this;
    const begin = this.begin;
    if (this.at !== begin + this.size) {
      throw new InvariantError(`${this.at - begin} of ${this.size} bytes were written`);
    }
    return new Uint8Array(buffer.buffer, buffer.byteOffset + begin, this.size);
  }
}
