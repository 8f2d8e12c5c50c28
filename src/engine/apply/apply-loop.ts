/**
 * ApplyLoop runs the state machine on this node: it loads the state, applies committed batches,
 * passes their effects to the engine, and hands the changed rows to the log to be saved.
 * `SavePace`, below, decides when.
 *
 * Crash recovery. A crash loses the changes since the last save, but their entries are in the
 * journal, and each flush has recorded how far the process had applied (`notifiedIndex`). At the
 * next start:
 * 1. `loadState` restores the machine from the saved rows.
 * 2. `open` applies the entries through `notifiedIndex` again. It discards their effects, so that
 *    no listener is notified twice.
 * 3. The engine replays the active runs of the resulting state, and gets the effects of all later
 *    entries.
 *
 * Snapshots. When a snapshot replaces the state, the overlay and all executors are dropped. Later
 * log events wait until a new machine has loaded that state, and the active runs are then replayed.
 * This node never applies the entries that the snapshot covers, so listeners miss their effects
 * (docs/reference/runs.md#missed-and-repeated-events).
 *
 * Invariants: batches are applied in order, each once, and acknowledged once per call of
 * `onEvents`. Each save has all changes since the previous one, and none to a state that a snapshot
 * has replaced. A new leader dispatches nothing before the first entry of its term is applied,
 * because an earlier entry may contain a step's result, nor while a member is too old. An error in
 * `apply` stops the node, and nothing is saved after it.
 */

import {
  type LoadedOperation,
  loadedOperation,
  loadedRun,
  restoreQueue,
  restoreStarts,
} from "../../machine/base/active-runs.ts";
import type { CommandResult, Effect } from "../../machine/base/effects.ts";
import { Machine } from "../../machine/machine.ts";
import { readMembers, readPublished } from "../../machine/members.ts";
import { DEBT_BYTES, isCutOff } from "../../machine/runs/owed.ts";
import { compareOperationKeys } from "../../model/base/operation-key.ts";
import { allQueueStarts, allQueues } from "../../model/commands/queue-commands.ts";
import {
  decodeHead,
  decodeMachineRecord,
  decodeRunRecord,
  isOpenFailure,
} from "../../model/runs/run-record.ts";
import type {
  CommittedBatch,
  LeaderKnown,
  LogEvent,
  LogSink,
  ReplicatedLog,
  SnapshotInstalled,
} from "../../model/state/replicated-log.ts";
import {
  allHeads,
  allOperations,
  allOwing,
  allRequests,
  headKey,
  historyKey,
  MACHINE_KEY,
  owedKey,
  parseStatusKey,
  parseWorkflowId,
  type RunName,
  runKey,
  runsWithStatus,
} from "../../model/state/state-keys.ts";
import type { AppliedChanges, StateReader } from "../../model/state/state-reader.ts";
import { readRow, readValue } from "../../model/state/state-rows.ts";
import type { Overlay } from "../../replication/storage/group/overlay.ts";
import { InvariantError, invariant, unreachable } from "../../util/base/assert.ts";
import type { Scheduler, TimerHandle } from "../../util/system/scheduler.ts";
import { TaskGroup } from "../../util/system/task-group.ts";
import { compareUtf8 } from "../../util/text/utf8-order.ts";
import type { Proposals } from "../leader/tasks/proposals.ts";
import { CatchUp } from "./catch-up.ts";
import { commandNames, explainFailure, isApplyBug } from "./failed-entry.ts";

/** Receives the effects of applied batches, and changes of leadership and state. */
export interface StateListener {
  applied(effects: readonly Effect[]): void;
  /**
   * The log has reported who leads in `term`; 0 means that no leader is known.
   * `ApplyLoop.leaderReplicaId` already has the value.
   */
  leaderKnown(leader: LeaderKnown): void;
  /**
   * This node leads in `term` and has applied all that earlier leaders committed, so it may
   * dispatch.
   */
  leads(term: number): void;
  lostLeadership(): void;
  /**
   * A snapshot has replaced the state, so everything derived from it in memory is stale. This node
   * does not lead.
   */
  stateReplaced(): void;
  /**
   * The state of a snapshot is loaded. Called before the next effect, so that the engine can first
   * load the active runs.
   */
  stateLoaded(): void;
  /** Like `stateLoaded`, for the first load after startup. */
  opened(): void;
}

interface ApplyLoopOptions {
  readonly log: ReplicatedLog;
  /**
   * The caller must have restored it with `loadState`, because the log delivers only the entries
   * after the saved state.
   */
  readonly machine: Machine;
  readonly overlay: Overlay;
  readonly proposals: Proposals;
  readonly listener: StateListener;
  readonly scheduler: Scheduler;
  /** The scheduler on which calls time out. */
  readonly callScheduler: Scheduler;
  /** Longest delay before a save, in ms. @defaultValue 100 */
  readonly saveWaitMs?: number | undefined;
  /** The data directory, for the error of an entry that does not apply. @defaultValue none */
  readonly dataDir?: string | undefined;
  /** Called when the state of a snapshot is unreadable or inconsistent: the node has to stop. */
  readonly onFatal: (error: unknown) => void;
}

/** A pending call of `appliedThrough`. */
interface AppliedWaiter {
  readonly index: number;
  readonly resolve: () => void;
}

const NOTHING: {
  readonly changes: AppliedChanges;
  readonly effects: readonly Effect[];
  readonly results: readonly CommandResult[];
} = { changes: { keys: [], values: [], tails: [] }, effects: [], results: [] };

/**
 * After this many commands in a row, the next batch waits for the next iteration of the event loop.
 */
const SLICE_COMMANDS = 500;

/**
 * Consumes the log's events in order. Calls use it to find the leader, and to wait until the state
 * is recent enough to read.
 */
export class ApplyLoop implements LogSink {
  readonly overlay: Overlay;
  readonly catchUp: CatchUp;
  /** False until this process has learned of a leader. */
  hasSeenLeader = false;
  #isFounded = false;
  readonly #log: ReplicatedLog;
  readonly #proposals: Proposals;
  readonly #listener: StateListener;
  readonly #tasks: TaskGroup;
  readonly #dataDir: string | undefined;
  #machine: Machine;
  /**
   * True once `apply` has thrown. It changes histories in place, so the overlay may then have a
   * part of that batch.
   */
  #hasFailed = false;
  /**
   * Changes when a snapshot replaces the state. Saves and acknowledgements carry it, so that the
   * log can ignore stale ones.
   */
  #generation: number;
  #appliedIndex: number;
  /**
   * Log events that wait while a snapshot's state is loaded, because no machine can apply them yet;
   * null at other times.
   */
  #waiting: LogEvent[] | null = null;
  /**
   * Log events that wait for the next iteration of the event loop, or for the next start once the
   * loop is closed; otherwise null.
   */
  #deferred: LogEvent[] | null = null;
  #sliceCommands = 0;
  readonly #scheduler: Scheduler;
  /**
   * Listeners got the effects through this index before the restart, so those are not passed on
   * again.
   */
  readonly #openThrough: number;
  /** Resolves `open`. Null once `#openThrough` is applied; effects are passed on only from then. */
  #onOpened: (() => void) | null = () => {};
  /** Term this node leads in, whether or not its first entry is applied. */
  #term: number | null = null;
  /**
   * Index of the first entry of `#term`, for which dispatching waits. Null once it is applied, and
   * on a follower.
   */
  #firstIndex: number | null = null;
  /** True once the listener knows that this node leads in `#term`. */
  #isDispatching = false;
  /** The applied index that the log was last told, kept so that it is told only of progress. */
  #answeredIndex: number;
  readonly #pace: SavePace;
  #appliedWaiters: AppliedWaiter[] = [];
  #leaderReplicaId = 0;
  readonly #leaderWaiters = new Set<() => void>();

  constructor(options: ApplyLoopOptions) {
    this.#machine = options.machine;
    this.#tasks = new TaskGroup(options.onFatal);
    this.overlay = options.overlay;
    this.#log = options.log;
    this.#scheduler = options.scheduler;
    this.#dataDir = options.dataDir;
    this.#proposals = options.proposals;
    this.#listener = options.listener;
    const { appliedIndex, notifiedIndex, generation } = options.log.position;
    this.#appliedIndex = appliedIndex;
    this.#answeredIndex = appliedIndex;
    this.#pace = new SavePace({
      appliedIndex,
      scheduler: options.scheduler,
      waitMs: options.saveWaitMs,
      untaken: () => this.overlay.untaken,
      onDue: () => this.#maybeSave(),
    });
    this.#openThrough = notifiedIndex;
    this.#generation = generation;
    const isFollowing = (): boolean => this.#term === null && this.#leaderReplicaId !== 0;
    this.catchUp = new CatchUp(options.callScheduler, isFollowing);
    if (this.#machine.machineTime === 0) {
      const resolve = this.catchUp.waitsFor("anyState");
      this.#appliedWaiters.push({ index: appliedIndex + 1, resolve });
    }
  }

  /**
   * Subscribes to the log's events. Resolves when the state has caught up to where it was before
   * the restart.
   */
  open(): Promise<void> {
    const opened = new Promise<void>((resolve) => {
      this.#onOpened = resolve;
    });
    this.#maybeOpened();
    this.#log.open(this, { machineTime: this.#machine.machineTime });
    return opened;
  }

  /**
   * Hands the remaining changes to the log. If a snapshot is being loaded, waits for that and
   * discards the result. Idempotent.
   */
  async close(): Promise<void> {
    this.#waiting = null;
    this.#onOpened?.();
    this.#pace.end();
    // The indexes differ if a failure closes the loop in the middle of `onEvents`. The log has not
    // been told of those batches, so they are not saved; the next start applies them again.
    if (this.#appliedIndex === this.#answeredIndex) this.#maybeSave();
    await this.#tasks.close();
  }

  /** A snapshot replaces the machine, so callers must not keep it across an `await`. */
  get machine(): Machine {
    return this.#machine;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** The term this node leads in; null when it does not. */
  get term(): number | null {
    return this.#term;
  }

  /**
   * Like `term`, but null until the term's first entry is applied, because the state may lack
   * results of earlier leaders until then. Changes of members are proposed in it.
   */
  get appliedTerm(): number | null {
    return this.#firstIndex === null ? this.#term : null;
  }

  /** Like `appliedTerm`, but null while a member is too old. The leader works in it. */
  get dispatchTerm(): number | null {
    return this.#isDispatching ? this.#term : null;
  }

  /** The replica that leads, as far as this node knows; 0 when it knows none. */
  get leaderReplicaId(): number {
    return this.#leaderReplicaId;
  }

  /**
   * True until all nodes that found a new cluster have become voters. Calls are not proposed
   * meanwhile, because a write could be committed by a single node and be lost with it.
   */
  get isFounding(): boolean {
    this.#isFounded ||= this.#machine.machineTime > 0 && !this.#machine.members().awaited;
    return !this.#isFounded;
  }

  /**
   * Calls back when a leader becomes known, this node or another. Returns a function that
   * unsubscribes.
   */
  onLeader(callback: () => void): () => void {
    this.#leaderWaiters.add(callback);
    return () => {
      this.#leaderWaiters.delete(callback);
    };
  }

  /**
   * Resolves at once, unless a snapshot is being loaded. A read during that would mix the
   * snapshot's rows with the old machine.
   */
  loaded(): Promise<void> {
    return this.appliedThrough(0);
  }

  /**
   * Resolves when everything through `index` is applied here and readable. Never settles if the
   * node stops first.
   */
  async appliedThrough(index: number): Promise<void> {
    const reached = this.catchUp.isOver || index === 0 ? null : this.catchUp.waitsFor("leader");
    if (index > this.#appliedIndex || this.#waiting !== null) {
      await new Promise<void>((resolve) => {
        this.#appliedWaiters.push({ index, resolve });
      });
    }
    reached?.();
  }

  /**
   * Resolves when every write acknowledged before the call is applied here, so that a read sees it.
   * @throws {NoQuorumError}
   */
  async caughtUp(): Promise<void> {
    await this.appliedThrough(await this.#log.readIndex());
  }

  /**
   * Resolves when a read may start. A local read accepts stale data, so it does not ask the leader.
   * @throws {NoQuorumError}
   */
  readable({ isLocal }: { readonly isLocal?: boolean | undefined }): Promise<void> {
    return isLocal === true ? this.loaded() : this.caughtUp();
  }

  onEvents(events: readonly LogEvent[]): void {
    this.#sliceCommands = 0;
    for (const event of events) {
      if (event.type === "snapshotInstalled") this.#replaced(event);
      else if (this.#waiting !== null) this.#waiting.push(event);
      // A save is of applied batches, so its end need not wait for later ones.
      else if (this.#deferred !== null && event.type !== "saved") this.#deferred.push(event);
      else if (this.#sliceCommands >= SLICE_COMMANDS && event.type === "committed")
        this.#defer([event]);
      else this.#take(event);
    }
    this.#answer();
    this.#maybeSave();
    if (this.#appliedWaiters.length > 0) this.#wakeReaders();
  }

  #defer(events: LogEvent[]): void {
    this.#deferred = events;
    this.#scheduler.setImmediate(() => {
      if (this.#deferred !== events || this.#tasks.closed) return;
      this.#deferred = null;
      this.#tasks.run("apply committed entries", async () => this.onEvents(events));
    });
  }

  #replaced(event: SnapshotInstalled): void {
    // The snapshot includes the deferred batches. The other events come first, because one may end
    // this node's term.
    for (const one of this.#deferred ?? []) if (one.type !== "committed") this.#take(one);
    this.#deferred = null;
    this.#generation = event.generation;
    this.overlay.reset(event.index);
    // Treat the replaced state as acknowledged and saved, so that none of it reaches the log under
    // the new generation.
    this.#answeredIndex = this.#appliedIndex;
    this.#pace.restart(event.index);
    // If an earlier snapshot was still loading, drop the batches that waited for it: the new
    // snapshot includes them.
    const waiting = (this.#waiting ?? []).filter(({ type }) => type !== "committed");
    this.#waiting = waiting;
    this.#listener.stateReplaced();
    this.#tasks.run("load an installed state", async () => {
      const machine = new Machine({ group: this.#log.group, state: this.overlay });
      const isCurrent = (): boolean => this.#waiting === waiting;
      await loadState(machine, this.#log.diskState).catch((error: unknown) => {
        // Ignore the error if another snapshot arrived during the load, or the node is stopping.
        if (isCurrent()) throw error;
      });
      if (!isCurrent()) return;
      this.#machine = machine;
      this.#appliedIndex = event.index;
      this.#answeredIndex = event.index;
      this.#waiting = null;
      if (this.#onOpened === null) this.#listener.stateLoaded();
      else this.#maybeOpened();
      this.onEvents(waiting);
    });
  }

  #take(event: LogEvent): void {
    switch (event.type) {
      case "committed":
        this.#committed(event);
        return;
      case "saved":
        this.overlay.saved(event.appliedIndex);
        this.#pace.saved(event.appliedIndex);
        return;
      case "saveWanted":
        this.#pace.hurry();
        return;
      case "dropped":
        this.#proposals.dropped(event.tickets, event.reason);
        return;
      case "becameLeader":
        this.#term = event.term;
        this.#firstIndex = event.firstIndex;
        this.#isDispatching = false;
        this.maybeDispatch();
        this.#wakeCallers();
        return;
      case "lostLeadership":
        this.#term = null;
        this.#firstIndex = null;
        this.#isDispatching = false;
        this.#listener.lostLeadership();
        this.#proposals.termEnded();
        return;
      case "leaderKnown": {
        const { leaderReplicaId } = event;
        this.#leaderReplicaId = leaderReplicaId;
        if (leaderReplicaId !== 0) this.#wakeCallers();
        this.#listener.leaderKnown(event);
        return;
      }
      case "snapshotInstalled":
        throw new InvariantError("a snapshot must be handled before all other events");
      default:
        unreachable(event);
    }
  }

  #committed(batch: CommittedBatch): void {
    const { index, bytes, tickets } = batch;
    invariant(
      index === this.#appliedIndex + 1,
      () => `committed index ${index}, expected ${this.#appliedIndex + 1}`,
    );
    // Entries that the log writes itself, such as the first of a term, have no commands but still
    // advance the applied index.
    const applied = bytes.length === 0 ? NOTHING : this.#apply(batch);
    const { changes, results, effects } = applied;
    this.#sliceCommands += results.length;
    this.overlay.apply(changes, index);
    this.#appliedIndex = index;
    this.#pace.applied(index, bytes.length);
    if (this.#onOpened !== null) this.#maybeOpened();
    else if (effects.length > 0) this.#listener.applied(effects);
    if (tickets !== null) this.#proposals.committed(tickets, results);
    this.maybeDispatch();
  }

  #apply(entry: CommittedBatch): typeof NOTHING {
    try {
      return this.#machine.apply(entry, entry.tickets && this.#proposals.commandsOf(entry.tickets));
    } catch (error) {
      this.#hasFailed = true;
      const failed = commandNames(entry)[this.#machine.failedPosition];
      const source = { dataDir: this.#dataDir, database: this.#log.database };
      if (failed !== undefined && isApplyBug(error)) explainFailure(error, failed, source);
      throw error;
    }
  }

  #maybeOpened(): void {
    const onOpened = this.#onOpened;
    if (onOpened === null || this.#appliedIndex < this.#openThrough) return;
    this.#onOpened = null;
    this.#listener.opened();
    onOpened();
  }

  /** Lets the leader begin its work, once it may. Also called when the members' level has risen. */
  maybeDispatch(): void {
    if (this.#isDispatching || this.#term === null) return;
    if (this.#appliedIndex < (this.#firstIndex ?? 0)) return;
    this.#firstIndex = null;
    this.catchUp.isOver = true;
    if (this.#proposals.hasTooOldMember) return;
    this.#isDispatching = true;
    this.#listener.leads(this.#term);
  }

  #answer(): void {
    const { appliedIndex } = this;
    if (appliedIndex === this.#answeredIndex) return;
    this.#answeredIndex = appliedIndex;
    this.#log.applied({ appliedIndex, generation: this.#generation });
  }

  #maybeSave(): void {
    if (!this.#pace.isDue || this.#hasFailed) return;
    invariant(this.#waiting === null, "a save is due while a snapshot is being loaded");
    const { appliedIndex } = this;
    this.#pace.submitted();
    const changes = this.overlay.take();
    this.#log.save({ appliedIndex, generation: this.#generation, changes });
  }

  #wakeCallers(): void {
    this.hasSeenLeader = true;
    // Iterate over a copy, because a callback that still finds no leader subscribes again and would
    // be called in an endless loop.
    const callbacks = [...this.#leaderWaiters];
    for (const callback of callbacks) callback();
  }

  #wakeReaders(): void {
    // While a snapshot is being loaded, readers keep waiting: they would see its rows together with
    // the old machine.
    if (this.#waiting !== null) return;
    const waiters = this.#appliedWaiters;
    this.#appliedWaiters = waiters.filter(({ index }) => index > this.#appliedIndex);
    for (const { index, resolve } of waiters) if (index <= this.#appliedIndex) resolve();
  }
}

/**
 * A save is due at this many changed rows, or bytes of applied commands. With a higher limit, the
 * rows live long enough for V8's garbage collector to move them to the old generation, and a busy
 * node takes up to 40 MB more.
 */
const LIMITS = { rows: 1024, bytes: 2 * 1024 * 1024 };
/**
 * Higher limits apply while a save is in flight, so that a slow disk gets a few large saves instead
 * of a queue of small ones.
 */
const BACKLOG_LIMITS = { rows: 16_384, bytes: 8 * 1024 * 1024 };
const WAIT_MS = 100;

interface SavePaceOptions {
  /** State through this index is on disk. */
  readonly appliedIndex: number;
  readonly scheduler: Scheduler;
  /** Longest delay before a save, in ms. @defaultValue 100 */
  readonly waitMs?: number | undefined;
  /** Returns the number of changed rows that wait to be saved. */
  readonly untaken: () => number;
  /**
   * Called when `waitMs` has passed, so that the owner checks `isDue` even if no further batch
   * arrives.
   */
  readonly onDue: () => void;
}

/**
 * SavePace decides when a group's state is saved.
 *
 * The longer it waits, the less there is to write: a run that starts and ends in the meantime
 * leaves only its result and one history row. Unsaved changes cost memory, and time at the next
 * start, when they are applied again.
 */
export class SavePace {
  readonly #options: SavePaceOptions;
  #appliedIndex: number;
  #submittedIndex: number;
  #savedIndex: number;
  #bytes = 0;
  #isRequested = false;
  #isOverdue = false;
  #isEnding = false;
  #timer: TimerHandle | null = null;

  constructor(options: SavePaceOptions) {
    this.#options = options;
    this.#appliedIndex = options.appliedIndex;
    this.#submittedIndex = options.appliedIndex;
    this.#savedIndex = options.appliedIndex;
  }

  /**
   * True if the changes should be saved now. The delay alone starts no second save while one is in
   * flight.
   */
  get isDue(): boolean {
    if (this.#submittedIndex === this.#appliedIndex) return false;
    if (this.#isRequested || this.#isEnding) return true;
    const isInProgress = this.#savedIndex < this.#submittedIndex;
    if (this.#isOverdue && !isInProgress) return true;
    const { rows, bytes } = isInProgress ? BACKLOG_LIMITS : LIMITS;
    return this.#bytes >= bytes || this.#options.untaken() >= rows;
  }

  /** Counts an applied batch. The first one since a save starts the delay. */
  applied(index: number, bytes: number): void {
    this.#appliedIndex = index;
    this.#bytes += bytes;
    if (this.#timer !== null || this.#isOverdue || this.#isEnding) return;
    this.#timer = this.#options.scheduler.setTimeout(() => {
      this.#timer = null;
      this.#isOverdue = true;
      this.#options.onDue();
    }, this.#options.waitMs ?? WAIT_MS);
  }

  /** Makes a save due at once, because the log is waiting for it. */
  hurry(): void {
    this.#isRequested = true;
  }

  /** Called when all changes were handed to the log. The byte count and the delay start over. */
  submitted(): void {
    this.#submittedIndex = this.#appliedIndex;
    this.#bytes = 0;
    this.#isRequested = false;
    this.#isOverdue = false;
    this.#disarm();
  }

  /** Records that the state through `index` is on disk. */
  saved(index: number): void {
    this.#savedIndex = Math.max(this.#savedIndex, index);
  }

  /** Resets to a state that a snapshot has installed at `index`. */
  restart(index: number): void {
    this.#appliedIndex = index;
    this.#savedIndex = index;
    this.submitted();
  }

  /**
   * Makes every change due at once, so that a closing node leaves nothing to apply again at its
   * next start.
   */
  end(): void {
    this.#isEnding = true;
    this.#disarm();
  }

  #disarm(): void {
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }
}

// The functions below fill a new machine from the saved rows, at startup and after a snapshot. Of
// the runs, only active ones are loaded.
//
// There may be a million suspended runs, so no run gets its own scan: a scan waits for a thread,
// and costs more than twenty reads by key.

/**
 * Restores a machine's clock, queues and active runs, oldest first. It also reads the members'
 * rows, only to check them: background work reads those later, with no caller to get an error, so
 * it is better that a node with a corrupt row does not start.
 * @throws {StorageCorruptedError} naming the row when one cannot be read.
 */
export async function loadState(machine: Machine, disk: StateReader): Promise<void> {
  const record = readValue(disk, MACHINE_KEY, decodeMachineRecord);
  if (record !== undefined) machine.restoreClock(record.machineTime);
  checkMembers(disk);
  machine.restoreLastId(await lastId(disk));
  for await (const page of disk.scan(runsWithStatus("running"))) {
    for (const row of page) {
      const { workflowId, runNumber } = readRow(disk, row, ({ key }) => parseStatusKey(key));
      // Copy the id, because V8 would otherwise keep the whole row key, of which it is a substring,
      // for as long as the run is active.
      const name = { workflowId: Buffer.from(workflowId).toString(), runNumber };
      restoreRun(machine, name, disk);
    }
  }
  await restoreOperations(machine, disk);
  await restoreQueues(machine, disk);
  machine.restoreFailed(await countFailed(disk));
  for await (const page of disk.scan(allOwing()))
    for (const row of page) {
      const key = row.key.slice(owedKey("").length);
      const debt = DEBT_BYTES[row.value[0] ?? 0] ?? "messages";
      const run =
        debt === "parked" && readValue(disk, runKey(parseStatusKey(key)), decodeRunRecord);
      machine.needsLook.owing.set(key, run && isCutOff(run) ? "saga" : debt);
    }
}

/**
 * Restores the settings of queues, and the times of recent starts, so that rate limits also apply
 * across a restart.
 */
async function restoreQueues({ queues }: Machine, disk: StateReader): Promise<void> {
  for await (const page of disk.scan(allQueues())) {
    for (const row of page) readRow(disk, row, (input) => restoreQueue(queues, input));
  }
  for await (const page of disk.scan(allQueueStarts())) {
    for (const row of page) readRow(disk, row, (input) => restoreStarts(queues, input));
  }
}

/**
 * Counts the failed runs that still need an operator: those that are neither dismissed nor followed
 * by a newer run of their id.
 */
async function countFailed(disk: StateReader): Promise<number> {
  let count = 0;
  for await (const page of disk.scan(runsWithStatus("failed"))) {
    for (const row of page) {
      const { workflowId, runNumber } = readRow(disk, row, ({ key }) => parseStatusKey(key));
      const newest = readValue(disk, headKey(workflowId), decodeHead)?.runNumber;
      if (newest !== runNumber) continue;
      if (isOpenFailure(readValue(disk, runKey({ workflowId, runNumber }), decodeRunRecord)))
        count += 1;
    }
  }
  return count;
}

/**
 * Restores pending operations. Those of each run are sorted into the order of their creation, as
 * far as their keys show it, because timers that are due together fire in the order in which they
 * are restored.
 */
async function restoreOperations(machine: Machine, disk: StateReader): Promise<void> {
  let ofRun: LoadedOperation[] = [];
  const restore = (): void => {
    if (ofRun.length > 1) {
      ofRun.sort((one, other) => compareOperationKeys(one.operation.key, other.operation.key));
    }
    for (const { run, operation } of ofRun) machine.restoreOperation(run, operation);
    ofRun = [];
  };
  for await (const page of disk.scan(allOperations())) {
    for (const row of page) {
      const loaded = readRow(disk, row, loadedOperation);
      if (ofRun[0] !== undefined && !isSameRun(ofRun[0].run, loaded.run)) restore();
      ofRun.push(loaded);
    }
  }
  restore();
}

function isSameRun(one: RunName, other: RunName): boolean {
  return one.workflowId === other.workflowId && one.runNumber === other.runNumber;
}

/**
 * Returns the highest workflow id that has a head or a request row. The machine knows without a
 * read that any higher id is new.
 */
async function lastId(disk: StateReader): Promise<string> {
  let last = "";
  for (const range of [allHeads(), allRequests()]) {
    for await (const page of disk.scan(range, { reverse: true, limit: 1 })) {
      for (const row of page) {
        const workflowId = readRow(disk, row, ({ key }) => parseWorkflowId(key));
        if (compareUtf8(workflowId, last) > 0) last = workflowId;
      }
    }
  }
  return last;
}

function checkMembers(disk: StateReader): void {
  const { members } = readMembers(disk);
  for (const { nodeId } of members) readPublished(nodeId, disk);
}

function restoreRun(machine: Machine, name: RunName, disk: StateReader): void {
  const { workflowId, runNumber } = name;
  const record = readValue(disk, runKey(name), decodeRunRecord);
  invariant(record !== undefined, () => `run ${runNumber} of ${workflowId} has no record`);
  // Search from the event at which the run was suspended: for a run that is still suspended it is
  // usually the last, which saves reads.
  const key = historyKey(name, lastSeq(name, { from: record.suspendedThrough ?? 0, disk }));
  const value = disk.get(key);
  invariant(value !== undefined, () => `run ${runNumber} of ${workflowId} has no history`);
  const loaded = readRow(disk, { key, value }, (last) => loadedRun(name, { record, last }));
  machine.restoreRun(loaded);
}

/** Finds the newest seq of a history by exponential, then binary search. Seq `from` must exist. */
function lastSeq(run: RunName, { from, disk }: { from: number; disk: StateReader }): number {
  const has = (seq: number): boolean => disk.get(historyKey(run, seq)) !== undefined;
  let present = from;
  let absent = from + 1;
  for (let step = 1; has(absent); step *= 2) {
    present = absent;
    absent += step * 2;
  }
  while (absent - present > 1) {
    const middle = Math.floor((present + absent) / 2);
    if (has(middle)) present = middle;
    else absent = middle;
  }
  return present;
}
