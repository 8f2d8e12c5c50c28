/**
 * Goal: the docs teach no deprecated name. Method: the names that the shipped types in lib/ mark as
 * deprecated are searched for in the docs, the examples and the templates.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";
import { examplesOf, programsOf, root } from "../../examples/programs.ts";

/**
 * The prose of these pages may use a deprecated name, because it explains what existing programs
 * do.
 */
const PAGES_ON_OLD_CODE = [
  "docs/reference/upgrading.md",
  "docs/reference/code-changes.md",
  "docs/errors.md",
];
/**
 * The API reference lists them. Its examples are checked in the doc comments that they come from.
 */
const OTHER_FOLDERS = /^docs\/(internals|api)\//;

const read = (path: string): string => readFileSync(join(root, path), "utf8");
const filesIn = (folder: string): string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => /\.(md|ts)$/.test(name))
    .map((name) => `${folder}/${name.replaceAll("\\", "/")}`);

const deprecated = Object.values<{ types?: string }>(
  JSON.parse(read("package.json")).exports,
).flatMap(({ types }) =>
  types === undefined
    ? []
    : deprecatedIn(ts.createSourceFile(types, read(types), ts.ScriptTarget.ES2022, true)),
);

/** Returns the deprecated names below a node. A member gets a dot, as in `.patched`. */
function deprecatedIn(node: ts.Node): string[] {
  const { name } = node as ts.NamedDeclaration;
  const dot = ts.isTypeElement(node) || ts.isClassElement(node) ? "." : "";
  const names = name !== undefined && ts.getJSDocDeprecatedTag(node) ? [dot + name.getText()] : [];
  node.forEachChild((child) => {
    names.push(...deprecatedIn(child));
  });
  return names;
}

test("the only deprecated name is the one that stored histories need", () => {
  expect(deprecated).toEqual([".patched"]);
});

test("docs, examples, templates and the examples in doc comments use no deprecated name", () => {
  const pages = ["README.md", ...["docs", "examples", "templates"].flatMap(filesIn)].filter(
    (path) => !OTHER_FOLDERS.test(path) && !PAGES_ON_OLD_CODE.includes(path),
  );
  const texts = [
    ...pages.map((name) => ({ name, code: read(name) })),
    ...PAGES_ON_OLD_CODE.flatMap(programsOf),
    ...filesIn("src").flatMap(examplesOf),
  ];
  const uses = texts.flatMap(({ name, code }) =>
    deprecated.filter((old) => code.includes(old)).map((old) => `${name}: ${old}`),
  );
  expect(uses).toEqual([]);
});
