/**
 * Keeps the reads of a variable from changing each other, at a cost that does not grow with the value.
 *
 * A value is decoded once, into a "template". Plain data in it is frozen, and all reads share it. What cannot be frozen, such as a date,
 * is wrapped in `Unshared`, and so are the arrays and objects around it. No reader gets those, only copies.
 */
import { inspect, types } from "node:util";
import { countParts, deepCopy, isContainer } from "../../../model/values/deep-copy.ts";
import { type Container, EAGER_SIZE_MAX, lazyCopy, shallowCopy } from "../../../util/lazy-copy.ts";

/** A part of a template that each read copies. */
class Unshared {
  readonly source: Container;
  /** Keys of the unshared parts of an array or object. Null for anything else. */
  readonly keys: (string | number)[] | null;
  /** Number of fields and items that a copy takes. */
  size: number;
  /** The last result of `readShared`. */
  shared: unknown;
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

/** Returns the same copy each time, as long as it is known to be unchanged. */
function readShared(template: unknown): unknown {
  if (!(template instanceof Unshared)) return template;
  if (template.shared === undefined || !isUnchanged(template, template.shared))
    template.shared = readAll(template);
  return template.shared;
}

function isUnchanged({ source, keys }: Unshared, copy: unknown): boolean {
  if (keys === null) return types.isDate(source) && source.getTime() === (copy as Date).getTime();
  return keys.every((key) => isUnchanged(source[key] as Unshared, (copy as Container)[key]));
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

/**
 * The template of a list that grows. All reads share its items, also those with dates, because code scans such a list after each append
 * and compares the items of different reads. So each date in an item is a getter, which returns a new one.
 */
export class ListTemplate {
  readonly #items = new Unshared([], [], 1);
  /** The items without getters, for `read` with `sharesDates`. */
  readonly #originals: Unshared | null;
  readonly #onLostChange: () => void;
  /** The result of all reads while every item is shared. */
  #frozen: unknown = null;
  #reads = 0;

  /** `onLostChange` is called when a reader changes a date, and then reads it from the same item again. */
  constructor(mayShareDates: boolean, onLostChange: () => void) {
    this.#originals = mayShareDates ? new Unshared([], [], 1) : null;
    this.#onLostChange = onLostChange;
  }

  /** Adds the items of a template. It has none if the assignment that made the variable a list was refused. */
  append(template: unknown): void {
    for (const item of itemsIn(template) ?? []) {
      const isSealed = item instanceof Unshared && item.keys !== null && hasOnlyDates(item);
      this.#items.push(isSealed ? (item.sealed ??= this.#sealed(item)) : item);
      this.#originals?.push(item);
    }
    this.#frozen = null;
  }

  /** Returns a frozen copy. */
  read(isLazy: boolean, sharesDates: boolean): unknown {
    this.#reads += 1;
    if (sharesDates && this.#originals?.keys?.length)
      return read(this.#originals, false, readShared);
    return this.#items.keys?.length
      ? read(this.#items, isLazy)
      : (this.#frozen ??= readAll(this.#items));
  }

  #sealed({ source, keys }: Unshared): object {
    const copy = shallowCopy(source);
    for (const key of keys ?? []) {
      const part = source[key] as Unshared;
      if (part.keys !== null) copy[key] = this.#sealed(part);
      else Object.defineProperty(copy, key, { get: this.#getterOf(Number(part.source)) });
    }
    return Object.freeze(Object.defineProperty(copy, inspect.custom, INSPECTION));
  }

  #getterOf(time: number): () => Date {
    // Two dates, because `item.at.setDate(item.at.getDate() + 1)` changes the one before the last.
    let last: Date | null = null;
    let previous: Date | null = null;
    let reads = 0;
    return () => {
      if (reads !== this.#reads) last = previous = null;
      if ((last?.getTime() ?? time) !== time || (previous?.getTime() ?? time) !== time)
        this.#onLostChange();
      reads = this.#reads;
      previous = last;
      return (last = new Date(time));
    };
  }
}
