/**
 * Collects the state changes, effects and results of one batch while its commands are applied. Also has the constant results and KnownIds.
 *
 * A command sees the changes of earlier commands in its batch: rows that a later command may read are indexed by key until the batch is
 * done. Rows that apply never reads (history, timers, indexes) are only listed.
 */
import type { MalformedBytesError } from "../errors/index.ts";
import type { RowTail } from "../model/state/row-tail.ts";
import type { AppliedChanges, StateReader } from "../model/state/state-reader.ts";
import { compareUtf8 } from "../util/utf8-order.ts";
import type { ActiveRuns } from "./active-runs.ts";
import type { CommandResult, Effect } from "./effects.ts";
import type { RunSource } from "./run-view.ts";

/** Value of rows whose key is all that matters. */
export const NO_VALUE: Uint8Array = new Uint8Array(0);

/** A batch that has been applied. */
export interface AppliedBatch {
  readonly index: number;
  /** Machine time after the batch, in ms. */
  readonly machineTime: number;
  /** To be saved with `index` as applied index. */
  readonly changes: AppliedChanges;
  /** In the order in which they occurred. */
  readonly effects: readonly Effect[];
  /** One for each command of the batch, in its order. */
  readonly results: readonly CommandResult[];
}

/** Collects the output of one batch. */
export class BatchChanges implements RunSource {
  /** Machine time of the batch in ms. */
  readonly machineTime: number;
  /** The machine's active runs, which the commands modify. */
  readonly runs: ActiveRuns;
  /** Also shared with the machine. */
  readonly knownIds: KnownIds;
  /** Number of retained ended runs. */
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

  /** Reads a row, including changes by earlier commands. Only for rows changed with `putReadable` and `removeReadable`. */
  get(key: string): Uint8Array | undefined {
    const changed = this.#readable.get(key);
    return changed === undefined ? this.#state.get(key) : (changed ?? undefined);
  }

  /** Like `get`, for any row. Searches all changes of this batch, so use it only for rare reads. */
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

  /** Removes a row that a later command of the same batch may read. */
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

  /** Registers a new tail, so that readers of the state see its rows. */
  registerTail(tail: RowTail): void {
    this.#tails.push(tail);
  }

  /** Returns the applied batch. */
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

// Results without data, shared by all commands.

/** The command took effect. */
export const APPLIED: CommandResult = Object.freeze({ type: "applied" });
/** The command's run is not the active one, or has ended. */
export const NO_SUCH_RUN: CommandResult = Object.freeze({ type: "ignored", reason: "noSuchRun" });
/** The timer or operation is not pending, or not due. */
export const NOT_PENDING: CommandResult = Object.freeze({ type: "ignored", reason: "notPending" });
/** The command is a duplicate. */
export const REPEATED: CommandResult = Object.freeze({ type: "ignored", reason: "repeated" });
/** The request id belongs to a call of another kind. */
export const OTHER_REQUEST: CommandResult = Object.freeze({
  type: "ignored",
  reason: "otherRequest",
});
/** The run is paused: no attempt starts and no timer fires. */
export const PAUSED: CommandResult = Object.freeze({ type: "ignored", reason: "paused" });
/** The command refers to an event that is not in the history. */
export const NOT_REACHED: CommandResult = Object.freeze({ type: "ignored", reason: "notReached" });

/**
 * Recognizes most new workflow ids without reading the state: generated ids start with the time (RFC 9562, section 5.7), so a new one
 * sorts after all others.
 *
 * Invariant: the state has no row for a workflow id after the last one. Deleting rows does not affect that.
 */
export class KnownIds {
  /** Greatest id in UTF-8 byte order; null until the host has restored it. */
  #last: string | null = null;

  /** Sets the greatest id that the host found in the state; empty if there is none. */
  restore(last: string): void {
    this.#last = last;
  }

  /** Called when rows are written for an id. */
  add(workflowId: string): void {
    if (this.#last !== null && this.isNew(workflowId)) this.#last = workflowId;
  }

  /** Returns true only if the state certainly has no rows for the id. */
  isNew(workflowId: string): boolean {
    return this.#last !== null && compareUtf8(workflowId, this.#last) > 0;
  }
}
