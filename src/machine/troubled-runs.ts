/**
 * TroubledRuns knows which runs a human should look at, as far as the state tells: runs that have failed, and active ones with a step that
 * fails again and again, or has given up and paused its run. It is kept as batches are applied and made anew when a state is loaded;
 * nothing of it is state itself.
 *
 * Invariant: a failed run counts while no later run of its workflow id has begun and it is not forgotten.
 */
import type { Attribute } from "../model/attribute.ts";
import { SCHEDULE_BLOCKED_BY, SCHEDULE_WORKFLOW } from "../model/names.ts";
import { ChurnSet } from "../util/churn-map.ts";
import type { ActiveRun, PendingOperation } from "./effects.ts";

/** From so many failed attempts on, a step that is tried again is told of. */
export const TROUBLED_ATTEMPTS = 3;

/** The troubled runs of one group. */
export class TroubledRuns {
  /** How many have failed. */
  failed = 0;
  readonly #retrying = new ChurnSet<ActiveRun>();
  readonly #exhausted = new ChurnSet<ActiveRun>();
  readonly #blockedSchedules = new Map<ActiveRun, string>();

  /** Runs of schedules that keep skipping times, each with the workflow id of the run that blocks it. */
  get blockedSchedules(): ReadonlyMap<ActiveRun, string> {
    return this.#blockedSchedules;
  }

  /** Active runs with a step that has failed {@link TROUBLED_ATTEMPTS} times and is tried again. */
  get retrying(): ReadonlyRuns {
    return this.#retrying;
  }

  /** Active runs that are paused because the attempts of a step are used up. */
  get exhausted(): ReadonlyRuns {
    return this.#exhausted;
  }

  /** An operation of a run has changed: what is known of it was `before`, and is `now`; undefined for nothing. */
  changed(
    run: ActiveRun,
    before: PendingOperation | undefined,
    now: PendingOperation | undefined,
  ): void {
    if (isTroubled(now) && !run.is("exhausted")) this.#retrying.add(run);
    else if (isTroubled(before)) this.look(run);
  }

  /** Looks at a run anew. */
  look(run: ActiveRun): void {
    const isExhausted = run.is("exhausted");
    if (isExhausted) this.#exhausted.add(run);
    else this.#exhausted.delete(run);
    if (!isExhausted && hasTrouble(run)) this.#retrying.add(run);
    else this.#retrying.delete(run);
  }

  /** A run has these attributes now. */
  attributesChanged(run: ActiveRun, attributes: readonly Attribute[]): void {
    if (run.workflowName !== SCHEDULE_WORKFLOW) return;
    const blockedBy = attributes.find(({ name }) => name === SCHEDULE_BLOCKED_BY)?.value;
    if (typeof blockedBy === "string") this.#blockedSchedules.set(run, blockedBy);
    else this.#blockedSchedules.delete(run);
  }

  /** The run has ended. */
  ended(run: ActiveRun): void {
    this.#retrying.delete(run);
    this.#exhausted.delete(run);
    if (this.#blockedSchedules.size > 0) this.#blockedSchedules.delete(run);
  }
}

/** Some runs, to be read. */
export interface ReadonlyRuns extends Iterable<ActiveRun> {
  readonly size: number;
  has(run: ActiveRun): boolean;
}

function isTroubled(operation: PendingOperation | undefined): boolean {
  return operation !== undefined && operation.attempt >= TROUBLED_ATTEMPTS;
}

function hasTrouble(run: ActiveRun): boolean {
  for (const operation of run.pendingOperations()) if (isTroubled(operation)) return true;
  return false;
}
