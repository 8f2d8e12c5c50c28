/**
 * One attempt of a step on this node: calls the step's function once and enforces its timeouts.
 *
 * Invariant: an attempt ends once; whatever its function does afterwards has no effect.
 */

import {
  HeartbeatTimeoutError,
  StepInterruptedError,
  StepTimeoutError,
} from "../../errors/index.ts";
import { unreachable } from "../../util/base/assert.ts";
import { isThenable } from "../../util/base/thenable.ts";
import { detached } from "../../util/system/async-context.ts";
import type { Scheduler, TimerHandle } from "../../util/system/scheduler.ts";
import { type AttemptSpan, activeTracing } from "../execution/base/tracing.ts";
import type { Operation, StepWork } from "../execution/operations/operation.ts";
import { NO_TIMEOUTS, type StepTimeouts } from "../execution/operations/step-timeouts.ts";
import type { StepReader, StepReaders } from "../execution/variables/step-readers.ts";
import { SPREADABLE, StepRun, type StepRunOptions, type StepRunOwner } from "./step-run.ts";
import type { StepStreams } from "./step-streams.ts";

/**
 * How an attempt ended. `outOfTime`: the step's total timeout has expired, so no retry follows.
 * Other timeouts count as `threw`.
 */
export type AttemptEnd =
  | { readonly type: "returned"; readonly value: unknown }
  | { readonly type: "threw"; readonly error: unknown }
  | { readonly type: "outOfTime"; readonly error: Error };

interface StepAttemptOptions extends StepRunOptions {
  readonly operation: Pick<Operation, "key" | "name" | "hasTimedOut">;
  readonly work: StepWork;
  /** Time left of the step's total timeout; null if it has none. */
  readonly totalLeftMs: number | null;
  /**
   * `closures` counts the run's step functions that are still executing, even aborted ones. While
   * there are any, the run stays cached, and a call of the workflow context outside a turn can be
   * recognized as a step's misuse.
   */
  readonly slot: StepRunOptions["slot"] & {
    closures: number;
    readonly executor: {
      readonly stepReaders: StepReaders | null;
      useStepReaders(): StepReaders;
    } | null;
  };
  owner: AttemptOwner;
}

/** The task or worker that runs an attempt and gets its result. */
export interface AttemptOwner extends StepRunOwner {
  attemptEnded(attempt: StepAttempt, end: AttemptEnd): void;
}

/** The progress of an attempt. It has ages instead of times, because the clocks of nodes differ. */
export interface AttemptProgress {
  readonly tookMs: number;
  /** The latest heartbeat of this attempt, with its details as a payload; null if there is none. */
  readonly heartbeat: { readonly ageMs: number; readonly details: Uint8Array | null } | null;
}

/**
 * Monotonic time of each attempt's latest heartbeat. Not a field, because most attempts have none.
 */
const heartbeatTimes = new WeakMap<StepAttempt, number>();

/** Time that a function gets to stop after its timeout, in ms. */
const OVERRUN_MS = 5000;
const OVERRUN =
  "a step kept running after its timeout had freed its slot, so its queue's concurrency can be exceeded; pass the step's abortSignal to what it calls";

/**
 * The leader's tasks and the workers both run step functions through this class, so a step behaves
 * the same on either.
 */
export class StepAttempt {
  readonly number: number;
  /** The context passed to the function. */
  readonly step: StepRun;
  readonly #options: StepAttemptOptions;
  #clock: AttemptClock | null = null;
  #span: AttemptSpan | null = null;
  #reader: StepReader | undefined;
  /** True if the function has returned a thenable. */
  #isAsync = false;
  /**
   * The `StepReaders` that counts this attempt as a retry. It is kept here, because the run may
   * have another executor, with another count, when the attempt ends.
   */
  #countedIn: StepReaders | undefined;

  constructor(options: StepAttemptOptions) {
    this.#options = options;
    this.number = options.attempt;
    this.step = new StepRun(options);
  }

  /** Time since the function was called, in whole ms. */
  get tookMs(): number {
    return Math.floor(this.step.tookMs);
  }

  get progress(): AttemptProgress {
    const { node, owner } = this.#options;
    const at = heartbeatTimes.get(this);
    if (at === undefined) return { tookMs: this.tookMs, heartbeat: null };
    const heartbeat = {
      ageMs: Math.floor(node.scheduler.now() - at),
      details: owner.heartbeatBefore(),
    };
    return { tookMs: this.tookMs, heartbeat };
  }

  /**
   * Calls the step's function. If that is synchronous, the owner may get `attemptEnded` before this
   * returns.
   */
  start(): void {
    const { work, slot } = this.#options;
    this.step.started();
    if (work.settings.timeouts !== NO_TIMEOUTS) this.#startClock();
    let result: unknown;
    if (this.number > 1) this.#countRetry();
    this.#reader = slot.executor?.stepReaders?.started(slot.closures === 0);
    slot.closures += 1;
    try {
      result = detached(StepAttempt.#call, this);
    } catch (error) {
      this.#functionEnded({ type: "threw", error });
      return;
    } finally {
      slot.closures -= 1;
    }
    if (this.#isAsync) this.#waitFor(result as Promise<unknown>);
    else this.#functionEnded({ type: "returned", value: result });
  }

  /**
   * The part of `start` that has an async context of its own. A function that calls `enterWith` or
   * `withScope` before its first `await` changes the context of its caller, which goes on to start
   * the steps of other tenants.
   */
  static #call(this: void, attempt: StepAttempt): unknown {
    const { work, slot, node } = attempt.#options;
    const span = activeTracing(node.logger)?.attempt(attempt.#options, slot.trace) ?? null;
    attempt.#span = span;
    const fn = attempt.#reader?.around(work.fn) ?? work.fn;
    const context = new Proxy(attempt.step, SPREADABLE);
    const result = span === null ? fn(context) : span.call(fn, context);
    // A lazy thenable, such as a query builder, starts its work in `then`, which must get this
    // context too.
    attempt.#isAsync = isThenable(result);
    return attempt.#isAsync ? Promise.resolve(result) : result;
  }

  // Separate from `start`, because V8 allocates what closures capture on entering their function,
  // and synchronous steps would pay for it.
  #waitFor(pending: Promise<unknown>): void {
    const { slot } = this.#options;
    slot.closures += 1;
    // Use the native `then`, as `await` does: an overridden one may throw or call back twice.
    void Reflect.apply(promiseThen, pending, [
      (value: unknown) => {
        slot.closures -= 1;
        this.#functionEnded({ type: "returned", value });
      },
      (error: unknown) => {
        slot.closures -= 1;
        this.#functionEnded({ type: "threw", error });
      },
    ]);
  }

  /**
   * Changes who gets the result. The leader hands a long attempt from its task to its own worker
   * side, so that it outlives the term.
   */
  transferTo(owner: AttemptOwner): void {
    this.#options.owner = owner;
  }

  /** Restarts the heartbeat timeout, and notes the time for `progress`. */
  beat(): void {
    heartbeatTimes.set(this, this.#options.node.scheduler.now());
    this.#clock?.beat();
  }

  /** Aborts the attempt and discards its result. The owner gets no `attemptEnded`. */
  abandon(reason: Error): void {
    if (!this.#options.hasEnded) this.#span?.end({ error: reason });
    this.#markEnded();
    this.step.abort(reason);
  }

  /**
   * Aborts the attempt because its node closes or leaves the cluster. It ends as a failed attempt
   * whose error `isGivenUp` recognizes, so it is retried at once and does not count towards the
   * retry limit. It may have had its effect, so sagas and forks treat its outcome as unknown. An
   * `atMostOnce` step must not be retried, so it is left alone here.
   */
  giveUp(reason: Error): void {
    const { operation, work } = this.#options;
    if (work.settings.isAtMostOnce) return;
    const error = new StepInterruptedError({
      stepName: operation.name,
      interruptions: 1,
      cause: reason,
    });
    this.#abortWith({ type: "threw", error }, reason);
  }

  /**
   * Counts this attempt for `StepReaders.isRetrying` if an earlier attempt has failed. Its number
   * does not show that, because the number also grows when an attempt is lost with its node.
   *
   * A timeout does not count. A lazy copy causes none, but ordinary copies in a loop can, and would
   * then do so in every further attempt.
   */
  #countRetry(): void {
    const { slot, operation } = this.#options;
    if (operation.hasTimedOut) return;
    if (slot.executor === null || !slot.run.pending(operation.key)?.attempt) return;
    this.#countedIn = slot.executor.useStepReaders();
    this.#countedIn.countRetry(1);
  }

  #startClock(): void {
    const { work, totalLeftMs: leftMs, node } = this.#options;
    const onExpired = this.#outOfTime.bind(this);
    this.#clock = new AttemptClock(node.scheduler, work.settings.timeouts, leftMs, onExpired);
  }

  #outOfTime(expired: keyof StepTimeouts): void {
    if (this.#options.hasEnded) return;
    const { operation, work } = this.#options;
    const error = timeoutError(operation.name, work, expired);
    this.#abortWith({ type: expired === "totalMs" ? "outOfTime" : "threw", error }, error);
  }

  #abortWith(end: AttemptEnd, reason: Error): void {
    const expire = (): void => {
      if (this.#options.hasEnded) return;
      this.#end(end);
      this.step.abort(reason);
    };
    const { commit } = this.step;
    if (commit === null) return expire();
    // The step has sent the COMMIT of a database transaction, so failing it here could report
    // committed work as failed. Wait for the database's answer, and give the function one more
    // macrotask to return its result.
    this.step.signalAbort(reason);
    void commit.then(() => this.#options.node.scheduler.setImmediate(expire));
  }

  /**
   * Reports the result once the attempt's stream chunks are committed, because the chunks of a
   * settled step would be refused.
   */
  #functionEnded(end: Exclude<AttemptEnd, { readonly type: "outOfTime" }>): void {
    const { streams } = this.step;
    if (this.#options.hasEnded) this.#maybeWarnOfOverrun();
    if (streams === null || this.#options.hasEnded) this.#end(end);
    else this.#endAfter(streams, end);
  }

  #maybeWarnOfOverrun(): void {
    const { work, node, operation, slot } = this.#options;
    const { queues, timeouts } = work.settings;
    const queue = queues.find((one) => one.concurrency ?? one.keyConcurrency)?.name;
    if (queue === undefined || this.tookMs <= (timeouts.attemptMs ?? Infinity) + OVERRUN_MS) return;
    const fields = { workflowId: slot.run.workflowId, stepName: operation.name, queue };
    node.calls.warnings.warn(queue, fields, OVERRUN);
  }

  #endAfter(streams: StepStreams, end: AttemptEnd): void {
    void streams.end().then((error) => {
      this.#end(error === null || end.type === "threw" ? end : { type: "threw", error });
    });
  }

  #end(end: AttemptEnd): void {
    if (this.#options.hasEnded) return;
    this.#markEnded();
    this.#span?.end(end);
    const { owner } = this.#options;
    if (this.#reader === undefined) owner.attemptEnded(this, end);
    else this.#reader.end(owner.attemptEnded.bind(owner, this, end));
  }

  #markEnded(): void {
    this.#countedIn?.countRetry(-1);
    this.#countedIn = undefined;
    this.#options.hasEnded = true;
    this.#clock?.stop();
    this.#clock = null;
  }
}

/**
 * Returns the time left of a step's total timeout, in ms; null if it has none. `elapsedMs` is the
 * time since the step was called.
 */
export function totalLeftMs({ settings }: StepWork, elapsedMs: number): number | null {
  const { totalMs } = settings.timeouts;
  return totalMs === null ? null : Math.max(0, totalMs - elapsedMs);
}

/** Returns the error for the timeout that has expired during an attempt. */
export function timeoutError(stepName: string, work: StepWork, expired: keyof StepTimeouts): Error {
  const timeoutMs = work.settings.timeouts[expired] ?? 0;
  switch (expired) {
    case "attemptMs":
      return new StepTimeoutError({ stepName, timeoutMs });
    case "totalMs":
      return totalTimeout(stepName, work);
    case "heartbeatMs":
      return new HeartbeatTimeoutError({ stepName, timeoutMs });
    default:
      return unreachable(expired);
  }
}

/** Returns the error for an expired total timeout. */
export function totalTimeout(
  stepName: string,
  { settings }: StepWork,
  waitsFor: string | null = null,
): StepTimeoutError {
  const timeoutMs = settings.timeouts.totalMs ?? 0;
  return new StepTimeoutError({ stepName, timeoutMs, isTotal: true, waitsFor });
}

// oxlint-disable-next-line typescript/unbound-method -- called with the promise as its `this`
const promiseThen: Promise<unknown>["then"] = Promise.prototype.then;

/** Enforces the timeouts of one attempt, with a single timer for the earliest of them. */
export class AttemptClock {
  readonly #scheduler: Scheduler;
  readonly #onExpired: (expired: keyof StepTimeouts) => void;
  readonly #heartbeatMs: number;
  readonly #attemptAt: number;
  readonly #totalAt: number;
  #heartbeatAt: number;
  #timer: TimerHandle | null = null;

  /**
   * The timeouts count from now. The total timeout has been running since the step was called, so
   * the caller passes what is left of it as `leftMs`.
   */
  constructor(
    scheduler: Scheduler,
    { attemptMs, heartbeatMs }: Omit<StepTimeouts, "totalMs">,
    leftMs: number | null,
    onExpired: (expired: keyof StepTimeouts) => void,
  ) {
    const now = scheduler.now();
    this.#scheduler = scheduler;
    this.#onExpired = onExpired;
    this.#heartbeatMs = heartbeatMs ?? Infinity;
    this.#attemptAt = now + (attemptMs ?? Infinity);
    this.#totalAt = now + (leftMs ?? Infinity);
    this.#heartbeatAt = now + this.#heartbeatMs;
    this.#arm(now);
  }

  beat(): void {
    // Heartbeats can be frequent, so only the deadline moves. The timer finds the new deadline when
    // it fires, and is set again.
    this.#heartbeatAt = this.#scheduler.now() + this.#heartbeatMs;
  }

  stop(): void {
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #arm(now: number): void {
    const next = Math.min(this.#attemptAt, this.#totalAt, this.#heartbeatAt);
    this.#timer = this.#scheduler.setTimeout(this.#onTimer, Math.max(0, next - now));
  }

  readonly #onTimer = (): void => {
    this.#timer = null;
    const now = this.#scheduler.now();
    if (now >= this.#totalAt) this.#onExpired("totalMs");
    else if (now >= this.#attemptAt) this.#onExpired("attemptMs");
    else if (now >= this.#heartbeatAt) this.#onExpired("heartbeatMs");
    else this.#arm(now);
  };
}
