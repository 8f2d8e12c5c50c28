/** The fork call: reads the run's history on this node, finds the fork position, and proposes one command that names the events to copy. */

import type { CallBounds, ForkRequest, RunTarget } from "../../api/service.ts";
import {
  ForkRefusedError,
  InvalidArgumentError,
  PayloadTooLargeError,
  WorkflowAlreadyStartedError,
  WorkflowNotFoundError,
} from "../../errors/index.ts";
import type { CommandResult } from "../../machine/effects.ts";
import type { RunView } from "../../machine/machine.ts";
import {
  type Command,
  decodeCommand,
  type EarlierSeed,
  encodeCommand,
  type Failure,
  type QueueEntry,
  type RunFork,
  type RunStart,
  type SeqRange,
  START_KEY,
} from "../../model/command.ts";
import { NESTED_START_LEVEL } from "../../model/command-levels.ts";
import type { RunEvent, RunStatusName } from "../../model/history-event.ts";
import { FORK_EVENTS_MAX, type HistoryLimits } from "../../model/limits.ts";
import { isChildKey } from "../../model/operation-key.ts";
import { REPLAY_RULES } from "../../model/replay-rules.ts";
import type { RunName } from "../../model/state-keys.ts";
import { invariant } from "../../util/assert.ts";
import type { IdSource } from "../../util/ids.ts";
import type { Logger } from "../../util/logger.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { StateHost } from "../cache/state-host.ts";
import { startsImmediately } from "../execution/function-call.ts";
import type { Registry } from "../execution/registry.ts";
import { activeTracing } from "../execution/tracing.ts";
import { foundRun } from "./call-answers.ts";
import type { ProposedCallOptions } from "./proposed-call.ts";
import type { RunReader } from "./run-reader.ts";

export interface ForkCallOptions {
  readonly nodeId?: string | undefined;
  readonly logger: Logger;
  readonly ids: IdSource;
  readonly host: StateHost;
  readonly reader: RunReader;
  readonly registry: Pick<Registry, "get">;
  readonly historyLimits: HistoryLimits;
  readonly payloadBytesMax: number;
  /** Resolves when everything acknowledged before is applied here. */
  readonly caughtUp: () => Promise<void>;
  readonly scheduler: Scheduler;
  readonly propose: (
    bounds: CallBounds,
    options: ProposedCallOptions<CommandResult>,
  ) => Promise<CommandResult>;
}

/** Starts a run with events of another one. */
export async function forkRun(
  { target, ...request }: ForkRequest & { readonly target: RunTarget },
  bounds: CallBounds,
  options: ForkCallOptions,
): Promise<RunName> {
  const from = options.scheduler.now();
  await options.caughtUp();
  const { machine } = options.host;
  const workflowId = request.workflowId ?? target.workflowId;
  const requestId = bounds.requestId ?? options.ids.id16();
  // A repeated call would find its own fork as the newest run, and refuse to fork it.
  const first = machine.requestResult({ type: "RunStart", workflowId, requestId });
  if (first?.type === "start" && first.outcome === "started") {
    return { workflowId, runNumber: first.runNumber };
  }
  const run = foundRun(machine, target);
  const { status } = run;
  if (status === "running" && workflowId === run.workflowId) {
    throw new WorkflowAlreadyStartedError({ workflowId, status });
  }
  const { start, events } = await historyOf(run, options.reader);
  const place = forkPosition(events, request.from, run);
  const forkStart: RunFork["start"] = {
    ...startAgain(start, request, options),
    workflowId,
    requestId,
    runId: options.ids.id16(),
    forkedFrom: {
      workflowId: run.workflowId,
      runNumber: run.runNumber,
      runId: run.runId,
      copiedThrough: place - 1,
      dice: randomBefore(place - 1, start),
    },
  };
  const formerPlace = start.place ?? start.formerPlace;
  const queueEntry = request.queued ? queueEntryOf(start, request, options) : undefined;
  const kept = keptAfter(place, events, run, request.keepSignals);
  const fork = { type: "RunFork", workflowId, requestId, ...kept } as const;
  const command: RunFork =
    place === 1
      ? { ...fork, start: { ...forkStart, ...newRules(options), place: queueEntry ?? formerPlace } }
      : {
          ...fork,
          place: queueEntry,
          start: {
            ...forkStart,
            startDelayMs: delayIn(events.slice(0, place), start),
            formerPlace: queueEntry ?? formerPlace,
          },
        };
  const timeoutMs = bounds.timeoutMs - (options.scheduler.now() - from);
  const left = { ...bounds, timeoutMs };
  return proposeFork(command, { events, bounds: left }, options);
}

/** Proposes a fork. It belongs to the caller's trace, and links to that of the original run. */
function proposeFork(
  command: RunFork,
  { events, bounds }: { readonly events: readonly EventSummary[]; readonly bounds: CallBounds },
  { propose, host, logger, nodeId }: ForkCallOptions,
): Promise<RunName> {
  const { workflowId, requestId, start } = command;
  const fork = async (trace: string | undefined): Promise<RunName> => {
    const result = await propose(bounds, {
      encode: (level) => encodeFork({ ...command, start: { ...start, trace } }, events, level),
      request: { type: "RunStart", workflowId, requestId },
      name: `fork of ${JSON.stringify(start.forkedFrom.workflowId)}`,
      answer: (answer) => answer,
    });
    return { workflowId, runNumber: newRunNumber(result, command, host) };
  };
  const origin = { nodeId, link: start.trace };
  return activeTracing(logger)?.clientStart(start, origin, fork) ?? fork(undefined);
}

/** Encodes a fork. What needs level 3, and only improves it, is left out while a member is older. */
function encodeFork(
  command: RunFork,
  events: readonly EventSummary[],
  knownLevel: number,
): Uint8Array {
  const { start, kept, openChildren = [] } = command;
  if (knownLevel >= NESTED_START_LEVEL) {
    const forkedFrom = { ...start.forkedFrom, keepsIds: true };
    return encodeCommand({ ...command, start: { ...start, forkedFrom } });
  }
  // A child that has reported its cancellation stays cancelled.
  const open = new Set(openChildren);
  const ends = events.filter(({ type, key }) => type === "ChildEnded" && open.delete(key ?? ""));
  return encodeCommand({
    ...command,
    start: { ...start, formerPlace: undefined, trace: undefined },
    kept: [...kept, ...ends.map(({ seq }) => ({ from: seq, through: seq }))],
    openChildren: [...open],
  });
}

/**
 * Queue entry of a queued fork: the queue of its definition, with the key and priority of the run. If this node does not have the
 * definition, or that names no queue, it is the queue of the run. Undefined when there is neither.
 */
function queueEntryOf(
  start: RunStart,
  { workflowVersion }: ForkRequest,
  { registry }: ForkCallOptions,
): QueueEntry | undefined {
  const former = start.place ?? start.formerPlace;
  const definition = registry.get(start.workflowName, workflowVersion ?? start.workflowVersion);
  const queue = definition?.queue?.name;
  return queue === undefined ? former : { key: "", priority: 0, ...former, queue };
}

/** Reads the run's start and a summary of each event. */
async function historyOf(
  run: RunView,
  reader: RunReader,
): Promise<{ readonly start: RunStart; readonly events: readonly EventSummary[] }> {
  const { workflowId, runNumber, historyLength } = run;
  const events: EventSummary[] = [];
  let start: RunStart | null = null;
  while (events.length < historyLength) {
    const page = await reader.events(run, events.length);
    const [first] = page.events;
    // The run has been deleted meanwhile, or is being deleted.
    if (first?.seq !== events.length) throw new WorkflowNotFoundError({ workflowId, runNumber });
    for (const event of page.events) {
      const { command } = event;
      // Each start that arrived before the function was called replaced the input and the trace.
      if (command.type === "RunStart") {
        const first: RunStart = start ?? command;
        const { trace } = first.forkedFrom === undefined ? command : first;
        start = { ...first, input: command.input, trace };
      }
      events.push(summarize(event));
    }
  }
  invariant(start !== null, () => `${workflowId} has a history that does not start with RunStart`);
  return { start, events };
}

/**
 * Events after the copied ones that the fork keeps: messages, and the ends of children that were open. The fork adopts the other open
 * children, and the cancelled ones, which may have been cancelled with their parent.
 *
 * @throws {ForkRefusedError} when the run still waits for such a child itself, or when there are too many events.
 */
function keptAfter(
  place: number,
  events: readonly EventSummary[],
  { workflowId, status }: RunView,
  keepSignals: boolean,
): Pick<RunFork, "kept" | "openChildren"> {
  const isRunning = status === "running";
  const open = new Set<string>();
  for (const { type, key, outcome } of events.slice(0, place)) {
    if (key === null) continue;
    if (type === "Sent" && outcome === "started" && isChildKey(key)) {
      open.add(key);
    } else if (type === "ChildEnded") open.delete(key);
  }
  const ranges: SeqRange[] = [];
  let count = place;
  for (const { seq, type, key, outcome } of events.slice(place)) {
    const isFinal = type === "ChildEnded" && (isRunning || outcome !== "cancelled");
    const isEnd = isFinal && key !== null && open.delete(key);
    const isSent = keepSignals && (type === "Signal" || type === "Update");
    if (!isEnd && !isSent) continue;
    count += 1;
    const last = ranges.at(-1);
    if (last?.through === seq - 1) ranges[ranges.length - 1] = { from: last.from, through: seq };
    else ranges.push({ from: seq, through: seq });
  }
  if (isRunning && open.size > 0) {
    throw new ForkRefusedError({ workflowId, index: place, openChildren: [...open] });
  }
  if (count <= FORK_EVENTS_MAX) return { kept: ranges, openChildren: [...open] };
  throw new ForkRefusedError({
    workflowId,
    index: place,
    events: count,
    eventsMax: FORK_EVENTS_MAX,
  });
}

/** Returns the run's start with the caller's changes. Its first signal is left out, because that is a separate event. */
function startAgain(
  start: RunStart,
  request: ForkRequest,
  { payloadBytesMax: limitBytes }: ForkCallOptions,
): RunStart {
  const { attributes, memo } = start;
  const input = request.input ?? start.input;
  const actualBytes = input.length + (attributes?.length ?? 0) + (memo?.length ?? 0);
  if (request.input !== null && actualBytes > limitBytes) {
    const field = "fork: input, attributes and memo";
    throw new PayloadTooLargeError({ field, limitBytes, actualBytes });
  }
  const workflowVersion = request.workflowVersion ?? start.workflowVersion;
  const policies = { ifRunning: "fail", ifClosed: "startNew" } as const;
  const debounce = { debounceMs: undefined, debounceMaxMs: undefined, debounceKey: undefined };
  const absent = {
    signal: undefined,
    startDelayMs: undefined,
    place: undefined,
    formerPlace: undefined,
    ...debounce,
  };
  return { ...start, ...absent, ...policies, input, workflowVersion };
}

/** A fork from the beginning uses the current rules and limits. Copied events need those under which they were made. */
function newRules({ historyLimits }: ForkCallOptions): HistoryLimits & { rules: number } {
  return { ...historyLimits, rules: REPLAY_RULES };
}

/**
 * Returns the start delay that makes the fork call its function at the same event as the original run: the end of its delay or its
 * admission from a queue, if that event is copied.
 */
function delayIn(copied: readonly EventSummary[], start: RunStart): number | undefined {
  // An Admit may also be that of a queued fork, whose function had been called before.
  if (startsImmediately(start)) return undefined;
  const isLater = copied.some(({ type, key }) => key === START_KEY || type === "Admit");
  // The length of the delay no longer matters.
  return isLater ? (start.startDelayMs ?? 1) : undefined;
}

/** Returns the runs that seeded the function's random numbers for the events through `copiedThrough`. */
function randomBefore(copiedThrough: number, { runId, forkedFrom }: RunStart): EarlierSeed[] {
  if (copiedThrough === 0) return [];
  const earlier = (forkedFrom?.dice ?? []).filter(({ before }) => before < copiedThrough);
  const next = forkedFrom?.dice[earlier.length] ?? { runId };
  return [...earlier, { before: copiedThrough, runId: next.runId }];
}

function newRunNumber(result: CommandResult, { start }: RunFork, { machine }: StateHost): number {
  const { workflowId, forkedFrom } = start;
  invariant(result.type === "start", `a fork was answered with ${result.type}`);
  const { outcome, runNumber } = result;
  if (outcome === "started") return runNumber;
  if (outcome === "notFound") throw new WorkflowNotFoundError(forkedFrom);
  if (outcome === "alreadyRunning") {
    const status = machine.findRun(workflowId, runNumber)?.status ?? "running";
    throw new WorkflowAlreadyStartedError({ workflowId, status });
  }
  throw new InvalidArgumentError({
    field: "the request id of a fork",
    expected: "unique",
    found: "the id of another call",
  });
}

// The fork position is the seq of the first event that is not copied. The functions below do no I/O.
//
// A failed run is forked at the event that made its function fail, so that everything that succeeded before is copied. The history does
// not name that event: it is the last one with the error that ended the run.

/** The parts of an event that a fork needs. */
interface EventSummary {
  readonly seq: number;
  readonly type: Command["type"];
  /** Operation key; null if it has none. */
  readonly key: string | null;
  /** Machine time in ms. */
  readonly time: number;
  /** Start time of the attempt that this event ends; equal to `time` if unknown. */
  readonly startedAt: number;
  /** The error of the operation, or the one that ended the run. */
  readonly failure: Failure | null;
  /** Status of an ended child, or outcome of a call to another run; null for other events. */
  readonly outcome: string | null;
}

/** The run that is forked. */
interface ForkedSource {
  readonly workflowId: string;
  readonly status: RunStatusName;
}

/** Maximum number of keys that an error lists. */
const LISTED_KEYS_MAX = 10;

/** Summarizes an event. */
function summarize({ seq, machineTime: time, command }: RunEvent): EventSummary {
  const tookMs = "tookMs" in command ? (command.tookMs ?? 0) : 0;
  const isLink = command.type === "ChildEnded" || command.type === "Sent";
  return {
    seq,
    type: command.type,
    key: "key" in command ? command.key : null,
    time,
    startedAt: time - tookMs,
    failure: failureIn(command),
    outcome: !isLink ? null : command.type === "Sent" ? command.outcome : command.status,
  };
}

function failureIn(command: Command): Failure | null {
  switch (command.type) {
    case "Checkpoint":
      return command.outcome.type === "failure" ? command.outcome.failure : null;
    case "RunFail":
      return command.failure;
    case "ChildEnded":
      return failureIn(decodeCommand(command.end, { group: 0, index: 0 }));
    default:
      return null;
  }
}

/**
 * Returns the seq of the first event that is not copied; at least 1.
 * @throws {InvalidArgumentError} when the run has no such position.
 */
function forkPosition(
  events: readonly EventSummary[],
  from: string | number | null,
  source: ForkedSource,
): number {
  if (typeof from === "number") return indexPosition(events, from, source);
  const failed = failurePosition(events, source.status);
  if (from === null) return failed ?? defaultPosition(events, source);
  const first =
    events.find(({ key }) => key === from) ?? events.find(({ key }) => key === `${from}#0`);
  if (first === undefined) throw unknownKey(events, from, source);
  // Fork at the failure, so that what succeeded during its attempts is not repeated.
  return failed !== null && events[failed]?.key === first.key ? failed : first.seq;
}

/** Checks a position given as an index. The last event of an ended run is its end, which is never copied. */
function indexPosition(
  events: readonly EventSummary[],
  from: number,
  { workflowId, status }: ForkedSource,
): number {
  const max = status === "running" ? events.length : events.length - 1;
  if (from <= max) return Math.max(from, 1);
  const expected = `an index from 0 to ${max}, the current position of run ${JSON.stringify(workflowId)}`;
  throw new InvalidArgumentError({ field: "fork.from", expected, found: `${from}` });
}

/** Returns the default position for a run that no operation made fail. */
function defaultPosition(
  events: readonly EventSummary[],
  { status, workflowId }: ForkedSource,
): number {
  const end = events.length - 1;
  switch (status) {
    case "running":
      return end + 1;
    case "cancelled":
      return events.find(({ type }) => type === "Cancel")?.seq ?? end;
    case "failed":
    case "terminated":
    case "timedOut":
      return end;
    default:
      throw new InvalidArgumentError({
        field: "fork.from",
        expected: `the key of an operation or an index: nothing has failed in ${JSON.stringify(workflowId)}`,
        found: "undefined",
      });
  }
}

/** Returns the seq of the event whose error ended the run; null if the function itself threw, or did not fail. */
function failurePosition(events: readonly EventSummary[], status: RunStatusName): number | null {
  const end = events.at(-1);
  if (status !== "failed" || end === undefined || end.failure === null) return null;
  const causes = chainOf(end.failure);
  const isCause = ({ type, failure }: EventSummary): boolean =>
    type === "TimerFired"
      ? causes.some(({ code }) => code === "ERR_SCOPE_TIMEOUT")
      : failure !== null && causes.some((cause) => isSame(cause, failure));
  const before = events.slice(0, -1);
  let place = before.findLast(isCause);
  if (place === undefined) return null;
  // Several operations may have failed with the same error, and the first may have ended the function.
  for (const earlier of before.slice(0, place.seq).filter(isCause).toReversed()) {
    const between = before.slice(earlier.seq + 1, place.seq);
    if (!between.every((event) => isCause(event) || event.startedAt < earlier.time)) break;
    place = earlier;
  }
  // A failed child runs again, so fork at its start, not at its end.
  const { key } = place;
  return place.type === "ChildEnded"
    ? (events.find((event) => event.key === key)?.seq ?? place.seq)
    : place.seq;
}

/** Returns an error and all its causes. */
function chainOf(failure: Failure): Failure[] {
  const inner = [failure.cause, ...(failure.errors ?? [])];
  return [failure, ...inner.flatMap((one) => (one === null ? [] : chainOf(one)))];
}

function isSame(one: Failure, other: Failure): boolean {
  return one.name === other.name && one.message === other.message && one.code === other.code;
}

function unknownKey(
  events: readonly EventSummary[],
  from: string,
  { workflowId }: ForkedSource,
): InvalidArgumentError {
  const keys = [...new Set(events.flatMap(({ key }) => key ?? []))];
  const named = keys.slice(-LISTED_KEYS_MAX).join(", ");
  const known = keys.length === 0 ? "it has none" : `the last ones are ${named}`;
  return new InvalidArgumentError({
    field: "fork.from",
    expected: `the key of an operation in the history of ${JSON.stringify(workflowId)} (${known})`,
    found: JSON.stringify(from),
  });
}
