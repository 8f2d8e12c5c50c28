/**
 * Goal: a burst of calls and waits needs few connections, and nothing in it is stuck. Method: a
 * scripted node, on virtual time.
 */
import { expect, test } from "vitest";
import { type ConnectOptions, HttpClient } from "../../src/client/connect.ts";
import { secureIds } from "../../src/util/bytes/ids.ts";
import { errorOf } from "../support/promises.ts";
import { VirtualScheduler } from "../support/virtual-scheduler.ts";

/**
 * Returns a client with 4 slots. A call takes as many ms as its workflow id says, and a run ends at
 * that time.
 */
function scripted(options: Partial<ConnectOptions> = {}, failure?: () => Promise<Response>) {
  const scheduler = new VirtualScheduler();
  const sleep = (ms: number) => new Promise<void>((done) => scheduler.setTimeout(done, ms));
  const seen = {
    open: 0,
    openMax: 0,
    refusesChecks: false,
    isDown: false,
    ids: new Set<string | null>(),
    paths: [] as string[],
  };
  async function fetch(
    { pathname, searchParams, hostname }: URL,
    init: RequestInit,
  ): Promise<Response> {
    seen.ids.add(searchParams.get("requestId"));
    seen.paths.push(pathname.slice("/api/v1/".length));
    if (failure && hostname === "a.test") return failure();
    if (seen.isDown) return network("ECONNREFUSED")();
    if (pathname.endsWith("/pending")) {
      if (seen.refusesChecks) return new Response(null, { status: 404 });
      const { results } = JSON.parse(init.body as string) as { results: { workflowId: string }[] };
      return Response.json({
        pending: results.map((one) => Number(one.workflowId) > scheduler.now()),
      });
    }
    const [id, action] = pathname.split("/").slice(4);
    const waitMs = Number.parseInt(searchParams.get("wait") ?? "0", 10);
    const leftMs = (): number => Math.max(0, Number(id) - scheduler.now());
    seen.openMax = Math.max(seen.openMax, (seen.open += 1));
    await sleep(action === "result" ? 1 + Math.min(waitMs, leftMs()) : Number(id));
    seen.open -= 1;
    return Response.json({
      workflowId: id,
      runNumber: 1,
      status: leftMs() > 0 ? "running" : "completed",
    });
  }
  const client = new HttpClient(
    { urls: "http://a.test", concurrency: 4, fetch, ...options },
    { scheduler, ids: secureIds, pollMs: 10_000 },
  );
  async function settled<T>(call: Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([call]).then(() => (isDone = true));
    await new Promise(setImmediate);
    await scheduler.run({ until: () => isDone });
    return call;
  }
  return { client, run: (ms: number) => client.getRun(`${ms}`), seen, scheduler, settled, sleep };
}

const times = <T>(length: number, call: () => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length }, call));
const FROZEN = (): Promise<Response> => new Promise(() => {});
const network = (code: string) => () => Promise.reject(Object.assign(new Error(code), { code }));

test("calls wait for longer than callTimeout while those ahead are answered", async () => {
  const { run, seen, scheduler, settled } = scripted();
  await settled(times(200, () => run(500).cancel()));
  expect([seen.openMax, scheduler.now()]).toEqual([4, 25_000]);
});

test("slow calls let others pass after a second, and are limited too", async () => {
  const { run, seen, scheduler, settled } = scripted();
  const slow = Promise.all([9000, 9001, 9002, 9003].map((ms) => run(ms).cancel()));
  await settled(run(1).cancel());
  expect(scheduler.now()).toBe(1001);
  await settled(Promise.all([slow, times(100, () => run(9000).cancel())]));
  expect(seen.openMax).toBe(16);
});

test.each([10, 4500])("a run that is stuck for %d ms delays no other call", async (ms) => {
  const { run, seen, scheduler, settled, sleep } = scripted();
  const names = Array.from({ length: 30 }, (_, at) => `s${at}`);
  const stuck = names.flatMap((name) => [run(9000).signal(name), run(9000).pause()]);
  await settled(sleep(ms));
  await settled(Promise.all([run(1).cancel(), run(1).cancel(), run(2).cancel()]));
  expect(scheduler.now()).toBe(ms + 2);
  const resumed = run(9000).resume();
  await settled(sleep(1));
  expect(seen.paths.at(-1)).toBe("runs/9000/resume");
  await settled(Promise.all([...stuck, resumed, ...names.map((_, at) => run(at).cancel())]));
  expect(seen.paths.flatMap((path) => path.split("/signals/").slice(1))).toEqual(names);
  expect(seen.openMax).toBeLessThanOrEqual(20);
});

const MEBIBYTE = "x".repeat(1024 * 1024);

test.each([
  { to: "one run", ms: () => 4000 },
  { to: "many runs", ms: (at: number) => 4000 + at },
])("large calls to $to are sent 8 MiB at a time, and small ones pass", async ({ ms }) => {
  const { run, seen, scheduler, settled, sleep } = scripted({ concurrency: 64 });
  const large = Array.from({ length: 32 }, (_, at) => run(ms(at)).signal("s", MEBIBYTE));
  await settled(sleep(2000));
  await settled(run(1).cancel());
  expect(scheduler.now()).toBe(2001);
  await settled(Promise.all(large));
  expect([seen.openMax, seen.paths.length]).toEqual([8 + 1, 32 + 1]);
});

test("large calls to a stuck run keep their order, and delay none to another run", async () => {
  const { run, seen, scheduler, settled, sleep } = scripted({ concurrency: 64 });
  const names = Array.from({ length: 12 }, (_, at) => `s${at}`);
  const stuck = names.map((name, at) => run(9000).signal(name, at < 10 ? MEBIBYTE : ""));
  await settled(sleep(10));
  await settled(run(1).signal("other", MEBIBYTE));
  expect(scheduler.now()).toBe(11);
  await settled(Promise.all(stuck));
  expect(seen.paths.flatMap((path) => path.split("9000/signals/").slice(1))).toEqual(names);
});

test.each(["runs", "starts"])("a call does not pass its start in POST /%s", async (path) => {
  const { client, run, seen, settled, sleep } = scripted({}, FROZEN);
  const start = (): Promise<unknown> =>
    path === "runs"
      ? client.startWorkflow("w", 0, { workflowId: "1" })
      : client.startWorkflows("w", [{ input: 0, workflowId: "1" }, { input: 0 }]);
  const starts = Promise.allSettled(Array.from({ length: 6 }, start));
  await settled(sleep(10));
  const calls = Promise.allSettled([run(1).cancel(), run(1).waitForCompletion()]);
  await settled(sleep(1500));
  expect([seen.paths.length, seen.paths.lastIndexOf(path)]).toEqual([8, 5]);
  await Promise.all([client.close(), starts, calls]);
});

test.each([false, true])(
  "old waits do not delay a short one (shared check refused: %s)",
  async (refusesChecks) => {
    const { client, run, seen, scheduler, settled, sleep } = scripted();
    seen.refusesChecks = refusesChecks;
    const slow = times(100, () => errorOf(run(1e9).waitForCompletion()));
    await settled(sleep(2500));
    await settled(run(2650).waitForCompletion());
    expect(scheduler.now()).toBe(2651);
    await Promise.all([client.close(), slow]);
  },
);

test.each([
  { text: "timed out", failure: FROZEN, isLost: true },
  { text: "connection refused", failure: network("ECONNREFUSED"), isLost: false },
  { text: "too many open files", failure: network("EMFILE"), isLost: false },
])("waiting calls fail as unsent after callTimeout: $text", async ({ text, failure, isLost }) => {
  const { run, seen, scheduler, settled } = scripted({}, failure);
  const errors = await settled(
    times(100, async () => ({ error: await errorOf(run(1).cancel()), at: scheduler.now() })),
  );
  expect(seen.ids.size).toBeLessThanOrEqual(20);
  expect(errors.filter(({ error }) => error.code === "ERR_OUTCOME_UNKNOWN")).toHaveLength(
    isLost ? seen.ids.size : 0,
  );
  for (const { error, at } of errors.slice(seen.ids.size)) {
    expect([at, error]).toMatchObject([
      10_000,
      { code: "ERR_PEER_UNREACHABLE", maybeDelivered: false },
    ]);
    expect(error.message).toContain(text);
  }
});

test("a burst moves from a frozen node to the next", async () => {
  const { run, seen, settled } = scripted({ urls: ["http://a.test", "http://b.test"] }, FROZEN);
  await settled(times(200, () => run(500).cancel()));
  expect(seen.openMax).toBeLessThanOrEqual(16);
});

test("waiting calls survive a freeze of their own process", async () => {
  const { run, scheduler, settled, sleep } = scripted(
    { urls: ["http://a.test"] },
    async (): Promise<Response> =>
      scheduler.now() < 70_000 ? FROZEN() : new Response(null, { status: 204 }),
  );
  const calls = times(50, () => run(1).cancel());
  await settled(sleep(5000));
  const now = scheduler.now.bind(scheduler);
  scheduler.now = () => now() + 60_000;
  expect(await settled(calls)).toHaveLength(50);
});

test.each(["abort", "close"])(
  "%s ends waiting calls and waits, and none is sent later",
  async (how) => {
    const { client, run, seen, scheduler, settled, sleep } = scripted({ concurrency: 1 });
    const caller = new AbortController();
    const options = { abortSignal: caller.signal };
    const waits = times(6, () => errorOf(run(1e9).waitForCompletion(options)));
    const calls = times(4, () => errorOf(run(500).cancel(options)));
    await settled(sleep(10));
    if (how === "abort") caller.abort(Object.assign(new Error("enough"), { code: "OWN" }));
    else await client.close();
    const codes = new Set([...(await waits), ...(await calls)].map(({ code }) => code));
    expect([...codes]).toEqual([how === "abort" ? "OWN" : "ERR_RUNTIME_CLOSED"]);
    await scheduler.run();
    expect(seen.ids.size).toBe(7);
    if (how === "abort") await settled(run(1).cancel({ callTimeout: 5 }));
  },
);

test("slow runs delay neither a call, a result nor the timeout of a wait", async () => {
  const { run, seen, scheduler, settled, sleep } = scripted();
  const slow = times(60, () => run(4000).waitForCompletion());
  await settled(sleep(1000));
  await settled(Promise.all([run(0).waitForCompletion(), run(1).cancel()]));
  expect(scheduler.now()).toBe(1001);
  await settled(run(1500).waitForCompletion());
  expect(scheduler.now()).toBeLessThan(1750);
  const timeout = 2000 - scheduler.now();
  expect((await settled(errorOf(run(1e9).waitForCompletion({ timeout })))).code).toBe(
    "ERR_WAIT_TIMEOUT",
  );
  expect(scheduler.now()).toBeLessThan(2050);
  await settled(slow);
  expect(scheduler.now()).toBeLessThan(4250);
  expect(seen.openMax).toBeLessThanOrEqual(24);
  expect(seen.ids.size).toBeLessThan(2 * 64 + 20);
});

test("waits take turns if their shared check is refused", async () => {
  const { client, run, seen, scheduler, settled } = scripted();
  seen.refusesChecks = true;
  const slow = times(100, () => errorOf(run(1e9).waitForCompletion()));
  await settled(run(500).waitForCompletion());
  expect(scheduler.now()).toBeLessThan(3000);
  await Promise.all([client.close(), slow]);
});

test("waits without a long poll fail like the others when no node serves them", async () => {
  const { run, seen, settled, sleep } = scripted();
  const waits = times(30, async () => (await errorOf(run(1e9).waitForCompletion())).code);
  await settled(sleep(100));
  seen.isDown = true;
  expect(new Set(await settled(waits))).toEqual(new Set(["ERR_PEER_UNREACHABLE"]));
});

test.each([0, 1.5, "8"])("connect refuses the concurrency %j", (concurrency) => {
  expect(() => scripted({ concurrency } as never)).toThrow("a whole number of at least 1");
});
