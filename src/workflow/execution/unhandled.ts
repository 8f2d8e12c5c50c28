/**
 * Finds the messages that a run's function has received but not handled, for the verdict on a run that was cut short. Their senders may
 * repeat them (machine/unhandled.ts), so a message that may have had an effect must never count as unhandled. If this node cannot tell, the
 * message is "unknown", and left to an operator.
 */

import type { RunUnhandled, SeqRange } from "../../model/commands/command.ts";
import type { ContextHost } from "./context/context-host.ts";
import type { Operation } from "./operation.ts";
import type { Scope } from "./scope.ts";
import type { EventPosition } from "./signals.ts";
import { WORK_KINDS } from "./work-kinds.ts";

/** The messages of an ended run that do not count as handled. */
export type MessageVerdict = Pick<RunUnhandled, "unhandled" | "unknown">;

/**
 * The messages that handlers and waits have got, as long as none of their work is known to have started. The work of a message is the
 * steps and calls to other runs that the function makes in the turn in which it gets the message. A turn is named by its event's seq.
 */
export class TakenMessages {
  #newest: { readonly turn: number; readonly seqs: number[] } | null = null;
  readonly #unstarted = new Map<number, readonly number[]>();
  /** The newest turn of which some work has started. That work may have used the messages of all earlier turns. */
  #startedTurn = -1;
  /** In a fork: the newest turn with a step that an earlier run may have started. Messages up to it are unknown rather than unhandled. */
  forkedTurn = -1;
  /** Seqs of the messages whose handlers have thrown a cancellation. They stay unhandled even if the work of later turns has started. */
  readonly cancelled: Set<number> = new Set();
  /**
   * Seqs of the updates that were answered after the run's cancellation. A fork replays what their handlers changed in memory and then
   * stops them, so a repeat would make that change twice.
   */
  readonly answered: Set<number> = new Set();

  taken(seq: number, turn: number): void {
    if (this.#newest?.turn === turn) this.#newest.seqs.push(seq);
    else this.#newest = { turn, seqs: [seq] };
  }

  created({ work, calledAfterSeq: turn }: Operation): void {
    if (work.type === "step" && work.mayHaveRun) this.forkedTurn = turn;
    if (this.#newest?.turn === turn && WORK_KINDS[work.type].hasEffect)
      this.#unstarted.set(turn, this.#newest.seqs);
  }

  /** Called when an operation has started or ended. If it acts outside of the run, the messages of its turn count as handled. */
  started({ work, calledAfterSeq: turn }: Operation): void {
    if (!WORK_KINDS[work.type].hasEffect) return;
    this.#unstarted.delete(turn);
    this.#startedTurn = Math.max(this.#startedTurn, turn);
  }

  /**
   * Returns the messages whose work this executor has not seen start. A message is left out if the work of a later turn has started, which
   * may have used what the message left in memory, unless its own handler was cancelled.
   */
  *unstarted(): Iterable<{ readonly seq: number; readonly turn: number }> {
    for (const [turn, seqs] of this.#unstarted)
      for (const seq of seqs)
        if (turn > this.#startedTurn || this.cancelled.has(seq)) yield { seq, turn };
  }
}

/** Records that a handler or a wait has got a message. */
export function noteTaken({ operations, consumedThrough }: ContextHost, seq: number): void {
  (operations.messages ??= new TakenMessages()).taken(seq, consumedThrough);
}

/** Returns the consumed messages that no handler or wait has got, or whose handler was cancelled before it could act. */
export function unhandledIn({ continuation, signals }: ContextHost): SeqRange[] {
  const taken = [signals.cancelledCalls ?? [], signals.validating ?? []].flat();
  return [...continuation.deferredEvents(), ...taken.map(rangeOf)];
}

/**
 * Returns the verdict for a run that has ended. Work of the turns up to `inheritedThrough` may have started without this executor noticing,
 * so their messages are unknown rather than unhandled. A replay has noticed nothing, and passes Infinity.
 */
export function verdictOf(
  executor: ContextHost,
  { isCompleted, inheritedThrough }: { isCompleted: boolean; inheritedThrough: number },
): MessageVerdict {
  const { call, consumedThrough, operations, run } = executor;
  const unseen = { from: call.isCalled ? consumedThrough + 1 : 0, through: run.historyLength };
  const [unhandled, unknown] = [[...unhandledIn(executor), unseen], [] as SeqRange[]];
  const unknownThrough = Math.max(inheritedThrough, operations.messages?.forkedTurn ?? -1);
  // The result of a completed run may depend on any message that the function got, so all of those count as handled.
  for (const { seq, turn } of isCompleted ? [] : (operations.messages?.unstarted() ?? [])) {
    if (turn <= unknownThrough) unknown.push(rangeOf(seq));
    else if (!operations.messages?.answered.has(seq)) unhandled.push(rangeOf(seq));
  }
  return { unhandled, unknown };
}

function rangeOf(seq: number): SeqRange {
  return { from: seq, through: seq };
}

/**
 * Calls a handler, and notes if it is cancelled before it can have had an effect. That is so if it throws the cancellation before any
 * further event, or at a Cancel that was delivered together with its message, as after a pause.
 *
 * Returns the handler's own promise: a derived one would add a microtask, and could change the order in which histories replay.
 */
export function callHandler<T>(
  executor: ContextHost,
  scope: Scope,
  { seq }: EventPosition,
  call: () => T,
): T {
  const { consumedThrough, signals, operations } = executor;
  const isLate = scope.cancelledBy !== null || executor.run.cancelRequested;
  noteTaken(executor, seq);
  const result = call();
  if (!(result instanceof Promise)) return result;
  result.catch((error: unknown) => {
    if (error !== scope.cancelledBy) return;
    const { seq: cancelSeq, heldFrom = Infinity } = executor.continuation.consumedCancel ?? {};
    const wasDeferred = executor.consumedThrough === cancelSeq && consumedThrough >= heldFrom;
    if (isLate && (wasDeferred || executor.consumedThrough === consumedThrough))
      (signals.cancelledCalls ??= []).push(seq);
    else operations.messages?.cancelled.add(seq);
  });
  return result;
}
