/**
 * Undoes a graph whose run a release through 0.2.0 started (replay rules 0 and 1). Its history has
 * these steps instead of those of a saga.
 */

import type { Done } from "../builtins/graph/graph-plan.ts";
import type { GraphRunContext } from "../builtins/graph/node-context.ts";
import { caught } from "../util/base/logger.ts";

/** Undoes the executions, newest first. A compensation that fails is only logged. */
export async function undoByRules1(ctx: GraphRunContext, done: readonly Done[]): Promise<void> {
  if (done.length === 0) return;
  await ctx.scope(
    "undo",
    async (scoped) => {
      for (const { node, nodeName, config, data } of done.toReversed()) {
        try {
          await scoped.step(nodeName, async (step) => {
            await node.compensate?.(step, { config, data });
          });
        } catch (error) {
          ctx.logger.error({ ...caught(error), nodeName }, "compensation of a graph node failed");
        }
      }
    },
    { shield: true },
  );
}
