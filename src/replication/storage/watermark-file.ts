/**
 * The watermark file, `WITNESS`: the node's identity and the number of a durable flush. On opening,
 * it reveals a journal that has lost its newest flushes. WatermarkKeeper decides when it is
 * written; WatermarkOnDisk stores it.
 *
 * Invariants: the file never names a flush that is not durable. It lags by at most `intervalMs`
 * plus one write. No flush waits for it.
 */

import { crc32 } from "node:zlib";
import {
  MalformedBytesError,
  StorageCorruptedError,
  StorageFailedError,
} from "../../errors/index.ts";
import { invariant } from "../../util/base/assert.ts";
import { type OpenFile, open, rename, writeFile } from "../../util/system/files.ts";
import type { Scheduler, TimerHandle } from "../../util/system/scheduler.ts";
import { seal, unseal } from "./base/checksum.ts";
import type { DataPaths } from "./base/data-dir.ts";
import {
  readIfExists,
  SYNCED_FLAGS,
  syncDirectory,
  WRITES_ARE_SYNCED,
} from "./base/durable-files.ts";
import {
  decodeWatermark,
  encodeWatermark,
  type NodeIdentity,
  type WatermarkRecord,
} from "./journal/records.ts";
import type { StorageBackend, WatermarkFile } from "./table/key-value-store.ts";

/** Used as the key in the checksum of the file. */
const WATERMARK_KEY = "WITNESS";

/**
 * Reads the watermark file. Returns undefined if there is none.
 * @throws {StorageCorruptedError} when it is corrupt.
 */
export async function readWatermark(backend: StorageBackend): Promise<WatermarkRecord | undefined> {
  const sealed = await backend.watermark.read();
  if (sealed === undefined) return undefined;
  const record = parseWatermarkFile(sealed);
  if (record !== undefined) return record;
  throw new StorageCorruptedError({
    dataDir: backend.location,
    found: `the file WITNESS (${sealed.length} bytes) cannot be read`,
  });
}

/** Decodes the contents of the file. Returns undefined if they are corrupt. */
export function parseWatermarkFile(sealed: Uint8Array): WatermarkRecord | undefined {
  const value = unseal(WATERMARK_KEY, sealed);
  try {
    return value && decodeWatermark(value);
  } catch (cause) {
    if (cause instanceof MalformedBytesError) return undefined;
    throw cause;
  }
}

interface WatermarkKeeperOptions {
  readonly file: WatermarkFile;
  readonly identity: NodeIdentity;
  /** Flush number currently in the file; 0 when there is no file. */
  readonly flushNumber: number;
  readonly intervalMs: number;
  readonly scheduler: Scheduler;
  /** Called once when the file cannot be written. */
  readonly onFailure: (cause: unknown) => void;
}

/** Writes the watermark file in the background, at most once per `intervalMs`. */
export class WatermarkKeeper {
  /** Written with the next flush number. */
  identity: NodeIdentity;
  readonly #file: WatermarkFile;
  readonly #intervalMs: number;
  readonly #scheduler: Scheduler;
  readonly #onFailure: (cause: unknown) => void;
  #written: number;
  #durable: number;
  #lastWriteMs: number = Number.NEGATIVE_INFINITY;
  #timer: TimerHandle | null = null;
  #writing: Promise<void> | null = null;
  #isStopped = false;

  constructor(options: WatermarkKeeperOptions) {
    this.#file = options.file;
    this.identity = options.identity;
    this.#intervalMs = options.intervalMs;
    this.#scheduler = options.scheduler;
    this.#onFailure = options.onFailure;
    this.#written = options.flushNumber;
    this.#durable = options.flushNumber;
  }

  /** Records that a flush is durable, and schedules a write of the file. */
  flushed(flushNumber: number): void {
    invariant(
      flushNumber >= this.#durable,
      () => `watermark of flush ${flushNumber} after ${this.#durable}`,
    );
    this.#durable = flushNumber;
    this.#scheduleWrite();
  }

  /** Writes the file now if it lags. Rejects if the write fails. */
  async checkpoint(): Promise<void> {
    // When one write ends, another caller may start the next one.
    while (this.#writing !== null) await this.#writing;
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#written < this.#durable && !this.#isStopped) await this.#write();
  }

  /**
   * Stops writing, after a failure or on close. Waits for the write in progress and ignores its
   * outcome.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
    await this.#writing?.catch(() => {});
  }

  #scheduleWrite(): void {
    if (this.#timer !== null || this.#writing !== null || this.#isStopped) return;
    if (this.#written === this.#durable) return;
    const remainingMs = this.#lastWriteMs + this.#intervalMs - this.#scheduler.now();
    if (remainingMs <= 0) {
      this.#writeInBackground();
      return;
    }
    this.#timer = this.#scheduler.setTimeout(() => {
      this.#timer = null;
      this.#writeInBackground();
    }, remainingMs);
  }

  #writeInBackground(): void {
    // `#write` has reported the failure.
    this.#write().catch(() => {});
  }

  #write(): Promise<void> {
    invariant(this.#writing === null, "two concurrent writes of the watermark file");
    const flushNumber = this.#durable;
    const record = { identity: this.identity, flushNumber };
    this.#lastWriteMs = this.#scheduler.now();
    const writing = this.#file.write(seal(WATERMARK_KEY, encodeWatermark(record))).then(
      () => {
        this.#writing = null;
        this.#written = flushNumber;
        this.#scheduleWrite();
      },
      (cause: unknown) => {
        this.#writing = null;
        this.#isStopped = true;
        this.#onFailure(cause);
        throw cause;
      },
    );
    this.#writing = writing;
    return writing;
  }
}

// On disk, the file has two slots that are written alternately, each with one write that changes no
// metadata. (Writing and renaming a new file takes ten times as long, and delays flushes in
// progress.)
//
// ```
// slot     at 0 and at 4,096: number of the write (8 bytes), length of the content and CRC-32 over
//          all the rest (4 bytes each); the content; zeros
// ```
//
// Invariants: a slot is written only while the other one is durable and valid, so the previous
// content survives any crash. A process replaces the file by renaming on its first write, so slots
// from two processes are never compared.

/**
 * Size of a slot, in bytes. It matches a page and a sector of modern disks, so a torn write cannot
 * damage the other slot.
 */
const SLOT_BYTES = 4096;
const FILE_BYTES: number = 2 * SLOT_BYTES;
const NUMBER_AT = 0;
const LENGTH_AT = 8;
const CHECKSUM_AT = 12;
const CONTENT_AT = 16;

/** The watermark file of one data directory. One write at a time. */
export class WatermarkOnDisk implements WatermarkFile {
  readonly #directory: DataPaths;
  #file: OpenFile | null = null;
  #written = 0;

  /** Does not touch the disk yet. */
  constructor(directory: DataPaths) {
    this.#directory = directory;
  }

  async read(): Promise<Uint8Array | undefined> {
    try {
      const bytes = await readIfExists(this.#directory.watermarkPath);
      return bytes && newestContent(bytes);
    } catch (cause) {
      throw new StorageFailedError({ operation: "reading the file WITNESS", cause });
    }
  }

  async write(bytes: Uint8Array): Promise<void> {
    const number = this.#written + 1;
    const slot = slotOf(number, bytes);
    if (this.#file === null) this.#file = await this.#create(slot);
    else {
      await writeAll(this.#file, slot, number % 2 === 0 ? SLOT_BYTES : 0);
      if (!WRITES_ARE_SYNCED) await this.#file.datasync();
    }
    this.#written = number;
  }

  /** Closes the file. No write may be in progress. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = null;
    await file?.close();
  }

  /** Creates the file, replacing that of an earlier process. */
  async #create(first: Uint8Array): Promise<OpenFile> {
    const { path, watermarkPath } = this.#directory;
    const bytes = new Uint8Array(FILE_BYTES);
    bytes.set(first);
    await writeFile(`${watermarkPath}.new`, bytes, { flush: true });
    await rename(`${watermarkPath}.new`, watermarkPath);
    await syncDirectory(path);
    return open(watermarkPath, SYNCED_FLAGS);
  }
}

/**
 * Writes all bytes, continuing after short writes. The other slot must not be written before this
 * one is complete.
 */
async function writeAll(file: OpenFile, bytes: Uint8Array, at: number): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    const bytesWritten = await file.write(bytes.subarray(done), at + done);
    if (bytesWritten === 0) throw new Error("no bytes could be written to the file");
    done += bytesWritten;
  }
}

/**
 * Returns the content of the newest valid slot. If no slot is valid, returns the whole file: it is
 * either corrupt or was written by an early version without slots. The content's own checksum lets
 * callers distinguish the two.
 */
export function newestContent(file: Uint8Array): Uint8Array {
  if (file.length !== FILE_BYTES) return file;
  let newest: { readonly number: bigint; readonly content: Uint8Array } | null = null;
  for (const at of [0, SLOT_BYTES]) {
    const slot = readSlot(file.subarray(at, at + SLOT_BYTES));
    if (slot !== null && slot.number > (newest?.number ?? 0n)) newest = slot;
  }
  return newest?.content ?? file;
}

function slotOf(number: number, content: Uint8Array): Uint8Array {
  invariant(
    content.length <= SLOT_BYTES - CONTENT_AT,
    () => `a watermark of ${content.length} bytes does not fit its slot`,
  );
  const slot = Buffer.alloc(SLOT_BYTES);
  slot.writeBigUInt64LE(BigInt(number), NUMBER_AT);
  slot.writeUInt32LE(content.length, LENGTH_AT);
  slot.set(content, CONTENT_AT);
  slot.writeUInt32LE(checksumOf(slot), CHECKSUM_AT);
  return slot;
}

function readSlot(
  bytes: Uint8Array,
): { readonly number: bigint; readonly content: Uint8Array } | null {
  const slot = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (slot.readUInt32LE(CHECKSUM_AT) !== checksumOf(slot)) return null;
  const length = slot.readUInt32LE(LENGTH_AT);
  const content = bytes.slice(CONTENT_AT, CONTENT_AT + length);
  return { number: slot.readBigUInt64LE(NUMBER_AT), content };
}

function checksumOf(slot: Buffer): number {
  return crc32(slot.subarray(CONTENT_AT), crc32(slot.subarray(NUMBER_AT, CHECKSUM_AT)));
}
