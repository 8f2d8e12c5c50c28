/**
 * CallGuard finds the use of clocks, random numbers, timers and `fetch` in workflow functions,
 * because those give other results in a replay. It does not substitute deterministic values: there
 * is no sandbox, so they would leak into the pools and caches that libraries share with the rest of
 * the application.
 *
 * The guard decides which turns are watched, and RunWatch (run-watch.ts) judges their calls. A
 * watched turn costs about twice as much as another, so in production each workflow has a budget of
 * turns. A run with a recorded finding (cache/call-findings.ts) is watched regardless.
 */

import type { ActiveRun } from "../../../machine/base/effects.ts";
import { FINDING_KEY } from "../../../model/commands/command.ts";
import { type Logger, silentLogger } from "../../../util/base/logger.ts";
import { unguarded } from "../../../util/system/async-context.ts";
import { type CallWatcher, watchCrypto, watchGlobals } from "./global-watch.ts";

/** Number of turns of each workflow that a node watches in production, and of replayed ones. */
export const FIRST_TURNS = 2000;

/**
 * The real `process.nextTick`, even if a test has installed fake timers. A fake tick would not end
 * the watch after a turn.
 */
const { _nextTick: nextTick = process.nextTick.bind(process) } =
  (process.nextTick as { clock?: { _nextTick?: typeof process.nextTick } }).clock ?? {};

/**
 * Call sites that were printed as process warnings. Shared by all runtimes, because otherwise every
 * test would print them again.
 */
const printed = new Set<string>();

export interface CallGuardOptions {
  /** In production, a call blocks its run only if the workflow's own source makes it. */
  readonly isProduction: boolean;
  /** Number of turns of each workflow to watch. */
  readonly turnsMax: number;
  /**
   * Receives the calls that do not block; null drops them. With `silentLogger`, which a test
   * runtime has by default, they become process warnings, so that they are still seen.
   */
  readonly logger: Logger | null;
}

/**
 * The turns of one workflow that are still to be watched. Replays count apart, because those after
 * a deployment would otherwise leave nothing for the first runs of the new code.
 */
export interface TurnBudget {
  fresh: number;
  replayed: number;
}

/** Watches the turns of all runs on a node, one at a time. */
export class CallGuard {
  readonly isProduction: boolean;
  readonly #turnsMax: number;
  readonly #logger: Logger | null;
  readonly #warned: Set<string>;
  /** By workflow function, so that reloaded code starts afresh. */
  readonly #budgets = new WeakMap<object, TurnBudget>();
  /** Runs in which another node has found a call. */
  readonly #suspects = new WeakSet<ActiveRun>();
  #end: (() => void) | null = null;

  constructor({ isProduction, turnsMax, logger }: CallGuardOptions) {
    this.isProduction = isProduction;
    this.#turnsMax = turnsMax;
    this.#logger = logger;
    this.#warned = logger === silentLogger ? printed : new Set();
    watchCrypto();
  }

  /** Returns the budget from which a new executor draws; null if none of its turns is watched. */
  budgetOf(run: ActiveRun, fn: object): TurnBudget | null {
    if (run.pending(FINDING_KEY) !== undefined || this.#suspects.has(run))
      return { fresh: Infinity, replayed: Infinity };
    const budget = this.#budgets.get(fn) ?? this.#newBudget(fn);
    return budget.fresh > 0 ? budget : null;
  }

  /** Watches all further turns of a workflow, because one of its runs has been blocked. */
  watchAll(fn: object): void {
    const budget = this.#budgets.get(fn) ?? this.#newBudget(fn);
    budget.fresh = budget.replayed = Infinity;
  }

  /** Watches all turns of the run's next executors. Returns false if it does so already. */
  suspect(run: ActiveRun): boolean {
    if (this.#suspects.has(run)) return false;
    this.#suspects.add(run);
    return true;
  }

  /** Watches the code that runs next, until its microtasks have drained or `stop` is called. */
  start(watcher: CallWatcher): void {
    this.#end?.();
    const end = (): void => {
      if (this.#end !== end) return;
      this.#end = null;
      unwatch();
    };
    this.#end = end;
    // End the watch when the microtasks have drained: a tick that a microtask schedules runs right
    // after the last of them. `stop` may be too late, because under the virtual time of tests
    // unrelated macrotasks can run before it.
    void Promise.resolve(end).then(nextTick);
    const unwatch = watchGlobals(watcher);
  }

  stop(): void {
    this.#end?.();
  }

  /** Logs a call that does not block its run, once for each call site. */
  warn({ workflowId, runNumber }: ActiveRun, error: Error & { readonly location: string }): void {
    if (this.#logger === null || this.#warned.has(error.location)) return;
    this.#warned.add(error.location);
    const fields = { workflowId, runNumber, err: error };
    if (this.#logger === silentLogger) process.emitWarning(error);
    else this.#logger.warn(fields, "the function makes a non-deterministic call");
  }

  #newBudget(fn: object): TurnBudget {
    return this.#budgets.getOrInsert(fn, { fresh: this.#turnsMax, replayed: this.#turnsMax });
  }
}

/**
 * Returns a logger that is exempt from the guard. Otherwise the timestamp of a line that is logged
 * in a turn would be reported.
 */
export function unguardedLogger(logger: Logger): Logger {
  if (logger === silentLogger) return logger;
  const write = (level: Exclude<keyof Logger, "child">) => (fields: object, message: string) =>
    unguarded(() => logger[level](fields, message));
  return {
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
    child: (fields) => unguardedLogger(unguarded(() => logger.child(fields))),
  };
}
