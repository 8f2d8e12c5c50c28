/** Checks the arguments of a start and makes a request of them. */
import { InvalidArgumentError, PayloadTooLargeError } from "../errors/index.ts";
import { type Attribute, searchableOf } from "../model/attribute.ts";
import type { Place } from "../model/command.ts";
import { DEDUPE_WINDOW_MS } from "../model/limits.ts";
import { assertWellFormed } from "../model/names.ts";
import { encodeChecked } from "../model/payload-codec.ts";
import { allowManyListeners } from "../util/abort-signal.ts";
import { type Duration, parseDuration, parseTimeLeft } from "../util/duration.ts";
import type { WorkflowClient } from "./client.ts";
import { checkVersion, type DefinitionDetails } from "./definition.ts";
import type { GivenSignal } from "./message-requests.ts";
import { describeValue, oneOf, optionsObject } from "./options.ts";
import type { CallOptions, StartOptions } from "./run.ts";
import type { CallBounds, SignalRequest, StartRequest } from "./service.ts";
import { withValidated } from "./standard-schema.ts";

// Where a run waits to begin: the options of a start about its queue, and debounce.

/** Options of a start about when the run begins. */
export interface BeginOptions {
  /**
   * Whose run it is, such as a tenant: runs of one key take turns with those of others, and have the
   * queue's limits `perKey`. Only for a workflow with a queue, or beside `debounce`. @defaultValue none
   */
  queueKey?: string | undefined;
  /** Among runs that wait in a queue the highest begins first. @defaultValue 0 */
  priority?: number | undefined;
  /**
   * Many starts become one run: it begins when none has come for `wait`, and at the latest `maxWait`
   * after the first, with the input of the last. `started` is true for the first only. Starts are for
   * the same run that have the same `workflowId`, or without one the same `queueKey`.
   *
   * A run that has begun keeps its input. A start with its `workflowId` finds it as it is; one with the
   * `queueKey` alone makes a further run, which waits for later starts again. `ifClosed` is "startNew"
   * unless it is given.
   */
  debounce?: DebounceOptions | undefined;
}

/** How long a run waits for later starts. */
export interface DebounceOptions {
  /** Such as `"500ms"`. */
  wait: Duration;
  /** @defaultValue no end, as long as starts come */
  maxWait?: Duration | undefined;
}

/** Names of these options. */
const BEGIN_KEYS: readonly string[] = ["queueKey", "priority", "debounce"];

/** The same, read. */
interface BeginChoices {
  readonly queueKey: string | undefined;
  readonly priority: number | undefined;
  /** Null without one. */
  readonly debounce: { readonly debounceMs: number; readonly debounceMaxMs?: number } | null;
}

/** @throws {InvalidArgumentError} naming the option that is wrong. */
function beginChoices(
  { queueKey, priority, debounce }: BeginOptions,
  given: { readonly field: string; readonly hasId: boolean; readonly hasDelay: boolean },
): BeginChoices {
  const { field, hasId, hasDelay } = given;
  if (queueKey !== undefined) assertWellFormed(queueKey, `${field}.queueKey`);
  if (priority !== undefined && !Number.isFinite(priority)) {
    const found = describeValue(priority);
    throw new InvalidArgumentError({
      field: `${field}.priority`,
      expected: "a finite number",
      found,
    });
  }
  if (debounce === undefined) return { queueKey, priority, debounce: null };
  const at = `${field}.debounce`;
  const { wait, maxWait } = optionsObject(at, debounce, { known: ["wait", "maxWait"] });
  const debounceMs = parseDuration(wait, `${at}.wait`);
  if (debounceMs === 0) refuse(`${at}.wait`, "at least 1 ms", "0 ms");
  if (hasDelay) refuse(`${field}.startDelay`, "absent beside debounce, which says when", "a delay");
  if (!hasId && queueKey === undefined) {
    refuse(at, "a workflowId or a queueKey beside it, by which the run is found", "neither");
  }
  if (maxWait === undefined) return { queueKey, priority, debounce: { debounceMs } };
  const debounceMaxMs = parseDuration(maxWait, `${at}.maxWait`);
  if (debounceMaxMs < debounceMs) {
    refuse(`${at}.maxWait`, `at least wait, ${debounceMs} ms`, `${debounceMaxMs} ms`);
  }
  return { queueKey, priority, debounce: { debounceMs, debounceMaxMs } };
}

/**
 * Where a run of a workflow waits; undefined when that has no queue.
 *
 * @throws {InvalidArgumentError} for a key or a priority without a queue.
 */
function placeOf(
  { name, queue }: { readonly name: string; readonly queue: { readonly name: string } | null },
  { queueKey, priority, debounce }: BeginChoices,
): Place | undefined {
  if (queue !== null) return { queue: queue.name, key: queueKey ?? "", priority: priority ?? 0 };
  const expected = `absent: workflow ${JSON.stringify(name)} has no queue`;
  if (priority !== undefined) refuse("startWorkflow.priority", expected, `${priority}`);
  // Starts that become one run may be known by it.
  if (queueKey !== undefined && debounce === null) {
    refuse("startWorkflow.queueKey", expected, JSON.stringify(queueKey));
  }
  return undefined;
}

function refuse(field: string, expected: string, found: string): never {
  throw new InvalidArgumentError({ field, expected, found });
}

const KEYS = {
  known: [
    "workflowId",
    "ifRunning",
    "ifClosed",
    "version",
    "runTimeout",
    "startDelay",
    "attributes",
    "memo",
    ...BEGIN_KEYS,
    "signal",
    "callTimeout",
    "abortSignal",
  ],
};

/** The options of a start, of whatever workflow. */
export type GivenStart = StartOptions & CallOptions & { signal?: GivenSignal | undefined };

/** Returns the options of a start after checking their keys. */
export function startOptions(options: GivenStart | undefined): GivenStart {
  const given = optionsObject("startWorkflow", options, KEYS);
  if (given.workflowId !== undefined) {
    assertWellFormed(given.workflowId, "startWorkflow.workflowId");
  }
  if (given.version !== undefined) checkVersion(given.version, "startWorkflow.version");
  optionsObject("startWorkflow.signal", given.signal, { known: ["name", "payload", "signalId"] });
  return given;
}

/** A definition from which a run can be started. */
export interface StartableWorkflow
  extends Pick<DefinitionDetails, "input" | "runTimeoutMs" | "retentionMs"> {
  readonly name: string;
  readonly version: number;
  /** Where its runs wait to begin; null when they do not. */
  readonly queue: { readonly name: string } | null;
}

/** A workflow that was found by its name, and the input of a start as it takes it. */
export interface NewestWorkflow {
  readonly workflow: StartableWorkflow;
  readonly input: unknown;
}

/** Finds workflows by their names. */
export interface NewestWorkflows {
  /**
   * The highest version that any node has, and the input checked by its schema where that is not here.
   *
   * @throws {WorkflowNotRegisteredError} when no node has it.
   * @throws {ValidationError} when the input does not fit the schema.
   */
  newestOf(name: string, input: unknown): Promise<NewestWorkflow>;
}

/** The client of a node's own workflows. */
export interface InnerClient extends WorkflowClient, NewestWorkflows {
  readonly payloadBytesMax: number;
}

/** The options of a start in a form that does not change when the caller changes the options. */
interface StartChoices {
  readonly workflowId: string | undefined;
  readonly ifRunning: StartRequest["ifRunning"];
  readonly ifClosed: StartRequest["ifClosed"];
  /** Longest time of the run in ms; undefined for the definition's. */
  readonly runTimeoutMs: number | undefined;
  readonly startDelayMs: number;
  readonly begin: BeginChoices;
  /** The encoded attributes and memo. */
  readonly payloads: Pick<StartRequest, "attributes" | "memo">;
  /** Those of the attributes by which the run is found. */
  readonly searchable: readonly Attribute[];
}

/**
 * Reads the options of a start. Must be called before anything is awaited.
 *
 * @throws {InvalidArgumentError} for an option out of range.
 * @throws {UnserializableValueError} or {PayloadTooLargeError} when the attributes or the memo
 * cannot be stored.
 */
export function startChoices(options: GivenStart, limitBytes: number): StartChoices {
  const { workflowId, runTimeout, startDelay, attributes, memo } = options;
  const kept =
    attributes === undefined ? undefined : encodedObject("attributes", attributes, limitBytes);
  return {
    workflowId,
    ifRunning: oneOf("startWorkflow.ifRunning", options.ifRunning, [
      "useExisting",
      "fail",
      "terminateExisting",
    ]),
    ifClosed: ifClosedOf(options),
    runTimeoutMs: runTimeoutOf(runTimeout),
    startDelayMs: duration("startDelay", startDelay) ?? 0,
    begin: beginChoices(options, {
      field: "startWorkflow",
      hasId: workflowId !== undefined,
      hasDelay: startDelay !== undefined,
    }),
    payloads: {
      ...(kept === undefined ? {} : { attributes: kept.payload }),
      ...(memo === undefined ? {} : { memo: encodedObject("memo", memo, limitBytes).payload }),
    },
    // What is found is what is shown.
    searchable: searchableOf(kept?.value),
  };
}

/**
 * Makes the request of a start. The input is read at once, unless the workflow has an asynchronous
 * schema.
 *
 * @throws {ValidationError} when the input does not fit the definition's schema.
 * @throws {UnserializableValueError} or {PayloadTooLargeError} when the input cannot be stored, or
 * is too large together with the attributes and the memo. They travel in one command, which has to
 * fit into an entry and a frame.
 */
export async function startRequest(
  workflow: StartableWorkflow,
  input: unknown,
  given: {
    readonly choices: StartChoices;
    readonly signal?: SignalRequest | Promise<SignalRequest> | undefined;
    readonly payloadBytesMax: number;
    readonly uuid: () => string;
  },
): Promise<StartRequest> {
  const { choices, payloadBytesMax: limitBytes, uuid } = given;
  const { retentionMs } = workflow;
  const { startDelayMs, runTimeoutMs = workflow.runTimeoutMs, searchable } = choices;
  const taken = withValidated({ schema: workflow.input, field: "input" }, input, (value) =>
    encoded(value, "input", limitBytes),
  );
  const payloads = { ...choices.payloads, input: await taken };
  const signal = given.signal && (await given.signal);
  const all = [...Object.values(payloads), signal?.payload];
  const actualBytes = all.reduce((sum, bytes) => sum + (bytes?.length ?? 0), 0);
  if (actualBytes > limitBytes) {
    const field = `startWorkflow: input, attributes${signal ? ", memo and signal" : " and memo"}`;
    throw new PayloadTooLargeError({ field, limitBytes, actualBytes });
  }
  const { begin } = choices;
  const place = placeOf(workflow, begin);
  const isFoundByKey = begin.debounce !== null && choices.workflowId === undefined;
  return {
    workflowId: choices.workflowId ?? uuid(),
    workflowName: workflow.name,
    workflowVersion: workflow.version,
    ifRunning: choices.ifRunning,
    ifClosed: choices.ifClosed,
    ...(runTimeoutMs > 0 ? { runTimeoutMs } : {}),
    ...(startDelayMs > 0 ? { startDelayMs } : {}),
    ...(retentionMs === null ? {} : { retentionMs }),
    ...payloads,
    ...(searchable.length === 0 ? {} : { searchable }),
    ...begin.debounce,
    ...(isFoundByKey ? { debounceKey: begin.queueKey } : {}),
    ...(place === undefined ? {} : { place }),
    ...(signal === undefined ? {} : { signal }),
  };
}

/**
 * Reads the limits of a call. @throws {InvalidArgumentError} when they are invalid or out of range.
 */
export function callBounds(call: string, options: CallOptions, fallbackMs: number): CallBounds {
  const { callTimeout, abortSignal } = options;
  return {
    timeoutMs:
      callTimeout === undefined
        ? fallbackMs
        : checkCallTimeout(parseTimeLeft(callTimeout, `${call}.callTimeout`), call),
    abortSignal: checkedSignal(`${call}.abortSignal`, abortSignal),
  };
}

/** @throws {InvalidArgumentError} when a call would last longer than its request id is known. */
export function checkCallTimeout(timeoutMs: number, call: string): number {
  if (timeoutMs <= DEDUPE_WINDOW_MS) return timeoutMs;
  throw new InvalidArgumentError({
    field: `${call}.callTimeout`,
    expected: `at most ${DEDUPE_WINDOW_MS} ms, for which a repeated call is known again`,
    found: `${timeoutMs} ms`,
  });
}

/** @throws {InvalidArgumentError} when a value is given that is not an AbortSignal. */
export function checkedSignal(
  field: string,
  signal: AbortSignal | undefined,
): AbortSignal | undefined {
  if (signal === undefined) return signal;
  if (signal instanceof AbortSignal) {
    // Every call that is under way listens to it.
    allowManyListeners(signal);
    return signal;
  }
  throw new InvalidArgumentError({ field, expected: "an AbortSignal", found: typeof signal });
}

/** A run that has ended takes no signal, and no input. */
function ifClosedOf({ ifClosed, signal, debounce }: GivenStart): StartRequest["ifClosed"] {
  const others = ["startNew", "startNewIfFailed", "fail"] as const;
  if (signal === undefined && debounce === undefined) {
    return oneOf("startWorkflow.ifClosed", ifClosed, ["useExisting", ...others]);
  }
  const beside = signal === undefined ? "debounce" : "a signal";
  return oneOf(`startWorkflow.ifClosed with ${beside}`, ifClosed, others);
}

/** 0 is none, so that one that is over already takes the shortest there is. */
function runTimeoutOf(given: Duration | undefined): number | undefined {
  const timeoutMs = duration("runTimeout", given);
  return timeoutMs === 0 && `${given}`.startsWith("-") ? 1 : timeoutMs;
}

function duration(name: string, given: Duration | undefined): number | undefined {
  return given === undefined ? undefined : parseTimeLeft(given, `startWorkflow.${name}`);
}

function encodedObject(
  name: string,
  value: unknown,
  limitBytes: number,
): ReturnType<typeof encodeChecked> {
  const field = `startWorkflow.${name}`;
  if (typeof value === "object" && value !== null && !Array.isArray(value)) {
    return encodeChecked(value, { field, limitBytes });
  }
  throw new InvalidArgumentError({ field, expected: "an object", found: describeValue(value) });
}

function encoded(value: unknown, field: string, limitBytes: number): Uint8Array {
  // A value that cannot be decoded again must not reach the log.
  return encodeChecked(value, { field, limitBytes }).payload;
}
