/**
 * The write-ahead log of a node: the hard states and entries of all its groups, one frame per
 * flush. Files are preallocated, so a flush is a single write that changes no metadata. (ADR 8
 * compares this with a growing file and with LevelDB.)
 *
 * A file is removed once no group needs any of its entries; JournalPins tracks that. Each file
 * starts with a base, the hard state and last entry of every group, so any file can become the
 * first one.
 *
 * Invariants: one append at a time. Frames are contiguous and numbered without gaps. No frame is
 * used before it is durable. On opening, the newest frame is made durable before anything depends
 * on it.
 */
import { invariant } from "../../../util/base/assert.ts";
import type { JournalFiles } from "../table/key-value-store.ts";
import {
  type EntryPosition,
  type GroupLogState,
  type JournalBase,
  type JournalPart,
  prepareFrame,
} from "./journal-record.ts";
import type { LoadedJournal } from "./loader.ts";
import type { NodeIdentity } from "./records.ts";

const MIB = 1024 * 1024;
/** Maximum size of a file, in bytes. The first files are smaller. */
export const JOURNAL_FILE_BYTES: number = 16 * MIB;
const FIRST_FILE_BYTES = MIB;
/** Each file is this many times larger than the one before, up to the limit. */
const GROWTH = 4;
/** Maximum size of a frame buffer that is reused for the next flush, in bytes. */
const KEPT_BUFFER_BYTES = 16 * MIB;

export interface JournalOptions {
  readonly files: JournalFiles;
  /** Maximum size of a file, in bytes. */
  readonly fileBytes: number;
}

/** Contents of one append. */
export interface JournalFlush {
  readonly parts: readonly JournalPart[];
  /** Number of the newest durable database batch. */
  readonly saved: number;
  /** Returns the hard state and last entry of every group before the append. */
  readonly standings: () => readonly GroupLogState[];
  /** True if the data of all entries is encrypted. @defaultValue false */
  readonly isEncrypted?: boolean | undefined;
}

/** The current file, and the position of the next frame in it. */
interface Position {
  file: number;
  at: number;
  size: number;
}

/** The journal of one node. */
export class Journal {
  /** Written at the start of each file. */
  identity: NodeIdentity;
  readonly #files: JournalFiles;
  readonly #fileBytes: number;
  readonly #pins: JournalPins;
  readonly #position: Position;
  #number: number;
  #firstFile: number;
  /**
   * Removed files that reappeared after a crash. They are removed by the first `release`, because a
   * journal may be cleaned up only after the storage has opened without corruption.
   */
  #leftOver: readonly number[] = [];
  /** Number of the file with the newest durable frame. */
  #durableFile: number;
  /** Creation of the next file; null until it is started. */
  #nextCreation: Promise<void> | null = null;
  #buffer: Buffer = Buffer.alloc(0);
  #isAppending = false;
  /** The removal of files in progress. Never rejects. */
  #removing: Promise<void> = Promise.resolve();
  /** The first failure to remove a file. */
  #removalFailure: { readonly error: unknown } | null = null;

  private constructor(
    options: JournalOptions,
    parts: {
      readonly identity: NodeIdentity;
      readonly number: number;
      readonly position: Position;
      readonly firstFile: number;
      readonly pins: JournalPins;
    },
  ) {
    this.#files = options.files;
    this.#fileBytes = options.fileBytes;
    this.identity = parts.identity;
    this.#number = parts.number;
    this.#position = parts.position;
    this.#firstFile = parts.firstFile;
    this.#durableFile = parts.position.file;
    this.#pins = parts.pins;
  }

  /** Creates an empty journal. Its first frame holds the node's identity. */
  static async create(options: JournalOptions, identity: NodeIdentity): Promise<Journal> {
    const [first] = await options.files.list();
    // A crash may have left a file from an earlier attempt.
    if (first !== undefined) await options.files.remove(first);
    const position = { file: 0, at: 0, size: 0 };
    const pins = new JournalPins();
    const journal = new Journal(options, { identity, number: 0, position, firstFile: 1, pins });
    await journal.append({ parts: [], saved: 1, standings: () => [] });
    return journal;
  }

  /** Opens a loaded journal for further appends. */
  static async resume(options: JournalOptions, loaded: LoadedJournal): Promise<Journal> {
    const { identity, number, pins, firstFile, file, size, end: at, lastAt } = loaded;
    const { files } = options;
    // Rewrite the last frame: the process that wrote it may have crashed before it was durable.
    const last = files.read(file, { at: lastAt, length: at - lastAt });
    await files.write(file, lastAt, last);
    const position = { file, at, size };
    const journal = new Journal(options, { identity, number, position, firstFile, pins });
    journal.#leftOver = loaded.leftOver;
    if (loaded.hasNext) journal.#nextCreation = Promise.resolve();
    return journal;
  }

  /** Number of the newest flush. */
  get number(): number {
    return this.#number;
  }

  /**
   * Appends one flush. Resolves when it is durable, with the positions of its entries, per part.
   *
   * @throws {StorageFailedError} when the write failed; all later appends fail too.
   */
  async append(flush: JournalFlush): Promise<readonly (readonly EntryPosition[])[]> {
    invariant(!this.#isAppending, "a second append started before the first was durable");
    this.#isAppending = true;
    const { parts, saved, isEncrypted } = flush;
    const position = this.#position;
    const number = this.#number + 1;
    let frame = prepareFrame({ number, saved, base: null, parts, isEncrypted }, position.file);
    if (position.at + frame.bytes > position.size) {
      await this.#nextFile(frame.bytes);
      const base: JournalBase = { identity: this.identity, groups: flush.standings() };
      frame = prepareFrame({ number, saved, base, parts, isEncrypted }, position.file);
    }
    const buffer = this.#bufferOf(frame.bytes);
    frame.write(buffer);
    await this.#files.write(position.file, position.at, buffer);
    const places = frame.positions(position.at);
    position.at += frame.bytes;
    this.#number = number;
    this.#durableFile = position.file;
    for (const { group, origin, entries } of parts) {
      if (origin !== null) this.#pins.forget(group);
      const last = entries.at(-1);
      if (last !== undefined) this.#pins.add(position.file, { group, index: last.index });
    }
    this.#isAppending = false;
    // Create the next file early, so that no flush waits for it.
    if (position.at > position.size / 2) void this.#createNext(0);
    return places;
  }

  /** Number of the file with the newest flush. */
  get file(): number {
    return this.#durableFile;
  }

  /**
   * Creates the next file, so that the append that starts it need not wait. That append retries a
   * failure.
   */
  async prepareNextFile(): Promise<void> {
    await this.#createNext(0).catch(() => {});
  }

  /** Makes the next append start a new file. No append may be in progress. */
  endFile(): void {
    this.#position.size = 0;
  }

  /**
   * Returns the highest index of a group's entries in the files before this one; 0 if there are
   * none.
   */
  lastIndexBefore(file: number, group: number): number {
    return this.#pins.lastIndexBefore(file, group);
  }

  /** Reads an entry's data without verifying its checksum. */
  read({ file, at, length }: EntryPosition): Uint8Array {
    return this.#files.read(file, { at, length });
  }

  /**
   * Removes files that no group needs, in the background. The last file with a durable frame is
   * always kept, because it holds the hard state and last entry of every group.
   */
  release(trimmedIndexOf: (group: number) => number): void {
    for (const file of this.#leftOver) this.#remove(file);
    this.#leftOver = [];
    while (
      this.#firstFile < this.#durableFile &&
      this.#pins.isFree(this.#firstFile, trimmedIndexOf)
    ) {
      const file = this.#firstFile;
      this.#firstFile += 1;
      this.#pins.remove(file);
      this.#remove(file);
    }
  }

  /** Waits for background creation and removal of files. */
  async close(): Promise<void> {
    await this.#nextCreation?.catch(() => {});
    await this.#removing;
    if (this.#removalFailure !== null) throw this.#removalFailure.error;
  }

  #remove(file: number): void {
    this.#removing = this.#removing.then(async () => {
      try {
        await this.#files.remove(file);
      } catch (error) {
        // One leftover file is harmless, but skipping all later removals would fill the disk.
        // `close()` throws the first failure.
        this.#removalFailure ??= { error };
      }
    });
  }

  async #nextFile(frameBytes: number): Promise<void> {
    const earlier = this.#nextCreation;
    try {
      await this.#createNext(frameBytes);
    } catch (error) {
      // Retry if the early attempt failed: the disk may have been full then. Do not retry if the
      // file already has its final name.
      const isNamed = (await this.#files.list()).includes(this.#position.file + 1);
      if (earlier === null || isNamed) throw error;
      this.#nextCreation = null;
      await this.#createNext(frameBytes);
    }
    this.#nextCreation = null;
    const position = this.#position;
    position.file += 1;
    position.at = 0;
    position.size = await this.#files.size(position.file);
  }

  #createNext(bytesMin: number): Promise<void> {
    if (this.#nextCreation !== null) return this.#nextCreation;
    const file = this.#position.file + 1;
    const standardBytes = Math.min(
      this.#fileBytes,
      FIRST_FILE_BYTES * GROWTH ** Math.min(8, file - 1),
    );
    this.#nextCreation = this.#files.create(file, Math.max(standardBytes, bytesMin));
    // The append that needs the file receives the failure.
    this.#nextCreation.catch(() => {});
    return this.#nextCreation;
  }

  #bufferOf(bytes: number): Buffer {
    if (this.#buffer.length < bytes || this.#buffer.length > KEPT_BUFFER_BYTES) {
      this.#buffer = Buffer.allocUnsafeSlow(bytes > KEPT_BUFFER_BYTES / 2 ? bytes : 2 * bytes);
    }
    return this.#buffer.subarray(0, bytes);
  }
}

/** The last entry of a group in a file. */
interface Pin {
  readonly group: number;
  readonly index: number;
}

/**
 * Tracks which journal files are still needed: records the last entry of each group in each file.
 */
export class JournalPins {
  readonly #files = new Map<number, Map<number, number>>();

  /** Records that a file holds entries of a group up to `index`. */
  add(file: number, { group, index }: Pin): void {
    const pins = this.#files.getOrInsertComputed(file, () => new Map());
    pins.set(group, Math.max(index, pins.get(group) ?? 0));
  }

  /** Unpins all earlier entries of a group, because its log restarts. */
  forget(group: number): void {
    for (const pins of this.#files.values()) pins.delete(group);
  }

  /** True when a file holds only entries that their groups have trimmed. */
  isFree(file: number, trimmedIndexOf: (group: number) => number): boolean {
    for (const [group, index] of this.#files.get(file) ?? []) {
      if (index > trimmedIndexOf(group)) return false;
    }
    return true;
  }

  /**
   * Returns the highest index of a group's entries in the files before this one; 0 if there are
   * none.
   */
  lastIndexBefore(file: number, group: number): number {
    let index = 0;
    for (const [number, pins] of this.#files) {
      if (number < file) index = Math.max(index, pins.get(group) ?? 0);
    }
    return index;
  }

  /** Forgets a removed file. */
  remove(file: number): void {
    this.#files.delete(file);
  }
}
