/** HostThread is the thread itself: how it is started and ended, and who takes what it says. */
import { existsSync } from "node:fs";
import { Worker } from "node:worker_threads";
import type { Catalog, ClusterGroup } from "../../cluster/cluster-group.ts";
import type { Discoveries } from "../../cluster/discovery/discoveries.ts";
import { ReplicaMap } from "../../cluster/replica-map.ts";
import { PackageIncompleteError, RuntimeClosedError } from "../../errors/index.ts";
import { errorOf } from "../../model/failure.ts";
import type { ReplicaLimits } from "../../replica/options.ts";
import type { PollWatch } from "../../util/busy-poll.ts";
import type { Logger } from "../../util/logger.ts";
import { systemScheduler } from "../../util/scheduler.ts";
import type { CheckedCluster } from "../host/cluster-options.ts";
import type { HostDependencies } from "../host/raft-host.ts";
import type { TurnWatchData } from "../watch/turn-watch.ts";
import { processClock, ThreadCells } from "./cells.ts";
import { type CallHandlers, type PostHandlers, ThreadChannel } from "./channel.ts";
import type { ThreadCluster } from "./cluster.ts";
import type { ThreadLog } from "./log.ts";
import { writeLine } from "./logger.ts";
import type { GroupView, ToHost, ToMain } from "./records.ts";
import { decodeToMain, encodeToHost, RingPort, ThreadRing } from "./ring.ts";

/** What the thread is given when it begins. */
export interface ThreadData {
  /** Real path of a directory that the main thread holds, and has the database of open. */
  readonly dataDir: string;
  readonly nodeId: string;
  readonly limits: ReplicaLimits;
  /** Null: the node is alone. */
  readonly cluster: CheckedCluster | null;
  /** Of election timeouts. */
  readonly seed: number;
  /** A main thread that is silent for longer does not lead, in ms. */
  readonly watchdogMs: number;
  /** Whether the thread stays awake while the disk writes. */
  readonly busyPoll: boolean;
  /** Lines below it are not handed over; null when the main thread's logger decides. */
  readonly logLevel: string | null;
  /** Turns of the main thread that this one looks at; null where nobody does. */
  readonly turns: TurnWatchData | null;
  readonly cells: SharedArrayBuffer;
  readonly rings: { readonly toHost: SharedArrayBuffer; readonly toMain: SharedArrayBuffer };
}

/** What a thread is started with. */
interface HostThreadOptions
  extends HostDependencies,
    Omit<ThreadData, "cells" | "rings" | "dataDir"> {
  readonly directory: { readonly path: string };
  readonly logger: Logger;
  readonly discoveries: Discoveries | undefined;
}

/** What the thread runs. @throws {PackageIncompleteError} in a bundle that says nothing of where its files are. */
function entryOf(): URL {
  try {
    return new URL("./entry.js", import.meta.url);
  } catch (cause) {
    throw missing(cause);
  }
}

/** @throws {PackageIncompleteError} where a bundler has put something of its own in the place of the file's address. */
function startWorker(entry: URL, workerData: ThreadData): Worker {
  try {
    return new Worker(entry, {
      workerData,
      name: "raftwork",
      // Loaders and inspectors of the main thread are of no use there.
      execArgv: [],
      env: threadEnvironment(process.env),
    });
  } catch (error) {
    throw error instanceof TypeError ? missing(error) : error;
  }
}

/** One thread. */
export class HostThread {
  readonly line: ThreadChannel<ToHost, ToMain>;
  readonly cells: ThreadCells = new ThreadCells(processClock());
  /** Nodes of the replicas, as far as they are known here. */
  readonly map: ReplicaMap = new ReplicaMap();
  /** Takes what the host shows of the cluster; null until it is open. */
  cluster: ThreadCluster | null = null;
  /** Takes the events; null until the host is open. */
  log: ThreadLog | null = null;
  /** Null until it is open. */
  group: ClusterGroup | null = null;
  show: GroupMirror | null = null;
  /** Takes what the host says while this thread's loop turns. */
  readonly watch: PollWatch;
  readonly #worker: Worker;
  readonly #options: HostThreadOptions;
  #isEnding = false;
  #isGone = false;

  constructor(options: HostThreadOptions) {
    this.#options = options;
    const { nodeId, limits, cluster, seed, watchdogMs, busyPoll, logLevel, turns } = options;
    const given = { nodeId, limits, cluster, seed, watchdogMs, busyPoll, logLevel, turns };
    const [toHost, toMain] = [new ThreadRing(), new ThreadRing()];
    const workerData: ThreadData = {
      ...given,
      dataDir: options.directory.path,
      cells: this.cells.buffer,
      rings: { toHost: toHost.buffer, toMain: toMain.buffer },
    };
    this.cells.alive();
    const entry = entryOf();
    this.#worker = startWorker(entry, workerData);
    const handlers = { posts: this.#posts(), calls: this.#calls() };
    const port = new RingPort({
      port: this.#worker,
      out: { ring: toHost, encode: encodeToHost },
      in: { ring: toMain, decode: decodeToMain },
      scheduler: systemScheduler,
    });
    this.watch = port.watch;
    this.line = new ThreadChannel<ToHost, ToMain>(port, handlers);
    this.#worker.on("error", (error: unknown) => {
      this.#gone(existsSync(entry) ? error : missing(error));
    });
    this.#worker.on("exit", () => {
      const cause = new Error("the thread of the Raft host has ended by itself");
      this.#gone(new RuntimeClosedError({ cause }));
    });
  }

  /** The thread has ended by itself. */
  get isGone(): boolean {
    return this.#isGone;
  }

  /** Waits for an answer that does not come when the thread is gone; then there is nothing to wait for. */
  async unlessGone(answer: Promise<unknown>): Promise<void> {
    try {
      await answer;
    } catch (error) {
      if (!this.#isGone) throw error;
    }
  }

  /** Ends the thread, whatever it is doing. */
  async end(): Promise<void> {
    this.#isEnding = true;
    this.line.end(new RuntimeClosedError());
    await this.#worker.terminate();
  }

  #gone(error: unknown): void {
    if (this.#isGone) return;
    this.#isGone = true;
    this.line.end(error instanceof Error ? error : new RuntimeClosedError({ cause: error }));
    if (!this.#isEnding) this.#options.onFatal(error);
  }

  #posts(): PostHandlers<ToMain> {
    const { logger, onFatal, discoveries } = this.#options;
    return {
      listening: (self) => {
        if (discoveries === undefined) return;
        discoveries.onChange = () => {
          this.line.post("candidates", discoveries.addresses());
        };
        discoveries.begin(self);
      },
      events: (packed) => {
        this.log?.take(packed);
      },
      leaderNamed: ({ replicaId, nodeId }) => {
        this.map.seen(replicaId, nodeId);
      },
      cluster: (view) => {
        this.cluster?.take(view);
      },
      knownToAll: (commandLevel) => {
        this.group?.knownToAll(commandLevel);
      },
      goOn: () => {
        this.group?.goOn();
      },
      nodeLost: (replicaId) => {
        this.group?.steps.nodeLost(replicaId);
      },
      fatal: (failure) => {
        onFatal(errorOf(failure));
      },
      log: (logLine) => {
        writeLine(logger, logLine);
      },
    };
  }

  #calls(): CallHandlers<ToMain> {
    const { catalog } = this.#options;
    return {
      accept: (command) => this.#opened().accept(command),
      stepsAssigned: (payload) => this.#opened().steps.assigned(payload),
      stepsReported: (payload) => this.#opened().steps.reported(payload),
      answer: (question) => this.#opened().answer(question),
      prepareHere: (request) => catalog.prepare(request),
      proposeMember: async (command) => {
        const result = await this.#opened().proposeMember(command);
        // Whoever asked looks at what has come of it.
        this.show?.now();
        return result;
      },
      drain: async (drainMs) => {
        await this.#opened().drain(drainMs);
        return null;
      },
    };
  }

  #opened(): ClusterGroup {
    if (this.group === null) throw new RuntimeClosedError();
    return this.group;
  }
}

function missing(cause: unknown): PackageIncompleteError {
  return new PackageIncompleteError({ missing: "thread", cause });
}

// The environment of the Raft host's thread: that of the process without what NODE_OPTIONS has loaded before a program, which Node loads in
// each thread anew. Agents for tracing are made for the thread of the program: in ours they cost memory and time, and watch what nobody asked for.

/** Flags that load a file first; their value follows behind "=" or a blank. */
const PRELOADS = /(?:^|\s)(?:-r|--require|--import|--(?:experimental-)?loader)[\s=]+("[^"]*"|\S+)/g;
/** Yarn finds packages by a file that is loaded first: without it the thread would find none. */
const FINDS_PACKAGES = /\.pnp\.[\w.]+"?$/;

/** The environment without NODE_OPTIONS, but for what finds packages. */
export function threadEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
): Record<string, string | undefined> {
  const { NODE_OPTIONS: options = "", ...others } = environment;
  const kept = Array.from(options.matchAll(PRELOADS))
    .filter(([, file = ""]) => FINDS_PACKAGES.test(file))
    .map(([flag]) => flag.trim());
  return kept.length === 0 ? others : { ...others, NODE_OPTIONS: kept.join(" ") };
}

// GroupMirror keeps the thread of the Raft host informed of what the main thread's state says, as far as the cluster's work needs it.

/** What it shows, and to whom. */
interface GroupMirrorOptions {
  readonly group: ClusterGroup;
  readonly catalog: Catalog;
  readonly line: ThreadChannel<ToHost, ToMain>;
}

/** What changes without a word is looked at this often, in ms. */
const CHECK_INTERVAL_MS = 50;

/** Shows one group. */
export class GroupMirror {
  readonly #options: GroupMirrorOptions;
  #timer: NodeJS.Timeout | null = null;
  #shown = "";

  constructor(options: GroupMirrorOptions) {
    this.#options = options;
  }

  /** What there is to be seen now. */
  view(): GroupView {
    const { group, catalog } = this.#options;
    const members = group.members();
    const published = members.members.flatMap(({ nodeId }) => {
      const one = group.published(nodeId);
      return one === undefined ? [] : [[nodeId, one] as const];
    });
    // A state that others must not change is shown as it is: what goes over is a copy.
    const workflowsInUse = [...group.workflowsInUse()];
    return { members, published, workflowsInUse, workflows: catalog.published() };
  }

  /** Shows what is new from time to time. */
  start(): void {
    this.#timer = setInterval(() => {
      this.now();
    }, CHECK_INTERVAL_MS);
    this.#timer.unref();
  }

  /** Shows what is new at once. */
  now(): void {
    const view = this.view();
    const text = JSON.stringify(view);
    if (text === this.#shown) return;
    this.#shown = text;
    this.#options.line.post("view", view);
  }

  /** Idempotent. */
  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }
}
