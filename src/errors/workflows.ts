/** Errors of workflow execution: steps, scopes, replay, queries, updates, sagas and graphs. */
import { namesOf, RaftworkError, textOf } from "./base.ts";

/** The history of a run would exceed its limit. */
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
    /** What takes most of it, such as `variable "messages"`. */
    filledBy?: string | undefined;
    /** True if the run fails inside a saga that has something to undo. */
    isInSaga?: boolean | undefined;
  }) {
    super(
      `Expected the history of workflow ${JSON.stringify(found.workflowId)} to stay within ` +
        `${found.historyEventsMax} events (historyEventsMax) and ${found.historyBytesMax} bytes (historyBytesMax), ` +
        `got ${found.historyLength} events and ${found.historyBytes} bytes` +
        (found.filledBy === undefined ? "" : `; the largest part is ${found.filledBy}`) +
        (found.isInSaga
          ? ". Its open saga is not undone. Raise the limit and fork the run; to undo the saga, pass cancelled: true"
          : ""),
    );
    this.workflowId = found.workflowId;
  }
}

/** The streams of a run have reached the size limit for one run. */
export class StreamLimitError extends RaftworkError {
  readonly code = "ERR_STREAM_LIMIT";
  readonly retryable = false;
  readonly workflowId: string;
  readonly limitBytes: number;

  constructor({ workflowId, limitBytes }: { workflowId: string; limitBytes: number }) {
    super(
      `Expected the streams of workflow ${JSON.stringify(workflowId)} to stay within ${limitBytes} bytes in total, got more`,
    );
    this.workflowId = workflowId;
    this.limitBytes = limitBytes;
  }
}

/**
 * A step has exhausted its attempts, or threw an error that is not retried. `cause` is the last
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
    const count = attempts === 1 ? "1 attempt" : `${attempts} attempts`;
    super(`Step ${JSON.stringify(stepName)} failed after ${count}${textOf(cause)}`, { cause });
    this.stepName = stepName;
    this.attempts = attempts;
  }
}

/**
 * An attempt of a step exceeded its `timeout`; it counts as failed and is retried. If the whole
 * step exceeded its `totalTimeout`, this error is the cause of its StepFailedError.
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
    /** The thing that the step was waiting for before its first or next attempt. */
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

/**
 * Thrown by a step to end its attempts, as if it were listed in `retry.nonRetryableErrors`.
 *
 * @example
 * ```ts
 * await ctx.step("ship", async () => {
 *   const response = await fetch("https://example.com/parcels", { method: "POST" });
 *   if (response.status === 400) throw new NonRetryableError("the address is invalid");
 * });
 * ```
 */
export class NonRetryableError extends RaftworkError {
  readonly code = "ERR_NON_RETRYABLE";
  readonly retryable = false;
}

/**
 * The process died or was unresponsive after a step had started, and it is unknown whether the step
 * took effect.
 */
export class StepInterruptedError extends RaftworkError {
  readonly code = "ERR_STEP_INTERRUPTED";
  readonly retryable = false;
  readonly stepName: string;

  constructor({
    stepName,
    interruptions,
    ...options
  }: { stepName: string; interruptions: number; cause?: unknown }) {
    const by = options.cause === undefined ? "" : " by the shutdown of its node";
    const often = interruptions === 1 ? by : ` ${interruptions} times in a row`;
    const causes =
      interruptions === 1
        ? ""
        : ". It may end its process, or block the main thread for longer than the `lease` of a log in PostgreSQL";
    super(
      `Step ${JSON.stringify(stepName)} was interrupted${often}; it may or may not have taken effect${causes}`,
      options,
    );
    this.stepName = stepName;
  }
}

/** The run, or the scope to which the call belongs, was cancelled. */
export class CancelledError extends RaftworkError {
  readonly code = "ERR_CANCELLED";
  readonly retryable = false;
  /** The reason passed with the cancellation; "" if there is none. */
  readonly reason: string;

  constructor({ what, reason }: { what: string; reason: string }) {
    super(`${what} was cancelled${reason === "" ? "" : `: ${reason}`}`);
    this.reason = reason;
  }
}

/**
 * A scope exceeded its `timeout`, and its pending operations were cancelled. The run is not
 * cancelled: `matchesError(error, CancelledError)` is false.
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
 * A context call was made where it cannot be durable: inside a step, or after the run has ended.
 */
export class ContextMisuseError extends RaftworkError {
  readonly code = "ERR_CONTEXT_MISUSE";
  readonly retryable = false;

  constructor({ call, where }: { call: string; where: string }) {
    super(`${call} was called ${where}; context calls belong into the workflow function itself`);
  }
}

/**
 * `ctx.continueAsNew` got a value, which would miss what a handler changes afterwards. The run is
 * blocked; it has not failed.
 */
export class StaleInputError extends RaftworkError {
  readonly code = "ERR_STALE_INPUT";
  readonly retryable = false;

  constructor(found: { workflowName: string; messageName: string; location: string | null }) {
    const { workflowName, messageName, location } = found;
    super(
      `Workflow ${JSON.stringify(workflowName)} passed a value to ctx.continueAsNew()` +
        `${location === null ? "" : ` at ${location}`} before the handler of ${JSON.stringify(messageName)} had finished, ` +
        "so the next run could miss its changes. Pass a function, which is called after the last handler: " +
        "ctx.continueAsNew(() => state). Make that call in the workflow function, not in a handler",
    );
  }
}

/**
 * The workflow function diverged from its history. The run is blocked on this node; it has not
 * failed.
 */
export class NonDeterminismError extends RaftworkError {
  readonly code = "ERR_NON_DETERMINISM";
  readonly retryable = false;
  /**
   * Operation key that comes next in the history, or that the run waits for. Empty if the run was
   * suspended there.
   */
  readonly expectedKey: string;
  /** Operation keys that the function has created. */
  readonly createdKeys: readonly string[];
  /** Index of the event that does not fit. */
  readonly historyIndex: number;
  /**
   * The value of `ctx.now()` at the point where the code leaves the history, in ms since 1970; null
   * if unknown.
   */
  readonly divergedAt: number | null;

  constructor(found: {
    workflowId: string;
    expectedKey: string;
    createdKeys: readonly string[];
    historyIndex: number;
    divergedAt?: number | undefined;
    definition: string;
    /** File, line and column of the last context call; null if unknown. */
    lastCall?: string | null;
    /** What the function has thrown instead. The error becomes the cause. */
    thrown?: { error: unknown; text: string; location: string | null } | undefined;
  }) {
    const { expectedKey, thrown } = found;
    const expected = expectedKey === "" ? "a wait" : `operation ${expectedKey}`;
    const threw =
      thrown && `threw ${thrown.text}${thrown.location ? ` at ${thrown.location}` : ""} and `;
    super(
      `Workflow ${JSON.stringify(found.workflowId)} (${found.definition}) diverged from its history: ` +
        `expected ${expected} at history index ${found.historyIndex}, ` +
        `but the function ${threw ?? ""}created [${found.createdKeys.join(", ")}]${lastCallOf(found.lastCall)}`,
      thrown && { cause: thrown.error },
    );
    this.expectedKey = found.expectedKey;
    this.createdKeys = found.createdKeys;
    this.historyIndex = found.historyIndex;
    this.divergedAt = found.divergedAt ?? null;
  }
}

/**
 * The workflow function awaits something that cannot be replayed. The run is blocked on this node;
 * it has not failed.
 */
export class NonDurableAwaitError extends RaftworkError {
  readonly code = "ERR_NON_DURABLE_AWAIT";
  readonly retryable = false;

  constructor(found: {
    workflowId: string;
    lastKey: string | null;
    lastCall?: string | null;
    definition?: string;
    /** File, line and column of the definition, for a function that has made no context call. */
    definedAt?: string | null;
  }) {
    const { workflowId, lastKey, lastCall, definition, definedAt } = found;
    super(
      `Workflow ${JSON.stringify(workflowId)}${definition ? ` (${definition})` : ""} awaits something that is not a context call` +
        `${lastKey === null ? "" : `, after operation ${lastKey}`}: use ctx.sleep() for a timer, and put anything else into ctx.step()` +
        (lastCallOf(lastCall) || (definedAt ? `; the function is defined at ${definedAt}` : "")),
    );
  }
}

/**
 * The workflow function calls a clock, a random number generator, a timer or `fetch`. It blocks
 * the run, or is a warning if the call may be harmless.
 */
export class NonDeterministicCallError extends RaftworkError {
  readonly code = "ERR_NON_DETERMINISTIC_CALL";
  readonly retryable = false;
  /** File, line and column of the call. */
  readonly location: string;

  constructor(found: { workflowName: string; call: string; location: string; advice: string }) {
    super(
      `Workflow ${JSON.stringify(found.workflowName)} calls ${found.call} at ${found.location}, ` +
        `and every replay calls it again: use ${found.advice}`,
    );
    this.location = found.location;
  }
}

/**
 * The workflow function ends without awaiting work that it has started. The run is blocked; it has
 * not failed.
 */
export class UnawaitedWorkError extends RaftworkError {
  readonly code = "ERR_UNAWAITED_WORK";
  readonly retryable = false;

  constructor(found: {
    workflowName: string;
    keys: readonly string[];
    /** File, line and column of a call that started the work, or of the definition. */
    location: string | null;
    /** Set if the work is that of children. */
    child: { continues: boolean } | null;
  }) {
    const { workflowName, keys, location, child } = found;
    const more = keys.length > 1 ? ` and ${keys.length - 1} more` : "";
    const kept = child?.continues
      ? ", or keepOnContinueAsNew: true to pass it to the next run"
      : "";
    super(
      `Workflow ${JSON.stringify(workflowName)} ends without awaiting ${keys[0]}${more}` +
        `${location === null ? "" : ` (see ${location})`}: ` +
        "await every call, with await Promise.all(items.map(async …)) instead of forEach" +
        (child === null
          ? ". If the work may not be needed, as after a hit in a cache, make the call only once it is"
          : `. If the child is not to be awaited, give it parentClosePolicy: "abandon" to let it finish, or "cancel" to end it with this run${kept}`),
    );
  }
}

/**
 * The workflow function waits for a signal while an earlier wait for it is open, which would take
 * the signal. The run is blocked; it has not failed.
 */
export class SecondWaitError extends RaftworkError {
  readonly code = "ERR_SECOND_WAIT";
  readonly retryable = false;

  constructor(found: { workflowName: string; signalName: string; location: string | null }) {
    const name = JSON.stringify(found.signalName);
    super(
      `Workflow ${JSON.stringify(found.workflowName)} waits for signal ${name}` +
        `${found.location === null ? "" : ` at ${found.location}`}, but an earlier wait is still open and would take it. ` +
        `If that one has lost a race, race ctx.waitForSignal(${name}).then(…) instead of an async function or a scope around it. ` +
        "If both waits are meant, put each into a ctx.scope() with a name of its own",
    );
  }
}

/**
 * The workflow function catches its cancellation in a loop that does not end. The run is blocked;
 * it has not failed.
 */
export class IgnoredCancellationError extends RaftworkError {
  readonly code = "ERR_IGNORED_CANCELLATION";
  readonly retryable = false;

  constructor(found: { workflowName: string; calls: number; location: string | null }) {
    const { workflowName, calls, location } = found;
    super(
      `Workflow ${JSON.stringify(workflowName)} has made more than ${calls} calls after their scope was cancelled` +
        `${location === null ? "" : `, the last at ${location}`}. Each rejects at once, so a loop that catches every error never ends. ` +
        "Rethrow the errors that you do not expect: if (!(error instanceof StepFailedError)) throw error",
    );
  }
}

/**
 * The run took this node down earlier: one of its turns did not return, or the process died while
 * replaying it. The run is blocked on this node until `retry()` is called on its handle; it has not
 * failed.
 */
export class WorkflowStuckError extends RaftworkError {
  readonly code = "ERR_WORKFLOW_STUCK";
  readonly retryable = false;
  readonly workflowId: string;

  /** `suspicion` describes what happened. */
  constructor({ workflowId, suspicion }: { workflowId: string; suspicion: string }) {
    super(
      `Workflow ${JSON.stringify(workflowId)} is not executed on this node: ${suspicion}. ` +
        "Fix its code and retry() the run, or terminate() it",
    );
    this.workflowId = workflowId;
  }
}

/** The run has ended. Its further calls and pending operations have no effect. */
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
 * The run has no handler with this name: it has not called `ctx.onQuery` or `ctx.onUpdate` for it,
 * or has not started executing.
 */
export class HandlerNotFoundError extends RaftworkError {
  readonly code = "ERR_HANDLER_NOT_FOUND";
  readonly retryable = false;
  readonly workflowId: string;
  /** Names for which the run has handlers, in alphabetical order. */
  readonly known: readonly string[];

  constructor({
    workflowId,
    call,
    known,
    hasBegun = true,
  }: { workflowId: string; call: string; known: readonly string[]; hasBegun?: boolean }) {
    const found = hasBegun ? `it handles ${namesOf(known)}` : "it has not started";
    super(`Workflow ${JSON.stringify(workflowId)} has no handler for ${call}: ${found}`);
    this.workflowId = workflowId;
    this.known = known;
  }
}

/**
 * A query failed: its handler threw or returned a value that cannot be sent, the run is blocked, or
 * the nodes with its workflow did not respond. `cause` has the details. The run is unchanged.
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

/**
 * The validator of an update threw or could not be run; `cause` has the details. Nothing was
 * written.
 */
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

/** The handler of an update threw; `cause` is its error. The run continues. */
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

/** The workflow has received no update with this id, or its run is no longer retained. */
export class UpdateNotFoundError extends RaftworkError {
  readonly code = "ERR_UPDATE_NOT_FOUND";
  readonly retryable = false;
  readonly workflowId: string;
  readonly updateId: string;

  constructor({ workflowId, updateId }: { workflowId: string; updateId: string }) {
    super(
      `Workflow ${JSON.stringify(workflowId)} has accepted no update with the id ${JSON.stringify(updateId)}`,
    );
    this.workflowId = workflowId;
    this.updateId = updateId;
  }
}

/**
 * The run has continued as new: it has ended, and a new run with the same workflow id takes over.
 * In the workflow function, `ctx.continueAsNew` throws this error; let it propagate. A client gets
 * it from a wait that does not follow continue-as-new.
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

/**
 * A saga failed, and so did some of its compensations, so their steps are not undone. `cause` is
 * the saga's error, and `errors` has the error of each failed compensation.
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
    // Not enumerable, as in AggregateError, so that a log line shows it only once.
    Object.defineProperty(this, "errors", { value: errors, enumerable: false });
  }
}

/**
 * A start or a graph node named a next node that does not exist. The result of that graph node was
 * not committed.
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

/** Maximum number of names listed in a message. */
const NAMES_MAX = 20;

/** A graph run has reached `executionsMax`, most often because of an endless loop of nodes. */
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
