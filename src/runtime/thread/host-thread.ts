/**
 * The main thread's side of the Raft host's thread. HostThread starts and ends the worker and
 * dispatches its messages; GroupMirror sends it the state that cluster management needs.
 */
import { existsSync } from "node:fs";
import { Worker } from "node:worker_threads";
import type { Catalog, ClusterGroup } from "../../cluster/cluster-group.ts";
import type { Discoveries } from "../../cluster/discovery/discoveries.ts";
import { ReplicaMap } from "../../cluster/links/replica-map.ts";
import type { WorkflowVersion } from "../../cluster/members/remote-definitions.ts";
import { PackageIncompleteError, RuntimeClosedError } from "../../errors/index.ts";
import { errorOf } from "../../model/failures/failure.ts";
import type { ReplicaLimits } from "../../replication/replica/options.ts";
import type { KeyUsage } from "../../replication/storage/encryption/node-encryption.ts";
import type { Logger } from "../../util/base/logger.ts";
import { threadEnvironment } from "../../util/system/thread-environment.ts";
import type { HostDependencies } from "../host/raft-host.ts";
import type { CheckedCluster } from "../options/cluster-options.ts";
import type { TurnWatchData } from "../watch/turn-watch.ts";
import { processClock, ThreadCells } from "./cells.ts";
import { type CallHandlers, type PostHandlers, ThreadChannel } from "./channel.ts";
import type { ThreadCluster } from "./cluster.ts";
import type { ThreadLog } from "./log.ts";
import { writeLine } from "./logger.ts";
import type { GroupView, ToHost, ToMain } from "./records.ts";

/**
 * A quarter of V8's default, which saves 24 MB. Few objects of the thread survive, so collections
 * still take about 2 % of its time.
 */
const YOUNG_GENERATION_MEBIBYTES = 12;
/**
 * How long the exit of the process waits for a thread to destroy its connections, in ms. It takes
 * one turn of the thread's event loop.
 */
const DISCONNECT_TIMEOUT_MS = 1000;
/** The first round waits for the thread to load, and a busy machine may delay another. */
const CLOCK_ROUNDS = 4;

/**
 * The running threads of cluster nodes. They share one listener, because Node.js warns of more than
 * ten.
 */
const clusterThreads = new Set<HostThread>();

/** Called at process exit, which then terminates all threads; see `disconnect` in entry.ts. */
function disconnectThreads(): void {
  for (const { channel } of clusterThreads) channel.post("exiting", null);
  for (const { cells } of clusterThreads) cells.waitUntilDisconnected(DISCONNECT_TIMEOUT_MS);
}

/** The `workerData` of the thread. */
export interface ThreadData {
  /**
   * Real path of the data directory. The main thread has locked it and opens its database first.
   */
  readonly dataDir: string;
  readonly nodeId: string;
  readonly labels?: readonly string[] | undefined;
  readonly limits: ReplicaLimits;
  /** Null for a standalone node. */
  readonly cluster: CheckedCluster | null;
  /** Seed for election timeouts. */
  readonly seed: number;
  /**
   * The node gives up leadership if its main thread is unresponsive for longer than this, in ms.
   */
  readonly watchdogMs: number;
  /** Whether the thread busy-polls during disk writes. */
  readonly busyPoll: boolean;
  /** Lines below this level are not sent; null if the main thread's logger decides. */
  readonly logLevel: string | null;
  /** Data for checking the main thread's turns; null if this thread does not check them. */
  readonly turns: TurnWatchData | null;
  readonly cells: SharedArrayBuffer;
}

interface HostThreadOptions extends HostDependencies, Omit<ThreadData, "cells" | "dataDir"> {
  readonly directory: { readonly path: string };
  readonly logger: Logger;
  readonly discoveries: Discoveries | undefined;
}

/**
 * Returns the URL of the thread's entry file.
 * @throws {PackageIncompleteError} in a bundle without a usable `import.meta.url`.
 */
function findEntryFile(): URL {
  try {
    return new URL("./entry.js", import.meta.url);
  } catch (cause) {
    throw missing(cause);
  }
}

/**
 * @throws {PackageIncompleteError} if a bundler has replaced the file's URL with something else.
 */
function startWorker(entry: URL, workerData: ThreadData): Worker {
  try {
    return new Worker(entry, {
      workerData,
      name: "raftwork",
      // The thread needs none of the main thread's loaders or inspectors.
      execArgv: [],
      env: threadEnvironment(process.env),
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MEBIBYTES },
    });
  } catch (error) {
    throw error instanceof TypeError ? missing(error) : error;
  }
}

/** The worker thread of one Raft host. */
export class HostThread {
  readonly channel: ThreadChannel<ToHost, ToMain>;
  readonly cells: ThreadCells = new ThreadCells(processClock());
  /** Node ids of the replicas known to the main thread. */
  readonly map: ReplicaMap = new ReplicaMap();
  /** Receives the host's cluster views; null until the host is open. */
  cluster: ThreadCluster | null = null;
  /** Receives the keys in use; null without encryption. */
  encryption: { update(usage: KeyUsage): void } | null = null;
  /** Receives the log events; null until the host is open. */
  log: ThreadLog | null = null;
  /** Null until the group is open. */
  group: ClusterGroup | null = null;
  mirror: GroupMirror | null = null;
  readonly #worker: Worker;
  readonly #options: HostThreadOptions;
  #isEnding = false;
  #hasExited = false;

  constructor(options: HostThreadOptions) {
    this.#options = options;
    const { nodeId, limits, cluster, seed, watchdogMs, busyPoll, logLevel, turns } = options;
    const shared = { nodeId, limits, cluster, seed, watchdogMs, busyPoll, logLevel, turns };
    const workerData: ThreadData = {
      ...shared,
      labels: options.labels,
      dataDir: options.directory.path,
      cells: this.cells.buffer,
    };
    this.cells.alive();
    const entry = findEntryFile();
    this.#worker = startWorker(entry, workerData);
    const handlers = { posts: this.#posts(), calls: this.#calls() };
    this.channel = new ThreadChannel<ToHost, ToMain>(this.#worker, handlers);
    this.#worker.on("error", (error: unknown) => {
      this.#onExit(existsSync(entry) ? error : missing(error));
    });
    this.#worker.on("exit", () => {
      const cause = new Error("the Raft thread exited unexpectedly");
      this.#onExit(new RuntimeClosedError({ cause }));
    });
    if (cluster === null) return;
    if (clusterThreads.size === 0) process.on("exit", disconnectThreads);
    clusterThreads.add(this);
  }

  /** True once the thread has exited or failed. */
  get hasExited(): boolean {
    return this.#hasExited;
  }

  /** Aligns the thread's clock with this one, to within the fastest delivery of a message. */
  async alignClock(): Promise<void> {
    for (let round = 0; round < CLOCK_ROUNDS; round += 1) {
      this.cells.alive();
      await this.channel.call("alignClock", null);
    }
  }

  /** Waits for a response, ignoring the rejection if the thread has exited. */
  async unlessExited(answer: Promise<unknown>): Promise<void> {
    try {
      await answer;
    } catch (error) {
      if (!this.#hasExited) throw error;
    }
  }

  /** Terminates the thread immediately. */
  async end(): Promise<void> {
    this.#isEnding = true;
    this.channel.end(new RuntimeClosedError());
    await this.#worker.terminate();
  }

  #onExit(error: unknown): void {
    if (this.#hasExited) return;
    this.#hasExited = true;
    clusterThreads.delete(this);
    if (clusterThreads.size === 0) process.off("exit", disconnectThreads);
    this.channel.end(error instanceof Error ? error : new RuntimeClosedError({ cause: error }));
    if (!this.#isEnding) this.#options.onFatal(error);
  }

  #posts(): PostHandlers<ToMain> {
    const { logger, onFatal, discoveries } = this.#options;
    return {
      listening: (self) => {
        if (discoveries === undefined) return;
        discoveries.onChange = () => {
          this.channel.post("candidates", discoveries.addresses());
        };
        discoveries.start(self);
      },
      events: (packed) => {
        this.log?.handleEvents(packed);
      },
      keyUsage: (usage) => {
        this.encryption?.update(usage);
      },
      leaderNamed: ({ replicaId, nodeId }) => {
        this.map.seen(replicaId, nodeId);
      },
      cluster: (view) => {
        this.cluster?.update(view);
      },
      knownToAll: (commandLevel) => {
        this.group?.knownToAll(commandLevel);
      },
      endDrain: () => {
        this.group?.endDrain();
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
        // The caller reads the resulting members next, so send the new view first.
        this.mirror?.now();
        return result;
      },
      drain: ({ drainMs, isFinal }) => this.#opened().drain(drainMs, isFinal),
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

interface GroupMirrorOptions {
  readonly group: ClusterGroup;
  readonly catalog: Catalog;
  readonly channel: ThreadChannel<ToHost, ToMain>;
}

/** Polling interval for changes that have no event, in ms. */
const CHECK_INTERVAL_MS = 50;

/**
 * GroupMirror sends the Raft host's thread the parts of the main thread's state that cluster
 * management needs.
 */
export class GroupMirror {
  readonly #options: GroupMirrorOptions;
  #timer: NodeJS.Timeout | null = null;
  #lastSent = "";
  #published: GroupView["published"] = [];

  constructor(options: GroupMirrorOptions) {
    this.#options = options;
  }

  /** Returns the current view. */
  view(): GroupView {
    const { group, catalog } = this.#options;
    const members = group.members();
    const published = members.members.flatMap(({ nodeId }) => {
      const one = group.published(nodeId);
      return one === undefined ? [] : [[nodeId, one] as const];
    });
    // The view may share objects with the state, because posting copies it.
    const workflowsInUse = [...group.workflowsInUse()];
    return {
      members,
      published,
      workflowsInUse,
      workflows: catalog.published(),
      retention: catalog.retention(),
    };
  }

  /** Starts sending changes periodically. */
  start(): void {
    this.#timer = setInterval(() => {
      this.now();
    }, CHECK_INTERVAL_MS);
    this.#timer.unref();
  }

  /** Sends the view now, if it has changed. */
  now(): void {
    const view = this.view();
    const text = JSON.stringify(view);
    if (text === this.#lastSent) return;
    this.#lastSent = text;
    this.#published = view.published;
    this.#options.channel.post("view", view);
  }

  /**
   * Sends the view unless the last one has this version. The main thread may have learned of it
   * since.
   */
  include({ name, version }: WorkflowVersion): void {
    const isSent = this.#published.some(([, { workflows }]) =>
      workflows.some((one) => one.name === name && one.versions.includes(version)),
    );
    if (!isSent) this.now();
  }

  /** Idempotent. */
  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }
}
