/** Changing and describing a queue. */
import type {
  CallBounds,
  DescribedQueue,
  QueueChange,
  ReadBounds,
} from "../../api/clients/service.ts";
import { NOTHING_SET } from "../../machine/operations/queues.ts";
import { encodeCommand } from "../../model/commands/command.ts";
import { ALL_LIFTED, limitsInEffect, queueRequests } from "../../model/commands/queue-commands.ts";
import type { CallContext, GroupParts } from "./call-context.ts";

/**
 * A queue with more keys than this is described without its counts per key, to keep the answer
 * small.
 */
const KEYS_MAX = 100;

/** Changes a queue. Apply merges the limits, so concurrent changes of different ones all hold. */
export async function setQueue(
  context: CallContext,
  change: QueueChange,
  bounds: CallBounds,
): Promise<void> {
  const { name: queue, limits } = change;
  const call = { type: "QueueSet", requestId: context.requestId(bounds) } as const;
  const request = { ...call, workflowId: queueRequests(queue) };
  const encode = (knownLevel: number): Uint8Array => {
    // A member of the previous release cannot merge, so the command must name every limit.
    const mustNameAll = limits && knownLevel < context.parts.proposals.ownLevel;
    const current = mustNameAll && describedQueue(queue, context.parts).limits;
    const whole = current ? { limits: { ...ALL_LIFTED, ...current, ...limits } } : null;
    return encodeCommand({ ...call, ...change, ...whole });
  };
  const name = `change of queue ${JSON.stringify(queue)}`;
  await context.propose(bounds, { encode, request, name, answer: () => null });
}

/** Describes a queue: its runs from the state, and its steps as the leader reports them. */
export async function describeQueue(
  context: CallContext,
  name: string,
  bounds: ReadBounds,
): Promise<DescribedQueue> {
  const runs = await context.read(bounds, () => describedQueue(name, context.parts));
  return { ...runs, steps: (await context.queries.stepQueues(name, bounds))?.[0] ?? null };
}

function describedQueue(
  name: string,
  { applyLoop, registry }: GroupParts,
): Omit<DescribedQueue, "steps"> {
  const view = applyLoop.machine.queues.get(name);
  const { isPaused, limits } = view?.record ?? NOTHING_SET;
  const keys = view?.keys;
  return {
    isPaused,
    waiting: view?.waiting ?? 0,
    running: view?.running ?? 0,
    limits: limitsInEffect(limits, registry.limitsOf(name)),
    areLimitsSet: limits !== null,
    keys:
      (keys?.size ?? 0) > KEYS_MAX
        ? null
        : Array.from(keys ?? [], ([key, { waiting, running }]) => ({ key, waiting, running })),
  };
}
