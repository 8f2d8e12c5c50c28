/** The reasons for which an ended run lists a message as unhandled. */

/**
 * Why a run lists a signal or an update in `unhandledMessages`. Later versions may add reasons.
 * - `neverReceived`: no handler or wait had got it when the run ended.
 * - `handlerCancelled`: its handler was cancelled before it could act.
 * - `notInMemory`: one of its calls was unfinished, and the run was not in memory at its end. A
 *   replay cannot tell whether that call had started.
 * - `maybeStartedElsewhere`: one of its calls was unfinished, and its work may have started before
 *   a restart, under an earlier leader, or in the source of a fork.
 * - `callNotStarted`: the run ended before a call that the message had led to could start.
 * - `behindOtherWork`: its handler was waiting for other work, as behind a mutex.
 * - `runFailed`: the run failed before the message had led to a step or a call to another run.
 * - `runTimedOut`: the run timed out during other work, or the message's handler had not finished.
 * - `stoppedMidway`: its handler had not finished, or the run ended in a sleep or a condition that
 *   it had led to.
 * - `runStopped`: the run was cancelled or terminated during other work, in the message's handler
 *   or in its sleep.
 * - `continuedAsNew`: the run continued as new before it had finished the message.
 * - `afterReturn`: it reached its handler after the function had returned, and nothing has used it.
 * - `duringLastStep`: it reached its handler during the run's last step, which may not have seen
 *   it, and led to no step of its own.
 * - `notReplayable`: no code could replay the run to find out what became of the message.
 */
export type UnhandledReason =
  | "neverReceived"
  | "handlerCancelled"
  | "notInMemory"
  | "maybeStartedElsewhere"
  | "callNotStarted"
  | "behindOtherWork"
  | "runFailed"
  | "runTimedOut"
  | "stoppedMidway"
  | "runStopped"
  | "continuedAsNew"
  | "afterReturn"
  | "duringLastStep"
  | "notReplayable";
