/**
 * An in-process network on any Scheduler. Its faults are seeded: delay, loss, duplication,
 * partitions (also one-way), and pauses and crashes of hosts, which the API calls places. Its
 * transports run the same code as those over gRPC, including encoding and decoding.
 *
 * Like TCP, it never reorders the messages of one stream. Unlike TCP, it loses and repeats single
 * frames where TCP would break the stream, which is harder on Raft. Messages of different streams
 * overtake each other, depending on their delays.
 */

import { ListenFailedError } from "../errors/index.ts";
import type { Transport } from "../replication/transport/base/transport.ts";
import {
  NeverConnectedError,
  type Wire,
  type WireAcceptor,
  type WireConnection,
  type WireHandler,
  type WireListenOptions,
  type WireMethod,
  type WireStream,
} from "../replication/transport/base/wire.ts";
import {
  NodeTransport,
  type NodeTransportOptions,
} from "../replication/transport/peers/node-transport.ts";
import { SeededRandom } from "../util/system/random.ts";
import type { Scheduler, TimerHandle } from "../util/system/scheduler.ts";

/** Random faults. They can be changed at any time. */
export interface MemoryNetworkFaults {
  /** Shortest delay of a message, in ms. @defaultValue 0.05 */
  readonly delayMinMs?: number | undefined;
  /** Longest delay of a message, in ms. @defaultValue 0.5 */
  readonly delayMaxMs?: number | undefined;
  /**
   * Chance that a frame is lost, or that another message breaks its stream, 0 to 1. @defaultValue 0
   */
  readonly lossRate?: number | undefined;
  /** Chance that a frame arrives twice, 0 to 1. @defaultValue 0 */
  readonly duplicateRate?: number | undefined;
}

/** {@link MemoryNetworkFaults} with all default values. */
type AllFaults = { readonly [K in keyof MemoryNetworkFaults]-?: number };

/** Options of a network. */
interface MemoryNetworkOptions {
  readonly scheduler: Scheduler;
  /** Random seed. The same seed and the same calls produce the same events. */
  readonly seed: number;
  readonly faults?: MemoryNetworkFaults | undefined;
  /** Time after which a stalled stream breaks, in ms. @defaultValue 7500 */
  readonly stallMs?: number | undefined;
  /** Timeout of a dial that gets no response, in ms. @defaultValue 1000 */
  readonly dialTimeoutMs?: number | undefined;
}

/** An in-process network. */
export class MemoryNetwork {
  readonly scheduler: Scheduler;
  readonly random: SeededRandom;
  readonly stallMs: number;
  readonly dialTimeoutMs: number;
  readonly #listeners = new Map<string, MemoryWire>();
  readonly #streams = new Set<MemoryStream>();
  readonly #wires = new Set<MemoryWire>();
  readonly #cut = new Set<string>();
  readonly #blocked = new Set<string>();
  readonly #paused = new Map<string, (() => void)[]>();
  #faults: AllFaults;
  #nextPort = 1;

  constructor(options: MemoryNetworkOptions) {
    this.scheduler = options.scheduler;
    this.random = new SeededRandom(options.seed);
    this.stallMs = options.stallMs ?? 7500;
    this.dialTimeoutMs = options.dialTimeoutMs ?? 1000;
    this.#faults = withDefaults(options.faults);
  }

  /**
   * Creates a transport for a node on this network's scheduler. The node's host is named after its
   * id.
   */
  transport(options: Omit<NodeTransportOptions, "wire" | "scheduler" | "random">): Transport {
    const { scheduler } = this;
    const random = new SeededRandom(this.random.below(2 ** 32));
    return new NodeTransport({ ...options, scheduler, random, wire: this.wire(options.nodeId) });
  }

  /** Connects a host to the network. Cuts, pauses and crashes refer to hosts by this name. */
  wire(host: string): MemoryWire {
    const wire = new MemoryWire(this, host);
    this.#wires.add(wire);
    return wire;
  }

  /** Number of streams that are open at either end. */
  get openStreams(): number {
    return this.#streams.size;
  }

  /**
   * Number of streams to an address whose opener has not closed them, whether or not a listener is
   * there.
   */
  openStreamsTo(address: string): number {
    return [...this.#streams].filter((stream) => stream.isKeptTo(address)).length;
  }

  /** Changes the given faults; the others stay as they are. */
  setFaults(faults: MemoryNetworkFaults): void {
    this.#faults = withDefaults({ ...this.#faults, ...faults });
  }

  get faults(): AllFaults {
    return this.#faults;
  }

  /**
   * Drops all traffic from one host to another until it is healed. The other direction stays open.
   */
  cut(from: string, to: string): void {
    this.#cut.add(link(from, to));
    for (const stream of this.#streams) stream.watchStall();
  }

  /**
   * Drops everything on the streams that one host opens to another, like a firewall in front of a
   * port, until `healAll`. Streams that the other host opens keep working.
   */
  block(from: string, to: string): void {
    this.#blocked.add(link(from, to));
    for (const stream of this.#streams) stream.watchStall();
  }

  isBlocked(from: string, to: string): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(link(from, to));
  }

  /** Cuts a host off from all other connected hosts, in both directions. */
  isolate(host: string): void {
    for (const { host: other } of this.#wires) {
      if (other === host) continue;
      this.cut(host, other);
      this.cut(other, host);
    }
  }

  /** Heals one direction. */
  heal(from: string, to: string): void {
    this.#cut.delete(link(from, to));
  }

  /** Heals all cuts and blocks. */
  healAll(): void {
    this.#cut.clear();
    this.#blocked.clear();
  }

  isCut(from: string, to: string): boolean {
    return this.#cut.has(link(from, to));
  }

  /** Holds all messages to and from a host, as for a stopped process. Its timers keep running. */
  pause(host: string): void {
    this.#paused.getOrInsert(host, []);
  }

  /** Delivers all held messages, in order. */
  resume(host: string): void {
    this.scheduler.setImmediate(() => {
      // The host stays paused until here, so that nothing overtakes the held messages.
      const held = this.#paused.get(host) ?? [];
      this.#paused.delete(host);
      for (const run of held) run();
    });
  }

  /**
   * Kills the process on a host. Its streams break at the other ends, and its wire receives nothing
   * more. A new wire on the same host is a new process. Close the dead one's transport to stop its
   * timers.
   */
  crash(host: string): void {
    // The operating system closes a dead process's sockets, so close notifications that were held
    // are still sent.
    const hasHeld = this.#paused.delete(host);
    if (hasHeld) for (const stream of this.#streams) stream.left(host);
    for (const wire of this.#wires) if (wire.host === host) wire.die();
  }

  /** @internal Binds an address to a wire. Returns null if it is in use. */
  bind(wire: MemoryWire, { host, port }: { host: string; port: number }): string | null {
    const address = `${host}:${port === 0 ? this.#nextPort++ : port}`;
    if (this.#listeners.has(address)) return null;
    this.#listeners.set(address, wire);
    return address;
  }

  /** @internal */
  unbind(wire: MemoryWire): void {
    for (const [address, bound] of this.#listeners) {
      if (bound === wire) this.#listeners.delete(address);
    }
    this.#wires.delete(wire);
  }

  /** @internal */
  listenerAt(address: string): MemoryWire | undefined {
    return this.#listeners.get(address);
  }

  /** @internal */
  track(stream: MemoryStream): void {
    this.#streams.add(stream);
  }

  /** @internal */
  forget(stream: MemoryStream): void {
    this.#streams.delete(stream);
  }

  /** @internal Calls `run` on a host: now, or when the host resumes. */
  at(host: string, run: () => void): void {
    const held = this.#paused.get(host);
    if (held === undefined) run();
    else held.push(run);
  }

  /** @internal Returns the delay of one message, in ms. */
  delayMs(): number {
    const { delayMinMs, delayMaxMs } = this.#faults;
    return delayMinMs + this.random.next() * Math.max(0, delayMaxMs - delayMinMs);
  }
}

function link(from: string, to: string): string {
  return JSON.stringify([from, to]);
}

function withDefaults(faults: MemoryNetworkFaults = {}): AllFaults {
  return {
    delayMinMs: faults.delayMinMs ?? 0.05,
    delayMaxMs: faults.delayMaxMs ?? 0.5,
    lossRate: faults.lossRate ?? 0,
    duplicateRate: faults.duplicateRate ?? 0,
  };
}

/** One process's connection to a MemoryNetwork. */
class MemoryWire implements Wire {
  readonly host: string;
  readonly #network: MemoryNetwork;
  readonly #ends = new Set<MemoryEnd>();
  #accept: WireAcceptor | null = null;
  #isDead = false;

  constructor(network: MemoryNetwork, host: string) {
    this.#network = network;
    this.host = host;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  async listen(options: WireListenOptions, accept: WireAcceptor): Promise<string> {
    // The address is bound asynchronously, as with sockets.
    await Promise.resolve();
    const address = this.#network.bind(this, options);
    if (address === null) {
      const { host, port } = options;
      throw new ListenFailedError({ address: `${host}:${port}`, reason: "address already in use" });
    }
    this.#accept = accept;
    return address;
  }

  connect(address: string): WireConnection {
    const opened = new Set<MemoryEnd>();
    return {
      open: (method, handler) => {
        // A dead process opens no streams, even if its timers still fire.
        if (this.#isDead) return NO_STREAM;
        const stream = new MemoryStream({ network: this.#network, address, method });
        const end = stream.open(this, handler);
        opened.add(end);
        end.onOver = () => opened.delete(end);
        return end;
      },
      close: () => {
        for (const end of opened) end.break("the connection was closed");
        opened.clear();
      },
    };
  }

  reload(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.die();
    return Promise.resolve();
  }

  /** Breaks all streams at their other ends, and stops receiving. */
  die(): void {
    this.#isDead = true;
    this.#accept = null;
    for (const end of this.#ends) end.cancel();
    this.#network.unbind(this);
  }

  /** @internal */
  adopt(end: MemoryEnd): void {
    this.#ends.add(end);
  }

  /** @internal */
  forget(end: MemoryEnd): void {
    this.#ends.delete(end);
  }

  /** @internal Accepts a stream. Returns null if the wire is not listening. */
  accepted(method: WireMethod, end: MemoryEnd): WireHandler | null {
    return this.#accept?.(method, end) ?? null;
  }
}

const NO_STREAM: WireStream = { write: () => {}, end: () => {}, cancel: () => {} };

interface MemoryStreamParts {
  readonly network: MemoryNetwork;
  readonly address: string;
  readonly method: WireMethod;
}

/** A stream between two ends. */
class MemoryStream {
  readonly network: MemoryNetwork;
  readonly method: WireMethod;
  readonly #address: string;
  #opener: MemoryEnd | null = null;
  #acceptor: MemoryEnd | null = null;
  #stallTimer: TimerHandle | null = null;
  /** True once a required message was lost. The stream then breaks even if the cut heals. */
  #isDoomed = false;

  constructor({ network, address, method }: MemoryStreamParts) {
    this.network = network;
    this.#address = address;
    this.method = method;
  }

  /** Creates the opening end. The other end is created when the open request arrives. */
  open(wire: MemoryWire, handler: WireHandler): MemoryEnd {
    const { network } = this;
    const opener = new MemoryEnd(this, wire, handler);
    this.#opener = opener;
    network.track(this);
    network.at(wire.host, () => {
      const target = network.listenerAt(this.#address);
      const isCut = target !== undefined && this.#isCutBetween(wire.host, target.host);
      if (isCut) this.#refuseLater(opener);
      else opener.pass(() => this.#arrived(opener));
    });
    return opener;
  }

  other(end: MemoryEnd): MemoryEnd | null {
    return end === this.#opener ? this.#acceptor : this.#opener;
  }

  /** Returns true if the stream goes to this address and its opener has not closed it. */
  isKeptTo(address: string): boolean {
    return this.#address === address && this.#opener?.isOver === false;
  }

  isAcceptor(end: MemoryEnd): boolean {
    return end === this.#acceptor;
  }

  /** True when the messages that an end sends do not arrive. */
  isCutFrom(end: MemoryEnd): boolean {
    const { network } = this;
    const other = this.other(end)?.wire ?? network.listenerAt(this.#address);
    const from = end.wire.host;
    const to = other?.host ?? this.#address;
    if (network.isCut(from, to)) return true;
    return end === this.#opener ? network.isBlocked(from, to) : network.isBlocked(to, from);
  }

  /**
   * Watches a stream whose ends may be cut off from each other. It breaks when that lasts for the
   * stall time.
   */
  watchStall(isDoomed = false): void {
    const [one, other] = [this.#opener?.wire.host, this.#acceptor?.wire.host];
    if (one === undefined || other === undefined) return;
    const isCut = (): boolean => this.#isCutBetween(one, other);
    this.#isDoomed ||= isDoomed;
    if (this.#stallTimer !== null || !(this.#isDoomed || isCut())) return;
    const { scheduler, stallMs } = this.network;
    this.#stallTimer = scheduler.setTimeout(() => {
      this.#stallTimer = null;
      if (!this.#isDoomed && !isCut()) return;
      this.#opener?.stalled();
      this.#acceptor?.stalled();
    }, stallMs);
  }

  /**
   * Called when the process on a host is gone. Notifies the other end, however the local one was
   * closed.
   */
  left(host: string): void {
    for (const end of [this.#opener, this.#acceptor])
      if (end?.wire.host === host && end.isOver) end.notifyEnded();
  }

  /** Forgets the stream when both ends are closed. */
  maybeForget(): void {
    if (this.#opener?.isOver === false || this.#acceptor?.isOver === false) return;
    if (this.#stallTimer !== null) this.network.scheduler.clearTimeout(this.#stallTimer);
    this.#stallTimer = null;
    this.network.forget(this);
  }

  #arrived(opener: MemoryEnd): void {
    const target = this.network.listenerAt(this.#address);
    if (opener.isOver) return;
    if (target === undefined) {
      opener.refused("connection refused");
      return;
    }
    const acceptor = new MemoryEnd(this, target, NO_HANDLER);
    this.#acceptor = acceptor;
    const handler = target.accepted(this.method, acceptor);
    if (handler === null) acceptor.cancel();
    else acceptor.handler = handler;
  }

  #refuseLater(opener: MemoryEnd): void {
    const { scheduler, dialTimeoutMs } = this.network;
    opener.timer = scheduler.setTimeout(() => opener.refused("no response"), dialTimeoutMs);
  }

  #isCutBetween(opener: string, acceptor: string): boolean {
    const { network } = this;
    if (network.isBlocked(opener, acceptor)) return true;
    return network.isCut(opener, acceptor) || network.isCut(acceptor, opener);
  }
}

const NO_HANDLER: WireHandler = { onMessage: () => {}, onClose: () => {} };

/** One end of a stream. */
export class MemoryEnd implements WireStream {
  readonly wire: MemoryWire;
  handler: WireHandler;
  /** Timeout of an unanswered dial. */
  timer: TimerHandle | null = null;
  /** Called when the end is closed and nothing needs it any more. */
  onOver: () => void = () => {};
  readonly #stream: MemoryStream;
  /** Time at which the last message arrives at the other end. None may arrive before it. */
  #lastArrival = 0;
  /** Deliveries in flight to the other end, in order. */
  readonly #inFlight: (() => void)[] = [];
  #written = 0;
  #isOver = false;

  constructor(stream: MemoryStream, wire: MemoryWire, handler: WireHandler) {
    this.#stream = stream;
    this.wire = wire;
    this.handler = handler;
    wire.adopt(this);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  write(message: Uint8Array, sent?: () => void): void {
    if (this.#isOver) return;
    const { network } = this.#stream;
    // The message is copied, because the sender may change its bytes afterwards.
    const copy = message.slice();
    this.#written += 1;
    const isFirst = this.#written === 1;
    network.at(this.wire.host, () => this.#transmit(copy, isFirst));
    if (sent !== undefined) {
      network.scheduler.setImmediate(() => network.at(this.wire.host, sent));
    }
  }

  end(): void {
    if (this.#isOver) return;
    const { network } = this.#stream;
    // When the accepting side ends the stream, it is over for both. The opening side only stops
    // writing.
    const isAcceptor = this.#stream.isAcceptor(this);
    network.at(this.wire.host, () => {
      const other = (): MemoryEnd | null => this.#stream.other(this);
      if (this.#stream.isCutFrom(this)) this.#stream.watchStall(true);
      else if (isAcceptor) this.pass(() => other()?.closed(null));
      else this.pass(() => other()?.ended());
    });
    if (isAcceptor) this.#finish();
  }

  cancel(): void {
    if (this.#isOver) return;
    const { network } = this.#stream;
    this.#finish();
    network.at(this.wire.host, () => this.notifyEnded());
  }

  /** @internal Notifies the other end that this one is closed, as soon as it can be reached. */
  notifyEnded(): void {
    if (this.#stream.isCutFrom(this)) {
      this.#stream.watchStall(true);
    } else {
      this.pass(() => this.#stream.other(this)?.closed(new Error("stream cancelled")));
    }
  }

  /** Closes the connection on this side and notifies the handler. */
  break(reason: string): void {
    if (this.#isOver) return;
    const { handler } = this;
    this.cancel();
    this.#stream.network.scheduler.setImmediate(() => {
      if (!this.wire.isDead) handler.onClose(new Error(reason));
    });
  }

  /** @internal Notes that the dial has failed. */
  refused(reason: string): void {
    this.closed(new NeverConnectedError(reason));
  }

  /** @internal Notes that nothing has passed for the stall time. */
  stalled(): void {
    this.closed(new Error("keepalive timed out"));
  }

  /** @internal Notes that the opening side writes no more. */
  ended(): void {
    this.#stream.network.at(this.wire.host, () => {
      if (!this.#isOver) this.handler.onEnd?.();
    });
  }

  /** @internal Notes that the other end, or the network, has closed the stream. */
  closed(error: Error | null): void {
    this.#stream.network.at(this.wire.host, () => {
      if (this.#isOver) return;
      this.#finish();
      this.handler.onClose(error);
    });
  }

  /** @internal Calls `run` at the other end, after everything that was sent earlier. */
  pass(run: () => void): void {
    const { scheduler } = this.#stream.network;
    const now = scheduler.now();
    this.#lastArrival = Math.max(this.#lastArrival, now + this.#stream.network.delayMs());
    // Real timers that are due together may fire in a different order.
    this.#inFlight.push(run);
    scheduler.setTimeout(() => this.#inFlight.shift()?.(), this.#lastArrival - now);
  }

  #transmit(message: Uint8Array, isFirst: boolean): void {
    const { network, method } = this.#stream;
    const { lossRate, duplicateRate } = network.faults;
    const isCut = this.#stream.isCutFrom(this);
    const isFrame = method === "Frames" && !isFirst;
    const isLost = isCut || (lossRate > 0 && network.random.next() < lossRate);
    if (isLost) {
      if (isCut) this.#stream.watchStall(!isFrame);
      else if (!isFrame) this.#reset();
      return;
    }
    this.pass(() => this.#arrive(message));
    const isTwice = isFrame && duplicateRate > 0 && network.random.next() < duplicateRate;
    if (isTwice) this.pass(() => this.#arrive(message.slice()));
  }

  #arrive(message: Uint8Array): void {
    const other = this.#stream.other(this);
    if (other === null) return;
    this.#stream.network.at(other.wire.host, () => {
      if (!other.isOver) other.handler.onMessage(message);
    });
  }

  /** Breaks a stream that has lost a required message, and notifies both ends. */
  #reset(): void {
    const error = new Error("connection reset");
    this.pass(() => this.#stream.other(this)?.closed(error));
    this.#stream.network.scheduler.setImmediate(() => this.closed(error));
  }

  #finish(): void {
    this.#isOver = true;
    const { scheduler } = this.#stream.network;
    if (this.timer !== null) scheduler.clearTimeout(this.timer);
    this.timer = null;
    this.wire.forget(this);
    this.onOver();
    this.#stream.maybeForget();
  }
}
