/** Turns the input that a graph's history has back into the form in which a caller gives it. */
import type { StandardSchemaV1 } from "../../../api/values/standard-schema.ts";
import type { AnyNextNode, GraphInput } from "../../../api/workflows/graph.ts";
import type { GraphPlan } from "../graph-plan.ts";
import { type Change, changed, isPlain } from "./graph-state.ts";
import type { NextItem } from "./outcome.ts";

type Given = GraphInput<unknown, Record<string, unknown>>;

/** What the input schema of a graph has besides its validation. */
export interface GraphSchema {
  readonly given: (stored: unknown) => Given | undefined;
  /** The graph's `initialState`. */
  readonly stateSchema: StandardSchemaV1 | undefined;
}

/**
 * Omits what the graph does by default. Returns undefined for any other value, and for the input of
 * a run that continues a graph.
 */
export function givenInput(stored: unknown, plan: GraphPlan): Given | undefined {
  if (!isPlain(stored) || stored["format"] !== 1 || "renewal" in stored) return undefined;
  const { state, toGiven, first, metadata, keepsDeadLetters } = stored;
  if (!Array.isArray(first) || !isPlain(metadata)) return undefined;
  const initialNodes = first.map((item: NextItem): AnyNextNode => {
    const { delayMs, isGated: _isGated, ...node } = { ...item };
    return delayMs === undefined ? node : { ...node, delay: delayMs };
  });
  const [only] = initialNodes;
  const isStart =
    first.length === 1 && only?.nodeName === plan.start && Object.keys(only).length === 1;
  const onNodeFailure = keepsDeadLetters === true ? "deadLetter" : "fail";
  return {
    initialState: (Array.isArray(toGiven) ? (toGiven as Change[]) : []).reduce<unknown>(
      (value, change) => changed(value, change),
      state,
    ),
    ...(!isStart && { initialNodes }),
    ...(Object.keys(metadata).length > 0 && { metadata: metadata as Given["metadata"] }),
    ...(onNodeFailure !== plan.onNodeFailure && { onNodeFailure }),
  };
}
