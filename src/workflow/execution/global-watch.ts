/**
 * Wraps the clocks, random numbers, timers and `fetch` of the process. A wrapper passes arguments and results on unchanged.
 *
 * Globals are wrapped for one turn, around whatever is there, so fake timers and agents find the originals. The functions of
 * `node:crypto` stay wrapped: names that were imported from it change only with `syncBuiltinESMExports`.
 */
import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import { inspect } from "node:util";
import { NON_DETERMINISTIC_CALLS } from "../../util/non-deterministic-calls.ts";

type Fn = (...args: unknown[]) => unknown;
type Holder = Record<string, unknown>;

/** Receives the path of a called function. The caller's frames are those above `wrapper`. */
export type CallWatcher = (path: string, wrapper: (...args: never[]) => unknown) => void;

/** Stored on `node:crypto`, which copies of the package and Jest's test files share, so that it is wrapped once. */
interface Watch {
  watcher: CallWatcher | null;
  isSynced: boolean;
}

const WATCH_KEY: unique symbol = Symbol.for("raftwork.globalWatch");
const PATHS = Array.from(NON_DETERMINISTIC_CALLS.keys(), (path) => path.split("."));
const wrappers = new WeakMap<object, Fn>();
/** Functions by their wrapper. Code that a turn wakes may save a wrapper, and put it back later. */
const originals = new WeakMap<object, Fn>();

// Syncing also publishes the mocks that are on other built-in modules at that time. Tests have set none while they load.
if (process.env["NODE_ENV"] !== "production") watchOfProcess();

/** Reports calls to `watcher` until the returned function is called. */
export function watchGlobals(watcher: CallWatcher): () => void {
  const watch = watchOfProcess();
  watch.watcher = watcher;
  const undos = PATHS.map((path) => {
    const undo = wrap(watch, globalThis, path);
    return path.join() === "Date" ? keepDateIdentity(undo) : undo;
  });
  return () => {
    if (watch.watcher === watcher) watch.watcher = null;
    for (const undo of undos) undo();
  };
}

function watchOfProcess(): Watch {
  let watch = (crypto as { [WATCH_KEY]?: Watch })[WATCH_KEY];
  if (watch === undefined) {
    watch = { watcher: null, isSynced: false };
    Reflect.defineProperty(crypto, WATCH_KEY, { value: watch });
    for (const name of ["randomUUID", "randomBytes", "randomInt"])
      wrap(watch, { crypto }, ["crypto", name]);
  }
  // Fake timers would stay in the names that were imported from `node:timers`.
  if (!watch.isSynced && !("clock" in timers.setTimeout)) {
    syncBuiltinESMExports();
    watch.isSynced = true;
  }
  return watch;
}

/** Wraps the function at a path, if there is one. Returns a function that restores it, unless other code has replaced it since. */
function wrap(watch: Watch, root: object, path: readonly string[]): () => void {
  const key = path.at(-1) ?? "";
  let holder = path.slice(0, -1).reduce((at, name) => at?.[name] as Holder, root as Holder);
  const found = holder?.[key];
  if (typeof found !== "function") return () => {};
  const original = originals.get(found) ?? (found as Fn);
  while (!Object.hasOwn(holder, key)) holder = Object.getPrototypeOf(holder) ?? { [key]: null };
  const wrapper = wrappers.get(original) ?? wrapperOf(watch, original, path.join("."));
  Reflect.set(holder, key, wrapper);
  return () => {
    if (holder[key] === wrapper) Reflect.set(holder, key, original);
  };
}

/** A proxy keeps the properties of the function, such as those of mocks and of `util.promisify`. */
function wrapperOf(watch: Watch, original: Fn, path: string): Fn {
  const apply = (target: Fn, self: unknown, args: unknown[]): unknown => {
    watch.watcher?.(path, apply);
    return target.apply(self, args);
  };
  const construct = (target: Fn, args: unknown[], newTarget: Fn): object => {
    if (args.length === 0) watch.watcher?.(path, construct);
    return Reflect.construct(target, args, newTarget === wrapper ? target : newTarget) as object;
  };
  const wrapper: Fn = new Proxy(original, { apply, construct });
  wrappers.set(original, wrapper);
  originals.set(wrapper, original);
  return wrapper;
}

/**
 * Libraries compare `value.constructor` with the global `Date`, or with the one that they saw when they were loaded. So that both hold,
 * reading the constructor of a date unwraps `Date` for the rest of the turn. Returns a function that does the same.
 */
function keepDateIdentity(unwrap: () => void): () => void {
  const { prototype = {} } = Date as { prototype?: object };
  const own = Object.getOwnPropertyDescriptor(prototype, "constructor");
  if (own?.value === undefined || inspect.custom in prototype) return unwrap;
  const undo = (): unknown => {
    unwrap();
    Reflect.defineProperty(prototype, "constructor", own);
    Reflect.deleteProperty(prototype, inspect.custom);
    return own.value;
  };
  function set(this: object, value: unknown): void {
    Reflect.defineProperty(this, "constructor", { ...own, value });
  }
  Reflect.defineProperty(prototype, "constructor", { get: undo, set });
  // Node.js 20 inspects a date with that getter as `{}`. It reads the constructor first if this is a function.
  Reflect.set(prototype, inspect.custom, function (this: Date) {
    return this;
  });
  return undo;
}
