/** Finds the messages that a run's function has received but not handled. machine/unhandled.ts has the rule. */
import type { SeqRange } from "../../model/commands/command.ts";
import type { RunExecutor } from "./executor.ts";
import type { Scope } from "./scope.ts";
import type { EventPosition } from "./signals.ts";

/** Returns the consumed messages that no handler or wait has got, or whose handler was cancelled before it could act. */
export function unhandledIn({ continuation, signals }: RunExecutor): SeqRange[] {
  const taken = [signals.cancelledCalls ?? [], signals.validating ?? []].flat();
  return [...continuation.deferredEvents(), ...taken.map((seq) => ({ from: seq, through: seq }))];
}

/**
 * Calls a handler. It has had no effect if it throws a cancellation before any further event, or at a Cancel that came together
 * with its call. The promise is only observed, so the order of the run's microtasks stays as it is.
 */
export function callHandler<T>(
  executor: RunExecutor,
  scope: Scope,
  { seq }: EventPosition,
  call: () => T,
): T {
  if (scope.cancelledBy === null && !executor.run.cancelRequested) return call();
  const { consumedThrough, signals } = executor;
  const result = call();
  Promise.resolve(result).catch((error: unknown) => {
    const { seq: cancelSeq, heldFrom = Infinity } = executor.continuation.consumedCancel ?? {};
    const wasDeferred = executor.consumedThrough === cancelSeq && consumedThrough >= heldFrom;
    if (
      (wasDeferred || executor.consumedThrough === consumedThrough) &&
      error === scope.cancelledBy
    )
      (signals.cancelledCalls ??= []).push(seq);
  });
  return result;
}
