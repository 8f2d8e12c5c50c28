/** Waits of a run's function: for signals, for conditions over local state, and handlers of signals. */

import { types } from "node:util";
import { InvalidArgumentError } from "../../errors/index.ts";
import type { Signal, Update } from "../../model/command.ts";
import { assertWellFormed } from "../../model/names.ts";
import { decodePayload } from "../../model/payload-codec.ts";
import type { Duration } from "../../util/duration.ts";
import type { RunExecutor } from "./executor.ts";
import { whenHeardAgain } from "./hearing.ts";
import { NEVER, type Operation } from "./operation.ts";
import { countedAs, type Scope } from "./scope.ts";
import { assertFunction, type ScopeCalls, waitWork } from "./scope-calls.ts";
import type { EventPosition, ReceivedSignal } from "./signals.ts";

/** `ctx.condition`. */
export function waitForCondition(
  calls: ScopeCalls,
  predicate: () => boolean,
  options: { timeout: Duration } | undefined,
): Promise<boolean> {
  const { executor, scope } = calls;
  assertFunction(predicate, "ctx.condition: predicate");
  const work = waitWork("ctx.condition", options);
  if (executor.isDropped) return NEVER;
  if (scope.cancelledBy === null) {
    const answer = executor.ask(predicate);
    if (answer.type !== "open") {
      scope.count("condition");
      const settled =
        answer.type === "holds" ? Promise.resolve(true) : Promise.reject(answer.error);
      return executor.hear(settled);
    }
  }
  const hooks = { fired: () => false };
  const operation = calls.create("condition", { name: "condition", work, hooks });
  executor.conditions.add(operation, predicate);
  executor.continuation.waitBegan();
  return operation.promise as Promise<boolean>;
}

/** `ctx.waitForSignal`. */
export function waitForSignal<P>(
  calls: ScopeCalls,
  name: string,
  options: { timeout: Duration } | undefined,
): Promise<P | undefined> {
  const { executor, scope } = calls;
  assertWellFormed(name, "ctx.waitForSignal: name");
  const work = waitWork("ctx.waitForSignal", options);
  const { signals } = executor;
  signals.checkWait(name);
  const base = countedAs("signal", name);
  const buffered = scope.cancelledBy === null ? signals.take(name) : undefined;
  if (buffered !== undefined) {
    scope.count(base);
    const taken = executor.decode<P>(() => decodePayload(buffered.payload, `signal ${name}`));
    return executor.hear(taken);
  }
  // Those that are pending may be in a race with this one.
  if (!signals.hasOpenWait) {
    for (const { promise } of executor.pending()) void executor.hear(promise);
  }
  const operation = calls.create(base, { name, work });
  if (!operation.isSettled) {
    signals.wait(name, operation);
    executor.continuation.waitBegan();
    // It takes its place again, and what has come meanwhile.
    whenHeardAgain(operation.promise, () => {
      const missed = executor.isActing() ? signals.takeFor(name, operation) : undefined;
      if (missed !== undefined) settleWait(executor, operation, missed);
    });
  }
  return operation.promise as Promise<P | undefined>;
}

/** Gives a signal or an update to who handles it or waits for it. */
export function giveMessage(
  executor: RunExecutor,
  message: Signal | Update,
  place: EventPosition,
): void {
  if (message.type === "Update") {
    executor.signals.receiveUpdate(message, place);
    return;
  }
  const wait = executor.signals.receive(message, place);
  if (wait !== null) settleWait(executor, wait, message);
}

/** Gives a wait its signal. */
function settleWait(
  executor: RunExecutor,
  wait: Operation,
  { name, payload }: Pick<ReceivedSignal, "name" | "payload">,
): void {
  try {
    const value = decodePayload(payload, `signal ${name}`);
    executor.operations.release(wait);
    wait.resolve(value);
  } catch (error) {
    // Another version of the code may read it.
    executor.block(error instanceof Error ? error : new Error(String(error)));
  }
}

/** `ctx.onSignal`. `handle` is given the scope of its call. */
export function handleSignals(
  { executor, scope }: ScopeCalls,
  name: string,
  handle: (scope: Scope, payload: unknown) => void | Promise<void>,
): void {
  if (executor.isDropped) return;
  executor.signals.handle(name, {
    scope,
    handle: (inner, payload) => {
      const decoded = executor.decode(() => decodePayload(payload, `signal ${name}`));
      return decoded.then((value) => handle(inner, value));
    },
  });
}

// Conditions are the predicates over local state that a run's function waits for. They are asked after a turn has drained, in order of
// creation; the first that holds is settled, that turn drains, and the asking starts over.

interface Condition {
  readonly operation: Operation;
  readonly predicate: () => boolean;
}

/** What a predicate answers. What it throws is the same on every node. */
export type PredicateAnswer =
  | { readonly type: "holds" }
  | { readonly type: "open" }
  | { readonly type: "threw"; readonly error: Error };

/** A condition that is to be settled: it holds, or asking it threw. */
export interface JudgedCondition {
  readonly operation: Operation;
  readonly answer: Exclude<PredicateAnswer, { readonly type: "open" }>;
}

const HOLDS: PredicateAnswer = Object.freeze({ type: "holds" });
const OPEN: PredicateAnswer = Object.freeze({ type: "open" });

/** Asks a predicate. One that answers with a promise would always hold, so that is a mistake. */
export function askPredicate(predicate: () => boolean): PredicateAnswer {
  try {
    const answer: unknown = predicate();
    if (types.isPromise(answer)) {
      answer.catch(() => {
        // Its answer comes too late, whatever it is.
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

/** The conditions of one run. */
export class Conditions {
  #waiting: Condition[] = [];

  /** Adds one; it is not asked when it is settled otherwise. */
  add(operation: Operation, predicate: () => boolean): void {
    this.#waiting.push({ operation, predicate });
  }

  /** Those that nothing has settled yet. */
  openWaits(): Operation[] {
    const operations = this.#waiting.map(({ operation }) => operation);
    return operations.filter(({ isSettled }) => !isSettled);
  }

  /** The first that holds, taken out; null when none does. */
  judge(): JudgedCondition | null {
    if (this.#waiting.length === 0) return null;
    // Those that timed out or were cancelled are not asked.
    this.#waiting = this.#waiting.filter(({ operation }) => !operation.isSettled);
    for (const condition of this.#waiting) {
      const answer = askPredicate(condition.predicate);
      if (answer.type === "open") continue;
      this.#waiting = this.#waiting.filter((other) => other !== condition);
      return { operation: condition.operation, answer };
    }
    return null;
  }

  clear(): void {
    this.#waiting = [];
  }
}

/** Gives the one who waits the answer. */
export function settleJudged({ operation, answer }: JudgedCondition): void {
  if (answer.type === "holds") operation.resolve(true);
  else operation.reject(answer.error);
}
