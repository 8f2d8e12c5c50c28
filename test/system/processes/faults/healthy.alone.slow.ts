/**
 * Goal: no protection harms a healthy application. Method: healthy-app.mjs runs on real processes,
 * with default options and a small cache. A new protection must pass this. The full suite has the
 * long form, in which the thread pool is full for longer than a disk may stall.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { ClusterInfo, RunDescription } from "raftwork";
import { expect, onTestFinished, test } from "vitest";
import { Child } from "../../../support/processes/child.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { reservePorts } from "../../../support/processes/ports.ts";
import { IS_FULL, range } from "../../../support/suite.ts";
import { EVENTUALLY } from "../../../support/waiting.ts";

const APP = fileURLToPath(new URL("./healthy-app.mjs", import.meta.url));
const CLOCK = fileURLToPath(new URL("./stepped-clock.cjs", import.meta.url));
const FORM = IS_FULL
  ? { hashMs: 24_000, renderMs: 8000, restarts: 12 }
  : { hashMs: 1500, renderMs: 2000, restarts: 4 };
const POLLERS = range(4).map((number) => `poller-${number}`);
const BATCHES = range(30);

/** The warnings that this application may get, each with its reason. */
const WARNINGS = {
  "a step failed and will be retried": "its services answer 429, and reset a connection",
  "runs wait for memory": "more steps are in flight than maxResidentRuns allows",
  "the log clock jumped": "the wall clock was stepped",
  "steps have outlasted `drain`": "its long steps get a drain of 100 ms, and do run again",
  ...(IS_FULL && { "the disk has stalled": "writes wait behind the hashes in the thread pool" }),
};

interface Message {
  id?: number;
  value?: unknown;
  error?: string;
  call?: string;
  warning?: string;
  fields?: string;
}

class Application {
  readonly warnings: string[] = [];
  /** For each step, the processes that have called it. */
  readonly calls = new Map<string, ChildProcess[]>();
  readonly #directory = temporaryDirectory();
  readonly #nodes = new Map<string, ChildProcess>();
  readonly #waiting = new Map<number, (answer: Message) => void>();
  readonly #optionsOf: (nodeId: string) => object;
  readonly #nodeEnv: string | undefined;
  #asked = 0;

  constructor(optionsOf: (nodeId: string) => object, nodeEnv?: string) {
    this.#optionsOf = optionsOf;
    this.#nodeEnv = nodeEnv;
    this.#setClocks(0);
  }

  async start(nodeId: string): Promise<void> {
    const options = { ...this.#optionsOf(nodeId), nodeId, dataDir: join(this.#directory, nodeId) };
    const env = {
      ...process.env,
      NODE_ENV: this.#nodeEnv,
      RAFTWORK_RAFT_HOST: undefined,
      NODE_OPTIONS: `--require ${JSON.stringify(CLOCK)}`,
      CLOCK_STEP: join(this.#directory, "clock"),
    };
    const plan = JSON.stringify({ options, donePath: join(this.#directory, "done") });
    const child = fork(APP, [plan], { execArgv: [], env });
    onTestFinished(() => void child.kill("SIGKILL"));
    this.#nodes.set(nodeId, child);
    await new Promise((opened, failed) => {
      child.once("exit", (code) => failed(new Error(`${nodeId} has ended with ${code}`)));
      child.on("message", (message: Message) => {
        const { id, call, warning, fields } = message;
        if (call !== undefined) this.calls.set(call, [...(this.calls.get(call) ?? []), child]);
        else if (warning !== undefined) this.warnings.push(`${warning} (${nodeId}: ${fields})`);
        else (this.#waiting.get(id ?? 0) ?? opened)(message);
      });
    });
  }

  async ask<T>(nodeId: string, name: string, ...args: unknown[]): Promise<T> {
    const id = ++this.#asked;
    this.#node(nodeId).send({ id, name, args });
    const { value, error } = await new Promise<Message>((resolve) =>
      this.#waiting.set(id, resolve),
    );
    if (error !== undefined) throw new Error(`${name} ${args.join()}: ${error}`);
    return value as T;
  }

  /** Deploys one node: closes it in good order, and starts it again. */
  async restart(nodeId: string): Promise<void> {
    await this.ask(nodeId, "close");
    const ended = once(this.#node(nodeId), "exit");
    this.#node(nodeId).disconnect();
    await ended;
    await this.start(nodeId);
  }

  /** Waits until all nodes vote and agree on the leader. */
  async leader(): Promise<{ leaderNodeId: string; term: number }> {
    let infos: ClusterInfo[] = [];
    const isWhole = async (): Promise<boolean> => {
      infos = await Promise.all(
        [...this.#nodes.keys()].map((id) => this.ask<ClusterInfo>(id, "info")),
      );
      return infos.every(
        ({ members, leaderNodeId }) =>
          members.filter((one) => one.role === "voter" && one.isConnected).length ===
            infos.length &&
          leaderNodeId !== null &&
          leaderNodeId === infos[0]?.leaderNodeId,
      );
    };
    await expect.poll(isWhole, EVENTUALLY).toBe(true);
    return { leaderNodeId: infos[0]?.leaderNodeId ?? "", term: infos[0]?.term ?? 0 };
  }

  /** True while the latest call of a step is in a process that is running. */
  isRunning(step: string): boolean {
    return this.calls.get(step)?.at(-1)?.connected === true;
  }

  /** As a laptop that sleeps for ten minutes. */
  sleepAndWake(): void {
    for (const node of this.#nodes.values()) node.kill("SIGSTOP");
    this.#setClocks(600_000);
    for (const node of this.#nodes.values()) node.kill("SIGCONT");
  }

  /** Lets the steps that poll come to their end. */
  finish(): void {
    writeFileSync(join(this.#directory, "done"), "");
  }

  #setClocks(aheadMs: number): void {
    writeFileSync(join(this.#directory, "next"), `${aheadMs}`);
    renameSync(join(this.#directory, "next"), join(this.#directory, "clock"));
  }

  #node(nodeId: string): ChildProcess {
    return this.#nodes.get(nodeId) as ChildProcess;
  }
}

const INVOICE = { due: "2030-01-31", cents: 1 };
const IDS = [
  "invoice",
  "importUsers",
  "render",
  "render-next",
  ...POLLERS,
  ...BATCHES.map((number) => `batch-${number}`),
];

async function startPolling(app: Application): Promise<void> {
  for (const id of POLLERS) await app.ask("a", "start", "poller", id);
  await Promise.all(
    BATCHES.map((number) => app.ask("a", "start", "batch", `batch-${number}`, number)),
  );
}

function resultsOf(app: Application): Promise<unknown[]> {
  return Promise.all(IDS.map((id) => app.ask("a", "result", id).catch(String)));
}

let reference: Promise<unknown[]> | undefined;

/** The results with every protection off that can be, and nothing that could set one off. */
async function unprotectedResults(): Promise<unknown[]> {
  const off = { maxResidentRuns: 1_000_000, stallTimeout: "1d" };
  const app = new Application(() => off, "production");
  app.finish();
  await app.start("a");
  await app.ask("a", "start", "invoice", "invoice", INVOICE);
  await app.ask("a", "start", "importUsers", "importUsers", 0);
  for (const id of ["render", "render-next"])
    await app.ask("a", "start", "render", id, { busyMs: 0, nodeId: "a" });
  await startPolling(app);
  return resultsOf(app);
}

const CASES = [
  { nodes: 3, nodeEnv: undefined, isSaturated: false },
  { nodes: 1, nodeEnv: "production", isSaturated: false },
  { nodes: 3, nodeEnv: "production", isSaturated: true },
  { nodes: 1, nodeEnv: undefined, isSaturated: true },
];

test.each(IS_FULL ? CASES : CASES.slice(0, 2))(
  "a healthy application is left alone on $nodes nodes with NODE_ENV $nodeEnv (busy machine: $isSaturated)",
  async ({ nodes, nodeEnv, isSaturated }) => {
    const expected = await (reference ??= unprotectedResults());
    if (isSaturated) Child.evaluate("for (;;);");
    const nodeIds = ["a", "b", "c"].slice(0, nodes);
    const ports = await reservePorts(nodes);
    const initialNodes = nodeIds.map((nodeId, at) => ({
      nodeId,
      address: `127.0.0.1:${ports[at]}`,
    }));
    const optionsOf = (nodeId: string): object => ({
      maxResidentRuns: 20,
      ...(nodes > 1 && {
        listen: { port: ports[nodeIds.indexOf(nodeId)] },
        cluster: { initialNodes },
      }),
    });
    const app = new Application(optionsOf, nodeEnv);
    await Promise.all(nodeIds.map((nodeId) => app.start(nodeId)));
    const run = async (name: string, input: unknown): Promise<void> => {
      await app.ask("a", "start", name, name, input);
      await app.ask("a", "result", name);
    };

    const first = await app.leader();
    app.sleepAndWake();
    await run("invoice", INVOICE);
    expect(await app.leader(), "after a sleep").toEqual(first);

    await run("importUsers", FORM.hashMs);
    const second = await app.leader();
    expect(second.term - first.term, "after hashing").toBeLessThanOrEqual(IS_FULL ? 1 : 0);

    // One step blocks a worker, another waits for it, and an operator moves the leader meanwhile.
    const leader = second.leaderNodeId;
    const [nodeId = leader, successor] = nodeIds.filter((id) => id !== leader);
    await app.ask(leader, "start", "render", "render", { busyMs: FORM.renderMs, nodeId });
    await expect.poll(() => app.isRunning("render render"), EVENTUALLY).toBe(true);
    await app.ask(leader, "start", "render", "render-next", { busyMs: 0, nodeId });
    if (successor !== undefined) await app.ask(leader, "transfer", successor);
    await app.ask(leader, "result", "render-next");
    expect((await app.leader()).leaderNodeId, "after computing").toBe(successor ?? leader);

    await startPolling(app);
    const arePolling = (): boolean => POLLERS.every((id) => app.isRunning(`${id} poll`));
    await expect.poll(() => app.isRunning(`item-${BATCHES.at(-1)} work`), EVENTUALLY).toBe(true);
    for (const count of range(FORM.restarts)) {
      await app.restart(nodeIds[count % nodes] ?? "");
      await app.leader();
      for (const id of POLLERS) {
        const { pendingOperations } = await app.ask<RunDescription>("a", "describe", id);
        expect(pendingOperations.map(({ waitingFor }) => waitingFor)).not.toContain("isolation");
      }
      await expect.poll(arePolling, EVENTUALLY).toBe(true);
    }
    const last = await app.leader();
    app.finish();

    expect(await resultsOf(app)).toEqual(expected);
    expect(await app.ask("a", "needingLook")).toBe(0);
    expect(await app.leader(), "after the last deployment").toEqual(last);
    const retries = (step: string): number =>
      step.endsWith("post") ? 4 : Number(step.endsWith("poll"));
    const repeated = [...app.calls].filter(([step, callers]) => {
      // A process that is gone was closed by this test, which interrupted its one call of the step.
      const interrupted = new Set(callers.slice(0, -1).filter(({ connected }) => !connected));
      const isLong = /poll|wait|work/.test(step);
      return callers.length > 1 + retries(step) + (isLong ? interrupted.size : 0);
    });
    expect(repeated.map(([step]) => step)).toEqual([]);
    const known = Object.keys(WARNINGS);
    expect(app.warnings.filter((line) => !known.some((start) => line.startsWith(start)))).toEqual(
      [],
    );
  },
);
