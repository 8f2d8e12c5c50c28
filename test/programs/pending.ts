/** The parts of the API that the generator is written for and the engine does not have yet, and the programs that need them. */
import type { RunDescription, WorkflowContext } from "../../src/index.ts";
import { flatten, type Program } from "./program.ts";

/** Each becomes true when the engine has it. */
export const PENDING: Readonly<
  Record<"shapes" | "afterFailure" | "owedCompensations" | "isPatched", boolean>
> = {
  /** Forks and deployments of programs with shared names, unknown outcomes and added compensations. */
  shapes: false,
  afterFailure: false,
  owedCompensations: false,
  isPatched: false,
};

/** The option of a step, a scope or a fork. */
export function afterFailure(choice: "keep" | "repeat" | false): object {
  return PENDING.afterFailure && choice ? { afterFailure: choice } : {};
}

export function owedBy(run: RunDescription): readonly string[] {
  return PENDING.owedCompensations ? (Reflect.get(run, "owedCompensations") as string[]) : [];
}

export function isPatched(ctx: WorkflowContext, id: string): boolean {
  return (ctx as unknown as { isPatched(id: string): boolean }).isPatched(id);
}

/** Takes out of a program what the engine gets wrong in a fork or behind a marker. */
export function withoutPendingShapes(program: Program): Program {
  const parts = flatten(program) as unknown as Record<string, unknown>[];
  const [isForked, isPatching] = ["fork", "patch"].map((type) =>
    parts.some((part) => part["type"] === type),
  );
  if (PENDING.shapes || !(isForked || isPatching)) return program;
  for (const part of parts) {
    const isWork = part["type"] === "step" || part["type"] === "node";
    const dropped = ["name", "helper", "repeats", "answersInFork"];
    if (isForked && isWork) dropped.push("timeoutMs", "retries");
    if (isForked && part["throws"] === "new") dropped.push("throws");
    if (isPatching) dropped.push("undoMs", "diskMs", "exclusive");
    if (part["type"] === "patch") part["awaits"] = true;
    for (const field of dropped) Reflect.deleteProperty(part, field);
    if (part["type"] === "loop" || part["type"] === "each") part["items"] = 1;
    if (isForked && part["undo"] === "addCompensation") part["undo"] = "compensate";
  }
  return program;
}
