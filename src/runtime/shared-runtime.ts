/**
 * One runtime for a process in which a framework evaluates the user's module several times: once for each bundle, and again after each edit.
 *
 * Invariant: a runtime that has opened is never opened again, even after `close`. A route that loads during shutdown must not resume runs.
 */
import { describeValue } from "../api/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { acceptTypeCopies } from "../model/values/value-types.ts";
import { detached } from "../util/async-context.ts";
import { checkOptions, type RuntimeOptions } from "./options.ts";
import { insideOf, type RuntimeInside, WorkflowRuntime } from "./workflow-runtime.ts";

interface Shared {
  /** Number of calls of `sharedRuntime`, which orders the evaluations. */
  evaluations: number;
  /** The newest evaluation whose workflows are registered. */
  registered: number;
  opened?: { readonly options: RuntimeOptions; readonly runtime: Promise<WorkflowRuntime> };
}

const SHARED_KEY: unique symbol = Symbol.for("raftwork.sharedRuntime");
/** Options that hold the user's own objects, which cannot be compared. */
const CODE_OPTIONS: ReadonlySet<string> = new Set(["workflows", "log", "logger", "interceptors"]);

const isProduction = (): boolean => process.env["NODE_ENV"] === "production";

/**
 * Returns a function that gives the process's one runtime, and opens it at the first call. Use it with Next.js, Vite and other frameworks
 * that evaluate a module more than once. Unless `NODE_ENV` is "production", the newest evaluation replaces the workflows, also in open runs.
 * Other options need a restart. Pass a function if the options are not available at build time.
 *
 * The function rejects with the errors of `WorkflowRuntime.open`, and then tries again at its next call. It also rejects during `next build`.
 *
 * @example
 * ```ts
 * const { sharedRuntime } = await import("raftwork");
 * const getRuntime = sharedRuntime({ dataDir: "./data", workflows: [processOrder] });
 * ```
 */
export function sharedRuntime(
  options: RuntimeOptions | (() => RuntimeOptions | Promise<RuntimeOptions>) = {},
): () => Promise<WorkflowRuntime> {
  const holder = globalThis as { [SHARED_KEY]?: Shared };
  const shared = (holder[SHARED_KEY] ??= { evaluations: 0, registered: 0 });
  const evaluation = ++shared.evaluations;
  acceptTypeCopies(!isProduction());
  const get = async (): Promise<WorkflowRuntime> => {
    if (process.env["NEXT_PHASE"] === "phase-production-build") {
      throw new InvalidArgumentError({
        field: "the shared runtime",
        expected:
          'used only for requests (call `await connection()` of "next/server" first in this page or route)',
        found: "a call during `next build`, which would run pending steps",
      });
    }
    return join(shared, evaluation, typeof options === "function" ? await options() : options);
  };
  let result: Promise<WorkflowRuntime> | undefined;
  return () =>
    (result ??= get().catch((error: unknown) => {
      result = undefined;
      throw error;
    }));
}

/** Opens the runtime, or gives the open one the workflows of another evaluation. */
async function join(
  shared: Shared,
  evaluation: number,
  options: RuntimeOptions,
): Promise<WorkflowRuntime> {
  if (shared.opened === undefined) {
    shared.registered = evaluation;
    shared.opened = { options, runtime: WorkflowRuntime.open(options) };
    shared.opened.runtime.catch(() => delete shared.opened);
    return shared.opened.runtime;
  }
  const { options: first, runtime: opening } = shared.opened;
  const { workflows } = checkOptions(options, process.env);
  if (options.dataDir !== first.dataDir) {
    const expected = `${describeValue(first.dataDir)} until a restart: a process has one shared runtime`;
    const found = describeValue(options.dataDir);
    throw new InvalidArgumentError({ field: "dataDir", expected, found });
  }
  const runtime = await opening;
  const { core } = insideOf(runtime) as RuntimeInside;
  // Lets a turn that is in progress end before its run is replayed.
  await new Promise<void>((resolve) => void core.scheduler.setImmediate(resolve));
  if (core.lifecycle !== "open") return runtime;
  const replaces = !isProduction() && evaluation > shared.registered;
  for (const added of core.registry.addAgain(workflows, replaces))
    detached(() => core.group.definitionAdded(added));
  if (replaces) shared.registered = evaluation;
  const names = Object.keys({ ...first, ...options }) as (keyof RuntimeOptions)[];
  const changed = names.filter(
    (name) => !CODE_OPTIONS.has(name) && differ(first[name], options[name]),
  );
  if (changed.length > 0)
    core.logger.warn({ options: changed }, "restart to apply changed options");
  return runtime;
}

/** Compares plain data. Each evaluation makes its own functions and instances, so those do not count. */
function differ(one: unknown, other: unknown): boolean {
  const plain = (_key: string, value: unknown): unknown =>
    Object(value) !== value || /^(Object|Array)$/.test(Object(value).constructor?.name) ? value : 0;
  return JSON.stringify(one, plain) !== JSON.stringify(other, plain);
}
