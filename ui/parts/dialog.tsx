/** A modal dialog with one form. Errors from the server are shown inside it. */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useId, useRef } from "preact/hooks";
import { errorText, hasQuorum, readOnlyText } from "../app/api.ts";

/** Props of `Dialog`. */
export interface DialogProps {
  readonly title: string;
  /** Label of the submit button. */
  readonly verb: string;
  readonly isDanger?: boolean;
  /** True while the form cannot be submitted. */
  readonly isPending?: boolean;
  readonly children: ComponentChildren;
  /** Performs the action. If it throws, the dialog shows the error and stays open. */
  readonly onSubmit: (form: FormData) => Promise<void>;
  readonly onClose: () => void;
}

/** Shows the dialog while it is mounted. */
export function Dialog(props: DialogProps) {
  const { title, verb, isDanger, isPending = false, children, onSubmit, onClose } = props;
  const ref = useRef<HTMLDialogElement>(null);
  const problem = useSignal<string | null>(null);
  const isBusy = useSignal(false);
  const id = useId();
  useEffect(() => {
    ref.current?.showModal();
  }, []);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (isBusy.value) return;
    isBusy.value = true;
    problem.value = null;
    try {
      await onSubmit(new FormData(event.target as HTMLFormElement));
      ref.current?.close();
    } catch (error) {
      problem.value = errorText(error);
    }
    isBusy.value = false;
  };
  const shownProblem = hasQuorum.value ? problem.value : readOnlyText();
  return (
    <dialog ref={ref} aria-labelledby={id} onClose={onClose}>
      <form onSubmit={(event) => void submit(event)}>
        <h2 id={id}>{title}</h2>
        {children}
        {shownProblem !== null && (
          <p class="problem" role="alert">
            {shownProblem}
          </p>
        )}
        <footer>
          <button type="button" onClick={() => ref.current?.close()}>
            Back
          </button>
          <button
            type="submit"
            class={isDanger === true ? "danger" : "main"}
            disabled={isPending || isBusy.value || !hasQuorum.value}
          >
            {verb}
          </button>
        </footer>
      </form>
    </dialog>
  );
}

/** The field `reason`. */
export function Reason() {
  return (
    <label>
      Reason (optional)
      <input name="reason" autocomplete="off" />
    </label>
  );
}

/** A field that accepts only the number of the affected runs. */
export function ConfirmCount({ count }: { readonly count: number }) {
  return (
    <label>
      Type {count} to confirm
      <input name="count" required autocomplete="off" inputMode="numeric" pattern={`${count}`} />
    </label>
  );
}
