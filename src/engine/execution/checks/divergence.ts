/**
 * Builds the errors that block a run whose function does not do what its history records. They say
 * as much as this node knows about where the function is, because an operator has to find that
 * line.
 */

import { definitionSites } from "../../../api/workflows/definition.ts";
import { NonDeterminismError, NonDurableAwaitError } from "../../../errors/index.ts";
import { AgentSupport } from "../context/agent-support.ts";
import type { ContextHost } from "../context/context-host.ts";
import {
  bundledLocation,
  CALLER_AT,
  captureCallSite,
  describeCallSite,
  describeThrown,
} from "./call-site.ts";

/** What the errors tell about a run. */
export type DivergedRun = Pick<ContextHost, "run" | "call" | "operations" | "events" | "observer">;

/**
 * Returns the value of `ctx.now()` when the function created its newest pending operation; without
 * one, its present value.
 */
export function lastCalledAt({ operations, events }: DivergedRun): number {
  return [...operations.pending()].at(-1)?.calledAt ?? events.now;
}

/** Builds the error for a history event whose operation the function has not created. */
export function divergenceError(
  executor: DivergedRun,
  historyIndex: number,
  expectedKey: string,
  cause?: { readonly error: unknown },
): NonDeterminismError {
  const { run, call, operations, observer } = executor;
  const thrown = cause ?? call.throws?.first;
  const error = new NonDeterminismError({
    workflowId: run.workflowId,
    expectedKey,
    createdKeys: Array.from(operations.pending(), ({ key }) => key),
    historyIndex,
    divergedAt: lastCalledAt(executor),
    definition: `${run.workflowName} version ${run.workflowVersion}`,
    lastCall: observer?.lastCall ?? null,
    thrown: thrown && { ...thrown, ...describeThrown(thrown.error) },
  });
  return AgentSupport.withTools(executor, error, "was changed or removed");
}

/** Builds the error for a function that awaits something that cannot be replayed. */
export function nonDurableAwaitError(executor: DivergedRun): NonDurableAwaitError {
  const { run, operations, observer } = executor;
  const error = new NonDurableAwaitError({
    workflowId: run.workflowId,
    lastKey: operations.lastKey,
    lastCall: observer?.lastCall ?? null,
    definition: `${run.workflowName} version ${run.workflowVersion}`,
    definedAt: definedAt(executor),
  });
  return AgentSupport.withTools(executor, error, "waits in its schema or elsewhere outside a step");
}

/** Returns file, line and column of the workflow's definition. */
export function definedAt({ call }: DivergedRun): string | null {
  const site = definitionSites.get(call.fn) ?? null;
  return bundledLocation(site, 0) ?? describeCallSite(site);
}

const NEXT_CALL = "; its next call on the context is at ";

/**
 * Adds to the error of a foreign await the line at which the function has come back from it. That
 * costs nothing until a run is blocked, so production has it in every turn.
 */
export function addNextCall(error: Error, callee: (...args: never[]) => unknown): void {
  if (!(error instanceof NonDurableAwaitError) || error.message.includes(NEXT_CALL)) return;
  const site = captureCallSite(callee);
  error.message += `${NEXT_CALL}${bundledLocation(site, CALLER_AT) ?? describeCallSite(site)}`;
}
