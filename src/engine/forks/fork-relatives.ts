/**
 * Reads what a fork must know of its *relatives*: the earlier forks of its source, the source's
 * ancestors, and the forks of its children. If one of them has taken over the source's work, the
 * fork would do that work twice, so it is refused or planned differently. A caller that names the
 * fork point with `from` accepts repeats, and skips these checks.
 *
 * A relative may be forked between the plan and its commit. So the RunFork names the newest runs
 * that the plan has read; apply refuses the plan as *stale* if one has changed, and the called node
 * plans again.
 */

import { eachConcurrently } from "../../api/clients/bulk.ts";
import type { ForkRequest } from "../../api/clients/service.ts";
import { ForkRefusedError, WorkflowAlreadyStartedError } from "../../errors/index.ts";
import type { RunView } from "../../machine/machine.ts";
import { hasFreedIds } from "../../machine/runs/unhandled.ts";
import { SCHEDULE_WORKFLOW } from "../../model/base/names.ts";
import { isChildKey } from "../../model/base/operation-key.ts";
import type { ForkOrigin, ParentRef } from "../../model/commands/command.ts";
import { decodeParent, parentKey } from "../../model/commands/run-links.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import { readValue } from "../../model/state/state-rows.ts";
import type { GroupParts, HistoryParts } from "../calls/call-context.ts";
import { HISTORIES_AT_ONCE } from "../calls/reads/history-reader.ts";
import type { RunReader } from "../calls/reads/run-reader.ts";
import { type EventSummary, isEffect, isUnknown, readSourceHistory } from "./fork-events.ts";
import { type ForkPlan, type ForkSource, repeatedKeys } from "./fork-plan.ts";

/**
 * Returns a fork that is blocked because it does not fit its history as if it were terminated,
 * since the next fork will terminate it. Any other run is returned as it is.
 */
export function asReplaced(run: RunView, { reader }: GroupParts): RunView {
  return run.status === "running" && reader.replacementOf(run) !== null
    ? { ...run, status: "terminated" }
    : run;
}

/**
 * Maximum number of ancestors that a fork examines, which bounds its reads and the size of its
 * command.
 */
const ANCESTORS_MAX = 16;

/**
 * Returns the newest runs of the workflow ids on which the plan of a fork depends. Call it before
 * the checks and the plan, with no `await` since `run` was read. Otherwise it could include a run
 * that they did not see, and a stale plan would pass.
 *
 * A fork that resumes its children does not depend on them, because apply finds their forks when it
 * adopts them (machine/forks/adoption.ts).
 */
export async function relativesOf(
  run: RunView,
  { from, workflowId, children }: ForkRequest,
  parts: HistoryParts,
): Promise<RunName[]> {
  if (from !== null) return [];
  const newest = new Map<string, number>();
  const note = (id: string): void => {
    newest.getOrInsertComputed(id, () => parts.applyLoop.machine.findRun(id)?.runNumber ?? 0);
  };
  if ((workflowId ?? run.workflowId) === run.workflowId) {
    note(run.workflowId);
    // Skip an ancestor that has continued as new: its id may get new runs so fast that every plan
    // would be stale.
    for (const { parent } of ancestorsOf(run, parts))
      if (parent.status !== "continuedAsNew") note(parent.workflowId);
  }
  const events = children === "resume" ? [] : (await readSourceHistory(run, parts)).events;
  for (const { childEnd: end, outcome } of events)
    if (end !== null && "workflowId" in end && outcome !== "completed") note(end.workflowId);
  return Array.from(newest, ([id, runNumber]) => ({ workflowId: id, runNumber }));
}

/**
 * Refuses a fork under the source's own workflow id if the source still runs, or if a relative has
 * taken over its work.
 */
export async function checkSuccessor(
  run: RunView,
  { from, children }: ForkRequest,
  parts: HistoryParts,
): Promise<void> {
  const { workflowId, status } = asReplaced(run, parts);
  if (status === "running") throw new WorkflowAlreadyStartedError({ workflowId, status });
  if (from !== null) return;
  await checkOtherForks(run, parts);
  if (status !== "completed") await checkForksAbove(run, parts);
  if (children === "resume") await checkDroppedChildren(asReplaced(run, parts), parts);
}

/**
 * A fork that starts a failed child over drops the child's events. If it ends before the new start,
 * its own fork has no child to resume.
 * @throws {ForkRefusedError} when `fork` is such a run and has had no effect, so that the run with
 * the child can be forked instead.
 */
async function checkDroppedChildren(fork: RunView, parts: HistoryParts): Promise<void> {
  const { applyLoop, reader } = parts;
  const { workflowId } = fork;
  const from = reader.history.linksOf(fork).forkedFrom;
  // Only a fork without `from`, under the same id and with the same input, inherits the keys of the
  // root scope.
  if (from?.inherited?.keyOwners[0]?.path !== "" || from.inherited.resumesChildren) return;
  const source = applyLoop.machine.findRun(workflowId, from.runNumber);
  if (source === undefined || (await hadEffect(fork, parts))) return;
  const { events } = await readSourceHistory(fork, parts);
  const kept = new Set(events.filter(({ type }) => type === "Sent").map(({ key }) => key));
  const dropped = (await readSourceHistory(source, parts)).events.filter(
    (one) => !kept.has(one.key) && childOf(one, parts) !== undefined,
  );
  const harmless = await withoutEffect(dropped, parts);
  const end = dropped.find(({ key }) => !harmless.has(key));
  if (end !== undefined) {
    const unclear = `it was to start ${end.key} over; to resume that child, fork run ${source.runNumber} instead (--run ${source.runNumber})`;
    throw new ForkRefusedError({ workflowId, index: 0, unclear });
  }
  await checkDroppedChildren(source, parts);
}

/**
 * Returns a run's stored ancestors, its parent first, each with the key of the operation by which
 * it started its child.
 */
export function ancestorsOf(
  run: RunView,
  { applyLoop, reader }: GroupParts,
): { readonly parent: RunView; readonly key: string }[] {
  const ancestors = [];
  for (let child = run; ancestors.length < ANCESTORS_MAX;) {
    const link = reader.history.linksOf(child).parent;
    const parent = link && applyLoop.machine.findRun(link.workflowId, link.runNumber);
    if (!link || !parent || Buffer.compare(parent.runId, link.runId) !== 0) break;
    ancestors.push({ parent, key: link.key });
    child = parent;
  }
  return ancestors;
}

/**
 * @throws {ForkRefusedError} when the fork of an ancestor starts a new child in place of `run`, so
 * that both would do the same work.
 */
async function checkForksAbove(run: RunView, parts: HistoryParts): Promise<void> {
  let child = run;
  for (const { parent, key } of ancestorsOf(run, parts)) {
    for (let to = parent.forkedTo; to?.workflowId === parent.workflowId;) {
      const fork = parts.applyLoop.machine.findRun(to.workflowId, to.runNumber);
      const isKept = fork !== undefined && !hasRestarted(fork, child, parts);
      if (!isKept || !(await takesOver(fork, key, parts))) {
        const unclear = `run ${to.runNumber} of ${JSON.stringify(to.workflowId)} does its work again, in a new child, so this one can be dismissed`;
        throw new ForkRefusedError({ workflowId: run.workflowId, index: 0, unclear });
      }
      to = fork.forkedTo;
    }
    child = parent;
  }
}

/**
 * True if a fork has started the next run of a child's workflow id, as it does for a child that
 * ended with its parent.
 */
function hasRestarted(fork: RunView, child: RunView, parts: GroupParts): boolean {
  const next = parts.applyLoop.machine.findRun(child.workflowId, child.runNumber + 1);
  const start = parts.reader.history.linksOf(next);
  if (start.forkedFrom !== undefined) return false;
  return start.parent !== undefined && Buffer.compare(start.parent.runId, fork.runId) === 0;
}

/**
 * True if a fork has copied or kept the start of child `key`, and so uses the existing child
 * instead of starting a new one.
 */
async function takesOver(fork: RunView, key: string, parts: HistoryParts): Promise<boolean> {
  const { events } = await readSourceHistory(fork, parts);
  const runId = events.find((event) => event.type === "Sent" && event.key === key)?.runId;
  return runId !== undefined && Buffer.compare(runId, fork.runId) !== 0;
}

/**
 * @throws {ForkRefusedError} when a later run, such as a fork of `run` or of its source, may have
 * done the work of the new fork.
 */
export async function checkOtherForks(run: RunView, parts: HistoryParts): Promise<void> {
  const { applyLoop } = parts;
  const { workflowId } = run;
  const isLater = (to: RunName | undefined): to is RunName =>
    to?.workflowId === workflowId && to.runNumber > run.runNumber;
  if (applyLoop.machine.isNewest(run)) return;
  const forks = new Set<number>();
  for (let source: RunView | undefined = run; source !== undefined;) {
    for (let to = source.forkedTo; isLater(to);) {
      const fork = applyLoop.machine.findRun(workflowId, to.runNumber);
      if (fork === undefined || (await hadEffect(asReplaced(fork, parts), parts))) {
        const unclear = `run ${to.runNumber} has resumed it`;
        throw new ForkRefusedError({ workflowId, index: 0, unclear });
      }
      forks.add(to.runNumber);
      to = fork.forkedTo;
    }
    const from: ForkOrigin | undefined = (await readSourceHistory(source, parts)).start.forkedFrom;
    const found: RunView | undefined =
      from && applyLoop.machine.findRun(workflowId, from.runNumber);
    source = from && found && Buffer.compare(found.runId, from.runId) === 0 ? found : undefined;
  }
  await checkResent(run, forks, parts);
}

/**
 * Checks a fork under another workflow id. Senders may have repeated the source's unhandled
 * messages to a later run (`freedIds`), and the fork must not handle those a second time.
 */
export async function checkCopy(
  run: RunView,
  { from }: ForkRequest,
  parts: HistoryParts,
): Promise<void> {
  const isResumed = run.forkedTo?.workflowId === run.workflowId;
  if (from === null && hasFreedIds(run) && !isResumed) await checkResent(run, new Set(), parts);
}

/**
 * @throws {ForkRefusedError} when a later run, other than `forks`, has accepted a message of `run`,
 * which a new fork would handle again.
 */
async function checkResent(
  run: RunView,
  forks: ReadonlySet<number>,
  parts: HistoryParts,
): Promise<void> {
  const { applyLoop } = parts;
  const { workflowId } = run;
  for (const { seq: index, signalId, updateId } of (await readSourceHistory(run, parts)).events) {
    const [type, requestId] = updateId
      ? (["Update", updateId] as const)
      : (["Signal", signalId] as const);
    const sent = requestId && applyLoop.machine.requestResult({ type, workflowId, requestId });
    if (sent?.type !== "call" || sent.outcome !== "done" || forks.has(sent.runNumber)) continue;
    if (sent.runNumber <= run.runNumber) continue;
    const unclear = `one of its ${updateId ? "updates" : "signals"} was sent again to run ${sent.runNumber}`;
    throw new ForkRefusedError({ workflowId, index, unclear });
  }
}

/**
 * False only for a fork that has ended before any step or call of its own can have taken effect.
 */
async function hadEffect(fork: RunView, parts: HistoryParts): Promise<boolean> {
  if (!["failed", "terminated", "cancelled"].includes(fork.status)) return true;
  const { events } = await readSourceHistory(fork, parts);
  // A cancellation cuts steps off without a record.
  if (fork.status === "cancelled" && !isCancelledInQueue(events)) return true;
  const own = events.filter(({ runId }) => runId && Buffer.compare(runId, fork.runId) === 0);
  return (
    (fork.startedSteps?.length ?? 0) > 0 || own.some((event) => isEffect(event) || isUnknown(event))
  );
}

/**
 * True if a Cancel has admitted the fork. A child's start that was never sent shows that nothing
 * was dispatched between the two events.
 */
function isCancelledInQueue(events: readonly EventSummary[]): boolean {
  const at = events.findLastIndex(({ type }) => type === "Admit");
  const [admit, cancel, ...later] = events.slice(at);
  if (cancel?.type !== "Cancel" || cancel.time !== admit?.time) return false;
  return later.some(
    ({ type, key, after }) => type === "Checkpoint" && isChildKey(key) && after < at,
  );
}

/**
 * Returns the keys of the children that a fork may start over, except those that are known to have
 * had no effect.
 */
export async function childrenThatRepeat(
  { events, repaired }: ForkSource,
  plan: ForkPlan,
  parts: HistoryParts,
): Promise<string[]> {
  const ends = new Map(
    events.filter(({ type }) => type === "ChildEnded").map((end) => [end.key, end]),
  );
  // A completed child runs again only if a compensation has undone it, so it repeats no work that
  // still stands.
  const keys = [...repeatedKeys(events, plan).filter(isChildKey), ...plan.openChildren].filter(
    (key) => ends.get(key)?.outcome !== "completed" && !repaired.has(key),
  );
  const ended = keys.flatMap((key) => ends.get(key) ?? []);
  const harmless = await withoutEffect(ended, parts);
  return keys.filter((key) => !harmless.has(key));
}

/**
 * @throws {ForkRefusedError} when an ended child that the fork is to resume is no longer stored.
 */
export function checkResumable(
  { workflowId, events }: ForkSource,
  plan: ForkPlan,
  parts: GroupParts,
): void {
  const open = new Set(plan.openChildren);
  const end = events.find((one) => one.childEnd && open.has(one.key) && !childOf(one, parts));
  if (end === undefined) return;
  const found = `that it is no longer stored. To start it over, which repeats its steps, pass children: "restart" (--children restart)`;
  throw new ForkRefusedError({
    workflowId,
    index: end.seq,
    expected: `to resume ${end.key}`,
    found,
  });
}

/**
 * For the end of a child that did not complete, returns the newest stored run of its workflow id.
 */
function childOf({ childEnd: end }: EventSummary, { applyLoop }: GroupParts): RunView | undefined {
  return end && "workflowId" in end ? applyLoop.machine.findRun(end.workflowId) : undefined;
}

/**
 * Returns the keys of the children that have had only one run, in which no call has succeeded or
 * gone unanswered.
 */
async function withoutEffect(ends: EventSummary[], parts: HistoryParts): Promise<Set<string>> {
  const keys = new Set<string>();
  await eachConcurrently(ends.values(), HISTORIES_AT_ONCE, async (end) => {
    const child = childOf(end, parts);
    if (child?.runNumber !== 1 || (child.startedSteps?.length ?? 0) > 0) return;
    const { events } = await readSourceHistory(child, parts);
    if (!events.some((event) => isEffect(event) || event.isUnanswered)) keys.add(end.key);
  });
  return keys;
}

/** True for the end of a child that has been forked since, under its own workflow id. */
export function isRepaired({ childEnd: end, key }: EventSummary, parts: GroupParts): boolean {
  const { machine } = parts.applyLoop;
  const newest = end !== null && "workflowId" in end ? machine.findRun(end.workflowId) : undefined;
  if (end === null || newest === undefined || newest.runNumber === 1) return false;
  if ("runId" in end && end.runId && Buffer.compare(end.runId, newest.runId) === 0) return false;
  const { workflowId, runNumber } = newest;
  let before = machine.findRun(workflowId, runNumber - 1);
  while (before?.status === "continuedAsNew")
    before = machine.findRun(workflowId, before.runNumber - 1);
  if (before !== undefined) return before.forkedTo?.workflowId === workflowId;
  const { forkedFrom, parent } = parts.reader.history.linksOf(newest);
  return forkedFrom?.workflowId === workflowId && parent?.key === key;
}

/**
 * A running child may have been given to another parent, so its row takes precedence over its first
 * event.
 */
export function parentOf(reader: RunReader, name: RunName): ParentRef | undefined {
  const { machine, overlay } = reader.state;
  const run = machine.findRun(name.workflowId, name.runNumber);
  if (run === undefined) return undefined;
  const current =
    run.status === "running" ? readValue(overlay, parentKey(run), decodeParent) : undefined;
  return current ?? reader.history.linksOf(run).parent;
}

/**
 * Returns the workflow id of the parent that answers for a failed child: it has received the error,
 * or has failed, was cancelled or was forked. It may have made up for the child, or its fork does
 * the child's work, so a fork of the child may do that work twice. A parent that is no longer
 * stored counts if it is among `forked`: it may have been forked just before it was deleted.
 */
export function answeringParent(
  reader: RunReader,
  name: RunName,
  forked?: Pick<ReadonlySet<string>, "has">,
): string | undefined {
  const link = parentOf(reader, name);
  if (link === undefined) return undefined;
  const parent = reader.findRun(link.workflowId, link.runNumber);
  if (!parent || Buffer.compare(parent.runId, link.runId) !== 0)
    return forked?.has(link.workflowId) === true ? link.workflowId : undefined;
  const { workflowId, workflowName, status, forkedTo, closedAt } = parent;
  if (workflowName === SCHEDULE_WORKFLOW) return undefined;
  if (status === "failed" || status === "cancelled" || forkedTo !== undefined) return workflowId;
  // The parent hears of the child's first end, not of its forks.
  let first = reader.findRun(name.workflowId, name.runNumber);
  for (let number = name.runNumber - 1; number > 0; number -= 1) {
    const source = reader.findRun(name.workflowId, number);
    if (source?.forkedTo?.workflowId !== name.workflowId) break;
    first = source;
  }
  return (first?.closedAt ?? 0) <= (closedAt ?? Infinity) ? workflowId : undefined;
}

/**
 * Returns the parent that may have made up for a run's failure, if the caller has not passed
 * `handledChild`, and so needs a warning.
 * @throws {ForkRefusedError} when there is such a parent, and the caller has asked for that.
 */
export function checkHandled(
  run: RunView,
  { handledChild }: ForkRequest,
  { reader }: GroupParts,
): string | undefined {
  if (handledChild === "fork" || run.status === "completed") return undefined;
  const parentId = answeringParent(reader, run);
  if (parentId === undefined || handledChild === undefined) return parentId;
  const found = `that its parent ${JSON.stringify(parentId)} may have made up for its failure. Fork the parent, dismiss the child, or pass handledChild: "fork"`;
  throw new ForkRefusedError({
    workflowId: run.workflowId,
    index: 0,
    expected: "to be needed",
    found,
  });
}
