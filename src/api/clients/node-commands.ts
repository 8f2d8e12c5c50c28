/** Commands that a program broadcasts to all nodes of its cluster, and their outcomes. */
import type { Duration } from "../../util/text/duration.ts";
import type { StepContext } from "../workflows/context.ts";
import type { CallOptions } from "./run.ts";

/** The context of a command handler: that of a step, and the sender. */
export interface CommandContext extends StepContext {
  /**
   * Id of the node on which `broadcastCommand` was called; null in a command that release 0.1.0 has
   * stored.
   */
  readonly senderNodeId: string | null;
}

/**
 * Executes a command on one node. The handler runs as a step; its result or error is this node's
 * outcome. If the node dies during the call, the handler is called again with the same
 * `idempotencyKey`.
 */
export type CommandHandler<Params = unknown> = (params: Params, step: CommandContext) => unknown;

/** A command for all nodes. */
export interface CommandBroadcast extends CallOptions {
  /** The name under which nodes have registered a handler. */
  readonly command: string;
  /** Argument for the handlers: any value that a step can return. @defaultValue undefined */
  readonly params?: unknown;
  /**
   * Time limit for each node, at most 1 h. A node that is down is waited for just as long.
   * @defaultValue 10 s
   */
  readonly timeout?: Duration | undefined;
}

/**
 * Outcome of a command on one node. Check `error` rather than `result`, because a handler may
 * return undefined.
 */
export type CommandOutcome<Result = unknown> =
  | { readonly nodeId: string; readonly result: Result; readonly error?: undefined }
  | { readonly nodeId: string; readonly result?: undefined; readonly error: Error };
