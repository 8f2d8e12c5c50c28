/**
 * WorkflowRuntime is a node of a cluster inside of the user's process. Everything starts with this
 * object.
 *
 * Invariants: it keeps the process alive until `close` has ended. Closing is idempotent, and gives
 * the data directory back whatever happened before.
 */
import { resolve } from "node:path";
import type { ClusterAdmin } from "../api/cluster.ts";
import { type AnyWorkflow, defineWorkflow, type WorkflowDefinition } from "../api/definition.ts";
import type { EventSource, RuntimeEvents } from "../api/events.ts";
import type { GraphRegistry } from "../api/graph.ts";
import type { None } from "../api/messages.ts";
import type { CommandHandler } from "../api/node-commands.ts";
import { optionsObject } from "../api/options.ts";
import type { TypedWorkflowContext } from "../api/typed-context.ts";
import type { RemoteDefinitions } from "../cluster/remote-definitions.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { GraphNodeRegistry } from "../graph/graph-registry.ts";
import { type Duration, parseTimeLeft } from "../util/duration.ts";
import { secureIds } from "../util/ids.ts";
import type { Logger } from "../util/logger.ts";
import { SeededRandom } from "../util/random.ts";
import { systemScheduler } from "../util/scheduler.ts";
import { Registry } from "../workflow/execution/registry.ts";
import { type ClosingSignal, closeOnSignal } from "./host/closing-signals.ts";
import { NodeCore } from "./node-core.ts";
import { openCore, randomSeed } from "./node-parts.ts";
import { checkOptions, type RuntimeOptions } from "./options.ts";
import { RunClient, type RunClientOptions } from "./run-client.ts";

/** Time that running steps get when the runtime closes. */
const DRAIN_DEFAULT: Duration = "10s";
/** Period of the timer that keeps the process alive, in ms. Nothing happens when it fires. */
const KEEP_ALIVE_MS = 2 ** 30;

interface RuntimeParts {
  readonly core: NodeCore;
  readonly calls: RunClientOptions;
}

let construct: (parts: RuntimeParts) => WorkflowRuntime;
let inside: (runtime: WorkflowRuntime) => RuntimeInside;

/** What a server needs of a runtime that nobody else does. */
export interface RuntimeInside {
  readonly core: NodeCore;
  /** File with the authorities of the cluster's nodes; null when they have no certificates. */
  readonly clusterCa: string | null;
  /** Its data directory; null for a node that has none on a disk. */
  readonly dataDir: string | null;
  /** Takes the lines that say who has changed what from outside. */
  readonly auditLogger: Logger;
  /** Calls `fn` when the runtime has closed, or cannot go on. */
  whenReleased(fn: () => void): void;
}

/** The inside of a runtime; undefined for anything else. */
export function insideOf(runtime: unknown): RuntimeInside | undefined {
  return runtime instanceof WorkflowRuntime ? inside(runtime) : undefined;
}

/** A runtime on a node that is open. It does not keep the process alive, and listens to no signals. */
export function runtimeOn(
  core: NodeCore,
  options: Pick<RunClientOptions, "ids" | "callTimeoutMs" | "registry">,
): WorkflowRuntime {
  return construct(partsOf(core, options));
}

function partsOf(
  core: NodeCore,
  options: Pick<RunClientOptions, "ids" | "callTimeoutMs" | "registry">,
): RuntimeParts {
  const { registry, ids, callTimeoutMs } = options;
  const { payloadBytesMax } = core;
  const elsewhere = (): RemoteDefinitions | null => core.elsewhere;
  const service = (): NodeCore["group"]["calls"] => core.group.calls;
  return {
    core,
    calls: {
      service,
      registry,
      ids,
      callTimeoutMs,
      payloadBytesMax,
      elsewhere,
      nodeIds: () => core.memberIds(),
    },
  };
}

/** Programs without types can call the constructor. */
function opened(parts: Partial<RuntimeParts> | undefined): RuntimeParts {
  const { core, calls } = parts ?? {};
  if (core instanceof NodeCore && calls !== undefined) return { core, calls };
  throw new InvalidArgumentError({
    field: "new WorkflowRuntime()",
    expected: "await WorkflowRuntime.open(options)",
    found: "a call of the constructor",
  });
}

/**
 * A node that runs workflows.
 *
 * @example
 * ```ts
 * await using runtime = await WorkflowRuntime.open({ dataDir: "./data" });
 * const greet = runtime.registerWorkflow("greet", 1, async (ctx, name: string) =>
 *   ctx.step("compose", () => `Hello, ${name}`),
 * );
 * console.log(await runtime.runWorkflow(greet, "Ada", { workflowId: "greet-ada" }));
 * ```
 */
export class WorkflowRuntime extends RunClient implements AsyncDisposable {
  readonly #core: NodeCore;
  #graph: GraphNodeRegistry | null = null;
  #clusterCa: string | null = null;
  #dataDir: string | null = null;
  #auditLogger: Logger | null = null;
  /**
   * Called when the runtime has closed. They remove the timer that keeps the process alive and the
   * handlers of signals.
   */
  #onClosed: (() => void)[] = [];

  static {
    construct = (parts) => new WorkflowRuntime(parts);
    inside = (runtime) => ({
      core: runtime.#core,
      clusterCa: runtime.#clusterCa,
      dataDir: runtime.#dataDir,
      auditLogger: runtime.#auditLogger ?? runtime.#core.logger,
      whenReleased: (fn) => runtime.#onClosed.push(fn),
    });
  }

  private constructor(parts?: RuntimeParts) {
    const { core, calls } = opened(parts);
    super(calls);
    this.#core = core;
    core.events.on("fatal", () => {
      this.#release();
    });
    // The caller who opens the runtime may register workflows in the same turn.
    core.scheduler.setImmediate(() => {
      core.publish();
    });
  }

  /**
   * Opens a node on a data directory, and keeps the process alive until `close`.
   *
   * @throws {InvalidArgumentError} for an unknown option or a value out of range.
   * @throws {DataDirLockedError} when the directory is in use for longer than `lockTimeout`.
   * @throws {DataDirMismatchError} when the directory belongs to another node or version.
   * @throws {StorageCorruptedError} when acknowledged data is missing or changed.
   * @throws {ListenFailedError} when the address in `listen` is in use.
   * @throws {JoinRefusedError} when the cluster refuses this node.
   * @example
   * ```ts
   * const workflows = [processOrder];
   * await using runtime = await WorkflowRuntime.open({ dataDir: "./data", workflows });
   * ```
   */
  static async open(options?: RuntimeOptions): Promise<WorkflowRuntime> {
    const checked = checkOptions(options, process.env);
    for (const warning of checked.warnings) checked.logger.warn({ warning }, "check this option");
    const registry = new Registry();
    for (const workflow of checked.workflows) registry.add(workflow);
    const random = new SeededRandom(randomSeed());
    const own = { ...checked, registry, random, ids: secureIds, scheduler: systemScheduler };
    const core = await openCore(own);
    const runtime = construct(partsOf(core, own));
    runtime.#clusterCa = options?.cluster?.tls?.ca ?? null;
    runtime.#dataDir = resolve(checked.dataDir);
    runtime.#auditLogger = checked.auditLogger;
    runtime.#keepAlive();
    for (const signal of checked.closeOn) runtime.#closeOn(signal, checked.logger);
    return runtime;
  }

  /** Id of this node. */
  get nodeId(): string {
    return this.#core.nodeId;
  }

  /** The cluster to which this node belongs. */
  get cluster(): ClusterAdmin {
    const { clusterAdmin } = this.#core;
    return {
      ...clusterAdmin,
      leave: async (options) => {
        await clusterAdmin.leave(options);
        this.#release();
      },
    };
  }

  /**
   * Graph nodes that are registered one by one, and runs of them. A graph as a whole is a workflow:
   * `defineGraph`.
   */
  get graph(): GraphRegistry {
    const { elsewhere, registry } = this.#core;
    this.#graph ??= new GraphNodeRegistry({
      register: (definition) => {
        this.registerWorkflow(definition);
      },
      versionOf: (name) =>
        Math.max(registry.newest(name)?.version ?? 0, ...(elsewhere?.versionsOf(name) ?? [])),
      start: (graph, input, options) => this.startWorkflow(graph, input, options),
      getRun: (workflowId) => this.getRun(workflowId),
    });
    return this.#graph;
  }

  /** Events of this node. */
  get events(): EventSource<RuntimeEvents> {
    return this.#core.events;
  }

  /**
   * Registers a workflow on this node. Runs that wait for it go on.
   *
   * @throws {WorkflowAlreadyRegisteredError} when name and version are already registered.
   * @throws {InvalidArgumentError} when the function is not a native async function, or the name or
   * version is invalid.
   * @example
   * ```ts
   * runtime.registerWorkflow(processOrder);
   * ```
   */
  registerWorkflow<W extends AnyWorkflow>(definition: W): W;
  /**
   * Defines and registers a workflow without messages and schema. Short for
   * `registerWorkflow(defineWorkflow({ name, version }, fn))`.
   *
   * @example
   * ```ts
   * const greet = runtime.registerWorkflow("greet", 1, async (ctx, name: string) =>
   *   ctx.step("compose", () => `Hello, ${name}`),
   * );
   * ```
   */
  registerWorkflow<Input = void, Output = void>(
    name: string,
    version: number,
    fn: (ctx: TypedWorkflowContext<Input, None, None, None>, input: Input) => Promise<Output>,
  ): WorkflowDefinition<Input, Output>;
  registerWorkflow(
    nameOrDefinition: string | AnyWorkflow,
    version?: number,
    fn?: (ctx: never, input: never) => unknown,
  ): AnyWorkflow {
    const definition =
      typeof nameOrDefinition === "string"
        ? (defineWorkflow(
            { name: nameOrDefinition, version: version as number },
            fn as (ctx: unknown) => Promise<unknown>,
          ) as AnyWorkflow)
        : nameOrDefinition;
    const { group, registry } = this.#core;
    group.definitionAdded(registry.add(definition));
    return definition;
  }

  /**
   * Says what this node does when a command with this name comes; `broadcastCommand` sends one to all
   * nodes. Returns the function that takes the handler away. Register it when the node has opened: a
   * command that comes earlier waits for it, for 5 s.
   *
   * @throws {InvalidArgumentError} when the command has a handler on this node.
   * @example
   * ```ts
   * runtime.registerCommandHandler("reload-prices", async (_params, { nodeId }) => `${nodeId}: 12`);
   * ```
   */
  registerCommandHandler<Params = unknown>(
    command: string,
    handler: CommandHandler<Params>,
  ): () => void {
    return this.#core.commands.add(command, handler as CommandHandler);
  }

  /**
   * Closes the node: it starts no more steps, gives those in flight `drain` to end, aborts the others,
   * writes what is left to write and gives the data directory back. Idempotent. Runs go on when the
   * node is opened again.
   *
   * Steps in flight can still call the runtime; once they have ended, calls reject with
   * {@link RuntimeClosedError}.
   *
   * @example
   * ```ts
   * await runtime.close({ drain: "30s" });
   * ```
   */
  async close(options?: { drain?: Duration | undefined }): Promise<void> {
    const { drain = DRAIN_DEFAULT } = optionsObject("close", options, { known: ["drain"] });
    // The option is checked first: a call that is refused has closed nothing.
    const drainMs = parseTimeLeft(drain, "close.drain");
    try {
      await this.#core.close({ drainMs });
    } finally {
      this.#release();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #keepAlive(): void {
    const timer = setInterval(() => {}, KEEP_ALIVE_MS);
    this.#onClosed.push(() => {
      clearInterval(timer);
    });
  }

  #closeOn(signal: ClosingSignal, logger: { error(fields: object, text: string): void }): void {
    const close = async (): Promise<void> => {
      try {
        await this.close();
      } catch (error) {
        logger.error({ err: error, signal }, "closing on a signal failed");
        process.exitCode = 1;
      }
    };
    this.#onClosed.push(closeOnSignal(signal, close));
  }

  #release(): void {
    for (const undo of this.#onClosed) undo();
    this.#onClosed = [];
  }
}
