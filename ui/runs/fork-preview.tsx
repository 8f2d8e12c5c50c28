/** The part of a dialog that names the completed steps which a fork would run again. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { type ForkPreviewAnswer, previewTexts } from "../../src/view/fork-preview.ts";
import { errorText, send } from "../app/api.ts";

interface ForkPreviewProps {
  readonly path: string;
  readonly body: object;
  /** The run number, if the path names a run. */
  readonly run?: number;
}

/** Requests a preview, and again when its props change. */
export function ForkPreview({ path, body, run }: ForkPreviewProps) {
  const shown = useSignal<ReturnType<typeof previewTexts> | null>(null);
  const request = JSON.stringify(body);
  useEffect(() => {
    let isCurrent = true;
    shown.value = null;
    void send<ForkPreviewAnswer>(path, JSON.parse(request), { params: { run: run ?? null } })
      .then(previewTexts, (error: unknown) => ({ title: errorText(error), steps: [], notes: [] }))
      .then((texts) => isCurrent && (shown.value = texts));
    return () => {
      isCurrent = false;
    };
  }, [path, request, run, shown]);
  const {
    title = "Checking which steps would run again…",
    steps = [],
    notes = [],
  } = shown.value ?? {};
  return (
    <div class={steps.length > 0 ? "fork-preview repeats" : "fork-preview"} role="status">
      <b>{title}</b>
      {steps.length > 0 && (
        <ul>
          {steps.map((step) => (
            <li key={step}>{step}</li>
          ))}
        </ul>
      )}
      {notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
    </div>
  );
}
