/**
 * NodeChildren lets a retried graph node take over the child runs of its earlier executions, so
 * that the retry does not repeat their effects. "Node" here means a `flow` node of a graph, whose
 * code makes context calls.
 *
 * A call that would start a child *claims* an earlier child instead: by workflow id if the child is
 * *named* (its call chose the id), and otherwise by input. A child *stands* if it has completed or
 * is still running. It is *in doubt* if the node may have undone it, as by a refund in a `catch`.
 *
 * Invariant: it does not guess. If a completed child is in doubt, or it is unclear whether a call
 * means an earlier child, the retry is *refused*: the node fails again until an operator makes a
 * `ChildrenChoice`. The node's own code cannot catch the refusal.
 */
import { InvalidArgumentError } from "../../../errors/index.ts";
import type { Logger } from "../../../util/base/logger.ts";
import { sourcesOf } from "../operations/error-sources.ts";
import type { Operation } from "../operations/operation.ts";

/**
 * An operator's choice for a retry: `resume` uses the results of earlier children, and `restart`
 * starts them again. After a refusal, `restart` applies only to the children in doubt or without a
 * clear match; otherwise it applies to all completed children.
 */
export type ChildrenChoice = "resume" | "restart";

/** A child that an execution of a node has started. It may end after that execution. */
export interface NodeChild {
  readonly workflowId: string;
  readonly runNumber: number;
  /** Hash of the child's input, by which a retry recognizes a child that is not named. */
  readonly inputHash?: string | undefined;
  /** True if the node's code chose the workflow id, so that a retry can find the child by it. */
  readonly isNamed?: boolean;
  /** The child's operation key without the node's own scope, which differs between executions. */
  at: string;
  /** The encoded command with which the child completed. A retry takes the result from it. */
  end?: Uint8Array;
  /**
   * True if the node may have undone the child (`#noteDoubts`), so that a retry cannot rely on its
   * result.
   */
  isInDoubt?: boolean;
  /**
   * True from a refusal that names this child until the operator chooses. It shows that the choice
   * answers a refusal.
   */
  isAskedAbout?: boolean;
}

interface NodeChildrenOptions {
  /**
   * The children of all executions of the node. The set is shared, and this execution adds its own
   * children to it.
   */
  readonly all: Set<NodeChild>;
  /** The first segment of the keys of the node's operations. */
  readonly head: string;
  readonly choice: ChildrenChoice | undefined;
  /**
   * For each running child, the operation that waits for its end. It shows whether the child has
   * been cancelled.
   */
  readonly waits: WeakMap<NodeChild, Operation>;
  /** Returns the seq of the event that the function consumed last. */
  readonly seq: () => number;
  readonly logger: Logger;
}

const LOGGED_MAX = 20;
const STARTS_OVER =
  "a retried node starts failed children over, which repeats their completed steps; let those children park their steps instead";

/** Matches the calls of one execution of a node with the children of its earlier executions. */
export class NodeChildren {
  readonly #options: NodeChildrenOptions;
  /** The earlier children that no call has claimed, by workflow and then workflow id or input. */
  readonly #unclaimed = new Map<string, Set<NodeChild>>();
  /**
   * The unclaimed children that stand and are not named, by workflow. A call with a new input may
   * mean one of them.
   */
  readonly #unnamed = new Map<string, Set<NodeChild>>();
  /**
   * The unclaimed children that stand and are named, by workflow and also by workflow and input. A
   * call with a new id may mean one of them.
   */
  readonly #named = new Map<string, Set<NodeChild>>();
  readonly #byWorkflowId = new Map<string, NodeChild>();
  /**
   * The seq of the turn in which this execution made each call, by key as in `NodeChild.at`.
   * `#noteDoubts` needs their order.
   */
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

  /**
   * Runs the node's code. A refusal cancels it through `abortSignal`.
   * @throws {InvalidArgumentError} if the retry is refused.
   */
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

  /**
   * Notes a step, a child or a call to another run that the node creates, because any of them may
   * undo an earlier child.
   */
  called(key: string): void {
    this.#calledIn.set(this.#at(key), this.#options.seq());
  }

  /**
   * Records a child that this execution has started or claimed, for the next retry. A start may be
   * committed after the execution has failed.
   */
  add(child: NodeChild, key: string): void {
    child.at = this.#at(key);
    this.#options.all.add(child);
    this.#claimedIn.set(child, this.#calledIn.get(child.at) ?? this.#options.seq());
  }

  /** Forgets the children of a saga that has been undone, so that a retry starts them again. */
  undone(path: string): void {
    const { all } = this.#options;
    for (const child of all) if (child.at.startsWith(this.#at(path))) all.delete(child);
  }

  /** True if the child has completed, or is running and not cancelled. */
  stands(child: NodeChild): boolean {
    const wait = this.#options.waits.get(child);
    return child.end !== undefined || (wait?.isSettled === false && !wait.scope.cancelledBy);
  }

  /**
   * True if a call that has found no child by workflow id may still mean an earlier child of the
   * workflow `base`, so inputs must be compared.
   */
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

  /**
   * Claims the earlier child with this workflow id or, if that one is taken, the next with the same
   * input. The child may have failed.
   */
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
   * Claims a child for a call that has found none by workflow id. `match` is the result of
   * `withInput`. If the call differs from an earlier child in its input or its id, the operator's
   * choice decides whether it gets that child.
   * @throws {InvalidArgumentError} if that choice is needed and missing.
   */
  claimMatch(base: string, match: string | null, isNamed: boolean): NodeChild | undefined {
    const same = match === null || isNamed ? undefined : this.claim(base, match);
    if (same !== undefined) return same;
    const found = match === null ? undefined : this.#byWorkflowId.get(`${base} ${match}`);
    // The leader found `match` in an earlier turn. Since then, another call may have claimed that
    // child by its workflow id.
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
   * Marks the children that this failed execution may have undone. The history does not say whether
   * a call was a refund, so a child is trusted only if:
   *
   * - the node's error came from a call, and not from its own code, which may have rejected the
   *   child's result;
   * - that call was not made before the child's; and
   * - no other call came after the child's, apart from children of the same workflow up to the
   *   failed call.
   *
   * Calls in other items of a map do not count.
   */
  #noteDoubts(error: unknown): void {
    const calls = [...this.#calledIn];
    const refusedIn = this.#refusedIn;
    const sources = new Set(sourcesOf(error).map((key) => this.#at(key)));
    const failed = calls.filter(([at]) => refusedIn === undefined && sources.has(at));
    const failedIn = refusedIn ?? failed[0]?.[1];
    // If the retry was refused, only the calls from the refusal on count: they are its error
    // handling, which may undo children.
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

/**
 * The turn of the last call, by the path of a scope and then by the name of the call or inner scope
 * in it.
 */
type TurnsByLevel = Map<string, Map<string, number>>;

function turnsByLevel(calls: readonly (readonly [at: string, turn: number])[]): TurnsByLevel {
  const turns: TurnsByLevel = new Map();
  for (const [at, turn] of calls) {
    for (const [path, name] of levelsOf(at))
      turns.getOrInsertComputed(path, () => new Map()).set(name, turn);
  }
  return turns;
}

/**
 * Returns the calls that may concern a child: all but those in other items of a map around it.
 * `isSame` marks the start of a child of the same workflow in the same scope.
 */
function callsBeside({ at }: NodeChild, turns: TurnsByLevel): { turn: number; isSame: boolean }[] {
  return levelsOf(at).flatMap(([path, own], depth, { length }) =>
    [...(turns.get(path) ?? [])]
      .filter(([name]) => name !== own || depth === length - 1)
      .map(([name, turn]) => ({ turn, isSame: name === own })),
  );
}

function addTo(groups: Map<string, Set<NodeChild>>, key: string, child: NodeChild): void {
  groups.getOrInsertComputed(key, () => new Set()).add(child);
}

const REFUSED_FIELD = "the retry's option children";

/**
 * True if a node with these children and this error has failed because it needs an operator's
 * choice.
 */
export function isRefusal(children: ReadonlySet<NodeChild>, error: string | null): boolean {
  // `isAskedAbout` alone is not enough, because it stays set if a later retry without a choice
  // fails for another reason.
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
