/**
 * A scope is a named part of a run: it numbers its own operations, has its own random numbers, and
 * is cancelled as a whole. The run itself is the root scope. Each use of a scope's name is an
 * instance, with its own number.
 *
 * Scopes also know which keys the function has created (`hasMade`). That tells a harmless late
 * event, such as the timer of a wait that is already settled, from a divergence. Of an ended scope
 * only its "shape" is stored for this: how many operations it created under each name
 * (`EndedScopes`). So a run's memory does not grow with its history.
 *
 * Invariants: a cancelled scope stays cancelled, and so does every unshielded scope below it,
 * including later ones. Operations that an ended scope left pending can still be cancelled, because
 * a scope checks its ancestors.
 */

import { hash } from "node:crypto";
import { escapeName } from "../../../model/base/operation-key.ts";
import type { AfterFailure } from "../../../model/commands/fields/call-facts.ts";
import { invariant } from "../../../util/base/assert.ts";
import type { SagaCleanUp } from "./clean-up.ts";
import { guardedController, type ListenerFailed } from "./guarded-abort.ts";

interface NewScopeOptions {
  /** One part of the path, as `item#3` or `signal:paid#0`. */
  readonly segment: string;
  readonly isShielded: boolean;
  /**
   * True if the scope has a timeout, so that its timer may occur in the history.
   * @defaultValue false
   */
  readonly isTimed?: boolean;
  /**
   * Makes the scope an `Item`, with this initial `seenThrough`.
   * @defaultValue it belongs to its parent's item
   */
  readonly seenThrough?: number;
  /** See `Scope.afterFailure`. @defaultValue that of its parent */
  readonly afterFailure?: AfterFailure | undefined;
}

/**
 * An item of `ctx.map`, or one call of a handler. Its code cannot catch the errors of other items,
 * so a fork must not take its steps for error handling just because they were called after another
 * item failed.
 */
interface Item {
  /**
   * Seq of the last failure that the item's code can have reacted to. Its calls record this for
   * forks (`CallFacts`).
   */
  seenThrough: number;
  readonly outer: Item | null;
}

/**
 * The instance numbers of the items of one `ctx.map`. They are reserved at the call, so that keys
 * do not depend on when items start.
 */
interface ReservedNumbers {
  readonly base: string;
  next: number;
  /** The first number after the range. */
  readonly end: number;
}

/** Returns the name of the counter for operations of a kind and name, such as `step:charge`. */
export function countedAs(
  kind: "step" | "var" | "signal" | "update" | "promise" | "scope" | "child" | "send" | "condition",
  name: string,
): string {
  return `${kind}:${escapeName(name)}`;
}

/** Matches the handler calls in a scope's path. */
const HANDLER_CALLS = /(?<=^|\/)(?:signal|update):[^/]*\//g;

/** Returns the number of handler calls that enclose a scope. */
export function handlersAround({ path }: Scope): number {
  return path.match(HANDLER_CALLS)?.length ?? 0;
}

/** The part of a path that names an instance of a scope. */
export function scopeSegment(name: string, count: number): string {
  return `${escapeName(name)}#${count}`;
}

/** A part of a run on this node. */
export class Scope {
  /** Path of scope instances, ending with a slash; "" for the run itself. */
  readonly path: string;
  /** The innermost saga that this scope is in, or is the scope of; null if there is none. */
  saga: SagaCleanUp | null;
  /**
   * True if a saga's step succeeded after this scope was cancelled. The scope then throws the
   * cancellation, even if its function returns.
   */
  hasLateResult = false;
  /**
   * The call of `ctx.scope` that has opened this scope, if one has. Its `result` shows whether the
   * scope has lost a race, and is null until that call returns.
   */
  call: {
    readonly name: string;
    readonly turnSeq: number;
    result: Promise<unknown> | null;
  } | null = null;
  /**
   * The innermost `Item` around this scope, if any. A clean-up scope inherits none, because a
   * failure anywhere may have caused it.
   */
  readonly item: Item | null;
  /**
   * Whether a fork keeps or repeats the calls that this scope made after the run's failure. A
   * step's own option overrides it.
   */
  afterFailure: AfterFailure | undefined;
  readonly #parent: Scope | null;
  readonly #segment: string;
  readonly #isShielded: boolean;
  /**
   * True for a shielded scope that was opened inside a cancelled scope or a failed saga. It is
   * taken for clean-up, which is waited for.
   */
  readonly #isCleanUp: boolean;
  readonly #isTimed: boolean;
  readonly #counts = new Map<string, number>();
  /**
   * Counts at the time of cancellation. Later calls are numbered but rejected at once, so an event
   * with their key is a divergence.
   */
  #countsBeforeCancel: ReadonlyMap<string, number> | null = null;
  #hasEnded = false;
  /**
   * True once the scope and all its children have ended, and only its shape remains in the parent.
   */
  #isRemembered = false;
  /** Ended children, by the name in their segments. */
  #ended: Map<string, EndedScopes> | null = null;
  #children: Map<string, Scope> | null = null;
  /**
   * The maps in this scope that have items left to start. An event of such an item is a divergence.
   */
  #reserved: Set<ReservedNumbers> | null = null;
  #variables: Set<string> | null = null;
  #cancelledBy: Error | null = null;
  #controller: AbortController | null = null;
  #random: RunRandom | null = null;

  /** Without arguments, creates the root scope. */
  constructor(parent: Scope | null = null, options?: NewScopeOptions) {
    this.#parent = parent;
    this.#segment = options?.segment ?? "";
    this.#isShielded = options?.isShielded ?? false;
    this.#isCleanUp =
      this.#isShielded &&
      (parent?.cancelledBy !== null || (parent.saga?.refusalIn(parent) ?? null) !== null);
    this.#isTimed = options?.isTimed ?? false;
    this.saga = parent?.saga ?? null;
    const outer = this.#isCleanUp ? null : (parent?.item ?? null);
    const seenThrough = options?.seenThrough;
    this.item = seenThrough === undefined ? outer : { seenThrough, outer };
    this.afterFailure = options?.afterFailure ?? parent?.afterFailure;
    this.path = parent === null ? "" : `${parent.path}${this.#segment}/`;
    if (parent !== null && !this.#isShielded) this.#cancelledBy = parent.cancelledBy;
    if (this.#cancelledBy !== null) this.#countsBeforeCancel = new Map();
  }

  /** Error that calls in this scope reject with; null while it is not cancelled. */
  get cancelledBy(): Error | null {
    if (this.#cancelledBy !== null || this.#parent === null || this.#isShielded) {
      return this.#cancelledBy;
    }
    // Cancellation is not propagated to ended scopes, so ask the parent.
    return this.#parent.cancelledBy;
  }

  /**
   * Returns what protects this scope from a cancellation, between it and `top`. `cleanUp`: an open
   * shielded scope that was opened after the cancellation, or after its saga failed. `shield`: one
   * that was opened before it.
   */
  shieldBelow(top: Scope | null): "cleanUp" | "shield" | null {
    if (this === top || this.#parent === null) return null;
    const isOpen = this.#isShielded && !this.#hasEnded;
    if (isOpen && this.#isCleanUp) return "cleanUp";
    const above = this.#parent.shieldBelow(top);
    return above ?? (isOpen && this.#parent.cancelledBy !== null ? "shield" : null);
  }

  /**
   * True if an open shielded scope lies between this scope and `top`, whether or not anything is
   * cancelled.
   */
  isShieldedFrom(top: Scope): boolean {
    if (this === top || this.#parent === null) return false;
    return (this.#isShielded && !this.#hasEnded) || this.#parent.isShieldedFrom(top);
  }

  /** Returns this scope and those around it, without the root. */
  *chain(): Iterable<Scope> {
    if (this.#parent === null) return;
    yield this;
    yield* this.#parent.chain();
  }

  /** Returns the outermost handler calls that a cancellation of this scope would reach. */
  handlerCalls(): Scope[] {
    if (handlersAround(this) > 0) return [this];
    const children = [...(this.#children?.values() ?? [])];
    return children.flatMap((child) => (child.#isShielded ? [] : child.handlerCalls()));
  }

  /**
   * Called when a saga's step succeeds although this scope is cancelled. Marks the outermost
   * cancelled scope within the saga, so that it throws the cancellation, which the successful step
   * would otherwise hide.
   */
  succeededLate(): void {
    const isInner = this !== this.saga?.scope && !this.#isShielded;
    if (isInner && this.#parent !== null && this.#parent.cancelledBy !== null) {
      this.#parent.succeededLate();
    } else this.hasLateResult = true;
  }

  /**
   * Notes that an operation of this scope has failed at `seq`. The items around it can catch the
   * error, so their later calls may react to it.
   */
  failed(seq: number): void {
    for (let { item } = this; item !== null; item = item.outer) item.seenThrough = seq;
  }

  /**
   * Returns a signal that is aborted when the scope is cancelled. `failed` receives the errors of
   * its listeners.
   */
  abortSignal(failed: ListenerFailed): AbortSignal {
    if (this.#controller === null) {
      this.#controller = guardedController(failed);
      if (this.cancelledBy !== null) this.#controller.abort(this.cancelledBy);
    }
    return this.#controller.signal;
  }

  /**
   * Returns the scope's random generator, seeded by the hexadecimal run id. The id changes in a
   * fork, which uses that of its source while it replays copied events, so that it draws the same
   * numbers.
   */
  randomGenerator(runId: string): RunRandom {
    if (this.#random?.runId !== runId) this.#random = new RunRandom(runId, this.path);
    return this.#random;
  }

  /** Advances the counter `base` by `many` and returns the first of those numbers. */
  count(base: string, many = 1): number {
    if (this.#isRemembered) this.#invalidateShape();
    const first = this.#counts.get(base) ?? 0;
    this.#counts.set(base, first + many);
    return first;
  }

  /** Like `count`, for an operation that is committed although the scope is cancelled. */
  countShielded(base: string): number {
    const number = this.count(base);
    const before = this.#countsBeforeCancel;
    if (before !== null) this.#countsBeforeCancel = new Map(before).set(base, number + 1);
    return number;
  }

  /** Frees the name of a variable that could not be created. */
  removeVariable(name: string): void {
    this.#variables?.delete(name);
  }

  /** Returns false if the scope already has a variable of this name. */
  addVariable(name: string): boolean {
    this.#variables ??= new Set();
    if (this.#variables.has(name)) return false;
    this.#variables.add(name);
    return true;
  }

  open(options: NewScopeOptions): Scope {
    const child = new Scope(this, options);
    this.#children ??= new Map();
    this.#children.set(options.segment, child);
    return child;
  }

  /**
   * Reserves numbers for `many` instances that are opened later. Until then none of their keys
   * counts as created.
   */
  reserve(base: string, many: number): ReservedNumbers {
    const next = this.count(base, many);
    const reserved = { base, next, end: next + many };
    this.#reserved ??= new Set();
    if (many > 0) this.#reserved.add(reserved);
    return reserved;
  }

  /**
   * Returns the enclosing `ctx.map` calls that have items left to start, so that a run's status can
   * show what waits behind a parked step.
   */
  *mapsAround(): Iterable<ReservedNumbers> {
    if (this.#parent === null) return;
    const own = `scope:${this.#segment.slice(0, this.#segment.lastIndexOf("#"))}`;
    for (const reserved of this.#parent.#reserved ?? []) if (reserved.base === own) yield reserved;
    yield* this.#parent.mapsAround();
  }

  /** Opens the next reserved instance. */
  openReserved(reserved: ReservedNumbers, name: string, seenThrough = 0): Scope {
    invariant(reserved.next < reserved.end, "a map opens more items than it has reserved");
    const number = reserved.next;
    reserved.next += 1;
    if (reserved.next === reserved.end) this.#reserved?.delete(reserved);
    return this.open({ segment: scopeSegment(name, number), isShielded: false, seenThrough });
  }

  /**
   * Opens the scope of a handler call, numbered like its message. Its counter ends in "/", to keep
   * it apart from waits for that signal.
   */
  openNumbered(base: string, number: number): Scope {
    if (this.#isRemembered) this.#invalidateShape();
    const counted = `${base}/`;
    this.#counts.set(counted, Math.max(this.#counts.get(counted) ?? 0, number + 1));
    return this.open({ segment: `${base}#${number}`, isShielded: false, seenThrough: 0 });
  }

  /** Returns the key for the result of the update with this number, and counts it as created. */
  answerKey(base: string, number: number): string {
    if (this.#isRemembered) this.#invalidateShape();
    this.#counts.set(base, Math.max(this.#counts.get(base) ?? 0, number + 1));
    return `${this.path}${base}#${number}`;
  }

  /**
   * Returns a scope for an operation that must be committed even after a cancellation. It is
   * shielded, and nothing has to end it.
   */
  unbound(): Scope {
    const scope = new Scope(this, { segment: "", isShielded: true });
    scope.#hasEnded = true;
    return scope;
  }

  /** Ends the scope. Calls on it, and child scopes that are still running, keep working. */
  end(): void {
    this.#hasEnded = true;
    this.#maybeRemember();
  }

  /**
   * Cancels this scope and all unshielded scopes below it. Returns those that were not cancelled
   * before.
   */
  cancel(error: Error): Scope[] {
    const cancelled: Scope[] = [];
    this.#cancel(error, cancelled);
    return cancelled;
  }

  /**
   * Aborts the scope's abort signal. Separate from `cancel`, so that the user's listeners run only
   * after the operations are cancelled.
   */
  abort(): void {
    this.#controller?.abort(this.cancelledBy);
  }

  /**
   * True if the function has created this key, settled or not, so that it may occur in the history.
   * `from` is where the scope's own path ends in the key.
   */
  hasMade(key: string, from = 0): boolean {
    const to = key.indexOf("/", from);
    if (to < 0) return this.#hasMadeOwn(key.slice(from));
    const segment = key.slice(from, to);
    const child = this.#children?.get(segment);
    if (child !== undefined) return child.hasMade(key, to + 1);
    if (this.#isReserved(`scope:${segment}`)) return false;
    return hasMadeIn(endedShape(this.#ended, segment), key, to + 1);
  }

  #cancel(error: Error, cancelled: Scope[]): void {
    if (this.#cancelledBy !== null) return;
    this.#cancelledBy = error;
    this.#countsBeforeCancel = new Map(this.#counts);
    cancelled.push(this);
    if (this.#children === null) return;
    for (const child of this.#children.values()) {
      if (!child.#isShielded) child.#cancel(error, cancelled);
    }
  }

  #hasMadeOwn(numbered: string): boolean {
    // The only history event with a scope's own key is its timer.
    if (numbered.startsWith("scope:")) {
      const segment = numbered.slice("scope:".length);
      const child = this.#children?.get(segment);
      return child === undefined ? wasTimed(endedShape(this.#ended, segment)) : child.#isTimed;
    }
    return isCounted(this.#countsBeforeCancel ?? this.#counts, numbered);
  }

  #endedOf(name: string): EndedScopes {
    this.#ended ??= new Map();
    return this.#ended.getOrInsertComputed(name, () => new EndedScopes());
  }

  #maybeRemember(): void {
    const parent = this.#parent;
    if (parent === null || !this.#hasEnded || this.#isRemembered) return;
    if (this.#children !== null && this.#children.size > 0) return;
    this.#isRemembered = true;
    parent.#children?.delete(this.#segment);
    // The parent has already been reduced to a shape, which other instances may share, so this
    // scope cannot be added to it.
    if (parent.#isRemembered) return;
    const at = this.#segment.lastIndexOf("#");
    parent.#endedOf(this.#segment.slice(0, at)).add(Number(this.#segment.slice(at + 1)), {
      counts: this.#counts,
      countsBeforeCancel: this.#countsBeforeCancel,
      isTimed: this.#isTimed,
      ended: this.#ended,
    });
    parent.#maybeRemember();
  }

  /**
   * Called when an ended scope is used again: its stored shape is no longer valid. Its parent may
   * have ended too.
   */
  #invalidateShape(): void {
    const parent = this.#parent;
    if (parent === null) return;
    if (parent.#isRemembered) parent.#invalidateShape();
    else parent.#endedOf(this.#segment.slice(0, this.#segment.lastIndexOf("#"))).forget();
  }

  #isReserved(numbered: string): boolean {
    const at = numbered.lastIndexOf("#");
    const number = Number(numbered.slice(at + 1));
    for (const { base, next, end } of this.#reserved ?? []) {
      if (numbered.slice(0, at) === base && number >= next && number < end) return true;
    }
    return false;
  }
}

/** The keys created in an ended scope. It never changes. */
interface ScopeShape {
  readonly counts: ReadonlyMap<string, number>;
  /**
   * Counts at the time of cancellation; later calls have no events. Null if it was not cancelled.
   */
  readonly countsBeforeCancel: ReadonlyMap<string, number> | null;
  /** True if the scope had a timeout, so that its timer may occur in the history. */
  readonly isTimed: boolean;
  /** Ended children by name. An instance that was counted but is missing here may still start. */
  readonly ended: ReadonlyMap<string, EndedScopes> | null;
}

/**
 * The shape of an instance; null if it has not ended. "unknown" if the shape was dropped, in which
 * case any key in it is accepted.
 */
type EndedShape = ScopeShape | "unknown" | null;

/** A range of adjacent instances with the same shape. */
interface ShapeRange {
  from: number;
  /** The last instance number in the range. */
  to: number;
  readonly shape: ScopeShape;
  readonly size: number;
}

/**
 * Maximum number of names and counts in one EndedScopes, nested ones included. It bounds the memory
 * of a loop whose rounds differ.
 */
const SIZE_MAX = 256;

/**
 * EndedScopes records which keys were created in the ended scope instances of one name. An event
 * with any other key in them comes from different code.
 *
 * Adjacent instances with the same shape share one record, so a loop costs as much memory as one
 * iteration. If shapes differ, a size limit applies: beyond it the lowest numbers are dropped, and
 * their shape is "unknown".
 */
export class EndedScopes {
  /** Sorted by instance number, without overlaps. */
  #ranges: ShapeRange[] = [];
  #unknownBelow = 0;
  #size = 0;

  /** Number of stored names and counts. */
  get size(): number {
    return this.#size;
  }

  /**
   * Records the shape of an ended instance, merging it with its neighbours if theirs is the same.
   */
  add(number: number, shape: ScopeShape): void {
    if (number < this.#unknownBelow) return;
    const at = this.#firstAfter(number);
    const [before, after] = [this.#ranges[at - 1], this.#ranges[at]];
    invariant(before === undefined || before.to < number, `scope instance ${number} ended twice`);
    if (before?.to === number - 1 && isSame(before.shape, shape)) before.to = number;
    else if (after?.from === number + 1 && isSame(after.shape, shape)) after.from = number;
    else {
      const range = { from: number, to: number, shape, size: sizeOf(shape) };
      this.#ranges.splice(at, 0, range);
      this.#size += range.size;
      this.#forgetLowest();
      return;
    }
    if (before === undefined || after === undefined) return;
    if (before.to < after.from - 1 || !isSame(before.shape, after.shape)) return;
    before.to = after.to;
    this.#ranges.splice(at, 1);
    this.#size -= after.size;
  }

  /**
   * Makes all shapes unknown. Called when an ended instance creates another operation, which its
   * shared shape cannot reflect.
   */
  forget(): void {
    this.#ranges = [];
    this.#unknownBelow = Infinity;
    this.#size = 0;
  }

  shapeOf(number: number): EndedShape {
    if (number < this.#unknownBelow) return "unknown";
    const range = this.#ranges[this.#firstAfter(number) - 1];
    return range === undefined || range.to < number ? null : range.shape;
  }

  /** True if both have the same shapes for the same instances. */
  isSame(other: EndedScopes): boolean {
    const [own, theirs] = [this.#ranges, other.#ranges];
    if (this.#unknownBelow !== other.#unknownBelow || own.length !== theirs.length) return false;
    return own.every(({ from, to, shape }, at) => {
      const their = theirs[at];
      return their?.from === from && their.to === to && isSame(shape, their.shape);
    });
  }

  /** Searches from the end, because instances usually end in order. */
  #firstAfter(number: number): number {
    let at = this.#ranges.length;
    while (at > 0 && (this.#ranges[at - 1]?.from ?? 0) > number) at -= 1;
    return at;
  }

  #forgetLowest(): void {
    while (this.#size > SIZE_MAX) {
      const lowest = this.#ranges.shift();
      invariant(lowest !== undefined, "size is over the limit, but no range is stored");
      this.#unknownBelow = lowest.to + 1;
      this.#size -= lowest.size;
    }
  }
}

/**
 * True if an ended scope created this key, or its shape is unknown. `from` is where the scope's
 * path ends in the key.
 */
function hasMadeIn(ended: EndedShape, key: string, from: number): boolean {
  if (ended === null || ended === "unknown") return ended === "unknown";
  const to = key.indexOf("/", from);
  const own = key.slice(from, to < 0 ? undefined : to);
  if (to >= 0) return hasMadeIn(insideOf(ended, own), key, to + 1);
  if (own.startsWith("scope:")) return wasTimed(insideOf(ended, own.slice("scope:".length)));
  return isCounted(ended.countsBeforeCancel ?? ended.counts, own);
}

/** True when the timer of this scope may have fired. */
function wasTimed(ended: EndedShape): boolean {
  return ended === "unknown" || (ended?.isTimed ?? false);
}

/** Returns the shape of the instance with this segment. */
function endedShape(ended: ReadonlyMap<string, EndedScopes> | null, segment: string): EndedShape {
  const at = segment.lastIndexOf("#");
  const scopes = ended?.get(segment.slice(0, at));
  return scopes === undefined ? null : scopes.shapeOf(Number(segment.slice(at + 1)));
}

/**
 * True if a number was assigned. `numbered` is a counter name with a number, such as
 * `step:charge#0`.
 */
function isCounted(counts: ReadonlyMap<string, number>, numbered: string): boolean {
  const at = numbered.lastIndexOf("#");
  const count = counts.get(numbered.slice(0, at));
  return count !== undefined && Number(numbered.slice(at + 1)) < count;
}

function insideOf({ ended, counts }: ScopeShape, segment: string): EndedShape {
  const found = endedShape(ended, segment);
  if (found !== null) return found;
  const at = segment.lastIndexOf("#");
  // Handler calls have their own counter, with a trailing slash (see `openNumbered`).
  const isHandler = segment.includes(":");
  const numbered = isHandler ? `${segment.slice(0, at)}/${segment.slice(at)}` : `scope:${segment}`;
  return isCounted(counts, numbered) ? "unknown" : null;
}

function sizeOf({ counts, countsBeforeCancel, ended }: ScopeShape): number {
  let size = 1 + counts.size + (countsBeforeCancel?.size ?? 0);
  for (const scopes of ended?.values() ?? []) size += 1 + scopes.size;
  return size;
}

function isSame(one: ScopeShape, other: ScopeShape): boolean {
  return (
    one.isTimed === other.isTimed &&
    hasSame(one.counts, other.counts, Object.is) &&
    hasSame(one.countsBeforeCancel, other.countsBeforeCancel, Object.is) &&
    hasSame(one.ended, other.ended, (own, theirs) => own.isSame(theirs))
  );
}

function hasSame<V>(
  one: ReadonlyMap<string, V> | null,
  other: ReadonlyMap<string, V> | null,
  isEqual: (own: V, theirs: V) => boolean,
): boolean {
  if (one === null || other === null) return one === other;
  if (one.size !== other.size) return false;
  for (const [name, own] of one) {
    const theirs = other.get(name);
    if (theirs === undefined || !isEqual(own, theirs)) return false;
  }
  return true;
}

const BLOCK_BYTES = 32;

/**
 * Random numbers of one scope of a run: the same on every node and in every replay, different in
 * every run. A hash in counter mode over run id and scope; the seed has 128 bits, so that UUIDs of
 * many runs do not collide.
 */
export class RunRandom {
  readonly runId: string;
  readonly #seed: string;
  #block: Buffer = Buffer.alloc(0);
  #used = 0;
  #blocks = 0;

  /** `runId` in hexadecimal; `scope` is the path of scope instances, "" for the run itself. */
  constructor(runId: string, scope: string) {
    this.runId = runId;
    this.#seed = `raftwork dice ${runId} ${scope} `;
  }

  /** A number in [0, 1) with 53 random bits. */
  random(): number {
    const bytes = this.#take(8);
    const high = bytes.readUInt32BE(0) >>> 5;
    const low = bytes.readUInt32BE(4) >>> 6;
    return (high * 0x4000000 + low) / 0x20000000000000;
  }

  /** A version 4 UUID. */
  uuid(): string {
    const bytes = Buffer.from(this.#take(16));
    bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | 0x40, 6);
    bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8);
    const hex = bytes.toString("hex");
    return [
      hex.slice(0, 8),
      hex.slice(8, 12),
      hex.slice(12, 16),
      hex.slice(16, 20),
      hex.slice(20),
    ].join("-");
  }

  #take(count: number): Buffer {
    if (this.#used + count > this.#block.length) {
      this.#block = hash("sha256", `${this.#seed}${this.#blocks}`, "buffer");
      this.#blocks += 1;
      this.#used = 0;
    }
    const taken = this.#block.subarray(this.#used, this.#used + count);
    // A block of 32 bytes holds numbers (8 bytes) and UUIDs (16). A remainder that is too short is
    // skipped.
    this.#used = Math.min(this.#used + count, BLOCK_BYTES);
    return taken;
  }
}
