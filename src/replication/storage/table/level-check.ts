/**
 * Checks a LevelDB directory before LevelDB opens it: the manifest, the tables and the write-ahead
 * files. LevelDB silently drops what it cannot read, and creates a new database when files are
 * missing. Either destroys the evidence of corruption.
 *
 * Invariant: the check modifies nothing.
 */

import { join } from "node:path";
import { errorMessage } from "../../../errors/base.ts";
import { type OpenFile, open, readdir, readFile } from "../../../util/system/files.ts";
import { crc32c, isLost, LevelDamage, maskCrc, scanLevelLog } from "./level-log.ts";

/** Bytes of a sequence number and a count of rows. */
const BATCH_HEADER_BYTES = 12;
/** Tag of a put. A deletion has the tag 0. */
const PUT = 1;

/** "missing" when there is no database yet, "intact" when LevelDB may open it. */
export type LevelState = "missing" | "intact";

/**
 * Checks the database in `directory`.
 *
 * @throws {LevelDamage} when a crash cannot explain its state.
 */
export async function checkLevelDirectory(directory: string): Promise<LevelState> {
  const names = await namesIn(directory);
  if (!names.includes("CURRENT")) {
    const orphan = names.find((name) => /^\d+\.(?:log|ldb|sst)$/.test(name));
    if (orphan === undefined) return "missing";
    throw new LevelDamage(`the file CURRENT is missing, but ${orphan} exists`);
  }
  const manifest = await readLevelManifest(directory);
  await checkTables(directory, names, manifest);
  await checkWriteAheadFiles(directory, names, manifest);
  return "intact";
}

async function namesIn(directory: string): Promise<string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}

async function checkTables(
  directory: string,
  names: readonly string[],
  manifest: LevelManifest,
): Promise<void> {
  const found = new Map<number, string>();
  for (const name of names) {
    const match = /^(\d+)\.(?:ldb|sst)$/.exec(name);
    if (match !== null) found.set(Number(match[1]), name);
  }
  for (const [number, bytes] of manifest.tables) {
    const name = found.get(number);
    if (name === undefined) throw new LevelDamage(`table ${number} is missing`);
    await withFileName(name, () => checkLevelTable(join(directory, name), bytes));
  }
}

/**
 * Checks all write-ahead files that LevelDB will read. Each record is one batch, which starts with
 * the sequence number of its first row and its row count. That reveals a missing record.
 */
async function checkWriteAheadFiles(
  directory: string,
  names: readonly string[],
  manifest: LevelManifest,
): Promise<void> {
  const { logNumber, previousLogNumber } = manifest;
  const files = names
    .map((name) => ({ name, number: Number(/^(\d+)\.log$/.exec(name)?.[1] ?? -1) }))
    .filter(({ number }) => number >= 0)
    .filter(({ number }) => number >= logNumber || number === previousLogNumber)
    .sort((one, other) => one.number - other.number);
  if (logNumber > 0 && !files.some(({ number }) => number === logNumber)) {
    throw new LevelDamage(
      `the write-ahead file ${logNumber}, which ${manifest.name} names, is missing`,
    );
  }
  let torn: string | null = null;
  let expected: number | null = null;
  const buffer = new RecordBuffer();
  for (const { name } of files) {
    await withFileName(name, async () => {
      const { records, tornAt } = scanLevelLog(
        await readFile(join(directory, name)),
        (fragments, offset) => {
          const { sequence, count } = readBatch(buffer.of(fragments), offset);
          // The tables may already hold batches from this file, so its first batch may be older
          // than `lastSequence`.
          const isExpected =
            expected === null ? sequence <= manifest.lastSequence + 1 : sequence === expected;
          if (!isExpected) {
            const expectedSequence = expected ?? manifest.lastSequence + 1;
            throw new LevelDamage(
              `the batch at ${offset} has sequence number ${sequence}, expected ${expectedSequence}`,
            );
          }
          expected = sequence + count;
        },
      );
      if (records > 0 && torn !== null) {
        throw new LevelDamage(`it has ${records} records after the incomplete one in ${torn}`);
      }
      if (tornAt !== null) torn = name;
    });
  }
}

/**
 * Concatenates the fragments of a record into a reused buffer, because allocating costs more than
 * copying.
 */
class RecordBuffer {
  #memory = Buffer.alloc(0);

  /** Returns the record. It is valid until the next call. */
  of(fragments: readonly Uint8Array[]): Uint8Array {
    const [first] = fragments;
    if (fragments.length === 1 && first !== undefined) return first;
    const length = fragments.reduce((sum, fragment) => sum + fragment.length, 0);
    if (this.#memory.length < length) this.#memory = Buffer.allocUnsafeSlow(2 * length);
    let at = 0;
    for (const fragment of fragments) {
      this.#memory.set(fragment, at);
      at += fragment.length;
    }
    return this.#memory.subarray(0, length);
  }
}

/** Reads a batch and checks its row count against its header. */
function readBatch(bytes: Uint8Array, offset: number): { sequence: number; count: number } {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.length < BATCH_HEADER_BYTES) {
    throw new LevelDamage(`the batch at ${offset} is too short`);
  }
  const sequence = view.getUint32(4, true) * 0x100000000 + view.getUint32(0, true);
  const count = view.getUint32(8, true);
  const reader = new ByteReader(bytes, BATCH_HEADER_BYTES);
  let rows = 0;
  for (; !reader.isAtEnd; rows += 1) {
    const tag = reader.varint();
    if (tag > PUT) throw new LevelDamage(`a row of the batch at ${offset} has the tag ${tag}`);
    reader.skipLengthPrefixed();
    if (tag === PUT) reader.skipLengthPrefixed();
  }
  if (rows !== count) {
    throw new LevelDamage(`the batch at ${offset} has ${rows} rows, expected ${count}`);
  }
  return { sequence, count };
}

/**
 * Adds the file name to any corruption that `check` finds. A lost file also counts as corruption.
 */
async function withFileName(name: string, check: () => Promise<void>): Promise<void> {
  try {
    await check();
  } catch (cause) {
    if (!(cause instanceof LevelDamage || isLost(cause))) throw cause;
    const found = errorMessage(cause);
    throw new LevelDamage(`the file ${name}: ${found}`, { cause });
  }
}

// The manifest: lists the live tables, the live write-ahead files, and the last sequence number in
// the tables.

/** Contents of a manifest. */
interface LevelManifest {
  /** File name, such as `MANIFEST-000012`. */
  readonly name: string;
  /** Lowest number of a live write-ahead file; 0 if none has been created yet. */
  readonly logNumber: number;
  /** Number of one more live write-ahead file; 0 for none. */
  readonly previousLogNumber: number;
  /** Highest sequence number in the tables. */
  readonly lastSequence: number;
  /** Size of each live table in bytes, by table number. */
  readonly tables: ReadonlyMap<number, number>;
}

/** Tags of a version edit. */
const COMPARATOR = 1;
const LOG_NUMBER = 2;
const NEXT_FILE_NUMBER = 3;
const LAST_SEQUENCE = 4;
const COMPACT_POINTER = 5;
const DELETED_FILE = 6;
const NEW_FILE = 7;
const PREVIOUS_LOG_NUMBER = 9;

interface Draft {
  logNumber: number;
  previousLogNumber: number;
  lastSequence: number;
  readonly tables: Map<number, number>;
}

/**
 * Reads the manifest that the file CURRENT names.
 *
 * @throws {LevelDamage} when the manifest is lost, or either file is malformed.
 */
export async function readLevelManifest(directory: string): Promise<LevelManifest> {
  const current = await readFile(join(directory, "CURRENT"), "latin1");
  if (!/^MANIFEST-\d{6,}\n$/.test(current)) {
    throw new LevelDamage(`the file CURRENT does not name a manifest (${current.length} bytes)`);
  }
  const name = current.trimEnd();
  const file = await readFile(join(directory, name)).catch((cause: unknown) => {
    if (!isLost(cause)) throw cause;
    throw new LevelDamage(`the file ${name}, which CURRENT names, cannot be read`, { cause });
  });
  const draft: Draft = { logNumber: 0, previousLogNumber: 0, lastSequence: 0, tables: new Map() };
  try {
    const { records } = scanLevelLog(file, (fragments) => {
      readEdit(new ByteReader(Buffer.concat(fragments)), draft);
    });
    if (records === 0) throw new LevelDamage("it has no records");
  } catch (cause) {
    if (!(cause instanceof LevelDamage)) throw cause;
    throw new LevelDamage(`the file ${name}: ${cause.message}`, { cause });
  }
  return { name, ...draft };
}

function readEdit(reader: ByteReader, draft: Draft): void {
  while (!reader.isAtEnd) {
    const tag = reader.varint();
    switch (tag) {
      case COMPARATOR:
        reader.lengthPrefixed();
        break;
      case LOG_NUMBER:
        draft.logNumber = reader.varint();
        break;
      case NEXT_FILE_NUMBER:
        reader.varint();
        break;
      case LAST_SEQUENCE:
        draft.lastSequence = reader.varint();
        break;
      case COMPACT_POINTER:
        reader.varint();
        reader.lengthPrefixed();
        break;
      case DELETED_FILE:
        reader.varint();
        draft.tables.delete(reader.varint());
        break;
      case NEW_FILE: {
        reader.varint();
        const number = reader.varint();
        draft.tables.set(number, reader.varint());
        reader.lengthPrefixed();
        reader.lengthPrefixed();
        break;
      }
      case PREVIOUS_LOG_NUMBER:
        draft.previousLogNumber = reader.varint();
        break;
      default:
        throw new LevelDamage(`an edit has the unknown tag ${tag}`);
    }
  }
}

// Tables: classic-level verifies no checksums on reads, so a flipped bit in a key, an index or a
// filter silently loses rows. Every block is therefore checked once, when the database opens.
//
// A table has data blocks, a filter block, an index of the filters, an index of the data blocks,
// and a footer. Each block is followed by its type (1 byte) and a checksum (4). The check also
// verifies that the indexed blocks fill the file without gaps, so that every byte is covered by a
// checksum.

const FOOTER_BYTES = 48;
const TRAILER_BYTES = 5;
/** Type of a compressed block. All others have the type 0. */
const SNAPPY = 1;
/** A key in a table ends with its sequence number and type. */
const KEY_SUFFIX_BYTES = 8;
const MAGIC_LOW = 0x8b80fb57;
const MAGIC_HIGH = 0xdb477524;
/** Bytes that are read at a time. */
const CHUNK_BYTES = 1024 * 1024;

/** Position and size of a block; `size` does not count its trailer. */
interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

/**
 * Reads a whole table and checks it.
 *
 * @throws {LevelDamage} when any byte is not as it was written.
 */
export async function checkLevelTable(path: string, expectedBytes: number): Promise<void> {
  const file = await open(path, "r");
  try {
    const { size } = await file.stat();
    if (size !== expectedBytes) throw new LevelDamage(`it has ${size} bytes, not ${expectedBytes}`);
    if (size < FOOTER_BYTES) throw new LevelDamage(`it has only ${size} bytes`);
    const footer = readFooter(await readAt(file, size - FOOTER_BYTES, FOOTER_BYTES));
    const filters = handlesOf(await readBlock(file, footer.filterIndex, size));
    const blocks = handlesOf(await readBlock(file, footer.index, size));
    const all = [...blocks, ...filters, footer.filterIndex, footer.index];
    await checkBlocks(file, all, size - FOOTER_BYTES);
  } finally {
    await file.close();
  }
}

/**
 * Visits every version of every row in a table, in key order. Returns false if the table has no
 * footer, because LevelDB is still writing it.
 *
 * @throws {LevelDamage} when a block is corrupt.
 */
export async function visitTableRows(
  path: string,
  visit: (key: string, value: Uint8Array) => void,
): Promise<boolean> {
  const file = await open(path, "r");
  try {
    const { size } = await file.stat();
    if (size < FOOTER_BYTES) return false;
    const footer = await readAt(file, size - FOOTER_BYTES, FOOTER_BYTES);
    if (!isFooter(footer)) return false;
    for (const handle of handlesOf(await readBlock(file, readFooter(footer).index, size))) {
      const reader = readEntries(await readBlock(file, handle, size));
      for (let key = Buffer.alloc(0); !reader.isAtEnd;) {
        const [shared, added, valueBytes] = [reader.varint(), reader.varint(), reader.varint()];
        key = Buffer.concat([key.subarray(0, shared), reader.take(added)]);
        visit(key.toString("utf8", 0, key.length - KEY_SUFFIX_BYTES), reader.take(valueBytes));
      }
    }
    return true;
  } finally {
    await file.close();
  }
}

/**
 * Checks that the blocks are contiguous from the first byte to `end`, and verifies their checksums.
 */
async function checkBlocks(
  file: OpenFile,
  handles: readonly BlockHandle[],
  end: number,
): Promise<void> {
  let at = 0;
  let chunk: BlockHandle[] = [];
  let chunkStart = 0;
  const inOrder = [...handles].sort((one, other) => one.offset - other.offset);
  for (const handle of inOrder) {
    if (handle.offset !== at) throw new LevelDamage(`no block of its indexes begins at ${at}`);
    at += handle.size + TRAILER_BYTES;
    if (at > end) throw new LevelDamage(`the block at ${handle.offset} is too long`);
    chunk.push(handle);
    if (at - chunkStart >= CHUNK_BYTES) {
      await checkChunk(file, chunk, { start: chunkStart, end: at });
      chunk = [];
      chunkStart = at;
    }
  }
  if (at !== end) throw new LevelDamage(`its blocks end at ${at}, not at ${end}`);
  await checkChunk(file, chunk, { start: chunkStart, end: at });
}

async function checkChunk(
  file: OpenFile,
  handles: readonly BlockHandle[],
  range: { readonly start: number; readonly end: number },
): Promise<void> {
  const bytes = await readAt(file, range.start, range.end - range.start);
  for (const handle of handles) checkBlock(bytes, handle.offset - range.start, handle);
}

function checkBlock(bytes: Uint8Array, at: number, handle: BlockHandle): void {
  const end = at + handle.size + 1;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint32(end, true) !== maskCrc(crc32c(bytes, at, end))) {
    throw new LevelDamage(`the checksum of the block at ${handle.offset} does not match`);
  }
}

async function readBlock(
  file: OpenFile,
  handle: BlockHandle,
  fileBytes: number,
): Promise<Uint8Array> {
  const bytes = handle.size + TRAILER_BYTES;
  if (handle.offset + bytes > fileBytes) {
    throw new LevelDamage(`the block at ${handle.offset} extends past the end of the file`);
  }
  const block = await readAt(file, handle.offset, bytes);
  checkBlock(block, 0, handle);
  const type = block[handle.size];
  if (type !== 0 && type !== SNAPPY) throw new LevelDamage(`a block has the type ${type}`);
  const contents = block.subarray(0, handle.size);
  return type === SNAPPY ? uncompress(contents) : contents;
}

/**
 * Decodes Snappy: the length, then literals and copies of earlier output. The two low bits of a tag
 * tell which.
 */
function uncompress(compressed: Uint8Array): Uint8Array {
  const reader = new ByteReader(compressed);
  const output = Buffer.allocUnsafe(reader.varint());
  let at = 0;
  while (!reader.isAtEnd) {
    const tag = reader.littleEndian(1);
    const [type, high] = [tag & 3, tag >> 2];
    let length = type === 1 ? (high & 7) + 4 : high + 1;
    if (type === 0 && high >= 60) length = reader.littleEndian(high - 59) + 1;
    if (at + length > output.length) throw new LevelDamage("a compressed block is too long");
    if (type === 0) {
      output.set(reader.take(length), at);
      at += length;
      continue;
    }
    const back = reader.littleEndian(1 << (type - 1)) + (type === 1 ? (high >> 3) * 256 : 0);
    if (back === 0 || back > at) throw new LevelDamage("a compressed block copies from outside");
    // A copy may overlap its own output.
    for (const end = at + length; at < end; at += 1) output[at] = output[at - back] ?? 0;
  }
  if (at < output.length) throw new LevelDamage("a compressed block is too short");
  return output;
}

function isFooter(bytes: Buffer): boolean {
  return (
    bytes.readUInt32LE(FOOTER_BYTES - 8) === MAGIC_LOW &&
    bytes.readUInt32LE(FOOTER_BYTES - 4) === MAGIC_HIGH
  );
}

function readFooter(footer: Buffer): { filterIndex: BlockHandle; index: BlockHandle } {
  if (!isFooter(footer)) throw new LevelDamage("its footer is not that of a table");
  const reader = new ByteReader(footer);
  return { filterIndex: readHandle(reader), index: readHandle(reader) };
}

function readHandle(reader: ByteReader): BlockHandle {
  const offset = reader.varint();
  return { offset, size: reader.varint() };
}

/** Returns a reader for the entries of a block, without the restart points after them. */
function readEntries(block: Uint8Array): ByteReader {
  const view = new DataView(block.buffer, block.byteOffset, block.byteLength);
  if (block.length < 4) throw new LevelDamage("an index is too short");
  const restarts = view.getUint32(block.length - 4, true);
  const entriesEnd = block.length - 4 - 4 * restarts;
  if (entriesEnd < 0) throw new LevelDamage("an index is too short");
  return new ByteReader(block.subarray(0, entriesEnd));
}

/**
 * Returns the block handles in an index block, which are its values. The prefix-compressed keys are
 * skipped.
 */
function handlesOf(block: Uint8Array): BlockHandle[] {
  const reader = readEntries(block);
  const handles: BlockHandle[] = [];
  while (!reader.isAtEnd) {
    reader.varint();
    const keyBytes = reader.varint();
    const valueBytes = reader.varint();
    reader.take(keyBytes);
    handles.push(readHandle(new ByteReader(reader.take(valueBytes))));
  }
  return handles;
}

async function readAt(file: OpenFile, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  let done = 0;
  while (done < length) {
    const bytesRead = await file.read(bytes.subarray(done, length), position + done);
    if (bytesRead === 0) throw new LevelDamage(`it ends at ${position + done}`);
    done += bytesRead;
  }
  return bytes;
}

/**
 * A cursor that reads LevelDB's encodings. Every method throws LevelDamage if the bytes are
 * truncated or invalid.
 */
class ByteReader {
  readonly #bytes: Uint8Array;
  #at: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = bytes;
    this.#at = at;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  /** Reads a varint: seven bits per byte, least significant first. It must be a safe integer. */
  varint(): number {
    let value = 0;
    let factor = 1;
    for (;;) {
      const byte = this.#bytes[this.#at];
      if (byte === undefined) throw new LevelDamage("a number is cut off");
      this.#at += 1;
      value += (byte & 127) * factor;
      if (!Number.isSafeInteger(value)) throw new LevelDamage("a number is too large");
      if (byte < 128) return value;
      factor *= 128;
    }
  }

  /** Reads an unsigned number of this many bytes. */
  littleEndian(length: number): number {
    this.#skip(length);
    let value = 0;
    for (let at = 1; at <= length; at += 1) value = value * 256 + (this.#bytes[this.#at - at] ?? 0);
    return value;
  }

  /** Reads a length and returns as many bytes, as a view. */
  lengthPrefixed(): Uint8Array {
    return this.take(this.varint());
  }

  /** Skips a length-prefixed value. Creating a view of it would dominate the cost of a check. */
  skipLengthPrefixed(): void {
    this.#skip(this.varint());
  }

  /** Returns the next `length` bytes, as a view. */
  take(length: number): Uint8Array {
    const start = this.#at;
    this.#skip(length);
    return this.#bytes.subarray(start, this.#at);
  }

  #skip(length: number): void {
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new LevelDamage("bytes are cut off");
    this.#at = end;
  }
}
