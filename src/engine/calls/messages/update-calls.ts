/**
 * UpdateCalls sends updates from this node and waits for their results. UpdateGate validates
 * updates on the leader: an update's handler may have a *validator*, which can refuse the update
 * before anything is written.
 *
 * Invariant: a result comes only from the log, so all callers get the same one.
 */

import type {
  CallBounds,
  RunTarget,
  StartedUpdate,
  UpdateRequest,
  WaitBounds,
} from "../../../api/clients/service.ts";
import {
  RunEndedError,
  UpdateNotFoundError,
  WaitTimeoutError,
  WorkflowNotRegisteredError,
} from "../../../errors/index.ts";
import type { RunEndedEffect } from "../../../machine/base/effects.ts";
import { decideStart, mustAwaitEnd } from "../../../machine/base/start-policy.ts";
import { mixed } from "../../../machine/forks/forks.ts";
import { firstMessage } from "../../../model/commands/call-commands.ts";
import {
  type Command,
  encodeCommand,
  type Outcome,
  type RunStart,
  type Update,
  type UpdateCompleted,
} from "../../../model/commands/command.ts";
import { failureOf } from "../../../model/failures/failure.ts";
import { RUN_FLAGS } from "../../../model/runs/run-record.ts";
import type { RunName } from "../../../model/state/state-keys.ts";
import { decodePayload } from "../../../model/values/payload-codec.ts";
import { invariant } from "../../../util/base/assert.ts";
import { ChurnMap } from "../../../util/collections/churn-map.ts";
import { updateRequestId } from "../../execution/context/send-ids.ts";
import type { BoundedCall } from "../base/bounded-call.ts";
import type { Forwarded } from "../base/leader-link.ts";
import { subscribe } from "../base/run-waits.ts";
import type { CallContext } from "../call-context.ts";
import { FETCH_MS_MIN } from "../reads/history-reader.ts";

/** Identifies the update that a call waits for. */
interface AwaitedUpdate extends StartedUpdate {
  readonly workflowId: string;
  readonly requestId: Uint8Array;
}

interface Wait {
  readonly update: AwaitedUpdate;
  readonly call: BoundedCall<Outcome>;
}

/**
 * The caller's side of an update: `start` gets it accepted, and `outcome` waits for its handler's
 * result, on any node.
 */
export class UpdateCalls {
  readonly #context: CallContext;
  /** The calls that wait for an update's result, by workflow id and request id (`nameOf`). */
  readonly #waits = new ChurnMap<string, Set<Wait>>();

  constructor(context: CallContext) {
    this.#context = context;
  }

  /**
   * Resolves when the run has accepted the update. The request id is derived from the update id, by
   * which `outcome` finds it again.
   */
  async start(
    target: RunTarget,
    request: UpdateRequest,
    bounds: CallBounds,
  ): Promise<StartedUpdate> {
    const { historyLimits } = this.#context.parts;
    const { name, input: payload } = request;
    const updateId =
      request.updateId ?? Buffer.from(this.#context.requestId(bounds)).toString("hex");
    const requestId = updateRequestId({ name, updateId });
    const keepId = request.updateId !== null;
    const message = { requestId, name, payload, ...historyLimits, keepId };
    await this.#context.proposeToRun(
      { type: "Update", ...target, ...message },
      { name: `update ${JSON.stringify(name)}`, target, needsRunning: true },
      bounds,
    );
    return { name, updateId };
  }

  /** Resolves with what the handler of an accepted update has returned or thrown. */
  outcome(workflowId: string, update: StartedUpdate, bounds: WaitBounds): Promise<Outcome> {
    const awaited = { ...update, workflowId, requestId: updateRequestId(update) };
    return this.#context.wait<Outcome>(bounds, (call) => {
      if (!this.#await(awaited, call)) {
        // Catch up with the majority before reporting that the update does not exist.
        this.#context.whenCaughtUp(call, () => {
          if (!this.#await(awaited, call)) call.reject(new UpdateNotFoundError(awaited));
        });
      }
      return {
        timedOut: () => new WaitTimeoutError({ workflowId, timeoutMs: bounds.timeoutMs ?? 0 }),
        ended: () => {
          this.#awaitNoMore(awaited, call);
        },
      };
    });
  }

  /**
   * Settles a call, now or when the result is committed. Returns false if this node knows no such
   * update.
   */
  #await(update: AwaitedUpdate, call: BoundedCall<Outcome>, isCaughtUp = false): boolean {
    const { applyLoop } = this.#context.parts;
    const { workflowId } = update;
    const record = applyLoop.machine.updateRequest(update);
    if (record === undefined) return false;
    const { runNumber, answerSeq, heldBy } = record;
    const run = applyLoop.machine.findRun(workflowId, runNumber);
    if (run === undefined && heldBy !== undefined) {
      // The run that answered has been deleted, but the request is retained with its fork (the
      // stored field `heldBy`). The fork has handled the update again under a derived id, so use
      // that result.
      const fork = applyLoop.machine.findRun(workflowId, heldBy);
      const requestId = fork && mixed(update.requestId, fork.runId);
      return requestId !== undefined && this.#await({ ...update, requestId }, call, isCaughtUp);
    }
    const isRunning = run?.status === "running";
    const isCutShort = !isRunning && (answerSeq === undefined || run?.cancelRequested === true);
    if (!isCaughtUp && (isCutShort || record.outcome !== "done")) {
      // An update that was refused or left unhandled may be sent again with its id. That may have
      // happened through another node, so catch up before reporting the old outcome.
      const again = (): void => {
        if (!call.isOver && !this.#await(update, call, true))
          call.reject(endedWithoutResult(update));
      };
      applyLoop.caughtUp().then(again, again).catch(call.reject.bind(call));
    } else if (answerSeq !== undefined) {
      if (run?.stub !== undefined) call.extend(FETCH_MS_MIN);
      this.#read({ workflowId, runNumber }, answerSeq).then(
        call.resolve.bind(call),
        call.reject.bind(call),
      );
    } else if (isRunning) subscribe(this.#waits, nameOf(update), { update, call });
    else call.reject(endedWithoutResult(update));
    return true;
  }

  #awaitNoMore(update: AwaitedUpdate, call: BoundedCall<Outcome>): void {
    const waits = this.#waits.get(nameOf(update)) ?? new Set();
    for (const wait of waits) if (wait.call === call) waits.delete(wait);
    if (waits.size === 0) this.#waits.delete(nameOf(update));
  }

  /** Answers the calls that wait for an update, once its result is in the state. */
  completed(command: UpdateCompleted): void {
    const waits = this.#waits.get(nameOf(command));
    if (waits === undefined) return;
    this.#waits.delete(nameOf(command));
    for (const { call } of waits) call.resolve(command.outcome);
  }

  /** Called when a run has ended: its unanswered updates will never get a result. */
  runEnded({ run }: RunEndedEffect): void {
    if (this.#waits.size === 0) return;
    this.#checkAgain((update) => update.workflowId === run.workflowId);
  }

  /**
   * Checks all waits again after a snapshot, which may contain results that were never reported as
   * events.
   */
  stateLoaded(): void {
    this.#checkAgain(() => true);
  }

  #checkAgain(matches: (update: AwaitedUpdate) => boolean): void {
    const waits = Array.from(this.#waits.values(), (some) => [...some]).flat();
    for (const { update, call } of waits) {
      if (!matches(update)) continue;
      this.#awaitNoMore(update, call);
      if (!this.#await(update, call)) call.reject(new UpdateNotFoundError(update));
    }
  }

  async #read(run: RunName, seq: number): Promise<Outcome> {
    const { applyLoop, reader } = this.#context.parts;
    const view = applyLoop.machine.findRun(run.workflowId, run.runNumber);
    const command = view && (await reader.history.fetchEvent(view, seq))?.command;
    invariant(command?.type === "UpdateCompleted", () => `event ${seq} is not an update result`);
    return command.outcome;
  }
}

function nameOf({
  workflowId,
  requestId,
}: Pick<AwaitedUpdate, "workflowId" | "requestId">): string {
  return `${Buffer.from(requestId).toString("hex")} ${workflowId}`;
}

function endedWithoutResult({ workflowId, name }: AwaitedUpdate): RunEndedError {
  const call = `the answer to update ${JSON.stringify(name)}`;
  return new RunEndedError({ workflowId, call, status: "ended without it" });
}

/**
 * True for an update, and for a start that carries one. The leader must pass both through the
 * UpdateGate.
 */
export function hasUpdate(
  call: Command,
): call is Update | (RunStart & Required<Pick<RunStart, "update">>) {
  return call.type === "Update" || (call.type === "RunStart" && call.update !== undefined);
}

/** Validation timeout in ms. After it the update is retried, at the current leader. */
const VALIDATION_MS = 5000;
/**
 * A number that no run has. An update that is addressed to it is certain to be refused by apply.
 */
const NO_RUN = Number.MAX_SAFE_INTEGER;

/**
 * The gate's permission to propose an update, with the fields to change first, such as an input
 * that a schema has transformed.
 */
interface Passed<Call = Update> {
  /**
   * True if the next update may enter the gate before this one is committed, for example because
   * this one has no validator.
   */
  readonly isFree: boolean;
  readonly changes?: Partial<Call> | undefined;
  /**
   * Set if the update is not validated because its sender's id is taken. A refusal may free that id
   * before the repeat is applied.
   */
  readonly isRepeat?: true | undefined;
}

/**
 * UpdateGate queues updates on the leader until their validators can see the updates before them.
 *
 * Invariant: of two updates with validators for one workflow id, the second is validated only after
 * the function has consumed the first. So two conflicting updates cannot both be accepted.
 */
export class UpdateGate {
  readonly #context: CallContext;
  /**
   * For each workflow id, a promise that resolves when the last update in its queue leaves the
   * gate.
   */
  readonly #tails = new ChurnMap<string, Promise<void>>();

  constructor(context: CallContext) {
    this.#context = context;
  }

  /** Proposes an update, unless its validator refuses it. */
  async pass(
    call: Update | RunStart,
    propose: (changed?: Uint8Array) => Promise<Forwarded>,
  ): Promise<Forwarded> {
    const leave = await this.#enter(call.workflowId);
    try {
      if (!(await this.#catchUp())) return { type: "refused" };
      const passed = await (call.type === "Update" ? this.#validated(call) : this.#ofStart(call));
      if (passed === null) return { type: "refused" };
      const { isFree, changes, isRepeat } = passed;
      if (isRepeat) return { type: "applied", index: this.#context.parts.applyLoop.appliedIndex };
      if (isFree) leave();
      return await propose(changes && encodeCommand({ ...call, ...changes } as Command));
    } catch (error) {
      return { type: "failed", failure: failureOf(error) };
    } finally {
      leave();
    }
  }

  /** Waits for the previous update. Resolves with a function that lets the next one enter. */
  async #enter(workflowId: string): Promise<() => void> {
    const before = this.#tails.get(workflowId);
    const { promise: own, resolve: release } = Promise.withResolvers<void>();
    this.#tails.set(workflowId, own);
    await before;
    return () => {
      release();
      if (this.#tails.get(workflowId) === own) this.#tails.delete(workflowId);
    };
  }

  async #catchUp(): Promise<boolean> {
    return this.#context.parts.applyLoop.caughtUp().then(
      () => true,
      () => false,
    );
  }

  /** Validates the update of a start against the run that will get it, if that exists already. */
  async #ofStart(start: RunStart): Promise<Passed<RunStart> | null> {
    const { machine } = this.#context.parts.applyLoop;
    const message = firstMessage(start);
    invariant(start.update !== undefined && message?.type === "Update", "the start has no update");
    const { sent = message.payload, ...update } = start.update;
    const run = machine.findRun(start.workflowId);
    const first = machine.requestResult(start);
    const isRepeat = first?.type === "start" && first.outcome !== "closing";
    if (isRepeat || run?.status !== "running" || decideStart(start, run) !== "existing")
      return { isFree: false, changes: { update } };
    // The run is ending, so there is nothing to validate: apply refuses the start, and the caller
    // repeats it after the run's end.
    if (run.flags & RUN_FLAGS.closing || mustAwaitEnd(start, machine.activeRun(run.workflowId)))
      return { isFree: true, changes: { update } };
    const passed = await this.#validated({ ...message, payload: sent }).catch((error: unknown) => {
      // The run's function has just ended. Null makes the caller retry, so that the next run gets
      // the update.
      if (error instanceof RunEndedError) return null;
      throw error;
    });
    if (passed === null) return null;
    if (passed.isRepeat) return { isFree: true, changes: { update } };
    const { payload = sent, isUnvalidated = false } = passed.changes ?? {};
    const validatedBy = isUnvalidated ? undefined : run.runNumber;
    return { isFree: passed.isFree, changes: { update: { ...update, payload, validatedBy } } };
  }

  /**
   * Validates an update, and rejects if it is refused. Returns null, so that the caller retries, if
   * no node answered or the run is not ready.
   */
  async #validated(update: Update): Promise<Passed | null> {
    const { applyLoop } = this.#context.parts;
    const { name, payload: input } = update;
    const run = applyLoop.machine.targetRun(update);
    const isOther = update.workflowName !== undefined && update.workflowName !== run?.workflowName;
    // Apply refuses an update without a matching active run. Pin its run number, or a run that
    // starts meanwhile would get it unvalidated.
    if (run?.status !== "running" || isOther) {
      return { isFree: true, changes: { runNumber: run?.runNumber ?? NO_RUN, follow: undefined } };
    }
    // A repeat needs no validation, because apply answers it with the first result. The exception
    // is a refused update with an id of the sender's (`keepId`), which counts as new.
    const first = applyLoop.machine.requestResult(update);
    if (first?.type === "call" && (first.outcome === "done" || update.keepId !== true)) {
      return { isFree: true, isRepeat: update.keepId || undefined };
    }
    const question = { type: "validation", name, input } as const;
    const response = this.#context.queries.queryRun(run, question, VALIDATION_MS);
    const answer = await this.#withTimeout(response);
    if (answer === null || answer.length === 0) return null;
    const decoded = decodePayload(answer, "the answer of a validator");
    const [found, payload] = (Array.isArray(decoded) ? decoded : [decoded]) as [
      unknown,
      Uint8Array?,
    ];
    const changes = payload && { payload };
    if (found === "early") return { isFree: false, changes: { ...changes, isUnvalidated: true } };
    return { isFree: found !== true, changes };
  }

  /** Resolves with null on timeout, or if no node has the definition yet. */
  async #withTimeout(response: Promise<Uint8Array>): Promise<Uint8Array | null> {
    const { scheduler } = this.#context.parts;
    return new Promise((resolve, reject) => {
      const timer = scheduler.setTimeout(() => {
        resolve(null);
      }, VALIDATION_MS);
      response
        .then(resolve, (error: unknown) => {
          if (error instanceof WorkflowNotRegisteredError) resolve(null);
          else reject(error);
        })
        .finally(() => {
          scheduler.clearTimeout(timer);
        });
    });
  }
}
