/**
 * Builds the shipped JavaScript. It has few files, because Node takes longer to find and open two
 * hundred small files than to run them. It is CommonJS, which loads everywhere (by `import` and
 * `require`, in Jest, Bun and Deno) and never twice in one process. Dependencies are not bundled:
 * they are installed next to this package.
 */
import { copyFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join, relative, sep } from "node:path";
import { rolldown } from "rolldown";

/**
 * One bundle per thread. Threads share no code, so each file contains only what its thread runs.
 */
const BUNDLES = [
  {
    input: {
      index: "src/index.ts",
      testing: "src/testing/index.ts",
      config: "src/config/index.ts",
      server: "src/server/index.ts",
      client: "src/client/index.ts",
      ai: "src/ai/index.ts",
      postgres: "src/postgres/index.ts",
      cli: "src/cli/main.ts",
      internals: "src/internals.ts",
    },
    chunk: "raftwork",
  },
  { input: { entry: "src/runtime/thread/entry.ts" }, chunk: "thread" },
  // A linter loads nothing else of the package.
  { input: { eslint: "src/eslint/index.ts" }, chunk: "eslint" },
];

/**
 * The modules that a client shares with a node. With their imports they form a file that both load,
 * so each error class exists once.
 */
const CALLS =
  /^src\/.*\/(register-type|graph-run|run-client|tracing|ids|base\/logger|churn-map|fifo|path-part)\.ts$/;

/** The modules that may go into the file that several entries share. */
const SHARED =
  /^src\/(?!(config|server|http-api|cli|client|testing|cluster|postgres|runtime\/thread)\/|replication\/(transport\/(?!base\/wire\.ts)|storage\/(memory-disk|backup-file)))/;

/**
 * Files that are shipped as they are: the scripts of workers, and the only import() that stays one.
 */
const COPIED = [
  "src/runtime/watch/turn-watch-worker.mjs",
  "src/postgres/log/heartbeat-worker.mjs",
  "src/util/system/import-module.cjs",
];
/** Files of lib/ that the bundles require. */
const BESIDE = /[\\/](import-module\.cjs|superjson-copy\.js)$/;

/**
 * A shared file exports getters, and each step would call dozens of them. No export of the source
 * is reassigned (a lint rule).
 */
const PLAIN_EXPORTS = "module.exports = { ...exports };";
const FOOTERS = {
  calls: PLAIN_EXPORTS,
  thread: PLAIN_EXPORTS,
  eslint: "configs.recommended.plugins.raftwork = exports;",
};

function installed(root) {
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const names = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies });
  return names.map((name) => new RegExp(`^${name}(/|$)`));
}

/**
 * Throws if a file of lib/ requires a relative path that does not exist. The bundler does not check
 * the paths of external files.
 */
function checkImports(lib) {
  for (const file of readdirSync(lib).filter((name) => name.endsWith(".js"))) {
    const code = readFileSync(join(lib, file), "utf8");
    for (const [, target] of code.matchAll(/\brequire\("(\.[^"]+)"\)/g)) {
      if (existsSync(join(lib, target))) continue;
      throw new Error(`bundle: lib/${file} requires ${target}, which is missing`);
    }
  }
}

/** Writes superjson and its dependency as one CommonJS file, with their licences. */
async function copySuperjson(root) {
  const entry = createRequire(import.meta.url).resolve("superjson");
  const licences = ["superjson", "copy-anything"].map((name) => {
    const path = join(createRequire(entry).resolve(name), "../../LICENSE");
    return `/*! ${name}\n${readFileSync(path, "utf8")}*/`;
  });
  const build = await rolldown({ cwd: root, input: entry, platform: "node" });
  const file = join(root, "lib/superjson-copy.js");
  await build.write({
    file,
    format: "cjs",
    strict: true,
    exports: "named",
    banner: licences.join("\n"),
  });
  await build.close();
}

/** Writes the bundles. */
export async function bundle(root) {
  const lib = join(root, "lib");
  const external = [...installed(root), BESIDE];
  // A module's id is its absolute path, with the separators of the platform.
  const matching = (pattern) => (id) => pattern.test(relative(root, id).replaceAll(sep, "/"));
  for (const { input, chunk } of BUNDLES) {
    const build = await rolldown({
      cwd: root,
      input,
      external,
      platform: "node",
      transform: { target: "node26" },
    });
    await build.write({
      dir: lib,
      format: "cjs",
      strict: true,
      comments: false,
      minify: false,
      // One character beyond Latin-1 would double the memory that the engine needs for a file.
      charset: "ascii",
      entryFileNames: "[name].js",
      // Code that several entries share goes into one file, except code that pulls in a YAML
      // parser, a server, commands, test tools, a cluster or a transport. Lazily loaded code gets
      // its own file.
      codeSplitting: {
        groups: [
          ...(input.client === undefined
            ? []
            : [{ name: "calls", priority: 1, test: matching(CALLS) }]),
          { name: chunk, minShareCount: 2, test: matching(SHARED) },
        ],
      },
      chunkFileNames: ({ name }) => (name === chunk ? `${chunk}.js` : `${chunk}-${name}.js`),
      footer: ({ name }) => FOOTERS[name] ?? "",
      // Packages are loaded by require(), because Jest has no import() in CommonJS.
      dynamicImportInCjs: false,
      paths: (id) => (BESIDE.test(id) ? `./${basename(id)}` : id),
    });
    await build.close();
  }
  await copySuperjson(root);
  for (const file of COPIED) copyFileSync(join(root, file), join(lib, basename(file)));
  // Marks lib/ as CommonJS, whatever the enclosing package declares.
  writeFileSync(join(lib, "package.json"), `${JSON.stringify({ type: "commonjs" })}\n`);
  checkImports(lib);
}
