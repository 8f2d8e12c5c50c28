/**
 * RunIndex has the start and end time of every stored run in memory, by workflow, version and
 * status. It counts runs without reading them, and tells a search at which start times to look. It
 * has no ids, so a run takes two numbers.
 *
 * It is derived from the rows under `run/` and is never stored, so no other version or node can
 * leave it outdated.
 *
 * Invariants: the runs of a kind are sorted by start, then by end, and no block is empty. The end
 * of a running run is its start, as in `isInPeriod`.
 */

import { invariant } from "../../util/base/assert.ts";
import type { RunStatusName } from "../base/names.ts";
import type { RunRecord } from "../runs/run-record.ts";
import { isLeftOut, type RunConditions } from "./run-query.ts";
import type { RunVisitor, TimedRun } from "./run-tally.ts";

/** What the runs of one part of the index have in common. */
export type RunKind = Pick<RunRecord, "workflowName" | "workflowVersion" | "status">;
/** The fields of a run that are indexed. */
export type IndexedRun = RunKind & TimedRun;

/** Runs that follow each other in start order. */
interface Block {
  readonly starts: number[];
  readonly ends: number[];
  /** Null after a change. */
  span: Span | null;
}

/** The earliest and latest start and end in a block. */
type Span = Readonly<Record<"first" | "last" | "firstEnd" | "lastEnd", number>>;

/** The runs of one kind. */
interface Part {
  readonly kind: RunKind;
  readonly blocks: Block[];
  runs: number;
}

/** A block of this many runs is split. A query examines the runs of the blocks at its edges. */
const BLOCK_RUNS_MAX = 256;

/** The index of one state. */
export class RunIndex {
  readonly #kinds = new Map<string, Part>();
  /** Changes since the stored runs were read; null once they are all loaded. */
  #pending: (readonly [IndexedRun, 1 | -1])[] | null = [];

  /** True if it has all runs. */
  get isLoaded(): boolean {
    return this.#pending === null;
  }

  /** Adds a run of the state as it was when the index was created. */
  load(run: IndexedRun): void {
    this.#change(run, 1);
  }

  /** Ends the loading, and catches up with the changes since it started. */
  finishLoading(): void {
    for (const [run, change] of this.#pending ?? []) this.#change(run, change);
    this.#pending = null;
  }

  /** Adds or removes a run. */
  change(run: IndexedRun, change: 1 | -1): void {
    if (this.#pending === null) this.#change(run, change);
    else this.#pending.push([run, change]);
  }

  /**
   * Counts the runs of each kind that match by workflow, version, status, start and period. Kinds
   * without any are omitted.
   */
  count(conditions: RunConditions, visitor?: RunVisitor): [RunKind, number][] {
    const { startedFrom, startedBefore, from, to } = boundsOf(conditions);
    const parts = this.#matching(conditions);
    const isUnbounded = startedFrom === 0 && from === 0 && Math.min(startedBefore, to) === Infinity;
    if (isUnbounded && visitor === undefined) return parts.map(({ kind, runs }) => [kind, runs]);
    const counts: [RunKind, number][] = [];
    for (const { kind, blocks } of parts) {
      let runs = 0;
      for (const block of blocks) {
        const { starts, ends } = block;
        const { first, last, firstEnd, lastEnd } = spanOf(block);
        if (last < startedFrom || first >= startedBefore || lastEnd < from || firstEnd >= to)
          continue;
        const isInside =
          first >= startedFrom && last < startedBefore && firstEnd >= from && lastEnd < to;
        const isCounted =
          isInside &&
          visitor?.addAll(timed(kind, first, firstEnd), timed(kind, last, lastEnd), ends.length) !==
            false;
        if (isCounted) {
          runs += ends.length;
          continue;
        }
        for (let at = 0; at < ends.length; at += 1) {
          const start = starts[at] ?? 0;
          const end = ends[at] ?? 0;
          if (start < startedFrom || start >= startedBefore || end < from || end >= to) continue;
          runs += 1;
          visitor?.add(timed(kind, start, end));
        }
      }
      if (runs > 0) counts.push([kind, runs]);
    }
    return counts;
  }

  /**
   * Returns the latest start times of the runs that match as in `count`, each once, in descending
   * order.
   */
  latestStarts(conditions: RunConditions, limit: number): number[] {
    const { startedFrom, startedBefore, from, to } = boundsOf(conditions);
    const all = this.#matching(conditions).flatMap(({ blocks }) => {
      const found: number[] = [];
      for (let at = blockAt(blocks, startedBefore, 0); at >= 0 && found.length < limit; at -= 1) {
        const block = blocks[at] as Block;
        const { firstEnd, lastEnd } = spanOf(block);
        if (lastEnd < from || firstEnd >= to) continue;
        for (let run = block.ends.length - 1; run >= 0 && found.length < limit; run -= 1) {
          const [start, end] = [block.starts[run] ?? 0, block.ends[run] ?? 0];
          if (start < startedFrom) return found;
          if (start < startedBefore && end >= from && end < to && start !== found.at(-1))
            found.push(start);
        }
      }
      return found;
    });
    return [...new Set(all)].sort((one, other) => other - one).slice(0, limit);
  }

  #matching(conditions: RunConditions): Part[] {
    invariant(this.isLoaded, "the run index is read before it is loaded");
    return [...this.#kinds.values()].filter(
      ({ kind }) =>
        conditions.statuses?.includes(kind.status) !== false &&
        (conditions.workflowName ?? kind.workflowName) === kind.workflowName &&
        (conditions.workflowVersion ?? kind.workflowVersion) === kind.workflowVersion &&
        !isLeftOut(kind, conditions),
    );
  }

  #change(run: IndexedRun, change: 1 | -1): void {
    const { workflowName, workflowVersion, status, startedAt: start } = run;
    const end = run.closedAt ?? start;
    const key = `${status} ${workflowVersion} ${workflowName}`;
    const part = this.#kinds.getOrInsertComputed(key, () => ({
      kind: { workflowName, workflowVersion, status },
      blocks: [{ starts: [], ends: [], span: null }],
      runs: 0,
    }));
    part.runs += change;
    const { blocks } = part;
    const position = blockAt(blocks, start, end);
    const block = blocks[position] as Block;
    const { starts, ends } = block;
    const at = firstWhere(starts.length, (one) => !isBefore(block, one, start, end));
    block.span = null;
    if (change === -1) {
      invariant(starts[at] === start && ends[at] === end, "a removed run is not in the run index");
      starts.splice(at, 1);
      ends.splice(at, 1);
      if (starts.length === 0) blocks.splice(position, 1);
      if (blocks.length === 0) this.#kinds.delete(key);
      return;
    }
    starts.splice(at, 0, start);
    ends.splice(at, 0, end);
    if (starts.length < BLOCK_RUNS_MAX) return;
    // Copies have no spare capacity.
    const half = (first: number): Block => ({
      starts: starts.slice(first, first + BLOCK_RUNS_MAX / 2),
      ends: ends.slice(first, first + BLOCK_RUNS_MAX / 2),
      span: null,
    });
    blocks.splice(position, 1, half(0), half(BLOCK_RUNS_MAX / 2));
  }
}

function boundsOf({ startedFrom, startedBefore, period }: RunConditions) {
  const { from = 0, to = Infinity } = period ?? {};
  return { startedFrom: startedFrom ?? 0, startedBefore: startedBefore ?? Infinity, from, to };
}

function timed({ status }: { status: RunStatusName }, startedAt: number, end: number): TimedRun {
  return { status, startedAt, closedAt: status === "running" ? null : end };
}

function spanOf(block: Block): Span {
  const { starts, ends } = block;
  return (block.span ??= {
    first: starts[0] ?? 0,
    last: starts.at(-1) ?? 0,
    firstEnd: Math.min(...ends),
    lastEnd: Math.max(...ends),
  });
}

/** Returns the first block that has a run at or after these times, or else the last block. */
function blockAt(blocks: readonly Block[], start: number, end: number): number {
  return firstWhere(blocks.length - 1, (at) => {
    const block = blocks[at] as Block;
    return !isBefore(block, block.starts.length - 1, start, end);
  });
}

function isBefore({ starts, ends }: Block, at: number, start: number, end: number): boolean {
  return (starts[at] ?? 0) < start || (starts[at] === start && (ends[at] ?? 0) < end);
}

/** Binary search. Returns `length` if the test holds nowhere. */
function firstWhere(length: number, holds: (at: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
