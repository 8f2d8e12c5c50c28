/** The channel between a leader and the workers that run steps for it. */
import type { Members } from "../../../model/commands/members.ts";
import type { PublishedWorkflow } from "../../../model/commands/published.ts";
import {
  decodeAssignmentsAnswer,
  encodeAssignmentsAnswer,
} from "../../../model/commands/step-messages.ts";

/** Request types: `steps` goes from a leader to a worker, `stepReports` the other way. */
export type StepMethod = "steps" | "stepReports";

/** The outcome of a request. The failures differ in whether the other node may have acted on it. */
export type StepLinkAnswer =
  | { readonly type: "answered"; readonly payload: Uint8Array }
  /** The request was certainly not delivered, so its steps can safely go to another worker. */
  | { readonly type: "unreached" }
  /** The request may have been handled, or may still be. */
  | { readonly type: "unclear" };

/**
 * Rewrites a worker's answer to say that it is draining, so that the leader assigns it no more
 * steps. Used for a worker that cannot follow the log, which would accept steps and never start
 * them.
 */
export function asDraining(answer: StepLinkAnswer): StepLinkAnswer {
  if (answer.type !== "answered") return answer;
  try {
    const draining = { ...decodeAssignmentsAnswer(answer.payload), isDraining: true };
    return { type: "answered", payload: encodeAssignmentsAnswer(draining) };
  } catch {
    // A malformed answer is passed on unchanged, because `RemoteWorker` decodes it again and logs
    // the error.
    return answer;
  }
}

/** The sending side of the channel. `StepEndpoint` is the receiving side. */
export interface StepLink {
  /**
   * Sends a request to a replica's node and resolves with the outcome within 2 s, and 1 s more for
   * each MB. Never rejects.
   */
  request(replicaId: number, method: StepMethod, payload: Uint8Array): Promise<StepLinkAnswer>;
}

/** Handles step requests from other nodes. */
export interface StepEndpoint {
  /**
   * On a worker: takes the attempts that a leader assigns, and returns the worker's status.
   * @throws {MalformedBytesError}
   */
  assigned(payload: Uint8Array): Promise<Uint8Array>;
  /**
   * On the leader: takes a worker's results and heartbeats, and returns the response.
   * @throws {MalformedBytesError}
   */
  reported(payload: Uint8Array): Promise<Uint8Array>;
  /**
   * Called when a node is gone or has been unresponsive for too long, so that the leader stops
   * waiting for its attempts.
   */
  nodeLost(replicaId: number): void;
}

/** Dependencies that a group needs to run steps on any node. */
export interface StepDependencies {
  readonly link: StepLink;
  /**
   * Random bytes that identify this process. A leader sees from a change that the worker has
   * restarted and lost its attempts.
   */
  readonly bootId: Uint8Array;
  readonly members: () => Members;
  /** Returns the nodes of which a commit needs a majority; none if the log is in a database. */
  readonly voters: () => readonly { readonly nodeId: string; readonly isConnected: boolean }[];
  /** Returns the workflows that a member has published. */
  readonly workflowsOf: (nodeId: string) => readonly PublishedWorkflow[];
  /** The leader's replica id, so this node's while it leads; 0 if no leader is known. */
  readonly replicaId: () => number;
  /** True if this node leads, as that replica. */
  readonly isItself: (replicaId: number) => boolean;
  readonly appliedIndex: () => number;
  /** Resolves when all entries through an index are applied here. */
  readonly appliedThrough: (index: number) => Promise<void>;
}

/**
 * Wraps a link so that a node can also reach itself, without the network. A new leader may have to
 * wait for an attempt that it runs for the previous leader.
 */
export function linkWithItself(
  link: StepLink,
  isItself: (replicaId: number) => boolean,
  endpoint: () => Pick<StepEndpoint, "assigned" | "reported">,
): StepLink {
  return {
    request: async (replicaId, method, payload) => {
      if (!isItself(replicaId)) return link.request(replicaId, method, payload);
      const own = endpoint();
      const answer = method === "steps" ? own.assigned(payload) : own.reported(payload);
      return { type: "answered", payload: await answer };
    },
  };
}
