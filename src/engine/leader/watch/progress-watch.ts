/**
 * Finds work that is due on the leader and does not move, whatever the cause.
 *
 * For each reason in `DESCRIPTIONS`, the watch samples one piece of work that waits for it. That is
 * a *stall* if it still waits after `stallTimeout`, and no work of its kind has moved meanwhile.
 * These are not stalls: a burst that is being worked off, a running step, a worker that is busy for
 * less than `watchdog`, and the waits that the user has asked for (capacity, a queue, a pause, a
 * hold, a retry delay). `QueueWatch` finds the queues that cannot move.
 *
 * While a member is too old (model/commands/command-levels.ts), all work waits. Every node reports
 * that, because the leader may be the old member.
 *
 * A stall is only a suspicion, so the reaction must be harmless if it is wrong. The watch changes
 * no result: it logs, and asks for a transfer of leadership only if this leader cannot work and
 * another might.
 *
 * It counts checks and not time, so a process that was stopped for a while reports nothing. An
 * ordinary step only increments counters.
 */
import type { Stall } from "../../../api/descriptions/cluster.ts";
import type { ActiveRun } from "../../../machine/base/effects.ts";
import { deferredAfter } from "../../../machine/operations/queues.ts";
import { previousLevel, versionOf } from "../../../model/commands/command-levels.ts";
import { membersBelow } from "../../../model/commands/members.ts";
import type { Dispatcher, DispatcherOptions } from "../dispatcher.ts";
import type { StepDependencies } from "../placement/step-link.ts";
import type { RunSlot } from "../tasks/run-slot.ts";
import type { QueueWatch } from "./queue-watch.ts";

type Reason = Exclude<Stall["reason"], "deadlock" | "hung">;

/**
 * The reasons, ordered from causes to their effects, so that `stall` reports the most basic one.
 */
const DESCRIPTIONS: Readonly<Record<Reason, string>> = {
  commit: "the log commits nothing",
  lease: "the leader has no lease from a majority",
  draining: "the leader has drained, and does not hand over",
  delivery: "a worker does not acknowledge its steps",
  replay: "runs do not get to their events",
  dispatch: "steps that may start do not",
  timer: "timers that are due do not fire",
  label: "no node with the label of a step can run it",
  upgrade: "work waits until all members are upgraded",
};
const REASONS = Object.keys(DESCRIPTIONS) as Reason[];
/**
 * Reasons that lie with a worker or a queue. They cause no transfer of leadership, because another
 * leader would wait too.
 */
const OF_WORKERS: ReadonlySet<string> = new Set([
  "delivery",
  "label",
  "upgrade",
  "deadlock",
  "hung",
]);

const CHECKS_PER_TIMEOUT = 5;
/**
 * Number of slots, and of runs, that one check examines, so that it does not block the event loop.
 * The next check continues there.
 */
const EXAMINED_MAX = 5000;

/**
 * A piece of work that is due: a run or one of its operations. Without a run, it is the node's
 * proposals, or all of its work.
 */
interface Due {
  readonly reason: Reason;
  readonly run?: ActiveRun;
  readonly key?: string;
  readonly label?: string | undefined;
}

interface Watched extends Due {
  /**
   * The value of `#movedOf` when the work was sampled. Any change shows that work of its kind is
   * moving.
   */
  readonly moved: number;
  /** Number of checks for which it has waited. It is a stall from `#checksMax` on. */
  checks: number;
  /**
   * True if the work was not due at the last check. A step that waits for a label must be missing
   * twice to count as gone, because it is briefly in flight each time a worker refuses it.
   */
  wasMissing: boolean;
}

type WatchOptions = Pick<DispatcherOptions, "log" | "proposals" | "runs" | "logger"> & {
  readonly nodeId: string;
  readonly steps?: Pick<StepDependencies, "members"> | undefined;
  readonly settings: {
    readonly stallTimeoutMs?: number | undefined;
    readonly watchdogMs?: number | undefined;
  };
};

interface Slots {
  values(): Iterable<RunSlot>;
  get(run: ActiveRun): RunSlot | undefined;
}

/** Samples the due work at each `check`, and reports the stalls. */
export class ProgressWatch {
  /** Interval at which `check` must be called, in ms. */
  readonly everyMs: number;
  /**
   * Number of turns that have drained. The engine increments it, and its growth shows that replays
   * are moving.
   */
  turnCount = 0;
  readonly queues: QueueWatch;
  readonly #options: WatchOptions;
  readonly #dispatcher: Dispatcher;
  readonly #slots: Slots;
  readonly #watched = new Map<Reason, Watched>();
  readonly #nextSlots: () => RunSlot[];
  readonly #nextRuns: () => ActiveRun[];
  /**
   * Sum of the commits and attempt starts, and the number of checks since it changed. Leadership
   * moves only while it is constant.
   */
  #activity = { count: -1, checks: 0 };

  constructor(options: WatchOptions, dispatcher: Dispatcher, slots: Slots, queues: QueueWatch) {
    this.queues = queues;
    this.everyMs = Math.ceil((options.settings.stallTimeoutMs ?? 15_000) / CHECKS_PER_TIMEOUT);
    this.#options = options;
    this.#dispatcher = dispatcher;
    this.#slots = slots;
    this.#nextSlots = inPages(() => slots.values());
    this.#nextRuns = inPages(() => options.runs.activeRuns());
  }

  /** All reasons, causes first. `forMs` is 0 for those without a stall. */
  get reasons(): Stall[] {
    const own = REASONS.map((reason) => {
      const { checks = 0, run, label } = this.#watched.get(reason) ?? {};
      const forMs = checks < this.#checksMax(reason) ? 0 : checks * this.everyMs;
      const waiting = { ...(run && { workflowId: run.workflowId }), ...(label && { label }) };
      return { reason, description: DESCRIPTIONS[reason], forMs, ...waiting };
    });
    return [...own, ...this.queues.reasons];
  }

  get stall(): Stall | null {
    return this.reasons.find(({ forMs }) => forMs > 0) ?? null;
  }

  /**
   * Logs the stalls that start or end. Returns true, once per timeout, if nothing at all commits or
   * starts and another leader may help.
   */
  check(): boolean {
    const { term, gate } = this.#dispatcher;
    const leads = term !== null && !gate.isClusterHeld;
    this.queues.check({ leads, timeoutMs: CHECKS_PER_TIMEOUT * this.everyMs });
    for (const watched of this.#watched.values()) this.#checkOne(watched);
    const [slots, runs] = term === null ? [[], []] : [this.#nextSlots(), this.#nextRuns()];
    for (const due of this.#due(slots, runs)) {
      if (this.#watched.has(due.reason)) continue;
      const moved = this.#movedOf(due.reason);
      this.#watched.set(due.reason, { ...due, moved, checks: 0, wasMissing: false });
    }
    const count = this.#options.proposals.committedCount + this.#dispatcher.startedCount;
    const checks = count === this.#activity.count ? this.#activity.checks + 1 : 0;
    const isOwn = ({ reason, forMs }: Stall): boolean => forMs > 0 && !OF_WORKERS.has(reason);
    const handsOver = checks >= CHECKS_PER_TIMEOUT && this.reasons.some(isOwn);
    this.#activity = { count, checks: handsOver ? 0 : checks };
    return handsOver;
  }

  clear(): void {
    this.#watched.clear();
    this.queues.clear();
  }

  #checkOne(watched: Watched): void {
    const { reason, run, key, label } = watched;
    const slot = run && this.#slots.get(run);
    const isActive = run !== undefined && this.#options.runs.activeRun(run.workflowId) === run;
    const due = [...this.#due(slot ? [slot] : [], isActive ? [run] : [])];
    const isMissing = !due.some((one) => one.reason === reason && one.key === key);
    const isStalled = watched.checks >= this.#checksMax(reason);
    const isGone = isMissing && (watched.wasMissing || reason !== "label");
    watched.wasMissing = isMissing;
    if (isGone || this.#movedOf(reason) !== watched.moved) {
      this.#watched.delete(reason);
      if (isStalled) this.#options.logger.info({ reason }, "stalled work has moved or ended");
    } else {
      if (!isMissing && (isStalled || !this.#waitsForLog(reason))) watched.checks += 1;
      if (isStalled || watched.checks < this.#checksMax(reason)) return;
      if (reason === "upgrade" && run === undefined) return this.#logTooOld();
      const forMs = watched.checks * this.everyMs;
      const fields = { reason, description: DESCRIPTIONS[reason], forMs };
      this.#options.logger.error(
        { ...fields, workflowId: run?.workflowId, key, label },
        "work is stalled",
      );
    }
  }

  /** Returns the other members that are too old, and the version that they need. */
  #tooOld(): { members: unknown[]; versionNeeded: string } {
    const { proposals, steps, nodeId } = this.#options;
    const level = previousLevel(proposals.ownLevel);
    const members =
      steps && proposals.hasTooOldMember ? membersBelow(level, steps.members(), nodeId) : [];
    return { members, versionNeeded: versionOf(level) };
  }

  #logTooOld(): void {
    const remedy =
      "upgrade each of them, or remove it with `raftwork cluster remove NODE`; until then this node starts no step and accepts no call that changes anything";
    const message = "cluster is waiting for members that are too old";
    this.#options.logger.error({ ...this.#tooOld(), remedy }, message);
  }

  /** Returns the number of checks after which work that waits for this reason has stalled. */
  #checksMax(reason: Reason): number {
    const busyMs = reason === "delivery" ? (this.#options.settings.watchdogMs ?? 0) : 0;
    return Math.max(CHECKS_PER_TIMEOUT, Math.ceil(busyMs / this.everyMs));
  }

  /**
   * True if the log commits nothing and work of this kind depends on it. Such checks do not count,
   * so only the cause is reported.
   */
  #waitsForLog(reason: Reason): boolean {
    if (reason === "commit" || reason === "label") return false;
    return this.#watched.get("commit")?.moved === this.#movedOf("commit");
  }

  /**
   * Returns a count that grows while work of this kind moves. It is always 0 for the kinds that do
   * not queue behind other work.
   */
  #movedOf(reason: Reason): number {
    const { startedCount, removedTimerCount } = this.#dispatcher;
    if (reason === "commit") return this.#options.proposals.committedCount;
    if (reason === "timer") return removedTimerCount;
    if (reason === "replay") return this.turnCount;
    if (reason === "dispatch") return startedCount + this.turnCount;
    return reason === "lease" ? startedCount : 0;
  }

  *#due(slots: readonly RunSlot[], runs: readonly ActiveRun[]): Iterable<Due> {
    const { term, gate, hasRunningSteps } = this.#dispatcher;
    if (this.#tooOld().members.length > 0) yield { reason: "upgrade" };
    if (term === null) return;
    if (this.#options.proposals.hasUncommitted) yield { reason: "commit" };
    for (const workflowId of this.#options.proposals.awaitingUpgrade()) {
      const run = this.#options.runs.activeRun(workflowId);
      if (run === undefined) continue;
      yield { reason: "upgrade", run };
      break;
    }
    for (const slot of slots) {
      const { run, executor, progress } = slot;
      // A backlog run without evicted steps waits for room in the cache. While steps are running,
      // that is no stall: their runs may fill the cache, or a drain may be waiting for them.
      const isBacklog = progress.state === "backlog" && slot.evictedSteps === null;
      const isBehind = progress.state === "hydrating" || executor?.state === "ready";
      if (isBehind || (isBacklog && !hasRunningSteps)) yield { reason: "replay", run };
      for (const [key, wait, label] of gate.waitsOf(slot)) {
        const isOwn = wait === "lease" || wait === "dispatch" || wait === "label";
        if (isOwn || (!hasRunningSteps && (wait === "draining" || wait === "replay")))
          yield { reason: wait, run, key, label };
      }
      for (const [key, { currentAttempt: attempt }] of slot.tasks)
        if (attempt && "isDelivered" in attempt && !attempt.isDelivered)
          yield { reason: "delivery", run, key };
    }
    const now = this.#options.log.machineTimeNow();
    for (const run of gate.isClusterHeld ? [] : runs) {
      if (this.#dispatcher.timers.isDeferred(run)) continue;
      for (const { key, deadline, attempt, place } of run.pendingOperations()) {
        if (
          deadline === null ||
          deadline > now ||
          place !== undefined ||
          deferredAfter(run) !== null
        )
          continue;
        // A due retry (`attempt > 0`) of a run with a slot may be waiting for capacity, so the loop
        // over the slots judges it instead.
        if (attempt === 0 || this.#slots.get(run) === undefined)
          yield { reason: "timer", run, key };
      }
    }
  }
}

/**
 * Returns a function that returns the next items of a collection, and starts again after the last.
 */
function inPages<T>(items: () => Iterable<T>): () => T[] {
  let iterator: Iterator<T> | null = null;
  return () => {
    const page: T[] = [];
    iterator ??= items()[Symbol.iterator]();
    while (iterator !== null && page.length < EXAMINED_MAX) {
      const next = iterator.next();
      if (next.done === true) iterator = null;
      else page.push(next.value);
    }
    return page;
  };
}
