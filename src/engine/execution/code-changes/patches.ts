/**
 * Patches answers markers (`ctx.isPatched`, `ctx.patched`): whether a run takes the branch that was
 * added to the code later. A marker is true if the run's history has a *record*, a Checkpoint
 * `patch:id`, that says so. Otherwise it is false. Take
 * `pack; if (ctx.isPatched("weigh")) weigh; sleep`:
 *
 * ```
 * seq  the old code has passed this point   the new code gets there first
 * 0    RunStart                             RunStart
 * 1    Checkpoint step:pack#0               Checkpoint step:pack#0
 * 2    TimerFired sleep#0                   Signal, which overtook the record
 * 3                                         Checkpoint patch:weigh, next: step:weigh#0
 * 4                                         Checkpoint step:weigh#0
 * ```
 *
 * `isPatched` must answer in the turn of event 1. The first of these that applies decides:
 *
 * 1. A record among the queued events gives the answer.
 * 2. The leader decides, unless a queued event belongs to an operation that the function has not
 *    created, or an earlier leader may have consumed event 2. It answers false if the state has
 *    such an operation (`isInOldBranch`): a timer, a retry, or a compensation.
 * 3. If any event is queued, the answer is false. A follower that has the Signal but not yet event
 *    3 is wrong here, and replays the run when the record arrives.
 * 4. A follower with nothing queued *guesses* true. It replays the run if another event arrives
 *    without the record, or if it becomes the leader.
 *
 * `patched` has the same record, but answers in a turn of its own, so a follower waits instead of
 * guessing. The marker is *open* meanwhile. It is answered before any further event is consumed, so
 * that adding it changes nothing in a run's past. Under replay rules 0 and 1, the leader waits for
 * the record too.
 *
 * Code that never asks for the marker consumes the record too. If it has created the operation that
 * the record names as `next`, it has the new branch, and the marker was removed. Otherwise the code
 * is older than the marker, and the run is blocked on that node.
 *
 * Invariants: a run has one answer per marker, in all scopes. The leader dispatches nothing else
 * until it has consumed its record, so a crash before the commit leaves no effect of the new
 * branch.
 */

import { ContextMisuseError } from "../../../errors/index.ts";
import type { ActiveRun } from "../../../machine/base/effects.ts";
import { isEngineKey, operationKey } from "../../../model/base/operation-key.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import type { Outcome } from "../../../model/commands/command.ts";
import type { RunEvent } from "../../../model/runs/history-event.ts";
import { decodePayload, encodePayload } from "../../../model/values/payload-codec.ts";
import type { CheckpointQueue } from "../base/checkpoint-queue.ts";
import type { Operation, OperationOptions } from "../operations/operation.ts";
import type { Operations } from "../operations/operation-table.ts";
import { trackUnder } from "../operations/promise-listeners.ts";
import { MarkerOrder } from "./marker-order.ts";

/** What markers need from the engine, or from a replay in memory. */
export interface MarkersOwner {
  /**
   * Returns the leader's answer to a marker that has no record. Returns null if this
   * node does not lead, or if an earlier leader may have consumed the next event, and so may have
   * taken the run past this point on the old branch.
   */
  decidePatch?(run: ActiveRun, key: string, consumedThrough: number): boolean | null;
  /**
   * Answers `ctx.isPatched` after the last event, for an owner that will get no more events.
   * Without it, true is assumed.
   */
  readonly isPatchedAtEnd?: () => boolean;
  /**
   * Warns that a marker may have made calls of one name, such as `step:label`, swap their keys and
   * results (marker-order.ts).
   */
  reordered(run: ActiveRun, marker: string, name: string): void;
  /**
   * The history contradicts the answer that this node gave to a marker. The engine then replays the
   * run with a new executor.
   */
  answeredWrongly?(run: ActiveRun): void;
}

/** What markers use of their run. */
export interface MarkersHost {
  readonly run: ActiveRun;
  readonly owner: MarkersOwner;
  readonly events: Pick<CheckpointQueue, "consumedThrough" | "length" | "now" | "find">;
  readonly operations: Pick<Operations, "root" | "lastKey" | "pending" | "isCreated" | "release">;
  readonly call: {
    readonly rules: ReplayRules;
    readonly fork: { isKept(event: RunEvent, key: string): boolean } | null;
  };
  create(options: OperationOptions): Operation;
  requestTurn(): boolean;
  block(error: unknown): void;
}

const PREFIX = "patch:";

/**
 * The value of a record. An object means true. `next` is the key of an operation that followed the
 * marker, or "". `isSync` says that `ctx.isPatched` wrote it, which MarkerOrder needs to know.
 */
export type Answer =
  boolean | { readonly next: string; readonly isSync?: true; readonly refusal?: SizeRefusal };

/**
 * The sizes in the leader's PayloadTooLargeError. They are recorded so that every node throws the
 * same error.
 */
export interface SizeRefusal {
  readonly limitBytes: number;
  readonly actualBytes: number;
}

/**
 * Prefix of the keys of the engine's own markers, which record that a value was too large. See
 * `Patches.refusal`.
 */
export const REFUSAL_PREFIX = "patch:raftwork-too-large-";

const SYNC_TRUE = { next: "", isSync: true } as const;

/**
 * True for the key of a marker. Such keys have no scope path, because one answer applies to the
 * whole run.
 */
export function isPatchKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

/**
 * The answers that one executor has given to markers, and those that it still has to give, record
 * or confirm.
 */
export class Patches {
  readonly #executor: MarkersHost;
  readonly order: MarkerOrder;
  /** The answers so far, by key, so that a marker that is asked again gets the same one. */
  readonly #answers = new Map<string, Answer>();
  readonly #open = new Map<string, Operation>();
  /** Keys of the markers that this follower has taken for true before the leader's record. */
  readonly #guesses = new Set<string>();
  /** The records of answers that this node has given as the leader, until they are consumed. */
  readonly unrecorded: Set<Operation> = new Set();
  /** Key of the newest operation apart from markers, for the `next` of a record. */
  #lastKey: string | null = null;
  /** Number of calls of `refusal`, which gives each its own key. */
  #judgedCount = 0;
  /** True once no more events will be fed: see `runToEnd`. */
  #hasAllEvents = false;

  constructor(executor: MarkersHost) {
    this.#executor = executor;
    this.order = new MarkerOrder(executor);
  }

  /** True while the function awaits `ctx.patched`. */
  get isOpen(): boolean {
    return this.#open.size > 0;
  }

  /**
   * True while this follower's function acts on a guess. The guess may be wrong, so nothing may
   * show outside: the node passes queries to other nodes, refuses to run the run's steps, aborts no
   * attempt and reports no mismatch.
   */
  get isGuessing(): boolean {
    return this.#guesses.size > 0;
  }

  /** True if the function has acted on an answer of this leader that is not in the history yet. */
  get hasUnrecorded(): boolean {
    return this.unrecorded.size > 0;
  }

  /** Keys of the markers that are true. */
  get taken(): string[] {
    return [...this.#answers.keys()].filter((key) => this.#answers.get(key) !== false);
  }

  /** Answers `ctx.isPatched` at once, by the four cases in the header. */
  isPatched(id: string): boolean {
    const key = operationKey("", { kind: "patch", name: id, count: null });
    if (this.#open.has(key)) {
      const where = `while ctx.patched() waits for the marker ${JSON.stringify(id)}`;
      this.#executor.block(new ContextMisuseError({ call: "ctx.isPatched()", where }));
      return false;
    }
    const answer = this.#answers.get(key) ?? this.#recordAhead(key) ?? this.#decideNow(key, id);
    this.#answers.set(key, answer);
    if (answer !== false) this.order.passes("asked", isSync(answer) ? null : key);
    return answer !== false;
  }

  /**
   * Decides whether an input of `continueAsNew` is too large, under replay rules 4. Size limits
   * differ between nodes, but the function must take the same path on all, so the leader's refusal
   * is recorded as a marker. A value that fits needs no record. `own` is the refusal by this node's
   * limit, if any. Returns the refusal that counts, or null if the value is accepted.
   */
  refusal(own: SizeRefusal | null): SizeRefusal | null {
    const key = `${REFUSAL_PREFIX}${this.#judgedCount++}`;
    const yes = own !== null && { ...SYNC_TRUE, refusal: own };
    const answer = this.#recordAhead(key) ?? (yes && this.#decideRefusal(key, yes));
    this.#answers.set(key, answer);
    return refusalIn(answer);
  }

  /**
   * Answers `ctx.patched`. Unless the answer is known, the marker stays open until `answerBefore`
   * or its record settles it.
   */
  patched(id: string): Promise<boolean> {
    const executor = this.#executor;
    const key = operationKey("", { kind: "patch", name: id, count: null });
    this.order.passes("waiting", null);
    const known = this.#answers.get(key);
    if (known !== undefined) {
      queueMicrotask(() => this.#resume(key, known));
      return trackUnder(executor.call.rules, Promise.resolve(known !== false));
    }
    const request = this.#open.get(key);
    if (request !== undefined) return request.promise as Promise<boolean>;
    const operation = this.#create({
      key,
      name: id,
      work: { type: executor.call.rules.answersMarkersFirst ? "marker" : "loggedMarker" },
      hooks: { map: (answer) => this.#resume(key, answer as Answer) },
    });
    this.#open.set(key, operation);
    return operation.promise as Promise<boolean>;
  }

  /**
   * Checks the guesses and answers an open marker before `head`, the next event, is delivered.
   * Returns true if that has used up the turn, so that `head` must stay queued.
   */
  answerBefore(head: RunEvent | undefined): boolean {
    const executor = this.#executor;
    const headKey = head?.command.type === "Checkpoint" ? head.command.key : "";
    const isRecord = isPatchKey(headKey);
    if (this.#guesses.size > 0 && head !== undefined && !isRecord && !this.#confirm()) return true;
    const [marker] = this.#open.values();
    if (marker === undefined || !executor.call.rules.answersMarkersFirst) return false;
    const { key, name } = marker;
    const recorded = this.#recordAhead(key);
    if (recorded !== undefined) return this.#resolve(marker, recorded);
    // `head` is another marker's record, which is no sign of the old branch: the leader proposes
    // the answers of a turn one after another, so this marker's record may still follow.
    if (isRecord && !this.#open.has(headKey)) return false;
    const decided = this.#decide(key);
    if (decided === null) return head !== undefined && this.#resolve(marker, false);
    this.#resolve(marker, decided);
    const before = this.#newestKey();
    this.#record(key, name, () => {
      const next = this.#newestKey();
      return decided && next !== null && next !== before ? { next } : decided;
    });
    return true;
  }

  /**
   * Consumes a record that no operation waits for, as on a follower or in a replay. Returns null if
   * it fits what the function did. Otherwise returns the key at which the run diverges: the
   * marker's if it got another answer here, or `next` if the code is older.
   */
  learn(key: string, outcome: Outcome): string | null {
    const executor = this.#executor;
    const answer = answerOf(key, outcome);
    const given = this.#answers.get(key);
    const isGuess = this.#guesses.delete(key);
    const isPatched = this.#answer(key, answer) !== false;
    if (!executor.call.rules.answersMarkersFirst && !isGuess && !isSync(answer)) return null;
    const hasOtherLimit = given && refusalIn(given)?.limitBytes !== refusalIn(answer)?.limitBytes;
    if (isPatched !== (answer !== false) || hasOtherLimit === true) {
      executor.owner.answeredWrongly?.(executor.run);
      return key;
    }
    if (given !== undefined || this.isOpen || typeof answer === "boolean") return null;
    return answer.next === "" || executor.operations.isCreated(answer.next) ? null : answer.next;
  }

  /**
   * Answers the first open marker with false, because the history continues on the old branch.
   * Returns false if none is open.
   */
  takeOldBranch(): boolean {
    const [marker] = this.#open.values();
    return marker !== undefined && this.#resolve(marker, false);
  }

  /**
   * Called when the run ended after the events that were fed, so markers without an answer took the
   * old branch. Returns true if that needs a turn; call it again after the turn.
   */
  runToEnd(): boolean {
    const needsTurn = this.isOpen && this.#executor.requestTurn();
    this.#hasAllEvents ||= needsTurn;
    return needsTurn;
  }

  /**
   * In the turn that `runToEnd` has requested, answers an open marker with false. Returns false if
   * there is nothing to answer.
   */
  answerAtEnd(): boolean {
    return this.#hasAllEvents && this.takeOldBranch();
  }

  /** Answers `ctx.isPatched` when no record is queued: cases 2 to 4 in the header. */
  #decideNow(key: string, name: string): Answer {
    const executor = this.#executor;
    const decided = this.#decide(key);
    if (decided !== null) {
      this.#record(key, name, () => {
        // `next` is the first call after the marker. Later calls of the turn may come from parallel
        // code, which the old code has too.
        const keys = Array.from(executor.operations.pending(), (one) => one.key);
        const after = keys.slice(keys.indexOf(key) + 1);
        const next = after.find((one) => executor.operations.root.hasMade(one)) ?? "";
        return decided && { ...SYNC_TRUE, next };
      });
      return decided && SYNC_TRUE;
    }
    if (executor.events.length > 0) return false;
    if (executor.owner.isPatchedAtEnd) return executor.owner.isPatchedAtEnd() && SYNC_TRUE;
    this.#guesses.add(key);
    return SYNC_TRUE;
  }

  /**
   * Like `#decideNow`, for a value that is too large on this node and has no record. `yes` is the
   * answer that refuses the value.
   */
  #decideRefusal(key: string, yes: Answer): Answer {
    const decided = this.#decide(key);
    if (decided === true) this.#record(key, key.slice(PREFIX.length), () => yes);
    if (decided !== null) return decided && yes;
    const isAtEnd = this.#executor.events.length === 0;
    if (!isAtEnd || this.#executor.owner.isPatchedAtEnd !== undefined) return false;
    this.#guesses.add(key);
    return yes;
  }

  /**
   * Called before an event is consumed. Returns false, and has the run replayed, if a guess has no
   * record that confirms it.
   */
  #confirm(): boolean {
    for (const key of this.#guesses) {
      if ((this.#recordAhead(key) ?? false) !== false) continue;
      this.#executor.owner.answeredWrongly?.(this.#executor.run);
      return false;
    }
    this.#guesses.clear();
    return true;
  }

  #recordAhead(key: string): Answer | undefined {
    const record = this.#executor.events.find(
      ({ command }) => command.type === "Checkpoint" && command.key === key,
    );
    return record?.type === "Checkpoint" ? answerOf(key, record.outcome) : undefined;
  }

  /**
   * Returns the answer that this node gives as the leader; null if it is not for this node to
   * decide.
   */
  #decide(key: string): boolean | null {
    const { run, events, owner } = this.#executor;
    const isPast = events.find((one) => this.#isOfOldBranch(one)) !== undefined;
    return isPast ? null : (owner.decidePatch?.(run, key, events.consumedThrough) ?? null);
  }

  /** Creates the operation that records the leader's answer. `answer` is called after the turn. */
  #record(key: string, name: string, answer: () => Answer): void {
    const decide = (): Outcome => ({
      type: "value",
      payload: encodePayload(answer(), { field: key, limitBytes: Infinity }),
    });
    const map = (): boolean => this.unrecorded.delete(record);
    const work = { type: "markerRecord", decide } as const;
    const record = this.#create({ key, name, work, hooks: { map } });
    this.unrecorded.add(record);
  }

  /**
   * True for an event of an operation that the function has not created, which shows that the run
   * went on without the marker. The engine's own keys, other markers, and a fork's kept outcomes do
   * not show that.
   */
  #isOfOldBranch(event: RunEvent): boolean {
    const { command } = event;
    const { operations, call } = this.#executor;
    if (!("key" in command) || isEngineKey(command.key) || isPatchKey(command.key)) return false;
    return !operations.isCreated(command.key) && call.fork?.isKept(event, command.key) !== true;
  }

  #resolve(marker: Operation, answer: Answer): true {
    this.#executor.operations.release(marker);
    marker.resolve(this.#resume(marker.key, answer));
    return true;
  }

  /** Returns the result of `ctx.patched`, with which the function is about to continue. */
  #resume(key: string, given: Answer): boolean {
    const answer = this.#answer(key, given);
    this.order.passes("resumed", answer === false || isSync(answer) ? key : null);
    return answer !== false;
  }

  #create(options: Omit<OperationOptions, "scope" | "calledAt">): Operation {
    const executor = this.#executor;
    this.#newestKey();
    // Shielded, because the clean-up code of a cancelled run may be patched too.
    const scope = executor.operations.root.unbound();
    return executor.create({ ...options, scope, calledAt: executor.events.now });
  }

  #newestKey(): string | null {
    const { lastKey } = this.#executor.operations;
    const isCounted = lastKey !== null && this.#executor.operations.root.hasMade(lastKey);
    if (isCounted) this.#lastKey = lastKey;
    return this.#lastKey;
  }

  /**
   * Closes a marker and returns its answer. An earlier answer wins over `given`, because the
   * function may have acted on it.
   */
  #answer(key: string, given: Answer): Answer {
    this.#open.delete(key);
    return this.#answers.getOrInsert(key, given);
  }
}

function isSync(answer: Answer): boolean {
  return typeof answer === "object" && answer.isSync === true;
}

function refusalIn(answer: Answer): SizeRefusal | null {
  return typeof answer === "object" ? (answer.refusal ?? null) : null;
}

/** Decodes the record of a marker. */
export function answerOf(key: string, outcome: Outcome): Answer {
  return outcome.type === "value" && (decodePayload(outcome.payload, key) as Answer);
}
