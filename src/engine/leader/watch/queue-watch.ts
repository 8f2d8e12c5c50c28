/**
 * Finds the queues that cannot move, and the runs that hold their slots.
 *
 * A *limit* is the concurrency of a queue or of one of its keys, while it is used up and work waits
 * for it. A limit is *stuck* if all its holders are. A run is stuck if it waits only for stuck
 * limits, stuck children and hung steps. Any other wait, such as a sleep or a signal, may end and
 * free a slot. The search stops at the first such wait, so it does not visit a healthy backlog.
 *
 * Only the leader knows the steps. While it has stalled runs, it sends them to the other nodes at
 * each check.
 */

import type { Stall } from "../../../api/descriptions/cluster.ts";
import type { ActiveRun } from "../../../machine/base/effects.ts";
import { mayStart, waitingQueueEntry } from "../../../machine/operations/queues.ts";
import { INTERPRETER_WAIT } from "../../../model/base/names.ts";
import { isEngineKey } from "../../../model/base/operation-key.ts";
import { QUEUE_SLOT_KEY } from "../../../model/commands/command.ts";
import { limitsInEffect, type QueueLimits } from "../../../model/commands/queue-commands.ts";
import type { Dispatcher, DispatcherOptions } from "../dispatcher.ts";
import { StepPlacement } from "../placement/waiting-steps.ts";
import { evictedStepsOf } from "../steps/backlog.ts";
import { isBounded } from "../steps/slow-steps.ts";
import type { RunSlot } from "../tasks/run-slot.ts";
import type { Task } from "../tasks/task.ts";

const REPORTS = {
  deadlock: {
    holders: "runs whose children cannot start",
    fix: "raise its limit or cancel one of those runs, and give children a queue of their own",
  },
  hung: {
    holders: "steps without a timeout that have sent no heartbeat for an hour",
    fix: "cancel their runs or restart their node, and give those steps a timeout or heartbeats",
  },
} as const;
type Reason = keyof typeof REPORTS;

const HUNG_AFTER_MS = 3_600_000;
/**
 * Maximum number of runs that need attention as stalled, which bounds the message to the other
 * nodes.
 */
const STALLED_MAX = 1000;
/** Maximum number of evicted runs that one check loads. */
const LOADED_MAX = 100;
/** A longer chain of waits counts as moving, so that the search cannot overflow the stack. */
const DEPTH_MAX = 200;

/** The runs that hold the slots of stalled queues, by workflow id. */
export type StalledRuns = ReadonlyMap<string, { runNumber: number; cause: string }>;

/** The parts of the group that only this watch needs. */
export interface QueueWatchDependencies {
  /** Returns the admitted runs, by queue. */
  readonly admittedRuns: () => ReadonlyMap<string, Iterable<ActiveRun>>;
  readonly sendStalled: (runs: StalledRuns) => void;
}

interface QueueWatchOptions
  extends QueueWatchDependencies,
    Pick<DispatcherOptions, "log" | "logger" | "queues" | "registry" | "runs" | "scheduler"> {
  readonly dispatcher: Dispatcher;
  readonly runStatus: {
    stalled: StalledRuns;
    waitingFor(run: ActiveRun): string | null;
    pendingKeys(run: ActiveRun): readonly string[];
    isGraph(run: ActiveRun): boolean;
    inspect(run: ActiveRun): Promise<unknown>;
  };
  readonly slots: { get(run: ActiveRun): RunSlot | undefined };
}

type Holder = ActiveRun | StepPlacement;

interface Limit {
  readonly queue: string;
  readonly concurrency: number;
  readonly holders: Holder[];
  isAwaited: boolean;
}

/** Reports the limits that stay stuck for `stallTimeout`. */
export class QueueWatch {
  readonly #options: QueueWatchOptions;
  /** Monotonic time of the last check, in ms. */
  #nowMs = 0;
  #nextSearchMs = 0;
  /** Since when each stuck limit has been stuck, by its id. */
  #since = new Map<string, number>();
  /** One stall for each description, so that the keys of a queue share a line of the log. */
  #stalls = new Map<string, Stall>();
  /**
   * The pending operations of runs that were loaded for the search. The state has no row for a wait
   * without a timeout.
   */
  readonly #loaded = new WeakMap<ActiveRun, { lastSeq: number; keys: readonly string[] }>();
  #attempts = new WeakMap<Task, { row: unknown; sinceMs: number }>();
  #receivedMs = 0;

  constructor(options: QueueWatchOptions) {
    this.#options = options;
  }

  /** One entry for each reason. `forMs` is 0 for those without a stall. */
  get reasons(): Stall[] {
    return (["deadlock", "hung"] as const).map((reason) => {
      const stall = [...this.#stalls.values()].find((one) => one.reason === reason);
      return stall ?? { reason, description: "", forMs: 0 };
    });
  }

  get stalledCount(): number {
    return this.#options.runStatus.stalled.size;
  }

  /** Stores the leader's list. It expires, because the next leader may have nothing to send. */
  receive(runs: StalledRuns): void {
    this.#options.runStatus.stalled = runs;
    this.#receivedMs = this.#nowMs;
  }

  clear(): void {
    this.#since.clear();
    this.#stalls.clear();
  }

  /** Searches once per `timeoutMs`, and at each check while a limit may be stuck. */
  check({ leads, timeoutMs }: { leads: boolean; timeoutMs: number }): void {
    this.#nowMs = this.#options.scheduler.now();
    if (this.#nowMs - this.#receivedMs > timeoutMs) this.receive(new Map());
    if (!leads || (this.#since.size === 0 && this.#nowMs < this.#nextSearchMs)) return;
    this.#nextSearchMs = this.#nowMs + timeoutMs;
    this.#noteAttempts();
    const { logger, sendStalled } = this.#options;
    const [since, before] = [this.#since, this.#stalls];
    [this.#since, this.#stalls] = [new Map(), new Map()];
    const stalled = new Map<string, { runNumber: number; cause: string }>();
    for (const [id, { queue, holders }, reason] of this.#search(this.#limits())) {
      const forMs = Math.round(this.#nowMs - (since.get(id) ?? this.#nowMs));
      this.#since.set(id, this.#nowMs - forMs);
      if (forMs < timeoutMs) continue;
      const { holders: what, fix } = REPORTS[reason];
      const description = `queue ${JSON.stringify(queue)} waits for ${what}`;
      const runs = holders.map((one) => (one instanceof StepPlacement ? one.task.slot.run : one));
      for (const { workflowId, runNumber } of runs.slice(0, STALLED_MAX - stalled.size))
        stalled.set(workflowId, { runNumber, cause: `The ${description}; ${fix}` });
      if (this.#stalls.has(description)) continue;
      const stall = { reason, description, forMs, workflowId: runs[0]?.workflowId };
      this.#stalls.set(description, stall);
      if (!before.has(description)) logger.error({ ...stall, queue, fix }, "work is stalled");
    }
    for (const [description, { reason }] of before)
      if (!this.#stalls.has(description))
        logger.info({ reason }, "stalled work has moved or ended");
    if (before.size + stalled.size === 0) return;
    this.receive(stalled);
    sendStalled(stalled);
  }

  /**
   * Returns the limits by id. Of the steps only the hung ones are counted, so a limit of steps is
   * always stuck.
   */
  #limits(): Map<string, Limit> {
    const { admittedRuns, queues, registry, dispatcher } = this.#options;
    const limits = new Map<string, Limit>();
    const add = (id: string, holder: Holder, queue: string, concurrency?: number): void => {
      if (concurrency === undefined) return;
      const isAwaited = !(holder instanceof StepPlacement);
      limits
        .getOrInsertComputed(id, () => ({ queue, concurrency, holders: [], isAwaited }))
        .holders.push(holder);
    };
    for (const [step] of dispatcher.workers.queuedSteps()) {
      // The steps with capacity come first.
      if (step.isWaiting && limits.size === 0) break;
      for (const limit of step.isWaiting ? awaitedBy(step, limits) : []) limit.isAwaited = true;
      if (!this.#isHung(step.task.slot.tasks.get(step.task.operation.key))) continue;
      for (const { name, concurrency, keyConcurrency } of step.queues) {
        add(`step\n${name}`, step, name, concurrency);
        if (step.queueKey !== "")
          add(`step\n${name}\n${step.queueKey}`, step, name, keyConcurrency);
      }
    }
    for (const [name, runs] of admittedRuns()) {
      const view = queues().get(name);
      if (view === undefined || view.waiting === 0 || view.record.isPaused) continue;
      const { concurrency, keyConcurrency }: QueueLimits =
        limitsInEffect(view.record.limits, registry.limitsOf(name)) ?? {};
      for (const run of (concurrency ?? keyConcurrency) === undefined ? [] : runs) {
        const key = run.pending(QUEUE_SLOT_KEY)?.place?.key ?? "";
        add(`run\n${name}`, run, name, concurrency);
        if (view.countsOf(key).waiting > 0) add(`run\n${name}\n${key}`, run, name, keyConcurrency);
      }
    }
    for (const [id, { holders, concurrency, isAwaited }] of limits)
      if (!isAwaited || holders.length < concurrency) limits.delete(id);
    return limits;
  }

  /**
   * Returns the stuck limits. A round assumes that a cycle of waits is stuck, and that an evicted
   * run waits only for what the state records. What it finds moving does move, so the rounds end
   * when one finds nothing new.
   */
  #search(limits: ReadonlyMap<string, Limit>): (readonly [string, Limit, Reason])[] {
    const moving = new Set<Holder | Limit>();
    for (;;) {
      const [known, stuck] = [moving.size, new Map<Holder | Limit, Reason>()];
      const evicted: ActiveRun[] = [];
      const visit = (
        one: Holder | Limit | "hung" | undefined,
        depth: number,
      ): Reason | undefined => {
        if (one === "hung" || one === undefined) return one;
        if (moving.has(one) || stuck.has(one) || depth > DEPTH_MAX) return stuck.get(one);
        if (one instanceof StepPlacement) return "hung";
        stuck.set(one, "deadlock");
        let reason: Reason | undefined;
        if (!("holders" in one) && mayStart(one, this.#options.log.machineTimeNow())) {
          for (const limit of awaitedBy(one, limits)) reason ??= visit(limit, depth + 1);
        } else {
          for (const next of "holders" in one ? one.holders : this.#waitsOf(one, limits, evicted)) {
            const found = visit(next, depth + 1);
            if (found !== "deadlock" || reason === undefined) reason = found;
            if (found === undefined) break;
          }
        }
        if (reason !== undefined) stuck.set(one, reason);
        else if (stuck.delete(one)) moving.add(one);
        return reason;
      };
      const found = [...limits].flatMap(([id, limit]) => {
        const reason = visit(limit, 0);
        return reason === undefined ? [] : [[id, limit, reason] as const];
      });
      if (moving.size > known) continue;
      if (evicted.length === 0) return found;
      for (const run of evicted) moving.add(run);
      for (const run of evicted.slice(0, LOADED_MAX)) this.#load(run);
    }
  }

  /**
   * Yields what a run waits for; undefined for a wait that may end. Adds the run to `evicted` if it
   * may have further waits.
   */
  *#waitsOf(
    run: ActiveRun,
    limits: ReadonlyMap<string, Limit>,
    evicted: ActiveRun[],
  ): Iterable<ActiveRun | "hung" | undefined> {
    const { runs, runStatus, slots } = this.#options;
    if (runStatus.waitingFor(run) !== "operation") return;
    const slot = slots.get(run);
    const steps = new Map(Array.from(evictedStepsOf(slot), (one) => [one.key, one.placement]));
    this.#noteLoaded(run);
    const loaded = this.#loaded.get(run);
    const isKnown = loaded?.lastSeq === run.lastSeq;
    const stored = (): string[] =>
      [...run.pendingOperations()].flatMap(({ key }) => (isEngineKey(key) ? [] : key));
    for (const key of isKnown ? loaded.keys : [...steps.keys(), ...stored()]) {
      const [child, task] = [run.pending(key)?.child, slot?.tasks.get(key)];
      const step = task?.placement ?? steps.get(key);
      const isHung = step?.isWaiting ? awaitedBy(step, limits).length > 0 : this.#isHung(task);
      yield isHung ? "hung" : child && runs.activeRun(child.workflowId);
    }
    if (!isKnown) evicted.push(run);
  }

  #load(run: ActiveRun): void {
    this.#nextSearchMs = 0;
    // A run that cannot be loaded stays unknown, and counts as moving.
    this.#options.runStatus.inspect(run).then(
      () => this.#noteLoaded(run),
      () => {},
    );
  }

  #noteLoaded(run: ActiveRun): void {
    const { runStatus, slots } = this.#options;
    if (slots.get(run)?.isSettled() !== true) return;
    const isGraph = runStatus.isGraph(run);
    const keys = runStatus
      .pendingKeys(run)
      .filter((key) => !(isGraph && INTERPRETER_WAIT.test(key)));
    this.#loaded.set(run, { lastSeq: run.lastSeq, keys });
  }

  #isHung(task: Task | undefined): boolean {
    return this.#nowMs - ((task && this.#attempts.get(task)?.sinceMs) ?? Infinity) >= HUNG_AFTER_MS;
  }

  /**
   * Notes since when each attempt without a timeout has been quiet. A heartbeat or another attempt
   * replaces the row of its step.
   */
  #noteAttempts(): void {
    const before = this.#attempts;
    this.#attempts = new WeakMap();
    for (const task of this.#options.dispatcher.runningTasks) {
      if (isBounded(task)) continue;
      const [row, seen] = [task.slot.run.pending(task.operation.key), before.get(task)];
      this.#attempts.set(task, seen && seen.row === row ? seen : { row, sinceMs: this.#nowMs });
    }
  }
}

/** Returns the limits that a queued run or step waits for. */
function awaitedBy(one: Holder, limits: ReadonlyMap<string, Limit>): Limit[] {
  const [ids, key] =
    one instanceof StepPlacement
      ? [one.queues.map(({ name }) => `step\n${name}`), one.queueKey]
      : [[`run\n${waitingQueueEntry(one)?.queue}`], waitingQueueEntry(one)?.key];
  return ids.flatMap((id) => [id, `${id}\n${key}`]).flatMap((id) => limits.get(id) ?? []);
}
