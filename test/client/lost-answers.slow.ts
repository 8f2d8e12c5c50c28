/**
 * Goal: a call whose response is lost takes effect once, and returns the first result. Method:
 * three nodes on virtual time, and a fetch that drops the first response to every request. Before
 * the repeat, the state is changed so that a second effect would show.
 */
import { defineGraph, defineQueue, defineWorkflow, query, update } from "raftwork";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { scheduleRunId } from "../../src/builtins/schedules/schedule.ts";
import { RemoteService } from "../../src/client/remote-service.ts";
import type { CausesAnswer } from "../../src/http-api/answers.ts";
import { ROUTES } from "../../src/server/routes/routes.ts";
import { ClientRuntime, type Fetch } from "../support/nodes/client-runtime.ts";

const open = defineWorkflow(
  {
    name: "open",
    version: 1,
    queries: { promise: query<() => string>() },
    updates: { add: update<() => number>() },
  },
  async (ctx) => {
    let count = 0;
    const { id, value } = ctx.promise("go");
    value.catch(() => {});
    ctx.onQuery("promise", () => id);
    ctx.onUpdate("add", { handle: () => (count += 1) });
    await ctx.step("write", (step) => step.stream("out").write("chunk"));
    await ctx.waitForSignal("end");
  },
);
const short = defineWorkflow({ name: "short", version: 1 }, async () => "done");
const broken = defineWorkflow({ name: "broken", version: 1 }, async () => {
  throw new Error("bug");
});
const failing = defineWorkflow({ name: "failing", version: 1 }, async (ctx) => {
  const retry = { initialInterval: "1d", maximumInterval: "1d", maximumAttempts: 9 } as const;
  await ctx.step("fail", () => Promise.reject(new Error("down")), { retry });
});
const parking = defineWorkflow({ name: "parking", version: 1 }, async (ctx) => {
  const retry = { maximumAttempts: 1, whenExhausted: "park" } as const;
  for (;;)
    await ctx.step("fail", () => Promise.reject(new Error("down")), { retry }).catch(() => {});
});
const asking = defineWorkflow({ name: "asking", version: 1 }, async (ctx) => {
  const approvals = await ctx.replicatedVar<object>("approvals", {
    a: { toolName: "buy", toolCallId: "0" },
  });
  await ctx.waitForSignal("approval");
  await approvals.set({});
});
const stuck = defineGraph<object, { send: void; wait: void }>({
  name: "stuck",
  version: 1,
  onNodeFailure: "deadLetter",
  nodes: {
    send: { retry: { maximumAttempts: 1 }, execute: () => Promise.reject(new Error("down")) },
    wait: { flow: async (ctx) => void (await ctx.waitForSignal("end")) },
  },
});
const queue = defineQueue({ name: "mail", concurrency: 1 });
const queued = defineWorkflow({ name: "queued", version: 1, queue }, async () => {});

let client: ClientRuntime;
/** The same cluster through a member, whose responses are not lost. */
let node: ClientRuntime["inside"];
let direct: Fetch;
/** How often each request of the current test was sent, by its route and request id. */
let sent = new Map<string, number>();
let beforeRepeat: (() => Promise<unknown>) | undefined;

function routeOf(url: URL, method: string | undefined): string {
  const matches = (path: string): boolean =>
    new RegExp(`^/api/v1${path.replaceAll(/\{\w+\}/g, "[^/]+")}$`).test(url.pathname);
  return `${method} ${ROUTES.find((one) => one.method === method && matches(one.path))?.path}`;
}

const lossy: Fetch = async (url, init) => {
  const id = url.searchParams.get("requestId") ?? new Headers(init.headers).get("idempotency-key");
  const key = `${routeOf(url, init.method)} ${id}`;
  sent.set(key, (sent.get(key) ?? 0) + 1);
  const response = await direct(url, init);
  if (sent.get(key) !== 1) return response;
  if (init.method !== "GET") await beforeRepeat?.();
  throw new TypeError("fetch failed");
};

/**
 * Sends a request twice with the header `idempotency-key`, as a program in another language would.
 */
async function http(method: string, path: string, body: object = {}): Promise<unknown> {
  const url = new URL(`http://balancer.test/api/v1${path}`);
  const headers = { "content-type": "application/json", "idempotency-key": "key" };
  const text = method === "GET" ? null : JSON.stringify(body);
  const send = (): Promise<Response> => lossy(url, { method, headers, body: text });
  const response = await client.inside.cluster.pump.during(send().catch(send));
  return [response.status, await response.text()];
}

/** Returns the types of a workflow id's events that calls have caused, for each of its runs. */
async function effects(workflowId: string): Promise<string[]> {
  await node.sleep("1s");
  const { runs } = await node.listRuns({ workflowId });
  const all: string[] = [];
  for (const { runNumber } of runs.toSorted((one, other) => one.runNumber - other.runNumber)) {
    const types: string[] = [];
    for await (const { type } of node.getRun(workflowId, { runNumber }).history()) types.push(type);
    all.push(
      types.filter((type) => !/^(Checkpoint|Run(Complete|Fail)|Update.+)$/.test(type)).join(),
    );
  }
  return all;
}

interface Case {
  readonly name: string;
  /** The method of the service that it covers. */
  readonly method?: keyof RemoteService;
  /** The routes of its requests. */
  readonly routes: readonly string[];
  /** The workflow whose run has the id before the call. @defaultValue open */
  readonly before?: "short" | "broken" | "failing" | "parking" | "asking" | "schedule" | null;
  readonly call: (id: string) => Promise<unknown>;
  /** Runs between the lost response and the repeat. */
  readonly meanwhile?: (id: string) => Promise<unknown>;
  readonly result?: unknown;
  /** Reads what the call has changed. @defaultValue `effects` */
  readonly read?: (id: string) => Promise<unknown>;
  /** @defaultValue a run that nothing has happened to */
  readonly after?: unknown;
}

async function replaceRun(workflowId: string): Promise<void> {
  await node.startWorkflow(open, undefined, {
    workflowId,
    ifRunning: "terminateExisting",
    ifClosed: "startNew",
  });
}
const all = async <T>(items: AsyncIterable<T>): Promise<T[]> => {
  return Array.fromAsync(items);
};
const promiseOf = (id: string): Promise<string> => node.getRun(open, id).query("promise");
const isPaused = async (id: string): Promise<boolean> =>
  (await node.getQueue(id).describe()).isPaused;
const isSchedulePaused = async (id: string): Promise<boolean> =>
  (await node.getSchedule(id).describe()).pausedAt !== null;
const scheduledRuns = async (id: string): Promise<number> => {
  await node.sleep("1s");
  return (await node.getSchedule(id).describe()).recentRuns.length;
};
const schedule = (scheduleId: string): Promise<unknown> =>
  node.schedule(short, { scheduleId, cron: "0 0 1 7 *" });
const START = "POST /runs";
const UPDATE = ["POST /runs/{id}/updates/{name}", "GET /runs/{id}/updates/{name}/{updateId}"];
const first = { started: true, runNumber: 1 };

const CHANGES: readonly Case[] = [
  {
    name: "bulk start with startNew",
    method: "startGroup",
    routes: ["POST /starts"],
    before: null,
    call: (workflowId) => client.startWorkflows(short, [{ workflowId, ifClosed: "startNew" }, {}]),
    meanwhile: () => node.sleep("100ms"),
    result: [{ value: first }, { value: first }],
  },
  ...([{}, { ifRunning: "fail" }, { ifRunning: "terminateExisting" }] as const).map(
    (options): Case => ({
      name: `start with ${JSON.stringify(options)}`,
      method: "start",
      routes: [START],
      before: null,
      call: (workflowId) => client.startWorkflow(open, undefined, { workflowId, ...options }),
      result: first,
    }),
  ),
  {
    name: "start with startNew, of a run that ends before the repeat",
    routes: [START],
    before: null,
    call: (workflowId) =>
      client.startWorkflow(short, undefined, { workflowId, ifClosed: "startNew" }),
    meanwhile: (id) => node.getRun(id).waitForCompletion(),
    result: first,
  },
  {
    name: "start with a signal",
    routes: [START],
    before: null,
    call: (workflowId) =>
      client.startWorkflow(open, undefined, { workflowId, signal: { name: "note" } }),
    result: first,
    after: ["RunStart,Signal"],
  },
  {
    name: "start that is debounced by its key",
    routes: [START],
    before: null,
    call: (queueKey) =>
      client.startWorkflow(queued, undefined, { queueKey, debounce: { wait: 10 } }),
    meanwhile: () => node.sleep("1s"),
    result: first,
    read: () => node.countRuns({ workflowName: "queued" }),
    after: 1,
  },
  {
    name: "start with a key as a header",
    routes: [START],
    call: (workflowId) =>
      http("POST", "/runs", { workflow: "open", workflowId, ifRunning: "terminateExisting" }),
    result: [201, expect.stringContaining('"runNumber":2')],
    after: ["RunStart,Terminate", "RunStart"],
  },
  {
    name: "signal",
    method: "signal",
    routes: ["POST /runs/{id}/signals/{name}"],
    call: (id) => client.getRun(id).signal("note"),
    after: ["RunStart,Signal"],
  },
  {
    name: "update",
    method: "startUpdate",
    routes: UPDATE,
    call: (id) => client.getRun(open, id).update("add"),
    result: 1,
    after: ["RunStart,Update"],
  },
  {
    name: "update with a start",
    method: "updateOutcome",
    routes: [START, ...UPDATE.slice(1)],
    before: null,
    call: (workflowId) => client.updateWithStart(open, { workflowId }, "add"),
    result: 1,
    after: ["RunStart,Update"],
  },
  {
    name: "cancel",
    method: "cancel",
    routes: ["POST /runs/{id}/cancel"],
    call: (id) => client.getRun(id).cancel(),
    meanwhile: async (id) => node.sleep("1s").then(() => replaceRun(id)),
    after: ["RunStart,Cancel", "RunStart"],
  },
  {
    name: "terminate",
    method: "terminate",
    routes: ["POST /runs/{id}/terminate"],
    call: (id) => client.getRun(id).terminate(),
    meanwhile: replaceRun,
    after: ["RunStart,Terminate", "RunStart"],
  },
  {
    name: "delete",
    method: "delete",
    routes: ["POST /runs/{id}/delete"],
    before: "short",
    call: (id) => client.getRun(id).delete(),
    meanwhile: (workflowId) => node.runWorkflow(short, undefined, { workflowId }),
  },
  {
    name: "dismiss",
    method: "dismiss",
    routes: ["POST /runs/{id}/dismiss"],
    before: "broken",
    call: (id) => client.getRun(id).dismiss(),
    meanwhile: (id) =>
      node
        .getRun(id)
        .fork()
        .then(() => node.sleep("1s")),
    read: async (id) => {
      const { runs } = await node.listRuns({ workflowId: id });
      await node.getRun(id).delete();
      return runs.map(({ dismissal }) => dismissal !== undefined);
    },
    after: [false, true],
  },
  {
    name: "pause",
    method: "pause",
    routes: ["POST /runs/{id}/pause"],
    call: (id) => client.getRun(id).pause(),
    meanwhile: (id) => node.getRun(id).resume(),
    after: ["RunStart,Pause,Resume"],
  },
  {
    name: "resume",
    method: "resume",
    routes: ["POST /runs/{id}/resume"],
    call: (id) =>
      node
        .getRun(id)
        .pause()
        .then(() => client.getRun(id).resume()),
    meanwhile: (id) => node.getRun(id).pause(),
    after: ["RunStart,Pause,Resume,Pause"],
  },
  {
    name: "retry",
    method: "retry",
    routes: ["POST /runs/{id}/retry"],
    before: "failing",
    call: (id) => client.getRun(id).retry(),
    meanwhile: () => node.sleep("1s"),
    after: ["RunStart,StepAttemptFailed,Resume,StepAttemptFailed"],
  },
  ...(["retry", "complete", "fail"] as const).map(
    (action): Case => ({
      name: `${action} of a step that is parked again at the repeat`,
      method: "settleStep",
      routes: [`POST /runs/{id}/steps/{step}/${action}`],
      before: "parking",
      call: (id) =>
        action === "retry"
          ? client.getRun(id).retry({ step: "fail" })
          : client.getRun(id)[`${action}Step`]("fail"),
      meanwhile: () => node.sleep("1s"),
      after: [`RunStart,StepAttemptFailed,${action === "retry" ? "Resume," : ""}StepAttemptFailed`],
    }),
  ),
  {
    name: "discard",
    routes: ["POST /runs/{id}/discard"],
    before: null,
    call: async (workflowId) => {
      const initialNodes = [{ nodeName: "send" }, { nodeName: "wait" }] as const;
      await node.startWorkflow(stuck, { initialState: {}, initialNodes }, { workflowId });
      await node.sleep("1s");
      return http("POST", `/runs/${workflowId}/discard`);
    },
    meanwhile: () => node.sleep("1s"),
    result: [204, ""],
    after: ["RunStart,Signal"],
  },
  {
    name: "fork that is running at the repeat",
    method: "fork",
    routes: ["GET /runs/{id}", "POST /runs/{id}/fork"],
    call: (id) =>
      node
        .getRun(id)
        .terminate()
        .then(() => client.getRun(id).fork({ from: 0 })),
    result: { runNumber: 2 },
    after: ["RunStart,Terminate", "RunStart"],
  },
  {
    name: "rerun that has ended at the repeat",
    routes: ["POST /runs/{id}/rerun"],
    before: "short",
    call: (id) => http("POST", `/runs/${id}/rerun`),
    meanwhile: () => node.sleep("1s"),
    result: [201, expect.stringContaining('"runNumber":2')],
    after: ["RunStart", "RunStart"],
  },
  {
    name: "bulk fork of a run that has failed again at the repeat",
    routes: ["GET /causes", "POST /bulk"],
    before: "broken",
    call: async () => {
      const [, text] = (await http("GET", "/causes")) as [number, string];
      const { causes } = JSON.parse(text) as CausesAnswer;
      const cause = causes.find(({ workflowName }) => workflowName === "broken")?.id;
      return http("POST", "/bulk", { filter: { cause }, do: "fork" });
    },
    meanwhile: () => node.sleep("1s"),
    result: [202, expect.stringContaining('"matched":1')],
    after: ["RunStart", "RunStart"],
  },
  {
    name: "resolvePromise",
    method: "settlePromise",
    routes: ["POST /promises/{promiseId}/resolve"],
    call: async (id) => client.resolvePromise(await promiseOf(id), 1),
    after: ["RunStart,PromiseSettled"],
  },
  {
    name: "rejectPromise",
    routes: ["POST /promises/{promiseId}/reject"],
    call: async (id) => client.rejectPromise(await promiseOf(id), new Error("no")),
    after: ["RunStart,PromiseSettled"],
  },
  ...Object.entries({ resolve: { value: 1 }, reject: { error: { message: "no" } } }).map(
    ([action, body]): Case => ({
      name: `${action} of a promise by its name over HTTP`,
      routes: [`POST /runs/{id}/promises/{promise}/${action}`],
      call: (id) => http("POST", `/runs/${id}/promises/go/${action}`, body),
      meanwhile: replaceRun,
      result: [204, ""],
      after: ["RunStart,PromiseSettled,Terminate", "RunStart"],
    }),
  ),
  {
    name: "bulk call",
    routes: ["GET /runs", "POST /runs/{id}/signals/{name}"],
    call: (workflowId) => client.forEachRun({ workflowId }, (run) => run.signal("note")),
    result: { matched: 1, done: 1, failures: [] },
    after: ["RunStart,Signal"],
  },
  ...(["pause", "resume"] as const).map(
    (action): Case => ({
      name: `queue.${action}`,
      method: "setQueue",
      routes: [`POST /queues/{name}/${action}`],
      call: (id) => client.getQueue(id)[action](),
      meanwhile: (id) => node.getQueue(id)[action === "pause" ? "resume" : "pause"](),
      read: isPaused,
      after: action !== "pause",
    }),
  ),
  {
    name: "queue.update",
    routes: ["POST /queues/{name}/limits"],
    call: (id) => client.getQueue(id).update({ concurrency: 2 }),
    meanwhile: (id) => node.getQueue(id).update({ concurrency: 3 }),
    read: async (id) => (await node.getQueue(id).describe()).limits,
    after: { concurrency: 3 },
  },
  {
    name: "schedule",
    method: "validate",
    routes: ["POST /workflows/{name}/validate", START, ...UPDATE.slice(1)],
    before: null,
    call: async (scheduleId) =>
      (await client.schedule(short, { scheduleId, cron: "0 0 1 7 *" })).scheduleId,
    result: expect.any(String),
    read: async (id) => {
      const events = await all(node.getRun(scheduleRunId(id)).history());
      return events.filter(({ type }) => type === "Update").length;
    },
    after: 1,
  },
  {
    name: "schedule.trigger",
    routes: UPDATE,
    before: "schedule",
    call: async (id) => void (await client.getSchedule(id).trigger()),
    meanwhile: () => node.sleep("1s"),
    read: scheduledRuns,
    after: 1,
  },
  {
    name: "approval over HTTP",
    routes: ["POST /runs/{id}/approvals/{approval}"],
    before: "asking",
    call: (id) => http("POST", `/runs/${id}/approvals/a`, { approved: true }),
    meanwhile: () => node.sleep("1s"),
    result: [204, ""],
    after: ["RunStart,Signal"],
  },
  {
    name: "trigger of a schedule over HTTP",
    routes: ["POST /schedules/{schedule}/trigger"],
    before: "schedule",
    call: (id) => http("POST", `/schedules/${id}/trigger`),
    meanwhile: () => node.sleep("1s"),
    result: [201, expect.stringContaining("workflowId")],
    read: scheduledRuns,
    after: 1,
  },
  {
    name: "backfill of a schedule over HTTP",
    routes: ["POST /schedules/{schedule}/backfill"],
    before: "schedule",
    call: (id) =>
      http("POST", `/schedules/${id}/backfill`, {
        from: "2025-01-01",
        to: "2025-12-01",
        rerun: true,
      }),
    meanwhile: () => node.sleep("1s"),
    result: [204, ""],
    read: scheduledRuns,
    after: 1,
  },
  ...(["pause", "resume"] as const).map(
    (action): Case => ({
      name: `${action} of a schedule over HTTP`,
      routes: [`POST /schedules/{schedule}/${action}`],
      before: "schedule",
      call: (id) => http("POST", `/schedules/${id}/${action}`),
      meanwhile: (id) => node.getSchedule(id)[action === "pause" ? "resume" : "pause"](),
      result: [204, ""],
      read: isSchedulePaused,
      after: action !== "pause",
    }),
  ),
  {
    name: "deletion of a schedule over HTTP",
    routes: ["DELETE /schedules/{schedule}"],
    before: "schedule",
    call: (id) => http("DELETE", `/schedules/${id}`),
    meanwhile: schedule,
    result: [204, ""],
    read: isSchedulePaused,
    after: false,
  },
  {
    name: "broadcastCommand",
    method: "nodeIds",
    routes: [START, "GET /cluster", ...UPDATE],
    call: () => {
      let calls = 0;
      const cluster = client.inside.cluster.nodes;
      for (const nodeId of cluster.living) {
        cluster.node(nodeId).registerCommandHandler("count", () => void (calls += 1));
      }
      return client.broadcastCommand({ command: "count" }).then(({ length }) => [length, calls]);
    },
    result: [3, 3],
  },
];

const read = (
  method: keyof RemoteService,
  route: string,
  call: Case["call"],
  result: unknown,
): Case => ({
  name: method,
  method,
  routes: [route],
  call,
  result,
});

const READS: readonly Case[] = [
  {
    ...read(
      "ending",
      "GET /runs/{id}/result",
      (id) => client.getRun(id).waitForCompletion(),
      "done",
    ),
    before: "short",
  },
  read(
    "query",
    "POST /runs/{id}/queries/{name}",
    (id) => client.getRun(open, id).query("promise"),
    expect.stringMatching(/^rwp_/),
  ),
  read("describe", "GET /runs/{id}", (id) => client.getRun(id).describe(), { status: "running" }),
  read("events", "GET /runs/{id}/history", (id) => all(client.getRun(id).history()), [
    { index: 0 },
    { index: 1 },
  ]),
  read(
    "stream",
    "GET /runs/{id}/streams/{name}",
    (id) => all(client.getRun(id).stream("out", { follow: false })),
    [{ chunk: "chunk" }],
  ),
  read("list", "GET /runs", (workflowId) => client.listRuns({ workflowId }), {
    runs: [{ runNumber: 1 }],
  }),
  read("count", "GET /run-counts", (workflowId) => client.countRuns({ workflowId }), 1),
  read("countNeedsLook", "GET /needs-look", () => client.countNeedsLook(), { blocked: 0 }),
  read("describeQueue", "GET /queues/{name}", (id) => client.getQueue(id).describe(), {
    waiting: 0,
  }),
];

const CASES = [...CHANGES, ...READS];

test("every call of the service, and every route that operates on runs, has a case", () => {
  const withoutRequest = ["constructor", "now", "workflowOf"];
  const methods = Object.getOwnPropertyNames(RemoteService.prototype);
  const covered = [...withoutRequest, ...CASES.map(({ method }) => method)];
  expect(methods.filter((method) => !covered.includes(method))).toEqual([]);
  const routes = ROUTES.filter(
    ({ role, path }) => role === "operate" && path !== "/inbox/retry",
  ).map((one) => `${one.method} ${one.path}`);
  expect(routes.filter((route) => !CHANGES.some((one) => one.routes.includes(route)))).toEqual([]);
});

describe("with a lost response", () => {
  beforeAll(async () => {
    const mode = {
      client: "leader",
      restart: "all",
      replay: "onEviction",
      seed: 1,
      kills: false,
    } as const;
    client = await ClientRuntime.open(
      mode,
      { workflows: [open, short, broken, failing, parking, asking, queued, stuck] },
      (fetch) => {
        direct = fetch;
        return lossy;
      },
    );
    node = client.inside;
  });
  afterAll(() => client.close());

  test.each(CASES)("$name takes effect once", async (one) => {
    const id = `case-${CASES.indexOf(one)}`;
    const { before = "open", meanwhile, read = effects, after = ["RunStart"] } = one;
    if (before === "schedule") await schedule(id);
    else if (before !== null) await node.startWorkflow(before, undefined, { workflowId: id });
    await node.sleep("100ms");
    sent = new Map();
    beforeRepeat = meanwhile && (() => meanwhile(id));
    expect({ result: await one.call(id) }).toMatchObject({ result: one.result });
    expect(await read(id)).toEqual(after);
    expect([...new Set(Array.from(sent.keys(), (key) => key.replace(/ \S+$/, "")))]).toEqual(
      one.routes,
    );
    expect(new Set(sent.values())).toEqual(new Set([2]));
  });
});
