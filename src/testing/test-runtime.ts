/**
 * TestRuntime is a whole node for tests: the real engine with a disk in memory, on virtual time.
 * While something is awaited and nothing else can happen, time jumps to the next timer. So a sleep
 * of two hours takes milliseconds.
 *
 * Invariant: with the same seed and the same calls everything happens in the same order, with the
 * same ids.
 */
import type { StepFn } from "../api/context.ts";
import type { AnyWorkflow } from "../api/definition.ts";
import type { EventSource, RuntimeEvents } from "../api/events.ts";
import type { GraphRegistry } from "../api/graph.ts";
import type { CommandHandler } from "../api/node-commands.ts";
import { describeValue, optionsObject } from "../api/options.ts";
import { CommandHandlers } from "../commands/command-handlers.ts";
import { InvalidArgumentError, RuntimeClosedError } from "../errors/index.ts";
import { GraphNodeRegistry } from "../graph/graph-registry.ts";
import { PAYLOAD_BYTES_MAX, RETENTION } from "../model/limits.ts";
import { assertWellFormed } from "../model/names.ts";
import type { NodeCore } from "../runtime/node-core.ts";
import { EVENT_NAMES, EventHub } from "../runtime/node-events.ts";
import { checkExecution, type RuntimeOptions } from "../runtime/options.ts";
import { RunClient } from "../runtime/run-client.ts";
import { MemoryDisk } from "../storage/memory-disk.ts";
import { type Duration, parseDuration, parseTimeLeft, timeToMs } from "../util/duration.ts";
import { SeededIds } from "../util/ids.ts";
import { type Logger, silentLogger } from "../util/logger.ts";
import { SeededRandom } from "../util/random.ts";
import { Registry } from "../workflow/execution/registry.ts";
import type { WaitingRun } from "../workflow/group.ts";
import { TestClock } from "./test-clock.ts";
import { pumpedEvents, pumpedService, TestPump } from "./test-pump.ts";
import { TestSteps } from "./test-steps.ts";

/** Options of a test runtime. Those with the name of a runtime's option mean the same. */
export interface TestRuntimeOptions
  extends Pick<
    RuntimeOptions,
    | "workflows"
    | "replay"
    | "nonDurableAwait"
    | "verifyDeterminism"
    | "idleEviction"
    | "maxResidentRuns"
    | "maxResidentBytes"
    | "historyEventsMax"
    | "historyBytesMax"
    | "callTimeout"
  > {
  /** Seed of ids, jitter and everything else that is random. @defaultValue 1 */
  seed?: number | undefined;
  /** Time at which virtual time begins. @defaultValue 2026-01-01T00:00:00Z */
  startTime?: Date | number | undefined;
  /**
   * Real time that running steps get before virtual time goes on without them. A step that has
   * something under way, such as a request, a file or a timer, gets 30 times as much.
   *
   * @defaultValue 100 ms
   */
  stepGrace?: Duration | undefined;
  /** Logger of the node. @defaultValue none */
  logger?: Logger | undefined;
}

const KEYS = {
  known: [
    "workflows",
    "replay",
    "nonDurableAwait",
    "verifyDeterminism",
    "idleEviction",
    "maxResidentRuns",
    "maxResidentBytes",
    "historyEventsMax",
    "historyBytesMax",
    "callTimeout",
    "seed",
    "startTime",
    "stepGrace",
    "logger",
  ],
};

const NODE_ID = "test-node";
const START_DEFAULT_MS = Date.UTC(2026, 0, 1);
/** Most runs that a message names. */
const WAITING_MAX = 10;
/**
 * Ticks cost real time, so a test runtime has fewer. An election still fits into the time for
 * housekeeping.
 */
const TIMING = { tickMs: 25, electionTicks: 8 };

/** The parts that die with a node. Its next life has new ones. */
interface Life {
  core: NodeCore | null;
  registry: Registry;
}

/** The parts that outlive the death of a node. */
interface World {
  readonly options: TestRuntimeOptions;
  readonly clock: TestClock;
  readonly disk: MemoryDisk;
  readonly steps: TestSteps;
  readonly random: SeededRandom;
  readonly ids: SeededIds;
  readonly logger: Logger;
  readonly events: EventHub<RuntimeEvents>;
  readonly commands: CommandHandlers;
}

/**
 * A node for tests.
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
  readonly #world: World;
  readonly #pump: TestPump;
  readonly #events: EventSource<RuntimeEvents>;
  readonly #life: Life;
  #workflows: readonly AnyWorkflow[];
  #graph: GraphNodeRegistry | null = null;

  private constructor(world: World) {
    // Programs without types can call the constructor.
    if ((world as Partial<World> | undefined)?.clock === undefined) {
      throw new InvalidArgumentError({
        field: "new TestRuntime()",
        expected: "await TestRuntime.open(options)",
        found: "a call of the constructor",
      });
    }
    const { clock, steps, options, ids, events } = world;
    const life: Life = { core: null, registry: new Registry() };
    const pump = new TestPump({
      clock,
      steps,
      realTimeMs: parseDuration(options.stepGrace ?? "100ms", "stepGrace"),
      waiting: () => waitingIn(life),
    });
    const service = pumpedService(() => nodeOf(life).group.calls, pump);
    super({
      service: () => service,
      registry: {
        get: (name, version) => life.registry.get(name, version),
        newest: (name) => life.registry.newest(name),
      },
      ids,
      callTimeoutMs: parseDuration(options.callTimeout ?? "10s", "callTimeout"),
      payloadBytesMax: PAYLOAD_BYTES_MAX,
      nodeIds: () => Promise.resolve([NODE_ID]),
    });
    this.#world = world;
    this.#life = life;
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
  static async open(options?: TestRuntimeOptions): Promise<TestRuntime> {
    const given = optionsObject("TestRuntime.open", options, KEYS);
    const { seed = 1, logger = silentLogger } = given;
    if (!Number.isSafeInteger(seed)) {
      throw new InvalidArgumentError({
        field: "seed",
        expected: "a whole number",
        found: describeValue(seed),
      });
    }
    const clock = new TestClock(startMs(given.startTime));
    const runtime = new TestRuntime({
      options: given,
      clock,
      disk: new MemoryDisk({ seed, scheduler: clock.housekeeping }),
      steps: new TestSteps(),
      random: new SeededRandom(seed),
      ids: new SeededIds(new SeededRandom(seed + 1)),
      logger,
      events: new EventHub<RuntimeEvents>(EVENT_NAMES, logger),
      commands: new CommandHandlers(),
    });
    await runtime.#open();
    return runtime;
  }

  /** Events of the node in all its lives. Virtual time passes while `once` is awaited. */
  get events(): EventSource<RuntimeEvents> {
    return this.#events;
  }

  /** Graph nodes that are registered one by one, and runs of them. */
  get graph(): GraphRegistry {
    this.#graph ??= new GraphNodeRegistry({
      register: (definition) => {
        this.registerWorkflow(definition);
      },
      versionOf: (name) => this.#life.registry.newest(name)?.version ?? 0,
      start: (graph, input, options) => this.startWorkflow(graph, input, options),
      getRun: (workflowId) => this.getRun(workflowId),
    });
    return this.#graph;
  }

  /** Virtual time in ms since 1970. */
  now(): number {
    return this.#world.clock.wallMs;
  }

  /**
   * Lets virtual time pass, with everything that happens in it.
   *
   * @example
   * ```ts
   * await runtime.sleep("2h");
   * ```
   */
  sleep(duration: Duration): Promise<void> {
    const { ofTest } = this.#world.clock;
    const delayMs = parseTimeLeft(duration, "sleep: duration");
    return this.#pump.during(
      new Promise<void>((resolve) => {
        ofTest.setTimeout(resolve, delayMs);
      }),
    );
  }

  /**
   * Replaces the function of all steps with this name from their next attempt on, also of those
   * that compute a variable. The mock gets the same arguments. Returns the function that takes the
   * mock back.
   *
   * @example
   * ```ts
   * const restore = runtime.mockStep("charge", () => ({ id: "ch-1" }));
   * restore();
   * ```
   */
  mockStep(name: string, fn: StepFn<unknown>): () => void {
    assertWellFormed(name, "mockStep: name");
    if (typeof fn === "function") return this.#world.steps.mock(name, fn);
    throw new InvalidArgumentError({
      field: "mockStep: fn",
      expected: "a function",
      found: describeValue(fn),
    });
  }

  /**
   * Returns how often the function of a step, or its mock, was called: over all runs, attempts and
   * restarts.
   */
  executions(stepName: string): number {
    return this.#world.steps.executions(stepName);
  }

  /**
   * Kills the node and starts it again on its disk. Everything in memory is lost, and so may be
   * what was never acknowledged. Calls in progress reject with RuntimeClosedError; handles go on
   * working. `workflows` replaces those of the old life; `downtime` is the virtual time until the node
   * is back.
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
    const { clock, disk, steps } = this.#world;
    nodeOf(this.#life).abandon();
    this.#life.core = null;
    disk.crash();
    clock.clear();
    steps.reset();
    clock.pass(downtimeMs);
    this.#workflows = workflows ?? this.#workflows;
    await this.#open();
  }

  /**
   * Registers a workflow, for this life and the next ones. @throws {WorkflowAlreadyRegisteredError}
   */
  registerWorkflow<W extends AnyWorkflow>(definition: W): W {
    nodeOf(this.#life).group.definitionAdded(this.#life.registry.add(definition));
    this.#workflows = [...this.#workflows, definition];
    return definition;
  }

  /** Says what the node does when a command comes, in this life and the next ones. */
  registerCommandHandler<Params = unknown>(
    command: string,
    handler: CommandHandler<Params>,
  ): () => void {
    return this.#world.commands.add(command, handler as CommandHandler);
  }

  /** Closes the node. Running steps are aborted. Idempotent. */
  async close(): Promise<void> {
    const core = this.#life.core;
    if (core !== null) await this.#pump.during(core.close({ drainMs: 0 }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #open(): Promise<void> {
    // Loaded where it is needed, so that it is in no file that programs load, too.
    const { openInlineCore } = await import("../runtime/inline-core.ts");
    const { options, clock, disk, steps, random, ids, logger, events, commands } = this.#world;
    const registry = new Registry();
    for (const workflow of this.#workflows) registry.add(workflow);
    this.#life.registry = registry;
    const opening = disk.open().then((backend) =>
      openInlineCore({
        backend,
        registry,
        random,
        ids,
        logger,
        events,
        commands,
        nodeId: NODE_ID,
        scheduler: clock.scheduler,
        housekeeping: clock.housekeeping,
        // Code in tests is checked as strictly as possible, whatever NODE_ENV says.
        execution: { ...checkExecution(options, false), interceptStep: steps.intercept },
        retention: RETENTION,
        timing: TIMING,
      }),
    );
    this.#life.core = await this.#pump.during(opening);
  }
}

function nodeOf({ core }: Life): NodeCore {
  if (core === null) throw new RuntimeClosedError();
  return core;
}

/** Tells in words what the runs wait for. */
function waitingIn({ core }: Life): string {
  const runs = core?.group.waitingRuns(WAITING_MAX) ?? [];
  if (runs.length === 0) return "There is no active run.";
  const told = runs.map((run) => `${JSON.stringify(run.workflowId)} ${howItStands(run)}`);
  return `Runs: ${told.join("; ")}.`;
}

function howItStands({ waitingFor, standstill, keys }: WaitingRun): string {
  if (waitingFor === "blocked") return `is blocked: ${standstill?.name}: ${standstill?.message}`;
  if (waitingFor === "definition") return "waits for its definition to be registered";
  if (waitingFor === "queue") return "waits for its turn in its queue";
  return `waits for ${keys.length === 0 ? "nothing that the log brings" : keys.join(", ")}`;
}

function startMs(startTime: Date | number | undefined): number {
  if (startTime === undefined) return START_DEFAULT_MS;
  const ms: unknown = timeToMs(startTime);
  if (typeof ms === "number" && Number.isSafeInteger(ms) && ms >= 0) return ms;
  throw new InvalidArgumentError({
    field: "startTime",
    expected: "a valid Date or ms since 1970",
    found: describeValue(ms),
  });
}
