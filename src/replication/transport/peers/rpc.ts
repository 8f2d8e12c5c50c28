/**
 * Unary calls between nodes: CallClient makes them and CallServer handles them. A call has a stream
 * to itself, on a connection that is shared per address. Opening a stream costs several times as
 * much as a message, so that of a successful call is reused.
 *
 * After a failure, a connection is retired: calls in flight keep using it, it closes with the last
 * of them, and the next call dials a new one. So no call waits for a backoff, and a broken stream
 * does not break other calls.
 */
import { errorMessage } from "../../../errors/base.ts";
import {
  CallTimeoutError,
  FrameTooLargeError,
  InvalidArgumentError,
  PeerMismatchError,
  PeerUnreachableError,
  RemoteCallError,
  RuntimeClosedError,
} from "../../../errors/index.ts";
import { unreachable } from "../../../util/base/assert.ts";
import { ChurnSet } from "../../../util/collections/churn-map.ts";
import type { TimerHandle } from "../../../util/system/scheduler.ts";
import { TaskGroup } from "../../../util/system/task-group.ts";
import { type AcceptedStream, CERTIFICATE_FIELD } from "../base/certified-ids.ts";
import type { TransportCommon } from "../base/common.ts";
import { answererDifference, CallerMismatchError, type ExpectedName } from "../base/identity.ts";
import {
  type Answer,
  decodeAnswer,
  encodeAnswer,
  encodeOpening,
  NO_NAME,
  type Opening,
  type OutgoingOpening,
} from "../base/records.ts";
import type { CallHandler, CallOptions, NodeName } from "../base/transport.ts";
import { NeverConnectedError, type WireConnection, type WireStream } from "../base/wire.ts";

const CALL_TIMEOUT_MS = 10_000;
/**
 * Maximum number of streams of one connection that are reused, idle or not. Proxies allow 100 or
 * 128 streams, and a call beyond that waits until one ends, so most must end with their call.
 */
const REUSED_STREAMS_MAX = 48;
/**
 * Interval at which idle streams are ended, in ms. A proxy that resets them first may do so just as
 * a call is sent.
 */
const IDLE_STREAM_MS = 5000;
/**
 * The stream of a larger request is not reused, because it may keep the request in memory. In
 * bytes.
 */
const REUSE_BYTES_MAX = 64 * 1024;

/** Destination of a call, and the node that is expected there. */
export interface CallDestination {
  /** Node id or address, for error messages. */
  readonly peer: string;
  readonly address: string;
  readonly expect: ExpectedName;
  /** True if the connection stays open while it is idle. */
  readonly isPersistent: boolean;
}

interface SharedConnection {
  readonly connection: WireConnection;
  /** Streams that wait for their next call, the latest last. */
  readonly idle: CallStream[];
  /** Number of calls in flight on streams that will be reused. */
  reusedCalls: number;
  /** Ends the idle streams; null if it is not set. */
  idleTimer: TimerHandle | null;
  calls: number;
  isPersistent: boolean;
  isRetired: boolean;
}

interface CallStream {
  readonly stream: WireStream;
  /** The node for which it was opened. Only that id was compared with the certificate. */
  readonly nodeId: string;
  /** Null while it is idle. */
  call: PendingRpc | null;
}

/** A call in flight. */
interface PendingRpc {
  readonly destination: CallDestination;
  readonly method: string;
  readonly shared: SharedConnection;
  readonly settle: (end: () => void, staysOpen?: boolean) => void;
  resolve(payload: Uint8Array): void;
  reject(error: unknown): void;
}

/** Makes this node's outgoing calls. */
export class CallClient {
  readonly #common: TransportCommon;
  readonly #connections = new Map<string, SharedConnection>();
  readonly #pending = new ChurnSet<PendingRpc>();
  #isClosed = false;

  constructor(common: TransportCommon) {
    this.#common = common;
  }

  /** Makes a call; see Transport.call. */
  async call(
    destination: CallDestination,
    method: string,
    options: CallOptions,
  ): Promise<Uint8Array> {
    const { payload, abortSignal, timeoutMs = CALL_TIMEOUT_MS } = options;
    const { frameBytesMax, callsMax } = this.#common.settings;
    assertTimeout(timeoutMs);
    abortSignal?.throwIfAborted();
    if (this.#isClosed) throw new RuntimeClosedError();
    assertFits(`the payload of ${method}`, payload.length, frameBytesMax);
    if (this.#pending.size >= callsMax) {
      throw new RemoteCallError({
        peer: destination.peer,
        method,
        reason: "overloaded",
        detail: `expected at most ${callsMax} calls in flight (callsMax)`,
      });
    }
    return new Promise<Uint8Array>((resolve, reject) => {
      this.#start({ destination, method, options: { ...options, timeoutMs }, resolve, reject });
    });
  }

  /** Keeps connections to these addresses open. Others close after their last call. */
  keepOnly(addresses: ReadonlySet<string>): void {
    for (const [address, shared] of this.#connections) {
      shared.isPersistent = addresses.has(address);
      this.#closeIdle(address, shared);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const pending of this.#pending) {
      pending.settle(() => pending.reject(new RuntimeClosedError()));
    }
    for (const shared of this.#connections.values()) this.#closeConnection(shared);
    this.#connections.clear();
  }

  #start(call: {
    destination: CallDestination;
    method: string;
    options: CallOptions & { timeoutMs: number };
    resolve: (payload: Uint8Array) => void;
    reject: (error: unknown) => void;
  }): void {
    const { destination, method, options, resolve, reject } = call;
    const { scheduler, identity } = this.#common;
    const { abortSignal, timeoutMs, payload } = options;
    const shared = this.#acquireConnection(destination);
    let timer: TimerHandle | null = null;
    const to: NodeName = { ...NO_NAME, ...definedFields(destination.expect) };
    const { nodeIdIn } = options;
    const mayReuse =
      to.nodeId !== "" && nodeIdIn === undefined && payload.length <= REUSE_BYTES_MAX;
    const settle = (end: () => void, staysOpen = false): void => {
      if (!this.#pending.delete(pending)) return;
      if (timer !== null) scheduler.clearTimeout(timer);
      abortSignal?.removeEventListener("abort", onAbort);
      used.call = null;
      if (isReused) shared.reusedCalls -= 1;
      if (staysOpen && isReused) this.#keepIdle(shared, used);
      // If there is no response yet, this notifies the handler that the caller has given up,
      // without a stream reset.
      else used.stream.end();
      shared.calls -= 1;
      this.#closeIdle(destination.address, shared);
      end();
    };
    const pending: PendingRpc = { destination, method, shared, settle, resolve, reject };
    const onAbort = (): void => settle(() => reject(abortSignal?.reason));
    this.#pending.add(pending);
    abortSignal?.addEventListener("abort", onAbort, { once: true });
    if (timeoutMs !== Infinity) {
      const { peer } = destination;
      timer = scheduler.setTimeout(
        () => settle(() => reject(new CallTimeoutError({ peer, method, timeoutMs }))),
        timeoutMs,
      );
    }
    const opening = { from: identity.name, to, method, payload };
    const idle =
      mayReuse && shared.idle.at(-1)?.nodeId === to.nodeId ? shared.idle.pop() : undefined;
    const isReused = mayReuse && shared.reusedCalls + shared.idle.length < REUSED_STREAMS_MAX;
    if (isReused) shared.reusedCalls += 1;
    const used = idle ?? this.#openStream(shared, opening, nodeIdIn);
    used.call = pending;
    idle?.stream.write(encodeOpening(opening));
  }

  #keepIdle(shared: SharedConnection, stream: CallStream): void {
    shared.idle.push(stream);
    shared.idleTimer ??= this.#common.scheduler.setTimeout(() => {
      shared.idleTimer = null;
      for (const one of shared.idle.splice(0)) one.stream.end();
    }, IDLE_STREAM_MS);
  }

  #openStream(
    shared: SharedConnection,
    opening: OutgoingOpening,
    nodeIdIn: CallOptions["nodeIdIn"],
  ): CallStream {
    const stream = this.#common.open(shared.connection, "Call", opening, {
      onMessage: (message) => {
        if (opened.call !== null) this.#onAnswer(opened.call, message);
      },
      onClose: (error) => {
        if (opened.call !== null) this.#onStreamClosed(opened.call, error);
        else if (shared.idle.includes(opened)) shared.idle.splice(shared.idle.indexOf(opened), 1);
      },
      nodeIdIn,
    });
    const opened: CallStream = { stream, nodeId: opening.to.nodeId, call: null };
    return opened;
  }

  #onAnswer(pending: PendingRpc, message: Uint8Array): void {
    let answer: Answer;
    try {
      answer = decodeAnswer(message);
    } catch (error) {
      const { peer } = pending.destination;
      this.#common.malformed(peer, error);
      pending.settle(() =>
        pending.reject(
          new PeerUnreachableError(
            { peer, maybeDelivered: true, reason: "its response could not be read" },
            { cause: error },
          ),
        ),
      );
      return;
    }
    if (answer.field === CERTIFICATE_FIELD) {
      this.#common.refused(answer.name.nodeId, answer);
      // A connection keeps its certificate, so only a new one presents a reloaded certificate.
      this.#retire(pending);
    }
    const failure = this.#failureOf(pending, answer);
    pending.settle(
      () => {
        if (failure === null) pending.resolve(answer.payload);
        else pending.reject(failure);
      },
      failure === null && answer.staysOpen,
    );
  }

  #failureOf({ destination, method }: PendingRpc, answer: Answer): Error | null {
    const { peer, expect } = destination;
    const { status, field, expected, found } = answer;
    const remote = (reason: RemoteCallError["reason"]): Error =>
      new RemoteCallError({ peer, method, reason, detail: found });
    const difference = answererDifference(expect, answer);
    if (difference !== null) {
      this.#common.refused(peer, difference);
      return new PeerMismatchError({ peer, ...difference });
    }
    switch (status) {
      case "done":
        return null;
      case "identityRefused":
        return new PeerMismatchError({ peer, field, expected, found });
      case "unknownMethod":
      case "failed":
      case "overloaded":
      case "malformed":
        return remote(status);
      case "notReady":
        return remote("overloaded");
      case "tooLarge": {
        const limitBytes = this.#common.settings.frameBytesMax;
        const actualBytes = Number(found);
        return new FrameTooLargeError({
          field: `the answer of ${method}`,
          limitName: "frameBytesMax",
          limitBytes,
          actualBytes,
        });
      }
      default:
        return unreachable(status);
    }
  }

  #onStreamClosed(pending: PendingRpc, error: Error | null): void {
    this.#retire(pending);
    const { peer } = pending.destination;
    const reason = error?.message ?? "the stream ended without a response";
    const maybeDelivered = !(error instanceof NeverConnectedError);
    pending.settle(() =>
      pending.reject(
        new PeerUnreachableError(
          { peer, maybeDelivered, reason },
          error === null ? {} : { cause: error },
        ),
      ),
    );
  }

  #retire({ shared, destination: { address } }: PendingRpc): void {
    shared.isRetired = true;
    if (this.#connections.get(address) === shared) this.#connections.delete(address);
  }

  #acquireConnection({ address, isPersistent }: CallDestination): SharedConnection {
    let shared = this.#connections.get(address);
    if (shared === undefined) {
      const connection = this.#common.wire.connect(address);
      shared = {
        connection,
        idle: [],
        reusedCalls: 0,
        idleTimer: null,
        calls: 0,
        isPersistent,
        isRetired: false,
      };
      this.#connections.set(address, shared);
    }
    shared.isPersistent ||= isPersistent;
    shared.calls += 1;
    return shared;
  }

  #closeIdle(address: string, shared: SharedConnection): void {
    if (shared.calls > 0 || (shared.isPersistent && !shared.isRetired)) return;
    if (this.#connections.get(address) === shared) this.#connections.delete(address);
    this.#closeConnection(shared);
  }

  #closeConnection({ connection, idleTimer }: SharedConnection): void {
    if (idleTimer !== null) this.#common.scheduler.clearTimeout(idleTimer);
    connection.close();
  }
}

function definedFields(expect: ExpectedName): Partial<NodeName> {
  const found: Partial<Record<keyof NodeName, string | number>> = {};
  for (const field of ["clusterId", "nodeId", "incarnation"] as const) {
    const value = expect[field];
    if (value !== undefined) found[field] = value;
  }
  return found as Partial<NodeName>;
}

function assertTimeout(timeoutMs: number): void {
  if (timeoutMs === Infinity || (timeoutMs >= 1 && timeoutMs <= Number.MAX_SAFE_INTEGER)) return;
  throw new InvalidArgumentError({
    field: "timeoutMs",
    expected: "at least 1, or Infinity",
    found: `${timeoutMs}`,
  });
}

function assertFits(field: string, actualBytes: number, limitBytes: number): void {
  if (actualBytes <= limitBytes) return;
  throw new FrameTooLargeError({ field, limitName: "frameBytesMax", limitBytes, actualBytes });
}

/** Abort reason of a handler whose caller is gone. */
class CallerGoneError extends Error {
  override readonly name: string = "CallerGoneError";
}

/**
 * Handles incoming calls: finds the handler, limits the number of concurrent calls, and aborts a
 * handler when its caller is gone.
 */
export class CallServer {
  readonly #common: TransportCommon;
  readonly #handlers = new Map<string, CallHandler>();
  readonly #running = new ChurnSet<AbortController>();
  readonly #tasks: TaskGroup;

  constructor(common: TransportCommon) {
    this.#common = common;
    this.#tasks = new TaskGroup((error, method) => {
      common.logger.error({ err: error, method }, "failed to respond to a call");
    });
  }

  handle(method: string, handler: CallHandler): void {
    this.#handlers.set(method, handler);
  }

  /**
   * Handles one call, and calls `onIdle` if its stream then accepts another. Returns a function to
   * call when the caller stops waiting.
   */
  accept(opening: Opening, stream: WireStream, onIdle: () => void): () => void {
    const handler = this.#handlers.get(opening.method);
    if (handler === undefined) {
      this.#answer(stream, { status: "unknownMethod", found: "the node has no such method" });
      return () => {};
    }
    const { callsMax } = this.#common.settings;
    if (this.#running.size >= callsMax || this.#tasks.closed) {
      const found = `${callsMax} calls are already in progress (callsMax)`;
      this.#answer(stream, { status: "overloaded", found });
      return () => {};
    }
    const controller = new AbortController();
    this.#running.add(controller);
    this.#tasks.run(opening.method, async () => {
      try {
        await this.#run({ handler, opening, stream, controller, onIdle });
      } finally {
        this.#running.delete(controller);
      }
    });
    return () => {
      controller.abort(new CallerGoneError("The caller of this call is gone"));
      stream.end();
    };
  }

  /** Aborts the handlers and waits for them. */
  async close(): Promise<void> {
    for (const controller of this.#running) controller.abort(new RuntimeClosedError());
    await this.#tasks.close();
  }

  async #run(call: {
    handler: CallHandler;
    opening: Opening;
    stream: AcceptedStream;
    controller: AbortController;
    onIdle: () => void;
  }): Promise<void> {
    const { handler, opening, stream, controller, onIdle } = call;
    const { frameBytesMax } = this.#common.settings;
    const { method } = opening;
    let payload: Uint8Array;
    try {
      payload = await handler(opening.payload, {
        from: opening.from,
        isVerified: stream.certifiedId !== undefined,
        abortSignal: controller.signal,
      });
    } catch (error) {
      if (error instanceof CallerMismatchError) {
        this.#common.refused(opening.from.nodeId, error.words);
        this.#answer(stream, { status: "identityRefused", ...error.words });
        return;
      }
      if (!controller.signal.aborted) {
        this.#common.logger.warn({ err: error, method }, "call handler failed");
      }
      const found = errorMessage(error);
      this.#answer(stream, { status: "failed", found });
      return;
    }
    if (payload.length > frameBytesMax) {
      this.#answer(stream, { status: "tooLarge", found: `${payload.length}` });
      return;
    }
    this.#answer(stream, { status: "done", payload, staysOpen: true });
    onIdle();
  }

  #answer(stream: WireStream, answer: Partial<Answer> & Pick<Answer, "status">): void {
    stream.write(encodeAnswer({ ...answer, name: this.#common.identity.name }));
    if (answer.staysOpen !== true) stream.end();
  }
}
