/**
 * Encodes commands and the records of runs with the generated code, but without the writer of protobufjs, which allocates four buffers for
 * a message and makes seven calls for a field. A test compares the two.
 *
 * There is one writer: encoding is synchronous and calls no other code.
 */
import { BRIEF, type SlabWriter } from "../../util/slab.ts";
import { varintSize, writeVarint } from "./varint.ts";

const SCRATCH_BYTES = 4096;
/** Longest string or message that is copied in a loop. For longer ones, the call into Node pays off. */
const LOOP_BYTES_MAX = 128;
/** Room for a tag and a number. */
const SPARE_BYTES = 16;
const TWO_32 = 0x100000000;

/** The methods of a protobufjs Writer that the messages of command.proto and the records use. */
class MessageWriter {
  readonly #scratch: Buffer = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
  /** The scratch buffer, or a larger one for the current message. */
  #buffer: Buffer = this.#scratch;
  #at = 0;
  /** Positions of the lengths of the open nested messages. The array is reused. */
  readonly #forks: number[] = [];
  #depth = 0;

  /** Discards what was written. */
  reset(): void {
    this.#buffer = this.#scratch;
    this.#at = 0;
    this.#depth = 0;
  }

  uint32(value: number): this {
    if (this.#at + SPARE_BYTES > this.#buffer.length) this.#grow(0);
    const buffer = this.#buffer;
    let at = this.#at;
    let rest = value >>> 0;
    for (; rest >= 0x80; rest >>>= 7, at += 1) buffer[at] = rest | 0x80;
    buffer[at] = rest;
    this.#at = at + 1;
    return this;
  }

  /** Follows a tag, which has made room for it. */
  uint64(value: number): this {
    const buffer = this.#buffer;
    let at = this.#at;
    let low = value >>> 0;
    let high = ((value - low) / TWO_32) >>> 0;
    for (; high > 0 || low >= 0x80; at += 1) {
      buffer[at] = low | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    buffer[at] = low;
    this.#at = at + 1;
    return this;
  }

  /** Follows a tag, which has made room for it. */
  double(value: number): this {
    this.#at = this.#buffer.writeDoubleLE(value, this.#at);
    return this;
  }

  bool(value: boolean): this {
    return this.uint32(value ? 1 : 0);
  }

  uint32s(values: readonly number[]): this {
    this.fork();
    for (const value of values) this.uint32(value);
    return this.ldelim();
  }

  bytes(value: Uint8Array): this {
    const { length } = value;
    this.uint32(length);
    if (this.#at + length > this.#buffer.length) this.#grow(length);
    this.#buffer.set(value, this.#at);
    this.#at += length;
    return this;
  }

  string(value: string): this {
    const { length } = value;
    const buffer = this.#buffer;
    const start = this.#at + 1;
    if (length < LOOP_BYTES_MAX && start + length <= buffer.length) {
      let index = 0;
      for (; index < length && value.charCodeAt(index) < 0x80; index += 1) {
        buffer[start + index] = value.charCodeAt(index);
      }
      if (index === length) {
        buffer[start - 1] = length;
        this.#at = start + length;
        return this;
      }
    }
    const size = Buffer.byteLength(value);
    this.uint32(size);
    if (this.#at + size > this.#buffer.length) this.#grow(size);
    this.#at += this.#buffer.write(value, this.#at, size);
    return this;
  }

  /** Opens a nested message, with one byte for its length. Follows a tag. */
  fork(): this {
    this.#forks[this.#depth] = this.#at;
    this.#depth += 1;
    this.#at += 1;
    return this;
  }

  /** Closes a nested message, and moves it if its length takes more than one byte. */
  ldelim(): this {
    this.#depth -= 1;
    const start = (this.#forks[this.#depth] ?? 0) + 1;
    const length = this.#at - start;
    if (length >= 0x80) {
      if (this.#at + SPARE_BYTES > this.#buffer.length) this.#grow(0);
      this.#buffer.copyWithin(start + varintSize(length) - 1, start, this.#at);
    }
    this.#at = writeVarint(this.#buffer, start - 1, length) + length;
    return this;
  }

  /** Returns a copy of the message. */
  finish(slabs: SlabWriter): Uint8Array {
    const size = this.#at;
    const buffer = this.#buffer;
    const piece = slabs.start(size);
    if (size > LOOP_BYTES_MAX) piece.bytes(buffer.subarray(0, size));
    else {
      for (let at = 0; at < size; at += 1) piece.buffer[piece.at + at] = buffer[at] ?? 0;
      piece.at += size;
    }
    this.#buffer = this.#scratch;
    return piece.finish();
  }

  /** Makes room for `bytes` more. */
  #grow(bytes: number): void {
    const larger = Buffer.allocUnsafeSlow(2 * this.#at + bytes + SCRATCH_BYTES);
    this.#buffer.copy(larger, 0, 0, this.#at);
    this.#buffer = larger;
  }
}

const writer = new MessageWriter();

/** Encodes a message, given its generated class. Its numbers must not be Longs. */
export function encodeMessage<Wire>(
  message: { encode(wire: Wire, writer?: never): unknown },
  wire: NoInfer<Wire>,
  slabs: SlabWriter = BRIEF,
): Uint8Array {
  writer.reset();
  message.encode(wire, writer as never);
  return writer.finish(slabs);
}
