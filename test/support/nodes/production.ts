/** Lets test runtimes and test clusters do what no option offers, until the test ends. */
import { onTestFinished, vi } from "vitest";
import { OWN_COMMAND_LEVELS } from "../../../src/model/commands/command-levels.ts";
import * as options from "../../../src/runtime/options.ts";

/**
 * Gives the nodes that open from here on the checks of production. `turnsMax` replaces the number
 * of a workflow's first turns that they watch, and the returned object changes it for later nodes.
 */
export function useProductionChecks(turnsMax?: number): { turnsMax: number | undefined } {
  const chosen = { turnsMax };
  const { checkExecution } = options;
  const spy = vi.spyOn(options, "checkExecution").mockImplementation((given) => {
    const execution = checkExecution(given, true);
    if (chosen.turnsMax === undefined) return execution;
    return { ...execution, guard: { isProduction: true, turnsMax: chosen.turnsMax } };
  });
  onTestFinished(() => spy.mockRestore());
  return chosen;
}

/** Starts runs with these replay rules, until the returned function is called. */
export function useRules(rules: number): () => void {
  const spy = vi.spyOn(OWN_COMMAND_LEVELS, "rulesAt").mockReturnValue(rules);
  const restore = (): void => spy.mockRestore();
  onTestFinished(restore);
  return restore;
}

/** Runs are those of 0.7.0, and in production, so they may await what is no context call. */
export function allowForeignAwaits(): void {
  useProductionChecks();
  useRules(6);
}
