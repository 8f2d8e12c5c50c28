/** What an engine is made of, and what it tells of. */
import type { ActiveRun, RunEndedEffect } from "../../machine/effects.ts";
import type { Failure } from "../../model/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import type { HistoryLimits } from "../../model/limits.ts";
import type { Members } from "../../model/members.ts";
import type { ReplicatedLog } from "../../model/replicated-log.ts";
import type { StateReader } from "../../model/state-reader.ts";
import type { Logger } from "../../util/logger.ts";
import type { Random } from "../../util/random.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { ActiveRunSource } from "../dispatch/dispatcher.ts";
import type { Proposals } from "../dispatch/proposals.ts";
import type { StepDependencies } from "../dispatch/step-link.ts";
import type { StepCalls } from "../dispatch/step-run.ts";
import type { ExecutorSettings } from "../execution/executor.ts";
import type { GroupTimes } from "../execution/group-times.ts";
import type { Registry } from "../execution/registry.ts";
import type { RunGuard } from "../execution/run-guard.ts";
import type { DeterminismMismatch } from "../execution/verification.ts";

/** A failed attempt of a step, as the log has it. */
export interface StepFailed {
  readonly key: string;
  readonly failure: Failure;
  readonly retryDelayMs: number | null;
}

/** What an engine tells of. Called after the state is true; must not throw. */
export interface EngineListener {
  runStarted(run: ActiveRun): void;
  checkpointSet(run: ActiveRun, key: string): void;
  /** An attempt of a step failed. Another one follows after `retryDelayMs`; null when none does. */
  stepFailed(run: ActiveRun, failed: StepFailed): void;
  /** Something was appended to the history of a run that goes on. */
  eventAppended(run: ActiveRun, event: RunEvent): void;
  runEnded(ended: RunEndedEffect): void;
  runBlocked(run: ActiveRun, error: Error): void;
  /** Runs that have ended have left something behind that is to be done to others. */
  outboxGrew(): void;
  /** Somebody has paused a queue, had it go on, or changed its limits. */
  queueChanged(name: string): void;
  /** Streams of a run have become longer. */
  streamsGrew(run: ActiveRun, names: readonly string[]): void;
  /** `reason` is "" when none was given. */
  runPaused(run: ActiveRun, reason: string): void;
  runResumed(run: ActiveRun): void;
  /** Nodes joined, left or moved. */
  membersChanged(members: Members): void;
  /** This node has computed something else than what was committed. */
  determinismMismatch(run: ActiveRun, mismatch: DeterminismMismatch): void;
}

/** Bounds of an engine. */
export interface EngineSettings extends ExecutorSettings {
  /** Time that turns get in one iteration of the event loop, in ms. */
  readonly turnBudgetMs: number;
  /** Histories that are read at the same time. */
  readonly hydrationsMax: number;
  /** `always`: a run's function is thrown away and replayed after every event that it has consumed. */
  readonly replay: "onEviction" | "always";
  readonly idleEvictionMs: number;
  readonly maxResidentRuns: number;
  /** Of the histories of runs in memory. @defaultValue no bound */
  readonly maxResidentBytes?: number | undefined;
  /** Steps that this node carries out at a time. @defaultValue no bound */
  readonly stepConcurrency?: number | undefined;
  /** What steps can ask for. @defaultValue nothing */
  readonly labels?: readonly string[] | undefined;
  /** Where steps run that may run anywhere. @defaultValue "any" */
  readonly placeSteps?: "any" | "others" | undefined;
  /** A run whose own operations would pass them fails. */
  readonly historyLimits: HistoryLimits;
}

/** What an engine is made of. */
export interface EngineOptions extends StepCalls {
  /** Of this node. */
  readonly nodeId: string;
  /** Nodes that steps can run on. @defaultValue there are no others */
  readonly steps?: StepDependencies | undefined;
  readonly log: ReplicatedLog;
  /** The applied state. */
  readonly state: StateReader;
  readonly runs: ActiveRunSource;
  readonly proposals: Proposals;
  /** Whether some node has this version of a workflow. */
  readonly knowsWorkflow: (name: string, version: number) => boolean;
  readonly registry: Registry;
  readonly scheduler: Scheduler;
  /** For work that nobody waits for. */
  readonly housekeeping: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  /** Takes what workflows and steps write. @defaultValue `logger` */
  readonly userLogger?: Logger | undefined;
  readonly settings: EngineSettings;
  /** @defaultValue nothing is counted */
  readonly times?: GroupTimes | undefined;
  readonly listener: EngineListener;
  readonly guard: RunGuard;
  /** A broken invariant, or a state that cannot be read: the node has to stop. */
  readonly onFatal: (error: unknown) => void;
}
