/**
 * Queues in the state machine: their in-memory state, and the commands Admit and QueueSet.
 *
 * In memory are the numbers of waiting and admitted runs, in total and per key, the start times
 * that rate limits need, and the operator's settings. All of it is derived from rows of the state,
 * so the next leader has it too.
 *
 * A queued run *waits* until the leader *admits* it. Its *queue entry* (the field `place`) names
 * its queue, its priority and its *key*, such as a tenant, which has limits of its own. The entry
 * is on the pending operation `START_KEY` while the run waits, and on `QUEUE_SLOT_KEY` afterwards.
 */
import {
  type Admit,
  decodeCommand,
  QUEUE_SLOT_KEY,
  type QueueEntry,
  type QueueSet,
  START_KEY,
  TIMEOUT_KEY,
} from "../../model/commands/command.ts";
import {
  encodeQueueStarts,
  QUEUE_CYCLE_CODEC,
  QUEUE_RECORD_CODEC,
  type QueueRate,
  type QueueRecord,
  queueCycleKey,
  queueKey,
  queueRequests,
  queueStartsKey,
  type StartCounts,
} from "../../model/commands/queue-commands.ts";
import { decodeHistoryRecord } from "../../model/runs/run-record.ts";
import { historyKey } from "../../model/state/state-keys.ts";
import { readValue } from "../../model/state/state-rows.ts";
import { ChurnMap } from "../../util/collections/churn-map.ts";
import type { MachineRun } from "../base/active-runs.ts";
import { APPLIED, type BatchChanges, NOT_PENDING } from "../base/batch-changes.ts";
import type { ActiveRun, CommandResult, PendingOperation } from "../base/effects.ts";
import { putRequest, requestResult } from "../base/requests.ts";
import { appendEvent, entryOf } from "../base/run-events.ts";
import { deadlineAfter, putQueueEntry, removePending, setTimer } from "./operations.ts";

/**
 * Removing expired start times copies the arrays, so it waits until there are this many and they
 * make up half of all entries.
 */
const EXPIRED_MAX = 64;

/**
 * Start times of runs in order of machine time, as far back as a rate limit needs them. Entries
 * store prefix sums, so counting a span of a million starts takes two lookups.
 */
export class StartTimes {
  #times: number[] = [];
  /** Number of starts up to and including each entry. */
  #sums: number[] = [];
  /** Index of the first entry that has not expired. */
  #first = 0;
  /** Number of expired starts. */
  #expired = 0;

  get isEmpty(): boolean {
    return this.#first === this.#times.length;
  }

  /**
   * Adds starts. `machineTime` must not be before the last entry, because lookups use binary
   * search.
   */
  add(machineTime: number, count: number): void {
    const sum = this.#all + count;
    if (!this.isEmpty && this.#times.at(-1) === machineTime) {
      this.#sums[this.#sums.length - 1] = sum;
      return;
    }
    this.#times.push(machineTime);
    this.#sums.push(sum);
  }

  /** Expires the starts up to and including this machine time. */
  forget(through: number): void {
    while (!this.isEmpty && (this.#times[this.#first] ?? 0) <= through) {
      this.#expired = this.#sums[this.#first] ?? 0;
      this.#first += 1;
    }
    if (this.#first < EXPIRED_MAX || this.#first * 2 < this.#times.length) return;
    this.#times = this.#times.slice(this.#first);
    this.#sums = this.#sums.slice(this.#first);
    this.#first = 0;
  }

  /**
   * Returns how many more runs may start now under a rate limit; negative if the limit was lowered
   * below the starts in its window.
   */
  capacityAt(now: number, { limit, perMs }: QueueRate): number {
    const start = this.#firstWhere((at) => (this.#times[at] ?? 0) > now - perMs);
    const before = start === this.#first ? this.#expired : (this.#sums[start - 1] ?? 0);
    return limit - (this.#all - before);
  }

  /**
   * Returns the time from which another run may start under a rate limit; 0 if no stored start
   * prevents it.
   */
  nextAt({ limit, perMs }: QueueRate): number {
    // This many starts must leave the window before another one fits.
    const out = this.#all - limit + 1;
    if (out <= this.#expired) return 0;
    const last = this.#firstWhere((at) => (this.#sums[at] ?? 0) >= out);
    return (this.#times[last] ?? 0) + perMs;
  }

  get #all(): number {
    return this.isEmpty ? this.#expired : (this.#sums.at(-1) ?? 0);
  }

  /** Binary search for the first entry that satisfies a monotonic predicate. */
  #firstWhere(isTrue: (at: number) => boolean): number {
    let from = this.#first;
    let to = this.#times.length;
    while (from < to) {
      const middle = (from + to) >> 1;
      if (isTrue(middle)) to = middle;
      else from = middle + 1;
    }
    return from;
  }
}

/** Numbers of waiting and admitted runs. */
export interface QueueCounts {
  readonly waiting: number;
  readonly running: number;
}

/** Read-only view of one queue. */
export interface QueueView extends QueueCounts {
  readonly name: string;
  readonly record: QueueRecord;
  /** Counts for each key that has runs. */
  readonly keys: Iterable<[string, QueueCounts]> & { readonly size: number };
  /** Machine time of the newest stored start that has a key; null if there is none. */
  readonly keyedStartAt: number | null;
  /** The stored starts, oldest first. */
  readonly rows: readonly StartRow[];
  countsOf(key: string): QueueCounts;
  /** Returns the start times of one key, or of the whole queue for null. */
  startsOf(key: string | null): Pick<StartTimes, "capacityAt" | "nextAt">;
}

/**
 * The number of starts for each key at one machine time, as stored in a row under `queueStarts/`.
 */
interface StartRow {
  readonly machineTime: number;
  counts: StartCounts;
}

/** The record of a queue without settings. */
export const NOTHING_SET: QueueRecord = Object.freeze({ isPaused: false, limits: null });
const NO_RUNS: QueueCounts = Object.freeze({ waiting: 0, running: 0 });
const NO_STARTS = new StartTimes();
/**
 * Maximum number of expired start rows that one Admit deletes, which bounds its work. It adds at
 * most one row, so deletion keeps up.
 */
const EXPIRED_ROWS_MAX = 64;

interface KeyCounts extends QueueCounts {
  waiting: number;
  running: number;
  /**
   * The queue entry of one run with this key. Other runs of the same priority share the object, to
   * save memory.
   */
  readonly entry: QueueEntry;
}

class QueueState implements QueueView {
  readonly name: string;
  record: QueueRecord = NOTHING_SET;
  waiting = 0;
  running = 0;
  keyedStartAt: number | null = null;
  readonly keys: ChurnMap<string, KeyCounts> = new ChurnMap();
  readonly #starts = new StartTimes();
  readonly #startsByKey = new ChurnMap<string, StartTimes>();
  readonly rows: StartRow[] = [];

  constructor(name: string) {
    this.name = name;
  }

  /** True if the queue has no runs, starts or settings. */
  get isEmpty(): boolean {
    const isIdle = this.waiting === 0 && this.running === 0 && this.rows.length === 0;
    return isIdle && this.record === NOTHING_SET;
  }

  countsOf(key: string): QueueCounts {
    return this.keys.get(key) ?? NO_RUNS;
  }

  startsOf(key: string | null): StartTimes {
    return key === null ? this.#starts : (this.#startsByKey.get(key) ?? NO_STARTS);
  }

  /** Changes the number of waiting or admitted runs of a key. */
  count(place: QueueEntry, what: "waiting" | "running", change: 1 | -1): void {
    const { key } = place;
    this[what] += change;
    const counts = this.keys.get(key) ?? { waiting: 0, running: 0, entry: place };
    counts[what] += change;
    if (counts.waiting === 0 && counts.running === 0) this.keys.delete(key);
    else if (!this.keys.has(key)) this.keys.set(key, counts);
  }

  /**
   * Records starts. Returns the counts of all starts at this machine time, because Admits of the
   * same ms share one row.
   */
  recordStarts(counts: StartCounts, machineTime: number): StartCounts {
    for (const [key, count] of counts) {
      if (key !== "") this.keyedStartAt = machineTime;
      this.#starts.add(machineTime, count);
      const ofKey = this.#startsByKey.get(key) ?? new StartTimes();
      ofKey.add(machineTime, count);
      this.#startsByKey.set(key, ofKey);
    }
    const last = this.rows.at(-1);
    if (last?.machineTime !== machineTime) {
      this.rows.push({ machineTime, counts });
      return counts;
    }
    const sums = new Map(last.counts);
    for (const [key, count] of counts) sums.set(key, (sums.get(key) ?? 0) + count);
    last.counts = sums;
    return sums;
  }

  /**
   * Expires a bounded number of start rows up to a machine time. Returns their machine times, so
   * that the caller can delete the stored rows.
   */
  forgetStarts(through: number): number[] {
    let end = 0;
    while (end < EXPIRED_ROWS_MAX && (this.rows[end]?.machineTime ?? Infinity) <= through) {
      end += 1;
    }
    const forgotten = this.rows.splice(0, end);
    for (const { machineTime, counts } of forgotten) {
      if (machineTime === this.keyedStartAt) this.keyedStartAt = null;
      this.#starts.forget(machineTime);
      for (const key of counts.keys()) {
        const ofKey = this.#startsByKey.get(key);
        ofKey?.forget(machineTime);
        if (ofKey?.isEmpty === true) this.#startsByKey.delete(key);
      }
    }
    return forgotten.map(({ machineTime }) => machineTime);
  }
}

/**
 * Maximum number of queue entries that are interned apart from `KeyCounts.entry`, which covers one
 * priority. A full table is cleared.
 */
const SHARED_ENTRIES_MAX = 1024;

/** The queues of one group. */
export class Queues {
  readonly #byName = new ChurnMap<string, QueueState>();
  readonly #entries = new Map<string, QueueEntry>();

  /** Returns a queue; undefined if it has no runs, starts or settings. */
  get(name: string): QueueView | undefined {
    return this.#byName.get(name);
  }

  /** Returns the names of the queues that have runs, starts or settings. */
  names(): Iterable<string> {
    return this.#byName.keys();
  }

  /** Changes a queue. Creates it if necessary, and drops it if it ends up empty. */
  change<T>(name: string, change: (queue: QueueState) => T): T {
    const queue = this.#byName.get(name) ?? new QueueState(name);
    const result = change(queue);
    if (queue.isEmpty) this.#byName.delete(name);
    else if (!this.#byName.has(name)) this.#byName.set(name, queue);
    return result;
  }

  /**
   * Updates the counts when an operation of a run changes from `before` to `now`; undefined means
   * not pending.
   */
  changed(before: PendingOperation | undefined, now: PendingOperation | undefined): void {
    if (before?.place !== undefined) this.#count(before.key, before.place, -1);
    if (now?.place !== undefined) this.#count(now.key, now.place, 1);
  }

  /** Takes an ended run out of the counts, whether it was waiting or admitted. */
  ended(run: ActiveRun): void {
    this.changed(run.pending(START_KEY), undefined);
    this.changed(run.pending(QUEUE_SLOT_KEY), undefined);
  }

  /**
   * Returns a copy of an operation with a queue entry. The entry is shared with other runs if
   * possible, because a million may be waiting.
   */
  withQueueEntry(operation: PendingOperation, place: QueueEntry): PendingOperation {
    const { key, deadline, attempt, progress } = operation;
    // The fields are listed because a spread makes the object 250 bytes larger.
    return { key, deadline, attempt, progress, place: this.#shared(place) };
  }

  /** Returns an equal queue entry, if possible one shared with other runs. */
  #shared(place: QueueEntry): QueueEntry {
    const ofKey = this.#byName.get(place.queue)?.keys.get(place.key)?.entry;
    if (ofKey?.priority === place.priority) return ofKey;
    const name = `${place.priority}/${place.queue}/${place.key}`;
    const known = this.#entries.get(name);
    if (known?.queue === place.queue) return known;
    if (this.#entries.size >= SHARED_ENTRIES_MAX) this.#entries.clear();
    this.#entries.set(name, place);
    return place;
  }

  #count(operationKey: string, place: QueueEntry, change: 1 | -1): void {
    const what = operationKey === QUEUE_SLOT_KEY ? "running" : "waiting";
    this.change(place.queue, (state) => {
      state.count(place, what, change);
    });
  }
}

// Admission: a run started in a queue exists immediately, but its function is called only after an
// Admit. The run then keeps its slot until it ends, across pauses and continue-as-new.
//
// The leader decides which runs to admit (engine/jobs/start-queues.ts), using the counts above.

/**
 * Returns the queue entry of a waiting run; undefined if the run has started or waits only for a
 * timer.
 */
export function waitingQueueEntry(run: Pick<ActiveRun, "pending">): QueueEntry | undefined {
  return run.pending(START_KEY)?.place;
}

/**
 * Returns the seq after which a run's events are deferred: its function must not consume them while
 * the run is paused, or is a fork that waits in a queue. Null for any other run.
 */
export function deferredAfter(run: ActiveRun): number | null {
  const isWaitingFork = run.is("queuedFork") && waitingQueueEntry(run) !== undefined;
  return isWaitingFork ? run.suspendedThrough : run.pauseSeq;
}

/**
 * Admits a cancelled fork regardless of its queue's limits, because it must execute to clean up
 * after the steps that it has copied. Returns false if the run is not a waiting fork: any other
 * waiting run has done nothing yet, and ends without starting.
 */
export function admitForCancel(run: MachineRun, changes: BatchChanges): boolean {
  const place = waitingQueueEntry(run);
  if (place === undefined || !run.is("queuedFork")) return false;
  admit(run, place, changes);
  return true;
}

/**
 * True if a run waits only for admission. A run that is paused, or will end without starting, is
 * not admitted.
 */
export function mayStart(run: ActiveRun, machineTime: number): boolean {
  const operation = run.pending(START_KEY);
  if (operation?.place === undefined || run.pauseSeq !== null) return false;
  // A cancelled run ends without starting. A waiting fork is the exception: its Cancel was copied
  // from the run that it was forked from, and it must be admitted to finish the clean-up.
  if (run.cancelRequested && !run.is("queuedFork")) return false;
  return operation.deadline === null || operation.deadline <= machineTime;
}

/**
 * Admits the runs that the leader has chosen. Each is checked again, because it may have been
 * paused, cancelled or ended since the proposal.
 */
export function applyAdmit(command: Admit, changes: BatchChanges): CommandResult {
  const { queue, runs, windowMs, nextInCycle: next, stepKeys = [] } = command;
  const { machineTime } = changes;
  const counts = new Map<string, number>();
  for (const { workflowId, runId } of runs) {
    const run = changes.runs.get(workflowId);
    if (run?.hasRunId(runId) !== true || !mayStart(run, machineTime)) continue;
    const place = waitingQueueEntry(run);
    if (place?.queue !== queue) continue;
    admit(run, place, changes);
    counts.set(place.key, (counts.get(place.key) ?? 0) + 1);
  }
  for (const key of stepKeys) counts.set(key, (counts.get(key) ?? 0) + 1);
  if (stepKeys.length > 0) changes.effects.push({ type: "queueChanged", name: queue });
  noteStarts(queue, { counts, windowMs }, changes);
  if (next === 1) changes.remove(queueCycleKey(queue));
  else if (next !== undefined)
    changes.put(queueCycleKey(queue), QUEUE_CYCLE_CODEC.encode({ next }));
  return counts.size === 0 ? NOT_PENDING : APPLIED;
}

function admit(run: MachineRun, place: QueueEntry, changes: BatchChanges): void {
  const { machineTime } = changes;
  const event: Admit = { type: "Admit", queue: place.queue, runs: [], windowMs: 0 };
  appendEvent(run, entryOf(event, machineTime), changes);
  removePending(run, START_KEY, changes);
  run.startsExecuting(machineTime);
  putQueueEntry(run, { key: QUEUE_SLOT_KEY, deadline: null, place }, changes);
  const runTimeoutMs = runTimeoutOf(run, changes);
  if (runTimeoutMs === 0) return;
  const deadlineMs = deadlineAfter(machineTime, runTimeoutMs);
  setTimer(run, { key: TIMEOUT_KEY, due: { deadlineMs } }, changes);
}

/** Returns the run timeout in ms, counted from when the function is called; 0 for none. */
function runTimeoutOf(run: MachineRun, changes: BatchChanges): number {
  if (!run.mayHaveTimeout) return 0;
  const row = run.tail?.row(0);
  const record =
    row === undefined
      ? readValue(changes, historyKey(run, 0), decodeHistoryRecord)
      : decodeHistoryRecord(row);
  if (record === undefined) return 0;
  const start = decodeCommand(record.command, { group: 0, index: 0 });
  return start.type === "RunStart" ? (start.runTimeoutMs ?? 0) : 0;
}

/** Records start times for as long as the queue's rate limits need them. */
function noteStarts(
  name: string,
  { counts, windowMs }: { readonly counts: ReadonlyMap<string, number>; readonly windowMs: number },
  changes: BatchChanges,
): void {
  const { machineTime } = changes;
  changes.runs.queues.change(name, (queue) => {
    for (const time of queue.forgetStarts(machineTime - windowMs)) {
      changes.remove(queueStartsKey(name, time));
    }
    if (windowMs === 0 || counts.size === 0) return;
    const all = queue.recordStarts(counts, machineTime);
    changes.put(queueStartsKey(name, machineTime), encodeQueueStarts(all));
  });
}

/** Passes a run's queue slot to the run that it continues as. */
export function keepQueueSlot(
  { from, to }: { readonly from: Pick<ActiveRun, "pending">; readonly to: MachineRun },
  changes: BatchChanges,
): void {
  const place = from.pending(QUEUE_SLOT_KEY)?.place;
  if (place !== undefined)
    putQueueEntry(to, { key: QUEUE_SLOT_KEY, deadline: null, place }, changes);
}

/** Changes the settings of a queue. */
export function applyQueueSet(command: QueueSet, changes: BatchChanges): CommandResult {
  const { name, requestId, isPaused, limits } = command;
  const request = { type: "QueueSet", workflowId: queueRequests(name), requestId } as const;
  const first = requestResult(request, changes);
  if (first !== undefined) return first;
  changes.runs.queues.change(name, (queue) => {
    const record = {
      isPaused: isPaused ?? queue.record.isPaused,
      limits:
        limits === undefined
          ? queue.record.limits
          : limits && { ...queue.record.limits, ...limits },
    };
    const isSet = record.isPaused || record.limits !== null;
    queue.record = isSet ? record : NOTHING_SET;
    if (isSet) changes.put(queueKey(name), QUEUE_RECORD_CODEC.encode(record));
    else changes.remove(queueKey(name));
  });
  changes.effects.push({ type: "queueChanged", name });
  const done = { kind: "queue", outcome: "done", runNumber: 0, status: null } as const;
  putRequest(request, { machineTime: changes.machineTime, ...done }, changes);
  return { type: "call", ...done };
}
