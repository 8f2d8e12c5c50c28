/** The part of a dialog that previews forks, and asks about the steps after the failure. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import {
  AFTER_FAILURE_TEXTS,
  type ForkPreviewAnswer,
  previewTexts,
} from "../../src/display/fork-preview.ts";
import type { ForkRunRequest } from "../../src/http-api/answers.ts";
import { errorText, send } from "../app/api.ts";

interface PreviewRequest {
  readonly path: string;
  readonly body: ForkRunRequest & { readonly cause?: string; readonly runs?: readonly object[] };
  /** The run number, if the path names a run. */
  readonly run?: number;
  /** The fork point that the error of a blocked fork advises. */
  readonly forkFrom?: number | undefined;
}

/** A preview in a dialog. */
export interface ForkPreview {
  readonly view: ComponentChildren;
  /** The options that the user's answer adds to the fork. */
  readonly chosen: Pick<ForkRunRequest, "afterFailure" | "from">;
  /** True until the preview is shown and its question, if it has one, is answered. */
  readonly isPending: boolean;
}

type Answer = "keep" | "repeat" | "from";

/**
 * Requests a preview, and again when the request or the user's answer changes. Null requests
 * nothing.
 */
export function useForkPreview(request: PreviewRequest | null): ForkPreview {
  const { path = "", body, run = null, forkFrom } = request ?? {};
  // An answer applies to one run, or to the runs of one dialog.
  const given = useSignal<{ readonly path: string; readonly answer: Answer } | null>(null);
  const answer = given.value?.path === path ? given.value.answer : undefined;
  const chosen = answer === "from" ? { from: forkFrom } : { afterFailure: answer };
  const text = JSON.stringify(answer === undefined ? body : { ...body, ...chosen });
  const id = `${run} ${path} ${text}`;
  const loaded = useSignal<{ id: string; result: ForkPreviewAnswer | string } | null>(null);
  const keepsStepsOf = useSignal<string | null>(null);
  useEffect(() => {
    if (path === "") return undefined;
    let isCurrent = true;
    void send<ForkPreviewAnswer>(path, JSON.parse(text), { params: { run } })
      .catch(errorText)
      .then((result) => {
        if (!isCurrent) return;
        loaded.value = { id, result };
        if (typeof result !== "string" && result.keptAfterFailure.length > 0)
          keepsStepsOf.value = path;
      });
    return () => {
      isCurrent = false;
    };
  }, [id, path, text, run, loaded, keepsStepsOf]);
  if (request === null) return { view: null, chosen: {}, isPending: false };
  const result = loaded.value?.id === id ? loaded.value.result : null;
  const answers: Answer[] = [
    ...(keepsStepsOf.value === path && body?.from === undefined
      ? (["keep", "repeat"] as const)
      : []),
    ...(forkFrom === undefined ? [] : (["from"] as const)),
  ];
  const view = (
    <>
      <Sections result={result ?? "Checking which steps would run again…"} />
      {answers.length > 0 && (
        <fieldset class="choices">
          <legend>What should happen to the steps after the failure?</legend>
          {answers.map((one) => (
            <label key={one} class="check">
              <input
                type="radio"
                name="afterFailure"
                checked={answer === one}
                onChange={() => (given.value = { path, answer: one })}
              />
              <AnswerText answer={one} forkFrom={forkFrom} />
            </label>
          ))}
        </fieldset>
      )}
    </>
  );
  return { view, chosen, isPending: result === null || (answers.length > 0 && !answer) };
}

function AnswerText({ answer, forkFrom }: { answer: Answer; forkFrom: number | undefined }) {
  if (answer === "from") {
    return (
      <span>
        <b>Fork from event {forkFrom}</b> Every later step runs again, even if it has completed.
      </span>
    );
  }
  return (
    <span>
      <b>{answer === "keep" ? "Keep their results" : "Repeat them"}</b>{" "}
      {AFTER_FAILURE_TEXTS[answer]}
    </span>
  );
}

function Sections({ result }: { readonly result: ForkPreviewAnswer | string }) {
  const { sections, notes } =
    typeof result === "string"
      ? { sections: [{ title: result, steps: [], isWarning: false }], notes: [] }
      : previewTexts(result);
  const hasWarning = sections.some(({ isWarning }) => isWarning);
  return (
    <div class={hasWarning ? "fork-preview repeats" : "fork-preview"} role="status">
      {sections.map(({ title, steps }) => (
        <div key={title}>
          <b>{title}</b>
          {steps.length > 0 && (
            <ul>
              {steps.map((step) => (
                <li key={step}>{step}</li>
              ))}
            </ul>
          )}
        </div>
      ))}
      {notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
    </div>
  );
}
