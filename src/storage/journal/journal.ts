/**
 * Journal is the write-ahead log of a node: the hard states and entries of all its groups, one
 * frame for each flush. Files are made before they are written, so that a flush is one write that
 * changes nothing but bytes. (ADR 8 compares this with a growing file and with LevelDB.)
 *
 * A file is removed when no group needs an entry of it any more. Each file begins with where its
 * groups stood, so that any file may be the first one.
 *
 * Invariants: appends are made one at a time. Frames are contiguous, and their numbers have no gap.
 * No frame is used before it is durable. When a journal is opened, its newest frame is made durable
 * before anything is built on it.
 */
import { invariant } from "../../util/assert.ts";
import type { JournalFiles } from "../table/key-value-store.ts";
import {
  type EntryPosition,
  type GroupStanding,
  type JournalBase,
  type JournalPart,
  prepareFrame,
} from "./journal-record.ts";
import type { LoadedJournal } from "./loader.ts";
import type { NodeIdentity } from "./records.ts";

const MIB = 1024 * 1024;
/** Largest size of a file, in bytes. The first files are smaller. */
export const JOURNAL_FILE_BYTES: number = 16 * MIB;
const FIRST_FILE_BYTES = MIB;
/** Each file is this many times larger than the one before, up to the limit. */
const GROWTH = 4;
/** Largest buffer for frames that is kept for the next flush, in bytes. */
const KEPT_BUFFER_BYTES = MIB;

/** What Journal needs. */
export interface JournalOptions {
  readonly files: JournalFiles;
  /** Largest size of a file, in bytes. */
  readonly fileBytes: number;
}

/** Contents of one append. */
export interface JournalFlush {
  readonly parts: readonly JournalPart[];
  /** Number of the newest durable batch of the database. */
  readonly saved: number;
  /** Returns where all groups stand before the append. */
  readonly standings: () => readonly GroupStanding[];
}

/** The current file, and the position of the next frame in it. */
interface Position {
  file: number;
  at: number;
  size: number;
}

/** The journal of one node. */
export class Journal {
  readonly #files: JournalFiles;
  readonly #fileBytes: number;
  readonly #identity: NodeIdentity;
  readonly #pins: JournalPins;
  readonly #position: Position;
  #number: number;
  #firstFile: number;
  /**
   * Files that a crash has brought back. They are removed with the first release, because only a
   * journal that was opened without damage may be cleaned up.
   */
  #leftOver: readonly number[] = [];
  /** Number of the file with the newest durable frame. */
  #durableFile: number;
  /** The making of the next file; null when nobody has asked for it. */
  #ahead: Promise<void> | null = null;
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
    this.#identity = parts.identity;
    this.#number = parts.number;
    this.#position = parts.position;
    this.#firstFile = parts.firstFile;
    this.#durableFile = parts.position.file;
    this.#pins = parts.pins;
  }

  /** Begins an empty journal. Its first frame says to which node it belongs. */
  static async create(options: JournalOptions, identity: NodeIdentity): Promise<Journal> {
    const [first] = await options.files.list();
    // A crash may have left the file of an earlier attempt.
    if (first !== undefined) await options.files.remove(first);
    const position = { file: 0, at: 0, size: 0 };
    const pins = new JournalPins();
    const journal = new Journal(options, { identity, number: 0, position, firstFile: 1, pins });
    await journal.append({ parts: [], saved: 1, standings: () => [] });
    return journal;
  }

  /** Goes on behind the journal that was loaded. */
  static async resume(options: JournalOptions, loaded: LoadedJournal): Promise<Journal> {
    const { identity, number, pins, firstFile, file, size, end: at, lastAt } = loaded;
    const { files } = options;
    // The process that wrote the last frame may have ended before it was durable.
    const last = files.read(file, { at: lastAt, length: at - lastAt });
    await files.write(file, lastAt, last);
    const position = { file, at, size };
    const journal = new Journal(options, { identity, number, position, firstFile, pins });
    journal.#leftOver = loaded.leftOver;
    if (loaded.hasNext) journal.#ahead = Promise.resolve();
    return journal;
  }

  /** Number of the newest flush. */
  get number(): number {
    return this.#number;
  }

  /**
   * Appends one flush. Resolves when it is durable, with the places of its entries, part by part.
   *
   * @throws {StorageFailedError} when it could not be written; then no later one can be, either.
   */
  async append(flush: JournalFlush): Promise<readonly (readonly EntryPosition[])[]> {
    invariant(!this.#isAppending, "a second append began before the first was durable");
    this.#isAppending = true;
    const { parts, saved } = flush;
    const position = this.#position;
    const number = this.#number + 1;
    let frame = prepareFrame({ number, saved, base: null, parts }, position.file);
    if (position.at + frame.bytes > position.size) {
      await this.#nextFile(frame.bytes);
      const base: JournalBase = { identity: this.#identity, groups: flush.standings() };
      frame = prepareFrame({ number, saved, base, parts }, position.file);
    }
    const buffer = this.#bufferOf(frame.bytes);
    frame.write(buffer);
    await this.#files.write(position.file, position.at, buffer);
    const places = frame.places(position.at);
    position.at += frame.bytes;
    this.#number = number;
    this.#durableFile = position.file;
    for (const { group, origin, entries } of parts) {
      if (origin !== null) this.#pins.forget(group);
      const last = entries.at(-1);
      if (last !== undefined) this.#pins.add(position.file, { group, index: last.index });
    }
    this.#isAppending = false;
    // The next file is made early, so that no flush waits for it.
    if (position.at > position.size / 2) void this.#makeAhead(0);
    return places;
  }

  /** Reads the data of an entry without checking them. */
  read({ file, at, length }: EntryPosition): Uint8Array {
    return this.#files.read(file, { at, length });
  }

  /**
   * Removes files that no group needs any more, beside appends. The last file with a durable frame
   * always stays: it says where all groups stand.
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

  /** Waits for the work beside the appends. */
  async close(): Promise<void> {
    await this.#ahead?.catch(() => {});
    await this.#removing;
    if (this.#removalFailure !== null) throw this.#removalFailure.error;
  }

  #remove(file: number): void {
    this.#removing = this.#removing.then(async () => {
      try {
        await this.#files.remove(file);
      } catch (error) {
        // One file too many does no harm, but all later ones would fill the disk. The caller of
        // `close()` hears of the first failure.
        this.#removalFailure ??= { error };
      }
    });
  }

  async #nextFile(frameBytes: number): Promise<void> {
    const earlier = this.#ahead;
    try {
      await this.#makeAhead(frameBytes);
    } catch (error) {
      // The disk was full then, and may have room now. A file that already has its name stays as it
      // is.
      const isNamed = (await this.#files.list()).includes(this.#position.file + 1);
      if (earlier === null || isNamed) throw error;
      this.#ahead = null;
      await this.#makeAhead(frameBytes);
    }
    this.#ahead = null;
    const position = this.#position;
    position.file += 1;
    position.at = 0;
    position.size = await this.#files.size(position.file);
  }

  #makeAhead(leastBytes: number): Promise<void> {
    if (this.#ahead !== null) return this.#ahead;
    const file = this.#position.file + 1;
    const usual = Math.min(this.#fileBytes, FIRST_FILE_BYTES * GROWTH ** Math.min(8, file - 1));
    this.#ahead = this.#files.create(file, Math.max(usual, leastBytes));
    // The append that needs the file hears of a failure.
    this.#ahead.catch(() => {});
    return this.#ahead;
  }

  #bufferOf(bytes: number): Buffer {
    if (this.#buffer.length < bytes || this.#buffer.length > KEPT_BUFFER_BYTES) {
      this.#buffer = Buffer.allocUnsafeSlow(
        Math.max(bytes, 2 * Math.min(bytes, KEPT_BUFFER_BYTES / 2)),
      );
    }
    return this.#buffer.subarray(0, bytes);
  }
}

// JournalPins knows why each file of the journal is still needed: the last entry of each group in
// it.

/** The last entry of a group in a file. */
interface Pin {
  readonly group: number;
  readonly index: number;
}

/** Files of the journal with the last entry of each group in them. */
export class JournalPins {
  readonly #files = new Map<number, Map<number, number>>();

  /** Notes that a file holds entries of a group through an index. */
  add(file: number, { group, index }: Pin): void {
    const pins = this.#files.get(file) ?? new Map<number, number>();
    pins.set(group, Math.max(index, pins.get(group) ?? 0));
    this.#files.set(file, pins);
  }

  /** Drops all earlier entries of a group, because its log begins anew. */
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

  /** Forgets a removed file. */
  remove(file: number): void {
    this.#files.delete(file);
  }
}
