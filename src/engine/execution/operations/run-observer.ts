/**
 * RunObserver is notified of what a run's function does, so that all diagnostics stand behind one
 * interface. `RunChecks` (checks/run-checks.ts) implements it.
 *
 * A run has an observer from its start if it is verified or watched. Otherwise it gets one when it
 * first does something that a check for mistakes concerns, such as a wait. A run of plain steps in
 * production has none.
 *
 * Invariant: an observer logs, or blocks the run. It never changes which calls the function makes.
 */
import type { Outcome } from "../../../model/commands/command.ts";
import type { RunEvent } from "../../../model/runs/history-event.ts";
import type { Operation } from "./operation.ts";
import type { Scope } from "./scope.ts";

/** A warning about a run, for the operator. */
export interface RunWarning {
  readonly message: string;
  readonly error?: unknown;
  /** Keys of the operations concerned. */
  readonly keys?: readonly string[];
}

/** The notifications of one executor. Those of a turn come first, in their order. */
export interface RunObserver {
  turnStarted(): void;
  /** The turn's event is delivered, and the function is about to continue. */
  delivered(): void;
  /** The turn's microtasks have drained, and the predicates of conditions are about to run. */
  evaluating(): void;
  /** No more of the user's code runs in this turn. The observer may block the run here. */
  turnEnded(): void;
  /** Nothing follows from the last event any more, and the function waits for the next one. */
  drained(): void;
  /** The run has ended with this event. */
  closed(last: RunEvent): void;
  dropped(): void;

  /** The function makes a context call. Its own frame is the next one above `callee`. */
  called(callee: (...args: never[]) => unknown, call: string): void;
  /** File, line and column of the last context call; null if they are not recorded. */
  readonly lastCall: string | null;
  /** The function is about to get this value, which took `bytes` in the history. */
  received(value: unknown, source: string, bytes: number): void;
  /** The operation is about to be settled with its committed outcome. */
  committed(operation: Operation, outcome: Outcome): void;
  waitStarted(wait: Operation): void;
  /** The timeout of a scope is about to cancel it. */
  scopeTimedOut(scope: Scope): void;
  scopeEnded(scope: Scope): void;
  /** The function awaits something that is not a context call, and its rules allow that. */
  awaitedForeign(): void;

  /** Warns of this run. */
  warn(warning: RunWarning): void;
  /** Warns once for the whole workflow, because its other runs probably make the mistake too. */
  foundMistake(message: string, fields: object): void;
}
