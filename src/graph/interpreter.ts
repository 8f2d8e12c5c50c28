/**
 * Interpreter runs a graph within the function of a workflow. Each execution of a node is one step,
 * and all that it led to (changes of the state, next nodes, data) is the checkpoint of that step.
 * Everything else is computed from the checkpoints, the same on every node.
 *
 * Invariants: the state is never changed in place. The operations that are created depend on consumed
 * events, the graph and the start alone: recorded histories must fit later versions.
 */
import type { GraphConflict, GraphExecution } from "../api/graph.ts";
import { GraphLimitError, UnknownGraphNodeError } from "../errors/index.ts";
import type { Logger } from "../util/logger.ts";
import type { AnyGraphNode, GraphPlan } from "./graph-plan.ts";
import { answerFor, countEdge, type Edges } from "./graph-report.ts";
import { copyOf, GraphState } from "./graph-state.ts";
import { callsOf, type GraphRunContext, withCalls } from "./node-context.ts";
import {
  type Before,
  type NextItem,
  type NextRules,
  nextItems,
  type Outcome,
  outcomeOf,
} from "./outcome.ts";

/** What a run begins with, beside its first nodes. */
interface GraphRunStart {
  readonly state: unknown;
  readonly metadata: Readonly<Record<string, string>>;
  readonly keepsDeadLetters: boolean;
  /** Of a run that goes on with a graph. @defaultValue the graph begins */
  readonly renewal?: Renewal | undefined;
}

const DISCARDABLE: ReadonlySet<Item["state"]> = new Set(["delayed", "ready", "dead"]);

/** One run of a graph. */
export class Interpreter {
  readonly #ctx: GraphRunContext;
  readonly #plan: GraphPlan;
  readonly #start: GraphRunStart;
  readonly #state: GraphState;
  readonly #joins: Joins;
  readonly #ready: ReadyItems;
  /** All items that have not ended, by id. */
  readonly #items = new Map<string, Item>();
  readonly #keys: Set<string>;
  /** Number of items that each name has had. */
  readonly #counts: Map<string, number>;
  readonly #done: Done[] = [];
  /** What led to what, for the drawing. */
  readonly #edges: Edges;
  readonly #executed: GraphExecution[] = [];
  /** Nodes in the order in which their steps or scopes were created. */
  readonly #started: NextItem[] = [];
  /** Executions under way, and those of them that a failing run waits for. */
  #running = 0;
  #runningToUndo = 0;
  #begun: number;
  #age: number;
  /** No node runs, and the next run is to go on. */
  #isRenewing = false;
  /** What would be passed on is too large: the run goes on as long as it can. */
  #isTooLarge = false;
  #failure: { readonly error: unknown } | null = null;
  /** True while `#go` is on the stack: it looks again by itself. */
  #isGoing = false;

  constructor(ctx: GraphRunContext, plan: GraphPlan, start: GraphRunStart) {
    this.#ctx = ctx;
    this.#plan = plan;
    this.#start = start;
    const { renewal } = start;
    this.#state = new GraphState(start.state, plan.reducers, renewal?.conflicts);
    this.#joins = new Joins(plan.joins, renewal?.joined);
    this.#keys = new Set(renewal?.keys);
    this.#counts = new Map(renewal?.counts);
    this.#edges = new Map(renewal?.edges);
    this.#begun = renewal?.begun ?? 0;
    this.#age = renewal?.age ?? 0;
    this.#ready = new ReadyItems(plan.concurrency, (nodeName) => {
      const node = plan.nodeOf(nodeName);
      const canStart = node?.canStart;
      return {
        concurrency: node?.concurrency ?? Number.POSITIVE_INFINITY,
        mayStart: canStart === undefined ? undefined : (item) => this.#mayStart(canStart, item),
      };
    });
  }

  /** Runs all that follows from the first nodes; resolves with the last state. */
  async run(first: readonly NextItem[]): Promise<unknown> {
    this.#ctx.onSignal<string>("retryNode", (_ctx, id) => {
      this.#retry(id);
    });
    this.#ctx.onSignal<string>("discardNode", (_ctx, id) => {
      this.#discard(id);
    });
    answerFor(this.#ctx, {
      state: this.#state,
      items: this.#items,
      edges: this.#edges,
      executed: this.#executed,
      started: this.#started,
    });
    if (this.#start.renewal !== undefined) this.#goOn(this.#start.renewal);
    for (const next of first) this.#add(next, null);
    this.#go();
    let next: Promise<never> | null = null;
    try {
      const isOver = (): boolean =>
        this.#failure === null ? this.#items.size === 0 : this.#runningToUndo === 0;
      do {
        await this.#ctx.condition(() => this.#isRenewing || isOver());
        if (this.#isRenewing) next = this.#renewed();
      } while (next === null && !isOver());
    } catch (error) {
      // Only a cancellation ends this wait. Nodes that run are cancelled, too, and may clean up.
      this.#failure ??= { error };
      const isIdle = (): boolean => this.#running === 0;
      await this.#ctx.scope("end", (scoped) => scoped.condition(isIdle), { shield: true });
    }
    if (next !== null) return next;
    if (this.#failure === null) return this.#state.value;
    await undo(this.#ctx, this.#done, this.#ctx.logger);
    throw this.#failure.error;
  }

  /** Takes over from the run before. */
  #goOn({ items, done }: Renewal): void {
    for (const { nodeName, config, data } of done) {
      const node = this.#plan.nodeOf(nodeName);
      if (node !== undefined) this.#done.push({ node, nodeName, config, data });
    }
    for (const carried of items) {
      const item = { ...carried };
      this.#items.set(item.id, item);
      this.#joins.opened(item.next.nodeName);
      if (item.state === "ready") this.#ready.add(item);
      else if (item.until !== null) void this.#delay(item, item.until);
    }
  }

  /** The next run, which goes on with the graph; null when what it would need is too large. */
  #renewed(): Promise<never> | null {
    const { metadata, keepsDeadLetters } = this.#start;
    const renewal: Renewal = {
      items: [...this.#items.values()],
      keys: this.#keys,
      counts: this.#counts,
      joined: this.#joins.ended,
      done: this.#done.map(({ nodeName, config, data }) => ({ nodeName, config, data })),
      edges: this.#edges,
      conflicts: this.#state.conflicts,
      begun: this.#begun,
      age: this.#age,
    };
    const input = { format: 1, state: this.#state.value, first: [], metadata, keepsDeadLetters };
    try {
      return this.#ctx.continueAsNew({ ...input, renewal });
    } catch (error) {
      this.#ctx.logger.warn({ err: error }, "the graph cannot go on with a new history");
      this.#isRenewing = false;
      this.#isTooLarge = true;
      this.#go();
      return null;
    }
  }

  /** True when no node may begin, because the history is long. */
  #isHeldUp(): boolean {
    if (this.#isTooLarge || this.#items.size === 0) return false;
    const standing = standingOf(this.#ctx.history);
    this.#isRenewing = standing !== "fine" && this.#running === 0;
    return this.#isRenewing || standing === "full";
  }

  /** Adds a node that is to run. */
  #add(next: NextItem, previous: string | null): void {
    const { nodeName, idempotencyKey, delayMs = 0 } = next;
    if (idempotencyKey !== undefined) {
      if (this.#keys.has(idempotencyKey)) return;
      this.#keys.add(idempotencyKey);
    }
    const count = this.#counts.get(nodeName) ?? 0;
    this.#counts.set(nodeName, count + 1);
    const since = this.#ctx.now();
    const until = delayMs === 0 ? null : since + delayMs;
    this.#age += 1;
    const item: Item = {
      id: `${nodeName}#${count}`,
      next,
      previous,
      age: this.#age,
      state: until === null ? "ready" : "delayed",
      since,
      until,
      error: null,
    };
    this.#items.set(item.id, item);
    this.#joins.opened(nodeName);
    if (until === null) this.#ready.add(item);
    else void this.#delay(item, until);
  }

  async #delay(item: Item, until: number): Promise<void> {
    try {
      await this.#ctx.sleepUntil(until);
    } catch {
      // The run is cancelled, which ends it.
      return;
    }
    if (item.state !== "delayed") return;
    this.#due(item);
    this.#go();
  }

  /** An item has to wait no longer for its time. */
  #due(item: Item): void {
    item.state = "ready";
    item.until = null;
    item.since = this.#ctx.now();
    this.#ready.add(item);
  }

  #mayStart(canStart: (state: unknown, config: unknown) => unknown, item: Item): boolean {
    const may = canStart(this.#state.value, item.next.config);
    if (typeof may === "boolean") return may;
    throw new TypeError(
      `Expected canStart of graph node ${JSON.stringify(item.next.nodeName)} to return true or false, got ${typeof may}`,
    );
  }

  /** Begins all that may begin now. */
  #go(): void {
    if (this.#isGoing) return;
    this.#isGoing = true;
    try {
      while (this.#failure === null && !this.#isHeldUp()) {
        const item = this.#ready.take(this.#state.version);
        if (item !== null) {
          void this.#work(item);
          continue;
        }
        const join =
          this.#joins.take() ?? (this.#items.size > 0 ? null : this.#joins.takeIncomplete());
        if (join === null) break;
        const names = this.#joins.listOf(join);
        this.#add({ nodeName: join }, names.length === 1 ? (names[0] ?? null) : null);
      }
    } catch (error) {
      // A function of the graph threw, as it will on every node.
      this.#failure ??= { error };
    } finally {
      this.#isGoing = false;
    }
    if (this.#running === 0) this.#state.settled();
  }

  /** Never rejects: an error is the failure of the item, or of the run. */
  async #work(item: Item): Promise<void> {
    const { nodeName, config } = item.next;
    const node = this.#plan.nodeOf(nodeName);
    item.state = "running";
    item.since = this.#ctx.now();
    const { id, previous, since: startedAt } = item;
    const execution = { id, nodeName, previousNodeName: previous, startedAt };
    countEdge(this.#edges, previous ?? "", nodeName);
    const toUndo = node?.compensate === undefined ? 0 : 1;
    this.#running += 1;
    this.#runningToUndo += toUndo;
    try {
      const outcome = await this.#execute(item, node);
      if (node !== undefined && toUndo > 0) {
        this.#done.push({ node, nodeName, config, data: outcome.data });
      }
      this.#state.take(nodeName, outcome);
      this.#executed.push({ ...execution, endedAt: this.#ctx.now() });
      this.#leave(item);
      if (this.#failure === null) {
        for (const next of outcome.next ?? []) this.#add(next, nodeName);
      }
    } catch (error) {
      this.#failed(item, node, error);
    } finally {
      this.#running -= 1;
      this.#runningToUndo -= toUndo;
      this.#ready.ended(item);
    }
    this.#go();
  }

  async #execute(item: Item, node: AnyGraphNode | undefined): Promise<Outcome> {
    const { nodeName, config } = item.next;
    const { executionsMax } = this.#plan;
    this.#begun += 1;
    if (this.#begun > executionsMax) throw new GraphLimitError({ executionsMax, nodeName });
    const { workflowId } = this.#ctx;
    if (node === undefined) throw new UnknownGraphNodeError({ nodeName, known: [] });
    const calls = callsOf(item, this.#start.metadata);
    const { execute, flow, gate } = node;
    if (flow !== undefined) {
      this.#started.push(item.next);
      return this.#ctx.scope(nodeName, async (scoped) => {
        const before = this.#before(nodeName);
        return outcomeOf(await flow(withCalls(scoped, calls), before.state, config), before);
      });
    }
    if (item.next.isGated === true) {
      item.state = "gated";
      await this.#ctx.scope("canStart", (scoped) =>
        scoped.step(nodeName, ({ abortSignal }) => gate?.(this.#state, config, abortSignal)),
      );
      item.state = "running";
    }
    this.#started.push(item.next);
    return this.#ctx.step<Outcome>(
      nodeName,
      async (step) => {
        // The newest state that this node knows of: the step may have waited for long.
        const before = this.#before(nodeName);
        const ctx = withCalls(step, { ...calls, workflowId });
        const state = copyOf(before.state, "the state");
        return outcomeOf(await execute?.(ctx, state, copyOf(config, "config")), before);
      },
      node.stepOptions,
    );
  }

  #before(nodeName: string): Before {
    const { value: state, version } = this.#state;
    return { state, version, rules: this.#rulesFor(nodeName) };
  }

  #rulesFor(nodeName: string): NextRules {
    const isJoin = (other: string): boolean => this.#joins.listOf(other).includes(nodeName);
    return { check: this.#plan.check, isJoin };
  }

  /** An item has ended, or is discarded. */
  #leave(item: Item): void {
    if (this.#items.delete(item.id)) this.#joins.closed(item.next.nodeName);
  }

  /** Decides what follows from the failure of a node: its error edge, a dead letter, or the end. */
  #failed(item: Item, node: AnyGraphNode | undefined, error: unknown): void {
    const { nodeName, config } = item.next;
    const reason = error instanceof Error ? error : new Error(String(error));
    const isCancelled = this.#ctx.abortSignal.aborted;
    item.state = isCancelled ? "cancelled" : "failed";
    item.error = isCancelled ? null : reason.message;
    item.since = this.#ctx.now();
    if (this.#failure !== null || isCancelled || error instanceof GraphLimitError) {
      this.#failure ??= { error };
      return;
    }
    if (node?.onFailure !== undefined) {
      try {
        const nexts = node.onFailure(reason, this.#state.value, config);
        const items = nextItems(nexts, this.#rulesFor(nodeName));
        this.#leave(item);
        for (const next of items) this.#add(next, nodeName);
      } catch (thrown) {
        this.#failure = { error: thrown };
      }
    } else if (this.#start.keepsDeadLetters) {
      item.state = "dead";
      this.#ctx.logger.warn(
        { id: item.id, err: error },
        "a graph node has failed and waits for retryNode",
      );
    } else {
      this.#failure = { error };
    }
  }

  /** Runs a dead letter again, or a delayed node at once. */
  #retry(id: string): void {
    const item = this.#items.get(id);
    if (item?.state === "dead" || item?.state === "delayed") {
      item.error = null;
      this.#due(item);
      this.#go();
    } else {
      this.#ctx.logger.warn({ id }, "there is no graph node to be retried");
    }
  }

  /** Takes a dead letter, or a node that waits, out of the run. */
  #discard(id: string): void {
    const item = this.#items.get(id);
    if (item === undefined || !DISCARDABLE.has(item.state)) {
      this.#ctx.logger.warn({ id }, "there is no graph node to be discarded");
      return;
    }
    if (item.state === "ready") this.#ready.remove(item);
    item.state = "dead";
    this.#leave(item);
    this.#go();
  }
}

// Compensations undo what graph nodes did, when their run has failed: the newest first, each as a step.

/** An execution that can be undone. */
interface Done {
  readonly node: AnyGraphNode;
  readonly nodeName: string;
  readonly config: unknown;
  readonly data: unknown;
}

/** Calls all compensations, also those behind one that fails. A cancellation does not reach them. */
async function undo(ctx: GraphRunContext, done: readonly Done[], logger: Logger): Promise<void> {
  if (done.length === 0) return;
  await ctx.scope(
    "undo",
    async (scoped) => {
      for (const { node, nodeName, config, data } of done.toReversed()) {
        try {
          await scoped.step(nodeName, async (step) => {
            await node.compensate?.(step, { config, data });
          });
        } catch (error) {
          logger.error({ err: error, nodeName }, "a graph node could not be undone");
        }
      }
    },
    { shield: true },
  );
}

// Renewal is what a long graph passes on when its run continues as new, because a history has a limit: nodes that wait, dead letters, joins
// and counts. Nodes that have ended are not passed on; the state has what came of them.

/** Events from which on a run continues as new as soon as none of its nodes runs. */
const RENEWED_EVENTS = 5000;

/** An execution that may have to be undone. */
interface CarriedDone {
  readonly nodeName: string;
  readonly config: unknown;
  readonly data: unknown;
}

/** What the next run of a graph begins with, beside the state. */
export interface Renewal {
  readonly items: readonly Item[];
  readonly keys: ReadonlySet<string>;
  /** Number of items that each name has had. */
  readonly counts: ReadonlyMap<string, number>;
  /** Nodes that have ended since each join began last. */
  readonly joined: ReadonlyMap<string, ReadonlySet<string>>;
  readonly done: readonly CarriedDone[];
  readonly edges: Edges;
  readonly conflicts: readonly GraphConflict[];
  readonly begun: number;
  readonly age: number;
}

/** How a history stands: `fine`; `long`, so that the run renews itself when no node runs; `full`, so that no other node begins before. */
function standingOf({
  length,
  continueAsNewSuggested,
}: {
  readonly length: number;
  readonly continueAsNewSuggested: boolean;
}): "fine" | "long" | "full" {
  if (continueAsNewSuggested) return "full";
  return length >= RENEWED_EVENTS ? "long" : "fine";
}

// Joins are nodes that begin by themselves: once all nodes in their list have ended and none of those
// is left. A node that never comes holds a join up only until nothing else is left to run.

/** The joins of one run. */
class Joins {
  readonly #lists: ReadonlyMap<string, readonly string[]>;
  /** Nodes that have ended since each join began last. */
  readonly #ended = new Map<string, Set<string>>();
  /** Number of items that have not ended, by node. */
  readonly #open = new Map<string, number>();

  /** `ended` is what the run before this one has passed on. */
  constructor(
    lists: ReadonlyMap<string, readonly string[]>,
    ended: ReadonlyMap<string, ReadonlySet<string>> = new Map(),
  ) {
    this.#lists = lists;
    for (const join of lists.keys()) this.#ended.set(join, new Set(ended.get(join)));
  }

  /** Nodes that have ended since each join began last. */
  get ended(): ReadonlyMap<string, ReadonlySet<string>> {
    return this.#ended;
  }

  /** Notes that a node is to run. */
  opened(nodeName: string): void {
    this.#open.set(nodeName, (this.#open.get(nodeName) ?? 0) + 1);
  }

  /** Notes that a node has run, or never will. */
  closed(nodeName: string): void {
    this.#open.set(nodeName, (this.#open.get(nodeName) ?? 0) - 1);
    for (const [join, names] of this.#lists) {
      if (names.includes(nodeName)) this.#ended.get(join)?.add(nodeName);
    }
  }

  /** Takes a join that is complete; null when there is none. */
  take(): string | null {
    return this.#takeIf(
      (names, ended) =>
        ended.size === new Set(names).size && names.every((name) => this.#isDone(name)),
    );
  }

  /** Takes the first join of which some nodes have ended, when the others will never come. */
  takeIncomplete(): string | null {
    return this.#takeIf((_names, ended) => ended.size > 0);
  }

  /** The nodes in the list of a join; empty for any other node. */
  listOf(nodeName: string): readonly string[] {
    return this.#lists.get(nodeName) ?? [];
  }

  #takeIf(isDue: (names: readonly string[], ended: ReadonlySet<string>) => boolean): string | null {
    for (const [join, names] of this.#lists) {
      const ended = this.#ended.get(join);
      if (ended === undefined || !isDue(names, ended)) continue;
      ended.clear();
      return join;
    }
    return null;
  }

  #isDone(nodeName: string): boolean {
    return (this.#open.get(nodeName) ?? 0) === 0;
  }
}

// ReadyItems are nodes that may run as far as time goes, and wait for room or for `canStart`. They
// stand in one line for each name, so that many of one kind are no work for the others.
//
// Who begins next follows from the items and the state alone: it is the same on every node.

/** The limits of one name. */
interface LineRules {
  readonly concurrency: number;
  /** Undefined when nothing but room is waited for. */
  readonly mayStart: ((item: Item) => boolean) | undefined;
}

interface Line {
  readonly rules: LineRules;
  /** By priority, then by age. */
  readonly items: Item[];
  running: number;
  /** Version of the state with which none of the items may start; -1 when not asked yet. */
  refusedAt: number;
}

/** The items that are ready, and the count of those that run. */
class ReadyItems {
  readonly #concurrency: number;
  readonly #rulesOf: (nodeName: string) => LineRules;
  readonly #lines = new Map<string, Line>();
  #running = 0;

  constructor(concurrency: number, rulesOf: (nodeName: string) => LineRules) {
    this.#concurrency = concurrency;
    this.#rulesOf = rulesOf;
  }

  /** An item has to wait no longer for its time. */
  add(item: Item): void {
    const line = this.#lineOf(item.next.nodeName);
    const { items } = line;
    let [low, high] = [0, items.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = items[middle];
      if (other !== undefined && isBefore(other, item)) low = middle + 1;
      else high = middle;
    }
    items.splice(low, 0, item);
    line.refusedAt = -1;
  }

  /** An item is discarded. */
  remove(item: Item): void {
    const { items } = this.#lineOf(item.next.nodeName);
    const at = items.indexOf(item);
    if (at >= 0) items.splice(at, 1);
  }

  /** Takes the item that begins next; null when none may begin. It counts as running from then on. */
  take(stateVersion: number): Item | null {
    if (this.#running >= this.#concurrency) return null;
    let best: { readonly line: Line; readonly at: number; readonly item: Item } | null = null;
    for (const line of this.#lines.values()) {
      const at = firstOf(line, stateVersion);
      const item = line.items[at];
      if (item !== undefined && (best === null || isBefore(item, best.item))) {
        best = { line, at, item };
      }
    }
    if (best === null) return null;
    best.line.items.splice(best.at, 1);
    best.line.running += 1;
    this.#running += 1;
    return best.item;
  }

  /** An item that was taken has ended. */
  ended(item: Item): void {
    this.#lineOf(item.next.nodeName).running -= 1;
    this.#running -= 1;
  }

  #lineOf(nodeName: string): Line {
    const found = this.#lines.get(nodeName);
    if (found !== undefined) return found;
    const line = { rules: this.#rulesOf(nodeName), items: [], running: 0, refusedAt: -1 };
    this.#lines.set(nodeName, line);
    return line;
  }
}

function isBefore(one: Item, other: Item): boolean {
  const [mine, its] = [one.next.priority ?? 0, other.next.priority ?? 0];
  return mine === its ? one.age < other.age : mine > its;
}

/** Index of the first item of a line that may start; -1 when there is none. */
function firstOf(line: Line, stateVersion: number): number {
  const { rules, items, running } = line;
  if (items.length === 0 || running >= rules.concurrency || line.refusedAt === stateVersion) {
    return -1;
  }
  if (rules.mayStart === undefined) return 0;
  const at = items.findIndex(rules.mayStart);
  if (at < 0) line.refusedAt = stateVersion;
  return at;
}

// Item is one node that is to run, runs, or has failed for good.

/** One node of a run. */
export interface Item {
  /** Name and count, as `ocr#3`: unique in the run. */
  readonly id: string;
  readonly next: NextItem;
  /** The node that named it; null for first ones, and for a join of several. */
  readonly previous: string | null;
  /** Grows from item to item. */
  readonly age: number;
  /** `dead` is a dead letter, which can be retried. `failed` and `cancelled` are final: the run is ending. */
  state: "delayed" | "ready" | "gated" | "running" | "dead" | "failed" | "cancelled";
  /** Machine time in ms at which it came into this state. */
  since: number;
  /** Machine time in ms until which it is delayed; null when it is not. */
  until: number | null;
  /** Message of the error with which it failed for good; null when it has not. */
  error: string | null;
}
