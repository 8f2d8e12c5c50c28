/**
 * ProposedCall carries one call from outside to its outcome: it proposes it when this node leads, has it carried to the leader
 * when another one does, and tries again when a term has ended under it. The request id makes that safe: the state answers a
 * repetition with the first outcome.
 *
 * Invariant: it is told to be refused (overloaded, too new, too large, no quorum) only when none of its attempts can have happened. Otherwise it
 * goes on until its deadline, and nobody can say what became of it.
 */
import {
  CancelledError,
  MalformedBytesError,
  NoQuorumError,
  OutcomeUnknownError,
  OverloadedError,
  PayloadTooLargeError,
  UnknownCommandError,
  UpgradeInProgressError,
} from "../../errors/index.ts";
import { APPLIED } from "../../machine/batch-changes.ts";
import type { ActiveRun, CommandResult } from "../../machine/effects.ts";
import type { RequestName } from "../../machine/requests.ts";
import { type Command, decodeCommand, type StreamWrite } from "../../model/command.ts";
import { COMMAND_LEVEL } from "../../model/command-levels.ts";
import { errorOf, failureOf } from "../../model/failure.ts";
import { COMMAND_EXTRA_BYTES } from "../../model/limits.ts";
import { levelOfAll } from "../../model/members.ts";
import type { DropReason, ReplicatedLog } from "../../model/replicated-log.ts";
import { unreachable } from "../../util/assert.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { StateHost } from "../cache/state-host.ts";
import type { ProposalOutcome, ProposalOwner, Proposals, TooNew } from "../dispatch/proposals.ts";
import type { BoundedCall, CallHandler } from "./bounded-call.ts";
import type { Forwarded, LeaderLink } from "./leader-link.ts";
import type { UpdateGate } from "./update-calls.ts";

/** What calls are proposed by. */
export interface CallDependencies {
  readonly log: ReplicatedLog;
  readonly host: StateHost;
  readonly proposals: Proposals;
  readonly scheduler: Scheduler;
  /** For messages. */
  readonly inFlightBytesMax: number;
  /** Most bytes of the payloads of a call that another node has carried here. */
  readonly payloadBytesMax: number;
  /** To leaders on other nodes; null when there are none. */
  readonly link: LeaderLink | null;
}

/** One call. */
export interface ProposedCallOptions<T> {
  readonly call: BoundedCall<T>;
  readonly frame: CallDependencies;
  /** Encodes it for members that know commands up to a level: what they do not know is left out where the call can do without. */
  readonly encode: (knownLevel: number) => Uint8Array;
  /** For messages, as `start of "order-1"`. */
  readonly name: string;
  /** By which its outcome is found in the state; null when `answer` finds it there by itself. */
  readonly request: RequestName | null;
  /** What the result means; what it throws is the call's error. */
  readonly answer: (result: CommandResult) => T;
  /** What this node does with it as the leader. @defaultValue it proposes it */
  readonly accept?: ((command: Uint8Array) => Promise<Forwarded>) | undefined;
}

/** While leadership is being handed over the same leader may go on; it is asked again after this long. */
const AGAIN_AFTER_MS = 10;
/** Who leads no more says at once what became of what it was given, and who stands still says nothing: it is not waited for longer. */
const FORMER_LEADER_MS = 100;

/** A call on its way through the log. */
export class ProposedCall<T> implements ProposalOwner, CallHandler {
  readonly #options: ProposedCallOptions<T>;
  #command: Uint8Array;
  /** The level that it is encoded for. */
  #encodedFor: number;
  /** The state says that all members know its level. */
  #isLevelChecked = false;
  /** An attempt is under way: at the log here, or at the leader. */
  #isUnderWay = false;
  /** An attempt was lost from sight: it may have happened, or may yet. */
  #isLost = false;
  #stopWaiting: (() => void) | null = null;
  #timer: TimerHandle | null = null;
  #forwarding: AbortController | null = null;

  constructor(options: ProposedCallOptions<T>) {
    this.#options = options;
    this.#encodedFor = options.frame.proposals.knownLevel;
    this.#command = options.encode(this.#encodedFor);
  }

  /** Proposes it here or at the leader, as soon as there is one. */
  begin(): void {
    const { call, frame, accept } = this.#options;
    const command = this.#command;
    if (call.isOver) return;
    const { term, leaderReplicaId } = frame.host;
    if (term !== null && accept !== undefined) {
      this.#forward({ forward: (_to, given) => accept(given) }, leaderReplicaId);
    } else if (term !== null) {
      this.#isUnderWay = true;
      frame.proposals.propose({ command, term, source: "outside", owner: this });
    } else if (leaderReplicaId !== 0 && frame.link !== null) {
      if (this.#mayBeTooNew()) this.#checkLevel();
      else this.#forward(frame.link, leaderReplicaId);
    } else {
      this.#awaitLeader();
    }
  }

  proposalSettled(outcome: ProposalOutcome): void {
    this.#isUnderWay = false;
    if (this.#options.call.isOver) return;
    switch (outcome.type) {
      case "committed":
        this.#committed(outcome.result);
        return;
      case "dropped":
        this.#dropped(outcome.reason);
        return;
      case "tooNew":
        this.#tooNew(outcome);
        return;
      case "lost":
        this.#isLost = true;
        this.begin();
        return;
      default:
        unreachable(outcome);
    }
  }

  timedOut(): Error {
    const { frame, name, request } = this.#options;
    const requestId = Buffer.from(request?.requestId ?? []).toString("hex");
    return this.#isLost || this.#isUnderWay
      ? new OutcomeUnknownError({ call: name, requestId })
      : new NoQuorumError({ group: frame.log.group });
  }

  over(): void {
    this.#stopWaiting?.();
    this.#forwarding?.abort();
    this.#clearTimer();
  }

  /** An older leader cannot see that a field is too new: it would propose the command, and ignore the field when it applies it. */
  #mayBeTooNew(): boolean {
    const { proposals } = this.#options.frame;
    if (this.#isLevelChecked || proposals.knownLevel >= COMMAND_LEVEL) return false;
    return proposals.levelOf(this.#command) > proposals.knownLevel;
  }

  /** Refuses the call unless all members know its level. This node catches up first: it may have missed the end of the upgrade. */
  #checkLevel(): void {
    const { call, frame } = this.#options;
    frame.host.caughtUp().then(
      () => {
        if (call.isOver) return;
        const { members } = frame.host.machine.members();
        const knownLevel = members.length > 0 ? levelOfAll(members) : Infinity;
        this.#isLevelChecked = frame.proposals.levelOf(this.#command) <= knownLevel;
        if (this.#isLevelChecked) this.begin();
        else this.#tooNew({ type: "tooNew", knownLevel });
      },
      (error: unknown) => {
        if (!call.isOver) this.#refused(error instanceof Error ? error : this.timedOut());
      },
    );
  }

  #awaitLeader(): void {
    const stop = this.#options.frame.host.onLeader(() => {
      stopWaiting();
      this.begin();
    });
    const stopWaiting = (): void => {
      stop();
      this.#clearTimer();
      this.#stopWaiting = null;
    };
    this.#stopWaiting = stopWaiting;
    if (!this.#isLost) this.#askForQuorum(stopWaiting);
  }

  /** The log says when there is none, as it does to those who read. When it answers there was a leader, who may be gone again. */
  #askForQuorum(waiting: () => void): void {
    const { call, frame } = this.#options;
    const isWaiting = (): boolean => this.#stopWaiting === waiting;
    frame.log.readIndex().then(
      () => {
        if (!isWaiting()) return;
        this.#timer = frame.scheduler.setTimeout(() => {
          this.#askForQuorum(waiting);
        }, AGAIN_AFTER_MS);
      },
      (error: unknown) => {
        if (isWaiting() && error instanceof NoQuorumError) call.reject(error);
      },
    );
  }

  #forward(link: Pick<LeaderLink, "forward">, leaderReplicaId: number): void {
    const { call } = this.#options;
    const command = this.#command;
    const forwarding = new AbortController();
    this.#forwarding = forwarding;
    this.#isUnderWay = true;
    void link.forward(leaderReplicaId, command, forwarding.signal).then((outcome) => {
      // It was given up when another one had come to lead.
      if (this.#forwarding !== forwarding) return;
      this.#forwardingEnded();
      if (!call.isOver) this.#forwarded(outcome);
    });
    this.#awaitOtherLeader(leaderReplicaId);
  }

  /** A connection to a leader that stands still does not break by itself; the call goes on at the next one. */
  #awaitOtherLeader(askedReplicaId: number): void {
    const { host, scheduler } = this.#options.frame;
    const isOther = (): boolean =>
      host.term !== null || ![0, askedReplicaId].includes(host.leaderReplicaId);
    const stop = host.onLeader(() => {
      if (this.#timer !== null || !isOther()) return;
      this.#timer = scheduler.setTimeout(() => {
        this.#timer = null;
        if (!isOther()) return;
        this.#isLost = true;
        this.#forwarding?.abort();
        this.#forwardingEnded();
        this.begin();
      }, FORMER_LEADER_MS);
    });
    this.#stopWaiting = () => {
      stop();
      this.#clearTimer();
      this.#stopWaiting = null;
    };
  }

  #forwardingEnded(): void {
    this.#stopWaiting?.();
    this.#forwarding = null;
    this.#isUnderWay = false;
  }

  #forwarded(outcome: Forwarded): void {
    const { call, frame } = this.#options;
    switch (outcome.type) {
      case "applied":
        // It has happened: what became of it is out of sight until this node has come as far.
        this.#isLost = true;
        // What happened there is told from the state here: who called sees it at once.
        void frame.host.appliedThrough(outcome.index).then(() => {
          if (!call.isOver) this.#applied();
        });
        return;
      case "unknown":
        this.#isLost = true;
        this.#again();
        return;
      case "refused":
        this.#again();
        return;
      case "overloaded":
        this.#refused(new OverloadedError(outcome));
        return;
      case "tooNew":
        this.#tooNew(outcome);
        return;
      case "tooLarge":
        this.#tooLarge(outcome.limitBytes);
        return;
      case "failed":
        // That leader has seen whatever became of earlier attempts.
        call.reject(errorOf(outcome.failure));
        return;
      default:
        unreachable(outcome);
    }
  }

  #applied(): void {
    const { call, frame, request } = this.#options;
    const result = request === null ? APPLIED : frame.host.machine.requestResult(request);
    if (result !== undefined) this.#committed(result);
    // A clock that jumped had it forgotten before this node came as far; to propose it once more could have it happen twice.
    else call.reject(this.timedOut());
  }

  #again(): void {
    this.#timer = this.#options.frame.scheduler.setTimeout(() => {
      this.#timer = null;
      this.begin();
    }, AGAIN_AFTER_MS);
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#options.frame.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #committed(result: CommandResult): void {
    const { call, answer } = this.#options;
    try {
      call.resolve(answer(result));
    } catch (error) {
      call.reject(error);
    }
  }

  #tooNew({ knownLevel }: TooNew): void {
    const { name, frame, encode } = this.#options;
    if (knownLevel < this.#encodedFor) {
      // This node is behind with what the members know.
      this.#encodedFor = knownLevel;
      this.#command = encode(knownLevel);
      if (frame.proposals.levelOf(this.#command) <= knownLevel) {
        this.begin();
        return;
      }
    }
    const commandLevel = frame.proposals.levelOf(this.#command);
    this.#refused(new UpgradeInProgressError({ call: name, commandLevel, knownLevel }));
  }

  #tooLarge(limitBytes: number): void {
    const field = `${this.#options.name}, at the node that leads,`;
    const actualBytes = this.#command.length;
    this.#refused(new PayloadTooLargeError({ field, limitBytes, actualBytes }));
  }

  /** Nothing of this attempt happened. Of an earlier one that is out of sight nobody knows. */
  #refused(error: Error): void {
    if (this.#isLost) this.#again();
    else this.#options.call.reject(error);
  }

  #dropped(reason: DropReason): void {
    const { frame } = this.#options;
    if (reason === "overloaded") {
      const { inFlightBytes } = frame.log;
      this.#refused(new OverloadedError({ limitBytes: frame.inFlightBytesMax, inFlightBytes }));
    } else if (reason !== "closed") {
      // After "closed" the node closes, and all its calls with it: that says why.
      this.#again();
    }
  }
}

// Calls that another node has carried here because this one leads.

interface AcceptingFrame extends CallDependencies {
  readonly engine: { awaitsStep(run: ActiveRun, key: string): boolean };
}

/**
 * Proposes a call here, and tells what became of it. An update goes through `gate` first.
 *
 * @throws {MalformedBytesError} when it is none.
 */
export async function acceptCall(
  encoded: Uint8Array,
  frame: AcceptingFrame,
  gate: UpdateGate,
): Promise<Forwarded> {
  const { log, host, payloadBytesMax } = frame;
  // Whoever was called has looked at limits of its own. What stands in this log must fit what is around it, at every node.
  if (encoded.length > payloadBytesMax + COMMAND_EXTRA_BYTES) {
    return { type: "tooLarge", limitBytes: payloadBytesMax };
  }
  const command = commandOf(encoded, log.group);
  // Of a newer version: this node does not know it, whatever the others do.
  if (command === null) return { type: "tooNew", knownLevel: COMMAND_LEVEL };
  // Everything else is the leader's own to propose.
  if (!("requestId" in command || command.type === "StreamWrite")) {
    const expected = "a call from outside, or what a step has written";
    throw new MalformedBytesError({ field: "the call", expected, found: command.type });
  }
  const { term } = host;
  if (term === null) return { type: "refused" };
  if (command.type === "StreamWrite" && isObsolete(command, frame)) {
    const error = new CancelledError({ what: "The attempt", reason: "its step has ended" });
    return { type: "failed", failure: failureOf(error) };
  }
  // Under the term that it was validated in, however long that took.
  const propose = (): Promise<Forwarded> => proposeIn(term, encoded, frame);
  return command.type === "Update" ? gate.pass(command, propose) : propose();
}

/**
 * Whether chunks come from a lost attempt of a step that has ended since. The state refuses them
 * only if it knows the step: while that is pending, or if any of its attempts has written.
 */
function isObsolete({ workflowId, key }: StreamWrite, { host, engine }: AcceptingFrame): boolean {
  const run = host.machine.activeRun(workflowId);
  return run !== undefined && !engine.awaitsStep(run, key);
}

function proposeIn(term: number, encoded: Uint8Array, frame: CallDependencies): Promise<Forwarded> {
  return new Promise((resolve) => {
    frame.proposals.propose({
      command: encoded,
      term,
      source: "outside",
      owner: {
        proposalSettled: (outcome) => {
          resolve(forwardedOf(outcome, frame));
        },
      },
    });
  });
}

function commandOf(encoded: Uint8Array, group: number): Command | null {
  try {
    return decodeCommand(encoded, { group, index: 0 });
  } catch (error) {
    if (error instanceof UnknownCommandError) return null;
    throw error;
  }
}

function forwardedOf(outcome: ProposalOutcome, frame: CallDependencies): Forwarded {
  if (outcome.type === "committed") return { type: "applied", index: frame.host.appliedIndex };
  if (outcome.type === "lost") return { type: "unknown" };
  if (outcome.type === "tooNew") return outcome;
  if (outcome.reason !== "overloaded") return { type: "refused" };
  const { inFlightBytes } = frame.log;
  return { type: "overloaded", limitBytes: frame.inFlightBytesMax, inFlightBytes };
}
