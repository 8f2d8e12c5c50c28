/**
 * RunEnds ends runs as their leader: it proposes how a function has ended once that has seen everything.
 *
 * Invariant: a signal that was accepted is not lost. When one has come behind what the function had seen, the state does not end the run:
 * the function sees it, its handlers do their work, and the end is proposed again.
 */
import type { Command } from "../../model/command.ts";
import { failureOf } from "../../model/failure.ts";
import { isPromiseKey } from "../../model/operation-key.ts";
import { REPLAY_RULES_LEVEL } from "../../model/replay-rules.ts";
import type { Logger } from "../../util/logger.ts";
import type { RunExecutor } from "../execution/executor.ts";
import { isAwaited, isHeard } from "../execution/hearing.ts";
import type { ContinuedEnding, FunctionEnding, RunEndingCommand } from "../execution/run-ending.ts";
import { refOf } from "./drive.ts";
import { leftoversOf, warnOfLeftovers, warnOfLostEnd } from "./leftovers.ts";
import { NextStarts, type NextStartsOptions } from "./next-starts.ts";
import type { ProposalOutcome, ProposalOwner } from "./proposals.ts";
import type { RunSlot } from "./run-slot.ts";

/** What it needs of the driver. */
export interface RunEndsHost {
  readonly term: number | null;
  readonly logger: Logger;
  /** The level of commands that all members know. */
  readonly knownLevel: number;
  proposeOwn(slot: RunSlot, command: Command, owner: ProposalOwner): void;
}

/** Ends the runs of one group. */
export class RunEnds {
  readonly #host: RunEndsHost;
  readonly #nextStarts: NextStarts;

  constructor(host: RunEndsHost, options: NextStartsOptions) {
    this.#host = host;
    this.#nextStarts = new NextStarts(options);
  }

  /** True when the run is about to end: nothing that its function has left behind is driven any more. */
  maybeEnd(slot: RunSlot, executor: RunExecutor): boolean {
    // A paused run ends when it goes on.
    if (slot.isPaused) return executor.ending !== null;
    const ending = executor.ending ?? this.#endingInVain(slot, executor);
    if (ending === null) {
      const { call, continuation } = executor;
      // The next run takes what still comes.
      if (call.isCalledLate && continuation.next === null) this.#close(slot, executor);
      return false;
    }
    const { term } = this.#host;
    if (executor.lead.endingProposedIn === term) return true;
    executor.lead.endingProposedIn = term;
    if (ending.type === "RunContinueAsNew") void this.#continue(slot, executor, ending);
    else this.#propose(slot, executor, ending);
    return true;
  }

  #propose(slot: RunSlot, executor: RunExecutor, ending: RunEndingCommand): void {
    const knowsAllSeen = this.#host.knownLevel >= REPLAY_RULES_LEVEL;
    const allSeen = ending.allSeen === true && knowsAllSeen;
    const { consumedThrough } = executor;
    const command: RunEndingCommand = { ...ending, consumedThrough, allSeen };
    const leftovers = leftoversOf(executor);
    this.#host.proposeOwn(slot, command, {
      proposalSettled: (outcome) => {
        if (outcome.type !== "committed") return;
        if (isNotReached(outcome)) this.#again(slot, executor);
        else warnOfLeftovers(slot.run, leftovers, this.#host.logger);
      },
    });
  }

  /** What comes while the command is on its way goes on with the next run. */
  async #continue(slot: RunSlot, executor: RunExecutor, ending: ContinuedEnding): Promise<void> {
    const { term } = this.#host;
    const { workflowId, runId } = ending;
    try {
      const made = this.#nextStarts.of(slot, ending, this.#host.knownLevel);
      const start = made instanceof Promise ? await made : made;
      // It may have taken long.
      if (this.#host.term !== term || slot.executor !== executor) return;
      const { consumedThrough, continuation } = executor;
      const seen = { consumedThrough, kept: continuation.kept() };
      const command = { type: "RunContinueAsNew", workflowId, runId, ...seen, start } as const;
      const leftovers = { ...leftoversOf(executor), signals: [] };
      this.#host.proposeOwn(slot, command, {
        proposalSettled: ({ type }) => {
          if (type !== "committed") return;
          warnOfLeftovers(slot.run, leftovers, this.#host.logger);
          warnOfLostEnd(slot.run, ending.lost, this.#host.logger);
        },
      });
    } catch (error) {
      if (this.#host.term !== term || slot.executor !== executor) return;
      const { consumedThrough } = executor;
      const failure = failureOf(error);
      const command = { type: "RunFail", workflowId, runId, failure, consumedThrough } as const;
      this.#propose(slot, executor, { ...command, allSeen: true });
    }
  }

  /** Something had come that the function had not seen. It may have seen it by now. */
  #again(slot: RunSlot, executor: RunExecutor): void {
    executor.lead.endingProposedIn = null;
    this.#lookAgain(slot, executor);
  }

  /** Unless a turn is coming, behind which this is looked at anyway. */
  #lookAgain(slot: RunSlot, executor: RunExecutor): void {
    if (slot.executor !== executor || !executor.lead.isLive) return;
    if (executor.state === "idle" && executor.consumedThrough === slot.run.lastSeq) {
      this.maybeEnd(slot, executor);
    }
  }

  /** Signals that go on coming keep no run alive whose function has returned. */
  #close(slot: RunSlot, executor: RunExecutor): void {
    const { term, knownLevel } = this.#host;
    if (slot.run.is("closing") || slot.closingIn === term || knownLevel < REPLAY_RULES_LEVEL) {
      return;
    }
    slot.closingIn = term;
    this.#host.proposeOwn(
      slot,
      { type: "RunClosing", ...refOf(slot) },
      {
        proposalSettled: ({ type }) => {
          if (type === "committed") this.#lookAgain(slot, executor);
        },
      },
    );
  }

  /** How a run ends whose function has, while handlers wait for nothing but signals, of which none comes any more. */
  #endingInVain(slot: RunSlot, executor: RunExecutor): FunctionEnding | null {
    if (!slot.run.is("closing") || executor.consumedThrough < slot.run.lastSeq) return null;
    return waitsForSignalsOnly(executor) ? executor.call.endWithoutHandlers() : null;
  }
}

/** True when handlers are at work, and all there is to wait for is a signal, or what only signals can change. */
function waitsForSignalsOnly({ state, signals, operations }: RunExecutor): boolean {
  if (state !== "idle" || signals.running === 0 || operations.awaitable === 0) return false;
  for (const { key, work, promise } of operations.pending()) {
    // What has lost a race is waited for by nobody.
    if (work.type !== "wait" && isHeard(promise)) return false;
    // It is settled until the run ends.
    if (isPromiseKey(key) && isAwaited(promise)) return false;
  }
  return true;
}

function isNotReached(outcome: ProposalOutcome & { readonly type: "committed" }): boolean {
  const { result } = outcome;
  return result.type === "ignored" && result.reason === "notReached";
}
