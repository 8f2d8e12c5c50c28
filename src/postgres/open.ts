/**
 * Opens a node whose log is in PostgreSQL, reads that log for an offline backup, and restores a
 * backup into a database.
 */

import { lstat, mkdtemp, readdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { InvalidArgumentError } from "../errors/index.ts";
import { NO_BYTES } from "../replication/raft/log/types.ts";
import { DataDir } from "../replication/storage/base/data-dir.ts";
import { LevelBackend } from "../replication/storage/level-backend.ts";
import { expectUnlocked } from "../replication/storage/table/level-store.ts";
import { openTransport } from "../runtime/host/open-transport.ts";
import type { StateAt } from "../runtime/log-option.ts";
import { NodeCore } from "../runtime/node-core.ts";
import type { OwnParts } from "../runtime/node-parts.ts";
import type { OfflineLog } from "../runtime/offline-state.ts";
import { NodeGuard } from "../runtime/watch/crash-loop-guard.ts";
import { rm } from "../util/system/files.ts";
import { ArchiveTable } from "./archive/archive-table.ts";
import { openDatabase } from "./database/database.ts";
import { ORIGIN, openTables, readClusterId } from "./database/tables.ts";
import { PostgresHost, type PostgresHostOptions } from "./host.ts";
import { openInboxSnapshot, restoreInbox } from "./inbox/inbox-backup.ts";
import { readIdentity } from "./log/environment.ts";
import { HeartbeatThread } from "./log/heartbeat-thread.ts";
import { LocalState } from "./log/local-state.ts";
import { expectUnused, readSnapshot, restoreSnapshot } from "./log/snapshots.ts";

/** The validated options of `postgresLog`. */
export interface PostgresSettings
  extends Pick<PostgresHostOptions, "leaseMs" | "snapshotAfterBytes" | "archive"> {
  readonly url: string;
  readonly password: (() => Promise<string>) | undefined;
  readonly schema: string;
  readonly environment: string | undefined;
}

/**
 * Half of LevelDB's usual buffers, for a state without histories. A write buffer counts up to four
 * times, in memory and in files.
 */
const SMALL_BUFFERS = { writeBufferBytes: 8 * 1024 * 1024, cacheBytes: 8 * 1024 * 1024 };
const TEMPORARY = "raftwork-state-";
/** A temporary directory that is younger than this may not be locked yet, in ms. */
const LOCKED_WITHIN_MS = 60_000;

/** Opens a node. On failure, nothing stays open. */
export async function openNode(node: OwnParts, settings: PostgresSettings): Promise<NodeCore> {
  const { watchdogMs, logger } = node;
  if (watchdogMs < settings.leaseMs) {
    const expected = `at least the lease of postgresLog (${settings.leaseMs} ms)`;
    throw new InvalidArgumentError({ field: "watchdog", expected, found: `${watchdogMs} ms` });
  }
  const thread =
    watchdogMs > settings.leaseMs
      ? new HeartbeatThread({ ...settings, watchdogMs, logger })
      : undefined;
  const database = await openDatabase(settings, node.logger);
  const undo: (() => Promise<void> | void)[] = [() => database.close()];
  try {
    const clusterId = await openTables(database, settings.schema);
    const environment = { name: settings.environment, identity: await readIdentity(database) };
    const dataDir = node.dataDir || (await temporaryDirectory());
    const onEnded = async (): Promise<void> => {
      if (node.dataDir === "") await rm(dataDir, { recursive: true, force: true });
    };
    undo.push(onEnded);
    const buffers = settings.archive === true && SMALL_BUFFERS;
    const backend = await LevelBackend.open({
      dataDir,
      lockTimeoutMs: node.lockTimeoutMs,
      ...buffers,
    });
    undo.push(() => backend.close());
    const guard = new NodeGuard({ ...node, dataDir });
    undo.push(() => guard.close());
    const { transport, options } = (await openTransport(node)) ?? {};
    undo.push(() => transport?.close());
    const listening = await transport?.listen(options?.listen);
    const direct = transport && { transport, address: options?.advertise ?? listening ?? "" };
    const { leaseMs, snapshotAfterBytes, archive } = settings;
    const { labels } = node.execution;
    const own = { database, clusterId, backend, direct, leaseMs, snapshotAfterBytes, onEnded };
    return await NodeCore.open({ ...node, dataDir, guard }, (dependencies) =>
      PostgresHost.open({ ...node, ...dependencies, ...own, labels, environment, archive, thread }),
    );
  } catch (error) {
    for (const step of undo.toReversed()) await step();
    throw error;
  }
}

/**
 * Writes a state into a database that no node has used. `confirm` gets the database's name before
 * anything is written.
 */
export async function restoreInto(
  settings: PostgresSettings,
  state: StateAt,
  confirm: (database: string) => Promise<void>,
): Promise<void> {
  const database = await openDatabase(settings);
  try {
    await openTables(database, settings.schema);
    await expectUnused(database);
    await confirm(database.name);
    // One transaction, so that a failed restore leaves no rows in the inbox.
    const transaction = await database.begin("read committed");
    await restoreSnapshot(transaction, { ...state, pages: restoreInbox(transaction, state.pages) });
    await transaction.query("commit");
  } finally {
    database.close();
  }
}

/**
 * Copies the newest snapshot into a temporary directory, and passes it to `use` with the entries
 * after it and the rows of the inbox.
 */
export async function readLog<T>(
  settings: PostgresSettings,
  use: (log: OfflineLog) => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const database = await openDatabase(settings);
  const undo: (() => Promise<void> | void)[] = [() => database.close()];
  try {
    const clusterId = await readClusterId(database);
    const dataDir = await temporaryDirectory();
    undo.push(() => rm(dataDir, { recursive: true, force: true }));
    const backend = await LevelBackend.open({ dataDir });
    undo.push(() => backend.close());
    const local = new LocalState(backend, clusterId);
    const snapshot = await readSnapshot(database, 0, () => signal.throwIfAborted());
    if (snapshot !== null) await local.install(snapshot.pages, snapshot.position, () => {});
    const position = local.position ?? { index: ORIGIN, term: ORIGIN, hash: NO_BYTES };
    using inbox = await openInboxSnapshot(database, { isNode: false });
    return await use({
      ...position,
      clusterId,
      inbox,
      archive: new ArchiveTable(database),
      state: local.reader,
      entries: inbox.entriesAfter(position.index),
      // No node opens the copy, so its position need not advance.
      save: (changes) => local.save(changes, position, local.generation),
    });
  } finally {
    for (const step of undo.toReversed()) await step();
  }
}

/**
 * Creates a directory for the state, after removing those that killed processes of this user have
 * left behind.
 */
async function temporaryDirectory(): Promise<string> {
  for (const name of await readdir(tmpdir()).catch((): string[] => [])) {
    // A failure means that the directory is in use, or that another process has removed it.
    if (name.startsWith(TEMPORARY)) await removeIfUnused(join(tmpdir(), name)).catch(() => null);
  }
  return mkdtemp(join(tmpdir(), TEMPORARY)).catch((cause: NodeJS.ErrnoException) => {
    throw new InvalidArgumentError(
      {
        field: "dataDir",
        expected:
          "a writable directory for the copy of the state, or a writable temporary directory",
        found: `none, and ${JSON.stringify(tmpdir())}: ${cause.code ?? cause.message}`,
      },
      { cause },
    );
  });
}

async function removeIfUnused(dataDir: string): Promise<void> {
  const found = await lstat(dataDir);
  const isOwn = found.isDirectory() && found.uid === (process.getuid?.() ?? found.uid);
  if (!isOwn || Date.now() - (found.birthtimeMs || found.mtimeMs) < LOCKED_WITHIN_MS) return;
  const directory = await DataDir.acquire({ dataDir, lockTimeoutMs: 0 });
  try {
    await expectUnlocked(directory.databasePath, directory.lockQuestionPath);
    await rm(dataDir, { recursive: true });
  } finally {
    await directory.close();
  }
}
