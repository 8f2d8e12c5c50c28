/**
 * One connection to PostgreSQL, through a client of `pg`.
 *
 * Invariants: every failure closes the connection or rejects its statement, and none is thrown elsewhere. The application's settings of
 * `pg` change no result, and its tracing sees no statement. No cancel request is sent, because that would end a commit's wait for the
 * synchronous standby and make the commit visible.
 */
import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";
import type * as Pg from "pg";
import type { Logger } from "../util/logger.ts";
import { unrecorded } from "../workflow/execution/tracing.ts";

/** Dependencies of a connection. */
export interface ConnectionParts {
  readonly pg: typeof Pg;
  readonly url: string;
  /** Replaces the password of the URL. */
  readonly password?: (() => Promise<string>) | undefined;
  readonly logger: Logger;
}

const CONNECT_TIMEOUT_MS = 10_000;
/** A connection without traffic for this long is closed, whether it is idle or waits for an answer, in ms. */
export const SILENCE_MS = 15_000;
const KEEPALIVE_MS = 10_000;
/**
 * Precedes a statement in its transaction and its round trip, because poolers refuse startup parameters and lose session settings. The
 * server does not notice that a client has given up, so without the timeout every retry would leave a process waiting for the same lock.
 */
const SETTINGS = `select where set_config('lock_timeout', '5s', true) || set_config('bytea_output', 'hex', true) is null`;

/** Parsers by the id of the type: boolean, bytea, integer, float8 and text[]. Values of other types stay text. */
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
    // If an operator cancels the wait for the standby, the commit succeeds with only a warning. Repeating the statement waits again.
    this.client.on("notice", ({ routine }) => routine === "SyncRepWaitForLSN" && this.close());
  }

  readonly #password = async (): Promise<string> => {
    try {
      const password = await this.#parts.password?.();
      if (typeof password === "string" && password !== "") return password;
      throw new Error(`it is ${password === "" ? "empty" : `of type ${typeof password}`}`);
    } catch (cause) {
      const message = cause instanceof Error ? cause.message : String(cause);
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

  /** Sets the period after which `onSilence` is called, in ms. */
  setSilence(periodMs: number): void {
    this.#socket.setTimeout(periodMs);
  }

  /** Runs a statement as a transaction. Unless it is bare, its waits for locks are limited. Rejects with the error of `pg`. */
  run<Row>(text: string, values: readonly unknown[] = [], isBare = false): Promise<Row[]> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      const isSimple = values.length === 0;
      const statement = isSimple && !isBare ? `${SETTINGS}; ${text}` : text;
      const config = { text: statement, values: values as unknown[], types: TYPES };
      const query = new this.#parts.pg.Query(config, (error, results) => {
        if (error) reject(error);
        else resolve(([results].flat().at(-1) as Pg.QueryResult).rows as Row[]);
      });
      const submit = query.submit.bind(query);
      query.submit = (wire) => {
        wire.stream.cork();
        if (!isSimple && !isBare) {
          wire.parse({ name: "", text: SETTINGS, types: [] }, true);
          wire.bind({}, true);
          wire.execute({}, true);
        }
        // The client has just applied `pg.defaults.binary`.
        Object.assign(query, { binary: false });
        submit(wire);
        wire.stream.uncork();
      };
      unrecorded(this.#parts.logger, () => this.client.query(query));
    });
  }

  /** Closes the socket without waiting for the server, and rejects the call in flight. Idempotent. */
  close(reason: Error = new Error("Connection terminated")): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#reject(reason);
    this.client.end(ignore);
    this.client.connection.stream.destroy();
  }
}

function ignore(): void {}
