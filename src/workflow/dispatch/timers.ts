/**
 * DueTimers wakes the leader when the earliest of a group's timers is due by the log clock. Disarmed, it only forgets.
 *
 * The timers of a process stand still while the machine is suspended, and the log clock jumps ahead when it goes on. So it is read again
 * before a timer far ahead is due: as often as the scheduler says, and where it says nothing such a timer is late by {@link LOOK_SHARE}
 * of its time at most.
 */

import type { ActiveRun, PendingOperation } from "../../machine/effects.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { GroupTimes } from "../execution/group-times.ts";

/** What it stands on. */
interface DueTimersOptions {
  readonly scheduler: Scheduler;
  /** The log clock in ms. */
  readonly machineTimeNow: () => number;
  /** False once a timer is fired, replaced or its operation settled, or its run has ended. */
  readonly isLive: (timer: Timer) => boolean;
  /** A timer is due; it is forgotten until it is added again. */
  readonly due: (timer: Timer) => void;
  /** @defaultValue nothing is counted */
  readonly times?: GroupTimes | undefined;
}

/** A timer that came up too early by the log clock, or could not be proposed, is looked at again after this long. */
const AGAIN_MS = 1;

/** The log clock is read again after this share of the time that is left… */
const LOOK_SHARE = 1 / 16;
/** …but not sooner than this, in ms. */
const CHECK_INTERVAL_MIN_MS = 10_000;

/** The timers of one group, while this node leads. */
export class DueTimers {
  readonly #options: DueTimersOptions;
  readonly #timers: TimerHeap;
  #isArmed = false;
  #alarm: TimerHandle | null = null;
  #alarmDeadline = 0;

  constructor(options: DueTimersOptions) {
    this.#options = options;
    this.#timers = new TimerHeap(options.isLive);
  }

  /** Begins with these timers. */
  arm(timers: Iterable<Timer>): void {
    this.#isArmed = true;
    this.#timers.clear();
    for (const timer of timers) this.#timers.add(timer);
    this.#armFirst();
  }

  /** Nothing is due any more. */
  disarm(): void {
    this.#isArmed = false;
    this.#timers.clear();
    this.#clearAlarm();
  }

  add(timer: Timer): void {
    if (!this.#isArmed) return;
    this.#timers.add(timer);
    this.#armFirst();
  }

  /** Adds a timer that was due and is not to be lost: it is looked at again soon. */
  addAgain(timer: Timer): void {
    if (!this.#isArmed || !this.#options.isLive(timer)) return;
    this.#timers.add(timer);
    const { deadline } = timer.operation;
    if (this.#alarm !== null) {
      if (this.#alarmDeadline <= deadline) return;
      this.#clearAlarm();
    }
    this.#armFor(deadline, AGAIN_MS);
  }

  /** A timer is not live any more. */
  removed(): void {
    if (this.#isArmed) this.#timers.removed();
  }

  #armFirst(): void {
    const first = this.#timers.peek();
    if (first === undefined) {
      this.#clearAlarm();
      return;
    }
    if (this.#alarm !== null) {
      if (this.#alarmDeadline <= first) return;
      this.#clearAlarm();
    }
    const leftMs = Math.max(0, first - this.#options.machineTimeNow());
    const { clockCheckMs } = this.#options.scheduler;
    const checkIntervalMs =
      clockCheckMs ?? Math.max(CHECK_INTERVAL_MIN_MS, Math.ceil(leftMs * LOOK_SHARE));
    this.#armFor(first, Math.min(leftMs, checkIntervalMs));
  }

  #armFor(deadline: number, delayMs: number): void {
    this.#alarmDeadline = deadline;
    this.#alarm = this.#options.scheduler.setTimeout(this.#rang, delayMs);
  }

  #clearAlarm(): void {
    if (this.#alarm !== null) this.#options.scheduler.clearTimeout(this.#alarm);
    this.#alarm = null;
  }

  readonly #rang = (): void => {
    this.#alarm = null;
    if (!this.#isArmed) return;
    const now = this.#options.machineTimeNow();
    for (;;) {
      const first = this.#timers.peek();
      if (first === undefined) return;
      if (first > now) break;
      const timer = this.#timers.take();
      if (timer === undefined) continue;
      this.#options.times?.lateness.add(now - timer.operation.deadline);
      this.#options.due(timer);
    }
    this.#armFirst();
  };
}

// TimerHeap orders timers by deadline, and those of one deadline as they were added. Removal is lazy: a removed timer stays until it
// comes up.
//
// There may be a million of them, so a timer has no object of its own: the heap is an array of deadlines, and beside it,
// place by place, its number, the run and the operation as the machine has them. Whether a timer is live is asked, not kept.

/** An operation that waits for a time. */
interface TimedOperation extends PendingOperation {
  /** Machine time in ms. */
  readonly deadline: number;
}

/** A timer or a retry delay, as the state has it. */
export interface Timer {
  readonly run: ActiveRun;
  readonly operation: TimedOperation;
  /** Its place among those that are due together, of one that was taken from a heap. @defaultValue the last one */
  readonly order?: number | undefined;
}

/** The operation of a key when it waits for a time. */
export function timedOperation(
  run: Pick<ActiveRun, "pending">,
  key: string,
): TimedOperation | undefined {
  const operation = run.pending(key);
  return operation !== undefined && isTimed(operation) ? operation : undefined;
}

/** True for an operation that waits for a time. */
export function isTimed(operation: PendingOperation): operation is TimedOperation {
  return operation.deadline !== null;
}

const PLACES_MIN = 64;
const DEAD_MIN = 64;

/** A binary heap by deadline. */
export class TimerHeap {
  readonly #isLive: (timer: Timer) => boolean;
  #deadlines = new Float64Array(PLACES_MIN);
  #orders = new Float64Array(PLACES_MIN);
  /** Timers that were ever added. */
  #added = 0;
  readonly #runs: ActiveRun[] = [];
  readonly #operations: TimedOperation[] = [];
  /** Removed timers that are still in the heap, about. */
  #dead = 0;

  /** `isLive`: false once it is fired, replaced or its operation settled. */
  constructor(isLive: (timer: Timer) => boolean) {
    this.#isLive = isLive;
  }

  /** Adds a live timer. */
  add({ run, operation, order = (this.#added += 1) }: Timer): void {
    const { deadline } = operation;
    let at = this.#runs.length;
    this.#runs.push(run);
    this.#operations.push(operation);
    if (at === this.#deadlines.length) this.#grow();
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!this.#isBehind(parent, deadline, order)) break;
      this.#move(parent, at);
      at = parent;
    }
    this.#put(at, { run, operation, order });
  }

  /** Says that a timer of this heap is not live any more. */
  removed(): void {
    this.#dead += 1;
    if (this.#dead > DEAD_MIN && this.#dead > this.#runs.length / 2) this.#rebuild();
  }

  /** Deadline of the earliest live timer. */
  peek(): number | undefined {
    while (this.#runs.length > 0) {
      if (this.#isLive(this.#at(0))) return this.#deadline(0);
      this.#pop();
      this.#dead = Math.max(0, this.#dead - 1);
    }
    return undefined;
  }

  /** Takes the earliest live timer. */
  take(): Timer | undefined {
    if (this.peek() === undefined) return undefined;
    const first = this.#at(0);
    this.#pop();
    return first;
  }

  /** Forgets all. */
  clear(): void {
    this.#deadlines = new Float64Array(PLACES_MIN);
    this.#orders = new Float64Array(PLACES_MIN);
    this.#runs.length = 0;
    this.#operations.length = 0;
    this.#dead = 0;
  }

  #rebuild(): void {
    const live = this.#runs.map((_, at) => this.#at(at)).filter(this.#isLive);
    this.clear();
    for (const timer of live) this.add(timer);
  }

  #pop(): void {
    const order = this.#order(this.#runs.length - 1);
    const run = this.#runs.pop();
    const operation = this.#operations.pop();
    if (run === undefined || operation === undefined || this.#runs.length === 0) return;
    const { deadline } = operation;
    let at = 0;
    for (;;) {
      let child = at * 2 + 1;
      if (child >= this.#runs.length) break;
      const right = child + 1;
      if (right < this.#runs.length) {
        if (this.#isBehind(child, this.#deadline(right), this.#order(right))) child = right;
      }
      if (this.#isBehind(child, deadline, order)) break;
      this.#move(child, at);
      at = child;
    }
    this.#put(at, { run, operation, order });
  }

  /** True when the timer at a place comes up behind one of that deadline and number. */
  #isBehind(at: number, deadline: number, order: number): boolean {
    const own = this.#deadline(at);
    return own === deadline ? this.#order(at) > order : own > deadline;
  }

  #deadline(at: number): number {
    return this.#deadlines[at] as number;
  }

  #order(at: number): number {
    return this.#orders[at] as number;
  }

  #at(at: number): Timer {
    const run = this.#runs[at] as ActiveRun;
    return { run, operation: this.#operations[at] as TimedOperation, order: this.#order(at) };
  }

  #put(at: number, { run, operation, order }: Required<Timer>): void {
    this.#deadlines[at] = operation.deadline;
    this.#orders[at] = order as number;
    this.#runs[at] = run;
    this.#operations[at] = operation;
  }

  #move(from: number, to: number): void {
    this.#deadlines[to] = this.#deadline(from);
    this.#orders[to] = this.#order(from);
    this.#runs[to] = this.#runs[from] as ActiveRun;
    this.#operations[to] = this.#operations[from] as TimedOperation;
  }

  #grow(): void {
    this.#deadlines = doubled(this.#deadlines);
    this.#orders = doubled(this.#orders);
  }
}

function doubled(values: Float64Array<ArrayBuffer>): Float64Array<ArrayBuffer> {
  const larger = new Float64Array(values.length * 2);
  larger.set(values);
  return larger;
}

/** Timers and retry delays of runs. */
export function* timersOf(runs: Iterable<ActiveRun>): Iterable<Timer> {
  for (const run of runs) {
    for (const operation of run.pendingOperations()) {
      if (isTimed(operation)) yield { run, operation };
    }
  }
}
