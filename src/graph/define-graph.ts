/** `defineGraph` turns a graph into a workflow definition whose function is the interpreter. */
import { defineWorkflow, type WorkflowOptions, withWarnings } from "../api/definition.ts";
import type { GraphDefinition, GraphInput, GraphOptions } from "../api/graph.ts";
import { oneOf, optionsObject } from "../api/options.ts";
import type { StandardSchemaV1 } from "../api/standard-schema.ts";
import { GRAPH_VENDOR } from "../model/base/names.ts";
import { buildPlan, type GraphPlan } from "./graph-plan.ts";
import { isPlain } from "./graph-state.ts";
import type { Renewal } from "./interpreter.ts";
import { Interpreter } from "./interpreter.ts";
import type { GraphRunContext } from "./node-context.ts";
import { type NextItem, nextItems } from "./outcome.ts";
import { refuse } from "./refuse.ts";

/** The validated input of a graph run, as stored in the log. */
export interface CheckedInput {
  /** Version of the interpreter's format that the run was started with. */
  readonly format: 1;
  readonly state: unknown;
  readonly first: readonly NextItem[];
  readonly metadata: Readonly<Record<string, string>>;
  readonly keepsDeadLetters: boolean;
  /** Set if the run continues a graph after continue-as-new. */
  readonly renewal?: Renewal | undefined;
}

type AnyGraphInput = GraphInput<unknown, Record<string, unknown>>;

/**
 * Defines a graph: nodes that share a state and name the nodes to run next.
 *
 * The result is a workflow definition. Register, start, cancel and await it like any other. A run ends when no node is left, and returns
 * the final state.
 * @throws {InvalidArgumentError} naming the invalid part.
 *
 * @example
 * ```ts
 * const count = defineGraph<{ words?: number }, { read: void; count: { text: string } }>({
 *   name: "count",
 *   version: 1,
 *   start: "read",
 *   nodes: {
 *     read: (ctx) => ({ nextNodes: [ctx.next("count", { text: "to be or not" })] }),
 *     count: (_ctx, _state, { text }) => ({ update: { words: text.split(" ").length } }),
 *   },
 * });
 * ```
 */
export function defineGraph<State, C>(options: GraphOptions<State, C>): GraphDefinition<State, C> {
  const plan = buildPlan(options);
  const { name, version, runTimeout, retention, queue, onFailure } = options;
  const rest = { name, version, runTimeout, retention, queue, onFailure };
  return graphWorkflow(rest, plan) as GraphDefinition<State, C>;
}

/** Returns a workflow definition that runs the nodes of a plan. */
export function graphWorkflow(
  options: WorkflowOptions,
  plan: GraphPlan,
): GraphDefinition<unknown, Record<string, unknown>> {
  const graph = defineWorkflow(
    { ...options, input: inputSchema(plan) },
    async (ctx, { first, ...start }: CheckedInput) =>
      new Interpreter(ctx as unknown as GraphRunContext, plan, start).run(first),
  );
  return withWarnings(graph, plan.warnings);
}

/** Returns a schema that validates the input at the start, so that an unknown node name is rejected before a run exists. */
function inputSchema(plan: GraphPlan): StandardSchemaV1<AnyGraphInput, CheckedInput> {
  return {
    "~standard": {
      version: 1,
      vendor: GRAPH_VENDOR,
      // The input that the interpreter passes to its next run is already validated.
      validate: (value) => ({
        value: isRenewed(value) ? value : checkedInput(value as AnyGraphInput | undefined, plan),
      }),
    },
  };
}

function isRenewed(value: unknown): value is CheckedInput {
  return isPlain(value) && Object.hasOwn(value, "renewal");
}

function checkedInput(value: AnyGraphInput | undefined, plan: GraphPlan): CheckedInput {
  const input = optionsObject("the input of a graph", value, {
    known: ["initialState", "initialNodes", "metadata", "onNodeFailure"],
  });
  const { initialState: state, initialNodes, metadata = {}, onNodeFailure } = input;
  if (state === undefined) refuse("initialState", "a state", state);
  const initial = initialNodes ?? (plan.start === null ? [] : [{ nodeName: plan.start }]);
  const first = nextItems(initial, { check: plan.check, isJoin: () => false }, "initialNodes");
  if (first.length === 0) {
    refuse("initialNodes", "at least one node, or a graph with a start", initialNodes);
  }
  const isText =
    isPlain(metadata) && Object.values(metadata).every((one) => typeof one === "string");
  if (!isText) refuse("metadata", "an object whose values are strings", metadata);
  const choice = oneOf("onNodeFailure", onNodeFailure, [plan.onNodeFailure, "fail", "deadLetter"]);
  return { format: 1, state, first, metadata, keepsDeadLetters: choice === "deadLetter" };
}
