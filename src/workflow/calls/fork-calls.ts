/** Forks, as calls: the history of the run is read here, and what is to be copied is said in one command. */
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
  type EarlierDice,
  encodeCommand,
  type Place,
  type RunFork,
  type RunStart,
  type SeqRange,
  START_KEY,
} from "../../model/command.ts";
import { NESTED_START_LEVEL } from "../../model/command-levels.ts";
import { FORK_EVENTS_MAX, type HistoryLimits } from "../../model/limits.ts";
import { isChildKey } from "../../model/operation-key.ts";
import { REPLAY_RULES } from "../../model/replay-rules.ts";
import type { RunName } from "../../model/state-keys.ts";
import { invariant } from "../../util/assert.ts";
import type { IdSource } from "../../util/ids.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import { beginsAtOnce } from "../execution/function-call.ts";
import type { Registry } from "../execution/registry.ts";
import type { StateHost } from "../residence/state-host.ts";
import { foundRun } from "./call-answers.ts";
import { forkPlace, type NotedEvent, noted } from "./fork-place.ts";
import type { ProposedCallOptions } from "./proposed-call.ts";
import type { RunReader } from "./run-reader.ts";

/** What a fork needs of the calls of its group. */
export interface ForkCallOptions {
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
    options: Omit<ProposedCallOptions<CommandResult>, "call" | "frame">,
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
  const run = foundRun(options.host.machine, target);
  const workflowId = request.workflowId ?? run.workflowId;
  const { status } = run;
  if (status === "running" && workflowId === run.workflowId) {
    throw new WorkflowAlreadyStartedError({ workflowId, status });
  }
  const { start, events } = await historyOf(run, options.reader);
  const place = forkPlace(events, request.from, run);
  const requestId = options.ids.id16();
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
      dice: diceBefore(place - 1, start),
    },
  };
  const formerPlace = start.place ?? start.formerPlace;
  const queueEntry = request.queued ? queueEntryOf(start, request, options) : undefined;
  const kept = keptBehind(place, events, run, request.keepSignals);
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
  const result = await options.propose(left, {
    encode: (knownLevel) => encodeFork(command, events, knownLevel),
    request: { type: "RunStart", workflowId, requestId },
    name: `fork of ${JSON.stringify(run.workflowId)}`,
    answer: (answer) => answer,
  });
  return { workflowId, runNumber: newRunNumber(result, command, options.host) };
}

/** Encodes a fork. What needs level 3, and only improves it, is left out while a member is older. */
function encodeFork(
  command: RunFork,
  events: readonly NotedEvent[],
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
    start: { ...start, formerPlace: undefined },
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
): Place | undefined {
  const former = start.place ?? start.formerPlace;
  const definition = registry.get(start.workflowName, workflowVersion ?? start.workflowVersion);
  const queue = definition?.queue?.name;
  return queue === undefined ? former : { key: "", priority: 0, ...former, queue };
}

/** All events as far as a fork has to know them. */
async function historyOf(
  run: RunView,
  reader: RunReader,
): Promise<{ readonly start: RunStart; readonly events: readonly NotedEvent[] }> {
  const { workflowId, runNumber, historyLength } = run;
  const events: NotedEvent[] = [];
  let start: RunStart | null = null;
  while (events.length < historyLength) {
    const page = await reader.events(run, events.length);
    const [first] = page.events;
    // It has been forgotten meanwhile, or is being so.
    if (first?.seq !== events.length) throw new WorkflowNotFoundError({ workflowId, runNumber });
    for (const event of page.events) {
      const { command } = event;
      // Each start that has found it waiting to begin has given it its input.
      if (command.type === "RunStart") start = { ...(start ?? command), input: command.input };
      events.push(noted(event));
    }
  }
  invariant(start !== null, () => `${workflowId} begins with no start`);
  return { start, events };
}

/**
 * Events after the copied ones that the fork keeps: messages, and the ends of children that were open. The fork adopts the other open
 * children, and the cancelled ones, which may have been cancelled with their parent.
 *
 * @throws {ForkRefusedError} when the run still waits for such a child itself, or when there are too many events.
 */
function keptBehind(
  place: number,
  events: readonly NotedEvent[],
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

/** The start of the run, with what the caller has changed. Its first signal is an event of its own. */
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

/** A run that begins again is one of today; copied events came to be by the rules and limits of theirs. */
function newRules({ historyLimits }: ForkCallOptions): HistoryLimits & { rules: number } {
  return { ...historyLimits, rules: REPLAY_RULES };
}

/** The function is called where it was called before: by the end of its delay, or by its place in a queue, if that is copied. */
function delayIn(copied: readonly NotedEvent[], start: RunStart): number | undefined {
  // An Admit may also be that of a queued fork, whose function had been called before.
  if (beginsAtOnce(start)) return undefined;
  const isLater = copied.some(({ type, key }) => key === START_KEY || type === "Admit");
  // For how long does not matter any more.
  return isLater ? (start.startDelayMs ?? 1) : undefined;
}

/** Whose dice the function had when the events through `copiedThrough` were made. */
function diceBefore(copiedThrough: number, { runId, forkedFrom }: RunStart): EarlierDice[] {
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
    expected: "one of its own",
    found: "that of another call",
  });
}
