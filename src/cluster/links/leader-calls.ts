/**
 * Calls to other nodes: client calls forwarded to the leader, and step messages between the leader
 * and its workers.
 */

import type { Forwarded, LeaderLink } from "../../engine/calls/base/leader-link.ts";
import type { StepLinkAnswer, StepMethod } from "../../engine/leader/placement/step-link.ts";
import { PeerMismatchError, RemoteCallError } from "../../errors/index.ts";
import type { Transport } from "../../replication/transport/base/transport.ts";
import type { Logger } from "../../util/base/logger.ts";
import { ONLY_GROUP } from "../form.ts";
import { decodeForwarded, encodeGroupCall, METHODS } from "./messages.ts";

/** A call to forward, with its dependencies. */
interface LeaderCall {
  readonly transport: Pick<Transport, "call">;
  readonly logger: Logger;
  /** The encoded command. */
  readonly command: Uint8Array;
  readonly abortSignal: AbortSignal;
}

/** Returns a link that forwards calls and queries to other nodes. */
export function linkToLeaders(
  options: Pick<LeaderCall, "transport" | "logger">,
  nodeIdOf: (replicaId: number) => string | null,
): LeaderLink {
  return {
    forward: async (leaderReplicaId, command, abortSignal) => {
      const nodeId = nodeIdOf(leaderReplicaId);
      if (nodeId === null) return { type: "refused" };
      return forwardTo(nodeId, { ...options, command, abortSignal });
    },
    query: (nodeId, payload, timeoutMs) =>
      options.transport.call(nodeId, METHODS.ask, { payload, timeoutMs }),
  };
}

/** Forwards a call to the leader and returns its outcome. Never rejects. */
export async function forwardTo(nodeId: string, options: LeaderCall): Promise<Forwarded> {
  const { transport, logger, command, abortSignal } = options;
  try {
    const payload = encodeGroupCall({ group: ONLY_GROUP, command });
    const call = { payload, abortSignal, timeoutMs: Infinity };
    return decodeForwarded(await transport.call(nodeId, METHODS.call, call));
  } catch (error) {
    logger.debug({ nodeId, err: error }, "no response from the leader to a forwarded call");
    return isUndelivered(error) ? { type: "refused" } : { type: "unknown" };
  }
}

/**
 * Returns true if the remote node cannot have started the call: it was not reached, is not the
 * intended node, is overloaded, or is starting. A node that has its identity but is still loading
 * its state does not know the method yet.
 */
export function isUndelivered(error: unknown): boolean {
  if (error instanceof PeerMismatchError) return true;
  if (error instanceof RemoteCallError) {
    return error.reason === "overloaded" || error.reason === "unknownMethod";
  }
  return (
    typeof error === "object" &&
    error !== null &&
    "maybeDelivered" in error &&
    error.maybeDelivered === false
  );
}

/** Timeout of a step message, in ms. The sender then retries. */
const STEP_MESSAGE_TIMEOUT_MS = 2000;
/**
 * A large message gets time for this rate too. It would otherwise be resent without end on a slow
 * link.
 */
const STEP_MESSAGE_BYTES_PER_MS = 1000;

/** Sends a step message to a node and returns the outcome. Never rejects. */
export async function sendStepRequest(
  nodeId: string,
  message: { readonly method: StepMethod; readonly payload: Uint8Array },
  { transport, logger }: Pick<LeaderCall, "transport" | "logger">,
): Promise<StepLinkAnswer> {
  const { method, payload } = message;
  try {
    const travelMs = Math.floor(payload.length / STEP_MESSAGE_BYTES_PER_MS);
    const call = { payload, timeoutMs: STEP_MESSAGE_TIMEOUT_MS + travelMs };
    return { type: "answered", payload: await transport.call(nodeId, METHODS[method], call) };
  } catch (error) {
    logger.debug({ nodeId, method, err: error }, "no response to a step message");
    return { type: isUndelivered(error) ? "unreached" : "unclear" };
  }
}
