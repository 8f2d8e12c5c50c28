/**
 * The built-in workflow that delivers commands to all nodes. One run receives all broadcasts in
 * progress as updates, and ends when none is left. So commands are in log order: a node gets a
 * command once it has finished the earlier ones. A node that is down delays only its own commands,
 * until they time out.
 */

import type { WorkflowContext } from "../../api/workflows/context.ts";
import { defineWorkflow, type WorkflowDefinition } from "../../api/workflows/definition.ts";
import { type None, type UpdateType, update } from "../../api/workflows/messages.ts";
import {
  CancelledError,
  CommandTimeoutError,
  ScopeTimeoutError,
  StepFailedError,
} from "../../errors/index.ts";
import { COMMAND_NAME } from "../../model/base/names.ts";
import type { Failure } from "../../model/commands/command.ts";
import { failureOf } from "../../model/failures/failure.ts";
import type { CommandHandlers, CommandInput } from "./command-handlers.ts";

/** A command and the nodes that must run it. */
export interface Broadcast extends CommandInput {
  readonly nodeIds: readonly string[];
  /** Timeout for each node, in ms from now. */
  readonly timeoutMs: number;
}

/** The result of a command on one node. */
export type CommandReply =
  | { readonly nodeId: string; readonly result: unknown }
  | { readonly nodeId: string; readonly failure: Failure };

type CommandMessages = { broadcast: UpdateType<(broadcast: Broadcast) => CommandReply[]> };
type CommandWorkflow = WorkflowDefinition<void, void, None, None, CommandMessages>;

export { COMMAND_NAME };

/** The reference that callers use. The registered definition also has a function. */
export const COMMAND_WORKFLOW: CommandWorkflow = Object.freeze({ name: COMMAND_NAME, version: 1 });

/** Commands go before other steps that wait for a node. */
const PRIORITY = 1_000_000;

const TIMED_OUT =
  "a command has timed out on a node; check that the node is up, and that no handler is slow or waits for another command";

/** Creates the workflow with one node's handlers. */
export function commandWorkflow(handlers: CommandHandlers): CommandWorkflow {
  return defineWorkflow(
    {
      name: COMMAND_NAME,
      version: 1,
      updates: { broadcast: update<(broadcast: Broadcast) => CommandReply[]>() },
      retention: "1d",
    },
    async (ctx) => {
      const queues = new NodeQueues();
      let hasStarted = false;
      ctx.onUpdate("broadcast", {
        handle: (scoped, broadcast) => {
          hasStarted = true;
          const replies = broadcast.nodeIds.map((nodeId) => {
            return runOnNode(scoped, { ...broadcast, nodeId }, { handlers, lines: queues });
          });
          return Promise.all(replies);
        },
      });
      const isDone = (): boolean => hasStarted && ctx.allHandlersFinished();
      await ctx.condition(() => isDone() || ctx.history.continueAsNewSuggested);
      // The next run starts once the current broadcasts have their replies, and receives those that
      // arrived meanwhile.
      if (!isDone()) await ctx.continueAsNew();
    },
  );
}

/** Runs a command on one node, after that node's earlier commands, and returns the reply. */
async function runOnNode(
  ctx: WorkflowContext,
  { nodeId, timeoutMs, command, params, senderNodeId }: Broadcast & { readonly nodeId: string },
  { handlers, lines: queues }: { readonly handlers: CommandHandlers; readonly lines: NodeQueues },
): Promise<CommandReply> {
  const entry = queues.enter(nodeId);
  const carryOut = async (scoped: WorkflowContext): Promise<unknown> => {
    await entry.turn(scoped.abortSignal);
    const input = { command, params, senderNodeId };
    return scoped.step(command, (step) => handlers.execute(input, step), {
      runOn: { label: `node:${nodeId}` },
      // The sender waits for the reply, and the node's later commands wait behind it.
      retry: { maximumAttempts: 1, whenUnstorable: "fail" },
      priority: PRIORITY,
    });
  };
  try {
    return { nodeId, result: await ctx.scope(nodeId, carryOut, { timeout: timeoutMs }) };
  } catch (error) {
    if (error instanceof CancelledError) throw error;
    const isLate = error instanceof ScopeTimeoutError;
    if (isLate) ctx.logger.warn({ command, targetNodeId: nodeId, timeoutMs }, TIMED_OUT);
    const reported = isLate ? new CommandTimeoutError({ command, nodeId, timeoutMs }) : error;
    return {
      nodeId,
      failure: failureOf(reported instanceof StepFailedError ? reported.cause : reported),
    };
  } finally {
    queues.leave(nodeId, entry);
  }
}

/**
 * A command's entry in a node's queue. It waits on a plain promise: a pending `ctx.condition` would
 * keep the run from leaving new updates to its next run.
 */
class WaitingCommand {
  #isFirst: boolean;
  #resolve: () => void = () => {};

  constructor(isFirst: boolean) {
    this.#isFirst = isFirst;
  }

  /** Lets the command start. */
  start(): void {
    this.#isFirst = true;
    this.#resolve();
  }

  /** Resolves when the command is first in the queue. Rejects if it is aborted before that. */
  async turn(abortSignal: AbortSignal): Promise<void> {
    if (this.#isFirst) return;
    await new Promise<void>((resolve, reject) => {
      this.#resolve = resolve;
      abortSignal.addEventListener("abort", () => {
        reject(abortSignal.reason as Error);
      });
    });
  }
}

/** The pending commands of each node, in log order. */
class NodeQueues {
  readonly #queues = new Map<string, Set<WaitingCommand>>();

  enter(nodeId: string): WaitingCommand {
    const queue = this.#queues.getOrInsertComputed(nodeId, () => new Set());
    const entry = new WaitingCommand(queue.size === 0);
    queue.add(entry);
    return entry;
  }

  leave(nodeId: string, entry: WaitingCommand): void {
    const queue = this.#queues.get(nodeId);
    queue?.delete(entry);
    const first = queue?.values().next().value;
    if (first === undefined) this.#queues.delete(nodeId);
    else first.start();
  }
}
