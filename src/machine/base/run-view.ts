/**
 * Finds runs and their events: active runs in memory, all others in the state.
 *
 * The runs of a workflow id are numbered from 1, and its *head* is the row that has the newest
 * number. A *chain* is a sequence of runs of which each has continued as the next. The head records
 * where the newest chain starts, so any run of it leads to the newest in one read.
 */
import type { HistorySize } from "../../model/base/limits.ts";
import {
  decodeHead,
  decodeHistoryRecord,
  decodeRunRecord,
  type HistoryRecord,
  type RunRecord,
  unpackHistory,
  type WorkflowHead,
} from "../../model/runs/run-record.ts";
import { headKey, historyKey, type RunName, runKey } from "../../model/state/state-keys.ts";
import { type RowSource, readValue } from "../../model/state/state-rows.ts";
import { invariant } from "../../util/base/assert.ts";
import type { ActiveRuns } from "./active-runs.ts";
import type { BatchChanges, KnownIds } from "./batch-changes.ts";
import { runningRecord } from "./run-events.ts";

/** An active or ended run as stored in the state. */
export interface RunView extends RunName, Omit<RunRecord, "historyBytes">, HistorySize {}

/** The state and the in-memory indexes in which runs are looked up. */
export interface RunSource extends RowSource {
  readonly runs: ActiveRuns;
  readonly knownIds: KnownIds;
}

const NO_HEAD: WorkflowHead = { runNumber: 0, runsKept: 0 };

/**
 * Returns a run by its number, or the newest one for null; undefined if there is none or it has
 * been deleted.
 */
export function findRun(
  source: RunSource,
  workflowId: string,
  runNumber: number | null,
): RunView | undefined {
  const active = source.runs.get(workflowId);
  if (active !== undefined && (runNumber ?? active.runNumber) === active.runNumber) {
    return viewOf(active, runningRecord(active), active);
  }
  const name = { workflowId, runNumber: runNumber ?? readHead(source, workflowId).runNumber };
  if (name.runNumber === 0) return undefined;
  const record = readValue(source, runKey(name), decodeRunRecord);
  if (record === undefined) return undefined;
  const historyLength = (record.endSeq ?? -1) + 1;
  return viewOf(name, record, { historyLength, historyBytes: record.historyBytes ?? 0 });
}

function viewOf(name: RunName, record: RunRecord, size: HistorySize): RunView {
  const { workflowId, runNumber } = name;
  const { historyLength, historyBytes } = size;
  return { workflowId, runNumber, ...record, historyLength, historyBytes };
}

/** A caller's reference to a run: by number, optionally following continue-as-new. */
export interface TargetRun {
  readonly workflowId: string;
  /** Null for the newest run. */
  readonly runNumber: number | null;
  /**
   * If the run has continued as new, the reference means the last run of its chain.
   * @defaultValue false
   */
  readonly follow?: boolean | undefined;
}

/** Resolves a reference to a run number; null for the newest run. */
export function targetRunNumber(
  source: RunSource,
  { workflowId, runNumber, follow }: TargetRun,
): number | null {
  if (follow !== true || runNumber === null) return runNumber;
  if (source.runs.get(workflowId)?.runNumber === runNumber) return runNumber;
  const { chainFrom = Infinity } = readHead(source, workflowId);
  return runNumber >= chainFrom ? null : runNumber;
}

/** Resolves a reference to a run; undefined if there is none. */
export function findTargetRun(source: RunSource, meant: TargetRun): RunView | undefined {
  let found = findRun(source, meant.workflowId, targetRunNumber(source, meant));
  // The head knows only the newest chain, so an older one must be followed run by run.
  while (meant.follow === true && found?.status === "continuedAsNew") {
    found = findRun(source, found.workflowId, found.runNumber + 1);
  }
  return found;
}

/**
 * Reads the head of a workflow id. Its run number is 0 if no run is retained and the id is not
 * taken.
 */
export function readHead(source: RunSource, workflowId: string): WorkflowHead {
  if (source.knownIds.isNew(workflowId)) return NO_HEAD;
  return readValue(source, headKey(workflowId), decodeHead) ?? NO_HEAD;
}

/** Maximum number of run numbers that `findRemainingRun` tries, because each costs a read. */
const MISSING_RUNS_MAX = 1000;

/**
 * If a client has deleted the newest run of a workflow id, returns the newest run that is still
 * stored; otherwise undefined.
 */
export function findRemainingRun(source: RunSource, workflowId: string): RunView | undefined {
  const { runNumber, isNewestDeleted = false } = readHead(source, workflowId);
  if (!isNewestDeleted) return undefined;
  for (let number = runNumber; number > Math.max(0, runNumber - MISSING_RUNS_MAX); number -= 1) {
    const run = findRun(source, workflowId, number);
    if (run !== undefined) return run;
  }
  return undefined;
}

/** Returns a function that reads a history by seq, even if the run ended in this batch. */
export function recordsOf(source: RunView, changes: BatchChanges): (seq: number) => HistoryRecord {
  invariant(source.stub === undefined, "apply has read an archived history");
  const active = changes.runs.get(source.workflowId);
  const tail = active?.runNumber === source.runNumber ? active.tail : null;
  // A run that ended in this batch has written its history with `put`, which only the slower
  // `getAny` sees.
  const isNew = source.closedAt === changes.machineTime;
  const rowOf = (seq: number): Uint8Array => {
    const key = historyKey(source, seq);
    const row = tail?.row(seq) ?? (isNew ? changes.getAny(key) : changes.get(key));
    invariant(row !== undefined, () => `event ${seq} of ${source.workflowId} is missing`);
    return row;
  };
  const packed = source.isPacked ? unpackHistory(rowOf(source.endSeq ?? 0)) : null;
  return (seq) => decodeHistoryRecord(packed?.[seq] ?? rowOf(seq));
}
