/**
 * RetentionPlan finds what may be forgotten: it turns rows into one Retire for the leader to propose. It does no
 * I/O: it says what to scan and takes the rows.
 *
 * ```ts
 * const plan = new RetentionPlan({ machineTime, repeatedBefore, endedRuns, foreverRuns, retention, state });
 * for (let scan = plan.nextScan(); scan !== null; scan = plan.nextScan()) {
 *   const rows = [];
 *   for await (const page of state.scan(scan.range, { limit: scan.limit })) rows.push(...page);
 *   plan.take(rows);
 * }
 * const retire = plan.command(); // propose it; when it is applied plan again, until there is null
 * ```
 *
 * Who goes: runs whose own retention is over; others when the leader's is; then, while more ended runs are kept than
 * may be, those that ended first, and those with a retention of their own last. Those that are kept for ever never go, and are not counted.
 * Requests go when nobody may repeat
 * them any more, those that go with a run before it. A command is bounded; a long history goes in parts, of which the run's record knows the next.
 */
import type { HeldRequests, Retire, RetiredRequest, RetiredRun } from "../model/command.ts";
import {
  DEDUPE_WINDOW_MS,
  FOREVER_MS,
  RETIRE_REQUESTS_MAX,
  RETIRE_ROWS_MAX,
  RETIRE_RUNS_MAX,
  type Retention,
} from "../model/limits.ts";
import {
  decodeRequestRecord,
  decodeRunRecord,
  encodeHead,
  encodeRunRecord,
  RUN_FLAGS,
  type RunRecord,
} from "../model/run-record.ts";
import {
  closedBefore,
  expiresBefore,
  headKey,
  heldOf,
  historyKey,
  parseEndedKey,
  parseHeldKey,
  parseRequestTimeKey,
  type RunName,
  requestKey,
  requestsBefore,
  runKey,
  statusKey,
} from "../model/state-keys.ts";
import type { KeyRange, StateRow } from "../model/state-reader.ts";
import { type RowSource, readRow, readValue } from "../model/state-rows.ts";
import { invariant, unreachable } from "../util/assert.ts";
import { forgetAttributes } from "./attributes.ts";
import { APPLIED, type BatchChanges, NO_VALUE } from "./batch-changes.ts";
import type { CommandResult } from "./effects.ts";
import { forgetRequest } from "./requests.ts";
import { endedKey } from "./run-events.ts";
import { readHead } from "./run-view.ts";
import { forgetStreams, type RowsLeft, rowsOfOneRetire } from "./streams.ts";

/** A scan to make, first key first. */
interface RetentionScan {
  readonly range: KeyRange;
  readonly limit: number;
}

/** What a plan is made from. */
interface RetentionInput {
  /** In ms; of what has been applied, not of the log clock. */
  readonly machineTime: number;
  /** Requests of this machine time and later may be repeated still, however old they seem. */
  readonly repeatedBefore: number;
  /** Runs that have ended and are kept, as the machine counts them. */
  readonly endedRuns: number;
  /** Those among them that are kept for ever. They need not be counted while there are no more runs than may be. */
  readonly foreverRuns: number;
  readonly retention: Retention;
  /** The rows of the state. */
  readonly state: RowSource;
}

/** What is scanned, in this order. */
const STAGES = ["expired", "aged", "oldestClosed", "oldestExpiring", "requests"] as const;
type Stage = (typeof STAGES)[number];

/** Finds what may be forgotten. */
export class RetentionPlan {
  readonly #input: RetentionInput;
  /** Keys of the rows under `closed/` and `expiry/` whose runs go. */
  readonly #ended = new Set<string>();
  readonly #requests: RetiredRequest[] = [];
  #stage = 0;
  /** Those of `#ended` as the state has them, once all are found. */
  #going: GoingRun[] | null = null;
  readonly #held: HeldRequests[] = [];
  #heldCount = 0;

  constructor(input: RetentionInput) {
    this.#input = input;
  }

  /** The scan to make next; null when there is no other. */
  nextScan(): RetentionScan | null {
    for (; this.#stage < STAGES.length; this.#stage += 1) {
      const stage = STAGES[this.#stage];
      const scan = stage === undefined ? null : this.#scanOf(stage);
      if (scan !== null) return scan;
    }
    return this.#scanOfHeld();
  }

  /** Takes the rows of that scan. */
  take(rows: readonly StateRow[]): void {
    const { state } = this.#input;
    const stage = STAGES[this.#stage];
    if (stage === undefined) {
      this.#takeHeld(rows);
      return;
    }
    this.#stage += 1;
    if (stage === "requests") {
      for (const row of rows) {
        this.#requests.push(readRow(state, row, ({ key }) => parseRequestTimeKey(key)));
      }
      return;
    }
    const isOverdue = stage === "expired" || stage === "aged";
    const countMax = this.#ended.size + (isOverdue ? Number.POSITIVE_INFINITY : this.#excess);
    for (const { key } of rows) {
      if (this.#ended.size < Math.min(countMax, RETIRE_RUNS_MAX)) this.#ended.add(key);
    }
  }

  /** The command to propose; null when nothing may be forgotten. */
  command(): Retire | null {
    const runs: RetiredRun[] = [];
    let rowsLeft = RETIRE_ROWS_MAX;
    for (const run of this.#going ?? []) {
      // Its requests go first, and there are too many for this command.
      if (run.holdsRequests || rowsLeft === 0) continue;
      const part = partOf(run, rowsLeft);
      runs.push(part.retired);
      rowsLeft -= part.rows;
    }
    const held = this.#held;
    if (runs.length === 0 && held.length === 0 && this.#requests.length === 0) return null;
    const requests = this.#requests.map(({ workflowId, requestId }) => ({ workflowId, requestId }));
    const before = Math.max(0, this.#requestsBefore);
    const command: Retire = { type: "Retire", runs, requests, requestsBefore: before };
    return held.length === 0 ? command : { ...command, held };
  }

  /** The requests of the next run that has some of its own. */
  #scanOfHeld(): RetentionScan | null {
    this.#going ??= [...this.#ended].flatMap((key) => this.#goingRun(key) ?? []);
    const room = RETIRE_REQUESTS_MAX - this.#heldCount;
    const next = this.#going.find(({ holdsRequests }) => holdsRequests);
    // One more than there is room for tells that these are not all.
    return next === undefined || room === 0 ? null : { range: heldOf(next), limit: room + 1 };
  }

  #takeHeld(rows: readonly StateRow[]): void {
    const { state } = this.#input;
    const run = this.#going?.find(({ holdsRequests }) => holdsRequests);
    invariant(run !== undefined, "requests were scanned for no run");
    const room = RETIRE_REQUESTS_MAX - this.#heldCount;
    const requestIds = rows
      .slice(0, room)
      .map((row) => readRow(state, row, ({ key }) => parseHeldKey(key)));
    this.#heldCount += requestIds.length;
    run.holdsRequests = rows.length > room;
    const { workflowId, runNumber, runId } = run;
    if (requestIds.length > 0) this.#held.push({ workflowId, runNumber, runId, requestIds });
  }

  #scanOf(stage: Stage): RetentionScan | null {
    const { machineTime, retention } = this.#input;
    const limit = RETIRE_RUNS_MAX;
    // Rows of those that go already are found again, at the beginning.
    const oldest = Math.min(this.#excess + this.#ended.size, limit);
    switch (stage) {
      case "expired":
        return { range: expiresBefore(machineTime + 1), limit };
      case "aged": {
        const closed = machineTime - retention.ageMs;
        return closed < 0 ? null : { range: closedBefore(closed + 1), limit };
      }
      case "oldestClosed":
        return this.#excess > 0 ? { range: closedBefore(), limit: oldest } : null;
      case "oldestExpiring":
        return this.#excess > 0 ? { range: expiresBefore(FOREVER_MS), limit: oldest } : null;
      case "requests": {
        const before = this.#requestsBefore;
        if (before <= 0) return null;
        return { range: requestsBefore(before), limit: RETIRE_REQUESTS_MAX };
      }
      default:
        return unreachable(stage);
    }
  }

  /** Ended runs past what may be kept, without those that go already. */
  get #excess(): number {
    const { endedRuns, foreverRuns, retention } = this.#input;
    return Math.max(0, endedRuns - foreverRuns - this.#ended.size - retention.endedRunsMax);
  }

  get #requestsBefore(): number {
    const { machineTime, repeatedBefore } = this.#input;
    return Math.min(machineTime - DEDUPE_WINDOW_MS, repeatedBefore);
  }

  #goingRun(key: string): GoingRun | null {
    const { state } = this.#input;
    const row = { key, value: NO_VALUE };
    const { workflowId, runNumber } = readRow(state, row, () => parseEndedKey(key));
    const record = readValue(state, runKey({ workflowId, runNumber }), decodeRunRecord);
    // The scan may be older than what can be read by key.
    if (record === undefined || record.endSeq === null) return null;
    const { endSeq, firstSeq, runId, isPacked, flags } = record;
    const holdsRequests = (flags & RUN_FLAGS.holdsRequests) !== 0;
    return { workflowId, runNumber, runId, endSeq, firstSeq, isPacked, holdsRequests };
  }
}

/** An ended run that may be forgotten. */
interface GoingRun extends RunName, Pick<RunRecord, "runId" | "firstSeq" | "isPacked"> {
  readonly endSeq: number;
  /** It has requests of its own that no command names yet. */
  holdsRequests: boolean;
}

/** As much of a run as there is room for. */
function partOf(run: GoingRun, rowsMax: number): { retired: RetiredRun; rows: number } {
  const { workflowId, runNumber, runId, endSeq, firstSeq: fromSeq, isPacked } = run;
  const throughSeq = isPacked ? endSeq : Math.min(endSeq, fromSeq + rowsMax - 1);
  const rows = isPacked ? 1 : throughSeq - fromSeq + 1;
  return { retired: { workflowId, runNumber, runId, fromSeq, throughSeq }, rows };
}

// Retire: ended runs and old requests are forgotten, by key and without a scan, so that all replicas forget the same.
//
// Invariants: an active run stays; a run's record goes with the last part of its history, and parts go in order, so
// that no row is left behind; run numbers count on while any run of their workflow id is kept.

/** Forgets what a Retire names, as far as it is there and may go. */
export function applyRetire(
  { runs, requests, requestsBefore, held }: Retire,
  changes: BatchChanges,
): CommandResult {
  for (const requestsOfRun of held ?? []) retireHeld(requestsOfRun, changes);
  const left = rowsOfOneRetire();
  const retired = runs.filter((run) => retireRun(run, left, changes)).map(nameOf);
  for (const request of requests) retireRequest(request, requestsBefore, changes);
  if (retired.length > 0) changes.effects.push({ type: "retired", runs: retired });
  return APPLIED;
}

/** True when the run is gone now. */
function retireRun(retired: RetiredRun, left: RowsLeft, changes: BatchChanges): boolean {
  const record = readValue(changes, runKey(retired), decodeRunRecord);
  if (record === undefined) return false;
  if (record.status === "running" || !isSame(record.runId, retired.runId)) return false;
  // A part that comes before the one before it would leave rows that nobody finds again.
  if (retired.fromSeq !== record.firstSeq) return false;
  const { workflowId, runNumber } = retired;
  // They go first, as many at a time; the leader finds the run again as long as there are some.
  if (!forgetStreams({ workflowId, runNumber, flags: record.flags }, left, changes)) return false;
  const { closedAt, endSeq } = record;
  invariant(closedAt !== null, () => `${retired.workflowId} has ended without a time`);
  invariant(endSeq !== null, () => `${retired.workflowId} has ended without a last event`);
  // One row has them all.
  const fromSeq = record.isPacked ? endSeq : retired.fromSeq;
  const through = record.isPacked ? endSeq : Math.min(retired.throughSeq, endSeq);
  for (let seq = fromSeq; seq <= through; seq += 1) changes.remove(historyKey(retired, seq));
  if (through < endSeq) {
    changes.putReadable(runKey(retired), encodeRunRecord({ ...record, firstSeq: through + 1 }));
    return false;
  }
  forget(retired, { ...record, closedAt }, changes);
  return true;
}

function forget(
  run: RunName,
  record: RunRecord & { readonly closedAt: number },
  changes: BatchChanges,
): void {
  changes.removeReadable(runKey(run));
  changes.remove(statusKey(run, record));
  changes.remove(endedKey(run, record));
  const { workflowId, runNumber } = run;
  const { startedAt, flags } = record;
  forgetAttributes({ workflowId, runNumber, startedAt, flags }, changes);
  const { runsKept, ...found } = readHead(changes, run.workflowId);
  if (record.status === "failed" && run.runNumber === found.runNumber) {
    changes.runs.troubled.failed -= 1;
  }
  const head = headKey(run.workflowId);
  if (runsKept <= 1) changes.removeReadable(head);
  else changes.putReadable(head, encodeHead({ ...found, runsKept: runsKept - 1 }));
  changes.endedRuns -= 1;
}

/** Requests that go with a run go before its last part, of which there is nothing to find them by. */
function retireHeld(held: HeldRequests, changes: BatchChanges): void {
  const { workflowId, runNumber, runId, requestIds } = held;
  const run = readValue(changes, runKey(held), decodeRunRecord);
  if (run === undefined || run.status === "running" || !isSame(run.runId, runId)) return;
  for (const requestId of requestIds) {
    const key = requestKey(workflowId, requestId);
    const record = readValue(changes, key, decodeRequestRecord);
    if (record?.kept !== true || record.runNumber !== runNumber) continue;
    forgetRequest({ workflowId, requestId }, changes);
  }
}

function retireRequest(request: RetiredRequest, before: number, changes: BatchChanges): void {
  const key = requestKey(request.workflowId, request.requestId);
  const record = readValue(changes, key, decodeRequestRecord);
  if (record === undefined || record.kept === true || record.machineTime >= before) return;
  forgetRequest(request, changes);
}

function nameOf({ workflowId, runNumber }: RunName): RunName {
  return { workflowId, runNumber };
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, at) => byte === other[at]);
}
