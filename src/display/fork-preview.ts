/**
 * The preview of forks: its type in the HTTP API, and the texts that the page and the CLI share.
 */
import { quoted } from "./format.ts";

/** A step, a child or a call to another run in a list of a preview. */
export interface RepeatedStep {
  readonly workflowName: string;
  /** `step`, `child`, or `send` for any other call to a run. */
  readonly kind: string;
  /** Its name, after those of its scopes: `pick / reserve`. */
  readonly name: string;
  /** Number of times, in all runs together. */
  readonly count: number;
}

/** A compensation or a step that has failed, and that a fork would not retry. */
export interface OwedStep {
  readonly workflowId: string;
  /** The `from` of a fork that retries it. */
  readonly key: string;
}

/** What the forks of some runs would do again, and what they would not. */
export interface ForkPreviewAnswer {
  /** Number of runs that were examined, without their children. */
  readonly runs: number;
  /** The completed steps that run again, in the order in which they ran. */
  readonly repeated: readonly RepeatedStep[];
  /**
   * The steps from after the failure that keep their results, and have no `afterFailure` of their
   * own.
   */
  readonly keptAfterFailure: readonly RepeatedStep[];
  /** The steps that failed or did not end, and run again with a new idempotency key. */
  readonly newKeys: readonly RepeatedStep[];
  /** The failed compensations that would not be retried. */
  readonly owed: readonly OwedStep[];
  /**
   * The failures that a function caught before it threw an error of its own. Their steps fail
   * again.
   */
  readonly caught?: readonly OwedStep[] | undefined;
  /** The children that may start over and repeat steps, if the request has no `children`. */
  readonly restartedChildren?: readonly RepeatedStep[] | undefined;
  /**
   * The completed calls that share a name in one scope, if the function threw an error of its own.
   * Their results may shift.
   */
  readonly sharedNames?: readonly RepeatedStep[] | undefined;
  /**
   * False if a child's history was not found, or there were more runs or names than a preview
   * covers.
   */
  readonly isComplete: boolean;
  /** Number of runs, children included, whose end has started an `onFailure` workflow. */
  readonly failureHandlers: number;
  /** Number of `runs` whose parent is not among them, and may have made up for their failure. */
  readonly handledChildren: number;
  /** Number of such children that the repair of a cause would skip. They are not among `runs`. */
  readonly skippedChildren: number;
  /**
   * Number of runs that the repair of a cause would skip, because a step has had its effect. They
   * are not among `runs`. Absent if none.
   */
  readonly skippedEffects?: number | undefined;
  /** Number of children that are no longer stored, and may start over. */
  readonly missingChildren: number;
  /** Number of runs whose fork would be refused. */
  readonly refused: number;
  /** The first reason; only its code for a caller who may not see values. */
  readonly refusal: string | null;
}

/** A heading, and one line for each step. */
export interface PreviewSection {
  readonly title: string;
  readonly steps: readonly string[];
  /** True if the user should read it before the fork. */
  readonly isWarning: boolean;
}

/** What each value of `afterFailure` means, for the person who chooses. */
export const AFTER_FAILURE_TEXTS = {
  keep: "They do not run again. Right for the other items of a batch.",
  repeat: "They run again if the workflow reaches them. Right for steps in catch and finally.",
} as const;

/** The same for `children`. */
export const CHILDREN_TEXTS = {
  resume: "Each continues from its failure, and keeps its completed steps.",
  restart: "Each starts over, and runs its completed steps again.",
} as const;

/** Returns a text such as `order / pay / charge (3 times)`. */
export function stepText({ workflowName, kind, name, count }: RepeatedStep): string {
  const what = kind === "step" ? name : `${kind === "child" ? "start of child" : "call"} ${name}`;
  return `${workflowName} / ${what}${count === 1 ? "" : ` (${count} times)`}`;
}

function sectionsOf(preview: ForkPreviewAnswer): PreviewSection[] {
  const { repeated, keptAfterFailure, newKeys, owed, isComplete } = preview;
  const section = (title: string, steps: string[], isWarning = true): PreviewSection[] =>
    steps.length > 0 ? [{ title, steps, isWarning }] : [];
  const warnings = [
    ...section("Completed steps that would run again:", repeated.map(stepText)),
    ...section(
      "Steps that ran after the failure and would not run again:",
      keptAfterFailure.map(stepText),
    ),
    ...section(
      "Failed compensations that would not be retried:",
      owed.map(({ workflowId, key }) => `to retry it, fork ${workflowId} from ${key}`),
    ),
    ...section(
      "Failures that the workflow caught, and that would not be repaired:",
      (preview.caught ?? []).map(
        ({ workflowId, key }) =>
          `to repair it and the later ones: raftwork fork ${quoted(workflowId)} --from ${quoted(key)} --after-failure keep`,
      ),
    ),
    ...section(
      "Steps that share a name. If the workflow had skipped one, another may run twice:",
      (preview.sharedNames ?? []).map(stepText),
    ),
  ];
  const renewed = section(
    "Failed steps that would get a new idempotency key:",
    newKeys.map(stepText),
    false,
  );
  if (warnings.length > 0) return [...warnings, ...renewed];
  const none =
    renewed.length > 0
      ? "Completed steps keep their results."
      : "No completed step would run again.";
  const title = isComplete ? none : "The preview is incomplete.";
  return [{ title, steps: [], isWarning: false }, ...renewed];
}

/** Returns at least one section, and notes on what the sections leave out. */
export function previewTexts(preview: ForkPreviewAnswer): {
  readonly sections: readonly PreviewSection[];
  readonly notes: readonly string[];
} {
  const { runs, isComplete, failureHandlers, refused, refusal } = preview;
  const handled = failureHandlers === 1 ? "1 run" : `${failureHandlers} runs`;
  const undone = `An onFailure workflow was started for ${handled}. A fork keeps the steps that it may have undone.`;
  const { handledChildren, skippedChildren, skippedEffects = 0, missingChildren } = preview;
  const note = (count: number, one: string, many: string): string[] =>
    count > 0 ? [count === 1 ? one : many] : [];
  const notes = [
    ...note(
      handledChildren,
      "The parent of 1 run may have made up for its failure, with a refund or another child. A fork does the work regardless.",
      `The parents of ${handledChildren} runs may have made up for their failures, with a refund or another child. A fork does the work regardless.`,
    ),
    ...note(
      skippedChildren,
      "1 child would be skipped: its parent may have made up for the failure. Fork or dismiss it by its id.",
      `${skippedChildren} children would be skipped: their parents may have made up for the failures. Fork or dismiss them by their ids.`,
    ),
    ...note(
      skippedEffects,
      "1 run would be skipped: its fork would repeat a step that has had its effect. If that is safe, fork it by its id.",
      `${skippedEffects} runs would be skipped: their forks would repeat a step that has had its effect. If that is safe, fork them by their ids.`,
    ),
    ...note(
      missingChildren,
      "1 child is no longer stored, and may start over and repeat all its steps. If it is to be resumed, its parent gets an error instead.",
      `${missingChildren} children are no longer stored, and may start over and repeat all their steps. If they are to be resumed, their parents get errors instead.`,
    ),
    ...(failureHandlers > 0 ? [undone] : []),
    ...(refused > 0 ? [`${refused} of ${runs} would be refused: ${refusal}`] : []),
    ...(isComplete
      ? []
      : [
          `There may be more: a child's history was not found, or the preview has reached its limit after ${runs} ${runs === 1 ? "run" : "runs"}.`,
        ]),
  ];
  return { sections: sectionsOf(preview), notes };
}
