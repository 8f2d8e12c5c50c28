/**
 * Goal: scenarios of sagas and of races that a failure cannot win. Method: one node and three, in
 * every mode.
 */
import { once } from "node:events";
import {
  type AnyWorkflow,
  defineWorkflow,
  type Saga,
  type SagaFailedError,
  type StepContext,
} from "raftwork";
import { expect } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { CLUSTER_MODES, describeModes, eventsOf, openIn } from "../support/modes.ts";

/**
 * A killed leader costs an attempt, so a limit of one attempt would also fail steps that threw
 * nothing.
 */
const NO_RANGE_ERRORS = { nonRetryableErrors: [RangeError] };
const FAST = { initialInterval: 10, jitter: "none" } as const;
const NAMES = ["reserve", "charge", "ship"] as const;

/** The outcome of a wait: a value or an error. */
interface Settlement {
  readonly value?: string;
  readonly error?: string;
}

/**
 * Returns the steps of a history that have an outcome, in order: each once, however often a killed
 * leader started it.
 */
async function stepsOf(run: Parameters<typeof eventsOf>[0]): Promise<string[]> {
  const events = await eventsOf(run);
  return events.flatMap((event) => /^Checkpoint (?<key>.*)$/.exec(event)?.groups?.["key"] ?? []);
}

describeModes(CLUSTER_MODES, (mode, test) => {
  test("in a race for the first success of waits and failing steps, a success wins and a failure does not", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const settled = async (name: string): Promise<string> => {
        const { error, value = "" } = await ctx.waitForSignal<Settlement>(name);
        if (error !== undefined) throw new Error(error);
        return value;
      };
      const failing = (name: string): Promise<string> =>
        ctx.step(name, () => Promise.reject(new RangeError("no")), { retry: NO_RANGE_ERRORS });
      const all = [settled("p0"), failing("a"), settled("p1"), failing("b"), settled("p2")];
      return Promise.any(all);
    });
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await run.signal("p2", { error: "no" } satisfies Settlement);
    await runtime.sleep("1m");
    expect((await run.describe()).status).toBe("running");
    await run.signal("p1", { value: "yes" } satisfies Settlement);
    expect(await run.waitForCompletion()).toBe("yes");
  });

  test("a step on any node that succeeds after its abort is compensated", async () => {
    const ledger = new Map<string, string>();
    let onCharging = (): void => {};
    const isCharging = new Promise<void>((resolve) => (onCharging = resolve));
    const charge = async ({ abortSignal, attempt, idempotencyKey }: StepContext) => {
      onCharging();
      if (attempt === 1) await once(abortSignal, "abort");
      if (!ledger.has(idempotencyKey)) ledger.set(idempotencyKey, "charged");
      return idempotencyKey;
    };
    const compensate = (key: string): void => void ledger.set(key, "refunded");
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) =>
      ctx.saga("order", async (saga) => {
        await saga.step("charge", charge, { runOn: "others", compensate, cancellation: "try" });
        await saga.sleep("1d");
      }),
    );
    await using runtime = await openIn(mode, [workflow], { stepGrace: 1 });
    const run = await runtime.startWorkflow(workflow);
    await Promise.all([runtime.sleep("3s"), isCharging]);
    await run.cancel();
    expect((await errorOf(run.waitForCompletion())).name).toBe("WorkflowCancelledError");
    expect([...ledger.values()]).toEqual(["refunded"]);
  });

  for (const failing of [0, 1, 2, 3]) {
    const what = failing === 0 ? "after all steps" : `at step ${failing}`;
    test(`a saga that fails ${what} compensates the completed steps, newest first`, async () => {
      const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) =>
        ctx.saga("order", async (saga) => {
          for (const [at, name] of NAMES.entries()) {
            const fn = (): string => {
              if (at + 1 === failing) throw new RangeError(`no ${name}`);
              return name;
            };
            await saga.step(name, fn, { retry: NO_RANGE_ERRORS, compensate: () => {} });
          }
          throw new RangeError("no order");
        }),
      );
      await using runtime = await openIn(mode, [workflow]);
      const run = await runtime.startWorkflow(workflow);
      const failed = await errorOf(run.waitForCompletion());
      const done = NAMES.slice(0, failing === 0 ? undefined : failing - 1);
      const ownError = failing === 0 ? failed.cause : (failed.cause as Error).cause;
      expect(ownError).toMatchObject({
        name: "RangeError",
        message: failing === 0 ? "no order" : `no ${NAMES[failing - 1]}`,
      });
      const failedStep = failing === 0 ? [] : [`order#0/step:${NAMES[failing - 1]}#0`];
      expect(await stepsOf(run)).toEqual([
        ...done.map((name) => `order#0/step:${name}#0`),
        ...failedStep,
        ...done.toReversed().map((name) => `order#0/undo#0/step:${name}#0`),
      ]);
    });
  }

  test("a compensation that fails twice is retried; one that always fails is reported with the error, and the others run", async () => {
    const workflow: AnyWorkflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) =>
      ctx.saga("order", async (saga) => {
        const add = (name: string, lastFailure: number): Promise<string> =>
          saga.step(name, () => name, {
            retry: { ...FAST, maximumAttempts: 5 },
            compensate: (_, { attempt }) => {
              if (attempt <= lastFailure) throw new TypeError(`${name} ${attempt}`);
            },
          });
        await add("first", 0);
        await add("always", Infinity);
        await add("flaky", 2);
        throw new RangeError("no order");
      }),
    );
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow("w");
    const failure = (await errorOf(run.waitForCompletion())).cause as SagaFailedError;
    expect(failure).toMatchObject({ code: "ERR_SAGA_FAILED", cause: { message: "no order" } });
    expect(failure.errors).toMatchObject([
      { code: "ERR_STEP_FAILED", stepName: "always", cause: { name: "TypeError" } },
    ]);
    const undone = (await stepsOf(run)).slice(3);
    const inOrder = ["flaky", "always", "first"].map((name) => `order#0/undo#0/step:${name}#0`);
    expect(undone).toEqual(inOrder);
  });

  test("a cancel in the middle of a saga runs its compensations, and cannot interrupt them", async () => {
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) =>
      ctx.saga("order", async (saga: Saga & typeof ctx) => {
        await saga.step("reserve", () => 1, { compensate: () => {} });
        await saga.step("charge", () => 1, { compensate: () => {} });
        await saga.waitForSignal("packed");
      }),
    );
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    await runtime.sleep(5000);
    await run.cancel({ reason: "unwanted" });
    await run.cancel({ reason: "again" }).catch(() => {});
    expect(await errorOf(run.waitForCompletion())).toMatchObject({
      code: "ERR_WORKFLOW_CANCELLED",
      cause: { code: "ERR_CANCELLED", reason: "unwanted" },
    });
    expect(await stepsOf(run)).toEqual([
      "order#0/step:reserve#0",
      "order#0/step:charge#0",
      "order#0/undo#0/step:charge#0",
      "order#0/undo#0/step:reserve#0",
    ]);
  });
});
