/**
 * The baseline for W1 and W2: a bare engine that runs the same functions with only the unavoidable work of durable execution. Before a
 * function continues, its value is written to LevelDB and to the disk of one of two other processes; all pending values share one synced
 * batch and one frame. There are no elections, log, replay, history or remote steps.
 *
 * The speed of a shared machine varies from minute to minute. So the bare engine's rounds alternate with the node's, and their ratio is
 * more meaningful than either figure.
 */
import { Level } from "level";
import type { FloorPeers } from "./floor-peers.ts";
import { WRITE_BUFFER_BYTES } from "./floor-wire.ts";

interface Waiting {
  readonly key: string;
  readonly value: string;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The context of a bare run's function. */
export interface BareContext {
  step<T>(name: string, run: () => T): Promise<T>;
}

/** A bare engine with its own directory. */
export class BareEngine {
  readonly #db: Level;
  readonly #peers: FloorPeers | null;
  #waiting: Waiting[] = [];
  #isFlushing = false;
  #runs = 0;

  private constructor(db: Level, peers: FloorPeers | null) {
    this.#db = db;
    this.#peers = peers;
  }

  /** Opens the engine, standalone if `peers` is null. Closing the engine closes the peers. */
  static async open(directory: string, peers: FloorPeers | null = null): Promise<BareEngine> {
    const db = new Level(directory, { compression: false, writeBufferSize: WRITE_BUFFER_BYTES });
    await db.open();
    return new BareEngine(db, peers);
  }

  /** Runs a function once, from its start to its durable result. */
  async run<T>(name: string, workflow: (context: BareContext) => Promise<T>): Promise<T> {
    this.#runs += 1;
    const id = this.#runs.toString(16).padStart(14, "0");
    let steps = 0;
    await this.#commit(`${id}/start`, name);
    const result = await workflow({
      step: async (_name, run) => {
        steps += 1;
        const text = JSON.stringify(run());
        await this.#commit(`${id}/${steps}`, text);
        return JSON.parse(text) as never;
      },
    });
    await this.#commit(`${id}/end`, JSON.stringify(result));
    return result;
  }

  async close(): Promise<void> {
    await this.#peers?.close();
    await this.#db.close();
  }

  #commit(key: string, value: string): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ key, value, resolve, reject });
      if (this.#isFlushing) return;
      this.#isFlushing = true;
      setImmediate(() => void this.#flush());
    });
  }

  /** Writes pending values until none are left. */
  async #flush(): Promise<void> {
    while (this.#waiting.length > 0) {
      const taken = this.#waiting;
      this.#waiting = [];
      try {
        await Promise.all([this.#replicate(taken), this.#write(taken)]);
        for (const { resolve } of taken) resolve();
      } catch (error) {
        for (const { reject } of taken) reject(error);
      }
      // Let the runs that just got their results propose again first.
      await new Promise<void>((resolve) => {
        setImmediate(resolve);
      });
    }
    this.#isFlushing = false;
  }

  #write(rows: readonly Waiting[]): Promise<void> {
    let batch = this.#db.batch();
    for (const { key, value } of rows) batch = batch.put(key, value);
    return batch.write({ sync: true });
  }

  async #replicate(rows: readonly Waiting[]): Promise<void> {
    await this.#peers?.replicate(rows.map(({ key, value }) => `${key}=${value}`).join("\n"));
  }
}
