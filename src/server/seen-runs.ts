/**
 * SeenRuns counts what this node sees happen to runs, whoever leads: so every node's page can show it. It stands on the way
 * of every step, so an event costs an addition and a look into two maps.
 */
import type { ActiveRun, RunEndedEffect } from "../machine/effects.ts";
import type { RunEvent } from "../model/history-event.ts";
import type { RunWatcher } from "../workflow/calls/run-watchers.ts";
import type { WorkflowGroup } from "../workflow/group.ts";
import { CommitLengths } from "./commit-lengths.ts";
import { attemptOf } from "./step-attempts.ts";
import { WorkflowFigures } from "./workflow-figures.ts";

/** The counts of one node. */
export class SeenRuns implements RunWatcher {
  /** How runs and steps of each workflow have gone. */
  readonly figures: WorkflowFigures;
  /** How long commits took of late. */
  readonly lengths: CommitLengths;
  readonly #reader: WorkflowGroup["reader"];
  #committed = 0;

  constructor(group: Pick<WorkflowGroup, "leads" | "machineTimeNow" | "reader">) {
    this.#reader = group.reader;
    const now = (): number => group.machineTimeNow();
    this.figures = new WorkflowFigures(now());
    this.lengths = new CommitLengths({ leads: () => group.leads, now });
  }

  /** Events of runs that were committed. */
  get committed(): number {
    return this.#committed;
  }

  runStarted(): void {
    this.#committed += 1;
  }

  eventAppended({ workflowName }: ActiveRun, event: RunEvent): void {
    this.#committed += 1;
    this.lengths.applied(event.machineTime);
    const attempt = attemptOf(event);
    if (attempt !== null) this.figures.attemptEnded(workflowName, attempt);
  }

  runEnded(ended: RunEndedEffect): void {
    const { run, status, event } = ended;
    this.#committed += 1;
    const { workflowName, workflowVersion, startedAt } = run;
    const closedAt = event.machineTime;
    const waitMs = this.#reader.waitMsAtEnd(ended);
    this.figures.runEnded({ workflowName, workflowVersion, status, startedAt, closedAt, waitMs });
  }
}
