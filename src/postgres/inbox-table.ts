/**
 * The table `inbox` and all statements of nodes on it. inbox-drain.ts explains how they deliver each row once.
 *
 * A row is `ready` for the leader, `waiting` for code, a time or an earlier row, or `refused`. Each of these has a partial index, so rows
 * that wait cost the others nothing. The table is empty or huge by turns, and its statistics are usually wrong. So no statement leaves the
 * planner a choice: each finds ids through one index, and passes them on as an array.
 */
import type { InboxAdmin, InboxCount, InboxCounts, InboxFilter, InboxRow } from "../api/inbox.ts";
import { type Database, DURABLY } from "./database.ts";

/** Rows that the leader takes at a time. At most half as many stop waiting meanwhile, so that new rows keep their share. */
export const BATCH_ROWS = 500;
/** A row with this many interruptions may be their cause, so it ends its batch. */
export const ALONE_AFTER = 3;
/** Rows of one order key that stop waiting at a time. They are delivered one by one. */
const NEXT_ROWS = 100;
/** Rows that one statement of an operator changes. */
const REPAIR_ROWS = 5000;

/** Returns no row if the table is missing, or is the application's own table of that name. Needs no privilege. */
const PROBE = `select pg_relation_size(conrelid) > 0 as "isUsed",
    (select bool_and(has_table_privilege(conrelid, one)) from unnest(array['select', 'update', 'delete']) one) as "isAllowed"
  from pg_constraint where conrelid = to_regclass('raftwork.inbox') and conname = 'raftwork_inbox_v1'`;
const AGE_MS = "(extract(epoch from statement_timestamp() - created_at) * 1000)::float8";
const OLDEST_MS = AGE_MS.replace("created_at", "min(created_at)");
/**
 * The condition on the row's term fails if a later leader takes it while this statement runs. The limit is hidden from the planner, which
 * would sort all ready rows if it expected few.
 */
const TAKE = `with next as (select id, term, case when interruptions + 1 >= ${ALONE_AFTER} then $4::bigint when bytes > $5 then 0 else bytes end as bytes from raftwork.inbox
    where status = 'ready' and id not in (select unnest($3::bigint[])) and $1 = (select term from raftwork.cluster limit 1)
    order by id + 0 limit (select ${BATCH_ROWS}))
  update raftwork.inbox set term = $1, taken_at = coalesce(taken_at, $2), order_key = null,
    interruptions = interruptions + (taken_at is not null and term <> $1)::integer
  where id = any(array(select id from (select id, sum(bytes) over (order by id) - bytes as before from next) sums where before < $4))
    and status not in ('waiting', 'refused') and (term <= $1 or term = any(array(select distinct term from next))) and (select ${DURABLY}) <> ''
  returning id::float8, left(workflow_id, 2000) as "workflowId", case when bytes <= $5 then body end as body, bytes,
    tries, interruptions, request_id as "requestId", ${AGE_MS} as "ageMs"`;
const OF_KEY = "from raftwork.inbox where order_key = key order by id + 0";
const FIRST_WAITING = `select key, id::float8 from unnest($1::text[]) key, lateral (select id ${OF_KEY} limit 1) first`;
const DELETE = `delete from raftwork.inbox where id = any($1::bigint[]) and (select ${DURABLY}) <> ''`;
/** The delay doubles from a quarter of a second to half a minute. */
const PUT_BACK = `update raftwork.inbox set taken_at = null, interruptions = 0, request_id = gen_random_uuid(),
    (status, error, tries, order_key, needs, retry_at) = (
      select case when one.key is null then 'refused' else 'waiting' end, one.error::json, tries + (one.error is not null)::integer, one.key, one.needs,
        case when one.key || one.error is not null and one.needs is null then now() + 2 ^ least(tries, 7) * interval '250 milliseconds' end
      from jsonb_to_record($3::jsonb -> request_id::text) one(key text, error text, needs text))
  where id = any($2::bigint[]) and term = $1 and $3::jsonb ? request_id::text and (select ${DURABLY}) <> ''`;
const MAKE_READY = "update raftwork.inbox set status = 'ready', needs = null, retry_at = null";
const WAKE = `${MAKE_READY} where status = 'waiting' and id = any(array(
    (select id from raftwork.inbox where retry_at <= now() order by retry_at limit ${BATCH_ROWS / 2})
    union all select id from unnest($1::text[]) key,
      lateral (select id from raftwork.inbox where needs = key order by id + 0 limit ${BATCH_ROWS / 2}) deployed
    limit ${BATCH_ROWS / 2}) || array(
    select id from unnest($2::text[]) key, lateral (select id ${OF_KEY} limit ${NEXT_ROWS}) next where (select error is null ${OF_KEY} limit 1)))`;
const WAKE_FIRSTS = `${MAKE_READY} where status = 'waiting' and id = any(array(
    select min(id) from raftwork.inbox where order_key is not null group by order_key having min(id) = min(id) filter (where error is null)))`;
const OVERVIEW = `select min(taken_at)::float8 as "takenAt", ${OLDEST_MS} as "readyMs",
    (select min(order_key) is not null from raftwork.inbox) as "hasWaiting" from raftwork.inbox where status = 'ready'`;
/** A long body is not read. A workflow id is left out if one of its rows waits after an error, which a timer may have to end. */
const SIGNALS = `select left(workflow_id, 2000) as "workflowId", max(id)::float8 as "lastId", ${OLDEST_MS} as "ageMs" from raftwork.inbox
  where status <> 'refused' and (order_key is not null or bytes > 2000 or strpos(body::text, '"signal"') > 0)
  group by 1 having bool_and(status = 'ready' or error is null) order by 2 limit 100000`;

const STATUS = "case status when 'refused' then 'refused' else 'waiting' end";
const MATCHING = `($1::bigint[] is null or id = any($1)) and ($2::text is null or ${STATUS} = $2) and id <= $3`;
const COUNTS = `select ${STATUS} as status, count(*)::float8 as rows, max(id)::float8 as "lastId",
  round(${OLDEST_MS}) as "oldestAgeMs" from raftwork.inbox group by 1`;
const LIST = `select id::float8, ${STATUS} as status, left(workflow_id, 2000) as "workflowId", left(body::text, 1000) as body,
    bytes as "bodyBytes", round(extract(epoch from created_at) * 1000)::float8 as "createdAt", tries, error
  from (select * from raftwork.inbox where ${MATCHING} and id > $4 order by id limit $5) page order by 1`;
const RETRY = `${MAKE_READY} where status <> 'ready' and id = any(array(select id from raftwork.inbox
  where ${MATCHING} and id > $4 and status <> 'ready' and error is not null order by id limit ${REPAIR_ROWS})) returning id::float8`;
const UNTAKEN = "(taken_at is null or term <> (select term from raftwork.cluster limit 1))";
/** The newest rows go first, because the deletion of a row lets the later rows of its workflow id pass. */
const DISCARD = `delete from raftwork.inbox where ${UNTAKEN} and id = any(array(select id from raftwork.inbox
  where ${MATCHING} and id < $4 and ${UNTAKEN} order by id desc limit ${REPAIR_ROWS})) returning id::float8, ${DURABLY}`;

/** A row as the leader takes it. */
export interface TakenRow {
  readonly id: number;
  readonly workflowId: string | null;
  /** Null if it is too large. */
  readonly body: string | null;
  readonly bytes: number;
  readonly tries: number;
  /** Number of terms in a row that have taken it and ended without its outcome. */
  readonly interruptions: number;
  /** A UUID. */
  readonly requestId: string;
  readonly ageMs: number;
}

/** Why a row stays in the table. All texts come from `asciiJson`. */
export interface Setback {
  /** The order key under which the row waits. Without it, the row is refused. */
  readonly key?: string | undefined;
  /** Without it, the row waits for an earlier one. */
  readonly error?: string | undefined;
  /** The workflow that no member has. Without it, a waiting row with an error is retried after a delay. */
  readonly needs?: string | undefined;
}

/** The rows of one workflow id that may be signals. */
interface Signals extends Pick<TakenRow, "workflowId" | "ageMs"> {
  readonly lastId: number;
}

interface TakeRequest {
  readonly term: number;
  readonly machineTime: number;
  readonly exceptIds: readonly number[];
  /** Only the last row reaches beyond this. */
  readonly bytesMax: number;
  readonly bodyBytesMax: number;
}

interface Overview {
  /** The earliest machine time at which a row was taken that is neither deleted nor put back. */
  readonly takenAt: number | null;
  /** Age of the oldest ready row. */
  readonly readyMs: number | null;
  readonly hasWaiting: boolean;
}

/** Returns the statements that create the table in a schema, whose name is quoted. */
export function inboxSql(schema: string): string {
  return `-- Starts and signals that the leader has yet to deliver. Applications insert workflow_id and body.
create table if not exists ${schema}.inbox (
  id bigint generated always as identity constraint raftwork_inbox_v1 primary key,
  workflow_id text,
  body json not null,
  bytes integer generated always as (octet_length(body::text)) stored,
  created_at timestamptz not null default statement_timestamp(),
  status text not null default 'ready',
  error json,
  tries integer not null default 0,
  request_id uuid not null default gen_random_uuid(),
  term bigint not null default 0,
  taken_at bigint,
  interruptions integer not null default 0,
  order_key text collate "C",
  needs text collate "C",
  retry_at timestamptz
);
create index if not exists inbox_ready on ${schema}.inbox ((id + 0)) where status = 'ready';
create index if not exists inbox_order on ${schema}.inbox (order_key, (id + 0)) where order_key is not null;
create index if not exists inbox_needs on ${schema}.inbox (needs, (id + 0)) where needs is not null;
create index if not exists inbox_retry on ${schema}.inbox (retry_at) where retry_at is not null;
`;
}

/** Returns JSON that a database of any encoding can store. */
export function asciiJson(value: unknown): string {
  const escaped = (one: string): string => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(value).replace(/[^ -~]/g, escaped);
}

/** The table as one node uses it. */
export class InboxTable implements InboxAdmin {
  readonly #database: Database;
  #last: Promise<unknown> = Promise.resolve();
  #counting: Promise<InboxCounts> | null = null;

  constructor(database: Database) {
    this.#database = database;
  }

  /** A table is unused while it is missing or has no page. */
  async probe(): Promise<"unused" | "denied" | "used"> {
    const [table] = await this.#query<{ isUsed: boolean; isAllowed: boolean }>(PROBE);
    if (table?.isUsed !== true) return "unused";
    return table.isAllowed ? "used" : "denied";
  }

  async overview(): Promise<Overview> {
    return (await this.#query<Overview>(OVERVIEW))[0] as Overview;
  }

  /** Returns the signals that only wait for their turn. Reads all rows. */
  signals(): Promise<Signals[]> {
    return this.#query(SIGNALS);
  }

  /** Ends all delays between tries. */
  async wakeDelayed(): Promise<void> {
    await this.#query(`${MAKE_READY} where retry_at is not null`);
  }

  /** Marks the first ready rows as taken, and returns them in order. Returns none if the term is over. */
  async take(request: TakeRequest): Promise<TakenRow[]> {
    const { term, machineTime, exceptIds, bytesMax, bodyBytesMax } = request;
    const values = [term, machineTime, exceptIds, bytesMax, bodyBytesMax];
    return (await this.#query<TakenRow>(TAKE, values)).sort((one, other) => one.id - other.id);
  }

  /** Returns, for each order key that has one, the id of the first row that was put back and has not been taken again. */
  async firstWaiting(keys: readonly string[]): Promise<Map<string, number>> {
    const rows = await this.#query<{ key: string; id: number }>(FIRST_WAITING, [keys]);
    return new Map(rows.map(({ key, id }) => [key, id]));
  }

  /** Deletes the rows without a setback. Puts back the others with a new request id, unless they have been taken again. */
  async settle(
    term: number,
    outcomes: readonly { row: TakenRow; setback: Setback | null }[],
  ): Promise<void> {
    const delivered = outcomes.filter(({ setback }) => setback === null).map(({ row }) => row.id);
    if (delivered.length > 0) await this.#query(DELETE, [delivered]);
    const left = outcomes.filter(({ setback }) => setback !== null);
    if (left.length === 0) return;
    const setbacks = Object.fromEntries(left.map(({ row, setback }) => [row.requestId, setback]));
    await this.#query(PUT_BACK, [term, left.map(({ row }) => row.id), JSON.stringify(setbacks)]);
  }

  /** Makes waiting rows ready whose delay is over, whose workflow is deployed, or that are next for one of the order keys. */
  async wake(deployed: readonly string[], keys: readonly string[]): Promise<void> {
    await this.#query(WAKE, [deployed, keys]);
  }

  /** Makes rows ready that wait for an earlier row that is gone. Reads all waiting rows. */
  async wakeFirsts(): Promise<void> {
    await this.#query(WAKE_FIRSTS);
  }

  counts(): Promise<InboxCounts> {
    return (this.#counting ??= this.#count().finally(() => (this.#counting = null)));
  }

  async list(filter: InboxFilter, page: { afterId: number; limit: number }): Promise<InboxRow[]> {
    type Row = Omit<InboxRow, "error"> & { error: string | null };
    const rows = await this.#ifUsed<Row>(LIST, [...valuesOf(filter), page.afterId, page.limit]);
    return rows.map((row) => ({
      ...row,
      error: JSON.parse(row.error ?? "null") as InboxRow["error"],
    }));
  }

  retry(filter: InboxFilter): Promise<number> {
    return this.#repair(RETRY, filter, 0, Math.max);
  }

  async discard(filter: InboxFilter): Promise<number> {
    const count = await this.#repair(DISCARD, filter, Number.MAX_SAFE_INTEGER, Math.min);
    if (count > 0) await this.wakeFirsts();
    return count;
  }

  async #count(): Promise<InboxCounts> {
    const none = { rows: 0, oldestAgeMs: 0, lastId: 0 };
    const rows = await this.#ifUsed<InboxCount & { status: string }>(COUNTS);
    const found = Object.fromEntries(rows.map(({ status, ...count }) => [status, count]));
    return { waiting: none, refused: none, ...found };
  }

  /** Repeats a statement from `fromId` on, each time past the `last` id that it has returned. */
  async #repair(
    text: string,
    filter: InboxFilter,
    fromId: number,
    last: typeof Math.max,
  ): Promise<number> {
    for (let count = 0, pastId = fromId; ; ) {
      const rows = await this.#ifUsed<{ id: number }>(text, [...valuesOf(filter), pastId]);
      if (rows.length === 0) return count;
      count += rows.length;
      pastId = last(...rows.map(({ id }) => id));
    }
  }

  async #ifUsed<Row>(text: string, values?: readonly unknown[]): Promise<Row[]> {
    return (await this.probe()) === "unused" ? [] : this.#query(text, values);
  }

  /** Runs one statement at a time. An application may lock this table, and must not take the log's connections with it. */
  #query<Row>(text: string, values?: readonly unknown[]): Promise<Row[]> {
    const rows = this.#last.then(() => this.#database.query<Row>(text, values));
    this.#last = rows.then(ignore, ignore);
    return rows;
  }
}

function valuesOf({ ids, status, throughId = Number.MAX_SAFE_INTEGER }: InboxFilter): unknown[] {
  return [ids ?? null, status ?? null, throughId];
}

function ignore(): void {}
