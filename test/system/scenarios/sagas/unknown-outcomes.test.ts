/**
 * Goal: a charge that has `compensate` is refunded, or its run needs attention, whatever cancels or
 * times out. A charge that was declined needs none. Method: one node, and three with the steps on
 * the leader and on followers. The provider takes the money first and answers later.
 */
import {
  defineGraph,
  defineWorkflow,
  NonRetryableError,
  type SagaStepOptions,
  type StepContext,
  type StepOptions,
  type WorkflowRun,
} from "raftwork";
import { describe, expect, test } from "vitest";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import type { Context } from "../../../support/workflows.ts";
import { CLUSTER_MODES, type Mode, openIn, type ScenarioRuntime } from "../support/modes.ts";

const [ONE, THREE] = ["M1", "M2"].map((name) => CLUSTER_MODES.find(({ mode }) => mode === name));
const PLACES = [
  { where: "one node", mode: ONE as Mode, runOn: "any" },
  { where: "the leader of three", mode: THREE as Mode, runOn: "leader" },
  { where: "a follower", mode: THREE as Mode, runOn: "others" },
] as const;
const KEY = "order#0/step:charge#0";

/** The milliseconds after which the provider answers, or the error with which it declines. */
type Answer = number | readonly [afterMs: number, error: Error];
const DECLINED: Answer = [5000, new NonRetryableError("declined")];
const BUSY: Answer = [0, new Error("busy")];
const NEVER = 86_400_000;

class Provider {
  readonly charges = new Set<string>();
  readonly lines: LogLine[] = [];
  aborts = 0;
  runtime!: ScenarioRuntime;
  readonly #answers: readonly Answer[];

  /** The last answer is repeated. */
  constructor(...answers: Answer[]) {
    this.#answers = answers;
  }

  readonly charge = async ({ idempotencyKey, abortSignal, attempt }: StepContext) => {
    const answer = this.#answers[Math.min(attempt, this.#answers.length) - 1];
    const [afterMs, error] = typeof answer === "number" ? [answer] : answer;
    if (error === undefined) this.charges.add(idempotencyKey);
    await new Promise<void>((resolve, reject) => {
      abortSignal.addEventListener("abort", () => {
        this.aborts += 1;
        reject(new Error("stopped"));
      });
      this.answers.push({ at: this.runtime.now() + afterMs, resolve });
    });
    if (error !== undefined) throw error;
    return idempotencyKey;
  };

  readonly refund = (id: unknown): void => void this.charges.delete(String(id));

  answers: { readonly at: number; readonly resolve: () => void }[] = [];

  /** Lets time pass, at most until `run` has ended, and gives the answers that are due. */
  async pass(seconds: number, run?: Pick<WorkflowRun, "describe">): Promise<void> {
    for (let left = seconds; left > 0; left -= 1) {
      if (run !== undefined && (await run.describe()).status !== "running") return;
      await this.runtime.sleep("1s");
      for (const { at, resolve } of this.answers) if (at <= this.runtime.now()) resolve();
    }
  }
}

describe.each(PLACES)("on $where", ({ mode, runOn }) => {
  const order = (provider: Provider, ctx: Context, options?: SagaStepOptions<string>) =>
    ctx.saga("order", async (saga) => {
      const compensate = provider.refund;
      await saga.step("charge", provider.charge, { runOn, compensate, ...options });
      await saga.step("ship", () => {});
    });

  async function open(provider: Provider, workflows: Parameters<typeof openIn>[1]) {
    const logger = recordingLogger(provider.lines);
    return (provider.runtime = await openIn(mode, workflows, { logger, stepGrace: 0 }));
  }

  /** Runs `body` to its end, and cancels it after 2 s if asked. */
  async function ended(
    provider: Provider,
    body: (ctx: Context) => Promise<unknown>,
    { cancels = false, stepDefaults }: { cancels?: boolean; stepDefaults?: StepOptions } = {},
  ) {
    const workflow = defineWorkflow({ name: "w", version: 1, stepDefaults }, async (ctx) =>
      body(ctx),
    );
    await using runtime = await open(provider, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await provider.pass(2);
    if (cancels) await run.cancel();
    await provider.pass(43, run);
    const { status, needsLook, leftParked } = await run.describe();
    const { aborts, charges } = provider;
    return { status, needsLook, leftParked, aborts, charges: charges.size };
  }

  const CLEAN = { needsLook: null, leftParked: undefined, charges: 0 };
  const REPORTED = { needsLook: "parked", leftParked: [KEY], charges: 1 };

  test("a cancel lets the charge finish, and refunds it", async () => {
    const provider = new Provider(5000);
    const end = await ended(provider, (ctx) => order(provider, ctx), { cancels: true });
    expect(end).toEqual({ ...CLEAN, status: "cancelled", aborts: 0 });
  });

  test("a scope's timeout lets the charge finish, and refunds it", async () => {
    const provider = new Provider(5000);
    const end = await ended(provider, (ctx) =>
      ctx.scope("quick", (scope) => order(provider, scope), { timeout: "1s" }).catch(() => {}),
    );
    expect(end).toEqual({ ...CLEAN, status: "completed", aborts: 0 });
  });

  test("the failure of a sibling lets the charge finish, and refunds it", async () => {
    const provider = new Provider(5000);
    const fails = (ctx: Context) => ctx.sleep("1s").then(() => Promise.reject(new Error("no")));
    const end = await ended(provider, (ctx) =>
      ctx
        .map("items", [true, false], (item, pays) => (pays ? order(provider, item) : fails(item)))
        .catch(() => {}),
    );
    expect(end).toEqual({ ...CLEAN, status: "completed", aborts: 0 });
  });

  test("the end of a parent lets its child's charge finish, and refunds it", async () => {
    const provider = new Provider(5000);
    const child = defineWorkflow({ name: "child", version: 1 }, async (ctx) =>
      order(provider, ctx),
    );
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      await ctx.startChild(child, undefined, { workflowId: "c", parentClosePolicy: "cancel" });
      await ctx.sleep("1s");
    });
    await using runtime = await open(provider, [parent, child]);
    await runtime.startWorkflow(parent);
    await provider.pass(10);
    const described = await runtime.getRun("c").describe();
    expect(described).toMatchObject({ status: "cancelled", needsLook: null });
    expect([provider.aborts, provider.charges.size]).toEqual([0, 0]);
  });

  test("a cancelled graph lets a node with compensate finish, and aborts the others", async () => {
    const [provider, other] = [new Provider(5000), new Provider(NEVER)];
    const graph = defineGraph({
      name: "g",
      version: 1,
      start: "both",
      nodes: {
        both: () => ({ nextNodes: [{ nodeName: "charge" }, { nodeName: "look" }] }),
        look: { runOn, execute: async (step) => ({ data: await other.charge(step) }) },
        charge: {
          runOn,
          execute: async (step) => ({ data: await provider.charge(step) }),
          compensate: (_step, { data }) => provider.refund(data),
        },
      },
    });
    await using runtime = await open(provider, [graph]);
    other.runtime = runtime;
    const run = await runtime.startWorkflow(graph, { initialState: {} });
    await provider.pass(2);
    await run.cancel();
    await provider.pass(8, run);
    expect(await run.describe()).toMatchObject({ status: "cancelled", needsLook: null });
    expect([provider.aborts, provider.charges.size, other.aborts]).toEqual([0, 0, 1]);
  });

  test("a cancel still aborts a step without compensate", async () => {
    const provider = new Provider(NEVER);
    const body = (ctx: Context) => order(provider, ctx, { compensate: undefined });
    expect(await ended(provider, body, { cancels: true })).toMatchObject({
      needsLook: null,
      aborts: 1,
    });
  });

  test("a charge that is declined after the cancel needs no attention", async () => {
    const provider = new Provider(DECLINED);
    const end = await ended(provider, (ctx) => order(provider, ctx), { cancels: true });
    expect(end).toEqual({ ...CLEAN, status: "cancelled", aborts: 0 });
  });

  test("a charge whose provider refuses every connection needs no attention", async () => {
    const cause = Object.assign(new Error("connect failed"), { code: "ECONNREFUSED" });
    const provider = new Provider([0, new TypeError("fetch failed", { cause })]);
    const retry = { maximumAttempts: 2 };
    const end = await ended(provider, (ctx) => order(provider, ctx, { retry }).catch(() => {}));
    expect(end).toEqual({ ...CLEAN, status: "completed", aborts: 0 });
  });

  test("a charge that outlasts the wait is aborted, reported and logged with its key", async () => {
    const provider = new Provider(NEVER);
    const end = await ended(provider, (ctx) => order(provider, ctx), { cancels: true });
    expect(end).toEqual({ ...REPORTED, status: "cancelled", aborts: 1 });
    const unknown = provider.lines.filter(({ message }) => message.includes("is unknown"));
    expect(unknown).toMatchObject([{ fields: { idempotencyKey: [...provider.charges][0] } }]);
  });

  test('cancellation: "try" aborts the charge, and its run needs attention', async () => {
    const provider = new Provider(5000);
    const options = { cancels: true, stepDefaults: { cancellation: "try" } } as const;
    const end = await ended(provider, (ctx) => order(provider, ctx), options);
    expect(end).toEqual({ ...REPORTED, status: "cancelled", aborts: 1 });
  });

  test.each<[string, Answer[], number]>([
    ["times out", [NEVER], 1],
    ["times out, and is then refused twice", [NEVER, BUSY], 3],
    ["times out, and is then declined", [NEVER, DECLINED], 3],
  ])("a charge that %s needs attention, although the error is caught", async (_, answers, max) => {
    const provider = new Provider(...answers);
    const options = { timeout: "6s", retry: { maximumAttempts: max } } as const;
    const end = await ended(provider, (ctx) => order(provider, ctx, options).catch(() => {}));
    expect(end).toMatchObject({ ...REPORTED, status: "completed" });
  });

  test("a charge that times out and then succeeds needs no attention", async () => {
    const provider = new Provider(NEVER, 0);
    const end = await ended(provider, (ctx) => order(provider, ctx, { timeout: "3s" }));
    expect(end).toMatchObject({ status: "completed", needsLook: null, charges: 1 });
  });

  test.each<[string, Answer, object]>([
    ["a timeout needs attention", NEVER, REPORTED],
    ["a refusal needs none", BUSY, CLEAN],
  ])("a cancel in the retry delay after %s", async (_, answer, expected) => {
    const provider = new Provider(answer);
    const options = { timeout: 1500, retry: { initialInterval: "1h" } } as const;
    const end = await ended(provider, (ctx) => order(provider, ctx, options), { cancels: true });
    expect(end).toMatchObject({ ...expected, status: "cancelled" });
  });

  test("a charge whose time ran out before it could start needs no attention", async () => {
    const provider = new Provider(0);
    const options = { runOn: { label: "absent" }, totalTimeout: "3s" } as const;
    const end = await ended(provider, (ctx) => order(provider, ctx, options).catch(() => {}));
    expect(end).toMatchObject({ ...CLEAN, status: "completed" });
  });

  test.each<[string, Answer, object]>([
    ["is refunded if its repetition succeeds", 3000, CLEAN],
    ["needs attention if its repetition fails", BUSY, REPORTED],
  ])("a charge that is lost in a restart after the cancel %s", async (_, answer, expected) => {
    const provider = new Provider(NEVER, answer);
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => order(provider, ctx));
    await using runtime = await open(provider, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await provider.pass(2);
    await run.cancel();
    await runtime.restart();
    await provider.pass(15, run);
    const { status, needsLook, leftParked } = await run.describe();
    const charges = provider.charges.size;
    expect({ status, needsLook, leftParked, charges }).toEqual({
      ...expected,
      status: "cancelled",
    });
  });
});
