/**
 * Rewrite is the background pass that removes plaintext and data of old keys from a directory:
 *
 * 1. It starts a new journal file that was not recycled from an old one.
 * 2. It writes every outdated row again, with the current key.
 * 3. It compacts each LevelDB table that still has an outdated version of a row, until it finds
 *    none.
 * 4. It trims the logs until the earlier journal files are deleted.
 *
 * Invariants: it changes no value, and writes only between the node's own flushes and saves. It
 * stores no progress: after a crash it starts again, and skips the rows that are up to date.
 */

import { join } from "node:path";
import { StorageCorruptedError } from "../../../errors/index.ts";
import { readdir } from "../../../util/system/files.ts";
import type { Scheduler } from "../../../util/system/scheduler.ts";
import { syncDirectory } from "../base/durable-files.ts";
import { GROUPS_RANGE } from "../base/keys.ts";
import type { BatchRows } from "../group/flush.ts";
import { CheckedStore } from "../table/checked-store.ts";
import type { StorageBackend, TableFiles } from "../table/key-value-store.ts";
import { visitTableRows } from "../table/level-check.ts";
import { LevelDamage } from "../table/level-log.ts";
import type { DataCipher } from "./data-cipher.ts";

/** The node store's write path, for background work. */
export interface BackgroundWrites {
  /** Runs `work` between two saves. Later saves wait for it. */
  betweenSaves(work: (write: (rows: BatchRows) => Promise<void>) => Promise<void>): Promise<void>;
  /** Continues the journal in its next file, and returns the number of that file. */
  startJournalFile(): Promise<number>;
  /**
   * Trims the saved entries in journal files before this one, and starts removing the files that no
   * group needs.
   */
  trimJournalBefore(file: number): Promise<void>;
}

interface RewriteOptions {
  readonly backend: StorageBackend;
  readonly cipher: DataCipher;
  readonly writes: BackgroundWrites;
  readonly scheduler: Scheduler;
  readonly abortSignal: AbortSignal;
}

/** Maximum number of rows in one batch: a few milliseconds of work. */
const BATCH_ROWS_MAX = 256;
/** 10 MB a second. */
const BYTES_PER_MS_MAX = 10_000;
/**
 * First and longest delay while waiting for a reader to finish or for entries to be saved, in ms.
 */
const RETRY_MIN_MS = 20;
const RETRY_MAX_MS = 30_000;

/** One pass over a directory. */
export class Rewrite {
  readonly #options: RewriteOptions;

  constructor(options: RewriteOptions) {
    this.#options = options;
  }

  /**
   * Resolves when every file of the directory has only data of the current key. Rejects if it is
   * aborted.
   */
  async run(): Promise<void> {
    const { backend, writes } = this.#options;
    const { journal, keyValue } = backend;
    await journal.setRecycling?.(false);
    // The next file may already have been recycled, so skip it.
    await writes.startJournalFile();
    const firstFile = await writes.startJournalFile();
    await this.#rewriteRows();
    const { tables } = keyValue;
    if (tables !== undefined) {
      // Afterwards, LevelDB's memory and write-ahead files have no outdated rows.
      await tables.compact("", "");
      const clean = new Set<string>();
      await this.#until(() => this.#compactTables(tables, clean));
      await syncDirectory(tables.directory);
    }
    await this.#until(async () => {
      await writes.trimJournalBefore(firstFile);
      return (await journal.list()).every((file) => file >= firstFile);
    });
    await journal.setRecycling?.(true);
  }

  async #rewriteRows(): Promise<void> {
    const { backend, cipher, scheduler } = this.#options;
    for (let { gte } = GROUPS_RANGE; ;) {
      const startedAt = scheduler.now();
      const outdated: string[] = [];
      let bytes = 0;
      // One page at a time: an open iterator keeps old versions of rows alive.
      const range = { gte, lt: GROUPS_RANGE.lt };
      for await (const page of backend.keyValue.scan(range, { limit: BATCH_ROWS_MAX })) {
        for (const { key, value } of page) {
          if (cipher.isOutdated(key, value)) outdated.push(key);
          bytes += key.length + value.length;
          gte = `${key}\u0000`;
        }
        break;
      }
      if (bytes === 0) return;
      if (outdated.length > 0) await this.#writeAgain(outdated);
      // A batch takes longer on a busy node, so the pass slows down under load, but still ends.
      const elapsedMs = scheduler.now() - startedAt;
      await this.#pause(Math.max(elapsedMs, bytes / BYTES_PER_MS_MAX - elapsedMs));
    }
  }

  /**
   * Writes the rows as they are now, which may differ from when they were found. A missing row is
   * deleted again.
   */
  #writeAgain(keys: string[]): Promise<void> {
    const { backend, cipher, writes } = this.#options;
    const store = new CheckedStore(backend.keyValue, backend.location, cipher);
    return writes.betweenSaves((write) =>
      write({ keys, values: keys.map((key) => store.get(key) ?? null) }),
    );
  }

  /**
   * Compacts the tables that have outdated rows. Returns true if there were none; tables derived
   * from these have none either.
   *
   * The files are read because a full compaction is no proof: it keeps the versions that an open
   * snapshot sees, and skips tables in the last level that nothing overlaps.
   */
  async #compactTables(tables: TableFiles, clean: Set<string>): Promise<boolean> {
    let isDone = true;
    for (const name of await readdir(tables.directory)) {
      if (!/\.(?:ldb|sst)$/.test(name) || clean.has(name)) continue;
      const found = await this.#outdatedIn(join(tables.directory, name));
      if (found === "none") clean.add(name);
      // The inputs of an unfinished table are still there.
      if (found === "none" || found === "unfinished") continue;
      isDone = false;
      if (found === "deleted") continue;
      // The new version of a row makes a newer table overlap this one.
      await this.#writeAgain([found.first]);
      await tables.compact(found.first, found.last);
    }
    return isDone;
  }

  /** Returns the range of the outdated rows in a table. */
  async #outdatedIn(
    path: string,
  ): Promise<{ first: string; last: string } | "none" | "unfinished" | "deleted"> {
    const { backend, cipher, abortSignal } = this.#options;
    let first = "";
    let last = "";
    try {
      const isFinished = await visitTableRows(path, (key, value) => {
        abortSignal.throwIfAborted();
        if (!cipher.isOutdated(key, value)) return;
        first ||= key;
        last = key;
      });
      if (!isFinished) return "unfinished";
      return first === "" ? "none" : { first, last };
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code === "ENOENT") return "deleted";
      if (!(cause instanceof LevelDamage)) throw cause;
      const found = `the file ${path}: ${cause.message}`;
      throw new StorageCorruptedError({ dataDir: backend.location, found, cause });
    }
  }

  async #until(isDone: () => Promise<boolean>): Promise<void> {
    for (let ms = RETRY_MIN_MS; !(await isDone()); ms = Math.min(2 * ms, RETRY_MAX_MS)) {
      await this.#pause(ms);
    }
  }

  async #pause(ms: number): Promise<void> {
    const { scheduler, abortSignal } = this.#options;
    abortSignal.throwIfAborted();
    await new Promise<void>((resolve) => {
      const end = (): void => {
        scheduler.clearTimeout(timer);
        abortSignal.removeEventListener("abort", end);
        resolve();
      };
      const timer = scheduler.setTimeout(end, ms);
      abortSignal.addEventListener("abort", end);
    });
    abortSignal.throwIfAborted();
  }
}
