/**
 * A day of deployments: the containers of shop.mjs, with default options, are replaced under load.
 * The ledger says what that did.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { ClusterInfo } from "../../../../src/api/descriptions/cluster.ts";
import { reservePort } from "../../../support/processes/ports.ts";
import { HANG_MS } from "../../../support/waiting.ts";

const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));
const ORDER_EFFECTS = ["order", "charge", "mail"];
const EFFECTS = new Set([...ORDER_EFFECTS, "payout", "pdf", "tick", "message", "refund"]);

interface Line {
  readonly what: string;
  readonly id: string;
  readonly at: number;
  readonly name?: string;
  readonly blockedMs?: number;
}

interface Settings {
  readonly role: "web" | "worker" | "script";
  /** Release 2 adds the workflow `refund`, and release 3 its second version. */
  readonly release: number;
  /** The directory of the package. */
  readonly tree: string;
  readonly nodeId: string;
  readonly port: number;
}

/** What a day has done. */
export interface Verdict {
  readonly harm: Record<"failedStarts" | "failedRuns" | "missing" | "repeated", unknown[]>;
  readonly effects: number;
  /**
   * The longest time in which no step of an order started, less the time that a PDF blocked its
   * node.
   */
  readonly pauseMs: number;
}

class Container {
  readonly settings: Settings;
  readonly opened: Promise<unknown>;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #answers: ((answer: { value?: unknown; error?: string }) => void)[] = [];

  constructor(settings: Settings, more: object, directory: string) {
    this.settings = settings;
    const argument = JSON.stringify({ ...settings, ...more });
    // The test runner asks for an inline Raft host, which is not the default and does not survive a
    // blocking step.
    const env = {
      ...process.env,
      TMPDIR: directory,
      NODE_ENV: "production",
      RAFTWORK_RAFT_HOST: "",
    };
    this.#child = fork(new URL("shop.mjs", import.meta.url), [argument], { env, execArgv: [] });
    this.#child.on("message", ({ id, ...answer }: { id: number }) => this.#answers[id]?.(answer));
    this.#exited = once(this.#child, "exit");
    this.opened = this.#answer();
  }

  call<T>(method: string, argument?: unknown): Promise<T> {
    this.#child.send({ id: this.#answers.length, method, argument });
    return this.#answer();
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#exited;
  }

  #answer<T>(): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#answers.push(({ value, error }) =>
        error ? reject(new Error(error)) : resolve(value as T),
      );
      void this.#exited.then(() => reject(new Error(`${this.settings.nodeId} has exited`)));
    });
  }
}

/** The containers of one shop. */
export class Day implements AsyncDisposable {
  readonly #url: string | undefined;
  readonly #schema = `day_${process.pid}_${Date.now()}`;
  readonly #directory = mkdtempSync(join(tmpdir(), "raftwork-"));
  /** Set `LEDGER` to keep the file. */
  readonly #ledger = process.env["LEDGER"] ?? join(this.#directory, "ledger");
  readonly #containers = new Set<Container>();
  #tree = ROOT;
  #count = 0;

  /** Without a URL, the log is embedded. */
  constructor(url?: string) {
    this.#url = url;
    writeFileSync(this.#ledger, "");
  }

  /** Lives through the whole day. */
  async deployments(): Promise<Verdict> {
    await this.#open();
    await this.#render();
    await this.#overlapping(1);
    await this.#script();
    await this.#rolling(2);
    await this.#canary();
    // This deployment starts while a node is blocked.
    await this.#web.call("start", "pdf");
    await this.#rolling(2);
    await this.#overlapping(2);
    return this.#verdict();
  }

  /** Starts with the package in `tree`, and replaces it with this one in a rolling deployment. */
  async upgrade(tree: string): Promise<Verdict> {
    this.#tree = tree;
    await this.#open();
    this.#tree = ROOT;
    const old = this.#withRole("worker");
    // As the upgrade guide asks: a start on the old web process tries only the workers that it knew
    // when it began.
    if (this.#url) await this.#add("worker", 1);
    await this.#rolling(1, old);
    await this.#render();
    return this.#verdict();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#containers].map((container) => container.kill()));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** The web process starts first, so it leads. */
  async #open(): Promise<void> {
    const first = await this.#add("web", 1);
    if (!this.#url) {
      // It admits no member until it has `join` itself.
      await this.#stop(first, false);
      await this.#add("web", 1, first.settings);
    }
    await Promise.all([this.#add("worker", 1), this.#add("worker", 1)]);
    await this.#until(() => this.#lines("message").length > 0);
    await this.#web.call("serve");
    await this.#progress();
  }

  /** All new containers start, and then all old ones stop at once. */
  async #overlapping(release: number): Promise<void> {
    const old = [...this.#containers];
    await Promise.all(old.map(({ settings }) => this.#add(settings.role, release)));
    await this.#web.call("serve");
    await Promise.all(old.map((container) => this.#stop(container, true)));
    await this.#progress();
  }

  /**
   * Each worker stops before its replacement starts. The web process is last, because it needs
   * their new workflow.
   */
  async #rolling(release: number, workers = this.#withRole("worker")): Promise<void> {
    for (const worker of workers) {
      await this.#stop(worker, false);
      await this.#add("worker", release, this.#url ? undefined : worker.settings);
    }
    const web = this.#web;
    await (await this.#add("web", release)).call("serve");
    await this.#stop(web, true);
    await this.#progress();
  }

  async #render(): Promise<void> {
    const before = this.#lines("pdf").length;
    await this.#web.call("start", "pdf");
    await this.#until(() => this.#lines("pdf").length > before);
    await this.#progress();
  }

  async #script(): Promise<void> {
    const script = await this.#add("script", 1);
    await script.call("start", "order");
    await this.#stop(script, true);
  }

  async #canary(): Promise<void> {
    const canary = await this.#add("worker", 3);
    await this.#progress();
    await canary.kill();
    this.#containers.delete(canary);
    await this.#progress();
    // Otherwise it would count as a voter, and the next stop would cost the majority.
    if (!this.#url) await this.#web.call("remove", canary.settings.nodeId);
  }

  async #add(role: Settings["role"], release: number, previous?: Settings): Promise<Container> {
    const peers = [...this.#containers].map(({ settings }) => `127.0.0.1:${settings.port}`);
    const nodeId = previous?.nodeId ?? `${role}${(this.#count += 1)}`;
    const port = previous?.port ?? (await reservePort());
    if (previous !== undefined) peers.push(`127.0.0.1:${port}`);
    const embedded = {
      dataDir: join(this.#directory, nodeId),
      listen: { host: "127.0.0.1", port },
      cluster: peers.length > 0 ? { join: peers } : undefined,
    };
    const container = new Container(
      { role, release, nodeId, port, tree: this.#tree },
      {
        url: this.#url,
        schema: this.#schema,
        ledger: this.#ledger,
        options: { nodeId, ...(!this.#url && embedded) },
      },
      this.#directory,
    );
    this.#containers.add(container);
    await container.opened;
    await this.#until(async () => {
      const { members } = await container.call<ClusterInfo>("info");
      return members.some((member) => member.nodeId === nodeId && member.role === "voter");
    });
    return container;
  }

  async #stop(container: Container, isForGood: boolean): Promise<void> {
    await container.call("stop", isForGood);
    await container.kill();
    this.#containers.delete(container);
  }

  #withRole(role: Settings["role"]): Container[] {
    return [...this.#containers].filter(({ settings }) => settings.role === role);
  }

  /** The newest web process. */
  get #web(): Container {
    return this.#withRole("web").at(-1) as Container;
  }

  /** Resolves when orders and the schedule have moved on. */
  async #progress(): Promise<void> {
    const [mails, ticks] = [this.#lines("mail").length, this.#lines("tick").length];
    await this.#until(
      () => this.#lines("mail").length > mails + 30 && this.#lines("tick").length > ticks + 1,
    );
  }

  async #until(isDone: () => boolean | Promise<boolean>): Promise<void> {
    const deadline = Date.now() + HANG_MS;
    while (!(await isDone())) {
      if (Date.now() > deadline) throw new Error(`Timed out waiting for ${isDone.toString()}`);
      await delay(200);
    }
  }

  #lines(...kinds: string[]): Line[] {
    const texts = readFileSync(this.#ledger, "utf8").split("\n").slice(0, -1);
    return texts.map((text) => JSON.parse(text) as Line).filter(({ what }) => kinds.includes(what));
  }

  async #verdict(): Promise<Verdict> {
    await this.#web.call("stopServing");
    const started = this.#lines("started");
    const ids = new Set(started.map(({ id }) => id));
    await this.#until(async () => {
      const running = await this.#web.call<{ workflowId: string }[]>("runs", "running");
      return running.every(({ workflowId }) => !ids.has(workflowId));
    });
    const effects = this.#lines(...EFFECTS).map(({ what, id }) => `${what} of ${id}`);
    const expected = started.flatMap(({ name, id }) =>
      (name === "order" ? ORDER_EFFECTS : [name]).map((what) => `${what} of ${id}`),
    );
    const harm = {
      failedStarts: this.#lines("failed"),
      failedRuns: await this.#web.call<unknown[]>("runs", "failed"),
      missing: expected.filter((effect) => !effects.includes(effect)),
      repeated: effects.filter((effect, at) => effects.indexOf(effect) !== at),
    };
    return { harm, effects: effects.length, pauseMs: this.#pauseMs() };
  }

  #pauseMs(): number {
    let [longest, last] = [0, 0];
    for (const { at, blockedMs = 0 } of this.#lines(...ORDER_EFFECTS, "pdf")) {
      if (last > 0) longest = Math.max(longest, at - last);
      last = Math.max(last, at + blockedMs);
    }
    return longest;
  }
}
