/**
 * A node with its Raft host in the same thread. This file brings the log, the storage and the cluster: a program whose host has a thread
 * of its own never loads it there.
 */
import { NodeHost } from "./host/node-host.ts";
import { NodeCore, type NodeCoreOptions } from "./node-core.ts";

/**
 * Opens the storage, forms the node when it is empty, loads the state and opens the log.
 *
 * @throws {StorageCorruptedError} or {DataDirMismatchError} when the data cannot be used.
 */
export function openInlineCore(options: NodeCoreOptions): Promise<NodeCore> {
  const scheduler = options.housekeeping ?? options.scheduler;
  return NodeCore.open(options, (dependencies) =>
    NodeHost.open({ ...options, ...dependencies, scheduler }),
  );
}
