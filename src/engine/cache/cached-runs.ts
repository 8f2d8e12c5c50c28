/**
 * CachedRuns hydrates runs into memory and evicts them. Its helpers are here too: Hydration and
 * CrashLoopRecovery.
 *
 * An evicted run is woken by its next event, a due retry or the start of an attempt, and then waits
 * in WakeQueue until the cache has room. If a caller or a worker needs the run, it is hydrated at
 * once. A run whose definition is missing keeps a slot without an executor, where the registration
 * of that definition finds it. A new run gets its executor at once, unless memory is short: then it
 * waits there too. So does a run that has doubled in size since it was loaded, before its next
 * event lets it start further steps.
 *
 * Reading a suspended run must not change it. If new code would go another way from where it
 * sleeps, the run answers its readers and is evicted again before anything is dispatched. Otherwise
 * a look at the dashboard could charge a customer.
 *
 * A blocked run is evicted like an idle one. Its slot keeps the error, and nothing but a retry or
 * new code loads it again.
 *
 * Hydration notes the newest seq s, reads events 0 to s, and buffers the events that arrive
 * meanwhile, so the function gets every event once, in order. Invariant: a run has at most one
 * executor; a dropped one has no effect.
 *
 * Terms: a run is anchored if nothing is in flight and the state knows all its pending operations
 * (eviction.ts). A slot has settled when its function has consumed its events, or cannot. A
 * follower's function is guessing if it has passed a marker before the leader's answer was
 * recorded. The guard suspects runs of having crashed or hung the process, and those are blocked
 * instead of executed.
 */
import { WorkflowStuckError } from "../../errors/index.ts";
import type { ActiveRun, RunStartedEffect } from "../../machine/base/effects.ts";
import { encodeCommand } from "../../model/commands/command.ts";
import { isPublished } from "../../model/commands/published.ts";
import type { RunEvent } from "../../model/runs/history-event.ts";
import { decodeRunEvents } from "../../model/runs/run-record.ts";
import {
  historyKey,
  historyOf,
  parseHistoryKey,
  type RunName,
} from "../../model/state/state-keys.ts";
import type { KeyRange, StateReader } from "../../model/state/state-reader.ts";
import { readRow, readValue } from "../../model/state/state-rows.ts";
import { invariant } from "../../util/base/assert.ts";
import { Fifo } from "../../util/collections/fifo.ts";
import { objectBytesOf } from "../../util/system/heap.ts";
import type { Scheduler } from "../../util/system/scheduler.ts";
import { TaskGroup } from "../../util/system/task-group.ts";
import type { Awaited } from "../attempt/awaited-runs.ts";
import { shrinkError } from "../execution/checks/call-site.ts";
import { RunExecutor } from "../execution/executor.ts";
import type { ExecutorOwner } from "../execution/executor-owner.ts";
import type { Operation } from "../execution/operations/operation.ts";
import type { RegisteredWorkflow } from "../execution/operations/registry.ts";
import type { Dispatcher } from "../leader/dispatcher.ts";
import { hasStepOnWorker } from "../leader/placement/inherited-steps.ts";
import { conditionNamesNote } from "../leader/runs/condition-names.ts";
import { evictedStepsOf } from "../leader/steps/backlog.ts";
import { NO_OWNER } from "../leader/tasks/proposals.ts";
import type { RunSlot } from "../leader/tasks/run-slot.ts";
import type { EngineOptions } from "./engine-options.ts";
import { Eviction, isAnchored, isRecordedAsSuspended } from "./eviction.ts";
import type { RunSlots } from "./run-slots.ts";
import { WakeQueue, type WakeReason } from "./wake-queue.ts";

interface CachedRunsOptions extends EngineOptions {
  readonly owner: ExecutorOwner;
  readonly dispatcher: Dispatcher;
  readonly slots: RunSlots;
}

const EVICTED: Error = new Error("the run was evicted from the cache");
const STALLED =
  "runs wait for memory: the cached runs are at maxResidentRuns or maxResidentBytes, and none can be evicted";
const NEW_RUNS_WAIT =
  "new runs wait for memory: the cached runs exceed maxResidentRuns or maxResidentBytes, and the heap is more than two thirds full; limit the runs with a `queue`, or their steps with `stepConcurrency`";

/**
 * Creates every executor of an active run on this node, and drops it for an eviction or a replay.
 */
export class CachedRuns {
  readonly #options: CachedRunsOptions;
  readonly #hydration: Hydration;
  readonly #eviction: Eviction;
  /**
   * Set after repeated crashes, while runs are hydrated one at a time to find the one that causes
   * them; otherwise null.
   */
  #recovery: CrashLoopRecovery | null = null;
  readonly #woken: WakeQueue;
  #hasWarnedOfNewRuns = false;
  #isClusterHeld = false;
  #stopped = false;

  constructor(options: CachedRunsOptions) {
    this.#options = options;
    const { log, state, settings, housekeeping, onFatal } = options;
    const { idleEvictionMs, maxResidentRuns, maxResidentBytes, hydrationsMax } = settings;
    this.#eviction = new Eviction({
      scheduler: housekeeping,
      idleEvictionMs,
      maxResidentRuns,
      maxResidentBytes: maxResidentBytes ?? Infinity,
      heap: settings.heap,
      isLeader: () => options.dispatcher.term !== null,
      isAnchored: (slot) => this.#mayEvict(slot),
      evict: (slot) => {
        this.#evict(slot);
      },
      trimmed: () => this.#woken.next(),
    });
    this.#woken = new WakeQueue({
      scheduler: options.scheduler,
      cache: this.#eviction,
      replayBytesMax: (maxResidentBytes ?? Infinity) / 10,
      slotOf: (run) => options.slots.get(run),
      hydrate: (slot) => {
        if (options.guard.isRecovering) this.#recovery ??= this.#crashLoopRecovery();
        this.hydrate(slot);
      },
      isDraining: () => options.dispatcher.isDraining,
      isDispatching: () => options.dispatcher.term !== null && !this.#isClusterHeld,
      loadAwaited: () => {
        this.#loadAwaited(options.awaitedRuns.list());
        for (const nodeId of options.dispatcher.workers.busyNodeIds)
          void options.awaitedOn(nodeId).then(this.#loadAwaited).catch(onFatal);
      },
      stalled: ({ workflowName }, waiting) => {
        options.logger.warn({ workflowName, waiting, maxResidentRuns, maxResidentBytes }, STALLED);
      },
    });
    this.#hydration = new Hydration({
      state,
      group: log.group,
      scheduler: options.scheduler,
      concurrencyMax: hydrationsMax,
      keyedEventsMax: settings.keyedEventsMax ?? 0,
      onError: onFatal,
    });
    if (options.guard.isRecovering) this.#recovery = this.#crashLoopRecovery();
  }

  /**
   * Number of runs that count towards `maxResidentRuns`, which includes those whose history is
   * being read.
   */
  get size(): number {
    return this.#eviction.size;
  }

  get isStopped(): boolean {
    return this.#stopped;
  }

  definitionOf({ run }: Pick<RunSlot, "run">): RegisteredWorkflow | undefined {
    return this.#options.registry.get(run.workflowName, run.workflowVersion);
  }

  /**
   * True if a run waits for its definition: this node lacks it, and so does the leader. While there
   * is no leader, any other member counts.
   */
  awaitsDefinition(run: ActiveRun): boolean {
    if (this.definitionOf({ run }) !== undefined) return false;
    const { steps, dispatcher } = this.#options;
    if (steps === undefined || dispatcher.term !== null) return true;
    const definition = { name: run.workflowName, version: run.workflowVersion };
    // The state still lists the workflows of this node's previous process, so those of the others
    // may be out of date too.
    if (isPublished(steps.workflowsOf(dispatcher.nodeId), definition)) return true;
    const others = steps.members().members.filter(({ nodeId }) => nodeId !== dispatcher.nodeId);
    const leader = others.filter(({ replicaId }) => replicaId === steps.replicaId());
    return !(leader.length > 0 ? leader : others).some(({ nodeId }) =>
      isPublished(steps.workflowsOf(nodeId), definition),
    );
  }

  /**
   * Creates the executor of a run that was just started. Returns null if its definition is not
   * registered. Also returns null if the guard suspects the run or is recovering from crashes: the
   * start may be an entry that is applied again, whose first turn crashed the node, so the run must
   * go through the precautions of `hydrate`. And it returns null if the run has to wait for memory.
   */
  start(slot: RunSlot, { event, isContinuation }: RunStartedEffect): RunExecutor | null {
    const { guard, dispatcher, slots } = this.#options;
    weighInput(slot, event);
    const parent = event.command.type === "RunStart" ? event.command.parent : undefined;
    if (parent !== undefined) slot.depth = (slots.get(parent)?.depth ?? 0) + 1;
    const registered = this.definitionOf(slot);
    if (registered === undefined || guard.suspicionOf(slot.run) !== null) return null;
    if (guard.isRecovering) {
      this.#recovery ??= this.#crashLoopRecovery();
      return null;
    }
    if (isContinuation) this.#woken.continued(slot);
    else if (this.#eviction.isShortOfMemory || this.#woken.hasNewRunsLike(slot)) {
      this.#waitForHeap(slot);
      return null;
    }
    slot.progress.started(dispatcher.term !== null);
    return this.#executor(slot, registered);
  }

  /** Marks a run as waiting for room in the heap. The leader warns of the first. */
  #waitForHeap(slot: RunSlot): void {
    slot.waitsForHeap = true;
    if (this.#hasWarnedOfNewRuns || this.#options.dispatcher.term === null) return;
    this.#hasWarnedOfNewRuns = true;
    const { workflowName } = slot.run;
    const { maxResidentRuns, maxResidentBytes, heap } = this.#options.settings;
    const limits = { maxResidentRuns, maxResidentBytes, heapBytesMax: heap?.bytesMax() };
    this.#options.logger.warn({ workflowName, cachedRuns: this.size, ...limits }, NEW_RUNS_WAIT);
  }

  /**
   * Hydrates a run at once, for a caller or a worker, unless it is cached, is being hydrated, is
   * blocked, or has no definition.
   */
  hydrate(slot: RunSlot): void {
    if (!this.#mayHydrate(slot)) return;
    if (this.#recovery === null) this.#hydrate(slot);
    else this.#recovery.add(slot);
  }

  /**
   * Like `hydrate`, for a caller that only reads the run. Returns its slot; undefined if it is not
   * active.
   */
  read(run: RunName): RunSlot | undefined {
    const { slots } = this.#options;
    const isAsleep = slots.isAsleep(run);
    const slot = slots.wake(run);
    if (slot === undefined) return undefined;
    slot.isOnlyRead ||= isAsleep;
    this.hydrate(slot);
    return slot;
  }

  /** Evicts a run that has only been read, and leaves it suspended. */
  putBack(slot: RunSlot): void {
    this.#eviction.left(slot);
    this.#woken.left(slot);
    slot.dropExecutor();
    slot.progress.becomeEvicted(slot.run.lastSeq);
    abandonTasks(slot);
    this.#options.slots.maybeSleep(slot);
  }

  /**
   * Like `hydrate`, but the run waits until the cache has room, so that a burst of woken runs
   * cannot exhaust the memory.
   */
  hydrateSoon(slot: RunSlot, reason: WakeReason = "event"): void {
    this.#endRead(slot);
    if (!this.#mayHydrate(slot)) return;
    slot.progress.becomeBacklog();
    slot.releaseRunId();
    this.#enqueue(slot, reason);
    this.#woken.next();
  }

  /**
   * Called when a run has work to do. If a mere read has blocked it, it gets the replay that it
   * would have had without that read. The application may not have been ready at the time.
   */
  #endRead(slot: RunSlot): void {
    if (slot.isOnlyRead && slot.blockedBy !== null) {
      slot.dropExecutor();
      slot.progress.becomeDropped(null);
    }
    slot.isOnlyRead = false;
  }

  #mayHydrate(slot: RunSlot): boolean {
    if (!slot.progress.isEvicted || slot.blockedBy !== null || this.#stopped) return false;
    return this.definitionOf(slot) !== undefined;
  }

  #enqueue(slot: RunSlot, reason: WakeReason): void {
    // A step that still runs on a worker counts towards the limits of its step queues, and only the
    // run's function knows which queues those are. So that run skips the line.
    if (reason === "backlog" && hasStepOnWorker(slot.run)) this.hydrate(slot);
    else this.#woken.add(slot, reason);
  }

  /**
   * Hydrates runs that running steps wait for, although the cache is full. Otherwise there would be
   * a deadlock, because the waiting step keeps its own run in the cache. To bound the excess, a
   * step gets one run, and only if none of its awaited runs is loaded.
   */
  readonly #loadAwaited = (awaited: Awaited): void => {
    const { runs, slots } = this.#options;
    for (const ids of awaited) {
      const all = ids
        .flatMap((id) => runs.activeRun(id) ?? [])
        .flatMap((run) => slots.get(run) ?? []);
      const next = all.find(waitsForMemory);
      if (next !== undefined && all.every(({ progress }) => progress.isEvicted)) this.hydrate(next);
    }
  };

  /**
   * False once the run has ended or a snapshot has replaced its slot, either of which can happen
   * while it waits to be hydrated.
   */
  readonly #isActive = (slot: RunSlot): boolean => this.#options.slots.get(slot.run) === slot;

  /**
   * Queues the runs of the backlog, oldest first, just before this node starts to dispatch steps. A
   * younger cached run whose steps wait for a worker is evicted and queued too, because its steps
   * would otherwise overtake the older ones. The caller must then call `replayNext`.
   */
  queueBacklog(slots: Iterable<RunSlot>, isClusterHeld: boolean): void {
    this.#isClusterHeld = isClusterHeld;
    this.#woken.clear("backlog");
    let hasBacklog = false;
    for (const slot of slots) {
      if (hasBacklog && this.#mayEvict(slot) && !this.#isAnchored(slot)) {
        this.#eviction.left(slot);
        this.#evict(slot);
      }
      if (slot.progress.state !== "backlog") continue;
      hasBacklog = true;
      this.#enqueue(slot, "backlog");
    }
  }

  /**
   * Hydrates as many waiting runs as there is room for. Called when dispatching starts or resumes.
   */
  replayNext(): void {
    this.#woken.next();
  }

  /**
   * Gives a run the definition that was just registered. If that replaces one, as in development, a
   * cached run is replayed with it.
   */
  definitionAdded(slot: RunSlot): void {
    const { executor } = slot;
    if (executor === null) {
      if (slot.blockedBy !== null) this.#options.guard.clearSuspicion(slot.run);
      slot.blockedBy = null;
      this.hydrateSoon(slot, "backlog");
    } else if (slot.blockedBy !== null) this.retry(slot);
    else if (executor.call.ending === null) this.replay(slot, executor);
  }

  /** Retries a run that is blocked on this node, from the beginning of its history. */
  retry(slot: RunSlot): void {
    this.#options.guard.clearSuspicion(slot.run);
    if (slot.blockedBy === null) return;
    slot.dropExecutor();
    slot.progress.becomeDropped(null);
    this.hydrate(slot);
  }

  #crashLoopRecovery(): CrashLoopRecovery {
    const { guard, scheduler } = this.#options;
    return new CrashLoopRecovery({
      scheduler,
      isActive: this.#isActive,
      isBlamed: (run) => guard.isBlamed(run),
      hydrating: (run) => {
        if (!this.#stopped) guard.hydrating(run);
      },
      hydrate: (slot) => {
        this.#hydrate(slot);
      },
      done: () => {
        this.#recovery = null;
      },
    });
  }

  #hydrate(slot: RunSlot): void {
    const { run, progress } = slot;
    const { dispatcher } = this.#options;
    const registered = this.definitionOf(slot);
    if (registered === undefined || slot.executor !== null || this.#stopped) return;
    slot.waitsForHeap = false;
    const { workflowId } = run;
    const suspicion = this.#options.guard.suspicionOf(run);
    if (suspicion !== null) {
      progress.started(false);
      this.#executor(slot, registered).block(new WorkflowStuckError({ workflowId, suspicion }));
      // It gets no turn, and must not count as loading permanently.
      this.#eviction.active(slot);
      return;
    }
    slot.buffered = [];
    this.#eviction.entered(slot);
    progress.becomeHydrating(run, dispatcher.term !== null);
    const through = run.lastSeq;
    const isRequested = (): boolean => !this.#stopped && this.#isActive(slot);
    const onRead = (events: readonly RunEvent[]): void => {
      // A whole batch is applied before its effects are handled, so an event can be both in the
      // history that was read and in the buffer. Skip those, or the function would get them twice.
      const later = (slot.buffered ?? []).filter(({ seq }) => seq > through);
      slot.buffered = null;
      weighInput(slot, events[0]);
      // Look the definition up again, because a code reload may have replaced it during the read.
      const executor = this.#executor(slot, this.definitionOf(slot) ?? registered);
      progress.hydrated(run, dispatcher.term !== null);
      for (const event of events) executor.append(event);
      for (const event of later) executor.append(event);
    };
    this.#hydration.read({ run, through, isRequested, onRead });
  }

  /**
   * Reads the history of a run without loading the run. Returns null if `isRequested` turns false
   * first, or the read is dropped.
   */
  readHistory(run: ActiveRun, isRequested: () => boolean): Promise<readonly RunEvent[] | null> {
    if (this.#stopped) return Promise.resolve(null);
    return new Promise((onRead) => {
      const request = { run, through: run.lastSeq, onRead, onDropped: () => onRead(null) };
      this.#hydration.read({ ...request, isRequested: () => !this.#stopped && isRequested() });
    });
  }

  /**
   * Passes an event, such as a signal, to the run's executor. An evicted run is hydrated, which
   * reads the event too.
   */
  append(slot: RunSlot, event: RunEvent): void {
    this.#endRead(slot);
    const { run, executor, progress } = slot;
    if (slot.buffered !== null) slot.buffered.push(event);
    else if (executor !== null && this.#mustWaitAfterGrowth(slot, event)) {
      this.#eviction.left(slot);
      this.#woken.left(slot);
      slot.dropExecutor();
      progress.becomeBacklog();
      progress.woken(run, event);
      this.#waitForHeap(slot);
      this.hydrateSoon(slot, "growth");
    } else if (executor !== null) {
      this.#eviction.grew(slot);
      progress.appended(run, event);
      executor.append(event);
    } else {
      progress.woken(run, event);
      // The event of an operation shows a follower that the leader executes the run.
      if ("key" in event.command) slot.waitsForHeap = false;
      // An update does not wait for room in the cache, because its caller is waiting for the
      // handler's answer.
      if (event.command.type === "Update") this.hydrate(slot);
      else this.hydrateSoon(slot, slot.waitsForHeap && event.seq === 0 ? "start" : "event");
    }
  }

  /**
   * True if a run has doubled in size since it was loaded, its own workflow makes memory short, and
   * the event ends all that the run had in flight. This is the only moment to evict it: its next
   * step would keep it in memory. Doubling bounds the cost of its replays by twice that of its
   * history.
   */
  #mustWaitAfterGrowth(slot: RunSlot, { command }: RunEvent): boolean {
    if (slot.tasks.size > 0 || !this.#eviction.hasDoubled(slot)) return false;
    if (command.type === "Update" || !this.#eviction.isShortBecauseOf(slot)) return false;
    const { log, runs } = this.#options;
    const isExempt = (_: RunSlot, { key }: Operation): boolean =>
      "key" in command && command.key === key;
    const now = log.machineTimeNow();
    return slot.onSettled === null && isAnchored(slot, { now, runs, isExempt });
  }

  /** Called after each turn of a run, so that the run is not evicted as idle. */
  active(slot: RunSlot): void {
    this.#eviction.active(slot);
  }

  /**
   * With `replay: "always"`, replays the run after each new event, so that nondeterministic code
   * shows at once.
   */
  maybeReplay(slot: RunSlot, executor: RunExecutor): void {
    if (this.#options.settings.replay !== "always" || executor.call.ending !== null) return;
    if (executor.state !== "idle" || executor.consumedThrough <= slot.progress.hydratedThrough)
      return;
    this.replay(slot, executor);
  }

  /**
   * Discards the executor and replays the whole history. Log lines of the events that it had
   * consumed are not written again.
   */
  replay(slot: RunSlot, executor: RunExecutor): void {
    const logFrom = executor.consumedThrough + 1;
    slot.dropExecutor();
    slot.progress.becomeDropped(logFrom);
    this.hydrate(slot);
  }

  /**
   * Notes why a run is blocked, and frees its part of the reserve. If it may make foreign awaits,
   * that is long after it has settled.
   */
  blocked(slot: RunSlot, error: Error): void {
    slot.blockedBy = error;
    this.#options.slots.nowBlocked(slot);
    this.#woken.left(slot);
  }

  /** Forgets a run that has ended, and gives its room in the cache to the runs that wait. */
  ended(slot: RunSlot): void {
    this.#options.guard.clearSuspicion(slot.run);
    this.#eviction.left(slot);
    this.#woken.left(slot);
    this.#woken.next();
  }

  /**
   * Drops all executors and queued history reads, because they belong to a state that a snapshot
   * has replaced.
   */
  clear(slots: readonly RunSlot[]): void {
    const { dispatcher } = this.#options;
    invariant(dispatcher.term === null, "the state was replaced under a leader");
    this.#hydration.clear();
    this.#woken.clear();
    for (const slot of slots) {
      this.#eviction.left(slot);
      this.#woken.left(slot);
      slot.dropExecutor();
      slot.progress.becomeDropped(null);
    }
  }

  /** Stops hydration and eviction, and waits for the reads in flight. Idempotent. */
  async close(): Promise<void> {
    this.#stopped = true;
    this.#eviction.stop();
    this.#woken.clear();
    await this.#hydration.close();
  }

  #executor(slot: RunSlot, { fn, steps }: RegisteredWorkflow): RunExecutor {
    invariant(slot.executor === null, "a run gets a second executor");
    const { owner } = this.#options;
    const { run, runId, progress } = slot;
    const executor = new RunExecutor({ run, runId, progress, fn, owner, steps });
    slot.executor = executor;
    this.#eviction.entered(slot);
    return executor;
  }

  #isAnchored(slot: RunSlot): boolean {
    const { log, runs } = this.#options;
    if (slot.executor?.patches?.isGuessing === true) return false;
    return isAnchored(slot, { now: log.machineTimeNow(), runs });
  }

  /**
   * True if the run is anchored, apart from steps that wait for a worker or a step queue. An idle
   * run that is guessing may go too, because the leader's answer may never be recorded, and the run
   * would then stay cached permanently. A blocked run stays while a marker of it is undecided,
   * because the next election replays it.
   */
  #mayEvict(slot: RunSlot): boolean {
    const { log, runs } = this.#options;
    if (slot.executor?.patches?.isGuessing === true)
      return slot.closures === 0 && slot.executor.state === "idle";
    if (slot.blockedBy !== null)
      return (
        slot.closures + slot.tasks.size === 0 && slot.executor?.patches?.hasUnrecorded !== true
      );
    return isAnchored(slot, { now: log.machineTimeNow(), runs, isExempt: this.#isOnlyQueued });
  }

  readonly #isOnlyQueued = (slot: RunSlot, step: Operation): boolean =>
    this.#options.dispatcher.isOnlyQueued(slot, step);

  /**
   * Evicts a run. Unless it is blocked, it is suspended if the state knows all its pending
   * operations, and otherwise joins the backlog.
   */
  #evict(slot: RunSlot): void {
    const { run, executor, blockedBy } = slot;
    if (executor === null) return;
    invariant(slot.closures === 0, "a run is evicted while one of its steps runs here");
    this.#woken.left(slot);
    if (blockedBy !== null) {
      slot.dropExecutor();
      slot.progress.becomeDropped(null);
      slot.releaseRunId();
      shrinkError(blockedBy);
      slot.blockedBy = blockedBy;
      return;
    }
    const { dispatcher, proposals } = this.#options;
    const isBacklog = !this.#isAnchored(slot);
    const seq = run.pauseSeq ?? run.lastSeq;
    // A run that is still dealing with a throw is not recorded as suspended, because a replay that
    // throws where the run was suspended is taken to have diverged
    // (execution/code-changes/open-throws.ts).
    const isFailing = executor.call.throws?.isUnrecorded === true;
    const names = isBacklog ? null : conditionNamesNote(slot, executor, seq);
    if (isBacklog) dispatcher.backlog.add(slot);
    slot.dropExecutor();
    if (isBacklog) slot.progress.becomeBacklog();
    else slot.progress.becomeEvicted(seq);
    abandonTasks(slot);
    if (isBacklog) {
      slot.releaseRunId();
      return;
    }
    const { workflowId } = run;
    if (dispatcher.term !== null && !isFailing && !isRecordedAsSuspended(run)) {
      const suspension = { type: "RunSuspended", workflowId, runId: slot.runId, seq } as const;
      for (const command of names === null ? [suspension] : [names, suspension])
        proposals.propose(encodeCommand(command), dispatcher.term, "engine", NO_OWNER);
    }
    this.#options.slots.maybeSleep(slot);
  }
}

/**
 * True if only the full cache keeps a run from continuing. Loading does not help a run that has no
 * new event and whose steps all wait for a worker or a step queue.
 */
function waitsForMemory(slot: RunSlot): boolean {
  const steps = [...evictedStepsOf(slot)];
  const isQueued = steps.length > 0 && steps.every(({ placement }) => placement.isWaiting);
  return slot.progress.state === "backlog" && (slot.isWoken || !isQueued);
}

function abandonTasks(slot: RunSlot): void {
  for (const task of slot.tasks.values()) task.abandon(EVICTED);
  slot.removeAllTasks();
}

/** Notes how much heap the input in a run's first event takes. */
function weighInput(slot: RunSlot, first: RunEvent | undefined): void {
  if (first?.command.type === "RunStart")
    slot.inputObjectBytes = objectBytesOf(first.command.input);
}

interface HydrationRequest {
  readonly run: ActiveRun;
  readonly through: number;
  /** False once the run has ended, after which its history may be deleted. */
  readonly isRequested: () => boolean;
  readonly onRead: (events: readonly RunEvent[]) => void;
  /** Called instead of `onRead` if the history is not delivered. */
  readonly onDropped?: () => void;
}

/** Reads by key are synchronous, so after this many, hydration yields to the event loop. */
const KEYED_READS_MAX = 512;

/**
 * Hydration reads the histories of runs for replay, a few at a time.
 *
 * Invariant: it delivers the whole history, contiguous from seq 0 through the requested seq.
 */
export class Hydration {
  readonly #state: StateReader;
  readonly #scheduler: Scheduler;
  readonly #group: number;
  readonly #concurrencyMax: number;
  readonly #keyedEventsMax: number;
  readonly #tasks: TaskGroup;
  #waiting = new Fifo<HydrationRequest>();
  #reading = 0;
  #keyedReads = 0;
  #pause: Promise<void> | null = null;

  constructor(options: {
    state: StateReader;
    scheduler: Scheduler;
    group: number;
    concurrencyMax: number;
    keyedEventsMax: number;
    onError: (error: unknown) => void;
  }) {
    this.#state = options.state;
    this.#scheduler = options.scheduler;
    this.#group = options.group;
    this.#concurrencyMax = options.concurrencyMax;
    this.#keyedEventsMax = options.keyedEventsMax;
    this.#tasks = new TaskGroup(options.onError);
  }

  /**
   * Queues a read of events 0 to `through`. `onRead` is never called if `isRequested` turns false
   * first.
   */
  read(request: HydrationRequest): void {
    this.#waiting.add(request);
    this.#next();
  }

  /** Drops the queued requests, because the state has been replaced. */
  clear(): void {
    const waiting = this.#waiting;
    this.#waiting = new Fifo();
    for (let one = waiting.take(); one !== undefined; one = waiting.take()) one.onDropped?.();
  }

  /** Drops the queued requests and waits for the reads in flight. */
  async close(): Promise<void> {
    this.clear();
    await this.#tasks.close();
  }

  #next(): void {
    while (this.#reading < this.#concurrencyMax) {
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

  async #read({ run, through, isRequested, onRead, onDropped }: HydrationRequest): Promise<void> {
    if (this.#keyedReads >= KEYED_READS_MAX) await this.#nextIteration();
    if (!isRequested()) return onDropped?.();
    let events = await (through < this.#keyedEventsMax
      ? this.#eventsByKey(run, through)
      : this.#eventsIn(historyOf(run, { through })));
    // If the run has ended meanwhile, its history may have been packed into the row of its last
    // event, beyond `through`. Read that.
    if (events.length === 0) events = (await this.#eventsIn(historyOf(run))).slice(0, through + 1);
    if (!isRequested()) return onDropped?.();
    invariant(
      events.length === through + 1,
      `run ${run.runNumber} of ${run.workflowId} has ${events.length} events, expected ${through + 1}`,
    );
    onRead(events);
  }

  #nextIteration(): Promise<void> {
    return (this.#pause ??= new Promise((resolve) => {
      this.#scheduler.setImmediate(() => {
        this.#pause = null;
        this.#keyedReads = 0;
        resolve();
      });
    }));
  }

  /**
   * Reads a short history row by row, which is faster than a scan. Returns no events if a row is
   * missing; the caller then scans.
   */
  async #eventsByKey(run: ActiveRun, through: number): Promise<RunEvent[]> {
    const events: RunEvent[] = [];
    for (let seq = 0; seq <= through; seq += 1) {
      this.#keyedReads += 1;
      const decoded = readValue(this.#state, historyKey(run, seq), (value) =>
        decodeRunEvents(seq, value, { group: this.#group, index: seq }),
      );
      if (decoded === undefined) return [];
      events.push(...decoded);
    }
    return events;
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

interface CrashLoopRecoveryOptions {
  readonly scheduler: Scheduler;
  /**
   * True if the last crash happened while this run was hydrated. That may be a coincidence, so it
   * goes last, to find out.
   */
  readonly isBlamed: (run: RunName) => boolean;
  /**
   * Records durably which run is hydrated next, so that a crash can be traced to it. Called with
   * null after the last run.
   */
  readonly hydrating: (run: RunName | null) => void;
  /** Starts to hydrate a run. The next run follows when this slot has settled. */
  readonly hydrate: (slot: RunSlot) => void;
  /** False for a run that has ended while it was queued, which is then skipped. */
  readonly isActive: (slot: RunSlot) => boolean;
  /** Called when all queued runs are hydrated. */
  readonly done: () => void;
}

/**
 * CrashLoopRecovery hydrates runs one at a time after repeated unclean exits of the node. Each run
 * is recorded durably before its function is called, so that the next start knows which one crashed
 * the process.
 *
 * Invariant: while a run is recorded, no other run is hydrated.
 */
export class CrashLoopRecovery {
  readonly #options: CrashLoopRecoveryOptions;
  readonly #waiting = new Set<RunSlot>();
  readonly #last = new Set<RunSlot>();
  #isRunning = false;
  /** The run that is being hydrated, and that a crash would be blamed on; null between two runs. */
  #current: RunSlot | null = null;

  constructor(options: CrashLoopRecoveryOptions) {
    this.#options = options;
  }

  /** Adds a run, unless it is already queued. */
  add(slot: RunSlot): void {
    // The current run needs another replay before it has settled. That starts at once, because the
    // queue moves only when this run settles, so the run would wait for itself.
    if (slot === this.#current) {
      this.#options.hydrate(slot);
      return;
    }
    (this.#options.isBlamed(slot.run) ? this.#last : this.#waiting).add(slot);
    slot.isRecovering = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#scheduleNext();
  }

  #scheduleNext(): void {
    this.#options.scheduler.setImmediate(() => {
      this.#next();
    });
  }

  #next(): void {
    invariant(this.#current === null, "two runs are recovered at the same time");
    const { hydrating, hydrate, isActive, done } = this.#options;
    for (const slot of this.#waiting.size > 0 ? this.#waiting : this.#last) {
      this.#waiting.delete(slot);
      this.#last.delete(slot);
      slot.isRecovering = false;
      if (!isActive(slot)) continue;
      hydrating(slot.run);
      this.#current = slot;
      slot.onSettled ??= [];
      slot.onSettled.push({
        through: slot.run.lastSeq,
        notify: () => {
          this.#current = null;
          this.#scheduleNext();
        },
      });
      hydrate(slot);
      return;
    }
    if (this.#last.size > 0) {
      this.#scheduleNext();
      return;
    }
    hydrating(null);
    done();
  }
}
