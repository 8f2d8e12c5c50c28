/**
 * An operation is one context call with a durable outcome, from its creation until it is settled.
 *
 * Invariant: it is settled at most once, by an event of the run's history or by local state derived from the history.
 */
import { Buffer } from "node:buffer";
import type { StepFn } from "../../api/context.ts";
import type { AnyWorkflow } from "../../api/definition.ts";
import type { StepQueue } from "../../api/queue.ts";
import type { NewestWorkflows } from "../../api/start-request.ts";
import type { ErrorCode } from "../../errors/base.ts";
import {
  MalformedBytesError,
  TypeNotRegisteredError,
  UnknownCommandError,
} from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import type { RunView, TargetRun } from "../../machine/run-view.ts";
import type { HistoryLimits } from "../../model/base/limits.ts";
import type { AfterFailure, CallFacts } from "../../model/commands/call-facts.ts";
import type {
  AttributesSet,
  ChildEnded,
  ChildPolicy,
  Failure,
  Outcome,
  Sent,
  SentCall,
  TimerSet,
  ValueOutcome,
} from "../../model/commands/command.ts";
import { errorOf, isGivenUp, isInstance, isUnanswered } from "../../model/failure.ts";
import type { ResolvedRetryPolicy } from "../../model/retry-policy.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import type { RowSource } from "../../model/state/state-rows.ts";
import { decodePayload } from "../../model/values/payload-codec.ts";
import { InvariantError, invariant } from "../../util/assert.ts";
import { cameFrom } from "./error-sources.ts";
import { suppressUnhandled } from "./promise-listeners.ts";
import type { Registry } from "./registry.ts";
import type { Scope } from "./scope.ts";
import { WORK_KINDS } from "./work-kinds.ts";

/** Where the attempts of a step may run. */
export type RunOn = "any" | "auto" | "leader" | "others" | { readonly label: string };

/** A step's function and its settings. */
export interface StepWork {
  readonly type: "step";
  readonly fn: StepFn<unknown>;
  readonly settings: StepSettings;
  /** In a fork: the id of the run whose idempotency key the step has. @defaultValue its own run */
  readonly keyRunId?: Uint8Array | undefined;
  /** In a graph with dead letters: the step whose idempotency key it has. It overrides `keyRunId`. */
  readonly keyOf?: { readonly runId: Uint8Array; readonly key: string } | undefined;
  /** In a fork: an earlier run may have started an attempt, whose outcome is unknown. @defaultValue false */
  readonly mayHaveRun?: boolean | undefined;
  /** Set for the steps of a saga. `undoable`: it has a compensation, which needs its result. */
  readonly inSaga?: "undoable" | "plain" | undefined;
  /** Its function applies the interceptors and mocks itself, so that they deal with what the node returns. */
  readonly isGraphNode?: true | undefined;
  /** See `CallFacts`. */
  readonly undoes?: string | undefined;
  readonly isGate?: true | undefined;
  readonly afterFailure?: AfterFailure | undefined;
}

/** Placement, timeouts and retry policy, shared by the steps that have the same options. Durations are in ms, null for none. */
export interface StepSettings {
  readonly policy: ResolvedRetryPolicy;
  readonly timeoutMs: number | null;
  readonly totalTimeoutMs: number | null;
  readonly heartbeatTimeoutMs: number | null;
  readonly isAtMostOnce: boolean;
  /** True if the step's own options have `whenExhausted`. */
  readonly hasOwnExhaustion: boolean;
  /** True if its options or defaults have `"park"`, even if it is a step that never parks. */
  readonly hasPark: boolean;
  /** True if an operator cannot give its result. */
  readonly refusesValue: boolean;
  /** Null for the default, which depends on whether the step is in a saga. */
  readonly cancellation: "wait" | "try" | null;
  readonly runOn: RunOn;
  /** The step needs capacity in each of them. */
  readonly queues: readonly StepQueue[];
  /** "" for a step without a key. */
  readonly queueKey: string;
  /** Higher goes first. */
  readonly priority: number;
}

/** What the leader needs to make a call to another run. */
export interface SendOwner {
  /** Rows of the group. */
  readonly state: RowSource;
  readonly payloadBytesMax: number;
  readonly historyLimits: HistoryLimits;
  /** Finds workflows by their names. */
  readonly client: () => NewestWorkflows;
  /** Whether some node has this version of a workflow. */
  knowsWorkflow(name: string, version: number): boolean;
  /** The definitions on this node. */
  readonly registry: Pick<Registry, "get" | "newest">;
  /** Returns the run that a call would reach; undefined if there is none. */
  targetRun(target: TargetRun): RunView | undefined;
  /** Applies the schema of a promise to the value that is to settle it. */
  checkSettlement(promise: RunName & { readonly key: string }, outcome: Outcome): Promise<Outcome>;
  /** Returns a call as it is to be proposed, once the id of its message is free if it should be. */
  admit(call: SentCall): SentCall | Promise<SentCall>;
}

/** The run and operation that make a call to another run. */
export interface SendOrigin {
  readonly run: ActiveRun;
  readonly key: string;
  readonly owner: SendOwner;
  /** The command level that all members support. */
  readonly knownLevel: number;
}

/** A call to another run. */
export interface SendWork {
  readonly type: "send";
  /** `prepare` is called again after a retryable error. @defaultValue false */
  readonly retries?: boolean;
  /** Null unless it starts a child. */
  readonly child: ChildPolicy | null;
  /** Set for a start: the id that the caller chose, and the workflow. */
  readonly starts?: {
    readonly workflowId: string | undefined;
    readonly definition: AnyWorkflow | string;
  };
  /** Returns a machine time at which the called run existed. @defaultValue any run with its number is called */
  readonly knownAt?: (() => number | undefined) | undefined;
  /** Builds the call on the leader. If it rejects, nothing is sent and the caller gets the error. */
  readonly prepare: (place: SendOrigin) => Promise<SentCall>;
}

/** A child whose start a fork has copied: the leader needs this to adopt it. */
export interface CopiedChild {
  readonly workflowId: string;
  readonly runNumber: number;
  /** Builds its start again. */
  readonly prepare: SendWork["prepare"];
}

/** A change of the attributes by which the run is found. */
export interface AttributesWork extends Pick<AttributesSet, "attributes" | "removed"> {
  readonly type: "attributes";
}

/** The leader's work for an operation. `wait` means none: events or local state settle it. `WORK_KINDS` has the properties of each kind. */
export type OperationWork =
  | StepWork
  /** With a request id, this is the result of that update. */
  | {
      readonly type: "assign";
      /** An append is encoded only if somebody asks. */
      readonly outcome: Outcome | (() => Outcome);
      readonly requestId?: Uint8Array | undefined;
      /** For an append: returns the outcome that assigns the whole list instead. */
      readonly whole?: () => Outcome;
      /** It is committed even if its scope is cancelled meanwhile. */
      readonly outlivesCancel?: boolean | undefined;
    }
  | { readonly type: "timer"; readonly due: TimerSet["due"] }
  /** A question of `ctx.patched`, which `Patches` answers in a turn of its own. */
  | { readonly type: "marker" }
  /** The record of an answer that the function already has. `decide` is called between two turns. */
  | { readonly type: "markerRecord"; readonly decide: () => Outcome }
  /** A question of `ctx.patched` without the rule `answersMarkersFirst`: the leader's record answers it. */
  | { readonly type: "loggedMarker" }
  /** A decision of the leader that other nodes cannot repeat. It is called between two turns. */
  | { readonly type: "verdict"; readonly decide: () => Outcome }
  | AttributesWork
  | SendWork
  /** A child that has been started: its end settles the operation. */
  | { readonly type: "child"; readonly child: ChildPolicy; readonly copied: CopiedChild | null }
  | { readonly type: "wait" };

/** Callbacks that run in the turn that settles an operation. */
export interface OperationHooks {
  /** Maps the committed value to the caller's result. @defaultValue the value itself */
  readonly map?: (value: unknown, outcome: ValueOutcome) => unknown;
  /** Returns the caller's result when the timer fires. @defaultValue undefined */
  readonly fired?: () => unknown;
  /** Maps the answer to a call, or the end of a child, to the caller's result. Throws the caller's error. */
  readonly answered?: (event: Sent | ChildEnded) => unknown;
  /** A failure was committed. */
  readonly failed?: (failure: Failure, operation: Operation) => void;
  /** The operation is cancelled. */
  readonly cancelled?: () => void;
}

export interface OperationOptions {
  readonly key: string;
  readonly name: string;
  readonly scope: Scope;
  readonly work: OperationWork;
  /** Machine time of the call in ms; total durations count from it. */
  readonly calledAt: number;
  readonly hooks?: OperationHooks | undefined;
  /** Internal operation: the function never gets its promise. @defaultValue false */
  readonly isInner?: boolean | undefined;
}

/** The attempts and time that count towards a step's retry policy and total timeout. */
interface StepCount {
  /** Attempts up to this one do not count. */
  readonly attemptsBefore: number;
  /** Number of later failed attempts that do not count either. */
  readonly uncountedAttempts: number;
  /** Number of those that do not raise the backoff. */
  readonly waits: number;
  /** Machine time in ms from which durations count: the step's call, or the last resume of its run. */
  readonly since: number;
}

/** What the history says about the failed attempts of a step. */
interface FailedAttempts {
  readonly newestFailed: number;
  readonly isGivenUp: boolean;
  /** One of them ended without the service's answer. */
  readonly isUnanswered: boolean;
}

/** A proposed payload with the copy that was decoded from its bytes. */
export interface Prepared {
  readonly payload: Uint8Array;
  readonly value: unknown;
}

/** An operation of a run on this node. */
export class Operation {
  readonly key: string;
  readonly name: string;
  readonly scope: Scope;
  /** Only the settings of a held step change. */
  work: OperationWork;
  readonly calledAt: number;
  /** Seq of the event that was consumed last when it was called, or of the Admit of the queued fork in which it was pending. */
  calledAfterSeq: number;
  /** `after`, `follows` and `seenThrough` of its `CallFacts`. */
  readonly turnSeq: number;
  readonly follows: number;
  readonly #seenThrough: number | null;
  readonly isInner: boolean;
  /** The promise that the function awaits. */
  readonly promise: Promise<unknown>;
  /** Set for a step whose scope is cancelled or whose saga has failed. It stays pending until the leader records how it ended. */
  stoppedBy: Error | null = null;
  /** Returns true while this node must not start the step; null for most. See `GraphSupport.hold`. */
  waitsForGraph: (() => boolean) | null = null;
  /** Set on the leader when its outcome is in the history, which the function may not have consumed yet. */
  isCommitted = false;
  readonly #hooks: OperationHooks | undefined;
  readonly #resolve: (value: unknown) => void;
  readonly #reject: (error: unknown) => void;
  #prepared: Prepared | null = null;
  #state: "pending" | "resolved" | "rejected" = "pending";
  /** Null until an attempt fails or the run resumes. */
  #count: (StepCount & FailedAttempts) | null = null;

  constructor(options: OperationOptions, calledAfterSeq: number, follows = 0, isRecorded = false) {
    this.key = options.key;
    this.name = options.name;
    this.scope = options.scope;
    this.work = options.work;
    this.calledAt = options.calledAt;
    this.calledAfterSeq = calledAfterSeq;
    this.turnSeq = calledAfterSeq;
    this.follows = follows;
    this.#seenThrough = isRecorded ? (options.scope.item?.seenThrough ?? calledAfterSeq) : null;
    this.isInner = options.isInner ?? false;
    this.#hooks = options.hooks;
    this.promise = new Promise(takeResolvers);
    this.#resolve = newResolve;
    this.#reject = newReject;
    newResolve = unset;
    newReject = unset;
  }

  /** What the outcome of a step or a call to another run records; undefined without the rule `recordsCalls`. */
  get facts(): CallFacts | undefined {
    const seenThrough = this.#seenThrough;
    if (seenThrough === null) return undefined;
    const { work, turnSeq: after, follows } = this;
    const step = work.type === "step" ? work : undefined;
    const afterFailure = step?.afterFailure ?? this.scope.afterFailure;
    const facts = { after, follows, seenThrough };
    // Most calls have nothing else.
    if ((step?.undoes ?? step?.isGate ?? afterFailure) === undefined) return facts;
    return { ...facts, undoes: step?.undoes, isGate: step?.isGate, afterFailure };
  }

  /** Starting point for counting attempts and time. */
  get counted(): StepCount {
    return (
      this.#count ?? { attemptsBefore: 0, since: this.calledAt, uncountedAttempts: 0, waits: 0 }
    );
  }

  get hasFailedAttempt(): boolean {
    return (this.#count?.newestFailed ?? 0) > 0;
  }

  /** True if the latest attempt in the history was aborted by an orderly stop. */
  get wasGivenUp(): boolean {
    return this.#count?.isGivenUp === true;
  }

  /** True if an attempt before this one ended without the service's answer. One that was lost with its node has no event. */
  mayHaveTakenEffect(attempt: number): boolean {
    return this.#count?.isUnanswered === true || attempt > (this.#count?.newestFailed ?? 0) + 1;
  }

  /** Records a failed attempt that will be retried. */
  attemptFailed({ attempt, failure }: { attempt: number; failure: Failure }): void {
    const { counted } = this;
    const uncountedAttempts = counted.uncountedAttempts + (isUncounted(failure) ? 1 : 0);
    const waits = counted.waits + (isWait(failure) ? 1 : 0);
    this.#count = {
      ...counted,
      uncountedAttempts,
      waits,
      newestFailed: attempt,
      isGivenUp: isGivenUp(failure),
      isUnanswered: this.mayHaveTakenEffect(attempt) || isUnanswered(failure),
    };
  }

  /** Restarts the count of attempts and time, because the run resumed at machine time `since`. */
  resetAttempts(since: number): void {
    const newestFailed = this.#count?.newestFailed ?? 0;
    this.#count = {
      attemptsBefore: newestFailed,
      since,
      uncountedAttempts: 0,
      waits: 0,
      newestFailed,
      isGivenUp: this.wasGivenUp,
      isUnanswered: this.#count?.isUnanswered === true,
    };
  }

  /** Counts the operation as called at the Admit of its queued fork, which has this time and seq. */
  admitted(machineTime: number, seq: number): void {
    this.resetAttempts(machineTime);
    this.calledAfterSeq = seq;
  }

  /** True once it is resolved, rejected or cancelled. */
  get isSettled(): boolean {
    return this.#state !== "pending";
  }

  get isRejected(): boolean {
    return this.#state === "rejected";
  }

  /** True for a step or a call to another run that has succeeded. */
  get hasEffect(): boolean {
    return this.#state === "resolved" && WORK_KINDS[this.work.type].hasEffect;
  }

  /**
   * Keeps the copy that the leader decoded to check its payload. If the same bytes are committed, the function gets this copy and they are
   * not decoded again.
   */
  prepare(prepared: Prepared): void {
    this.#prepared = prepared;
  }

  /** @throws {MalformedBytesError} when the committed bytes cannot be decoded; the operation stays pending. */
  settle(outcome: Outcome): void {
    if (outcome.type === "failure") {
      this.#hooks?.failed?.(outcome.failure, this);
      const cancelledBy = this.stoppedBy === null ? null : this.scope.cancelledBy;
      this.reject(cancelledBy ?? cameFrom(errorOf(outcome.failure), this.key));
      return;
    }
    const value = this.#decode(outcome.payload);
    this.resolve(this.#hooks?.map === undefined ? value : this.#hooks.map(value, outcome));
  }

  /** Its timer has fired. */
  settleTimer(): void {
    invariant(this.work.type === "timer", `${this.key} is not a timer`);
    this.resolve(this.#hooks?.fired?.());
  }

  /**
   * Settles the operation with another run's answer or end. If this node cannot read the event, the operation stays pending.
   * @throws {MalformedBytesError}
   * @throws {UnknownCommandError}
   */
  answer(event: Sent | ChildEnded): void {
    try {
      this.resolve(this.#hooks?.answered?.(event));
    } catch (error) {
      const isUnreadable =
        isInstance(error, MalformedBytesError) ||
        isInstance(error, TypeNotRegisteredError) ||
        isInstance(error, UnknownCommandError);
      if (isUnreadable) throw error;
      this.reject(error === this.scope.cancelledBy ? error : cameFrom(error, this.key));
    }
  }

  /** What cancelling the scope does to this operation's child; null if it has none. */
  get onCancel(): ChildPolicy["onCancel"] | null {
    const { work } = this;
    return work.type === "send" || work.type === "child" ? (work.child?.onCancel ?? null) : null;
  }

  /** True if it stays pending when its scope is cancelled, until its outcome is in the history. */
  get outlivesCancel(): boolean {
    const { work } = this;
    if (work.type === "assign") return work.outlivesCancel === true;
    if (work.type !== "step") return this.onCancel === "wait";
    const { cancellation } = work.settings;
    if (cancellation !== null) return cancellation === "wait";
    // A graph is a saga whose scope is the run.
    const around = this.scope.saga?.scope;
    return work.inSaga !== undefined || (around?.path === "" && around.cancelledBy !== null);
  }

  /** Cancelled with its scope. */
  cancel(error: Error): void {
    this.#hooks?.cancelled?.();
    // The listeners of an internal promise expect no rejection.
    if (this.isInner) this.#state = "rejected";
    else this.reject(error);
  }

  resolve(value: unknown): void {
    if (this.#state !== "pending") return;
    this.#state = "resolved";
    this.#resolve(value);
  }

  reject(error: unknown): void {
    if (this.#state !== "pending") return;
    this.#state = "rejected";
    // The function may await it in a later turn.
    void suppressUnhandled(this.promise);
    this.#reject(error);
  }

  #decode(payload: Uint8Array): unknown {
    const prepared = this.#prepared;
    if (prepared !== null && sameBytes(prepared.payload, payload)) {
      this.#prepared = null;
      return prepared.value;
    }
    return decodePayload(payload, this.key);
  }
}

/** Never settles. Returned to a function that must not continue. */
export const NEVER: Promise<never> = new Promise(() => {});

/** Up to this size, a loop is faster than a native call. */
const LOOP_BYTES_MAX = 64;

/** True when two payloads are the same, byte for byte. */
export function sameBytes(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false;
  if (one.length > LOOP_BYTES_MAX) return Buffer.compare(one, other) === 0;
  for (let at = 0; at < one.length; at += 1) if (one[at] !== other[at]) return false;
  return true;
}

// One executor for all promises, because a closure for each would be a quarter of an operation's memory.
let newResolve: (value: unknown) => void = unset;
let newReject: (error: unknown) => void = unset;

function takeResolvers(resolve: typeof newResolve, reject: typeof newReject): void {
  newResolve = resolve;
  newReject = reject;
}

function unset(): never {
  throw new InvariantError("an operation was settled before its promise was created");
}

// Error codes of runtime calls that could not be served at the moment. The step is not at fault.

const ENGINE_CODES: ReadonlySet<string> = new Set<ErrorCode>([
  "ERR_NO_QUORUM",
  "ERR_NOT_LEADER",
  "ERR_OUTCOME_UNKNOWN",
  "ERR_OVERLOADED",
  "ERR_RUNTIME_CLOSED",
  "ERR_UPGRADE_IN_PROGRESS",
]);

/**
 * True if a step failed because the engine could not serve one of its calls, even if the step wrapped that error. Such an attempt does not
 * count towards the retry limit: leader changes, load and shutdown never fail a run.
 */
export function isEngineFailure(failure: Failure): boolean {
  for (let at: Failure | null = failure; at !== null; at = at.cause) {
    // The causes below belong to another run's failure, not to this step.
    if (at.code === "ERR_WORKFLOW_FAILED") return false;
    if (ENGINE_CODES.has(at.code)) return true;
  }
  return false;
}

/** True if a failed attempt does not count towards the retry limit. */
export function isUncounted(failure: Failure): boolean {
  return isWait(failure) || isEngineFailure(failure);
}

/** True for a `RetryAfter` that uses no attempt, and for an attempt that an orderly stop has aborted. */
export function isWait(failure: Failure): boolean {
  if (isGivenUp(failure)) return true;
  const isRequest = failure.code === "ERR_RETRY_AFTER";
  return isRequest && Reflect.get(errorOf(failure), "usesAttempt") === false;
}
