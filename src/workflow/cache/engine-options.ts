/** Options, settings and listener of an engine. */

import type { ActiveRun, RunEndedEffect } from "../../machine/effects.ts";
import type { RunView, TargetRun } from "../../machine/run-view.ts";
import type { HistoryLimits } from "../../model/base/limits.ts";
import type { Failure, Outcome } from "../../model/commands/command.ts";
import type { Members } from "../../model/commands/members.ts";
import type { RunEvent } from "../../model/history-event.ts";
import type { ReplicatedLog } from "../../model/state/replicated-log.ts";
import type { StateReader } from "../../model/state/state-reader.ts";
import type { Logger } from "../../util/logger.ts";
import type { Random } from "../../util/random.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { Awaited } from "../attempt/awaited-runs.ts";
import type { StepCalls } from "../attempt/step-run.ts";
import type { ExecutorSettings } from "../execution/executor.ts";
import type { GroupTimes } from "../execution/group-times.ts";
import type { Registry } from "../execution/registry.ts";
import type { RunGuard } from "../execution/run-guard.ts";
import type { RunProgress } from "../execution/run-progress.ts";
import type { DeterminismMismatch } from "../execution/verification.ts";
import type { ActiveRunSource, DispatcherOptions } from "../leader/dispatcher.ts";
import type { Proposals } from "../leader/proposals.ts";
import type { RunSlot } from "../leader/run-slot.ts";
import type { StepDependencies } from "../leader/step-link.ts";

/** A failed attempt of a step, as recorded in the log. */
export interface StepFailed {
  readonly key: string;
  readonly failure: Failure;
  readonly retryDelayMs: number | null;
  readonly isParked?: true;
}

/** Events of an engine. Called after the state has changed; must not throw. */
export interface EngineListener {
  runStarted(run: ActiveRun): void;
  checkpointSet(run: ActiveRun, key: string, outcome: Outcome): void;
  /** An attempt of a step failed. Another one follows after `retryDelayMs`; null when none does. */
  stepFailed(run: ActiveRun, failed: StepFailed): void;
  /** An event was appended to the history of a run that continues. */
  eventAppended(run: ActiveRun, event: RunEvent): void;
  runEnded(ended: RunEndedEffect): void;
  /** A run has ended while this node leads. Called first, while its slot still has its executor. */
  endedOnLeader?(ended: RunEndedEffect, slot: RunSlot | undefined): void;
  /** A run has ended before its function here had consumed the other events. */
  endedEarly?(run: ActiveRun, progress: RunProgress): void;
  runBlocked(run: ActiveRun, error: Error): void;
  /** An ended run was deleted or dismissed, or what it owes has changed. */
  endedRunChanged?(run: { readonly workflowId: string }): void;
  /** Ended runs have left work in the outbox that affects other runs. */
  outboxGrew(): void;
  /** A queue was paused or resumed, or its limits changed. */
  queueChanged(name: string): void;
  /** The hold of a restored cluster has ended. */
  clusterReleased(heldSince: number): void;
  /** Streams of a run have grown. */
  streamsGrew(run: ActiveRun, names: readonly string[]): void;
  /** `reason` is "" when none was given. */
  runPaused(run: ActiveRun, reason: string): void;
  runResumed(run: ActiveRun): void;
  /** Nodes joined, left or moved. */
  membersChanged(members: Members): void;
  /** This node computed a value that differs from the committed one. */
  determinismMismatch(run: ActiveRun, mismatch: DeterminismMismatch): void;
}

/** Limits and settings of an engine. */
export interface EngineSettings extends ExecutorSettings {
  /** Whether the errors of steps are redacted when they are stored and traced. @defaultValue true */
  readonly redactErrors?: boolean | undefined;
  /** Time that turns get in one iteration of the event loop, in ms. */
  readonly turnBudgetMs: number;
  /** Maximum number of histories that are read at the same time. */
  readonly hydrationsMax: number;
  /** Longest history that is read by key instead of by a scan. @defaultValue 0 */
  readonly keyedEventsMax?: number | undefined;
  /** `always`: a run's function is discarded and replayed after every event that it consumes. */
  readonly replay: "onEviction" | "always";
  readonly idleEvictionMs: number;
  /** Time after which due work that does not move is reported, in ms. @defaultValue 15 s */
  readonly stallTimeoutMs?: number | undefined;
  /** Time for which a worker may block its main thread, in ms. @defaultValue 0 */
  readonly watchdogMs?: number | undefined;
  readonly maxResidentRuns: number;
  /** Limit on the history bytes of cached runs. @defaultValue no limit */
  readonly maxResidentBytes?: number | undefined;
  /** Maximum number of steps that this node runs at a time. @defaultValue no limit */
  readonly stepConcurrency?: number | undefined;
  /** Labels that steps can require with `runOn`. @defaultValue none */
  readonly labels?: readonly string[] | undefined;
  /** Placement of steps that may run anywhere. @defaultValue "any" */
  readonly stepPlacement?: "any" | "auto" | "others" | undefined;
  /** A run fails if its own operations would exceed them. */
  readonly historyLimits: HistoryLimits;
}

export interface EngineOptions
  extends StepCalls,
    Pick<DispatcherOptions, "childFork" | "checkSettlement" | "admit" | "storedTrace" | "queues"> {
  /** Id of this node. */
  readonly nodeId: string;
  /** For running steps on other nodes. @defaultValue there are no other nodes */
  readonly steps?: StepDependencies | undefined;
  readonly log: ReplicatedLog;
  /** The applied state. */
  readonly state: StateReader;
  readonly runs: ActiveRunSource;
  /** Asks another node which runs its steps wait for. Never rejects. */
  readonly awaitedOn: (nodeId: string) => Promise<Awaited>;
  readonly proposals: Proposals;
  /** Whether some node has this version of a workflow. */
  readonly knowsWorkflow: (name: string, version: number) => boolean;
  /** Returns the run that a call would reach; undefined if there is none. */
  readonly targetRun: (target: TargetRun) => RunView | undefined;
  readonly registry: Registry;
  readonly scheduler: Scheduler;
  /** Scheduler for background work. */
  readonly housekeeping: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  /** Logger for workflows and steps. @defaultValue `logger` */
  readonly userLogger?: Logger | undefined;
  readonly settings: EngineSettings;
  /** @defaultValue nothing is counted */
  readonly times?: GroupTimes | undefined;
  readonly listener: EngineListener;
  readonly guard: RunGuard;
  /** Called for a broken invariant or unreadable state: the node has to stop. */
  readonly onFatal: (error: unknown) => void;
}
