/**
 * ArchiveReads combines the reads of archived histories into few statements, and repeats those
 * while the database is unavailable.
 */
import { RuntimeClosedError } from "../../errors/index.ts";
import { checkPart, inReads, type PartRef, type PartSource } from "../../model/runs/archive.ts";
import { type RunName, runKey } from "../../model/state/state-keys.ts";
import { Job, type JobDependencies } from "../database/job.ts";

interface Read extends PartRef {
  readonly key: string;
  readonly events: Promise<Uint8Array>;
  readonly settle: (found: Uint8Array | undefined) => void;
}

/** The reads of one node. */
export class ArchiveReads {
  /** Callers share the read of a part, so that their retries do not pile up during an outage. */
  readonly #waiting = new Map<string, Read>();
  readonly #job: Job;
  #isClosed = false;

  constructor(source: PartSource, dependencies: JobDependencies) {
    this.#job = new Job("archive read", dependencies, async () => {
      for (const reads of inReads(this.#waiting.values())) {
        const found = await source.read(reads);
        for (const [at, { key, settle }] of reads.entries()) {
          this.#waiting.delete(key);
          settle(found[at]);
        }
      }
    });
  }

  /**
   * Returns the packed events of a part. @throws {HistoryMissingError} @throws {RuntimeClosedError}
   */
  read(part: PartRef): Promise<Uint8Array> {
    if (this.#isClosed) return Promise.reject(new RuntimeClosedError());
    const key = `${runKey(part.run)} ${part.hash.join()}`;
    const other = this.#waiting.get(key);
    if (other !== undefined) return other.events;
    const { promise, resolve: settle } = Promise.withResolvers<Uint8Array | undefined>();
    const events = promise.then((found) => {
      if (this.#isClosed) throw new RuntimeClosedError();
      return checkPart(part, found);
    });
    this.#waiting.set(key, { ...part, key, events, settle });
    this.#job.wake();
    return events;
  }

  /** True while a read of a run's history waits. */
  isWaiting({ workflowId, runNumber }: RunName): boolean {
    for (const { run } of this.#waiting.values())
      if (run.workflowId === workflowId && run.runNumber === runNumber) return true;
    return false;
  }

  /** Rejects the reads that wait. Idempotent. */
  close(): void {
    this.#isClosed = true;
    void this.#job.stop();
    for (const { settle } of this.#waiting.values()) settle(undefined);
    this.#waiting.clear();
  }
}
