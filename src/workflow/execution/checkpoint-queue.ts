/**
 * The checkpoint queue of a run holds history events that are applied but not yet consumed by the local function. Delivery passes them to
 * the run.
 *
 * Invariant: events come out contiguous by seq, from the first one on; asserted at both ends.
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
import type { RunEvent } from "../../model/history-event.ts";
import { InvariantError, unreachable } from "../../util/assert.ts";
import { maybeRefuseFirst } from "./context/updates.ts";
import { deliverMessage } from "./context/waits.ts";
import type { RunExecutor } from "./executor.ts";
import { type FunctionExecution, NO_MORE_SIGNALS_KEY } from "./function-execution.ts";
import type { Operation } from "./operation.ts";
import { isPatchKey } from "./patches.ts";
import type { RunInspector } from "./run-inspector.ts";

/** Consumed slots are removed in batches of this size, so that `take` does not copy the rest each time. */
const CUT_AT = 1024;

/** Shared by empty queues; `append` replaces it. */
const NO_EVENTS: RunEvent[] = [];

/** FIFO by seq. */
export class CheckpointQueue {
  /** The next event. A live run rarely queues a second one, so it needs no array. */
  #next: RunEvent | undefined = undefined;
  /** The events after it, from `#head` on. */
  #events: RunEvent[] = NO_EVENTS;
  #head = 0;
  /** Number of queued events. */
  length = 0;
  /** Seq of the event taken last, -1 before the first. */
  consumedThrough = -1;

  /** Returns the command of the first queued event that matches. */
  find(matches: (event: RunEvent) => boolean): Command | undefined {
    if (this.#next !== undefined && matches(this.#next)) return this.#next.command;
    return this.#events.find((event, at) => at >= this.#head && matches(event))?.command;
  }

  /** Appends the next event. @throws {InvariantError} when there is a gap or a repetition. */
  append(event: RunEvent): void {
    const expected = this.consumedThrough + 1 + this.length;
    if (event.seq !== expected) throw outOfOrder(event, expected);
    if (this.#next === undefined) this.#next = event;
    else if (this.#events.length === 0) this.#events = [event];
    else this.#events.push(event);
    this.length += 1;
  }

  /** Returns the next event without removing it. */
  peek(): RunEvent | undefined {
    return this.#next;
  }

  /** Removes and returns the next event. */
  take(): RunEvent {
    const event = this.#next;
    if (event === undefined) throw new InvariantError("read from an empty checkpoint queue");
    const expected = this.consumedThrough + 1;
    if (event.seq !== expected) throw outOfOrder(event, expected);
    this.consumedThrough = expected;
    this.length -= 1;
    this.#next = undefined;
    if (this.length === 0) return event;
    this.#next = this.#events[this.#head];
    this.#head += 1;
    if (this.#head === this.#events.length) {
      this.#events = NO_EVENTS;
      this.#head = 0;
    } else if (this.#head === CUT_AT) {
      this.#events.splice(0, CUT_AT);
      this.#head = 0;
    }
    return event;
  }

  /** Drops the queued events. The queue is not used afterwards. */
  clear(): void {
    this.#next = undefined;
    this.#events = NO_EVENTS;
    this.#head = 0;
    this.length = 0;
  }
}

function outOfOrder({ seq }: RunEvent, expected: number): InvariantError {
  return new InvariantError(`history event ${seq}, expected ${expected}`);
}

// An event starts the function, settles the operation with its key, goes to a mailbox or handler, or has no effect.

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

/** True for the outcomes that a cancelled step gets if it has not started, or if nobody knows. */
function isCancelled(command: KeyedCommand): boolean {
  if (command.type !== "Checkpoint" || command.outcome.type !== "failure") return false;
  return ["ERR_CANCELLED", "ERR_STEP_INTERRUPTED"].includes(command.outcome.failure.code);
}

/** Delivers the events of one run, each in a turn of its own. */
export class Delivery {
  readonly #executor: RunExecutor;
  readonly #call: FunctionExecution;
  readonly #inspector: RunInspector;
  /** Seq of the last signal, update or cancel. */
  #lastSent = -1;

  constructor(executor: RunExecutor, parts: { call: FunctionExecution; inspector: RunInspector }) {
    this.#executor = executor;
    this.#call = parts.call;
    this.#inspector = parts.inspector;
  }

  /** Delivers the head of the queue, unless it has to wait for its key. */
  deliver(event: RunEvent): void {
    const { command } = event;
    switch (command.type) {
      case "RunStart":
        this.#start(event, command);
        return;
      case "Checkpoint":
      case "UpdateCompleted":
      case "AttributesSet":
      case "PromiseSettled":
      case "TimerFired":
      case "StepAttemptFailed":
      case "Sent":
      case "ChildEnded":
        this.#keyed(event, command);
        return;
      case "Signal":
      case "Update":
      case "Cancel":
        this.#sent(event, command);
        return;
      case "Admit":
        this.#admitted(event);
        return;
      case "RunComplete":
      case "RunFail":
      case "RunContinueAsNew":
      case "Terminate":
        // The engine closes the executor when a run ends. An end read from the history is not passed to the function.
        this.#executor.consume(event);
        this.#executor.close(command.type);
        return;
      case "Pause":
        this.#executor.consume(event);
        this.#executor.isPaused = this.#executor.isInPause = true;
        return;
      case "Resume":
        this.#executor.consume(event);
        this.#executor.resumed(command.stepKey);
        return;
      case "StepAttemptStarted":
      case "StepPlaced":
      case "StepSettled":
      case "StepHeartbeat":
      case "TimerSet":
      case "TimerCancelled":
      case "RunParked":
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
      case "MemberJoin":
      case "MemberLeave":
      case "MemberPublish":
        // These commands are never history events.
        this.#executor.consume(event);
        return;
      default:
        unreachable(command);
    }
  }

  #start(event: RunEvent, command: RunStart): void {
    this.#executor.consume(event);
    this.#orBlock(() => {
      this.#call.started(command);
    });
  }

  #admitted(event: RunEvent): void {
    this.#executor.consume(event);
    this.#executor.admitted();
    this.#orBlock(() => {
      this.#call.call();
    });
  }

  #keyed(event: RunEvent, command: KeyedCommand): void {
    const { key } = command;
    const { operations, fork } = this.#executor;
    if (fork?.maybeHold(event, key) === true) {
      this.#executor.consume(event);
      return;
    }
    const pending = operations.get(key);
    if (pending === undefined) {
      this.#settledOrUnknown(event, command);
      return;
    }
    if (!this.#inspector.fits(pending, event)) return;
    this.#executor.consume(event, pending.work.type === "markerRecord");
    this.#settle(pending, command, event.seq);
  }

  /** Delivers an outcome that a fork has consumed and held until its operation was pending. */
  deliverKept(event: RunEvent): void {
    const command = event.command as KeyedCommand;
    const pending = this.#executor.operations.get(command.key);
    if (pending !== undefined && this.#inspector.fits(pending, event))
      this.#settle(pending, command, event.seq);
  }

  #settle(pending: Operation, command: KeyedCommand, seq: number): void {
    const { messages } = this.#executor.operations;
    if (messages !== undefined && !isCancelled(command)) messages.started(pending);
    if (command.type === "StepAttemptFailed") {
      pending.attemptFailed(command);
      return;
    }
    this.#executor.operations.take(command.key);
    const { work } = pending;
    const isPassed = work.type === "step" ? work.isGate !== true : work.type === "send";
    this.#executor.follows = isPassed ? seq : pending.follows;
    if (isPassed) this.#executor.fork?.check?.passed(pending, seq);
    if (command.type === "TimerFired") {
      pending.settleTimer();
      return;
    }
    if (command.type === "AttributesSet") {
      pending.resolve(undefined);
      return;
    }
    const isAnswer = command.type === "Sent" || command.type === "ChildEnded";
    if (!isAnswer) this.#inspector.verifyAssignment(pending, command.outcome);
    try {
      if (isAnswer) pending.answer(command);
      else pending.settle(command.outcome);
      if (pending.scope.item !== null && pending.isRejected)
        pending.scope.failed(this.#executor.consumedThrough);
    } catch (error) {
      this.#block(error);
    }
  }

  #settledOrUnknown(event: RunEvent, command: KeyedCommand): void {
    const { key } = command;
    const { operations, patches } = this.#executor;
    if (key === START_KEY) {
      this.#executor.consume(event);
      this.#orBlock(() => {
        this.#call.call();
      });
      return;
    }
    // The operation is already settled: a wait's timer fired after the signal, or a key has a second checkpoint.
    if (key === TIMEOUT_KEY || operations.isCreated(key)) {
      this.#executor.consume(event);
    } else if (key === NO_MORE_SIGNALS_KEY) {
      this.#executor.consume(event);
      this.#call.abandonHandlers();
    } else if (command.type === "Checkpoint" && isPatchKey(key)) {
      this.#executor.consume(event, true);
      this.#orBlock(() => {
        const missing = patches.learn(key, command.outcome);
        if (missing !== null) throw this.#inspector.divergence(event.seq, missing);
      });
    } else if (!patches.takeOldBranch()) this.#executor.waitForKey(event, key);
  }

  /** Passes a signal, update or cancel to this run, or defers it for the run that it continues as. */
  #sent(event: RunEvent, command: Signal | Update | Cancel): void {
    const { seq } = event;
    const { continuation, historyBytes } = this.#executor;
    this.#executor.consume(event);
    const place = { seq, behind: this.#lastSent, bytes: event.historyBytes - historyBytes };
    this.#lastSent = seq;
    this.#executor.follows = seq;
    if (command.type === "Cancel") {
      const error = new CancelledError({ what: "The run", reason: command.reason });
      this.#call.cancelled(error, { ...place, heldFrom: command.heldFrom });
    } else if (!continuation.defer(command, place)) {
      deliverMessage(this.#executor, command, place);
      if (command.type === "Update" && seq === 1) void maybeRefuseFirst(this.#executor, command);
    }
  }

  /** Blocks the run if this node cannot decode committed bytes (a newer codec, say). Another Raftwork version may be able to. */
  #orBlock(decode: () => void): void {
    try {
      decode();
    } catch (error) {
      this.#block(error);
    }
  }

  #block(error: unknown): void {
    this.#executor.block(error instanceof Error ? error : new Error(String(error)));
  }
}
