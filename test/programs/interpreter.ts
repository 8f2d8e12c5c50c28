/** Turns a program into workflows and graphs, through the public API only. Their functions note in the ledger what they see. */
import {
  type AnyWorkflow,
  defineGraph,
  defineWorkflow,
  type FailureWorkflow,
  type GraphNodeContext,
  type GraphRegistry,
  type RunFailure,
  type Saga,
  SagaFailedError,
  type StepContext,
  type WorkflowContext,
  type WorkflowDefinition,
} from "../../src/index.ts";
import { unreachable } from "../../src/util/assert.ts";
import { Account, OPENING_BALANCE, WITHDRAWAL } from "./account.ts";
import {
  type ChildNotes,
  emptyNotes,
  type RunNotes,
  type RunRef,
  runName,
  type Site,
} from "./ledger.ts";
import {
  type Block,
  type BlockOf,
  flatten,
  type Graph,
  type GraphNode,
  namesOf,
  type Part,
  type Program,
  type Workflow,
} from "./program.ts";
import { ONE_SLOT, type Receipt, stepOptionsOf, type World } from "./world.ts";

/** The history limit of a program with a long graph. A graph continues as new at half of it. */
export const HISTORY_EVENTS_MAX = 300;

/** Name of the `onFailure` workflow. */
export const FAILURE_HANDLER = "failure handler";

/** The signals that a poll waits for. */
export const VOTES: readonly string[] = ["yes", "no"];

/** Receipts by node name, and under `order` the names of the nodes that have run. */
export type GraphState = Readonly<Record<string, unknown>>;

/** The input of a workflow. Handlers may still change it after `continueAsNew`. */
interface Carried {
  balance: number;
  round: number;
}

/** The handler of a message, which carries its id. */
type Handle = (ctx: WorkflowContext, id: number) => Promise<void>;

interface Combinator {
  readonly type: string;
  isSettled: boolean;
}

/** The place of a block in one execution of a function. */
interface Frame {
  readonly ctx: WorkflowContext;
  readonly path: string;
  readonly sagas: readonly string[];
  /** The innermost shielded scope around it. */
  readonly shield: { isOpen: boolean } | null;
  /** Whether code around it catches errors. */
  readonly catches: boolean;
  /** The calls of `Promise.all` and `Promise.race` around it. */
  readonly combinators: readonly Combinator[];
  readonly notes: RunNotes;
  /** Null if the function has no variable. */
  readonly account: Account | null;
  /** Shared by the whole execution; null outside the root workflow. */
  readonly inbox: { isListening: boolean; readonly handled: Set<number> } | null;
}

export class Interpreter {
  readonly #world: World;
  readonly #nameOf: (part: Part) => string;
  readonly #definitions = new Map<Part, AnyWorkflow>();

  readonly #isNewCode: boolean;
  readonly #onFailure: FailureWorkflow | undefined;

  constructor(program: Program, world: World, code: "old" | "new") {
    this.#world = world;
    this.#isNewCode = code === "new";
    this.#nameOf = namesOf(program);
    this.#onFailure = program.onFailure && this.#defineFailureHandler();
    for (const part of flatten(program) as (Block | Workflow)[]) {
      if (part.type === "workflow") this.#definitions.set(part, this.#defineRoot(part));
      if (part.type === "child") this.#definitions.set(part, this.#defineChild(part));
      if (part.type === "graph") this.#definitions.set(part, this.#defineGraph(part));
    }
  }

  get workflows(): AnyWorkflow[] {
    return [...this.#definitions.values(), ...(this.#onFailure ? [this.#onFailure] : [])];
  }

  /** The definition and the input with which a workflow, a child or a graph is started. */
  startOf(
    part: Workflow | Graph | BlockOf<"child">,
  ): [WorkflowDefinition<unknown, unknown>, unknown] {
    const definition = this.#definitions.get(part) as WorkflowDefinition<unknown, unknown>;
    if (part.type !== "graph") return [definition, { balance: OPENING_BALANCE, round: 1 }];
    const filler = part.long ? [{ nodeName: "filler", config: HISTORY_EVENTS_MAX / 2 - 3 }] : [];
    const initialNodes = [...this.nextNodes(part.next), ...filler];
    return [definition, { initialState: { order: [] }, initialNodes }];
  }

  // ---- workflows

  #defineFailureHandler(): FailureWorkflow {
    const { ledger, tenant } = this.#world;
    const options = { name: FAILURE_HANDLER, version: 1, queue: ONE_SLOT };
    return defineWorkflow(options, async (ctx, failure: RunFailure) => {
      await ctx.step("report", ({ idempotencyKey, metadata }) => {
        if (metadata["tenant"] !== tenant)
          ledger.violated("a step sees its tenant", ctx.workflowId);
        ledger.reported.set(idempotencyKey, `${runName(failure)} ${failure.status}`);
      });
    });
  }

  #defineRoot(root: Workflow): AnyWorkflow {
    const options = {
      name: this.#nameOf(root),
      version: 1,
      queue: root.queued && ONE_SLOT,
      onFailure: this.#onFailure,
    };
    return defineWorkflow<Carried, number>(options, async (ctx, carried) => {
      const account = await Account.open(ctx, carried, this.#world.ledger);
      const inbox = { isListening: false, handled: new Set<number>() };
      const frame = { ...this.#frameOf(ctx), account, inbox };
      ctx.onQuery("balance", () => account.read("a query"));
      const { exclusive } = root;
      const alone = this.#watchOverlaps(exclusive === true);
      const deposit = alone(async (scoped, id) => {
        const inner = this.#received({ ...frame, ctx: scoped }, id);
        try {
          await account.add(1, false);
          await this.#sequence(root.onDeposit, inner);
        } catch (error) {
          frame.notes.hasFailedHandler = true;
          throw error;
        }
      });
      ctx.onSignal("deposit", { exclusive, handle: deposit });
      ctx.onUpdate("withdraw", {
        exclusive,
        validate: () => {
          if (account.read("a validator") < WITHDRAWAL) throw new Error("insufficient funds");
        },
        handle: alone(async (scoped, id) => {
          const inner = this.#received({ ...frame, ctx: scoped }, id);
          if (!exclusive) await account.add(-WITHDRAWAL, false);
          await this.#sequence(root.onWithdraw, { ...inner, catches: true });
          if (exclusive) await account.add(-WITHDRAWAL, false);
        }),
      });
      const { round } = carried;
      await this.#sequence(
        root.body,
        round === 1 ? frame : { ...frame, path: `${frame.path}/again` },
      );
      if (root.continues && round === 1) {
        carried.round = 2;
        return ctx.continueAsNew(carried);
      }
      if (flatten(root).some(({ type }) => type === "poll")) await this.#takeVotes(frame);
      // The notes that no `listen` has taken are still buffered.
      this.#listen(frame);
      return account.read("the function");
    });
  }

  /** Returns a wrapper for the handlers of one execution. Exclusive ones must not overlap. */
  #watchOverlaps(isExclusive: boolean): (handle: Handle) => Handle {
    let running: number | null = null;
    return (handle) => {
      if (!isExclusive) return handle;
      return async (ctx, id) => {
        if (running !== null)
          this.#world.ledger.violated("exclusive handlers run alone", `${id} beside ${running}`);
        running = id;
        try {
          await handle(ctx, id);
        } finally {
          running = null;
        }
      };
    };
  }

  #defineChild(child: BlockOf<"child">): AnyWorkflow {
    const hasVariable = flatten(child).some(({ type }) => type === "assign");
    return defineWorkflow(
      { name: this.#nameOf(child), version: 1, onFailure: this.#onFailure },
      async (ctx, carried: Carried) => {
        const account = hasVariable ? await Account.open(ctx, carried, this.#world.ledger) : null;
        await this.#sequence(child.body, { ...this.#frameOf(ctx), account });
      },
    );
  }

  #frameOf(ctx: WorkflowContext): Frame {
    const notes = this.#notesOf(ctx);
    return {
      ctx,
      path: ctx.workflowId,
      sagas: [],
      shield: null,
      catches: false,
      combinators: [],
      notes,
      account: null,
      inbox: null,
    };
  }

  #notesOf(run: RunRef): RunNotes {
    return this.#world.isLive ? this.#world.ledger.notesOf(run) : emptyNotes();
  }

  /** Notes that a handler has received a message, and returns the frame for its blocks. */
  #received(frame: Frame, id: number): Frame {
    if (frame.inbox?.handled.has(id)) {
      this.#world.ledger.violated("a message is handled once", `message ${id} twice in one run`);
    }
    frame.inbox?.handled.add(id);
    frame.notes.handled.add(id);
    return { ...frame, path: `${frame.ctx.workflowId}/message${id}` };
  }

  /** Registers the handler for notes, unless there is one. Returns whether it has. */
  #listen(frame: Frame): boolean {
    if (frame.inbox === null || frame.inbox.isListening) return false;
    frame.inbox.isListening = true;
    frame.ctx.onSignal("note", (scoped, id) => {
      // A handler whose calls all reject cannot handle anything.
      if (!scoped.abortSignal.aborted) this.#received(frame, id as number);
    });
    return true;
  }

  /** Takes the votes that no poll has taken. They have all been sent by the end of the timeout. */
  async #takeVotes(frame: Frame): Promise<void> {
    for (const name of VOTES) {
      for (;;) {
        const id = await frame.ctx.waitForSignal(name, { timeout: "2m" });
        if (id === undefined) break;
        this.#received(frame, id as number);
      }
    }
    frame.notes.hasTakenVotes = true;
  }

  // ---- blocks

  async #sequence(body: readonly Block[] | undefined, frame: Frame): Promise<void> {
    for (const block of body ?? []) {
      try {
        await this.#run(block, frame);
        this.#comparePast(`${frame.path}/${this.#nameOf(block)}`, frame);
      } finally {
        frame.account?.read("the function");
      }
    }
  }

  /** What the old code has seen after a block, every later execution sees again. */
  #comparePast(path: string, { ctx, notes, account }: Frame): void {
    const seen = `${ctx.now()} ms, balance ${account?.read("the function")}`;
    const before = notes.past.get(path) ?? seen;
    if (!this.#world.isDeploying) notes.past.set(path, before);
    if (before !== seen)
      this.#world.ledger.violated("the past stays", `${path}: ${before}, then ${seen}`);
  }

  async #run(block: Block, frame: Frame): Promise<unknown> {
    const name = this.#nameOf(block);
    switch (block.type) {
      case "step":
        return this.#step(block, frame);
      case "sleep":
        return frame.ctx.sleep(block.ms ?? 1);
      case "throw":
        throw new Error(`${name} has thrown`);
      case "assign":
        return frame.account?.add(1, frame.shield?.isOpen === true);
      case "sequence":
        return this.#sequence(block.body, frame);
      case "all":
      case "race":
        return block.body.length === 0 ? undefined : this.#combine(block.type, block.body, frame);
      case "allSettled":
        return Promise.allSettled(
          block.body.map((one) => this.#run(one, { ...frame, catches: true })),
        );
      case "map":
        return frame.ctx.map(
          name,
          Array.from({ length: block.items ?? 1 }, (_, index) => `${frame.path}/${name}.${index}`),
          (ctx, path) => this.#sequence(block.body, { ...frame, ctx, path }),
          { concurrency: block.concurrency },
        );
      case "scope":
        return this.#scope(name, block, frame);
      case "try":
        return this.#try(block, frame);
      case "listen":
        return this.#listenIn(block, frame);
      case "patch":
        return this.#patch(name, block, frame);
      case "poll":
        return this.#poll(name, block.body, frame);
      case "saga":
        return this.#saga(name, block.body, frame);
      case "child":
      case "graph":
        return this.#child(block, frame);
      default:
        return unreachable(block);
    }
  }

  #combine(type: "all" | "race", body: readonly Block[], frame: Frame): Promise<unknown> {
    const own = { type, isSettled: false };
    const inner = { ...frame, combinators: [...frame.combinators, own] };
    const branches = body.map((one) => this.#run(one, inner));
    const combined = type === "all" ? Promise.all(branches) : Promise.race(branches);
    const settled = (): void => {
      own.isSettled = true;
    };
    combined.then(settled, settled);
    return combined;
  }

  async #patch(name: string, { body, old }: BlockOf<"patch">, frame: Frame): Promise<void> {
    const undecided = frame.combinators.filter(({ isSettled }) => !isSettled);
    const isNew = this.#isNewCode && (await frame.ctx.patched(name));
    if (!isNew && undecided.some(({ isSettled }) => isSettled))
      this.#world.ledger.hasOvertakenMarker = true;
    if (isNew) {
      // Nothing that the old code did after this point is in the history.
      frame.notes.past.clear();
      frame.notes.isPatched = true;
    }
    const path = `${frame.path}/${name}.${isNew ? "new" : "old"}`;
    await this.#sequence(isNew ? body : old, { ...frame, path });
  }

  async #poll(name: string, body: readonly Block[], frame: Frame): Promise<void> {
    const { ctx, inbox } = frame;
    const waits = inbox === null ? [] : VOTES.map((vote) => ctx.waitForSignal(vote));
    // The engine sees the end of this race itself.
    const combinators = [...frame.combinators, { type: "race", isSettled: false }];
    const rival = ctx.scope(name, (inner) =>
      this.#sequence(body, { ...frame, ctx: inner, combinators }),
    );
    const id = await Promise.race([...waits, rival]);
    if (id !== undefined) this.#received(frame, id as number);
  }

  async #step(block: BlockOf<"step">, { ctx, path, sagas, notes, account }: Frame): Promise<void> {
    const world = this.#world;
    const name = this.#nameOf(block);
    const site: Site = { path: `${path}/${name}`, work: block, sagas };
    const undo = sagas.length === 0 ? undefined : block.undo;
    const saga = ctx as WorkflowContext & Saga;
    const options = stepOptionsOf(block);
    if (undo === "addCompensation") {
      const { atMostOnce: _atMostOnce, ...repeatable } = block;
      saga.addCompensation(
        block.undoHasItsName ? name : `undo ${name}`,
        (step) => world.undo(site, step),
        stepOptionsOf(repeatable),
      );
    }
    const compensate = (receipt: Receipt, step: StepContext) =>
      world.undo(site, step, world.keyIn(receipt));
    const perform = (step: StepContext): Promise<Receipt> => {
      account?.read("a step");
      return world.perform(site, step);
    };
    const receipt = await saga.step(
      name,
      perform,
      undo === "compensate" ? { ...options, compensate } : options,
    );
    notes.receipts.set(site.path, world.keyIn(receipt));
  }

  async #scope(name: string, block: Omit<BlockOf<"scope">, "type">, frame: Frame): Promise<void> {
    const own = { isOpen: true };
    const shield = block.shield ? own : frame.shield;
    const run = (ctx: WorkflowContext): Promise<void> =>
      this.#sequence(block.body, { ...frame, ctx, shield }).finally(() => {
        own.isOpen = false;
      });
    await frame.ctx.scope(name, run, { timeout: block.timeoutMs, shield: block.shield });
  }

  async #try(block: BlockOf<"try">, frame: Frame): Promise<void> {
    try {
      await this.#sequence(block.body, { ...frame, catches: true });
    } catch (error) {
      const { cleanUp: body = [] } = block;
      if (body.length > 0) await this.#scope(this.#nameOf(block), { shield: true, body }, frame);
      if (block.rethrows) throw error;
    }
  }

  async #listenIn(block: BlockOf<"listen">, frame: Frame): Promise<void> {
    let isMine = false;
    const run = (ctx: WorkflowContext): Promise<void> => {
      isMine = this.#listen({ ...frame, ctx });
      return this.#sequence(block.body, { ...frame, ctx });
    };
    try {
      await frame.ctx.scope(this.#nameOf(block), run, { timeout: block.timeoutMs });
    } finally {
      if (isMine && frame.inbox !== null) frame.inbox.isListening = false;
    }
  }

  async #saga(name: string, body: readonly Block[], frame: Frame): Promise<void> {
    const path = `${frame.path}/${name}`;
    const { sagas } = frame.notes;
    try {
      await frame.ctx.saga(name, (ctx) => {
        if (!sagas.has(path)) sagas.set(path, "open");
        return this.#sequence(body, { ...frame, ctx, sagas: [...frame.sagas, path] });
      });
      sagas.set(path, "completed");
    } catch (error) {
      const isUndoFailed = error instanceof SagaFailedError;
      if (sagas.has(path)) sagas.set(path, isUndoFailed ? "undoFailed" : "failed");
      // This async function hides from the engine that nobody listens, and a race lets the run go on: that acts as a `catch`.
      const race = frame.combinators.findIndex(({ type }) => type === "race");
      const hasLost = race >= 0 && frame.combinators.slice(race).some(({ isSettled }) => isSettled);
      if (isUndoFailed && !frame.catches && !hasLost) frame.notes.hasUncaughtUndoFailure = true;
      throw error;
    }
  }

  async #child(
    block: BlockOf<"child" | "graph">,
    { ctx, path, sagas, notes }: Frame,
  ): Promise<void> {
    const workflowId = `${path}/${this.#nameOf(block)}`;
    const { cancellation, parentClosePolicy } = block;
    const child: ChildNotes = notes.children.get(workflowId) ?? {
      ...block,
      sagas,
      isCancelled: false,
    };
    notes.children.set(workflowId, child);
    ctx.abortSignal.addEventListener("abort", () => {
      child.isCancelled = true;
    });
    const [definition, input] = this.startOf(block);
    await ctx.runChild(definition, input, { workflowId, cancellation, parentClosePolicy });
  }

  // ---- graphs

  #defineGraph(graph: Graph): AnyWorkflow {
    const filler = (_ctx: unknown, _state: unknown, left: unknown) => ({
      nextNodes: left === 0 ? [] : [{ nodeName: "filler", config: Number(left) - 1 }],
    });
    const nodes = this.#nodesOf(graph.next, true).map(({ name, ...node }) => [name, node]);
    return defineGraph<GraphState, Record<string, unknown>>({
      name: this.#nameOf(graph),
      version: 1,
      concurrency: graph.concurrency,
      onFailure: this.#onFailure,
      reducers: { order: (all, more) => [all, more].flat() },
      nodes: { ...Object.fromEntries(nodes), filler },
    });
  }

  /** Registers the nodes of a `registeredGraph`. */
  register(registry: GraphRegistry, first: readonly GraphNode[]): void {
    for (const node of this.#nodesOf(first, false)) registry.registerNode(node as never);
  }

  nextNodes(nodes: readonly GraphNode[] = []) {
    return nodes.map((node) => ({
      nodeName: this.#nameOf(node),
      delay: node.delayMs,
      priority: node.priority,
    }));
  }

  #nodesOf(nodes: readonly GraphNode[], isDefined: boolean): { name: string }[] {
    return nodes.flatMap((node, at) => {
      const before = node.waits && nodes[at - 1];
      const canStart = before && ((state: GraphState) => this.#nameOf(before) in state);
      const own = {
        name: this.#nameOf(node),
        canStart,
        ...this.#codeOf(node, isDefined, canStart),
      };
      return [own, ...this.#nodesOf(node.next ?? [], isDefined)];
    });
  }

  #codeOf(node: GraphNode, isDefined: boolean, canStart?: (state: GraphState) => boolean): object {
    const world = this.#world;
    const name = this.#nameOf(node);
    const resultOf = (receipt: Receipt | null) => ({
      update: { [name]: receipt, ...(isDefined ? { order: [name] } : {}) },
      nextNodes: this.nextNodes(node.next),
      data: receipt,
    });
    if (node.type === "flow") {
      const flow = async (ctx: WorkflowContext) => {
        await this.#sequence(node.body, this.#frameOf(ctx));
        return resultOf(null);
      };
      return { flow };
    }
    const siteOf = (id: string): Site => ({ path: `${id}/${name}`, work: node, sagas: [id] });
    const execute = async (step: GraphNodeContext, state: GraphState) => {
      if (canStart?.(state) === false) world.ledger.violated("a node starts when it can", name);
      return resultOf(await world.perform(siteOf(step.workflowId), step));
    };
    const compensate = (step: StepContext, { data }: { data: Receipt }) => {
      const key = world.keyIn(data);
      const workflowId = world.ledger.effects.get(key)?.by.run.workflowId ?? "";
      return world.undo(siteOf(workflowId), step, key);
    };
    return { ...stepOptionsOf(node), execute, ...(node.undo === undefined ? {} : { compensate }) };
  }
}
