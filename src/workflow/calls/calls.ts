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
  UpdateNotFoundError,
  WaitTimeoutError,
  WorkflowNotFoundError,
} from "../../errors/index.ts";
import type { ActiveRun, RunEndedEffect } from "../../machine/effects.ts";
import type { RunView } from "../../machine/machine.ts";
import type { CallCommand, Outcome } from "../../model/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import type { HistoryLimits } from "../../model/limits.ts";
import type { RunQuery } from "../../model/run-listing.ts";
import type { CountRequest } from "../../model/run-tally.ts";
import type { RunName } from "../../model/state-keys.ts";
import { ChurnSet } from "../../util/churn-map.ts";
import type { IdSource } from "../../util/ids.ts";
import { signalRequestId } from "../execution/send-ids.ts";
import type { RunInsight } from "../residence/run-insight.ts";
import { acceptCall } from "./accepted-call.ts";
import { AskCalls, type AskCallsOptions } from "./ask-calls.ts";
import { type BoundedCall, type CallHandler, callWithin } from "./bounded-call.ts";
import { type CallOfRun, checkCallResult, foundRun, waitTimedOut } from "./call-answers.ts";
import { updateRequestId } from "./call-ids.ts";
import { type ReadRuns, readCaughtUp } from "./caught-up.ts";
import { type FollowingFrame, readEvents } from "./event-calls.ts";
import { type ForkCallOptions, forkRun } from "./fork-calls.ts";
import type { Forwarded } from "./leader-link.ts";
import { encodeCall } from "./level-encoding.ts";
import { type PromiseCallOptions, settlePromise } from "./promise-calls.ts";
import { type CallFrame, ProposedCall, type ProposedCallOptions } from "./proposed-call.ts";
import { describedQueue, setQueue } from "./queue-calls.ts";
import { RunWaits } from "./run-waits.ts";
import { type StartCallOptions, startRun } from "./start-calls.ts";
import { StreamCalls } from "./stream-calls.ts";
import { UpdateCalls } from "./update-calls.ts";
import { UpdateGate, type UpdateGateOptions } from "./update-gate.ts";

/** What the calls stand on. */
export interface GroupCallsOptions extends CallFrame, AskCallsOptions {
  readonly ids: IdSource;
  readonly historyLimits: HistoryLimits;
  readonly engine: AskCallsOptions["engine"] & {
    retry(run: RunName): boolean;
    awaitsStep(run: ActiveRun, key: string): boolean;
    readonly insight: Pick<RunInsight, "standstill">;
  };
}

/** The calls of one group on this node. */
export class GroupCalls implements WorkflowService {
  /** Who waits for runs; to be told what happens to them. */
  readonly waits: RunWaits;
  /** Questions to functions of runs. */
  readonly asks: AskCalls;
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
    this.asks = new AskCalls(options);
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
  get #frame(): FollowingFrame & GroupCallsOptions {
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
