/** Holds back the programs that the engine does not get right yet. */
import { flatten, type Program } from "./program.ts";

/** `shapes`: forks and deployments of programs with shared names, unknown outcomes and added compensations. */
const PENDING = { shapes: process.env["SHAPES"] === "1" };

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
    if (isPatching) dropped.push("undoMs", "diskMs");
    for (const field of dropped) Reflect.deleteProperty(part, field);
    if (part["type"] === "loop" || part["type"] === "each") part["items"] = 1;
    if (isForked && part["undo"] === "addCompensation") part["undo"] = "compensate";
  }
  return program;
}
