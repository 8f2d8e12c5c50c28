/** Queue routes: list, describe, pause, resume, and set limits. */
import * as v from "valibot";
import type { WorkflowQueue } from "../../../api/clients/queue-handle.ts";
import { shownLimits } from "../../../api/workflows/queue.ts";
import type { Registry } from "../../../engine/execution/operations/registry.ts";
import type { QueuesAnswer } from "../../../http-api/answers.ts";
import type { Machine } from "../../../machine/machine.ts";
import {
  mayStart,
  NOTHING_SET,
  type QueueView,
  waitingQueueEntry,
} from "../../../machine/operations/queues.ts";
import { limitsInEffect, stepStartsWindow } from "../../../model/commands/queue-commands.ts";
import { consistency, text } from "../../base/query-schemas.ts";
import { ONCE, type Route, type RouteCall, route } from "../base/route.ts";

type ListedQueue = QueuesAnswer["queues"][number];

const LONGEST_KEYS = 10;
/**
 * A position takes one pass over the open runs. With more than this many, it would hold the thread
 * for too long.
 */
const POSITION_RUNS_MAX = 200_000;

const duration = v.union([v.number(), v.string()]);
const limitsOfOne = {
  concurrency: v.nullish(v.number()),
  rate: v.nullish(v.strictObject({ limit: v.number(), per: duration })),
};
const limitsBody: v.GenericSchema<unknown, { readonly limits: object | null }> = v.strictObject({
  limits: v.nullable(
    v.strictObject({ ...limitsOfOne, perKey: v.nullish(v.strictObject(limitsOfOne)) }),
  ),
});
const noBody: v.GenericSchema<unknown, object> = v.strictObject({});

/** The queue routes. */
export const queueCalls: readonly Route[] = [
  route({
    method: "GET",
    path: "/queues",
    role: "read",
    summary: "Lists the queues with their limits, numbers of runs and steps, and longest keys",
    query: { consistency },
    answers: { 200: "Queues" },
    handle: async ({ node }) => {
      const { group, registry } = node.core;
      const queues = await group.calls.readMachine(node.bounds(), ({ queues: known }) => {
        const ofRuns = [...known.names()].filter((name) => stepStartsWindow(name) === undefined);
        const names = new Set([...registry.queueNames(), ...ofRuns]);
        return [...names].sort().map((name) => listedQueue(name, known.get(name), registry));
      });
      const stepQueues = await group.queries.stepQueues(null, node.bounds());
      return { status: 200, body: { asOf: node.asOf(), queues, stepQueues } };
    },
  }),
  route({
    method: "GET",
    path: "/queues/{name}",
    role: "read",
    summary: "Describes a queue: its limits and its numbers of waiting and running runs and steps",
    query: {
      workflowId: v.pipe(text, v.description("Adds the position of this run")),
      consistency,
    },
    answers: { 200: "Queue" },
    handle: async (call) => {
      const { workflowId, ...options } = call.query;
      const { group, registry } = call.node.core;
      const queue = await queueOf(call).describe(options);
      const body = { ...queue, isDefined: registry.limitsOf(queue.name) !== undefined };
      if (workflowId === undefined) return { status: 200, body };
      const position = await group.calls.readMachine(call.node.bounds(), (machine) =>
        positionOf(machine, { name: queue.name, workflowId, now: group.machineTimeNow() }),
      );
      return { status: 200, body: { ...body, position } };
    },
  }),
  route({
    method: "POST",
    path: "/queues/{name}/pause",
    role: "operate",
    summary: "Pauses a queue; it starts no runs until it is resumed",
    idempotencyKey: ONCE,
    body: noBody,
    answers: { 204: null },
    handle: async (call) => {
      await queueOf(call).pause();
      return { status: 204 };
    },
  }),
  route({
    method: "POST",
    path: "/queues/{name}/resume",
    role: "operate",
    summary: "Resumes a paused queue",
    idempotencyKey: ONCE,
    body: noBody,
    answers: { 204: null },
    handle: async (call) => {
      await queueOf(call).resume();
      return { status: 204 };
    },
  }),
  route({
    method: "POST",
    path: "/queues/{name}/limits",
    role: "operate",
    summary:
      "Overrides the named limits of a queue; null lifts one, or as `limits` restores the code's",
    idempotencyKey: ONCE,
    body: limitsBody,
    answers: { 204: null },
    handle: async (call) => {
      await queueOf(call).update(call.body.limits);
      return { status: 204 };
    },
  }),
];

function listedQueue(name: string, view: QueueView | undefined, registry: Registry): ListedQueue {
  const { isPaused, limits } = view?.record ?? NOTHING_SET;
  const inCode = registry.limitsOf(name);
  const longestKeys: ListedQueue["longestKeys"][number][] = [];
  for (const [key, { waiting, running }] of view?.keys ?? []) {
    const last = longestKeys[LONGEST_KEYS - 1];
    if (last !== undefined && (waiting - last.waiting || running - last.running) <= 0) continue;
    longestKeys.push({ key: key || null, waiting, running });
    longestKeys.sort((one, other) => other.waiting - one.waiting || other.running - one.running);
    longestKeys.splice(LONGEST_KEYS);
  }
  return {
    name,
    isDefined: inCode !== undefined,
    isPaused,
    waiting: view?.waiting ?? 0,
    running: view?.running ?? 0,
    limits: shownLimits(limitsInEffect(limits, inCode)),
    areLimitsSet: limits !== null,
    longestKeys,
    keyCount: view?.keys.size ?? 0,
  };
}

/**
 * Estimates a run's position: higher priorities go first, and within a priority the keys take
 * turns. Only the leader knows whose turn it is, and every tenth start goes to the oldest run.
 */
function positionOf(
  machine: Machine,
  { name, workflowId, now }: { name: string; workflowId: string; now: number },
): number | null {
  const own = machine.activeRun(workflowId);
  const entry = own !== undefined && mayStart(own, now) ? waitingQueueEntry(own) : undefined;
  if (entry?.queue !== name || machine.activeRunCount > POSITION_RUNS_MAX) return null;
  /**
   * Waiting runs of the same priority by key. Runs come in start order, so keys are ordered by
   * their oldest run.
   */
  const byKey = new Map<string, number>();
  let [position, turn] = [0, 0];
  for (const run of machine.activeRuns()) {
    const other = waitingQueueEntry(run);
    if (other?.queue !== name || other.priority < entry.priority || !mayStart(run, now)) continue;
    if (other.priority > entry.priority) position += 1;
    else byKey.set(other.key, (byKey.get(other.key) ?? 0) + 1);
    if (run === own) turn = byKey.get(entry.key) ?? 1;
  }
  for (const [key, waiting] of byKey) {
    position += Math.min(waiting, turn);
    // Later keys have had one turn less.
    if (key === entry.key) turn -= 1;
  }
  return position;
}

function queueOf({ client, path }: RouteCall<object, unknown>): WorkflowQueue {
  return client.getQueue(path["name"] ?? "");
}
