/**
 * Recognizes the continuations and forks that releases through 0.5.0 applied wrongly. Later
 * releases set `isCorrected` in such a command, and apply repeats the mistakes only without it:
 * - A message that a fork has copied to another workflow id still names the old id, and those
 *   releases look for its request there.
 * - A second fork may retain an update's request (`heldBy`), and they expect that fork to be the
 *   active run.
 * - They list a fork's source among the ended runs that owe something although it is still active,
 *   and never remove that row.
 * - They leave the id of an answered update with the first of several forks.
 *
 * The first three could stop a node, after which its directory may need torn-save.ts.
 */

import type { BatchChanges } from "../machine/base/batch-changes.ts";
import { acceptedRequest } from "../machine/base/requests.ts";
import { findRun, type RunView } from "../machine/base/run-view.ts";
import { isWhole } from "../machine/forks/forks.ts";
import { messagesIn } from "../machine/runs/unhandled.ts";
import type {
  Command,
  RunContinueAsNew,
  RunFork,
  Signal,
  Update,
} from "../model/commands/command.ts";

/** True if a release through 0.5.0 may have stopped at the command. */
export function wasMisapplied(command: Command, state: BatchChanges): boolean {
  if (command.type === "RunContinueAsNew") return carriesCopy(command, state);
  const fork = command.type === "ChildAdopt" ? command.resume?.fork : command;
  return fork?.type === "RunFork" && needsCorrection(fork, state);
}

function carriesCopy(
  { workflowId, kept, consumedThrough }: RunContinueAsNew,
  state: BatchChanges,
): boolean {
  const run = findRun(state, workflowId, null);
  if (run?.status !== "running") return false;
  const ranges = [...kept, { from: consumedThrough + 1, through: Infinity }];
  return [...messagesIn(run, ranges, state).values()].some(
    (message) =>
      namesOtherId(message, run) || acceptedRequest(message, run, state)?.heldBy !== undefined,
  );
}

function needsCorrection(fork: RunFork, state: BatchChanges): boolean {
  const { workflowId, runNumber, copiedThrough } = fork.start.forkedFrom;
  const source = findRun(state, workflowId, runNumber);
  if (source === undefined || !isWhole(source, fork)) return false;
  if (workflowId !== fork.workflowId)
    return source.status === "running" && source.leftParked !== undefined;
  const ranges = [{ from: 1, through: copiedThrough }, ...fork.kept];
  return [...messagesIn(source, ranges, state).values()].some((message) => {
    if (namesOtherId(message, source)) return true;
    const request = message.type === "Update" ? acceptedRequest(message, source, state) : undefined;
    // An unanswered update needs the correction if its request has `heldBy`. If the source is not
    // the first run of its workflow id, the request may get that before this fork is applied, from
    // a fork of an earlier run that is ahead in the log.
    return (
      request !== undefined &&
      request.answerSeq === undefined &&
      (runNumber > 1 || request.heldBy !== undefined)
    );
  });
}

/** True for a message from another workflow id whose request is retained with a run. */
function namesOtherId({ type, workflowId, keepId }: Signal | Update, run: RunView): boolean {
  return workflowId !== run.workflowId && (type === "Update" || keepId === true);
}
