/** What a node tells its listeners of what was applied: each event after the change that it speaks of, on every node. */

import { EventEmitter } from "eventemitter3";
import type { EventSource, RuntimeEvents } from "../api/events.ts";
import { describeValue, optionsObject } from "../api/options.ts";
import { checkedSignal } from "../api/start-request.ts";
import { ONLY_GROUP } from "../cluster/form.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import type { RunEndedEffect } from "../machine/effects.ts";
import { errorOf } from "../model/failure.ts";
import type { Members } from "../model/members.ts";
import type { Logger } from "../util/logger.ts";
import { catchRejection } from "../util/thenable.ts";
import type { GroupListener } from "../workflow/group.ts";
import type { RaftHost } from "./host/raft-host.ts";

/** The events of a node. */
export const EVENT_NAMES: readonly (keyof RuntimeEvents)[] = [
  "workflowStarted",
  "workflowCompleted",
  "workflowFailed",
  "workflowCancelled",
  "workflowTerminated",
  "workflowTimedOut",
  "checkpointSet",
  "stepFailed",
  "workflowPaused",
  "workflowResumed",
  "runBlocked",
  "determinismMismatch",
  "leaderChanged",
  "nodeJoined",
  "nodeLeft",
  "eventsMissed",
  "fatal",
];

const END_EVENTS = [
  "workflowCompleted",
  "workflowFailed",
  "workflowCancelled",
  "workflowTerminated",
  "workflowTimedOut",
] as const;

/** Whom to tell: the listeners, and the host for what it has to know first. */
interface NodeListenerOptions {
  readonly events: EventHub<RuntimeEvents>;
  readonly host: Pick<RaftHost, "membersChanged" | "leaderChanged">;
}

/** The listener of a node's group. What costs something to make is made for somebody who listens. */
export function nodeListener({ events, host }: NodeListenerOptions): GroupListener {
  const tellMembers = memberEvents(events);
  const hasListener = (name: keyof RuntimeEvents): boolean => events.has(name);
  let leader: string | null = null;
  return {
    runStarted: ({ workflowId, runNumber, workflowName }) => {
      events.emit("workflowStarted", { workflowId, runNumber, workflowName });
    },
    checkpointSet: ({ workflowId, runNumber }, key) => {
      if (events.has("checkpointSet")) events.emit("checkpointSet", { workflowId, runNumber, key });
    },
    stepFailed: ({ workflowId, runNumber, workflowName }, { key, failure, retryDelayMs }) => {
      if (!events.has("stepFailed")) return;
      const error = errorOf(failure);
      events.emit("stepFailed", { workflowId, runNumber, workflowName, key, error, retryDelayMs });
    },
    runEnded: (ended, reader) => {
      if (END_EVENTS.some(hasListener)) tellEnd(events, ended, reader.waitMsAtEnd(ended));
    },
    runBlocked: ({ workflowId, runNumber }, error) => {
      events.emit("runBlocked", { workflowId, runNumber, error });
    },
    runPaused: ({ workflowId, runNumber, workflowName }, reason) => {
      events.emit("workflowPaused", { workflowId, runNumber, workflowName, reason });
    },
    runResumed: ({ workflowId, runNumber, workflowName }) => {
      events.emit("workflowResumed", { workflowId, runNumber, workflowName });
    },
    determinismMismatch: ({ workflowId, runNumber }, mismatch) => {
      events.emit("determinismMismatch", { workflowId, runNumber, ...mismatch });
    },
    membersChanged: (members) => {
      host.membersChanged(members);
      tellMembers(members);
    },
    leaderChanged: ({ leaderReplicaId, leaderNodeId, term }) => {
      host.leaderChanged({ leaderReplicaId, term }, () => {
        const previousLeaderNodeId = leader;
        leader = leaderNodeId ?? leader;
        events.emit("leaderChanged", {
          group: ONLY_GROUP,
          leaderNodeId,
          previousLeaderNodeId,
          term,
        });
      });
    },
    eventsMissed: (since) => {
      events.emit("eventsMissed", { since: new Date(since) });
    },
  };
}

function tellEnd(
  events: EventHub<RuntimeEvents>,
  { run, status, event }: RunEndedEffect,
  waitMs: number,
): void {
  const { workflowId, runNumber, workflowName } = run;
  const { command, machineTime } = event;
  const durationMs = Math.max(0, machineTime - run.startedAt);
  const executionMs = durationMs - waitMs;
  const ended = { workflowId, runNumber, workflowName, durationMs, waitMs, executionMs };
  if (status === "completed") events.emit("workflowCompleted", ended);
  if (status === "timedOut") events.emit("workflowTimedOut", ended);
  if (status === "terminated") {
    const reason = command.type === "Terminate" ? command.reason : "";
    events.emit("workflowTerminated", { ...ended, reason });
  }
  if (command.type !== "RunFail") return;
  const isCancelled = status === "cancelled";
  if (!events.has("workflowFailed") && !(isCancelled && events.has("workflowCancelled"))) return;
  const error = errorOf(command.failure);
  if (isCancelled) events.emit("workflowCancelled", { ...ended, error });
  events.emit("workflowFailed", { ...ended, error });
}

/** Tells who joined and who left since it was last called. */
function memberEvents(events: EventHub<RuntimeEvents>): (members: Members) => void {
  let known: ReadonlyMap<string, string> = new Map();
  return ({ members }) => {
    const before = known;
    known = new Map(members.map(({ nodeId, address }) => [nodeId, address]));
    for (const [nodeId, address] of known) {
      if (!before.has(nodeId)) events.emit("nodeJoined", { nodeId, address });
    }
    for (const nodeId of before.keys()) {
      if (!known.has(nodeId)) events.emit("nodeLeft", { nodeId });
    }
  };
}

// EventHub is the EventSource of a runtime over eventemitter3, which stops at the first listener that throws: here
// each listener runs in its own try/catch.

/** Events that are held at most; with more of them, all go to whoever listens already. */
const HELD_MAX = 10_000;

/** Emits events and keeps listeners apart. */
export class EventHub<E extends object> implements EventSource<E> {
  readonly #emitter = new EventEmitter<string>();
  readonly #names: ReadonlySet<string>;
  readonly #logger: Logger;
  /** Events that wait for those who will listen; null when none do. */
  #held: (() => void)[] | null = null;

  /** `names` are the events that there are; listening to another one is an error. */
  constructor(names: readonly (keyof E & string)[], logger: Logger) {
    this.#names = new Set(names);
    this.#logger = logger;
  }

  on<K extends keyof E>(event: K, listener: (event: E[K]) => void): () => void {
    const name = this.#name(event);
    if (typeof listener !== "function") {
      throw new InvalidArgumentError({
        field: `the listener of ${name}`,
        expected: "a function",
        found: typeof listener,
      });
    }
    const failed = (error: unknown): void => {
      this.#logger.error({ event: name, err: error }, "an event listener threw");
    };
    const guarded = (payload: E[K]): void => {
      try {
        catchRejection(listener(payload), failed);
      } catch (error) {
        failed(error);
      }
    };
    this.#emitter.on(name, guarded);
    return () => {
      this.#emitter.off(name, guarded);
    };
  }

  once<K extends keyof E>(
    event: K,
    options?: { abortSignal?: AbortSignal | undefined },
  ): Promise<E[K]> {
    return new Promise<E[K]>((resolve, reject) => {
      const given = optionsObject("events.once", options, { known: ["abortSignal"] });
      const abortSignal = checkedSignal("events.once.abortSignal", given.abortSignal);
      const aborted = (): void => {
        remove();
        reject(abortSignal?.reason as Error);
      };
      const remove = this.on(event, (payload) => {
        remove();
        abortSignal?.removeEventListener("abort", aborted);
        resolve(payload);
      });
      if (abortSignal?.aborted === true) aborted();
      else abortSignal?.addEventListener("abort", aborted);
    });
  }

  /** True when somebody listens: an event that costs something to make need not be made otherwise. */
  has(event: keyof E & string): boolean {
    return this.#held !== null || this.#emitter.listenerCount(event) > 0;
  }

  /** Tells all listeners. */
  emit<K extends keyof E & string>(event: K, payload: E[K]): void {
    if (this.#held === null) {
      this.#emitter.emit(event, payload);
      return;
    }
    this.#held.push(() => this.#emitter.emit(event, payload));
    if (this.#held.length >= HELD_MAX) this.release();
  }

  /** Tells nobody until {@link release}: those who care cannot listen yet. */
  hold(): void {
    this.#held ??= [];
  }

  /** Tells what was held, in order, and all that comes from now on. Idempotent. */
  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const emit of held) emit();
  }

  #name(event: keyof E): string {
    const name: unknown = event;
    if (typeof name === "string" && this.#names.has(name)) return name;
    throw new InvalidArgumentError({
      field: "the event's name",
      expected: `one of ${[...this.#names].join(", ")}`,
      found: describeValue(name),
    });
  }
}
