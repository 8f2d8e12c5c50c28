/**
 * Continuing as new: one run ends and the next one of its workflow id begins, in one command. What was sent to the first and nobody has
 * taken there is carried over.
 *
 * Invariant: each message that was accepted belongs to exactly one of the two runs. It stays a row in the history of the first, whose last
 * event says what has gone on.
 */
import type { Command, RunContinueAsNew } from "../model/command.ts";
import { decodeHistoryRecord } from "../model/run-record.ts";
import { historyKey } from "../model/state-keys.ts";
import { invariant } from "../util/assert.ts";
import type { MachineRun } from "./active-runs.ts";
import { attributesOf } from "./attributes.ts";
import type { BatchChanges } from "./batch-changes.ts";
import { takeCancel } from "./calls.ts";
import { inheritChildren, parentOf } from "./children.ts";
import type { CommandResult } from "./effects.ts";
import { pause } from "./pauses.ts";
import { keepPlace } from "./places.ts";
import { moveRequest } from "./requests.ts";
import { APPLIED } from "./results.ts";
import { endRun } from "./run-end.ts";
import { appendEvent, copyOf, type Entry, entryOf } from "./run-events.ts";
import { readHead } from "./run-view.ts";
import { startRun } from "./starts.ts";

/** Commands that are sent to a run from outside, and go on with it. */
type Carried = Extract<Command, { readonly type: "Signal" | "Update" | "Cancel" }>;

/** Ends a run as continued, and begins the next one with what is carried over. */
export function continueAsNew(
  run: MachineRun,
  entry: Entry<RunContinueAsNew>,
  changes: BatchChanges,
): CommandResult {
  const { command } = entry;
  const { workflowId, runNumber } = run;
  // Before the end: it may pack these rows into one.
  const carried = carriedEvents(run, command, changes);
  const paused = run.pauseSeq === null ? null : eventAt(run, run.pauseSeq, changes);
  const parent = run.is("changedParent") ? parentOf(run, changes) : command.start.parent;
  endRun(run, { ...entry, status: "continuedAsNew" }, changes);
  const { chainFrom = runNumber, ...head } = readHead(changes, workflowId);
  // As they are now, which its leader need not have known.
  const attributes = attributesOf(changes, run);
  const searchable = attributes.length === 0 ? undefined : attributes;
  const start = entryOf({ ...command.start, workflowId, searchable, parent }, changes.machineTime);
  const next = startRun(start, { ...head, chainFrom }, changes);
  keepPlace({ from: run, to: next }, changes);
  inheritChildren({ from: run, to: next }, changes);
  for (const event of carried) {
    moveRequest(event.command, { from: run, to: next }, changes);
    const { command: sent } = event;
    if (sent.type === "Cancel") takeCancel(next, { ...event, command: sent }, changes);
    else appendEvent(next, event, changes);
  }
  // Behind a Cancel, which would resume it.
  if (paused?.command.type === "Pause") {
    pause(next, { ...paused, command: paused.command }, changes);
  }
  return APPLIED;
}

/** In the order of the log, each once, whatever the ranges say. */
function carriedEvents(
  run: MachineRun,
  { kept, consumedThrough }: RunContinueAsNew,
  changes: BatchChanges,
): Entry<Carried>[] {
  const carried: Entry<Carried>[] = [];
  let next = 0;
  const ranges = [...kept, { from: consumedThrough + 1, through: run.lastSeq }];
  for (const { from, through } of ranges.toSorted((one, other) => one.from - other.from)) {
    const last = Math.min(through, run.lastSeq);
    for (next = Math.max(next, from); next <= last; next += 1) {
      const entry = eventAt(run, next, changes);
      if (isCarried(entry)) carried.push(entry);
    }
  }
  return carried;
}

function eventAt(run: MachineRun, seq: number, changes: BatchChanges): Entry {
  const row = run.tail?.row(seq) ?? changes.get(historyKey(run, seq));
  invariant(row !== undefined, () => `event ${seq} of ${run.workflowId} is missing`);
  const { command } = decodeHistoryRecord(row);
  return copyOf({ command, machineTime: changes.machineTime });
}

/** False for what the run did itself. */
function isCarried(entry: Entry): entry is Entry<Carried> {
  const { type } = entry.command;
  return type === "Signal" || type === "Update" || type === "Cancel";
}
