/** Draws random programs, and shrinks them. The weights favour sagas that are disturbed while their steps are in flight. */
import * as fc from "fast-check";
import {
  type Action,
  type Block,
  flatten,
  type GraphNode,
  type Part,
  type Program,
} from "./program.ts";

type Fields = Record<string, fc.Arbitrary<unknown>>;

/** One of the values in `percent` of the cases, otherwise nothing. */
function maybe(percent: number, ...values: readonly unknown[]): fc.Arbitrary<unknown> {
  return sometimes(percent, fc.constantFrom(...values));
}

function sometimes(percent: number, arbitrary: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> {
  return weighted([100 - percent, fc.constant(undefined)], [percent, arbitrary]);
}

function weighted<T>(...choices: readonly [number, fc.Arbitrary<T>][]): fc.Arbitrary<T> {
  return fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
}

function part<T extends Part>(type: T["type"], fields: Fields = {}): fc.Arbitrary<T> {
  return fc.record({
    type: fc.constant(type),
    ...fields,
  }) as fc.Arbitrary<unknown> as fc.Arbitrary<T>;
}

function list<T>(item: fc.Arbitrary<T>, minLength: number, maxLength: number): fc.Arbitrary<T[]> {
  return fc.array(item, { minLength, maxLength });
}

function work(canUndo: boolean): Fields {
  const undo = {
    undo: maybe(80, "compensate", "compensate", "addCompensation"),
    undoMs: maybe(60, 20, 200),
    undoFails: maybe(6, "once", "once", "untilFork", "always"),
  };
  return {
    // The longest outlasts the time for which a saga waits for an attempt.
    ms: weighted([99, maybe(80, 10, 100, 100, 400, 700)], [1, fc.constant(40_000)]),
    fails: maybe(16, "once", "once", "untilFork", "untilFork", "always"),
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

const block = memoized((depth: number, isInSaga: boolean): fc.Arbitrary<Block> => {
  const leaf = weighted<Block>(
    [20, part("step", work(isInSaga))],
    [3, part("sleep", { ms: fc.constantFrom(10, 150, 500) })],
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
    [2, part("allSettled", { body: branches })],
    [2, part("race", { body: branches })],
    [3, part("map", { items: maybe(100, 2, 3), concurrency: maybe(40, 1, 2), body })],
    [4, part("scope", { timeoutMs, shield: maybe(20, true), body })],
    [4, part("try", { rethrows: maybe(40, true), body, cleanUp: sometimes(50, list(leaf, 1, 2)) })],
    [1, part("listen", { timeoutMs, body })],
    [3, part("poll", { body })],
    [4, part("child", { ...CHILD, body: list(block(depth - 1, false), 1, 2) })],
    [1, part("graph", { ...CHILD, ...graph(depth - 1) })],
  );
});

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
});

/** Actions on the first run, then up to two forks with actions on each. */
const actions = fc
  .tuple(list(action, 0, 4), list(fc.tuple(fork, list(action, 0, 2)), 0, 2))
  .map((phases) => phases.flat(3));

const handler = sometimes(50, list(block(2, false), 1, 1));

const drawn = part<Program>("program", {
  seed: fc.integer({ min: 1, max: 1000 }),
  startDelayMs: maybe(6, 200),
  runTimeoutMs: maybe(4, 150, 600),
  replaysAlways: maybe(5, true),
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

const deployment = fc.record({
  changed: block(1, false),
  deploys: list(part("deploy", { ...WHEN, downMs: maybe(30, 300) }), 1, 3),
});

/** Puts a marker before a random block, replaces that block in half of the cases, and deploys the change at random moments. */
function withDeployment(program: Program, random: fc.Random): Program {
  const { changed, deploys } = deployment.generate(random, undefined).value;
  const bodies = flatten(program).flatMap((one) => ("body" in one ? [one.body as Block[]] : []));
  const body = bodies[random.nextInt(0, Math.max(bodies.length - 1, 0))];
  if (body === undefined) return program;
  const at = random.nextInt(0, body.length - 1);
  const old = body.splice(at, random.nextInt(0, 1));
  body.splice(at, 0, { type: "patch", body: [changed], old });
  const all = [...program.actions];
  for (const deploy of deploys) all.splice(random.nextInt(0, all.length), 0, deploy as Action);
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

/** Drops the options that were not drawn, and copies the parts that were drawn twice. */
function throughJson(program: Program): Program {
  return JSON.parse(JSON.stringify(program)) as Program;
}

/** Programs that shrink by their structure, which also lifts a block out of the blocks around it. */
class Programs extends fc.Arbitrary<Program> {
  generate(random: fc.Random): fc.Value<Program> {
    const plain = throughJson(drawn.generate(random, undefined).value);
    // Derived from the seed, so that they draw no number.
    const { seed = 0 } = plain;
    const program: Program = {
      ...plain,
      ...(seed % 2 === 1 && { hasTenant: true }),
      ...(seed % 3 === 1 && { hasOwnType: true }),
    };
    const isDeployed = random.nextInt(1, 100) <= 37;
    const deployed = isDeployed ? withDeployment(program, random) : program;
    const whole = throughJson(withExclusiveHandlers(deployed, random));
    markFinalErrors(whole, random);
    const hasHandler = random.nextInt(1, 100) <= 25;
    return new fc.Value(hasHandler ? { ...whole, onFailure: true } : whole, undefined);
  }

  canShrinkWithoutContext(_value: unknown): _value is Program {
    return true;
  }

  shrink(program: Program): fc.Stream<fc.Value<Program>> {
    return new fc.Stream(smaller(program)).map((one) => new fc.Value(one as Program, undefined));
  }
}

export const programs: fc.Arbitrary<Program> = new Programs();

/** The program of a seed. */
export function programOf(seed: number): Program {
  // Neighbouring seeds would begin with similar numbers.
  return fc.sample(programs, { seed: Math.imul(seed, 0x9e3779b1), numRuns: 1 })[0] as Program;
}

/** Yields the part with one thing less: a part of a list, a level of nesting, or an option. */
function* smaller(whole: Part): Generator<Part> {
  const fields = Object.entries(whole) as [string, unknown][];
  for (const [field, value] of fields) {
    if (Array.isArray(value)) {
      for (const shorter of smallerLists(field, value)) yield { ...whole, [field]: shorter };
    } else if (typeof value === "object") {
      for (const inner of smaller(value as Part)) yield { ...whole, [field]: inner };
    }
  }
  for (const [field, value] of fields) {
    if (field === "type" || typeof value === "object") continue;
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
