/**
 * Reads the rows of the inbox for a backup, and inserts them in a restore.
 *
 * Invariant: the rows and the end of the log are read in one transaction. So in the state at that
 * entry, a row that is gone has had its effect, and a row that is left has either had none or is
 * known by its request id. The restored row keeps that id, and the mark that keeps it from
 * expiring.
 */
import type { InboxSnapshot } from "../../api/descriptions/inbox.ts";
import { DatabaseAccessDeniedError, DatabaseMismatchError } from "../../errors/index.ts";
import type { StateRow } from "../../model/state/state-reader.ts";
import { isInboxRow } from "../../replication/storage/backup-file.ts";
import type { Database, Transaction } from "../database/database.ts";
import { readEntries } from "../log/log.ts";
import { IN_WINDOW, InboxTable, utf8 } from "./inbox-table.ts";

const PAGE_ROWS = 1000;
/** Only the last row of a page reaches beyond this. */
const PAGE_BYTES = 1024 * 1024;
/**
 * The stored form of a row is a JSON object of these columns, and of `body` and `error` as text.
 */
const COLUMNS =
  "workflow_id, created_at, status, tries, request_id, term, taken_at, interruptions, order_key, needs, retry_at";
const LAST_ENTRY = "select max(idx)::float8 as index from raftwork.log";
const COUNT = `select count(*)::float8 as rows from raftwork.inbox where ${IN_WINDOW}`;
const PAGE = `select id::float8, (select ${utf8("to_json(stored)::text")} from (select ${COLUMNS}, body::text, error::text) stored) as value
  from raftwork.inbox where id = any(array(select id from (select id, sum(bytes) over (order by id) - bytes as before
    from (select id, bytes from raftwork.inbox where id > (select $1::bigint) order by id limit (select ${PAGE_ROWS})) next) sums
    where before < ${PAGE_BYTES})) order by 1`;
/** The rows get new ids, in their order, so that the sequence needs no correction. */
const INSERT = `insert into raftwork.inbox (${COLUMNS}, body, error) select ${COLUMNS}, (body #>> '{}')::json, (error #>> '{}')::json
  from unnest($1::bytea[]) with ordinality given(value, place), json_populate_record(null::raftwork.inbox,
    convert_from(value, case getdatabaseencoding() when 'SQL_ASCII' then 'SQL_ASCII' else 'UTF8' end)::json) order by place`;

/**
 * Opens the rows as they are now. With `isNode`, those that row-level security hides are none of
 * the cluster's.
 * @throws {DatabaseAccessDeniedError} if another user may not see all rows.
 */
export async function openInboxSnapshot(
  database: Database,
  { isNode }: { readonly isNode: boolean },
): Promise<InboxSnapshot> {
  const transaction = await database.begin("repeatable read read only");
  async function* pages(): AsyncGenerator<Uint8Array[]> {
    for (let afterId = 0; ;) {
      const rows = await transaction.query<{ id: number; value: Buffer }>(PAGE, [afterId]);
      const last = rows.at(-1);
      if (last === undefined) return transaction.close();
      yield rows.map(({ value }) => value);
      afterId = last.id;
    }
  }
  try {
    const table = new InboxTable(transaction);
    const [last] = await transaction.query<{ index: number }>(LAST_ENTRY);
    const { isUsed, hidesRows } = await table.probe();
    if (isUsed && hidesRows && !isNode) {
      const reason =
        "row-level security may hide rows of the inbox. Back up as the table's owner, or run: create policy backups on SCHEMA.inbox to USER using (true)";
      throw new DatabaseAccessDeniedError({ database: database.name, reason });
    }
    let rows = 0;
    for await (const window of isUsed ? table.windows("all") : [])
      rows += (await table.query<{ rows: number }>(COUNT, window))[0]?.rows ?? 0;
    if (rows === 0) transaction.close();
    return {
      rows,
      pages: rows === 0 ? [] : pages(),
      entriesAfter: (index) => readEntries(database, index, last?.index ?? index),
      [Symbol.dispose]: transaction.close,
    };
  } catch (error) {
    transaction.close();
    throw error;
  }
}

/**
 * Inserts a backup's rows of the inbox, and yields those of the state.
 * @throws {DatabaseMismatchError} if there are any, and the schema has no inbox.
 */
export async function* restoreInbox(
  transaction: Transaction,
  pages: AsyncIterable<readonly StateRow[]>,
): AsyncGenerator<readonly StateRow[]> {
  for await (const page of pages) {
    yield page.filter((row) => !isInboxRow(row));
    const rows = page.filter(isInboxRow).map(({ value }) => Buffer.from(value));
    if (rows.length === 0) continue;
    if (!(await new InboxTable(transaction).probe()).isAllowed) {
      const reason =
        "the backup has rows of the inbox, but this user has no inbox here. Run the statements of `raftwork postgres sql --grant USER`, or choose another schema";
      throw new DatabaseMismatchError({ database: transaction.name, reason });
    }
    await transaction.query(INSERT, [rows]);
  }
}
