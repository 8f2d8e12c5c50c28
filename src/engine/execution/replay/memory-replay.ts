/**
 * Replay in memory. ReplayedRun feeds a recorded history to a workflow function. EndedRuns uses it
 * to answer queries to ended runs: a query reads the function's local variables, which only a
 * replay can restore.
 *
 * Invariant: at most `ENDED_MAX` ended runs are cached, and several only while their histories fit
 * into `maxResidentBytes`. Each stays for `KEEP_MS` after its last query, because more usually
 * follow.
 */

import type { ActiveRun } from "../../../machine/base/effects.ts";
import type { RunEvent } from "../../../model/runs/history-event.ts";
import { invariant } from "../../../util/base/assert.ts";
import { type Logger, silentLogger } from "../../../util/base/logger.ts";
import type { Scheduler, TimerHandle } from "../../../util/system/scheduler.ts";
import type { RunGuard } from "../base/run-guard.ts";
import { RunProgress } from "../base/run-progress.ts";
import { TurnQueue } from "../base/turn-queue.ts";
import { watchRejections } from "../checks/rejection-watch.ts";
import type { DeterminismMismatch } from "../checks/verification.ts";
import type { QueriedRun } from "../context/context-host.ts";
import { isRunEnding } from "../context/run-ending.ts";
import { RunExecutor } from "../executor.ts";
import type { ExecutorOwner, ExecutorSettings } from "../executor-owner.ts";
import type { RegisteredWorkflow } from "../operations/registry.ts";

/** Maximum number of cached ended runs. If all are being queried, a query to another run waits. */
const ENDED_MAX = 16;
/** How long a run stays cached after its last query, in ms. */
const KEEP_MS = 10_000;

interface EndedRun extends Pick<ReplayOptions, "run" | "definition"> {
  /** Reads the history without its last event, the run's end, which would close the executor. */
  readonly events: () => Promise<readonly RunEvent[]>;
}

type EndedQueryResult<T> =
  | { readonly type: "answered"; readonly answer: T }
  /** The code on this node takes a different path than the run did. */
  | { readonly type: "unable"; readonly blockedBy: Error };

interface EndedRunsOptions extends Pick<ReplayOptions, "scheduler" | "guard"> {
  readonly settings: ExecutorSettings & { readonly maxResidentBytes?: number | undefined };
}

interface CachedRun {
  readonly replayed: Promise<ReplayedRun>;
  readonly historyBytes: number;
  /** Number of queries in progress. The run is evicted only at 0. */
  asking: number;
  timer: TimerHandle | null;
}

/**
 * Answers queries to ended runs. It caches their replayed functions, so that a series of queries
 * costs one replay.
 */
export class EndedRuns {
  readonly #options: EndedRunsOptions;
  /** By run id, least recently queried first. */
  readonly #cached = new Map<string, CachedRun>();
  #waiting: (() => void)[] = [];
  #isClosed = false;

  constructor({ settings, scheduler, guard }: EndedRunsOptions) {
    this.#options = {
      settings: { ...settings, verifyDeterminism: "off", callGuard: undefined },
      scheduler,
      guard,
    };
  }

  /**
   * Queries the function of a run as it was just before its end. Rejects if the query throws or the
   * events cannot be read.
   */
  async query<T>(
    ended: EndedRun,
    question: (executor: QueriedRun) => T,
  ): Promise<EndedQueryResult<T>> {
    const key = Buffer.from(ended.run.runId).toString("hex");
    const cached = await this.#takeOrReplay(key, ended);
    try {
      const { executor } = await cached.replayed;
      const { blockedBy } = executor;
      if (blockedBy !== null) return { type: "unable", blockedBy };
      return { type: "answered", answer: question(executor) };
    } finally {
      cached.asking -= 1;
      if (cached.asking === 0) this.#release(key, cached);
    }
  }

  /** Releases all cached runs. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const [key, cached] of this.#cached) this.#forget(key, cached);
  }

  /** Returns the cached run, replaying it if needed, and counts one more query in progress. */
  async #takeOrReplay(key: string, ended: EndedRun): Promise<CachedRun> {
    const { historyBytes } = ended.run;
    for (;;) {
      const known = this.#cached.get(key);
      if (known !== undefined) {
        known.asking += 1;
        this.#disarm(known);
        this.#cached.delete(key);
        this.#cached.set(key, known);
        return known;
      }
      if (this.#hasRoom(historyBytes)) break;
      if (this.#evictOne()) continue;
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
    const cached: CachedRun = {
      replayed: this.#replay(ended),
      historyBytes,
      asking: 1,
      timer: null,
    };
    this.#cached.set(key, cached);
    invariant(this.#cached.size <= ENDED_MAX, "more ended runs are cached than the limit allows");
    return cached;
  }

  #hasRoom(historyBytes: number): boolean {
    const { maxResidentBytes = Infinity } = this.#options.settings;
    const all = [...this.#cached.values()];
    const bytes = all.reduce((sum, cached) => sum + cached.historyBytes, historyBytes);
    return all.length === 0 || (all.length < ENDED_MAX && bytes <= maxResidentBytes);
  }

  async #replay({ run, definition, events }: EndedRun): Promise<ReplayedRun> {
    const input = await events();
    const replay = new ReplayedRun({ ...this.#options, run, definition });
    try {
      await replay.feed(input);
      await replay.runToEnd();
    } catch (error) {
      if (replay.executor.blockedBy === null) {
        replay.close();
        throw error;
      }
    }
    await replay.afterTurn();
    return replay;
  }

  /** Evicts the least recently queried run. Returns false if all have queries in progress. */
  #evictOne(): boolean {
    for (const [key, cached] of this.#cached) {
      if (cached.asking > 0) continue;
      this.#forget(key, cached);
      return true;
    }
    return false;
  }

  #release(key: string, cached: CachedRun): void {
    const waiting = this.#waiting.shift();
    if (this.#isClosed || waiting !== undefined) this.#forget(key, cached);
    else {
      cached.timer = this.#options.scheduler.setTimeout(() => {
        this.#forget(key, cached);
      }, KEEP_MS);
    }
    waiting?.();
  }

  #forget(key: string, cached: CachedRun): void {
    this.#disarm(cached);
    if (this.#cached.get(key) === cached) this.#cached.delete(key);
    cached.replayed.then(
      (replay) => {
        replay.close();
      },
      () => {
        // The replay failed, so there is nothing to close. The callers of `query` have received the
        // error.
      },
    );
  }

  #disarm(cached: CachedRun): void {
    if (cached.timer !== null) this.#options.scheduler.clearTimeout(cached.timer);
    cached.timer = null;
  }
}

/** Presents an ended run to an executor as an active run with nothing pending. */
export function asActive(
  run: Omit<ActiveRun, "is" | "pending" | "pendingOperations" | "lastSeq">,
): ActiveRun {
  return {
    ...run,
    lastSeq: run.historyLength - 1,
    suspendedThrough: null,
    is: () => false,
    pending: () => undefined,
    pendingOperations: () => [],
  };
}

interface ReplayOptions {
  readonly run: ActiveRun;
  readonly definition: Pick<RegisteredWorkflow, "fn" | "steps">;
  readonly settings: ExecutorSettings;
  readonly scheduler: Scheduler;
  readonly guard: RunGuard;
  /**
   * Says which events of a graph this node has already emitted, so that the replay emits only the
   * rest.
   * @defaultValue it emits none
   */
  readonly progress?: RunProgress | undefined;
}

const TURN_BUDGET_MS = 5;

/**
 * Feeds a recorded history to a workflow function, in its own executor. No step runs and nothing is
 * written. Used to check old histories and to query ended runs.
 */
export class ReplayedRun implements ExecutorOwner {
  readonly settings: ExecutorSettings;
  readonly executor: RunExecutor;
  /** Values that differ from the committed ones, if `settings` enables the comparison. */
  readonly mismatches: DeterminismMismatch[] = [];
  /**
   * The answer to a marker without a record after the last event. False suits an ended run; a
   * caller that replays an active run replaces it.
   */
  isPatchedAtEnd = (): boolean => false;
  readonly #turns: TurnQueue;
  readonly #stopWatching: () => void;
  #through = 0;
  #settled: () => void = () => {};
  #failed: (error: unknown) => void = () => {};

  constructor(options: ReplayOptions) {
    const { run, definition, settings, scheduler, guard } = options;
    const { progress = new RunProgress(-1, Infinity) } = options;
    this.settings = settings;
    this.#turns = new TurnQueue({
      scheduler,
      guard,
      turnBudgetMs: TURN_BUDGET_MS,
      onError: (error) => {
        this.#failed(error);
      },
    });
    const { fn, steps } = definition;
    this.executor = new RunExecutor({ run, runId: run.runId, progress, fn, steps, owner: this });
    // Ignore unhandled rejections: the original execution reported them.
    this.#stopWatching = watchRejections(() => this.#turns.current === this.executor);
  }

  /**
   * Feeds events, which must continue the previous ones. Resolves when the function has consumed
   * them; rejects if the run is blocked. An ending event and anything after it are skipped.
   */
  feed(batch: readonly RunEvent[]): Promise<void> {
    const end = batch.findIndex(({ command }) => isRunEnding(command));
    const events = end < 0 ? batch : batch.slice(0, end);
    const last = events.at(-1);
    if (last === undefined) return Promise.resolve();
    this.#through = last.seq;
    return new Promise((resolve, reject) => {
      this.#settled = resolve;
      this.#failed = reject;
      for (const event of events) this.executor.append(event);
    });
  }

  /**
   * Lets a function that waits in `ctx.patched` after the last event continue, by answering false:
   * an ended run without a record of the marker took the old branch. Leaves the function waiting
   * once `isOldBranch` returns false.
   */
  async runToEnd(isOldBranch = (): boolean => true): Promise<void> {
    while (isOldBranch() && this.executor.patches?.runToEnd() === true) {
      await new Promise<void>((resolve, reject) => {
        this.#settled = resolve;
        this.#failed = reject;
      });
    }
  }

  /**
   * If non-durable awaits are allowed, gives the function time to return from one, as an executor
   * does before it blocks a run.
   */
  async afterForeignAwaits(): Promise<void> {
    if (!this.executor.allowsForeignAwaits) return;
    await new Promise<void>((resolve) => this.delay(resolve, this.settings.foreignAwaitMs));
  }

  /**
   * Resolves outside of the last turn's macrotask, in which the caller's own unhandled rejections
   * would be taken for the function's.
   */
  afterTurn(): Promise<void> {
    return this.#turns.afterTurn();
  }

  /** Releases the function. Idempotent. */
  close(): void {
    this.#stopWatching();
    this.#turns.stop();
    this.executor.drop();
  }

  ready(executor: RunExecutor): void {
    this.#turns.enqueue(executor, executor.events.length);
  }

  drained(executor: RunExecutor): void {
    if (executor.consumedThrough === this.#through) this.#settled();
  }

  waitsForKey(): void {}

  blocked(_executor: RunExecutor, error: Error): void {
    this.#failed(error);
  }

  mismatched(_run: ActiveRun, mismatch: DeterminismMismatch): void {
    this.mismatches.push(mismatch);
  }

  reordered(_run: ActiveRun, key: string, name: string): void {
    const difference = `its form may have changed the order of the calls of ${name}`;
    this.mismatches.push({ key, path: "", difference });
  }

  warned(): void {}

  loggerOf(): Logger {
    return silentLogger;
  }

  hasClosures(): boolean {
    return false;
  }

  delay(callback: () => void, delayMs: number): void {
    this.#turns.delay(callback, delayMs);
  }
}
