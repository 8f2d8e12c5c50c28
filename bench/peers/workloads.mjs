/** W1, W2 and W4 as in ../workflows.ts, with the same warm-up and durations for every contestant. */
import { readdirSync, readFileSync } from "node:fs";

/** Steps of the sequential and of the parallel workflow. */
export const STEPS = { sequential: 10, parallel: 100 };
const AT_ONCE = 64;
/**
 * A warm-up lasts for both its runs and its time. With a count alone a fast engine would be measured
 * while its code is still being compiled, and with a time alone a slow one.
 */
const PHASES = {
  w2: { warmUpRuns: 500, warmUpMs: 6000, measuredMs: 3000 },
  w1: { warmUpRuns: 50, warmUpMs: 5000, measuredMs: 2000 },
  w4: { warmUpRuns: 5, warmUpMs: 1000, measuredMs: 1000 },
};
/** Length of a step's text, so that its result is 200 bytes of JSON. */
const TEXT_LENGTH = 200 - '{"value":""}'.length;

/** The columns of the table. */
export const FIGURES = [
  { workload: "W1", metric: "step_p50", unit: "ms", heading: "W1: a run ÷ 10" },
  { workload: "W1", metric: "gap_p50", unit: "ms", heading: "W1: step to step" },
  { workload: "W2", metric: "steps_per_s", unit: "steps/s", heading: "W2: 64 runs at once" },
  { workload: "W4", metric: "fanout100_p50", unit: "ms", heading: "W4: 100 parallel steps" },
  { workload: "W2", metric: "pss_mb", unit: "MB", heading: "memory" },
];

/** Number of steps that ran in this process. */
export let stepsRun = 0;
/** Times at which the steps of the current run started; null outside W1. */
let stepTimes = null;
let runsStarted = 0;

/** The function of every step. Its result differs for each run and step. */
export function step(runNumber, index) {
  stepsRun += 1;
  stepTimes?.push(performance.now());
  return { value: `${runNumber + index}`.padStart(TEXT_LENGTH) };
}

/** The result of every workflow. The weights make it depend on the order of the steps' results. */
export function checksum(results) {
  return results.reduce((sum, { value }, index) => sum + Number(value) * (index + 1), 0);
}

/** The middle value, or the mean of the two in the middle. */
export function median(values) {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

/** Proportional set size of all processes in this PID namespace, in MB. */
function pssMegabytes() {
  let kilobytes = 0;
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    try {
      kilobytes += Number(/^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`))[1]);
    } catch (error) {
      // The process has ended since the listing.
      if (error.code !== "ENOENT" && error.code !== "ESRCH") throw error;
    }
  }
  return kilobytes / 1024;
}

/** Warms a contestant up, measures it and checks its results. Calls `onProgress` after each run. */
export async function runWorkloads(contestant, scale, onProgress) {
  let stepsExpected = 0;
  const runOne = async (workflow) => {
    const runNumber = (runsStarted += 1);
    const count = STEPS[workflow];
    const startedAt = performance.now();
    const result = await contestant.run(workflow, runNumber);
    const elapsedMs = performance.now() - startedAt;
    const expected = (runNumber * count * (count + 1)) / 2 + (count ** 3 - count) / 3;
    if (result !== expected) throw new Error(`Expected ${expected} from a run, got ${result}`);
    stepsExpected += count;
    onProgress();
    return elapsedMs;
  };
  // Each workload starts runs while `isDue(started)` holds.
  const w1 = async (isDue) => {
    const [times, gaps] = [[], []];
    while (isDue(times.length)) {
      stepTimes = [];
      times.push(await runOne("sequential"));
      gaps.push(...stepTimes.slice(1).map((time, index) => time - stepTimes[index]));
    }
    stepTimes = null;
    return { step_p50: median(times) / STEPS.sequential, gap_p50: median(gaps) };
  };
  const w2 = async (isDue) => {
    let started = 0;
    const caller = async () => {
      while (isDue(started)) {
        started += 1;
        await runOne("sequential");
      }
    };
    const startedAt = performance.now();
    await Promise.all(Array.from({ length: AT_ONCE }, caller));
    return { steps_per_s: (started * STEPS.sequential * 1000) / (performance.now() - startedAt) };
  };
  const w4 = async (isDue) => {
    const times = [];
    while (isDue(times.length)) times.push(await runOne("parallel"));
    return { fanout100_p50: median(times) };
  };

  // W2 is first because it warms the JIT compiler up fastest.
  const figures = {};
  for (const [name, workload] of Object.entries({ w2, w1, w4 })) {
    const { warmUpRuns, warmUpMs, measuredMs } = PHASES[name];
    const warmAt = performance.now() + warmUpMs * scale;
    await workload((started) => started < warmUpRuns * scale);
    // Only here have all contestants done the same work.
    figures.pss_mb ??= pssMegabytes();
    await workload(() => performance.now() < warmAt);
    const end = performance.now() + measuredMs * scale;
    Object.assign(figures, await workload((started) => started === 0 || performance.now() < end));
  }

  // More is correct: every engine may repeat a step whose result it has not committed.
  const total = stepsRun + ((await contestant.remoteSteps?.()) ?? 0);
  if (total < stepsExpected) throw new Error(`Expected ${stepsExpected} steps, got ${total}`);
  return figures;
}
