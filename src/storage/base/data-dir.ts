/**
 * DataDir is the right to use a data directory. It has one holder in this process, and one process
 * on this machine.
 *
 * Layout: `db/` is the LevelDB database, `journal/` has the files of the journal; `WITNESS` and
 * `PEERS` are files beside them.
 *
 * Invariants: both locks are taken before LevelDB touches the directory, because even a refused
 * opening by LevelDB would release the lock of the holder. Nothing here opens the file LOCK.
 */
import { access, constants, mkdir, realpath, rm, stat } from "node:fs/promises";
import { connect, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import {
  DataDirLockedError,
  InvalidArgumentError,
  StorageFailedError,
} from "../../errors/index.ts";
import { syncDirectory } from "./durable-files.ts";

/** Options for taking a data directory. */
export interface DataDirOptions {
  /** Path of the directory. It is made when it does not exist. */
  readonly dataDir: string;
  /** Time to wait for a directory that is in use, in ms. @defaultValue 5,000 */
  readonly lockTimeoutMs?: number | undefined;
  /** Ends the waiting. */
  readonly signal?: AbortSignal | undefined;
}

/** Time between two attempts to take a directory that is in use, in ms. */
const RETRY_MS = 25;
const LOCK_TIMEOUT_MS = 5000;

/**
 * Directories in use, by real path. The table is on `globalThis`, so that two copies of the package
 * share it.
 */
const TABLE_KEY: unique symbol = Symbol.for("raftwork.dataDirs");

/** The time until which a caller waits for a directory. */
export class LockDeadline {
  readonly #endMs: number;
  readonly #signal: AbortSignal | undefined;

  constructor(options: Pick<DataDirOptions, "lockTimeoutMs" | "signal">) {
    const timeoutMs = options.lockTimeoutMs ?? LOCK_TIMEOUT_MS;
    if (!Number.isFinite(timeoutMs) || timeoutMs < 0) {
      throw new InvalidArgumentError({
        field: "lockTimeoutMs",
        expected: "a number of milliseconds of 0 or more",
        found: `${timeoutMs}`,
      });
    }
    this.#endMs = performance.now() + timeoutMs;
    this.#signal = options.signal;
  }

  /** Waits a little, or rejects with `error` when the time is over. */
  async pause(error: DataDirLockedError): Promise<void> {
    const restMs = this.#endMs - performance.now();
    if (restMs <= 0) throw error;
    try {
      await delay(Math.min(RETRY_MS, restMs), undefined, { signal: this.#signal });
    } catch (cause) {
      throw this.#signal?.aborted === true ? this.#signal.reason : cause;
    }
  }
}

/** Paths inside of a data directory. */
export class DataPaths {
  /** Real path of the directory. */
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** Directory of LevelDB's files. */
  get databasePath(): string {
    return join(this.path, "db");
  }

  /** A directory that exists for a moment, to ask LevelDB whether somebody has its files open. */
  get lockQuestionPath(): string {
    return join(this.path, "db-lock");
  }

  /** Directory of the journal's files. */
  get journalPath(): string {
    return join(this.path, "journal");
  }

  /** The file that says how much has been durable. */
  get watermarkPath(): string {
    return join(this.path, "WITNESS");
  }

  /** The file with the last addresses of the members. */
  get peersPath(): string {
    return join(this.path, "PEERS");
  }
}

/** A data directory that belongs to one holder alone. */
export class DataDir extends DataPaths {
  readonly #lock: ProcessLock;
  #closing: Promise<void> | null = null;

  private constructor(path: string, lock: ProcessLock) {
    super(path);
    this.#lock = lock;
  }

  /**
   * Takes the directory, with a deadline of its own.
   *
   * @throws {DataDirLockedError} when another holder keeps it for longer than `lockTimeoutMs`.
   */
  static take(options: DataDirOptions): Promise<DataDir> {
    return DataDir.acquire(options, new LockDeadline(options));
  }

  /**
   * Takes the directory.
   *
   * @throws {InvalidArgumentError} when the path cannot be a directory, or this process may not use
   * it.
   * @throws {DataDirLockedError} when another holder keeps it for longer than `lockTimeoutMs`.
   */
  static async acquire(options: DataDirOptions, deadline: LockDeadline): Promise<DataDir> {
    await makeUsable(options.dataDir).catch((cause: NodeJS.ErrnoException) => {
      throw new InvalidArgumentError(
        {
          field: "dataDir",
          expected: "a directory that is there or can be made, and may be written to",
          found: `${JSON.stringify(options.dataDir)}: ${cause.code ?? cause.message}`,
        },
        { cause },
      );
    });
    const path = await realpath(options.dataDir);
    const table = heldDirectories();
    for (;;) {
      const holder = table.has(path) ? "this process" : await DataDir.#tryTake(path, table);
      if (holder instanceof DataDir) return holder;
      await deadline.pause(new DataDirLockedError({ dataDir: path, by: holder }));
    }
  }

  /** Gives the directory back; idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  static async #tryTake(path: string, table: Set<string>): Promise<DataDir | string> {
    // The entry is made before the first `await`, so that nobody else in this process gets here
    // meanwhile.
    table.add(path);
    let taken: DataDir | null = null;
    try {
      const lock = await ProcessLock.tryAcquire(await lockAddress(path));
      if (typeof lock === "string") return lock;
      taken = new DataDir(path, lock);
      return taken;
    } catch (cause) {
      throw new StorageFailedError({ operation: "taking the data directory", cause });
    } finally {
      if (taken === null) table.delete(path);
    }
  }

  async #close(): Promise<void> {
    await this.#lock.release();
    heldDirectories().delete(this.path);
  }
}

function heldDirectories(): Set<string> {
  const holder = globalThis as { [TABLE_KEY]?: Set<string> };
  holder[TABLE_KEY] ??= new Set();
  return holder[TABLE_KEY];
}

/** Makes the directory. Rejects also when this process may not work in it. */
async function makeUsable(path: string): Promise<void> {
  await makeDirectory(path);
  await access(path, constants.R_OK | constants.W_OK | constants.X_OK);
}

/**
 * Makes the directory and its parents durable. A directory that got lost would look like a node
 * that never existed.
 */
async function makeDirectory(path: string): Promise<void> {
  const firstMade = await mkdir(path, { recursive: true });
  if (firstMade === undefined) return;
  // The path as it was given may be relative, or lead over links.
  const top = dirname(await realpath(firstMade));
  for (let parent = dirname(await realpath(path)); ; parent = dirname(parent)) {
    await syncDirectory(parent);
    if (parent === top || parent === dirname(parent)) return;
  }
}

// ProcessLock makes sure that one process uses a directory. LevelDB has a lock of its own, but
// loses it silently: when the owner closes *any* descriptor of the file LOCK, the lock is released
// (POSIX record locks). Reading LOCK, copying the directory or a refused second opening is enough.
//
// The lock is a socket that listens under a name made from the device and inode of the directory.
// The kernel gives a name to one socket only, and takes it back when the process dies. No file is
// involved on Linux (abstract names) and Windows (pipes). Elsewhere the socket is a file in the
// temporary directory, and a file at which nobody answers is removed.
//
// Caveats: processes in different network namespaces (containers) that share a volume do not see
// each other's abstract sockets. There only LevelDB's lock protects the directory. The same holds
// for machines that share a network file system.

/** Time in which the owner has to say who it is, in ms. */
const ANSWER_MS = 200;

/** Returns the name under which the owner of a directory listens. */
export async function lockAddress(
  directory: string,
  platform: NodeJS.Platform = process.platform,
): Promise<string> {
  const { dev, ino } = await stat(directory, { bigint: true });
  const name = `raftwork-${dev.toString(36)}-${ino.toString(36)}`;
  if (platform === "linux") return `\0${name}`;
  if (platform === "win32") return `\\\\.\\pipe\\${name}`;
  return join(tmpdir(), `${name}.sock`);
}

/** A lock that this process holds. */
export class ProcessLock {
  readonly #server: Server;
  readonly #callers: ReadonlySet<Socket>;

  private constructor({ server, callers }: Listening) {
    this.#server = server;
    this.#callers = callers;
  }

  /** Takes the lock, or returns who has it in words: "process 1234". */
  static async tryAcquire(address: string): Promise<ProcessLock | string> {
    const listening = await listen(address);
    if (listening !== null) return new ProcessLock(listening);
    const holder = await askHolder(address);
    if (holder !== null) return holder;
    // Nobody answers, so the file was left by a process that is dead or has just let go.
    if (address.startsWith("/")) await rm(address, { force: true });
    const second = await listen(address);
    return second === null ? "another process" : new ProcessLock(second);
  }

  /** Releases the lock. */
  async release(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
      for (const caller of this.#callers) caller.destroy();
    });
  }
}

/** A listening socket and its connections. */
interface Listening {
  readonly server: Server;
  readonly callers: ReadonlySet<Socket>;
}

/** Listens at the address. Returns null when another socket already does. */
function listen(address: string): Promise<Listening | null> {
  return new Promise((resolve, reject) => {
    const callers = new Set<Socket>();
    const server = createServer((socket) => {
      callers.add(socket);
      socket.on("close", () => callers.delete(socket));
      // A process may ask and be gone before the answer. That is no error here.
      socket.on("error", () => {});
      socket.end(String(process.pid));
    });
    server.once("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EADDRINUSE") resolve(null);
      else reject(error);
    });
    // Without `exclusive` the workers of node:cluster would share one socket.
    server.listen({ path: address, exclusive: true }, () => {
      server.unref();
      server.on("error", () => {});
      resolve({ server, callers });
    });
  });
}

/** Asks the socket at the address for its owner; null when nobody listens there. */
function askHolder(address: string): Promise<string | null> {
  return new Promise((resolve) => {
    let answer = "";
    const socket = connect({ path: address });
    const finish = (holder: string | null): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(holder);
    };
    // A process that is stopped or busy still holds the lock.
    const timer = setTimeout(() => finish("another process"), ANSWER_MS);
    socket.setEncoding("utf8");
    socket.on("data", (part: string) => {
      answer += part;
    });
    socket.on("end", () => finish(describe(answer)));
    socket.on("error", (error: NodeJS.ErrnoException) => {
      const isGone = error.code === "ECONNREFUSED" || error.code === "ENOENT";
      finish(isGone ? null : "another process");
    });
  });
}

function describe(answer: string): string {
  if (answer === String(process.pid)) return "this process";
  return /^\d{1,10}$/.test(answer) ? `process ${answer}` : "another process";
}
