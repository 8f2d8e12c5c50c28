/**
 * Groups the runs that need attention by cause: workflow, step, reason, and the error without its
 * numbers, ids and quoted texts. A run that failed because its child did belongs to the child's
 * cause.
 *
 * Causes are computed on request, in slices. The errors of failed runs are cached until no request
 * has come for two minutes.
 *
 * Messages are values. For callers who may not see values, causes are formed without them, so that
 * neither an id nor a count depends on one.
 */

import { createHash } from "node:crypto";
import { listRequest } from "../../api/clients/list-request.ts";
import type { ListAnswer } from "../../api/clients/service.ts";
import type {
  LookReason,
  PendingOperation,
  RunSummary,
} from "../../api/descriptions/description.ts";
import { type CauseAnswer, countOwing } from "../../display/causes.ts";
import { type DivergedTimes, withTime } from "../../display/divergence.ts";
import { operationName } from "../../display/operation-name.ts";
import { worstFirst } from "../../display/status.ts";
import { rootCauseText } from "../../engine/calls/reads/needs-attention.ts";
import type { RunStatusSummary } from "../../engine/calls/reads/run-reader.ts";
import { debtOf } from "../../machine/runs/owed.ts";
import type { Failure } from "../../model/commands/command.ts";
import { readFields } from "../../model/failures/failure.ts";
import { isOpenFailure } from "../../model/runs/run-record.ts";
import { parseStatusKey, type RunName } from "../../model/state/state-keys.ts";
import { compareUtf8 } from "../../util/text/utf8-order.ts";
import type { ServedNode } from "../base/served-node.ts";

/** A run's name and its position in lists. */
export interface ListedName extends RunName {
  readonly startedAt: number;
}

/** A run that needs attention. */
interface Member extends ListedName {
  readonly workflowName: string;
  readonly reason: LookReason;
  readonly step: string | null;
  readonly error: string;
  readonly closedAt: number | null;
  /** Workflow id of the child whose error ended this run. */
  readonly child: string | null;
  readonly owes: RunSummary["owes"];
  readonly needsChoice?: boolean | undefined;
  readonly parked?: PendingOperation["parked"];
  readonly divergedAt?: number | null | undefined;
  readonly sampleNote?: string | undefined;
}

/** A cause and its runs. */
export interface Cause {
  readonly answer: CauseAnswer;
  readonly runs: readonly ListedName[];
}

/** A cause while its runs are collected. */
interface Group {
  readonly key: string;
  /** The part of the key that has no values. */
  readonly place: string;
  readonly first: Member;
  /** The step and the error, split by `VARIABLE`. Parts that differ between runs are `…`. */
  readonly step: string[];
  readonly error: string[];
  readonly runs: Member[];
  newest: Member;
  parents: number;
  firstFailedAt: number;
  lastFailedAt: number;
}

const CAUSES_MAX = 200;
const ERROR_CHARACTERS_MAX = 300;
const ANCESTORS_MAX = 100;
const IDLE_MS = 120_000;
const PAGE_RUNS = 250;
/** Quoted texts, values after `=`, and words with a digit, an `@` or a slash, also masked ones. */
const VARIABLE =
  /("[^"]*"|(?<!\w)'[^']*'|`[^`]*`|(?<==)[^\s,;)]+|(?<![\w.@/-])[\w.-]*(?:[\d@/]|:\/)(?:(?:[\w.@/:%+?&=-]|\[redacted\])*(?:\w|\[redacted\]))?)/u;

/** The causes of one node. */
export class Causes {
  readonly #node: ServedNode;
  /** Failed runs by workflow id. */
  #failed = new Map<string, Member>();
  /** Workflow ids whose entry in `#failed` is outdated. */
  #changed = new Set<string>();
  #stopWatching: (() => void) | null = null;
  #usedAt = 0;
  /**
   * The last result with and without messages, and the state that it reflects; null if it has not
   * been started.
   */
  readonly #cached = new Map<boolean, { version: string | null; causes: Promise<Cause[]> }>();
  #computing: Promise<unknown> = Promise.resolve();

  constructor(node: ServedNode) {
    this.#node = node.local();
  }

  /** Returns the causes, the largest first. `node` determines the consistency. */
  async all(node: ServedNode, areHidden: boolean): Promise<readonly Cause[]> {
    const { group } = node.core;
    if ((await group.calls.countNeedsLook(node.bounds())).all === 0) return [];
    this.#usedAt = group.machineTimeNow();
    const version = (): string =>
      JSON.stringify([group.appliedIndex, group.reader.countNeedsLook()]);
    const known = this.#cached.get(areHidden);
    if (known !== undefined && (known.version ?? version()) === version()) return known.causes;
    const next = {
      version: null as string | null,
      causes: this.#computing.then(() => {
        next.version = version();
        return this.#compute(areHidden);
      }),
    };
    this.#cached.set(areHidden, next);
    this.#computing = next.causes.catch(() => this.close());
    return next.causes;
  }

  /** Finds a cause. The first half of an id selects all errors of its workflow and step. */
  async find(node: ServedNode, id: string, areHidden: boolean): Promise<Cause | undefined> {
    const causes = await this.all(node, areHidden || /^[\da-f]{8}$/.test(id));
    return causes.find(({ answer }) => answer.id === id);
  }

  /** Returns the runs of a cause; none if it does not exist. */
  async runsOf(node: ServedNode, id: string, areHidden: boolean): Promise<readonly ListedName[]> {
    return (await this.find(node, id, areHidden))?.runs ?? [];
  }

  /** Drops the cache. */
  close(): void {
    this.#stopWatching?.();
    this.#stopWatching = null;
    this.#failed = new Map();
    this.#changed = new Set();
    this.#cached.clear();
  }

  async #compute(areHidden: boolean): Promise<Cause[]> {
    const node = this.#node;
    const failed = await this.#failedRuns();
    const groups = new Map<string, Group>();
    await node.inSlices(failed.values(), (run) => {
      addTo(groups, { run, origin: originOf(run, failed) }, areHidden);
    });
    const add = (name: RunName): void => {
      const run = otherMember(node, name);
      if (run !== null) addTo(groups, { run, origin: run }, areHidden);
    };
    await this.#forEach("running", add);
    const { owing } = node.core.group.reader.state.machine.needsLook;
    await node.inSlices([...owing.keys()], (key) => add(parseStatusKey(key)));
    const bySize = (one: Group, other: Group): number =>
      other.runs.length - one.runs.length || compareUtf8(one.key, other.key);
    const largest = new Set(await firstOf(node, groups.values(), CAUSES_MAX, bySize));
    const causes = [...largest].map((group) => causeOf(group, areHidden));
    const runs: Member[] = [];
    await node.inSlices(groups.values(), (group) => {
      if (!largest.has(group)) for (const run of group.runs) runs.push(run);
    });
    return runs.length === 0 ? causes : [...causes, { answer: other(runs), runs }];
  }

  /** Brings the cache up to date and returns it. */
  async #failedRuns(): Promise<ReadonlyMap<string, Member>> {
    const node = this.#node;
    const [failed, changed] = [this.#failed, this.#changed];
    if (this.#stopWatching === null) {
      this.#stopWatching = this.#watch();
      await this.#forEach("failed", ({ workflowId }) => changed.add(workflowId));
    }
    // Runs that fail meanwhile are left for the next request, so that this one ends.
    await node.inSlices([...changed], (workflowId) => {
      changed.delete(workflowId);
      const run = failedMember(node, workflowId);
      if (run === null) failed.delete(workflowId);
      else failed.set(workflowId, run);
    });
    return failed;
  }

  #watch(): () => void {
    const { group, events } = this.#node.core;
    const note = (workflowId: string, isChanged: boolean, time: number): void => {
      if (time > this.#usedAt + IDLE_MS) this.close();
      else if (isChanged) this.#changed.add(workflowId);
    };
    const undo = [
      group.watchers.add({
        runStarted: ({ workflowId, startedAt }) =>
          note(workflowId, this.#failed.has(workflowId), startedAt),
        endedRunChanged: ({ workflowId }) =>
          note(workflowId, this.#failed.has(workflowId), this.#usedAt),
        runEnded: ({ run, status, event }) =>
          note(run.workflowId, status === "failed", event.machineTime),
      }),
      events.on("eventsMissed", () => this.close()),
    ];
    return () => {
      for (const one of undo) one();
    };
  }

  async #forEach(status: "failed" | "running", visit: (run: RunName) => void): Promise<void> {
    const node = this.#node;
    const known = status === "running" ? node.core.group.reader.activeNeedingLook() : null;
    if (known !== null) return node.inSlices(known, visit);
    const query = listRequest({ status, needsLook: true }, { limit: PAGE_RUNS });
    let cursor: string | null = null;
    do {
      const page: ListAnswer = await node.core.group.calls.list(
        { ...query, cursor },
        node.bounds(),
      );
      await node.inSlices(page.runs, visit);
      await node.pause();
      cursor = page.nextCursor;
    } while (cursor !== null);
  }
}

/** Returns the first `count` items in an order, without sorting all of them. */
export async function firstOf<T>(
  node: ServedNode,
  items: Iterable<T>,
  count: number,
  compare: (one: T, other: T) => number,
): Promise<T[]> {
  const first: T[] = [];
  await node.inSlices(items, (item) => {
    if (first.push(item) === 2 * count) first.sort(compare).splice(count);
  });
  return first.sort(compare).slice(0, count);
}

function failedMember({ core }: ServedNode, workflowId: string): Member | null {
  const run = core.group.reader.findRun(workflowId);
  const end =
    run !== undefined && isOpenFailure(run)
      ? core.group.reader.history.lastEvent(run).command
      : null;
  if (run === undefined || end?.type !== "RunFail") return null;
  const chain: Failure[] = [];
  for (let one: Failure | null = end.failure; one !== null; one = one.cause) chain.push(one);
  const { name, message } = chain.at(-1) ?? end.failure;
  const source = chain.find(({ code }) => /^ERR_(STEP|WORKFLOW)_FAILED$/.test(code));
  const { stepName, workflowId: child } = source === undefined ? {} : readFields(source.fields);
  const { runNumber, workflowName, startedAt, closedAt } = run;
  return {
    workflowId,
    runNumber,
    workflowName,
    startedAt,
    closedAt,
    reason: "failed",
    owes: debtOf(run) ?? undefined,
    step: typeof stepName === "string" ? stepName : null,
    child: typeof child === "string" ? child : null,
    error: shortened(`${name}: ${message}`),
  };
}

/** Returns the member for a run that is open or owes a compensation. */
function otherMember({ core }: ServedNode, name: RunName): Member | null {
  const run = core.group.reader.statusSummary(name);
  if (run === null || run.needsLook === null || run.needsLook === "failed") return null;
  const { workflowId, runNumber, workflowName, startedAt, needsLook: reason } = run;
  const [worst] = worstFirst(run.pendingOperations);
  const isOfStep = worst !== undefined && ["retrying", "paused", "parked"].includes(reason);
  const ended = run.owes && core.group.reader.findRun(workflowId, runNumber);
  const owed = ended?.owed ?? ended?.leftParked?.filter((one) => !one.endsWith("/"));
  const nodeName = reason === "deadLetter" ? run.deadLetters?.nodeName : undefined;
  const isOfCode = reason === "blocked" || reason === "diverges";
  const divergence = isOfCode ? core.group.reader.divergenceOf(run) : null;
  const key = isOfStep ? worst.key : (owed?.[0] ?? core.group.reader.mismatchOf(run)?.key);
  return {
    workflowId,
    runNumber,
    workflowName,
    startedAt,
    closedAt: null,
    reason,
    step: nodeName ?? (key === undefined ? null : operationName(key).name),
    child: null,
    owes: run.owes,
    needsChoice: reason === "deadLetter" && run.deadLetters?.needsChoice,
    parked: reason === "parked" ? worst?.parked : undefined,
    divergedAt: divergence?.divergedAt,
    sampleNote: divergence?.sampleNote,
    // Without the note, so that the runs of the sample share a cause with those that have woken.
    error: shortened(divergence?.cause ?? run.rootCause ?? ""),
  };
}

function shortened(error: string): string {
  if (error.length <= ERROR_CHARACTERS_MAX) return error;
  // A copy, because a slice keeps the whole message in memory.
  return `${Buffer.from(error.slice(0, ERROR_CHARACTERS_MAX)).toString()}…`;
}

/** Returns the descendant whose failure ended a run, or the run itself. */
function originOf(run: Member, failed: ReadonlyMap<string, Member>): Member {
  let origin = run;
  for (let depth = 0; depth < ANCESTORS_MAX && origin.child !== null; depth += 1) {
    const child = failed.get(origin.child);
    // A later failure is that of another run with the child's id.
    if (child === undefined || (child.closedAt ?? 0) > (origin.closedAt ?? 0)) break;
    origin = child;
  }
  return origin;
}

function addTo(
  groups: Map<string, Group>,
  { run, origin }: { readonly run: Member; readonly origin: Member },
  areHidden: boolean,
): void {
  const { step, error, place, key } = keyOf(origin, areHidden);
  const at = origin.closedAt ?? 0;
  const group = groups.getOrInsertComputed(key, () => ({
    key,
    place,
    first: origin,
    newest: origin,
    step,
    error,
    runs: [],
    parents: 0,
    firstFailedAt: at,
    lastFailedAt: at,
  }));
  group.runs.push(run);
  if (run !== origin) group.parents += 1;
  if (origin.startedAt > group.newest.startedAt) group.newest = origin;
  group.firstFailedAt = Math.min(group.firstFailedAt, at);
  group.lastFailedAt = Math.max(group.lastFailedAt, at);
  merge(group.step, step);
  merge(group.error, error);
}

type Origin = Pick<Member, "reason" | "workflowName" | "step" | "error">;

function keyOf(
  origin: Origin,
  areHidden: boolean,
): Pick<Group, "step" | "error" | "place" | "key"> {
  const step = (origin.step ?? "").split(VARIABLE);
  const error = areHidden ? [] : origin.error.split(VARIABLE);
  const place = `${origin.reason}\n${origin.workflowName}\n${constantOf(step)}`;
  return { step, error, place, key: `${place}\n${constantOf(error)}` };
}

/** Returns a run's parked steps that have the cause with this id. */
export function parkedWithCause(
  { core }: ServedNode,
  run: RunStatusSummary,
  id: string,
): PendingOperation[] {
  const { machine } = core.group.reader.state;
  const { workflowName } = run;
  const hasIt = ({ key, parked }: PendingOperation): boolean => {
    const failure = (parked && machine.operation(run, key)?.lastFailure) ?? null;
    const error = shortened(rootCauseText(failure) ?? "");
    return (
      failure !== null &&
      hasCause({ reason: "parked", workflowName, step: operationName(key).name, error }, id)
    );
  };
  return run.pendingOperations.filter(hasIt);
}

/** True if an error belongs to the cause with this id, or with this first half of one. */
export function hasCause(origin: Origin, id: string): boolean {
  const { place, key } = keyOf(origin, false);
  return `${shortHash(place)}-${shortHash(key)}`.startsWith(id);
}

function constantOf(parts: readonly string[]): string {
  return parts.filter((_, at) => at % 2 === 0).join("…");
}

function merge(common: string[], parts: readonly string[]): void {
  for (let at = 1; at < common.length; at += 2) if (common[at] !== parts[at]) common[at] = "…";
}

function causeOf(group: Group, areHidden: boolean): Cause {
  const { first, newest, runs, parents, key, place } = group;
  const isFailed = first.reason === "failed";
  let divergedAt: DivergedTimes | null = null;
  for (const run of runs) divergedAt = withTime(divergedAt, run.divergedAt ?? null);
  const sampleNote = runs.find((run) => run.sampleNote !== undefined)?.sampleNote;
  const answer = {
    id: areHidden ? shortHash(place) : `${shortHash(place)}-${shortHash(key)}`,
    workflowName: first.workflowName,
    step: first.step === null ? null : group.step.join(""),
    reason: first.reason,
    error: areHidden ? null : group.error.join(""),
    count: runs.length,
    parents,
    owing: countOwing(runs),
    ...(runs.some(({ needsChoice }) => needsChoice) && { needsChoice: true }),
    ...(runs.some(({ parked }) => parked?.hasEffect) && { hasEffect: true }),
    ...(runs.some(({ parked }) => parked?.canComplete === false) && { refusesValue: true }),
    ...(divergedAt && { divergedAt }),
    ...(sampleNote && { sampleNote }),
    firstFailedAt: isFailed ? group.firstFailedAt : null,
    lastFailedAt: isFailed ? group.lastFailedAt : null,
    newestWorkflowId: newest.workflowId,
  };
  return { answer, runs };
}

function other(runs: readonly Member[]): CauseAnswer {
  const absent = { workflowName: null, step: null, reason: null, error: null };
  const times = { firstFailedAt: null, lastFailedAt: null };
  const counts = { count: runs.length, parents: 0, owing: countOwing(runs) };
  return { id: "other", ...counts, newestWorkflowId: null, ...absent, ...times };
}

/** Returns eight hexadecimal digits. */
export function shortHash(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 8);
}
