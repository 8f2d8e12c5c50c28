/** Settling a promise from outside of a workflow. */
import type { CallBounds } from "../../api/service.ts";
import { PromiseNotFoundError } from "../../errors/index.ts";
import type { CallCommand, Outcome } from "../../model/commands/command.ts";
import type { IdSource } from "../../util/ids.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { ApplyLoop } from "../apply/apply-loop.ts";
import {
  isPromiseRetained,
  type NamedPromise,
  parsePromiseId,
} from "../execution/context/promises.ts";
import type { CallOfRun } from "./call-answers.ts";

/** Dependencies of `settlePromise`. */
export interface PromiseCallOptions {
  readonly scheduler: Scheduler;
  readonly applyLoop: ApplyLoop;
  readonly ids: IdSource;
  /** Resolves when everything acknowledged before is applied here. */
  readonly caughtUp: () => Promise<void>;
  /** Applies the promise's schema. */
  readonly check: (promise: NamedPromise, outcome: Outcome) => Promise<Outcome>;
  readonly callRun: (
    command: CallCommand,
    called: Omit<CallOfRun, "limits">,
    bounds: CallBounds,
  ) => Promise<void>;
}

/**
 * Settles a promise.
 * @throws {InvalidArgumentError}
 * @throws {PromiseNotFoundError}
 * @throws {PromiseSettledError}
 * @throws {RunEndedError}
 * @throws {ValidationError}
 */
export async function settlePromise(
  { promiseId, outcome: sent }: { readonly promiseId: string; readonly outcome: Outcome },
  bounds: CallBounds,
  { scheduler, applyLoop, ids, caughtUp, check, callRun }: PromiseCallOptions,
): Promise<void> {
  const promise = parsePromiseId(promiseId, "the id of the promise");
  const from = scheduler.now();
  // This node may not know the run yet.
  if (!isPromiseRetained(promise, applyLoop.overlay)) await caughtUp();
  if (!isPromiseRetained(promise, applyLoop.overlay)) throw new PromiseNotFoundError();
  const { key, workflowId, runNumber } = promise;
  const target = { workflowId, runNumber };
  const requestId = bounds.requestId ?? ids.id16();
  const request = { type: "PromiseSettled", ...target, requestId } as const;
  // A repeat gets its first answer, whatever has become of the run.
  const unlessRepeated = (error: unknown): Outcome => {
    if (applyLoop.machine.requestResult(request) === undefined) throw error;
    return sent;
  };
  const outcome = promise.hasSchema ? await check(promise, sent).catch(unlessRepeated) : sent;
  await callRun(
    { ...request, key, outcome },
    { name: `settlement of ${key}`, target, needsRunning: true, promiseKey: key },
    { ...bounds, timeoutMs: bounds.timeoutMs - (scheduler.now() - from) },
  );
}
