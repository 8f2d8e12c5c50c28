/**
 * Placement of steps with `runOn: "auto"`, by the time that their attempts have kept the leader's event loop busy.
 *
 * An attempt is charged the call of its function. Code after an `await` cannot be attributed without async hooks, which slow down every
 * promise. So the attempts in flight share the rest of the loop's busy time, less an allowance for the engine's own work.
 *
 * Caveat: the application's own work on the loop counts too. That moves steps off a busy leader.
 */
import type { Scheduler } from "../../util/scheduler.ts";

/** Allowance for the engine: per committed command, in ms, and as a part of the elapsed time. */
const COMMAND_MS = 0.5;
const BACKGROUND_RATIO = 0.02;
/** Unused allowance fades over this time, in ms. It must last a while, because the turns of a batch follow its commit. */
const CREDIT_MS = 50;
/** A step computes if its attempts are charged more than this on average, in ms. */
const COMPUTES_MS = 0.5;
/** The part of its time that the leader offers to steps that compute. It keeps their averages current. */
const LEADER_RATIO = 0.25;
/** An average spans this many attempts plus those in flight, so that one pause of the process does not send hundreds away. */
const AVERAGED = 4;
/** Maximum number of averages. Beyond it, all are forgotten. */
const STEPS_MAX = 10_000;

/** One step, as the subject of measurements. */
interface MeasuredStep {
  /** Identifies the steps that share an average. */
  readonly name: string;
}

/** The charges of an attempt in flight, in ms. */
interface Charge {
  readonly sharedBeforeMs: number;
  callMs: number;
}

/** Measures attempts on this node, and recommends a placement for later steps of the same name. */
export class BusyTimes {
  readonly #scheduler: Scheduler;
  readonly #proposals: { readonly committedCount: number };
  readonly #averagesMs = new Map<string, number>();
  readonly #inFlight = new Map<MeasuredStep, Charge>();
  /** The attempt whose function is being called. */
  #calling: Charge | null = null;
  /** The share of an attempt that has always been in flight. Only differences are meaningful. */
  #sharedMs = 0;
  /** Unused allowance. */
  #creditMs = 0;
  /** Readings at the latest charge. */
  #busyMs = 0;
  #chargedAt = 0;
  #committedCount = 0;
  /** Monotonic time before which the leader takes no further step that computes. */
  #bookedUntil = -Infinity;

  constructor(scheduler: Scheduler, proposals: { readonly committedCount: number }) {
    this.#scheduler = scheduler;
    this.#proposals = proposals;
  }

  /** Returns the preferred placement of a step's next attempt. A new name gets a turn on the leader too, or a full leader would never measure it. */
  prefer({ name }: MeasuredStep): "any" | "leader" | "others" {
    const averageMs = this.#averagesMs.get(name);
    if (averageMs !== undefined && averageMs <= COMPUTES_MS) return "leader";
    const now = this.#scheduler.now();
    if (now < this.#bookedUntil) return averageMs === undefined ? "any" : "others";
    this.#bookedUntil = now + (averageMs ?? COMPUTES_MS) / LEADER_RATIO;
    return "leader";
  }

  /** Starts an attempt and measures it until `end`. */
  start(step: MeasuredStep, attempt: { start(): void }): void {
    this.#charge();
    this.#calling = { sharedBeforeMs: this.#sharedMs, callMs: 0 };
    this.#inFlight.set(step, this.#calling);
    attempt.start();
    this.#charge();
    this.#calling = null;
  }

  /** Ends the measurement of a step's attempt, if there is one. An abandoned attempt does not count: it may not have computed yet. */
  end(step: MeasuredStep, isAbandoned: boolean): void {
    const charge = this.#inFlight.get(step);
    if (charge === undefined) return;
    this.#charge();
    this.#inFlight.delete(step);
    if (isAbandoned) return;
    const ms = charge.callMs + this.#sharedMs - charge.sharedBeforeMs;
    if (this.#averagesMs.size >= STEPS_MAX) this.#averagesMs.clear();
    const averageMs = this.#averagesMs.get(step.name) ?? ms;
    this.#averagesMs.set(
      step.name,
      averageMs + (ms - averageMs) / (AVERAGED + this.#inFlight.size),
    );
  }

  /** Charges the busy time since the previous call. */
  #charge(): void {
    const busyMs = this.#scheduler.busyMs?.() ?? 0;
    const now = this.#scheduler.now();
    const { committedCount } = this.#proposals;
    const spentMs = busyMs - this.#busyMs;
    const elapsedMs = now - this.#chargedAt;
    this.#creditMs +=
      COMMAND_MS * (committedCount - this.#committedCount) + BACKGROUND_RATIO * elapsedMs;
    if (this.#calling === null) this.#creditMs -= spentMs;
    else this.#calling.callMs += spentMs;
    if (this.#creditMs < 0 && this.#inFlight.size > 0)
      this.#sharedMs -= this.#creditMs / this.#inFlight.size;
    this.#creditMs = (Math.max(0, this.#creditMs) * CREDIT_MS) / (CREDIT_MS + elapsedMs);
    this.#busyMs = busyMs;
    this.#chargedAt = now;
    this.#committedCount = committedCount;
  }
}
