/**
 * GroupCalls serves the calls on the runs of one group on this node: what is proposed (starts, signals, cancels,
 * terminates), what waits (run-waits.ts), and what is read.
 */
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
  RunEnding,
  RunTarget,
  SignalRequest,
  StartAnswer,
  StartedUpdate,
  StartRequest,
  StreamAnswer,
  StreamRequest,
  UpdateRequest,
  WaitBounds,
  WorkflowService,
} from "../../api/service.ts";
import {
  NoQuorumError,
  PromiseNotFoundError,
  UpdateNotFoundError,
  WaitTimeoutError,
  WorkflowNotFoundError,
} from "../../errors/index.ts";
import type { ActiveRun, CommandResult, RunEndedEffect } from "../../machine/effects.ts";
import type { Machine, RunView } from "../../machine/machine.ts";
import { NOTHING_SET } from "../../machine/queues.ts";
import {
  type CallCommand,
  encodeCommand,
  type Outcome,
  type RunStart,
} from "../../model/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import type { HistoryLimits } from "../../model/limits.ts";
import { queueRequests } from "../../model/queue-commands.ts";
import { REPLAY_RULES, REPLAY_RULES_LEVEL } from "../../model/replay-rules.ts";
import type { RunQuery } from "../../model/run-listing.ts";
import type { CountRequest } from "../../model/run-tally.ts";
import type { RunName } from "../../model/state-keys.ts";
import { ChurnSet } from "../../util/churn-map.ts";
import type { IdSource } from "../../util/ids.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { RunStatusReader } from "../cache/run-status.ts";
import type { StateHost } from "../cache/state-host.ts";
import { isMadeBy, type NamedPromise, parsePromiseId } from "../execution/promises.ts";
import type { Registry } from "../execution/registry.ts";
import { firstSignal, signalRequestId } from "../execution/send-ids.ts";
import { type BoundedCall, type CallHandler, callWithin } from "./bounded-call.ts";
import {
  type CallOfRun,
  checkCallResult,
  foundRun,
  startAnswer,
  waitTimedOut,
} from "./call-answers.ts";
import { type ForkCallOptions, forkRun } from "./fork-calls.ts";
import type { Forwarded } from "./leader-link.ts";
import {
  acceptCall,
  type CallDependencies,
  ProposedCall,
  type ProposedCallOptions,
} from "./proposed-call.ts";
import { QueryCalls, type QueryCallsOptions } from "./query-calls.ts";
import type { RunReader } from "./run-reader.ts";
import { type FollowingDependencies, RunWaits, readEvents } from "./run-waits.ts";
import { StreamCalls } from "./stream-calls.ts";
import { UpdateCalls, UpdateGate, type UpdateGateOptions } from "./update-calls.ts";

/** What the calls stand on. */
interface GroupCallsOptions extends CallDependencies, QueryCallsOptions {
  readonly ids: IdSource;
  readonly historyLimits: HistoryLimits;
  readonly engine: QueryCallsOptions["engine"] & {
    retry(run: RunName): boolean;
    awaitsStep(run: ActiveRun, key: string): boolean;
    readonly runStatus: Pick<RunStatusReader, "standstill">;
  };
}

/** The calls of one group on this node. */
export class GroupCalls implements WorkflowService {
  /** Who waits for runs; to be told what happens to them. */
  readonly waits: RunWaits;
  /** Questions to functions of runs. */
  readonly asks: QueryCalls;
  /** Who waits for answers to updates. */
  readonly updates: UpdateCalls;
  /** What steps write while they work. */
  readonly streams: StreamCalls;
  readonly #gate: UpdateGate;
  readonly #options: GroupCallsOptions;
  readonly #calls = new ChurnSet<BoundedCall<never>>();
  /** Why nothing is served any more; null as long as it is. */
  #closed: Error | null = null;

  constructor(options: GroupCallsOptions) {
    this.#options = options;
    this.waits = new RunWaits(options);
    this.asks = new QueryCalls(options);
    this.updates = new UpdateCalls(options);
    this.streams = new StreamCalls({
      ...this.#frame,
      propose: (...given) => this.#propose(...given),
    });
    const ask: UpdateGateOptions["ask"] = (...given) => this.asks.ask(...given);
    this.#gate = new UpdateGate({ ...options, ask });
  }

  start(request: StartRequest, bounds: CallBounds): Promise<StartAnswer> {
    return startRun(request, bounds, this.#within(bounds));
  }

  fork(target: RunTarget, request: ForkRequest, bounds: CallBounds): Promise<RunName> {
    return forkRun({ ...request, target }, bounds, this.#within(bounds));
  }

  signal(target: RunTarget, request: SignalRequest, bounds: CallBounds): Promise<void> {
    const { ids, historyLimits } = this.#options;
    const { name, payload, signalId } = request;
    const requestId = signalId === null ? ids.id16() : signalRequestId(signalId);
    const keepId = signalId !== null;
    return this.#callRun(
      { type: "Signal", ...target, requestId, name, payload, ...historyLimits, keepId },
      { name: `signal ${JSON.stringify(name)}`, target, needsRunning: true },
      bounds,
    );
  }

  cancel(target: RunTarget, reason: string, bounds: CallBounds): Promise<void> {
    return this.#ask({ type: "Cancel", ...target, requestId: this.#newId(), reason }, bounds);
  }

  terminate(target: RunTarget, reason: string, bounds: CallBounds): Promise<void> {
    return this.#ask({ type: "Terminate", ...target, requestId: this.#newId(), reason }, bounds);
  }

  pause(target: RunTarget, reason: string, bounds: CallBounds): Promise<void> {
    return this.#ask({ type: "Pause", ...target, requestId: this.#newId(), reason }, bounds);
  }

  resume(target: RunTarget, bounds: CallBounds): Promise<void> {
    return this.#ask({ type: "Resume", ...target, requestId: this.#newId(), reason: "" }, bounds);
  }

  async ending(target: RunTarget, bounds: WaitBounds): Promise<RunEnding> {
    return this.#call<RunEnding>(bounds, (call) => {
      let wait = target.runNumber === null ? null : this.waits.awaitEnd(target, call);
      if (wait === null) {
        // The newest run of an id, or one that is not known here yet: only a majority can tell.
        this.#whenCaughtUp(call, () => {
          wait = this.waits.awaitEnd(target, call);
          if (wait === null) call.reject(new WorkflowNotFoundError(target));
        });
      }
      return {
        timedOut: () => waitTimedOut(target, bounds.timeoutMs ?? 0, this.#options),
        over: () => {
          if (wait !== null) this.waits.awaitEndNoMore(wait);
        },
      };
    });
  }

  query(target: RunTarget, request: QueryRequest, bounds: CallBounds): Promise<Uint8Array> {
    return this.#bounded(bounds, () => this.asks.query(target, request, bounds.timeoutMs));
  }

  async startUpdate(
    target: RunTarget,
    request: UpdateRequest,
    bounds: CallBounds,
  ): Promise<StartedUpdate> {
    const { ids, historyLimits } = this.#options;
    const { name, input: payload } = request;
    const updateId = request.updateId ?? Buffer.from(ids.id16()).toString("hex");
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
        // Only a majority can tell that there is none.
        this.#whenCaughtUp(call, () => {
          if (!this.updates.await(awaited, call)) call.reject(new UpdateNotFoundError(awaited));
        });
      }
      return {
        timedOut: () => new WaitTimeoutError({ workflowId, timeoutMs: bounds.timeoutMs ?? 0 }),
        over: () => {
          this.updates.awaitNoMore(awaited, call);
        },
      };
    });
  }

  settlePromise(promiseId: string, outcome: Outcome, bounds: CallBounds): Promise<void> {
    return settlePromise({ promiseId, outcome }, bounds, this.#within(bounds));
  }

  setQueue(change: QueueChange, bounds: CallBounds): Promise<void> {
    return setQueue(change, this.#options.ids, (options) => this.#propose(bounds, options));
  }

  describeQueue(name: string, bounds: CallBounds): Promise<DescribedQueue> {
    return this.#caughtUp(bounds).then(() => describedQueue(name, this.#options));
  }

  describe(target: RunTarget, bounds: CallBounds & { isLocal: boolean }): Promise<DescribedRun> {
    const { reader, host } = this.#options;
    return this.#bounded(bounds, async () => {
      await (bounds.isLocal ? host.loaded() : host.caughtUp());
      return reader.describe(this.#find(target));
    });
  }

  async retry(target: RunTarget, bounds: CallBounds): Promise<void> {
    await this.#caughtUp(bounds);
    if (!this.#options.engine.retry(this.#find(target))) return;
    const requestId = this.#newId();
    await this.#ask({ type: "Resume", ...target, requestId, reason: "", onlySteps: true }, bounds);
  }

  events(target: RunTarget, request: EventsRequest, bounds: CallBounds): Promise<EventsAnswer> {
    return readEvents(target, { ...request, bounds }, { ...this.#frame, waits: this.waits });
  }

  stream(target: RunTarget, request: StreamRequest, bounds: CallBounds): Promise<StreamAnswer> {
    return this.streams.answer(target, request, bounds);
  }

  list(request: RunQuery, bounds: CallBounds): Promise<ListAnswer> {
    return this.#read(bounds, (reader) => reader.list(request));
  }

  count(request: CountRequest, bounds: CallBounds): Promise<ReadonlyMap<string, number>> {
    return this.#read(bounds, (reader, isOver) => reader.count(request, isOver));
  }

  countNeedsLook(bounds: CallBounds): Promise<LookCounts> {
    return this.#read(bounds, (reader) => reader.countNeedsLook());
  }

  now(): number {
    return this.#options.log.machineTimeNow();
  }

  workflowOf(target: RunTarget): { name: string; version: number } | undefined {
    const run = this.#options.host.machine.meantRun(target);
    return run === undefined ? undefined : { name: run.workflowName, version: run.workflowVersion };
  }

  /**
   * Takes a call that another node carried here, and tells what became of it.
   *
   * @throws {MalformedBytesError} when it is none.
   */
  accept(command: Uint8Array): Promise<Forwarded> {
    return acceptCall(command, this.#options, this.#gate);
  }

  /** An event was appended to the history of a run that goes on. */
  eventAppended(run: RunName, event: RunEvent): void {
    this.updates.eventAppended(event);
    this.waits.eventAppended(run);
  }

  /** A run has ended and the state says so. */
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

  /** Rejects whatever is under way, and whatever comes. */
  close(reason: Error): void {
    this.#closed ??= reason;
    for (const call of this.#calls) call.reject(reason);
    this.asks.close();
  }

  // ---- inside

  /** What calls with files of their own stand on. */
  #within(bounds: CallBounds): StartCallOptions & ForkCallOptions & PromiseCallOptions {
    return {
      ...this.#options,
      propose: (left, options) => this.#propose(left, options),
      ended: (run, left) => this.ending(run, left),
      caughtUp: () => this.#caughtUp(bounds),
      callRun: (...call) => this.#callRun(...call),
    };
  }

  /** What reads that wait stand on. */
  get #frame(): FollowingDependencies & GroupCallsOptions {
    return {
      ...this.#options,
      call: (...given) => this.#call(...given),
      bounded: (...given) => this.#bounded(...given),
    };
  }

  #newId(): Uint8Array {
    return this.#options.ids.id16();
  }

  /** A call that has no effect on a run that has ended. */
  #ask(command: CallCommand, bounds: CallBounds): Promise<void> {
    const called = { name: command.type.toLowerCase(), target: command, needsRunning: false };
    return this.#callRun(command, called, bounds);
  }

  #callRun(
    command: CallCommand,
    called: Omit<CallOfRun, "limits">,
    bounds: CallBounds,
  ): Promise<void> {
    const { host, historyLimits } = this.#options;
    return this.#propose<void>(bounds, {
      encode: (knownLevel) => encodeCall(command, knownLevel),
      request: command,
      accept: command.type === "Update" ? (encoded) => this.accept(encoded) : undefined,
      name: `${called.name} of ${JSON.stringify(command.workflowId)}`,
      answer: (result) => {
        checkCallResult({ ...called, limits: historyLimits }, result, host.machine);
      },
    });
  }

  #propose<T>(
    bounds: WaitBounds,
    options: Omit<ProposedCallOptions<T>, "call" | "frame">,
  ): Promise<T> {
    return this.#call<T>(bounds, (call) => {
      const proposed = new ProposedCall<T>({ ...options, call, frame: this.#options });
      proposed.begin();
      return proposed;
    });
  }

  async #call<T>(bounds: WaitBounds, begin: (call: BoundedCall<T>) => CallHandler): Promise<T> {
    if (this.#closed !== null) throw this.#closed;
    const { scheduler } = this.#options;
    return callWithin<T>(bounds, { scheduler, calls: this.#calls, begin });
  }

  /** Work within a call's bounds. */
  #bounded<T>(bounds: CallBounds, work: () => Promise<T>): Promise<T> {
    const { group } = this.#options.log;
    return this.#call<T>(bounds, (call) => {
      work().then(
        (answer) => {
          call.resolve(answer);
        },
        (error: unknown) => {
          call.reject(error);
        },
      );
      // It may also have been answered by a majority, and this node be behind with what it has to read or to apply.
      const found = "did not answer on this node within callTimeout";
      return { timedOut: () => new NoQuorumError({ group, found }), over: () => {} };
    });
  }

  #read<T>(bounds: CallBounds, read: ReadRuns<T>): Promise<T> {
    return readCaughtUp(this.#options, read, (work) => this.#bounded(bounds, work));
  }

  /** Everything acknowledged before the call is applied here. @throws {NoQuorumError} */
  #caughtUp(bounds: CallBounds): Promise<void> {
    return this.#bounded(bounds, () => this.#options.host.caughtUp());
  }

  #whenCaughtUp(call: BoundedCall<never>, then: () => void): void {
    const { host } = this.#options;
    const done = host.caughtUp().then(() => {
      if (!call.isOver) then();
    });
    // A row that cannot be read is told to whoever asked for it.
    done.catch((error: unknown) => {
      call.reject(error);
    });
  }

  #find(target: RunTarget): RunView {
    return foundRun(this.#options.host.machine, target);
  }
}

// Starts of runs, as calls: proposed once, or again when the run that was there is about to end and cannot take their signal.

/** What a start needs of the calls of its group. */
interface StartCallOptions {
  readonly ids: IdSource;
  readonly host: StateHost;
  readonly historyLimits: HistoryLimits;
  readonly scheduler: Scheduler;
  readonly propose: (
    bounds: CallBounds,
    options: Omit<ProposedCallOptions<CommandResult>, "call" | "frame">,
  ) => Promise<CommandResult>;
  /** Resolves when a run has ended. */
  readonly ended: (run: RunName, bounds: CallBounds) => Promise<unknown>;
}

/** Starts a run, or finds one. */
async function startRun(
  request: StartRequest,
  bounds: CallBounds,
  options: StartCallOptions,
): Promise<StartAnswer> {
  const { ids, host, historyLimits: limits, scheduler, propose, ended } = options;
  const { workflowId } = request;
  const requestId = ids.id16();
  const given = { ...request, ...limits, runId: ids.id16(), requestId };
  const command = { type: "RunStart", ...given, signal: firstSignal(request) } as const;
  const start = (left: CallBounds): Promise<CommandResult> =>
    propose(left, {
      encode: (knownLevel) => encodeStart(command, knownLevel),
      request: { type: "RunStart", workflowId, requestId },
      name: `start of ${JSON.stringify(request.workflowId)}`,
      answer: (result) => result,
    });
  const result =
    request.signal === undefined
      ? await start(bounds)
      : await startAndSignal({ workflowId, bounds, scheduler, start, ended });
  return startAnswer(request, result, { machine: host.machine, limits });
}

// Signalled starts bring a run its first signal. A run that is found may be about to end and take none any more: then the same start is made
// again when it has ended, and begins the next one.

/** What a start is made with. */
interface SignalledStartOptions {
  readonly workflowId: string;
  readonly bounds: CallBounds;
  readonly scheduler: Scheduler;
  /** Makes the start, each time with the same request id. */
  readonly start: (bounds: CallBounds) => Promise<CommandResult>;
  /** Resolves when a run has ended. */
  readonly ended: (run: RunName, bounds: CallBounds) => Promise<unknown>;
}

/** What became of the start: `closing` only when the run has not ended in time. */
async function startAndSignal(options: SignalledStartOptions): Promise<CommandResult> {
  const { workflowId, bounds, scheduler, start, ended } = options;
  const until = scheduler.now() + bounds.timeoutMs;
  const left = (): CallBounds => ({
    ...bounds,
    timeoutMs: Math.max(0, until - scheduler.now()),
  });
  for (;;) {
    const result = await start(left());
    if (result.type !== "start" || result.outcome !== "closing") return result;
    try {
      await ended({ workflowId, runNumber: result.runNumber }, left());
    } catch (error) {
      if (error instanceof WaitTimeoutError) return result;
      throw error;
    }
  }
}

// Settlements of promises, as calls from outside.

/** What a settlement needs of the calls of its group. */
interface PromiseCallOptions {
  readonly scheduler: Scheduler;
  readonly host: StateHost;
  readonly ids: IdSource;
  /** Resolves when everything acknowledged before is applied here. */
  readonly caughtUp: () => Promise<void>;
  readonly callRun: (
    command: CallCommand,
    called: Omit<CallOfRun, "limits">,
    bounds: CallBounds,
  ) => Promise<void>;
}

/**
 * Settles a promise.
 *
 * @throws {InvalidArgumentError} @throws {PromiseNotFoundError} @throws {PromiseSettledError} @throws {RunEndedError}
 */
async function settlePromise(
  { promiseId, outcome }: { readonly promiseId: string; readonly outcome: Outcome },
  bounds: CallBounds,
  { scheduler, host, ids, caughtUp, callRun }: PromiseCallOptions,
): Promise<void> {
  const promise = parsePromiseId(promiseId, "the id of the promise");
  const from = scheduler.now();
  // This node may not know the run yet.
  if (!isPromiseKept(promise, host.machine)) await caughtUp();
  if (!isPromiseKept(promise, host.machine)) throw new PromiseNotFoundError();
  const { key, workflowId, runNumber } = promise;
  const target = { workflowId, runNumber };
  await callRun(
    { type: "PromiseSettled", ...target, requestId: ids.id16(), key, outcome },
    { name: `settlement of ${key}`, target, needsRunning: true, promiseKey: key },
    { ...bounds, timeoutMs: bounds.timeoutMs - (scheduler.now() - from) },
  );
}

// Calls about queues: what is set of one, and how it stands.

/** Keys that a description has at most. */
const KEYS_MAX = 100;

/** Changes a queue. */
async function setQueue(
  change: QueueChange,
  ids: IdSource,
  propose: (
    options: Omit<ProposedCallOptions<CommandResult>, "call" | "frame">,
  ) => Promise<CommandResult>,
): Promise<void> {
  const requestId = ids.id16();
  const command = { type: "QueueSet", requestId, ...change } as const;
  await propose({
    // There is nothing in it that a call could do without.
    encode: () => encodeCommand(command),
    request: { type: "QueueSet", workflowId: queueRequests(change.name), requestId },
    name: `change of queue ${JSON.stringify(change.name)}`,
    answer: (result) => result,
  });
}

/** How a queue stands in the state. */
function describedQueue(
  name: string,
  { host, registry }: { readonly host: StateHost; readonly registry: Registry },
): DescribedQueue {
  const view = host.machine.queues.get(name);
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

// Reads that show everything that was acknowledged before they were called.

/** Reads something of the runs. `isOver` says that nobody waits for it any more. */
type ReadRuns<T> = (reader: RunReader, isOver: () => boolean) => T | Promise<T>;

/** Reads once this node has applied what was acknowledged. `within` bounds the work. */
async function readCaughtUp<T>(
  { host, reader }: { readonly host: StateHost; readonly reader: RunReader },
  read: ReadRuns<T>,
  within: (work: () => Promise<T>) => Promise<T>,
): Promise<T> {
  let isOver = false;
  try {
    return await within(async () => {
      await host.caughtUp();
      return read(reader, () => isOver);
    });
  } finally {
    isOver = true;
  }
}

// Ids by which updates are known again, and promises are found.

/** The request id of an update. Names have no control characters, so it is no signal's. */
function updateRequestId({ name, updateId }: StartedUpdate): Uint8Array {
  return signalRequestId(`\u0000${name}\u0000${updateId}`);
}

/** True when the run that has made a promise is kept, whether or not it has ended. */
function isPromiseKept(promise: NamedPromise, machine: Machine): boolean {
  const run = machine.findRun(promise.workflowId, promise.runNumber);
  return run !== undefined && isMadeBy(promise, run.runId);
}

// Encodes calls for members that know commands up to a level: what they do not know is left out where the call can do without.

/** The bytes of a start. */
function encodeStart(start: Omit<RunStart, "rules">, knownLevel: number): Uint8Array {
  if (knownLevel >= REPLAY_RULES_LEVEL) return encodeCommand({ ...start, rules: REPLAY_RULES });
  return encodeCommand({ ...start, searchable: undefined });
}

/** The bytes of any other call. Members of version 0.1 know the id of a signal for the dedupe window. */
function encodeCall(command: CallCommand, knownLevel: number): Uint8Array {
  if (knownLevel >= 2) return encodeCommand(command);
  return encodeCommand(inLevel1(command));
}

function inLevel1<C extends CallCommand>(command: C): C {
  return { ...command, keepId: undefined, workflowName: undefined, follow: undefined };
}
