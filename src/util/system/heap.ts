/**
 * The size of this thread's heap, how much of it is in use, and how much a value will take.
 *
 * A process aborts when its old generation is full. V8 reports only `heap_size_limit`, which adds
 * the young generation. By default that is a small part of the heap, but it does not shrink with
 * `--max-old-space-size`: with 128, `heap_size_limit` is still 224 MiB. So a size that the user has
 * set is read from where the user has set it.
 */
import { totalmem } from "node:os";
import v8 from "node:v8";
import { resourceLimits } from "node:worker_threads";

/** A heap. Simulations supply their own, so that they do not depend on the garbage collector. */
export interface Heap {
  /** The size at which the process aborts. */
  bytesMax(): number;
  /** Garbage counts too, so this can fall although the program has released nothing. */
  usedBytes(): number;
}

const MEBIBYTE = 2 ** 20;
/** Size of an empty object or array in the heap. */
const OBJECT_BYTES = 64;
const OPENING_BRACKETS = [0x5b, 0x7b];

/** Read once, because a program may change `NODE_OPTIONS` for its child processes. */
const CONFIGURED_BYTES = configuredBytes();

/** The heap of the calling thread. */
export const threadHeap: Heap = {
  bytesMax: () => Math.min(CONFIGURED_BYTES, v8.getHeapStatistics().heap_size_limit),
  usedBytes: () => v8.getHeapStatistics().used_heap_size,
};

/**
 * Estimates how much heap the objects and arrays of a JSON text take once it is parsed, in addition
 * to its length. A bracket inside a string counts too.
 */
export function objectBytesOf(json: Uint8Array): number {
  let count = 0;
  for (const bracket of OPENING_BRACKETS) {
    // The search of a Buffer is many times faster than that of a Uint8Array.
    const next = (from: number): number => Buffer.prototype.indexOf.call(json, bracket, from);
    for (let at = next(0); at >= 0; at = next(at + 1)) count += 1;
  }
  return count * OBJECT_BYTES;
}

/**
 * Returns the size of the old generation that is set, in Node.js's order of precedence; Infinity if
 * none is.
 */
function configuredBytes(): number {
  const percentage = flagValue("max-old-space-size-percentage");
  if (percentage > 0) {
    // Without a limit on the container, this is 0 or a huge number, depending on the version of
    // Node.js.
    const memoryBytes = Math.min(process.constrainedMemory() || Infinity, totalmem());
    return Math.floor((memoryBytes * percentage) / 100);
  }
  const mebibytes = flagValue("max-old-space-size") || resourceLimits.maxOldGenerationSizeMb;
  return mebibytes ? mebibytes * MEBIBYTE : Infinity;
}

/**
 * Returns the last value of a numeric flag of Node.js; 0 if it is not set. The command line
 * overrides `NODE_OPTIONS`.
 */
function flagValue(name: string): number {
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");
  const matches = flags.replaceAll("_", "-").matchAll(new RegExp(`--${name}[= ]"?([\\d.]+)`, "g"));
  return Number([...matches].at(-1)?.[1] ?? 0);
}
