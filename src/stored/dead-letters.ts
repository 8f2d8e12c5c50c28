/**
 * Finds the dead letters of graphs that releases through 0.3.0 started (before the replay rule
 * `notesDeadLetters`). The leader records a loaded graph's dead letters in the state, where
 * operators find them. Those releases did not, and nothing else would load a suspended run.
 */
import { isRecordedAsSuspended } from "../engine/cache/eviction.ts";
import type { GroupParts } from "../engine/calls/call-context.ts";
import { readStart } from "../engine/leader/runs/run-ends.ts";
import { rulesOf } from "../model/base/replay-rules.ts";

/** Loads the suspended runs of a graph that may have unrecorded dead letters, one at a time. */
export async function loadOlderGraphs(
  { applyLoop, scheduler, engine }: GroupParts,
  definition: { readonly name: string; readonly version: number },
): Promise<void> {
  const { dispatchTerm: term, machine } = applyLoop;
  const { name: workflowName, version: workflowVersion } = definition;
  if (term === null || !engine.runStatus.isGraph({ workflowName, workflowVersion })) return;
  const isOwn = (run: { workflowName: string; workflowVersion: number }): boolean =>
    run.workflowName === workflowName && run.workflowVersion === workflowVersion;
  for (const run of [...machine.activeRuns()].filter(isOwn)) {
    await new Promise<void>((resolve) => scheduler.setImmediate(resolve));
    if (applyLoop.dispatchTerm !== term) return;
    if (machine.activeRun(run.workflowId) !== run || !isRecordedAsSuspended(run)) continue;
    const { rules, input } = readStart(applyLoop.overlay, run);
    if (!rulesOf(rules).notesDeadLetters && Buffer.from(input).includes('"keepsDeadLetters":true'))
      await engine.runStatus.inspect(run);
  }
}
