/** Keeps a production node from storing its runs where the next deployment deletes them. */
import { existsSync, realpathSync, statfsSync, statSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { InvalidArgumentError } from "../errors/index.ts";
import { hasData } from "./options/option-expansion.ts";
import type { CheckedOptions } from "./options.ts";

/** File systems that end with a container or a reboot, by their numbers in Linux's `magic.h`. */
const FILE_SYSTEMS: ReadonlyMap<number, string> = new Map([
  [0x794c7630, "in a container's own file system (overlayfs)"],
  [0x01021994, "in memory (tmpfs)"],
  [0x858458f6, "in memory (ramfs)"],
]);

type DiskOptions = Pick<CheckedOptions, "dataDir" | "allowEphemeralDataDir" | "externalLog">;

/** True if a production node is about to start a data directory that has to last. */
export function needsLastingDisk(options: DiskOptions): boolean {
  if (options.externalLog !== null || options.allowEphemeralDataDir) return false;
  return process.env["NODE_ENV"] === "production" && !hasData(options.dataDir);
}

/**
 * Creates nothing. A directory that has data is never refused.
 * @throws {InvalidArgumentError} in production, for a directory that is known not to last.
 */
export function expectLastingDisk(options: DiskOptions): void {
  if (!needsLastingDisk(options)) return;
  const path = resolve(options.dataDir);
  const where = ephemeralLocation(path);
  if (where === undefined) return;
  throw new InvalidArgumentError({
    field: "dataDir",
    expected: "on a disk that outlives a deployment",
    found: `${JSON.stringify(path)}, which is ${where}`,
    advice:
      "Put it on a volume, or keep the log in PostgreSQL. If the runs may be lost, set allowEphemeralDataDir: true or RAFTWORK_ALLOW_EPHEMERAL_DATA_DIR=true",
  });
}

/** Describes where a directory would be, if it does not last there. */
function ephemeralLocation(path: string): string | undefined {
  let existing = path;
  while (!existsSync(existing) && existing !== dirname(existing)) existing = dirname(existing);
  try {
    // A link may lead to a volume.
    const names = join(realpathSync(existing), relative(existing, path)).split(sep);
    const build = names.slice(0, names.lastIndexOf(".next") + 1).join(sep);
    const isOnVolume = existsSync(build) && statSync(build).dev !== statSync(existing).dev;
    if (build !== "" && !isOnVolume) return "inside .next, the output of a build";
    return FILE_SYSTEMS.get(statfsSync(existing).type);
  } catch {
    // Opening the directory reports why it cannot be used.
    return undefined;
  }
}
