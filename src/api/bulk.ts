/**
 * Many runs at once: runs are found page by page, and something is done to several of them at a time. There is no more behind it than
 * the calls on each run, so it may be done again.
 *
 * Each run is taken once: a listing has the newest first, and what starts meanwhile stands above all that is still to come. A run that
 * continues as new before its turn would be missed there, so it is still looked for where it was.
 */
import { InvalidArgumentError } from "../errors/index.ts";
import type { RunQuery } from "../model/run-listing.ts";
import type { RunFilter, RunSummary } from "./description.ts";
import { listRequest } from "./list-request.ts";
import { describeValue, optionsObject } from "./options.ts";
import type { WorkflowRun } from "./run.ts";
import { type HandleDependencies, RunHandle } from "./run-handle.ts";
import type { ListAnswer } from "./service.ts";
import { checkedSignal } from "./start-request.ts";

/** Something that is done to each run. What it throws is the failure of that run. */
export type RunAction = (run: WorkflowRun, summary: RunSummary) => unknown;

/** How far `forEachRun` has come. */
export interface BulkProgress {
  /** Runs that it has found so far. */
  readonly matched: number;
  /** Runs for which the action has succeeded… */
  readonly done: number;
  /** …and for which it has failed. */
  readonly failed: number;
}

/** Options of `forEachRun`. */
export interface ForEachRunOptions {
  /** Runs at a time, from 1 to 1000. @defaultValue 32 */
  concurrency?: number | undefined;
  /** Called whenever the action has ended for a run. */
  onProgress?: ((progress: BulkProgress) => void) | undefined;
  /** Aborted, it takes no other run and rejects with the signal's reason. */
  abortSignal?: AbortSignal | undefined;
}

/** A run for which the action has failed. */
export interface BulkFailure {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly error: unknown;
}

/** What became of all runs. */
export interface BulkResult {
  /** Runs that the filter has found. */
  readonly matched: number;
  /** Runs for which the action has succeeded. */
  readonly done: number;
  readonly failures: readonly BulkFailure[];
}

/** What it works with. */
export interface BulkCalls {
  readonly list: (query: RunQuery) => Promise<ListAnswer>;
  readonly frame: HandleDependencies;
}

const CONTINUED = "continuedAsNew";
const CONCURRENCY = 32;
const CONCURRENCY_MAX = 1000;
/** Runs of one page: few enough for those at its end to be as it says. */
const PAGE_RUNS = 250;

/** Does something to each run that a filter finds. @throws {InvalidArgumentError} */
export async function forEachRun(
  calls: BulkCalls,
  { filter, action }: { readonly filter: RunFilter; readonly action: RunAction },
  options: ForEachRunOptions | undefined,
): Promise<BulkResult> {
  const given = optionsObject("forEachRun", options, {
    known: ["concurrency", "onProgress", "abortSignal"],
  });
  const { concurrency = CONCURRENCY, onProgress } = given;
  const abortSignal = checkedSignal("forEachRun.abortSignal", given.abortSignal);
  if (typeof (filter as unknown) !== "object" || (filter as unknown) === null) {
    const expected = "a filter, {} for all runs";
    const found = describeValue(filter);
    throw new InvalidArgumentError({ field: "forEachRun: filter", expected, found });
  }
  checkFunction("forEachRun: action", action);
  if (onProgress !== undefined) checkFunction("forEachRun.onProgress", onProgress);
  if (!(Number.isInteger(concurrency) && concurrency >= 1 && concurrency <= CONCURRENCY_MAX)) {
    const expected = `a whole number of 1 to ${CONCURRENCY_MAX}`;
    const found = describeValue(concurrency);
    throw new InvalidArgumentError({ field: "forEachRun.concurrency", expected, found });
  }
  const query = listRequest(filter, { limit: PAGE_RUNS });
  const failures: BulkFailure[] = [];
  let matched = 0;
  let done = 0;
  const found = runsOf(calls, query, abortSignal);
  const work = async (): Promise<void> => {
    // All workers take from one listing, and each run goes to one of them.
    for await (const { run, summary } of found) {
      matched += 1;
      try {
        await action(run, summary);
        done += 1;
      } catch (error) {
        const { workflowId, runNumber } = summary;
        failures.push({ workflowId, runNumber, error });
      }
      onProgress?.({ matched, done, failed: failures.length });
    }
  };
  const workers = await Promise.allSettled(Array.from({ length: concurrency }, work));
  const broken = workers.find((worker) => worker.status === "rejected");
  if (broken !== undefined) throw broken.reason;
  abortSignal?.throwIfAborted();
  return { matched, done, failures };
}

async function* runsOf(
  { list, frame }: BulkCalls,
  query: RunQuery,
  abortSignal: AbortSignal | undefined,
): AsyncGenerator<{ readonly run: WorkflowRun; readonly summary: RunSummary }, void, undefined> {
  const { statuses } = query;
  const isAsked = statuses?.includes("continuedAsNew") ?? true;
  const isRunning = statuses?.includes("running") ?? false;
  const wanted: RunQuery["statuses"] =
    isRunning && !isAsked ? [...(statuses ?? []), CONTINUED] : statuses;
  let cursor: string | null = null;
  let begunAt: number | null = null;
  do {
    const page: ListAnswer = await list({ ...query, statuses: wanted, cursor });
    begunAt ??= page.machineTime;
    for (const summary of page.runs) {
      if (abortSignal?.aborted === true) return;
      const { status, closedAt } = summary;
      // It was running when the first page was read, and what it has become stands above that.
      const isFollowed = status === CONTINUED && (closedAt ?? 0) > begunAt;
      if (status === CONTINUED && !isFollowed && !isAsked) continue;
      const { workflowId, runNumber, workflowName: name, workflowVersion: version } = summary;
      const follow = status === "running" || isFollowed;
      const target = { workflowId, runNumber, workflow: { name, version }, follow, started: false };
      yield { run: new RunHandle(frame, target), summary };
    }
    cursor = page.nextCursor;
  } while (cursor !== null);
}

function checkFunction(field: string, value: unknown): void {
  if (typeof value === "function") return;
  const found = describeValue(value);
  throw new InvalidArgumentError({ field, expected: "a function", found });
}
