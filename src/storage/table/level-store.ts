/**
 * LevelStore is the KeyValueStore on disk: LevelDB through the package `level`.
 *
 * Invariants: every write is one chained batch with `sync: true`. `clear()`, which never syncs, is
 * not used. After a failed write there is no other one.
 *
 * Caveats: this file relies on others for LevelDB's weak lock and its silence about damage. See
 * process-lock.ts and level-check.ts.
 */

import { access, link, mkdir, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Level } from "level";
import {
  PackageIncompleteError,
  RuntimeClosedError,
  StorageFailedError,
} from "../../errors/index.ts";
import type { KeyRange, ScanOptions, StateRow } from "../../model/state-reader.ts";
import { invariant } from "../../util/assert.ts";
import type { KeyValueSnapshot, KeyValueStore, WriteBatch } from "./key-value-store.ts";

/** Options for opening LevelDB. */
export interface LevelStoreOptions {
  /** Directory of the database alone. */
  readonly directory: string;
  /** True makes a new database; false needs an existing one. */
  readonly createIfMissing: boolean;
  /**
   * Bytes that LevelDB collects in memory, and in one log file, before it writes a table. It holds
   * up to twice as much, and reads as much when it opens.
   *
   * @defaultValue 64 MiB
   */
  readonly writeBufferBytes?: number | undefined;
  /** Bytes of table blocks kept in memory. @defaultValue 16 MiB */
  readonly cacheBytes?: number | undefined;
  /**
   * True when other threads of this process open it, too; all of them need this option.
   * @defaultValue false
   */
  readonly multithreading?: boolean | undefined;
}

const MIB = 1024 * 1024;
/**
 * Size of tables, in bytes. It is larger than LevelDB's own 2 MiB, as are the blocks: that halves
 * the work of compaction on a busy node.
 */
const TABLE_BYTES = 8 * MIB;
const BLOCK_BYTES = 16 * 1024;
/** Rows of a batch that go to LevelDB in one turn of the event loop: about half a millisecond. */
const ROWS_AT_ONCE = 256;
/**
 * Bytes written since the opening from which on `close` makes a table of them: the next opening
 * would have to read them row by row from the write-ahead file.
 */
const TABLE_AT_CLOSE_BYTES = MIB;
/** Most rows of one page of a scan. A page also ends when it has more bytes than PAGE_BYTES. */
const PAGE_ROWS_MAX = 1000;
const PAGE_BYTES = 256 * 1024;

/**
 * Longest key that may be looked up the fast way, in encoded bytes. `getSync` of classic-level
 * 3.0.0 writes keys into a buffer that grows only when a key fills it to the last byte. A last
 * character of several bytes that does not fit is cut off, and the value of another key comes back.
 * So the store makes the buffer this large at once and never gives it a longer key.
 */
const FAST_KEY_BYTES = 4096;
/** Most UTF-8 bytes that one UTF-16 unit takes. */
const BYTES_PER_UNIT_MAX = 3;

/** The types of `level` leave out what it has in Node.js only. */
type Database = Level<string, Uint8Array> & {
  compactRange(start: string, end: string): Promise<void>;
};
type ReadSnapshot = ReturnType<Database["snapshot"]>;

/** The store on disk. A directory may be open in one process, and there in one instance. */
export class LevelStore implements KeyValueStore {
  readonly #database: Database;
  #writing: Promise<void> | null = null;
  #writtenBytes = 0;
  #failure: StorageFailedError | null = null;
  #closing: Promise<void> | null = null;

  private constructor(database: Database) {
    this.#database = database;
  }

  /** Opens the database. Rejects with LevelDB's own errors; level-backend.ts translates them. */
  static async open(options: LevelStoreOptions): Promise<LevelStore> {
    const level = await loadLevel();
    const database = new level.Level(options.directory, {
      keyEncoding: "utf8",
      valueEncoding: "view",
      compression: false,
      createIfMissing: options.createIfMissing,
      writeBufferSize: options.writeBufferBytes ?? 64 * MIB,
      maxFileSize: TABLE_BYTES,
      blockSize: BLOCK_BYTES,
      cacheSize: options.cacheBytes ?? 16 * MIB,
      multithreading: options.multithreading ?? false,
    }) as Database;
    await database.open();
    database.getSync("k".repeat(FAST_KEY_BYTES));
    return new LevelStore(database);
  }

  get(key: string): Uint8Array | undefined {
    this.#expectOpen();
    return getSync(this.#database, key);
  }

  scan(range: KeyRange, options: ScanOptions = {}): AsyncIterable<readonly StateRow[]> {
    this.#expectOpen();
    return scanPages(this.#database, { range, options });
  }

  snapshot(): KeyValueSnapshot {
    this.#expectOpen();
    const snapshot = this.#database.snapshot();
    return {
      get: (key) => getSync(this.#database, key, snapshot),
      scan: (range, options = {}) => scanPages(this.#database, { range, options, snapshot }),
      close: () => snapshot.close(),
    };
  }

  async write(batch: WriteBatch): Promise<void> {
    this.#expectOpen();
    if (this.#failure !== null) throw this.#failure;
    invariant(this.#writing === null, "a second write began before the first was durable");
    const writing = this.#write(batch);
    this.#writing = writing;
    try {
      await writing;
    } catch (cause) {
      this.#failure = new StorageFailedError({ operation: "writing a batch to LevelDB", cause });
      throw this.#failure;
    } finally {
      this.#writing = null;
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #write({ keys, values, seal }: WriteBatch): Promise<void> {
    invariant(keys.length === values.length, "a batch has as many values as keys");
    const batch = this.#database.batch();
    for (let row = 0; row < keys.length; row += 1) {
      if (row > 0 && row % ROWS_AT_ONCE === 0) await nextTurn();
      const key = keys[row] ?? "";
      const value = values[row] ?? null;
      this.#writtenBytes += key.length + (value?.length ?? 0);
      if (value === null) batch.del(key);
      else batch.put(key, seal === undefined ? value : seal(key, value));
    }
    await batch.write({ sync: true });
  }

  async #close(): Promise<void> {
    // The caller of `write` hears of a failure.
    await this.#writing?.catch(() => {});
    try {
      if (this.#failure === null && this.#writtenBytes >= TABLE_AT_CLOSE_BYTES) {
        // To compact a range without rows writes a table of what is in memory, and does no more.
        await this.#database.compactRange("", "");
      }
    } finally {
      await this.#database.close();
    }
  }

  #expectOpen(): void {
    if (this.#closing !== null) throw new RuntimeClosedError();
  }
}

function getSync(database: Database, key: string, snapshot?: ReadSnapshot): Uint8Array | undefined {
  if (key.length * BYTES_PER_UNIT_MAX < FAST_KEY_BYTES) {
    return snapshot === undefined ? database.getSync(key) : database.getSync(key, { snapshot });
  }
  const bytes = Buffer.from(key);
  return database.getSync<Uint8Array, Uint8Array>(bytes, {
    keyEncoding: "buffer",
    valueEncoding: "view",
    snapshot,
  });
}

/**
 * Scans a range in pages. The iterator, and with it the view of the database, is made before this
 * returns.
 */
function scanPages(
  database: Database,
  scan: {
    readonly range: KeyRange;
    readonly options: ScanOptions;
    readonly snapshot?: ReadSnapshot;
  },
): AsyncIterable<readonly StateRow[]> {
  const { range, options, snapshot } = scan;
  const iterator = database.iterator({
    gte: range.gte,
    lt: range.lt,
    limit: options.limit ?? -1,
    reverse: options.reverse ?? false,
    fillCache: false,
    highWaterMarkBytes: PAGE_BYTES,
    ...(snapshot === undefined ? {} : { snapshot }),
  });
  return pagesOf(iterator);
}

/** The part of LevelDB's iterators that is used here. */
interface RowIterator {
  nextv(rowsMax: number): Promise<[string, Uint8Array][]>;
  close(): Promise<void>;
}

async function* pagesOf(iterator: RowIterator): AsyncGenerator<readonly StateRow[]> {
  try {
    for (;;) {
      const entries = await iterator.nextv(PAGE_ROWS_MAX);
      if (entries.length === 0) return;
      const rows: StateRow[] = [];
      for (const [key, value] of entries) rows.push({ key, value });
      yield rows;
    }
  } finally {
    await iterator.close();
  }
}

// LevelDB is loaded when a database is opened: programs that open none need no native code, and others load it while a thread starts.

/** The package `level`. @throws {PackageIncompleteError} when its native part is not there. */
async function loadLevel(): Promise<typeof import("level")> {
  try {
    return await import("level");
  } catch (cause) {
    throw new PackageIncompleteError({ missing: "level", cause });
  }
}

// Whether another process has a LevelDB database open, asked without leaving a trace in it.

/**
 * Rejects when somebody holds LevelDB's lock who does not hold ours: a container that is about to
 * end, a tool. Its files must not be judged while it writes them.
 *
 * Only LevelDB can ask for the lock, and it renames the file LOG of a database before it does: also
 * that of one which is in use. So it is asked in a directory of its own, `askIn`, where LOCK leads
 * to the lock of the database.
 */
export async function expectUnlocked(database: string, askIn: string): Promise<void> {
  const lock = join(database, "LOCK");
  const isThere = await access(lock).then(
    () => true,
    () => false,
  );
  // Nobody has had it open yet.
  if (!isThere) return;
  // One that is there was left by a process that died while it asked.
  await rm(askIn, { recursive: true, force: true });
  await mkdir(askIn);
  try {
    await leadTo(lock, join(askIn, "LOCK"));
    await ask(askIn);
  } finally {
    await rm(askIn, { recursive: true, force: true });
  }
}

/** Whether an error says that the lock is taken. */
export function isLocked(error: unknown): boolean {
  return causeOf(error)?.code === "LEVEL_LOCKED";
}

/** What LevelDB has said, which `level` puts below an error of its own. */
export function causeOf(error: unknown): (Error & { readonly code?: string }) | null {
  return error instanceof Error && error.cause instanceof Error ? error.cause : null;
}

/** Windows lets not everybody make symbolic links, and some file systems have no others. */
async function leadTo(lock: string, path: string): Promise<void> {
  await symlink(lock, path).catch(() => link(lock, path));
}

/** There is no database in the directory, so that nothing but the lock can be told. */
async function ask(directory: string): Promise<void> {
  const { Level } = await loadLevel();
  const probe = new Level(directory, { createIfMissing: false });
  try {
    await probe.open({ passive: false });
  } catch (error) {
    if (isLocked(error)) throw error;
  } finally {
    await probe.close();
  }
}
