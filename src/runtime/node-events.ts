/** What a node tells its listeners of what was applied: each event after the change that it speaks of, on every node. */
import type { RuntimeEvents } from "../api/events.ts";
import { ONLY_GROUP } from "../cluster/form.ts";
import type { RunEndedEffect } from "../machine/effects.ts";
import { errorOf } from "../model/failure.ts";
import type { Members } from "../model/members.ts";
import type { GroupListener } from "../workflow/group.ts";
import type { EventHub } from "./event-hub.ts";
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
export interface NodeListenerOptions {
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
