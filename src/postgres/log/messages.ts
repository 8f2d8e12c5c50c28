/**
 * Messages carries calls between nodes through the table `message`, for processes that cannot
 * connect to each other.
 *
 * A call or its answer may be lost or arrive twice. Every caller in the cluster retries, and every
 * handler recognizes a repeated call.
 */
import {
  CallTimeoutError,
  PeerUnreachableError,
  RemoteCallError,
  RuntimeClosedError,
} from "../../errors/index.ts";
import type { CallOptions } from "../../replication/transport/base/transport.ts";
import { type Dependencies, Job } from "../database/job.ts";
import type { Heartbeat, LiveNode } from "./heartbeat.ts";

/** Handlers of calls, by method. */
export type Handlers = Readonly<Record<string, (payload: Uint8Array) => Promise<Uint8Array>>>;

/**
 * A call or an answer. `node` is the other side. An answer has an outcome in place of the method.
 */
interface Message {
  readonly node: number;
  readonly call: number;
  readonly method: string;
  readonly bytes: Uint8Array;
}

interface PendingCall {
  readonly target: LiveNode;
  readonly settle: (answer: Message | Error) => void;
}

const DONE = "=done";
const FAILED = "=failed";
const UNKNOWN_METHOD = "=unknownMethod";
const SILENT = "it sends no heartbeats to the database";
/** Timeout of a call that asks for none, in ms. Its caller has to learn that a message was lost. */
const TIMEOUT_MS = 3000;
/** Size of one insert, in bytes, unless a single message needs more. */
const SEND_BYTES = 1024 * 1024;

/**
 * The commit waits for no flush, not even of the sequence, so the server's lock for notifications
 * is not held through one.
 */
const SEND = `with sent as (insert into raftwork.message (to_node, from_node, call, method, bytes)
    select node, $1, call, method, bytes
    from unnest($2::bigint[], $3::bigint[], $4::text[], $5::bytea[]) as message (node, call, method, bytes) returning to_node)
  select set_config('synchronous_commit', 'off', true), case when to_node <> all($7::bigint[]) then pg_notify($6, to_node::text) end
  from sent group by to_node`;
const RECEIVE = `with received as (delete from raftwork.message where to_node = $1 returning *)
  select from_node::float8 as node, call::float8, method, bytes from received order by id`;

/** The calls of one node. */
export class Messages {
  handlers: Handlers = {};
  /** When a message was last sent or received, on the monotonic clock. */
  activeAt: number = -Infinity;
  readonly #parts: Dependencies;
  readonly #heartbeat: Pick<Heartbeat, "replicaId" | "nodes" | "polling">;
  readonly #sends: Job;
  readonly #receives: Job;
  /** Calls that wait for their answer, by number. */
  readonly #pending = new Map<number, PendingCall>();
  /** Messages that are not sent yet. A call is withdrawn when its caller gives up. */
  readonly #outgoing = new Set<Message>();
  #calls = 0;
  #isClosed = false;

  constructor(parts: Dependencies, heartbeat: Pick<Heartbeat, "replicaId" | "nodes" | "polling">) {
    this.#parts = parts;
    this.#heartbeat = heartbeat;
    this.#sends = new Job("send messages", parts, () => this.#send());
    this.#receives = new Job("receive messages", parts, () => this.#receive());
  }

  /** Calls a method of another node; see Transport.call. */
  call(peer: string, method: string, options: CallOptions): Promise<Uint8Array> {
    const { scheduler } = this.#parts;
    const { payload: bytes, abortSignal, timeoutMs: limitMs = Infinity } = options;
    const timeoutMs = limitMs === Infinity ? TIMEOUT_MS : limitMs;
    return new Promise((resolve, reject) => {
      abortSignal?.throwIfAborted();
      if (this.#isClosed) throw new RuntimeClosedError();
      const target = this.#heartbeat.nodes.find(({ nodeId }) => nodeId === peer);
      if (target?.isConnected !== true || this.#heartbeat.replicaId === 0) {
        throw new PeerUnreachableError({ peer, maybeDelivered: false, reason: SILENT });
      }
      const message = { node: target.replicaId, call: (this.#calls += 1), method, bytes };
      const end = (error?: unknown): void => {
        this.#pending.delete(message.call);
        this.#outgoing.delete(message);
        scheduler.clearTimeout(timer);
        abortSignal?.removeEventListener("abort", aborted);
        if (error !== undefined) reject(error);
      };
      const aborted = (): void => end(abortSignal?.reason);
      const timedOut = (): void => end(new CallTimeoutError({ peer, method, timeoutMs }));
      const timer = scheduler.setTimeout(timedOut, timeoutMs);
      abortSignal?.addEventListener("abort", aborted);
      const settle: PendingCall["settle"] = (answer) => {
        if (Error.isError(answer)) return end(answer);
        if (answer.method === DONE) {
          resolve(answer.bytes);
          return end();
        }
        const reason = answer.method === FAILED ? "failed" : "unknownMethod";
        const detail = Buffer.from(answer.bytes).toString();
        end(new RemoteCallError({ peer, method, reason, detail }));
      };
      this.#pending.set(message.call, { target, settle });
      this.#enqueue(message);
    });
  }

  /** Reads the messages for this node. */
  poll(): void {
    this.#receives.wake();
  }

  /** Rejects the calls to nodes that have closed or fallen silent, as a broken connection would. */
  nodesChanged(): void {
    const { nodes } = this.#heartbeat;
    for (const { target, settle } of this.#pending.values()) {
      if (nodes.some((node) => node.replicaId === target.replicaId && node.isConnected)) continue;
      settle(
        new PeerUnreachableError({ peer: target.nodeId, maybeDelivered: true, reason: SILENT }),
      );
    }
  }

  /**
   * Rejects the calls in flight, and resolves when the statements in flight have ended. Idempotent.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const { settle } of this.#pending.values()) settle(new RuntimeClosedError());
    await Promise.all([this.#sends.stop(), this.#receives.stop()]);
  }

  #enqueue(message: Message): void {
    this.activeAt = this.#parts.scheduler.now();
    this.#outgoing.add(message);
    this.#sends.wake();
  }

  async #send(): Promise<void> {
    const batch: Message[] = [];
    let size = 0;
    for (const message of this.#outgoing) {
      if (size >= SEND_BYTES) break;
      size += message.bytes.length;
      batch.push(message);
    }
    if (batch.length === 0) return;
    const fields = ["node", "call", "method"] as const;
    const columns = fields.map((field) => batch.map((message) => message[field]));
    // In an array, pg below 8.11.4 accepts no other bytes than a Buffer.
    const buffers = batch.map(({ bytes }) =>
      Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
    );
    const { database, channel } = this.#parts;
    const { replicaId, polling } = this.#heartbeat;
    await database.query(SEND, [replicaId, ...columns, buffers, channel, polling]);
    for (const message of batch) this.#outgoing.delete(message);
    if (this.#outgoing.size > 0) this.#sends.wake();
  }

  async #receive(): Promise<void> {
    const rows = await this.#parts.database.query<Message>(RECEIVE, [this.#heartbeat.replicaId]);
    if (this.#isClosed) return;
    for (const row of rows) {
      this.activeAt = this.#parts.scheduler.now();
      if (row.method.startsWith("=")) this.#pending.get(row.call)?.settle(row);
      else void this.#handle(row);
    }
  }

  /** Never rejects. */
  async #handle({ node, call, method, bytes }: Message): Promise<void> {
    const handler = Object.hasOwn(this.handlers, method) ? this.handlers[method] : undefined;
    let answer = { method: UNKNOWN_METHOD, bytes: Buffer.from("no such method") as Uint8Array };
    try {
      if (handler !== undefined) answer = { method: DONE, bytes: await handler(bytes) };
    } catch (error) {
      if (!this.#isClosed) this.#parts.logger.warn({ err: error, method }, "call handler failed");
      answer = { method: FAILED, bytes: Buffer.from(String(error)) };
    }
    this.#enqueue({ node, call, ...answer });
  }
}
