/**
 * Nodes on virtual time whose log is in a real PostgreSQL, in a schema of their own. They call each
 * other through the database, the leader runs no step that another node can run, and a killed node
 * loses its disk.
 *
 * Invariants: nothing depends on real time. All nodes share one connection, on which PostgreSQL
 * sends a statement's notifications before its result. No callback runs while a statement executes.
 * `now()` in a statement reads a virtual clock.
 */
import { randomUUID } from "node:crypto";
import { Duplex } from "node:stream";
import { createBrotliCompress, createBrotliDecompress } from "node:zlib";
import { Client, types } from "pg";
import { Registry } from "../../../src/engine/execution/operations/registry.ts";
import { RuntimeClosedError } from "../../../src/errors/index.ts";
import { BINARY, type Columns } from "../../../src/postgres/database/connection.ts";
import type { Database } from "../../../src/postgres/database/database.ts";
import { databaseError } from "../../../src/postgres/database/errors.ts";
import { openTables } from "../../../src/postgres/database/tables.ts";
import { PostgresHost } from "../../../src/postgres/host.ts";
import { NodeCore } from "../../../src/runtime/node-core.ts";
import { runtimeOn } from "../../../src/runtime/workflow-runtime.ts";
import type { OpenRuntimeOptions, openNode } from "../../../src/testing/custom-runtime.ts";
import { MemoryNodes, type MemoryNodesOptions } from "../../../src/testing/memory-nodes.ts";
import type { TestPump } from "../../../src/testing/test-pump.ts";
import type { Scheduler } from "../../../src/util/system/scheduler.ts";
import { PostgresServer } from "../processes/postgres.ts";

/** The host passes `delayMs` on to its archiver. */
const SETTINGS = { leaseMs: 1000, snapshotAfterBytes: 1024, delayMs: 0 };
const DEFAULT_SETTINGS = { leaseMs: 2000, snapshotAfterBytes: 32 * 1024 * 1024 };
/** Virtual time that a statement, a result or a notification travels, in ms. */
const LATENCY_MS = 0.1;
/**
 * The most that the database's clock advances between two statements, in ms. A jump of time skips
 * heartbeats, and must end no lease.
 */
const CLOCK_STEP_MAX_MS = SETTINGS.leaseMs / 4;
const NOW = "to_timestamp(current_setting('test.now')::float8 / 1000)";
/**
 * The leader trims only up to the previous snapshot. Few scenarios write two, so their nodes would
 * never start from one.
 */
const TRIM = "delete from raftwork.log where idx < (select snapshot_idx from raftwork.cluster)";

let server: Promise<PostgresServer> | null = null;
/** The pumps of the open clusters. */
const pumps = new Set<Pick<TestPump, "hold">>();

/** Stops the server that the first cluster has started. Idempotent. */
export async function stopServer(): Promise<void> {
  const started = server;
  server = null;
  await (await started)?.[Symbol.asyncDispose]();
}

/** Opens a connection to the server that all clusters share. */
export async function connect(): Promise<Client> {
  server ??= PostgresServer.start({ fsync: "off", autovacuum: "off", jit: "off" });
  const client = new Client((await server).url()).setMaxListeners(0);
  // A node's connections do not parse JSON either.
  client.setTypeParser(types.builtins.JSON, String);
  await client.connect();
  return client;
}

/** Snapshots are compressed in the thread pool, which must take no virtual time either. */
export function holdWhileCompressing(pump: Pick<TestPump, "hold">): void {
  for (const stream of pumps.size === 0 ? [createBrotliCompress(), createBrotliDecompress()] : []) {
    // `brotliCompress` makes a stream of its own, and listens to its errors before any work.
    Object.getPrototypeOf(stream.destroy()).on = function (this: Duplex, event: string, listener) {
      if (event === "error") {
        const closed = new Promise((resolve) => Duplex.prototype.on.call(this, "close", resolve));
        for (const each of pumps) each.hold(closed);
      }
      return Duplex.prototype.on.call(this, event, listener);
    };
  }
  pumps.add(pump);
}

interface PostgresNodesOptions extends MemoryNodesOptions {
  /**
   * If true, the lease, snapshots, trimming and the placement of steps are as in a runtime with
   * default options.
   */
  readonly hasDefaults?: boolean;
  /** The option of `postgresLog`. */
  readonly archive?: boolean | undefined;
}

/** A node's statement that has arrived at the database. */
export interface Statement {
  readonly nodeId: string;
  readonly text: string;
  readonly values: readonly unknown[];
  /** Executes it, also after the node's death. */
  readonly execute: () => Promise<unknown[]>;
}

export class PostgresNodes extends MemoryNodes {
  /**
   * Returns a statement's answer. A test replaces it to hold, lose, repeat or fail statements and
   * answers.
   */
  intercept = (statement: Statement): Promise<unknown[]> => statement.execute();
  readonly #schema = `scenario_${randomUUID().replaceAll("-", "")}`;
  readonly #client = connect();
  readonly #scheduler: Scheduler;
  readonly #pump: TestPump;
  readonly #hasDefaults: boolean;
  readonly #archive: boolean | undefined;
  /** The database's clock, and the virtual time at which it was set. */
  #clock = { ms: 0, setAt: -Infinity };
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: PostgresNodesOptions, pump: TestPump) {
    super(options);
    this.#scheduler = options.scheduler;
    this.#pump = pump;
    this.#hasDefaults = options.hasDefaults ?? false;
    this.#archive = options.archive;
    holdWhileCompressing(pump);
  }

  override kill(nodeId: string): void {
    super.kill(nodeId);
    this.hosts.delete(nodeId);
  }

  /** Stops a process as SIGSTOP does, and returns the function that resumes it. */
  freeze(nodeId: string): () => void {
    const { scheduler, housekeeping } = this.host(nodeId);
    scheduler.stop();
    housekeeping.stop();
    return () => {
      housekeeping.resume();
      scheduler.resume();
    };
  }

  /** Executes a statement in no virtual time. `raftwork.` stands for the schema. */
  query(text: string, values: readonly unknown[] = []): Promise<unknown[]> {
    const rows = this.#last.then(() => this.#execute(text, values));
    this.#last = rows.catch(() => null);
    this.#pump.hold(rows);
    return rows;
  }

  override voters(nodeId: string): string[] {
    const { members } = this.core(nodeId).clusterAdmin.info();
    return members.filter(({ isConnected }) => isConnected).map((member) => member.nodeId);
  }

  /** Returns the number and size of the live rows of each table. */
  async tableSizes(): Promise<Record<string, { rows: number; bytes: number }>> {
    const client = await this.#client;
    const tables = await client.query("select tablename from pg_tables where schemaname = $1", [
      this.#schema,
    ]);
    const sizes = {};
    for (const { tablename } of tables.rows) {
      const { rows } = await client.query(
        `select count(*)::int as rows, coalesce(sum(pg_column_size(t.*)), 0)::int as bytes from ${this.#schema}.${tablename} t`,
      );
      sizes[tablename] = rows[0];
    }
    return sizes;
  }

  async disconnect(): Promise<void> {
    pumps.delete(this.#pump);
    await (await this.#client).end();
  }

  protected override async openProcess(options: OpenRuntimeOptions): ReturnType<typeof openNode> {
    const { housekeeping: scheduler = options.scheduler } = options;
    const registry = new Registry();
    for (const workflow of options.workflows) registry.add(workflow);
    const database = this.#database(options.nodeId, scheduler);
    const clusterId = await openTables(database, this.#schema);
    if (!this.#hasDefaults) await database.query(TRIM);
    const settings = this.#hasDefaults ? DEFAULT_SETTINGS : SETTINGS;
    const own = { ...settings, database, clusterId, scheduler, labels: options.execution.labels };
    const execution = this.#hasDefaults
      ? options.execution
      : { ...options.execution, stepPlacement: "others" as const };
    const core = await NodeCore.open({ ...options, registry, execution }, (dependencies) =>
      PostgresHost.open({ archive: this.#archive, ...options, ...dependencies, ...own }),
    );
    return { core, runtime: runtimeOn(core, { ...options, registry }) };
  }

  /** Returns the database as one process sees it. Its scheduler stops when it is killed. */
  #database(nodeId: string, scheduler: Scheduler): Database {
    const rejects = new Set<(error: Error) => void>();
    let isClosed = false;
    const later = (action: () => void): void => {
      scheduler.setTimeout(() => isClosed || action(), LATENCY_MS);
    };
    const query = <Row>(text: string, values: readonly unknown[] = []): Promise<Row[]> =>
      new Promise<Row[]>((resolve, reject) => {
        if (isClosed) throw new RuntimeClosedError();
        rejects.add(reject);
        const answer = (settle: () => void): void =>
          later(() => rejects.delete(reject) && settle());
        later(() => {
          this.intercept({ nodeId, text, values, execute: () => this.query(text, values) }).then(
            (rows) => answer(() => resolve(rows as Row[])),
            (error: Error) => answer(() => reject(databaseError(error, this.#schema))),
          );
        });
      });
    const database = {
      name: this.#schema,
      isListening: false,
      cannotListen: false,
      isLockedOut: false,
      reconnect: () => {},
      query,
      readBinary: async <Row>(text: string, values: readonly unknown[], columns: Columns<Row>) => {
        const rows = await query<Row>(text, values);
        for (const name in columns)
          for (const row of columns[name] === BINARY.bigint ? rows : [])
            row[name] &&= Number(row[name]) as never;
        return rows;
      },
      listen: async (channel: string, onNotification: (payload: string) => void) => {
        if (database.isListening) return;
        database.isListening = true;
        const notified = ({ payload = "" }): void => later(() => onNotification(payload));
        (await this.#client).on("notification", notified);
        await query(`listen "${channel}"`).catch(() => null);
      },
      close: () => {
        isClosed = true;
        for (const reject of rejects) reject(new RuntimeClosedError());
      },
    };
    return database;
  }

  async #execute(text: string, values: readonly unknown[]): Promise<unknown[]> {
    const client = await this.#client;
    if (text.includes("now()")) {
      const setAt = this.#scheduler.now();
      const ms = this.#clock.ms + Math.min(setAt - this.#clock.setAt, CLOCK_STEP_MAX_MS);
      const skippedMs = setAt - this.#clock.setAt - CLOCK_STEP_MAX_MS;
      this.#clock = { ms, setAt };
      // Snapshots become due by their age, which must include the time that the clock skips.
      if (this.#hasDefaults && skippedMs > 0 && skippedMs < Infinity)
        await client.query(
          `update ${this.#schema}.cluster set snapshot_at = snapshot_at - $1 * interval '1 ms'`,
          [skippedMs],
        );
      await client.query(`set test.now = ${ms}`);
    }
    const statement = text
      .replaceAll("raftwork.", `${this.#schema}.`)
      .replaceAll("clock_timestamp() - statement_timestamp()", "interval '0'")
      // The hour until a deleted history is erased includes the time that the clock skips.
      .replaceAll("now()", text.includes("deleted_at") ? "clock_timestamp()" : NOW)
      .replaceAll("clock_timestamp()", `to_timestamp(${this.#scheduler.wallMs() / 1000})`);
    return (await client.query(statement, [...values])).rows;
  }
}
