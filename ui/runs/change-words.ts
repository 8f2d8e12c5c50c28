/** Labels and descriptions of the actions on runs. */
import type { Change } from "./allowed.ts";

/** The button label and description of an action. `text` is "" if the action needs no confirmation. */
export interface ChangeWords {
  readonly name: string;
  readonly text: string;
  /** Returns the confirmation title for several runs; `runs` is a text such as `12 runs`. */
  readonly several: (runs: string) => string;
}

/** Texts by action. */
export const CHANGE_WORDS: Readonly<Record<Change, ChangeWords>> = {
  retry: { name: "Try again now", text: "", several: (runs) => `Try ${runs} again` },
  resume: { name: "Resume", text: "", several: (runs) => `Resume ${runs}` },
  pause: {
    name: "Pause",
    text: "No step begins and no timer fires until somebody resumes it. Signals wait.",
    several: (runs) => `Pause ${runs}`,
  },
  cancel: {
    name: "Cancel",
    text: "The run is asked to end. Its function may still clean up.",
    several: (runs) => `Cancel ${runs}`,
  },
  terminate: {
    name: "Terminate",
    text: "The run ends at once. None of its code runs afterwards, so nothing is cleaned up.",
    several: (runs) => `Terminate ${runs}`,
  },
  fork: {
    name: "Go on",
    text: "A new run begins with the same id, where this one has failed. What had ended before does not run again. If its workflow has a queue, it waits there for its turn.",
    several: (runs) => `Go on with ${runs}`,
  },
  rerun: {
    name: "Start again",
    text: "A new run begins with the same id and input. All its steps run anew.",
    several: (runs) => `Start ${runs} again`,
  },
};

/** Formats a count: `1 run`, `12 runs`. */
export function runsText(count: number): string {
  return count === 1 ? "1 run" : `${count.toLocaleString("en")} runs`;
}
