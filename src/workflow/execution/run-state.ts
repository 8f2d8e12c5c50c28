/**
 * The states of a run's function, and the choice of the run's ending. FunctionExecution makes the transitions; ARCHITECTURE.md has the
 * drawing.
 *
 * Invariants: of each cause the first one counts. Everything here follows from the history, so all nodes choose the same ending.
 */
import { type CancelledError, SagaFailedError } from "../../errors/index.ts";
import type { RunStart } from "../../model/commands/command.ts";
import { isInstance } from "../../model/failure.ts";
import {
  type EndingOptions,
  encodeContinuing,
  encodeEnding,
  endingAt,
  type FunctionEnd,
  type FunctionEnding,
  type NextRun,
  type RunEndingCommand,
} from "./run-ending.ts";

/** The ends of the function and its handlers so far. */
export interface EndCauses {
  /** How the function ended; null while it runs. */
  readonly end: FunctionEnd | null;
  /** The same, if it was encoded in the turn in which it happened. */
  readonly encodedEnd: RunEndingCommand | null;
  /** The error of a signal handler that failed. */
  readonly failedHandler: RunEndingCommand | null;
  /** The error of a signal handler that was cancelled with the run. */
  readonly cancelledHandler: RunEndingCommand | null;
  /** A cancellation that came after `continueAsNew`. It reaches the handlers, and ends the next run. */
  readonly lateCancel: CancelledError | null;
  /**
   * `awaited`: the run waits for its handlers. `late`: the same, and one was called after the function ended. `abandoned`: the leader
   * has given up on them.
   */
  readonly handlers: "awaited" | "late" | "abandoned";
}

/** The causes when the function is called. */
export const NO_CAUSES: EndCauses = {
  end: null,
  encodedEnd: null,
  failedHandler: null,
  cancelledHandler: null,
  lateCancel: null,
  handlers: "awaited",
};

/** The state of a run's function on this node. `causes` is null if the function has not been called. */
export type RunState =
  /** `start` is null before the first event. */
  | { readonly type: "notCalled"; readonly causes: null; readonly start: RunStart | null }
  | { readonly type: "running"; readonly causes: EndCauses }
  /** `hasCleanUp`: a handler has interrupted the clean-up, which has not noticed it yet. */
  | {
      readonly type: "waitingForHandlers";
      readonly causes: EndCauses;
      readonly hasCleanUp: boolean;
    }
  | { readonly type: "cleaningUp"; readonly causes: EndCauses }
  /** `ending` is null once the executor has halted. */
  | {
      readonly type: "ended";
      readonly causes: EndCauses | null;
      readonly ending: FunctionEnding | null;
    };

/** True if only the clean-up can keep the run from ending. */
export function isOver({ end, failedHandler, handlers }: EndCauses, running: number): boolean {
  return failedHandler !== null || (end !== null && (running === 0 || handlers === "abandoned"));
}

/** The facts that decide the ending, apart from the function and its handlers. */
export interface OtherCauses {
  /** The first failed saga whose error reached no code. */
  readonly failedSaga: SagaFailedError | null;
  /** Set if the function has asked to continue as new. */
  readonly next: NextRun | null;
}

/**
 * Chooses how a run ends; null if nothing ends it yet. An ending with `allSeen` is withdrawn when another handler is called, and any other
 * is final.
 */
export function chooseEnding(
  { end, encodedEnd, failedHandler, cancelledHandler }: EndCauses,
  { failedSaga, next }: OtherCauses,
  options: EndingOptions,
): FunctionEnding | null {
  const sagaEnd = failedSaga && ({ type: "threw", error: failedSaga } as const);
  if (failedHandler !== null) return sagaEnd ? encodeEnding(sagaEnd, options) : failedHandler;
  if (end === null) return null;
  if (next !== null) return { ...encodeContinuing(end, next, options), allSeen: true };
  const isReported = end.type === "threw" && isInstance(end.error, SagaFailedError);
  if (sagaEnd && !isReported) return encodeEnding(sagaEnd, options);
  const own = encodedEnd ?? encodeEnding(end, options);
  // A signal that is half handled keeps the run from completing.
  const ending = own.type === "RunComplete" ? (cancelledHandler ?? own) : own;
  return endingAt(ending, { consumedThrough: options.consumedThrough, allSeen: true });
}
