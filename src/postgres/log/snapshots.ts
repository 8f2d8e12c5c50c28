/**
 * Snapshots in the database, in the format of a backup, and the trimming of the log.
 *
 * Invariants: the table `cluster` names a snapshot only when all its parts are written, and only
 * the leader changes that. The log keeps the entry of the older named snapshot and all after it. A
 * leader never deletes the parts of a later term, which may be in progress.
 */
import { randomBytes, randomUUID } from "node:crypto";
import { DatabaseMismatchError, DatabaseUnavailableError } from "../../errors/index.ts";
import { COMMAND_LEVEL } from "../../model/commands/command-levels.ts";
import type { StateReader, StateRow } from "../../model/state/state-reader.ts";
import {
  type BackupInfo,
  BackupReader,
  encodeBackup,
  levelOfState,
} from "../../replication/storage/backup-file.ts";
import type { GroupSnapshot } from "../../replication/storage/group/snapshot.ts";
import type { StateAt } from "../../runtime/log-option.ts";
import { BINARY } from "../database/connection.ts";
import { type Database, DURABLY, type Transaction } from "../database/database.ts";
import { HASH_BYTES, ORIGIN } from "../database/tables.ts";
import type { Position } from "./local-state.ts";

type Pages = AsyncIterable<readonly StateRow[]>;

/** The leader of `term`. Its work stops early when `leads` returns false. */
interface Leader {
  readonly term: number;
  readonly leads: () => boolean;
}

/** A leader that writes a snapshot. */
export interface Writer extends Leader {
  /**
   * Percentage of the ended runs whose histories are in the archive. It is stored in the header,
   * where readers ignore it.
   */
  readonly archivedPercent?: number;
  /** Called with the size of each block of rows, in bytes. */
  readonly onEncoded?: (bytes: number) => void;
}

/** Minimum size of a part, except for the last, in bytes. Each part costs a commit. */
const PART_BYTES = 128 * 1024;
/**
 * Number of pages after which a scan starts anew. A scan keeps all files of LevelDB that existed at
 * its start, unlike the view.
 */
const SCAN_PAGES = 32;

const NEWEST = `select snapshot, idx, log.term, hash, (select count(*) from raftwork.snapshot where id = snapshot) as parts
  from raftwork.cluster join raftwork.log on idx = snapshot_idx where idx > $1`;
/**
 * Selects `archivedPercent` of the snapshot that the column `snapshot` names; null if its header
 * has none.
 */
export const ARCHIVED_PERCENT = `select substring(encode(substring(bytes for 64), 'escape') from '"archivedPercent":([0-9]+)')
  from raftwork.snapshot where id = snapshot and part = 0`;
const PARTS =
  "select bytes from raftwork.snapshot where id = $1::uuid and part >= $2::integer order by part limit 16";
/** Durable, because a crash between two parts need not fail a statement. */
const ADD_PART = `insert into raftwork.snapshot values ($1, $2, $3, $4) on conflict do nothing returning ${DURABLY}`;
const PUBLISH = `update raftwork.cluster set previous = snapshot, previous_idx = snapshot_idx,
  snapshot = $1, snapshot_idx = $2, snapshot_at = now() where term = $3 and snapshot_idx < $2 returning ${DURABLY}`;
const DROP_PREVIOUS = `update raftwork.cluster set previous = null, previous_idx = snapshot_idx where term = $1 returning ${DURABLY}`;
const REMOVE_PARTS = `delete from raftwork.snapshot where (id, part) in (
  select parts.id, part from raftwork.snapshot parts, raftwork.cluster
  where parts.term <= $1 and parts.id is distinct from snapshot and parts.id is distinct from previous limit 500) returning 1`;
const TRIM = `with gone as (delete from raftwork.log where idx <
  least((select previous_idx from raftwork.cluster), (select min(idx) from raftwork.log) + 2000) returning 1) select from gone limit 1`;
const RESTORE = `with made as (update raftwork.cluster set snapshot = $1, snapshot_idx = $2, term = $3
    where term = ${ORIGIN} returning 1),
  gone as (delete from raftwork.log where exists (select from made))
  insert into raftwork.log select $2, $3, $4, '' from made returning ${DURABLY}`;

/** Opens the newest snapshot; returns null unless it is newer than `after`. */
export async function readSnapshot(
  database: Database,
  after: number,
  onRead: (progress: { readonly done: number; readonly total: number }) => void,
): Promise<{ readonly position: Position; readonly pages: Pages } | null> {
  type Row = { snapshot: string; idx: string; term: string; hash: Buffer; parts: string };
  const [found] = await database.query<Row>(NEWEST, [after]);
  if (found === undefined) return null;
  const { snapshot: id, idx, term, hash } = found;
  async function* parts(): AsyncGenerator<Uint8Array> {
    for (let part = 0; ;) {
      const rows = await database.readBinary(PARTS, [id, part], { bytes: BINARY.bytea });
      if (rows.length === 0) break;
      for (const { bytes } of rows) yield bytes;
      part += rows.length;
      onRead({ done: part, total: Number(found?.parts) });
    }
    const named = "select from raftwork.cluster where $1 in (snapshot, previous)";
    if ((await database.query(named, [id])).length > 0) return;
    const reason = "the snapshot was replaced while this node read it";
    throw new DatabaseUnavailableError({ database: database.name, reason });
  }
  async function* pages(): Pages {
    const reader = new BackupReader(parts(), `of entry ${idx} in the database ${database.name}`);
    yield* reader.rows(await reader.header(), null);
  }
  return { position: { index: Number(idx), term: Number(term), hash }, pages: pages() };
}

/** Writes a snapshot and makes it the newest. */
export async function writeSnapshot(
  database: Database,
  { index, term: entryTerm, state }: GroupSnapshot,
  leader: Writer,
): Promise<void> {
  const pages = allRows(state);
  const writer = { ...leader, commandLevel: levelOfState(state) };
  const id = await writeParts(database, { index, term: entryTerm, pages }, writer);
  if (id !== null) await database.query(PUBLISH, [id, index, leader.term]);
}

async function* allRows(view: StateReader): Pages {
  for (let [gte, pages] = ["", SCAN_PAGES]; pages === SCAN_PAGES;) {
    pages = 0;
    for await (const page of view.scan({ gte, lt: "\u{10ffff}" })) {
      yield page;
      gte = `${page.at(-1)?.key}\0`;
      if ((pages += 1) === SCAN_PAGES) break;
    }
  }
}

/** Deletes the previous snapshot, and the log before the newest. */
export async function dropPrevious(database: Database, leader: Leader): Promise<void> {
  await database.query(DROP_PREVIOUS, [leader.term]);
  await trim(database, leader);
}

/** Deletes the entries and the parts of snapshots that the table `cluster` does not need. */
export async function trim(database: Database, { term, leads }: Leader): Promise<void> {
  while (leads() && (await database.query(TRIM)).length > 0);
  while (leads() && (await database.query(REMOVE_PARTS, [term])).length > 0);
}

/**
 * @throws {DatabaseMismatchError} if a node has ever led in this database, or a backup was restored
 * into it.
 */
export async function expectUnused(database: Transaction, restoredId?: string): Promise<void> {
  const unused = `select from raftwork.cluster where term = ${ORIGIN} or snapshot = $1`;
  if ((await database.query(unused, [restoredId ?? null])).length > 0) return;
  const reason = "it already has a cluster; restore into a new database or schema";
  throw new DatabaseMismatchError({ database: database.name, reason });
}

/**
 * Makes a state the first snapshot of an unused database.
 * @throws {DatabaseMismatchError}
 */
export async function restoreSnapshot(database: Transaction, state: StateAt): Promise<void> {
  const writer = { term: ORIGIN, leads: () => true, commandLevel: COMMAND_LEVEL };
  const id = await writeParts(database, state, writer);
  await database.query(RESTORE, [id, state.index, state.term, randomBytes(HASH_BYTES)]);
  await expectUnused(database, id ?? undefined);
}

/** Returns the id of the new snapshot; null if it was abandoned. */
async function writeParts(
  database: Pick<Database, "query">,
  { index, term, pages }: StateAt,
  writer: Writer & { readonly commandLevel: number },
): Promise<string | null> {
  const id = randomUUID();
  const unnamed = { clusterId: "", nodeId: "", time: 0, workflows: [], encryptionKey: null };
  const info: BackupInfo = { ...unnamed, index, term };
  const { archivedPercent, commandLevel } = writer;
  const header = { archivedPercent, info, commandLevel, keyCheck: "" };
  let part = 0;
  const blocks: Uint8Array[] = [];
  const addPart = (): Promise<unknown> =>
    database.query(ADD_PART, [id, part++, writer.term, Buffer.concat(blocks.splice(0))]);
  for await (const block of encodeBackup(header, pages, null)) {
    if (!writer.leads()) return null;
    if (blocks.reduce((sum, { length }) => sum + length, 0) >= PART_BYTES) await addPart();
    blocks.push(block);
    writer.onEncoded?.(block.length);
  }
  await addPart();
  return id;
}
