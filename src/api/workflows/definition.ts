/**
 * A workflow definition is a name, a version and an async function.
 *
 * A definition exposes its types (input, output and messages), but not its function. The runtime
 * gets that through `definitionDetails`.
 */
import { InvalidArgumentError } from "../../errors/index.ts";
import { FOREVER_MS } from "../../model/base/limits.ts";
import { assertWellFormed } from "../../model/base/names.ts";
import { encodeFailureHandler } from "../../model/commands/fields/failure-handler.ts";
import { type Duration, parseDuration, parseRetention } from "../../util/text/duration.ts";
import { describeValue, optionsObject } from "../options.ts";
import { checkSchema, type StandardSchemaV1 } from "../values/standard-schema.ts";
import type { StepOptions, WorkflowContext } from "./context.ts";
import type { None, Queries, Signals, Updates } from "./messages.ts";
import { ORDER_ADVICE, seemsSwapped } from "./parameter-order.ts";
import { type CheckedQueue, checkQueue, type Queue } from "./queue.ts";
import type { TypedWorkflowContext } from "./typed-context.ts";

/** Options of `defineWorkflow`. */
export interface WorkflowOptions<
  S extends Signals = None,
  Q extends Queries = None,
  U extends Updates = None,
> {
  /** Name of the workflow: any Unicode without control characters, at most 256 bytes of UTF-8. */
  name: string;
  /**
   * Version of the workflow: an integer of at least 1. A run keeps the version with which it was
   * started.
   */
  version: number;
  /** Signals that runs accept. If set, only these names compile. @defaultValue any name */
  signals?: S | undefined;
  /** Queries that runs answer. If set, only these names compile. */
  queries?: Q | undefined;
  /** Updates that runs accept. If set, only these names compile. */
  updates?: U | undefined;
  /** Time after which a run ends as `timedOut`. A start can override it. @defaultValue none */
  runTimeout?: Duration | undefined;
  /**
   * How long an ended run is retained. Until then, a start with its `workflowId` is deduplicated;
   * afterwards, the same start creates a new run. With "forever" the run is never deleted. Raising
   * it also applies to existing runs. A run with a compensation that is still owed is kept for the
   * runtime's `retention.age`, but its id is free.
   * @defaultValue the runtime's `retention`, 7 days
   */
  retention?: Duration | "forever" | undefined;
  /**
   * A queue from `defineQueue`. A run starts executing when the queue has capacity, and
   * `runTimeout` counts from then. While it waits, it can be found, signalled and cancelled.
   * @defaultValue none
   */
  queue?: Queue | undefined;
  /**
   * A workflow that is started exactly once when a run ends as `failed`, `timedOut` or
   * `terminated`. Register it too.
   * @defaultValue none
   */
  onFailure?: FailureWorkflow | undefined;
  /**
   * Default options for all steps. A step's own options take precedence. `retry` is merged field by
   * field, so a step with its own `maximumAttempts` still has the default's `whenExhausted`.
   */
  stepDefaults?: StepOptions | undefined;
}

/**
 * A workflow that can be registered and started. Returned by `defineWorkflow` and
 * `registerWorkflow`.
 */
export interface WorkflowDefinition<
  Input,
  Output,
  S extends Signals = None,
  Q extends Queries = None,
  U extends Updates = None,
> {
  /** Name of the workflow. Together with `version` it is unique. */
  readonly name: string;
  /** Version of the workflow. A run keeps the version with which it was started. */
  readonly version: number;
  /** Carries types only; absent at run time. */
  readonly "~types"?: {
    readonly input: (input: Input) => void;
    readonly output: Output;
    readonly signals: S;
    readonly queries: Q;
    readonly updates: U;
  };
}

/** Any definition, whatever its types. */
export type AnyWorkflow = WorkflowDefinition<never, unknown, Signals, Queries, Updates>;
/** A workflow that can be the `onFailure` of another. */
export type FailureWorkflow = WorkflowDefinition<RunFailure, unknown, Signals, Queries, Updates>;

/** Input of an `onFailure` workflow: the run that has ended, and why. */
export interface RunFailure {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly workflowName: string;
  readonly status: "failed" | "timedOut" | "terminated";
  /** The error that the function threw. For a terminated run, `message` is the reason. */
  readonly error: ErrorData;
}

/** An error as plain data. `matchesError` finds its `name` and those of its causes. */
export interface ErrorData {
  readonly name: string;
  readonly message: string;
  readonly code: string | null;
  readonly stack: string | null;
  readonly cause: ErrorData | null;
  /** Those of an AggregateError or a SagaFailedError; otherwise empty. */
  readonly errors: readonly ErrorData[];
}

type TypesOf<W> = W extends { readonly "~types"?: infer T } ? NonNullable<T> : never;
/** Type of the input with which a run is started. */
export type InputOf<W> = TypesOf<W> extends { input: (input: infer Input) => void } ? Input : never;
/** Type of a run's result. */
export type OutputOf<W> = TypesOf<W> extends { output: infer Output } ? Output : never;
/** Signals that the workflow declares. */
export type SignalsOf<W> = TypesOf<W> extends { signals: infer S extends Signals } ? S : never;
/** Queries that the workflow declares. */
export type QueriesOf<W> = TypesOf<W> extends { queries: infer Q extends Queries } ? Q : never;
/** Updates that the workflow declares. */
export type UpdatesOf<W> = TypesOf<W> extends { updates: infer U extends Updates } ? U : never;
/** Type of the context passed to the workflow function. */
export type ContextOf<W> = TypedWorkflowContext<
  InputOf<W>,
  SignalsOf<W>,
  QueriesOf<W>,
  UpdatesOf<W>
>;

/** An untyped workflow function. */
export type AnyWorkflowFn = (ctx: WorkflowContext, input: unknown) => Promise<unknown>;

/** The parts of a definition that its type does not expose. */
export interface DefinitionDetails {
  readonly fn: AnyWorkflowFn;
  /** Schema that validates the input of a start. */
  readonly input: StandardSchemaV1 | undefined;
  /** Declared signals; null if any name is accepted. */
  readonly signals: Signals | null;
  readonly queries: Queries;
  readonly updates: Updates;
  /** Time after which a run ends as `timedOut`, in ms; 0 for none. */
  readonly runTimeoutMs: number;
  /** How long an ended run is retained, in ms; null to use the runtime's `retention`. */
  readonly retentionMs: number | null;
  readonly stepDefaults: StepOptions | undefined;
  /** Queue in which its runs wait to start; null if it has none. */
  readonly queue: CheckedQueue | null;
  /** Encoded by `encodeFailureHandler`. */
  readonly onFailure?: Uint8Array | undefined;
  /** Probable mistakes, which are logged when the definition is registered. @defaultValue none */
  readonly warnings?: readonly string[];
}

const definitions = new WeakMap<object, DefinitionDetails>();
const AsyncFunction: unknown = (async () => {}).constructor;
const VERSION_MAX = 2 ** 31 - 1;
const KNOWN = [
  "name",
  "version",
  "input",
  "signals",
  "queries",
  "updates",
  "runTimeout",
  "retention",
  "stepDefaults",
  "queue",
  "onFailure",
];

/**
 * Defines a workflow, to be registered with a runtime.
 *
 * With `input: schema`, the caller passes the schema's input and the function gets its output. The
 * schema runs once, when the run is started, and its output is stored in the log. Without a schema,
 * the input has the type of the function's second parameter.
 *
 * The function must be a native `async` function. Compilers that target old versions of JavaScript
 * replace those with helpers that settle promises in a different order, so two nodes could take
 * different paths.
 * @throws {InvalidArgumentError} if an option is unknown or out of range, or the function is not
 * async.
 *
 * @example
 * ```ts
 * const greet = defineWorkflow({ name: "greet", version: 1 }, async (ctx, name: string) =>
 *   ctx.step("compose", () => `Hello, ${name}`),
 * );
 * ```
 */
export function defineWorkflow<
  Parsed = void,
  Output = void,
  S extends Signals = None,
  Q extends Queries = None,
  U extends Updates = None,
  Input = Parsed,
>(
  options: WorkflowOptions<S, Q, U> & { input?: StandardSchemaV1<Input, Parsed> | undefined },
  fn: (ctx: TypedWorkflowContext<Input, S, Q, U>, input: Parsed) => Promise<Output>,
): WorkflowDefinition<Input, Output, S, Q, U> {
  const checked = optionsObject("defineWorkflow", options, { known: KNOWN });
  const { name, version, runTimeout, retention } = checked;
  assertWellFormed(name, "defineWorkflow.name");
  checkVersion(version, "defineWorkflow.version");
  const details: DefinitionDetails = {
    fn: checkFunction(name, fn) as unknown as AnyWorkflowFn,
    input: checkSchema(checked.input, "defineWorkflow.input"),
    signals: checkMessages("signals", checked.signals, "signal") ?? null,
    queries: checkMessages("queries", checked.queries, "query") ?? {},
    updates: checkMessages("updates", checked.updates, "update") ?? {},
    runTimeoutMs:
      runTimeout === undefined ? 0 : parseDuration(runTimeout, "defineWorkflow.runTimeout"),
    retentionMs: retentionOf(retention),
    stepDefaults: checked.stepDefaults,
    queue: checked.queue === undefined ? null : checkQueue(checked.queue, "defineWorkflow.queue"),
    onFailure: checkOnFailure(checked.onFailure, "defineWorkflow.onFailure"),
    warnings: seemsSwapped(fn)
      ? [`the function seems to expect its input first; ${ORDER_ADVICE}`]
      : [],
  };
  const definition: WorkflowDefinition<Input, Output, S, Q, U> = Object.freeze({ name, version });
  definitions.set(definition, details);
  const site = {};
  Error.captureStackTrace(site, defineWorkflow);
  definitionSites.set(fn, site);
  return definition;
}

/** The stack of the `defineWorkflow` call of each workflow function, for error messages. */
export const definitionSites: WeakMap<object, { readonly stack?: string }> = new WeakMap();

/**
 * Returns the internals of a definition; undefined if this package's `defineWorkflow` did not
 * create it.
 */
export function definitionDetails(definition: unknown): DefinitionDetails | undefined {
  return typeof definition === "object" && definition !== null
    ? definitions.get(definition)
    : undefined;
}

/** True for what looks like a definition, but was not made by this copy of the package. */
export function isOfAnotherCopy(value: unknown): value is AnyWorkflow {
  const { name, version } = Object(value) as Partial<AnyWorkflow>;
  const isAlike = typeof name === "string" && typeof version === "number" && Object.isFrozen(value);
  return isAlike && definitionDetails(value) === undefined;
}

/** Describes, for an error, a value that is not a definition of this package. */
export function describeDefinition(value: unknown): string {
  if (!isOfAnotherCopy(value)) return describeValue(value);
  return `${JSON.stringify(value.name)}, which another copy has defined. Two copies of raftwork are loaded: see "npm ls raftwork", and keep it out of bundles`;
}

/** Adds warnings to a definition, and returns it. */
export function withWarnings<W extends object>(definition: W, warnings: readonly string[]): W {
  const details = definitions.get(definition);
  if (details !== undefined) definitions.set(definition, { ...details, warnings });
  return definition;
}

/** Returns a copy of a definition that has this `onFailure`. @throws {InvalidArgumentError} */
export function withOnFailure<W extends object>(
  definition: W,
  handler: FailureWorkflow | undefined,
  field: string,
): W {
  const details = definitions.get(definition);
  if (details === undefined || handler === undefined) return definition;
  const copy = { ...definition };
  definitions.set(copy, { ...details, onFailure: checkOnFailure(handler, field) });
  return copy;
}

/** Returns the encoded handler. The state machine starts its runs, and can apply no schema. */
function checkOnFailure(
  handler: FailureWorkflow | undefined,
  field: string,
): Uint8Array | undefined {
  if (handler === undefined) return undefined;
  const details = definitionDetails(handler);
  if (details === undefined || details.input !== undefined) {
    throw new InvalidArgumentError({
      field,
      expected: "a workflow from defineWorkflow() that has no input schema",
      found: details === undefined ? describeDefinition(handler) : "a graph, or one with a schema",
    });
  }
  return encodeFailureHandler({
    workflowName: handler.name,
    workflowVersion: handler.version,
    runTimeoutMs: details.runTimeoutMs,
    retentionMs: details.retentionMs ?? 0,
    queue: details.queue?.name ?? null,
  });
}

function retentionOf(input: Duration | "forever" | undefined): number | null {
  if (input === undefined) return null;
  return input === "forever" ? FOREVER_MS : parseRetention(input, "defineWorkflow.retention");
}

/** @throws {InvalidArgumentError} if `version` is not an integer from 1 to 2^31 - 1. */
export function checkVersion(version: unknown, field: string): asserts version is number {
  if (Number.isInteger(version) && Number(version) >= 1 && Number(version) <= VERSION_MAX) return;
  throw new InvalidArgumentError({
    field,
    expected: `a whole number from 1 to ${VERSION_MAX}`,
    found: describeValue(version),
  });
}

function checkFunction<Fn>(name: string, fn: Fn): Fn {
  if (typeof fn === "function" && fn.constructor === AsyncFunction) return fn;
  throw new InvalidArgumentError({
    field: `the function of workflow ${JSON.stringify(name)}`,
    expected:
      "a native async function (declared with the async keyword and compiled to ES2017 or later)",
    found: typeof fn === "function" ? `a ${fn.constructor.name}` : describeValue(fn),
  });
}

function checkMessages<T extends Record<string, { readonly type: string }>>(
  field: "signals" | "queries" | "updates",
  messages: T | undefined,
  type: "signal" | "query" | "update",
): T | undefined {
  const where = `defineWorkflow.${field}`;
  if (messages === undefined) return undefined;
  if (typeof messages !== "object" || messages === null) {
    throw new InvalidArgumentError({
      field: where,
      expected: `an object of ${type}()`,
      found: describeValue(messages),
    });
  }
  for (const [name, message] of Object.entries(messages)) {
    assertWellFormed(name, `${where}: a name`);
    if ((message as { type?: unknown } | null)?.type === type) continue;
    throw new InvalidArgumentError({
      field: `${where}.${name}`,
      expected: `a value returned by ${type}()`,
      found: describeValue(message),
    });
  }
  return messages;
}
