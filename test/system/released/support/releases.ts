/** The released commits: their builds and their recordings. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { IS_FULL } from "../../../support/suite.ts";

/** The checkout, which is also the directory of the current package. */
export const root: string = fileURLToPath(new URL("../../../..", import.meta.url));

/** Released commits, oldest first. */
export const RELEASES: readonly string[] = JSON.parse(
  readFileSync(new URL("releases.json", import.meta.url), "utf8"),
);

/** The releases that have an inbox and an archive, and so a recorded database. */
export const WITH_DATABASE: readonly string[] = RELEASES.slice(RELEASES.indexOf("208ca5eb"));

/**
 * Returns the commits that this suite builds: all in the full suite, otherwise only the newest
 * release.
 */
export function inThisSuite(commits: readonly string[]): string[] {
  return commits.filter((commit) => IS_FULL || commit === RELEASES.at(-1));
}

/** Builds a release unless it is cached, and returns the directory of its package. */
export async function buildRelease(commit: string): Promise<string> {
  const script = join(root, "scripts/released.mjs");
  const { stdout } = await promisify(execFile)(process.execPath, [script, commit]);
  return stdout.trim();
}

/** Reads a JSON file that record.mjs or record-database.mjs wrote. */
export function recorded(commit: string, name: string): unknown {
  const bytes = readFileSync(new URL(`../recorded/${commit}/${name}`, import.meta.url));
  return JSON.parse((name.endsWith(".gz") ? gunzipSync(bytes) : bytes).toString());
}

/**
 * Returns what a release has observed, with the one result that was corrected since: it called a
 * saga that was cut off "parked".
 */
export function corrected(observed: unknown): unknown {
  return JSON.parse(JSON.stringify(observed).replaceAll(/"parked(: [^"]*undo#0\/")/g, '"saga$1'));
}
