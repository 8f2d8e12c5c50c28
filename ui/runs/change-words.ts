/** What the page says of each thing that can be done to runs. */
import type { Change } from "./allowed.ts";

/** The word on its button, and what it means; "" where nobody has to be asked first. */
export interface ChangeWords {
  readonly name: string;
  readonly text: string;
  /** The question for several runs; `runs` is such as `12 runs`. */
  readonly several: (runs: string) => string;
}

/** Words by change. */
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

/** `1 run`, `12 runs`. */
export function runsText(count: number): string {
  return count === 1 ? "1 run" : `${count.toLocaleString("en")} runs`;
}
