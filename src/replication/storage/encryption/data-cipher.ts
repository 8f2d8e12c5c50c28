/**
 * DataCipher encrypts the rows and journal entries of a data directory. Each is bound to its row
 * key or its position in the log, so it cannot be moved. Its checksum is inverted, which
 * distinguishes it from plaintext.
 *
 * Invariant: every non-empty row of a group is encrypted, except {@link BOOKKEEPING}. The node
 * record and the save records are not, so that a version without encryption can read them and
 * report the format version instead of corruption.
 */
import { StorageCorruptedError } from "../../../errors/index.ts";
import { decodeHead, decodeRequestRecord } from "../../../model/runs/run-record.ts";
import type { Entry } from "../../raft/log/types.ts";
import { CHECKSUM_BYTES, ENCRYPTED_MASK, seal, unseal } from "../base/checksum.ts";
import { GROUPS_RANGE } from "../base/keys.ts";
import type { EntryCipher } from "../journal/journal-record.ts";
import type { RowCipher } from "../table/checked-store.ts";
import { Cipher, keyNameOf } from "./cipher.ts";

/**
 * The head, run and request rows. They hold only ids, names, statuses and times, as row keys do; a
 * test lists their fields. They are most of a short run's rows, and setting up a cipher costs more
 * than anything else that is done with a small row.
 */
const BOOKKEEPING = /^g\/\w+\/state\/\w+\/(?:head|run|request)\//;
/**
 * Those that may have the digest of an input. They are encrypted if they do, because a short input,
 * such as a PIN, could be guessed from it.
 */
const DIGESTED = /^g\/\w+\/state\/\w+\/(head|request)\//;

/** The cipher of one thread for one data directory. */
export class DataCipher extends Cipher implements RowCipher, EntryCipher {
  /** False once everything is encrypted: plaintext is then corruption. */
  acceptsPlaintext = true;
  readonly #location: string;

  /** `location` is the data directory, for error messages. */
  constructor(keys: Cipher["keys"], location: string) {
    super(keys);
    this.#location = location;
  }

  readonly sealRow = (key: string, value: Uint8Array): Uint8Array =>
    needsEncryption(key, value.length) || hasDigest(key, value)
      ? seal(key, this.encrypt(key, value), ENCRYPTED_MASK)
      : seal(key, value);

  openRow(key: string, stored: Uint8Array): Uint8Array | undefined {
    const isRequired = needsEncryption(key, stored.length - CHECKSUM_BYTES);
    if (!isRequired && !DIGESTED.test(key)) return unseal(key, stored);
    const message = unseal(key, stored, ENCRYPTED_MASK);
    if (message !== undefined) {
      return this.decrypt(key, message) ?? this.#refuse(`row ${JSON.stringify(key)}`, true);
    }
    const value = unseal(key, stored);
    if (value === undefined || !isRequired || this.acceptsPlaintext) return value;
    return this.#refuse(`row ${JSON.stringify(key)}`, false);
  }

  /**
   * Returns true if a stored row is plaintext that must be encrypted, or is encrypted with another
   * key than the current one.
   */
  isOutdated(key: string, stored: Uint8Array): boolean {
    const isRequired = needsEncryption(key, stored.length - CHECKSUM_BYTES);
    if (!isRequired && !DIGESTED.test(key)) return false;
    const message = unseal(key, stored, ENCRYPTED_MASK);
    if (message !== undefined) return keyNameOf(message) !== this.keys.current;
    return isRequired || hasDigest(key, unseal(key, stored) ?? new Uint8Array());
  }

  sealEntry(group: number, entry: Entry): Entry {
    const { index, term, type, data } = entry;
    return { index, term, type, data: this.encrypt(contextOf(group, entry), data) };
  }

  openEntry(group: number, stored: Entry, isEncrypted: boolean): Entry {
    if (!isEncrypted && this.acceptsPlaintext) return stored;
    const data = isEncrypted ? this.decrypt(contextOf(group, stored), stored.data) : undefined;
    if (data !== undefined) return { ...stored, data };
    return this.#refuse(`entry ${stored.index} of the log`, isEncrypted);
  }

  #refuse(name: string, isEncrypted: boolean): never {
    const found = isEncrypted
      ? `${name} cannot be decrypted: it was altered or moved`
      : `${name} is plaintext in an encrypted directory`;
    throw new StorageCorruptedError({ dataDir: this.#location, found });
  }
}

function needsEncryption(key: string, valueBytes: number): boolean {
  return valueBytes > 0 && key.startsWith(GROUPS_RANGE.gte) && !BOOKKEEPING.test(key);
}

function hasDigest(key: string, value: Uint8Array): boolean {
  const family = DIGESTED.exec(key)?.[1];
  if (family === undefined) return false;
  try {
    return (family === "head" ? decodeHead : decodeRequestRecord)(value).inputDigest !== undefined;
  } catch {
    // The reader of the row reports that it is malformed.
    return false;
  }
}

/** No row key starts like this. */
function contextOf(group: number, { index, term, type }: Entry): string {
  return `entry ${group}/${index}/${term}/${type}`;
}
