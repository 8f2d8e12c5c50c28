/**
 * KeyValueStore is the ordered store below all that a node keeps: LevelDB on disk, or memory for
 * tests and the simulator. One conformance suite tests both.
 *
 * Invariants: a write is atomic, and durable when its promise resolves. Writes are made one at a
 * time and in order, and none without a sync. Keys are ordered by their UTF-8 bytes. Returned
 * values are private copies, or views that nobody changes.
 */
import type { KeyRange, ScanOptions, StateChanges, StateRow } from "../../model/state-reader.ts";

/** One atomic batch: `values[i]` is written under `keys[i]`; null removes the key. */
export interface WriteBatch extends StateChanges {
  /**
   * Makes the bytes that are written for a value, when they are needed. @defaultValue the value
   * itself
   */
  readonly seal?: ((key: string, value: Uint8Array) => Uint8Array) | undefined;
}

/** A consistent view of the store at the moment when it was made. */
export interface KeyValueSnapshot {
  get(key: string): Uint8Array | undefined;
  scan(range: KeyRange, options?: ScanOptions): AsyncIterable<readonly StateRow[]>;
  /** Frees the view. Idempotent. */
  close(): Promise<void>;
}

/** An ordered store of keys and values. */
export interface KeyValueStore {
  /**
   * Reads one value synchronously. A batch that is being written shows up at some moment, as a
   * whole.
   */
  get(key: string): Uint8Array | undefined;
  scan(range: KeyRange, options?: ScanOptions): AsyncIterable<readonly StateRow[]>;
  snapshot(): KeyValueSnapshot;
  /**
   * Writes one batch with a sync. One batch at a time.
   *
   * @throws {StorageFailedError} when the write or the sync failed; every later write fails too.
   */
  write(batch: WriteBatch): Promise<void>;
  /** Waits for the write in progress, then closes. Idempotent. */
  close(): Promise<void>;
}

/** A small file beside the database. It is replaced as a whole and synced. */
export interface WatermarkFile {
  /** Returns its bytes; undefined when there is no file. */
  read(): Promise<Uint8Array | undefined>;
  /** Replaces the file atomically; durable when the promise resolves. One call at a time. */
  write(bytes: Uint8Array): Promise<void>;
}

/** A small file beside the database that may get lost, or come back with older contents. */
export interface HintFile {
  /** Returns its bytes; undefined when there is no file. */
  read(): Promise<Uint8Array | undefined>;
  /** Replaces the file as a whole, without a sync. */
  write(bytes: Uint8Array): Promise<void>;
}

/**
 * Files for the journal. They lie beside the database and are written from front to back; each
 * write is durable at once.
 *
 * A file has a number, and keeps its name. Before it is written it may hold anything: zeros, or the
 * contents of an earlier file. A crash can leave a part of a write.
 */
export interface JournalFiles {
  /** Numbers of the existing files, ascending. */
  list(): Promise<readonly number[]>;
  /**
   * Makes a file of at least `bytes` bytes. File and name are durable when the promise resolves.
   * One call at a time, beside writes.
   */
  create(file: number, bytes: number): Promise<void>;
  /** Size in bytes: as the file was made, or more when it was written beyond its end. */
  size(file: number): Promise<number>;
  /** Reads a part of a file into bytes of its own. Returns less where the file ends. */
  read(file: number, part: { readonly at: number; readonly length: number }): Uint8Array;
  /**
   * Writes into a file, also beyond its end; durable when the promise resolves. One write at a time
   * over all files.
   *
   * @throws {StorageFailedError} when the write or the sync failed; every later write fails too.
   */
  write(file: number, at: number, bytes: Uint8Array): Promise<void>;
  /** Removes a file to which nobody writes. A crash may bring it back. */
  remove(file: number): Promise<void>;
}

/** The stores and files on which a node's storage stands. */
export interface StorageBackend {
  /** Directory or name, for messages. */
  readonly location: string;
  readonly keyValue: KeyValueStore;
  readonly journal: JournalFiles;
  readonly witness: WatermarkFile;
  /** Addresses of the members. */
  readonly peers: HintFile;
  /** Closes the store and releases the lock. Idempotent. */
  close(): Promise<void>;
}
