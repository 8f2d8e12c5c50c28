/** Queue routes: describe, pause, resume, and set limits. */
import * as v from "valibot";
import type { QueueLimitOptions } from "../api/queue.ts";
import type { WorkflowQueue } from "../api/queue-handle.ts";
import { queueAnswer } from "./answer-schemas.ts";
import type { QueueLimitsAnswer } from "./answers.ts";
import { consistency } from "./query-schemas.ts";
import { ONCE, type Route, type RouteCall, route } from "./route.ts";

const duration = v.union([v.number(), v.string()]);
const limitsOfOne = {
  concurrency: v.optional(v.number()),
  rate: v.optional(v.strictObject({ limit: v.number(), per: duration })),
};
const limitsBody: v.GenericSchema<unknown, { readonly limits: QueueLimitsAnswer | null }> =
  v.strictObject({
    limits: v.nullable(
      v.strictObject({ ...limitsOfOne, perKey: v.optional(v.strictObject(limitsOfOne)) }),
    ),
  });
const noBody: v.GenericSchema<unknown, object> = v.strictObject({});

/** The queue routes. */
export const queueCalls: readonly Route[] = [
  route({
    method: "GET",
    path: "/queues/{name}",
    role: "read",
    summary: "Describes a queue: its limits and its numbers of waiting and running runs",
    query: { consistency },
    answers: { 200: queueAnswer },
    handle: async (call) => ({ status: 200, body: await queueOf(call).describe(call.query) }),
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
    summary: "Overrides the limits of a queue; null restores the limits in the code",
    idempotencyKey: ONCE,
    body: limitsBody,
    answers: { 204: null },
    handle: async (call) => {
      await queueOf(call).update(call.body.limits as QueueLimitOptions | null);
      return { status: 204 };
    },
  }),
];

function queueOf({ client, path }: RouteCall<object, unknown>): WorkflowQueue {
  return client.getQueue(path["name"] ?? "");
}
