/**
 * Switches schedules to the current rules once all members can replay those. The leader sends a signal to each schedule that is not marked
 * as switched, so the switch is an event in its history. A lost signal is sent again by the next leader; a repeated one has no effect.
 */
import { attributesOf } from "../../machine/attributes.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import type { Machine } from "../../machine/machine.ts";
import { encodeCommand } from "../../model/command.ts";
import { levelOfAll } from "../../model/members.ts";
import { SCHEDULE_RULES, SCHEDULE_RULES_LEVEL, SCHEDULE_WORKFLOW } from "../../model/names.ts";
import { encodePayload } from "../../model/payload-codec.ts";
import type { StateReader } from "../../model/state-reader.ts";
import type { IdSource } from "../../util/ids.ts";
import { NO_OWNER, type Proposals } from "./proposals.ts";

/** Dependencies of `ScheduleUpgrades`. */
export interface ScheduleUpgradesOptions {
  readonly machine: () => Machine;
  readonly state: StateReader;
  readonly proposals: Proposals;
  readonly ids: IdSource;
  /** Null unless this node leads. */
  readonly term: () => number | null;
}

/** The upgrades of one group's schedules. */
export class ScheduleUpgrades {
  readonly #options: ScheduleUpgradesOptions;
  /** The term in which all active runs were checked. */
  #checkedTerm: number | null = null;

  constructor(options: ScheduleUpgradesOptions) {
    this.#options = options;
  }

  /** Checks all schedules, once in a term. Called when this node starts to lead, and when the members' level may have risen. */
  check(): void {
    const term = this.#options.term();
    if (term === null || term === this.#checkedTerm || !this.#isKnownToAll()) return;
    this.#checkedTerm = term;
    const machine = this.#options.machine();
    if (![...machine.workflowsInUse()].some(({ name }) => name === SCHEDULE_WORKFLOW)) return;
    for (const run of machine.activeRuns()) this.runStarted(run);
  }

  /** Sends the signal if the run is a schedule that needs it. */
  runStarted(run: ActiveRun): void {
    if (run.workflowName !== SCHEDULE_WORKFLOW) return;
    const { state, proposals, ids } = this.#options;
    const term = this.#options.term();
    if (term === null || !this.#isKnownToAll()) return;
    if (attributesOf(state, run).some(({ name }) => name === SCHEDULE_RULES)) return;
    const command = encodeCommand({
      type: "Signal",
      workflowId: run.workflowId,
      runNumber: run.runNumber,
      requestId: ids.id16(),
      name: SCHEDULE_RULES,
      payload: encodePayload(null, { field: "signal", limitBytes: Infinity }),
      historyEventsMax: 0,
      historyBytesMax: 0,
    });
    proposals.propose({ command, term, source: "engine", owner: NO_OWNER });
  }

  #isKnownToAll(): boolean {
    const { machine, proposals } = this.#options;
    if (proposals.knownLevel < SCHEDULE_RULES_LEVEL) return false;
    return levelOfAll(machine().members().members) >= SCHEDULE_RULES_LEVEL;
  }
}
