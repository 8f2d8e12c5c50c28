/**
 * The writer and the reader behind all generated code (scripts/gen.mjs). They produce and accept
 * the same bytes as those of protobufjs, whose writer makes seven calls for a field and whose
 * reader allocates two objects for a 64-bit number. A test compares them for every message. With
 * the library's own, a step costs about 5 % more (docs/internals/performance.md).
 * Only batches and history records, which wrap encoded commands, are encoded without generated
 * code.
 */
import protobuf from "protobufjs/minimal.js";
import { BRIEF, latin1Of, type SlabWriter } from "./slab.ts";

const SCRATCH_BYTES = 4096;
/** Longest string or message that is copied in a loop. For longer ones, calling Node pays off. */
const LOOP_BYTES_MAX = 127;
/** Bytes fields of this size or more are copied only once, into the finished message. */
const LARGE_BYTES_MIN = 512;
/** Capacity for a tag, a number and a short string. */
const SPARE_BYTES = 16 + LOOP_BYTES_MAX;
/** In place of a tag, for a value that has none. */
export const NO_TAG = 0;
const TWO_32 = 0x100000000;

/** Writes one message. Each method writes a field, with a tag of one or two bytes. */
export class MessageWriter {
  static #idle: MessageWriter | null = null;
  readonly #scratch: Buffer = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
  /** The scratch buffer, or a larger one for the current message. */
  #buffer: Buffer = this.#scratch;
  #at = 0;
  /** For each open nested message: where it starts, and `#largeBytes` at that moment. */
  readonly #forks: number[] = [];
  #depth = 0;
  /** The large fields, which are not in the buffer, and the positions where they belong. */
  #large: { at: number; readonly bytes: Uint8Array }[] = [];
  #largeBytes = 0;

  /** Returns an empty writer. It is reused after `finish`. */
  static create(): MessageWriter {
    const writer = MessageWriter.#idle ?? new MessageWriter();
    MessageWriter.#idle = null;
    return writer;
  }

  /** Writes an integer field, and leaves `SPARE_BYTES` of capacity from its start. */
  varint(tag: number, value: number): this {
    if (this.#at + SPARE_BYTES > this.#buffer.length) this.#grow();
    const buffer = this.#buffer;
    let at = this.#at;
    if (tag >= 0x80) {
      buffer[at++] = tag | 0x80;
      buffer[at++] = tag >>> 7;
    } else if (tag !== NO_TAG) buffer[at++] = tag;
    let low = value >>> 0;
    let high = low === value ? 0 : ((value - low) / TWO_32) >>> 0;
    for (; high > 0 || low >= 0x80; high >>>= 7) {
      buffer[at++] = low | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
    }
    buffer[at] = low;
    this.#at = at + 1;
    return this;
  }

  /** Writes a packed list of integers. */
  varints(tag: number, values: readonly number[]): this {
    this.fork(tag);
    for (const value of values) this.varint(NO_TAG, value);
    return this.ldelim();
  }

  fixed32(tag: number, value: number): this {
    this.varint(tag, 0);
    this.#at = this.#buffer.writeInt32LE(value | 0, this.#at - 1);
    return this;
  }

  fixed64(tag: number, value: number): this {
    return this.fixed32(tag, value).fixed32(NO_TAG, value / TWO_32);
  }

  double(tag: number, value: number): this {
    this.varint(tag, 0);
    this.#at = this.#buffer.writeDoubleLE(value, this.#at - 1);
    return this;
  }

  /** The bytes must not change before `finish`. With `NO_TAG`, they get no length either. */
  bytes(tag: number, bytes: Uint8Array): this {
    const { length } = bytes;
    if (tag !== NO_TAG) this.varint(tag, length);
    if (length >= LARGE_BYTES_MIN) {
      this.#large.push({ at: this.#at, bytes });
      this.#largeBytes += length;
      return this;
    }
    if (this.#at + length > this.#buffer.length) this.#grow();
    this.#buffer.set(bytes, this.#at);
    this.#at += length;
    return this;
  }

  string(tag: number, value: string): this {
    const { length } = value;
    if (length > LOOP_BYTES_MAX) return this.bytes(tag, Buffer.from(value));
    const start = this.#at;
    this.varint(tag, length);
    const buffer = this.#buffer;
    const at = this.#at;
    let allBits = 0;
    for (let index = 0; index < length; index += 1) {
      allBits |= buffer[at + index] = value.charCodeAt(index);
    }
    const isAscii = allBits < 0x80;
    this.#at = isAscii ? at + length : start;
    return isAscii ? this : this.bytes(tag, Buffer.from(value));
  }

  /** Opens a nested message, with one byte for its length. */
  fork(tag: number): this {
    this.varint(tag, 0);
    this.#forks[this.#depth++] = this.#at;
    this.#forks[this.#depth++] = this.#largeBytes;
    return this;
  }

  /** Closes a nested message, and moves it if its length takes more than one byte. */
  ldelim(): this {
    const largeBefore = this.#forks[--this.#depth] ?? 0;
    const start = this.#forks[--this.#depth] ?? 0;
    const end = this.#at;
    const length = end - start + this.#largeBytes - largeBefore;
    if (length < 0x80) {
      this.#buffer[start - 1] = length;
      return this;
    }
    const shift = Math.floor((31 - Math.clz32(length)) / 7);
    if (end + SPARE_BYTES > this.#buffer.length) this.#grow();
    this.#buffer.copyWithin(start + shift, start, end);
    for (let index = this.#large.length - 1; index >= 0; index -= 1) {
      const large = this.#large[index];
      if (large === undefined || large.at < start) break;
      large.at += shift;
    }
    this.#at = start - 1;
    this.varint(NO_TAG, length);
    this.#at = end + shift;
    return this;
  }

  /** Returns the message, which is a piece of a slab if it is small. */
  finish(slabs: SlabWriter = BRIEF): Uint8Array {
    const piece = slabs.start(this.#at + this.#largeBytes);
    let from = 0;
    if (this.#largeBytes > 0) {
      for (const { at, bytes } of this.#large) {
        this.#copy(piece, from, at);
        piece.bytes(bytes);
        from = at;
      }
      this.#large = [];
      this.#largeBytes = 0;
    }
    this.#copy(piece, from, this.#at);
    this.#buffer = this.#scratch;
    this.#at = 0;
    MessageWriter.#idle = this;
    return piece.finish();
  }

  #copy(piece: SlabWriter, from: number, end: number): void {
    const buffer = this.#buffer;
    if (end - from > LOOP_BYTES_MAX) {
      return piece.bytes(new Uint8Array(buffer.buffer, from, end - from));
    }
    const { buffer: target, at } = piece;
    for (let index = from; index < end; index += 1) target[at + index - from] = buffer[index] ?? 0;
    piece.at = at + end - from;
  }

  #grow(): void {
    const larger = Buffer.allocUnsafeSlow(2 * this.#buffer.length);
    this.#buffer.copy(larger, 0, 0, this.#at);
    this.#buffer = larger;
  }
}

/** The result is typed to fit the methods that it overrides, which promise a Long. */
function numberOf({ low, high }: protobuf.Long): never {
  return ((high >>> 0) * TWO_32 + (low >>> 0)) as never;
}

/** Reads messages. Whatever is unusual or malformed is left to the methods of protobufjs. */
export class MessageReader extends protobuf.Reader {
  /** The memory of `buf`. Read at most once, because that calls into C++. */
  declare private memory: ArrayBufferLike | null;

  constructor(bytes: Uint8Array, from = 0, end: number = bytes.length) {
    super(bytes);
    this.pos = from;
    this.len = end;
    this.memory = null;
  }

  /** Returns a number instead of a Long. From 2^53 on it is not a safe integer. */
  override uint64(): never {
    const { buf, pos } = this;
    const end = Math.min(this.len, pos + 7);
    let value = 0;
    for (let at = pos, factor = 1; at < end; at += 1, factor *= 0x80) {
      const byte = buf[at] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte >= 0x80) continue;
      this.pos = at + 1;
      return value as never;
    }
    return numberOf(super.uint64());
  }

  override fixed64(): never {
    return numberOf(super.fixed64());
  }

  /** Returns a view, and never a Buffer, whose `slice()` returns a view instead of a copy. */
  override bytes(): Uint8Array {
    let length = this.buf[this.pos] ?? 0x80;
    if (length < 0x80) this.pos += 1;
    else length = this.size();
    const start = this.pos;
    // Throws the error of protobufjs for a field that is cut off.
    if (start + length > this.len) this.skip(length);
    this.pos = start + length;
    this.memory ??= this.buf.buffer;
    return new Uint8Array(this.memory, this.buf.byteOffset + start, length);
  }

  /** Decodes ASCII in one call: strings concatenated from characters are slow to hash. */
  override stringVerify(): string {
    const { buf, pos } = this;
    const length = buf[pos] ?? 0x80;
    const end = pos + 1 + length;
    let allBits = end > this.len ? 0x80 : length;
    for (let at = pos + 1; at < end && allBits < 0x80; at += 1) allBits |= buf[at] ?? 0;
    if (allBits >= 0x80) return super.stringVerify();
    this.pos = end;
    this.memory ??= buf.buffer;
    return latin1Of(this.memory, buf.byteOffset + pos + 1, buf.byteOffset + end);
  }
}
