/**
 * The rules that decide a message which the function has got, but which is not known to be handled
 * when the run ends. docs/reference/messages.md describes the verdicts under "Unhandled messages".
 * The first rule that applies decides, and its `reason` is what `describe()` shows.
 * taken-messages.ts collects the facts.
 *
 * The other reasons need no rule, and are given where they are found:
 * - `neverReceived`, `handlerCancelled` and `continuedAsNew` in unhandled.ts;
 * - `afterReturn` and `duringLastStep` in `TakenMessages.leftBy`, for a run that completes;
 * - `notReplayable` in engine/calls/messages/message-verdicts.ts, which also gives `neverReceived`
 *   to the messages that only a replay has passed to the function.
 *
 * Invariant: a message that may be used is never `unhandled`, because its sender would repeat it.
 */

import type { RunStatusName } from "../../../model/base/names.ts";
import type { UnhandledReason } from "../../../model/base/unhandled-reason.ts";

/**
 * What becomes of a message:
 * - `handled`: nothing is reported, also if the run has only kept it as part of its state.
 * - `unhandled`: its id is freed, so that the sender can repeat it.
 * - `unknown`: it may have had an effect, so it keeps its id and an operator must decide.
 */
export type Fate = "handled" | "unhandled" | "unknown";

/** The state of a run at its end. */
export interface RunFacts {
  readonly status: RunStatusName;
  /** False for a graph or a built-in workflow, whose function is part of the engine. */
  readonly isUsersCode: boolean;
  /** True if the run was not in memory at its end, so that the facts come from a replay. */
  readonly isReplayed: boolean;
  /** True if any call but a sleep or a wait was pending. */
  readonly hasWork: boolean;
  /** True if the function itself, and not a handler or the clean-up, was in such a call. */
  readonly isBusy: boolean;
}

/** How far a run had got with a message. An absent fact is false. */
export interface MessageFacts {
  /** True if something with an effect may have read the message from the function's memory. */
  readonly mayBeUsed: boolean;
  /** True for the signal that came with the run's start, which keeps its id in any case. */
  readonly isStartSignal: boolean;
  readonly isUpdate?: boolean;
  /** True for an update that was answered after the run's cancellation. */
  readonly isAnswered?: boolean;
  /** True if its sender gave it an id, so that a repeat is dropped unless that id is freed. */
  readonly hasOwnId?: boolean;
  /** True if its handler was still running, or was cancelled. */
  readonly isInHandler?: boolean;
  /**
   * True if its handler has returned, or the code that waited for it has gone on to other things.
   */
  readonly isOver?: boolean;
  /** True if any of its calls was unfinished, even a sleep or a wait. */
  readonly hasCalls?: boolean;
  /** True if one of its calls, other than a sleep or a wait, was not seen to start. */
  readonly hasUnstartedCall?: boolean;
  /**
   * True if its work may have started where this executor could not see it. That is so if the
   * function got the message before this node restarted, became the leader or loaded the run again,
   * or if the source of a fork may have acted on it.
   */
  readonly mayHaveStartedElsewhere?: boolean;
  /** True if one of its calls was a pending sleep, other than an idle timer. */
  readonly isSleeping?: boolean;
  /** True if a wait has got it, and the code after that wait was in a sleep or a condition. */
  readonly isDelayed?: boolean;
  /**
   * True if work was probably due after its delay: other signals of its name have led to work, or
   * it is one of a series and the delay ends by itself.
   */
  readonly needsWork?: boolean;
  /** True if its handler has only kept it, and the function has been at work ever since. */
  readonly isInBacklog?: boolean;
}

interface Rule {
  /** Absent if the rule never lists a message. */
  readonly reason?: UnhandledReason;
  readonly applies: (message: MessageFacts, run: RunFacts) => boolean | undefined;
  /** The fate of a message that nothing can have used, and that of any other. */
  readonly unused: Fate;
  readonly otherwise: Fate;
}

const RULES: readonly Rule[] = [
  {
    // The next run gets what a finished handler has left in memory. A call that nothing awaits is
    // no sign of further work.
    applies: (message, run) => run.status === "continuedAsNew" && message.isOver,
    unused: "handled",
    otherwise: "handled",
  },
  {
    // The history does not record the start of every step, so a replay cannot rule it out.
    reason: "notInMemory",
    applies: (message, run) =>
      message.hasUnstartedCall && message.mayHaveStartedElsewhere && run.isReplayed,
    unused: "unknown",
    otherwise: "unknown",
  },
  {
    reason: "maybeStartedElsewhere",
    applies: (message) => message.hasUnstartedCall && message.mayHaveStartedElsewhere,
    unused: "unknown",
    otherwise: "unknown",
  },
  {
    // A fork replays what the update's handler has changed in memory, so a repeat would make that
    // change twice.
    applies: (message) => message.isAnswered,
    unused: "handled",
    otherwise: "handled",
  },
  {
    reason: "callNotStarted",
    applies: (message) => message.hasUnstartedCall,
    unused: "unhandled",
    otherwise: "unknown",
  },
  {
    // The remaining rules are for the signals that a user's function may have put aside for later.
    applies: (message, run) => message.isUpdate || !run.isUsersCode,
    unused: "handled",
    otherwise: "handled",
  },
  {
    // A handler without a call of its own can only be waiting for other work, as behind a mutex.
    reason: "behindOtherWork",
    applies: (message, run) => message.isInHandler && !message.hasCalls && run.hasWork,
    unused: "unhandled",
    otherwise: "unknown",
  },
  {
    reason: "runFailed",
    applies: (_, run) => run.status === "failed",
    unused: "unhandled",
    otherwise: "unknown",
  },
  {
    reason: "runTimedOut",
    applies: (message, run) =>
      run.status === "timedOut" && (message.isInHandler || message.isInBacklog || run.isBusy),
    unused: "unhandled",
    otherwise: "unknown",
  },
  {
    // The signal was on its way to its work, and a repeat would be dropped as a duplicate. A delay
    // alone does not show that work was still due: an order may well be cancelled between its
    // approval and its shipment. But in a series of signals, each one needs its work.
    reason: "stoppedMidway",
    applies: (message, run) =>
      message.hasOwnId &&
      (message.isInHandler ||
        (message.isDelayed && (message.needsWork || run.status === "continuedAsNew"))),
    unused: "unhandled",
    otherwise: "unknown",
  },
  {
    // The signal may be in a list of jobs, and a repeat would be dropped as a duplicate.
    reason: "runStopped",
    applies: (message, run) => message.isInBacklog && run.status !== "continuedAsNew",
    unused: "unhandled",
    otherwise: "unknown",
  },
  {
    // An operator who cancels or terminates a run means to stop its work, so this rule never gives
    // `unknown`, for which the run would need attention. The signal of the start is left out for
    // the same reason: its sender cannot repeat it, so listing it would make the run need
    // attention.
    reason: "runStopped",
    applies: (message, run) =>
      run.status !== "timedOut" &&
      run.status !== "continuedAsNew" &&
      (run.isBusy || message.isInHandler || message.isSleeping) &&
      !message.isStartSignal,
    unused: "unhandled",
    otherwise: "handled",
  },
];

/** Returns the fate of a message by the first rule that applies, with that rule's reason. */
export function decide(
  message: MessageFacts,
  run: RunFacts,
): { readonly fate: Fate; readonly reason?: UnhandledReason | undefined } {
  const rule = RULES.find(({ applies }) => applies(message, run));
  if (rule === undefined) return { fate: "handled" };
  return { fate: message.mayBeUsed ? rule.otherwise : rule.unused, reason: rule.reason };
}
