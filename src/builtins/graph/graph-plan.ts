/**
 * The validated form of a graph that its runs use: nodes, joins and reducers. It is built when the
 * graph is defined.
 */

import { oneOf, optionsObject } from "../../api/options.ts";
import type { StepContext, StepOptions } from "../../api/workflows/context.ts";
import type { GraphOptions } from "../../api/workflows/graph.ts";
import {
  checkStepOptions,
  constantOptions,
  refusePark,
  STEP_OPTIONS,
} from "../../engine/execution/operations/step-options.ts";
import { InvalidArgumentError, UnknownGraphNodeError } from "../../errors/index.ts";
import { assertWellFormed } from "../../model/base/names.ts";
import { isPlain } from "./state/graph-state.ts";
import { checkIn, type NextRules } from "./state/outcome.ts";
import { refuse } from "./state/refuse.ts";

/** A node without its types. */
export interface AnyGraphNode {
  readonly execute?: ((ctx: object, state: unknown, config: unknown) => unknown) | undefined;
  readonly flow?: ((ctx: object, state: unknown, config: unknown) => unknown) | undefined;
  readonly canStart?: ((state: unknown, config: unknown) => unknown) | undefined;
  readonly onFailure?: ((error: Error, state: unknown, config: unknown) => unknown) | undefined;
  readonly compensate?:
    | ((ctx: StepContext, done: { config: unknown; data: unknown }) => unknown)
    | undefined;
  /** Infinity for no limit. */
  readonly concurrency: number;
  readonly stepOptions: StepOptions;
  /** Probable mistakes in the node. @defaultValue none */
  readonly warnings?: readonly string[];
}

/** Combines a value written to a key with the key's current value. */
export type Reducer = (current: unknown, written: unknown) => unknown;

/**
 * The graph nodes that this cluster member has. Other members may differ, so a replay must not
 * depend on them.
 */
export interface RegisteredNodes {
  get(name: string): AnyGraphNode | undefined;
  /** Calls back once, when the next node is registered. */
  onNext(listener: () => void): void;
}

/** A graph without its types. */
export interface GraphPlan {
  /** Returns the node of that name; undefined when there is none. */
  nodeOf(name: string): AnyGraphNode | undefined;
  /** Names of the nodes; empty if they are registered one by one. */
  readonly names: readonly string[];
  /**
   * Null unless the nodes are registered one by one. `nodeOf` then returns a placeholder, which is
   * the same on all cluster members.
   */
  readonly registered: RegisteredNodes | null;
  /** Checks the name of a next node, before anything is committed. */
  readonly check: NextRules["check"];
  readonly start: string | null;
  readonly joins: ReadonlyMap<string, readonly string[]>;
  readonly reducers: ReadonlyMap<string, Reducer>;
  /** Infinity for no limit. */
  readonly concurrency: number;
  readonly onNodeFailure: "fail" | "deadLetter";
  readonly executionsMax: number;
  /** Probable mistakes in the nodes. */
  readonly warnings: readonly string[];
}

const GRAPH_KEYS = [
  "name",
  "version",
  "start",
  "nodes",
  "reducers",
  "joins",
  "concurrency",
  "onNodeFailure",
  "executionsMax",
  "runTimeout",
  "retention",
  "queue",
  "onFailure",
  "initialState",
  "signals",
  "queries",
  "updates",
];
const NODE_FUNCTIONS = ["execute", "flow", "canStart", "onFailure", "compensate"] as const;
const OWN_KEYS: ReadonlySet<string> = new Set([...NODE_FUNCTIONS, "run", "name", "concurrency"]);
/** Default limit of node executions per run. */
export const EXECUTIONS_MAX = 1_000_000;

/**
 * Validates the options of a graph and returns its plan.
 * @throws {InvalidArgumentError} naming the invalid part.
 */
export function buildPlan<State, C, D>(options: GraphOptions<State, C, D>): GraphPlan {
  const input = optionsObject("defineGraph", options, { known: GRAPH_KEYS });
  const nodes = nodesOf(input.nodes);
  const names = [...nodes.keys()];
  if (input.start !== undefined) assertNode(input.start, "start", names);
  const joins = Object.entries(objectOf(input.joins, "defineGraph.joins")).map(
    ([join, list]) => [join, joinedNodes(join, list, { names, start: input.start })] as const,
  );
  const reducers = Object.entries(objectOf(input.reducers, "defineGraph.reducers"));
  for (const [key, reducer] of reducers) {
    if (typeof reducer !== "function") refuse(`defineGraph.reducers.${key}`, "a function", reducer);
  }
  const { start = null, concurrency, executionsMax = EXECUTIONS_MAX } = input;
  return {
    nodeOf: (name) => nodes.get(name),
    names: [...nodes.keys()],
    registered: null,
    check: checkIn(nodes),
    start,
    joins: new Map(joins),
    reducers: new Map(reducers as ReadonlyArray<[string, Reducer]>),
    concurrency: limitOf(concurrency, "defineGraph.concurrency"),
    onNodeFailure: oneOf("defineGraph.onNodeFailure", input.onNodeFailure, ["fail", "deadLetter"]),
    executionsMax: limitOf(executionsMax, "defineGraph.executionsMax"),
    warnings: [...nodes.values()].flatMap((node) => node.warnings ?? []),
  };
}

function assertNode(
  name: unknown,
  field: string,
  names: readonly string[],
): asserts name is string {
  if (typeof name === "string" && names.includes(name)) return;
  refuse(`defineGraph.${field}`, `one of the nodes ${names.join(", ")}`, name);
}

/**
 * Validates a join and returns the nodes that it waits for.
 *
 * A join of one node collects a fan-out. A run cannot tell an empty fan-out from a branch that was
 * not taken, because both return no next nodes, so the definition must say whether the join runs.
 */
function joinedNodes(
  join: string,
  list: unknown,
  { names, start }: { names: readonly string[]; start: string | undefined },
): readonly string[] {
  assertNode(join, "joins: a key", names);
  const field = `defineGraph.joins.${join}`;
  if (isPlain(list)) {
    const { onlyAfter } = optionsObject(field, list, { known: ["onlyAfter"] });
    assertNode(onlyAfter, `joins.${join}.onlyAfter`, names);
    return [onlyAfter];
  }
  if (!Array.isArray(list) || list.length === 0)
    refuse(field, "an array with at least one node name, or { onlyAfter }", list);
  for (const one of list) assertNode(one, `joins.${join}`, names);
  const joined = list as readonly string[];
  const [only] = joined;
  const others = names.filter((name) => name !== only && name !== join);
  // The start always runs, and so does a node that no other can precede.
  if (new Set(joined).size > 1 || only === start || others.length === 0) return joined;
  const node = JSON.stringify(only);
  const before = others.length === 1 ? JSON.stringify(others[0]) : "NODE";
  throw new InvalidArgumentError({
    field,
    message:
      `${field} lists only ${node}, so an empty fan-out would skip the join. ` +
      `To run it then too, also list the node that fans out: ${join}: [${before}, ${node}]. ` +
      `To skip it, or to keep a version that has open runs as it is, write ${join}: { onlyAfter: ${node} }`,
  });
}

function nodesOf(input: unknown): ReadonlyMap<string, AnyGraphNode> {
  const nodes = Object.entries(objectOf(input, "defineGraph.nodes"));
  if (nodes.length === 0) refuse("defineGraph.nodes", "an object with at least one node", input);
  return new Map(
    nodes.map(([name, node]) => {
      assertWellFormed(name, "defineGraph.nodes: a name");
      return [name, checkGraphNode(node, `defineGraph.nodes.${name}`)];
    }),
  );
}

/** Checks one node, given as a function, an object or an instance of a class. */
export function checkGraphNode(input: unknown, field: string): AnyGraphNode {
  if (typeof input === "function") return checkGraphNode({ execute: input }, field);
  if (typeof input !== "object" || input === null) {
    refuse(field, "a function, or an object with execute, run or flow", input);
  }
  const node = input as Readonly<Record<string, unknown>>;
  const functions: Partial<Record<(typeof NODE_FUNCTIONS)[number], unknown>> = {};
  for (const name of NODE_FUNCTIONS) {
    const fn = node[name];
    if (fn === undefined) continue;
    if (typeof fn !== "function") refuse(`${field}.${name}`, "a function", fn);
    // Methods of a class need their instance.
    functions[name] = fn.bind(node);
  }
  const { flow, compensate } = functions;
  const isClass = Object.getPrototypeOf(node) !== Object.prototype;
  const body = findBody(node, field, isClass);
  if (body === "run") {
    const { run } = node;
    if (typeof run !== "function") refuse(`${field}.run`, "a function", run);
    functions.execute = (_ctx: object, state: unknown, config: unknown): unknown =>
      run.call(node, state, config);
  }
  // Other fields of a class instance are not options, and are ignored. So is a `queueKey` without a
  // queue, a common name for a field.
  const keys = isClass
    ? STEP_OPTIONS.filter((key) => key !== "queueKey" || node["queue"] !== undefined)
    : Object.keys(node).filter((key) => !OWN_KEYS.has(key));
  const options = keys.flatMap((key): Array<[string, unknown]> => {
    return node[key] === undefined ? [] : [[key, node[key]]];
  });
  const stepOptions = Object.fromEntries(options) as StepOptions;
  checkStepOptions(stepOptions, field);
  refusePark(stepOptions, field, 'for a graph node; use onNodeFailure: "deadLetter"');
  if (flow !== undefined && (options.length > 0 || compensate !== undefined)) {
    const name = options[0]?.[0] ?? "compensate";
    refuse(
      `${field}.${name}`,
      "omitted when flow is set (its steps have their own options)",
      input,
    );
  }
  const concurrency = limitOf(node["concurrency"], `${field}.concurrency`);
  return {
    ...functions,
    concurrency,
    stepOptions: constantOptions(withNonRetryableErrors(stepOptions)),
    warnings: warningsOf(node, field, body),
  } as AnyGraphNode;
}

/**
 * Evaluates `canStart` outside of the replayed code. An error is thrown again where the history
 * records it.
 */
export function verdictOf(
  { canStart }: Pick<AnyGraphNode, "canStart">,
  state: unknown,
  config: unknown,
): "starts" | "waits" | "threw" {
  try {
    return canStart?.(state, config) === false ? "waits" : "starts";
  } catch {
    return "threw";
  }
}

const BODIES = ["execute", "run", "flow"] as const;
type Body = (typeof BODIES)[number];

/**
 * Returns the name of the function that does the node's work. A class with `execute` or `flow` may
 * have a member `run` of its own.
 */
function findBody(node: Readonly<Record<string, unknown>>, field: string, isClass: boolean): Body {
  const defined = BODIES.filter((name) => node[name] !== undefined);
  const [body, other] = isClass && defined.length > 1 ? defined.filter(isNotRun) : defined;
  if (body !== undefined && other === undefined) return body;
  throw new InvalidArgumentError({
    field,
    expected:
      "an object with exactly one of execute(ctx, state, config), run(state, config) and flow(ctx, state, config)",
    found: body === undefined ? "none of them" : defined.join(" and "),
  });
}

function isNotRun(name: Body): boolean {
  return name !== "run";
}

/**
 * Finds functions that are never called, or that declare a parameter for a context that they do not
 * get.
 */
function warningsOf(node: Readonly<Record<string, unknown>>, field: string, body: Body): string[] {
  const warnings: string[] = [];
  for (const name of ["canStart", "run"]) {
    const fn = node[name];
    if (typeof fn !== "function") continue;
    if (name === "run" && body !== "run") {
      warnings.push(`${field} has both ${body} and run; the graph calls only ${body}`);
    } else if (fn.length > 2) {
      warnings.push(
        `${field}.${name} declares ${fn.length} parameters, but gets no context; write ${name}(state, config)`,
      );
    }
  }
  return warnings;
}

/** Marks errors in the node's code that every attempt would repeat as non-retryable. */
function withNonRetryableErrors(options: StepOptions): StepOptions {
  if (options.semantics === "atMostOnce") return options;
  const { retry } = options;
  const input = retry?.nonRetryableErrors ?? [];
  const nonRetryableErrors = [...input, UnknownGraphNodeError, InvalidArgumentError];
  return { ...options, retry: { ...retry, nonRetryableErrors } };
}

function limitOf(limit: unknown, field: string): number {
  if (limit === undefined || limit === Number.POSITIVE_INFINITY) return Number.POSITIVE_INFINITY;
  if (!Number.isSafeInteger(limit) || Number(limit) < 1) {
    refuse(field, "a whole number of at least 1", limit);
  }
  return Number(limit);
}

/** Validates an optional object and returns it without its undefined values. */
function objectOf(input: unknown, field: string): Readonly<Record<string, unknown>> {
  if (input === undefined) return {};
  if (typeof input !== "object" || input === null || Array.isArray(input)) {
    refuse(field, "an object", input);
  }
  return Object.fromEntries(Object.entries(input).filter(([, value]) => value !== undefined));
}

/** An execution that can be undone. */
export interface Done {
  /** Id of its item; undefined if that has ended in an earlier run. */
  readonly id?: string | undefined;
  readonly node: AnyGraphNode;
  readonly nodeName: string;
  readonly config: unknown;
  readonly data: unknown;
  /** Key of its step; undefined if an earlier run made it. */
  readonly key?: string | undefined;
}
