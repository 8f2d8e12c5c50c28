/**
 * UnhandledCalls is the leader's side of machine/unhandled.ts. It replays a run that was cut short, to find the messages that it has not
 * handled: at once if the run may need attention for them, and otherwise when one of its ids is sent again or it is forked. It also lets a
 * signal into a history that waiting messages have filled, if the run waits for it.
 */
import type { RunEndedEffect } from "../../machine/effects.ts";
import type { RunView } from "../../machine/machine.ts";
import { mayHoldUnhandled } from "../../machine/unhandled.ts";
import { LEVELS } from "../../model/base/levels.ts";
import { historyLimitStatus } from "../../model/base/limits.ts";
import { firstMessage } from "../../model/commands/call-commands.ts";
import {
  type Command,
  encodeCommand,
  type Signal,
  type Update,
} from "../../model/commands/command.ts";
import type { RunExecutor } from "../execution/executor.ts";
import { outcomeOfEnd } from "../execution/run-ending.ts";
import type { CallDependencies } from "./proposed-call.ts";
import type { QueryCalls, QueryCallsOptions } from "./query-calls.ts";

type Options = CallDependencies & Pick<QueryCallsOptions, "engine" | "logger">;

/** The unhandled messages of one group. */
export class UnhandledCalls {
  readonly #options: Options;
  readonly #queries: QueryCalls;
  /** The replays in progress, by run id. */
  readonly #replays = new Map<string, Promise<void>>();
  /** Runs that have just ended are replayed one at a time. */
  #queue: Promise<void> = Promise.resolve();

  constructor(options: Options, queries: QueryCalls) {
    this.#options = options;
    this.#queries = queries;
  }

  /** True if a call must go through `admit` before it is proposed. */
  concerns(call: Command): boolean {
    return this.#isTooEarly(call) || this.#holderOf(call) !== undefined || this.#isFull(call);
  }

  /** Resolves with the call to propose. Never rejects. */
  async admit<C extends Command>(call: C): Promise<C> {
    const { applyLoop, engine } = this.#options;
    if (this.#isTooEarly(call)) await applyLoop.caughtUp().catch(() => null);
    const holder = this.#holderOf(call);
    const mayHold =
      holder &&
      (call.type !== "RunFork" || (await this.#queries.hasMessages(holder).catch(() => false)));
    if (holder && mayHold) await this.#freeIds(holder);
    if (!this.#isFull(call)) return call;
    const run = applyLoop.machine.targetRun(call);
    // The messages that wait do not count, as for the run's own operations. Its limit holds for the rest.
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

  /** Called when a run has ended. */
  runEnded({ run: { workflowId, runNumber }, status, event: { command } }: RunEndedEffect): void {
    const { applyLoop } = this.#options;
    // The leader fails a full run without its function, and a RunFail of replay rules 2 frees only signals.
    const isUnreported =
      command.type === "RunFail" && (command.unhandled ?? !outcomeOfEnd(command));
    if (applyLoop.term === null || (status !== "timedOut" && !isUnreported)) return;
    this.#queue = this.#queue
      .then(async () => {
        await applyLoop.loaded();
        const run = applyLoop.machine.findRun(workflowId, runNumber);
        if (run !== undefined && this.#isOpen(run) && (await this.#queries.hasMessages(run)))
          await this.#freeIds(run);
      })
      .catch(() => {
        // The run is being deleted, or this node is closing.
      });
  }

  #isOpen(run: RunView): boolean {
    const { applyLoop, proposals } = this.#options;
    return (
      applyLoop.term !== null &&
      proposals.knownLevel >= LEVELS.unhandledMessages &&
      mayHoldUnhandled(run)
    );
  }

  /** True if a new leader may not have applied the end of the run that has the id of a call's message. */
  #isTooEarly(call: Command): boolean {
    const { term, dispatchTerm } = this.#options.applyLoop;
    return term !== dispatchTerm && messageWithId(call) !== undefined;
  }

  /** Returns the ended run that has accepted the id of a call's message, if it may not have handled it. */
  #holderOf(call: Command): RunView | undefined {
    const { machine } = this.#options.applyLoop;
    if (call.type === "RunFork") {
      // A fork retains the ids of the cancelled updates that it drops, unless they are free.
      const { workflowId, runNumber } = call.start.forkedFrom;
      const source = machine.findRun(workflowId, runNumber);
      return source?.cancelRequested === true && this.#isOpen(source) ? source : undefined;
    }
    const message = messageWithId(call);
    if (message === undefined) return undefined;
    const first = machine.requestResult(message);
    if (first?.type !== "call" || first.outcome !== "done") return undefined;
    const run = machine.findRun(message.workflowId, first.runNumber);
    return run && this.#isOpen(run) ? run : undefined;
  }

  #isFull(call: Command): call is Signal {
    if (call.type !== "Signal") return false;
    const run = this.#options.applyLoop.machine.activeRun(call.workflowId);
    return (
      run !== undefined &&
      historyLimitStatus(run, call, call.payload.length + SIGNAL_BYTES_MAX) === "full"
    );
  }

  #freeIds(run: RunView): Promise<void> {
    const key = run.runId.join();
    const replay =
      this.#replays.get(key) ?? this.#replay(run).finally(() => this.#replays.delete(key));
    this.#replays.set(key, replay);
    return replay;
  }

  async #replay(run: RunView): Promise<void> {
    const { applyLoop, proposals, logger } = this.#options;
    const { workflowId, runNumber, runId } = run;
    try {
      const unhandled = await this.#queries.unhandledOf(run);
      const command = encodeCommand({
        type: "RunUnhandled",
        workflowId,
        runNumber,
        runId,
        unhandled,
      });
      const { term } = applyLoop;
      if (term === null) return;
      await new Promise((proposalSettled) => {
        proposals.propose(command, term, "engine", { proposalSettled });
      });
    } catch (error) {
      logger.warn(
        { workflowId, runNumber, err: error },
        "cannot replay an ended run to find its unhandled messages; one that is sent again with its id counts as a duplicate",
      );
    }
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
