/**
 * RunWaits knows who waits for a run on this node: for its end, or for its next event.
 *
 * Invariant: who waits has looked at the state in the same step, so that nothing falls between the two.
 */
import type {
  CallBounds,
  EventsAnswer,
  EventsRequest,
  RunEnding,
  RunTarget,
  WaitBounds,
} from "../../api/service.ts";
import { RuntimeClosedError, WorkflowNotFoundError } from "../../errors/index.ts";
import type { ActiveRun, RunEndedEffect } from "../../machine/effects.ts";
import type { RunEvent } from "../../model/history-event.ts";
import type { RunName } from "../../model/state-keys.ts";
import { ChurnMap } from "../../util/churn-map.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { EngineListener } from "../cache/engine-options.ts";
import type { StateHost } from "../cache/state-host.ts";
import { endingOf } from "../execution/run-ending.ts";
import type { BoundedCall, CallHandler } from "./bounded-call.ts";
import { foundRun, isMeant, notMeant } from "./call-answers.ts";
import type { RunReader } from "./run-reader.ts";

/** Somebody waits for the end of a run. */
interface EndWait {
  readonly call: BoundedCall<RunEnding>;
  /** Also for that of the runs that it continues as. */
  readonly follow: boolean;
  /** Of the run that is waited for now. */
  run: RunName;
}

type Follower = BoundedCall<void>;

/** Where runs are looked at. */
interface RunWaitsOptions {
  readonly host: StateHost;
  readonly reader: RunReader;
}

/** Who waits for the runs of one group. */
export class RunWaits {
  readonly #options: RunWaitsOptions;
  readonly #waiters = new ChurnMap<string, Set<EndWait>>();
  /** Who waits for the next event of a run, or its end. */
  readonly #followers = new ChurnMap<string, Set<Follower>>();

  constructor({ host, reader }: RunWaitsOptions) {
    this.#options = { host, reader };
  }

  /** Answers with the end of a run or subscribes to it, and says what to unsubscribe; null when there is no such run here. */
  awaitEnd(target: RunTarget, call: BoundedCall<RunEnding>): EndWait | null {
    const { workflowId, runNumber, follow = false } = target;
    const { machine } = this.#options.host;
    const active = machine.activeRun(workflowId);
    const isActive = active !== undefined && (runNumber ?? active.runNumber) === active.runNumber;
    const run = isActive ? active : machine.meantRun(target);
    if (run === undefined) return null;
    const wait = { call, follow, run: { workflowId, runNumber: run.runNumber } };
    if (!isMeant(run, target)) call.reject(notMeant(target, run));
    else if (!this.#await(wait)) return null;
    return wait;
  }

  /** `wait` is what `awaitEnd` gave. */
  awaitEndNoMore(wait: EndWait): void {
    remove(this.#waiters, nameOf(wait.run), wait);
  }

  /** Resolves the call at the next event of a run. */
  awaitEvent(run: RunName, call: Follower): void {
    add(this.#followers, nameOf(run), call);
  }

  awaitEventNoMore(run: RunName, call: Follower): void {
    remove(this.#followers, nameOf(run), call);
  }

  /** An event was appended to the history of a run. */
  eventAppended(run: RunName): void {
    if (this.#followers.size > 0) this.#wakeFollowers(run);
  }

  /** A run has ended and the state says so. */
  runEnded({ run, status, event }: RunEndedEffect): void {
    const waits = this.#waiters.get(nameOf(run));
    if (waits !== undefined) {
      this.#waiters.delete(nameOf(run));
      const ending = { runNumber: run.runNumber, ...endingOf(status, event.command) };
      for (const wait of waits) {
        if (status === "continuedAsNew" && wait.follow) this.#awaitNext(wait);
        else wait.call.resolve(ending);
      }
    }
    this.eventAppended(run);
  }

  /** A run that was active here is unknown to the state that has replaced the former one. */
  forgotten(run: RunName): void {
    const waits = this.#waiters.get(nameOf(run)) ?? [];
    this.#waiters.delete(nameOf(run));
    for (const wait of waits) {
      // Another run may have its number since. Only a later one of its chain is what it has become.
      const { machine } = this.#options.host;
      const found = wait.follow ? machine.meantRun({ ...wait.run, follow: true }) : undefined;
      if (found !== undefined && found.runNumber > run.runNumber) this.#awaitAgain(wait);
      else wait.call.reject(new WorkflowNotFoundError(wait.run));
    }
  }

  /** The state was replaced by a snapshot: what happened to runs meanwhile was told by no event. */
  stateLoaded(): void {
    const waits = Array.from(this.#waiters.values(), (some) => [...some]).flat();
    for (const wait of waits) {
      this.awaitEndNoMore(wait);
      this.#awaitAgain(wait);
    }
    const followers = Array.from(this.#followers.values(), (some) => [...some]).flat();
    for (const follower of followers) follower.resolve();
  }

  /** Subscribes to the run of a wait, or answers it. */
  #await(wait: EndWait): boolean {
    const { host, reader } = this.#options;
    const { workflowId, runNumber } = wait.run;
    if (host.machine.activeRun(workflowId)?.runNumber === runNumber) {
      add(this.#waiters, nameOf(wait.run), wait);
      return true;
    }
    const found = host.machine.findRun(workflowId, runNumber);
    if (found === undefined) return false;
    const ending = endingOf(found.status, reader.lastCommand(found));
    wait.call.resolve({ runNumber, ...ending });
    return true;
  }

  /** The run of a wait has continued as new. It may have ended again in the same step. */
  #awaitNext(wait: EndWait): void {
    const { workflowId, runNumber } = wait.run;
    wait.run = { workflowId, runNumber: runNumber + 1 };
    this.#awaitAgain(wait);
  }

  #awaitAgain(wait: EndWait): void {
    const { machine } = this.#options.host;
    const found = machine.meantRun({ ...wait.run, follow: wait.follow });
    if (found !== undefined) {
      wait.run = { workflowId: found.workflowId, runNumber: found.runNumber };
    }
    if (found === undefined || !this.#await(wait)) {
      wait.call.reject(new WorkflowNotFoundError(wait.run));
    }
  }

  #wakeFollowers(run: RunName): void {
    const followers = this.#followers.get(nameOf(run));
    if (followers === undefined) return;
    this.#followers.delete(nameOf(run));
    for (const follower of followers) follower.resolve();
  }
}

function nameOf({ workflowId, runNumber }: RunName): string {
  return `${workflowId}\u0000${runNumber}`;
}

function add<T>(waiters: ChurnMap<string, Set<T>>, key: string, waiter: T): void {
  const others = waiters.get(key);
  if (others === undefined) waiters.set(key, new Set([waiter]));
  else others.add(waiter);
}

function remove<T>(waiters: ChurnMap<string, Set<T>>, key: string, waiter: T): void {
  const others = waiters.get(key);
  if (others?.delete(waiter) === true && others.size === 0) waiters.delete(key);
}

// Reading the history of a run, and waiting for what follows.

/** What reads that wait for more stand on. */
export interface FollowingDependencies {
  readonly host: StateHost;
  readonly scheduler: Scheduler;
  /** Makes a call that ends within its bounds. */
  readonly call: <T>(
    bounds: WaitBounds,
    begin: (call: BoundedCall<T>) => CallHandler,
  ) => Promise<T>;
  /** Does work within them. */
  readonly bounded: <T>(bounds: CallBounds, work: () => Promise<T>) => Promise<T>;
}

/** Events of a run, behind all that was acknowledged before. */
export async function readEvents(
  target: RunTarget,
  request: EventsRequest & { readonly bounds: CallBounds },
  frame: FollowingDependencies & { readonly reader: RunReader; readonly waits: RunWaits },
): Promise<EventsAnswer> {
  const { host, reader, scheduler, bounded } = frame;
  const { bounds } = request;
  const from = scheduler.now();
  await bounded(bounds, () => host.caughtUp());
  const run = foundRun(host.machine, target);
  let timeoutMs = bounds.timeoutMs - (scheduler.now() - from);
  if (request.wait && run.status === "running" && run.historyLength <= request.from) {
    // As long as the run lives; only its caller's signal ends it earlier.
    await nextEvent(run, bounds.abortSignal, frame);
    ({ timeoutMs } = bounds);
  }
  const { workflowId, runNumber } = run;
  const found = foundRun(host.machine, { workflowId, runNumber });
  return bounded({ ...bounds, timeoutMs }, () => reader.events(found, request.from));
}

function nextEvent(
  run: RunName,
  abortSignal: AbortSignal | undefined,
  { call, waits }: Pick<FollowingDependencies, "call"> & { readonly waits: RunWaits },
): Promise<void> {
  return call<void>({ timeoutMs: undefined, abortSignal }, (waiting) => {
    waits.awaitEvent(run, waiting);
    return {
      timedOut: () => new RuntimeClosedError(),
      over: () => {
        waits.awaitEventNoMore(run, waiting);
      },
    };
  });
}

// RunWatchers are those who want to know of everything that happens to runs: calls that wait, a feed of changes,
// counters. They are called once for each event that is applied, on every node, so a watcher notes what it needs and
// does the rest later.

/** Told after the state is true. Must not throw. */
export interface RunWatcher {
  runStarted?(run: ActiveRun): void;
  /** Something was appended to the history of a run that goes on. */
  eventAppended?(run: ActiveRun, event: RunEvent): void;
  runEnded?(ended: RunEndedEffect): void;
  /** A run cannot go on on this node. */
  runBlocked?(run: ActiveRun): void;
  /** This node has computed something else than what was committed. */
  determinismMismatch?(run: ActiveRun): void;
}

/** The watchers of one group. */
export class RunWatchers {
  /** Replaced, never changed: a watcher may leave while it is told. */
  #all: readonly RunWatcher[] = [];

  /** Adds a watcher, and returns the function that removes it. */
  add(watcher: RunWatcher): () => void {
    this.#all = [...this.#all, watcher];
    return () => {
      this.#all = this.#all.filter((one) => one !== watcher);
    };
  }

  /** A listener that tells the watchers, and then `next`. */
  before<L extends Omit<EngineListener, "eventAppended">>(next: L): L & EngineListener {
    return {
      ...next,
      runStarted: (run) => {
        for (const watcher of this.#all) watcher.runStarted?.(run);
        next.runStarted(run);
      },
      eventAppended: (run, event) => {
        for (const watcher of this.#all) watcher.eventAppended?.(run, event);
      },
      runEnded: (ended) => {
        for (const watcher of this.#all) watcher.runEnded?.(ended);
        next.runEnded(ended);
      },
      determinismMismatch: (run, mismatch) => {
        for (const watcher of this.#all) watcher.determinismMismatch?.(run);
        next.determinismMismatch(run, mismatch);
      },
      runBlocked: (run, error) => {
        for (const watcher of this.#all) watcher.runBlocked?.(run);
        next.runBlocked(run, error);
      },
    };
  }
}
