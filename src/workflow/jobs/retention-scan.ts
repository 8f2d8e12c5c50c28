/**
 * The leader's scan for data to remove: ended runs past their retention, and request ids that callers may no longer retry. It proposes
 * them in the log, so that all replicas remove the same data.
 *
 * Machine time follows a wall clock that can jump, but the deadlines of retrying callers do not. So a request id is removed only when it
 * is old enough by this node's monotonic clock, too.
 */
import type { ActiveRun } from "../../machine/effects.ts";
import type { Machine } from "../../machine/machine.ts";
import { type EarlyDeletion, RetentionPlan } from "../../machine/retention.ts";
import { LEVELS } from "../../model/base/levels.ts";
import {
  DEDUPE_WINDOW_MS,
  FOREVER_MS,
  RETIRE_RUNS_MAX,
  type Retention,
} from "../../model/base/limits.ts";
import { encodeCommand, type Retire } from "../../model/commands/command.ts";
import type { KeptRun } from "../../model/commands/group-commands.ts";
import type { PublishedWorkflow } from "../../model/commands/published.ts";
import { closedBefore, expiresBetween, parseEndedKey } from "../../model/state/state-keys.ts";
import type { StateReader, StateRow } from "../../model/state/state-reader.ts";
import type { Logger } from "../../util/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import { TaskGroup } from "../../util/task-group.ts";
import type { Registry } from "../execution/registry.ts";
import type { Proposals } from "../leader/proposals.ts";

export interface RetentionScanOptions {
  readonly state: StateReader;
  /** Returns the current state machine. */
  readonly machine: () => Pick<
    Machine,
    "endedRuns" | "machineTime" | "foreverChanges" | "members" | "published" | "findRun"
  >;
  readonly proposals: Proposals;
  readonly scheduler: Scheduler;
  /** The log clock in ms. The state machine's own clock does not advance while the log is idle. */
  readonly machineTimeNow: () => number;
  readonly retention: Retention;
  readonly registry: Pick<Registry, "get" | "published">;
  readonly logger: Logger;
  /** The current term if this node leads and has applied all earlier entries; otherwise null. */
  readonly term: () => number | null;
  readonly onError: (error: unknown) => void;
}

/** Interval between scans that find nothing, in ms. It is shorter if the retention is short. */
const INTERVAL_MAX_MS = 60_000;
const INTERVAL_MIN_MS = 1000;
/** Number of scans within the shortest retention period. */
const SCANS = 4;
/** Time between warnings about runs that are deleted before their time, in ms. */
const WARNING_INTERVAL_MS = 3_600_000;

/**
 * The applied machine time at one moment. Everything with an earlier machine time was applied by then, because machine time never
 * decreases.
 */
interface Mark {
  /** Monotonic, in ms. */
  readonly at: number;
  readonly machineTime: number;
}

type Run = Pick<ActiveRun, keyof KeptRun | "workflowName" | "workflowVersion">;

/** Scans one group periodically. */
export class RetentionScan {
  /** Number of runs that this node has deleted before their time, because there were too many. */
  deletedEarly = 0;
  readonly #options: RetentionScanOptions;
  readonly #intervalMs: number;
  readonly #tasks: TaskGroup;
  readonly #forever: ForeverRuns;
  /** Oldest first. All but the first are within the dedupe window. */
  readonly #marks: Mark[] = [];
  /** Of the last such run: its age in ms, and the machine time at which it would have expired. */
  #lastEarly = { ageMs: 0, expiresAt: 0 };
  /** Ended runs that the deployed code retains permanently, and the state does not yet. `basis` is the term and that code. */
  #raised: { basis: string; runs: KeptRun[]; retentionOf: (run: Run) => unknown } | null = null;
  #warnedAt = -Infinity;
  #timer: TimerHandle | null = null;
  /** Stops waiting for the pending proposal. */
  #cancelWait: () => void = () => {};

  constructor(options: RetentionScanOptions) {
    this.#options = options;
    this.#tasks = new TaskGroup(options.onError);
    this.#forever = new ForeverRuns(options.state);
    const shortest = Math.min(options.retention.ageMs, DEDUPE_WINDOW_MS);
    this.#intervalMs = Math.min(INTERVAL_MAX_MS, Math.max(INTERVAL_MIN_MS, shortest / SCANS));
  }

  /** The age at which the last run was deleted before its time, in ms; null once that run would have expired. */
  get deletedAfterMs(): number | null {
    const { ageMs, expiresAt } = this.#lastEarly;
    return this.#options.machineTimeNow() < expiresAt ? ageMs : null;
  }

  /** Starts scanning. */
  start(): void {
    if (!this.#tasks.closed) this.#arm();
  }

  /** Called on the leader for an ended run, which may have started before its retention was raised. */
  runEnded(run: Run): void {
    if (run.retentionMs === FOREVER_MS || this.#raised?.retentionOf(run) !== FOREVER_MS) return;
    const { workflowId, runNumber, runId } = run;
    this.#raised.runs.push({ workflowId, runNumber, runId, retentionMs: FOREVER_MS });
  }

  /** Stops scanning and waits for the scan in progress. Idempotent. */
  async close(): Promise<void> {
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    const closed = this.#tasks.close();
    this.#cancelWait();
    await closed;
  }

  /** Records the applied machine time. Followers do this too, because they may lead later. */
  #mark(): void {
    const { scheduler, machine } = this.#options;
    const at = scheduler.now();
    this.#marks.push({ at, machineTime: machine().machineTime });
    this.#newestExpiredMark();
  }

  /**
   * Returns the newest mark that is at least a dedupe window old, and drops older ones. Returns undefined if this node has not run that
   * long.
   */
  #newestExpiredMark(): Mark | undefined {
    const latest = this.#options.scheduler.now() - DEDUPE_WINDOW_MS;
    while ((this.#marks[1]?.at ?? Infinity) <= latest) this.#marks.shift();
    const [oldest] = this.#marks;
    return oldest !== undefined && oldest.at <= latest ? oldest : undefined;
  }

  #arm(): void {
    this.#mark();
    this.#timer = this.#options.scheduler.setTimeout(() => {
      this.#tasks.run("retention scan", async () => {
        let isFound = true;
        while (isFound && !this.#tasks.closed) isFound = await this.#scan();
        if (!this.#tasks.closed) this.#arm();
      });
    }, this.#intervalMs);
  }

  /** Removes one batch of expired data. Returns false if nothing was removed. */
  async #scan(): Promise<boolean> {
    const { state, machine, proposals, retention, term } = this.#options;
    const now = term();
    if (now === null) return false;
    const mayRaise = proposals.knownLevel >= LEVELS.raisedRetention;
    if (mayRaise) await this.#findRaised(now);
    if (term() !== now) return false;
    const kept = this.#raised?.runs.splice(-RETIRE_RUNS_MAX) ?? [];
    if (kept.length > 0)
      return this.#propose(
        { type: "Retire", runs: [], requests: [], requestsBefore: 0, kept },
        now,
      );
    const { endedRuns } = machine();
    const machineTime = this.#options.machineTimeNow();
    // Requests before this machine time are old enough to remove.
    const repeatedBefore = this.#newestExpiredMark()?.machineTime ?? 0;
    const isOverLimit = endedRuns > retention.endedRunsMax;
    const foreverRuns = isOverLimit ? await this.#forever.count(machine()) : 0;
    const plan = new RetentionPlan({
      machineTime,
      repeatedBefore,
      endedRuns,
      foreverRuns,
      retention,
      state,
      retentionOf: mayRaise ? this.#retentions() : undefined,
    });
    for (let scan = plan.nextScan(); scan !== null; scan = plan.nextScan()) {
      const rows: StateRow[] = [];
      for await (const page of state.scan(scan.range, { limit: scan.limit })) rows.push(...page);
      plan.addRows(rows);
    }
    const isCommitted = await this.#propose(plan.command(), now);
    if (isCommitted) this.#reportEarly(plan.early, machineTime);
    return isCommitted;
  }

  /** Resolves with true if the command was committed. */
  async #propose(retire: Retire | null, now: number): Promise<boolean> {
    const { proposals, term } = this.#options;
    // The plan is valid for one term only: the next leader makes its own.
    if (retire === null || term() !== now || this.#tasks.closed) return false;
    return new Promise((resolve) => {
      this.#cancelWait = () => {
        resolve(false);
      };
      proposals.propose(encodeCommand(retire), now, "engine", {
        proposalSettled: ({ type }) => {
          if (type !== "committed") this.#raised = null;
          resolve(type === "committed");
        },
      });
    });
  }

  /** Finds the runs that are raised to "forever" before they count towards the limit. Reads all others, so only once for a term and code. */
  async #findRaised(term: number): Promise<void> {
    const { state, machine, retention } = this.#options;
    const forever = this.#deployed().filter(({ retentionMs }) => retentionMs === FOREVER_MS);
    const basis = JSON.stringify([term, forever]);
    if (this.#raised?.basis === basis) return;
    this.#raised = null;
    if (forever.length === 0 || machine().endedRuns <= retention.endedRunsMax) return;
    this.#raised = { basis, runs: [], retentionOf: this.#retentions() };
    for (const range of [closedBefore(), expiresBetween(0, FOREVER_MS)]) {
      for await (const page of state.scan(range)) {
        if (this.#tasks.closed) return;
        for (const { workflowId, runNumber } of page.map(({ key }) => parseEndedKey(key))) {
          const run = machine().findRun(workflowId, runNumber);
          if (run !== undefined) this.runEnded(run);
        }
      }
    }
  }

  #deployed(): PublishedWorkflow[] {
    const { registry, machine } = this.#options;
    const { members } = machine().members();
    const published = members.flatMap(({ nodeId }) => machine().published(nodeId)?.workflows ?? []);
    return [...registry.published(), ...published];
  }

  /**
   * Returns the retention that the deployed code gives each run. That of the newest version applies to one that has none, or is gone from
   * the code, because all versions share their ids. The leader may lack the workflow, so the longest on any member counts.
   */
  #retentions(): (run: Pick<Run, "workflowName" | "workflowVersion">) => number | null | undefined {
    const { registry, retention } = this.#options;
    const longest = new Map<string, number | null>();
    for (const { name, retentionMs = null } of this.#deployed()) {
      const knownMs = longest.has(name) ? (longest.get(name) ?? retention.ageMs) : 0;
      if ((retentionMs ?? retention.ageMs) > knownMs) longest.set(name, retentionMs);
    }
    return ({ workflowName, workflowVersion }) =>
      registry.get(workflowName, workflowVersion)?.retentionMs ?? longest.get(workflowName);
  }

  #reportEarly(runs: readonly EarlyDeletion[], machineTime: number): void {
    const { logger, scheduler, retention } = this.#options;
    const last = runs.at(-1);
    if (last === undefined) return;
    this.deletedEarly += runs.length;
    this.#lastEarly = { ageMs: machineTime - last.closedAt, expiresAt: last.expiresAt };
    if (scheduler.now() < this.#warnedAt + WARNING_INTERVAL_MS) return;
    this.#warnedAt = scheduler.now();
    logger.warn(
      {
        workflowName: last.workflowName,
        ageMs: this.#lastEarly.ageMs,
        runsMax: retention.endedRunsMax,
        fix: "raise retention.runs",
      },
      "retention.runs deletes runs before their time; a start with the id of such a run runs again",
    );
  }
}

/**
 * Counts the ended runs of one group that are retained permanently. They are stored in order of their end, so each is counted once,
 * unless a caller has deleted one, a raised retention has added one, or a snapshot has replaced the machine.
 */
class ForeverRuns {
  readonly #state: StateReader;
  /** Number of those that ended before `#countedBefore`, a machine time in ms. */
  #counted = 0;
  #countedBefore = 0;
  #basis: { readonly machine: object; readonly foreverChanges: number } | null = null;

  constructor(state: StateReader) {
    this.#state = state;
  }

  /** Returns their number. More runs may end at or after `machineTime`, but none before it. */
  async count(machine: Pick<Machine, "machineTime" | "foreverChanges">): Promise<number> {
    const { machineTime, foreverChanges } = machine;
    if (this.#basis?.machine !== machine || this.#basis.foreverChanges !== foreverChanges) {
      this.#basis = { machine, foreverChanges };
      this.#counted = 0;
      this.#countedBefore = 0;
    }
    this.#counted += await this.#between(this.#countedBefore, machineTime);
    this.#countedBefore = machineTime;
    return this.#counted + (await this.#between(machineTime, null));
  }

  async #between(from: number, before: number | null): Promise<number> {
    const end = before === null ? null : before + FOREVER_MS;
    let count = 0;
    for await (const page of this.#state.scan(expiresBetween(from + FOREVER_MS, end))) {
      count += page.length;
    }
    return count;
  }
}
