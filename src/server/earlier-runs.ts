/**
 * EarlierRuns adds to the figures what ended before they were counted: a node that was started a moment ago still has
 * the runs of the day. They are read when somebody first asks, at most 200 of them, and no more after 256 MiB of history.
 */
import { listRequest } from "../api/list-request.ts";
import type { ServedNode } from "./served-node.ts";
import { attemptOf, type StepAttempt } from "./step-attempts.ts";
import type { WorkflowFigures } from "./workflow-figures.ts";

const RUNS_MAX = 200;
const BYTES_MAX = 256 * 1024 * 1024;
/** Events at the beginning of a run whose attempts are counted. */
const EVENTS_MAX = 1000;
const DAY_MS = 24 * 60 * 60_000;

/** The runs that one node had when its server opened. */
export class EarlierRuns {
  readonly #node: ServedNode;
  readonly #figures: WorkflowFigures;
  /** Time of the cluster from which on all is counted anyway. */
  readonly #before: number;
  #adding: Promise<void> | null = null;

  constructor(node: ServedNode, figures: WorkflowFigures) {
    this.#node = node;
    this.#figures = figures;
    this.#before = figures.since;
  }

  /** Resolves when they are in the figures. */
  added(): Promise<void> {
    this.#adding ??= this.#add().catch((error: unknown) => {
      // No majority answers. What is counted already is told all the same.
      this.#node.core.logger.debug({ err: error }, "earlier runs could not be read");
      this.#adding = null;
    });
    return this.#adding;
  }

  async #add(): Promise<void> {
    const startedAfter = Math.max(0, this.#before - DAY_MS);
    const status = ["completed", "failed", "timedOut"] as const;
    const query = listRequest({ status, startedAfter }, { limit: RUNS_MAX });
    const { calls, reader } = this.#node.core.group;
    const { runs, nextCursor } = await calls.list(query, this.#node.bounds());
    let oldest = this.#before;
    let bytes = 0;
    for (const run of runs) {
      if (bytes >= BYTES_MAX) break;
      const found = reader.glance(run);
      const { closedAt = null } = found ?? {};
      if (found === null || closedAt === null || closedAt >= this.#before) continue;
      const attempts: StepAttempt[] = [];
      let readBytes = 0;
      const end = Math.min(found.historyLength, EVENTS_MAX);
      for await (const events of this.#node.events(run, 0, end)) {
        attempts.push(...events.flatMap((event) => attemptOf(event) ?? []));
        readBytes = events.at(-1)?.historyBytes ?? readBytes;
      }
      bytes += readBytes;
      oldest = Math.min(oldest, found.startedAt);
      this.#figures.runEnded({ ...found, closedAt, waitMs: reader.waitMs(run, closedAt) });
      for (const attempt of attempts) this.#figures.attemptEnded(found.workflowName, attempt);
    }
    this.#figures.reachesBackTo(nextCursor === null && bytes < BYTES_MAX ? startedAfter : oldest);
  }
}
