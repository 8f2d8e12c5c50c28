/**
 * Delivery passes the events of a run to its function, each in a turn of its own. An event starts
 * the function, settles the operation with its key, is a message or a cancellation, or pauses or
 * resumes the run.
 */

import { CancelledError } from "../../errors/index.ts";
import {
  type Cancel,
  type Command,
  type RunStart,
  type Signal,
  START_KEY,
  TIMEOUT_KEY,
  type Update,
} from "../../model/commands/command.ts";
import type { RunEvent } from "../../model/runs/history-event.ts";
import { unreachable } from "../../util/base/assert.ts";
import { isPatchKey } from "./code-changes/patches.ts";
import { maybeRefuseFirst } from "./context/updates.ts";
import { deliverMessage } from "./context/waits.ts";
import type { RunExecutor } from "./executor.ts";
import { NO_MORE_SIGNALS_KEY } from "./function-execution.ts";
import type { Operation } from "./operations/operation.ts";
import { WORK_KINDS } from "./operations/work-kinds.ts";

/** Events that settle or update the operation with their key. */
type KeyedCommand = Extract<
  Command,
  {
    readonly type:
      | "Checkpoint"
      | "UpdateCompleted"
      | "AttributesSet"
      | "PromiseSettled"
      | "TimerFired"
      | "StepAttemptFailed"
      | "Sent"
      | "ChildEnded";
  }
>;

/**
 * True for an outcome that a stopped step can get without having started: "cancelled" if no attempt
 * was in flight, and "interrupted" if the leader does not know. Any other outcome proves that the
 * step has started.
 */
function isCancelled(command: KeyedCommand): boolean {
  if (command.type !== "Checkpoint" || command.outcome.type !== "failure") return false;
  return ["ERR_CANCELLED", "ERR_STEP_INTERRUPTED"].includes(command.outcome.failure.code);
}

/** Delivers the events in the checkpoint queue of one executor. */
export class Delivery {
  readonly #executor: RunExecutor;
  /**
   * Seq of the last signal, update or cancel. Each notes its predecessor, so that a continuation
   * can carry neighbours over as one range.
   */
  #lastSent = -1;

  constructor(executor: RunExecutor) {
    this.#executor = executor;
  }

  /**
   * Delivers the head of the queue and returns null. If the function has not created its operation,
   * leaves it queued and returns its key.
   */
  deliver(event: RunEvent): string | null {
    const { command } = event;
    const { events, signals } = this.#executor;
    signals.taken?.turnStarted();
    switch (command.type) {
      case "RunStart":
        events.take();
        this.#start(command);
        return null;
      case "Checkpoint":
      case "UpdateCompleted":
      case "AttributesSet":
      case "PromiseSettled":
      case "TimerFired":
      case "StepAttemptFailed":
      case "Sent":
      case "ChildEnded":
        return this.#keyed(event, command);
      case "Signal":
      case "Update":
      case "Cancel":
        this.#sent(event, command);
        return null;
      case "Admit":
        this.#admitted();
        return null;
      case "RunComplete":
      case "RunFail":
      case "RunContinueAsNew":
      case "Terminate":
        events.take();
        this.#executor.close(command.type); // Only matters if the end is read from the history.
        return null;
      case "Pause":
        this.#paused();
        return null;
      case "Resume":
        this.#resumed(command.stepKey);
        return null;
      case "StepAttemptStarted":
      case "StepPlaced":
      case "StepSettled":
      case "StepHeartbeat":
      case "TimerSet":
      case "TimerCancelled":
      case "RunSuspended":
      case "RunClosing":
      case "StreamWrite":
      case "RunFork":
      case "Send":
      case "ChildAdopt":
      case "Deliver":
      case "QueueSet":
      case "ClusterRelease":
      case "EnvironmentSet":
      case "Retire":
      case "RunDelete":
      case "RunDismiss":
      case "RunUnhandled":
      case "HistoryArchive":
      case "HistoryRecall":
      case "MemberJoin":
      case "MemberLeave":
      case "MemberPublish":
        events.take(); // These commands are never history events.
        return null;
      default:
        return unreachable(command);
    }
  }

  #paused(): void {
    this.#executor.events.take();
    this.#executor.pause.paused();
  }

  /**
   * Handles a RunStart. With null, calls the function of a run whose start delay or wait in a queue
   * is over. An input that cannot be decoded blocks the run.
   */
  #start(command: RunStart | null): void {
    try {
      if (command === null) this.#executor.call.call();
      else this.#executor.call.started(command);
    } catch (error) {
      this.#executor.block(error);
    }
  }

  #admitted(): void {
    const { events, operations } = this.#executor;
    const { seq } = events.take();
    // A queued fork replays its copied events before it is admitted, so it may have pending
    // operations. No leader has started them, so their timeouts count from the admission.
    for (const operation of operations.pending()) operation.admitted(events.now, seq);
    this.#start(null);
  }

  #resumed(stepKey: string | undefined): void {
    const { events, operations, pause } = this.#executor;
    events.take();
    pause.resumed();
    if (stepKey !== undefined) operations.get(stepKey)?.resetAttempts(events.now);
    else for (const operation of operations.pending()) operation.resetAttempts(events.now);
  }

  #keyed(event: RunEvent, command: KeyedCommand): string | null {
    const { events, operations, call } = this.#executor;
    const pending = operations.get(command.key);
    if (call.fork?.maybeBuffer(event, command.key) === true) events.take();
    else if (pending === undefined) return this.#settledOrUnknown(event, command);
    else if (this.#fits(pending, event)) {
      // The record of a marker leaves the run's time alone, so that removing the marker from the
      // code does not change `ctx.now()`.
      events.take(pending.work.type !== "markerRecord" || !call.rules.answersMarkersFirst);
      this.#settle(pending, command, event.seq);
    }
    return null;
  }

  /**
   * Delivers an outcome that a fork has kept from its source run. `ForkMemory` has buffered it
   * until the function created its operation.
   */
  deliverKept(event: RunEvent): void {
    const command = event.command as KeyedCommand;
    const pending = this.#executor.operations.get(command.key);
    if (pending !== undefined && this.#fits(pending, event))
      this.#settle(pending, command, event.seq);
  }

  /** Returns false, and blocks the run, if the event's type does not fit the operation. */
  #fits({ key, work }: Operation, { command, seq }: RunEvent): boolean {
    if (WORK_KINDS[work.type].events.includes(command.type)) return true;
    this.#executor.block(this.#executor.divergence(seq, `${key} (${command.type})`));
    return false;
  }

  #settle(pending: Operation, command: KeyedCommand, seq: number): void {
    const { taken } = this.#executor.signals;
    if (taken !== null && !isCancelled(command)) taken.started(pending);
    if (command.type === "StepAttemptFailed") {
      pending.attemptFailed(command);
      return;
    }
    this.#executor.operations.take(command.key);
    const { work } = pending;
    // Later calls record the step or call to another run that they follow, so that a fork can match
    // them (fork-check.ts). Any other operation, such as a timer, passes on what it followed
    // itself.
    const isPassed = work.type === "step" ? work.isGate !== true : work.type === "send";
    this.#executor.operations.follow(isPassed ? seq : pending.follows);
    if (isPassed) this.#executor.call.fork?.check?.passed(pending, seq);
    if (command.type === "TimerFired") {
      pending.settleTimer();
      return;
    }
    if (command.type === "AttributesSet") {
      pending.resolve(undefined);
      return;
    }
    const isAnswer = command.type === "Sent" || command.type === "ChildEnded";
    const { observer } = this.#executor;
    if (!isAnswer) observer?.committed(pending, command.outcome);
    try {
      if (isAnswer) pending.answer(command);
      else pending.settle(command.outcome, observer);
      if (pending.scope.item !== null && pending.isRejected)
        pending.scope.failed(this.#executor.consumedThrough);
      this.#executor.workWatch?.settled(pending);
    } catch (error) {
      this.#executor.block(error);
    }
  }

  #settledOrUnknown(event: RunEvent, command: KeyedCommand): string | null {
    const { key } = command;
    const { events, operations, call, patches } = this.#executor;
    if (key === START_KEY) {
      events.take();
      this.#start(null);
    } else if (key === TIMEOUT_KEY || operations.isCreated(key)) {
      // Nothing waits for this event. It is the run's own timeout, or its operation is already
      // settled, as when the timer of a wait fires after the signal has arrived.
      events.take();
    } else if (key === NO_MORE_SIGNALS_KEY) {
      events.take();
      call.abandonHandlers();
    } else if (command.type === "Checkpoint" && isPatchKey(key)) {
      events.take(!call.rules.answersMarkersFirst);
      try {
        const missing = this.#executor.usePatches().learn(key, command.outcome);
        if (missing !== null) throw this.#executor.divergence(event.seq, missing);
      } catch (error) {
        this.#executor.block(error);
      }
    } else if (patches?.takeOldBranch() !== true) return key;
    return null;
  }

  /**
   * Passes a signal, update or cancel to this run, or defers it for the run that it continues as.
   */
  #sent(event: RunEvent, command: Signal | Update | Cancel): void {
    const { seq } = event;
    const { continuation, events } = this.#executor;
    const bytes = event.historyBytes - events.historyBytes;
    const place = { seq, behind: this.#lastSent, bytes };
    events.take();
    this.#lastSent = seq;
    this.#executor.operations.follow(seq);
    if (command.type === "Cancel") {
      const error = new CancelledError({ what: "The run", reason: command.reason });
      this.#executor.call.cancelled(error, { ...place, heldFrom: command.heldFrom });
    } else if (!continuation.defer(command, place)) {
      if (command.type === "Signal") this.#executor.call.signalArrived(command, seq);
      deliverMessage(this.#executor, command, place);
      if (command.type === "Update" && seq === 1) void maybeRefuseFirst(this.#executor, command);
    }
  }
}
