/**
 * MemoryNetwork is a network inside of one process, on any Scheduler. A seed decides its faults:
 * delay, loss, duplication, partitions (also in one direction only), pauses and crashes of places.
 * Its transports run the same code as those over gRPC, and really encode and decode their bytes.
 *
 * Like TCP, it never reorders the messages of one stream. Unlike TCP, it loses and repeats single
 * frames, where TCP would break the stream. That is harder on Raft, not easier. Messages of
 * different streams overtake each other as their delays fall.
 */
import { SeededRandom } from "../util/random.ts";
import type { Scheduler } from "../util/scheduler.ts";
import { MemoryStream, MemoryWire } from "./memory-wire.ts";
import { NodeTransport, type NodeTransportOptions } from "./node-transport.ts";
import type { Transport } from "./transport.ts";

/** Faults by chance. They may be changed at any time. */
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
export type AllFaults = { readonly [K in keyof MemoryNetworkFaults]-?: number };

/** Options of a network. */
export interface MemoryNetworkOptions {
  readonly scheduler: Scheduler;
  /** Seed of the dice. The same seed and the same calls give the same events. */
  readonly seed: number;
  readonly faults?: MemoryNetworkFaults | undefined;
  /** Time after which a stream breaks that nothing can pass, in ms. @defaultValue 7500 */
  readonly stallMs?: number | undefined;
  /** Time after which a dial without an answer is given up, in ms. @defaultValue 1000 */
  readonly dialTimeoutMs?: number | undefined;
}

/** A network inside of one process. */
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
   * Makes a transport for a node, on this network's scheduler. The node's place has the same name.
   */
  transport(options: Omit<NodeTransportOptions, "wire" | "scheduler" | "random">): Transport {
    const { scheduler } = this;
    const random = new SeededRandom(this.random.below(2 ** 32));
    return new NodeTransport({ ...options, scheduler, random, wire: this.wire(options.nodeId) });
  }

  /** Gives a place access to the network. Cuts, pauses and crashes name places. */
  wire(place: string): MemoryWire {
    const wire = new MemoryWire(this, place);
    this.#wires.add(wire);
    return wire;
  }

  /** Number of streams that are open at either end. */
  get openStreams(): number {
    return this.#streams.size;
  }

  /**
   * Number of streams to an address that their openers have not given up, whether anybody is there
   * or not.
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
   * Lets nothing pass from one place to another one until it is healed. The way back stays open.
   */
  cut(from: string, to: string): void {
    this.#cut.add(link(from, to));
    for (const stream of this.#streams) stream.watchStall();
  }

  /**
   * Drops everything on the streams that one place opens to another, as a firewall in front of a
   * port does, until `healAll`. Streams that the other place opens keep working.
   */
  block(from: string, to: string): void {
    this.#blocked.add(link(from, to));
    for (const stream of this.#streams) stream.watchStall();
  }

  isBlocked(from: string, to: string): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(link(from, to));
  }

  /** Cuts a place off from all others that have a wire, in both directions. */
  isolate(place: string): void {
    for (const { place: other } of this.#wires) {
      if (other === place) continue;
      this.cut(place, other);
      this.cut(other, place);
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

  /**
   * Holds all messages to and from a place, as for a stopped process. The timers of that process go
   * on.
   */
  pause(place: string): void {
    if (!this.#paused.has(place)) this.#paused.set(place, []);
  }

  /** Lets all held messages go on, in order. */
  resume(place: string): void {
    this.scheduler.setImmediate(() => {
      // The place stays paused until here, so that nothing overtakes the held messages.
      const held = this.#paused.get(place) ?? [];
      this.#paused.delete(place);
      for (const run of held) run();
    });
  }

  /**
   * Kills the process at a place. Its streams break at the other ends, and its wire hears nothing
   * any more. A new wire at the same place is a new process. Close the transport of the dead one to
   * stop its timers.
   */
  crash(place: string): void {
    // The system closes what a dead process leaves. Closings that were held are still told.
    const hasHeld = this.#paused.delete(place);
    if (hasHeld) for (const stream of this.#streams) stream.left(place);
    for (const wire of this.#wires) if (wire.place === place) wire.die();
  }

  /** @internal Takes an address for a wire; null when it is in use. */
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

  /** @internal Calls `run` at a place: now, or as soon as the place is not paused. */
  at(place: string, run: () => void): void {
    const held = this.#paused.get(place);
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
