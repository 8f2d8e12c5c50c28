/**
 * The items of a graph run, and the order in which they start: joins, priorities, concurrency
 * limits and `canStart`.
 */

import { type ChildrenChoice, isRefusal } from "../../engine/execution/graphs/node-children.ts";
import { childrenIn, type NodeKeys } from "../../engine/execution/graphs/retried-keys.ts";
import type { ReplayRules } from "../../model/base/replay-rules.ts";
import type { NextItem } from "./state/outcome.ts";

/** One instance of a node in a run: pending, running, or permanently failed. */
export interface Item {
  /** Name and count, as `ocr#3`: unique in the run. */
  readonly id: string;
  readonly next: NextItem;
  /** The node that named it; null for initial nodes and for a join of several nodes. */
  readonly previous: string | null;
  /** Sequence number in order of creation. */
  readonly age: number;
  /**
   * `dead` is a dead letter, which can be retried. `failed` and `cancelled` are final: the run is
   * ending.
   */
  state: "delayed" | "ready" | "gated" | "running" | "dead" | "failed" | "cancelled";
  /** Machine time at which it entered this state, in ms. */
  since: number;
  /** Machine time in ms until which it is delayed; null when it is not. */
  until: number | null;
  /** The error message if it failed permanently; otherwise null. */
  error: string | null;
  /**
   * True while the item waits again, because `canStart` no longer allowed it when its step started.
   */
  wasPutBack?: boolean;
  /**
   * The idempotency keys that a retry uses again. Set when a graph that keeps dead letters starts
   * it.
   */
  keys?: NodeKeys;
  /** The operator's choice in its last retry. */
  children?: ChildrenChoice | undefined;
}

/** A call of `retryNode`. */
export interface Retry extends Pick<Item, "children"> {
  readonly id: string;
  /**
   * True if the retry applies only while the dead letter needs a choice. Another retry may have
   * come first.
   */
  readonly isAnswer?: boolean;
}

/** True for a dead letter whose last retry was refused for lack of the option `children`. */
export function needsChoice({ keys, error }: Item): boolean {
  return isRefusal(childrenIn(keys), error);
}

/**
 * Reads the payload of the signal `retryNode`: an id, or an id with a choice. Anything else is the
 * id of no node.
 */
export function retryOf(payload: unknown, rules: ReplayRules): Retry {
  const { id, children, isAnswer } = Object(payload) as Record<string, unknown>;
  const isChoice = children === "resume" || children === "restart";
  return isChoice && rules.keepsRetriedWork
    ? { id: id as string, children, isAnswer: isAnswer === true }
    : { id: payload as string };
}

/**
 * The joins of one run. A join starts automatically once all nodes in its list have ended and none
 * of them is pending. A node that never runs blocks the join only until nothing else is left to
 * run.
 */
export class Joins {
  readonly #lists: ReadonlyMap<string, readonly string[]>;
  /** Nodes that have ended since each join last started. */
  readonly #ended = new Map<string, Set<string>>();
  /** Number of items that have not ended, by node. */
  readonly #open = new Map<string, number>();

  /** `ended` is carried over from the previous run. */
  constructor(
    lists: ReadonlyMap<string, readonly string[]>,
    ended: ReadonlyMap<string, ReadonlySet<string>> = new Map(),
  ) {
    this.#lists = lists;
    for (const join of lists.keys()) this.#ended.set(join, new Set(ended.get(join)));
  }

  /** Nodes that have ended since each join last started. */
  get ended(): ReadonlyMap<string, ReadonlySet<string>> {
    return this.#ended;
  }

  /** Records that a node is pending. */
  opened(nodeName: string): void {
    this.#open.set(nodeName, this.openCount(nodeName) + 1);
  }

  /** Returns the number of items of a node that have not ended. */
  openCount(nodeName: string): number {
    return this.#open.get(nodeName) ?? 0;
  }

  /** Records that a node has run or never will. */
  closed(nodeName: string): void {
    this.#open.set(nodeName, this.openCount(nodeName) - 1);
    for (const [join, names] of this.#lists) {
      if (names.includes(nodeName)) this.#ended.get(join)?.add(nodeName);
    }
  }

  /** Takes a join that is complete; null when there is none. */
  take(): string | null {
    return this.#takeIf(
      (names, ended) =>
        ended.size === new Set(names).size && names.every((name) => this.#isDone(name)),
    );
  }

  /** Takes the first join with some ended nodes. Called when its other nodes will never run. */
  takeIncomplete(): string | null {
    return this.#takeIf((_names, ended) => ended.size > 0);
  }

  /** Yields each join that one of its nodes has reached, with the nodes that it lacks. */
  *waiting(): Iterable<[join: string, lacks: string[]]> {
    for (const [join, names] of this.#lists) {
      const hasEnded = (name: string): boolean => this.#ended.get(join)?.has(name) === true;
      if (names.some((name) => hasEnded(name) || !this.#isDone(name)))
        yield [join, names.filter((name) => !hasEnded(name) || !this.#isDone(name))];
    }
  }

  /** The nodes in the list of a join; empty for any other node. */
  listOf(nodeName: string): readonly string[] {
    return this.#lists.get(nodeName) ?? [];
  }

  #takeIf(isDue: (names: readonly string[], ended: ReadonlySet<string>) => boolean): string | null {
    for (const [join, names] of this.#lists) {
      const ended = this.#ended.get(join);
      if (ended === undefined || !isDue(names, ended)) continue;
      ended.clear();
      return join;
    }
    return null;
  }

  #isDone(nodeName: string): boolean {
    return this.openCount(nodeName) === 0;
  }
}

/** The start conditions of one node. */
interface QueueRules {
  readonly concurrency: number;
  /** Undefined if the node has no `canStart`. */
  readonly mayStart: ((item: Item) => boolean) | undefined;
}

interface NodeQueue {
  readonly rules: QueueRules;
  /** By priority, then by age. */
  readonly items: Item[];
  running: number;
  /** State version at which `canStart` refused all items; -1 if they have not been checked. */
  refusedAt: number;
}

/**
 * Items that are due and wait for capacity or for `canStart`. There is one queue per node name, so
 * many items of one node do not slow down the others.
 *
 * The order depends only on the items and the state, so it is the same on every cluster node.
 */
export class ReadyItems {
  readonly #concurrency: number;
  readonly #rulesOf: (nodeName: string) => QueueRules;
  readonly #queues = new Map<string, NodeQueue>();
  #running = 0;

  constructor(concurrency: number, rulesOf: (nodeName: string) => QueueRules) {
    this.#concurrency = concurrency;
    this.#rulesOf = rulesOf;
  }

  /** Adds an item that is due. */
  add(item: Item): void {
    const queue = this.#queueOf(item.next.nodeName);
    const { items } = queue;
    let low = 0;
    let high = items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = items[middle];
      if (other !== undefined && isBefore(other, item)) low = middle + 1;
      else high = middle;
    }
    if (low === items.length) items.push(item);
    else items.splice(low, 0, item);
    queue.refusedAt = -1;
  }

  /** Removes a discarded item. */
  remove(item: Item): void {
    const { items } = this.#queueOf(item.next.nodeName);
    const at = items.indexOf(item);
    if (at >= 0) items.splice(at, 1);
  }

  /** Takes the next item to start and counts it as running. Returns null if none can start. */
  take(stateVersion: number): Item | null {
    if (this.#running >= this.#concurrency) return null;
    let best: { readonly line: NodeQueue; readonly at: number; readonly item: Item } | null = null;
    for (const queue of this.#queues.values()) {
      const at = firstOf(queue, stateVersion);
      const item = queue.items[at];
      if (item !== undefined && (best === null || isBefore(item, best.item))) {
        best = { line: queue, at, item };
      }
    }
    if (best === null) return null;
    if (best.at === 0) best.line.items.shift();
    else best.line.items.splice(best.at, 1);
    best.line.running += 1;
    this.#running += 1;
    return best.item;
  }

  /** Called when a running item has ended. */
  ended(item: Item): void {
    this.#queueOf(item.next.nodeName).running -= 1;
    this.#running -= 1;
  }

  #queueOf(nodeName: string): NodeQueue {
    return this.#queues.getOrInsertComputed(nodeName, () => ({
      rules: this.#rulesOf(nodeName),
      items: [],
      running: 0,
      refusedAt: -1,
    }));
  }
}

function isBefore(one: Item, other: Item): boolean {
  const mine = one.next.priority ?? 0;
  const its = other.next.priority ?? 0;
  return mine === its ? one.age < other.age : mine > its;
}

/** Returns the index of the first item in a queue that may start, or -1. */
function firstOf(queue: NodeQueue, stateVersion: number): number {
  const { rules, items, running } = queue;
  if (items.length === 0 || running >= rules.concurrency || queue.refusedAt === stateVersion) {
    return -1;
  }
  if (rules.mayStart === undefined) return 0;
  const at = items.findIndex(rules.mayStart);
  if (at < 0) queue.refusedAt = stateVersion;
  return at;
}
