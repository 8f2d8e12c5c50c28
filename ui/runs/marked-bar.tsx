/** The bar below the list while runs are marked: bulk actions, their progress and their failures. */
import { type Signal, useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { errorText } from "../app/api.ts";
import { mayOperate } from "../app/live.ts";
import { Dialog } from "../parts/dialog.tsx";
import { textField } from "../parts/fields.ts";
import { CHANGES, type Change } from "./allowed.ts";
import { CHANGE_WORDS, runsText } from "./change-words.ts";
import {
  changeAll,
  clearMarks,
  failures,
  fitting,
  listed,
  markAll,
  marked,
  markListed,
  stopChanging,
  type Work,
  work,
} from "./marked.ts";
import { feeds } from "./run-list.ts";

/** Maximum number of runs that "Mark all" loads. */
const LOADED_MAX = 5000;

/** Renders nothing unless runs are marked or a bulk action has progress to show. */
export function MarkedBar() {
  const asked = useSignal<Change | null>(null);
  const isLoading = useSignal(false);
  const { size } = marked.value;
  const doing = work.value;
  if (size === 0 && doing === null) return null;
  const isBusy = doing !== null && !doing.isOver;
  const act = (change: Change): void => {
    if (CHANGE_WORDS[change].text === "") void changeAll(change, {});
    else asked.value = change;
  };
  return (
    <section class="marked" aria-label="Selected runs">
      <header>
        <b>{size === 0 ? "None selected" : `${size.toLocaleString("en")} selected`}</b>
        {!isBusy && size > 0 && <MarkAll isLoading={isLoading} />}
        {!isBusy && !isLoading.value && (
          <button type="button" class="plain" onClick={clearMarks}>
            {size === 0 ? "Close" : "Clear"}
          </button>
        )}
      </header>
      {doing !== null && <Progress doing={doing} />}
      {!isBusy && !isLoading.value && mayOperate.value && <Buttons onAct={act} />}
      {asked.value !== null && (
        <Question
          change={asked.value}
          onClose={() => {
            asked.value = null;
          }}
        />
      )}
    </section>
  );
}

/** Offers to mark all runs that match the filter, including those that are not loaded. */
function MarkAll({ isLoading }: { readonly isLoading: Signal<boolean> }) {
  const counts = useSignal<readonly number[] | null>(null);
  const problem = useSignal("");
  const current = feeds.value;
  const isComplete = current.every((feed) => feed.isComplete.value && feed.held.value === 0);
  const fail = (error: unknown): void => {
    // A new filter aborts the requests of the old one.
    if (!(error instanceof DOMException)) problem.value = errorText(error);
  };
  useEffect(() => {
    counts.value = null;
    if (isComplete) return;
    Promise.all(current.map((feed) => feed.count())).then((all) => {
      counts.value = all;
    }, fail);
  }, [current, isComplete]);
  const { size } = listed.value;
  const areMarked = [...listed.value.keys()].every((key) => marked.value.has(key));
  const known = isComplete ? [size] : counts.value;
  if (isComplete && areMarked) return null;
  const total = Math.max(size, ...(known ?? []));
  // The runs of several queries may overlap, so only the largest count is certain.
  const isExact = known?.filter((count) => count > 0).length === 1;
  const totalText = `${total.toLocaleString("en")}${isExact ? "" : "+"}`;
  const isTooMany = total > LOADED_MAX;
  const mark = (): void => {
    problem.value = "";
    if (isComplete || isTooMany) {
      markListed();
      return;
    }
    isLoading.value = true;
    void markAll()
      .catch(fail)
      .finally(() => {
        isLoading.value = false;
      });
  };
  const isWaiting = isLoading.value || (known === null && problem.value === "");
  return (
    <>
      <button type="button" class="plain" disabled={isWaiting} onClick={mark}>
        {isTooMany && !isComplete
          ? `Select ${size.toLocaleString("en")} listed of ${totalText}`
          : `Select all ${totalText}`}
      </button>
      {problem.value !== "" && <span class="problem">{problem}</span>}
    </>
  );
}

/** Offers the actions that apply to at least one marked run, with a count if they do not apply to all. */
function Buttons({ onAct }: { readonly onAct: (change: Change) => void }) {
  const { size } = marked.value;
  const offered = CHANGES.map((change) => ({ change, count: fitting(change).length }));
  return (
    <div class="actions">
      {offered
        .filter(({ count }) => count > 0)
        .map(({ change, count }) => (
          <button key={change} type="button" onClick={() => onAct(change)}>
            {CHANGE_WORDS[change].name}
            {count < size && <span class="count"> {count}</span>}
          </button>
        ))}
    </div>
  );
}

function Progress({ doing }: { readonly doing: Work }) {
  const { change, done, all, isOver } = doing;
  const failed = failures.value.size;
  const { name } = CHANGE_WORDS[change];
  const well = isOver
    ? `${name}: done for ${runsText(done - failed)}`
    : `${name}: ${done} of ${all}`;
  const left = isOver && done < all ? `, ${all - done} skipped` : "";
  return (
    <div class="progress">
      <p role="status">
        {well}
        {left}
        {failed > 0 && <span class="bad">, {failed} refused</span>}
      </p>
      {!isOver && (
        <>
          <progress max={all} value={done} aria-label={name} />
          <button type="button" class="plain" onClick={stopChanging}>
            Stop
          </button>
        </>
      )}
    </div>
  );
}

interface QuestionProps {
  readonly change: Change;
  readonly onClose: () => void;
}

/** One confirmation dialog for all marked runs. */
function Question({ change, onClose }: QuestionProps) {
  const { text, several } = CHANGE_WORDS[change];
  const count = fitting(change).length;
  const isDanger = change === "terminate";
  const submit = (form: FormData): Promise<void> => {
    const reason = textField(form, "reason");
    // Do not wait for the action: the bar shows its progress.
    if (change === "fork") void changeAll(change, { queued: true });
    else void changeAll(change, reason === "" ? {} : { reason });
    return Promise.resolve();
  };
  return (
    <Dialog
      title={`${several(runsText(count))}?`}
      verb={several(runsText(count))}
      isDanger={isDanger}
      onSubmit={submit}
      onClose={onClose}
    >
      <p>{text}</p>
      {isDanger && (
        <label>
          Type {count} to confirm
          <input
            name="count"
            required
            autocomplete="off"
            inputMode="numeric"
            pattern={`${count}`}
          />
        </label>
      )}
      {change !== "rerun" && change !== "fork" && (
        <label>
          Reason (optional)
          <input name="reason" autocomplete="off" />
        </label>
      )}
    </Dialog>
  );
}
