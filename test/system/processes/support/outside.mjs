// @ts-check
/**
 * What a node process leaves outside of Raftwork: its own file, of lines that are written before
 * anything else happens.
 */
import { openSync, writeSync } from "node:fs";

/** The system's monotonic clock in ms. */
export function clockMs() {
  return Number(process.hrtime.bigint()) / 1e6;
}

/**
 * When the code that is running first asked the time, in the system's time. Later readings do not
 * count until the next microtask.
 */
let askedAtMs = clockMs();
let hasAsked = false;

/**
 * From now on it is known when somebody asks the time. Everything in the package that does asks
 * `performance.now()`.
 */
export function watchClock() {
  const now = performance.now.bind(performance);
  performance.now = () => {
    if (!hasAsked) {
      askedAtMs = clockMs();
      hasAsked = true;
      void Promise.resolve().then(() => (hasAsked = false));
    }
    return now();
  };
}

export class Outside {
  #file;
  #boot;
  #effects = 0;

  /** @param {string} path @param {string} boot */
  constructor(path, boot) {
    this.#file = openSync(path, "a");
    this.#boot = boot;
  }

  /** @param {import("./protocol.ts").OutsideLine} line */
  write(...line) {
    writeSync(this.#file, `${JSON.stringify(line)}\n`);
  }

  /**
   * A step's effect: a line, and a value that no other call of a step returns.
   *
   * @param {Pick<import("raftwork").StepContext, "attempt" | "fencingToken">} step
   * @param {string} key
   * @param {string} workflowId
   */
  perform({ attempt, fencingToken }, key, workflowId) {
    this.#effects += 1;
    const value = `${this.#boot}.${this.#effects}`;
    const { term } = fencingToken;
    this.write("start", workflowId, key, {
      attempt,
      term,
      value,
      // The check of the lease asks the time, and so does the start of the attempt. However long
      // the process stood still between the two, the check was not earlier than this.
      notBeforeMs: askedAtMs,
    });
    return value;
  }
}
