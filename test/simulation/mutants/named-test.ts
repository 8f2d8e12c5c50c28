/** Finds the test that a mutant names. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type NamedTest, ROOT } from "./mutant.ts";

/** Returns the file of the quick or slow suite that declares the test. @throws {Error} if there is none, or only a `fullTest`. */
export function fileOf({ file, name }: NamedTest): string {
  const declared = new RegExp(`(?<!fullTest)\\(\\s*"${escaped(name)}",`);
  const found = [`${file}.test.ts`, `${file}.slow.ts`].find(
    (path) => existsSync(join(ROOT, path)) && declared.test(readFileSync(join(ROOT, path), "utf8")),
  );
  if (found !== undefined) return found;
  throw new Error(`Expected the test "${name}" in ${file}.test.ts or .slow.ts, found none`);
}

/** Returns the pattern that selects the test in all its groups and cases. */
export function patternOf({ name }: NamedTest): string {
  const parts = name.split(/%[a-z]|\$\w+/).map(escaped);
  return `(^| )${parts.join(".*")}$`;
}

function escaped(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}
