/**
 * Goal: a history that a release wrote replays as it did under that release: the same calls in the same order, with the same results and
 * the same end. Method: the histories of generated programs are replayed, whole and cut off, and compared with what the release's own
 * build saw (histories/record.mjs).
 */
import { describe, expect, test } from "vitest";
import { IS_SLOW, range } from "../support/suite.ts";
import { COMMITS, programsOf, replayed } from "./histories/corpus.ts";

/** Programs per test. The quick suite runs the first test of each release. */
const BATCH = 50;

describe.each(COMMITS)("%s", (commit) => {
  const programs = programsOf(commit);
  const batches = range(IS_SLOW ? Math.ceil(programs.length / BATCH) : 1, 0).map((at) => ({
    first: at * BATCH + 1,
    last: (at + 1) * BATCH,
  }));

  test.each(batches)("programs $first to $last replay unchanged", async ({ first, last }) => {
    for (const program of programs.slice(first - 1, last)) {
      const text = JSON.stringify(program.root);
      for (const [at, run] of program.runs.entries()) {
        const which = `program ${program.seed}, run ${at} (${run.workflowName}): ${text}`;
        expect(await replayed(program, run), which).toEqual(run.seen);
      }
    }
  });
});
