/**
 * `--history N`: the cost of a step as its run's history grows. One run has N sequential steps. The
 * figures are the median times from one step to the next around the 10th step (over many runs) and
 * around the N-th (over that one run).
 *
 * One run has only a few steps near its 10th, so those samples come from short runs that alternate
 * with segments of the long one: a slow moment of the machine affects both. The results of all runs
 * are checked.
 */
import { type Figure, percentile, Samples } from "../figures.ts";
import { withNode } from "../node.ts";
import { expectSum, measuredNow, stepResult } from "../programs.ts";

/** Steps of a short run; only those after the first `SETTLED` are measured. */
const SHORT_STEPS = 15;
const SETTLED = 5;
/** Short runs for each segment of the long one. */
const SHORT_RUNS = 40;
/** Steps of the long run between two rounds of short ones. */
const PIECE = 400;
/** The last steps of the long run that count as being near its end. */
const TAIL = 2000;

/** Runs the benchmark and returns its figures. */
export function runHistory({ steps }: { steps: number }): Promise<Figure[]> {
  return withNode(async ({ runtime }) => {
    const short = new Samples();
    const long: number[] = [];
    const shortRun = runtime.registerWorkflow("short", 1, async (ctx) => {
      let sum = 0;
      let before = measuredNow();
      for (let at = 0; at < SHORT_STEPS; at += 1) {
        const { value } = await ctx.step("step", () => stepResult(at));
        const now = measuredNow();
        if (at >= SETTLED) short.add(now - before);
        before = now;
        sum += Number(value.replaceAll("x", ""));
      }
      return sum;
    });
    const shortRuns = async (runs: number): Promise<void> => {
      for (let run = 0; run < runs; run += 1) {
        expectSum(await runtime.runWorkflow(shortRun), (SHORT_STEPS * (SHORT_STEPS - 1)) / 2);
      }
    };
    const longRun = runtime.registerWorkflow("long", 1, async (ctx) => {
      let sum = 0;
      for (let at = 0; at < steps; at += 1) {
        // Waits for a signal, so that short runs can execute in between.
        if (at % PIECE === 0) await ctx.waitForSignal("go");
        const before = measuredNow();
        const { value } = await ctx.step("step", () => stepResult(at));
        long[at] = measuredNow() - before;
        sum += Number(value.replaceAll("x", ""));
        if (at % PIECE === PIECE - 1) pieceDone();
      }
      return sum;
    });
    let pieceDone: () => void = () => {};
    await shortRuns(10 * SHORT_RUNS);
    const warm = short.all.length;
    const run = await runtime.startWorkflow(longRun);
    for (let piece = 0; piece < Math.ceil(steps / PIECE); piece += 1) {
      const done = new Promise<void>((resolve) => {
        pieceDone = resolve;
      });
      await run.signal("go");
      await Promise.race([done, run.waitForCompletion()]);
      // Only during the measured part, so that the short runs see the same machine conditions.
      if ((piece + 1) * PIECE > steps - TAIL) await shortRuns(SHORT_RUNS);
    }
    expectSum(await run.waitForCompletion(), (steps * (steps - 1)) / 2);
    const at10 = percentile(short.all.subarray(warm), 0.5);
    const atEnd = percentile(Float64Array.from(long.slice(-Math.min(TAIL, steps))), 0.5);
    const figure = (metric: string, value: number, unit: string): Figure => {
      return { workload: `history ${steps}`, nodes: 1, metric, value, unit };
    };
    return [
      figure("step_p50_at_10", at10, "ms"),
      figure(`step_p50_at_${steps}`, atEnd, "ms"),
      figure("step_p50_growth", atEnd / at10, "x"),
    ];
  });
}
