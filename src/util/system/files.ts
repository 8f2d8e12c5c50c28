/**
 * The parts of `node:fs/promises` that the Raft host's thread needs, built on the callbacks of
 * `node:fs`. Other code renames and removes files through this module too, because Windows needs
 * retries.
 *
 * Node.js has been seen to abort the process (in version 20) if a worker is terminated while it
 * starts an operation of `node:fs/promises`, and `process.exit()` terminates all workers. The
 * callback functions do not have that fault.
 */
import * as fs from "node:fs";
import { promisify } from "node:util";
import { systemScheduler } from "./scheduler.ts";

/**
 * Windows answers with these codes while another program, such as a virus scanner, has the file
 * open.
 */
const BUSY_CODES: readonly unknown[] = ["EPERM", "EACCES", "EBUSY"];
/** Delays before each retry of an operation on a file in use, in ms: 5 s in all. */
const BUSY_DELAYS_MS: readonly number[] = [10, 20, 40, 80, 160, 320, 640, 1280, 2560];

/** Rejects unless the path exists and has the permissions. */
export const access: typeof fs.access.__promisify__ = promised("access");
/** Sets the permissions of a path. */
export const chmod: typeof fs.chmod.__promisify__ = promised("chmod");
/** Creates a hard link. */
export const link: typeof fs.link.__promisify__ = promised("link");
/** Creates a directory. If recursive, returns the first one that it created. */
export const mkdir: typeof fs.mkdir.__promisify__ = promised("mkdir");
/** Lists a directory. */
export const readdir: typeof fs.readdir.__promisify__ = promised("readdir");
/** Reads a whole file. */
export const readFile: typeof fs.readFile.__promisify__ = promised("readFile");
/** Resolves links. Libraries that patch `fs.realpath` sometimes omit its native form. */
export const realpath: (path: string) => Promise<string> = promisify(
  (fs.realpath as Partial<typeof fs.realpath>).native ?? fs.realpath,
);
/** Renames a file or directory. On Windows, retries while it is in use. */
export const rename: typeof fs.rename.__promisify__ = whileInUse(promised("rename"));
/** Removes a file or directory. On Windows, retries while it is in use. */
export const rm: typeof fs.rm.__promisify__ = whileInUse(promised("rm"));
/** Returns the metadata of a path. */
export const stat: typeof fs.stat.__promisify__ = promised("stat");
/** Creates a symbolic link. */
export const symlink: typeof fs.symlink.__promisify__ = promised("symlink");
/** Writes a whole file. */
export const writeFile: typeof fs.writeFile.__promisify__ = promised("writeFile");

/** Opens a file. The caller must close it, once, after all its operations have ended. */
export async function open(path: string, flags: string | number): Promise<OpenFile> {
  return new OpenFile(await promisify(fs.open)(path, flags));
}

/**
 * An open file. Reads and writes return their number of bytes, which may be less than requested.
 */
export class OpenFile {
  readonly #descriptor: number;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  read(bytes: Uint8Array, position: number): Promise<number> {
    return countOf((done) => fs.read(this.#descriptor, bytes, 0, bytes.length, position, done));
  }

  write(bytes: Uint8Array, position: number): Promise<number> {
    return countOf((done) => fs.write(this.#descriptor, bytes, 0, bytes.length, position, done));
  }

  stat(): Promise<fs.Stats> {
    return promisify(fs.fstat)(this.#descriptor);
  }

  sync(): Promise<void> {
    return promisify(fs.fsync)(this.#descriptor);
  }

  datasync(): Promise<void> {
    return promisify(fs.fdatasync)(this.#descriptor);
  }

  close(): Promise<void> {
    return promisify(fs.close)(this.#descriptor);
  }
}

/** Calls a blocking rename or removal. On Windows, retries while the file is in use. */
export function whileInUseSync(change: () => void): void {
  for (const delayMs of BUSY_DELAYS_MS) {
    try {
      return change();
    } catch (error) {
      if (!isInUse(error)) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs);
  }
  change();
}

function whileInUse(change: (...args: unknown[]) => Promise<void>): typeof change {
  return async (...args) => {
    for (const delayMs of BUSY_DELAYS_MS) {
      try {
        return await change(...args);
      } catch (error) {
        if (!isInUse(error)) throw error;
      }
      await new Promise<void>((resolve) => systemScheduler.setTimeout(resolve, delayMs));
    }
    await change(...args);
  };
}

function isInUse(error: unknown): boolean {
  return process.platform === "win32" && BUSY_CODES.includes((error as NodeJS.ErrnoException).code);
}

function countOf(
  start: (done: (error: Error | null, count: number) => void) => void,
): Promise<number> {
  return new Promise((resolve, reject) => {
    start((error, count) => (error === null ? resolve(count) : reject(error)));
  });
}

/** Looks the function up for each call, so that patches of `node:fs` apply. */
function promised(name: keyof typeof fs): (...args: unknown[]) => Promise<never> {
  return (...args) =>
    Reflect.apply(promisify(fs[name] as () => void), undefined, args) as Promise<never>;
}
