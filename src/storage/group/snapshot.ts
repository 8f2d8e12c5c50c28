/**
 * GroupSnapshot is the state of a group at one applied index. All of it is read from one snapshot
 * of the database, so rows, index, term and configuration agree, whatever is saved meanwhile.
 *
 * Invariants: a chunk has the same bytes however often it is read. Nothing is held open between two
 * chunks, so closing never waits for a reader.
 */
import {
  MalformedBytesError,
  SnapshotFailedError,
  StorageCorruptedError,
} from "../../errors/index.ts";
import { raftwork } from "../../gen/raftwork.js";
import type { StateRow } from "../../model/state-reader.ts";
import { bytes, decodeWith, text, uint64 } from "../../model/wire.ts";
import type { ConfState } from "../../raft/types.ts";
import { invariant } from "../../util/assert.ts";
import { seal, unseal } from "../base/checksum.ts";
import { groupMetaKey, prefixRange, statePrefix } from "../base/keys.ts";
import { decodeGroupRecord, type GroupRecord } from "../journal/records.ts";
import type { KeyValueSnapshot } from "../table/key-value-store.ts";

/** What GroupSnapshot needs. */
interface GroupSnapshotOptions {
  /** View of the database. It belongs to the snapshot from now on. */
  readonly view: KeyValueSnapshot;
  readonly group: number;
  /** Data directory, for messages. */
  readonly location: string;
  /** Size of a chunk in bytes. Only a chunk with a single row may be larger. */
  readonly chunkBytes: number;
}

/** Where a chunk begins. */
interface ChunkStart {
  /** Its first key; "" for the first chunk. */
  readonly key: string;
  /** Number of rows in all earlier chunks. */
  readonly rowsBefore: number;
}

/** Approximate bytes that a row adds to a chunk beside its key and value. */
const ROW_OVERHEAD_BYTES = 12;

/** The state of a group at one index. Must be closed. */
export class GroupSnapshot {
  readonly group: number;
  readonly index: number;
  readonly term: number;
  /** Configuration at `index`. */
  readonly confState: ConfState;
  readonly #view: KeyValueSnapshot;
  readonly #prefix: string;
  readonly #chunkBytes: number;
  /** Known starts of chunks. The last one is that of the chunk after those that were read. */
  readonly #starts: ChunkStart[] = [{ key: "", rowsBefore: 0 }];
  /** Number of the last chunk; null until it was read. */
  #lastNumber: number | null = null;
  readonly #reading = new Set<Promise<unknown>>();
  #closing: Promise<void> | null = null;

  /** @throws {StorageCorruptedError} when the database contradicts itself. */
  constructor({ view, group, location, chunkBytes }: GroupSnapshotOptions) {
    const record = readRecord(view, group, location);
    this.group = group;
    this.index = record.appliedIndex;
    this.term = record.appliedTerm;
    this.confState = record.confState;
    this.#view = view;
    this.#prefix = statePrefix(record);
    this.#chunkBytes = chunkBytes;
  }

  /**
   * Returns the chunks from number `from` to the last one.
   *
   * @throws {SnapshotFailedError} at the next chunk after the snapshot was closed.
   */
  async *chunks(from = 0): AsyncGenerator<Uint8Array> {
    for (let number = from; ; number += 1) {
      const chunk = await this.chunk(number);
      if (chunk === null) return;
      yield chunk;
    }
  }

  /**
   * Returns one chunk; null past the last one. @throws {SnapshotFailedError} when the snapshot is
   * closed.
   */
  async chunk(number: number): Promise<Uint8Array | null> {
    invariant(Number.isSafeInteger(number) && number >= 0, `chunk ${number}`);
    // Earlier chunks that were not read here have to be read first, to find where they end.
    while (this.#starts.length <= number && this.#lastNumber === null) {
      await this.#guarded(this.#starts.length - 1);
    }
    if (this.#lastNumber !== null && number > this.#lastNumber) return null;
    return this.#guarded(number);
  }

  /** Frees the view of the database. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    while (this.#reading.size > 0) await Promise.allSettled(this.#reading);
    await this.#view.close();
  }

  async #guarded(number: number): Promise<Uint8Array> {
    if (this.#closing !== null) {
      throw new SnapshotFailedError({ group: this.group, reason: "it was given up by its sender" });
    }
    const reading = this.#read(number);
    this.#reading.add(reading);
    try {
      return await reading;
    } finally {
      this.#reading.delete(reading);
    }
  }

  async #read(number: number): Promise<Uint8Array> {
    const start = this.#starts[number];
    invariant(start !== undefined, () => `the start of chunk ${number} is not known`);
    const { rows, next } = await this.#rowsFrom(start.key);
    const rowsThrough = start.rowsBefore + rows.length;
    if (next === null) this.#lastNumber = number;
    else this.#starts[number + 1] = { key: next, rowsBefore: rowsThrough };
    return encodeChunk(
      { group: this.group, index: this.index, number },
      {
        keys: rows.map(({ key }) => key),
        values: rows.map(({ value }) => value),
        isLast: next === null,
        rowsThrough,
      },
    );
  }

  /** Returns the rows of a chunk, and the key of the next row. */
  async #rowsFrom(from: string): Promise<{ rows: StateRow[]; next: string | null }> {
    const prefix = this.#prefix;
    const rows: StateRow[] = [];
    let size = 0;
    const range = { gte: prefix + from, lt: prefixRange(prefix).lt };
    for await (const page of this.#view.scan(range)) {
      for (const row of page) {
        const key = row.key.slice(prefix.length);
        size += Buffer.byteLength(key) + row.value.length + ROW_OVERHEAD_BYTES;
        if (size > this.#chunkBytes && rows.length > 0) return { rows, next: key };
        rows.push({ key, value: row.value });
      }
    }
    return { rows, next: null };
  }
}

function readRecord(view: KeyValueSnapshot, group: number, location: string): GroupRecord {
  const value = view.get(groupMetaKey(group));
  if (value === undefined) {
    throw new StorageCorruptedError({
      dataDir: location,
      found: `the record of group ${group} is missing`,
    });
  }
  return decodeGroupRecord(value, group);
}

// The byte format of snapshots between nodes: a header in the message of the core, and chunks of
// rows.
//
// Invariant: a decoded chunk is the expected one, of the expected group, index and number, and its
// bytes are those that were encoded.

/** What a sender says about a snapshot beside index, term and configuration. */
export interface SnapshotHeader {
  /** Id of the snapshot. Chunks with the same id and number have the same bytes. */
  readonly snapshotId: number;
  /** Log clock of the sender in ms. Not before the machine time of the state. */
  readonly machineTime: number;
}

/** Identifies a chunk. */
interface ChunkPosition {
  readonly group: number;
  /** Applied index of the state. */
  readonly index: number;
  /** Number of the chunk, from 0. */
  readonly number: number;
}

/** Some rows of a state, in the order of their keys. */
export interface SnapshotChunk {
  readonly keys: readonly string[];
  readonly values: readonly Uint8Array[];
  readonly isLast: boolean;
  /** Number of rows in this chunk and all earlier ones. */
  readonly rowsThrough: number;
}

/** Encodes a header. */
export function encodeSnapshotHeader(header: SnapshotHeader): Uint8Array {
  return raftwork.SnapshotHeader.encode(header).finish();
}

/** Decodes a header. @throws {MalformedBytesError} when the bytes are not a header. */
export function decodeSnapshotHeader(encoded: Uint8Array): SnapshotHeader {
  const header = decodeWith("snapshot header", () => raftwork.SnapshotHeader.decode(encoded));
  return {
    snapshotId: uint64(header.snapshotId, "snapshot.snapshotId"),
    machineTime: uint64(header.machineTime, "snapshot.machineTime"),
  };
}

/** Encodes a chunk, with its checksum. */
export function encodeChunk(place: ChunkPosition, chunk: SnapshotChunk): Uint8Array {
  const { group, index, number } = place;
  const { keys, values, isLast, rowsThrough } = chunk;
  const record = {
    group,
    index,
    number,
    keys: [...keys],
    values: [...values],
    isLast,
    rowsThrough,
  };
  return seal(nameOf(place), raftwork.SnapshotChunk.encode(record).finish());
}

/**
 * Decodes a chunk. Its values are views into `encoded`.
 *
 * @throws {MalformedBytesError} when the bytes are damaged, or are not the expected chunk.
 */
export function decodeChunk(encoded: Uint8Array, expected: ChunkPosition): SnapshotChunk {
  const content = unseal(nameOf(expected), encoded);
  if (content === undefined) {
    throw new MalformedBytesError({
      field: nameOf(expected),
      expected: "that chunk with its checksum",
      found: `${encoded.length} other bytes`,
    });
  }
  const record = decodeWith("snapshot chunk", () => raftwork.SnapshotChunk.decode(content));
  expectNumber("chunk.group", uint64(record.group, "chunk.group"), expected.group);
  expectNumber("chunk.index", uint64(record.index, "chunk.index"), expected.index);
  expectNumber("chunk.number", uint64(record.number, "chunk.number"), expected.number);
  const keys = (record.keys ?? []).map((key) => text(key, "chunk.keys"));
  const values = (record.values ?? []).map((value) => bytes(value, "chunk.values"));
  expectNumber("count of chunk.values", values.length, keys.length);
  return {
    keys,
    values,
    isLast: record.isLast ?? false,
    rowsThrough: uint64(record.rowsThrough, "chunk.rowsThrough"),
  };
}

/** The part of the checksum that tells chunks with the same rows apart. */
function nameOf({ group, index, number }: ChunkPosition): string {
  return `chunk ${number} of the snapshot of group ${group} at ${index}`;
}

function expectNumber(field: string, found: number, expected: number): void {
  if (found !== expected) {
    throw new MalformedBytesError({ field, expected: `${expected}`, found: `${found}` });
  }
}
