/**
 * Adoption: a fork takes over the children that its copied events started and that had not reported
 * their end.
 *
 * A history does not record a child's workflow id, policy or input; only the workflow function
 * knows them. So the fork starts with a *placeholder* for each such child, a pending operation that
 * names no run. The leader proposes a ChildAdopt with the missing facts once it has replayed the
 * function (engine/leader/runs/children.ts). Apply then does one of these:
 * - If the child still runs, the fork becomes its parent.
 * - With `resume`, a child that failed or was ended by its former parent is forked too, and so
 *   continues where it stopped.
 * - With `restart`, a child that was ended by its former parent starts again from the beginning.
 * - Otherwise the fork receives the child's end.
 *
 * Invariants: a placeholder is resolved once. A child has one parent at a time.
 */

import { isChildKey } from "../../model/base/operation-key.ts";
import { rulesOf } from "../../model/base/replay-rules.ts";
import {
  type ChildAdopt,
  type Command,
  decodeCommand,
  encodeCommand,
  type ForkOrigin,
  type RunStart,
} from "../../model/commands/command.ts";
import { outboxKey } from "../../model/commands/run-links.ts";
import { RUN_FLAGS, type WorkflowHead } from "../../model/runs/run-record.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import type { MachineRun } from "../base/active-runs.ts";
import { linksOf, needsRecall } from "../base/archive.ts";
import { APPLIED, type BatchChanges, NOT_PENDING, NOT_REACHED } from "../base/batch-changes.ts";
import type { ActiveRun, CommandResult, PendingOperation } from "../base/effects.ts";
import { activeStart, entryOf } from "../base/run-events.ts";
import { findRun, findTargetRun, type RunView, readHead, recordsOf } from "../base/run-view.ts";
import { isByParent, moveChild, parentOf, settleChild } from "../operations/children.ts";
import { awaitChild } from "../operations/operations.ts";
import { startRun } from "../runs/starts.ts";
import { isWhole, startFork } from "./forks.ts";

/** True for the placeholder of a child that is not adopted yet. */
export function isUnadopted({ key, child, deadline }: PendingOperation): boolean {
  return child === undefined && deadline === null && isChildKey(key);
}

/** True while a fork has children to adopt. */
export function hasUnadopted(run: ActiveRun): boolean {
  if (!run.is("adoptsChildren")) return false;
  for (const operation of run.pendingOperations()) if (isUnadopted(operation)) return true;
  return false;
}

/**
 * True if the fork was meant to resume the child but was cancelled first. The child is then left as
 * it is, for a later fork to resume.
 */
export function isResumeCancelled(run: ActiveRun, { resume, restart }: ChildAdopt): boolean {
  return run.cancelRequested && resume?.fork === null && restart === null;
}

/**
 * Resolves a placeholder, or gives a child that the run already has the policy that deployed code
 * names. The result "notReached" makes the leader propose again once the child has
 * ended. That is the result if:
 * - the child runs, but its former parent still waits for it, or has cancelled it and it must clean
 *   up before its restart;
 * - the child is to be resumed, but the command has no fork of its last run, because that run ended
 *   after the leader had planned.
 */
export function adoptChild(
  run: MachineRun,
  command: ChildAdopt,
  changes: BatchChanges,
): CommandResult {
  const { key, child, restart, resume } = command;
  const placeholder = run.pending(key);
  if (placeholder?.child !== undefined && cancelsChildren(run, changes)) {
    awaitChild(run, { key, child: { ...placeholder.child, policy: child.policy } }, changes);
    return APPLIED;
  }
  if (placeholder === undefined || !isUnadopted(placeholder)) return NOT_PENDING;
  const first = findChild(run, command, changes) ?? findRemainingFork(run, command, changes);
  const found = repairOf(first, run, changes);
  if (found?.status === "running") return adoptRunning(run, command, found, changes);
  if (found?.stub !== undefined) return needsRecall(found);
  // If the child has been deleted, its history cannot say whether its parent ended it. It was open
  // when the parent ended, so the parent did, unless the policy was to abandon it.
  const wasEnded =
    found === undefined ? child.policy.onClose !== "abandon" : isEndedByParent(found, run, changes);
  // If an unrelated later run has taken the child's workflow id, the child is neither resumed nor
  // restarted under that id.
  const isIdFree = findRun(changes, child.workflowId, null)?.runNumber === found?.runNumber;
  const hasFailed =
    found !== undefined &&
    (wasEnded || (found.status !== "completed" && found.status !== "cancelled"));
  const isCancelled = isResumeCancelled(run, command);
  if (resume !== undefined && hasFailed && isIdFree && !isCancelled) {
    const { fork } = resume;
    if (fork?.workflowId !== found.workflowId || !isWhole(found, fork)) return NOT_REACHED;
    const runs = { source: found, newest: found, head: headForNext(run, command, changes) };
    moveChild(startFork(fork, runs, changes), { parent: run, key, policy: child.policy }, changes);
  } else if (restart !== null && wasEnded && isIdFree) restartChild(run, command, restart, changes);
  else if (found === undefined) {
    const reason = "the child is no longer stored, so its outcome is unknown";
    const { workflowId } = child;
    const end = encodeCommand({ type: "Terminate", workflowId, runId: run.runId, reason });
    settleChild(run, { key, status: "terminated", end }, changes);
  } else {
    const end = recordsOf(found, changes)(found.historyLength - 1).command;
    // A cancelled fork is told that the child was cancelled, so that it ends as cancelled too. With
    // the child's error it would end as failed, and the next fork would start at that failure, with
    // the Cancel among its copied events.
    const status = isCancelled && hasFailed ? "cancelled" : found.status;
    settleChild(run, { key, status, end }, changes);
  }
  return APPLIED;
}

function adoptRunning(
  run: MachineRun,
  { key, child: { policy }, restart }: ChildAdopt,
  found: RunView,
  changes: BatchChanges,
): CommandResult {
  const child = changes.runs.get(found.workflowId);
  const link = parentOf(found, changes);
  if (child === undefined || link === undefined) return NOT_REACHED;
  if (changes.runs.get(link.workflowId)?.hasRunId(link.runId) === true) return NOT_REACHED;
  if (restart !== null && isEndedByParent(found, run, changes)) return NOT_REACHED;
  dropClosing(link, link.key, changes);
  moveChild(child, { parent: run, key, policy }, changes);
  return APPLIED;
}

function restartChild(
  run: MachineRun,
  command: ChildAdopt,
  restart: RunStart,
  changes: BatchChanges,
): void {
  const { key, child } = command;
  const { workflowId } = child;
  const parent = { workflowId: run.workflowId, runId: run.runId, runNumber: run.runNumber, key };
  const start = { ...restart, workflowId, parent, forkedFrom: undefined };
  const entry = entryOf(start, changes.machineTime);
  const { runNumber } = startRun(entry, headForNext(run, command, changes), changes);
  awaitChild(run, { key, child: { ...child, runNumber } }, changes);
}

/**
 * Prepares the next run of an ended child's workflow id. Returns the head (the row that names an
 * id's newest run) to start it from.
 */
function headForNext(
  run: MachineRun,
  { key, child }: ChildAdopt,
  changes: BatchChanges,
): WorkflowHead {
  const origin = originOf(run, changes);
  if (origin !== undefined) dropClosing(origin, key, changes);
  const head = readHead(changes, child.workflowId);
  // The fork's handle on the child has the number of the former run. Recording the runs as one
  // continue-as-new chain lets calls through that handle reach the new run.
  const chainFrom = Math.min(child.runNumber, head.chainFrom ?? Infinity, head.runNumber + 1);
  return { ...head, chainFrom };
}

/**
 * Removes the Cancel or Terminate that an ended parent has left in the outbox for a child.
 * Delivered later, it would end the adopted child.
 */
function dropClosing(parent: RunName, key: string, changes: BatchChanges): void {
  const row = outboxKey(parent, key);
  if (changes.get(row) !== undefined) changes.removeReadable(row);
}

/**
 * Returns the last run of the child; undefined if it has been deleted. After a deletion an
 * unrelated run can have the same workflow id and number, so the run's start must name as its
 * parent this operation, in the fork's workflow id or in a run that the fork descends from.
 */
function findChild(
  run: MachineRun,
  { key, child }: ChildAdopt,
  changes: BatchChanges,
): RunView | undefined {
  const found = findTargetRun(changes, { ...child, follow: true });
  if (found === undefined || found.firstSeq > 0) return undefined;
  const { parent, forkedFrom } = linksOf(found, changes);
  const isUnlinkedFork = forkedFrom !== undefined && (found.flags & RUN_FLAGS.hasParent) === 0;
  if (parent?.key !== key || isUnlinkedFork) return undefined;
  if (parent.workflowId === run.workflowId) return found;
  const origin = originOf(run, changes);
  const isOfAncestor =
    parent.workflowId === origin?.workflowId ||
    origin?.dice.some(({ runId }) => Buffer.compare(runId, parent.runId) === 0) === true;
  return isOfAncestor ? found : undefined;
}

/**
 * For a child that has been deleted, returns the newest run of its workflow id if that is a fork of
 * the child, so that its work is not repeated.
 */
function findRemainingFork(
  run: MachineRun,
  { key, child }: ChildAdopt,
  changes: BatchChanges,
): RunView | undefined {
  const origin = originOf(run, changes);
  const newest = findRun(changes, child.workflowId, null);
  if (origin?.inherited === undefined || newest === undefined || newest.firstSeq > 0)
    return undefined;
  const { parent, forkedFrom } = linksOf(newest, changes);
  if (parent?.key !== key || forkedFrom?.workflowId !== child.workflowId) return undefined;
  const sources = [origin, ...origin.dice].map(({ runId }) => runId);
  const isParent = (runId: Uint8Array): boolean => Buffer.compare(runId, parent.runId) === 0;
  return [...sources, ...origin.inherited.linkedIds].some(isParent) ? newest : undefined;
}

/**
 * An operator may have repaired a child that did not complete by forking it under its workflow id.
 * Returns the newest such fork, or the run that it has continued as, so that the parent gets the
 * repaired outcome. Otherwise returns the child itself.
 */
function repairOf(
  child: RunView | undefined,
  run: MachineRun,
  changes: BatchChanges,
): RunView | undefined {
  const isDone = child?.status === "completed" && !mayBePartial(child, run, changes);
  const to = isDone ? undefined : child?.forkedTo;
  if (to === undefined || to.workflowId !== child?.workflowId) return child;
  if (originOf(run, changes)?.inherited === undefined) return child;
  let fork = findRun(changes, to.workflowId, to.runNumber);
  while (fork?.status === "continuedAsNew")
    fork = findRun(changes, to.workflowId, fork.runNumber + 1);
  return repairOf(fork, run, changes) ?? child;
}

function originOf({ workflowId }: MachineRun, changes: BatchChanges): ForkOrigin | undefined {
  const run = findRun(changes, workflowId, null);
  return run && linksOf(run, changes).forkedFrom;
}

/**
 * True if a parent has terminated the run, or has cancelled it and it has not failed since.
 */
function isEndedByParent(run: RunView, fork: MachineRun, changes: BatchChanges): boolean {
  const { status, cancelRequested, historyLength } = run;
  const isCancelled =
    (cancelRequested && (status === "cancelled" || status === "running")) ||
    mayBePartial(run, fork, changes);
  if (status !== "terminated" && !isCancelled) return false;
  const type = isCancelled ? "Cancel" : "Terminate";
  const recordOf = recordsOf(run, changes);
  // The search stops at `firstSeq`, because the run may be a child's fork that is already partly
  // deleted.
  for (let seq = historyLength - 1; seq >= Math.max(1, run.firstSeq); seq -= 1) {
    const command = decoded(recordOf(seq));
    if (command.type === type) return isByParent(command);
  }
  return false;
}

/** True for a child that has caught its cancellation, and may have returned only a part. */
function mayBePartial(child: RunView, fork: MachineRun, changes: BatchChanges): boolean {
  return child.status === "completed" && child.cancelRequested && cancelsChildren(fork, changes);
}

function cancelsChildren(run: MachineRun, changes: BatchChanges): boolean {
  return rulesOf(activeStart(run, changes).rules).cancelsChildren;
}

function decoded({ command }: { readonly command: Uint8Array }): Command {
  return decodeCommand(command, { group: 0, index: 0 });
}
