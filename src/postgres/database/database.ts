/**
 * The connections of one node to PostgreSQL: a small pool, and one connection for notifications.
 *
 * Every statement is a transaction of its own. Behind a pooler it leaves no state in the session,
 * so transaction mode works. Every statement must be safe to repeat, because it is sent again if
 * its connection breaks.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import type * as Pg from "pg";
import { InvalidArgumentError, RuntimeClosedError } from "../../errors/index.ts";
import { type Logger, silentLogger } from "../../util/base/logger.ts";
import { importModule } from "../../util/system/import-module.cjs";
import {
  type Columns,
  Connection,
  type ConnectionParts,
  SERVER_PID,
  SILENCE_MS,
} from "./connection.ts";
import { codeOf, databaseError, isBrokenConnection, isConflict } from "./errors.ts";
import { quoted } from "./schema.ts";

type Value = string | number | Uint8Array | readonly Value[];

/** A database with Raftwork's tables. */
export interface Database {
  /** Host, port and name, for messages. */
  readonly name: string;
  /** False while notifications do not arrive, so that the caller has to poll. */
  readonly isListening: boolean;
  /** True if notifications will never arrive, as behind a pooler in transaction mode. */
  readonly cannotListen: boolean;
  /** True if the server has done nothing but deny access for a minute. */
  readonly isLockedOut: boolean;
  /**
   * Runs a statement, in which `raftwork.` stands for the schema. Rejects only with a
   * RaftworkError. A bare statement is faster, but may wait for a lock without limit and must
   * return no bytea. Its text must be a constant, because it may stay prepared.
   */
  query<Row>(text: string, values?: readonly unknown[], isBare?: boolean): Promise<Row[]>;
  /**
   * Like `query`, for a select whose bytea should not travel as hex, at twice the size. Each
   * parameter needs a cast: `$1::bigint`.
   */
  readBinary<Row>(select: string, values: readonly Value[], columns: Columns<Row>): Promise<Row[]>;
  /**
   * Starts listening, unless it is listening or cannot. Call it again to replace a broken
   * connection. Never rejects.
   */
  listen(channel: string, onNotification: (payload: string) => void): Promise<void>;
  /**
   * Begins a transaction on a connection of its own, for work that needs several statements to be
   * atomic. They are not sent again.
   */
  begin(mode: TransactionMode): Promise<Transaction>;
  /** Closes all connections, and sends the statements in flight again on new ones. */
  reconnect(): void;
  /** Closes all connections at once. Statements in flight reject. Idempotent. */
  close(): void;
}

type TransactionMode = "repeatable read read only" | "read committed";

/** An open transaction. Closing it rolls it back, unless `commit` has been sent. */
export type Transaction = Pick<Database, "name" | "query" | "close">;

/** Options of a database. */
export interface DatabaseOptions extends Pick<ConnectionParts, "url" | "password"> {
  readonly schema: string;
  /**
   * A quiet listening connection is probed after this time, and an unanswered statement after half
   * of it.
   * @defaultValue 15 s, which is also the maximum
   */
  readonly leaseMs?: number | undefined;
}

/**
 * An expression that makes its statement's commit synchronous, and lets the warning of a cancelled
 * wait through, whatever the server's defaults are.
 */
export const DURABLY = `set_config('client_min_messages', 'warning', true) || set_config('synchronous_commit',
  case current_setting('synchronous_commit') when 'remote_apply' then 'remote_apply' else 'on' end, true)`;

const POOL_SIZE = 3;
/** A statement is sent at most this often, which gets past all broken connections in the pool. */
const SENDS_MAX = POOL_SIZE + 1;
/**
 * The same for conflicts between transactions, which occur if the default isolation level is above
 * read committed.
 */
const CONFLICTS_MAX = 50;
/** Longest pause in a transaction, in ms. A backup waits for its reader between statements. */
const TRANSACTION_IDLE_MS = 600_000;
const LOCKED_OUT_MS = 60_000;
/** Time for a trial notification to arrive after its commit, in ms. */
const NOTIFICATION_MS = 1000;
/**
 * The slowest link that a statement is given time for, because buffers on the way hide its
 * progress.
 */
const BYTES_PER_MS_MIN = 16;
/**
 * Returns a row if the server works on a statement with a tag, has just answered it, or does not
 * show what its sessions do.
 */
const AT_WORK = `select from pg_stat_activity where case when pid = pg_backend_pid() then state is distinct from 'active'
  else strpos(query, $1) > 0 and (wait_event_type is distinct from 'Client' or state_change > now() - $2 * interval '1 millisecond') end`;

/**
 * For libpq, `sslrootcert=system` means verify-full with the default authorities. `pg` takes it for
 * a file, and uses the last `sslmode`.
 */
export function urlForPg(url: string): string {
  const rest = url.replace(/(?<=[?&])sslrootcert=system(&|$)/, "");
  return rest === url ? rest : `${rest}&sslmode=verify-full`;
}

/**
 * Returns a database without connecting to it.
 * @throws {InvalidArgumentError} if `pg` is missing or rejects the URL.
 */
export async function openDatabase(
  options: DatabaseOptions,
  logger: Logger = silentLogger,
): Promise<Database> {
  const { default: pg } = (await importModule("pg").catch((cause: unknown) => {
    const message =
      "postgresLog needs the package pg, which could not be loaded. Run npm install pg";
    throw new InvalidArgumentError({ field: "postgresLog", message }, { cause });
  })) as { default: typeof Pg };
  try {
    return new PooledDatabase({ ...options, url: urlForPg(options.url), pg, logger });
  } catch (error) {
    // The error is not passed on, because it may quote the password.
    const expected = "a URL whose parameters and files (sslrootcert, sslcert, sslkey) pg can read";
    const found = `one that fails with ${codeOf(error) || "an error"}`;
    throw new InvalidArgumentError({ field: "postgresLog.url", expected, found });
  }
}

class PooledDatabase implements Database {
  readonly name: string;
  cannotListen = false;
  readonly #parts: DatabaseOptions & ConnectionParts;
  readonly #schemaPrefix: string;
  readonly #leaseMs: number;
  readonly #connections = new Set<Connection>();
  readonly #idle: Connection[] = [];
  /** Statements that wait for their turn, while as many run as the pool has connections. */
  readonly #waiting: (() => void)[] = [];
  #running = 0;
  #listener: { readonly connection: Connection; isReady: boolean } | null = null;
  /** Since when every statement has been denied, on the monotonic clock. */
  #deniedAt = Infinity;
  #isClosed = false;

  constructor(parts: DatabaseOptions & ConnectionParts) {
    this.#parts = parts;
    this.#leaseMs = Math.min(parts.leaseMs ?? Infinity, SILENCE_MS);
    const { host, port, database } = new Connection(parts).client;
    this.name = `${host}:${port}/${database} (schema ${parts.schema})`;
    this.#schemaPrefix = `${quoted(parts.schema)}.`;
  }

  get isListening(): boolean {
    return this.#listener?.isReady === true && !this.#listener.connection.isClosed;
  }

  get isLockedOut(): boolean {
    return performance.now() - this.#deniedAt >= LOCKED_OUT_MS;
  }

  query<Row>(text: string, values?: readonly unknown[], isBare = false): Promise<Row[]> {
    return this.#send(text, (on, tagged, isFirst) => on.run(tagged, values, isBare && isFirst));
  }

  readBinary<Row>(select: string, values: readonly Value[], columns: Columns<Row>): Promise<Row[]> {
    return this.#send(select, (on, tagged) => on.copy(tagged, values.map(textOf), columns));
  }

  async begin(mode: TransactionMode): Promise<Transaction> {
    if (this.#isClosed) throw new RuntimeClosedError();
    const connection = this.#newConnection();
    const failed = (cause: unknown): never => {
      connection.close();
      throw databaseError(cause, this.name);
    };
    const query = <Row>(text: string, values?: readonly unknown[]): Promise<Row[]> =>
      connection.run<Row>(text.replaceAll("raftwork.", this.#schemaPrefix), values).catch(failed);
    await connection.open().catch(failed);
    connection.setSilence(TRANSACTION_IDLE_MS);
    const idle = `set local idle_in_transaction_session_timeout = ${TRANSACTION_IDLE_MS}`;
    await connection.run(`begin isolation level ${mode}; ${idle}`, [], true).catch(failed);
    return { name: this.name, query, close: () => connection.close() };
  }

  async #send<Row>(
    text: string,
    run: (on: Connection, tagged: string, isFirst: boolean) => Promise<Row[]>,
  ): Promise<Row[]> {
    const statement = text.replaceAll("raftwork.", this.#schemaPrefix);
    if (this.#running < POOL_SIZE) this.#running += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      for (let sends = 1; !this.#isClosed; sends += 1) {
        let connection = this.#idle.pop();
        while (connection?.isClosed === true) connection = this.#idle.pop();
        const isNew = connection === undefined;
        let unwatch: (() => void) | undefined;
        try {
          connection ??= this.#newConnection();
          if (isNew) await connection.open();
          unwatch = this.#watch(connection, (sends * this.#leaseMs) / 2);
          const rows = await run(connection, connection.tag + statement, sends === 1);
          this.#deniedAt = Infinity;
          return rows;
        } catch (cause) {
          if (isConflict(cause) && sends < CONFLICTS_MAX) continue;
          // The server may have become a standby, and a new connection may reach the primary.
          connection?.close();
          if (this.#isClosed || (isBrokenConnection(cause) && sends < SENDS_MAX)) continue;
          const error = databaseError(cause, this.name);
          const isRefused =
            error.code === "ERR_DATABASE_ACCESS_DENIED" && codeOf(cause) !== "42501";
          this.#deniedAt = isRefused ? Math.min(this.#deniedAt, performance.now()) : Infinity;
          throw error;
        } finally {
          unwatch?.();
          if (connection?.isClosed === false) this.#idle.push(connection);
        }
      }
      throw new RuntimeClosedError();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }

  async listen(channel: string, onNotification: (payload: string) => void): Promise<void> {
    if (this.#listener?.connection.isClosed === false || this.cannotListen || this.#isClosed)
      return;
    try {
      const connection = this.#newConnection();
      const listener = { connection, isReady: false };
      this.#listener = listener;
      await connection.open();
      this.cannotListen = !(await this.#getsNotifications(connection));
      if (!this.cannotListen) {
        connection.client.on("notification", ({ payload = "" }) => onNotification(payload));
        await connection.run(`listen ${quoted(channel)}`);
        listener.isReady = true;
        return probe(connection, this.#leaseMs);
      }
    } catch (error) {
      this.cannotListen = ["0A000", "42601", "42883"].includes(codeOf(error));
    }
    this.#listener?.connection.close();
    if (!this.cannotListen) return;
    const message = "notifications do not pass this pooler or proxy; polling the database";
    this.#parts.logger.info({ database: this.name }, message);
  }

  reconnect(): void {
    for (const connection of this.#connections) connection.close();
  }

  close(): void {
    this.#isClosed = true;
    this.reconnect();
  }

  /**
   * Tries a notification, if a pooler or proxy announces a process id of its own. In transaction
   * mode a client has a session only during a statement, so none passes by chance while the
   * listener is idle. The channel is used once, because other clients may get that session.
   */
  async #getsNotifications(listener: Connection): Promise<boolean> {
    const ownPid = await listener.serverPid();
    if (ownPid === listener.client.processID) return true;
    const trial = `raftwork_trial_${randomUUID().slice(-12)}`;
    const arrived = new Promise<boolean>((resolve) =>
      listener.client.on("notification", ({ channel }) => channel === trial && resolve(true)),
    );
    await listener.run(`listen ${trial}`);
    // A pooler in transaction mode usually lends the same session again, which then stops listening
    // and answers the question.
    const [other] = await this.query<{ pid: number }>(
      `unlisten ${trial}; notify ${trial}; ${SERVER_PID}`,
    );
    const expired = delay(NOTIFICATION_MS, null, { ref: false }).then(() => nextTurn(false));
    const hasArrived = other?.pid !== ownPid && (await Promise.race([arrived, expired]));
    await listener.run(`unlisten ${trial}`);
    return hasArrived;
  }

  /**
   * Closes the connection if its next statement or the answer is lost, until the returned function
   * is called. Time alone cannot tell, so another connection asks the server. A blocked event loop,
   * a congested link or a full pooler delays that question too.
   */
  #watch(connection: Connection, periodMs: number): () => void {
    const { bytesWritten } = connection;
    let [bytesRead, waitedMs, isWatching] = [connection.bytesRead, 0, true];
    const isSilent = (): boolean => isWatching && connection.bytesRead === bytesRead;
    const check = async (): Promise<void> => {
      waitedMs += periodMs;
      if (isSilent() && connection.bytesWritten - bytesWritten <= waitedMs * BYTES_PER_MS_MIN) {
        const atWork = await this.query(AT_WORK, [connection.tag, periodMs / 2]).catch(() => null);
        // Both answers may arrive in the same iteration of the event loop.
        await nextTurn();
        if (atWork?.length === 0 && isSilent()) {
          this.#parts.logger.warn({ database: this.name }, "a connection is silent; replacing it");
          return connection.close();
        }
      }
      bytesRead = connection.bytesRead;
      if (isWatching) timer.refresh();
    };
    const timer = setTimeout(() => void check(), periodMs);
    return () => {
      isWatching = false;
      clearTimeout(timer);
    };
  }

  #newConnection(): Connection {
    for (const old of this.#connections) if (old.isClosed) this.#connections.delete(old);
    const connection = new Connection(this.#parts);
    this.#connections.add(connection);
    return connection;
  }
}

/** Returns a value in PostgreSQL's input syntax. */
function textOf(value: Value): string {
  if (typeof value !== "object") return String(value);
  if ("byteLength" in value) return `\\x${Buffer.from(value).toString("hex")}`;
  return `{${value.map((one) => `"${textOf(one).replaceAll(/["\\]/g, "\\$&")}"`).join()}}`;
}

/**
 * Sends a statement after each period of silence, and closes the connection if the last one is
 * unanswered.
 */
function probe(connection: Connection, periodMs: number): void {
  let isWaiting = false;
  connection.setSilence(periodMs);
  connection.onSilence = () => {
    if (isWaiting) return connection.close();
    isWaiting = true;
    void connection.run("select", [], true).then(
      () => (isWaiting = false),
      () => connection.close(),
    );
  };
}
