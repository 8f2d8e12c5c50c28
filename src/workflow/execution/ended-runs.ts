/**
 * EndedRuns answers questions to runs that have ended: the history without its last event is given to the function once more, in memory
 * only.
 *
 * Invariant: there are `ENDED_MAX` such functions at most. Each stays for a while, because whoever asks once asks again.
 */
import type { ActiveRun } from "../../machine/effects.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { type Logger, silentLogger } from "../../util/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import { RunExecutor } from "./executor.ts";
import type { ExecutorHost, ExecutorSettings } from "./executor-host.ts";
import type { RegisteredWorkflow } from "./registry.ts";
import { watchRejections } from "./rejection-watch.ts";
import { isRunEnding } from "./run-ending.ts";
import type { RunGuard } from "./run-guard.ts";
import { TurnQueue } from "./turn-queue.ts";
import type { DeterminismMismatch } from "./verification.ts";

/** Functions of ended runs that are in memory at a time. */
const ENDED_MAX = 16;
/** How long a function stays behind its last question, in ms. */
const KEEP_MS = 10_000;

/** A run that has ended, and how its history is read. */
interface EndedRun extends Pick<ReplayOptions, "run" | "definition"> {
  /** All events but the last one. */
  readonly events: () => Promise<readonly RunEvent[]>;
}

/** What came of a question. */
type AskedEnded<T> =
  | { readonly type: "answered"; readonly answer: T }
  /** The code that is here takes another path than the run did. */
  | { readonly type: "unable"; readonly blockedBy: Error };

interface Kept {
  readonly replayed: Promise<ReplayedRun>;
  /** Questions that wait for it. */
  asking: number;
  timer: TimerHandle | null;
}

/** The functions of ended runs. */
export class EndedRuns {
  readonly #options: Pick<ReplayOptions, "settings" | "scheduler" | "guard">;
  /** By run id; those that were asked last are at the end. */
  readonly #kept = new Map<string, Kept>();
  #waiting: (() => void)[] = [];
  #isClosed = false;

  constructor({
    settings,
    scheduler,
    guard,
  }: Pick<ReplayOptions, "settings" | "scheduler" | "guard">) {
    this.#options = { settings: { ...settings, verifyDeterminism: "off" }, scheduler, guard };
  }

  /** Asks the function of a run as it was before its end. Rejects with what the question throws, or the reading of the events. */
  async ask<T>(ended: EndedRun, question: (executor: RunExecutor) => T): Promise<AskedEnded<T>> {
    const key = Buffer.from(ended.run.runId).toString("hex");
    const kept = await this.#takeOrReplay(key, ended);
    try {
      const { executor } = await kept.replayed;
      const { blockedBy } = executor;
      if (blockedBy !== null) return { type: "unable", blockedBy };
      return { type: "answered", answer: question(executor) };
    } finally {
      kept.asking -= 1;
      if (kept.asking === 0) this.#asked(key, kept);
    }
  }

  /** Lets go of all functions. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const [key, kept] of this.#kept) this.#forget(key, kept);
  }

  /** The function of a run, counted as being asked. */
  async #takeOrReplay(key: string, ended: EndedRun): Promise<Kept> {
    for (;;) {
      const known = this.#kept.get(key);
      if (known !== undefined) {
        known.asking += 1;
        this.#disarm(known);
        this.#kept.delete(key);
        this.#kept.set(key, known);
        return known;
      }
      if (this.#kept.size < ENDED_MAX || this.#makeRoom()) break;
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
    const kept: Kept = { replayed: this.#replay(ended), asking: 1, timer: null };
    this.#kept.set(key, kept);
    return kept;
  }

  async #replay({ run, definition, events }: EndedRun): Promise<ReplayedRun> {
    const given = await events();
    const replay = new ReplayedRun({ ...this.#options, run, definition });
    try {
      await replay.feed(given);
      await replay.goOnToEnd();
    } catch (error) {
      if (replay.executor.blockedBy === null) {
        replay.close();
        throw error;
      }
    }
    return replay;
  }

  /** Forgets the function that nobody has asked for longest; false when all are being asked. */
  #makeRoom(): boolean {
    for (const [key, kept] of this.#kept) {
      if (kept.asking > 0) continue;
      this.#forget(key, kept);
      return true;
    }
    return false;
  }

  #asked(key: string, kept: Kept): void {
    const waiting = this.#waiting.shift();
    if (this.#isClosed || waiting !== undefined) this.#forget(key, kept);
    else {
      kept.timer = this.#options.scheduler.setTimeout(() => {
        this.#forget(key, kept);
      }, KEEP_MS);
    }
    waiting?.();
  }

  #forget(key: string, kept: Kept): void {
    this.#disarm(kept);
    if (this.#kept.get(key) === kept) this.#kept.delete(key);
    kept.replayed.then(
      (replay) => {
        replay.close();
      },
      () => {
        // Whoever asked was told.
      },
    );
  }

  #disarm(kept: Kept): void {
    if (kept.timer !== null) this.#options.scheduler.clearTimeout(kept.timer);
    kept.timer = null;
  }
}

/** An ended run as executors see runs: nothing of it is pending. */
export function asActive(
  run: Omit<ActiveRun, "is" | "pending" | "pendingOperations" | "lastSeq">,
): ActiveRun {
  return {
    ...run,
    lastSeq: run.historyLength - 1,
    is: () => false,
    pending: () => undefined,
    pendingOperations: () => [],
  };
}

// ReplayedRun gives a recorded history to the function of a run, in an executor of its own that nobody drives: no step is run, and nothing
// is written. So old histories are checked, and runs that have ended answer questions.

/** What a replay needs. */
interface ReplayOptions {
  readonly run: ActiveRun;
  readonly definition: Pick<RegisteredWorkflow, "fn" | "steps">;
  readonly settings: ExecutorSettings;
  readonly scheduler: Scheduler;
  readonly guard: RunGuard;
}

const TURN_BUDGET_MS = 5;

/** One run that is replayed. */
export class ReplayedRun implements ExecutorHost {
  readonly settings: ExecutorSettings;
  readonly executor: RunExecutor;
  /** Values that differ from the committed ones, as far as `settings` has them compared. */
  readonly mismatches: DeterminismMismatch[] = [];
  readonly #scheduler: Scheduler;
  readonly #turns: TurnQueue;
  readonly #delays = new Set<TimerHandle>();
  readonly #stopWatching: () => void;
  #through = 0;
  #settled: () => void = () => {};
  #failed: (error: unknown) => void = () => {};

  constructor({ run, definition, settings, scheduler, guard }: ReplayOptions) {
    this.settings = settings;
    this.#scheduler = scheduler;
    this.#turns = new TurnQueue({
      scheduler,
      guard,
      turnBudgetMs: TURN_BUDGET_MS,
      onError: (error) => {
        this.#failed(error);
      },
    });
    const { fn, steps } = definition;
    this.executor = new RunExecutor({ run, fn, steps, host: this });
    // Whoever ran it first was told of them.
    this.#stopWatching = watchRejections(() => this.#turns.current === this.executor);
  }

  /**
   * Resolves when the function has consumed all events, which must go on where the last ones ended. Rejects with what blocks it. What is
   * behind an end is for nobody, and so is the end itself.
   */
  feed(given: readonly RunEvent[]): Promise<void> {
    const end = given.findIndex(({ command }) => isRunEnding(command));
    const events = end < 0 ? given : given.slice(0, end);
    const last = events.at(-1);
    if (last === undefined) return Promise.resolve();
    this.#through = last.seq;
    return new Promise((resolve, reject) => {
      this.#settled = resolve;
      this.#failed = reject;
      for (const event of events) this.executor.append(event);
    });
  }

  /** The run has ended behind what it was fed: its function goes on to its end. */
  async goOnToEnd(): Promise<void> {
    while (this.executor.goOnToEnd()) {
      await new Promise<void>((resolve, reject) => {
        this.#settled = resolve;
        this.#failed = reject;
      });
    }
  }

  /** Lets go of the function. Idempotent. */
  close(): void {
    this.#stopWatching();
    this.#turns.stop();
    for (const timer of this.#delays) this.#scheduler.clearTimeout(timer);
    this.#delays.clear();
    this.executor.drop();
  }

  ready(executor: RunExecutor): void {
    this.#turns.enqueue(executor);
  }

  drained(executor: RunExecutor): void {
    if (executor.consumedThrough === this.#through) this.#settled();
  }

  waitsForKey(): void {}

  blocked(_executor: RunExecutor, error: Error): void {
    this.#failed(error);
  }

  mismatched(_executor: RunExecutor, mismatch: DeterminismMismatch): void {
    this.mismatches.push(mismatch);
  }

  warned(): void {}

  loggerOf(): Logger {
    return silentLogger;
  }

  hasClosures(): boolean {
    return false;
  }

  delay(callback: () => void, delayMs: number): void {
    const timer = this.#scheduler.setTimeout(() => {
      this.#delays.delete(timer);
      callback();
    }, delayMs);
    this.#delays.add(timer);
  }
}
