/**
 * ForkCheck finds a kept result that would go to another call than the one that made it. A key is a count, so it names the same call only
 * while the fork takes the path of the old run. Each call is compared with the old call of its key, by what the two follow.
 *
 * A fork may skip old calls, such as those in a `catch`, and make new ones. It may not take the result of a branch that is still waiting,
 * skip a later round of the step that failed, or go back to a call that it has skipped.
 *
 * Invariant: the calls of a turn are checked before any of them gets a result or is dispatched. The verdict follows from the history.
 */
import { compareOperationKeys, scopeOfKey } from "../../model/base/operation-key.ts";
import {
  type ForkChecks,
  type OldCall,
  START_CALL,
  shapeOf,
} from "../../model/commands/fork-checks.ts";
import type { RunExecutor } from "./executor.ts";
import type { Operation } from "./operation.ts";

/** A call that cannot go on, and why. */
export interface Mismatch {
  readonly key: string;
  readonly reason: string;
}

/** The checks of one fork on this node. */
export class ForkCheck {
  readonly #executor: RunExecutor;
  readonly #checks: ForkChecks;
  readonly #copiedThrough: number;
  readonly #calls: ReadonlyMap<string, OldCall>;
  /** Number of old calls of each shape. */
  readonly #shapes = new Map<string, number>();
  readonly #failedShapes = new Set<string>();
  /** The old calls with results that the fork has not reached, by their counter. */
  readonly #results = new Map<string, Set<OldCall>>();
  /** The same, by their counter and the key that they follow. */
  readonly #unclaimed = new Map<string, Set<OldCall>>();
  /** For each step that has ended, by seq: the last old call in its branch. */
  readonly #branches = new Map<number, string>([[0, START_CALL]]);
  /** `moved`: another branch than in the old run has made the call. */
  readonly #states = new Map<OldCall, "made" | "moved" | "skipped">();
  /** The results that went to another branch because their names are used once, by shape. */
  readonly #doubted = new Map<string, string>();
  #created: Operation[] = [];

  constructor(executor: RunExecutor, checks: ForkChecks, copiedThrough: number) {
    this.#executor = executor;
    this.#checks = checks;
    this.#copiedThrough = copiedThrough;
    this.#calls = new Map(checks.calls.map((call) => [call.key, call]));
    for (const call of checks.calls) {
      const { key, fate, follows } = call;
      const shape = shapeOf(key);
      this.#shapes.set(shape, (this.#shapes.get(shape) ?? 0) + 1);
      if (fate === "failed" || fate === "unknown") this.#failedShapes.add(shape);
      if (key === START_CALL) this.#states.set(call, "made");
      if (hasResult(call)) addTo(this.#results, counterOf(key), call);
      if (follows !== null && stands(call)) addTo(this.#unclaimed, placeOf(key, follows.key), call);
    }
  }

  /** True for a result from after the failure that is kept although no caller chose that. */
  isUndecided(key: string): boolean {
    return !this.#checks.isChosen && this.#calls.get(key)?.fate === "afterFailure";
  }

  /** Called with each new step and call to another run. */
  created(operation: Operation): void {
    this.#created.push(operation);
  }

  /** Called when one of them gets the outcome with this seq. */
  passed({ key, follows }: Operation, seq: number): void {
    const isOld = seq <= this.#copiedThrough || this.#calls.has(key);
    this.#branches.set(seq, isOld ? key : (this.#branches.get(follows) ?? ""));
  }

  /** Checks the calls of the turn that has drained. */
  check(): Mismatch | null {
    if (this.#created.length === 0) return null;
    const created = this.#created.filter(({ isSettled }) => !isSettled);
    this.#created = [];
    // An earlier fork has passed these turns, perhaps with other checks.
    const isPassed = this.#executor.consumedThrough < this.#checks.passedThrough;
    const checks = [this.#againstOldCall, this.#againstOtherCalls];
    for (const check of isPassed ? checks.slice(0, 1) : checks) {
      for (const operation of created) {
        const reason = check(operation);
        if (reason !== null && !isPassed) return { key: operation.key, reason };
      }
    }
    return null;
  }

  readonly #againstOldCall = (operation: Operation): string | null => {
    const call = this.#calls.get(operation.key);
    if (call === undefined) return null;
    const wasSkipped = this.#states.get(call) === "skipped";
    this.#states.set(call, "made");
    this.#results.get(counterOf(call.key))?.delete(call);
    this.#unclaimed.get(placeOf(call.key, call.follows?.key ?? ""))?.delete(call);
    const later =
      stands(call) || (!wasSkipped && call.fate !== "repeated")
        ? undefined
        : this.#nextResult(call);
    if (wasSkipped && (later !== undefined || (call.fate !== "other" && call.fate !== "repeated")))
      return "the fork has already used a later result";
    // Without the option it is not the error handling of the old run: it is a new call, or the one after that.
    const isOther = call.fate === "repeated" && operation.facts?.afterFailure !== "repeat";
    if (isOther && later !== undefined && !this.#hasRoundBetween(call, later))
      return `the old run may have made that call as ${later.key}`;
    const skipped: OldCall[] = [];
    let last = call.follows;
    for (; last !== null && !this.#states.has(last); last = last.follows) skipped.push(last);
    const waiting = this.#waitingBranch(operation, call, last);
    // Without recorded calls, what a call follows is guessed from times, which holds only for a run that does one thing at a time.
    if (waiting === null && !this.#isRecorded && this.#executor.operations.awaitable > 1)
      return null;
    const isSibling = ({ key }: OldCall): boolean =>
      last?.fate === "failed" && shapeOf(key) === shapeOf(last.key);
    const round = skipped.find(
      (one) => this.#isRound(one) || (one.fate === "failed" && isSibling(one)),
    );
    const before = round?.key ?? waiting;
    if (before === null) for (const one of skipped) this.#states.set(one, "skipped");
    else if (!stands(call)) this.#states.set(call, "moved");
    // A race or a pool of workers may make the same call from another branch.
    else if (round === undefined && this.#isOnly(call.key) && this.#isOnly(last?.key ?? ""))
      this.#doubted.set(shapeOf(call.key), call.key);
    else return `the old run made that call after ${before}, and the fork makes it from elsewhere`;
    return null;
  };

  /** Finds a call that is going to run although the old run has made it under another key. */
  readonly #againstOtherCalls = ({ key, follows }: Operation): string | null => {
    const doubted = this.#doubted.get(shapeOf(key)) ?? key;
    if (doubted !== key) return `the result of ${doubted} may be that of this call`;
    if (this.#checks.pastEnds.some((end) => key === end || key.startsWith(`${end}/`)))
      return 'its loop or map has more rounds than it had. If the new ones are at its end, fork this run with afterFailure: "keep"';
    const branch = this.#branches.get(follows) ?? "";
    const call = this.#calls.get(key);
    const replaced = call === undefined ? this.#replacedByMarker(key) : undefined;
    if (replaced !== undefined)
      return `a new marker leads to it, and it may do the work of ${replaced.key} again`;
    const isCopied = this.#executor.consumedThrough <= this.#copiedThrough;
    if (isCopied || !this.#isRecorded) return null;
    if (call !== undefined && (stands(call) || call.follows?.key === branch)) return null;
    for (const other of this.#unclaimed.get(placeOf(key, branch)) ?? []) {
      if (!this.#isPending(other.waitedFor)) return `the old run made that call as ${other.key}`;
    }
    return null;
  };

  /** Returns the key after which the old run made a call, if that branch of the fork is not the caller and has not ended. */
  #waitingBranch(operation: Operation, call: OldCall, last: OldCall | null): string | null {
    const { waitedFor } = call;
    if (call.key.startsWith(scopeOfKey(waitedFor)) && this.#isPending(waitedFor)) return waitedFor;
    if (last === null || !this.#isRecorded) return null;
    if (this.#states.get(last) === "moved") return last.key;
    if (this.#branches.get(operation.follows) === last.key) return null;
    for (const { key, follows, isInner } of this.#executor.operations.pending()) {
      if (key === last.key || (!isInner && this.#branches.get(follows) === last.key))
        return last.key;
    }
    return null;
  }

  /** Under a marker that the old run did not have, returns a result ahead that a new call may replace: one of its scope, or a later round. */
  #replacedByMarker(key: string): OldCall | undefined {
    const { fork } = this.#executor.call;
    const isNew = (marker: string): boolean =>
      fork?.inherited.patched.includes(marker) === false && !fork.staysUnpatched(marker);
    if (!this.#executor.patches?.taken.some(isNew)) return undefined;
    for (const calls of this.#results.values()) {
      for (const call of calls) {
        const isAhead =
          call.fate === "kept" ? scopeOfKey(call.key) === scopeOfKey(key) : this.#isRound(call);
        if (isAhead && !this.#states.has(call)) return call;
      }
    }
    return undefined;
  }

  /** Returns the next call of the same counter whose result is kept. */
  #nextResult({ key }: OldCall): OldCall | undefined {
    for (const call of this.#results.get(counterOf(key)) ?? [])
      if (compareOperationKeys(call.key, key) > 0) return call;
    return undefined;
  }

  /** True for a later round of a step that failed, which has succeeded. */
  #isRound(call: OldCall): boolean {
    return (hasResult(call) || call.fate === "other") && this.#failedShapes.has(shapeOf(call.key));
  }

  #hasRoundBetween(first: OldCall, last: OldCall): boolean {
    for (let call = last.follows; call !== null && call !== first; call = call.follows)
      if (this.#isRound(call)) return true;
    return false;
  }

  get #isRecorded(): boolean {
    return this.#executor.call.rules.recordsCalls;
  }

  #isPending(key: string): boolean {
    return this.#executor.operations.get(key) !== undefined;
  }

  #isOnly(key: string): boolean {
    return (this.#shapes.get(shapeOf(key)) ?? 1) === 1;
  }
}

function hasResult({ fate }: OldCall): boolean {
  return fate === "kept" || fate === "afterFailure";
}

/** True if the effect of an old call stands, or may. The fork must give its key to no other call. */
function stands(call: OldCall): boolean {
  return hasResult(call) || call.fate === "unknown";
}

/** Identifies the calls of one counter that follow one call. */
function placeOf(key: string, follows: string): string {
  return `${counterOf(key)}#${follows}`;
}

function counterOf(key: string): string {
  return key.slice(0, key.lastIndexOf("#"));
}

function addTo(sets: Map<string, Set<OldCall>>, key: string, call: OldCall): void {
  sets.set(key, (sets.get(key) ?? new Set()).add(call));
}
