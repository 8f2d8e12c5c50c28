/**
 * The built-in workflow that carries commands to all nodes. One run takes all broadcasts that are under way, as updates, and ends when
 * none is left. So their order is that of the log: a node gets a command when it has done with those before it, and whoever is down
 * holds up only what is for itself, until the time for that is over.
 */
import type { WorkflowContext } from "../api/context.ts";
import { defineWorkflow, type WorkflowDefinition } from "../api/definition.ts";
import { type None, type UpdateType, update } from "../api/messages.ts";
import {
  CancelledError,
  CommandTimeoutError,
  ScopeTimeoutError,
  StepFailedError,
} from "../errors/index.ts";
import type { Failure } from "../model/command.ts";
import { failureOf } from "../model/failure.ts";
import type { CommandHandlers, GivenCommand } from "./command-handlers.ts";

/** A command with those who are to carry it out. */
export interface Broadcast extends GivenCommand {
  readonly nodeIds: readonly string[];
  /** Time that each node has from now on, in ms. */
  readonly timeoutMs: number;
}

/** What became of it on one node. */
export type CommandReply =
  | { readonly nodeId: string; readonly result: unknown }
  | { readonly nodeId: string; readonly failure: Failure };

type CommandMessages = { broadcast: UpdateType<(broadcast: Broadcast) => CommandReply[]> };
type CommandWorkflow = WorkflowDefinition<void, void, None, None, CommandMessages>;

/** Name of the workflow, and id of its runs: there is one at a time. */
export const COMMAND_NAME = "raftwork:command";
/** For callers: what is registered has a function, too. */
export const COMMAND_WORKFLOW: CommandWorkflow = Object.freeze({ name: COMMAND_NAME, version: 1 });

/** Of the steps that wait for a node, commands go first. */
const PRIORITY = 1_000_000;

/** Makes the workflow with the handlers of one node. */
export function commandWorkflow(handlers: CommandHandlers): CommandWorkflow {
  return defineWorkflow(
    {
      name: COMMAND_NAME,
      version: 1,
      updates: { broadcast: update<(broadcast: Broadcast) => CommandReply[]>() },
      retention: "1d",
    },
    async (ctx) => {
      const lines = new NodeLines();
      let hasBegun = false;
      ctx.onUpdate("broadcast", {
        handle: (scoped, broadcast) => {
          hasBegun = true;
          const asked = broadcast.nodeIds.map((nodeId) => {
            return replyOf(scoped, { ...broadcast, nodeId }, { handlers, lines });
          });
          return Promise.all(asked);
        },
      });
      const isDone = (): boolean => hasBegun && ctx.allHandlersFinished();
      await ctx.condition(() => isDone() || ctx.history.continueAsNewSuggested);
      // The next run begins when these have their answers, and gets those that came meanwhile.
      if (!isDone()) await ctx.continueAsNew();
    },
  );
}

/** What one node makes of a command, when it is its turn. */
async function replyOf(
  ctx: WorkflowContext,
  { nodeId, timeoutMs, command, params }: Broadcast & { readonly nodeId: string },
  { handlers, lines }: { readonly handlers: CommandHandlers; readonly lines: NodeLines },
): Promise<CommandReply> {
  const place = lines.enter(nodeId);
  const carryOut = async (scoped: WorkflowContext): Promise<unknown> => {
    await place.turn(scoped.abortSignal);
    return scoped.step(command, (step) => handlers.carryOut({ command, params }, step), {
      runOn: { label: `node:${nodeId}` },
      retry: { maximumAttempts: 1 },
      priority: PRIORITY,
    });
  };
  try {
    return { nodeId, result: await ctx.scope(nodeId, carryOut, { timeout: timeoutMs }) };
  } catch (error) {
    if (error instanceof CancelledError) throw error;
    const isLate = error instanceof ScopeTimeoutError;
    const told = isLate ? new CommandTimeoutError({ command, nodeId, timeoutMs }) : error;
    return { nodeId, failure: failureOf(told instanceof StepFailedError ? told.cause : told) };
  } finally {
    lines.leave(nodeId, place);
  }
}

/**
 * Where a command stands in the line of a node. To wait is no operation of the run: while one waits for a condition, the run could not
 * leave what comes to the next one.
 */
class LinePlace {
  #isFirst: boolean;
  #go: () => void = () => {};

  constructor(isFirst: boolean) {
    this.#isFirst = isFirst;
  }

  /** It is this command's turn. */
  go(): void {
    this.#isFirst = true;
    this.#go();
  }

  /** Resolves when it is; rejects when the command is given up before. */
  async turn(abortSignal: AbortSignal): Promise<void> {
    if (this.#isFirst) return;
    await new Promise<void>((resolve, reject) => {
      this.#go = resolve;
      abortSignal.addEventListener("abort", () => {
        reject(abortSignal.reason as Error);
      });
    });
  }
}

/** Commands that each node has still to carry out, in the order of the log. */
class NodeLines {
  readonly #lines = new Map<string, Set<LinePlace>>();

  enter(nodeId: string): LinePlace {
    const line = this.#lines.get(nodeId) ?? new Set<LinePlace>();
    this.#lines.set(nodeId, line);
    const place = new LinePlace(line.size === 0);
    line.add(place);
    return place;
  }

  leave(nodeId: string, place: LinePlace): void {
    const line = this.#lines.get(nodeId);
    line?.delete(place);
    const first = line?.values().next().value;
    if (first === undefined) this.#lines.delete(nodeId);
    else first.go();
  }
}
