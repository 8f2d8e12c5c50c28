/**
 * Active runs: what the machine keeps in memory of each run that has not ended, so that a checkpoint is
 * applied without reading anything.
 *
 * There may be a million of them asleep, so a run takes few bytes: its id is kept as a string, what many runs have in
 * common is there once, and what only runs with pending operations need is made when the first one comes.
 */

import type { Attribute } from "../model/attribute.ts";
import { START_KEY } from "../model/command.ts";
import { SCHEDULE_BLOCKED_BY, SCHEDULE_WORKFLOW } from "../model/names.ts";
import {
  decodeQueueRecord,
  decodeQueueStarts,
  parseQueueKey,
  parseQueueStartsKey,
} from "../model/queue-commands.ts";
import type { RowTail, TailOwner } from "../model/row-tail.ts";
import {
  decodeHistoryRecord,
  decodeOperationRecord,
  RUN_FLAGS,
  type RunFlag,
  type RunRecord,
} from "../model/run-record.ts";
import { parseHistoryKey, parseOperationStateKey, type RunName } from "../model/state-keys.ts";
import type { StateRow } from "../model/state-reader.ts";
import { invariant } from "../util/assert.ts";
import { ChurnMap, ChurnSet } from "../util/churn-map.ts";
import type { ActiveRun, PendingOperation } from "./effects.ts";
import { Queues } from "./queues.ts";

export type { PendingOperation, StepProgress } from "./effects.ts";

/** What a run is made of; `historyLength` follows from `lastSeq`. */
export type NewRun = Omit<
  ActiveRun,
  "historyLength" | "pending" | "pendingOperations" | "is" | "pauseSeq"
> & {
  /** @defaultValue null */
  readonly pauseSeq?: number | null | undefined;
  /** The newest run that was forked from it. @defaultValue there is none */
  readonly forkedTo?: RunName | undefined;
};

/** A definition that active runs were started with. */
export interface WorkflowInUse {
  readonly name: string;
  readonly version: number;
  /** How many of them. */
  readonly runs: number;
}

/** The same, as it is counted. */
interface CountedWorkflow extends WorkflowInUse {
  runs: number;
}

/** In memory a bit like those of RUN_FLAGS; its record has a field of its own for it. */
const CANCEL_REQUESTED = 2 ** 29;
/** The same of its pause. */
const PAUSED = 2 ** 28;
/** In memory only: it started executing without a wait. */
const STARTED_AT_ONCE = 2 ** 27;

/** Seqs of the pauses of runs that are paused. Few are, so that the others need no field for it. */
const pauseSeqs = new WeakMap<MachineRun, number>();
/** The newest forks of active runs that have some: fewer still. */
const forks = new WeakMap<MachineRun, RunName>();
/** When runs that had to wait started executing. */
const executionStarts = new WeakMap<MachineRun, number>();

/** An active run. */
export class MachineRun implements ActiveRun, TailOwner {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly startedAt: number;
  readonly retentionMs: number | null;
  lastSeq: number;
  historyBytes: number;
  parkedThrough: number | null;
  /** History that is not on disk. */
  tail: RowTail | null = null;
  readonly #workflow: CountedWorkflow;
  readonly #runId: string;
  /** Bits of RUN_FLAGS, and CANCEL_REQUESTED. */
  #bits: number;
  /** Most sleeping runs have one pending operation, which needs no map: that is half of what a run takes. */
  #pending: PendingOperation | Map<string, PendingOperation> | null = null;

  /** `workflow` is the run's own, in the one copy that all runs share. */
  constructor(run: NewRun, workflow: CountedWorkflow) {
    this.workflowId = run.workflowId;
    this.runNumber = run.runNumber;
    this.#workflow = workflow;
    this.startedAt = run.startedAt;
    this.retentionMs = run.retentionMs;
    this.lastSeq = run.lastSeq;
    this.historyBytes = run.historyBytes;
    this.#bits = run.flags | (run.cancelRequested ? CANCEL_REQUESTED : 0);
    this.parkedThrough = run.parkedThrough;
    this.pauseSeq = run.pauseSeq ?? null;
    if (run.forkedTo !== undefined) this.forked(run.forkedTo);
    // A character for each byte: a sixth of what an array of its own takes. In one call, because what is put together
    // bit by bit stays in pieces.
    this.#runId = String.fromCharCode(...run.runId);
  }

  /** The run begins or ends: it is counted once more or less. */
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

  /** A Cancel is in its history now. */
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

  /** The newest run that was forked from it; undefined when there is none. */
  get forkedTo(): RunName | undefined {
    return forks.get(this);
  }

  /** Another run was forked from it. */
  forked(to: RunName): void {
    forks.set(this, to);
  }

  get executingSince(): number | undefined {
    return (this.#bits & STARTED_AT_ONCE) === 0 ? executionStarts.get(this) : this.startedAt;
  }

  /** Notes that the run waits for no start delay, debounce or queue from this time on. */
  startsExecuting(machineTime: number): void {
    if (machineTime === this.startedAt) this.#bits |= STARTED_AT_ONCE;
    else executionStarts.set(this, machineTime);
  }

  get flags(): number {
    return this.#bits & ~(CANCEL_REQUESTED | PAUSED | STARTED_AT_ONCE);
  }

  /** Whether something is true of it. */
  is(flag: RunFlag): boolean {
    return (this.#bits & RUN_FLAGS[flag]) !== 0;
  }

  /** Something is true of it from now on; its record has to be written. */
  becomes(flag: RunFlag): void {
    this.#bits |= RUN_FLAGS[flag];
  }

  /** A new copy at every call. */
  get runId(): Uint8Array {
    const bytes = new Uint8Array(this.#runId.length);
    for (let at = 0; at < bytes.length; at += 1) bytes[at] = this.#runId.charCodeAt(at);
    return bytes;
  }

  /** True when a command that names this run id is this run's. */
  hasRunId(runId: Uint8Array): boolean {
    if (runId.length !== this.#runId.length) return false;
    for (let at = 0; at < runId.length; at += 1) {
      if (runId[at] !== this.#runId.charCodeAt(at)) return false;
    }
    return true;
  }

  pendingOperations(): Iterable<PendingOperation> {
    if (this.#pending === null) return [];
    return this.#pending instanceof Map ? this.#pending.values() : [this.#pending];
  }

  pending(key: string): PendingOperation | undefined {
    if (this.#pending === null) return undefined;
    if (this.#pending instanceof Map) return this.#pending.get(key);
    return this.#pending.key === key ? this.#pending : undefined;
  }

  /** Puts an operation in the place of the one of its key. */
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

/** Operation keys that are kept to be shared; when there are more of them, others are. */
const SHARED_KEYS_MAX = 1024;

/** The active runs of a group by workflow id. Invariant: one at most of each. */
export class ActiveRuns {
  readonly troubled: TroubledRuns = new TroubledRuns();
  readonly queues: Queues = new Queues();
  readonly debounced: DebouncedRuns<MachineRun> = new DebouncedRuns();
  /** The state has the rows of status-fences.ts. False when that is not known. */
  areFenced = false;
  readonly #byWorkflowId = new ChurnMap<string, MachineRun>();
  /** Each definition once, by version and name, however many runs there are of it. */
  readonly #workflows = new Map<string, CountedWorkflow>();
  #newestWorkflow: CountedWorkflow | null = null;

  /** `sleep#0` and the like, of which every second run has one. */
  readonly #keys = new Map<string, string>();

  get size(): number {
    return this.#byWorkflowId.size;
  }

  /** An operation key that equals this one, if possible one that other runs have, too. */
  sharedKey(key: string): string {
    const known = this.#keys.get(key);
    if (known !== undefined) return known;
    if (this.#keys.size >= SHARED_KEYS_MAX) this.#keys.clear();
    this.#keys.set(key, key);
    return key;
  }

  /** The active run of a workflow id. */
  get(workflowId: string): MachineRun | undefined {
    return this.#byWorkflowId.get(workflowId);
  }

  /** All of them, in the order in which they were added. */
  values(): Iterable<MachineRun> {
    return this.#byWorkflowId.values();
  }

  add(run: NewRun): MachineRun {
    invariant(
      !this.#byWorkflowId.has(run.workflowId),
      () => `workflow id ${run.workflowId} has an active run already`,
    );
    const added = new MachineRun(run, this.#workflow(run));
    this.#byWorkflowId.set(added.workflowId, added);
    added.count(1);
    return added;
  }

  remove(run: MachineRun): void {
    invariant(
      this.#byWorkflowId.get(run.workflowId) === run,
      () => `run ${run.runNumber} of ${run.workflowId} is not active`,
    );
    this.#byWorkflowId.delete(run.workflowId);
    this.troubled.ended(run);
    this.queues.ended(run);
    this.debounced.changed(run, run.pending(START_KEY), undefined);
    run.count(-1);
  }

  /** Puts an operation of a run in the place of the one of its key. */
  setPending(run: MachineRun, operation: PendingOperation): void {
    const before = run.pending(operation.key);
    run.setPending(this.#kept(operation));
    this.#changed(run, before, operation);
  }

  /** Forgets a pending operation of a run. */
  removePending(run: MachineRun, operation: PendingOperation): void {
    run.removePending(operation.key);
    this.#changed(run, operation, undefined);
  }

  #changed(
    run: MachineRun,
    before: PendingOperation | undefined,
    now: PendingOperation | undefined,
  ): void {
    this.troubled.changed(run, before, now);
    this.queues.changed(before, now);
    this.debounced.changed(run, before, now);
  }

  /** An operation in as few bytes as it can be kept in: its key and place are those that others have, too. */
  #kept(operation: PendingOperation): PendingOperation {
    const { deadline, attempt, progress, child, place, debounceKey } = operation;
    const key = this.sharedKey(operation.key);
    // Without a spread where there may be a million: with one, the object takes 250 bytes more.
    const timer = { key, deadline, attempt, progress };
    if (child !== undefined) return { ...timer, child };
    const kept = place === undefined ? timer : this.queues.placed(timer, place);
    return debounceKey === undefined ? kept : { ...kept, debounceKey };
  }

  /** Definitions of which there are active runs. */
  *workflows(): Iterable<WorkflowInUse> {
    for (const workflow of this.#workflows.values()) if (workflow.runs > 0) yield workflow;
  }

  #workflow({ workflowName: name, workflowVersion: version }: NewRun): CountedWorkflow {
    const newest = this.#newestWorkflow;
    // Most runs are of the definition that the one before was of.
    if (newest !== null && newest.name === name && newest.version === version) return newest;
    const key = `${version} ${name}`;
    const workflow = this.#workflows.get(key) ?? { name, version, runs: 0 };
    this.#workflows.set(key, workflow);
    this.#newestWorkflow = workflow;
    return workflow;
  }
}

// DebouncedRuns finds the run that waits to begin for later starts with its key. It is kept as batches are applied and made anew when a state is
// loaded; nothing of it is state itself.

/** Of one group, by workflow and key. */
class DebouncedRuns<R extends ActiveRun> {
  readonly #byKey = new ChurnMap<string, R>();

  /** The run that later starts of a workflow are for. One that was cancelled ends without having begun, and is for none. */
  find(workflowName: string, debounceKey: string): R | undefined {
    const run = this.#byKey.get(nameOf(workflowName, debounceKey));
    return run?.cancelRequested === true ? undefined : run;
  }

  /** An operation of a run has changed: what is known of it was `before`, and is `now`; undefined for nothing. */
  changed(run: R, before: PendingOperation | undefined, now: PendingOperation | undefined): void {
    if (now?.debounceKey !== undefined) {
      if (!run.cancelRequested) this.#byKey.set(nameOf(run.workflowName, now.debounceKey), run);
    } else if (before?.debounceKey !== undefined) {
      const name = nameOf(run.workflowName, before.debounceKey);
      // Another one may wait in the place of one that was cancelled.
      if (this.#byKey.get(name) === run) this.#byKey.delete(name);
    }
  }
}

/** Neither has a control character. */
function nameOf(workflowName: string, debounceKey: string): string {
  return `${workflowName}\n${debounceKey}`;
}

// TroubledRuns knows which runs a human should look at, as far as the state tells: runs that have failed, and active ones with a step that
// fails again and again, or has given up and paused its run. It is kept as batches are applied and made anew when a state is loaded;
// nothing of it is state itself.
//
// Invariant: a failed run counts while no later run of its workflow id has begun and it is not forgotten.

/** From so many failed attempts on, a step that is tried again is told of. */
const TROUBLED_ATTEMPTS = 3;

/** The troubled runs of one group. */
export class TroubledRuns {
  /** How many have failed. */
  failed = 0;
  readonly #retrying = new ChurnSet<ActiveRun>();
  readonly #exhausted = new ChurnSet<ActiveRun>();
  readonly #blockedSchedules = new Map<ActiveRun, string>();

  /** Runs of schedules that keep skipping times, each with the workflow id of the run that blocks it. */
  get blockedSchedules(): ReadonlyMap<ActiveRun, string> {
    return this.#blockedSchedules;
  }

  /** Active runs with a step that has failed {@link TROUBLED_ATTEMPTS} times and is tried again. */
  get retrying(): ReadonlyRuns {
    return this.#retrying;
  }

  /** Active runs that are paused because the attempts of a step are used up. */
  get exhausted(): ReadonlyRuns {
    return this.#exhausted;
  }

  /** An operation of a run has changed: what is known of it was `before`, and is `now`; undefined for nothing. */
  changed(
    run: ActiveRun,
    before: PendingOperation | undefined,
    now: PendingOperation | undefined,
  ): void {
    if (isTroubled(now) && !run.is("exhausted")) this.#retrying.add(run);
    else if (isTroubled(before)) this.look(run);
  }

  /** Looks at a run anew. */
  look(run: ActiveRun): void {
    const isExhausted = run.is("exhausted");
    if (isExhausted) this.#exhausted.add(run);
    else this.#exhausted.delete(run);
    if (!isExhausted && hasTrouble(run)) this.#retrying.add(run);
    else this.#retrying.delete(run);
  }

  /** A run has these attributes now. */
  attributesChanged(run: ActiveRun, attributes: readonly Attribute[]): void {
    if (run.workflowName !== SCHEDULE_WORKFLOW) return;
    const blockedBy = attributes.find(({ name }) => name === SCHEDULE_BLOCKED_BY)?.value;
    if (typeof blockedBy === "string") this.#blockedSchedules.set(run, blockedBy);
    else this.#blockedSchedules.delete(run);
  }

  /** The run has ended. */
  ended(run: ActiveRun): void {
    this.#retrying.delete(run);
    this.#exhausted.delete(run);
    if (this.#blockedSchedules.size > 0) this.#blockedSchedules.delete(run);
  }
}

/** Some runs, to be read. */
interface ReadonlyRuns extends Iterable<ActiveRun> {
  readonly size: number;
  has(run: ActiveRun): boolean;
}

function isTroubled(operation: PendingOperation | undefined): boolean {
  return operation !== undefined && operation.attempt >= TROUBLED_ATTEMPTS;
}

function hasTrouble(run: ActiveRun): boolean {
  for (const operation of run.pendingOperations()) if (isTroubled(operation)) return true;
  return false;
}

// Loading: what a host hands to a new machine, from the rows it has read.

/**
 * An active run from its record and the last row of its history.
 *
 * @throws {MalformedBytesError} when a row is not what it should be.
 * @throws {InvariantError} when the run has ended.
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
    parkedThrough: record.parkedThrough,
    retentionMs: record.retentionMs,
  };
}

/** A pending operation from its row, and the run that it belongs to. */
export interface LoadedOperation {
  readonly run: RunName;
  readonly operation: PendingOperation;
}

/** A pending operation from its row. @throws {MalformedBytesError} when the row is none. */
export function loadedOperation({ key: rowKey, value }: StateRow): LoadedOperation {
  const { deadline, attempt, ...rest } = decodeOperationRecord(value);
  const { startedAttempt, interruptions, lastHeartbeat, replicaId = 0 } = rest;
  const { child, place, debounceKey } = rest;
  const hasHeartbeat = lastHeartbeat !== null;
  const hasProgress = startedAttempt > 0 || interruptions > 0 || hasHeartbeat;
  const progress = hasProgress ? { startedAttempt, interruptions, hasHeartbeat, replicaId } : null;
  const { key, ...run } = parseOperationStateKey(rowKey);
  return { run, operation: { key, deadline, attempt, progress, child, place, debounceKey } };
}

/** Takes what somebody has set of a queue. @throws {MalformedBytesError} when the row is none. */
export function restoreQueue(queues: Queues, { key, value }: StateRow): void {
  const record = decodeQueueRecord(value);
  queues.change(parseQueueKey(key), (queue) => {
    queue.record = record;
  });
}

/** Takes starts of a queue, the oldest first. @throws {MalformedBytesError} when the row is none. */
export function restoreStarts(queues: Queues, { key, value }: StateRow): void {
  const { name, machineTime } = parseQueueStartsKey(key);
  const counts = decodeQueueStarts(value);
  queues.change(name, (queue) => {
    queue.began(counts, machineTime);
  });
}
