/**
 * Load for a MixedCluster: clients that transfer money between accounts, and the check that no
 * transfer was lost or doubled.
 */
import { appendFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { IS_FULL } from "../../../support/suite.ts";
import { type MixedCluster, NODE_IDS } from "./mixed-cluster.ts";

const ACCOUNTS = ["account-0", "account-1", "account-2", "account-3", "account-4"];
/** Two clients for each node. */
const CLIENTS = [...NODE_IDS, ...NODE_IDS];
/**
 * Transfers that may start between two calls of `progress`. It keeps the accounts' histories short
 * however long a restart takes.
 */
const STAGE_TRANSFERS_MAX = IS_FULL ? 2000 : 60;

export class Transfers {
  /** The longest time in which transfers were open and none completed, in ms. */
  longestPauseMs = 0;
  #activeAt = performance.now();
  readonly #cluster: MixedCluster;
  /** The bookings that each account must have at the end. */
  readonly #expected = new Map<string, string[]>(ACCOUNTS.map((account) => [account, []]));
  /** Completed transfers of each client. */
  readonly #completed = CLIENTS.map(() => 0);
  readonly #clients: Promise<unknown>;
  #started = 0;
  /** No transfer starts beyond this count; unlimited while `progress` waits. */
  #startedMax = STAGE_TRANSFERS_MAX;
  #isStopping = false;

  private constructor(cluster: MixedCluster) {
    this.#cluster = cluster;
    this.#clients = Promise.all(CLIENTS.map((nodeId, client) => this.#runClient(nodeId, client)));
    // `progress` and `stopAndCheck` report a client's error.
    void this.#clients.catch(() => {});
  }

  /** Opens the accounts and starts the clients. */
  static async start(cluster: MixedCluster): Promise<Transfers> {
    for (const account of ACCOUNTS)
      await cluster.callWithRetry("amber", "start", "account", account);
    return new Transfers(cluster);
  }

  /** Waits until every client has completed `count` more transfers. */
  async progress(count: number): Promise<void> {
    const targets = this.#completed.map((completed) => completed + count);
    this.#startedMax = Number.POSITIVE_INFINITY;
    while (targets.some((target, client) => (this.#completed[client] ?? 0) < target)) {
      await Promise.race([this.#clients, delay(10)]);
    }
    this.#startedMax = this.#started + STAGE_TRANSFERS_MAX;
  }

  /** Lets the clients finish, closes the accounts, and checks them on every node. */
  async stopAndCheck(): Promise<void> {
    this.#isStopping = true;
    await this.#clients;
    const cluster = this.#cluster;
    for (const [account, expected] of this.#expected) {
      await cluster.callWithRetry("amber", "run", account, "signal", "book", "close", {
        signalId: "close",
      });
      for (const nodeId of NODE_IDS) {
        const bookings = await cluster.callWithRetry<string[]>(
          nodeId,
          "run",
          account,
          "waitForCompletion",
        );
        expect(bookings.toSorted(), `${account} on ${nodeId}`).toEqual(expected.toSorted());
      }
    }
    // A step in flight at a restart may run again. A debit has completed once its credit starts,
    // and a credit once the client has the result.
    const seen = new Set<string>();
    const repeated = (await cluster.attempts()).filter((line) => {
      seen.add(line);
      if (line.endsWith(" credit")) return seen.has(line.replace("credit", "result"));
      return line.endsWith(" debit") && seen.has(line.replace("debit", "credit"));
    });
    expect(repeated, "completed steps that ran again").toEqual([]);
  }

  async #runClient(nodeId: string, client: number): Promise<void> {
    while (!this.#isStopping) {
      if (this.#started >= this.#startedMax) {
        await delay(10);
        continue;
      }
      const cents = (this.#started += 1);
      const startedAt = performance.now();
      const id = `transfer-${cents}`;
      const from = ACCOUNTS[cents % ACCOUNTS.length] ?? "";
      const to = ACCOUNTS[(cents + 1 + (cents % 3)) % ACCOUNTS.length] ?? "";
      this.#expected.get(from)?.push(`${id} ${-cents}`);
      this.#expected.get(to)?.push(`${id} ${cents}`);
      await this.#cluster.callWithRetry(nodeId, "start", "transfer", id, { from, to, cents });
      // Not started again: an acknowledged run that is lost fails this call.
      expect(await this.#cluster.callWithRetry(nodeId, "run", id, "waitForCompletion")).toBe(cents);
      const pauseMs = performance.now() - Math.max(startedAt, this.#activeAt);
      this.longestPauseMs = Math.max(this.longestPauseMs, pauseMs);
      this.#activeAt = performance.now();
      await appendFile(this.#cluster.executions, `${id} result\n`);
      this.#completed[client] = (this.#completed[client] ?? 0) + 1;
    }
  }
}
