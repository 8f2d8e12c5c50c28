/**
 * SavedEvents caches the first events of runs that were active during a save. Under load most of them end within a moment, and packing
 * their histories would read each of these events from disk.
 *
 * Invariants: a cached row equals the row on disk, so the result of apply does not depend on the cache. It holds only active runs.
 */
import type { TailListener, TailOwner } from "../model/state/row-tail.ts";
import { ChurnMap } from "../util/churn-map.ts";

/** Interval between expirations, in ms of machine time. Runs that take longer are not packed. */
const EXPIRY_INTERVAL_MS = 500;
/** Maximum size of the rows that are added between two expirations, in bytes. */
const BYTES_MAX = 1024 * 1024;

/** The cache of one machine. */
export class SavedEvents implements TailListener {
  readonly #rows = new ChurnMap<TailOwner, readonly Uint8Array[]>();
  #bytes = 0;
  #expiredAt = 0;

  firstRowsSaved(run: TailOwner, rows: readonly Uint8Array[]): void {
    for (const { length } of rows) this.#bytes += length;
    if (this.#bytes <= BYTES_MAX) this.#rows.set(run, rows);
  }

  /** Removes and returns the cached events of a run, from seq 0 on. */
  take(run: TailOwner): readonly Uint8Array[] | undefined {
    const rows = this.#rows.get(run);
    this.#rows.delete(run);
    return rows;
  }

  /** Empties the cache if the interval has passed. Called for each batch, so an idle machine keeps its rows. */
  maybeExpire(machineTime: number): void {
    if (machineTime - this.#expiredAt < EXPIRY_INTERVAL_MS) return;
    this.#expiredAt = machineTime;
    this.#bytes = 0;
    this.#rows.clear();
  }
}
