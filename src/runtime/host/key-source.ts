/**
 * KeySource loads the encryption keys from the user's function or file, when the node opens and
 * then periodically. It runs in the main thread.
 *
 * Invariants: a failed refresh changes nothing, and a key stays in memory while it is in use. No
 * message contains a key, or text that might be one: an invalid name, a line of the file, or the
 * message of the user's error.
 */
import { readFile } from "node:fs/promises";
import { EncryptionKeyError, InvalidArgumentError } from "../../errors/index.ts";
import type { Keys } from "../../replication/storage/encryption/cipher.ts";
import type { Logger } from "../../util/base/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/system/scheduler.ts";
import { fileText } from "../../util/text/file-text.ts";
import type { CheckedEncryption, KeyRing } from "../options/encryption-options.ts";
import type { HostEncryption } from "./raft-host.ts";

interface KeySourceOptions {
  readonly encryption: CheckedEncryption;
  /** For error messages. */
  readonly dataDir: string;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

const KEY_BYTES = 32;
/** Too short for a key in base64 or hex, so a key that is mistaken for a name is never shown. */
const KEY_NAME = /^[\w.-]{1,32}$/;
const KEY_NAME_TEXT = '1 to 32 letters, digits, ".", "_" or "-"';
const KEY_LINE = /^(\S+)\s+([\w+/-]{43})=?$/;
/** Maximum time to load the keys, in ms. */
const LOAD_TIMEOUT_MS = 30_000;

/** The keys of one node. */
export class KeySource {
  readonly #options: KeySourceOptions;
  #keys: Keys = { current: "", byName: new Map() };
  /** The timeout of the load in progress, or the delay before the next one. */
  #timer: TimerHandle | null = null;
  #isStopped = false;

  private constructor(options: KeySourceOptions) {
    this.#options = options;
  }

  /** Loads the keys. @throws {EncryptionKeyError} if they cannot be loaded or are invalid. */
  static async open(options: KeySourceOptions): Promise<KeySource> {
    const source = new KeySource(options);
    source.#keys = await source.#load();
    return source;
  }

  get keys(): Keys {
    return this.#keys;
  }

  /** Passes the keys to the host at every refresh, until {@link stop}. */
  start(host: HostEncryption): void {
    if (this.#isStopped) return;
    const { scheduler, encryption, logger } = this.#options;
    this.#timer = scheduler.setTimeout(() => {
      void this.#refresh(host)
        .catch((error: unknown) => {
          if (this.#isStopped) return;
          logger.warn(
            { err: error },
            "failed to refresh the encryption keys; keeping the old ones",
          );
        })
        .then(() => this.start(host));
    }, encryption.refreshIntervalMs);
  }

  /** Does not wait for the user's function. Idempotent. */
  stop(): void {
    this.#isStopped = true;
    this.#clearTimer();
  }

  async #refresh(host: HostEncryption): Promise<void> {
    const loaded = await this.#load();
    if (this.#isStopped) return;
    const byName = new Map(loaded.byName);
    for (const name of host.usage.keysInUse) {
      const known = this.#keys.byName.get(name) as Uint8Array;
      const key = byName.get(name);
      if (key === undefined) {
        byName.set(name, known);
        this.#options.logger.warn(
          { key: name },
          "an encryption key that is still in use was removed; the node cannot restart without it",
        );
      } else if (Buffer.compare(key, known) !== 0) {
        this.#refuse(`the key "${name}" has changed; a new key needs a new name`);
      }
    }
    this.#keys = { current: loaded.current, byName };
    await host.setKeys(this.#keys);
  }

  async #load(): Promise<Keys> {
    const { scheduler, encryption } = this.#options;
    const { source } = encryption;
    const field = typeof source === "string" ? `the key file ${source}` : "encryption.keys";
    const timeout = new Promise<void>((resolve) => {
      this.#timer = scheduler.setTimeout(resolve, LOAD_TIMEOUT_MS);
    }).then(() => this.#refuse(`${field} did not respond within ${LOAD_TIMEOUT_MS / 1000} s`));
    const load = async (): Promise<Keys> => {
      let found: KeyRing | string;
      try {
        found =
          typeof source === "string" ? fileText(await readFile(source), field) : await source();
      } catch (error) {
        if (typeof source === "string" && error instanceof InvalidArgumentError) {
          return this.#refuse(error.message);
        }
        return this.#refuse(`${field} failed with ${kindOf(error)}`);
      }
      return this.#check(typeof source === "string" ? this.#parse(found as string, field) : found);
    };
    try {
      return await Promise.race([load(), timeout]);
    } finally {
      this.#clearTimer();
    }
  }

  #parse(text: string, field: string): KeyRing {
    const keys = new Map<string, Uint8Array>();
    for (const [at, line] of text.split(/\r\n?|\n/).entries()) {
      if (/^\s*(?:#|$)/.test(line)) continue;
      const [, name = "", key = ""] = KEY_LINE.exec(line.trim()) ?? [];
      if (!KEY_NAME.test(name)) {
        const expected = `a name (${KEY_NAME_TEXT}), a space, and ${KEY_BYTES} bytes in base64`;
        this.#refuse(`expected line ${at + 1} of ${field} to be ${expected}`);
      }
      if (keys.has(name)) this.#refuse(`${field} has two keys named "${name}"`);
      keys.set(name, Buffer.from(key, "base64"));
    }
    const [current = this.#refuse(`${field} has no keys`)] = keys.keys();
    return { current, keys: Object.fromEntries(keys) };
  }

  #check(ring: unknown): Keys {
    const { current, keys } = (ring ?? {}) as Partial<Record<keyof KeyRing, unknown>>;
    if (typeof current !== "string" || typeof keys !== "object" || keys === null) {
      this.#refuse("expected encryption.keys to return { current: name, keys: { [name]: key } }");
    }
    const byName = new Map<string, Uint8Array>();
    for (const [name, key] of Object.entries(keys)) {
      if (!KEY_NAME.test(name)) this.#refuse(`expected each key's name to be ${KEY_NAME_TEXT}`);
      const isBytes = ArrayBuffer.isView(key);
      if (!isBytes || key.byteLength !== KEY_BYTES) {
        const found = isBytes ? `${key.byteLength} bytes` : `a value of type ${typeof key}`;
        this.#refuse(`expected the key "${name}" to be ${KEY_BYTES} bytes, got ${found}`);
      }
      // Copy, because the caller may erase or reuse its buffer.
      byName.set(name, new Uint8Array(key.buffer, key.byteOffset, KEY_BYTES).slice());
    }
    if (byName.has(current)) return { current, byName };
    const names = [...byName.keys()].join(", ");
    return this.#refuse(`expected current to be the name of one of the keys (${names})`);
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #refuse(problem: string): never {
    throw new EncryptionKeyError({ dataDir: this.#options.dataDir, problem });
  }
}

/**
 * Returns the code or name of an error. Its message may quote a key, as that of `JSON.parse` does.
 */
function kindOf(error: unknown): string {
  const { code, name } = (error ?? {}) as { code?: unknown; name?: unknown };
  const kinds = [code, name].filter((one) => typeof one === "string");
  return kinds.find((one) => /^\w{1,40}$/.test(one)) ?? "an error";
}
