/**
 * ChangeFeed says which runs have changed, five times a second at most, as server-sent events. A
 * node can set 80,000 checkpoints a second, so what happened is not told: readers ask again for
 * what they show.
 */
import type { RunWatcher } from "../workflow/calls/run-waits.ts";
import type { ChangesEvent } from "./answers.ts";
import type { ServedNode } from "./served-node.ts";
import { HEARTBEAT_MS, STREAMING_HEADERS } from "./streaming.ts";

/** Time between two events, in ms. */
const PERIOD_MS = 200;
/** Runs that one event names. */
const RUNS_MAX = 100;
/** A reader that is behind by so many bytes is cut off, and comes back. */
const BEHIND_BYTES_MAX = 256 * 1024;

interface Reader {
  /** The one run of which it wants to hear; null for all. */
  readonly workflowId: string | null;
  readonly controller: ReadableStreamDefaultController<Uint8Array>;
  readonly end: () => void;
  /** When something was written to it last. */
  toldAt: number;
}

/** The feed of one server. It watches the node only while somebody reads. */
export class ChangeFeed {
  readonly #node: ServedNode;
  readonly #readers = new Set<Reader>();
  readonly #encoder = new TextEncoder();
  #runs = new Set<string>();
  #hasMore = false;
  #hasClusterChange = false;
  #stopWatching: (() => void) | null = null;
  #isClosed = false;

  constructor(node: ServedNode) {
    this.#node = node;
  }

  /** A stream for one reader; it ends when `signal` is aborted. */
  open(workflowId: string | null, signal: AbortSignal): Response {
    let reader: Reader | null = null;
    const leave = (): void => {
      if (reader !== null) this.#leave(reader);
    };
    const stream = new ReadableStream<Uint8Array>(
      {
        start: (controller) => {
          reader = {
            workflowId,
            controller,
            end: () => {
              controller.close();
            },
            toldAt: 0,
          };
          this.#enter(reader);
        },
        cancel: leave,
      },
      new ByteLengthQueuingStrategy({ highWaterMark: BEHIND_BYTES_MAX }),
    );
    signal.addEventListener("abort", leave, { once: true });
    const headers = { "content-type": "text/event-stream", ...STREAMING_HEADERS };
    return new Response(stream, { headers });
  }

  /** Ends all streams. */
  close(): void {
    this.#isClosed = true;
    for (const reader of this.#readers) {
      this.#leave(reader);
      reader.end();
    }
  }

  #enter(reader: Reader): void {
    if (this.#isClosed) {
      reader.end();
      return;
    }
    this.#readers.add(reader);
    this.#stopWatching ??= this.#watch();
    this.#send(reader, { runs: [], more: true, cluster: true });
  }

  #leave(reader: Reader): void {
    this.#readers.delete(reader);
    if (this.#readers.size > 0) return;
    this.#stopWatching?.();
    this.#stopWatching = null;
  }

  #watch(): () => void {
    const { group, events } = this.#node.core;
    const changed = ({ workflowId }: { readonly workflowId: string }): void => {
      if (this.#runs.size < RUNS_MAX) this.#runs.add(workflowId);
      else if (!this.#runs.has(workflowId)) this.#hasMore = true;
    };
    const watcher: RunWatcher = {
      runStarted: changed,
      eventAppended: changed,
      runBlocked: changed,
      runEnded: ({ run }) => {
        changed(run);
      },
    };
    const clusterChanged = (): void => {
      this.#hasClusterChange = true;
    };
    const undo = [
      group.watchers.add(watcher),
      events.on("leaderChanged", clusterChanged),
      events.on("nodeJoined", clusterChanged),
      events.on("nodeLeft", clusterChanged),
      events.on("eventsMissed", () => {
        this.#hasMore = true;
      }),
    ];
    const timer = setInterval(() => {
      this.#tell();
    }, PERIOD_MS);
    timer.unref();
    return () => {
      clearInterval(timer);
      for (const one of undo) one();
    };
  }

  #tell(): void {
    const runs = [...this.#runs];
    const change = { runs, more: this.#hasMore, cluster: this.#hasClusterChange };
    this.#runs = new Set();
    this.#hasMore = false;
    this.#hasClusterChange = false;
    for (const reader of this.#readers) {
      const { workflowId, toldAt } = reader;
      const own = workflowId === null ? runs : runs.filter((id) => id === workflowId);
      if (own.length > 0 || change.more || change.cluster) {
        this.#send(reader, { ...change, runs: own });
      } else if (Date.now() - toldAt >= HEARTBEAT_MS) this.#write(reader, ":\n\n");
    }
  }

  #send(reader: Reader, change: Omit<ChangesEvent, "asOf">): void {
    const event: ChangesEvent = { asOf: this.#node.asOf(), ...change };
    this.#write(reader, `event: changes\ndata: ${JSON.stringify(event)}\n\n`);
  }

  #write(reader: Reader, text: string): void {
    const { controller } = reader;
    reader.toldAt = Date.now();
    if ((controller.desiredSize ?? 0) > 0) {
      controller.enqueue(this.#encoder.encode(text));
      return;
    }
    this.#leave(reader);
    reader.end();
  }
}
