/**
 * Patches answers `ctx.patched`: whether a run takes the branch that was added to the code later.
 *
 * Invariants: a run has one answer per marker, in all scopes, and the history determines it: an event `patch:id` records it, and without
 * one it is false. Under replay rules 2 a marker is answered before any further event is consumed, so it changes nothing in a run's past.
 * Its record may follow other events, and is looked up ahead. A node that has answered false and then gets such a record replays the run.
 *
 * The record also names an operation that followed the marker. Code that does not ask for the marker must have created it: then the marker
 * has been removed. Otherwise the code is older than the marker.
 */

import { operationKey } from "../../model/base/operation-key.ts";
import type { Outcome } from "../../model/commands/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { decodePayload, encodePayload } from "../../model/values/payload-codec.ts";
import type { RunExecutor } from "./executor.ts";
import type { ExecutorOwner } from "./executor-owner.ts";
import type { Operation, OperationOptions } from "./operation.ts";

const PREFIX = "patch:";

/** The value of a record. An object means true. */
export type Answer = boolean | { readonly next: string };

/** True for the keys of markers. */
export function isPatchKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

/** The markers of one run on this node. */
export class Patches {
  readonly #executor: RunExecutor;
  readonly #owner: ExecutorOwner;
  /** By key. */
  readonly #answers = new Map<string, boolean>();
  readonly #open = new Map<string, Operation>();
  /** The records of answers that this node has given as the leader, until they are consumed. */
  readonly unrecorded: Set<Operation> = new Set();
  /** Key of the operation that the function created last, apart from markers. */
  #lastKey: string | null = null;

  constructor(executor: RunExecutor, owner: ExecutorOwner) {
    this.#executor = executor;
    this.#owner = owner;
  }

  /** True while the function waits for an answer. */
  get isOpen(): boolean {
    return this.#open.size > 0;
  }

  /** `ctx.patched`. */
  isPatched(id: string): Promise<boolean> {
    const executor = this.#executor;
    const key = operationKey("", { kind: "patch", name: id, count: null });
    const known = this.#answers.get(key);
    if (known !== undefined) return executor.trackListeners(Promise.resolve(known));
    const request = this.#open.get(key);
    if (request !== undefined) return request.promise as Promise<boolean>;
    const operation = this.#create({
      key,
      name: id,
      work: { type: executor.call.rules.answersMarkersFirst ? "marker" : "loggedMarker" },
      hooks: { map: (isPatched) => this.#answer(key, isPatched === true) },
    });
    this.#open.set(key, operation);
    return operation.promise as Promise<boolean>;
  }

  /** Answers the first open marker instead of delivering `head`, the next event. Returns false if there is none, or it has to wait. */
  answerBefore(head: RunEvent | undefined): boolean {
    const executor = this.#executor;
    const [marker] = this.#open.values();
    if (marker === undefined || !executor.call.rules.answersMarkersFirst) return false;
    const { key, name } = marker;
    const record = executor.findAhead(
      ({ command }) => command.type === "Checkpoint" && command.key === key,
    );
    if (record?.type === "Checkpoint") {
      return this.#resolve(marker, answerOf(key, record.outcome) !== false);
    }
    // The leader records the answers of one turn together, so this one may be next.
    if (head?.command.type === "Checkpoint" && isPatchKey(head.command.key)) return false;
    const isPast = executor.findAhead((one) => this.#isOfOldBranch(one)) !== undefined;
    const decided = isPast ? null : (this.#owner.decidePatch?.(executor, key) ?? null);
    if (decided === null) return head !== undefined && this.#resolve(marker, false);
    this.#resolve(marker, decided);
    const before = this.#newestKey();
    const decide = (): Outcome => {
      const next = this.#newestKey();
      const answer: Answer = decided && next !== null && next !== before ? { next } : decided;
      return {
        type: "value",
        payload: encodePayload(answer, { field: key, limitBytes: Infinity }),
      };
    };
    const map = (): boolean => this.unrecorded.delete(recording);
    const work = { type: "markerRecord", decide } as const;
    const recording = this.#create({ key, name, work, hooks: { map } });
    this.unrecorded.add(recording);
    return true;
  }

  /** Handles a record that no operation waits for. Returns the key of an operation that the function should have created, or null. */
  learn(key: string, outcome: Outcome): string | null {
    const executor = this.#executor;
    const answer = answerOf(key, outcome);
    const input = this.#answers.get(key);
    const isPatched = this.#answer(key, answer !== false);
    if (!executor.call.rules.answersMarkersFirst) return null;
    if (isPatched !== (answer !== false)) {
      this.#owner.answeredWrongly?.(executor);
      return key;
    }
    if (input !== undefined || this.isOpen || typeof answer === "boolean") return null;
    return executor.operations.isCreated(answer.next) ? null : answer.next;
  }

  /** Answers the first open marker with false, because the history continues on the old branch. Returns false if none is open. */
  takeOldBranch(): boolean {
    const [marker] = this.#open.values();
    return marker !== undefined && this.#resolve(marker, false);
  }

  /** True for an event of an operation that the function has not created. The run's own timers have keys that start with `$`. */
  #isOfOldBranch(event: RunEvent): boolean {
    const { command } = event;
    const { operations, fork } = this.#executor;
    if (!("key" in command) || command.key.startsWith("$") || isPatchKey(command.key)) return false;
    return !operations.isCreated(command.key) && fork?.isKept(event, command.key) !== true;
  }

  #resolve(marker: Operation, isPatched: boolean): true {
    this.#executor.operations.release(marker);
    marker.resolve(this.#answer(marker.key, isPatched));
    return true;
  }

  #create(options: Omit<OperationOptions, "scope" | "calledAt">): Operation {
    const executor = this.#executor;
    this.#newestKey();
    // Shielded, because the clean-up code of a cancelled run may be patched too.
    const scope = executor.operations.root.unbound();
    return executor.create({ ...options, scope, calledAt: executor.now });
  }

  #newestKey(): string | null {
    const { lastKey } = this.#executor.operations;
    const isCounted = lastKey !== null && this.#executor.operations.root.hasMade(lastKey);
    if (isCounted) this.#lastKey = lastKey;
    return this.#lastKey;
  }

  /** The first answer holds. */
  #answer(key: string, isPatched: boolean): boolean {
    this.#open.delete(key);
    const answer = this.#answers.get(key) ?? isPatched;
    this.#answers.set(key, answer);
    return answer;
  }
}

/** Decodes the record of a marker. */
export function answerOf(key: string, outcome: Outcome): Answer {
  return outcome.type === "value" && (decodePayload(outcome.payload, key) as Answer);
}
