/**
 * Adoption: a fork takes over the children that its copied events started and that had not reported their end.
 *
 * A history does not hold a child's workflow id, policy or input, but the function does. So the fork starts with a placeholder for each
 * such child, and its leader proposes a ChildAdopt once it has replayed the function (workflow/leader/children.ts).
 *
 * Invariants: a placeholder is resolved once. A child has one parent at a time.
 */

import { isChildKey } from "../model/base/operation-key.ts";
import {
  type ChildAdopt,
  type Command,
  decodeCommand,
  encodeCommand,
  type ForkOrigin,
  type RunStart,
} from "../model/commands/command.ts";
import { outboxKey } from "../model/commands/run-links.ts";
import { RUN_FLAGS, type WorkflowHead } from "../model/run-record.ts";
import type { RunName } from "../model/state/state-keys.ts";
import type { MachineRun } from "./active-runs.ts";
import type { BatchChanges } from "./batch-changes.ts";
import { APPLIED, NOT_PENDING, NOT_REACHED } from "./batch-changes.ts";
import { isReasonOfParent, moveChild, parentOf, settleChild } from "./children.ts";
import type { ActiveRun, CommandResult, PendingOperation } from "./effects.ts";
import { isWhole, startFork } from "./forks.ts";
import { awaitChild } from "./operations.ts";
import { entryOf } from "./run-events.ts";
import { findRun, findTargetRun, type RunView, readHead, recordsOf } from "./run-view.ts";
import { startRun } from "./starts.ts";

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

/** True for the adoption by a cancelled fork that would have resumed the child. */
export function isResumeCancelled(run: ActiveRun, { resume, restart }: ChildAdopt): boolean {
  return run.cancelRequested && resume?.fork === null && restart === null;
}

/** Resolves a placeholder. The result is "notReached" if the child must end first: it is cleaning up, or another run waits for it.
 * It is also if the child is to be resumed and has ended since the leader looked. */
export function adoptChild(
  run: MachineRun,
  command: ChildAdopt,
  changes: BatchChanges,
): CommandResult {
  const { key, child, restart, resume } = command;
  const placeholder = run.pending(key);
  if (placeholder === undefined || !isUnadopted(placeholder)) return NOT_PENDING;
  const first = findChild(run, command, changes) ?? findRemainingFork(run, command, changes);
  const found = repairOf(first, run, changes);
  if (found?.status === "running") return adoptRunning(run, command, found, changes);
  // A child that is no longer stored was open when its parent ended, so the policy says what happened to it.
  const wasEnded =
    found === undefined ? child.policy.onClose !== "abandon" : isEndedByParent(found, changes);
  // A later run of the workflow id is not this child, and keeps the id.
  const isIdFree = findRun(changes, child.workflowId, null)?.runNumber === found?.runNumber;
  const hasFailed =
    found !== undefined &&
    found.status !== "completed" &&
    (wasEnded || found.status !== "cancelled");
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
    // The child's error would fail the fork, and later forks would copy the cancellation.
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
  if (restart !== null && isEndedByParent(found, changes)) return NOT_REACHED;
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

/** Frees the workflow id of an ended child for its next run, and returns the head to start that with. */
function headForNext(
  run: MachineRun,
  { key, child }: ChildAdopt,
  changes: BatchChanges,
): WorkflowHead {
  const origin = originOf(run, changes);
  if (origin !== undefined) dropClosing(origin, key, changes);
  const head = readHead(changes, child.workflowId);
  // The fork's handle has the number of the former run. It follows this chain to the new one.
  const chainFrom = Math.min(child.runNumber, head.chainFrom ?? Infinity, head.runNumber + 1);
  return { ...head, chainFrom };
}

/** Drops the close policy of a former parent if it has not been carried out yet: it would end the fork's child. */
function dropClosing(parent: RunName, key: string, changes: BatchChanges): void {
  const row = outboxKey(parent, key);
  if (changes.get(row) !== undefined) changes.removeReadable(row);
}

/** The last run of the child; undefined if it is no longer stored. Its id and number may have been reused since. */
function findChild(
  run: MachineRun,
  { key, child }: ChildAdopt,
  changes: BatchChanges,
): RunView | undefined {
  const found = findTargetRun(changes, { ...child, follow: true });
  if (found === undefined || found.firstSeq > 0) return undefined;
  const { parent, forkedFrom } = startOf(found, changes) ?? {};
  const isUnlinkedFork = forkedFrom !== undefined && (found.flags & RUN_FLAGS.hasParent) === 0;
  if (parent?.key !== key || isUnlinkedFork) return undefined;
  if (parent.workflowId === run.workflowId) return found;
  const origin = originOf(run, changes);
  const isOfAncestor =
    parent.workflowId === origin?.workflowId ||
    origin?.dice.some(({ runId }) => Buffer.compare(runId, parent.runId) === 0) === true;
  return isOfAncestor ? found : undefined;
}

/** The newest run of a child's workflow id, if it is a fork of the child that is no longer stored. */
function findRemainingFork(
  run: MachineRun,
  { key, child }: ChildAdopt,
  changes: BatchChanges,
): RunView | undefined {
  const origin = originOf(run, changes);
  const newest = findRun(changes, child.workflowId, null);
  if (origin?.inherited === undefined || newest === undefined || newest.firstSeq > 0)
    return undefined;
  const { parent, forkedFrom } = startOf(newest, changes) ?? {};
  if (parent?.key !== key || forkedFrom?.workflowId !== child.workflowId) return undefined;
  const sources = [origin, ...origin.dice].map(({ runId }) => runId);
  const isParent = (runId: Uint8Array): boolean => Buffer.compare(runId, parent.runId) === 0;
  return [...sources, ...origin.inherited.linkedIds].some(isParent) ? newest : undefined;
}

/** Follows a child that did not complete to its newest fork with the same workflow id, and to what that has continued as. */
function repairOf(
  child: RunView | undefined,
  run: MachineRun,
  changes: BatchChanges,
): RunView | undefined {
  const to = child?.status === "completed" ? undefined : child?.forkedTo;
  if (to === undefined || to.workflowId !== child?.workflowId) return child;
  if (originOf(run, changes)?.inherited === undefined) return child;
  let fork = findRun(changes, to.workflowId, to.runNumber);
  while (fork?.status === "continuedAsNew")
    fork = findRun(changes, to.workflowId, fork.runNumber + 1);
  return repairOf(fork, run, changes) ?? child;
}

function originOf({ workflowId }: MachineRun, changes: BatchChanges): ForkOrigin | undefined {
  return startOf(findRun(changes, workflowId, null), changes)?.forkedFrom;
}

function startOf(run: RunView | undefined, changes: BatchChanges): RunStart | undefined {
  const command = run === undefined ? undefined : decoded(recordsOf(run, changes)(0));
  return command?.type === "RunStart" ? command : undefined;
}

/** True if a parent has terminated the run, or has cancelled it and it has not ended in another way. */
function isEndedByParent(run: RunView, changes: BatchChanges): boolean {
  const { status, cancelRequested, historyLength } = run;
  const isCancelled = cancelRequested && (status === "cancelled" || status === "running");
  if (status !== "terminated" && !isCancelled) return false;
  const type = isCancelled ? "Cancel" : "Terminate";
  const recordOf = recordsOf(run, changes);
  for (let seq = historyLength - 1; seq > 0; seq -= 1) {
    const command = decoded(recordOf(seq));
    if (command.type === type) return isReasonOfParent(command.reason);
  }
  return false;
}

function decoded({ command }: { readonly command: Uint8Array }): Command {
  return decodeCommand(command, { group: 0, index: 0 });
}
