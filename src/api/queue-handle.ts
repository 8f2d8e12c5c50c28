/** Handles on queues of runs: to stop and change them, and to see how they stand. */
import { assertWellFormed } from "../model/names.ts";
import { optionsObject } from "./options.ts";
import { checkLimits, type QueueLimitOptions, shownLimits } from "./queue.ts";
import type { CallOptions } from "./run.ts";
import type { CallBounds, QueueChange, WorkflowService } from "./service.ts";
import { callBounds } from "./start-request.ts";

/** Runs of one key in a queue. */
export interface QueueKeyDescription {
  /** Their `queueKey`; null for those that have none. */
  readonly key: string | null;
  readonly waiting: number;
  readonly running: number;
}

/** How a queue stands. */
export interface QueueDescription {
  readonly name: string;
  /** Nothing begins until `resume`. */
  readonly isPaused: boolean;
  /** Runs that wait to begin. */
  readonly waiting: number;
  /** Runs that have begun and not ended, those that are paused among them. */
  readonly running: number;
  /** What holds now; null when no workflow with this queue is registered on the node that is asked. */
  readonly limits: QueueLimitOptions | null;
  /** True when `update` has set them, false when they are those of the code. */
  readonly areLimitsSet: boolean;
  /** Runs by key; null when there are more than 100 keys. */
  readonly keys: readonly QueueKeyDescription[] | null;
}

/** A handle on the runs of one queue. Steps that name the queue are not meant. */
export interface WorkflowQueue {
  readonly name: string;
  /**
   * Has no run of the queue begin until `resume`. Those that have begun go on, and more can be started:
   * they wait.
   *
   * @example
   * ```ts
   * await runtime.getQueue("mail").pause();
   * ```
   */
  pause(options?: CallOptions): Promise<void>;
  /** Has runs begin again. */
  resume(options?: CallOptions): Promise<void>;
  /**
   * Sets the limits of the queue, on all nodes and from now on, in place of those of the code; null has
   * the latter hold again.
   *
   * @throws {InvalidArgumentError} naming the limit that is wrong.
   * @example
   * ```ts
   * await runtime.getQueue("mail").update({ concurrency: 10, perKey: { concurrency: 2 } });
   * ```
   */
  update(limits: QueueLimitOptions | null, options?: CallOptions): Promise<void>;
  /**
   * Tells how the queue stands. Shows everything that was acknowledged before the call.
   *
   * @example
   * ```ts
   * const { waiting, running } = await runtime.getQueue("mail").describe();
   * ```
   */
  describe(options?: CallOptions): Promise<QueueDescription>;
}

/** What a handle stands on. */
export interface QueueDependencies {
  readonly service: WorkflowService;
  readonly callTimeoutMs: number;
}

/** The handle of `getQueue`. */
export class QueueHandle implements WorkflowQueue {
  readonly name: string;
  readonly #frame: QueueDependencies;

  /** @throws {InvalidArgumentError} when `name` is no name. */
  constructor(frame: QueueDependencies, name: string) {
    assertWellFormed(name, "getQueue: name");
    this.#frame = frame;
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

  async describe(options?: CallOptions): Promise<QueueDescription> {
    const bounds = this.#bounds("queue.describe", options);
    const { limits, keys, ...rest } = await this.#frame.service.describeQueue(this.name, bounds);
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
    return this.#frame.service.setQueue(
      { name: this.name, ...change },
      this.#bounds(call, options),
    );
  }

  #bounds(call: string, options: CallOptions | undefined): CallBounds {
    const given = optionsObject(call, options, { known: ["callTimeout", "abortSignal"] });
    return callBounds(call, given, this.#frame.callTimeoutMs);
  }
}
