/**
 * GroupCalls serves the calls on one group's runs on this node: proposals (starts, signals, cancels, terminates, promise settlements,
 * queue changes), waits (run-waits.ts) and reads.
 */

import type { DueHandler } from "../../api/cluster.ts";
import type { LookCounts } from "../../api/description.ts";
import type {
  CallBounds,
  DescribedQueue,
  DescribedRun,
  EventsAnswer,
  EventsRequest,
  ForkRequest,
  ListAnswer,
  QueryRequest,
  QueueChange,
  ReadBounds,
  RunEnding,
  RunTarget,
  SignalRequest,
  StartAnswer,
  StartedUpdate,
  StartRequest,
  StepRequest,
  StreamAnswer,
  StreamRequest,
  UpdateRequest,
  WaitBounds,
  WorkflowService,
} from "../../api/service.ts";
import {
  NoQuorumError,
  ReadTimeoutError,
  UpdateNotFoundError,
  WaitTimeoutError,
  WorkflowNotFoundError,
} from "../../errors/index.ts";
import type { ActiveRun, CommandResult, RunEndedEffect } from "../../machine/effects.ts";
import type { Machine, RunView } from "../../machine/machine.ts";
import { NOTHING_SET } from "../../machine/queues.ts";
import { LEVELS } from "../../model/base/levels.ts";
import type { HistoryLimits } from "../../model/base/limits.ts";
import { REPLAY_RULES, rulesAt } from "../../model/base/replay-rules.ts";
import {
  type CallCommand,
  type Command,
  encodeCommand,
  type Outcome,
  type RunFork,
  type RunStart,
} from "../../model/commands/command.ts";
import { COMMAND_LEVEL } from "../../model/commands/command-levels.ts";
import { queueRequests } from "../../model/commands/queue-commands.ts";
import type { RunEvent } from "../../model/history-event.ts";
import type { RunQuery } from "../../model/run-listing.ts";
import type { CountRequest } from "../../model/run-tally.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import { ChurnSet } from "../../util/churn-map.ts";
import type { IdSource } from "../../util/ids.ts";
import type { Logger } from "../../util/logger.ts";
import type { ApplyLoop } from "../apply/apply-loop.ts";
import type { RunStatusReader } from "../cache/run-status.ts";
import {
  firstSignal,
  firstUpdate,
  signalRequestId,
  updateRequestId,
} from "../execution/context/send-ids.ts";
import type { Registry } from "../execution/registry.ts";
import { activeTracing, type Tracing } from "../execution/tracing.ts";
import {
  type BoundedCall,
  type BoundedCalls,
  type CallHandler,
  callWithin,
} from "./bounded-call.ts";
import {
  type CallOfRun,
  checkCallResult,
  foundRun,
  isTargetWorkflow,
  startAnswer,
  waitTimedOut,
} from "./call-answers.ts";
import { settleDeadLetters } from "./dead-letters.ts";
import {
  type Deletion,
  deleteRuns,
  dismissRun,
  dropHandlers,
  heldHandlers,
} from "./delete-calls.ts";
import {
  childFork,
  type ForkCallOptions,
  type ForkRepeats,
  forkRun,
  type PendingFork,
  previewFork,
} from "./fork-calls.ts";
import type { Forwarded } from "./leader-link.ts";
import { MessageVerdicts } from "./message-verdicts.ts";
import { type PromiseCallOptions, settlePromise } from "./promise-calls.ts";
import {
  type Accept,
  acceptCall,
  type CallDependencies,
  ProposedCall,
  type ProposedCallOptions,
} from "./proposed-call.ts";
import { QueryCalls, type QueryCallsOptions } from "./query-calls.ts";
import type { EventVisitor, RunReader } from "./run-reader.ts";
import { type FollowingDependencies, RunWaits, readEvents } from "./run-waits.ts";
import { type StartWaitOptions, startOrJoin, wantsLiveRun } from "./start-waits.ts";
import { refuseIfParked, settleStep } from "./step-calls.ts";
import { StreamCalls } from "./stream-calls.ts";
import { UnhandledCalls } from "./unhandled-calls.ts";
import { hasUpdate, UpdateCalls, UpdateGate, type UpdateGateOptions } from "./update-calls.ts";

interface GroupCallsOptions extends CallDependencies, QueryCallsOptions {
  readonly ids: IdSource;
  readonly logger: Logger;
  readonly historyLimits: HistoryLimits;
  /** How long a wait may take to find the first leader, in ms. @defaultValue 10 s */
  readonly callTimeoutMs?: number | undefined;
  readonly engine: QueryCallsOptions["engine"] & {
    retry(run: RunName): boolean;
    awaitsStep(run: ActiveRun, key: string): boolean;
    readonly runStatus: Pick<RunStatusReader, "blockingError" | "inspect" | "isGraph">;
  };
}

/** The calls of one group on this node. */
export class GroupCalls implements WorkflowService {
  /** Callers that wait for a run's end or next event. */
  readonly waits: RunWaits;
  /** Queries to the functions of runs. */
  readonly queries: QueryCalls;
  /** Callers that wait for the results of updates. */
  readonly updates: UpdateCalls;
  /** Writes and reads of the streams of steps. */
  readonly streams: StreamCalls;
  /** The leader's checks for messages that a run has not handled. */
  readonly unhandled: UnhandledCalls;
  readonly verdicts: MessageVerdicts;
  readonly #gate: UpdateGate;
  readonly #options: GroupCallsOptions;
  readonly #startOptions: StartCallOptions;
  readonly #inFlight: BoundedCalls;
  readonly #forks = new Set<PendingFork>();
  /** Error for all calls after `close`; null until then. */
  #closed: Error | null = null;

  constructor(options: GroupCallsOptions) {
    this.#options = options;
    this.#inFlight = { scheduler: options.scheduler, calls: new ChurnSet() };
    this.queries = new QueryCalls(options);
    this.#startOptions = {
      ...options,
      queries: this.queries,
      propose: (bounds, proposal) => this.#propose(bounds, proposal),
      acceptOf: (command) => this.#acceptOf(command),
      ended: (run, bounds) => this.ending(run, bounds),
    };
    this.waits = new RunWaits(options);
    this.verdicts = new MessageVerdicts(options, this.queries);
    this.unhandled = new UnhandledCalls(options, this.verdicts);
    this.updates = new UpdateCalls(options);
    this.streams = new StreamCalls({
      ...this.#readDependencies,
      propose: (...args) => this.#propose(...args),
    });
    const query: UpdateGateOptions["query"] = (...args) => this.queries.queryRun(...args);
    this.#gate = new UpdateGate({ ...options, query });
  }

  start(request: StartRequest, bounds: CallBounds): Promise<StartAnswer> {
    const tracing = activeTracing(this.#options.logger);
    if (tracing === null) return startRun(request, bounds, this.#startOptions);
    return this.#tracedStart(tracing, request, bounds);
  }

  fork(target: RunTarget, request: ForkRequest, bounds: CallBounds): Promise<RunName> {
    const end = (call: CallCommand, left: CallBounds): Promise<void> => this.#control(call, left);
    const options = {
      ...this.#callOptions(bounds),
      forks: this.#forks,
      engine: this.#options.engine,
      end,
    };
    return forkRun({ ...request, target }, bounds, options);
  }

  /** Returns what a fork would do again. */
  async previewFork(run: RunView, request: ForkRequest): Promise<ForkRepeats> {
    // This node knows that a fork is blocked once it has replayed it.
    if (run.status === "running") await this.#options.engine.runStatus.inspect(run);
    return previewFork(run, request, this.#options);
  }

  /** Builds the fork that resumes the newest run of a child; null if there is nothing to resume. */
  childFork(
    workflowId: string,
    afterFailure: ForkRequest["afterFailure"],
  ): Promise<RunFork | null> {
    return childFork(workflowId, afterFailure, this.#options);
  }

  signal(target: RunTarget, request: SignalRequest, bounds: CallBounds): Promise<void> {
    const { historyLimits } = this.#options;
    const { name, payload, signalId } = request;
    const requestId = signalId === null ? this.#requestId(bounds) : signalRequestId(signalId);
    const keepId = signalId !== null;
    return this.#callRun(
      { type: "Signal", ...target, requestId, name, payload, ...historyLimits, keepId },
      { name: `signal ${JSON.stringify(name)}`, target, needsRunning: true },
      bounds,
    );
  }

  /** Resolves when the state that a read with these bounds would see is on disk. */
  saved(bounds: ReadBounds): Promise<void> {
    return this.#read(bounds, () => this.#options.log.flushed());
  }

  cancel(target: RunTarget, reason: string, bounds: CallBounds): Promise<void> {
    return this.#control(
      { type: "Cancel", ...target, requestId: this.#requestId(bounds), reason },
      bounds,
    );
  }

  terminate(target: RunTarget, reason: string, bounds: CallBounds): Promise<void> {
    return this.#control(
      { type: "Terminate", ...target, requestId: this.#requestId(bounds), reason },
      bounds,
    );
  }

  pause(target: RunTarget, reason: string, bounds: CallBounds): Promise<void> {
    return this.#control(
      { type: "Pause", ...target, requestId: this.#requestId(bounds), reason },
      bounds,
    );
  }

  resume(target: RunTarget, bounds: CallBounds): Promise<void> {
    return this.#control(
      { type: "Resume", ...target, requestId: this.#requestId(bounds), reason: "" },
      bounds,
    );
  }

  delete(
    target: RunTarget,
    children: boolean,
    bounds: CallBounds,
    last?: Deletion["last"],
  ): Promise<void> {
    return deleteRuns({ target, children, last }, bounds, this.#callOptions(bounds));
  }

  dropHandlers(workflowId: string | null, bounds: CallBounds): Promise<number> {
    return dropHandlers(workflowId, bounds, this.#callOptions(bounds));
  }

  async dueHandlers(bounds: CallBounds): Promise<DueHandler[]> {
    await this.#caughtUp(bounds);
    return (await heldHandlers(this.#options.applyLoop)).map(({ runId: _id, ...due }) => due);
  }

  dismiss(target: RunTarget, reason: string, bounds: CallBounds, keepDebts = false): Promise<void> {
    return dismissRun({ target, reason, keepDebts }, bounds, this.#callOptions(bounds));
  }

  ending(target: RunTarget, bounds: WaitBounds): Promise<RunEnding> {
    return this.#call<RunEnding>(bounds, (call) => {
      let wait = target.runNumber === null ? null : this.waits.awaitEnd(target, call);
      if (wait === null) {
        // For the newest run of an id, or one not known here yet, this node must catch up with the majority first.
        this.#whenCaughtUp(call, () => {
          wait = this.waits.awaitEnd(target, call);
          if (wait === null) call.reject(new WorkflowNotFoundError(target));
        });
      }
      return {
        timedOut: () => waitTimedOut(target, bounds.timeoutMs ?? 0, this.#options),
        ended: () => {
          if (wait !== null) this.waits.awaitEndNoMore(wait);
        },
      };
    });
  }

  query(target: RunTarget, request: QueryRequest, bounds: ReadBounds): Promise<Uint8Array> {
    return this.#bounded(bounds, () => this.queries.query(target, request, bounds));
  }

  async startUpdate(
    target: RunTarget,
    request: UpdateRequest,
    bounds: CallBounds,
  ): Promise<StartedUpdate> {
    const { historyLimits } = this.#options;
    const { name, input: payload } = request;
    const updateId = request.updateId ?? Buffer.from(this.#requestId(bounds)).toString("hex");
    const requestId = updateRequestId({ name, updateId });
    const keepId = request.updateId !== null;
    const message = { requestId, name, payload, ...historyLimits, keepId };
    await this.#callRun(
      { type: "Update", ...target, ...message },
      { name: `update ${JSON.stringify(name)}`, target, needsRunning: true },
      bounds,
    );
    return { name, updateId };
  }

  updateOutcome(workflowId: string, update: StartedUpdate, bounds: WaitBounds): Promise<Outcome> {
    const awaited = { ...update, workflowId, requestId: updateRequestId(update) };
    return this.#call<Outcome>(bounds, (call) => {
      if (!this.updates.await(awaited, call)) {
        // Catch up with the majority before reporting that the update does not exist.
        this.#whenCaughtUp(call, () => {
          if (!this.updates.await(awaited, call)) call.reject(new UpdateNotFoundError(awaited));
        });
      }
      return {
        timedOut: () => new WaitTimeoutError({ workflowId, timeoutMs: bounds.timeoutMs ?? 0 }),
        ended: () => {
          this.updates.awaitNoMore(awaited, call);
        },
      };
    });
  }

  settlePromise(promiseId: string, outcome: Outcome, bounds: CallBounds): Promise<void> {
    return settlePromise({ promiseId, outcome }, bounds, this.#callOptions(bounds));
  }

  async setQueue(change: QueueChange, bounds: CallBounds): Promise<void> {
    const { name: queue, limits } = change;
    const before = describedQueue(queue, this.#options).limits;
    await setQueue(change, this.#requestId(bounds), (options) => this.#propose(bounds, options));
    const lifted = Object.keys(before ?? {}).filter((limit) => limits && !(limit in limits));
    if (lifted.length === 0) return;
    this.#options.logger.warn(
      { queue, lifted },
      "queue update lifted the limits that it did not name; its option merge keeps them",
    );
  }

  /** Ends the hold of a restored cluster. */
  async releaseCluster(bounds: CallBounds): Promise<void> {
    const command = encodeCommand({ type: "ClusterRelease", requestId: this.#options.ids.id16() });
    const name = "release of the cluster";
    await this.#propose(bounds, { encode: () => command, request: null, name, answer: () => null });
  }

  /** Stores the environment of the cluster; see EnvironmentSet. */
  async setEnvironment(environment: string, bounds: CallBounds): Promise<void> {
    const requestId = this.#options.ids.id16();
    const command = encodeCommand({ type: "EnvironmentSet", requestId, environment, holds: false });
    const name = "environment of the cluster";
    await this.#propose(bounds, { encode: () => command, request: null, name, answer: () => null });
  }

  async describeQueue(name: string, bounds: ReadBounds): Promise<DescribedQueue> {
    const runs = await this.#read(bounds, () => describedQueue(name, this.#options));
    return { ...runs, steps: (await this.queries.stepQueues(name, bounds))?.[0] ?? null };
  }

  /** Reads what the state machine has in memory. */
  readMachine<T>(bounds: ReadBounds, read: (machine: Machine) => T): Promise<T> {
    return this.#read(bounds, () => read(this.#options.applyLoop.machine));
  }

  async describe(
    target: RunTarget,
    bounds: ReadBounds,
    visit?: EventVisitor,
  ): Promise<DescribedRun> {
    const run = await this.#read(bounds, (reader) => reader.describe(this.#find(target), visit));
    return { ...run, pendingOperations: await this.queries.withWaits(run, bounds) };
  }

  async retry(...[target, children, bounds]: Parameters<WorkflowService["retry"]>): Promise<void> {
    const letters = { target, action: "retry", children } as const;
    if (children) return void (await settleDeadLetters(this, letters, bounds));
    await this.#caughtUp(bounds);
    const { engine, reader } = this.#options;
    const run = this.#find(target);
    const wasBlockedFork = reader.mismatchOf(run) !== null;
    const hasSteps = engine.retry(run);
    if (wasBlockedFork) await engine.runStatus.inspect(run);
    const mismatch = reader.mismatchOf(run);
    if (mismatch !== null) throw mismatch;
    if (!hasSteps) refuseIfParked(run, this.#options.applyLoop.machine);
    if (hasSteps) {
      const requestId = this.#requestId(bounds);
      await this.#control(
        { type: "Resume", ...target, requestId, reason: "", onlySteps: true },
        bounds,
      );
    }
    // The state may not have a dead letter yet, and this node may not have the graph.
    const isGraph = engine.runStatus.isGraph(run) || reader.statusSummary(run)?.deadLetters;
    if (!isGraph || run.status !== "running") return;
    if ((await engine.runStatus.inspect(run)).waitingFor === "blocked") return;
    await settleDeadLetters(this, letters, bounds);
  }

  settleStep(target: RunTarget, request: StepRequest, bounds: CallBounds): Promise<void> {
    return settleStep(target, request, bounds, { ...this.#options, ...this.#callOptions(bounds) });
  }

  events(target: RunTarget, request: EventsRequest, bounds: ReadBounds): Promise<EventsAnswer> {
    return readEvents(
      target,
      { ...request, bounds },
      { ...this.#readDependencies, waits: this.waits },
    );
  }

  stream(target: RunTarget, request: StreamRequest, bounds: ReadBounds): Promise<StreamAnswer> {
    return this.streams.answer(target, request, bounds);
  }

  list(request: RunQuery, bounds: ReadBounds): Promise<ListAnswer> {
    return this.#read(bounds, (reader, isOver) => reader.list(request, isOver), { isSearch: true });
  }

  count(request: CountRequest, bounds: ReadBounds): Promise<ReadonlyMap<string, number>> {
    return this.#read(bounds, (reader, isOver) => reader.count(request, isOver), {
      isSearch: true,
    });
  }

  countNeedsLook(bounds: ReadBounds): Promise<LookCounts> {
    return this.#read(bounds, (reader) => reader.countNeedsLook());
  }

  now(): number {
    return this.#options.log.machineTimeNow();
  }

  workflowOf(target: RunTarget): { name: string; version: number } | undefined {
    const run = this.#options.applyLoop.machine.targetRun(target);
    if (run === undefined || !isTargetWorkflow(run, target)) return undefined;
    return { name: run.workflowName, version: run.workflowVersion };
  }

  /**
   * Handles a call forwarded by another node and returns its result.
   * @throws {MalformedBytesError} when the bytes are not a call.
   */
  accept(command: Uint8Array): Promise<Forwarded> {
    return acceptCall(command, this.#options, { gate: this.#gate, unhandled: this.unhandled });
  }

  /** Called when an event is appended to the history of a run that continues. */
  eventAppended(run: RunName, event: RunEvent): void {
    if (event.command.type === "UpdateCompleted") this.updates.completed(event.command);
    this.waits.eventAppended(run);
  }

  /** Called once a run's end is in the state. */
  runEnded(ended: RunEndedEffect): void {
    this.waits.runEnded(ended);
    this.streams.runEnded(ended.run);
    this.updates.runEnded(ended);
  }

  /** The state was replaced by a snapshot. */
  stateLoaded(): void {
    this.waits.stateLoaded();
    this.streams.stateLoaded();
    this.updates.stateLoaded();
  }

  /** Rejects all calls in flight, and all later ones. */
  close(reason: Error): void {
    this.#closed ??= reason;
    for (const call of this.#inFlight.calls) call.reject(reason);
    this.queries.close();
  }

  // ---- private

  /** Dependencies of forks and promise settlements. */
  #callOptions(bounds: CallBounds): ForkCallOptions & PromiseCallOptions & CallDependencies {
    return {
      ...this.#options,
      ...this.#startOptions,
      caughtUp: () => this.#caughtUp(bounds),
      callRun: (...call) => this.#callRun(...call),
      check: (promise, outcome) =>
        this.#bounded(bounds, () =>
          this.queries.checkSettlement(promise, outcome, bounds.timeoutMs),
        ),
    };
  }

  /** Dependencies of reads that wait for more data. */
  get #readDependencies(): FollowingDependencies & GroupCallsOptions {
    return {
      ...this.#options,
      call: (...args) => this.#call(...args),
      bounded: (...args) => this.#bounded(...args),
    };
  }

  #tracedStart(tracing: Tracing, request: StartRequest, bounds: CallBounds): Promise<StartAnswer> {
    return tracing.clientStart(request, { nodeId: this.#options.nodeId }, (trace) =>
      startRun({ ...request, trace }, bounds, this.#startOptions),
    );
  }

  #requestId({ requestId }: CallBounds): Uint8Array {
    return requestId ?? this.#options.ids.id16();
  }

  /** Makes a call that succeeds without effect if the run has ended. */
  #control(command: CallCommand, bounds: CallBounds): Promise<void> {
    const called = { name: command.type.toLowerCase(), target: command, needsRunning: false };
    return this.#callRun(command, called, bounds);
  }

  #callRun(
    command: CallCommand,
    called: Omit<CallOfRun, "limits">,
    bounds: CallBounds,
  ): Promise<void> {
    const { applyLoop, historyLimits } = this.#options;
    return this.#propose<void>(bounds, {
      encode: (knownLevel) => encodeCall(command, knownLevel),
      request: command,
      acceptOf: () => this.#acceptOf(command),
      name: `${called.name} of ${JSON.stringify(command.workflowId)}`,
      answer: (result) => {
        checkCallResult({ ...called, limits: historyLimits }, result, applyLoop.machine);
      },
    });
  }

  /** Returns how this node takes its own call if it leads; undefined if the call is simply proposed. */
  #acceptOf(call: Command): Accept | undefined {
    return hasUpdate(call) || this.unhandled.concerns(call)
      ? (encoded) => this.accept(encoded)
      : undefined;
  }

  #propose<T>(bounds: WaitBounds, options: ProposedCallOptions<T>): Promise<T> {
    return this.#call<T>(bounds, (call) => {
      const proposed = new ProposedCall<T>(call, options, this.#options);
      proposed.start();
      return proposed;
    });
  }

  #call<T>(bounds: WaitBounds, start: (call: BoundedCall<T>) => CallHandler): Promise<T> {
    if (this.#closed !== null) return Promise.reject(this.#closed);
    return callWithin<T>(bounds, this.#inFlight, start);
  }

  /** Runs `work` within a call's bounds. A timeout blames the quorum, unless `late` returns another error. */
  #bounded<T>(bounds: CallBounds, work: () => Promise<T>, late?: () => Error | null): Promise<T> {
    const { applyLoop, log } = this.#options;
    const { group, database } = log;
    return this.#call<T>(bounds, (call) => {
      this.#untilFirstLeader(call, work).then(
        (answer) => {
          call.resolve(answer);
        },
        (error: unknown) => {
          call.reject(error);
        },
      );
      // A majority may have answered while this node was still reading or applying.
      const found = "did not respond on this node within callTimeout";
      const timedOut = (): Error =>
        late?.() ?? new NoQuorumError(applyLoop.hasSeenLeader ? { group, found, database } : log);
      return { timedOut, ended: () => {} };
    });
  }

  /** Repeats a read that finds no quorum, as long as this node has not seen its first leader. */
  #untilFirstLeader<T>(call: BoundedCall<never>, read: () => Promise<T>): Promise<T> {
    if (this.#options.applyLoop.hasSeenLeader) return read();
    return read().catch((error: unknown) => {
      if (call.isOver || !(error instanceof NoQuorumError)) throw error;
      return this.#untilFirstLeader(call, read);
    });
  }

  /** Reads with the consistency that the bounds request. `isOver` returns true once the caller has stopped waiting. */
  async #read<T>(
    bounds: ReadBounds,
    read: (reader: RunReader, isOver: () => boolean) => T | Promise<T>,
    { isSearch = false } = {},
  ): Promise<T> {
    const { applyLoop, reader } = this.#options;
    let [isSearching, isOver] = [false, false];
    const work = async (): Promise<T> => {
      await applyLoop.readable(bounds);
      isSearching = isSearch;
      return read(reader, () => isOver);
    };
    try {
      return await this.#bounded(bounds, work, () =>
        isSearching ? new ReadTimeoutError(bounds) : null,
      );
    } finally {
      isOver = true;
    }
  }

  /** Resolves when everything acknowledged before the call is applied here. @throws {NoQuorumError} */
  #caughtUp(bounds: CallBounds): Promise<void> {
    return this.#bounded(bounds, () => this.#options.applyLoop.caughtUp());
  }

  #whenCaughtUp(call: BoundedCall<never>, then: () => void): void {
    const { applyLoop, callTimeoutMs: timeoutMs = 10_000 } = this.#options;
    const caughtUp = applyLoop.hasSeenLeader
      ? applyLoop.caughtUp()
      : this.#caughtUp({ timeoutMs, abortSignal: undefined });
    const done = caughtUp.then(() => {
      if (!call.isOver) then();
    });
    // Errors, such as an unreadable row, go to the caller.
    done.catch((error: unknown) => {
      call.reject(error);
    });
  }

  #find(target: RunTarget): RunView {
    return foundRun(this.#options.applyLoop.machine, target);
  }
}

interface StartCallOptions extends StartWaitOptions {
  readonly ids: IdSource;
  readonly historyLimits: HistoryLimits;
  readonly propose: <T>(bounds: CallBounds, options: ProposedCallOptions<T>) => Promise<T>;
  readonly acceptOf: (call: Command) => Accept | undefined;
}

/** Starts a run, or finds the existing one. */
function startRun(
  request: TracedStart,
  bounds: CallBounds,
  options: StartCallOptions,
): Promise<StartAnswer> {
  const start = new StartCall(request, bounds, options);
  const mayJoin = (request.update ?? request.debounceMs) !== undefined;
  if (!mayJoin && !wantsLiveRun(start.request)) return options.propose(bounds, start);
  const propose = (command: RunStart, left: CallBounds): Promise<CommandResult> =>
    options.propose(left, {
      request: command,
      name: start.name,
      encode: (knownLevel) => encodeStart(command, knownLevel),
      acceptOf: () => options.acceptOf(command),
      answer: (result) => result,
    });
  return startOrJoin(start.request, bounds, propose, options).then((one) => start.answer(one));
}

type TracedStart = StartRequest & Pick<RunStart, "trace">;

/** The proposal of a start. Every attempt has the same request id. */
class StartCall implements ProposedCallOptions<StartAnswer> {
  readonly request: RunStart;
  readonly #input: StartRequest;
  readonly #options: StartCallOptions;

  constructor(input: TracedStart, bounds: CallBounds, options: StartCallOptions) {
    const { ids, historyLimits } = options;
    this.#input = input;
    this.#options = options;
    // No spread, which would allocate several times as much. The type ensures that no field is left out.
    this.request = {
      type: "RunStart",
      requestId: bounds.requestId ?? ids.id16(),
      runId: ids.id16(),
      workflowId: input.workflowId,
      workflowName: input.workflowName,
      workflowVersion: input.workflowVersion,
      input: input.input,
      ifRunning: input.ifRunning,
      ifClosed: input.ifClosed,
      runTimeoutMs: input.runTimeoutMs,
      startDelayMs: input.startDelayMs,
      attributes: input.attributes,
      searchable: input.searchable,
      memo: input.memo,
      metadata: input.metadata,
      onFailure: input.onFailure,
      retentionMs: input.retentionMs,
      signal: firstSignal(input),
      update: firstUpdate(input),
      place: input.place,
      debounceMs: input.debounceMs,
      debounceMaxMs: input.debounceMaxMs,
      debounceKey: input.debounceKey,
      trace: input.trace,
      historyEventsMax: historyLimits.historyEventsMax,
      historyBytesMax: historyLimits.historyBytesMax,
      rules: REPLAY_RULES,
    } satisfies RunStart & Record<keyof TracedStart, unknown>;
  }

  get name(): string {
    return `start of ${JSON.stringify(this.request.workflowId)}`;
  }

  encode(knownLevel: number): Uint8Array {
    return encodeStart(this.request, knownLevel);
  }

  answer(result: CommandResult): StartAnswer {
    const { applyLoop, historyLimits: limits } = this.#options;
    return startAnswer(this.#input, result, { machine: applyLoop.machine, limits });
  }
}

/** Maximum number of keys in a queue's description. */
const KEYS_MAX = 100;

/** Changes a queue. */
async function setQueue(
  change: QueueChange,
  requestId: Uint8Array,
  propose: (options: ProposedCallOptions<CommandResult>) => Promise<CommandResult>,
): Promise<void> {
  const command = { type: "QueueSet", requestId, ...change } as const;
  await propose({
    // No field can be left out for older members.
    encode: () => encodeCommand(command),
    request: { type: "QueueSet", workflowId: queueRequests(change.name), requestId },
    name: `change of queue ${JSON.stringify(change.name)}`,
    answer: (result) => result,
  });
}

/** Describes a queue from the state. */
function describedQueue(
  name: string,
  { applyLoop, registry }: { readonly applyLoop: ApplyLoop; readonly registry: Registry },
): Omit<DescribedQueue, "steps"> {
  const view = applyLoop.machine.queues.get(name);
  const { isPaused, limits } = view?.record ?? NOTHING_SET;
  const keys = view?.keys;
  return {
    isPaused,
    waiting: view?.waiting ?? 0,
    running: view?.running ?? 0,
    limits: limits ?? registry.limitsOf(name) ?? null,
    areLimitsSet: limits !== null,
    keys:
      (keys?.size ?? 0) > KEYS_MAX
        ? null
        : Array.from(keys ?? [], ([key, { waiting, running }]) => ({ key, waiting, running })),
  };
}

// Calls are encoded for the command level that all members support. Newer fields are left out where the call works without them.

/** Encodes a start. */
function encodeStart(start: RunStart, knownLevel: number): Uint8Array {
  if (knownLevel >= COMMAND_LEVEL) return encodeCommand(start);
  return encodeCommand({
    ...start,
    rules: rulesAt(knownLevel),
    searchable: knownLevel >= LEVELS.searchable ? start.searchable : undefined,
    trace: knownLevel >= LEVELS.trace ? start.trace : undefined,
    awaitsEnd: knownLevel >= LEVELS.endingRuns ? start.awaitsEnd : undefined,
  });
}

/** Encodes any other call. Members of version 0.1 remember a signal's id only for the dedupe window. */
function encodeCall(command: CallCommand, knownLevel: number): Uint8Array {
  if (knownLevel >= LEVELS.callTargets) return encodeCommand(command);
  return encodeCommand(inLevel1(command));
}

function inLevel1<C extends CallCommand>(command: C): C {
  return { ...command, keepId: undefined, workflowName: undefined, follow: undefined };
}
