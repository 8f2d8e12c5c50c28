/** The released commits: their builds and their recordings. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";

/** The checkout, which is also the directory of the current package. */
export const root: string = fileURLToPath(new URL("../..", import.meta.url));

/** Released commits, oldest first. */
export const RELEASES: readonly string[] = JSON.parse(
  readFileSync(new URL("releases.json", import.meta.url), "utf8"),
);

/** Builds a release unless it is cached, and returns the directory of its package. */
export async function buildRelease(commit: string): Promise<string> {
  const script = join(root, "scripts/released.mjs");
  const { stdout } = await promisify(execFile)(process.execPath, [script, commit]);
  return stdout.trim();
}

/** Reads a JSON file that record.mjs wrote. */
export function recorded(commit: string, name: string): unknown {
  const bytes = readFileSync(new URL(`recorded/${commit}/${name}`, import.meta.url));
  return JSON.parse((name.endsWith(".gz") ? gunzipSync(bytes) : bytes).toString());
}
