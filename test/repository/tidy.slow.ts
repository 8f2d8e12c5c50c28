// Goal: the house stays in order without anybody having to remember how. Method: every source file
// is parsed with the TypeScript compiler and looked at for the rules of the house that no linter
// knows.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
// Git prints paths with slashes on every platform, and Windows accepts them.
import { dirname, join, normalize } from "node:path/posix";
import { fileURLToPath } from "node:url";
import ts from "typescript";
import { afterAll, describe, expect, test } from "vitest";
import { anchors } from "../../scripts/api/layout.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
/** Lines of a file that are no comments. */
const CODE_LINES_MAX = 800;
const FUNCTION_LINES_MAX = 70;
const PARAMETERS_MAX = 4;

const LAYERS: Readonly<Record<string, number>> = {
  // Layer 0 too, and below the leaves: util checks what users give.
  errors: -1,
  util: 0,
  gen: 0,
  "replication/raft": 1,
  model: 1,
  eslint: 1,
  machine: 2,
  "replication/storage": 2,
  "replication/transport": 2,
  api: 2,
  "replication/replica": 3,
  engine: 3,
  display: 3,
  "builtins/graph": 4,
  "http-api": 4,
  "builtins/schedules": 4,
  "builtins/broadcast": 4,
  cluster: 5,
  runtime: 6,
  postgres: 7,
  server: 8,
  config: 8,
  testing: 8,
  ai: 8,
  client: 9,
  cli: 10,
  index: 11,
  internals: 11,
};
/** Each file of src/stored counts as a file of the folder that calls it. */
const STORED: Readonly<Record<string, string>> = {
  "src/stored/due-times.ts": "src/builtins/schedules/",
  "src/stored/graph-undo.ts": "src/builtins/graph/",
  "src/stored/schedule-upgrades.ts": "src/engine/jobs/",
  "src/stored/dead-letters.ts": "src/engine/",
  "src/stored/fork-guesses.ts": "src/engine/forks/",
  "src/stored/torn-save.ts": "src/runtime/host/",
  "src/stored/misapplied-commands.ts": "src/runtime/host/",
};
/** Rooms of a folder, from the lowest to the highest; "" is the rest of the folder. */
const ROOMS: Readonly<Record<string, readonly string[]>> = {
  "replication/storage": ["base", "table", "journal", "group", "encryption", ""],
  cluster: ["discovery", ""],
  engine: [
    "execution",
    "attempt",
    "leader",
    "jobs",
    "worker",
    "cache",
    "apply",
    "calls",
    "forks",
    "",
  ],
  model: ["base", "wire", "values", "state", "commands", ""],
  server: ["base", "access", "reads", "stats", "routes", ""],
  runtime: ["options", "host", "watch", "thread", ""],
};
const EXECUTION = "src/engine/execution";
/** Its folders, from the lowest to the highest; "" has the executor itself. */
const EXECUTOR_PARTS = [
  "base",
  "operations",
  "variables",
  "messages",
  "code-changes",
  "forks",
  "graphs",
  "context",
  "checks",
  "",
  "replay",
];
const PURE = ["replication/raft", "model", "machine"];
const IMPURE_NAMES = [
  "Date",
  "process",
  "setTimeout",
  "setInterval",
  "setImmediate",
  "queueMicrotask",
  "performance",
  "crypto",
];

function tracked(...patterns: string[]): string[] {
  const listed = execFileSync(
    "git",
    ["ls-files", "--cached", "--others", "--exclude-standard", ...patterns],
    { cwd: root, encoding: "utf8" },
  );
  return listed.split("\n").filter((path) => path !== "" && existsSync(join(root, path)));
}

function read(path: string): string {
  return readFileSync(join(root, path), "utf8");
}

const sources = tracked("src/**/*.ts", "src/*.ts");
const tests = tracked("test/**/*.ts", "test/*.ts");

const parsed = new Map<string, ts.SourceFile>();
// The process goes on to other test files.
afterAll(() => parsed.clear());

function parse(path: string): ts.SourceFile {
  const file =
    parsed.get(path) ?? ts.createSourceFile(path, read(path), ts.ScriptTarget.ES2022, true);
  parsed.set(path, file);
  return file;
}

/** The folder that decides the layer of a source file. */
function folder(path: string): string {
  const [, first = "", second = ""] = (STORED[path] ?? path).split("/");
  return `${first}/${second}` in LAYERS ? `${first}/${second}` : first.replace(/\.ts$/, "");
}

/**
 * The room of a file in its folder: `execution` for `src/engine/execution/checks/call-guard.ts`.
 */
function room(path: string): string {
  const own = folder(path);
  const counted = STORED[path] ?? path;
  return ROOMS[own]?.find((name) => counted.startsWith(`src/${own}/${name}/`)) ?? "";
}

/** The source files that a file imports, as paths from the root. */
function importedSources(file: ts.SourceFile): string[] {
  return imports(file)
    .filter((target) => target.startsWith("."))
    .map((target) => normalize(join(dirname(file.fileName), target)));
}

function walk(node: ts.Node, visit: (node: ts.Node) => void): void {
  visit(node);
  ts.forEachChild(node, (child) => walk(child, visit));
}

function imports(file: ts.SourceFile): string[] {
  const found: string[] = [];
  walk(file, (node) => {
    if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) {
      const target = node.moduleSpecifier;
      if (target !== undefined && ts.isStringLiteral(target)) found.push(target.text);
    }
    const isDynamic =
      ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword;
    if (isDynamic) {
      const [target] = node.arguments;
      if (target !== undefined && ts.isStringLiteral(target)) found.push(target.text);
    }
  });
  return found;
}

function line(file: ts.SourceFile, node: ts.Node): number {
  return file.getLineAndCharacterOfPosition(node.getStart()).line + 1;
}

/** Every finding of `look` over all sources, so that one run names them all. */
function findings(paths: readonly string[], look: (file: ts.SourceFile) => string[]): string[] {
  return paths.flatMap((path) => look(parse(path)).map((found) => `${path}: ${found}`));
}

describe("layers", () => {
  test("every folder of src has a layer", () => {
    expect([...new Set(sources.map(folder))].filter((name) => !(name in LAYERS))).toEqual([]);
  });

  test("a file imports from its own folder or from a lower layer", () => {
    const wrong = findings(sources, (file) => {
      const own = folder(file.fileName);
      return importedSources(file)
        .filter((target) => {
          const other = folder(target);
          return other !== own && (LAYERS[other] ?? 99) >= (LAYERS[own] ?? 0);
        })
        .map((target) => `imports ${target}`);
    });
    expect(wrong).toEqual([]);
  });

  test("a file imports from its own room or from a lower one", () => {
    const wrong = findings(sources, (file) => {
      const own = folder(file.fileName);
      const rooms = ROOMS[own] ?? [""];
      const height = rooms.indexOf(room(file.fileName));
      return importedSources(file)
        .filter((target) => folder(target) === own && rooms.indexOf(room(target)) > height)
        .map((target) => `imports ${target}`);
    });
    expect(wrong).toEqual([]);
  });

  test("a part of the executor imports only from lower parts, and never the executor", () => {
    const height = (path: string): number =>
      EXECUTOR_PARTS.indexOf(dirname(path).slice(EXECUTION.length + 1));
    const isInside = (path: string): boolean => path.startsWith(`${EXECUTION}/`);
    const inside = sources.filter(isInside);
    expect(inside.filter((path) => height(path) < 0)).toEqual([]);
    const wrong = findings(inside, (file) =>
      importedSources(file)
        .filter((target) => isInside(target) && height(target) > height(file.fileName))
        .map((target) => `imports ${target}`),
    );
    expect(wrong).toEqual([]);
  });

  test("code asks for replay rules and command levels by name, not by number", () => {
    const byNumber = /(?:[rR]ules|[kK]nownLevel|[cC]ommandLevel)(?: \?\? 0\))? [<>]=? \d/;
    expect(sources.filter((path) => byNumber.test(read(path)))).toEqual([]);
  });

  test("raft, model and machine do no I/O and have no clock, no randomness, no async", () => {
    const pure = sources.filter((path) => PURE.includes(folder(path)));
    const wrong = findings(pure, (file) => {
      const found = imports(file)
        .filter((target) => target.startsWith("node:"))
        .map((target) => `imports ${target}`);
      walk(file, (node) => {
        if (node.kind === ts.SyntaxKind.AsyncKeyword || ts.isAwaitExpression(node)) {
          found.push(`line ${line(file, node)}: async`);
        }
        if (ts.isPropertyAccessExpression(node) && node.getText() === "Math.random") {
          found.push(`line ${line(file, node)}: Math.random`);
        }
        if (ts.isIdentifier(node) && IMPURE_NAMES.includes(node.text) && isValueUse(node)) {
          // A Date as a value is data; asking for the time of now is not.
          const parent = node.parent;
          const asksNow =
            node.text !== "Date" ||
            (ts.isNewExpression(parent) && (parent.arguments?.length ?? 0) === 0) ||
            (ts.isPropertyAccessExpression(parent) && parent.name.text === "now");
          if (asksNow) found.push(`line ${line(file, node)}: ${node.text}`);
        }
      });
      return found;
    });
    expect(wrong).toEqual([]);
  });
});

/**
 * Whether an identifier is a use of a global value, not a property name, a declaration or a type.
 */
function isValueUse(node: ts.Identifier): boolean {
  const parent = node.parent;
  if (ts.isPropertyAccessExpression(parent)) return parent.expression === node;
  if (ts.isTypeReferenceNode(parent) || ts.isTypeQueryNode(parent)) return false;
  return ts.isCallExpression(parent) || ts.isNewExpression(parent);
}

describe("sizes", () => {
  test(`files have at most ${CODE_LINES_MAX} lines of code`, () => {
    const isComment = (text: string): boolean => /^\s*(\/\*|\*|\/\/)/.test(text);
    const linesOf = (path: string): string[] => read(path).trimEnd().split("\n");
    const long = sources
      .map((path) => ({ path, lines: linesOf(path).filter((text) => !isComment(text)).length }))
      .filter(({ lines }) => lines > CODE_LINES_MAX);
    expect(long).toEqual([]);
  });

  test("no public member of RunExecutor can be written", () => {
    const path = "src/engine/execution/executor.ts";
    const classes = parse(path).statements.filter(ts.isClassDeclaration);
    const all = classes.find((one) => one.name?.text === "RunExecutor")?.members ?? [];
    const members = all.filter((one) => one.name && !ts.isPrivateIdentifier(one.name));
    const isWritable = (one: ts.ClassElement): boolean =>
      ts.isSetAccessor(one) ||
      (ts.isPropertyDeclaration(one) &&
        !(ts.getCombinedModifierFlags(one) & ts.ModifierFlags.Readonly));
    expect(members.length).toBeGreaterThan(0);
    expect(members.filter(isWritable).map((one) => one.getText())).toEqual([]);
  });

  test(`functions have at most ${FUNCTION_LINES_MAX} lines and ${PARAMETERS_MAX} parameters`, () => {
    const wrong = findings(sources, (file) => {
      const found: string[] = [];
      walk(file, (node) => {
        if (!ts.isFunctionLike(node) || !("body" in node) || node.body === undefined) return;
        const start = file.getLineAndCharacterOfPosition(node.getStart()).line;
        const end = file.getLineAndCharacterOfPosition(node.getEnd()).line;
        const name = node.name?.getText() ?? "a function";
        if (end - start + 1 > FUNCTION_LINES_MAX) {
          found.push(`line ${start + 1}: ${name} has ${end - start + 1} lines`);
        }
        if (node.parameters.length > PARAMETERS_MAX) {
          found.push(`line ${start + 1}: ${name} has ${node.parameters.length} parameters`);
        }
      });
      return found;
    });
    expect(wrong).toEqual([]);
  });
});

describe("words", () => {
  test("every exported symbol has a doc comment, unless its name says it all", () => {
    const bare = findings(sources, (file) => {
      const found: string[] = [];
      for (const statement of file.statements) {
        const isExported =
          ts.canHaveModifiers(statement) &&
          ts
            .getModifiers(statement)
            ?.some((modifier) => modifier.kind === ts.SyntaxKind.ExportKeyword) === true;
        if (!isExported || ts.getJSDocCommentsAndTags(statement).length > 0) continue;
        const name = ts.isInterfaceDeclaration(statement) ? statement.name.text : "";
        if (/(Options|Dependencies|Parts)$/.test(name)) continue;
        // The further signatures of an overloaded function stand below the first one's comment.
        if (ts.isFunctionDeclaration(statement) && isOverload(file, statement)) continue;
        found.push(`line ${line(file, statement)}: ${statement.getText().slice(0, 60)}`);
      }
      return found;
    });
    expect(bare).toEqual([]);
  });

  test("no unfinished marks, no escapes from the types, no console in src", () => {
    const anywhere =
      /\b(FIXME|XXX)\b|\bTODO\b(?!\(#\d+\))|@ts-|eslint-disable|oxlint-disable(?!.* -- )/;
    const inCode = /as any\b|: any\b|\bconsole\./;
    const isWrong = (text: string): boolean =>
      anywhere.test(text) || (!/^\s*(\*|\/\/|\/\*)/.test(text) && inCode.test(text));
    const wrong = sources.flatMap((path) =>
      read(path)
        .split("\n")
        .flatMap((text, at) => (isWrong(text) ? [`${path}:${at + 1}: ${text.trim()}`] : [])),
    );
    expect(wrong).toEqual([]);
  });

  test("the dashboard shows text as text: it writes no markup and runs none", () => {
    const markup =
      /innerHTML|outerHTML|insertAdjacentHTML|document\.write|DOMParser|\beval\b|new Function|srcdoc/i;
    const pages = tracked("ui/**/*.ts", "ui/**/*.tsx", "ui/*.tsx", "ui/*.html");
    expect(pages.length).toBeGreaterThan(20);
    expect(pages.filter((path) => markup.test(read(path)))).toEqual([]);
  });

  test("no source or example uses readline, which in Node.js 24 also splits at U+2028 and U+2029", () => {
    const paths = [...sources, ...tracked("examples/*.ts")];
    expect(paths.filter((path) => read(path).includes("node:readline"))).toEqual([]);
  });

  test("files are renamed and removed through util/system/files.ts, which retries on Windows", () => {
    const direct = /import \{[^}]*\b(rename|rm)\b[^}]*\} from "node:fs/;
    expect(sources.filter((path) => direct.test(read(path)))).toEqual([]);
  });

  test("no test is skipped, focused or repeated until it passes", () => {
    const marks =
      /\b(test|it|describe|suite)\.(skip|only|todo|fails)\b|\bretry:\s*\d|\brepeats:\s*\d/;
    const own = "test/repository/tidy.slow.ts";
    const wrong = tests
      .filter((path) => path !== own && /\.(test|slow|full)\.ts$/.test(path))
      .flatMap((path) =>
        read(path)
          .split("\n")
          .flatMap((text, at) => (marks.test(text) ? [`${path}:${at + 1}: ${text.trim()}`] : [])),
      );
    expect(wrong).toEqual([]);
  });

  test("nothing names a machine's own paths", () => {
    const homes = /(^|[^\w.])\/(work|home|root|Users)\//;
    const wrong = tracked()
      .filter((path) => !/^(package-lock\.json|test\/tidy)/.test(path))
      .flatMap((path) =>
        read(path)
          .split("\n")
          .flatMap((text, at) => (homes.test(text) ? [`${path}:${at + 1}`] : [])),
      );
    expect(wrong).toEqual([]);
  });
});

function isOverload(file: ts.SourceFile, statement: ts.FunctionDeclaration): boolean {
  const first = file.statements.find(
    (other) => ts.isFunctionDeclaration(other) && other.name?.text === statement.name?.text,
  );
  return first !== statement;
}

describe("documents", () => {
  test("every link leads to a file and a heading", () => {
    const wrong = tracked("*.md").flatMap((path) =>
      [...read(path).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)].flatMap((link) => {
        const [shown, file = "", heading] = link;
        const target = file === "" ? path : normalize(join(dirname(path), file));
        if (!existsSync(join(root, target))) return [`${path}: ${shown} leads nowhere`];
        if (heading === undefined || headingIds(read(target)).includes(heading)) return [];
        return [`${path}: ${shown}: there is no such heading`];
      }),
    );
    expect(wrong).toEqual([]);
  });

  test("examples/README.md names every example", () => {
    const text = read("examples/README.md");
    const examples = tracked("examples/*/*.ts")
      .map((path) => path.slice("examples/".length))
      .filter((path) => !/^(support|recipes|next-chat|nest-workers)\//.test(path));
    expect(examples.length).toBeGreaterThan(10);
    expect(examples.filter((name) => !text.includes(`](${name})`))).toEqual([]);
  });

  test("docs/README.md names every page of the guide and the references", () => {
    const text = read("docs/README.md");
    const pages = tracked("docs/api/*.md", "docs/guide/*.md", "docs/reference/*.md");
    expect(pages.length).toBeGreaterThan(10);
    expect(pages.filter((path) => !text.includes(`](${path.slice("docs/".length)})`))).toEqual([]);
  });

  test("every page that a message, a comment or a deployment file names exists", () => {
    const named = tracked("src", "ui", "deploy", "examples").flatMap((path) => [
      ...read(path).matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g),
    ]);
    expect(named.length).toBeGreaterThan(5);
    const wrong = named.filter(
      ([, page = "", heading]) =>
        !existsSync(join(root, page)) ||
        (heading !== undefined && !headingIds(read(page)).includes(heading)),
    );
    expect(wrong.map(([shown]) => shown)).toEqual([]);
  });

  test("docs/internals/ARCHITECTURE.md names files that exist", () => {
    const text = read("docs/internals/ARCHITECTURE.md");
    const paths = [...text.matchAll(/`([\w/-]+\.ts)`/g)].map(([, path]) => `src/${path}`);
    expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
  });

  test("docs/internals/MAP.md names files and functions that exist", () => {
    const rows = read("docs/internals/MAP.md")
      .split("\n")
      .map((text) => /^\|[^|]+\|\s*`([^`]+)`\s*\|\s*`([^`]+)`\s*\|/.exec(text))
      .filter((row) => row !== null);
    expect(rows.length).toBeGreaterThan(10);
    const wrong = rows.flatMap(([, path = "", name = ""]) => {
      if (!existsSync(join(root, path))) return [`${path} is gone`];
      const member = name.replace(/^.*\./, "").replace(/\(\)$/, "");
      const declared = declaredNames(parse(path));
      return declared.has(member) ? [] : [`${path} declares no ${name}`];
    });
    expect(wrong).toEqual([]);
  });

  test("docs/errors.md has one heading for each error code and no other", () => {
    const declared = /readonly code(?:: [^=]+)? = "(ERR_[A-Z_]+)"/g;
    const codes = sources.flatMap((path) => [...read(path).matchAll(declared)]);
    const headings = [...read("docs/errors.md").matchAll(/^#+ (ERR_[A-Z_]+)$/gm)];
    const sorted = (matches: RegExpExecArray[]): string[] =>
      matches.map(([, code = ""]) => code).sort();
    expect(sorted(headings)).toEqual(sorted(codes));
    expect(new Set(sorted(codes)).size).toBe(codes.length);
  });

  test("docs/DEPENDENCIES.md says why for each dependency", () => {
    const manifest: unknown = JSON.parse(read("package.json"));
    const { dependencies, devDependencies } = manifest as Record<string, Record<string, string>>;
    const text = read("docs/DEPENDENCIES.md");
    const names = Object.keys({ ...dependencies, ...devDependencies });
    expect(names.filter((name) => !text.includes(`\`${name}\``))).toEqual([]);
  });
});

/** The names under which the headings of a page can be linked to. */
function headingIds(text: string): string[] {
  const anchorOf = anchors();
  return [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) => anchorOf(heading));
}

/**
 * Names of functions, classes, methods, accessors, constants and private members that a file
 * declares.
 */
function declaredNames(file: ts.SourceFile): Set<string> {
  const names = new Set<string>();
  walk(file, (node) => {
    const isNamed =
      ts.isFunctionDeclaration(node) ||
      ts.isClassDeclaration(node) ||
      ts.isMethodDeclaration(node) ||
      ts.isGetAccessor(node) ||
      ts.isVariableDeclaration(node) ||
      ts.isPropertyDeclaration(node);
    if (isNamed && node.name !== undefined) names.add(node.name.getText());
  });
  return names;
}
