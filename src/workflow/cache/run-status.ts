/** RunStatusReader tells how active runs stand on this node: what their functions wait for, and why one cannot go on. */
import type { RunSummary } from "../../api/description.ts";
import { WorkflowNotRegisteredError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { waitingPlace } from "../../machine/queues.ts";
import type { RunName } from "../../model/state-keys.ts";
import type { RunSlot } from "../dispatch/run-slot.ts";
import type { RunExecutor } from "../execution/executor.ts";
import type { Registry } from "../execution/registry.ts";
import type { CachedRuns, RunSlots } from "./cached-runs.ts";

/** What the functions on this node know of a run. */
export interface RunInspection {
  readonly waitingFor: RunSummary["waitingFor"];
  /** Why it cannot go on here; null when it can. */
  readonly standstill: Error | null;
  /** Keys of the operations that it waits for, in order of creation. */
  readonly keys: readonly string[];
}

/** What an insight needs. */
interface RunStatusReaderOptions {
  readonly slots: RunSlots;
  readonly residents: CachedRuns;
  readonly registry: Pick<Registry, "get">;
  /** True when no run is brought back any more. */
  readonly isStopped: () => boolean;
}

/** Shows the runs of one group from the inside. */
export class RunStatusReader {
  readonly #slots: RunSlots;
  readonly #residents: CachedRuns;
  readonly #registry: RunStatusReaderOptions["registry"];
  readonly #isStopped: () => boolean;

  constructor(options: RunStatusReaderOptions) {
    this.#slots = options.slots;
    this.#residents = options.residents;
    this.#registry = options.registry;
    this.#isStopped = options.isStopped;
  }

  /** Whether this node has a definition. */
  isRegistered({ name, version }: { readonly name: string; readonly version: number }): boolean {
    return this.#registry.get(name, version) !== undefined;
  }

  /** How an active run stands on this node now; null when it is not active. */
  waitingFor(name: RunName): RunSummary["waitingFor"] {
    const run = this.#slots.active(name);
    if (run === undefined) return null;
    if (this.#residents.definitionOf({ run }) === undefined) return "definition";
    if (this.#slots.get(run)?.executor?.state === "blocked") return "blocked";
    if (run.pauseSeq !== null) return "paused";
    return waitingPlace(run) === undefined ? "operation" : "queue";
  }

  /** Why it cannot go on here, whoever waits for it: it is blocked, or its definition is not registered. Null when it can. */
  standstill(name: RunName): Error | null {
    const run = this.#slots.active(name);
    if (run === undefined) return null;
    const { workflowName, workflowVersion: version } = run;
    if (this.#residents.definitionOf({ run }) === undefined) {
      return new WorkflowNotRegisteredError({ name: workflowName, version });
    }
    return this.#slots.get(run)?.executor?.blockedBy ?? null;
  }

  /** Runs that are blocked on this node. */
  blockedRuns(): Iterable<ActiveRun> {
    return this.#slots.blocked();
  }

  /** How a run stands and what it waits for; brings it back into memory when it is not there. */
  async inspect(run: RunName): Promise<RunInspection> {
    const waitingFor = this.waitingFor(run);
    // Of one that waits for its place there is nothing to see.
    const isHere = !this.#isStopped() && waitingFor !== "definition" && waitingFor !== "queue";
    const slot = isHere ? this.#slots.wake(run) : undefined;
    if (slot !== undefined) {
      this.#residents.hydrate(slot);
      if (!slot.isSettled()) {
        await new Promise<void>((resolve) => {
          slot.whenSettled(resolve);
        });
      }
    }
    const standstill = this.standstill(run);
    return { waitingFor: this.waitingFor(run), standstill, keys: this.pendingKeys(run) };
  }

  /** Keys of what a run waits for, if it is in memory. */
  pendingKeys(run: RunName): readonly string[] {
    return Array.from(this.#slots.get(run)?.executor?.pending() ?? [], ({ key }) => key);
  }
}

// Asks the function of an active run a question, once it has consumed what is there.

/** What came of a question. */
export type Asked<T> =
  | { readonly type: "answered"; readonly answer: T }
  /** The run has ended meanwhile, or the state was replaced: look again. */
  | { readonly type: "moved" }
  /** This node cannot run it: for want of its definition (null), or because it is blocked. */
  | { readonly type: "unable"; readonly blockedBy: Error | null };

/** Where runs are, and what they are asked. */
interface AskOptions<T> {
  readonly slots: RunSlots;
  readonly residents: CachedRuns;
  /** Called between two turns. */
  readonly question: (executor: RunExecutor) => T;
}

/** Asks one run. Rejects with what the question throws. */
export async function askRun<T>(run: RunName, options: AskOptions<T>): Promise<Asked<T>> {
  const { slots, residents, question } = options;
  const active = slots.active(run);
  if (active === undefined) return { type: "moved" };
  if (residents.definitionOf({ run: active }) === undefined) {
    return { type: "unable", blockedBy: null };
  }
  const slot = slots.wake(run);
  if (slot === undefined) return { type: "moved" };
  residents.hydrate(slot);
  const through = active.lastSeq;
  return new Promise((resolve, reject) => {
    const ask = (): void => {
      const { executor } = slot;
      if (slots.get(run) !== slot || executor === null) resolve({ type: "moved" });
      else if (executor.blockedBy !== null) {
        resolve({ type: "unable", blockedBy: executor.blockedBy });
      } else if (isBehind(slot, through)) wait();
      else {
        try {
          resolve({ type: "answered", answer: question(executor) });
        } catch (error) {
          reject(error);
        }
      }
    };
    const wait = (): void => {
      slot.onSettled ??= [];
      slot.onSettled.push({ through, tell: ask });
    };
    if (slot.isSettled(through)) ask();
    else wait();
  });
}

/** It waits for an await that is not the context's: there are events that it has not consumed. A paused one answers from where it stands. */
function isBehind({ executor }: RunSlot, through: number): boolean {
  if (executor?.isHeld === true) return false;
  return (executor?.consumedThrough ?? -1) < through;
}
