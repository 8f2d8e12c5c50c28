/** The dialog that forks a run from an event. */
import { type Signal, useSignal } from "@preact/signals";
import type {
  HistoryEventAnswer,
  RunAnswer,
  RunRow,
  StartedAnswer,
} from "../../src/http/answers.ts";
import { eventText } from "../../src/view/events.ts";
import { navigate } from "../app/address.ts";
import { runPath } from "../app/api.ts";
import { Dialog } from "../parts/dialog.tsx";
import { textField } from "../parts/fields.ts";
import { useSendOnce } from "../parts/send-once.ts";
import { allows } from "./allowed.ts";
import { ForkPreview } from "./fork-preview.tsx";
import { refresh } from "./open-run.ts";
import { workflows } from "./run-list.ts";

interface ForkProps {
  readonly run: RunAnswer;
  /** The first event that is not copied; null to fork from the failure. */
  readonly event: HistoryEventAnswer | null;
  readonly onClose: () => void;
}

/** Asks for the options, starts the fork and opens it. */
export function ForkDialog({ run, event, onClose }: ForkProps) {
  const sendOnce = useSendOnce();
  const isForChild = useSignal(false);
  const origin = event === null ? run.failedBecauseOf : null;
  const child = origin?.isNewest === true && allows(origin, "fork") ? origin : null;
  const { workflowId, runNumber, workflowName, workflowVersion, status } =
    (isForChild.value && child) || run;
  const versions =
    workflows.value?.workflows
      .find(({ name }) => name === workflowName)
      ?.versions.filter(({ nodeIds }) => nodeIds.length > 0) ?? [];
  const id = useSignal(status === "running" ? `${workflowId}-fork` : "");
  // The preview depends only on whether the id differs, so typing it causes no further requests.
  const isSameId = ["", workflowId].includes(id.value.trim());
  const chosen = useSignal<string | null>(null);
  const keepSignals = useSignal(true);
  const choices = {
    ...(event === null ? {} : { from: event.index }),
    keepSignals: keepSignals.value,
    children: "resume",
  };
  const submit = async (form: FormData): Promise<void> => {
    const version = Number(form.get("version") ?? workflowVersion);
    const request = { ...choices, version, workflowId: textField(form, "id") || undefined };
    const path = runPath(workflowId, "/fork");
    const fork = await sendOnce<StartedAnswer>(path, request, { params: { run: runNumber } });
    navigate({ run: fork.workflowId, number: null, at: null });
    await refresh();
  };
  return (
    <Dialog
      title={
        event === null ? `Resume ${workflowId} from failure?` : `Fork before "${eventText(event)}"?`
      }
      verb={event === null ? "Resume from failure" : "Fork"}
      onSubmit={submit}
      onClose={onClose}
    >
      {child !== null && <ChildFirst parent={run} child={child} isForChild={isForChild} />}
      <p>
        {event === null
          ? "A new run starts with the results of the completed steps. Only steps that failed or were undone run again."
          : "A new run starts with the results of the steps completed before this event. Only the later steps run again."}
      </p>
      <ForkPreview
        path={runPath(workflowId, "/fork/preview")}
        run={runNumber}
        body={{ ...choices, workflowId: isSameId ? undefined : "preview" }}
      />
      <label>
        Workflow id
        {status === "running" ? " (required while this run is running)" : " (default: the same)"}
        <input
          name="id"
          autocomplete="off"
          required={status === "running"}
          value={id.value}
          onInput={({ currentTarget }) => (id.value = currentTarget.value)}
        />
      </label>
      <label>
        Version
        <select
          name="version"
          value={`${chosen.value ?? workflowVersion}`}
          onChange={({ currentTarget }) => (chosen.value = currentTarget.value)}
        >
          {versions.map(({ version }) => (
            <option key={version}>{version}</option>
          ))}
        </select>
      </label>
      <label class="check">
        <input
          type="checkbox"
          checked={keepSignals.value}
          onChange={() => (keepSignals.value = !keepSignals.value)}
        />
        Also copy the signals received later
      </label>
    </Dialog>
  );
}

interface ChildFirstProps {
  readonly parent: RunRow;
  readonly child: RunRow;
  readonly isForChild: Signal<boolean>;
}

/** Offers to resume the run in which the failure started. A parent does not receive the result of a forked child. */
function ChildFirst({ parent, child, isForChild }: ChildFirstProps) {
  const choices = [
    [
      true,
      child,
      `The failure started here. It continues at its failed step, and ${parent.workflowId} stays failed.`,
    ],
    [false, parent, "It continues, and so does its failed child."],
  ] as const;
  return (
    <div class="choices" role="radiogroup" aria-label="Run to resume">
      {choices.map(([value, { workflowId }, text]) => (
        <label key={workflowId} class="check">
          <input
            type="radio"
            name="run"
            checked={isForChild.value === value}
            onChange={() => (isForChild.value = value)}
          />
          <span>
            <b>{workflowId}</b> {text}
          </span>
        </label>
      ))}
    </div>
  );
}
