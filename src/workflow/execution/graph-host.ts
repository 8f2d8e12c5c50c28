/**
 * GraphHost gives the interpreter of a graph what is local to this node: settings, and listeners for the events of graph nodes.
 *
 * Invariants: nothing here decides which operations a graph creates. No event is emitted twice in one process, however often the run is
 * replayed, and none for history that this node had before it loaded the run.
 */
import type { GraphNodeEvents } from "../../api/events.ts";
import type { RunExecutor } from "./executor.ts";

type EventName = keyof GraphNodeEvents;

/** The runtime's event hub. */
export interface GraphEventSink {
  has(name: EventName): boolean;
  emit(name: EventName, event: GraphNodeEvents[EventName]): void;
}

/** Returns true if any event of graph nodes has a listener. */
export function hasGraphListener(sink: GraphEventSink): boolean {
  return (
    sink.has("graphNodeStarted") || sink.has("graphNodeCompleted") || sink.has("graphNodeFailed")
  );
}

/** The position of this node in the events of one graph run. It outlives the run's executors. */
export interface GraphEventCursor {
  /** Seq of the last history event whose consequences are not new here. */
  knownThrough: number;
  /** Number of the last graph event that an executor has reached. Every replay numbers them the same. */
  graphEventCount: number;
}

/** The host of one executor's interpreter. */
export class GraphHost {
  readonly #executor: RunExecutor;
  /** Null for a replay that emits nothing. */
  readonly #cursor: GraphEventCursor | null;
  #count = 0;

  constructor(executor: RunExecutor, cursor: GraphEventCursor | null) {
    this.#executor = executor;
    this.#cursor = cursor;
  }

  /** The option `graphNodeConcurrency`; undefined for no limit. */
  get nodeConcurrency(): number | undefined {
    return this.#executor.settings.graphNodeConcurrency;
  }

  get payloadBytesMax(): number {
    return this.#executor.settings.payloadBytesMax;
  }

  /** Counts an event, and returns true if it is new and has a listener. Must be called for every event. */
  countEvent(name: EventName): boolean {
    const cursor = this.#cursor;
    this.#count += 1;
    if (cursor === null || this.#count <= cursor.graphEventCount) return false;
    cursor.graphEventCount = this.#count;
    const { consumedThrough, settings } = this.#executor;
    return consumedThrough > cursor.knownThrough && settings.graphEvents?.has(name) === true;
  }

  emit<K extends EventName>(name: K, event: GraphNodeEvents[K]): void {
    this.#executor.settings.graphEvents?.emit(name, event);
  }
}
