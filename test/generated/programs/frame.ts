/**
 * The place of a block in an execution of a generated function: its path, and the scopes, branches
 * and error handling around it.
 */
import type { WorkflowContext } from "../../../src/index.ts";
import type { Account } from "./account.ts";
import type { RunNotes } from "./ledger.ts";

interface Combinator {
  readonly type: string;
  isSettled: boolean;
}

/**
 * The parallel branches that a block is in: the index of each, by the path of the block that forks
 * them.
 */
type Branches = Readonly<Record<string, number>>;

export interface Frame {
  readonly ctx: WorkflowContext;
  readonly path: string;
  /** The names of the scopes around it, as the start of a `Call`'s name. */
  readonly scopes: string;
  readonly branches: Branches;
  readonly item: number | undefined;
  /** The errors that the function or handler throws at its end. */
  readonly errors: unknown[];
  /** Shared by the whole execution. */
  readonly seen: {
    hasError: boolean;
    readonly isCancelled: () => boolean;
    /** The branches of each call that has failed. */
    readonly failedIn: Branches[];
    hasMarker: boolean;
    hasContinued: boolean;
    /** True while a poll waits for votes. Waits of a second one beside it would block the run. */
    isPolling: boolean;
    /** How many bodies, of the function and its handlers, have neither returned nor thrown. */
    running: number;
    readonly pending: Set<string>;
  };
  /** For each `try` around it, the idempotency keys of the results that its body has received. */
  readonly tried: readonly string[][];
  /** Null outside `catch` and `finally`. `repeatedBy` says who is told that forks repeat it. */
  readonly handling: {
    readonly hasError: boolean;
    readonly tried: readonly string[];
    readonly repeatedBy: "step" | "scope" | "fork" | null;
  } | null;
  readonly sagas: readonly string[];
  /** The innermost shielded scope around it. */
  readonly shield: { isOpen: boolean } | null;
  /** Whether code around it catches errors. */
  readonly catches: boolean;
  /** The calls of `Promise.all` and `Promise.race` around it. */
  readonly combinators: readonly Combinator[];
  readonly notes: RunNotes;
  /** Null if the function has no variable. */
  readonly account: Account | null;
  /** Shared by the whole execution; null outside the root workflow. */
  readonly inbox: { isListening: boolean; readonly handled: Set<number> } | null;
}

/** The frame for one item of the block at `path`. */
export function itemOf(frame: Frame, path: string, item: number): Frame {
  return { ...frame, path: `${path}.${item}`, item };
}

/** The frame for one of the parallel branches of the block at `path`. */
export function branchOf(frame: Frame, path: string, at: number): Frame {
  return { ...frame, branches: { ...frame.branches, [path]: at } };
}

/**
 * True if ordinary work goes on after the failure: in a cancelled run, or in another branch of a
 * `Promise.all`, but not of a map.
 */
export function outlivesFailure({ seen, branches }: Frame): boolean {
  const isSibling = ([path, at]: [string, number]): boolean =>
    /\/(all|each)\d+$/.test(path) && (branches[path] ?? at) !== at;
  const items = Object.entries(branches).filter(([path]) => /\/map\d+$/.test(path));
  const own = seen.failedIn.filter((one) => items.every(([path, at]) => one[path] === at));
  return seen.isCancelled() || own.some((one) => Object.entries(one).some(isSibling));
}
