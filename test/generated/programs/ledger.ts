/**
 * What the steps, the workflow functions and the callers of one program have seen. It is plain
 * data, and the oracle's only input.
 */
import type { HistoryEvent, RunDescription } from "../../../src/index.ts";
import type { ChildOptions, Work } from "./program.ts";

/** A broken promise of the product. */
export interface Violation {
  /** The promise, in a few words. */
  readonly check: string;
  readonly seen: string;
  /** Set if the history of one run does not replay. */
  readonly workflowId?: string;
}

export interface RunRef {
  readonly workflowId: string;
  readonly runNumber: number;
}

/** One step of the unfolded program. It is the same in every fork. */
export interface Site {
  /** Starts with the workflow id, such as `main/child1/map1.0/step2`. */
  readonly path: string;
  readonly work: Work;
  /**
   * Paths of the sagas around it in its own run, outermost first. A graph is the saga of its nodes,
   * and its path is its workflow id.
   */
  readonly sagas: readonly string[];
  /** Index of the item of the innermost `loop`, `each` or `map` around it. */
  readonly item?: number | undefined;
  /** Who lets forks repeat it if it comes after the failure. */
  readonly repeatedBy?: "step" | "scope" | "fork" | null | undefined;
  /** The function had seen an error, or its run was cancelled, when it called the step. */
  readonly isAfterError?: boolean;
  /** It is in a `catch` or `finally` block that an error has entered. */
  readonly handlesError?: boolean;
  /** The old code has called it after the place of the marker. */
  readonly isAfterMarker?: boolean;
}

/** One call of a function to its context. */
export interface Call {
  /** What the author means, as in `Site`. */
  readonly path: string;
  /** What the engine is told: the names of its scopes and its own, without counts. */
  readonly name: string;
  /** The paths of the calls that had not ended when it was made. */
  readonly beside: readonly string[];
  outcome: "pending" | "resolved" | "rejected";
}

/** A result or an error that has reached another call than the one that made it. */
export interface MixUp {
  /** Null in a replay of a stored history. */
  readonly run: RunRef | null;
  readonly receiver: string;
  readonly maker: string;
}

/** One call of a step's function or of its compensation. Times are positions in the ledger. */
export interface Attempt {
  readonly site: Site;
  readonly isUndo: boolean;
  readonly run: RunRef;
  /** Key of the operation in the history. */
  readonly operation: string;
  readonly idempotencyKey: string;
  readonly startedAt: number;
  /** Virtual time, comparable with the times of runs. */
  readonly startedAtMs: number;
  endedAt: number;
  outcome: "running" | "succeeded" | "failed" | "aborted";
  /** Why the runtime could not receive the outcome; null if it could. */
  lost: "timeout" | "crash" | null;
}

/** A change of the outside world. Attempts with one idempotency key make one effect. */
export interface Effect {
  readonly by: Attempt;
  readonly at: number;
  /** The compensations that reached it, one per idempotency key. */
  readonly undoneBy: Attempt[];
}

/** What the function of one run has seen. Replays and other nodes write the same again. */
export interface RunNotes {
  /** Results of steps by path: the idempotency key of the effect that the function relies on. */
  readonly receipts: Map<string, string>;
  /** By path, in the order in which they were made. */
  readonly calls: Map<string, Call>;
  /**
   * The paths of the calls whose results or errors have arrived, by the paths of their receivers.
   */
  readonly makers: Map<string, string>;
  readonly sagas: Map<string, "open" | "completed" | "failed" | "undoFailed">;
  /** Children by workflow id. */
  readonly children: Map<string, ChildNotes>;
  /** Ids of the signals and updates that a handler has received. */
  readonly handled: Set<number>;
  /** The time and the balance after each block that the old code has finished, by path. */
  readonly past: Map<string, string>;
  /**
   * The history has the outcome of a step that the old code called after the place of the marker.
   */
  isPastMarker: boolean;
  /** Some node has taken the new branch of a marker. */
  hasNewBranch: boolean;
  hasTakenVotes: boolean;
  hasFailedHandler: boolean;
  hasUncaughtUndoFailure: boolean;
}

export interface ChildNotes extends ChildOptions {
  readonly sagas: readonly string[];
  isCancelled: boolean;
  /** The parent's function and handlers had all ended when the cancellation arrived. */
  isCancelledAfterFunction: boolean;
}

/** A signal or an update, as its sender saw it. */
export interface Message {
  readonly id: number;
  readonly name: string;
  /** "accepted" or the name of an error; null while the caller waits. */
  answer: string | null;
}

/** A run after the program has ended. */
export interface EndedRun extends RunDescription {
  readonly history: readonly HistoryEvent[];
}

export class Ledger {
  readonly attempts: Attempt[] = [];
  /** By idempotency key. */
  readonly effects = new Map<string, Effect>();
  readonly messages: Message[] = [];
  /** The ends that the `onFailure` workflow has reported, by idempotency key. */
  readonly reported = new Map<string, string>();
  /** Steps that a warning has named as of unknown outcome. */
  readonly warned: (RunRef & { readonly operation: string })[] = [];
  /** Compensations that the log has named as failed. */
  readonly failedUndos: (RunRef & { readonly operation: string })[] = [];
  /** Kept steps that a warning has named as not compensated. */
  readonly unreached: (RunRef & { readonly operation: string })[] = [];
  /** Markers whose new branch a fork has taken with a warning, because a saga was cut off. */
  readonly replacedBranches: (RunRef & { readonly operation: string })[] = [];
  /**
   * Workflow ids in which a sibling has settled a `Promise.all` or `Promise.race` while a run of
   * the old code was awaiting a new marker in it.
   */
  readonly overtakenMarkers = new Set<string>();
  /** Positions at which nodes were killed. */
  readonly crashes: number[] = [];
  readonly crashesAtMs: number[] = [];
  /** The forks that were asked for, with their virtual times and the attempts made until then. */
  readonly forks: {
    readonly atMs: number;
    readonly attemptCount: number;
    readonly resumesChildren: boolean;
  }[] = [];
  refusedForks = 0;
  /** What the operator did with parked steps. */
  readonly repairs: string[] = [];
  /** Virtual time from which the failures that last until a fork are over. */
  mendedAtMs = Infinity;
  /** Forks that were not made because a later run of the workflow id was running. */
  lateForks = 0;
  /** Names of the forks that were blocked because a kept result was not their call's. */
  readonly blockedForks = new Set<string>();
  readonly mixUps: MixUp[] = [];
  readonly runs: EndedRun[] = [];
  /** Violations that were plain where they happened. */
  readonly violations: Violation[] = [];
  /** Everything in order, for a reader. */
  readonly lines: string[] = [];
  readonly #notes = new Map<string, RunNotes>();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Appends a line, and returns its position. */
  write(line: string): number {
    return this.lines.push(`${String(this.#now()).padStart(6)} ms  ${line}`);
  }

  violated(check: string, seen: string, run?: Pick<RunRef, "workflowId">): void {
    this.violations.push({ check, seen, ...(run && { workflowId: run.workflowId }) });
  }

  notesOf(run: RunRef): RunNotes {
    const notes = this.#notes.get(runName(run)) ?? emptyNotes();
    this.#notes.set(runName(run), notes);
    return notes;
  }
}

export function emptyNotes(): RunNotes {
  return {
    receipts: new Map(),
    calls: new Map(),
    makers: new Map(),
    sagas: new Map(),
    children: new Map(),
    handled: new Set(),
    past: new Map(),
    isPastMarker: false,
    hasNewBranch: false,
    hasTakenVotes: false,
    hasFailedHandler: false,
    hasUncaughtUndoFailure: false,
  };
}

export function runName({ workflowId, runNumber }: RunRef): string {
  return `${workflowId}#${runNumber}`;
}
