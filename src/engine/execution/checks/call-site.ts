/**
 * Call sites locate a line of the user's code in a stack. Capturing a stack costs 2 to 10 us, so
 * context calls are located only with `verifyDeterminism: "always"` and in the turns that the call
 * guard watches, and a stack is formatted only on demand.
 */
import { NonDeterminismError } from "../../../errors/index.ts";
import { failureOf } from "../../../model/failures/failure.ts";

/** A captured stack. */
export interface CallSite {
  /** Formatted by the JavaScript engine when it is read. */
  readonly stack?: string | undefined;
}

/** Index of the user's frame at a context call, after those of the method and its bound form. */
export const CALLER_AT = 2;

/** Captures the stack above `callee`. */
export function captureCallSite(
  callee: (...args: never[]) => unknown,
  frames: number = CALLER_AT + 1,
): CallSite {
  const site: CallSite = {};
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = frames;
  Error.captureStackTrace(site, callee);
  Error.stackTraceLimit = stackTraceLimit;
  return site;
}

/**
 * Returns the folder of this package's code: that of the bundle, or `src`. It is read from a stack,
 * because source maps may change the paths that stacks show for our own files too.
 */
export function findOwnFolder(): string {
  const [here = ""] = locationsOf(captureCallSite(captureCallSite));
  return here.replace(/(engine[\\/]execution[\\/]checks[\\/])?[^\\/]*$/, "");
}

/** File, line and column of the first frame that is not ours; null when there is none. */
export function describeCallSite(site: CallSite | null): string | null {
  const locations = locationsOf(site);
  const ownFolder = findOwnFolder();
  return locations.find((location) => ownFolder === "" || !location.includes(ownFolder)) ?? null;
}

/**
 * Returns the frame at `index` if no frame can be told from ours, because Raftwork is in one bundle
 * with the application; otherwise null.
 */
export function bundledLocation(site: CallSite | null, index: number): string | null {
  const locations = locationsOf(site);
  const ownFolder = findOwnFolder();
  const isBundled = locations.every((one) => one.includes(ownFolder) || /^node:|\D$/.test(one));
  return isBundled ? (locations[index] ?? null) : null;
}

/**
 * Returns an error as text, and its first frame outside of Node.js and of packages; null if it has
 * none.
 */
export function describeThrown(error: unknown): { text: string; location: string | null } {
  const { name, message, stack } = failureOf(error);
  const frames = stack
    .split("\n")
    .filter((line) => !/node:|node_modules|<anonymous>\)?$/.test(line));
  return { text: `${name}: ${message}`, location: describeCallSite({ stack: frames.join("\n") }) };
}

/** The stack that `shrinkError` has seen last. */
let sharedStack = "";

/**
 * Makes the error of a blocked run small before that run is evicted. A bad deployment can block
 * every run, and the node keeps an error for each.
 *
 * A stack that has not been formatted yet keeps the executor in memory. The stack of a divergence
 * has only the engine's frames, so it is dropped. Any other is formatted, and shares its string
 * with the previous one if the two are equal.
 */
export function shrinkError(error: Error): void {
  const isDivergence = error instanceof NonDeterminismError;
  if (isDivergence) error.stack = `${error.name}: ${error.message}`;
  const thrown = isDivergence ? error.cause : error;
  if (!(thrown instanceof Error)) return;
  const stack = textOf(thrown);
  if (stack !== sharedStack) sharedStack = stack;
  else if (stack !== "") Reflect.set(thrown, "stack", sharedStack);
}

/** Returns file, line and column of each frame. */
export function locationsOf(site: CallSite | null): string[] {
  const frames = textOf(site)
    .split("\n")
    .filter((line) => /^\s*at /.test(line));
  return frames.map(
    (frame) => /\(([^()]*)\)$/.exec(frame)?.[1] ?? frame.replace(/^\s*at (?:async )?/, ""),
  );
}

/**
 * Returns the stack as text, or "" if the application's `Error.prepareStackTrace` throws or returns
 * something else.
 */
function textOf(site: CallSite | null): string {
  try {
    const stack: unknown = site?.stack;
    return typeof stack === "string" ? stack : "";
  } catch {
    return "";
  }
}
