/**
 * Machine is the replicated state machine of one group: batches of commands in log order become state.
 *
 * Invariants:
 * - It is deterministic and sees nothing but the state and the batch: no clock, no option, no codec, no dice.
 * - It is total: any bytes are applied, or refused with a typed error before anything has changed.
 * - A command that comes twice, late, or for another run than the active one does nothing.
 * - It reads by key only; the rows of an active run's pending operations are removed by the keys it has in memory.
 * - Seqs of a run are contiguous from 0; machine time never runs backwards.
 *
 * How a host loads it: `restoreClock` with the MachineRecord under `machine`; `restoreLastId` with the last id of all heads and requests
 * (without it new ids are looked for as others are); then for each row under
 * `status/running/`: the run record and the last row of the run's history through `loadedRun` into `restoreRun`; then
 * each row of `allOperations()` through `loadedOperation` into `restoreOperation`; then batches after the applied index.
 * When a snapshot is installed the host makes a new machine and loads it in the same way.
 */
import { decodeBatch } from "../model/batch.ts";
import { decodeCommand, type RunRef, type StreamWrite } from "../model/command.ts";
import type { Members } from "../model/members.ts";
import { SCHEDULE_WORKFLOW } from "../model/names.ts";
import type { Published } from "../model/published.ts";
import {
  commandOf,
  decodeMachineRecord,
  decodeOperationRecord,
  decodeRequestRecord,
  encodeHistoryRecord,
  encodeMachineRecord,
  type RequestRecord,
} from "../model/run-record.ts";
import { MACHINE_KEY, operationStateKey, type RunName, requestKey } from "../model/state-keys.ts";
import type { StateReader } from "../model/state-reader.ts";
import { readValue } from "../model/state-rows.ts";
import { InvariantError, invariant } from "../util/assert.ts";
import type { TroubledRuns } from "./active-runs.ts";
import {
  ActiveRuns,
  type MachineRun,
  type NewRun,
  type PendingOperation,
  type WorkflowInUse,
} from "./active-runs.ts";
import { attributesOf } from "./attributes.ts";
import { type AppliedBatch, BatchChanges, KnownIds, NO_SUCH_RUN } from "./batch-changes.ts";
import { applyCall } from "./calls.ts";
import type { ActiveRun, CommandResult, OperationState } from "./effects.ts";
import { applyFork } from "./forks.ts";
import { applyMemberChange, readMembers, readPublished } from "./members.ts";
import { applyDeliver } from "./outbox.ts";
import { applyToRun, isOwn } from "./own-commands.ts";
import type { Queues } from "./queues.ts";
import { applyAdmit, applyQueueSet } from "./queues.ts";
import { type RequestName, type RequestRef, requestResult } from "./requests.ts";
import { applyRetire } from "./retention.ts";
import type { Entry } from "./run-events.ts";
import {
  findMeantRun,
  findRun,
  type MeantRun,
  type RunSource,
  type RunView,
  readHead,
} from "./run-view.ts";
import { applyStart } from "./starts.ts";
import { type StreamedResult, streamedResult } from "./streams.ts";

export type { RunView };

/** The state machine of one group. */
export class Machine {
  readonly #group: number;
  readonly #state: StateReader;
  readonly #runs = new ActiveRuns();
  readonly #knownIds = new KnownIds();
  readonly #source: RunSource;
  #machineTime = 0;
  /** Ended runs that are kept; null until the first batch, which reads it. */
  #endedRuns: number | null = null;
  /** True while a batch is being applied, and for ever when that threw. */
  #isApplying = false;

  /** `state` must show everything of earlier batches, whether or not it is on disk. */
  constructor({ group, state }: { group: number; state: StateReader }) {
    this.#group = group;
    this.#state = state;
    this.#source = {
      runs: this.#runs,
      knownIds: this.#knownIds,
      get: (key) => state.get(key),
      damaged: (key, cause) => state.damaged(key, cause),
    };
  }

  /** Machine time of the last batch, in ms. */
  get machineTime(): number {
    return this.#machineTime;
  }

  /** Runs that have ended and are kept. */
  get endedRuns(): number {
    return (this.#endedRuns ??= this.#readEndedRuns());
  }

  /** Sets the clock while the host loads. @throws {InvariantError} when it would run backwards. */
  restoreClock(machineTime: number): void {
    invariant(
      machineTime >= this.#machineTime,
      `machine time ${machineTime} is before ${this.#machineTime}`,
    );
    this.#machineTime = machineTime;
  }

  /** Takes the last workflow id in the state, in the order of UTF-8 bytes, while the host loads; empty when there is none. */
  restoreLastId(workflowId: string): void {
    this.#knownIds.restore(workflowId);
  }

  /** Takes an active run while the host loads. */
  restoreRun(run: NewRun): void {
    const added = this.#runs.add(run);
    if (added.is("exhausted")) this.#runs.troubled.look(added);
    if (added.workflowName === SCHEDULE_WORKFLOW) {
      this.#runs.troubled.attributesChanged(added, attributesOf(this.#source, added));
    }
  }

  /**
   * Takes a pending operation of a run that was restored.
   *
   * @throws {InvariantError} when there is no such run.
   */
  restoreOperation({ workflowId, runNumber }: RunName, operation: PendingOperation): void {
    const run = this.#runs.get(workflowId);
    invariant(
      run?.runNumber === runNumber,
      () =>
        `operation ${operation.key} belongs to run ${runNumber} of ${workflowId}, which is not active`,
    );
    this.#runs.setPending(run, operation);
  }

  /** Takes the count of runs that have failed and are the newest of their workflow ids, while the host loads. */
  restoreFailed(count: number): void {
    this.#runs.troubled.failed = count;
  }

  /** Runs that a human should look at. */
  get troubled(): TroubledRuns {
    return this.#runs.troubled;
  }

  /** What is known of queues, to be loaded and read. */
  get queues(): Queues {
    return this.#runs.queues;
  }

  /** How many runs are active. */
  get activeRunCount(): number {
    return this.#runs.size;
  }

  /** The active run of a workflow id. Its `lastSeq` moves. */
  activeRun(workflowId: string): ActiveRun | undefined {
    return this.#runs.get(workflowId);
  }

  /** All active runs. Do not apply while you go through them. */
  activeRuns(): Iterable<ActiveRun> {
    return this.#runs.values();
  }

  /** Timers, retry delays and attempts of an active run; none when the run is not active. */
  pendingOperations({ workflowId, runNumber }: RunName): Iterable<PendingOperation> {
    const run = this.#runs.get(workflowId);
    return run?.runNumber === runNumber ? run.pendingOperations() : [];
  }

  /** A run by its number, the newest one without; undefined when there is none. Reads the state. */
  findRun(workflowId: string, runNumber?: number): RunView | undefined {
    return findRun(this.#source, workflowId, runNumber ?? null);
  }

  /** Whether no later run of its workflow id has begun. Reads the state. */
  isNewest({ workflowId, runNumber }: RunName): boolean {
    return readHead(this.#source, workflowId).runNumber === runNumber;
  }

  /** The run that somebody means; undefined when there is none. Reads the state. */
  meantRun(meant: MeantRun): RunView | undefined {
    return findMeantRun(this.#source, meant);
  }

  /** The nodes of the group. Reads the state. */
  members(): Members {
    return readMembers(this.#state);
  }

  /** What a member has published; undefined when it has not. Reads the state. */
  published(nodeId: string): Published | undefined {
    return readPublished(nodeId, this.#state);
  }

  /** Definitions that active runs were started with, and how many of each. */
  workflowsInUse(): Iterable<WorkflowInUse> {
    return this.#runs.workflows();
  }

  /** The first outcome of a call from outside that has been applied; undefined when it is not known. Reads the state. */
  requestResult(command: RequestName): CommandResult | undefined {
    return requestResult(command, this.#source);
  }

  /** What has become of what a step has written, once that is applied. Reads the state. */
  streamedResult(command: StreamWrite): StreamedResult {
    return streamedResult(this.#source, this.#runs.get(command.workflowId), command);
  }

  /** An update that has been taken, with the seq of its answer; undefined when it is not known. Reads the state. */
  updateRequest({ workflowId, requestId }: RequestRef): RequestRecord | undefined {
    const key = requestKey(workflowId, requestId);
    const found = readValue(this.#state, key, decodeRequestRecord);
    return found?.kind === "update" && found.outcome === "done" ? found : undefined;
  }

  /** A pending operation with its last failure; undefined when it is not pending. Reads the state. */
  operation(run: RunName, key: string): OperationState | undefined {
    const found = readValue(this.#state, operationStateKey(run, key), decodeOperationRecord);
    if (found === undefined) return undefined;
    const { failure, ...record } = found;
    return { key, ...record, lastFailure: failure };
  }

  /**
   * Applies one batch. What it gives back owns its bytes; `batch.bytes` is not kept.
   *
   * @throws {MalformedBytesError} when the bytes are no batch of commands. Nothing has changed.
   * @throws {UnknownCommandError} when a newer version wrote one of them. Nothing has changed.
   */
  apply(batch: { index: number; bytes: Uint8Array }): AppliedBatch {
    invariant(!this.#isApplying, "the machine is in the middle of a batch, or one has failed");
    const decoded = decodeBatch(batch.bytes);
    const machineTime = Math.max(this.#machineTime, decoded.machineTime);
    const at = { group: this.#group, index: batch.index };
    const entries = decoded.commands.map((encoded): Entry => {
      // The history row is the one copy that is made; the command is read from it, and keeps nothing else alive.
      const record = encodeHistoryRecord({ machineTime, command: encoded, historyBytes: 0 });
      const command = decodeCommand(commandOf(record, encoded.length), at);
      return { command, record, commandBytes: encoded.length };
    });
    const before = {
      machineTime,
      runs: this.#runs,
      knownIds: this.#knownIds,
      endedRuns: this.endedRuns,
    };
    this.#isApplying = true;
    this.#machineTime = machineTime;
    const changes = new BatchChanges(this.#state, before);
    for (const entry of entries) changes.results.push(this.#applyCommand(entry, changes));
    this.#endedRuns = changes.endedRuns;
    changes.put(MACHINE_KEY, encodeMachineRecord({ machineTime, endedRuns: this.#endedRuns }));
    this.#isApplying = false;
    invariant(changes.results.length === entries.length, "each command has one result");
    return changes.done(batch.index);
  }

  #applyCommand(entry: Entry, changes: BatchChanges): CommandResult {
    if (isOwn(entry)) {
      const run = this.#runOf(entry.command);
      return run === undefined ? NO_SUCH_RUN : applyToRun(run, entry, changes);
    }
    const { command } = entry;
    switch (command.type) {
      case "RunStart":
        return applyStart({ ...entry, command }, changes);
      case "RunFork":
        return applyFork(command, changes);
      case "Signal":
      case "PromiseSettled":
      case "Update":
      case "Cancel":
      case "Pause":
      case "Resume":
        return applyCall({ ...entry, command }, changes);
      case "Terminate":
        invariant("requestId" in command, "a terminate without a request id is the run's own");
        return applyCall({ ...entry, command }, changes);
      case "Deliver":
        return applyDeliver(command, changes);
      case "Admit":
        return applyAdmit(command, changes);
      case "QueueSet":
        return applyQueueSet(command, changes);
      case "Retire":
        return applyRetire(command, changes);
      case "MemberJoin":
      case "MemberLeave":
      case "MemberPublish":
        return applyMemberChange(command, changes);
      default:
        throw new InvariantError(`${command.type} is a command of a run's own`);
    }
  }

  #runOf({ workflowId, runId }: RunRef): MachineRun | undefined {
    const run = this.#runs.get(workflowId);
    return run?.hasRunId(runId) === true ? run : undefined;
  }

  #readEndedRuns(): number {
    return readValue(this.#state, MACHINE_KEY, decodeMachineRecord)?.endedRuns ?? 0;
  }
}
