/**
 * What one batch does: changes of the state, effects and results, gathered while its commands are applied.
 *
 * Commands of one batch see what those before them did: rows that a later command may read are kept by key
 * until the batch is done. Rows that apply never reads (history, timers, indexes) are only listed.
 */
import type { MalformedBytesError } from "../errors/index.ts";
import type { RowTail } from "../model/row-tail.ts";
import type { AppliedChanges, StateReader } from "../model/state-reader.ts";
import { compareUtf8 } from "../util/utf8-order.ts";
import type { ActiveRuns } from "./active-runs.ts";
import type { CommandResult, Effect } from "./effects.ts";
import type { RunSource } from "./run-view.ts";

/** Value of rows that are there for their keys. */
export const NO_VALUE: Uint8Array = new Uint8Array(0);

/** A batch that has been applied. */
export interface AppliedBatch {
  readonly index: number;
  /** Machine time after the batch, in ms. */
  readonly machineTime: number;
  /** To be saved with `index` as applied index. */
  readonly changes: AppliedChanges;
  /** In the order in which things happened. */
  readonly effects: readonly Effect[];
  /** One for each command of the batch, in its order. */
  readonly results: readonly CommandResult[];
}

/** Gathers what one batch does. */
export class BatchChanges implements RunSource {
  /** Machine time of the batch in ms. */
  readonly machineTime: number;
  /** The machine's active runs, which change with the commands. */
  readonly runs: ActiveRuns;
  /** The machine's own, too. */
  readonly knownIds: KnownIds;
  /** Runs that have ended and are kept. */
  endedRuns: number;
  readonly effects: Effect[] = [];
  readonly results: CommandResult[] = [];
  readonly #state: StateReader;
  readonly #keys: string[] = [];
  readonly #values: (Uint8Array | null)[] = [];
  readonly #tails: RowTail[] = [];
  readonly #readable = new Map<string, Uint8Array | null>();

  constructor(
    state: StateReader,
    before: { machineTime: number; runs: ActiveRuns; knownIds: KnownIds; endedRuns: number },
  ) {
    this.#state = state;
    this.machineTime = before.machineTime;
    this.runs = before.runs;
    this.knownIds = before.knownIds;
    this.endedRuns = before.endedRuns;
  }

  /** A row as the commands before have left it. Only for rows that change by `putReadable`, `removeReadable`. */
  get(key: string): Uint8Array | undefined {
    const changed = this.#readable.get(key);
    return changed === undefined ? this.#state.get(key) : (changed ?? undefined);
  }

  /** The same for any row. It looks through all that this batch has changed: for what is seldom asked. */
  getAny(key: string): Uint8Array | undefined {
    const at = this.#keys.lastIndexOf(key);
    return at < 0 ? this.#state.get(key) : (this.#values[at] ?? undefined);
  }

  damaged(key: string, cause: MalformedBytesError): Error {
    return this.#readable.has(key) ? cause : this.#state.damaged(key, cause);
  }

  /** Puts a row that a later command of the same batch may read. */
  putReadable(key: string, value: Uint8Array): void {
    this.#readable.set(key, value);
    this.put(key, value);
  }

  /** Removes a row that a later command of the same batch may look for. */
  removeReadable(key: string): void {
    this.#readable.set(key, null);
    this.remove(key);
  }

  put(key: string, value: Uint8Array): void {
    this.#keys.push(key);
    this.#values.push(value);
  }

  remove(key: string): void {
    this.#keys.push(key);
    this.#values.push(null);
  }

  /** Has a new tail shown. */
  show(tail: RowTail): void {
    this.#tails.push(tail);
  }

  /** The batch as a whole. */
  done(index: number): AppliedBatch {
    return {
      index,
      machineTime: this.machineTime,
      changes: { keys: this.#keys, values: this.#values, tails: this.#tails },
      effects: this.effects,
      results: this.results,
    };
  }
}

// Results that have nothing to say but themselves.

/** The command did what it says. */
export const APPLIED: CommandResult = Object.freeze({ type: "applied" });
/** Of another run than the active one, or of one that has ended. */
export const NO_SUCH_RUN: CommandResult = Object.freeze({ type: "ignored", reason: "noSuchRun" });
/** Of a timer or an operation that is not pending, or not due. */
export const NOT_PENDING: CommandResult = Object.freeze({ type: "ignored", reason: "notPending" });
/** It has happened already. */
export const REPEATED: CommandResult = Object.freeze({ type: "ignored", reason: "repeated" });
/** The request id belongs to a call of another kind. */
export const OTHER_REQUEST: CommandResult = Object.freeze({
  type: "ignored",
  reason: "otherRequest",
});
/** No attempt of a paused run begins, and no timer fires. */
export const PAUSED: CommandResult = Object.freeze({ type: "ignored", reason: "paused" });
/** It speaks of an event that the history does not have. */
export const NOT_REACHED: CommandResult = Object.freeze({ type: "ignored", reason: "notReached" });

// KnownIds tells of most new workflow ids that nothing is known of them, without a look at the state: ids that nobody chose begin with
// the time (RFC 9562, section 5.7), so a new one comes after all others.
//
// Invariant: no row is there for a workflow id behind the last one. That rows go again changes nothing.

/** How far in the order of keys there are workflow ids. */
export class KnownIds {
  /** The last one in the order of UTF-8 bytes; null while a host has not said what is in the state. */
  #last: string | null = null;

  /** What a host found when it loaded: the last id in the state, empty when there is none. */
  restore(last: string): void {
    this.#last = last;
  }

  /** Rows for an id are written now. */
  add(workflowId: string): void {
    if (this.#last !== null && this.isNew(workflowId)) this.#last = workflowId;
  }

  /** True when the state has nothing of an id for certain. */
  isNew(workflowId: string): boolean {
    return this.#last !== null && compareUtf8(workflowId, this.#last) > 0;
  }
}
