/**
 * NodeChildren lets one execution of a `flow` node take over the children of its earlier executions, so that a retry does not repeat their
 * effects.
 *
 * Invariant: it does not guess. If a child may have been undone, or a new call may or may not stand for it, the node fails again until an
 * operator chooses. The node's own code cannot catch that.
 */
import { InvalidArgumentError } from "../../errors/index.ts";
import type { Logger } from "../../util/logger.ts";
import { sourcesOf } from "./error-sources.ts";
import type { Operation } from "./operation.ts";

/** What a retry does with the children that are in doubt. Without a refusal before it, `restart` applies to all completed children. */
export type ChildrenChoice = "resume" | "restart";

/** A child that an execution of a node has started. It may end after that execution. */
export interface NodeChild {
  readonly workflowId: string;
  readonly runNumber: number;
  /** Hash of its input, which identifies it unless it is named. */
  readonly inputHash?: string | undefined;
  /** True if the call gave it its workflow id. */
  readonly isNamed?: boolean;
  /** Its operation key, without the node's own scope. */
  at: string;
  /** Its encoded last command, once it has completed. */
  end?: Uint8Array;
  /** True if its node did something that may have undone it. */
  isInDoubt?: boolean;
  /** True from when a refusal names it until the operator chooses. */
  isAskedAbout?: boolean;
}

interface NodeChildrenOptions {
  /** The children of all executions. This one adds its own. */
  readonly all: Set<NodeChild>;
  /** The first segment of the keys of the node's operations. */
  readonly head: string;
  readonly choice: ChildrenChoice | undefined;
  /** The operations that wait for running children. */
  readonly waits: WeakMap<NodeChild, Operation>;
  /** Returns the seq of the event that the function consumed last. */
  readonly seq: () => number;
  readonly logger: Logger;
}

const LOGGED_MAX = 20;
const STARTS_OVER =
  "a retried node starts failed children over, which repeats their completed steps; let those children park their steps instead";

/** The children of one execution of a node. */
export class NodeChildren {
  readonly #options: NodeChildrenOptions;
  /** The earlier children that no call has claimed, by workflow and then workflow id or input. */
  readonly #unclaimed = new Map<string, Set<NodeChild>>();
  /** Those that stand and are not named, by workflow. */
  readonly #unnamed = new Map<string, Set<NodeChild>>();
  /** Those that stand and are named, by workflow, and also by workflow and input. */
  readonly #named = new Map<string, Set<NodeChild>>();
  readonly #byWorkflowId = new Map<string, NodeChild>();
  /** The turn in which this execution called each of its steps, children and other runs, by `at`. */
  readonly #calledIn = new Map<string, number>();
  readonly #claimedIn = new Map<NodeChild, number>();
  readonly #refusal = new AbortController();
  #refusedIn: number | undefined;

  constructor(options: NodeChildrenOptions) {
    this.#options = options;
    const { all, choice } = options;
    const isAnswer = [...all].some(({ isAskedAbout }) => isAskedAbout);
    for (const child of choice === undefined ? [] : all) {
      if (choice === "restart" && child.end && (child.isInDoubt || !isAnswer)) all.delete(child);
      child.isInDoubt = child.isAskedAbout = false;
    }
    for (const child of all) {
      const base = baseOf(child.at);
      addTo(this.#unclaimed, identityOf(child), child);
      this.#byWorkflowId.set(`${base} ${child.workflowId}`, child);
      if (!this.stands(child)) continue;
      addTo(child.isNamed ? this.#named : this.#unnamed, base, child);
      if (child.isNamed) addTo(this.#named, `${base} ${child.inputHash}`, child);
    }
  }

  /** Runs the node's scope, which the signal cancels at a refusal. @throws {InvalidArgumentError} for a refusal. */
  async run<T>(scope: (abortSignal: AbortSignal) => Promise<T>): Promise<T> {
    const { all, choice, logger } = this.#options;
    const doubted = [...all].find(({ isInDoubt, end }) => isInDoubt && end);
    if (doubted !== undefined)
      throw refusal(
        doubted,
        "has completed, but the node may have undone it or rejected its result",
      );
    const failed = [...all].filter((child) => !this.stands(child)).slice(0, LOGGED_MAX);
    if (failed.length > 0 && choice !== "restart")
      logger.warn({ children: failed.map(({ workflowId }) => workflowId) }, STARTS_OVER);
    const { signal } = this.#refusal;
    try {
      const result = await scope(signal);
      signal.throwIfAborted();
      return result;
    } catch (error) {
      this.#noteDoubts(error);
      throw signal.aborted ? signal.reason : error;
    }
  }

  /** Called when the node creates a step, a child or a call to another run. */
  called(key: string): void {
    this.#calledIn.set(this.#at(key), this.#options.seq());
  }

  /** Records a child that this execution has started, also after it has failed, or has taken over. */
  add(child: NodeChild, key: string): void {
    child.at = this.#at(key);
    this.#options.all.add(child);
    this.#claimedIn.set(child, this.#calledIn.get(child.at) ?? this.#options.seq());
  }

  /** Forgets the children of a saga that has been undone. */
  undone(path: string): void {
    const { all } = this.#options;
    for (const child of all) if (child.at.startsWith(this.#at(path))) all.delete(child);
  }

  /** True if the child has completed, or is running and not cancelled. */
  stands(child: NodeChild): boolean {
    const wait = this.#options.waits.get(child);
    return child.end !== undefined || (wait?.isSettled === false && !wait.scope.cancelledBy);
  }

  /** True if a call of this workflow that no workflow id matches may stand for an earlier child. */
  mayMatch(base: string, isNamed: boolean): boolean {
    const named = isNamed ? this.#first(this.#named, base) : undefined;
    return (named ?? this.#first(this.#unnamed, base)) !== undefined;
  }

  /** Returns the workflow id of an earlier child with this input; null if there is none. */
  withInput(base: string, inputHash: string, isNamed: boolean): string | null {
    const input = `${base} ${inputHash}`;
    const [first] = isNamed
      ? [this.#first(this.#named, input)]
      : (this.#unclaimed.get(input) ?? []);
    return first?.workflowId ?? null;
  }

  /** Claims the earlier child with this workflow id, or the next one with its input. It may have failed. */
  claim(base: string, workflowId: string): NodeChild | undefined {
    const named = this.#byWorkflowId.get(`${base} ${workflowId}`);
    const same = named && this.#unclaimed.get(identityOf(named));
    const [first] = same ?? [];
    const child = named !== undefined && !named.isNamed && same?.has(named) ? named : first;
    if (child === undefined) return undefined;
    same?.delete(child);
    this.#unnamed.get(base)?.delete(child);
    for (const key of [base, `${base} ${child.inputHash}`]) this.#named.get(key)?.delete(child);
    return this.#options.all.delete(child) ? child : undefined;
  }

  /**
   * Claims the child for a call that no workflow id matches. `match` is the result of `withInput`. A call with a new input or a new id gets
   * the child that the operator has chosen.
   * @throws {InvalidArgumentError} without a choice.
   */
  claimMatch(base: string, match: string | null, isNamed: boolean): NodeChild | undefined {
    const same = match === null || isNamed ? undefined : this.claim(base, match);
    if (same !== undefined) return same;
    const found = match === null ? undefined : this.#byWorkflowId.get(`${base} ${match}`);
    // A call with its own id may have claimed it since the match.
    const isUnclaimed = found !== undefined && this.#named.get(base)?.has(found) === true;
    const child = isUnclaimed ? found : this.#first(this.#unnamed, base);
    const { choice, seq } = this.#options;
    if (child === undefined || choice === "restart") return undefined;
    if (choice === "resume") return this.claim(base, child.workflowId);
    this.#refusedIn ??= seq();
    const reason = child.isNamed
      ? "has the same input, but the retry passes another workflowId"
      : "has no workflowId, and the retry passes another input";
    this.#refusal.abort(refusal(child, reason));
    throw this.#refusal.signal.reason;
  }

  #first(groups: Map<string, Set<NodeChild>>, key: string): NodeChild | undefined {
    for (const child of groups.get(key) ?? [])
      if (this.stands(child) && this.#options.all.has(child)) return child;
    return undefined;
  }

  /**
   * Marks the children that may not count any more. No history says whether a call was a refund, so a child is certain only if a call failed
   * the node, and none but that one, and other children of its workflow, followed it. Calls in another item of a map do not count.
   */
  #noteDoubts(error: unknown): void {
    const calls = [...this.#calledIn];
    const refusedIn = this.#refusedIn;
    const sources = new Set(sourcesOf(error).map((key) => this.#at(key)));
    const failed = calls.filter(([at]) => refusedIn === undefined && sources.has(at));
    const failedIn = refusedIn ?? failed[0]?.[1];
    // A refused retry only adds the doubts about its clean-up.
    const others = calls.filter(([at, turn]) => !sources.has(at) && turn >= (refusedIn ?? 0));
    const [lastOthers, firstFailed] = [turnsByLevel(others), turnsByLevel(failed.toReversed())];
    for (const child of this.#options.all) {
      const since = this.#claimedIn.get(child) ?? -1;
      child.isInDoubt ||=
        failedIn === undefined ||
        callsBeside(child, firstFailed).some(({ turn }) => turn < since) ||
        callsBeside(child, lastOthers).some(
          ({ turn, isSame }) => turn > since && (!isSame || turn > failedIn),
        );
    }
  }

  #at(key: string): string {
    return key.slice(this.#options.head.length + 1);
  }
}

/** Returns `child:NAME` for the key of a child. */
function baseOf(at: string): string {
  return at.slice(at.lastIndexOf("/") + 1, at.lastIndexOf("#"));
}

function identityOf({ at, inputHash, isNamed, workflowId }: NodeChild): string {
  return `${baseOf(at)} ${isNamed ? `=${workflowId}` : inputHash}`;
}

/** Returns each segment of a key as the path before it, and its name without the number. */
function levelsOf(at: string): [path: string, name: string][] {
  const segments = at.split("/");
  return segments.map((one, depth) => [
    segments.slice(0, depth).join("/"),
    one.replace(/#\d+$/, ""),
  ]);
}

/** The turn of the last call, by the path of a scope and the name of what follows it. */
type TurnsByLevel = Map<string, Map<string, number>>;

function turnsByLevel(calls: readonly (readonly [at: string, turn: number])[]): TurnsByLevel {
  const turns: TurnsByLevel = new Map();
  for (const [at, turn] of calls) {
    for (const [path, name] of levelsOf(at))
      turns.set(path, (turns.get(path) ?? new Map<string, number>()).set(name, turn));
  }
  return turns;
}

/** Returns the calls that are not in another item of a map around the child. `isSame`: a child of its workflow in its scope. */
function callsBeside({ at }: NodeChild, turns: TurnsByLevel): { turn: number; isSame: boolean }[] {
  return levelsOf(at).flatMap(([path, own], depth, { length }) =>
    [...(turns.get(path) ?? [])]
      .filter(([name]) => name !== own || depth === length - 1)
      .map(([name, turn]) => ({ turn, isSame: name === own })),
  );
}

function addTo(groups: Map<string, Set<NodeChild>>, key: string, child: NodeChild): void {
  groups.set(key, (groups.get(key) ?? new Set<NodeChild>()).add(child));
}

const REFUSED_FIELD = "the retry's option children";

/** True if a node with these children and this error has failed because it needs an operator's choice. */
export function isRefusal(children: ReadonlySet<NodeChild>, error: string | null): boolean {
  // A child stays marked if a retry without a choice fails in another way.
  return error?.includes(REFUSED_FIELD) === true && [...children].some((one) => one.isAskedAbout);
}

function refusal(child: NodeChild, reason: string): InvalidArgumentError {
  child.isAskedAbout = true;
  return new InvalidArgumentError({
    field: REFUSED_FIELD,
    expected: '"resume" to use the results of earlier children, or "restart" to start them again',
    found: `none; the child ${JSON.stringify(child.workflowId)} (${child.at}) ${reason}`,
  });
}
