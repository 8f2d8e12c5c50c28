/**
 * The server's view of its node: the public runtime, and the internals that the public API does not
 * expose.
 */

import type { DescribedRun, ReadBounds, RunTarget } from "../../api/clients/service.ts";
import type { ReadOptions, RunSummary } from "../../api/descriptions/description.ts";
import type { EventVisitor } from "../../engine/calls/reads/run-reader.ts";
import { WorkflowNotFoundError } from "../../errors/index.ts";
import type { AsOf } from "../../http-api/answers.ts";
import { assertWellFormed } from "../../model/base/names.ts";
import type { RunEvent } from "../../model/runs/history-event.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import type { NodeCore } from "../../runtime/node-core.ts";
import type { WorkflowRuntime } from "../../runtime/workflow-runtime.ts";

/** How long a read may wait for a majority, in ms. */
const READ_MS = 10_000;
/** Longest wait of a request, in ms. Proxies time out soon after that. */
const WAIT_MS_MAX = 5 * 60_000;
/** Time for which a long computation holds the main thread at once, in ms. */
const SLICE_MS = 5;
/** A position after every event. */
const END = Number.MAX_SAFE_INTEGER;

/** A runtime and its underlying node. */
export class ServedNode {
  readonly runtime: WorkflowRuntime;
  readonly core: NodeCore;
  /** Consistency of the reads through this view. */
  readonly consistency: ReadOptions["consistency"];

  constructor(runtime: WorkflowRuntime, core: NodeCore, consistency?: ReadOptions["consistency"]) {
    this.runtime = runtime;
    this.core = core;
    this.consistency = consistency;
  }

  /** Returns a view of the same node whose reads need no quorum, and may be stale. */
  local(): ServedNode {
    return new ServedNode(this.runtime, this.core, "local");
  }

  /** Returns the log index and time that a response reflects. @throws {RuntimeClosedError} */
  asOf(): AsOf {
    const { group, nodeId } = this.core;
    return { index: group.appliedIndex, time: group.machineTimeNow(), nodeId };
  }

  /** Returns the timeout and consistency of a read. */
  bounds(): ReadBounds {
    return { timeoutMs: READ_MS, abortSignal: undefined, isLocal: this.consistency === "local" };
  }

  /** Returns how long a request that asks for `waitMs` may wait. */
  allowedWait(waitMs: number): number {
    return Math.min(waitMs, WAIT_MS_MAX);
  }

  /** Lets other work run in the middle of a long read. */
  pause(): Promise<void> {
    return new Promise((resolve) => {
      this.core.scheduler.setImmediate(resolve);
    });
  }

  /**
   * Visits items, and yields the main thread between slices. `visit` may read the state.
   * @throws {RuntimeClosedError}
   */
  async inSlices<T>(items: Iterable<T>, visit: (item: T) => void): Promise<void> {
    const { scheduler, group } = this.core;
    let until = scheduler.now() + SLICE_MS;
    for (const item of items) {
      visit(item);
      if (scheduler.now() < until) continue;
      await this.pause();
      // A read waits while the state is replaced by a snapshot.
      await group.calls.readMachine(this.local().bounds(), () => null);
      until = scheduler.now() + SLICE_MS;
    }
  }

  /**
   * Reads a page of events or stream parts. If there are none yet, waits up to `waitMs` for one.
   */
  async poll<T>(
    { waitMs, signal }: { readonly waitMs: number; readonly signal: AbortSignal },
    read: (wait: boolean, bounds: ReadBounds) => Promise<T>,
  ): Promise<T> {
    if (waitMs === 0) return read(false, this.bounds());
    signal.throwIfAborted();
    const { scheduler } = this.core;
    const over = new AbortController();
    const abort = (): void => over.abort();
    const timer = scheduler.setTimeout(abort, this.allowedWait(waitMs));
    signal.addEventListener("abort", abort);
    try {
      return await read(true, { ...this.bounds(), abortSignal: over.signal });
    } catch (error) {
      signal.throwIfAborted();
      if (!over.signal.aborted) throw error;
      return await read(false, this.bounds());
    } finally {
      scheduler.clearTimeout(timer);
      signal.removeEventListener("abort", abort);
    }
  }

  /** Returns the summary of a run. @throws {WorkflowNotFoundError} @throws {NoQuorumError} */
  async find(target: RunTarget): Promise<RunSummary> {
    const { calls } = this.core.group;
    const { runNumber } = await calls.events(target, { from: END, wait: false }, this.bounds());
    const found = this.core.group.reader.statusSummary({
      workflowId: target.workflowId,
      runNumber,
    });
    if (found === null) throw new WorkflowNotFoundError(target);
    return found;
  }

  /**
   * Describes a run without decoding its values.
   * @throws {WorkflowNotFoundError}
   * @throws {NoQuorumError}
   */
  describe(target: RunTarget, visit?: EventVisitor): Promise<DescribedRun> {
    assertWellFormed(target.workflowId, "workflowId");
    return this.core.group.calls.describe(target, this.bounds(), visit);
  }

  /**
   * Yields the events of a run from `from` up to `end`, in pages of at most 1,000 events or about 1
   * MiB. The caller has found them on this node, so no quorum is needed.
   *
   * @throws {WorkflowNotFoundError} if the run is deleted meanwhile, even if another one has taken
   * its id and number.
   */
  async *events(
    { workflowId, runNumber }: RunName,
    from: number,
    end: number,
  ): AsyncGenerator<readonly RunEvent[], void, undefined> {
    const { calls } = this.core.group;
    const bounds = { ...this.bounds(), isLocal: true };
    let firstRunId: Uint8Array | undefined;
    for (let next = from; next < end;) {
      const request = { from: next, wait: false };
      const { events, runId } = await calls.events({ workflowId, runNumber }, request, bounds);
      firstRunId ??= runId;
      if (Buffer.compare(runId, firstRunId) !== 0)
        throw new WorkflowNotFoundError({ workflowId, runNumber });
      yield events.filter(({ seq }) => seq < end);
      next = (events.at(-1)?.seq ?? end) + 1;
    }
  }
}
