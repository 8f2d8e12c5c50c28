/**
 * Builds a released commit from git into a cache outside the checkout, and prints the path of the
 * built package. It may lack its types.
 *
 *   node scripts/released.mjs 39a055e
 *
 * The cache is `raftwork/released` under `XDG_CACHE_HOME` (default `~/.cache`) and can be deleted
 * at any time. A build gets its final name by a rename when it is complete, so an interrupted or
 * concurrent build never leaves a partial one under that name.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "raftwork/released");
/** Development dependencies that only lint or test. Their versions have no effect on a build. */
const NOT_FOR_BUILDS =
  /^(@biomejs\/|oxlint|vitest$|fast-check$|playwright-core$|axe-core$|ts-json-schema-generator$)/;
/**
 * The steps of a release's build.mjs, except for the declarations, which take most of its time and
 * which no test reads.
 */
const BUILD_WITHOUT_TYPES = `
  import { bundle } from "./scripts/bundle.mjs";
  import { page } from "./scripts/page.mjs";
  await import("./scripts/gen.mjs");
  await Promise.all([bundle(process.cwd()), page(process.cwd())]);`;

function fail(message) {
  process.stderr.write(`released: ${message}\n`);
  process.exit(1);
}

function git(...args) {
  return spawnSync("git", args, { cwd: root, encoding: "utf8" });
}

function fullHashOf(commit) {
  const { status, stdout, stderr, error } = git(
    "rev-parse",
    "--verify",
    "-q",
    `${commit}^{commit}`,
  );
  if (status === 0) return stdout.trim();
  if (status !== 1) fail(`a git clone is needed to build ${commit}: ${error?.message ?? stderr}`);
  const isShallow = git("rev-parse", "--is-shallow-repository").stdout.trim() === "true";
  return fail(
    isShallow
      ? `commit ${commit} is not in this shallow clone; run \`git fetch --unshallow\``
      : `commit ${commit} is not in this repository`,
  );
}

/**
 * True if the checkout has installed exactly the versions that the commit's lock file has for its
 * own dependencies.
 */
function canShareModules(hash) {
  const { packages } = JSON.parse(git("show", `${hash}:package-lock.json`).stdout);
  const { dependencies, devDependencies } = packages[""];
  return Object.keys({ ...dependencies, ...devDependencies }).every((name) => {
    if (NOT_FOR_BUILDS.test(name)) return true;
    const manifest = join(root, "node_modules", name, "package.json");
    const { version } = packages[`node_modules/${name}`];
    return existsSync(manifest) && JSON.parse(readFileSync(manifest, "utf8")).version === version;
  });
}

/** Returns the arguments of the process that builds the sources in `directory`. */
function buildArguments(directory) {
  const script = readFileSync(join(directory, "scripts/build.mjs"), "utf8");
  // Releases through eb20337d also build dist/, which tests load.
  if (!script.includes('import("./gen.mjs")')) return ["scripts/build.mjs"];
  // The release's generator keeps these files only if their stamp is that of its own inputs.
  const generated = join(root, "src/gen");
  if (existsSync(generated)) cpSync(generated, join(directory, "src/gen"), { recursive: true });
  return ["--input-type=module", "--eval", BUILD_WITHOUT_TYPES];
}

function build(hash, { target, sharesModules }) {
  mkdirSync(cache, { recursive: true });
  const partial = mkdtempSync(`${target}.partial-`);
  // Standard output is for the path alone.
  const run = (file, ...args) =>
    execFileSync(file, args, { cwd: partial, stdio: ["ignore", 2, 2] });
  try {
    const archive = join(partial, "source.tar");
    run("git", "-C", root, "archive", "-o", archive, hash, "--", ".", ":!test", ":!docs");
    run("tar", "-xf", archive);
    rmSync(archive);
    if (sharesModules) symlinkSync(join(root, "node_modules"), join(partial, "node_modules"));
    // Under NODE_ENV=production, which the benchmarks set, npm would leave out the build tools.
    else run("npm", "ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund");
    run(process.execPath, ...buildArguments(partial));
    renameSync(partial, target);
  } catch (error) {
    // The rename fails if a concurrent build has finished first; its result is as good.
    if (!existsSync(target)) throw error;
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
}

const [commit, ...rest] = process.argv.slice(2);
if (commit === undefined || rest.length > 0 || !/^[0-9a-f]{7,40}$/.test(commit)) {
  fail(`expected one commit hash of 7 to 40 digits, got "${process.argv.slice(2).join(" ")}"`);
}
const hash = fullHashOf(commit);
const sharesModules = canShareModules(hash);
// A build that links to the modules of one checkout is valid for that checkout only.
const owner = sharesModules ? createHash("sha256").update(root).digest("hex").slice(0, 8) : "own";
const target = join(cache, `${hash.slice(0, 12)}-${owner}`);
if (!existsSync(target)) build(hash, { target, sharesModules });
process.stdout.write(`${target}\n`);
