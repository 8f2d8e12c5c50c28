/**
 * A generated entity as plain data, and its grammar: a workflow that books messages, and the
 * senders and operators around it.
 *
 * Invariant: every option may be left out, and the list of actions may be shortened. Shrinking
 * relies on that.
 */
import * as fc from "fast-check";
import { list, maybe, part, randomOf, sometimes, weighted } from "./grammar.ts";

/**
 * A signal or an update with an id of its own. Its handler notes it, may sleep, and books it in a
 * step.
 */
export interface Send {
  readonly type: "signal" | "update";
  readonly withStart?: true;
  /** The sender sends it twice at once. */
  readonly twice?: true;
  /** The next action does not wait for the acknowledgement. */
  readonly overlaps?: true;
  /** A query follows the acknowledgement. */
  readonly queries?: true;
  /** Has no meaning if the entity has no schema or validator. */
  readonly refusedBy?: "schema" | "validator";
  readonly sleepMs?: number;
  readonly stepMs?: number;
  /** The step fails until a run is forked. */
  readonly fails?: true;
}

export type EntityAction = { readonly afterMs?: number } & (
  | Send
  /**
   * `close` ends the scope of the handlers, and the function opens the next. After `finish` it
   * returns.
   */
  | { readonly type: "close" | "finish" | "query" | "cancel" | "terminate" | "dismiss" }
  /** Restarts with code that does not fit the entity's history, and with its own code again. */
  | { readonly type: "block" | "unblock" }
  /** Sends all earlier messages again, with their ids. */
  | { readonly type: "resend"; readonly withStart?: true }
  /** Forks the newest run that was cut short, even if a later one has started. */
  | { readonly type: "fork"; readonly deletesSource?: true }
  | { readonly type: "crash"; readonly node?: "leader" | "follower"; readonly downMs?: number }
);

export interface Entity {
  readonly type: "entity";
  /** Seed of the runtime. */
  readonly seed?: number;
  readonly replaysAlways?: true;
  /** Duration of each write to a disk. */
  readonly diskMs?: number;
  readonly idleEvictionMs?: number;
  /** Of the first run, and so of its continuations and forks. */
  readonly runTimeoutMs?: number;
  /** Only a message with start starts it. */
  readonly startsLate?: true;
  /**
   * Where the handlers are registered; by default in the function itself. A graph has no schemas
   * and does not continue.
   */
  readonly place?: "scope" | "saga" | "map" | "flow";
  readonly exclusiveSignals?: true;
  readonly exclusiveUpdates?: true;
  /** The schemas turn euros into cents, and refuse a negative amount. */
  readonly hasSchemas?: true;
  readonly hasValidator?: true;
  /** Awaits a `replicatedVar` before it registers its handlers. */
  readonly opensVariable?: true;
  /** A run continues as new after so many calls of its handlers. */
  readonly continuesAfter?: number;
  /** Calls `continueAsNew` in the scope of the handlers, not after it. */
  readonly continuesInside?: true;
  /** The next run's input is a function that copies the state, not the state itself. */
  readonly passesFunction?: true;
  /** At the very end, the newest run is deleted and the id is queried. */
  readonly deletesNewest?: true;
  readonly actions: readonly EntityAction[];
}

const AFTER = { afterMs: maybe(35, 1, 10, 50, 150, 600) };

function send(type: Send["type"]): fc.Arbitrary<EntityAction> {
  return part(type, {
    ...AFTER,
    withStart: maybe(45, true),
    twice: maybe(15, true),
    overlaps: maybe(25, true),
    queries: maybe(35, true),
    refusedBy: maybe(10, "schema", "validator"),
    sleepMs: maybe(30, 20, 300, 3000),
    stepMs: maybe(65, 10, 100, 400),
    fails: maybe(9, true),
  });
}

function drawEntity(): fc.Arbitrary<Entity> {
  const message = fc.oneof(send("signal"), send("update"));
  const plain = (type: EntityAction["type"]): fc.Arbitrary<EntityAction> => part(type, AFTER);
  const fork = part<EntityAction>("fork", {
    afterMs: maybe(70, 50, 600, 4000),
    deletesSource: maybe(45, true),
  });
  const crash = {
    ...AFTER,
    node: maybe(80, "leader", "leader", "follower"),
    downMs: maybe(40, 500),
  };
  const disturbance = weighted<EntityAction>(
    [3, plain("close")],
    [2, plain("finish")],
    [1, plain("query")],
    [3, plain("cancel")],
    [2, plain("terminate")],
    [1, plain("dismiss")],
    [3, part("resend", { ...AFTER, withStart: maybe(60, true) })],
    [4, fork],
    [2, part("crash", crash)],
  );
  const round = fc.tuple(list(message, 1, 4), list(disturbance, 1, 2), sometimes(25, fork));
  return part("entity", {
    seed: fc.integer({ min: 1, max: 1_000_000 }),
    replaysAlways: maybe(10, true),
    diskMs: maybe(15, 8),
    idleEvictionMs: maybe(12, 50),
    runTimeoutMs: maybe(12, 200, 1000),
    startsLate: maybe(20, true),
    place: maybe(60, "scope", "saga", "map", "flow"),
    exclusiveSignals: maybe(60, true),
    exclusiveUpdates: maybe(60, true),
    hasSchemas: maybe(50, true),
    hasValidator: maybe(50, true),
    opensVariable: maybe(25, true),
    continuesAfter: maybe(55, 1, 2, 3),
    continuesInside: maybe(40, true),
    passesFunction: maybe(50, true),
    deletesNewest: maybe(20, true),
    actions: list(round, 1, 3).map((rounds) => rounds.flat(2).filter(Boolean)),
  });
}

const drawn = drawEntity();

/**
 * Makes some functions return first of all, while messages wait for the handler of a scope. Random
 * actions rarely do that.
 */
function withBacklog(entity: Entity): Entity {
  const { place, seed = 0, actions } = entity;
  if (place === undefined || seed % 6 !== 0) return entity;
  const slow: Send = { type: "signal", withStart: true, stepMs: 100 };
  const backlog: EntityAction[] = [slow, slow, slow, { type: "finish" }];
  return { ...entity, exclusiveSignals: true, actions: [...backlog, ...actions] };
}

/** The entity of a seed. */
export function entityOf(seed: number): Entity {
  const entity = drawn.generate(randomOf(seed), undefined).value;
  // Drops the options that were not drawn.
  return JSON.parse(JSON.stringify(withBacklog(entity))) as Entity;
}
