/** Options, settings and owner of an executor. */

import type { StepFn } from "../../api/context.ts";
import type { AnyWorkflowFn } from "../../api/definition.ts";
import type { StepWrapper } from "../../api/interceptors.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { SCHEDULE_WORKFLOW } from "../../model/base/names.ts";
import type { Logger } from "../../util/logger.ts";
import type { CallGuard } from "./call-guard.ts";
import type { GraphEventSink } from "./context/graph-support.ts";
import type { RunExecutor } from "./executor.ts";
import type { RunMetadata } from "./function-execution.ts";
import type { Operation, OperationOptions } from "./operation.ts";
import type { RunProgress } from "./run-progress.ts";
import type { StepOptionsReader } from "./step-options.ts";
import type { DeterminismMismatch } from "./verification.ts";

/** Settings shared by the executors of a group. */
export interface ExecutorSettings {
  readonly nonDurableAwait: "error" | "warn";
  /** With `nonDurableAwait: "warn"`, how long an event waits for the function to create its key, in ms. */
  readonly foreignAwaitMs: number;
  readonly payloadBytesMax: number;
  /** Whether values that this node can recompute are compared with the committed ones; `sampled`: one run in 16. */
  readonly verifyDeterminism: "always" | "sampled" | "off";
  /** Reports non-deterministic calls in turns. @defaultValue none */
  readonly callGuard?: CallGuard | undefined;
  /** @defaultValue none */
  readonly interceptStep?: StepInterceptor | undefined;
  /** The application's interceptors of steps. @defaultValue none */
  readonly wrapStep?: StepWrapper | undefined;
  /** Maximum concurrent executions of each graph node without a queue. @defaultValue no limit */
  readonly graphNodeConcurrency?: number | undefined;
  /** Receives the events of graph nodes. @defaultValue none */
  readonly graphEvents?: GraphEventSink | undefined;
}

/** A warning about a run, for the operator. */
export interface RunWarning {
  readonly message: string;
  readonly error?: unknown;
  /** Keys of the operations concerned. */
  readonly keys?: readonly string[];
}

/** Changes of one turn, for the dispatcher. */
export interface TurnWork {
  /** Operations that were created, in order; some may already be settled. */
  readonly created: readonly Operation[];
  /** Operations settled by something other than their own event. Their outcome is no longer needed. */
  readonly released: readonly Operation[];
  /** Steps that were stopped, or were cancelled after that. They stay pending: see {@link Operation.stoppedBy}. */
  readonly stopped: readonly Operation[];
}

/** Callbacks from an executor to the engine. */
export interface ExecutorOwner {
  readonly settings: ExecutorSettings;
  /** The executor has something to deliver: the owner must call `turn` and then `drained`. */
  ready(executor: RunExecutor): void;
  /** A turn has drained. */
  drained(executor: RunExecutor, work: TurnWork): void;
  /** A turn has drained, and the next event waits for an operation that the function has not created. */
  waitsForKey(executor: RunExecutor): void;
  /** The run is blocked on this node. */
  blocked(executor: RunExecutor, error: Error): void;
  /** Reports a warning about the run. */
  warned(executor: RunExecutor, warning: RunWarning): void;
  /** This node computed a value that differs from the committed one. The run continues with the committed value. */
  mismatched(executor: RunExecutor, mismatch: DeterminismMismatch): void;
  /** Reports the trace context of the run's start. Hosts that run no steps do not need it. */
  traced?(executor: RunExecutor, trace: string): void;
  /** Reports the run's metadata. Hosts that run no steps do not need it. */
  metadataSet?(executor: RunExecutor, metadata: RunMetadata): void;
  /** The logger of a run, before LiveLogger gates it. */
  loggerOf(executor: RunExecutor): Logger;
  /** True while a step's function of this run is running on this node. */
  hasClosures(executor: RunExecutor): boolean;
  /**
   * Returns the answer to a marker that has no record. Null if this node does not lead, or if an earlier leader may have consumed the next
   * event, and so has passed the marker's place.
   */
  decidePatch?(executor: RunExecutor, key: string): boolean | null;
  /** True while the leader retains timers that the function has not created, because a marker has no answer yet. */
  hasToCleanUp?(executor: RunExecutor): boolean;
  /** Answers `ctx.isPatched` after the last event, for an owner that gets no more. Otherwise the function guesses. */
  readonly isPatchedAtEnd?: () => boolean;
  /** The form of a marker may have changed the order of the calls with this counter, such as `step:label`. */
  reordered(executor: RunExecutor, marker: string, name: string): void;
  /** The history contradicts the answer that a marker got here. The owner may replace the executor; otherwise the run is blocked. */
  answeredWrongly?(executor: RunExecutor): void;
  /** Calls back after `delayMs`, as a macrotask. */
  delay(callback: () => void, delayMs: number): void;
}

/**
 * State of an executor. `evaluating`: conditions are being evaluated. `querying`: a query is running. `closed`: the run has ended. `dropped`:
 * this executor was discarded, but its run continues.
 */
export type ExecutorState =
  | "idle"
  | "ready"
  | "turn"
  | "evaluating"
  | "querying"
  | "waitingForKey"
  | "blocked"
  | "closed"
  | "dropped";

/** True once an executor has stopped for good and has forgotten its operations. */
export function isHalted(state: ExecutorState): boolean {
  return state === "blocked" || state === "closed" || state === "dropped";
}

export interface ExecutorOptions {
  readonly run: ActiveRun;
  /** A copy of `run.runId` that the executor may keep. */
  readonly runId: Uint8Array;
  readonly progress: RunProgress;
  readonly fn: AnyWorkflowFn;
  readonly owner: ExecutorOwner;
  /** Applies the step defaults of the run's definition. */
  readonly steps: StepOptionsReader;
}

/**
 * Returns the function to run instead of a step's own. Called once for each step operation that is created. Test runtimes use it to count
 * and replace steps. `wrap` applies the application's interceptors. `undoes` is set for a compensation, as in `CallFacts`.
 */
export type StepInterceptor = (
  stepName: string,
  fn: StepFn<unknown>,
  wrap: StepWrapper,
  undoes?: string,
) => StepFn<unknown>;

const UNWRAPPED: StepWrapper = (fn) => fn;

/** Applies the interceptors to a step. Returns other operations unchanged. */
export function intercepted(
  options: OperationOptions,
  { settings, run }: RunExecutor,
): OperationOptions {
  const { work, name } = options;
  // A graph applies them to the function of its node, whose result is not yet that of the step.
  if (work.type !== "step" || work.isGraphNode === true) return options;
  const { interceptStep, wrapStep = UNWRAPPED } = settings;
  // The steps of a schedule are not the application's code.
  const wrap = run.workflowName === SCHEDULE_WORKFLOW ? UNWRAPPED : wrapStep;
  return {
    ...options,
    work: { ...work, fn: interceptStep?.(name, work.fn, wrap, work.undoes) ?? wrap(work.fn) },
  };
}
