/**
 * The options of a node's step. Only the leader reads a step's queues, and the history does not record them, so their limits may differ
 * between cluster nodes and restarts.
 */
import { createHash } from "node:crypto";
import type { StepOptions } from "../api/context.ts";
import type { Queue } from "../api/queue.ts";
import { nameProblem } from "../model/base/names.ts";
import type { AnyGraphNode } from "./graph-plan.ts";
import type { NextItem } from "./outcome.ts";

/** The limits that a node may have besides its own. */
export interface NodeLimits {
  readonly workflowName: string;
  /** The graph's `concurrency`; Infinity for none. */
  readonly graphConcurrency: number;
  /** The option `graphNodeConcurrency`; undefined for none. */
  readonly nodeConcurrency: number | undefined;
  /** Returns the queue that limits the run's copies of the state, if the node needs it. */
  copiesQueue(nodeName: string): Queue | undefined;
}

/** Adds the priority of the next node, and the runtime's default limit. A node without any concurrency joins the queue of its run. */
export function stepOptionsOf(
  { nodeName, priority }: NextItem,
  node: AnyGraphNode,
  limits: NodeLimits,
): StepOptions {
  const own = node.stepOptions;
  const options =
    priority === undefined ? own : { ...own, priority: priority + (own.priority ?? 0) };
  const { nodeConcurrency: concurrency } = limits;
  if (concurrency !== undefined && own.queue === undefined) {
    const full = `raftwork:node${JSON.stringify([limits.workflowName, nodeName])}`;
    // A name that is too long would fail the node only where the limit is set.
    const name =
      nameProblem(full) === null ? full : createHash("sha256").update(full).digest("hex");
    return Object.assign({}, options, { queue: { name, concurrency } });
  }
  if (Math.min(node.concurrency, limits.graphConcurrency) < Infinity) return options;
  const copies = limits.copiesQueue(nodeName);
  if (copies === undefined) return options;
  const queues = [own.queue ?? []].flat();
  if (queues.some((queue) => queue.concurrency !== undefined)) return options;
  return Object.assign({}, options, { queue: [...queues, copies] });
}
