/** Keyboard shortcuts. They are ignored in form fields and dialogs, and with Ctrl, Meta or Alt. */
import { signal } from "@preact/signals";
import { isGraph, toggleTimeline } from "../graph/graph-run.ts";
import { events } from "../runs/open-run.ts";
import { rows } from "../runs/run-list.ts";
import { address, isOpen, navigate, runAddress } from "./address.ts";

/** The shortcuts and their descriptions, for the table that `?` shows. */
export const KEYS = [
  ["/", "search"],
  ["j", "next run"],
  ["k", "previous run"],
  ["x", "select the run for a bulk action"],
  ["[", "previous event"],
  ["]", "next event"],
  ["g", "switch between graph and timeline"],
  ["Esc", "back to now"],
  ["?", "show shortcuts"],
] as const;

/** True while the table is shown. */
export const areShortcutsShown = signal(false);

/** Installs the key handler and returns a function that removes it. */
export function listenToKeys(): () => void {
  const pressed = (event: KeyboardEvent): void => {
    const target = event.target as HTMLElement;
    const isTyping = target.matches("input, textarea, select") || target.closest("dialog") !== null;
    if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
    if (act(event.key)) event.preventDefault();
  };
  addEventListener("keydown", pressed);
  return () => {
    removeEventListener("keydown", pressed);
  };
}

function act(key: string): boolean {
  if (key === "?") areShortcutsShown.value = true;
  else if (address.peek().page !== "runs") return false;
  else if (key === "/") document.getElementById("search")?.focus();
  else if (key === "j") nextRun(1);
  else if (key === "k") nextRun(-1);
  else if (key === "x") selectRun();
  else if (key === "]") nextEvent(1);
  else if (key === "[") nextEvent(-1);
  else if (key === "g" && isGraph.peek()) toggleTimeline();
  else if (key === "Escape") navigate({ at: null }, { addsHistoryEntry: false });
  else return false;
  return true;
}

function nextRun(by: 1 | -1): void {
  const at = rows.peek().findIndex(isOpen);
  const row = rows.peek()[at < 0 ? 0 : at + by];
  if (row !== undefined) navigate(runAddress(row), { addsHistoryEntry: false });
}

/** Toggles the selection of the focused run, or otherwise of the open run. */
function selectRun(): void {
  const row =
    document.activeElement?.closest("li.run") ??
    document.querySelector(".row[aria-current]")?.closest("li.run");
  row?.querySelector<HTMLInputElement>("input.pick")?.click();
}

function nextEvent(by: 1 | -1): void {
  const { length } = events.peek();
  const at = (address.peek().at ?? length) + by;
  if (at >= 0) navigate({ at: at < length ? at : null }, { addsHistoryEntry: false });
}
