/** Queue handles: pause and resume a queue of runs, change its limits, and read its status. */
import { assertWellFormed } from "../model/names.ts";
import { optionsObject } from "./options.ts";
import { checkLimits, type QueueLimitOptions, shownLimits } from "./queue.ts";
import type { CallOptions, DescribeOptions } from "./run.ts";
import type { CallBounds, QueueChange, WorkflowService } from "./service.ts";
import { callBounds, readBounds } from "./start-request.ts";

/** Run counts for one key of a queue. */
export interface QueueKeyDescription {
  /** The `queueKey`; null for runs without one. */
  readonly key: string | null;
  readonly waiting: number;
  readonly running: number;
}

/** Status of a queue. */
export interface QueueDescription {
  readonly name: string;
  /** If true, no run starts until `resume`. */
  readonly isPaused: boolean;
  /** Number of runs that are waiting to start. */
  readonly waiting: number;
  /** Number of runs that have started and not ended, including paused ones. */
  readonly running: number;
  /** The limits in effect; null if no workflow with this queue is registered on the node that answers. */
  readonly limits: QueueLimitOptions | null;
  /** True if `update` set the limits, false if they come from the code. */
  readonly areLimitsSet: boolean;
  /** Run counts by key; null if there are more than 100 keys. */
  readonly keys: readonly QueueKeyDescription[] | null;
}

/** A handle on the runs of one queue. It does not affect steps that use the queue. */
export interface WorkflowQueue {
  readonly name: string;
  /**
   * Pauses the queue: no waiting run starts until `resume`. Runs in progress continue, and new runs can still be enqueued.
   *
   * @example
   * ```ts
   * await runtime.getQueue("mail").pause();
   * ```
   */
  pause(options?: CallOptions): Promise<void>;
  /** Resumes a paused queue. */
  resume(options?: CallOptions): Promise<void>;
  /**
   * Overrides the limits defined in the code, on all nodes. Null restores the limits of the code.
   * @throws {InvalidArgumentError} naming the invalid limit.
   *
   * @example
   * ```ts
   * await runtime.getQueue("mail").update({ concurrency: 10, perKey: { concurrency: 2 } });
   * ```
   */
  update(limits: QueueLimitOptions | null, options?: CallOptions): Promise<void>;
  /**
   * Returns the status of the queue.
   *
   * @example
   * ```ts
   * const { waiting, running } = await runtime.getQueue("mail").describe();
   * ```
   */
  describe(options?: DescribeOptions): Promise<QueueDescription>;
}

export interface QueueDependencies {
  readonly service: WorkflowService;
  readonly callTimeoutMs: number;
}

/** The handle that `getQueue` returns. */
export class QueueHandle implements WorkflowQueue {
  readonly name: string;
  readonly #dependencies: QueueDependencies;

  /** @throws {InvalidArgumentError} if `name` is not a valid name. */
  constructor(frame: QueueDependencies, name: string) {
    assertWellFormed(name, "getQueue: name");
    this.#dependencies = frame;
    this.name = name;
  }

  async pause(options?: CallOptions): Promise<void> {
    await this.#set("queue.pause", { isPaused: true }, options);
  }

  async resume(options?: CallOptions): Promise<void> {
    await this.#set("queue.resume", { isPaused: false }, options);
  }

  async update(limits: QueueLimitOptions | null, options?: CallOptions): Promise<void> {
    const call = "queue.update";
    const checked = limits === null ? null : checkLimits(limits, `${call}: limits`);
    await this.#set(call, { limits: checked }, options);
  }

  async describe(options?: DescribeOptions): Promise<QueueDescription> {
    const known = ["consistency", "callTimeout", "abortSignal"];
    const given = optionsObject("queue.describe", options, { known });
    const bounds = readBounds("queue.describe", given, this.#dependencies.callTimeoutMs);
    const { limits, keys, ...rest } = await this.#dependencies.service.describeQueue(
      this.name,
      bounds,
    );
    return {
      name: this.name,
      ...rest,
      limits: shownLimits(limits),
      keys: keys?.map(({ key, ...counts }) => ({ key: key || null, ...counts })) ?? null,
    };
  }

  #set(
    call: string,
    change: Omit<QueueChange, "name">,
    options: CallOptions | undefined,
  ): Promise<void> {
    return this.#dependencies.service.setQueue(
      { name: this.name, ...change },
      this.#bounds(call, options),
    );
  }

  #bounds(call: string, options: CallOptions | undefined): CallBounds {
    const given = optionsObject(call, options, { known: ["callTimeout", "abortSignal"] });
    return callBounds(call, given, this.#dependencies.callTimeoutMs);
  }
}
