/** Runs and judges programs, and turns a failing one into a short report. */
import { runProgram } from "./driver.ts";
import { runEntity } from "./entity-driver.ts";
import { type Exemption as EntityExemption, judgeEntity } from "./entity-oracle.ts";
import { type Entity, entityOf } from "./entity-program.ts";
import { smaller, programOf as treeOf } from "./grammar.ts";
import { type EndedRun, type Ledger, runName, type Violation } from "./ledger.ts";
import { judge, type Exemption as TreeExemption } from "./oracle.ts";
import { withParking, withSuddenEnd } from "./parking.ts";
import { print, type Program as Tree } from "./program.ts";

export type Program = Tree | Entity;

export interface Verdict {
  readonly violations: Violation[];
  readonly exemptions: ReadonlySet<EntityExemption | TreeExemption>;
}

/** The program of a seed. Every third is an entity. `parks` chooses the mode of parking.ts. */
export function programOf(seed: number, parks = false): Program {
  if (parks)
    return seed % 3 === 0 ? withSuddenEnd(entityOf(seed), seed) : withParking(treeOf(seed), seed);
  return seed % 3 === 0 ? entityOf(seed) : treeOf(seed);
}

export async function runAndJudge(program: Program, nodes: number): Promise<[Ledger, Verdict]> {
  if (program.type === "entity") {
    const ledger = await runEntity(program, nodes);
    return [ledger, judgeEntity(program, ledger)];
  }
  const ledger = await runProgram(program, nodes);
  return [ledger, judge(ledger, program.parks)];
}

export async function violationsOf(program: Program, nodes: number): Promise<Violation[]> {
  return (await runAndJudge(program, nodes))[1].violations;
}

/** Returns a program that violates the same check, and of which nothing can be left out. */
export async function shrink(program: Program, nodes: number, check: string): Promise<Program> {
  let least = program;
  // After a success it goes on at the same position, because the candidates before it have mostly
  // failed already.
  for (let at = 0; ;) {
    const candidates = [...smaller(least)] as Program[];
    const order = [...candidates.keys()].map((offset) => (at + offset) % candidates.length);
    const before = least;
    for (at of order) {
      const candidate = candidates[at] as Program;
      if ((await violationsOf(candidate, nodes)).every((one) => one.check !== check)) continue;
      least = candidate;
      break;
    }
    if (least === before) return least;
  }
}

/**
 * The program, its ledger, the histories of its runs, its violations, and the command that repeats
 * it.
 */
export async function report(program: Program, nodes: number): Promise<string> {
  const [ledger, { violations, exemptions }] = await runAndJudge(program, nodes);
  return [
    print(program),
    ...ledger.lines,
    ...ledger.runs.flatMap(historyOf),
    ...[...exemptions].map((exemption) => `excused: ${exemption}`),
    ...violations.map(({ check, seen }) => `violated: ${check}: ${seen}`),
    `PROGRAM='${JSON.stringify(program)}' npm run sim:programs -- --nodes ${nodes}`,
  ].join("\n");
}

function historyOf(run: EndedRun): string[] {
  const events = run.history.map(({ type, key, hasFailed }, index) =>
    [String(index).padStart(6), type, key, hasFailed && "(failed)"].filter(Boolean).join(" "),
  );
  return [`history of ${runName(run)}, ${run.status}:`, ...events];
}
