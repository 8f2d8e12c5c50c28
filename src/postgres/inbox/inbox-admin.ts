/**
 * The statements with which operators count, list, retry and discard the rows of the inbox. They
 * leave locked rows as they are.
 */
import type {
  InboxAdmin,
  InboxCount,
  InboxCounts,
  InboxFilter,
  InboxRow,
  InboxSnapshot,
} from "../../api/descriptions/inbox.ts";
import { type Database, DURABLY } from "../database/database.ts";
import { openInboxSnapshot } from "./inbox-backup.ts";
import {
  IN_WINDOW,
  type InboxTable,
  MAKE_READY,
  OLDEST_MS,
  type Stored,
  unlocked,
  utf8,
  type Window,
  WORKFLOW_ID,
} from "./inbox-table.ts";

const STATUS = "case status when 'refused' then 'refused' else 'waiting' end";
const MATCHING = `${IN_WINDOW} and ($3::bigint[] is null or id = any($3)) and ($4::text is null or ${STATUS} = $4)`;
const COUNTS = `select ${STATUS} as status, count(*)::float8 as rows, max(id)::float8 as "lastId",
  round(${OLDEST_MS}) as "oldestAgeMs" from raftwork.inbox where ${IN_WINDOW} group by 1`;
const LIST = `select id::float8, ${STATUS} as status, ${WORKFLOW_ID}, ${utf8("left(body::text, 1000)")} as body,
    bytes as "bodyBytes", round(extract(epoch from created_at) * 1000)::float8 as "createdAt", tries, error
  from (select * from raftwork.inbox where ${MATCHING} order by id limit $5) page order by 1`;
const HAS_ERROR = "status <> 'ready' and error is not null";
const RETRY = `${MAKE_READY} where ${HAS_ERROR}
  and ${unlocked(`select id from raftwork.inbox where ${MATCHING} and ${HAS_ERROR}`)} returning true`;
const UNTAKEN = "(taken_at is null or term <> (select term from raftwork.cluster limit 1))";
const DISCARD = `delete from raftwork.inbox where ${UNTAKEN}
  and ${unlocked(`select id from raftwork.inbox where ${MATCHING} and ${UNTAKEN}`)} returning ${DURABLY}`;

/** The operator's access to the table of one node. */
export class InboxTableAdmin implements InboxAdmin {
  readonly #table: InboxTable;
  readonly #database: Database;
  #counting: Promise<InboxCounts> | null = null;

  constructor(table: InboxTable, database: Database) {
    this.#table = table;
    this.#database = database;
  }

  async isUsed(): Promise<boolean> {
    return (await this.#table.probe()).isUsed;
  }

  openSnapshot(): Promise<InboxSnapshot> {
    return openInboxSnapshot(this.#database, { isNode: true });
  }

  counts(): Promise<InboxCounts> {
    return (this.#counting ??= this.#count().finally(() => (this.#counting = null)));
  }

  async list(filter: InboxFilter, page: { afterId: number; limit: number }): Promise<InboxRow[]> {
    type Row = Stored<Omit<InboxRow, "body" | "error">> & { body: Buffer; error: string | null };
    const rows: Row[] = [];
    for await (const window of this.#windows(filter, page.afterId)) {
      const values = [...valuesOf(window, filter), page.limit - rows.length];
      if (rows.push(...(await this.#table.query<Row>(LIST, values))) === page.limit) break;
    }
    return rows.map((row) => ({
      ...row,
      workflowId: row.workflowId?.toString() ?? null,
      // A character that was cut in two is left out.
      body: new TextDecoder().decode(row.body, { stream: true }),
      error: JSON.parse(row.error ?? "null") as InboxRow["error"],
    }));
  }

  async retry(filter: InboxFilter): Promise<number> {
    let count = 0;
    for await (const window of this.#windows(filter))
      count += (await this.#table.query(RETRY, valuesOf(window, filter))).length;
    return count;
  }

  async discard(filter: InboxFilter): Promise<number> {
    const windows: Window[] = [];
    for await (const window of this.#windows(filter)) windows.push(window);
    let count = 0;
    // The newest rows go first, because the deletion of a row lets the later rows of its workflow
    // id pass.
    for (const window of windows.toReversed())
      count += (await this.#table.query(DISCARD, valuesOf(window, filter))).length;
    if (count > 0) await this.#table.wakeFirsts();
    return count;
  }

  async #count(): Promise<InboxCounts> {
    const none = { rows: 0, oldestAgeMs: 0, lastId: 0 };
    const counts = { waiting: none, refused: none };
    type Row = InboxCount & Pick<InboxRow, "status">;
    for await (const window of this.#windows({})) {
      for (const { status, ...part } of await this.#table.query<Row>(COUNTS, window)) {
        const { rows, oldestAgeMs } = counts[status];
        counts[status] = {
          rows: rows + part.rows,
          oldestAgeMs: Math.max(oldestAgeMs, part.oldestAgeMs),
          lastId: part.lastId,
        };
      }
    }
    return counts;
  }

  /** Yields no window if the table is unused. A list of ids is short, so one window holds it. */
  async *#windows(
    { ids, throughId = Number.MAX_SAFE_INTEGER }: InboxFilter,
    afterId = 0,
  ): AsyncGenerator<Window> {
    if (!(await this.isUsed())) return;
    if (ids === undefined) yield* this.#table.windows("all", [afterId, throughId]);
    else yield [afterId, throughId];
  }
}

function valuesOf(window: Window, { ids, status }: InboxFilter): unknown[] {
  return [...window, ids ?? null, status ?? null];
}
