/**
 * WorkflowEngine runs the active runs of one group on this node: it gives applied history to their executors, keeps
 * their timers, hydrates them after a start, and drives what is pending while this node leads.
 *
 * Everything it knows follows from state and effects; whatever is lost with the process is read again.
 */
import { RuntimeClosedError } from "../errors/index.ts";
import type { ActiveRun, Effect } from "../machine/effects.ts";
import { mayTryAgain } from "../machine/pauses.ts";
import type { RunName } from "../model/state-keys.ts";
import type { StepReports } from "../model/step-messages.ts";
import type { Logger } from "../util/logger.ts";
import type { Scheduler, TimerHandle } from "../util/scheduler.ts";
import { AppliedEffects } from "./cache/applied-effects.ts";
import { CachedRuns, RunSlots } from "./cache/cached-runs.ts";
import type { EngineListener, EngineOptions, EngineSettings } from "./cache/engine-options.ts";
import { isParked } from "./cache/eviction.ts";
import { type Asked, askRun, RunStatusReader } from "./cache/run-status.ts";
import { Dispatcher } from "./dispatch/dispatcher.ts";
import type { RunSlot } from "./dispatch/run-slot.ts";
import type { StepDependencies } from "./dispatch/step-link.ts";
import { StepTurn } from "./dispatch/step-turn.ts";
import type { WorkerSettings } from "./dispatch/workers.ts";
import {
  type ExecutorHost,
  RunExecutor,
  type RunWarning,
  type TurnWork,
} from "./execution/executor.ts";
import { watchRejections } from "./execution/rejection-watch.ts";
import type { RunGuard } from "./execution/run-guard.ts";
import { TurnQueue } from "./execution/turn-queue.ts";
import type { DeterminismMismatch } from "./execution/verification.ts";
import { AssignedSteps } from "./worker/assigned-steps.ts";

export type {
  EngineListener,
  EngineOptions,
  EngineSettings,
} from "./cache/engine-options.ts";

/** The runs of one group on this node. */
export class WorkflowEngine implements ExecutorHost {
  /** What this node does for leaders elsewhere; null when there are no other nodes. */
  readonly assigned: AssignedSteps | null;
  readonly settings: EngineSettings;
  /** How runs stand on this node. */
  readonly runStatus: RunStatusReader;
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  readonly #userLogger: Logger;
  readonly #listener: EngineListener;
  readonly #guard: RunGuard;
  readonly #turns: TurnQueue;
  readonly #dispatcher: Dispatcher;
  readonly #residents: CachedRuns;
  readonly #slots: RunSlots;
  readonly #effects: AppliedEffects;
  readonly #stopWatching: () => void;
  /** What executors wait for; a node that stops leaves none behind. */
  readonly #delays = new Set<TimerHandle>();
  /** Suspect runs of a state that was replaced: the new one may know that they have ended. */
  #formerSuspects: RunName[] = [];
  #stopped = false;

  constructor(options: EngineOptions) {
    const { scheduler, logger, settings, onFatal } = options;
    this.settings = settings;
    this.#scheduler = scheduler;
    this.#logger = logger;
    this.#userLogger = options.userLogger ?? logger;
    this.#listener = options.listener;
    this.#guard = options.guard;
    this.#slots = new RunSlots(options.runs);
    this.#turns = new TurnQueue({
      scheduler,
      guard: options.guard,
      turnBudgetMs: settings.turnBudgetMs,
      times: options.times,
      onError: onFatal,
    });
    const { nodeId, steps = null } = options;
    const { stepConcurrency = Infinity, labels = [], placeSteps = "any" } = settings;
    const self = { nodeId, stepConcurrency, labels, placeSteps };
    this.#dispatcher = new Dispatcher({
      ...options,
      self,
      steps,
      assignedHere: () => this.assigned?.count ?? 0,
      carryOn: (own) => this.assigned?.carryOn(own),
      payloadBytesMax: settings.payloadBytesMax,
      historyLimits: settings.historyLimits,
      slotOf: ({ run, operation }) => {
        const slot = this.#slots.wake(run);
        // A retry is due: it needs the function that the run has left memory with.
        if (slot !== undefined && operation.attempt > 0) this.#residents.hydrate(slot);
        return slot;
      },
      inTurn: (slot, work) => {
        this.#stepTurn(slot, work);
      },
    });
    this.#residents = new CachedRuns({
      ...options,
      host: this,
      dispatcher: this.#dispatcher,
      isActive: (slot) => this.#slots.get(slot.run) === slot,
      evicted: (slot) => {
        this.#slots.maybeSleep(slot);
      },
    });
    this.runStatus = new RunStatusReader({
      registry: options.registry,
      slots: this.#slots,
      residents: this.#residents,
      isStopped: () => this.#stopped,
    });
    this.assigned = steps === null ? null : this.#assignedSteps(options, { self, steps });
    this.#effects = new AppliedEffects({
      assigned: this.assigned,
      slots: this.#slots,
      dispatcher: this.#dispatcher,
      residents: this.#residents,
      listener: options.listener,
      logger,
    });
    this.#stopWatching = watchRejections((reason) => this.#unhandledRejection(reason));
  }

  // ---- the state's side

  /** Takes the runs that are active in the state, at the start or after it was replaced; before the first effect. */
  load(): void {
    // The oldest first. A parked run has nothing to do until its next event.
    for (const run of this.#slots.loaded()) {
      if (isParked(run) && this.#guard.suspicionOf(run) === null) continue;
      this.#residents.hydrate(this.#slots.add(run));
    }
    for (const run of this.#formerSuspects) {
      if (this.#slots.active(run) === undefined) this.#guard.acquit(run);
    }
    this.#formerSuspects = [];
    this.assigned?.loaded();
  }

  /** Forgets all runs, because the state has been replaced, and returns them. */
  clear(): readonly ActiveRun[] {
    const { slots, runs } = this.#slots.clear();
    this.assigned?.clear();
    this.#residents.clear(slots);
    for (const slot of slots) slot.tellSettled(() => true);
    this.#formerSuspects.push(...runs.filter((run) => this.#guard.suspicionOf(run) !== null));
    return runs;
  }

  /** Runs whose functions are in memory. */
  get residentRuns(): number {
    return this.#residents.size;
  }

  /** Whether functions of steps are under way here, or outcomes of theirs on their way to the log. */
  get isAtWork(): boolean {
    return this.#dispatcher.isAtWork;
  }

  // ---- those who ask

  /**
   * Asks the function of an active run, brought back if need be, behind all events that there are now.
   *
   * @throws {RuntimeClosedError} when the node stops.
   */
  ask<T>(run: RunName, question: (executor: RunExecutor) => T): Promise<Asked<T>> {
    if (this.#stopped) return Promise.reject(new RuntimeClosedError());
    return askRun(run, { slots: this.#slots, residents: this.#residents, question });
  }

  /** Tries a run again that is blocked on this node. True when steps of it can be tried at once, which the log has to say. */
  retry(run: RunName): boolean {
    const slot = this.#slots.get(run);
    if (slot !== undefined && !this.#stopped) this.#residents.retry(slot);
    const active = this.#slots.active(run);
    return active !== undefined && mayTryAgain(active);
  }

  /**
   * Whether this leader still waits for the result of a step. The state alone cannot tell: it has
   * no record of a step during its first attempt, and none after its checkpoint.
   */
  awaitsStep(run: ActiveRun, key: string): boolean {
    // A node that stops has dropped its tasks, and the next leader may still wait for the step.
    if (this.#stopped) return true;
    const task = this.#slots.get(run)?.tasks.get(key);
    return task === undefined ? run.pending(key) !== undefined : task.hasEnded !== true;
  }

  /** A definition was registered: its runs go on. */
  definitionAdded(name: string, version: number): void {
    for (const slot of this.#slots.values()) {
      const { run } = slot;
      if (run.workflowName === name && run.workflowVersion === version)
        this.#residents.hydrate(slot);
    }
  }

  /** Takes what a batch led to. */
  applied(effects: readonly Effect[]): void {
    if (this.#stopped) return;
    for (const effect of effects) this.#effects.take(effect);
  }

  /** The node of a replica is gone, or silent for too long. */
  nodeLost(replicaId: number): void {
    this.#dispatcher.places.lost(replicaId);
  }

  /** Takes what a node says of the steps that it was given. */
  reported(reports: StepReports): void {
    this.#dispatcher.places.reported(reports);
  }

  /** This node leads in `term`, and all before its first entry is applied. */
  leads(term: number): void {
    if (this.#stopped) return;
    this.#dispatcher.begin(term);
    for (const slot of this.#slots.values()) {
      const { executor } = slot;
      slot.freshFrom = null;
      slot.oldThrough = slot.run.lastSeq;
      if (executor === null) continue;
      executor.lead.dispatchFrom = slot.run.lastSeq;
      executor.lead.freshFrom = slot.run.lastSeq + 1;
      this.#stepTurn(slot, () => {
        this.#dispatcher.maybeGoLive(slot, executor);
      });
    }
  }

  /** This node leads no more. */
  leadsNoMore(): void {
    this.#dispatcher.end(this.#slots.values());
    for (const { executor } of this.#slots.values()) {
      if (executor === null) continue;
      executor.lead.dispatchFrom = null;
      executor.lead.isLive = false;
    }
  }

  /** Starts no step any more and calls back when those in flight have ended and are applied. */
  drain(onDrained: () => void): void {
    let waits = this.assigned === null ? 1 : 2;
    const drained = (): void => {
      waits -= 1;
      if (waits === 0) onDrained();
    };
    this.assigned?.drain(drained);
    this.#dispatcher.drain(this.#slots.values(), drained);
  }

  /** Starts steps again after a drain. */
  goOn(): void {
    if (this.#stopped) return;
    this.assigned?.goOn();
    this.#dispatcher.goOn();
  }

  /** Stops: no turn begins, steps in flight are aborted with `reason`. Idempotent. */
  async stop(reason: Error): Promise<void> {
    if (!this.#stopped) {
      this.#stopped = true;
      this.#turns.stop();
      for (const timer of this.#delays) this.#scheduler.clearTimeout(timer);
      this.#delays.clear();
      this.#dispatcher.abort(this.#slots.values(), reason);
      this.#stopWatching();
      await this.assigned?.stop(reason);
    }
    await this.#residents.close();
  }

  // ---- the executors' side

  ready(executor: RunExecutor): void {
    this.#turns.enqueue(executor);
  }

  drained(executor: RunExecutor, work: TurnWork): void {
    const slot = this.#slots.get(executor.run);
    if (slot === undefined) return;
    // The functions of steps may take their time.
    this.#guard.turnEnded();
    this.#residents.active(slot);
    this.#dispatcher.calledKeys.length = 0;
    this.#dispatcher.turned(slot, executor, work);
    slot.goOnFromPause();
    this.assigned?.turned(slot, work);
    this.#residents.maybeReplay(slot, executor);
    // One that is replayed has settled when its new function has come as far.
    this.#settled(slot);
  }

  waitsForKey({ run }: RunExecutor): void {
    const slot = this.#slots.get(run);
    if (slot !== undefined) this.#settled(slot);
  }

  blocked(executor: RunExecutor, error: Error): void {
    const { run } = executor;
    const { workflowId, runNumber } = run;
    this.#logger.error({ workflowId, runNumber, err: error }, "run blocked on this node");
    this.#listener.runBlocked(run, error);
    const slot = this.#slots.get(run);
    if (slot === undefined) return;
    this.#slots.nowBlocked(slot);
    this.#settled(slot);
  }

  warned({ run }: { readonly run: RunName }, { message, error, keys }: RunWarning): void {
    const { workflowId, runNumber } = run;
    this.#logger.warn({ workflowId, runNumber, keys, err: error }, message);
  }

  mismatched(executor: RunExecutor, mismatch: DeterminismMismatch): void {
    const { run } = executor;
    const { workflowId, runNumber } = run;
    this.#logger.warn(
      { workflowId, runNumber, ...mismatch },
      "this node has computed something else than what was committed",
    );
    this.#listener.determinismMismatch(run, mismatch);
  }

  hasClosures(executor: RunExecutor): boolean {
    return (this.#slots.get(executor.run)?.closures ?? 0) > 0;
  }

  loggerOf(executor: RunExecutor): Logger {
    const { workflowId, runNumber, workflowName } = executor.run;
    return this.#userLogger.child({ workflowId, runNumber, workflowName });
  }

  delay(callback: () => void, delayMs: number): void {
    if (this.#stopped) return;
    const timer = this.#scheduler.setTimeout(() => {
      this.#delays.delete(timer);
      callback();
    }, delayMs);
    this.#delays.add(timer);
  }

  // ---- inside

  #assignedSteps(
    options: EngineOptions,
    { self, steps }: { readonly self: WorkerSettings; readonly steps: StepDependencies },
  ): AssignedSteps {
    return new AssignedSteps({
      ...options,
      ...steps,
      calls: options,
      self,
      group: options.log.group,
      userLogger: this.#userLogger,
      payloadBytesMax: this.settings.payloadBytesMax,
      activeRun: (workflowId) => options.runs.activeRun(workflowId),
      slotOf: (workflowId) => {
        const run = this.#stopped ? undefined : options.runs.activeRun(workflowId);
        const slot = run === undefined ? undefined : this.#slots.wake(run);
        if (slot === undefined || this.#residents.definitionOf(slot) === undefined)
          return undefined;
        this.#residents.hydrate(slot);
        return slot;
      },
      inTurn: (slot, work) => {
        this.#stepTurn(slot, work);
      },
      called: (key) => this.#dispatcher.calledKeys.push(key),
    });
  }

  #stepTurn(slot: RunSlot, work: () => void): void {
    const options = { dispatcher: this.#dispatcher, guard: this.#guard, work };
    this.#turns.enqueue(new StepTurn(slot, options));
  }

  /** Tells those who wait for it that the function has come as far, or cannot. */
  #settled(slot: RunSlot): void {
    if (slot.onSettled !== null) slot.tellSettled(({ through }) => slot.isSettled(through));
  }

  #unhandledRejection(reason: unknown): boolean {
    const { current } = this.#turns;
    if (!(current instanceof RunExecutor || current instanceof StepTurn)) return false;
    const message = "a rejection was unhandled at the end of a turn";
    // Behind the turn of a function come those of its steps that are called then.
    const keys = this.#turns.isInTurn ? [] : [...this.#dispatcher.calledKeys];
    const warning = { message, error: reason };
    this.warned(current, keys.length === 0 ? warning : { ...warning, keys });
    return true;
  }
}
