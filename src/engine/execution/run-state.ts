/**
 * The states of a run's function, and the choice of the run's ending. FunctionExecution makes the
 * transitions:
 *
 *   notCalled          -> running              the function is called
 *   notCalled          -> ended                the run is cancelled first
 *   running            -> waitingForHandlers   the function returns or throws
 *   running            -> cleaningUp           a signal handler fails
 *   waitingForHandlers -> cleaningUp           the handlers have ended, one fails, or the leader
 *                                              abandons them
 *   cleaningUp         -> ended                nothing is left to wait for
 *   cleaningUp, ended  -> waitingForHandlers   a message calls another handler
 *
 * A run that cannot have any clean-up skips `cleaningUp`. `ended` only means that an ending is
 * chosen: the run is active until the leader has committed it, so a message can still arrive and
 * withdraw it.
 *
 * Invariants: if a cause occurs twice, as when two handlers fail, the first counts. Everything here
 * follows from the history, so all nodes choose the same ending.
 */
import { type CancelledError, SagaFailedError } from "../../errors/index.ts";
import type { RunStart } from "../../model/commands/command.ts";
import { isInstance } from "../../model/failures/thrown.ts";
import {
  type EndingOptions,
  encodeContinuing,
  encodeEnding,
  endingAt,
  type FunctionEnd,
  type FunctionEnding,
  type NextRun,
  type RunEndingCommand,
} from "./context/run-ending.ts";

/** The ends of the function and its handlers so far. */
export interface EndCauses {
  /** How the function ended; null while it runs. */
  readonly end: FunctionEnd | null;
  /**
   * `end` as a command, if it was encoded at once, as errors are. Null if the encoding waits for
   * handlers, which may still change a result.
   */
  readonly encodedEnd: RunEndingCommand | null;
  /** The error of a signal handler that failed. */
  readonly failedHandler: RunEndingCommand | null;
  /** The error of a signal handler that was cancelled with the run. */
  readonly cancelledHandler: RunEndingCommand | null;
  /**
   * The error of a Cancel that came after `continueAsNew`. It cancels the handlers in progress, but
   * the run that it ends is the next one.
   */
  readonly lateCancel: CancelledError | null;
  /**
   * - `awaited`: the run ends only after its handlers.
   * - `late`: likewise, and a handler was called after the function had ended.
   * - `abandoned`: the leader has stopped waiting for them, because they wait for something that
   *   will not come.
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

/**
 * The state of a run's function on this node. `causes` is null if the function has not been called.
 */
export type RunState =
  /**
   * The run may wait for a start delay or a queue, so `start` is retained for the call. It is null
   * before the first event.
   */
  | { readonly type: "notCalled"; readonly causes: null; readonly start: RunStart | null }
  | { readonly type: "running"; readonly causes: EndCauses }
  /**
   * `hasCleanUp`: a new handler has interrupted `cleaningUp`, whose wait is still in progress, so
   * no second wait must be started.
   */
  | {
      readonly type: "waitingForHandlers";
      readonly causes: EndCauses;
      readonly hasCleanUp: boolean;
    }
  | { readonly type: "cleaningUp"; readonly causes: EndCauses }
  /**
   * `ending` is null once the executor is blocked, closed or dropped, so that the leader proposes
   * nothing for it.
   */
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
  /**
   * The first saga whose compensation failed where no code could catch the error. It fails the run,
   * so that the failure is not lost.
   */
  readonly failedSaga: SagaFailedError | null;
  /** Set if the function has asked to continue as new. */
  readonly next: NextRun | null;
}

/**
 * Chooses how a run ends; null if nothing ends it yet. The first row that applies decides:
 *
 *   cause                                                     ending                          final
 *   a signal handler failed                                   `failedSaga`, else its error    yes
 *   the function called `continueAsNew`                       the next run                    no
 *   `failedSaga`, and the function threw no SagaFailedError   the saga's error                yes
 *   the function threw                                        its error                       no
 *   a signal handler was cancelled with the run               cancelled                       no
 *   the function returned                                     its result                      no
 *
 * An ending that is not final has `allSeen`, and is withdrawn if another handler is called before
 * it is committed.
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
  // A cancelled handler has left its signal half handled, so the run ends as cancelled even if the
  // function has returned.
  const ending = own.type === "RunComplete" ? (cancelledHandler ?? own) : own;
  return endingAt(ending, { consumedThrough: options.consumedThrough, allSeen: true });
}
