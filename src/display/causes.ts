/**
 * Causes and bulk operations: their types in the HTTP API, and the wording that the page and the
 * CLI share.
 */
import type { LookReason, RunSummary } from "../api/descriptions/description.ts";
import { type DivergedTimes, timesNote } from "./divergence.ts";

/**
 * Runs that need attention for the same reason. The cause `other` stands for all beyond the 200
 * largest, and has only a count.
 */
export interface CauseAnswer {
  /** The same on every node. */
  readonly id: string;
  readonly workflowName: string | null;
  /** With the reason `blocked`, only forks have one: the call at which they found a mismatch. */
  readonly step: string | null;
  readonly reason: LookReason | null;
  /** Name and message of the error, with `…` where the runs differ; null if values are hidden. */
  readonly error: string | null;
  /** Number of runs, including `parents`. */
  readonly count: number;
  /** Number of runs that failed only because a child did. */
  readonly parents: number;
  /** Absent if none of the runs owes anything. */
  readonly owing?: Owing | undefined;
  /** True if it has dead letters whose retry needs `children`. */
  readonly needsChoice?: boolean | undefined;
  /** True if it has parked steps that have had their effect, whose retry needs `repeatEffects`. */
  readonly hasEffect?: boolean | undefined;
  /** True if it has parked steps that cannot be completed, such as model calls. */
  readonly refusesValue?: boolean | undefined;
  /**
   * The values of `ctx.now()` at which its runs have left their histories, or would; absent if none
   * has such a time.
   */
  readonly divergedAt?: DivergedTimes | undefined;
  /**
   * If it has runs of the leader's sample of the sleeping runs: a sentence that says how many
   * others may be affected.
   */
  readonly sampleNote?: string | undefined;
  /** Null unless the runs have failed. */
  readonly firstFailedAt: number | null;
  readonly lastFailedAt: number | null;
  /** The newest run that is not among `parents`. */
  readonly newestWorkflowId: string | null;
}

/** Numbers of ended runs by what they owe. */
export type Owing = Readonly<Record<NonNullable<RunSummary["owes"]>, number>>;

/** The body of `POST /bulk`. */
export interface BulkRequest {
  readonly filter: { readonly cause: string };
  /**
   * `delete` needs the role admin. `complete` and `fail` are for parked steps, and `discard` for
   * dead letters.
   */
  readonly do: "fork" | "retry" | "complete" | "fail" | "discard" | "dismiss" | "delete";
  /** The cause as the caller saw it. If it has more runs or a later failure, nothing is done. */
  readonly confirmed?: Pick<CauseAnswer, "count" | "lastFailedAt"> | undefined;
  /**
   * Only for `complete`, which requires it: the result of each step as JSON, or null if the
   * workflow does not read it.
   */
  readonly value?: unknown;
  /**
   * Only for `retry`: do not skip the parked steps that have had their effect. @defaultValue false
   */
  readonly repeatEffects?: boolean | undefined;
  /** Only for `dismiss`. */
  readonly reason?: string | undefined;
  /**
   * Only for `dismiss` and `delete`: do not skip the failed runs that owe something.
   * @defaultValue false
   */
  readonly includeOwing?: boolean | undefined;
  /**
   * For `fork`, "resume" forks failed and terminated children too. A `retry` with it acts only on
   * dead letters that need this choice.
   */
  readonly children?: "restart" | "resume" | undefined;
  /** Only for `fork`: whether the steps after the failure keep their results or run again. */
  readonly afterFailure?: "keep" | "repeat" | undefined;
}

/** `POST /bulk`, `GET /bulk/{id}` */
export interface BulkAnswer {
  readonly id: string;
  /** The node that runs it. No other node knows it. */
  readonly nodeId: string;
  readonly do: BulkRequest["do"];
  readonly startedAt: number;
  /** Number of runs that the cause had at the start. */
  readonly matched: number;
  /** True once `done`, `skipped` and `refused` add up to `matched`. */
  readonly isOver: boolean;
  /** Runs for which the action succeeded. */
  readonly done: number;
  /** Runs to which the action does not apply, and children that are left to their parent. */
  readonly skipped: number;
  /** Those of `skipped` whose parent is not in the cause, and may have made up for them. */
  readonly skippedChildren: number;
  /** Those of `skipped` that owe something. */
  readonly skippedOwing: number;
  /** Those of `skipped` whose retry or fork would repeat a step that has had its effect. */
  readonly skippedEffects: number;
  /** Those of `skipped` that were not forked because they are blocked. */
  readonly skippedBlocked: number;
  readonly refused: number;
  /** Error of the first refusal. */
  readonly refusal: string | null;
  /**
   * Outcomes of `done`, or of the runs that they have continued as. `GET /runs?failedAgain={id}`
   * lists the runs that failed again.
   */
  readonly completed: number;
  readonly running: number;
  readonly failedAgain: number;
}

const REASONS = {
  failed: "failed",
  compensation: "owes a compensation",
  messages: "unhandled messages",
  parked: "parked",
  saga: "saga cut off",
  retrying: "retrying",
  deadLetter: "dead letter",
  history: "near the history limit",
  stalled: "stalling a queue",
  paused: "paused, out of attempts",
  blocked: "blocked",
  diverges: "may go another way",
  definition: "workflow not registered",
  schedule: "blocking a schedule",
} as const;

/** Returns the error of a cause without its class, or what is known without the error. */
export function causeTitle({ error, reason, step, workflowName }: CauseAnswer): string {
  if (reason === null) return "Other causes";
  return error?.replace(/^[\w$]+: (?=.)/, "") || `${step ?? workflowName}: ${REASONS[reason]}`;
}

/** Returns a text such as `send_invoice / render_pdf`. */
export function causePlace({ workflowName, step }: CauseAnswer): string {
  return [workflowName, step].filter((name) => name !== null).join(" / ");
}

/** Returns a text such as `failed, and 2 parents with it`. */
export function causeState({ reason, parents, count }: CauseAnswer): string {
  if (reason === null) return "";
  if (parents === 0) return REASONS[reason];
  const them = count - parents === 1 ? "it" : "them";
  return `failed, and ${parents} ${parents === 1 ? "parent" : "parents"} with ${them}`;
}

/** Counts the runs that owe something; undefined if there are none. */
export function countOwing(runs: readonly Pick<RunSummary, "owes">[]): Owing | undefined {
  const owing = { compensation: 0, parked: 0, messages: 0 };
  for (const { owes } of runs) if (owes !== undefined) owing[owes] += 1;
  return Object.values(owing).some(Boolean) ? owing : undefined;
}

/**
 * Returns a text such as `1 owes a compensation, 2 have unhandled messages`; "" if no run owes
 * anything.
 */
export function owingText(owing: Partial<Owing> = {}): string {
  const { compensation = 0, parked = 0, messages = 0 } = owing;
  const texts = [
    compensation > 0 && `${compensation} ${compensation === 1 ? "owes" : "owe"} a compensation`,
    parked > 0 && `${parked} ${parked === 1 ? "has" : "have"} left an effect to check`,
    messages > 0 && `${messages} ${messages === 1 ? "has" : "have"} unhandled messages`,
  ];
  return texts.filter(Boolean).join(", ");
}

/** Returns what the runs of a cause owe, unless that is the cause itself. */
export function causeDebts({ reason, owing }: CauseAnswer): string {
  return reason === "failed" || reason === null ? owingText(owing) : "";
}

/**
 * Returns what an operator must know of a cause whose runs do not fit the code: that they are a
 * sample, and their times.
 */
export function causeNotes({ sampleNote, divergedAt }: CauseAnswer): string[] {
  return [sampleNote, divergedAt && timesNote(divergedAt)].filter((note) => note !== undefined);
}

/** Returns the bulk action that repairs the runs of a cause; null if there is none. */
export function repairOf(cause: CauseAnswer): "fork" | "retry" | "complete" | null {
  const { reason, step, count, owing, hasEffect, refusesValue } = cause;
  if (hasEffect && !refusesValue) return "complete";
  // These runs have ended.
  if (reason === "parked" && owing?.parked === count) return null;
  if (reason === "blocked" && step !== null) return "fork";
  if (reason === "failed") return "fork";
  return ["retrying", "parked", "paused", "blocked", "deadLetter"].includes(reason ?? "")
    ? "retry"
    : null;
}

const VERBS = {
  fork: ["Resuming", "Resumed"],
  complete: ["Completing the parked steps of", "Completed the parked steps of"],
  fail: ["Failing the parked steps of", "Failed the parked steps of"],
  retry: ["Retrying", "Retried"],
  discard: ["Discarding the dead letters of", "Discarded the dead letters of"],
  dismiss: ["Dismissing", "Dismissed"],
  delete: ["Deleting", "Deleted"],
} as const;

const SKIP_REASONS = {
  fork: "not failed, left to a parent, or repaired already",
  retry: "not waiting",
  complete: "not parked",
  fail: "not parked",
  discard: "not failed",
  dismiss: "not failed",
  delete: "not failed",
} as const;

/** Returns a text such as `Resumed 80 runs`, or `Resuming 12 of 80 runs`. */
export function bulkTitle({ do: action, isOver, done, matched }: BulkAnswer): string {
  const [during, after] = VERBS[action];
  const runs = (isOver ? done : matched) === 1 ? "run" : "runs";
  return isOver ? `${after} ${done} ${runs}` : `${during} ${done} of ${matched} ${runs}`;
}

/**
 * Returns texts such as `78 completed`. It leaves out the runs that failed again, because the page
 * links to those.
 */
export function bulkOutcomes(bulk: BulkAnswer): string[] {
  const { done, completed, running, failedAgain, skipped, refused, refusal } = bulk;
  const { skippedChildren, skippedOwing, skippedEffects, skippedBlocked } = bulk;
  const isRepair = bulk.do === "fork" || bulk.do === "retry" || bulk.do === "complete";
  const explained = skippedChildren + skippedOwing + skippedEffects + skippedBlocked;
  const counts = [
    [completed, "completed"],
    [running, "in progress"],
    [isRepair ? done - completed - running - failedAgain : 0, "ended otherwise"],
    [skipped - explained, `skipped (${SKIP_REASONS[bulk.do]})`],
    [skippedEffects, "skipped (the step has had its effect)"],
    [skippedBlocked, "skipped (blocked, not failed)"],
    [skippedOwing, "skipped (something is owed)"],
    [skippedChildren, "skipped (a parent may have made up for the failure: fork or dismiss by id)"],
    [refused, `refused (${refusal})`],
  ] as const;
  return counts.filter(([count]) => count > 0).map(([count, text]) => `${count} ${text}`);
}
