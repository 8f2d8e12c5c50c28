/**
 * RunWatch judges the calls that CallGuard sees in the turns of one executor. It cannot see whether
 * a result matters, so it goes by who makes the call:
 *
 *   caller                                        outside production   in production
 *   the workflow's source (workflow-source.ts)    blocks               blocks
 *   other code outside of `node_modules`          blocks               marks
 *   a package, for a random number                blocks               marks
 *   a package, for anything else                  warns                warns
 *   a logger, Node.js, Raftwork, the AI SDK       nothing              nothing
 *   the schema of an agent's tool                 nothing              nothing
 *
 * Healthy programs make the calls that only mark: in a bundle, luxon's look at the clock is outside
 * of `node_modules`, and Sentry draws random ids. A marked run continues, and needs attention. A
 * run without the rule `blocksNonDeterminism` only causes warnings.
 */

import { NonDeterministicCallError } from "../../../errors/index.ts";
import type { ActiveRun } from "../../../machine/base/effects.ts";
import { NON_DETERMINISTIC_CALLS } from "../../../util/base/non-deterministic-calls.ts";
import { unguarded, workflowCode } from "../../../util/system/async-context.ts";
import type { RunProgress } from "../base/run-progress.ts";
import { hasAgents } from "../context/agent-support.ts";
import type { ContextHost } from "../context/context-host.ts";
import type { CallGuard, TurnBudget } from "./call-guard.ts";
import { type CallSite, captureCallSite, findOwnFolder, locationsOf } from "./call-site.ts";
import type { CallWatcher } from "./global-watch.ts";
import { captureFrames, FRAMES_MAX, type Frame, WorkflowSource } from "./workflow-source.ts";

/** Receives the findings that must outlast an executor. An owner that runs no steps omits both. */
export interface FindingsOwner {
  /** A call has blocked or marked the run. */
  foundCall?(run: ActiveRun, error: Error): void;
  /** All turns of the run's history have been watched, and none has made such a call. */
  foundNoCall?(run: ActiveRun): void;
}

/** What the watch reads of a run. */
export type GuardedRun = Pick<ContextHost, "run" | "block" | "call" | "consumedThrough"> & {
  readonly progress: Pick<RunProgress, "hydratedThrough">;
  readonly owner: FindingsOwner;
  readonly awaitsForeign: boolean;
};

type Callee = Parameters<CallWatcher>[1];

/** A call of this turn. It is judged at the end, when the turn's context calls are known. */
interface SeenCall {
  readonly path: string;
  /** The frame that made the call. */
  readonly frame: Frame | undefined;
  readonly site: CallSite;
}

/**
 * How many calls of each watched function are examined in a turn. Each costs a stack trace, and a
 * loop may make millions.
 */
const CALLS_MAX = 50;
const PACKAGE = /.*node_modules[\\/]((?:@[^\\/]+[\\/])?[^\\/]+)/;
/**
 * The packages of the AI SDK. They read clocks and generate ids, but durable agents do not depend
 * on those, so this is not reported.
 */
const AI_SDK = /^(ai|@ai-sdk)\b/;
/**
 * The methods of `console` and of loggers. They return nothing, so what they call cannot reach the
 * function. Monitoring agents hook into them, and a minifier keeps their names.
 */
const LOG_METHOD = /^(log|trace|debug|info|warn|error|fatal)$/;
/**
 * The methods through which the AI SDK uses a tool's schema. That may fill a field from a clock or
 * at random, which the agent allows for (ai/tools/approved-input.ts).
 */
const SCHEMA_METHOD = /^(validate|jsonSchema)$/;

let ownFolder: string | undefined;
/**
 * True once a stack has shown a package of the AI SDK, which proves that the SDK is not bundled
 * with the application.
 */
let hasSeenSdk = false;

/** The guard's view of one executor. */
export class RunWatch {
  /** True from the start of a watched turn until the start of one that is not. */
  isWatching = false;
  readonly #guard: CallGuard;
  readonly #budget: TurnBudget;
  readonly #executor: GuardedRun;
  readonly #source: WorkflowSource;
  #seen: SeenCall[] = [];
  #isMarked = false;
  /** True once a `fetch` has not been sent, because it blocks the run at the end of this turn. */
  #hasWithheld = false;
  /** True while no turn was skipped, and the owner has not been told that all is well. */
  #canClear = true;

  constructor(executor: GuardedRun, guard: CallGuard, budget: TurnBudget) {
    this.#executor = executor;
    this.#guard = guard;
    this.#budget = budget;
    this.#source = new WorkflowSource(executor.call.fn);
  }

  turnStarted(): void {
    this.isWatching = this.#takeTurn();
    this.#canClear &&= this.isWatching;
    // Also in a skipped turn, because the function's promises carry this to the later ones.
    if (this.#budget.fresh > 0 || this.isWatching) workflowCode.enterWith(true);
    if (this.isWatching) this.#guard.start(this.#watcher());
  }

  /** The predicates of conditions are about to run, in a macrotask of their own. */
  evaluating(): void {
    if (!this.isWatching) return;
    workflowCode.enterWith(true);
    this.#guard.start(this.#watcher());
  }

  /** The function above `callee` is about to call the workflow function. */
  starting(callee: Callee): void {
    if (this.isWatching) this.#source.starting(callee);
  }

  called(callee: Callee, call: string): void {
    // Outside production the application's other functions block too, so they need not be learned.
    const isNeeded = this.#guard.isProduction || this.#source.isStarting;
    if (this.isWatching && isNeeded) this.#source.called(callee, call);
  }

  /**
   * Blocks or marks the run for the calls of this turn. A call itself does not throw, because a
   * loop that catches every error would then never end.
   */
  turnEnded(): void {
    if (!this.isWatching) return;
    this.#guard.stop();
    if (workflowCode.getStore() === true) workflowCode.enterWith(false);
    const calls = this.#seen.splice(0);
    // The error of a foreign await says more than one about the timers of a database's driver.
    const { awaitsForeign, call } = this.#executor;
    if (awaitsForeign && call.rules.blocksNonDeterminism && !this.#hasWithheld) return;
    for (const seen of calls) if (this.#judge(seen)) return;
  }

  /** Nothing follows from the last event any more. */
  drained(): void {
    const { run, owner, consumedThrough } = this.#executor;
    if (!this.#canClear || consumedThrough < run.lastSeq) return;
    this.#canClear = false;
    if (!this.#isMarked) owner.foundNoCall?.(run);
  }

  #takeTurn(): boolean {
    const { call, consumedThrough, progress } = this.#executor;
    const budget = this.#budget;
    // The rules are unknown until the first event has been consumed.
    const isOld = consumedThrough >= 0 && !call.rules.blocksNonDeterminism;
    if (budget.fresh <= 0 || (isOld && this.#guard.isProduction)) return false;
    return (consumedThrough < progress.hydratedThrough ? budget.replayed-- : budget.fresh--) > 0;
  }

  #watcher(): CallWatcher {
    const counts = new Map<string, number>();
    return (path, wrapper) => {
      const count = counts.get(path) ?? 0;
      if (workflowCode.getStore() !== true) return false;
      if (count >= CALLS_MAX && path !== "fetch") return false;
      counts.set(path, count + 1);
      return unguarded(() => this.#see(path, wrapper));
    };
  }

  /**
   * Notes a call. Returns true for a `fetch` that is certain to block the run, which every replay
   * would otherwise send again. That of a helper is sent, because other code may share its promise.
   */
  #see(path: string, wrapper: Callee): boolean {
    const frames = captureFrames(wrapper, FRAMES_MAX);
    this.#source.findFunction(frames);
    const isBelow = (method: RegExp): boolean =>
      frames.some((frame) => method.test(frame.getMethodName() ?? ""));
    if (isBelow(LOG_METHOD) || (hasAgents(this.#executor) && isBelow(SCHEMA_METHOD))) return false;
    const [frame] = frames;
    this.#seen.push({ path, frame, site: captureCallSite(wrapper, FRAMES_MAX) });
    const isWithheld =
      path === "fetch" && this.#executor.call.rules.blocksNonDeterminism && this.#source.has(frame);
    this.#hasWithheld ||= isWithheld;
    return isWithheld;
  }

  /** Returns true if the call has blocked the run. */
  #judge({ path, frame, site }: SeenCall): boolean {
    const executor = this.#executor;
    const { run, call, owner } = executor;
    const locations = locationsOf(site);
    const isOwn = this.#source.has(frame);
    const caller = isOwn ? { location: locations[0] ?? "", through: "" } : callerOf(locations);
    // The AI SDK may be bundled, and then its harmless calls look like the application's.
    if (caller === null || (!isOwn && hasAgents(executor) && !hasSeenSdk)) return false;
    const error = errorOf(run, { path, isOwn, ...caller });
    // Packages such as luxon and dayjs read the clock although their result does not depend on it.
    const counts = call.rules.blocksNonDeterminism && (!caller.through || /random/i.test(path));
    const blocks = counts && (isOwn || !this.#guard.isProduction);
    if (blocks) {
      this.#guard.watchAll(call.fn);
      executor.block(error);
    } else this.#guard.warn(run, error);
    if (this.#guard.isProduction && (blocks || (counts && !this.#isMarked)))
      owner.foundCall?.(run, error);
    this.#isMarked ||= counts;
    return blocks;
  }
}

function errorOf(
  { workflowName }: ActiveRun,
  found: { path: string; isOwn: boolean; location: string; through: string },
): NonDeterministicCallError {
  const { path, isOwn, location, through } = found;
  const call = `${path === "Date" ? "new Date" : path}()${through}`;
  const exemption = isOwn
    ? ", or unguarded() if the value is only logged"
    : ", or unguarded() if the result does not depend on it";
  const advice = `${NON_DETERMINISTIC_CALLS.get(path)}${exemption}`;
  const error = new NonDeterministicCallError({ workflowName, call, location, advice });
  error.stack = `${error.name}: ${error.message}\n    at ${location}`;
  return error;
}

/**
 * Returns the application's line that led to a watched call, and the package, if any, through which
 * it did. Returns null if Raftwork, the AI SDK or Node.js itself made the call, as inside
 * `console.log`.
 */
function callerOf(locations: readonly string[]): { location: string; through: string } | null {
  ownFolder ??= findOwnFolder();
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
