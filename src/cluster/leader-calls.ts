/** Calls of this node's users on their way to the leader on another node. */
import { PeerMismatchError, RemoteCallError } from "../errors/index.ts";
import type { Transport } from "../transport/transport.ts";
import type { Logger } from "../util/logger.ts";
import type { Forwarded, LeaderLink } from "../workflow/calls/leader-link.ts";
import type { StepLinkAnswer, StepMethod } from "../workflow/dispatch/step-link.ts";
import { ONLY_GROUP } from "./form.ts";
import { decodeForwarded, encodeGroupCall, METHODS } from "./messages.ts";

/** A call, and what it goes by. */
interface LeaderCall {
  readonly transport: Transport;
  readonly logger: Logger;
  /** Encoded. */
  readonly command: Uint8Array;
  readonly abortSignal: AbortSignal;
}

/** The way to the nodes of other replicas. */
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
    ask: (nodeId, payload, timeoutMs) =>
      options.transport.call(nodeId, METHODS.ask, { payload, timeoutMs }),
  };
}

/** Carries a call to a node that leads, and tells what became of it. Never rejects. */
export async function forwardTo(nodeId: string, options: LeaderCall): Promise<Forwarded> {
  const { transport, logger, command, abortSignal } = options;
  try {
    const payload = encodeGroupCall({ group: ONLY_GROUP, command });
    const call = { payload, abortSignal, timeoutMs: Infinity };
    return decodeForwarded(await transport.call(nodeId, METHODS.call, call));
  } catch (error) {
    logger.debug({ nodeId, err: error }, "a call did not come back from the leader");
    return isUndelivered(error) ? { type: "refused" } : { type: "unknown" };
  }
}

/**
 * Nobody there has begun it: the node was not reached, is another one than was meant, has no room, or is starting. One that has its
 * identity already and is loading its state does not know the method yet.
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

// Messages about steps on their way between the leader and the nodes that run steps for it.

/** A node that does not answer is asked again after this long, in ms. */
const TIMEOUT_MS = 2000;

/** Gives a message to a node, and tells what became of it. Never rejects. */
export async function askAboutSteps(
  nodeId: string,
  message: { readonly method: StepMethod; readonly payload: Uint8Array },
  { transport, logger }: { readonly transport: Transport; readonly logger: Logger },
): Promise<StepLinkAnswer> {
  const { method, payload } = message;
  try {
    const call = { payload, timeoutMs: TIMEOUT_MS };
    return { type: "answered", payload: await transport.call(nodeId, METHODS[method], call) };
  } catch (error) {
    logger.debug({ nodeId, method, err: error }, "a message about steps was not answered");
    if (error instanceof RemoteCallError && error.reason === "unknownMethod") {
      return { type: "tooOld" };
    }
    return { type: isUndelivered(error) ? "unreached" : "unclear" };
  }
}
