/**
 * Applies RunFork. A fork is a new run whose history starts with events copied from another run,
 * its *source*. Operations that those events settle do not run again. The called node plans the
 * fork (engine/forks/fork-plan.ts), and apply builds its history:
 *
 * 1. The fork's own RunStart.
 * 2. The *copied* events, up to the fork point. They keep their times, so that replay reaches the
 *    same point.
 * 3. A Resume, if any were copied. It ends a copied pause, and attempts and timeouts of pending
 *    operations count from there.
 * 4. The *kept* events: messages and outcomes from after the fork point that the plan has chosen,
 *    so that they are not lost or repeated.
 *
 * A queued fork stops after the copied events until it is admitted. Forks are frozen: they get no
 * more heuristics (docs/internals/adr/0012-forks-are-frozen.md).
 *
 * The fork also takes over the request ids of its messages, which deduplicate repeats, and its
 * share of what the source *owes*: failed compensations, steps given up with an unknown outcome,
 * and unhandled messages (owed.ts). A request id is *freed* if its run ended without handling the
 * message, so that the sender can send it again (unhandled.ts).
 *
 * A RunFork of an earlier release has no `forkedFrom.inherited`, and must still be applied as that
 * release applied it.
 */

import { isChildKey, scopeOfKey } from "../../model/base/operation-key.ts";
import { rulesOf } from "../../model/base/replay-rules.ts";
import {
  type Command,
  OPEN_SAGA_PREFIX,
  type Resume,
  type RunFork,
  type StepAttemptFailed,
  type UpdateCompleted,
} from "../../model/commands/command.ts";
import { keyOwnerIn } from "../../model/commands/fields/fork-checks.ts";
import type { HistoryRecord, RequestRecord, WorkflowHead } from "../../model/runs/run-record.ts";
import {
  decodeHistoryRecord,
  decodeRequestRecord,
  encodeRequestRecord,
  encodeRunRecord,
  isOpenFailure,
  RUN_FLAGS,
} from "../../model/runs/run-record.ts";
import { type RunName, requestKey, runKey } from "../../model/state/state-keys.ts";
import { readValue } from "../../model/state/state-rows.ts";
import type { MachineRun } from "../base/active-runs.ts";
import type { BatchChanges } from "../base/batch-changes.ts";
import type { CommandResult, StartResult } from "../base/effects.ts";
import {
  forgetRequest,
  moveRequest,
  putRequest,
  requestResult,
  retainRequest,
} from "../base/requests.ts";
import { copyOf, type Entry, entryOf, putRunRecord, recordEvent } from "../base/run-events.ts";
import { findRun, type RunView, readHead, recordsOf } from "../base/run-view.ts";
import { startResult } from "../base/start-policy.ts";
import { changeAttributes } from "../operations/attributes.ts";
import { linkToSchedule } from "../operations/children.ts";
import {
  awaitChild,
  keepSettled,
  markOpenSaga,
  takeOverAttempts,
} from "../operations/operations.ts";
import { handleCancel } from "../runs/calls.ts";
import { debtOf, divideOwed, indexOwing, supersede } from "../runs/owed.ts";
import { startRun } from "../runs/starts.ts";
import { hasFreedIds } from "../runs/unhandled.ts";

/**
 * Starts a fork. A repeated request gets its first outcome, except after `stale`: the caller then
 * sends a new plan under the same request id.
 */
export function applyFork(command: RunFork, changes: BatchChanges): CommandResult {
  const { start } = command;
  const first = requestResult(start, changes);
  if (first?.type === "start" && first.outcome === "stale") forgetRequest(start, changes);
  else if (first !== undefined) return first;
  const result = forkOrRefuse(command, changes);
  const { outcome, runNumber } = result;
  const { machineTime } = changes;
  putRequest(start, { machineTime, kind: "start", outcome, runNumber, status: null }, changes);
  return result;
}

function forkOrRefuse(command: RunFork, changes: BatchChanges): StartResult {
  const { workflowId, forkedFrom } = command.start;
  const source = findRun(changes, forkedFrom.workflowId, forkedFrom.runNumber);
  if (source === undefined || source.flags & RUN_FLAGS.deleting || !isWhole(source, command)) {
    return startResult({ outcome: "notFound", runNumber: 0 }, null);
  }
  const { runNumber, runsKept, inputDigest, deleted } = readHead(changes, workflowId);
  const newest = runNumber === 0 ? undefined : findRun(changes, workflowId, runNumber);
  if (newest?.status === "running") {
    return startResult({ outcome: "alreadyRunning", runNumber }, newest);
  }
  if (forkedFrom.inherited?.isFirst === true && source.forkedTo?.workflowId === workflowId)
    return startResult({ outcome: "alreadyRunning", runNumber: source.forkedTo.runNumber }, null);
  // The plan depends on related runs, such as the source's parent and children. If one of their
  // workflow ids has another newest run than the planner saw, the fork could repeat that run's
  // work, so the caller must plan again. It also tries again if the source was archived while the
  // command was on its way.
  const hasChanged = (read: RunName): boolean =>
    (findRun(changes, read.workflowId, null)?.runNumber ?? 0) !== read.runNumber;
  if (command.relatives?.some(hasChanged) || source.stub !== undefined)
    return startResult({ outcome: "stale", runNumber }, null);
  // A fork repairs the job of its id, so a repeat of the start that began the job still finds it.
  const head = { runNumber, runsKept, inputDigest, deleted };
  const run = startFork(command, { source, newest, head }, changes);
  const { parent, scheduledTime } = command.start;
  const isScheduled = scheduledTime !== undefined && workflowId === source.workflowId;
  if (isScheduled && parent !== undefined && forkedFrom.inherited !== undefined)
    linkToSchedule(run, parent, changes);
  return startResult({ outcome: "started", runNumber: run.runNumber }, newest ?? null);
}

/**
 * Creates a fork of `source`. The fork's workflow id must have no active run; `newest` is its last
 * run, and `head` numbers its runs.
 */
export function startFork(
  command: RunFork,
  { source, newest, head }: { source: RunView; newest: RunView | undefined; head: WorkflowHead },
  changes: BatchChanges,
): MachineRun {
  supersede(newest, changes);
  const { run, owed, leftParked } = new Fork(command, source, changes).createRun(head);
  // Request ids are stored per workflow id, so a fork under another one cannot take them over. The
  // senders may still repeat the source's unhandled messages, and the source therefore continues to
  // owe all of them.
  const unhandled =
    run.workflowId === source.workflowId ? droppedOf(source, command) : source.unhandled;
  // The index lists only ended runs, so an active source is added when it ends. Without
  // `isCorrected` it is added at once, as releases through 0.5.0 do
  // (stored/misapplied-commands.ts).
  if (owed.length === 0 && !(command.isCorrected && source.status === "running")) {
    indexOwing(source, source, false, changes);
    const isNewest = readHead(changes, source.workflowId).runNumber === source.runNumber;
    if (!(isNewest && isOpenFailure(source)))
      indexOwing(source, { ...source, owed: undefined, leftParked, unhandled }, true, changes);
  }
  noteFork({ ...source, owed, leftParked, unhandled }, run, changes);
  if (debtOf(source) !== null) changes.effects.push({ type: "debtChanged", runs: [source] });
  if (command.isCancelled) {
    const { workflowId, requestId } = command;
    const call = {
      workflowId,
      runNumber: run.runNumber,
      requestId,
      reason: "it was forked to clean up",
    };
    handleCancel(run, entryOf({ type: "Cancel", ...call }, changes.machineTime), changes);
  }
  return run;
}

/**
 * Returns the seqs of the source's unhandled messages that the fork neither copies nor keeps. No
 * run handles them, so they stay owed.
 */
function droppedOf({ unhandled }: RunView, { start, kept }: RunFork): number[] | undefined {
  if (!rulesOf(start.rules).recordsDueVerdicts) return undefined;
  const dropped = unhandled?.filter(
    (seq) =>
      seq > start.forkedFrom.copiedThrough &&
      !kept.some(({ from, through }) => from <= seq && seq <= through),
  );
  return dropped?.length ? dropped : undefined;
}

/**
 * True if `source` is the run that the plan read and still has all events to copy. The event that
 * ended it is never copied.
 */
export function isWhole(source: RunView, { start }: RunFork): boolean {
  const { runId, copiedThrough } = start.forkedFrom;
  const events = source.endSeq ?? source.historyLength;
  return (
    Buffer.compare(source.runId, runId) === 0 && source.firstSeq === 0 && copiedThrough < events
  );
}

/** Records the fork in its source run. */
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

/** Builds the history and the pending operations of one fork. */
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

  /**
   * Creates the run that follows `head` in its workflow id. The returned `owed` and `leftParked`
   * are what the source continues to owe.
   */
  createRun(head: WorkflowHead): { run: MachineRun; owed: string[] } & Pick<RunView, "leftParked"> {
    const changes = this.#changes;
    const { start, place, openChildren = [] } = this.#command;
    const { copiedThrough } = start.forkedFrom;
    const copied: Entry[] = [];
    for (let seq = 1; seq <= copiedThrough; seq += 1) copied.push(copyOf(this.#recordOf(seq)));
    const run = startRun(this.#start(), head, changes, place ?? start.place);
    if (place !== undefined) {
      run.setFlag("queuedFork");
      run.suspendedThrough = copiedThrough;
    }
    const kept = this.#kept(copied);
    const waiting = new Map<string, StepAttemptFailed[]>();
    const answered = answeredUpdates([...copied, ...kept]);
    const record = (event: Entry): void => {
      if (this.#recordRenamed(run, event, answered.has(event))) return;
      const { command } = event;
      recordEvent(run, answered.has(event) ? event : this.#takeOver(run, event), changes);
      this.#derive(run, event, waiting);
      if (command.type === "UpdateCompleted") this.#inheritId(run, command.requestId, command);
    };
    for (const event of copied) record(event);
    if (copiedThrough > 0) recordEvent(run, this.#resume(run), changes);
    for (const event of kept) record(event);
    for (const failed of waiting.values()) takeOverAttempts(run, failed, changes);
    for (const key of openChildren) {
      if (!isChildKey(key) || run.pending(key) !== undefined) continue;
      run.setFlag("adoptsChildren");
      awaitChild(run, { key, child: undefined }, changes);
    }
    const owed = this.#takeOverOwed(run, [...copied, ...kept]);
    const leftParked = this.#takeOverParked(run);
    putRunRecord(run, changes);
    return { run, owed, leftParked };
  }

  /**
   * Divides the steps and sagas that the source gave up although they may have taken effect.
   * Returns those that stay with the source.
   *
   * The fork takes a step that it runs under the same idempotency key, because its result then
   * settles the old attempts too. If the step's scope gets new keys, a result says nothing about
   * them, so the step stays. Checking scopes is enough: the plan gives a single step a new key only
   * if all its attempts were refused. A saga (a key that ends in "/") is marked as open again in
   * the fork.
   */
  #takeOverParked(run: MachineRun): string[] | undefined {
    const { leftParked = [] } = this.#source;
    const ownerOf = keyOwnerIn(this.#command.start.forkedFrom.inherited?.keyOwners ?? []);
    const stays = (key: string): boolean => run.hasRunId(ownerOf(scopeOfKey(key)) ?? run.runId);
    const [rest, taken] = [leftParked.filter(stays), leftParked.filter((key) => !stays(key))];
    for (const key of taken)
      if (key.endsWith("/")) markOpenSaga(run, OPEN_SAGA_PREFIX + key, this.#changes);
    run.leftParked = taken.filter((key) => !key.endsWith("/"));
    if (run.leftParked !== undefined) run.setFlag("inheritsParked");
    return rest.length > 0 ? rest : undefined;
  }

  /**
   * Gives the fork its share of the compensations that an ended source owes, and returns the rest.
   */
  #takeOverOwed(run: MachineRun, events: readonly Entry[]): string[] {
    const { owed, status, historyLength } = this.#source;
    if (owed === undefined || status === "running") return [];
    const later: Command[] = [];
    for (let seq = this.#command.start.forkedFrom.copiedThrough + 1; seq < historyLength; seq += 1)
      later.push(copyOf(this.#recordOf(seq)).command);
    const shares = divideOwed(owed, { carried: events.map(({ command }) => command), later });
    // A source that was stopped before it retried a compensation has no event of it. A repair that
    // copies its whole history resumes at the same place. Only plans of `LEVELS.forkKeys` have
    // `pendingBefore`; older members drop such a debt.
    const resumesAtEnd =
      later.length === 1 && this.#command.start.forkedFrom.inherited?.pendingBefore;
    run.owed = resumesAtEnd ? owed.filter((key) => !shares.source.includes(key)) : shares.fork;
    return shares.source;
  }

  /**
   * Returns the kept events, which follow the Resume.
   *
   * If the source's cancellation ended an update, its caller already has the answer. The plan keeps
   * that answer, which stops the update's handler in the fork. Such answers come first, the newest
   * update first: otherwise stopping one handler would start the next in line.
   */
  #kept(copied: readonly Entry[]): Entry[] {
    const { start, kept } = this.#command;
    const { copiedThrough, inherited } = start.forkedFrom;
    const events: Entry[] = [];
    const answers = new Map<string, Entry>();
    let next = copiedThrough + 1;
    const last = this.#source.historyLength - 1;
    for (const { from, through } of kept.toSorted((one, other) => one.from - other.from)) {
      for (next = Math.max(next, from); next <= Math.min(through, last); next += 1) {
        const { command: bytes } = this.#recordOf(next);
        const event = copyOf({ command: bytes, machineTime: this.#changes.machineTime });
        const { command } = event;
        if (!(inherited === undefined ? KEPT : KEPT_BY_HEIRS).has(command.type)) continue;
        if (command.type === "UpdateCompleted") answers.set(command.requestId.join(), event);
        else events.push(event);
      }
    }
    const dropped = [...copied, ...events].flatMap(({ command }) =>
      command.type === "Update" ? (answers.get(command.requestId.join()) ?? []) : [],
    );
    return [...dropped.toReversed(), ...events];
  }

  /**
   * Builds the fork's RunStart with the time and size of the source's. The function can read the
   * time and its history's size, so other values could lead its replay down another path.
   */
  #start(): Entry<RunFork["start"]> {
    const { start } = this.#command;
    if (start.forkedFrom.copiedThrough === 0) return entryOf(start, this.#changes.machineTime);
    const { machineTime, historyBytes } = this.#recordOf(0);
    return { ...entryOf(start, machineTime), commandBytes: historyBytes };
  }

  /**
   * Repeats the state changes that an event made in the source, because copying it only adds it to
   * the history. `waiting` collects the failed attempts of steps that have no outcome, which the
   * fork retries.
   */
  #derive(run: MachineRun, { command }: Entry, waiting: Map<string, StepAttemptFailed[]>): void {
    const changes = this.#changes;
    if (command.type === "Cancel") run.cancelled();
    else if (command.type === "StepAttemptFailed") {
      waiting.getOrInsert(command.key, []).push(command);
    } else if (command.type === "Checkpoint") waiting.delete(command.key);
    else if (command.type === "AttributesSet") changeAttributes(run, command, changes);
    else if (command.type === "PromiseSettled") keepSettled(run, command.key, changes);
    else if (command.type === "TimerFired" && command.settles === true) {
      keepSettled(run, command.key, changes);
    }
  }

  /**
   * Builds the Resume that follows the copied events. No client has sent it, so it borrows the
   * fork's request id.
   */
  #resume({ workflowId, runNumber }: RunName): Entry<Resume> {
    const { start } = this.#command;
    const { requestId, forkedFrom } = start;
    const reason = `forked from run ${forkedFrom.runNumber} of ${forkedFrom.workflowId}`;
    const resume: Resume = { type: "Resume", workflowId, runNumber, requestId, reason };
    return entryOf(resume, this.#changes.machineTime);
  }

  /**
   * Ties the request id of a copied or kept message to the fork, so that a repeat is still
   * recognized after the source is deleted. Returns the event to record, which for an update may
   * have a new id.
   */
  #takeOver(run: MachineRun, event: Entry): Entry {
    const { command } = event;
    const changes = this.#changes;
    const from = this.#source;
    if (command.type !== "Signal" && command.type !== "Update") return event;
    const move = { from, to: run, isCorrected: this.#command.isCorrected };
    const isSameId = from.workflowId === run.workflowId;
    const key = requestKey(run.workflowId, command.requestId);
    const known = readValue(changes, key, decodeRequestRecord);
    if (command.type === "Signal") {
      if (!isSameId) return event;
      // If the source never handled this signal, its id was freed. The fork will handle it, so it
      // takes the id again: otherwise the sender's repeat would be handled a second time.
      const mayRetain = command.keepId && this.#command.start.forkedFrom.inherited !== undefined;
      if (mayRetain && known?.outcome !== "done")
        this.#retain(run, command.requestId, { kind: "signal" });
      else moveRequest(command, move, changes);
      return event;
    }
    const isOpen = known?.kind === "update" && known.outcome === "done" && !known.answerSeq;
    if (isSameId && isOpen && known.runNumber === from.runNumber) {
      moveRequest(command, move, changes);
      return event;
    }
    // The fork handles the update again, but a result that a caller has received must not change.
    // So the fork's copy gets a new id, unless the id is unknown or was freed, or the fork repairs
    // the update's failure.
    const isFree = known?.outcome !== "done" && hasFreedIds(from);
    const keepsId = known === undefined || (isSameId && (isFree || this.#repairs(known)));
    const requestId = keepsId ? command.requestId : mixed(command.requestId, run.runId);
    this.#retain(run, requestId, { kind: "update" });
    if (keepsId) return event;
    this.#inheritId(run, command.requestId);
    const { machineTime: sentAt } = decodeHistoryRecord(event.record);
    return entryOf({ ...command, requestId }, sentAt);
  }

  /**
   * Copies an update, or its answer, that the source has handled under a derived id, because the
   * source is itself a fork (see `#takeOver`). Returns false for any other event.
   *
   * The new fork derives its id from the caller's original id, not from the source's derived one.
   * So a single `mixed` converts between the caller's id and a fork's, however long the chain of
   * forks is.
   */
  #recordRenamed(run: MachineRun, event: Entry, isAnswered: boolean): boolean {
    const { command, commandBytes } = event;
    const changes = this.#changes;
    const { workflowId } = run;
    if (command.type !== "Update" && command.type !== "UpdateCompleted") return false;
    if (!this.#command.isCorrected || this.#source.workflowId !== workflowId) return false;
    const callersId = mixed(command.requestId, this.#source.runId);
    const known = readValue(changes, requestKey(workflowId, callersId), decodeRequestRecord);
    const key = requestKey(workflowId, command.requestId);
    const derived = readValue(changes, key, decodeRequestRecord);
    const isHeld = known?.heldBy !== undefined;
    if (!isHeld && derived?.isDerived !== true) return false;
    // The record of the caller's id passes to this fork, and is deleted with it. The source's id is
    // marked as derived, so that another fork of the source can still recognize it and store the
    // caller's id again.
    if (derived) changes.putReadable(key, encodeRequestRecord({ ...derived, isDerived: true }));

    const requestId = isHeld ? mixed(callersId, run.runId) : callersId;
    const { machineTime } = decodeHistoryRecord(event.record);
    recordEvent(run, { ...entryOf({ ...command, requestId }, machineTime), commandBytes }, changes);
    if (isAnswered) return true;
    const answerSeq = command.type === "UpdateCompleted" ? run.lastSeq : undefined;
    this.#retain(run, requestId, { kind: "update", answerSeq });
    if (isHeld) this.#inheritId(run, callersId);
    return true;
  }

  /**
   * Retains the id of an update that the source has answered for as long as the fork is stored.
   * Otherwise a repeat after the source's deletion would run the update again. `answer` is the
   * fork's last event, if that is a copy of the answer.
   */
  #inheritId(run: MachineRun, requestId: Uint8Array, answer?: UpdateCompleted): void {
    const changes = this.#changes;
    const { workflowId, runNumber } = run;
    const from = this.#source;
    if (from.workflowId !== workflowId || !rulesOf(this.#command.start.rules).inheritsUpdateIds)
      return;
    const answerSeq = answer && run.lastSeq;
    const known = readValue(changes, requestKey(workflowId, requestId), decodeRequestRecord);
    // A successful answer never changes. So the id can point at this fork's copy of it, even if
    // another fork of the source has taken the id, or the id was deleted with such a fork.
    if (this.#command.isCorrected && answer !== undefined && answer.outcome.type !== "failure") {
      this.#retain(run, requestId, { kind: "update", answerSeq });
      return;
    }
    if (known?.kind !== "update" || known.outcome !== "done") return;
    const isCopy = answerSeq !== undefined && known.runNumber === from.runNumber;
    // The id may belong to a later update than this answer: 1. the source refused an update, which
    // freed its id; 2. the sender repeated it, and the source accepted it. The request must then
    // not be pointed at the copy of the refusal.
    const { copiedThrough } = this.#command.start.forkedFrom;
    if (isCopy && answerSeq <= copiedThrough && known.answerSeq !== answerSeq) return;
    const moved = isCopy ? { runNumber, answerSeq, heldBy: undefined } : { heldBy: runNumber };
    forgetRequest({ workflowId, requestId }, changes);
    retainRequest({ workflowId, requestId }, { ...known, ...moved }, changes);
  }

  /** Stores a request as accepted by the fork, in place of any earlier record. */
  #retain(
    { workflowId, runNumber }: RunName,
    requestId: Uint8Array,
    fields: Pick<RequestRecord, "kind" | "answerSeq">,
  ): void {
    const changes = this.#changes;
    const { machineTime } = changes;
    const record = { ...fields, machineTime, outcome: "done", runNumber, status: null } as const;
    forgetRequest({ workflowId, requestId }, changes);
    retainRequest({ workflowId, requestId }, record, changes);
  }

  /**
   * True if the update failed in the source, and this is the source's first fork, from the default
   * fork point. The update may succeed in the fork, so its id must lead to the fork's result
   * instead of the old failure.
   */
  #repairs({ runNumber, answerSeq }: RequestRecord): boolean {
    if (this.#command.start.forkedFrom.inherited?.isFirst !== true) return false;
    if (runNumber !== this.#source.runNumber || answerSeq === undefined) return false;
    const { command } = copyOf(this.#recordOf(answerSeq));
    return command.type === "UpdateCompleted" && command.outcome.type === "failure";
  }
}

/**
 * Returns the updates that have an answer among the events. A freed id can occur in several
 * updates, which are answered in order, so n answers with an id belong to the first n updates with
 * that id.
 */
function answeredUpdates(events: readonly Entry[]): Set<Entry> {
  const answers = new Map<string, number>();
  const add = (id: Uint8Array, count: number): number => {
    const sum = (answers.get(id.join()) ?? 0) + count;
    answers.set(id.join(), sum);
    return sum;
  };
  for (const { command } of events)
    if (command.type === "UpdateCompleted") add(command.requestId, 1);
  return new Set(
    events.filter(({ command }) => command.type === "Update" && add(command.requestId, -1) >= 0),
  );
}

/**
 * Types of the events that a fork can keep: `KEPT_BY_HEIRS` if it has `forkedFrom.inherited`, and
 * `KEPT` if an earlier release planned it.
 */
const KEPT: ReadonlySet<string> = new Set(["Signal", "Update", "ChildEnded"]);
const KEPT_BY_HEIRS: ReadonlySet<string> = new Set([
  ...KEPT,
  "Checkpoint",
  "UpdateCompleted",
  "Sent",
  "TimerFired",
  "PromiseSettled",
  "Cancel",
]);

/**
 * Derives the request id under which a fork handles an answered update again. It is an XOR, so a
 * second call returns the original id.
 */
export function mixed(requestId: Uint8Array, runId: Uint8Array): Uint8Array {
  return requestId.map((byte, at) => byte ^ (runId[at] ?? 0));
}
