/**
 * ProposedCall carries one call to its result: it proposes it on the leader, forwards it from other
 * nodes, and retries it when the term ends first. That is safe because the state answers a repeated
 * request id with the first result. An *attempt* here is one such proposal or forwarding.
 * `acceptCall` is the leader's side of forwarding.
 *
 * The called node answers only after it has applied the command itself, so a caller reads its own
 * writes. A new cluster proposes no call until all its founding nodes vote (`Members.awaited`),
 * because an acknowledged write could until then be lost with a single node. A call also waits
 * while a member is too old, because after a restart of all nodes that is over in a moment.
 *
 * Invariant: a call fails as refused (overloaded, too new, too large, no quorum) only if no attempt
 * can have been applied. Otherwise it is retried until its deadline, and then its outcome is
 * unknown.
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
  WorkflowAlreadyStartedError,
} from "../../errors/index.ts";
import { APPLIED } from "../../machine/base/batch-changes.ts";
import type { CommandResult } from "../../machine/base/effects.ts";
import type { RequestName } from "../../machine/base/requests.ts";
import { COMMAND_EXTRA_BYTES } from "../../model/base/limits.ts";
import {
  type Command,
  checkCommand,
  decodeCommand,
  encodeCommand,
  type StreamWrite,
  type TerminateCall,
} from "../../model/commands/command.ts";
import { previousLevel, versionOf } from "../../model/commands/command-levels.ts";
import { levelOfAll, membersBelow } from "../../model/commands/members.ts";
import { failureOf } from "../../model/failures/failure.ts";
import type { DropReason } from "../../model/state/replicated-log.ts";
import { invariant, unreachable } from "../../util/base/assert.ts";
import type { TimerHandle } from "../../util/system/scheduler.ts";
import type { ProposalOutcome, ProposalOwner, TooNew } from "../leader/tasks/proposals.ts";
import type { BoundedCall, CallHandler } from "./base/bounded-call.ts";
import { remoteError } from "./base/call-answers.ts";
import type { Forwarded, LeaderLink } from "./base/leader-link.ts";
import type { GroupParts } from "./call-context.ts";
import type { UnhandledCalls } from "./messages/unhandled-calls.ts";
import { hasUpdate, type UpdateGate } from "./messages/update-calls.ts";

export interface ProposedCallOptions<T> {
  /**
   * Encodes the call for the command level that all members support. Newer fields are left out
   * where the call works without them.
   */
  readonly encode: (knownLevel: number) => Uint8Array;
  /** Names the call in error messages, such as `start of "order-1"`. */
  readonly name: string;
  /** Identifies the call's result in the state; null if `answer` looks it up itself. */
  readonly request: RequestName | null;
  /** Maps the result to the answer, or throws the call's error. */
  readonly answer: (result: CommandResult) => T;
  /**
   * Returns the function that checks and proposes the call if this node leads, or undefined if it
   * needs no check. Called for each attempt, because the answer depends on the leader's current
   * state.
   * @defaultValue no check
   */
  readonly acceptOf?: (() => Accept | undefined) | undefined;
}

/** Checks an encoded call on the leader, proposes it, and resolves with the outcome. */
export type Accept = (command: Uint8Array) => Promise<Forwarded>;

/**
 * Delay before a retry, in ms. A retry cannot wait for a new leader instead: after a failed
 * leadership transfer the same one continues.
 */
export const RETRY_DELAY_MS = 10;
/**
 * How long a forwarded call still waits after a leader change, in ms. A live former leader answers
 * at once; a frozen one never does.
 */
const FORMER_LEADER_MS = 100;

/**
 * True until the node has seen a leader and has state. A call that is made meanwhile waits for a
 * quorum until its timeout: the other nodes may be starting too, and the entries that this node
 * lacks may hold up the leader's answers.
 */
export function isStarting({ applyLoop, isCluster }: GroupParts): boolean {
  return !applyLoop.hasSeenLeader || (isCluster && applyLoop.isFounding);
}

/**
 * Returns the error for a call that timed out while {@link isStarting}. The other nodes are most
 * likely late, so it names them and does not advise a restore.
 */
export function startingError(parts: GroupParts): NoQuorumError {
  const { applyLoop, log, isCluster } = parts;
  if (!isCluster || log.database) return new NoQuorumError(log);
  const error = (found: string, advice?: string): NoQuorumError =>
    new NoQuorumError({ group: log.group, found, advice });
  const missing = parts.missingNodes();
  const { awaited } = applyLoop.machine.members();
  if (awaited !== undefined) {
    const nodeIds = [...new Set([...missing, ...awaited])].join(", ");
    return error(
      `has not formed yet, and waits for these nodes: ${nodeIds}`,
      "start them, or continue without one by removing it (raftwork cluster remove)",
    );
  }
  // A node without state cannot tell a new cluster from an old one that it has just joined.
  const [found, advice] = applyLoop.isFounding
    ? [
        "has not formed yet, or has not sent its state to this new node",
        "check that the other nodes are running and connected",
      ]
    : [
        "has had no leader since this node started",
        "start the nodes that it cannot reach, because a leader needs a majority",
      ];
  return error(found, missing.length === 0 ? undefined : `${advice}: ${missing.join(", ")}`);
}

/** One call, from its first attempt to its result. At most one attempt is in flight at a time. */
export class ProposedCall<T> implements ProposalOwner, CallHandler {
  readonly #call: BoundedCall<T>;
  readonly #options: ProposedCallOptions<T>;
  readonly #parts: GroupParts;
  /** The only term in which the call may be proposed; undefined if it follows the leader. */
  readonly #term: number | undefined;
  #command: Uint8Array;
  /**
   * Command level that `#command` is encoded for. If the members turn out to support less, the call
   * is encoded again.
   */
  #encodedFor: number;
  /**
   * True if this node had no state of its cluster when the call was made, so that `#encodedFor` was
   * a guess.
   */
  readonly #isLevelGuessed: boolean;
  readonly #waitsForQuorum: boolean;
  /** True once the state has confirmed that all members support the command's level. */
  #isLevelChecked = false;
  /**
   * True while an attempt is in the local log or at the leader. A timeout then leaves the call's
   * outcome unknown.
   */
  #isInFlight = false;
  /**
   * True once an attempt may have been applied without this node knowing its result. The call must
   * then not fail as refused.
   */
  #isLost = false;
  #stopWaiting: (() => void) | null = null;
  #timer: TimerHandle | null = null;
  #forwarding: AbortController | null = null;

  constructor(
    call: BoundedCall<T>,
    options: ProposedCallOptions<T>,
    parts: GroupParts,
    term?: number,
  ) {
    this.#call = call;
    this.#term = term;
    this.#options = options;
    this.#parts = parts;
    this.#encodedFor = parts.proposals.knownLevel;
    this.#isLevelGuessed = parts.isCluster && parts.applyLoop.isFounding;
    this.#waitsForQuorum = isStarting(parts);
    this.#command = options.encode(this.#encodedFor);
  }

  /** Proposes or forwards the call, as soon as there is a leader. */
  start(): void {
    const call = this.#call;
    const command = this.#command;
    if (call.isOver) return;
    const { term, leaderReplicaId } = this.#parts.applyLoop;
    if ((this.#term ?? term) !== term) return call.reject(this.timedOut());
    const hasLeader = term !== null || leaderReplicaId !== 0;
    if (hasLeader && this.#parts.isCluster && this.#parts.applyLoop.isFounding)
      return this.#retry();
    if (hasLeader && this.#parts.proposals.hasTooOldMember) return this.#retry();
    const accept = term === null ? undefined : this.#options.acceptOf?.();
    if (accept !== undefined) {
      if (this.#isReadable())
        this.#forward({ forward: (_to, input) => accept(input) }, leaderReplicaId);
    } else if (term !== null) {
      this.#isInFlight = true;
      this.#parts.proposals.propose(command, term, "outside", this);
    } else if (leaderReplicaId !== 0 && this.#parts.link !== null) {
      if (!this.#isReadable()) return;
      if (this.#mayBeTooNew()) this.#checkLevel();
      else this.#forward(this.#parts.link, leaderReplicaId);
    } else {
      this.#awaitLeader();
    }
  }

  proposalSettled(outcome: ProposalOutcome): void {
    this.#isInFlight = false;
    if (this.#call.isOver) return;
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
      case "refused":
        this.#call.reject(outcome.error);
        return;
      case "lost":
        this.#isLost = true;
        this.start();
        return;
      default:
        unreachable(outcome);
    }
  }

  timedOut(): Error {
    const { name, request, acceptOf } = this.#options;
    const requestId = Buffer.from(request?.requestId ?? []).toString("hex");
    if (this.#isLost || this.#isInFlight) return new OutcomeUnknownError({ call: name, requestId });
    const { applyLoop, log, proposals } = this.#parts;
    if (isStarting(this.#parts)) return startingError(this.#parts);
    if (proposals.hasTooOldMember && applyLoop.leaderReplicaId !== 0)
      return this.#upgradeError(previousLevel(proposals.ownLevel));
    if (acceptOf?.() === undefined || applyLoop.leaderReplicaId === 0)
      return new NoQuorumError(log);
    // There is a leader, so the likely cause is an update that it kept refusing because the run
    // could not validate it yet.
    const found = `has a leader, but the run was not ready for the ${name} in time`;
    const advice =
      "nothing was written. The run may be waiting for a handler before its continueAsNew, for " +
      "a node that has its workflow, or for the end of an upgrade. Send the update again";
    return new NoQuorumError({ group: log.group, found, advice });
  }

  ended(): void {
    this.#stopWaiting?.();
    this.#forwarding?.abort();
    this.#clearTimer();
  }

  /**
   * Rejects the call if no node could read it. A leader answers such bytes with a transport error,
   * after which the call would be retried until its deadline.
   */
  #isReadable(): boolean {
    try {
      checkCommand(this.#command);
      return true;
    } catch (error) {
      this.#call.reject(error);
      return false;
    }
  }

  /** The level that the command needs. It must be readable. */
  get #level(): number {
    return this.#parts.proposals.levelOf(checkCommand(this.#command));
  }

  #upgradeError(level: number): Error {
    const { applyLoop, nodeId } = this.#parts;
    const members = membersBelow(level, applyLoop.machine.members(), nodeId);
    const call = this.#options.name;
    return new UpgradeInProgressError({ call, versionNeeded: versionOf(level), members });
  }

  /**
   * True if this node must check the command's level before forwarding it. An older leader cannot
   * see that a field is too new: it would propose the command, and ignore the field when it applies
   * it.
   */
  #mayBeTooNew(): boolean {
    const { proposals } = this.#parts;
    if (this.#isLevelChecked) return false;
    if (this.#isLevelGuessed) return true;
    return proposals.knownLevel < proposals.ownLevel && this.#level > proposals.knownLevel;
  }

  /**
   * Refuses the call unless all members know its level. This node catches up first: it may have
   * missed the end of the upgrade.
   */
  #checkLevel(): void {
    const call = this.#call;
    this.#parts.applyLoop.caughtUp().then(
      () => {
        if (call.isOver) return;
        const { members } = this.#parts.applyLoop.machine.members();
        const knownLevel = members.length > 0 ? levelOfAll(members) : Infinity;
        // The level of a command does not show the replay rules of a start, which must be those of
        // the members.
        if (this.#isLevelGuessed) this.#encode(knownLevel);
        this.#isLevelChecked = this.#level <= knownLevel;
        if (this.#isLevelChecked) this.start();
        else this.#tooNew({ type: "tooNew", knownLevel });
      },
      (error: unknown) => {
        if (call.isOver) return;
        if (this.#waitsForQuorum && error instanceof NoQuorumError) this.#retry();
        else this.#refused(error instanceof Error ? error : this.timedOut());
      },
    );
  }

  #awaitLeader(): void {
    const stop = this.#parts.applyLoop.onLeader(() => {
      stopWaiting();
      this.start();
    });
    const stopWaiting = (): void => {
      stop();
      this.#clearTimer();
      this.#stopWaiting = null;
    };
    this.#stopWaiting = stopWaiting;
    if (!this.#isLost && !this.#waitsForQuorum) this.#checkQuorum(stopWaiting);
  }

  /**
   * Fails a call that waits for a leader as soon as the quorum is known to be lost, instead of at
   * its timeout. `readIndex` is the probe, because it needs a majority. If it succeeds there was a
   * leader, which may be gone again, so the check is repeated.
   */
  #checkQuorum(waiting: () => void): void {
    const call = this.#call;
    const isWaiting = (): boolean => this.#stopWaiting === waiting;
    this.#parts.log.readIndex().then(
      () => {
        if (!isWaiting()) return;
        this.#timer = this.#parts.scheduler.setTimeout(() => {
          this.#checkQuorum(waiting);
        }, RETRY_DELAY_MS);
      },
      (error: unknown) => {
        if (isWaiting() && error instanceof NoQuorumError) call.reject(error);
      },
    );
  }

  #forward(link: Pick<LeaderLink, "forward">, leaderReplicaId: number): void {
    const call = this.#call;
    const command = this.#command;
    invariant(!this.#isInFlight, "a call has two attempts in flight");
    const forwarding = new AbortController();
    this.#forwarding = forwarding;
    this.#isInFlight = true;
    void link.forward(leaderReplicaId, command, forwarding.signal).then(
      (outcome) => {
        // Ignore the late answer to an attempt that `#awaitOtherLeader` has given up.
        if (this.#forwarding !== forwarding) return;
        this.#forwardingEnded();
        if (!call.isOver) this.#forwarded(outcome);
      },
      (error: unknown) => {
        // This node's own checks read its state, which may have been closed while they waited.
        if (!call.isOver) call.reject(error);
      },
    );
    this.#awaitOtherLeader(leaderReplicaId);
  }

  /**
   * Gives up the forwarded attempt and retries once another node leads, because a connection to a
   * frozen leader does not break by itself.
   */
  #awaitOtherLeader(targetReplicaId: number): void {
    const { applyLoop, scheduler } = this.#parts;
    const isOther = (): boolean =>
      applyLoop.term !== null || ![0, targetReplicaId].includes(applyLoop.leaderReplicaId);
    const stop = applyLoop.onLeader(() => {
      if (this.#timer !== null || !isOther()) return;
      this.#timer = scheduler.setTimeout(() => {
        this.#timer = null;
        if (!isOther()) return;
        this.#isLost = true;
        this.#forwarding?.abort();
        this.#forwardingEnded();
        this.start();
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
    this.#isInFlight = false;
  }

  #forwarded(outcome: Forwarded): void {
    const call = this.#call;
    switch (outcome.type) {
      case "applied":
        // The call is applied, but its result is unknown until this node has applied it too.
        this.#isLost = true;
        // Read the result from the local state, so that the caller can read its own write at once.
        void this.#parts.applyLoop.appliedThrough(outcome.index).then(() => {
          if (!call.isOver) this.#applied();
        });
        return;
      case "unknown":
        this.#isLost = true;
        this.#retry();
        return;
      case "refused":
        this.#retry();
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
        // This refusal is final even after a lost attempt, because the leader that refused has seen
        // the outcome of all earlier attempts.
        call.reject(remoteError(outcome.failure));
        return;
      default:
        unreachable(outcome);
    }
  }

  #applied(): void {
    const call = this.#call;
    const { request } = this.#options;
    const result =
      request === null ? APPLIED : this.#parts.applyLoop.machine.requestResult(request);
    if (result !== undefined) this.#committed(result);
    // The stored result has expired before this node caught up, as after a clock jump. Proposing
    // again could apply the call twice, so it fails with an unknown outcome.
    else call.reject(this.timedOut());
  }

  #retry(): void {
    this.#timer = this.#parts.scheduler.setTimeout(() => {
      this.#timer = null;
      this.start();
    }, RETRY_DELAY_MS);
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#parts.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #committed(result: CommandResult): void {
    const call = this.#call;
    try {
      call.resolve(this.#options.answer(result));
    } catch (error) {
      call.reject(error);
    }
  }

  #encode(level: number): void {
    this.#encodedFor = level;
    this.#command = this.#options.encode(level);
  }

  #tooNew({ knownLevel }: TooNew): void {
    if (knownLevel < previousLevel(this.#parts.proposals.ownLevel)) return this.#retry();
    if (knownLevel < this.#encodedFor) {
      // This node assumed a higher level than the members support. The call may still work without
      // its newer fields.
      this.#encode(knownLevel);
      if (this.#level <= knownLevel) {
        this.start();
        return;
      }
    }
    this.#refused(this.#upgradeError(Math.max(this.#level, knownLevel + 1)));
  }

  #tooLarge(limitBytes: number): void {
    const field = `${this.#options.name}, at the node that leads,`;
    const actualBytes = this.#command.length;
    this.#refused(new PayloadTooLargeError({ field, limitBytes, actualBytes }));
  }

  /**
   * Fails the call after an attempt was refused. If an earlier attempt may have been applied, that
   * error would mislead, so it retries.
   */
  #refused(error: Error): void {
    invariant(!this.#isInFlight, "a call was refused while an attempt may still be applied");
    if (this.#isLost) this.#retry();
    else this.#call.reject(error);
  }

  #dropped(reason: DropReason): void {
    if (reason === "overloaded") {
      const { inFlightBytes } = this.#parts.proposals;
      this.#refused(
        new OverloadedError({ limitBytes: this.#parts.inFlightBytesMax, inFlightBytes }),
      );
    } else if (reason !== "closed") {
      // "closed" needs no action here: the closing node rejects all its calls, with the actual
      // reason.
      this.#retry();
    }
  }
}

/**
 * Checks a call on the leader, proposes it, and returns its outcome. An update is validated by
 * `gate` first.
 * @throws {MalformedBytesError} when the bytes are not a call.
 */
export async function acceptCall(
  encoded: Uint8Array,
  parts: GroupParts,
  { gate, unhandled }: { readonly gate: UpdateGate; readonly unhandled: UnhandledCalls },
): Promise<Forwarded> {
  const { log, applyLoop, proposals, payloadBytesMax } = parts;
  // Check the size again, because the forwarding node may be configured with a larger limit than
  // the leader.
  if (encoded.length > payloadBytesMax + COMMAND_EXTRA_BYTES) {
    return { type: "tooLarge", limitBytes: payloadBytesMax };
  }
  const command = tryDecodeCommand(encoded, log.group);
  // This node does not know the command's type, so it comes from a newer version.
  if (command === null) return { type: "tooNew", knownLevel: proposals.ownLevel };
  if (proposals.hasTooOldMember) return { type: "tooNew", knownLevel: proposals.knownLevel };
  // Other commands, such as checkpoints, are the leader's own decisions, which no other node may
  // submit.
  if (!("requestId" in command || command.type === "StreamWrite")) {
    const expected = "a client call or a stream write";
    throw new MalformedBytesError({ field: "the call", expected, found: command.type });
  }
  const { term } = applyLoop;
  if (term === null) return { type: "refused" };
  if (command.type === "StreamWrite" && isObsolete(command, parts)) {
    const error = new CancelledError({ what: "The attempt", reason: "its step has ended" });
    return { type: "failed", failure: failureOf(error) };
  }
  // Another node wants to replace a fork that is blocked there. During a deployment only that
  // node's code may be at fault, so the leader refuses if it can run the fork itself.
  if (command.type === "Terminate" && command.isReplaced && (await canRun(command, parts))) {
    const { workflowId } = command;
    const error = new WorkflowAlreadyStartedError({ workflowId, status: "running" });
    return { type: "failed", failure: failureOf(error) };
  }
  // Propose in the term in which the checks started. In a later term they could be outdated by
  // another leader's entries.
  const propose = (bytes = encoded): Promise<Forwarded> => proposeIn(term, bytes, parts);
  const admitted = unhandled.concerns(command) ? await unhandled.admit(command) : command;
  // A node of 0.7.0 leaves `isCorrected` to its leader.
  if (command.type === "RunFork") return propose(encodeCommand({ ...command, isCorrected: true }));
  if (hasUpdate(command)) return gate.pass(command, propose);
  return admitted === command ? propose() : propose(encodeCommand(admitted));
}

/**
 * True if stream chunks come from a lost attempt of a step that has ended since. The leader must
 * check that, because apply can refuse them only if the state knows the step: while it is pending,
 * or if any of its attempts has written.
 */
function isObsolete({ workflowId, key }: StreamWrite, { applyLoop, engine }: GroupParts): boolean {
  const run = applyLoop.machine.activeRun(workflowId);
  return run !== undefined && !engine.awaitsStep(run, key);
}

/** True if the run is active, and this node has code that fits it. */
async function canRun(
  { workflowId, runNumber }: TerminateCall,
  { applyLoop, engine }: GroupParts,
): Promise<boolean> {
  const run = applyLoop.machine.activeRun(workflowId);
  if (run?.runNumber !== runNumber) return false;
  const { waitingFor, blockingError } = await engine.runStatus.inspect(run);
  return waitingFor !== null && blockingError === null;
}

function proposeIn(term: number, encoded: Uint8Array, parts: GroupParts): Promise<Forwarded> {
  return new Promise((resolve) => {
    parts.proposals.propose(encoded, term, "outside", {
      proposalSettled: (outcome) => {
        resolve(forwardedOf(outcome, parts));
      },
    });
  });
}

function tryDecodeCommand(encoded: Uint8Array, group: number): Command | null {
  try {
    return decodeCommand(encoded, { group, index: 0 });
  } catch (error) {
    if (error instanceof UnknownCommandError) return null;
    throw error;
  }
}

function forwardedOf(outcome: ProposalOutcome, parts: GroupParts): Forwarded {
  if (outcome.type === "committed") return { type: "applied", index: parts.applyLoop.appliedIndex };
  if (outcome.type === "lost") return { type: "unknown" };
  if (outcome.type === "tooNew") return outcome;
  if (outcome.type === "refused") return { type: "failed", failure: failureOf(outcome.error) };
  if (outcome.reason !== "overloaded") return { type: "refused" };
  const { inFlightBytes } = parts.proposals;
  return { type: "overloaded", limitBytes: parts.inFlightBytesMax, inFlightBytes };
}
