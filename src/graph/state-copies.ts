/**
 * Gives each execution of a node its own copy of the state, and limits how many executions of a fan-out hold one at a time.
 *
 * Once the run has spent its budget of ordinary copies, a node that runs often gets a lazy copy of a large state, and so pays only for what
 * it reads. No limit can know what an execution is going to read. So the limit follows the average so far, but only between two bounds that
 * assume that each one reads everything.
 *
 * Nothing here is in the history. Only the leader's limit counts, and it follows the executions that have run on the leader.
 */
import v8 from "node:v8";
import { RunStepQueue } from "../api/queue.ts";
import { BYTES_PER_PART, countParts, deepCopy, isContainer } from "../model/values/deep-copy.ts";
import { CopyBudget, lazyCopy, ORDINARY, SMALL_PARTS_MAX, shallowCopy } from "../util/lazy-copy.ts";
import type { GraphSupport } from "../workflow/execution/context/graph-support.ts";
import { copyValue, type GraphState } from "./graph-state.ts";

/** Shares of the heap's limit that a run's copies are meant to take, and that they take at most. */
const HEAP_SHARE = { usual: 1 / 8, max: 1 / 2 };
/** This many executions of a node may always run at once. */
const CONCURRENCY_MIN = 16;
const COPIED_OFTEN =
  "the nodes of a graph copy a large state so often that they get lazy copies, which are proxies, and may have to take turns; pass each node its row as config, and remove the rows from the state";

/** One attempt of a node. */
interface Attempt {
  readonly nodeName: string;
  /** Number of the node's executions so far, with the pending ones. */
  readonly count: number;
  /** True if it repeats work that has failed, perhaps because of a lazy copy. */
  readonly followsFailure: boolean;
}

/** The copies of one run. */
export class StateCopies {
  readonly #state: GraphState;
  readonly #support: GraphSupport;
  readonly #budget = new CopyBudget();
  /** For each node that has ended an attempt with a lazy copy: whether any such attempt has succeeded. */
  readonly #acceptsLazy = new Map<string, boolean>();
  /** Fields and items that attempts have copied of a large state, and the number of those attempts that have ended. */
  #copied = 0;
  #ended = 0;
  /** Null until the first fan-out. */
  #limit: { readonly queue: RunStepQueue; readonly heapParts: number } | null = null;
  /** Fields and items of a version of the state, and the number of calls of `#size` until another is counted. */
  #counted = { size: 1, version: -1, callsLeft: 0 };

  constructor(state: GraphState, support: GraphSupport) {
    this.#state = state;
    this.#support = support;
  }

  /** Returns the step queue for a node with this many open executions, if it needs one. A small state may grow while they wait. */
  queueFor(openCount: number, workflowId: string): RunStepQueue | undefined {
    if (openCount <= CONCURRENCY_MIN) return undefined;
    this.#limit ??= {
      queue: new RunStepQueue(`raftwork:copies:${workflowId}`),
      heapParts: v8.getHeapStatistics().heap_size_limit / BYTES_PER_PART,
    };
    this.updateLimit();
    return this.#limit.queue;
  }

  /** Called when the size of the state or the average copy may have changed. */
  updateLimit(): void {
    if (this.#limit === null) return;
    const { queue, heapParts } = this.#limit;
    const size = this.#size();
    const average = this.#ended === 0 ? size : Math.min(size, this.#copied / this.#ended);
    const count = heapParts * Math.min(HEAP_SHARE.usual / average, HEAP_SHARE.max / size);
    queue.concurrency = Math.max(CONCURRENCY_MIN, Math.floor(count));
  }

  /** Calls a node with a copy of the state. */
  use(attempt: Attempt, call: (copy: unknown) => unknown): unknown {
    const state = this.#state.value;
    const isCostly =
      attempt.count > ORDINARY.copies && countParts(state, SMALL_PARTS_MAX) > SMALL_PARTS_MAX;
    return isCostly ? this.#useLarge(attempt, call) : call(copyValue(state, "the state"));
  }

  async #useLarge(
    { nodeName, followsFailure }: Attempt,
    call: (copy: unknown) => unknown,
  ): Promise<unknown> {
    const isLazy =
      this.#budget.isSpent && !followsFailure && this.#acceptsLazy.get(nodeName) !== false;
    if (isLazy) this.#support.foundMistake(COPIED_OFTEN, { graphNode: nodeName });
    const copiedBefore = this.#copied;
    const copy = isLazy ? this.#copyLazily(this.#state.value) : this.#copy(this.#state.value);
    if (!isLazy) this.#budget.spend(this.#copied - copiedBefore);
    let hasSucceeded = false;
    try {
      const result = await call(copy);
      hasSucceeded = true;
      return result;
    } finally {
      if (isLazy && this.#acceptsLazy.get(nodeName) !== true)
        this.#acceptsLazy.set(nodeName, hasSucceeded);
      this.#ended += 1;
      this.updateLimit();
    }
  }

  #copy(part: unknown, size = countParts(part, Infinity)): unknown {
    this.#copied += size;
    return deepCopy(part);
  }

  readonly #copyLazily = (part: unknown): unknown => {
    if (typeof part !== "object" || part === null) return part;
    if (!isContainer(part)) return this.#copy(part);
    const size = countParts(part, SMALL_PARTS_MAX);
    if (size <= SMALL_PARTS_MAX) return this.#copy(part, size);
    const flatSize = flatSizeOf(part);
    if (flatSize === null) return lazyCopy(part, this.#copyLazily);
    this.#copied += flatSize;
    return shallowCopy(part);
  };

  /** Returns the size of the state. It counts a changed state only so often that each call pays for no more than a small one. */
  #size(): number {
    const { value, version } = this.#state;
    this.#counted.callsLeft -= 1;
    if (version !== this.#counted.version && this.#counted.callsLeft <= 0) {
      const size = countParts(value, Infinity);
      this.#counted = { size, version, callsLeft: size / SMALL_PARTS_MAX };
    }
    return this.#counted.size;
  }
}

const flatSizes = new WeakMap<object, number | null>();

/** Returns the number of items or fields in a large part of a state; null if an object is among them. */
function flatSizeOf(part: object): number | null {
  if (!flatSizes.has(part)) {
    const values: readonly unknown[] = Array.isArray(part) ? part : Object.values(part);
    const isNested = values.some((value) => typeof value === "object" && value !== null);
    flatSizes.set(part, isNested ? null : values.length);
  }
  return flatSizes.get(part) ?? null;
}
