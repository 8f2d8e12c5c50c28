/**
 * Validates the arguments of a start, including its queue and debounce options, and builds the
 * request.
 */

import { InvalidArgumentError, PayloadTooLargeError } from "../../errors/index.ts";
import { DEDUPE_WINDOW_MS } from "../../model/base/limits.ts";
import { assertWellFormed } from "../../model/base/names.ts";
import type { QueueEntry } from "../../model/commands/command.ts";
import type { Attribute } from "../../model/state/attribute.ts";
import { searchableOf } from "../../model/state/attribute-checks.ts";
import { encodeChecked, encodePayload } from "../../model/values/payload-codec.ts";
import { type Duration, parseDuration, parseTimeLeft } from "../../util/text/duration.ts";
import type { Metadata } from "../descriptions/description.ts";
import { describeValue, NO_OPTIONS, oneOf, optionsObject } from "../options.ts";
import { withValidated } from "../values/standard-schema.ts";
import { checkVersion, type DefinitionDetails } from "../workflows/definition.ts";
import { encodeMetadata, mergeMetadata } from "../workflows/metadata.ts";
import type { BulkClient } from "./client.ts";
import type { SignalInput } from "./message-requests.ts";
import type { CallOptions, DescribeOptions, StartOptions } from "./run.ts";
import type {
  CallBounds,
  ReadBounds,
  SignalRequest,
  StartRequest,
  UpdateOfStart,
  WorkflowService,
} from "./service.ts";

/** Start options that control when the run starts executing. */
export interface BeginOptions {
  /**
   * Partition key, such as a tenant id. Keys take turns in the queue, and the queue's `perKey`
   * limits apply to each. Only for a workflow with a queue, or together with `debounce`.
   * @defaultValue none
   */
  queueKey?: string | undefined;
  /**
   * Among the runs waiting in a queue, the one with the highest priority starts first.
   * @defaultValue 0
   */
  priority?: number | undefined;
  /**
   * Merges the starts with one `workflowId`, or without it one `queueKey`, into a run with the last
   * input. A run that is already executing keeps its input.
   */
  debounce?: DebounceOptions | undefined;
}

/** How long a run waits for later starts. */
export interface DebounceOptions {
  /** Time without a new start after which the run executes, such as `"500ms"`. */
  wait: Duration;
  /** Maximum delay after the first start. @defaultValue no limit */
  maxWait?: Duration | undefined;
}

/** Keys of `BeginOptions`. */
const TIMING_KEYS: readonly string[] = ["queueKey", "priority", "debounce"];

/** Parsed `BeginOptions`. */
interface StartTiming {
  readonly queueKey: string | undefined;
  readonly priority: number | undefined;
  /** Null without debounce. */
  readonly debounce: { readonly debounceMs: number; readonly debounceMaxMs?: number } | null;
}

/** @throws {InvalidArgumentError} naming the invalid option. */
export function startTiming(
  { queueKey, priority, debounce }: BeginOptions,
  options: { readonly field: string; readonly hasId: boolean; readonly hasDelay: boolean },
): StartTiming {
  const { field, hasId, hasDelay } = options;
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
  if (hasDelay) refuse(`${field}.startDelay`, "omitted when debounce is set", "a delay");
  if (!hasId && queueKey === undefined) {
    refuse(at, "used with a workflowId or a queueKey that identifies the run", "neither");
  }
  if (maxWait === undefined) return { queueKey, priority, debounce: { debounceMs } };
  const debounceMaxMs = parseDuration(maxWait, `${at}.maxWait`);
  if (debounceMaxMs < debounceMs) {
    refuse(`${at}.maxWait`, `at least wait, ${debounceMs} ms`, `${debounceMaxMs} ms`);
  }
  return { queueKey, priority, debounce: { debounceMs, debounceMaxMs } };
}

/**
 * Returns the queue entry for a run; undefined if its workflow has no queue.
 * @throws {InvalidArgumentError} for a key or a priority without a queue.
 */
export function parseQueueEntry(
  { name, queue }: { readonly name: string; readonly queue: { readonly name: string } | null },
  { queueKey, priority, debounce }: StartTiming,
  field = "startWorkflow",
): QueueEntry | undefined {
  if (queue !== null) return { queue: queue.name, key: queueKey ?? "", priority: priority ?? 0 };
  if (priority === undefined && queueKey === undefined) return undefined;
  const expected = `omitted because workflow ${JSON.stringify(name)} has no queue`;
  if (priority !== undefined) refuse(`${field}.priority`, expected, `${priority}`);
  // With debounce, the key identifies the starts to merge, so it needs no queue.
  if (queueKey !== undefined && debounce === null) {
    refuse(`${field}.queueKey`, expected, JSON.stringify(queueKey));
  }
  return undefined;
}

function refuse(field: string, expected: string, found: string): never {
  throw new InvalidArgumentError({ field, expected, found });
}

/** Options of a start, without those of the call. */
export const START_KEYS: readonly string[] = [
  "workflowId",
  "ifRunning",
  "ifClosed",
  "version",
  "runTimeout",
  "startDelay",
  "attributes",
  "memo",
  "metadata",
  ...TIMING_KEYS,
  "signal",
];
const KEYS = { known: [...START_KEYS, "callTimeout", "abortSignal"] };

const SIGNAL_KEYS = { known: ["name", "payload", "signalId"] };

/**
 * A number is a valid input. Only invalid options after it suggest
 * `startWorkflow(name, version, input)`.
 */
const KEYS_AFTER_NUMBER = {
  ...KEYS,
  advice: "startWorkflow(name, input, { version }) if the number is a version",
};

/** Start options, not typed for a particular workflow. */
export type StartInput = StartOptions & CallOptions & { signal?: SignalInput | undefined };

/** Returns the options of a start after checking their keys. */
export function startOptions(options: StartInput | undefined, input: unknown): StartInput {
  const keys = typeof input === "number" ? KEYS_AFTER_NUMBER : KEYS;
  const checked = optionsObject("startWorkflow", options, keys);
  if (checked.workflowId !== undefined) {
    assertWellFormed(checked.workflowId, "startWorkflow.workflowId");
  }
  if (checked.version !== undefined) checkVersion(checked.version, "startWorkflow.version");
  optionsObject("startWorkflow.signal", checked.signal, SIGNAL_KEYS);
  return checked;
}

/** A definition from which a run can be started. */
export interface StartableWorkflow
  extends Pick<DefinitionDetails, "input" | "runTimeoutMs" | "retentionMs" | "onFailure"> {
  readonly name: string;
  readonly version: number;
  /** Queue in which its runs wait to start; null if it has none. */
  readonly queue: { readonly name: string } | null;
}

/** A workflow that was looked up by name, and the input to start it with. */
export interface NewestWorkflow {
  readonly workflow: StartableWorkflow;
  readonly input: unknown;
  /** The caller's input as a payload, if the schema of another node has made `input` of it. */
  readonly sentInput?: Uint8Array | undefined;
}

/** Finds workflows by their names. */
export interface NewestWorkflows {
  /**
   * Returns `version`, by default the highest that any node has. If the definition is on another
   * node, the input is validated by its schema there.
   * @throws {WorkflowNotRegisteredError} if no node has the workflow.
   * @throws {ValidationError} if the input does not match the schema.
   */
  newestOf(name: string, input: unknown, version?: number): Promise<NewestWorkflow>;
}

/** The client that a node's built-in workflows use. */
export interface InnerClient extends BulkClient, NewestWorkflows {
  readonly payloadBytesMax: number;
  readonly redactErrors: boolean;
  /**
   * Returns a client whose starts inherit this metadata, and with `startsNoHandler` have no
   * `onFailure`. It calls `wrap`'s service.
   */
  inheriting(
    metadata: Metadata | undefined,
    startsNoHandler: boolean,
    wrap: (service: WorkflowService) => WorkflowService,
    step: { readonly abortSignal: AbortSignal; startsWithoutId(): void },
  ): InnerClient;
}

/** Parsed start options, unaffected by later changes to the caller's object. */
interface StartChoices {
  readonly workflowId: string | undefined;
  readonly ifRunning: StartRequest["ifRunning"];
  readonly ifClosed: StartRequest["ifClosed"];
  /** True if the caller has passed "useExisting" for either. */
  readonly acceptsOtherInput: boolean;
  /** Run timeout in ms; undefined to use the definition's. */
  readonly runTimeoutMs: number | undefined;
  readonly startDelayMs: number;
  readonly timing: StartTiming;
  /** An encoded payload. */
  readonly attributes: Uint8Array | undefined;
  /** An encoded payload. */
  readonly memo: Uint8Array | undefined;
  /** An encoded payload. */
  readonly metadata: Uint8Array | undefined;
  /** The attributes that runs can be filtered by. */
  readonly searchable: readonly Attribute[];
}

/**
 * Parses the options of a start. Must be called before anything is awaited.
 * @throws {InvalidArgumentError} for an option out of range.
 * @throws {UnserializableValueError} or {PayloadTooLargeError} if the attributes or the memo cannot
 * be stored.
 */
export function startChoices(
  options: StartInput,
  limitBytes: number,
  inherited?: Metadata,
): StartChoices {
  if (options === NO_OPTIONS && inherited === undefined) return DEFAULT_CHOICES;
  return parseChoices(options, limitBytes, inherited);
}

const DEFAULT_CHOICES: StartChoices = parseChoices({}, 0);

function parseChoices(options: StartInput, limitBytes: number, inherited?: Metadata): StartChoices {
  const { workflowId, runTimeout, startDelay, attributes, memo } = options;
  const encodedAttributes =
    attributes === undefined ? undefined : encodedObject("attributes", attributes, limitBytes);
  return {
    workflowId,
    ifRunning: oneOf("startWorkflow.ifRunning", options.ifRunning, [
      "useExisting",
      "fail",
      "terminateExisting",
    ]),
    ifClosed: ifClosedOf(options),
    acceptsOtherInput: options.ifRunning === "useExisting" || options.ifClosed === "useExisting",
    runTimeoutMs: runTimeoutOf(runTimeout),
    startDelayMs: duration("startDelay", startDelay) ?? 0,
    timing: startTiming(options, {
      field: "startWorkflow",
      hasId: workflowId !== undefined,
      hasDelay: startDelay !== undefined,
    }),
    attributes: encodedAttributes?.payload,
    memo: memo === undefined ? undefined : encodedObject("memo", memo, limitBytes).payload,
    metadata:
      options.metadata === undefined && inherited === undefined
        ? undefined
        : encodeMetadata(mergeMetadata(inherited, options.metadata, "startWorkflow.metadata")),
    // Use the stored value, so that filters match what `describe` shows.
    searchable: searchableOf(encodedAttributes?.value),
  };
}

/** What a start request is built from, besides the workflow and the input. */
interface StartParts<Signal> extends Pick<NewestWorkflow, "sentInput"> {
  readonly choices: StartChoices;
  readonly signal?: Signal | undefined;
  readonly payloadBytesMax: number;
  readonly uuid: () => string;
}

/**
 * Builds a start request. The input is read synchronously, and the result is no promise, unless a
 * schema is asynchronous.
 * @throws {ValidationError} if the input does not match the definition's schema.
 * @throws {UnserializableValueError} or {PayloadTooLargeError} if the input cannot be stored, or is
 * too large together with the attributes and the memo. They are sent in one command, which must fit
 * into an entry and a frame.
 */
export function startRequest(
  workflow: StartableWorkflow,
  input: unknown,
  options: StartParts<SignalRequest | Promise<SignalRequest>>,
): StartRequest | Promise<StartRequest> {
  const { payloadBytesMax: limitBytes, signal } = options;
  // This comes first, because a schema may change its argument.
  if (workflow.input !== undefined && options.choices.workflowId !== undefined)
    options = { ...options, sentInput: maybeEncoded(input) };
  const encodedInput =
    workflow.input === undefined
      ? encoded(input, "input", limitBytes)
      : validatedInput(workflow, input, limitBytes);
  if (encodedInput instanceof Promise || signal instanceof Promise) {
    return requestOnceValidated(workflow, encodedInput, options);
  }
  return buildRequest(workflow, encodedInput, options as StartParts<SignalRequest>);
}

/** Returns undefined for a value that only its schema makes storable. */
function maybeEncoded(input: unknown): Uint8Array | undefined {
  try {
    return encodePayload(input, { field: "input", limitBytes: Infinity });
  } catch {
    return undefined;
  }
}

function validatedInput(
  { input: schema }: StartableWorkflow,
  input: unknown,
  limitBytes: number,
): Uint8Array | Promise<Uint8Array> {
  const field = "input";
  return withValidated({ schema, field }, input, (value) => encoded(value, field, limitBytes));
}

async function requestOnceValidated(
  workflow: StartableWorkflow,
  input: Uint8Array | Promise<Uint8Array>,
  options: StartParts<SignalRequest | Promise<SignalRequest>>,
): Promise<StartRequest> {
  return buildRequest(workflow, await input, { ...options, signal: await options.signal });
}

function buildRequest(
  workflow: StartableWorkflow,
  input: Uint8Array,
  { choices, signal, payloadBytesMax: limitBytes, uuid, sentInput }: StartParts<SignalRequest>,
): StartRequest {
  const { startDelayMs, runTimeoutMs = workflow.runTimeoutMs, searchable } = choices;
  const { attributes, memo, timing, acceptsOtherInput } = choices;
  const actualBytes =
    input.length + (attributes?.length ?? 0) + (memo?.length ?? 0) + (signal?.payload.length ?? 0);
  if (actualBytes > limitBytes) {
    const field = `startWorkflow: input, attributes${signal ? ", memo and signal" : " and memo"}`;
    throw new PayloadTooLargeError({ field, limitBytes, actualBytes });
  }
  const place = parseQueueEntry(workflow, timing);
  const isFoundByKey = timing.debounce !== null && choices.workflowId === undefined;
  return {
    workflowId: choices.workflowId ?? uuid(),
    workflowName: workflow.name,
    workflowVersion: workflow.version,
    input,
    ifRunning: choices.ifRunning,
    ifClosed: choices.ifClosed,
    runTimeoutMs: runTimeoutMs > 0 ? runTimeoutMs : undefined,
    startDelayMs: startDelayMs > 0 ? startDelayMs : undefined,
    retentionMs: workflow.retentionMs ?? undefined,
    attributes,
    memo,
    metadata: choices.metadata,
    onFailure: workflow.onFailure,
    searchable: searchable.length === 0 ? undefined : searchable,
    debounceMs: timing.debounce?.debounceMs,
    debounceMaxMs: timing.debounce?.debounceMaxMs,
    debounceKey: isFoundByKey ? timing.queueKey : undefined,
    place,
    signal,
    chosenId: choices.workflowId === undefined ? undefined : { sentInput, acceptsOtherInput },
  };
}

/**
 * Adds an update to a start. @throws {PayloadTooLargeError} if they do not fit into one command.
 */
export function withUpdate(
  request: StartRequest,
  update: UpdateOfStart,
  limitBytes: number,
): StartRequest {
  const { input, attributes, memo, signal } = request;
  if (signal !== undefined) refuse("updateWithStart.signal", "omitted", "a signal");
  const parts = [input, attributes, memo, ...new Set([update.input, update.sent])];
  const actualBytes = parts.reduce((sum, part) => sum + (part?.length ?? 0), 0);
  if (actualBytes <= limitBytes) return { ...request, update };
  const field = "updateWithStart: input, attributes, memo and update";
  throw new PayloadTooLargeError({ field, limitBytes, actualBytes });
}

/**
 * Parses the timeout and abort signal of a call.
 * @throws {InvalidArgumentError} if they are invalid or out of range.
 */
export function callBounds(call: string, options: CallOptions, fallbackMs: number): CallBounds {
  const { callTimeout, abortSignal } = options;
  return {
    timeoutMs:
      callTimeout === undefined
        ? fallbackMs
        : checkCallTimeout(parseTimeLeft(callTimeout, `${call}.callTimeout`), call),
    afterCatchUpMs: callTimeout === undefined ? fallbackMs : undefined,
    abortSignal: checkedSignal(`${call}.abortSignal`, abortSignal),
  };
}

/** Like {@link callBounds}, with the consistency of a read. @throws {InvalidArgumentError} */
export function readBounds(call: string, options: DescribeOptions, fallbackMs: number): ReadBounds {
  const consistency = oneOf(`${call}.consistency`, options.consistency, ["linearizable", "local"]);
  return { ...callBounds(call, options, fallbackMs), isLocal: consistency === "local" };
}

/**
 * @throws {InvalidArgumentError} if the timeout is longer than the deduplication window of request
 * ids.
 */
export function checkCallTimeout(timeoutMs: number, call: string): number {
  if (timeoutMs <= DEDUPE_WINDOW_MS) return timeoutMs;
  throw new InvalidArgumentError({
    field: `${call}.callTimeout`,
    expected: `at most ${DEDUPE_WINDOW_MS} ms, the window in which a retried call is deduplicated`,
    found: `${timeoutMs} ms`,
  });
}

/** @throws {InvalidArgumentError} if `signal` is defined and is not an AbortSignal. */
export function checkedSignal(
  field: string,
  signal: AbortSignal | undefined,
): AbortSignal | undefined {
  if (signal === undefined || signal instanceof AbortSignal) return signal;
  throw new InvalidArgumentError({ field, expected: "an AbortSignal", found: typeof signal });
}

/**
 * An ended run cannot accept a signal or a debounced input, so "useExisting" is not allowed with
 * those.
 */
function ifClosedOf({ ifClosed, signal, debounce }: StartInput): StartRequest["ifClosed"] {
  const others = ["startNew", "startNewIfFailed", "fail"] as const;
  if (signal === undefined && debounce === undefined) {
    return oneOf("startWorkflow.ifClosed", ifClosed, ["useExisting", ...others]);
  }
  const conflictingOption = signal === undefined ? "debounce" : "a signal";
  return oneOf(`startWorkflow.ifClosed with ${conflictingOption}`, ifClosed, others);
}

/** 0 means no timeout, so a negative timeout, which has already expired, becomes 1 ms. */
function runTimeoutOf(input: Duration | undefined): number | undefined {
  const timeoutMs = duration("runTimeout", input);
  return timeoutMs === 0 && `${input}`.startsWith("-") ? 1 : timeoutMs;
}

function duration(name: string, input: Duration | undefined): number | undefined {
  return input === undefined ? undefined : parseTimeLeft(input, `startWorkflow.${name}`);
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

/** The `field` of the error with which a node refuses an HTTP start that has an update. */
export const UPDATE_IN_BODY = "update in the body";
