/**
 * Draws random programs, and shrinks them. The weights favour sagas that are disturbed while their
 * steps are in flight, and batches that are repaired.
 */
import * as fc from "fast-check";
import { xorshift128plus } from "pure-rand/generator/xorshift128plus";
import {
  type Action,
  type Block,
  type BlockOf,
  flatten,
  type GraphNode,
  NAMES,
  type Part,
  type Program,
} from "./program.ts";

type Fields = Record<string, fc.Arbitrary<unknown>>;

/** One of the values in `percent` of the cases, otherwise nothing. */
export function maybe(percent: number, ...values: readonly unknown[]): fc.Arbitrary<unknown> {
  return sometimes(percent, fc.constantFrom(...values));
}

export function sometimes(
  percent: number,
  arbitrary: fc.Arbitrary<unknown>,
): fc.Arbitrary<unknown> {
  return weighted([100 - percent, fc.constant(undefined)], [percent, arbitrary]);
}

export function weighted<T>(...choices: readonly [number, fc.Arbitrary<T>][]): fc.Arbitrary<T> {
  return fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
}

export function part<T extends Part>(type: T["type"], fields: Fields = {}): fc.Arbitrary<T> {
  return fc.record({
    type: fc.constant(type),
    ...fields,
  }) as fc.Arbitrary<unknown> as fc.Arbitrary<T>;
}

export function list<T>(
  item: fc.Arbitrary<T>,
  minLength: number,
  maxLength: number,
): fc.Arbitrary<T[]> {
  return fc.array(item, { minLength, maxLength });
}

const SHORT_MS = fc.integer({ min: 1, max: 30 });

function work(canUndo: boolean): Fields {
  const undo = {
    undo: maybe(80, "compensate", "compensate", "addCompensation"),
    undoHasItsName: maybe(50, true),
    undoMs: maybe(60, 20, 200),
    undoFails: maybe(6, "once", "once", "untilFork", "always"),
  };
  return {
    // The longest outlasts the time for which a saga waits for an attempt.
    ms: weighted([69, maybe(80, 10, 100, 100, 400, 700)], [30, SHORT_MS], [1, fc.constant(40_000)]),
    perItemMs: sometimes(30, SHORT_MS),
    fails: maybe(16, "once", "once", "untilFork", "untilFork", "always"),
    answersLate: maybe(30, "once", "untilFork", "untilFork"),
    badItem: maybe(40, 0, 1),
    retries: maybe(40, true),
    timeoutMs: maybe(10, 250, 2000),
    ignoresAbort: maybe(55, true),
    atMostOnce: maybe(12, true),
    queued: maybe(10, true),
    onFollower: maybe(25, true),
    ...(canUndo ? undo : {}),
  };
}

const CHILD: Fields = {
  cancellation: maybe(25, "try", "abandon"),
  parentClosePolicy: maybe(50, "cancel", "cancel", "abandon"),
};

const ITEMS = maybe(50, 3);
const helper = part<Block>("step", { helper: fc.constant(true), ms: sometimes(50, SHORT_MS) });

/** The fields of a `try` besides its body. */
function handling(leaf: fc.Arbitrary<Block>, throws: fc.Arbitrary<unknown>): Fields {
  const body = list(weighted([3, leaf], [1, helper]), 1, 2);
  return {
    throws,
    catch: sometimes(50, body),
    finally: sometimes(20, body),
    unshielded: maybe(50, true),
    repeats: maybe(30, true),
  };
}

const block = memoized((depth: number, isInSaga: boolean): fc.Arbitrary<Block> => {
  const leaf = weighted<Block>(
    [20, part("step", work(isInSaga))],
    [1, helper],
    [3, part("sleep", { ms: fc.constantFrom(10, 150, 500), perItemMs: maybe(50, 100) })],
    [1, part("throw")],
    [3, part("assign")],
  );
  if (depth === 0) return leaf;
  const inner = block(depth - 1, isInSaga);
  const body = list(inner, 1, 2);
  const branches = list(inner, 2, 3);
  const timeoutMs = maybe(70, 50, 120, 450);
  return weighted<Block>(
    [isInSaga ? 26 : 12, leaf],
    [isInSaga ? 4 : 14, part("saga", { body: list(block(depth - 1, true), 1, 3) })],
    [2, part("sequence", { body: branches })],
    [5, part("all", { body: branches })],
    [2, part("allSettled", { collects: maybe(50, true), body: branches })],
    [2, part("loop", { body })],
    [2, part("each", { body })],
    [2, part("race", { body: branches })],
    [3, part("map", { items: maybe(100, 2, 3), concurrency: maybe(40, 1, 2), body })],
    [4, part("scope", { timeoutMs, shield: maybe(20, true), body })],
    [4, part("try", { body, ...handling(leaf, maybe(65, "same", "same", "new", "later")) })],
    [1, part("listen", { timeoutMs, body })],
    [3, part("poll", { body })],
    [4, part("child", { ...CHILD, body: list(block(depth - 1, false), 1, 2) })],
    [1, part("graph", { ...CHILD, ...graph(depth - 1) })],
  );
});

/**
 * Everyday code with a bug that is fixed before the fork: a batch that goes on after an error, or
 * an order with error handling.
 */
function repairable(isInSaga: boolean): fc.Arbitrary<Block> {
  const quick = {
    ms: sometimes(80, SHORT_MS),
    perItemMs: sometimes(40, SHORT_MS),
    atMostOnce: maybe(8, true),
    undo: maybe(isInSaga ? 70 : 0, "compensate"),
    undoFails: maybe(isInSaga ? 15 : 0, "untilFork"),
  };
  const bad = { ...quick, badItem: maybe(85, 0, 0, 1) };
  const broken = weighted<Block>(
    [6, part("step", { ...bad, fails: fc.constant("untilFork") })],
    [
      1,
      part("step", { ...bad, answersLate: fc.constant("untilFork"), timeoutMs: fc.constant(250) }),
    ],
  );
  const step = part<Block>("step", quick);
  const sound = weighted<Block>(
    [12, step],
    [2, helper],
    [2, part("sleep", { ms: SHORT_MS, perItemMs: maybe(80, 100) })],
    [1, part("assign")],
    [2, part("scope", { body: list(step, 1, 2) })],
    [1, part("child", { body: list(step, 1, 1) })],
    [1, block(1, isInSaga)],
  );
  const body = fc.tuple(list(sound, 0, 1), broken, list(sound, 0, 2)).map((all) => all.flat());
  const undone = isInSaga
    ? body
    : weighted(
        [4, body],
        [1, list(part<Block>("saga", { body: list(repairable(true), 1, 1) }), 1, 1)],
      );
  const item = list(part("try", { body: undone, ...handling(step, fc.constant("later")) }), 1, 1);
  const pause = part<Block>("sleep", { ms: SHORT_MS, perItemMs: fc.constant(100) });
  const delayed = fc.tuple(broken, weighted([3, pause], [1, sound]), step);
  const overtaking = list(part("try", { body: delayed, throws: fc.constant("later") }), 1, 1);
  const charge = part("step", {
    ...quick,
    undo: fc.constant("compensate"),
    undoFails: maybe(80, "untilFork"),
  });
  const refunded = part<Block>("try", {
    body: list(part("saga", { body: fc.tuple(charge, broken) }), 1, 1),
    catch: list(step, 1, 1),
    throws: maybe(80, "new", "new", "same"),
  });
  return weighted<Block>(
    [4, part("loop", { items: ITEMS, body: item })],
    [3, part("each", { items: ITEMS, body: item })],
    [1, part("each", { items: ITEMS, body })],
    [2, part("each", { items: ITEMS, body: overtaking })],
    [1, refunded],
    [1, part("map", { items: maybe(100, 2, 3), body: item })],
    [
      1,
      part("allSettled", {
        collects: fc.constant(true),
        body: list(part("sequence", { body }), 2, 2),
      }),
    ],
    [
      4,
      part("try", {
        body: undone,
        ...handling(step, maybe(100, "same", "same", "same", "new", "later")),
      }),
    ],
  );
}

const graphNode = memoized((depth: number, isDefined: boolean): fc.Arbitrary<GraphNode> => {
  const edges = {
    delayMs: maybe(15, 50, 300),
    priority: maybe(10, 1, 2),
    waits: maybe(15, true),
    ...(depth === 0 ? {} : { next: list(graphNode(depth - 1, isDefined), 0, 2) }),
  };
  const node = part<GraphNode>("node", { ...work(isDefined), ...edges });
  if (!isDefined) return node;
  return weighted(
    [6, node],
    [1, part("flow", { body: list(block(depth, false), 1, 2), ...edges })],
  );
});

function graph(depth: number): Fields {
  const next = list(graphNode(depth, true), 1, 3);
  return { concurrency: maybe(25, 1, 2), long: maybe(8, true), next };
}

/** Builds each level of the recursive grammar once. */
function memoized<T>(build: (depth: number, flag: boolean) => T): typeof build {
  const built = new Map<string, T>();
  return (depth, flag) => {
    const found = built.get(`${depth} ${flag}`) ?? build(depth, flag);
    built.set(`${depth} ${flag}`, found);
    return found;
  };
}

const WHEN: Fields = { afterCalls: maybe(70, 1, 1, 2, 3, 5), afterMs: maybe(60, 1, 2, 5, 30, 150) };

const action = weighted<Action>(
  [8, part("cancel", WHEN)],
  [2, part("terminate", WHEN)],
  [2, part("pause", WHEN)],
  [1, part("resume", WHEN)],
  [4, part("deposit", WHEN)],
  [2, part("note", WHEN)],
  [1, part("query", WHEN)],
  [2, part("yes", WHEN)],
  [2, part("no", WHEN)],
  [2, part("debounce", { ...WHEN, version: maybe(50, 2) })],
  [1, part("schedule", { ...WHEN, overlap: maybe(60, "bufferAll", "allowAll") })],
  [1, part("reuse")],
  [4, part("withdraw", { ...WHEN, times: maybe(60, 2, 3) })],
  [
    6,
    part("crash", {
      ...WHEN,
      node: maybe(85, "leader", "leader", "follower"),
      downMs: maybe(50, 300, 3000),
    }),
  ],
);

const fork = part<Action>("fork", {
  afterMs: maybe(70, 5, 1000),
  resumesChildren: maybe(40, true),
  saysKeep: maybe(30, true),
});

/** Actions on the first run, then up to two forks with actions on each. */
const actions = fc
  .tuple(list(action, 0, 4), list(fc.tuple(fork, list(action, 0, 2)), 0, 2))
  .map((phases) => phases.flat(3));

const handler = sometimes(50, list(block(2, false), 1, 1));

const SETTINGS: Fields = {
  seed: fc.integer({ min: 1, max: 1000 }),
  replaysAlways: maybe(5, true),
  diskMs: maybe(25, 8),
  idleEvictionMs: maybe(15, 1, 20),
  stepConcurrency: maybe(15, 1, 2),
  answersInFork: maybe(40, true),
};

const repaired = part<Program>("program", {
  ...SETTINGS,
  root: part("workflow", {
    body: fc
      .tuple(list(block(0, false), 0, 1), repairable(false), list(block(0, false), 0, 1))
      .map((all) => all.flat()),
  }),
  actions: fc
    .tuple(list(action, 0, 1), fork, list(action, 0, 1), list(fork, 0, 1))
    .map((all) => all.flat()),
});

const disturbed = part<Program>("program", {
  ...SETTINGS,
  startDelayMs: maybe(6, 200),
  runTimeoutMs: maybe(4, 150, 600),
  root: weighted<Program["root"]>(
    [
      16,
      part("workflow", {
        continues: maybe(12, true),
        queued: maybe(10, true),
        body: list(block(3, false), 1, 3),
        onDeposit: handler,
        onWithdraw: handler,
      }),
    ],
    [3, part("graph", graph(2))],
    [1, part("registeredGraph", { next: list(graphNode(2, false), 1, 3) })],
  ),
  actions,
}).map((program) => {
  // Random actions seldom send several updates before the start.
  if (program.startDelayMs === undefined || (program.seed ?? 0) % 2 === 0) return program;
  return { ...program, actions: [{ type: "withdraw", times: 2 } as const, ...program.actions] };
});

const deploy = part<Action>("deploy", { ...WHEN, downMs: maybe(30, 300) });

/**
 * Everyday changes behind a marker: a step for some items of a batch, an error that becomes a step,
 * an assignment beside exclusive handlers.
 */
function upgrades(): fc.Arbitrary<Program> {
  const step = part<Block>("step", { ms: sometimes(80, SHORT_MS) });
  const steps = list(step, 0, 1);
  const added = part<Block>("patch", { body: list(step, 1, 1), onlyItem: maybe(70, 0, 1) });
  const allowed = part<Block>("patch", { body: steps, old: list(part("throw"), 1, 1) });
  const replaced = part<Block>("patch", { body: steps, old: list(part("assign"), 1, 2) });
  const around = (one: fc.Arbitrary<Block>) => fc.tuple(steps, one, steps).map((all) => all.flat());
  const sleep = part<Block>("sleep", { ms: fc.constant(500) });
  const each = part<Block>("each", { items: ITEMS, body: around(added) });
  const saga = part<Block>("saga", { body: fc.tuple(part("step", work(true)), allowed) });
  const root = weighted(
    [2, part("workflow", { body: fc.tuple(each, sleep) })],
    [2, part("workflow", { body: around(saga) })],
    [
      1,
      part("workflow", {
        exclusive: fc.constant(true),
        body: weighted([1, around(added)], [3, list(replaced, 1, 1)]),
        onDeposit: sometimes(40, steps),
        onWithdraw: steps,
      }),
    ],
  );
  const messages = list(weighted([4, part("deposit")], [1, part("withdraw")]), 0, 4);
  const all = fc.tuple(messages, list(action, 0, 1), list(deploy, 1, 3));
  return part("program", { ...SETTINGS, root, actions: all.map((lists) => lists.flat()) });
}

const drawn = weighted([64, disturbed], [30, repaired], [6, upgrades()]);

const deployment = fc.record({
  changed: block(1, false),
  deploys: list(deploy, 1, 3),
});

/**
 * Puts a marker before a random block, replaces that block in half of the cases, and deploys the
 * change at random moments.
 */
function withDeployment(program: Program, random: fc.Random): Program {
  const { changed, deploys } = deployment.generate(random, undefined).value;
  const bodies = flatten(program).flatMap((one) => ("body" in one ? [one.body as Block[]] : []));
  const body = bodies[random.nextInt(0, Math.max(bodies.length - 1, 0))];
  if (body === undefined) return program;
  const at = random.nextInt(0, body.length - 1);
  const old = body.splice(at, random.nextInt(0, 1));
  const onlyItem = random.nextInt(0, 3);
  body.splice(at, 0, { type: "patch", body: [changed], old, ...(onlyItem === 0 && { onlyItem }) });
  const all = [...program.actions];
  for (const one of deploys) all.splice(random.nextInt(0, all.length), 0, one);
  return { ...program, actions: all };
}

/** Makes the handlers of some programs exclusive, and sends them a burst of messages. */
function withExclusiveHandlers(program: Program, random: fc.Random): Program {
  if (program.root.type !== "workflow" || random.nextInt(1, 100) > 20) return program;
  const burst: Action[] = [
    { type: "deposit" },
    { type: "withdraw", times: 2 },
    { type: "deposit" },
  ];
  const all = program.actions.toSpliced(random.nextInt(0, program.actions.length), 0, ...burst);
  return { ...program, root: { ...program.root, exclusive: true }, actions: all };
}

/** Makes some of the steps that are retried throw final errors. */
function markFinalErrors(program: Program, random: fc.Random): void {
  for (const one of flatten(program)) {
    if ("retries" in one && "fails" in one && random.nextInt(1, 100) <= 30)
      Object.assign(one, { final: true });
  }
}

/**
 * Gives most steps and scopes of some programs a shared name. What a marker adds has new names, as
 * the guide advises.
 */
function shareNames(program: Program, random: fc.Random): void {
  if (random.nextInt(1, 100) > 50) return;
  const blocks = flatten(program) as Block[];
  const added = new Set(
    blocks.flatMap((one) => (one.type === "patch" ? one.body.flatMap(flatten) : [])),
  );
  for (const one of blocks) {
    const isNamed = /^(step|scope|saga|map|listen|poll|try)$/.test(one.type) && !("helper" in one);
    if (isNamed && !added.has(one) && random.nextInt(1, 100) <= 75)
      Object.assign(one, { name: NAMES[random.nextInt(0, NAMES.length - 1)] });
  }
}

/**
 * Makes some markers asynchronous, unless that could reorder calls of one name or let a waiting
 * handler get ahead.
 */
function awaitMarker(program: Program, random: fc.Random): void {
  const blocks = flatten(program) as Block[];
  const patch = blocks.find((one): one is BlockOf<"patch"> => one.type === "patch");
  if (patch === undefined || "exclusive" in program.root || random.nextInt(1, 100) > 40) return;
  const isParallel = blocks.some(
    (one) => /^(all|allSettled|race|each)$/.test(one.type) && flatten(one).includes(patch),
  );
  const sharesNames = blocks.some(
    (one) => "name" in one || "helper" in one || one.type === "loop" || one.type === "each",
  );
  // The items of a map count their own calls, but share the variable.
  const sharesVariable = blocks
    .filter((one) => one.type === "map")
    .map(flatten)
    .some((parts) => parts.includes(patch) && parts.some(({ type }) => type === "assign"));
  if (!sharesVariable && (!isParallel || !sharesNames)) Object.assign(patch, { awaits: true });
}

/** Drops the options that were not drawn, and copies the parts that were drawn twice. */
function throughJson(program: Program): Program {
  return JSON.parse(JSON.stringify(program)) as Program;
}

/** Returns the random numbers of a seed. Tests name the seeds that have found faults. */
export function randomOf(seed: number): fc.Random {
  // Neighbouring seeds would begin with similar numbers.
  const generator = xorshift128plus(Math.imul(seed, 0x9e3779b1));
  generator.jump();
  return new fc.Random(generator);
}

/** The program of a seed, with the options that depend on the whole. `smaller` shrinks it. */
export function programOf(programSeed: number): Program {
  const random = randomOf(programSeed);
  const plain = throughJson(drawn.generate(random, undefined).value);
  // Derived from the seed, so that they draw no number.
  const { seed = 0 } = plain;
  const program: Program = {
    ...plain,
    ...(seed % 2 === 1 && { hasTenant: true }),
    ...(seed % 3 === 1 && { hasOwnType: true }),
  };
  const isDeployed =
    random.nextInt(1, 100) <= 35 && plain.actions.every(({ type }) => type !== "deploy");
  const deployed = isDeployed ? withDeployment(program, random) : program;
  const whole = throughJson(withExclusiveHandlers(deployed, random));
  markFinalErrors(whole, random);
  shareNames(whole, random);
  awaitMarker(whole, random);
  const hasHandler = random.nextInt(1, 100) <= 25;
  return hasHandler ? { ...whole, onFailure: true } : whole;
}

/** Yields the part with one thing less: a part of a list, a level of nesting, or an option. */
export function* smaller(whole: Part): Generator<Part> {
  const fields = Object.entries(whole) as [string, unknown][];
  for (const [field, value] of fields) {
    if (Array.isArray(value)) {
      for (const shorter of smallerLists(field, value)) yield { ...whole, [field]: shorter };
    } else if (typeof value === "object") {
      for (const inner of smaller(value as Part)) yield { ...whole, [field]: inner };
    }
  }
  for (const [field, value] of fields) {
    // Without its own names, a program may fail for another reason.
    if (field === "type" || field === "hasOwnNames" || typeof value === "object") continue;
    yield Object.fromEntries(fields.filter(([other]) => other !== field)) as unknown as Part;
  }
}

function* smallerLists(field: string, parts: readonly Part[]): Generator<readonly Part[]> {
  for (const at of parts.keys()) yield parts.toSpliced(at, 1);
  for (const [at, one] of parts.entries()) {
    const inner = Reflect.get(one, field === "next" ? "next" : "body") as Part[] | undefined;
    if (inner !== undefined) yield parts.toSpliced(at, 1, ...inner);
  }
  for (const [at, one] of parts.entries())
    for (const less of smaller(one)) yield parts.with(at, less);
}
