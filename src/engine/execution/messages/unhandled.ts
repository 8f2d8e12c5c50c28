/**
 * Finds the messages that a run's function has received but not handled, for the verdict on a run
 * that was cut short. Their senders may repeat them (machine/runs/unhandled.ts), so a message that
 * may have had an effect must never count as unhandled. If this node cannot tell, the message is
 * "unknown", and left to an operator. verdict-rules.ts decides those that the function has acted
 * on.
 */

import type { RunStatusName } from "../../../model/base/names.ts";
import type { UnhandledReason } from "../../../model/base/unhandled-reason.ts";
import type { RunUnhandled, SeqRange } from "../../../model/commands/command.ts";
import type { MessageRange } from "../../../model/commands/fields/message-ranges.ts";
import { isOnly } from "../../../model/failures/failure.ts";
import type { Scope } from "../operations/scope.ts";
import type { MessagesHost } from "./messages-host.ts";
import type { ReceivedSignal } from "./signals.ts";
import { TakenMessages } from "./taken-messages.ts";

/** The messages of an ended run that do not count as handled. */
export type MessageVerdict = Pick<RunUnhandled, "unhandled" | "unknown">;

/**
 * Returns the tracker of a run's messages. It is created at the first message, so that other runs
 * pay nothing for it.
 */
export function messagesOf(executor: MessagesHost): TakenMessages {
  return (executor.signals.taken ??= new TakenMessages(executor));
}

/**
 * Returns the consumed messages that no handler or wait has got, or whose handler was cancelled
 * before it could act.
 */
export function unhandledIn({ continuation, signals }: MessagesHost): MessageRange[] {
  const { cancelledCalls, validating } = signals;
  const waiting = continuation.deferredEvents();
  if (validating !== null) waiting.push(rangeOf(validating));
  return [
    ...because("neverReceived", waiting),
    ...because("handlerCancelled", (cancelledCalls ?? []).map(rangeOf)),
  ];
}

/**
 * Returns the messages that a run which continues as new neither finishes nor passes on: all that
 * verdict-rules.ts would list. They share one reason, because each of them is unknown whatever its
 * rule says: the next run's input may contain what it has changed. A graph passes on all its work.
 */
export function unfinishedIn({ call, signals }: MessagesHost): MessageRange[] {
  if (call.graph !== null) return [];
  const judged = [...(signals.taken?.judge("continuedAsNew", -1) ?? [])];
  const left = judged.map(([range]) => range);
  return because("continuedAsNew", [...left, ...(signals.cancelledCalls ?? []).map(rangeOf)]);
}

/**
 * Returns the verdict for a run that has ended. Work of the turns up to `inheritedThrough` may have
 * started without this executor noticing, so their messages are unknown rather than unhandled. A
 * replay cannot notice the start of any work, so its caller passes Infinity.
 */
export function verdictOf(
  executor: MessagesHost,
  { status, inheritedThrough }: { status: RunStatusName; inheritedThrough: number },
): MessageVerdict {
  const { call, consumedThrough, run, signals } = executor;
  const unseen = { from: call.isCalled ? consumedThrough + 1 : 0, through: run.historyLength };
  const unhandled = [...unhandledIn(executor), ...because("neverReceived", [unseen])];
  const verdict = { unhandled, unknown: [] as MessageRange[] };
  const listed = new Set(signals.cancelledCalls);
  for (const [range, fate] of signals.taken?.judge(status, inheritedThrough) ?? []) {
    if (!listed.has(range.from)) verdict[fate].push(range);
  }
  return verdict;
}

function because(reason: UnhandledReason, ranges: readonly SeqRange[]): MessageRange[] {
  return ranges.map(({ from, through }) => ({ from, through, reason }));
}

function rangeOf(seq: number): SeqRange {
  return { from: seq, through: seq };
}

/**
 * Calls a handler, and notes if it is cancelled before it can have had an effect. That is so if it
 * throws the cancellation before any further event, or at a Cancel that was delivered together with
 * its message, as after a pause.
 *
 * Returns the handler's own promise: a derived one would add a microtask, and could change the
 * order in which histories replay.
 */
export function callHandler<T>(
  executor: MessagesHost,
  scope: Scope,
  received: ReceivedSignal,
  call: () => T,
): T {
  executor.continuation.maybeBlock(received.name);
  const { consumedThrough, signals } = executor;
  const isLate = scope.cancelledBy !== null || executor.run.cancelRequested;
  const messages = messagesOf(executor);
  const message = messages.taken(received, scope, received.requestId !== undefined);
  const returned = (): void => messages.handlerEnded(message, scope.path, "returned");
  const threw = (error: unknown): void => {
    // A cancelled handler may wrap the cancellation in any error.
    messages.handlerEnded(message, scope.path, scope.cancelledBy ? "cancelled" : "failed");
    if (!isOnly(error, scope.cancelledBy, executor.call.rules)) return;
    const { seq: cancelSeq, heldFrom = Infinity } = executor.continuation.consumedCancel ?? {};
    const wasDeferred = executor.consumedThrough === cancelSeq && consumedThrough >= heldFrom;
    if (isLate && (wasDeferred || executor.consumedThrough === consumedThrough))
      (signals.cancelledCalls ??= []).push(received.seq);
  };
  messages.calling = message;
  try {
    const result = call();
    if (result instanceof Promise) result.then(returned, threw);
    else returned();
    return result;
  } catch (error) {
    threw(error);
    throw error;
  } finally {
    messages.calling = null;
  }
}
