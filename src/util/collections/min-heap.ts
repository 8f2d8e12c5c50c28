/**
 * MinHeap returns the value with the lowest order first, and values of equal order in insertion
 * order.
 */
import { Heap } from "@datastructures-js/heap";

interface Entry<T> {
  readonly order: number;
  readonly number: number;
  readonly value: T;
}

/** A binary heap. */
export class MinHeap<T> {
  readonly #entries = new Heap<Entry<T>>(compare);
  /** Number of values ever added. */
  #added = 0;

  /** The lowest order; undefined when it is empty. */
  get lowest(): number | undefined {
    return this.#entries.root()?.order;
  }

  /** The first value; undefined when it is empty. */
  get first(): T | undefined {
    return this.#entries.root()?.value;
  }

  add(order: number, value: T): void {
    this.#entries.insert({ order, number: this.#added, value });
    this.#added += 1;
  }

  /** Removes and returns the first value; undefined if the heap is empty. */
  take(): T | undefined {
    return this.#entries.extractRoot()?.value;
  }
}

function compare<T>(one: Entry<T>, other: Entry<T>): number {
  return one.order === other.order ? one.number - other.number : one.order - other.order;
}
