/**
 * Loads the run index in the background, and narrows the scans of a search with it. The index is in
 * memory, and knows at which times the matching runs started. The rows that list runs by status are
 * ordered by start time, so a scan can skip to those times.
 */

import type { Machine } from "../../../machine/machine.ts";
import { decodeRunRecord } from "../../../model/runs/run-record.ts";
import { RunIndex } from "../../../model/search/run-index.ts";
import type { ListingScan } from "../../../model/search/run-listing.ts";
import { type RunConditions, recordsWith, runAt } from "../../../model/search/run-query.ts";
import { parseStatusKey, statusRange } from "../../../model/state/state-keys.ts";
import type { StateReader, StateRow } from "../../../model/state/state-reader.ts";
import { readRow } from "../../../model/state/state-rows.ts";
import { compareUtf8 } from "../../../util/text/utf8-order.ts";

/**
 * Rows to read in one scan. Reading past the first match saves further scans if matches are
 * frequent.
 */
const ROWS_AT_ONCE = 16;

/**
 * The loads in progress and those that have succeeded. They are keyed by machine, because a
 * snapshot replaces it and needs a new index.
 */
const loads = new WeakMap<Machine, Promise<RunIndex>>();

/**
 * Returns the index of a machine. The first call reads all run records.
 * @throws {StorageCorruptedError}
 */
export function loadIndex(machine: Machine, state: StateReader): Promise<RunIndex> {
  return loads.getOrInsertComputed(machine, () => load(machine, state));
}

async function load(machine: Machine, state: StateReader): Promise<RunIndex> {
  const index = new RunIndex();
  // From here on the machine reports changes to the index. The scan fixes its view with no `await`
  // in between, so no change is missed.
  machine.runIndex = index;
  try {
    for await (const page of state.scan(recordsWith({ prefix: "" }))) {
      for (const row of page)
        index.load(readRow(state, row, ({ value }) => decodeRunRecord(value)));
    }
    index.finishLoading();
    return index;
  } catch (error) {
    machine.runIndex = null;
    // Forget the failed load, so that the next call retries. Yield first: after a synchronous
    // throw, `loadIndex` has yet to record it.
    await Promise.resolve();
    loads.delete(machine);
    throw error;
  }
}

/** Returns the rows of a scan by status, without those at start times at which no run matches. */
export async function indexedRows(
  {
    status,
    span,
    range,
    limit,
  }: ListingScan & { readonly status: NonNullable<ListingScan["status"]> },
  conditions: RunConditions,
  { index, state }: { readonly index: RunIndex; readonly state: StateReader },
): Promise<StateRow[]> {
  const rows: StateRow[] = [];
  let { lt } = range;
  let startedBefore = span.below === null ? span.startedBefore : runAt(span.below).startedAt + 1;
  while (rows.length < limit) {
    const rest = { ...conditions, statuses: [status], startedBefore };
    const starts = index.latestStarts(rest, ROWS_AT_ONCE);
    const [latest, earliest] = [starts[0], starts.at(-1)];
    if (latest === undefined || earliest === undefined) break;
    const next = statusRange(status, {
      startedFrom: earliest,
      startedBefore: latest + 1,
      below: null,
    });
    const unread = { gte: next.gte, lt: compareUtf8(lt, next.lt) < 0 ? lt : next.lt };
    let read = 0;
    for await (const page of state.scan(unread, { limit: ROWS_AT_ONCE, reverse: true })) {
      for (const row of page) {
        const { startedAt } = readRow(state, row, ({ key }) => parseStatusKey(key));
        if (starts.includes(startedAt)) rows.push(row);
        [lt, startedBefore, read] = [row.key, startedAt + 1, read + 1];
      }
    }
    if (read < ROWS_AT_ONCE) startedBefore = earliest;
  }
  return rows.slice(0, limit);
}
