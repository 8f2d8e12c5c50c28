/**
 * Forks: a run begins with events of another one. What these have settled is not done again; whatever follows is this run's own.
 *
 * The copied events are as they were, with their times, so that the function comes to the same place by them. Behind them stands a Resume:
 * from there on the attempts and the time of what is pending are counted anew, and a pause is over. Then comes what was sent to the other
 * run later. A queued fork stops after the copied events until it is admitted.
 */
import { type Resume, type RunFork, type StepAttemptFailed } from "../model/command.ts";
import { isChildKey } from "../model/operation-key.ts";
import type { HistoryRecord } from "../model/run-record.ts";
import {
  decodeHistoryRecord,
  decodeRequestRecord,
  encodeRunRecord,
  unpackHistory,
} from "../model/run-record.ts";
import { historyKey, type RunName, requestKey, runKey } from "../model/state-keys.ts";
import { readValue } from "../model/state-rows.ts";
import { invariant } from "../util/assert.ts";
import type { MachineRun } from "./active-runs.ts";
import { changeAttributes } from "./attributes.ts";
import type { BatchChanges } from "./batch-changes.ts";
import type { CommandResult, StartResult } from "./effects.ts";
import { awaitChild, keepSettled, takeOverAttempts } from "./operations.ts";
import { forgetRequest, holdRequest, moveRequest, putRequest, requestResult } from "./requests.ts";
import { copyOf, type Entry, entryOf, putRunRecord, recordEvent } from "./run-events.ts";
import { findRun, type RunView, readHead } from "./run-view.ts";
import { startResult } from "./start-policy.ts";
import { startRun } from "./starts.ts";

/** Starts a run with events of another one; a repeated request gets its first outcome. */
export function applyFork(command: RunFork, changes: BatchChanges): CommandResult {
  const { start } = command;
  const first = requestResult(start, changes);
  if (first !== undefined) return first;
  const result = forkOrRefuse(command, changes);
  const { outcome, runNumber } = result;
  const { machineTime } = changes;
  putRequest(start, { machineTime, kind: "start", outcome, runNumber, status: null }, changes);
  return result;
}

function forkOrRefuse(command: RunFork, changes: BatchChanges): StartResult {
  const { workflowId, forkedFrom } = command.start;
  const source = findRun(changes, forkedFrom.workflowId, forkedFrom.runNumber);
  if (source === undefined || !isWhole(source, command)) {
    return startResult({ outcome: "notFound", runNumber: 0 }, null);
  }
  const { runNumber, runsKept } = readHead(changes, workflowId);
  const newest = runNumber === 0 ? undefined : findRun(changes, workflowId, runNumber);
  if (newest?.status === "running") {
    return startResult({ outcome: "alreadyRunning", runNumber }, newest);
  }
  // Whoever forks it has seen that it failed.
  if (newest?.status === "failed") changes.runs.troubled.failed -= 1;
  const run = new Fork(command, source, changes).begin({ runNumber, runsKept });
  noteFork(source, run, changes);
  return startResult({ outcome: "started", runNumber: run.runNumber }, newest ?? null);
}

/** Whether all events are there that are to be copied. The last one of a run that has ended never is. */
function isWhole(source: RunView, { start }: RunFork): boolean {
  const { runId, copiedThrough } = start.forkedFrom;
  const events = source.endSeq ?? source.historyLength;
  return (
    Buffer.compare(source.runId, runId) === 0 && source.firstSeq === 0 && copiedThrough < events
  );
}

/** The run that was forked says which run has come of it. */
function noteFork(
  source: RunView,
  { workflowId, runNumber }: RunName,
  changes: BatchChanges,
): void {
  const to = { workflowId, runNumber };
  const active = changes.runs.get(source.workflowId);
  if (active?.runNumber === source.runNumber) {
    active.forked(to);
    putRunRecord(active, changes);
  } else changes.putReadable(runKey(source), encodeRunRecord({ ...source, forkedTo: to }));
}

/** One fork, while it is applied. */
class Fork {
  readonly #command: RunFork;
  readonly #source: RunView;
  readonly #changes: BatchChanges;
  readonly #recordOf: (seq: number) => HistoryRecord;

  constructor(command: RunFork, source: RunView, changes: BatchChanges) {
    this.#command = command;
    this.#source = source;
    this.#changes = changes;
    this.#recordOf = recordsOf(source, changes);
  }

  /** Makes the run. `head` is that of its workflow id before. */
  begin(head: { readonly runNumber: number; readonly runsKept: number }): MachineRun {
    const changes = this.#changes;
    const { start, kept, place, openChildren = [] } = this.#command;
    const { copiedThrough } = start.forkedFrom;
    const copied: Entry[] = [];
    for (let seq = 1; seq <= copiedThrough; seq += 1) copied.push(copyOf(this.#recordOf(seq)));
    const run = startRun(this.#start(), head, changes, place ?? start.place);
    if (place !== undefined) {
      run.becomes("queuedFork");
      run.parkedThrough = copiedThrough;
    }
    if (copiedThrough > 0) {
      this.#copy(run, copied);
      recordEvent(run, this.#resume(run), changes);
    }
    let next = copiedThrough + 1;
    const last = this.#source.historyLength - 1;
    for (const { from, through } of kept.toSorted((one, other) => one.from - other.from)) {
      for (next = Math.max(next, from); next <= Math.min(through, last); next += 1) {
        const { command } = this.#recordOf(next);
        const event = copyOf({ command, machineTime: changes.machineTime });
        if (isKept(event)) recordEvent(run, this.#taken(run, event), changes);
      }
    }
    for (const key of openChildren) {
      if (!isChildKey(key) || run.pending(key) !== undefined) continue;
      run.becomes("adoptsChildren");
      awaitChild(run, { key, child: undefined }, changes);
    }
    putRunRecord(run, changes);
    return run;
  }

  /** The first event: as old, and as long, as the one that it stands for, by which the function may have decided. */
  #start(): Entry<RunFork["start"]> {
    const { start } = this.#command;
    if (start.forkedFrom.copiedThrough === 0) return entryOf(start, this.#changes.machineTime);
    const { machineTime, historyBytes } = this.#recordOf(0);
    return { ...entryOf(start, machineTime), commandBytes: historyBytes };
  }

  /** The events, and what the state knows by them. */
  #copy(run: MachineRun, events: readonly Entry[]): void {
    const changes = this.#changes;
    const waiting = new Map<string, StepAttemptFailed>();
    const answered = new Set<string>();
    for (const { command } of events) {
      if (command.type === "UpdateCompleted") answered.add(command.requestId.join());
    }
    for (const event of events) {
      const { command } = event;
      const isOver = command.type === "Update" && answered.has(command.requestId.join());
      recordEvent(run, isOver ? event : this.#taken(run, event), changes);
      if (command.type === "Cancel") run.cancelled();
      else if (command.type === "StepAttemptFailed") waiting.set(command.key, command);
      else if (command.type === "Checkpoint") waiting.delete(command.key);
      else if (command.type === "AttributesSet") changeAttributes(run, command, changes);
      else if (command.type === "PromiseSettled") keepSettled(run, command.key, changes);
      else if (command.type === "TimerFired" && command.settles === true) {
        keepSettled(run, command.key, changes);
      }
    }
    for (const failed of waiting.values()) takeOverAttempts(run, failed, changes);
  }

  /** Stands in no log: it follows from the fork. */
  #resume({ workflowId, runNumber }: RunName): Entry<Resume> {
    const { start } = this.#command;
    const { requestId, forkedFrom } = start;
    const reason = `forked from run ${forkedFrom.runNumber} of ${forkedFrom.workflowId}`;
    const resume: Resume = { type: "Resume", workflowId, runNumber, requestId, reason };
    return entryOf(resume, this.#changes.machineTime);
  }

  /** A message that the run takes over: from here on its id is known for as long as this run is kept. */
  #taken(run: MachineRun, event: Entry): Entry {
    const { command } = event;
    const changes = this.#changes;
    const from = this.#source;
    if (command.type !== "Signal" && command.type !== "Update") return event;
    const isSameId = from.workflowId === run.workflowId;
    if (command.type === "Signal") {
      if (isSameId) moveRequest(command, { from, to: run }, changes);
      return event;
    }
    const key = requestKey(run.workflowId, command.requestId);
    const known = readValue(changes, key, decodeRequestRecord);
    const isOpen = known?.kind === "update" && known.outcome === "done" && !known.answerSeq;
    if (isSameId && isOpen && known.runNumber === from.runNumber) {
      moveRequest(command, { from, to: run }, changes);
      return event;
    }
    // The answer that somebody has been given stays. That of this run has an id of its own.
    const requestId = known === undefined ? command.requestId : mixed(command.requestId, run.runId);
    const { workflowId, runNumber } = run;
    const { machineTime } = changes;
    const request = { machineTime, kind: "update", outcome: "done", runNumber } as const;
    forgetRequest({ workflowId, requestId }, changes);
    holdRequest({ workflowId, requestId }, { ...request, status: null }, changes);
    if (known === undefined) return event;
    const { machineTime: sentAt } = decodeHistoryRecord(event.record);
    return entryOf({ ...command, requestId }, sentAt);
  }
}

/** Reads a history by seq, also that of a run that has ended in this very batch. */
export function recordsOf(source: RunView, changes: BatchChanges): (seq: number) => HistoryRecord {
  const active = changes.runs.get(source.workflowId);
  const tail = active?.runNumber === source.runNumber ? active.tail : null;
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

/** What goes on with a fork although it came behind the copied events. */
function isKept({ command: { type } }: Entry): boolean {
  return type === "Signal" || type === "Update" || type === "ChildEnded";
}

/** An id that follows from two others, of which one is this run's alone. */
function mixed(requestId: Uint8Array, runId: Uint8Array): Uint8Array {
  return requestId.map((byte, at) => byte ^ (runId[at] ?? 0));
}
