/**
 * Runs one program on a new runtime, performs its actions, waits until everything has ended, and
 * returns the ledger.
 */
import { graphRunOf } from "../../../src/builtins/graph/graph-run.ts";
import {
  type AnyWorkflow,
  defineWorkflow,
  type HistoryEvent,
  type WorkflowRun,
} from "../../../src/index.ts";
import {
  replayHistory,
  TestCluster,
  TestRuntime,
  type TestRuntimeOptions,
} from "../../../src/testing/index.ts";
import { unreachable } from "../../../src/util/base/assert.ts";
import {
  FAILURE_HANDLER,
  FORK_MISMATCH,
  type GraphState,
  HISTORY_EVENTS_MAX,
  Interpreter,
} from "./interpreter.ts";
import { type Attempt, type EndedRun, type Ledger, type Message, runName } from "./ledger.ts";
import { NEIGHBOUR, Neighbours } from "./neighbours.ts";
import { repairAll } from "./parking.ts";
import { type Action, flatten, type Program, repeatsInFork } from "./program.ts";
import { ONE_SLOT, TENANTS, World } from "./world.ts";

/** Time of a few commits on the slow disk, in ms. */
const FEW_COMMITS_MS = 50;
/** Workflow id of the root. Those of its children start with it. */
export const ROOT_ID = "main";
/** Longer than any program takes, in virtual time. */
const END_TIMEOUT = "2h";
/** Time after which a run that has not ended may turn out to be a blocked fork. */
const BLOCKED_TIMEOUT = "5m";

/** Needs the slot of the queue, for a run and for a step. */
const probe = defineWorkflow({ name: "probe", version: 1, queue: ONE_SLOT }, async (ctx) =>
  ctx.step("probe", () => {}, { queue: ONE_SLOT }),
);

export async function runProgram(program: Program, nodes: number): Promise<Ledger> {
  const world = new World();
  world.tenant = program.hasTenant && "acme";
  if (program.hasOwnType) world.sealReceipts();
  const neighbours = new Neighbours(world);
  const interpreter = new Interpreter(program, world, "old");
  const [oldCode = [], newCode = []] = [interpreter, new Interpreter(program, world, "new")].map(
    ({ workflows }) => [...workflows, ...neighbours.workflows, probe],
  );
  const options = {
    workflows: oldCode,
    seed: program.seed,
    interceptors: program.hasTenant && [world.tenancy],
    startTime: 0,
    // Steps wait in virtual time.
    stepGrace: 0,
    callTimeout: "1m",
    logger: world.logger(),
    replay: program.replaysAlways && ("always" as const),
    idleEviction: program.idleEvictionMs,
    stepConcurrency: program.stepConcurrency,
    historyEventsMax: flatten(program).some((part) => "long" in part)
      ? HISTORY_EVENTS_MAX
      : undefined,
  } as const;
  const runtime = await open(options, nodes, program.diskMs);
  world.clock = runtime;
  try {
    await new Driver(runtime, world, { interpreter, neighbours, newCode }).run(program);
  } catch (error) {
    world.ledger.violated("every caller gets an answer", String(error));
  } finally {
    await runtime.close();
  }
  world.isLive = false;
  for (const run of world.ledger.runs) await replay(run, newCode, world.ledger);
  return world.ledger;
}

export async function open(
  options: TestRuntimeOptions,
  nodes: number,
  diskMs: number | undefined,
): Promise<TestRuntime | TestCluster> {
  if (nodes === 1 && diskMs === undefined) return TestRuntime.open(options);
  // Only a cluster has slow disks.
  const cluster = await TestCluster.open({ ...options, nodes });
  if (diskMs !== undefined)
    for (const nodeId of cluster.nodeIds) await cluster.slowDisk(nodeId, diskMs);
  return cluster;
}

async function replay(
  run: EndedRun,
  workflows: readonly AnyWorkflow[],
  ledger: Ledger,
): Promise<void> {
  const definition = workflows.find(({ name }) => name === run.workflowName);
  if (definition === undefined || ledger.blockedForks.has(runName(run))) return;
  let problem = await problemOf(definition, run.history);
  const lastMs = run.history.at(-2)?.time ?? 0;
  const isCutShort =
    ["terminated", "timedOut"].includes(run.status) &&
    (run.closedAt ?? Infinity) - lastMs <= FEW_COMMITS_MS &&
    !ledger.attempts.some((one) => runName(one.run) === runName(run) && one.startedAtMs > lastMs);
  if (problem?.startsWith("ForkMismatchError") && isCutShort) {
    // The end has arrived together with the events that block the fork. Everything before those
    // must still replay.
    const before = run.history.filter(({ time }, at) => at === 0 || time < lastMs);
    problem = await problemOf(definition, before);
    if (problem === undefined) ledger.blockedForks.add(runName(run));
  }
  if (problem !== undefined)
    ledger.violated("the history replays", `${runName(run)}: ${problem}`, run);
}

function problemOf(
  definition: AnyWorkflow,
  history: readonly HistoryEvent[],
): Promise<string | undefined> {
  return replayHistory(definition, history).then(
    // A marker's report says only that calls may have changed places. The ledger knows whether they
    // did.
    ({ mismatches }) => JSON.stringify(mismatches.find(({ key }) => !key.startsWith("patch:"))),
    String,
  );
}

function isMismatch(error: unknown): boolean {
  return (error as { code?: string } | null)?.code === FORK_MISMATCH;
}

interface Code {
  readonly interpreter: Interpreter;
  readonly neighbours: Neighbours;
  readonly newCode: readonly AnyWorkflow[];
}

class Driver {
  readonly #runtime: TestRuntime | TestCluster;
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #interpreter: Interpreter;
  readonly #neighbours: Neighbours;
  readonly #newCode: readonly AnyWorkflow[];
  /** The nodes that have the old code. */
  readonly #old: Set<string>;
  readonly #root: WorkflowRun;
  /** Names of the runs that are blocked forks, or wait for one. */
  readonly #stuck = new Set<string>();
  /** Names of the blocked forks that the next fork has terminated, which starts no `onFailure`. */
  readonly #replaced = new Set<string>();
  /** The restart of a killed node of a cluster, which goes on beside the next actions. */
  #restarted: Promise<void> = Promise.resolve();
  #parks = false;

  constructor(runtime: TestRuntime | TestCluster, world: World, code: Code) {
    this.#runtime = runtime;
    this.#world = world;
    this.#ledger = world.ledger;
    this.#interpreter = code.interpreter;
    this.#neighbours = code.neighbours;
    this.#newCode = code.newCode;
    this.#old = new Set(runtime instanceof TestCluster ? runtime.nodeIds : [""]);
    this.#root = runtime.getRun(ROOT_ID);
    for (const name of ["runBlocked", "determinismMismatch", "fatal"] as const) {
      runtime.events.on(name, (event) => {
        const seen = "error" in event ? String(event.error) : JSON.stringify(event);
        // A crashed process may still reach for its disk.
        if (/after its process had crashed/.test(seen)) return;
        if (name === "runBlocked" && "error" in event && isMismatch(event.error)) {
          this.#ledger.blockedForks.add(runName(event));
          return;
        }
        // The old code cannot follow a run into the new branch.
        if (name === "runBlocked" && world.isDeploying && this.#old.size > 0) return;
        const run = "workflowId" in event ? event : undefined;
        this.#ledger.violated("the history replays", `${name}: ${seen}`, run);
      });
    }
  }

  async run(program: Program): Promise<void> {
    this.#parks = program.parks === true;
    await TENANTS.run(this.#world.tenant, () => this.#start(program));
    for (const action of program.actions) {
      if (action.type === "fork") await this.#end();
      await this.#wait(action);
      await this.#act(action, program);
    }
    await this.#restarted;
    await this.#end();
    await this.#collect(program.onFailure === true);
    this.#checkReports(program);
    await this.#neighbours.check(this.#runtime);
    const probed = await this.#runtime.startWorkflow(probe);
    await probed.waitForCompletion({ timeout: END_TIMEOUT }).catch((error: unknown) => {
      this.#ledger.violated("no slot stays taken", String(error));
    });
  }

  async #start({ root, startDelayMs, runTimeoutMs }: Program): Promise<void> {
    const options = { workflowId: ROOT_ID, startDelay: startDelayMs, runTimeout: runTimeoutMs };
    if (root.type === "registeredGraph") {
      const { graph } = this.#runtime;
      this.#interpreter.register(graph, root.next);
      const initialNodes = this.#interpreter.nextNodes(root.next);
      if (initialNodes.length > 0) {
        await graph.startWorkflow({ ...options, initialState: {}, initialNodes });
        return;
      }
    }
    const isEmpty =
      root.type === "registeredGraph" || (root.type === "graph" && root.next.length === 0);
    if (isEmpty) await this.#runtime.startWorkflow(probe, undefined, options);
    else await this.#runtime.startWorkflow(...this.#interpreter.startOf(root), options);
  }

  async #wait({ afterCalls = 0, afterMs = 0 }: Action): Promise<void> {
    if (afterCalls > 0) {
      let left = afterCalls;
      await new Promise<void>((resolve, reject) => {
        this.#world.onCall = () => {
          left -= 1;
          if (left === 0) resolve();
        };
        this.#runtime.sleep(1000).then(resolve, reject);
      });
    }
    if (afterMs > 0) await this.#runtime.sleep(afterMs);
  }

  async #act(action: Action, program: Program): Promise<unknown> {
    const hasHandlers = program.root.type === "workflow";
    const root = this.#root;
    if (action.type !== "crash") this.#ledger.write(action.type);
    switch (action.type) {
      case "cancel":
      case "terminate":
      case "pause":
      case "resume":
        return root[action.type]();
      case "deposit":
      case "note":
      case "yes":
      case "no":
        return hasHandlers && this.#send(action.type, (id) => root.signal(action.type, id));
      case "withdraw":
        for (let left = hasHandlers ? (action.times ?? 1) : 0; left > 0; left -= 1) {
          void this.#send("withdraw", (id) => root.update("withdraw", id));
        }
        return undefined;
      case "query":
        // The handler compares. A run that has not started has none.
        return hasHandlers && root.query("balance").catch(() => {});
      case "crash":
        return this.#crash(action.node, action.downMs);
      case "deploy":
        return this.#deploy(action.downMs);
      case "debounce":
      case "schedule":
      case "reuse":
        return this.#neighbours.act(this.#runtime, action);
      case "fork":
        return this.#fork(action, repeatsInFork(program));
      case "repair":
        if (action.mends) this.#mend();
        return repairAll(this.#runtime, this.#world, action.how ?? "retry");
      default:
        return unreachable(action);
    }
  }

  /** Never rejects. */
  async #send(name: string, send: (id: number) => Promise<unknown>): Promise<void> {
    const message: Message = { id: this.#ledger.messages.length + 1, name, answer: null };
    this.#ledger.messages.push(message);
    message.answer = await send(message.id).then(
      () => "accepted",
      (error: Error) => error.name,
    );
    this.#ledger.write(`message ${message.id} (${name}): ${message.answer}`);
  }

  async #crash(node: string | undefined, downtime = 0): Promise<void> {
    const runtime = this.#runtime;
    await this.#restarted;
    if (runtime instanceof TestRuntime || runtime.nodeIds.length === 1 || node === undefined) {
      this.#world.crashed();
      return runtime.restart({ downtime });
    }
    // The next leader may have the new code.
    if (this.#world.isDeploying) await this.#letStepsFinish();
    const leader = await runtime.leader();
    const nodeId =
      node === "leader" ? leader : (runtime.nodeIds.find((id) => id !== leader) as string);
    this.#world.crashed(nodeId, nodeId === leader);
    await runtime.kill(nodeId);
    this.#restarted = runtime.restart(nodeId, { downtime });
  }

  async #deploy(downtime = 0): Promise<void> {
    const runtime = this.#runtime;
    const [nodeId] = this.#old;
    if (nodeId === undefined) return;
    await this.#restarted;
    await this.#letStepsFinish();
    const isLeader = runtime instanceof TestCluster && (await runtime.leader()) === nodeId;
    const options = { workflows: this.#newCode, downtime };
    this.#world.isDeploying = true;
    this.#world.crashed(nodeId === "" ? undefined : nodeId, isLeader);
    this.#old.delete(nodeId);
    await (runtime instanceof TestCluster
      ? runtime.restart(nodeId, options)
      : runtime.restart(options));
  }

  /**
   * The guide asks for this before a node is replaced: the step right after a new marker must not
   * be in progress. Compensations may be.
   */
  async #letStepsFinish(): Promise<void> {
    const ledger = this.#ledger;
    const isUnrecorded = ({ site, isUndo, run }: Attempt): boolean =>
      site.isAfterMarker === true && !isUndo && !ledger.notesOf(run).isPastMarker;
    for (let ms = 1; ms < 60_000 && ledger.attempts.some(isUnrecorded); ms *= 2)
      await this.#runtime.sleep(ms);
  }

  async #fork(action: Action & { readonly type: "fork" }, repeats: boolean): Promise<void> {
    const ledger = this.#ledger;
    const run = await this.#root.describe();
    const [from] = run.owedCompensations;
    if (run.status === "completed" && from === undefined) return;
    const isBlocked = ledger.blockedForks.has(runName(run));
    if (run.status === "running" && !isBlocked) return;
    // The oracle tells by their times which fork started a child.
    if (ledger.forks.length > 0) await this.#runtime.sleep(1);
    const resumesChildren = action.resumesChildren === true;
    const attemptCount = ledger.attempts.length;
    ledger.forks.push({ atMs: this.#runtime.now(), attemptCount, resumesChildren });
    // To this block, "keep" answers that the new rounds are at the end. An operator does not say so
    // if the calls have shifted.
    const hasShifted =
      /more rounds/.test(run.blockedBy ?? "") &&
      [...ledger.notesOf(run).makers].some(([receiver, maker]) => receiver !== maker);
    const answer = repeats ? "repeat" : action.saysKeep && !hasShifted ? "keep" : undefined;
    const options = {
      from,
      children: resumesChildren ? "resume" : "restart",
      afterFailure: from === undefined ? answer : undefined,
    } as const;
    ledger.write(`fork of ${runName(run)} with ${JSON.stringify(options)}`);
    const fork = await this.#root.fork(options).catch((error: Error) => {
      if (error.name !== "ForkRefusedError") throw error;
      ledger.refusedForks += 1;
      ledger.write(error.message);
    });
    if (fork !== undefined && run.status === "running") this.#replaced.add(runName(run));
  }

  /** Waits for the end of the root. */
  async #end(): Promise<void> {
    while (this.#world.isDeploying && this.#old.size > 0) await this.#deploy();
    await this.#neighbours.stop();
    await this.#root.resume();
    await this.#endOf(this.#root);
  }

  /** Waits until the run has ended, or is stuck because it or a run below it is a blocked fork. */
  async #endOf(run: WorkflowRun): Promise<void> {
    if (this.#parks) await this.#repairUntilDone();
    for (const timeout of [BLOCKED_TIMEOUT, END_TIMEOUT] as const) {
      const end = await run.waitForCompletion({ timeout }).then(
        () => "completed",
        (error: Error) => (error.name === "WaitTimeoutError" ? null : String(error)),
      );
      if (end !== null) return void this.#ledger.write(`${run.workflowId}: ${end}`);
      if (await this.#hasBlockedFork(run.workflowId))
        return void this.#stuck.add(runName(await run.describe()));
    }
    const { pendingOperations, waitingFor } = await run.describe();
    const keys = pendingOperations.map(({ key }) => key).join(", ");
    throw new Error(`${run.workflowId} does not end; it waits for ${waitingFor} ${keys}`);
  }

  #mend(): void {
    this.#ledger.mendedAtMs = Math.min(this.#ledger.mendedAtMs, this.#runtime.now());
  }

  /** Takes turns with the repairs until no step is parked. */
  async #repairUntilDone(): Promise<void> {
    const turns = ["retry", "complete", "retryStep", "fail"] as const;
    for (let turn = this.#ledger.lines.length, quiet = 0; quiet < 2; turn += 1) {
      await this.#runtime.sleep("3m");
      const how = turns[turn % turns.length] ?? "retry";
      if (how === "retryStep") this.#mend();
      quiet = (await repairAll(this.#runtime, this.#world, how)) ? 0 : quiet + 1;
    }
  }

  /** Notes the blocked forks with this workflow id or below it. */
  async #hasBlockedFork(id: string): Promise<boolean> {
    const { runs } = await this.#runtime.listRuns({ status: "running" });
    let isFound = false;
    for (const { workflowId, runNumber } of runs) {
      if (!`${workflowId}/`.startsWith(`${id}/`)) continue;
      const run = await this.#runtime.getRun(workflowId, { runNumber }).describe();
      if (!run.blockedBy?.startsWith("ForkMismatchError")) continue;
      isFound = true;
      this.#ledger.blockedForks.add(runName(run));
      this.#ledger.write(`${runName(run)} is blocked: ${run.blockedBy}`);
    }
    return isFound;
  }

  /**
   * Waits for the children and the attempts that have outlived the root, and puts all runs into the
   * ledger.
   */
  async #collect(hasHandlers: boolean): Promise<void> {
    const runtime = this.#runtime;
    const ledger = this.#ledger;
    for (;;) {
      // A handler starts a moment after the end of its run.
      if (hasHandlers) await runtime.sleep("1s");
      const running = (await runtime.listRuns({ status: "running" })).runs;
      const next = running.find((run) => !this.#stuck.has(runName(run)));
      if (next !== undefined)
        await this.#endOf(runtime.getRun(next.workflowId, { runNumber: next.runNumber }));
      else if (ledger.attempts.some(({ outcome }) => outcome === "running"))
        await runtime.sleep("1m");
      else break;
    }
    const { runs } = await runtime.listRuns({}, { limit: 1000 });
    for (const { workflowId, runNumber, workflowName } of runs.toReversed()) {
      if (workflowId.includes(NEIGHBOUR) || workflowName === FAILURE_HANDLER) continue;
      const run = runtime.getRun(workflowId, { runNumber });
      const history: HistoryEvent[] = [];
      for await (const event of run.history()) history.push(event);
      const ended = { ...(await run.describe()), history };
      ledger.runs.push(ended);
      if (!/graph/.test(ended.workflowName)) continue;
      if (ended.status === "terminated") await this.#noteOvertakenEnd(ended, run);
      if (ended.status === "completed")
        this.#noteState(ended, (await run.waitForCompletion()) as GraphState);
    }
  }

  /**
   * A cancel can overtake the end of a graph whose nodes have all run, and a termination can follow
   * before that end is proposed again. The graph's saga has completed all the same.
   */
  async #noteOvertakenEnd(ended: EndedRun, run: WorkflowRun): Promise<void> {
    const cancelAt = ended.history.findIndex(({ type }) => type === "Cancel");
    if (cancelAt !== ended.history.length - 2) return;
    const { state } = await graphRunOf(run).getState();
    if (this.#interpreter.hasAllResults(ended.workflowName, state as GraphState))
      this.#ledger.notesOf(ended).sagas.set(ended.workflowId, "completed");
  }

  #checkReports({ onFailure }: Program): void {
    const { runs, reported } = this.#ledger;
    const due = runs
      .filter(({ workflowName }) => onFailure && /^(workflow|child|graph)\d/.test(workflowName))
      .filter(({ status }) => ["failed", "timedOut", "terminated"].includes(status))
      .filter((run) => !this.#replaced.has(runName(run)))
      .map((run) => `${runName(run)} ${run.status}`);
    const [expected, seen] = [due, [...reported.values()]].map((ends) => ends.toSorted().join());
    if (seen !== expected)
      this.#ledger.violated("each failure is handled once", `${seen} instead of ${expected}`);
  }

  /** The final state of a graph says which effects it relies on. */
  #noteState(run: EndedRun, { order, ...receipts }: GraphState): void {
    for (const [name, receipt] of Object.entries(receipts)) {
      if (receipt === null) continue;
      this.#ledger
        .notesOf(run)
        .receipts.set(`${run.workflowId}/${name}`, this.#world.keyIn(receipt));
    }
    if (
      !Array.isArray(order) ||
      String(order.map(String).toSorted()) === String(Object.keys(receipts).toSorted())
    )
      return;
    this.#ledger.violated(
      "a node's update is applied once",
      `${runName(run)} has ${String(order)}`,
    );
  }
}
