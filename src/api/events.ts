/** Events of a runtime. They only inform; nothing else depends on a listener. */

/** A run that has ended. */
export interface RunEnd {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly workflowName: string;
  /** From the start call to its end, in ms: `waitMs` plus `executionMs`. */
  readonly durationMs: number;
  /** Time in a start delay, a debounce or a queue before it started executing, in ms. */
  readonly waitMs: number;
  /** Time from then to its end, in ms, with its sleeps and waits for signals. 0 if it never started executing. */
  readonly executionMs: number;
}

/**
 * Events by name. Each is emitted after the change it tells of, at least once: after a restart it
 * may come again.
 */
export interface RuntimeEvents {
  workflowStarted: {
    readonly workflowId: string;
    readonly runNumber: number;
    readonly workflowName: string;
  };
  workflowCompleted: RunEnd;
  /** Also of a run that was cancelled, with the CancelledError that it threw. */
  workflowFailed: RunEnd & {
    /** The error that the function threw. */
    readonly error: Error;
  };
  workflowCancelled: RunEnd & { readonly error: Error };
  workflowTerminated: RunEnd & {
    /** What the caller of `terminate` gave; "" for nothing. */
    readonly reason: string;
  };
  workflowTimedOut: RunEnd;
  workflowPaused: {
    readonly workflowId: string;
    readonly runNumber: number;
    readonly workflowName: string;
    /** What the caller of `pause` gave, or which step has used up its attempts; "" for nothing. */
    readonly reason: string;
  };
  workflowResumed: {
    readonly workflowId: string;
    readonly runNumber: number;
    readonly workflowName: string;
  };
  checkpointSet: {
    readonly workflowId: string;
    readonly runNumber: number;
    /** Operation key, such as `step:charge#0`. */
    readonly key: string;
  };
  /** An attempt of a step failed. */
  stepFailed: {
    readonly workflowId: string;
    readonly runNumber: number;
    readonly workflowName: string;
    /** Operation key, such as `step:charge#0`. */
    readonly key: string;
    readonly error: Error;
    /** The next attempt follows after so long, in ms; null when none does: the run gets the error. */
    readonly retryDelayMs: number | null;
  };
  /** The run cannot go on on this node. It has not failed. */
  runBlocked: {
    readonly workflowId: string;
    readonly runNumber: number;
    readonly error: Error;
  };
  /**
   * This node has computed another value than the committed one. The run goes on with the committed
   * value.
   */
  determinismMismatch: {
    readonly workflowId: string;
    readonly runNumber: number;
    /** Operation key, or `result` for the result of the run. */
    readonly key: string;
    /** Path of the first difference, such as `.items[3].price`. */
    readonly path: string;
    /** The difference in words, without the values. */
    readonly difference: string;
  };
  /** A group has another leader, or none that this node knows. */
  leaderChanged: {
    readonly group: number;
    readonly leaderNodeId: string | null;
    /** Who led last, as far as this node knows. */
    readonly previousLeaderNodeId: string | null;
    readonly term: number;
  };
  /** A node has become a member. */
  nodeJoined: { readonly nodeId: string; readonly address: string };
  /** A node is no longer a member. */
  nodeLeft: { readonly nodeId: string };
  /**
   * This node was away for so long that it has got the state as a whole instead of what happened. Of what was committed after `since` it
   * tells only which runs began or ended that it knew, and who the members are.
   */
  eventsMissed: { readonly since: Date };
  /** The runtime cannot go on, and closes itself. */
  fatal: { readonly error: Error };
}

/** Takes listeners for events. */
export interface EventSource<E> {
  /**
   * Adds a listener, and returns the function that removes it. Errors that a listener throws are
   * logged.
   *
   * @example
   * ```ts
   * const off = runtime.events.on("workflowFailed", ({ workflowId }) => console.log(workflowId));
   * off();
   * ```
   */
  on<K extends keyof E>(event: K, listener: (event: E[K]) => void): () => void;
  /**
   * Waits for the next event with this name. Rejects with `abortSignal.reason` when that is aborted
   * first. A closed runtime has no more events, and the promise stays open.
   *
   * @example
   * ```ts
   * const { workflowId } = await runtime.events.once("workflowCompleted");
   * ```
   */
  once<K extends keyof E>(
    event: K,
    options?: { abortSignal?: AbortSignal | undefined },
  ): Promise<E[K]>;
}
