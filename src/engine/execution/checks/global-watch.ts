/**
 * Wraps the clocks, random numbers, timers and `fetch` of the process, so that CallGuard can report
 * their use in workflow functions. A wrapper passes arguments and results on unchanged, unless the
 * watcher withholds the call.
 *
 * Globals are wrapped only for the length of a turn, so that fake timers and monitoring tools,
 * which replace them too, find the originals. The functions of `node:crypto` stay wrapped, because
 * named imports of them change only with `syncBuiltinESMExports`, which affects all built-in
 * modules.
 *
 * Caveat: only a wrapper of the class sees `new Date()`, so the `Date` that the application's
 * code reads in a watched turn is not identical to one that was saved earlier.
 */
import crypto from "node:crypto";
import { builtinModules, createRequire, syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import { inspect } from "node:util";
import { builtInName } from "../../../util/base/built-in.ts";
import { NON_DETERMINISTIC_CALLS } from "../../../util/base/non-deterministic-calls.ts";
import { unguarded, workflowCode } from "../../../util/system/async-context.ts";
import { captureFrames } from "./workflow-source.ts";

type Fn = (...args: unknown[]) => unknown;
type Holder = Record<string, unknown>;

/**
 * Receives the name of a called function, such as `Math.random`. A stack trace that is cut at
 * `wrapper` starts with the caller. If it returns true, the function is not called, and the caller
 * gets a promise that never settles.
 */
export type CallWatcher = (path: string, wrapper: (...args: never[]) => unknown) => boolean;

/**
 * The state of the whole process. It is stored on `node:crypto`, which all copies of this package
 * and all of Jest's test files share, so that the module is wrapped only once.
 */
interface Watch {
  watcher: CallWatcher | null;
  hasCrypto: boolean;
}

const WATCH_KEY: unique symbol = Symbol.for("raftwork.globalWatch");
const FUNCTIONS = [...NON_DETERMINISTIC_CALLS.keys()]
  .filter((path) => path !== "Date")
  .map((path) => path.split("."));
const wrappers = new WeakMap<object, Fn>();
/**
 * The original of each wrapper. Other code may save a wrapper during a turn and put it back later,
 * and it must not be wrapped again then.
 */
const originals = new WeakMap<object, Fn>();
/** Reads of `Date` in a turn that may get its wrapper. Each costs a stack trace. */
const DATE_READS_MAX = 200;
const loadedTimers = { ...timers };

/** Reports calls to `watcher` until the returned function is called. */
export function watchGlobals(watcher: CallWatcher): () => void {
  const watch = watchOfProcess();
  watch.watcher = watcher;
  const undos = FUNCTIONS.map((path) => wrap(watch, globalThis, path));
  if (!watch.hasCrypto) undos.push(...wrapCrypto(watch));
  undos.push(keepDateIdentity(wrapDate(watch)));
  return () => {
    if (watch.watcher === watcher) watch.watcher = null;
    for (const undo of undos) undo();
  };
}

/**
 * Wraps the functions of `node:crypto` permanently. Does nothing while any built-in module is
 * mocked, because `syncBuiltinESMExports` would copy the mock into named imports, where it would
 * outlast its test.
 */
export function watchCrypto(): void {
  const watch = watchOfProcess();
  if (watch.hasCrypto || hasMockedModule()) return;
  watch.hasCrypto = true;
  wrapCrypto(watch);
  syncBuiltinESMExports();
}

function wrapCrypto(watch: Watch): (() => void)[] {
  const names = ["randomUUID", "randomUUIDv7", "randomBytes", "randomInt"];
  return names.map((name) => wrap(watch, { crypto }, ["crypto", name]));
}

function hasMockedModule(): boolean {
  // Unlike the mocks below, the fake timers of `node:test` have no property that gives them away.
  // Compare with the timers at load time.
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

/**
 * Wraps the function at a path, if there is one. Returns a function that restores it, unless other
 * code has replaced it since.
 */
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

/**
 * Wraps the class `Date` for the workflow's code. Packages and exempt code get the class itself,
 * because they may compare it with one from a schema, and their clocks block no run. Returns a
 * function that restores the class.
 */
function wrapDate(watch: Watch): () => void {
  const own = Object.getOwnPropertyDescriptor(globalThis, "Date");
  if (typeof own?.value !== "function") return () => {};
  const original = originals.get(own.value) ?? (own.value as Fn);
  const wrapper = wrappers.get(original) ?? wrapperOf(watch, original, "Date");
  let reads = 0;
  const get = (): Fn => {
    if (workflowCode.getStore() !== true || (reads += 1) > DATE_READS_MAX) return original;
    const script = captureFrames(get, 1)[0]?.getScriptNameOrSourceURL();
    return script?.includes("node_modules") ? original : wrapper;
  };
  const set = (value: unknown): void =>
    void Reflect.defineProperty(globalThis, "Date", { ...own, value });
  Reflect.defineProperty(globalThis, "Date", { get, set });
  return () => {
    if (Object.getOwnPropertyDescriptor(globalThis, "Date")?.get === get) set(original);
  };
}

/**
 * The wrapper is a proxy, so that properties of the original stay visible, such as those that mocks
 * and `util.promisify` rely on.
 */
function wrapperOf(watch: Watch, original: Fn, path: string): Fn {
  const apply = (target: Fn, self: unknown, args: unknown[]): unknown =>
    watch.watcher?.(path, apply) === true ? new Promise(() => {}) : target.apply(self, args);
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
 * Keeps `value.constructor === Date` true while `Date` is wrapped. Libraries compare with the
 * global `Date`, or with the one that they saw when they were loaded. So that both work, reading
 * the constructor of a date unwraps `Date` for the rest of the turn. Returns a function that
 * unwraps it too.
 */
function keepDateIdentity(unwrap: () => void): () => void {
  const { prototype = {} } = unguarded(() => Date as { prototype?: object });
  const own = Object.getOwnPropertyDescriptor(prototype, "constructor");
  // Leave a prototype alone that is not the plain built-in one. With added members, the dates of
  // fake timers could not be stored as payloads.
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
  // With that getter, Bun would print a date as `{}`. A custom inspector makes it read
  // `constructor` first, which removes the getter.
  Reflect.set(prototype, inspect.custom, function (this: Date) {
    return this;
  });
  return undo;
}
