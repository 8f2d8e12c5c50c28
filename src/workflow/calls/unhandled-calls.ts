/**
 * UnhandledCalls defers a repeated message until the ended run that has its id has a verdict (message-verdicts.ts). It also lets a
 * signal into a history that waiting messages have filled, if the run waits for it.
 */

import type { RunView } from "../../machine/machine.ts";
import { historyLimitStatus } from "../../model/base/limits.ts";
import { firstMessage } from "../../model/commands/call-commands.ts";
import type { Command, Signal, Update } from "../../model/commands/command.ts";
import type { RunExecutor } from "../execution/executor.ts";
import type { GroupParts } from "./call-context.ts";
import type { MessageVerdicts } from "./message-verdicts.ts";

/** The unhandled messages of one group. */
export class UnhandledCalls {
  readonly #parts: GroupParts;
  readonly #verdicts: MessageVerdicts;

  constructor(parts: GroupParts, verdicts: MessageVerdicts) {
    this.#parts = parts;
    this.#verdicts = verdicts;
  }

  /** True if a call must go through `admit` before it is proposed. */
  concerns(call: Command): boolean {
    return this.#isTooEarly(call) || this.#undecidedRunOf(call) !== undefined || this.#isFull(call);
  }

  /** Resolves with the call to propose. Never rejects. */
  async admit<C extends Command>(call: C): Promise<C> {
    const { applyLoop, engine } = this.#parts;
    if (this.#isTooEarly(call)) await applyLoop.caughtUp().catch(() => null);
    const undecided = this.#undecidedRunOf(call);
    if (undecided !== undefined) await this.#verdicts.decide(undecided);
    if (!this.#isFull(call)) return call;
    const run = applyLoop.machine.targetRun(call);
    // The messages that wait do not count, as for the run's own operations. Its limit applies to the rest.
    const fits = ({ signals, run: size }: RunExecutor): boolean => {
      const waiting = signals.backlog(true);
      const historyLength = size.historyLength - waiting.historyLength;
      const rest = { historyLength, historyBytes: size.historyBytes - waiting.historyBytes };
      const status = historyLimitStatus(rest, call, call.payload.length + SIGNAL_BYTES_MAX);
      return waiting.historyLength > 0 && status !== "full" && signals.isAwaited(call.name);
    };
    const response = run && (await engine.query(run, fits).catch(() => null));
    await engine.afterTurn();
    const isAwaited = response?.type === "answered" && response.answer;
    return isAwaited ? { ...call, historyEventsMax: 0, historyBytesMax: 0 } : call;
  }

  /** True if a new leader may not have applied the end of the run that has the id of a call's message. */
  #isTooEarly(call: Command): boolean {
    const { term, dispatchTerm } = this.#parts.applyLoop;
    return term !== dispatchTerm && messageWithId(call) !== undefined;
  }

  /** Returns the ended run that has accepted the id of a call's message, if it may not have handled it. */
  #undecidedRunOf(call: Command): RunView | undefined {
    const { machine } = this.#parts.applyLoop;
    if (call.type === "RunFork") {
      // A fork retains the ids of the cancelled updates that it drops, unless they are free.
      const { workflowId, runNumber } = call.start.forkedFrom;
      const source = machine.findRun(workflowId, runNumber);
      return source?.cancelRequested === true && this.#verdicts.isDue(source) ? source : undefined;
    }
    const message = messageWithId(call);
    if (message === undefined) return undefined;
    const first = machine.requestResult(message);
    if (first?.type !== "call" || first.outcome !== "done") return undefined;
    const run = machine.findRun(message.workflowId, first.runNumber);
    return run && this.#verdicts.isDue(run) ? run : undefined;
  }

  #isFull(call: Command): call is Signal {
    if (call.type !== "Signal") return false;
    const run = this.#parts.applyLoop.machine.activeRun(call.workflowId);
    return (
      run !== undefined &&
      historyLimitStatus(run, call, call.payload.length + SIGNAL_BYTES_MAX) === "full"
    );
  }
}

/** Returns the signal or update of a call, if its sender has chosen the id. */
function messageWithId(call: Command): Signal | Update | undefined {
  const message = call.type === "RunStart" ? firstMessage(call) : call;
  const isMessage = message?.type === "Signal" || message?.type === "Update";
  return isMessage && message.keepId === true ? message : undefined;
}

/** Upper limit for the size of a Signal without its payload. */
const SIGNAL_BYTES_MAX = 1024;
