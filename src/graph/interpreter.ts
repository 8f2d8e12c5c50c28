/**
 * Interpreter runs a graph within the function of a workflow. Each execution of a node is one step,
 * and all that it led to (changes of the state, next nodes, data) is the checkpoint of that step.
 * Everything else is computed from the checkpoints, the same on every node.
 *
 * Invariants: the state is never changed in place. The operations that are created depend on consumed
 * events, the graph and the start alone: recorded histories must fit later versions.
 */
import type { GraphExecution } from "../api/graph.ts";
import { GraphLimitError, UnknownGraphNodeError } from "../errors/index.ts";
import { type Done, undo } from "./compensation.ts";
import { countEdge, type Edges } from "./graph-drawing.ts";
import type { AnyGraphNode, GraphPlan } from "./graph-plan.ts";
import { answerFor } from "./graph-report.ts";
import { copyOf, GraphState } from "./graph-state.ts";
import type { Item } from "./item.ts";
import { Joins } from "./joins.ts";
import { callsOf, type GraphRunContext, withCalls } from "./node-context.ts";
import {
  type Before,
  type NextItem,
  type NextRules,
  nextItems,
  type Outcome,
  outcomeOf,
} from "./outcome.ts";
import { ReadyItems } from "./ready-items.ts";
import { type Renewal, standingOf } from "./renewal.ts";

/** What a run begins with, beside its first nodes. */
export interface GraphRunStart {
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
