/**
 * StepQueues counts the steps of each queue that are under way, wherever they run, and when they have begun.
 *
 * All of it is the memory of one leader: the next one begins to count anew. A program may have a queue for each of its customers, so what
 * is not needed any more is forgotten.
 */
import type { StepQueue } from "../../api/queue.ts";
import { StartTimes } from "../../machine/queues.ts";
import { ChurnMap } from "../../util/churn-map.ts";

/** One queue. */
interface CountedQueue {
  underWay: number;
  readonly starts: StartTimes;
  /** For how long starts have to be known, in ms. */
  windowMs: number;
}

/** The queues of one group's steps. Times are those of the monotonic clock, in ms. */
export class StepQueues {
  readonly #byName = new ChurnMap<string, CountedQueue>();
  /** Those that are still to be looked at, whether anything has to be known of them. */
  #names: IterableIterator<string> = [].values();

  /** How many there are of which something is known. */
  get size(): number {
    return this.#byName.size;
  }

  /** Whether a step may begin that names these queues. */
  hasCapacity(queues: readonly StepQueue[], now: number): boolean {
    return queues.every(({ name, concurrency, rate }) => {
      const queue = this.#byName.get(name);
      if (queue === undefined) return true;
      if (queue.underWay >= concurrency) return false;
      return rate === null || queue.starts.capacityAt(now, rate) > 0;
    });
  }

  /** A step begins. */
  enter(queues: readonly StepQueue[], now: number): void {
    for (const { name, rate } of queues) {
      this.#forgetOne(now);
      const queue = this.#byName.get(name) ?? {
        underWay: 0,
        starts: new StartTimes(),
        windowMs: 0,
      };
      this.#byName.set(name, queue);
      queue.underWay += 1;
      queue.windowMs = rate?.perMs ?? 0;
      queue.starts.forget(now - queue.windowMs);
      if (rate !== null) queue.starts.add(now, 1);
    }
  }

  /** A step is not under way any more. */
  leave(queues: readonly StepQueue[]): void {
    for (const { name } of queues) {
      const queue = this.#byName.get(name);
      if (queue === undefined) continue;
      queue.underWay -= 1;
      this.#maybeForget(name, queue);
    }
  }

  /** Forgets all. */
  clear(): void {
    this.#byName.clear();
  }

  /** Looks at one queue after the other, so that each step pays for the one that it may leave behind. */
  #forgetOne(now: number): void {
    let next = this.#names.next();
    if (next.done === true) {
      this.#names = [...this.#byName.keys()].values();
      next = this.#names.next();
    }
    const queue = next.done === true ? undefined : this.#byName.get(next.value);
    if (next.done === true || queue === undefined) return;
    queue.starts.forget(now - queue.windowMs);
    this.#maybeForget(next.value, queue);
  }

  #maybeForget(name: string, { underWay, starts }: CountedQueue): void {
    if (underWay === 0 && starts.isEmpty) this.#byName.delete(name);
  }
}
