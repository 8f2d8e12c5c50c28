/**
 * LocalState is a node's copy of the state, in the rows that the embedded log uses too. It is only
 * a cache: the database has everything that is needed to build it again.
 *
 * Invariants: writes happen one at a time and in order. A snapshot is written to the next
 * generation, which is not read before the switch.
 */
import { ONLY_GROUP } from "../../cluster/form.ts";
import { DataDirMismatchError } from "../../errors/index.ts";
import { COMMAND_LEVEL } from "../../model/commands/command-levels.ts";
import type { KeyRange, StateChanges, StateRow } from "../../model/state/state-reader.ts";
import { EMPTY_CONF_STATE } from "../../replication/raft/log/types.ts";
import { levelOfState } from "../../replication/storage/backup-file.ts";
import {
  groupMetaKey,
  NODE_KEY,
  POSTGRES_KEY,
  prefixRange,
  statePrefix,
  stateRoot,
} from "../../replication/storage/base/keys.ts";
import { GroupSnapshot } from "../../replication/storage/group/snapshot.ts";
import { decodeGroupRecord, encodeGroupRecord } from "../../replication/storage/journal/records.ts";
import { CheckedStore } from "../../replication/storage/table/checked-store.ts";
import type { StorageBackend } from "../../replication/storage/table/key-value-store.ts";
import { PrefixReader } from "../../replication/storage/table/prefix-reader.ts";
import { ORIGIN } from "../database/tables.ts";

/** Identifies an entry of the log. */
export interface Position {
  readonly index: number;
  readonly term: number;
  readonly hash: Uint8Array;
}

const group = ONLY_GROUP;
const META_KEY = groupMetaKey(group);
/** Fields of the group's record that only Raft uses. */
const UNUSED = { replicaId: 1, confState: EMPTY_CONF_STATE, flushNumber: 0 };
/**
 * The record's `saveNumber` holds the command level of its writer. The releases through this level
 * write 1 there.
 */
const UNRECORDED_LEVEL = 8;
/**
 * Size of a write while a snapshot is installed, in bytes. The rows of larger ones reach V8's old
 * generation.
 */
const BATCH_BYTES = 256 * 1024;

/** The state on this node's disk. */
export class LocalState {
  readonly reader: PrefixReader;
  /** The newest entry that the state includes; null while the state is empty. */
  position: Position | null = null;
  generation = 1;
  /** The write in flight; null if there is none. */
  writing: Promise<unknown> | null = null;
  /** The command level of the version that wrote the state last, as found when it was opened. */
  readonly #writerLevel: number = COMMAND_LEVEL;
  readonly #store: CheckedStore;
  readonly #location: string;
  readonly #clusterId: Buffer;
  #writes: Promise<unknown> = Promise.resolve();

  /**
   * @throws {DataDirMismatchError} if the directory belongs to another cluster, or has an embedded
   * log.
   */
  constructor({ keyValue, location }: StorageBackend, clusterId: string) {
    this.#store = new CheckedStore(keyValue, location);
    this.#location = location;
    this.#clusterId = Buffer.from(clusterId);
    if (keyValue.get(NODE_KEY) !== undefined) {
      const found = "embedded; move its runs with raftwork backup and raftwork restore";
      throw new DataDirMismatchError({ field: "log", expected: "in PostgreSQL", found });
    }
    const [meta, owner] = [this.#store.get(META_KEY), this.#store.get(POSTGRES_KEY)];
    if (meta !== undefined && owner !== undefined) {
      const found = Buffer.from(owner.subarray(0, clusterId.length)).toString();
      if (found !== clusterId) {
        const expected = `${clusterId}, that of the database`;
        throw new DataDirMismatchError({ field: "cluster", expected, found });
      }
      const record = decodeGroupRecord(meta, group);
      const { appliedIndex: index, appliedTerm: term, generation } = record;
      this.#writerLevel = Math.max(record.saveNumber, UNRECORDED_LEVEL);
      this.position = { index, term, hash: owner.subarray(clusterId.length) };
      this.generation = generation;
    }
    this.reader = new PrefixReader(this.#store, { prefix: prefixOf(this.generation), location });
  }

  /**
   * Empties the state if its last writer was older than all members. Such a node is refused only
   * once it has applied a part of the log, and has saved that without the fields it does not know.
   */
  async maybeDiscard(): Promise<void> {
    if (this.#writerLevel >= levelOfState(this.reader)) return;
    await this.install([], { index: ORIGIN, term: ORIGIN, hash: new Uint8Array(0) }, () => {});
    this.position = null;
  }

  /**
   * Writes the changes through an entry. Resolves with false if a snapshot has replaced their
   * generation.
   */
  save(changes: StateChanges, position: Position, generation: number): Promise<boolean> {
    return this.#inOrder(async () => {
      if (generation !== this.generation) return false;
      const prefix = prefixOf(generation);
      const keys = changes.keys.map((key) => prefix + key);
      await this.#commit({ keys, values: changes.values }, position, generation);
      return true;
    });
  }

  /** Replaces the state. `switched` is called in the same turn in which `reader` changes. */
  async install(
    pages: AsyncIterable<readonly StateRow[]> | readonly [],
    position: Position,
    switched: () => void,
  ): Promise<void> {
    const generation = this.generation + 1;
    const prefix = prefixOf(generation);
    await this.#remove(prefixRange(prefix));
    let batch = { keys: [] as string[], values: [] as Uint8Array[], bytes: 0 };
    for await (const page of pages) {
      for (const { key, value } of page) {
        batch.keys.push(prefix + key);
        batch.values.push(value);
        batch.bytes += key.length + value.length;
      }
      if (batch.bytes < BATCH_BYTES) continue;
      await this.#inOrder(() => this.#store.write(batch));
      batch = { keys: [], values: [], bytes: 0 };
    }
    await this.#inOrder(async () => {
      await this.#commit(batch, position, generation);
      this.reader.moveTo(prefix);
      switched();
    });
    await this.#remove({ gte: stateRoot(group), lt: prefix });
  }

  /** Opens a view of the state, which the caller must close. */
  openSnapshot(chunkBytes: number): GroupSnapshot {
    const view = this.#store.snapshot();
    return new GroupSnapshot({ view, group, location: this.#location, chunkBytes });
  }

  /** Resolves when the writes requested so far have ended. */
  async settled(): Promise<void> {
    await this.#writes;
  }

  async #commit(rows: StateChanges, position: Position, generation: number): Promise<void> {
    const { index: appliedIndex, term: appliedTerm, hash } = position;
    const saved = { appliedIndex, appliedTerm, generation, saveNumber: COMMAND_LEVEL };
    const record = { ...UNUSED, ...saved, group, isInstalled: false };
    await this.#store.write({
      keys: rows.keys.concat(META_KEY, POSTGRES_KEY),
      values: [...rows.values, encodeGroupRecord(record), Buffer.concat([this.#clusterId, hash])],
    });
    this.position = position;
    this.generation = generation;
  }

  async #remove(range: KeyRange): Promise<void> {
    for await (const page of this.#store.scan(range)) {
      const [keys, values] = [page.map(({ key }) => key), page.map(() => null)];
      await this.#inOrder(() => this.#store.write({ keys, values }));
    }
  }

  #inOrder<T>(write: () => Promise<T>): Promise<T> {
    const written = this.#writes
      .then(() => (this.writing = write()))
      .finally(() => (this.writing = null));
    // The caller gets the error.
    this.#writes = written.catch(() => null);
    return written;
  }
}

function prefixOf(generation: number): string {
  return statePrefix({ group, generation });
}
