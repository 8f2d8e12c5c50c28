/**
 * Gives each read of a variable a private copy, at a cost that does not grow with the value.
 *
 * A value is decoded once, into a "template". Plain data in it is frozen, and all reads share it. What cannot be frozen, such as a date,
 * is wrapped in `Unshared`, and so are the arrays and objects around it. No reader gets those, only copies.
 */
import { types } from "node:util";
import { countParts, deepCopy, isContainer, shallowCopy } from "../../../model/values/deep-copy.ts";
import { type Container, lazyCopy } from "../../../util/lazy-copy.ts";

/** Number of fields and items above which a copy may be lazy. */
const EAGER_SIZE_MAX = 100;

/** A part of a template that each read copies. */
class Unshared {
  readonly source: Container;
  /** Keys of the unshared parts of an array or object. Null for anything else. */
  readonly keys: (string | number)[] | null;
  /** Number of fields and items that a copy takes. */
  size: number;
  /** The last result of `readShared`. */
  shared: unknown;

  constructor(source: object, keys: (string | number)[] | null, size: number) {
    this.source = source as Container;
    this.keys = keys;
    this.size = size;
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

/** The template of a list that grows. */
export class ListTemplate {
  readonly #items: unknown[] = [];
  readonly #whole = new Unshared(this.#items, [], 1);
  /** The result of all reads while the items are plain data. */
  #frozen: readonly unknown[] | null = null;

  /** Adds the items of a template. It has none if the assignment that made the variable a list was refused. */
  append(template: unknown): void {
    for (const item of itemsIn(template) ?? []) this.#whole.count(this.#items.push(item) - 1, item);
    this.#frozen = null;
  }

  /** Returns a frozen copy. Reads with `sharesDates` get the same items as each other. */
  read(isLazy: boolean, sharesDates: boolean): unknown {
    if (this.#whole.keys?.length === 0)
      return (this.#frozen ??= Object.freeze(this.#items.slice()));
    return read(this.#whole, isLazy, sharesDates ? readShared : undefined);
  }
}
