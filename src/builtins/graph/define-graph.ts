/** `defineGraph` turns a graph into a workflow definition whose function is the interpreter. */

import { oneOf, optionsObject } from "../../api/options.ts";
import {
  checkSchema,
  type StandardSchemaV1,
  withValidated,
} from "../../api/values/standard-schema.ts";
import {
  defineWorkflow,
  type WorkflowOptions,
  withWarnings,
} from "../../api/workflows/definition.ts";
import type {
  GraphDeclarations,
  GraphDefinition,
  GraphInput,
  GraphOptions,
} from "../../api/workflows/graph.ts";
import {
  type None,
  type Queries,
  type Signals,
  signal,
  type Updates,
} from "../../api/workflows/messages.ts";
import { GRAPH_SIGNALS, GRAPH_VENDOR } from "../../model/base/names.ts";
import { buildPlan, type GraphPlan } from "./graph-plan.ts";
import { Interpreter } from "./interpreter.ts";
import type { GraphRunContext } from "./node-context.ts";
import type { Renewal } from "./renewal.ts";
import { type GraphSchema, givenInput } from "./state/given-input.ts";
import { type Change, difference, isPlain } from "./state/graph-state.ts";
import { type NextItem, nextItems } from "./state/outcome.ts";
import { refuse } from "./state/refuse.ts";
import { sizeOf } from "./state/state-size.ts";

/** The validated input of a graph run, as stored in the log. */
export interface CheckedInput {
  /** Version of the interpreter's format that the run was started with. */
  readonly format: 1;
  readonly state: unknown;
  /**
   * The changes that turn the output of the schema back into the state that was given.
   * @defaultValue none
   */
  readonly toGiven?: readonly Change[];
  readonly first: readonly NextItem[];
  readonly metadata: Readonly<Record<string, string>>;
  readonly keepsDeadLetters: boolean;
  /** Set if the run continues a graph after continue-as-new. */
  readonly renewal?: Renewal | undefined;
}

type AnyGraphInput = GraphInput<unknown, Record<string, unknown>>;

const INPUT_KEYS = { known: ["initialState", "initialNodes", "metadata", "onNodeFailure"] };

/**
 * Defines a graph: nodes that share a state and name the nodes to run next.
 *
 * The result is a workflow definition, which you register, start, cancel and await like any other.
 * A run ends when no node is left, and returns the final state. The third type argument, `D`, is
 * the type of the graph's `GraphDeclarations`. Without it, they are checked only at run time.
 *
 * @throws {InvalidArgumentError} for an unknown option, an invalid node, or a `start` or a join
 * that names an unknown node. Also for a join that lists only the node of a fan-out.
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
 * runtime.registerWorkflow(count);
 * const { words } = await runtime.runWorkflow(count, { initialState: {} }); // 4
 * ```
 */
export function defineGraph<State, C, D extends GraphDeclarations<State> = None>(
  options: GraphOptions<State, C, D> & NoInfer<D>,
): GraphDefinition<State, C, D> {
  const plan = buildPlan(options);
  const { name, version, runTimeout, retention, queue, onFailure, queries, updates } = options;
  const rest = { name, version, runTimeout, retention, queue, onFailure, queries, updates };
  const schema = checkSchema(options.initialState, "defineGraph.initialState");
  const graph: unknown = graphWorkflow(
    { ...rest, signals: withOwn(options.signals) },
    plan,
    schema,
  );
  return graph as GraphDefinition<State, C, D>;
}

/**
 * Adds the interpreter's signals to the declared ones. They are not enumerable, so they are
 * accepted but never listed.
 */
function withOwn(declared: Signals | undefined): Signals | undefined {
  if (!isPlain(declared)) return declared;
  const all = { ...declared };
  for (const name of GRAPH_SIGNALS) {
    if (name in all) refuse("defineGraph.signals: a name", "one that graphs do not use", name);
    Object.defineProperty(all, name, { value: signal() });
  }
  return all;
}

/** Returns a workflow definition that runs the nodes of a plan. */
export function graphWorkflow(
  options: WorkflowOptions<Signals, Queries, Updates>,
  plan: GraphPlan,
  stateSchema?: StandardSchemaV1,
): GraphDefinition<unknown, Record<string, unknown>> {
  const graph = defineWorkflow(
    { ...options, input: inputSchema(plan, stateSchema) },
    async (ctx, { first, ...start }: CheckedInput) =>
      new Interpreter(ctx as unknown as GraphRunContext, plan, start).run(first),
  );
  return withWarnings(graph, plan.warnings);
}

/**
 * Returns a schema that validates the input at the start, so that an unknown node name is rejected
 * before a run exists.
 */
function inputSchema(
  plan: GraphPlan,
  schema: StandardSchemaV1 | undefined,
): StandardSchemaV1<AnyGraphInput, CheckedInput> & GraphSchema {
  return {
    given: (stored) => givenInput(stored, plan),
    stateSchema: schema,
    "~standard": {
      version: 1,
      vendor: GRAPH_VENDOR,
      validate: (value) => {
        // The input that the interpreter passes to its next run is already validated.
        if (isRenewed(value)) return { value };
        const given = givenInput(value, plan) ?? (value as AnyGraphInput);
        const input = optionsObject("the input of a graph", given, INPUT_KEYS);
        return withValidated(
          { schema, field: "initialState" },
          input.initialState,
          (initialState) => {
            const checked = checkedInput({ ...input, initialState }, plan);
            const toGiven = schema ? difference(initialState, input.initialState) : [];
            const isKept = toGiven.length > 0 && sizeOf(toGiven) < Infinity;
            return { value: isKept ? { ...checked, toGiven } : checked };
          },
        );
      },
    },
  };
}

/** Returns true for the input of a run that continues a graph. */
export function isRenewed(value: unknown): value is CheckedInput {
  return isPlain(value) && Object.hasOwn(value, "renewal");
}

function checkedInput(input: AnyGraphInput, plan: GraphPlan): CheckedInput {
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
  const choice = oneOf("onNodeFailure", onNodeFailure ?? plan.onNodeFailure, [
    "fail",
    "deadLetter",
  ]);
  return { format: 1, state, first, metadata, keepsDeadLetters: choice === "deadLetter" };
}
