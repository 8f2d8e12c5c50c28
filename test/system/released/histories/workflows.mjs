/**
 * Turns a program into workflows and graphs, for any build of the package. Their functions note
 * each call and what came of it.
 *
 * Invariant: this is deployed code with recorded histories. A block makes the same calls, notes and
 * awaits for good; a new behaviour needs a new block or option.
 */
import { Reads, rowsGraph } from "./variables.mjs";

/** The history limit of a program with a long graph. A graph continues as new at half of it. */
export const HISTORY_EVENTS_MAX = 300;

const WITHDRAWAL = 60;
/** More than the lowest limit of a value, so that a graph has the size of its state checked. */
const LARGE = "x".repeat(1100);
/** More than the default limit of a value. */
const TOO_LARGE = LARGE.repeat(1000);
/** The limits of the steps with a `queueKey`. */
const PER_KEY = { concurrency: 1, rate: { limit: 2, per: 1000 } };

/** Leaves out the messages of the package's own errors, which may be reworded. */
function describe(error) {
  const own = error.name === "Error" ? ` ${error.message}` : "";
  return `${error.name}${own}${error.cause instanceof Error ? ` < ${describe(error.cause)}` : ""}`;
}

export class Workflows {
  /** The definitions by name. */
  definitions = new Map();
  /** What the functions have seen, in order. */
  notes = [];
  #raftwork;
  #world;
  #isNewCode;
  #queue;

  /** `world` performs the steps, and is not needed for a replay. The old code has no markers. */
  constructor(raftwork, root, { world, isNewCode = true } = {}) {
    this.#raftwork = raftwork;
    this.#world = world;
    this.#isNewCode = isNewCode;
    this.#queue = raftwork.defineQueue?.({ name: "one slot", concurrency: 1 });
    this.#define(root);
  }

  /** The definition and the input with which a workflow, a child or a graph is started. */
  startOf({ type, name, next, long, rows }) {
    const definition = this.definitions.get(name);
    if (type !== "graph") return [definition, { round: 1 }];
    const filler = long ? [{ nodeName: "filler", config: HISTORY_EVENTS_MAX / 2 - 3 }] : [];
    const initialNodes = [...nextNodes(next), ...filler];
    if (rows) initialNodes.unshift({ nodeName: "split" });
    return [definition, { initialState: { order: [], shared: {} }, initialNodes }];
  }

  /** Registers the nodes of a graph with the option `registered` one by one, and starts it. */
  startRegistered({ graph }, root, options) {
    for (const [name, node] of this.#nodes(root.next)) graph.registerNode({ name, ...node });
    graph.registerNode({ name: "filler", execute: filler });
    const [, input] = this.startOf(root);
    const onNodeFailure = root.deadLetters ? "deadLetter" : "fail";
    return graph.startWorkflow({ ...input, onNodeFailure, ...options });
  }

  #define(part) {
    if (part.registered) return;
    if (part.rows) this.definitions.set(part.name, this.#rowsGraph(part));
    else if (part.type === "graph") this.definitions.set(part.name, this.#graph(part));
    if (part.type === "workflow" || part.type === "child") {
      const options = { name: part.name, version: 1, ...(part.queued && { queue: this.#queue }) };
      // oxlint-disable-next-line typescript/return-await -- the histories were recorded with it
      const run = async (ctx, input) => await this.#workflow(part, ctx, input);
      this.definitions.set(part.name, this.#raftwork.defineWorkflow(options, run));
    }
    for (const inner of Object.values(part).filter(Array.isArray).flat()) this.#define(inner);
  }

  #note({ ctx, balance }, text) {
    const cancelled = ctx.abortSignal.aborted ? " cancelled" : "";
    this.notes.push(`${text}; ${ctx.now()} ms${balance ? ` $${balance.value}` : ""}${cancelled}`);
  }

  // ---- workflows

  async #workflow(part, ctx, { round }) {
    const balance = await ctx.replicatedVar("balance", 100);
    // Handlers add to the result, also after the function has returned.
    const frame = { ctx, path: ctx.workflowId, balance, inbox: { handled: [] } };
    if (part.computesForMs) await this.#compute(part, frame);
    if (part.handlersAfterMs) await ctx.sleep(part.handlersAfterMs);
    if (part.type === "workflow") this.#handle(part, frame);
    await this.#sequence(part.body, { ...frame, path: `${frame.path}/${round}` });
    if (part.continuesLate && round === 1) {
      return ctx.continueAsNew(() => ({ round: 2, handled: frame.inbox.handled }));
    }
    if (part.continues && round === 1) return ctx.continueAsNew({ round: 2 });
    // Shows which signals are still buffered.
    for (const name of ["yes", "no", "note"]) this.#listen(name, frame);
    return { balance: balance.value, handled: frame.inbox.handled };
  }

  /**
   * Declares a variable whose first value takes time, so that an update of the start waits for its
   * handler.
   */
  #compute({ name, computesForMs: ms }, { ctx, path }) {
    return ctx.replicatedVar(name, (step) => this.#world.perform({ name, ms }, path, step));
  }

  #handle({ exclusive, hasNoUpdates, onDeposit, onWithdraw }, frame) {
    const handler = (name, amount, body) => async (ctx, id) => {
      const inner = { ...frame, ctx, path: `${frame.path}/message${id}` };
      this.#note(inner, `${name} ${id}`);
      await frame.balance.update((balance) => balance + amount);
      await this.#sequence(body, inner);
      frame.inbox.handled.push(id);
      return frame.balance.value;
    };
    const deposit = handler("deposit", 1, onDeposit);
    frame.ctx.onSignal("deposit", exclusive ? { exclusive, handle: deposit } : deposit);
    if (hasNoUpdates) return;
    frame.ctx.onUpdate("withdraw", {
      ...(exclusive && { exclusive }),
      validate: () => {
        if (frame.balance.value < WITHDRAWAL) throw new Error("insufficient funds");
      },
      handle: handler("withdraw", -WITHDRAWAL, onWithdraw),
    });
  }

  /** Registers a handler, unless there is one or the signal is waited for. */
  #listen(name, frame) {
    try {
      frame.ctx.onSignal(name, (ctx, id) => {
        this.#note({ ...frame, ctx }, `${name} ${id}`);
        frame.inbox?.handled.push(id);
      });
    } catch (error) {
      this.#note(frame, `no handler of ${name}: ${describe(error)}`);
    }
  }

  // ---- blocks

  async #sequence(body, frame) {
    for (const block of body ?? []) await this.#noted(block, frame);
  }

  async #noted(block, frame) {
    try {
      const result = await this.#call(block, frame);
      this.#note(frame, `${block.name} = ${JSON.stringify(result) ?? ""}`);
      return result;
    } catch (error) {
      this.#note(frame, `${block.name} ! ${describe(error)}`);
      throw error;
    }
  }

  /**
   * Returns the promise of the context call itself where there is one, so that the engine sees what
   * listens to it.
   */
  #call(block, frame) {
    const { type, name, body, timeoutMs: timeout } = block;
    const { ctx, balance } = frame;
    const inside = (more) => async (scoped) =>
      this.#sequence(body, { ...frame, ...more, ctx: scoped });
    this.notes.push(name);
    switch (type) {
      case "step":
        return this.#step(block, frame);
      case "sleep":
        return ctx.sleep(block.ms);
      case "throw":
        return Promise.reject(new Error(name));
      case "assign": {
        const assigned = balance?.update((value) => value + 1);
        this.#note(frame, "assigned");
        return assigned;
      }
      case "condition": {
        const before = balance?.value;
        return ctx.condition(() => balance?.value !== before, { timeout });
      }
      case "wait":
        return ctx.waitForSignal(block.signal, { timeout });
      case "variable":
        return this.#variable(name, ctx);
      case "sequence":
        return this.#sequence(body, frame);
      case "all":
      case "race":
      case "allSettled":
        return this.#combine(block, frame);
      case "map": {
        const paths = Array.from({ length: block.items }, (_, at) => `${frame.path}/${at}`);
        const { concurrency } = block;
        return ctx.map(name, paths, (scoped, path) => inside({ path })(scoped), { concurrency });
      }
      case "scope":
        return ctx.scope(name, inside(), { timeout, shield: block.shield });
      case "saga":
        return ctx.saga(name, inside({ isInSaga: true }));
      case "listen": {
        const listen = (scoped) => {
          this.#listen("note", { ...frame, ctx: scoped });
          return inside()(scoped);
        };
        return ctx.scope(name, listen, { timeout });
      }
      case "serve":
        return this.#serve(block, frame);
      case "isPatched":
        return this.#isPatched(block, frame);
      case "list":
        return this.#list(block, frame);
      case "append":
      case "replace":
      case "reverse":
        return this.#changeList(block, frame);
      case "continueTooLarge":
        return this.#continueTooLarge(block, frame);
      case "sharedScopes":
        return this.#sharedScopes(block, frame);
      case "try":
        return this.#try(block, frame);
      case "patch":
        return this.#patch(block, frame);
      case "poll":
        return this.#poll(block, frame);
      case "child":
      case "graph": {
        const { cancellation, parentClosePolicy } = block;
        const options = { workflowId: `${frame.path}/${name}`, cancellation, parentClosePolicy };
        return ctx.runChild(...this.startOf(block), options);
      }
      default:
        return this.#callOfRules5(block, frame);
    }
  }

  #callOfRules5(block, frame) {
    switch (block.type) {
      case "reads":
        return this.#reads(block, frame);
      case "changeRead":
        return this.#changeRead(block, frame);
      case "probe":
        return this.#probe(block, frame);
      case "readCondition":
        return frame.reads.condition(frame.ctx, block);
      case "destructure":
        return this.#destructure(block, frame);
      case "backlog":
        return this.#backlog(block, frame);
      case "unstorable":
        return this.#unstorable(block, frame);
      default:
        return this.#callOfRules6(block, frame);
    }
  }

  #callOfRules6(block, frame) {
    switch (block.type) {
      case "using":
        return this.#using(block, frame);
      case "catchTimeout":
        return this.#catchTimeout(block, frame);
      case "throwCause":
        return this.#throwCause(block, frame);
      case "startChild":
        return this.#startChild(block, frame);
      case "unawaited":
        return this.#unawaited(block, frame);
      default:
        throw new Error(`unknown block ${block.type}`);
    }
  }

  #stepOptions({ atMostOnce, retries, timeoutMs, queued, parks, queueKey }) {
    const retry = { maximumAttempts: retries ? 3 : 1, initialInterval: 100 };
    if (parks) retry.whenExhausted = "park";
    return {
      ...(atMostOnce ? { semantics: "atMostOnce" } : { retry }),
      ...(queued && { queue: this.#queue }),
      ...(queueKey && { queue: { name: "by key", concurrency: 2, perKey: PER_KEY }, queueKey }),
      timeout: timeoutMs,
    };
  }

  #step(block, { ctx, path, isInSaga }) {
    const options = this.#stepOptions(block);
    if (block.afterFailure) options.afterFailure = block.afterFailure;
    const undo = (step) => this.#world.undo(block, path, step);
    if (isInSaga && block.undo === "compensate") options.compensate = (_result, step) => undo(step);
    if (isInSaga && block.undo === "addCompensation") {
      const repeatable = this.#stepOptions({ ...block, atMostOnce: false, parks: false });
      ctx.addCompensation(`undo ${block.name}`, undo, repeatable);
    }
    return ctx.step(block.name, (step) => this.#world.perform(block, path, step), options);
  }

  /** Declares a variable again after its first value has failed. */
  async #variable(name, ctx) {
    const fail = () => Promise.reject(new Error(name));
    await ctx.replicatedVar(name, fail, { retry: { maximumAttempts: 1 } }).catch(() => {});
    return (await ctx.replicatedVar(name, 1)).value;
  }

  /** Declares a list for the blocks inside. */
  async #list({ name, body }, frame) {
    const list = await frame.ctx.replicatedVar(name, ["first"]);
    await this.#sequence(body, { ...frame, list });
    return list.value;
  }

  /** Notes the list right after the call, and returns it after the commit. */
  async #changeList({ type, name, items }, frame) {
    const { list } = frame;
    const added = { none: [], several: [name, [1], new Date(5)], refused: [() => {}] };
    const changed = {
      append: () => list.append(...(added[items] ?? [name])),
      replace: () => list.set([name]),
      reverse: () => list.update((all) => all.toReversed()),
    }[type]();
    this.#note(frame, JSON.stringify(list.value));
    await changed;
    return list.value;
  }

  /** Declares a variable whose reads the blocks inside compare. */
  async #reads(block, frame) {
    const reads = await Reads.open(frame.ctx, block);
    await this.#sequence(block.body, { ...frame, reads });
    return reads.probe("show showNew");
  }

  /**
   * Probes the variable before an assignment, while that is pending, and after its commit or
   * refusal.
   */
  async #changeRead(block, frame) {
    const { reads } = frame;
    this.#note(frame, reads.probe(block.before));
    const changed = reads.change(block);
    this.#note(frame, reads.probe(block.pending));
    try {
      await changed;
    } finally {
      this.#note(frame, reads.probe(block.after));
    }
  }

  /**
   * Stores what it has seen, so that the history replays only if the run saw the same when it was
   * recorded.
   */
  async #probe({ name, probes }, { ctx, reads }) {
    return (await ctx.replicatedVar(name, reads.probe(probes))).value;
  }

  /** Calls a method without its context. */
  async #destructure(block, { ctx, path }) {
    const { step, sleep, scope, now } = ctx;
    const perform = (stepContext) => this.#world.perform(block, path, stepContext);
    return {
      step: () => step(block.name, perform, this.#stepOptions(block)),
      sleep: () => sleep(50),
      scope: () => scope(block.name, (scoped) => scoped.sleep(50)),
      now: () => now(),
    }[block.method]();
  }

  /**
   * Takes signals until the run should continue as new, or first lets them pile up until then.
   * Returns their number.
   */
  async #backlog({ name, pilesUp, savesHistory }, { ctx }) {
    const saved = ctx.history;
    const isSuggested = () => (savesHistory ? saved : ctx.history).continueAsNewSuggested;
    const taken = await ctx.replicatedVar(name, 0);
    await (pilesUp ? ctx.condition(isSuggested, { timeout: 1000 }) : ctx.sleep(100));
    do {
      await ctx.waitForSignal("job", { timeout: 100 });
      await taken.set(taken.value + 1);
    } while (!isSuggested() && taken.value < HISTORY_EVENTS_MAX / 3);
    return taken.value;
  }

  /** A step of a saga that has had its effect, but whose result cannot be stored. */
  #unstorable(block, { ctx, path }) {
    const compensate = (_result, step) => this.#world.undo(block, path, step);
    const perform = (step) => this.#world.perform(block, path, step).then(() => () => {});
    return ctx.step(block.name, perform, { ...this.#stepOptions(block), compensate });
  }

  /** Holds a resource whose disposal makes calls. If both throw, the error is a SuppressedError. */
  async #using({ body, disposal }, frame) {
    // oxlint-disable-next-line typescript/await-thenable -- it misses the symbol in JavaScript
    await using _resource = { [Symbol.asyncDispose]: () => this.#sequence(disposal, frame) };
    await this.#sequence(body, frame);
  }

  /** Makes other calls after the timeout of a scope than after any other error. */
  async #catchTimeout({ body, onTimeout, onError }, frame) {
    try {
      await this.#sequence(body, frame);
    } catch (error) {
      await this.#sequence(error.name === "ScopeTimeoutError" ? onTimeout : onError, frame);
    }
  }

  /** Throws the error that has failed a child, instead of the error that wraps it. */
  async #throwCause({ body }, frame) {
    try {
      await this.#sequence(body, frame);
    } catch (error) {
      throw error.cause ?? error;
    }
  }

  /** Waits for the start of a child, but not for its end. */
  async #startChild({ body: [child] }, { ctx, path }) {
    const { name, cancellation, parentClosePolicy } = child;
    const options = { workflowId: `${path}/${name}`, cancellation, parentClosePolicy };
    await ctx.startChild(...this.startOf(child), options);
  }

  /** Starts its blocks and waits for none of them, as `forEach(async …)` does. */
  #unawaited({ body }, frame) {
    for (const block of body) this.#noted(block, frame).catch(() => {});
  }

  /** With `isLimitLow`, the input is too large only for the node that recorded the history. */
  async #continueTooLarge({ isLimitLow }, { ctx }) {
    return ctx.continueAsNew({ round: 2, text: isLimitLow ? LARGE.repeat(10) : TOO_LARGE });
  }

  /**
   * The error handling and the work after it have scopes of one name, so a fork without the error
   * shifts their keys.
   */
  async #sharedScopes({ name, body, cleanUp, later }, frame) {
    const scope = (blocks) =>
      frame.ctx.scope(name, (ctx) => this.#sequence(blocks, { ...frame, ctx }));
    try {
      await this.#sequence(body, frame);
    } catch (error) {
      await scope(cleanUp);
      throw error;
    } finally {
      await scope(later);
    }
  }

  #combine({ type, body, direct }, frame) {
    const all = body.map((one) => (direct ? this.#call(one, frame) : this.#noted(one, frame)));
    if (type !== "allSettled") return Promise[type](all);
    return Promise.allSettled(all).then((ends) => ends.map(({ status }) => status));
  }

  async #try({ name, body, cleanUp, rethrows }, frame) {
    try {
      await this.#sequence(body, frame);
    } catch (error) {
      const run = (ctx) => this.#sequence(cleanUp, { ...frame, ctx });
      if (cleanUp) await frame.ctx.scope(name, run, { shield: true });
      if (rethrows) throw error;
    }
  }

  async #patch({ name, body, old }, frame) {
    const isNew = this.#isNewCode && (await frame.ctx.patched(name));
    await this.#sequence(isNew ? body : old, frame);
    return isNew;
  }

  async #isPatched({ name, body, old }, frame) {
    const isNew = this.#isNewCode && frame.ctx.isPatched(name);
    await this.#sequence(isNew ? body : old, frame);
    return isNew;
  }

  /** A scope with an exclusive handler, for which messages may still wait when the scope ends. */
  #serve({ name, body, onNote, timeoutMs: timeout }, frame) {
    const handle = async (ctx, id) => {
      const inner = { ...frame, ctx, path: `${frame.path}/message${id}` };
      this.#note(inner, `${name} ${id}`);
      await this.#sequence(onNote, inner);
      frame.inbox.handled.push(id);
    };
    const serve = async (ctx) => {
      ctx.onSignal("note", { exclusive: true, handle });
      await this.#sequence(body, { ...frame, ctx });
    };
    return frame.ctx.scope(name, serve, { timeout });
  }

  /** Races two waits against a block, which may have been started earlier. */
  async #poll({ body: [block], afterMs, mapsWaits }, frame) {
    const { ctx } = frame;
    const early = afterMs && this.#call(block, frame);
    // Its failure would be an unhandled rejection until the race.
    if (afterMs && block.type !== "step") early?.catch(() => {});
    if (afterMs) await ctx.sleep(afterMs);
    const waits = [ctx.waitForSignal("yes"), ctx.waitForSignal("no")].map((wait) =>
      mapsWaits ? wait.then(String) : wait,
    );
    return Promise.race([...waits, afterMs ? early : this.#call(block, frame)]);
  }

  // ---- graphs

  #graph({ name, concurrency, next, deadLetters, executionsMax }) {
    const recover = { flow: async (ctx, state) => this.#note({ ctx }, JSON.stringify(state)) };
    const order = (all, more) => {
      this.notes.push(`update of ${more}`);
      return [...all, ...more];
    };
    const refused = () => {
      throw new Error("refused");
    };
    const nodes = { ...Object.fromEntries(this.#nodes(next)), filler, recover };
    const reducers = { order, refused };
    const options = { name, version: 1, ...(deadLetters && { onNodeFailure: "deadLetter" }) };
    if (executionsMax) options.executionsMax = executionsMax;
    return this.#raftwork.defineGraph({ ...options, concurrency, reducers, nodes });
  }

  #rowsGraph(part) {
    const { name, concurrency, executions } = part;
    // Only the last row may fail.
    const workOf = (at) => (at === executions - 1 ? part : { name, ms: part.ms });
    const { nodes, ...rest } = rowsGraph(part, {
      note: (text) => this.notes.push(text),
      perform: (at, step) => this.#world.perform(workOf(at), at, step),
      undo: (step) => this.#world.undo(part, "", step),
      padding: LARGE,
    });
    const options = { name, version: 1, concurrency, ...rest };
    return this.#raftwork.defineGraph({ ...options, nodes: { ...nodes, filler } });
  }

  #nodes(nodes = []) {
    return nodes.flatMap((node, at) => {
      const before = node.waits && nodes[at - 1];
      const own = {
        ...this.#codeOf(node),
        ...(before && { canStart: (state) => before.name in state }),
        ...(node.hasErrorEdge && { onFailure: () => [{ nodeName: "recover" }] }),
      };
      return [[node.name, own], ...this.#nodes(node.next)];
    });
  }

  #codeOf(node) {
    const { name, result } = node;
    const resultOf = (data, state) => ({
      ...(result === "globalState"
        ? {
            globalState: {
              ...state,
              [name]: data,
              shared: { ...state.shared, own: { [name]: 1 } },
            },
          }
        : { update: { [name]: data, order: [name], ...(result === "refused" && { refused: 1 }) } }),
      nextNodes: nextNodes(node.next),
      data,
      ...(result === "large" && { update: { [name]: LARGE } }),
      ...(result === "oneKey" && { update: { last: name, order: [name] } }),
      ...(result === "invalid" && { nextNodes: [{ nodeName: "unknown" }] }),
    });
    if (node.type === "flow") {
      const flow = async (ctx, state) => {
        this.#note({ ctx }, `${name} with ${Object.keys(state).join()}`);
        await this.#sequence(node.body, { ctx, path: ctx.workflowId });
        return resultOf(0, state);
      };
      return { flow };
    }
    return {
      ...this.#stepOptions(node),
      execute: async (step, state) => resultOf(await this.#world.perform(node, "", step), state),
      ...(node.undo && { compensate: (step) => this.#world.undo(node, "", step) }),
    };
  }
}

function filler(_ctx, _state, left) {
  return { nextNodes: left === 0 ? [] : [{ nodeName: "filler", config: left - 1 }] };
}

function nextNodes(nodes = []) {
  return nodes.map(({ name, delayMs, priority }) => ({ nodeName: name, delay: delayMs, priority }));
}
