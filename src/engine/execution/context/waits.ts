/**
 * Sleeps, waits for signals and for conditions on local state, and registration of signal handlers.
 */

import { types } from "node:util";
import { optionsObject } from "../../../api/options.ts";
import type { SignalHandler } from "../../../api/workflows/context.ts";
import { InvalidArgumentError, SecondWaitError } from "../../../errors/index.ts";
import { assertWellFormed, SCHEDULE_WORKFLOW } from "../../../model/base/names.ts";
import type { Signal, TimerSet, Update } from "../../../model/commands/command.ts";
import { decodePayload } from "../../../model/values/payload-codec.ts";
import type { Duration } from "../../../util/text/duration.ts";
import type { EventPosition, ReceivedSignal } from "../messages/signals.ts";
import { callHandler, messagesOf } from "../messages/unhandled.ts";
import { NEVER, Operation, type OperationWork } from "../operations/operation.ts";
import {
  hasListener,
  isAwaited,
  suppressUnhandled,
  trackUnder,
  whenObservedAgain,
} from "../operations/promise-listeners.ts";
import { countedAs, handlersAround, type Scope } from "../operations/scope.ts";
import type { ContextHost } from "./context-host.ts";
import {
  assertFunction,
  checkBoolean,
  type ScopeOperations,
  waitWork,
} from "./scope-operations.ts";
import { waitEnded } from "./wait-times.ts";

/** Options of `ctx.condition`. */
export interface ConditionOptions {
  readonly name?: string | undefined;
  readonly timeout?: Duration | undefined;
}

/**
 * Implements `ctx.condition`. A predicate that already holds needs no operation, but takes its
 * number, so that later keys stay the same.
 */
export function waitForCondition(
  calls: ScopeOperations,
  predicate: () => boolean,
  options: ConditionOptions | undefined,
): Promise<boolean> {
  const { executor, scope } = calls;
  assertFunction(predicate, "ctx.condition: predicate");
  const known = ["timeout", "name"];
  const { name = "condition", timeout } = optionsObject("ctx.condition: options", options, {
    known,
  });
  assertWellFormed(name, "ctx.condition: options.name");
  const work = conditionWork(executor, timeout === undefined ? undefined : { timeout });
  if (executor.state === "dropped") return NEVER;
  if (scope.cancelledBy === null) {
    const answer = executor.evaluate(predicate);
    if (answer.type !== "open") {
      scope.count("condition");
      executor.useWorkWatch().created(null);
      const settled =
        answer.type === "holds"
          ? Promise.resolve(true)
          : suppressUnhandled(Promise.reject(answer.error));
      return trackUnder(executor.call.rules, settled);
    }
  }
  const hooks = { fired: () => false, settled: (wait: Operation) => waitEnded(executor, wait) };
  const operation = calls.create("condition", { name, work, hooks });
  executor.conditions.add(operation, predicate);
  executor.continuation.waitStarted();
  return operation.promise as Promise<boolean>;
}

/**
 * Returns the leader's work for a condition. A timeout normally counts from when the leader sets
 * its timer, which an outage can delay. The built-in schedule workflow must wake at a fixed time,
 * so its timeout becomes a deadline.
 */
function conditionWork(
  executor: ContextHost,
  options: { timeout: Duration } | undefined,
): OperationWork {
  const { run, events } = executor;
  const work = waitWork(executor, "ctx.condition", options);
  if (run.workflowName !== SCHEDULE_WORKFLOW || work.type !== "timer") return work;
  if (!("durationMs" in work.due)) return work;
  return { ...work, due: { deadlineMs: Math.ceil(events.now + work.due.durationMs) } };
}

/** Implements `ctx.sleep` and `ctx.sleepUntil`. */
export function sleep(calls: ScopeOperations, due: TimerSet["due"]): Promise<void> {
  const hooks = { settled: (wait: Operation) => waitEnded(calls.executor, wait) };
  const work = { type: "timer", due, call: "ctx.sleep" } as const;
  const operation = calls.create("sleep", { name: "sleep", work, hooks });
  return operation.promise as Promise<void>;
}

/**
 * Implements `ctx.waitForSignal`. Resolves with the signal's payload, or with undefined after the
 * timeout.
 */
export function waitForSignal<P>(
  calls: ScopeOperations,
  name: string,
  options: { timeout: Duration } | undefined,
): Promise<P | undefined> {
  const { executor, scope } = calls;
  assertWellFormed(name, "ctx.waitForSignal: name");
  const work = waitWork(executor, "ctx.waitForSignal", options);
  const { signals } = executor;
  signals.checkWait(name);
  if (isSecondWait(calls, name)) {
    const location = executor.locateCall()();
    const { workflowName } = executor.run;
    executor.blockAfterTurn(new SecondWaitError({ workflowName, signalName: name, location }));
  }
  const base = countedAs("signal", name);
  const isEarly = !executor.call.rules.tracksAllRaces;
  const buffered = isEarly && scope.cancelledBy === null ? signals.take(name) : undefined;
  if (buffered !== undefined) {
    scope.count(base);
    const taken = executor.decode<P>(() => decodePayload(buffered.payload, `signal ${name}`));
    return trackUnder(executor.call.rules, taken);
  }
  // Any pending operation may be put in a `Promise.race` with this wait. Track their listeners, to
  // notice when the wait has lost and must not consume a signal.
  if (!signals.hasOpenWait) executor.operations.trackPending(executor.call.rules);
  const settled = (wait: Operation): void => {
    signals.waitSettled(wait);
    waitEnded(executor, wait);
  };
  const operation = calls.create(base, { name, work, hooks: { settled } });
  if (!operation.isSettled) {
    signals.wait(name, operation);
    executor.continuation.waitStarted();
    if (!isEarly && signals.hasBuffered(name)) void takeBuffered(executor);
    // A wait that has lost a race is skipped by signals. If it is awaited again, give it one that
    // was buffered meanwhile.
    whenObservedAgain(operation.promise, () => {
      signals.waitResumed(operation);
      const missed = executor.isActing() && !operation.isSettled ? signals.take(name) : undefined;
      if (missed !== undefined) settleWait(executor, operation, missed);
    });
  }
  return operation.promise as Promise<P | undefined>;
}

/**
 * True if an earlier wait would take the signal that a new one is meant to get. It has probably
 * lost a race from inside an `async` function, which the function's listener on it hides.
 */
function isSecondWait({ executor, scope }: ScopeOperations, name: string): boolean {
  const earlier = executor.call.rules.blocksSecondWait
    ? executor.signals.lastWait(name)
    : undefined;
  // Waits of one turn belong together, and one that nothing awaits yet has been in no race.
  if (earlier === undefined || earlier.turnSeq === executor.consumedThrough) return false;
  if (!isAwaited(earlier.promise) || scope.cancelledBy !== null) return false;
  // Two calls of a handler may each wait on the function's context.
  if (earlier.scope === scope) return executor.signals.running < 2 || handlersAround(scope) > 0;
  const [before, own] = [new Set(earlier.scope.chain()), new Set(scope.chain())];
  const left = [...before.difference(own)].map(({ call }) => call);
  if (left.some((call) => call?.result && !hasListener(call.result))) return true;
  // A function of the user's may hide that race too. The same scope is then opened once more.
  const [first, next] = [left.at(-1), [...own.difference(before)].at(-1)?.call];
  return !!first && first.name === next?.name && next.turnSeq > earlier.turnSeq;
}

/**
 * Passes buffered signals to waits, oldest first. Each gets a turn of its own: settling one wait
 * may decide a `Promise.race`, and the losing waits must not consume a signal.
 */
export async function takeBuffered(executor: ContextHost): Promise<void> {
  const { signals, conditions, operations } = executor;
  if (signals.isTaking) return;
  signals.isTaking = true;
  for (;;) {
    await conditions.drained(operations.root);
    const taken = signals.takeOldest();
    if (taken === null) break;
    settleWait(executor, taken.wait, taken.signal);
  }
  signals.isTaking = false;
}

/** Passes a signal or an update to its handler or to a pending wait. */
export function deliverMessage(
  executor: ContextHost,
  message: Signal | Update,
  place: EventPosition,
): void {
  if (message.type === "Update") {
    executor.signals.receiveUpdate(message, place);
    return;
  }
  const wait = executor.signals.receive(message, place);
  if (wait === null) return;
  const { name, payload, keepId, withStart } = message;
  settleWait(executor, wait, { name, payload, keepId, withStart, ...place });
}

function settleWait(
  executor: ContextHost,
  wait: Operation,
  signal: Pick<ReceivedSignal, "name" | "payload" | "keepId" | "withStart" | "seq" | "behind">,
): void {
  const { name, payload } = signal;
  try {
    const value = decodePayload(payload, `signal ${name}`);
    executor.operations.release(wait);
    executor.operations.follow(wait.follows);
    messagesOf(executor).taken(signal);
    executor.continuation.signalTaken();
    executor.observer?.received(value, wait.key, payload.length);
    wait.resolve(value);
  } catch (error) {
    // Block the run instead of failing it, because another version of the code may be able to
    // decode the payload.
    executor.block(error);
  }
}

/** Checks the argument of `ctx.onSignal`. @throws {InvalidArgumentError} */
export function checkSignalHandler<Ctx, P>(
  handler: SignalHandler<Ctx, P> | SignalHandler<Ctx, P>["handle"],
): { readonly handle: SignalHandler<Ctx, P>["handle"]; readonly isExclusive: boolean } {
  const field = "ctx.onSignal: handler";
  const { handle, exclusive = false } =
    typeof handler === "object" && (handler as unknown) !== null
      ? optionsObject(field, handler, { known: ["exclusive", "handle"] })
      : { handle: handler };
  assertFunction(handle, "ctx.onSignal: handle");
  const isExclusive = checkBoolean(exclusive, `${field}.exclusive`);
  return { handle: handle as SignalHandler<Ctx, P>["handle"], isExclusive };
}

interface SignalHandling {
  readonly handle: (scope: Scope, payload: unknown) => void | Promise<void>;
  readonly isExclusive: boolean;
}

/**
 * Implements `ctx.onSignal`. `handle` gets a new scope for each signal, and stays registered until
 * the registering scope ends.
 */
export function handleSignals(
  { executor, scope }: ScopeOperations,
  name: string,
  { handle, isExclusive }: SignalHandling,
): void {
  if (executor.state === "dropped") return;
  executor.signals.handle(name, {
    scope,
    isExclusive,
    handle: (inner, payload, received) => {
      const decoded = executor.decode(() => decodePayload(payload, `signal ${name}`));
      return decoded.then((value) => {
        executor.observer?.received(value, inner.path, payload.length);
        return callHandler(executor, inner, received, () => handle(inner, value));
      });
    },
  });
}

interface Condition {
  readonly operation: Operation;
  readonly predicate: () => boolean;
  /** True if the predicate read `ctx.history` when it was last evaluated. */
  readsHistory: boolean;
}

/**
 * Result of a predicate; `open` means false. A throw rejects the condition without an event,
 * because every node computes the same error.
 */
export type PredicateAnswer =
  | { readonly type: "holds" }
  | { readonly type: "open" }
  | { readonly type: "threw"; readonly error: Error };

/** A condition to settle: its predicate returned true or threw. */
export interface EvaluatedCondition {
  readonly operation: Operation;
  readonly answer: Exclude<PredicateAnswer, { readonly type: "open" }>;
}

const HOLDS: PredicateAnswer = Object.freeze({ type: "holds" });
const OPEN: PredicateAnswer = Object.freeze({ type: "open" });

/** Evaluates a predicate. Returning a promise is an error, because a promise is always truthy. */
export function evaluatePredicate(predicate: () => boolean): PredicateAnswer {
  try {
    const answer: unknown = predicate();
    if (types.isPromise(answer)) {
      answer.catch(() => {
        // The error below reports the mistake. A later rejection must not also surface as
        // unhandled.
      });
      throw new InvalidArgumentError({
        field: "ctx.condition: predicate",
        expected: "a function that answers at once with true or false",
        found: "one that returns a promise",
      });
    }
    return answer ? HOLDS : OPEN;
  } catch (error) {
    return { type: "threw", error: error as Error };
  }
}

/**
 * Conditions are evaluated in order of creation after a turn has drained. The first that holds is
 * settled, that turn drains, and evaluation starts over.
 */
export class Conditions {
  #waiting: Condition[] = [];
  #drained: Operation | null = null;
  /** The condition whose predicate is running. */
  #evaluating: Condition | null = null;

  /** Resolves in a turn of its own, once the current one has drained and no condition holds. */
  drained(scope: Scope): Promise<unknown> {
    this.#drained ??= engineWait(scope);
    return this.#drained.promise;
  }

  /** Resolves in a turn of its own, once a predicate of the engine holds. */
  until(scope: Scope, predicate: () => boolean): Promise<unknown> {
    const operation = engineWait(scope);
    this.add(operation, predicate);
    return operation.promise;
  }

  /** Adds a condition. It is no longer evaluated once its operation is settled. */
  add(operation: Operation, predicate: () => boolean): void {
    this.#waiting.push({ operation, predicate, readsHistory: false });
  }

  /** Called when the function reads `ctx.history`. */
  historyRead(): void {
    if (this.#evaluating !== null) this.#evaluating.readsHistory = true;
  }

  /**
   * Returns the scopes of the conditions that depend on the history, which grows even with signals
   * that nothing handles.
   */
  scopesAwaitingHistory(): Scope[] {
    return this.#waiting.flatMap((one) => (one.readsHistory ? one.operation.scope : []));
  }

  /**
   * True if each predicate is written to wait for a cancellation, as `() => false` is. Minifiers
   * write `!1`.
   */
  get awaitsCancel(): boolean {
    const endless = /(=>|return)\s*(false|!1)\b|\.aborted\b/;
    return this.#waiting.every(({ predicate }) =>
      endless.test(Function.prototype.toString.call(predicate)),
    );
  }

  /** Returns the pending conditions. */
  openWaits(): Operation[] {
    const operations = this.#waiting.map(({ operation }) => operation);
    return operations.filter((operation) => !operation.isSettled);
  }

  /** Removes and returns the first condition that holds or throws; null if there is none. */
  evaluate(): EvaluatedCondition | null {
    if (this.#waiting.length === 0 && this.#drained === null) return null;
    // Skip those that timed out or were cancelled.
    if (this.#waiting.some(isSettled))
      this.#waiting = this.#waiting.filter((one) => !isSettled(one));
    for (const condition of this.#waiting) {
      condition.readsHistory = false;
      this.#evaluating = condition;
      const answer = evaluatePredicate(condition.predicate);
      this.#evaluating = null;
      if (answer.type === "open") continue;
      this.#waiting = this.#waiting.filter((other) => other !== condition);
      return { operation: condition.operation, answer };
    }
    const operation = this.#drained;
    this.#drained = null;
    return operation === null ? null : { operation, answer: { type: "holds" } };
  }

  clear(): void {
    this.#drained = null;
    this.#waiting = [];
  }
}

/**
 * Creates a wait for the engine's own use. It has no key, so it neither occurs in the history nor
 * shifts the keys of the function's calls.
 */
function engineWait(scope: Scope): Operation {
  return new Operation({ key: "", name: "", scope, work: { type: "wait" }, calledAt: 0 }, 0);
}

function isSettled({ operation }: Condition): boolean {
  return operation.isSettled;
}

/**
 * Resolves a condition whose predicate holds, or rejects it with the error that the predicate
 * threw.
 */
export function settleEvaluated({ operation, answer }: EvaluatedCondition): void {
  if (answer.type === "holds") operation.resolve(true);
  else operation.reject(answer.error);
}
