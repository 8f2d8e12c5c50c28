/**
 * One question to the list of runs, with the pages that it has answered so far. Rows change in
 * place; runs that are new can be held back, so that the row one looks at does not move.
 */
import { type Signal, signal } from "@preact/signals";
import type { RunCountsAnswer, RunRow, RunsAnswer } from "../../src/server/answers.ts";
import { type Params, read, runPath } from "../app/api.ts";

const PAGE = 60;
/** Runs of each further page. */
const FURTHER = 200;
/** Runs out of sight of the first page that are asked for again one by one. */
const SINGLES_MAX = 20;

/** A run is known by its id and number. */
export function rowKey({
  workflowId,
  runNumber,
}: Pick<RunRow, "workflowId" | "runNumber">): string {
  return `${runNumber} ${workflowId}`;
}

/** Rows of one question, the newest first. */
export class Feed {
  readonly rows: Signal<readonly RunRow[]> = signal([]);
  /** Runs that have begun since and are not shown yet. */
  readonly held: Signal<number> = signal(0);
  /** True when all of them are here. */
  readonly isComplete: Signal<boolean> = signal(false);
  /** Of all runs, whatever is asked for; null until there is an answer. */
  readonly counts: Signal<RunsAnswer["counts"] | null> = signal(null);
  /** True when its last page had no run, and there are older ones that nobody has looked at. */
  readonly isAtLoss: Signal<boolean> = signal(false);
  readonly #params: Params;
  #cursor: string | null = null;
  #isLoading = false;
  readonly #aborting = new AbortController();

  constructor(params: Params) {
    this.#params = params;
  }

  /** Loads the first page, or asks for it again. */
  async refresh(mayMove: boolean): Promise<void> {
    const answer = await this.#page(null);
    this.counts.value = answer.counts;
    if (answer.runs.length > 0 || answer.nextCursor === null) this.isAtLoss.value = false;
    const old = this.rows.peek();
    const isFirst = old.length === 0;
    const fresh = new Map(answer.runs.map((row) => [rowKey(row), row]));
    const known = new Set(old.map(rowKey));
    const oldest = answer.runs.at(-1);
    if (isFirst || answer.nextCursor === null) {
      this.#cursor = answer.nextCursor;
      this.isComplete.value = answer.nextCursor === null;
      this.isAtLoss.value = answer.nextCursor !== null && answer.runs.length === 0;
    }
    const begun = answer.runs.filter((row) => !known.has(rowKey(row)));
    this.held.value = mayMove || isFirst ? 0 : begun.length;
    // What the answer reaches and does not have is no longer part of this question.
    const reaches = (row: RunRow): boolean =>
      answer.nextCursor === null || (oldest !== undefined && row.startedAt > oldest.startedAt);
    const kept = old.flatMap((row) => {
      const now = fresh.get(rowKey(row));
      return now !== undefined ? [now] : reaches(row) ? [] : [row];
    });
    this.rows.value = this.held.value > 0 ? kept : sorted([...begun, ...kept]);
  }

  /** Loads the next page, if there is one. */
  async more(): Promise<void> {
    if (this.#isLoading || this.#cursor === null) return;
    this.#isLoading = true;
    try {
      const { runs, nextCursor } = await this.#page(this.#cursor);
      this.#cursor = nextCursor;
      this.isComplete.value = nextCursor === null;
      this.isAtLoss.value = nextCursor !== null && runs.length === 0;
      const known = new Set(this.rows.peek().map(rowKey));
      const others = runs.filter((row) => !known.has(rowKey(row)));
      this.rows.value = [...this.rows.peek(), ...others];
    } finally {
      this.#isLoading = false;
    }
  }

  /** Replaces the rows by all runs that match. */
  async loadAll(): Promise<void> {
    const rows: RunRow[] = [];
    let cursor: string | null = null;
    do {
      const answer: RunsAnswer = await this.#page(cursor);
      rows.push(...answer.runs);
      cursor = answer.nextCursor;
    } while (cursor !== null);
    this.#cursor = null;
    this.isComplete.value = true;
    this.isAtLoss.value = false;
    this.held.value = 0;
    this.rows.value = rows;
  }

  /** Number of runs that match, loaded or not. */
  async count(): Promise<number> {
    const { count } = await read<RunCountsAnswer>(
      "/run-counts",
      this.#params,
      this.#aborting.signal,
    );
    return count ?? 0;
  }

  /** Asks again for those of `ids` that are shown and lie behind the first page. */
  async refreshSome(ids: ReadonlySet<string>): Promise<void> {
    const behind = this.rows
      .peek()
      .slice(PAGE)
      .filter((row) => ids.has(row.workflowId));
    await Promise.all(
      behind.slice(0, SINGLES_MAX).map(async ({ workflowId, runNumber, shape }) => {
        const row = await read<RunRow>(runPath(workflowId), { run: runNumber, valueBytesMax: 0 });
        const key = rowKey(row);
        const changed = { ...row, shape };
        this.rows.value = this.rows.peek().map((one) => (rowKey(one) === key ? changed : one));
      }),
    );
  }

  /** Nobody looks at it any more. */
  close(): void {
    this.#aborting.abort();
  }

  #page(cursor: string | null): Promise<RunsAnswer> {
    const params = {
      ...this.#params,
      limit: cursor === null ? PAGE : FURTHER,
      shape: true,
      cursor,
    };
    return read<RunsAnswer>("/runs", params, this.#aborting.signal);
  }
}

function sorted(rows: readonly RunRow[]): RunRow[] {
  return [...rows].sort((one, other) => other.startedAt - one.startedAt);
}
