/** The dialog that forks a run from an event. */
import type { HistoryEventAnswer, RunAnswer, StartedAnswer } from "../../src/server/answers.ts";
import { eventText } from "../../src/view/events.ts";
import { navigate } from "../app/address.ts";
import { runPath, send } from "../app/api.ts";
import { Dialog } from "../parts/dialog.tsx";
import { textField } from "../parts/fields.ts";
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
  const { workflowId, runNumber, workflowName, workflowVersion, status } = run;
  const versions =
    workflows.value?.workflows
      .find(({ name }) => name === workflowName)
      ?.versions.filter(({ nodeIds }) => nodeIds.length > 0) ?? [];
  const submit = async (form: FormData): Promise<void> => {
    const id = textField(form, "id");
    const version = Number(form.get("version") ?? workflowVersion);
    const request = {
      version,
      ...(event === null ? {} : { from: event.index }),
      ...(id === "" ? {} : { workflowId: id }),
      keepSignals: form.get("signals") !== null,
    };
    const path = runPath(workflowId, "/fork");
    const fork = await send<StartedAnswer>(path, request, { params: { run: runNumber } });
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
      <p>
        A new run starts with the results of the steps completed{" "}
        {event === null ? "before the failure" : "before this event"}. Only the later steps run
        again.
      </p>
      <label>
        Workflow id
        {status === "running" ? " (required while this run is running)" : " (default: the same)"}
        <input
          name="id"
          autocomplete="off"
          required={status === "running"}
          value={status === "running" ? `${workflowId}-fork` : ""}
        />
      </label>
      <label>
        Version
        <select name="version" value={`${workflowVersion}`}>
          {versions.map(({ version }) => (
            <option key={version}>{version}</option>
          ))}
        </select>
      </label>
      <label class="check">
        <input type="checkbox" name="signals" checked />
        Also copy the signals received later
      </label>
    </Dialog>
  );
}
