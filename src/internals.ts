/**
 * Internals for the tests of real processes and for the benchmarks, which import "#internals". This
 * is an entry of the build, so they run the shipped code. The package does not export it.
 */
export { Machine } from "./machine/machine.ts";
export { HISTORY_LIMITS, RETENTION } from "./model/base/limits.ts";
export { openInlineCore } from "./runtime/inline-core.ts";
export type { NodeCore } from "./runtime/node-core.ts";
export { openNodeParts } from "./runtime/node-parts.ts";
export { checkOptions } from "./runtime/options.ts";
export { RunClient } from "./runtime/run-client.ts";
export { DataCipher } from "./storage/encryption/data-cipher.ts";
export { JournalOnDisk } from "./storage/journal/disk.ts";
export { LevelBackend } from "./storage/level-backend.ts";
export { openNode } from "./testing/custom-runtime.ts";
export { ChurnMap } from "./util/churn-map.ts";
export { openRunQueue } from "./util/contention.ts";
export { secureIds } from "./util/ids.ts";
export { silentLogger } from "./util/logger.ts";
export { SeededRandom } from "./util/random.ts";
export { systemScheduler } from "./util/scheduler.ts";
export { Registry } from "./workflow/execution/registry.ts";
