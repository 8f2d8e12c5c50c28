/**
 * RunWatchers are those who want to know of everything that happens to runs: calls that wait, a feed of changes,
 * counters. They are called once for each event that is applied, on every node, so a watcher notes what it needs and
 * does the rest later.
 */
import type { ActiveRun, RunEndedEffect } from "../../machine/effects.ts";
import type { RunEvent } from "../../model/history-event.ts";
import type { EngineListener } from "../residence/engine-options.ts";

/** Told after the state is true. Must not throw. */
export interface RunWatcher {
  runStarted?(run: ActiveRun): void;
  /** Something was appended to the history of a run that goes on. */
  eventAppended?(run: ActiveRun, event: RunEvent): void;
  runEnded?(ended: RunEndedEffect): void;
  /** A run cannot go on on this node. */
  runBlocked?(run: ActiveRun): void;
  /** This node has computed something else than what was committed. */
  determinismMismatch?(run: ActiveRun): void;
}

/** The watchers of one group. */
export class RunWatchers {
  /** Replaced, never changed: a watcher may leave while it is told. */
  #all: readonly RunWatcher[] = [];

  /** Adds a watcher, and returns the function that removes it. */
  add(watcher: RunWatcher): () => void {
    this.#all = [...this.#all, watcher];
    return () => {
      this.#all = this.#all.filter((one) => one !== watcher);
    };
  }

  /** A listener that tells the watchers, and then `next`. */
  before<L extends Omit<EngineListener, "eventAppended">>(next: L): L & EngineListener {
    return {
      ...next,
      runStarted: (run) => {
        for (const watcher of this.#all) watcher.runStarted?.(run);
        next.runStarted(run);
      },
      eventAppended: (run, event) => {
        for (const watcher of this.#all) watcher.eventAppended?.(run, event);
      },
      runEnded: (ended) => {
        for (const watcher of this.#all) watcher.runEnded?.(ended);
        next.runEnded(ended);
      },
      determinismMismatch: (run, mismatch) => {
        for (const watcher of this.#all) watcher.determinismMismatch?.(run);
        next.determinismMismatch(run, mismatch);
      },
      runBlocked: (run, error) => {
        for (const watcher of this.#all) watcher.runBlocked?.(run);
        next.runBlocked(run, error);
      },
    };
  }
}
