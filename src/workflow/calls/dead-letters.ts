/** Retries and discards the dead letters of graphs, and finds those that an older version has left. */

import { eachConcurrently } from "../../api/bulk.ts";
import type { DeadLetter } from "../../api/description.ts";
import type { CallBounds, RunTarget } from "../../api/service.ts";
import { HandlerNotFoundError, InvalidArgumentError } from "../../errors/index.ts";
import { GRAPH_QUERIES } from "../../model/base/names.ts";
import { rulesOf } from "../../model/base/replay-rules.ts";
import { decodePayload, encodePayload } from "../../model/values/payload-codec.ts";
import { isRecordedAsSuspended } from "../cache/eviction.ts";
import { signalRequestId } from "../execution/context/send-ids.ts";
import type { ChildrenChoice } from "../execution/node-children.ts";
import { readStart } from "../leader/run-ends.ts";
import type { CallContext, GroupParts } from "./call-context.ts";
import { queryRun, signalRun } from "./run-calls.ts";

const CONCURRENCY = 16;

/** What to do with which dead letters of a run. */
export interface DeadLetterRequest {
  readonly target: RunTarget;
  readonly action: "retry" | "discard";
  /** @defaultValue all */
  readonly matches?: ((letter: DeadLetter) => boolean) | undefined;
  /** Limits a retry to the dead letters that need this choice. For others, `restart` would repeat all completed children. */
  readonly children?: ChildrenChoice | undefined;
}

/** Sends a signal for each dead letter, and resolves with their number. @throws {InvalidArgumentError} if none needs `children`. */
export async function settleDeadLetters(
  context: CallContext,
  { target, action, children, matches = () => true }: DeadLetterRequest,
  bounds: CallBounds,
): Promise<number> {
  const encoded = (value: unknown): Uint8Array =>
    encodePayload(value, { field: action, limitBytes: Infinity });
  const all: DeadLetter[] = [];
  try {
    for (let known = -1; known < all.length; ) {
      known = all.length;
      const request = { name: GRAPH_QUERIES.deadLetters, input: encoded(known) };
      const page = await queryRun(context, target, request, bounds);
      all.push(...(decodePayload(page, action) as DeadLetter[]));
    }
  } catch (error) {
    // The run is no graph, or has not started executing.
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
    // These signals can make a long graph continue as new.
    return signalRun(context, { ...target, follow: true }, signal, { ...bounds, requestId });
  };
  await eachConcurrently(chosen.slice(0, -1).values(), CONCURRENCY, (letter) => send(letter));
  for (const last of chosen.slice(-1)) await send(last, "");
  return chosen.length;
}

/** Derives the request id of the signal for one dead letter. Without `id` it is that of the last, which shows that all were sent. */
export function letterRequestId(requestId: Uint8Array, id = ""): Uint8Array {
  return signalRequestId(`${requestId.join()} ${id}`);
}

/**
 * Loads the suspended graphs of older replay rules that keep dead letters, one at a time, so that the leader records those. An older
 * version did not, and nothing else would load such a run.
 */
export async function loadOlderGraphs(
  { applyLoop, scheduler, engine }: GroupParts,
  definition: { readonly name: string; readonly version: number },
): Promise<void> {
  const { dispatchTerm: term, machine } = applyLoop;
  const { name: workflowName, version: workflowVersion } = definition;
  if (term === null || !engine.runStatus.isGraph({ workflowName, workflowVersion })) return;
  const isOwn = (run: { workflowName: string; workflowVersion: number }): boolean =>
    run.workflowName === workflowName && run.workflowVersion === workflowVersion;
  for (const run of [...machine.activeRuns()].filter(isOwn)) {
    await new Promise<void>((resolve) => scheduler.setImmediate(resolve));
    if (applyLoop.dispatchTerm !== term) return;
    if (machine.activeRun(run.workflowId) !== run || !isRecordedAsSuspended(run)) continue;
    const { rules, input } = readStart(applyLoop.overlay, run);
    if (!rulesOf(rules).notesDeadLetters && Buffer.from(input).includes('"keepsDeadLetters":true'))
      await engine.runStatus.inspect(run);
  }
}
