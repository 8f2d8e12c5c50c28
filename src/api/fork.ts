/** Options of a fork. */
import { InvalidArgumentError } from "../errors/index.ts";
import { assertWellFormed } from "../model/names.ts";
import { checkVersion } from "./definition.ts";
import { checkFlag, describeValue, optionsObject } from "./options.ts";
import type { CallOptions } from "./run.ts";

/** Where a new run goes on, and as what. */
export interface ForkOptions extends CallOptions {
  /**
   * The first operation that runs again, by its key as `history()` shows it, or the index of the first
   * event that is not copied; 0 runs everything again.
   *
   * @defaultValue the step whose failure ended the run, or the end when the function itself threw; of a
   * cancelled run, the cancellation
   */
  from?: string | number | undefined;
  /** Workflow id of the new run. @defaultValue that of this run */
  workflowId?: string | undefined;
  /** Input of the new run. What is copied must fit it. @defaultValue that of this run */
  input?: unknown;
  /** Version of the workflow. @defaultValue that of this run */
  version?: number | undefined;
  /** Whether the new run gets the signals and updates that came behind that place. @defaultValue true */
  keepSignals?: boolean | undefined;
  /**
   * Whether the new run waits in the queue of its workflow, with the `queueKey` and `priority` of this
   * run, and counts against its limits. No effect on a workflow without a queue.
   *
   * @defaultValue false: a fork from the middle of a run resumes at once
   */
  queued?: boolean | undefined;
}

/** Returns the options of a fork after checking them. @throws {InvalidArgumentError} */
export function forkOptions(options: ForkOptions | undefined): ForkOptions {
  const given = optionsObject("fork", options, {
    known: [
      "from",
      "workflowId",
      "input",
      "version",
      "keepSignals",
      "queued",
      "callTimeout",
      "abortSignal",
    ],
  });
  const { from, workflowId, version, keepSignals, queued } = given;
  const isIndex = typeof from === "number" && Number.isSafeInteger(from) && from >= 0;
  if (from !== undefined && !isIndex && (typeof from !== "string" || from === "")) {
    throw new InvalidArgumentError({
      field: "fork.from",
      expected: "the key of an operation, such as step:charge#0, or a whole number from 0 on",
      found: describeValue(from),
    });
  }
  if (workflowId !== undefined) assertWellFormed(workflowId, "fork.workflowId");
  checkFlag("fork.keepSignals", keepSignals);
  checkFlag("fork.queued", queued);
  if (version !== undefined) checkVersion(version, "fork.version");
  return given;
}
