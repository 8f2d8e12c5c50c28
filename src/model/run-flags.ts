/** What is true of a run, as bits of one number: there may be a million of them asleep. */

/** By name; a bit keeps its meaning for ever. */
export const RUN_FLAGS = {
  /** Its function has returned, and it takes no signal or update any more. */
  closing: 1,
  /** It is paused because the attempts of a step are used up; never without a pause. */
  exhausted: 2,
  /** Another run waits for its end: there is a row under `parent/`. */
  hasParent: 4,
  /** It can be found by attributes: there is a row under `attributes/`. */
  hasAttributes: 8,
  /** Requests go with it: there are rows under `held/`. */
  holdsRequests: 16,
  /** Its steps have written to streams: there are the rows of stream-keys.ts. */
  hasStreams: 32,
  /** It was forked into a queue. While `$start` is pending, its function consumes no event after `parkedThrough`. */
  queuedFork: 64,
  /** Its row under `parent/` names another run than its start does: a fork has adopted it, or its parent has continued as new. */
  changedParent: 128,
  /** It was forked with open children. Each is a pending operation without a `child` until it is adopted. */
  adoptsChildren: 256,
} as const;

/** One of them. */
export type RunFlag = keyof typeof RUN_FLAGS;
