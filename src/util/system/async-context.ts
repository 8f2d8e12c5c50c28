/**
 * Keeps the async context of callers (`AsyncLocalStorage`) away from the engine. The engine batches
 * the work of many callers, so whatever it inherited from one of them would reach the code of the
 * others.
 *
 * Node has no public way to leave all stores, and the package may be loaded inside a request. So
 * the root is a resource from which the inherited stores are removed. Caveat: where that fails
 * (Bun, Deno), it has the context in which the package was loaded.
 */
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";

const TYPE = "raftwork";
/**
 * Descriptions of the symbols under which a resource has its stores: by default, and with
 * `--no-async-context-frame`, where it depends on the version of Node.js.
 */
const STORE_KEYS = new Set<string | undefined>([
  "context_frame",
  "kAsyncLocalStorageContext",
  "kResourceStore",
]);

const root = new AsyncResource(TYPE);
for (const key of Object.getOwnPropertySymbols(root)) {
  if (STORE_KEYS.has(key.description)) Reflect.set(root, key, undefined);
}

/**
 * `isAtRoot` is true inside {@link atRoot}. Entering the root takes eight calls, which nested uses
 * save.
 */
export const position = { isAtRoot: false };

/**
 * True in the code of a workflow that the call guard watches, and in the continuations of its
 * promises. The function may also resolve a promise of the application or of a step, whose
 * continuation then runs in the same turn. That code is free to read clocks, so the two must be
 * told apart. Promise hooks could do that too, but once used they slow every `await` of the
 * process.
 */
export const workflowCode: AsyncLocalStorage<boolean> = new AsyncLocalStorage();

/**
 * Calls the engine's `fn` in the empty context. Not for user code: with `--no-async-context-frame`,
 * `enterWith` would change that context permanently.
 */
export function atRoot<T, A>(fn: (argument: A) => T, argument: A): T {
  if (position.isAtRoot) return fn(argument);
  position.isAtRoot = true;
  try {
    return root.runInAsyncScope(fn, undefined, argument);
  } finally {
    position.isAtRoot = false;
  }
}

/**
 * Calls `fn` in a new, empty context. What it starts inherits that context, and the caller keeps
 * its own.
 */
export function detached<T>(fn: () => T): T;
export function detached<T, A>(fn: (argument: A) => T, argument: A): T;
export function detached<T>(fn: (argument: unknown) => T, argument?: unknown): T {
  const resource = atRoot(newResource, TYPE);
  const { isAtRoot } = position;
  position.isAtRoot = false;
  try {
    return resource.runInAsyncScope(fn, undefined, argument);
  } finally {
    position.isAtRoot = isAtRoot;
  }
}

/**
 * Calls `fn` where neither the guard nor the lint rule reports its clocks, random numbers and
 * timers. Use it in a workflow function for a library whose result does not depend on them, such as
 * a parser of dates that also reads the clock. Every replay calls `fn` again.
 *
 * @example
 * ```ts
 * const due = unguarded(() => Date.parse("2030-01-31"));
 * ```
 */
export function unguarded<T>(fn: () => T): T {
  return workflowCode.getStore() === true ? workflowCode.run(false, fn) : fn();
}

function newResource(type: string): AsyncResource {
  return new AsyncResource(type);
}
