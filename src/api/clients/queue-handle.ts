/** Queue handles: pause and resume a queue of runs, change its limits, and read its status. */
import { assertWellFormed } from "../../model/base/names.ts";
import { optionsObject } from "../options.ts";
import {
  checkLimitChanges,
  type QueueLimitChanges,
  type QueueLimitOptions,
  shownLimits,
} from "../workflows/queue.ts";
import type { CallOptions, DescribeOptions } from "./run.ts";
import type { CallBounds, QueueChange, WorkflowService } from "./service.ts";
import { callBounds, readBounds } from "./start-request.ts";

/** Numbers of runs or steps for one key of a queue. */
export interface QueueKeyDescription {
  /** The `queueKey`; null for those without one. */
  readonly key: string | null;
  readonly waiting: number;
  readonly running: number;
}

/** The steps of a queue, as the leader knows them. */
export interface StepQueueDescription {
  readonly name: string;
  /** Number of steps that wait for capacity. A step that waits for a retry is not counted. */
  readonly waiting: number;
  /** Number of steps that hold a slot. */
  readonly running: number;
  /** The limits that these steps name; null if they differ, or there are no steps. */
  readonly limits: QueueLimitOptions | null;
  /** The 100 keys with the most waiting steps, longest first. */
  readonly keys: readonly QueueKeyDescription[];
  /** Number of keys that have steps. */
  readonly keyCount: number;
}

/** Status of a queue. All fields but `steps` are about runs. */
export interface QueueDescription {
  readonly name: string;
  /** If true, no run starts until `resume`. */
  readonly isPaused: boolean;
  /** Number of runs that are waiting to start. */
  readonly waiting: number;
  /** Number of runs that have started and not ended, including paused ones. */
  readonly running: number;
  /**
   * The limits in effect; null if no workflow with this queue is registered on the node that
   * answers.
   */
  readonly limits: QueueLimitOptions | null;
  /** True if `update` has overridden a limit, false if all come from the code. */
  readonly areLimitsSet: boolean;
  /** Run counts by key; null if there are more than 100 keys. */
  readonly keys: readonly QueueKeyDescription[] | null;
  /**
   * The steps that use the queue; null if the leader did not report them, or for a local read on
   * another node.
   */
  readonly steps: StepQueueDescription | null;
}

/** A handle on one queue. `pause` and `update` apply to its runs, and not to its steps. */
export interface WorkflowQueue {
  readonly name: string;
  /**
   * Pauses the queue: no waiting run starts until `resume`. Runs in progress continue, and new runs
   * can still be enqueued.
   *
   * @example
   * ```ts
   * await runtime.getQueue("mail").pause();
   * ```
   */
  pause(options?: CallOptions): Promise<void>;
  /**
   * Resumes a paused queue.
   *
   * @example
   * ```ts
   * await runtime.getQueue("mail").resume();
   * ```
   */
  resume(options?: CallOptions): Promise<void>;
  /**
   * Overrides the limits that it names, on all nodes, and keeps the others. A limit of `null` is
   * lifted. `update(null)` restores all limits of the code.
   * @throws {InvalidArgumentError} naming the invalid limit.
   *
   * @example
   * ```ts
   * await runtime.getQueue("mail").update({ concurrency: 10, rate: null });
   * ```
   */
  update(limits: QueueLimitChanges | null, options?: CallOptions): Promise<void>;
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

  async update(limits: QueueLimitChanges | null, options?: CallOptions): Promise<void> {
    const checked = limits === null ? null : checkLimitChanges(limits, "queue.update: limits");
    await this.#set("queue.update", { limits: checked }, options);
  }

  async describe(options?: DescribeOptions): Promise<QueueDescription> {
    const known = ["consistency", "callTimeout", "abortSignal"];
    const checked = optionsObject("queue.describe", options, { known });
    const bounds = readBounds("queue.describe", checked, this.#dependencies.callTimeoutMs);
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
    const checked = optionsObject(call, options, { known: ["callTimeout", "abortSignal"] });
    return callBounds(call, checked, this.#dependencies.callTimeoutMs);
  }
}
