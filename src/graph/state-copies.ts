/**
 * Gives each execution of a node its own copy of the state. A node that runs often gets a lazy copy of a large state, and so pays only for
 * what it reads. If such nodes read so much that their copies endanger the heap, further ones wait for those of their run to end.
 */
import v8 from "node:v8";
import type { StepContext } from "../api/context.ts";
import { BYTES_PER_PART, countParts, deepCopy, isContainer } from "../model/values/deep-copy.ts";
import { EAGER_COPIES, lazyCopy } from "../util/lazy-copy.ts";
import { copyValue } from "./graph-state.ts";

/** Number of fields and items above which a copy may be lazy. */
const EAGER_SIZE_MAX = 500;
/** Share of the heap's limit that the lazy copies of a process may take. */
const HEAP_RATIO = 0.3;

/** Estimated size of the lazy copies that are in use in this process. */
let heldBytes = 0;

type Call = (copy: unknown) => unknown;

/** The copies of one run. */
export class StateCopies {
  /** Number of lazy copies in use. */
  #used = 0;
  #heldBytesMax: number | null = null;
  readonly #waiting: (() => void)[] = [];

  /** Calls a node with a copy of the state. `count` is the number of its executions so far, with the pending ones. */
  use(state: unknown, count: number, step: StepContext, call: Call): unknown {
    const isLazy = count > EAGER_COPIES && countParts(state, EAGER_SIZE_MAX) > EAGER_SIZE_MAX;
    return isLazy
      ? this.#useLazily(state, step.abortSignal, call)
      : call(copyValue(state, "the state"));
  }

  async #useLazily(state: unknown, abortSignal: AbortSignal, call: Call): Promise<unknown> {
    while (!this.#hasRoom()) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    this.#used += 1;
    let ownBytes = 0;
    let isHeld = true;
    const copy = (part: unknown): unknown => {
      if (typeof part !== "object" || part === null) return part;
      const sizeMax = isContainer(part) ? EAGER_SIZE_MAX : Infinity;
      const size = countParts(part, sizeMax);
      if (size > sizeMax) return lazyCopy(part, copy);
      ownBytes += size * BYTES_PER_PART;
      if (isHeld) heldBytes += size * BYTES_PER_PART;
      return deepCopy(part);
    };
    // Also called at an abort, because a node that has timed out may never return.
    const release = (): void => {
      if (!isHeld) return;
      isHeld = false;
      heldBytes -= ownBytes;
      this.#used -= 1;
      this.#admit();
    };
    abortSignal.addEventListener("abort", release);
    try {
      abortSignal.throwIfAborted();
      const result = call(copy(state));
      this.#admit();
      return await result;
    } finally {
      abortSignal.removeEventListener("abort", release);
      release();
    }
  }

  /** A run never waits for other runs, whose nodes may be waiting for it. */
  #hasRoom(): boolean {
    this.#heldBytesMax ??= HEAP_RATIO * v8.getHeapStatistics().heap_size_limit;
    return heldBytes < this.#heldBytesMax || this.#used === 0;
  }

  #admit(): void {
    if (this.#hasRoom()) this.#waiting.shift()?.();
  }
}
