/**
 * FoundOptions collects options from several sources and records where each came from. The first
 * source that sets an option wins.
 */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { replacementOf } from "../api/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import {
  choosePath,
  type Environment,
  expandText,
  hasData,
  unquoted,
} from "../runtime/options/option-expansion.ts";
import type { RuntimeOptions } from "../runtime/options.ts";
import { nearestName } from "../util/text/plain-name.ts";
import { OPTION_KINDS, PROTECTIVE_OPTIONS, withoutDatabaseUrls } from "./option-kinds.ts";
import { checkUnambiguous, checkUnit, mapTexts, optionValue } from "./option-values.ts";

/** The value of an option and its origin, such as `raftwork.yaml:4` or `RAFTWORK_DATA_DIR`. */
export interface FoundOption {
  readonly value: unknown;
  readonly from: string;
}

/**
 * Where an option is written. Variables are not expanded in a `module`: JavaScript has its own
 * syntax for that.
 */
export type OptionSource = "flag" | "variable" | "file" | "module";

/** Options for which any text is valid, so a node may be running with the literal one. */
const NAMES: ReadonlySet<string> = new Set([
  "nodeId",
  "labels",
  "cluster.name",
  "cluster.initialNodes",
  "cluster.discovery",
]);
/** `$NAME` that is not set, or a `$(NAME)` that Kubernetes did not know. */
const UNEXPANDED = /\$\(?[A-Z_][A-Z\d_]+\b\)?/;

/** Options by path. */
export class FoundOptions {
  readonly found: Map<string, FoundOption> = new Map();
  /** Values that are accepted, but probably not what was meant. */
  readonly warnings: string[] = [];
  readonly #environment: Environment;
  readonly #prefix: string;
  /** Errors that are only warnings for a node that has data, so that it can still start. */
  readonly #deferred: InvalidArgumentError[] = [];
  /** Protective options that a source has left empty, with their fields for messages. */
  readonly #empty = new Map<string, string>();
  /**
   * The first option that chose between `cluster.tls: none` and the options below `cluster.tls`.
   */
  #tls: {
    readonly isValue: boolean;
    readonly field: string;
    readonly source: OptionSource;
  } | null = null;

  /** Options whose path does not start with `prefix` are skipped. */
  constructor(environment: Environment, prefix = "") {
    this.#prefix = prefix;
    this.#environment = environment;
  }

  /**
   * Sets an option unless it already has a value. `null`, `undefined` and an empty variable count
   * as not set.
   * @throws {InvalidArgumentError}
   */
  add(path: string, input: unknown, from: string, source: OptionSource): void {
    if (this.found.has(path) || !path.startsWith(this.#prefix)) return;
    const kind = OPTION_KINDS.get(path) ?? "data";
    const field = `${path} (${from})`;
    // `postgresLog` refuses an empty flag itself.
    if (isLeftEmpty(path, input) && !(source === "flag" && path === "log.url")) {
      // A flag is meant to replace the other sources.
      if (source === "flag") refuseEmpty(field);
      this.#empty.getOrInsert(path, field);
      return;
    }
    if (input === undefined || input === null || (input === "" && source === "variable")) return;
    if (path === "cluster.secret") checkSecretSource(input, field, source);
    const expand = (text: string): string => {
      if (source === "module") return text;
      if (path === "log.url") return this.#expandUrl(text, field);
      if (path === "cluster.secret") return this.#expandSecret(text, field);
      refuseDatabaseUrl(text, field);
      if (source !== "file" && kind !== "data") unquoted(text, field);
      const result = expandText(text, { field, environment: this.#environment });
      refuseDatabaseUrl(result, field);
      const [left] = UNEXPANDED.exec(result) ?? [];
      if (left !== undefined) {
        const message = `${field}: ${left} was not expanded; set the variable and write \${NAME}`;
        this.#deferred.push(new InvalidArgumentError({ field, message }));
      }
      return result;
    };
    let expanded: unknown;
    if (kind === "path" && typeof input === "string") {
      const written = input.trim();
      const isInUse = path === "dataDir" ? hasData : (file: string) => existsSync(resolve(file));
      const context = { field, isInUse, warnings: this.warnings };
      expanded = choosePath(written, () => expand(written), context);
    } else if (NAMES.has(path)) {
      expanded = this.#deferring(() => mapTexts(input, expand)) ?? input;
    } else expanded = mapTexts(input, expand);
    // `${NAME:-}` leaves the option to the next source.
    if (expanded === "" && input !== "") return;
    if (/^cluster\.tls\b/.test(path) && !this.#takesTls(path, field, source)) return;
    const value = optionValue(expanded, kind, field);
    checkUnambiguous(expanded, value, field);
    checkUnit(path, expanded, value, field);
    this.found.set(path, { value, from });
  }

  /**
   * Returns the options as WorkflowRuntime.open takes them, and separately those of the server.
   * Call it once, after the last source.
   *
   * @throws {InvalidArgumentError} for a protective option that is empty in one source and set in
   * no other; and for a deferred error, if the data directory is known to be new or is only a
   * cache.
   */
  finish(): { readonly options: RuntimeOptions; readonly server: object } {
    for (const [path, field] of this.#empty) {
      if (!this.found.has(path)) refuseEmpty(field);
    }
    const dataDir = this.found.get("dataDir")?.value;
    for (const error of this.#deferred) {
      if (this.found.has("log.url")) throw error;
      if (typeof dataDir === "string" && !hasData(dataDir)) throw error;
      this.warnings.push(`${error.message}. The value is used as it is written`);
    }
    const options: Record<string, unknown> = {};
    for (const [path, { value }] of this.found) {
      const names = path.split(".");
      const last = names.pop() ?? "";
      let parent = options;
      for (const name of names) parent = (parent[name] ??= {}) as Record<string, unknown>;
      parent[last] = value;
    }
    const { server = {}, ...own } = options;
    return { options: own, server: server as object };
  }

  /**
   * Expands a text that may contain a password, so that no error or warning quotes a part of it.
   */
  #expandUrl(text: string, field: string): string {
    try {
      return expandText(text, { field, environment: this.#environment });
    } catch (error) {
      const [found = "another form"] = /\w+ is not set$/.exec((error as Error).message) ?? [];
      const expected = "a URL whose variables are set, with special characters percent-encoded";
      throw new InvalidArgumentError({ field, expected, found });
    }
  }

  /** Expands a secret, so that no error quotes a part of it. */
  #expandSecret(text: string, field: string): string {
    const refuse = (found: string): never => {
      const expected = "a secret without quotes around it, whose variables are set";
      throw new InvalidArgumentError({ field, expected, found });
    };
    let secret: string;
    try {
      secret = expandText(unquoted(text, field), { field, environment: this.#environment });
    } catch {
      const [, name] = /^\$\{(\w+)\}$/.exec(text) ?? [];
      return refuse(name ? `a variable: ${name} is not set` : "another text, which is not shown");
    }
    // The name of a variable is easy to guess.
    if (UNEXPANDED.exec(secret)?.[0] === secret.trim()) refuse("a variable that is not set");
    return secret;
  }

  /**
   * `cluster.tls` is either a value or a group of options. Returns false if an earlier source has
   * chosen the other form.
   * @throws {InvalidArgumentError} if one source has both.
   */
  #takesTls(path: string, field: string, source: OptionSource): boolean {
    const isValue = path === "cluster.tls";
    const first = (this.#tls ??= { isValue, field, source });
    if (first.isValue === isValue) return true;
    if (first.source !== source) return false;
    const message = `${field} contradicts ${first.field}. Remove one of them`;
    throw new InvalidArgumentError({ field, message });
  }

  #deferring<T>(check: () => T): T | undefined {
    try {
      return check();
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      this.#deferred.push(error);
      return undefined;
    }
  }
}

/** True if a protective option is named, but has no value. */
function isLeftEmpty(path: string, input: unknown): boolean {
  if (!PROTECTIVE_OPTIONS.has(path)) return false;
  // A list of variables that are not set leaves its commas.
  if (typeof input === "string") return /^[\s,]*$/.test(input);
  // In a module, as in code, undefined means "not set". But `encryption`, `auth` and `audit` would
  // vanish with their file.
  return (input === undefined || input === null) && OPTION_KINDS.get(path) === "path";
}

function refuseEmpty(field: string): never {
  const message = `${field} is empty. Give it a value, or remove it to run without this option`;
  throw new InvalidArgumentError({ field, message });
}

function checkSecretSource(input: unknown, field: string, source: OptionSource): void {
  if (source === "flag") {
    const message = `${field}: other users can read a flag in the list of processes. Set RAFTWORK_CLUSTER_SECRET instead`;
    throw new InvalidArgumentError({ field, message });
  }
  if (typeof input === "string") return;
  const found = "another kind of value; put it in quotes";
  throw new InvalidArgumentError({ field, expected: "a string", found });
}

/**
 * In another option, a URL and its password would end up in messages, or in the name of a
 * directory.
 */
function refuseDatabaseUrl(text: string, field: string): void {
  if (!/postgres(ql)?:\/\//i.test(text)) return;
  const found = "a database URL, which belongs in the option log";
  throw new InvalidArgumentError({ field, expected: "another value", found });
}

/** Throws for an unknown option and suggests the closest name. */
export function unknownOption(name: string, from: string, names: Iterable<string>): never {
  const all = [...names];
  const topLevel = all.map((path) => path.replace(/\..*/, ""));
  const nearest = nearestName(name, all) ?? replacementOf(name, topLevel) ?? null;
  const advice = nearest === null ? "" : `. Did you mean ${nearest}?`;
  // Without a space after its colon, a secret is part of the key.
  const shown = withoutDatabaseUrls(name).replace(/(secret[^\w.]).+/is, "$1…");
  const field = `${shown} (${from})`;
  throw new InvalidArgumentError({ field, message: `${field} is not an option${advice}` });
}
