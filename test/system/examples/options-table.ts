/** Generates the table of a node's options from their types, comments and `@defaultValue`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { root } from "./programs.ts";

/** One option. */
export interface OptionRow {
  /** Full path, such as `listen.port`. */
  readonly name: string;
  readonly takes: string;
  readonly defaultValue: string;
  readonly meaning: string;
}

/** Options that contain other options; all others are single values. */
const GROUPS: Readonly<Record<string, string>> = {
  NodeListenOptions: "src/runtime/options/cluster-options.ts",
  NodeClusterOptions: "src/runtime/options/cluster-options.ts",
  EncryptionOptions: "src/runtime/options/encryption-options.ts",
  TlsOptions: "src/replication/transport/grpc/tls.ts",
  RetentionOptions: "src/runtime/options.ts",
};

/** Descriptions of types whose names mean little to a reader. */
const WORDS: Readonly<Record<string, string>> = {
  ByteSize: "bytes",
  Duration: "duration",
  string: "text",
  boolean: "`true`, `false`",
  OpenWire: "[function](../reference/clusters.md#a-network-of-your-own)",
  AnyWorkflow: "workflows",
  ExternalLog: "`postgresLog(…)`; in a file, [a URL](configuration.md#a-log-in-postgresql)",
  L: "logger",
  'TlsOptions | "none"': 'options, or `"none"`',
  LogLevel: '`"debug"`, `"info"`, `"warn"`, `"error"`, `"silent"`',
  "{ nodeId: string; address?: string | undefined }": "`{ nodeId, address }`",
  "DiscoveryChoice | readonly DiscoveryChoice[]": "[sources](discovery.md)",
  Interceptor: "[interceptors](metadata.md#interceptors)",
};

/** Returns the options of an interface, including nested ones. */
export function optionRows(path: string, name: string, prefix: string = ""): OptionRow[] {
  const file = ts.createSourceFile(
    path,
    readFileSync(join(root, path), "utf8"),
    ts.ScriptTarget.ES2022,
    true,
  );
  const found = file.statements.find(
    (one) => ts.isInterfaceDeclaration(one) && one.name.text === name,
  );
  if (found === undefined || !ts.isInterfaceDeclaration(found)) {
    throw new Error(`${path} has no interface ${name}`);
  }
  return found.members.filter(ts.isPropertySignature).flatMap((member) => {
    const option = `${prefix}${member.name.getText()}`;
    const meaning = meaningOf(member);
    const type = (member.type?.getText() ?? "")
      .replace(/\s+/g, " ")
      .replace(/^ ?\| | \| undefined$/g, "");
    const row: OptionRow = {
      name: option,
      takes: takes(option, type),
      defaultValue: defaultOf(member),
      meaning,
    };
    const [first = ""] = type.split(" | ");
    const group = GROUPS[first];
    return [row, ...(group === undefined ? [] : optionRows(group, first, `${option}.`))];
  });
}

/** Returns the table as it appears on the page. */
export function optionsTable(rows: readonly OptionRow[]): string {
  const lines = rows.map(
    ({ name, takes: value, defaultValue, meaning }) =>
      `| \`${name}\` | ${value} | ${defaultValue} | ${meaning} |`,
  );
  return ["| option | takes | default | meaning |", "|---|---|---|---|", ...lines].join("\n");
}

/** Describes a type for a reader. */
function takes(option: string, type: string): string {
  if (GROUPS[type] !== undefined) return "options";
  const item = /^(?:ReadonlyArray<(.*)>|readonly (.*)\[\])$/s.exec(type);
  const one = item?.[1] ?? item?.[2] ?? type;
  return (item === null ? "" : "list of ") + inWords(option, one);
}

function inWords(option: string, type: string): string {
  const word = WORDS[type];
  if (word !== undefined) return word;
  if (type.startsWith('"')) return type.replaceAll(" | ", ", ").replace(/"[^"]*"/g, "`$&`");
  if (/^\d/.test(type)) return type.replaceAll(" | ", ", ");
  if (type.includes("=>")) return "function";
  if (type !== "number") throw new Error(`${option}: ${type} has no words in WORDS`);
  if (/bytes/i.test(option)) return "bytes";
  return option.endsWith("Ms") ? "ms" : "number";
}

function defaultOf(member: ts.PropertySignature): string {
  const [tag] = ts.getJSDocTags(member).filter(({ tagName }) => tagName.text === "defaultValue");
  if (tag === undefined) return member.questionToken === undefined ? "required" : "none";
  return asCell(ts.getTextOfJSDocComment(tag.comment) ?? "");
}

function meaningOf(member: ts.PropertySignature): string {
  const [comment] = ts.getJSDocCommentsAndTags(member);
  const text = comment !== undefined && ts.isJSDoc(comment) ? comment.comment : undefined;
  return asCell(ts.getTextOfJSDocComment(text) ?? "");
}

function asCell(text: string): string {
  return text.replace(/\s+/g, " ").replaceAll("|", "\\|").trim();
}
