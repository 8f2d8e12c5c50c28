/** Finds the keys of a graph's state that nodes store whole again and again, each time larger. */
import { GrowthWatch } from "../../../engine/execution/variables/growth-watch.ts";
import type { Outcome } from "./outcome.ts";
import { sizeOf } from "./state-size.ts";

/**
 * Changes are measured once the history has this share of its bytes, and a key is reported when it
 * has taken as much again.
 */
const HISTORY_RATIO = 0.05;

/** The warning for such a key. */
export const GROWS =
  "a key of the graph's state is stored whole with each change and keeps growing; in a new version, give it a reducer and return only the new items in update";

/** Watches the state of one run. */
export class RewrittenKeys {
  readonly #reducers: ReadonlyMap<string, unknown>;
  readonly #bytesMax: number;
  readonly #watches = new Map<string, GrowthWatch>();

  constructor(reducers: ReadonlyMap<string, unknown>, historyBytesMax: number) {
    this.#reducers = reducers;
    this.#bytesMax = historyBytesMax * HISTORY_RATIO || Infinity;
  }

  /** Counts the changes of a node. Returns the keys to warn about, each once. */
  check({ changes = [], written = [] }: Outcome, historyBytes: number): string[] {
    if (historyBytes < this.#bytesMax) return [];
    const stored = [
      ...changes.map(([path, value]) => [path.join("."), value] as const),
      ...written.filter(([key]) => !this.#reducers.has(key)),
    ];
    return stored.flatMap(([key, value]) => {
      const watch = this.#watches.getOrInsertComputed(key, () => new GrowthWatch(this.#bytesMax));
      return watch.isTooCostly(sizeOf(value)) ? key : [];
    });
  }
}
