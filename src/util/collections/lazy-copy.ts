/**
 * A lazy copy of a large array or object is a proxy that copies each part when it is first read. It
 * behaves like a copy made at once, provided that the source does not change, except by growing at
 * its end.
 *
 * It is the last resort, for code that would otherwise copy a large value again and again, because
 * V8's serializer and most native addons refuse every proxy. The first lazy copy in a process wraps
 * the functions that use the serializer; see `wrapClones`.
 */
import { inspect, types } from "node:util";
import v8 from "node:v8";
import { MessagePort } from "node:worker_threads";

/** An array or a plain object. */
export type Container = Record<string | symbol, unknown>;

/**
 * Number of fields and items above which a value is large. A copy of any other value is never lazy.
 */
export const SMALL_PARTS_MAX = 500;
/**
 * A large value gets at least this many ordinary copies, and as many as it takes to reach this many
 * fields and items: about 20 ms of work.
 */
export const ORDINARY = { copies: 8, parts: 200_000 };

/** Counts the ordinary copies of one large value. */
export class CopyBudget {
  #copies = 0;
  #parts = 0;

  /** True if further copies may be lazy. */
  get isSpent(): boolean {
    return this.#copies >= ORDINARY.copies && this.#parts >= ORDINARY.parts;
  }

  /** Counts a copy with this many fields and items. */
  spend(parts: number): void {
    this.#copies += 1;
    this.#parts += parts;
  }

  reset(): void {
    this.#copies = this.#parts = 0;
  }
}

const HANDLER = Symbol("lazy copy");
let areClonesWrapped = false;

/**
 * Versions of the array methods that visit many items. They bypass the proxy once it is filled,
 * which is ten times as fast.
 */
const SCANS = new Map<unknown, unknown>();
const WHOLE_SCANS = "filter flatMap forEach map reduce".split(" ");
const SEARCHES = "every find findIndex findLast includes indexOf some values".split(" ");
for (const name of [...WHOLE_SCANS, ...SEARCHES]) {
  const method = Reflect.get(Array.prototype, name) as () => unknown;
  const isWhole = WHOLE_SCANS.includes(name);
  SCANS.set(method, function (this: unknown, ...args: unknown[]): unknown {
    const handler = handlerOf(this);
    return Reflect.apply(method, (isWhole ? handler?.filled() : handler?.scanned()) ?? this, args);
  });
}

/** Returns a lazy copy, which makes its parts with `copy`. */
export function lazyCopy(
  source: object,
  copy: (part: unknown) => unknown,
  isFrozen = false,
): object {
  if (!areClonesWrapped) wrapClones();
  const target = (Array.isArray(source) ? [] : {}) as Container;
  const handler = new Handler(source as Container, target, copy, isFrozen);
  // `console.log` bypasses the traps of a proxy. `console.dir` also ignores this hook.
  target[inspect.custom] = () => handler.filled();
  return (handler.proxy = new Proxy(target, handler));
}

/** Copies one level. */
export function shallowCopy(value: object): Container {
  return (Array.isArray(value) ? [...(value as unknown[])] : { ...value }) as Container;
}

/**
 * If `value` is a lazy copy of `source` that still has the same keys, returns the only parts that
 * can differ.
 */
export function usedParts(value: unknown, source: unknown): ReadonlyMap<string, unknown> | null {
  const handler = handlerOf(value);
  return handler !== undefined && handler.source === source ? handler.parts : null;
}

function handlerOf(value: unknown): Handler | undefined {
  const handler = types.isProxy(value) && (value as Container)[HANDLER];
  // A library's proxy around a lazy copy passes the key on.
  return handler instanceof Handler && handler.proxy === value ? handler : undefined;
}

/**
 * Reads and replaces single parts. Anything else first fills the empty target, which is the copy
 * from then on.
 */
class Handler implements ProxyHandler<Container> {
  readonly source: Container;
  proxy: object | null = null;
  /** The parts that were read or replaced. Null once the target is filled. */
  parts: Map<string, unknown> | null = new Map();
  readonly #target: Container;
  #reads = 0;
  /** Null for an object. */
  readonly #length: number | null;
  readonly #copy: (part: unknown) => unknown;
  readonly #isFrozen: boolean;

  constructor(
    source: Container,
    target: Container,
    copy: (part: unknown) => unknown,
    isFrozen: boolean,
  ) {
    this.source = source;
    this.#target = target;
    this.#length = Array.isArray(source) ? source.length : null;
    this.#copy = copy;
    this.#isFrozen = isFrozen;
  }

  get(target: Container, key: string | symbol, receiver: unknown): unknown {
    if (key === HANDLER) return this;
    if (this.parts !== null && this.#length !== null && key === "length") return this.#length;
    if (!this.#isPart(key)) {
      const value: unknown = Reflect.get(target, key, receiver);
      return (typeof value === "function" && SCANS.get(value)) || value;
    }
    this.#reads += 1;
    const part = this.#part(key);
    if (part !== this.source[key]) this.parts?.set(key, part);
    return part;
  }

  has(target: Container, key: string | symbol): boolean {
    return this.#isPart(key) || key in target;
  }

  set(_target: Container, key: string | symbol, value: unknown): boolean {
    if (this.#isFrozen || !this.#isPart(key)) return Reflect.set(this.filled(), key, value);
    this.parts?.set(key, value);
    return true;
  }

  ownKeys(): (string | symbol)[] {
    return Reflect.ownKeys(this.filled());
  }

  getOwnPropertyDescriptor(
    target: Container,
    key: string | symbol,
  ): PropertyDescriptor | undefined {
    if (key === "length") this.filled();
    if (!this.#isPart(key)) return Reflect.getOwnPropertyDescriptor(target, key);
    const value = this.get(target, key, null);
    return { value, writable: !this.#isFrozen, enumerable: true, configurable: true };
  }

  defineProperty(_target: Container, key: string | symbol, field: PropertyDescriptor): boolean {
    return Reflect.defineProperty(this.filled(), key, field);
  }

  deleteProperty(_target: Container, key: string | symbol): boolean {
    return Reflect.deleteProperty(this.filled(), key);
  }

  isExtensible(): boolean {
    return Reflect.isExtensible(this.filled());
  }

  preventExtensions(): boolean {
    return Reflect.preventExtensions(this.filled());
  }

  /** Returns the filled target, unless the reads so far have cost less than filling it. */
  scanned(): Container | null {
    return this.parts === null || this.#reads >= (this.#length ?? Infinity) ? this.filled() : null;
  }

  #isPart(key: string | symbol): key is string {
    if (this.parts === null || typeof key !== "string") return false;
    return Object.hasOwn(this.source, key) && (this.#length === null || +key < this.#length);
  }

  #part(key: string | number): unknown {
    const isUsed = this.parts?.size && this.parts.has(`${key}`);
    return isUsed ? this.parts?.get(`${key}`) : this.#copy(this.source[key]);
  }

  /** Returns the target, with copies of all parts. */
  filled(): Container {
    const target = this.#target;
    if (this.parts === null) return target;
    delete target[inspect.custom];
    if (this.#length === null)
      for (const key of Object.keys(this.source)) define(target, key, this.#part(key));
    else for (let at = 0; at < this.#length; at += 1) target[at] = this.#part(at);
    this.parts = null;
    return this.#isFrozen ? Object.freeze(target) : target;
  }
}

function define(object: object, key: string, value: unknown): void {
  Object.defineProperty(object, key, {
    value,
    writable: true,
    enumerable: true,
    configurable: true,
  });
}

type Apply = (clone: () => unknown, self: unknown, args: unknown[]) => unknown;

/** Makes the functions that clone their first argument accept lazy copies in it. */
function wrapClones(): void {
  areClonesWrapped = true;
  const wrap = (owner: object, name: string, apply: Apply): void => {
    const original: unknown = Reflect.get(owner, name);
    if (typeof original === "function") Reflect.set(owner, name, new Proxy(original, { apply }));
  };
  const retry: Apply = (clone, self, args) => {
    try {
      return Reflect.apply(clone, self, args);
    } catch (error) {
      if (!mayHaveLazyCopy(args[0])) throw error;
      return Reflect.apply(clone, self, args.with(0, withoutProxies(args[0])));
    }
  };
  wrap(globalThis, "structuredClone", retry);
  wrap(MessagePort.prototype, "postMessage", retry);
  // Also serves `v8.serialize` and messages to child processes. It cannot be retried, because a
  // failed call has written some bytes.
  wrap(v8.Serializer.prototype, "writeValue", (write, self, [value]) =>
    Reflect.apply(write, self, [withoutProxies(value)]),
  );
}

/** Searches a value without calling its getters, any of which may return a lazy copy. */
function mayHaveLazyCopy(root: unknown): boolean {
  const objects = new Set<object>();
  const add = (value: unknown): void => {
    if (typeof value !== "object" || value === null) return;
    if (!ArrayBuffer.isView(value) && !(value instanceof Error)) objects.add(value);
  };
  add(root);
  // The loop also visits what it adds.
  for (const object of objects) {
    if (handlerOf(object) !== undefined) return true;
    if (types.isMap(object) || types.isSet(object))
      for (const entry of object.entries()) entry.forEach(add);
    else {
      for (const key of Object.keys(object)) {
        const field = Object.getOwnPropertyDescriptor(object, key) ?? {};
        if ("get" in field) return true;
        add(field.value);
      }
    }
  }
  return false;
}

/**
 * Replaces the lazy copies in a value with ordinary objects, and copies the objects on the way to
 * them or to a getter. It calls each getter once.
 */
function withoutProxies(value: unknown, copies = new Map<unknown, object>()): unknown {
  if (copies.has(value) || !mayHaveLazyCopy(value)) return copies.get(value) ?? value;
  const ordinary = (part: unknown): unknown => withoutProxies(part, copies);
  const begun = <T extends object>(copy: T): T => copies.set(value, copy).get(value) as T;
  if (types.isMap(value)) {
    const copy = begun(new Map());
    for (const [key, part] of value) copy.set(ordinary(key), ordinary(part));
  } else if (types.isSet(value)) {
    const copy = begun(new Set());
    for (const part of value) copy.add(ordinary(part));
  } else {
    const source = value as Container;
    const copy = begun(Array.isArray(source) ? Array<unknown>(source.length) : {});
    for (const key of Object.keys(source)) define(copy, key, ordinary(source[key]));
  }
  return copies.get(value);
}
