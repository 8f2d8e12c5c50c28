/** One node of the simulated cluster: its disk, its address, and its successive processes. */

import type { RuntimeEvents } from "../../../../src/api/descriptions/events.ts";
import { ClusterNode } from "../../../../src/cluster/cluster-node.ts";
import { HISTORY_LIMITS } from "../../../../src/model/base/limits.ts";
import type { Member } from "../../../../src/model/commands/members.ts";
import type { Replica } from "../../../../src/replication/replica/replica.ts";
import { MemoryDisk } from "../../../../src/replication/storage/memory-disk.ts";
import type { NodeCore } from "../../../../src/runtime/node-core.ts";
import { EVENT_NAMES, EventHub } from "../../../../src/runtime/node-events.ts";
import type { WorkflowRuntime } from "../../../../src/runtime/workflow-runtime.ts";
import { openNode } from "../../../../src/testing/custom-runtime.ts";
import { silentLogger } from "../../../../src/util/base/logger.ts";
import { SeededIds } from "../../../../src/util/bytes/ids.ts";
import type { Heap } from "../../../../src/util/system/heap.ts";
import { randomFor, type SimRandom } from "../core/random.ts";
import { Violation } from "../core/violation.ts";
import { defineProgram } from "../one-node-program.ts";
import { groupRecordOf } from "./disk-view.ts";
import { defineFamily } from "./family.ts";
import { type DiskPart, gated } from "./gated-disk.ts";
import { checkRemoval, checkStart, checkTurn } from "./journal-check.ts";
import { LogTap } from "./log-tap.ts";
import { ObservedTransport } from "./observed-transport.ts";
import type { Outside } from "./outside.ts";
import { definePlaced } from "./placed.ts";
import { definePlay } from "./play.ts";
import { defineProbe } from "./probe.ts";
import { ProcessCheck, type SharedChecks } from "./process-check.ts";
import { ProcessScheduler } from "./process-scheduler.ts";
import { defineQueued } from "./queued.ts";
import { defineSerial } from "./serial.ts";
import { defineStreamed } from "./streamed.ts";
import { traceLogger, untracedLogger } from "./trace-logger.ts";
import type { World } from "./world.ts";

/** What the processes of a cluster have in common. */
export interface Surroundings {
  readonly world: World;
  readonly outside: Outside;
  readonly shared: SharedChecks;
  /** The nodes that form the cluster, with their addresses of now. */
  readonly founders: () => ReadonlyArray<{ readonly nodeId: string; readonly address: string }>;
  /** Addresses of nodes that a node may join through. */
  readonly seeds: () => readonly string[];
  /** Something about who can reach whom has changed. */
  readonly reachChanged: () => void;
  /**
   * Asked before each call of a step's function, with the term of the leader that it is called for.
   */
  readonly mayCallSteps: (node: HostNode, term: number) => void;
  /** A node tells another one that it stands by it for so many ticks. */
  readonly told: (nodeId: string, leaderNodeId: string, ticks: number) => void;
}

/** One process. */
export interface Boot {
  readonly number: number;
  /** Virtual time in ms. */
  readonly startedAt: number;
  readonly scheduler: ProcessScheduler;
  /** Of the functions of steps: what these leave behind is their own. */
  readonly users: ProcessScheduler;
  readonly dying: AbortController;
  /** Rejects when the process dies: what its callers hear. */
  readonly death: Promise<never>;
  isDead: boolean;
  /** Its wish to be closed in order. */
  isClosing: boolean;
  opened: { readonly runtime: WorkflowRuntime; readonly core: NodeCore } | null;
  check: ProcessCheck | null;
  replica: Replica | null;
}

/** What a caller hears of a process that has died. */
export class ProcessDied extends Error {
  override readonly name = "ProcessDied";
}

export class HostNode {
  readonly nodeId: string;
  readonly number: number;
  address: string;
  disk: MemoryDisk;
  /** It forms the cluster with the others; else it joins. */
  readonly isFounder: boolean;
  /** Somebody has asked to remove it. */
  isUnwanted = false;
  /** It was told that it is no member any more, and is not started again. */
  hasLeft = false;
  /** Its wall clock is ahead by so much, in ms. */
  skewMs = 0;
  /** Parts of its disk whose writes do not return. */
  hung: readonly DiskPart[] = [];
  boot: Boot | null = null;
  boots = 0;
  #disks = 0;
  readonly #rng: SimRandom;
  readonly #around: Surroundings;

  constructor(number: number, isFounder: boolean, around: Surroundings) {
    this.number = number;
    this.nodeId = `n${number}`;
    this.address = `${this.nodeId}:${7000 + number}`;
    this.isFounder = isFounder;
    this.#around = around;
    this.#rng = randomFor(around.world.plan.seed, this.nodeId);
    this.disk = this.#newDisk();
  }

  /** It is open, and neither stopped nor about to close. */
  get isUp(): boolean {
    const { boot } = this;
    return boot !== null && boot.opened !== null && !boot.isClosing && !boot.scheduler.isStopped;
  }

  get runtime(): WorkflowRuntime | null {
    return this.boot?.opened?.runtime ?? null;
  }

  /** It was removed from the cluster, or replaced: its disk is of no use any more. */
  get isRemoved(): boolean {
    const { members, removed } = this.#around.world.oracle.members();
    const replicaId = groupRecordOf(this.disk)?.replicaId;
    const isIt = (member: Member): boolean => member.replicaId === replicaId;
    return removed.some(isIt) && !members.some(isIt);
  }

  /** It leads, as far as it knows. */
  get leads(): boolean {
    return this.boot?.replica?.status()?.role === "leader";
  }

  /** A new process, if there is none. */
  start(): void {
    const { world } = this.#around;
    if (this.boot !== null || this.hasLeft || world.isOver) return;
    this.boots += 1;
    const { number, boots } = this;
    const onCallback = (): void => {
      world.trace.callback(number);
    };
    const scheduler = new ProcessScheduler(world.scheduler, onCallback);
    // A directory is known to be newer than the one before by the wall clock alone.
    const isNew = groupRecordOf(this.disk) === null;
    scheduler.skewMs = isNew ? CLOCK_SKEWS_MS[0] : this.skewMs;
    const users = new ProcessScheduler(world.scheduler, onCallback);
    const dying = new AbortController();
    const death = new Promise<never>((_, reject) => {
      dying.signal.addEventListener("abort", () => reject(dying.signal.reason as Error));
    });
    death.catch(() => {});
    const boot: Boot = {
      number: boots,
      startedAt: world.scheduler.now(),
      scheduler,
      users,
      dying,
      death,
      isDead: false,
      isClosing: false,
      opened: null,
      check: null,
      replica: null,
    };
    this.boot = boot;
    world.trace.note(`${this.nodeId}/${boots} starts`);
    this.#around.reachChanged();
    this.#open(boot).catch((error: unknown) => {
      this.#failed(boot, error);
    });
  }

  /** The process dies: what was not synced is kept or lost at random. */
  kill(why: string): void {
    if (this.boot === null) return;
    this.disk.crash();
    this.#bury(why);
  }

  /** The same, when the disk has crashed by itself. */
  diskCrashed(): void {
    this.#bury(`at ${this.disk.lastPoint}`);
  }

  /** The process is stopped, as by SIGSTOP. */
  pause(): void {
    if (this.boot === null || this.boot.scheduler.isStopped) return;
    this.#around.world.trace.note(`${this.nodeId} is stopped`);
    this.#around.world.network.pause(this.nodeId);
    this.boot.scheduler.stop();
    this.boot.users.stop();
    this.#around.reachChanged();
  }

  /** It goes on: what became due runs before what has come is read, as in Node. */
  resume(boot: Boot): void {
    if (this.boot !== boot || !boot.scheduler.isStopped) return;
    this.#around.world.trace.note(`${this.nodeId} goes on`);
    boot.scheduler.resume();
    boot.users.resume();
    this.#around.world.network.resume(this.nodeId);
    this.#around.reachChanged();
  }

  /** Closes the process in order; resolves when it is gone, in order or not. */
  async stop(drainMs: number): Promise<void> {
    const { boot } = this;
    if (boot === null || boot.opened === null || !this.isUp) return;
    boot.isClosing = true;
    this.#around.world.trace.note(`${this.nodeId} closes`);
    try {
      await Promise.race([boot.opened.core.close({ drainMs }), boot.death]);
      // A node that closes in the turn in which it has opened still has the immediates of `open`.
      if (boot.scheduler.waiting > 0) {
        const turn = new Promise<void>((resolve) => boot.scheduler.setImmediate(resolve));
        await Promise.race([turn, boot.death]);
      }
      this.#ended(boot);
    } catch (error) {
      this.#failed(boot, error);
    }
  }

  /** The disk of a dead node is replaced by an empty one. */
  wipe(): void {
    this.disk = this.#newDisk();
    this.hasLeft = false;
  }

  #newDisk(): MemoryDisk {
    const { world } = this.#around;
    const { writeDelayMs } = world.plan;
    this.#disks += 1;
    return new MemoryDisk({
      name: `${this.nodeId} disk ${this.#disks}`,
      scheduler: world.scheduler,
      seed: this.#rng.below(2 ** 31),
      faults: { writeDelayMs },
    });
  }

  async #open(boot: Boot): Promise<void> {
    const { world, outside, shared, founders, seeds } = this.#around;
    const { plan, network } = world;
    const name = `${this.nodeId}/${boot.number}`;
    const isDead = (): boolean => boot.isDead;
    const { disk, nodeId } = this;
    await checkStart({ disk, oracle: world.oracle, name });
    if (boot.isDead) return;
    const random = randomFor(this.#rng.below(2 ** 31), "process");
    const ids = new SeededIds(randomFor(this.#rng.below(2 ** 31), "ids"));
    const events = new EventHub<RuntimeEvents>(EVENT_NAMES, silentLogger);
    const opened = { error: null as Error | null };
    this.#listen(events, boot, opened);
    const view = outside.of({ name, scheduler: boot.users, isDead });
    const [host = "", port = ""] = this.address.split(":");
    const node = await openNode({
      scheduler: boot.scheduler,
      random,
      ids,
      events,
      backend: gated(await disk.open(), {
        process: boot.scheduler,
        hangs: (part) => this.hung.includes(part),
        beforeRemoval: (file) => world.check(() => checkRemoval({ disk, name }, file)),
        afterTurn: (file) =>
          checkTurn({ disk, name }, file).catch((error: unknown) => world.failed(error)),
      }),
      nodeId,
      workflows: [
        defineProgram(view),
        definePlay(view),
        ...defineFamily(view),
        defineSerial(view),
        defineQueued(view),
        definePlaced(view),
        defineStreamed(view),
        defineProbe(view),
      ],
      logger: world.isVerbose ? traceLogger(world.trace, name) : untracedLogger,
      execution: {
        nonDurableAwait: "error",
        verifyDeterminism: "always",
        replay: plan.replay,
        idleEvictionMs: plan.idleEvictionMs,
        maxResidentRuns: plan.maxResidentRuns,
        heap: simulatedHeap(plan, name),
        stepPlacement: plan.stepPlacement,
        historyLimits: HISTORY_LIMITS,
        interceptStep: (_name, fn) => (step) => {
          if (!isDead()) this.#around.mayCallSteps(this, step.fencingToken.term);
          boot.check?.stepCalled(step);
          const result = fn(step);
          if (!(result instanceof Promise)) return result;
          return result.then((value) => {
            if (typeof value === "string") {
              const { term, attempt } = step.fencingToken;
              world.oracle.computedIn.set(value, { term, attempt });
            }
            return value;
          });
        },
      },
      retention: world.oracle.retention.limits,
      timing: plan.timing,
      saveWaitMs: plan.timing.idleFlushMs,
      limits: plan.limits,
      trailingEntries: plan.trailingEntries,
      journalFileBytes: plan.journalFileBytes,
      callTimeoutMs: plan.callTimeoutMs,
      tapLog: (replica) => {
        boot.replica = replica;
        boot.check = new ProcessCheck({ world, shared, name, disk, isDead });
        return new LogTap(replica, boot.check);
      },
      cluster: {
        // On the clock of its process: it stops and dies with it.
        ClusterNode,
        transport: new ObservedTransport(
          {
            nodeId,
            scheduler: boot.scheduler,
            random: randomFor(this.#rng.below(2 ** 31), "transport"),
            wire: network.wire(nodeId),
            logger: world.isVerbose ? traceLogger(world.trace, name) : silentLogger,
            settings: { ...TRANSPORT, snapshotWindowBytes: plan.snapshotWindowBytes },
          },
          (to, ticks) => this.#around.told(nodeId, to, ticks),
        ),
        options: {
          listen: { host, port: Number(port) },
          initialNodes: this.isFounder ? founders() : [],
          // Who is told whom to join never founds.
          join: this.isFounder ? [] : seeds().filter((address) => address !== this.address),
          policy: "open",
          ...world.plan.voters,
        },
      },
    });
    if (boot.isDead) return;
    boot.opened = node;
    world.trace.note(`${name} is open`);
    if (opened.error !== null) this.#failed(boot, opened.error);
  }

  #listen(events: EventHub<RuntimeEvents>, boot: Boot, opened: { error: Error | null }): void {
    const { world } = this.#around;
    events.on("fatal", ({ error }) => {
      if (boot.isDead) return;
      opened.error = error;
      if (boot.opened !== null) void this.#closeFailed(boot, error);
    });
    events.on("runBlocked", ({ workflowId, error }) => {
      if (boot.isDead) return;
      world.broken("no run is blocked", `${workflowId} on ${this.nodeId}: ${error.message}`);
    });
    events.on("determinismMismatch", (mismatch) => {
      if (boot.isDead) return;
      world.broken("functions do the same", `${this.nodeId}: ${JSON.stringify(mismatch)}`);
    });
  }

  /** The node closes itself; the process ends when it has. */
  async #closeFailed(boot: Boot, error: Error): Promise<void> {
    boot.isClosing = true;
    try {
      await Promise.race([boot.opened?.core.close({ drainMs: 0 }), boot.death]);
    } catch {
      // What matters is why it failed.
    }
    this.#failed(boot, error);
  }

  /** A process could not go on, or not begin. */
  #failed(boot: Boot, error: unknown): void {
    if (boot.isDead) return;
    const { world } = this.#around;
    if (error instanceof Violation) world.failed(error);
    const text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    this.hasLeft ||= this.isRemoved && text.includes("was removed");
    const isExpected = this.hasLeft || hasInjectedCause(error);
    world.trace.note(`${this.nodeId} fails: ${text}`);
    if (!isExpected) {
      const stack = error instanceof Error ? (error.stack ?? "") : "";
      world.broken("no node fails", `${this.nodeId}/${boot.number}: ${text}\n${stack}`);
    }
    this.kill("it failed");
  }

  #ended(boot: Boot): void {
    if (boot.isDead) return;
    const { waiting } = boot.scheduler;
    if (waiting > 0) {
      const message = `${this.nodeId} has ${waiting} timers after it was closed`;
      this.#around.world.broken("nothing is left behind", message);
    }
    this.#bury("it is closed");
  }

  #bury(why: string): void {
    const { boot } = this;
    if (boot === null) return;
    const { world } = this.#around;
    boot.isDead = true;
    this.boot = null;
    world.trace.note(`${this.nodeId}/${boot.number} ends: ${why}`);
    boot.scheduler.kill();
    boot.users.kill();
    this.disk.cancelCrash();
    world.network.crash(this.nodeId);
    boot.dying.abort(new ProcessDied(`${this.nodeId}: ${why}`));
    this.#around.reachChanged();
  }
}

/** How far wall clocks are off, in ms; the largest first. */
export const CLOCK_SKEWS_MS = [3000, 400, 1, 0, -400, -3000] as const;

/** Faster than the product's, so that a seed takes less virtual time. */
const TRANSPORT = { redialMaxMs: 200, dialTimeoutMs: 300, resumeTimeoutMs: 1000 } as const;

function hasInjectedCause(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) {
    if (at.message.includes("injected")) return true;
  }
  return false;
}

/**
 * Returns a heap that is full at some readings, as a real one is until its garbage is collected.
 */
function simulatedHeap({ seed, fullHeapRatio }: World["plan"], name: string): Heap {
  const random = randomFor(seed, `heap ${name}`);
  const bytesMax = 2 ** 30;
  return {
    bytesMax: () => bytesMax,
    usedBytes: () => (random.chance(fullHeapRatio) ? bytesMax : 0),
  };
}
