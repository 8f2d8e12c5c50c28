/**
 * Builds the state for a backup that is offline or has an inbox: applies a log to its saved state,
 * without a node, up to the first entry that does not apply.
 *
 * Invariants: the result has whole entries only, without a gap. Every command that it omits is
 * counted.
 */

import type { InboxSnapshot } from "../api/descriptions/inbox.ts";
import { ONLY_GROUP } from "../cluster/form.ts";
import { loadState } from "../engine/apply/apply-loop.ts";
import { type CommandName, commandNames, isApplyBug } from "../engine/apply/failed-entry.ts";
import { Machine } from "../machine/machine.ts";
import type { PartSource } from "../model/runs/archive.ts";
import type { StateChanges, StateReader } from "../model/state/state-reader.ts";
import { Overlay } from "../replication/storage/group/overlay.ts";

interface Position {
  readonly index: number;
  readonly term: number;
}

/** An entry that the log has written itself has no bytes. */
export type OfflineEntry = Position & { readonly bytes: Uint8Array };

/** A saved state at its position, and the entries after it. */
export interface OfflineLog extends Position {
  readonly clusterId: string;
  readonly state: StateReader;
  readonly entries: Iterable<OfflineEntry> | AsyncIterable<OfflineEntry>;
  /** Only for a database: the rows of its inbox at the last of the entries. */
  readonly inbox?: InboxSnapshot;
  /** Only for a database: the histories that have left the state. */
  readonly archive?: PartSource;
  /** Writes changes into `state`, if that is a temporary copy. Otherwise they stay in memory. */
  readonly save?: (changes: StateChanges) => Promise<unknown>;
}

/** The part of a log from the first entry that does not apply. */
export interface LeftOut {
  /** The command that failed, and the message of its error. */
  readonly failed: CommandName;
  readonly reason: string;
  commandCount: number;
  /** The first `LISTED_MAX` of them. */
  readonly commands: CommandName[];
}

/** The state through the last entry that applies. */
export interface OfflineState extends Position {
  readonly state: StateReader;
  readonly lastEntry: Position;
  readonly leftOut: LeftOut | null;
}

const LISTED_MAX = 100_000;
/** Size of the entries whose changes are saved together, in bytes. */
const SAVE_BYTES = 2 * 1024 * 1024;

/**
 * Applies the entries.
 * @throws {StorageCorruptedError}
 * @throws {UnknownCommandError} if a newer version wrote one.
 */
export async function applyLog(
  log: OfflineLog,
  signal: AbortSignal | undefined,
): Promise<OfflineState> {
  // Apply changes the histories in its overlay in place, also if it then throws. So the changes of
  // each whole entry move to a second one.
  const state = new Overlay(log.state);
  const working = new Overlay(state);
  const machine = new Machine({ group: ONLY_GROUP, state: working });
  await loadState(machine, log.state);
  let applied: Position = { index: log.index, term: log.term };
  let lastEntry = applied;
  let leftOut: LeftOut | null = null;
  let unsavedBytes = 0;
  for await (const entry of log.entries) {
    signal?.throwIfAborted();
    const { index, term, bytes } = entry;
    lastEntry = { index, term };
    try {
      if (leftOut === null && bytes.length > 0) working.apply(machine.apply(entry).changes, index);
    } catch (error) {
      const failed = commandNames(entry)[machine.failedPosition];
      if (failed === undefined || !isApplyBug(error)) throw error;
      leftOut = { failed, reason: error.message, commandCount: 0, commands: [] };
    }
    if (leftOut !== null) {
      for (const name of bytes.length === 0 ? [] : commandNames(entry)) {
        leftOut.commandCount += 1;
        if (leftOut.commandCount <= LISTED_MAX) leftOut.commands.push(name);
      }
      continue;
    }
    state.apply({ ...working.take(), tails: [] }, index);
    working.saved(index);
    applied = lastEntry;
    unsavedBytes += bytes.length;
    if (log.save === undefined || unsavedBytes < SAVE_BYTES) continue;
    await log.save(state.take());
    state.saved(index);
    unsavedBytes = 0;
  }
  return { ...applied, state, lastEntry, leftOut };
}
