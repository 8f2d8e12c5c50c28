/**
 * Goal: every option has its effect. Memory and retention options are tested in
 * load/memory.alone.full.ts, history options in calls.test.ts.
 */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { type AnyWorkflow, defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { defaultLogger, type LogLevel } from "../../../src/runtime/options/logging.ts";
import { checkOptions } from "../../../src/runtime/options.ts";
import { type Logger } from "../../../src/util/base/logger.ts";
import { makeWorld, openNode, type World, within } from "../support/virtual-node.ts";

const MEBIBYTE = 1024 * 1024;
const echo = defineWorkflow({ name: "echo", version: 1 }, async (_ctx, value: unknown) => value);
const ALL: readonly AnyWorkflow[] = [echo];

async function codeOf(world: World, promise: Promise<unknown>): Promise<string | undefined> {
  const error: unknown = await within(world, promise).then(
    () => ({ code: "none" }),
    (caught: unknown) => caught,
  );
  return (error as { code?: string }).code;
}

function recorder(lines: string[], fields: object = {}): Logger {
  const write =
    (level: string) =>
    (more: object, message: string): void => {
      lines.push(`${level} ${message} ${JSON.stringify({ ...fields, ...more })}`);
    };
  return {
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
    child: (more) => recorder(lines, { ...fields, ...more }),
  };
}

/** Collects process warnings instead of printing them, until the test ends. */
function captureWarnings(): string[] {
  const warnings: string[] = [];
  const spy = vi.spyOn(process, "emitWarning").mockImplementation((warning) => {
    warnings.push(String(warning));
  });
  onTestFinished(() => spy.mockRestore());
  return warnings;
}

describe("calls", () => {
  test("callTimeout: a call that times out reports that its outcome is unknown", async () => {
    const world = makeWorld();
    const runtime = await openNode(world, { workflows: ALL, callTimeoutMs: 3000 });
    await within(world, runtime.runWorkflow(echo, 1));
    world.disk.setFaults({ writeDelayMs: 60_000 });
    const from = world.scheduler.now();
    expect(await codeOf(world, runtime.startWorkflow(echo, 2, { workflowId: "x" }))).toBe(
      "ERR_OUTCOME_UNKNOWN",
    );
    expect(Math.round(world.scheduler.now() - from)).toBe(3000);
    const own = runtime.startWorkflow(echo, 2, { workflowId: "y", callTimeout: "1s" });
    expect(await codeOf(world, own)).toBe("ERR_OUTCOME_UNKNOWN");
    expect(Math.round(world.scheduler.now() - from)).toBe(4000);
    world.disk.setFaults({ writeDelayMs: 0 });
    // It may be repeated, and is found.
    const again = await within(
      world,
      runtime.startWorkflow(echo, 2, { workflowId: "x", callTimeout: "4m" }),
    );
    expect(await within(world, again.waitForCompletion())).toBe(2);
    await within(world, runtime.close({ drain: 0 }));
  });

  test("payloadBytesMax: a larger payload is refused at the call, and fails a step", async () => {
    const large = defineWorkflow({ name: "large", version: 1 }, async (ctx) =>
      ctx.step("large", () => "x".repeat(5000), { retry: { whenUnstorable: "fail" } }),
    );
    const world = makeWorld();
    const limits = { payloadBytesMax: 4096 };
    const runtime = await openNode(world, { workflows: [...ALL, large], limits });
    expect(await within(world, runtime.runWorkflow(echo, "x".repeat(4000)))).toHaveLength(4000);
    expect(await codeOf(world, runtime.runWorkflow(echo, "x".repeat(5000)))).toBe(
      "ERR_PAYLOAD_TOO_LARGE",
    );
    const failed = await within(world, runtime.runWorkflow(large)).catch((error: unknown) => error);
    expect((failed as Error).cause).toMatchObject({ code: "ERR_PAYLOAD_TOO_LARGE" });
    await within(world, runtime.close());
  });

  test("inFlightBytesMax: calls beyond it are refused at once, and earlier ones are not lost", async () => {
    const world = makeWorld();
    const limits = { inFlightBytesMax: 8 * MEBIBYTE };
    const runtime = await openNode(world, { workflows: ALL, limits });
    await within(world, runtime.runWorkflow(echo, 1));
    world.disk.setFaults({ writeDelayMs: 500 });
    const input = "x".repeat(MEBIBYTE - 100);
    const starts = Array.from({ length: 20 }, () =>
      codeOf(world, runtime.startWorkflow(echo, input)),
    );
    const codes = await within(world, Promise.all(starts));
    const refused = codes.filter((code) => code === "ERR_OVERLOADED").length;
    expect(refused).toBeGreaterThan(10);
    expect(codes.filter((code) => code === "none")).toHaveLength(20 - refused);
    expect(20 - refused).toBeGreaterThan(2);
    await within(world, runtime.close());
  });
});

test("payloadBytesMax: frames grow with it", async () => {
  const { limits } = checkOptions({ dataDir: "/nowhere", payloadBytesMax: 16 * MEBIBYTE }, {});
  const world = makeWorld();
  const runtime = await openNode(world, { workflows: ALL, limits });
  const input = "x".repeat(15 * MEBIBYTE);
  expect(await within(world, runtime.runWorkflow(echo, input))).toHaveLength(15 * MEBIBYTE);
  await within(world, runtime.close());
});

describe("execution", () => {
  test("logger: lines name node, group and run", async () => {
    const logging = defineWorkflow({ name: "logging", version: 1 }, async (ctx) => {
      ctx.logger.info({ at: 1 }, "in the body");
      await ctx.step("inside", ({ logger }) => {
        logger.warn({ at: 2 }, "in a step");
      });
    });
    const world = makeWorld();
    const lines: string[] = [];
    const runtime = await openNode(world, { workflows: [logging], logger: recorder(lines) });
    await within(world, runtime.runWorkflow(logging, undefined, { workflowId: "l" }));
    const body = lines.find((line) => line.startsWith("info in the body"));
    for (const part of ['"nodeId":"node-1"', '"group":1', '"workflowId":"l"', '"at":1']) {
      expect(body).toContain(part);
    }
    const step = lines.find((line) => line.startsWith("warn in a step"));
    for (const part of ['"key":"step:inside#0"', '"attempt":1', '"at":2'])
      expect(step).toContain(part);
    await within(world, runtime.close());
  });

  test("logger: one that throws loses its lines, but does not stop the node", async () => {
    const throwing = (): never => {
      throw new Error("disk full");
    };
    const methods = { debug: throwing, info: throwing, warn: throwing, error: throwing };
    const input: Logger = { ...methods, child: throwing };
    const { logger } = checkOptions({ dataDir: "/nowhere", logger: input }, {});
    const warnings = captureWarnings();
    const world = makeWorld();
    const runtime = await openNode(world, { workflows: ALL, logger });
    const fatal: unknown[] = [];
    runtime.events.on("fatal", (event) => fatal.push(event));
    runtime.events.on("workflowStarted", throwing);
    expect(await within(world, runtime.runWorkflow(echo, 1))).toBe(1);
    await within(world, runtime.close());
    expect(fatal).toEqual([]);
    expect(warnings[0]).toContain("disk full");
  });

  test("logger: an async one that rejects loses its lines, but does not end the process", async () => {
    const rejecting = async (): Promise<void> => {
      throw new Error("no connection");
    };
    const methods = { debug: rejecting, info: rejecting, warn: rejecting, error: rejecting };
    const input: Logger = { ...methods, child: () => input };
    const { logger } = checkOptions({ dataDir: "/nowhere", logger: input }, {});
    const warnings = captureWarnings();
    logger.child({}).warn({}, "a line");
    await new Promise((resolve) => setImmediate(resolve));
    expect(warnings).toEqual(["The Raftwork logger threw: no connection"]);
  });

  test("the default logger writes every error, odd ones too, and never throws", () => {
    const lines: string[] = [];
    const logger = defaultLogger("warn", "json", { write: (line) => lines.push(line) });
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const unreadable = Object.defineProperty(new Error("hidden"), "message", {
      get: () => {
        throw new Error("not to be read");
      },
    });
    const named = Object.assign(new Error("named"), { name: Symbol("odd") });
    const odd = [Object.freeze(new Error("frozen")), proxy, unreadable, named];
    for (const err of [...odd, new Error("outer", { cause: proxy })]) {
      logger.child({ run: 1 }).warn({ err }, "odd");
    }
    const warnings = captureWarnings();
    logger.warn(proxy, "no fields");
    expect(warnings).toEqual([expect.stringContaining("revoked")]);
    expect(lines).toHaveLength(5);
    for (const line of lines) expect(JSON.parse(line)).toMatchObject({ run: 1, msg: "odd" });
    expect(lines[0]).toContain("frozen");
    expect(lines[4]).toContain("outer");
  });

  test("logLevel: selects which lines the default logger writes", () => {
    const written = (level: LogLevel): string[] => {
      const lines: string[] = [];
      const logger = defaultLogger(level, "json", { write: (line) => lines.push(line) });
      for (const name of ["debug", "info", "warn", "error"] as const) logger[name]({}, name);
      return lines.map((line) => (JSON.parse(line) as { msg: string }).msg);
    };
    expect(written("warn")).toEqual(["warn", "error"]);
    expect(written("debug")).toEqual(["debug", "info", "warn", "error"]);
    expect(written("silent")).toEqual([]);
    expect(checkOptions({ dataDir: "/nowhere" }, {}).logLevel).toBe("warn");
  });

  test("during development, workflow logs are shown from level info by default", () => {
    const levelOf = (options: object, environment: Record<string, string> = {}): unknown => {
      const levels: string[] = [];
      const [log, warn, error] = ["info", "warn", "error"].map((level) => () => levels.push(level));
      const logger = { log, warn, error } as never;
      const { userLogger } = checkOptions({ dataDir: "/nowhere", logger, ...options }, environment);
      for (const level of ["debug", "info", "warn", "error"] as const) userLogger[level]({}, "");
      return levels;
    };
    expect(levelOf({})).toEqual(["info", "warn", "error"]);
    expect(levelOf({}, { NODE_ENV: "production" })).toEqual(["warn", "error"]);
    expect(levelOf({ logLevel: "error" })).toEqual(["error"]);
  });
});

describe("of a definition", () => {
  test("raftHost: a thread for a node of a cluster, inline for a standalone one, unless the option or the environment chooses", () => {
    const raftHost = (options: object, environment: object): string =>
      checkOptions({ dataDir: "/tmp/x", ...options }, { ...environment }).raftHost;
    const member = { nodeId: "amber", listen: { host: "127.0.0.1", port: 0 }, cluster: {} };
    expect(raftHost({}, {})).toBe("inline");
    expect(raftHost(member, {})).toBe("thread");
    expect(raftHost({ watchdog: "2s" }, {})).toBe("thread");
    expect(raftHost({}, { RAFTWORK_RAFT_HOST: "thread" })).toBe("thread");
    expect(raftHost(member, { RAFTWORK_RAFT_HOST: "inline" })).toBe("inline");
    expect(raftHost({ raftHost: "thread" }, { RAFTWORK_RAFT_HOST: "inline" })).toBe("thread");
    expect(() => raftHost({ raftHost: "worker" }, {})).toThrow(/raftHost.*"thread".*"worker"/);
    expect(() => raftHost({}, { RAFTWORK_RAFT_HOST: "no" })).toThrow(/RAFTWORK_RAFT_HOST.*"no"/);
  });

  test("watchdog: 15 s, at least 500 ms, and refused with an inline Raft host", () => {
    const watchdogMs = (options: object): number =>
      checkOptions({ dataDir: "/tmp/x", ...options }, {}).watchdogMs;
    expect([watchdogMs({}), watchdogMs({ watchdog: "2s" })]).toEqual([15_000, 2000]);
    expect(() => watchdogMs({ watchdog: 499 })).toThrow(/watchdog.*500 ms/);
    expect(() => watchdogMs({ watchdog: "2s", raftHost: "inline" })).toThrow(/watchdog.*inline/);
    expect(watchdogMs({ raftHost: "inline" })).toBe(15_000);
  });

  test("environment variables are read as by loadConfig: booleans in any spelling, and empty means unset", () => {
    for (const text of ["false", "no", "OFF", "0"]) {
      const environment = { RAFTWORK_DATA_DIR: "/tmp/x", RAFTWORK_BUSY_POLL: text };
      expect(checkOptions({}, environment).busyPoll).toBe(false);
    }
    const environment = { RAFTWORK_BUSY_POLL: "", RAFTWORK_RAFT_HOST: "" };
    const { busyPoll, raftHost } = checkOptions({ dataDir: "/tmp/x" }, environment);
    expect({ busyPoll, raftHost }).toEqual({ busyPoll: true, raftHost: "inline" });
  });

  test("busyPoll: on unless the option or the environment says otherwise", () => {
    const busyPoll = (options: object, environment: object): boolean =>
      checkOptions({ dataDir: "/tmp/x", ...options }, { ...environment }).busyPoll;
    expect(busyPoll({}, {})).toBe(true);
    expect(busyPoll({}, { RAFTWORK_BUSY_POLL: "off" })).toBe(false);
    expect(busyPoll({ busyPoll: false }, { RAFTWORK_BUSY_POLL: "on" })).toBe(false);
    expect(() => busyPoll({ busyPoll: "on" }, {})).toThrow(/busyPoll.*true or false.*"on"/);
    expect(() => busyPoll({}, { RAFTWORK_BUSY_POLL: "maybe" })).toThrow(/BUSY_POLL.*"maybe"/);
  });

  test("stepDefaults: fill in the options that a step does not set", async () => {
    const attempts: Record<string, number> = { usual: 0, own: 0 };
    const failing = defineWorkflow(
      {
        name: "failing",
        version: 1,
        stepDefaults: { retry: { maximumAttempts: 2, initialInterval: 10 } },
      },
      async (ctx) => {
        const fail = (name: string) => (): never => {
          attempts[name] = (attempts[name] ?? 0) + 1;
          throw new Error("no");
        };
        await ctx.step("usual", fail("usual")).catch(() => {});
        await ctx
          .step("own", fail("own"), { retry: { maximumAttempts: 3, initialInterval: 10 } })
          .catch(() => {});
      },
    );
    const world = makeWorld();
    const runtime = await openNode(world, { workflows: [failing] });
    await within(world, runtime.runWorkflow(failing));
    expect(attempts).toEqual({ usual: 2, own: 3 });
    await within(world, runtime.close());
    const wrong = defineWorkflow(
      { name: "wrong", version: 1, stepDefaults: { retry: { maximumAttempts: 0 } } },
      async () => 1,
    );
    await expect(openNode(makeWorld(), { workflows: [wrong] })).rejects.toThrow("maximumAttempts");
  });

  test("retention and runTimeout: apply to its runs, unless a start overrides them", async () => {
    const short = defineWorkflow(
      { name: "short", version: 1, retention: "2m", runTimeout: "1m" },
      async (ctx, sleepMs: number) => {
        await ctx.sleep(sleepMs);
        return "slept";
      },
    );
    const world = makeWorld();
    const runtime = await openNode(world, { workflows: [short, echo] });
    await within(world, runtime.runWorkflow(echo, 1, { workflowId: "kept" }));
    const late = runtime.runWorkflow(short, 120_000, { workflowId: "late" });
    expect(await codeOf(world, late)).toBe("ERR_WORKFLOW_TIMED_OUT");
    const longer = { workflowId: "longer", runTimeout: "5m" } as const;
    expect(await within(world, runtime.runWorkflow(short, 120_000, longer))).toBe("slept");
    await world.scheduler.run({ untilMs: world.scheduler.now() + 5 * 60_000 });
    const { runs } = await within(world, runtime.listRuns());
    expect(runs.map(({ workflowId }) => workflowId)).toEqual(["kept"]);
    await within(world, runtime.close());
  });
});

test.each([
  { options: {}, warnings: 0 },
  { options: { historyBytesMax: "1MiB" }, warnings: 0 },
  { options: { payloadBytesMax: "5MiB" }, warnings: 0 },
  { options: { payloadBytesMax: "8MiB" }, warnings: 1 },
  { options: { payloadBytesMax: "8MiB", historyBytesMax: "80MiB" }, warnings: 0 },
  { options: { payloadBytesMax: "8MiB", historyBytesMax: 0 }, warnings: 0 },
] as const)(
  "a history must hold ten values of a raised limit: $options",
  ({ options, warnings }) => {
    expect(checkOptions({ dataDir: "/nowhere", ...options }, {}).warnings).toEqual(
      Array.from({ length: warnings }, () => expect.stringContaining("fewer than 10 values")),
    );
  },
);
