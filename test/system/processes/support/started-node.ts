/**
 * Processes of `raftwork start` that are configured only by their environment, and report the
 * voters.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { EventEmitter, on, once } from "node:events";
import { copyFile, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../../..", import.meta.url));

/** Where the command and the module of workflows are. */
export interface Installed {
  readonly command: string;
  readonly module: string;
  /** A command that runs the node in a namespace, such as `ip netns exec NAME`. */
  readonly within?: readonly string[];
}

/** The built package of this checkout. */
export const built: Installed = {
  command: join(root, "lib/cli.js"),
  module: join(root, "test/system/processes/runs/counting-workflows.mjs"),
};

/** Nodes of one test, with their data directories. */
export class StartedNodes {
  readonly #processes: ChildProcess[] = [];
  readonly #newest = new Map<string, ChildProcess>();
  readonly #logs = new Map<string, Readable>();
  readonly #logTexts = new Map<string, string>();
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async open(): Promise<StartedNodes> {
    return new StartedNodes(await mkdtemp(join(tmpdir(), "raftwork-started-")));
  }

  /** Starts a node; resolves with those who vote when as many do as `MEMBERS` says. */
  start(
    nodeId: string,
    port: number,
    environment: Record<string, string>,
    installed = built,
  ): Promise<string> {
    const { within = [], command, module } = installed;
    const [program, ...args] = [...within, process.execPath, command, "start", module];
    const child = spawn(program, args, {
      cwd: this.#directory,
      stdio: ["ignore", "pipe", "pipe"],
      env: {
        PATH: process.env["PATH"],
        RAFTWORK_NODE_ID: nodeId,
        RAFTWORK_DATA_DIR: join(this.#directory, nodeId),
        RAFTWORK_LISTEN_PORT: `${port}`,
        ...environment,
      },
    });
    this.#processes.push(child);
    this.#newest.set(nodeId, child);
    this.#logs.set(nodeId, child.stderr);
    child.stderr.on("data", (data: Buffer) => {
      this.#logTexts.set(nodeId, this.logOf(nodeId) + data.toString());
    });
    child.stderr.pipe(process.stderr, { end: false });
    const voters = new Promise<string>((resolve, reject) => {
      let text = "";
      child.stdout.on("data", (data: Buffer) => {
        text += data.toString();
        const found = /members: (\S+)/.exec(text);
        if (found?.[1] !== undefined) resolve(found[1]);
      });
      child.on("exit", (code) => {
        reject(new Error(`${nodeId} ended with ${code}: ${text}`));
      });
    });
    // Who waits hears of it; a test that failed elsewhere ends the node without anybody who waits.
    voters.catch(() => undefined);
    return voters;
  }

  /** Sends SIGKILL to a running node, and resolves when its process is gone. */
  async kill(nodeId: string): Promise<void> {
    const child = this.#newest.get(nodeId);
    if (child?.kill("SIGKILL") !== true) throw new Error(`${nodeId} is not running`);
    await once(child, "exit");
  }

  /** Everything that a node has logged so far. */
  logOf(nodeId: string): string {
    return this.#logTexts.get(nodeId) ?? "";
  }

  /** True if none of the processes has ended. */
  get areAllAlive(): boolean {
    return this.#processes.every((one) => one.exitCode === null && one.signalCode === null);
  }

  /** Waits until the log of a node has a text. */
  async says(nodeId: string, text: string): Promise<void> {
    let seen = "";
    for await (const data of on(this.#logs.get(nodeId) ?? new EventEmitter(), "data")) {
      seen += String(data);
      if (seen.includes(text)) return;
    }
  }

  async close(): Promise<void> {
    const ended = this.#processes.map(async (child) => {
      if (child.exitCode !== null || child.signalCode !== null) return;
      child.kill("SIGKILL");
      await once(child, "exit");
    });
    await Promise.all(ended);
    await rm(this.#directory, { recursive: true, maxRetries: 5 });
  }
}

/** Installs the packed package in a project of its own, with other packages beside it. */
export async function install(directory: string, packages: readonly string[]): Promise<Installed> {
  const run = async (args: string[], cwd: string): Promise<string> => {
    const child = spawn("npm", args, { cwd, stdio: ["ignore", "pipe", "pipe"] });
    let text = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (data: Buffer) => {
        text += data.toString();
      });
    }
    const [code] = (await once(child, "exit")) as [number];
    if (code !== 0) throw new Error(`npm ${args.join(" ")}: ${text}`);
    return text;
  };
  const packed = await run(
    ["pack", "--json", "--ignore-scripts", "--pack-destination", directory],
    root,
  );
  const file = /"filename": "([^"]+)"/.exec(packed)?.[1] ?? "";
  const module = join(directory, "workflows.mjs");
  await copyFile(built.module, module);
  await run(["install", "--no-audit", "--no-fund", `./${file}`, ...packages], directory);
  return { command: join(directory, "node_modules/raftwork/lib/cli.js"), module };
}

/** Installs the package with a major version of the Kubernetes client, in a new folder. */
export async function installForKubernetes(parent: string, major: 1 | 2): Promise<Installed> {
  const directory = await mkdtemp(join(parent, `client-${major}-`));
  return install(directory, [`@kubernetes/client-node@${major}`]);
}
