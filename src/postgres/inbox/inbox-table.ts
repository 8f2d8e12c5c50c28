/**
 * The table `inbox`, and the statements with which the leader delivers its rows. inbox-drain.ts
 * explains why each takes effect once.
 *
 * A row is `ready` for the leader, `waiting` for code, a time or an earlier row, or `refused`. Each
 * of these has a partial index, so rows that wait cost the others nothing. The table is empty or
 * huge by turns, and its statistics are usually wrong. So no statement leaves the planner a choice:
 * each finds ids through one index, and passes them on as an array.
 *
 * Others use the database too. So no statement waits for a row that is locked, and none reads the
 * whole table, which a `statement_timeout` may not allow. A row is known by its request id, because
 * an application can reset the sequence of `id`.
 */
import { isUtf8 } from "node:buffer";
import { type Database, DURABLY } from "../database/database.ts";

/**
 * Rows that the leader takes at a time. At most half as many stop waiting meanwhile, so that new
 * rows keep their share.
 */
export const BATCH_ROWS = 500;
/** A row with this many interruptions may be their cause, so it ends its batch. */
export const ALONE_AFTER = 3;
/** Rows of one order key that stop waiting at a time. They are delivered one by one. */
const NEXT_ROWS = 100;
/**
 * Rows that one statement reads. Work on the whole table takes one statement for each such *window*
 * of ids.
 */
const WINDOW_ROWS = 10_000;
/** Locked rows that a statement passes over to fill its batch. */
const LOCKED_ROWS_MAX = WINDOW_ROWS - BATCH_ROWS;
const LATE_SIGNALS_MAX = 100_000;

/**
 * Select the rows of the window in `$1` and `$2`. The subqueries hide the bounds from the planner,
 * which then always takes the index.
 */
export const IN_WINDOW = "id > (select $1::bigint) and id <= (select $2::bigint)";
/** Like `IN_WINDOW`, for the ready rows. */
export const READY_IN_WINDOW: string = `status = 'ready' and ${IN_WINDOW.replaceAll("id", "id + 0")}`;
const WINDOW_END = `offset (select ${WINDOW_ROWS - 1}) limit 1`;
const WINDOW_ENDS = {
  all: `select id::float8 as "endId" from raftwork.inbox where ${IN_WINDOW} order by id ${WINDOW_END}`,
  ready: `select id::float8 as "endId" from raftwork.inbox where ${READY_IN_WINDOW} order by id + 0 ${WINDOW_END}`,
};

/**
 * Returns an expression for a text as UTF-8 bytes. A database in SQL_ASCII stores any bytes, and
 * `left` may cut a character in two. As text, one such value would fail the whole statement.
 */
export function utf8(text: string): string {
  return `convert_to(${text}, case getdatabaseencoding() when 'SQL_ASCII' then 'SQL_ASCII' else 'UTF8' end)`;
}

/**
 * Returns a condition that selects those of a subquery's ids whose rows no other transaction has
 * locked.
 */
export function unlocked(ids: string): string {
  return `id = any(array(select id from raftwork.inbox where id = any(array(${ids})) for update skip locked))`;
}

/**
 * Returns no row if the table is missing, or is the application's own table of that name. Needs no
 * privilege.
 */
const PROBE = `select pg_relation_size(conrelid) > 0 as "isUsed",
    (select bool_and(has_table_privilege(conrelid, one)) from unnest(array['select', 'update', 'delete']) one) as "isAllowed",
    row_security_active(conrelid) and exists (select from unnest('{r,w,d}'::"char"[]) command where (
      select bool_and(pg_get_expr(polqual, polrelid) = 'true') filter (where not polpermissive) is false
        or bool_or(pg_get_expr(polqual, polrelid) = 'true') filter (where polpermissive) is not true
      from pg_policy where polrelid = conrelid and polcmd in ('*', command)
        and exists (select from unnest(polroles) one where case one when 0 then true else pg_has_role(one, 'usage') end))) as "hidesRows"
  from pg_constraint where conrelid = to_regclass('raftwork.inbox') and conname = 'raftwork_inbox_v1'`;
/**
 * The condition is evaluated before the columns, which take the lock on the table. A `lock_timeout`
 * of 0 would mean no limit.
 */
const PROBE_NO_WAIT = `${PROBE} and set_config('lock_timeout', '1ms', true) <> ''`;
const ADVANCE_SEQUENCE = `select setval(name, last) from cast(pg_get_serial_sequence('raftwork.inbox', 'id') as regclass) name,
    (select max(id) as last from raftwork.inbox) used
  where case when has_sequence_privilege(name, 'select') and has_sequence_privilege(name, 'update')
    then coalesce(pg_sequence_last_value(name), 0) < last end`;

const AGE_MS = "(extract(epoch from statement_timestamp() - created_at) * 1000)::float8";
/** The age of the oldest row of a group, in ms. */
export const OLDEST_MS: string = AGE_MS.replace("created_at", "min(created_at)");
/** The workflow id, cut off where it is too long to be valid. */
export const WORKFLOW_ID: string = `${utf8("left(workflow_id, 2000)")} as "workflowId"`;
const IS_HEX = "getdatabaseencoding() = 'SQL_ASCII'";
/**
 * Like `utf8`, for the rows of a batch. Bytes are twice the size and slower to read, so other
 * encodings send text.
 */
const textOrHex = (text: string): string =>
  `case when ${IS_HEX} then encode(${utf8(text)}, 'hex') else ${text} end`;
/**
 * Has one row, with the time that the server needed to find the rows `due`. Planning and the wait
 * for a lock on the table come before it.
 */
const POLL = `(select count(*)::integer as found, (extract(epoch from clock_timestamp() - statement_timestamp()) * 1000)::float8 as "readMs"
  from due) poll`;
/** The rows that were `due` and are not `free`. */
const LOCKED =
  "raftwork.inbox where id = any(array(select id from due except select id from free))";
const LOCK = `id::float8, order_key as key, xmax::text as "lockedBy"`;

const IS_DURABLE = `(select ${DURABLY}) <> ''`;
const NOT_IN_FLIGHT = "request_id not in (select unnest($3::uuid[]))";
/**
 * The condition on the row's term fails if a later leader takes it while this statement runs. The
 * limit is hidden from the planner, which would sort all ready rows if it expected few. The body of
 * a locked row is read only if it may have the order key.
 */
const TAKE = `with ahead as (select id, term from raftwork.inbox
    where id = any($6::bigint[]) and status not in ('waiting', 'refused') and ${NOT_IN_FLIGHT} order by id + 0 limit $7::integer - ${BATCH_ROWS / 2}),
  due as (select * from (select * from ahead union
      (select id, term from raftwork.inbox where status = 'ready' and ${NOT_IN_FLIGHT} order by id + 0 limit (select $7::integer))) next
    where $1 = (select term from raftwork.cluster limit 1)),
  free as (select id, case when interruptions + 1 >= ${ALONE_AFTER} then $4::bigint when bytes > $5 then 0 else bytes end as bytes from raftwork.inbox
    where id = any(array(select id from due)) and status not in ('waiting', 'refused')
      and (term <= $1 or term = any(array(select distinct term from due))) for update skip locked),
  sums as (select id, sum(bytes) over (order by id not in (select id from ahead), id) - bytes as before from free),
  taken as (update raftwork.inbox set term = $1, taken_at = coalesce(taken_at, $2), order_key = null,
      interruptions = interruptions + (taken_at is not null and term <> $1)::integer
    where id = any(array(select id from sums where before < $4)) and ${IS_DURABLE} returning *)
  select found, "readMs", ${IS_HEX} as "isHex", id::float8, ${textOrHex("left(workflow_id, 2000)")} as "workflowId",
    case when bytes <= $5 then ${textOrHex("body::text")} end as body, bytes, tries, interruptions, request_id as "requestId", ${AGE_MS} as "ageMs", "lockedBy"
  from ${POLL} left join (
    select id, workflow_id, body, bytes, tries, interruptions, request_id, created_at, null as "lockedBy" from taken union all
    select id, workflow_id, case when workflow_id is null and body::text ~ '"(workflowId|debounce)"' then body end,
      bytes, tries, interruptions, request_id, created_at, xmax::text from ${LOCKED}) batch on true`;
const OF_KEY = "from raftwork.inbox where order_key = key order by id + 0";
/**
 * A cancel that waits for its turn has this and its order key in `needs`, so that the index finds
 * it among any number of signals.
 */
export const CANCEL_MARK = "cancel ";
const FIRST_WAITING = `select key, id::float8,
    coalesce((select id from raftwork.inbox where needs = '${CANCEL_MARK}' || key order by id + 0 desc limit 1), 0)::float8 as "cancelId"
  from unnest($1::text[]) key, lateral (select id ${OF_KEY} limit 1) first`;

/**
 * Returns the start of a statement that changes those of the rows `due` that meet a condition and
 * are not locked.
 */
function changing(due: string, condition: string, change: string): string {
  return `with due(id) as (${due}),
  free as (select id from raftwork.inbox where id = any(array(select id from due)) and ${condition} for update skip locked),
  changed as (${change} where id = any(array(select id from free)))`;
}

const IS_DELIVERED = "(request_id in (select unnest($2::uuid[]))) is true";
const DELETE = `${changing("select unnest($1::bigint[])", `${IS_DELIVERED} and ${IS_DURABLE}`, "delete from raftwork.inbox")}
  select ${LOCK} from ${LOCKED} and ${IS_DELIVERED}`;
const IS_SET_BACK = "term = $1 and $3::jsonb ? request_id::text";
/** The delay doubles from a quarter of a second to half a minute. */
const PUT_BACK = `${changing(
  "select unnest($2::bigint[])",
  `${IS_SET_BACK} and ${IS_DURABLE}`,
  `update raftwork.inbox set taken_at = null, interruptions = 0, request_id = gen_random_uuid(),
    (status, error, tries, order_key, needs, retry_at) = (
      select case when one.key is null then 'refused' else 'waiting' end, one.error::json, tries + (one.error is not null)::integer, one.key, one.needs,
        case when one.key || one.error is not null and one.needs is null then now() + 2 ^ least(tries, 7) * interval '250 milliseconds' end
      from jsonb_to_record($3::jsonb -> request_id::text) one(key text, error text, needs text))`,
)} select ${LOCK} from ${LOCKED} and ${IS_SET_BACK}`;
/** The start of a statement that gives rows to the leader again. */
export const MAKE_READY =
  "update raftwork.inbox set status = 'ready', needs = null, retry_at = null";

/**
 * Returns a statement that makes those of the rows `due` ready that meet a condition. It returns
 * the locked ones, beside `columns`.
 */
function waking(due: string, condition: string, columns: string): string {
  return `${changing(due, condition, MAKE_READY)}
  select ${columns}, locked.* from ${POLL} left join (select ${LOCK} from ${LOCKED} and ${condition}) locked on true`;
}

const WAKE = waking(
  `((select id from raftwork.inbox where retry_at <= now() order by retry_at limit (select $3::integer))
    union all select id from unnest($1::text[]) key,
      lateral (select id from raftwork.inbox where needs = key order by id + 0 limit (select $3::integer)) deployed
    limit (select $3::integer))
  union all select id from unnest($2::text[]) key, lateral (select id ${OF_KEY} limit ${NEXT_ROWS}) next where (select error is null ${OF_KEY} limit 1)`,
  "status = 'waiting'",
  `found, "readMs"`,
);
const WAKE_DELAYED = waking(
  `select id from raftwork.inbox where retry_at is not null order by retry_at limit (select ${WINDOW_ROWS})`,
  "(retry_at is not null) is true",
  "found",
);
/** Reads a page of order keys. The id is null for a key whose first row has an error. */
const WAKE_FIRSTS = waking(
  `select case when min(id) = min(id) filter (where is_free) then min(id) end, order_key, count(*) as rows
    from (select order_key, id, error is null as is_free from raftwork.inbox
      where order_key > (select $1::text) order by order_key, id + 0 limit (select ${WINDOW_ROWS})) page group by order_key`,
  "status = 'waiting'",
  `(select max(order_key) from due having sum(rows) = ${WINDOW_ROWS}) as "lastKey"`,
);
const OVERVIEW = `select min(taken_at)::float8 as "takenAt", ${OLDEST_MS} as "readyMs",
    (select min(order_key) is not null from raftwork.inbox) as "hasWaiting" from raftwork.inbox where ${READY_IN_WINDOW}`;
/**
 * A long body is not read. A workflow id is left out if one of its rows waits after an error, which
 * a timer may have to end.
 */
const SIGNALS = `select ${WORKFLOW_ID}, "lastId", "ageMs" from (
    select workflow_id, max(order_key) as key, max(id)::float8 as "lastId", ${OLDEST_MS} as "ageMs" from raftwork.inbox
    where ${IN_WINDOW} and status <> 'refused'
      and (order_key is not null or bytes > 2000 or strpos(body::text, '"signal"') > 0 or strpos(body::text, 'cancel"') > 0)
    group by 1 having bool_and(status = 'ready' or error is null)) late
  where (select status = 'ready' or error is null ${OF_KEY} limit 1) is not false`;

/** A row as the leader takes it. */
export interface TakenRow {
  readonly id: number;
  readonly workflowId: string | null;
  /** Null if it is too large. */
  readonly body: string | null;
  /** True if a database in SQL_ASCII has the id or the body in another encoding than UTF-8. */
  readonly isMalformed?: boolean;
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
  /**
   * The workflow that no member has, or the mark of a cancel. Without it, a waiting row with an
   * error is retried after a delay.
   */
  readonly needs?: string | undefined;
}

/** A row that a statement has left as it was, because another transaction has locked it. */
export interface LockedRow {
  readonly id: number;
  /** The order key under which it waits, if it does. */
  readonly key: string | null;
  /** The id of that transaction. */
  readonly lockedBy: string;
}

/** The result of a search for rows that are due. */
export interface Poll {
  /** The server's time for the search, in ms. */
  readonly readMs: number;
  /** True if more rows may be due than the statement has changed. */
  readonly hasMore: boolean;
}

/** The ids after the first number, through the second. */
export type Window = readonly [afterId: number, throughId: number];

/** The rows of one workflow id that may be signals or cancels. */
interface Signals extends Pick<TakenRow, "workflowId" | "ageMs"> {
  readonly lastId: number;
}

interface FirstWaiting {
  readonly key: string;
  readonly id: number;
  /** The id of the last cancel that waits under that key; 0 if none does. */
  readonly cancelId: number;
}

interface TakeRequest {
  readonly term: number;
  readonly machineTime: number;
  readonly inFlight: readonly TakenRow[];
  /** Rows that need not wait for those before them. */
  readonly aheadIds: readonly number[];
  /** Only the last row reaches beyond this. */
  readonly bytesMax: number;
  readonly bodyBytesMax: number;
}

interface Batch extends Poll {
  /** In the order of their ids. */
  readonly rows: TakenRow[];
  /** The rows that would have been taken, in the same order. */
  readonly locked: (TakenRow & Pick<LockedRow, "lockedBy">)[];
}

interface Overview {
  /** The earliest machine time at which a row was taken that is neither deleted nor put back. */
  readonly takenAt: number | null;
  /** Age of the oldest ready row. */
  readonly readyMs: number | null;
  readonly hasWaiting: boolean;
}

interface Probe {
  /** False while the table is missing or has no page. */
  readonly isUsed: boolean;
  readonly isAllowed: boolean;
  /**
   * True if row-level security applies to this user, and its policies do not plainly allow every
   * row.
   */
  readonly hidesRows: boolean;
}

/** A row as a statement returns it. */
export type Stored<Row> = Omit<Row, "workflowId"> & { readonly workflowId: Buffer | null };
/**
 * A statement that polls returns one row even if it finds none. Its other columns are null then.
 */
type Polled<Row> = Row & { readonly found: number; readonly readMs: number };

/** Returns the statements that create the table in a schema, whose name is quoted. */
export function inboxSql(schema: string): string {
  return `-- Starts, signals and cancels that the leader has yet to deliver. Applications insert workflow_id and body.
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
export class InboxTable {
  readonly #database: Pick<Database, "query">;
  #last: Promise<unknown> = Promise.resolve();
  /**
   * The numbers of locked rows that the last statements have met. The next ones read that many
   * more.
   */
  readonly #lockedRows = { ready: 0, waiting: 0 };

  constructor(database: Pick<Database, "query">) {
    this.#database = database;
  }

  async probe(): Promise<Probe> {
    const [table] = await this.query<Probe>(PROBE);
    return table ?? { isUsed: false, isAllowed: false, hidesRows: false };
  }

  /** Like `probe`, but fails at once if the table is locked. Returns nothing if it is missing. */
  async probeNoWait(): Promise<Probe | undefined> {
    return (await this.query<Probe>(PROBE_NO_WAIT))[0];
  }

  /** Moves the sequence past the ids in the table, if it is behind them and this user may. */
  async advanceSequence(): Promise<void> {
    await this.query(ADVANCE_SEQUENCE);
  }

  /** Reads all ready rows. */
  async overview(): Promise<Overview> {
    const parts: Overview[] = [];
    for await (const window of this.windows("ready"))
      parts.push(...(await this.query<Overview>(OVERVIEW, window)));
    const marks = parts.flatMap(({ takenAt }) => takenAt ?? []);
    const ages = parts.flatMap(({ readyMs }) => readyMs ?? []);
    return {
      takenAt: marks.length > 0 ? Math.min(...marks) : null,
      readyMs: ages.length > 0 ? Math.max(...ages) : null,
      hasWaiting: parts.some(({ hasWaiting }) => hasWaiting),
    };
  }

  /**
   * Returns the first signals that only wait for their turn. A workflow id can occur again, with
   * later rows. Reads all rows.
   */
  async signals(): Promise<Signals[]> {
    const signals: Signals[] = [];
    for await (const window of this.windows("all")) {
      for (const { workflowId, ...rest } of await this.query<Stored<Signals>>(SIGNALS, window))
        signals.push({ ...rest, workflowId: workflowId?.toString() ?? null });
      if (signals.length >= LATE_SIGNALS_MAX) break;
    }
    return signals;
  }

  /** Ends all delays between tries. Returns the locked rows, which keep theirs. */
  async wakeDelayed(): Promise<LockedRow[]> {
    for (;;) {
      const answer = await this.query<Polled<LockedRow>>(WAKE_DELAYED);
      const locked = answer.filter(({ id }) => id !== null);
      if (answer[0]?.found !== WINDOW_ROWS || locked.length === WINDOW_ROWS) return locked;
    }
  }

  /** Marks the first ready rows as taken, and returns them. Returns none if the term is over. */
  async take(request: TakeRequest): Promise<Batch> {
    const { term, machineTime, inFlight, aheadIds, bytesMax, bodyBytesMax } = request;
    const except = inFlight.map(({ requestId }) => requestId);
    const limit = BATCH_ROWS + this.#lockedRows.ready;
    const values = [term, machineTime, except, bytesMax, bodyBytesMax, aheadIds, limit];
    type Row = Polled<TakenRow & { isHex: boolean; lockedBy: string }>;
    const answer = await this.query<Row>(TAKE, values);
    const { found, readMs, isHex } = answer[0] as Row;
    const all = (isHex ? answer.map(fromHex) : answer).filter(({ id }) => id !== null);
    all.sort((one, other) => one.id - other.id);
    const locked = all.filter(({ lockedBy }) => lockedBy !== null);
    const rows = all.filter(({ lockedBy }) => lockedBy === null);
    this.#lockedRows.ready = Math.min(locked.length, LOCKED_ROWS_MAX);
    return { rows, locked, readMs, hasMore: found >= limit || found > all.length };
  }

  /**
   * Returns, for each order key that has one, the first row that was put back and has not been
   * taken again.
   */
  firstWaiting(keys: readonly string[]): Promise<FirstWaiting[]> {
    return this.query<FirstWaiting>(FIRST_WAITING, [keys]);
  }

  /**
   * Deletes the rows without a setback. Puts back the others with a new request id, unless they
   * have been taken again.
   */
  async settle(
    term: number,
    outcomes: readonly { row: TakenRow; setback: Setback | null }[],
  ): Promise<LockedRow[]> {
    const delivered = outcomes.filter(({ setback }) => setback === null).map(({ row }) => row);
    const names = [delivered.map(({ id }) => id), delivered.map(({ requestId }) => requestId)];
    const locked = delivered.length > 0 ? await this.query<LockedRow>(DELETE, names) : [];
    const left = outcomes.filter(({ setback }) => setback !== null);
    if (left.length === 0) return locked;
    const setbacks = Object.fromEntries(left.map(({ row, setback }) => [row.requestId, setback]));
    const values = [term, left.map(({ row }) => row.id), JSON.stringify(setbacks)];
    return locked.concat(await this.query<LockedRow>(PUT_BACK, values));
  }

  /**
   * Makes waiting rows ready whose delay is over, whose workflow is deployed, or that are next for
   * one of the order keys.
   */
  async wake(
    deployed: readonly string[],
    keys: readonly string[],
  ): Promise<Poll & { locked: LockedRow[] }> {
    const limit = BATCH_ROWS / 2 + this.#lockedRows.waiting;
    const answer = await this.query<Polled<LockedRow>>(WAKE, [deployed, keys, limit]);
    const { found, readMs } = answer[0] as Polled<LockedRow>;
    const locked = answer.filter(({ id }) => id !== null);
    this.#lockedRows.waiting = Math.min(locked.length, LOCKED_ROWS_MAX);
    return { locked, readMs, hasMore: found >= limit && found > locked.length };
  }

  /**
   * Makes rows ready that wait for an earlier row that is gone, and returns those that are locked.
   * Reads all waiting rows.
   */
  async wakeFirsts(): Promise<LockedRow[]> {
    const locked: LockedRow[] = [];
    for (let key: string | null = ""; key !== null;) {
      const answer: (LockedRow & { lastKey: string | null })[] = await this.query(WAKE_FIRSTS, [
        key,
      ]);
      locked.push(...answer.filter(({ id }) => id !== null));
      key = answer[0]?.lastKey ?? null;
    }
    return locked;
  }

  /** Divides a range of ids into windows that one statement can read. Yields at least one. */
  async *windows(
    rows: keyof typeof WINDOW_ENDS,
    [afterId, throughId]: Window = [0, Number.MAX_SAFE_INTEGER],
  ): AsyncGenerator<Window> {
    for (let from = afterId; ;) {
      const [full] = await this.query<{ endId: number }>(WINDOW_ENDS[rows], [from, throughId]);
      yield [from, full?.endId ?? throughId];
      if (full === undefined) return;
      from = full.endId;
    }
  }

  /**
   * Runs one statement at a time. An application may lock this table, and must not take the log's
   * connections with it.
   */
  query<Row>(text: string, values?: readonly unknown[]): Promise<Row[]> {
    const rows = this.#last.then(() => this.#database.query<Row>(text, values));
    this.#last = rows.then(ignore, ignore);
    return rows;
  }
}

function fromHex<Row extends TakenRow>(row: Row): Row {
  const texts = [row.workflowId, row.body].map((hex) =>
    hex === null ? null : Buffer.from(hex, "hex"),
  );
  const [workflowId, body] = texts.map((bytes) => bytes?.toString() ?? null);
  const isMalformed = texts.some((bytes) => bytes !== null && !isUtf8(bytes));
  return { ...row, workflowId, body, isMalformed };
}

function ignore(): void {}
