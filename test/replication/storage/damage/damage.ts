// Support for damage.slow.ts: builds a data directory with known contents, corrupts copies of it,
// and checks the result of opening them.
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { StorageCorruptedError } from "../../../../src/errors/index.ts";
import type { Entry } from "../../../../src/replication/raft/log/types.ts";
import { decodeWatermark } from "../../../../src/replication/storage/journal/records.ts";
import { LevelBackend } from "../../../../src/replication/storage/level-backend.ts";
import { NodeStore } from "../../../../src/replication/storage/node-store.ts";
import { newestContent } from "../../../../src/replication/storage/watermark-file.ts";
import { SeededRandom } from "../../../../src/util/system/random.ts";
import { ALONE, bytesOf, IDENTITY, makeDirectory, part, textOf } from "../support.ts";

/** All files of a data directory by relative path. LOCK and LOG hold no data and are omitted. */
export type Files = Map<string, Buffer>;

/** The log as it was when a flush was acknowledged. */
interface AcknowledgedLog {
  readonly lastIndex: number;
  readonly commit: number;
  readonly entries: readonly Entry[];
}

/** The state as it was when a save was acknowledged. */
interface AcknowledgedState {
  readonly appliedIndex: number;
  readonly rows: ReadonlyMap<string, string>;
}

interface Acknowledged extends AcknowledgedLog, AcknowledgedState {}

/** A directory as it was at one moment. */
export interface Template {
  readonly files: Files;
  /** What was acknowledged, by flush number. */
  readonly logs: ReadonlyMap<number, AcknowledgedLog>;
  /** What was acknowledged, by save number. */
  readonly states: ReadonlyMap<number, AcknowledgedState>;
  readonly newestFlush: number;
  /** The newest flush knows at least of the one before. */
  readonly newestSave: number;
  /** Flush number in the watermark file. */
  readonly witnessFlush: number;
}

/** Result of opening a corrupted directory. */
export type Verdict =
  /** Opening failed with this message. */
  { readonly type: "refused"; readonly message: string } | Opened;

/** The log, after its trimmed prefix, is that of this flush; the state is that of this save. */
export interface Opened {
  readonly type: "opened";
  readonly flush: number;
  readonly save: number;
  /** Of the log; the state is through the entry before, or a later one. */
  readonly firstIndex: number;
}

export interface TemplateOptions {
  readonly seed: number;
  /** True if closed cleanly; false if the process was killed. */
  readonly isClosed: boolean;
  /**
   * Number of flushes in each run of the process. Each opening turns the previous write-ahead file
   * into a table.
   */
  readonly boots: readonly number[];
  readonly writeBufferBytes?: number;
  readonly watermarkIntervalMs?: number;
  readonly entryDataBytesMax?: number;
  readonly journalFileBytes?: number;
  /** The state is saved once per this many flushes, and with the last one. @defaultValue 1 */
  readonly flushesPerSave?: number;
  /** Flushes after the last save. @defaultValue 0 */
  readonly unsavedFlushes?: number;
}

/** Returns the verdict for a directory with nothing missing, with the given overrides. */
export function openedWhole(template: Template, differing: Partial<Opened> = {}): Opened {
  const { newestFlush: flush, newestSave: save } = template;
  return { type: "opened", flush, save, firstIndex: 2, ...differing };
}

export async function makeTemplate(options: TemplateOptions): Promise<Template> {
  const dataDir = makeDirectory();
  try {
    return await fillTemplate(dataDir, options);
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}

async function fillTemplate(dataDir: string, options: TemplateOptions): Promise<Template> {
  const { boots, isClosed, flushesPerSave = 1, unsavedFlushes = 0 } = options;
  const random = new SeededRandom(options.seed);
  const logs = new Map<number, AcknowledgedLog>();
  const states = new Map<number, AcknowledgedState>();
  let now: Acknowledged = {
    lastIndex: 1,
    commit: 1,
    entries: [],
    appliedIndex: 1,
    rows: new Map(),
  };
  let files: Files = new Map();
  let newest = { newestFlush: 0, newestSave: 0 };
  for (const [boot, flushes] of boots.entries()) {
    const { node, settled } = await openSettled(dataDir, options);
    if (boot === 0) {
      await node.initialise(IDENTITY);
      await node.createGroup({ group: 1, replicaId: 7, confState: ALONE });
      logs.set(2, now);
      states.set(2, now);
    }
    for (let count = 1; count <= flushes; count += 1) {
      now = await flushOnce(node, now, random, options.entryDataBytesMax ?? 200);
      logs.set(node.flushNumber, now);
      if (count % flushesPerSave !== 0 && count < flushes) continue;
      now = await saveOnce(node, now, random);
      states.set(node.saveNumber, now);
    }
    const isLast = boot === boots.length - 1;
    for (let count = isLast ? unsavedFlushes : 0; count > 0; count -= 1) {
      now = await flushOnce(node, now, random, options.entryDataBytesMax ?? 200);
      logs.set(node.flushNumber, now);
    }
    newest = { newestFlush: node.flushNumber, newestSave: node.saveNumber };
    await settled();
    if (isLast && !isClosed) files = readFiles(dataDir);
    await node.close();
    if (isLast && isClosed) files = readFiles(dataDir);
  }
  return { files, logs, states, ...newest, witnessFlush: readWitnessFlush(files) };
}

/**
 * Copies the files, corrupts them, opens them, and compares the contents with the acknowledged
 * data.
 */
export async function judge(template: Template, damage: (files: Files) => void): Promise<Verdict> {
  const files = new Map([...template.files].map(([name, bytes]) => [name, Buffer.from(bytes)]));
  damage(files);
  const dataDir = makeDirectory();
  writeFiles(dataDir, files);
  try {
    return await openAndCompare(template, dataDir);
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}

/**
 * Throws unless opening failed or all data is present. A killed process may lose the flushes after
 * the watermark.
 */
export function expectNoSilentLoss(template: Template, verdict: Verdict): void {
  if (verdict.type === "refused") return;
  if (verdict.flush < template.witnessFlush) {
    throw new Error(
      `silent loss: flush ${verdict.flush} of ${template.newestFlush}, witness ${template.witnessFlush}`,
    );
  }
  // The entries of a lost save are still in the journal.
  if (verdict.flush === template.newestFlush && verdict.save < template.newestSave - 1) {
    throw new Error(`silent loss: save ${verdict.save} of ${template.newestSave}`);
  }
}

/** The one file whose name matches; of several, the one of the highest number. */
export function fileNamed(files: Files, pattern: RegExp): string {
  const names = [...files.keys()].filter((name) => pattern.test(name)).sort();
  const name = names[names.length - 1];
  if (name === undefined)
    throw new Error(`no file ${String(pattern)} in ${[...files.keys()].join()}`);
  return name;
}

export function bytesIn(files: Files, name: string): Buffer {
  const bytes = files.get(name);
  if (bytes === undefined) throw new Error(`no file ${name}`);
  return bytes;
}

/** Bytes of physical records of a LevelDB log: where each begins and how long its payload is. */
export function recordsOf(file: Buffer): { at: number; length: number }[] {
  const records: { at: number; length: number }[] = [];
  for (let at = 0; at + 7 <= file.length;) {
    if (32768 - (at % 32768) < 7) {
      at += 32768 - (at % 32768);
      continue;
    }
    const length = file.readUInt16LE(at + 4);
    records.push({ at, length });
    at += 7 + length;
  }
  return records;
}

export function flipBit(files: Files, name: string, position: { at: number; bit?: number }): void {
  const bytes = bytesIn(files, name);
  if (position.at >= bytes.length) throw new Error(`${name} has no byte ${position.at}`);
  bytes[position.at] = (bytes[position.at] ?? 0) ^ (1 << (position.bit ?? 0));
}

export function writeFiles(directory: string, files: Files): void {
  for (const [name, bytes] of files) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), bytes);
  }
}

export function readFiles(directory: string, below = ""): Files {
  const files: Files = new Map();
  for (const name of readdirSync(join(directory, below))) {
    const path = join(below, name);
    // LOCK must not even be opened; see docs/internals/storage.md.
    if (["LOCK", "LOG", "LOG.old"].includes(name)) continue;
    if (statSync(join(directory, path)).isDirectory()) {
      for (const [inner, bytes] of readFiles(directory, path)) files.set(inner, bytes);
    } else {
      files.set(path, readFileSync(join(directory, path)));
    }
  }
  return files;
}

/** Opens the node, with a way to wait for journal files that are being created or removed. */
async function openSettled(
  dataDir: string,
  options: Partial<TemplateOptions>,
): Promise<{ readonly node: NodeStore; readonly settled: () => Promise<void> }> {
  const { writeBufferBytes, watermarkIntervalMs, journalFileBytes } = options;
  const backend = await LevelBackend.open({ dataDir, lockTimeoutMs: 0, writeBufferBytes });
  const { journal } = backend;
  const node = await NodeStore.open(backend, { watermarkIntervalMs, journalFileBytes });
  const settled = async (): Promise<void> => {
    // Operations are serialized, so this waits for those in progress.
    await journal.list();
  };
  return { node, settled };
}

async function flushOnce(
  node: NodeStore,
  before: Acknowledged,
  random: SeededRandom,
  dataBytesMax: number,
): Promise<Acknowledged> {
  const count = 1 + random.below(3);
  const entries = Array.from({ length: count }, (_, at): Entry => {
    const index = before.lastIndex + 1 + at;
    const data = `${index}:`.padEnd(1 + random.below(dataBytesMax), "abcdefghij");
    return { index, term: 1 + Math.floor(index / 20), type: "normal", data: bytesOf(data) };
  });
  const lastIndex = before.lastIndex + count;
  const commit = before.lastIndex;
  const hardState = { term: 1 + Math.floor(lastIndex / 20), vote: 7, commit };
  await node.flush([part({ entries, hardState })]);
  return { ...before, lastIndex, commit, entries: [...before.entries, ...entries] };
}

async function saveOnce(
  node: NodeStore,
  before: Acknowledged,
  random: SeededRandom,
): Promise<Acknowledged> {
  const rows = new Map(before.rows);
  const keys: string[] = [];
  const values: (Uint8Array | null)[] = [];
  for (let row = 0; row < 3; row += 1) {
    const key = `row/${random.below(30)}`;
    const value = random.below(5) === 0 ? null : `value ${before.commit}.${row}`;
    keys.push(key);
    values.push(value === null ? null : bytesOf(value));
    if (value === null) rows.delete(key);
    else rows.set(key, value);
  }
  const appliedIndex = before.commit;
  const state = { appliedIndex, generation: 1, confState: ALONE, changes: { keys, values } };
  await node.save([part({ state })]);
  return { ...before, appliedIndex, rows };
}

async function openAndCompare(template: Template, dataDir: string): Promise<Verdict> {
  let node: NodeStore | null = null;
  try {
    ({ node } = await openSettled(dataDir, {}));
    const { flushNumber: flush, saveNumber: save } = node;
    const [log, state] = [template.logs.get(flush), template.states.get(save)];
    if (log === undefined || state === undefined) {
      throw new Error(`silent loss: opened at flush ${flush} and save ${save}`);
    }
    await compare(node, { log, state });
    return { type: "opened", flush, save, firstIndex: node.group(1).firstIndex() };
  } catch (error) {
    if (!(error instanceof StorageCorruptedError)) throw error;
    return { type: "refused", message: error.message };
  } finally {
    await node?.close();
  }
}

async function compare(
  node: NodeStore,
  { log, state }: { readonly log: AcknowledgedLog; readonly state: AcknowledgedState },
): Promise<void> {
  const group = node.group(1);
  const found = new Map<string, string>();
  for await (const page of group.diskState.scan({ gte: "row/", lt: "row0" })) {
    for (const { key, value } of page) found.set(key, textOf(value) ?? "");
  }
  const low = group.firstIndex();
  const entries = group.entries({ low, high: group.lastIndex() + 1, maxBytes: Infinity });
  const lists = Array.isArray(entries) ? (entries as Entry[]) : [];
  // The commit index may be above that of the last flush: it is at least the applied index.
  const commit = Math.max(log.commit, state.appliedIndex);
  const problems = [
    group.lastIndex() === log.lastIndex ? "" : `last ${group.lastIndex()}`,
    group.hardState.commit === commit ? "" : `commit ${group.hardState.commit}`,
    group.appliedIndex === state.appliedIndex ? "" : `applied ${group.appliedIndex}`,
    low <= state.appliedIndex + 1 ? "" : `first ${low}`,
    describe(lists) === describe(log.entries.slice(low - 2)) ? "" : "entries differ",
    describeState(found) === describeState(state.rows) ? "" : "state differs",
  ].filter((problem) => problem !== "");
  for (const [key, value] of state.rows) {
    if (textOf(group.diskState.get(key)) !== value) problems.push(`get ${key}`);
  }
  if (problems.length > 0) throw new Error(`silent damage: ${problems.join(", ")}`);
}

function describeState(state: ReadonlyMap<string, string>): string {
  return JSON.stringify([...state].sort(([one], [other]) => (one < other ? -1 : 1)));
}

function describe(entries: readonly Entry[]): string {
  return entries.map(({ index, term, data }) => `${index}/${term}/${textOf(data) ?? ""}`).join();
}

function readWitnessFlush(files: Files): number {
  return decodeWatermark(newestContent(bytesIn(files, "WITNESS")).subarray(0, -4)).flushNumber;
}
