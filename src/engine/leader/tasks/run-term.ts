/**
 * RunTerm is what the leader notes about one run during one term. The run's slot discards it when
 * the term ends, so a node that leads again starts like any other new leader, and proposes again
 * what the log may have lost.
 */

import { isHalted } from "../../execution/base/executor-state.ts";
import type { RunExecutor } from "../../execution/executor.ts";
import type { Operation } from "../../execution/operations/operation.ts";

/**
 * Keeps the leader from proposing the same thing twice for a run, and queues the operations that it
 * cannot dispatch yet.
 */
export class RunTerm {
  /** True once the function's end is proposed, so that later turns do not propose it again. */
  isEndProposed = false;
  /**
   * True while the state has timers that the function has not created. They stay until a marker is
   * answered: its old branch may need them.
   */
  hasToCleanUp = false;
  /**
   * Whether the state says that the history is near its limit, once the proposals in flight are
   * applied; null until it is read.
   */
  isNotedAsLong: boolean | null = null;
  /**
   * Operations that may not have a task yet (`StepGate.runWait`), in order of creation; null if
   * there are none.
   */
  queue: Operation[] | null = null;
  /**
   * Number of turns whose operations are only partly dispatched. Drains and queries wait for the
   * rest.
   */
  unfinishedTurns = 0;
  /** Keys of the children whose Cancel is in flight. */
  cancelling: Set<string> | null = null;
  /**
   * The commit that all operations wait for: that of the run's end, or of the decisions of
   * `pendingDecisions`.
   */
  waitsFor: "ending" | "decision" | null = null;
  /**
   * The actions that `once` has allowed. Only they and `isNotedAsLong` outlive the run's executor.
   */
  #done: Set<string> | null = null;

  /** Returns true the first time in this term that it is called with an action. */
  once(action: "proposeClosing" | "failFullHistory" | "warnOfLargeHistory"): boolean {
    if (this.#done?.has(action) === true) return false;
    (this.#done ??= new Set()).add(action);
    return true;
  }

  /**
   * Returns the notes that remain when the executor is dropped. Mostly null, which keeps the slots
   * of evicted runs small.
   */
  withoutExecutor(): RunTerm | null {
    if (this.#done === null && this.isNotedAsLong !== true) return null;
    const rest = new RunTerm();
    rest.#done = this.#done;
    rest.isNotedAsLong = this.isNotedAsLong;
    return rest;
  }
}

/**
 * True if the run's pending operations may be dispatched. The function must first have consumed the
 * events that existed at the start of the term, and any Cancel, because those may settle the
 * operations. A throw that may yet prove to be a divergence also has to wait.
 *
 * False for a halted executor: it has forgotten its operations, so the dispatcher would remove rows
 * that corrected code still needs.
 */
export function mayDispatch({ state, isInTurn, events, progress, call }: RunExecutor): boolean {
  if (isHalted(state) || isInTurn || events.hasCancelAhead) return false;
  return progress.hasCaughtUp(events.consumedThrough) && call.throws?.isUndecided !== true;
}

/**
 * Returns the leader's decisions that must be committed before anything else is dispatched: its
 * answers to markers, or otherwise the result of an update's validator. Null if there is none.
 * Empty if a marker first needs a turn to get its answer, which this call requests.
 */
export function pendingDecisions(executor: RunExecutor): Iterable<Operation> | null {
  const { patches, call, pause, signals } = executor;
  if (patches?.isOpen === true && call.rules.answersMarkersFirst && !pause.defersEvents) {
    executor.requestTurn();
    return [];
  }
  return patches?.hasUnrecorded === true
    ? patches.unrecorded
    : signals.decision && [signals.decision];
}
