/**
 * The address of the page is its state: which page, which run, which moment, what is looked for. So
 * a link shows what its sender saw, and the way back leads to where one was.
 */
import { signal } from "@preact/signals";
import type { RunRow } from "../../src/server/answers.ts";

/** What the list of runs shows. */
export type Show = "all" | "look" | "running" | "ended";

/** What the address says. */
export interface Address {
  readonly page: "runs" | "workflows" | "cluster";
  /** Workflow id of the run that is open; null for none. */
  readonly run: string | null;
  /** Its number, when an older run of the id is meant. */
  readonly number: number | null;
  /** Index of the event whose moment is shown; null for now. */
  readonly at: number | null;
  readonly q: string;
  readonly show: Show;
  /** The workflow that is open on its page; null for the first one. */
  readonly workflow: string | null;
}

const SHOWS: readonly Show[] = ["all", "look", "running", "ended"];

/** The address as it is. */
export const address = signal<Address>(read(location.search));

addEventListener("popstate", () => {
  address.value = read(location.search);
});

/** The address with some of it changed, for a link. */
export function linkTo(changes: Partial<Address>): string {
  const { page, run, number, at, q, show, workflow } = { ...address.peek(), ...changes };
  const params = new URLSearchParams();
  if (page !== "runs") params.set("page", page);
  if (run !== null) params.set("run", run);
  if (number !== null) params.set("number", String(number));
  if (at !== null) params.set("at", String(at));
  if (q !== "") params.set("q", q);
  if (show !== "all") params.set("show", show);
  if (workflow !== null && page === "workflows") params.set("workflow", workflow);
  const text = params.toString();
  return text === "" ? location.pathname : `?${text}`;
}

/** The address of a listed run. That of the newest run has no number, so it follows later runs of the id. */
export function runAddress({ workflowId, runNumber, isNewest }: RunRow): Partial<Address> {
  return { page: "runs", run: workflowId, number: isNewest ? null : runNumber, at: null };
}

/** True when the address names this run. */
export function isOpen({ workflowId, runNumber, isNewest }: RunRow): boolean {
  const { page, run, number } = address.value;
  return (
    page === "runs" && run === workflowId && (number === null ? isNewest : number === runNumber)
  );
}

/** Goes there; `isStep: false` leaves no step back to where one was. */
export function go(changes: Partial<Address>, { isStep = true }: { isStep?: boolean } = {}): void {
  const url = linkTo(changes);
  if (isStep) history.pushState(null, "", url);
  else history.replaceState(null, "", url);
  address.value = read(location.search);
}

/** For links: a plain click stays in this page, any other does what the browser does. */
export function follow(changes: Partial<Address>): (event: MouseEvent) => void {
  return (event) => {
    if (event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey) return;
    event.preventDefault();
    go(changes);
  };
}

function read(search: string): Address {
  const params = new URLSearchParams(search);
  const page = params.get("page");
  const show = params.get("show");
  return {
    page: page === "workflows" || page === "cluster" ? page : "runs",
    run: params.get("run"),
    number: whole(params.get("number")),
    at: whole(params.get("at")),
    q: params.get("q") ?? "",
    show: SHOWS.find((known) => known === show) ?? "all",
    workflow: params.get("workflow"),
  };
}

function whole(text: string | null): number | null {
  return text !== null && /^\d{1,15}$/.test(text) ? Number(text) : null;
}
