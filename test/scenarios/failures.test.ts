/** Goal: a NonRetryableError ends a step's attempts, and each failed run starts its handler once. Method: one node and three, in every mode. */
import { defineGraph, defineWorkflow, NonRetryableError, type StepFailedError } from "raftwork";
import { describe, expect } from "vitest";
import { CALL_MODES, errorOf, openIn, scenario, scenariosAreWhole, withPostgres } from "./modes.ts";

class Declined extends NonRetryableError {}

const FINAL: Record<string, () => Error> = {
  plain: () => new NonRetryableError("invalid", { cause: new RangeError("400") }),
  subclass: () => new Declined("invalid"),
  wrapped: () => new Error("invalid", { cause: new NonRetryableError("400") }),
};

/** Succeeds at the third attempt: a kill of the leader may repeat the first. */
const charge = defineWorkflow({ name: "charge", version: 1 }, async (ctx, kind: string) => {
  const attempt = ({ attempt }: { attempt: number }): void => {
    if (attempt < 3) throw FINAL[kind]?.();
  };
  const retry = { whenExhausted: "pause", shouldRetry: () => true } as const;
  return ctx.step("charge", attempt, { retry }).then(
    () => "retried",
    ({ cause }: StepFailedError) => `${String(cause)} ${cause instanceof NonRetryableError}`,
  );
});

describe.each(withPostgres(CALL_MODES))("$mode", (mode) => {
  scenario(mode, "a NonRetryableError ends the attempts of a step and of a node", async () => {
    const graph = defineGraph<object, { call: undefined }>({
      name: "graph",
      version: 1,
      start: "call",
      nodes: {
        call: ({ attempt }) => {
          if (attempt < 3) throw new NonRetryableError("invalid");
          return {};
        },
      },
    });
    await using runtime = await openIn(mode, [charge, graph]);
    expect(await runtime.runWorkflow(charge, "plain")).toBe("NonRetryableError: invalid true");
    expect(await runtime.runWorkflow(charge, "subclass")).toMatch(/^Declined: invalid/);
    expect(await runtime.runWorkflow(charge, "wrapped")).toBe("Error: invalid false");
    const failed = await errorOf(runtime.runWorkflow(graph, { initialState: {} }));
    expect(failed.message).toContain("invalid");
  });
});

scenariosAreWhole();
