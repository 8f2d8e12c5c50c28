/**
 * Crash-loop guard: keeps a run that hangs or kills the process from doing so after every restart.
 * NodeGuard is the RunGuard of a real process. It combines a TurnWatch with the BootRecords of
 * earlier process instances.
 *
 * - When a turn has not returned after `turnTimeout`, another thread records its run, which is then
 *   blocked after a restart.
 * - After two unclean exits in a row, the last within a minute of its start, runs are hydrated one
 *   at a time, so that the next crash points to one run. A run that was being hydrated at two
 *   crashes in a row is blocked. An exit that the program makes between turns does not count
 *   against the run.
 */

import {
  closeSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { resolve } from "node:path";
import { clearTimeout, setTimeout } from "node:timers";
import type { RunGuard } from "../../engine/execution/base/run-guard.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import { DataPaths, FILE_MODE } from "../../replication/storage/base/data-dir.ts";
import type { Logger } from "../../util/base/logger.ts";
import { whileInUseSync } from "../../util/system/files.ts";
import { TurnWatch, type TurnWatchData } from "./turn-watch.ts";

/** Options of a NodeGuard. */
interface NodeGuardOptions {
  /** Already locked by this process. */
  readonly dataDir: string;
  readonly nodeId: string;
  /** In ms. */
  readonly turnTimeoutMs: number;
  readonly onStuckTurn: "report" | "exit";
  readonly logger: Logger;
  /** If true, nothing is written to stderr. */
  readonly isSilent: boolean;
  /** Format of the line on stderr. @defaultValue "json" */
  readonly logFormat?: "text" | "json" | undefined;
  /** True if the Raft host's thread checks {@link NodeGuard.turns}. @defaultValue false */
  readonly isSeenByHost?: boolean | undefined;
}

const SUSPICIONS = {
  stuckTurn: "one of its turns did not return before the process restarted",
  uncleanEnd: "the process ended while its function was being replayed",
} as const;

const RECORDS_FAILED =
  "cannot read or write the list of runs suspected of crashing the process; such a run may crash it again";

/** Guards one node. */
export class NodeGuard implements RunGuard {
  readonly #records: BootRecords;
  readonly #watch: TurnWatch;
  readonly #options: NodeGuardOptions;
  readonly #timer: NodeJS.Timeout;

  constructor(options: NodeGuardOptions) {
    this.#options = options;
    const { nodeId, logger } = options;
    this.#records = new BootRecords(resolve(options.dataDir), (error) => {
      logger.warn({ nodeId, err: error }, RECORDS_FAILED);
    });
    this.#timer = setTimeout(() => this.#records.survived(), UNCLEAN_WITHIN_MS).unref();
    this.#watch = new TurnWatch({
      ...options,
      suspectsPath: this.#records.suspectsPath,
      onReturned: () => {
        this.#returned();
      },
    });
    if (this.#records.isRecovering) {
      process.once("exit", this.#onExit);
      logger.warn(
        { nodeId },
        "two unclean shutdowns in a row, the last within a minute of its start; recovering runs one at a time",
      );
    }
  }

  /** Data for the thread that checks the turns. */
  get turns(): TurnWatchData {
    return this.#watch.data;
  }

  get isRecovering(): boolean {
    return this.#records.isRecovering;
  }

  turnStarted(run: RunName, watchId: number): number {
    return this.#watch.started(run, watchId);
  }

  turnEnded(): void {
    this.#watch.ended();
  }

  suspicionOf(run: RunName): string | null {
    const why = this.#records.suspicionOf(run);
    return why === undefined ? null : SUSPICIONS[why];
  }

  clearSuspicion(run: RunName): void {
    this.#records.clearSuspicion(run);
  }

  isBlamed(run: RunName): boolean {
    return this.#records.isBlamed(run);
  }

  hydrating(run: RunName | null): void {
    // A debugger that is stopped at a breakpoint ends the process, through no fault of the run.
    this.#records.hydrating(this.#watch.isInspected ? null : run);
  }

  /** Records a clean shutdown. Idempotent. */
  async close(): Promise<void> {
    clearTimeout(this.#timer);
    process.off("exit", this.#onExit);
    await this.#watch.close();
    this.#records.close();
  }

  /**
   * A program that ends between turns, as by an error of its own, shows nothing against the run
   * that is being hydrated.
   */
  readonly #onExit = (): void => {
    if (!this.#watch.isInTurn) this.#records.hydrating(null);
  };

  #returned(): void {
    const { turnTimeoutMs, logger } = this.#options;
    for (const { workflowId, runNumber } of this.#records.returned()) {
      logger.warn(
        { workflowId, runNumber, turnTimeoutMs },
        "a turn took longer than turnTimeout; it blocked the event loop",
      );
    }
  }
}

/** Why a run is suspect. */
type Suspicion = "stuckTurn" | "uncleanEnd";

/** A run that must not be executed. */
interface Suspect extends RunName {
  readonly why: Suspicion;
}

interface BootRecord {
  /**
   * True until the process has lived for {@link UNCLEAN_WITHIN_MS}. The time until the next start
   * may be a supervisor's delay.
   */
  readonly isYoung: boolean;
  /** True if the previous process instance also ended uncleanly. */
  readonly afterUnclean: boolean;
  /** The run that was being hydrated. */
  readonly hydrating: RunName | null;
  /**
   * The run that was being hydrated when the previous instance died, and has not hydrated
   * successfully since.
   */
  readonly accused: RunName | null;
}

/**
 * A second unclean shutdown in a row, within this time of the start, makes the next process hydrate
 * runs one at a time for as long.
 */
const UNCLEAN_WITHIN_MS = 60_000;
/** The file is overwritten in place with a fixed length, which fits escaped ids of 256 bytes. */
const BOOT_RECORD_BYTES = 2048;

/**
 * BootRecords is what a node knows about its earlier process instances, in two files next to the
 * database. `LIFE` exists while the node runs, and therefore also after an unclean shutdown.
 * `SUSPECTS` lists the runs that must not execute until they are retried.
 *
 * The files must survive the process, but not the machine, because a run only takes down the
 * process. Losing them costs one more hang, so an I/O error (disk full, no file handle, no
 * permission) never stops the node: it is reported, and the node continues with what it knows.
 */
export class BootRecords {
  /**
   * True in the first minute after a crash loop. A later crash says nothing about the runs that are
   * loaded then.
   */
  isRecovering: boolean;
  readonly suspectsPath: string;
  readonly #bootRecordPath: string;
  readonly #onFailure: (error: unknown) => void;
  #record: BootRecord;
  /** Null if the file could not be opened. */
  readonly #file: number | null;
  #suspects: Map<string, Suspect>;
  #isClosed = false;

  /**
   * Records a new process instance in a data directory that this process has locked. `onFailure`
   * receives read and write errors.
   */
  constructor(dataDir: string, onFailure: (error: unknown) => void = () => {}) {
    const paths = new DataPaths(dataDir);
    this.#bootRecordPath = paths.bootRecordPath;
    this.suspectsPath = paths.suspectsPath;
    this.#onFailure = onFailure;
    const previous = this.#attempt(() => readBootRecord(this.#bootRecordPath));
    this.#suspects = bySuspect(this.#attempt(() => readSuspects(this.suspectsPath)) ?? []);
    const hydrating = previous?.hydrating ?? null;
    const accused = previous?.accused ?? null;
    // One crash during a run's hydration may be a coincidence, such as an external kill. After two
    // in a row, blame the run.
    const isGuilty = hydrating !== null && isSame(hydrating, accused);
    if (isGuilty) this.#add({ ...hydrating, why: "uncleanEnd" });
    this.isRecovering = previous?.isYoung === true && previous.afterUnclean;
    this.#record = {
      isYoung: true,
      afterUnclean: previous !== null,
      hydrating: null,
      accused: isGuilty ? null : (hydrating ?? accused),
    };
    this.#file = this.#attempt(() => openSync(this.#bootRecordPath, "w", FILE_MODE));
    this.#write(this.#record);
  }

  /** Records that the process has lived for {@link UNCLEAN_WITHIN_MS}. */
  survived(): void {
    this.isRecovering = false;
    this.#record = { ...this.#record, isYoung: false };
    if (!this.#isClosed) this.#write(this.#record);
  }

  /** Returns why a run is suspect; undefined if it is not. */
  suspicionOf(run: RunName): Suspicion | undefined {
    return this.#suspects.size === 0 ? undefined : this.#suspects.get(nameOf(run))?.why;
  }

  /** Records the run that is being hydrated, or null for none. */
  hydrating(run: RunName | null): void {
    if (this.#isClosed) return;
    const { hydrating: before, accused } = this.#record;
    const name = run === null ? null : { workflowId: run.workflowId, runNumber: run.runNumber };
    // The previous run has hydrated successfully, which clears any accusation against it.
    const isCleared = before !== null && isSame(before, accused);
    this.#record = { ...this.#record, hydrating: name, accused: isCleared ? null : accused };
    this.#write(this.#record);
  }

  /** Returns true if the last unclean shutdown happened while this run was being hydrated. */
  isBlamed(run: RunName): boolean {
    return isSame(run, this.#record.accused);
  }

  /** Removes the run from the suspects. */
  clearSuspicion(run: RunName): void {
    if (this.#suspects.size > 0 && this.#suspects.delete(nameOf(run))) this.#save();
  }

  /**
   * Removes the suspects that the watch thread recorded in this process, because their turns did
   * return. Returns those runs.
   */
  returned(): readonly Suspect[] {
    const written = this.#attempt(() => readSuspects(this.suspectsPath)) ?? [];
    this.#save();
    return written.filter((run) => !this.#suspects.has(nameOf(run)));
  }

  /** Records a clean shutdown. Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.abandon();
    this.#attempt(() => whileInUseSync(() => rmSync(this.#bootRecordPath, { force: true })));
  }

  /** Closes the file without removing it, as if the process had died. */
  abandon(): void {
    this.#isClosed = true;
    const file = this.#file;
    if (file !== null) this.#attempt(() => closeSync(file));
  }

  #add(suspect: Suspect): void {
    this.#suspects.set(nameOf(suspect), suspect);
    this.#save();
  }

  #save(): void {
    const lines = [...this.#suspects.values()].map((suspect) => `${JSON.stringify(suspect)}\n`);
    this.#attempt(() => {
      if (lines.length === 0) {
        whileInUseSync(() => rmSync(this.suspectsPath, { force: true }));
        return;
      }
      const fresh = `${this.suspectsPath}.new`;
      writeFileSync(fresh, lines.join(""), { flush: true, mode: FILE_MODE });
      whileInUseSync(() => renameSync(fresh, this.suspectsPath));
    });
  }

  #write(record: BootRecord): void {
    const file = this.#file;
    if (file === null) return;
    this.#attempt(() =>
      writeSync(file, `${JSON.stringify(record).padEnd(BOOT_RECORD_BYTES)}\n`, 0),
    );
  }

  /** Returns the result of `work`; reports an error and returns null if it throws. */
  #attempt<Result>(work: () => Result): Result | null {
    try {
      return work();
    } catch (error) {
      this.#onFailure(error);
      return null;
    }
  }
}

function nameOf({ workflowId, runNumber }: RunName): string {
  return `${runNumber} ${workflowId}`;
}

function isSame(run: RunName, other: RunName | null): boolean {
  return run.workflowId === other?.workflowId && run.runNumber === other.runNumber;
}

function bySuspect(suspects: readonly Suspect[]): Map<string, Suspect> {
  return new Map(suspects.map((suspect) => [nameOf(suspect), suspect]));
}

/**
 * Returns null after a clean shutdown. An unreadable record was being written when the process
 * died.
 */
function readBootRecord(path: string): BootRecord | null {
  const text = readText(path);
  if (text === null) return null;
  const read = parsed(text);
  return {
    isYoung: read?.["isYoung"] === true,
    afterUnclean: read?.["afterUnclean"] === true,
    hydrating: runOf(read?.["hydrating"]),
    accused: runOf(read?.["accused"]),
  };
}

function readSuspects(path: string): Suspect[] {
  const suspects: Suspect[] = [];
  for (const line of (readText(path) ?? "").split("\n")) {
    const read = parsed(line);
    const run = runOf(read);
    // The last line may have been truncated when the process died.
    if (run === null) continue;
    suspects.push({ ...run, why: read?.["why"] === "uncleanEnd" ? "uncleanEnd" : "stuckTurn" });
  }
  return suspects;
}

function runOf(value: unknown): RunName | null {
  if (typeof value !== "object" || value === null) return null;
  const { workflowId, runNumber } = value as Partial<RunName>;
  const isRun = typeof workflowId === "string" && typeof runNumber === "number";
  return isRun ? { workflowId, runNumber } : null;
}

function parsed(text: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? { ...value } : null;
  } catch {
    return null;
  }
}

function readText(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
}
