/** When a long graph continues as new, and what it carries over. */
import type { ReplayRules } from "../../model/base/replay-rules.ts";
import type { Failure } from "../../model/commands/command.ts";
import type { Item } from "./graph-items.ts";
import type { Edges } from "./graph-report.ts";

/** From this history length, a run continues as new as soon as none of its nodes is running. */
const RENEWED_EVENTS = 5000;
/** Maximum number of errors of compensations that the next run reports. */
export const CARRIED_ERRORS_MAX = 20;
/**
 * A run whose input for the next one was too large tries again when its history has grown by this
 * share of its limit.
 */
export const RETRY_RATIO = 0.05;
/** From this share, it fails instead if it has something to undo, for which it needs the rest. */
export const UNDO_RATIO = 0.85;

/** An execution that may have to be undone. */
interface CarriedDone {
  /** Set if it is a dead letter. */
  readonly id?: string;
  readonly nodeName: string;
  readonly config: unknown;
  readonly data: unknown;
}

/**
 * What a long graph carries into its next run besides the state: waiting nodes, dead letters, joins
 * and counts. Ended nodes are not carried over; their results are in the state.
 */
export interface Renewal {
  readonly items: readonly Item[];
  readonly keys: ReadonlySet<string>;
  /** Number of items created so far, by node name. */
  readonly counts: ReadonlyMap<string, number>;
  /** Nodes that have ended since each join last started. */
  readonly joined: ReadonlyMap<string, ReadonlySet<string>>;
  readonly done: readonly CarriedDone[];
  readonly edges: Edges;
  /** Set if the first run of the graph had this rule. */
  readonly failsLostWrites?: true;
  readonly started: number;
  readonly age: number;
  /** True if an earlier run had a child when it continued. */
  readonly hasChildren?: boolean;
  /** Keys of the state that were too large to be carried through the undo. */
  readonly omittedKeys?: readonly string[] | undefined;
  /** Set if the graph is being undone. `done` then has the compensations that are left. */
  readonly undoing?: { readonly cause: Failure; readonly errors: readonly Failure[] } | undefined;
}

/**
 * Returns the rules for a run's state. A continuation gets the newest rules, but a graph that began
 * while the last write won must not fail for that halfway.
 */
export function rulesAfter(renewal: Renewal | undefined, rules: ReplayRules): ReplayRules {
  return renewal === undefined || renewal.failsLostWrites
    ? rules
    : { ...rules, failsLostWrites: false };
}

/**
 * Classifies the history. `long`: continue as new when no node is running. `full`: also start no
 * further node until then.
 */
export function historyStatusOf({
  length,
  continueAsNewSuggested,
}: {
  readonly length: number;
  readonly continueAsNewSuggested: boolean;
}): "fine" | "long" | "full" {
  if (continueAsNewSuggested) return "full";
  return length >= RENEWED_EVENTS ? "long" : "fine";
}
