/**
 * Goal: a history that a release wrote replays as it did under that release: the same calls in the same order, with the same results and
 * the same end. Method: the histories of generated programs are replayed, whole and cut off, and compared with what the release's own
 * build saw (histories/record.mjs).
 */
import { readdirSync, readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";
import * as raftwork from "raftwork";
import * as testing from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { IS_SLOW } from "../support/suite.ts";

interface RecordedRun {
  readonly workflowName: string;
  readonly seen: readonly string[];
}

interface RecordedProgram {
  readonly seed: number;
  readonly root: object;
  readonly runs: readonly RecordedRun[];
}

const FOLDER = new URL("histories/", import.meta.url);
const SUFFIX = ".json.br";
/** Programs per test. The quick suite runs the first test of each release. */
const BATCH = 50;

const { replay } = (await import(new URL("replay.mjs", FOLDER).href)) as {
  replay: (build: object, root: object, run: RecordedRun) => Promise<string[]>;
};

const commits = readdirSync(FOLDER)
  .filter((name) => name.endsWith(SUFFIX))
  .map((name) => name.slice(0, -SUFFIX.length));

describe.each(commits)("%s", (commit) => {
  const text = brotliDecompressSync(readFileSync(new URL(commit + SUFFIX, FOLDER))).toString();
  const programs = JSON.parse(text) as RecordedProgram[];
  const batches = Array.from({ length: IS_SLOW ? programs.length / BATCH : 1 }, (_, at) => ({
    first: at * BATCH + 1,
    last: (at + 1) * BATCH,
  }));

  test.each(batches)("programs $first to $last replay unchanged", async ({ first, last }) => {
    for (const { seed, root, runs } of programs.slice(first - 1, last)) {
      for (const [at, run] of runs.entries()) {
        const seen = await replay({ raftwork, testing }, root, run).catch(String);
        const which = `program ${seed}, run ${at} (${run.workflowName}): ${JSON.stringify(root)}`;
        expect(seen, which).toEqual(run.seen);
      }
    }
  });
});
