/**
 * Patches answers `ctx.isPatched` and `ctx.patched`: whether a run takes the branch that was added to the code later.
 *
 * Invariants: a run has one answer per marker, in all scopes, and the history determines it: an event `patch:id` records it, and without
 * one it is false. The leader dispatches nothing between an answer and its record. `isPatched` answers at once, and `patched`, under the
 * rule `answersMarkersFirst`, before any further event is consumed, so a marker changes nothing in a run's past. Its record may follow
 * other events, and is looked up ahead. A node whose answer the history contradicts replays the run.
 *
 * The record also names an operation that followed the marker. Code that does not ask for the marker must have created it: then the marker
 * has been removed. Otherwise the code is older than the marker.
 */

import { ContextMisuseError } from "../../errors/index.ts";
import { operationKey } from "../../model/base/operation-key.ts";
import type { Outcome } from "../../model/commands/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { decodePayload, encodePayload } from "../../model/values/payload-codec.ts";
import type { RunExecutor } from "./executor.ts";
import { MarkerOrder } from "./marker-order.ts";
import type { Operation, OperationOptions } from "./operation.ts";
import { trackUnder } from "./promise-listeners.ts";

const PREFIX = "patch:";

/** The value of a record. An object means true. `next` is empty if no operation followed; `isSync` is set by `ctx.isPatched`. */
export type Answer =
  | boolean
  | { readonly next: string; readonly isSync?: true; readonly refusal?: SizeRefusal };

/** The sizes of a PayloadTooLargeError. */
export interface SizeRefusal {
  readonly limitBytes: number;
  readonly actualBytes: number;
}

/** Start of the keys of the markers that record a value as too large. */
export const REFUSAL_PREFIX = "patch:raftwork-too-large-";

const SYNC_TRUE = { next: "", isSync: true } as const;

/** True for the keys of markers. */
export function isPatchKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

/** The markers of one run on this node. */
export class Patches {
  readonly #executor: RunExecutor;
  readonly order: MarkerOrder;
  /** By key. */
  readonly #answers = new Map<string, Answer>();
  readonly #open = new Map<string, Operation>();
  /** Keys of the markers that this follower has taken for true before the leader's record. */
  readonly #guesses = new Set<string>();
  /** The records of answers that this node has given as the leader, until they are consumed. */
  readonly unrecorded: Set<Operation> = new Set();
  /** Key of the operation that the function created last, apart from markers. */
  #lastKey: string | null = null;
  /** Number of calls of `refusal`. */
  #judgedCount = 0;
  /** True once no more events will be fed: see `runToEnd`. */
  #hasAllEvents = false;

  constructor(executor: RunExecutor) {
    this.#executor = executor;
    this.order = new MarkerOrder(executor);
  }

  /** True while the function waits for an answer. */
  get isOpen(): boolean {
    return this.#open.size > 0;
  }

  /** True while the function of this follower acts on a guessed answer. Nothing that it does may show outside, because the guess may be wrong. */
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

  /** `ctx.isPatched`. */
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
   * Returns the leader's refusal of the next value that must be judged at once, or null if it fits. `own` is this node's. Only a refusal is
   * recorded, as a marker that is true.
   */
  refusal(own: SizeRefusal | null): SizeRefusal | null {
    const key = `${REFUSAL_PREFIX}${this.#judgedCount++}`;
    const yes = own !== null && { ...SYNC_TRUE, refusal: own };
    const answer = this.#recordAhead(key) ?? (yes && this.#decideRefusal(key, yes));
    this.#answers.set(key, answer);
    return refusalIn(answer);
  }

  /** `ctx.patched`. */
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

  /** Uses a turn for the markers instead of delivering `head`, the next event. Returns false if they need none, or have to wait. */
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
    // The leader records the answers of one turn together, in order, so this one may be next.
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

  /** Handles a record that no operation waits for. Returns the key of an operation that the function should have created, or null. */
  learn(key: string, outcome: Outcome): string | null {
    const executor = this.#executor;
    const answer = answerOf(key, outcome);
    const given = this.#answers.get(key);
    const isGuess = this.#guesses.delete(key);
    const isPatched = this.#answer(key, answer) !== false;
    if (!executor.call.rules.answersMarkersFirst && !isGuess && !isSync(answer)) return null;
    const hasOtherLimit = given && refusalIn(given)?.limitBytes !== refusalIn(answer)?.limitBytes;
    if (isPatched !== (answer !== false) || hasOtherLimit === true) {
      executor.owner.answeredWrongly?.(executor);
      return key;
    }
    if (given !== undefined || this.isOpen || typeof answer === "boolean") return null;
    return answer.next === "" || executor.operations.isCreated(answer.next) ? null : answer.next;
  }

  /** Answers the first open marker with false, because the history continues on the old branch. Returns false if none is open. */
  takeOldBranch(): boolean {
    const [marker] = this.#open.values();
    return marker !== undefined && this.#resolve(marker, false);
  }

  /**
   * Called when the run ended after the events that were fed, so markers without an answer took the old branch. Returns true if that needs
   * a turn; call it again after the turn.
   */
  runToEnd(): boolean {
    const needsTurn = this.isOpen && this.#executor.requestTurn();
    this.#hasAllEvents ||= needsTurn;
    return needsTurn;
  }

  /** Uses a turn that has no event for `runToEnd`. Returns false if there is nothing to answer. */
  answerAtEnd(): boolean {
    return this.#hasAllEvents && this.takeOldBranch();
  }

  /** Answers a synchronous marker that has no record. */
  #decideNow(key: string, name: string): Answer {
    const executor = this.#executor;
    const decided = this.#decide(key);
    if (decided !== null) {
      this.#record(key, name, () => {
        // Later calls of the turn may come from parallel code, which the old code has too.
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

  /** Answers for a value that has no record, and is too large on this node. */
  #decideRefusal(key: string, yes: Answer): Answer {
    const decided = this.#decide(key);
    if (decided === true) this.#record(key, key.slice(PREFIX.length), () => yes);
    if (decided !== null) return decided && yes;
    const isAtEnd = this.#executor.events.length === 0;
    if (!isAtEnd || this.#executor.owner.isPatchedAtEnd !== undefined) return false;
    this.#guesses.add(key);
    return yes;
  }

  /** Called before an event is consumed. Returns false, and has the run replayed, if a guess has no record that confirms it. */
  #confirm(): boolean {
    for (const key of this.#guesses) {
      if ((this.#recordAhead(key) ?? false) !== false) continue;
      this.#executor.owner.answeredWrongly?.(this.#executor);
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

  /** Returns the answer that this node gives as the leader; null if it is not for this node to decide. */
  #decide(key: string): boolean | null {
    const isPast = this.#executor.events.find((one) => this.#isOfOldBranch(one)) !== undefined;
    return isPast ? null : (this.#executor.owner.decidePatch?.(this.#executor, key) ?? null);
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

  /** True for an event of an operation that the function has not created. The run's own timers have keys that start with `$`. */
  #isOfOldBranch(event: RunEvent): boolean {
    const { command } = event;
    const { operations, call } = this.#executor;
    if (!("key" in command) || command.key.startsWith("$") || isPatchKey(command.key)) return false;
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

  /** The first answer holds. */
  #answer(key: string, given: Answer): Answer {
    this.#open.delete(key);
    const answer = this.#answers.get(key) ?? given;
    this.#answers.set(key, answer);
    return answer;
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
