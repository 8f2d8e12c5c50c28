/**
 * In-memory state of the runs that have not ended, so that applying a checkpoint needs no read.
 * Also has the indexes of the runs that are debounced or need attention, and the functions that
 * load all this from rows.
 *
 * A million runs may be sleeping, so each must be small: the run id is stored as a string, values
 * common to many runs are shared, and the map of pending operations is allocated only when needed.
 */

import {
  SCHEDULE_BLOCKED_BY,
  SCHEDULE_START_ERROR,
  SCHEDULE_WORKFLOW,
} from "../../model/base/names.ts";
import {
  DEAD_LETTERS_KEY,
  FINDING_KEY,
  LONG_HISTORY_KEY,
  START_KEY,
} from "../../model/commands/command.ts";
import {
  decodeQueueStarts,
  parseQueueKey,
  parseQueueStartsKey,
  QUEUE_RECORD_CODEC,
} from "../../model/commands/queue-commands.ts";
import {
  decodeHistoryRecord,
  decodeOperationRecord,
  RUN_FLAGS,
  type RunFlag,
  type RunRecord,
} from "../../model/runs/run-record.ts";
import type { RunIndex } from "../../model/search/run-index.ts";
import type { Attribute } from "../../model/state/attribute.ts";
import type { RowTail, TailOwner } from "../../model/state/row-tail.ts";
import {
  parseHistoryKey,
  parseOperationStateKey,
  type RunName,
} from "../../model/state/state-keys.ts";
import type { StateRow } from "../../model/state/state-reader.ts";
import { InvariantError, invariant } from "../../util/base/assert.ts";
import { latin1Of } from "../../util/bytes/slab.ts";
import { ChurnMap, ChurnSet } from "../../util/collections/churn-map.ts";
import { Queues } from "../operations/queues.ts";
import type { ActiveRun, PendingOperation } from "./effects.ts";
import { SavedEvents } from "./saved-events.ts";

export type { PendingOperation, StepProgress } from "./effects.ts";

/** Fields of a run to add; `historyLength` is derived from `lastSeq`. */
export type NewRun = Omit<
  ActiveRun,
  "historyLength" | "pending" | "pendingOperations" | "is" | "pauseSeq"
> & {
  /** @defaultValue null */
  readonly pauseSeq?: number | null | undefined;
  /** The newest run that was forked from this run. @defaultValue none */
  readonly forkedTo?: RunName | undefined;
  /**
   * Keys of the run's compensations that have failed and not succeeded since. @defaultValue none
   */
  readonly owed?: readonly string[] | undefined;
  /**
   * Keys of the steps that the run has given up although they may have taken effect.
   * @defaultValue none
   */
  readonly leftParked?: readonly string[] | undefined;
};

/** A definition that active runs were started with. */
export interface WorkflowInUse {
  readonly name: string;
  readonly version: number;
  /** Number of active runs. */
  readonly runs: number;
}

/** A WorkflowInUse whose count the runs of the definition update as they start and end. */
interface CountedWorkflow extends WorkflowInUse {
  runs: number;
}

/**
 * Shares one number with RUN_FLAGS to save a field on each run. The stored record has a separate
 * field, so `flags` masks this bit.
 */
const CANCEL_REQUESTED = 2 ** 29;
/**
 * Set while the run has an entry in `pauseSeqs`, which saves the lookup for all other runs. Not
 * part of the stored flags.
 */
const PAUSED = 2 ** 28;
/**
 * Set if the run executed from `startedAt` on, as most do, so that it needs no entry in
 * `executionStarts`. Not stored.
 */
const STARTED_AT_ONCE = 2 ** 27;
/**
 * Set if a queued run is known to have no run timeout, because this node has applied its start. Not
 * stored, so a run that is loaded after a restart lacks it.
 */
const NO_TIMEOUT = 2 ** 26;

/**
 * Seq of the Pause of each paused run. Few runs are paused, so this saves a field on all others.
 */
const pauseSeqs = new WeakMap<MachineRun, number>();
/**
 * Values of `MachineRun.forkedTo`. Like the maps below, this replaces a field that few runs would
 * use.
 */
const forks = new WeakMap<MachineRun, RunName>();
const owedKeys = new WeakMap<MachineRun, readonly string[]>();
const leftKeys = new WeakMap<MachineRun, readonly string[]>();
/** Machine time at which a run's start delay, debounce or wait in a queue ended. */
const executionStarts = new WeakMap<MachineRun, number>();

const NONE_PENDING: readonly PendingOperation[] = [];

/**
 * An active run as apply changes it. The engine sees the same object through the read-only
 * interface `ActiveRun`.
 */
export class MachineRun implements ActiveRun, TailOwner {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly startedAt: number;
  retentionMs: number | null;
  lastSeq: number;
  historyBytes: number;
  suspendedThrough: number | null;
  /** History rows that are not on disk yet. */
  tail: RowTail | null = null;
  readonly #workflow: CountedWorkflow;
  readonly #runId: string;
  /** Bits of RUN_FLAGS, and CANCEL_REQUESTED, PAUSED, STARTED_AT_ONCE and NO_TIMEOUT. */
  #bits: number;
  /**
   * A single pending operation is stored without a map. Most sleeping runs have just one, and a map
   * would be half of their memory.
   */
  #pending: PendingOperation | Map<string, PendingOperation> | null = null;

  /** `workflow` is the run's definition, in the one copy that all its runs share. */
  constructor(run: NewRun, workflow: CountedWorkflow) {
    this.workflowId = run.workflowId;
    this.runNumber = run.runNumber;
    this.#workflow = workflow;
    this.startedAt = run.startedAt;
    this.retentionMs = run.retentionMs;
    this.lastSeq = run.lastSeq;
    this.historyBytes = run.historyBytes;
    this.#bits = run.flags | (run.cancelRequested ? CANCEL_REQUESTED : 0);
    this.suspendedThrough = run.suspendedThrough;
    this.pauseSeq = run.pauseSeq ?? null;
    if (run.forkedTo !== undefined) this.forked(run.forkedTo);
    if (run.owed !== undefined) this.owed = run.owed;
    if (run.leftParked !== undefined) this.leftParked = run.leftParked;
    // A string of one character per byte takes a sixth of the memory of a typed array. It is built
    // in one call, because V8 would store a concatenated string as its separate pieces.
    const { buffer, byteOffset, length } = run.runId;
    this.#runId = latin1Of(buffer, byteOffset, byteOffset + length);
  }

  /** Updates the run count of its definition when the run starts or ends. */
  count(change: 1 | -1): void {
    this.#workflow.runs += change;
  }

  get workflowName(): string {
    return this.#workflow.name;
  }

  get workflowVersion(): number {
    return this.#workflow.version;
  }

  get historyLength(): number {
    return this.lastSeq + 1;
  }

  get cancelRequested(): boolean {
    return (this.#bits & CANCEL_REQUESTED) !== 0;
  }

  /** Records that the run's history has a Cancel. The caller must write the run record. */
  cancelled(): void {
    this.#bits |= CANCEL_REQUESTED;
  }

  get pauseSeq(): number | null {
    return (this.#bits & PAUSED) === 0 ? null : (pauseSeqs.get(this) ?? null);
  }

  set pauseSeq(seq: number | null) {
    if (seq === null) {
      if (this.pauseSeq !== null) pauseSeqs.delete(this);
      this.#bits &= ~(PAUSED | RUN_FLAGS.exhausted);
      return;
    }
    pauseSeqs.set(this, seq);
    this.#bits |= PAUSED;
  }

  /** The newest run that was forked from this run, if any. */
  get forkedTo(): RunName | undefined {
    return forks.get(this);
  }

  forked(to: RunName): void {
    forks.set(this, to);
  }

  /**
   * Keys of the run's compensations that have failed and not succeeded since; undefined instead of
   * an empty list.
   */
  get owed(): readonly string[] | undefined {
    return owedKeys.get(this);
  }

  set owed(keys: readonly string[]) {
    if (keys.length > 0) owedKeys.set(this, keys);
    else owedKeys.delete(this);
  }

  /**
   * Keys of the steps and sagas that the run has given up although they may have taken effect;
   * undefined instead of an empty list.
   */
  get leftParked(): readonly string[] | undefined {
    return leftKeys.get(this);
  }

  set leftParked(keys: readonly string[]) {
    if (keys.length > 0) leftKeys.set(this, [...new Set(keys)]);
    else leftKeys.delete(this);
  }

  get executingSince(): number | undefined {
    return (this.#bits & STARTED_AT_ONCE) === 0 ? executionStarts.get(this) : this.startedAt;
  }

  /**
   * Records when the run's start delay, debounce or wait in a queue ended, so that wait-time.ts
   * need not read the history.
   */
  startsExecuting(machineTime: number): void {
    if (machineTime === this.startedAt) this.#bits |= STARTED_AT_ONCE;
    else executionStarts.set(this, machineTime);
  }

  /**
   * False if the run is known to have no run timeout. Admitting it from a queue then saves the read
   * of its RunStart.
   */
  get mayHaveTimeout(): boolean {
    return (this.#bits & NO_TIMEOUT) === 0;
  }

  queuedWithoutTimeout(): void {
    this.#bits |= NO_TIMEOUT;
  }

  get flags(): number {
    return this.#bits & ~(CANCEL_REQUESTED | PAUSED | STARTED_AT_ONCE | NO_TIMEOUT);
  }

  is(flag: RunFlag): boolean {
    return (this.#bits & RUN_FLAGS[flag]) !== 0;
  }

  /**
   * Sets a flag in memory. The caller must write the run record, otherwise a restart loses the
   * flag.
   */
  setFlag(flag: RunFlag): void {
    this.#bits |= RUN_FLAGS[flag];
  }

  /**
   * Allocates a copy on every call, because the id is stored as a string. Use `hasRunId` to
   * compare.
   */
  get runId(): Uint8Array {
    const bytes = new Uint8Array(this.#runId.length);
    for (let at = 0; at < bytes.length; at += 1) bytes[at] = this.#runId.charCodeAt(at);
    return bytes;
  }

  /** Compares run ids without the allocation of `runId`. */
  hasRunId(runId: Uint8Array): boolean {
    if (runId.length !== this.#runId.length) return false;
    for (let at = 0; at < runId.length; at += 1) {
      if (runId[at] !== this.#runId.charCodeAt(at)) return false;
    }
    return true;
  }

  pendingOperations(): Iterable<PendingOperation> {
    if (this.#pending === null) return NONE_PENDING;
    return this.#pending instanceof Map ? this.#pending.values() : [this.#pending];
  }

  pending(key: string): PendingOperation | undefined {
    if (this.#pending === null) return undefined;
    if (this.#pending instanceof Map) return this.#pending.get(key);
    return this.#pending.key === key ? this.#pending : undefined;
  }

  /** Adds an operation, or replaces the one with the same key. */
  setPending(operation: PendingOperation): void {
    const pending = this.#pending;
    if (pending === null || (!(pending instanceof Map) && pending.key === operation.key)) {
      this.#pending = operation;
      return;
    }
    const byKey = pending instanceof Map ? pending : new Map([[pending.key, pending]]);
    byKey.set(operation.key, operation);
    this.#pending = byKey;
  }

  removePending(key: string): void {
    invariant(this.pending(key) !== undefined, () => `operation ${key} is not pending`);
    if (this.#pending instanceof Map) this.#pending.delete(key);
    else this.#pending = null;
    if (this.#pending instanceof Map && this.#pending.size === 0) this.#pending = null;
  }
}

/**
 * Maximum number of interned operation keys. A full table is cleared, so that keys that never recur
 * do not pile up.
 */
const SHARED_KEYS_MAX = 1024;

/** The active runs of a group by workflow id. Invariant: at most one per workflow id. */
export class ActiveRuns {
  readonly needsLook: NeedsLookIndex = new NeedsLookIndex();
  readonly queues: Queues = new Queues();
  readonly debounced: DebouncedRuns<MachineRun> = new DebouncedRuns();
  readonly savedEvents: SavedEvents = new SavedEvents();
  /**
   * True once `putFences` (starts.ts) has found or written the separator rows of the status index,
   * so that later starts skip the read.
   */
  areFenced = false;
  /**
   * Counts how often an ended run gained or lost the retention "forever". The leader counts such
   * runs again when this changes.
   */
  foreverChanges = 0;
  /** An optional in-memory index of runs, which apply notifies of each start, end and deletion. */
  index: RunIndex | null = null;
  readonly #byWorkflowId = new ChurnMap<string, MachineRun>();
  /** One shared object per definition, by version and name. */
  readonly #workflows = new Map<string, CountedWorkflow>();
  #newestWorkflow: CountedWorkflow | null = null;

  /** Interned keys such as `sleep#0`, which many runs have. */
  readonly #keys = new Map<string, string>();

  get size(): number {
    return this.#byWorkflowId.size;
  }

  /** Returns an equal operation key, if possible one shared with other runs. */
  sharedKey(key: string): string {
    const known = this.#keys.get(key);
    if (known !== undefined) return known;
    if (this.#keys.size >= SHARED_KEYS_MAX) this.#keys.clear();
    this.#keys.set(key, key);
    return key;
  }

  get(workflowId: string): MachineRun | undefined {
    return this.#byWorkflowId.get(workflowId);
  }

  /** Returns all active runs in insertion order. */
  values(): Iterable<MachineRun> {
    return this.#byWorkflowId.values();
  }

  add(run: NewRun): MachineRun {
    if (this.#byWorkflowId.has(run.workflowId)) {
      throw new InvariantError(`workflow id ${run.workflowId} already has an active run`);
    }
    const added = new MachineRun(run, this.#workflow(run));
    this.#byWorkflowId.set(added.workflowId, added);
    added.count(1);
    return added;
  }

  remove(run: MachineRun): void {
    if (this.#byWorkflowId.get(run.workflowId) !== run) {
      throw new InvariantError(`run ${run.runNumber} of ${run.workflowId} is not active`);
    }
    this.#byWorkflowId.delete(run.workflowId);
    this.needsLook.ended(run);
    this.queues.ended(run);
    this.debounced.changed(run, run.pending(START_KEY), undefined);
    run.count(-1);
  }

  /** Adds an operation to a run, or replaces the one with the same key. */
  setPending(run: MachineRun, operation: PendingOperation): void {
    const before = run.pending(operation.key);
    run.setPending(this.#compact(operation));
    this.#changed(run, before, operation);
  }

  removePending(run: MachineRun, operation: PendingOperation): void {
    run.removePending(operation.key);
    this.#changed(run, operation, undefined);
  }

  #changed(
    run: MachineRun,
    before: PendingOperation | undefined,
    now: PendingOperation | undefined,
  ): void {
    this.needsLook.changed(run, before, now);
    this.queues.changed(before, now);
    this.debounced.changed(run, before, now);
  }

  /**
   * Returns the most compact form of an operation: its key and queue entry are shared with other
   * runs.
   */
  #compact(operation: PendingOperation): PendingOperation {
    const { deadline, attempt, progress, child, place, debounceKey } = operation;
    const key = this.sharedKey(operation.key);
    // The fields are listed because a spread makes the object 250 bytes larger, and there may be a
    // million timers.
    const timer = { key, deadline, attempt, progress };
    if (child !== undefined) return { ...timer, child };
    const kept = place === undefined ? timer : this.queues.withQueueEntry(timer, place);
    return debounceKey === undefined ? kept : { ...kept, debounceKey };
  }

  /** Returns the definitions that have active runs. */
  *workflows(): Iterable<WorkflowInUse> {
    for (const workflow of this.#workflows.values()) if (workflow.runs > 0) yield workflow;
  }

  #workflow({ workflowName: name, workflowVersion: version }: NewRun): CountedWorkflow {
    const newest = this.#newestWorkflow;
    // Most runs have the same definition as the run added before them, so this saves building a key
    // and looking it up.
    if (newest !== null && newest.name === name && newest.version === version) return newest;
    const key = `${version} ${name}`;
    const workflow = this.#workflows.getOrInsertComputed(key, () => ({ name, version, runs: 0 }));
    this.#newestWorkflow = workflow;
    return workflow;
  }
}

// A debounced run waits to start, and later starts with its debounce key *join* it: they replace
// its input instead of creating a run. The index that finds it is not stored: apply updates it, and
// loading rebuilds it.

/** The runs of one group that wait to start, by workflow name and debounce key. */
class DebouncedRuns<R extends ActiveRun> {
  readonly #byKey = new ChurnMap<string, R>();

  /**
   * Returns the run that later starts join. A cancelled run ends without starting, so it cannot be
   * joined.
   */
  find(workflowName: string, debounceKey: string): R | undefined {
    const run = this.#byKey.get(nameOf(workflowName, debounceKey));
    return run?.cancelRequested === true ? undefined : run;
  }

  /**
   * Called when an operation of a run changes from `before` to `now`; undefined means not pending.
   */
  changed(run: R, before: PendingOperation | undefined, now: PendingOperation | undefined): void {
    if (now?.debounceKey !== undefined) {
      if (!run.cancelRequested) this.#byKey.set(nameOf(run.workflowName, now.debounceKey), run);
    } else if (before?.debounceKey !== undefined) {
      const name = nameOf(run.workflowName, before.debounceKey);
      // If this run was cancelled, a later start has not joined it and may have put a new run under
      // the same key. That entry must stay.
      if (this.#byKey.get(name) === run) this.#byKey.delete(name);
    }
  }
}

/**
 * Joins the parts with a newline. Neither may contain a control character, so different pairs never
 * get the same name.
 */
function nameOf(workflowName: string, debounceKey: string): string {
  return `${workflowName}\n${debounceKey}`;
}

/**
 * A run needs attention once a step that is still being retried has failed this many times, as
 * counted by `countedAttempts`.
 */
const NEEDS_LOOK_ATTEMPTS = 3;

/**
 * The kinds of work that an ended run can leave undone: a failed compensation, a step that it gave
 * up, or messages that it never handled.
 */
export type Debt = "compensation" | "parked" | "messages";

/**
 * The runs that need attention for a reason that is in the replicated state, such as a failure, or
 * a step that keeps failing. `LookReasons` adds the reasons that only a node can see. The index is
 * in memory only: apply updates it, and loading rebuilds it.
 *
 * Invariant: a failed run counts until an operator dismisses it, a later run of its workflow id
 * starts, or it is deleted.
 */
export class NeedsLookIndex {
  /** Number of failed runs that are the newest of their workflow id and have not been dismissed. */
  failed = 0;
  /**
   * Ended runs that have left work undone, by their key in the status index. Those counted in
   * `failed` are left out, so none counts twice.
   */
  readonly owing: Map<string, Debt | "saga"> = new Map();
  /** Active runs that have refused a message, because their histories are full. */
  readonly full: Set<ActiveRun> = new Set();
  /** Active runs whose histories are near a limit. */
  readonly long: Set<ActiveRun> = new Set();
  /**
   * A schedule is itself a run. These are the schedules that fail to start their workflow, each
   * with the name of the error.
   */
  readonly failingSchedules: Map<ActiveRun, string> = new Map();
  /**
   * Active runs of graphs that have dead letters: failed nodes that are set aside for an operator
   * to retry or discard.
   */
  readonly dead: Set<ActiveRun> = new Set();
  /** Active runs that the guard has blocked or marked for a non-deterministic call. */
  readonly found: Set<ActiveRun> = new Set();
  /** Active runs that have parked steps, each with the number of those steps. */
  readonly parked: Map<ActiveRun, number> = new Map();
  readonly #retrying = new ChurnSet<ActiveRun>();
  readonly #exhausted = new ChurnSet<ActiveRun>();
  readonly #blockedSchedules = new Map<ActiveRun, string>();

  /**
   * Schedules that keep skipping their due times because an earlier run has not ended, each with
   * the workflow id of that run.
   */
  get blockedSchedules(): ReadonlyMap<ActiveRun, string> {
    return this.#blockedSchedules;
  }

  /**
   * Active runs with a step that has failed {@link NEEDS_LOOK_ATTEMPTS} times and is being retried.
   */
  get retrying(): ReadonlyRuns {
    return this.#retrying;
  }

  /** Active runs that are paused because a step has exhausted its attempts. */
  get exhausted(): ReadonlyRuns {
    return this.#exhausted;
  }

  /**
   * Updates the index when an operation of a run changes from `before` to `now`; undefined means
   * not pending.
   */
  changed(
    run: ActiveRun,
    before: PendingOperation | undefined,
    now: PendingOperation | undefined,
  ): void {
    if (now?.key === DEAD_LETTERS_KEY) this.dead.add(run);
    else if (before?.key === DEAD_LETTERS_KEY) this.dead.delete(run);
    if (now?.key === FINDING_KEY) this.found.add(run);
    else if (before?.key === FINDING_KEY) this.found.delete(run);
    if (now?.key === LONG_HISTORY_KEY) this.long.add(run);
    else if (before?.key === LONG_HISTORY_KEY) this.long.delete(run);
    if (now?.progress?.isParked !== before?.progress?.isParked) {
      const count = (this.parked.get(run) ?? 0) + (now?.progress?.isParked ? 1 : -1);
      invariant(count >= 0, "a step was unparked that was not counted as parked");
      if (count === 0) this.parked.delete(run);
      else this.parked.set(run, count);
    }
    if (keepsFailing(now) && !run.is("exhausted")) this.#retrying.add(run);
    else if (keepsFailing(before)) this.classify(run);
  }

  /**
   * Puts a run in `exhausted`, in `retrying` or in neither. It checks all operations, because more
   * than one step may be failing.
   */
  classify(run: ActiveRun): void {
    const isExhausted = run.is("exhausted");
    if (isExhausted) this.#exhausted.add(run);
    else this.#exhausted.delete(run);
    if (!isExhausted && hasStepThatKeepsFailing(run)) this.#retrying.add(run);
    else this.#retrying.delete(run);
  }

  /**
   * Updates the index from a run's new attributes, which is where a schedule reports that it is
   * blocked or cannot start its workflow.
   */
  attributesChanged(run: ActiveRun, attributes: readonly Attribute[]): void {
    if (run.workflowName !== SCHEDULE_WORKFLOW) return;
    const blockedBy = attributes.find(({ name }) => name === SCHEDULE_BLOCKED_BY)?.value;
    if (typeof blockedBy === "string") this.#blockedSchedules.set(run, blockedBy);
    else this.#blockedSchedules.delete(run);
    const error = attributes.find(({ name }) => name === SCHEDULE_START_ERROR)?.value;
    if (typeof error === "string") this.failingSchedules.set(run, error);
    else this.failingSchedules.delete(run);
  }

  /** Removes an ended run from all sets of active runs. */
  ended(run: ActiveRun): void {
    this.#retrying.delete(run);
    this.#exhausted.delete(run);
    if (this.parked.size > 0) this.parked.delete(run);
    if (this.full.size > 0) this.full.delete(run);
    if (this.long.size > 0) this.long.delete(run);
    if (this.found.size > 0) this.found.delete(run);
    if (this.dead.size > 0) this.dead.delete(run);
    if (this.#blockedSchedules.size > 0) this.#blockedSchedules.delete(run);
    if (this.failingSchedules.size > 0) this.failingSchedules.delete(run);
  }
}

interface ReadonlyRuns extends Iterable<ActiveRun> {
  readonly size: number;
  has(run: ActiveRun): boolean;
}

/**
 * Returns the number of a step's failed attempts that count towards its maximum. One that a closing
 * node gave up does not, for example.
 */
export function countedAttempts(operation: PendingOperation | undefined): number {
  return (operation?.attempt ?? 0) - (operation?.progress?.uncounted ?? 0);
}

function keepsFailing(operation: PendingOperation | undefined): boolean {
  return countedAttempts(operation) >= NEEDS_LOOK_ATTEMPTS;
}

function hasStepThatKeepsFailing(run: ActiveRun): boolean {
  for (const operation of run.pendingOperations()) if (keepsFailing(operation)) return true;
  return false;
}

// Loading: these functions convert stored rows into input for a new machine, after a restart or a
// snapshot.

/**
 * Builds an active run from its record and the last row of its history.
 * @throws {MalformedBytesError} if a row is malformed.
 * @throws {InvariantError} if the run has ended.
 */
export function loadedRun(
  name: RunName,
  { record, last }: { readonly record: RunRecord; readonly last: StateRow },
): NewRun {
  const { workflowId, runNumber } = name;
  invariant(
    record.status === "running",
    () => `run ${runNumber} of ${workflowId} is ${record.status}`,
  );
  const { seq } = parseHistoryKey(last.key);
  return {
    workflowId,
    runNumber,
    runId: record.runId,
    workflowName: record.workflowName,
    workflowVersion: record.workflowVersion,
    startedAt: record.startedAt,
    lastSeq: seq,
    historyBytes: decodeHistoryRecord(last.value).historyBytes,
    cancelRequested: record.cancelRequested,
    flags: record.flags,
    pauseSeq: record.pauseSeq,
    forkedTo: record.forkedTo,
    owed: record.owed,
    leftParked: record.leftParked,
    suspendedThrough: record.suspendedThrough,
    retentionMs: record.retentionMs,
  };
}

/** A decoded pending operation and the run that it belongs to. */
export interface LoadedOperation {
  readonly run: RunName;
  readonly operation: PendingOperation;
}

/**
 * Decodes a pending operation from its row.
 * @throws {MalformedBytesError} if the row is malformed.
 */
export function loadedOperation({ key: rowKey, value }: StateRow): LoadedOperation {
  const { deadline, attempt, ...rest } = decodeOperationRecord(value);
  const { startedAttempt, interruptions, lastHeartbeat, replicaId = 0, uncounted } = rest;
  const { child, place, debounceKey, isInDoubt } = rest;
  const hasHeartbeat = lastHeartbeat !== null;
  const hasProgress =
    startedAttempt > 0 ||
    interruptions > 0 ||
    hasHeartbeat ||
    (uncounted ?? isInDoubt) !== undefined;
  const known = { startedAttempt, interruptions, hasHeartbeat, replicaId, uncounted, isInDoubt };
  const progress = rest.parking
    ? {
        ...known,
        isParked: true as const,
        ...(rest.parking.hasEffect && { hasEffect: true as const }),
      }
    : hasProgress
      ? known
      : null;
  const { key, ...run } = parseOperationStateKey(rowKey);
  return { run, operation: { key, deadline, attempt, progress, child, place, debounceKey } };
}

/**
 * Loads the pause flag and limits set for a queue.
 * @throws {MalformedBytesError} if the row is malformed.
 */
export function restoreQueue(queues: Queues, { key, value }: StateRow): void {
  const record = QUEUE_RECORD_CODEC.decode(value);
  queues.change(parseQueueKey(key), (queue) => {
    queue.record = record;
  });
}

/**
 * Loads one row of the start times that a queue's rate limit counts. Load the oldest first, because
 * the times are binary-searched.
 * @throws {MalformedBytesError} if the row is malformed.
 */
export function restoreStarts(queues: Queues, { key, value }: StateRow): void {
  const { name, machineTime } = parseQueueStartsKey(key);
  const counts = decodeQueueStarts(value);
  queues.change(name, (queue) => {
    queue.recordStarts(counts, machineTime);
  });
}
