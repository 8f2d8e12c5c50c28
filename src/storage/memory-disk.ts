/**
 * MemoryDisk is a disk in memory, for tests and the simulator. It outlives the processes that use
 * it. It can crash at any point, be slow and fail, all by one seed and on the time of a scheduler.
 *
 * Invariants: acknowledged writes survive every crash. A crash keeps all or nothing of a batch in
 * flight, and the first part of a write to the journal. A process that lived at a crash hears
 * nothing more of its writes: their promises stay open for ever.
 */
import { DataDirLockedError, RuntimeClosedError, StorageFailedError } from "../errors/index.ts";
import type { KeyRange, ScanOptions, StateChanges, StateRow } from "../model/state-reader.ts";
import { invariant } from "../util/assert.ts";
import { type Random, SeededRandom } from "../util/random.ts";
import { type Scheduler, systemScheduler } from "../util/scheduler.ts";
import { compareUtf8 } from "../util/utf8-order.ts";
import type {
  HintFile,
  JournalFiles,
  KeyValueSnapshot,
  KeyValueStore,
  StorageBackend,
  WatermarkFile,
  WriteBatch,
} from "./table/key-value-store.ts";

/**
 * Faults of the disk, decided by the dice. A ratio is the probability for one write, from 0 to 1.
 */
export interface DiskFaults {
  /** Shortest time of a write, in ms. @defaultValue 0: until the next macrotask */
  readonly writeDelayMs: number;
  /** Ratio of slow writes. They take up to `slowWriteDelayMs` longer. @defaultValue 0 */
  readonly slowWriteRatio: number;
  /** Longest extra time of a slow write, in ms. @defaultValue 0 */
  readonly slowWriteDelayMs: number;
  /**
   * Ratio of failing writes. They leave nothing, but one to the journal may leave a part.
   * @defaultValue 0
   */
  readonly failWriteRatio: number;
  /**
   * Ratio of failing syncs. After the next opening a batch is there as a whole or not at all; a
   * write to the journal is there as a whole or with its first part. @defaultValue 0
   */
  readonly failSyncRatio: number;
}

/** Options for making a disk. */
interface MemoryDiskOptions {
  /** Name for messages. @defaultValue "memory" */
  readonly name?: string | undefined;
  /** Seed of the dice. @defaultValue 1 */
  readonly seed?: number | undefined;
  /** Clock and timers. @defaultValue those of the system */
  readonly scheduler?: Scheduler | undefined;
  readonly faults?: Partial<DiskFaults> | undefined;
}

/**
 * Points of a write at which a process may die, in order: before the disk has seen the write; while
 * it is in flight, and then lost or kept; when it is durable and nobody has been told. Writes to
 * the witness and the journal pass the same four points; a lost write to the journal may leave a
 * part. Making a file of the journal passes none of them: after a crash the file is there or not,
 * by the dice.
 */
export const CRASH_POINTS = ["before", "inFlightLost", "inFlightKept", "durable"] as const;

/** One of {@link CRASH_POINTS}. */
type CrashPoint = (typeof CRASH_POINTS)[number];

/** Part of the disk to which a write goes. */
type Target = "database" | "witness" | "journal";

/** A crash point that was passed, such as `database:durable`. */
type PassedPoint = `${Target}:${CrashPoint}`;

const NO_FAULTS: DiskFaults = {
  writeDelayMs: 0,
  slowWriteRatio: 0,
  slowWriteDelayMs: 0,
  failWriteRatio: 0,
  failSyncRatio: 0,
};

/** The disk. `open` returns it as one process sees it; one process may have it open at a time. */
export class MemoryDisk {
  readonly name: string;
  readonly #random: Random;
  readonly #scheduler: Scheduler;
  #faults: DiskFaults;
  readonly #table: MemoryTable = new MemoryTable();
  #witness: Uint8Array | undefined = undefined;
  /** The file PEERS, for tests. Changes to it are changes to the disk. */
  peers: Uint8Array | undefined = undefined;
  readonly #journal: MemoryJournalFiles;
  /** Writes that are not durable yet. */
  readonly #flights: Set<DiskChange> = new Set();
  #process: DiskProcess | null = null;
  #passed = 0;
  #crashAt: number | null = null;
  #onCrash: (() => void) | null = null;
  #lastPoint: PassedPoint | null = null;

  constructor(options: MemoryDiskOptions = {}) {
    this.name = options.name ?? "memory";
    this.#random = new SeededRandom(options.seed ?? 1);
    this.#journal = new MemoryJournalFiles(this.#random);
    this.#scheduler = options.scheduler ?? systemScheduler;
    this.#faults = { ...NO_FAULTS, ...options.faults };
  }

  /**
   * Number of crash points that were passed since the disk was made. `crashAt` counts the same way.
   */
  get pointsPassed(): number {
    return this.#passed;
  }

  /** The last crash point that was passed. */
  get lastPoint(): PassedPoint | null {
    return this.#lastPoint;
  }

  /** True when a process has the disk open. */
  get isOpen(): boolean {
    return this.#process !== null;
  }

  /** @throws {DataDirLockedError} when a living process has the disk open. */
  async open(): Promise<StorageBackend> {
    if (this.#process !== null) {
      throw new DataDirLockedError({ dataDir: this.name, by: "this process" });
    }
    const opened = new DiskProcess(this.#actions(), this.name);
    this.#process = opened;
    return opened;
  }

  /** Changes the given faults; the others stay as they are. */
  setFaults(faults: Partial<DiskFaults>): void {
    this.#faults = { ...this.#faults, ...faults };
  }

  /** Kills the process that has the disk open. The dice decide which writes in flight are kept. */
  crash(): void {
    for (const flight of this.#flights) {
      if (this.#random.below(2) === 1) flight.apply();
      else flight.tear();
    }
    this.#flights.clear();
    this.#process?.die();
    this.#process = null;
  }

  /**
   * Kills the process at the `point`-th crash point since the disk was made, counted from 1, and
   * then calls `onCrash`. Other writes in flight are kept or lost as by `crash`. To learn how many
   * points there are, run once without it and read `pointsPassed`.
   */
  crashAt(point: number, onCrash: () => void): void {
    invariant(point > this.#passed, `crash point ${point} has been passed`);
    this.#crashAt = point;
    this.#onCrash = onCrash;
  }

  /** Cancels a `crashAt` that has not happened yet. */
  cancelCrash(): void {
    this.#crashAt = null;
    this.#onCrash = null;
  }

  /** Rows on the disk, for tests. Changes to the table are changes to the disk. */
  get table(): MemoryTable {
    return this.#table;
  }

  /**
   * Bytes of the journal's files by number, for tests. Changes to the map and to the bytes are
   * changes to the disk.
   */
  get journal(): Map<number, Uint8Array> {
    return this.#journal.files;
  }

  #actions(): DiskActions {
    return {
      table: this.#table,
      journal: this.#journal,
      readWatermark: () => this.#witness,
      writeTable: ({ keys, values, seal = (_, value) => value }) => {
        const copy: WriteBatch = {
          keys: [...keys],
          values: values.map((value, row) => {
            return value === null ? null : new Uint8Array(seal(keys[row] ?? "", value));
          }),
        };
        return this.#write(
          "database",
          allOrNothing(() => this.#table.apply(copy)),
        );
      },
      writeWatermark: (bytes) => {
        const copy = new Uint8Array(bytes);
        const replace = (): void => {
          this.#witness = copy;
        };
        return this.#write("witness", allOrNothing(replace));
      },
      writeJournal: (change) => this.#write("journal", change),
      makeJournalFile: (change) => this.#make(change),
      readPeers: () => this.peers,
      writePeers: (owner, bytes) => {
        // The file is not synced: it survives the crash of a process, but perhaps not a loss of
        // power.
        if (!owner.isDead) this.peers = new Uint8Array(bytes);
      },
      release: (owner) => {
        if (this.#process === owner) this.#process = null;
      },
    };
  }

  #write(target: Target, change: DiskChange): Promise<void> {
    if (this.#passes(`${target}:before`)) return forever();
    this.#flights.add(change);
    const willFailWrite = this.#random.next() < this.#faults.failWriteRatio;
    const willFailSync = this.#random.next() < this.#faults.failSyncRatio;
    return new Promise((resolve, reject) => {
      this.#later(() => {
        // A process that died meanwhile hears nothing more. `crash` has dealt with the change.
        if (!this.#flights.delete(change)) return;
        if (willFailWrite || willFailSync) {
          if (!willFailWrite && this.#random.below(2) === 1) change.apply();
          else change.tear();
          reject(new Error(willFailWrite ? "injected: write failed" : "injected: sync failed"));
          return;
        }
        if (this.#passes(`${target}:inFlightLost`, () => change.tear())) return;
        if (this.#passes(`${target}:inFlightKept`, () => change.apply())) return;
        change.apply();
        if (this.#passes(`${target}:durable`)) return;
        resolve();
      });
    });
  }

  /** Does a write that cannot fail and has no crash points. */
  #make(change: DiskChange): Promise<void> {
    this.#flights.add(change);
    return new Promise((resolve) => {
      this.#later(() => {
        if (!this.#flights.delete(change)) return;
        change.apply();
        resolve();
      });
    });
  }

  /** Calls `land` when the disk has taken its time. */
  #later(land: () => void): void {
    const { writeDelayMs, slowWriteRatio, slowWriteDelayMs } = this.#faults;
    const isSlow = this.#random.next() < slowWriteRatio;
    const delayMs = writeDelayMs + (isSlow ? this.#random.next() * slowWriteDelayMs : 0);
    if (delayMs > 0) this.#scheduler.setTimeout(land, delayMs);
    else this.#scheduler.setImmediate(land);
  }

  /**
   * Notes a crash point. Returns true when the process dies there; `beforeDeath` is what the disk
   * still does.
   */
  #passes(point: PassedPoint, beforeDeath?: () => void): boolean {
    this.#passed += 1;
    this.#lastPoint = point;
    if (this.#passed !== this.#crashAt) return false;
    beforeDeath?.();
    this.crash();
    this.#onCrash?.();
    return true;
  }
}

/** Calls that a process can make on the disk. */
interface DiskActions {
  readonly table: MemoryTable;
  readonly journal: MemoryJournalFiles;
  readWatermark(): Uint8Array | undefined;
  writeTable(batch: WriteBatch): Promise<void>;
  writeWatermark(bytes: Uint8Array): Promise<void>;
  writeJournal(change: DiskChange): Promise<void>;
  makeJournalFile(change: DiskChange): Promise<void>;
  readPeers(): Uint8Array | undefined;
  writePeers(owner: DiskProcess, bytes: Uint8Array): void;
  release(owner: DiskProcess): void;
}

/** The disk as one process sees it: dead after a crash, closed after `close`. */
class DiskProcess implements StorageBackend {
  readonly location: string;
  readonly keyValue: KeyValueStore;
  readonly journal: JournalFiles;
  readonly witness: WatermarkFile;
  readonly peers: HintFile;
  readonly #actions: DiskActions;
  readonly #journal: MemoryJournal;
  #writing: Promise<void> | null = null;
  #failure: StorageFailedError | null = null;
  #isDead = false;
  #isClosed = false;

  constructor(actions: DiskActions, location: string) {
    this.location = location;
    this.#actions = actions;
    this.keyValue = {
      get: (key) => this.#living().get(key),
      scan: (range, options) => this.#living().scan(range, options),
      snapshot: () => this.#snapshot(),
      write: (batch) => this.#write(batch),
      close: () => this.close(),
    };
    this.#journal = new MemoryJournal({
      files: actions.journal,
      expectLiving: () => this.#living(),
      write: (change) => actions.writeJournal(change),
      make: (change) => actions.makeJournalFile(change),
    });
    this.journal = this.#journal;
    this.witness = {
      read: async () => {
        this.#living();
        return actions.readWatermark();
      },
      write: (bytes) => this.#writeWatermark(bytes),
    };
    this.peers = {
      read: async () => actions.readPeers(),
      write: async (bytes) => {
        actions.writePeers(this, bytes);
      },
    };
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  die(): void {
    this.#isDead = true;
  }

  async close(): Promise<void> {
    if (this.#isDead || this.#isClosed) return;
    this.#isClosed = true;
    await this.#writing?.catch(() => {});
    await this.#journal.idle();
    this.#actions.release(this);
  }

  async #write(batch: WriteBatch): Promise<void> {
    this.#living();
    if (this.#failure !== null) throw this.#failure;
    invariant(this.#writing === null, "a second write began before the first was durable");
    invariant(batch.keys.length === batch.values.length, "a batch has as many values as keys");
    const writing = this.#actions.writeTable(batch);
    this.#writing = writing;
    try {
      await writing;
    } catch (cause) {
      this.#failure = new StorageFailedError({ operation: "writing a batch to memory", cause });
      throw this.#failure;
    } finally {
      this.#writing = null;
    }
  }

  async #writeWatermark(bytes: Uint8Array): Promise<void> {
    this.#living();
    await this.#actions.writeWatermark(bytes);
  }

  #snapshot(): KeyValueSnapshot {
    const table = this.#living().copy();
    return {
      get: (key: string) => table.get(key),
      scan: (range: KeyRange, options?: ScanOptions): AsyncIterable<readonly StateRow[]> =>
        table.scan(range, options),
      close: async () => {},
    };
  }

  #living(): MemoryTable {
    if (this.#isDead) {
      throw new StorageFailedError({
        operation: "using a disk after its process had crashed",
        cause: undefined,
      });
    }
    if (this.#isClosed) throw new RuntimeClosedError();
    return this.#actions.table;
  }
}

/** A change that is there as a whole or not at all. */
function allOrNothing(apply: () => void): DiskChange {
  return { apply, tear: () => {} };
}

/** Returns a promise that stays open, for a dead process. */
function forever(): Promise<never> {
  return new Promise(() => {});
}

// MemoryTable is an ordered map of keys to bytes. It has a Map, and beside it a list of keys that
// is sorted when somebody scans.
//
// Invariant: values are private copies and never change. A scan shows the moment at which it was
// asked for.

/** Rows in one page of a scan. */
const PAGE_ROWS = 1000;

/** Keys in the order of their UTF-8 bytes, with their values. */
export class MemoryTable {
  readonly #values: Map<string, Uint8Array>;
  /** All keys of the last sorting. Some may have been removed since. */
  #ordered: string[] = [];
  /** Keys that were added since. Some may be in #ordered, too. */
  #fresh: Set<string> = new Set();

  constructor(values: ReadonlyMap<string, Uint8Array> = new Map()) {
    this.#values = new Map(values);
    for (const key of this.#values.keys()) this.#fresh.add(key);
  }

  /** Number of keys. */
  get size(): number {
    return this.#values.size;
  }

  get(key: string): Uint8Array | undefined {
    return this.#values.get(key);
  }

  /** Applies a whole batch. Values are copied. */
  apply({ keys, values }: StateChanges): void {
    for (let row = 0; row < keys.length; row += 1) {
      const key = keys[row] ?? "";
      const value = values[row] ?? null;
      if (value === null) {
        this.#values.delete(key);
      } else {
        if (!this.#values.has(key)) this.#fresh.add(key);
        this.#values.set(key, new Uint8Array(value));
      }
    }
  }

  /** Returns a separate table with the same rows. */
  copy(): MemoryTable {
    return new MemoryTable(this.#values);
  }

  /** Returns the rows of a range as they are now, in pages. */
  scan(range: KeyRange, options: ScanOptions = {}): AsyncIterable<readonly StateRow[]> {
    return pagesOf(this.rows(range, options));
  }

  /** Returns the rows of a range as they are now. */
  rows({ gte, lt }: KeyRange, options: ScanOptions = {}): StateRow[] {
    const keys = this.#keysInOrder();
    const limit = options.limit ?? Number.POSITIVE_INFINITY;
    let low = lowerBound(keys, gte);
    let high = lowerBound(keys, lt) - 1;
    const rows: StateRow[] = [];
    while (low <= high && rows.length < limit) {
      const key = (options.reverse === true ? keys[high--] : keys[low++]) ?? "";
      const value = this.#values.get(key);
      if (value !== undefined) rows.push({ key, value });
    }
    return rows;
  }

  #keysInOrder(): readonly string[] {
    const isWasteful = this.#ordered.length > 2 * this.#values.size + PAGE_ROWS;
    if (this.#fresh.size === 0 && !isWasteful) return this.#ordered;
    const fresh = [...this.#fresh].filter((key) => this.#values.has(key)).sort(compareUtf8);
    const merged: string[] = [];
    let at = 0;
    for (const key of this.#ordered) {
      if (!this.#values.has(key)) continue;
      while (at < fresh.length && compareUtf8(fresh[at] ?? "", key) < 0) {
        merged.push(fresh[at] ?? "");
        at += 1;
      }
      if (fresh[at] === key) at += 1;
      merged.push(key);
    }
    for (; at < fresh.length; at += 1) merged.push(fresh[at] ?? "");
    this.#ordered = merged;
    this.#fresh = new Set();
    return merged;
  }
}

/** Returns the position of the first key that is not before `bound`. */
function lowerBound(keys: readonly string[], bound: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (compareUtf8(keys[middle] ?? "", bound) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

async function* pagesOf(rows: readonly StateRow[]): AsyncGenerator<readonly StateRow[]> {
  for (let at = 0; at < rows.length; at += PAGE_ROWS) yield rows.slice(at, at + PAGE_ROWS);
}

// MemoryJournal is the journal of a MemoryDisk: files that outlive the processes, and the calls of
// one process on them.
//
// Invariants: of a write that is cut off, the first bytes are there and the rest is not. A new file
// holds zeros or the contents of a removed file, as the dice decide.

/** Effect of a write on the disk. */
interface DiskChange {
  /** Does all of it. */
  apply(): void;
  /** Does what a cut-off write does: nothing, or a part. */
  tear(): void;
}

/** Files of the journal by number. */
class MemoryJournalFiles {
  /** Bytes of each file. Changes to them are changes to the disk. */
  readonly files: Map<number, Uint8Array> = new Map();
  readonly #random: Random;
  /** Contents of the file that was removed last. */
  #stale: Uint8Array | null = null;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns a write into an existing file. Its bytes are read when it lands. */
  writing(file: number, at: number, bytes: Uint8Array): DiskChange {
    return {
      apply: () => this.#put(file, at, bytes),
      tear: () => this.#put(file, at, bytes.subarray(0, this.#tornLength(bytes.length))),
    };
  }

  /** Returns the making of a file. */
  making(file: number, bytes: number): DiskChange {
    const stale = this.#stale;
    const isRecycled = stale !== null && stale.length >= bytes && this.#random.below(2) === 1;
    const content = isRecycled ? new Uint8Array(stale) : new Uint8Array(bytes);
    return {
      apply: () => {
        this.files.set(file, content);
      },
      tear: () => {},
    };
  }

  /** Removes a file. Its contents may come back in a new one. */
  remove(file: number): void {
    this.#stale = this.files.get(file) ?? null;
    this.files.delete(file);
  }

  /**
   * Chooses how many bytes of a cut-off write are there: none in one case of three. A long write
   * would hardly ever lose everything otherwise.
   */
  #tornLength(length: number): number {
    return length === 0 || this.#random.below(3) === 0 ? 0 : this.#random.below(length);
  }

  #put(file: number, at: number, bytes: Uint8Array): void {
    const before = this.files.get(file);
    invariant(before !== undefined, () => `file ${file} is gone while it is written`);
    if (bytes.length === 0) return;
    let content = before;
    if (at + bytes.length > before.length) {
      content = new Uint8Array(at + bytes.length);
      content.set(before);
      this.files.set(file, content);
    }
    content.set(bytes, at);
  }
}

/** What a journal needs of its disk. */
interface JournalDisk {
  readonly files: MemoryJournalFiles;
  /** Throws when the process is dead or has closed the disk. */
  expectLiving(): void;
  /** Does a write, with its faults and crash points. */
  write(change: DiskChange): Promise<void>;
  /** Makes a file, if the process lives long enough. */
  make(change: DiskChange): Promise<void>;
}

/** The journal as one process sees it. */
class MemoryJournal implements JournalFiles {
  readonly #disk: JournalDisk;
  #writing: { readonly file: number; readonly landed: Promise<void> } | null = null;
  #making: Promise<void> | null = null;
  #failure: StorageFailedError | null = null;

  constructor(disk: JournalDisk) {
    this.#disk = disk;
  }

  async list(): Promise<readonly number[]> {
    return [...this.#files().keys()].sort((one, other) => one - other);
  }

  async create(file: number, bytes: number): Promise<void> {
    const files = this.#files();
    invariant(
      this.#making === null,
      "a second file of the journal is made before the first is there",
    );
    invariant(Number.isSafeInteger(bytes) && bytes >= 0, () => `a file of ${bytes} bytes`);
    invariant(!files.has(file), () => `the journal has a file ${file} already`);
    const making = this.#disk.make(this.#disk.files.making(file, bytes));
    this.#making = making;
    await making;
    this.#making = null;
  }

  async size(file: number): Promise<number> {
    return this.#bytesOf(file, "reading the size of a journal file").length;
  }

  read(file: number, { at, length }: { readonly at: number; readonly length: number }): Uint8Array {
    // The bytes are copied by Uint8Array: `slice()` of a Buffer, which a test may have put here, is
    // no copy.
    return new Uint8Array(this.#bytesOf(file, "reading the journal").subarray(at, at + length));
  }

  async write(file: number, at: number, bytes: Uint8Array): Promise<void> {
    const files = this.#files();
    if (this.#failure !== null) throw this.#failure;
    invariant(this.#writing === null, "a second write began before the first was durable");
    invariant(Number.isSafeInteger(at) && at >= 0, () => `a write at ${at}`);
    if (!files.has(file)) throw this.#fail(missing(file));
    const landed = this.#disk.write(this.#disk.files.writing(file, at, bytes));
    this.#writing = { file, landed };
    try {
      await landed;
    } catch (cause) {
      throw this.#fail(cause);
    } finally {
      this.#writing = null;
    }
  }

  async remove(file: number): Promise<void> {
    this.#bytesOf(file, "removing a file of the journal");
    invariant(this.#writing?.file !== file, () => `file ${file} is removed while it is written`);
    this.#disk.files.remove(file);
  }

  /** Resolves when no call is in progress. */
  async idle(): Promise<void> {
    await this.#writing?.landed.catch(() => {});
    await this.#making;
  }

  #fail(cause: unknown): StorageFailedError {
    this.#failure = new StorageFailedError({ operation: "writing the journal", cause });
    return this.#failure;
  }

  #bytesOf(file: number, operation: string): Uint8Array {
    const bytes = this.#files().get(file);
    if (bytes === undefined) throw new StorageFailedError({ operation, cause: missing(file) });
    return bytes;
  }

  #files(): ReadonlyMap<number, Uint8Array> {
    this.#disk.expectLiving();
    return this.#disk.files.files;
  }
}

function missing(file: number): Error {
  return new Error(`there is no file ${file}`);
}
