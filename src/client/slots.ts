/**
 * Slots limits the requests that a client has in flight, because each one needs a connection. The others wait in order.
 *
 * A request that takes long gives up its slot, so that starts that wait for ending runs, or queries of a stuck run, do not stop other calls.
 * Invariant: at most `OPEN_PER_SLOT` requests per slot are in flight, including those.
 */
import type { CallBounds } from "../api/service.ts";
import { Fifo } from "../util/fifo.ts";
import { type BoundedCall, type BoundedCalls, callWithin } from "../workflow/calls/bounded-call.ts";

const SLOT_MS_MAX = 1000;
const OPEN_PER_SLOT = 4;
/** A timer that fires later than this shows that this process was frozen, in ms. */
export const LATE_MS = 1000;

/** Ends a request. `isAnswered` is false if it got no final response. */
type Release = (isAnswered: boolean) => void;

/** One queue of requests. */
export class Slots {
  readonly #size: number;
  readonly #dependencies: BoundedCalls;
  readonly #waiting = new Fifo<BoundedCall<Release | null>>();
  #taken = 0;
  #open = 0;
  #answeredAt = -Infinity;

  constructor(size: number, dependencies: BoundedCalls) {
    this.#size = size;
    this.#dependencies = dependencies;
  }

  get #isFull(): boolean {
    return this.#taken >= this.#size || this.#open >= this.#size * OPEN_PER_SLOT;
  }

  /** Waits for a slot. Returns null once no request ahead has been answered for `timeoutMs`. */
  take({ timeoutMs, abortSignal }: CallBounds): Release | Promise<Release | null> {
    if (!this.#isFull) return this.#occupy();
    const { scheduler } = this.#dependencies;
    return callWithin<Release | null>(
      { timeoutMs: undefined, abortSignal },
      this.#dependencies,
      (call) => {
        let dueAt = scheduler.now() + timeoutMs;
        const check = (): void => {
          const now = scheduler.now();
          dueAt = (now - dueAt > LATE_MS ? now : this.#answeredAt) + timeoutMs;
          if (dueAt <= now) return call.resolve(null);
          scheduler.clearTimeout(timer);
          timer = scheduler.setTimeout(check, dueAt - now);
        };
        let timer = scheduler.setTimeout(check, timeoutMs);
        this.#waiting.add(call);
        return { timedOut: Error, ended: () => scheduler.clearTimeout(timer) };
      },
    );
  }

  #occupy(): Release {
    const { scheduler } = this.#dependencies;
    this.#taken += 1;
    this.#open += 1;
    let hasSlot = true;
    const vacate = (): void => {
      if (hasSlot) this.#taken -= 1;
      hasSlot = false;
      while (!this.#isFull && this.#waiting.size > 0) {
        const next = this.#waiting.take();
        if (next?.isOver === false) next.resolve(this.#occupy());
      }
    };
    const timer = scheduler.setTimeout(vacate, SLOT_MS_MAX);
    return (isAnswered) => {
      scheduler.clearTimeout(timer);
      if (isAnswered) this.#answeredAt = scheduler.now();
      this.#open -= 1;
      vacate();
    };
  }
}
