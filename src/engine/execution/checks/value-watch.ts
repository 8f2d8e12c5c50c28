/**
 * Finds steps that change a value which the workflow function has received, such as a row that an
 * earlier step returned. A replay skips the step, so the change lasts only while the run is cached.
 *
 * The function itself runs only in turns. So the fields are noted after each turn, and any
 * difference before the next is a step's work. A step that returns what it changed is correct if
 * the function continues with that result. It is reported only when the changed field of the
 * original is read.
 */
import { isDeepStrictEqual, types } from "node:util";
import type { ActiveRun } from "../../../machine/base/effects.ts";
import { isContainer } from "../../../model/values/deep-copy.ts";
import type { RunProgress } from "../base/run-progress.ts";
import type { OperationTable } from "../operations/operation-table.ts";
import type { StepOptionsReader } from "../operations/step-options.ts";

/** What the watch reads of a run. */
export interface WatchedRun {
  readonly run: ActiveRun;
  readonly steps: StepOptionsReader;
  readonly consumedThrough: number;
  readonly operations: Pick<OperationTable, "get" | "pending">;
  readonly progress: Pick<RunProgress, "state">;
  readonly events: { readonly length: number };
  readonly owner: { foundMistake?(run: ActiveRun, message: string, fields: object): void };
}

/**
 * Maximum number of fields that are watched in one value, and in one run. A run with more stops
 * watching its oldest values.
 */
const VALUE_FIELDS_MAX = 256;
const RUN_FIELDS_MAX = 2048;
/**
 * The budget of a workflow: the number of fields that a node notes for all its runs together,
 * before it stops watching them. A mistake shows in the first runs, so later ones need not pay for
 * the watch.
 */
const WORKFLOW_FIELDS_MAX = 500_000;
/**
 * The watch keeps its values in memory, so their size is charged to the budget too, with this many
 * bytes counting as one field.
 */
const BYTES_PER_FIELD = 32;
/** Items that are watched of one array, map or set. */
const ITEMS_MAX = 32;
const CHANGES_MAX = 16;

const MESSAGE =
  "a step changed a value of the workflow function, and a replay loses that change; change a copy, return it from the step and continue with the result";

/**
 * The remaining budget of each workflow. Its `StepOptionsReader` serves as the key, because all its
 * runs on a node share that object.
 */
const budgets = new WeakMap<StepOptionsReader, { fields: number }>();
/**
 * The values that a dropped executor was watching while a step was in progress. With `replay:
 * "always"`, that step continues and may still change them, so the run's next executor checks them
 * once it has replayed up to `afterSeq`.
 */
const leftovers = new WeakMap<ActiveRun, { parts: Part[]; changes: Change[]; afterSeq: number }>();
/**
 * The changes that a step has made and also returned. They are a mistake only if the function goes
 * on to read the original object. They are kept by run, so that the executor of each replay can
 * watch for that read too.
 */
const returned = new WeakMap<ActiveRun, Change[]>();

type Fields = readonly (readonly [key: unknown, value: unknown])[];

/** An object inside a received value. */
interface Part {
  readonly object: object;
  /** Where the value came from: the key of a call, the path of a handler's scope, or "input". */
  readonly source: string;
  /** Position among the parts of that value. */
  readonly index: number;
  fields: Fields;
}

interface Change extends Part {
  /** The fields that are new, are deleted or have another value. */
  readonly written: Fields;
  /** The steps that were in progress. */
  readonly keys: readonly string[];
  readonly afterSeq: number;
  isReturned: boolean;
}

/** The received values of one run. */
export class ValueWatch {
  readonly #executor: WatchedRun;
  readonly #budget: { fields: number };
  #parts: Part[] = [];
  readonly #changes: Change[] = [];
  #isNoted = false;

  private constructor(executor: WatchedRun, budget: { fields: number }) {
    this.#executor = executor;
    this.#budget = budget;
  }

  /**
   * Returns null if the workflow has been watched for long enough, or if the executor only replays
   * a history.
   */
  static of(executor: WatchedRun): ValueWatch | null {
    if (executor.owner.foundMistake === undefined) return null;
    const budget = budgets.getOrInsertComputed(executor.steps, () => ({
      fields: WORKFLOW_FIELDS_MAX,
    }));
    return budget.fields > 0 ? new ValueWatch(executor, budget) : null;
  }

  /** Starts to watch a value, before the function gets it. */
  received(value: unknown, source: string, bytes: number): void {
    if (this.#budget.fields <= 0 && this.#changes.length === 0) return;
    const parts = partsOf(value, source);
    if (parts.length > 0) this.#budget.fields -= bytes / BYTES_PER_FIELD;
    this.#parts.push(...parts);
    for (const change of this.#changes) change.isReturned ||= holds(value, parts, change);
  }

  dropped(): void {
    const { run, consumedThrough: afterSeq } = this.#executor;
    if (this.#isNoted && this.#pendingSteps().length > 0)
      leftovers.set(run, { parts: this.#parts, changes: this.#changes, afterSeq });
  }

  turnStarted(): void {
    const { run, consumedThrough } = this.#executor;
    const left = leftovers.get(run);
    if (left?.afterSeq === consumedThrough && this.#pendingSteps().length > 0) {
      leftovers.delete(run);
      this.#changes.push(...left.changes);
      for (const part of left.parts) this.#check(part);
    }
    if (this.#isNoted) for (const part of this.#parts) this.#check(part);
    this.#isNoted = false;
  }

  /**
   * Called before the function continues. Judges the changes once no step is left that could return
   * them.
   */
  delivered(): void {
    const { consumedThrough, run } = this.#executor;
    if (this.#changes.length > 0 && this.#pendingSteps().length === 0) {
      const known = returned.getOrInsert(run, []);
      for (const change of this.#changes.splice(0)) {
        if (!change.isReturned) this.#warn(change, change.written[0]?.[0]);
        // Watch for a read only if no other event came between the change and this result. In the
        // turn of such an event, the function may have made the same change itself.
        else if (change.afterSeq === consumedThrough - 1 && known.length < CHANGES_MAX)
          known.push(change);
      }
    }
    for (const change of returned.get(run) ?? [])
      if (change.afterSeq === consumedThrough - 1) this.#warnOnRead(change);
  }

  drained(): void {
    const { progress, events } = this.#executor;
    if (this.#budget.fields <= 0) this.#parts = [];
    if (progress.state === "catchingUp" && events.length > 0) return;
    let count = 0;
    const dropped = this.#parts.findLastIndex((part) => {
      part.fields = fieldsOf(part.object);
      return (count += part.fields.length + 1) > RUN_FIELDS_MAX;
    });
    // Stop watching an object with too many fields, because even listing its keys after each turn
    // would cost too much.
    this.#parts = this.#parts.filter(
      ({ fields }, at) => at > dropped && fields.length < VALUE_FIELDS_MAX,
    );
    this.#budget.fields -= count;
    this.#isNoted = count > 0;
  }

  #check(part: Part): void {
    const fields = fieldsOf(part.object);
    if (isSame(fields, part.fields) || this.#changes.length >= CHANGES_MAX) return;
    const [old, now] = [new Map(part.fields), new Map(fields)];
    const written = [...new Set([...now.keys(), ...old.keys()])]
      .filter((key) => !Object.is(old.get(key), now.get(key)))
      .map((key) => [key, now.get(key)] as const);
    const { consumedThrough: afterSeq, operations } = this.#executor;
    const keys = this.#pendingSteps();
    // A compensation has no result in which it could return a change, and is usually the last code
    // to use its argument. So its change counts as returned, and only a later read is reported.
    const { work } = operations.get(keys[0] ?? "") ?? {};
    const isReturned = work?.type === "step" && work.undoes !== undefined;
    this.#changes.push({ ...part, written, keys, afterSeq, isReturned });
  }

  #warnOnRead(change: Change): void {
    const part = this.#parts.find(
      ({ source, index }) => source === change.source && index === change.index,
    );
    if (part === undefined || !isContainer(part.object)) return;
    this.#parts = this.#parts.filter((other) => other !== part);
    for (const [key] of change.written)
      onFirstRead(part.object, key as string, () => this.#warn(change, key));
  }

  #warn({ object, keys, source }: Change, key: unknown): void {
    // Name no field of a map or a set, because its keys are the user's data and must not be logged.
    const field = isContainer(object) ? key : undefined;
    this.#executor.owner.foundMistake?.(this.#executor.run, MESSAGE, { keys, source, field });
  }

  #pendingSteps(): string[] {
    const keys: string[] = [];
    for (const { key, work } of this.#executor.operations.pending())
      if (work.type === "step" && keys.push(key) === 3) break;
    return keys;
  }
}

/**
 * Returns the first objects of a value. Instances of registered classes are left out, because many
 * cache what they compute.
 */
function partsOf(value: unknown, source: string): Part[] {
  const parts: Part[] = [];
  const queue = [value];
  for (const object of queue) {
    if (typeof object !== "object" || object === null) continue;
    if (
      !(isContainer(object) || types.isMap(object) || types.isSet(object) || types.isDate(object))
    )
      continue;
    const fields = fieldsOf(object);
    parts.push({ object, source, index: parts.length, fields });
    if (queue.push(...fields.map(([, field]) => field)) > VALUE_FIELDS_MAX) break;
  }
  return parts;
}

/**
 * Returns the fields of an object, or the size and the first items of a collection. It calls no
 * getter.
 */
function fieldsOf(object: object): Fields {
  if (types.isDate(object)) return [["time", object.getTime()]];
  const field = (key: string | number): Fields[0] => [
    key,
    Object.getOwnPropertyDescriptor(object, key)?.value,
  ];
  if (Array.isArray(object)) return ["length", ...firstItems(object.keys())].map(field);
  if (types.isMap(object) || types.isSet(object))
    return [["size", object.size], ...firstItems(object.entries())];
  return Object.keys(object).slice(0, VALUE_FIELDS_MAX).map(field);
}

function firstItems<T>(items: Iterable<T>): T[] {
  const first: T[] = [];
  for (const item of items) if (first.push(item) === ITEMS_MAX) break;
  return first;
}

function isSame(one: Fields, other: Fields): boolean {
  return (
    one.length === other.length && one.every(([, value], at) => Object.is(value, other[at]?.[1]))
  );
}

/** True if a result contains the changed object, or something that was written to it. */
function holds(result: unknown, parts: readonly Part[], { object, written }: Change): boolean {
  const values = [result, ...parts.flatMap(({ fields }) => fields.map(([, value]) => value))];
  const changed = [object, ...written.map(([, value]) => value)].filter((one) => one !== undefined);
  return changed.some((one) => values.some((value) => isDeepStrictEqual(one, value)));
}

/**
 * Calls back if a field is read before it is written. After either, it is an ordinary field again.
 */
function onFirstRead(object: object, key: string, read: () => void): void {
  const own = Object.getOwnPropertyDescriptor(object, key);
  const set = (value: unknown): void =>
    void Reflect.defineProperty(object, key, { value, writable: true, enumerable: true });
  const get = (): unknown => {
    if (own === undefined) Reflect.deleteProperty(object, key);
    else set(own.value);
    read();
    return own?.value;
  };
  Reflect.defineProperty(object, key, { get, set, configurable: true });
}
