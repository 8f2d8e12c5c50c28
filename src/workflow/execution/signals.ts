/**
 * Signals keeps what a run has been sent by name: to the handler that is registered, or to the waits, or buffered for those
 * that come. None is lost, and each is taken once, in log order, by somebody who can be heard of. Updates are sent as signals are, and
 * have names of their own; nothing waits for one but its handler.
 *
 * Invariant: a name has a handler or pending waits, not both; signals are buffered only while it has neither, or no wait that is heard.
 */
import { InvalidArgumentError } from "../../errors/index.ts";
import { ownCopy } from "../../util/slab.ts";
import { isHeard } from "./hearing.ts";
import type { Operation } from "./operation.ts";
import { countedAs, type Scope } from "./scope.ts";

/** Where an event stands among those that were sent to the run. */
export interface EventPosition {
  readonly seq: number;
  /** Seq of the one before it; -1 for the first. */
  readonly behind: number;
}

/** One signal or update that has been received. */
export interface ReceivedSignal extends EventPosition {
  readonly name: string;
  /** Counts the signals of that name in this run, from 0. */
  readonly number: number;
  /** Counts all that was sent to this run. */
  readonly place: number;
  readonly payload: Uint8Array;
  /** Of an update: by it the answer is known. */
  readonly requestId?: Uint8Array | undefined;
}

/** What is sent to a run. */
export type MessageKind = "signal" | "update";

/** What handles the signals of a name. */
export interface SignalHandler {
  /** The scope it was registered in; its calls are in scopes of their own inside that. */
  readonly scope: Scope;
  /** `payload` is encoded. What it throws or rejects with fails the run. */
  readonly handle: (scope: Scope, payload: Uint8Array, received: ReceivedSignal) => unknown;
  /** Of an update: throws when that is to be refused. */
  readonly validate?: ((input: unknown) => unknown) | undefined;
}

/** What is told how handlers end. */
export interface SignalsHost {
  /** By which the history is fed to the function: see replay-rules.ts. @defaultValue 0 */
  readonly rules?: number | undefined;
  handlerBegan(): void;
  handlerEnded(): void;
  /** `scope` is that of the call. */
  handlerFailed(error: unknown, scope: Scope): void;
}

interface Mailbox {
  readonly kind: MessageKind;
  readonly name: string;
  received: number;
  buffered: ReceivedSignal[];
  waits: Operation[];
  handler: SignalHandler | null;
}

/** The signals of one run on this node. */
export class Signals {
  readonly #host: SignalsHost;
  readonly #boxes = new Map<string, Mailbox>();
  #handlers = 0;
  #running = 0;
  #received = 0;

  constructor(host: SignalsHost) {
    this.#host = host;
  }

  /** Handlers that are registered. */
  get handlers(): number {
    return this.#handlers;
  }

  /** Calls of handlers that have not ended. */
  get running(): number {
    return this.#running;
  }

  /** Takes the next signal of the history; gives the wait that it settles. */
  receive(
    signal: Pick<ReceivedSignal, "name" | "payload">,
    place: EventPosition,
  ): Operation | null {
    const { name, payload } = signal;
    const box = this.#box(name);
    const received = { name, payload, ...place, ...this.#count(box) };
    if (this.#giveToHandler(box, received)) return null;
    const wait = nextWait(box);
    if (wait === undefined) box.buffered.push(kept(received));
    return wait ?? null;
  }

  /** Takes the next update of the history. */
  receiveUpdate(
    { name, payload, requestId }: Pick<ReceivedSignal, "name" | "payload" | "requestId">,
    place: EventPosition,
  ): void {
    const box = this.#box(name, "update");
    const update = { name, payload, requestId, ...place, ...this.#count(box) };
    if (!this.#giveToHandler(box, update)) box.buffered.push(kept(update));
  }

  /** What handles a name; null when nothing does. */
  handlerOf(name: string, kind: MessageKind): SignalHandler | null {
    return this.#boxes.get(keyOf(name, kind))?.handler ?? null;
  }

  /** Names that have a handler, in alphabetical order. */
  handled(kind: MessageKind): string[] {
    const boxes = [...this.#boxes.values()].filter((box) => box.kind === kind);
    return boxes
      .filter(({ handler }) => handler !== null)
      .map(({ name }) => name)
      .toSorted();
  }

  /** True while the function waits for a signal. */
  get hasOpenWait(): boolean {
    for (const { waits } of this.#boxes.values()) {
      if (waits.some((operation) => !operation.isSettled)) return true;
    }
    return false;
  }

  /** What the function waits for. */
  openWaits(): Operation[] {
    const waits = Array.from(this.#boxes.values(), (box) => box.waits).flat();
    return waits.filter((operation) => !operation.isSettled);
  }

  /** The first buffered signal of a name for a wait that was passed over; undefined when there is none. */
  takeFor(name: string, wait: Operation): ReceivedSignal | undefined {
    const box = this.#boxes.get(name);
    if (box === undefined || wait.isSettled || box.buffered.length === 0) return undefined;
    box.waits = box.waits.filter((operation) => operation !== wait);
    return box.buffered.shift();
  }

  /** The first buffered signal of a name, taken out. */
  take(name: string): ReceivedSignal | undefined {
    return this.#boxes.get(name)?.buffered.shift();
  }

  /** @throws {InvalidArgumentError} when the name has a handler. */
  checkWait(name: string): void {
    if ((this.#boxes.get(name)?.handler ?? null) === null) return;
    throw new InvalidArgumentError({
      field: "ctx.waitForSignal: name",
      expected: "a signal that has no handler: a name has a handler or waits, not both",
      found: JSON.stringify(name),
    });
  }

  /** Adds a pending wait behind those that are there. */
  wait(name: string, operation: Operation): void {
    this.#box(name).waits.push(operation);
  }

  /**
   * Registers a handler, of signals or of updates. It is given what is buffered in a microtask, in order.
   *
   * @throws {InvalidArgumentError} when the name has a handler, or pending waits.
   */
  handle(name: string, handler: SignalHandler, kind: MessageKind = "signal"): void {
    const box = this.#box(name, kind);
    const isWaited = box.waits.some((operation) => !operation.isSettled);
    if (box.handler !== null || isWaited) {
      throw new InvalidArgumentError({
        field: kind === "signal" ? "ctx.onSignal: name" : "ctx.onUpdate: name",
        expected: isWaited
          ? "a signal that nobody waits for: a name has a handler or waits, not both"
          : `${kind === "signal" ? "a signal" : "an update"} that has no handler`,
        found: JSON.stringify(name),
      });
    }
    box.handler = handler;
    this.#handlers += 1;
    if (box.buffered.length > 0) void this.#giveBuffered(box, handler);
  }

  /** The handlers of a scope go with it; signals are buffered again. */
  scopeEnded(scope: Scope): void {
    if (this.#handlers === 0) return;
    for (const box of this.#boxes.values()) {
      if (box.handler?.scope !== scope) continue;
      box.handler = null;
      this.#handlers -= 1;
    }
  }

  /** Signals and updates that nobody has taken. */
  untaken(): ReceivedSignal[] {
    return Array.from(this.#boxes.values(), ({ buffered }) => buffered).flat();
  }

  clear(): void {
    for (const box of this.#boxes.values()) {
      box.buffered = [];
      box.handler = null;
    }
    this.#boxes.clear();
    this.#handlers = 0;
  }

  #box(name: string, kind: MessageKind = "signal"): Mailbox {
    const key = keyOf(name, kind);
    const known = this.#boxes.get(key);
    if (known !== undefined) return known;
    const box: Mailbox = { kind, name, received: 0, buffered: [], waits: [], handler: null };
    this.#boxes.set(key, box);
    return box;
  }

  #count(box: Mailbox): Pick<ReceivedSignal, "number" | "place"> {
    const counted = { number: box.received, place: this.#received };
    box.received += 1;
    this.#received += 1;
    return counted;
  }

  /** The oldest of what is buffered for handlers, whatever its name. */
  #firstBuffered(): Mailbox | undefined {
    let first: Mailbox | undefined;
    for (const box of this.#boxes.values()) {
      const place = box.handler === null ? undefined : box.buffered[0]?.place;
      if (place === undefined) continue;
      if (first === undefined || place < (first.buffered[0]?.place ?? 0)) first = box;
    }
    return first;
  }

  /** False when there is no handler. */
  #giveToHandler(box: Mailbox, received: ReceivedSignal): boolean {
    if (box.handler === null) return false;
    // Behind those that are about to be given to a handler that has just been registered.
    if (box.buffered.length > 0) box.buffered.push(kept(received));
    else this.#start(box, box.handler, received);
    return true;
  }

  async #giveBuffered(box: Mailbox, handler: SignalHandler): Promise<void> {
    // The function goes on first, to where it awaits something.
    await Promise.resolve();
    if ((this.#host.rules ?? 0) >= 1) {
      for (let next = this.#firstBuffered(); next !== undefined; next = this.#firstBuffered()) {
        this.#giveNext(next);
      }
    } else while (box.handler === handler && box.buffered.length > 0) this.#giveNext(box);
  }

  #giveNext(box: Mailbox): void {
    const { handler } = box;
    const received = handler === null ? undefined : box.buffered.shift();
    if (handler !== null && received !== undefined) this.#start(box, handler, received);
  }

  #start({ kind }: Mailbox, handler: SignalHandler, received: ReceivedSignal): void {
    const { name, number, payload } = received;
    const scope = handler.scope.openNumbered(countedAs(kind, name), number);
    this.#running += 1;
    this.#host.handlerBegan();
    void this.#run(scope, () => handler.handle(scope, payload, received));
  }

  /** Begins at once; never rejects. */
  async #run(scope: Scope, call: () => unknown): Promise<void> {
    let failure: { readonly error: unknown } | null = null;
    try {
      await call();
    } catch (error) {
      failure = { error };
    }
    this.#running -= 1;
    this.scopeEnded(scope);
    scope.end();
    if (failure === null) this.#host.handlerEnded();
    else this.#host.handlerFailed(failure.error, scope);
  }
}

/** No name has a control character. */
function keyOf(name: string, kind: MessageKind): string {
  return kind === "signal" ? name : `\u0000${name}`;
}

/** It may be days before somebody asks for it. */
function kept({ payload, requestId, ...received }: ReceivedSignal): ReceivedSignal {
  const id = requestId === undefined ? undefined : ownCopy(requestId);
  return { ...received, payload: ownCopy(payload), requestId: id };
}

/** The oldest that can be heard. Waits that timed out or were cancelled swallow nothing; those that lost a race keep their place. */
function nextWait(box: Mailbox): Operation | undefined {
  box.waits = box.waits.filter((operation) => !operation.isSettled);
  const at = box.waits.findIndex(({ promise }) => isHeard(promise));
  return at < 0 ? undefined : box.waits.splice(at, 1)[0];
}
