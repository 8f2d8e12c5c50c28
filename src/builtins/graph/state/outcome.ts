/** The outcome of one execution of a graph node, committed as one checkpoint. */

import { optionsObject } from "../../../api/options.ts";
import type { StepContext } from "../../../api/workflows/context.ts";
import { StepFailedError, UnknownGraphNodeError } from "../../../errors/index.ts";
import { assertWellFormed } from "../../../model/base/names.ts";
import type { Failure } from "../../../model/commands/command.ts";
import { failureOf } from "../../../model/failures/failure.ts";
import { encodeChecked } from "../../../model/values/payload-codec.ts";
import { type Duration, parseTimeLeft } from "../../../util/text/duration.ts";
import { type Change, difference, isPlain } from "./graph-state.ts";
import { refuse } from "./refuse.ts";
import { sizeOf } from "./state-size.ts";

/**
 * A validated next node as stored in the log, with its delay in ms. Fields with default values are
 * omitted.
 */
export interface NextItem {
  readonly nodeName: string;
  readonly config?: unknown;
  readonly delayMs?: number;
  readonly priority?: number;
  readonly idempotencyKey?: string;
  /**
   * True if a separate step records that `canStart` allows the start, because not all members may
   * have a registered node's function.
   */
  readonly isGated?: true;
}

/** An outcome as stored in the log. Empty fields are omitted. */
export interface Outcome {
  /** Version of the state that the node was given. */
  readonly seen: number;
  readonly changes?: readonly Change[];
  /** Keys of `update`, which go through reducers. */
  readonly written?: ReadonlyArray<readonly [key: string, value: unknown]>;
  /**
   * The changed keys that had a reducer when the node ran. A reducer that is deployed later does
   * not apply to this outcome, so the node that it repairs fails on replay as it did, and can be
   * retried.
   */
  readonly reduced?: readonly string[];
  readonly next?: readonly NextItem[];
  readonly data?: unknown;
  /**
   * True if the node did not run, because `canStart` no longer allowed it when its step started.
   */
  readonly waits?: true;
  /**
   * Set if the result of a node with a compensation is invalid or cannot be stored. The node fails
   * with this.
   */
  readonly refused?: Failure;
}

/** Rules for the next nodes of one node. */
export interface NextRules {
  /** Checks a name. @throws {UnknownGraphNodeError} when there is no such node. */
  readonly check: (nodeName: string) => { readonly isGated?: true };
  /** Whether a node is a join of the one that names it. A join starts automatically. */
  readonly isJoin: (nodeName: string) => boolean;
}

/** The state that a node started from, and the rules for its next nodes. */
export interface Before {
  readonly state: unknown;
  readonly version: number;
  readonly rules: NextRules;
  /** The reducers that the outcome records; null under rules that record none. */
  readonly reducers: ReadonlyMap<string, unknown> | null;
}

interface ReturnedNode {
  readonly globalState?: unknown;
  readonly update?: object;
  readonly nextNodes?: unknown;
  readonly data?: unknown;
}

type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

const RESULT_KEYS = { known: ["globalState", "update", "nextNodes", "data"] };
const NEXT_KEYS = { known: ["nodeName", "config", "delay", "priority", "idempotencyKey"] };
const NONE: readonly never[] = [];

/**
 * Builds the outcome from a node's return value.
 * @throws {UnknownGraphNodeError} @throws {InvalidArgumentError} naming the invalid part.
 */
export function parseOutcome(returned: unknown, before: Before): Outcome {
  const result = optionsObject(
    "the result of a graph node",
    (returned ?? {}) as ReturnedNode,
    RESULT_KEYS,
  );
  const { globalState, update, nextNodes, data } = result;
  if (update !== undefined && !(isPlain(update) && isPlain(before.state))) {
    refuse("the result of a graph node: update", "an object, and a state that is one", update);
  }
  const outcome: Writable<Outcome> = { seen: before.version };
  const changes = globalState === undefined ? NONE : difference(before.state, globalState);
  if (changes.length > 0) outcome.changes = changes;
  const written = update === undefined ? NONE : Object.entries(update);
  if (written.length > 0) outcome.written = written;
  const reduced = [...(before.reducers?.keys() ?? NONE)].filter(
    (key) => written.some(([one]) => one === key) || changes.some(([path]) => path[0] === key),
  );
  if (reduced.length > 0) outcome.reduced = reduced;
  const next = nextItems(nextNodes, before.rules);
  if (next.length > 0) outcome.next = next;
  if (data !== undefined) outcome.data = data;
  return outcome;
}

/**
 * Like `parseOutcome`, but a result that is refused becomes an outcome too, so that the node can be
 * undone.
 */
export function undoableOutcome(
  returned: unknown,
  before: Before,
  { name: stepName, attempt: attempts }: StepContext,
  limitBytes: number,
): Outcome {
  try {
    const outcome = parseOutcome(returned, before);
    encodeChecked(outcome, { field: `result of step ${JSON.stringify(stepName)}`, limitBytes });
    return outcome;
  } catch (cause) {
    const refused = failureOf(new StepFailedError({ stepName, attempts, cause }));
    const bare = { seen: before.version, refused };
    const whole = { ...bare, data: (returned as ReturnedNode | undefined)?.data };
    return sizeOf(whole, limitBytes) <= limitBytes ? whole : bare;
  }
}

/**
 * Validates next nodes before anything is committed.
 * @throws {UnknownGraphNodeError} @throws {InvalidArgumentError} naming the invalid part.
 */
export function nextItems(input: unknown, rules: NextRules, field = "nextNodes"): NextItem[] {
  if (input === undefined) return [];
  if (!Array.isArray(input)) refuse(field, "an array", input);
  const items: NextItem[] = [];
  for (let at = 0; at < input.length; at += 1) {
    const item = nextItem(input[at], `${field}[${at}]`, rules);
    if (item !== null) items.push(item);
  }
  return items;
}

/**
 * Returns null for a join that is named by one of its own nodes, because it starts automatically.
 */
function nextItem(input: unknown, field: string, rules: NextRules): NextItem | null {
  const checked = optionsObject(field, input as Record<string, unknown>, NEXT_KEYS);
  const { nodeName, config, delay, priority = 0, idempotencyKey } = checked;
  if (typeof nodeName !== "string") refuse(`${field}.nodeName`, "a name", nodeName);
  const { isGated } = rules.check(nodeName);
  if (typeof priority !== "number" || !Number.isFinite(priority)) {
    refuse(`${field}.priority`, "a number", priority);
  }
  if (idempotencyKey !== undefined) {
    assertWellFormed(idempotencyKey as string, `${field}.idempotencyKey`);
  }
  const delayMs = delay === undefined ? 0 : parseTimeLeft(delay as Duration, `${field}.delay`);
  const item: Writable<NextItem> = { nodeName };
  if (config !== undefined) item.config = config;
  if (delayMs !== 0) item.delayMs = delayMs;
  if (priority !== 0) item.priority = priority;
  if (idempotencyKey !== undefined) item.idempotencyKey = idempotencyKey as string;
  if (!rules.isJoin(nodeName)) {
    if (isGated) item.isGated = true;
    return item;
  }
  const [, option] = Object.keys(item);
  if (option === undefined) return null;
  const expected = `without ${option} because ${JSON.stringify(nodeName)} joins this node and starts by itself`;
  return refuse(field, expected, input);
}

/** Returns the name check for a graph whose nodes are all known locally. */
export function checkIn(nodes: ReadonlyMap<string, unknown>): NextRules["check"] {
  return (nodeName) => {
    if (nodes.has(nodeName)) return {};
    throw new UnknownGraphNodeError({ nodeName, known: [...nodes.keys()] });
  };
}
