/**
 * ForkCheck blocks a fork before a kept result goes to the wrong call. A key counts calls, so it
 * names the same call only while the fork takes the path of its source, the *old run*. For example,
 * a loop checks and pays two people, and the first check fails:
 *
 * ```
 * old run                                        fork
 * 0 RunStart                                     0 RunStart
 * 1 check#0 failed  follows 0  <- fork point     1 check#1 ok  kept
 * 2 check#1 ok      follows 1                    2 pay#0 ok    kept
 * 3 pay#0 ok        follows 2                    3 check#0 ok  its own
 * 4 RunFail         failed by check#0              blocked: pay#0 is called, but check#1 was not
 * ```
 *
 * `pay#0` paid the second person in the old run, but means the first in the fork. To notice that,
 * each call is compared with the old call of its key, by the calls that the two *follow*: the last
 * that their branch of the function had completed. A fork may skip old calls, such as those in a
 * `catch`, and make new ones. It may not take the result of a branch that is still waiting, skip a
 * later round of the step that failed, or go back to a call that it has skipped.
 *
 * These signs are not proofs, so the fork is blocked instead of being given the result of another
 * key. A wrong block costs an operator's time, but a wrong result could pay twice.
 *
 * A *call* here is a step or a call to another run. A key's *counter* is the key without its last
 * number. Its *shape* is the key without any numbers, which all *rounds* of a loop or map share.
 *
 * Invariant: the calls of a turn are checked before any of them gets a result or is dispatched. The
 * check depends only on the history, so all nodes agree.
 */

import {
  compareOperationKeys,
  pathsAround,
  scopeOfKey,
} from "../../../model/base/operation-key.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import type { ForkInheritance } from "../../../model/commands/call-commands.ts";
import {
  type ForkChecks,
  isPastEnd,
  type OldCall,
  START_CALL,
  shapeOf,
} from "../../../model/commands/fields/fork-checks.ts";
import type { CheckpointQueue } from "../base/checkpoint-queue.ts";
import type { Patches } from "../code-changes/patches.ts";
import type { Operation } from "../operations/operation.ts";
import type { Operations } from "../operations/operation-table.ts";

/** What the check reads of the fork. It changes nothing there. */
export interface CheckedFork {
  readonly consumedThrough: number;
  readonly events: Pick<CheckpointQueue, "find">;
  readonly operations: Pick<Operations, "get" | "pending" | "awaitable">;
  readonly patches: Pick<Patches, "taken" | "hasUnrecorded"> | null;
  readonly call: {
    readonly rules: ReplayRules;
    readonly fork: {
      readonly inherited: ForkInheritance;
      staysUnpatched(key: string): boolean;
    } | null;
  };
}

/** The call at which a fork is blocked, and the reason that the operator is given. */
export interface Mismatch {
  readonly key: string;
  readonly reason: string;
}

/**
 * Follows one fork's progress through the calls of the old run, which the fork's RunStart lists.
 */
export class ForkCheck {
  readonly #executor: CheckedFork;
  readonly #checks: ForkChecks;
  readonly #copiedThrough: number;
  /** Seq of the last copied event that is known to be on the path of the old calls. */
  readonly #trustedThrough: number;
  readonly #calls: ReadonlyMap<string, OldCall>;
  /**
   * Number of old calls of each shape. A call whose shape occurs once cannot be confused with
   * another round.
   */
  readonly #shapes = new Map<string, number>();
  readonly #failedShapes = new Set<string>();
  /** The old calls with kept results that the fork has not made yet, by counter. */
  readonly #results = new Map<string, Set<OldCall>>();
  /**
   * The old calls that may have had an effect and that the fork has not made yet, by `placeOf`. A
   * new call in such a place may repeat one.
   */
  readonly #unclaimed = new Map<string, Set<OldCall>>();
  /**
   * For the outcome of each call, by seq: the key of the last old call in its branch. It translates
   * `Operation.follows` to the old run.
   */
  readonly #branches = new Map<number, string>([[0, START_CALL]]);
  /**
   * What the fork has done with each old call that it has reached or passed. `moved`: it made the
   * call from another place than the old run.
   */
  readonly #states = new Map<OldCall, "made" | "moved" | "skipped">();
  /**
   * Keys of the calls that were allowed from another branch because their shape was unique, by
   * shape. A second call of that shape blocks the fork, because the kept result may belong to
   * either.
   */
  readonly #doubted = new Map<string, string>();
  readonly #catchScopes: ReadonlyMap<string, OldCall> = new Map();
  /**
   * The old calls of unknown outcome. Like `#catchScopes` and `#successors`, it is empty before
   * replay rules 4.
   */
  readonly #unknown: readonly OldCall[] = [];
  /**
   * The old calls that may have had an effect, by their shape and the key of the call that they
   * follow.
   */
  readonly #successors = new Map<string, OldCall>();
  /** For each scope in which the fork has made a new call, by path: the `follows` of the first. */
  readonly #entered = new Map<string, number>();
  #created: Operation[] = [];

  constructor(executor: CheckedFork, checks: ForkChecks, copiedThrough: number) {
    this.#executor = executor;
    this.#checks = checks;
    this.#copiedThrough = copiedThrough;
    this.#trustedThrough = Math.min(copiedThrough, (checks.recheckedFrom ?? Infinity) - 1);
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
    if (executor.call.rules.checksMovedCalls) {
      this.#unknown = checks.calls.filter(({ fate }) => fate === "unknown");
      this.#catchScopes = catchScopesOf(checks.calls);
      for (const call of checks.calls)
        if (stands(call) && call.follows !== null)
          this.#successors.set(`${shapeOf(call.key)}#${call.follows.key}`, call);
    }
  }

  /**
   * True if the old run got this result after its failure, and the fork keeps it only by default:
   * its caller did not set `afterFailure`.
   */
  isUndecided(key: string): boolean {
    return !this.#checks.isChosen && this.#calls.get(key)?.fate === "afterFailure";
  }

  /** Queues a new call for the `check` after its turn. */
  created(operation: Operation): void {
    this.#created.push(operation);
  }

  /**
   * Notes that a call has got the outcome with this seq. A call that the old run did not make
   * leaves its branch at the old call before it.
   */
  passed({ key, follows }: Operation, seq: number): void {
    const isOld = seq <= this.#trustedThrough || this.#calls.has(key);
    this.#branches.set(seq, isOld ? key : (this.#branches.get(follows) ?? ""));
  }

  /** Checks the calls of the turn that has drained. */
  check(): Mismatch | null {
    if (this.#created.length === 0) return null;
    const created = this.#created.filter(({ isSettled }) => !isSettled);
    this.#created = [];
    // The old run got past this copied turn, so it must not block the fork, whose checks may
    // differ. Only note which calls were made.
    const isPassed = this.#executor.consumedThrough < this.#checks.passedThrough;
    const checks = [this.#againstOldCall, this.#againstOtherCalls];
    for (const check of isPassed ? checks.slice(0, 1) : checks) {
      for (const operation of created) {
        const reason = check(operation);
        if (reason !== null && !isPassed) return { key: operation.key, reason };
      }
    }
    // Behind a new marker, the fork may make calls in this turn that the old run never made. Those
    // are still checked.
    for (const { key } of isPassed && this.#executor.call.rules.checksMovedCalls ? created : []) {
      const reason = this.#againstMarkers(key);
      if (reason !== null && !this.#hasCopiedEvent(key)) return { key, reason };
    }
    return null;
  }

  /**
   * Notes that the fork has made the old call of this key. Returns a reason to block if the two may
   * not be the same call.
   */
  readonly #againstOldCall = (operation: Operation): string | null => {
    const call = this.#calls.get(operation.key);
    if (call === undefined)
      return this.#againstClosedScopes(operation) ?? this.#againstCatchScopes(operation);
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
    // The old call had `afterFailure: "repeat"`. If this call lacks that option, it comes from
    // another line of code. It may then be the old run's next call of that counter, whose effect it
    // would repeat.
    const isOther = call.fate === "repeated" && operation.facts?.afterFailure !== "repeat";
    if (isOther && later !== undefined && !this.#hasRoundBetween(call, later))
      return `the old run may have made that call as ${later.key}`;
    const skipped: OldCall[] = [];
    let last = call.follows;
    for (; last !== null && !this.#states.has(last); last = last.follows) skipped.push(last);
    const waiting = this.#waitingBranch(operation, call, last);
    // Before replay rules 3, what an old call followed is estimated from times. That is unreliable
    // with parallel calls, so allow the call.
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
    // In a race or a pool, another branch may rightly make the same call. Allow that if neither the
    // call nor its predecessor has rounds.
    else if (round === undefined && this.#isOnly(call.key) && this.#isOnly(last?.key ?? ""))
      this.#doubted.set(shapeOf(call.key), call.key);
    else return `the old run made that call after ${before}, and the fork makes it from elsewhere`;
    return null;
  };

  /**
   * Checks a new call for scopes whose numbers have shifted, and notes the scopes that it enters.
   * The old run may have made the same call, after the same predecessor, in another scope of that
   * name. If the fork has already used that scope for other work, the old call's key will never
   * come up, and this call would repeat its effect.
   */
  #againstClosedScopes({ key, follows }: Operation): string | null {
    if (this.#successors.size === 0) return null;
    for (const path of pathsAround(key))
      if (!this.#entered.has(path)) this.#entered.set(path, follows);
    const branch = this.#branches.get(follows) ?? "";
    const old = this.#successors.get(`${shapeOf(key)}#${branch}`);
    if (old === undefined || this.#states.has(old)) return null;
    const path = outermostScope(old.key, key);
    if (path === undefined || branch.startsWith(path)) return null;
    // Two cases show no shift. The fork may have entered that scope after the same predecessor, as
    // it does with all items of a map. Or the scope is still open, and may yet make the old call.
    if (this.#branches.get(this.#entered.get(path) ?? follows) === branch) return null;
    for (const other of this.#executor.operations.pending())
      if (other.key.startsWith(path)) return null;
    return `the old run made that call as ${old.key}`;
  }

  /**
   * Checks a new call in a scope that the old run opened to handle its failure. A fork that does
   * not fail skips that handling, so the next scope of that name gets its number. The call may then
   * be one that the old run made in that next scope, and would repeat its effect.
   */
  #againstCatchScopes({ key, facts }: Operation): string | null {
    if (this.#catchScopes.size === 0 || facts?.afterFailure === "repeat") return null;
    for (const path of pathsAround(key)) {
      const first = this.#catchScopes.get(path);
      if (first === undefined || this.#states.get(first) === "made") continue;
      const next = path.replace(/\d+(?=\/$)/, (count) => `${Number(count) + 1}`);
      const later = this.#calls.get(next + key.slice(path.length));
      if (later !== undefined && stands(later) && !this.#hasRoundBetween(first, later))
        return `the old run may have made that call as ${later.key}`;
    }
    return null;
  }

  /**
   * Returns a reason to block if the old run may have made this call under another key, so that
   * running it would repeat an effect.
   */
  readonly #againstOtherCalls = ({ key, follows }: Operation): string | null => {
    const doubted = this.#doubted.get(shapeOf(key)) ?? key;
    if (doubted !== key) return `the result of ${doubted} may be that of this call`;
    if (isPastEnd(this.#checks, key))
      return 'its loop or map has more rounds than it had. If the new ones are at its end, fork this run with afterFailure: "keep"; otherwise that repeats a completed call';
    const branch = this.#branches.get(follows) ?? "";
    const call = this.#calls.get(key);
    const byMarker = this.#againstMarkers(key);
    if (byMarker !== null) return byMarker;
    const isTrusted = this.#executor.consumedThrough <= this.#trustedThrough;
    if (isTrusted || !this.#isRecorded) return null;
    if (call !== undefined && (stands(call) || call.follows?.key === branch)) return null;
    for (const other of this.#unclaimed.get(placeOf(key, branch)) ?? []) {
      if (!this.#isPending(other.waitedFor)) return `the old run made that call as ${other.key}`;
    }
    return null;
  };

  /**
   * Detects a call that takes the key of another branch. If the branch that made `call` in the old
   * run is still waiting in the fork, or has moved, returns the key after which it made the call.
   * `last` is the nearest predecessor of `call` that the fork has reached.
   */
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

  #againstMarkers(key: string): string | null {
    const replaced = this.#calls.has(key) ? undefined : this.#replacedByMarker(key);
    if (replaced === undefined) return null;
    return `a new marker leads to it, and it may do the work of ${replaced.key} again`;
  }

  /**
   * If the fork has taken the new branch of a marker and the old run did not, the new call `key`
   * may redo the work of an old one. Returns such an old call that the fork has not reached: one
   * with a kept result in the same scope, or a later round of the failed step. It may also be one
   * of unknown outcome, if the previous call of its counter is pending: that call may have
   * overtaken the marker's branch.
   */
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
    return this.#unknown.find((call) => {
      if (this.#states.has(call) || scopeOfKey(call.key) !== scopeOfKey(key)) return false;
      return this.#isPending(call.key.replace(/\d+$/, (count) => `${Number(count) - 1}`));
    });
  }

  /** Returns the next call of the same counter whose result is kept. */
  #nextResult({ key }: OldCall): OldCall | undefined {
    for (const call of this.#results.get(counterOf(key)) ?? [])
      if (compareOperationKeys(call.key, key) > 0) return call;
    return undefined;
  }

  /**
   * True for another round of a step that failed, if that round did not fail itself. Skipping it
   * would shift the keys of the calls after it.
   */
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

  #hasCopiedEvent(key: string): boolean {
    const copied = this.#executor.events.find(
      ({ seq, command }) => seq <= this.#copiedThrough && "key" in command && command.key === key,
    );
    return copied !== undefined;
  }

  #isOnly(key: string): boolean {
    return (this.#shapes.get(shapeOf(key)) ?? 1) === 1;
  }
}

/**
 * Returns the scopes that the old run opened to handle a failure, by path, each with its first
 * call. That has `afterFailure: "repeat"`, and follows the failed call or the end of a scope around
 * it, such as the last compensation of a saga.
 */
function catchScopesOf(calls: readonly OldCall[]): Map<string, OldCall> {
  const failures = calls.filter(({ fate }) => fate === "failed" || fate === "unknown");
  const failed = new Set(failures.flatMap(({ key }) => [key, ...pathsAround(key)]));
  const scopes = new Map<string, OldCall>();
  for (const call of calls) {
    const { key, fate, follows } = call;
    if (fate !== "repeated" || follows === null || follows.fate === "repeated") continue;
    const path = outermostScope(key, follows.key);
    if (path !== undefined && failed.has(outermostScope(follows.key, key) ?? follows.key))
      scopes.set(path, call);
  }
  return scopes;
}

/** Returns the path of the outermost scope that contains `key` but not `other`. */
function outermostScope(key: string, other: string): string | undefined {
  return pathsAround(key).findLast((path) => !other.startsWith(path));
}

function hasResult({ fate }: OldCall): boolean {
  return fate === "kept" || fate === "afterFailure";
}

/**
 * True if an old call has had an effect, or may have. The fork must give its key to no other call.
 */
function stands(call: OldCall): boolean {
  return hasResult(call) || call.fate === "unknown";
}

/**
 * Identifies a call by its counter and by the call that it follows. Unlike its key, that does not
 * depend on its own number.
 */
function placeOf(key: string, follows: string): string {
  return `${counterOf(key)}#${follows}`;
}

function counterOf(key: string): string {
  return key.slice(0, key.lastIndexOf("#"));
}

function addTo(sets: Map<string, Set<OldCall>>, key: string, call: OldCall): void {
  sets.getOrInsertComputed(key, () => new Set()).add(call);
}
