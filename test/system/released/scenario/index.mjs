/**
 * Runs the scenarios of a release on any build: record.mjs passes the release's own, data.slow.ts
 * the current source.
 */
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { inspect } from "node:util";

/**
 * Released commits, oldest first. A release runs its own scenario and those of all earlier ones.
 */
export const RELEASES = JSON.parse(
  readFileSync(new URL("../support/releases.json", import.meta.url), "utf8"),
);

const folder = new URL(".", import.meta.url);

/** Ended runs must still be there whenever the test runs. */
export const retention = "36500d";

/**
 * Loads the scenarios of `commit` for the build whose exports are `raftwork` and `durable` (of
 * raftwork/ai).
 */
export async function loadScenario(commit, { raftwork, durable }) {
  const commits = RELEASES.slice(0, RELEASES.indexOf(commit) + 1);
  const names = commit === "856890fd" ? [...commits, "mistakes"] : commits;
  const parts = await Promise.all(names.map((name) => import(new URL(`${name}.mjs`, folder).href)));
  const executed = [];
  const record = (name) => void executed.push(name);
  const define = (name, fn, options = {}) =>
    raftwork.defineWorkflow({ name, version: 1, retention, ...options }, fn);
  const step = (ctx, name, fn, options) => {
    const recorded = (stepContext) => {
      record(`${ctx.workflowId} ${name}`);
      return fn(stepContext);
    };
    return ctx.step(name, recorded, options);
  };
  /** Resolves when a step function has been called in this process. */
  const called = async (name) => {
    while (!executed.includes(name)) await delay(10, undefined, { ref: false });
  };
  /** True if the runs are started by this release or a later one. */
  const includes = (release) => commits.includes(release);
  const kit = { raftwork, durable, define, step, record, called, includes, retention };
  return {
    workflows: parts.flatMap((part) => part.workflows(kit)),
    /** Options of the process that starts the runs. */
    options: Object.assign({}, ...parts.map((part) => part.options)),
    /**
     * True if the rows are to be in a table of LevelDB at the kill, not only in its write-ahead
     * file.
     */
    compacts: parts.some((part) => part.compacts),
    /** The workflow ids of the forks that are meant to be blocked. */
    blockedForks: parts.flatMap((part) => part.blockedForks ?? []),
    /** Step functions that were called in this process, sorted. */
    executed: () => executed.toSorted((one, other) => (one < other ? -1 : 1)),
    async start(runtime) {
      // The parts with timers start last, and together, so that all timers are pending at the kill.
      for (const part of parts) if (part.hasNoTimers) await part.start(runtime, kit);
      const timed = parts.filter((part) => !part.hasNoTimers);
      await Promise.all(timed.map((part) => part.start(runtime, kit)));
    },
    async resume(runtime) {
      const observed = {};
      for (const part of parts) Object.assign(observed, await part.resume(runtime, kit));
      return observed;
    },
    outcomes,
  };
}

/**
 * Waits for every run, also those that start meanwhile. Returns each outcome as text, by workflow
 * id and run number.
 */
export async function outcomes(runtime) {
  const found = new Map();
  for (;;) {
    const { runs } = await runtime.listRuns({}, { limit: 1000 });
    const next = runs.filter(
      ({ workflowId, runNumber }) => !found.has(`${workflowId} #${runNumber}`),
    );
    if (next.length === 0)
      return Object.fromEntries([...found].sort(([one], [other]) => (one < other ? -1 : 1)));
    for (const { workflowId, runNumber } of next) {
      const run = runtime.getRun(workflowId, { runNumber });
      found.set(`${workflowId} #${runNumber}`, await run.waitForCompletion().then(asText, causes));
    }
  }
}

function asText(value) {
  return inspect(value, {
    depth: null,
    breakLength: Number.POSITIVE_INFINITY,
    compact: true,
    sorted: true,
  });
}

/** The code of an error, followed by the names of its causes. */
function causes(error) {
  const names = [error.code];
  for (let { cause } = error; cause instanceof Error; cause = cause.cause) names.push(cause.name);
  return names.join(" < ");
}
