/** Figures are what a server counts for its page: how runs of each workflow have gone, and how the cluster went of late. */

import { listRequest } from "../api/list-request.ts";
import type { ActiveRun, RunEndedEffect } from "../machine/effects.ts";
import type { RunEvent } from "../model/history-event.ts";
import type { RunName } from "../model/state-keys.ts";
import type { RunWatcher } from "../workflow/calls/run-waits.ts";
import type { WorkflowGroup } from "../workflow/group.ts";
import type { FiguresAnswer } from "./answers.ts";
import { RunShapes } from "./histories.ts";
import type { ServedNode } from "./served-node.ts";
import { attemptOf, type StepAttempt } from "./step-attempts.ts";
import { WorkflowFigures } from "./workflow-figures.ts";

/** The figures of one node, from now on. */
export class Figures {
  readonly cluster: ClusterFigures;
  readonly shapes: RunShapes;
  readonly #seen: SeenRuns;
  readonly #earlier: EarlierRuns;
  readonly #stopSeeing: () => void;

  constructor(node: ServedNode) {
    const { group } = node.core;
    this.#seen = new SeenRuns(group);
    this.#stopSeeing = group.watchers.add(this.#seen);
    this.#earlier = new EarlierRuns(node, this.#seen);
    this.shapes = new RunShapes(node);
    this.cluster = new ClusterFigures(node, this.#seen);
  }

  /** Those of workflows, also of runs that ended before this node was served. `now` is the time of the cluster. */
  async workflows(now: number): Promise<WorkflowFigures> {
    await this.#earlier.added();
    const { figures } = this.#seen;
    figures.upTo(now);
    return figures;
  }

  /** Counts no more. */
  close(): void {
    this.#stopSeeing();
    this.cluster.close();
  }
}

// SeenRuns counts what this node sees happen to runs, whoever leads: so every node's page can show it. It stands on the way
// of every step, so an event costs an addition and a look into two maps.

/** The counts of one node. */
export class SeenRuns implements RunWatcher {
  /** How runs and steps of each workflow have gone. */
  readonly figures: WorkflowFigures;
  /** How long commits took of late. */
  readonly lengths: CommitLengths;
  readonly #reader: WorkflowGroup["reader"];
  readonly #openedAt: number;
  /** Runs that ended after counting started, but with an earlier or equal time in the log. */
  readonly #endedAtOpening = new Set<string>();
  #committed = 0;

  constructor(group: Pick<WorkflowGroup, "leads" | "machineTimeNow" | "reader">) {
    this.#reader = group.reader;
    const now = (): number => group.machineTimeNow();
    this.#openedAt = now();
    this.figures = new WorkflowFigures(this.#openedAt);
    this.lengths = new CommitLengths({ leads: () => group.leads, now });
  }

  /** Events of runs that were committed. */
  get committed(): number {
    return this.#committed;
  }

  /** True if the end of this run has been counted. */
  hasCounted({ workflowId, runNumber }: RunName, closedAt: number): boolean {
    return closedAt > this.#openedAt || this.#endedAtOpening.has(`${runNumber}/${workflowId}`);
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
    if (closedAt <= this.#openedAt) this.#endedAtOpening.add(`${run.runNumber}/${run.workflowId}`);
    const waitMs = this.#reader.waitMsAtEnd(ended);
    this.figures.runEnded({ workflowName, workflowVersion, status, startedAt, closedAt, waitMs });
  }
}

// EarlierRuns adds to the figures what ended before they were counted: a node that was started a moment ago still has
// the runs of the day. They are read when somebody first asks, at most 200 of them, and no more after 256 MiB of history.

const RUNS_MAX = 200;
const BYTES_MAX = 256 * 1024 * 1024;
/** Events at the beginning of a run whose attempts are counted. */
const EVENTS_MAX = 1000;
const DAY_MS = 24 * 60 * 60_000;

/** The runs that one node had when its server opened. */
class EarlierRuns {
  readonly #node: ServedNode;
  readonly #seen: SeenRuns;
  readonly #figures: WorkflowFigures;
  /** Time of the cluster from which on all is counted anyway. */
  readonly #before: number;
  #adding: Promise<void> | null = null;

  constructor(node: ServedNode, seen: SeenRuns) {
    this.#node = node;
    this.#seen = seen;
    this.#figures = seen.figures;
    this.#before = seen.figures.since;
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
      if (found === null || closedAt === null || this.#seen.hasCounted(run, closedAt)) continue;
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

// CommitLengths measures how long commits take on the node that leads: an entry of the log bears the time at which the leader made
// it, and it is looked at once it has been applied here. Other nodes have clocks of their own, so they measure nothing.

/** Commits that are measured between two looks, and how many events lie between two of them once there are more. */
const LENGTHS_MAX = 500;

/** How long commits took, in ms. */
interface CommitFigures {
  /** Half of them took no longer. */
  readonly medianMs: number;
  /** 95 of 100 took no longer. */
  readonly highMs: number;
}

/** The commits since the last look. */
export class CommitLengths {
  readonly #leads: () => boolean;
  readonly #now: () => number;
  #lengths: number[] = [];
  /** Each so many-th event is measured, so that the measured ones are spread over the whole time. */
  #stride = 1;
  #events = 0;

  /** `now` is the time by the clock of the log. */
  constructor({ leads, now }: { readonly leads: () => boolean; readonly now: () => number }) {
    this.#leads = leads;
    this.#now = now;
  }

  /** An event of that time was applied. */
  applied(machineTime: number): void {
    this.#events += 1;
    if (this.#events % this.#stride !== 0 || this.#lengths.length >= LENGTHS_MAX) return;
    if (this.#leads()) this.#lengths.push(Math.max(0, this.#now() - machineTime));
  }

  /** Tells of all since the last call; null when this node has committed nothing. */
  take(): CommitFigures | null {
    const sorted = this.#lengths.sort((one, other) => one - other);
    this.#lengths = [];
    this.#stride = Math.max(1, Math.ceil(this.#events / LENGTHS_MAX));
    this.#events = 0;
    const at = (share: number): number => sorted[Math.ceil(sorted.length * share) - 1] ?? 0;
    return sorted.length === 0 ? null : { medianMs: at(0.5), highMs: at(0.95) };
  }
}

// ClusterFigures keeps how the cluster went in the last quarter of an hour: each node with a server notes a moment every
// 5 s, for its page. The moments have one size and their number is bounded, so their memory is, too.

/** Time between two moments, in ms. */
const PERIOD_MS = 5000;
const MOMENTS_MAX = 180;
/** Time that a member gets to say how it stands, in ms. */
const STATS_MS = 1000;

interface Moment {
  readonly time: number;
  readonly commits: number;
  readonly lengths: CommitFigures | null;
  /** Entries by node. */
  readonly behind: ReadonlyMap<string, number>;
}

/** Counts what is committed. */
interface CommitCount {
  readonly committed: number;
  readonly lengths: Pick<CommitLengths, "take">;
}

/** The figures of the cluster as one node has seen them. */
export class ClusterFigures {
  readonly #node: ServedNode;
  readonly #count: CommitCount;
  readonly #timer: NodeJS.Timeout;
  #moments: readonly Moment[] = [];
  #before: { readonly at: number; readonly committed: number };
  #isLooking = false;

  constructor(node: ServedNode, count: CommitCount) {
    this.#node = node;
    this.#count = count;
    this.#before = { at: performance.now(), committed: count.committed };
    this.#timer = setInterval(() => void this.look(), PERIOD_MS);
    this.#timer.unref();
  }

  /** Notes how it goes now. */
  async look(): Promise<void> {
    const { core } = this.#node;
    if (this.#isLooking || core.standing !== "open") return;
    this.#isLooking = true;
    try {
      const moment = await this.#moment();
      this.#moments = [...this.#moments, moment].slice(-MOMENTS_MAX);
    } catch (error) {
      core.logger.debug({ err: error }, "no figures of the cluster: the node closes");
    } finally {
      this.#isLooking = false;
    }
  }

  /** All moments, each figure in a list of its own. */
  answer(): FiguresAnswer {
    const moments = this.#moments;
    const nodeIds = new Set(moments.flatMap(({ behind }) => [...behind.keys()]));
    return {
      asOf: this.#node.asOf(),
      times: moments.map(({ time }) => time),
      commits: moments.map(({ commits }) => commits),
      commitMedianMs: moments.map(({ lengths }) => lengths?.medianMs ?? null),
      commitHighMs: moments.map(({ lengths }) => lengths?.highMs ?? null),
      behind: [...nodeIds].toSorted().map((nodeId) => ({
        nodeId,
        entries: moments.map(({ behind }) => behind.get(nodeId) ?? null),
      })),
    };
  }

  /** Notes no more. */
  close(): void {
    clearInterval(this.#timer);
  }

  async #moment(): Promise<Moment> {
    const { group } = this.#node.core;
    const { members } = this.#node.runtime.cluster.info();
    const told = await Promise.all(
      members
        .filter(({ isConnected }) => isConnected)
        .map(async ({ nodeId }) => {
          const stats = await group.calls.asks.statsOf(nodeId, STATS_MS);
          return { nodeId, stats };
        }),
    );
    const newest = Math.max(...told.map(({ stats }) => stats?.appliedIndex ?? 0));
    const behind = told.flatMap(({ nodeId, stats }): [string, number][] =>
      stats === null ? [] : [[nodeId, newest - stats.appliedIndex]],
    );
    return {
      time: group.machineTimeNow(),
      commits: this.#commitsPerSecond(),
      lengths: this.#count.lengths.take(),
      behind: new Map(behind),
    };
  }

  #commitsPerSecond(): number {
    const { at, committed } = this.#before;
    this.#before = { at: performance.now(), committed: this.#count.committed };
    const seconds = (this.#before.at - at) / 1000;
    return Math.round((10 * (this.#before.committed - committed)) / Math.max(seconds, 0.001)) / 10;
  }
}
