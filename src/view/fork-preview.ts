/** The preview of forks: its type in the HTTP API, and the texts that the page and the CLI share. */

/** A completed step, a child or a call to another run that forks would make again. */
export interface RepeatedStep {
  readonly workflowName: string;
  /** `step`, `child`, or `send` for any other call to a run. */
  readonly kind: string;
  /** Its name, after those of its scopes: `pick / reserve`. */
  readonly name: string;
  /** Number of times, in all runs together. */
  readonly count: number;
}

/** What the forks of some runs would do again. */
export interface ForkPreviewAnswer {
  /** Number of runs that were examined, without their children. */
  readonly runs: number;
  /** In the order in which they ran. */
  readonly repeated: readonly RepeatedStep[];
  /** False if a child's history was not found, or there were more runs or names than a preview covers. */
  readonly isComplete: boolean;
  /** Number of runs, children included, whose end has started an `onFailure` workflow. */
  readonly failureHandlers: number;
  /** Number of `runs` whose parent is not among them, and may have made up for their failure. */
  readonly handledChildren: number;
  /** Number of such children that the repair of a cause would skip. They are not among `runs`. */
  readonly skippedChildren: number;
  /** Number of children that are no longer stored, and may start over. */
  readonly missingChildren: number;
  /** Number of runs whose fork would be refused. */
  readonly refused: number;
  /** The first reason; only its code for a caller who may not see values. */
  readonly refusal: string | null;
}

/** Returns a heading, one line for each repeated step, and notes on what the lines leave out. */
export function previewTexts(preview: ForkPreviewAnswer): {
  readonly title: string;
  readonly steps: readonly string[];
  readonly notes: readonly string[];
} {
  const { runs, repeated, isComplete, failureHandlers, refused, refusal } = preview;
  const handled = failureHandlers === 1 ? "1 run" : `${failureHandlers} runs`;
  const steps = repeated.map(({ workflowName, kind, name, count }) => {
    const what = kind === "step" ? name : `${kind === "child" ? "start of child" : "call"} ${name}`;
    return `${workflowName} / ${what}${count === 1 ? "" : ` (${count} times)`}`;
  });
  const undone = `An onFailure workflow was started for ${handled}. A fork keeps the steps that it may have undone.`;
  const { handledChildren, skippedChildren, missingChildren } = preview;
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
      missingChildren,
      "1 child is no longer stored, and may start over and repeat all its steps.",
      `${missingChildren} children are no longer stored, and may start over and repeat all their steps.`,
    ),
    ...(failureHandlers > 0 ? [undone] : []),
    ...(refused > 0 ? [`${refused} of ${runs} would be refused: ${refusal}`] : []),
    ...(isComplete
      ? []
      : [
          `There may be more: a child's history was not found, or the preview has reached its limit after ${runs} ${runs === 1 ? "run" : "runs"}.`,
        ]),
  ];
  const none = isComplete ? "No completed step would run again." : "The preview is incomplete.";
  const title = steps.length > 0 ? "Completed steps that would run again:" : none;
  return { title, steps, notes };
}
