/**
 * CallGuard reports clocks, random numbers, timers and `fetch` in workflow functions. It never changes a value: without a sandbox, seeded
 * values would reach the pools and caches that libraries share with the application.
 *
 * A call counts if it is made in a turn by the function or by a continuation of its promises (`position.isWorkflowCode`), and if its
 * nearest frame outside other packages is the application's and not Raftwork's.
 */

import v8 from "node:v8";
import { NonDeterministicCallError } from "../../errors/index.ts";
import { position, unguarded } from "../../util/async-context.ts";
import { type Logger, silentLogger } from "../../util/logger.ts";
import { NON_DETERMINISTIC_CALLS } from "../../util/non-deterministic-calls.ts";
import { hasAgents } from "./context/agent-support.ts";
import type { RunExecutor } from "./executor.ts";
import { type CallWatcher, watchCrypto, watchGlobals } from "./global-watch.ts";
import { captureCallSite, locationsOf } from "./run-inspector.ts";

/** Calls of one function that are examined in a turn. Each costs a stack, and a loop may make millions. */
const CALLS_MAX = 50;
const FRAMES_MAX = 30;
const PACKAGE = /.*node_modules[\\/]((?:@[^\\/]+[\\/])?[^\\/]+)/;
/** The AI SDK reads clocks and makes ids, which durable agents do not depend on. */
const AI_SDK = /^(ai|@ai-sdk)\b/;
/** The real one, also under fake timers. */
const { _nextTick: nextTick = process.nextTick.bind(process) } =
  (process.nextTick as { clock?: { _nextTick?: typeof process.nextTick } }).clock ?? {};

/** Call sites that were printed as process warnings. Each test opens a runtime of its own. */
const printed = new Set<string>();
/** Promises that workflow code has created. Any other continuation in a turn is the application's, woken by the function. */
const workflowPromises = new WeakSet<object>();
const PROMISE_HOOKS: v8.HookCallbacks = {
  init: (promise) => position.isWorkflowCode && workflowPromises.add(promise),
  before: (promise) => (position.isWorkflowCode = workflowPromises.has(promise)),
  after: () => (position.isWorkflowCode = false),
};
let ownFolder: string | undefined;
/** True once the AI SDK has made a call from its own package. */
let hasSeenSdk = false;

/** Guards the turns of one node. */
export class CallGuard {
  readonly #blocks: boolean;
  readonly #logger: Logger;
  readonly #warned: Set<string>;
  /** The first finding of a turn. It blocks the run after the turn, because a loop that catches errors would otherwise spin. */
  readonly #errors = new WeakMap<RunExecutor, Error>();
  #end: (() => void) | null = null;

  /** A test runtime without a logger has the silent one. Its findings are process warnings. */
  constructor(mode: "warn" | "error", logger: Logger) {
    this.#blocks = mode === "error";
    this.#logger = logger;
    this.#warned = logger === silentLogger ? printed : new Set();
    watchCrypto();
  }

  /** Watches the code that runs next, until its microtasks have drained or `stop` is called. */
  start(executor: RunExecutor): void {
    this.#end?.();
    const end = (): void => {
      if (this.#end !== end) return;
      this.#end = null;
      position.isWorkflowCode = false;
      unhook();
      unwatch();
    };
    this.#end = end;
    // A tick that a microtask schedules runs after all microtasks. On virtual time, other macrotasks may come before `stop`.
    void Promise.resolve(end).then(nextTick);
    const unwatch = watchGlobals(this.#watcher(executor), this.#blocks);
    const unhook = hookPromises();
    position.isWorkflowCode = true;
  }

  /** Stops watching, and blocks the run if the mode and a finding say so. */
  stop(executor: RunExecutor): void {
    this.#end?.();
    const error = this.#errors.get(executor);
    if (error !== undefined) executor.block(error);
  }

  #watcher(executor: RunExecutor): CallWatcher {
    const counts = new Map<string, number>();
    return (path, wrapper) => {
      const count = counts.get(path) ?? 0;
      if (!position.isWorkflowCode || count >= CALLS_MAX) return;
      counts.set(path, count + 1);
      unguarded(() => this.#examine(executor, path, captureCallSite(wrapper, FRAMES_MAX)));
    };
  }

  #examine(
    executor: RunExecutor,
    path: string,
    site: { readonly stack?: string | undefined },
  ): void {
    const caller = callerOf(locationsOf(site));
    // In a bundle, the calls of the AI SDK look like the application's.
    if (hasAgents(executor) && !hasSeenSdk) return;
    if (caller === null || this.#errors.has(executor) || this.#warned.has(caller.location)) return;
    const { location, through } = caller;
    const { workflowId, runNumber, workflowName } = executor.run;
    const call = `${path === "Date" ? "new Date" : path}()${through}`;
    const exemption = through === "" ? "" : ", or unguarded() if the result does not depend on it";
    const advice = `${NON_DETERMINISTIC_CALLS.get(path)}${exemption}`;
    const error = new NonDeterministicCallError({ workflowName, call, location, advice });
    error.stack = `${error.name}: ${error.message}\n    at ${location}`;
    if (this.#blocks) {
      this.#errors.set(executor, error);
      return;
    }
    this.#warned.add(location);
    const fields = { workflowId, runNumber, err: error };
    if (this.#logger === silentLogger) process.emitWarning(error);
    else this.#logger.warn(fields, "the function makes a non-deterministic call");
  }
}

/** Returns the application's line, and the package that it called. Null if Raftwork, the AI SDK or Node.js made the call, as for `console.log`. */
function callerOf(locations: readonly string[]): { location: string; through: string } | null {
  ownFolder ??= (locationsOf(captureCallSite(captureCallSite))[0] ?? "").replace(
    /(workflow[\\/]execution[\\/])?[^\\/]*$/,
    "",
  );
  let through = "";
  for (const location of locations) {
    if (!/:\d+:\d+\)?$/.test(location) || location.startsWith("node:crypto")) continue;
    if (location.includes(ownFolder) || /^(node|ext):/.test(location)) return null;
    const name = PACKAGE.exec(location)?.[1];
    if (name === undefined) return { location, through };
    hasSeenSdk ||= AI_SDK.test(name);
    if (AI_SDK.test(name)) return null;
    through = ` through ${name}`;
  }
  return null;
}

/** Returns a function that removes the hooks. Bun and Deno have none: there the whole turn counts as workflow code. */
function hookPromises(): () => void {
  try {
    return v8.promiseHooks.createHook(PROMISE_HOOKS) as () => void;
  } catch {
    return () => {};
  }
}

/** Returns a logger whose own calls, as for a timestamp, are not reported. */
export function unguardedLogger(logger: Logger): Logger {
  const write = (level: Exclude<keyof Logger, "child">) => (fields: object, message: string) =>
    unguarded(() => logger[level](fields, message));
  return {
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
    child: (fields) => unguardedLogger(unguarded(() => logger.child(fields))),
  };
}
