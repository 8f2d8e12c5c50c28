/**
 * Switches the schedules that releases through 0.3.0 started to the behaviour of replay rules 3.
 *
 * A schedule is a long-lived run, which would otherwise keep its rules for up to 500 starts. So the
 * leader tells it to switch by a signal. That is an event in its history, so every replay switches
 * at the same point. The schedule marks itself as switched in an attribute. The next leader resends
 * a lost signal; a repeated one has no effect.
 */

import { readStart } from "../engine/leader/runs/run-ends.ts";
import { NO_OWNER, type Proposals } from "../engine/leader/tasks/proposals.ts";
import type { ActiveRun } from "../machine/base/effects.ts";
import type { Machine } from "../machine/machine.ts";
import { attributesOf } from "../machine/operations/attributes.ts";
import { SCHEDULE_RULES, SCHEDULE_WORKFLOW } from "../model/base/names.ts";
import { rulesOf } from "../model/base/replay-rules.ts";
import { encodeCommand } from "../model/commands/command.ts";
import type { StateReader } from "../model/state/state-reader.ts";
import { encodePayload } from "../model/values/payload-codec.ts";
import type { IdSource } from "../util/bytes/ids.ts";

/** The signal's payload, and the value of the attribute once a schedule has switched. */
const SWITCHED = 3;

export interface ScheduleUpgradesOptions {
  readonly machine: () => Machine;
  readonly state: StateReader;
  readonly proposals: Proposals;
  readonly ids: IdSource;
  /** The term in which to propose; null if this node does not lead, or the cluster is held. */
  readonly term: () => number | null;
}

/** Sends the signal to the schedules that are on older rules. */
export class ScheduleUpgrades {
  readonly #options: ScheduleUpgradesOptions;

  constructor(options: ScheduleUpgradesOptions) {
    this.#options = options;
  }

  /** Signals all schedules on older rules. Called when this node starts to lead. */
  check(): void {
    const machine = this.#options.machine();
    if (![...machine.workflowsInUse()].some(({ name }) => name === SCHEDULE_WORKFLOW)) return;
    for (const run of machine.activeRuns()) this.runStarted(run);
  }

  /**
   * Signals a run if it is a schedule that has neither started with those rules nor switched.
   */
  runStarted(run: ActiveRun): void {
    if (run.workflowName !== SCHEDULE_WORKFLOW) return;
    const { state, proposals, ids } = this.#options;
    const term = this.#options.term();
    if (term === null) return;
    const marked = attributesOf(state, run).find(({ name }) => name === SCHEDULE_RULES)?.value;
    if (marked === SWITCHED || rulesOf(readStart(state, run).rules).reportsFailedStarts) return;
    const command = encodeCommand({
      type: "Signal",
      workflowId: run.workflowId,
      runNumber: run.runNumber,
      requestId: ids.id16(),
      name: SCHEDULE_RULES,
      payload: encodePayload(SWITCHED, { field: "signal", limitBytes: Infinity }),
      historyEventsMax: 0,
      historyBytesMax: 0,
    });
    proposals.propose(command, term, "engine", NO_OWNER);
  }
}
