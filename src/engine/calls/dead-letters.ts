/** Retries and discards the dead letters of graphs. */

import { eachConcurrently } from "../../api/clients/bulk.ts";
import type { CallBounds, RunTarget } from "../../api/clients/service.ts";
import type { DeadLetter } from "../../api/descriptions/description.ts";
import { HandlerNotFoundError, InvalidArgumentError } from "../../errors/index.ts";
import { GRAPH_QUERIES } from "../../model/base/names.ts";
import { decodePayload, encodePayload } from "../../model/values/payload-codec.ts";
import { signalRequestId } from "../execution/context/send-ids.ts";
import type { ChildrenChoice } from "../execution/graphs/node-children.ts";
import type { CallContext } from "./call-context.ts";
import { queryRun, signalRun } from "./run-calls.ts";

const CONCURRENCY = 16;

/** An operator's request to retry or discard some dead letters of one graph run. */
export interface DeadLetterRequest {
  readonly target: RunTarget;
  readonly action: "retry" | "discard";
  /** Selects the dead letters to act on. @defaultValue all */
  readonly matches?: ((letter: DeadLetter) => boolean) | undefined;
  /**
   * Whether a retried graph node resumes or restarts its child runs. If set, only the dead letters
   * whose last retry asked for this choice are retried, because for the others `restart` would
   * repeat all completed children.
   */
  readonly children?: ChildrenChoice | undefined;
}

/**
 * Sends the graph a signal for each selected dead letter, and resolves with their number.
 * @throws {InvalidArgumentError} if `children` is set, but no selected dead letter asks for it.
 */
export async function settleDeadLetters(
  context: CallContext,
  { target, action, children, matches = () => true }: DeadLetterRequest,
  bounds: CallBounds,
): Promise<number> {
  const encoded = (value: unknown): Uint8Array =>
    encodePayload(value, { field: action, limitBytes: Infinity });
  const all: DeadLetter[] = [];
  try {
    for (let known = -1; known < all.length;) {
      known = all.length;
      const request = { name: GRAPH_QUERIES.deadLetters, input: encoded(known) };
      const page = await queryRun(context, target, request, bounds);
      all.push(...(decodePayload(page, action) as DeadLetter[]));
    }
  } catch (error) {
    // A run without this query handler is no graph, or has not started executing. Either way it has
    // no dead letters.
    if (!(error instanceof HandlerNotFoundError)) throw error;
  }
  const chosen = all.filter((letter) => matches(letter) && (!children || letter.needsChoice));
  if (children && chosen.length === 0) {
    const expected = "set only for a dead letter whose error asks for it";
    const found = `"${children}", but no selected dead letter does; retry without children`;
    throw new InvalidArgumentError({ field: "children", expected, found });
  }
  const send = ({ id }: DeadLetter, label = id): Promise<unknown> => {
    const payload = encoded(children ? { id, children, isAnswer: true } : id);
    const signal = { name: `${action}Node`, payload, signalId: null };
    const requestId = bounds.requestId && letterRequestId(bounds.requestId, label);
    // These signals can make a long graph continue as new, so the remaining ones must follow it to
    // its next run.
    return signalRun(context, { ...target, follow: true }, signal, { ...bounds, requestId });
  };
  await eachConcurrently(chosen.slice(0, -1).values(), CONCURRENCY, (letter) => send(letter));
  for (const last of chosen.slice(-1)) await send(last, "");
  return chosen.length;
}

/**
 * Derives the request id of the signal for dead letter `id` from the id of the whole call. The last
 * signal is sent after all others and without `id`, so a repeated call can look that request up to
 * learn that all were sent.
 */
export function letterRequestId(requestId: Uint8Array, id = ""): Uint8Array {
  return signalRequestId(`${requestId.join()} ${id}`);
}
