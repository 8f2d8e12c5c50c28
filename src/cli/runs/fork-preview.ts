/**
 * The preview of `raftwork fork`, and its questions about children and the steps after the failure.
 */
import { on } from "node:events";
import {
  AFTER_FAILURE_TEXTS,
  CHILDREN_TEXTS,
  type ForkPreviewAnswer,
  previewTexts,
  type RepeatedStep,
  stepText,
} from "../../display/fork-preview.ts";
import type { ForkRunRequest } from "../../http-api/answers.ts";
import { CommandError, EXIT } from "../base/command-error.ts";
import { oneLine } from "../base/table.ts";

/** What the user may have to choose. */
export type Choices = Pick<ForkRunRequest, "afterFailure" | "children">;

/** The flags that answer or skip the questions. */
export interface ChoiceFlags extends Choices {
  readonly from?: string | undefined;
  readonly yes?: boolean | undefined;
}

/** Returns the lines of a preview. `subject` is a workflow id, or a text such as `3 runs`. */
export function previewLines(subject: string, preview: ForkPreviewAnswer): string[] {
  const { sections, notes } = previewTexts(preview);
  const lines = sections.flatMap(({ title, steps }, at) => [
    at === 0 ? `${oneLine(subject)}  ${title}` : title,
    ...steps.map((step) => `  ${oneLine(step)}`),
  ]);
  return [...lines, ...notes.map((note) => oneLine(note))];
}

/**
 * Returns the `children` and `afterFailure` of a fork. If it would start children over or keep
 * steps from after the failure, and no flag has chosen, the user at a terminal is asked, and a
 * script gets a warning.
 * @throws {CommandError} if the user gives no answer.
 */
export async function chosenOptions(
  subject: string,
  readPreview: (choices: Choices) => Promise<ForkPreviewAnswer>,
  flags: ChoiceFlags,
): Promise<Choices> {
  const { afterFailure, from, children, yes } = flags;
  const choices = { afterFailure, children };
  const isSettled = afterFailure === "keep" || (afterFailure === "repeat" && children !== "resume");
  if ((isSettled && children !== undefined) || (from !== undefined && !afterFailure))
    return choices;
  const { stdin, stdout, stderr } = process;
  const mayAsk = stdin.isTTY && stdin.readable && stdout.isTTY && stderr.isTTY && !yes;
  const preview = await readPreview(choices).catch((error: unknown) => {
    // The fork reports a refusal itself.
    if (!(error instanceof CommandError) || (mayAsk && error.exitCode === EXIT.unreached))
      throw error;
  });
  if (!preview) return choices;
  const warn = (what: string, steps: readonly RepeatedStep[], advice: string): void => {
    stderr.write(
      `${oneLine(`Warning: ${subject}: ${what}: ${steps.map(stepText).join(", ")}. ${advice}`)}\n`,
    );
  };
  const { restartedChildren = [], keptAfterFailure } = preview;
  if (restartedChildren.length > 0 && mayAsk) {
    const answer = await ask(subject, preview, "Resume or restart the children?", CHILDREN_TEXTS);
    return chosenOptions(subject, readPreview, { ...flags, children: answer });
  }
  if (restartedChildren.length > 0) {
    const advice = "Choose with --children resume or --children restart.";
    warn("these children may start over and repeat their steps", restartedChildren, advice);
  }
  if (isSettled || keptAfterFailure.length === 0) return choices;
  if (mayAsk && afterFailure === undefined) {
    const question = "Keep or repeat the steps after the failure?";
    const answer = await ask(subject, preview, question, AFTER_FAILURE_TEXTS);
    return chosenOptions(subject, readPreview, { ...flags, afterFailure: answer });
  }
  const advice =
    afterFailure === undefined
      ? "Choose with --after-failure keep or --after-failure repeat."
      : "Children get the choice only when every node is upgraded.";
  warn("these steps ran after the failure and will not run again", keptAfterFailure, advice);
  return choices;
}

async function ask<Answer extends string>(
  subject: string,
  preview: ForkPreviewAnswer,
  text: string,
  meanings: Readonly<Record<Answer, string>>,
): Promise<Answer> {
  const { stdin, stderr } = process;
  const answers = Object.keys(meanings) as Answer[];
  const width = Math.max(...answers.map(({ length }) => length));
  const explained = answers.map((answer) => `  ${answer.padEnd(width)}  ${meanings[answer]}`);
  const question = `${text} [${answers.join("/")}] `;
  stderr.write(`${[...previewLines(subject, preview), "", ...explained].join("\n")}\n${question}`);
  // A terminal delivers a line at a time. `linesOf` would close stdin before the question about the
  // next run.
  try {
    for await (const [line] of on(stdin.resume(), "data", { close: ["end"] })) {
      const answer = answers.find((one) => one === String(line).trim().toLowerCase());
      if (answer !== undefined) return answer;
      stderr.write(question);
    }
  } finally {
    stdin.pause();
  }
  throw new NoAnswerError(`\nNo answer, so ${oneLine(subject)} was not forked.`, EXIT.usage);
}

/** The user has ended the input, so the command forks no further run either. */
export class NoAnswerError extends CommandError {}
