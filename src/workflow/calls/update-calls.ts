/**
 * UpdateCalls knows who waits on this node for the answer to an update.
 *
 * Invariant: an answer is given from the log only, so everybody who asks gets the same one.
 */
import type { StartedUpdate } from "../../api/service.ts";
import {
  RunEndedError,
  UpdateNotFoundError,
  WorkflowNotRegisteredError,
} from "../../errors/index.ts";
import type { RunEndedEffect } from "../../machine/effects.ts";
import type { RunView } from "../../machine/machine.ts";
import type { Outcome, Update } from "../../model/command.ts";
import { failureOf } from "../../model/failure.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { decodePayload } from "../../model/payload-codec.ts";
import type { RunName } from "../../model/state-keys.ts";
import { invariant } from "../../util/assert.ts";
import { ChurnMap } from "../../util/churn-map.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { StateHost } from "../cache/state-host.ts";
import type { Question } from "../execution/queries.ts";
import type { BoundedCall } from "./bounded-call.ts";
import type { Forwarded } from "./leader-link.ts";
import type { RunReader } from "./run-reader.ts";

/** An update, as its waits know it. */
interface AwaitedUpdate extends StartedUpdate {
  readonly workflowId: string;
  readonly requestId: Uint8Array;
}

interface Wait {
  readonly update: AwaitedUpdate;
  readonly call: BoundedCall<Outcome>;
}

/** The waits for answers of one group. */
export class UpdateCalls {
  readonly #options: { readonly host: StateHost; readonly reader: RunReader };
  /** By workflow id and request id. */
  readonly #waits = new ChurnMap<string, Set<Wait>>();

  constructor(options: { readonly host: StateHost; readonly reader: RunReader }) {
    this.#options = options;
  }

  /** Answers a call, now or when the answer is committed; false when no such update is known here. */
  await(update: AwaitedUpdate, call: BoundedCall<Outcome>): boolean {
    const { host } = this.#options;
    const record = host.machine.updateRequest(update);
    if (record === undefined) return false;
    const run = { workflowId: update.workflowId, runNumber: record.runNumber };
    const { answerSeq } = record;
    if (answerSeq !== undefined) {
      this.#read(run, answerSeq).then(call.resolve.bind(call), call.reject.bind(call));
    } else if (host.machine.findRun(run.workflowId, run.runNumber)?.status === "running") {
      this.#add({ update, call });
    } else call.reject(endedUnder(update));
    return true;
  }

  /** The call waits no more. */
  awaitNoMore(update: AwaitedUpdate, call: BoundedCall<Outcome>): void {
    const waits = this.#waits.get(nameOf(update)) ?? new Set();
    for (const wait of waits) if (wait.call === call) waits.delete(wait);
    if (waits.size === 0) this.#waits.delete(nameOf(update));
  }

  /** An event was appended to the history of a run. */
  eventAppended({ command }: RunEvent): void {
    if (command.type !== "UpdateCompleted") return;
    const waits = this.#waits.get(nameOf(command));
    if (waits === undefined) return;
    this.#waits.delete(nameOf(command));
    for (const { call } of waits) call.resolve(command.outcome);
  }

  /** A run has ended: what it has not answered it never will. */
  runEnded({ run }: RunEndedEffect): void {
    if (this.#waits.size === 0) return;
    this.#checkAgain((update) => update.workflowId === run.workflowId);
  }

  /** The state was replaced by a snapshot. */
  stateLoaded(): void {
    this.#checkAgain(() => true);
  }

  #checkAgain(isMeant: (update: AwaitedUpdate) => boolean): void {
    const waits = Array.from(this.#waits.values(), (some) => [...some]).flat();
    for (const { update, call } of waits) {
      if (!isMeant(update)) continue;
      this.awaitNoMore(update, call);
      if (!this.await(update, call)) call.reject(new UpdateNotFoundError(update));
    }
  }

  #add(wait: Wait): void {
    const name = nameOf(wait.update);
    const others = this.#waits.get(name);
    if (others === undefined) this.#waits.set(name, new Set([wait]));
    else others.add(wait);
  }

  async #read(run: RunName, seq: number): Promise<Outcome> {
    const { host, reader } = this.#options;
    const view = host.machine.findRun(run.workflowId, run.runNumber);
    const command = view && (await reader.events(view, seq)).events[0]?.command;
    invariant(command?.type === "UpdateCompleted", () => `event ${seq} answers no update`);
    return command.outcome;
  }
}

function nameOf({
  workflowId,
  requestId,
}: Pick<AwaitedUpdate, "workflowId" | "requestId">): string {
  return `${Buffer.from(requestId).toString("hex")} ${workflowId}`;
}

function endedUnder({ workflowId, name }: AwaitedUpdate): RunEndedError {
  const call = `the answer to update ${JSON.stringify(name)}`;
  return new RunEndedError({ workflowId, call, status: "ended without it" });
}

// UpdateGate is where updates wait at the leader until their validators have seen what comes before them.
//
// Invariant: of two updates of one workflow id whose handlers have validators the second is validated when the function has consumed the
// first. So no two of them are given the last seat.

/** A run that has not come to rest by then is asked again, by whoever leads. */
const VALIDATION_MS = 5000;

/** What the gate stands on. */
export interface UpdateGateOptions {
  readonly host: StateHost;
  readonly scheduler: Scheduler;
  /** Asks the function of a run, wherever it can be asked. */
  readonly ask: (run: RunView, question: Question, timeoutMs: number) => Promise<Uint8Array>;
}

/** The updates that one leader has been given, by workflow id. */
export class UpdateGate {
  readonly #options: UpdateGateOptions;
  /** The last one in each line; it resolves when the next one's turn has come. */
  readonly #lines = new ChurnMap<string, Promise<void>>();

  constructor(options: UpdateGateOptions) {
    this.#options = options;
  }

  /** Has an update proposed, unless its validator refuses it. */
  async pass(update: Update, propose: () => Promise<Forwarded>): Promise<Forwarded> {
    const leave = await this.#enter(update.workflowId);
    try {
      const found = await this.#validated(update);
      if (found === "late") return { type: "refused" };
      if (found === "free") leave();
      return await propose();
    } catch (error) {
      return { type: "failed", failure: failureOf(error) };
    } finally {
      leave();
    }
  }

  /** Resolves with what lets the next one in. */
  async #enter(workflowId: string): Promise<() => void> {
    const before = this.#lines.get(workflowId);
    let letIn = (): void => {};
    const own = new Promise<void>((resolve) => {
      letIn = resolve;
    });
    this.#lines.set(workflowId, own);
    await before;
    return () => {
      letIn();
      if (this.#lines.get(workflowId) === own) this.#lines.delete(workflowId);
    };
  }

  /** `free`: the next one need not wait for this one. `late`: nobody has answered, or the run is about to continue as new. Rejects with the refusal. */
  async #validated(update: Update): Promise<"free" | "checked" | "late"> {
    const { host, ask } = this.#options;
    try {
      await host.caughtUp();
    } catch {
      return "late";
    }
    const { name, payload: input } = update;
    const run = host.machine.meantRun(update);
    // The state has an answer for these.
    if (run?.status !== "running" || host.machine.requestResult(update) !== undefined)
      return "free";
    const isOther = update.workflowName !== undefined && update.workflowName !== run.workflowName;
    if (isOther) return "free";
    const asked = ask(run, { type: "validation", name, input }, VALIDATION_MS);
    const answer = await this.#inTime(asked);
    if (answer === null || answer.length === 0) return "late";
    return decodePayload(answer, "the answer of a validator") === true ? "checked" : "free";
  }

  /** Null when it takes too long, or nobody has the definition yet. */
  async #inTime(asked: Promise<Uint8Array>): Promise<Uint8Array | null> {
    const { scheduler } = this.#options;
    return new Promise((resolve, reject) => {
      const timer = scheduler.setTimeout(() => {
        resolve(null);
      }, VALIDATION_MS);
      asked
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
