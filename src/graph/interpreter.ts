/**
 * Runs a graph inside a workflow function, including its joins, concurrency limits, compensations and continue-as-new. Each execution of a
 * node is one step, and its whole outcome (state changes, next nodes, data) is that step's checkpoint. Everything else is derived from the
 * checkpoints, identically on every cluster node.
 *
 * Invariants: the state is never changed in place. The operations created depend only on the consumed events, the graph and the input:
 * recorded histories must replay on later versions.
 */
import { createHash } from "node:crypto";
import type { StepContext, StepOptions } from "../api/context.ts";
import type { GraphNodeEvent } from "../api/events.ts";
import type { GraphConflict, GraphExecution } from "../api/graph.ts";
import { GraphLimitError, UnknownGraphNodeError } from "../errors/index.ts";
import { errorOf, failureOf } from "../model/failure.ts";
import { nameProblem } from "../model/names.ts";
import type { Logger } from "../util/logger.ts";
import type { GraphHost } from "../workflow/execution/graph-host.ts";
import type { AnyGraphNode, GraphPlan } from "./graph-plan.ts";
import { answerFor, countEdge, type Edges } from "./graph-report.ts";
import { copyOf, GraphState, isPlain } from "./graph-state.ts";
import { callsOf, type GraphRunContext, withCalls } from "./node-context.ts";
import {
  type Before,
  type NextItem,
  type NextRules,
  nextItems,
  type Outcome,
  outcomeOf,
} from "./outcome.ts";

/** The input of a run, apart from its first nodes. */
interface GraphRunStart {
  readonly state: unknown;
  readonly metadata: Readonly<Record<string, string>>;
  readonly keepsDeadLetters: boolean;
  /** Set if the run continues a graph after continue-as-new. @defaultValue the graph starts */
  readonly renewal?: Renewal | undefined;
}

const DISCARDABLE: ReadonlySet<Item["state"]> = new Set(["delayed", "ready", "dead"]);

/** One run of a graph. */
export class Interpreter {
  readonly #ctx: GraphRunContext;
  readonly #host: GraphHost;
  readonly #plan: GraphPlan;
  readonly #start: GraphRunStart;
  readonly #state: GraphState;
  readonly #joins: Joins;
  readonly #ready: ReadyItems;
  /** All items that have not ended, by id. */
  readonly #items = new Map<string, Item>();
  readonly #keys: Set<string>;
  /** Number of items created so far, by node name. */
  readonly #counts: Map<string, number>;
  readonly #done: Done[] = [];
  /** Edge counts for the diagram. */
  readonly #edges: Edges;
  readonly #executed: GraphExecution[] = [];
  /** Nodes in the order in which their steps or scopes were created. */
  readonly #started: NextItem[] = [];
  /** Number of executions in progress, and of those with a compensation, which a failing run waits for. */
  #running = 0;
  #runningToUndo = 0;
  #startedCount: number;
  #age: number;
  /** True when no node is running and the run is about to continue as new. */
  #isRenewing = false;
  /** True if the input for the next run is too large. This run then continues as long as it can. */
  #isTooLarge = false;
  #failure: { readonly error: unknown } | null = null;
  /** True while `#advance` is on the stack; its loop picks up new items. */
  #isAdvancing = false;
  /** Names of the nodes that were reported for using their context as the state. */
  #warned: Set<string> | null = null;

  constructor(ctx: GraphRunContext, plan: GraphPlan, start: GraphRunStart) {
    this.#ctx = ctx;
    this.#host = ctx.graphHost();
    this.#plan = plan;
    this.#start = start;
    const { renewal } = start;
    this.#state = new GraphState(start.state, plan.reducers, renewal?.conflicts);
    this.#joins = new Joins(plan.joins, renewal?.joined);
    this.#keys = new Set(renewal?.keys);
    this.#counts = new Map(renewal?.counts);
    this.#edges = new Map(renewal?.edges);
    this.#startedCount = renewal?.begun ?? 0;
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

  /** Runs the graph from its first nodes and resolves with the final state. */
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
      payloadBytesMax: this.#host.payloadBytesMax,
    });
    if (this.#start.renewal !== undefined) this.#restore(this.#start.renewal);
    for (const next of first) this.#add(next, null);
    this.#advance();
    let next: Promise<never> | null = null;
    try {
      const isOver = (): boolean =>
        this.#failure === null ? this.#items.size === 0 : this.#runningToUndo === 0;
      do {
        await this.#ctx.condition(() => this.#isRenewing || isOver());
        if (this.#isRenewing) next = this.#renewed();
      } while (next === null && !isOver());
    } catch (error) {
      // Only a cancellation ends this wait. Running nodes are cancelled too, and may clean up.
      this.#failure ??= { error };
      const isIdle = (): boolean => this.#running === 0;
      await this.#ctx.scope("end", (scoped) => scoped.condition(isIdle), { shield: true });
    }
    if (next !== null) return next;
    if (this.#failure === null) return this.#state.value;
    await undo(this.#ctx, this.#done, this.#ctx.logger);
    throw this.#failure.error;
  }

  /** Restores the items and compensations of the previous run. */
  #restore({ items, done }: Renewal): void {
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

  /** Continues the graph as a new run. Returns null if its input would be too large. */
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
      begun: this.#startedCount,
      age: this.#age,
    };
    const input = { format: 1, state: this.#state.value, first: [], metadata, keepsDeadLetters };
    try {
      return this.#ctx.continueAsNew({ ...input, renewal });
    } catch (error) {
      this.#ctx.logger.warn({ err: error }, "the graph cannot continue as new");
      this.#isRenewing = false;
      this.#isTooLarge = true;
      this.#advance();
      return null;
    }
  }

  /** Returns true if no node may start because the history is too long. */
  #isBlockedByHistory(): boolean {
    if (this.#isTooLarge || this.#items.size === 0) return false;
    const status = historyStatusOf(this.#ctx.history);
    this.#isRenewing = status !== "fine" && this.#running === 0;
    return this.#isRenewing || status === "full";
  }

  /** Adds a node to run. */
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
      // The run was cancelled and is ending.
      return;
    }
    if (item.state !== "delayed") return;
    this.#makeReady(item);
    this.#advance();
  }

  /** Makes an item ready to start. */
  #makeReady(item: Item): void {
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

  /** Starts all items that can start now. */
  #advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      while (this.#failure === null && !this.#isBlockedByHistory()) {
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
      // A user function of the graph threw, as it will on every cluster node.
      this.#failure ??= { error };
    } finally {
      this.#isAdvancing = false;
    }
    if (this.#running === 0) this.#state.settled();
  }

  /** Never rejects: an error is the failure of the item, or of the run. */
  async #work(item: Item): Promise<void> {
    const { nodeName, config } = item.next;
    const node = this.#plan.nodeOf(nodeName);
    item.state = "running";
    item.since = this.#ctx.now();
    const { id, previous: previousNodeName, since: startedAt } = item;
    countEdge(this.#edges, previousNodeName ?? "", nodeName);
    const toUndo = node?.compensate === undefined ? 0 : 1;
    this.#running += 1;
    this.#runningToUndo += toUndo;
    try {
      const outcome = await this.#execute(item, node);
      if (node !== undefined && toUndo > 0) {
        this.#done.push({ node, nodeName, config, data: outcome.data });
      }
      this.#state.apply(nodeName, outcome);
      const { data } = outcome;
      const endedAt = this.#ctx.now();
      this.#executed.push(
        data === undefined
          ? { id, nodeName, previousNodeName, startedAt, endedAt }
          : { id, nodeName, previousNodeName, startedAt, endedAt, data },
      );
      if (this.#host.countEvent("graphNodeCompleted")) {
        const result = { durationMs: endedAt - item.since, data: copyForListener(data) };
        this.#host.emit("graphNodeCompleted", { ...this.#eventOf(item), ...result });
      }
      this.#remove(item);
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
    this.#advance();
  }

  async #execute(item: Item, node: AnyGraphNode | undefined): Promise<Outcome> {
    const { nodeName, config } = item.next;
    const { executionsMax } = this.#plan;
    this.#startedCount += 1;
    if (this.#startedCount > executionsMax) throw new GraphLimitError({ executionsMax, nodeName });
    if (node === undefined) throw new UnknownGraphNodeError({ nodeName, known: [] });
    const calls = callsOf(item, this.#start.metadata);
    const { execute, flow, gate } = node;
    if (flow !== undefined) {
      this.#recordStart(item);
      return this.#ctx.scope(nodeName, async (scoped) => {
        const before = this.#before(nodeName);
        return outcomeOf(await flow(withCalls(scoped, calls), before.state, config), before);
      });
    }
    if (item.next.isGated === true) {
      item.state = "gated";
      await this.#ctx.scope("canStart", (scoped) =>
        scoped.step(nodeName, (step) => gate?.(this.#state, config, step)),
      );
      item.state = "running";
      item.since = this.#ctx.now();
    }
    this.#recordStart(item);
    calls["workflowId"] = this.#ctx.workflowId;
    return this.#ctx.step<Outcome>(
      nodeName,
      async (step) => {
        // Use the latest state known here, because the step may have waited a long time.
        const before = this.#before(nodeName);
        const ctx = withCalls(step, calls, (key) => {
          if (isPlain(before.state) && Object.hasOwn(before.state, key)) {
            this.#warnOfContext(step, { nodeName, key });
          }
        });
        const state = copyOf(before.state, "the state");
        const outcome = await execute?.(ctx, state, copyOf(config, "config"));
        if (outcome instanceof Error) {
          const warning = "the node counts as successful; throw the error to fail it";
          step.logger.warn({ graphNode: nodeName, warning }, "a graph node returned an error");
        }
        // Only a copy of the context has this function.
        if ((outcome as Returned)?.globalState?.next === calls["next"]) {
          this.#warnOfContext(step, { nodeName });
        }
        return outcomeOf(outcome, before);
      },
      this.#stepOptionsOf(nodeName, node),
    );
  }

  /**
   * Adds the runtime's default limit, as a step queue. Only the leader reads a step's queue, and the history does not record it, so the
   * limit may differ between cluster nodes and restarts.
   */
  #stepOptionsOf(nodeName: string, { stepOptions }: AnyGraphNode): StepOptions {
    const concurrency = this.#host.nodeConcurrency;
    if (concurrency === undefined || stepOptions.queue !== undefined) return stepOptions;
    const full = `raftwork:node${JSON.stringify([this.#ctx.workflowName, nodeName])}`;
    // A name that is too long would fail the node only where the limit is set.
    const name =
      nameProblem(full) === null ? full : createHash("sha256").update(full).digest("hex");
    return Object.assign({}, stepOptions, { queue: { name, concurrency } });
  }

  /** Warns once per run of a node written as `execute(state)`. Its parameters cannot show that: `execute(ctx)` is valid. */
  #warnOfContext({ logger }: StepContext, fields: { nodeName: string; key?: string }): void {
    this.#warned ??= new Set();
    if (this.#warned.has(fields.nodeName)) return;
    this.#warned.add(fields.nodeName);
    logger.warn(
      fields,
      "a graph node uses its context as the state; write run(state, config) or execute(ctx, state, config)",
    );
  }

  #recordStart(item: Item): void {
    this.#started.push(item.next);
    if (this.#host.countEvent("graphNodeStarted")) {
      this.#host.emit("graphNodeStarted", this.#eventOf(item));
    }
  }

  #eventOf({ id, next }: Item): GraphNodeEvent {
    const { workflowId, runNumber, workflowName } = this.#ctx;
    return { workflowId, runNumber, workflowName, id, nodeName: next.nodeName };
  }

  #before(nodeName: string): Before {
    const { value: state, version } = this.#state;
    return { state, version, rules: this.#rulesFor(nodeName) };
  }

  #rulesFor(nodeName: string): NextRules {
    const isJoin = (other: string): boolean => this.#joins.listOf(other).includes(nodeName);
    return { check: this.#plan.check, isJoin };
  }

  /** Removes an item that has ended or was discarded. */
  #remove(item: Item): void {
    if (this.#items.delete(item.id)) this.#joins.closed(item.next.nodeName);
  }

  /** Handles a node's failure: follows its error edge, keeps it as a dead letter, or fails the run. */
  #failed(item: Item, node: AnyGraphNode | undefined, error: unknown): void {
    const { nodeName, config } = item.next;
    const reason = error instanceof Error ? error : new Error(String(error));
    const isCancelled = this.#ctx.abortSignal.aborted;
    if (!isCancelled && this.#host.countEvent("graphNodeFailed")) {
      // Listeners get a copy, so that they cannot change what the graph sees.
      const result = {
        durationMs: this.#ctx.now() - item.since,
        error: errorOf(failureOf(reason)),
      };
      this.#host.emit("graphNodeFailed", { ...this.#eventOf(item), ...result });
    }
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
        this.#remove(item);
        for (const next of items) this.#add(next, nodeName);
      } catch (thrown) {
        this.#failure = { error: thrown };
      }
    } else if (this.#start.keepsDeadLetters) {
      item.state = "dead";
      this.#ctx.logger.warn(
        { id: item.id, err: error },
        "a graph node failed; waiting for retryNode",
      );
    } else {
      this.#failure = { error };
    }
  }

  /** Retries a dead letter, or starts a delayed node at once. */
  #retry(id: string): void {
    const item = this.#items.get(id);
    if (item?.state === "dead" || item?.state === "delayed") {
      item.error = null;
      this.#makeReady(item);
      this.#advance();
    } else {
      this.#ctx.logger.warn({ id }, "no graph node to retry");
    }
  }

  /** Removes a dead letter or a waiting node from the run. */
  #discard(id: string): void {
    const item = this.#items.get(id);
    if (item === undefined || !DISCARDABLE.has(item.state)) {
      this.#ctx.logger.warn({ id }, "no graph node to discard");
      return;
    }
    if (item.state === "ready") this.#ready.remove(item);
    item.state = "dead";
    this.#remove(item);
    this.#advance();
  }
}

/** What a node may have returned, before it is validated. */
type Returned = { readonly globalState?: { readonly next?: unknown } | null } | null | undefined;

/** Never throws, because a listener must not change the run. The data of a flow node may be something that cannot be copied. */
function copyForListener(data: unknown): unknown {
  try {
    return copyOf(data, "data");
  } catch {
    return undefined;
  }
}

// ---- compensations

/** An execution that can be undone. */
interface Done {
  readonly node: AnyGraphNode;
  readonly nodeName: string;
  readonly config: unknown;
  readonly data: unknown;
}

/** Undoes the executions of a failed run, newest first, each as a step. Continues after one that fails, and is shielded from cancellation. */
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
          logger.error({ err: error, nodeName }, "compensation of a graph node failed");
        }
      }
    },
    { shield: true },
  );
}

// ---- continue-as-new

/** From this history length, a run continues as new as soon as none of its nodes is running. */
const RENEWED_EVENTS = 5000;

/** An execution that may have to be undone. */
interface CarriedDone {
  readonly nodeName: string;
  readonly config: unknown;
  readonly data: unknown;
}

/**
 * What a long graph carries into its next run besides the state: waiting nodes, dead letters, joins and counts. Ended nodes are not
 * carried over; their results are in the state.
 */
export interface Renewal {
  readonly items: readonly Item[];
  readonly keys: ReadonlySet<string>;
  /** Number of items created so far, by node name. */
  readonly counts: ReadonlyMap<string, number>;
  /** Nodes that have ended since each join last started. */
  readonly joined: ReadonlyMap<string, ReadonlySet<string>>;
  readonly done: readonly CarriedDone[];
  readonly edges: Edges;
  readonly conflicts: readonly GraphConflict[];
  readonly begun: number;
  readonly age: number;
}

/** Classifies the history. `long`: continue as new when no node is running. `full`: also start no further node until then. */
function historyStatusOf({
  length,
  continueAsNewSuggested,
}: {
  readonly length: number;
  readonly continueAsNewSuggested: boolean;
}): "fine" | "long" | "full" {
  if (continueAsNewSuggested) return "full";
  return length >= RENEWED_EVENTS ? "long" : "fine";
}

// ---- joins

/**
 * The joins of one run. A join starts automatically once all nodes in its list have ended and none of them is pending. A node that never
 * runs blocks the join only until nothing else is left to run.
 */
class Joins {
  readonly #lists: ReadonlyMap<string, readonly string[]>;
  /** Nodes that have ended since each join last started. */
  readonly #ended = new Map<string, Set<string>>();
  /** Number of items that have not ended, by node. */
  readonly #open = new Map<string, number>();

  /** `ended` is carried over from the previous run. */
  constructor(
    lists: ReadonlyMap<string, readonly string[]>,
    ended: ReadonlyMap<string, ReadonlySet<string>> = new Map(),
  ) {
    this.#lists = lists;
    for (const join of lists.keys()) this.#ended.set(join, new Set(ended.get(join)));
  }

  /** Nodes that have ended since each join last started. */
  get ended(): ReadonlyMap<string, ReadonlySet<string>> {
    return this.#ended;
  }

  /** Records that a node is pending. */
  opened(nodeName: string): void {
    this.#open.set(nodeName, (this.#open.get(nodeName) ?? 0) + 1);
  }

  /** Records that a node has run or never will. */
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

  /** Takes the first join with some ended nodes. Called when its other nodes will never run. */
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

// ---- ready items

/** The start conditions of one node. */
interface QueueRules {
  readonly concurrency: number;
  /** Undefined if the node has no `canStart`. */
  readonly mayStart: ((item: Item) => boolean) | undefined;
}

interface NodeQueue {
  readonly rules: QueueRules;
  /** By priority, then by age. */
  readonly items: Item[];
  running: number;
  /** State version at which `canStart` refused all items; -1 if they have not been checked. */
  refusedAt: number;
}

/**
 * Items that are due and wait for capacity or for `canStart`. There is one queue per node name, so many items of one node do not slow down
 * the others.
 *
 * The order depends only on the items and the state, so it is the same on every cluster node.
 */
class ReadyItems {
  readonly #concurrency: number;
  readonly #rulesOf: (nodeName: string) => QueueRules;
  readonly #queues = new Map<string, NodeQueue>();
  #running = 0;

  constructor(concurrency: number, rulesOf: (nodeName: string) => QueueRules) {
    this.#concurrency = concurrency;
    this.#rulesOf = rulesOf;
  }

  /** Adds an item that is due. */
  add(item: Item): void {
    const queue = this.#queueOf(item.next.nodeName);
    const { items } = queue;
    let low = 0;
    let high = items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = items[middle];
      if (other !== undefined && isBefore(other, item)) low = middle + 1;
      else high = middle;
    }
    if (low === items.length) items.push(item);
    else items.splice(low, 0, item);
    queue.refusedAt = -1;
  }

  /** Removes a discarded item. */
  remove(item: Item): void {
    const { items } = this.#queueOf(item.next.nodeName);
    const at = items.indexOf(item);
    if (at >= 0) items.splice(at, 1);
  }

  /** Takes the next item to start and counts it as running. Returns null if none can start. */
  take(stateVersion: number): Item | null {
    if (this.#running >= this.#concurrency) return null;
    let best: { readonly line: NodeQueue; readonly at: number; readonly item: Item } | null = null;
    for (const queue of this.#queues.values()) {
      const at = firstOf(queue, stateVersion);
      const item = queue.items[at];
      if (item !== undefined && (best === null || isBefore(item, best.item))) {
        best = { line: queue, at, item };
      }
    }
    if (best === null) return null;
    if (best.at === 0) best.line.items.shift();
    else best.line.items.splice(best.at, 1);
    best.line.running += 1;
    this.#running += 1;
    return best.item;
  }

  /** Called when a running item has ended. */
  ended(item: Item): void {
    this.#queueOf(item.next.nodeName).running -= 1;
    this.#running -= 1;
  }

  #queueOf(nodeName: string): NodeQueue {
    const found = this.#queues.get(nodeName);
    if (found !== undefined) return found;
    const queue = { rules: this.#rulesOf(nodeName), items: [], running: 0, refusedAt: -1 };
    this.#queues.set(nodeName, queue);
    return queue;
  }
}

function isBefore(one: Item, other: Item): boolean {
  const mine = one.next.priority ?? 0;
  const its = other.next.priority ?? 0;
  return mine === its ? one.age < other.age : mine > its;
}

/** Returns the index of the first item in a queue that may start, or -1. */
function firstOf(queue: NodeQueue, stateVersion: number): number {
  const { rules, items, running } = queue;
  if (items.length === 0 || running >= rules.concurrency || queue.refusedAt === stateVersion) {
    return -1;
  }
  if (rules.mayStart === undefined) return 0;
  const at = items.findIndex(rules.mayStart);
  if (at < 0) queue.refusedAt = stateVersion;
  return at;
}

/** One instance of a node in a run: pending, running, or permanently failed. */
export interface Item {
  /** Name and count, as `ocr#3`: unique in the run. */
  readonly id: string;
  readonly next: NextItem;
  /** The node that named it; null for initial nodes and for a join of several nodes. */
  readonly previous: string | null;
  /** Sequence number in order of creation. */
  readonly age: number;
  /** `dead` is a dead letter, which can be retried. `failed` and `cancelled` are final: the run is ending. */
  state: "delayed" | "ready" | "gated" | "running" | "dead" | "failed" | "cancelled";
  /** Machine time at which it entered this state, in ms. */
  since: number;
  /** Machine time in ms until which it is delayed; null when it is not. */
  until: number | null;
  /** The error message if it failed permanently; otherwise null. */
  error: string | null;
}
