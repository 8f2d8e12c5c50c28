/** The list of keyboard shortcuts. */
import { useEffect, useRef } from "preact/hooks";
import { areShortcutsShown, KEYS } from "./keys.ts";

/** Shows the shortcuts in a modal dialog. */
export function ShortcutsDialog() {
  const ref = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    ref.current?.showModal();
  }, []);
  const close = (): void => {
    areShortcutsShown.value = false;
  };
  return (
    <dialog ref={ref} aria-labelledby="keys" onClose={close}>
      <form method="dialog">
        <h2 id="keys">Keyboard shortcuts</h2>
        <dl class="keys">
          {KEYS.map(([key, text]) => (
            <div key={key}>
              <dt>
                <kbd>{key}</kbd>
              </dt>
              <dd>{text}</dd>
            </div>
          ))}
        </dl>
        <footer>
          <button type="submit">Close</button>
        </footer>
      </form>
    </dialog>
  );
}
