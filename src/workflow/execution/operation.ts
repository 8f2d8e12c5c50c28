/**
 * An operation: one call on the context whose outcome is durable, from its creation to its settlement.
 *
 * Invariant: it is settled at most once: by an event of the run's history, or by local state that follows from it.
 */
import type { StepFn } from "../../api/context.ts";
import type { StepQueue } from "../../api/queue.ts";
import type { NewestWorkflows } from "../../api/start-request.ts";
import type { ErrorCode } from "../../errors/base.ts";
import { MalformedBytesError, UnknownCommandError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import type {
  AttributesSet,
  ChildEnded,
  ChildPolicy,
  Failure,
  Outcome,
  Sent,
  SentCall,
  TimerSet,
} from "../../model/command.ts";
import { errorOf, isInstance } from "../../model/failure.ts";
import type { HistoryLimits } from "../../model/limits.ts";
import { decodePayload } from "../../model/payload-codec.ts";
import type { ResolvedRetryPolicy } from "../../model/retry-policy.ts";
import type { RowSource } from "../../model/state-rows.ts";
import { InvariantError, invariant } from "../../util/assert.ts";
import type { Scope } from "./scope.ts";

/** Where the attempts of a step may run. */
export type RunOn = "any" | "leader" | "others" | { readonly label: string };

/** A function that runs on one node, and where, how long and how often. Durations are in ms, null for none. */
export interface StepWork {
  readonly type: "step";
  readonly fn: StepFn<unknown>;
  readonly policy: ResolvedRetryPolicy;
  readonly timeoutMs: number | null;
  readonly totalTimeoutMs: number | null;
  readonly heartbeatTimeoutMs: number | null;
  readonly isAtMostOnce: boolean;
  readonly runOn: RunOn;
  /** It needs room in each of them. */
  readonly queues: readonly StepQueue[];
  /** The higher one goes first. */
  readonly priority: number;
}

/** What the leader knows that makes a call to another run. */
export interface SendHost {
  /** Rows of the group. */
  readonly state: RowSource;
  readonly payloadBytesMax: number;
  readonly historyLimits: HistoryLimits;
  /** Finds workflows by their names. */
  readonly client: () => NewestWorkflows;
  /** Whether some node has this version of a workflow. */
  knowsWorkflow(name: string, version: number): boolean;
}

/** The operation that a call to another run belongs to, and who makes the call. */
export interface SendPlace {
  readonly run: ActiveRun;
  readonly key: string;
  readonly host: SendHost;
}

/** A call to another run. */
export interface SendWork {
  readonly type: "send";
  /** Null unless it starts a child. */
  readonly child: ChildPolicy | null;
  /** Makes the call as leader. Rejects with what the caller is to be told; nothing is sent then. */
  readonly prepare: (place: SendPlace) => Promise<SentCall>;
}

/** A child whose start a fork has copied: the leader needs this to adopt it. */
export interface CopiedChild {
  readonly workflowId: string;
  readonly runNumber: number;
  /** Makes its start again. */
  readonly prepare: SendWork["prepare"];
}

/** A change of the attributes by which the run is found. */
export interface AttributesWork extends Pick<AttributesSet, "attributes" | "removed"> {
  readonly type: "attributes";
}

/** What a leader has to do so that the operation gets its outcome; `wait`: nothing, events or local state will do. */
export type OperationWork =
  | StepWork
  /** With a request id it is the answer to that update. */
  | {
      readonly type: "assign";
      readonly outcome: Outcome;
      readonly requestId?: Uint8Array | undefined;
    }
  | { readonly type: "timer"; readonly due: TimerSet["due"] }
  | { readonly type: "patch" }
  | AttributesWork
  | SendWork
  /** A child that has been started: its end settles the operation. */
  | { readonly type: "child"; readonly child: ChildPolicy; readonly copied: CopiedChild | null }
  | { readonly type: "wait" };

/** What follows from the settlement of an operation, in the turn that brings it. */
export interface OperationHooks {
  /** Turns the committed value into what the caller gets. @defaultValue the value itself */
  readonly map?: (value: unknown, payload: Uint8Array) => unknown;
  /** What the caller gets when the timer fires. @defaultValue undefined */
  readonly fired?: () => unknown;
  /** What the caller gets of the answer to a call, or of the end of a child; throws what it is told. */
  readonly answered?: (event: Sent | ChildEnded) => unknown;
  /** A failure was committed. */
  readonly failed?: () => void;
  /** The operation is cancelled. */
  readonly cancelled?: () => void;
}

/** What an operation is made of. */
export interface OperationOptions {
  readonly key: string;
  readonly name: string;
  readonly scope: Scope;
  readonly work: OperationWork;
  /** Machine time of the call in ms; total durations count from it. */
  readonly calledAt: number;
  readonly hooks?: OperationHooks | undefined;
  /** Nobody is given its promise: it is the engine's own. @defaultValue false */
  readonly isInner?: boolean | undefined;
}

/** What of a step counts for its retry policy and its total timeout. */
interface StepCount {
  /** Attempts up to this one do not count. */
  readonly attemptsBefore: number;
  /** Failed attempts behind it that do not count either. */
  readonly excusedAttempts: number;
  /** Machine time in ms from which its durations count: its call, or when its run went on last. */
  readonly since: number;
}

/** A proposed payload with the copy that was decoded from its bytes. */
interface Prepared {
  readonly payload: Uint8Array;
  readonly value: unknown;
}

/** An operation of a run on this node. */
export class Operation {
  readonly key: string;
  readonly name: string;
  readonly scope: Scope;
  readonly work: OperationWork;
  readonly calledAt: number;
  /** Seq of the event that was consumed last when it was called, or of the Admit of the queued fork in which it was pending. */
  calledBehind: number;
  readonly isInner: boolean;
  /** What the caller of the context awaits. */
  readonly promise: Promise<unknown>;
  readonly #hooks: OperationHooks | undefined;
  #resolve: (value: unknown) => void = unset;
  #reject: (error: unknown) => void = unset;
  #prepared: Prepared | null = null;
  #isSettled = false;
  #excusedAttempts = 0;
  #newestFailed = 0;
  /** Null while nothing is counted anew. */
  #anew: Pick<StepCount, "attemptsBefore" | "since"> | null = null;

  constructor(options: OperationOptions, calledBehind: number) {
    this.key = options.key;
    this.name = options.name;
    this.scope = options.scope;
    this.work = options.work;
    this.calledAt = options.calledAt;
    this.calledBehind = calledBehind;
    this.isInner = options.isInner ?? false;
    this.#hooks = options.hooks;
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** From where its attempts and its time are counted. */
  get counted(): StepCount {
    const { attemptsBefore, since } = this.#anew ?? { attemptsBefore: 0, since: this.calledAt };
    return { attemptsBefore, since, excusedAttempts: this.#excusedAttempts };
  }

  /** An attempt failed, and another one follows. */
  attemptFailed({ attempt, failure }: { attempt: number; failure: Failure }): void {
    this.#newestFailed = attempt;
    if (isEngineFailure(failure)) this.#excusedAttempts += 1;
  }

  /** Its run goes on at this machine time: attempts and time are counted anew. */
  countAnew(since: number): void {
    this.#anew = { attemptsBefore: this.#newestFailed, since };
    this.#excusedAttempts = 0;
  }

  /** True once its caller has been given an answer. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /**
   * Keeps the copy that the leader decoded to check its own bytes: when these very bytes come back committed,
   * that copy is what the function gets, and they are not decoded again.
   */
  prepare(payload: Uint8Array, value: unknown): void {
    this.#prepared = { payload, value };
  }

  /** @throws {MalformedBytesError} when the committed bytes cannot be decoded; the operation stays pending. */
  settle(outcome: Outcome): void {
    if (outcome.type === "failure") {
      this.#hooks?.failed?.();
      this.reject(errorOf(outcome.failure));
      return;
    }
    const { payload } = outcome;
    const value = this.#decode(payload);
    this.resolve(this.#hooks?.map === undefined ? value : this.#hooks.map(value, payload));
  }

  /** Its timer has fired. */
  settleTimer(): void {
    invariant(this.work.type === "timer", `${this.key} is no timer`);
    this.resolve(this.#hooks?.fired?.());
  }

  /**
   * Another run has answered, or has ended.
   *
   * @throws {MalformedBytesError} @throws {UnknownCommandError} when this node cannot read what it says; the operation stays pending.
   */
  answer(event: Sent | ChildEnded): void {
    try {
      this.resolve(this.#hooks?.answered?.(event));
    } catch (error) {
      const isUnread =
        isInstance(error, MalformedBytesError) || isInstance(error, UnknownCommandError);
      if (isUnread) throw error;
      this.reject(error);
    }
  }

  /** What a cancellation of its scope does to the child that it is for; null when it is for none. */
  get onCancel(): ChildPolicy["onCancel"] | null {
    const { work } = this;
    return work.type === "send" || work.type === "child" ? (work.child?.onCancel ?? null) : null;
  }

  /** Cancelled with its scope. */
  cancel(error: Error): void {
    this.#hooks?.cancelled?.();
    // Nobody could handle the rejection of a promise that nobody has.
    if (this.isInner) this.#isSettled = true;
    else this.reject(error);
  }

  resolve(value: unknown): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#resolve(value);
  }

  reject(error: unknown): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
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

/** What a function gets that is not to go on: it is never settled. */
export const NEVER: Promise<never> = new Promise(() => {});

/** True when two payloads are the same, byte for byte. */
export function sameBytes(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}

function unset(): never {
  throw new InvariantError("an operation was settled before its promise was made");
}

// Failures of steps that are the engine's doing: a call on the runtime that could not be served just then.

const ENGINE_CODES: ReadonlySet<string> = new Set<ErrorCode>([
  "ERR_NO_QUORUM",
  "ERR_NOT_LEADER",
  "ERR_OUTCOME_UNKNOWN",
  "ERR_OVERLOADED",
  "ERR_RUNTIME_CLOSED",
  "ERR_UPGRADE_IN_PROGRESS",
]);

/**
 * True when a step failed because the engine did not serve a call of it, also when it has wrapped that error in one of its own. Such
 * an attempt is none of those that the step has: leadership, load and shutdown never fail a run.
 */
export function isEngineFailure(failure: Failure): boolean {
  for (let at: Failure | null = failure; at !== null; at = at.cause) {
    // How another run failed is told, not suffered.
    if (at.code === "ERR_WORKFLOW_FAILED") return false;
    if (ENGINE_CODES.has(at.code)) return true;
  }
  return false;
}
