/** The outcome of one execution of a graph node, committed as one checkpoint. */
import { optionsObject } from "../api/options.ts";
import { UnknownGraphNodeError } from "../errors/index.ts";
import { assertWellFormed } from "../model/names.ts";
import { type Duration, parseTimeLeft } from "../util/duration.ts";
import { type Change, difference, isPlain } from "./graph-state.ts";
import { refuse } from "./refuse.ts";

/** A validated next node as stored in the log, with its delay in ms. Fields with default values are omitted. */
export interface NextItem {
  readonly nodeName: string;
  readonly config?: unknown;
  readonly delayMs?: number;
  readonly priority?: number;
  readonly idempotencyKey?: string;
  /** True if a separate step waits for `canStart`, because not all cluster nodes may have a registered node's function. */
  readonly isGated?: true;
}

/** An outcome as stored in the log. Empty fields are omitted. */
export interface Outcome {
  /** Version of the state that the node was given. */
  readonly seen: number;
  readonly changes?: readonly Change[];
  /** Keys of `update`, which go through reducers. */
  readonly written?: ReadonlyArray<readonly [key: string, value: unknown]>;
  readonly next?: readonly NextItem[];
  readonly data?: unknown;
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
}

interface ReturnedNode {
  readonly globalState?: unknown;
  readonly update?: object;
  readonly nextNodes?: unknown;
  readonly data?: unknown;
}

/**
 * Builds the outcome from a node's return value.
 * @throws {UnknownGraphNodeError} @throws {InvalidArgumentError} naming the invalid part.
 */
export function outcomeOf(returned: unknown, before: Before): Outcome {
  const result = optionsObject("the result of a graph node", (returned ?? {}) as ReturnedNode, {
    known: ["globalState", "update", "nextNodes", "data"],
  });
  const { globalState, update, nextNodes, data } = result;
  if (update !== undefined && !(isPlain(update) && isPlain(before.state))) {
    refuse("the result of a graph node: update", "an object, and a state that is one", update);
  }
  const changes = globalState === undefined ? [] : difference(before.state, globalState);
  const written = Object.entries(update ?? {});
  const next = nextItems(nextNodes, before.rules);
  return {
    seen: before.version,
    ...(changes.length === 0 ? {} : { changes }),
    ...(written.length === 0 ? {} : { written }),
    ...(next.length === 0 ? {} : { next }),
    ...(data === undefined ? {} : { data }),
  };
}

/**
 * Validates next nodes before anything is committed.
 * @throws {UnknownGraphNodeError} @throws {InvalidArgumentError} naming the invalid part.
 */
export function nextItems(input: unknown, rules: NextRules, field = "nextNodes"): NextItem[] {
  if (input === undefined) return [];
  if (!Array.isArray(input)) refuse(field, "an array", input);
  return Array.from(input as readonly unknown[], (one, at) =>
    nextItem(one, `${field}[${at}]`, rules),
  ).filter((item) => item !== null);
}

/** Returns null for a join that is named by one of its own nodes, because it starts automatically. */
function nextItem(input: unknown, field: string, rules: NextRules): NextItem | null {
  const item = optionsObject(field, input as Record<string, unknown>, {
    known: ["nodeName", "config", "delay", "priority", "idempotencyKey"],
  });
  const { nodeName, config, delay, priority = 0, idempotencyKey } = item;
  if (typeof nodeName !== "string") refuse(`${field}.nodeName`, "a name", nodeName);
  const facts = rules.check(nodeName);
  if (typeof priority !== "number" || !Number.isFinite(priority)) {
    refuse(`${field}.priority`, "a number", priority);
  }
  if (idempotencyKey !== undefined) {
    assertWellFormed(idempotencyKey as string, `${field}.idempotencyKey`);
  }
  const delayMs = delay === undefined ? 0 : parseTimeLeft(delay as Duration, `${field}.delay`);
  const options = {
    ...(config === undefined ? {} : { config }),
    ...(delayMs === 0 ? {} : { delayMs }),
    ...(priority === 0 ? {} : { priority }),
    ...(idempotencyKey === undefined ? {} : { idempotencyKey: idempotencyKey as string }),
  };
  if (!rules.isJoin(nodeName)) return { nodeName, ...options, ...facts };
  const [option] = Object.keys(options);
  if (option === undefined) return null;
  const expected = `no ${option}: ${JSON.stringify(nodeName)} joins this node, and begins by itself`;
  return refuse(field, expected, input);
}

/** Returns the name check for a graph whose nodes are all known locally. */
export function checkIn(nodes: ReadonlyMap<string, unknown>): NextRules["check"] {
  return (nodeName) => {
    if (nodes.has(nodeName)) return {};
    throw new UnknownGraphNodeError({ nodeName, known: [...nodes.keys()] });
  };
}
