/**
 * Warns of a start that had no effect, although its options show that the caller expected a run.
 * A start with another input is refused instead, but a new job may well have the same input.
 */
import type { StartDroppedEffect } from "../../../machine/base/effects.ts";
import { type Logger, OnceWarnings } from "../../../util/base/logger.ts";
import type { Registry } from "../../execution/operations/registry.ts";

/** A retention up to this long is meant to free ids, not to detect repeats, in ms. */
const SHORT_RETENTION_MS = 10_000;
const EXECUTING =
  "a debounced start was dropped, because the run with its workflowId is already executing; pass a queueKey instead of the workflowId to get another run";
const ENDED =
  'a start was dropped, because the run with its workflowId has ended and is still stored; pass ifClosed: "startNew" to get another run';

/** Returns the leader's listener for dropped starts. It warns once for each workflow. */
export function droppedStartWarner(node: {
  readonly logger: Logger;
  readonly registry: Registry;
  readonly retention: { readonly ageMs?: number | undefined };
}): (dropped: StartDroppedEffect) => void {
  const warnings = new OnceWarnings(node.logger);
  return ({ start, endedForMs }) => {
    const { workflowId, workflowName, workflowVersion } = start;
    if (endedForMs === null) {
      // Under another `ifClosed`, the caller wants the work to happen once.
      if (start.debounceMs !== undefined && start.ifClosed === "startNew")
        warnings.warn(workflowName, { workflowId, workflowName }, EXECUTING);
      return;
    }
    // A start does not carry a retention of 0.
    const ownMs =
      start.retentionMs ?? node.registry.get(workflowName, workflowVersion)?.retentionMs;
    const retentionMs = ownMs ?? node.retention.ageMs ?? Infinity;
    if (
      start.ifRunning === "terminateExisting" ||
      retentionMs <= Math.min(endedForMs, SHORT_RETENTION_MS)
    )
      warnings.warn(workflowName, { workflowId, workflowName }, ENDED);
  };
}
