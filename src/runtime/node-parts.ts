/**
 * Opens the process resources of a runtime: the encryption keys, the data directory, the crash-loop
 * guard and the network.
 */
import { isAbsolute, resolve } from "node:path";
import { Discoveries } from "../cluster/discovery/discoveries.ts";
import type { OpenDiscovery } from "../cluster/discovery/options.ts";
import { DataDir } from "../replication/storage/base/data-dir.ts";
import { LevelBackend } from "../replication/storage/level-backend.ts";
import type { Logger } from "../util/base/logger.ts";
import { openRunQueue } from "../util/system/contention.ts";
import { systemScheduler } from "../util/system/scheduler.ts";
import { expectLastingDisk, needsLastingDisk } from "./ephemeral-disk.ts";
import { openTransport } from "./host/open-transport.ts";
import { openInlineCore } from "./inline-core.ts";
import { NodeCore, type NodeCoreOptions, type WorkflowSideOptions } from "./node-core.ts";
import type { CheckedOptions } from "./options.ts";
import { NodeGuard } from "./watch/crash-loop-guard.ts";

/** Validated options plus the node's other dependencies. */
export type OwnParts = CheckedOptions &
  Omit<WorkflowSideOptions, keyof CheckedOptions | "events" | "guard">;

/**
 * Maximum delay before an encrypted node saves its state, in ms. The history of a run that ends
 * before a save is encrypted as one row, instead of one for each event. Steps are durable in the
 * journal either way.
 */
const ENCRYPTED_SAVE_WAIT_MS = 1000;

/**
 * Opens a node in this process, with its Raft host inline or in its own thread. On failure, nothing
 * stays open.
 * @throws {DataDirLockedError}
 * @throws {StorageCorruptedError}
 * @throws {InvalidArgumentError} for unusable TLS files, or a new directory that will not last.
 */
export async function openCore(options: OwnParts): Promise<NodeCore> {
  if (options.externalLog !== null) return options.externalLog.open(options);
  expectLastingDisk(options);
  warnOfRelativeDataDir(options);
  const discoveries = await openDiscoveries(options);
  const saveWaitMs = options.encryption === null ? undefined : ENCRYPTED_SAVE_WAIT_MS;
  const parts = { ...options, saveWaitMs, discoveries, onStopped: async () => discoveries?.end() };
  try {
    return await (options.raftHost === "thread" ? openThreaded(parts) : openInline(parts));
  } catch (error) {
    await discoveries?.end();
    throw error;
  }
}

/** A first start looks the same as a start from another working directory, so this only warns. */
function warnOfRelativeDataDir(options: CheckedOptions): void {
  if (isAbsolute(options.dataDir) || !needsLastingDisk(options)) return;
  const text = "a relative dataDir starts empty: use an absolute path that outlives a deployment";
  options.logger.warn({ dataDir: resolve(options.dataDir) }, text);
}

/** A node's parts with its discovery sources. */
type DiscoveringParts = OwnParts & { readonly discoveries: Discoveries | undefined };

/** Returns a random 32-bit seed. */
export function randomSeed(): number {
  return crypto.getRandomValues(new Uint32Array(1))[0] ?? 0;
}

async function openInline(options: DiscoveringParts): Promise<NodeCore> {
  const parts = await openNodeParts(options);
  const { discoveries: candidates } = options;
  const cluster = parts.cluster === undefined ? undefined : { ...parts.cluster, candidates };
  return openInlineCore({ ...options, ...parts, cluster, openRunQueue, mayBeTorn: true });
}

/**
 * Opens the storage, guard and transport for an inline Raft host. @throws as {@link openCore} does.
 */
export async function openNodeParts(
  options: CheckedOptions,
): Promise<
  Required<Pick<NodeCoreOptions, "backend" | "guard" | "cluster" | "keys" | "keySource">>
> {
  const keys = await openKeys(options);
  const { dataDir, lockTimeoutMs, busyPoll } = options;
  const backend = await LevelBackend.open({
    dataDir,
    lockTimeoutMs,
    busyPoll: busyPoll ? {} : undefined,
  });
  let guard: NodeGuard | null = null;
  try {
    guard = new NodeGuard(options);
    return { ...keys, backend, guard, cluster: await openTransport(options) };
  } catch (error) {
    await guard?.close();
    await backend.close();
    throw error;
  }
}

async function openThreaded(options: DiscoveringParts): Promise<NodeCore> {
  const { ThreadHost } = await import("./thread/thread-host.ts");
  const keys = await openKeys(options);
  const directory = await DataDir.acquire(options);
  let guard: NodeGuard;
  try {
    guard = new NodeGuard({ ...options, isSeenByHost: true });
  } catch (error) {
    await directory.close();
    throw error;
  }
  const initialNodes = options.cluster?.options.initialNodes;
  return NodeCore.open({ ...options, ...keys, guard, initialNodes }, (dependencies) =>
    ThreadHost.open({
      ...options,
      ...dependencies,
      ...keys,
      directory,
      labels: options.execution.labels,
      seed: randomSeed(),
      turns: guard.turns,
    }),
  );
}

/** Loads the keys of an encrypted node. @throws {EncryptionKeyError} */
export async function openKeys({
  encryption,
  dataDir,
  logger,
}: Pick<CheckedOptions, "encryption" | "dataDir" | "logger">): Promise<
  Required<Pick<NodeCoreOptions, "keys" | "keySource">>
> {
  if (encryption === null) return { keys: undefined, keySource: undefined };
  const { KeySource } = await import("./host/key-source.ts");
  const keySource = await KeySource.open({
    encryption,
    dataDir,
    logger,
    scheduler: systemScheduler,
  });
  return { keys: keySource.keys, keySource };
}

// openDiscoveries() creates the sources of `cluster.discovery`. They run in the main thread, where
// the user's objects are.

/**
 * Returns the sources, not yet started; undefined if there are none.
 * @throws {InvalidArgumentError} if a package that one needs is missing.
 */
export async function openDiscoveries({
  discovery,
  logger,
}: {
  readonly discovery: readonly OpenDiscovery[];
  readonly logger: Logger;
}): Promise<Discoveries | undefined> {
  if (discovery.length === 0) return undefined;
  return new Discoveries(await Promise.all(discovery.map((open) => open({ logger }))), logger);
}
