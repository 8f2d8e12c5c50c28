/**
 * Starts that may meet a run that is ending. Apply answers `closing` and changes nothing; the start is repeated after that run's end, and
 * creates the next run. If the end does not come in time, the last attempt is made without `awaitsEnd`, and so goes to the ending run.
 */
import type { CallBounds } from "../../api/service.ts";
import { WaitTimeoutError, WorkflowNotFoundError } from "../../errors/index.ts";
import type { CommandResult } from "../../machine/effects.ts";
import type { RunStart } from "../../model/commands/command.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import type { RunExecutor } from "../execution/executor.ts";
import type { QueryCalls, QueryCallsOptions } from "./query-calls.ts";

export interface StartWaitOptions extends QueryCallsOptions {
  readonly queries: QueryCalls;
  /** Resolves when a run has ended. */
  readonly ended: (run: RunName, bounds: CallBounds) => Promise<unknown>;
}

/** Time that the last attempt gets, in ms; at most half of the call's. */
const LAST_ATTEMPT_MS = 1000;
/** Range of the interval at which a waiting start checks the ending run, in ms. */
const [CHECK_MS_MIN, CHECK_MS_MAX] = [20, 500];
/** Monotonic time from which the leader is asked again to load a run, however many starts wait for it. */
const nextLoads = new WeakMap<object, number>();
const NOT_ENDED =
  "the run is ending, but has not ended in time for a start; the start goes to this run, which may not handle it";

/** True if a start has a signal, or asks for a new run after a cancelled one. */
export function wantsLiveRun({ signal, ifClosed }: RunStart): boolean {
  return signal !== undefined || ifClosed === "startNew" || ifClosed === "startNewIfFailed";
}

/** Proposes a start until no ending run is in its way, or its time is over. */
export async function startOrJoin(
  start: RunStart,
  bounds: CallBounds,
  propose: (start: RunStart, left: CallBounds) => Promise<CommandResult>,
  options: StartWaitOptions,
): Promise<CommandResult> {
  const until = options.scheduler.now() + bounds.timeoutMs;
  const left = (reserveMs = 0): CallBounds => ({
    ...bounds,
    timeoutMs: Math.max(0, until - reserveMs - options.scheduler.now()),
  });
  let request = { ...start, awaitsEnd: wantsLiveRun(start) };
  for (;;) {
    const result = await propose(request, left());
    if (result.type !== "start" || result.outcome !== "closing") return result;
    const run = { workflowId: result.workflowId ?? start.workflowId, runNumber: result.runNumber };
    const reserveMs = request.awaitsEnd ? Math.min(LAST_ATTEMPT_MS, bounds.timeoutMs / 2) : 0;
    const isOwn = request.awaitsEnd && isWithin(bounds.caller, run, options);
    if (!isOwn && (await waitForEnd(run, request, left(reserveMs), options))) continue;
    if (!request.awaitsEnd) return result;
    request = { ...start, awaitsEnd: false };
  }
}

/** True if the caller is `run` or a descendant, so that `run` may be waiting for it. */
function isWithin(caller: RunName | undefined, run: RunName, options: StartWaitOptions): boolean {
  // An id can be used again, so parents may form a cycle.
  for (const seen = new Set<string>(); caller !== undefined && !seen.has(caller.workflowId); ) {
    if (seen.add(caller.workflowId).has(run.workflowId)) return true;
    const found = options.applyLoop.machine.findRun(caller.workflowId);
    const start = found && options.reader.eventAt(found, 0)?.command;
    caller = start?.type === "RunStart" ? start.parent : undefined;
  }
  return false;
}

/** Returns true once the start should be repeated as it is, and false if it must stop waiting. */
async function waitForEnd(
  run: RunName,
  start: RunStart,
  bounds: CallBounds,
  { applyLoop, engine, queries, scheduler, logger, ended }: StartWaitOptions,
): Promise<boolean> {
  const [from, { machineTime }] = [scheduler.now(), applyLoop.machine];
  const end = ended(run, bounds).then(
    () => "ended",
    (error: unknown) => {
      if (error instanceof WaitTimeoutError) return "late";
      if (error instanceof WorkflowNotFoundError) return "ended";
      throw error;
    },
  );
  const check = (executor: RunExecutor): string | null => {
    if (start.awaitsEnd !== true) return null;
    if (start.signal && executor.signals.isAwaited(start.signal.name)) return "awaited";
    return isStepAtRisk(executor, machineTime, scheduler.now() - from) ? "late" : null;
  };
  let found: string | null = null;
  while (found === null) {
    const delayMs = Math.min(CHECK_MS_MIN + (scheduler.now() - from) / 4, CHECK_MS_MAX);
    found = await new Promise<string | null>((resolve, reject) => {
      const timer = scheduler.setTimeout(() => resolve(null), Math.ceil(delayMs));
      void end.then(resolve, reject).finally(() => scheduler.clearTimeout(timer));
    });
    if (found !== null) break;
    // The caller may have repeated the request at another node.
    const result = applyLoop.machine.requestResult(start);
    if (result?.type === "start" && result.outcome !== "closing") return true;
    // A query loads the run, which could otherwise wait for room in the leader's cache.
    const remote = applyLoop.term === null && applyLoop.machine.activeRun(run.workflowId);
    if (remote && scheduler.now() >= (nextLoads.get(remote) ?? 0)) {
      nextLoads.set(remote, scheduler.now() + CHECK_MS_MAX);
      queries.nodeThatReplays(run, CHECK_MS_MAX).catch(() => null);
    }
    const checked = engine.query(run, check).then(async (response) => {
      await engine.afterTurn();
      return response.type === "answered" ? response.answer : null;
    });
    found = await Promise.race([end, checked]);
  }
  if (found === "late" && start.awaitsEnd === true) logger.warn({ ...run }, NOT_ENDED);
  return found === "ended";
}

/** True if a step that was running at machine time `since` could time out. It may be the caller, through a client other than its own. */
function isStepAtRisk(executor: RunExecutor, since: number, waitedMs: number): boolean {
  return [...executor.pending()].some(({ key, work, calledAt }) => {
    if (work.type !== "step" || (executor.run.pending(key)?.deadline ?? calledAt) > since)
      return false;
    const { timeoutMs, totalTimeoutMs, heartbeatTimeoutMs } = work.settings;
    return [timeoutMs, totalTimeoutMs, heartbeatTimeoutMs].some((ms) => ms && waitedMs >= ms / 2);
  });
}
