/**
 * The outside world of a program: a service that steps call. It deduplicates by idempotency key,
 * takes virtual time, and writes the ledger.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import {
  defineQueue,
  type Interceptor,
  type Logger,
  NonRetryableError,
  registerType,
  type StepContext,
  type StepOptions,
} from "../../../src/index.ts";
import { type Attempt, Ledger, type RunRef, runName, type Site } from "./ledger.ts";
import type { Failing, Work } from "./program.ts";

/** The queue of steps and runs that are `queued`. */
export const ONE_SLOT = defineQueue({ name: "one slot", concurrency: 1 });

/** The tenant of the request or the attempt in progress. */
export const TENANTS = new AsyncLocalStorage<string | undefined>();

/** A receipt as an instance of a registered class. */
class SealedReceipt {
  readonly #key: string;

  constructor(key: string) {
    this.#key = key;
  }

  toString(): string {
    return this.#key;
  }
}

/** Its text is the idempotency key of the effect. */
export type Receipt = string | SealedReceipt;

/** The warning that names a step of unknown outcome. */
const UNKNOWN_OUTCOME = /outcome.*unknown|unknown.*outcome/;

/** Time in which the abort of an attempt reaches another node. */
const ABORT_DELAY_MS = 2;

interface Clock {
  now(): number;
  sleep(ms: number): Promise<void>;
}

export function attemptsMaxOf({ retries }: Work): number {
  return retries ? 3 : 1;
}

/**
 * The duration of a step or a sleep for an item. The second item is the slowest, so that items
 * overtake in both directions.
 */
export function durationOf({ ms = 0, perItemMs = 0 }: Work, item = 0): number {
  return ms + perItemMs * ((item * 2) % 3);
}

export function stepOptionsOf(work: Work): StepOptions {
  const retry = { maximumAttempts: attemptsMaxOf(work), initialInterval: 100 };
  return {
    ...(work.atMostOnce ? { semantics: "atMostOnce" } : { retry }),
    timeout: work.timeoutMs,
    queue: work.queued && ONE_SLOT,
    runOn: work.onFollower && "others",
  };
}

export class World {
  readonly ledger = new Ledger(() => this.clock.now());
  /** The runtime, once it is open. */
  clock: Clock = { now: () => 0, sleep: async () => {} };
  /**
   * False while histories are replayed at the end: a replay does not know the number of its run.
   */
  isLive = true;
  /** True from the first restart with the new code on. */
  isDeploying = false;
  /** Called when an attempt starts or ends. */
  onCall: () => void = () => {};
  /** The attempts in flight, with their nodes. */
  readonly #running = new Map<Attempt, { nodeId: string; signal: AbortSignal; stop: () => void }>();
  /**
   * Attempts that a leader started in the second before its crash. The log does not have them, so
   * the next leader cannot count them.
   */
  readonly #unrecorded = new Set<Attempt>();
  /** The idempotency keys of the results that have reached a function. */
  readonly #received = new Set<string>();
  #lastFields: Record<string, unknown> = {};

  /** The tenant that each attempt must see; undefined if the program has none. */
  tenant: string | undefined;
  readonly tenancy: Interceptor = {
    metadata: () => ({ tenant: TENANTS.getStore() }),
    step: (step, next) => TENANTS.run(step.metadata["tenant"], next),
  };

  #hasOwnType = false;

  /** Makes receipts instances of a registered class. */
  sealReceipts(): void {
    this.#hasOwnType = true;
    registerType({
      name: "Receipt",
      is: (value) => value instanceof SealedReceipt,
      encode: String,
      decode: (key) => new SealedReceipt(key),
    });
  }

  /** Returns the key in a receipt that has come back from the log. */
  keyIn(receipt: unknown): string {
    if (receipt instanceof SealedReceipt !== this.#hasOwnType)
      this.ledger.violated("a value keeps its class", JSON.stringify(receipt));
    this.#received.add(String(receipt));
    return String(receipt);
  }

  /** Returns the path of the call that made the effect with this idempotency key. */
  makerOf(key: string): string {
    return this.ledger.effects.get(key)?.by.site.path ?? `an unknown call (${key})`;
  }

  /** Notes that what the call `maker` produced has reached the call `receiver`. */
  arrived({ workflowId, runNumber }: RunRef, receiver: string, maker: string): void {
    const { ledger } = this;
    const run = this.isLive ? { workflowId, runNumber } : null;
    if (run !== null) ledger.notesOf(run).makers.set(receiver, maker);
    const isKnown = ledger.mixUps.some((one) => one.receiver === receiver && one.maker === maker);
    if (receiver === maker || isKnown) return;
    ledger.mixUps.push({ run, receiver, maker });
    ledger.write(`${receiver} (${run ? runName(run) : "replay"}) RECEIVES the outcome of ${maker}`);
  }

  /** The logger for the runtime. */
  logger(bound: object = {}): Logger {
    const warn = (fields: object, message: string): void => {
      const { workflowId, runNumber, key } = { ...bound, ...fields } as RunRef & { key?: string };
      if (workflowId === undefined) return;
      this.ledger.write(`log of ${workflowId}#${runNumber}: ${message} ${key ?? ""}`);
      if (key === undefined) return;
      const named = { workflowId, runNumber, operation: key };
      if (UNKNOWN_OUTCOME.test(message)) this.ledger.warned.push(named);
      if (message.startsWith("a fork undoes a saga")) this.ledger.unreached.push(named);
      if (message.startsWith("a fork takes a marker")) this.ledger.replacedBranches.push(named);
      if (message.startsWith("a compensation failed")) this.ledger.failedUndos.push(named);
    };
    return {
      debug: () => {},
      info: (fields) => {
        this.#lastFields = { ...bound, ...fields };
      },
      warn,
      error: warn,
      child: (fields) => this.logger({ ...bound, ...fields }),
    };
  }

  /** Called before a node is killed, or all nodes. */
  crashed(nodeId?: string, isLeader = false): void {
    this.ledger.crashes.push(this.ledger.write(`crash of ${nodeId ?? "all nodes"}`));
    this.ledger.crashesAtMs.push(this.clock.now());
    for (const [attempt, running] of this.#running) {
      if (isLeader && this.clock.now() - attempt.startedAtMs < 1000) this.#unrecorded.add(attempt);
      if (nodeId !== undefined && running.nodeId !== nodeId) continue;
      attempt.lost ??= this.#isOverdue(attempt) ? "timeout" : "crash";
      running.stop();
    }
  }

  /** Makes the effect of a step, and returns its receipt. */
  async perform(site: Site, step: StepContext): Promise<Receipt> {
    const { effects } = this.ledger;
    const { work, item = 0 } = site;
    const { fails, answersLate } = (work.badItem ?? item) === item ? work : ({} as Work);
    const key = step.idempotencyKey;
    const attempt = this.#start(site, step, false);
    if (!effects.has(key)) await this.#wait(attempt, step, durationOf(work, item));
    const isActing =
      effects.has(key) || (attempt.outcome === "running" && !this.#isFailing(attempt, fails));
    if (isActing && work.timeoutMs !== undefined && this.#isFailing(attempt, answersLate)) {
      const at = this.ledger.write(`${describe(attempt)} has acted, and does not answer`);
      if (!effects.has(key)) effects.set(key, { by: attempt, at, undoneBy: [] });
      await this.#wait(attempt, step, work.timeoutMs + 1, true);
    }
    const at = this.#end(attempt, step, effects.has(key) ? undefined : fails);
    if (!effects.has(key)) effects.set(key, { by: attempt, at, undoneBy: [] });
    return this.#hasOwnType ? new SealedReceipt(key) : key;
  }

  /**
   * Makes the effect of a parked step as an operator would, unless it stands. `takeBack` is for a
   * completion that is refused.
   */
  performByHand(key: string): { readonly receipt: Receipt; takeBack(): void } {
    const { attempts, effects } = this.ledger;
    const last = attempts.findLast(({ idempotencyKey }) => idempotencyKey === key);
    const isNew = !effects.has(key);
    if (last === undefined) this.ledger.violated("a parked step shows its key", key);
    else if (isNew) {
      const at = this.ledger.write(`${describe(last)} is done by hand`);
      // Its result arrives later than that of an attempt.
      effects.set(key, { by: { ...last, lost: "timeout" }, at, undoneBy: [] });
    }
    return {
      receipt: this.#hasOwnType ? new SealedReceipt(key) : key,
      takeBack: () => void (isNew && effects.delete(key)),
    };
  }

  /** Undoes the effect with this receipt; without one, whatever stands at the site. */
  async undo(site: Site, step: StepContext, receipt?: string): Promise<void> {
    const attempt = this.#start(site, step, true);
    if (receipt !== undefined && this.makerOf(receipt) !== site.path)
      this.ledger.write(`the undo of ${site.path} has the result of ${this.makerOf(receipt)}`);
    const isRepeat = this.ledger.attempts.some(
      ({ idempotencyKey, outcome }) =>
        idempotencyKey === step.idempotencyKey && outcome === "succeeded",
    );
    if (!isRepeat) await this.#wait(attempt, step, site.work.undoMs);
    this.#end(attempt, step, isRepeat ? undefined : site.work.undoFails);
    for (const [key, { by, undoneBy }] of this.ledger.effects) {
      const isMeant =
        receipt === undefined
          ? by.site.path === site.path && undoneBy.length === 0
          : key === receipt;
      const isKnown = undoneBy.some(({ idempotencyKey }) => idempotencyKey === step.idempotencyKey);
      if (isMeant && !isRepeat && !isKnown) undoneBy.push(attempt);
    }
  }

  #start(site: Site, step: StepContext, isUndo: boolean): Attempt {
    // Only its logger tells a step which operation it belongs to.
    step.logger.info({}, "attempt");
    const { workflowId, runNumber, key } = this.#lastFields as unknown as RunRef & { key: string };
    const attempt: Attempt = {
      site,
      isUndo,
      run: { workflowId, runNumber },
      operation: key,
      idempotencyKey: step.idempotencyKey,
      startedAt: this.ledger.lines.length + 1,
      startedAtMs: this.clock.now(),
      endedAt: Infinity,
      outcome: "running",
      lost: null,
    };
    this.ledger.write(`${describe(attempt)} starts`);
    this.ledger.attempts.push(attempt);
    if (
      !isUndo &&
      this.#received.has(step.idempotencyKey) &&
      this.makerOf(step.idempotencyKey) === site.path
    )
      this.ledger.violated("a step is called once", `${site.path} after its result had arrived`);
    if (TENANTS.getStore() !== this.tenant) {
      this.ledger.violated("a step sees its tenant", `${site.path}: ${TENANTS.getStore()}`);
    }
    for (const [other, { signal, nodeId }] of this.#running) {
      if (this.#unrecorded.has(other)) continue;
      // An attempt that is aborted or lost gives up its slot, even if it goes on.
      if (!site.work.queued || !other.site.work.queued || other.lost !== null || signal.aborted)
        continue;
      const check = (): void => {
        if (!signal.aborted)
          this.ledger.violated("a queue keeps its limit", `${site.path} beside ${other.site.path}`);
      };
      if (nodeId === step.nodeId) check();
      else this.clock.sleep(ABORT_DELAY_MS).then(check, check);
    }
    this.onCall();
    return attempt;
  }

  async #wait(
    attempt: Attempt,
    { abortSignal, nodeId }: StepContext,
    ms = 0,
    ignoresAbort = attempt.site.work.ignoresAbort,
  ): Promise<void> {
    if (ms === 0) return;
    await new Promise<void>((resolve, reject) => {
      const stop = (): void => {
        if (ignoresAbort || attempt.outcome !== "running") return;
        attempt.outcome = "aborted";
        resolve();
      };
      this.#running.set(attempt, { nodeId, signal: abortSignal, stop });
      abortSignal.addEventListener("abort", stop);
      this.clock.sleep(ms).then(resolve, reject);
    });
    this.#running.delete(attempt);
  }

  /** Returns the position of the end. @throws {Error} unless the attempt succeeds. */
  #end(attempt: Attempt, { abortSignal }: StepContext, fails: Failing | undefined): number {
    const code = (abortSignal.reason as { code?: string } | undefined)?.code;
    // The signal of a cancelled attempt has fired before its timeout.
    if (code === "ERR_STEP_TIMEOUT" || this.#isOverdue(attempt)) attempt.lost ??= "timeout";
    if (code === "ERR_NOT_LEADER") attempt.lost ??= "crash";
    if (attempt.outcome === "running")
      attempt.outcome = this.#isFailing(attempt, fails) ? "failed" : "succeeded";
    const late = attempt.lost === null ? "" : ` after a ${attempt.lost}`;
    attempt.endedAt = this.ledger.write(`${describe(attempt)} ${attempt.outcome}${late}`);
    this.onCall();
    if (attempt.outcome === "aborted")
      throw abortSignal.reason ?? new Error("the process has died");
    const Failure = attempt.site.work.final && !attempt.isUndo ? NonRetryableError : Error;
    if (attempt.outcome === "failed") throw new Failure(`${attempt.site.path} has failed`);
    return attempt.endedAt;
  }

  #isOverdue({ site, startedAtMs }: Attempt): boolean {
    return this.clock.now() >= startedAtMs + (site.work.timeoutMs ?? Infinity);
  }

  #isFailing(attempt: Attempt, fails: Failing | undefined): boolean {
    const { attempts, forks, mendedAtMs } = this.ledger;
    if (fails === "untilFork")
      return Math.min(mendedAtMs, forks[0]?.atMs ?? Infinity) > attempt.startedAtMs;
    if (fails !== "once") return fails === "always";
    const first = attempts.find(
      ({ site, isUndo }) => site.path === attempt.site.path && isUndo === attempt.isUndo,
    );
    return first === attempt;
  }
}

function describe({ site, isUndo, run, operation, idempotencyKey }: Attempt): string {
  return `${isUndo ? "undo of " : ""}${site.path} (${runName(run)} ${operation}, key ${idempotencyKey.slice(3, 7)})`;
}
