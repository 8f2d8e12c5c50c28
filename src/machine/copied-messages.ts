/**
 * Finds the continuations and forks that take over a message which an earlier fork has copied. Releases through 0.5.0 move the request of
 * such a message wrongly, and may stop:
 * - A copy under another workflow id still names the old id, and they look for its request there.
 * - A second fork may retain an update's request (`heldBy`), and they expect that fork to be the active run.
 *
 * The leader sets `movesCopies` in these commands, whichever node has planned them. That field makes `moveRequest` handle both cases, and
 * its command level keeps the command out of the log while such a release is a member.
 */
import type {
  Command,
  RunContinueAsNew,
  RunFork,
  Signal,
  Update,
} from "../model/commands/command.ts";
import type { BatchChanges } from "./batch-changes.ts";
import { isWhole } from "./forks.ts";
import { acceptedRequest } from "./requests.ts";
import { findRun, type RunView } from "./run-view.ts";
import { messagesIn } from "./unhandled.ts";

/** Returns the command with `movesCopies` if it needs that, and otherwise the same object. It only reads `state()`. */
export function withCopiesMarked(command: Command, state: () => BatchChanges): Command {
  if (command.type === "RunContinueAsNew" && carriesCopy(command, state()))
    return { ...command, movesCopies: true };
  if (command.type === "RunFork" && forksCopy(command, state()))
    return { ...command, movesCopies: true };
  if (
    command.type === "ChildAdopt" &&
    command.resume?.fork &&
    forksCopy(command.resume.fork, state())
  )
    return { ...command, resume: { fork: { ...command.resume.fork, movesCopies: true } } };
  return command;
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

function forksCopy(fork: RunFork, state: BatchChanges): boolean {
  const { workflowId, runNumber, copiedThrough } = fork.start.forkedFrom;
  const source = findRun(state, workflowId, runNumber);
  if (workflowId !== fork.workflowId || source === undefined || !isWhole(source, fork))
    return false;
  const ranges = [{ from: 1, through: copiedThrough }, ...fork.kept];
  return [...messagesIn(source, ranges, state).values()].some((message) => {
    if (namesOtherId(message, source)) return true;
    const request = message.type === "Update" ? acceptedRequest(message, source, state) : undefined;
    // Any open update of a later run counts, because a fork of an earlier one that sets `heldBy` may be ahead in the log.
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
