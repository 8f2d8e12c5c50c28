/** Loads a release's build and records its log, for the scripts that write recorded/COMMIT/. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { RELEASES } from "../scenario/index.mjs";
import { applyEntry } from "../stored-data/apply-entry.mjs";

/** Builds a release unless it is cached, and returns the means to run and to record it. */
export async function openRelease(commit) {
  if (!RELEASES.includes(commit))
    throw new Error(`expected one of ${RELEASES.join(", ")}, got ${commit}`);
  const builder = fileURLToPath(new URL("../../../../scripts/released.mjs", import.meta.url));
  const build = execFileSync(process.execPath, [builder, commit], { encoding: "utf8" }).trim();
  // Releases through eb20337d have their internals in dist/, with one module per source file.
  const hasDist = fs.existsSync(join(build, "dist"));
  const load = (inLib, inDist = inLib) =>
    import(pathToFileURL(join(build, hasDist ? `dist/${inDist}` : `lib/${inLib}`)).href);
  const { Machine } = await load("internals.js", "machine/machine.js");
  const folder = fileURLToPath(new URL(`../recorded/${commit}`, import.meta.url));
  const save = (name, value) => {
    fs.mkdirSync(folder, { recursive: true });
    const isPacked = name.endsWith(".gz");
    const content = isPacked
      ? gzipSync(JSON.stringify(value))
      : `${JSON.stringify(value, null, 2)}\n`;
    fs.writeFileSync(join(folder, name), content);
  };
  return {
    /** The directory of the package. */
    build,
    hasDist,
    /** Imports a module of the build. */
    load,
    /** Writes a value as JSON into a file of the recording. */
    save,
    /** Returns a list that gets the index and the bytes of each entry that this thread applies. */
    watchLog: () => watchLog(Machine),
    /** Saves such entries with the results and the changed rows that the release gives for them. */
    saveLog: (name, entries) => save(name, applyLog(Machine, entries)),
  };
}

function watchLog(Machine) {
  // Stack traces would put the paths of this machine into the log.
  Error.stackTraceLimit = 0;
  const log = [];
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its `this` below
  const { apply } = Machine.prototype;
  Machine.prototype.apply = function (entry) {
    log.push([entry.index, Buffer.from(entry.bytes).toString("base64")]);
    return apply.call(this, entry);
  };
  return log;
}

function applyLog(Machine, entries) {
  const rows = new Map();
  const machine = new Machine({ group: 0, state: { get: (key) => rows.get(key) } });
  // Entries that were applied again after a restart appear once.
  return [...new Map(entries)].map(([index, bytes]) => ({
    index,
    bytes,
    ...applyEntry(machine, rows, { index, bytes }),
  }));
}
