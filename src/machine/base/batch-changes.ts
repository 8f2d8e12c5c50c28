/**
 * Collects the state changes, effects and results of one batch while its commands are applied. Also
 * has the constant results and KnownIds.
 *
 * A command must see the changes of earlier commands in its batch, which are not in the state yet.
 * So rows that a later command may read are indexed by key until the batch is done. Other rows,
 * such as timers and indexes, are only appended to a list, which is cheaper.
 */
import type { MalformedBytesError } from "../../errors/index.ts";
import type { RowTail } from "../../model/state/row-tail.ts";
import type { AppliedChanges, StateReader } from "../../model/state/state-reader.ts";
import { compareUtf8 } from "../../util/text/utf8-order.ts";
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
  /**
   * The changed rows. They must be saved atomically with `index` as the applied index, so that a
   * restart applies no batch to them twice.
   */
  readonly changes: AppliedChanges;
  /** Notifications for the engine, in the order in which they occurred. */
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
  /** The machine's own instance, so that ids added in this batch stay known after it. */
  readonly knownIds: KnownIds;
  /**
   * Number of ended runs that are still stored. Commands update it, and the machine stores it after
   * the batch.
   */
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

  /**
   * Reads a row. Of this batch's changes it sees only those made with `putReadable` and
   * `removeReadable`.
   */
  get(key: string): Uint8Array | undefined {
    const changed = this.#readable.get(key);
    return changed === undefined ? this.#state.get(key) : (changed ?? undefined);
  }

  /**
   * Like `get`, but also sees `put` and `remove`. It searches all changes of this batch, so use it
   * only for rare reads.
   */
  getAny(key: string): Uint8Array | undefined {
    const at = this.#keys.lastIndexOf(key);
    return at < 0 ? this.#state.get(key) : (this.#values[at] ?? undefined);
  }

  /** True if this batch has changed a row with `putReadable` or `removeReadable`. */
  hasChanged(key: string): boolean {
    return this.#readable.has(key);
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

  /**
   * Registers a new tail (the history rows of a run that are not on disk yet), so that the overlay
   * can read and save its rows.
   */
  registerTail(tail: RowTail): void {
    this.#tails.push(tail);
  }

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

// Results that carry no data are constants, so that a command allocates none.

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
/**
 * A precondition of the command is not met yet: for example, it names an event that is not in the
 * history, or a run must end first.
 */
export const NOT_REACHED: CommandResult = Object.freeze({ type: "ignored", reason: "notReached" });

/**
 * Recognizes most new workflow ids without reading the state: generated ids start with the time
 * (RFC 9562, section 5.7), so a new one sorts after all others.
 *
 * Invariant: the state has no row for a workflow id that sorts after `#last`. That stays true when
 * rows are deleted, so `#last` never falls.
 */
export class KnownIds {
  /**
   * Greatest workflow id in UTF-8 byte order. Null until `restore` is called; no id counts as new
   * until then.
   */
  #last: string | null = null;

  /** Sets the greatest workflow id that loading found in the state; empty if there is none. */
  restore(last: string): void {
    this.#last = last;
  }

  /**
   * Must be called when the first rows of an id are written. Otherwise `isNew` would make readers
   * skip those rows.
   */
  add(workflowId: string): void {
    if (this.#last !== null && this.isNew(workflowId)) this.#last = workflowId;
  }

  /** Returns true only if the state certainly has no rows for the id. */
  isNew(workflowId: string): boolean {
    return this.#last !== null && compareUtf8(workflowId, this.#last) > 0;
  }
}
