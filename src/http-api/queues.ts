/**
 * One queue in the HTTP API. Like answers.ts, which exports these types, it is also compiled for
 * the page.
 */

/** Limits of a queue. An absent field means no limit. */
export interface QueueLimitsAnswer {
  readonly concurrency?: number | undefined;
  /** `per` is in ms, or a string such as "1m". */
  readonly rate?: { readonly limit: number; readonly per: number | string } | undefined;
  /** Limits for the runs or steps that share a `queueKey`. */
  readonly perKey?: Omit<QueueLimitsAnswer, "perKey"> | undefined;
}

/** `GET /queues/{name}`. */
export interface QueueAnswer {
  readonly name: string;
  /**
   * False if no workflow on the answering node uses the queue. It can still be paused before a
   * deployment.
   */
  readonly isDefined: boolean;
  /** No run starts while the queue is paused. */
  readonly isPaused: boolean;
  /** Number of runs waiting to start. */
  readonly waiting: number;
  /** Number of runs that have started and not ended. */
  readonly running: number;
  /** Null if the answering node knows no limits for the queue. */
  readonly limits: QueueLimitsAnswer | null;
  /** True if the limits were set at run time, false if they come from the code. */
  readonly areLimitsSet: boolean;
  /**
   * Counts by queue key (`key` is null for runs without one); null if there are more than 100 keys.
   */
  readonly keys:
    | readonly {
        readonly key: string | null;
        readonly waiting: number;
        readonly running: number;
      }[]
    | null;
  /**
   * The steps that use the queue, with the 100 keys that have the most waiting steps; null if the
   * leader did not report them.
   */
  readonly steps: StepQueueAnswer | null;
  /**
   * Only with `?workflowId=`: the estimated position of that run, from 1. Null if it is not ready
   * to start in this queue, or if the cluster has more than 200,000 open runs.
   */
  readonly position?: number | null | undefined;
}

/** The steps that wait or run in a queue. */
export interface StepQueueAnswer
  extends Pick<QueueAnswer, "name" | "waiting" | "running" | "limits"> {
  readonly keys: NonNullable<QueueAnswer["keys"]>;
  readonly keyCount: number;
}
