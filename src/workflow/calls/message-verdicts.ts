/**
 * MessageVerdicts decides on the leader which messages a run that was cut short has handled (machine/unhandled.ts). It asks the run's
 * function if that is live when the run ends, and otherwise replays the run once. A run that an earlier release has ended is replayed when
 * one of its messages is sent again.
 */

import {
  QueryFailedError,
  WorkflowNotRegisteredError,
  WorkflowStuckError,
} from "../../errors/index.ts";
import type { RunEndedEffect } from "../../machine/effects.ts";
import type { RunView } from "../../machine/machine.ts";
import { mayHoldUnhandled } from "../../machine/unhandled.ts";
import { LEVELS } from "../../model/base/levels.ts";
import { SCHEDULE_WORKFLOW } from "../../model/base/names.ts";
import { encodeCommand } from "../../model/commands/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import {
  allDueVerdicts,
  parseStatusKey,
  type RunName,
  verdictKey,
} from "../../model/state/state-keys.ts";
import { type MessageVerdict, verdictOf } from "../execution/unhandled.ts";
import type { RunSlot } from "../leader/run-slot.ts";
import type { GroupParts } from "./call-context.ts";
import type { QueryCalls } from "./query-calls.ts";

/** What this leader knew of a run when it ended. */
interface Known {
  /** No function has acted on the events after this seq. */
  readonly dispatchedThrough: number;
  /** Null unless the function was live. */
  readonly verdict: MessageVerdict | null;
  /** True if a replay would block or crash this node. */
  readonly isStuck: boolean;
}

/** Number of runs that are replayed at a time, so that their verdicts share a flush. */
const LANES = 8;

const NOTHING_KNOWN: Known = { dispatchedThrough: Infinity, verdict: null, isStuck: false };

/** The verdicts of one group. */
export class MessageVerdicts {
  readonly #parts: GroupParts;
  readonly #queries: QueryCalls;
  /** By run id: the facts of the runs that wait for their turn, and the verdicts in progress. */
  readonly #known = new Map<string, Known>();
  readonly #deciding = new Map<string, Promise<void>>();
  /** The last task of each lane. A caller that waits for a verdict needs no lane. */
  readonly #lanes: Promise<unknown>[] = Array.from({ length: LANES }, () => Promise.resolve());

  constructor(parts: GroupParts, queries: QueryCalls) {
    this.#parts = parts;
    this.#queries = queries;
  }

  /** True if this node leads, and an ended run has no verdict. */
  isDue(run: RunView): boolean {
    const { applyLoop, proposals } = this.#parts;
    const mayPropose = applyLoop.term !== null && proposals.knownLevel >= LEVELS.unhandledMessages;
    return mayPropose && mayHoldUnhandled(run);
  }

  /** Called when a run has ended on the leader. */
  runEnded({ run, status }: RunEndedEffect, slot: RunSlot | undefined): void {
    if (status === "continuedAsNew" || (status === "completed" && !run.cancelRequested)) return;
    const { executor = null, progress } = slot ?? {};
    const isLive = progress?.state === "live" && executor?.state === "idle";
    // Under earlier rules, only its function or its history tells whether a run has messages.
    const mayHave = isLive
      ? executor.signals.hasReceived
      : slot !== undefined || status === "timedOut";
    if (!run.is("hasMessages") && !mayHave) return;
    const isCompleted = status === "completed";
    const known = {
      dispatchedThrough: progress?.dispatchedThrough ?? Infinity,
      verdict: isLive
        ? verdictOf(executor, { isCompleted, inheritedThrough: progress.inheritedThrough })
        : null,
      isStuck: executor?.blockedBy instanceof WorkflowStuckError || this.#isSuspect(run),
    };
    const { workflowId, runNumber, runId } = run;
    this.#known.set(runId.join(), known);
    const decide = (): Promise<unknown> =>
      this.#decideIfDue({ workflowId, runNumber }).finally(() => this.#known.delete(runId.join()));
    if (isLive) void decide();
    else this.#enqueue(decide);
  }

  /** Called when this node has become the leader: decides what earlier leaders have left. */
  leads(): void {
    const { overlay } = this.#parts.applyLoop;
    const decideAll = async (): Promise<void> => {
      for await (const page of overlay.scan(allDueVerdicts())) {
        const runs = page.map(({ key }) => parseStatusKey(key.slice(verdictKey("").length)));
        for (const run of runs) this.#enqueue(() => this.#decideIfDue(run));
      }
    };
    this.#enqueue(() =>
      decideAll().catch(() => {
        // This node is closing.
      }),
    );
  }

  #enqueue(task: () => Promise<unknown>): void {
    this.#lanes.push((this.#lanes.shift() ?? Promise.resolve()).then(task));
  }

  /** Resolves when the verdict is stored, or cannot be. Never rejects. */
  decide(run: RunView): Promise<void> {
    const key = run.runId.join();
    const deciding =
      this.#deciding.get(key) ??
      this.#store(run, this.#known.get(key) ?? NOTHING_KNOWN)
        .catch(() => {
          // The run is being deleted, or this node is closing.
        })
        .finally(() => this.#deciding.delete(key));
    this.#deciding.set(key, deciding);
    return deciding;
  }

  /** Never rejects. */
  async #decideIfDue({ workflowId, runNumber }: RunName): Promise<void> {
    const { applyLoop } = this.#parts;
    try {
      await applyLoop.loaded();
      const run =
        applyLoop.term === null ? undefined : applyLoop.machine.findRun(workflowId, runNumber);
      if (run !== undefined && this.isDue(run)) await this.decide(run);
    } catch {
      // This node is closing. The next leader finds the run in the index.
    }
  }

  #isSuspect(run: RunName): boolean {
    return this.#parts.guard.suspicionOf(run) !== null;
  }

  async #store(run: RunView, known: Known): Promise<void> {
    const { applyLoop, proposals } = this.#parts;
    const verdict = known.verdict ?? (await this.#replayed(run, known));
    const { term } = applyLoop;
    if (verdict === null || term === null) return;
    const { workflowId, runNumber, runId } = run;
    // The run of a schedule is in no list, so nobody could dismiss it.
    const isReported =
      proposals.knownLevel >= LEVELS.unknownMessages && run.workflowName !== SCHEDULE_WORKFLOW;
    const unknown = isReported ? verdict.unknown : undefined;
    const { unhandled } = verdict;
    const command = encodeCommand({
      type: "RunUnhandled",
      workflowId,
      runNumber,
      runId,
      unhandled,
      unknown,
    });
    await new Promise((proposalSettled) => {
      proposals.propose(command, term, "engine", { proposalSettled });
    });
  }

  /** Returns null if there is nothing to store. */
  async #replayed(run: RunView, known: Known): Promise<MessageVerdict | null> {
    const { proposals, logger } = this.#parts;
    const events = await this.#queries.eventsOf(run);
    if (!events.some(({ command: { type } }) => type === "Signal" || type === "Update"))
      return null;
    // A function has been idle after this event.
    const passed = Math.max(
      events.slice(0, -1).findLast(isOutcome)?.seq ?? -1,
      run.suspendedThrough ?? -1,
    );
    const through = Math.min(Math.max(known.dispatchedThrough, passed), run.historyLength);
    const unseen = { from: through + 1, through: run.historyLength };
    const replayed = known.isStuck || this.#isSuspect(run) ? null : await this.#replay(run);
    if (replayed !== null) {
      const unknown = replayed.unknown?.filter(({ from }) => from <= through);
      return { unhandled: [...replayed.unhandled, unseen], unknown };
    }
    const { workflowId, runNumber } = run;
    logger.warn(
      { workflowId, runNumber },
      "cannot replay an ended run to find its unhandled messages; one that is sent again with its id may count as a duplicate",
    );
    if (proposals.knownLevel < LEVELS.unknownMessages) return null;
    return { unhandled: [unseen], unknown: [{ from: passed + 1, through }] };
  }

  /** Returns null if no node has code that fits the run. */
  #replay(run: RunView): Promise<MessageVerdict | null> {
    return this.#queries.verdictOf(run).catch((error: unknown) => {
      if (error instanceof QueryFailedError || error instanceof WorkflowNotRegisteredError)
        return null;
      throw error;
    });
  }
}

/** True for an event that a leader records for a function. */
function isOutcome({ command: { type } }: RunEvent): boolean {
  return ["Checkpoint", "StepAttemptFailed", "Sent", "UpdateCompleted", "AttributesSet"].includes(
    type,
  );
}
