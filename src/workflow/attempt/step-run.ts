/** The context that a step's function receives for one attempt: abort signal, heartbeats, streams, idempotency key and fencing token. */

import { hash } from "node:crypto";
import type { WorkflowClient } from "../../api/client.ts";
import type { FencingToken, StepContext } from "../../api/context.ts";
import type { Metadata } from "../../api/description.ts";
import { NO_METADATA } from "../../api/metadata.ts";
import type { InnerClient } from "../../api/start-request.ts";
import type { StreamWriter } from "../../api/streams.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { orderedNumber } from "../../model/state/key-parts.ts";
import { decodePayload, encodePayload } from "../../model/values/payload-codec.ts";
import { detached } from "../../util/async-context.ts";
import type { Logger } from "../../util/logger.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import { ownCopy } from "../../util/slab.ts";
import type { RunMetadata } from "../execution/function-execution.ts";
import { guardedController } from "../execution/guarded-abort.ts";
import type { StepWork } from "../execution/operation.ts";
import { tracedLogger } from "../execution/tracing.ts";
import type { AwaitedRuns } from "./awaited-runs.ts";
import { StepStreams, type StreamSink } from "./step-streams.ts";

/** The task or worker that runs an attempt. */
export interface StepRunOwner {
  /** Called for a heartbeat: at once with null, and with its details as a payload when they may be stored. */
  beat(attempt: StepRun, details: Uint8Array | null): void;
  /** Returns the details of the latest heartbeat as a payload, or null. */
  heartbeatBefore(): Uint8Array | null;
}

/** The services available to steps. */
export interface StepCalls {
  /** Returns the client for calls on runs. */
  readonly client: () => InnerClient;
  /** Returns the sink for stream writes. */
  readonly streams: () => StreamSink;
  readonly awaitedRuns: AwaitedRuns;
}

/** The node that an attempt runs on. */
export interface StepNode {
  readonly scheduler: Scheduler;
  readonly payloadBytesMax: number;
  readonly redactErrors: boolean;
  readonly group: number;
  readonly nodeId: string;
  readonly logger: Logger;
  /** Logger given to steps. */
  readonly userLogger: Logger;
  readonly calls: StepCalls;
}

/** The identity and dependencies of an attempt. */
export interface StepRunOptions {
  readonly operation: { readonly key: string; readonly name: string };
  readonly slot: {
    readonly run: ActiveRun;
    readonly metadata: RunMetadata | undefined;
    readonly trace: string | undefined;
  };
  readonly work: Pick<StepWork, "keyRunId" | "keyOf">;
  readonly attempt: number;
  readonly term: number;
  readonly node: StepNode;
  /** The attempt's current owner. It changes when the attempt becomes long-running. */
  owner: StepRunOwner;
  /** Set when the attempt has its result, or is aborted. */
  hasEnded: boolean;
}

/**
 * Returns the idempotency key of an operation: `rw-` and 43 characters, base64url of SHA-256 over run id and operation key. It is the same
 * for all attempts and leaders. Only a fork or a retried graph node that continues the step uses it again.
 */
export function idempotencyKeyOf(runId: Uint8Array, key: string): string {
  const bytes = Buffer.concat([runId, Buffer.from(key, "utf8")]);
  return `rw-${Buffer.from(hash("sha256", bytes, "buffer")).toString("base64url")}`;
}

/** Returns the idempotency key of a step, which may be that of a step in another run. */
export function stepKeyOf(run: ActiveRun, key: string, work: StepRunOptions["work"]): string {
  return idempotencyKeyOf(work.keyOf?.runId ?? work.keyRunId ?? run.runId, work.keyOf?.key ?? key);
}

/** The parts of a context that have been used. */
class StepParts {
  controller: AbortController | null = null;
  abortedBy: { readonly reason: Error } | null = null;
  /** Set if what the function does has no effect any more. */
  closedBy: Error | null = null;
  idempotencyKey: string | null = null;
  logger: Logger | null = null;
  client: WorkflowClient | null = null;
  heartbeat: ((details?: unknown) => void) | null = null;
  lastHeartbeat: { readonly payload: Uint8Array | null } | null = null;
  stream: (<T>(name: string) => StreamWriter<T>) | null = null;
  commit: Promise<void> | null = null;
}

/** The context of one attempt. Most functions use little of it, so each part is created lazily. */
export class StepRun implements StepContext {
  readonly attempt: number;
  readonly nodeId: string;
  readonly #options: StepRunOptions;
  #lazyParts: StepParts | null = null;
  /** The streams that the attempt has opened; null if none. */
  streams: StepStreams | null = null;

  constructor(options: StepRunOptions) {
    this.#options = options;
    this.attempt = options.attempt;
    this.nodeId = options.node.nodeId;
  }

  get name(): string {
    return this.#options.operation.name;
  }

  get workflowId(): string {
    return this.#options.slot.run.workflowId;
  }

  get runNumber(): number {
    return this.#options.slot.run.runNumber;
  }

  get workflowName(): string {
    return this.#options.slot.run.workflowName;
  }

  get metadata(): Metadata {
    return this.#options.slot.metadata?.shown ?? NO_METADATA;
  }

  get idempotencyKey(): string {
    const { slot, operation, work } = this.#options;
    this.#parts.idempotencyKey ??= stepKeyOf(slot.run, operation.key, work);
    return this.#parts.idempotencyKey;
  }

  get activeRun(): ActiveRun {
    return this.#options.slot.run;
  }

  get fencingToken(): FencingToken {
    const { node, term } = this.#options;
    return new LeaderFencingToken({ group: node.group, term, attempt: this.attempt });
  }

  get client(): WorkflowClient {
    const { calls } = this.#options.node;
    const { own, startsNoHandler = false } = this.#options.slot.metadata ?? {};
    return (this.#parts.client ??= calls
      .client()
      .inheriting(own, startsNoHandler, (service) =>
        calls.awaitedRuns.watch(service, this.#options),
      ));
  }

  get abortSignal(): AbortSignal {
    if (this.#parts.controller === null) {
      this.#parts.controller = guardedController((error) => {
        this.logger.warn({ err: error }, "an abort listener threw");
      });
      if (this.#parts.abortedBy !== null)
        this.#parts.controller.abort(this.#parts.abortedBy.reason);
    }
    return this.#parts.controller.signal;
  }

  get logger(): Logger {
    const { operation, node, slot } = this.#options;
    const { workflowId, runNumber, attempt } = this;
    const fields = { workflowId, runNumber, key: operation.key, attempt };
    this.#parts.logger ??= tracedLogger(node.userLogger.child(fields), slot.trace);
    return this.#parts.logger;
  }

  get lastHeartbeat(): unknown {
    const payload = this.#heartbeatBefore();
    return payload === null ? undefined : decodePayload(payload, "lastHeartbeat");
  }

  /** Bound, because steps destructure their context. */
  get heartbeat(): (details?: unknown) => void {
    this.#parts.heartbeat ??= (details) => {
      // Read the previous heartbeat before this attempt overwrites it.
      this.#heartbeatBefore();
      if (this.#options.hasEnded) return;
      const field = `the heartbeat of step ${JSON.stringify(this.name)}`;
      const limitBytes = this.#options.node.payloadBytesMax;
      const payload = ownCopy(encodePayload(details, { field, limitBytes }));
      this.#options.owner.beat(this, null);
      // An attempt that resumes from these details would skip the chunks that were lost.
      const store = (): void => this.#options.owner.beat(this, payload);
      if (this.streams === null) store();
      else this.streams.afterChunks(store);
    };
    return this.#parts.heartbeat;
  }

  /** Bound, like `heartbeat`. */
  get stream(): <T>(name: string) => StreamWriter<T> {
    this.#parts.stream ??= (name) => {
      this.streams ??= this.#newStreams();
      return this.streams.writer(name);
    };
    return this.#parts.stream;
  }

  /** Resolves when the outcome of a commit that the function has sent is known, or cannot be found out; null if it has sent none. */
  get commit(): Promise<void> | null {
    return this.#parts.commit;
  }

  /** Sets `commit`. Bound, like `heartbeat`. */
  get committing(): (commit: Promise<void>) => void {
    return (commit) => {
      this.#parts.commit = commit;
    };
  }

  /** True once the attempt's result would be discarded. */
  get isClosed(): boolean {
    return this.#parts.closedBy !== null;
  }

  get #parts(): StepParts {
    return (this.#lazyParts ??= new StepParts());
  }

  #newStreams(): StepStreams {
    const { slot, operation, attempt, term, node } = this.#options;
    const { workflowId, runId } = slot.run;
    const streams = new StepStreams({
      workflowId,
      runId,
      key: operation.key,
      attempt,
      term,
      sink: node.calls.streams(),
    });
    if (this.#parts.closedBy !== null) streams.close(this.#parts.closedBy);
    return streams;
  }

  #heartbeatBefore(): Uint8Array | null {
    this.#parts.lastHeartbeat ??= { payload: this.#options.owner.heartbeatBefore() };
    return this.#parts.lastHeartbeat.payload;
  }

  /** Aborts the attempt; what its function does after that has no effect. */
  abort(reason: Error): void {
    if (this.#parts.closedBy !== null) return;
    this.#parts.closedBy = reason;
    this.streams?.close(reason);
    this.signalAbort(reason);
  }

  /** Fires the abort signal. The attempt goes on, and its result counts. */
  signalAbort(reason: Error): void {
    if (this.#parts.abortedBy !== null) return;
    this.#parts.abortedBy = { reason };
    detached(() => this.#parts.controller?.abort(reason));
  }
}

const MEMBERS: Readonly<Record<keyof StepContext, true>> = {
  name: true,
  workflowId: true,
  runNumber: true,
  workflowName: true,
  metadata: true,
  attempt: true,
  nodeId: true,
  idempotencyKey: true,
  fencingToken: true,
  abortSignal: true,
  logger: true,
  client: true,
  lastHeartbeat: true,
  heartbeat: true,
  stream: true,
};

/** Shows the getters as own properties, so that `{ ...step }` copies them. Defining them on each context would cost every step. */
export const SPREADABLE: ProxyHandler<StepRun> = {
  get: (step, name): unknown => Reflect.get(step, name),
  ownKeys: (step) =>
    Reflect.ownKeys({ ...MEMBERS, ...(step as object) }).filter((name) => name !== "streams"),
  getOwnPropertyDescriptor: (step, name) =>
    Reflect.getOwnPropertyDescriptor(step, name) ??
    (Object.hasOwn(MEMBERS, name)
      ? { get: (): unknown => Reflect.get(step, name), enumerable: true, configurable: true }
      : undefined),
};

class LeaderFencingToken implements FencingToken {
  readonly group: number;
  readonly term: number;
  readonly attempt: number;

  constructor(token: { group: number; term: number; attempt: number }) {
    this.group = token.group;
    this.term = token.term;
    this.attempt = token.attempt;
  }

  get sortable(): string {
    return `${orderedNumber(this.term)}-${orderedNumber(this.attempt)}`;
  }

  compareTo(other: FencingToken): number {
    if (other.group !== this.group) {
      throw new InvalidArgumentError({
        field: "the other fencing token's group",
        expected: `${this.group}: tokens are comparable within one group`,
        found: `${other.group}`,
      });
    }
    return this.term === other.term ? this.attempt - other.attempt : this.term - other.term;
  }
}
