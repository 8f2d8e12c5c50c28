/** The detail pane. Its content is loaded when a run is opened, so that the list appears first. */
import { address, follow, linkTo } from "../app/address.ts";
import { lazy } from "../parts/lazy.tsx";

const RunView = lazy(async () => (await import("./run-view.tsx")).RunView);

/** Shows the run that the address names. */
export function RunDetails() {
  const all = { run: null, number: null, at: null };
  return (
    <section class="sheet" aria-label="Run">
      <a class="back" href={linkTo(all)} onClick={follow(all)}>
        All runs
      </a>
      {address.value.run === null ? (
        <p class="hint">Select a run to see its timeline and history.</p>
      ) : (
        <RunView />
      )}
    </section>
  );
}
