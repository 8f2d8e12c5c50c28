/** `raftwork config print` and `raftwork config check`. */
import { accessSync, constants, existsSync, opendirSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, resolve } from "node:path";
import { readConfig } from "../../config/index.ts";
import { OPTION_KINDS, SECRET_OPTIONS } from "../../config/option-kinds.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { readTls } from "../../replication/transport/grpc/tls.ts";
import { expectLastingDisk } from "../../runtime/ephemeral-disk.ts";
import { openDiscoveries, openKeys } from "../../runtime/node-parts.ts";
import { storedNodeId } from "../../runtime/options/option-expansion.ts";
import { type CheckedOptions, checkOptions } from "../../runtime/options.ts";
import { readAuditKey } from "../../server/access/audit-chain.ts";
import { Tokens } from "../../server/access/tokens.ts";
import { silentLogger } from "../../util/base/logger.ts";
import { asTerminalText } from "../../util/text/terminal-text.ts";
import type { ConfigFlags } from "../main.ts";
import { loadServeOptions } from "./server-options.ts";

/** One line of `config print`. */
interface Row {
  readonly option: string;
  readonly value: unknown;
  readonly from: string;
}

/** Prints each configured option with its source. */
export async function printConfig(flags: ConfigFlags, isJson: boolean): Promise<void> {
  const { found, warnings } = await readConfig(flags);
  warnings.forEach(warn);
  const rows: Row[] = [...OPTION_KINDS.keys()].flatMap((option) => {
    const one = found.get(option);
    if (one === undefined) return [];
    return [{ option, value: SECRET_OPTIONS.has(option) ? "(set)" : one.value, from: one.from }];
  });
  if (isJson) {
    process.stdout.write(`${JSON.stringify(rows, null, 2)}\n`);
    return;
  }
  const texts = rows.map(({ option, value, from }) => [option, shown(value), from]);
  const lines = columns([["OPTION", "VALUE", "SOURCE"], ...texts]);
  process.stdout.write(`${lines.join("\n")}\n`);
}

/**
 * Checks the options, the files and optional packages that they need, and the data directory,
 * without changing or contacting anything.
 *
 * @throws {InvalidArgumentError} if a node would not start with them.
 */
export async function checkConfig(flags: ConfigFlags): Promise<void> {
  const { options, server, found, warnings } = await readConfig(flags);
  warnings.forEach(warn);
  const checked = checkOptions(options, process.env);
  checked.warnings.forEach(warn);
  const tokensFile = (await loadServeOptions(server))?.auth?.tokensFile;
  if (tokensFile !== undefined) {
    const logger = {
      ...silentLogger,
      warn: (fields: object, message: string) => warn(`${message}: ${JSON.stringify(fields)}`),
    };
    await Tokens.open(tokensFile, logger);
  }
  if (server.listen !== false && server.audit !== undefined)
    await readAuditKey(server.audit, "server.audit.keyFile");
  if (checked.cluster?.tls !== undefined) await readTls(checked.cluster.tls, checked.nodeId);
  await openKeys(checked);
  // Loads the packages of the sources, but does not start them.
  await openDiscoveries({ discovery: checked.discovery, logger: silentLogger });
  checkDirectory(checked);
  expectLastingDisk(checked);
  await checked.externalLog?.check?.();
  process.stdout.write(`The configuration is valid. Options set: ${found.size}.\n`);
}

/** The directory must be usable or possible to create, and must not belong to another node. */
function checkDirectory({ dataDir: input, nodeId, externalLog }: CheckedOptions): void {
  const dataDir = input || tmpdir();
  let existing = resolve(dataDir);
  while (!existsSync(existing) && dirname(existing) !== existing) existing = dirname(existing);
  try {
    // Fails for a file.
    opendirSync(existing).closeSync();
    accessSync(existing, constants.W_OK | constants.X_OK);
  } catch (cause) {
    const expected = "a directory that this user can write to or create";
    const found = `${JSON.stringify(dataDir)}: ${(cause as NodeJS.ErrnoException).code} at ${existing}`;
    throw new InvalidArgumentError({ field: "dataDir", expected, found }, { cause });
  }
  const owner = storedNodeId(dataDir);
  if (owner !== null && externalLog !== null) {
    const found = `${JSON.stringify(dataDir)}, which has an embedded log; move its runs with raftwork backup and raftwork restore`;
    throw new InvalidArgumentError({
      field: "dataDir",
      expected: "a cache when log is set",
      found,
    });
  }
  if (owner === null || owner === nodeId) return;
  const expected = `${JSON.stringify(owner)}, the node that owns ${dataDir}`;
  throw new InvalidArgumentError({ field: "nodeId", expected, found: JSON.stringify(nodeId) });
}

function warn(warning: string): void {
  process.stderr.write(`warning: ${asTerminalText(warning)}\n`);
}

function shown(value: unknown): string {
  return asTerminalText(typeof value === "string" ? value : JSON.stringify(value));
}

/** Aligns rows in columns separated by two spaces. */
function columns(rows: ReadonlyArray<readonly string[]>): string[] {
  const widths =
    rows[0]?.map((_, at) => Math.max(...rows.map((row) => row[at]?.length ?? 0))) ?? [];
  return rows.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widths[at] ?? 0))
      .join("  ")
      .trimEnd(),
  );
}
