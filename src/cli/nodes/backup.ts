/** `raftwork backup`, `restore` and `check`. */
import { stat } from "node:fs/promises";
import { rowsText } from "../../display/inbox.ts";
import { commandText } from "../../engine/apply/failed-entry.ts";
import type { BackupInfo } from "../../replication/storage/backup-file.ts";
import type { OfflineBackup } from "../../runtime/backup.ts";
import { STOP_SIGNALS } from "../../runtime/host/closing-signals.ts";
import type { RuntimeOptions } from "../../runtime/options.ts";
import { byteText } from "../../util/text/byte-text.ts";
import { asTerminalText } from "../../util/text/terminal-text.ts";
import { ApiClient, type ServerFlags } from "../base/api-client.ts";
import { CommandError, EXIT } from "../base/command-error.ts";
import { confirm } from "../base/confirm.ts";
import type { OutputFlags } from "../base/output-flags.ts";
import { jsonLines, writeLines } from "../base/screen.ts";
import type { ConfigFlags } from "../main.ts";

/** Flags of `backup`. */
export type BackupFlags = ServerFlags & OutputFlags & { readonly offline?: boolean | undefined };

/** Flags of `restore`. */
export interface RestoreFlags extends OutputFlags {
  readonly yes?: boolean | undefined;
  readonly discardInbox?: boolean | undefined;
}

/** Maximum number of omitted commands that are printed without `--json`. */
const LEFT_OUT_LINES_MAX = 20;

/** Writes a backup into a new file. Fails if that is incomplete, but keeps it. */
export async function backup(file: string, config: ConfigFlags, flags: BackupFlags): Promise<void> {
  const { backupOffline, checkedPath, saveBackup } = await import("../../runtime/backup.ts");
  const source = await sourceOf(config, flags);
  // An abort removes the partial file.
  const stop = new AbortController();
  for (const signal of STOP_SIGNALS) {
    process.once(signal, () => stop.abort(new CommandError("Interrupted.", EXIT.failed)));
  }
  const info: BackupInfo & Partial<OfflineBackup> =
    source instanceof ApiClient
      ? await saveBackup(checkedPath(file), source.bytes("/backup", stop.signal))
      : await backupOffline(checkedPath(file), source, stop.signal);
  const { size: bytes } = await stat(file);
  const key =
    info.encryptionKey === null ? ", not encrypted" : `, encrypted with key ${info.encryptionKey}`;
  write(flags, { file, bytes, ...info }, [
    `${file}: ${byteText(bytes)}${key}`,
    ...summary(info),
    ...logLines(info),
  ]);
  const missing = [
    ...(info.leftOut ? [`the log from entry ${info.index + 1}`] : []),
    ...omittedRows(info),
  ];
  if (missing.length === 0) return;
  const message = `The backup is incomplete: it omits ${missing.join(" and ")}. The file is kept, and can be restored.`;
  throw new CommandError(message, EXIT.failed);
}

function omittedRows({ inboxRows }: BackupInfo): string[] {
  if (inboxRows === undefined) return [];
  return [`${inboxRows === null ? "any rows" : rowsText(inboxRows, "undelivered")} of the inbox`];
}

/** Returns the server of a backup, or with `--offline` the options that name its data. */
async function sourceOf(
  config: ConfigFlags,
  flags: BackupFlags,
): Promise<ApiClient | RuntimeOptions> {
  if (flags.offline !== true) {
    const hasOptions = Object.keys(config.flags).some((path) => path !== "dataDir");
    if (!hasOptions && config.file === undefined) return ApiClient.open(flags);
    const message = "--log, --log-schema, --encryption-key-file and --config need --offline.";
    throw new CommandError(message, EXIT.usage);
  }
  const { dataDir, encryption, log } = await optionsOf(config);
  if (log === undefined || flags.dataDir === undefined) return { dataDir, encryption, log };
  const message = `--data-dir does not apply to a database. To read a directory, unset the option log (RAFTWORK_LOG).`;
  throw new CommandError(message, EXIT.usage);
}

/** Describes how much of the log an offline backup has. */
function logLines({
  index,
  nodeId,
  lastEntry,
  leftOut,
  commitIndex,
}: Partial<OfflineBackup>): string[] {
  if (lastEntry === undefined) return [];
  const lines = [
    `It has the log through entry ${index}.${leftOut ? "" : " Nothing was left out."}`,
  ];
  if (leftOut) {
    const { failed, reason, commandCount, commands } = leftOut;
    const more = commandCount - LEFT_OUT_LINES_MAX;
    lines.push(
      `Cannot apply ${commandText(failed)}: ${reason}`,
      `Commands left out: ${commandCount}`,
      ...commands.slice(0, LEFT_OUT_LINES_MAX).map((name) => `  ${commandText(name)}`),
      ...(more > 0 ? [`  and ${more} more; see --json`] : []),
    );
  }
  if (commitIndex === undefined) return lines;
  return lines.concat(
    `The log of member ${nodeId} ends in term ${lastEntry.term} at entry ${lastEntry.index}, and is known to be committed through entry ${commitIndex}.`,
    "Other members may have more acknowledged writes. Back up a majority of the voters, and restore the one with the highest term, then entry.",
  );
}

/** Restores a backup, after asking unless `yes` is set. */
export async function restore(
  file: string,
  config: ConfigFlags,
  flags: RestoreFlags,
): Promise<void> {
  const backups = await import("../../runtime/backup.ts");
  const { dataDir, allowEphemeralDataDir, nodeId, encryption, log } = await optionsOf(config);
  if (log !== undefined && (config.flags["dataDir"] ?? config.flags["nodeId"]) !== undefined) {
    const message = `--data-dir and --node-id do not apply to a database. To restore into a directory, unset the option log (RAFTWORK_LOG).`;
    throw new CommandError(message, EXIT.usage);
  }
  let target: { dataDir?: string; nodeId?: string; database?: string } = {};
  const options = {
    dataDir,
    allowEphemeralDataDir,
    nodeId,
    encryption,
    log,
    discardInbox: flags.discardInbox,
  };
  const info = await backups.restore(file, options, async (found, { database, ...to }) => {
    target = database === undefined ? { dataDir: to.dataDir, nodeId: to.nodeId } : { database };
    if (flags.yes === true) return;
    await confirm("restored", [
      ...summary(found),
      ...omittedRows(found).map((rows) => `It omits ${rows}.`),
      database === undefined
        ? `This creates node ${to.nodeId} of a new cluster in ${to.dataDir}.`
        : `This creates a new cluster in the database ${database}.`,
      "Once you release it, steps that ended after the backup run again, with the same idempotency keys.",
      "Is the old cluster stopped?",
    ]);
  });
  const restored =
    target.database === undefined
      ? `node ${target.nodeId} in ${target.dataDir}. It opens held: start it`
      : `the cluster in the database ${target.database}. It opens held: start a node`;
  write(flags, { ...target, backup: info }, [
    `Restored ${restored}, look at its runs, then run: raftwork cluster release`,
  ]);
}

/** Checks a stopped data directory. */
export async function check(dir: string, config: ConfigFlags, flags: OutputFlags): Promise<void> {
  const backups = await import("../../runtime/backup.ts");
  const { encryption } = await optionsOf(config, "encryption.");
  const report = await backups.check({ dataDir: dir, encryption });
  const { nodeId, clusterId, rows, encryption: used } = report;
  const lines = [`${dir} is intact: node ${nodeId} of cluster ${clusterId}, ${rows} rows.`];
  if (used !== null) {
    const plaintext = used.hasPlaintext ? " Some data is not encrypted yet." : "";
    lines.push(
      `Encryption keys in use: ${used.keysInUse.join(", ")}.${plaintext} Earlier backups may need other keys.`,
    );
    if (!used.isDecrypted) lines.push("Only checksums were verified, because no keys are set.");
  }
  write(flags, report, lines);
}

async function optionsOf(config: ConfigFlags, prefix?: string): Promise<RuntimeOptions> {
  const { readConfig } = await import("../../config/index.ts");
  const { options, warnings } = await readConfig({ ...config, prefix });
  for (const warning of warnings) process.stderr.write(`Warning: ${asTerminalText(warning)}\n`);
  return options;
}

function summary({ clusterId, time, workflows, includedInboxRows }: BackupInfo): string[] {
  const runs = workflows.map(({ name, version, runs }) => `${runs} of ${name}@${version}`);
  return [
    `Backup of cluster ${clusterId} at ${new Date(time).toISOString()}.`,
    `Running runs: ${runs.join(", ") || "none"}.`,
    ...(includedInboxRows
      ? [`It has ${rowsText(includedInboxRows, "undelivered")} of the inbox.`]
      : []),
  ];
}

function write({ json }: OutputFlags, result: object, lines: readonly string[]): void {
  writeLines(json ? jsonLines([result]) : lines.map(asTerminalText));
}
