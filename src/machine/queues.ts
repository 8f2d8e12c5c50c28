/**
 * Queues is what the machine keeps in memory of queues: how many runs wait and how many have a place, of each key too, when runs began as far
 * back as rates need it, and what somebody has set.
 *
 * All of it follows from rows of the state, so whoever leads next knows it, too.
 */
import {
  type Admit,
  decodeCommand,
  PLACE_KEY,
  type Place,
  type QueueSet,
  START_KEY,
  TIMEOUT_KEY,
} from "../model/command.ts";
import {
  encodeQueueRecord,
  encodeQueueStarts,
  type QueueRate,
  type QueueRecord,
  queueKey,
  queueRequests,
  queueStartsKey,
  type StartCounts,
} from "../model/queue-commands.ts";
import { decodeHistoryRecord } from "../model/run-record.ts";
import { historyKey } from "../model/state-keys.ts";
import { readValue } from "../model/state-rows.ts";
import { ChurnMap } from "../util/churn-map.ts";
import type { MachineRun } from "./active-runs.ts";
import { APPLIED, type BatchChanges, NOT_PENDING } from "./batch-changes.ts";
import type { ActiveRun, CommandResult, PendingOperation } from "./effects.ts";
import { deadlineAfter, putPlace, removePending, setTimer } from "./operations.ts";
import { putRequest, requestResult } from "./requests.ts";
import { appendEvent, entryOf } from "./run-events.ts";

// StartTimes says when runs have begun, as far back as a rate has to know.
//
// Each entry has the sum of all before it, so that a span of a million starts is counted by two looks.

/** Forgotten entries stay in the arrays until there are so many, and half of all. */
const FORGOTTEN_MAX = 64;

/** Starts in the order of machine time. */
export class StartTimes {
  #times: number[] = [];
  /** All starts up to each entry, it included. */
  #sums: number[] = [];
  /** First entry that is not forgotten. */
  #first = 0;
  /** All starts that are forgotten. */
  #forgotten = 0;

  /** True when nothing is known. */
  get isEmpty(): boolean {
    return this.#first === this.#times.length;
  }

  /** Adds starts; never earlier ones than are there. */
  add(machineTime: number, count: number): void {
    const sum = this.#all + count;
    if (!this.isEmpty && this.#times.at(-1) === machineTime) {
      this.#sums[this.#sums.length - 1] = sum;
      return;
    }
    this.#times.push(machineTime);
    this.#sums.push(sum);
  }

  /** Forgets what was up to this machine time. */
  forget(through: number): void {
    while (!this.isEmpty && (this.#times[this.#first] ?? 0) <= through) {
      this.#forgotten = this.#sums[this.#first] ?? 0;
      this.#first += 1;
    }
    if (this.#first < FORGOTTEN_MAX || this.#first * 2 < this.#times.length) return;
    this.#times = this.#times.slice(this.#first);
    this.#sums = this.#sums.slice(this.#first);
    this.#first = 0;
  }

  /** How many more may begin now under a rate; below 0 when the rate was higher before. */
  capacityAt(now: number, { limit, perMs }: QueueRate): number {
    const begin = this.#firstWhere((at) => (this.#times[at] ?? 0) > now - perMs);
    const before = begin === this.#first ? this.#forgotten : (this.#sums[begin - 1] ?? 0);
    return limit - (this.#all - before);
  }

  /** From when on another one may begin under a rate; 0 when that was always so. */
  nextAt({ limit, perMs }: QueueRate): number {
    // So many have to be out of the span before another one is in it.
    const out = this.#all - limit + 1;
    if (out <= this.#forgotten) return 0;
    const last = this.#firstWhere((at) => (this.#sums[at] ?? 0) >= out);
    return (this.#times[last] ?? 0) + perMs;
  }

  get #all(): number {
    return this.isEmpty ? this.#forgotten : (this.#sums.at(-1) ?? 0);
  }

  /** The first entry for which something is true that is true of all behind it. */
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

/** Runs that wait, and that have a place. */
export interface PlaceCounts {
  readonly waiting: number;
  readonly running: number;
}

/** One queue, to be read. */
export interface QueueView extends PlaceCounts {
  readonly name: string;
  readonly record: QueueRecord;
  /** Of each key of which there are runs. */
  readonly keys: Iterable<[string, PlaceCounts]> & { readonly size: number };
  /** Runs of a key. */
  countsOf(key: string): PlaceCounts;
  /** When runs have begun, as far back as the rates need it; those of one key, or all. */
  startsOf(key: string | null): Pick<StartTimes, "capacityAt" | "nextAt">;
}

/** A row under `queueStarts/`. */
interface StartRow {
  readonly machineTime: number;
  counts: StartCounts;
}

/** Nothing is set. */
export const NOTHING_SET: QueueRecord = Object.freeze({ isPaused: false, limits: null });
const NOBODY: PlaceCounts = Object.freeze({ waiting: 0, running: 0 });
const NO_STARTS = new StartTimes();
/** Most rows that are forgotten at once: each Admit brings one. */
const FORGOTTEN_ROWS_MAX = 64;

/** What is known of one key. */
interface KeyCounts extends PlaceCounts {
  waiting: number;
  running: number;
  /** Of one of its runs, for others to share. */
  readonly place: Place;
}

/** One queue. */
class QueueState implements QueueView {
  readonly name: string;
  record: QueueRecord = NOTHING_SET;
  waiting = 0;
  running = 0;
  readonly keys: ChurnMap<string, KeyCounts> = new ChurnMap();
  readonly #starts = new StartTimes();
  readonly #startsByKey = new ChurnMap<string, StartTimes>();
  /** In the order of machine time. */
  #rows: StartRow[] = [];

  constructor(name: string) {
    this.name = name;
  }

  /** True when there is nothing to know of it. */
  get isEmpty(): boolean {
    const isIdle = this.waiting === 0 && this.running === 0 && this.#rows.length === 0;
    return isIdle && this.record === NOTHING_SET;
  }

  countsOf(key: string): PlaceCounts {
    return this.keys.get(key) ?? NOBODY;
  }

  startsOf(key: string | null): StartTimes {
    return key === null ? this.#starts : (this.#startsByKey.get(key) ?? NO_STARTS);
  }

  /** A run of a key waits, or has a place, or does so no more. */
  count(place: Place, what: "waiting" | "running", change: 1 | -1): void {
    const { key } = place;
    this[what] += change;
    const counts = this.keys.get(key) ?? { waiting: 0, running: 0, place };
    counts[what] += change;
    if (counts.waiting === 0 && counts.running === 0) this.keys.delete(key);
    else if (!this.keys.has(key)) this.keys.set(key, counts);
  }

  /** Runs have begun; gives all that have begun at this machine time. */
  began(counts: StartCounts, machineTime: number): StartCounts {
    for (const [key, count] of counts) {
      this.#starts.add(machineTime, count);
      const ofKey = this.#startsByKey.get(key) ?? new StartTimes();
      ofKey.add(machineTime, count);
      this.#startsByKey.set(key, ofKey);
    }
    const last = this.#rows.at(-1);
    if (last?.machineTime !== machineTime) {
      this.#rows.push({ machineTime, counts });
      return counts;
    }
    const sums = new Map(last.counts);
    for (const [key, count] of counts) sums.set(key, (sums.get(key) ?? 0) + count);
    last.counts = sums;
    return sums;
  }

  /** Forgets starts up to a machine time, some at a time; gives the machine times of those that it has forgotten. */
  forgetStarts(through: number): number[] {
    let end = 0;
    while (end < FORGOTTEN_ROWS_MAX && (this.#rows[end]?.machineTime ?? Infinity) <= through) {
      end += 1;
    }
    const forgotten = this.#rows.splice(0, end);
    for (const { machineTime, counts } of forgotten) {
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

/** Places of further priorities that are kept to be shared; when there are more of them, others are. */
const SHARED_PLACES_MAX = 1024;

/** The queues of one group. */
export class Queues {
  readonly #byName = new ChurnMap<string, QueueState>();
  readonly #places = new Map<string, Place>();

  /** What is known of a queue; undefined when that is nothing. */
  get(name: string): QueueView | undefined {
    return this.#byName.get(name);
  }

  /** Names of the queues of which something is known. */
  names(): Iterable<string> {
    return this.#byName.keys();
  }

  /** Changes a queue, which may be new, and forgets it when nothing is left to know. */
  change<T>(name: string, change: (queue: QueueState) => T): T {
    const queue = this.#byName.get(name) ?? new QueueState(name);
    const result = change(queue);
    if (queue.isEmpty) this.#byName.delete(name);
    else if (!this.#byName.has(name)) this.#byName.set(name, queue);
    return result;
  }

  /** An operation of a run has changed: what is known of it was `before`, and is `now`; undefined for nothing. */
  changed(before: PendingOperation | undefined, now: PendingOperation | undefined): void {
    if (before?.place !== undefined) this.#count(before.key, before.place, -1);
    if (now?.place !== undefined) this.#count(now.key, now.place, 1);
  }

  /** The run has ended. */
  ended(run: ActiveRun): void {
    this.changed(run.pending(START_KEY), undefined);
    this.changed(run.pending(PLACE_KEY), undefined);
  }

  /** The operation of a run that waits or has its place, as it is kept. */
  placed(operation: PendingOperation, place: Place): PendingOperation {
    const { key, deadline, attempt, progress } = operation;
    // Without a spread: with one, the object takes 250 bytes more.
    return { key, deadline, attempt, progress, place: this.#shared(place) };
  }

  /** A place that equals this one, if possible one that other runs have, too. */
  #shared(place: Place): Place {
    const ofKey = this.#byName.get(place.queue)?.keys.get(place.key)?.place;
    if (ofKey?.priority === place.priority) return ofKey;
    const name = `${place.priority}/${place.queue}/${place.key}`;
    const known = this.#places.get(name);
    if (known?.queue === place.queue) return known;
    if (this.#places.size >= SHARED_PLACES_MAX) this.#places.clear();
    this.#places.set(name, place);
    return place;
  }

  #count(operationKey: string, place: Place, change: 1 | -1): void {
    const what = operationKey === PLACE_KEY ? "running" : "waiting";
    this.change(place.queue, (state) => {
      state.count(place, what, change);
    });
  }
}

// Places: a run whose start names a queue exists at once, and its function is called when an Admit gives it a place there. It has that until
// it ends, over pauses and over the runs that it continues as.
//
// Who gets a place is the leader's to decide (workflow/dispatch/start-queues.ts), by what queues.ts counts here.

/** Where a run waits to begin; undefined when it waits for nothing but a time, or has begun. */
export function waitingPlace(run: Pick<ActiveRun, "pending">): Place | undefined {
  return run.pending(START_KEY)?.place;
}

/** True for a fork that has its copied events and waits in a queue. */
function isWaitingFork(run: Pick<ActiveRun, "is" | "pending">): boolean {
  return run.is("queuedFork") && waitingPlace(run) !== undefined;
}

/** Seq of the last event that a run's function may consume, while the run is paused or a waiting fork; otherwise null. */
export function heldAt(run: ActiveRun): number | null {
  return isWaitingFork(run) ? run.parkedThrough : run.pauseSeq;
}

/** Admits a waiting fork whatever the limits of its queue: it is cancelled and must clean up. Returns false for any other run. */
export function admitForCancel(run: MachineRun, changes: BatchChanges): boolean {
  const place = waitingPlace(run);
  if (place === undefined || !run.is("queuedFork")) return false;
  admit(run, place, changes);
  return true;
}

/** True when a run waits for nothing but its place. One that is paused, or is to end without starting, gets none. */
export function mayBegin(run: ActiveRun, machineTime: number): boolean {
  const operation = run.pending(START_KEY);
  if (operation?.place === undefined || run.pauseSeq !== null) return false;
  // A fork may have a Cancel among its copied events.
  if (run.cancelRequested && !run.is("queuedFork")) return false;
  return operation.deadline === null || operation.deadline <= machineTime;
}

/** Gives runs their places, as far as they still wait for them. */
export function applyAdmit({ queue, runs, windowMs }: Admit, changes: BatchChanges): CommandResult {
  const { machineTime } = changes;
  const counts = new Map<string, number>();
  for (const { workflowId, runId } of runs) {
    const run = changes.runs.get(workflowId);
    if (run?.hasRunId(runId) !== true || !mayBegin(run, machineTime)) continue;
    const place = waitingPlace(run);
    if (place?.queue !== queue) continue;
    admit(run, place, changes);
    counts.set(place.key, (counts.get(place.key) ?? 0) + 1);
  }
  noteStarts(queue, { counts, windowMs }, changes);
  return counts.size === 0 ? NOT_PENDING : APPLIED;
}

function admit(run: MachineRun, place: Place, changes: BatchChanges): void {
  const { machineTime } = changes;
  const event: Admit = { type: "Admit", queue: place.queue, runs: [], windowMs: 0 };
  appendEvent(run, entryOf(event, machineTime), changes);
  removePending(run, START_KEY, changes);
  run.startsExecuting(machineTime);
  putPlace(run, { key: PLACE_KEY, deadline: null, place }, changes);
  const runTimeoutMs = runTimeoutOf(run, changes);
  if (runTimeoutMs === 0) return;
  const deadlineMs = deadlineAfter(machineTime, runTimeoutMs);
  setTimer(run, { key: TIMEOUT_KEY, due: { deadlineMs } }, changes);
}

/** The time that the run has from when its function is called, in ms; 0 for no end. */
function runTimeoutOf(run: MachineRun, changes: BatchChanges): number {
  const row = run.tail?.row(0);
  const record =
    row === undefined
      ? readValue(changes, historyKey(run, 0), decodeHistoryRecord)
      : decodeHistoryRecord(row);
  if (record === undefined) return 0;
  const start = decodeCommand(record.command, { group: 0, index: 0 });
  return start.type === "RunStart" ? (start.runTimeoutMs ?? 0) : 0;
}

/** Remembers when runs have begun for as long as the queue's rates need it. */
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
    const all = queue.began(counts, machineTime);
    changes.put(queueStartsKey(name, machineTime), encodeQueueStarts(all));
  });
}

/** The run that another one continues as has its place. */
export function keepPlace(
  { from, to }: { readonly from: Pick<ActiveRun, "pending">; readonly to: MachineRun },
  changes: BatchChanges,
): void {
  const place = from.pending(PLACE_KEY)?.place;
  if (place !== undefined) putPlace(to, { key: PLACE_KEY, deadline: null, place }, changes);
}

/** Changes what is set of a queue. */
export function applyQueueSet(command: QueueSet, changes: BatchChanges): CommandResult {
  const { name, requestId, isPaused, limits } = command;
  const request = { type: "QueueSet", workflowId: queueRequests(name), requestId } as const;
  const first = requestResult(request, changes);
  if (first !== undefined) return first;
  changes.runs.queues.change(name, (queue) => {
    const record = {
      isPaused: isPaused ?? queue.record.isPaused,
      limits: limits === undefined ? queue.record.limits : limits,
    };
    const isSet = record.isPaused || record.limits !== null;
    queue.record = isSet ? record : NOTHING_SET;
    if (isSet) changes.put(queueKey(name), encodeQueueRecord(record));
    else changes.remove(queueKey(name));
  });
  changes.effects.push({ type: "queueChanged", name });
  const done = { kind: "queue", outcome: "done", runNumber: 0, status: null } as const;
  putRequest(request, { machineTime: changes.machineTime, ...done }, changes);
  return { type: "call", ...done };
}
