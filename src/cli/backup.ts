/** `raftwork backup`, `restore` and `check`. */
import { stat } from "node:fs/promises";
import { STOP_SIGNALS } from "../runtime/host/closing-signals.ts";
import type { RuntimeOptions } from "../runtime/options.ts";
import type { BackupInfo } from "../storage/backup-file.ts";
import { byteText } from "../util/byte-text.ts";
import { asTerminalText } from "../util/terminal-text.ts";
import { ApiClient, type ServerFlags } from "./api-client.ts";
import { CommandError, EXIT } from "./command-error.ts";
import { confirm } from "./confirm.ts";
import type { ConfigFlags } from "./main.ts";
import type { OutputFlags } from "./output-flags.ts";
import { jsonLines, writeLines } from "./screen.ts";

/** Downloads a backup into a new file. */
export async function backup(file: string, flags: ServerFlags & OutputFlags): Promise<void> {
  const { checkedPath, saveBackup } = await import("../runtime/backup.ts");
  const client = await ApiClient.open(flags);
  // An abort removes the partial file.
  const stop = new AbortController();
  for (const signal of STOP_SIGNALS) {
    process.once(signal, () => stop.abort(new CommandError("Interrupted.", EXIT.failed)));
  }
  const info = await saveBackup(checkedPath(file), client.bytes("/backup", stop.signal));
  const { size: bytes } = await stat(file);
  const key = info.encryptionKey === null ? "" : `, encrypted with key ${info.encryptionKey}`;
  write(flags, { file, bytes, ...info }, [`${file}: ${byteText(bytes)}${key}`, ...summary(info)]);
}

/** Restores a backup, after asking unless `yes` is set. */
export async function restore(
  file: string,
  config: ConfigFlags,
  flags: OutputFlags & { readonly yes?: boolean | undefined },
): Promise<void> {
  const backups = await import("../runtime/backup.ts");
  const { dataDir, nodeId, encryption, log } = await optionsOf(config);
  if (log !== undefined && (config.flags["dataDir"] ?? config.flags["nodeId"]) !== undefined) {
    const message = `--data-dir and --node-id do not apply to a database. To restore into a directory, unset the option log (RAFTWORK_LOG).`;
    throw new CommandError(message, EXIT.usage);
  }
  let target: { dataDir?: string; nodeId?: string; database?: string } = {};
  const options = { dataDir, nodeId, encryption, log };
  const info = await backups.restore(file, options, async (found, { database, ...to }) => {
    target = database === undefined ? { dataDir: to.dataDir, nodeId: to.nodeId } : { database };
    if (flags.yes === true) return;
    await confirm("restored", [
      ...summary(found),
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
  const backups = await import("../runtime/backup.ts");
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
  const { readConfig } = await import("../config/index.ts");
  return (await readConfig({ ...config, prefix })).options;
}

function summary({ clusterId, time, workflows }: BackupInfo): string[] {
  const runs = workflows.map(({ name, version, runs }) => `${runs} of ${name}@${version}`);
  return [
    `Backup of cluster ${clusterId} at ${new Date(time).toISOString()}.`,
    `Running runs: ${runs.join(", ") || "none"}.`,
  ];
}

function write({ json }: OutputFlags, result: object, lines: readonly string[]): void {
  writeLines(json ? jsonLines([result]) : lines.map(asTerminalText));
}
