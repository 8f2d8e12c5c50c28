/**
 * Turns a program into workflows and graphs, through the public API only. Their functions note in
 * the ledger what they see.
 */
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
  type ScopeOptions,
  type StepContext,
  type WorkflowContext,
  type WorkflowDefinition,
} from "../../../src/index.ts";
import { unreachable } from "../../../src/util/base/assert.ts";
import { Account, OPENING_BALANCE, WITHDRAWAL } from "./account.ts";
import { branchOf, type Frame, itemOf, outlivesFailure } from "./frame.ts";
import {
  type Call,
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
  repeatsInFork,
  type Workflow,
} from "./program.ts";
import { durationOf, ONE_SLOT, type Receipt, stepOptionsOf, type World } from "./world.ts";

/** The history limit of a program with a long graph. A graph continues as new at half of it. */
export const HISTORY_EVENTS_MAX = 300;

/** Name of the `onFailure` workflow. */
export const FAILURE_HANDLER = "failure handler";

/** The signals that a poll waits for. */
export const VOTES: readonly string[] = ["yes", "no"];

/** The code of the error that blocks a fork. */
export const FORK_MISMATCH = "ERR_FORK_MISMATCH";

const PARK = { retry: { whenExhausted: "park" } } as const;
const REPEAT = { afterFailure: "repeat" } as const;

/** Receipts by node name, and under `order` the names of the nodes that have run. */
export type GraphState = Readonly<Record<string, unknown>>;

/** The input of a workflow. Handlers may still change it after `continueAsNew`. */
interface Carried {
  balance: number;
  round: number;
}

/** The handler of a message, which carries its id. */
type Handle = (ctx: WorkflowContext, id: number) => Promise<void>;

function itemsOf({ items = 2 }: { readonly items?: number }): number[] {
  return Array.from({ length: items }, (_, item) => item);
}

export class Interpreter {
  readonly #world: World;
  readonly #nameOf: (part: Part) => string;
  readonly #definitions = new Map<Part, AnyWorkflow>();

  readonly #isNewCode: boolean;
  readonly #repeatsInFork: boolean;
  readonly #hasOwnNames: boolean;
  readonly #onFailure: FailureWorkflow | undefined;
  readonly #stepDefaults: typeof PARK | undefined;

  constructor(program: Program, world: World, code: "old" | "new") {
    this.#world = world;
    this.#isNewCode = code === "new";
    this.#repeatsInFork = repeatsInFork(program);
    this.#hasOwnNames = program.hasOwnNames === true;
    this.#nameOf = namesOf(program);
    this.#stepDefaults = program.parks && PARK;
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
      stepDefaults: this.#stepDefaults,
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
          await this.#function(root.onDeposit, inner);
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
          await this.#function(root.onWithdraw, { ...inner, catches: true });
          if (exclusive) await account.add(-WITHDRAWAL, false);
        }),
      });
      const { round } = carried;
      await this.#function(
        root.body,
        round === 1 ? frame : { ...frame, path: `${frame.path}/again` },
      );
      if (root.continues && round === 1) {
        carried.round = 2;
        frame.seen.hasContinued = true;
        return ctx.continueAsNew(carried);
      }
      // A poll that an error has left behind may still wait, so these waits need their own scope.
      if (flatten(root).some(({ type }) => type === "poll"))
        await ctx.scope("votes", (own) => this.#takeVotes({ ...frame, ctx: own }));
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
      {
        name: this.#nameOf(child),
        version: 1,
        onFailure: this.#onFailure,
        stepDefaults: this.#stepDefaults,
      },
      async (ctx, carried: Carried) => {
        const account = hasVariable ? await Account.open(ctx, carried, this.#world.ledger) : null;
        await this.#function(child.body, { ...this.#frameOf(ctx), account });
        return ctx.workflowId;
      },
    );
  }

  #frameOf(ctx: WorkflowContext): Frame {
    const notes = this.#notesOf(ctx);
    return {
      ctx,
      path: ctx.workflowId,
      scopes: "",
      branches: {},
      item: undefined,
      errors: [],
      seen: {
        hasError: false,
        isCancelled: () => ctx.abortSignal.aborted,
        failedIn: [],
        hasMarker: false,
        isPolling: false,
        hasContinued: false,
        running: 0,
        pending: new Set(),
      },
      tried: [],
      handling: null,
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
    return { ...frame, path: `${frame.ctx.workflowId}/message${id}`, scopes: `message${id}/` };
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

  /** Runs the body of a function or a handler, and throws the errors that it has collected. */
  async #function(body: readonly Block[] | undefined, frame: Frame): Promise<void> {
    const errors: unknown[] = [];
    frame.seen.running++;
    try {
      await this.#sequence(body, { ...frame, errors });
    } finally {
      frame.seen.running--;
    }
    if (errors.length > 0) throw new AggregateError(errors, "some items have failed");
  }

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
    const path = this.#pathOf(block, frame);
    switch (block.type) {
      case "step":
        return this.#step(block, frame);
      case "sleep":
        return this.#call(frame, path, "sleep", () =>
          frame.ctx.sleep(Math.max(durationOf(block, frame.item), 1)),
        );
      case "throw":
        frame.seen.hasError = true;
        throw new Error(`${this.#nameOf(block)} has thrown`);
      case "assign":
        return frame.account?.add(1, frame.shield?.isOpen === true);
      case "sequence":
        return this.#sequence(block.body, frame);
      case "all":
      case "race":
        return this.#combine(block.type, frame, block.body, (one, inner, at) =>
          this.#run(one, branchOf(inner, path, at)),
        );
      case "allSettled":
        return this.#allSettled(block, frame);
      case "loop":
        for (const item of itemsOf(block))
          await this.#sequence(block.body, itemOf(frame, path, item));
        return undefined;
      case "each":
        return this.#combine("all", frame, itemsOf(block), (item, inner) =>
          this.#sequence(block.body, itemOf(branchOf(inner, path, item), path, item)),
        );
      case "map":
        return this.#map(block, frame);
      case "scope":
        return this.#scope(block, frame);
      case "try":
        return this.#try(block, frame);
      case "listen":
        return this.#listenIn(block, frame);
      case "patch":
        return this.#patch(block, frame);
      case "poll":
        return this.#poll(block, frame);
      case "saga":
        return this.#saga(block, frame);
      case "child":
      case "graph":
        return this.#child(block, frame);
      default:
        return unreachable(block);
    }
  }

  #pathOf(block: Block, frame: Frame): string {
    return `${frame.path}/${this.#nameOf(block)}`;
  }

  /** The name that the engine gets for the call at `path`. */
  #callName(path: string, usual: string): string {
    return this.#hasOwnNames ? path : usual;
  }

  /** Makes a call to the context, and notes it with its outcome. */
  async #call<T>(frame: Frame, path: string, name: string, make: () => Promise<T>): Promise<T> {
    const { notes, scopes, branches, seen } = frame;
    const call: Call = {
      path,
      name: scopes + name,
      beside: [...seen.pending],
      outcome: "pending",
    };
    seen.pending.add(path);
    if (!notes.calls.has(path)) notes.calls.set(path, call);
    const noted = notes.calls.get(path) as Call;
    try {
      const result = await make();
      noted.outcome = "resolved";
      return result;
    } catch (error) {
      noted.outcome = "rejected";
      seen.hasError = true;
      seen.failedIn.push(branches);
      if ((error as { code?: string }).code === FORK_MISMATCH)
        this.#world.ledger.violated("a blocked fork does nothing more", `${path} has thrown`);
      throw error;
    } finally {
      seen.pending.delete(path);
    }
  }

  /**
   * Makes a call that opens a scope. `make` gets the name for the engine, and the frame for the
   * blocks in it.
   */
  #callScope<T>(
    block: Block,
    frame: Frame,
    make: (name: string, inner: Frame) => Promise<T>,
  ): Promise<T> {
    const path = this.#pathOf(block, frame);
    const name = this.#callName(path, block.name ?? this.#nameOf(block));
    const inner = { ...frame, scopes: `${frame.scopes}${name}/` };
    return this.#call(frame, path, name, () => make(name, inner));
  }

  #combine<T>(
    type: "all" | "race",
    frame: Frame,
    items: readonly T[],
    run: (item: T, inner: Frame, at: number) => Promise<unknown>,
  ): Promise<unknown> | undefined {
    if (items.length === 0) return undefined;
    const own = { type, isSettled: false };
    const inner = { ...frame, combinators: [...frame.combinators, own] };
    const branches = items.map((item, at) => run(item, inner, at));
    const combined = type === "all" ? Promise.all(branches) : Promise.race(branches);
    const settled = (): void => {
      own.isSettled = true;
    };
    combined.then(settled, settled);
    return combined;
  }

  async #allSettled(block: BlockOf<"allSettled">, frame: Frame): Promise<void> {
    const path = this.#pathOf(block, frame);
    const ends = await Promise.allSettled(
      block.body.map((one, at) => this.#run(one, branchOf({ ...frame, catches: true }, path, at))),
    );
    for (const end of ends)
      if (block.collects && end.status === "rejected") frame.errors.push(end.reason);
  }

  #map(block: BlockOf<"map">, frame: Frame): Promise<unknown> {
    const path = this.#pathOf(block, frame);
    return this.#callScope(block, frame, (name, inner) =>
      frame.ctx.map(
        name,
        itemsOf({ items: block.items ?? 1 }),
        (ctx, item) => {
          const own = itemOf(branchOf(inner, path, item), path, item);
          return this.#sequence(block.body, { ...own, ctx, scopes: `${inner.scopes}${item}/` });
        },
        { concurrency: block.concurrency },
      ),
    );
  }

  async #patch(block: BlockOf<"patch">, frame: Frame): Promise<void> {
    const { ctx, item = 0 } = frame;
    if ((block.onlyItem ?? item) !== item) return;
    const name = this.#nameOf(block);
    const undecided = frame.combinators.filter(({ isSettled }) => !isSettled);
    frame.seen.hasMarker ||= !this.#isNewCode;
    const isNew = this.#isNewCode && (block.awaits ? await ctx.patched(name) : ctx.isPatched(name));
    if (block.awaits && !isNew && undecided.some(({ isSettled }) => isSettled))
      this.#world.ledger.overtakenMarkers.add(ctx.workflowId);
    // Nothing that the old code did after this point is in the history.
    if (isNew) frame.notes.past.clear();
    frame.notes.hasNewBranch ||= isNew;
    const path = `${frame.path}/${name}.${isNew ? "new" : "old"}`;
    await this.#sequence(isNew ? block.body : block.old, { ...frame, path });
  }

  async #poll(block: BlockOf<"poll">, frame: Frame): Promise<void> {
    const { ctx, inbox, seen } = frame;
    // A wait inside the loser of a race would take votes that are meant for a later one.
    const isInRace = frame.combinators.some(({ type }) => type === "race");
    const takesVotes = inbox !== null && !seen.isPolling && !isInRace;
    const waits = takesVotes ? VOTES.map((vote) => ctx.waitForSignal(vote)) : [];
    seen.isPolling ||= takesVotes;
    // The engine sees the end of this race itself, if it gets the promise of the scope.
    const combinators = [...frame.combinators, { type: "race", isSettled: false }];
    const id = await this.#callScope(block, frame, (name, inner) => {
      const rival = ctx.scope(name, (scoped) =>
        this.#sequence(block.body, { ...inner, ctx: scoped, combinators }),
      );
      const race = Promise.race([...waits, rival]);
      const ended = (): void => void (seen.isPolling &&= !takesVotes);
      race.then(ended, ended);
      return race;
    });
    if (id !== undefined) this.#received(frame, id as number);
  }

  async #step(block: BlockOf<"step">, frame: Frame): Promise<void> {
    const { ctx, sagas, notes, account, item, handling } = frame;
    const world = this.#world;
    const path = this.#pathOf(block, frame);
    const usual = block.helper ? "setStatus" : (block.name ?? this.#nameOf(block));
    const name = this.#callName(path, usual);
    const repeatedBy = this.#repeatsInFork
      ? (handling?.repeatedBy ?? (outlivesFailure(frame) ? "fork" : undefined))
      : block.helper
        ? "step"
        : handling?.repeatedBy;
    const isAfterMarker = frame.seen.hasMarker;
    const site: Site = {
      path,
      work: block,
      sagas,
      item,
      repeatedBy,
      isAfterError: frame.seen.hasError || frame.seen.isCancelled(),
      handlesError: handling?.hasError === true,
      isAfterMarker,
    };
    const undo = sagas.length === 0 ? undefined : block.undo;
    const saga = ctx as WorkflowContext & Saga;
    const options = { ...stepOptionsOf(block), ...(repeatedBy === "step" && REPEAT) };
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
    try {
      const receipt = await this.#call(frame, path, `step:${name}`, () =>
        saga.step(name, perform, undo === "compensate" ? { ...options, compensate } : options),
      );
      const key = world.keyIn(receipt);
      notes.receipts.set(path, key);
      world.arrived(ctx, path, world.makerOf(key));
      for (const keys of frame.tried) keys.push(key);
      if (handling?.repeatedBy) this.#checkCleanUp(key, handling.tried);
    } catch (error) {
      const [, maker] = /^Step .*: (\S+) has failed$/.exec((error as Error).message) ?? [];
      if (maker !== undefined) world.arrived(ctx, path, maker);
      throw error;
    } finally {
      notes.isPastMarker ||=
        isAfterMarker && world.ledger.attempts.some((one) => one.site.path === path);
    }
  }

  /**
   * Error handling that forks repeat must not keep its result from before the success of a step
   * that had failed in its `try`.
   */
  #checkCleanUp(key: string, tried: readonly string[]): void {
    const { ledger } = this.#world;
    const cleanUp = ledger.effects.get(key);
    if (!cleanUp?.by.site.handlesError || ledger.mixUps.length > 0) return;
    // A step without an answer runs again with its old key, so the service shows no new effect.
    const retry = cleanUp.by.lost && ledger.attempts.findLast((one) => one.idempotencyKey === key);
    const ranAt = Math.max(cleanUp.at, retry?.startedAt ?? 0);
    for (const { by } of tried.flatMap((one) => ledger.effects.get(one) ?? [])) {
      const hadFailed = ledger.notesOf(cleanUp.by.run).calls.get(by.site.path)?.outcome;
      if (hadFailed === "rejected" && by.startedAt > ranAt)
        ledger.violated(
          "a fork repeats error handling",
          `${cleanUp.by.site.path} did not follow ${by.site.path}`,
        );
    }
  }

  #scope(block: BlockOf<"scope">, frame: Frame): Promise<void> {
    const options = { timeout: block.timeoutMs, shield: block.shield };
    return this.#callScope(block, frame, (name, inner) =>
      this.#open(name, block.body, inner, options),
    );
  }

  #open(name: string, body: readonly Block[], frame: Frame, options: ScopeOptions): Promise<void> {
    const own = { isOpen: true };
    const shield = options.shield ? own : frame.shield;
    const run = (ctx: WorkflowContext): Promise<void> =>
      this.#sequence(body, { ...frame, ctx, shield }).finally(() => {
        own.isOpen = false;
      });
    return frame.ctx.scope(name, run, options);
  }

  async #try(block: BlockOf<"try">, frame: Frame): Promise<void> {
    const tried: string[] = [];
    let hasError = false;
    try {
      await this.#sequence(block.body, { ...frame, catches: true, tried: [...frame.tried, tried] });
    } catch (error) {
      hasError = true;
      frame.seen.hasError = true;
      if (block.catch?.length) await this.#handle(block, "catch", frame, { hasError, tried });
      if (block.throws === "same") throw error;
      // oxlint-disable-next-line preserve-caught-error -- without a cause, nothing leads from the run's error to the failed step
      if (block.throws === "new") throw new Error(`${this.#nameOf(block)} has given up`);
      if (block.throws === "later") frame.errors.push(error);
    } finally {
      if (block.finally?.length) await this.#handle(block, "finally", frame, { hasError, tried });
    }
  }

  /**
   * Runs a `catch` or `finally` block. Its author says "repeat" if it could be taken for another
   * call, and sometimes if not.
   */
  #handle(
    block: BlockOf<"try">,
    clause: "catch" | "finally",
    frame: Frame,
    after: { readonly hasError: boolean; readonly tried: readonly string[] },
  ): Promise<void> {
    const body = block[clause] ?? [];
    const isShared = [block, ...body.flatMap(flatten)].some(
      (one) => "name" in one || "helper" in one,
    );
    const own = block.unshielded ? "step" : "scope";
    const repeatedBy = this.#repeatsInFork ? "fork" : block.repeats || isShared ? own : null;
    const inner: Frame = { ...frame, handling: { ...after, repeatedBy } };
    if (block.unshielded) return this.#sequence(body, inner);
    const path = `${this.#pathOf(block, frame)}.${clause}`;
    const name = this.#callName(path, block.name ?? `${this.#nameOf(block)} ${clause}`);
    const options = { shield: true, ...(repeatedBy === "scope" && REPEAT) };
    return this.#call(frame, path, name, () =>
      this.#open(name, body, { ...inner, scopes: `${frame.scopes}${name}/` }, options),
    );
  }

  async #listenIn(block: BlockOf<"listen">, frame: Frame): Promise<void> {
    let isMine = false;
    try {
      await this.#callScope(block, frame, (name, inner) => {
        const run = (ctx: WorkflowContext): Promise<void> => {
          isMine = this.#listen({ ...inner, ctx });
          return this.#sequence(block.body, { ...inner, ctx });
        };
        return frame.ctx.scope(name, run, { timeout: block.timeoutMs });
      });
    } finally {
      if (isMine && frame.inbox !== null) frame.inbox.isListening = false;
    }
  }

  async #saga(block: Block & { readonly body: readonly Block[] }, frame: Frame): Promise<void> {
    const path = this.#pathOf(block, frame);
    const { sagas } = frame.notes;
    try {
      await this.#callScope(block, frame, (name, inner) =>
        frame.ctx.saga(name, (ctx) => {
          if (!sagas.has(path)) sagas.set(path, "open");
          return this.#sequence(block.body, { ...inner, ctx, sagas: [...frame.sagas, path] });
        }),
      );
      sagas.set(path, "completed");
    } catch (error) {
      const isUndoFailed = error instanceof SagaFailedError;
      if (sagas.has(path)) sagas.set(path, isUndoFailed ? "undoFailed" : "failed");
      // This async function hides from the engine that nobody listens, and a race lets the run go
      // on: that acts as a `catch`.
      const race = frame.combinators.findIndex(({ type }) => type === "race");
      const hasLost = race >= 0 && frame.combinators.slice(race).some(({ isSettled }) => isSettled);
      // A run that has called `continueAsNew` continues, and owes the compensation.
      const isLeft = race >= 0 && frame.seen.hasContinued;
      if (isUndoFailed && !frame.catches && !hasLost && !isLeft)
        frame.notes.hasUncaughtUndoFailure = true;
      throw error;
    }
  }

  async #child(block: BlockOf<"child" | "graph">, frame: Frame): Promise<void> {
    const { ctx, path, sagas, notes } = frame;
    const workflowId = `${path}/${this.#nameOf(block)}`;
    // A child that loses a race from inside an async function looks forgotten without a policy.
    const isInRace = frame.combinators.some(({ type }) => type === "race");
    const { cancellation, parentClosePolicy = isInRace ? "cancel" : undefined } = block;
    const child: ChildNotes = notes.children.get(workflowId) ?? {
      ...block,
      sagas,
      isCancelled: false,
      isCancelledAfterFunction: false,
    };
    notes.children.set(workflowId, child);
    ctx.abortSignal.addEventListener("abort", () => {
      child.isCancelled = true;
      child.isCancelledAfterFunction = frame.seen.running === 0;
    });
    const [definition, input] = this.startOf(block);
    const run = (own: WorkflowContext): Promise<unknown> =>
      own.runChild(definition, input, { workflowId, cancellation, parentClosePolicy });
    // A child has the name of its workflow, so only a scope can give it one of its own.
    const result = await this.#call(frame, workflowId, `child:${definition.name}`, () =>
      this.#hasOwnNames ? ctx.scope(workflowId, run) : run(ctx),
    );
    if (block.type === "child") this.#world.arrived(ctx, workflowId, String(result));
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

  /** True if the state has the result of every node of the graph with this name. */
  hasAllResults(workflowName: string, state: GraphState): boolean {
    const graph = this.#definitions.keys().find((part) => this.#nameOf(part) === workflowName);
    if (graph?.type !== "graph") return false;
    return this.#nodesOf((graph as Graph).next, true).every(({ name }) => name in state);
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
        await this.#function(node.body, { ...this.#frameOf(ctx), scopes: `${name}/` });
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
