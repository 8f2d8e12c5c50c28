/**
 * Keeps the reads of a variable from changing each other, at a cost that does not grow with the value.
 *
 * A value is decoded once, into a "template". Plain data in it is frozen, and all reads share it. What cannot be frozen, such as a date,
 * is wrapped in `Unshared`, and so are the arrays and objects around it. No reader gets those, only copies.
 */
import { inspect, types } from "node:util";
import { countParts, deepCopy, isContainer } from "../../../model/values/deep-copy.ts";
import { findType } from "../../../model/values/value-types.ts";
import { itemsOf } from "../../../util/assignments.ts";
import { type Container, EAGER_SIZE_MAX, lazyCopy, shallowCopy } from "../../../util/lazy-copy.ts";

/** A part of a template that each read copies. */
class Unshared {
  readonly source: Container;
  /** Keys of the unshared parts of an array or object. Null for anything else. */
  readonly keys: (string | number)[] | null;
  /** Number of fields and items that a copy takes. */
  size: number;
  /** The function's copy of a date. */
  shared: Date | undefined;
  /** The form with getters that an item of a list has. */
  sealed: object | undefined;

  constructor(source: object, keys: (string | number)[] | null, size: number) {
    this.source = source as Container;
    this.keys = keys;
    this.size = size;
  }

  /** Adds an item to an array. */
  push(item: unknown): void {
    if (Array.isArray(this.source)) this.count(this.source.push(item) - 1, item);
  }

  /** Counts a part of an array or object. */
  count(key: string | number, part: unknown): void {
    this.size += part instanceof Unshared ? part.size : 1;
    if (part instanceof Unshared) this.keys?.push(key);
  }
}

/** Turns a value from `decodeWithoutTypes` into a template, in place. */
export function templateOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (!isContainer(value)) return new Unshared(value, null, countParts(value, EAGER_SIZE_MAX));
  const whole = new Unshared(value, [], 1);
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value))
    whole.count(key, (value[key] = templateOf(value[key])));
  return whole.keys?.length === 0 ? Object.freeze(value) : whole;
}

/** Returns the templates of the items, if this is the template of an array. */
export function itemsIn(template: unknown): readonly unknown[] | null {
  const source = template instanceof Unshared ? template.source : template;
  return Array.isArray(source) ? source : null;
}

/** Returns a frozen copy of the value of a template. */
export function read(
  template: unknown,
  isLazy: boolean,
  readPart: (part: unknown) => unknown = isLazy ? readLazily : readAll,
): unknown {
  if (!(template instanceof Unshared)) return template;
  const { source, keys, size } = template;
  if (keys === null) return deepCopy(source);
  if (isLazy && size > EAGER_SIZE_MAX) return lazyCopy(source, readPart, true);
  const copy = shallowCopy(source);
  for (const key of keys) copy[key] = readPart(copy[key]);
  return Object.freeze(copy);
}

const readLazily = (template: unknown): unknown => read(template, true);
const readAll = (template: unknown): unknown => read(template, false);

function isDate(template: unknown): template is Unshared {
  return template instanceof Unshared && types.isDate(template.source);
}

/** The copies of dates that one query or step has, by their templates. */
type Dates = Map<Unshared, Date>;

/** Returns a reader's copy of a date, or a new one if it has none or has changed it. Without `dates`, the reader is the function. */
function dateOf(template: Unshared, dates: Dates | null): Date {
  const time = (template.source as unknown as Date).getTime();
  const copy = dates === null ? template.shared : dates.get(template);
  if (copy?.getTime() === time) return copy;
  const date = new Date(time);
  if (dates === null) template.shared = date;
  else dates.set(template, date);
  return date;
}

/** True if dates are the only unshared parts of a template. */
function hasOnlyDates({ source, keys }: Unshared): boolean {
  return keys?.every((key) => hasOnlyDates(source[key] as Unshared)) ?? types.isDate(source);
}

/** Makes `console.log` show dates instead of their getters. */
const INSPECTION = {
  value(this: object): object {
    return shallowCopy(this);
  },
};

/** The code that reads a variable. */
export interface Readers {
  /** Returns true in the function, its handlers and its conditions; false in a step or a query. */
  readonly isInTurn: () => boolean;
  /** Identifies the running call of a query or validator. Returns null in other code. */
  readonly queryNumber: () => number | null;
  /** Returns an object that stands for the running step. */
  readonly step: () => object;
  /** Called when a reader changes a date, and then reads it from the same item of a list again. */
  readonly lostChange: () => void;
}

/**
 * The template of a list that grows. All reads share its items, also those with dates, because code scans such a list after each append
 * and compares the items of different reads. So each date in an item is a getter. The function gets the same date each time, so that it
 * can compare dates too. So does each query and each step, but none gets those of another reader.
 */
export class ListTemplate {
  readonly #items = new Unshared([], [], 1);
  readonly #readers: Readers;
  /** True if some item is itself a date. */
  #hasDates = false;
  /** The result of all reads while every item is shared. */
  #frozen: unknown = null;
  #reads = 0;
  /** The dates of the latest query. */
  #query: { readonly number: number; readonly dates: Dates } | null = null;
  #steps: WeakMap<object, Dates> | null = null;

  constructor(readers: Readers) {
    this.#readers = readers;
  }

  /** Adds the items of a template. It has none if the assignment that made the variable a list was refused. */
  append(template: unknown): void {
    for (const item of itemsIn(template) ?? []) {
      const isSealed = item instanceof Unshared && item.keys !== null && hasOnlyDates(item);
      this.#items.push(isSealed ? (item.sealed ??= this.#sealed(item)) : item);
      this.#hasDates ||= isDate(item);
    }
    this.#frozen = null;
  }

  /** Returns a frozen copy. */
  read(isLazy: boolean): unknown {
    this.#reads += 1;
    if (this.#hasDates) {
      const dates = this.#readerDates();
      // Not lazy for the function, or a query that looks at its copy would decide which dates that has.
      const isLazyCopy = isLazy && dates !== null;
      return read(this.#items, isLazyCopy, (item) =>
        isDate(item) ? dateOf(item, dates) : read(item, isLazyCopy),
      );
    }
    return this.#items.keys?.length
      ? read(this.#items, isLazy)
      : (this.#frozen ??= readAll(this.#items));
  }

  /** Returns the dates of the running query or step; null in the function, whose dates are in the templates. */
  #readerDates(): Dates | null {
    if (this.#readers.isInTurn()) return null;
    const number = this.#readers.queryNumber();
    if (number !== null) {
      if (this.#query?.number !== number) this.#query = { number, dates: new Map() };
      return this.#query.dates;
    }
    const step = this.#readers.step();
    const dates: Dates = (this.#steps ??= new WeakMap()).get(step) ?? new Map();
    this.#steps.set(step, dates);
    return dates;
  }

  #sealed({ source, keys }: Unshared): object {
    const copy = shallowCopy(source);
    for (const key of keys ?? []) {
      const part = source[key] as Unshared;
      if (part.keys !== null) copy[key] = this.#sealed(part);
      else Object.defineProperty(copy, key, { get: this.#getterOf(part) });
    }
    return Object.freeze(Object.defineProperty(copy, inspect.custom, INSPECTION));
  }

  #getterOf(template: Unshared): () => Date {
    const time = Number(template.source);
    // Two dates, because `item.at.setDate(item.at.getDate() + 1)` changes the one before the last.
    let last: Date | null = null;
    let previous: Date | null = null;
    let reads = 0;
    return () => {
      if (reads !== this.#reads) last = previous = null;
      if ((last?.getTime() ?? time) !== time || (previous?.getTime() ?? time) !== time)
        this.#readers.lostChange();
      reads = this.#reads;
      previous = last;
      return (last = dateOf(template, this.#readerDates()));
    };
  }
}

/** First byte of a plain JSON payload, whose decoded value can be frozen completely. */
const PLAIN_JSON = 0;

/** An assignment or append, as `OlderReads` sees it. */
export interface OlderPart {
  readonly payload: Uint8Array | null;
  /** A frozen copy. Dates cannot be frozen, so their times show whether the function has changed one. */
  frozen?: { value: unknown; dates: { date: Date; time: number }[] } | undefined;
}

/** The reads of the function without the rule `sharesVariableReads`. Histories depend on exactly which of their objects are identical. */
export class OlderReads<Part extends OlderPart> {
  readonly #decode: (part: Part) => unknown;
  /** The last list of several parts, if it is frozen completely. */
  #list: readonly unknown[] | null = null;

  constructor(decode: (part: Part) => unknown) {
    this.#decode = decode;
  }

  /** Called when an assignment is made, committed or reverted. */
  changed(part: Part | null): void {
    if (part !== null) part.frozen = undefined;
    this.#list = null;
  }

  read(parts: readonly Part[]): unknown {
    const [first] = parts;
    if (first !== undefined && parts.length === 1)
      return first.payload?.[0] === PLAIN_JSON
        ? this.#readPart(first)
        : deepFreeze(this.#decode(first), []);
    if (this.#list !== null) return this.#list;
    const list: unknown[] = [];
    for (const part of parts) for (const item of itemsOf(this.#readPart(part))) list.push(item);
    if (parts.every((part) => part.frozen?.dates.length === 0)) this.#list = list;
    return Object.freeze(list);
  }

  #readPart(part: Part): unknown {
    const copy = part.frozen;
    if (copy?.dates.every(({ date, time }) => date.getTime() === time)) return copy.value;
    const mutable: object[] = [];
    const value = deepFreeze(this.#decode(part), mutable);
    const dates = mutable.filter(types.isDate).map((date) => ({ date, time: date.getTime() }));
    if (dates.length === mutable.length) part.frozen = { value, dates };
    return value;
  }
}

/** Freezes a decoded value, and adds the objects that can still be changed to `mutable`. */
function deepFreeze(value: unknown, mutable: object[]): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (!isContainer(value)) mutable.push(value);
  // Object.freeze refuses views that have elements.
  if (ArrayBuffer.isView(value)) return value;
  // Instances of registered classes are not frozen, because their methods may write to their fields.
  if (findType(value) !== undefined) return value;
  for (const part of Object.values(value)) deepFreeze(part, mutable);
  return Object.freeze(value);
}
