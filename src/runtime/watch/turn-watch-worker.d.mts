/** Types of turn-watch-worker.mjs. */
import type { TurnWatchData } from "./turn-watch.ts";

/** Checks the turns of one node each time `look` is called. */
export declare class TurnCheck {
  /** Interval between checks, in ms. */
  readonly pollMs: number;
  constructor(data: TurnWatchData);
  look(): void;
}
