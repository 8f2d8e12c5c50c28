/** Errors that a workflow function or one of its steps can meet. */
import { namesOf, RaftworkError, textOf } from "./base.ts";

/** The history of a run would grow beyond its limit. */
export class HistoryLimitError extends RaftworkError {
  readonly code = "ERR_HISTORY_LIMIT";
  readonly retryable = false;
  readonly workflowId: string;

  constructor(found: {
    workflowId: string;
    historyEventsMax: number;
    historyBytesMax: number;
    historyLength: number;
    historyBytes: number;
  }) {
    super(
      `Expected the history of workflow ${JSON.stringify(found.workflowId)} to stay within ` +
        `${found.historyEventsMax} events (historyEventsMax) and ${found.historyBytesMax} bytes (historyBytesMax), ` +
        `got ${found.historyLength} events and ${found.historyBytes} bytes`,
    );
    this.workflowId = found.workflowId;
  }
}

/** What the steps of a run have written to its streams has come to the most that one run may keep. */
export class StreamLimitError extends RaftworkError {
  readonly code = "ERR_STREAM_LIMIT";
  readonly retryable = false;
  readonly workflowId: string;
  readonly limitBytes: number;

  constructor({ workflowId, limitBytes }: { workflowId: string; limitBytes: number }) {
    super(
      `Expected the streams of workflow ${JSON.stringify(workflowId)} to stay within ${limitBytes} bytes in all, got more`,
    );
    this.workflowId = workflowId;
    this.limitBytes = limitBytes;
  }
}

/**
 * A step has used up its attempts, or its error is one that is not retried. `cause` is the last
 * error.
 */
export class StepFailedError extends RaftworkError {
  readonly code = "ERR_STEP_FAILED";
  readonly retryable = false;
  readonly stepName: string;
  readonly attempts: number;

  constructor({
    stepName,
    attempts,
    cause,
  }: { stepName: string; attempts: number; cause: unknown }) {
    const why = textOf(cause);
    super(`Step ${JSON.stringify(stepName)} failed after ${attempts} attempts${why}`, { cause });
    this.stepName = stepName;
    this.attempts = attempts;
  }
}

/**
 * An attempt of a step took longer than its `timeout`; it counts as failed and is retried. Or the
 * whole step took longer than its `totalTimeout`; then this error is the cause of its
 * StepFailedError.
 */
export class StepTimeoutError extends RaftworkError {
  readonly code = "ERR_STEP_TIMEOUT";
  readonly retryable = true;
  readonly stepName: string;

  constructor({
    stepName,
    timeoutMs,
    isTotal = false,
    waitsFor = null,
  }: {
    stepName: string;
    timeoutMs: number;
    isTotal?: boolean;
    /** What has kept it from being begun, or begun again. */
    waitsFor?: string | null;
  }) {
    const what = isTotal ? "Step" : "An attempt of step";
    const why = waitsFor === null ? "" : `: it was waiting for ${waitsFor}`;
    super(`${what} ${JSON.stringify(stepName)} did not end within ${timeoutMs} ms${why}`);
    this.stepName = stepName;
  }
}

/**
 * An attempt of a step sent no heartbeat for longer than its `heartbeatTimeout`. It counts as
 * failed and is retried.
 */
export class HeartbeatTimeoutError extends RaftworkError {
  readonly code = "ERR_HEARTBEAT_TIMEOUT";
  readonly retryable = true;
  readonly stepName: string;

  constructor({ stepName, timeoutMs }: { stepName: string; timeoutMs: number }) {
    super(`Step ${JSON.stringify(stepName)} sent no heartbeat for ${timeoutMs} ms`);
    this.stepName = stepName;
  }
}

/** A step had begun when its process died, and it is not known whether it was carried out. */
export class StepInterruptedError extends RaftworkError {
  readonly code = "ERR_STEP_INTERRUPTED";
  readonly retryable = false;
  readonly stepName: string;

  constructor({ stepName, interruptions }: { stepName: string; interruptions: number }) {
    const often = interruptions === 1 ? "" : ` ${interruptions} times in a row`;
    super(
      `Step ${JSON.stringify(stepName)} was interrupted${often}; it may or may not have been carried out`,
    );
    this.stepName = stepName;
  }
}

/** The run is cancelled, or the scope to which the call belongs. */
export class CancelledError extends RaftworkError {
  readonly code = "ERR_CANCELLED";
  readonly retryable = false;
  /** Reason that was given with the cancellation; "" for none. */
  readonly reason: string;

  constructor({ what, reason }: { what: string; reason: string }) {
    super(`${what} was cancelled${reason === "" ? "" : `: ${reason}`}`);
    this.reason = reason;
  }
}

/**
 * A scope took longer than its `timeout`, and what it had under way was cancelled. The run is not:
 * `matchesError(error, CancelledError)` is false.
 */
export class ScopeTimeoutError extends RaftworkError {
  readonly code = "ERR_SCOPE_TIMEOUT";
  readonly retryable = false;
  readonly scopeName: string;

  constructor({
    scopeName,
    timeoutMs,
    ...options
  }: { scopeName: string; timeoutMs: number; cause?: unknown }) {
    super(`Scope ${JSON.stringify(scopeName)} did not end within ${timeoutMs} ms`, options);
    this.scopeName = scopeName;
  }
}

/** The scope already has a replicated variable with this name. */
export class VariableExistsError extends RaftworkError {
  readonly code = "ERR_VARIABLE_EXISTS";
  readonly retryable = false;

  constructor({ name }: { name: string }) {
    super(`Replicated variable ${JSON.stringify(name)} exists already in this scope`);
  }
}

/**
 * A context call was made where it cannot be durable: inside of a step, or after the end of the
 * run.
 */
export class ContextMisuseError extends RaftworkError {
  readonly code = "ERR_CONTEXT_MISUSE";
  readonly retryable = false;

  constructor({ call, where }: { call: string; where: string }) {
    super(`${call} was called ${where}; context calls belong into the workflow function itself`);
  }
}

/**
 * The function took another path than its history. The run is blocked on this node; it has not
 * failed.
 */
export class NonDeterminismError extends RaftworkError {
  readonly code = "ERR_NON_DETERMINISM";
  readonly retryable = false;
  /** Operation key that comes next in the history. */
  readonly expectedKey: string;
  /** Operation keys that the function has created. */
  readonly createdKeys: readonly string[];

  constructor(found: {
    workflowId: string;
    expectedKey: string;
    createdKeys: readonly string[];
    historyIndex: number;
    definition: string;
    /** File, line and column of the last call on the context; null when they are not known. */
    lastCall?: string | null;
  }) {
    super(
      `Workflow ${JSON.stringify(found.workflowId)} (${found.definition}) took another path than its history: ` +
        `expected operation ${found.expectedKey} at history index ${found.historyIndex}, ` +
        `the function has created [${found.createdKeys.join(", ")}]${lastCallOf(found.lastCall)}`,
    );
    this.expectedKey = found.expectedKey;
    this.createdKeys = found.createdKeys;
  }
}

/**
 * The function awaits something that no node could replay. The run is blocked on this node; it has
 * not failed.
 */
export class NonDurableAwaitError extends RaftworkError {
  readonly code = "ERR_NON_DURABLE_AWAIT";
  readonly retryable = false;

  constructor({
    workflowId,
    lastKey,
    lastCall,
  }: { workflowId: string; lastKey: string | null; lastCall?: string | null }) {
    super(
      `Workflow ${JSON.stringify(workflowId)} awaits something that is not a context call` +
        `${lastKey === null ? "" : `, after operation ${lastKey}`}: put it into ctx.step()${lastCallOf(lastCall)}`,
    );
  }
}

/**
 * The run took this node down earlier: one of its turns did not return, or the process ended while
 * the function was brought back. The run is blocked on this node until somebody calls `retry()` on
 * its handle; it has not failed.
 */
export class WorkflowStuckError extends RaftworkError {
  readonly code = "ERR_WORKFLOW_STUCK";
  readonly retryable = false;
  readonly workflowId: string;

  /** `suspicion` says what happened then. */
  constructor({ workflowId, suspicion }: { workflowId: string; suspicion: string }) {
    super(
      `Workflow ${JSON.stringify(workflowId)} is not executed on this node: ${suspicion}. ` +
        "Correct its code and retry() the run, or terminate() it",
    );
    this.workflowId = workflowId;
  }
}

/** The run has ended. What it called or still had in progress has no effect any more. */
export class RunClosedError extends RaftworkError {
  readonly code = "ERR_RUN_CLOSED";
  readonly retryable = false;
  readonly workflowId: string;

  constructor({ workflowId, status }: { workflowId: string; status: string }) {
    super(`The run of workflow ${JSON.stringify(workflowId)} has ended (${status})`);
    this.workflowId = workflowId;
  }
}

function lastCallOf(lastCall: string | null | undefined): string {
  return typeof lastCall === "string" ? `; its last call on the context is at ${lastCall}` : "";
}

/**
 * Nothing in the run answers to this name: no `ctx.onQuery` or `ctx.onUpdate` was called for it, or
 * the run has not begun.
 */
export class HandlerNotFoundError extends RaftworkError {
  readonly code = "ERR_HANDLER_NOT_FOUND";
  readonly retryable = false;
  readonly workflowId: string;
  /** Names that the run answers to, in alphabetical order. */
  readonly known: readonly string[];

  constructor({
    workflowId,
    call,
    known,
    hasBegun = true,
  }: { workflowId: string; call: string; known: readonly string[]; hasBegun?: boolean }) {
    const found = hasBegun ? `it handles ${namesOf(known)}` : "it has not begun";
    super(`Workflow ${JSON.stringify(workflowId)} has no handler for ${call}: ${found}`);
    this.workflowId = workflowId;
    this.known = known;
  }
}

/**
 * A query got no answer: its handler threw, or answered with something that cannot be sent, or the
 * run is blocked, or the nodes with its workflow did not answer. `cause` says which. The run is as it
 * was.
 */
export class QueryFailedError extends RaftworkError {
  readonly code = "ERR_QUERY_FAILED";
  readonly retryable = false;
  readonly workflowId: string;
  readonly queryName: string;

  constructor({
    workflowId,
    queryName,
    cause,
  }: { workflowId: string; queryName: string; cause: unknown }) {
    super(
      `Query ${JSON.stringify(queryName)} of workflow ${JSON.stringify(workflowId)} failed${textOf(cause)}`,
      { cause },
    );
    this.workflowId = workflowId;
    this.queryName = queryName;
  }
}

/** The validator of an update threw, or could not be asked; `cause` says why. Nothing was written. */
export class UpdateRefusedError extends RaftworkError {
  readonly code = "ERR_UPDATE_REFUSED";
  readonly retryable = false;
  readonly workflowId: string;
  readonly updateName: string;

  constructor({
    workflowId,
    updateName,
    cause,
  }: { workflowId: string; updateName: string; cause: unknown }) {
    super(
      `Update ${JSON.stringify(updateName)} of workflow ${JSON.stringify(workflowId)} was refused${textOf(cause)}`,
      { cause },
    );
    this.workflowId = workflowId;
    this.updateName = updateName;
  }
}

/** The handler of an update threw; `cause` is its error. The run goes on. */
export class UpdateFailedError extends RaftworkError {
  readonly code = "ERR_UPDATE_FAILED";
  readonly retryable = false;
  readonly workflowId: string;
  readonly updateName: string;

  constructor({
    workflowId,
    updateName,
    cause,
  }: { workflowId: string; updateName: string; cause: unknown }) {
    super(
      `Update ${JSON.stringify(updateName)} of workflow ${JSON.stringify(workflowId)} failed${textOf(cause)}`,
      { cause },
    );
    this.workflowId = workflowId;
    this.updateName = updateName;
  }
}

/** Nobody has sent the workflow an update with this id, or its run is not kept any more. */
export class UpdateNotFoundError extends RaftworkError {
  readonly code = "ERR_UPDATE_NOT_FOUND";
  readonly retryable = false;
  readonly workflowId: string;
  readonly updateId: string;

  constructor({ workflowId, updateId }: { workflowId: string; updateId: string }) {
    super(
      `Workflow ${JSON.stringify(workflowId)} has taken no update with the id ${JSON.stringify(updateId)}`,
    );
    this.workflowId = workflowId;
    this.updateId = updateId;
  }
}

/**
 * The run continues as new: it has ended, and another run with its workflow id goes on. Inside the
 * function this is what `ctx.continueAsNew` throws; let it pass. Outside it is what a wait for one
 * run alone comes to.
 */
export class WorkflowContinuedError extends RaftworkError {
  readonly code = "ERR_WORKFLOW_CONTINUED";
  readonly retryable = false;
  readonly workflowId: string;
  /** Number of the run that ended. The next one has the next number. */
  readonly runNumber: number;

  constructor({ workflowId, runNumber }: { workflowId: string; runNumber: number }) {
    super(`Run ${runNumber} of workflow ${JSON.stringify(workflowId)} continues as new`);
    this.workflowId = workflowId;
    this.runNumber = runNumber;
  }
}

// The error of a saga whose compensations have failed.

/**
 * A saga has failed, and so have some of its compensations: what they were to undo is still there.
 * `cause` is why the saga failed, `errors` has what each failed compensation threw.
 */
export class SagaFailedError extends RaftworkError {
  readonly code = "ERR_SAGA_FAILED";
  readonly retryable = false;
  readonly sagaName: string;
  /** One StepFailedError for each failed compensation, in the order in which they ran. */
  declare readonly errors: readonly Error[];

  constructor({
    sagaName,
    errors,
    cause,
  }: { sagaName: string; errors: readonly Error[]; cause: unknown }) {
    const texts = errors.map(({ message }) => message).join("; ");
    super(`Saga ${JSON.stringify(sagaName)} failed and is not undone: ${texts}`, { cause });
    this.sagaName = sagaName;
    // As AggregateError has it: a log line shows it once.
    Object.defineProperty(this, "errors", { value: errors, enumerable: false });
  }
}

// Errors of graph workflows.

/**
 * A start or a graph node named a next node that there is not. Nothing of what that node returned was
 * committed.
 */
export class UnknownGraphNodeError extends RaftworkError {
  readonly code = "ERR_UNKNOWN_GRAPH_NODE";
  readonly retryable = false;
  readonly nodeName: string;

  constructor({ nodeName, known }: { nodeName: string; known: readonly string[] }) {
    const names = known.slice(0, NAMES_MAX).map((name) => JSON.stringify(name));
    const more = known.length > names.length ? ` and ${known.length - names.length} more` : "";
    super(
      `There is no graph node ${JSON.stringify(nodeName)}; known are ${names.join(", ") || "none"}${more}`,
    );
    this.nodeName = nodeName;
  }
}

/** Names in a message. */
const NAMES_MAX = 20;

/** A graph run has executed as many nodes as it may. Most often a loop of nodes never ends. */
export class GraphLimitError extends RaftworkError {
  readonly code = "ERR_GRAPH_LIMIT";
  readonly retryable = false;
  readonly executionsMax: number;

  constructor({ executionsMax, nodeName }: { executionsMax: number; nodeName: string }) {
    super(
      `Expected at most ${executionsMax} executions in one graph run (executionsMax), and ` +
        `${JSON.stringify(nodeName)} would be one more`,
    );
    this.executionsMax = executionsMax;
  }
}
