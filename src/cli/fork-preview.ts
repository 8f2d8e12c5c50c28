/** The preview of `raftwork fork`, and its question about the steps after the failure. */
import { on } from "node:events";
import type { ForkRunRequest } from "../http/answers.ts";
import {
  AFTER_FAILURE_TEXTS,
  type ForkPreviewAnswer,
  previewTexts,
  stepText,
} from "../view/fork-preview.ts";
import { CommandError, EXIT } from "./command-error.ts";
import { oneLine } from "./table.ts";

type Choice = ForkRunRequest["afterFailure"];

/** The flags that answer or skip the question. */
export interface ChoiceFlags extends Pick<ForkRunRequest, "afterFailure" | "children"> {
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
 * Returns the `afterFailure` of a fork. If it would keep steps from after the failure and no flag has chosen, the user at a terminal is
 * asked, and a script gets a warning.
 * @throws {CommandError} if the user gives no answer.
 */
export async function chosenAfterFailure(
  subject: string,
  readPreview: (afterFailure: Choice) => Promise<ForkPreviewAnswer>,
  { afterFailure, from, children, yes }: ChoiceFlags,
): Promise<Choice> {
  const isSettled = afterFailure === "keep" || (afterFailure === "repeat" && children !== "resume");
  if (isSettled || from !== undefined) return afterFailure;
  const { stdin, stdout, stderr } = process;
  const isTerminal = stdin.isTTY && stdin.readable && stdout.isTTY && stderr.isTTY;
  const mayAsk = isTerminal && !yes && afterFailure === undefined;
  const preview = await readPreview(afterFailure).catch((error: unknown) => {
    // The fork reports a refusal itself, and an older node has no previews.
    if (!(error instanceof CommandError) || (mayAsk && error.exitCode === EXIT.unreached))
      throw error;
  });
  if (!preview?.keptAfterFailure?.length) return afterFailure;
  if (mayAsk) {
    const answer = await ask(subject, preview);
    return chosenAfterFailure(subject, readPreview, { afterFailure: answer, children });
  }
  const steps = preview.keptAfterFailure.map(stepText).join(", ");
  const advice =
    afterFailure === undefined
      ? "Choose with --after-failure keep or --after-failure repeat."
      : "Children get the choice only when every node is upgraded.";
  const warning = `Warning: ${subject}: these steps ran after the failure and will not run again: ${steps}. ${advice}`;
  stderr.write(`${oneLine(warning)}\n`);
  return afterFailure;
}

async function ask(subject: string, preview: ForkPreviewAnswer): Promise<"keep" | "repeat"> {
  const { stdin, stderr } = process;
  const { keep, repeat } = AFTER_FAILURE_TEXTS;
  const lines = [...previewLines(subject, preview), "", `  keep    ${keep}`, `  repeat  ${repeat}`];
  const question = "Keep or repeat the steps after the failure? [keep/repeat] ";
  stderr.write(`${lines.join("\n")}\n${question}`);
  // A terminal delivers a line at a time. `linesOf` would close stdin before the question about the next run.
  try {
    for await (const [line] of on(stdin.resume(), "data", { close: ["end"] })) {
      const answer = String(line).trim().toLowerCase();
      if (answer === "keep" || answer === "repeat") return answer;
      stderr.write(question);
    }
  } finally {
    stdin.pause();
  }
  throw new NoAnswerError(`\nNo answer, so ${oneLine(subject)} was not forked.`, EXIT.usage);
}

/** The user has ended the input, so the command forks no further run either. */
export class NoAnswerError extends CommandError {}
