/**
 * Wraps the clocks, random numbers, timers and `fetch` of the process. A wrapper passes arguments and results on unchanged.
 *
 * Globals are wrapped for one turn, around whatever is there, so fake timers and agents find the originals. The functions of
 * `node:crypto` stay wrapped: names that were imported from it change only with `syncBuiltinESMExports`.
 *
 * Invariant: no class is replaced and no prototype is changed, unless the caller asks for `new Date()` to be watched.
 */
import crypto from "node:crypto";
import { builtinModules, createRequire, syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import { inspect } from "node:util";
import { builtInName } from "../../util/built-in.ts";
import { NON_DETERMINISTIC_CALLS } from "../../util/non-deterministic-calls.ts";

type Fn = (...args: unknown[]) => unknown;
type Holder = Record<string, unknown>;

/** Receives the path of a called function. The caller's frames are those above `wrapper`. */
export type CallWatcher = (path: string, wrapper: (...args: never[]) => unknown) => void;

/** Stored on `node:crypto`, which copies of the package and Jest's test files share, so that it is wrapped once. */
interface Watch {
  watcher: CallWatcher | null;
  hasCrypto: boolean;
}

const WATCH_KEY: unique symbol = Symbol.for("raftwork.globalWatch");
const FUNCTIONS = [...NON_DETERMINISTIC_CALLS.keys()]
  .filter((path) => path !== "Date")
  .map((path) => path.split("."));
const wrappers = new WeakMap<object, Fn>();
/** Functions by their wrapper. Code that a turn wakes may save a wrapper, and put it back later. */
const originals = new WeakMap<object, Fn>();
const loadedTimers = { ...timers };

/** Reports calls to `watcher` until the returned function is called. `withDate`: also those of the class `Date`, which is then replaced. */
export function watchGlobals(watcher: CallWatcher, withDate: boolean): () => void {
  const watch = watchOfProcess();
  watch.watcher = watcher;
  const undos = FUNCTIONS.map((path) => wrap(watch, globalThis, path));
  if (!watch.hasCrypto) undos.push(...wrapCrypto(watch));
  if (withDate) undos.push(keepDateIdentity(wrap(watch, globalThis, ["Date"])));
  return () => {
    if (watch.watcher === watcher) watch.watcher = null;
    for (const undo of undos) undo();
  };
}

/** Wraps the functions of `node:crypto` for good, unless a built-in module is mocked: the mock would stay in the names that were imported from it. */
export function watchCrypto(): void {
  const watch = watchOfProcess();
  if (watch.hasCrypto || hasMockedModule()) return;
  watch.hasCrypto = true;
  wrapCrypto(watch);
  syncBuiltinESMExports();
}

function wrapCrypto(watch: Watch): (() => void)[] {
  const names = ["randomUUID", "randomBytes", "randomInt"];
  return names.map((name) => wrap(watch, { crypto }, ["crypto", name]));
}

function hasMockedModule(): boolean {
  // The fake timers of `node:test` have no mark.
  if (Object.entries(loadedTimers).some(([name, fn]) => Reflect.get(timers, name) !== fn))
    return true;
  const { moduleLoadList = [] } = process as { moduleLoadList?: string[] };
  const load = createRequire(process.execPath);
  return builtinModules
    .filter((name) => moduleLoadList.includes(`NativeModule ${name}`))
    .flatMap((name) => Object.values(Object.getOwnPropertyDescriptors(load(name))))
    .some(
      ({ value }) =>
        typeof value === "function" && (value.mock ?? value.clock ?? value.isSinonProxy),
    );
}

function watchOfProcess(): Watch {
  if (!(WATCH_KEY in crypto))
    Reflect.defineProperty(crypto, WATCH_KEY, { value: { watcher: null, hasCrypto: false } });
  return Reflect.get(crypto, WATCH_KEY) as Watch;
}

/** Wraps the function at a path, if there is one. Returns a function that restores it, unless other code has replaced it since. */
function wrap(watch: Watch, root: object, path: readonly string[]): () => void {
  const key = path.at(-1) ?? "";
  const holder = path.slice(0, -1).reduce((at, name) => at?.[name] as Holder, root as Holder);
  const found = holder?.[key];
  if (typeof found !== "function") return () => {};
  const original = originals.get(found) ?? (found as Fn);
  const wrapper = wrappers.get(original) ?? wrapperOf(watch, original, path.join("."));
  const isOwn = Object.hasOwn(holder, key);
  if (isOwn) Reflect.set(holder, key, wrapper);
  else Reflect.defineProperty(holder, key, { value: wrapper, writable: true, configurable: true });
  return () => {
    if (holder[key] !== wrapper) return;
    if (isOwn) Reflect.set(holder, key, original);
    else Reflect.deleteProperty(holder, key);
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
  // The dates of fake timers could not be stored if their prototype had members.
  if (own?.value === undefined || inspect.custom in prototype || builtInName(prototype) === null)
    return unwrap;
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
