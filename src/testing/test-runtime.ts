/**
 * A complete node for tests: the real engine with an in-memory disk, on virtual time. While the
 * test awaits something and nothing else can happen, time jumps to the next timer. So a two-hour
 * sleep takes milliseconds.
 *
 * Invariant: with the same seed and the same calls, everything happens in the same order and with
 * the same ids.
 */

import type { CommandHandler } from "../api/clients/node-commands.ts";
import type { EventSource, RuntimeEvents } from "../api/descriptions/events.ts";
import { describeValue, optionsObject } from "../api/options.ts";
import type { AnyWorkflow } from "../api/workflows/definition.ts";
import type { GraphRegistry } from "../api/workflows/graph.ts";
import { checkInterceptors } from "../api/workflows/interceptors.ts";
import { CommandHandlers } from "../builtins/broadcast/command-handlers.ts";
import { GraphNodeRegistry } from "../builtins/graph/graph-registry.ts";
import { Registry } from "../engine/execution/operations/registry.ts";
import type { WaitingRun } from "../engine/group.ts";
import { InvalidArgumentError, RuntimeClosedError } from "../errors/index.ts";
import { PAYLOAD_BYTES_MAX, RETENTION } from "../model/base/limits.ts";
import type { TimingOptions } from "../replication/replica/options.ts";
import { MemoryDisk } from "../replication/storage/memory-disk.ts";
import type { NodeCore } from "../runtime/node-core.ts";
import { EVENT_NAMES, EventHub } from "../runtime/node-events.ts";
import {
  type AnyLogger,
  adaptLogger,
  type Loggers,
  redactingLoggers,
} from "../runtime/options/user-logger.ts";
import { checkExecution, checkSizes, type RuntimeOptions } from "../runtime/options.ts";
import { RunClient } from "../runtime/run-client.ts";
import { type Logger, silentLogger } from "../util/base/logger.ts";
import { SeededIds } from "../util/bytes/ids.ts";
import { detached } from "../util/system/async-context.ts";
import { SeededRandom } from "../util/system/random.ts";
import { type Duration, parseDuration, parseTimeLeft, timeToMs } from "../util/text/duration.ts";
import { TestClock } from "./test-clock.ts";
import { pumpedEvents, pumpedService, TestPump } from "./test-pump.ts";
import { type MockFn, type MockOptions, TestSteps } from "./test-steps.ts";

/** Options of a test runtime. Options that a runtime also has mean the same here. */
export interface TestRuntimeOptions<L = Logger>
  extends Pick<
    RuntimeOptions,
    | "workflows"
    | "interceptors"
    | "redactErrors"
    | "replay"
    | "verifyDeterminism"
    | "idleEviction"
    | "checkSleepingRuns"
    | "maxResidentRuns"
    | "maxResidentBytes"
    | "stepConcurrency"
    | "graphNodeConcurrency"
    | "labels"
    | "payloadBytesMax"
    | "inFlightBytesMax"
    | "historyEventsMax"
    | "historyBytesMax"
    | "callTimeout"
  > {
  /**
   * Seed of ids, jitter and all other random choices. With the same seed and the same calls,
   * everything happens in the same order.
   * @defaultValue 1
   */
  seed?: number | undefined;
  /** Initial virtual time. @defaultValue 2026-01-01T00:00:00Z */
  startTime?: Date | number | undefined;
  /**
   * Real time for which the runtime waits for running steps before it advances virtual time without
   * them. It waits 30 times as long for a step with a pending request, file operation or timer.
   * @defaultValue 100 ms
   */
  stepGrace?: Duration | undefined;
  /** Logger of the node. @defaultValue none */
  logger?: L | undefined;
}

/** Names of the options. */
export const TEST_OPTIONS: { readonly known: readonly string[] } = {
  known: [
    "workflows",
    "interceptors",
    "replay",
    "verifyDeterminism",
    "idleEviction",
    "checkSleepingRuns",
    "maxResidentRuns",
    "maxResidentBytes",
    "stepConcurrency",
    "graphNodeConcurrency",
    "labels",
    "payloadBytesMax",
    "inFlightBytesMax",
    "historyEventsMax",
    "historyBytesMax",
    "callTimeout",
    "seed",
    "startTime",
    "stepGrace",
    "logger",
    "redactErrors",
  ],
};

/**
 * Returns the loggers of a node in a test. Unlike those of a runtime they may throw, so that a test
 * can assert in them.
 */
export function testLoggers({
  logger: input = silentLogger,
  redactErrors,
}: TestRuntimeOptions<AnyLogger>): Loggers {
  if (input === silentLogger) return { logger: input, userLogger: input };
  const loggers = { logger: adaptLogger(input, "warn"), userLogger: adaptLogger(input, "info") };
  return redactingLoggers(loggers, redactErrors !== false);
}

const NODE_ID = "test-node";
const START_DEFAULT_MS = Date.UTC(2026, 0, 1);
/** Maximum number of runs named in a message. */
const WAITING_MAX = 10;
/**
 * Ticks cost real time, so a test runtime has fewer. An election still fits into the time for
 * housekeeping.
 */
export const TEST_TIMING: TimingOptions = { tickMs: 25, electionTicks: 8 };

/** The parts that are replaced when the node restarts. */
interface Instance {
  core: NodeCore | null;
  registry: Registry;
}

/** The parts that survive a restart. */
interface PersistentParts {
  readonly options: TestRuntimeOptions<AnyLogger>;
  readonly clock: TestClock;
  readonly disk: MemoryDisk;
  readonly steps: TestSteps;
  readonly random: SeededRandom;
  readonly ids: SeededIds;
  readonly loggers: Loggers;
  readonly events: EventHub<RuntimeEvents>;
  readonly commands: CommandHandlers;
}

/**
 * A complete node for tests, with a disk in memory and a virtual clock. While the test awaits a
 * call and nothing else can happen, time jumps to the next timer, so a sleep of two hours takes
 * milliseconds. If no timer is left, the call rejects with TestStalledError.
 *
 * @example
 * ```ts
 * await using runtime = await TestRuntime.open({ workflows: [processOrder], seed: 7 });
 * runtime.mockStep("charge", () => ({ id: "ch-1" }));
 * const run = await runtime.startWorkflow(processOrder, order, { workflowId: "order-1" });
 * await runtime.restart();
 * expect(await run.waitForCompletion()).toBe("ch-1");
 * expect(runtime.executions("charge")).toBe(1);
 * ```
 */
export class TestRuntime extends RunClient implements AsyncDisposable {
  readonly #parts: PersistentParts;
  readonly #pump: TestPump;
  readonly #events: EventSource<RuntimeEvents>;
  readonly #instance: Instance;
  #workflows: readonly AnyWorkflow[];
  #graph: GraphNodeRegistry | null = null;

  private constructor(world: PersistentParts) {
    // Untyped programs can call the private constructor.
    if ((world as Partial<PersistentParts> | undefined)?.clock === undefined) {
      throw new InvalidArgumentError({
        field: "new TestRuntime()",
        expected: "await TestRuntime.open(options)",
        found: "a call of the constructor",
      });
    }
    const { clock, steps, options, ids, events } = world;
    const instance: Instance = { core: null, registry: new Registry() };
    const pump = new TestPump({
      clock,
      steps,
      realTimeMs: parseDuration(options.stepGrace ?? "100ms", "stepGrace"),
      waiting: () => waitingIn(instance.core),
    });
    const service = pumpedService(() => openedCore(instance).group.calls, pump);
    super({
      service: () => service,
      registry: {
        get: (name, version) => instance.registry.get(name, version),
        newest: (name) => instance.registry.newest(name),
      },
      ids,
      callTimeoutMs: parseDuration(options.callTimeout ?? "10s", "callTimeout"),
      payloadBytesMax: checkSizes(options).payloadBytesMax ?? PAYLOAD_BYTES_MAX,
      nodeId: NODE_ID,
      nodeIds: () => Promise.resolve([NODE_ID]),
      interceptors: checkInterceptors("interceptors", options.interceptors),
      redactErrors: options.redactErrors,
    });
    this.#parts = world;
    this.#instance = instance;
    this.#pump = pump;
    this.#workflows = options.workflows ?? [];
    this.#events = pumpedEvents(events, pump);
  }

  /**
   * Opens a node on an empty disk in memory.
   *
   * @throws {InvalidArgumentError} for an unknown option or a value out of range.
   * @example
   * ```ts
   * await using runtime = await TestRuntime.open({ workflows: [processOrder] });
   * ```
   */
  static async open(options?: TestRuntimeOptions<AnyLogger>): Promise<TestRuntime> {
    const parsed = optionsObject("TestRuntime.open", options, TEST_OPTIONS);
    const loggers = testLoggers(parsed);
    const seed = checkSeed(parsed);
    const clock = new TestClock(startMs(parsed.startTime));
    const runtime = new TestRuntime({
      options: parsed,
      clock,
      disk: new MemoryDisk({ seed, scheduler: clock.housekeeping }),
      steps: new TestSteps(parsed.logger && loggers.logger),
      random: new SeededRandom(seed),
      ids: new SeededIds(new SeededRandom(seed + 1)),
      loggers,
      events: new EventHub<RuntimeEvents>(EVENT_NAMES, loggers.logger),
      commands: new CommandHandlers(),
    });
    await detached(() => runtime.#open());
    return runtime;
  }

  /**
   * Events of the node. Listeners stay across restarts, and virtual time passes while the test
   * awaits `once`.
   */
  get events(): EventSource<RuntimeEvents> {
    return this.#events;
  }

  /** Registers individual graph nodes and starts runs of them. */
  get graph(): GraphRegistry {
    this.#graph ??= graphOf(this, (name) => this.#instance.registry.newest(name)?.version ?? 0);
    return this.#graph;
  }

  /**
   * Returns the virtual time in ms since 1970.
   *
   * @example
   * ```ts
   * const before = runtime.now();
   * await runtime.runWorkflow(processOrder, order);
   * expect(runtime.now() - before).toBeLessThan(60_000);
   * ```
   */
  now(): number {
    return this.#parts.clock.wallMs;
  }

  /**
   * Advances virtual time, and runs everything that is due meanwhile.
   *
   * @example
   * ```ts
   * await runtime.sleep("2h");
   * ```
   */
  sleep(duration: Duration): Promise<void> {
    return this.#pump.sleep(parseTimeLeft(duration, "sleep: duration"));
  }

  /**
   * Replaces the function of all steps with this name from their next attempt on, including steps
   * that compute a variable. Returns a function that removes the mock.
   *
   * A compensation has the name of its step, so the mock replaces both unless you set `only`.
   *
   * @throws {InvalidArgumentError} if the name is malformed, or `fn` is not a function.
   * @example
   * ```ts
   * runtime.mockStep("charge", ({ attempt }) => {
   *   if (attempt === 1) throw new Error("the payment service is down");
   *   return { id: "ch-1" };
   * });
   * ```
   */
  mockStep(name: string, fn: MockFn, options?: MockOptions): () => void {
    return this.#parts.steps.mock(name, fn, options);
  }

  /**
   * Returns how often a step's function or its mock was called, across all runs, attempts and
   * restarts. A compensation has the name of its step, so its calls count too.
   *
   * @example
   * ```ts
   * await runtime.runWorkflow(processOrder, order);
   * expect(runtime.executions("charge")).toBe(1);
   * ```
   */
  executions(stepName: string): number {
    return this.#parts.steps.executions(stepName);
  }

  /**
   * Crashes the node and restarts it on the same disk. Everything in memory is lost, and writes
   * that were not yet acknowledged may be lost too. Calls in progress reject with
   * RuntimeClosedError, but handles keep working.
   *
   * `workflows` replaces the registered workflows, as a deployment does. `downtime` is the virtual
   * time that passes until the node is back.
   *
   * @example
   * ```ts
   * await runtime.restart({ downtime: "8h" });
   * ```
   */
  async restart(options?: {
    workflows?: readonly AnyWorkflow[] | undefined;
    downtime?: Duration | undefined;
  }): Promise<void> {
    const { workflows, downtime = 0 } = optionsObject("restart", options, {
      known: ["workflows", "downtime"],
    });
    const downtimeMs = parseDuration(downtime, "restart.downtime");
    const { clock, disk, steps } = this.#parts;
    openedCore(this.#instance).abandon();
    this.#instance.core = null;
    disk.crash();
    clock.clear();
    steps.crashed(this.#instance.registry);
    clock.pass(downtimeMs);
    this.#workflows = workflows ?? this.#workflows;
    await detached(() => this.#open());
  }

  /**
   * Registers a workflow, and returns its definition. It stays registered across restarts.
   *
   * @throws {WorkflowAlreadyRegisteredError} if this name and version are already registered.
   * @example
   * ```ts
   * await using runtime = await TestRuntime.open();
   * runtime.registerWorkflow(processOrder);
   * ```
   */
  registerWorkflow<W extends AnyWorkflow>(definition: W): W {
    openedCore(this.#instance).group.definitionAdded(this.#instance.registry.add(definition));
    this.#workflows = [...this.#workflows, definition];
    return definition;
  }

  /**
   * Registers the handler of a broadcast command, and returns a function that removes it. The
   * handler stays registered across restarts.
   *
   * @throws {InvalidArgumentError} if the command already has a handler.
   * @example
   * ```ts
   * runtime.registerCommandHandler("reload-prices", () => "reloaded");
   * const [outcome] = await runtime.broadcastCommand({ command: "reload-prices" });
   * expect(outcome?.result).toBe("reloaded");
   * ```
   */
  registerCommandHandler<Params = unknown>(
    command: string,
    handler: CommandHandler<Params>,
  ): () => void {
    return this.#parts.commands.add(command, handler as CommandHandler);
  }

  /**
   * Closes the node, aborts its running steps, and warns of mocks that were never called. It is
   * safe to call it twice. `await using` calls it for you.
   *
   * @example
   * ```ts
   * const runtime = await TestRuntime.open({ workflows: [processOrder] });
   * await runtime.runWorkflow(processOrder, order);
   * await runtime.close();
   * ```
   */
  async close(): Promise<void> {
    this.#parts.steps.close();
    const core = this.#instance.core;
    if (core !== null) await this.#pump.during(core.close({ drainMs: 0 }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #open(): Promise<void> {
    // Imported lazily, so that it is not bundled into a file that production programs also load.
    const loading = import("../runtime/inline-core.ts");
    this.#pump.hold(loading);
    const { openInlineCore } = await loading;
    const { options, clock, disk, steps, random, ids, loggers, events, commands } = this.#parts;
    const registry = new Registry(loggers.logger);
    for (const workflow of this.#workflows) registry.add(workflow);
    this.#instance.registry = registry;
    const opening = disk.open().then((backend) =>
      openInlineCore({
        backend,
        registry,
        random,
        ids,
        ...loggers,
        events,
        commands,
        nodeId: NODE_ID,
        scheduler: clock.scheduler,
        housekeeping: clock.housekeeping,
        // Code in tests is checked as strictly as possible, whatever NODE_ENV says.
        execution: {
          ...checkExecution(options, false),
          interceptStep: steps.interceptor(registry),
        },
        retention: RETENTION,
        limits: checkSizes(options),
        timing: TEST_TIMING,
      }),
    );
    this.#instance.core = await this.#pump.during(opening);
  }
}

function openedCore({ core }: Instance): NodeCore {
  if (core === null) throw new RuntimeClosedError();
  return core;
}

/** Describes what the runs wait for. */
export function waitingIn(core: NodeCore | null): string {
  const runs = core?.group.waitingRuns(WAITING_MAX) ?? [];
  if (runs.length === 0) return "There is no active run.";
  const descriptions = runs.map((run) => `${JSON.stringify(run.workflowId)} ${describeWait(run)}`);
  return `Runs: ${descriptions.join("; ")}.`;
}

function describeWait(run: WaitingRun): string {
  const { waitingFor, blockingError, keys, needsLook, rootCause } = run;
  if (waitingFor === "blocked")
    return `is blocked: ${blockingError?.name}: ${blockingError?.message}`;
  if (waitingFor === "definition") return "waits for its definition to be registered";
  if (waitingFor === "queue") return "waits for its turn in its queue";
  const cause = rootCause === null ? "" : ` (${needsLook}: ${rootCause})`;
  if (keys.length > 0) return `waits for ${keys.join(", ")}${cause}`;
  return `is suspended, or waits for no pending operation; describe() lists its waits${cause}`;
}

/**
 * Returns the graph registry of a test runtime. `versionOf` returns the newest registered version
 * of a workflow, or 0.
 */
export function graphOf(
  runtime: RunClient & Pick<TestRuntime, "registerWorkflow">,
  versionOf: (name: string) => number,
): GraphNodeRegistry {
  return new GraphNodeRegistry({
    register: (definition) => {
      runtime.registerWorkflow(definition);
    },
    versionOf,
    start: (graph, input, options) => runtime.startWorkflow(graph, input, options),
    getRun: (workflowId) => runtime.getRun(workflowId),
  });
}

/** Validates the option `seed`. */
export function checkSeed({ seed = 1 }: TestRuntimeOptions<AnyLogger>): number {
  if (Number.isSafeInteger(seed)) return seed;
  const found = describeValue(seed);
  throw new InvalidArgumentError({ field: "seed", expected: "a whole number", found });
}

/** Validates the option `startTime`. */
export function startMs(startTime: Date | number | undefined): number {
  if (startTime === undefined) return START_DEFAULT_MS;
  const ms: unknown = timeToMs(startTime);
  if (typeof ms === "number" && Number.isSafeInteger(ms) && ms >= 0) return ms;
  throw new InvalidArgumentError({
    field: "startTime",
    expected: "a valid Date or ms since 1970",
    found: describeValue(ms),
  });
}
