/**
 * Goal: every size and duration of the public API takes the same spellings. Method: the options are
 * found in public-api.txt, by their type or their name. Each needs a row here, which passes it a
 * value through the call that takes it.
 */
import { readFileSync } from "node:fs";
import {
  defineGraph,
  defineQueue,
  defineWorkflow,
  RetryAfter,
  type WorkflowContext,
  WorkflowRuntime,
} from "raftwork";
import { connect } from "raftwork/client";
import { inbox, postgresLog } from "raftwork/postgres";
import { TestCluster, TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { leaveBounds, transferBounds } from "../../src/cluster/members/member-admin.ts";
import { OPTION_KINDS } from "../../src/config/option-kinds.ts";
import { checkUnit, optionValue } from "../../src/config/option-values.ts";
import { checkOptions } from "../../src/runtime/options.ts";
import { temporaryDirectory } from "../support/processes/directories.ts";
import { optionRows } from "../system/examples/options-table.ts";

const DURATIONS = [30_000, "30000ms", "0.5m", "30 seconds", "29s1000ms"];
const SIZES = [8_388_608, "8MiB", "8192 KiB", "8.388608MB", "8Mi"];

/** Passes a value to an option. */
type Use = (value: never) => unknown;

const idle = defineWorkflow({ name: "idle", version: 1 }, async (ctx) => {
  ctx.onUpdate("ping", { handle: () => {} });
  await ctx.sleep("1s");
});

async function withRuntime(use: (runtime: TestRuntime) => Promise<unknown>): Promise<void> {
  await using runtime = await TestRuntime.open({ workflows: [idle] });
  await use(runtime);
}

async function withCluster(use: (cluster: TestCluster) => Promise<unknown>): Promise<void> {
  await using cluster = await TestCluster.open({ nodes: 1 });
  await use(cluster);
}

const inRun = (fn: (ctx: WorkflowContext) => Promise<unknown>) =>
  withRuntime((runtime) =>
    runtime.runWorkflow(
      runtime.registerWorkflow(defineWorkflow({ name: "w", version: 1 }, async (ctx) => fn(ctx))),
    ),
  );
const step = (options: object) => inRun((ctx) => ctx.step("s", () => {}, options));
const start = (options: object) =>
  withRuntime((runtime) => runtime.startWorkflow(idle, undefined, options));
const open = (options: object) => checkOptions({ dataDir: "data", ...options }, {});
const member = (cluster: object) => open({ nodeId: "a", listen: { port: 0 }, cluster });
const log = (options: object) => postgresLog({ url: "postgres://127.0.0.1/app", ...options });
const graph = (options: object) =>
  defineGraph({ name: "g", version: 1, start: "a", nodes: { a: () => ({}) }, ...options });

/** Returns a row for each of the options, which are separated by spaces. */
function rows(
  owner: string,
  options: string,
  use: (options: never) => unknown,
): Record<string, Use> {
  return Object.fromEntries(
    options
      .split(" ")
      .map((name) => [`${owner}.${name}`, (value: unknown) => use({ [name]: value } as never)]),
  );
}

const SIZE_USES: Record<string, Use> = {
  "InboxOptions.payloadBytesMax": (payloadBytesMax) => inbox({ payloadBytesMax }),
  ...rows(
    "RuntimeOptions",
    "historyBytesMax inFlightBytesMax maxResidentBytes payloadBytesMax",
    open,
  ),
  ...rows("PostgresLogOptions", "snapshotAfterBytes", log),
};

const waitForSignal: Use = (timeout) => inRun((ctx) => ctx.waitForSignal("s", { timeout }));

const DURATION_USES: Record<string, Use> = {
  ...rows(
    "RuntimeOptions",
    "callTimeout drain idleEviction lockTimeout stallTimeout turnTimeout watchdog",
    open,
  ),
  "RetentionOptions.age": (age) => open({ retention: { age } }),
  "EncryptionOptions.refreshInterval": (refreshInterval) =>
    open({ encryption: { keyFile: "keys", refreshInterval } }),
  "NodeClusterOptions.replaceVoterAfter": (replaceVoterAfter) =>
    member({ votersMax: 3, replaceVoterAfter }),
  "DnsDiscoveryChoice.refresh": (refresh) =>
    member({ discovery: { type: "dns", name: "localhost", port: 1, refresh } }),
  "TlsOptions.watchMs": (watchMs) => member({ tls: { ca: "a", cert: "b", key: "c", watchMs } }),
  ...rows("PostgresLogOptions", "lease", log),
  ...rows("LeaveOptions", "drain", leaveBounds),
  ...rows("TransferOptions", "drain", transferBounds),
  "WorkflowRuntime.close.drain": async (drain) => {
    await using runtime = await WorkflowRuntime.open({ dataDir: temporaryDirectory() });
    await runtime.close({ drain });
  },
  "ConnectOptions.callTimeout": (callTimeout) =>
    connect({
      urls: "http://127.0.0.1",
      fetch: () => Promise.reject(new Error("unused")),
      callTimeout,
    }),

  ...rows("WorkflowOptions", "retention runTimeout", (options: object) =>
    defineWorkflow({ name: "w", version: 1, ...options }, async () => {}),
  ),
  ...rows("GraphOptions", "retention runTimeout", graph),
  "NextNodeOptions.delay": (delay) => {
    const delayed = defineGraph<object, { a: void; b: void }>({
      name: "g",
      version: 1,
      start: "a",
      nodes: { a: (ctx) => ({ nextNodes: [ctx.next("b", undefined, { delay })] }), b: () => ({}) },
    });
    return withRuntime((runtime) =>
      runtime.runWorkflow(runtime.registerWorkflow(delayed), { initialState: {} }),
    );
  },
  "RateOptions.per": (per) => defineQueue({ name: "q", rate: { limit: 1, per } }),

  ...rows("CallOptions", "callTimeout", start),
  ...rows("StartOptions", "runTimeout startDelay", start),
  ...rows("DebounceOptions", "wait maxWait", (options: object) =>
    start({ workflowId: "w", debounce: { wait: 1, ...options } }),
  ),
  ...rows("ScheduleChoices", "catchUp every jitter", (options: object) =>
    withRuntime((runtime) => runtime.schedule(idle, { scheduleId: "s", every: "1h", ...options })),
  ),
  "WaitOptions.timeout": (timeout) =>
    withRuntime(async (runtime) =>
      (await runtime.startWorkflow(idle)).waitForCompletion({ timeout }),
    ),
  "UpdateWaitOptions.timeout": (timeout) =>
    withRuntime(async (runtime) => {
      const run = await runtime.startWorkflow(idle);
      await (await run.startUpdate("ping")).result({ timeout });
    }),
  "CommandBroadcast.timeout": (timeout) =>
    withRuntime((runtime) => runtime.broadcastCommand({ command: "c", timeout })),

  ...rows("StepOptions", "heartbeatTimeout timeout totalTimeout", step),
  ...rows("RetryPolicy", "initialInterval maximumDuration maximumInterval", (retry) =>
    step({ retry }),
  ),
  "RetryAfter.constructor.delay": (delay) => new RetryAfter(delay),
  "ScopeOptions.timeout": (timeout) => inRun((ctx) => ctx.scope("s", async () => {}, { timeout })),
  "PromiseCalls.promise.timeout": (timeout) => inRun((ctx) => ctx.promise("p", { timeout }).value),
  "WorkflowContext.condition.timeout": (timeout) =>
    inRun((ctx) => ctx.condition(() => false, { timeout })),
  "WorkflowContext.sleep.duration": (duration) => inRun((ctx) => ctx.sleep(duration)),
  "WorkflowContext.waitForSignal.timeout": waitForSignal,
  "WaitForSignal.timeout": waitForSignal,
  "WaitForAnySignal.timeout": waitForSignal,

  "TestRuntimeOptions.stepGrace": async (stepGrace) =>
    (await TestRuntime.open({ stepGrace })).close(),
  "TestRuntime.sleep.duration": (duration) => withRuntime((runtime) => runtime.sleep(duration)),
  "TestRuntime.restart.downtime": (downtime) =>
    withRuntime((runtime) => runtime.restart({ downtime })),
  "TestCluster.sleep.duration": (duration) => withCluster((cluster) => cluster.sleep(duration)),
  "TestCluster.slowDisk.delay": (delay) => withCluster((cluster) => cluster.slowDisk("a", delay)),
  "RestartOptions.downtime": (downtime) =>
    withCluster((cluster) => cluster.restart("a", { downtime })),
};

const MEASURE_NAME =
  /(^|(?=[A-Z]))(Ms|Seconds|[Bb]ytes|[Ss]ize|[Tt]imeout|[Ii]nterval|[Dd]elay|[Dd]uration|[Aa]ge|[Ww]ait|[Tt]tl|After)(Max|Min)?$/;

/**
 * Returns the fields and parameters of type Duration or ByteSize, and the inputs of type number
 * that are named like one.
 */
function measuresIn(api: string): string[] {
  const lines = api.matchAll(/^raftwork\S* +(?:export )?(?:type |const |function )?(\w+)(.*)$/gm);
  const found = [...lines].flatMap(([, owner = "", rest = ""]) => {
    const outer = /^ \{ (?:readonly |static )?(\w+)/.exec(rest)?.[1];
    const isCall = rest.includes("(") && !owner.endsWith("Error");
    const isInput = isCall || /(Options|Choices?|Policy|Rules|Config|Settings)$/.test(owner);
    return [...rest.matchAll(/(\w+)\??: [^:;,(){}]*?\b(Duration|ByteSize|number)\b/g)]
      .filter(([, name = "", type]) => type !== "number" || (isInput && MEASURE_NAME.test(name)))
      .map(([, name]) => [...new Set([owner, outer ?? name, name])].join("."));
  });
  return [...new Set(found)].toSorted();
}

test("every size and duration of the public API has a row", () => {
  const api = readFileSync(
    new URL("../system/released/api/public-api.txt", import.meta.url),
    "utf8",
  );
  expect(Object.keys({ ...SIZE_USES, ...DURATION_USES }).toSorted()).toEqual(measuresIn(api));
});

test.each([
  ["NewOptions { grace?: false | Duration }", "NewOptions.grace"],
  ["NewOptions { readonly bodyBytesMax?: number | undefined }", "NewOptions.bodyBytesMax"],
  ["Run { poll(options?: { everyMs?: number; limit?: number; }): void }", "Run.poll.everyMs"],
  ["export function trim(keep: ByteSize): void", "trim.keep"],
])("a new option is found in %s", (line, name) => {
  expect(measuresIn(`raftwork/server  ${line}`)).toEqual([name]);
});

test.each([
  ...Object.entries(SIZE_USES).map(([name, use]) => ({ name, use, valid: SIZES, wrong: "90s" })),
  ...Object.entries(DURATION_USES).map(([name, use]) => ({
    name,
    use,
    valid: DURATIONS,
    wrong: "8MiB",
  })),
])("$name takes every spelling, and refuses $wrong", async ({ use, valid, wrong }) => {
  for (const value of valid) await use(value as never);
  let error = await Promise.resolve(wrong as never)
    .then(use)
    .catch((thrown) => thrown);
  while (error?.cause !== undefined) error = error.cause;
  expect(error).toMatchObject({
    code: "ERR_INVALID_ARGUMENT",
    message: expect.stringContaining(wrong),
  });
});

test("files, variables and flags read the same options as sizes and durations", () => {
  const inCode = [
    ...optionRows("src/runtime/options.ts", "RuntimeOptions"),
    ...optionRows("src/postgres/postgres-log.ts", "PostgresLogOptions", "log."),
  ].map(({ name, takes }) => [name, takes]);
  const measures = (kinds: string[][]) =>
    Object.fromEntries(kinds.filter(([, kind = ""]) => /^(bytes|duration|ms)$/.test(kind)));
  expect(measures([...OPTION_KINDS])).toEqual(measures(inCode));
  for (const size of SIZES) expect(optionValue(`${size}`, "bytes", "x")).toBe(SIZES[0]);
});

test("watchMs takes any whole number", () => {
  const tls = { ca: "a", cert: "b", key: "c", watchMs: Number.MAX_SAFE_INTEGER };
  expect(member({ tls }).cluster?.tls).toEqual(tls);
});

test("a small number is accepted if the option's name has the unit", () => {
  expect(() => checkUnit("cluster.tls.watchMs", "100", 100, "watchMs")).not.toThrow();
});
