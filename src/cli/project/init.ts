/** `raftwork init DIR`: writes a starter project. It writes either all of its files or none. */
import { closeSync, lstatSync, mkdirSync, openSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { rm } from "../../util/system/files.ts";
import { asTerminalText } from "../../util/text/terminal-text.ts";
import { CommandError, EXIT } from "../base/command-error.ts";
import { packOwnPackage } from "./own-package.ts";
import { starterFiles, tarballPath } from "./starter.ts";

/** Flags of `init`. */
export interface InitFlags {
  readonly postgres?: boolean | undefined;
}

/** Writes the project, and prints the commands that run it. @throws {CommandError} */
export async function init(directory: string, flags: InitFlags): Promise<void> {
  if (directory === "") {
    throw new CommandError('Expected a directory, such as shop or ".", found none.', EXIT.usage);
  }
  const usesPostgres = flags.postgres === true;
  const texts = starterFiles(basename(resolve(directory)), usesPostgres);
  try {
    checkFree(directory, [...Object.keys(texts), tarballPath()]);
    await writeAll(directory, { ...texts, [tarballPath()]: await packOwnPackage() });
  } catch (error) {
    if (!(Error.isError(error) && "syscall" in error)) throw error;
    throw new CommandError(
      `Cannot create a project in ${directory}: ${error.message}`,
      EXIT.failed,
    );
  }
  const lines = [
    `Created a project in ${resolve(directory)}. To run it:`,
    "",
    ...(resolve(directory) === process.cwd() ? [] : [`  cd ${shellPath(directory)}`]),
    "  npm install",
    "  npm test",
    "  npm start",
    "",
    ...(usesPostgres ? ["Before you start it, set DATABASE_URL to a PostgreSQL database."] : []),
    "You can use pnpm instead of npm. README.md says what to try next.",
  ];
  process.stdout.write(`${lines.map(asTerminalText).join("\n")}\n`);
}

/** Throws if one of the paths exists, or if a file is where a directory has to be. */
function checkFree(directory: string, paths: readonly string[]): void {
  if (isOtherThanDirectory(directory)) {
    throw new CommandError(`Expected a directory, but ${directory} is a file.`, EXIT.usage);
  }
  const taken = paths.flatMap((path) => {
    if (isOtherThanDirectory(join(directory, dirname(path)))) return [dirname(path)];
    return exists(join(directory, path)) ? [path] : [];
  });
  if (taken.length === 0) return;
  const list = [...new Set(taken)].sort().join(", ");
  const message = `Nothing was written, because ${directory} already has ${list}. Choose another directory, or move what is in the way.`;
  throw new CommandError(message, EXIT.refused);
}

/** A link exists even if its target does not. */
function exists(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

function isOtherThanDirectory(path: string): boolean {
  return exists(path) && statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true;
}

/** Creates the files. If one fails, removes the files and directories that it has created. */
async function writeAll(
  directory: string,
  files: Readonly<Record<string, string | Uint8Array>>,
): Promise<void> {
  const created: string[] = [];
  try {
    for (const [name, content] of Object.entries(files)) {
      const path = resolve(directory, name);
      const firstNew = mkdirSync(dirname(path), { recursive: true });
      if (firstNew !== undefined) created.push(firstNew);
      // This flag refuses a file that has appeared since the check.
      closeSync(openSync(path, "wx"));
      created.push(path);
      writeFileSync(path, content);
    }
  } catch (error) {
    for (const path of created.reverse()) await rm(path, { recursive: true, force: true });
    throw error;
  }
}

/** Returns a path as the argument of `cd`, with quotes if it needs them. */
function shellPath(directory: string): string {
  const path = directory.startsWith("-") ? `./${directory}` : directory;
  if (/^[\p{L}\p{N}_./-]+$/u.test(path)) return path;
  return process.platform === "win32" ? `"${path}"` : `'${path.replaceAll("'", "'\\''")}'`;
}
