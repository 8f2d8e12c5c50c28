// An ordinary application with nothing wrong in it, as one node. Its parent calls it over IPC, and
// is told of each step and warning.
import { scrypt } from "node:crypto";
import { existsSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { defineWorkflow, RetryAfter, WorkflowRuntime } from "raftwork";

const { options, donePath } = JSON.parse(process.argv[2]);
const send = (message) => process.connected && process.send(message);
const hash = promisify(scrypt);

/** Wraps a step's function, so that the parent learns of each call. */
const reported = (fn) => async (step) => {
  await new Promise((resolve) =>
    process.send({ call: `${step.workflowId} ${step.name}` }, resolve),
  );
  return fn(step);
};

async function untilDone({ abortSignal, heartbeat, lastHeartbeat = 0 }) {
  for (let polls = lastHeartbeat; !existsSync(donePath); polls += 1) {
    heartbeat(polls);
    await delay(100, null, { signal: abortSignal });
  }
}

const FIELDS = { due: Date, cents: Number };

const functions = {
  // Compares types, as mappers do, and obeys a service that answers 429 four times.
  async invoice(ctx, raw) {
    const parsed = Object.entries(FIELDS).map(([name, type]) =>
      type === Date ? new Date(raw[name]).getUTCFullYear() : raw[name],
    );
    const post = async ({ attempt, client }) => {
      if (attempt <= 4) throw new RetryAfter("1s", { usesAttempt: false });
      return { parsed, needingLook: await client.countRuns({ needsLook: true }) };
    };
    return ctx.step("post", reported(post));
  },

  // Queues as many hashes as keep Node's thread pool busy for that long.
  async importUsers(ctx, busyMs) {
    const hashAll = async () => {
      const since = performance.now();
      const [first] = await Promise.all([0, 1, 2, 3].map((user) => hash(`${user}`, "salt", 8)));
      const length = Math.ceil((4 * busyMs) / (performance.now() - since));
      await Promise.all(Array.from({ length }, (_, user) => hash(`${user}`, "salt", 8)));
      return first.toString("hex");
    };
    return ctx.step("hash", reported(hashAll));
  },

  async render(ctx, { busyMs, nodeId }) {
    const compute = () => {
      for (const end = performance.now() + busyMs; performance.now() < end;);
      return "rendered";
    };
    const runOn = { label: `node:${nodeId}` };
    return ctx.step("render", reported(compute), { runOn, semantics: "atMostOnce" });
  },

  // Its service has one error, at the very end.
  async poller(ctx) {
    const poll = async (step) => {
      if (step.lastHeartbeat === "failed once") return "polled";
      await untilDone(step);
      step.heartbeat("failed once");
      throw new Error("connection reset");
    };
    return ctx.step("poll", reported(poll), { retry: { maximumAttempts: 2 } });
  },

  async batch(ctx, number) {
    const wait = ({ client }) =>
      client.runWorkflow("item", number, { workflowId: `item-${number}` });
    return ctx.step("wait", reported(wait), { timeout: "1m", retry: { maximumAttempts: 1 } });
  },

  async item(ctx, number) {
    await ctx.step("work", reported(untilDone));
    return number;
  },
};

const warn = (fields, message) => send({ warning: message, fields: JSON.stringify(fields) });
const logger = { debug() {}, info() {}, warn, error: warn, child: () => logger };
const workflows = Object.entries(functions).map(([name, fn]) =>
  defineWorkflow({ name, version: 1 }, fn),
);
const runtime = await WorkflowRuntime.open({ ...options, workflows, logger });

const calls = {
  start: async (name, workflowId, input) =>
    void (await runtime.startWorkflow(name, input, { workflowId, callTimeout: "1m" })),
  result: (workflowId) => runtime.getRun(workflowId).waitForCompletion(),
  describe: (workflowId) => runtime.getRun(workflowId).describe(),
  needingLook: () => runtime.countRuns({ needsLook: true }),
  info: () => runtime.cluster.info(),
  transfer: (to) => runtime.cluster.transfer({ to, drain: 100 }),
  close: () => runtime.close({ drain: 100 }),
};

process.once("disconnect", () => process.exit());
process.on("message", ({ id, name, args }) => {
  Promise.resolve(calls[name](...args)).then(
    (value) => send({ id, value }),
    (error) => send({ id, error: `${error.message}: ${error.cause?.message}` }),
  );
});
send({ id: 0 });
