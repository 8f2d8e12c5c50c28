/** Item is one node that is to run, runs, or has failed for good. */
import type { NextItem } from "./outcome.ts";

/** One node of a run. */
export interface Item {
  /** Name and count, as `ocr#3`: unique in the run. */
  readonly id: string;
  readonly next: NextItem;
  /** The node that named it; null for first ones, and for a join of several. */
  readonly previous: string | null;
  /** Grows from item to item. */
  readonly age: number;
  /** `dead` is a dead letter, which can be retried. `failed` and `cancelled` are final: the run is ending. */
  state: "delayed" | "ready" | "gated" | "running" | "dead" | "failed" | "cancelled";
  /** Machine time in ms at which it came into this state. */
  since: number;
  /** Machine time in ms until which it is delayed; null when it is not. */
  until: number | null;
  /** Message of the error with which it failed for good; null when it has not. */
  error: string | null;
}
