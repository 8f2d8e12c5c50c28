/**
 * Reads a configuration file: YAML, JSON, or a module. JSON may have comments.
 */

import { readFile } from "node:fs/promises";
import { basename, extname, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import {
  type Document,
  isMap,
  isNode,
  isScalar,
  LineCounter,
  type Node,
  parseDocument,
  visit,
} from "yaml";
import { describeValue } from "../api/options.ts";
import { errorMessage } from "../errors/base.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { importModule } from "../util/system/import-module.cjs";
import { tabAt, yamlText } from "../util/text/file-text.ts";
import { plainName } from "../util/text/plain-name.ts";
import { type FoundOptions, type OptionSource, unknownOption } from "./found-options.ts";
import { OPTION_KINDS, withoutDatabaseUrls } from "./option-kinds.ts";
import { isData } from "./option-values.ts";

/** File names to try if no file is specified. */
export const CONFIG_FILES = [
  "raftwork.yaml",
  "raftwork.yml",
  "raftwork.json",
  "raftwork.config.js",
  "raftwork.config.mjs",
] as const;

const MODULES: ReadonlySet<string> = new Set([".js", ".mjs", ".cjs", ".ts", ".mts"]);
/** A configuration file has a few hundred bytes, so a file above this size is the wrong file. */
const FILE_BYTES_MAX = 1024 * 1024;
/**
 * The same goes for keys. The parser's search for duplicates takes time in the square of their
 * number.
 */
const KEYS_MAX = 2000;

/**
 * Adds the options from a file.
 * @throws {InvalidArgumentError} naming the file, the line and the cause.
 */
export async function readConfigFile(path: string, options: FoundOptions): Promise<void> {
  if (MODULES.has(extname(path).toLowerCase())) return readModule(path, options);
  const bytes = await readFile(path).catch((cause: unknown) =>
    refuse(path, { expected: "a readable file", found: String(cause), cause }),
  );
  if (bytes.length > FILE_BYTES_MAX) {
    const found = `${bytes.length} bytes`;
    refuse(path, { expected: `a configuration file of at most ${FILE_BYTES_MAX} bytes`, found });
  }
  const text = yamlText(bytes, basename(path));
  const isJson = extname(path).toLowerCase() === ".json";
  readText(isJson ? withoutComments(text) : text, basename(path), options);
}

async function readModule(path: string, options: FoundOptions): Promise<void> {
  const module = (await importModule(pathToFileURL(resolve(path)).href).catch((cause: unknown) =>
    refuse(path, { expected: "a module that loads", found: String(cause), cause }),
  )) as { default?: unknown };
  const exported = typeof module.default === "function" ? await module.default() : module.default;
  if (typeof exported !== "object" || exported === null) {
    const found = describeValue(exported);
    refuse(path, { expected: "a module whose default export has the options", found });
  }
  addObject(exported as Record<string, unknown>, "", {
    options,
    source: "module",
    lineOf: () => basename(path),
  });
}

/** Replaces comments in JSON with spaces, which preserves line and column numbers. */
function withoutComments(text: string): string {
  return text.replaceAll(/"(?:\\.|[^"\\])*"|\/\/[^\n]*|\/\*.*?\*\//gs, (found) =>
    found.startsWith('"') ? found : found.replaceAll(/[^\n]/g, " "),
  );
}

function readText(text: string, name: string, options: FoundOptions): void {
  let keys = 0;
  visit(parseDocument(text, { uniqueKeys: false, prettyErrors: false }), {
    Pair() {
      keys += 1;
    },
  });
  if (keys > KEYS_MAX)
    refuse(name, { expected: `a configuration of at most ${KEYS_MAX} keys`, found: `${keys}` });
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, merge: true });
  const [error] = document.errors;
  if (error !== undefined) {
    const [problem = ""] = error.message.split(/: |\n/);
    const at = lines.linePos(error.pos[0]);
    // The rest of the error is not passed on: it quotes the file, which may contain a secret.
    refuse(`${name}:${at.line}`, {
      expected: "YAML or JSON",
      found: tabAt(text, error.pos[0]) ?? problem,
    });
  }
  const { contents } = document;
  if (contents === null || (isScalar(contents) && contents.value === null)) return;
  if (!isMap(contents))
    refuse(name, { expected: "a mapping of option names to values", found: "a value" });
  const lineOf = (path: readonly string[]): string => {
    const node = document.getIn(path, true) as Node | undefined;
    const offset = node?.range?.[0];
    return offset === undefined ? name : `${name}:${lines.linePos(offset).line}`;
  };
  const aliases = new Set<string | undefined>();
  const typed = valuesOf(document, name);
  visit(document, {
    // The option's kind decides how its text is parsed, not YAML: a node may be called 007, and
    // 100.000 is ambiguous.
    Scalar(_key, node) {
      if (["number", "boolean"].includes(typeof node.value)) node.value = node.source;
    },
    Alias(_key, node) {
      aliases.add(node.source);
    },
  });
  const isTemplate = (key: string): boolean => {
    const node = document.get(key, true);
    return key.startsWith("x-") || (isNode(node) && aliases.has(node.anchor));
  };
  const target = { options, source: "file", lineOf, typed, isTemplate } as const;
  addObject(valuesOf(document, name), "", target);
}

/** Resolves aliases and merge keys. */
function valuesOf(document: Document, name: string): Record<string, unknown> {
  try {
    return document.toJS() as Record<string, unknown>;
  } catch (cause) {
    // A secret that starts with `*` is an alias, and the error ends with its name.
    const found = errorMessage(cause).replace(/: .*/s, "");
    return refuse(name, { expected: "YAML or JSON", found });
  }
}

interface Target {
  readonly options: FoundOptions;
  readonly source: OptionSource;
  /** Keys that lead to this level, as they are spelt in the file. */
  readonly keys?: readonly string[];
  /** Returns the file and line of a key. */
  readonly lineOf: (path: readonly string[]) => string;
  /** The same level with YAML's own numbers and booleans, for options of kind `data`. */
  readonly typed?: Record<string, unknown> | undefined;
  /** True for a top-level key that only holds values for aliases. */
  readonly isTemplate?: (key: string) => boolean;
}

/** Adds the options of one level. `prefix` is the path of the enclosing option. */
function addObject(input: Record<string, unknown>, prefix: string, target: Target): void {
  const { keys = [] } = target;
  const paths = [...OPTION_KINDS.keys()].filter((path) => path.startsWith(prefix));
  for (const [key, value] of Object.entries(input)) {
    const from = target.lineOf([...keys, key]);
    const name = plainName(`${prefix}${key}`);
    // `log` is a group of options, or short for `log.url`.
    const isUrl = name === "log" && !isData(value);
    // `cluster.tls` is a group of options too, or `none`.
    const isGroup = name === "cluster.tls" && typeof value === "object";
    const path = isUrl ? "log.url" : paths.find((one) => !isGroup && plainName(one) === name);
    const typed = target.typed?.[key];
    const checkHasValue = (): void => {
      if (value !== null || target.source !== "file") return;
      const field = `${prefix}${key} (${from})`;
      const message = `${field} has no value. Give it one, or remove the key to run without this option`;
      throw new InvalidArgumentError({ field, message });
    };
    if (path !== undefined) {
      checkHasValue();
      const isTyped = OPTION_KINDS.get(path) === "data";
      target.options.add(path, isTyped ? (typed ?? value) : value, from, target.source);
      continue;
    }
    const group = paths.find((one) => plainName(one).startsWith(`${name}.`));
    if (group === undefined) {
      if (prefix === "" && (key === "$schema" || target.isTemplate?.(key))) continue;
      unknownOption(`${prefix}${key}`, from, paths);
    }
    const depth = name.split(".").length;
    const inner = `${group.split(".").slice(0, depth).join(".")}.`;
    checkHasValue();
    if (value === null || value === undefined) continue;
    if (typeof value !== "object" || Array.isArray(value)) {
      // It might be a key or a secret.
      const found = ["encryption.", "cluster."].includes(inner) ? "a value" : describeValue(value);
      refuse(from, { expected: `options below ${inner.slice(0, -1)}`, found });
    }
    const below = { ...target, keys: [...keys, key], typed: typed as Target["typed"] };
    addObject(value as Record<string, unknown>, inner, below);
  }
}

function refuse(
  field: string,
  { expected, found, cause }: { expected: string; found: string; cause?: unknown },
): never {
  const problem = { field, expected, found: withoutDatabaseUrls(found) };
  throw new InvalidArgumentError(problem, cause === undefined ? {} : { cause });
}
