/**
 * One connection to PostgreSQL, through a client of `pg`.
 *
 * Invariants: every failure closes the connection or rejects its statement, and none is thrown
 * elsewhere. The application's settings of `pg` change no result, and its tracing sees no
 * statement. No cancel request is sent, because that would end a commit's wait for the synchronous
 * standby and make the commit visible.
 */

import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";
import type * as Pg from "pg";
import { unrecorded } from "../../engine/execution/base/tracing.ts";
import { errorMessage } from "../../errors/base.ts";
import { invariant } from "../../util/base/assert.ts";
import type { Logger } from "../../util/base/logger.ts";

/** Dependencies of a connection. */
export interface ConnectionParts {
  readonly pg: typeof Pg;
  readonly url: string;
  /** Replaces the password of the URL. */
  readonly password?: (() => Promise<string>) | undefined;
  readonly logger: Logger;
}

/** A statement with a name stays prepared in its session. */
type Statement = {
  readonly text: string;
  readonly values: readonly unknown[];
  readonly name?: string;
};

const CONNECT_TIMEOUT_MS = 10_000;
/**
 * A connection without traffic for this long is closed, whether it is idle or waits for an answer,
 * in ms.
 */
export const SILENCE_MS = 15_000;
const KEEPALIVE_MS = 10_000;
/**
 * A plan that was made for a nearly empty table reads all of it, however it has grown. So a plan is
 * used only this many times.
 */
const USES_PER_PLAN = 64;
const DISCARD_PLANS: Statement = { text: "discard plans", values: [] };
/** Selects the id of the server's process. */
export const SERVER_PID = "select pg_backend_pid() as pid";
/**
 * Precedes a statement in its transaction and its round trip, because poolers refuse startup
 * parameters and lose session settings. The server does not notice that a client has given up, so
 * without the timeout every retry would leave a process waiting for the same lock. The planner
 * overestimates statements on a large inbox, and compiling them would take many times as long as
 * running them.
 */
const SETTINGS = `select where set_config('lock_timeout', '5s', true) || set_config('bytea_output', 'hex', true)
  || case current_setting('jit', true) when 'on' then set_config('jit', 'off', true) else '' end is null`;

/**
 * Parsers by the id of the type: boolean, bytea, integer, float8 and text[]. Values of other types
 * stay text.
 */
const PARSERS: Readonly<Record<number, (text: string) => unknown>> = {
  16: (text) => text === "t",
  17: (text) => Buffer.from(text.slice(2), "hex"),
  23: Number,
  701: Number,
  1009: (text) =>
    [...text.matchAll(/"((?:[^"\\]|\\.)*)"|[^{},]+/gs)].map(
      ([plain, quoted]) => quoted?.replaceAll(/\\(.)/gs, "$1") ?? plain,
    ),
};
const TYPES = { getTypeParser: (id: number) => PARSERS[id] ?? String };

/** Decoders of PostgreSQL's binary formats. */
export const BINARY = {
  boolean: (bytes: Buffer): boolean => bytes[0] === 1,
  bigint: (bytes: Buffer): number => Number(bytes.readBigInt64BE()),
  // A copy, because `pg` reuses its buffer.
  bytea: (bytes: Buffer): Buffer => Buffer.from(bytes),
};
/** A decoder for each column of a result, in the order of the columns. Nulls are not decoded. */
export type Columns<Row> = { readonly [Name in keyof Row]: (bytes: Buffer) => Row[Name] };
/**
 * Size of the signature and the flags with which a binary copy starts, in bytes. The length of an
 * extension follows.
 */
const COPY_HEADER_BYTES = 15;

/** A connection that runs one statement at a time. */
export class Connection {
  isClosed = false;
  /** Called after each period without traffic. */
  onSilence = (): void => this.close(new Error("Connection timed out"));
  readonly client: Pg.Client & { processID?: number };
  /** A comment that identifies this connection's statements on the server, even behind a pooler. */
  readonly tag: string = `/*${randomUUID().slice(-12)}*/`;
  readonly #parts: ConnectionParts;
  readonly #socket: Socket;
  #reject: (error: Error) => void = ignore;
  /**
   * False behind a pooler, which may lend another session to each statement. Undefined until a
   * statement is to be prepared.
   */
  #isDirect: boolean | undefined;
  /** Names of the prepared statements, by their text. */
  readonly #names = new Map<string, string>();
  #preparedUses = 0;

  /** Reads the files that the URL names, and throws if that fails. Does not connect. */
  constructor(parts: ConnectionParts) {
    this.#parts = parts;
    this.client = new parts.pg.Client({
      connectionString: parts.url,
      fallback_application_name: "raftwork",
      connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
      keepAlive: true,
      keepAliveInitialDelayMillis: KEEPALIVE_MS,
    });
    // As an option, it would be overridden by the URL, even by one without a password.
    if (parts.password) Object.assign(this.client, { password: this.#password });
    this.#socket = this.client.connection.stream as Socket;
    this.#socket.on("timeout", () => this.onSilence());
    this.client.on("error", (error) => this.close(error));
    // If an operator cancels the wait for the standby, the commit succeeds with only a warning.
    // Repeating the statement waits again.
    this.client.on("notice", ({ routine }) => routine === "SyncRepWaitForLSN" && this.close());
  }

  readonly #password = async (): Promise<string> => {
    try {
      const password = await this.#parts.password?.();
      if (typeof password === "string" && password !== "") return password;
      throw new Error(`it is ${password === "" ? "empty" : `of type ${typeof password}`}`);
    } catch (cause) {
      const message = errorMessage(cause);
      throw new Error(`No password: ${message}`, { cause });
    }
  };

  /** Bytes received, including parts of a TLS record. */
  get bytesRead(): number {
    return this.#socket.bytesRead;
  }

  /** Bytes sent, including those that still wait in a buffer. */
  get bytesWritten(): number {
    return (this.client.connection.stream as Socket).bytesWritten;
  }

  /** Connects and logs in. */
  open(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      this.setSilence(SILENCE_MS);
      const done = (error: Error | null): void => (error ? reject(error) : resolve());
      unrecorded(this.#parts.logger, () => this.client.connect(done));
    });
  }

  /** Returns the id of the server's process that runs a statement of this connection. */
  async serverPid(): Promise<number | undefined> {
    return (await this.run<{ pid: number }>(SERVER_PID))[0]?.pid;
  }

  /** Sets the period after which `onSilence` is called, in ms. */
  setSilence(periodMs: number): void {
    this.#socket.setTimeout(periodMs);
  }

  /**
   * Runs a statement as a transaction. Unless it is bare, its waits for locks are limited. A bare
   * one with values is prepared, if the connection is direct. Rejects with the error of `pg`.
   */
  run<Row>(text: string, values: readonly unknown[] = [], isBare = false): Promise<Row[]> {
    if (isBare && values.length > 0) return this.#sendPrepared(text, values);
    if (isBare) return this.#send({ text, values });
    if (values.length === 0) return this.#send({ text: `${SETTINGS}; ${text}`, values });
    return this.#send({ text, values }, { text: SETTINGS, values: [] });
  }

  /**
   * Runs a select as a binary COPY, because `pg` decodes the fields of all other results as UTF-8.
   * COPY has no parameters, so the values are settings of its transaction. As literals, they would
   * fill `pg_stat_statements` with one entry for each call.
   */
  async copy<Row>(
    select: string,
    values: readonly string[],
    columns: Columns<Row>,
  ): Promise<Row[]> {
    const sets = values.map(
      (_, at) => ` or set_config('raftwork.p${at + 1}', $${at + 1}, true) is null`,
    );
    const text = `copy (${select.replaceAll(/\$(\d+)/g, "current_setting('raftwork.p$1')")}) to stdout (format binary)`;
    const rows: Row[] = [];
    // The server sends one message for each row, the first with the header, and then -1 as a number
    // of fields.
    const handleCopyData = ({ chunk }: { chunk: Buffer }): void => {
      try {
        const at =
          rows.length > 0 ? 0 : COPY_HEADER_BYTES + 4 + chunk.readInt32BE(COPY_HEADER_BYTES);
        if (chunk.readInt16BE(at) !== -1) rows.push(decodeRow(chunk.subarray(at + 2), columns));
      } catch (cause) {
        this.close(new Error("Unexpected row in a binary copy", { cause }));
      }
    };
    const methods = { handleCopyData, requiresPreparation: () => true };
    await this.#send({ text, values: [] }, { text: SETTINGS + sets.join(""), values }, methods);
    return rows;
  }

  async #sendPrepared<Row>(text: string, values: readonly unknown[]): Promise<Row[]> {
    // A pooler announces a process id of its own.
    this.#isDirect ??= (await this.serverPid()) === this.client.processID;
    if (!this.#isDirect) return this.#send({ text, values });
    const name = this.#names.getOrInsertComputed(text, () => `raftwork_${randomUUID().slice(-12)}`);
    this.#preparedUses += 1;
    const isPlanOld = this.#preparedUses % USES_PER_PLAN === 0;
    return this.#send({ text, values, name }, isPlanOld ? DISCARD_PLANS : undefined);
  }

  /**
   * Sends a statement after its settings, in one transaction. `methods` replace those of the query
   * of `pg`.
   */
  #send<Row>(
    { text, values, name = "" }: Statement,
    settings?: Statement,
    methods?: object,
  ): Promise<Row[]> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      const config = { name, text, values: values as unknown[], types: TYPES };
      const query = new this.#parts.pg.Query(config, (error, results) => {
        if (error) reject(error);
        else resolve(([results].flat().at(-1) as Pg.QueryResult).rows as Row[]);
      });
      const submit = query.submit.bind(query);
      query.submit = (wire) => {
        wire.stream.cork();
        if (settings !== undefined) {
          wire.parse({ name: "", text: settings.text, types: [] }, true);
          wire.bind({ values: settings.values as string[] }, true);
          wire.execute({}, true);
        }
        // The client has just applied `pg.defaults.binary`.
        Object.assign(query, { binary: false }, methods);
        submit(wire);
        wire.stream.uncork();
      };
      unrecorded(this.#parts.logger, () => this.client.query(query));
    });
  }

  /**
   * Closes the socket without waiting for the server, and rejects the call in flight. Idempotent.
   */
  close(reason: Error = new Error("Connection terminated")): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#reject(reason);
    this.client.end(ignore);
    this.client.connection.stream.destroy();
  }
}

function decodeRow<Row>(fields: Buffer, columns: Columns<Row>): Row {
  const row: Record<string, unknown> = {};
  let end = 0;
  for (const name in columns) {
    const length = fields.readInt32BE(end);
    end += 4 + Math.max(0, length);
    row[name] = length < 0 ? null : columns[name](fields.subarray(end - length, end));
  }
  invariant(end === fields.length, "a row must have the expected columns");
  return row as Row;
}

function ignore(): void {}
