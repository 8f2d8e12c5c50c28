/**
 * Nodes on virtual time that drain an inbox in a real PostgreSQL, faults for their statements, and
 * the check of what the runs received.
 */
import { expect, onTestFinished } from "vitest";
import { z } from "zod";
import { defineWorkflow, signal, type WorkflowRuntime } from "../../../src/index.ts";
import { DEDUPE_WINDOW_MS } from "../../../src/model/base/limits.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { PostgresNodes, type Statement } from "../../support/nodes/postgres-nodes.ts";
import { range } from "../../support/suite.ts";
import { type Kind, type Point, STATEMENTS } from "./inbox-points.ts";

/** Interval of the retention scan. */
const SCAN_MS = 60_000;
/**
 * Longer than the longest backoff of a row, and shorter than the interval of the search that makes
 * up for a missed wake.
 */
const PATIENCE_MS = 40_000;

async function receive(ctx): Promise<void> {
  for (;;) {
    const item = await ctx.waitForSignal("item");
    if (item === "end") return;
    if (item === "continue") return ctx.continueAsNew();
  }
}

export const list = defineWorkflow({ name: "list", version: 1 }, receive);
/** Refuses all rows. */
export const strictList = defineWorkflow(
  { name: "list", version: 1, input: z.number(), signals: { item: signal(z.number()) } },
  receive,
);
/** No node has it at first. */
export const late = defineWorkflow({ name: "late", version: 1 }, receive);
/** Registered late too, for a start that replaces a run of `list`. */
export const nextList = defineWorkflow({ name: "list", version: 2 }, receive);
/** Cleans up after a cancel until it gets the signal "tidied". */
const untidy = defineWorkflow({ name: "untidy", version: 1 }, async (ctx) => {
  try {
    await receive(ctx);
  } finally {
    await ctx.scope("tidy", (scoped) => scoped.waitForSignal("tidied"), { shield: true });
  }
});
const brief = defineWorkflow({ name: "brief", version: 1, retention: "1s" }, async () => {});

/** The bodies of rows. A second delivery of any of them would show in a history. */
export const BODIES = {
  start: (input, workflow = "list", version?: number) => ({
    workflow,
    version,
    input,
    ifRunning: "terminateExisting",
    ifClosed: "startNew",
  }),
  signal: (payload) => ({ signal: { name: "item", payload } }),
  signalWithId: (payload) => ({ signal: { name: "item", payload, signalId: payload } }),
  signalWithStart: (payload, workflow = "list") => ({
    workflow,
    ifClosed: "startNew",
    signal: { name: "item", payload },
  }),
};

function isKind({ text, values }: Statement, kind: Kind): boolean {
  const bytes = Buffer.concat(values.filter((one) => one instanceof Uint8Array));
  return STATEMENTS[kind].test(`${text} ${bytes.toString()}`);
}

/** Returns the answer to a statement, or undefined to leave it to the next rule. */
type Rule = (statement: Statement) => Promise<unknown[]> | undefined;

export class InboxWorld {
  readonly cluster: SimulatedCluster;
  readonly nodes: PostgresNodes;
  /** The payloads that each workflow id is to receive. Runs with generated ids are under "". */
  readonly #expected: Record<string, string[]> = {};
  readonly #rules = new Set<Rule>();
  readonly #frozen = new Set<string>();
  readonly #stops: string[] = [];
  #rows = 0;

  constructor({ retention, hasDefaults, ...options } = {}) {
    this.cluster = new SimulatedCluster(
      range(5).map((at) => `n${at}`),
      options,
      {
        nodes: (shared, pump) => new PostgresNodes({ ...shared, hasDefaults }, pump),
        nodeOptions: (_nodeId, own) => ({ ...own, retention: { ...own.retention, ...retention } }),
      },
    );
    this.cluster.events.on("fatal", ({ error }) => this.#stops.push(error.message));
    this.nodes = this.cluster.nodes as PostgresNodes;
    this.nodes.intercept = (statement) =>
      [...this.#rules].reduce((answer, rule) => answer ?? rule(statement), undefined) ??
      statement.execute();
    onTestFinished(() => {
      this.cluster.close();
      return this.nodes.disconnect();
    });
  }

  /** Starts the leader n1. */
  static async open({ workflows = [list], ...options } = {}): Promise<InboxWorld> {
    const world = new InboxWorld(options);
    await world.start("n1", workflows);
    return world;
  }

  get leader(): string | undefined {
    return this.nodes.living.find((id) => !this.#frozen.has(id) && this.nodes.core(id).group.leads);
  }

  async start(nodeId: string, workflows = [list]): Promise<void> {
    const started = this.cluster.start(nodeId, [...workflows, untidy, brief]);
    await Promise.all([
      started,
      this.until(`${nodeId} is open`, () => this.nodes.living.includes(nodeId)),
    ]);
  }

  /** Kills the leader, and starts another node. */
  replaceLeader(nodeId: string, workflows = [list]): Promise<void> {
    this.cluster.kill(this.leader);
    return this.start(nodeId, workflows);
  }

  /** Returns the function that resumes the node. */
  freeze(nodeId: string): () => void {
    const resume = this.nodes.freeze(nodeId);
    this.#frozen.add(nodeId);
    return () => void (this.#frozen.delete(nodeId) && resume());
  }

  /** Makes a call on the leader. */
  async call<T>(call: (runtime: WorkflowRuntime) => Promise<T>): Promise<T> {
    await this.until("a node leads", () => this.leader !== undefined);
    return this.cluster.during(call(this.nodes.node(this.leader)));
  }

  /** Leaves a run that cleans up, and returns the function that ends it. */
  async endingRun(workflowId: string): Promise<() => Promise<void>> {
    await this.call(async (node) =>
      (await node.startWorkflow(untidy, null, { workflowId })).cancel(),
    );
    return () => this.call((node) => node.getRun(workflowId).signal("tidied"));
  }

  /** Commits a row that is to have no effect. */
  async insert(workflowId: string, body: object): Promise<void> {
    const text = "insert into raftwork.inbox (workflow_id, body) values (nullif($1, ''), $2)";
    await this.nodes.query(text, [workflowId, body]);
  }

  /** Commits rows that are to be delivered. No time passes. */
  async write(
    workflowId: string,
    kinds: (keyof typeof BODIES)[],
    workflow?: string,
    version?: number,
  ): Promise<void> {
    for (const kind of kinds) {
      const payload = `row-${String((this.#rows += 1)).padStart(4, "0")}`;
      (this.#expected[workflowId] ??= []).push(payload);
      await this.insert(workflowId, BODIES[kind](payload, workflow, version));
    }
  }

  /** Adds a rule, and returns the function that removes it. */
  addRule(rule: Rule): () => void {
    this.#rules.add(rule);
    return () => void this.#rules.delete(rule);
  }

  /** Fails all statements of a kind, until the returned function is called. */
  fail(kind: Kind): () => void {
    return this.addRule((one) =>
      isKind(one, kind) ? Promise.reject(new Error("lock timeout")) : undefined,
    );
  }

  /**
   * Advances time until a node reaches a point. Holds that statement or its answer, until the
   * returned function is called.
   */
  async holdAt({ when, kind }: Point, onReached = (_nodeId: string) => {}): Promise<() => void> {
    let release: (() => void) | undefined;
    const hold = async ({ execute, nodeId }: Statement) => {
      remove();
      const rows = when === "after" ? await execute() : null;
      onReached(nodeId);
      await new Promise<void>((resolve) => (release = resolve));
      return rows ?? execute();
    };
    const remove = this.addRule((one) => (isKind(one, kind) ? hold(one) : undefined));
    await this.until(`a node is ${when} ${kind}`, () => release !== undefined);
    return release;
  }

  /** Advances time without skipping heartbeats. */
  async run(durationMs: number): Promise<void> {
    for (let ms = 0; ms < durationMs; ms += 50) await this.cluster.pump.sleep(50);
  }

  /** Skips time, and runs the timers that have become due. No lease ends by it. */
  async jump(durationMs: number): Promise<void> {
    this.cluster.clock.pass(durationMs);
    await this.run(50);
  }

  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    for (let ms = 0; ms < PATIENCE_MS && !(await holds()); ms += 50) await this.run(50);
    expect(this.#stops).toEqual([]);
    expect(await holds(), what).toBe(true);
  }

  /**
   * Lets the leader forget all request ids that it may. That takes a later entry, a scan that sees
   * it, and a window after that scan.
   */
  async outlastRequestIds(): Promise<void> {
    await this.run(50);
    await this.call((node) => node.runWorkflow(brief));
    for (const ms of [SCAN_MS, DEDUPE_WINDOW_MS, SCAN_MS]) await this.jump(ms);
  }

  /** Returns the rows of the table as "workflowId status code". */
  async left(): Promise<string[]> {
    const rows = await this.nodes.query(
      "select concat_ws(' ', workflow_id, status, error ->> 'code') as line from raftwork.inbox order by id",
    );
    return rows.map(({ line }) => line);
  }

  untilLeft(...rows: string[]): Promise<void> {
    return this.until(
      `the table has [${rows.join()}]`,
      async () => (await this.left()).join() === rows.join(),
    );
  }

  /** Returns the payloads of rows in the histories of each workflow id. */
  async received(): Promise<Record<string, string[]>> {
    const { runs } = await this.call((node) => node.listRuns({}, { limit: 1000 }));
    const { reader, applyLoop } = this.nodes.core(this.leader).group.callContext.parts;
    const received = {};
    for (const { workflowId, runNumber } of runs.toSorted((a, b) => a.runNumber - b.runNumber)) {
      const run = applyLoop.machine.findRun(workflowId, runNumber);
      for (const seq of range(run.historyLength, 0)) {
        const { type, input, payload } = reader.history.eventAt(run, seq).command;
        const bytes = { RunStart: input, Signal: payload }[type] ?? [];
        const [found] = /row-\d{4}/.exec(Buffer.from(bytes).toString()) ?? [];
        if (found) (received[workflowId in this.#expected ? workflowId : ""] ??= []).push(found);
      }
    }
    received[""]?.sort();
    return received;
  }

  /**
   * Checks that each written row has had its effect once and in order, and that only the rows
   * `refused` are left.
   */
  async expectDelivered(...refused: string[]): Promise<void> {
    await this.until("no row waits", async () =>
      (await this.left()).every((row) => row.includes("refused")),
    );
    expect(await this.left()).toEqual(refused);
    expect(await this.received()).toEqual(this.#expected);
  }

  /** Checks that a new request id expires, so that its repeat no longer gets the first answer. */
  async expectRetentionToContinue(): Promise<void> {
    const requestId = new Uint8Array(16).fill(this.#rows);
    const start = () =>
      this.call((node) => node.forRequest(requestId, "probe").startWorkflow(list));
    await start();
    // The leader must read the marks again, although some of its statements may fail.
    await this.jump(SCAN_MS);
    await this.run(1000);
    await this.outlastRequestIds();
    expect((await start()).started).toBe(false);
  }
}
