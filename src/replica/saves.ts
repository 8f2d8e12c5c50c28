/** Saves is what one group has for the database: state that follows from its log, rows of snapshots that come and go. */
import type { GroupSave } from "../storage/group/flush.ts";
import type { GroupStore } from "../storage/group/store.ts";
import type { NodeStore } from "../storage/node-store.ts";
import type { Scheduler, TimerHandle } from "../util/scheduler.ts";
import type { ConfHistory } from "./conf-history.ts";
import { FlushWaiters } from "./outstanding.ts";
import type { Outbox } from "./replica-host.ts";
import type { Snapshots } from "./snapshots.ts";
import { type StateWork, type StorageWork, saveOf } from "./storage-work.ts";

/** What they are made of. */
interface SavesParts {
  readonly store: Pick<GroupStore, "group" | "appliedIndex">;
  readonly work: StorageWork;
  readonly snapshots: Pick<Snapshots<unknown>, "hasRows" | "hasStagedRows" | "addTo" | "saved">;
  readonly confs: ConfHistory;
  readonly outbox: Outbox;
  /** Asks for a pass over the group. */
  readonly schedule: () => void;
}

/** The saves of one group. */
export class Saves {
  readonly #parts: SavesParts;
  readonly #waiters = new FlushWaiters();
  #savedIndex: number;

  constructor(parts: SavesParts) {
    this.#parts = parts;
    this.#savedIndex = parts.store.appliedIndex;
  }

  /** State through this index is on disk. */
  get savedIndex(): number {
    return this.#savedIndex;
  }

  /** Whether anything waits for a save. */
  get isWaiting(): boolean {
    const { work, snapshots } = this.#parts;
    return work.hasState || snapshots.hasRows;
  }

  /** Whether that is to be saved now. */
  get isDue(): boolean {
    const { work, snapshots } = this.#parts;
    return work.hasState || snapshots.hasStagedRows;
  }

  /** Whether so much waits that flushes have to wait for the next save. */
  get isBehind(): boolean {
    return this.#parts.work.isBehind;
  }

  /** Takes what waits, for a save that begins now. Null when there is nothing. */
  take(): { readonly save: GroupSave; readonly state: StateWork | null } | null {
    if (!this.isWaiting) return null;
    const { store, work, snapshots } = this.#parts;
    const state = work.takeState();
    return { state, save: snapshots.addTo(saveOf(store.group, state)) };
  }

  /** What was taken for a save is durable. */
  saved(state: StateWork | null): void {
    const { schedule, snapshots, confs, outbox } = this.#parts;
    schedule();
    snapshots.saved();
    if (state === null) return;
    confs.savedThrough(state.appliedIndex);
    outbox.push({ type: "saved", appliedIndex: state.appliedIndex });
    this.#reached(state.appliedIndex);
  }

  /** A snapshot at this index is what is on disk. */
  replaced(index: number): void {
    this.#reached(index);
  }

  /** Calls back when state through an index is on disk. */
  onSaved(index: number, callback: () => void): void {
    this.#waiters.push(index, callback);
  }

  #reached(index: number): void {
    this.#savedIndex = index;
    this.#waiters.saved(index);
  }
}

// Saver writes the state of a node's groups to the database, beside the flushes, as soon as it is given; rows that are to be removed wait
// for a while.
//
// Invariants: one save in flight; what is taken for it is all that waits; after `stop` none begins. What waits is bounded: a journal that is
// faster than the database is held back.

/** What a saver stands on. */
interface SaverOptions {
  readonly store: NodeStore;
  readonly scheduler: Scheduler;
  /** So long rows that are to be removed may wait, in ms. */
  readonly idleMs: number;
  /** The states of the groups. */
  readonly groups: readonly Saves[];
  /** Whether the database is somebody else's now. */
  readonly isBlocked: () => boolean;
  /** Asks for a call of {@link Saver.maybeSave} in a turn of its own. */
  readonly ask: () => void;
  /** A save is durable, and the groups know. */
  readonly onSaved: () => void;
  readonly onFailed: (error: unknown) => void;
  /** Runs what may throw. */
  readonly guard: (work: () => void) => void;
}

/** The way of all groups' state to the database. */
export class Saver {
  readonly #options: SaverOptions;
  #saving: Promise<void> | null = null;
  #isForced = false;
  #idleTimer: TimerHandle | null = null;
  #isStopped = false;

  constructor(options: SaverOptions) {
    this.#options = options;
  }

  /** The save in flight; null when there is none. It never rejects. */
  get saving(): Promise<void> | null {
    return this.#saving;
  }

  /** Whether the database is behind the journal by so much that flushes have to wait; what is waited for is under way. */
  get isBehind(): boolean {
    return this.#saving !== null && this.#some(({ isBehind }) => isBehind);
  }

  /** The next chance is to be taken, whether or not a save is due. */
  force(): void {
    this.#isForced = true;
    this.#options.ask();
  }

  /** Begins a save if one is due, and sees to it that what waits does not wait for ever. */
  maybeSave(): void {
    if (this.#isForced || this.#some(({ isDue }) => isDue)) this.save();
    else if (this.#some(({ isWaiting }) => isWaiting)) this.#armIdle();
  }

  /** Begins a save of all that waits, if that is possible now. */
  save(): void {
    if (this.#saving !== null || this.#options.isBlocked() || this.#isStopped) return;
    this.#isForced = false;
    const parts: GroupSave[] = [];
    const works: { saves: Saves; state: StateWork | null }[] = [];
    for (const saves of this.#options.groups) {
      const taken = saves.take();
      if (taken === null) continue;
      parts.push(taken.save);
      works.push({ saves, state: taken.state });
    }
    if (parts.length === 0) return;
    this.#disarm();
    this.#saving = this.#options.store.save(parts).then(
      () => {
        this.#saving = null;
        this.#options.guard(() => {
          for (const { saves, state } of works) saves.saved(state);
          this.#options.onSaved();
        });
      },
      (error: unknown) => {
        this.#saving = null;
        this.#options.onFailed(error);
      },
    );
  }

  /** Begins no save any more. Idempotent. */
  stop(): void {
    this.#isStopped = true;
    this.#disarm();
  }

  #armIdle(): void {
    if (this.#idleTimer !== null || this.#isStopped) return;
    this.#idleTimer = this.#options.scheduler.setTimeout(() => {
      this.#idleTimer = null;
      this.force();
    }, this.#options.idleMs);
  }

  #disarm(): void {
    if (this.#idleTimer !== null) this.#options.scheduler.clearTimeout(this.#idleTimer);
    this.#idleTimer = null;
  }

  #some(is: (saves: Saves) => boolean): boolean {
    return this.#options.groups.some(is);
  }
}
