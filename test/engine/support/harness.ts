/** One node over a FakeLog on virtual time, with the engine assembled as the runtime does it. */

import type { RunOf, StartArgs, StartOptions } from "../../../src/api/clients/run.ts";
import { RunHandle } from "../../../src/api/clients/run-handle.ts";
import type { StartRequest } from "../../../src/api/clients/service.ts";
import type { DebounceOptions } from "../../../src/api/clients/start-request.ts";
import {
  type AnyWorkflow,
  type InputOf,
  type OutputOf,
} from "../../../src/api/workflows/definition.ts";
import type { LeaderLink } from "../../../src/engine/calls/base/leader-link.ts";
import type { EngineSettings } from "../../../src/engine/engine.ts";
import type { RunGuard } from "../../../src/engine/execution/base/run-guard.ts";
import type { DeterminismMismatch } from "../../../src/engine/execution/checks/verification.ts";
import { Registry } from "../../../src/engine/execution/operations/registry.ts";
import { type GroupListener, WorkflowGroup } from "../../../src/engine/group.ts";
import { RuntimeClosedError } from "../../../src/errors/index.ts";
import { HISTORY_LIMITS, RETENTION } from "../../../src/model/base/limits.ts";
import { type Command, decodeCommand } from "../../../src/model/commands/command.ts";
import type { CommandLevels } from "../../../src/model/commands/command-levels.ts";
import { encodePayload } from "../../../src/model/values/payload-codec.ts";
import { decodeBatch } from "../../../src/model/wire/batch.ts";
import { type Logger, silentLogger } from "../../../src/util/base/logger.ts";
import { SeededIds } from "../../../src/util/bytes/ids.ts";
import { SeededRandom } from "../../../src/util/system/random.ts";
import { parseDuration } from "../../../src/util/text/duration.ts";
import { FakeDisk, FakeLog } from "../../support/nodes/fake-log.ts";
import { finish } from "../../support/nodes/log-node.ts";
import { VirtualScheduler } from "../../support/virtual-scheduler.ts";

export { type LogLine, recordingLogger } from "../../support/recording-logger.ts";

export interface HarnessOptions {
  readonly workflows: readonly AnyWorkflow[];
  readonly disk?: FakeDisk;
  readonly scheduler?: VirtualScheduler;
  readonly settings?: Partial<EngineSettings>;
  readonly logger?: Logger;
  /** Seed of the ids. @defaultValue a new one for each harness of the process */
  readonly idSeed?: number;
  /** Commit by hand. @defaultValue false */
  readonly manual?: boolean;
  /** Become leader at once. @defaultValue true */
  readonly lead?: boolean;
  /** Scheduler for background work. @defaultValue a separate scheduler that never runs */
  readonly housekeeping?: VirtualScheduler;
  readonly guard?: RunGuard;
  /** Link to leaders on other nodes. @defaultValue there are none */
  readonly link?: LeaderLink;
  /** The command levels of a node that simulates another version. */
  readonly commandLevels?: CommandLevels;
}

/** All commands of a node's log, in order. */
export function commandsOf(node: Harness): Command[] {
  return node.disk.entries
    .filter(({ bytes }) => bytes.length > 0)
    .flatMap(({ bytes }) => decodeBatch(bytes).commands)
    .map((command) => decodeCommand(command, { group: 1, index: 0 }));
}

function debounced({ wait, maxWait }: DebounceOptions): Partial<StartRequest> {
  const debounceMs = parseDuration(wait, "wait");
  return maxWait === undefined
    ? { debounceMs }
    : { debounceMs, debounceMaxMs: parseDuration(maxWait, "maxWait") };
}

let boots = 0;
let runs = 0;

export class Harness {
  readonly scheduler: VirtualScheduler;
  readonly disk: FakeDisk;
  readonly log: FakeLog;
  readonly registry: Registry;
  readonly group: WorkflowGroup;
  readonly events: string[];
  readonly blocked: Error[];
  readonly fatal: unknown[];
  readonly mismatches: DeterminismMismatch[];

  private constructor(
    parts: Pick<
      Harness,
      | "scheduler"
      | "disk"
      | "log"
      | "registry"
      | "group"
      | "events"
      | "blocked"
      | "fatal"
      | "mismatches"
    >,
  ) {
    this.scheduler = parts.scheduler;
    this.disk = parts.disk;
    this.log = parts.log;
    this.registry = parts.registry;
    this.group = parts.group;
    this.events = parts.events;
    this.blocked = parts.blocked;
    this.fatal = parts.fatal;
    this.mismatches = parts.mismatches;
  }

  static async open(options: HarnessOptions): Promise<Harness> {
    const scheduler = options.scheduler ?? new VirtualScheduler();
    const disk = options.disk ?? new FakeDisk();
    const log = new FakeLog(disk, scheduler);
    log.commitsAtOnce = options.manual !== true;
    boots += 1;
    const registry = new Registry();
    for (const workflow of options.workflows) registry.add(workflow);
    const events: string[] = [];
    const blocked: Error[] = [];
    const fatal: unknown[] = [];
    const mismatches: DeterminismMismatch[] = [];
    const listener: GroupListener = {
      runStarted: (run) => events.push(`started ${run.workflowId}`),
      checkpointSet: (_run, key) => events.push(key),
      stepFailed: () => {},
      eventsMissed: (since) => events.push(`missed since ${since}`),
      runEnded: ({ run, status }) => events.push(`${status} ${run.workflowId}`),
      runPaused: (run, reason) => events.push(`paused ${run.workflowId} ${reason}`),
      runResumed: (run) => events.push(`resumed ${run.workflowId}`),
      runBlocked: (_run, error) => blocked.push(error),
      determinismMismatch: (_run, mismatch) => mismatches.push(mismatch),
      leaderChanged: () => {},
      membersChanged: () => {},
    };
    const group = await WorkflowGroup.open({
      log,
      registry,
      scheduler,
      random: new SeededRandom(1),
      ids: new SeededIds(new SeededRandom(options.idSeed ?? boots)),
      nodeId: "node-1",
      nodeIdOf: (replicaId) => (replicaId === 1 ? "node-1" : null),
      retention: RETENTION,
      housekeeping: options.housekeeping ?? new VirtualScheduler(),
      guard: options.guard,
      logger: options.logger ?? silentLogger,
      settings: {
        nonDurableAwait: "error",
        foreignAwaitMs: 10_000,
        payloadBytesMax: 1_048_576,
        turnBudgetMs: 5,
        hydrationsMax: 8,
        replay: "onEviction",
        idleEvictionMs: 60_000,
        maxResidentRuns: 10_000,
        verifyDeterminism: "always",
        historyLimits: HISTORY_LIMITS,
        ...options.settings,
      },
      listener,
      inFlightBytesMax: 1_000_000,
      link: options.link,
      commandLevels: options.commandLevels,
      onFatal: (error) => fatal.push(error),
    });
    // Entries reported before the restart are delivered through the stream.
    if (disk.notifiedIndex > disk.appliedIndex) await finish(scheduler, group.opened);
    const harness = new Harness({
      scheduler,
      disk,
      log,
      registry,
      group,
      events,
      blocked,
      fatal,
      mismatches,
    });
    log.replay();
    if (options.lead !== false) log.lead();
    return harness;
  }

  /** Simulates a crash: nothing of the process runs afterwards. */
  async crash(): Promise<void> {
    this.log.closed = true;
    await this.group.stop(new RuntimeClosedError());
  }

  register(workflow: AnyWorkflow): void {
    this.group.definitionAdded(this.registry.add(workflow));
  }

  async start<W extends AnyWorkflow>(
    workflow: W,
    ...args: StartArgs<InputOf<W>, StartOptions>
  ): Promise<RunOf<W>> {
    const [input, options = {}] = args;
    const registered = this.registry.get(workflow.name, workflow.version);
    if (registered === undefined) throw new Error(`${workflow.name} is not registered`);
    // Like startRequest, but synchronous: tests commit by hand right after the proposal.
    const { startDelay, runTimeout } = options;
    const { ifRunning = "useExisting", ifClosed = "useExisting" } = options;
    const { queueKey: key = "", priority = 0, debounce } = options;
    const { queue } = registered;
    const request: StartRequest = {
      workflowId: options.workflowId ?? `run-${(runs += 1)}`,
      workflowName: workflow.name,
      workflowVersion: workflow.version,
      input: encodePayload(input, { field: "input", limitBytes: 1_048_576 }),
      ifRunning,
      ifClosed,
      ...(queue === null ? {} : { place: { queue: queue.name, key, priority } }),
      ...(debounce === undefined ? {} : debounced(debounce)),
      ...(startDelay === undefined ? {} : { startDelayMs: parseDuration(startDelay, "delay") }),
      ...(runTimeout === undefined ? {} : { runTimeoutMs: parseDuration(runTimeout, "timeout") }),
    };
    const answer = this.group.calls.start(request, { timeoutMs: 10_000, abortSignal: undefined });
    return this.get(workflow, request.workflowId, await this.wait(answer));
  }

  get<W extends AnyWorkflow>(
    workflow: W,
    workflowId: string,
    answer: { runNumber: number | null; started: boolean } = { runNumber: null, started: false },
  ): RunOf<W> {
    const frame = {
      service: this.group.calls,
      unwrapped: this.group.calls,
      callTimeoutMs: 10_000,
      payloadBytesMax: 1_048_576,
      definition: ({ name, version }: { name: string; version: number }) =>
        this.registry.get(name, version),
      again: (_workflow: unknown, input: unknown) =>
        Promise.resolve(
          input === undefined ? null : encodePayload(input, { field: "input", limitBytes: 1000 }),
        ),
    };
    const handle = new RunHandle(frame, { workflowId, ...answer, workflow });
    // The same object at run time, whatever its types.
    return handle as unknown as RunOf<W>;
  }

  /** Starts and waits for the result. */
  async run<W extends AnyWorkflow>(
    workflow: W,
    ...args: StartArgs<InputOf<W>, StartOptions>
  ): Promise<OutputOf<W>> {
    const handle = await this.start(workflow, ...args);
    return this.wait(handle.waitForCompletion());
  }

  /** Lets virtual time pass until a promise is settled. */
  async wait<T>(promise: Promise<T>, forMs?: number): Promise<T> {
    let isDone = false;
    const settled = (): void => {
      isDone = true;
    };
    void promise.then(settled, settled);
    const untilMs = this.scheduler.now() + (forMs ?? 30 * 86_400_000);
    const end = await this.scheduler.run({ until: () => isDone, untilMs });
    if (end !== "condition") throw new Error(`not settled at virtual time ${this.scheduler.now()}`);
    return promise;
  }

  /** Runs whatever is due within the next `ms`. */
  async advance(ms: number): Promise<void> {
    await this.scheduler.run({ untilMs: this.scheduler.now() + ms });
  }
}
