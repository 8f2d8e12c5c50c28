/**
 * Repairs a directory that a release through 0.5.0 has damaged as it stopped at a copied message
 * (misapplied-commands.ts).
 *
 * With a Raft thread, such a node still saved its state after the failed entry had changed the
 * unsaved events of its runs: a run that the entry ends has lost them, and one that it appends to
 * has too many. All other rows are those from before the entry.
 *
 * The lost events are computed again. The runs that the journal names are rewound, in memory, to
 * its first entry, and the entries are applied once more. Rewinding restores only what decides a
 * run's events, so nothing but histories is taken from the result.
 *
 * Invariant: a history is changed only if its saved events agree with the computed ones, byte for
 * byte.
 */

import { copyOf } from "../machine/base/run-events.ts";
import { readHead, recordsOf } from "../machine/base/run-view.ts";
import { Machine, type RunView } from "../machine/machine.ts";
import {
  type Command,
  decodeCommand,
  encodeCommand,
  START_KEY,
} from "../model/commands/command.ts";
import { levelOfAll } from "../model/commands/members.ts";
import { encodeParent, parentKey } from "../model/commands/run-links.ts";
import {
  decodeRequestRecord,
  decodeRunRecord,
  encodeHead,
  encodeHistoryRecord,
  encodeRequestRecord,
  encodeRunRecord,
  type HistoryRecord,
  RUN_FLAGS,
  type RunRecord,
} from "../model/runs/run-record.ts";
import {
  headKey,
  historyKey,
  parseWorkflowId,
  type RunName,
  runKey,
} from "../model/state/state-keys.ts";
import type { StateChanges, StateReader } from "../model/state/state-reader.ts";
import { batchMachineTime, decodeBatch, encodeBatch } from "../model/wire/batch.ts";
import { Overlay } from "../replication/storage/group/overlay.ts";
import type { GroupStore } from "../replication/storage/group/store.ts";
import type { Logger } from "../util/base/logger.ts";
import { wasMisapplied } from "./misapplied-commands.ts";

type Journal = Pick<
  GroupStore,
  "appliedIndex" | "diskState" | "firstIndex" | "lastIndex" | "entries"
>;

/** The command level of 0.6.0, which does not damage a directory in this way. */
const CORRECTED_LEVEL = 7;
const AT = { group: 0, index: 0 };
const MAY_STOP: ReadonlySet<string> = new Set(["RunContinueAsNew", "RunFork", "ChildAdopt"]);
/** Longer than events stay unsaved, in ms. */
const RECENT_MS = 10_000;

type Repair = Map<string, Uint8Array | null>;

/**
 * Returns the changes that repair the saved state; null if there are none. Logs the runs whose lost
 * events it cannot compute.
 */
export function repairOfTornSave(journal: Journal, logger: Logger): StateChanges | null {
  const { appliedIndex, diskState: disk } = journal;
  const batches = (low: number, high: number): Uint8Array[] => {
    const entries = low < high ? journal.entries({ low, high, maxBytes: Infinity }) : [];
    if (typeof entries === "string") return [];
    return entries.flatMap(({ type, data }) =>
      type === "normal" && data.length > 0 ? [data] : [],
    );
  };
  const [failed] = batches(appliedIndex + 1, Math.min(appliedIndex + 1, journal.lastIndex()) + 1);
  const commands = (failed && attempt(() => commandsOf(failed))) ?? [];
  if (failed === undefined || !commands.some(({ type }) => MAY_STOP.has(type))) return null;
  const saved = new Machine({ group: 0, state: disk });
  const { members } = saved.members();
  if (members.length > 1 && levelOfAll(members) >= CORRECTED_LEVEL) return null;
  // All entries need the least rewinding. The recent ones depend on no run that has been deleted
  // since.
  const all = batches(journal.firstIndex(), appliedIndex + 1);
  const recent = all.filter(
    (batch) => batchMachineTime(batch) >= batchMachineTime(failed) - RECENT_MS,
  );
  const repair: Repair = new Map(
    [recent, all].flatMap((earlier) => [
      ...(attempt(() => recompute(disk, earlier, failed)) ?? []),
    ]),
  );
  for (const command of commands) {
    if (!("consumedThrough" in command)) continue;
    const run = saved.findRun(command.workflowId);
    if (run?.status !== "running" || !isEqual(run.runId, command.runId)) continue;
    const { workflowId, runNumber } = run;
    const key = historyKey(run, command.consumedThrough);
    if (!repair.has(key) && disk.get(key) === undefined)
      logger.error(
        { workflowId, runNumber },
        "an earlier version has lost the last events of a run",
      );
  }
  if (repair.size === 0) return null;
  logger.warn(
    { events: repair.size },
    "repairing histories that an earlier version damaged as it stopped",
  );
  return { keys: [...repair.keys()], values: [...repair.values()] };
}

/**
 * Applies the earlier entries again, and compares the histories that the failed one changes with
 * the saved ones.
 */
function recompute(disk: StateReader, earlier: readonly Uint8Array[], failed: Uint8Array): Repair {
  const repair: Repair = new Map();
  const rewound = new Rewound(disk, batchMachineTime(earlier[0] ?? failed));
  for (const batch of [...earlier, failed]) rewound.rewindRunsOf(commandsOf(batch));
  for (const batch of earlier) rewound.apply(batch);
  const { machine, state } = rewound;
  const view = machine.view();
  if (!commandsOf(failed).some((command) => wasMisapplied(command, view))) return repair;
  const lengths = new Map(Array.from(view.runs.values(), (run) => [run, run.historyLength]));
  // The changes of this entry do not reach `state`.
  machine.apply({ index: 0, bytes: adapted(failed) });
  for (const [run, length] of lengths) {
    if (run.historyLength === length || !rewound.isSaved(run)) continue;
    const keys = Array.from({ length }, (_, seq) => historyKey(run, seq));
    const lost = keys.filter((key) => disk.get(key) === undefined);
    if (!keys.slice(0, length - lost.length).every((key) => isEqual(disk.get(key), state.get(key))))
      continue;
    if (machine.activeRun(run.workflowId) !== run)
      for (const key of lost) repair.set(key, state.get(key) ?? null);
    for (const { key, value } of run.tail?.rows() ?? [])
      if (isEqual(disk.get(key), value)) repair.set(key, null);
  }
  return repair;
}

function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    // The rewound state may lack a row that apply expects. If the entry itself does not apply, the
    // node reports that when it gets there.
    return undefined;
  }
}

/**
 * Adapts a batch to a rewound state, which lacks streams and the timers that are older than the
 * journal.
 */
function adapted(batch: Uint8Array): Uint8Array {
  const { machineTime, commands } = decodeBatch(batch);
  const changed = commands.flatMap((encoded) => {
    const command = decodeCommand(encoded, AT);
    if (command.type !== "TimerFired") return command.type === "StreamWrite" ? [] : [encoded];
    return [encodeCommand({ ...command, type: "TimerSet", due: { deadlineMs: 1 } }), encoded];
  });
  return encodeBatch(machineTime, changed);
}

function commandsOf(batch: Uint8Array): Command[] {
  return decodeBatch(batch).commands.map((encoded) => decodeCommand(encoded, AT));
}

function isEqual(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one !== undefined && other !== undefined && Buffer.compare(one, other) === 0;
}

/** A machine in memory that sees the saved state as it was before an earlier machine time. */
class Rewound {
  readonly machine: Machine;
  readonly state: StateReader;
  readonly #saved: Machine;
  readonly #disk: StateReader;
  readonly #time: number;
  readonly #rows = new Map<string, Uint8Array | null>();

  constructor(disk: StateReader, time: number) {
    this.#disk = disk;
    this.#time = time;
    this.#saved = new Machine({ group: 0, state: disk });
    this.state = {
      get: (key) => this.#get(key),
      scan: (range) => disk.scan(range),
      damaged: (key, cause) => disk.damaged(key, cause),
    };
    this.machine = new Machine({ group: 0, state: this.state });
  }

  /** True if the saved state has this very run as active. */
  isSaved({ workflowId, runNumber, runId }: RunName & Pick<RunView, "runId">): boolean {
    const saved = this.#saved.findRun(workflowId, runNumber);
    return saved?.status === "running" && isEqual(saved.runId, runId);
  }

  /** Rewinds the workflow ids that a command names, at any depth. */
  rewindRunsOf(part: unknown): void {
    if (typeof part !== "object" || part === null || part instanceof Uint8Array) return;
    if ("workflowId" in part) this.#rewind(String(part.workflowId));
    for (const inner of Object.values(part)) this.rewindRunsOf(inner);
  }

  apply(batch: Uint8Array): void {
    const overlay = new Overlay(this.state);
    overlay.apply(this.machine.apply({ index: 1, bytes: adapted(batch) }).changes, 1);
    const { keys, values } = overlay.take();
    for (const [at, key] of keys.entries()) this.#rows.set(key, values[at] ?? null);
    overlay.saved(1);
  }

  #get(key: string): Uint8Array | undefined {
    if (this.#rows.has(key)) return this.#rows.get(key) ?? undefined;
    const value = this.#disk.get(key);
    if (value !== undefined && key.startsWith("run/"))
      return encodeRunRecord(this.#beforeFork(decodeRunRecord(value)));
    if (value === undefined || !key.startsWith("request/")) return value;
    const request = decodeRequestRecord(value);
    if (request.machineTime >= this.#time) return undefined;
    const run = this.machine.activeRun(parseWorkflowId(key));
    const isAnswered =
      run?.runNumber !== request.runNumber || (request.answerSeq ?? 0) <= run.lastSeq;
    return isAnswered ? value : encodeRequestRecord({ ...request, answerSeq: undefined });
  }

  /** Forgets a later fork of a run, which would keep that fork from being made again. */
  #beforeFork<T extends RunRecord>(record: T): T {
    const fork =
      record.forkedTo && this.#saved.findRun(record.forkedTo.workflowId, record.forkedTo.runNumber);
    return (fork?.startedAt ?? 0) >= this.#time ? { ...record, forkedTo: undefined } : record;
  }

  #rewind(workflowId: string): void {
    if (this.#rows.has(headKey(workflowId))) return;
    const head = readHead(this.#saved.view(), workflowId);
    let { runNumber } = head;
    let run = this.#saved.findRun(workflowId, runNumber);
    while (run !== undefined && run.startedAt >= this.#time) {
      this.#rows.set(runKey(run), null);
      runNumber -= 1;
      run = this.#saved.findRun(workflowId, runNumber);
    }
    this.#rows.set(
      headKey(workflowId),
      runNumber === 0 ? null : encodeHead({ ...head, runNumber }),
    );
    if (run?.firstSeq === 0 && (run.closedAt ?? Infinity) >= this.#time) this.#reopen(run);
  }

  /** Makes a run active, with the events that it had at the time. */
  #reopen(run: RunView): void {
    const recordOf = recordsOf(run, this.#saved.view());
    const has = (seq: number): boolean =>
      seq < run.historyLength || this.#disk.get(historyKey(run, seq)) !== undefined;
    const records: HistoryRecord[] = [];
    for (let seq = 0; has(seq) && recordOf(seq).machineTime < this.#time; seq += 1)
      records.push(recordOf(seq));
    const events = records.map((record) => copyOf(record).command);
    const [start] = events;
    if (start?.type !== "RunStart") return;
    if (run.isPacked)
      for (const [seq, record] of records.entries())
        this.#rows.set(historyKey(run, seq), encodeHistoryRecord(record));
    const lastOf = (type: Command["type"]): number =>
      events.findLastIndex((event) => event.type === type);
    const { parent, place } = start;
    if (parent !== undefined)
      this.#rows.set(parentKey(run), this.#disk.get(parentKey(run)) ?? encodeParent(parent));
    this.machine.restoreRun({
      ...this.#beforeFork(run),
      lastSeq: records.length - 1,
      historyBytes: records.at(-1)?.historyBytes ?? 0,
      cancelRequested: lastOf("Cancel") >= 0,
      pauseSeq: lastOf("Pause") > lastOf("Resume") ? lastOf("Pause") : null,
      flags:
        run.flags & (RUN_FLAGS.hasParent | RUN_FLAGS.hasAttributes | RUN_FLAGS.hasFailureHandler),
    });
    if (place !== undefined && lastOf("Admit") < 0)
      this.machine.restoreOperation(run, {
        key: START_KEY,
        deadline: null,
        attempt: 0,
        progress: null,
        place,
      });
    this.rewindRunsOf(parent);
  }
}
