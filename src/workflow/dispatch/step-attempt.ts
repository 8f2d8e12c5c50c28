/**
 * StepAttempt calls the function of a step once, and watches how long it takes.
 *
 * Invariant: it ends once; what its function does after that has no effect.
 */
import { HeartbeatTimeoutError, StepTimeoutError } from "../../errors/index.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import { isThenable } from "../../util/thenable.ts";
import type { StepWork } from "../execution/operation.ts";
import { StepRun, type StepRunOptions } from "./step-run.ts";

/** How an attempt ended. `outOfTime`: the time of the step as a whole is over. */
export type AttemptEnd =
  | { readonly type: "returned"; readonly value: unknown }
  | { readonly type: "threw"; readonly error: unknown }
  | { readonly type: "outOfTime"; readonly error: Error };

/** What an attempt is made of. */
interface StepAttemptOptions extends StepRunOptions {
  readonly stepName: string;
  readonly work: StepWork;
  readonly scheduler: Scheduler;
  /** What is left of the time of the step as a whole; null when that is not bounded. */
  readonly totalLeftMs: number | null;
  /** Counts functions that have not really ended, aborted or not: until then they may call what they must not. */
  readonly closures: { closures: number };
  ended: (attempt: StepAttempt, end: AttemptEnd) => void;
}

/** One attempt of a step on this node. */
export class StepAttempt {
  readonly number: number;
  /** What its function is given. */
  readonly step: StepRun;
  readonly #options: StepAttemptOptions;
  #clock: AttemptClock | null = null;
  #begunAt = 0;
  #hasEnded = false;

  constructor(options: StepAttemptOptions) {
    this.#options = options;
    this.number = options.attempt;
    this.step = new StepRun(options);
  }

  /** Since its function was called, in whole ms. */
  get tookMs(): number {
    return Math.floor(this.#options.scheduler.now() - this.#begunAt);
  }

  /** Calls the function. */
  begin(): void {
    const { work, closures, scheduler } = this.#options;
    this.#begunAt = scheduler.now();
    this.#watch();
    let result: unknown;
    let pending: Promise<unknown> | null = null;
    closures.closures += 1;
    try {
      result = work.fn(this.step);
      // Looking at what it returned may throw as well.
      if (isThenable(result)) pending = Promise.resolve(result);
    } catch (error) {
      this.#functionEnded({ type: "threw", error });
      return;
    } finally {
      closures.closures -= 1;
    }
    if (pending === null) {
      this.#functionEnded({ type: "returned", value: result });
      return;
    }
    closures.closures += 1;
    // The native one, as `await` takes it: a promise that was given a `then` of its own may throw, or answer twice.
    void Reflect.apply(promiseThen, pending, [
      (value: unknown) => {
        closures.closures -= 1;
        this.#functionEnded({ type: "returned", value });
      },
      (error: unknown) => {
        closures.closures -= 1;
        this.#functionEnded({ type: "threw", error });
      },
    ]);
  }

  /** Somebody else carries it out from now on, and hears how it ends. */
  handTo({ host, ended }: Pick<StepAttemptOptions, "host" | "ended">): void {
    this.#options.host = host;
    this.#options.ended = ended;
  }

  /** The function has said that it is alive. */
  beat(): void {
    this.#clock?.beat();
  }

  /** Whatever comes of it is of no use any more. */
  abandon(reason: Error): void {
    this.#over();
    this.step.abort(reason);
  }

  #watch(): void {
    const { work, totalLeftMs: totalMs, scheduler } = this.#options;
    const { timeoutMs, totalTimeoutMs, heartbeatTimeoutMs: heartbeatMs } = work;
    if (timeoutMs === null && totalTimeoutMs === null && heartbeatMs === null) return;
    this.#clock = new AttemptClock(scheduler, { timeoutMs, totalMs, heartbeatMs }, (bound) => {
      this.#outOfTime(bound);
    });
  }

  #outOfTime(bound: ClockBound): void {
    if (this.#hasEnded) return;
    const { stepName, work } = this.#options;
    const { timeoutMs, heartbeatTimeoutMs } = work;
    if (bound === "total") {
      const error = totalTimeout(stepName, work);
      this.#end({ type: "outOfTime", error });
      this.step.abort(error);
      return;
    }
    const error =
      bound === "timeout"
        ? new StepTimeoutError({ stepName, timeoutMs: timeoutMs ?? 0 })
        : new HeartbeatTimeoutError({ stepName, timeoutMs: heartbeatTimeoutMs ?? 0 });
    this.#end({ type: "threw", error });
    this.step.abort(error);
  }

  /** What it has written to streams is committed before what comes of it. */
  #functionEnded(end: Exclude<AttemptEnd, { readonly type: "outOfTime" }>): void {
    const { streams } = this.step;
    if (streams === null || this.#hasEnded) {
      this.#end(end);
      return;
    }
    void streams.end().then((error) => {
      this.#end(error === null || end.type === "threw" ? end : { type: "threw", error });
    });
  }

  #end(end: AttemptEnd): void {
    if (this.#hasEnded) return;
    this.#over();
    this.#options.ended(this, end);
  }

  #over(): void {
    this.#hasEnded = true;
    this.#clock?.stop();
    this.#clock = null;
  }
}

/** What is left of the time of a step as a whole, in ms; null when that is not bounded. `elapsedMs`: since its call. */
export function totalLeftMs({ totalTimeoutMs }: StepWork, elapsedMs: number): number | null {
  return totalTimeoutMs === null ? null : Math.max(0, totalTimeoutMs - elapsedMs);
}

/** The time of a step as a whole is over. */
export function totalTimeout(
  stepName: string,
  { totalTimeoutMs }: Pick<StepWork, "totalTimeoutMs">,
  waitsFor: string | null = null,
): StepTimeoutError {
  const timeoutMs = totalTimeoutMs ?? 0;
  return new StepTimeoutError({ stepName, timeoutMs, isTotal: true, waitsFor });
}

// oxlint-disable-next-line typescript/unbound-method -- called with the promise as its `this`
const promiseThen: Promise<unknown>["then"] = Promise.prototype.then;

// AttemptClock watches one attempt of a step: how long it takes, how long the step takes with it, how long it is silent.

/** Which bound was reached. */
export type ClockBound = "timeout" | "total" | "heartbeat";

/** What is bounded, in ms from now; null for no bound. */
interface ClockBounds {
  readonly timeoutMs: number | null;
  /** What is left of the time that the step has as a whole. */
  readonly totalMs: number | null;
  /** Longest silence. */
  readonly heartbeatMs: number | null;
}

/** One timer for all bounds, the earliest of them. */
export class AttemptClock {
  readonly #scheduler: Scheduler;
  readonly #onReached: (bound: ClockBound) => void;
  readonly #heartbeatMs: number;
  readonly #timeoutAt: number;
  readonly #totalAt: number;
  #heartbeatAt: number;
  #timer: TimerHandle | null = null;

  constructor(
    scheduler: Scheduler,
    { timeoutMs, totalMs, heartbeatMs }: ClockBounds,
    onReached: (bound: ClockBound) => void,
  ) {
    const now = scheduler.now();
    this.#scheduler = scheduler;
    this.#onReached = onReached;
    this.#heartbeatMs = heartbeatMs ?? Infinity;
    this.#timeoutAt = now + (timeoutMs ?? Infinity);
    this.#totalAt = now + (totalMs ?? Infinity);
    this.#heartbeatAt = now + this.#heartbeatMs;
    this.#arm(now);
  }

  /** The attempt is alive. */
  beat(): void {
    // The timer is left as it is: it looks again when it rings.
    this.#heartbeatAt = this.#scheduler.now() + this.#heartbeatMs;
  }

  stop(): void {
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #arm(now: number): void {
    const next = Math.min(this.#timeoutAt, this.#totalAt, this.#heartbeatAt);
    this.#timer = this.#scheduler.setTimeout(this.#rang, Math.max(0, next - now));
  }

  readonly #rang = (): void => {
    this.#timer = null;
    const now = this.#scheduler.now();
    if (now >= this.#totalAt) this.#onReached("total");
    else if (now >= this.#timeoutAt) this.#onReached("timeout");
    else if (now >= this.#heartbeatAt) this.#onReached("heartbeat");
    else this.#arm(now);
  };
}
