/**
 * Signals routes a run's signals by name: to the registered handler, to a pending wait, or to a
 * buffer. None is lost; each is consumed once, in log order, and never by a wait that has lost its
 * `Promise.race` (promise-listeners.ts). Updates are routed the same way, with their own names, but
 * only to handlers.
 *
 * An update that was accepted before its handler was registered has not been validated. The leader
 * runs the validator when that update is next, and commits the result. In this file, "decision"
 * means that result. Later messages wait for it, to stay in order.
 *
 * Invariant: a name has a handler or pending waits, not both.
 *
 * Invariant: of all handlers that are registered as exclusive, at most one call is in progress.
 * Their other messages stay buffered, so a continuation carries them over like any message that was
 * not consumed.
 */

import { InvalidArgumentError } from "../../../errors/index.ts";
import type { HistorySize } from "../../../model/base/limits.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import type { Signal } from "../../../model/commands/command.ts";
import { invariant } from "../../../util/base/assert.ts";
import { ownCopy } from "../../../util/bytes/slab.ts";
import { SmallMap } from "../../../util/collections/small-map.ts";
import type { Operation } from "../operations/operation.ts";
import { hasListener } from "../operations/promise-listeners.ts";
import { countedAs, type Scope } from "../operations/scope.ts";
import type { TakenMessages } from "./taken-messages.ts";

const HANDLER_OR_WAITS = "A signal can have a handler or be waited for, but not both";

/** Position of a signal, an update or a Cancel in the history. */
export interface EventPosition {
  readonly seq: number;
  /**
   * Seq of the previous such event; -1 for the first. It lets a continuation name consecutive
   * messages as one range.
   */
  readonly behind: number;
  /**
   * Size of the event in the history, from which `backlog` computes how much a continuation would
   * carry over.
   */
  readonly bytes?: number | undefined;
  /**
   * The stored field of a Cancel: events from this seq on were deferred, and reach the function
   * only with it. Unrelated to held clusters.
   */
  readonly heldFrom?: number | undefined;
}

/** One signal or update that has been received. */
export interface ReceivedSignal extends EventPosition {
  readonly name: string;
  /**
   * Index among the run's messages of this name and kind, from 0. It numbers the scope of the
   * handler call.
   */
  readonly number: number;
  /**
   * Index among all messages of the run, by which buffered messages of different names are
   * delivered in order.
   */
  readonly place: number;
  readonly payload: Uint8Array;
  /** Signals only: true if the sender has chosen an id, so that a repeat is dropped. */
  readonly keepId?: boolean | undefined;
  /** Signals only, as in the event. */
  readonly withStart?: boolean | undefined;
  readonly isInherited?: boolean | undefined;
  /** Updates only: the id under which the result is stored for the caller. */
  readonly requestId?: Uint8Array | undefined;
  /**
   * True for an update that was accepted before its handler was registered, and so still needs a
   * decision.
   */
  readonly isUnvalidated?: boolean | undefined;
  /**
   * The validator's error, if the decision was a refusal. The update then fails without a call of
   * the user's handler.
   */
  readonly refusal?: unknown;
}

/** Kind of a message to a run. */
export type MessageKind = "signal" | "update";

/** The handler for one signal or update name. */
export interface SignalHandler {
  /** The scope that registered it. Each call gets its own scope inside that one. */
  readonly scope: Scope;
  /**
   * Handles one message, whose `payload` is still encoded. If the call throws or rejects, the run
   * fails.
   */
  readonly handle: (scope: Scope, payload: Uint8Array, received: ReceivedSignal) => unknown;
  readonly isExclusive?: boolean | undefined;
  /** Updates only: refuses the update by throwing, or by returning false. */
  readonly validate?: ((input: unknown) => unknown) | undefined;
  /**
   * Set with `validate`: asks the leader to validate an update. The operation resolves with the
   * refusal, or with undefined.
   */
  readonly validateLater?: ((received: ReceivedSignal) => Operation) | undefined;
}

/** Notified when handlers start and end. */
export interface SignalsOwner {
  /** The run's replay rules. @defaultValue rules 0 */
  readonly rules?: ReplayRules | undefined;
  /**
   * True if the handlers of a scope get no more messages, because the scope is cancelled and they
   * could not act on them.
   */
  isCutOff?(scope: Scope): boolean;
  /** True if no further exclusive handler may start, because the run fails or continues as new. */
  defersExclusive?(isOfEndedScope?: boolean): boolean;
  /**
   * Called after a decision, so that the signals that were buffered behind the update go to their
   * waits.
   */
  decisionConsumed?(): void;
  handlerStarted(): void;
  handlerEnded(): void;
  /**
   * Called when a handler throws. `scope` is that of the call, and shows whether the handler was
   * cancelled.
   */
  handlerFailed(error: unknown, scope: Scope): void;
}

interface Mailbox {
  readonly kind: MessageKind;
  readonly name: string;
  received: number;
  /** Number of inherited signals, which are the first that were received. */
  inherited: number;
  buffered: ReceivedSignal[];
  /** The waits that are not settled, oldest first. */
  readonly waits: Operation[];
  /**
   * Number of waits at the front that are known to have lost a race. A loop over a race leaves one
   * in each iteration.
   */
  lost: number;
  handler: SignalHandler | null;
  /**
   * Stays set after the handler is removed. A run that continues as new concludes from it that the
   * next run will handle this name.
   */
  hadHandler?: true;
  /** How many signals had been taken when the newest wait began; absent if there was no wait. */
  awaitedAfter?: number;
  /**
   * Set in a temporary mailbox for the messages that still waited for an exclusive handler when its
   * scope ended. This empty child scope keeps the ended scope registered in its parent, so that the
   * remaining handler calls can run in it.
   */
  readonly keeper?: Scope;
}

const UNCONSUMED_MAX = 100;

/** The signals of one run on this node. */
export class Signals {
  readonly #owner: SignalsOwner;
  readonly #boxes = new SmallMap<Mailbox>();
  #waits = 0;
  #handlers = 0;
  #running = 0;
  #received = 0;
  /** True while an exclusive handler is in progress. */
  isLocked = false;
  /**
   * True once an exclusive handler has been called. Under replay rules 2, only such a run names its
   * unhandled messages when it fails.
   */
  hasLocked = false;
  /**
   * Seqs of the messages whose handlers were cancelled before they could act, and which therefore
   * count as unhandled; null if none.
   */
  cancelledCalls: number[] | null = null;
  /**
   * Seq of the exclusive update that has left the buffer but waits for its decision, or null. It is
   * unhandled if the run ends meanwhile.
   */
  validating: number | null = null;
  /**
   * True while `takeBuffered` (context/waits.ts) passes buffered signals to waits, so that no
   * second such loop starts.
   */
  isTaking = false;
  /** The pending validation of an update; null if there is none. Later messages wait for it. */
  decision: Operation | null = null;
  /**
   * Tracks what becomes of each message that a handler or a wait has got, so that the leader can
   * list the unhandled ones at the run's end. Null until the first such message.
   */
  taken: TakenMessages | null = null;

  constructor(owner: SignalsOwner) {
    this.#owner = owner;
  }

  /** Number of registered handlers. */
  get handlers(): number {
    return this.#handlers;
  }

  /** Number of handler calls in progress. */
  get running(): number {
    return this.#running;
  }

  /** True if some message would start a handler. */
  get canStartHandler(): boolean {
    if (!this.isLocked) return this.#handlers > 0;
    for (const { handler } of this.#boxes.values())
      if (handler && !handler.isExclusive) return true;
    return false;
  }

  get hasReceived(): boolean {
    return this.#received > 0;
  }

  /** True if there is no handler or wait, and no signal or update has been received. */
  get isUnused(): boolean {
    return this.#boxes.size === 0;
  }

  /** Receives the next signal of the history. Returns the wait that it settles, if any. */
  receive(
    signal: Pick<Signal, "name" | "payload" | "keepId" | "withStart" | "isInherited">,
    place: EventPosition,
  ): Operation | null {
    const { name, payload, keepId, withStart, isInherited } = signal;
    const box = this.#box(name);
    const counted = this.#count(box);
    const received = { name, payload, keepId, withStart, isInherited, ...place, ...counted };
    if (isInherited === true) box.inherited += 1;
    if (this.#deliverToHandler(box, received)) return null;
    const wait = this.decision === null ? nextWait(box) : undefined;
    if (wait === undefined) box.buffered.push(copyForBuffer(received));
    return wait ?? null;
  }

  /** Receives the next update of the history. */
  receiveUpdate(
    {
      name,
      payload,
      requestId,
      isUnvalidated,
    }: Pick<ReceivedSignal, "name" | "payload" | "requestId" | "isUnvalidated">,
    place: EventPosition,
  ): void {
    const box = this.#box(name, "update");
    const update = { name, payload, requestId, isUnvalidated, ...place, ...this.#count(box) };
    if (isUnvalidated === true) {
      box.buffered.push(copyForBuffer(update));
      if (box.handler !== null) this.#deliverInOrder();
    } else if (!this.#deliverToHandler(box, update)) box.buffered.push(copyForBuffer(update));
  }

  /**
   * Passes the oldest buffered update of a name to a one-off handler. This is how an update without
   * a registered handler is refused.
   */
  passUpdate(name: string, handler: SignalHandler): void {
    const box = this.#box(name, "update");
    const update = box.buffered.shift();
    if (update !== undefined) this.#start(box, handler, update);
  }

  /** Returns the handler of a name; null if there is none. */
  handlerOf(name: string, kind: MessageKind): SignalHandler | null {
    const box = this.#boxes.get(keyOf(name, kind));
    return box === undefined ? null : this.#handlerOf(box);
  }

  /** True if a name has a handler, or had one in a scope that has ended. */
  hadHandler(name: string, kind: MessageKind): boolean {
    return this.#boxes.get(keyOf(name, kind))?.hadHandler === true;
  }

  /**
   * True if the function takes the signals of a name one after another, so that each counts. If it
   * has asked for only one, such as an approval, another is a mere repetition.
   */
  isSeries(name: string): boolean {
    const box = this.#boxes.get(name);
    if (box?.hadHandler === true) return takenFrom(box) > 1;
    return (box?.awaitedAfter ?? 0) > 0;
  }

  /**
   * True if the function would have taken another signal of a name, had that come earlier: it takes
   * a series of them, or has asked for one and got no message at all.
   */
  wantedMore(name: string): boolean {
    const box = this.#boxes.get(name);
    const hasAsked = box?.hadHandler === true || box?.awaitedAfter !== undefined;
    return this.isSeries(name) || (hasAsked && this.taken === null);
  }

  /** Names that have a handler, in alphabetical order. */
  handled(kind: MessageKind): string[] {
    const boxes = [...this.#boxes.values()].filter((box) => box.kind === kind);
    return boxes
      .filter((box) => box.keeper === undefined && this.#handlerOf(box) !== null)
      .map(({ name }) => name)
      .toSorted();
  }

  /** True while the function waits for a signal. */
  get hasOpenWait(): boolean {
    return this.#waits > 0;
  }

  /** True if the next signal of a name would go to a wait. */
  isAwaited(name: string): boolean {
    const box = this.#boxes.get(name);
    return box !== undefined && nextWait(box) !== undefined;
  }

  /** Returns the pending waits for signals. */
  openWaits(): Operation[] {
    return Array.from(this.#boxes.values(), (box) => box.waits).flat();
  }

  /** Removes and returns the first buffered signal of a name. */
  take(name: string): ReceivedSignal | undefined {
    return this.#boxes.get(name)?.buffered.shift();
  }

  hasBuffered(name: string): boolean {
    return (this.#boxes.get(name)?.buffered.length ?? 0) > 0;
  }

  /**
   * Removes and returns the oldest buffered signal that has a wait, and that wait. Null if there is
   * none, or an earlier update comes first.
   */
  takeOldest(): { readonly wait: Operation; readonly signal: ReceivedSignal } | null {
    const box = this.#oldest((one) => nextWait(one) !== undefined);
    const update = this.decision === null ? undefined : this.#firstBuffered()?.buffered[0];
    const signal = box?.buffered[0];
    if (box === undefined || signal === undefined || signal.place > (update?.place ?? Infinity))
      return null;
    box.buffered.shift();
    return { wait: nextWait(box) as Operation, signal };
  }

  /** Returns the newest pending wait for a name. */
  lastWait(name: string): Operation | undefined {
    return this.#boxes.get(name)?.waits.at(-1);
  }

  /** @throws {InvalidArgumentError} when the name has a handler. */
  checkWait(name: string): void {
    if (this.handlerOf(name, "signal") === null) return;
    throw new InvalidArgumentError({
      field: "ctx.waitForSignal: name",
      expected: "a signal that has no handler",
      found: JSON.stringify(name),
      advice: HANDLER_OR_WAITS,
    });
  }

  /** Appends a pending wait. */
  wait(name: string, operation: Operation): void {
    const box = this.#box(name);
    this.#waits += 1;
    box.waits.push(operation);
    box.awaitedAfter = takenFrom(box);
  }

  /** Removes a wait that has got its signal, timed out or been cancelled. */
  waitSettled(wait: Operation): void {
    const box = this.#boxes.get(wait.name);
    if (box === undefined) return;
    const at = box.waits[box.lost] === wait ? box.lost : box.waits.indexOf(wait);
    if (at < 0) return;
    box.waits.splice(at, 1);
    if (at < box.lost) box.lost -= 1;
    this.#waits -= 1;
  }

  /** Called when a wait that lost a race is awaited again. */
  waitResumed({ name }: Operation): void {
    const box = this.#boxes.get(name);
    if (box !== undefined) box.lost = 0;
  }

  /**
   * Registers a signal or update handler. It receives buffered messages in a microtask, in order.
   * @throws {InvalidArgumentError} when the name has a handler, or pending waits.
   */
  handle(name: string, handler: SignalHandler, kind: MessageKind = "signal"): void {
    const box = this.#box(name, kind);
    const isWaited = box.waits.length > 0;
    if (this.#handlerOf(box) !== null || isWaited) {
      throw new InvalidArgumentError({
        field: kind === "signal" ? "ctx.onSignal: name" : "ctx.onUpdate: name",
        expected: isWaited
          ? "a signal that the workflow does not wait for"
          : `${kind === "signal" ? "a signal" : "an update"} that has no handler`,
        found: JSON.stringify(name),
        advice: isWaited ? HANDLER_OR_WAITS : undefined,
      });
    }
    box.handler = handler;
    box.hadHandler = true;
    this.#handlers += 1;
    if (box.buffered.length > 0) void this.#deliverBuffered(box, handler);
  }

  /**
   * Removes the handlers of a scope, so later messages are buffered again. From replay rules 3,
   * those that already wait for an exclusive handler are still handled (see `Mailbox.keeper`).
   */
  scopeEnded(scope: Scope): void {
    if (this.#handlers === 0) return;
    for (const box of this.#boxes.values()) {
      if (box.handler?.scope !== scope || box.keeper !== undefined) continue;
      const [first] = box.buffered;
      if (first !== undefined && box.handler.isExclusive && this.#drains) {
        const keeper = scope.open({ segment: `#${first.place}`, isShielded: false });
        this.#boxes.set(`\u0001${keeper.path}`, { ...box, waits: [], keeper });
        box.buffered = [];
      }
      box.handler = null;
      this.#handlers -= 1;
    }
  }

  /** Returns the buffered signals and updates. */
  untaken(): ReceivedSignal[] {
    return Array.from(this.#boxes.values(), ({ buffered }) => buffered).flat();
  }

  /**
   * Returns the seqs of the oldest buffered signals that have no handler, so that operators can see
   * what the run has ignored.
   */
  unconsumed(): number[] {
    return [...this.#boxes.values()]
      .filter(({ kind, handler }) => kind === "signal" && handler === null)
      .flatMap(({ buffered }) => buffered.map(({ seq }) => seq))
      .sort((one, other) => one - other)
      .slice(0, UNCONSUMED_MAX);
  }

  /**
   * Returns the number and size of the messages that wait for an exclusive handler, and of the
   * other buffered `signals`. Bytes take a loop, so they are 0 unless `countsBytes`.
   */
  backlog(countsBytes: boolean, signals: "all" | "inherited" | "none" = "all"): HistorySize {
    const size = { historyLength: 0, historyBytes: 0 };
    for (const { kind, handler, buffered, inherited } of this.#boxes.values()) {
      let count = buffered.length;
      if (handler?.isExclusive !== true) {
        if (kind !== "signal" || signals === "none") continue;
        if (signals === "inherited")
          count = Math.max(0, inherited - (buffered[0]?.number ?? inherited));
      }
      size.historyLength += count;
      if (countsBytes)
        for (let at = 0; at < count; at += 1) size.historyBytes += buffered[at]?.bytes ?? 0;
    }
    return size;
  }

  /**
   * True if the run has inherited signals without a handler, and has received more of them than it
   * has taken.
   */
  get isPilingUp(): boolean {
    let growth = 0;
    for (const { handler, buffered, inherited } of this.#boxes.values())
      if (handler === null && inherited > 0) growth += buffered.length - inherited;
    return growth > 0;
  }

  /**
   * Removes a buffered update. A fork calls this for an update that has failed in its source.
   * Unless `isAny` is true, it is removed only if it waits for an exclusive handler.
   */
  dropWaiting(requestId: Uint8Array, isAny: boolean): void {
    for (const { kind, handler, buffered } of this.#boxes.values()) {
      if (kind !== "update" || !(isAny || handler?.isExclusive)) continue;
      const at = buffered.findLastIndex(
        (update) => update.requestId && Buffer.compare(update.requestId, requestId) === 0,
      );
      if (at >= 0) buffered.splice(at, 1);
    }
  }

  /**
   * Starts the next exclusive handler call, if a message waits for one and nothing defers it any
   * longer.
   */
  resumeExclusive(): void {
    if (this.backlog(false, "none").historyLength > 0) this.#deliverInOrder();
  }

  clear(): void {
    if (this.isUnused) return;
    for (const box of this.#boxes.values()) {
      box.buffered = [];
      box.handler = null;
    }
    this.#boxes.clear();
    this.#handlers = 0;
    this.#waits = 0;
    this.decision = null;
  }

  get #drains(): boolean {
    return (
      this.#owner.rules?.drainsEndedScopes === true && this.#owner.defersExclusive?.() !== true
    );
  }

  /**
   * Returns the handler of a mailbox, or null. A handler whose scope has been cancelled
   * (`isCutOff`) is removed here, on first use.
   */
  #handlerOf(box: Mailbox): SignalHandler | null {
    if (box.handler !== null && this.#owner.isCutOff?.(box.handler.scope) === true) {
      box.handler = null;
      if (box.keeper === undefined) this.#handlers -= 1;
      else this.#dissolve(box, box.keeper);
    }
    return box.handler;
  }

  /**
   * Removes the mailbox of an ended scope. Messages that are left go to the next handler of their
   * name.
   */
  #dissolve({ name, kind, buffered }: Mailbox, keeper: Scope): void {
    const box = this.#box(name, kind);
    box.buffered = [...buffered, ...box.buffered].toSorted((one, other) => one.place - other.place);
    this.#boxes.delete(`\u0001${keeper.path}`);
    keeper.end();
    if (buffered.length > 0 && box.handler !== null) void this.#deliverBuffered(box, box.handler);
  }

  #box(name: string, kind: MessageKind = "signal"): Mailbox {
    const key = keyOf(name, kind);
    const known = this.#boxes.get(key);
    if (known !== undefined) return known;
    const box: Mailbox = {
      kind,
      name,
      received: 0,
      inherited: 0,
      buffered: [],
      waits: [],
      lost: 0,
      handler: null,
    };
    this.#boxes.set(key, box);
    return box;
  }

  #count(box: Mailbox): Pick<ReceivedSignal, "number" | "place"> {
    const counted = { number: box.received, place: this.#received };
    box.received += 1;
    this.#received += 1;
    return counted;
  }

  /** Returns the mailbox with the oldest buffered message whose handler may start. */
  #firstBuffered(): Mailbox | undefined {
    return this.#oldest((box) => {
      const handler = this.#handlerOf(box);
      if (handler?.isExclusive !== true) return handler !== null;
      return !this.isLocked && this.#owner.defersExclusive?.(box.keeper !== undefined) !== true;
    });
  }

  #oldest(isWanted: (box: Mailbox) => boolean): Mailbox | undefined {
    let first: Mailbox | undefined;
    for (const box of this.#boxes.values()) {
      const place = box.buffered[0]?.place;
      if (place === undefined || !isWanted(box)) continue;
      if (first === undefined || place < (first.buffered[0]?.place ?? 0)) first = box;
    }
    return first;
  }

  /**
   * Calls the handler with a message, or buffers the message until those ahead of it are through.
   * Returns false if there is no handler.
   */
  #deliverToHandler(box: Mailbox, received: ReceivedSignal): boolean {
    const handler = this.#handlerOf(box);
    if (handler === null) return false;
    if (handler.isExclusive === true) {
      box.buffered.push(copyForBuffer(received));
      this.#deliverInOrder();
      return true;
    }
    // Do not overtake earlier messages, which a newly registered handler is about to receive, or
    // which wait for a decision.
    if (box.buffered.length > 0 || this.decision !== null)
      box.buffered.push(copyForBuffer(received));
    else this.#start(box, handler, received);
    return true;
  }

  async #deliverBuffered(box: Mailbox, handler: SignalHandler): Promise<void> {
    // Let the function reach its next await first, so that it has registered its other handlers and
    // initialized what they use.
    await Promise.resolve();
    if (this.#owner.rules?.ordersEarlyMessages === true || handler.isExclusive === true)
      this.#deliverInOrder();
    else while (box.handler === handler && box.buffered.length > 0) this.#deliverNext(box);
  }

  /**
   * Passes the buffered messages to their handlers, up to an update that must be validated first.
   */
  #deliverInOrder(): void {
    while (this.decision === null) {
      const box = this.#firstBuffered();
      const first = box?.buffered[0];
      if (box === undefined || first === undefined) return;
      const decision =
        first.isUnvalidated === true ? box.handler?.validateLater?.(first) : undefined;
      if (decision === undefined) this.#deliverNext(box);
      else void this.#awaitDecision(box, first, decision);
    }
  }

  /**
   * Waits for the decision on an update, then resumes delivery. The wait counts as a running
   * handler, so that the run cannot end meanwhile.
   */
  async #awaitDecision(box: Mailbox, update: ReceivedSignal, decision: Operation): Promise<void> {
    invariant(this.decision === null, "two updates wait for their validators at the same time");
    this.decision = decision;
    this.#running += 1;
    this.#owner.handlerStarted();
    box.buffered[0] = { ...update, isUnvalidated: false, refusal: await decision.promise };
    this.decision = null;
    this.#running -= 1;
    this.#deliverInOrder();
    this.#owner.decisionConsumed?.();
    this.#owner.handlerEnded();
  }

  #deliverNext(box: Mailbox): void {
    const { handler } = box;
    const received = handler === null ? undefined : box.buffered.shift();
    if (handler !== null && received !== undefined) this.#start(box, handler, received);
    if (box.keeper !== undefined && box.buffered.length === 0) this.#dissolve(box, box.keeper);
  }

  #start({ kind }: Mailbox, handler: SignalHandler, received: ReceivedSignal): void {
    const { name, number, payload } = received;
    const scope = handler.scope.openNumbered(countedAs(kind, name), number);
    this.#running += 1;
    this.#owner.handlerStarted();
    const isExclusive = handler.isExclusive === true;
    invariant(!(isExclusive && this.isLocked), "two exclusive handlers run at the same time");
    if (isExclusive) this.isLocked = this.hasLocked = true;
    void this.#run(scope, () => handler.handle(scope, payload, received), isExclusive);
  }

  /** Calls the handler synchronously; never rejects. */
  async #run(scope: Scope, call: () => unknown, isExclusive: boolean): Promise<void> {
    let failure: { readonly error: unknown } | null = null;
    try {
      await call();
    } catch (error) {
      failure = { error };
    }
    this.scopeEnded(scope);
    scope.end();
    invariant(this.#running > 0, "a handler ends that does not count as running");
    if (isExclusive) {
      invariant(this.isLocked, "an exclusive handler has lost its lock before its end");
      // This call still counts as running, so that the run cannot end between two handlers.
      if (failure !== null) this.#owner.handlerFailed(failure.error, scope);
      this.isLocked = false;
      this.resumeExclusive();
    }
    this.#running -= 1;
    if (failure === null || isExclusive) this.#owner.handlerEnded();
    else this.#owner.handlerFailed(failure.error, scope);
  }
}

/**
 * Returns the key of a mailbox. Names have no control characters, so the prefix keeps an update
 * apart from any signal.
 */
function keyOf(name: string, kind: MessageKind): string {
  return kind === "signal" ? name : `\u0000${name}`;
}

/** Returns the number of messages that handlers and waits have taken from a mailbox. */
function takenFrom({ received, buffered }: Mailbox): number {
  return received - buffered.length;
}

/**
 * Copies the bytes of a message. It may stay buffered for days, and a view would keep the whole
 * underlying buffer in memory.
 */
function copyForBuffer({ payload, requestId, ...received }: ReceivedSignal): ReceivedSignal {
  const id = requestId === undefined ? undefined : ownCopy(requestId);
  return { ...received, payload: ownCopy(payload), requestId: id };
}

/**
 * Returns the oldest wait that code still listens to. Those that lost a race keep their position,
 * because they may be awaited again.
 */
function nextWait(box: Mailbox): Operation | undefined {
  for (; ; box.lost += 1) {
    const wait = box.waits[box.lost];
    if (wait === undefined || hasListener(wait.promise)) return wait;
  }
}
