/**
 * Scope is a named part of a run: it numbers its own operations, has dice of its own, and is cancelled as a whole. The run itself
 * is the scope without a parent.
 *
 * Invariant: a cancelled scope stays cancelled, and so does every scope below it that is not shielded, those that come later too.
 * Of a scope that has ended only what it has made is kept (ended-scopes.ts), so a run's memory does not grow with its history; what it has
 * left pending is cancelled all the same, because a scope asks those around it.
 */

import { hash } from "node:crypto";
import { escapeName, operationKey } from "../../model/operation-key.ts";
import { invariant } from "../../util/assert.ts";
import { guardedController, type ListenerFailed } from "./guarded-abort.ts";

/** How a scope is made. */
interface ScopeMaking {
  /** One part of the path, as `item#3` or `signal:paid#0`. */
  readonly segment: string;
  readonly isShielded: boolean;
  /** It has a timeout. @defaultValue false */
  readonly isTimed?: boolean;
}

/** Numbers of scope instances that are counted, and opened one after the other. */
interface ReservedNumbers {
  readonly base: string;
  /** The next one to be opened. */
  next: number;
  /** Behind the last one. */
  readonly end: number;
}

/** Says which operations of a kind and name are counted together, as `step:charge`. */
export function countedAs(
  kind: "step" | "var" | "signal" | "update" | "promise" | "scope" | "child" | "send",
  name: string,
): string {
  return operationKey("", { kind, name, count: null });
}

/** In the path of a scope: the calls of handlers that it is in. */
const HANDLER_CALLS = /(?<=^|\/)(?:signal|update):[^/]*\//g;

/** How many calls of handlers a scope is in. */
export function handlersAround({ path }: Scope): number {
  return path.match(HANDLER_CALLS)?.length ?? 0;
}

/** The part of a path that names an instance of a scope. */
export function scopeSegment(name: string, count: number): string {
  return `${escapeName(name)}#${count}`;
}

/** A part of a run on this node. */
export class Scope {
  /** Of scope instances, ending with a slash; "" for the run itself. */
  readonly path: string;
  readonly #parent: Scope | null;
  readonly #segment: string;
  readonly #isShielded: boolean;
  readonly #isTimed: boolean;
  readonly #counts = new Map<string, number>();
  /** Those when it was cancelled: what is called later has a number, and no events. */
  #countsBeforeCancel: ReadonlyMap<string, number> | null = null;
  #hasEnded = false;
  /** It has left its parent, with all in it, and what it has made is remembered there. */
  #isRemembered = false;
  /** By the name in their segments. */
  #ended: Map<string, EndedScopes> | null = null;
  #children: Map<string, Scope> | null = null;
  /** Those with instances that are not opened yet. */
  #reserved: Set<ReservedNumbers> | null = null;
  #variables: Set<string> | null = null;
  #cancelledBy: Error | null = null;
  #controller: AbortController | null = null;
  #dice: RunRandom | null = null;

  /** The scope of the run itself without arguments. */
  constructor(parent: Scope | null = null, making?: ScopeMaking) {
    this.#parent = parent;
    this.#segment = making?.segment ?? "";
    this.#isShielded = making?.isShielded ?? false;
    this.#isTimed = making?.isTimed ?? false;
    this.path = parent === null ? "" : `${parent.path}${this.#segment}/`;
    if (parent !== null && !this.#isShielded) this.#cancelledBy = parent.cancelledBy;
    if (this.#cancelledBy !== null) this.#countsBeforeCancel = new Map();
  }

  /** What calls in this scope reject with; null while it is not cancelled. */
  get cancelledBy(): Error | null {
    if (this.#cancelledBy !== null || this.#parent === null || this.#isShielded) {
      return this.#cancelledBy;
    }
    // Nobody tells a scope that has ended.
    return this.#parent.cancelledBy;
  }

  /** Aborted when the scope is cancelled. `failed` is told of listeners that throw. */
  abortSignal(failed: ListenerFailed): AbortSignal {
    if (this.#controller === null) {
      this.#controller = guardedController(failed);
      if (this.cancelledBy !== null) this.#controller.abort(this.cancelledBy);
    }
    return this.#controller.signal;
  }

  /** Dice of this scope; the run id in hexadecimal seeds them. Another id than before means new ones. */
  dice(runId: string): RunRandom {
    if (this.#dice?.runId !== runId) this.#dice = new RunRandom(runId, this.path);
    return this.#dice;
  }

  /** Numbers `many` operations that are counted together; gives the first number. */
  count(base: string, many = 1): number {
    if (this.#isRemembered) this.#goesOn();
    const first = this.#counts.get(base) ?? 0;
    this.#counts.set(base, first + many);
    return first;
  }

  /** False when the scope has a variable of this name already. */
  addVariable(name: string): boolean {
    this.#variables ??= new Set();
    if (this.#variables.has(name)) return false;
    this.#variables.add(name);
    return true;
  }

  /** Opens a scope in this one. */
  open(making: ScopeMaking): Scope {
    const child = new Scope(this, making);
    this.#children ??= new Map();
    this.#children.set(making.segment, child);
    return child;
  }

  /** Numbers `many` instances that are opened later: until then the function has made nothing in them. */
  reserve(base: string, many: number): ReservedNumbers {
    const next = this.count(base, many);
    const reserved = { base, next, end: next + many };
    this.#reserved ??= new Set();
    if (many > 0) this.#reserved.add(reserved);
    return reserved;
  }

  /** Opens the next of these. */
  openReserved(reserved: ReservedNumbers, name: string): Scope {
    const number = reserved.next;
    reserved.next += 1;
    if (reserved.next === reserved.end) this.#reserved?.delete(reserved);
    return this.open({ segment: scopeSegment(name, number), isShielded: false });
  }

  /** Opens the scope of a handler: the instances of `base` up to `number` count as opened. */
  openNumbered(base: string, number: number): Scope {
    if (this.#isRemembered) this.#goesOn();
    const counted = `${base}/`;
    this.#counts.set(counted, Math.max(this.#counts.get(counted) ?? 0, number + 1));
    return this.open({ segment: `${base}#${number}`, isShielded: false });
  }

  /** The key of the answer to the update whose handler had this number: it counts as made. */
  answerKey(base: string, number: number): string {
    if (this.#isRemembered) this.#goesOn();
    this.#counts.set(base, Math.max(this.#counts.get(base) ?? 0, number + 1));
    return `${this.path}${base}#${number}`;
  }

  /** A scope beside this one's that nothing cancels. */
  unbound(): Scope {
    return new Scope(this, { segment: "", isShielded: true });
  }

  /** The scope has done its work. Its calls still work, and so do the scopes in it that go on. */
  end(): void {
    this.#hasEnded = true;
    this.#maybeRemember();
  }

  /** Cancels this scope and all below that are not shielded; gives those that were not cancelled before. */
  cancel(error: Error): Scope[] {
    const cancelled: Scope[] = [];
    this.#cancel(error, cancelled);
    return cancelled;
  }

  /** Tells the listeners of the abort signal. */
  abort(): void {
    this.#controller?.abort(this.cancelledBy);
  }

  /**
   * True when the function has made this key, whether or not it is settled, such that the history can name it. `from` is where the
   * scope's own path ends in the key.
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
    // Of a scope itself the history has its timer only.
    if (numbered.startsWith("scope:")) {
      const segment = numbered.slice("scope:".length);
      const child = this.#children?.get(segment);
      return child === undefined ? wasTimed(endedShape(this.#ended, segment)) : child.#isTimed;
    }
    return isCounted(this.#countsBeforeCancel ?? this.#counts, numbered);
  }

  #endedOf(name: string): EndedScopes {
    this.#ended ??= new Map();
    const known = this.#ended.get(name);
    if (known !== undefined) return known;
    const ended = new EndedScopes();
    this.#ended.set(name, ended);
    return ended;
  }

  #maybeRemember(): void {
    const parent = this.#parent;
    if (parent === null || !this.#hasEnded || this.#isRemembered) return;
    if (this.#children !== null && this.#children.size > 0) return;
    this.#isRemembered = true;
    parent.#children?.delete(this.#segment);
    // What is remembered of the parent may be what is remembered of others like it.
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

  /** It is used although it has ended; what holds it has perhaps ended, too. */
  #goesOn(): void {
    const parent = this.#parent;
    if (parent === null) return;
    if (parent.#isRemembered) parent.#goesOn();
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

// EndedScopes remembers what was made in the scope instances of one name that have ended: an event of anything else in them is of
// other code.
//
// Instances side by side that have made the same are remembered as one, so a loop costs as much memory as one of its rounds. Where they
// differ there is a limit: beyond it the lowest numbers are forgotten, and whatever is asked of these is unknown.

/** What was made in a scope. It has ended: nothing here changes any more. */
interface ScopeShape {
  /** Numbers given, by what is counted together. */
  readonly counts: ReadonlyMap<string, number>;
  /** The same when the scope was cancelled: what came later has no events. Null when it was not. */
  readonly countsBeforeCancel: ReadonlyMap<string, number> | null;
  /** The scope had a timeout. */
  readonly isTimed: boolean;
  /** By name; an instance that was counted and is not here may still begin. */
  readonly ended: ReadonlyMap<string, EndedScopes> | null;
}

/** What is remembered of an instance; null when it has not ended. */
type EndedShape = ScopeShape | "unknown" | null;

/** Instances side by side that have made the same. */
interface Stretch {
  from: number;
  /** The last one. */
  to: number;
  readonly shape: ScopeShape;
  readonly size: number;
}

/** Names and counts remembered, those of scopes inside included. */
const SIZE_MAX = 256;

/** The instances of one name in one scope. */
export class EndedScopes {
  /** In order of numbers. */
  #stretches: Stretch[] = [];
  #unknownBelow = 0;
  #size = 0;

  /** Names and counts that are remembered. */
  get size(): number {
    return this.#size;
  }

  /** An instance has ended. */
  add(number: number, shape: ScopeShape): void {
    if (number < this.#unknownBelow) return;
    const at = this.#firstBehind(number);
    const [before, behind] = [this.#stretches[at - 1], this.#stretches[at]];
    invariant(before === undefined || before.to < number, `scope instance ${number} ended twice`);
    if (before?.to === number - 1 && isSame(before.shape, shape)) before.to = number;
    else if (behind?.from === number + 1 && isSame(behind.shape, shape)) behind.from = number;
    else {
      const stretch = { from: number, to: number, shape, size: sizeOf(shape) };
      this.#stretches.splice(at, 0, stretch);
      this.#size += stretch.size;
      this.#forgetLowest();
      return;
    }
    if (before === undefined || behind === undefined) return;
    if (before.to < behind.from - 1 || !isSame(before.shape, behind.shape)) return;
    before.to = behind.to;
    this.#stretches.splice(at, 1);
    this.#size -= behind.size;
  }

  /** An instance makes something although it has ended: nothing is known of any. */
  forget(): void {
    this.#stretches = [];
    this.#unknownBelow = Infinity;
    this.#size = 0;
  }

  /** What is remembered of an instance. */
  shapeOf(number: number): EndedShape {
    if (number < this.#unknownBelow) return "unknown";
    const stretch = this.#stretches[this.#firstBehind(number) - 1];
    return stretch === undefined || stretch.to < number ? null : stretch.shape;
  }

  /** True when both remember the same of the same instances. */
  isSame(other: EndedScopes): boolean {
    const [own, theirs] = [this.#stretches, other.#stretches];
    if (this.#unknownBelow !== other.#unknownBelow || own.length !== theirs.length) return false;
    return own.every(({ from, to, shape }, at) => {
      const their = theirs[at];
      return their?.from === from && their.to === to && isSame(shape, their.shape);
    });
  }

  /** From the end: that is where they end, as a rule. */
  #firstBehind(number: number): number {
    let at = this.#stretches.length;
    while (at > 0 && (this.#stretches[at - 1]?.from ?? 0) > number) at -= 1;
    return at;
  }

  #forgetLowest(): void {
    while (this.#size > SIZE_MAX) {
      const lowest = this.#stretches.shift();
      invariant(lowest !== undefined, "nothing is remembered, and too much");
      this.#unknownBelow = lowest.to + 1;
      this.#size -= lowest.size;
    }
  }
}

/** True when this key, or one that is not remembered, was made in a scope that has ended. `from` is where its path ends. */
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

/** Of an instance by its segment. */
function endedShape(ended: ReadonlyMap<string, EndedScopes> | null, segment: string): EndedShape {
  const at = segment.lastIndexOf("#");
  const scopes = ended?.get(segment.slice(0, at));
  return scopes === undefined ? null : scopes.shapeOf(Number(segment.slice(at + 1)));
}

/** True when a number was given. `numbered` is what is counted together, and the number, as `step:charge#0`. */
function isCounted(counts: ReadonlyMap<string, number>, numbered: string): boolean {
  const at = numbered.lastIndexOf("#");
  const count = counts.get(numbered.slice(0, at));
  return count !== undefined && Number(numbered.slice(at + 1)) < count;
}

function insideOf({ ended, counts }: ScopeShape, segment: string): EndedShape {
  const found = endedShape(ended, segment);
  if (found !== null) return found;
  const at = segment.lastIndexOf("#");
  // A handler's instances are counted apart from the waits for its signal.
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

// Dice of a run: the same numbers on every node and in every replay, others in every run.
//
// A hash in counter mode over run id and scope: 128 bits of seed, so that UUIDs of many runs do not collide.

const BLOCK_BYTES = 32;

/** Dice of one scope of one run. */
export class RunRandom {
  /** The run id that seeds them. */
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
    // A block of 32 bytes holds numbers of 8 and UUIDs of 16; a rest that is too short is left.
    this.#used = Math.min(this.#used + count, BLOCK_BYTES);
    return taken;
  }
}
