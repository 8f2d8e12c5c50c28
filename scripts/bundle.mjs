/**
 * Builds lib/, the shipped JavaScript. It has few files, because Node takes longer to find and open two hundred small files than to run
 * them. It is CommonJS, which loads everywhere (by `import` and `require`, in Jest, Bun and Deno) and never twice in one process.
 * Dependencies are not bundled: they are installed next to this package.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { rolldown } from "rolldown";

/** One bundle per thread. Threads share no code, so each file contains only what its thread runs. */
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
    },
    chunk: "raftwork",
  },
  { input: { entry: "src/runtime/thread/entry.ts" }, chunk: "thread" },
];

/** The modules that a client shares with a node. With their imports they form a file that both load, so each error class exists once. */
const CALLS =
  /src\/(runtime\/run-client|workflow\/execution\/tracing|util\/(ids|logger|churn-map|path-part))\.ts$/;

function installed(root) {
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const names = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies });
  return names.map((name) => new RegExp(`^${name}(/|$)`));
}

/** Writes the bundles. */
export async function bundle(root) {
  const lib = join(root, "lib");
  const external = installed(root);
  for (const { input, chunk } of BUNDLES) {
    const build = await rolldown({
      cwd: root,
      input,
      external,
      platform: "node",
      transform: { target: "node20.19" },
      plugins: [importsOfUsers],
    });
    await build.write({
      dir: lib,
      format: "cjs",
      strict: true,
      comments: false,
      minify: false,
      entryFileNames: "[name].js",
      // Code that several entries share goes into one file, except code that pulls in a YAML parser, a server, commands, test tools, a
      // cluster or a transport. Lazily loaded code gets its own file.
      codeSplitting: {
        groups: [
          ...(input.client === undefined ? [] : [{ name: "calls", priority: 1, test: CALLS }]),
          {
            name: chunk,
            minShareCount: 2,
            test: /src\/(?!(config|server|cli|client|testing|cluster|postgres|runtime\/thread)\/|transport\/(?!wire\.ts)|storage\/(memory-disk|backup-file))/,
          },
        ],
      },
      chunkFileNames: ({ name }) => (name === chunk ? `${chunk}.js` : `${chunk}-${name}.js`),
      // Packages are loaded by require(), because Jest has no import() in CommonJS.
      dynamicImportInCjs: false,
      plugins: [importsOfUsers.back, late, directCalls, esModules, ascii, ownHelpers],
    });
    await build.close();
  }
  // Marks lib/ as CommonJS, whatever the enclosing package declares.
  writeFileSync(join(lib, "package.json"), `${JSON.stringify({ type: "commonjs" })}\n`);
}

/** Preserves import() of modules that the user's program names: they may be ES modules, and are given as URLs. */
const importsOfUsers = {
  name: "imports of users",
  transform: (code) => code.replaceAll(/\bimport\((?!["'])/g, "importOfUser("),
  back: {
    name: "imports of users, as they were",
    renderChunk: (code) => code.replaceAll("importOfUser(", "import("),
  },
};

/** Packages that many programs need late or never. Each is loaded on first use. */
const LATE = ["pino", "superjson", "node:tls"];

/** Replaces each use of the variable that holds such a package with a require(). */
const late = {
  name: "late packages",
  renderChunk: (code) =>
    LATE.reduce((result, name) => {
      const variable = name.replace(":", "_");
      const held = `let ${variable} = require("${name}");\n`;
      if (!result.includes(held)) return result;
      const uses = new RegExp(`(?<![\\w$.])${variable}\\.(?=\\w)`, "g");
      return result.replace(held, "").replaceAll(uses, `(require("${name}")).`);
    }, code),
};

/** Reads the exports of the shared file once. Each step uses many of them, and would otherwise call a getter every time. */
const directCalls = {
  name: "direct calls",
  renderChunk: (code, { fileName }) => {
    if (fileName !== "raftwork.js") return code;
    const uses = /\brequire_calls\.([\w$]+)/g;
    const names = new Set(Array.from(code.matchAll(uses), ([, name]) => name));
    const bound = Array.from(names, (name) => `const calls_${name} = require_calls.${name};\n`);
    return code
      .replaceAll(uses, "calls_$1")
      .replace(/^const require_calls = .*\n/m, (line) => line + bound.join(""));
  },
};

/** Copies the bundler's few helper functions into the files that every program loads, which saves loading one more. */
const ownHelpers = {
  name: "own helpers",
  generateBundle(_options, files) {
    const helpers = "raftwork-rolldown-runtime.js";
    if (files[helpers] === undefined) return;
    const copy = `((exports) => {\n${files[helpers].code}\nreturn exports;\n})({})`;
    for (const name of ["raftwork.js", "raftwork-calls.js"]) {
      files[name].code = files[name].code.replace(`require("./${helpers}")`, () => copy);
    }
  },
};

/** Packages that are ES modules: require() returns the same exports as import, so they need no interop wrapper. */
const esModules = {
  name: "packages that are ES modules",
  renderChunk: (code) =>
    code.replaceAll(/^(\w+) = \w+\.__toESM\(\1, 1\);\n/gm, (line, held) =>
      ES_MODULES.some((name) => code.includes(`let ${held} = require("${name}");`)) ? "" : line,
    ),
};
const ES_MODULES = ["string-width", "@bomb.sh/tab/commander"];

/** Escapes all non-ASCII characters: one character beyond Latin-1 would double the memory that the engine needs for the whole file. */
const ascii = {
  name: "ascii",
  renderChunk: (code) =>
    code.replaceAll(
      /[^\t\n -~]/g,
      (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
    ),
};
