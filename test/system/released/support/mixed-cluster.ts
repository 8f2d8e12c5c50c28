/**
 * Three processes (node.mjs) that each run either a release or the current build, and the two
 * ways from one to the other: a rolling upgrade, and a stop of all nodes.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterInfo, NodeClusterOptions } from "raftwork";
import { expect, onTestFailed, onTestFinished } from "vitest";
import { REPLAY_RULES } from "../../../../src/model/base/replay-rules.ts";
import { parseRecording } from "../../../../src/model/runs/recorded-history.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { reservePorts } from "../../../support/processes/ports.ts";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { buildRelease, root } from "./releases.ts";
import { releasesFrom } from "./versions.ts";

export const NODE_IDS: readonly string[] = ["amber", "birch", "cedar"];
const POLL_MS = 20;
/** Codes of calls that a node's stop has cut off. Another node takes the call. */
const STOPPED = ["ERR_RUNTIME_CLOSED", "ERR_PROCESS_STOPPED"];

type Build = "released" | "current";

/** A log in PostgreSQL. */
interface Database {
  readonly url: string;
  readonly archive?: boolean;
  /**
   * True if each node keeps its copy of the state in a directory, and continues from it. Otherwise
   * every start reads a snapshot, and the leader writes them often.
   */
  readonly hasDirectories?: boolean;
}

interface CallError {
  readonly code?: string;
  readonly message: string;
  readonly retryable?: boolean;
}

interface Reply {
  readonly id: number;
  readonly value?: unknown;
  readonly error?: CallError;
}

interface NodeProcess {
  readonly child: ChildProcess;
  readonly build: Build;
  readonly calls: Map<number, (reply: Reply) => void>;
}

export class MixedCluster {
  /** File to which each step appends a line when it starts. */
  readonly executions: string;
  /** Options of the nodes that are started from here on. */
  protection: Pick<NodeClusterOptions, "secret" | "tls"> = {};
  readonly #directory: string;
  readonly #release: string;
  readonly #ports: readonly number[];
  readonly #nodes = new Map<string, NodeProcess>();
  /** Restarts and the nodes' own output, printed when the test fails. */
  readonly #log: string[] = [];
  /** Set when a node exits by itself or the test ends. Every later call throws it. */
  #failure: Error | null = null;
  #calls = 0;
  #database: Database | undefined;
  /** False if the released nodes would refuse the option `labels`. */
  #hasLabels = true;

  private constructor(directory: string, release: string, ports: readonly number[]) {
    this.#directory = directory;
    this.#release = release;
    this.#ports = ports;
    this.executions = join(directory, "executions.txt");
  }

  /** Starts three nodes of a release. They are killed when the test ends. */
  static async open(commit: string, database?: Database): Promise<MixedCluster> {
    const cluster = await MixedCluster.#create(await buildRelease(commit));
    cluster.#database = database;
    cluster.#hasLabels = releasesFrom("eb20337d").includes(commit);
    await cluster.startAll("released");
    return cluster;
  }

  /**
   * Starts three nodes for a deployment: both builds are this checkout, and only their workflows
   * differ.
   */
  static async ofDeployment(): Promise<MixedCluster> {
    const cluster = await MixedCluster.#create(root);
    await cluster.startAll("released");
    return cluster;
  }

  static async #create(release: string): Promise<MixedCluster> {
    const cluster = new MixedCluster(temporaryDirectory(), release, await reservePorts(3));
    await writeFile(cluster.executions, "");
    onTestFailed(() => void process.stderr.write(cluster.#log.slice(-100).join("")));
    onTestFinished(async () => {
      cluster.#failure = new Error("the test has ended");
      await cluster.killAll();
    });
    return cluster;
  }

  /** Ids of the running nodes. */
  get running(): string[] {
    return NODE_IDS.filter((nodeId) => this.#nodes.has(nodeId));
  }

  /** Ids of the running nodes of a build. */
  nodesOf(build: Build): string[] {
    return NODE_IDS.filter((nodeId) => this.#nodes.get(nodeId)?.build === build);
  }

  dataDirOf(nodeId: string): string {
    return join(this.#directory, nodeId);
  }

  /** Returns what a node's processes have logged. */
  outputOf(nodeId: string): string {
    return this.#log.filter((text) => text.startsWith(nodeId)).join("");
  }

  /** Returns the lines of `executions`. */
  async attempts(): Promise<string[]> {
    return (await readFile(this.executions, "utf8")).split("\n").slice(0, -1);
  }

  /** Returns the effects of a workflow id in the order of their first attempts. */
  async effectsOf(workflowId: string): Promise<string[]> {
    const lines = new Set(await this.attempts());
    return [...lines].flatMap((line) => {
      const [id, name = ""] = line.split(" ");
      return id === workflowId ? [name] : [];
    });
  }

  /** Calls a function of node.mjs on one node. Rejects with the error's `code` and `retryable`. */
  async call<T>(nodeId: string, name: string, ...args: unknown[]): Promise<T> {
    if (this.#failure !== null) throw this.#failure;
    const node = this.#nodes.get(nodeId);
    const id = (this.#calls += 1);
    const { value, error } = await new Promise<Reply>((resolve) => {
      if (node === undefined) return resolve(stopped(id));
      node.calls.set(id, resolve);
      node.child.send({ id, name, args }, (failed) => failed && resolve(stopped(id)));
    });
    node?.calls.delete(id);
    if (error !== undefined) throw Object.assign(new Error(), error);
    return value as T;
  }

  /**
   * Makes an idempotent call as a client would: at `nodeId` first, then at the next node for as
   * long as the error is temporary.
   */
  async callWithRetry<T>(nodeId: string, name: string, ...args: unknown[]): Promise<T> {
    for (let at = NODE_IDS.indexOf(nodeId); ; at += 1) {
      try {
        return await this.call<T>(NODE_IDS[at % NODE_IDS.length] ?? "", name, ...args);
      } catch (error) {
        const { code = "", retryable } = error as CallError;
        if (retryable !== true && !STOPPED.includes(code)) throw error;
        await delay(POLL_MS);
      }
    }
  }

  /** Waits until the running nodes vote, are connected, and name one of them as the leader. */
  async leader(): Promise<string> {
    for (; ; await delay(POLL_MS)) {
      if (this.#failure !== null) throw this.#failure;
      const { running } = this;
      const infos = await Promise.all(running.map((id) => this.call<ClusterInfo>(id, "info")));
      const leader = infos[0]?.leaderNodeId ?? "";
      const agrees = ({ leaderNodeId, members }: ClusterInfo): boolean =>
        leaderNodeId === leader &&
        running.every((id) =>
          members.some((one) => one.nodeId === id && one.role === "voter" && one.isConnected),
        );
      if (running.includes(leader) && infos.every(agrees)) return leader;
    }
  }

  /** Moves leadership to a node. */
  async lead(nodeId: string): Promise<void> {
    while ((await this.leader()) !== nodeId)
      await this.callWithRetry(nodeId, "transferLeadership", nodeId);
  }

  /**
   * Stops a node, starts `build` on its data directory, and waits until the cluster is complete
   * again.
   */
  async replace(nodeId: string, build: Build, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    await this.stop(nodeId, signal);
    this.start(nodeId, build);
    await this.leader();
  }

  /** Kills all nodes at the same moment. */
  async killAll(): Promise<void> {
    await Promise.all(NODE_IDS.map((nodeId) => this.stop(nodeId, "SIGKILL")));
  }

  /** Starts all nodes, and waits until the cluster is complete. */
  async startAll(build: Build): Promise<void> {
    for (const nodeId of NODE_IDS) this.start(nodeId, build);
    await this.leader();
  }

  /** Kills all nodes, starts the current build in their place, and waits until it takes calls. */
  async replaceAll(): Promise<void> {
    await this.killAll();
    await this.startAll("current");
    await this.upgraded();
  }

  /**
   * Upgrades every node, with a kill of the leader and one rollback. Both builds lead nodes of the
   * other one on the way. `afterStage` is called after each stage; `isMixed` is false after the
   * last one.
   */
  async upgrade(afterStage: (stage: { isMixed: boolean }) => Promise<void>): Promise<void> {
    const leader = await this.leader();
    const [first = "", last = ""] = NODE_IDS.filter((nodeId) => nodeId !== leader);
    const stages = [
      () => this.replace(first, "current"),
      () => this.replace(leader, "current", "SIGKILL"),
      async () => {
        if ((await this.leader()) === last) await this.lead(first);
      },
      // The release opens a directory that the current build has written, and was killed in.
      () => this.replace(first, "released", "SIGKILL"),
      () => this.replace(first, "current"),
      () => this.replace(last, "current"),
    ];
    for (const stage of stages) {
      await stage();
      await afterStage({ isMixed: this.nodesOf("released").length > 0 });
    }
  }

  /**
   * Waits until new runs get the newest rules. The last node publishes its version shortly after it
   * has connected.
   */
  async upgraded(): Promise<void> {
    const rulesOfNewRun = () => this.recordedRules("amber", `new-${this.#calls}`);
    await expect.poll(rulesOfNewRun, { timeout: 60_000 }).toBe(REPLAY_RULES);
  }

  /** Runs a workflow at a node, and returns the version of the replay rules in its history. */
  async recordedRules(nodeId: string, id: string): Promise<unknown> {
    await this.callWithRetry(nodeId, "start", "rules", id);
    await this.callWithRetry("amber", "run", id, "signal", "read", null, { signalId: "read" });
    await this.callWithRetry("amber", "run", id, "waitForCompletion");
    const [first] = parseRecording(await this.callWithRetry(nodeId, "recordHistory", id));
    return first?.command.type === "RunStart" && first.command.rules;
  }

  /**
   * Checks that the running nodes have the same runs, and the same bytes for each of their events.
   * No run may be advancing.
   */
  async checkHistories(): Promise<void> {
    const [first = {}, ...others] = await Promise.all(
      this.running.map((nodeId) => this.call<Record<string, string>>(nodeId, "histories")),
    );
    expect(first).not.toEqual({});
    for (const other of others) expect(other).toEqual(first);
  }

  /**
   * Starts a node of the release, waits until it has failed, and returns its output. A node that
   * must catch up first fails only after it has opened.
   */
  async startRefused(nodeId: string): Promise<string> {
    const from = this.outputOf(nodeId).length;
    const output = (): string => this.outputOf(nodeId).slice(from);
    const child = this.#fork(nodeId, "released");
    const closed = once(child, "close");
    try {
      await expect.poll(output, EVENTUALLY).toMatch(/ERR_JOIN_REFUSED|fatal error|^Node\.js v/m);
    } finally {
      child.kill("SIGKILL");
      await closed;
    }
    return output();
  }

  /** Starts a node, and does not wait for it. */
  start(nodeId: string, build: Build): void {
    const child = this.#fork(nodeId, build);
    const node: NodeProcess = { child, build, calls: new Map() };
    this.#nodes.set(nodeId, node);
    child.on("message", (reply: Reply) => node.calls.get(reply.id)?.(reply));
    child.on("exit", (code, signal) => {
      if (this.#nodes.get(nodeId) === node) {
        this.#nodes.delete(nodeId);
        this.#failure ??= new Error(`${nodeId} (${build}) exited by itself: ${code ?? signal}`);
      }
      for (const [id, resolve] of node.calls) resolve(stopped(id));
    });
  }

  async stop(nodeId: string, signal: NodeJS.Signals): Promise<void> {
    const node = this.#nodes.get(nodeId);
    if (node === undefined) return;
    this.#log.push(`--- ${nodeId}: ${signal}\n`);
    this.#nodes.delete(nodeId);
    node.child.kill(signal);
    await once(node.child, "exit");
  }

  #fork(nodeId: string, build: Build): ChildProcess {
    if (this.#failure !== null) throw this.#failure;
    this.#log.push(`--- ${nodeId}: starts the ${build} build\n`);
    const initialNodes = NODE_IDS.map((id, at) => ({
      nodeId: id,
      address: `127.0.0.1:${this.#ports[at]}`,
    }));
    const dataDir = this.dataDirOf(nodeId);
    const { url, archive, hasDirectories } = this.#database ?? {};
    const postgres = { url, ...(archive && { archive }) };
    const inDatabase = hasDirectories
      ? { dataDir, postgres }
      : { postgres: { ...postgres, snapshotAfterBytes: 1024 } };
    const embedded = {
      dataDir,
      listen: { host: "127.0.0.1", port: this.#ports[NODE_IDS.indexOf(nodeId)] },
      cluster: { initialNodes, ...this.protection },
    };
    const options = {
      nodeId,
      ...(url === undefined ? embedded : inDatabase),
      ...((build === "current" || this.#hasLabels) && { labels: [`rack-${nodeId}`] }),
      // Nodes with different limits must replay graphs the same.
      ...(build === "current" && { graphNodeConcurrency: 1 }),
    };
    const args = [
      build === "current" ? root : this.#release,
      this.executions,
      JSON.stringify(options),
    ];
    // The default options apply, as for a user: the test suite's own setting is removed.
    const env = {
      ...process.env,
      RAFTWORK_RAFT_HOST: undefined,
      BUILD: build,
      ...(url && { TMPDIR: this.#directory }),
    };
    const child = fork(join(root, "test/system/released/support/node.mjs"), args, {
      env,
      execArgv: [],
      silent: true,
    });
    for (const output of [child.stdout, child.stderr]) {
      output?.on("data", (text) => this.#log.push(`${nodeId} (${build}): ${text}`));
    }
    return child;
  }
}

function stopped(id: number): Reply {
  return { id, error: { code: "ERR_PROCESS_STOPPED", message: "the node's process has stopped" } };
}
