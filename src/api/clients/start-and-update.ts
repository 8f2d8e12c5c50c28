/**
 * Update-with-start in two calls, where one command is not possible. It is retried if a run that it
 * has found ends in between.
 */
import {
  InvalidArgumentError,
  PayloadTooLargeError,
  RunEndedError,
  WaitTimeoutError,
  WorkflowIdConflictError,
  WorkflowNotFoundError,
  WorkflowNotRegisteredError,
} from "../../errors/index.ts";
import type { StartOptions, StartUpdateOptions } from "./run.ts";
import type { RunHandle, UpdateHandle } from "./run-handle.ts";
import { UPDATE_IN_BODY } from "./start-request.ts";

/**
 * True if nothing was written, because the node lacks the schema of the update, or the start and
 * the update together are too large.
 */
export function needsTwoCalls(error: unknown): boolean {
  if (error instanceof InvalidArgumentError) return error.field === UPDATE_IN_BODY;
  return error instanceof WorkflowNotRegisteredError || error instanceof PayloadTooLargeError;
}

/** Bounds the retries: a workflow that ends before it accepts the update may do so every time. */
const STARTS_MAX = 10;
/**
 * How long to wait for a closing run, which accepts no updates but ends only when its handlers have
 * finished.
 */
const END_WAIT_MS = 10_000;

/** An update and the way to get its target run. */
interface UpdateWithStart {
  /** Returns the existing run or starts a new one. */
  readonly start: (changes?: Pick<StartOptions, "ifClosed">) => Promise<RunHandle>;
  readonly name: string;
  readonly options: StartUpdateOptions;
  /** Sends the update to an ended run first, which may have accepted its id. @defaultValue false */
  readonly asksEndedRun?: boolean;
  /**
   * The workflow does nothing without the update, so a call may start several runs.
   * @defaultValue false
   */
  readonly mayRestart?: boolean;
}

/**
 * Resolves when a run has accepted the update.
 * @throws {RunEndedError} if the run that it started ended first, or `STARTS_MAX` others.
 */
export async function startAndUpdate(update: UpdateWithStart): Promise<UpdateHandle> {
  const { start, name, options, asksEndedRun = false, mayRestart = false } = update;
  for (let count = asksEndedRun ? 0 : 1; ; count += 1) {
    let run: RunHandle | undefined;
    try {
      run = await start(count === 0 ? { ifClosed: "useExisting" } : {});
      return await run.startUpdate(name, options);
    } catch (error) {
      // The ended run is of another workflow, or is deleted and only keeps its id taken.
      const isUnusable =
        error instanceof WorkflowIdConflictError || error instanceof WorkflowNotFoundError;
      if (count === 0 && isUnusable) continue;
      if (run === undefined || !(error instanceof RunEndedError)) throw error;
      if (count === STARTS_MAX || (run.started && !mayRestart)) throw error;
      await waitForEnd(run, options.abortSignal);
    }
  }
}

/** Resolves when the run has ended, with any status. */
async function waitForEnd(run: RunHandle, abortSignal: AbortSignal | undefined): Promise<void> {
  try {
    await run.waitForCompletion({ timeout: END_WAIT_MS, abortSignal });
  } catch (error) {
    if (error instanceof WaitTimeoutError) throw error;
    abortSignal?.throwIfAborted();
  }
}
