/**
 * SimpleTask is what drives have in common whose work is to propose a command: no function of the user's runs, and nothing is tried again
 * after a delay of its own.
 */

import type { Command, SentCall } from "../../model/command.ts";
import { failureOf } from "../../model/failure.ts";
import { encodePayload } from "../../model/payload-codec.ts";
import type { TimerHandle } from "../../util/scheduler.ts";
import type { AttributesWork, Operation, SendWork } from "../execution/operation.ts";
import type { ProposalOutcome, ProposalOwner } from "./proposals.ts";
import type { RunSlot } from "./run-slot.ts";
import { checkedOutcome, refOf, type Task, type TaskHost, type TaskOptions } from "./task.ts";

/** The base of such a drive, which adds `begin`. */
abstract class SimpleTask implements Task {
  readonly slot: RunSlot;
  readonly term: number;
  readonly hasRows: boolean;
  readonly attempts = 0;
  readonly isStartRecorded = false;
  isKnownSlow = false;
  protected readonly host: TaskHost;
  /** It was abandoned. */
  protected isOver = false;
  #operation: Operation;

  constructor({ slot, operation, term, host }: TaskOptions, hasRows = false) {
    this.hasRows = hasRows;
    this.slot = slot;
    this.term = term;
    this.host = host;
    this.#operation = operation;
  }

  get operation(): Operation {
    return this.#operation;
  }

  /** What is proposed is still under way. */
  get isAtRest(): boolean {
    return false;
  }

  abstract begin(): void;

  retryDue(): void {}

  resumed(): void {}

  noteNotStarted(): void {}

  adopt(operation: Operation): void {
    this.#operation = operation;
  }

  abandon(_reason: Error): void {
    this.isOver = true;
  }
}

// ProposalTask is the leader's work on what needs nothing but a proposal: it proposes a value, or sets a timer.

/** True when the state has an operation that the function has not made: code without the marker has made it, right behind that place. */
function isInOldBranch({ run, executor }: RunSlot): boolean {
  for (const { key } of run.pendingOperations()) {
    // Timers of the run itself have keys that no operation can have.
    if (!key.startsWith("$") && executor?.operations.isCreated(key) === false) return true;
  }
  return false;
}

/** Proposes a value, or sets a timer. */
export class ProposalTask extends SimpleTask implements ProposalOwner {
  constructor(options: TaskOptions) {
    super(options, options.operation.work.type === "timer");
  }

  begin(): void {
    const { work, key } = this.operation;
    if (this.isOver) return;
    const ref = refOf(this.slot);
    if (work.type === "timer") {
      this.host.propose({ type: "TimerSet", ...ref, key, due: work.due }, this, this);
    } else if (work.type === "assign") {
      const outcome = checkedOutcome(this.operation, work.outcome);
      const { requestId } = work;
      const command =
        requestId === undefined
          ? ({ type: "Checkpoint", ...ref, key, outcome } as const)
          : ({ type: "UpdateCompleted", ...ref, key, outcome, requestId } as const);
      this.host.propose(command, this, this);
    } else if (work.type === "patch") {
      const payload = encodePayload(!isInOldBranch(this.slot), { field: key, limitBytes: 100 });
      const outcome = { type: "value", payload } as const;
      this.host.propose({ type: "Checkpoint", ...ref, key, outcome }, this, this);
    }
  }

  override get isAtRest(): boolean {
    return this.slot.run.pending(this.operation.key) !== undefined;
  }

  proposalSettled(_outcome: ProposalOutcome): void {
    // Committed, it comes back as an effect; otherwise the term is over, and the driver with it.
  }
}

// AttributesTask is the leader's work on a change of attributes: it proposes it.
//
// Invariant: the changes of one run are committed in the order in which they were called, so that the last one counts. Each waits for
// the one before it, because a log without room may take two of them in another order.

/** Changes of one run that are not committed, in the order in which they were called. */
const pendingChanges = new WeakMap<RunSlot, AttributesTask[]>();

/** Proposes one change. */
export class AttributesTask extends SimpleTask implements ProposalOwner {
  readonly #work: AttributesWork;

  constructor(options: TaskOptions, work: AttributesWork) {
    super(options);
    this.#work = work;
  }

  begin(): void {
    // What an earlier term has left is nobody's.
    const line = (pendingChanges.get(this.slot) ?? []).filter(({ term }) => term === this.term);
    pendingChanges.set(this.slot, line);
    line.push(this);
    if (line.length === 1) this.#propose();
  }

  /** Committed, it comes back as an effect; otherwise the term is over, and the driver with it. */
  proposalSettled(): void {
    const line = pendingChanges.get(this.slot);
    if (line === undefined || line[0] !== this) return;
    line.shift();
    for (let [next] = line; next !== undefined; [next] = line) {
      if (!next.isOver) {
        next.#propose();
        return;
      }
      line.shift();
    }
  }

  #propose(): void {
    const { attributes, removed } = this.#work;
    const { key } = this.operation;
    const command = {
      type: "AttributesSet",
      ...refOf(this.slot),
      key,
      attributes,
      removed,
    } as const;
    this.host.propose(command, this, this);
  }
}

// SendTask is the leader's work on a call to another run: it makes the command, which may have to wait for a schema of the user's, and
// proposes it.
//
// Invariant: what a run sends leaves in the order in which it was called. One that cannot be sent has its error for its outcome.

/** A start is made again after this long while the run that was found is ending, and each time after twice as long. */
const AGAIN_AFTER_MS = 50;
const AGAIN_AFTER_MS_MAX = 2000;

/** Calls of one run that have not left, in the order in which they were made. */
const lines = new WeakMap<RunSlot, SendTask[]>();

/** Sends one call. */
export class SendTask extends SimpleTask implements ProposalOwner {
  readonly #work: SendWork;
  /** Null while it is being made. */
  #command: Command | null = null;
  #againAfterMs = AGAIN_AFTER_MS;
  #timer: TimerHandle | null = null;

  constructor(options: TaskOptions, work: SendWork) {
    super(options);
    this.#work = work;
  }

  begin(): void {
    const line = lines.get(this.slot) ?? [];
    lines.set(this.slot, line);
    line.push(this);
    const { run } = this.slot;
    const { key } = this.operation;
    this.#work.prepare({ run, key, host: this.host.sends }).then(
      (call) => {
        this.#made(this.#sendOf(call));
      },
      (error: unknown) => {
        const outcome = { type: "failure", failure: failureOf(error) } as const;
        this.#made({ type: "Checkpoint", ...refOf(this.slot), key, outcome });
      },
    );
  }

  override abandon(reason: Error): void {
    super.abandon(reason);
    if (this.#timer !== null) this.host.scheduler.clearTimeout(this.#timer);
    this.#leave();
  }

  /** Committed, it comes back as an effect, as a rule; otherwise the term is over, and the driver with it. */
  proposalSettled(outcome: ProposalOutcome): void {
    if (this.isOver || outcome.type !== "committed" || outcome.result.type !== "ignored") return;
    if (outcome.result.reason !== "notReached") return;
    // A start with a signal found a run that is about to end.
    this.#timer = this.host.scheduler.setTimeout(() => {
      const command = this.#command;
      if (command !== null) this.host.propose(command, this, this);
    }, this.#againAfterMs);
    this.#againAfterMs = Math.min(this.#againAfterMs * 2, AGAIN_AFTER_MS_MAX);
  }

  #sendOf(call: SentCall): Command {
    const { child } = this.#work;
    return { type: "Send", ...refOf(this.slot), key: this.operation.key, call, child };
  }

  #made(command: Command): void {
    this.#command = command;
    this.#leave();
  }

  /** All leave that are ready and wait for none before them. */
  #leave(): void {
    const line = lines.get(this.slot) ?? [];
    for (let [first] = line; first !== undefined; [first] = line) {
      if (!first.isOver && first.#command === null) return;
      line.shift();
      if (!first.isOver && first.#command !== null) {
        first.host.propose(first.#command, first, first);
      }
    }
  }
}
