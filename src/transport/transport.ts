/**
 * Transport is how one node talks to the others: frames of Raft messages, unary calls, snapshots.
 * gRPC and the network in memory both implement it, and one conformance suite tests both.
 *
 * Contract:
 * - Messages may be lost, duplicated and reordered, as Raft allows. None is changed, and none is
 *   delivered that was meant for another cluster, node or incarnation.
 * - `send` never blocks, and never throws because of the network. What cannot be sent is dropped
 *   and reported by `onUnreachable`. Votes and heartbeats are only dropped while there is no
 *   stream.
 * - Listeners are called in macrotasks of the scheduler or of the sockets, never from inside of a
 *   method of this port, and never after `close` was called. They must not throw.
 * - All bytes that are handed out belong to the receiver, who may keep them.
 */
import type { Message } from "../raft/types.ts";

/** Identity of a node, as its data directory has it. */
export interface NodeName {
  /** Random id of the cluster, made when it was formed. */
  readonly clusterId: string;
  /** Node id as the user chose it. */
  readonly nodeId: string;
  /**
   * Number of this life of the node id: a wiped node comes back under a higher one. Safe integer >
   * 0.
   */
  readonly incarnation: number;
}

/**
 * Name of a node that may still be empty. Without a cluster its clusterId is "" and its incarnation
 * 0.
 */
export type CallerName = NodeName;

/** A message and the group it belongs to. */
export interface GroupMessage {
  readonly group: number;
  readonly message: Message;
}

/** Another node, as far as this one knows it. */
export interface Peer {
  readonly nodeId: string;
  /** `host:port` or `[ipv6]:port`. A hint: it may change at any time. */
  readonly address: string;
  /** The only incarnation of this id that is trusted. @defaultValue any */
  readonly incarnation?: number | undefined;
}

/** Address for listening. */
export interface ListenOptions {
  /** Name or IP address of an interface. @defaultValue "127.0.0.1" */
  readonly host?: string | undefined;
  /** Port; 0 for any free one. @defaultValue 0 */
  readonly port?: number | undefined;
}

/**
 * Target of a call: a peer by its id, which must be that node of this cluster, or whatever node is
 * at an address, where only `expect` is checked.
 */
export type CallTarget = string | AddressTarget;

/** The node at an address, for forming and joining, when ids are not known yet. */
export interface AddressTarget {
  readonly address: string;
  /**
   * Name that the node must have. Any other is refused with PeerMismatchError. @defaultValue any
   */
  readonly expect?: Partial<NodeName> | undefined;
}

/** One unary call. */
export interface CallOptions {
  readonly payload: Uint8Array;
  /** Time for the call in ms, at least 1; Infinity for no limit. @defaultValue 10,000 */
  readonly timeoutMs?: number | undefined;
  /**
   * Gives up the call. It rejects with the reason of the signal, and the handler's signal is
   * aborted.
   */
  readonly abortSignal?: AbortSignal | undefined;
}

/** What a handler knows of a call beside its payload. */
export interface IncomingCall {
  /**
   * Name that the caller gives itself. With mutual TLS only holders of the cluster's certificates
   * can call.
   */
  readonly from: CallerName;
  /** Aborted when the caller gives up, its connection breaks, or this transport closes. */
  readonly abortSignal: AbortSignal;
}

/**
 * Answers calls of one method. The bytes that it resolves with go back unchanged; errors that a
 * caller must tell apart belong into them. A rejection reaches the caller as RemoteCallError and is
 * logged here. A rejection with a CallerMismatchError reaches it as PeerMismatchError, is counted
 * in `identityRefused` and logged once.
 */
export type CallHandler = (payload: Uint8Array, call: IncomingCall) => Promise<Uint8Array>;

/** A snapshot to send. */
export interface OutgoingSnapshot {
  /** First bytes that the receiver gets, `frameBytesMax` at most. Opaque. */
  readonly header: Uint8Array;
  /**
   * Parts of at most `chunkBytesMax` bytes; empty ones are left out. They are read only as fast as
   * the receiver takes them.
   */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Gives up the transfer. Both sides are told. */
  readonly abortSignal?: AbortSignal | undefined;
}

/** A snapshot that is being received. */
export interface IncomingSnapshot {
  readonly from: NodeName;
  readonly header: Uint8Array;
  /**
   * Checked parts in order, each once. The iteration ends only after the digest of the whole was
   * checked. A broken stream is opened again behind the scenes. Throws SnapshotTransferError when
   * that fails or the sender gives up. Can be iterated once; leaving early gives up the transfer.
   */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Aborted when the sender gives up, it cannot be reached any more, or this transport closes. */
  readonly abortSignal: AbortSignal;
}

/** Listener for everything that comes from other nodes. */
export interface TransportListener {
  /**
   * Receives the messages of one frame, in the order of the sender. Only votes and heartbeats come
   * first.
   */
  onMessages(from: string, messages: readonly GroupMessage[]): void;
  /**
   * Called when the stream from a peer is open (again): it is alive and its identity was checked.
   */
  onPeerUp(nodeId: string): void;
  /**
   * Called when the stream from a peer broke and one redial failed. Once, until the peer is up
   * again.
   */
  onPeerDown(nodeId: string): void;
  /**
   * Called when messages to a peer were dropped: of one group, or of any when `group` is null. At
   * most once per flush and group.
   */
  onUnreachable(nodeId: string, group: number | null): void;
  /**
   * Takes a snapshot. When it resolves, the sender is told that it was taken; when it rejects, that
   * it was refused, and why.
   */
  onSnapshot(snapshot: IncomingSnapshot): Promise<void>;
}

/** Counts since the transport was made, for metrics and tests. */
export interface TransportStats {
  readonly framesSent: number;
  readonly framesReceived: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  /** Messages that were given to `send` and never reached a stream. */
  readonly messagesDropped: number;
  /** Streams, frames and calls of a wrong cluster, node or incarnation. */
  readonly identityRefused: number;
  /** Frames and requests that could not be decoded, or failed their checksum. */
  readonly malformed: number;
  /** Bytes that wait for peers. */
  readonly queuedBytes: number;
}

/** The connection of one node to all others. */
export interface Transport extends AsyncDisposable {
  readonly nodeId: string;
  /**
   * Starts to listen. Resolves with the address, `host:port`.
   *
   * @throws {ListenFailedError} when the address is in use or is not one of this machine.
   */
  listen(options?: ListenOptions): Promise<string>;
  /**
   * Sets the listener for frames, peers and snapshots. Once; until then they are refused, and calls
   * work.
   */
  attach(listener: TransportListener): void;
  /**
   * Sets the cluster of this node, once it is known. Frames and snapshots flow only after that.
   *
   * @throws {InvalidArgumentError} when the node already belongs to another one.
   */
  identify(name: Pick<NodeName, "clusterId" | "incarnation">): void;
  /**
   * Replaces the list of all other nodes. Streams to nodes that are no longer listed end.
   *
   * This node's own id is ignored, so that all nodes can use the same list.
   *
   * @throws {InvalidArgumentError} when an address or id is invalid, or an id is there twice.
   */
  setPeers(peers: readonly Peer[]): void;
  /** Whether a peer has opened the stream on which this node sends to it. */
  isDialledBy(nodeId: string): boolean;
  /**
   * Queues messages. They leave with the next flush, at the latest after this turn of the event
   * loop.
   */
  send(nodeId: string, messages: readonly GroupMessage[]): void;
  /**
   * Sends all queued messages: one frame for each peer, or more where one would exceed
   * `frameBytesMax`.
   */
  flush(): void;
  /**
   * Calls a method of another node.
   *
   * @throws {PeerUnreachableError} when it cannot be reached or the connection broke;
   * `maybeDelivered` says whether the handler may have run.
   * @throws {CallTimeoutError} after `timeoutMs`; the handler may have run, and is told to stop.
   * @throws {PeerMismatchError} when the node there is not the expected one. Its handler did not
   * run.
   * @throws {FrameTooLargeError} when payload or answer do not fit into a frame.
   * @throws {RemoteCallError} when the handler threw, or no handler has this method there.
   */
  call(target: CallTarget, method: string, options: CallOptions): Promise<Uint8Array>;
  /** Sets the handler for calls of a method, in place of any earlier one. */
  handle(method: string, handler: CallHandler): void;
  /**
   * Sends a snapshot on connections of its own. Resolves when the receiver's listener has taken it.
   *
   * @throws {SnapshotTransferError} when it was refused or given up, or the peer stayed away for
   * `resumeTimeoutMs`.
   */
  sendSnapshot(nodeId: string, snapshot: OutgoingSnapshot): Promise<void>;
  /**
   * Reads the TLS files again, for new connections. Does nothing without TLS.
   *
   * @throws {InvalidArgumentError} when they cannot be used; the old ones stay in use.
   */
  reload(): Promise<void>;
  stats(): TransportStats;
  /** Closes the transport. Calls in progress reject with RuntimeClosedError. Idempotent. */
  close(): Promise<void>;
}
