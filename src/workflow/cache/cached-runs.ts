/**
 * CachedRuns brings runs into memory and out of it.
 *
 * Hydration notes the newest seq s, reads the events 0 to s, and keeps what comes meanwhile behind them: the function
 * gets every event once, in order. Invariant: a run has one executor at most; whatever an earlier one still does has no
 * effect.
 */
import { WorkflowStuckError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { encodeCommand } from "../../model/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { decodeRunEvents } from "../../model/run-record.ts";
import { historyOf, parseHistoryKey, type RunName } from "../../model/state-keys.ts";
import type { KeyRange, StateReader } from "../../model/state-reader.ts";
import { readRow } from "../../model/state-rows.ts";
import { invariant } from "../../util/assert.ts";
import { ChurnMap, ChurnSet } from "../../util/churn-map.ts";
import { Fifo } from "../../util/fifo.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import { TaskGroup } from "../../util/task-group.ts";
import type { ActiveRunSource, Dispatcher } from "../dispatch/dispatcher.ts";
import { NOBODY } from "../dispatch/proposals.ts";
import { RunSlot } from "../dispatch/run-slot.ts";
import { type ExecutorHost, RunExecutor } from "../execution/executor.ts";
import type { RegisteredWorkflow } from "../execution/registry.ts";
import type { EngineOptions } from "./engine-options.ts";
import { Eviction, isAnchored, isParked } from "./eviction.ts";

/** What it stands on beside the options of its engine. */
interface CachedRunsOptions extends EngineOptions {
  readonly host: ExecutorHost;
  readonly dispatcher: Dispatcher;
  /** False once the run has ended. */
  readonly isActive: (slot: RunSlot) => boolean;
  /** A run has left memory. */
  readonly evicted: (slot: RunSlot) => void;
}

const EVICTED: Error = new Error("the run has left the memory");

/** The runs of one group whose functions are in memory. */
export class CachedRuns {
  readonly #options: CachedRunsOptions;
  readonly #hydration: Hydration;
  readonly #eviction: Eviction;
  /** Null when runs may come back many at a time. */
  #careful: CrashLoopRecovery | null = null;
  #stopped = false;

  constructor(options: CachedRunsOptions) {
    this.#options = options;
    const { log, state, runs, settings, housekeeping, onFatal } = options;
    const { idleEvictionMs, maxResidentRuns, maxResidentBytes, hydrationsMax } = settings;
    this.#eviction = new Eviction({
      scheduler: housekeeping,
      idleEvictionMs,
      maxResidentRuns,
      maxResidentBytes: maxResidentBytes ?? Infinity,
      isAnchored: (slot) => isAnchored(slot, { now: log.machineTimeNow(), runs }),
      evict: (slot) => {
        this.#evict(slot);
      },
    });
    this.#hydration = new Hydration({
      state,
      group: log.group,
      atOnceMax: hydrationsMax,
      onError: onFatal,
    });
    if (options.guard.isRecovering) this.#careful = this.#crashLoopRecovery();
  }

  /** Runs in memory. */
  get size(): number {
    return this.#eviction.size;
  }

  /** The definition of a run, if it is registered. */
  definitionOf({ run }: Pick<RunSlot, "run">): RegisteredWorkflow | undefined {
    return this.#options.registry.get(run.workflowName, run.workflowVersion);
  }

  /**
   * Begins a run that has just been started; null when its definition is not registered, or when it has to come into memory as a
   * run does that was there before: this start may be news to the state only, and the run what ended an earlier life in its first turn.
   */
  begin(slot: RunSlot): RunExecutor | null {
    const registered = this.definitionOf(slot);
    const { guard } = this.#options;
    if (registered === undefined || guard.suspicionOf(slot.run) !== null) return null;
    if (!guard.isRecovering) return this.#executor(slot, registered);
    this.#careful ??= this.#crashLoopRecovery();
    return null;
  }

  /** Brings a run into memory, unless it is there, on its way, or without a definition. */
  hydrate(slot: RunSlot): void {
    if (slot.executor !== null || slot.later !== null || this.#stopped) return;
    if (this.definitionOf(slot) === undefined) return;
    if (this.#careful === null) this.#hydrate(slot);
    else this.#careful.add(slot);
  }

  /** A run that is blocked on this node is tried again, from the beginning of its history. */
  retry(slot: RunSlot): void {
    this.#options.guard.acquit(slot.run);
    if (slot.executor?.state !== "blocked") return;
    slot.executor.drop();
    slot.executor = null;
    this.hydrate(slot);
  }

  #crashLoopRecovery(): CrashLoopRecovery {
    const { guard, scheduler, isActive } = this.#options;
    return new CrashLoopRecovery({
      scheduler,
      isActive,
      isAccused: (run) => guard.isAccused(run),
      hydrating: (run) => {
        if (!this.#stopped) guard.hydrating(run);
      },
      hydrate: (slot) => {
        this.#hydrate(slot);
      },
      done: () => {
        this.#careful = null;
      },
    });
  }

  #hydrate(slot: RunSlot): void {
    const { run } = slot;
    const registered = this.definitionOf(slot);
    if (registered === undefined || slot.executor !== null || this.#stopped) return;
    const { workflowId } = run;
    const suspicion = this.#options.guard.suspicionOf(run);
    if (suspicion !== null) {
      this.#executor(slot, registered).block(new WorkflowStuckError({ workflowId, suspicion }));
      return;
    }
    slot.later = [];
    const through = run.lastSeq;
    // Whoever drove it before may have been given all that is there.
    const freshFrom = slot.freshFrom ?? through + 1;
    slot.freshFrom = null;
    slot.replayedThrough = through;
    slot.hydratedIn = this.#options.dispatcher.term;
    const isWanted = (): boolean => !this.#stopped && this.#options.isActive(slot);
    const onRead = (events: readonly RunEvent[]): void => {
      // The effects of a batch come after the whole of it is state, so that some of these may have been read.
      const later = (slot.later ?? []).filter(({ seq }) => seq > through);
      slot.later = null;
      if (!isWanted()) return;
      const executor = this.#executor(slot, registered);
      const { term } = this.#options.dispatcher;
      executor.lead.freshFrom = term === slot.hydratedIn ? freshFrom : run.lastSeq + 1;
      if (term !== null) executor.lead.dispatchFrom = run.lastSeq;
      for (const event of events) executor.append(event);
      for (const event of later) executor.append(event);
    };
    this.#hydration.read({ run, through, isWanted, onRead });
  }

  /** Hands an event to the run's function, wherever that is. */
  append(slot: RunSlot, event: RunEvent): void {
    const { executor } = slot;
    if (slot.later !== null) slot.later.push(event);
    else if (executor !== null) {
      // Steps of an earlier executor may have ended meanwhile: what their checkpoints settle must not be driven again, so
      // a run that was brought back in this term goes live only when it has consumed everything.
      const { lead } = executor;
      if (!lead.isLive && lead.dispatchFrom !== null) {
        if (slot.hydratedIn === this.#options.dispatcher.term) lead.dispatchFrom = event.seq;
        // A queued fork starts nothing before it has consumed its Admit, and the Cancel that may come with it.
        else if (event.command.type === "Admit") lead.dispatchFrom = slot.run.lastSeq;
      }
      executor.append(event);
    } else {
      // The history that is read has this event too, and what came while the run was paused.
      const { parkedThrough } = slot.run;
      slot.freshFrom ??= Math.min(event.seq, (parkedThrough ?? event.seq) + 1);
      this.hydrate(slot);
    }
  }

  /** A turn of the run has drained. */
  active(slot: RunSlot): void {
    this.#eviction.active(slot);
  }

  /** With `replay: "always"`: the function is thrown away and fed its whole history again. */
  maybeReplay(slot: RunSlot, executor: RunExecutor): void {
    if (this.#options.settings.replay !== "always" || executor.ending !== null) return;
    if (executor.state !== "idle" || executor.consumedThrough <= slot.replayedThrough) return;
    slot.executor = null;
    slot.freshFrom = executor.consumedThrough + 1;
    executor.drop();
    this.hydrate(slot);
  }

  /** The run has ended. */
  ended(slot: RunSlot): void {
    this.#options.guard.acquit(slot.run);
    this.#eviction.left(slot);
  }

  /** The state has been replaced: functions leave the memory whatever they are doing, and no history is read any more. */
  clear(slots: readonly RunSlot[]): void {
    const { dispatcher } = this.#options;
    invariant(dispatcher.term === null, "the state was replaced under a leader");
    this.#hydration.clear();
    for (const slot of slots) {
      this.#eviction.left(slot);
      slot.executor?.drop();
      slot.executor = null;
    }
  }

  /** Nothing comes or goes any more; waits for what is being read. Idempotent. */
  async close(): Promise<void> {
    this.#stopped = true;
    this.#eviction.stop();
    await this.#hydration.close();
  }

  #executor(slot: RunSlot, { fn, steps }: RegisteredWorkflow): RunExecutor {
    const { host } = this.#options;
    const executor = new RunExecutor({ run: slot.run, fn, host, steps });
    slot.executor = executor;
    this.#eviction.entered(slot);
    return executor;
  }

  /** The run leaves memory; whatever is pending is known to the state. */
  #evict(slot: RunSlot): void {
    const { run, executor } = slot;
    if (executor === null) return;
    slot.executor = null;
    executor.drop();
    for (const task of slot.tasks.values()) task.abandon(EVICTED);
    slot.tasks.clear();
    const { workflowId } = run;
    const seq = run.pauseSeq ?? run.lastSeq;
    const { dispatcher, proposals } = this.#options;
    if (dispatcher.term !== null && !isParked(run)) {
      const command = encodeCommand({ type: "RunParked", workflowId, runId: slot.runId, seq });
      proposals.propose({ command, term: dispatcher.term, source: "engine", owner: NOBODY });
    }
    this.#options.evicted(slot);
  }
}

// Hydration reads the history of runs, a few at a time, so that their functions can be fed it again.
//
// Invariant: what is handed on is the whole history from seq 0 through the seq that was asked for, contiguous.

/** One history. */
interface HydrationRequest {
  readonly run: ActiveRun;
  readonly through: number;
  /** False once the run has ended: its history may be forgotten then. */
  readonly isWanted: () => boolean;
  readonly onRead: (events: readonly RunEvent[]) => void;
}

/** Reads histories in the order they were asked for. */
export class Hydration {
  readonly #state: StateReader;
  readonly #group: number;
  readonly #atOnceMax: number;
  readonly #tasks: TaskGroup;
  /** A node that has just started may have a hundred thousand. */
  #waiting = new Fifo<HydrationRequest>();
  #reading = 0;

  constructor(options: {
    state: StateReader;
    group: number;
    atOnceMax: number;
    onError: (error: unknown) => void;
  }) {
    this.#state = options.state;
    this.#group = options.group;
    this.#atOnceMax = options.atOnceMax;
    this.#tasks = new TaskGroup(options.onError);
  }

  /** Reads the events 0 to `through` of a run, unless nobody wants them any more. */
  read(request: HydrationRequest): void {
    this.#waiting.add(request);
    this.#next();
  }

  /** Drops what waits: the state it would be read from has been replaced. */
  clear(): void {
    this.#waiting = new Fifo();
  }

  /** Drops what waits and waits for what is being read. */
  async close(): Promise<void> {
    this.clear();
    await this.#tasks.close();
  }

  #next(): void {
    while (this.#reading < this.#atOnceMax) {
      const request = this.#waiting.take();
      if (request === undefined) return;
      this.#reading += 1;
      this.#tasks.run("hydrate", async () => {
        try {
          await this.#read(request);
        } finally {
          this.#reading -= 1;
          if (!this.#tasks.closed) this.#next();
        }
      });
    }
  }

  async #read({ run, through, isWanted, onRead }: HydrationRequest): Promise<void> {
    if (!isWanted()) return;
    let events = await this.#eventsIn(historyOf(run, { through }));
    // The run has ended, and all of it stands where its last event does.
    if (events.length === 0) events = (await this.#eventsIn(historyOf(run))).slice(0, through + 1);
    if (!isWanted()) return;
    invariant(
      events.length === through + 1,
      `run ${run.runNumber} of ${run.workflowId} has ${events.length} events, expected ${through + 1}`,
    );
    onRead(events);
  }

  async #eventsIn(range: KeyRange): Promise<RunEvent[]> {
    const events: RunEvent[] = [];
    for await (const page of this.#state.scan(range)) {
      for (const row of page) {
        const decoded = readRow(this.#state, row, ({ key, value }) => {
          const { seq } = parseHistoryKey(key);
          return decodeRunEvents(seq, value, { group: this.#group, index: seq });
        });
        events.push(...decoded);
      }
    }
    return events;
  }
}

// RunSlots are the slots of a group's active runs. Invariant: an active run without one is parked, and nothing on this node waits
// for it.

/** The slots of one group. */
export class RunSlots {
  readonly #runs: ActiveRunSource;
  readonly #byWorkflowId = new ChurnMap<string, RunSlot>();
  /** Those of runs that have been blocked; some may have gone on since. */
  readonly #blocked = new ChurnSet<RunSlot>();
  /** The state has been replaced, and what is active in it is not known yet. */
  #isCleared = false;

  constructor(runs: ActiveRunSource) {
    this.#runs = runs;
  }

  /** An active run, parked or not, if this is still the run. */
  active({ workflowId, runNumber }: RunName): ActiveRun | undefined {
    const run = this.#isCleared ? undefined : this.#runs.activeRun(workflowId);
    return run?.runNumber === runNumber ? run : undefined;
  }

  /** All active runs of the state as it is now, the oldest first. */
  loaded(): Iterable<ActiveRun> {
    this.#isCleared = false;
    return this.#runs.activeRuns();
  }

  /** All slots. */
  values(): Iterable<RunSlot> {
    return this.#byWorkflowId.values();
  }

  /** The slot of a run that is not parked, if this is still the run. */
  get(name: RunName): RunSlot | undefined {
    const slot = this.#byWorkflowId.get(name.workflowId);
    return slot?.run.runNumber === name.runNumber ? slot : undefined;
  }

  /** The same, with a new one for a parked run that something is to happen to. */
  wake(name: RunName): RunSlot | undefined {
    const known = this.get(name);
    if (known !== undefined) return known;
    const run = this.active(name);
    if (run === undefined) return undefined;
    // What was pending when the run was parked is in the state.
    return this.add(run, run.parkedThrough ?? Infinity);
  }

  /** Makes the slot of an active run; see {@link RunSlot.oldThrough}. */
  add(run: ActiveRun, oldThrough: number = Infinity): RunSlot {
    const slot = new RunSlot(run);
    slot.oldThrough = oldThrough;
    this.#byWorkflowId.set(run.workflowId, slot);
    return slot;
  }

  /** The run of a slot is blocked on this node. */
  nowBlocked(slot: RunSlot): void {
    this.#blocked.add(slot);
  }

  /** Runs that are blocked on this node. */
  *blocked(): Iterable<ActiveRun> {
    for (const slot of this.#blocked) {
      if (this.get(slot.run) === slot && slot.executor?.state === "blocked") yield slot.run;
      else this.#blocked.delete(slot);
    }
  }

  /** Forgets the slot of a run that has ended. */
  remove(slot: RunSlot): void {
    this.#byWorkflowId.delete(slot.run.workflowId);
  }

  /** Forgets the slot of a run that is parked, and that nothing here is waiting for. */
  maybeSleep(slot: RunSlot | undefined): void {
    if (slot?.isEmpty === true && isParked(slot.run)) this.remove(slot);
  }

  /** Forgets all, because the state has been replaced, and gives what was active and had a slot. */
  clear(): { readonly slots: readonly RunSlot[]; readonly runs: readonly ActiveRun[] } {
    const slots = [...this.#byWorkflowId.values()];
    const runs = this.#isCleared ? [] : [...this.#runs.activeRuns()];
    this.#byWorkflowId.clear();
    this.#blocked.clear();
    this.#isCleared = true;
    return { slots, runs };
  }
}

// CrashLoopRecovery brings runs back into memory one at a time, after a node has ended uncleanly more than once: each is named
// durably before its function is called, so that the one that ends the process again is known at the next start.
//
// Invariant: while a run is named, no other run comes into memory.

/** What it stands on. */
interface CrashLoopRecoveryOptions {
  readonly scheduler: Scheduler;
  /** True for a run that comes back behind all others. */
  readonly isAccused: (run: RunName) => boolean;
  /** Names the run that comes back now; null when all have. */
  readonly hydrating: (run: RunName | null) => void;
  /** Brings a run back; its slot tells when it has settled. */
  readonly hydrate: (slot: RunSlot) => void;
  /** False once the run has ended. */
  readonly isActive: (slot: RunSlot) => boolean;
  /** All that waited have come back. */
  readonly done: () => void;
}

/** Runs that wait for their turn to come back. */
export class CrashLoopRecovery {
  readonly #options: CrashLoopRecoveryOptions;
  readonly #waiting = new Set<RunSlot>();
  readonly #last = new Set<RunSlot>();
  #isUnderWay = false;
  /** The run that is named. */
  #current: RunSlot | null = null;

  constructor(options: CrashLoopRecoveryOptions) {
    this.#options = options;
  }

  /** Adds a run, unless it waits already. */
  add(slot: RunSlot): void {
    // It is replayed before it has settled: behind itself in the line it would wait for ever.
    if (slot === this.#current) {
      this.#options.hydrate(slot);
      return;
    }
    (this.#options.isAccused(slot.run) ? this.#last : this.#waiting).add(slot);
    slot.isReturning = true;
    if (this.#isUnderWay) return;
    this.#isUnderWay = true;
    this.#later();
  }

  #later(): void {
    this.#options.scheduler.setImmediate(() => {
      this.#next();
    });
  }

  #next(): void {
    const { hydrating, hydrate, isActive, done } = this.#options;
    for (const slot of this.#waiting.size > 0 ? this.#waiting : this.#last) {
      this.#waiting.delete(slot);
      this.#last.delete(slot);
      slot.isReturning = false;
      if (!isActive(slot)) continue;
      hydrating(slot.run);
      this.#current = slot;
      slot.onSettled ??= [];
      slot.onSettled.push({
        through: slot.run.lastSeq,
        tell: () => {
          this.#current = null;
          this.#later();
        },
      });
      hydrate(slot);
      return;
    }
    if (this.#last.size > 0) {
      this.#later();
      return;
    }
    hydrating(null);
    done();
  }
}
