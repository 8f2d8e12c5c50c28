/**
 * One situation for each replay rule that acts in apply. Each release runs those that it can
 * provoke, so its log shows what apply does with the rule, or without it. Plain JavaScript,
 * because released builds run it.
 *
 * Only the log is recorded, and no test runs this file. So a situation can be added for a new rule
 * without recording the earlier releases again.
 */
import { setTimeout as delay } from "node:timers/promises";
import { RELEASES, retention } from "./index.mjs";

const ended = (run) => Promise.allSettled([run.waitForCompletion()]);

async function until(isTrue) {
  while (!(await isTrue())) await delay(10);
}

/** Resolves if the call succeeds, or is refused with this code, as it is under other rules. */
function mayRefuse(code, call) {
  return call.catch((error) => {
    if (error.code !== code) throw error;
  });
}

/** Returns the scenario of `commit` for the build whose exports are `raftwork`. */
export function rulesScenario(commit, raftwork) {
  const called = new Set();
  const define = (name, fn, options) =>
    raftwork.defineWorkflow({ name, version: 1, retention, ...options }, fn);
  return {
    // With a small limit, a history is soon full, and a schedule soon continues as new.
    options: { workflows: workflows(define, called), historyEventsMax: 60 },
    async run(runtime) {
      for (const [workflowId, situation] of Object.entries(SITUATIONS)) {
        if (RELEASES.indexOf(commit) < RELEASES.indexOf(situation.since)) continue;
        const start = (name, options) =>
          runtime.startWorkflow(name, undefined, { workflowId, ...options });
        await situation.provoke({ runtime, start, workflowId, called });
      }
    },
  };
}

function workflows(define, called) {
  const waits = async (ctx) => ctx.waitForSignal("go");
  // No node has the label, so the second step only waits.
  const order = async (ctx) =>
    ctx.saga("order", async (saga) => {
      await saga.step("charge", () => {}, { compensate: () => {} });
      await saga.step("ship", () => {}, { compensate: () => {}, runOn: { label: "missing" } });
    });
  return [
    define("waits", waits),
    define("waits", waits, { version: 2 }),
    define("returns", async () => {}),
    define("continues", async (ctx, isNext) => isNext ?? ctx.continueAsNew(true)),
    define("hangs", async (ctx) => {
      const hang = ({ abortSignal }) => {
        called.add(ctx.workflowId);
        return delay(2 ** 30, undefined, { signal: abortSignal, ref: false });
      };
      await ctx.step("hang", hang, { semantics: "atMostOnce" });
    }),
    define("answers", async (ctx) => {
      ctx.onUpdate("count", { handle: async () => 1 });
      await ctx.waitForSignal("go");
      if (ctx.runNumber === 1) throw new RangeError("jammed");
    }),
    define("order", order),
    define("shortOrder", order, { retention: "1ms" }),
  ];
}

/** Terminates a run of `order` when its second step waits. */
async function cutOff(run) {
  const isWaiting = ({ waitingFor }) => waitingFor === "label";
  await until(async () => (await run.describe()).pendingOperations.some(isWaiting));
  await run.terminate();
}

const DEBOUNCED = { debounce: { wait: "1h" } };
const JOB = { signal: { name: "job", payload: 1 } };

/** By the name of the rule. `since` is the first release that runs the situation. */
const SITUATIONS = {
  writesFences: {
    since: "2742880",
    provoke: async ({ start }) => ended(await start("returns")),
  },
  startIgnoresVersion: {
    since: "2742880",
    async provoke({ start }) {
      await start("waits", { version: 1 });
      await mayRefuse("ERR_WORKFLOW_ID_CONFLICT", start("waits", { version: 2 }));
    },
  },
  recordsStartedSteps: {
    since: "2742880",
    async provoke({ start, workflowId, called }) {
      const run = await start("hangs");
      await until(() => called.has(workflowId));
      await run.terminate();
    },
  },
  recordsDueVerdicts: {
    since: "2742880",
    async provoke({ start }) {
      const run = await start("waits");
      await run.signal("job");
      await run.terminate();
    },
  },
  reportsUnhandled: {
    since: "39a055e",
    async provoke({ start }) {
      const run = await start("waits");
      const fill = async () => {
        for (;;) await run.signal("job");
      };
      await mayRefuse("ERR_HISTORY_LIMIT", fill());
    },
  },
  recordsChainStart: {
    since: "39a055e",
    provoke: async ({ start }) => ended(await start("continues")),
  },
  guardsWaitingInput: {
    since: "39a055e",
    async provoke({ start }) {
      for (const version of [1, 2]) await start("waits", { ...DEBOUNCED, version });
    },
  },
  debouncesAttributes: {
    since: "39a055e",
    async provoke({ start }) {
      for (const stage of ["draft", "final"])
        await start("waits", { ...DEBOUNCED, attributes: { stage } });
    },
  },
  inheritsUpdateIds: {
    since: "39a055e",
    async provoke({ start }) {
      const run = await start("answers");
      await (await run.startUpdate("count", { updateId: "once" })).result();
      await run.signal("go");
      await ended(run);
      await ended(await run.fork());
    },
  },
  refusesUnknownUpdates: {
    since: "89263839",
    provoke: ({ runtime, workflowId }) =>
      mayRefuse(
        "ERR_HANDLER_NOT_FOUND",
        runtime.updateWithStart("answers", { workflowId, updateId: "once" }, "unknown"),
      ),
  },
  renewsSchedule: {
    since: "8cdeda75",
    async provoke({ runtime, workflowId }) {
      const schedule = await runtime.schedule("returns", { scheduleId: workflowId, every: "1d" });
      await schedule.pause();
      const count = () => runtime.countRuns({ workflowName: "returns", status: "completed" });
      const own = () => runtime.getRun(`schedule:${workflowId}`).describe();
      while ((await own()).runNumber === 1) {
        const before = await count();
        await schedule.trigger();
        await until(async () => (await count()) > before);
      }
    },
  },
  reportsAllLosses: {
    since: "39a055e",
    provoke: ({ start }) => start("waits", JOB),
  },
  storesNextStart: {
    since: "39a055e",
    async provoke({ start }) {
      await start("waits");
      await start("waits", { ...JOB, ifClosed: "startNew" });
    },
  },
  recordsCutSagas: {
    since: "8cdeda75",
    provoke: async ({ start }) => cutOff(await start("order")),
  },
  // The second start comes after the run's retention, and before the next scan could delete it.
  freesOverdueIds: {
    since: "8cdeda75",
    async provoke({ start }) {
      await cutOff(await start("shortOrder"));
      await delay(50);
      await start("shortOrder");
    },
  },
};
