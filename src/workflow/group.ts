/**
 * WorkflowGroup puts together what runs the workflows of one group on one node: state machine, overlay, engine and
 * calls, on the group's log.
 */
import type { AnyWorkflow } from "../api/definition.ts";
import type { RunSummary } from "../api/description.ts";
import type { InnerClient } from "../api/start-request.ts";
import { RuntimeClosedError } from "../errors/index.ts";
import type { WorkflowInUse } from "../machine/active-runs.ts";
import type { MemberResult, RunEndedEffect } from "../machine/effects.ts";
import { Machine } from "../machine/machine.ts";
import { encodeCommand, type MemberChange } from "../model/command.ts";
import type { CommandLevels } from "../model/command-levels.ts";
import type { Retention } from "../model/limits.ts";
import { levelOfAll, type Members } from "../model/members.ts";
import { isPublished, type Published } from "../model/published.ts";
import type { ReplicatedLog } from "../model/replicated-log.ts";
import { decodeStepReports } from "../model/step-messages.ts";
import { Overlay } from "../storage/group/overlay.ts";
import { invariant } from "../util/assert.ts";
import type { IdSource } from "../util/ids.ts";
import type { Logger } from "../util/logger.ts";
import type { Random } from "../util/random.ts";
import type { Scheduler, TimerHandle } from "../util/scheduler.ts";
import type { EngineListener } from "./cache/engine-options.ts";
import { loadState, StateHost, type StateListener } from "./cache/state-host.ts";
import { GroupCalls } from "./calls/calls.ts";
import type { Forwarded, LeaderLink } from "./calls/leader-link.ts";
import { MissedEnds } from "./calls/missed-ends.ts";
import { RunReader } from "./calls/run-reader.ts";
import { RunWatchers } from "./calls/run-waits.ts";
import { BackgroundJobs } from "./dispatch/background-jobs.ts";
import type { ActiveRunSource } from "./dispatch/dispatcher.ts";
import { type ProposalOwner, Proposals } from "./dispatch/proposals.ts";
import {
  linkWithItself,
  type StepDependencies,
  type StepDoor,
  type StepLink,
} from "./dispatch/step-link.ts";
import { type EngineSettings, WorkflowEngine } from "./engine.ts";
import { GroupTimes } from "./execution/group-times.ts";
import type { Registry } from "./execution/registry.ts";
import { noGuard, type RunGuard } from "./execution/run-guard.ts";

/** What a group tells of. Called after the state is true; must not throw. */
export interface GroupListener
  extends Omit<EngineListener, "eventAppended" | "runEnded" | keyof HeardInside> {
  runEnded(ended: RunEndedEffect, reader: Pick<RunReader, "waitMsAtEnd">): void;
  /** A snapshot has taken the place of what was committed after `since`, in ms of machine time. */
  eventsMissed(since: number): void;
  /** 0 and null when nobody leads that this node knows of. */
  leaderChanged(change: {
    readonly leaderReplicaId: number;
    readonly leaderNodeId: string | null;
    readonly term: number;
  }): void;
}

/** What a group stands on. */
interface WorkflowGroupOptions {
  readonly log: ReplicatedLog;
  /** What is registered before `open` is called runs from the first entry on. */
  readonly registry: Registry;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly ids: IdSource;
  readonly logger: Logger;
  /** Takes what workflows and steps write. @defaultValue `logger` */
  readonly userLogger?: Logger | undefined;
  readonly settings: EngineSettings;
  /** Calls on runs, for steps. @defaultValue there are none */
  readonly client?: (() => InnerClient) | undefined;
  readonly retention: Retention;
  /** For work that nobody waits for: sweeps and scans. @defaultValue `scheduler` */
  readonly housekeeping: Scheduler;
  /** The longest that state waits to be saved, in ms. @defaultValue 100 */
  readonly saveWaitMs?: number | undefined;
  /** The node of a replica of this group; null for 0, and when it is not known. */
  readonly nodeIdOf: (replicaId: number) => string | null;
  /** Of this node. */
  readonly nodeId: string;
  /** For the size of it. @defaultValue there is none */
  readonly dataDir?: string | undefined;
  /** The last log entry that is known here to be committed. @defaultValue what is applied */
  readonly commitIndex?: (() => Promise<number>) | undefined;
  /** For steps that run on other nodes. @defaultValue null: there are no others */
  readonly stepLink?: StepLink | null | undefined;
  /** To leaders on other nodes. @defaultValue null: there are no others */
  readonly link?: LeaderLink | null | undefined;
  readonly listener: GroupListener;
  /** @defaultValue none */
  readonly guard?: RunGuard | undefined;
  /** @defaultValue those of this version */
  readonly commandLevels?: CommandLevels | undefined;
  /** For messages. */
  readonly inFlightBytesMax: number;
  /** A broken invariant, or state that cannot be read: the node has to stop. */
  readonly onFatal: (error: unknown) => void;
}

/** An active run, and what it waits for. */
export interface WaitingRun extends Pick<RunSummary, "workflowId" | "waitingFor"> {
  /** Why it cannot go on; null when it can. */
  readonly standstill: Error | null;
  /** Keys of its operations, if it is in memory. */
  readonly keys: readonly string[];
}

/** The workflows of one group on one node. */
export class WorkflowGroup {
  /** Start calls and waits. */
  readonly calls: GroupCalls;
  /** Who is told of everything that happens to runs. */
  readonly watchers: RunWatchers;
  /** What can be told of runs. */
  readonly reader: RunReader;
  /** How long things take. */
  readonly times: GroupTimes;
  readonly #engine: WorkflowEngine;
  readonly #host: StateHost;
  readonly #proposals: Proposals;
  readonly #backgroundJobs: BackgroundJobs;
  readonly #scheduler: Scheduler;
  readonly #log: ReplicatedLog;
  #opened: Promise<void> = Promise.resolve();

  private constructor(parts: {
    calls: GroupCalls;
    watchers: RunWatchers;
    reader: RunReader;
    times: GroupTimes;
    engine: WorkflowEngine;
    host: StateHost;
    proposals: Proposals;
    backgroundJobs: BackgroundJobs;
    scheduler: Scheduler;
    log: ReplicatedLog;
  }) {
    this.calls = parts.calls;
    this.watchers = parts.watchers;
    this.reader = parts.reader;
    this.times = parts.times;
    this.#engine = parts.engine;
    this.#host = parts.host;
    this.#proposals = parts.proposals;
    this.#backgroundJobs = parts.backgroundJobs;
    this.watchers.add(this.#backgroundJobs.starts);
    this.watchers.add(this.#backgroundJobs.schedules);
    this.#scheduler = parts.scheduler;
    this.#log = parts.log;
  }

  /**
   * Loads the state that is on disk and opens the log's stream.
   *
   * @throws {StorageCorruptedError} when the state cannot be read.
   */
  static async open(options: WorkflowGroupOptions): Promise<WorkflowGroup> {
    const { log, scheduler, listener, nodeIdOf, settings } = options;
    const overlay = new Overlay(log.diskState);
    const machine = new Machine({ group: log.group, state: overlay });
    await loadState(machine, log.diskState);
    const times = new GroupTimes();
    const proposals = makeProposals(options, { machine, times });
    const watchers = new RunWatchers();
    const runEnded = (ended: RunEndedEffect): void => listener.runEnded(ended, reader);
    const heard = { ...listener, runEnded, ...heardInside(() => ({ backgroundJobs, calls })) };
    const told: EngineListener & Pick<GroupListener, "eventsMissed"> = watchers.before(heard);
    const engine: WorkflowEngine = new WorkflowEngine({
      ...options,
      guard: options.guard ?? noGuard,
      state: overlay,
      runs: activeRunsOf(() => host),
      proposals,
      times,
      client: options.client ?? noClient,
      streams: () => calls.streams,
      knowsWorkflow: (...wanted) => isRegistered(options, host.machine, wanted),
      listener: told,
      steps: stepDependencies(options, { host: () => host, door: () => group.steps }),
    });
    const host: StateHost = new StateHost({
      ...options,
      machine,
      overlay,
      proposals,
      scheduler: options.housekeeping,
      listener: stateListener(engine, () => ({ missed, calls, backgroundJobs })),
      leaderKnown: (known) => {
        engine.assigned?.ledBy(known);
        listener.leaderChanged({ ...known, leaderNodeId: nodeIdOf(known.leaderReplicaId) });
      },
    });
    const reader: RunReader = new RunReader({
      group: log.group,
      host,
      runStatus: engine.runStatus,
      leaderNodeId: () => nodeIdOf(host.leaderReplicaId),
    });
    const missed: MissedEnds = new MissedEnds({ host, reader, listener: told });
    const calls: GroupCalls = new GroupCalls({
      ...options,
      guard: options.guard ?? noGuard,
      host,
      proposals,
      reader,
      engine,
      historyLimits: settings.historyLimits,
      payloadBytesMax: settings.payloadBytesMax,
      link: options.link ?? null,
    });
    watchers.add(calls);
    const backgroundJobs: BackgroundJobs = new BackgroundJobs({
      ...options,
      state: overlay,
      machine: () => host.machine,
      proposals,
      machineTimeNow: () => log.machineTimeNow(),
      term: () => host.dispatchTerm,
      onError: options.onFatal,
    });
    const seen = { calls, watchers, reader, times };
    const parts = { ...seen, engine, host, proposals, backgroundJobs, scheduler, log };
    const group: WorkflowGroup = new WorkflowGroup(parts);
    group.#opened = host.open().then(() => backgroundJobs.start());
    return group;
  }

  /** Resolves when all that an earlier life had applied is applied, and runs go on; or when the group is stopped. */
  get opened(): Promise<void> {
    return this.#opened;
  }

  /** Takes what other nodes say of steps. */
  readonly steps: StepDoor = {
    assigned: async (payload) => {
      await Promise.resolve();
      const { assigned } = this.#engine;
      invariant(assigned !== null, "a node that is alone is given no steps");
      return assigned.assigned(payload);
    },
    reported: (payload) => {
      this.#engine.reported(decodeStepReports(payload));
      return Promise.resolve(NOTHING_TO_SAY);
    },
    nodeLost: (replicaId) => {
      this.#engine.nodeLost(replicaId);
    },
  };

  /** Runs that have not ended. */
  get activeRuns(): number {
    return this.#host.machine.activeRunCount;
  }

  /** Attempts of steps that this node carries out for other leaders, with those that are over and still remembered. */
  get assignedAttempts(): number {
    return this.#engine.assigned?.remembered ?? 0;
  }

  /** Bytes of commands on their way to the log. */
  get inFlightBytes(): number {
    return this.#log.inFlightBytes;
  }

  /** Runs whose functions are in memory. */
  get residentRuns(): number {
    return this.#engine.residentRuns;
  }

  /** Whether functions of steps are under way here, or outcomes of theirs on their way to the log. */
  get isAtWork(): boolean {
    return this.#engine.isAtWork;
  }

  /** What the active runs wait for, as far as they are in memory: at most `max` of them. */
  waitingRuns(max: number): WaitingRun[] {
    const runs = [...this.#host.machine.activeRuns()].slice(0, max);
    const { runStatus } = this.#engine;
    return runs.map((run) => ({
      workflowId: run.workflowId,
      waitingFor: runStatus.waitingFor(run),
      standstill: runStatus.standstill(run),
      keys: runStatus.pendingKeys(run),
    }));
  }

  /** Everything through this index is applied. */
  get appliedIndex(): number {
    return this.#host.appliedIndex;
  }

  /** Whether this node leads the group and has applied everything before its term. */
  get leads(): boolean {
    return this.#host.dispatchTerm !== null;
  }

  /** The replica that leads, as far as this node knows; 0 when it knows none. */
  get leaderReplicaId(): number {
    return this.#host.leaderReplicaId;
  }

  /** The nodes of the group. */
  members(): Members {
    return this.#host.machine.members();
  }

  /** What a member has published that it can run; undefined when it has not. */
  published(nodeId: string): Published | undefined {
    return this.#host.machine.published(nodeId);
  }

  /** Definitions that active runs were started with. */
  workflowsInUse(): Iterable<WorkflowInUse> {
    return this.#host.machine.workflowsInUse();
  }

  /** The log clock, in ms. */
  machineTimeNow(): number {
    return this.#log.machineTimeNow();
  }

  /** All members know commands up to this level: no other ones are proposed. */
  knownToAll(commandLevel: number): void {
    this.#proposals.knownToAll(commandLevel);
    this.#backgroundJobs.schedules.check();
  }

  /** Proposes a change of the members; null when this node does not lead, or not for long enough. */
  proposeMember(command: MemberChange): Promise<MemberResult | null> {
    const { dispatchTerm: term } = this.#host;
    if (term === null) return Promise.resolve(null);
    return new Promise((resolve) => {
      const owner: ProposalOwner = {
        proposalSettled: (outcome) => {
          const result = outcome.type === "committed" ? outcome.result : null;
          resolve(result?.type === "member" ? result : null);
        },
      };
      const encoded = encodeCommand(command);
      this.#proposals.propose({ command: encoded, term, source: "engine", owner });
    });
  }

  /** Takes a call that another node has carried here, and says what became of it. @throws {MalformedBytesError} when it is none. */
  accept(command: Uint8Array): Promise<Forwarded> {
    return this.calls.accept(command);
  }

  /** Answers a question of another node. @throws {MalformedBytesError} when it is none. */
  answer(question: Uint8Array): Promise<Uint8Array> {
    return this.calls.asks.answer(question);
  }

  /** A definition was added to the registry: its runs go on. */
  definitionAdded({ name, version }: Pick<AnyWorkflow, "name" | "version">): void {
    this.#engine.definitionAdded(name, version);
    this.#backgroundJobs.starts.definitionAdded();
  }

  /** Starts no step any more; resolves when those in flight are done and applied, at the latest after `drainMs`. */
  drain(drainMs: number): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        this.#scheduler.clearTimeout(timer);
        resolve();
      };
      const timer: TimerHandle = this.#scheduler.setTimeout(done, drainMs);
      this.#engine.drain(done);
    });
  }

  /** Starts steps again after a drain. */
  goOn(): void {
    this.#engine.goOn();
  }

  /** Stops everything: calls reject and steps in flight are aborted with `reason`. Idempotent. */
  async stop(reason: Error): Promise<void> {
    this.calls.close(reason);
    const stopping = [this.#engine.stop(reason), this.#backgroundJobs.close(), this.#host.close()];
    this.#proposals.close();
    await Promise.all(stopping);
  }
}

const NOTHING_TO_SAY = new Uint8Array(0);

/** Takes what follows from the state; `others` are those who care when a snapshot has replaced it. */
function stateListener(
  engine: WorkflowEngine,
  others: () => {
    readonly missed: MissedEnds;
    readonly calls: GroupCalls;
    readonly backgroundJobs: BackgroundJobs;
  },
): StateListener {
  return {
    applied: (effects) => {
      engine.applied(effects);
      others().backgroundJobs.starts.look();
    },
    leads: (term) => {
      engine.leads(term);
      others().backgroundJobs.leads(term);
    },
    leadsNoMore: () => {
      engine.leadsNoMore();
      others().backgroundJobs.starts.end();
    },
    stateReplaced: () => {
      others().missed.replaced(engine.clear());
    },
    opened: () => {
      engine.load();
    },
    stateLoaded: () => {
      engine.load();
      const { missed, calls } = others();
      missed.loaded((run) => {
        calls.waits.forgotten(run);
      });
      calls.stateLoaded();
    },
  };
}

// Parts of a group that are made of its options.

/** Whether this node or another member has this version of a workflow. */
function isRegistered(
  { registry }: WorkflowGroupOptions,
  machine: Machine,
  [name, version]: readonly [name: string, version: number],
): boolean {
  if (registry.get(name, version) !== undefined) return true;
  return machine.members().members.some(({ nodeId }) => {
    return isPublished(machine.published(nodeId)?.workflows ?? [], { name, version });
  });
}

/** The active runs of the state as it is now, whatever machine has it. */
function activeRunsOf(host: () => StateHost): ActiveRunSource {
  return {
    activeRun: (workflowId) => host().machine.activeRun(workflowId),
    activeRuns: () => host().machine.activeRuns(),
  };
}

/** What steps on other nodes need; undefined when there are none. */
function stepDependencies(
  { stepLink, ids }: WorkflowGroupOptions,
  { host, door }: { readonly host: () => StateHost; readonly door: () => StepDoor },
): StepDependencies | undefined {
  if (stepLink === null || stepLink === undefined) return undefined;
  const isItself = (replicaId: number): boolean =>
    host().term !== null && host().leaderReplicaId === replicaId;
  return {
    link: linkWithItself(stepLink, isItself, door),
    life: ids.id16(),
    members: () => host().machine.members(),
    replicaId: () => host().leaderReplicaId,
    appliedIndex: () => host().appliedIndex,
    appliedThrough: (index) => host().appliedThrough(index),
  };
}

/** The proposals of a group, at the level that its members have. */
function makeProposals(
  options: WorkflowGroupOptions,
  { machine, times }: { readonly machine: Machine; readonly times: GroupTimes },
): Proposals {
  const { log, scheduler, commandLevels: levels, link = null } = options;
  const proposals = new Proposals({ log, scheduler, levels, times });
  const { members } = machine.members();
  // Until somebody says more. A node that is alone has nobody to ask.
  if (link !== null && members.length > 0) proposals.knownToAll(levelOfAll(members));
  return proposals;
}

/** Of a group that nobody has given a client for its steps. */
function noClient(): never {
  throw new RuntimeClosedError();
}

/** What nobody outside of the group cares for. */
type HeardInside = Pick<EngineListener, "outboxGrew" | "queueChanged" | "streamsGrew">;

/** Tells the parts of a group that do. */
function heardInside(
  parts: () => {
    readonly backgroundJobs: BackgroundJobs;
    readonly calls: Pick<GroupCalls, "streams">;
  },
): HeardInside {
  return {
    outboxGrew: () => {
      parts().backgroundJobs.checkOutbox();
    },
    queueChanged: (name) => {
      parts().backgroundJobs.starts.queueChanged(name);
    },
    streamsGrew: (run, names) => {
      parts().calls.streams.grew(run, names);
    },
  };
}
