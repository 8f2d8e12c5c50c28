/**
 * Child runs: runs whose end an operation of another run waits for.
 *
 * The parent has a row for each open child, and the child has a row that names its parent. A
 * child's end and its parent's ChildEnded are applied in one log entry, so a crash cannot separate
 * them.
 *
 * When a parent ends, its children are *closed*: cancelled or terminated, as their policy says.
 * They may have children too, so this is unbounded work. The calls are therefore stored in the
 * *outbox*, and the leader applies them a few at a time with Deliver commands.
 */

import {
  type RunStatusName,
  SCHEDULE_FORK,
  SCHEDULE_INHERITED,
  SCHEDULE_WORKFLOW,
} from "../../model/base/names.ts";
import {
  type Cancel,
  type ChildEnded,
  INHERITED_CHILD_PREFIX,
  type ParentRef,
  type Signal,
  type Terminate,
} from "../../model/commands/command.ts";
import type { ChildRecord, OutboxCall } from "../../model/commands/run-links.ts";
import {
  decodeParent,
  encodeOutbox,
  encodeParent,
  outboxKey,
  parentKey,
} from "../../model/commands/run-links.ts";
import { commandOf } from "../../model/runs/run-record.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import { readValue } from "../../model/state/state-rows.ts";
import { encodePayload } from "../../model/values/payload-codec.ts";
import { invariant } from "../../util/base/assert.ts";
import type { MachineRun } from "../base/active-runs.ts";
import type { BatchChanges } from "../base/batch-changes.ts";
import { appendEvent, type Entry, entryOf, putRunRecord } from "../base/run-events.ts";
import { awaitChild, removePending } from "./operations.ts";

/**
 * Records the parent of a run. The caller must write the run record afterwards, which stores the
 * flag `hasParent`.
 */
export function linkToParent(run: MachineRun, parent: ParentRef, changes: BatchChanges): void {
  run.setFlag("hasParent");
  changes.putReadable(parentKey(run), encodeParent(parent));
}

/** The operation that waits for the end of a run; undefined if there is none. */
export function parentOf(run: RunName, changes: BatchChanges): ParentRef | undefined {
  return readValue(changes, parentKey(run), decodeParent);
}

/**
 * Makes an active run the child of another parent than its start names: a fork of that parent, or
 * the run that it has continued as.
 */
export function moveChild(
  child: MachineRun,
  { parent, key, policy }: { parent: MachineRun; key: string; policy: ChildRecord["policy"] },
  changes: BatchChanges,
): void {
  const { workflowId, runId, runNumber } = parent;
  linkToParent(child, { workflowId, runId, runNumber, key }, changes);
  child.setFlag("changedParent");
  putRunRecord(child, changes);
  const record = { workflowId: child.workflowId, runNumber: child.runNumber, policy };
  awaitChild(parent, { key, child: record }, changes);
}

/**
 * Stands for the operation key in the parent row of a scheduled run's fork. The schedule did not
 * start the fork, so it has no such operation.
 */
const SCHEDULED_FORK_KEY = "$fork";

/**
 * Signals a schedule that one of its runs was forked, and again when the fork ends, so that it
 * counts the fork among its running runs.
 */
export function linkToSchedule(fork: MachineRun, schedule: ParentRef, changes: BatchChanges): void {
  linkToParent(fork, { ...schedule, key: SCHEDULED_FORK_KEY }, changes);
  fork.setFlag("changedParent");
  putRunRecord(fork, changes);
  notifySchedule(schedule, { workflowId: fork.workflowId, isRunning: true }, changes);
}

/**
 * Signals a schedule. It is found by workflow id alone, because it may have continued as new since
 * it started the run.
 */
function notifySchedule(
  { workflowId, runId: requestId }: Pick<ParentRef, "workflowId" | "runId">,
  runs: { workflowId: string; isRunning: boolean } | string[],
  changes: BatchChanges,
): void {
  const schedule = changes.runs.get(workflowId);
  if (schedule?.workflowName !== SCHEDULE_WORKFLOW) return;
  const name = Array.isArray(runs) ? SCHEDULE_INHERITED : SCHEDULE_FORK;
  const payload = encodePayload(runs, { field: name, limitBytes: Infinity });
  const call = { workflowId, runNumber: null, requestId, historyEventsMax: 0, historyBytesMax: 0 };
  const signal: Signal = { type: "Signal", ...call, name, payload };
  appendEvent(schedule, entryOf(signal, changes.machineTime), changes);
}

/** Gives the children with `keepOnContinueAsNew` to the run that their parent continues as. */
export function inheritChildren(
  { from, to }: { readonly from: MachineRun; readonly to: MachineRun },
  changes: BatchChanges,
): void {
  const workflowIds: string[] = [];
  for (const { child } of from.pendingOperations()) {
    if (child?.policy.keepOnContinueAsNew !== true) continue;
    const active = changes.runs.get(child.workflowId);
    if (active?.is("hasParent") !== true) continue;
    // The next run's function numbers its own children from 0 again, so the child's old key could
    // collide with one of theirs.
    const key = INHERITED_CHILD_PREFIX + child.workflowId;
    moveChild(active, { parent: to, key, policy: child.policy }, changes);
    workflowIds.push(child.workflowId);
  }
  // The ids are sorted so that all nodes write the same signal: a node that has restarted has the
  // operations in another order.
  if (workflowIds.length > 0) notifySchedule(to, workflowIds.sort(), changes);
}

/**
 * Reports the end of a child as the next event of its parent. Continue-as-new is not reported: the
 * next run is linked instead.
 */
export function notifyParent(
  run: RunName,
  { status, ...last }: Entry & { status: RunStatusName },
  changes: BatchChanges,
): void {
  const link = parentOf(run, changes);
  invariant(
    link !== undefined,
    () => `${run.workflowId} is a child, but its parent row is missing`,
  );
  changes.removeReadable(parentKey(run));
  if (status === "continuedAsNew") return;
  if (link.key === SCHEDULED_FORK_KEY) {
    notifySchedule(link, { workflowId: run.workflowId, isRunning: false }, changes);
    return;
  }
  const parent = changes.runs.get(link.workflowId);
  if (parent?.hasRunId(link.runId) !== true) return;
  const end = commandOf(last.record, last.commandBytes);
  settleChild(parent, { key: link.key, status, end }, changes);
}

/**
 * Ends the parent's operation for a child. A child inherited through continue-as-new adds no
 * ChildEnded, because the function of this run did not start it and cannot await it. If the parent
 * is a schedule, it learns of the end by a signal instead.
 */
export function settleChild(
  parent: MachineRun,
  ending: Pick<ChildEnded, "key" | "status" | "end">,
  changes: BatchChanges,
): void {
  if (!ending.key.startsWith(INHERITED_CHILD_PREFIX)) {
    const { workflowId, runId } = parent;
    const event: ChildEnded = { type: "ChildEnded", workflowId, runId, ...ending };
    appendEvent(parent, entryOf(event, changes.machineTime), changes);
  } else {
    const workflowId = ending.key.slice(INHERITED_CHILD_PREFIX.length);
    notifySchedule(parent, { workflowId, isRunning: false }, changes);
  }
  removePending(parent, ending.key, changes);
}

/**
 * Called when a run ends: writes the calls that close its children to the outbox, for a later
 * Deliver.
 */
export function leaveChildren(run: MachineRun, status: RunStatusName, changes: BatchChanges): void {
  let isAny = false;
  for (const { key, child } of run.pendingOperations()) {
    if (child === undefined || child.policy.onClose === "abandon") continue;
    if (status === "continuedAsNew" && child.policy.keepOnContinueAsNew === true) continue;
    changes.putReadable(outboxKey(run, key), encodeOutbox(closingCall(run, child)));
    isAny = true;
  }
  if (isAny) changes.effects.push({ type: "outboxGrew" });
}

/**
 * Builds the call that closes a child. The parent's run id is unique enough as the request id,
 * because request ids are stored per workflow id, and a parent has at most one open child with a
 * given workflow id.
 */
function closingCall(
  parent: MachineRun,
  { workflowId, runNumber, policy }: ChildRecord,
): OutboxCall {
  return {
    type: policy.onClose === "cancel" ? "Cancel" : "Terminate",
    workflowId,
    runNumber,
    requestId: parent.runId,
    // If the child has continued as new, the call must reach its newest run.
    follow: true,
    reason: `its parent ${parent.workflowId} has ended`,
  };
}

/**
 * True if the active run of a workflow id is a child that is being closed, because its parent has
 * ended. It may take a while to clean up.
 */
export function isBeingClosed(workflowId: string, changes: BatchChanges): boolean {
  const child = changes.runs.get(workflowId);
  const link = child?.is("hasParent") ? parentOf(child, changes) : undefined;
  if (link === undefined || changes.runs.get(link.workflowId)?.hasRunId(link.runId)) return false;
  return child?.cancelRequested === true || changes.get(outboxKey(link, link.key)) !== undefined;
}

/** Reason of the Cancel that a child is sent when the scope of its start is cancelled. */
export function cancelledWith(parentId: string): string {
  return `cancelled with ${parentId}`;
}

/**
 * True if a run's parent has sent this Cancel or Terminate. Adoption restarts only such children. A
 * caller's request has `isRequested`, but releases through 0.6.0 do not set that. So a call without
 * it counts as the parent's only if its reason is one of the two texts above, which therefore must
 * not change.
 */
export function isByParent(call: Cancel | Terminate): boolean {
  if ("isRequested" in call && call.isRequested === true) return false;
  return /^(?:its parent .+ has ended|cancelled with .+)$/su.test(call.reason);
}
