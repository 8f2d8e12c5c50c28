/**
 * Implements Transport on top of any Wire. NodeTransport has a sender and a receiver for each peer,
 * makes and handles calls, transfers snapshots, and flushes queued messages at the end of an event
 * loop turn.
 *
 * Invariants: frames and snapshots flow only once the node knows its cluster and has a listener.
 * The listener is never called synchronously from a method, and never after `close`.
 */
import {
  InvalidArgumentError,
  PeerUnreachableError,
  RuntimeClosedError,
} from "../../../errors/index.ts";
import { assertWellFormed } from "../../../model/base/names.ts";
import { invariant } from "../../../util/base/assert.ts";
import { type Logger, silentLogger } from "../../../util/base/logger.ts";
import { SeededIds, secureIds } from "../../../util/bytes/ids.ts";
import { type Random, SeededRandom } from "../../../util/system/random.ts";
import {
  type Scheduler,
  systemScheduler,
  type TimerHandle,
} from "../../../util/system/scheduler.ts";
import { parseAddress } from "../base/address.ts";
import { bootIdOf } from "../base/boot-id.ts";
import { TransportCommon } from "../base/common.ts";
import { CallerMismatchError, LocalIdentity } from "../base/identity.ts";
import { checkSettings, type TransportLimits, type TransportTiming } from "../base/options.ts";
import type {
  CallHandler,
  CallOptions,
  CallTarget,
  GroupMessage,
  IncomingRpc,
  ListenOptions,
  NodeName,
  OutgoingSnapshot,
  Peer,
  Transport,
  TransportListener,
  TransportStats,
} from "../base/transport.ts";
import type { Wire, WireStream } from "../base/wire.ts";
import { Acceptor, type Opener } from "./acceptor.ts";
import { PeerReceiver } from "./peer-receiver.ts";
import { PeerSender } from "./peer-sender.ts";
import { CallClient, type CallDestination, CallServer } from "./rpc.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";
import { SNAPSHOT_METHOD, SnapshotSender } from "./snapshot-sender.ts";

export interface NodeTransportOptions {
  readonly nodeId: string;
  readonly wire: Wire;
  readonly scheduler: Scheduler;
  /** Random numbers for jitter and transfer ids. */
  readonly random: Random;
  /**
   * Boot id: 16 bytes that are unique to this transport (boot-id.ts).
   * @defaultValue generated from `random`
   */
  readonly bootId?: Uint8Array | undefined;
  readonly logger?: Logger | undefined;
  readonly settings?: (TransportLimits & TransportTiming) | undefined;
}

interface Link {
  peer: Peer;
  readonly sender: PeerSender;
  /** Null until the node knows its cluster and has a listener. */
  receiver: PeerReceiver | null;
}

/** A transport over a wire. */
export class NodeTransport implements Transport {
  readonly nodeId: string;
  readonly #common: TransportCommon;
  readonly #links = new Map<string, Link>();
  readonly #acceptor: Acceptor;
  readonly #callClient: CallClient;
  readonly #callServer: CallServer;
  readonly #snapshotSender: SnapshotSender;
  readonly #snapshotReceiver: SnapshotReceiver;
  #flushHandle: TimerHandle | null = null;
  /** Groups with dropped messages, by node, not yet reported to the listener. */
  readonly #dropped = new Map<string, Set<number | null>>();
  #droppedHandle: TimerHandle | null = null;
  #listening: Promise<string> | null = null;
  #closing: Promise<void> | null = null;

  /** @throws {InvalidArgumentError} naming the option that is out of range. */
  constructor(options: NodeTransportOptions) {
    const { nodeId, wire, scheduler, random, logger = silentLogger } = options;
    const bootId = bootIdOf(options.bootId ?? new SeededIds(random).id16());
    const identity = new LocalIdentity(nodeId, bootId);
    const settings = checkSettings(options.settings);
    this.nodeId = nodeId;
    this.#common = new TransportCommon({
      wire,
      identity,
      settings,
      scheduler,
      random,
      logger: logger.child({ part: "transport", nodeId }),
    });
    this.#callClient = new CallClient(this.#common);
    this.#callServer = new CallServer(this.#common);
    this.#snapshotSender = new SnapshotSender(this.#common, (peer, payload) =>
      this.call(peer, SNAPSHOT_METHOD, { payload, timeoutMs: settings.resumeTimeoutMs }),
    );
    this.#snapshotReceiver = new SnapshotReceiver(
      this.#common,
      (peer) => this.#links.get(peer)?.peer.address ?? null,
    );
    this.#acceptor = new Acceptor({
      common: this.#common,
      calls: this.#callServer,
      peerOf: (peer) => this.#links.get(peer)?.peer,
      openFrames: (opener, stream) => this.#openFrames(opener, stream),
      openSnapshot: (opener, want, stream) => this.#snapshotSender.accept(opener, want, stream),
    });
    this.#callServer.handle(SNAPSHOT_METHOD, (payload, call) => this.#handleOffer(payload, call));
  }

  async listen(options: ListenOptions = {}): Promise<string> {
    this.#assertOpen();
    invariant(this.#listening === null, "listen was called twice");
    const { host = "127.0.0.1", port = 0 } = options;
    // Port 0 means any free port. Otherwise host and port must form a valid address.
    parseAddress(`${host.includes(":") ? `[${host}]` : host}:${port === 0 ? 1 : port}`, "listen");
    this.#listening = this.#common.wire.listen({ host, port }, (method, stream) =>
      this.#acceptor.accept(method, stream),
    );
    return this.#listening;
  }

  attach(listener: TransportListener): void {
    this.#assertOpen();
    invariant(this.#common.listener === null, "the transport already has a listener");
    this.#common.listener = listener;
    this.#dialPeers();
  }

  identify(name: Pick<NodeName, "clusterId" | "incarnation">): void {
    this.#assertOpen();
    this.#common.identity.identify(name);
    this.#dialPeers();
  }

  setPeers(peers: readonly Peer[]): void {
    this.#assertOpen();
    const byId = checkPeers(peers, this.nodeId);
    for (const [nodeId, link] of this.#links) {
      if (byId.has(nodeId)) continue;
      this.#links.delete(nodeId);
      link.sender.close();
      link.receiver?.close();
      this.#snapshotSender.forget(nodeId);
      this.#snapshotReceiver.forget(nodeId);
    }
    for (const peer of byId.values()) this.#setPeer(peer);
    this.#callClient.keepOnly(new Set([...byId.values()].map(({ address }) => address)));
    this.#dialPeers();
  }

  isDialledBy(nodeId: string): boolean {
    return (this.#links.get(nodeId)?.sender.name ?? null) !== null;
  }

  send(nodeId: string, messages: readonly GroupMessage[]): void {
    if (this.#closing !== null) return;
    const link = this.#links.get(nodeId);
    if (link === undefined) {
      this.#common.counters.messagesDropped += messages.length;
      for (const { group } of messages) this.#reportDropped(nodeId, group);
      return;
    }
    link.sender.send(messages);
    this.#flushHandle ??= this.#common.scheduler.setImmediate(() => this.flush());
  }

  flush(): void {
    if (this.#flushHandle !== null) this.#common.scheduler.clearImmediate(this.#flushHandle);
    this.#flushHandle = null;
    for (const { sender } of this.#links.values()) sender.flush();
  }

  async call(target: CallTarget, method: string, options: CallOptions): Promise<Uint8Array> {
    this.#assertOpen();
    return this.#callClient.call(this.#destination(target), method, options);
  }

  handle(method: string, handler: CallHandler): void {
    this.#callServer.handle(method, handler);
  }

  async sendSnapshot(nodeId: string, snapshot: OutgoingSnapshot): Promise<void> {
    this.#assertOpen();
    await this.#snapshotSender.send(nodeId, snapshot);
  }

  async reload(): Promise<void> {
    this.#assertOpen();
    await this.#common.wire.reload();
  }

  stats(): TransportStats {
    let queuedBytes = 0;
    for (const { sender } of this.#links.values()) queuedBytes += sender.queuedBytes;
    return { ...this.#common.counters, queuedBytes };
  }

  async close(): Promise<void> {
    this.#closing ??= this.#close();
    await this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    const { scheduler } = this.#common;
    this.#common.listener = null;
    this.#acceptor.close();
    if (this.#flushHandle !== null) scheduler.clearImmediate(this.#flushHandle);
    if (this.#droppedHandle !== null) scheduler.clearImmediate(this.#droppedHandle);
    for (const { sender, receiver } of this.#links.values()) {
      sender.close();
      receiver?.close();
    }
    this.#links.clear();
    this.#callClient.close();
    this.#snapshotSender.close();
    await Promise.all([this.#callServer.close(), this.#snapshotReceiver.close()]);
    // Wait for a `listen` in progress, so that no socket is listening after the close.
    await this.#listening?.catch(() => {});
    await this.#common.wire.close();
  }

  #assertOpen(): void {
    if (this.#closing !== null) throw new RuntimeClosedError();
  }

  #setPeer(peer: Peer): void {
    const link = this.#links.get(peer.nodeId);
    if (link === undefined) {
      const sender = new PeerSender(peer.nodeId, this.#common, (nodeId, group) =>
        this.#reportDropped(nodeId, group),
      );
      this.#links.set(peer.nodeId, { peer, sender, receiver: null });
      return;
    }
    const isOtherIncarnation =
      peer.incarnation !== undefined &&
      link.sender.name !== null &&
      link.sender.name.incarnation !== peer.incarnation;
    if (isOtherIncarnation) link.sender.close();
    link.peer = peer;
    link.receiver?.update(peer);
  }

  #dialPeers(): void {
    if (this.#common.listener === null || !this.#common.identity.isKnown) return;
    for (const link of this.#links.values()) {
      link.receiver ??= new PeerReceiver(link.peer, this.#common);
    }
  }

  /**
   * Accepts a stream for frames. A peer that opens one is alive, so a pending redial of it starts
   * immediately.
   */
  #openFrames(opener: Opener, stream: WireStream): () => void {
    const { life: bootId } = opener;
    const { nodeId } = opener.from;
    const link = this.#links.get(nodeId);
    invariant(link !== undefined, "frames for a node that is not a peer");
    this.#snapshotSender.outlived(nodeId, bootId);
    this.#snapshotReceiver.outlived(nodeId, bootId);
    link.sender.openWith(stream, opener);
    link.receiver?.outlived(bootId);
    link.receiver?.nudge();
    return () => link.sender.closed(stream);
  }

  async #handleOffer(payload: Uint8Array, { from }: IncomingRpc): Promise<Uint8Array> {
    const mismatch = this.#acceptor.unknownPeerIn({ from });
    if (mismatch !== null) throw new CallerMismatchError(mismatch);
    this.#snapshotReceiver.offered(from, payload);
    await Promise.resolve();
    return new Uint8Array(0);
  }

  #destination(target: CallTarget): CallDestination {
    if (typeof target !== "string") {
      const { address, expect = {} } = target;
      parseAddress(address, "target.address");
      return { peer: address, address, expect, isPersistent: this.#isPeersAddress(address) };
    }
    const link = this.#links.get(target);
    if (link === undefined) {
      const reason = "it is not a peer of this node";
      throw new PeerUnreachableError({ peer: target, maybeDelivered: false, reason });
    }
    const { address, incarnation } = link.peer;
    const { clusterId } = this.#common.identity.name;
    const expect = { clusterId, nodeId: target, incarnation };
    return { peer: target, address, expect, isPersistent: true };
  }

  #isPeersAddress(address: string): boolean {
    for (const { peer } of this.#links.values()) if (peer.address === address) return true;
    return false;
  }

  #reportDropped(nodeId: string, group: number | null): void {
    if (this.#closing !== null) return;
    this.#dropped.getOrInsertComputed(nodeId, () => new Set()).add(group);
    this.#droppedHandle ??= this.#common.scheduler.setImmediate(() => {
      this.#droppedHandle = null;
      const dropped = [...this.#dropped];
      this.#dropped.clear();
      for (const [peer, lost] of dropped) {
        const all = lost.has(null) ? [null] : lost;
        for (const one of all) this.#common.listener?.onUnreachable(peer, one);
      }
    });
  }
}

function checkPeers(peers: readonly Peer[], ownId: string): Map<string, Peer> {
  const byId = new Map<string, Peer>();
  for (const [at, peer] of peers.entries()) {
    assertWellFormed(peer.nodeId, `peers[${at}].nodeId`);
    parseAddress(peer.address, `peers[${at}].address`);
    if (peer.nodeId === ownId) continue;
    if (byId.has(peer.nodeId)) {
      throw new InvalidArgumentError({
        field: `peers[${at}].nodeId`,
        expected: "unique",
        found: JSON.stringify(peer.nodeId),
      });
    }
    byId.set(peer.nodeId, peer);
  }
  return byId;
}

interface WireTransportOptions {
  readonly nodeId: string;
  readonly wire: Wire;
  readonly settings?: (TransportLimits & TransportTiming) | undefined;
  readonly logger?: Logger | undefined;
  /** @defaultValue the system scheduler */
  readonly scheduler?: Scheduler | undefined;
  /** Random numbers for the jitter of redials. @defaultValue seeded from the clock */
  readonly random?: Random | undefined;
}

/**
 * Creates a transport over any wire: gRPC or a custom network. It accepts connections only after
 * `listen`.
 *
 * @throws {InvalidArgumentError} when a setting is out of range.
 */
export function openWireTransport(options: WireTransportOptions): Transport {
  const { nodeId, wire, logger = silentLogger, scheduler = systemScheduler } = options;
  const settings = checkSettings(options.settings);
  const random = options.random ?? new SeededRandom(seedOf(nodeId, scheduler));
  const bootId = secureIds.id16();
  return new NodeTransport({ nodeId, wire, scheduler, random, bootId, logger, settings });
}

/**
 * Returns a seed that differs between nodes and between restarts, so that nodes do not redial in
 * lockstep.
 */
function seedOf(nodeId: string, scheduler: Scheduler): number {
  let seed = Math.floor(scheduler.wallMs() + scheduler.now() * 1000) >>> 0;
  for (const character of nodeId)
    seed = (Math.imul(seed, 31) + (character.codePointAt(0) ?? 0)) >>> 0;
  return seed;
}
