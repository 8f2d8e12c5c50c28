/**
 * Slots limits the requests that a client has in flight, because each one needs a connection. The
 * others wait in order. A *lane* is a series of requests that must stay in order, such as the calls
 * of one kind to one run.
 *
 * Two exceptions keep slow requests, such as starts that wait for an ending run or queries of a
 * stuck run, from stopping other calls:
 * - A request gives up its slot after `SLOT_MS_MAX`, although it stays in flight.
 * - A lane with nothing in flight may send one request without a slot, as long as fewer lanes are
 *   busy than there are slots. So the calls to one run cannot fill the client.
 *
 * Invariant: even so, at most `OPEN_PER_SLOT` + 1 requests per slot are in flight.
 *
 * The bytes of large bodies are limited too, so that they wait here, where their timeouts have not
 * started, and not at a busy node or on a slow network. A lane with nothing in flight may exceed
 * this limit too, as long as the first requests of all lanes together are below it.
 */
import type { CallBounds } from "../api/clients/service.ts";
import {
  type BoundedCall,
  type BoundedCalls,
  callWithin,
} from "../engine/calls/base/bounded-call.ts";
import { LARGE_BODY_BYTES } from "../http-api/values.ts";
import { Fifo } from "../util/collections/fifo.ts";

const SLOT_MS_MAX = 1000;
const OPEN_PER_SLOT = 4;
/** Further large bodies wait while this many bytes of them are in flight. */
const LARGE_BYTES_MAX = 8 * 1024 * 1024;
/** A timer that fires later than this shows that this process was frozen, in ms. */
export const LATE_MS = 1000;

/** Ends a request. `isAnswered` is false if it got no final response. */
type Release = (isAnswered: boolean) => void;

/**
 * Requests with the same `key` are sent in order. A request also waits for earlier ones in the
 * lanes that `after` names, as a signal waits for the start of its run.
 */
export interface Lane {
  readonly key: string;
  readonly after: readonly string[];
}

/** A request. `largeBytes` is the size of its body, or 0 if that is not large. */
type Sized = Lane & { readonly largeBytes: number };
type Waiting = Sized & { readonly seq: number; readonly call: BoundedCall<Release | null> };

/** One queue of requests. */
export class Slots {
  readonly #size: number;
  readonly #dependencies: BoundedCalls;
  readonly #waiting = new Fifo<Waiting>();
  readonly #waitingByLane = new Map<string, Fifo<Waiting>>();
  readonly #openByLane = new Map<string, number>();
  #seq = 0;
  #taken = 0;
  #open = 0;
  #largeBytes = 0;
  /** The part of `#largeBytes` that was sent in lanes with no other request in flight. */
  #firstBytes = 0;
  #answeredAt = -Infinity;

  constructor(size: number, dependencies: BoundedCalls) {
    this.#size = size;
    this.#dependencies = dependencies;
  }

  get #isFull(): boolean {
    const hasNoSlot = this.#taken >= this.#size || this.#open >= this.#size * OPEN_PER_SLOT;
    return hasNoSlot || this.#largeBytes >= LARGE_BYTES_MAX;
  }

  /** True if a request must follow one that still waits in another lane. */
  isBehind({ after }: Lane, seq: number = Infinity): boolean {
    return after.some((key) => (this.#first(key)?.seq ?? Infinity) < seq);
  }

  /**
   * Waits for a slot, for as long as the requests ahead are being answered. Returns null when none
   * has been answered for `timeoutMs`.
   */
  take(
    lane: Lane,
    bodyBytes: number,
    { timeoutMs, abortSignal }: CallBounds,
  ): Release | Promise<Release | null> {
    const request = { ...lane, largeBytes: bodyBytes < LARGE_BODY_BYTES ? 0 : bodyBytes };
    if (!this.#isFull) return this.#occupy(request);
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
        const waiting = { ...request, call, seq: (this.#seq += 1) };
        const queue = this.#waitingByLane.getOrInsertComputed(lane.key, () => new Fifo());
        for (const one of [queue, this.#waiting]) one.add(waiting);
        this.#admit();
        return { timedOut: Error, ended: () => scheduler.clearTimeout(timer) };
      },
    );
  }

  /** Returns the first request that waits in a lane, and drops those that no longer do. */
  #first(key: string): Waiting | undefined {
    const queue = this.#waitingByLane.get(key);
    while (queue?.first?.call.isOver) queue.take();
    if (queue?.size === 0) this.#waitingByLane.delete(key);
    return queue?.first;
  }

  #admit(): void {
    while (!this.#isFull && this.#waiting.size > 0) {
      const next = this.#waiting.take() as Waiting;
      if (!next.call.isOver) next.call.resolve(this.#occupy(next));
      this.#first(next.key);
    }
    for (const key of this.#waitingByLane.keys()) {
      if (this.#openByLane.size >= this.#size) return;
      const next = this.#first(key);
      if (next === undefined || (next.largeBytes > 0 && this.#firstBytes >= LARGE_BYTES_MAX))
        continue;
      if (!this.#openByLane.has(key) && !this.isBehind(next, next.seq))
        next.call.resolve(this.#occupy(next, 0));
    }
  }

  #occupy({ key, largeBytes }: Sized, slots: 0 | 1 = 1): Release {
    const { scheduler } = this.#dependencies;
    const lanes = this.#openByLane;
    const firstBytes = lanes.has(key) ? 0 : largeBytes;
    lanes.set(key, (lanes.get(key) ?? 0) + 1);
    this.#taken += slots;
    this.#open += slots;
    this.#largeBytes += largeBytes;
    this.#firstBytes += firstBytes;
    let hasSlot = slots > 0;
    const vacate = (): void => {
      if (hasSlot) this.#taken -= 1;
      hasSlot = false;
      this.#admit();
    };
    const timer = scheduler.setTimeout(vacate, SLOT_MS_MAX);
    return (isAnswered) => {
      scheduler.clearTimeout(timer);
      if (isAnswered) this.#answeredAt = scheduler.now();
      this.#open -= slots;
      this.#largeBytes -= largeBytes;
      this.#firstBytes -= firstBytes;
      lanes.set(key, (lanes.get(key) ?? 0) - 1);
      if (lanes.get(key) === 0) lanes.delete(key);
      vacate();
    };
  }
}
