/** Reads the histories that record.mjs wrote, and replays them with the current sources. */
import { readdirSync, readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";
import * as raftwork from "raftwork";
import * as testing from "raftwork/testing";

interface RecordedRun {
  readonly workflowName: string;
  /** What the release saw in its own replay. */
  readonly seen: readonly string[];
}

export interface RecordedProgram {
  readonly seed: number;
  readonly root: object;
  readonly runs: readonly RecordedRun[];
}

const FOLDER = new URL(".", import.meta.url);

const { replay } = (await import(new URL("replay.mjs", FOLDER).href)) as {
  replay: (build: object, root: object, run: RecordedRun) => Promise<string[]>;
};

/** Named `COMMIT-FIRST_SEED.json.br`. */
const FILES = readdirSync(FOLDER)
  .filter((name) => name.endsWith(".json.br"))
  .toSorted();

/** The releases that have a recording. */
export const COMMITS: readonly string[] = [
  ...new Set(FILES.map((name) => name.replace(/-.*/, ""))),
];

export function programsOf(commit: string): RecordedProgram[] {
  return FILES.filter((name) => name.startsWith(commit)).flatMap((name) => {
    const packed = readFileSync(new URL(name, FOLDER));
    return JSON.parse(brotliDecompressSync(packed).toString()) as RecordedProgram[];
  });
}

/** Returns what a replay sees today, or its error. */
export function replayed({ root }: RecordedProgram, run: RecordedRun): Promise<string[]> {
  return replay({ raftwork, testing }, root, run).catch((error: unknown) => [String(error)]);
}
