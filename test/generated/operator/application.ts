/**
 * The workflows that the operator mistreats. Each follows a script, which is its input or the
 * payload of a signal or update.
 */
import type * as Raftwork from "../../../src/index.ts";
import { type Choices, LONG } from "./choices.ts";

export const WORKFLOWS = ["plain", "plain", "plain", "queued", "watched", "brief", "forever", LONG];

export const ACTIONS = [
  "steps",
  "slow",
  "failing",
  "stream",
  "variable",
  "sleep",
  "wait",
  "promise",
  "attributes",
  "marker",
  "child",
  "children",
  "start",
  "signal",
  "cancel",
  "saga",
  "scope",
  "continue",
  "throw",
  "block",
] as const;
/** The last two are only for the seeds that repair causes. */
export type ActionType = (typeof ACTIONS)[number] | "unstorable" | "condition";

/** An action has a value for every field, and uses those that its type needs. */
export interface Action {
  readonly type: ActionType;
  readonly name: string;
  readonly ms: number;
  readonly count: number;
  readonly workflow: string;
  readonly options: Record<string, never>;
  readonly script: Script;
}
export type Script = readonly Action[];

export function drawScript(choose: Choices, types: readonly ActionType[], depth = 0): Script {
  return Array.from({ length: depth > 2 ? 0 : choose.below(4 - depth) }, () => {
    const type = choose.one(types);
    const isNested = ["child", "start", "signal", "saga", "scope", "continue"].includes(type);
    return {
      type,
      name: choose.name(),
      ms: choose.duration(),
      count: choose.count(type === "steps" ? 600 : 300),
      workflow: choose.one(WORKFLOWS),
      options: drawOptions(choose, type) as Action["options"],
      script: isNested ? drawScript(choose, types, depth + 1) : [],
    };
  });
}

function drawOptions(choose: Choices, type: ActionType): object {
  if (type === "attributes") return choose.attributes();
  if (type === "signal") return { signalId: choose.maybe(choose.name()) };
  if (type === "continue") return { version: choose.maybe(choose.number(1, 2, 3)) };
  if (type === "start")
    return { ifRunning: choose.maybe("terminateExisting"), ifClosed: "startNew" };
  if (type === "child") {
    return {
      workflowId: choose.maybe(choose.name()),
      ifRunning: choose.maybe("terminateExisting"),
      parentClosePolicy: choose.maybe("cancel", "abandon"),
      keepOnContinueAsNew: choose.maybe(true),
      cancellation: choose.maybe("try", "abandon"),
      runTimeout: choose.maybe(choose.duration()),
    };
  }
  if (type === "condition") return { timeout: choose.maybe(choose.duration()) };
  if (type !== "slow" && type !== "failing" && type !== "unstorable") return {};
  return {
    timeout: choose.maybe(choose.duration()),
    semantics: choose.maybe("atMostOnce"),
    retry: {
      maximumAttempts: choose.one([1, 2]),
      initialInterval: choose.maybe(choose.duration()),
      whenExhausted: choose.one(["fail", "fail", "park", "park", "pause"]),
      ...(type === "unstorable" && { whenUnstorable: choose.one(["fail", "park", "park"]) }),
    },
  };
}

type Context = Raftwork.ContextOf<Raftwork.WorkflowDefinition<Script, unknown>>;

export class Application {
  readonly workflows: Raftwork.AnyWorkflow[];
  /** Ids of the durable promises that runs have created. */
  readonly promiseIds = new Set(["unknown"]);
  /** Failing steps fail while this is true. */
  isDown = true;
  readonly #raftwork: typeof Raftwork;
  readonly #pause: (ms: number) => Promise<void>;
  readonly #stepQueue: Raftwork.Queue;

  /** `raftwork` is this version or a release. `pause` waits in virtual time. */
  constructor(raftwork: typeof Raftwork, pause: (ms: number) => Promise<void>) {
    this.#raftwork = raftwork;
    this.#pause = pause;
    const { defineQueue, defineWorkflow } = raftwork;
    const rate = { limit: 100, per: "1s" } as const;
    this.#stepQueue = defineQueue({ name: "b", concurrency: 2, perKey: { rate } });
    const onFailure = defineWorkflow({ name: "alarm", version: 1 }, async () => {});
    const options = [
      { name: "plain" },
      { name: "queued", queue: defineQueue({ name: "a", concurrency: 1, perKey: { rate } }) },
      { name: "watched", onFailure },
      { name: "brief", retention: "1s" },
      { name: "forever", retention: "forever" },
      { name: LONG, onFailure, queue: defineQueue({ name: LONG, rate }) },
    ] as const;
    const versions = options.flatMap((one) => [1, 2].map((version) => ({ ...one, version })));
    const scripted = versions.map((one) =>
      defineWorkflow(one, async (ctx, script: Script) => this.#main(ctx, script)),
    );
    this.workflows = [...scripted, onFailure, this.#graph()];
  }

  workflow(name: string): Raftwork.WorkflowDefinition<unknown, unknown> {
    return this.workflows.find((one) => one.name === name) as never;
  }

  async #main(ctx: Context, script: Script): Promise<void> {
    // Version 2 does not fit the histories of version 1.
    if (ctx.workflowVersion === 2) await ctx.waitForSignal("upgraded", { timeout: 5 });
    // Without handlers, this await blocks the run before it has done anything.
    if (script[0]?.type === "block") await this.#pause(10);
    const handle = (inner: Context, sent: Script) => this.#follow(inner, sent);
    ctx.onQuery("number", () => ctx.runNumber);
    for (const [name, exclusive] of [
      ["do", false],
      ["alone", true],
    ] as const) {
      ctx.onSignal(name, { exclusive, handle });
      ctx.onUpdate(name, { exclusive, handle });
    }
    await this.#follow(ctx, script);
  }

  #graph(): Raftwork.AnyWorkflow {
    return this.#raftwork.defineGraph<{ script: Script }, Record<string, void>>({
      name: "graph",
      version: 1,
      start: "split",
      nodes: {
        split: {
          execute: (ctx) => ({
            nextNodes: [
              ctx.next("call"),
              ctx.next("flow"),
              ctx.next("call", undefined, { delay: "3s" }),
            ],
          }),
          compensate: this.#callService,
          retry: { maximumAttempts: 1 },
        },
        call: { execute: this.#callService, retry: { maximumAttempts: 1 } },
        flow: { flow: async (ctx, { script }) => this.#follow(ctx, script) },
      },
    });
  }

  readonly #callService = (): void => {
    if (this.isDown) throw new Error("the service is down");
  };

  async #follow(ctx: Context, script: Script): Promise<void> {
    for (const action of script) await this.#actions[action.type](ctx, action);
  }

  readonly #actions: Record<ActionType, (ctx: Context, action: Action) => unknown> = {
    steps: (ctx, { name, count }) => times(count, () => ctx.step(name, () => 1)),
    slow: (ctx, { name, count, options }) => {
      const work = async ({ heartbeat }: Raftwork.StepContext) => {
        heartbeat(name);
        await this.#pause(count === 1 ? 30 : 3000);
      };
      return ctx.step(name, work, { ...options, queue: this.#stepQueue, queueKey: name });
    },
    failing: (ctx, { name, count, ms, options }) => {
      const work = async ({ stream }: Raftwork.StepContext) => {
        if (count === 2) await stream(name).write("trying");
        if (count === 3 && this.isDown) throw new this.#raftwork.RetryAfter(ms);
        this.#callService();
      };
      return ctx.step(name, work, options);
    },
    unstorable: (ctx, { name, count, options }) =>
      times(count, () => ctx.step(name, () => (this.isDown ? new WeakMap() : 1), options)),
    condition: (ctx, { name, count, options }) => {
      const since = ctx.now();
      return ctx.condition(() => count > 1 && ctx.now() > since, { ...options, name });
    },
    stream: (ctx, { name, count }) =>
      ctx.step(
        "stream",
        ({ stream }) => times(count, (at) => stream(at === 0 ? name : `s${at}`).write(name)),
        { retry: { maximumAttempts: 1 } },
      ),
    variable: async (ctx, { name }) => (await ctx.replicatedVar(name, [name])).append(name),
    sleep: (ctx, { ms, count }) => (count === 1 ? ctx.sleepUntil(ms) : ctx.sleep(ms)),
    wait: (ctx) => ctx.waitForSignal("go"),
    promise: (ctx, { name, ms }) => {
      const { id, value } = ctx.promise(name, { timeout: ms });
      this.promiseIds.add(id);
      return value;
    },
    attributes: (ctx, { options }) => ctx.setAttributes(options),
    marker: (ctx, { name, count }) => (count === 1 ? ctx.isPatched(name) : ctx.patched(name)),
    child: async (ctx, { workflow, script, options, count }) => {
      const child = await ctx.startChild(this.workflow(workflow), script, options);
      if (count > 1) await child.waitForCompletion();
    },
    children: (ctx, { workflow, count }) =>
      times(count, () => ctx.startChild(this.workflow(workflow), [{ type: "wait" }])),
    start: (ctx, { workflow, name, script, options }) =>
      ctx.startWorkflow(this.workflow(workflow), script, { ...options, workflowId: name }),
    signal: (ctx, { name, script, options }) => ctx.getRun(name).signal("do", script, options),
    cancel: (ctx, { name }) => ctx.getRun(name).cancel(),
    saga: (ctx, { name, script }) =>
      ctx.saga(name, async (saga) => {
        await saga.step(name, () => 1, {
          compensate: this.#callService,
          retry: { maximumAttempts: 1 },
        });
        await this.#follow(saga, script);
      }),
    scope: (ctx, { name, ms, count, script }) =>
      ctx
        .scope(name, (inner) => this.#follow(inner, script), { timeout: ms, shield: count === 1 })
        .catch(() => "carries on"),
    continue: (ctx, { script, options }) =>
      ctx.continueAsNew(() => [...script, { type: "wait" }] as Script, options),
    throw: (_ctx, { name, count }) => {
      let error = new Error(name);
      for (let depth = 20; depth < 20 * count; depth += 1)
        error = depth % 2 ? new Error(name, { cause: error }) : new AggregateError([error]);
      throw error;
    },
    // An await outside a step.
    block: async (ctx) => {
      await this.#pause(10);
      await ctx.step("late", () => 1);
    },
  };
}

export function times<T>(count: number, work: (at: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, at) => work(at)));
}
