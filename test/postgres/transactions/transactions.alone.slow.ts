/**
 * Goal: a step's writes commit exactly once. Method: real PostgreSQL, a database for each test, and
 * counts of the rows that steps insert.
 */
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Pool, type PoolClient } from "pg";
import {
  defineGraph,
  defineWorkflow,
  type RuntimeOptions,
  type StepFn,
  type StepOptions,
  WorkflowRuntime,
} from "raftwork";
import { postgresLog, type Transactions, transactions } from "raftwork/postgres";
import { TestCluster, TestRuntime } from "raftwork/testing";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { silentLogger } from "../../../src/util/base/logger.ts";
import { SeededRandom } from "../../../src/util/system/random.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { reservePort } from "../../support/processes/ports.ts";
import {
  PostgresServer,
  postgresProgram,
  query,
  serverDirectory,
  unprivileged,
} from "../../support/processes/postgres.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { IS_FULL, testSeed } from "../../support/suite.ts";
import { Proxy as TcpProxy } from "../hosts/proxy.ts";

const ONCE = { retry: { maximumAttempts: 1 } };
const AGAIN = { retry: { initialInterval: 1 } };
let server: PostgresServer;
let url: string;
let pool: Pool;
let db: Transactions<PoolClient>;
let runtime: WorkflowRuntime;
let workflows = 0;

beforeAll(async () => {
  server = await PostgresServer.start({ fsync: "off", deadlock_timeout: "20ms" });
});

afterAll(() => server[Symbol.asyncDispose]());

beforeEach(async () => {
  url = await server.createDatabase();
  await query(url, "create table orders (id serial primary key, name text not null)");
  pool = openPool(url);
  db = transactions(pool);
  runtime = await openRuntime();
});

/** `end` resolves only if every connection was released. */
function openPool(connectionString: string): Pool {
  const opened = new Pool({ connectionString });
  onTestFinished(() => opened.end());
  return opened;
}

async function openRuntime(options: RuntimeOptions = {}): Promise<WorkflowRuntime> {
  const defaults = { dataDir: temporaryDirectory(), logger: silentLogger, payloadBytesMax: 10_000 };
  const opened = await WorkflowRuntime.open({ ...defaults, ...options });
  onTestFinished(() => opened.close());
  return opened;
}

/** Runs one step, and rejects with the error of its last attempt. */
async function runStep<T>(fn: StepFn<T>, options: StepOptions = ONCE, on = runtime): Promise<T> {
  let thrown: unknown;
  const recorded: StepFn<T> = async (step) => {
    try {
      return await fn(step);
    } catch (error) {
      thrown = error;
      throw error;
    }
  };
  workflows += 1;
  const one = on.registerWorkflow(`w${workflows}`, 1, async (ctx) =>
    ctx.step("s", recorded, options),
  );
  return on.runWorkflow(one).catch((error: unknown) => Promise.reject(thrown ?? error));
}

async function insert(tx: PoolClient, name = "a"): Promise<number> {
  return (await tx.query("insert into orders (name) values ($1) returning id", [name])).rows[0].id;
}
const save = (tx: PoolClient): Promise<number> => insert(tx);

/** Fails the first attempt after its commit. */
function failingOnce<T>(fn: StepFn<T>): StepFn<T> {
  return async (step) => {
    const result = await fn(step);
    if (step.attempt === 1) throw new Error("lost");
    return result;
  };
}

async function names(): Promise<string[]> {
  return (await query(url, "select name from orders order by id")).map(({ name }) => name);
}

function latch(): { readonly opened: Promise<void>; readonly open: () => void } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { opened, open };
}

/** Returns a function that resolves once it has been called `count` times. */
function barrier(count: number): () => Promise<void> {
  const all = latch();
  let arrived = 0;
  return () => {
    if (++arrived === count) all.open();
    return all.opened;
  };
}

describe("a repeated step", () => {
  test.each([undefined, null, { at: new Date(5), big: 7n, text: "\0é" }])(
    "returns the stored result %o and writes nothing",
    async (value) => {
      const fn = db.transaction((tx) => save(tx).then(() => value));
      expect(await runStep(failingOnce(fn), AGAIN)).toEqual(value);
      expect(await names()).toEqual(["a"]);
    },
  );

  test.each(["read committed", "repeatable read", "serializable"] as const)(
    "waits for a transaction that has its key, under %s",
    async (isolation) => {
      const inserted = latch();
      const waiting = "select 1 from pg_locks where not granted";
      const fn = transactions(pool, { isolation }).transaction(async (tx) => {
        await save(tx);
        inserted.open();
        await expect.poll(() => query(url, waiting)).toHaveLength(1);
        return (await tx.query("show transaction_isolation")).rows[0].transaction_isolation;
      });
      const both = await runStep(async (step) => {
        const first = fn(step);
        await inserted.opened;
        // Stands for an attempt on another node.
        const other = new Proxy(step, { get: (_, name) => Reflect.get(step, name) });
        return Promise.all([first, fn(other)]);
      });
      expect(both).toEqual([isolation, isolation]);
      expect(await names()).toEqual(["a"]);
    },
  );

  test.each([
    { lost: "request", calls: 2 },
    { lost: "response", calls: 1 },
  ])("finds out what happened when the $lost of its commit is lost", async ({ lost, calls }) => {
    let hasCut = false;
    const proxy = createServer((near) => {
      const far = connect(server.port, "127.0.0.1");
      let isCutting = false;
      near.on("data", (bytes) => {
        isCutting = !hasCut && bytes.includes("commit\0");
        hasCut ||= isCutting;
        if (isCutting && lost === "request") near.destroy();
        else far.write(bytes);
      });
      far.on("data", (bytes) => (isCutting ? near.destroy() : near.write(bytes)));
      near.on("error", () => undefined).on("close", () => far.destroy());
      far.on("error", () => undefined).on("close", () => near.destroy());
    }).listen(0, "127.0.0.1");
    onTestFinished(() => void proxy.close());
    await once(proxy, "listening");
    const { port } = proxy.address() as AddressInfo;
    const cut = transactions(openPool(url.replace(`:${server.port}`, `:${port}`)));
    const errors: unknown[] = [];
    const shouldRetry = (error: Error): boolean => errors.push(error) > 0;
    // The sequence counts the calls, because a rollback does not reset it.
    const id = await runStep(cut.transaction(save), { retry: { initialInterval: 1, shouldRetry } });
    // Only a commit that did not happen costs an attempt.
    expect(errors).toMatchObject(lost === "request" ? [{ code: "ERR_DATABASE_UNAVAILABLE" }] : []);
    expect(await query(url, "select id from orders")).toEqual([{ id }]);
    expect(id).toBe(calls);
  });

  test("survives a connection that the server ends between two statements", async () => {
    const fn = db.transaction(async (tx, { attempt }) => {
      await insert(tx, `attempt ${attempt}`);
      if (attempt > 1) return;
      const { rows } = await tx.query("select pg_backend_pid() as pid");
      await query(url, "select pg_terminate_backend($1)", [rows[0].pid]);
      await expect.poll(() => pool.totalCount).toBe(0);
    });
    await runStep(fn, AGAIN);
    expect(await names()).toEqual(["attempt 2"]);
  });
});

describe("an open transaction", () => {
  const blocked = () =>
    expect.poll(() => query(url, "select 1 from pg_locks where not granted")).toHaveLength(1);

  test.each(["retry", "fork", "restart"])("of a vanished node is ended by a %s", async (how) => {
    await using proxy = new TcpProxy();
    const [vanished, dataDir] = [latch(), temporaryDirectory()];
    const first = transactions(openPool(await proxy.listen(url))).transaction(async (tx, step) => {
      await insert(tx, "vanished");
      proxy.silence("all", server.port);
      vanished.open();
      await once(step.abortSignal, "abort");
    });
    let calls = 0;
    const fn: StepFn<unknown> = async (step) => {
      if (++calls > 1) return db.transaction(save)(step);
      if (how !== "retry") return first(step);
      await Promise.race([first(step), vanished.opened]);
      throw new Error("lost");
    };
    const one = defineWorkflow({ name: "one", version: 1 }, async (ctx) =>
      ctx.step("s", fn, AGAIN),
    );
    let node = await openRuntime({ dataDir, workflows: [one] });
    const run = await node.startWorkflow(one, undefined, { workflowId: "w" });
    await vanished.opened;
    if (how === "fork") await run.terminate().then(() => run.fork());
    if (how === "restart") {
      await node.close({ drain: 0 });
      node = await openRuntime({ dataDir, workflows: [one] });
    }
    await node.getRun("w").waitForCompletion();
    expect(await names()).toEqual(["a"]);
  });

  test("is not ended by an earlier attempt that arrives late", async () => {
    let late: () => unknown;
    let lateResult: unknown;
    const second = db.transaction(async (tx) => {
      lateResult = late();
      await blocked();
      return save(tx);
    });
    const fn: StepFn<number> = (step) => {
      if (step.attempt > 1) return second(step);
      late = () => db.transaction(save)(step);
      throw new Error("lost");
    };
    expect(await runStep(fn, { retry: { initialInterval: 1, maximumAttempts: 2 } })).toBe(1);
    expect(await lateResult).toBe(1);
  });
});

describe("a transaction is rolled back", () => {
  const own = new RangeError("no stock");
  const invalid = (text: string): object => ({
    code: "ERR_INVALID_ARGUMENT",
    message: expect.stringContaining(text),
  });
  const deferred = `create table once (n int unique deferrable initially deferred); insert into once values (1), (1)`;
  const cases: { when: string; end: (tx: PoolClient) => unknown; error: object }[] = [
    { when: "its function throws", end: () => Promise.reject(own), error: own },
    { when: "a statement fails", end: (tx) => tx.query("select 1/0"), error: { code: "22012" } },
    {
      when: "a deferred constraint fails",
      end: (tx) => tx.query(deferred).then(() => 1),
      error: { code: "23505" },
    },
    {
      when: "its function swallows an error",
      end: (tx) => tx.query("select 1/0").catch(() => 1),
      error: { ...invalid("savepoint"), cause: { code: "22012" } },
    },
    {
      when: "a statement that was not awaited fails",
      end: (tx) => void tx.query("select 1/0"),
      error: { ...invalid("savepoint"), cause: { code: "22012" } },
    },
    ...["commit", "ROLLBACK;", "/* app */ end -- done"].map((text) => ({
      when: `its function sends ${text} without a begin`,
      end: (tx: PoolClient) => tx.query(text),
      error: invalid("without a begin"),
    })),
    ...[
      "begin isolation level read committed",
      "START TRANSACTION\nREAD ONLY",
      "commit and chain",
    ].map((text) => ({
      when: `its function sends ${JSON.stringify(text)}`,
      end: (tx: PoolClient) => tx.query("begin").then(() => tx.query(text)),
      error: invalid("without options"),
    })),
    {
      when: "its function rolls back within a script",
      end: (tx) => tx.query("select 1; rollback").then(() => 1),
      error: invalid("left open"),
    },
    {
      when: "its result cannot be stored",
      end: () => ({ fn: () => 1 }),
      error: { code: "ERR_UNSERIALIZABLE_VALUE" },
    },
    {
      when: "its result is too large",
      end: () => "x".repeat(10_000),
      error: { code: "ERR_PAYLOAD_TOO_LARGE", limitBytes: 10_000 },
    },
  ];

  test.each(cases)("when $when", async ({ end, error }) => {
    const fn = db.transaction((tx) => save(tx).then(() => end(tx)));
    const options = { retry: { maximumAttempts: 1, whenUnstorable: "fail" } } as const;
    await expect(runStep(fn, options)).rejects.toMatchObject(error);
    expect(await names()).toEqual([]);
    expect(await query(url, "select key from raftwork.steps")).toEqual([]);
    const open = "select 1 from pg_stat_activity where state like 'idle in transaction%'";
    expect(await query(url, open)).toEqual([]);
  });

  test("when its attempt is aborted, even if the function continues", async () => {
    const [inserted, continued] = [latch(), latch()];
    const fn = db.transaction((tx) =>
      save(tx)
        .then(inserted.open)
        .then(() => continued.opened),
    );
    let attempt: unknown;
    const stuck = runtime.registerWorkflow("stuck", 1, async (ctx) =>
      ctx.step("s", (step) => (attempt = fn(step))),
    );
    const run = await runtime.startWorkflow(stuck);
    await inserted.opened;
    await run.terminate();
    await query(url, "begin; lock table orders, raftwork.steps; commit");
    continued.open();
    await expect(attempt).rejects.toMatchObject({ code: "ERR_DATABASE_UNAVAILABLE" });
    expect(await names()).toEqual([]);
  });

  test("and its function is not called, when the attempt times out waiting for a connection", async () => {
    const taken = await Promise.all(Array.from({ length: 10 }, () => pool.connect()));
    let attempt: unknown;
    const fn: StepFn<unknown> = (step) => (attempt = db.transaction(save)(step));
    await expect(runStep(fn, { ...ONCE, timeout: 1 })).rejects.toThrow();
    for (const client of taken) client.release();
    await expect(attempt).rejects.toMatchObject({ code: "ERR_STEP_TIMEOUT" });
    expect(await query(url, "select is_called from orders_id_seq")).toEqual([{ is_called: false }]);
  });
});

describe("a commit that is in progress", () => {
  const WAITS = "select 1 from pg_locks where not granted and locktype = $1";

  /** Makes commits wait until `open` is called, and then fail if `refuses` is set. */
  async function holdCommits(refuses = false) {
    const end = refuses ? "raise 'refused'" : "return null";
    await query(
      url,
      `create function held() returns trigger language plpgsql as $$ begin perform pg_advisory_xact_lock(1); ${end}; end $$;
      create constraint trigger held after insert on orders deferrable initially deferred for each row execute function held()`,
    );
    const own = openPool(url);
    const holder = await own.connect();
    await holder.query("select pg_advisory_lock(1)");
    const until = (type: string) =>
      expect.poll(async () => (await own.query(WAITS, [type])).rowCount).toBe(1);
    return {
      reached: () => until("advisory"),
      awaited: () => until("transactionid"),
      open: () => holder.release(true),
    };
  }

  /** By default a cancellation aborts the step, which closes its connection. */
  function payOn(on: WorkflowRuntime, fn: StepFn<number>, cancellation: "try" | "wait" = "try") {
    const compensated: number[] = [];
    const pay = on.registerWorkflow("pay", 1, async (ctx) =>
      ctx.saga("order", async (saga) => {
        await saga.step("debit", fn, {
          cancellation,
          compensate: (id) => void compensated.push(id),
        });
        await saga.sleep("1d");
      }),
    );
    return { pay, compensated };
  }

  test.each([
    { refuses: false, expected: [1] },
    { refuses: true, expected: [] },
  ])("at a cancellation is compensated unless refused: $refuses", async ({ refuses, expected }) => {
    const commits = await holdCommits(refuses);
    const { pay, compensated } = payOn(runtime, db.transaction(save));
    const run = await runtime.startWorkflow(pay);
    await commits.reached();
    await run.cancel();
    const ended = run.waitForCompletion().catch((error: Error) => error.name);
    await Promise.race([commits.awaited(), ended]).finally(commits.open);
    expect(await ended).toBe("WorkflowCancelledError");
    expect(compensated).toEqual(expected);
    expect(await names()).toHaveLength(expected.length);
    // The error of an aborted step is no proof, so the refusal is reported.
    expect((await run.describe()).needsLook).toBe(refuses ? "parked" : null);
  });

  test("follows a cancellation that arrives during the function, and is compensated", async () => {
    const [inserted, cancelled] = [latch(), latch()];
    const debit = db.transaction(async (tx) => {
      const id = await save(tx);
      inserted.open();
      await cancelled.opened;
      return id;
    });
    const { pay, compensated } = payOn(runtime, debit, "wait");
    const run = await runtime.startWorkflow(pay);
    await inserted.opened;
    await run.cancel();
    // A query is answered after the function has consumed the cancellation.
    await run.query("none").catch(cancelled.open);
    await expect(run.waitForCompletion()).rejects.toThrow("cancelled");
    expect([compensated, (await run.describe()).needsLook]).toEqual([[1], null]);
  });

  test("is not ended by the next attempt", async () => {
    const commits = await holdCommits();
    const fn: StepFn<number> = async (step) => {
      const saved = db.transaction(save)(step);
      if (step.attempt > 1) return saved;
      await Promise.race([saved, commits.reached()]);
      throw new Error("lost");
    };
    const result = runStep(fn, AGAIN);
    await expect.poll(() => query(url, "select 1 from pg_locks where not granted")).toHaveLength(2);
    commits.open();
    expect(await result).toBe(1);
  });

  test("at a timeout of the last attempt gives the step its result", async () => {
    const commits = await holdCommits();
    // Heartbeats keep the attempt alive until its commit waits.
    let beats: NodeJS.Timeout | undefined;
    const fn: StepFn<number> = (step) => {
      beats = setInterval(step.heartbeat, 20);
      return db.transaction(save)(step);
    };
    const result = runStep(fn, { ...ONCE, heartbeatTimeout: "2s" });
    await commits.reached().finally(() => clearInterval(beats));
    await Promise.race([commits.awaited(), result]).finally(commits.open);
    expect(await result).toBe(1);
  });

  test("is reported as unknown if the table cannot be read", async () => {
    const commits = await holdCommits();
    const lines: LogLine[] = [];
    const logged = await openRuntime({ logger: recordingLogger(lines) });
    const { pay, compensated } = payOn(logged, db.transaction(save));
    const run = await logged.startWorkflow(pay);
    await commits.reached();
    pool.options.connectionString = `${url}_missing`;
    await run.cancel();
    await run.waitForCompletion().catch(commits.open);
    expect(compensated).toEqual([]);
    const unknown = lines.filter(({ message }) => message.includes("outcome of a step is unknown"));
    expect(unknown[0]).toMatchObject({ level: "warn", fields: { step: "debit" } });
    expect((await run.describe()).needsLook).toBe("parked");
  });
});

describe("misuse", () => {
  test("a client that is used after its function has returned is refused", async () => {
    let kept = {} as PoolClient;
    await runStep(db.transaction((tx) => void (kept = tx)));
    await expect(save(kept)).rejects.toMatchObject({ code: "ERR_INVALID_ARGUMENT", field: "tx" });
    expect(await names()).toEqual([]);
  });

  test("a second transaction in one step is refused, and does not get the result of the first", async () => {
    const fn = db.transaction(save);
    await expect(runStep(async (step) => [await fn(step), await fn(step)])).rejects.toThrow(
      "the only one of its step",
    );
  });

  test("a function that commits within a script fails, and is not called again", async () => {
    const fn = db.transaction((tx) =>
      save(tx).then(() => tx.query("select 1; commit").then(() => 1)),
    );
    const retry = { initialInterval: 1, maximumAttempts: 2 };
    await expect(runStep(fn, { retry })).rejects.toThrow("an earlier commit");
    expect(await names()).toEqual(["a"]);
  });

  test("a function that ignores tx is not called, and one with nothing to write is", async () => {
    const idle = (tx: PoolClient) => Promise.all([].map((name) => insert(tx, name)));
    for (const fn of [idle, idle.bind(null), (...all: [PoolClient]) => idle(...all)])
      await runStep(db.transaction<unknown>(fn));
    for (const fn of [() => save(pool), async (_tx: PoolClient) => save(pool)])
      await expect(runStep(db.transaction(fn))).rejects.toThrow("never mentions it");
    expect(await names()).toEqual([]);
  });

  test("a library transaction that begins while another waits fails the attempt", async () => {
    const overlapping = db.transaction(async (tx) => {
      await tx.query("begin");
      const second = async () => {
        await tx.query("begin");
        await insert(tx, "second");
        await tx.query("commit");
      };
      const failed = await second().catch(() => new Error("Failed query"));
      await tx.query("rollback");
      if (failed) throw failed;
    });
    await expect(runStep(overlapping)).rejects.toThrow("one at a time");
  });

  const styles = {
    promises: (tx: PoolClient, text: string) => tx.query(text),
    callbacks: (tx: PoolClient, text: string) =>
      new Promise((resolve, reject) => {
        tx.query(text, (error) => (error ? reject(error) : resolve(null)));
      }),
  };

  test.each(["promises", "callbacks"] as const)(
    "library transactions with %s may follow each other, but two at once fail the attempt",
    async (style) => {
      const library = async (tx: PoolClient, end: string): Promise<void> => {
        for (const text of ["begin", `insert into orders (name) values ('${end}')`, end]) {
          await styles[style](tx, text);
        }
      };
      const atOnce = db.transaction(async (tx) => {
        await Promise.allSettled([library(tx, "commit"), library(tx, "rollback")]);
      });
      await expect(runStep(atOnce)).rejects.toThrow("one at a time");
      const inTurn = (tx: PoolClient) => library(tx, "rollback").then(() => library(tx, "commit"));
      await runStep(db.transaction(inTurn));
      expect(await names()).toEqual(["commit"]);
    },
  );

  test("nested transactions are savepoints, and `release` has no effect", async () => {
    const script = ["START TRANSACTION", "b", "rollback", "begin;", "c", "ROLLBACK", "BEGIN", "a"];
    const own = ["savepoint own", "e", "rollback work to own"];
    const fn = db.transaction(async (tx, { attempt }) => {
      for (const text of [...script, "d", ...own, "COMMIT /*traceparent='00'*/"]) {
        await (text.length === 1 ? insert(tx, text) : tx.query({ text }));
      }
      tx.release();
      if (attempt === 1) throw new Error("after the nested commit");
    });
    await runStep(fn, AGAIN);
    expect(await names()).toEqual(["a", "d"]);
  });
});

describe("the pool", () => {
  test("outlives an idle connection that the server ends", async () => {
    await runStep(db.transaction(save));
    await expect.poll(() => pool.totalCount - pool.idleCount).toBe(0);
    const others = "datname = current_database() and pid <> pg_backend_pid()";
    await query(url, `select pg_terminate_backend(pid) from pg_stat_activity where ${others}`);
    await expect.poll(() => pool.totalCount).toBe(0);
    await runStep(db.transaction(save));
    expect(await names()).toEqual(["a", "a"]);
  });

  test("outlives a connection that ends in the packet that completes its login", async () => {
    const fields = "SFATAL\0C57P01\0Mterminating connection\0\0";
    const fatal = `E\0\0\0${String.fromCharCode(4 + fields.length)}${fields}`;
    const ending = createServer((socket) => {
      socket.on("error", () => undefined);
      socket.once("data", () => socket.end(`R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I${fatal}`));
    }).listen(0, "127.0.0.1");
    onTestFinished(() => void ending.close());
    await once(ending, "listening");
    const { port } = ending.address() as AddressInfo;
    const cut = transactions(openPool(url.replace(`:${server.port}`, `:${port}`)));
    const unavailable = { code: "ERR_DATABASE_UNAVAILABLE" };
    await expect(runStep(cut.transaction(save))).rejects.toMatchObject(unavailable);
  });

  test("gets one listener, however many share it", () => {
    for (const schema of ["a", "b"]) transactions(pool, { schema });
    expect([pool.listenerCount("error"), pool.listenerCount("acquire")]).toEqual([1, 1]);
  });

  test("does not get back a connection that takes no writes", async () => {
    await pool.query("set default_transaction_read_only = on");
    await runStep(db.transaction(save), { retry: { initialInterval: 1, maximumAttempts: 2 } });
    expect(await names()).toEqual(["a"]);
  });
});

describe("a function that changes its role", () => {
  beforeAll(async () => {
    const roles = "create role tenant; create role service; create role member login noinherit";
    await query(server.url(), `${roles}; grant tenant, service to member`);
  });

  test.each([
    { user: "member", change: "set local role tenant; set local search_path = ''" },
    { user: "member", change: "select set_config('role', 'tenant', true)" },
    { user: "member", change: "set role tenant" },
    { user: "test", change: "set local session authorization tenant" },
  ])("with `$change` commits in that role, which cannot read results", async ({ user, change }) => {
    await query(
      url,
      `create schema raftwork authorization service; grant all on orders, orders_id_seq to tenant;
       create function sign() returns trigger language plpgsql
         as 'begin update public.orders set name = current_user; return null; end';
       create constraint trigger signed after insert on orders initially deferred for each row execute function sign()`,
    );
    const own = new Pool({ connectionString: url.replace("test@", `${user}@`), max: 1 });
    onTestFinished(() => own.end());
    await own.query("set role service");
    const fn = transactions(own).transaction(async (tx) => {
      await tx.query(change);
      return (await tx.query("insert into public.orders (name) values ('') returning id")).rows;
    });
    const retry = { initialInterval: 1, maximumAttempts: 2 };
    expect(await runStep(failingOnce(fn), { retry })).toEqual([{ id: 1 }]);
    expect(await names()).toEqual(["tenant"]);
    const { rows } = await own.query("select session_user, current_user");
    expect(rows).toEqual([{ session_user: user, current_user: "service" }]);
  });
});

describe("conflicts", () => {
  test("a serialization failure is repeated within the attempt", async () => {
    const bothRead = barrier(2);
    const fn = transactions(pool, { isolation: "serializable" }).transaction(async (tx) => {
      const { rows } = await tx.query("select count(*) from orders");
      await bothRead();
      await insert(tx, rows[0].count);
    });
    await Promise.all([runStep(fn), runStep(fn)]);
    expect(await names()).toEqual(["0", "1"]);
  });

  test("a deadlock is repeated, also if a library has replaced its error", async () => {
    await query(url, "insert into orders (name) values (''), ('')");
    const bothLocked = barrier(2);
    const append = "update orders set name = name || 'x' where id = $1";
    const both = (first: number): Promise<void> =>
      runStep(
        db.transaction(async (tx) => {
          await tx.query(append, [first]);
          await bothLocked();
          await tx.query(append, [3 - first]).catch(() => Promise.reject(new Error("wrapped")));
        }),
      );
    await Promise.all([both(1), both(2)]);
    expect(await names()).toEqual(["xx", "xx"]);
  });

  test("the tenth conflict fails the attempt", async () => {
    let calls = 0;
    const fn = db.transaction((tx) => {
      calls += 1;
      return tx.query("do $$ begin raise serialization_failure; end $$");
    });
    await expect(runStep(fn)).rejects.toMatchObject({ code: "40001" });
    expect(calls).toBe(10);
  });

  test("serializable steps that share no data do not conflict over their keys", async () => {
    const allStarted = barrier(8);
    let calls = 0;
    const fn = transactions(pool, { isolation: "serializable" }).transaction(async (tx) => {
      calls += 1;
      await allStarted();
      await save(tx);
    });
    await Promise.all(Array.from({ length: 8 }, () => runStep(fn)));
    expect(calls).toBe(8);
  });
});

describe("the table", () => {
  test("is created by many at once, and again after it was dropped", async () => {
    const many = Array.from({ length: 8 }, () => transactions(pool, { schema: "My-app" }));
    await Promise.all(many.map((one) => runStep(one.transaction(save))));
    await query(url, 'drop table "My-app".steps');
    await Promise.all(many.map((one) => runStep(one.transaction(save), AGAIN)));
    expect(await names()).toHaveLength(16);
  });

  test("serves a user who may not create it, once it was created from `raftwork postgres sql`", async () => {
    await query(url, "create role app login; grant all on orders, orders_id_seq to app");
    const limited = transactions(openPool(url.replace("test@", "app@")), { schema: "flows" });
    await expect(runStep(limited.transaction(save))).rejects.toMatchObject({
      code: "ERR_DATABASE_ACCESS_DENIED",
      message: expect.stringContaining("raftwork postgres sql"),
    });
    const cli = fileURLToPath(new URL("../../../lib/cli.js", import.meta.url));
    const args = [cli, "postgres", "sql", "--schema", "flows"];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    await query(url, `${stdout}${stdout} grant usage on schema flows to app`);
    await query(url, "grant select, insert, update, delete on flows.steps to app");
    await runStep(failingOnce(limited.transaction(save)), AGAIN);
    expect(await names()).toEqual(["a"]);
  });

  test.each(["psql", "one query"])(
    "`raftwork postgres sql` leaves an application's own inbox and ended_runs alone, through %s",
    async (way) => {
      const role = `${way}'s $$ $_$`;
      await query(url, `create role "${role}"; create table inbox (subject text)`);
      await query(url, "create table ended_runs (runner text)");
      const cli = fileURLToPath(new URL("../../../lib/cli.js", import.meta.url));
      for (const schema of ["public", "flows"]) {
        const args = [cli, "postgres", "sql", "--schema", schema, "--grant", role];
        const input = execFileSync(process.execPath, args).toString().repeat(2);
        if (way === "psql")
          execFileSync(postgresProgram("psql"), ["-Xv", "ON_ERROR_STOP=1", url], {
            input,
            stdio: "pipe",
          });
        else await query(url, input);
      }
      const granted = `select name from unnest(array['inbox', 'ended_runs', 'steps', 'flows.inbox', 'flows.ended_runs']) name
      where has_table_privilege($1, name, 'select, insert, update, delete')`;
      expect(await query(url, granted, [role])).toEqual([
        { name: "steps" },
        { name: "flows.inbox" },
        { name: "flows.ended_runs" },
      ]);
    },
  );

  test("is created by a user who owns the schema, but may not create one", async () => {
    await query(url, "create role owner login; create schema raftwork authorization owner");
    const limited = transactions(openPool(url.replace("test@", "owner@")));
    expect(await runStep(limited.transaction((tx) => tx.query("select").then(() => 7)))).toBe(7);
  });

  test.each(["key text constraint steps_v2 primary key", "name text"])(
    "is refused if it has (%s)",
    async (columns) => {
      await query(url, `create schema raftwork; create table raftwork.steps (${columns})`);
      const mismatch = { code: "ERR_DATABASE_MISMATCH" };
      await expect(runStep(db.transaction(save))).rejects.toMatchObject(mismatch);
      expect(await names()).toEqual([]);
    },
  );

  test("a missing database gives a typed error without the password", async () => {
    const wrong = transactions(openPool(server.url("missing").replace("test@", "test:secret@")));
    const error = await runStep(wrong.transaction(save)).catch((thrown: Error) => thrown);
    expect(error).toMatchObject({ code: "ERR_DATABASE_UNAVAILABLE" });
    expect(String(error)).not.toContain("secret");
  });
});

describe("keys", () => {
  const order = defineWorkflow({ name: "order", version: 1 }, async (ctx, wait: boolean) => {
    if (wait) await ctx.waitForSignal("go");
    return ctx.step("save", db.transaction(save));
  });
  const owners = async (): Promise<string[]> =>
    (await query(url, "select workflow_id from raftwork.steps order by 1")).map(
      (row) => row.workflow_id,
    );

  test("differ for a reused workflow id, a fork, a continued run and another cluster", async () => {
    const twice = runtime.registerWorkflow("twice", 1, async (ctx, isLast: boolean) => {
      await ctx.step("save", db.transaction(save));
      if (!isLast) await ctx.continueAsNew(true);
    });
    await runtime.runWorkflow(twice, false, { workflowId: "w" });
    await runtime.runWorkflow(twice, true, { workflowId: "w", ifClosed: "startNew" });
    await (await runtime.getRun("w").fork({ from: "step:save#0" })).waitForCompletion();
    await (await openRuntime({ workflows: [twice] })).runWorkflow(twice, true, { workflowId: "w" });
    expect(await names()).toHaveLength(5);
  });

  test("differ for test runtimes and test clusters with the same seed", async () => {
    const ids: number[] = [];
    for (const kit of [TestRuntime, TestRuntime, TestCluster, TestCluster]) {
      await using simulated = await kit.open({ workflows: [order] });
      ids.push(await simulated.runWorkflow(order, false));
    }
    expect(ids).toEqual([1, 2, 3, 4]);
  });

  test("are available to the nodes of a graph", async () => {
    const graph = defineGraph({
      name: "graph",
      version: 1,
      start: "save",
      nodes: {
        save: { execute: async (ctx) => ({ data: { id: await db.transaction(save)(ctx) } }) },
      },
    });
    await (await openRuntime({ workflows: [graph] })).runWorkflow(graph, { initialState: {} });
    expect(await names()).toEqual(["a"]);
  });

  test("are found by a run that is restored from a backup", async () => {
    const [file, dataDir] = [join(temporaryDirectory(), "backup"), temporaryDirectory()];
    const old = await openRuntime({ workflows: [order] });
    const run = await old.startWorkflow(order, true, { workflowId: "w" });
    await old.backup(file);
    await run.signal("go");
    const id = await run.waitForCompletion();
    await old.close();
    await WorkflowRuntime.restore(file, { dataDir });
    const restored = await openRuntime({ dataDir, workflows: [order] });
    await restored.cluster.release();
    await restored.getRun("w").signal("go");
    expect(await restored.getRun("w").waitForCompletion()).toBe(id);
    expect(await names()).toEqual(["a"]);
  });

  // Only old keys of this cluster's ended runs are removed.
  test.each(["embedded", "postgres"])("are removed in pieces, with the %s log", async (log) => {
    if (log === "postgres") runtime = await openRuntime({ log: postgresLog({ url, lease: "5m" }) });
    const retry = { maximumAttempts: 1, whenExhausted: "pause" } as const;
    let isBroken = true;
    const pausing = runtime.registerWorkflow("pausing", 1, async (ctx) => {
      const fn: StepFn<number> = async (step) => {
        const id = await db.transaction(save)(step);
        if (isBroken) throw new Error("lost");
        return id;
      };
      return ctx.step("save", fn, { retry });
    });
    const paused = await runtime.startWorkflow(pausing, undefined, { workflowId: "paused" });
    await expect.poll(async () => (await paused.describe()).waitingFor).toBe("paused");
    runtime.registerWorkflow(order);
    await runtime.runWorkflow(order, false, { workflowId: "reused" });
    await runtime.startWorkflow(order, true, { workflowId: "reused", ifClosed: "startNew" });
    await (await openRuntime({ workflows: [order] })).runWorkflow(order, false, {
      workflowId: "other",
    });
    // The sweeps after the first steps must not see the keys that are aged here.
    await expect.poll(() => pool.totalCount + pool.waitingCount - pool.idleCount).toBe(0);
    await query(
      url,
      `insert into raftwork.steps select n, result, keep_until, cluster, 'retired', run_id
         from raftwork.steps, generate_series(1, 2500) n where workflow_id = 'reused';
       update raftwork.steps set keep_until = keep_until - interval '90 days';
       create table pieces (size int);
       create function count_piece() returns trigger language plpgsql
         as 'begin insert into pieces select count(*) from gone; return null; end';
       create trigger counted after delete on raftwork.steps referencing old table as gone
         for each statement execute function count_piece()`,
    );
    await runtime.runWorkflow(order, false, { workflowId: "recent" });
    // A new instance looks for old keys after its first step.
    db = transactions(pool);
    await runtime.runWorkflow(order, false, { workflowId: "sweeping" });
    await expect.poll(owners).toEqual(["other", "paused", "recent", "sweeping"]);
    const pieces = await query(url, "select max(size), sum(size)::int from pieces");
    expect(pieces).toEqual([{ max: 1000, sum: 2501 }]);
    const due = await query(url, "select workflow_id from raftwork.steps where keep_until < now()");
    expect(due).toEqual([{ workflow_id: "other" }]);
    isBroken = false;
    await paused.resume();
    expect(await paused.waitForCompletion()).toBe(1);
  });
});

test("steps share two connections through PgBouncer in transaction mode", async () => {
  const [folder, port] = [serverDirectory(), await reservePort()];
  onTestFinished(() => rm(folder, { recursive: true }));
  writeFileSync(
    join(folder, "pgbouncer.ini"),
    `[databases]\n* = host=127.0.0.1 port=${server.port} user=test\n[pgbouncer]\nlisten_addr = 127.0.0.1\n` +
      `listen_port = ${port}\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 2\n`,
  );
  const options = { ...unprivileged(), stdio: "ignore" } as const;
  const bouncer = spawn("/usr/sbin/pgbouncer", [join(folder, "pgbouncer.ini")], options);
  onTestFinished(() => void bouncer.kill("SIGKILL"));
  const pooled = url.replace(`:${server.port}`, `:${port}`);
  await expect.poll(() => query(pooled, "select 1")).toHaveLength(1);
  const fn = failingOnce(transactions(openPool(pooled)).transaction(save));
  const ids = await Promise.all(Array.from({ length: 20 }, () => runStep(fn, AGAIN)));
  expect(new Set(ids).size).toBe(20);
  expect(await names()).toHaveLength(20);
});

const [seed, kills, runs] = [testSeed(), IS_FULL ? 100 : 4, 8];

test(`${kills} processes that are killed leave one row for each step (SEED=${seed})`, async () => {
  const program = fileURLToPath(new URL("killed-transactions.mjs", import.meta.url));
  const [random, dataDir] = [new SeededRandom(seed), temporaryDirectory()];
  const lines: string[] = [];
  // Every fifth process completes all runs, because a step that is interrupted ten times fails.
  const batches = (kills * 5) / 4;
  for (let batch = 0; batch < batches; batch += 1) {
    const commits = batch % 5 === 4 ? 0 : 1 + random.below(3 * runs);
    const args = [program, JSON.stringify({ url, dataDir, batch, runs, commits })];
    const ended = await promisify(execFile)(process.execPath, args).catch((error) => error);
    expect(ended.signal ?? ended.code, ended.stderr).toBe(commits === 0 ? undefined : "SIGKILL");
    lines.push(...ended.stdout.split("\n").filter(Boolean));
    // Otherwise the crash-loop guard blocks a run if two processes in a row die while they replay
    // it.
    await rm(join(dataDir, "LIFE"), { force: true });
  }
  const steps = 3 * runs * batches;
  const rows = await query(url, "select id, name from orders order by id");
  expect(rows).toHaveLength(steps);
  expect(new Set(rows.map(({ name }) => name)).size).toBe(steps);
  const returned: number[] = JSON.parse(lines.pop() ?? "");
  expect(returned.toSorted((one, other) => one - other)).toEqual(rows.map(({ id }) => id));
  expect(lines.filter((line) => line === "found").length).toBeGreaterThanOrEqual(kills);
}, 1_200_000);

describe("a transaction whose result cannot be stored", () => {
  let calls = 0;
  let isFixed = false;
  const markPaid = (retry: StepOptions["retry"]) => {
    [calls, isFixed] = [0, false];
    const fn = db.transaction(async (tx): Promise<unknown> => {
      calls += 1;
      await save(tx);
      return isFixed ? "paid" : new Response("paid");
    });
    return defineWorkflow({ name: "invoice", version: 1 }, async (ctx) =>
      ctx.step("mark", fn, { retry }),
    );
  };

  test.each([
    { whenUnstorable: "fail" },
    { whenExhausted: "park", whenUnstorable: "fail" },
  ] as const)(
    "fails its step in the first attempt, and says that it was rolled back (%j)",
    async (retry) => {
      const workflow = markPaid(retry);
      const on = await openRuntime({ workflows: [workflow] });
      await expect(on.runWorkflow(workflow)).rejects.toThrow(
        "failed after 1 attempt: The transaction was rolled back",
      );
      expect([calls, await names()]).toEqual([1, []]);
    },
  );

  test.each([{}, { whenExhausted: "pause" }] as const)(
    "parks at once with %j, and a plain retry commits it once",
    async (retry) => {
      const workflow = markPaid(retry);
      const on = await openRuntime({ workflows: [workflow] });
      const run = await on.startWorkflow(workflow);
      for await (const { parking } of run.history({ follow: true })) if (parking) break;
      const [step] = (await run.describe()).pendingOperations;
      expect(step?.parked).toEqual({
        idempotencyKey: expect.any(String),
        isOutcomeUnknown: false,
        canComplete: true,
      });
      expect([calls, await names()]).toEqual([1, []]);
      isFixed = true;
      await run.retry();
      expect(await run.waitForCompletion()).toBe("paid");
      expect(await names()).toEqual(["a"]);
    },
  );
});
