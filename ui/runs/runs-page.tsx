/** The list of runs, and the run that is open beside it. */

import { effect } from "@preact/signals";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { address, go, runAddress } from "../app/address.ts";
import { RunList } from "./list-view.tsx";
import { watchRun } from "./open-run.ts";
import { lines, watchRuns } from "./run-list.ts";
import { Sheet } from "./sheet.tsx";

/** Both are in sight, as in style/narrow.css. */
const wide = matchMedia("(min-width: 801px)");

/** On a narrow screen one of the two is in sight. */
export function RunsPage() {
  useEffect(openFirst, []);
  useEffect(watchRuns, []);
  useEffect(watchRun, []);
  useListPlace(address.value.run === null);
  return (
    <main class={address.value.run === null ? "runs" : "runs has-run"}>
      <RunList />
      <Sheet />
    </main>
  );
}

/** Where list and run are two pages, who comes back to the list finds their place in it. */
function useListPlace(isList: boolean): void {
  const place = useRef(0);
  useLayoutEffect(() => {
    scrollTo(0, isList ? place.current : 0);
    if (!isList) return undefined;
    const keep = (): void => {
      place.current = scrollY;
    };
    addEventListener("scroll", keep, { passive: true });
    return () => {
      removeEventListener("scroll", keep);
    };
  }, [isList]);
}

/** Beside the list there is always a run: at first the one that needs a look most. */
function openFirst(): () => void {
  return effect(() => {
    const { run, page } = address.value;
    if (run !== null || page !== "runs" || !wide.matches) return;
    const first = lines.value.find((line) => line.type === "run");
    if (first?.type === "run") go(runAddress(first.row), { isStep: false });
  });
}
