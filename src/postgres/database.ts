/**
 * The connections of one node to PostgreSQL: a small pool, and one connection for notifications.
 *
 * Every statement is a transaction of its own and leaves no state in the session, so a pooler in transaction mode works. Every statement
 * must be safe to repeat, because it is sent again if its connection breaks.
 */
import { Socket } from "node:net";
import type * as Pg from "pg";
import { InvalidArgumentError, RuntimeClosedError } from "../errors/index.ts";
import { codeOf, databaseError } from "./errors.ts";
import { quoted } from "./schema.ts";

/** A database with Raftwork's tables. */
export interface Database {
  /** Host, port and name, for messages. */
  readonly name: string;
  /** False while notifications do not arrive, so that the caller has to poll. */
  readonly isListening: boolean;
  /** Runs a statement, in which `raftwork.` stands for the schema. Rejects only with a RaftworkError. */
  query<Row>(text: string, values?: readonly unknown[]): Promise<Row[]>;
  /** Starts listening, unless it is listening or cannot. Call it again to replace a broken connection. Never rejects. */
  listen(channel: string, onNotification: (payload: string) => void): Promise<void>;
  /** Closes all connections at once. Statements in flight reject. Idempotent. */
  close(): void;
}

/** An expression that makes its statement's commit synchronous, whatever the default of the server is. */
export const DURABLY = `set_config('synchronous_commit',
  case current_setting('synchronous_commit') when 'remote_apply' then 'remote_apply' else 'on' end, true)`;

const POOL_SIZE = 3;
const CONNECT_TIMEOUT_MS = 10_000;
/** A statement without an answer after this time is abandoned with its connection, in ms. */
const STATEMENT_TIMEOUT_MS = 15_000;
const KEEPALIVE_MS = 10_000;
/** A statement is sent at most this often, which gets past all broken connections in the pool. */
const SENDS_MAX = POOL_SIZE + 1;

/** Returns a database without connecting to it. @throws {InvalidArgumentError} if `pg` is missing or rejects the URL. */
export async function openDatabase(location: { url: string; schema: string }): Promise<Database> {
  // The name is a variable, so that bundlers do not look for a package that may be missing.
  const name = "pg";
  const { default: pg } = (await import(name).catch((cause: unknown) => {
    const expected = "used with the package pg: npm install pg";
    const found = "a failure to load it";
    throw new InvalidArgumentError({ field: "postgresLog", expected, found }, { cause });
  })) as { default: typeof Pg };
  try {
    return new PooledDatabase(pg, location);
  } catch (error) {
    // The error is not passed on, because it may quote the password.
    const expected = "a URL whose parameters and files pg can read";
    const found = `one that fails with ${codeOf(error) || "an error"}`;
    throw new InvalidArgumentError({ field: "postgresLog.url", expected, found });
  }
}

class PooledDatabase implements Database {
  readonly name: string;
  readonly #schemaPrefix: string;
  readonly #newClient: () => Pg.Client;
  readonly #pool: Pg.Pool;
  readonly #sockets = new Set<Socket>();
  readonly #rejects = new Set<(error: Error) => void>();
  #listener: "none" | "connecting" | "listening" | "unsupported" = "none";
  #isClosed = false;

  constructor(pg: typeof Pg, { url, schema }: { url: string; schema: string }) {
    const config = {
      connectionString: url,
      fallback_application_name: "raftwork",
      connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
      query_timeout: STATEMENT_TIMEOUT_MS,
      keepAlive: true,
      keepAliveInitialDelayMillis: KEEPALIVE_MS,
      stream: () => this.#newSocket(),
    };
    this.#newClient = () => new pg.Client(config);
    const { host, port, database } = this.#newClient();
    this.name = `${host}:${port}/${database} (schema ${schema})`;
    this.#schemaPrefix = `${quoted(schema)}.`;
    // The pool drops an idle connection that fails.
    this.#pool = new pg.Pool({ ...config, max: POOL_SIZE }).on("error", ignore);
  }

  get isListening(): boolean {
    return this.#listener === "listening";
  }

  query<Row>(text: string, values: readonly unknown[] = []): Promise<Row[]> {
    const statement = text.replaceAll("raftwork.", this.#schemaPrefix);
    return new Promise((resolve, reject) => {
      const send = (sends: number): void => {
        if (this.#isClosed) return reject(new RuntimeClosedError());
        this.#rejects.add(reject);
        this.#pool.query(statement, values as unknown[], (error: Error | undefined, result) => {
          this.#rejects.delete(reject);
          if (!error) resolve(result.rows as Row[]);
          else if (sends < SENDS_MAX && isBrokenConnection(error)) send(sends + 1);
          else reject(databaseError(error, this.name));
        });
      };
      send(1);
    });
  }

  async listen(channel: string, onNotification: (payload: string) => void): Promise<void> {
    if (this.#listener !== "none" || this.#isClosed) return;
    this.#listener = "connecting";
    let client: (Pg.Client & { processID?: number }) | undefined;
    const broken = (): void => {
      if (client === undefined) return;
      client.connection.stream.destroy();
      client = undefined;
      if (this.#listener !== "unsupported") this.#listener = "none";
    };
    try {
      client = this.#newClient().on("error", broken).on("end", broken);
      client.on("notification", ({ payload = "" }) => onNotification(payload));
      await client.connect();
      // A pooler announces a process id of its own. It would accept LISTEN, and pass the notifications to other clients.
      const { rows } = await client.query<{ pid: number }>("select pg_backend_pid() as pid");
      if (Number(rows[0]?.pid) === client.processID) {
        await client.query(`listen ${quoted(channel)}`);
        if (client !== undefined) this.#listener = "listening";
        return;
      }
      this.#listener = "unsupported";
    } catch (error) {
      if (["0A000", "42601", "42883"].includes(codeOf(error))) this.#listener = "unsupported";
    }
    broken();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const reject of this.#rejects) reject(new RuntimeClosedError());
    this.#pool.end(ignore);
    // `end` says goodbye on idle connections, but would wait for busy ones and for a server that does not respond.
    for (const socket of this.#sockets) socket.destroy();
  }

  #newSocket(): Socket {
    const socket = new Socket().once("close", () => this.#sockets.delete(socket));
    this.#sockets.add(socket);
    return socket;
  }
}

function isBrokenConnection(error: Error): boolean {
  const isReset = ["ECONNRESET", "EPIPE", "57P01"].includes(codeOf(error));
  return isReset || error.message === "Connection terminated unexpectedly";
}

function ignore(): void {}
